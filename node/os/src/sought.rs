//! Whether a cluster looks for one of its nodes at an address.
//!
//! A leader goes on calling a node that does not answer, several times a second, and names it in
//! the first message of TLS (RFC 6066, section 3). So a machine that has lost all it knew can hear
//! that it was a node. Nothing is proved by then: it is a reason to refuse, and never one to trust.

use std::net::IpAddr;

use futures_util::{StreamExt, stream};
use node_base::{Duration, NodeId};
use rustls::server::Acceptor;
use tokio_rustls::LazyConfigAcceptor;

use crate::listen::Listener;
use crate::net::within;
use crate::tls::named;

/// Connections that are listened to at one time: some may say nothing.
const HEARD_MAX: usize = 64;

/// A call for a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Sought {
    /// Who is called.
    pub node: NodeId,
    /// Where the call comes from.
    pub by: IpAddr,
}

/// The first call for a node that comes within `limit`. Nobody is answered.
pub async fn sought(listener: Listener, limit: Duration) -> Option<Sought> {
    let connections = stream::repeat(&listener).then(Listener::accept);
    let heard = connections.map(|(stream, from)| async move {
        let begun = Box::pin(LazyConfigAcceptor::new(Acceptor::default(), stream)).await.ok()?;
        let whom = named(begun.client_hello().server_name()?)?;
        Some(Sought { node: whom.node, by: from.ip() })
    });
    let calls = heard.buffer_unordered(HEARD_MAX).filter_map(std::future::ready);
    within(limit, std::pin::pin!(calls).next()).await?
}
