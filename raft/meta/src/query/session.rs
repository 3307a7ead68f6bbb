//! Reads a user's sign-in sessions, and pending *wipes* (orders to a device to erase its files).

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use node_base::{
    Duration, FileId, SessionId, Sha256, TenantId, Timestamp, UserId, VersionId, feature,
};
use raft_schema::caller::UserCaller;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::credential::{
    Credential, CredentialKey, CredentialKind, CredentialUses, Credentials, CredentialsByDigest,
};
use raft_schema::table::device::Devices;
use raft_schema::table::identity::Grants;
use raft_schema::table::item::Versions;
use raft_schema::table::people::{Tenants, Users};
use raft_schema::table::session::{
    DeviceSessions, MissedWipes, OpenWipes, Session, SessionKey, SessionKind, Sessions, Wipe, id_of,
};
use raft_schema::tables::{Reader, TableError};

use super::Denied;
use super::credential::{require_admin, require_sign_in};
use crate::access::Viewer;

/// How long a device that is signed out stays listed, so that it can still be wiped. A browser's
/// session at an external provider ends after as long without a renewal.
const KEPT: Duration = Duration::from_secs(90 * 24 * 3_600);

/// Returns the session of an app password that has no row.
pub fn of_app_password(key: CredentialKey, row: &Credential) -> Option<Session> {
    let kind = SessionKind::AppPassword { id: key.2, name: row.name.clone() };
    (row.kind == CredentialKind::AppPassword).then(|| Session::new(kind, row.created_at))
}

/// Returns whether a wipe can be ordered. That includes a browser from the level of offline files.
pub fn can_wipe(tables: &dyn Reader, row: &Session) -> Result<bool, TableError> {
    let is_browser = matches!(row.kind, SessionKind::BuiltIn { .. } | SessionKind::Provider)
        && row.client.user_agent.as_deref().is_some_and(|agent| agent.starts_with("Mozilla/"));
    Ok(row.is_wipeable() || is_browser && super::level::active(tables)? >= feature::BROWSER_WIPES)
}

/// Returns whether a row can be dropped: it gives no access, and there is nothing to wipe.
pub fn is_obsolete(tables: &dyn Reader, now: Timestamp, row: &Session) -> Result<bool, TableError> {
    let is_old = |at: Timestamp| now.since(at) > KEPT;
    let is_idle = is_old(row.last_seen_at.unwrap_or(row.started_at));
    Ok(match (&row.wipe, row.ended_at) {
        (Some(Wipe::Pending { .. }), _) => false,
        (Some(Wipe::Done { at, .. }), _) => is_old(*at),
        (None, Some(at)) => is_old(at),
        (None, None) if has_lapsed(tables, row)? => is_idle || !row.is_wipeable(),
        (None, None) => is_idle && !row.is_wipeable(),
    })
}

/// Returns whether a session's refresh token has expired, or did not move with its tenant.
fn has_lapsed(tables: &dyn Reader, row: &Session) -> Result<bool, TableError> {
    let SessionKind::BuiltIn { family } = row.kind else { return Ok(false) };
    Ok(!table::has::<Grants>(tables, &(family,))?)
}

/// Returns a user's sessions, including app passwords, without a permission check.
pub fn of_user(
    tables: &dyn Reader,
    now: Timestamp,
    user: (TenantId, UserId),
) -> Result<BTreeMap<SessionId, Session>, TableError> {
    let mut sessions = BTreeMap::new();
    for (key, mut row) in table::all::<Sessions>(tables, &user)? {
        if !is_obsolete(tables, now, &row)? {
            if has_lapsed(tables, &row)? {
                row.ended_at = row.ended_at.or(row.last_seen_at);
            }
            sessions.insert(key.2, row);
        }
    }
    for (key, row) in table::all::<Credentials>(tables, &user)? {
        let Some(unstored) = of_app_password(key, &row) else { continue };
        let session = sessions.entry(id_of(row.digest)).or_insert(unstored);
        session.last_seen_at =
            session.last_seen_at.max(table::get::<CredentialUses>(tables, &key)?);
    }
    for (key, (id, _)) in table::all::<DeviceSessions>(tables, &user)? {
        if let Some(session) = sessions.get_mut(&id) {
            let seen = table::get::<Devices>(tables, &key)?.map(|device| device.last_seen_at);
            session.last_seen_at = session.last_seen_at.max(seen);
        }
    }
    Ok(sessions)
}

/// Returns the session that a token belongs to. A token that belongs to none is its own session.
pub fn of_token(tables: &dyn Reader, key: SessionKey) -> Result<SessionId, TableError> {
    let (tenant, user, token) = key;
    if table::has::<Sessions>(tables, &key)? {
        return Ok(token);
    }
    let mut rows = table::all::<Sessions>(tables, &(tenant, user))?.into_iter();
    let holder = rows.find(|(_, row)| row.tokens.iter().any(|(id, _)| *id == token));
    Ok(holder.map_or(token, |(key, _)| key.2))
}

/// Returns the id of the token or app password that a caller uses, and the app password's session.
pub fn secret_of(
    tables: &dyn Reader,
    caller: &UserCaller,
) -> Result<Option<(SessionId, Option<Session>)>, TableError> {
    let Some(id) = caller.credential() else { return Ok(caller.token.map(|token| (token, None))) };
    let key = (caller.tenant, caller.user, id);
    let row = table::get::<Credentials>(tables, &key)?;
    Ok(row.and_then(|row| Some((id_of(row.digest), Some(of_app_password(key, &row)?)))))
}

/// Returns the session that a caller uses.
pub fn current(tables: &dyn Reader, caller: &UserCaller) -> Result<Option<SessionId>, TableError> {
    let token = secret_of(tables, caller)?.map(|(token, _)| (caller.tenant, caller.user, token));
    token.map(|key| of_token(tables, key)).transpose()
}

/// Checks that the viewer is the user, and signed in, or administers the user.
pub fn authorize(tables: &dyn Reader, viewer: &Viewer, user: UserId) -> Result<(), Denied> {
    if user == viewer.user() {
        return Ok(require_sign_in(viewer)?);
    }
    require_admin(viewer)?;
    let row = table::get::<Users>(tables, &(viewer.tenant(), user))?;
    if row.ok_or(Refusal::NotFound(ResourceKind::User))?.admin_role > viewer.admin_role() {
        return Err(Refusal::RoleMissing.into());
    }
    Ok(())
}

/// Returns a user's sessions, the most recently seen first.
///
/// # Errors
/// Unless the viewer is the user or administers the user.
pub fn list(
    tables: &dyn Reader,
    viewer: &Viewer,
    user: UserId,
) -> Result<Vec<(SessionId, Session)>, Denied> {
    authorize(tables, viewer, user)?;
    let mut sessions = Vec::from_iter(of_user(tables, viewer.now(), (viewer.tenant(), user))?);
    sessions.sort_by_key(|(_, row)| std::cmp::Reverse(row.last_seen_at.unwrap_or(row.started_at)));
    Ok(sessions)
}

/// Returns whether a session may renew its tokens.
pub fn is_active(tables: &dyn Reader, key: SessionKey) -> Result<bool, TableError> {
    Ok(table::get::<Sessions>(tables, &key)?.is_some_and(|row| row.ended_at.is_none()))
}

/// Returns the unfinished wipe of the session that has this token.
pub fn open_wipe(
    tables: &dyn Reader,
    token: SessionId,
) -> Result<Option<(SessionKey, Wipe)>, TableError> {
    Ok(find_revoked(tables, token)?.and_then(|(key, row)| Some((key, row.wipe?))))
}

/// Returns whether a Nextcloud desktop client has erased this session's app password.
pub fn has_missed_wipe(tables: &dyn Reader, key: SessionKey) -> Result<bool, TableError> {
    table::has::<MissedWipes>(tables, &key)
}

/// Returns the session of an app password, revoked or not, unless it is wiped or has missed that.
pub fn wipeable_app_password(
    tables: &dyn Reader,
    digest: Sha256,
) -> Result<Option<(SessionKey, Session)>, TableError> {
    let found = match table::get::<CredentialsByDigest>(tables, &(digest,))? {
        Some(key) => table::get::<Credentials>(tables, &key)?
            .and_then(|row| of_app_password(key, &row))
            .map(|row| ((key.0, key.1, id_of(digest)), row)),
        None => find_revoked(tables, id_of(digest))?,
    };
    let Some((key, row)) = found else { return Ok(None) };
    let is_wipeable = matches!(row.kind, SessionKind::AppPassword { .. })
        && table::has::<Tenants>(tables, &(key.0,))?
        && !has_missed_wipe(tables, key)?;
    Ok(is_wipeable.then_some((key, row)))
}

fn find_revoked(
    tables: &dyn Reader,
    token: SessionId,
) -> Result<Option<(SessionKey, Session)>, TableError> {
    for (tenant,) in table::some::<Tenants>(tables, &(), usize::MAX)? {
        if let Some((user, id)) = table::get::<OpenWipes>(tables, &(tenant, token))?
            && let Some(row) = table::get::<Sessions>(tables, &(tenant, user, id))?
        {
            return Ok(Some(((tenant, user, id), row)));
        }
    }
    Ok(None)
}

/// Returns whether a version still exists, also as an old one or in the trash. A device removes its
/// copy only then: a purge or a restored backup may have left it with the last one.
pub fn has_version(
    tables: &dyn Reader,
    tenant: TenantId,
    (file, version): (FileId, VersionId),
) -> Result<bool, TableError> {
    let mut is_found = false;
    table::scan_back::<Versions>(tables, &(tenant, file), &mut |_, row| {
        is_found = row.id == version;
        if is_found { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    })?;
    Ok(is_found)
}
