//! Obtains and caches the access token for XOAUTH2 (RFC 6749, sections 4.4 and 6).

use std::time::{Duration, Instant};

use api_egress::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use api_egress::{EgressClient, Method, Request, Url};
use serde_json::Value;
use tokio::sync::Mutex;

use crate::error::{SendError, SendErrorKind};

const MICROSOFT_SCOPE: &str = "https://outlook.office365.com/.default";
const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);
const RESPONSE_BYTES_MAX: usize = 64 << 10;
const EXPLANATION_CHARS_MAX: usize = 300;
/// With wrong settings, a long queue would otherwise request a token for every attempt.
const REQUEST_INTERVAL_MIN: Duration = Duration::from_secs(2);
/// Also the lifetime of a token that comes without one.
const LIFETIME_SECONDS_MAX: u64 = 3_600;

/// An OAuth client. Not `Debug`, since it holds secrets.
pub struct OAuthConfig {
    pub token_url: String,
    pub client_id: String,
    pub client_secret: String,
    /// Without one, the grant is `client_credentials`.
    pub refresh_token: Option<String>,
    /// The default is that of the refresh token, or else Microsoft 365's.
    pub scope: Option<String>,
}

pub(crate) struct TokenSource {
    http: EgressClient,
    url: Url,
    /// Locked during a request, so that concurrent messages share its result.
    state: Mutex<TokenState>,
}

struct TokenState {
    config: OAuthConfig,
    cached: Option<CachedToken>,
}

struct CachedToken {
    result: Result<String, SendError>,
    received_at: Instant,
    usable_for: Duration,
}

impl TokenSource {
    /// Returns `None` unless the URL is HTTPS and has no credentials.
    pub(crate) fn new(config: OAuthConfig) -> Option<Self> {
        let url = Url::parse(&config.token_url).ok();
        let url = url.filter(|url| url.scheme() == "https" && !url.authority().contains('@'))?;
        let state = Mutex::new(TokenState { config, cached: None });
        Some(Self { http: EgressClient::unrestricted(), url, state })
    }

    #[allow(clippy::disallowed_methods, reason = "a real server's tokens expire in real time")]
    pub(crate) async fn token(&self) -> Result<String, SendError> {
        let mut state = self.state.lock().await;
        if let Some(cached) = &state.cached
            && cached.received_at.elapsed() < cached.usable_for.max(REQUEST_INTERVAL_MIN)
        {
            return cached.result.clone();
        }
        let (result, usable_for) = match Box::pin(self.request(&mut state.config)).await {
            // Exchange Online refuses a token that is about to expire.
            Ok((token, lifetime)) => (Ok(token), lifetime / 2),
            Err(cause) => {
                let host = self.url.authority();
                let reason = format!("cannot get an access token from {host}: {cause}");
                (Err(SendError { reason, kind: SendErrorKind::SignIn }), Duration::ZERO)
            }
        };
        let received_at = Instant::now();
        state.cached = Some(CachedToken { result: result.clone(), received_at, usable_for });
        result
    }

    /// Stops using a token that the SMTP server has refused.
    pub(crate) async fn discard(&self, token: &str) {
        let mut state = self.state.lock().await;
        if let Some(cached) = &mut state.cached
            && cached.result.as_deref() == Ok(token)
        {
            cached.usable_for = Duration::ZERO;
        }
    }

    async fn request(&self, config: &mut OAuthConfig) -> Result<(String, Duration), String> {
        let content_type = HeaderValue::from_static("application/x-www-form-urlencoded");
        let request = Request {
            method: Method::POST,
            url: self.url.clone(),
            headers: HeaderMap::from_iter([(CONTENT_TYPE, content_type)]),
            body: self.form(config).into_bytes(),
            timeout: REQUEST_TIMEOUT,
            response_bytes_max: RESPONSE_BYTES_MAX,
        };
        // Following a redirect would pass the secrets on.
        let response = self.http.send_once(request).await.map_err(|error| error.to_string())?;
        let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        let field = |name: &str| match body.get(name)? {
            Value::String(text) if !text.is_empty() => Some(text.clone()),
            Value::Number(number) => Some(number.to_string()),
            _ => None,
        };
        if !response.status.is_success() {
            let mut parts = vec![format!("status {}", response.status.as_u16())];
            parts.extend(field("error").into_iter().chain(field("error_description")));
            let text = parts.join(": ").replace(char::is_control, " ");
            return Err(text.chars().take(EXPLANATION_CHARS_MAX).collect());
        }
        let token = field("access_token").filter(|it| it.chars().all(|c| c.is_ascii_graphic()));
        let token = token.ok_or("the response has no token; check mail.oauth_token_url")?;
        if let (Some(current), Some(next)) = (&mut config.refresh_token, field("refresh_token")) {
            *current = next;
        }
        let seconds = field("expires_in").and_then(|text| text.parse::<u64>().ok());
        Ok((token, Duration::from_secs(seconds.unwrap_or(u64::MAX).min(LIFETIME_SECONDS_MAX))))
    }

    fn form(&self, config: &OAuthConfig) -> String {
        let (grant, default_scope) = match config.refresh_token {
            Some(_) => ("refresh_token", None),
            None => ("client_credentials", Some(MICROSOFT_SCOPE)),
        };
        // A form has the encoding of a query.
        let mut url = self.url.clone();
        url.query_pairs_mut()
            .clear()
            .append_pair("grant_type", grant)
            .append_pair("client_id", &config.client_id)
            .append_pair("client_secret", &config.client_secret)
            .extend_pairs(config.refresh_token.as_deref().map(|token| ("refresh_token", token)))
            .extend_pairs(config.scope.as_deref().or(default_scope).map(|scope| ("scope", scope)));
        url.query().unwrap_or_default().to_owned()
    }
}
