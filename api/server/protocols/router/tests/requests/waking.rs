//! A write wakes the waiting requests that it concerns, and no others.

use node_base::{Duration, UserId};
use node_world::Task;
use serde_json::{Value, json};

use super::files::{Desk, text};
use crate::fixture::{Reply, run, send_to};

/// Starts a long poll of one share, or of all that the user can see, and lets it start waiting.
async fn poll(desk: &Desk, user: UserId, share: Option<&str>) -> Task<Reply> {
    let share = share.map(|share| format!("&share_id={share}")).unwrap_or_default();
    let token = desk.fixture.token(user).await;
    let request =
        desk.fixture.request("GET", &format!("/sync/changes?cursor=latest&wait=60{share}"));
    let request = request.header("authorization", format!("Bearer {token}"));
    let request = request.body(axum::body::Body::empty()).expect("a request");
    let waiting = desk.fixture.state.ops.feed().wait_stats().waiting;
    let poll = desk.fixture.world.spawn(send_to(desk.fixture.router.clone(), request));
    settle(desk).await;
    assert_eq!(desk.fixture.state.ops.feed().wait_stats().waiting, waiting + 1, "it waits");
    poll
}

/// Lets simulated time pass until every woken request has repeated its query.
async fn settle(desk: &Desk) {
    desk.fixture.world.sleep(Duration::from_millis(200)).await;
}

/// Returns the wakeups so far, and the requests that still wait.
async fn counts(desk: &Desk) -> (u64, u64) {
    settle(desk).await;
    let stats = desk.fixture.state.ops.feed().wait_stats();
    (stats.wakeups, stats.waiting)
}

/// Returns the response of a poll that must have ended long before its timeout.
async fn ended(desk: &Desk, poll: Task<Reply>) -> Reply {
    let reply = desk.fixture.world.within(Duration::from_secs(2), poll).await;
    reply.expect("the poll was woken").expect("it does not panic")
}

async fn expect_change(desk: &Desk, poll: Task<Reply>, share: &str) {
    let page = ended(desk, poll).await.expect(200).json();
    assert_eq!(page["changes"][0]["share_id"], share, "{page}");
}

async fn create_folder(desk: &Desk, share: &str, name: &str) -> String {
    let folder = json!({"share_id": share, "name": name});
    text(&desk.post("/folders", folder).await.expect(201).json()["id"])
}

async fn as_admin(desk: &Desk, method: &str, path: &str, body: Option<Value>) -> Reply {
    let token = desk.fixture.token(desk.fixture.root).await;
    let reply = desk.fixture.call(method, &token, path, body).await;
    assert!(reply.status.is_success(), "{method} {path}: {}", reply.text());
    reply
}

async fn add_member(desk: &Desk, kind: &str, id: &str) {
    let member = json!({"principal_type": kind, "principal_id": id, "role": "contributor"});
    desk.post(&format!("/shares/{}/members", desk.share), member).await.expect(201);
}

#[test]
fn a_write_wakes_only_the_polls_that_can_see_its_share() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (ann, bob, root) = (desk.fixture.ann, desk.fixture.bob, desk.fixture.root);
        let other = desk.share("other").await;
        let mut idle = Vec::new();
        for _ in 0..10 {
            idle.push(poll(&desk, ann, Some(&other)).await);
            idle.push(poll(&desk, bob, None).await);
        }
        let concerned = [
            poll(&desk, ann, Some(&desk.share)).await,
            poll(&desk, ann, None).await,
            poll(&desk, root, None).await,
        ];
        create_folder(&desk, &desk.share, "first").await;
        for poll in concerned {
            expect_change(&desk, poll, &desk.share).await;
        }
        desk.file("second", b"content").await;
        desk.share("third").await;
        assert_eq!(counts(&desk).await, (3, 20));

        desk.fixture.state.ops.stop_waiting();
        for poll in idle {
            assert_eq!(ended(&desk, poll).await.expect(200).json()["changes"], json!([]));
        }
        assert_eq!(counts(&desk).await, (3, 0));
    });
}

/// Checks that bob's poll of all shares is woken when `grant` gives him access to the desk's share,
/// that the next one is woken by a write in the folder, and the third when `revoke` ends it.
async fn check_access(
    desk: &Desk,
    folder: &str,
    grant: impl Future<Output = ()>,
    revoke: impl Future<Output = ()>,
) {
    let bob = desk.fixture.bob;
    let waiting = poll(desk, bob, None).await;
    Box::pin(grant).await;
    expect_change(desk, waiting, &desk.share).await;

    let waiting = poll(desk, bob, None).await;
    let child = json!({"share_id": desk.share, "parent_id": folder, "name": "child"});
    desk.post("/folders", child).await.expect(201);
    expect_change(desk, waiting, &desk.share).await;

    let waiting = poll(desk, bob, None).await;
    Box::pin(revoke).await;
    expect_change(desk, waiting, &desk.share).await;

    let _waiting = poll(desk, bob, None).await;
    let before = counts(desk).await;
    create_folder(desk, &desk.share, "unseen").await;
    assert_eq!(counts(desk).await, before, "he has no access any more");
}

#[test]
fn a_poll_of_all_shares_follows_a_membership() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (folder, bob) = (create_folder(&desk, &desk.share, "f").await, desk.fixture.bob);
        let member = format!("/shares/{}/members/{bob}", desk.share);
        let grant = async { add_member(&desk, "user", &bob.to_string()).await };
        let revoke = async { drop(as_admin(&desk, "DELETE", &member, None).await) };
        Box::pin(check_access(&desk, &folder, grant, revoke)).await;
    });
}

#[test]
fn a_poll_of_all_shares_follows_a_group() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (folder, bob) = (create_folder(&desk, &desk.share, "f").await, desk.fixture.bob);
        let group = as_admin(&desk, "POST", "/admin/groups", Some(json!({"name": "team"}))).await;
        let group = text(&group.json()["id"]);
        add_member(&desk, "group", &group).await;
        let members = format!("/admin/groups/{group}/members");
        let user = Some(json!({"user_id": bob.to_string()}));
        let grant = async { drop(as_admin(&desk, "POST", &members, user).await) };
        let revoke =
            async { drop(as_admin(&desk, "DELETE", &format!("{members}/{bob}"), None).await) };
        Box::pin(check_access(&desk, &folder, grant, revoke)).await;
    });
}

#[test]
fn a_poll_of_all_shares_follows_a_public_share() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let folder = create_folder(&desk, &desk.share, "f").await;
        let path = format!("/shares/{}", desk.share);
        let set = async |public: bool| {
            as_admin(&desk, "PATCH", &path, Some(json!({"is_public": public}))).await;
        };
        Box::pin(check_access(&desk, &folder, set(true), set(false))).await;
    });
}

#[test]
fn a_poll_of_all_shares_follows_an_acl_entry_on_a_folder() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let folder = create_folder(&desk, &desk.share, "f").await;
        let acl = format!("/permissions/acl/folder/{folder}");
        let bob = desk.fixture.bob.to_string();
        let entry = json!({
            "principal_type": "user", "principal_id": bob, "ace_type": "allow",
            "permissions": ["READ"],
        });
        let named = json!({"principal_type": "user", "principal_id": bob, "ace_type": "allow"});
        let grant = async { drop(as_admin(&desk, "POST", &acl, Some(entry)).await) };
        let revoke = async { drop(as_admin(&desk, "DELETE", &acl, Some(named)).await) };
        Box::pin(check_access(&desk, &folder, grant, revoke)).await;
    });
}

#[test]
fn a_suspension_wakes_only_that_users_polls() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (ann, bob) = (desk.fixture.ann, desk.fixture.bob);
        let _others = poll(&desk, ann, None).await;
        let waiting = poll(&desk, bob, None).await;
        as_admin(&desk, "POST", &format!("/admin/users/{bob}/suspend"), None).await;
        assert_eq!(ended(&desk, waiting).await.expect(403).code(), "AUTHZ_USER_SUSPENDED");
        assert_eq!(counts(&desk).await, (1, 1));
    });
}

#[test]
fn a_poll_that_times_out_moves_its_cursor_past_changes_it_cannot_see() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let waiting = poll(&desk, desk.fixture.bob, None).await;
        create_folder(&desk, &desk.share, "unseen").await;
        let page = waiting.await.expect("it does not panic").expect(200).json();
        let bob = desk.fixture.token(desk.fixture.bob).await;
        let latest = desk.fixture.get(&bob, "/sync/changes?cursor=latest").await.expect(200).json();
        assert_eq!((&page["changes"], &page["cursor"]), (&json!([]), &latest["cursor"]));
        assert_eq!(counts(&desk).await, (0, 0));
    });
}
