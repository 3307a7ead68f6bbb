//! The requests that the server sends to webhooks.

use serde_json::{Value, json};

use super::schemas::reference;

pub(super) fn complete(document: &mut Value) {
    document["components"]["schemas"]["WebhookEvent"] = event_schema();
    let header = |name: &str, description: &str| {
        json!({
            "name": name, "in": "header", "required": true, "description": description,
            "schema": { "type": "string" },
        })
    };
    document["webhooks"]["event"]["post"] = json!({
        "operationId": "receive_event",
        "tags": ["audit"],
        "summary": "Receive an event",
        "description": "The server sends each audit event that a webhook selects, at least once. \
                        Requests arrive concurrently: sort by `number`, and deduplicate by \
                        `event_id`. Check the signature before you trust a request.",
        "security": [{}],
        "parameters": [
            header("X-ScaiDrive-Event", "The event's `action`."),
            header("X-ScaiDrive-Delivery-Id", "The same in every attempt for this event."),
            header(
                "X-ScaiDrive-Signature",
                "`sha256=` and the hexadecimal HMAC-SHA256 of the body, keyed with the secret.",
            ),
        ],
        "requestBody": {
            "required": true,
            "content": { "application/json": { "schema": reference("WebhookEvent") } },
        },
        "responses": {
            "2XX": { "description": "The event is delivered. Respond within 10 seconds." },
            "default": { "description": "The attempt has failed, also after a redirect." },
        },
    });
}

fn event_schema() -> Value {
    json!({
        "description": "The body of a webhook's request. Its `action` determines the keys of its \
                        `payload`. A test has the action `webhook.test` and the number 0.",
        "allOf": [reference("AttributedEvent"), {
            "type": "object",
            "properties": {
                "restore_id": {
                    "type": "string",
                    "description": "The last restore from a backup before the event. Numbers are \
                                    unique only among events with the same value.",
                },
            },
        }],
    })
}
