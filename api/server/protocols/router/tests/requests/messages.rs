//! What a newcomer reads: the start page, the API reference and error messages.

use axum::body::Body;
use http::Request;
use serde_json::json;

use super::files::{Desk, text};
use crate::fixture::{Reply, run};

#[track_caller]
fn assert_says(reply: Reply, status: u16, part: &str) {
    let body = reply.expect(status).text();
    assert!(body.contains(part), "{part:?} is not in {body}");
}

#[test]
fn the_start_page_and_unknown_paths_point_the_way() {
    run(|fixture| async move {
        let get = |path: &str| fixture.send(Request::get(path).body(Body::empty()).expect("valid"));
        assert_says(get("/").await, 200, "built without the web app");
        assert_says(get("/api/v1/api/v1/auth/config").await, 404, "contains /api/v1 twice");
        assert_says(get("/shares").await, 404, "API paths start with /api/v1");
    });
}

#[test]
fn a_target_type_has_both_spellings_and_an_unknown_one_is_named() {
    run(|fixture| async move {
        let (root, id) = (fixture.token(fixture.root).await, fixture.tenant);
        let budget = json!({"kind": "egress_bytes", "period": "day", "limit": 99});
        for (family, body) in [("quotas", json!({"limit_bytes": 99})), ("budgets", budget)] {
            let path = |kind: &str| format!("/{family}/{kind}/{id}");
            fixture.call("PUT", &root, &path("tenant"), Some(body.clone())).await.expect(200);
            assert_says(fixture.get(&root, &path("tenants")).await, 200, ":99");
            let unknown = fixture.call("PUT", &root, &path("company"), Some(body)).await;
            assert_says(unknown, 422, "must be partner");
        }
    });
}

#[test]
fn errors_name_the_user_the_share_and_the_required_role() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, ann) = (&desk.fixture, desk.fixture.ann.to_string());
        let root = fixture.token(fixture.root).await;
        let bob = Some(json!({"email": "bob@example.com"}));
        let twice = fixture.call("POST", &root, "/admin/users", bob).await;
        assert_says(twice, 409, "The user bob@example.com already exists.");
        let central = json!({"name": "c", "share_type": "central", "owner_id": ann});
        let central = desk.post("/shares", central).await;
        assert_eq!(central.code(), "SCOPE_MISSING");
        assert_says(central, 403, "Only administrators can create central shares.");
        let owner = format!("/shares/{}/members/{ann}", desk.share);
        let removed = fixture.call("DELETE", &desk.token, &owner, None).await;
        assert_says(removed, 422, "owns plans and cannot be removed");
    });
}

#[test]
fn spaces_around_an_email_address_are_ignored() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, root) = (&desk.fixture, desk.fixture.token(desk.fixture.root).await);
        let new = Some(json!({"email": " cleo@example.com\u{a0}"}));
        let user = fixture.call("POST", &root, "/admin/users", new).await.expect(201).json();
        assert_eq!([&user["email"], &user["name"]], [&json!("cleo@example.com"); 2]);
        let (id, change) = (text(&user["id"]), Some(json!({"email": "c@example.com\n"})));
        let user = fixture.call("PATCH", &root, &format!("/admin/users/{id}"), change).await;
        assert_eq!(user.expect(200).json()["email"], "c@example.com");
        let invitation = json!({"email": " bob@example.com ", "role": "reader"});
        let invited = desk.post(&format!("/shares/{}/invitations", desk.share), invitation).await;
        assert_eq!(invited.expect(201).json()["email"], "bob@example.com");
        for search in ["+bob@example.com+".to_owned(), fixture.bob.to_string()] {
            let found = desk.get(&format!("/shares/search/principals?q={search}")).await;
            assert_says(found, 200, "bob@example.com");
        }
    });
}

#[test]
fn partial_matches_do_not_crowd_out_an_exact_address() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, root) = (&desk.fixture, desk.fixture.token(desk.fixture.root).await);
        for email in ["joanna@example.com", "anna@example.com", "hanna@example.com"] {
            let new = Some(json!({"email": email}));
            fixture.call("POST", &root, "/admin/users", new).await.expect(201);
        }
        let found = desk.get("/shares/search/principals?q=anna@example.com&limit=1").await;
        let found = found.expect(200).json();
        assert_eq!(found["users"][0]["email"], "anna@example.com");
        assert!(found["users"][1].is_null());
    });
}

#[test]
fn a_query_accepts_a_bare_plus_in_a_time_and_names_a_wrong_parameter() {
    run(|fixture| async move {
        let root = fixture.token(fixture.root).await;
        let list = async |query: &str| {
            fixture.get(&root, &format!("/enterprise/audit/events?{query}")).await
        };
        let now = fixture.world.wall().after(node_base::Duration::from_secs(60)).to_string();
        let local = now.trim_end_matches('Z');
        // A minute from now at +02:00 is in the past, and at -02:00 in the future.
        for (offset, finds) in [("+02:00", true), ("+02%3A00", true), ("-02:00", false)] {
            let events = list(&format!("from={local}{offset}")).await.expect(200).json();
            assert_eq!(events["total"] != 0, finds, "{offset}");
        }
        for (query, field, message) in [
            ("limit=ten", "limit", "must be a whole number, 0 or greater"),
            ("limit=1&limit=2", "limit", "appears more than once"),
            ("severity=bad", "severity", "must be one of info, warning, critical"),
        ] {
            let error = &list(query).await.expect(422).json()["detail"][0];
            assert_eq!((&error["loc"], &error["msg"]), (&json!(["query", field]), &json!(message)));
        }
        let missing = fixture.get(&root, "/sync/snapshot").await.expect(422).json();
        assert_eq!(missing["detail"][0]["loc"], json!(["query", "share_id"]));
    });
}
