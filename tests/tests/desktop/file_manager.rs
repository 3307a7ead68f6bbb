//! The app's side of the file manager's badges and menu. `cargo xtask nautilus` checks the other.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;
use std::time::{Duration, UNIX_EPOCH};

use serde_json::Value::Null;
use serde_json::{Value, json};
use tests::{Client, wait};

use super::harness::{Desktop, Setup, calls, command, text};

/// Waits for exactly these badges in a folder of the home folder, as the extension does: it reads
/// them again only when the revision has changed.
fn wait_for_badges(app: &Desktop, folder: &str, expected: &Value) {
    let mut revision = String::new();
    loop {
        let overview = app.call(&format!("GET /api/file-manager?after={revision}"), Null);
        let badges = app.call(&format!("GET /api/file-manager/badges?path=~/{folder}"), Null);
        if badges["items"] == *expected {
            return;
        }
        assert_ne!(overview["revision"], revision, "{badges} stays, and is not {expected}");
        revision = text(&overview["revision"]);
    }
}

#[test]
fn badges_follow_the_state_of_each_item() {
    let setup = Setup::shared();
    let (home, share) = (setup.client.home(), setup.share("Team"));
    setup.put("Team:/both/a.txt", "theirs");
    for path in ["both/a.txt", "docs/b.txt", "cafe\u{301}.txt", "x.log", "~$b.docx", "out/c"] {
        setup.write(&format!("Team/{path}"), "mine");
    }
    setup.write("Team/.scaidriveignore", "*.log\nout/\n");
    let app = Desktop::start(home);
    let id = app.add_folder("Team", &share);
    let top = |both: &str, rest: &str| {
        let (accented, patterns) = ("cafe\u{301}.txt", ".scaidriveignore");
        json!({"both": both, "docs": rest, accented: rest, patterns: rest})
    };
    wait_for_badges(&app, "Team", &top("problem", "synced"));
    let copy = text(&app.wait_for_conflict(0, "both/a.txt")["folders"][0]["conflicts"][0]["copy"]);
    let both = json!({"a.txt": "problem", copy.trim_start_matches("both/"): "problem"});
    wait_for_badges(&app, "Team/both", &both);
    wait_for_badges(&app, "", &json!({"Team": "problem"}));
    for without_badges in ["Team/out", ".tools", "missing"] {
        wait_for_badges(&app, without_badges, &json!({}));
    }
    app.call(&format!("POST /api/folders/{id}/conflicts"), json!({"copy": copy, "keep": "copy"}));
    wait_for_badges(&app, "", &json!({"Team": "synced"}));

    // A new time without new content is not transferred, and must not stay "syncing".
    let touched = fs::File::options().write(true).open(home.join("Team/docs/b.txt")).unwrap();
    touched.set_modified(UNIX_EPOCH + Duration::from_secs(1_000_000_000)).unwrap();
    drop(touched);
    wait_for_badges(&app, "Team/docs", &json!({"b.txt": "synced"}));

    app.call("POST /api/pause", Null);
    setup.write("Team/docs/b.txt", "edited");
    wait_for_badges(&app, "Team", &top("paused", "paused"));
    wait_for_badges(&app, "Team/docs", &json!({"b.txt": "paused"}));
    symlink("b.txt", home.join("Team/docs/link")).unwrap();
    fs::write(home.join("Team/docs").join(OsStr::from_bytes(b"\xff")), "").unwrap();
    app.call("POST /api/resume", Null);
    let docs = json!({"b.txt": "synced", "link": "problem", "\u{fffd}": "problem"});
    wait_for_badges(&app, "Team/docs", &docs);
    assert_eq!(setup.client.try_run(&["cat", "Team:/docs/b.txt"]).output, "edited");
    assert_eq!(app.try_call("GET /api/file-manager/badges?path=Team", Null).status, 400);
    app.stop();
}

#[test]
fn an_action_leads_to_its_item_or_says_why_not() {
    let setup = Setup::shared();
    let (home, share) = (setup.client.home(), setup.share("Team"));
    let name = "-50% + 'more' & é #1.txt";
    setup.put(&format!("Team:/{name}"), "text");
    let file = text(&setup.client.json(&["stat", &format!("Team:/{name}")])["id"]);
    let act = |action: &str, path: &str| {
        let mut program = command("scaidrive-desktop", home);
        let ended = program.args(["--no-tray", "--action", action, path]).output().unwrap();
        (ended.status.success(), String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap())
    };
    let fails_with = |action: &str, path: &str, expected: &str| {
        let (is_success, output) = act(action, path);
        assert!(!is_success && output.contains(expected), "{action} {path}: {output}");
    };
    let path = format!("Team/{name}");
    fails_with("open", &path, "is not running");

    let app = Desktop::start(home);
    app.add_folder("Team", &share);
    setup.wait_for_local(&path, "text");
    let url = format!("{}/open/file/{file}", setup.server.url);
    for (action, path, expected) in [
        ("open", &*path, url.clone()),
        ("versions", &*path, format!("{url}?versions")),
        ("share", &*path, format!("{url}?share")),
        ("share", "Team", format!("{}/open/share/{share}?share", setup.server.url)),
    ] {
        assert_eq!(act(action, path), (true, String::new()));
        wait(&format!("{expected} opens"), || calls(home, "xdg-open").last() == Some(&expected));
    }
    // There is no program for the clipboard here.
    fails_with("copy-link", &path, &format!("Cannot copy the link {url} "));
    fails_with("versions", "Team", "Only files");
    fails_with("open", "upload.tmp", "not in a synced folder");
    fails_with("open", "Team/../upload.tmp", "not in a synced folder");
    fails_with("share", "Team/new.txt", "not on the server");

    let me = text(&setup.client.json(&["status"])["user"]["email"]);
    let owner = Client::new(&setup.server, &format!("owner-of-{me}"));
    fs::write(owner.path("memo.txt"), "text").unwrap();
    owner.run(&["share", "create", "Private"]);
    owner.run(&["put", "memo.txt", "Private:/memo.txt"]);
    owner.run(&["sharing", "add", "Private:/memo.txt", &me, "--role", "contributor"]);
    app.add_folder("memo", &text(&owner.json(&["stat", "Private:/memo.txt"])["id"]));
    wait_for_badges(&app, "memo", &json!({"memo.txt": "synced"}));
    assert!(act("versions", "memo/memo.txt").0);
    fails_with("share", "memo/other.txt", "not in a synced folder");

    app.call("PUT /api/settings", json!({"language": "de"}));
    assert_eq!(app.call("GET /api/file-manager", Null)["menu"][1]["label"], "Link kopieren");
    fails_with("versions", "Team", "Nur Dateien");
    app.stop();
}
