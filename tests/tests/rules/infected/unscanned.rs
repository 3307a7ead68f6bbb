//! Content without a verdict: who waits for one, and what the policy does.

use std::io::{Read, Write};
use std::net::TcpStream;

use serde_json::{Value, json};
use tests::{Clamd, wait};

use super::{assert_none, expect_delivered, expect_withheld, reading_rows, scanned_scene};
use super::{set_policy, start, wait_for_verdicts};
use crate::rules::narrowed::request;
use crate::rules::recovery::get;
use crate::rules::scene::{Scene, Stage};

/// Sends a GET, and leaves its response to be read later.
fn begin(address: &str, path: &str, token: Option<&str>) -> TcpStream {
    let address = address.trim_start_matches("http://");
    let mut stream = TcpStream::connect(address).expect("a connection");
    let credential = token.map(|it| format!("authorization: Bearer {it}\r\n")).unwrap_or_default();
    let head = format!("GET {path} HTTP/1.0\r\nhost: {address}\r\n{credential}\r\n");
    stream.write_all(head.as_bytes()).expect("a request");
    stream
}

fn finish(mut stream: TcpStream) -> String {
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    response
}

/// Starts a download while the scanner is paused, and resumes the scanner once the download waits.
fn download_during_scan(stage: &Stage, clamd: &Clamd, path: &str, token: Option<&str>) -> String {
    let download = begin(&stage.server.url, path, token);
    let metrics = stage.server.ready["metrics_listen"].as_str().expect("an address");
    wait("the download waits", || {
        finish(begin(metrics, "/metrics", None)).contains("\nscaidrive_sync_waiting_requests 1\n")
    });
    clamd.resume();
    let response = finish(download);
    wait_for_verdicts(stage);
    response
}

fn replace(scene: &mut Scene<'_>, content: &str) {
    let row = request("bob", ("PUT", "files/{file}/content"), &[("body", content)]);
    assert_eq!(scene.send(&row, "viruses").status, 200);
}

#[test]
fn what_goes_to_or_comes_from_an_outsider_waits_for_its_verdict() {
    let clamd = Clamd::start();
    let stage = start(&clamd);
    let scene = &mut stage.scene(1);
    scene.expand("{scene} {drop_zone}");
    let link = scene.expand("/api/v1/external/{link}/content?path=/payroll.txt");
    wait_for_verdicts(&stage);

    for (content, expected) in [
        (Clamd::marked("From a member."), r#""reason":"infected""#),
        ("Harmless.".to_owned(), "\r\n\r\nHarmless."),
    ] {
        clamd.pause();
        replace(scene, &content);
        // The uploader does not wait.
        assert_eq!(get(scene, "bob", "files/{file}/content").text(), content);
        let response = download_during_scan(&stage, &clamd, &link, None);
        assert!(response.contains(expected), "{response}");
    }

    clamd.pause();
    let file = format!("sent.txt {}", Clamd::marked("From a visitor."));
    let upload = request("visitor", ("POST", "external/{drop_zone}/upload"), &[("file", &file)]);
    assert!(scene.send(&upload, "viruses").status < 300);
    let path = scene.expand("/dav/{name}/payroll/sent.txt");
    let response = download_during_scan(&stage, &clamd, &path, Some(stage.token("ann")));
    assert!(response.contains("found malware"), "{response}");
}

#[test]
fn the_policy_decides_while_the_scanner_is_down() {
    let mut clamd = Clamd::start();
    let stage = start(&clamd);
    let scene = &mut stage.scene(1);
    scene.expand("{scene} {link}");
    wait_for_verdicts(&stage);
    clamd.pause();
    replace(scene, "Harmless.");
    let link = "external/{link}/content?path=/payroll.txt";
    clamd.kill();
    wait("the scanner is down", || stage.server.problem("scanner_down").is_some());
    wait("the file is delivered", || get(scene, "visitor", link).text() == "Harmless.");

    set_policy(&stage, "refuse");
    for (caller, url) in [("visitor", link), ("ann", "files/{file}/content")] {
        let reply = get(scene, caller, url);
        let error: &Value = &reply.json()["error"];
        assert_eq!((reply.status, &error["reason"]), (403, &json!("not_scanned")), "{reply}");
        assert_eq!(error["params"], json!({"cause": "pending"}));
    }
    clamd.restart();
    wait_for_verdicts(&stage);
    assert_eq!(get(scene, "visitor", link).text(), "Harmless.");
}

#[test]
fn every_surface_follows_the_policy_for_a_file_that_is_too_large() {
    let clamd = Clamd::with_settings(&["MaxFileSize 64K"]);
    let stage = start(&clamd);
    let mut scene = scanned_scene(&stage, 1, &" ".repeat(65 << 10));
    let mut failures = expect_delivered(reading_rows(&stage), &mut scene);
    set_policy(&stage, "refuse");
    failures.extend(expect_withheld(&stage, &mut scene, "too large for the virus scanner"));
    assert_none(&failures);
}
