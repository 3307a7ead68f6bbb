//! The bytes and headers of each protocol.

use api_ops::meta::table::webhook::WebhookKind;
use api_types::v1::actors::AttributedEvent;
use api_types::v1::audit::Severity;
use node_base::WebhookId;
use ring::hmac;
use serde::Serialize;
use serde_json::json;

use crate::elastic::Document;

/// The syslog facility "log audit".
const FACILITY: u8 = 13;
/// The longest MSGID in RFC 5424.
const MESSAGE_ID_MAX: usize = 32;

/// An event as a destination receives it.
#[derive(Serialize)]
pub(crate) struct OutgoingEvent {
    #[serde(flatten)]
    pub(crate) attributed: AttributedEvent,
    /// The last restore before the event. Numbers are unique among events with the same value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) restore_id: Option<String>,
    /// Whether the payload and the user agent were removed, because a sink rejected the event.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) details_omitted: bool,
}

pub(crate) struct Message {
    pub(crate) headers: Vec<(&'static str, String)>,
    pub(crate) body: String,
}

/// Encodes events for a destination. `host` names the sender.
pub(crate) fn encode(
    (id, kind): (WebhookId, WebhookKind),
    secret: Option<&str>,
    host: &str,
    events: &[OutgoingEvent],
) -> Message {
    let encode = |event: &OutgoingEvent| match kind {
        WebhookKind::Webhook => to_json(event),
        WebhookKind::Https => to_json(event) + "\n",
        WebhookKind::SplunkHec => splunk_event(host, event),
        WebhookKind::Elastic => Document::new(json!(event)).bulk_item(),
        WebhookKind::Syslog => syslog_frame(host, event),
    };
    let body: String = events.iter().map(encode).collect();
    let is_ndjson = matches!(kind, WebhookKind::Https | WebhookKind::Elastic);
    let media_type = if is_ndjson { "application/x-ndjson" } else { "application/json" };
    let mut headers = vec![("content-type", media_type.to_owned())];
    match (kind, secret, events.first().map(|first| &first.attributed)) {
        (WebhookKind::Webhook, Some(secret), Some(AttributedEvent { event, .. })) => {
            headers.push(("x-scaidrive-event", event.action.clone()));
            headers.push(("x-scaidrive-delivery-id", delivery_id(id, &event.event_id)));
            headers.push(("x-scaidrive-signature", signature(secret, &body)));
        }
        (_, Some(token), _) => headers.push(("authorization", authorization(kind, token))),
        (_, None, _) => {}
    }
    Message { headers, body }
}

/// Returns the id that all attempts to deliver one event to one destination share.
pub fn delivery_id(webhook: WebhookId, event_id: &str) -> String {
    let digest = node_base::sha256(format!("{webhook} {event_id}").as_bytes()).to_string();
    digest[..32].to_owned()
}

fn signature(secret: &str, body: &str) -> String {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()), body.as_bytes());
    let tag: [u8; 32] = tag.as_ref().try_into().expect("HMAC-SHA256 has 32 bytes");
    format!("sha256={}", node_base::Sha256(tag))
}

/// A token with a space is the whole header, such as `Basic …`.
pub(crate) fn authorization(kind: WebhookKind, token: &str) -> String {
    match kind {
        _ if token.contains(' ') => token.to_owned(),
        WebhookKind::SplunkHec => format!("Splunk {token}"),
        WebhookKind::Elastic => format!("ApiKey {token}"),
        _ => format!("Bearer {token}"),
    }
}

fn to_json(event: &OutgoingEvent) -> String {
    serde_json::to_string(event).expect("an event is plain data")
}

fn splunk_event(host: &str, event: &OutgoingEvent) -> String {
    let time = event.attributed.event.timestamp.0.millis() as f64 / 1_000.0;
    let (source, sourcetype) = ("scaidrive", "scaidrive:audit");
    let envelope = json!({
        "time": time, "host": host, "source": source, "sourcetype": sourcetype, "event": event
    });
    format!("{envelope}\n")
}

/// An RFC 5424 message in the octet-counted frame of RFC 5425. The JSON is ASCII, so it needs no
/// byte order mark, which many parsers of JSON reject.
pub(crate) fn syslog_frame(host: &str, outgoing: &OutgoingEvent) -> String {
    let event = &outgoing.attributed.event;
    let severity = match event.severity {
        Severity::Critical => 2,
        Severity::Warning => 4,
        Severity::Info => 6,
    };
    let id: String =
        event.action.chars().filter(char::is_ascii_graphic).take(MESSAGE_ID_MAX).collect();
    let (priority, time) = (FACILITY * 8 + severity, event.timestamp.0);
    let mut message = format!("<{priority}>1 {time} {host} scaidrive - {id} - ");
    for unit in to_json(outgoing).encode_utf16() {
        match u8::try_from(unit) {
            Ok(byte @ ..0x7f) => message.push(char::from(byte)),
            _ => message.push_str(&format!("\\u{unit:04x}")),
        }
    }
    format!("{} {message}", message.len())
}

#[cfg(test)]
mod tests {
    use api_types::v1::actors::AttributedEvent;
    use proptest::prelude::{ProptestConfig, prop_assert, prop_assert_eq, proptest};
    use proptest::test_runner::RngSeed;
    use serde_json::json;

    use super::{OutgoingEvent, signature, syslog_frame};

    #[test]
    fn the_signature_is_that_of_rfc_4231() {
        let expected = "sha256=5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843";
        assert_eq!(signature("Jefe", "what do ya want for nothing?"), expected);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn any_text_stays_inside_its_syslog_frame(name in "(?s).{0,40}") {
            let event: AttributedEvent = serde_json::from_value(json!({
                "event_id": "evt", "timestamp": "2026-01-02T03:04:05.006Z", "tenant_id": "tnt",
                "category": "SECURITY", "severity": "warning", "action": "a.b", "number": 1,
                "payload": { "name": name }, "chain": "", "actor": { "type": "node" },
            })).unwrap();
            let attributed = event.clone();
            let outgoing = OutgoingEvent { attributed, restore_id: None, details_omitted: false };
            let frame = syslog_frame("drive", &outgoing);
            let (length, message) = frame.split_once(' ').unwrap();
            prop_assert_eq!(length.parse::<usize>().unwrap(), message.len());
            prop_assert!(message.bytes().all(|byte| matches!(byte, b' '..=b'~')));
            let header = "<108>1 2026-01-02T03:04:05.006Z drive scaidrive - a.b - ";
            let parsed: AttributedEvent =
                serde_json::from_str(message.strip_prefix(header).unwrap()).unwrap();
            prop_assert_eq!(parsed, event);
        }
    }
}
