//! Sharing with people, the end of a grant, and requests for access.

use api_ops::{Background, BackgroundSettings};
use api_types::Time;
use node_base::{Duration, FileId};
use serde_json::{Value, json};

use super::files::{Desk, text};
use crate::fixture::run;

const LIFETIME: Duration = Duration::from_secs(5);

/// Returns the id of a new file, and the path of its sharing.
async fn create_file(desk: &Desk) -> (String, String) {
    let file = text(&desk.file("a.txt", b"secret").await["id"]);
    let path = format!("/sharing/file/{file}");
    (file, path)
}

fn for_bob(role: &str, expires_at: Option<Time>) -> Value {
    json!({"recipients": [{"email": "bob@example.com"}], "role": role, "expires_at": expires_at})
}

#[test]
fn a_file_is_shared_listed_changed_and_unshared() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, (file, path)) = (&desk.fixture, create_file(&desk).await);
        let (bob, grants) = (fixture.token(fixture.bob).await, format!("{path}/grants"));
        let to = |email: &str| {
            let recipients = json!([{"principal_id": fixture.bob.to_string()}, {"email": email}]);
            json!({"recipients": recipients, "role": "reader", "message": "<b>Hello</b>"})
        };
        let refused = desk.post(&grants, to("eve at example.net")).await.expect(422).text();
        assert!(refused.contains("eve at example.net is not a valid e-mail"), "{refused}");
        fixture.get(&bob, &path).await.expect(404);

        let created = desk.post(&grants, to("eve@example.net")).await.expect(200).json();
        let eve = &created["recipients"][1];
        assert_eq!([&eve["is_guest"], &eve["is_new"], &created["has_mail"]], [true, true, false]);
        let marks = desk.post("/sharing-marks", json!({"ids": [file, "x"]})).await.expect(200);
        let mark = json!({"id": file, "has_people": true, "has_guests": true, "has_links": false});
        assert_eq!(marks.json()["marks"], json!([mark]));
        let seen = fixture.get(&bob, &path).await.expect(200).json();
        assert_eq!([&seen["grants"], &seen["grantable_roles"]], [&json!([]); 2]);

        let one = format!("{grants}/{}", fixture.bob);
        let patch = json!({"role": "contributor", "expires_at": "2099-01-01T00:00:00.000Z"});
        fixture.call("PATCH", &bob, &one, Some(patch.clone())).await.expect(403);
        fixture.call("PATCH", &desk.token, &one, Some(patch.clone())).await.expect(204);
        let listed = desk.get(&path).await.expect(200).json();
        let all = listed["grants"].as_array().expect("a list");
        let own = all.iter().find(|grant| grant["email"] == "bob@example.com").expect("Bob's");
        assert_eq!([&own["role"], &own["expires_at"]], [&patch["role"], &patch["expires_at"]]);
        assert_eq!(text(&own["granted_by"]), fixture.ann.to_string());
        let acl = desk.get(&format!("/permissions/acl/file/{file}")).await.expect(200).text();
        assert!(acl.contains("2099-01-01"), "{acl}");
        fixture.call("DELETE", &desk.token, &one, None).await.expect(204);
        fixture.get(&bob, &format!("/files/{file}")).await.expect(404);
    });
}

#[test]
fn the_owner_lists_a_guests_grant_inside_a_share_until_the_guest_leaves() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, (file, path)) = (&desk.fixture, create_file(&desk).await);
        let new = json!({"recipients": [{"email": "eve@example.net"}], "role": "reader"});
        let created = desk.post(&format!("{path}/grants"), new).await.expect(200).json();
        let eve = text(&created["recipients"][0]["principal_id"]);
        let inner = format!("/sharing/share/{}/inner-grants", desk.share);
        let listed = desk.get(&format!("{inner}?principal_id={eve}")).await.expect(200).json();
        let first = &listed["grants"][0];
        assert_eq!([text(&first["resource_id"]), text(&first["path"])], [file, "/a.txt".into()]);
        assert_eq!([&first["grant"]["is_guest"], &listed["is_complete"]], [true, true]);
        desk.get(&format!("{inner}?principal_id=eve")).await.expect(422);

        let token = fixture.token(eve.parse().expect("an id")).await;
        fixture.get(&token, &inner).await.expect(404);
        fixture.call("DELETE", &token, &format!("{path}/grants/{eve}"), None).await.expect(204);
        assert_eq!(desk.get(&inner).await.expect(200).json()["total"], 0);
    });
}

#[test]
fn a_personal_share_and_a_contributor_can_share() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let fixture = &desk.fixture;
        let shares = desk.get("/users/me/shares").await.expect(200).json();
        let mut all = shares["shares"].as_array().expect("a list").iter();
        let own = text(&all.find(|share| share["type"] == "personal").expect("Ann's")["id"]);
        let grants = format!("/sharing/share/{own}/grants");
        desk.post(&grants, for_bob("contributor", None)).await.expect(200);
        let bob = fixture.token(fixture.bob).await;
        let guest = json!({"recipients": [{"email": "eve@example.net"}], "role": "reader"});
        fixture.call("POST", &bob, &grants, Some(guest.clone())).await.expect(403);
        let (path, on) =
            (format!("/shares/{own}/sharing-settings"), json!({"contributors_can_share": true}));
        fixture.call("PUT", &desk.token, &path, Some(on)).await.expect(200);
        fixture.call("POST", &bob, &grants, Some(guest)).await.expect(200);
    });
}

#[test]
fn a_grant_ends_on_an_idle_node() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, (file, path)) = (&desk.fixture, create_file(&desk).await);
        let bob = fixture.token(fixture.bob).await;
        let end = Some(Time(fixture.world.wall().after(LIFETIME)));
        desk.post(&format!("{path}/grants"), for_bob("reader", end)).await.expect(200);
        for status in [200, 404] {
            fixture.get(&bob, &format!("/files/{file}/content")).await.expect(status);
            let shared = fixture.get(&bob, "/users/me/shared-items").await.expect(200);
            assert_eq!(shared.text().contains(&file), status == 200);
            fixture.world.sleep(LIFETIME).await;
        }
    });
}

#[test]
fn a_long_poll_reports_the_end_of_a_grant() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, (file, path)) = (&desk.fixture, create_file(&desk).await);
        let settings = BackgroundSettings { expire_seconds: 3_600, ..Default::default() };
        let background = Background::start(&fixture.state.ops, settings);
        let bob = fixture.token(fixture.bob).await;
        let end = Some(Time(fixture.world.wall().after(LIFETIME)));
        desk.post(&format!("{path}/grants"), for_bob("reader", end)).await.expect(200);
        let reply = fixture.get(&bob, "/sync/changes?cursor=latest&wait=20").await.expect(200);
        let change = &reply.json()["changes"][0];
        assert_eq!(
            [&change["change_type"], &change["resource_id"]],
            ["deleted", &file],
            "{change}"
        );
        background.stop();
    });
}

#[test]
fn a_request_for_access_reveals_nothing_and_is_limited() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, (file, path)) = (&desk.fixture, create_file(&desk).await);
        let bob = fixture.token(fixture.bob).await;
        let paths =
            [format!("{path}/requests"), format!("/sharing/file/{}/requests", FileId::from(7))];
        for path in paths.iter().cycle().take(20) {
            let reply = fixture.call("POST", &bob, path, Some(json!({}))).await.expect(202);
            assert_eq!(reply.text(), "");
        }
        for path in &paths {
            fixture.call("POST", &bob, path, Some(json!({}))).await.expect(429);
        }
        assert_eq!(fixture.get(&bob, "/access-requests").await.expect(200).json()["total"], 0);
        let waiting = desk.get("/access-requests").await.expect(200).json();
        assert_eq!(waiting["requests"][0]["resource_name"], "a.txt", "{waiting}");
        let request = format!("{path}/requests/{}", fixture.bob);
        fixture.call("DELETE", &bob, &request, None).await.expect(404);
        desk.post(&format!("{request}/approve"), json!({})).await.expect(204);
        fixture.get(&bob, &format!("/files/{file}/content")).await.expect(200);
        fixture.call("DELETE", &desk.token, &request, None).await.expect(404);
    });
}

#[test]
fn an_invitation_creates_a_guest_or_says_that_an_account_is_needed() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let path = format!("/shares/{}/invitations", desk.share);
        let invite = |email: &str, role: &str| json!({"email": email, "role": role});
        let guest = desk.post(&path, invite("eve@example.net", "reader")).await.expect(201).json();
        let token = desk.fixture.token(text(&guest["guest_id"]).parse().expect("an id")).await;
        let accept = format!("/users/me/invitations/{}/accept", text(&guest["id"]));
        assert!(desk.fixture.call("POST", &token, &accept, None).await.status.is_success());
        desk.fixture.get(&token, &format!("/shares/{}", desk.share)).await.expect(200);

        let root = desk.fixture.token(desk.fixture.root).await;
        let off = json!({"settings": {"external_sharing": false}});
        desk.fixture.call("PATCH", &root, "/admin/tenant", Some(off)).await.expect(200);
        let other = desk.post(&path, invite("fay@example.net", "reader")).await.expect(201).json();
        assert_eq!(other["needs_account"], true, "{other}");
    });
}

/// Returns whether guests, an open link and a restricted link reach the share and the file.
async fn outside(desk: &Desk, file: &str, token: &str) -> [[bool; 3]; 2] {
    let ids = [desk.share.as_str(), file];
    let reply = desk.fixture.call("POST", token, "/sharing-marks", Some(json!({"ids": ids}))).await;
    let found = reply.expect(200).json();
    let keys = ["has_guests", "has_open_link", "has_restricted_link"];
    ids.map(|id| keys.map(|key| found["outside_access"][id][key] == true))
}

#[test]
fn every_member_learns_that_guests_and_links_above_reach_a_file() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, (file, path)) = (&desk.fixture, create_file(&desk).await);
        let (bob, share) = (fixture.token(fixture.bob).await, desk.share.as_str());
        let members = format!("/sharing/share/{share}/grants");
        let new = json!({"recipients": [{"email": "eve@example.net"}], "role": "reader"});
        let created = desk.post(&members, new).await.expect(200).json();
        let eve = text(&created["recipients"][0]["principal_id"]);
        let guest = fixture.token(eve.parse().expect("an id")).await;
        for token in [&bob, &guest] {
            assert_eq!(outside(&desk, &file, token).await, [[false; 3]; 2]);
        }
        desk.post(&members, for_bob("reader", None)).await.expect(200);
        for (kind, networks, expected) in [
            ("UPLOAD", json!([]), [true, false, false]),
            ("DOWNLOAD", json!(["192.0.2.0/24"]), [true, false, true]),
            ("VIEW", json!([]), [true, true, true]),
        ] {
            let new = json!({"resource_type": "share", "resource_id": share, "share_id": share,
                "link_type": kind, "allowed_ips": networks});
            let link = desk.post("/external/links", new).await.expect(201).json();
            assert_eq!(outside(&desk, &file, &bob).await, [expected; 2], "{kind}");
            let seen = fixture.get(&bob, &path).await.expect(200).text();
            assert!(!seen.contains(&text(&link["token"])), "{seen}");
        }
        let deny = json!({"principal_type": "user", "principal_id": eve, "ace_type": "deny",
            "permissions": ["READ"]});
        let denied = desk.post(&format!("/permissions/acl/file/{file}"), deny).await;
        assert!(denied.status.is_success());
        // The denial also ends the links at this file.
        assert_eq!(outside(&desk, &file, &bob).await, [[true; 3], [false; 3]]);
    });
}

/// Returns a principal's effective role, and whether its grant includes the history.
async fn effective(desk: &Desk, path: &str, id: &str) -> Value {
    let view = desk.get(path).await.expect(200).json();
    let all = view["effective_grants"].as_array().expect("a list");
    let one = all.iter().find(|one| one["principal_id"] == id).expect("an entry");
    json!([one["role"], one["includes_history"]])
}

#[test]
fn the_sharing_view_has_effective_roles_and_the_history_setting() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, (_, path)) = (&desk.fixture, create_file(&desk).await);
        let members = format!("/sharing/share/{}/grants", desk.share);
        desk.post(&members, for_bob("contributor", None)).await.expect(200);
        let recipients = json!([{"email": "eve@example.net"}, {"email": "bob@example.com"}]);
        let new = json!({"recipients": recipients, "role": "reader", "include_history": true});
        let created = desk.post(&format!("{path}/grants"), new).await.expect(200).json();
        let eve = text(&created["recipients"][0]["principal_id"]);
        assert_eq!(
            effective(&desk, &path, &fixture.bob.to_string()).await,
            json!(["contributor", false])
        );
        assert_eq!(effective(&desk, &path, &eve).await, json!(["reader", true]));
        let grant = format!("{path}/grants/{eve}");
        for (patch, expected) in [
            (json!({"role": "contributor"}), json!(["contributor", true])),
            (json!({"include_history": false}), json!(["contributor", false])),
            (json!({"role": "reader", "include_history": true}), json!(["reader", true])),
        ] {
            fixture.call("PATCH", &desk.token, &grant, Some(patch)).await.expect(204);
            assert_eq!(effective(&desk, &path, &eve).await, expected);
        }
    });
}
