//! Blocking JSON requests to Weaviate's REST API.

use std::error::Error;
use std::time::Duration;

use reqwest::header::CONTENT_TYPE;
use reqwest::redirect::Policy;
use reqwest::{Client, Method, StatusCode, Url};
use serde_json::Value;
use tokio::runtime::{Builder, Runtime};

use super::WeaviateSettings;
use crate::{IndexError, Result};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// A batch response repeats the vectors of its request.
const RESPONSE_BYTES_MAX: usize = 64 << 20;
/// How much of Weaviate's error message is reported.
const MESSAGE_CHARS_MAX: usize = 500;

pub(super) struct WeaviateClient {
    http: Client,
    /// `None` only while the client is dropped.
    runtime: Option<Runtime>,
    base: String,
    api_key: Option<String>,
}

impl WeaviateClient {
    pub(super) fn new(settings: &WeaviateSettings) -> Result<Self> {
        let url = Url::parse(&settings.url).ok();
        let url = url.filter(|url| matches!(url.scheme(), "http" | "https")).ok_or_else(|| {
            IndexError::Invalid("search.weaviate.url must be an http or https URL".into())
        })?;
        let root = url.as_str().trim_end_matches('/').trim_end_matches("/v1");
        // This fails if a provider is installed already, and the process uses only this one.
        let _ = rustls::crypto::ring::default_provider().install_default();
        let http = Client::builder()
            .redirect(Policy::none())
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(REQUEST_TIMEOUT)
            .build()
            .map_err(unavailable)?;
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("weaviate")
            .enable_all()
            .build()?;
        let api_key = settings.api_key.clone();
        Ok(Self { http, runtime: Some(runtime), base: format!("{root}/v1"), api_key })
    }

    /// Returns the response's JSON, `Null` for an empty body, or `None` for 404.
    pub(super) fn try_send(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Option<Value>> {
        let mut request = self.http.request(method, format!("{}{path}", self.base));
        if let Some(key) = &self.api_key {
            request = request.bearer_auth(key);
        }
        if let Some(body) = body {
            request = request.header(CONTENT_TYPE, "application/json").body(body.to_string());
        }
        let exchange = async {
            let mut response = request.send().await.map_err(unavailable)?;
            let mut bytes = Vec::new();
            while let Some(chunk) = response.chunk().await.map_err(unavailable)? {
                if bytes.len() + chunk.len() > RESPONSE_BYTES_MAX {
                    return Err(rejected("the response is too large"));
                }
                bytes.extend_from_slice(&chunk);
            }
            Ok((response.status(), bytes))
        };
        let runtime = self.runtime.as_ref().expect("only drop takes the runtime");
        match runtime.block_on(exchange)? {
            (StatusCode::NOT_FOUND, _) => Ok(None),
            (status @ StatusCode::UNAUTHORIZED, _) => {
                Err(rejected(format!("{status}; check search.weaviate.api_key")))
            }
            (StatusCode::FORBIDDEN, bytes) => Err(rejected(format!(
                "the role of search.weaviate.api_key lacks a permission: {}",
                self.explanation(&bytes)
            ))),
            (StatusCode::GONE | StatusCode::UNPROCESSABLE_ENTITY, bytes)
                if String::from_utf8_lossy(&bytes).contains("graphql api is") =>
            {
                Err(rejected(
                    "its GraphQL API is off; run it without DISABLE_GRAPHQL and \
                     NAMESPACES_ENABLED, or remove the setting search.weaviate.url",
                ))
            }
            (status, bytes) if !status.is_success() => {
                Err(rejected(format!("{status} {}", self.explanation(&bytes))))
            }
            (_, bytes) if bytes.is_empty() => Ok(Some(Value::Null)),
            (_, bytes) => serde_json::from_slice(&bytes).map(Some).map_err(rejected),
        }
    }

    /// Returns the message of an error response, without the key, which a proxy may quote.
    fn explanation(&self, body: &[u8]) -> String {
        let json: Value = serde_json::from_slice(body).unwrap_or_default();
        let raw = String::from_utf8_lossy(body);
        let text = json["error"][0]["message"].as_str().unwrap_or(&raw);
        let text = text.replace(char::is_control, " ");
        match self.api_key.as_deref().filter(|key| !key.is_empty()) {
            Some(key) => text.replace(key, "[key]"),
            None => text,
        }
    }

    pub(super) fn send(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Value> {
        let missing = || rejected("404 Not Found; check search.weaviate.url");
        self.try_send(method, path, body)?.ok_or_else(missing)
    }
}

impl Drop for WeaviateClient {
    fn drop(&mut self) {
        // A plain drop blocks, which panics inside another runtime.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

pub(super) fn rejected(cause: impl ToString) -> IndexError {
    let cause: String = cause.to_string().chars().take(MESSAGE_CHARS_MAX).collect();
    IndexError::Unavailable(format!("a request to Weaviate failed: {cause}"))
}

fn unavailable(error: reqwest::Error) -> IndexError {
    let error = error.without_url();
    let causes = std::iter::successors(Some(&error as &dyn Error), |&error| error.source());
    rejected(causes.map(ToString::to_string).collect::<Vec<_>>().join(": "))
}
