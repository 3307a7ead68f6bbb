//! Frames of shards that no node of this version sends: each is refused with a reason and counted,
//! and the next message is handled.

use node_base::{Timestamp, sha256};
use node_os::RealWorld;
use quinn::crypto::rustls::QuicClientConfig;
use quinn::{ClientConfig, Connection, Endpoint};

use crate::cluster::{LONG, anywhere, by_hand, echo, name, refusals};

/// Connects by hand as node 1.
async fn connect(node: &RealWorld) -> (Endpoint, Connection) {
    let mut tls = by_hand(&node.world, Some(node.world.wall()));
    tls.alpn_protocols = vec![b"scaidrive-shards/1".to_vec()];
    let config = QuicClientConfig::try_from(tls).expect("TLS 1.3");
    let endpoint = Endpoint::client(anywhere()).expect("a port");
    let config = ClientConfig::new(std::sync::Arc::new(config));
    let connecting = endpoint.connect_with(config, node.address, &name(2)).expect("a name");
    let connection = connecting.await.expect("it is node 1 to all appearances");
    (endpoint, connection)
}

/// What stands before a request for node 2.
#[derive(Clone, Copy)]
struct Head {
    version: u8,
    class: u8,
    to: u64,
    at: Timestamp,
    len: u32,
}

impl Head {
    fn encode(self) -> Vec<u8> {
        let mut bytes = vec![self.version, self.class];
        bytes.extend(self.to.to_le_bytes());
        bytes.extend(self.at.millis().to_le_bytes());
        bytes.extend(10_000_u32.to_le_bytes());
        bytes.extend(self.len.to_le_bytes());
        bytes
    }
}

/// Sends bytes on a stream of their own; the kind of the reply and what it says, where one comes.
async fn say(connection: &Connection, bytes: &[u8]) -> Option<(u8, String)> {
    let (mut send, mut receive) = connection.open_bi().await.expect("the connection stays");
    // Whoever has read enough may stop the rest, and still answers.
    let _ = send.write_all(bytes).await;
    let _ = send.finish();
    let reply = receive.read_to_end(10_000).await.ok().filter(|reply| reply.len() >= 13)?;
    Some((reply[0], String::from_utf8_lossy(&reply[13..]).into_owned()))
}

#[tokio::test]
async fn a_frame_that_no_node_would_send_is_refused_with_a_reason_and_counted() {
    let node = echo(2, anywhere()).expect("a free port");
    let (_endpoint, connection) = connect(&node).await;
    let now = node.world.wall();
    let good = Head { version: 1, class: 2, to: 2, at: now, len: 1 };
    let two_hours_late = Timestamp::from_millis(now.millis() - 7_200_000);
    let frames = [
        (
            Head { version: 2, ..good },
            "the message has version 2, but this node supports only version 1",
        ),
        (Head { class: 9, ..good }, "the message type is unknown"),
        // The agreement has its own way.
        (Head { class: 0, ..good }, "type is unknown"),
        (Head { len: u32::MAX, ..good }, "too long"),
        (Head { len: 0, ..good }, ""),
        (Head { len: 9, ..good }, "ended early"),
        (Head { to: 3, ..good }, "another node has this address"),
        (Head { at: two_hours_late, ..good }, "clock differs by -7"),
    ];
    for (head, word) in frames {
        let said = say(&connection, &[&head.encode()[..], b"x"].concat()).await;
        let (kind, why) = said.expect("it is told");
        assert!(why.contains(word), "'{word}' is not in '{why}'");
        assert_eq!(kind == 0, word.is_empty(), "{why}");
    }
    assert_eq!((refusals(&node.world, "unreadable"), refusals(&node.world, "clock")), (4, 1));
    let said = say(&connection, &[&good.encode()[..], b"x"].concat()).await;
    assert_eq!(said, Some((0, "x".to_owned())));
}

#[tokio::test]
async fn noise_in_frames_ends_no_connection() {
    let node = echo(2, anywhere()).expect("a free port");
    let (_endpoint, connection) = connect(&node).await;
    let good = Head { version: 1, class: 3, to: 2, at: node.world.wall(), len: 4 }.encode();
    let frame = [&good[..], b"noise"].concat();
    for round in 0..300_u32 {
        let chance = sha256(&round.to_le_bytes()).0;
        let mut bytes = frame.clone();
        let at = usize::from(chance[0]) % bytes.len();
        bytes[at] = chance[1];
        bytes.truncate(usize::from(chance[2]) % 64);
        let said = node.world.within(LONG, say(&connection, &bytes)).await;
        assert!(said.is_ok(), "{bytes:?} is neither answered nor given up");
    }
    let said = say(&connection, &frame[..frame.len() - 1]).await;
    assert_eq!(said, Some((0, "nois".to_owned())));
}
