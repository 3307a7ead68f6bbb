//! Kills the importer and the node, and compares the result with that of an undisturbed import.

use std::fs;

use serde_json::{Value, json};
use tests::{Client, Hold, Proxy, wait};

use super::support::{ANN, OPERATOR, Source, Target};

/// Describes both shares without their ids, and without the date in a conflict copy's name.
fn state(target: &Target) -> Vec<String> {
    let ann = Client::new(&target.server, ANN).json(&["whoami"])["id"].clone();
    let mut state = Vec::new();
    for share in ["A", "B"] {
        for item in target.items(share) {
            let (id, path) = (item["id"].as_str().unwrap(), item["path"].as_str().unwrap());
            let mut line = vec![json!([share, path.split(" (conflict").next()])];
            line.push(json!([item["owner_id"] == ann, item["size"], item["attributes"]]));
            if item["version"].as_u64() > Some(1) {
                let versions = target.get(&format!("/files/{id}/versions"));
                let describe = |it: &Value| json!([it["size"], it["created_by"] == ann]);
                line.extend(versions["versions"].as_array().unwrap().iter().map(describe));
            }
            let time = item["client_modified_at"].as_str().filter(|it| it.starts_with("2020"));
            line.push(json!([time, item["created_by"] == ann]));
            state.push(Value::from(line).to_string());
        }
        let trash = target.get(&format!("/trash?share_id={}", target.share(share)));
        state.push(format!("{share}: {} in the trash", trash["total"]));
        state.extend(target.tree(share).into_values().map(|digest| format!("{digest:?}")));
    }
    state.push(format!("{} open conflicts", target.get("/sync/conflicts")["total"]));
    state.sort();
    state
}

/// Kills a pass when the server has executed its first write, and the response has not arrived.
/// Returns `false` if the pass ends without a write.
fn kill_pass(target: &Target, source: &Source) -> bool {
    let proxy = Proxy::start(&target.runtime, &target.server.url, None);
    proxy.hold(Hold::WriteResponses);
    let arguments = ["import", "run", &source.export(), "--server", &proxy.url];
    let mut pass = target.operator.start(&arguments);
    wait("the pass writes or ends", || proxy.has_held() || pass.exit_status().is_some());
    proxy.has_held()
}

/// Returns how many passes were killed.
fn import_with_kills(target: &Target, source: &Source) -> usize {
    (0..60).position(|_| !kill_pass(target, source)).expect("the passes make progress")
}

#[test]
fn killing_the_importer_and_the_node_doubles_nothing() {
    let (calm, mut rough, mut source) = (Target::start(), Target::start(), Source::new());
    for (id, parent) in [("d", "A"), ("e", "d"), ("f", "B"), ("old", "B")] {
        source.folder(id, parent, id);
    }
    for number in 0..300 {
        let (id, parent) = (number.to_string(), ["A", "d", "e", "f"][number % 4]);
        source.file(&id, parent, &format!("{}{}", ["x", "X"][number / 4 % 2], number / 8), &id);
    }
    source.file("lost", "old", "lost", "lost");
    for (id, size) in [("0", 7), ("0", 8), ("0", 7), ("1", 300_000), ("2", 5_000_000), ("2", 9)] {
        source.edit(id, "bob", crate::random_bytes(size));
    }
    source.record("3")["tags"] = json!(["draft"]);
    calm.pass(&source, 0);

    // Otherwise, each pass would be killed at the refusal that makes it register.
    for id in ["dev_scaidrive-put", "dev_scaidrive-import"] {
        rough.post("/sync/devices", json!({ "device_id": id, "device_name": "test" }));
    }
    // The first two writes create the folders, so the node dies during the uploads.
    assert!(kill_pass(&rough, &source) && kill_pass(&rough, &source));
    let proxy = Proxy::start(&rough.runtime, &rough.server.url, None);
    proxy.hold(Hold::WriteResponses);
    let mut pass =
        rough.operator.start(&["import", "run", &source.export(), "--server", &proxy.url]);
    wait("the pass writes", || proxy.has_held());
    let server = rough.server.kill().ready();
    proxy.point_at(&server.url);
    proxy.set_online(false);
    proxy.hold(Hold::WriteResponses);
    proxy.set_online(true);
    rough.operator.follow(&server, OPERATOR);
    rough.server = server;
    wait("the pass writes again or ends", || proxy.has_held() || pass.exit_status().is_some());
    drop(pass);

    let mut kills = 3 + import_with_kills(&rough, &source);
    rough.pass(&source, 0);
    assert_eq!(state(&rough), state(&calm));

    for target in [&calm, &rough] {
        let ann = Client::new(&target.server, ANN);
        fs::write(ann.path("upload"), "here").unwrap();
        ann.run(&["put", "upload", "A:/x1"]);
    }
    source.edit("8", "bob", "there");
    source.edit("0", "ann", "next");
    source.edit("0", "bob", "last");
    source.place("16", "A", "x3");
    source.place("24", "A", "x2");
    source.place("e", "f", "e");
    source.remove("old");
    source.remove("32");
    source.file("again", "A", "x4", "again");
    calm.pass(&source, 5);
    kills += import_with_kills(&rough, &source);
    rough.pass(&source, 0);
    assert_eq!(state(&rough), state(&calm));
    assert!(kills >= 10, "{kills}");
}
