//! Nothing destroys held content, and its export can be verified.

use std::io::Read;

use serde_json::{Value, json};

use super::{HELD, HOLDS, User, start, text};

#[test]
fn held_files_survive_every_deletion_and_move_until_the_release() {
    let (_home, server, admin) = start(10);
    let ann = User::new(&server, "ann@example.org");
    let [team, away] = ["Team", "Away"].map(|name| ann.share(name));
    let keep_one = json!({"settings": {"max_versions": 1}});
    ann.call(200, "PATCH", &format!("/shares/{team}"), keep_one);
    let ((file, case), (free, _)) = (ann.upload(&team, "case/a.txt"), ann.upload(&team, "free"));
    let many: Vec<_> =
        (0..30).map(|n| (json!({"path": format!("case/large/{n}")}), n.to_string())).collect();
    let large = text(&ann.write(&team, &many)[0]["folder_id"]);
    let hold = admin.hold(json!({"scope_type": "folder", "scope_id": case}));
    ann.call(403, "POST", &format!("{hold}/release"), Value::Null);

    for content in ["2", "3", "4"] {
        ann.overwrite(&team, &file, content);
        ann.overwrite(&team, &free, content);
    }
    assert_eq!(ann.versions(&file), 4);
    assert!(ann.versions(&free).as_u64() < Some(4), "only held versions exceed the limit");
    for user in [&ann, &admin] {
        user.assert_blocked(&format!("/files/{file}/versions/1"), HELD);
        user.assert_blocked(&format!("/files/{file}?permanent=true"), HELD);
        user.assert_blocked(&format!("/folders/{large}?permanent=true"), HELD);
    }
    ann.delete(&format!("/files/{free}?permanent=true"));
    ann.delete(&format!("/files/{file}"));
    ann.assert_blocked(&format!("/trash/file/{file}"), HELD);
    ann.call(200, "POST", &format!("/trash/file/{file}/restore"), Value::Null);

    // The large folder moves in a job.
    for item in [format!("/files/{file}"), format!("/folders/{large}")] {
        ann.call(200, "POST", &format!("{item}/move"), json!({"target_share_id": away}));
        ann.assert_blocked(&format!("{item}?permanent=true"), HELD);
    }
    let (inner, _) = ann.upload(&away, "large/new");
    ann.assert_blocked(&format!("/files/{inner}?permanent=true"), HELD);
    ann.delete(&format!("/shares/{away}"));
    admin.assert_blocked(&format!("/shares/{away}?permanent=true"), HELD);

    admin.call(422, "DELETE", &hold, Value::Null);
    let released = admin.call(200, "POST", &format!("{hold}/release"), Value::Null);
    assert_eq!(
        (&released["is_active"], &released["released_by"]),
        (&json!(false), &json!(admin.id))
    );
    ann.delete(&format!("/shares/{away}?permanent=true"));
    admin.assert_invalid(&format!("{hold}/items"), json!({"scope_type": "tenant"}), "released");
    admin.delete(&hold);
    let events = admin.get("/enterprise/audit/events?category=COMPLIANCE").to_string();
    assert!(events.contains("legal_hold.item_added") && events.contains("legal_hold.released"));
}

#[test]
fn webdav_replaces_and_deletes_held_files_without_losing_a_version() {
    let (_home, server, admin) = start(1_000);
    let ann = User::new(&server, "ann@example.org");
    let team = ann.share("Team");
    let keep_one = json!({"settings": {"max_versions": 1}});
    ann.call(200, "PATCH", &format!("/shares/{team}"), keep_one);
    let [file, temporary] = ["plan.txt", "plan.new"].map(|name| ann.upload(&team, name).0);
    admin.hold(json!({"scope_type": "share", "scope_id": team}));
    let url = |name: &str| format!("{}/dav/Team/{name}", ann.url);
    let send = |method: &str, name: &str, body: &'static str| {
        let mut request = reqwest::Client::new().request(method.parse().unwrap(), url(name));
        if method == "MOVE" {
            request = request.header("destination", url("plan.txt"));
        }
        let request = request.bearer_auth(ann.cli.token()).body(body);
        let response = ann.runtime.block_on(async move { request.send().await }).unwrap();
        assert_eq!(response.status().as_u16(), 204, "{method} {name}");
    };

    send("PUT", "plan.txt", "second");
    // Without the hold, this would purge the temporary file.
    send("MOVE", "plan.new", "");
    send("DELETE", "plan.txt", "");
    for (id, versions) in [(file, 3), (temporary, 1)] {
        ann.assert_blocked(&format!("/trash/file/{id}"), HELD);
        ann.call(200, "POST", &format!("/trash/file/{id}/restore"), Value::Null);
        assert_eq!(ann.versions(&id), versions);
    }
}

#[test]
fn a_hold_outlasts_a_membership_a_name_and_an_account() {
    let (_home, server, admin) = start(1_000);
    let ann = User::new(&server, "ann@example.org");
    let team = ann.share("Team");
    let [report, note, draft] =
        ["a.PDF", "note.txt", "draft-1.pdf"].map(|name| ann.upload(&team, name).0);
    let group = admin.create("/admin/groups", json!({"name": "Sales"}));
    let members = format!("/admin/groups/{group}/members");
    admin.call(201, "POST", &members, json!({"user_id": ann.id}));
    let item = json!({
        "scope_type": "group", "scope_id": group,
        "include_pattern": "*.pdf", "exclude_pattern": "draft-*",
    });
    let items = format!("{}/items", admin.hold(item.clone()));
    admin.call(409, "POST", &items, item);
    for (item, expected) in [
        (json!({"scope_type": "user"}), "is required"),
        (json!({"scope_type": "user", "scope_id": team}), "scope_id"),
        (json!({"scope_type": "tenant", "include_pattern": "**/*.{a,b}"}), "not supported"),
    ] {
        admin.assert_invalid(&items, item, expected);
    }
    admin.assert_invalid(HOLDS, json!({"name": ""}), "name");

    admin.delete(&format!("{members}/{}", ann.id));
    for file in [note, draft] {
        ann.delete(&format!("/files/{file}?permanent=true"));
    }
    ann.assert_blocked(&format!("/files/{report}?permanent=true"), HELD);
    ann.call(200, "PATCH", &format!("/files/{report}"), json!({"name": "a.tmp"}));
    admin.delete(&format!("/admin/groups/{group}"));
    admin.delete(&format!("/admin/users/{}", ann.id));
    admin.assert_blocked(&format!("/files/{report}?permanent=true"), HELD);
    admin.delete(&format!("{items}/{}", text(&admin.get(&items)["items"][0]["id"])));
    admin.delete(&format!("/files/{report}?permanent=true"));
}

#[test]
fn an_export_has_every_held_version_and_its_hash() {
    let (_home, server, admin) = start(1_000);
    let ann = User::new(&server, "ann@example.org");
    let team = ann.share("=Team");
    let [edited, trashed] = ["docs/Übernahme, 1.txt", "gone"].map(|name| ann.upload(&team, name).0);
    admin.upload(&admin.share("Other"), "not held");
    ann.overwrite(&team, &edited, "second");
    ann.delete(&format!("/files/{trashed}"));
    admin.words("hold add Dispute ann@example.org");
    assert_eq!(admin.words("hold list Dispute")["scope_name"], "ann@example.org");

    let export = admin.words("hold export Dispute evidence");
    assert_eq!((&export["file_count"], &export["version_count"]), (&json!(2), &json!(3)));
    let id = text(&export["id"]);
    let file = std::fs::File::open(admin.cli.path(&format!("evidence/{id}-1.zip"))).unwrap();
    let mut archive = zip::ZipArchive::new(file).unwrap();
    assert_eq!(archive.len(), 5);
    let mut read = |name: &str| {
        let mut content = String::new();
        archive.by_name(name).unwrap().read_to_string(&mut content).unwrap();
        content
    };
    let (manifest, sums) = (read("manifest.csv"), read("SHA256SUMS"));
    let mut rows = Vec::new();
    for row in csv::Reader::from_reader(manifest.as_bytes()).records().map(Result::unwrap) {
        let content = read(&row[0]);
        assert_eq!(row[1], node_base::sha256(content.as_bytes()).to_string());
        assert!(sums.contains(&format!("{}  {}\n", &row[1], &row[0])), "{sums}");
        rows.push(format!("{}|{}|{}|{}|{content}", &row[6], &row[7], &row[8], &row[13]));
    }
    rows.sort();
    let expected = [
        "'=Team|/docs/Übernahme, 1.txt|ann@example.org|false|docs/Übernahme, 1.txt",
        "'=Team|/docs/Übernahme, 1.txt|ann@example.org|false|second",
        "'=Team|/gone|ann@example.org|true|gone",
    ];
    assert_eq!(rows, expected);
    assert!(sums.ends_with(&format!("{}  manifest.csv\n", node_base::sha256(manifest.as_bytes()))));

    let content = format!("/enterprise/ediscovery/exports/{id}/content");
    ann.call(403, "GET", &content, Value::Null);
    admin.call(422, "GET", &format!("{content}?part=2"), Value::Null);
    admin.words("hold release Dispute");
    admin.call(422, "GET", &content, Value::Null);
    admin.assert_fails("hold export Dispute", "no active legal hold");
}
