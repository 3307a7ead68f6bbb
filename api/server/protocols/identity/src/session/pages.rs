//! The pages that a browser sees before and after its identity provider.

use api_http::error::ApiError;
use api_http::language::{tr, translate_failure};
use api_http::page::{Page, alert};
use api_types::v1::error::Detail;
use axum::response::Response;
use http::StatusCode;
use maud::{Markup, html};

use crate::state::IdentityState;

const START: &str = "/api/v1/auth/session/start";

fn password_link(state: &IdentityState, return_to: &str) -> Markup {
    let query = serde_urlencoded::to_string([("provider", "password"), ("return_to", return_to)]);
    let url = format!("{}{START}?{}", state.path_prefix(), query.unwrap_or_default());
    html! {
        @if state.identity.own().is_some() {
            p { a href=(url) { (tr("Sign in with a password")) } }
        }
    }
}

fn guest_url(state: &IdentityState, return_to: &str) -> String {
    let prefix = state.path_prefix();
    let next = return_to.strip_prefix(prefix).unwrap_or(return_to);
    let query = serde_urlencoded::to_string([("next", next)]).unwrap_or_default();
    format!("{prefix}/oidc/guest?{query}")
}

/// Offers the operator's identity provider, and the way for guests.
pub(super) fn choice_page(state: &IdentityState, return_to: &str) -> Response {
    let query = serde_urlencoded::to_string([("provider", "default"), ("return_to", return_to)]);
    let url = format!("{}{START}?{}", state.path_prefix(), query.unwrap_or_default());
    let content = html! {
        h1 { (tr("Sign in")) }
        .actions {
            a.button href=(url) autofocus { (tr("Use single sign-on")) }
            a.button.secondary href=(guest_url(state, return_to)) { (tr("I am a guest")) }
        }
    };
    Page { title: tr("Sign in"), ..Page::default() }.respond(StatusCode::OK, &content)
}

/// Asks for the address that selects the identity provider.
pub(super) fn address_page(state: &IdentityState, return_to: &str, has_guests: bool) -> Response {
    let content = html! {
        h1 { (tr("Sign in")) }
        form method="get" action={ (state.path_prefix()) (START) } {
            input type="hidden" name="return_to" value=(return_to);
            label for="email" { (tr("E-mail")) }
            input #email name="email" type="email" autocomplete="username" required autofocus;
            .actions { button { (tr("Continue")) } }
        }
        (password_link(state, return_to))
        @if has_guests {
            p { a href=(guest_url(state, return_to)) { (tr("I am a guest")) } }
        }
    };
    // Browsers apply the policy to every redirect that follows the form, and providers chain them.
    let page = Page { title: tr("Sign in"), form_origin: "https: http:", ..Page::default() };
    page.respond(StatusCode::OK, &content)
}

pub(super) fn failure_page(state: &IdentityState, error: &ApiError) -> Response {
    let message = match &error.detail {
        Detail::Sentence(message) => message,
        _ => "The request is invalid.",
    };
    let content = html! {
        h1 { (tr("Sign-in failed")) }
        (alert(&translate_failure(message)))
        p { a.button href=(START) { (tr("Sign in again")) } }
        (password_link(state, "/"))
    };
    Page { title: tr("Sign-in failed"), ..Page::default() }.respond(StatusCode::OK, &content)
}
