//! The device authorization flow (RFC 8628): a terminal shows a short code, and the user confirms
//! it in any browser.

use api_http::error::ApiError;
use api_http::extract::{Query, read_form};
use api_http::language::{tr, tr_html};
use api_http::page::{alert, hidden, success};
use api_ops::OpError;
use api_ops::meta::command::identity::{AnswerDevice, ApproveDevice};
use api_ops::meta::table::identity::GrantKind;
use api_types::v1::auth::{DeviceAuthorization, DeviceAuthorizationRequest};
use api_types::v1::error::ErrorCode;
use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, StatusCode, header};
use maud::html;
use node_base::{TenantId, UserId};
use serde::Deserialize;

use super::form::{self, CsrfToken, FormPage, SignInForm, begin_session, own, session_of};
use super::sign_in::{self, Progress, Submission};
use crate::issuer::grant::{self, OAuthError};
use crate::issuer::pending::DEVICE_LIFETIME;
use crate::issuer::{CLIENT_ID, OwnIssuer, secret};
use crate::sign_in_audit::Client;
use crate::state::IdentityState;

/// Letters of user codes: no vowels, so that no code is a word (RFC 8628, 6.1).
const LETTERS: &[u8; 20] = b"BCDFGHJKLMNPQRSTVWXZ";
const POLL_SECONDS: u64 = 3;

/// `POST /oidc/device_authorization`.
pub(super) async fn authorization(
    State(state): State<IdentityState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    let issuer = own(&state)?;
    let Some(request) = read_form::<DeviceAuthorizationRequest>(&headers, body).await? else {
        let what = "send a URL-encoded form with client_id";
        return Ok(OAuthError::new("invalid_request", what).into_response());
    };
    if request.client_id != CLIENT_ID {
        let what = "the client_id is unknown";
        return Ok(OAuthError::new("invalid_client", what).into_response());
    }
    if !issuer.pending.admit(state.ops.world.wall()) {
        let message = "Too many device sign-ins are pending. Try again in a few minutes.";
        return Err(ApiError::new(ErrorCode::RateLimited, message));
    }
    let (device_code, hash) = secret(&state.ops);
    let user_code = user_code(state.ops.world.random());
    let kind = GrantKind::Device { user_code: user_code.clone(), denied: false };
    let scope = request.scope.unwrap_or_default();
    let scope: String = scope.chars().take(1_024).collect();
    grant::store(&state.ops, hash, kind, &scope, None, DEVICE_LIFETIME).await?;
    let verification_uri = format!("{}/device", issuer.issuer());
    let body = DeviceAuthorization {
        device_code,
        verification_uri_complete: Some(format!("{verification_uri}?user_code={user_code}")),
        user_code,
        verification_uri,
        expires_in: DEVICE_LIFETIME.as_secs(),
        interval: Some(POLL_SECONDS),
    };
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(body)).into_response())
}

/// Eight letters with a hyphen in the middle: 34 bits, for a quarter of an hour.
fn user_code(mut random: u128) -> String {
    let mut code = String::new();
    for at in 0..8 {
        if at == 4 {
            code.push('-');
        }
        code.push(char::from(LETTERS[(random % 20) as usize]));
        random /= 20;
    }
    code
}

/// Normalizes the case and separators of a typed code.
fn normalize_code(typed: &str) -> String {
    let letters = typed.chars().filter(char::is_ascii_alphabetic).take(8);
    let mut code: String = letters.map(|letter| letter.to_ascii_uppercase()).collect();
    if code.len() > 4 {
        code.insert(4, '-');
    }
    code
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct CodeQuery {
    user_code: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct SubmittedForm {
    user_code: String,
    csrf: String,
    #[serde(flatten)]
    sign_in: Submission,
    /// `allow` or `deny`.
    choice: String,
}

/// `GET /oidc/device`.
pub(super) async fn show_form(
    State(state): State<IdentityState>,
    headers: HeaderMap,
    query: Result<Query<CodeQuery>, ApiError>,
) -> Result<Response, ApiError> {
    let issuer = own(&state)?;
    let code = query.map(|Query(query)| normalize_code(&query.user_code)).unwrap_or_default();
    match session_of(&state, &headers).await? {
        Some(user) => confirm_page(&state, issuer, &code, user, "").await,
        None => Ok(sign_in_page(&state, issuer, &code, StatusCode::OK, &SignInForm::default())),
    }
}

fn page() -> FormPage<'static> {
    FormPage {
        title: tr("Connect a device"),
        heading: tr("Connect a device to ScaiDrive"),
        action: "/oidc/device",
        origin: "",
    }
}

fn sign_in_page(
    state: &IdentityState,
    issuer: &OwnIssuer,
    code: &str,
    status: StatusCode,
    form: &SignInForm<'_>,
) -> Response {
    let fields = html! { (hidden("user_code", code)) (form.fields()) };
    page().show(state, issuer, status, (&alert(form.error), &fields))
}

async fn confirm_page(
    state: &IdentityState,
    issuer: &OwnIssuer,
    code: &str,
    user: (TenantId, UserId),
    error: &str,
) -> Result<Response, ApiError> {
    let Some(user) = grant::active_user(&state.ops, user).await? else {
        return Ok(sign_in_page(state, issuer, code, StatusCode::OK, &SignInForm::default()));
    };
    let email = [("email", html! { b { (user.email) } })];
    let above = html! {
        (alert(error))
        p { (tr_html("A device requests access as {email}. Does it show this code?", &email)) }
    };
    let fields = html! {
        label for="code" { (tr("Code")) }
        input.code #code name="user_code" value=(code) autocomplete="off" required;
        .actions {
            button name="choice" value="allow" { (tr("Yes, connect it")) }
            button.secondary name="choice" value="deny" { (tr("No")) }
        }
    };
    Ok(page().show(state, issuer, StatusCode::OK, (&above, &fields)))
}

/// `POST /oidc/device`.
pub(super) async fn submit(
    State(state): State<IdentityState>,
    Client(client): Client,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    let issuer = own(&state)?;
    let Some(submitted) = read_form::<SubmittedForm>(&headers, body).await? else {
        return Ok(form::invalid_form_page());
    };
    let code = normalize_code(&submitted.user_code);
    if !CsrfToken::is_valid(&headers, &submitted.csrf) {
        let again = tr("This page has expired. Please try again.");
        let form = SignInForm { email: "", error: again };
        return Ok(sign_in_page(&state, issuer, &code, StatusCode::FORBIDDEN, &form));
    }
    if matches!(submitted.choice.as_str(), "allow" | "deny") {
        return match session_of(&state, &headers).await? {
            Some(user) => {
                record_decision(&state, issuer, &headers, &code, user, submitted.choice == "allow")
                    .await
            }
            None => Ok(sign_in_page(&state, issuer, &code, StatusCode::OK, &SignInForm::default())),
        };
    }
    match sign_in::advance(&state, &client, &submitted.sign_in).await? {
        Progress::SignedIn(known) => {
            let mut response = confirm_page(&state, issuer, &code, known.user, "").await?;
            begin_session(&state, issuer, known.user, &mut response).await?;
            known.require_current(&state.ops).await?;
            Ok(response)
        }
        Progress::Form { status, above, fields } => {
            let fields = html! { (hidden("user_code", &code)) (fields) };
            Ok(page().show(&state, issuer, status, (&above, &fields)))
        }
    }
}

async fn record_decision(
    state: &IdentityState,
    issuer: &OwnIssuer,
    headers: &HeaderMap,
    code: &str,
    user: (TenantId, UserId),
    allowed: bool,
) -> Result<Response, ApiError> {
    let user_code = code.to_owned();
    let result = if allowed {
        let session = form::session_key(headers);
        state.ops.propose_as_node(ApproveDevice { user_code, session }).await
    } else {
        state.ops.propose_as_node(AnswerDevice { user_code, user: None }).await
    };
    match result {
        Ok(()) => {
            let heading = if allowed {
                tr("The device is connected")
            } else {
                tr("The device was not connected")
            };
            Ok(success(heading, tr("You can close this page.")))
        }
        Err(OpError::Refused(_)) => {
            let message = tr("This code is wrong or has expired. Check the code on your device.");
            confirm_page(state, issuer, code, user, message).await
        }
        Err(error) => Err(error.into()),
    }
}

#[cfg(test)]
mod tests {

    use super::{normalize_code, user_code};

    #[test]
    fn a_code_is_found_however_it_is_typed() {
        let code = user_code(0x1234_5678_9abc_def0);
        assert_eq!(code.len(), 9);
        for typed in [code.clone(), code.to_lowercase(), code.replace('-', " ")] {
            assert_eq!(normalize_code(&typed), code);
        }
        assert_eq!(normalize_code(&format!("{code}XYZ")), code, "extra letters are dropped");
        assert_eq!(normalize_code("<b>"), "B");
        assert_eq!(normalize_code(""), "");
    }
}
