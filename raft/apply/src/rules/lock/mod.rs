//! Taking, refreshing and releasing file locks.
//!
//! A lock belongs to a user, so apply can enforce it on every command without a token. A protocol
//! that also separates the programs of one user, such as WebDAV, checks its tokens itself.

mod enforce;
#[cfg(test)]
mod tests;

use node_base::{Duration, FileId, LockId, Permission, ShareId, TenantId, Timestamp, UserId};
use raft_meta::access;
use raft_meta::query::lock::{self as query, ShareLocks};
use raft_schema::chain::Chain;
use raft_schema::command::lock::{EditorAction, LockCommand, NewLock};
use raft_schema::outcome::{Answer, Invalid, Noun, Refusal};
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
use super::{Step, Stop, token_limit};
use crate::rules::authorize;

pub(crate) use enforce::{
    following_item, reinstate, release_subtree, release_urls, require_unlocked,
};

/// WOPI fixes the lifetime of an editor's lock at 30 minutes.
const EDITOR_TIMEOUT_SECONDS: u32 = 30 * 60;

pub(super) fn run(step: &mut Step<'_>, command: &LockCommand) -> Result<Answer, Stop> {
    let (tenant, user) = step.who()?;
    match command {
        LockCommand::Acquire { target, lock } => {
            let chain = writable(step, *target)?;
            let lock = acquire(step, &chain, lock)?;
            answer(step, &chain, lock)
        }
        LockCommand::Refresh { share, lock, timeout_seconds } => {
            let old = find(step, *share, *lock)?;
            let chain = writable(step, old.target)?;
            if !old.is_held_by(user) {
                return Err(Refusal::PermissionDenied.into());
            }
            let lock = FileLock { expires_at: expiry(step, *timeout_seconds), ..old.clone() };
            let lock = grant(step, Some(&old), lock)?;
            answer(step, &chain, lock)
        }
        LockCommand::Release { share, lock } => {
            let lock = find(step, *share, *lock)?;
            if !lock.is_held_by(user) {
                return Err(Refusal::PermissionDenied.into());
            }
            if !step.user()?.scopes.contains(raft_schema::Scope::FilesWrite) {
                return Err(Refusal::ScopeMissing(raft_schema::Scope::FilesWrite).into());
            }
            end(step, &lock, "lock.released").map(|()| Answer::Done)
        }
        LockCommand::Break { share, lock } => {
            let lock = find(step, *share, *lock)?;
            let root = Chain::root(step.reader(), tenant, *share)?;
            let root = root.ok_or(Refusal::NotFound(Noun::Lock))?;
            authorize::require(step, &root, Permission::ManagePermissions)?;
            end(step, &lock, "lock.broken").map(|()| Answer::Done)
        }
        LockCommand::EditorLock { file, id, action } => {
            editor(step, *file, id, action).map(|()| Answer::Done)
        }
    }
}

/// Returns the chain of a target on which the caller has WRITE, whatever locks it has.
fn writable(step: &mut Step<'_>, target: Target) -> Result<Chain, Stop> {
    let viewer = step.viewer()?;
    let chain = Chain::of_target(step.reader(), viewer.tenant(), target)?;
    let chain = chain.ok_or(Refusal::NotFound(access::noun(target)))?;
    let verdict = viewer.verdict(step.reader(), &chain)?;
    authorize::require_verdict(step, verdict, &chain, Permission::Write)?;
    if chain.is_trashed() { Err(Refusal::Trashed.into()) } else { Ok(chain) }
}

/// Returns an unexpired lock that the caller holds, or whose item the caller can see.
fn find(step: &Step<'_>, share: ShareId, id: LockId) -> Result<FileLock, Stop> {
    let (tables, viewer) = (step.reader(), step.viewer()?);
    if let Some(locks) = ShareLocks::open(tables, viewer.tenant(), share, step.now)?
        && let Some(lock) = locks.all()?.into_iter().find(|lock| lock.id == id)
        && let Some(chain) = Chain::of_target(tables, viewer.tenant(), lock.target)?
        && viewer.covers(&chain)
        && (lock.is_held_by(viewer.user()) || !viewer.mask(tables, &chain)?.is_empty())
    {
        return Ok(lock);
    }
    Err(Refusal::NotFound(Noun::Lock).into())
}

fn acquire(step: &mut Step<'_>, chain: &Chain, new: &NewLock) -> Result<FileLock, Stop> {
    let (_, user) = step.who()?;
    require_length("owner", &new.owner, OWNER_MAX)?;
    if let LockOrigin::Editor(id) = &new.origin {
        require_length("lock", id, EDITOR_ID_MAX)?;
    }
    let mut lock = FileLock {
        id: step.new_id(),
        share: chain.share_id,
        target: chain.target(),
        holder: user,
        co_editors: Vec::new(),
        scope: new.scope,
        deep: new.deep,
        origin: new.origin.clone(),
        owner: new.owner.clone(),
        created_at: step.now,
        expires_at: expiry(step, new.timeout_seconds),
    };
    let old = check_conflicts(step, chain, &lock)?;
    if let Some(old) = &old {
        (lock.id, lock.created_at) = (old.id, old.created_at);
    }
    let lock = grant(step, old.as_ref(), lock)?;
    record(step, &lock, "lock.acquired")?;
    Ok(lock)
}

/// Refuses a lock that conflicts with another or exceeds a limit. Returns the manual lock that it
/// replaces, if any.
fn check_conflicts(
    step: &Step<'_>,
    chain: &Chain,
    new: &FileLock,
) -> Result<Option<FileLock>, Stop> {
    let (tables, tenant) = (step.reader(), step.who()?.0);
    let Some(locks) = ShareLocks::open(tables, tenant, new.share, step.now)? else {
        return Ok(None);
    };
    let mut overlapping = locks.covering(chain)?;
    if new.deep {
        overlapping.extend(locks.below(new.target)?);
    }
    if let Some(other) = overlapping.iter().find(|other| conflicts(new, other)) {
        return Err(query::refusal(tables, &step.viewer()?, other)?.into());
    }
    let is_replaced = |old: &FileLock| {
        (old.target, old.holder) == (new.target, new.holder)
            && !old.needs_token()
            && !new.needs_token()
    };
    if let Some(old) = overlapping.into_iter().find(is_replaced) {
        return Ok(Some(old));
    }
    let all = locks.all()?;
    let own = all.iter().filter(|lock| lock.holder == new.holder).count();
    if all.len() >= SHARE_LOCKS_MAX || own >= USER_LOCKS_MAX {
        let rule = format!(
            "a share can have {SHARE_LOCKS_MAX} locks, and {USER_LOCKS_MAX} per user; release \
             some, or lock a folder instead of its files"
        );
        return Err(Refusal::invalid("lock", Invalid::Rule(rule)).into());
    }
    Ok(None)
}

/// A manual lock does not keep its holder from opening the file in a program that locks it too.
fn conflicts(new: &FileLock, old: &FileLock) -> bool {
    let are_shared = new.scope == LockScope::Shared && old.scope == LockScope::Shared;
    let is_own_manual = old.holder == new.holder && !(old.needs_token() && new.needs_token());
    !(are_shared || is_own_manual)
}

fn editor(step: &mut Step<'_>, file: FileId, id: &str, action: &EditorAction) -> Result<(), Stop> {
    let (tenant, user) = step.who()?;
    let chain = writable(step, Target::Item(ItemId::File(file)))?;
    require_length("lock", id, EDITOR_ID_MAX)?;
    let held = match ShareLocks::open(step.reader(), tenant, chain.share_id, step.now)? {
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
            acquire(step, &chain, &new).map(drop)
        }
        Some(old) if old.editor_id() == Some(expected) => {
            if *action == EditorAction::Unlock {
                return end(step, &old, "lock.released");
            }
            remove(step, tenant, &old)?;
            let expires_at = expiry(step, EDITOR_TIMEOUT_SECONDS);
            let mut lock = FileLock { origin, expires_at, ..old };
            join(&mut lock, user);
            Ok(insert(step, tenant, &lock)?)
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
    step: &mut Step<'_>,
    mut lock: FileLock,
    user: UserId,
) -> Result<(), Stop> {
    let (tenant, _) = step.who()?;
    lock.co_editors.retain(|other| *other != user);
    if lock.holder == user {
        let Some(next) = lock.co_editors.pop() else { return end(step, &lock, "lock.broken") };
        lock.holder = next;
    }
    Ok(insert(step, tenant, &lock)?)
}

fn require_length(field: &str, text: &str, max: usize) -> Result<(), Refusal> {
    if text.len() > max {
        return Err(Refusal::invalid(field, Invalid::TooLong { max: max as u64 }));
    }
    Ok(())
}

/// A lock lasts no longer than the exchanged token that takes or refreshes it.
fn expiry(step: &Step<'_>, timeout_seconds: u32) -> Timestamp {
    let mut timeout = Duration::from_secs(timeout_seconds.min(TIMEOUT_SECONDS_MAX).into());
    if let Some(exchange) = step.user().ok().and_then(|user| user.exchange.as_ref()) {
        timeout = timeout.min(exchange.expires_at.since(step.now));
    }
    step.now.after(timeout.max(Duration::from_secs(1)))
}

fn answer(step: &Step<'_>, chain: &Chain, lock: FileLock) -> Result<Answer, Stop> {
    Ok(Answer::Lock(Box::new(query::view(step.reader(), &step.viewer()?, chain, lock)?)))
}

fn end(step: &mut Step<'_>, lock: &FileLock, action: &'static str) -> Result<(), Stop> {
    let (tenant, _) = step.who()?;
    remove(step, tenant, lock)?;
    record(step, lock, action)
}

fn record(step: &mut Step<'_>, lock: &FileLock, action: &'static str) -> Result<(), Stop> {
    let (tenant, _) = step.who()?;
    let payload = vec![("lock", lock.id.to_string()), ("holder", lock.holder.to_string())];
    let resource = access::id_text(lock.target);
    audit::record(step, tenant, Draft::info(Category::FileModification, action, resource, payload))
}

/// Stores a lock that the caller takes or refreshes.
fn grant(step: &mut Step<'_>, old: Option<&FileLock>, mut new: FileLock) -> Result<FileLock, Stop> {
    let (tenant, mut binding) = (step.who()?.0, token_limit::binding(step)?);
    let key = (tenant, new.share, new.id);
    if let Some(old) = old {
        // A narrowed token does not shorten a lock that its user took.
        if binding.is_some()
            && old.expires_at >= new.expires_at
            && !table::has::<TokenLocks>(step.reader(), &key)?
        {
            (new.expires_at, binding) = (old.expires_at, None);
        }
        remove(step, tenant, old)?;
    }
    if let Some(binding) = binding {
        table::put::<TokenLocks>(step.tables, &key, &binding)?;
    }
    insert(step, tenant, &new)?;
    Ok(new)
}

fn insert(step: &mut Step<'_>, tenant: TenantId, lock: &FileLock) -> Result<(), TableError> {
    let FileLock { id, share, target, expires_at, .. } = *lock;
    table::put::<Locks>(step.tables, &(tenant, share, target, id), lock)?;
    table::put::<LocksDue>(step.tables, &(expires_at, tenant, share, target, id), &())
}

fn remove(step: &mut Step<'_>, tenant: TenantId, lock: &FileLock) -> Result<(), TableError> {
    let FileLock { id, share, target, expires_at, .. } = *lock;
    table::delete::<Locks>(step.tables, &(tenant, share, target, id))?;
    table::delete::<TokenLocks>(step.tables, &(tenant, share, id))?;
    table::delete::<LocksDue>(step.tables, &(expires_at, tenant, share, target, id))
}

/// Deletes up to `limit` expired locks, which have had no effect since they expired.
pub(crate) fn expire(step: &mut Step<'_>, limit: u32) -> Result<u32, TableError> {
    let mut deleted = 0;
    for key in table::some::<LocksDue>(step.reader(), &(), limit as usize)? {
        let (expires_at, tenant, share, target, id) = key;
        if expires_at > step.now {
            break;
        }
        table::delete::<LocksDue>(step.tables, &key)?;
        table::delete::<Locks>(step.tables, &(tenant, share, target, id))?;
        table::delete::<TokenLocks>(step.tables, &(tenant, share, id))?;
        deleted += 1;
    }
    Ok(deleted)
}
