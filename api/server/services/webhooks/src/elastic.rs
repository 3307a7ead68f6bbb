//! The bulk API of Elasticsearch and OpenSearch.
//!
//! An index guesses a field's type from its first value and never changes it, so a name that looks
//! like a date makes it reject other names. A rejected document is therefore sent again without the
//! field, and with its complete payload as text in `payload_json`.

use serde_json::{Value, json};

use crate::failure::SendFailure;

pub(crate) const DEFAULT_BULK_PATH: &str = "/scaidrive-audit/_bulk";
/// A response names one field of a document. After this many, the entire `payload` is removed.
const REMOVED_FIELDS_MAX: usize = 4;

/// Returns the body of the request that creates the default index.
pub(crate) fn index_definition() -> String {
    let properties = json!({
        "@timestamp": { "type": "date" },
        "timestamp": { "type": "date" },
        // Declared in advance, because an index at its field limit adds no field.
        "payload_json": { "type": "text" },
        "details_omitted": { "type": "boolean" },
    });
    json!({ "mappings": { "date_detection": false, "properties": properties } }).to_string()
}

pub(crate) struct Document {
    source: Value,
    removed_fields: usize,
}

impl Document {
    pub(crate) fn new(mut source: Value) -> Self {
        source["@timestamp"] = source["timestamp"].clone();
        Self { source, removed_fields: 0 }
    }

    /// `create` with the event's id makes a repeated batch harmless, and data streams require it.
    pub(crate) fn bulk_item(&self) -> String {
        // The event's own id stays free for a replay with the details.
        let suffix = if self.source["details_omitted"] == true { "-reduced" } else { "" };
        let id = format!("{}{suffix}", self.source["event_id"].as_str().unwrap_or_default());
        format!("{}\n{}\n", json!({ "create": { "_id": id } }), self.source)
    }

    /// Removes the payload field that `reason` names, or else the payload. `None` if it is gone.
    fn without_rejected_field(mut self, reason: &str) -> Option<Self> {
        let source = self.source.as_object_mut()?;
        let mut payload = source.remove("payload")?;
        source.entry("payload_json").or_insert_with(|| payload.to_string().into());
        let named = reason.split_once("[payload.").and_then(|(_, rest)| rest.split_once(']'));
        let removed = named.and_then(|(key, _)| payload.as_object_mut()?.remove(key));
        if removed.is_some() && self.removed_fields < REMOVED_FIELDS_MAX {
            source.insert("payload".to_owned(), payload);
            self.removed_fields += 1;
        }
        Some(self)
    }
}

/// Returns the documents to send again. A bulk response has the status 200 even if items failed.
pub(crate) fn documents_to_resend(
    sent: Vec<Document>,
    response: &[u8],
) -> Result<Vec<Document>, SendFailure> {
    let response: Value = serde_json::from_slice(response).unwrap_or_default();
    let Some(items) = response["items"].as_array().filter(|items| items.len() == sent.len()) else {
        let reason = "the response is not from the bulk API; use a URL like /INDEX/_bulk";
        return Err(SendFailure::outage(reason));
    };
    let mut again = Vec::new();
    for (document, item) in sent.into_iter().zip(items) {
        let reason = item["create"]["error"]["reason"].as_str().unwrap_or("no reason is given");
        let message = || format!("the index rejected an event: {reason}");
        match item["create"]["status"].as_u64() {
            Some(200 | 201 | 409) => {}
            Some(400) => {
                let changed = document.without_rejected_field(reason);
                again.push(changed.ok_or_else(|| SendFailure::rejection(message()))?);
            }
            _ => return Err(SendFailure::outage(message())),
        }
    }
    Ok(again)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Document, SendFailure, documents_to_resend};

    fn respond(sent: Vec<Document>, status: u16) -> Result<Vec<Document>, SendFailure> {
        let error = json!({ "reason": "failed to parse field [payload.a] of type [date]" });
        let response = json!({ "items": [{ "create": { "status": status, "error": error } }] });
        documents_to_resend(sent, response.to_string().as_bytes())
    }

    fn one() -> Vec<Document> {
        vec![Document::new(json!({ "payload": { "a": "1", "b": "2" } }))]
    }

    #[test]
    fn a_bulk_response_succeeds_only_if_every_item_is_stored() {
        assert!(respond(one(), 409).unwrap().is_empty());
        assert!(respond(one(), 429).is_err_and(|failure| !failure.is_rejection));
        assert!(documents_to_resend(one(), b"<html>").is_err());
        assert!(documents_to_resend(one(), br#"{"items":[]}"#).is_err());
    }

    #[test]
    fn a_rejected_document_keeps_its_payload_as_text() {
        let second = respond(one(), 400).unwrap();
        assert_eq!(second[0].source["payload"], json!({ "b": "2" }));
        let third = respond(second, 400).unwrap();
        assert_eq!(third[0].source.get("payload"), None);
        assert_eq!(third[0].source["payload_json"], r#"{"a":"1","b":"2"}"#);
        assert!(respond(third, 400).is_err_and(|failure| failure.is_rejection));
    }
}
