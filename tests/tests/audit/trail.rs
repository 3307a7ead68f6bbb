//! What the audit log records, its export, and its verification.

use std::path::Path;
use std::time::Instant;

use redb::{Database, ReadableDatabase, ReadableTable, TableDefinition};
use reqwest::Method;
use serde_json::{Value, json};
use tests::{Client, Server, report_figure, wait};

use super::{ADMIN, Admin, EVENTS, node, size, text};

const SETTINGS: &str = "/enterprise/audit/settings";
/// A user agent that a spreadsheet would run.
const FORMULA: &str = "=HYPERLINK(\"x\");@SUM(1)";

fn reads_are_recorded(admin: &Admin) -> String {
    let file = admin.upload("=1+1.pdf", &crate::search::pdf(&["Page"]));
    let content = format!("/files/{file}/content");
    admin.send(admin.request(Method::HEAD, &content).bearer_auth(&admin.token));
    admin.fetch(&content, &[("user-agent", FORMULA)]);
    admin.fetch(&content, &[("range", "bytes=1-2")]);
    admin.fetch(&format!("{content}?disposition=inline"), &[]);
    admin.fetch(&format!("/files/{file}/preview"), &[("user-agent", "viewer")]);
    admin.fetch(&format!("/files/{file}/thumbnail"), &[]);
    admin.fetch(&format!("/folders/root/content?share_id={}", admin.share), &[]);
    let events = admin.events(&format!("category=FILE_ACCESS&resource_id={file}&ip=127.0.0.1"));
    let actions: Vec<_> = events.iter().map(|it| &text(&it["action"])["file.".len()..]).collect();
    let expected = "downloaded downloaded previewed previewed downloaded";
    assert_eq!(actions.join(" "), expected);
    assert_eq!(events[0]["payload"]["name"], "=1+1.pdf");
    assert_eq!(events[1]["payload"]["partial"], "true");
    assert_eq!(admin.events("ip=192.0.2.1"), Vec::<Value>::new());
    assert_eq!(
        admin.events(&format!("category=FILE_ACCESS&after={}", events[3]["number"])).len(),
        1
    );
    file
}

fn sign_ins_have_their_address(admin: &Admin, server: &Server) {
    let first = &server.ready["first_sign_in"];
    let attempt = |password: &str| {
        let form = format!("csrf=a&email={}&password={password}", text(&first["email"]));
        let request = admin.http.post(format!("{}/oidc/device", admin.url)).body(form);
        let request = request.header("content-type", "application/x-www-form-urlencoded");
        admin.send(request.header("cookie", "scaidrive_form=a").header("user-agent", "browser")).0
    };
    attempt(text(&first["password"]));
    wait("guessing is throttled", || attempt("wrong") == 429);
    for action in ["user.signed_in", "user.sign_in_failed", "user.sign_in_throttled"] {
        let query = format!("action={action}");
        wait(action, || !admin.events(&query).is_empty());
        let event = &admin.events(&query)[0];
        assert!(event["ip"] == "127.0.0.1" && event["user_agent"] == "browser", "{event}");
        assert_eq!(event["user_id"], event["resource_id"]);
    }
}

fn csv_has_no_formula(admin: &Admin, cli: &Client) {
    let bytes = admin.fetch(&format!("{EVENTS}?action=file"), &[("accept", "text/csv")]);
    assert_eq!(cli.run(&["audit", "export", "--csv", "--action", "file"]).output.as_bytes(), bytes);
    let rows: Vec<csv::StringRecord> =
        csv::Reader::from_reader(&bytes[..]).into_records().map(|row| row.expect("CSV")).collect();
    assert_eq!(rows.len(), admin.events("action=file").len());
    assert_eq!(&rows[1][13], "'=HYPERLINK(\"x\");'@SUM(1)");
    assert!(rows.iter().flatten().all(|cell| !cell.starts_with(['=', '+', '-', '@'])));
}

/// Changes one letter of a text wherever the metadata store has it, with valid page checksums.
fn alter_store(data: &Path, text: &[u8]) {
    const ROWS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("rows");
    let store = Database::open(data.join("raft/tables/tables.redb")).expect("the store");
    let before = store.begin_read().expect("a transaction").open_table(ROWS).expect("the table");
    let change = store.begin_write().expect("a transaction");
    for row in before.iter().expect("the rows") {
        let (key, value) = row.expect("a row");
        let mut bytes = value.value().to_vec();
        if let Some(at) = bytes.windows(text.len()).position(|it| it == text) {
            bytes[at] ^= 1;
            let mut rows = change.open_table(ROWS).expect("the table");
            rows.insert(key.value(), bytes.as_slice()).expect("a writable store");
        }
    }
    change.commit().expect("a writable store");
}

#[test]
fn reads_and_sign_ins_are_recorded_exported_and_verified() {
    let home = tempfile::tempdir().unwrap();
    let start = node(home.path());
    let server = start.ready();
    let (mut admin, mut cli) = (Admin::new(&server), Client::new(&server, ADMIN));
    let content = format!("/files/{}/content", reads_are_recorded(&admin));
    sign_ins_have_their_address(&admin, &server);
    csv_has_no_formula(&admin, &cli);
    admin.call(422, "PATCH", SETTINGS, json!({ "retention_days": 1 }));
    let settings = cli.json(&["audit", "settings", "--retention-days", "90"]);
    assert_eq!(settings, json!({ "retention_days": 90, "record_reads": true }));

    let verified = cli.run(&["audit", "verify"]).output;
    let anchor = verified.trim().rsplit(' ').next().unwrap();
    cli.run(&["audit", "verify", "--anchor", anchor]);
    let hash = anchor.split_once(':').unwrap().1;
    for wrong in [format!("2:{hash}"), format!("9999:{hash}")] {
        assert_eq!(cli.try_run(&["audit", "verify", "--anchor", &wrong]).code, Some(1));
    }
    let largest = format!("/enterprise/audit/verify?number={}&chain={hash}", u64::MAX);
    assert_eq!(admin.get(&largest)["intact"], false);

    // An orderly stop commits the buffer.
    admin.fetch(&content, &[("user-agent", "last-reader")]);
    assert_eq!(server.stop(), Some(0));
    alter_store(&start.data_dirs[0], b"last-reader");
    let server = start.ready();
    admin.turn_to(&server);
    cli.follow(&server, ADMIN);
    let altered = cli.json(&["audit", "list", "--action", "file", "--limit", "1"]);
    assert_eq!(altered["user_agent"], "mast-reader");
    let ran = cli.try_run(&["audit", "verify"]);
    let expected = format!("event {} was altered or removed", altered["number"]);
    assert!(ran.code == Some(1) && ran.errors.contains(&expected), "{ran:?}");
}

/// Downloads every file once, eight at a time, and returns the seconds until all are in the log.
fn download_all(admin: &Admin, files: &[Value]) -> f64 {
    let began = Instant::now();
    admin.runtime.block_on(async {
        let mut tasks = tokio::task::JoinSet::new();
        for part in files.chunks(files.len().div_ceil(8)) {
            let (api, part) = (admin.api.clone(), part.to_vec());
            tasks.spawn(async move {
                for file in part {
                    let response = api.get(&format!("/files/{}/content", text(&file["id"]))).await;
                    assert_eq!(response.status(), 200);
                    response.bytes().await.expect("a body");
                }
            });
        }
        tasks.join_all().await;
    });
    admin.get(&format!("{EVENTS}?limit=1"));
    began.elapsed().as_secs_f64()
}

fn anonymous_memory_kb(server: &Server) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", server.pid())).expect("Linux");
    let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:")).expect("a size");
    line.trim_end_matches("kB").trim().parse().expect("a number")
}

/// Prints the time of a streamed export and the node's memory during it. Returns its lines.
fn measure_export(admin: &Admin, server: &Server, format: &str) -> usize {
    let (began, before) = (Instant::now(), anonymous_memory_kb(server));
    let (mut lines, mut bytes, mut peak) = (0, 0, before);
    admin.runtime.block_on(async {
        let path = format!("{EVENTS}?action=file.downloaded&format={format}");
        let mut response = admin.api.get(&path).await;
        while let Some(chunk) = response.chunk().await.expect("the export is complete") {
            lines += chunk.iter().filter(|byte| **byte == b'\n').count();
            bytes += chunk.len();
            peak = peak.max(anonymous_memory_kb(server));
        }
    });
    let time = began.elapsed();
    eprintln!("{format}: {lines} lines, {bytes} bytes, {time:.1?}; memory {before} to {peak} kB");
    lines
}

#[test]
fn every_download_is_in_the_log_and_in_the_export() {
    let (count, home) = (size("SCAIDRIVE_TEST_AUDIT_FILES", 100), tempfile::tempdir().unwrap());
    let mut start = node(home.path());
    start.environment.push(("SCAIDRIVE_SEARCH_ENABLED".to_owned(), "false".to_owned()));
    let server = start.ready();
    let admin = Admin::new(&server);
    let units = 1_000_000_000;
    let limits = json!({ "token": units, "user": units, "tenant": units });
    admin.call(200, "PUT", "/admin/tenant/rate-limits", limits);
    admin.upload_many(0..count);
    let files = admin.runtime.block_on(admin.api.children(&admin.share));
    let downloads = || admin.get(&format!("{EVENTS}?action=file.downloaded"))["total"].clone();

    let rounds: usize = if count >= 1_000 { 5 } else { 1 };
    let mut seconds = [Vec::new(), Vec::new()];
    for round in 0..2 * rounds {
        admin.call(200, "PATCH", SETTINGS, json!({ "record_reads": round % 2 == 1 }));
        seconds[round % 2].push(download_all(&admin, &files));
    }
    let [without, with] = seconds.map(|mut times: Vec<f64>| {
        times.sort_by(f64::total_cmp);
        times[times.len() / 2]
    });
    report_figure("audit-downloads", with, Some(without));
    let mut events = rounds * count;
    assert_eq!(downloads(), events);

    // Each file in an archive is a download.
    while events < size("SCAIDRIVE_TEST_AUDIT_EVENTS", 1_100) {
        admin.fetch(&format!("/folders/root/content?share_id={}", admin.share), &[]);
        events += count;
    }
    assert_eq!(downloads(), events);
    assert_eq!(measure_export(&admin, &server, "ndjson"), events);
    assert_eq!(measure_export(&admin, &server, "csv"), events + 1);
    let verified = Client::new(&server, ADMIN).json(&["audit", "verify"]);
    assert_eq!(verified["verified"], verified["last_number"]);
}
