//! Taking, refreshing and releasing file locks.
//!
//! A lock belongs to a user, so apply can enforce it on every command without a token. A protocol
//! that also separates the programs of one user, such as WebDAV, checks its tokens itself.

mod enforce;
mod open_mark;
#[cfg(test)]
mod tests;

use node_base::{Duration, FileId, LockId, Permission, ShareId, TenantId, Timestamp, UserId};
use raft_meta::access;
use raft_meta::query::lock::{self as query, ShareLocks};
use raft_schema::chain::Chain;
use raft_schema::command::lock::{EditorAction, LockCommand, NewLock};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::item::ItemId;
use raft_schema::table::lock::{
    CO_EDITORS_MAX, EDITOR_ID_MAX, FileLock, LockOrigin, LockScope, Locks, LocksDue, OWNER_MAX,
    SHARE_LOCKS_MAX, TIMEOUT_SECONDS_MAX, USER_LOCKS_MAX,
};
use raft_schema::table::token::TokenLocks;
use raft_schema::tables::TableError;

use super::audit::{self, Draft};
use super::{Abort, Txn, token_limit};
use crate::rules::authorize;

pub(crate) use enforce::{
    following_item, reinstate, release_subtree, release_urls, require_unlocked,
};

/// WOPI fixes the lifetime of an editor's lock at 30 minutes.
const EDITOR_TIMEOUT_SECONDS: u32 = 30 * 60;

pub(super) fn run(txn: &mut Txn<'_>, command: &LockCommand) -> Result<CommandOutput, Abort> {
    let (tenant, user) = txn.author()?;
    match command {
        LockCommand::Acquire { target, lock } => {
            let chain = writable(txn, *target)?;
            let lock = acquire(txn, &chain, lock)?;
            answer(txn, &chain, lock)
        }
        LockCommand::Refresh { share, lock, timeout_seconds } => {
            let old = find(txn, *share, *lock)?;
            let chain = writable(txn, old.target)?;
            if !old.is_held_by(user) {
                return Err(Refusal::PermissionDenied.into());
            }
            let lock = FileLock { expires_at: expiry(txn, *timeout_seconds), ..old.clone() };
            let lock = grant(txn, Some(&old), lock)?;
            answer(txn, &chain, lock)
        }
        LockCommand::Release { share, lock } => {
            let lock = find(txn, *share, *lock)?;
            if !lock.is_held_by(user) {
                return Err(Refusal::PermissionDenied.into());
            }
            if !txn.user()?.scopes.contains(raft_schema::Scope::FilesWrite) {
                return Err(Refusal::ScopeMissing(raft_schema::Scope::FilesWrite).into());
            }
            end(txn, &lock, "lock.released").map(|()| CommandOutput::Done)
        }
        LockCommand::Break { share, lock } => {
            let lock = find(txn, *share, *lock)?;
            let root = Chain::root(txn.reader(), tenant, *share)?;
            let root = root.ok_or(Refusal::NotFound(ResourceKind::Lock))?;
            authorize::require(txn, &root, Permission::ManagePermissions)?;
            end(txn, &lock, "lock.broken").map(|()| CommandOutput::Done)
        }
        LockCommand::EditorLock { file, id, action } => {
            editor(txn, *file, id, action).map(|()| CommandOutput::Done)
        }
        LockCommand::MarkOpen { file, is_open } => {
            open_mark::set(txn, *file, *is_open).map(|()| CommandOutput::Done)
        }
    }
}

/// Loads a target, with its ancestors, on which the caller has WRITE, whatever locks it has.
fn writable(txn: &mut Txn<'_>, target: Target) -> Result<Chain, Abort> {
    let viewer = txn.viewer()?;
    let chain = Chain::of_target(txn.reader(), viewer.tenant(), target)?;
    let chain = chain.ok_or(Refusal::NotFound(access::resource_kind(target)))?;
    let verdict = viewer.verdict(txn.reader(), &chain)?;
    authorize::require_verdict(txn, verdict, &chain, Permission::Write)?;
    if chain.is_trashed() { Err(Refusal::Trashed.into()) } else { Ok(chain) }
}

/// Returns an unexpired lock that the caller holds, or whose item the caller can see.
fn find(txn: &Txn<'_>, share: ShareId, id: LockId) -> Result<FileLock, Abort> {
    let (tables, viewer) = (txn.reader(), txn.viewer()?);
    if let Some(locks) = ShareLocks::open(tables, viewer.tenant(), share, txn.now)?
        && let Some(lock) = locks.all()?.into_iter().find(|lock| lock.id == id)
        && let Some(chain) = Chain::of_target(tables, viewer.tenant(), lock.target)?
        && viewer.covers(&chain)
        && (lock.is_held_by(viewer.user()) || !viewer.mask(tables, &chain)?.is_empty())
    {
        return Ok(lock);
    }
    Err(Refusal::NotFound(ResourceKind::Lock).into())
}

fn acquire(txn: &mut Txn<'_>, chain: &Chain, new: &NewLock) -> Result<FileLock, Abort> {
    let (_, user) = txn.author()?;
    require_length("owner", &new.owner, OWNER_MAX)?;
    if let LockOrigin::Editor(id) = &new.origin {
        require_length("lock", id, EDITOR_ID_MAX)?;
    }
    let mut lock = FileLock {
        id: txn.new_id(),
        share: chain.share_id,
        target: chain.target(),
        holder: user,
        co_editors: Vec::new(),
        scope: new.scope,
        deep: new.deep,
        origin: new.origin.clone(),
        owner: new.owner.clone(),
        created_at: txn.now,
        expires_at: expiry(txn, new.timeout_seconds),
    };
    let old = check_conflicts(txn, chain, &lock)?;
    if let Some(old) = &old {
        (lock.id, lock.created_at) = (old.id, old.created_at);
    }
    let lock = grant(txn, old.as_ref(), lock)?;
    record(txn, &lock, "lock.acquired")?;
    Ok(lock)
}

/// Refuses a lock that conflicts with another or exceeds a limit. Returns the manual lock that it
/// replaces, if any.
fn check_conflicts(
    txn: &Txn<'_>,
    chain: &Chain,
    new: &FileLock,
) -> Result<Option<FileLock>, Abort> {
    let (tables, tenant) = (txn.reader(), txn.author()?.0);
    let Some(locks) = ShareLocks::open(tables, tenant, new.share, txn.now)? else {
        return Ok(None);
    };
    let mut overlapping = locks.covering(chain)?;
    if new.deep {
        overlapping.extend(locks.below(new.target)?);
    }
    if let Some(other) = overlapping.iter().find(|other| conflicts(new, other)) {
        return Err(query::refusal(tables, &txn.viewer()?, other)?.into());
    }
    let is_replaced = |old: &FileLock| {
        (old.target, old.holder) == (new.target, new.holder)
            && !old.needs_token()
            && !new.needs_token()
    };
    if let Some(old) = overlapping.into_iter().find(is_replaced) {
        return Ok(Some(old));
    }
    require_room(&locks.all()?, new.holder).map(|()| None)
}

fn require_room(all: &[FileLock], holder: UserId) -> Result<(), Abort> {
    let own = all.iter().filter(|lock| lock.holder == holder).count();
    if all.len() >= SHARE_LOCKS_MAX || own >= USER_LOCKS_MAX {
        let rule = format!(
            "a share can have {SHARE_LOCKS_MAX} locks, and {USER_LOCKS_MAX} per user; release \
             some, or lock a folder instead of its files"
        );
        return Err(Refusal::invalid("lock", Invalid::Rule(rule)).into());
    }
    Ok(())
}

/// A manual lock does not keep its holder from opening the file in a program that locks it too.
fn conflicts(new: &FileLock, old: &FileLock) -> bool {
    let are_shared = new.scope == LockScope::Shared && old.scope == LockScope::Shared;
    let is_own_manual = old.holder == new.holder && !(old.needs_token() && new.needs_token());
    !(are_shared || is_own_manual)
}

fn editor(txn: &mut Txn<'_>, file: FileId, id: &str, action: &EditorAction) -> Result<(), Abort> {
    let (tenant, user) = txn.author()?;
    let chain = writable(txn, Target::Item(ItemId::File(file)))?;
    require_length("lock", id, EDITOR_ID_MAX)?;
    let held = match ShareLocks::open(txn.reader(), tenant, chain.share_id, txn.now)? {
        Some(locks) => locks.on(chain.target())?,
        None => Vec::new(),
    };
    let expected = match action {
        EditorAction::Relock { old } => old.as_str(),
        EditorAction::Lock | EditorAction::Refresh | EditorAction::Unlock => id,
    };
    let origin = LockOrigin::Editor(id.to_owned());
    match held.into_iter().find(|lock| lock.editor_id().is_some()) {
        None if *action == EditorAction::Lock => {
            let (scope, timeout_seconds) = (LockScope::Exclusive, EDITOR_TIMEOUT_SECONDS);
            let new = NewLock { scope, deep: false, origin, owner: String::new(), timeout_seconds };
            acquire(txn, &chain, &new).map(drop)
        }
        Some(old) if old.editor_id() == Some(expected) => {
            if *action == EditorAction::Unlock {
                return end(txn, &old, "lock.released");
            }
            remove(txn, tenant, &old)?;
            let expires_at = expiry(txn, EDITOR_TIMEOUT_SECONDS);
            let mut lock = FileLock { origin, expires_at, ..old };
            join(&mut lock, user);
            Ok(insert(txn, tenant, &lock)?)
        }
        other => {
            let current = other.as_ref().and_then(FileLock::editor_id).map(str::to_owned);
            Err(Refusal::EditorLockMismatch { current }.into())
        }
    }
}

/// The co-editor who joined first makes room, and joins again with the next save.
fn join(lock: &mut FileLock, user: UserId) {
    if !lock.is_held_by(user) {
        if lock.co_editors.len() >= CO_EDITORS_MAX {
            lock.co_editors.remove(0);
        }
        lock.co_editors.push(user);
    }
}

/// Takes a user out of a lock. An editor's lock passes to a co-editor, whose session goes on.
pub(super) fn release_for(
    txn: &mut Txn<'_>,
    mut lock: FileLock,
    user: UserId,
) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    lock.co_editors.retain(|other| *other != user);
    if lock.holder == user {
        let action = if lock.is_open_mark() { open_mark::CLOSED } else { "lock.broken" };
        let Some(next) = lock.co_editors.pop() else { return end(txn, &lock, action) };
        lock.holder = next;
    }
    Ok(insert(txn, tenant, &lock)?)
}

fn require_length(field: &str, text: &str, max: usize) -> Result<(), Refusal> {
    if text.len() > max {
        return Err(Refusal::invalid(field, Invalid::TooLong { max: max as u64 }));
    }
    Ok(())
}

/// A lock lasts no longer than the exchanged token (RFC 8693) that takes or refreshes it.
fn expiry(txn: &Txn<'_>, timeout_seconds: u32) -> Timestamp {
    let mut timeout = Duration::from_secs(timeout_seconds.min(TIMEOUT_SECONDS_MAX).into());
    if let Some(exchange) = txn.user().ok().and_then(|user| user.exchange.as_ref()) {
        timeout = timeout.min(exchange.expires_at.since(txn.now));
    }
    txn.now.after(timeout.max(Duration::from_secs(1)))
}

fn answer(txn: &Txn<'_>, chain: &Chain, lock: FileLock) -> Result<CommandOutput, Abort> {
    Ok(CommandOutput::Lock(Box::new(query::view(txn.reader(), &txn.viewer()?, chain, lock)?)))
}

fn end(txn: &mut Txn<'_>, lock: &FileLock, action: &'static str) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    remove(txn, tenant, lock)?;
    record(txn, lock, action)
}

fn record(txn: &mut Txn<'_>, lock: &FileLock, action: &'static str) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let payload = vec![("lock", lock.id.to_string()), ("holder", lock.holder.to_string())];
    let resource = access::id_text(lock.target);
    audit::record(txn, tenant, Draft::info(Category::FileModification, action, resource, payload))
}

/// Stores a lock that the caller takes or refreshes.
fn grant(txn: &mut Txn<'_>, old: Option<&FileLock>, mut new: FileLock) -> Result<FileLock, Abort> {
    let (tenant, mut binding) = (txn.author()?.0, token_limit::binding(txn)?);
    let key = (tenant, new.share, new.id);
    if let Some(old) = old {
        // A restricted or delegated token does not shorten a lock that its user took.
        if binding.is_some()
            && old.expires_at >= new.expires_at
            && !table::has::<TokenLocks>(txn.reader(), &key)?
        {
            (new.expires_at, binding) = (old.expires_at, None);
        }
        remove(txn, tenant, old)?;
    }
    if let Some(binding) = binding {
        table::put::<TokenLocks>(txn.tables, &key, &binding)?;
    }
    insert(txn, tenant, &new)?;
    Ok(new)
}

fn insert(txn: &mut Txn<'_>, tenant: TenantId, lock: &FileLock) -> Result<(), TableError> {
    let FileLock { id, share, target, expires_at, .. } = *lock;
    table::put::<Locks>(txn.tables, &(tenant, share, target, id), lock)?;
    table::put::<LocksDue>(txn.tables, &(expires_at, tenant, share, target, id), &())
}

fn remove(txn: &mut Txn<'_>, tenant: TenantId, lock: &FileLock) -> Result<(), TableError> {
    let FileLock { id, share, target, expires_at, .. } = *lock;
    table::delete::<Locks>(txn.tables, &(tenant, share, target, id))?;
    table::delete::<TokenLocks>(txn.tables, &(tenant, share, id))?;
    table::delete::<LocksDue>(txn.tables, &(expires_at, tenant, share, target, id))
}

/// Deletes up to `limit` expired locks, which have had no effect since they expired.
pub(crate) fn expire(txn: &mut Txn<'_>, limit: u32) -> Result<u32, TableError> {
    let mut deleted = 0;
    for key in table::some::<LocksDue>(txn.reader(), &(), limit as usize)? {
        let (expires_at, tenant, share, target, id) = key;
        if expires_at > txn.now {
            break;
        }
        table::delete::<LocksDue>(txn.tables, &key)?;
        table::delete::<Locks>(txn.tables, &(tenant, share, target, id))?;
        table::delete::<TokenLocks>(txn.tables, &(tenant, share, id))?;
        deleted += 1;
    }
    Ok(deleted)
}
