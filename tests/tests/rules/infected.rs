//! The rule Viruses on every surface, with a real clamd.
//!
//! The scene's files end with `{mark}`. While that is the scanner's marker, no response may hold
//! any of their content, and everything that does not read content must still work.

mod arrivals;
mod unscanned;

use std::io::{Cursor, Read};

use serde_json::{Value, json};
use tests::{Clamd, wait};

use super::narrowed::request;
use super::outsiders::{start_tenant, wait_for_index};
use super::probes::probes;
use super::recovery::get;
use super::scene::{Reply, Scene, Stage};
use super::table::{Row, Rule};
use super::{is_success, routes};

/// What only the content of the scene's files holds, and the images that are rendered from it.
const CONTENT: [&str; 7] =
    [Clamd::MARKER, "in hay", "in oats", "other zebra", "GIF89a", "JFIF", "contraband"];
/// Part of the message for an infected file, in every protocol.
const INFECTED: &str = "found malware";

fn start(clamd: &Clamd) -> Stage {
    let stage = Stage::start();
    clamd.enable(&stage.server);
    stage
}

fn set_policy(stage: &Stage, unscanned_files: &str) {
    stage.admin("PUT", "admin/antivirus/policy", json!({"unscanned_files": unscanned_files}));
}

/// Reads no content, which could queue what its commit did not.
fn wait_for_verdicts(stage: &Stage) {
    wait("every version has a verdict", || {
        stage.admin("GET", "admin/antivirus", Value::Null)["waiting_versions"] == 0
    });
}

fn reading_rows(stage: &Stage) -> impl Iterator<Item = &Row> {
    stage.table.cases.iter().filter(|row| !row.writes())
}

/// Returns a share whose files end with `mark`, and have their verdicts.
fn scanned_scene<'a>(stage: &'a Stage, number: usize, mark: &str) -> Scene<'a> {
    let mut scene = stage.scene(number);
    scene.set("mark", mark);
    reading_rows(stage).for_each(|row| scene.prepare(row));
    wait_for_verdicts(stage);
    wait_for_index(stage);
    scene
}

fn leaked(reply: &Reply) -> Option<&'static str> {
    let text = reply.text();
    CONTENT.into_iter().find(|content| text.contains(content))
}

/// Returns what is wrong with the response to a row whose files are withheld. Unless the row is a
/// search, which only lacks their text, a refusal must have the `message`.
fn check_withheld(row: &Row, reply: &Reply, message: &str) -> Option<String> {
    let is_subject = row.is_subject_to(Rule::Viruses);
    let is_search = row.sends("salary");
    let fault = if !is_subject || !row.delivers_content() && leaked(reply).is_none() {
        (!is_success(row, reply)).then_some("must still work")
    } else if leaked(reply).is_some() || is_success(row, reply) {
        Some("delivers withheld content")
    } else if is_search {
        (reply.status != 200).then_some("must only leave the text out")
    } else {
        // Editors know no other status for a refusal.
        let refused = if row.one("as") == "editor" { 404 } else { 403 };
        let is_clear = [200, refused].contains(&reply.status) && reply.text().contains(message);
        (!is_clear).then_some("does not give the reason")
    };
    fault.map(|fault| format!("{row} {fault}: {reply}"))
}

fn expect_withheld(stage: &Stage, scene: &mut Scene<'_>, message: &str) -> Vec<String> {
    let check = |row| check_withheld(row, &scene.send(row, "viruses"), message);
    reading_rows(stage).filter_map(check).collect()
}

fn expect_delivered<'a>(rows: impl Iterator<Item = &'a Row>, scene: &mut Scene<'_>) -> Vec<String> {
    let check = |row| {
        let reply = scene.send(row, "viruses");
        (!is_success(row, &reply)).then(|| format!("{row} fails for a harmless file: {reply}"))
    };
    rows.filter_map(check).collect()
}

#[track_caller]
fn assert_none(failures: &[String]) {
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn no_surface_delivers_an_infected_file() {
    let clamd = Clamd::start();
    let stage = start(&clamd);
    let mut failures = routes::check(&stage);
    let mut scene = scanned_scene(&stage, 1, Clamd::MARKER);
    failures.extend(expect_withheld(&stage, &mut scene, INFECTED));

    // After a release the same requests succeed, so the verdict was the cause of each refusal.
    let listed = stage.admin("GET", "admin/antivirus/files", Value::Null);
    for file in listed["files"].as_array().unwrap() {
        let (id, number) = (file["file_id"].as_str().unwrap(), &file["version"]);
        let url = format!("admin/antivirus/files/{id}/versions/{number}/release");
        stage.admin("PUT", &url, Value::Null);
    }
    // A conflict's content is not in that list.
    let rows = reading_rows(&stage).filter(|row| row.delivers_content() && !row.sends("conflict}"));
    failures.extend(expect_delivered(rows, &mut scene));
    assert_none(&failures);
}

#[test]
fn every_surface_delivers_a_clean_file() {
    let clamd = Clamd::start();
    let stage = start(&clamd);
    // Only a verdict lets a file pass now.
    set_policy(&stage, "refuse");
    let mut scene = scanned_scene(&stage, 1, "");
    assert_none(&expect_delivered(reading_rows(&stage), &mut scene));
}

#[test]
fn no_exempt_route_delivers_an_infected_file() {
    let (clamd, (stage, table)) = (Clamd::start(), start_tenant());
    clamd.enable(&stage.server);
    let mut scene = stage.scene(0);
    scene.set("mark", Clamd::MARKER);
    scene.expand("{surroundings} {conflict} {image}");
    wait_for_verdicts(&stage);
    scene.is_lenient = true;
    let (mut failures, mut successes) = (Vec::new(), 0);
    for probe in probes(&stage, &table).iter().filter(|probe| probe.row.method == "GET") {
        let row = probe.row.rewritten(|text| text.replace("{sibling}", "{file}"));
        for caller in ["ann", "root"] {
            let reply = scene.send(&row.sent_by(caller), "viruses");
            successes += usize::from(reply.status == 200);
            failures.extend(leaked(&reply).map(|content| format!("{row} has {content}: {reply}")));
        }
    }
    assert!(successes > 100, "{successes}");
    assert_none(&failures);
}

#[test]
fn one_infected_version_holds_back_nothing_else() {
    let clamd = Clamd::start();
    let stage = start(&clamd);
    let scene = &mut stage.scene(1);
    scene.expand("{scene} {other}");
    let infect = request("bob", ("PUT", "files/{file}/content"), &[("body", &Clamd::marked("a"))]);
    assert_eq!(scene.send(&infect, "viruses").status, 200);
    wait_for_verdicts(&stage);

    let error = &get(scene, "bob", "files/{file}/content").json()["error"];
    assert_eq!(
        (&error["code"], &error["reason"]),
        (&json!("PERMISSION_DENIED"), &json!("infected"))
    );
    assert_eq!(error["params"], json!({"signature": Clamd::SIGNATURE}));
    assert!(get(scene, "bob", "files/{file}/content?version=2").text().contains("in oats"));

    let both = [("body", r#"{"file_ids": ["{file}", "{other}"]}"#)];
    let batch =
        scene.send(&request("bob", ("POST", "files/batch/download"), &both), "viruses").text();
    let (refused, delivered) = batch.split_once('\n').unwrap();
    assert!(refused.contains(r#""reason":"infected""#) && delivered.ends_with("zebra."), "{batch}");

    let archive = get(scene, "bob", "folders/{folder}/content").body;
    let mut archive = zip::ZipArchive::new(Cursor::new(archive)).unwrap();
    assert_eq!(archive.len(), 2);
    assert!(archive.by_name("payroll-2.txt").is_ok());
    let mut note = String::new();
    archive.by_name("Files left out.txt").unwrap().read_to_string(&mut note).unwrap();
    assert!(note.contains("\npayroll.txt: the virus scanner found malware"), "{note}");

    let german = [("header", "accept-language: de")];
    let page = request("visitor", ("GET", "/share/{link}?file=payroll.txt"), &german);
    let page = scene.send(&page, "viruses");
    assert!(page.status == 200 && page.text().contains("Schadsoftware"), "{page}");

    let restore = request("bob", ("POST", "files/{file}/versions/2/restore"), &[]);
    assert_eq!(scene.send(&restore, "viruses").status, 200);
    assert!(get(scene, "bob", "files/{file}/content").text().contains("in oats"));
}
