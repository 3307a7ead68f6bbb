//! Updates that must not damage a file: those that rclone gives up, and encoded ones.

use std::fs::{self, File};
use std::io::Write;
use std::net::TcpStream;
use std::process::Command;
use std::time::{Duration, UNIX_EPOCH};

use serde_json::json;
use tests::{Ran, Start, wait};

use super::clients::write;
use super::{HOME, User, send, team, text};

const RCLONE: (&str, &str) = ("user-agent", "rclone/v1.60.1");

/// Runs commands of rclone in the user's home folder, each with one attempt.
fn shell(user: &User, script: &str) -> Ran {
    let mut shell = Command::new("sh");
    shell.args(["-ec", script]).current_dir(user.cli.home()).env_remove("AWS_CA_BUNDLE");
    shell.env("RCLONE_CONFIG", user.cli.path("rclone.conf")).env("RCLONE_RETRIES", "1");
    Ran::of(&mut shell)
}

/// Returns the manual's example, which syncs `reports` to the remote `drive`.
fn example(user: &User) -> String {
    let page = include_str!("../../../deploy/manual/user/webdav.md");
    let block = page.split("```").find(|it| it.starts_with("sh\nrclone")).expect("an example");
    block[3..]
        .replace("https://drive.example.com", &user.url)
        .replace("APP_PASSWORD", &user.password)
}

#[test]
fn the_manuals_rclone_example_sends_an_edit_that_keeps_the_size() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).without_search().ready();
    let (ann, _) = team(&server);
    for (content, seconds) in [("pay 100", 0), ("pay 900", 60), ("pay 900", 60)] {
        write(ann.cli.home(), "reports/may.txt", content);
        let file = File::open(ann.cli.path("reports/may.txt")).expect("it was written");
        file.set_modified(UNIX_EPOCH + Duration::from_secs(1_700_000_000 + seconds)).expect("set");
        let ran = shell(&ann, &example(&ann));
        assert_eq!(ran.code, Some(0), "{ran:?}");
        assert_eq!(ann.read("/dav/Team/reports/may.txt"), content);
    }
    assert_eq!(ann.cli.json(&["stat", "Team:/reports/may.txt"])["version"], 2);
}

#[test]
fn an_update_that_rclone_is_refused_leaves_the_file() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).without_search().ready();
    let ann = User::new(&server, "ann");
    ann.cli.run(&["share", "create", "Team", "--quota", "1kB"]);
    let (path, old) = ("/dav/Team/reports/may.txt", "1".repeat(600));
    write(ann.cli.home(), "reports/may.txt", &old);
    assert_eq!(shell(&ann, &example(&ann)).code, Some(0));
    for (bytes, flags, error) in
        [(700, "", "507"), (10, "--header-upload 'Content-Encoding: gzip'", "415")]
    {
        fs::write(ann.cli.path("reports/may.txt"), "2".repeat(bytes)).expect("writable");
        let ran = shell(&ann, &format!("rclone sync reports drive:Team/reports {flags}"));
        assert!(ran.code != Some(0) && ran.errors.contains(error), "{ran:?}");
        assert_eq!(ann.read(path), old);
    }
    let ran = shell(&ann, "rclone deletefile drive:Team/reports/may.txt");
    assert_eq!(ran.code, Some(0), "{ran:?}");
    ann.call("GET", path, &[], "").expect(404);
}

#[test]
fn only_the_deletion_that_follows_an_unfinished_update_of_rclone_is_refused() {
    let home = tempfile::tempdir().expect("a folder");
    let start = Start::at(home.path()).without_search();
    let server = start.ready();
    let (mut ann, bob) = team(&server);
    let path = |name: &str| format!("/dav/Team/{name}");
    let wrong = ("oc-checksum", "MD5:00000000000000000000000000000000");
    for name in ["saved", "retried", "other-program", "other-user", "restart", "stalled"] {
        ann.put(&path(name), "old").expect(201);
    }
    for name in ["retried", "other-user", "restart"] {
        ann.call("PUT", &path(name), &[RCLONE, wrong], "new").expect(400);
    }
    for name in ["saved", "retried"] {
        ann.call("PUT", &path(name), &[RCLONE], "new").expect(204);
    }
    ann.call("PUT", &path("other-program"), &[wrong], "new").expect(400);
    for name in ["saved", "retried", "other-program"] {
        ann.call("DELETE", &path(name), &[RCLONE], "").expect(204);
    }
    bob.call("DELETE", &path("other-user"), &[RCLONE], "").expect(204);

    // The server has not noticed yet that this upload has stopped. The DELETE's condition is
    // false, so that an early one changes nothing.
    let host = ann.url.trim_start_matches("http://");
    let mut stream = TcpStream::connect(host).expect("a connection");
    let request = format!(
        "PUT /dav/Team/stalled HTTP/1.1\r\nhost: {host}\r\nauthorization: Bearer {}\r\n\
         user-agent: {}\r\ncontent-length: 3\r\n\r\nn",
        ann.password, RCLONE.1
    );
    stream.write_all(request.as_bytes()).expect("the node reads");
    wait("the update is recorded", || {
        ann.call("DELETE", &path("stalled"), &[RCLONE, ("if-match", "\"no\"")], "").status == 409
    });
    drop(stream);

    server.kill();
    let server = start.ready();
    ann.url.clone_from(&server.url);
    ann.call("DELETE", &path("restart"), &[RCLONE], "").expect(409).containing("was kept");
    assert_eq!(ann.read(&path("restart")), "old");
    ann.call("DELETE", &path("restart"), &[RCLONE], "").expect(204);
}

/// rclone does this if its local file changes between an upload and the comparison of checksums.
#[test]
fn an_update_that_rclone_deletes_and_repeats_keeps_the_document() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).without_search().ready();
    let (ann, _) = team(&server);
    for (name, agent, is_kept) in [("a", RCLONE, true), ("b", ("user-agent", "davfs2"), false)] {
        let path = format!("/dav/Team/{name}");
        let id = || ann.cli.json(&["stat", &format!("Team:/{name}")])["id"].clone();
        ann.put(&path, "first").expect(201);
        let document = id();
        ann.call("PUT", &path, &[agent], "second").expect(204);
        ann.call("DELETE", &path, &[agent], "").expect(204);
        ann.call("PUT", &path, &[agent], "third").expect(201);
        assert_eq!((id() == document, ann.read(&path)), (is_kept, "third".to_owned()), "{name}");
    }
}

#[test]
fn encoded_content_is_refused_on_every_upload_route() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).without_search().ready();
    let (ann, _) = team(&server);
    ann.put("/dav/Team/a", "old").expect(201);
    ann.call("MKCOL", "/dav/Team/inbox", &[], "").expect(201);
    ann.call("MKCOL", "/remote.php/dav/uploads/me/u", &[], "").expect(201);
    let file = ann.cli.json(&["stat", "Team:/a"]);
    let (id, share) = (text(&file["id"]), text(&file["share_id"]));
    let link = ann.cli.json(&["link", "create", "Team:/inbox", "--type", "upload"]);
    let bearer = format!("Bearer {}", ann.password);
    let status = |method: &str, path: &str, headers: &[(&str, &str)], body: &str| {
        let own = [("authorization", bearer.as_str())];
        let own = if path.contains("/external/") { &[][..] } else { &own };
        send(method, &format!("{}{path}", ann.url), &[own, headers].concat(), body).status
    };
    for path in [
        "/dav/Team/a",
        &format!("{HOME}/Team/a"),
        "/remote.php/dav/uploads/me/u/1",
        &format!("/api/v1/files/{id}/content"),
    ] {
        for coding in ["gzip", "zstd", "identity, BR", "aws-chunked"] {
            let found = status("PUT", path, &[("content-encoding", coding)], "packed");
            assert_eq!(found, 415, "{path} with {coding}");
        }
        assert_eq!(ann.read("/dav/Team/a"), "old");
        for coding in ["identity", "UTF-8"] {
            assert!(status("PUT", path, &[("content-encoding", coding)], "old") < 300, "{path}");
        }
    }

    let part = |name: &str, headers: &str, content: &str| {
        format!("--b\r\nContent-Disposition: form-data; name={name}\r\n{headers}\r\n{content}\r\n")
    };
    let items = json!([{"client_ref": "1", "path": "batch"}]).to_string();
    let form = "multipart/form-data; boundary=b";
    for (path, kind, before, name) in [
        ("/api/v1/files".to_owned(), form, part("share_id", "", &share), "file"),
        (
            format!("/api/v1/files/batch?share_id={share}"),
            form,
            part("items", "", &items),
            "content",
        ),
        (format!("/api/v1/external/{}/upload", text(&link["token"])), form, String::new(), "file"),
        ("/remote.php/dav/bulk".to_owned(), "multipart/related; boundary=b", String::new(), "file"),
    ] {
        let post = |coding: &str, header: &str| {
            let headers = format!("X-File-Path: /Team/bulk\r\n{header}\r\n");
            let file = part(&format!("{name}; filename=new"), &headers, "new");
            let headers = [("content-type", kind), ("content-encoding", coding)];
            status("POST", &path, &headers, &format!("{before}{file}--b--\r\n"))
        };
        let plain = "Content-Transfer-Encoding: binary";
        assert_eq!(post("gzip", plain), 415, "{path}");
        assert_eq!(post("identity", "Content-Encoding: gzip"), 415, "{path}");
        assert_eq!(post("identity", "Content-Transfer-Encoding: base64"), 415, "{path}");
        assert!(post("identity", plain) < 300, "{path}");
    }
}
