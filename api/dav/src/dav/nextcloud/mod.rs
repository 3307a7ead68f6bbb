//! What Nextcloud's clients request besides WebDAV: the server's status and capabilities, the
//! user's account, sign-in, and chunked and bulk uploads.
//!
//! Any other OCS call gets the API's ordinary 404. With an OCS body, the desktop client would take
//! it for terms of service that the user has not signed.

pub(super) mod bulk;
mod login;
pub(super) mod uploads;

use api_identity::state::IdentityState;
use api_ops::meta::query::dav::{self, Account, Space};
use axum::extract::State;
use axum::routing::{delete, get};
use axum::{Json, Router};
use http::StatusCode;
use http::request::Parts;
use serde_json::{Value, json};

use super::authenticate;
use super::error::DavError;
use super::properties::UNLIMITED;

/// The release of Nextcloud whose protocol is served. Clients choose their requests by it, and warn
/// about one that is too old.
const VERSION: [u32; 3] = [31, 0, 0];
/// The largest part that clients are asked to send.
const PART_BYTES: u64 = 100 << 20;

pub(super) fn routes() -> Router<IdentityState> {
    let mut routes = login::routes()
        .route("/status.php", get(async || Json(status())))
        // The apps detect captive portals with this.
        .route("/index.php/204", get(async || StatusCode::NO_CONTENT));
    for ocs in ["/ocs/v1.php", "/ocs/v2.php"] {
        routes = routes
            .route(&format!("{ocs}/cloud/capabilities"), get(capabilities))
            .route(&format!("{ocs}/cloud/user"), get(user))
            .route(&format!("{ocs}/cloud/users/{{id}}"), get(user))
            .route(&format!("{ocs}/core/apppassword"), delete(login::revoke));
    }
    routes
}

fn version() -> String {
    VERSION.map(|part| part.to_string()).join(".")
}

fn status() -> Value {
    json!({
        "installed": true,
        "maintenance": false,
        "needsDbUpgrade": false,
        "version": version() + ".0",
        "versionstring": version(),
        "edition": "",
        "productname": "ScaiDrive",
        "extendedSupport": false,
    })
}

/// Wraps data in the envelope of the OCS version in the request's URL.
fn ocs(parts: &Parts, data: &Value) -> Json<Value> {
    let code = if parts.uri.path().starts_with("/ocs/v1.php") { 100 } else { 200 };
    let meta = json!({"status": "ok", "statuscode": code, "message": "OK"});
    Json(json!({"ocs": {"meta": meta, "data": data}}))
}

/// Needs no sign-in, because the apps request it before.
async fn capabilities(parts: Parts) -> Json<Value> {
    let [major, minor, micro] = VERSION;
    let version = json!({
        "major": major, "minor": minor, "micro": micro, "string": version(), "edition": "",
        "extendedSupport": false,
    });
    let capabilities = json!({
        "core": {"pollinterval": 60, "webdav-root": "remote.php/webdav", "status": status()},
        "dav": {"chunking": "1.0", "bulkupload": "1.0"},
        "files": {
            "bigfilechunking": true,
            "chunked_upload": {"max_size": PART_BYTES, "max_parallel_count": 5},
            "blacklisted_files": [],
            "undelete": false,
            "versioning": false,
        },
        "checksums": {
            "supportedTypes": ["SHA256", "SHA1", "MD5", "ADLER32"],
            "preferredUploadType": "SHA256",
        },
        // Otherwise the losing edit of a conflict would exist only on the device.
        "uploadConflictFiles": true,
        // The Android app cannot parse this object without `resharing`.
        "files_sharing": {"api_enabled": false, "resharing": false},
    });
    ocs(&parts, &json!({"version": version, "capabilities": capabilities}))
}

/// Describes the caller, whatever user the URL names.
async fn user(State(state): State<IdentityState>, parts: Parts) -> Result<Json<Value>, DavError> {
    let call = authenticate(&state, &parts).await?;
    let Account { email, display_name, space } = state.ops.query(&call, dav::account).await?;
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
        "id": if email.is_empty() { call.user().to_string() } else { email.clone() },
        "enabled": true,
        "email": email,
        "displayname": display_name,
        "display-name": display_name,
        "groups": [],
        "quota": quota,
    });
    Ok(ocs(&parts, &data))
}
