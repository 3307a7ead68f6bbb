//! Memberships, invitations, upload sessions and tokens end on time on a node without writes.

use api_ops::{Background, BackgroundSettings};
use api_types::Time;
use node_base::{Duration, limits};
use serde_json::json;

use super::files::{Desk, text};
use crate::fixture::run;

const LIFETIME: Duration = Duration::from_secs(5);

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
    run(|fixture| async move {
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
            if status == 200 {
                fixture.world.sleep(limits::UPLOAD_IDLE_MAX).await;
            }
        }
    });
}
