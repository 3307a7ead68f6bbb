//! One attempt to hand events to a destination.

use std::sync::PoisonError;

use api_egress::header::{HeaderMap, HeaderValue, LOCATION};
use api_egress::{EgressClient, Method, Request, Response, TrustedRoots, Url};
use api_ops::meta::query::restore;
use api_ops::meta::table::audit::Event;
use api_ops::meta::table::webhook::{Attempt, Webhook, WebhookKey, WebhookKind};
use node_base::Duration;

use crate::Webhooks;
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
        (WebhookKind::Elastic, "/") => url.set_path("/scaidrive-audit/_bulk"),
        _ => {}
    }
    Ok(url)
}

impl Webhooks {
    /// Sends events, of which there is at least one, in one request.
    pub(crate) async fn attempt(
        &self,
        key: WebhookKey,
        row: &Webhook,
        events: Vec<(u64, Event)>,
    ) -> Attempt {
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
        let sent = Box::pin(self.send(key, row, events, &mut attempt.response_status)).await;
        let duration = self.0.ops.world.now().since(started);
        attempt.duration_ms = u32::try_from(duration.as_millis()).unwrap_or(u32::MAX);
        attempt.error = sent.err();
        attempt
    }

    async fn send(
        &self,
        (tenant, id): WebhookKey,
        row: &Webhook,
        events: Vec<(u64, Event)>,
        status: &mut Option<u16>,
    ) -> Result<(), String> {
        let secret = match &row.secret {
            Some(sealed) => {
                let secret = self.0.secrets.unseal(tenant, SECRET_PURPOSE, sealed).await;
                Some(secret.map_err(|error| error.to_string())?)
            }
            None => None,
        };
        let restores = self.0.ops.read_local(restore::history).await;
        let restores = restores.map_err(|error| error.to_string())?;
        let present = |(number, event): (u64, Event)| OutgoingEvent {
            restore_id: restores.id_at(event.at),
            attributed: (self.0.present)(tenant, number, event),
        };
        let events: Vec<_> = events.into_iter().map(present).collect();
        let message = format::encode((id, row.kind), secret.as_deref(), &self.0.host, &events);
        let (client, url) = (self.client(row)?, parse_url(row.kind, &row.url)?);
        if row.kind == WebhookKind::Syslog {
            let sent = client.send_over_tls(&url, message.body.as_bytes(), SINK_TIMEOUT).await;
            return sent.map_err(|error| error.to_string());
        }
        let request = request(row.kind, url.clone(), message)?;
        let response = client.send_once(request).await.map_err(|error| error.to_string())?;
        *status = Some(response.status.as_u16());
        check_response(&client, &url, &response).await?;
        let is_bulk = row.kind == WebhookKind::Elastic;
        is_bulk.then(|| format::elastic_error(&response.body)).flatten().map_or(Ok(()), Err)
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
