//! Records sign-in sessions, ties sync devices to them, and ends them. Ending a session revokes its
//! access tokens by id, and removes the refresh tokens that would renew them.

pub(super) mod exchanged;
#[cfg(test)]
mod tests;
mod wipe;

use node_base::plant::{self, Bug};
use node_base::{DeviceId, Duration, SessionId, Sha256, TenantId, Timestamp, UserId, feature};
use raft_meta::query::session as query;
use raft_schema::caller::Scope;
use raft_schema::command::audit::ClientInfo;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::audit::Category;
use raft_schema::table::credential::{Credential, CredentialKey, Credentials};
use raft_schema::table::device::Device;
use raft_schema::table::identity::Grants;
use raft_schema::table::job::{JobTokens, SubtreeLocks};
use raft_schema::table::people::{UserStatus, Users};
use raft_schema::table::session::{
    DeviceLabel, DeviceSessions, MissedWipes, OpenWipes, RevokedTokens, Session, SessionKey,
    SessionKind, Sessions, Wipe, id_of, proof_of,
};
use raft_schema::tables::TableError;

use super::audit::{self, Draft};
use super::job::restore::stop;
use super::{Abort, Txn, credential};

pub(super) use wipe::{finish as finish_wipe, note_missed as note_missed_wipe};

/// The sessions of one user. A new one replaces the one that matters least.
const SESSIONS_MAX: usize = 1_000;
/// The access tokens that a session remembers. An older one that is still valid is revoked.
const TOKENS_MAX: usize = 16;
const OTHER_DEVICES_MAX: usize = 16;
/// Added to a token's expiry. It covers the hour that the built-in issuer's tokens last, and the
/// difference between clocks.
const REVOCATION_MARGIN: Duration = Duration::from_secs(3 * 3_600);
/// For a token whose expiry is unknown. The operator's tokens last up to 366 days.
const REVOCATION_MAX: Duration = Duration::from_secs(368 * 24 * 3_600);
/// The neighbouring rows that each revocation or deletion checks for expiry.
const PRUNED_MAX: usize = 64;

fn is_recorded(txn: &Txn<'_>) -> Result<bool, TableError> {
    Ok(txn.level()? >= feature::SESSIONS)
}

/// Stores a new session, and drops the user's obsolete ones.
fn insert(txn: &mut Txn<'_>, key: SessionKey, row: &Session) -> Result<(), TableError> {
    let mut others = Vec::new();
    for (other, row) in table::all::<Sessions>(txn.reader(), &(key.0, key.1))? {
        if query::is_obsolete(txn.reader(), txn.now, &row)? {
            delete(txn, other, &row)?;
        } else {
            others.push((other, row));
        }
    }
    let is_full = others.len() >= SESSIONS_MAX;
    let weight = |row: &Session| {
        let is_pending = matches!(row.wipe, Some(Wipe::Pending { .. }));
        (is_pending, row.ended_at.is_none(), row.is_wipeable(), row.last_seen_at)
    };
    if is_full && let Some((other, row)) = others.into_iter().min_by_key(|(_, row)| weight(row)) {
        end(txn, other, row.clone())?;
        delete(txn, other, &row)?;
    }
    table::put::<Sessions>(txn.tables, &key, row)
}

fn delete(txn: &mut Txn<'_>, key: SessionKey, row: &Session) -> Result<(), TableError> {
    let is_app_password = matches!(row.kind, SessionKind::AppPassword { .. });
    let may_be_missed = is_app_password && txn.level()? >= feature::MISSED_WIPES;
    if may_be_missed {
        table::delete::<MissedWipes>(txn.tables, &key)?;
    }
    if row.wipe.is_some() || may_be_missed {
        wipe::unindex(txn, key, row)?;
    }
    table::delete::<Sessions>(txn.tables, &key)
}

/// Records that the built-in issuer has started or renewed a family of refresh tokens.
pub(super) fn note_family(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    family: Sha256,
) -> Result<(), TableError> {
    if !is_recorded(txn)? {
        return Ok(());
    }
    let (key, kind) = ((tenant, user, id_of(family)), SessionKind::BuiltIn { family });
    let last_seen_at = Some(txn.now);
    match table::get::<Sessions>(txn.reader(), &key)? {
        Some(row) => {
            table::put::<Sessions>(txn.tables, &key, &Session { kind, last_seen_at, ..row })
        }
        None => insert(txn, key, &Session { last_seen_at, ..Session::new(kind, txn.now) }),
    }
}

/// Records who received a session's tokens.
pub(super) fn record(
    txn: &mut Txn<'_>,
    key: SessionKey,
    is_new: bool,
    client: &ClientInfo,
    token: Option<(SessionId, Timestamp)>,
) -> Result<(), Abort> {
    let stored = table::get::<Sessions>(txn.reader(), &key)?;
    let user = table::get::<Users>(txn.reader(), &(key.0, key.1))?;
    let may_start = is_new && user.is_some_and(|user| user.status == UserStatus::Active);
    let is_stored = stored.is_some();
    let row = stored.or_else(|| may_start.then(|| Session::new(SessionKind::Provider, txn.now)));
    let mut row = row.filter(|row| row.ended_at.is_none()).ok_or(Refusal::SignedOut)?;
    (row.last_seen_at, row.client) = (Some(txn.now), client.clone());
    if let Some(token) = token.filter(|new| row.tokens.iter().all(|old| old.0 != new.0)) {
        row.tokens.push(token);
    }
    if row.tokens.len() > TOKENS_MAX {
        let (oldest, expires_at) = row.tokens.remove(0);
        revoke_token(txn, (key.0, key.1, oldest), expires_at.after(REVOCATION_MARGIN))?;
    }
    if is_stored {
        table::put::<Sessions>(txn.tables, &key, &row)?;
    } else {
        insert(txn, key, &row)?;
    }
    Ok(())
}

/// Ties a sync device to the session of the caller. `is_renamed` copies its name in any case.
pub(super) fn bind_device(
    txn: &mut Txn<'_>,
    id: &DeviceId,
    device: &Device,
    is_renamed: bool,
) -> Result<(), Abort> {
    let caller = txn.user()?.clone();
    let Some((token, app_password)) = query::secret_of(txn.reader(), &caller)? else {
        return Ok(());
    };
    if !is_recorded(txn)? {
        return Ok(());
    }
    let (tenant, user) = (caller.tenant, caller.user);
    let bound = table::get::<DeviceSessions>(txn.reader(), &(tenant, user, id.clone()))?;
    if !is_renamed && bound.is_some_and(|(_, known)| known == token) {
        return Ok(());
    }
    let key = (tenant, user, query::of_token(txn.reader(), (tenant, user, token))?);
    let stored = table::get::<Sessions>(txn.reader(), &key)?;
    let is_stored = stored.is_some();
    let mut row =
        stored.or(app_password).unwrap_or_else(|| Session::new(SessionKind::Token, txn.now));
    label(&mut row, device);
    let row = Session {
        client: ClientInfo { ip: caller.ip, user_agent: caller.user_agent },
        last_seen_at: Some(txn.now),
        ..row
    };
    if is_stored {
        table::put::<Sessions>(txn.tables, &key, &row)?;
    } else {
        insert(txn, key, &row)?;
    }
    table::put::<DeviceSessions>(txn.tables, &(tenant, user, id.clone()), &(key.2, token))?;
    if let Some((old, _)) = bound.filter(|(old, _)| *old != key.2) {
        drop_replaced_token(txn, (tenant, user, old))?;
    }
    Ok(())
}

/// Names a session after a device. One without a platform is a program, not a computer.
fn label(row: &mut Session, device: &Device) {
    if row.device.is_some() && device.platform.is_empty() {
        return;
    }
    let Device { name, platform, client_version, .. } = device.clone();
    row.other_devices.retain(|other| *other != name);
    let may_be_shared = matches!(row.kind, SessionKind::Token | SessionKind::AppPassword { .. });
    if let Some(old) = row.device.replace(DeviceLabel { name, platform, client_version })
        && may_be_shared
        && !old.platform.is_empty()
        && old.name != device.name
        && row.other_devices.len() < OTHER_DEVICES_MAX
    {
        row.other_devices.push(old.name);
    }
}

/// A program that renews its tokens elsewhere would otherwise leave a row for each of them.
fn drop_replaced_token(txn: &mut Txn<'_>, key: SessionKey) -> Result<(), TableError> {
    let row = table::get::<Sessions>(txn.reader(), &key)?;
    if row.is_some_and(|row| row.kind == SessionKind::Token && row.ended_at.is_none()) {
        let devices = table::all::<DeviceSessions>(txn.reader(), &(key.0, key.1))?;
        if devices.iter().all(|(_, (session, _))| *session != key.2) {
            table::delete::<Sessions>(txn.tables, &key)?;
        }
    }
    Ok(())
}

/// Ends the session of a sync device that is being removed, unless the caller uses it too.
pub(super) fn cut_off_device(txn: &mut Txn<'_>, id: &DeviceId) -> Result<(), Abort> {
    let (tenant, user) = txn.author()?;
    let bound = table::get::<DeviceSessions>(txn.reader(), &(tenant, user, id.clone()))?;
    let Some((session, _)) = bound else { return Ok(()) };
    let (key, own) = ((tenant, user, session), query::current(txn.reader(), txn.user()?)?);
    match table::get::<Sessions>(txn.reader(), &key)? {
        // An app password must not sign out the sessions that could revoke it.
        Some(row) if own != Some(session) && txn.user()?.service_account.is_none() => {
            cut_off(txn, key, row)
        }
        _ => Ok(()),
    }
}

/// Ends a session for its user or an administrator, and orders a remote wipe of its device.
pub(super) fn revoke(
    txn: &mut Txn<'_>,
    (user, id): (UserId, SessionId),
    wipe: Option<bool>,
) -> Result<(), Abort> {
    let viewer = txn.viewer()?;
    query::authorize(txn.reader(), &viewer, user).map_err(stop)?;
    if (user == viewer.user() || wipe.is_some()) && !txn.user()?.scopes.contains(Scope::FilesWrite)
    {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    let key = (viewer.tenant(), user, id);
    let row = query::of_user(txn.reader(), txn.now, (key.0, user))?.remove(&id);
    let row = row.ok_or(Refusal::NotFound(ResourceKind::Device))?;
    if let Some(may_lose_data) = wipe {
        wipe::check(txn, &row, may_lose_data)?;
    }
    cut_off(txn, key, row)?;
    wipe.map_or(Ok(()), |may_lose_data| wipe::order(txn, key, may_lose_data))
}

/// Makes the unfinished subtree and bulk jobs of a session or token fail at their next step.
fn stop_jobs(txn: &mut Txn<'_>, (tenant, user, id): SessionKey) -> Result<(), TableError> {
    let locks = table::some::<SubtreeLocks>(txn.reader(), &(tenant,), usize::MAX)?;
    let bulk = super::job::bulk::unfinished(txn, (tenant, user))?;
    for job in locks.into_iter().map(|(.., job)| job).chain(bulk) {
        let token = table::get::<JobTokens>(txn.reader(), &(job,))?;
        if let Some(mut token) = token.filter(|it| it.user == user && it.ids.contains(&id)) {
            token.is_revoked = true;
            table::put::<JobTokens>(txn.tables, &(job,), &token)?;
        }
    }
    Ok(())
}

fn cut_off(txn: &mut Txn<'_>, key: SessionKey, row: Session) -> Result<(), Abort> {
    stop_jobs(txn, key)?;
    if row.ended_at.is_some() {
        return Ok(());
    }
    note(txn, "device.revoked", key, &row, Vec::new())?;
    let SessionKind::AppPassword { id, .. } = row.kind else { return Ok(end(txn, key, row)?) };
    let credential = (key.0, key.1, id);
    match table::get::<Credentials>(txn.reader(), &credential)? {
        Some(row) => credential::remove(txn, credential, row),
        None => Ok(()),
    }
}

fn note(
    txn: &mut Txn<'_>,
    action: &'static str,
    (tenant, user, id): SessionKey,
    row: &Session,
    mut payload: Vec<(&'static str, String)>,
) -> Result<(), Abort> {
    payload.extend([("user_id", user.to_string()), ("name", row.name())]);
    audit::record(txn, tenant, Draft::warning(Category::Security, action, id, payload))
}

/// Ends the session that a token belongs to. A token without a session is left alone: several
/// programs may share it.
pub(super) fn sign_out(txn: &mut Txn<'_>, token: SessionKey) -> Result<(), TableError> {
    let key = (token.0, token.1, query::of_token(txn.reader(), token)?);
    match table::get::<Sessions>(txn.reader(), &key)? {
        Some(row) if matches!(row.kind, SessionKind::BuiltIn { .. } | SessionKind::Provider) => {
            // A browser that signs out has erased its content, so nothing is left to wipe.
            let is_erased = row.ended_at.is_none() && !row.is_wipeable();
            end(txn, key, row)?;
            if is_erased && txn.level()? >= feature::BROWSER_WIPES {
                table::delete::<Sessions>(txn.tables, &key)?;
            }
            Ok(())
        }
        _ => Ok(()),
    }
}

/// Keeps a revoked app password listed, so that its device can still be wiped.
pub(super) fn note_revoked_app_password(
    txn: &mut Txn<'_>,
    credential: CredentialKey,
    row: &Credential,
) -> Result<(), TableError> {
    let Some(unstored) = query::of_app_password(credential, row) else { return Ok(()) };
    if !is_recorded(txn)? {
        return Ok(());
    }
    let (key, ended_at) = ((credential.0, credential.1, id_of(row.digest)), Some(txn.now));
    if txn.level()? >= feature::MISSED_WIPES {
        table::put::<OpenWipes>(txn.tables, &(key.0, key.2), &(key.1, key.2))?;
    }
    let has_proof = txn.level()? >= feature::LASTING_DEVICES;
    let tokens = Vec::from_iter(has_proof.then(|| (proof_of(row.digest), txn.now)));
    match table::get::<Sessions>(txn.reader(), &key)? {
        Some(row) => table::put::<Sessions>(txn.tables, &key, &Session { ended_at, tokens, ..row }),
        None => insert(txn, key, &Session { ended_at, tokens, ..unstored }),
    }
}

/// Ends the sessions of a user whose kind is selected.
pub(super) fn end_all(
    txn: &mut Txn<'_>,
    user: (TenantId, UserId),
    is_selected: fn(&SessionKind) -> bool,
) -> Result<(), TableError> {
    for (key, row) in table::all::<Sessions>(txn.reader(), &user)? {
        if is_selected(&row.kind) {
            end(txn, key, row)?;
        }
    }
    Ok(())
}

/// Revokes a session's tokens. Its row stays only if there is a device to wipe.
fn end(txn: &mut Txn<'_>, key: SessionKey, row: Session) -> Result<(), TableError> {
    if row.ended_at.is_some() {
        return Ok(());
    }
    match row.kind {
        SessionKind::BuiltIn { family } => {
            table::delete::<Grants>(txn.tables, &(family,))?;
            if !plant::on(Bug::RevokedDeviceKeepsToken) {
                revoke_token(txn, key, txn.now.after(REVOCATION_MARGIN))?;
            }
        }
        SessionKind::Token if plant::on(Bug::RevokedDeviceKeepsToken) => {}
        SessionKind::Token => revoke_token(txn, key, txn.now.after(REVOCATION_MAX))?,
        SessionKind::Provider => {
            for (token, expires_at) in &row.tokens {
                revoke_token(txn, (key.0, key.1, *token), expires_at.after(REVOCATION_MARGIN))?;
            }
        }
        SessionKind::AppPassword { .. } => return Ok(()),
    }
    if query::can_wipe(txn.reader(), &row)? {
        table::put::<Sessions>(txn.tables, &key, &Session { ended_at: Some(txn.now), ..row })
    } else {
        table::delete::<Sessions>(txn.tables, &key)
    }
}

fn revoke_token(txn: &mut Txn<'_>, key: SessionKey, until: Timestamp) -> Result<(), TableError> {
    if until <= txn.now {
        return Ok(());
    }
    // Ids are random, so the rows that follow this one are a random sample.
    let user = (key.0, key.1);
    for (other, until) in
        table::range::read::<RevokedTokens>(txn.reader(), &user, Some(&key), false, PRUNED_MAX)?
    {
        if until <= txn.now {
            table::delete::<RevokedTokens>(txn.tables, &other)?;
        }
    }
    table::put::<RevokedTokens>(txn.tables, &key, &until)
}

/// Removes the sessions of a deleted user, except those whose devices can be wiped. Call it while
/// the user's app passwords still exist.
pub(super) fn forget(txn: &mut Txn<'_>, user: (TenantId, UserId)) -> Result<(), TableError> {
    let keeps_devices = txn.level()? >= feature::LASTING_DEVICES;
    if keeps_devices {
        prune_around(txn, user)?;
        for (key, row) in table::all::<Credentials>(txn.reader(), &user)? {
            note_revoked_app_password(txn, key, &row)?;
        }
    }
    for (key, row) in table::all::<Sessions>(txn.reader(), &user)? {
        if keeps_devices && query::can_wipe(txn.reader(), &row)? {
            let ended_at = row.ended_at.or(Some(txn.now));
            table::put::<Sessions>(txn.tables, &key, &Session { ended_at, ..row })?;
        } else if !matches!(row.wipe, Some(Wipe::Pending { .. })) {
            delete(txn, key, &row)?;
        }
    }
    Ok(())
}

/// A deleted user never signs in again, so later deletions drop their obsolete sessions.
fn prune_around(txn: &mut Txn<'_>, (tenant, user): (TenantId, UserId)) -> Result<(), TableError> {
    let start = (tenant, user, SessionId::from(0));
    for is_reversed in [false, true] {
        let (tables, from) = (txn.reader(), Some(&start));
        let rows =
            table::range::read::<Sessions>(tables, &(tenant,), from, is_reversed, PRUNED_MAX)?;
        for (key, row) in rows {
            if row.ended_at.is_some() && query::is_obsolete(txn.reader(), txn.now, &row)? {
                delete(txn, key, &row)?;
            }
        }
    }
    Ok(())
}
