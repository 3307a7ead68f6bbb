//! The signed requests of ACME, and the objects that they return.

use api_egress::header::{CONTENT_TYPE, HeaderMap, HeaderValue, LOCATION, RETRY_AFTER};
use api_egress::{EgressClient, Method, Request, Response};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use node_base::{Duration, Timestamp, backoff};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::error::{AcmeProblem, OrderError};
use crate::settings::https_url;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
const RESPONSE_BYTES_MAX: usize = 64 << 10;
/// An authority may reject any nonce, and then supplies the next.
const NONCE_TRIES: u32 = 10;
const TOKEN_BYTES_MAX: usize = 256;
const RETRY_AFTER_MAX: Duration = Duration::from_secs(7 * 24 * 3_600);

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Directory {
    new_nonce: String,
    new_account: String,
    new_order: String,
    renewal_info: Option<String>,
}

impl Directory {
    async fn fetch(http: &EgressClient, url: &str) -> Result<Self, OrderError> {
        let response = send(http, Method::GET, url, Vec::new()).await?;
        match response.status.as_u16() {
            429 | 500.. => Err(refusal(&response)),
            _ => serde_json::from_slice(&response.body).map_err(|_| {
                OrderError::unusable("acme.directory_url is not the URL of an ACME directory")
            }),
        }
    }
}

/// When the authority wants a certificate renewed (RFC 9773, section 4.2).
pub(crate) struct RenewalInfo {
    pub(crate) window: (Timestamp, Timestamp),
    pub(crate) explanation_url: Option<String>,
    pub(crate) retry_after: Option<Duration>,
}

impl RenewalInfo {
    pub(crate) fn parse(response: &Response) -> Option<Self> {
        let object: Value = serde_json::from_slice(&response.body).ok()?;
        let time = |name: &str| object["suggestedWindow"][name].as_str()?.parse::<Timestamp>().ok();
        let window = Some((time("start")?, time("end")?)).filter(|(start, end)| start < end)?;
        let explanation_url = object["explanationURL"].as_str().map(str::to_owned);
        Some(Self { window, explanation_url, retry_after: retry_after(response) })
    }
}

/// Returns `None` if the authority offers no renewal information.
pub(crate) async fn renewal_info(
    http: &EgressClient,
    directory_url: &str,
    certificate_id: &str,
) -> Result<Option<RenewalInfo>, OrderError> {
    let directory = Directory::fetch(http, directory_url).await?;
    let Some(base) = directory.renewal_info else { return Ok(None) };
    let url = format!("{}/{certificate_id}", base.trim_end_matches('/'));
    let response = send(http, Method::GET, &url, Vec::new()).await?;
    if !response.status.is_success() {
        return Err(refusal(&response));
    }
    let info = RenewalInfo::parse(&response);
    info.map(Some).ok_or_else(|| OrderError::unusable("it has no valid renewal window"))
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Status {
    Pending,
    Ready,
    Processing,
    Valid,
    /// Also expired, revoked or deactivated.
    #[serde(other)]
    Invalid,
}

#[derive(Deserialize)]
pub(crate) struct Order {
    pub(crate) status: Status,
    #[serde(default)]
    pub(crate) authorizations: Vec<String>,
    pub(crate) finalize: String,
    pub(crate) certificate: Option<String>,
    pub(crate) error: Option<AcmeProblem>,
}

#[derive(Deserialize)]
pub(crate) struct Authorization {
    pub(crate) status: Status,
    #[serde(default)]
    pub(crate) challenges: Vec<Challenge>,
}

#[derive(Deserialize)]
pub(crate) struct Challenge {
    #[serde(rename = "type")]
    pub(crate) kind: String,
    pub(crate) url: String,
    pub(crate) status: Status,
    #[serde(default)]
    pub(crate) token: String,
    pub(crate) error: Option<AcmeProblem>,
}

pub(crate) fn is_token(text: &str) -> bool {
    (1..=TOKEN_BYTES_MAX).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

pub(crate) fn encode(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

/// The requests of one account to one authority.
pub(crate) struct Session {
    http: EgressClient,
    directory: Directory,
    key: Box<EcdsaKeyPair>,
    account_url: Option<String>,
    nonce: Option<String>,
}

impl Session {
    /// Finds the account of a P-256 key, or creates it.
    pub(crate) async fn open(
        http: &EgressClient,
        directory_url: &str,
        key: &[u8],
        email: Option<&str>,
    ) -> Result<Self, OrderError> {
        let algorithm = &ECDSA_P256_SHA256_FIXED_SIGNING;
        let key = EcdsaKeyPair::from_pkcs8(algorithm, key, &SystemRandom::new()).map(Box::new);
        let key = key.map_err(|_| OrderError::Key)?;
        let directory = Directory::fetch(http, directory_url).await?;
        let mut session =
            Self { http: http.clone(), directory, key, account_url: None, nonce: None };
        let mut account = json!({"termsOfServiceAgreed": true});
        if let Some(email) = email {
            account["contact"] = json!([format!("mailto:{email}")]);
        }
        let url = session.directory.new_account.clone();
        session.account_url = Some(location(&session.post(&url, Some(account)).await?)?);
        Ok(session)
    }

    /// Returns the order's URL. `replaces` identifies the current certificate.
    pub(crate) async fn new_order(
        &mut self,
        name: &str,
        replaces: Option<String>,
    ) -> Result<String, OrderError> {
        let url = self.directory.new_order.clone();
        let order = json!({"identifiers": [{"type": "dns", "value": name}]});
        if let Some(id) = replaces.filter(|_| self.directory.renewal_info.is_some()) {
            let mut renewal = order.clone();
            renewal["replaces"] = json!(id);
            match self.post(&url, Some(renewal)).await {
                // An abandoned order has claimed the certificate, or another account obtained it.
                Err(OrderError::Refused { status, .. }) if !matches!(status, Some(429 | 503)) => {}
                response => return location(&response?),
            }
        }
        location(&self.post(&url, Some(order)).await?)
    }

    /// Reads an object, and how long the authority asks to wait before it is read again.
    pub(crate) async fn get<T: DeserializeOwned>(
        &mut self,
        url: &str,
    ) -> Result<(T, Option<Duration>), OrderError> {
        let response = self.post(url, None).await?;
        let object = serde_json::from_slice(&response.body);
        let object = object.map_err(|_| OrderError::unusable("it is not an ACME object"))?;
        Ok((object, retry_after(&response)))
    }

    /// Sends a signed request. One without a payload only reads.
    pub(crate) async fn post(
        &mut self,
        url: &str,
        payload: Option<Value>,
    ) -> Result<Response, OrderError> {
        let payload = payload.map(|payload| encode(payload.to_string())).unwrap_or_default();
        let mut tries = 0;
        loop {
            let nonce = self.take_nonce().await?;
            let body = self.sign(url, &nonce, &payload)?;
            let response = send(&self.http, Method::POST, url, body).await?;
            self.nonce = header(&response, "replay-nonce");
            if response.status.is_success() {
                return Ok(response);
            }
            tries += 1;
            match refusal(&response) {
                OrderError::Refused { problem, .. }
                    if problem.is_bad_nonce() && tries < NONCE_TRIES => {}
                error => return Err(error),
            }
        }
    }

    async fn take_nonce(&mut self) -> Result<String, OrderError> {
        if let Some(nonce) = self.nonce.take() {
            return Ok(nonce);
        }
        let response = send(&self.http, Method::HEAD, &self.directory.new_nonce, vec![]).await?;
        header(&response, "replay-nonce").ok_or_else(|| refusal(&response))
    }

    /// Returns a JSON Web Signature (RFC 7515) in the flattened form.
    fn sign(&self, url: &str, nonce: &str, payload: &str) -> Result<Vec<u8>, OrderError> {
        let mut protected = json!({"alg": "ES256", "nonce": nonce, "url": url});
        if let Some(account) = &self.account_url {
            protected["kid"] = json!(account);
        } else {
            let (x, y) = self.coordinates();
            protected["jwk"] = json!({"crv": "P-256", "kty": "EC", "x": x, "y": y});
        }
        let protected = encode(protected.to_string());
        let message = format!("{protected}.{payload}");
        let signature = self.key.sign(&SystemRandom::new(), message.as_bytes());
        let signature = encode(signature.map_err(|_| OrderError::Key)?);
        let body = json!({"protected": protected, "payload": payload, "signature": signature});
        Ok(body.to_string().into_bytes())
    }

    fn coordinates(&self) -> (String, String) {
        // An uncompressed point: the byte 4, then 32 bytes for each coordinate.
        let (x, y) = self.key.public_key().as_ref()[1..].split_at(32);
        (encode(x), encode(y))
    }

    /// Returns the response to a challenge. RFC 7638 fixes the text of the key that is hashed.
    pub(crate) fn key_authorization(&self, token: &str) -> String {
        let (x, y) = self.coordinates();
        let key = format!(r#"{{"crv":"P-256","kty":"EC","x":"{x}","y":"{y}"}}"#);
        format!("{token}.{}", encode(node_base::sha256(key.as_bytes()).0))
    }
}

async fn send(
    http: &EgressClient,
    method: Method,
    url: &str,
    body: Vec<u8>,
) -> Result<Response, OrderError> {
    let url = https_url(url).ok_or_else(|| OrderError::unusable("it names a URL without HTTPS"))?;
    let host = url.authority().to_owned();
    let mut headers = HeaderMap::new();
    if !body.is_empty() {
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/jose+json"));
    }
    let (timeout, response_bytes_max) = (REQUEST_TIMEOUT, RESPONSE_BYTES_MAX);
    let request = Request { method, url, headers, body, timeout, response_bytes_max };
    Box::pin(http.send(request)).await.map_err(|cause| match cause {
        api_egress::EgressError::TooLarge(_) => OrderError::Unusable(cause.to_string()),
        cause => OrderError::Unreachable { host, cause },
    })
}

fn header(response: &Response, name: &str) -> Option<String> {
    Some(response.headers.get(name)?.to_str().ok()?.to_owned())
}

fn location(response: &Response) -> Result<String, OrderError> {
    let url = header(response, LOCATION.as_str()).filter(|url| https_url(url).is_some());
    url.ok_or_else(|| OrderError::unusable("it lacks a valid Location header"))
}

/// Reads a number of seconds. A date is ignored, which leaves the usual backoff.
fn retry_after(response: &Response) -> Option<Duration> {
    let pause = backoff::retry_after(&header(response, RETRY_AFTER.as_str())?)?;
    Some(pause.min(RETRY_AFTER_MAX))
}

pub(crate) fn refusal(response: &Response) -> OrderError {
    let mut problem: AcmeProblem = serde_json::from_slice(&response.body).unwrap_or_default();
    if problem.detail.is_empty() {
        problem.detail = format!("status {}", response.status);
    }
    let status = Some(response.status.as_u16());
    OrderError::Refused { problem, status, retry_after: retry_after(response) }
}
