//! The version and the features that the server announces.

use api_identity::state::IdentityState;
use api_ops::meta::query::{dav, link};
use api_ops::meta::table::link::LinkPolicy;
use axum::Json;
use axum::extract::State;
use http::StatusCode;
use http::request::Parts;
use serde_json::{Value, json};

use crate::dav::authenticate;
use crate::dav::error::DavError;
use crate::dav::properties::{MAY_READ, MAY_SHARE};

/// The release of Nextcloud whose protocol is served. Clients choose their requests by it, and warn
/// about one that is too old.
const VERSION: [u32; 3] = [33, 0, 0];
/// The largest part that clients are asked to send.
const PART_BYTES: u64 = 100 << 20;
/// The iOS app joins these into a character class, so the backslash must not be the last.
const FORBIDDEN_CHARACTERS: &str = r#""*:<>?|\/"#;

/// What depends on the caller.
#[derive(Default)]
struct CallerRules {
    allows_links: bool,
    link_policy: LinkPolicy,
    has_portable_names: bool,
}

fn version() -> String {
    VERSION.map(|part| part.to_string()).join(".")
}

pub(super) fn status() -> Value {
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

/// Needs no sign-in, because the apps also request it before.
pub(super) async fn capabilities(
    State(state): State<IdentityState>,
    parts: Parts,
) -> Result<Json<Value>, DavError> {
    let rules = match caller_rules(&state, &parts).await {
        Err(DavError { status: StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN, .. }) => {
            CallerRules::default()
        }
        other => other?,
    };
    let [major, minor, micro] = VERSION;
    let version = json!({
        "major": major, "minor": minor, "micro": micro, "string": version(), "edition": "",
        "extendedSupport": false,
    });
    let capabilities = json!({
        "core": {"pollinterval": 60, "webdav-root": "remote.php/webdav", "status": status()},
        // Bulk upload is served but not offered: with one empty file, client 3.7 fails to send the
        // entire request (nextcloud/desktop#5871).
        "dav": {"chunking": "1.0"},
        "files": files(rules.has_portable_names),
        "checksums": {
            "supportedTypes": ["SHA256", "SHA1", "MD5", "ADLER32"],
            "preferredUploadType": "SHA256",
        },
        // Otherwise the losing edit of a conflict would exist only on the device.
        "uploadConflictFiles": true,
        "files_sharing": sharing(&rules),
    });
    Ok(super::ocs(&parts, &json!({"version": version, "capabilities": capabilities})))
}

async fn caller_rules(state: &IdentityState, parts: &Parts) -> Result<CallerRules, DavError> {
    let call = authenticate(state, parts).await?;
    let rules = state.ops.query(&call, |tables, viewer| {
        Ok(CallerRules {
            allows_links: link::is_enabled(tables, viewer.tenant())?
                && !viewer.actor().is_narrowed(),
            link_policy: link::policy(tables, viewer.tenant())?,
            has_portable_names: dav::has_portable_names(tables, viewer)?,
        })
    });
    Ok(rules.await?)
}

/// Clients apply forbidden names to the entire account, so all its shares must forbid them.
fn files(has_portable_names: bool) -> Value {
    let mut files = json!({
        "bigfilechunking": true,
        "chunked_upload": {"max_size": PART_BYTES, "max_parallel_count": 5},
        "blacklisted_files": [],
        "undelete": false,
        "versioning": false,
        "locking": "1.0",
        "windows_compatible_filenames": has_portable_names,
    });
    if has_portable_names {
        let devices = ["con", "prn", "aux", "nul", "conin$", "conout$", "clock$"].map(String::from);
        let ports = "0123456789¹²³".chars().flat_map(|n| [format!("com{n}"), format!("lpt{n}")]);
        files["forbidden_filenames"] = json!([]);
        files["forbidden_filename_basenames"] = devices.into_iter().chain(ports).collect();
        files["forbidden_filename_characters"] =
            FORBIDDEN_CHARACTERS.chars().map(String::from).collect();
        // With a space here, the apps would also refuse names that start with one.
        files["forbidden_filename_extensions"] = json!(["."]);
    }
    files
}

fn sharing(rules: &CallerRules) -> Value {
    let expiry = match rules.link_policy.max_lifetime_days {
        Some(days) => json!({"enabled": true, "enforced": true, "days": days}),
        None => json!({"enabled": false}),
    };
    let needs_password = rules.link_policy.password_required;
    json!({
        "api_enabled": rules.allows_links,
        // The apps treat a link in a team share as a reshare.
        "resharing": rules.allows_links,
        "group_sharing": false,
        "default_permissions": MAY_READ | MAY_SHARE,
        "public": {
            "enabled": rules.allows_links,
            "password": {"enforced": needs_password, "askForOptionalPassword": false},
            "expire_date": expiry,
            "multiple_links": true,
            "upload": false,
        },
    })
}
