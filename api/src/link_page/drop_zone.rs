//! The page of an UPLOAD link.

use api_http::error::ApiError;
use api_http::form::Form;
use api_http::page::{Icon, alert};
use api_types::v1::links::{LinkInfo, LinkType};
use axum::response::Response;
use http::StatusCode;
use maud::{Markup, html};

use super::{Visit, message, respond, view};
use crate::external;

pub(super) fn show(visit: &Visit, info: &LinkInfo) -> Response {
    page(visit, info, StatusCode::OK, "")
}

fn page(visit: &Visit, info: &LinkInfo, status: StatusCode, error: &str) -> Response {
    let heading = info.custom_name.as_deref().unwrap_or("Send files");
    let extensions = info.allowed_extensions.iter().map(|extension| format!(".{extension}"));
    let extensions: Vec<String> = extensions.collect();
    let api = format!("{}/api/v1/external/{}/upload", visit.state.path_prefix(), visit.key);
    let content = html! {
        .summary {
            .badge { (Icon::Upload) }
            .text {
                h1 { bdi { (heading) } }
                @if let Some(name) = &info.shared_by {
                    p.muted { "Requested by " bdi { (name) } }
                }
            }
        }
        (view::note(info))
        (alert(error))
        form.drop-zone method="post" action=(visit.url("/upload", &[]))
            enctype="multipart/form-data" data-api=(api) data-size-max=[info.max_file_size] {
            label for="files" { "Choose files" }
            input #files type="file" name="file" multiple required accept=(extensions.join(","));
            p.desktop-only hidden { "or drop them here" }
            button { "Upload" }
            p.muted.facts {
                @if !extensions.is_empty() { span { (extensions.join(", ")) } }
                @if let Some(bytes) = info.max_file_size {
                    span { "Up to " (view::size(bytes)) " each" }
                }
                @if let Some(left) = info.files_left {
                    span { "At most " (view::count(left, "file")) }
                }
            }
        }
        ul.items.uploads aria-label="Your files" {}
        p.muted #upload-status role="status" { "Other visitors cannot see what you upload." }
        template #upload-row { (row_template()) }
        (view::terms(info))
    };
    respond(status, heading, false, &content)
}

/// Returns the row that the script copies for each file.
fn row_template() -> Markup {
    html! {
        li {
            .item {
                span.mark {
                    span data-state="waiting sending" { (Icon::File) }
                    span data-state="received" { (Icon::Check) }
                    span data-state="failed" { (Icon::Alert) }
                }
                span.name { bdi {} span.state {} progress aria-label="Upload progress" {} }
                span.size {}
                button.text-button type="button" {}
            }
        }
    }
}

/// Receives the form of a browser without JavaScript.
pub(super) async fn receive(visit: Visit, form: Form) -> Result<Response, ApiError> {
    let upload = external::upload(&visit.state, &visit.visitor, &visit.key, form);
    let received = match Box::pin(upload).await {
        Ok(received) => received.files,
        Err(error) => {
            let info = visit.info().await?;
            if let Some(challenge) = info.next {
                return Ok(super::gate::challenge(&visit, &info, challenge));
            }
            if info.link_type != LinkType::Upload {
                return Err(error);
            }
            let status = StatusCode::from_u16(error.code.status());
            return Ok(page(&visit, &info, status.unwrap_or_default(), &message(&error)));
        }
    };
    let heading = format!("{} received", view::count(received.len() as u64, "file"));
    let content = html! {
        .badge.success { (Icon::Check) }
        h1 { (heading) }
        ul.items.uploads {
            @for file in &received {
                li.received { .item {
                    span.mark { (Icon::Check) }
                    span.name { bdi { (file.name) } }
                    span.size { (view::size(file.size)) }
                } }
            }
        }
        .actions { a.button.secondary href=(visit.base) { "Send more files" } }
    };
    Ok(respond(StatusCode::OK, &heading, false, &content))
}
