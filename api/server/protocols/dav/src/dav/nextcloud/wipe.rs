//! Remote wipe. After a 401 or 403, Nextcloud's clients post their app password here, erase all
//! local data if the response says so, and report that.
//!
//! The desktop client asks once, and then erases its app password. The Android app asks only while
//! it is on the screen.

use api_http::error::ApiError;
use api_identity::auth::OpenWipe;
use api_identity::state::IdentityState;
use axum::body::Body;
use axum::extract::State;
use axum::routing::post;
use axum::{Json, Router};
use http::StatusCode;
use http::request::Parts;
use serde_json::{Value, json};

use super::login::read_token;
use crate::dav::app::App;

pub(super) fn routes() -> Router<IdentityState> {
    Router::new()
        .route("/index.php/core/wipe/check", post(check))
        .route("/index.php/core/wipe/success", post(confirm))
}

/// These clients also delete unsent changes, so the order must allow that.
async fn pending(state: &IdentityState, token: &str) -> Result<Option<OpenWipe>, ApiError> {
    Ok(state.identity.open_wipe(token).await?.filter(|wipe| wipe.may_lose_data))
}

async fn check(
    State(state): State<IdentityState>,
    parts: Parts,
    body: Body,
) -> Result<(StatusCode, Json<Value>), ApiError> {
    let token = read_token(&parts, body).await?;
    if pending(&state, &token).await?.is_some() {
        return Ok((StatusCode::OK, Json(json!({"wipe": true}))));
    }
    // The desktop client does not name itself in this request.
    if !App::of(&parts.headers).is_phone() {
        state.identity.note_missed_wipe(&token).await?;
    }
    Ok((StatusCode::NOT_FOUND, Json(json!([]))))
}

async fn confirm(
    State(state): State<IdentityState>,
    parts: Parts,
    body: Body,
) -> Result<(StatusCode, Json<Value>), ApiError> {
    let token = read_token(&parts, body).await?;
    let Some(wipe) = pending(&state, &token).await? else {
        return Ok((StatusCode::NOT_FOUND, Json(json!([]))));
    };
    state.identity.finish_wipe(wipe, None).await?;
    Ok((StatusCode::OK, Json(json!([]))))
}
