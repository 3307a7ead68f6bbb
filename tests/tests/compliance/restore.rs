//! A script wrecks a share, which is then restored to the moment before.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::Instant;

use serde_json::{Value, json};

use super::{User, start, text};

/// The files in the share; `SCAIDRIVE_TEST_RESTORE_FILES` overrides it.
fn file_count() -> usize {
    std::env::var("SCAIDRIVE_TEST_RESTORE_FILES").map_or(60, |text| text.parse().expect("a number"))
}

/// Returns the parent, name and chunks of every item by its id.
fn tree(user: &User, share: &str) -> BTreeMap<String, Value> {
    let path = format!("/sync/snapshot?share_id={share}");
    let lines = user.runtime.block_on(async { user.api.get(&path).await.text().await });
    let lines = lines.expect("a body");
    let items = lines.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    let fields = ["folder_id", "parent_id", "name", "size", "checksum_sha256", "owner_id"];
    let state = |item: Value| (text(&item["id"]), json!(fields.map(|field| &item[field])));
    items.filter(|item| item["id"].is_string()).map(state).collect()
}

/// Returns the content of every file in a synced folder by its path.
fn local_files(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry")) {
        let (name, path) = (entry.file_name().to_string_lossy().into_owned(), entry.path());
        if name.starts_with('.') {
            continue;
        }
        if path.is_dir() {
            let inner = local_files(&path).into_iter();
            files.extend(inner.map(|(inner, content)| (format!("{name}/{inner}"), content)));
        } else {
            files.insert(name, fs::read(path).expect("a file"));
        }
    }
    files
}

fn uploaded_bytes(user: &User, server: &tests::Server) -> u64 {
    let url = format!("http://{}/metrics", text(&server.ready["metrics_listen"]));
    let page = user.runtime.block_on(async { reqwest::get(url).await?.text().await });
    let page = page.expect("the metrics");
    let value = page.lines().find_map(|line| line.strip_prefix("scaidrive_uploads_bytes_total "));
    value.and_then(|value| value.parse().ok()).expect("a counter")
}

/// Returns a time on the server's clock between all earlier changes and all later ones.
fn moment(user: &User) -> String {
    let now = || {
        let group = json!({"name": "Clock"});
        let group = user.call(201, "POST", "/admin/groups", group);
        user.delete(&format!("/admin/groups/{}", text(&group["id"])));
        text(&group["created_at"])
    };
    let at = now();
    tests::wait("the server's clock advances", || now() > at);
    at
}

/// Overwrites every file, then renames a third and deletes a third, as ransomware does. It also
/// swaps two folders' names, and deletes a folder and takes its name.
fn wreck(user: &User, share: &str, files: &[Value]) {
    let scrambled = |(n, file): (usize, &Value)| {
        (json!({"path": "-", "replace_file_id": file["id"]}), format!("scrambled {n}"))
    };
    user.write(share, &files.iter().enumerate().map(scrambled).collect::<Vec<_>>());
    std::thread::scope(|scope| {
        for part in files.chunks(files.len().div_ceil(16).next_multiple_of(3)) {
            scope.spawn(move || {
                for (n, file) in part.iter().enumerate() {
                    let path = format!("/files/{}", text(&file["id"]));
                    let name = json!({"name": format!("{}.locked", text(&file["name"]))});
                    match n % 3 {
                        0 => drop(user.call(200, "PATCH", &path, name)),
                        1 => user.delete(&path),
                        _ => {}
                    }
                }
            });
        }
    });
    let folder = |n: usize| format!("/folders/{}", text(&files[n]["folder_id"]));
    for (n, name) in [(0, "swap"), (1, "0"), (0, "1")] {
        user.call(200, "PATCH", &folder(n), json!({"name": name}));
    }
    user.delete(&folder(2));
    user.upload(share, "work/2/README.txt");
}

#[test]
fn a_wrecked_share_is_restored_with_its_ids_and_permissions_and_clients_follow() {
    let (_home, server, admin) = start(if file_count() > 1_000 { 1_000 } else { 10 });
    let ann = User::new(&server, "ann@example.org");
    let (team, folders) = (ann.share("Team"), (file_count() / 200).max(4));
    let new =
        |n: usize| (json!({"path": format!("work/{}/{n}", n % folders)}), format!("file {n}"));
    let files = ann.write(&team, &(0..file_count()).map(new).collect::<Vec<_>>());
    let entry = json!({
        "principal_type": "user", "principal_id": admin.id, "ace_type": "allow",
        "permissions": ["READ"],
    });
    let acls = [("file", &files[1]["id"]), ("folder", &files[2]["folder_id"])]
        .map(|(kind, id)| format!("/permissions/acl/{kind}/{}", text(id)));
    for path in &acls {
        ann.call(201, "POST", path, entry.clone());
    }
    let permissions = || acls.each_ref().map(|path| ann.get(path));
    fs::create_dir(ann.cli.path("team")).unwrap();
    let sync = || {
        let figures = ann.words("sync team Team --once");
        assert_eq!(figures["conflicts"], 0, "{figures}");
        local_files(&ann.cli.path("team"))
    };
    let wait_for_checksums = || {
        let has_checksum =
            |(id, item): (&String, &Value)| !id.starts_with("fil") || item[4].is_string();
        tests::wait("all checksums are known", || tree(&ann, &team).iter().all(has_checksum));
    };
    wait_for_checksums();
    let (before, synced, allowed) = (tree(&ann, &team), sync(), permissions());
    assert_eq!((before.len(), synced.len()), (file_count() + folders + 1, file_count()));
    let at = moment(&admin);

    wreck(&ann, &team, &files);
    wait_for_checksums();
    let (wrecked, synced_wreck) = (tree(&ann, &team), sync());
    assert!(synced_wreck != synced);
    let preview = ann.words(&format!("rewind Team: --to {at} --dry-run"));
    assert_eq!(preview["counts"]["reverted"], file_count(), "{}", preview["counts"]);
    assert!(tree(&ann, &team) == wrecked, "a preview changes nothing");

    let (uploaded, begun) = (uploaded_bytes(&ann, &server), Instant::now());
    let restore = ann.words(&format!("rewind Team: --to {at}"));
    eprintln!("restored {} files in {:.1?}: {}", file_count(), begun.elapsed(), restore["counts"]);
    assert_eq!(restore["counts"], preview["counts"]);
    assert_eq!(tree(&ann, &team), before);
    assert_eq!(permissions(), allowed);
    assert!(sync() == synced, "the client has the earlier files");
    assert!(uploaded > 0 && uploaded_bytes(&ann, &server) == uploaded, "no content is uploaded");

    let undo = format!("rewind --undo {}", text(&restore["id"]));
    ann.words(&undo);
    assert_eq!(tree(&ann, &team), wrecked);
    assert!(sync() == synced_wreck, "the client follows the undo");
    ann.assert_fails(&undo, "already been undone");
}

#[test]
fn a_restore_stays_in_its_folder_and_reports_what_it_cannot_do() {
    let (_home, server, admin) = start(1_000);
    let (team, bob) = (admin.share("Team"), User::new(&server, "bob@example.org"));
    let [(inside, docs), (purged, _), (outside, _)] =
        ["docs/a", "docs/b", "c"].map(|path| admin.upload(&team, path));
    let at = moment(&admin);
    admin.overwrite(&team, &inside, "new");
    admin.overwrite(&team, &outside, "new");
    admin.delete(&format!("/files/{purged}?permanent=true"));

    let point = |at: &str| json!({"resource_id": docs, "at": at});
    let earliest =
        admin.words(&format!("rewind Team:/docs --to {at} --dry-run"))["earliest"].clone();
    let oldest = format!("goes back to {}", text(&earliest));
    admin.assert_invalid("/restores", point("2001-01-01T00:00:00Z"), &oldest);
    admin.assert_fails("rewind Team:/docs --to 2001-01-01 --dry-run", &oldest);
    admin.assert_invalid("/restores", point("2201-01-01T00:00:00Z"), "in the future");
    admin.assert_invalid("/restores", json!({"resource_id": inside, "at": at}), "folder or share");
    bob.call(404, "POST", "/restores", point(&at));
    let member = json!({"principal_type": "user", "principal_id": bob.id, "role": "contributor"});
    admin.call(201, "POST", &format!("/shares/{team}/members"), member);
    bob.call(403, "POST", "/restores", point(&at));

    let ran = admin.cli.try_run(&["rewind", "Team:/docs", "--to", &at]);
    assert_ne!(ran.code, Some(0));
    for expected in ["could not be restored: 1", "in a restricted folder"] {
        assert!(ran.errors.contains(expected), "{}", ran.errors);
    }
    assert_eq!(admin.cli.run(&["cat", "Team:/docs/a"]).output, "docs/a");
    assert_eq!(admin.cli.run(&["cat", "Team:/c"]).output, "new");
}

#[test]
fn restores_name_the_lost_access_and_a_returned_file_keeps_its_link() {
    let (_home, server, admin) = start(1_000);
    let [bob, eve] = ["bob@example.org", "eve@example.org"].map(|it| User::new(&server, it));
    let (team, own) = (admin.share("Team"), bob.share("Own"));
    let member = json!({"principal_type": "user", "principal_id": bob.id, "role": "contributor"});
    admin.call(201, "POST", &format!("/shares/{team}/members"), member);
    let [plain, purged, moved, returned] =
        ["plain", "purged", "moved", "returned"].map(|name| admin.upload(&team, name).0);
    let links = [&purged, &moved, &returned].map(|id| {
        let link = json!({
            "resource_type": "file", "resource_id": id, "share_id": team, "link_type": "DOWNLOAD",
        });
        text(&admin.call(201, "POST", "/external/links", link)["id"])
    });
    let grant = json!({"recipients": [{"email": "eve@example.org"}], "role": "reader"});
    admin.call(200, "POST", &format!("/sharing/file/{purged}/grants"), grant);
    let at = moment(&admin);
    for id in [&plain, &purged] {
        bob.delete(&format!("/files/{id}?permanent=true"));
    }
    for (id, share) in [(&moved, &own), (&returned, &own), (&returned, &team)] {
        bob.call(200, "POST", &format!("/files/{id}/move"), json!({"target_share_id": share}));
    }

    assert_eq!(admin.cli.run(&["restore", "Team:/plain"]).errors, "");
    let errors = admin.cli.run(&["restore", "Team:/purged"]).errors;
    for line in ["not restored: 2", "/purged: user eve", &format!("/purged: link {}", links[0])] {
        assert!(errors.contains(line), "{errors}");
    }
    let route = format!("/restores/{purged}/lost-access");
    assert_eq!(admin.get(&route)["items"][0]["holder_id"], eve.id);
    bob.call(404, "GET", &route, Value::Null);
    admin.call(404, "GET", "/restores/nonsense/lost-access", Value::Null);

    let errors = admin.cli.run(&["rewind", "Team:", "--to", &at]).errors;
    assert!(errors.contains(&format!("restored: 1\n  /moved: link {}", links[1])), "{errors}");
    let items = tree(&admin, &team);
    assert!(items.len() == 4 && items.contains_key(&returned), "{items:?}");
    let link = admin.get(&format!("/external/links/{}", links[2]));
    assert!(text(&link["status"]).eq_ignore_ascii_case("active"), "{link}");
}
