//! The HTTP client that enforces the policy.
//!
//! The check is inside the resolver, so the address that was checked is the one that is connected
//! to, and a name whose answer changes (DNS rebinding) gains nothing. A literal address bypasses
//! the resolver and is checked before each request, including each redirect.

use std::error::Error;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::time::Duration;

use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::header::{CONTENT_TYPE, HeaderMap, LOCATION};
use reqwest::{Client, Method, StatusCode, redirect};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::OnceCell;
use url::{Host, Url};

use crate::identity::ClientIdentity;
use crate::policy::EgressPolicy;
use crate::tls::{self, TrustedRoots};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const REDIRECTS_MAX: usize = 5;

/// Why a request has no response. No message contains a header, path or query.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EgressError {
    #[error("the URL {0}")]
    InvalidUrl(&'static str),
    #[error(
        "{0} is not a public address; the operator can allow its network with the setting \
         egress.allow"
    )]
    Forbidden(String),
    #[error("cannot connect: {0}")]
    Connection(String),
    #[error("no complete response arrived in time")]
    Timeout,
    #[error("the response is larger than {0} bytes")]
    TooLarge(usize),
    #[error("the server redirects too often, or from HTTPS to HTTP")]
    BadRedirect,
}

#[derive(Clone)]
pub struct Request {
    pub method: Method,
    pub url: Url,
    /// A redirect to another origin keeps only `Content-Type`, as the others can hold credentials.
    pub headers: HeaderMap,
    pub body: Vec<u8>,
    /// For the whole exchange, including redirects and the response body.
    pub timeout: Duration,
    pub response_bytes_max: usize,
}

#[derive(Debug, Clone)]
pub struct Response {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub body: Vec<u8>,
}

/// The part of a response's body that has not been returned yet. It is never empty.
pub struct RemainingBody {
    response: Box<reqwest::Response>,
    received: Vec<u8>,
    timeout: Duration,
}

impl RemainingBody {
    /// Returns the next bytes, and what remains after them. Each call has the request's timeout.
    ///
    /// # Errors
    /// If the connection fails, or the bytes do not arrive in time.
    #[expect(clippy::disallowed_methods, reason = "this client is not used in the simulator")]
    pub async fn read(mut self, bytes_max: usize) -> Result<(Vec<u8>, Option<Self>), EgressError> {
        let (timeout, mut part) = (self.timeout, std::mem::take(&mut self.received));
        let fill = async move {
            while part.len() <= bytes_max {
                match self.response.chunk().await.map_err(convert)? {
                    Some(chunk) => part.extend_from_slice(&chunk),
                    None => return Ok((part, None)),
                }
            }
            self.received = part.split_off(bytes_max);
            Ok((part, Some(self)))
        };
        tokio::time::timeout(timeout, fill).await.map_err(|_| EgressError::Timeout)?
    }
}

/// Resolves a host name, and may block.
pub(crate) type Lookup = Arc<dyn Fn(&str) -> std::io::Result<Vec<SocketAddr>> + Send + Sync>;

/// An HTTP client with a connection pool. Cheap to clone.
#[derive(Clone)]
pub struct EgressClient {
    /// `None` for addresses that the operator chose.
    resolver: Option<PolicyResolver>,
    /// Built on first use, because that reads the machine's certificates.
    client: Arc<OnceCell<Client>>,
    /// The same for connections without HTTP.
    tls: Arc<OnceCell<Arc<rustls::ClientConfig>>>,
    roots: Option<TrustedRoots>,
}

impl EgressClient {
    /// Returns a client for addresses that tenants supply. It ignores proxy variables, because a
    /// proxy would resolve names beyond the reach of the policy.
    pub fn new(policy: EgressPolicy) -> Self {
        Self::with_lookup(policy, Arc::new(|host| Ok((host, 0).to_socket_addrs()?.collect())))
    }

    /// Like [`Self::new`], but uses the environment's proxy if the policy allows that for backups.
    /// The policy still applies to literal addresses, and to every name that this node resolves.
    pub fn for_backups(policy: EgressPolicy) -> Self {
        let (uses_proxy, client) = (policy.proxy_backups, Self::new(policy));
        let resolver = client.resolver.map(|resolver| PolicyResolver { uses_proxy, ..resolver });
        Self { resolver, ..client }
    }

    /// Returns a client without a policy, for addresses that the operator or the program chose. It
    /// uses the proxy that the environment names.
    pub fn unrestricted() -> Self {
        Self { resolver: None, client: Arc::default(), tls: Arc::default(), roots: None }
    }

    pub(crate) fn with_lookup(policy: EgressPolicy, lookup: Lookup) -> Self {
        let resolver = PolicyResolver { policy: Arc::new(policy), lookup, uses_proxy: false };
        Self { resolver: Some(resolver), ..Self::unrestricted() }
    }

    /// Returns a client with the same policy that trusts only these certificate authorities.
    #[must_use]
    pub fn trusting(&self, roots: TrustedRoots) -> Self {
        Self { resolver: self.resolver.clone(), roots: Some(roots), ..Self::unrestricted() }
    }

    /// Returns the addresses of a URL that the policy permits, without connecting to one.
    ///
    /// # Errors
    /// If the URL is invalid, its host cannot be resolved, or all its addresses are forbidden.
    pub async fn resolve(&self, url: &Url) -> Result<Vec<SocketAddr>, EgressError> {
        let resolver = self.resolver.clone().ok_or(EgressError::InvalidUrl("has no policy"))?;
        resolver.policy.check_url(url)?;
        let addresses = match url.host().map(|host| host.to_owned()) {
            Some(Host::Domain(name)) => {
                let found = blocking(move || resolver.permitted(name)).await??;
                found.iter().map(SocketAddr::ip).collect()
            }
            Some(Host::Ipv4(address)) => vec![IpAddr::V4(address)],
            Some(Host::Ipv6(address)) => vec![IpAddr::V6(address)],
            None => Vec::new(),
        };
        let port = url.port_or_known_default().unwrap_or_default();
        Ok(addresses.into_iter().map(|address| SocketAddr::new(address, port)).collect())
    }

    /// Sends bytes over TLS to the host and port of a URL, and waits for the server to close.
    ///
    /// # Errors
    /// If the policy forbids the address, or the server may not have read all bytes.
    #[expect(clippy::disallowed_methods, reason = "this client is not used in the simulator")]
    pub async fn send_over_tls(
        &self,
        url: &Url,
        identity: Option<&ClientIdentity>,
        bytes: &[u8],
        timeout: Duration,
    ) -> Result<(), EgressError> {
        let transfer = async {
            let addresses = self.resolve(url).await?;
            let mut config = self.tls_config().await?;
            if let Some(identity) = identity {
                config = Arc::new(identity.added_to(&config));
            }
            tls::transfer(config, url, &addresses, bytes).await
        };
        tokio::time::timeout(timeout, Box::pin(transfer)).await.map_err(|_| EgressError::Timeout)?
    }

    /// Opens a TCP connection to the host and port of a URL. The caller limits the time.
    ///
    /// # Errors
    /// If the policy forbids the address, or the connection fails.
    #[expect(clippy::disallowed_types, reason = "this client is not used in the simulator")]
    pub async fn connect(
        &self,
        url: &Url,
    ) -> Result<impl AsyncRead + AsyncWrite + use<>, EgressError> {
        let addresses = self.resolve(url).await?;
        tokio::net::TcpStream::connect(addresses.as_slice()).await.map_err(tls::failed)
    }

    /// Starts TLS on a connection. The caller limits the time.
    ///
    /// # Errors
    /// If the handshake fails, or the certificate is not trusted for the URL's host.
    pub async fn start_tls<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        url: &Url,
        stream: S,
    ) -> Result<tokio_rustls::client::TlsStream<S>, EgressError> {
        tls::handshake(self.tls_config().await?, url, stream).await
    }

    async fn tls_config(&self) -> Result<Arc<rustls::ClientConfig>, EgressError> {
        let roots = self.roots.clone();
        let build = || async { blocking(move || tls::config(roots.as_ref())).await?.map(Arc::new) };
        self.tls.get_or_try_init(build).await.cloned()
    }

    /// Like [`Self::send`], but returns a redirect as the response.
    ///
    /// # Errors
    /// As [`Self::send`].
    #[expect(clippy::disallowed_methods, reason = "this client is not used in the simulator")]
    pub async fn send_once(&self, request: Request) -> Result<Response, EgressError> {
        let exchange =
            async { read(self.start(&request).await?, request.response_bytes_max).await };
        let response = tokio::time::timeout(request.timeout, Box::pin(exchange)).await;
        response.map_err(|_| EgressError::Timeout)?
    }

    /// Like [`Self::send_once`], but leaves what exceeds `response_bytes_max` to be read later.
    ///
    /// # Errors
    /// As [`Self::send`].
    #[expect(clippy::disallowed_methods, reason = "this client is not used in the simulator")]
    pub async fn send_streaming(
        &self,
        request: &Request,
    ) -> Result<(Response, Option<RemainingBody>), EgressError> {
        let exchange = async {
            let response = Box::new(self.start(request).await?);
            let (status, headers) = (response.status(), response.headers().clone());
            let all = RemainingBody { response, received: Vec::new(), timeout: request.timeout };
            let (body, remaining) = all.read(request.response_bytes_max).await?;
            Ok((Response { status, headers, body }, remaining))
        };
        let response = tokio::time::timeout(request.timeout, Box::pin(exchange)).await;
        response.map_err(|_| EgressError::Timeout)?
    }

    /// Sends a request and follows redirects. Any status is a response.
    ///
    /// # Errors
    /// If the policy forbids an address, the connection fails, or a limit is exceeded.
    #[expect(clippy::disallowed_methods, reason = "this client is not used in the simulator")]
    pub async fn send(&self, request: Request) -> Result<Response, EgressError> {
        let response = tokio::time::timeout(request.timeout, Box::pin(self.follow(request))).await;
        response.map_err(|_| EgressError::Timeout)?
    }

    async fn start(&self, request: &Request) -> Result<reqwest::Response, EgressError> {
        if let Some(resolver) = &self.resolver {
            resolver.policy.check_url(&request.url)?;
        }
        let new = || build(self.resolver.clone(), self.roots.clone());
        let client = self.client.get_or_try_init(new).await?;
        let builder = client.request(request.method.clone(), request.url.clone());
        let builder = builder.headers(request.headers.clone()).body(request.body.clone());
        builder.send().await.map_err(convert)
    }

    async fn follow(&self, mut request: Request) -> Result<Response, EgressError> {
        for _ in 0..=REDIRECTS_MAX {
            let response = self.start(&request).await?;
            let location = response.headers().get(LOCATION).and_then(|value| value.to_str().ok());
            let target = location.and_then(|location| request.url.join(location).ok());
            match (response.status().as_u16(), target) {
                (status @ (301..=303 | 307 | 308), Some(target)) => {
                    request.redirect(status, target)?;
                }
                _ => return read(response, request.response_bytes_max).await,
            }
        }
        Err(EgressError::BadRedirect)
    }
}

impl Request {
    pub(crate) fn redirect(&mut self, status: u16, target: Url) -> Result<(), EgressError> {
        if self.url.scheme() == "https" && target.scheme() != "https" {
            return Err(EgressError::BadRedirect);
        }
        if target.origin() != self.url.origin() {
            let content_type = self.headers.remove(CONTENT_TYPE);
            self.headers = content_type.map(|value| (CONTENT_TYPE, value)).into_iter().collect();
        }
        if status == 303 {
            (self.method, self.body) = (Method::GET, Vec::new());
        }
        self.url = target;
        Ok(())
    }
}

async fn read(mut response: reqwest::Response, max: usize) -> Result<Response, EgressError> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(convert)? {
        if chunk.len() > max - body.len() {
            return Err(EgressError::TooLarge(max));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Response { status: response.status(), headers: response.headers().clone(), body })
}

async fn build(
    resolver: Option<PolicyResolver>,
    roots: Option<TrustedRoots>,
) -> Result<Client, EgressError> {
    let own_trust = roots.map(|roots| tls::config(Some(&roots))).transpose()?;
    blocking(move || {
        // Fails only if a provider is already installed.
        let _ = rustls::crypto::ring::default_provider().install_default();
        let builder = Client::builder()
            .redirect(redirect::Policy::none())
            .connect_timeout(CONNECT_TIMEOUT)
            .user_agent(concat!("scaidrive/", env!("CARGO_PKG_VERSION")));
        let builder = match own_trust {
            Some(config) => builder.tls_backend_preconfigured(config),
            None => builder,
        };
        match resolver {
            Some(resolver) if resolver.uses_proxy => builder.dns_resolver(resolver).build(),
            Some(resolver) => builder.no_proxy().dns_resolver(resolver).build(),
            None => builder.build(),
        }
    })
    .await?
    .map_err(convert)
}

#[expect(clippy::disallowed_methods, reason = "this client is not used in the simulator")]
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, EgressError> {
    let result = tokio::task::spawn_blocking(work).await;
    result.map_err(|error| EgressError::Connection(error.to_string()))
}

fn convert(error: reqwest::Error) -> EgressError {
    if error.is_timeout() {
        return EgressError::Timeout;
    }
    let error = error.without_url();
    let mut cause: &(dyn Error + 'static) = &error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    let own = cause.downcast_ref::<EgressError>().cloned();
    own.unwrap_or_else(|| EgressError::Connection(cause.to_string()))
}

#[derive(Clone)]
struct PolicyResolver {
    policy: Arc<EgressPolicy>,
    lookup: Lookup,
    uses_proxy: bool,
}

impl PolicyResolver {
    /// May block.
    fn permitted(&self, host: String) -> Result<Vec<SocketAddr>, EgressError> {
        let unresolved = |_| EgressError::Connection(format!("cannot resolve {host}"));
        let mut addresses = (self.lookup)(&host).map_err(unresolved)?;
        addresses.retain(|address| self.policy.permits(address.ip()));
        if addresses.is_empty() { Err(EgressError::Forbidden(host)) } else { Ok(addresses) }
    }
}

impl Resolve for PolicyResolver {
    fn resolve(&self, name: Name) -> Resolving {
        let (resolver, host) = (self.clone(), name.as_str().to_owned());
        let permitted = move || resolver.permitted(host);
        Box::pin(async move { Ok(Box::new(blocking(permitted).await??.into_iter()) as Addrs) })
    }
}
