//! The HTTP transport between a simulated sync device and the cluster. It injects outages, delays
//! and lost responses.

use std::io::{self, ErrorKind};
use std::sync::Arc;

use api_client::{Client, Credentials, RetryPolicy, Settings, Transport, TransportFuture};
use api_sync_engine::Host;
use api_sync_engine::transfer::engine::WorldMachine;
use bytes::Bytes;
use http::header::ACCEPT_ENCODING;
use http::{Method, Request, Response};
use node_base::{Duration, NodeId};
use node_world::World;

use super::device::Device;
use super::script::{DeviceFault, Trigger};

/// How long a stalled transfer takes. The client gives up on a request after 90 seconds.
const STALL: Duration = Duration::from_secs(80);
/// Longer than a graceful stop waits for a response.
const PAST_STOP: Duration = Duration::from_secs(3);
const DELAY_MS_MAX: u64 = 4_000;
/// How much of a body the trace shows.
const SHOWN_BYTES: usize = 500;
/// The POST requests that change no item.
const READS: [&str; 5] =
    ["/sync/devices", "/sync/cursor", "/sync/predecessors", "/download", "/check/batch"];

/// Returns the nodes' addresses, in a different order for each device. The port is the node.
pub(super) fn addresses(device: &Device) -> Vec<String> {
    let mut nodes = device.cluster.nodes();
    let first = device.index % nodes.len();
    nodes.rotate_left(first);
    nodes.iter().map(|node| format!("http://127.0.0.1:{node}")).collect()
}

pub(super) fn connect(device: &Arc<Device>, world: &World, host: &Host) -> Client {
    let access_token = Some(device.person.token.clone());
    let settings = Settings {
        addresses: addresses(device),
        credentials: Credentials { access_token, ..Credentials::default() },
        // Two devices have few attempts, so that a short outage reaches the engine as an error.
        retry_policy: RetryPolicy { attempts: [3, 2, 8][device.index], ..RetryPolicy::default() },
        extra_roots_pem: Vec::new(),
        user_agent: "simulator".to_owned(),
    };
    let (machine, link) = (WorldMachine::new(world.clone(), host), Link(Arc::clone(device)));
    Client::with_transport(settings, machine, None, Arc::new(link)).expect("the addresses are URLs")
}

struct Link(Arc<Device>);

impl Transport for Link {
    fn send(&self, mut request: Request<Bytes>) -> TransportFuture<'_> {
        Box::pin(async move {
            let node = NodeId(request.uri().port_u16().expect("each address has a port").into());
            let target = request.uri().path_and_query().cloned().expect("each request has a path");
            *request.uri_mut() = target.into();
            // Without compression, the trace can show the bodies.
            request.headers_mut().remove(ACCEPT_ENCODING);
            let name = format!("{} {}", request.method(), request.uri().path());
            let sent = excerpt(request.body());
            self.0.note(format_args!("sends {} {} {sent}", request.method(), request.uri()));
            let result = self.carry(node, request).await;
            let note_failure =
                |error: &io::Error| self.0.note(format_args!("fails {name}: {error}"));
            let mut response = result.inspect_err(note_failure)?;
            let (status, body) = (response.status().as_u16(), excerpt(response.body()));
            self.0.note(format_args!("receives {status} for {name} {body}"));
            response.headers_mut().remove(ACCEPT_ENCODING);
            Ok(response.map(Into::into))
        })
    }
}

impl Link {
    async fn carry(&self, node: NodeId, request: Request<Bytes>) -> io::Result<Response<Bytes>> {
        let (device, cluster, path) = (&self.0, &self.0.cluster, request.uri().path());
        let is_write =
            request.method() != Method::GET && !READS.iter().any(|it| path.ends_with(it));
        let is_transfer =
            ["/files/batch", "/chunks", "/content"].iter().any(|it| path.contains(it));
        if is_write && !device.state().has_user_changes {
            let write = format!("{} {path} {}", request.method(), excerpt(request.body()));
            device.state().idle_write.get_or_insert(write);
        }
        if is_transfer && std::mem::take(&mut device.state().stalls_next_transfer) {
            cluster.sleep(STALL).await;
        }
        if is_transfer {
            self.delay_during(DeviceFault::SlowTransfers).await;
        }
        if device.has_fault(DeviceFault::Outage) {
            cluster.sleep(Duration::from_millis(1)).await;
            return Err(ErrorKind::NetworkUnreachable.into());
        }
        let response = Box::pin(cluster.call(node, request)).await.map_err(io::Error::other)?;
        if is_write {
            for fault in device.state().faults.values_mut() {
                if *fault == DeviceFault::OutageAfterWrite {
                    *fault = DeviceFault::Outage;
                }
            }
            if device.trigger(Trigger::AfterWrite) {
                cluster.sleep(PAST_STOP).await;
            }
        }
        self.delay_during(DeviceFault::LateResponses).await;
        let is_lost = device.has_fault(DeviceFault::LostResponses) && device.chance.happens(0.5);
        if is_lost || device.has_fault(DeviceFault::Outage) {
            return Err(io::Error::other("the response was lost"));
        }
        Ok(response)
    }

    async fn delay_during(&self, fault: DeviceFault) {
        if self.0.has_fault(fault) {
            self.0.cluster.sleep(Duration::from_millis(self.0.chance.range(0..DELAY_MS_MAX))).await;
        }
    }
}

fn excerpt(body: &[u8]) -> String {
    let mut shown = body[..body.len().min(SHOWN_BYTES)].to_vec();
    for byte in &mut shown {
        if !matches!(*byte, b' '..=b'~') {
            *byte = b' ';
        }
    }
    String::from_utf8(shown).unwrap_or_default()
}
