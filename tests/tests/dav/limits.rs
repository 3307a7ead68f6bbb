//! Saves near a quota, the parts of unfinished uploads, and shares of the same name.

use std::io::{Read, Write};
use std::net::TcpStream;

use serde_json::json;
use tests::{Start, TIMEOUT};

use super::{HOME, User, team, text};

#[test]
fn a_save_that_does_not_fit_fails_and_leaves_the_document() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let ann = User::new(&server, "ann");
    ann.cli.run(&["share", "create", "Small", "--quota", "1kB"]);
    let (document, backup, draft) = ("/dav/Small/pay", "/dav/Small/1.tmp", "/dav/Small/0.tmp");
    let (old, new) = ("1".repeat(400), "2".repeat(400));
    let id = ann.put(document, &old).expect(201).header("oc-fileid").to_owned();
    ann.rename(document, backup).expect(201);
    ann.put(document, &new).expect(507);
    ann.put(draft, &new).expect(201);
    ann.rename(draft, document).expect(507).containing("quota");
    assert_eq!(ann.rename(backup, document).expect(201).header("oc-fileid"), id);
    assert_eq!((ann.read(document), ann.read(draft)), (old, new));
}

#[test]
fn a_copy_that_does_not_fit_fails_and_leaves_the_folder_that_it_would_replace() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let ann = User::new(&server, "ann");
    ann.cli.run(&["share", "create", "Small", "--quota", "1kB"]);
    for (folder, content) in [("large", "x".repeat(600)), ("old", "kept".to_owned())] {
        ann.call("MKCOL", &format!("/dav/Small/{folder}"), &[], "").expect(201);
        ann.put(&format!("/dav/Small/{folder}/file"), &content).expect(201);
    }
    let destination = format!("{}/dav/Small/old", ann.url);
    ann.call("COPY", "/dav/Small/large", &[("destination", &destination)], "").expect(507);
    assert_eq!(ann.read("/dav/Small/old/file"), "kept");
}

#[test]
fn parts_fit_the_free_space_and_abandoned_ones_make_room() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let ann = User::new(&server, "ann");
    let quota = format!("/quotas/users/{}", text(&ann.get("/users/me")["id"]));
    let limit = json!({"limit_bytes": 1_000, "limit_type": "hard"});
    User::admin(&server).rest("PUT", &quota, &limit).expect(200);
    let at = |path: &str| format!("/remote.php/dav/uploads/me/{path}");
    for (upload, bytes) in [("abandoned", 500), ("small", 100), ("film", 700)] {
        ann.call("MKCOL", &at(upload), &[], "").expect(201);
        // A client that misses the response sends the part again.
        for _ in 0..2 {
            ann.put(&at(&format!("{upload}/1")), &"x".repeat(bytes)).expect(201);
        }
    }
    ann.put(&at("film/2"), &"x".repeat(400)).expect(507);
    assert_eq!(put_without_length(&ann, &at("film/2"), 400), "HTTP/1.1 507");
    for (upload, status) in [("abandoned", 404), ("small", 201), ("film", 201)] {
        ann.rename(&at(&format!("{upload}/.file")), &format!("{HOME}/{upload}")).expect(status);
    }
}

fn put_without_length(user: &User, path: &str, bytes: usize) -> String {
    let host = user.url.trim_start_matches("http://");
    let mut stream = TcpStream::connect(host).expect("a connection");
    stream.set_read_timeout(Some(TIMEOUT)).expect("a timeout");
    let (token, body) = (user.cli.token(), "x".repeat(bytes));
    let request = format!(
        "PUT {path} HTTP/1.1\r\nhost: {host}\r\nauthorization: Bearer {token}\r\n\
         transfer-encoding: chunked\r\n\r\n{bytes:x}\r\n{body}\r\n0\r\n\r\n"
    );
    stream.write_all(request.as_bytes()).expect("the node reads");
    let mut status = [0; 12];
    stream.read_exact(&mut status).expect("a response");
    String::from_utf8_lossy(&status).into_owned()
}

#[test]
fn a_path_keeps_leading_to_the_same_share() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let carol = User::new(&server, "carol");
    let older = text(&carol.cli.json(&["share", "create", "Team"])["id"]);
    let (ann, bob) = team(&server);
    bob.put("/dav/Team/report", "May").expect(201);
    carol.cli.run(&["share", "add", "Team", &bob.email]);
    bob.cli.run(&["mkdir", &format!("{}:/Team", bob.email)]);
    let suffixed = older[older.len() - 6..].to_owned();
    for root in ["/dav", HOME] {
        assert_eq!(bob.read(&format!("{root}/Team/report")), "May");
        assert_eq!(bob.list(root).containing(&suffixed).body.matches("/Team/<").count(), 1);
    }
    ann.cli.run(&["share", "remove", "Team", &bob.email]);
    bob.put("/dav/Team/report", "June").expect(409);
    bob.list("/dav").containing(&suffixed);
}

#[test]
fn the_default_quota_covers_all_shares_of_a_user_without_a_quota() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let ((ann, bob), admin) = (team(&server), User::admin(&server));
    let content = "x".repeat(600);
    ann.put("/dav/Team/a", &content).expect(201);
    ann.rest("PUT", "/quotas/defaults", &json!({"user_limit_bytes": 1})).expect(403);
    admin.rest("PUT", "/quotas/defaults", &json!({"user_limit_bytes": u64::MAX})).expect(422);
    server.command(&["quota", "default", "1kB"]);
    admin.rest("PUT", "/quotas/defaults", &json!({"limit_bytes": 5})).expect(422);
    assert_eq!(admin.get("/quotas/defaults")["user_limit_bytes"], 1_000);
    assert_eq!(ann.get("/users/me/quota")["quota_bytes"], 1_000);

    assert!(server.command(&["quota", "show"]).contains("60%"));
    ann.cli.run(&["share", "create", "More"]);
    ann.put("/dav/More/a", &content).expect(507);
    assert_eq!(ann.cli.try_run(&["cp", "Team:/a", "More:/a"]).code, Some(7));
    let free = r#"<propfind xmlns="DAV:"><prop><quota-available-bytes/></prop></propfind>"#;
    ann.call("PROPFIND", "/dav/More", &[("depth", "0")], free).containing(">400<");
    bob.put("/dav/Team/b", &content).expect(201);

    server.command(&["quota", "set", "user", &ann.email, "2kB"]);
    ann.put("/dav/More/a", &content).expect(201);
    bob.put("/dav/Team/c", &content).expect(507);
    server.command(&["quota", "default", "--remove"]);
    bob.put("/dav/Team/c", &content).expect(201);
}
