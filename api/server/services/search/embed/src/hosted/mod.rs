//! Providers that are reached over HTTP: authentication, retries and errors.

pub(crate) mod sigv4;
mod wire;

use std::time::{Duration, SystemTime};

use api_egress::header::{AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderValue, RETRY_AFTER};
use api_egress::{EgressClient, EgressError, Method, Request, Response, Url};
use api_search_types::{ApiKey, EmbedError, Embeddings, ProviderConfig, ProviderKind, Purpose};
use futures_util::future::try_join_all;
use node_base::backoff;
use serde_json::Value;

use crate::passage::estimate_tokens;

pub(crate) use sigv4::sha256_hex;
use wire::Protocol;

/// The time for one request. A model on a CPU needs many seconds for a batch.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(120);
const RESPONSE_BYTES_MAX: usize = 64 << 20;
/// The pause before the first retry. It doubles for each further one.
const BACKOFF_START: Duration = Duration::from_millis(250);
/// The requests at a time to a model that takes one text per request.
const SINGLE_TEXT_CONCURRENCY: usize = 4;
/// The longest part of a provider's error message that is passed on.
const MESSAGE_CHARS_MAX: usize = 300;

#[derive(Clone, Copy)]
pub(crate) struct RequestOptions {
    pub(crate) timeout: Duration,
    /// Whether server and connection errors are retried. A rate limit always is.
    pub(crate) retries_failures: bool,
}

impl Default for RequestOptions {
    fn default() -> Self {
        Self { timeout: REQUEST_TIMEOUT, retries_failures: true }
    }
}

pub(crate) struct HostedProvider {
    client: EgressClient,
    config: ProviderConfig,
    protocol: Protocol,
    url: Url,
}

impl HostedProvider {
    pub(crate) fn new(client: EgressClient, config: ProviderConfig) -> Result<Self, EmbedError> {
        let protocol = Protocol::of(&config);
        let url = protocol.url(&config);
        let url = url.ok_or_else(|| EmbedError::Config("it has no valid endpoint".to_owned()))?;
        Ok(Self { client, config, protocol, url })
    }

    /// Returns the URL that requests go to. Two servers can use one name for different models.
    pub(crate) fn origin(&self) -> &str {
        self.url.as_str()
    }

    pub(crate) fn batch_texts_max(&self) -> usize {
        match self.protocol {
            Protocol::OpenAi if self.config.kind == ProviderKind::OpenAi => 128,
            Protocol::Cohere | Protocol::BedrockCohere => 96,
            // The default limit of Text Embeddings Inference, which also serves OpenAI's protocol.
            Protocol::OpenAi | Protocol::HuggingFace => 32,
            Protocol::BedrockTitan | Protocol::BedrockNova => SINGLE_TEXT_CONCURRENCY,
        }
    }

    /// Embeds one batch.
    pub(crate) async fn embed(
        &self,
        purpose: Purpose,
        texts: &[String],
        options: RequestOptions,
    ) -> Result<Embeddings, EmbedError> {
        let size = match self.protocol {
            Protocol::BedrockTitan | Protocol::BedrockNova => 1,
            _ => texts.len().max(1),
        };
        let requests = texts.chunks(size).map(|texts| self.request(purpose, texts, options));
        let mut all = Embeddings::default();
        try_join_all(requests.collect::<Vec<_>>())
            .await?
            .into_iter()
            .for_each(|part| all.append(part));
        Ok(all)
    }

    #[expect(clippy::disallowed_methods, reason = "providers are not used in the simulator")]
    async fn request(
        &self,
        purpose: Purpose,
        texts: &[String],
        options: RequestOptions,
    ) -> Result<Embeddings, EmbedError> {
        let body = self.protocol.request_body(&self.config, purpose, texts).to_string();
        let mut attempt = 0;
        loop {
            let request = self.authenticated(body.clone().into_bytes(), SystemTime::now())?;
            let request = Request { timeout: options.timeout, ..request };
            let (error, headers) = match self.client.send(request).await {
                Ok(response) if response.status.is_success() => {
                    let (vectors, tokens) = self.protocol.parse(&response)?;
                    let estimate =
                        || texts.iter().map(|text| u64::from(estimate_tokens(text))).sum();
                    return Ok(Embeddings { vectors, tokens: tokens.unwrap_or_else(estimate) });
                }
                Ok(response) if is_temporary(&response) => {
                    (self.error(&response), response.headers)
                }
                Ok(response) => return Err(self.error(&response)),
                Err(error @ EgressError::Connection(_)) => (error.into(), HeaderMap::new()),
                Err(error) => return Err(error.into()),
            };
            let is_rate_limit = matches!(error, EmbedError::Status { status: 429, .. });
            if is_refusal(&error) || !(options.retries_failures || is_rate_limit) {
                return Err(error);
            }
            let Some(delay) = retry_delay(purpose, attempt, &headers, SystemTime::now()) else {
                return Err(error);
            };
            tracing::debug!(cause = error.code(), ?delay, "retrying an embedding request");
            tokio::time::sleep(delay).await;
            attempt += 1;
        }
    }

    fn authenticated(&self, body: Vec<u8>, now: SystemTime) -> Result<Request, EmbedError> {
        let mut secrets = Vec::new();
        if let Some(ApiKey(key)) = &self.config.api_key {
            let region =
                self.config.aws_region().filter(|_| self.config.kind == ProviderKind::Bedrock);
            if let Some((region, credentials)) = region.zip(sigv4::Credentials::parse(key)) {
                secrets = credentials.sign(region, &self.url, &body, now);
            } else if self.url.host_str().is_some_and(|host| host.ends_with(".openai.azure.com")) {
                secrets.push(("api-key", key.clone()));
            } else {
                secrets.push((AUTHORIZATION.as_str(), format!("Bearer {key}")));
            }
        }
        let mut headers = HeaderMap::new();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static(sigv4::CONTENT_TYPE));
        for (name, value) in secrets {
            let malformed = |_| EmbedError::Config("its API key is malformed".to_owned());
            let mut value = HeaderValue::try_from(value).map_err(malformed)?;
            value.set_sensitive(true);
            headers.insert(name, value);
        }
        Ok(Request {
            method: Method::POST,
            url: self.url.clone(),
            headers,
            body,
            timeout: REQUEST_TIMEOUT,
            response_bytes_max: RESPONSE_BYTES_MAX,
        })
    }

    /// Takes the message from a JSON error, without the key, which some providers quote.
    fn error(&self, response: &Response) -> EmbedError {
        let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        let places = ["/error/message", "/error", "/message", "/Message", "/detail"];
        let message = places.iter().find_map(|place| body.pointer(place)?.as_str());
        let message = message.or(response.status.canonical_reason()).unwrap_or("no message");
        let mut message = message.replace(char::is_control, " ");
        if let Some(ApiKey(key)) = &self.config.api_key {
            for part in key.split(':').filter(|part| part.len() > 3) {
                message = message.replace(part, "[key]");
            }
        }
        let message = message.chars().take(MESSAGE_CHARS_MAX).collect();
        EmbedError::Status { status: response.status.as_u16(), message }
    }
}

/// Returns whether the provider says that the request is at fault, so that a retry cannot help.
pub(crate) fn is_refusal(error: &EmbedError) -> bool {
    match error {
        EmbedError::Status { status: 400 | 413 | 422, .. } => true,
        // OpenAI for a batch above the tokens per minute, and llama.cpp for a long text.
        EmbedError::Status { status: 429 | 500, message } => message.contains("too large"),
        _ => false,
    }
}

fn is_temporary(response: &Response) -> bool {
    match response.status.as_u16() {
        // OpenAI also uses this status for an account without credit.
        429 => !String::from_utf8_lossy(&response.body).contains("insufficient_quota"),
        status => status == 408 || status >= 500,
    }
}

/// Returns the pause after a failed attempt, counted from 0, or `None` to give up. A provider that
/// asks for a longer pause than the caller can wait gets no early retry.
pub(crate) fn retry_delay(
    purpose: Purpose,
    attempt: u32,
    headers: &HeaderMap,
    now: SystemTime,
) -> Option<Duration> {
    let (retries_max, delay_max) = match purpose {
        Purpose::Query => (2, Duration::from_secs(3)),
        Purpose::Document => (4, Duration::from_secs(120)),
    };
    if attempt >= retries_max {
        return None;
    }
    let text = headers.get(RETRY_AFTER).and_then(|value| value.to_str().ok());
    let seconds = text.and_then(backoff::retry_after);
    let date = text.and_then(|text| httpdate::parse_http_date(text).ok());
    let requested = seconds.or_else(|| date?.duration_since(now).ok()).unwrap_or_default();
    // Up to half as long again, so that nodes do not retry at the same instant.
    let noise = now.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().subsec_micros();
    let backoff =
        backoff::delay(BACKOFF_START, attempt, Duration::MAX).mul_f64(1.0 + f64::from(noise) / 2e6);
    (requested <= delay_max).then(|| requested.max(backoff))
}
