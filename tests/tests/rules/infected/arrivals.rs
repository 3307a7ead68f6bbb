//! Every way in: the rows that write, with a marked file or a ZIP archive of one as `{content}`.

use std::fmt::Write as _;
use std::io::{Cursor, Write};

use serde_json::{Value, json};
use tests::Clamd;
use zip::write::SimpleFileOptions;

use super::{INFECTED, assert_none, check_withheld, reading_rows, start, wait_for_verdicts};
use crate::rules::is_success;
use crate::rules::narrowed::{HOLDER, call, narrow, request};
use crate::rules::outsiders::wait_for_index;
use crate::rules::recovery::{download_versions, get};
use crate::rules::scene::{Scene, Stage};
use crate::rules::table::{Row, Rule};

/// Equal content shares a verdict, so each way in has its own.
fn marked(number: usize) -> String {
    Clamd::marked(&format!("The contraband salary of zebra {number} {}", "and more ".repeat(20)))
}

fn zipped(number: usize) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let options = SimpleFileOptions::default().compression_method(zip::CompressionMethod::Deflated);
    archive.start_file("contraband.txt", options).expect("an entry");
    archive.write_all(marked(number).as_bytes()).expect("memory");
    let bytes = archive.finish().expect("an archive").into_inner();
    assert!(!String::from_utf8_lossy(&bytes).contains(Clamd::MARKER), "it must be unpacked");
    bytes
}

fn percent_encoded(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut text, byte| {
        write!(text, "%{byte:02X}").expect("memory");
        text
    })
}

/// One row that writes, in a share of its own whose files are infected.
struct Arrival<'a> {
    row: &'a Row,
    scene: Scene<'a>,
    size: usize,
}

impl<'a> Arrival<'a> {
    fn prepare(stage: &'a Stage, row: &'a Row, content: &[u8]) -> Self {
        let (mut scene, size) = (stage.scene(row.line), content.len());
        // That session declares the size of the file without a mark.
        scene.set("mark", if row.sends("{undeclared_upload}") { "" } else { Clamd::MARKER });
        scene.set("content", &percent_encoded(content));
        scene.set("content_size", &size.to_string());
        scene.set("content_u32", &percent_encoded(&(size as u32).to_le_bytes()));
        scene.set("content_sha256", &node_base::sha256(content).to_string());
        scene.prepare(row);
        Self { row, scene, size }
    }

    /// Sends the row, and completes the session to which it has sent a chunk.
    fn send(&mut self) -> Option<String> {
        let (row, reply) = (self.row, self.scene.send(self.row, "viruses"));
        if !is_success(row, &reply) || super::leaked(&reply).is_some() {
            return Some(format!("{row} fails or leaks beside an infected file: {reply}"));
        }
        if row.url.starts_with("uploads/{upload}/") && row.sends("{content}") {
            call(&mut self.scene, "bob", ("POST", "uploads/{upload}/complete"), "{}");
        }
        None
    }

    /// Returns the file that has the row's content now.
    fn stored_file(&mut self) -> Option<String> {
        let snapshot = get(&mut self.scene, "ann", "sync/snapshot?share_id={share}").text();
        let mut items = snapshot.lines().filter_map(|it| serde_json::from_str::<Value>(it).ok());
        let file = items.find(|item| item["type"] == "file" && item["size"] == self.size)?;
        Some(file["id"].as_str()?.to_owned())
    }

    /// Ann is a member, and the policy allows unscanned files: only a verdict keeps one from her.
    fn check_versions(&mut self) -> Option<String> {
        let mut versions = download_versions(&mut self.scene, "ann").into_values();
        let found = versions.find(|it| it.contains(Clamd::MARKER) || it.contains("contraband"));
        found.map(|text| format!("after {}, a version is delivered: {text}", self.row))
    }

    /// Returns a scene in which `stored` is the file that the rows read.
    fn scene_of(&mut self, stage: &'a Stage, stored: &str) -> Scene<'a> {
        let (old, mut scene) = (&mut self.scene, stage.scene(self.row.line));
        if stored != old.expand("{file}") {
            call(old, "ann", ("PATCH", "files/{file}"), r#"{"name": "old.txt"}"#);
            let place = r#"{"target_folder_id": "{folder}", "name": "payroll.txt"}"#;
            call(old, "ann", ("POST", &format!("files/{stored}/move")), place);
        }
        for name in ["share", "folder", "scene"] {
            scene.set(name, &old.expand(&format!("{{{name}}}")));
        }
        scene.set("file", stored);
        scene
    }
}

/// Sends every row that reads the current version of the scene's file.
fn check_deliveries(stage: &Stage, scene: &mut Scene<'_>, way_in: &Row) -> Vec<String> {
    let reads_other = |row: &Row| {
        ["{conflict}", "{image", "?version=1"].iter().any(|word| row.sends(word))
            || row.one("needs").contains("{image}")
    };
    let rows = reading_rows(stage).filter(|row| row.delivers_content() && !reads_other(row));
    let rows: Vec<&Row> = rows.filter(|row| row.is_subject_to(Rule::Viruses)).collect();
    assert!(rows.len() > 25, "{}", rows.len());
    let check = |row| check_withheld(row, &scene.send(row, "viruses"), INFECTED);
    rows.into_iter().filter_map(check).map(|fault| format!("after {way_in}: {fault}")).collect()
}

/// Returns whether a row that stores can do without `{content}`: it starts an upload, or its
/// content is in the share already.
fn brings_no_content(row: &Row) -> bool {
    let action = row.one("audit");
    !row.is_subject_to(Rule::Audit) || action.contains(".copied") || action.contains(".restored")
}

fn check_arrivals(content: fn(usize) -> Vec<u8>, is_selected: fn(&Row) -> bool) {
    let clamd = Clamd::start();
    let stage = start(&clamd);
    let rows = stage.table.cases.iter().filter(|row| row.writes() && is_selected(row));
    let mut arrivals: Vec<_> =
        rows.map(|row| Arrival::prepare(&stage, row, &content(row.line))).collect();
    wait_for_verdicts(&stage);
    let mut failures: Vec<String> = arrivals.iter_mut().filter_map(Arrival::send).collect();
    wait_for_verdicts(&stage);
    let mut stored = Vec::new();
    for arrival in &mut arrivals {
        failures.extend(arrival.check_versions());
        let row = arrival.row;
        match arrival.stored_file() {
            Some(file) => stored.push((row, arrival.scene_of(&stage, &file))),
            None if row.kind != "stores" || brings_no_content(row) => {}
            None => failures.push(format!("{row} must store {{content}}")),
        }
    }
    wait_for_index(&stage);
    for (row, scene) in &mut stored {
        failures.extend(check_deliveries(&stage, scene, row));
    }
    assert_none(&failures);
    assert!(stored.len() >= 18, "{}", stored.len());
}

/// Also shows that infected files can be renamed, moved, replaced, restored and deleted.
#[test]
fn a_marked_file_is_withheld_however_it_arrives() {
    check_arrivals(|number| marked(number).into_bytes(), |_| true);
}

#[test]
fn a_marked_file_in_an_archive_is_withheld_however_it_arrives() {
    check_arrivals(zipped, |row| row.kind == "stores" || row.sends("{content}"));
}

#[test]
fn what_an_assistant_writes_is_scanned() {
    let clamd = Clamd::start();
    let stage = start(&clamd);
    let scene = &mut stage.scene(1);
    scene.expand("{scene} {version}");
    narrow(&stage, scene, stage.token("ann"), "resource=urn:scaidrive:{folder}");
    let update = json!({"file_id": "{file}", "base_version_id": "{version}", "content": marked(1)});
    let create = json!({"name": "tool.txt", "content": marked(2)});
    for (name, arguments) in [("update_file", update), ("create_file", create)] {
        let params = json!({"name": name, "arguments": arguments});
        let body = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params});
        let result = call(scene, HOLDER, ("POST", "/mcp"), &body.to_string());
        assert_eq!(result["result"]["isError"], false, "{result}");
    }
    wait_for_verdicts(&stage);
    for name in ["payroll.txt", "tool.txt"] {
        let url = format!("/dav/{{name}}/payroll/{name}");
        let reply = scene.send(&request("bob", ("GET", &url), &[]), "viruses");
        assert!(reply.status == 403 && reply.text().contains(INFECTED), "{reply}");
    }
}
