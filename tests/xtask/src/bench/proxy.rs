//! A TCP and UDP proxy on loopback that counts bytes and delays them like a slow link.
//!
//! All connections share the link's rate in each direction, and a new connection waits one round
//! trip for its handshake. Slow start, loss and packet headers are not modelled.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};

use crate::failure::Failure;

/// The most bytes that are delayed as one piece.
const PIECE_BYTES: usize = 16 << 10;
/// The most pieces in flight in one direction of a connection.
const PIECES_MAX: usize = 4_096;
/// A sender is not read while the link has this much to transmit.
const QUEUE_MAX: Duration = Duration::from_millis(20);
/// How often a thread that waits for datagrams checks whether the proxy has stopped.
const STOP_INTERVAL: Duration = Duration::from_millis(200);

/// A datagram with its arrival time, the socket that sends it on, and its destination.
type Datagram = (Instant, Vec<u8>, Arc<UdpSocket>, SocketAddr);

#[derive(Clone, Copy)]
pub(crate) struct Link {
    pub(crate) round_trip: Duration,
    /// In each direction.
    pub(crate) bits_per_second: f64,
}

/// One direction of the link.
struct Lane {
    link: Link,
    /// When everything accepted so far has been transmitted.
    free_at: Mutex<Instant>,
    bytes: AtomicU64,
}

impl Lane {
    fn new(link: Link) -> Self {
        Self { link, free_at: Mutex::new(Instant::now()), bytes: AtomicU64::new(0) }
    }

    /// Queues bytes at `now`, and returns when the last of them has been transmitted.
    fn transmit(&self, bytes: usize, now: Instant) -> Instant {
        self.bytes.fetch_add(bytes as u64, Ordering::Relaxed);
        let duration = Duration::from_secs_f64(bytes as f64 * 8.0 / self.link.bits_per_second);
        let mut free_at = self.free_at.lock().expect("no thread panics with the lock");
        *free_at = now.max(*free_at) + duration;
        *free_at
    }

    /// Copies one direction of a connection until either side closes it.
    fn relay(&self, mut from: &TcpStream, mut to: &TcpStream) {
        let (queue, pieces) = mpsc::sync_channel::<(Instant, Vec<u8>)>(PIECES_MAX);
        std::thread::scope(|scope| {
            scope.spawn(move || {
                for (arrival, piece) in pieces {
                    std::thread::sleep(arrival.saturating_duration_since(Instant::now()));
                    if to.write_all(&piece).is_err() {
                        break;
                    }
                }
                // This fails only if the receiver has already closed the connection.
                let _ = to.shutdown(Shutdown::Write);
            });
            let mut buffer = [0; PIECE_BYTES];
            while let Ok(count @ 1..) = from.read(&mut buffer) {
                let sent = self.transmit(count, Instant::now());
                let arrival = sent + self.link.round_trip / 2;
                if queue.send((arrival, buffer[..count].to_vec())).is_err() {
                    break;
                }
                std::thread::sleep(sent.saturating_duration_since(Instant::now() + QUEUE_MAX));
            }
            drop(queue);
        });
    }
}

struct State {
    up: Lane,
    down: Lane,
    is_stopped: AtomicBool,
}

impl State {
    fn serve(&self, client: &TcpStream, server_port: u16) -> io::Result<()> {
        std::thread::sleep(self.up.link.round_trip);
        let server = TcpStream::connect((Ipv4Addr::LOCALHOST, server_port))?;
        client.set_nodelay(true)?;
        server.set_nodelay(true)?;
        std::thread::scope(|scope| {
            scope.spawn(|| self.up.relay(client, &server));
            self.down.relay(&server, client);
        });
        Ok(())
    }

    /// Delays the datagrams that `from` receives until the proxy stops. `route` returns the
    /// outgoing socket and the destination for a sender.
    fn relay_datagrams(
        &self,
        lane: &Lane,
        from: &UdpSocket,
        mut route: impl FnMut(SocketAddr) -> io::Result<(Arc<UdpSocket>, SocketAddr)>,
    ) -> io::Result<()> {
        from.set_read_timeout(Some(STOP_INTERVAL))?;
        let (queue, datagrams) = mpsc::sync_channel::<Datagram>(PIECES_MAX);
        std::thread::spawn(move || {
            for (arrival, datagram, socket, destination) in datagrams {
                std::thread::sleep(arrival.saturating_duration_since(Instant::now()));
                // The receiver may be restarting, and senders expect loss.
                let _ = socket.send_to(&datagram, destination);
            }
        });
        let mut buffer = vec![0; usize::from(u16::MAX)];
        while !self.is_stopped.load(Ordering::SeqCst) {
            let Ok((count, sender)) = from.recv_from(&mut buffer) else { continue };
            let arrival = lane.transmit(count, Instant::now()) + lane.link.round_trip / 2;
            let (socket, destination) = route(sender)?;
            // A full queue drops the datagram, as a router does.
            let _ = queue.try_send((arrival, buffer[..count].to_vec(), socket, destination));
        }
        Ok(())
    }

    /// Gives each sender its own socket towards the server, so that replies find their way back.
    fn serve_udp(self: &Arc<Self>, front: &Arc<UdpSocket>, server_port: u16) -> io::Result<()> {
        let mut sockets: BTreeMap<SocketAddr, Arc<UdpSocket>> = BTreeMap::new();
        let server = SocketAddr::from((Ipv4Addr::LOCALHOST, server_port));
        self.relay_datagrams(&self.up, front, |client| {
            if let Some(socket) = sockets.get(&client) {
                return Ok((Arc::clone(socket), server));
            }
            let socket = Arc::new(UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?);
            sockets.insert(client, Arc::clone(&socket));
            let (state, front, back) = (Arc::clone(self), Arc::clone(front), Arc::clone(&socket));
            std::thread::spawn(move || {
                state.relay_datagrams(&state.down, &back, |_| Ok((Arc::clone(&front), client)))
            });
            Ok((socket, server))
        })
    }
}

/// Stops accepting connections when dropped.
pub(crate) struct Proxy {
    pub(crate) port: u16,
    state: Arc<State>,
}

impl Proxy {
    /// Starts a proxy to a port on loopback.
    pub(crate) fn start(server_port: u16, link: Link) -> Result<Self, Failure> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0));
        let listener = listener.map_err(Failure::io("starting the proxy"))?;
        let port = listener.local_addr().map_err(Failure::io("starting the proxy"))?.port();
        let (up, down) = (Lane::new(link), Lane::new(link));
        let state = Arc::new(State { up, down, is_stopped: AtomicBool::new(false) });
        let proxy = Self { port, state: Arc::clone(&state) };
        std::thread::spawn(move || {
            for client in listener.incoming().map_while(Result::ok) {
                if state.is_stopped.load(Ordering::SeqCst) {
                    break;
                }
                let state = Arc::clone(&state);
                std::thread::spawn(move || {
                    // The client learns of a server that is down from its closed connection.
                    if let Err(error) = state.serve(&client, server_port)
                        && error.kind() != io::ErrorKind::ConnectionRefused
                    {
                        eprintln!("the proxy dropped a connection: {error}");
                    }
                });
            }
        });
        Ok(proxy)
    }

    /// Like [`Self::start`], and also relays UDP on the same port numbers, as nodes need it.
    pub(crate) fn start_with_udp(server_port: u16, link: Link) -> Result<Self, Failure> {
        let proxy = Self::start(server_port, link)?;
        let front = UdpSocket::bind((Ipv4Addr::LOCALHOST, proxy.port));
        let front = Arc::new(front.map_err(Failure::io("starting the proxy"))?);
        let state = Arc::clone(&proxy.state);
        std::thread::spawn(move || {
            if let Err(error) = state.serve_udp(&front, server_port) {
                eprintln!("the proxy stopped relaying UDP: {error}");
            }
        });
        Ok(proxy)
    }

    /// Returns the bytes towards the server and towards the client since the previous call.
    pub(crate) fn take_counts(&self) -> [u64; 2] {
        [&self.state.up, &self.state.down].map(|lane| lane.bytes.swap(0, Ordering::Relaxed))
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.state.is_stopped.store(true, Ordering::SeqCst);
        // The connection wakes the accepting thread, unless that has already ended.
        let _ = TcpStream::connect((Ipv4Addr::LOCALHOST, self.port));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_queue_behind_each_other() {
        let lane = Lane::new(Link { round_trip: Duration::ZERO, bits_per_second: 8_000.0 });
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        assert_eq!(lane.transmit(1_000, at(0)), at(1));
        assert_eq!(lane.transmit(2_000, at(0)), at(3));
        assert_eq!(lane.transmit(1_000, at(10)), at(11), "idle time is not saved up");
    }

    #[test]
    fn bytes_are_relayed_and_counted() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let link = Link { round_trip: Duration::from_millis(2), bits_per_second: 1e9 };
        let proxy = Proxy::start(listener.local_addr().unwrap().port(), link).unwrap();
        let mut client = TcpStream::connect((Ipv4Addr::LOCALHOST, proxy.port)).unwrap();
        client.write_all(b"request").unwrap();
        client.shutdown(Shutdown::Write).unwrap();
        let (mut server, _) = listener.accept().unwrap();
        assert_eq!(io::read_to_string(&server).unwrap(), "request");
        server.write_all(b"ok").unwrap();
        drop(server);
        assert_eq!(io::read_to_string(&client).unwrap(), "ok");
        assert_eq!((proxy.take_counts(), proxy.take_counts()), ([7, 2], [0, 0]));
    }

    #[test]
    fn a_reply_to_a_datagram_reaches_its_sender() {
        let [server, first, second] = [(); 3].map(|()| {
            let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
            socket.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
            socket
        });
        let link = Link { round_trip: Duration::from_millis(2), bits_per_second: 1e9 };
        let proxy = Proxy::start_with_udp(server.local_addr().unwrap().port(), link).unwrap();
        let front = SocketAddr::from((Ipv4Addr::LOCALHOST, proxy.port));
        let mut byte = [0];
        for (client, request) in [(&first, 1), (&second, 2), (&first, 3)] {
            client.send_to(&[request], front).unwrap();
            let (_, sender) = server.recv_from(&mut byte).unwrap();
            server.send_to(&[byte[0] * 10], sender).unwrap();
            assert_eq!((client.recv_from(&mut byte).unwrap(), byte), ((1, front), [request * 10]));
        }
    }
}
