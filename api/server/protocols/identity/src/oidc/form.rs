//! Forms and cookies of the built-in issuer's pages.
//!
//! Every form has a CSRF token that must match a cookie. Another site can submit the form, but
//! cannot make the two match.

use api_http::error::ApiError;
use api_http::language::tr;
use api_http::page::{Page, failure, hidden};
use api_http::proxy::path_prefix;
use api_ops::Ops;
use api_ops::meta::table::identity::GrantKind;
use api_types::v1::error::ErrorCode;
use axum::response::Response;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use maud::{Markup, html};
use node_base::{Duration, TenantId, UserId};

use super::account_code::{GUEST, RESET};
use crate::issuer::{OwnIssuer, grant, secret};
use crate::state::IdentityState;

const SESSION_COOKIE: &str = "scaidrive_session";
const FORM_COOKIE: &str = "scaidrive_form";
/// How long a browser stays signed in at the issuer's pages.
const SESSION_LIFETIME: Duration = Duration::from_secs(12 * 3_600);

/// Returns the built-in issuer, or 404 if it is disabled.
pub(super) fn own(state: &IdentityState) -> Result<&OwnIssuer, ApiError> {
    let absent = || {
        ApiError::new(
            ErrorCode::NotFound,
            "The built-in identity provider is not enabled on this server.",
        )
    };
    state.identity.own().ok_or_else(absent)
}

fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let lines = headers.get_all(header::COOKIE).iter().filter_map(|line| line.to_str().ok());
    let mut pairs = lines.flat_map(|line| line.split(';')).filter_map(|pair| pair.split_once('='));
    pairs.find(|(key, _)| key.trim() == name).map(|(_, value)| value.trim())
}

fn set_cookie(issuer: &OwnIssuer, response: &mut Response, name: &str, value: &str, site: &str) {
    let secure = if issuer.is_encrypted() { "; Secure" } else { "" };
    let life = if value.is_empty() { "; Max-Age=0" } else { "" };
    let path = path_prefix(issuer.issuer());
    let text = format!("{name}={value}; Path={path}; HttpOnly; SameSite={site}{secure}{life}");
    if let Ok(value) = HeaderValue::from_str(&text) {
        response.headers_mut().append(header::SET_COOKIE, value);
    }
}

pub(super) struct CsrfToken(String);

impl CsrfToken {
    fn new(ops: &Ops) -> Self {
        Self(URL_SAFE_NO_PAD.encode(ops.world.random().to_le_bytes()))
    }

    fn field(&self) -> Markup {
        hidden("csrf", &self.0)
    }

    fn set(&self, issuer: &OwnIssuer, response: &mut Response) {
        set_cookie(issuer, response, FORM_COOKIE, &self.0, "Strict");
    }

    /// Whether a submitted form came from one of our pages.
    pub(super) fn is_valid(headers: &HeaderMap, field: &str) -> bool {
        // A sibling host or another port can set the cookie, so the origin is checked too.
        let site = headers.get("sec-fetch-site").map(HeaderValue::as_bytes);
        let is_ours = site.is_none_or(|site| site == b"same-origin" || site == b"none");
        is_ours && !field.is_empty() && cookie(headers, FORM_COOKIE) == Some(field)
    }
}

/// The state of a sign-in form.
#[derive(Default)]
pub(super) struct SignInForm<'a> {
    /// The e-mail address of the previous attempt, or the one that the client suggests.
    pub(super) email: &'a str,
    /// Why the previous attempt failed; empty if there was none.
    pub(super) error: &'a str,
}

impl SignInForm<'_> {
    /// Returns the HTML of the fields and the button.
    pub(super) fn fields(&self) -> Markup {
        let has_email = !self.email.is_empty();
        html! {
            @if has_email && !self.error.is_empty() { (hidden("retry", "true")) }
            label for="email" { (tr("E-mail or user name")) }
            // An imported user name works too, which a field of type `email` would reject.
            input #email name="email" value=(self.email.trim()) type="text" inputmode="email"
                autocapitalize="none" spellcheck="false" autocomplete="username"
                required autofocus[!has_email];
            label for="password" { (tr("Password")) }
            input #password name="password" type="password"
                autocomplete="current-password" required autofocus[has_email];
            .actions { button { (tr("Sign in")) } }
            .choices {
                button.plain name="step" value=(RESET) formnovalidate { (tr("Forgot password?")) }
                button.plain name="step" value=(GUEST) formnovalidate { (tr("I am a guest")) }
            }
        }
    }
}

pub(super) struct FormPage<'a> {
    pub(super) title: &'a str,
    pub(super) heading: &'a str,
    pub(super) action: &'a str,
    /// The origin to which submitting redirects. Empty for our own.
    pub(super) origin: &'a str,
}

impl FormPage<'_> {
    /// Renders the page with a new CSRF token.
    pub(super) fn show(
        &self,
        state: &IdentityState,
        issuer: &OwnIssuer,
        status: StatusCode,
        (above, fields): (&Markup, &Markup),
    ) -> Response {
        let csrf = CsrfToken::new(&state.ops);
        let content = html! {
            h1 { (self.heading) }
            (above)
            form method="post" action={ (state.path_prefix()) (self.action) } {
                (csrf.field())
                (fields)
            }
        };
        let page = Page { title: self.title, form_origin: self.origin, ..Page::default() };
        let mut response = page.respond(status, &content);
        csrf.set(issuer, &mut response);
        response
    }
}

/// Returns the user who is signed in with this browser.
pub(super) async fn session_of(
    state: &IdentityState,
    headers: &HeaderMap,
) -> Result<Option<(TenantId, UserId)>, ApiError> {
    match cookie(headers, SESSION_COOKIE) {
        Some(secret) => Ok(grant::session(&state.ops, secret).await?),
        None => Ok(None),
    }
}

/// Returns the key of the browser's session among the grants.
pub(super) fn session_key(headers: &HeaderMap) -> node_base::Sha256 {
    node_base::sha256(cookie(headers, SESSION_COOKIE).unwrap_or_default().as_bytes())
}

pub(super) async fn begin_session(
    state: &IdentityState,
    issuer: &OwnIssuer,
    user: (TenantId, UserId),
    response: &mut Response,
) -> Result<(), ApiError> {
    let (text, hash) = secret(&state.ops);
    grant::store(&state.ops, hash, GrantKind::Session, "", Some(user), SESSION_LIFETIME).await?;
    set_cookie(issuer, response, SESSION_COOKIE, &text, "Lax");
    Ok(())
}

pub(super) async fn end_session(
    state: &IdentityState,
    issuer: &OwnIssuer,
    headers: &HeaderMap,
    response: &mut Response,
) -> Result<(), ApiError> {
    if let Some(secret) = cookie(headers, SESSION_COOKIE) {
        grant::revoke(&state.ops, secret).await?;
    }
    set_cookie(issuer, response, SESSION_COOKIE, "", "Lax");
    Ok(())
}

pub(super) fn invalid_form_page() -> Response {
    error_page(StatusCode::BAD_REQUEST, tr("The form is invalid. Reload the page and try again."))
}

pub(super) fn error_page(status: StatusCode, message: &str) -> Response {
    failure(status, tr("Sign-in failed"), message)
}
