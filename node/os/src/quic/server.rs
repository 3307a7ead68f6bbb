//! Receiving: whoever proved to be a node, a stream a message.

use std::sync::Arc;

use node_base::limits::MESSAGE_MAX;
use node_base::{Duration, NodeId};
use node_world::{Class, Credentials, NetError};
use quinn::{Connection, Endpoint, Incoming, RecvStream, SendStream, ServerConfig};
use rustls::pki_types::CertificateDer;
use tokio::sync::{Semaphore, watch};

use super::frame::{FrameError, Request, body, write_reply};
use super::{ENDING, REFUSED, settings};
use crate::arrivals::Arrival;
use crate::net::{Shared, within};
use crate::tls::{Refused, Shown, node_of};

/// How long the other end may take to say who it is.
const HANDSHAKE_MAX: Duration = settings::IDLE_MAX;
/// Kibibytes of messages that one connection has in memory before they are whole.
const ROOM_KIB: usize = 64 << 10;
/// How long a connection is heard: its peer makes a new one after a day, and shows its certificate
/// as it is then.
const AGE_MAX: Duration = Duration::from_secs(25 * 3_600);
/// The head of a message follows the opening of its stream.
const HEAD_MAX: Duration = Duration::from_secs(10);

const _: () = assert!(MESSAGE_MAX >> 10 < ROOM_KIB, "there is room for every message");

fn config(shown: &Shown) -> ServerConfig {
    let mut config = ServerConfig::with_crypto(shown.quic_server.clone());
    config.max_incoming(settings::INCOMING_MAX);
    // A node stays where it is.
    config.migration(false);
    config
}

/// Takes connections, from when this node is certified until the endpoint is closed.
#[expect(clippy::disallowed_methods, reason = "this is what World's net is made of")]
pub(super) fn start(shared: &Arc<Shared>, endpoint: &Endpoint) {
    let (mut certified, certifying) = (shared.keychain.watch(), endpoint.clone());
    let (configs, latest) = watch::channel(None);
    tokio::spawn(async move {
        while certified.changed().await.is_ok() {
            let config = certified.borrow_and_update().as_deref().map(config);
            configs.send_replace(config.clone());
            certifying.set_server_config(config);
        }
    });
    let (shared, endpoint) = (Arc::clone(shared), endpoint.clone());
    tokio::spawn(async move {
        while let Some(incoming) = endpoint.accept().await {
            if !incoming.remote_address_validated() {
                // Who is where it says comes again with a token; others cost nothing.
                let _ = incoming.retry();
                continue;
            }
            if endpoint.open_connections() > settings::CONNECTIONS_MAX {
                incoming.refuse();
                continue;
            }
            let Some(mut config) = latest.borrow().clone() else { continue };
            let from = incoming.remote_address();
            let arrival = shared.arrivals.enter(from.ip());
            config.transport_config(settings::transport(Class::ShardForeground, from.ip()));
            tokio::spawn(take(Arc::clone(&shared), incoming, Arc::new(config), arrival));
        }
    });
}

/// One connection, until it ends.
#[expect(clippy::disallowed_methods, reason = "this is what World's net is made of")]
async fn take(
    shared: Arc<Shared>,
    incoming: Incoming,
    config: Arc<ServerConfig>,
    mut arrival: Arrival,
) {
    let from = incoming.remote_address();
    let making = within(HANDSHAKE_MAX, async { incoming.accept_with(config)?.await });
    let made = tokio::select! {
        biased;
        made = making => made.ok_or(Refused::Silent),
        () = arrival.lost() => Err(Refused::Crowd),
    };
    drop(arrival);
    let connection = match made {
        Ok(Ok(connection)) => connection,
        Ok(Err(error)) => {
            // A certificate that was refused is logged by who looked at it.
            tracing::debug!(%from, %error, "a connection ended while it was made");
            return;
        }
        Err(why) => return shared.keychain.refusals.note(&from, why),
    };
    let Some(node) = resident(&connection) else {
        shared.keychain.refusals.note(&from, Refused::NoCertificate);
        connection.close(REFUSED, Refused::NoCertificate.to_string().as_bytes());
        return;
    };
    let room = Arc::new(Semaphore::new(ROOM_KIB));
    let taking = async {
        while let Ok((send, receive)) = connection.accept_bi().await {
            let (shared, room) = (Arc::clone(&shared), Arc::clone(&room));
            tokio::spawn(async move {
                if let Err(error) = answer(&shared, node, send, receive, &room).await {
                    tracing::debug!(%node, %error, "a message about shards was broken off");
                }
            });
        }
    };
    if within(AGE_MAX, taking).await.is_none() {
        connection.close(ENDING, b"it is time to show a certificate again");
    }
}

/// Which node proved to be at the other end.
fn resident(connection: &Connection) -> Option<NodeId> {
    let chain = connection.peer_identity()?.downcast::<Vec<CertificateDer<'static>>>().ok()?;
    node_of(Some(&chain))
}

async fn answer(
    shared: &Shared,
    from: NodeId,
    mut send: SendStream,
    mut receive: RecvStream,
    room: &Semaphore,
) -> Result<(), FrameError> {
    let read = async {
        let request = Request::read(&mut receive).await?;
        let is_shards = matches!(request.class, Class::ShardForeground | Class::ShardBackground);
        if is_shards { Ok(request) } else { Err(FrameError::Unknown) }
    };
    let request = match within(HEAD_MAX, read).await.unwrap_or(Err(FrameError::Silent)) {
        Ok(request) => request,
        Err(error) => {
            let Some(refusal) = error.refusal() else { return Err(error) };
            shared.keychain.cannot_read(from, &error);
            return write_reply(&mut send, Err(refusal)).await;
        }
    };
    let handled = async {
        shared.admit(from, request.to, request.class, request.at)?;
        let kib = u32::try_from(request.len.div_ceil(1 << 10)).unwrap_or(u32::MAX);
        // The semaphore is never closed.
        let taken = room.acquire_many(kib).await;
        let body = body(&mut receive, request.len, &shared.buffers).await;
        drop(taken);
        let body = body.map_err(|error| {
            if matches!(error, FrameError::TooLong) {
                shared.keychain.cannot_read(from, &error);
            }
            NetError::Unreachable(error.to_string())
        })?;
        shared.handle_in_pieces(from, request.class, body).await
    };
    let gone = send.stopped();
    let reply = tokio::select! {
        // Nobody waits for the reply any more.
        _ = gone => return Ok(()),
        reply = within(request.limit, handled) => reply.unwrap_or(Err(NetError::Elapsed)),
    };
    write_reply(&mut send, reply).await?;
    // The other end may begin another one in the place of this.
    drop(receive);
    // Whoever wants no more of the reply says so while it is sent. The stream is reset then, as it
    // is dropped.
    let _ = send.stopped().await;
    Ok(())
}
