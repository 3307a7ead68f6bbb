//! Uploads whose content matches a stored chunk whose damage is not known yet.

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::Path;

use node_base::sha256;
use serde_json::{Value, json};
use tests::Start;

use super::{HOME, User, send, team, text};

/// Sends content as a file in `Team` or `Other`, and returns its path.
type Upload = fn(&User, &[String], &str) -> String;

fn random_text(len: usize) -> String {
    crate::random_bytes(len).iter().map(|byte| char::from(b'0' + byte % 64)).collect()
}

/// Declares the chunks, and sends those that the server asks for.
fn in_session(user: &User, share: &str, chunks: &[String], name: &str) -> String {
    let shares = user.get("/shares");
    let shares = shares["shares"].as_array().expect("a list");
    let id = &shares.iter().find(|it| it["name"] == share).expect("the share")["id"];
    let spec = |it: &String| json!({"sha256": sha256(it.as_bytes()).to_string(), "size": it.len()});
    let (size, specs): (usize, Vec<Value>) =
        (chunks.iter().map(String::len).sum(), chunks.iter().map(spec).collect());
    let upload = json!({"share_id": id, "file_name": name, "file_size": size, "chunks": specs});
    let session = user.rest("POST", "/uploads", &upload).expect(201).json();
    let (path, mut missing) =
        (format!("/uploads/{}", text(&session["session_id"])), session["missing"].clone());
    let bearer = format!("Bearer {}", user.cli.token());
    let headers =
        [("authorization", bearer.as_str()), ("content-type", "application/octet-stream")];
    for _ in 0..2 {
        for index in missing.as_array().expect("a list").iter().filter_map(Value::as_u64) {
            let url = format!("{}/api/v1{path}/chunks/{index}", user.url);
            let reply =
                send("PUT", &url, &headers, &chunks[usize::try_from(index).expect("small")]);
            assert!(reply.status < 300, "{reply:?}");
        }
        let reply = user.rest("POST", &format!("{path}/complete"), &json!({}));
        if reply.status < 300 {
            return format!("{HOME}/{share}/{name}");
        }
        missing = reply.json()["error"]["missing"].clone();
        assert!(missing.is_array(), "{reply:?}");
    }
    panic!("the server keeps asking for {missing}")
}

/// Runs `store`, and damages the middle of what it has added to the pack file.
fn store_damaged(data_dir: &Path, store: impl FnOnce() -> String) -> String {
    let pack = data_dir.join("chunks/packs/00000000.pack");
    let used = || fs::read(&pack).unwrap_or_default().iter().rposition(|byte| *byte != 0);
    let (before, path) = (used().unwrap_or(0), store());
    let file = fs::OpenOptions::new().write(true).open(&pack).expect("a pack");
    file.write_all_at(&[0xff; 32], before.midpoint(used().expect("shards")) as u64)
        .expect("written");
    file.sync_all().expect("synced");
    path
}

/// P1.
#[test]
fn an_upload_repairs_the_damaged_chunk_that_it_matches() {
    let put: Upload = |user, chunks, name| {
        let path = format!("{HOME}/Other/{name}");
        user.put(&path, &chunks[0]).expect(201);
        path
    };
    let bulk: Upload = |user, chunks, name| {
        user.bulk(&[(&format!("/Other/{name}"), &chunks[0], "")]);
        format!("{HOME}/Other/{name}")
    };
    // Another share must send the chunks, and the same share only declares them.
    let sent: Upload = |user, chunks, name| in_session(user, "Other", chunks, name);
    let declared: Upload = |user, chunks, name| in_session(user, "Team", chunks, name);
    let cases = [
        ("put", put, 1, 20_000),
        ("bulk", bulk, 1, 20_000),
        ("sent", sent, 3, 100_000),
        ("declared", declared, 1, 100_000),
        ("read back", declared, 3, 3 << 20),
    ];
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).without_search().ready();
    let (ann, _) = team(&server);
    ann.cli.run(&["share", "create", "Other"]);
    for (number, (case, upload, count, len)) in cases.into_iter().enumerate() {
        eprintln!("{case}");
        let chunks: Vec<String> = (0..count).map(|_| random_text(len)).collect();
        let store = || in_session(&ann, "Team", &chunks, &format!("first-{number}"));
        let first = store_damaged(home.path(), store);
        let second = upload(&ann, &chunks, &format!("second-{number}"));
        assert!(ann.read(&second) == chunks.concat() && ann.read(&first) == chunks.concat());
    }
}
