//! Streams audit events as NDJSON or CSV, one page at a time.

use api_ops::OpError;
use api_ops::audit::EventPages;
use api_tables::{LineEnd, encode_rows};
use api_types::v1::actors::AttributedEvent;
use api_types::v1::audit_trail::AuditExportFormat;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, TryStreamExt, stream};
use http::{HeaderMap, header};
use node_base::TenantId;
use serde_json::Value;

use crate::present;

/// The byte order mark makes spreadsheets read the file as UTF-8.
const CSV_HEADER: &str = "\u{feff}number,timestamp,event_id,tenant_id,category,severity,action,\
    actor_type,actor_id,user_id,service_account,resource_id,ip,user_agent,payload,chain\r\n";

/// Returns the format of an export if `Accept` names one before JSON.
pub fn accepted(headers: &HeaderMap) -> Option<AuditExportFormat> {
    let accept = headers.get(header::ACCEPT)?.to_str().ok()?.to_ascii_lowercase();
    let mut types = accept.split(',').filter_map(|range| range.split(';').next());
    types.find_map(|name| match name.trim() {
        "application/x-ndjson" => Some(Some(AuditExportFormat::Ndjson)),
        "text/csv" => Some(Some(AuditExportFormat::Csv)),
        "application/json" => Some(None),
        _ => None,
    })?
}

/// An error in a later page aborts the response, so a short export cannot pass for a complete one.
pub fn respond(tenant: TenantId, format: AuditExportFormat, pages: EventPages) -> Response {
    let (media_type, extension, first) = match format {
        AuditExportFormat::Ndjson => ("application/x-ndjson", "ndjson", ""),
        AuditExportFormat::Csv => ("text/csv; charset=utf-8", "csv", CSV_HEADER),
    };
    let encoded = pages.map_ok(move |page| {
        let mut bytes = Vec::new();
        let events =
            page.into_iter().map(|(number, row)| present::audit::event(tenant, number, row));
        match format {
            AuditExportFormat::Ndjson => events.for_each(|event| {
                serde_json::to_writer(&mut bytes, &event).expect("an event is plain data");
                bytes.push(b'\n');
            }),
            AuditExportFormat::Csv => write_csv(&mut bytes, events),
        }
        bytes
    });
    let body = stream::iter([Ok::<_, OpError>(first.as_bytes().to_vec())]).chain(encoded);
    let headers = [
        (header::CONTENT_TYPE, media_type.to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"audit.{extension}\"")),
    ];
    (headers, Body::from_stream(body)).into_response()
}

fn write_csv(bytes: &mut Vec<u8>, events: impl Iterator<Item = AttributedEvent>) {
    let name = |value: Value| value.as_str().unwrap_or_default().to_owned();
    let rows = events.map(|AttributedEvent { event, actor }| {
        [
            event.number.to_string(),
            event.timestamp.0.to_string(),
            event.event_id,
            event.tenant_id,
            name(serde_json::json!(event.category)),
            name(serde_json::json!(event.severity)),
            event.action,
            actor.kind,
            actor.id.unwrap_or_default(),
            event.user_id.unwrap_or_default(),
            event.service_account.unwrap_or_default(),
            event.resource_id.unwrap_or_default(),
            event.ip.unwrap_or_default(),
            event.user_agent.unwrap_or_default(),
            payload_cell(&serde_json::to_string(&event.payload).expect("a map of strings")),
            event.chain,
        ]
    });
    bytes.extend(encode_rows(rows, LineEnd::CrLf));
}

/// Escapes the semicolons of a JSON text, so that no formula is escaped inside its values.
fn payload_cell(json: &str) -> String {
    json.replace(';', "\\u003b")
}
