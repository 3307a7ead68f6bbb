//! Fetches and caches the discovery document and signing keys of an external OIDC provider.
//!
//! Concurrent requests share one fetch. While the provider is down, its cached keys stay valid for
//! up to a day, so an outage does not lock out users who have a token.

use std::sync::PoisonError;
use std::sync::atomic::AtomicBool;

use bytes::Bytes;
use jsonwebtoken::jwk::JwkSet;
use node_base::Duration;
use node_world::{FetchError, FetchReply, FetchRequest, Instant, World};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::sync::Mutex;

use super::settings::IssuerSettings;
use super::tenants::TenantBinding;
use crate::token::{Claims, TokenError, Unverified};

const CACHE_TTL: Duration = Duration::from_secs(300);
/// How long cached keys are used while the provider is unreachable.
const STALE_MAX: Duration = Duration::from_secs(24 * 3600);
/// The minimum interval between fetches after a failure, or for an unknown key id.
const REFETCH_INTERVAL: Duration = Duration::from_secs(10);
const FETCH_TIMEOUT: Duration = Duration::from_secs(10);
const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// How long a request waits for another one's fetch before it tries the cached keys.
const LOCK_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, thiserror::Error)]
pub enum IssuerError {
    #[error(transparent)]
    Token(#[from] TokenError),
    #[error("the identity provider timed out")]
    TimedOut,
    #[error("the identity provider failed: {0}")]
    Failed(String),
}

/// The provider's metadata (OpenID Connect Discovery 1.0).
#[derive(Debug, Clone, Deserialize)]
pub struct Discovery {
    issuer: String,
    jwks_uri: String,
    pub authorization_endpoint: Option<String>,
    pub token_endpoint: Option<String>,
    pub device_authorization_endpoint: Option<String>,
    userinfo_endpoint: Option<String>,
    pub(super) revocation_endpoint: Option<String>,
    pub(super) end_session_endpoint: Option<String>,
    #[serde(default)]
    pub(super) scopes_supported: Vec<String>,
    #[serde(default)]
    pub(super) token_endpoint_auth_methods_supported: Vec<String>,
}

/// A JWK set (RFC 7517, 5). Keys are parsed one by one, because some types may be unsupported.
#[derive(Deserialize)]
struct RawKeySet {
    keys: Vec<serde_json::Value>,
}

#[derive(Default)]
struct ProviderCache {
    discovery: Option<(Discovery, Instant)>,
    keys: Option<(JwkSet, Instant)>,
    /// The latest failed fetch.
    failed: Option<(IssuerError, Instant)>,
}

pub struct ExternalProvider {
    pub settings: IssuerSettings,
    /// Only for a tenant's own provider.
    pub(super) binding: Option<TenantBinding>,
    /// Whether the token endpoint accepts the client secret only in the less preferred way.
    pub(super) uses_fallback: AtomicBool,
    world: World,
    // Locked during a fetch, so that concurrent requests share its result.
    cache: Mutex<ProviderCache>,
    /// A copy of the keys that is readable while `cache` is locked.
    last_keys: std::sync::Mutex<Option<(JwkSet, Instant)>>,
    discovered_at: std::sync::Mutex<Option<Instant>>,
    /// Why the latest request for its discovery document or keys failed.
    failure: std::sync::Mutex<Option<IssuerError>>,
}

impl ExternalProvider {
    pub fn new(settings: IssuerSettings, world: World) -> Self {
        let (uses_fallback, cache, last_keys, discovered_at, failure) = Default::default();
        Self {
            settings,
            world,
            binding: None,
            uses_fallback,
            cache,
            last_keys,
            discovered_at,
            failure,
        }
    }

    pub fn failure(&self) -> Option<IssuerError> {
        self.failure.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Repeats a failed request, which updates [`Self::failure`].
    pub async fn recheck(&self) {
        if self.failure().is_some() {
            let _ = self.signing_key_count().await;
        }
    }

    /// Verifies a token's signature.
    ///
    /// # Errors
    /// If the token is invalid, or the keys cannot be fetched.
    pub async fn verify(&self, token: &Unverified<'_>) -> Result<Claims, IssuerError> {
        let began = self.world.now();
        let mut cache = match self.world.within(LOCK_TIMEOUT, self.cache.lock()).await {
            Ok(cache) => cache,
            // Another request's fetch is slow.
            Err(_) => match self.verify_with_cached_keys(token, began) {
                Some(claims) => return Ok(claims),
                None => self.cache.lock().await,
            },
        };
        let now = self.world.now();
        let age = cache.keys.as_ref().map(|(_, fetched_at)| now.since(*fetched_at));
        let has_usable_keys = age.is_some_and(|age| age < STALE_MAX);
        let is_backing_off =
            cache.failed.as_ref().is_some_and(|(_, at)| now.since(*at) < REFETCH_INTERVAL);
        if age.is_none_or(|age| age >= CACHE_TTL) && !(has_usable_keys && is_backing_off) {
            let result = self.fetch_keys(&mut cache, began).await;
            result.or_else(|error| if has_usable_keys { Ok(()) } else { Err(error) })?;
        }
        let verdict =
            cache.keys.as_ref().map(|(keys, fetched_at)| (token.verify(keys), *fetched_at));
        match verdict {
            Some((Err(TokenError::Key), fetched_at))
                if now.since(fetched_at) >= REFETCH_INTERVAL && !is_backing_off =>
            {
                self.fetch_keys(&mut cache, began).await?;
            }
            Some((verdict, _)) => return Ok(verdict?),
            None => {}
        }
        let (keys, _) = cache.keys.as_ref().ok_or(TokenError::Key)?;
        Ok(token.verify(keys)?)
    }

    fn verify_with_cached_keys(&self, token: &Unverified<'_>, now: Instant) -> Option<Claims> {
        let last = self.last_keys.lock().unwrap_or_else(PoisonError::into_inner);
        let (keys, _) =
            last.as_ref().filter(|(_, fetched_at)| now.since(*fetched_at) < STALE_MAX)?;
        token.verify(keys).ok()
    }

    /// Returns the discovery document, from the cache if that is fresh.
    ///
    /// # Errors
    /// If it is invalid or cannot be fetched.
    pub async fn discovery(&self) -> Result<Discovery, IssuerError> {
        let began = self.world.now();
        let mut cache = self.cache.lock().await;
        self.discover(&mut cache, began).await
    }

    /// Whether its tokens can be verified, which remains true during a short outage.
    pub async fn is_usable(&self) -> bool {
        let discovered_at = *self.discovered_at.lock().unwrap_or_else(PoisonError::into_inner);
        let now = self.world.now();
        discovered_at.is_some_and(|at| now.since(at) < STALE_MAX) || self.discovery().await.is_ok()
    }

    async fn discover(
        &self,
        cache: &mut ProviderCache,
        began: Instant,
    ) -> Result<Discovery, IssuerError> {
        let now = self.world.now();
        if let Some((discovery, fetched_at)) = &cache.discovery
            && now.since(*fetched_at) < CACHE_TTL
        {
            return Ok(discovery.clone());
        }
        let base = self.settings.issuer.trim_end_matches('/');
        let url = format!("{base}/.well-known/openid-configuration");
        let discovery: Discovery = self.get_unless_failed(cache, began, url).await?;
        if discovery.issuer != self.settings.issuer {
            return Err(IssuerError::Failed(format!(
                "its discovery document names the issuer '{:.200}', which differs from the \
                 configured issuer",
                discovery.issuer
            )));
        }
        let token = discovery.token_endpoint.iter().chain(&discovery.userinfo_endpoint);
        let token = token.chain(&discovery.device_authorization_endpoint);
        let page = discovery.authorization_endpoint.iter().filter(|_| self.is_of_tenant());
        let plain = |url: &&String| !url.starts_with("https://");
        if token.chain(page).chain([&discovery.jwks_uri]).any(|url| plain(&url))
            && !self.settings.allow_plain_http
        {
            return Err(IssuerError::Failed(
                "its discovery document contains plain http URLs".to_owned(),
            ));
        }
        cache.discovery = Some((discovery.clone(), now));
        *self.discovered_at.lock().unwrap_or_else(PoisonError::into_inner) = Some(now);
        Ok(discovery)
    }

    async fn fetch_keys(
        &self,
        cache: &mut ProviderCache,
        began: Instant,
    ) -> Result<(), IssuerError> {
        let discovery = self.discover(cache, began).await?;
        let published: RawKeySet = self.get_unless_failed(cache, began, discovery.jwks_uri).await?;
        let keys = published.keys.into_iter().filter_map(|key| serde_json::from_value(key).ok());
        let keys = (JwkSet { keys: keys.collect() }, self.world.now());
        *self.last_keys.lock().unwrap_or_else(PoisonError::into_inner) = Some(keys.clone());
        cache.keys = Some(keys);
        Ok(())
    }

    pub(super) async fn signing_key_count(&self) -> Result<usize, IssuerError> {
        let mut cache = self.cache.lock().await;
        self.fetch_keys(&mut cache, self.world.now()).await?;
        Ok(cache.keys.as_ref().map_or(0, |(set, _)| set.keys.len()))
    }

    /// Returns the claims from UserInfo, or `None` if the provider has none for this token. Entra
    /// ID, for one, accepts only tokens for its own API there.
    pub(super) async fn user_info(&self, token: &str) -> Result<Option<Claims>, IssuerError> {
        let Some(url) = self.discovery().await?.userinfo_endpoint else { return Ok(None) };
        let headers = vec![
            ("accept".to_owned(), "application/json".to_owned()),
            ("authorization".to_owned(), format!("Bearer {token}")),
        ];
        let reply = self.fetch("GET", url, headers, Bytes::new()).await?;
        let failed = |why: &str| IssuerError::Failed(format!("its UserInfo endpoint {why}"));
        match reply.status {
            200 => serde_json::from_slice(&reply.body).map_err(|_| failed("did not return JSON")),
            400..=404 => Ok(None),
            status => Err(failed(&format!("returned status {status}"))),
        }
    }

    pub(super) async fn fetch(
        &self,
        method: &'static str,
        url: String,
        headers: Vec<(String, String)>,
        body: Bytes,
    ) -> Result<FetchReply, IssuerError> {
        let (limit, body_max) = (FETCH_TIMEOUT, RESPONSE_BYTES_MAX);
        let request = FetchRequest { method, url, headers, body, limit, body_max };
        let reply = match &self.binding {
            Some(binding) => Box::pin(super::egress::fetch(&binding.egress, request)).await,
            None => self.world.fetch().fetch(request).await,
        };
        reply.map_err(|error| match error {
            FetchError::Elapsed => IssuerError::TimedOut,
            error => IssuerError::Failed(error.to_string()),
        })
    }

    /// A fetch that has failed since `began` fails this request too. Otherwise every queued request
    /// would wait for its own timeout.
    async fn get_unless_failed<T: DeserializeOwned>(
        &self,
        cache: &mut ProviderCache,
        began: Instant,
        url: String,
    ) -> Result<T, IssuerError> {
        if let Some((error, at)) = &cache.failed
            && began < *at
        {
            return Err(error.clone());
        }
        let result = self.get(url).await;
        *self.failure.lock().unwrap_or_else(PoisonError::into_inner) =
            result.as_ref().err().cloned();
        if let Err(error) = &result {
            cache.failed = Some((error.clone(), self.world.now()));
        }
        result
    }

    async fn get<T: DeserializeOwned>(&self, url: String) -> Result<T, IssuerError> {
        let headers = vec![("accept".to_owned(), "application/json".to_owned())];
        let reply = self.fetch("GET", url, headers, Bytes::new()).await?;
        if reply.status != 200 {
            return Err(IssuerError::Failed(format!("it returned status {}", reply.status)));
        }
        serde_json::from_slice(&reply.body)
            .map_err(|_| IssuerError::Failed("its response is not valid JSON".to_owned()))
    }
}
