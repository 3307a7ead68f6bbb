//! PROPPATCH: dead properties, favorites, and the ways in which clients set a modification time.

use std::time::UNIX_EPOCH;

use api_ops::meta::command::dav::PropertyPatch;
use api_ops::meta::command::people::SetFavorite;
use api_ops::meta::query::lock::LockSelection;
use api_ops::meta::table::dav::PropertyName;
use axum::body::Body;
use axum::response::Response;
use http::StatusCode;
use node_base::Timestamp;

use super::conditions::{Conditions, Effect};
use super::error::DavError;
use super::properties::{MULTISTATUS_END, MULTISTATUS_START, reserved_name};
use super::request::DavRequest;
use super::xml::{self, Element};

const MICROSOFT: &str = "urn:schemas-microsoft-com:";
/// Changes in one request.
const CHANGES_MAX: usize = 1_024;

pub(super) async fn proppatch(request: &DavRequest, body: &mut Body) -> Result<Response, DavError> {
    let document = xml::read(&request.parts.headers, body, "propertyupdate").await?;
    let resource = request.resolve(LockSelection::Covering).await?;
    let entry = resource.existing()?;
    let conditions = Conditions::check(request, &resource, None).await?;
    let target = entry.target.ok_or_else(|| DavError::forbidden("This folder is read-only."))?;
    let (Changes { patch, favorite }, mut results) = plan(document.as_ref())?;
    // A favorite belongs to the caller, so it needs neither WRITE nor a lock's token.
    let changes_item = favorite.is_none() || patch != PropertyPatch::default();
    if changes_item {
        conditions.require_tokens(&resource, Effect::Write)?;
    }
    if results.iter().any(|(_, status)| *status != StatusCode::OK) {
        for (_, status) in results.iter_mut().filter(|(_, status)| *status == StatusCode::OK) {
            *status = StatusCode::FAILED_DEPENDENCY;
        }
    } else if changes_item && let Err(error) = request.files().set_properties(target, patch).await {
        let error = DavError::from(error);
        // The only invalid patch is one that exceeds the limits.
        if error.status != StatusCode::BAD_REQUEST {
            return Err(error);
        }
        results.iter_mut().for_each(|(_, status)| *status = StatusCode::INSUFFICIENT_STORAGE);
    } else if let Some(favorite) = favorite {
        request.state.ops.propose(&request.call, SetFavorite { target, favorite }).await?;
    }
    let href = resource.address.href(entry.file.is_none());
    let mut out = format!("{MULTISTATUS_START}<d:response><d:href>{href}</d:href>");
    for (name, status) in results {
        out += &format!(
            "<d:propstat><d:prop>{}</d:prop><d:status>HTTP/1.1 {status}</d:status></d:propstat>",
            xml::empty_element(&name)
        );
    }
    Ok(xml::response(StatusCode::MULTI_STATUS, out + "</d:response>" + MULTISTATUS_END))
}

type Results = Vec<(PropertyName, StatusCode)>;

#[derive(Default)]
struct Changes {
    patch: PropertyPatch,
    favorite: Option<bool>,
}

/// Returns the changes, and whether each property is accepted.
fn plan(document: Option<&Element>) -> Result<(Changes, Results), DavError> {
    let (mut changes, mut results) = (Changes::default(), Results::new());
    for instruction in document.iter().flat_map(|root| root.elements()) {
        let is_set = match instruction.dav_name() {
            "set" => true,
            "remove" => false,
            _ => continue,
        };
        for property in instruction.child("prop").iter().flat_map(|list| list.elements()) {
            results.push((property.name.clone(), add_change(&mut changes, property, is_set)));
        }
    }
    if !(1..=CHANGES_MAX).contains(&results.len()) {
        let message = format!("A propertyupdate must set or remove 1 to {CHANGES_MAX} properties.");
        return Err(DavError::bad_request(message));
    }
    Ok((changes, results))
}

fn add_change(changes: &mut Changes, property: &Element, is_set: bool) -> StatusCode {
    let (patch, name) = (&mut changes.patch, &property.name);
    let reserved = reserved_name(name);
    // Windows prefers a stored time to `getlastmodified`, so a stored one would hide later edits.
    let is_time = matches!(reserved.as_deref(), Some("d:getlastmodified" | "d:lastmodified"))
        || name.namespace == MICROSOFT && name.local == "Win32LastModifiedTime";
    if is_time && is_set {
        patch.modified_at = parse_time(&property.text());
        return if patch.modified_at.is_some() { StatusCode::OK } else { StatusCode::CONFLICT };
    }
    match reserved.as_deref() {
        None => patch.dead.push((name.clone(), is_set.then(|| property.to_xml()))),
        // rclone sends the checksum again with a new time. The server keeps the verified one.
        Some("oc:checksums") => {}
        Some("oc:favorite") => {
            changes.favorite = Some(is_set && matches!(property.text().trim(), "1" | "true"));
        }
        Some(_) => return StatusCode::FORBIDDEN,
    }
    StatusCode::OK
}

/// Parses seconds since 1970, with an optional fraction, or an HTTP date.
pub(super) fn parse_time(text: &str) -> Option<Timestamp> {
    let text = text.trim();
    let seconds = match httpdate::parse_http_date(text) {
        Ok(time) => i64::try_from(time.duration_since(UNIX_EPOCH).ok()?.as_secs()).ok()?,
        Err(_) => text.split('.').next()?.parse().ok()?,
    };
    let at = Timestamp::from_millis(seconds.checked_mul(1_000)?);
    (Timestamp::MIN..=Timestamp::MAX).contains(&at).then_some(at)
}
