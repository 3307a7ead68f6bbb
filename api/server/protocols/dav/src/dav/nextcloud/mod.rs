//! What Nextcloud's clients request besides WebDAV: the server's status and capabilities, the
//! user's account, sign-in, chunked and bulk uploads, media, search, links, manual locks and
//! remote wipe.
//!
//! Any other OCS call gets the API's ordinary 404. With an OCS body, the desktop client would take
//! it for terms of service that the user has not signed.

pub(super) mod bulk;
mod capabilities;
mod criteria;
mod link_settings;
mod login;
mod media;
mod ocs;
pub(super) mod search;
mod sharing;
mod unified_search;
pub(super) mod uploads;
pub(super) mod user_lock;
mod wipe;

use std::sync::Arc;

use api_http::limits::Cost;
use api_identity::state::IdentityState;
use api_ops::meta::query::dav::{self, Account, Space};
use api_search::SearchSlot;
use axum::extract::State;
use axum::routing::{delete, get, post};
use axum::{Extension, Json, Router};
use http::StatusCode;
use http::request::Parts;
use serde_json::{Value, json};

use super::authenticate;
use super::error::DavError;
use super::properties::UNLIMITED;

const SHARING: &str = "/ocs/v2.php/apps/files_sharing/api/v1";

pub(super) fn routes(search: Arc<SearchSlot>) -> Router<IdentityState> {
    let mut routes = login::routes()
        .merge(wipe::routes())
        .merge(file_routes().route_layer(Extension(search)))
        .route("/status.php", get(async || Json(capabilities::status())))
        // The apps detect captive portals with this.
        .route("/index.php/204", get(async || StatusCode::NO_CONTENT));
    for ocs in ["/ocs/v1.php", "/ocs/v2.php"] {
        routes = routes
            .route(
                &format!("{ocs}/cloud/capabilities"),
                Cost::METADATA.for_narrowed_tokens().of(get(capabilities::capabilities)),
            )
            .route(&format!("{ocs}/cloud/user"), Cost::METADATA.for_narrowed_tokens().of(get(user)))
            .route(
                &format!("{ocs}/cloud/users/{{id}}"),
                Cost::METADATA.for_narrowed_tokens().of(get(user)),
            )
            .route(&format!("{ocs}/core/apppassword"), delete(login::revoke));
    }
    routes
}

fn file_routes() -> Router<IdentityState> {
    Router::new()
        .route(
            "/index.php/core/preview",
            Cost::CONTENT.for_narrowed_tokens().of(get(media::preview)),
        )
        .route(
            "/index.php/core/preview.png",
            Cost::CONTENT.for_narrowed_tokens().of(get(media::preview)),
        )
        .route(
            "/index.php/apps/files/api/v1/thumbnail/{x}/{y}/{*path}",
            Cost::CONTENT.for_narrowed_tokens().of(get(media::thumbnail)),
        )
        .route(
            "/ocs/v2.php/apps/dav/api/v1/direct",
            Cost::METADATA.of(post(media::create_direct_url)),
        )
        .route("/remote.php/direct/{token}", Cost::CONTENT.of(get(media::stream)))
        .route(
            "/ocs/v2.php/search/providers",
            Cost::METADATA.for_narrowed_tokens().of(get(unified_search::providers)),
        )
        .route(
            "/ocs/v2.php/search/providers/files/search",
            Cost::SEARCH.for_narrowed_tokens().of(get(unified_search::search)),
        )
        .route(&format!("{SHARING}/sharees"), get(sharing::recipients))
        .route(
            &format!("{SHARING}/shares"),
            Cost::LIST.of(get(sharing::list)).post(sharing::create),
        )
        .route(
            &format!("{SHARING}/shares/{{id}}"),
            get(sharing::read).put(sharing::update).delete(sharing::revoke),
        )
}

/// Wraps data in the envelope of the OCS version in the request's URL.
fn ocs(parts: &Parts, data: &Value) -> Json<Value> {
    let code = if parts.uri.path().starts_with("/ocs/v1.php") { 100 } else { 200 };
    Json(ocs::envelope(code, "OK", data))
}

/// Describes the caller, whatever user the URL names.
async fn user(State(state): State<IdentityState>, parts: Parts) -> Result<Json<Value>, DavError> {
    let call = authenticate(&state, &parts).await?;
    let Account { id, email, display_name, space } = state.ops.query(&call, dav::account).await?;
    let Space { used_bytes: used, free_bytes } =
        space.unwrap_or(Space { used_bytes: 0, free_bytes: None });
    let quota = match free_bytes {
        Some(free) => {
            let total = used.saturating_add(free);
            let relative = 100.0 * used as f64 / total.max(1) as f64;
            json!({
                "used": used, "free": free, "total": total, "quota": total, "relative": relative,
            })
        }
        None => json!({
            "used": used, "free": UNLIMITED, "total": UNLIMITED, "quota": UNLIMITED, "relative": 0,
        }),
    };
    let data = json!({
        "id": id,
        "enabled": true,
        "email": email,
        "displayname": display_name,
        "display-name": display_name,
        "groups": [],
        "quota": quota,
    });
    Ok(ocs(&parts, &data))
}
