//! The editor's discovery document: the file types that it opens, its pages and its proof keys.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use api_http::error::ApiError;
use api_types::v1::error::ErrorCode;
use bytes::Bytes;
use node_base::Duration;
use node_world::{FetchError, FetchRequest, Instant, World};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use quick_xml::events::{BytesStart, Event};
use quick_xml::{Reader, XmlVersion};
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;

use super::proof::{ProofKey, ProofKeys};

/// How long a document is used before it is fetched again.
pub(super) const AGE_MAX: Duration = Duration::from_secs(3_600);
/// The shortest interval between two fetches.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_secs(5);
const FETCH_TIMEOUT: Duration = Duration::from_secs(10);
const DOCUMENT_BYTES_MAX: usize = 4 << 20;

/// The `[wopi]` settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct WopiSettings {
    pub discovery_url: Option<String>,
    /// This cluster's URL for the editor's server, if it is not `public_url`.
    pub host_url: Option<String>,
    /// Whether requests must be signed, if the discovery document has a proof key.
    pub verify_proof: bool,
}

impl Default for WopiSettings {
    fn default() -> Self {
        Self { discovery_url: None, host_url: None, verify_proof: true }
    }
}

/// The office editor that a node is configured with, if any.
#[derive(Default)]
pub struct Editor {
    settings: WopiSettings,
    cache: Mutex<Cache>,
    is_failing: AtomicBool,
}

#[derive(Default)]
struct Cache {
    /// The last good document, which stays in use while the editor is unreachable.
    document: Option<(Arc<Discovery>, Instant)>,
    failure: Option<(ApiError, Instant)>,
}

impl Editor {
    pub fn new(settings: WopiSettings) -> Self {
        Self { settings, ..Self::default() }
    }

    /// Whether the latest attempt to load the discovery document failed.
    pub fn is_failing(&self) -> bool {
        self.is_failing.load(Ordering::Relaxed)
    }

    /// Repeats a failed attempt, which updates [`Self::is_failing`].
    pub async fn recheck(&self, world: &World) {
        if self.is_failing() {
            let _ = self.discovery(world, Duration::ZERO).await;
        }
    }

    pub(super) fn settings(&self) -> &WopiSettings {
        &self.settings
    }

    /// Returns the discovery document, and fetches it first if it is older than `age_max`.
    pub(super) async fn discovery(
        &self,
        world: &World,
        age_max: Duration,
    ) -> Result<Arc<Discovery>, ApiError> {
        let Some(url) = &self.settings.discovery_url else {
            let message = "No office editor is set up. An administrator can connect one with the \
                           setting wopi.discovery_url.";
            return Err(ApiError::new(ErrorCode::NotConfigured, message));
        };
        let mut cache = self.cache.lock().await;
        let now = world.now();
        let is_fresh = cache.document.as_ref().is_some_and(|(_, at)| now.since(*at) < age_max);
        let has_just_failed =
            cache.failure.as_ref().is_some_and(|(_, at)| now.since(*at) < RETRY_INTERVAL);
        if !is_fresh && !has_just_failed {
            let fetched = fetch(world, url).await;
            self.is_failing.store(fetched.is_err(), Ordering::Relaxed);
            match fetched {
                Ok(document) => cache.document = Some((Arc::new(document), world.now())),
                Err(error) => cache.failure = Some((error, world.now())),
            }
        }
        match (&cache.document, &cache.failure) {
            (Some((document, _)), _) => Ok(Arc::clone(document)),
            (None, Some((error, _))) => Err(error.clone()),
            (None, None) => unreachable!("a fetch leaves a document or a failure"),
        }
    }
}

async fn fetch(world: &World, url: &str) -> Result<Discovery, ApiError> {
    let request = FetchRequest {
        method: "GET",
        url: url.to_owned(),
        headers: Vec::new(),
        body: Bytes::new(),
        limit: FETCH_TIMEOUT,
        body_max: DOCUMENT_BYTES_MAX,
    };
    let (code, cause) = match world.fetch().fetch(request).await {
        Ok(reply) if reply.status == 200 => {
            let zone = if url.starts_with("https:") { "external-https" } else { "external-http" };
            match Discovery::parse(&String::from_utf8_lossy(&reply.body), zone) {
                Some(document) => return Ok(document),
                None => (ErrorCode::UpstreamFailed, "it is not a discovery document".to_owned()),
            }
        }
        Ok(reply) => (ErrorCode::UpstreamFailed, format!("it returned status {}", reply.status)),
        Err(error @ FetchError::Elapsed) => (ErrorCode::UpstreamTimeout, error.to_string()),
        Err(error) => (ErrorCode::UpstreamFailed, error.to_string()),
    };
    tracing::warn!(url, cause, "cannot load the office editor's discovery document");
    let message = "The office editor cannot be reached. Try again later, or ask your \
                   administrator to check wopi.discovery_url.";
    Err(ApiError::new(code, message))
}

/// A parsed discovery document.
#[derive(Debug, Default)]
pub(super) struct Discovery {
    /// The URL templates of the editor's pages, by lower-case extension.
    pub(super) edit: BTreeMap<String, String>,
    pub(super) view: BTreeMap<String, String>,
    pub(super) proof_keys: Option<ProofKeys>,
}

impl Discovery {
    /// Where several network zones offer an action, `preferred_zone` wins, and then the first.
    fn parse(xml: &str, preferred_zone: &str) -> Option<Self> {
        let mut reader = Reader::from_str(xml);
        let (mut document, mut is_preferred) = (Self::default(), false);
        loop {
            let tag = match reader.read_event().ok()? {
                Event::Start(tag) | Event::Empty(tag) => tag,
                Event::Eof => break,
                _ => continue,
            };
            match tag.name().0 {
                "net-zone" => is_preferred = attribute(&tag, "name") == preferred_zone,
                "action" => document.add_action(&tag, is_preferred),
                "proof-key" if !attribute(&tag, "modulus").is_empty() => {
                    let key = |n, e| ProofKey::new(&attribute(&tag, n), &attribute(&tag, e));
                    // A key that cannot be read must not turn verification off.
                    let current = key("modulus", "exponent")?;
                    let old = key("oldmodulus", "oldexponent");
                    document.proof_keys = Some(ProofKeys { current, old });
                }
                _ => {}
            }
        }
        (!document.edit.is_empty() || !document.view.is_empty()).then_some(document)
    }

    fn add_action(&mut self, tag: &BytesStart<'_>, is_preferred: bool) {
        let pages = match attribute(tag, "name").as_str() {
            "edit" => &mut self.edit,
            "view" | "view_comment" => &mut self.view,
            _ => return,
        };
        let is_supported = attribute(tag, "requires")
            .split(',')
            .all(|feature| matches!(feature.trim(), "" | "locks" | "update"));
        let (extension, template) =
            (attribute(tag, "ext").to_lowercase(), attribute(tag, "urlsrc"));
        let is_usable = is_supported && !extension.is_empty() && origin(&template).is_some();
        if is_usable && (is_preferred || !pages.contains_key(&extension)) {
            pages.insert(extension, template);
        }
    }

    /// Returns the editor's page for a file name and the file's WOPI URL.
    pub(super) fn page_url(&self, name: &str, can_edit: bool, source: &str) -> Option<String> {
        let extension = name.rsplit_once('.')?.1.to_lowercase();
        let (edit, view) = (self.edit.get(&extension), self.view.get(&extension));
        // Collabora lists only `edit` for most types, and opens it read-only when it must.
        let template = if can_edit { edit.or(view) } else { view.or(edit) }?;
        // Placeholders such as `<ui=UI_LLCC&>` are optional parameters.
        let mut pieces = template.split('<');
        let mut url = pieces.next().unwrap_or_default().to_owned();
        url.extend(pieces.filter_map(|piece| Some(piece.split_once('>')?.1)));
        if !url.ends_with(['?', '&']) {
            url.push(if url.contains('?') { '&' } else { '?' });
        }
        Some(format!("{url}WOPISrc={}", utf8_percent_encode(source, NON_ALPHANUMERIC)))
    }
}

/// Returns the scheme, host and port of an HTTP URL, if they are safe to put into a header.
pub(super) fn origin(url: &str) -> Option<&str> {
    let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"))?;
    let host = rest.split(['/', '?']).next()?;
    let is_plain =
        host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_:[]".contains(&byte));
    (is_plain && !host.is_empty()).then_some(&url[..url.len() - rest.len() + host.len()])
}

/// Returns an attribute's value, or an empty string.
fn attribute(tag: &BytesStart<'_>, name: &str) -> String {
    let found = tag.attributes().flatten().find(|attribute| attribute.key.0 == name);
    let value = found.and_then(|found| {
        found.normalized_value(XmlVersion::default()).ok().map(|value| value.into_owned())
    });
    value.unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::proptest;

    use super::{Discovery, origin};

    const DOCUMENT: &str = r#"<?xml version="1.0"?><wopi-discovery>
        <net-zone name="internal-http"><app name="Word">
          <action name="edit" ext="docx" urlsrc="http://internal/edit?"/>
        </app></net-zone>
        <net-zone name="external-https"><app name="Word">
          <action name="edit" ext="DOCX" requires="locks,update"
            urlsrc="https://office.test/edit?a=1&amp;&lt;ui=UI_LLCC&amp;&gt;"/>
          <action name="view" ext="docx" urlsrc="https://office.test/view"/>
          <action name="edit" ext="one" requires="cobalt" urlsrc="https://office.test/one?"/>
          <action name="edit" ext="odt" urlsrc="javascript:alert(1)"/>
          <action name="view_comment" ext="pdf" urlsrc="https://office.test/pdf?x=1"/>
        </app></net-zone></wopi-discovery>"#;

    #[test]
    fn the_page_depends_on_the_extension_and_the_permission() {
        let document = Discovery::parse(DOCUMENT, "external-https").expect("it is valid");
        for (name, can_edit, expected) in [
            ("a.Docx", true, Some("https://office.test/edit?a=1&WOPISrc=h%2Ff")),
            ("a.docx", false, Some("https://office.test/view?WOPISrc=h%2Ff")),
            ("a.pdf", true, Some("https://office.test/pdf?x=1&WOPISrc=h%2Ff")),
            ("a.one", true, None),
            ("a.odt", true, None),
            ("docx", true, None),
        ] {
            assert_eq!(document.page_url(name, can_edit, "h/f").as_deref(), expected, "{name}");
        }
        assert_eq!(origin("https://office.test:9980/a?b"), Some("https://office.test:9980"));
        assert_eq!(origin("https://office.test; script-src *"), None);
    }

    #[test]
    fn a_web_page_or_a_corrupt_proof_key_is_rejected() {
        let key = r#"<proof-key modulus="?" exponent="AQAB"/></wopi-discovery>"#;
        for xml in ["<html></html>", &DOCUMENT.replace("</wopi-discovery>", key)] {
            assert!(Discovery::parse(xml, "external-https").is_none(), "{xml}");
        }
    }

    proptest! {
        #[test]
        fn a_damaged_document_yields_only_http_pages(at in 0..DOCUMENT.len(), text in ".{0,8}") {
            let xml = format!("{}{text}{}", &DOCUMENT[..at], &DOCUMENT[at + 1..]);
            let document = Discovery::parse(&xml, "external-https");
            let url = document.and_then(|document| document.page_url("a.docx", true, "f"));
            assert!(url.as_deref().is_none_or(|url| origin(url).is_some()), "{url:?}");
        }
    }
}
