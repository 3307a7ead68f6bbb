//! The page of an UPLOAD link.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use api_files::external::{self, FormSource};
use api_http::error::ApiError;
use api_http::form::Form;
use api_http::language::{self, Language, tr, tr_count, tr_html, tr_with};
use api_http::page::{Icon, InlineSource, Page, alert};
use api_ops::links::{QUESTION_CHARS_MAX, SENDER_NAME_MAX};
use api_types::v1::error::ErrorCode;
use api_types::v1::links::{LinkInfo, LinkType};
use axum::response::Response;
use http::StatusCode;
use maud::{Markup, html};
use serde_json::{Map, json};

use super::{Visit, message, respond, view};

/// The system files that a page names. Its script has the same limit.
const NAMES_SHOWN_MAX: usize = 5;

static SCRIPT: LazyLock<InlineSource> = LazyLock::new(|| {
    InlineSource::new(concat!(include_str!("script.js"), include_str!("drop_zone.js")).to_owned())
});

pub(super) async fn show(visit: &Visit, info: &LinkInfo) -> Result<Response, ApiError> {
    page(visit, info, StatusCode::OK, "").await
}

async fn page(
    visit: &Visit,
    info: &LinkInfo,
    status: StatusCode,
    error: &str,
) -> Result<Response, ApiError> {
    let question = visit.state.ops.links().question(&visit.key).await?;
    let heading = info.custom_name.as_deref().unwrap_or(tr("Send files"));
    let content = html! {
        .summary {
            .badge { (Icon::Upload) }
            .text {
                h1 { bdi { (heading) } }
                @if let Some(name) = &info.shared_by {
                    @let name = html! { bdi { (name) } };
                    p.muted { (tr_html("Requested by {name}", &[("name", name)])) }
                }
            }
        }
        (view::note(info))
        (alert(error))
        (form(visit, info, question.as_deref()))
        p.muted #upload-status role="status" { (tr("Other visitors cannot see what you upload.")) }
        p.muted #left-out aria-live="polite" {}
        ul.items.uploads aria-label=(tr("Your files")) {}
        p.muted #unlisted {}
        template #upload-row { (row_template()) }
        (view::terms(info))
    };
    Ok(Page { title: heading, script: Some(&SCRIPT), ..Page::default() }.respond(status, &content))
}

fn form(visit: &Visit, info: &LinkInfo, question: Option<&str>) -> Markup {
    let extensions = info.allowed_extensions.iter().map(|extension| format!(".{extension}"));
    let extensions: Vec<String> = extensions.collect();
    let api = format!("{}/api/v1/external/{}/upload", visit.state.path_prefix(), visit.key);
    html! {
        form #drop-form method="post" action=(visit.url("/upload", &[])) data-text=(script_text())
            enctype="multipart/form-data" data-api=(api) data-size-max=[info.max_file_size]
            data-system-names=(external::SYSTEM_NAMES.join("/")) {
            // First, because the name applies to the parts after it.
            label for="sender" { (tr("Your name")) }
            input #sender type="text" name="sender_name" required autocomplete="name"
                maxlength=(SENDER_NAME_MAX) aria-describedby="sender-hint";
            p.muted #sender-hint { (tr("The recipient sees it beside your files.")) }
            @if let Some(question) = question {
                label for="answer" { bdi { (question) } }
                input #answer type="text" name="answer" required maxlength=(QUESTION_CHARS_MAX);
            }
            .drop-zone {
                .choices {
                    .choice {
                        label for="files" { (tr("Choose files")) }
                        input #files type="file" name="file" multiple
                            accept=(extensions.join(","));
                    }
                    .choice {
                        label for="folder" { (tr("Choose a folder")) }
                        input #folder type="file" name="nested_file" webkitdirectory;
                    }
                }
                p.desktop-only hidden { (tr("or drop them here")) }
                button { (tr("Upload")) }
                p.muted.facts {
                    @if !extensions.is_empty() { span { (extensions.join(", ")) } }
                    @if let Some(bytes) = info.max_file_size {
                        span { (tr_with("Up to {size} each", &[("size", &view::size(bytes))])) }
                    }
                    @if let Some(left) = info.files_left {
                        span { (tr_count("At most {count} file", "At most {count} files", left)) }
                    }
                }
            }
        }
    }
}

/// Returns the script's messages as JSON.
fn script_text() -> String {
    // In English, the script shows the API's own messages.
    let codes = ErrorCode::ALL.into_iter().filter(|_| language::current() != Language::English);
    let errors = codes.filter_map(|code| {
        Some((json!(code).as_str()?.to_owned(), json!(language::describe_code(code))))
    });
    let text = json!({
        "errors": errors.collect::<Map<_, _>>(),
        "tooLarge": tr("The file is too large for this server."),
        "interrupted": tr("The upload was interrupted. Check your connection and try again."),
        "summaryOne": tr("{received} of {total} file received"),
        "summary": tr("{received} of {total} files received"),
        "retry": tr("Retry"),
        "cancel": tr("Cancel"),
        "waiting": tr("Waiting"),
        "uploading": tr("Uploading"),
        "progress": tr("Uploading, {percent}%"),
        "cancelled": tr("Cancelled"),
        "received": tr("Received"),
        "overLimit": tr("The file exceeds the limit of {size}."),
        "wrongType": tr("Only these file types are accepted: {types}"),
        "needsName": tr("Enter your name, then choose Upload."),
        "needsAnswer": tr("Answer the question, then choose Upload."),
        "rename": tr("Rename"),
        "fileName": tr("The name “{name}” cannot be used."),
        "folderName": tr("The name of the folder “{name}” cannot be used."),
        "nameAdvice": tr("Choose a short name of letters and digits."),
        "several": tr("{name} and {count} more"),
        "unlisted": tr("Other files that were not received: {count}"),
        "leftOut": tr("System files that were left out: {names}"),
        "unreadableFile": tr("The file has changed or cannot be read. Choose it again."),
        "emptyFolder": tr("Empty folder"),
        "unreadable": tr("The folder {name} cannot be read."),
    });
    text.to_string()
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
                span.name { bdi {} span.state {} progress aria-label=(tr("Upload progress")) {} }
                span.size {}
                button.text-button type="button" {}
            }
            form.rename hidden {
                input type="text" required aria-label=(tr("New name"));
                button { (tr("Upload")) }
            }
        }
    }
}

/// Receives the form of a browser without JavaScript.
pub(super) async fn receive(visit: Visit, form: Form) -> Result<Response, ApiError> {
    let upload = external::upload(&visit.state, &visit.visitor, &visit.key, FormSource::Page, form);
    let (received, skipped) = match upload.await {
        Ok(received) => (received.files, received.skipped),
        Err(error) if error.code == ErrorCode::KeyUnavailable => return Err(error),
        Err(error) => {
            let info = visit.info().await?;
            if let Some(challenge) = info.next {
                return Ok(super::gate::challenge(&visit, &info, challenge));
            }
            if info.link_type != LinkType::Upload {
                return Err(error);
            }
            let status = StatusCode::from_u16(error.code.status());
            return page(&visit, &info, status.unwrap_or_default(), &message(&error)).await;
        }
    };
    visit.show_brand().await;
    let heading =
        tr_count("{count} file received", "{count} files received", received.len() as u64);
    let content = html! {
        .badge.success { (Icon::Check) }
        h1 { (heading) }
        @if !skipped.is_empty() { p.muted { (left_out(&skipped)) } }
        ul.items.uploads {
            @for file in &received {
                li.received { .item {
                    span.mark { (Icon::Check) }
                    span.name { bdi { (file.name) } }
                    span.size { (view::size(file.size)) }
                } }
            }
        }
        .actions { a.button.secondary href=(visit.base) { (tr("Send more files")) } }
    };
    Ok(respond(StatusCode::OK, &heading, false, &content))
}

fn left_out(skipped: &[String]) -> String {
    let distinct: BTreeSet<&str> = skipped.iter().map(String::as_str).collect();
    let more = (distinct.len() > NAMES_SHOWN_MAX).then_some("…");
    let shown: Vec<&str> = distinct.into_iter().take(NAMES_SHOWN_MAX).chain(more).collect();
    tr_with("System files that were left out: {names}", &[("names", &shown.join(", "))])
}
