//! How QUIC is set, each with its reason. The figures are of two cores and the loopback device,
//! both ends in one process; with plain TCP's CPU time as 1, the defaults cost 6.9.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};
use std::sync::Arc;

use node_base::Duration;
use node_base::limits::MESSAGE_MAX;
use node_world::Class;
use quinn::VarInt;
use quinn::{AckFrequencyConfig, IdleTimeout, MtuDiscoveryConfig, TransportConfig};

use super::congestion::{self, LOCAL_WINDOW_MIN};

/// How much of one message may be on its way unread: a chunk, so that none of any size stops and
/// waits for a window to open.
const STREAM_WINDOW: u32 = 8 << 20;
/// And of all messages of a connection. It is what a peer that sends and a reader that stalls can
/// make this node keep.
const FOREGROUND_WINDOW: u32 = 64 << 20;
/// Work that nobody waits for has less on its way: what is sent already is ahead of what somebody
/// waits for, on whatever line the two share.
const BACKGROUND_WINDOW: u32 = 8 << 20;
/// Messages at once on one connection; more wait at the sender.
const MESSAGES_MAX: u32 = 256;
/// An idle connection is kept, so that a read does not begin with a handshake; a dead one is found
/// out in this time, well below what repair waits for.
const KEEP_ALIVE: Duration = Duration::from_secs(3);
pub(super) const IDLE_MAX: Duration = Duration::from_secs(10);
/// What is received before it is acknowledged, where nothing is lost: 20 of Ethernet's packets. Of
/// all settings this saved most time: from 0.20 to 0.31 of TCP's throughput.
const ACKNOWLEDGED_BYTES: u32 = 20 * PACKET_OF_ETHERNET as u32;
const _: () = assert!(4 * ACKNOWLEDGED_BYTES as u64 <= LOCAL_WINDOW_MIN, "several per window");
/// How long fewer packets wait for their acknowledgement. A small window stalls for this long, and
/// the timeout for a lost last packet includes it. The default is 25 ms.
const ACK_DELAY_MAX: Duration = Duration::from_millis(1);
/// A gap is reported at once after this many packets: one less than the sender's loss threshold.
const REORDERED: u32 = 2;
/// The largest packet that is tried and taken, in bytes behind the headers of IP and UDP. The
/// library hands ten to the machine at once, which takes 65,507 bytes and no more. On loopback this
/// saves a fifth of what an upload to three nodes costs.
pub(super) const PACKET_MAX: u16 = 6_500;
const _: () = assert!(10 * PACKET_MAX as u32 <= 65_507, "ten of them are taken at once");
/// What is tried where the machine does not say what the way carries.
const PACKET_OF_ETHERNET: u16 = 1_452;
/// What every way carries, by the protocol.
const PACKET_MIN: u16 = 1_200;
/// The headers of IPv6 and UDP.
const HEADERS: u32 = 48;
/// The machine's buffers: a burst of a whole window's packets must find room while the other core
/// is busy. The machine may allow less.
pub(super) const SOCKET_BUFFER: usize = 8 << 20;
/// Packets of others that begin a connection and were not looked at yet; more are dropped.
pub(super) const INCOMING_MAX: usize = 256;
/// Connections in all: nodes at one time, each with two classes, some of them twice.
pub(super) const CONNECTIONS_MAX: usize = 1_024;

const _: () = assert!(MESSAGE_MAX < FOREGROUND_WINDOW as usize, "a message never fills a window");

/// The largest packet that may get to an address, as far as this machine knows.
fn packet_to(address: IpAddr) -> u16 {
    let address = address.to_canonical();
    let mtu = || {
        let any = if address.is_ipv4() {
            IpAddr::from(Ipv4Addr::UNSPECIFIED)
        } else {
            IpAddr::from(Ipv6Addr::UNSPECIFIED)
        };
        let socket = UdpSocket::bind((any, 0)).ok()?;
        // Nothing is sent; the machine only chooses the way.
        socket.connect((address, 1)).ok()?;
        mtu_of(&socket, address)
    };
    let packet = mtu().and_then(|mtu| u16::try_from(mtu.saturating_sub(HEADERS)).ok());
    packet.unwrap_or(PACKET_OF_ETHERNET).clamp(PACKET_MIN, PACKET_MAX)
}

#[cfg(target_os = "linux")]
fn mtu_of(socket: &UdpSocket, address: IpAddr) -> Option<u32> {
    use rustix::net::sockopt::{ip_mtu, ipv6_mtu};
    if address.is_ipv4() { ip_mtu(socket).ok() } else { ipv6_mtu(socket).ok() }
}

#[cfg(not(target_os = "linux"))]
fn mtu_of(_: &UdpSocket, _: IpAddr) -> Option<u32> {
    None
}

/// The transport of one class to an address, as the sender of requests sets it; replies go by the
/// same limits.
pub(super) fn transport(class: Class, to: IpAddr) -> Arc<TransportConfig> {
    let packet = packet_to(to);
    let window = match class {
        Class::ShardBackground => BACKGROUND_WINDOW,
        Class::Consensus | Class::Control | Class::ShardForeground => FOREGROUND_WINDOW,
    };
    let mut acknowledging = AckFrequencyConfig::default();
    acknowledging
        .ack_eliciting_threshold(VarInt::from_u32(ACKNOWLEDGED_BYTES / u32::from(packet)))
        .max_ack_delay(Some(ACK_DELAY_MAX))
        .reordering_threshold(VarInt::from_u32(REORDERED));
    let mut mtu = MtuDiscoveryConfig::default();
    mtu.upper_bound(packet);
    let mut config = TransportConfig::default();
    config
        .stream_receive_window(VarInt::from_u32(STREAM_WINDOW.min(window)))
        .receive_window(VarInt::from_u32(window))
        .send_window(u64::from(window))
        .max_concurrent_bidi_streams(VarInt::from_u32(MESSAGES_MAX))
        .max_concurrent_uni_streams(VarInt::from_u32(0))
        // Nothing is sent outside of streams.
        .datagram_receive_buffer_size(None)
        .keep_alive_interval(Some(KEEP_ALIVE))
        .max_idle_timeout(IdleTimeout::try_from(IDLE_MAX).ok())
        .ack_frequency_config(Some(acknowledging))
        .mtu_discovery_config(Some(mtu))
        // One call of the system for many packets: without it, 1.6 times the CPU time.
        .enable_segmentation_offload(true)
        // BBR is no faster here, and is experimental in this library.
        .congestion_controller_factory(Arc::new(congestion::Factory));
    Arc::new(config)
}
