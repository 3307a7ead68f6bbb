//! Two of quinn's endpoints: bytes there and a byte back, or the other way round.

use std::net::UdpSocket;
use std::sync::Arc;

use bytes::Bytes;
use node_world::Class;
use quinn::{
    ClientConfig, Connection, Endpoint, EndpointConfig, RecvStream, Runtime as _, ServerConfig,
    TokioRuntime,
};
use rustls::RootCertStore;
use rustls::pki_types::PrivatePkcs8KeyDer;
use tokio::runtime::Runtime;

use crate::socket::FewAtOnce;
use crate::{Ends, MESSAGE, Way, anywhere, rate, settings};

const NAME: &str = "localhost";
/// Pieces that are read at once.
const PIECES: usize = 32;

pub(crate) struct Pair {
    connection: Connection,
    _ends: [Endpoint; 2],
}

fn endpoint(runtime: &Runtime, server: Option<ServerConfig>) -> Endpoint {
    let _runtime = runtime.enter();
    let socket = UdpSocket::bind(anywhere()).expect("a port is free");
    // The machine may allow smaller ones.
    let _ = rustix::net::sockopt::set_socket_recv_buffer_size(&socket, settings::SOCKET_BUFFER);
    let _ = rustix::net::sockopt::set_socket_send_buffer_size(&socket, settings::SOCKET_BUFFER);
    let mut config = EndpointConfig::default();
    config.max_udp_payload_size(settings::PACKET_MAX).expect("the protocol has larger ones");
    let socket = TokioRuntime.wrap_udp_socket(socket).expect("a socket can be polled");
    let (socket, runtime) = (Arc::new(FewAtOnce(socket)), Arc::new(TokioRuntime));
    Endpoint::new_with_abstract_socket(config, server, socket, runtime).expect("it is bound")
}

impl Pair {
    pub(crate) fn connect(ends: &Ends) -> Self {
        // A second choice of the provider is refused, and is the same.
        let _ = rustls::crypto::ring::default_provider().install_default();
        let own = rcgen::generate_simple_self_signed([NAME.to_owned()]).expect("entropy");
        let key = PrivatePkcs8KeyDer::from(own.signing_key.serialize_der()).into();
        let certificate = own.cert.der().clone();
        let server = ServerConfig::with_single_cert(vec![certificate.clone()], key);
        let mut server = server.expect("the key is of the certificate");
        server.transport_config(settings::transport(Class::ShardForeground, anywhere().ip()));
        let mut roots = RootCertStore::empty();
        roots.add(certificate).expect("it is a certificate");
        let client = ClientConfig::with_root_certificates(Arc::new(roots));
        let mut client = client.expect("a store with a certificate in it");
        client.transport_config(settings::transport(Class::ShardForeground, anywhere().ip()));

        let answers = endpoint(&ends.answers, Some(server));
        let asks = endpoint(&ends.asks, None);
        ends.answers.spawn(serve(answers.clone()));
        let address = answers.local_addr().expect("it is bound");
        let connecting = async { asks.connect_with(client, address, NAME).expect("valid").await };
        let connection = ends.asks.block_on(connecting).expect("the other end answers");
        Self { connection, _ends: [asks, answers] }
    }

    pub(crate) fn rate(&self, ends: &Ends, way: Way, messages: usize) -> f64 {
        let (asked, told) = if way == Way::Write { (MESSAGE, 1) } else { (1, MESSAGE) };
        let (connection, request) = (self.connection.clone(), Bytes::from(vec![7; asked]));
        let exchange = move || {
            let (connection, request) = (connection.clone(), request.clone());
            async move {
                let (mut send, mut receive) = connection.open_bi().await.expect("it is open");
                send.write_chunk(request).await.expect("the other end reads");
                send.finish().expect("it was not before");
                assert_eq!(drain(&mut receive).await, told);
            }
        };
        ends.asks.block_on(rate(messages, exchange))
    }
}

async fn serve(endpoint: Endpoint) {
    let message = Bytes::from(vec![7; MESSAGE]);
    let incoming = endpoint.accept().await.expect("somebody comes");
    let connection = incoming.await.expect("the certificate is believed");
    while let Ok((mut send, mut receive)) = connection.accept_bi().await {
        let message = message.clone();
        tokio::spawn(async move {
            let is_whole = drain(&mut receive).await == MESSAGE;
            let reply = if is_whole { message.slice(..1) } else { message };
            send.write_chunk(reply).await.expect("the other end reads");
            send.finish().expect("it was not before");
        });
    }
}

/// Reads all there is, and how much that was.
async fn drain(stream: &mut RecvStream) -> usize {
    let (mut some, mut length) = ([const { Bytes::new() }; PIECES], 0);
    while let Some(count) = stream.read_chunks(&mut some).await.expect("nothing breaks") {
        length += some[..count].iter().map(Bytes::len).sum::<usize>();
    }
    length
}
