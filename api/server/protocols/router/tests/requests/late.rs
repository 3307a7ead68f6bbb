//! Expired upload sessions, and cursors that are ahead of the change feed.

use std::sync::{Arc, Mutex};

use api_ops::meta::{TypedCommand, command};

use bytes::Bytes;
use node_base::NodeId;
use serde_json::json;

use super::files::{Desk, declared, noise, text};
use super::input::refused;
use crate::fixture::{Reply, run, run_in};

const NODE: NodeId = NodeId(1);
const DAY_MS: i64 = 24 * 3_600 * 1_000;

/// Commits a maintenance command, and returns the number of rows that it processed.
async fn maintain(desk: &Desk, command: impl TypedCommand<Output = u32>) -> u32 {
    desk.fixture.state.ops.propose_as_node(command).await.expect("committed")
}

/// Sends every request for a session except the abort.
async fn calls(desk: &Desk, session: &str) -> Vec<Reply> {
    let path = format!("/uploads/{session}");
    let frame = [&0u32.to_le_bytes()[..], &3u32.to_le_bytes(), b"abc"].concat();
    let batch = format!("{path}/chunks/batch");
    let change = json!({
        "client_ref": "1", "resource_type": "file", "change_type": "created", "name": "z",
        "upload_session_id": session,
    });
    let apply = json!({"device_id": "dev_laptop", "share_id": desk.share, "changes": [change]});
    let applied = desk.post("/sync/apply", apply).await.expect(200).json();
    assert_eq!(applied["results"][0]["status"], "rejected", "{applied}");
    vec![
        desk.get(&path).await,
        desk.chunk(session, "0", b"abc").await,
        desk.send("POST", &batch, "application/octet-stream", Bytes::from(frame)).await,
        desk.post(&format!("{path}/chunks"), json!({"chunks": [declared(b"x")]})).await,
        desk.complete(session).await,
    ]
}

#[test]
fn an_idle_session_expires_after_a_day_and_releases_its_chunks() {
    run_in(|fixture, sim| async move {
        let mut desk = Desk::new(fixture).await;
        let device = json!({"device_id": "dev_laptop", "device_name": "x", "platform": "linux",
            "client_version": "1"});
        desk.post("/sync/devices", device.clone()).await.expect(201);
        let body = json!({"share_id": desk.share, "file_name": "a", "file_size": 1_004,
            "chunks": [declared(b"abc"), declared(&noise(1_000, 1))]});
        let session = text(&desk.post("/uploads", body).await.expect(201).json()["session_id"]);
        desk.chunk(&session, "1", &noise(1_000, 1)).await.expect(200);
        // Any command advances log time.
        sim.set_skew_ms(NODE, DAY_MS);
        desk.token = desk.fixture.token(desk.fixture.ann).await;
        desk.post("/sync/devices", device).await.expect(201);
        for reply in calls(&desk, &session).await {
            refused(reply, 410, "EXPIRED");
        }
        assert_eq!(
            maintain(&desk, command::maintenance::CollectChunks { before: u64::MAX, limit: 10 })
                .await,
            0
        );
        assert!(maintain(&desk, command::maintenance::Expire { limit: 10 }).await > 0);
        for reply in calls(&desk, &session).await {
            refused(reply, 410, "EXPIRED");
        }
        while maintain(&desk, command::maintenance::Release { limit: 10 }).await > 0 {}
        assert_eq!(
            maintain(&desk, command::maintenance::CollectChunks { before: u64::MAX, limit: 10 })
                .await,
            1
        );
        let path = format!("/uploads/{session}");
        desk.fixture.call("DELETE", &desk.token, &path, None).await.expect(204);
        // After another day, the session is deleted.
        sim.set_skew_ms(NODE, 2 * DAY_MS);
        maintain(&desk, command::maintenance::Expire { limit: 10 }).await;
        desk.token = desk.fixture.token(desk.fixture.ann).await;
        for reply in calls(&desk, &session).await {
            refused(reply, 404, "NOT_FOUND");
        }
        // A new session can upload the same content.
        desk.file("a", &noise(1_000, 1)).await;
    });
}

/// Two runs with the same seed have the same share and keys. So a cursor from the longer run is
/// authentic in the shorter one, but ahead of its feed.
#[test]
fn a_cursor_ahead_of_the_feed_stays_expired_when_the_feed_catches_up() {
    let saved_cursor = Arc::new(Mutex::new(String::new()));
    for is_longer_run in [true, false] {
        let saved_cursor = Arc::clone(&saved_cursor);
        run(move |fixture| async move {
            let desk = Desk::new(fixture).await;
            let url = format!("/sync/changes?share_id={}", desk.share);
            let folder =
                |name| desk.post("/folders", json!({"share_id": desk.share, "name": name}));
            if is_longer_run {
                folder("a").await.expect(201);
                folder("b").await.expect(201);
                let latest = desk.get(&format!("{url}&cursor=latest")).await.expect(200).json();
                *saved_cursor.lock().expect("not poisoned") = text(&latest["cursor"]);
                return;
            }
            let cursor = saved_cursor.lock().expect("not poisoned").clone();
            let ahead = format!("{url}&cursor={cursor}");
            let waiting = format!("{ahead}&wait=60");
            for path in [&ahead, &waiting] {
                let reply = desk.get(path).await;
                assert_eq!(reply.json()["error"]["history_replaced"], true);
                refused(reply, 410, "CURSOR_EXPIRED");
            }
            // A stale read cannot rule out that its replica lags.
            let stale = desk.get(&format!("{ahead}&consistency=stale")).await.expect(200).json();
            assert_eq!(stale["changes"], json!([]));
            assert_eq!(text(&stale["cursor"]), cursor);
            let device = json!({"device_id": "dev_laptop", "device_name": "x",
                "platform": "linux", "client_version": "1"});
            desk.post("/sync/devices", device).await.expect(201);
            let body = json!({"share_id": desk.share, "device_id": "dev_laptop", "cursor": cursor});
            refused(desk.post("/sync/cursor", body).await, 422, "VALIDATION");
            // P2: other changes now have the positions that the cursor covers.
            folder("c").await.expect(201);
            folder("d").await.expect(201);
            refused(desk.get(&ahead).await, 410, "CURSOR_EXPIRED");
        });
    }
}
