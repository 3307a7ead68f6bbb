//! One attempt to hand events to a destination.

use std::sync::PoisonError;

use api_egress::header::{HeaderMap, HeaderValue, LOCATION};
use api_egress::{ClientIdentity, EgressClient, Method, Request, Response, TrustedRoots, Url};
use api_ops::meta::query::restore;
use api_ops::meta::table::audit::Event;
use api_ops::meta::table::webhook::{Attempt, Webhook, WebhookKey, WebhookKind};
use node_base::{Duration, TenantId};
use serde_json::json;

use crate::Webhooks;
use crate::elastic::{self, Document};
use crate::failure::SendFailure;
use crate::format::{self, Message, OutgoingEvent};

pub(crate) const SECRET_PURPOSE: &str = api_ops::meta::secret::WEBHOOK;
const WEBHOOK_TIMEOUT: Duration = Duration::from_secs(10);
const SINK_TIMEOUT: Duration = Duration::from_secs(30);
const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// Characters of an error response that the delivery log shows.
const EXCERPT_CHARS: usize = 200;
const TRUSTING_CLIENTS_MAX: usize = 256;
/// The port that RFC 5425 assigns.
const SYSLOG_PORT: u16 = 6_514;
/// Syslog cannot report a rejection, and servers close the connection on a frame above their limit.
const SYSLOG_FRAME_BYTES_MAX: usize = 64 << 10;

/// Whether events are sent with the text that users choose: the payload and the user agent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Details {
    Included,
    Omitted,
}

/// Parses a destination's URL. A syslog address becomes the HTTPS URL of its host and port, which
/// is the form that the egress policy checks.
pub(crate) fn parse_url(kind: WebhookKind, text: &str) -> Result<Url, &'static str> {
    if kind == WebhookKind::Syslog {
        let rule = "must have the form tls://HOST or tls://HOST:PORT";
        let url = Url::parse(text).map_err(|_| rule)?;
        let host = url.host_str().ok_or(rule)?;
        let is_plain = text.starts_with("tls://") && !text.contains(['@', '?', '#']);
        if !is_plain || url.path().len() > 1 {
            return Err(rule);
        }
        let port = url.port().unwrap_or(SYSLOG_PORT);
        return Url::parse(&format!("https://{host}:{port}")).map_err(|_| rule);
    }
    let mut url = Url::parse(text).map_err(|_| "must be a URL such as https://example.com/hook")?;
    match (kind, url.path()) {
        (WebhookKind::SplunkHec, "/") => url.set_path("/services/collector/event"),
        (WebhookKind::Elastic, "/") => url.set_path(elastic::DEFAULT_BULK_PATH),
        _ => {}
    }
    Ok(url)
}

/// Logs the event of a failed attempt that will not be repeated.
pub(crate) fn log_set_aside((tenant, webhook): WebhookKey, attempt: &Attempt) {
    // The receiver's error can quote file names, which are for the tenant alone.
    let Attempt { number, action, response_status: status, .. } = attempt;
    tracing::warn!(%tenant, %webhook, number, %action, ?status, "set an audit event aside");
}

impl Webhooks {
    /// Sends events, of which there is at least one. Also returns whether they were rejected.
    pub(crate) async fn attempt(
        &self,
        key: WebhookKey,
        row: &Webhook,
        events: &[(u64, Event)],
        details: Details,
    ) -> (Attempt, bool) {
        let (number, first) = events.first().expect("a request has an event");
        let mut attempt = Attempt {
            number: *number,
            event: first.id,
            action: first.action.clone(),
            events: u32::try_from(events.len()).unwrap_or(u32::MAX),
            response_status: None,
            error: None,
            duration_ms: 0,
        };
        let started = self.0.ops.world.now();
        let sent =
            Box::pin(self.send(key, row, events, details, &mut attempt.response_status)).await;
        let duration = self.0.ops.world.now().since(started);
        attempt.duration_ms = u32::try_from(duration.as_millis()).unwrap_or(u32::MAX);
        let is_rejected = sent.as_ref().is_err_and(|failure| failure.is_rejection);
        attempt.error = sent.err().map(|failure| failure.reason);
        (attempt.shortened(), is_rejected)
    }

    async fn send(
        &self,
        (tenant, id): WebhookKey,
        row: &Webhook,
        events: &[(u64, Event)],
        details: Details,
        status: &mut Option<u16>,
    ) -> Result<(), SendFailure> {
        let secret = self.secret(tenant, row).await?;
        let events = self.present(tenant, events, details).await?;
        let message = format::encode((id, row.kind), secret.as_deref(), &self.0.host, &events);
        let client = self.client(row).map_err(SendFailure::outage)?;
        let url = parse_url(row.kind, &row.url).map_err(SendFailure::outage)?;
        if row.kind == WebhookKind::Syslog {
            check_frames(&self.0.host, &events)?;
            let identity = secret.as_deref().map(ClientIdentity::parse).transpose();
            let (identity, bytes) =
                (identity.map_err(SendFailure::outage)?, message.body.as_bytes());
            client.send_over_tls(&url, identity.as_ref(), bytes, SINK_TIMEOUT).await?;
            return Ok(());
        }
        let mut request = request(row.kind, url, message).map_err(SendFailure::outage)?;
        if row.kind != WebhookKind::Elastic {
            return exchange(&client, request, status).await.map(drop);
        }
        let mut pending: Vec<_> = events.iter().map(|event| Document::new(json!(event))).collect();
        while !pending.is_empty() {
            let response = exchange(&client, request.clone(), status).await?;
            pending = elastic::documents_to_resend(pending, &response.body)?;
            request.body = pending.iter().map(Document::bulk_item).collect::<String>().into_bytes();
        }
        Ok(())
    }

    async fn secret(&self, tenant: TenantId, row: &Webhook) -> Result<Option<String>, SendFailure> {
        let Some(sealed) = &row.secret else { return Ok(None) };
        let secret = self.0.secrets.unseal(tenant, SECRET_PURPOSE, sealed).await;
        secret.map(Some).map_err(SendFailure::outage)
    }

    async fn present(
        &self,
        tenant: TenantId,
        events: &[(u64, Event)],
        details: Details,
    ) -> Result<Vec<OutgoingEvent>, SendFailure> {
        let restores =
            self.0.ops.read_local(restore::history).await.map_err(SendFailure::outage)?;
        let details_omitted = details == Details::Omitted;
        let present = |(number, mut event): (u64, Event)| {
            if details_omitted {
                (event.payload, event.user_agent) = (Vec::new(), None);
            }
            OutgoingEvent {
                restore_id: restores.id_at(event.at),
                attributed: (self.0.present)(tenant, number, event),
                details_omitted,
            }
        };
        Ok(events.iter().cloned().map(present).collect())
    }

    /// Tries to create an Elasticsearch sink's default index. The index may exist, or the key may
    /// only add documents; delivery works in both cases and reports any other failure.
    pub(crate) async fn create_default_index(&self, key: WebhookKey, row: &Webhook) -> Option<()> {
        let mut url = parse_url(row.kind, &row.url).ok()?;
        if row.kind != WebhookKind::Elastic || url.path() != elastic::DEFAULT_BULK_PATH {
            return None;
        }
        url.set_path(elastic::DEFAULT_BULK_PATH.trim_end_matches("/_bulk"));
        url.set_query(None);
        let mut headers = vec![("content-type", "application/json".to_owned())];
        if let Some(token) = self.secret(key.0, row).await.ok()? {
            headers.push(("authorization", format::authorization(row.kind, &token)));
        }
        let post = request(row.kind, url, Message { headers, body: elastic::index_definition() });
        let put = Request { method: Method::PUT, timeout: WEBHOOK_TIMEOUT, ..post.ok()? };
        self.client(row).ok()?.send_once(put).await.ok().map(drop)
    }

    fn client(&self, row: &Webhook) -> Result<EgressClient, &'static str> {
        let Some(pem) = &row.ca_certificate else { return Ok(self.0.client.clone()) };
        let mut clients = self.0.trusting.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(client) = clients.get(pem) {
            return Ok(client.clone());
        }
        if clients.len() >= TRUSTING_CLIENTS_MAX {
            clients.clear();
        }
        let roots = TrustedRoots::parse(pem).ok_or("the CA certificate cannot be parsed")?;
        Ok(clients.entry(pem.clone()).or_insert(self.0.client.trusting(roots)).clone())
    }
}

fn request(kind: WebhookKind, url: Url, message: Message) -> Result<Request, &'static str> {
    let mut headers = HeaderMap::new();
    for (name, value) in message.headers {
        let value = HeaderValue::try_from(value).map_err(|_| "the secret is not a valid header")?;
        headers.insert(name, value);
    }
    Ok(Request {
        method: Method::POST,
        url,
        headers,
        body: message.body.into_bytes(),
        timeout: if kind.is_sink() { SINK_TIMEOUT } else { WEBHOOK_TIMEOUT },
        response_bytes_max: RESPONSE_BYTES_MAX,
    })
}

fn check_frames(host: &str, events: &[OutgoingEvent]) -> Result<(), SendFailure> {
    if events.iter().any(|event| format::syslog_frame(host, event).len() > SYSLOG_FRAME_BYTES_MAX) {
        let reason = format!("the syslog message is larger than {SYSLOG_FRAME_BYTES_MAX} bytes");
        return Err(SendFailure::rejection(reason));
    }
    Ok(())
}

/// Returns a successful response, and stores the status of any response in `status`.
async fn exchange(
    client: &EgressClient,
    request: Request,
    status: &mut Option<u16>,
) -> Result<Response, SendFailure> {
    let url = request.url.clone();
    *status = None;
    let response = client.send_once(request).await?;
    let status = *status.insert(response.status.as_u16());
    let checked = check_response(client, &url, &response).await;
    checked.map(|()| response).map_err(|reason| SendFailure::of_status(status, reason))
}

/// A redirect is never followed: a sign-in page behind it would pass for a successful delivery.
async fn check_response(
    client: &EgressClient,
    url: &Url,
    response: &Response,
) -> Result<(), String> {
    let status = response.status;
    if status.is_success() {
        return Ok(());
    }
    let location = response.headers.get(LOCATION).and_then(|value| value.to_str().ok());
    let target = location.and_then(|location| url.join(location).ok());
    if let Some(target) = target.filter(|_| status.is_redirection()) {
        return Err(match client.resolve(&target).await {
            Ok(_) => format!("the server redirects to {target}; enter the final URL instead"),
            Err(error) => format!("the server redirects, and the target is refused: {error}"),
        });
    }
    let body = String::from_utf8_lossy(&response.body);
    let excerpt: String = body.chars().filter(|c| !c.is_control()).take(EXCERPT_CHARS).collect();
    let separator = if excerpt.is_empty() { "" } else { ": " };
    Err(format!("the server responded with {status}{separator}{excerpt}"))
}

#[cfg(test)]
mod tests {
    use api_ops::meta::table::webhook::WebhookKind::{Elastic, SplunkHec, Syslog, Webhook};

    use super::parse_url;

    #[test]
    fn urls_get_their_defaults() {
        for (kind, text, expected) in [
            (Syslog, "tls://logs.example", Some("https://logs.example:6514/")),
            (Syslog, "tls://[::1]:10514/", Some("https://[::1]:10514/")),
            (Syslog, "tls://0x7f.1", Some("https://127.0.0.1:6514/")),
            (Syslog, "udp://logs.example", None),
            (Syslog, "tls://a@logs.example", None),
            (Syslog, "logs.example:514", None),
            (SplunkHec, "https://a:8088", Some("https://a:8088/services/collector/event")),
            (Elastic, "https://a/own/_bulk", Some("https://a/own/_bulk")),
            (Webhook, "example.com/hook", None),
        ] {
            assert_eq!(parse_url(kind, text).ok().map(String::from).as_deref(), expected, "{text}");
        }
    }
}
