//! Uploads that send less: compressed bodies, minimal results and deltas.

use api_types::v1::delta::DeltaEncoder;
use axum::body::Body;
use bytes::Bytes;
use http::header;
use serde_json::{Value, json};

use super::files::{Desk, declared, form, noise, text};
use crate::fixture::{Reply, run};

async fn post_compressed_batch(desk: &Desk, frame: Vec<u8>) -> Reply {
    let request = desk
        .fixture
        .request("POST", &format!("/files/batch?share_id={}", desk.share))
        .header(header::AUTHORIZATION, format!("Bearer {}", desk.token))
        .header(header::CONTENT_TYPE, "multipart/form-data; boundary=b")
        .header(header::CONTENT_ENCODING, "zstd")
        .header("prefer", "return=minimal")
        .body(Body::from(frame));
    desk.fixture.send(request.expect("a request")).await
}

/// Returns a zstd frame of one uncompressed block that declares this content size.
fn frame_declaring(size: u32, content: &[u8]) -> Vec<u8> {
    let block = (((content.len() as u32) << 3) | 1).to_le_bytes();
    let head = [0x28, 0xB5, 0x2F, 0xFD, 0x80, 0x38];
    [&head[..], &size.to_le_bytes()[..], &block[..3], content].concat()
}

#[test]
fn a_compressed_batch_must_expand_to_its_declared_size() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        // The second file is too long for a group, so it is written apart from its neighbours.
        let long = "a line\n".repeat(10_000);
        let contents = ["first", long.as_str(), "", "last"];
        let items = ["a", "b", "c", "d"].map(|name| json!({"client_ref": name, "path": name}));
        let body = form("b", &json!(items), contents);
        let size = body.len() as u32;
        let overlong = format!("{body}more");
        for (frame, status) in [
            (frame_declaring(size, overlong.as_bytes()), 400),
            (frame_declaring(size + 1, body.as_bytes()), 400),
            (frame_declaring(17 << 20, body.as_bytes()), 413),
            (body.clone().into_bytes(), 400),
        ] {
            let reply = post_compressed_batch(&desk, frame).await.expect(status);
            assert_eq!(reply.headers[header::ACCEPT_ENCODING], "zstd");
        }
        assert_eq!(desk.listed().await, 0);

        let frame = frame_declaring(size, body.as_bytes());
        let results = post_compressed_batch(&desk, frame).await.expect(200).json();
        for (at, content) in contents.into_iter().enumerate() {
            let file = &results["results"][at]["file"];
            assert_eq!(file.as_object().map(serde_json::Map::len), Some(4), "{file}");
            let path = format!("/files/{}/content", text(&file["id"]));
            assert_eq!(desk.get(&path).await.expect(200).text(), content);
        }
    });
}

/// Opens a session that replaces a file, and returns its path.
async fn replace(desk: &Desk, file: &Value, size: usize, first: &[u8]) -> String {
    let body = json!({
        "share_id": desk.share, "file_name": "a", "file_size": size, "chunks": [declared(first)],
        "replace_file_id": file["id"], "base_version_id": file["version_id"],
    });
    let session = desk.post("/uploads", body).await.expect(201).json();
    format!("/uploads/{}", text(&session["session_id"]))
}

async fn post_delta(desk: &Desk, session: &str, encoder: &DeltaEncoder, chunk: &[u8]) -> Reply {
    let mut delta = Vec::new();
    assert!(encoder.encode(0, chunk, &mut delta) > 0);
    let path = format!("{session}/delta");
    desk.send("POST", &path, "application/octet-stream", Bytes::from(delta)).await
}

#[test]
fn a_delta_is_verified_and_needs_permission_to_read_the_base_version() {
    run(|fixture| async move {
        let mut desk = Desk::new(fixture).await;
        let old = noise(20_480, 1);
        let file = desk.file("a", &old).await;
        let edited = [&old[..5_000], &b"new"[..], &old[5_000..]].concat();
        let content = [&edited[..], &old[..]].concat();
        let session = replace(&desk, &file, content.len(), &edited).await;
        let signatures = |session: &str, first: u64| {
            format!("{session}/delta/signatures?first_block={first}&blocks=10")
        };
        let run_of = |count: u32| json!({"segments": [{"base_index": 0, "base_count": count}]});

        let path = format!("{session}/delta/chunks");
        desk.post(&path, run_of(2)).await.expect(422);
        assert_eq!(desk.post(&path, run_of(1)).await.expect(200).json()["total_chunks"], 2);
        desk.get(&signatures(&session, 1)).await.expect(422);
        desk.get(&signatures(&session, u64::MAX)).await.expect(422);
        let signed = desk.get(&signatures(&session, 0)).await.expect(200).body;
        let (mut encoder, mut shifted) = (DeltaEncoder::default(), DeltaEncoder::default());
        encoder.add(0..10, &signed);
        shifted.add(1..10, &signed);
        let wrong = post_delta(&desk, &session, &shifted, &edited).await.expect(200).json();
        assert_eq!(wrong["results"][0]["error"]["code"], "CHECKSUM_MISMATCH");
        post_delta(&desk, &session, &encoder, &edited).await.expect(200);
        let file = desk.post(&format!("{session}/complete"), json!({})).await.expect(200).json();
        let path = format!("/files/{}/content", text(&file["id"]));
        assert!(desk.get(&path).await.expect(200).body == content);

        let entry = json!({
            "principal_type": "user", "principal_id": desk.fixture.bob.to_string(),
            "permissions": ["WRITE"], "ace_type": "allow",
        });
        desk.post(&format!("/permissions/acl/share/{}", desk.share), entry).await.expect(201);
        desk.token = desk.fixture.token(desk.fixture.bob).await;
        let session = replace(&desk, &file, content.len(), &old).await;
        desk.get(&signatures(&session, 0)).await.expect(403);
        desk.post(&format!("{session}/delta/chunks"), run_of(1)).await.expect(403);
        post_delta(&desk, &session, &encoder, &old).await.expect(403);
    });
}
