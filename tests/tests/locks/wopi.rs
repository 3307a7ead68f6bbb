//! The WOPI host, as an office editor uses it.

use std::fs;
use std::time::Duration;

use serde_json::json;
use tests::{Client, Server, Start};

use super::editor::{Document, FakeEditor};
use super::{Team, call, send, text};

#[test]
fn an_editor_opens_locks_and_saves_documents() {
    let (home, editor) = (tempfile::tempdir().expect("a folder"), FakeEditor::start(true));
    let server = Start { environment: vec![editor.setting()], ..Start::at(home.path()) }.ready();
    let team = Team::create(&server);
    let formats = call(&team.ann, "GET", &format!("{}/api/v1/editor/formats", server.url), "");
    assert_eq!(formats.json(), json!({"edit": ["odt"], "view": ["pdf"]}));
    let [ann, bob] = [&team.ann, &team.bob].map(|user| editor.open(user, &server.url, &team.file));
    let info = ann.info();
    assert_eq!((ann.page.as_str(), &info["BaseFileName"]), ("/edit", &json!("plan.odt")));
    assert_eq!((&info["Size"], &info["UserCanWrite"]), (&json!(5), &json!(true)));
    let content = ann.request("GET", "/contents", &[], "").expect(200);
    assert_eq!(content.body, "first");
    assert_eq!(content.header("x-wopi-itemversion"), info["Version"].as_str());
    ann.request("GET", "/contents", &[("x-wopi-maxexpectedsize", "4")], "").expect(412);

    check_locks(&ann, &bob);
    check_saving(&team, &ann, &bob);
    check_save_as(&team, &ann);
    check_proofs(&editor, &ann);
    check_revocation(&team, &server, &ann);
    check_access(&team, &editor, &server, &bob);
}

fn check_locks(ann: &Document<'_>, bob: &Document<'_>) {
    let long = "L".repeat(1_024);
    // The operation, its lock id, the status, and the lock that the response names.
    for (operation, lock, status, named) in [
        ("GET_LOCK", "", 200, Some("")),
        ("REFRESH_LOCK", "a", 409, Some("")),
        ("UNLOCK", "a", 409, Some("")),
        ("LOCK", "", 400, None),
        ("LOCK", &format!("{long}L"), 400, None),
        ("LOCK", &long, 200, None),
        ("UNLOCK", &long, 200, None),
        ("LOCK", "a", 200, None),
        ("LOCK", "a", 200, None),
        ("LOCK", "b", 409, Some("a")),
        ("UNLOCK", "b", 409, Some("a")),
        ("REFRESH_LOCK", "a", 200, None),
        ("GET_LOCK", "", 200, Some("a")),
        ("DELETE", "a", 501, None),
    ] {
        let reply = ann.operate(operation, lock);
        assert_eq!((reply.status, reply.header("x-wopi-lock")), (status, named), "{reply:?}");
    }
    let relock = |old: &str| {
        let headers = [("x-wopi-override", "LOCK"), ("x-wopi-lock", "b"), ("x-wopi-oldlock", old)];
        ann.request("POST", "", &headers, "")
    };
    assert_eq!(relock("x").expect(409).header("x-wopi-lock"), Some("a"));
    relock("a").expect(200);
    assert_eq!(bob.operate("GET_LOCK", "").header("x-wopi-lock"), Some("b"));
}

fn check_saving(team: &Team, ann: &Document<'_>, bob: &Document<'_>) {
    assert_eq!(team.bob.try_run(&["rm", "Team:/docs/plan.odt"]).code, Some(6));
    assert_eq!(ann.put("a", "lost", &[]).expect(409).header("x-wopi-lock"), Some("b"));
    let loaded = text(&ann.info()["LastModifiedTime"]);
    let saved = bob.put("b", "second", &[("x-cool-wopi-timestamp", &loaded)]).expect(200);
    let info = ann.info();
    assert_eq!(saved.json()["LastModifiedTime"], info["LastModifiedTime"]);
    assert_eq!(saved.header("x-wopi-itemversion"), info["Version"].as_str());
    let stale = ann.put("b", "lost", &[("x-cool-wopi-timestamp", &loaded)]).expect(409);
    assert_eq!(stale.json()["COOLStatusCode"], 1010);
    bob.operate("UNLOCK", "b").expect(200);
    assert_eq!(ann.put("b", "lost", &[]).expect(409).header("x-wopi-lock"), Some(""));
    assert_eq!(team.content("docs/plan.odt"), "second");
    assert_eq!(team.ann.run(&["cat", "Team:/docs/plan.odt", "--version", "1"]).output, "first");
}

fn check_save_as(team: &Team, ann: &Document<'_>) {
    let (suggested, exact) = ("x-wopi-suggestedtarget", "x-wopi-relativetarget");
    for (target, name) in
        [(".pdf", "plan.pdf"), (".odt", "plan (2).odt"), ("+ANw-:1.odt", "Ü_1.odt")]
    {
        assert_eq!(ann.save_as(&[(suggested, target)], target).expect(200).json()["Name"], name);
        assert_eq!(team.content(&format!("docs/{name}")), target);
    }
    ann.save_as(&[(suggested, "a.odt"), (exact, "a.odt")], "").expect(400);
    ann.save_as(&[(exact, "../a.odt")], "").expect(400);
    ann.save_as(&[(exact, "plan.pdf")], "lost").expect(409);
    let overwrite = [(exact, "plan.pdf"), ("x-wopi-overwriterelativetarget", "True")];
    let url = text(&ann.save_as(&overwrite, "").expect(200).json()["Url"]);
    let (source, token) = url.split_once("?access_token=").expect("a token");
    let mut empty = ann.clone();
    (empty.source, empty.token) = (source.to_owned(), token.to_owned());
    empty.put("", "an empty file needs no lock", &[]).expect(200);
    empty.operate("LOCK", "c").expect(200);
    assert_eq!(ann.save_as(&overwrite, "lost").expect(409).header("x-wopi-lock"), Some("c"));
    assert_eq!(team.content("docs/plan.pdf"), "an empty file needs no lock");
    empty.token.clone_from(&ann.token);
    empty.request("GET", "/contents", &[], "").expect(401);
}

fn check_proofs(editor: &FakeEditor, document: &Document<'_>) {
    let url = document.url("");
    for (key, header, signed_url, age_minutes, status) in [
        ("current", "x-wopi-proofold", &url, 0, 200),
        ("old", "x-wopi-proof", &url, 0, 200),
        ("old", "x-wopi-proofold", &url, 0, 500),
        ("current", "x-wopi-proof", &url, 21, 500),
        ("current", "x-wopi-proof", &document.url("/contents"), 0, 500),
    ] {
        let age = Duration::from_secs(age_minutes * 60);
        let [time, proof] = editor.sign(key, &document.token, signed_url, age);
        let reply = send("GET", &url, &[("x-wopi-timestamp", &time), (header, &proof)], "");
        assert_eq!(reply.status, status, "{key} in {header}: {reply:?}");
    }
    send("GET", &url, &[], "").expect(500);
    send("GET", &format!("{url}A"), &[], "").expect(401);
    send("GET", &document.source, &[], "").expect(401);
}

/// A token ends with the app password that requested it.
fn check_revocation(team: &Team, server: &Server, ann: &Document<'_>) {
    let passwords = format!("{}/api/v1/users/me/app-passwords", server.url);
    let created = call(&team.ann, "POST", &passwords, r#"{"name": "laptop"}"#).expect(201).json();
    let bearer = format!("Bearer {}", text(&created["secret"]));
    let url = format!("{}/api/v1/files/{}/editor", server.url, team.file);
    let session = send("POST", &url, &[("authorization", &bearer)], "").expect(200).json();
    let mut document = ann.clone();
    document.token = text(&session["access_token"]);
    document.request("GET", "/contents", &[], "").expect(200);
    call(&team.ann, "DELETE", &format!("{passwords}/{}", text(&created["id"])), "").expect(204);
    document.request("GET", "/contents", &[], "").expect(401);
    ann.request("GET", "/contents", &[], "").expect(200);
}

/// A token carries no rights of its own, and is good for nothing but WOPI.
fn check_access(team: &Team, editor: &FakeEditor, server: &Server, bob: &Document<'_>) {
    let bearer = format!("Bearer {}", bob.token);
    let me = format!("{}/api/v1/users/me", server.url);
    send("GET", &me, &[("authorization", &bearer)], "").expect(401);
    let page = format!("{}/wopi/edit/{}", server.url, team.file);
    assert!(send("GET", &page, &[], "").expect(401).body.contains("Sign in"));
    assert!(call(&team.bob, "GET", &page, "").expect(200).body.contains("/edit?WOPISrc="));

    team.ann.run(&["acl", "set", "Team:/docs", "bob@example.com", "write,create", "--deny"]);
    assert_eq!(editor.open(&team.bob, &server.url, &team.file).page, "/view");
    assert_eq!(bob.info()["UserCanWrite"], false);
    bob.operate("LOCK", "d").expect(404);
    bob.save_as(&[("x-wopi-suggestedtarget", ".pdf")], "").expect(501);
    team.ann.run(&["share", "remove", "Team", "bob@example.com"]);
    bob.request("GET", "/contents", &[], "").expect(404);

    let open = |user: &Client, file: &str| {
        call(user, "POST", &format!("{}/api/v1/files/{file}/editor", server.url), "")
    };
    open(&team.bob, &team.file).expect(404);
    fs::write(team.ann.path("a.bin"), "").expect("written");
    team.ann.run(&["put", "a.bin", "Team:/"]);
    open(&team.ann, &text(&team.ann.json(&["stat", "Team:/a.bin"])["id"])).expect(422);
}
