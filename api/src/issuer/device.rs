//! Signing in at one device for another (RFC 8628): a terminal shows a short code, a browser
//! anywhere confirms it.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

use api_ops::OpError;
use api_ops::meta::Refusal;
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
use node_base::{Duration, TenantId, Timestamp, UserId};
use serde::Deserialize;

use super::authorize::complaint;
use super::form::{FormError, FormPage, SignInForm, Word, begin_session, own, session_of, wrong};
use super::grant::OAuthError;
use super::{CLIENT_ID, OwnIssuer, form, grant, secret};
use crate::error::ApiError;
use crate::extract::Query;
use crate::page::{alert, hidden, success};
use crate::sign_in_audit::Client;
use crate::state::ApiState;

/// How long somebody may take to find a browser.
const DEVICE_LIFETIME: Duration = Duration::from_secs(900);
/// Letters of user codes: no vowels, so that no code is a word (RFC 8628, 6.1).
const LETTERS: &[u8; 20] = b"BCDFGHJKLMNPQRSTVWXZ";
/// Seconds between two questions of the device.
const INTERVAL: u64 = 3;
/// Codes that one node gives out within the time that they live: anybody may ask for one, and all
/// nodes keep it.
const PENDING_MAX: usize = 10_000;

/// When this node gave out the codes that may still be waiting, the oldest first.
#[derive(Default)]
pub(super) struct Pending(Mutex<VecDeque<Timestamp>>);

impl Pending {
    /// Whether there is room for another code, which is counted then.
    fn admit(&self, now: Timestamp) -> bool {
        let mut given = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        while given.front().is_some_and(|at| at.after(DEVICE_LIFETIME) <= now) {
            given.pop_front();
        }
        let has_room = given.len() < PENDING_MAX;
        if has_room {
            given.push_back(now);
        }
        has_room
    }
}

/// `POST /oidc/device_authorization`.
pub(super) async fn authorization(
    State(state): State<ApiState>,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    let issuer = own(&state)?;
    let request: DeviceAuthorizationRequest = match form::read(&headers, body).await {
        Ok(request) => request,
        Err(FormError::Body(error)) => return Err(error),
        Err(FormError::Shape) => {
            let what = "send a URL-encoded form with client_id";
            return Ok(OAuthError::new("invalid_request", what).into_response());
        }
    };
    if request.client_id != CLIENT_ID {
        let what = "the client_id is unknown";
        return Ok(OAuthError::new("invalid_client", what).into_response());
    }
    if !issuer.pending.admit(state.ops.world.wall()) {
        let sentence = "Too many device sign-ins are pending. Try again in a few minutes.";
        return Err(ApiError::new(ErrorCode::RateLimited, sentence));
    }
    let (device_code, hash) = secret(&state.ops);
    let user_code = user_code(state.ops.world.random());
    let kind = GrantKind::Device { user_code: user_code.clone(), denied: false };
    let scope = request.scope.unwrap_or_default();
    let scope: String = scope.chars().take(1_024).collect();
    grant::keep(&state.ops, hash, kind, &scope, None, DEVICE_LIFETIME).await?;
    let verification_uri = format!("{}/device", issuer.issuer());
    let answer = DeviceAuthorization {
        device_code,
        verification_uri_complete: Some(format!("{verification_uri}?user_code={user_code}")),
        user_code,
        verification_uri,
        expires_in: DEVICE_LIFETIME.as_secs(),
        interval: Some(INTERVAL),
    };
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(answer)).into_response())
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

/// A code as somebody typed it, in the form it was given out.
fn tidied(typed: &str) -> String {
    let letters = typed.chars().filter(char::is_ascii_alphabetic).take(8);
    let mut code: String = letters.map(|letter| letter.to_ascii_uppercase()).collect();
    if code.len() > 4 {
        code.insert(4, '-');
    }
    code
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Shown {
    user_code: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Answer {
    user_code: String,
    csrf: String,
    email: String,
    password: String,
    /// Whether an earlier attempt on this form failed.
    retry: bool,
    /// `allow` or `deny`.
    choice: String,
}

/// `GET /oidc/device`.
pub(super) async fn ask(
    State(state): State<ApiState>,
    headers: HeaderMap,
    asks: Result<Query<Shown>, ApiError>,
) -> Result<Response, ApiError> {
    let issuer = own(&state)?;
    let code = asks.map(|Query(shown)| tidied(&shown.user_code)).unwrap_or_default();
    match session_of(&state, &headers).await? {
        Some(user) => confirm_page(&state, issuer, &code, user, "").await,
        None => Ok(sign_in_page(&state, issuer, &code, StatusCode::OK, &SignInForm::default())),
    }
}

const PAGE: FormPage<'_> = FormPage {
    title: "Connect a device",
    heading: "Connect a device to ScaiDrive",
    action: "/oidc/device",
    origin: "",
};

fn sign_in_page(
    state: &ApiState,
    issuer: &OwnIssuer,
    code: &str,
    status: StatusCode,
    form: &SignInForm<'_>,
) -> Response {
    let fields = html! { (hidden("user_code", code)) (form.fields()) };
    PAGE.show(state, issuer, status, (&alert(form.error), &fields))
}

async fn confirm_page(
    state: &ApiState,
    issuer: &OwnIssuer,
    code: &str,
    user: (TenantId, UserId),
    complaint: &str,
) -> Result<Response, ApiError> {
    let Some(user) = grant::active_user(&state.ops, user).await? else {
        return Ok(sign_in_page(state, issuer, code, StatusCode::OK, &SignInForm::default()));
    };
    let above = html! {
        (alert(complaint))
        p { "A device requests access as " b { (user.email) } ". Does it show this code?" }
    };
    let fields = html! {
        label for="code" { "Code" }
        input.code #code name="user_code" value=(code) autocomplete="off" required;
        .actions {
            button name="choice" value="allow" { "Yes, connect it" }
            button.secondary name="choice" value="deny" { "No" }
        }
    };
    Ok(PAGE.show(state, issuer, StatusCode::OK, (&above, &fields)))
}

/// `POST /oidc/device`.
pub(super) async fn answer(
    State(state): State<ApiState>,
    Client(client): Client,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    let issuer = own(&state)?;
    let answer: Answer = match form::read(&headers, body).await {
        Ok(answer) => answer,
        Err(FormError::Body(error)) => return Err(error),
        Err(FormError::Shape) => {
            return Ok(wrong(
                StatusCode::BAD_REQUEST,
                "The form is invalid. Reload the page and try again.",
            ));
        }
    };
    let code = tidied(&answer.user_code);
    if !Word::agrees(&headers, &answer.csrf) {
        let again = "This page has expired. Please try again.";
        let form = SignInForm { email: "", error: again };
        return Ok(sign_in_page(&state, issuer, &code, StatusCode::FORBIDDEN, &form));
    }
    if matches!(answer.choice.as_str(), "allow" | "deny") {
        return match session_of(&state, &headers).await? {
            Some(user) => {
                settle(&state, issuer, &headers, &code, user, answer.choice == "allow").await
            }
            None => Ok(sign_in_page(&state, issuer, &code, StatusCode::OK, &SignInForm::default())),
        };
    }
    match state
        .metrics
        .sign_in(issuer.sign_in(&state.ops, &answer.email, &answer.password, &client).await)
    {
        Ok(known) => {
            let mut response = confirm_page(&state, issuer, &code, known.user, "").await?;
            begin_session(&state, issuer, known.user, &mut response).await?;
            known.require_current(&state.ops).await?;
            Ok(response)
        }
        Err(error) => {
            let (status, message) = complaint(error, answer.retry)?;
            let form = SignInForm { email: &answer.email, error: &message };
            Ok(sign_in_page(&state, issuer, &code, status, &form))
        }
    }
}

async fn settle(
    state: &ApiState,
    issuer: &OwnIssuer,
    headers: &HeaderMap,
    code: &str,
    user: (TenantId, UserId),
    allowed: bool,
) -> Result<Response, ApiError> {
    let answer =
        |user| state.ops.propose_as_node(AnswerDevice { user_code: code.to_owned(), user });
    let answered = if allowed {
        let (user_code, session) = (code.to_owned(), form::session_key(headers));
        match state.ops.propose_as_node(ApproveDevice { user_code, session }).await {
            Err(OpError::Refused(Refusal::LevelTooLow { .. })) => answer(Some(user)).await,
            approved => approved,
        }
    } else {
        answer(None).await
    };
    match answered {
        Ok(()) => {
            let heading =
                if allowed { "The device is connected" } else { "The device was not connected" };
            Ok(success(heading, "You can close this page."))
        }
        Err(OpError::Refused(_)) => {
            let sentence = "This code is wrong or has expired. Check the code on your device.";
            confirm_page(state, issuer, code, user, sentence).await
        }
        Err(error) => Err(error.into()),
    }
}

#[cfg(test)]
mod tests {
    use node_base::{Duration, Timestamp};

    use super::{DEVICE_LIFETIME, PENDING_MAX, Pending, tidied, user_code};

    #[test]
    fn only_so_many_codes_wait_at_a_time() {
        let (pending, start) = (Pending::default(), Timestamp::from_millis(0));
        assert!(pending.admit(start));
        let soon = start.after(Duration::from_secs(1));
        assert!((1..PENDING_MAX).all(|_| pending.admit(soon)));
        assert!(!pending.admit(soon));
        let end = start.after(DEVICE_LIFETIME);
        assert!(pending.admit(end), "the first has ended");
        assert!(!pending.admit(end));
    }

    #[test]
    fn a_code_is_found_however_it_is_typed() {
        let code = user_code(0x1234_5678_9abc_def0);
        assert_eq!(code.len(), 9);
        for typed in [code.clone(), code.to_lowercase(), code.replace('-', " ")] {
            assert_eq!(tidied(&typed), code);
        }
        assert_eq!(tidied(&format!("{code}XYZ")), code, "what is too long is cut");
        assert_eq!(tidied("<b>"), "B");
        assert_eq!(tidied(""), "");
    }
}
