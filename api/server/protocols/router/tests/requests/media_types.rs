//! Media types derived from file names, and the share of a replaced file.

use serde_json::json;

use super::files::{Desk, declared, text};
use crate::fixture::run;

#[test]
fn a_file_without_a_declared_type_gets_the_type_of_its_name() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        for (name, expected) in [
            ("c.png", "image/png"),
            ("Report.PDF", "application/pdf"),
            ("README", "application/octet-stream"),
        ] {
            let file = desk.file(name, name.as_bytes()).await;
            assert_eq!(file["mime_type"], expected);
            let content = desk.get(&format!("/files/{}/content", text(&file["id"]))).await;
            assert_eq!(content.expect(200).headers["content-type"], expected);
            let feed = desk.get(&format!("/sync/changes?share_id={}", desk.share)).await.json();
            let last = feed["changes"].as_array().and_then(|all| all.last()).expect("a change");
            assert_eq!(last["metadata"]["mime_type"], expected);
        }
    });
}

#[test]
fn a_declared_type_is_kept() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let upload = json!({"share_id": desk.share, "file_name": "c.png", "file_size": 1,
            "chunks": [declared(b"x")], "mime_type": "text/csv"});
        let session = text(&desk.post("/uploads", upload).await.expect(201).json()["session_id"]);
        desk.chunk(&session, "0", b"x").await.expect(200);
        assert_eq!(desk.complete(&session).await.expect(200).json()["mime_type"], "text/csv");
    });
}

#[test]
fn a_replaced_file_must_be_in_the_named_share() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let file = desk.file("a.txt", b"first").await;
        let (other, unknown) = (desk.share("other").await, node_base::ShareId::from(7).to_string());
        for (share, status) in [(&other, 404), (&unknown, 404), (&desk.share, 201)] {
            let upload = json!({"share_id": share, "file_name": "a.txt", "file_size": 1,
                "replace_file_id": file["id"]});
            desk.post("/uploads", upload).await.expect(status);
        }
    });
}
