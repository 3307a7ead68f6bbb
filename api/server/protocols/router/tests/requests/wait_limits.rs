//! Limits on waiting connections, through a listener.

use api_http::serve::ServeSettings;
use node_base::Duration;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::sync::mpsc;

use super::files::Desk;
use super::realtime::served_by;
use crate::fixture::run;

const POLL: &str = "/sync/changes?cursor=latest&wait=60";
const EVENTS: &str = "/sync/events";
const SOCKET: &str = "/realtime/ws";

struct Server {
    desk: Desk,
    listener: mpsc::Sender<DuplexStream>,
}

impl Server {
    fn new(desk: Desk, settings: ServeSettings) -> Self {
        Self { listener: served_by(&desk, settings), desk }
    }

    /// Sends a request on a new connection. Returns the connection and the start of the response in
    /// lower case, which is empty if the request is waiting.
    async fn get(&self, token: &str, path: &str) -> (DuplexStream, String) {
        let (mut client, server) = tokio::io::duplex(64 << 10);
        self.listener.send(server).await.expect("it listens");
        let upgrade = match path {
            SOCKET => {
                "connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\n\
                 sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n"
            }
            _ => "",
        };
        let head = format!(
            "GET /api/v1{path} HTTP/1.1\r\nhost: x\r\nauthorization: Bearer {token}\r\n\
             {upgrade}\r\n"
        );
        client.write_all(head.as_bytes()).await.expect("it is open");
        let mut bytes = vec![0; 4_096];
        let read =
            self.desk.fixture.world.within(Duration::from_millis(500), client.read(&mut bytes));
        let length = read.await.map_or(0, |length| length.expect("it is open"));
        (client, String::from_utf8_lossy(&bytes[..length]).to_lowercase())
    }

    /// Expects the status, or no response yet without one. Returns the open connection.
    async fn expect(&self, token: &str, path: &str, status: Option<u16>) -> DuplexStream {
        let (connection, response) = self.get(token, path).await;
        let got = response.split(' ').nth(1).and_then(|status| status.parse().ok());
        assert_eq!(got, status, "{path}: {response}");
        if matches!(status, Some(429 | 503)) {
            assert!(response.contains("\r\nretry-after: 5\r\n"), "{response}");
            assert!(response.contains("\r\nconnection: close\r\n"), "{response}");
        }
        connection
    }
}

#[test]
fn polls_that_reach_the_nodes_limit_leave_room_for_other_requests() {
    run(|fixture| async move {
        let settings = ServeSettings { connections_max: 5, ..ServeSettings::default() };
        let server = Server::new(Desk::new(fixture).await, settings);
        let token = &server.desk.token;
        let mut open = vec![server.expect(token, EVENTS, Some(200)).await];
        for _ in 0..3 {
            open.push(server.expect(token, POLL, None).await);
        }
        // These clients keep their ends open, and still hold no connection slot.
        let mut refused = Vec::new();
        for path in [POLL, EVENTS, POLL] {
            refused.push(server.expect(token, path, Some(503)).await);
        }
        server.expect(token, "/ready", Some(200)).await;
        server.expect(token, "/sync/changes?cursor=latest", Some(200)).await;
        for closed in [0, 1] {
            drop(open.remove(0));
            server.desk.fixture.world.sleep(Duration::from_millis(100)).await;
            open.push(server.expect(token, POLL, None).await);
            assert_eq!(server.desk.fixture.state.ops.feed().wait_stats().waiting, 4, "{closed}");
        }
    });
}

#[test]
fn one_users_polls_streams_and_sockets_count_together() {
    run(|fixture| async move {
        let settings = ServeSettings { waiting_per_user_max: 3, ..ServeSettings::default() };
        let server = Server::new(Desk::new(fixture).await, settings);
        let (desk, token) = (&server.desk, &server.desk.token);
        desk.post("/folders", json!({"share_id": desk.share, "name": "a"})).await.expect(201);
        let _poll = server.expect(token, POLL, None).await;
        let _events = server.expect(token, EVENTS, Some(200)).await;
        let socket = server.expect(token, SOCKET, Some(101)).await;
        for path in [POLL, EVENTS, SOCKET] {
            server.expect(token, path, Some(429)).await;
        }
        let bob = desk.fixture.token(desk.fixture.bob).await;
        let _bobs = server.expect(&bob, POLL, None).await;
        // A poll that need not wait is served.
        server.expect(token, "/sync/changes?wait=60", Some(200)).await;
        drop(socket);
        desk.fixture.world.sleep(Duration::from_millis(100)).await;
        server.expect(token, POLL, None).await;
    });
}
