//! What the audit log records of an administrator's requests, and of previews.

use axum::body::Body;
use node_base::Duration;
use serde_json::{Value, json};

use super::files::{Desk, text};
use crate::fixture::run;

/// Returns a tenant's events with this action, oldest first.
pub(super) async fn events(desk: &Desk, action: &str) -> Vec<Value> {
    let root = desk.fixture.token(desk.fixture.root).await;
    let path = format!("/enterprise/audit/events?action={action}&limit=100");
    let page = desk.fixture.get(&root, &path).await.expect(200).json();
    page["events"].as_array().unwrap().iter().rev().cloned().collect()
}

/// Sends a request as the administrator in a new minute. Returns the response, and the resources of
/// the overrides that it caused.
async fn overrides(desk: &Desk, path: &str, body: Option<Value>) -> (Value, Vec<String>) {
    desk.fixture.world.sleep(Duration::from_secs(61)).await;
    let before = events(desk, "permission.overridden").await.len();
    let root = desk.fixture.token(desk.fixture.root).await;
    let method = if body.is_some() { "POST" } else { "GET" };
    let reply = desk.fixture.call(method, &root, path, body).await.expect(200).json();
    let caused = events(desk, "permission.overridden").await.split_off(before);
    (reply, caused.iter().map(|event| text(&event["resource_id"])).collect())
}

#[test]
fn an_override_is_recorded_for_what_is_opened_and_for_no_lookup() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, share) = (&desk.fixture, desk.share.as_str());
        let file = text(&desk.file("plan.txt", b"12345").await["id"]);
        let outer = json!({"share_id": share, "name": "outer"});
        let outer = text(&desk.post("/folders", outer).await.expect(201).json()["id"]);
        let inner = json!({"share_id": share, "name": "inner", "parent_id": outer});
        let inner = text(&desk.post("/folders", inner).await.expect(201).json()["id"]);
        let link = json!({
            "share_id": share, "resource_type": "file", "resource_id": file, "link_type": "VIEW",
        });
        let link = desk.post("/external/links", link).await.expect(201).json();
        let favorite = json!({"resource_type": "file", "resource_id": file});
        let root = fixture.token(fixture.root).await;
        let starred = fixture.call("POST", &root, "/users/me/favorites", Some(favorite)).await;
        assert!(starred.status.is_success());

        let (names, caused) = overrides(&desk, "/names", Some(json!({"ids": [share, file]}))).await;
        assert_eq!((&names["names"][&file], caused.len()), (&json!("plan.txt"), 0));

        let (path, url) = (format!("/external/links/{}", text(&link["id"])), &link["url"]);
        let ancestors = json!([{"id": outer, "name": "outer"}, {"id": "root", "name": "plans"}]);
        for (path, pointer, shown, recorded) in [
            (format!("/shares/{share}"), "/name", json!("plans"), None),
            (format!("/shares/{share}/members"), "/total", json!(1), None),
            ("/users/me/favorites".to_owned(), "/favorites/0/name", json!("plan.txt"), None),
            ("/users/me/favorites".to_owned(), "/favorites/0/item", Value::Null, None),
            ("/external/links".to_owned(), "/links/0/url", json!(""), None),
            (format!("/external/links?share_id={share}"), "/links/0/url", json!(""), None),
            (
                format!("/external/links?resource_id={file}"),
                "/links/0/url",
                url.clone(),
                Some(&file),
            ),
            (path, "/url", url.clone(), Some(&file)),
            (format!("/files/{file}"), "/name", json!("plan.txt"), Some(&file)),
            (format!("/folders/{inner}/ancestors"), "/ancestors", ancestors, Some(&inner)),
        ] {
            let (reply, caused) = overrides(&desk, &path, None).await;
            assert_eq!(reply.pointer(pointer).unwrap_or(&Value::Null), &shown, "{path}");
            assert_eq!(caused.iter().collect::<Vec<_>>(), Vec::from_iter(recorded), "{path}");
        }
    });
}

#[test]
fn polling_is_one_override_an_hour() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, share) = (&desk.fixture, &desk.share);
        desk.file("plan.txt", b"12345").await;
        let listing = format!("/folders/root/children?share_id={share}");
        let opened = overrides(&desk, &listing, None).await.1.len();
        assert!(opened > 0);
        for (polls, visits) in [(10, 1), (63, 2)] {
            let mut root = String::new();
            for _ in 0..polls {
                fixture.world.sleep(Duration::from_secs(50)).await;
                root = fixture.token(fixture.root).await;
                fixture.get(&root, &format!("/shares/{share}/locks")).await.expect(200);
            }
            fixture.get(&root, &listing).await.expect(200);
            assert_eq!(events(&desk, "permission.overridden").await.len(), opened * visits);
        }
    });
}

#[test]
fn a_preview_is_one_event_and_no_download() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let pdf = text(&desk.file("a.pdf", b"0123456789").await["id"]);
        let unknown = text(&desk.file("b.unknown", b"0123456789").await["id"]);
        let cached = desk.file("c.txt", b"0123456789").await;
        for (file, opened) in [(pdf, 1), (unknown, 3)] {
            for (range, pause, expected) in [
                ("bytes=0-", 0, opened),
                ("bytes=0-3", 0, opened),
                ("bytes=4-7", 600, opened),
                ("bytes=0-3", 0, opened + 1),
            ] {
                desk.fixture.world.sleep(Duration::from_secs(pause)).await;
                let token = desk.fixture.token(desk.fixture.ann).await;
                let request = desk
                    .fixture
                    .request("GET", &format!("/files/{file}/content?disposition=inline"))
                    .header("authorization", format!("Bearer {token}"))
                    .header("range", range);
                desk.fixture.send(request.body(Body::empty()).unwrap()).await.expect(206);
                assert_eq!(
                    events(&desk, "file.previewed").await.len(),
                    expected,
                    "{opened} {range}"
                );
            }
        }
        for (method, disposition, pause, expected) in [
            ("HEAD", "inline", 0, 4),
            ("GET", "attachment", 0, 4),
            ("GET", "inline", 0, 5),
            ("GET", "inline", 0, 5),
            ("GET", "inline", 61, 6),
        ] {
            desk.fixture.world.sleep(Duration::from_secs(pause)).await;
            let token = desk.fixture.token(desk.fixture.ann).await;
            let path = format!("/files/{}/content?disposition={disposition}", text(&cached["id"]));
            let request = desk
                .fixture
                .request(method, &path)
                .header("authorization", format!("Bearer {token}"))
                .header("if-none-match", format!("\"{}\"", text(&cached["version_id"])));
            desk.fixture.send(request.body(Body::empty()).unwrap()).await.expect(304);
            assert_eq!(events(&desk, "file.previewed").await.len(), expected, "{method} {path}");
        }
        assert_eq!(events(&desk, "file.downloaded").await.len(), 0);
    });
}
