//! The roles "can edit but not delete" and "upload only", as their holders use them.

use std::fs;

use serde_json::Value;
use tests::Start;

use super::{team, text};

fn at(name: &str) -> String {
    format!("/dav/Team/{name}")
}

#[test]
fn the_member_commands_list_replace_and_remove_an_editor() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let (ann, bob) = team(&server);
    let make_editor = ["sharing", "add", "Team", &bob.email, "--role", "editor"];
    ann.cli.run(&make_editor);
    assert!(ann.cli.run(&["share", "members", "Team"]).output.contains("editor"));
    assert!(bob.cli.run(&["shares"]).output.contains("editor"));
    bob.cli.run(&["mkdir", "Team:/old"]);
    bob.cli.run(&["mv", "Team:/old", "Team:/new"]);
    assert!(bob.cli.try_run(&["rm", "-r", "Team:/new"]).errors.contains("is editor"));

    ann.cli.run(&["share", "add", "Team", &bob.email, "--role", "reader"]);
    bob.put(&at("a.txt"), "a").expect(403);
    ann.cli.run(&make_editor);
    ann.cli.run(&["share", "remove", "Team", &bob.email]);
    assert!(!bob.list("/dav").body.contains("Team"));
}

#[test]
fn an_editor_saves_like_an_office_program_and_removes_nothing() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let (ann, bob) = team(&server);
    let document = at("plan.docx");
    let id = ann.put(&document, "first").expect(201).header("oc-fileid").to_owned();
    ann.cli.run(&["sharing", "change", "Team", &bob.email, "--role", "editor"]);
    let delete = |name: &str| bob.call("DELETE", &at(name), &[], "");

    bob.put(&at("~$plan.docx"), "Bob").expect(201);
    bob.put(&at("~WRD0000.tmp"), "second").expect(201);
    bob.rename(&document, &at("~WRL0001.tmp")).expect(201);
    // A temporary name does not make the document removable.
    delete("~WRL0001.tmp").expect(403);
    assert_eq!(bob.rename(&at("~WRD0000.tmp"), &document).expect(201).header("oc-fileid"), id);
    delete("~WRL0001.tmp").expect(204);
    delete("~$plan.docx").expect(204);
    assert_eq!(ann.read(&document), "second");

    bob.cli.run(&["share", "create", "Own"]);
    bob.put(&at("joint.tmp"), "Bob").expect(201);
    ann.put(&at("joint.tmp"), "Ann").expect(204);
    delete("joint.tmp").expect(403);
    delete("plan.docx").expect(403);
    bob.rename(&document, "/dav/Own/plan.docx").expect(403);
    bob.rename(&document, &at("joint.tmp")).expect(403);

    fs::create_dir(bob.cli.path("team")).expect("writable");
    let (local, sync) = (bob.cli.path("team/plan.docx"), ["sync", "team", "Team", "--once"]);
    bob.cli.run(&sync);
    fs::write(bob.cli.path("team/0.tmp"), "third").expect("writable");
    fs::rename(bob.cli.path("team/0.tmp"), &local).expect("writable");
    bob.cli.run(&sync);
    fs::remove_file(&local).expect("writable");
    drop(bob.cli.try_run(&sync));
    assert_eq!(ann.read(&document), "third");

    ann.cli.run(&["sharing", "change", "Team", &bob.email, "--role", "reader"]);
    bob.put(&document, "fourth").expect(403);
}

#[test]
fn an_uploader_adds_files_and_neither_sees_nor_replaces_any() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let (ann, bob) = team(&server);
    ann.put(&at("secret.txt"), "first").expect(201);
    let file = text(&ann.cli.json(&["stat", "Team:/secret.txt"])["id"]);
    ann.cli.run(&["sharing", "add", "Team", &bob.email, "--role", "uploader"]);
    assert!(bob.get("/users/me/shares").to_string().contains("uploader"));

    bob.put(&at("offer.txt"), "offer").expect(201);
    assert!(!bob.list("/dav/Team").body.contains("secret"));
    bob.rest("GET", &format!("/files/{file}/content"), &Value::Null).expect(403);
    for method in ["GET", "PUT", "DELETE"] {
        let status = bob.call(method, &at("secret.txt"), &[], "").status;
        assert!((400..500).contains(&status), "{method}: {status}");
    }
    assert_eq!([ann.read(&at("secret.txt")), ann.read(&at("offer.txt"))], ["first", "offer"]);

    fs::create_dir_all(bob.cli.path("bid/annex")).expect("writable");
    fs::write(bob.cli.path("bid/annex/a.txt"), "annex").expect("writable");
    bob.cli.run(&["put", "-r", "bid", "Team:/"]);
    assert_eq!(ann.read(&at("bid/annex/a.txt")), "annex");

    // C2 and C5: sync says why it cannot work, and keeps the files from an earlier role too.
    let sync = ["sync", "bid", "Team:/", "--once"];
    let refuse = |kept: &str| {
        let ran = bob.cli.try_run(&sync);
        assert!(ran.code != Some(0) && ran.errors.contains("but not read it"), "{}", ran.errors);
        assert!(bob.cli.path(kept).exists());
    };
    refuse("bid/annex/a.txt");
    ann.cli.run(&["sharing", "change", "Team", &bob.email, "--role", "editor"]);
    bob.cli.run(&sync);
    ann.cli.run(&["sharing", "change", "Team", &bob.email, "--role", "uploader"]);
    refuse("bid/secret.txt");

    ann.cli.run(&["sharing", "remove", "Team", &bob.email]);
    assert!(!bob.list("/dav").body.contains("Team"));

    // Two entries are not this role if READ covers the contents.
    ann.cli.run(&["share", "create", "Open"]);
    ann.cli.run(&["acl", "set", "Open:/", &bob.email, "read"]);
    ann.cli.run(&["acl", "set", "Open:/", &bob.email, "create", "--applies-to", "this-only"]);
    fs::create_dir(bob.cli.path("open")).expect("writable");
    fs::write(bob.cli.path("open/a.txt"), "a").expect("writable");
    bob.cli.run(&["sync", "open", "Open:/", "--once"]);
    assert_eq!(ann.read("/dav/Open/a.txt"), "a");
}
