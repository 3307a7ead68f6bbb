//! The page behind the unsubscribe link of a notification mail. It needs no sign-in.
//!
//! Mail scanners follow links, so only a POST changes anything. A mail program sends the same POST
//! for its own unsubscribe button (RFC 8058), with a body that carries no information.

use api_http::error::ApiError;
use api_http::extract::Query;
use api_http::language::tr;
use api_http::limits::Cost;
use api_http::page::{Icon, Page};
use api_ops::meta::table::notice::NoticeCategory;
use axum::Router;
use axum::extract::{Path, State};
use axum::response::Response;
use axum::routing::{get, post};
use http::StatusCode;
use maud::{Markup, html};
use serde::Deserialize;

use crate::state::ApiState;

pub const PREFIX: &str = "/unsubscribe/";

pub fn routes() -> Router<ApiState> {
    let page = Cost::METADATA.for_visitors().of(get(show));
    let page = page.merge(Cost::WRITE.for_visitors().of(post(submit)));
    Router::new().route(&format!("{PREFIX}{{token}}"), page)
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct SubmitQuery {
    /// Turns off all kinds of notification mail, and not only that of the link.
    all: bool,
}

async fn show(
    State(state): State<ApiState>,
    Path(token): Path<String>,
) -> Result<Response, ApiError> {
    let Some(subscription) = state.ops.notices().subscription(token).await? else {
        return Ok(invalid(&state));
    };
    let question = match subscription.category {
        NoticeCategory::Shares => tr("Stop e-mail about items that are shared with you?"),
        NoticeCategory::Requests => tr("Stop e-mail about requests for access?"),
        NoticeCategory::Mentions => tr("Stop e-mail about comments that mention you?"),
        NoticeCategory::Replies => tr("Stop e-mail about replies to comments?"),
        NoticeCategory::Changes => tr("Stop e-mail about changes in items that you follow?"),
        NoticeCategory::Comments => {
            tr("Stop e-mail about comments on files that you own or follow?")
        }
    };
    let content = html! {
        h1 { (tr("Unsubscribe")) }
        p { (question) }
        form method="post" {
            .actions {
                button type="submit" { (tr("Unsubscribe")) }
                button.secondary type="submit" formaction="?all=true" {
                    (tr("Stop all notification e-mail"))
                }
            }
        }
    };
    Ok(Page { title: tr("Unsubscribe"), ..Page::default() }.respond(StatusCode::OK, &content))
}

async fn submit(
    State(state): State<ApiState>,
    Path(token): Path<String>,
    Query(query): Query<SubmitQuery>,
) -> Result<Response, ApiError> {
    let Some(subscription) = state.ops.notices().subscription(token).await? else {
        return Ok(invalid(&state));
    };
    state.ops.notices().unsubscribe(subscription, query.all).await?;
    let title = tr("You are unsubscribed");
    let content = html! {
        .badge.success { (Icon::Check) }
        h1 { (title) }
        p { (tr("Notifications still appear in the web app, where you can turn e-mail on again.")) }
        (settings_link(&state))
    };
    Ok(Page { title, ..Page::default() }.respond(StatusCode::OK, &content))
}

fn invalid(state: &ApiState) -> Response {
    let title = tr("This link is not valid");
    let content = html! {
        .badge.warning { (Icon::Alert) }
        h1 { (title) }
        p { (tr("Use the link in a newer message, or sign in to change your notifications.")) }
        (settings_link(state))
    };
    Page { title, ..Page::default() }.respond(StatusCode::NOT_FOUND, &content)
}

fn settings_link(state: &ApiState) -> Markup {
    let url = format!("{}/account#notifications", state.path_prefix());
    html! { .actions { a.button.secondary href=(url) { (tr("Notification settings")) } } }
}
