//! Fills a node with a little of everything that users store, and records how it reads back.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};
use tests::{Api, Client, Recording, Server, root_children, sign_in};

pub(crate) const ADMIN: &str = "admin@scaidrive.local";
pub(crate) const ANN: &str = "ann@example.com";
pub(crate) const BOB: &str = "bob@example.com";

pub(crate) async fn send(api: &Api, method: &str, path: &str, body: Value) -> Value {
    let body = Some(body).filter(|body| !body.is_null());
    let (status, response) = api.send(method, path, "", body).await.expect("a response");
    assert!(status < 300, "{method} {path}: {status} {response}");
    response
}

pub(crate) fn id(object: &Value) -> &str {
    object["id"].as_str().expect("an id")
}

/// Stores the sample in a share named Sample, using the client in `binaries`.
pub(crate) async fn store(server: &Server, binaries: &Path) -> Recording {
    let [admin, ann, bob] = [ADMIN, ANN, BOB].map(|user| sign_in(server, user));
    // The fixture is opened for years: nothing in it may expire.
    let retention = json!({ "trash_retention_days": 36_500, "version_retention_days": 36_500 });
    send(&admin, "PATCH", "/admin/tenant", json!({ "settings": retention })).await;
    let client = Client::new(server, ANN).with_binaries(binaries);
    let share = id(&client.json(&["share", "create", "Sample"])).to_owned();
    let cursor = format!("/sync/changes?share_id={share}&cursor=latest");
    let cursor = ann.json(&cursor).await["cursor"].as_str().expect("a cursor").to_owned();
    store_files(&client);
    let stat = |path: &str| client.json(&["stat", &format!("Sample:/{path}")]);
    let (notes, private) = (stat("notes.txt"), stat("private"));

    let bob_id = bob.json("/users/me").await["id"].clone();
    let group = send(&admin, "POST", "/admin/groups", json!({ "name": "Staff" })).await;
    let members = format!("/admin/groups/{}/members", id(&group));
    send(&admin, "POST", &members, json!({ "user_id": bob_id })).await;
    let member = json!({ "principal_type": "group", "principal_id": id(&group), "role": "reader" });
    send(&ann, "POST", &format!("/shares/{share}/members"), member).await;
    let acl = format!("/permissions/acl/folder/{}", id(&private));
    let deny = json!({
        "principal_type": "user", "principal_id": bob_id,
        "ace_type": "deny", "permissions": ["READ"],
    });
    send(&ann, "POST", &acl, deny).await;
    let quota = format!("/quotas/shares/{share}");
    send(&admin, "PUT", &quota, json!({ "limit_bytes": 1_000_000_000 })).await;
    let favorite = json!({ "resource_type": "file", "resource_id": id(&notes) });
    send(&ann, "POST", "/users/me/favorites", favorite).await;
    store_conflict(&ann, &share, id(&notes)).await;

    let mut recording = Recording::default();
    store_level_2(server, binaries, &mut recording).await;
    for path in [quota, members, "/admin/tenant".to_owned(), "/admin/groups".to_owned()] {
        recording.record(&admin, ADMIN, &path).await;
    }
    let paths = [
        format!("/shares/{share}"),
        format!("/shares/{share}/members"),
        format!("/trash?share_id={share}"),
        format!("/sync/conflicts?share_id={share}"),
        format!("/sync/changes?share_id={share}&cursor={cursor}"),
        format!("/files/{}/content", id(&stat("private/salaries.csv"))),
        "/users/me/favorites".to_owned(),
        acl,
    ];
    for (api, user) in [(&ann, ANN), (&bob, BOB)] {
        for path in &paths {
            recording.record(api, user, path).await;
        }
        record_tree(&mut recording, api, user, &share).await;
    }
    let newest = admin.json("/enterprise/audit/events?limit=1").await;
    let until = newest["events"][0]["timestamp"].as_str().expect("an event");
    let events = format!("/enterprise/audit/events?limit=100&to={until}");
    recording.record(&admin, ADMIN, &events).await;
    recording
}

/// Stores a link, an app password, a legal hold and a retention policy.
async fn store_level_2(server: &Server, binaries: &Path, recording: &mut Recording) {
    for (user, command, listing) in [
        (ANN, "link create Sample:/notes.txt", "/external/links"),
        (ANN, "app-password create laptop", "/users/me/app-passwords"),
        (ADMIN, "hold add Dispute ann@example.com", "/enterprise/legal-holds"),
        (ADMIN, "retention add Books Sample: --keep-days 36500", "/enterprise/retention-policies"),
    ] {
        Client::new(server, user).with_binaries(binaries).run(&Vec::from_iter(command.split(' ')));
        recording.record(&sign_in(server, user), user, listing).await;
    }
}

/// Stores a user's language.
pub(crate) async fn store_level_3(server: &Server, recording: &mut Recording) {
    let bob = sign_in(server, BOB);
    send(&bob, "PUT", "/users/me/language", json!({ "language": "de" })).await;
    recording.record(&bob, BOB, "/users/me/language").await;
}

fn store_files(client: &Client) {
    let put = |path: &str, content: &[u8]| {
        fs::write(client.path("upload"), content).expect("the home folder is writable");
        client.run(&["put", "upload", &format!("Sample:/{path}")]);
    };
    for folder in ["private", "Übersicht"] {
        client.run(&["mkdir", &format!("Sample:/{folder}")]);
    }
    for version in ["first\n", "second\n", "third\n"] {
        put("notes.txt", version.as_bytes());
    }
    put("private/salaries.csv", b"name,salary\n");
    put("Übersicht/empty", b"");
    // Several chunks that compress well, so that the fixture stays small.
    let lines: Vec<String> = (0..3_000).map(|line| format!("{line:0>999}\n")).collect();
    put("Übersicht/long.log", lines.concat().as_bytes());
    put("deleted.txt", b"in the trash\n");
    client.run(&["rm", "Sample:/deleted.txt"]);
    client.run(&["cp", "Sample:/Übersicht", "Sample:/copy"]);
    client.run(&["mv", "Sample:/copy", "Sample:/renamed"]);
}

/// Leaves an open conflict: a device deletes a file, based on an old version.
async fn store_conflict(ann: &Api, share: &str, file: &str) {
    let device = json!({ "device_id": "laptop", "device_name": "Laptop" });
    send(ann, "POST", "/sync/devices", device).await;
    let versions = ann.json(&format!("/files/{file}/versions")).await;
    let change = json!({
        "client_ref": "1", "resource_type": "file", "resource_id": file, "change_type": "deleted",
        "base_version_id": id(&versions["versions"][1]),
    });
    let apply = json!({
        "device_id": "laptop", "share_id": share, "conflict_resolution": "MANUAL",
        "changes": [change],
    });
    let applied = send(ann, "POST", "/sync/apply", apply).await;
    assert_eq!(applied["results"][0]["status"], "conflict", "{applied}");
}

/// Records every listing, item and version that the user can reach.
async fn record_tree(recording: &mut Recording, api: &Api, user: &str, share: &str) {
    let mut listings = vec![root_children(share, 100)];
    while let Some(listing) = listings.pop() {
        for sort in ["size", "modified_at&order=desc"] {
            recording.record(api, user, &format!("{listing}&sort={sort}")).await;
        }
        let page = recording.record(api, user, &listing).await;
        for item in page["items"].as_array().expect("a listing") {
            if item["type"] == "folder" {
                listings.push(format!("/folders/{}/children?limit=100", id(item)));
                continue;
            }
            let file = format!("/files/{}", id(item));
            recording.record(api, user, &file).await;
            let versions = recording.record(api, user, &format!("{file}/versions")).await;
            for version in versions["versions"].as_array().expect("versions") {
                let content = format!("{file}/content?version={}", version["version_number"]);
                recording.record(api, user, &content).await;
            }
        }
    }
}
