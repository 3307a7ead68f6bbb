//! LOCK and UNLOCK.

use api_ops::meta::command::lock::NewLock;
use api_ops::meta::query::lock::{LockSelection, LockView};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::lock::{LockOrigin, LockScope};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use node_base::Timestamp;

use super::conditions::{Conditions, Effect};
use super::content::set_header;
use super::error::DavError;
use super::request::{DavRequest, Resource};
use super::xml::{self, Element};

/// The longest timeout that is granted, so that a crashed program blocks a file for an hour at
/// most. Clients refresh a lock before it expires.
const TIMEOUT_SECONDS_MAX: u32 = 3_600;

pub(super) async fn lock(request: &DavRequest, body: &mut Body) -> Result<Response, DavError> {
    let document = xml::read(&request.parts.headers, body, "lockinfo").await?;
    let resource = request.resolve(LockSelection::Covering).await?;
    let conditions = Conditions::check(request, &resource, None).await?;
    let timeout_seconds = timeout(request.header("timeout"));
    let Some(document) = document else {
        let found =
            resource.covering_locks().find(|it| conditions.tokens.contains(&it.lock.token()));
        let Some(LockView { lock, .. }) = found else {
            let message = "To refresh a lock, send its token in the If header.";
            return Err(DavError::new(StatusCode::PRECONDITION_FAILED, message));
        };
        let view = request.files().refresh_lock(lock.share, lock.id, timeout_seconds).await?;
        return Ok(respond(request, &resource, &view, StatusCode::OK));
    };
    let new = new_lock(&document, request.header("depth"), timeout_seconds)?;
    let (target, status) = match resource.entry() {
        Some(entry) => {
            let read_only = || DavError::forbidden("This folder is read-only.");
            (entry.target.ok_or_else(read_only)?, StatusCode::OK)
        }
        None => {
            conditions.require_tokens(&resource, Effect::Write)?;
            // Locking an unused name creates a file (RFC 4918, section 7.3).
            let (folder, name) = (resource.parent()?, resource.address.name());
            let file = Box::pin(request.local_files().reserve_name(folder, name)).await?;
            (Target::Item(file), StatusCode::CREATED)
        }
    };
    let view = request.files().lock(target, new).await?;
    let mut response = respond(request, &resource, &view, status);
    set_header(&mut response, "lock-token", &format!("<{}>", view.lock.token()));
    Ok(response)
}

pub(super) async fn unlock(request: &DavRequest) -> Result<Response, DavError> {
    let missing = || DavError::bad_request("The Lock-Token header is missing.");
    let token = request.header("lock-token").ok_or_else(missing)?.trim_matches(['<', '>']);
    let resource = request.resolve(LockSelection::Covering).await?;
    resource.existing()?;
    let found = resource.covering_locks().find(|view| view.lock.token() == token);
    let Some(LockView { lock, .. }) = found else {
        let message = "This item has no lock with this token. It may have expired.";
        let error = DavError::new(StatusCode::CONFLICT, message);
        return Err(error.with_condition("<d:lock-token-matches-request-uri/>"));
    };
    request.files().unlock(lock.share, lock.id).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

fn timeout(header: Option<&str>) -> u32 {
    let first = header.and_then(|header| header.split(',').next()?.trim().strip_prefix("Second-"));
    let seconds = first.and_then(|seconds| seconds.parse().ok());
    seconds.unwrap_or(TIMEOUT_SECONDS_MAX).clamp(1, TIMEOUT_SECONDS_MAX)
}

fn new_lock(
    info: &Element,
    depth: Option<&str>,
    timeout_seconds: u32,
) -> Result<NewLock, DavError> {
    let scope = info.child("lockscope").and_then(|scope| scope.elements().next());
    let scope = match scope.map(Element::dav_name) {
        Some("exclusive") => LockScope::Exclusive,
        Some("shared") => LockScope::Shared,
        _ => return Err(DavError::bad_request("The lockscope must be exclusive or shared.")),
    };
    let deep = match depth {
        Some("0") => false,
        Some(other) if !other.eq_ignore_ascii_case("infinity") => {
            return Err(DavError::bad_request("The depth of a lock must be 0 or infinity."));
        }
        _ => true,
    };
    let owner = info.child("owner").map(Element::content_xml).unwrap_or_default();
    Ok(NewLock { scope, deep, origin: LockOrigin::WebDav, owner, timeout_seconds })
}

fn respond(
    request: &DavRequest,
    resource: &Resource,
    view: &LockView,
    status: StatusCode,
) -> Response {
    let body = format!(
        "{}<d:prop xmlns:d=\"DAV:\"><d:lockdiscovery>{}</d:lockdiscovery></d:prop>\n",
        xml::DECLARATION,
        active_lock(resource, view, request.state.world.wall())
    );
    xml::response(status, body)
}

/// Returns the `activelock` element of a lock in the same share as `resource`.
pub(super) fn active_lock(resource: &Resource, view: &LockView, now: Timestamp) -> String {
    let lock = &view.lock;
    let scope = if lock.scope == LockScope::Shared { "shared" } else { "exclusive" };
    let depth = if lock.deep { "infinity" } else { "0" };
    // Office shows the owner as the user who has the document open.
    let has_owner = lock.origin == LockOrigin::WebDav && !lock.owner.is_empty();
    let owner = match has_owner && xml::is_well_formed(&lock.owner) {
        true => lock.owner.clone(),
        false => xml::escaped(&view.holder_name),
    };
    let seconds = lock.expires_at.since(now).as_millis().div_ceil(1_000);
    let names = view.path.iter().map(|name| name.as_deref().unwrap_or("_"));
    let location = &resource.found.location;
    // A lock above a shared item is shown as that item's.
    let (kept, skipped) = match &location.shared_mount {
        Some(mount) => (2, mount.depth),
        // The paths of a token start with its folder, which is the root here.
        None if matches!(location.token_root, Some(Target::Item(ItemId::Folder(_)))) => (0, 1),
        None => (usize::from(location.mount.is_some()), 0),
    };
    let top = resource.address.segments.iter().take(kept).map(String::as_str);
    let segments = top.chain(names.skip(skipped));
    let is_folder = !matches!(lock.target, Target::Item(ItemId::File(_)));
    format!(
        "<d:activelock><d:locktype><d:write/></d:locktype><d:lockscope><d:{scope}/></d:lockscope>\
         <d:depth>{depth}</d:depth><d:owner>{owner}</d:owner><d:timeout>Second-{seconds}\
         </d:timeout><d:locktoken><d:href>{}</d:href></d:locktoken><d:lockroot><d:href>{}</d:href>\
         </d:lockroot></d:activelock>",
        lock.token(),
        resource.address.href_of(segments, is_folder),
    )
}
