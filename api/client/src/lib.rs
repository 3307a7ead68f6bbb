//! A typed client of the HTTP API. It retries by error code, fails over between nodes, renews its
//! token and counts the bytes transferred.
//!
//! It depends only on `api-types` and HTTP. The caller supplies timers and randomness through
//! [`Machine`], so the same code runs in the sync client and in the simulator.
//!
//! Never here: server code, file access, a clock.

mod access;
mod accounts;
mod admin;
mod antivirus;
mod attributes;
mod audit;
mod auth;
mod batch_download;
mod body;
mod bulk;
mod call;
mod comments;
mod compliance;
mod compress;
mod connectors;
mod credentials;
mod devices;
mod directory_sync;
mod download;
mod error;
mod failover;
mod history;
mod import;
mod items;
mod jobs;
mod links;
mod listing;
mod locks;
mod network;
mod notices;
mod offboarding;
mod pages;
mod permissions;
mod quotas;
mod retry;
mod search;
mod send;
mod shared_items;
mod shares;
mod sharing;
mod sync;
mod tenants;
mod throttle;
mod timeout;
mod tls;
mod transport;
mod trust;
mod uploads;

#[cfg(test)]
mod fake;
#[cfg(test)]
mod tests;

use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError, RwLock};

use api_types::v1::auth::Tokens;
use node_base::Duration;
use reqwest::Url;

pub use auth::{TokenAnswer, TokenRevocation};
pub use batch_download::{BATCH_DOWNLOAD_FILE_MAX, BatchFiles};
pub use call::{Call, Payload};
pub use download::Download;
pub use error::{BuildError, CallError, Refusal};
pub use history::TaggedItem;
pub use jobs::Started;
pub use network::{Network, ProxyResolver};
pub use retry::RetryPolicy;
pub use sync::SnapshotLines;
pub use throttle::RATE_MIN;
pub use tls::{TlsProblem, has_certificate};
pub use transport::{Transport, TransportBody, TransportFuture};
pub use uploads::ChunkFrame;

/// Timers, randomness and CPU work, supplied by the caller.
pub trait Machine: Send + Sync {
    fn pause(&self, span: Duration) -> Pin<Box<dyn Future<Output = ()> + Send>>;
    fn random(&self) -> u128;
    /// Runs work that computes for milliseconds, such as compression. The default runs it in the
    /// calling task, which delays the other requests on that thread.
    fn compute(&self, work: Box<dyn FnOnce() + Send>) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        Box::pin(async move { work() })
    }
}

/// The tokens stored by a [`Keeper`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Kept {
    pub access_token: String,
    pub refresh_token: Option<String>,
    /// The idempotency key of a renewal that has had no response.
    pub renewal_key: Option<String>,
}

/// Persistent token storage, shared by the processes of one user.
pub trait Keeper: Send + Sync {
    /// Takes the renewal lock across processes, and returns its guard. A refresh token works once,
    /// and a second use may end the sign-in.
    fn hold(&self) -> Pin<Box<dyn Future<Output = Box<dyn Send>> + Send + '_>>;
    /// Returns the stored tokens.
    fn load(&self) -> Option<Kept>;
    /// Stores a renewal's idempotency key until [`Self::keep`] is called, so that the next process
    /// can repeat the request if the response is lost.
    fn begin(&self, renewal_key: &str);
    /// Stores new tokens.
    fn keep(&self, tokens: &Tokens);
}

/// An access token and the means to renew it.
#[derive(Clone, Default)]
pub struct Credentials {
    pub access_token: Option<String>,
    pub refresh_token: Option<String>,
    /// The OAuth client that the refresh token was issued to.
    pub client_id: Option<String>,
    /// Read before each renewal, and updated after it.
    pub keeper: Option<Arc<dyn Keeper>>,
}

/// The configuration of a [`Client`].
pub struct Settings {
    /// Any nodes of one cluster, such as `https://drive.example.com`.
    pub addresses: Vec<String>,
    pub credentials: Credentials,
    pub retry_policy: RetryPolicy,
    /// Certificates in PEM that are trusted beside those of the machine: CAs, or the server's own.
    pub extra_roots_pem: Vec<Vec<u8>>,
    pub user_agent: String,
}

/// Bytes of request and response bodies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Traffic {
    pub sent: u64,
    pub received: u64,
}

#[derive(Default)]
struct Counters {
    sent: AtomicU64,
    received: AtomicU64,
}

enum Route {
    Sockets(network::Connections),
    Transport { transport: Arc<dyn Transport>, user_agent: String },
}

struct Inner {
    route: Route,
    network: Option<Network>,
    addresses: Vec<Url>,
    /// The index of the address that gets the next request.
    current: AtomicUsize,
    /// For each address, whether it has responded or timed out.
    is_tried: Vec<AtomicBool>,
    credentials: RwLock<Credentials>,
    /// Locked during a renewal. Holds the idempotency key until a response arrives.
    renewing: tokio::sync::Mutex<Option<String>>,
    failed_renewals: AtomicUsize,
    is_importing: AtomicBool,
    /// For each address, whether its last response advertised compressed request bodies.
    accepts_zstd: Vec<AtomicBool>,
    /// Whether the last response about an upload session advertised compressed chunks.
    accepts_zstd_chunks: AtomicBool,
    retry_policy: RetryPolicy,
    machine: Box<dyn Machine>,
    counters: Arc<Counters>,
}

/// A client. Cheap to clone; clones share connections, token and counters.
#[derive(Clone)]
pub struct Client(Arc<Inner>);

impl Client {
    /// # Errors
    /// An address or a certificate is invalid.
    pub fn new(settings: Settings, machine: impl Machine + 'static) -> Result<Self, BuildError> {
        Self::build(settings, Box::new(machine), None, None)
    }

    /// Returns a client that follows the bandwidth limits and the proxy of `network`.
    ///
    /// # Errors
    /// As [`Client::new`].
    pub fn with_network(
        settings: Settings,
        machine: impl Machine + 'static,
        network: Network,
    ) -> Result<Self, BuildError> {
        Self::build(settings, Box::new(machine), Some(network), None)
    }

    /// Returns a client that sends its requests to `transport` and opens no socket. It follows
    /// the bandwidth limits of `network`.
    ///
    /// # Errors
    /// An address is not an HTTP or HTTPS URL.
    pub fn with_transport(
        settings: Settings,
        machine: impl Machine + 'static,
        network: Option<Network>,
        transport: Arc<dyn Transport>,
    ) -> Result<Self, BuildError> {
        Self::build(settings, Box::new(machine), network, Some(transport))
    }

    fn build(
        settings: Settings,
        machine: Box<dyn Machine>,
        network: Option<Network>,
        transport: Option<Arc<dyn Transport>>,
    ) -> Result<Self, BuildError> {
        let addresses = addresses(&settings.addresses)?;
        let encrypted = addresses.iter().any(|address| address.scheme() == "https");
        let route = match transport {
            Some(transport) => Route::Transport { transport, user_agent: settings.user_agent },
            None => {
                Route::Sockets(network::Connections::new(encrypted, &settings, network.as_ref())?)
            }
        };
        Ok(Self(Arc::new(Inner {
            route,
            network,
            accepts_zstd: addresses.iter().map(|_| AtomicBool::new(false)).collect(),
            accepts_zstd_chunks: AtomicBool::new(false),
            is_tried: addresses.iter().map(|_| AtomicBool::new(false)).collect(),
            addresses,
            current: AtomicUsize::new(0),
            credentials: RwLock::new(settings.credentials),
            renewing: tokio::sync::Mutex::new(None),
            failed_renewals: AtomicUsize::new(0),
            is_importing: AtomicBool::new(false),
            retry_policy: settings.retry_policy,
            machine,
            counters: Arc::default(),
        })))
    }

    /// Returns the bytes transferred so far, including retries.
    pub fn traffic(&self) -> Traffic {
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        Traffic { sent: load(&self.0.counters.sent), received: load(&self.0.counters.received) }
    }

    /// Returns the token that the next request carries.
    pub fn access_token(&self) -> Option<String> {
        self.credentials().access_token
    }

    fn credentials(&self) -> Credentials {
        // A panic cannot leave the credentials half-written: they are replaced in one assignment.
        self.0.credentials.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn set_credentials(&self, credentials: Credentials) {
        *self.0.credentials.write().unwrap_or_else(PoisonError::into_inner) = credentials;
    }
}

fn addresses(texts: &[String]) -> Result<Vec<Url>, BuildError> {
    if texts.is_empty() {
        return Err(BuildError::NoAddress);
    }
    let parse = |text: &String| {
        let address = Url::parse(text)
            .map_err(|source| BuildError::Address { text: text.clone(), source: Some(source) })?;
        let usable = matches!(address.scheme(), "http" | "https") && address.has_host();
        usable.then_some(address).ok_or(BuildError::Address { text: text.clone(), source: None })
    };
    texts.iter().map(parse).collect()
}
