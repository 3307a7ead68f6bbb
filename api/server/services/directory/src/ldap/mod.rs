//! An LDAP session over TLS that binds and searches, with limits on everything that it receives.

mod request;
pub(crate) mod response;

use api_egress::{EgressClient, Url};
use node_base::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use self::request::Request;
pub(crate) use self::request::Search;
pub(crate) use self::response::Entry;
use self::response::{Completion, Response};
use crate::error::ReadError;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(120);
const MESSAGE_BYTES_MAX: usize = 16 << 20;
const SESSION_BYTES_MAX: usize = 256 << 20;
/// Entries that one search returns.
const ENTRIES_MAX: usize = 50_000;
const SEQUENCE: u8 = 0x30;
const INVALID_CREDENTIALS: u32 = 49;
const GLOBAL_CATALOG_PORTS: [u16; 2] = [3268, 3269];

pub(crate) struct Endpoint {
    /// The host and port, in the form that the egress policy checks.
    pub(crate) address: Url,
    uses_start_tls: bool,
}

impl Endpoint {
    pub(crate) fn parse(text: &str) -> Result<Self, &'static str> {
        const RULE: &str = "must be ldaps://HOST[:PORT], or ldap://HOST[:PORT] for StartTLS";
        let url = Url::parse(text).map_err(|_| RULE)?;
        let (uses_start_tls, port) = match url.scheme() {
            "ldap" => (true, 389),
            "ldaps" => (false, 636),
            _ => return Err(RULE),
        };
        if url.port().is_some_and(|port| GLOBAL_CATALOG_PORTS.contains(&port)) {
            return Err("names the port of a global catalog, which omits account expiry and some \
                memberships; use ldaps://HOST:636 or ldap://HOST:389");
        }
        let is_plain = url.path().len() <= 1 && !text.contains(['@', '?', '#']);
        let host = url.host_str().filter(|_| is_plain).ok_or(RULE)?;
        let address = Url::parse(&format!("https://{host}:{}", url.port().unwrap_or(port)));
        Ok(Self { address: address.map_err(|_| RULE)?, uses_start_tls })
    }
}

pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

pub(crate) struct Session {
    stream: Box<dyn Stream>,
    last_id: u32,
    received_bytes: usize,
    /// Whether a search has referred to another server. References are never followed.
    pub(crate) has_references: bool,
}

#[expect(clippy::disallowed_methods, reason = "this client is not used in the simulator")]
async fn within<T>(
    limit: Duration,
    work: impl Future<Output = Result<T, ReadError>>,
) -> Result<T, ReadError> {
    tokio::time::timeout(limit, work).await.map_err(|_| ReadError::Timeout)?
}

/// Returns the cookie of an operation that has succeeded.
fn check(operation: &str, completion: Completion) -> Result<Option<Vec<u8>>, ReadError> {
    match completion {
        Completion { code: 0, cookie, .. } => Ok(cookie),
        Completion { code, text, .. } => {
            Err(ReadError::Rejected { operation: operation.into(), code, text })
        }
    }
}

fn check_bind(completion: Completion) -> Result<(), ReadError> {
    if completion.code == INVALID_CREDENTIALS {
        return Err(ReadError::from_rejected_bind(completion.text));
    }
    check("The bind", completion).map(drop)
}

impl Session {
    pub(crate) fn new(stream: impl Stream + 'static) -> Self {
        Self { stream: Box::new(stream), last_id: 0, received_bytes: 0, has_references: false }
    }

    pub(crate) async fn open(client: &EgressClient, url: &str) -> Result<Self, ReadError> {
        let Endpoint { address, uses_start_tls } =
            Endpoint::parse(url).map_err(ReadError::Setting)?;
        let open = async {
            let mut plain = Self::new(client.connect(&address).await?);
            if uses_start_tls {
                plain.call("StartTLS", request::start_tls(), &mut Vec::new()).await?;
            }
            Ok(Self::new(client.start_tls(&address, plain.stream).await.map_err(ReadError::Tls)?))
        };
        within(CONNECT_TIMEOUT, Box::pin(open)).await
    }

    pub(crate) async fn bind(&mut self, dn: &str, password: &str) -> Result<(), ReadError> {
        check_bind(self.exchange(request::bind(dn, password), &mut Vec::new()).await?)
    }

    /// Returns the result of a user's bind, and whether the server demands a new password.
    pub(crate) async fn bind_user(
        &mut self,
        dn: &str,
        password: &str,
    ) -> Result<(Result<(), ReadError>, bool), ReadError> {
        let request = request::bind_with_policy(dn, password);
        let completion = self.exchange(request, &mut Vec::new()).await?;
        let must_change = completion.must_change_password;
        Ok((check_bind(completion), must_change))
    }

    /// Returns the entries of all pages, or an error. It never returns only some.
    pub(crate) async fn search(&mut self, search: &Search<'_>) -> Result<Vec<Entry>, ReadError> {
        let operation = format!("The search of {}", search.base);
        let (mut entries, mut cookie) = (Vec::new(), Vec::new());
        loop {
            let is_first = cookie.is_empty();
            match self.call(&operation, request::search(search, cookie)?, &mut entries).await? {
                Some(next) if !next.is_empty() => cookie = next,
                None if !is_first => return Err(ReadError::Malformed),
                _ => return Ok(entries),
            }
        }
    }

    /// Sends a request, collects its entries, and returns the cookie for the next page.
    async fn call(
        &mut self,
        operation: &str,
        request: Request,
        entries: &mut Vec<Entry>,
    ) -> Result<Option<Vec<u8>>, ReadError> {
        check(operation, self.exchange(request, entries).await?)
    }

    async fn exchange(
        &mut self,
        request: Request,
        entries: &mut Vec<Entry>,
    ) -> Result<Completion, ReadError> {
        self.last_id += 1;
        let bytes = request::encode(self.last_id, request);
        self.stream.write_all(&bytes).await.map_err(|_| ReadError::Closed)?;
        self.stream.flush().await.map_err(|_| ReadError::Closed)?;
        loop {
            match within(RESPONSE_TIMEOUT, self.receive()).await? {
                Response::Entry(_) if entries.len() == ENTRIES_MAX => {
                    return Err(ReadError::TooLarge(ENTRIES_MAX, "users or groups"));
                }
                Response::Entry(entry) => {
                    self.received_bytes += entry.overhead();
                    entries.push(entry);
                }
                Response::Reference => self.has_references = true,
                Response::Result(completion) => return Ok(completion),
            }
        }
    }

    async fn receive(&mut self) -> Result<Response, ReadError> {
        let header = self.read(2).await?;
        let length = match (header[0], header[1]) {
            (SEQUENCE, short @ ..0x80) => Some(short.into()),
            (SEQUENCE, long) => response::unsigned(&self.read((long - 0x80).into()).await?),
            _ => None,
        };
        let message = self.read(length.ok_or(ReadError::Malformed)? as usize).await?;
        match response::decode(&message).or_else(|| response::decode_dn(&message)) {
            Some((id, response)) if id == self.last_id => Ok(response),
            // A notice of disconnection.
            Some((0, _)) => Err(ReadError::Closed),
            _ => Err(ReadError::Malformed),
        }
    }

    /// Consumes `length` bytes, and returns at most `MESSAGE_BYTES_MAX` of them.
    async fn read(&mut self, length: usize) -> Result<Vec<u8>, ReadError> {
        self.received_bytes += length;
        if self.received_bytes > SESSION_BYTES_MAX {
            return Err(ReadError::TooLarge(SESSION_BYTES_MAX >> 20, "MiB"));
        }
        let mut bytes = vec![0; length.min(MESSAGE_BYTES_MAX)];
        self.stream.read_exact(&mut bytes).await.map_err(|_| ReadError::Closed)?;
        if length > bytes.len() {
            let mut excess = (&mut self.stream).take((length - bytes.len()) as u64);
            let copied = tokio::io::copy(&mut excess, &mut tokio::io::sink()).await;
            if copied.is_err() || excess.limit() > 0 {
                return Err(ReadError::Closed);
            }
        }
        Ok(bytes)
    }
}
