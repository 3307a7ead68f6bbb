//! Memberships, invitations, upload sessions and tokens end on time on a node without writes.

use api_ops::{Background, BackgroundSettings};
use api_types::Time;
use axum::body::Body;
use futures_util::StreamExt;
use node_base::{Duration, NodeId};
use serde_json::json;
use tower::ServiceExt;

use super::files::{Desk, text};
use crate::fixture::{run, run_in};

const LIFETIME: Duration = Duration::from_secs(5);
const DAY_MS: i64 = 24 * 3_600_000;

/// Makes Bob a reader for [`LIFETIME`]. Returns his token.
async fn add_bob_briefly(desk: &Desk) -> String {
    let fixture = &desk.fixture;
    let token = fixture.token(fixture.bob).await;
    let member = json!({"principal_type": "user", "principal_id": fixture.bob.to_string(),
        "role": "reader", "expires_at": Time(fixture.world.wall().after(LIFETIME))});
    desk.post(&format!("/shares/{}/members", desk.share), member).await.expect(201);
    token
}

#[test]
fn an_expired_membership_reads_nothing() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (share, file) = (&desk.share, text(&desk.file("a.txt", b"secret").await["id"]));
        let bob = add_bob_briefly(&desk).await;
        for status in [200, 404] {
            for path in [
                format!("/files/{file}/content"),
                format!("/files/{file}/content?consistency=stale"),
                format!("/shares/{share}"),
                format!("/folders/root/children?share_id={share}"),
                format!("/sync/snapshot?share_id={share}"),
                format!("/sync/changes?share_id={share}&cursor=latest"),
            ] {
                assert_eq!(desk.fixture.get(&bob, &path).await.status, status, "{path}");
            }
            let shares = desk.fixture.get(&bob, "/users/me/shares").await.expect(200);
            assert_eq!(shares.text().contains(share.as_str()), status == 200);
            desk.fixture.world.sleep(LIFETIME).await;
        }
    });
}

#[test]
fn a_long_poll_reports_the_expiry_without_waiting_for_periodic_upkeep() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let settings = BackgroundSettings { expire_seconds: 3_600, ..Default::default() };
        let background = Background::start(&desk.fixture.state.ops, settings);
        let bob = add_bob_briefly(&desk).await;
        let one_share = format!("/sync/changes?cursor=latest&wait=20&share_id={}", desk.share);
        let (one, all) = futures_util::join!(
            desk.fixture.get(&bob, &one_share),
            desk.fixture.get(&bob, "/sync/changes?cursor=latest&wait=20")
        );
        for reply in [one, all] {
            let change = &reply.expect(200).json()["changes"][0];
            assert_eq!(change["change_type"], "deleted", "{change}");
            assert_eq!(text(&change["resource_id"]), desk.share);
        }
        background.stop();
    });
}

#[test]
fn invitations_and_upload_sessions_expire_for_reads() {
    run_in(|fixture, sim| async move {
        let desk = Desk::new(fixture).await;
        let invitation =
            json!({"email": "bob@example.com", "role": "reader", "expires_in_days": 1});
        desk.post(&format!("/shares/{}/invitations", desk.share), invitation).await.expect(201);
        let session = format!("/uploads/{}", desk.session("a", &[b"content"]).await);
        let fixture = &desk.fixture;
        for (invitations, status) in [(1, 200), (0, 410)] {
            let (ann, bob) = (fixture.token(fixture.ann).await, fixture.token(fixture.bob).await);
            let pending = fixture.get(&bob, "/users/me/invitations").await.expect(200);
            assert_eq!(pending.json()["total"], invitations);
            fixture.get(&ann, &session).await.expect(status);
            sim.set_skew_ms(NodeId(1), DAY_MS);
        }
    });
}

#[test]
fn an_event_stream_sends_no_change_after_its_token_expires() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let fixture = &desk.fixture;
        // A token lasts an hour, plus a minute of leeway for the issuer's clock.
        fixture.world.sleep(Duration::from_secs(3_650)).await;
        let request = fixture.request("GET", &format!("/sync/events?token={}", desk.token));
        let response = fixture.router.clone().oneshot(request.body(Body::empty()).expect("valid"));
        let mut events = response.await.expect("infallible").into_body().into_data_stream();
        let listen = async {
            let mut received = String::new();
            while let Some(Ok(bytes)) = events.next().await {
                received += &String::from_utf8_lossy(&bytes);
            }
            received
        };
        let write = async {
            let fresh = fixture.token(fixture.ann).await;
            for name in ["in time", "too late"] {
                let folder = json!({"share_id": desk.share, "name": name});
                fixture.call("POST", &fresh, "/folders", Some(folder)).await.expect(201);
                fixture.world.sleep(Duration::from_secs(12)).await;
            }
        };
        let (received, ()) = futures_util::join!(listen, write);
        assert!(received.contains("in time") && !received.contains("too late"), "{received}");
    });
}
