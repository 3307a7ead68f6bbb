//! The limits of request bodies. `cargo xtask limits` sends bodies of these sizes to a real node.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use api_http::body_limit::BodyLimit;
use api_http::json::{CONTAINERS_MAX, VALUES_MAX};
use api_http::layer::{LayerState, around_public};
use axum::Router;
use axum::body::Body;
use axum::middleware::from_fn_with_state;
use axum::routing::post;
use bytes::Bytes;
use expect_test::expect_file;
use http::{Request, header};
use node_base::limits;
use serde_json::{Value, json};

use super::files::{Desk, text};
use crate::fixture::{Fixture, run, send_to};

const FORM: &str = "multipart/form-data; boundary=b";
const MEDIA_TYPES: [&str; 3] = ["application/json", "application/x-www-form-urlencoded", FORM];

fn size(bytes: u64) -> String {
    let unit = (bytes.trailing_zeros() / 10).min(3);
    format!("{} {}", bytes >> (10 * unit), ["bytes", "KiB", "MiB", "GiB"][unit as usize])
}

#[test]
#[allow(clippy::disallowed_methods, reason = "it reads the manual")]
fn the_manual_lists_every_limit_with_its_size() {
    let path =
        concat!(env!("CARGO_MANIFEST_DIR"), "/../../../../deploy/manual/reference/limits.md");
    let manual = std::fs::read_to_string(path).unwrap().replace(',', "");
    let section = manual.split("\n## ").find(|it| it.starts_with("Request bodies")).unwrap();
    let rows = section.lines().filter_map(|line| line.strip_prefix("| ")).skip(1);
    let listed: BTreeSet<String> =
        rows.map(|row| row.split(" |").take(2).collect::<Vec<_>>().join(":")).collect();
    let sizes = BodyLimit::ALL.iter().map(|limit| (limit.name(), size(limit.bytes() as u64)));
    let mut expected: Vec<_> = sizes.collect();
    expected.extend([
        ("File content", size(limits::FILE_MAX_DEFAULT)),
        ("Batch", size(limits::BATCH_BYTES_MAX as u64)),
        ("Drop zone batch", size(limits::BATCH_BYTES_MAX as u64)),
        ("Drop zone upload", format!("{} files", api_files::external::DROP_ZONE_FILES_MAX)),
        ("Nextcloud bulk upload", format!("{} files", limits::BATCH_ITEMS_MAX)),
    ]);
    let expected = expected.iter().map(|(name, size)| format!("{name}: {size}"));
    assert_eq!(listed, expected.collect::<BTreeSet<_>>());
    assert!(section.contains(&format!(" {VALUES_MAX} values")));
    assert!(section.contains(&format!(" {CONTAINERS_MAX} objects")));
}

/// Announces a terabyte. Returns the limit that refuses it, or what the route does instead, and
/// `None` if the route responds without its body.
async fn probe(fixture: &Fixture, token: &str, method: &str, path: &str) -> Option<&'static str> {
    for media_type in MEDIA_TYPES {
        let is_read = Arc::new(AtomicBool::new(false));
        let flag = Arc::clone(&is_read);
        let body = futures_util::stream::once(async move {
            flag.store(true, Ordering::Relaxed);
            Err::<Bytes, _>(std::io::Error::other("the body ends early"))
        });
        let request = Request::builder()
            .method(method)
            .uri(path.replace(['{', '*', '}'], ""))
            .header(header::AUTHORIZATION, format!("Bearer {token}"))
            .header(header::CONTENT_TYPE, media_type)
            .header(header::CONTENT_LENGTH, 1_u64 << 40);
        let reply = fixture.send(request.body(Body::from_stream(body)).unwrap()).await;
        if is_read.load(Ordering::Relaxed) {
            return Some("streamed");
        }
        match reply.status.as_u16() {
            413 => {
                let mut names = BodyLimit::ALL.iter().map(|limit| limit.name());
                let name = names.find(|name| reply.text().contains(&format!("({name})")));
                return Some(name.unwrap_or("refused without a name"));
            }
            400 | 415 => {}
            _ => break,
        }
    }
    None
}

/// A route that looks its resource up first is not reached here, but by the tidy rule.
#[test]
fn a_route_reads_json_or_is_listed_with_its_limit() {
    run(|fixture| async move {
        // A router shows its paths only in its debug output.
        let router = format!("{:?}", fixture.router);
        let paths: BTreeSet<&str> = router.split('"').filter(|it| it.starts_with('/')).collect();
        let (mut listed, mut json_routes) = (String::new(), 0);
        for path in paths {
            let token = fixture.token(fixture.root).await;
            for method in ["POST", "PUT", "PATCH", "DELETE", "PROPFIND"] {
                match Box::pin(probe(&fixture, &token, method, path)).await {
                    Some("JSON") => json_routes += 1,
                    Some(limit) => listed += &format!("{method} {path}: {limit}\n"),
                    None => {}
                }
            }
        }
        assert!(json_routes > 80, "only {json_routes} routes were reached");
        expect_file![concat!(env!("CARGO_MANIFEST_DIR"), "/tests/requests/body_limits.txt")]
            .assert_eq(&listed);
    });
}

#[test]
fn a_route_that_names_no_limit_can_read_nothing() {
    run(|mut fixture| async move {
        let layer = from_fn_with_state(LayerState::json(&fixture.state.http), around_public);
        fixture.router =
            Router::new().route("/", post(|body: Bytes| async move { body })).layer(layer);
        let request = Request::post("/").body(Body::from("x")).unwrap();
        send_to(fixture.router.clone(), request).await.expect(413);
        assert_eq!(Box::pin(probe(&fixture, "", "POST", "/")).await, Some("streamed"));
    });
}

fn part(name: &str, file_name: Option<&str>, content: &str) -> String {
    let file_name = file_name.map(|it| format!("; filename=\"{it}\"")).unwrap_or_default();
    format!(
        "--b\r\ncontent-disposition: form-data; name=\"{name}\"{file_name}\r\n\r\n{content}\r\n"
    )
}

fn form(parts: &[String]) -> Bytes {
    Bytes::from(parts.concat() + "--b--\r\n")
}

#[test]
fn a_drop_zone_counts_only_the_files_that_it_stores() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let link = json!({
            "share_id": desk.share, "resource_type": "share", "resource_id": desk.share,
            "link_type": "UPLOAD",
        });
        let link = desk.post("/external/links", link).await.expect(201).json();
        let path = format!("/external/{}/upload", text(&link["token"]));
        let mut parts = vec![
            part("sender_name", None, "Ann"),
            part("nested_file", Some("photos/Thumbs.db"), &"x".repeat(5 << 20)),
        ];
        parts.extend((1..=1_001).map(|number| part("file", Some(&format!("{number}.txt")), "")));
        let pieces: Vec<std::io::Result<Vec<u8>>> =
            form(&parts).chunks(64 << 10).map(|piece| Ok(piece.to_vec())).collect();
        let request = desk.fixture.request("POST", &path).header(header::CONTENT_TYPE, FORM);
        let request = request.body(Body::from_stream(futures_util::stream::iter(pieces))).unwrap();
        assert_eq!(
            desk.fixture.send(request).await.expect(413).json()["detail"],
            "The form exceeds the limit of 1000 files. The files up to and including \
             \"1000.txt\" were received."
        );
    });
}

#[test]
fn the_largest_attributes_fit_into_a_content_update() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let file = desk.file("a.txt", b"old").await;
        let item = format!("/files/{}", text(&file["id"]));
        let path = format!("{item}/content?multipart=true");
        for (value, is_file_first) in [("\u{4e2d}".repeat(170), false), ("<".repeat(510), true)] {
            let attributes: Value = (10..42).map(|key| (format!("{key}"), json!(value))).collect();
            // Go's encoder writes this escape.
            let escaped = attributes.to_string().replace('<', "\\u003c");
            let mut parts = [part("attributes", None, &escaped), part("file", Some("b"), &value)];
            parts.rotate_left(usize::from(is_file_first));
            let updated = desk.send("PUT", &path, FORM, form(&parts)).await.expect(200).json();
            assert_eq!((&updated["name"], &updated["attributes"]), (&file["name"], &attributes));
            assert_eq!(desk.get(&format!("{item}/content")).await.text(), value);
        }
        let stale = format!("{path}&base_version_id={}", text(&file["version_id"]));
        desk.send("PUT", &stale, FORM, form(&[part("file", None, "late")])).await.expect(409);
        desk.send("PUT", &path, FORM, form(&[part("attributes", None, "{}")])).await.expect(422);
        desk.send("PUT", &path, "text/plain", Bytes::from("new")).await.expect(415);
    });
}

#[test]
fn the_largest_selection_fits_into_a_url_with_escaped_commas() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let ids = vec![text(&desk.file("a.txt", b"a").await["id"]); 500].join("%2C");
        let path = format!("/folders/root/content?share_id={}&ids={ids}", desk.share);
        desk.get(&path).await.expect(200);
    });
}
