//! Validates the OpenAPI document, compares responses with it, and fuzzes the server from it.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::Command;

use serde_json::json;
use tests::{Api, Server, Start, TIMEOUT, sign_in};

/// Returns the path of a Python tool that `cargo xtask ci` has installed.
fn tool(name: &str) -> std::path::PathBuf {
    let folder = std::env::var_os("SCAIDRIVE_TEST_PYTHON").expect(
        "SCAIDRIVE_TEST_PYTHON names the bin folder of a Python with schemathesis and \
         openapi-spec-validator: `cargo xtask python` makes one and prints it",
    );
    std::path::Path::new(&folder).join(name)
}

fn succeeds(mut command: Command, server: &mut Server) {
    let output = command.output().expect("the tool can be started");
    assert!(
        output.status.success(),
        "{command:?}\n{}{}\nthe node, {}: {}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr),
        if server.runs() { "which runs" } else { "which has ended" },
        server.log()
    );
}

#[test]
fn the_specification_is_valid_and_a_fuzzer_finds_no_500() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let mut server = Start::at(&home.path().join("data")).ready();
    let checked_in = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/openapi.json");
    let mut validator = Command::new(tool("openapi-spec-validator"));
    validator.arg(checked_in);
    succeeds(validator, &mut server);

    let token = server.token("fuzz@example.com");
    let phases = std::env::var("SCAIDRIVE_TEST_FUZZ_PHASES").ok();
    let examples = std::env::var("SCAIDRIVE_TEST_FUZZ_EXAMPLES").ok();
    let mut fuzzer = Command::new(tool("schemathesis"));
    fuzzer
        .current_dir(home.path())
        .args(["run", &format!("{}/api/v1/openapi.json", server.url)])
        .args(["-H", &format!("Authorization: Bearer {token}")])
        .args(["--checks", "not_a_server_error,status_code_conformance,content_type_conformance"])
        .args(["--phases", phases.as_deref().unwrap_or("examples,fuzzing")])
        .args([
            "--max-examples",
            examples.as_deref().unwrap_or("3"),
            "--seed",
            "1",
            "--request-timeout",
            "30",
        ])
        .args(["--exclude-path-regex", "/sync/(ws|events)|/realtime/ws|/auth/callback"])
        // It connects to the host in its body, which the egress policy does not limit.
        .args(["--exclude-name", "PUT /api/v1/cluster/mail"])
        .args(["--no-color"]);
    succeeds(fuzzer, &mut server);
    let log = server.log();
    assert!(!log.contains("panicked"), "{log}");
    assert_eq!(server.stop(), Some(0));
}

/// Dropping the server compares the responses with the document.
#[tokio::test]
async fn responses_to_a_caller_who_cannot_read_are_described() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(home.path()).without_search().ready();
    let owner = sign_in(&server, "admin@scaidrive.local");
    let share = owner.make_share().await;
    let limit = json!({ "name": "Scanner", "resource_id": share, "permissions": ["CREATE"] });
    let (_, created) =
        owner.send("POST", "/users/me/app-passwords", "", Some(limit)).await.unwrap();
    let scanner = Api::new(&server.url, created["secret"].as_str().unwrap(), TIMEOUT);

    let file = scanner.upload(&share, "scan.pdf", "", b"scan").await.unwrap();
    let folder = json!({ "share_id": share, "name": "Scans" });
    let folder = scanner.send("POST", "/folders", "", Some(folder)).await.unwrap();
    for (status, body) in [file, folder] {
        assert_eq!((status, &body), (201, &json!({ "id": body["id"] })));
    }
}

#[tokio::test]
async fn responses_that_differ_from_the_document_fail_the_test() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = Start::at(home.path()).without_search().ready();
    let mut document = tests::openapi::document().clone();
    let schemas = &mut document["components"]["schemas"];
    schemas["Share"]["required"] = json!(["planted"]);
    schemas["Manifest"]["properties"]["size"] = json!({ "type": "string" });
    server.replace_document(document);

    let api = sign_in(&server, "admin@scaidrive.local");
    let (_, file) = api.upload(&api.make_share().await, "a.txt", "", b"a").await.unwrap();
    // A manifest is streamed.
    api.json(&format!("/files/{}/manifest", file["id"].as_str().unwrap())).await;
    assert!(!server.log().contains("a.txt"), "responses stay out of the log");

    let failure = catch_unwind(AssertUnwindSafe(|| drop(server))).unwrap_err();
    let found: Vec<&str> = failure.downcast_ref::<String>().unwrap().lines().skip(1).collect();
    let expected = [
        "GET /api/v1/files/{id}/manifest 200: body.size has the wrong type",
        "POST /api/v1/shares 201: body lacks `planted`",
    ];
    assert_eq!(found, expected);
}
