//! A typed client of the HTTP API: retries by error code, fails over between addresses, counts what
//! travels.
//!
//! Programs outside the cluster call it: the sync client, the tests. It knows the contract
//! (`api-types`) and HTTP, and asks for pauses and random bits of whoever holds it.
//!
//! Never here: anything of the server, a file of the machine, a clock.

mod access;
mod accounts;
mod admin;
mod answer;
mod attributes;
mod audit;
mod auth;
mod batch_download;
mod body;
mod call;
mod comments;
mod compliance;
mod compress;
mod connectors;
mod credentials;
mod devices;
mod directory_sync;
mod error;
mod failover;
mod history;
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
mod released_wording;
mod retry;
mod search;
mod send;
mod shared_items;
mod shares;
mod sharing;
mod silence;
mod sync;
mod tenants;
mod throttle;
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

pub use answer::Download;
pub use auth::{TokenAnswer, TokenRevocation};
pub use batch_download::{BATCH_DOWNLOAD_FILE_MAX, BatchFiles};
pub use call::{Call, Payload};
pub use error::{BuildError, CallError, Refusal};
pub use history::TaggedItem;
pub use jobs::Started;
pub use listing::Lookup;
pub use network::{Network, ProxyResolver};
pub use released_wording::reason_from_released_wording;
pub use retry::Patience;
pub use sync::SnapshotLines;
pub use throttle::RATE_MIN;
pub use tls::{TlsProblem, has_certificate};
pub use transport::{Transport, TransportBody, TransportFuture};
pub use uploads::ChunkFrame;

/// What the client asks of the machine it runs on.
pub trait Machine: Send + Sync {
    /// Waits for this long.
    fn pause(&self, span: Duration) -> Pin<Box<dyn Future<Output = ()> + Send>>;
    /// 128 random bits.
    fn random(&self) -> u128;
    /// Runs work that computes for milliseconds, such as compression. The default runs it in the
    /// calling task, which delays the other requests on that thread.
    fn compute(&self, work: Box<dyn FnOnce() + Send>) -> Pin<Box<dyn Future<Output = ()> + Send>> {
        Box::pin(async move { work() })
    }
}

/// The tokens that a keeper has.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Kept {
    pub access_token: String,
    pub refresh_token: Option<String>,
    /// The idempotency key of a renewal that has not been answered.
    pub renewal_key: Option<String>,
}

/// Where tokens outlive this process, and where other processes of the same user find them.
pub trait Keeper: Send + Sync {
    /// Waits until no other process renews the tokens; none does while the answer is held. A
    /// refresh token is good for one use, and a second one may end the whole sign-in.
    fn hold(&self) -> Pin<Box<dyn Future<Output = Box<dyn Send>> + Send + '_>>;
    /// What is kept now.
    fn load(&self) -> Option<Kept>;
    /// Keeps the idempotency key of a renewal until new tokens are kept: where the answer is lost,
    /// the next process asks for the same again.
    fn begin(&self, renewal_key: &str);
    /// Keeps new tokens.
    fn keep(&self, tokens: &Tokens);
}

/// A token, and what renews it.
#[derive(Clone, Default)]
pub struct Credentials {
    pub access_token: Option<String>,
    pub refresh_token: Option<String>,
    /// Who the refresh token was given to.
    pub client_id: Option<String>,
    /// Told of every renewal, and asked before one.
    pub keeper: Option<Arc<dyn Keeper>>,
}

/// What a client is made of.
pub struct Settings {
    /// Any nodes of one cluster, such as `https://drive.example.com`.
    pub addresses: Vec<String>,
    pub credentials: Credentials,
    pub patience: Patience,
    /// Certificates in PEM that are trusted beside those of the machine: CAs, or the server's own.
    pub extra_roots_pem: Vec<Vec<u8>>,
    /// What the client calls itself.
    pub user_agent: String,
}

/// What travelled, in bytes of bodies.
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

/// Where requests go.
enum Route {
    Sockets(network::Connections),
    Transport { transport: Arc<dyn Transport>, user_agent: String },
}

struct Inner {
    route: Route,
    network: Option<Network>,
    addresses: Vec<Url>,
    /// The address that answered last.
    current: AtomicUsize,
    /// For each address, whether it has responded or was left for its silence.
    is_tried: Vec<AtomicBool>,
    credentials: RwLock<Credentials>,
    /// Held by the one that renews the token; the idempotency key, until that is answered.
    renewing: tokio::sync::Mutex<Option<String>>,
    /// How often nobody could renew it.
    not_renewed: AtomicUsize,
    /// The server has no path lookup.
    lacks_lookup: AtomicBool,
    keeps_reasons: AtomicBool,
    /// For each address, whether its last response advertised compressed request bodies.
    accepts_zstd: Vec<AtomicBool>,
    /// Whether the last response about an upload session advertised compressed chunks.
    accepts_zstd_chunks: AtomicBool,
    patience: Patience,
    machine: Box<dyn Machine>,
    counters: Arc<Counters>,
}

/// A client. Cheap to clone; clones share connections, token and counters.
#[derive(Clone)]
pub struct Client(Arc<Inner>);

impl Client {
    /// # Errors
    /// An address that is none, a certificate that cannot be read.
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
            not_renewed: AtomicUsize::new(0),
            lacks_lookup: AtomicBool::new(false),
            keeps_reasons: AtomicBool::new(false),
            patience: settings.patience,
            machine,
            counters: Arc::default(),
        })))
    }

    /// Makes this client and its clones keep the server's reasons for [`CallError::reason`]. It is
    /// optional because it fills a field that older programs read: see [`Refusal::with_reason`].
    #[must_use]
    pub fn with_error_reasons(self) -> Self {
        self.0.keeps_reasons.store(true, Ordering::Relaxed);
        self
    }

    /// What travelled so far, retries included.
    pub fn traffic(&self) -> Traffic {
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        Traffic { sent: load(&self.0.counters.sent), received: load(&self.0.counters.received) }
    }

    /// Returns the token that the next request carries.
    pub fn access_token(&self) -> Option<String> {
        self.credentials().access_token
    }

    fn credentials(&self) -> Credentials {
        // A poisoned lock still holds whole credentials: they are replaced in one assignment.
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
