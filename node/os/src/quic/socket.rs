//! Wraps the QUIC endpoint's UDP socket to receive small batches, which fit the CPU cache.

use std::io::{self, IoSliceMut};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use quinn::udp::{RecvMeta, Transmit};
use quinn::{AsyncUdpSocket, UdpPoller};

use super::settings::PACKET_MAX;

/// Datagrams per receive call. Each may hold 64 KiB of packets, so quinn's 32 exceed a core's cache
/// before they are decrypted. Four give 1.1 times the throughput on loopback.
const BATCH_MAX: usize = 4;
/// quinn zeroes room for this many of the largest packets in each of its 32 datagrams. The kernel
/// joins up to 64 packets, but only as many as the 16-bit length of a datagram allows.
const SEGMENTS_MAX: usize = u16::MAX.div_ceil(PACKET_MAX) as usize;

#[derive(Debug)]
pub(super) struct SmallBatchSocket(pub(super) Arc<dyn AsyncUdpSocket>);

impl AsyncUdpSocket for SmallBatchSocket {
    fn create_io_poller(self: Arc<Self>) -> Pin<Box<dyn UdpPoller>> {
        Arc::clone(&self.0).create_io_poller()
    }

    fn try_send(&self, transmit: &Transmit) -> io::Result<()> {
        self.0.try_send(transmit)
    }

    fn poll_recv(
        &self,
        context: &mut Context,
        buffers: &mut [IoSliceMut<'_>],
        received: &mut [RecvMeta],
    ) -> Poll<io::Result<usize>> {
        let count = buffers.len().min(received.len()).min(BATCH_MAX);
        self.0.poll_recv(context, &mut buffers[..count], &mut received[..count])
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }

    fn max_transmit_segments(&self) -> usize {
        self.0.max_transmit_segments()
    }

    fn max_receive_segments(&self) -> usize {
        self.0.max_receive_segments().min(SEGMENTS_MAX)
    }

    fn may_fragment(&self) -> bool {
        self.0.may_fragment()
    }
}
