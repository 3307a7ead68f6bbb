//! A client for the transit secrets engine of Vault and OpenBao.
//!
//! It asks for a data key instead of calling `encrypt`, which would create a key whose name is
//! mistyped. The root key therefore never leaves the node.
//!
//! Never here: caches of keys, replicated state.

use std::net::IpAddr;
use std::path::Path;
use std::sync::{LazyLock, Mutex, PoisonError};

use api_egress::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use api_egress::{EgressClient, EgressPolicy, Method, Request, TrustedRoots, Url};
use api_ops::keys::{EncryptionSettings, KeyError, Transit, read_file};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures_util::future::BoxFuture;
use node_base::Duration;
use node_base::crypto::SecretKey;
use node_world::World;
use serde_json::{Value, json};

const RESPONSE_BYTES_MAX: usize = 32 << 10;
const MESSAGE_CHARS_MAX: usize = 200;
/// `scaidrive` in Base64. A derived key requires a context, and other keys ignore it.
const CONTEXT: &str = "c2NhaWRyaXZl";
const DAY_SECONDS: u64 = 24 * 3_600;

pub struct VaultClient {
    world: World,
    settings: EncryptionSettings,
    remote: EgressClient,
    /// Ignores proxy variables: a proxy could read a request without TLS.
    local: LazyLock<EgressClient>,
    token_warning: Mutex<Option<String>>,
}

/// Parses `encryption.vault_url`.
///
/// # Errors
/// The rule that the URL breaks.
pub fn parse_url(text: &str) -> Result<Url, &'static str> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    match url.filter(|url| url.username().is_empty() && url.password().is_none()) {
        Some(url) if url.scheme() == "https" || is_loopback(&url) => Ok(url),
        Some(_) => Err("must use https, unless it is a loopback address"),
        None => Err("must be a URL such as https://vault.example.com:8200"),
    }
}

fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

fn invalid(setting: &str, rule: &str) -> KeyError {
    KeyError(format!("encryption.{setting} {rule}"))
}

impl VaultClient {
    pub fn new(world: World, settings: EncryptionSettings) -> Self {
        let local = || {
            let allow = ["127.0.0.0/8", "::1/128"].map(|net| net.parse().expect("a network"));
            EgressClient::new(EgressPolicy { allow: allow.into(), ..Default::default() })
        };
        Self {
            world,
            settings,
            remote: EgressClient::unrestricted(),
            local: LazyLock::new(local),
            token_warning: Mutex::default(),
        }
    }

    async fn read_text(&self, path: &Path) -> Result<String, KeyError> {
        let bytes = read_file(&self.world, path).await?;
        Ok(api_charset::decode(&bytes, None).unwrap_or_default().into_owned())
    }

    async fn headers(&self) -> Result<HeaderMap, KeyError> {
        let path = self.settings.vault_token_file.as_ref();
        let path = path.ok_or_else(|| invalid("vault_token_file", "is not set"))?;
        let text = self.read_text(path).await?;
        let mut token = Some(text.trim_matches(|it: char| !it.is_ascii_graphic() || it == '"'))
            .filter(|token| !token.is_empty() && token.bytes().all(|it| it.is_ascii_graphic()))
            .and_then(|token| HeaderValue::from_str(token).ok())
            .ok_or_else(|| invalid("vault_token_file", "must hold one token and nothing else"))?;
        token.set_sensitive(true);
        let mut headers = HeaderMap::new();
        headers.insert("x-vault-token", token);
        // Vault Agent can be set to require it.
        headers.insert("x-vault-request", HeaderValue::from_static("true"));
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        if let Some(name) = &self.settings.vault_namespace {
            let name = name.parse().map_err(|_| invalid("vault_namespace", "is not valid"))?;
            headers.insert("x-vault-namespace", name);
        }
        Ok(headers)
    }

    async fn client(&self, url: &Url) -> Result<EgressClient, KeyError> {
        let client = if is_loopback(url) { &*self.local } else { &self.remote };
        let Some(path) = &self.settings.vault_ca_file else { return Ok(client.clone()) };
        let roots = TrustedRoots::parse(&self.read_text(path).await?);
        let roots = roots.ok_or_else(|| invalid("vault_ca_file", "must hold PEM certificates"))?;
        Ok(client.trusting(roots))
    }

    /// Renews the token, and returns why it will nevertheless expire.
    async fn renew_token(&self) -> Option<String> {
        let failure = self.post("auth/token/renew-self", json!({})).await.err();
        let failure = failure.map(|error| format!("it cannot be renewed: {error}"));
        let Ok(token) = self.send(Method::GET, "auth/token/lookup-self", Vec::new()).await else {
            return failure;
        };
        // A token that never expires, such as a root token, has no expiry time.
        let expires_at = token["expire_time"].as_str()?;
        let (left, granted) = (token["ttl"].as_u64()?, token["creation_ttl"].as_u64()?);
        // Short-lived tokens come from an agent, which replaces them late in their life.
        let margin = if granted > DAY_SECONDS { granted / 4 } else { granted / 10 };
        if left < margin.min(7 * DAY_SECONDS) {
            return Some(format!("it expires at {expires_at}, and renewals do not extend it"));
        }
        failure.filter(|_| token["renewable"] == true)
    }

    async fn post(&self, path: &str, body: Value) -> Result<Value, KeyError> {
        self.send(Method::POST, path, body.to_string().into_bytes()).await
    }

    /// Returns the `data` of the response. Redirects are not followed, because of the token.
    async fn send(&self, method: Method, path: &str, body: Vec<u8>) -> Result<Value, KeyError> {
        let url = self.settings.vault_url.as_deref().ok_or("is not set").and_then(parse_url);
        let mut url = url.map_err(|rule| invalid("vault_url", rule))?;
        let server = url.origin().ascii_serialization();
        let prefix = url.path().trim_end_matches('/').trim_end_matches("/v1");
        let parts: Vec<&str> = path.split('/').filter(|part| !part.is_empty()).collect();
        url.set_path(&format!("{prefix}/v1/{}", parts.join("/")));
        let client = self.client(&url).await?;
        let response = client.send_once(Request {
            method,
            url,
            headers: self.headers().await?,
            body,
            timeout: Duration::from_secs(self.settings.vault_timeout_seconds),
            response_bytes_max: RESPONSE_BYTES_MAX,
        });
        let response = Box::pin(response).await;
        let response = response.map_err(|error| KeyError(format!("Vault at {server}: {error}")))?;
        let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        if response.status.is_success() {
            return Ok(body["data"].clone());
        }
        let reason = body["errors"][0].as_str().or(response.status.canonical_reason());
        let reason = reason.unwrap_or_default().split_whitespace().collect::<Vec<_>>().join(" ");
        let reason: String =
            reason.chars().filter(|it| !it.is_control()).take(MESSAGE_CHARS_MAX).collect();
        let status = response.status.as_u16();
        Err(KeyError(format!("Vault at {server} refused {path} with status {status}: {reason}")))
    }
}

fn unexpected() -> KeyError {
    invalid("vault_url", "does not respond like a transit service")
}

fn plaintext(data: &Value) -> Result<SecretKey, KeyError> {
    let bytes = data["plaintext"].as_str().and_then(|text| STANDARD.decode(text).ok());
    bytes.and_then(|bytes| bytes.try_into().ok()).map(SecretKey::from_bytes).ok_or_else(unexpected)
}

impl Transit for VaultClient {
    fn generate<'a>(
        &'a self,
        mount: &'a str,
        key: &'a str,
    ) -> BoxFuture<'a, Result<(SecretKey, String), KeyError>> {
        Box::pin(async move {
            let body = json!({ "bits": 256, "context": CONTEXT });
            let data = self.post(&format!("{mount}/datakey/plaintext/{key}"), body).await?;
            let ciphertext = data["ciphertext"].as_str().ok_or_else(unexpected)?;
            Ok((plaintext(&data)?, ciphertext.to_owned()))
        })
    }

    fn decrypt<'a>(
        &'a self,
        mount: &'a str,
        key: &'a str,
        ciphertext: &'a str,
    ) -> BoxFuture<'a, Result<SecretKey, KeyError>> {
        Box::pin(async move {
            let body = json!({ "ciphertext": ciphertext, "context": CONTEXT });
            let data = self.post(&format!("{mount}/decrypt/{key}"), body).await?;
            let warning = self.renew_token().await;
            *self.token_warning.lock().unwrap_or_else(PoisonError::into_inner) = warning;
            plaintext(&data)
        })
    }

    fn token_warning(&self) -> Option<String> {
        self.token_warning.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
