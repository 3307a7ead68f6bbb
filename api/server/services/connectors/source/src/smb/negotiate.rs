//! Negotiates the protocol, with the offer of encryption that the `smb2` client leaves out.
//!
//! Without `SMB2_GLOBAL_CAP_ENCRYPTION` in the request (MS-SMB2 2.2.3), Samba and SMB 3.0 servers
//! do not encrypt. The bit is set in transit, so the hash that protects the handshake is computed
//! again from the bytes that were really exchanged.

use std::sync::{Arc, OnceLock};

use futures_util::future::BoxFuture;
use smb2::client::connection::Connection;
use smb2::crypto::kdf::PreauthHasher;
use smb2::transport::{ReceiveProgress, TcpTransport, TransportReceive, TransportSend};
use smb2::types::flags::Capabilities;

/// The low byte of the request's capabilities.
const CAPABILITIES_OFFSET: usize = 64 + 8;

#[derive(Clone)]
struct Transport(Arc<Handshake>);

/// A socket, and its first message in each direction.
struct Handshake {
    socket: TcpTransport,
    request: OnceLock<Vec<u8>>,
    response: OnceLock<Vec<u8>>,
}

pub(super) async fn negotiate(socket: TcpTransport, host: &str) -> smb2::Result<Connection> {
    let (request, response) = (OnceLock::new(), OnceLock::new());
    let handshake = Arc::new(Handshake { socket, request, response });
    let half = || Box::new(Transport(Arc::clone(&handshake)));
    let mut connection = Connection::from_transport(half(), half(), host);
    Box::pin(connection.negotiate()).await?;
    connection.with_preauth_hasher_mut(|hasher| {
        *hasher = PreauthHasher::new();
        for message in [&handshake.request, &handshake.response].into_iter().flat_map(OnceLock::get)
        {
            hasher.update(message);
        }
    });
    Ok(connection)
}

impl TransportSend for Transport {
    fn send<'a, 'b, 'f>(&'a self, data: &'b [u8]) -> BoxFuture<'f, smb2::Result<()>>
    where
        'a: 'f,
        'b: 'f,
    {
        let Handshake { socket, request, .. } = &*self.0;
        if request.get().is_some() {
            return socket.send(data);
        }
        let mut offer = data.to_vec();
        offer[CAPABILITIES_OFFSET] |= Capabilities::ENCRYPTION as u8;
        socket.send(request.get_or_init(|| offer))
    }
}

impl TransportReceive for Transport {
    fn receive<'a: 'f, 'f>(&'a self) -> BoxFuture<'f, smb2::Result<Vec<u8>>> {
        Box::pin(async move {
            let message = self.0.socket.receive().await?;
            self.0.response.get_or_init(|| message.clone());
            Ok(message)
        })
    }

    fn receive_progress(&self) -> Option<Arc<ReceiveProgress>> {
        self.0.socket.receive_progress()
    }
}
