//! Change notifications by WebSocket and server-sent events, over in-memory pipes.

use std::net::SocketAddr;

use api_http::serve::{ServeSettings, serve};
use axum::serve::Listener;
use futures_util::{SinkExt, StreamExt};
use node_base::Duration;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::sync::mpsc;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;

use super::files::{Desk, text};
use crate::fixture::run;

/// A listener that accepts the pipes sent to its channel.
struct Pipes(mpsc::Receiver<DuplexStream>);

impl Listener for Pipes {
    type Io = DuplexStream;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (DuplexStream, SocketAddr) {
        match self.0.recv().await {
            Some(pipe) => (pipe, SocketAddr::from(([127, 0, 0, 1], 1))),
            None => std::future::pending().await,
        }
    }

    fn local_addr(&self) -> std::io::Result<SocketAddr> {
        Ok(SocketAddr::from(([127, 0, 0, 1], 8000)))
    }
}

/// Starts a server, and returns the channel for connecting to it.
fn served(desk: &Desk) -> mpsc::Sender<DuplexStream> {
    served_by(desk, ServeSettings::default())
}

pub(super) fn served_by(desk: &Desk, settings: ServeSettings) -> mpsc::Sender<DuplexStream> {
    let (connect, pipes) = mpsc::channel(8);
    let world = desk.fixture.world.clone();
    let router = desk.fixture.router.clone();
    let served = serve(world, Pipes(pipes), None, router, settings, std::future::pending());
    desk.fixture.world.spawn(served);
    connect
}

struct Socket(WebSocketStream<DuplexStream>);

impl Socket {
    async fn open(to: &mpsc::Sender<DuplexStream>, path: &str) -> Self {
        let (near, far) = tokio::io::duplex(64 << 10);
        to.send(far).await.expect("it is served");
        let url = format!("ws://127.0.0.1:8000/api/v1{path}");
        let opened = tokio_tungstenite::client_async(url, near).await;
        Self(opened.expect("an upgrade").0)
    }

    async fn send(&mut self, frame: Value) {
        self.0.send(Message::text(frame.to_string())).await.expect("it is open");
    }

    /// Returns the next frame that is not a ping.
    async fn receive(&mut self) -> Message {
        loop {
            match self.0.next().await.expect("it is open").expect("it is open") {
                Message::Ping(_) => {}
                message => return message,
            }
        }
    }

    async fn receive_json(&mut self) -> Value {
        let message = self.receive().await;
        serde_json::from_str(message.to_text().expect("text")).expect("JSON")
    }

    /// Returns the close code.
    async fn closed(&mut self) -> u16 {
        match self.receive().await {
            Message::Close(Some(frame)) => frame.code.into(),
            other => panic!("not closed: {other:?}"),
        }
    }
}

#[test]
fn a_device_is_notified_of_changes_and_sync_preferences() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let to = served(&desk);
        let device = json!({"device_id": "dev_laptop", "device_name": "Laptop"});
        desk.post("/sync/devices", device).await.expect(201);
        let path = format!("/sync/ws/dev_laptop?token={}", desk.token);
        let mut socket = Socket::open(&to, &path).await;
        socket.send(json!({"type": "ping"})).await;
        assert_eq!(socket.receive_json().await, json!({"type": "pong"}));
        socket.send(json!({"type": "sing"})).await;
        assert_eq!(socket.receive_json().await["type"], "error");
        desk.post("/folders", json!({"share_id": desk.share, "name": "early"})).await.expect(201);
        socket.send(json!({"type": "subscribe"})).await;
        assert_eq!(socket.receive_json().await, json!({"type": "subscribed"}));
        assert_eq!(desk.fixture.state.metrics.websockets.get(), 1);
        desk.post("/folders", json!({"share_id": desk.share, "name": "late"})).await.expect(201);
        let event = socket.receive_json().await;
        assert_eq!(
            (&event["event_type"], &event["share_id"]),
            (&json!("change"), &json!(desk.share))
        );
        assert_eq!(event["data"]["name"], "late");
        let keep = json!({"share_id": desk.share, "mode": "selected", "folders": []});
        let path = "/sync/devices/dev_laptop/preferences";
        desk.fixture.call("PUT", &desk.token, path, Some(keep)).await.expect(200);
        assert_eq!(socket.receive_json().await["event_type"], "sync_preference_updated");
        desk.fixture.state.ops.stop_waiting();
        assert_eq!(socket.closed().await, 1001);
    });
}

#[test]
fn a_viewer_gets_events_only_for_subscribed_and_readable_shares() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let other = desk.share("other").await;
        let to = served(&desk);
        let mut socket = Socket::open(&to, &format!("/realtime/ws?token={}", desk.token)).await;
        assert_eq!(socket.receive_json().await["type"], "connected");
        socket.send(json!({"action": "subscribe", "share_id": desk.share})).await;
        assert_eq!(socket.receive_json().await["type"], "subscribed");
        desk.post("/folders", json!({"share_id": other, "name": "unseen"})).await.expect(201);
        let file = desk.file("a.txt", b"one").await;
        let event = socket.receive_json().await;
        assert_eq!(
            (&event["type"], &event["item"]["name"]),
            (&json!("file_created"), &json!("a.txt"))
        );
        let path = format!("/files/{}", text(&file["id"]));
        desk.fixture.call("DELETE", &desk.token, &path, None).await.expect(204);
        let event = socket.receive_json().await;
        assert_eq!((&event["type"], &event["item"]), (&json!("file_deleted"), &Value::Null));
        socket.send(json!({"action": "unsubscribe", "share_id": desk.share})).await;
        assert_eq!(socket.receive_json().await["type"], "unsubscribed");
        let bob = desk.fixture.token(desk.fixture.bob).await;
        let mut non_member = Socket::open(&to, &format!("/realtime/ws?token={bob}")).await;
        assert_eq!(non_member.receive_json().await["type"], "connected");
        non_member.send(json!({"action": "subscribe", "share_id": desk.share})).await;
        assert_eq!(
            non_member.receive_json().await["detail"],
            "The share does not exist, or you do not have access to it."
        );
    });
}

#[test]
fn a_bad_token_closes_with_4401_and_a_suspension_ends_what_was_open() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let to = served(&desk);
        for path in ["/realtime/ws", "/realtime/ws?token=nonsense", "/sync/ws/dev_x?token="] {
            assert_eq!(Socket::open(&to, path).await.closed().await, 4401, "{path}");
        }
        let mut socket = Socket::open(&to, &format!("/realtime/ws?token={}", desk.token)).await;
        assert_eq!(socket.receive_json().await["type"], "connected");
        let root = desk.fixture.token(desk.fixture.root).await;
        let path = format!("/admin/users/{}/suspend", desk.fixture.ann);
        desk.fixture.call("POST", &root, &path, None).await.expect(200);
        let before = desk.fixture.world.now();
        assert_eq!(socket.closed().await, 4403);
        assert!(desk.fixture.world.now().since(before) <= Duration::from_secs(31));
        desk.fixture.world.sleep(Duration::from_secs(1)).await;
        assert_eq!(desk.fixture.state.metrics.websockets.get(), 0);
    });
}

#[test]
fn a_socket_sends_no_change_after_its_token_expires() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, to) = (&desk.fixture, served(&desk));
        // A token lasts an hour, plus a minute of leeway for the issuer's clock.
        fixture.world.sleep(Duration::from_secs(3_650)).await;
        let mut socket = Socket::open(&to, &format!("/sync/ws/dev_x?token={}", desk.token)).await;
        socket.send(json!({"type": "subscribe"})).await;
        assert_eq!(socket.receive_json().await["type"], "subscribed");
        fixture.world.sleep(Duration::from_secs(12)).await;
        let folder = json!({"share_id": desk.share, "name": "too late"});
        let fresh = fixture.token(fixture.ann).await;
        fixture.call("POST", &fresh, "/folders", Some(folder)).await.expect(201);
        assert_eq!(socket.closed().await, 4401);
    });
}

#[test]
fn websockets_have_their_own_connection_limit() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let to = served_by(&desk, ServeSettings { connections_max: 1, ..ServeSettings::default() });
        let path = format!("/realtime/ws?token={}", desk.token);
        let mut first = Socket::open(&to, &path).await;
        assert_eq!(first.receive_json().await["type"], "connected");
        assert_eq!(Socket::open(&to, &path).await.closed().await, 1013, "the limit is one");
        drop(first);
        // The server notices the disconnect when it next sends.
        desk.fixture.world.sleep(Duration::from_secs(60)).await;
        let mut third = Socket::open(&to, &path).await;
        assert_eq!(third.receive_json().await["type"], "connected");
    });
}

#[test]
fn events_come_as_they_happen_and_the_connection_is_kept_alive() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let to = served(&desk);
        let (mut near, far) = tokio::io::duplex(64 << 10);
        to.send(far).await.expect("it is served");
        let head = format!(
            "GET /api/v1/sync/events?share_id={}&token={} HTTP/1.1\r\nhost: x\r\n\r\n",
            desk.share, desk.token
        );
        near.write_all(head.as_bytes()).await.expect("it is open");
        let mut read = String::new();
        for wanted in ["retry: 2000", ": nothing new", "event: change\ndata: {"] {
            while !read.contains(wanted) {
                let mut bytes = vec![0; 4_096];
                let count = near.read(&mut bytes).await.expect("it is open");
                assert!(count > 0, "{read}");
                read.push_str(&String::from_utf8_lossy(&bytes[..count]));
            }
            if wanted == ": nothing new" {
                let folder = json!({"share_id": desk.share, "name": "new"});
                desk.post("/folders", folder).await.expect(201);
            }
        }
        assert!(read.starts_with("HTTP/1.1 200"), "{read}");
        assert!(read.contains("\nid: "), "{read}");
        desk.get("/sync/events?share_id=nonsense").await.expect(422);
        desk.fixture.get("", "/sync/events?token=nonsense").await.expect(401);
    });
}
