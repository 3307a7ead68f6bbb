//! Content rules warn about and block external links.

use std::io::Cursor;

use reqwest::Method;
use serde_json::{Value, json};
use tests::Client;

use super::{ADMIN, Admin, node, text};

const RULES: &str = "/enterprise/dlp/rules";

fn link(admin: &Admin, status: u16, kind: &str, id: &str) -> Value {
    let new = json!({
        "resource_type": kind, "resource_id": id, "share_id": admin.share, "link_type": "DOWNLOAD",
    });
    admin.call(status, "POST", "/external/links", new)
}

fn visit(admin: &Admin, link: &Value, path: &str) -> (u16, Vec<u8>) {
    let path = format!("/external/{}/content?path={path}", text(&link["token"]));
    admin.send(admin.request(Method::GET, &path))
}

fn archived(admin: &Admin, link: &Value) -> Vec<String> {
    let mut archive = zip::ZipArchive::new(Cursor::new(visit(admin, link, "/").1)).expect("a ZIP");
    let names = (0..archive.len()).map(|at| {
        let entry = archive.by_index(at).expect("an entry");
        String::from_utf8_lossy(entry.name_raw()).into_owned()
    });
    names.collect()
}

#[test]
fn rules_apply_to_new_and_existing_links() {
    let home = tempfile::tempdir().unwrap();
    let server = node(home.path()).ready();
    let (admin, cli) = (Admin::new(&server), Client::new(&server, ADMIN));
    let contract = admin.upload("contract.pdf", &crate::search::pdf(&["Cover", "No. CT-123456"]));
    admin.upload("disguised.jpg", b"see ct-654321");
    let encrypted = admin.upload("encrypted.bin", &crate::random_bytes(4_000));
    let note = admin.upload("note.txt", b"Internal\r\nonly");
    let (to_file, to_share) =
        (link(&admin, 201, "file", &contract), link(&admin, 201, "share", &admin.share));
    assert_eq!(archived(&admin, &to_share).len(), 4);

    for (pattern, expected) in
        [("((a{100}){100}){100}", "too complex"), ("(a", "unclosed"), ("x*", "every file")]
    {
        let new =
            json!({ "name": "x", "rule_type": "regex", "pattern": pattern, "action": "warn" });
        admin.assert_invalid(RULES, new, expected);
    }
    cli.run(&["content-rule", "add", "Internal", "--keyword", "internal only"]);
    let added = cli.run(&["content-rule", "add", "Contracts", "--regex", r"CT-\d{6}", "--block"]);
    let rule = format!("{RULES}/{}", added.output.trim());

    assert!(text(&link(&admin, 403, "file", &contract)["detail"]).contains("\"Contracts\""));
    assert_eq!(link(&admin, 201, "file", &note)["content_warnings"], json!(["Internal"]));
    let (status, refusal) = visit(&admin, &to_file, "");
    assert!(status == 403 && !String::from_utf8_lossy(&refusal).contains("Contracts"), "{status}");
    assert_eq!(visit(&admin, &to_share, "/contract.pdf").0, 403);
    assert_eq!(archived(&admin, &to_share), ["note.txt", "Files left out.txt"]);
    assert_eq!(link(&admin, 403, "file", &encrypted)["error"]["reason"], "content_not_confirmed");
    assert!(cli.run(&["inbox"]).output.contains("Unchecked files in"));
    let confirmed = cli.run(&["link", "unchecked", &admin.share, "--confirm"]).output;
    assert!(confirmed.lines().count() == 1 && confirmed.contains("encrypted.bin"), "{confirmed}");
    assert_eq!(archived(&admin, &to_share), ["encrypted.bin", "note.txt"]);
    admin.fetch(&format!("/files/{contract}/content"), &[]);
    let matches = admin.events(&format!("action=content_rule.matched&resource_id={contract}"));
    let actors: Vec<_> = matches.iter().map(|event| text(&event["actor"]["type"])).collect();
    assert!(actors.starts_with(&["user", "link"]), "{matches:?}");

    admin.call(200, "PATCH", &rule, json!({ "case_sensitive": true }));
    assert_eq!(archived(&admin, &to_share), ["disguised.jpg", "encrypted.bin", "note.txt"]);
    admin.call(200, "PATCH", &rule, json!({ "case_sensitive": false, "match_unreadable": true }));
    assert_eq!(archived(&admin, &to_share), ["note.txt"]);
    admin.call(200, "PATCH", &rule, json!({ "enabled": false }));
    assert_eq!(visit(&admin, &to_file, "").0, 200);
    cli.run(&["content-rule", "remove", added.output.trim()]);
    assert_eq!(cli.run(&["content-rule", "list"]).output.lines().count(), 1);
}
