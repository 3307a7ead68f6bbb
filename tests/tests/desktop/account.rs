//! Signing in, browsing the server, links and network settings.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpListener;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde_json::{Value, json};
use tests::{Client, Ran, Start, wait};

use super::harness::{Desktop, Setup, USER, command, text};
use crate::client::{CERTIFICATE, KEY};
use crate::identity::browse;

pub(crate) fn sign_in(app: &Desktop, request: Value, user: &str) {
    let page = browse(&text(&app.call("POST /api/sign-in", request)["url"]), user);
    assert_eq!(page["status"], 200, "{page}");
    app.wait_for("/account/user", user);
    app.wait_for("/sign_in/state", "idle");
}

/// Expects a sign-in to fail with a plain message, and returns its code.
#[track_caller]
pub(crate) fn refusal(app: &Desktop, request: Value, expected: &str) -> String {
    let problem = app.try_call("POST /api/sign-in", request).body;
    let shown = problem.to_string();
    assert!(shown.contains(expected) && !shown.contains("--"), "{shown}");
    text(&problem["code"])
}

/// Starts a web server that gives one response to everything, and returns its address.
fn other_server(status: &'static str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("bound").to_string();
    let response = format!("HTTP/1.0 {status}\r\nContent-Length: 6\r\n\r\n<html>");
    std::thread::spawn(move || {
        for mut stream in listener.incoming().map_while(Result::ok) {
            let _ =
                stream.read(&mut [0; 8_192]).and_then(|_| stream.write_all(response.as_bytes()));
        }
    });
    address
}

fn whoami(home: &std::path::Path) -> Ran {
    Ran::of(command("scaidrive", home).args(["whoami", "--json"]))
}

#[test]
fn wrong_addresses_are_explained_and_a_pasted_link_signs_in_the_command_line_too() {
    let (it, home) = (Setup::new(), tempfile::tempdir().expect("a temporary folder"));
    let (app, url) = (Desktop::start(home.path()), &it.server.url);
    for (typed, expected) in [
        ("my files".to_owned(), "not a server address"),
        (other_server("200 OK"), "no ScaiDrive server"),
        (other_server("401 Unauthorized"), "no ScaiDrive server"),
        (other_server("502 Bad Gateway"), "is not available"),
        (url.replace("http:", "https:"), "does not offer an encrypted connection"),
        // This spelling of our server does not count as loopback.
        (url.replace("127.0.0.1", "[::ffff:127.0.0.1]"), "is not encrypted"),
    ] {
        refusal(&app, json!({"server": typed}), expected);
    }
    let proxy = json!({"mode": "manual", "url": other_server("407 Proxy Authentication Required")});
    app.call("PUT /api/settings", json!({"proxy": proxy}));
    refusal(&app, json!({"server": url}), "proxy needs a user name");
    app.call("PUT /api/settings", json!({"proxy": {"mode": "none"}}));

    // The browser types the same text into every field.
    it.write("password", USER);
    let mut passwd = command("scaidrived", home.path());
    passwd.args(["user", "passwd", USER, "--password-stdin", "--data-dir"]);
    passwd.stdin(fs::File::open(it.client.path("password")).expect("written"));
    assert!(passwd.arg(it.server.data_dir()).output().expect("it runs").status.success());
    let pasted = format!(" <{}/files/shr_1/fld_2?preview=3> ", url.replace("http://", ""));
    sign_in(&app, json!({"server": pasted}), USER);
    assert_eq!(app.state()["account"]["server"], **url);
    assert_eq!(whoami(home.path()).json()["email"], USER);
    let saved = fs::read(home.path().join(".config/scaidrive/session.json")).expect("a session");
    let saved: Value = serde_json::from_slice(&saved).expect("JSON");
    app.call("POST /api/sign-out", Value::Null);
    assert_eq!(whoami(home.path()).code, Some(3));
    let token = text(&saved["refresh_token"]);
    let renewal = json!({"grant_type": "refresh_token", "refresh_token": token});
    let refusal = crate::identity::call(&it.server, "", "POST /auth/token", &renewal, 400);
    assert_eq!(refusal["error"], "invalid_grant");
}

#[test]
fn a_certificate_is_trusted_only_from_its_file_and_is_saved_with_the_sign_in() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let mut start = Start::at(&home.path().join("data"));
    for (flag, pem) in [("--tls-cert", CERTIFICATE), ("--tls-key", KEY)] {
        let path = home.path().join(flag);
        fs::write(&path, pem).expect("written");
        start.flags.extend([flag.to_owned(), path.display().to_string()]);
    }
    let (server, app) = (start.ready(), Desktop::start(home.path()));
    let url = server.url.replace("127.0.0.1", "localhost");
    for (file, expected) in [(None, "unknown CA"), (Some(KEY), "private key"), (Some("x"), "PEM")] {
        let code = refusal(&app, json!({"server": url, "certificate": file}), expected);
        assert_eq!(code, "untrusted_certificate");
    }
    refusal(&app, json!({"server": server.url, "certificate": CERTIFICATE}), "another host name");
    app.call("POST /api/sign-in", json!({"server": url, "certificate": CERTIFICATE}));
    app.call("DELETE /api/sign-in", Value::Null);
    refusal(&app, json!({"server": url}), "unknown CA");

    let login = ["login", &url, "--ca-cert=./--tls-cert", "--token", &server.token(USER)];
    assert_eq!(Ran::of(command("scaidrive", home.path()).args(login)).code, Some(0));
    assert_eq!(whoami(home.path()).json()["email"], USER);
    app.call("POST /api/sign-in", json!({"server": url}));
    refusal(&app, json!({"server": server.url}), "unknown CA");
}

#[test]
fn sizes_count_readable_current_files_and_an_existing_link_is_reused() {
    let it = Setup::new();
    let (share, bob) = (it.share("Team"), Client::new(&it.server, "bob@example.com"));
    for (path, content) in [("a/x", "1"), ("a/b/y", "22"), ("a/pay/z", "4444"), ("top", "old")] {
        it.write(&format!("team/{path}"), content);
    }
    it.client.run(&["sync", "team", "Team", "--once"]);
    it.put("Team:/top", "88888888");
    it.client.run(&["share", "add", "Team", "bob@example.com", "--role", "reader"]);
    it.client.run(&["acl", "set", "Team:/a/pay", "bob@example.com", "read", "--deny"]);
    bob.run(&["login", &it.server.url]);
    let app = Desktop::start(bob.home());
    app.wait_for("/account/user", "bob@example.com");
    let get = |what: &str| app.call(&format!("GET /api/shares/{share}/{what}"), Value::Null);
    assert_eq!(get("sizes"), json!({"bytes": 11, "files": 3, "folders": {"a": 3}}));
    assert_eq!(get("sizes?path=a"), json!({"bytes": 3, "files": 2, "folders": {"b": 2}}));
    let folder = json!({"name": "b", "is_folder": true, "bytes": null});
    let file = json!({"name": "x", "is_folder": false, "bytes": 1});
    assert_eq!(get("entries?path=a")["entries"], json!([folder, file]));

    let app = Desktop::start(it.client.home());
    app.wait_for("/account/user", USER);
    let route = format!("POST /api/folders/{}/link", app.add_folder("linked", &share));
    let link = |public| text(&app.call(&route, json!({"path": "top", "public": public}))["url"]);
    let limited = it.client.json(&["link", "create", "Team:/top", "--max-downloads", "1"]);
    let file = text(&limited["resource_id"]);
    assert_eq!(link(false), format!("{}/open/file/{file}", it.server.url));
    assert_eq!(limited["url"], link(true), "no link is more open than the one that exists");
    it.client.run(&["link", "revoke", &link(true)]);
    let public = link(true);
    assert!(limited["url"] != public && link(true) == public);
    it.client.run(&["link", "revoke", &public]);
    assert_ne!(link(true), public);
}

#[test]
fn files_arrive_intact_in_the_small_requests_of_a_bandwidth_limit() {
    let it = Setup::new();
    let (share, app) = (it.share("Team"), Desktop::start(it.client.home()));
    app.wait_for("/account/user", USER);
    let limits = |rate| json!({"upload_bytes_per_second": rate, "download_bytes_per_second": rate});
    assert_eq!(app.try_call("PUT /api/settings", limits(9_999)).body["code"], "invalid");
    app.call("PUT /api/settings", limits(400_000));
    fs::create_dir(it.client.path("up")).expect("created");
    let files = [0, 1, 60_000, 61_000, 110_000, 400_000].map(|size| {
        let mut bytes = vec![0; size];
        ChaCha8Rng::seed_from_u64(size as u64).fill_bytes(&mut bytes);
        fs::write(it.client.path(&format!("up/{size}")), &bytes).expect("written");
        (it.client.path(&format!("down/{size}")), bytes)
    });
    app.add_folder("up", &share);
    app.wait_for("/folders/0/status", "up_to_date");
    app.add_folder("down", &share);
    for (path, bytes) in files {
        wait("a file is downloaded", || fs::read(&path).is_ok_and(|found| found == bytes));
    }
}
