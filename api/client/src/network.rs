//! Bandwidth limits and the proxy, which several clients share and which can change at any time.

use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use futures_util::stream;
use node_base::Duration;
use reqwest::{ClientBuilder, Proxy, Url};

use crate::error::BuildError;
use crate::throttle::{Clock, Slot, Throttle};
use crate::{Client, Settings, tls};

/// Returns the proxy for a server's URL, or `None` for a direct connection.
pub type ProxyResolver = Arc<dyn Fn(&Url) -> Option<Url> + Send + Sync>;

/// The settings for [`Client::with_network`]. Clones share them.
#[derive(Clone)]
pub struct Network(Arc<Shared>);

struct Shared {
    upload: Throttle,
    download: Throttle,
    proxy: Mutex<Option<ProxyResolver>>,
    /// Changes when clients need new connections.
    generation: AtomicU64,
}

impl Network {
    /// Starts without limits and with the environment's proxy. `clock` returns monotonic time.
    pub fn new(clock: impl Fn() -> Duration + Send + Sync + 'static) -> Self {
        let clock: Clock = Arc::new(clock);
        Self(Arc::new(Shared {
            upload: Throttle::new(Arc::clone(&clock)),
            download: Throttle::new(clock),
            proxy: Mutex::new(None),
            generation: AtomicU64::new(0),
        }))
    }

    /// Limits all request and response bodies together, in bytes per second after compression.
    /// A limit below [`RATE_MIN`](crate::RATE_MIN) is raised to it.
    pub fn set_limits(&self, upload: Option<u64>, download: Option<u64>) {
        let before = self.download().rate();
        self.upload().set_rate(upload);
        self.download().set_rate(download);
        if self.download().rate() != before {
            self.0.generation.fetch_add(1, Ordering::SeqCst);
        }
    }

    /// Sets the proxy for requests that start from now on.
    pub fn set_proxy(&self, resolver: ProxyResolver) {
        *self.0.proxy.lock().unwrap_or_else(PoisonError::into_inner) = Some(resolver);
        self.0.generation.fetch_add(1, Ordering::SeqCst);
    }

    pub(crate) fn upload(&self) -> &Throttle {
        &self.0.upload
    }

    pub(crate) fn download(&self) -> &Throttle {
        &self.0.download
    }

    fn generation(&self) -> u64 {
        self.0.generation.load(Ordering::SeqCst)
    }

    fn configure(&self, mut builder: ClientBuilder) -> ClientBuilder {
        let proxy = self.0.proxy.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some(resolve) = proxy {
            builder = builder.proxy(Proxy::custom(move |url| resolve(url)));
        }
        let Some(rate) = self.download().rate() else { return builder };
        // With an adaptive window, one slowly read response fills the window of the connection.
        let window = (rate / 4).clamp(64 << 10, 4 << 20) as u32;
        builder
            .http2_adaptive_window(false)
            .http2_initial_stream_window_size(window)
            .http2_initial_connection_window_size(window * 64)
    }
}

/// A client's connection pool, which is replaced when its [`Network`] changes.
pub(crate) struct Connections {
    /// With the generation that it was built for.
    pool: Mutex<(u64, reqwest::Client)>,
    is_stale: AtomicBool,
    setup: PoolSetup,
}

struct PoolSetup {
    encrypted: bool,
    extra_roots_pem: Vec<Vec<u8>>,
    user_agent: String,
}

impl PoolSetup {
    fn build(&self, network: Option<&Network>) -> Result<(u64, reqwest::Client), BuildError> {
        let generation = network.map_or(0, Network::generation);
        let mut builder = tls::builder(self.encrypted, &self.extra_roots_pem, &self.user_agent)?;
        if let Some(network) = network {
            builder = network.configure(builder);
        }
        Ok((generation, builder.build().map_err(BuildError::Tls)?))
    }
}

impl Connections {
    pub(crate) fn new(
        encrypted: bool,
        settings: &Settings,
        network: Option<&Network>,
    ) -> Result<Self, BuildError> {
        let setup = PoolSetup {
            encrypted,
            extra_roots_pem: settings.extra_roots_pem.clone(),
            user_agent: settings.user_agent.clone(),
        };
        Ok(Self {
            pool: Mutex::new(setup.build(network)?),
            is_stale: AtomicBool::new(false),
            setup,
        })
    }

    /// Makes the next request resolve the host name and connect again.
    pub(crate) fn expire(&self) {
        self.is_stale.store(true, Ordering::Relaxed);
    }

    pub(crate) fn current(&self, network: Option<&Network>) -> reqwest::Client {
        let mut pool = self.pool.lock().unwrap_or_else(PoisonError::into_inner);
        if self.is_stale.swap(false, Ordering::Relaxed)
            || network.is_some_and(|network| network.generation() != pool.0)
        {
            match self.setup.build(network) {
                Ok(new) => *pool = new,
                Err(error) => tracing::warn!(%error, "cannot apply the new network settings"),
            }
        }
        pool.1.clone()
    }
}

impl Client {
    /// Makes all clients of the same [`Network`] use new connections, as after a system sleep.
    pub fn drop_connections(&self) {
        if let Some(network) = &self.0.network {
            network.0.generation.fetch_add(1, Ordering::SeqCst);
        }
    }

    /// Returns how many bytes of content to request at once; `u64::MAX` without a download limit.
    /// Socket buffers take megabytes at full speed, so only small requests keep the load even.
    /// When the limit drops, a range or batch may fail as truncated; request it again at this size.
    pub fn download_request_max(&self) -> u64 {
        self.0.network.as_ref().map_or(u64::MAX, |network| network.download().request_max())
    }

    /// Returns how many bytes of content to send in one request; `u64::MAX` without a limit.
    pub fn upload_request_max(&self) -> u64 {
        // The body itself is paced, so a request may last a few seconds.
        let size = |network: &Network| network.upload().request_max().saturating_mul(4);
        self.0.network.as_ref().map_or(u64::MAX, size)
    }

    /// Returns a request body that keeps to the upload limit, and sets `has_progressed` as it goes.
    pub(crate) fn paced_body(
        &self,
        parts: &[Bytes],
        slot: &Slot,
        has_progressed: Arc<AtomicBool>,
    ) -> reqwest::Body {
        let parts = parts.iter().filter(|part| !part.is_empty()).cloned().collect();
        let body = PacedBody { client: self.clone(), parts, peers: slot.peers, has_progressed };
        reqwest::Body::wrap_stream(stream::try_unfold(body, PacedBody::next))
    }
}

struct PacedBody {
    client: Client,
    parts: VecDeque<Bytes>,
    /// See [`Slot::peers`].
    peers: u64,
    has_progressed: Arc<AtomicBool>,
}

impl PacedBody {
    async fn next(mut self) -> io::Result<Option<(Bytes, Self)>> {
        let client = &self.client.0;
        let (Some(network), Some(mut part)) = (&client.network, self.parts.pop_front()) else {
            return Ok(None);
        };
        // The server would time it out. The retry waits for a slot.
        if network.upload().is_overcrowded(self.peers) {
            return Err(io::Error::other("the upload limit was lowered"));
        }
        let slice = part.split_to(network.upload().take(&*client.machine, part.len()).await);
        if !part.is_empty() {
            self.parts.push_front(part);
        }
        client.counters.sent.fetch_add(slice.len() as u64, Ordering::Relaxed);
        if network.upload().rate().is_some() {
            self.has_progressed.store(true, Ordering::Relaxed);
        }
        Ok(Some((slice, self)))
    }
}
