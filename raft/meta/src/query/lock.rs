//! Finds the WebDAV, office editor and manual locks on an item, and whether they block a write.
//! Expired locks never count, even while their rows exist. A *chain* is an item with its ancestors.

use std::collections::BTreeMap;

use node_base::{Permission, ShareId, TenantId, Timestamp, feature};
use raft_schema::chain::Chain;
pub use raft_schema::command::lock::LockView;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::lock::{FileLock, LockScope, Locks};
use raft_schema::table::people::Users;
use raft_schema::table::token::TokenLocks;
use raft_schema::tables::{Reader, TableError};

use super::denied::{self, Denied};
use super::{guest, item, token};
use crate::access::Viewer;
use crate::query::tree::is_below;

/// Which locks to list for a target.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LockSelection {
    /// Its own locks, and the deep locks of its ancestors.
    Covering,
    /// Those, and the locks of its children.
    WithChildren,
    /// Those, and the locks of all its descendants.
    WithDescendants,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LockKind {
    Blocking,
    OpenMark,
    Any,
}

/// Lists unexpired locks, nearest first. Requires READ on the target, and omits descendants that
/// the viewer may not read.
///
/// # Errors
/// If the target is absent, in the trash or not readable.
pub fn list(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: Target,
    selection: LockSelection,
) -> Result<Vec<LockView>, Denied> {
    list_of(tables, viewer, (target, selection), LockKind::Blocking)
}

/// Like [`list`], for the locks of one kind.
///
/// # Errors
/// As [`list`].
pub fn list_of(
    tables: &dyn Reader,
    viewer: &Viewer,
    (target, selection): (Target, LockSelection),
    kind: LockKind,
) -> Result<Vec<LockView>, Denied> {
    let chain = match target {
        Target::Share(share) => denied::readable_root(tables, viewer, share)?,
        Target::Item(id) => denied::live(tables, viewer, id)?,
    };
    let Some(locks) = ShareLocks::open(tables, viewer.tenant(), chain.share_id, viewer.now())?
    else {
        return Ok(Vec::new());
    };
    let locks = locks.of_kind(kind);
    let below = match selection {
        LockSelection::Covering => Vec::new(),
        LockSelection::WithChildren => locks.on_children(target)?,
        LockSelection::WithDescendants => locks.below(target)?,
    };
    let covering = locks.covering(&chain)?.into_iter().map(|lock| (lock, true));
    let mut views = Vec::new();
    for (lock, is_covering) in covering.chain(below.into_iter().map(|lock| (lock, false))) {
        let Some(root) = Chain::of_target(tables, viewer.tenant(), lock.target)? else { continue };
        let is_live = root.share_id == lock.share && !root.is_trashed();
        if is_covering && viewer.covers(&root)
            || is_live && viewer.mask(tables, &root)?.contains(Permission::Read)
        {
            views.push(view(tables, viewer, &root, lock)?);
        }
    }
    Ok(views)
}

/// Returns the refusal that a write to the chain's target would get because of a lock.
pub fn write_refusal(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<Option<Refusal>, TableError> {
    let Some(locks) = ShareLocks::open(tables, viewer.tenant(), chain.share_id, viewer.now())?
    else {
        return Ok(None);
    };
    let covering = locks.covering(chain)?;
    blocking(viewer, &covering).map(|lock| refusal(tables, viewer, lock)).transpose()
}

/// Returns the lock that stops the viewer, among those that cover one item. A link's visitor does
/// not share the locks of the link's creator.
pub fn blocking<'a>(viewer: &Viewer, locks: &'a [FileLock]) -> Option<&'a FileLock> {
    let is_user = viewer.actor().as_user().is_some();
    let holds = |lock: &FileLock| is_user && lock.is_held_by(viewer.user());
    let shares = locks.iter().any(holds);
    locks.iter().find(|&lock| !holds(lock) && (lock.scope == LockScope::Exclusive || !shares))
}

/// Describes a lock that is in the way. Only users who may read the item learn who holds it.
pub fn refusal(
    tables: &dyn Reader,
    viewer: &Viewer,
    lock: &FileLock,
) -> Result<Refusal, TableError> {
    let mut holder = None;
    if viewer.actor().as_user().is_some()
        && let Some(chain) = Chain::of_target(tables, viewer.tenant(), lock.target)?
        && viewer.mask(tables, &chain)?.contains(Permission::Read)
    {
        holder = Some(holder_name(tables, viewer, lock)?);
    }
    Ok(Refusal::FileLocked { holder, until: lock.expires_at })
}

pub fn view(
    tables: &dyn Reader,
    viewer: &Viewer,
    root: &Chain,
    lock: FileLock,
) -> Result<LockView, TableError> {
    let holder_name = holder_name(tables, viewer, &lock)?;
    Ok(LockView { lock, holder_name, path: item::path(tables, viewer, root)? })
}

fn holder_name(
    tables: &dyn Reader,
    viewer: &Viewer,
    lock: &FileLock,
) -> Result<String, TableError> {
    let Some(row) = table::get::<Users>(tables, &(viewer.tenant(), lock.holder))? else {
        return Ok("a deleted user".to_owned());
    };
    // Logs below this level have the full name in their stored outcomes.
    if table::level::active(tables)? < feature::HIDDEN_GUEST_ADDRESSES {
        return Ok(row.display_name);
    }
    Ok(guest::shown_name(viewer, lock.holder, row))
}

/// Reads the unexpired locks of one share. A limited or delegated token's locks end with it.
pub struct ShareLocks<'a> {
    tables: &'a dyn Reader,
    tenant: TenantId,
    share: ShareId,
    now: Timestamp,
    kind: LockKind,
}

impl<'a> ShareLocks<'a> {
    /// Returns `None` for a share without locks, which is all that most writes have to find out.
    pub fn open(
        tables: &'a dyn Reader,
        tenant: TenantId,
        share: ShareId,
        now: Timestamp,
    ) -> Result<Option<Self>, TableError> {
        let is_empty = table::some::<Locks>(tables, &(tenant, share), 1)?.is_empty();
        Ok((!is_empty).then_some(Self { tables, tenant, share, now, kind: LockKind::Blocking }))
    }

    /// Reads this kind instead of the blocking locks.
    #[must_use]
    pub const fn of_kind(self, kind: LockKind) -> Self {
        Self { kind, ..self }
    }

    fn unexpired(&self, prefix: &impl table::Key) -> Result<Vec<FileLock>, TableError> {
        let mut rows = table::all::<Locks>(self.tables, prefix)?;
        rows.retain(|(_, lock)| match self.kind {
            LockKind::Blocking => !lock.is_open_mark(),
            LockKind::OpenMark => lock.is_open_mark(),
            LockKind::Any => true,
        });
        let has_tokens = !rows.is_empty()
            && !table::some::<TokenLocks>(self.tables, &(self.tenant, self.share), 1)?.is_empty();
        let mut locks = Vec::new();
        for (_, lock) in rows {
            if lock.expires_at > self.now && !(has_tokens && self.has_token_ended(&lock)?) {
                locks.push(lock);
            }
        }
        Ok(locks)
    }

    fn has_token_ended(&self, lock: &FileLock) -> Result<bool, TableError> {
        let binding = table::get::<TokenLocks>(self.tables, &(self.tenant, self.share, lock.id))?;
        binding.map_or(Ok(false), |it| token::has_ended(self.tables, self.now, self.tenant, &it))
    }

    pub fn all(&self) -> Result<Vec<FileLock>, TableError> {
        self.unexpired(&(self.tenant, self.share))
    }

    pub fn on(&self, target: Target) -> Result<Vec<FileLock>, TableError> {
        self.unexpired(&(self.tenant, self.share, target))
    }

    /// Returns the locks on the chain's target, and the deep locks above it.
    pub fn covering(&self, chain: &Chain) -> Result<Vec<FileLock>, TableError> {
        let items = chain.items.iter().map(|(id, _)| Target::Item(*id));
        let mut found = Vec::new();
        for (height, target) in items.chain([Target::Share(self.share)]).enumerate() {
            found.extend(self.on(target)?.into_iter().filter(|lock| height == 0 || lock.deep));
        }
        Ok(found)
    }

    /// Returns the locks on the descendants of `top`.
    pub fn below(&self, top: Target) -> Result<Vec<FileLock>, TableError> {
        let mut known = match top {
            Target::Item(ItemId::File(_)) => return Ok(Vec::new()),
            Target::Item(ItemId::Folder(folder)) => BTreeMap::from([(folder, true)]),
            Target::Share(_) => BTreeMap::new(),
        };
        let is_root = known.is_empty();
        let mut found = Vec::new();
        for lock in self.all()? {
            if let Target::Item(id) = lock.target
                && (is_root || is_below(self.tables, self.tenant, &mut known, id)?)
            {
                found.push(lock);
            }
        }
        Ok(found)
    }

    fn on_children(&self, top: Target) -> Result<Vec<FileLock>, TableError> {
        let parent = match top {
            Target::Item(ItemId::File(_)) => return Ok(Vec::new()),
            Target::Item(ItemId::Folder(folder)) => Some(folder),
            Target::Share(_) => None,
        };
        let mut found = Vec::new();
        for lock in self.all()? {
            if let Target::Item(id) = lock.target
                && let Some(item) = table::get::<Items>(self.tables, &(self.tenant, id))?
                && item.parent == parent
            {
                found.push(lock);
            }
        }
        Ok(found)
    }
}
