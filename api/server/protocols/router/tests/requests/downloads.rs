//! Batch downloads and compressed responses.

use api_types::v1::download::BatchDownloadEntry;
use api_types::v1::error::ErrorCode;
use axum::body::Body;
use serde_json::{Value, json};

use super::files::{Desk, noise, text};
use crate::fixture::{Reply, run};

const BATCH: &str = "/files/batch/download";

/// Each entry's content, or its error code.
fn parse_batch(mut body: &[u8]) -> Vec<Result<Vec<u8>, ErrorCode>> {
    let mut results = Vec::new();
    while let Some(end) = body.iter().position(|byte| *byte == b'\n') {
        let entry: BatchDownloadEntry = serde_json::from_slice(&body[..end]).expect("an entry");
        let (content, rest) = body[end + 1..].split_at(entry.size as usize);
        results.push(entry.error.map_or_else(|| Ok(content.to_vec()), |error| Err(error.code)));
        body = rest;
    }
    assert!(body.is_empty());
    results
}

async fn send(desk: &Desk, path: &str, body: Option<&Value>, headers: &[(&str, &str)]) -> Reply {
    let request = desk.fixture.request(if body.is_some() { "POST" } else { "GET" }, path);
    let mut request = request.header("authorization", format!("Bearer {}", desk.token));
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let body = body.map_or_else(Body::empty, |body| Body::from(body.to_string()));
    desk.fixture.send(request.body(body).expect("a request")).await
}

#[test]
fn a_batch_checks_and_charges_each_file() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let fixture = &desk.fixture;
        let small = text(&desk.file("small", b"0123\n56789").await["id"]);
        let large = text(&desk.file("large", &vec![7; (1 << 20) + 1]).await["id"]);
        let missing = node_base::FileId::from(7).to_string();
        let request = json!({"file_ids": [small, missing, large, small, small]});

        let bob = fixture.token(fixture.bob).await;
        let denied = fixture.call("POST", &bob, BATCH, Some(request.clone())).await.expect(200);
        assert_eq!(parse_batch(&denied.body), vec![Err(ErrorCode::NotFound); 5]);

        let root = fixture.token(fixture.root).await;
        let budget = json!({"kind": "egress_bytes", "period": "day", "limit": 25});
        let path = format!("/budgets/user/{}", fixture.ann);
        fixture.call("PUT", &root, &path, Some(budget)).await.expect(200);
        let reply = send(&desk, BATCH, Some(&request), &[("accept-encoding", "zstd")]).await;
        assert_eq!(reply.headers["content-encoding"], "zstd");
        let body = zstd::decode_all(&reply.body[..]).expect("a zstd frame");
        let content = Ok(b"0123\n56789".to_vec());
        let expected = [
            content.clone(),
            Err(ErrorCode::NotFound),
            Err(ErrorCode::PayloadTooLarge),
            content,
            Err(ErrorCode::BudgetExceeded),
        ];
        assert_eq!(parse_batch(&body), expected);

        let events = "/enterprise/audit/events?action=file.downloaded";
        let events = fixture.get(&root, events).await.expect(200).json();
        assert_eq!(events["events"].as_array().map(Vec::len), Some(2), "{events}");

        for ids in [Vec::new(), vec!["x"], vec![small.as_str(); 1_001]] {
            desk.post(BATCH, json!({"file_ids": ids})).await.expect(422);
        }
    });
}

#[test]
fn a_minimal_batch_of_incompressible_files_has_no_hashes_and_is_not_compressed() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (mut ids, contents) = (Vec::new(), [noise(40_000, 1), noise(40_000, 2)]);
        for (name, content) in ["a", "b"].into_iter().zip(&contents) {
            ids.push(text(&desk.file(name, content).await["id"]));
        }
        let headers = [("accept-encoding", "zstd"), ("prefer", "return=minimal")];
        let reply = send(&desk, BATCH, Some(&json!({"file_ids": ids})), &headers).await;
        let entries = reply.body.windows(12).filter(|bytes| bytes == b"\"chunks\":[]}");
        assert_eq!(entries.count(), 2);
        let body = zstd::decode_all(&reply.body[..]).expect("zstd frames");
        assert!(parse_batch(&body) == contents.map(Ok));
    });
}

#[test]
fn the_audit_log_has_the_path_of_each_file_of_a_batch() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let folder = json!({"share_id": desk.share, "name": "d"});
        let folder = desk.post("/folders", folder).await.expect(201).json()["id"].clone();
        let mut ids = Vec::new();
        for name in ["a", "b", "c", "e"] {
            ids.push(text(&desk.file(name, b"1").await["id"]));
        }
        for id in &ids[1..3] {
            let to = json!({"target_folder_id": folder});
            desk.post(&format!("/files/{id}/move"), to).await.expect(200);
        }
        desk.post(BATCH, json!({"file_ids": ids})).await.expect(200);
        let root = desk.fixture.token(desk.fixture.root).await;
        let events = "/enterprise/audit/events?action=file.downloaded";
        let events = desk.fixture.get(&root, events).await.expect(200).json();
        for (at, path) in ["/e", "/d/c", "/d/b", "/a"].into_iter().enumerate() {
            assert_eq!(events["events"][at]["payload"]["path"], path, "{events}");
        }
    });
}

#[test]
fn content_is_sent_as_stored_only_to_clients_that_ask_for_it() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let chunks = [vec![1; 70_000], noise(70_000, 1), vec![2; 70_000]];
        let session = desk.session("mixed", &chunks.each_ref().map(Vec::as_slice)).await;
        for (index, chunk) in chunks.iter().enumerate() {
            desk.chunk(&session, &index.to_string(), chunk).await.expect(200);
        }
        let file = text(&desk.complete(&session).await.expect(200).json()["id"]);
        let (path, plain) = (format!("/files/{file}/content"), chunks.concat());
        for (accept, range, is_compressed) in [
            ("x-accept-compression", 0..210_000_usize, true),
            ("x-accept-compression", 0..140_005, true),
            ("x-accept-compression", 70_000..210_000, false),
            ("x-accept-compression", 5..210_000, false),
            ("accept-encoding", 0..210_000, false),
        ] {
            let bytes = format!("bytes={}-{}", range.start, range.end - 1);
            let headers = [(accept, "zstd"), ("range", bytes.as_str())];
            let reply = send(&desk, &path, None, &headers).await.expect(206);
            assert_eq!(reply.headers.contains_key("x-compression"), is_compressed, "{bytes}");
            let mut body = reply.body.to_vec();
            if is_compressed {
                assert!(body.len() < 71_000);
                assert_eq!(reply.headers["x-uncompressed-length"], range.len().to_string());
                body = zstd::decode_all(&body[..]).expect("zstd frames");
            }
            assert!(body == plain[range], "{bytes}");
        }
    });
}
