//! Clients whose id is the URL of their metadata (draft-ietf-oauth-client-id-metadata-document).
//!
//! Anyone can name a URL, so a document is fetched only for a signed-in user, and only within the
//! egress policy. It is needed until the user has consented: grants are bound to the URL.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use api_egress::header::{ACCEPT, HeaderMap, HeaderValue};
use api_egress::{EgressClient, EgressPolicy, Method, Request, StatusCode};
use node_base::{Duration, Timestamp, UserId};
use serde::Deserialize;

use super::assistant::{Assistant, document_url};
use super::attempts::Attempts;

const DOCUMENT_BYTES_MAX: usize = 16 << 10;
const TIMEOUT: Duration = Duration::from_secs(10);
/// Long enough for the pages of one consent.
const CACHE_LIFETIME: Duration = Duration::from_secs(300);
const CACHED_MAX: usize = 256;

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum DocumentError {
    /// The user has caused too many fetches.
    Throttled,
    /// Only the log has the cause, which could reveal what listens on a private network.
    Unavailable,
    Invalid(&'static str),
}

#[derive(Deserialize)]
struct Document {
    client_id: String,
    client_name: Option<String>,
    redirect_uris: Vec<String>,
    client_secret: Option<String>,
    token_endpoint_auth_method: Option<String>,
    token_endpoint_auth_methods_supported: Option<Vec<String>>,
    grant_types: Option<Vec<String>>,
    response_types: Option<Vec<String>>,
}

fn parse(id: &str, body: &[u8]) -> Result<Assistant, &'static str> {
    let document: Document = serde_json::from_slice(body)
        .map_err(|_| "its metadata must be a JSON object with client_id and redirect_uris")?;
    if document.client_id != id {
        return Err("the client_id in its metadata must be the URL of that document");
    }
    let allows = |list: Option<Vec<String>>, wanted: &str| {
        list.is_none_or(|list| list.iter().any(|value| value == wanted))
    };
    let method = document.token_endpoint_auth_method.map(|method| vec![method]);
    let methods = document.token_endpoint_auth_methods_supported.or(method);
    if document.client_secret.is_some() || !allows(methods, "none") {
        return Err("its metadata must have no secret, and allow the authentication method none");
    }
    if !allows(document.grant_types, "authorization_code")
        || !allows(document.response_types, "code")
    {
        return Err("its metadata must allow the authorization code flow");
    }
    Ok(Assistant::from_document(
        id,
        &document.client_name.unwrap_or_default(),
        &document.redirect_uris,
    ))
}

/// Fetches and caches the documents.
pub(crate) struct ClientDocuments {
    egress: EgressClient,
    /// Valid documents by URL, with the time of their fetch.
    cache: Mutex<BTreeMap<String, (Assistant, Timestamp)>>,
    /// A user's fetches are slowed down like wrong passwords.
    fetches: Attempts,
}

impl ClientDocuments {
    pub(super) fn new(policy: EgressPolicy) -> Self {
        Self {
            egress: EgressClient::new(policy),
            cache: Mutex::default(),
            fetches: Attempts::default(),
        }
    }

    pub(crate) async fn load(
        &self,
        id: &str,
        user: UserId,
        now: Timestamp,
    ) -> Result<Assistant, DocumentError> {
        if let Some((assistant, _)) = self.lock_cache(now).get(id) {
            return Ok(assistant.clone());
        }
        let user = user.to_string();
        if self.fetches.until(&user, now).is_some_and(|until| now < until) {
            return Err(DocumentError::Throttled);
        }
        self.fetches.record_failure(&user, now);
        let body = Box::pin(self.fetch(id)).await.map_err(|cause| {
            tracing::warn!(client_id = id, %user, %cause, "cannot fetch an assistant's metadata");
            DocumentError::Unavailable
        })?;
        let assistant = parse(id, &body).map_err(DocumentError::Invalid)?;
        let mut cache = self.lock_cache(now);
        if cache.len() < CACHED_MAX {
            cache.insert(id.to_owned(), (assistant.clone(), now));
        }
        Ok(assistant)
    }

    fn lock_cache(
        &self,
        now: Timestamp,
    ) -> MutexGuard<'_, BTreeMap<String, (Assistant, Timestamp)>> {
        let mut cache = self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        // A fetch is in the future if the clock was set back.
        cache.retain(|_, (_, at)| now.since(*at).max(at.since(now)) < CACHE_LIFETIME);
        cache
    }

    /// Follows no redirect.
    async fn fetch(&self, id: &str) -> Result<Vec<u8>, String> {
        let request = Request {
            method: Method::GET,
            url: document_url(id).ok_or("the URL is invalid")?,
            headers: HeaderMap::from_iter([(ACCEPT, HeaderValue::from_static("application/json"))]),
            body: Vec::new(),
            timeout: TIMEOUT,
            response_bytes_max: DOCUMENT_BYTES_MAX,
        };
        let response = self.egress.send_once(request).await.map_err(|error| error.to_string())?;
        if response.status != StatusCode::OK {
            return Err(format!("the response has status {}", response.status));
        }
        Ok(response.body)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use node_base::{Timestamp, UserId};
    use serde_json::json;

    use super::{Assistant, document_url, parse};
    use super::{CACHE_LIFETIME, ClientDocuments, DocumentError, EgressPolicy};

    #[test]
    fn an_id_is_a_normalized_https_url_with_a_path() {
        for (id, is_valid) in [
            ("https://a.example/client.json", true),
            ("https://a.example:8443/client.json?token_endpoint_auth_method=none", true),
            ("http://a.example/c", false),
            ("https://a.example/", false),
            ("https://A.example/c", false),
            ("https://a.example/b/%2e%2e/c", false),
            ("https://a.example/c#", false),
            ("https://b@a.example/c", false),
            ("https://:b@a.example/c", false),
            (format!("https://a.example/{}", "c".repeat(400)).as_str(), false),
        ] {
            assert_eq!(document_url(id).is_some(), is_valid, "{id}");
        }
    }

    #[test]
    fn a_document_describes_a_public_client_at_its_own_url() {
        let id = "https://a.example/c";
        let (one, many) = ("token_endpoint_auth_method", "token_endpoint_auth_methods_supported");
        for (fields, is_valid) in [
            (json!({}), true),
            (json!({one: "private_key_jwt", many: ["none", "private_key_jwt"]}), true),
            (json!({"grant_types": ["authorization_code", "other"]}), true),
            (json!({one: "private_key_jwt"}), false),
            (json!({many: ["private_key_jwt"]}), false),
            (json!({"client_secret": "a"}), false),
            (json!({"client_id": "https://a.example/c/"}), false),
            (json!({"grant_types": ["client_credentials"]}), false),
            (json!({"response_types": ["token"]}), false),
            (json!({"redirect_uris": 7}), false),
        ] {
            let uris = ["http://localhost/cb", "http://a.example/cb"];
            let mut document = json!({"client_id": id, "redirect_uris": uris});
            document.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
            let client = parse(id, document.to_string().as_bytes()).ok();
            let tried = ["http://localhost:7/cb", "http://localhost/other", uris[1]];
            let allowed = client.map(|client| tried.map(|uri| client.redirect(uri).is_some()));
            assert_eq!(allowed, is_valid.then_some([true, false, false]), "{fields}");
        }
    }

    #[test]
    fn only_fetches_are_throttled_and_only_for_their_user() {
        let documents = ClientDocuments::new(EgressPolicy::default());
        // These ids are not URLs, so their fetches fail without a request.
        let load = |id: &str, user: u128, now| {
            documents.load(id, UserId::from(user), now).now_or_never().unwrap().err()
        };
        let now = Timestamp::from_millis(0);
        let cached = (Assistant::from_document("cached", "", &[]), now);
        documents.lock_cache(now).insert("cached".to_owned(), cached);
        assert!((0..5).all(|_| load("other", 1, now) == Some(DocumentError::Unavailable)));
        assert_eq!(load("other", 1, now), Some(DocumentError::Throttled));
        assert_eq!(load("other", 2, now), Some(DocumentError::Unavailable));
        assert_eq!(load("cached", 1, now), None);
        assert_eq!(load("cached", 1, now.after(CACHE_LIFETIME)), Some(DocumentError::Unavailable));
    }
}
