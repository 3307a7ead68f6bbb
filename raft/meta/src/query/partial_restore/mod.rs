//! Queries for restoring one share, folder or file from a backup.
//!
//! This module reads the live metadata. [`browse`], [`mod@find`] and [`plan`] read a backup's.

pub mod browse;
pub mod find;
pub mod links;
pub mod moved;
pub mod narrow;
pub mod plan;
pub mod purged;

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::{JobId, TenantId, limits};
use raft_schema::chain::Chain;
use raft_schema::command::ParentRef;
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::acl::{Entry, Trustee};
use raft_schema::table::item::{ItemId, folder_of};
use raft_schema::table::job::Job;
use raft_schema::table::partial_restore::{PartialRestore, PartialRestores};
use raft_schema::table::people::{Groups, Principal, UserStatus, Users};
use raft_schema::table::share::Shares;
use raft_schema::tables::{Reader, TableError};

use super::children;
use super::page::Page;

/// Restored copies of one name in one place.
const COPIES_MAX: u32 = 1_000;

/// A restore with its job.
#[derive(Debug, Clone)]
pub struct RestoreView {
    pub id: JobId,
    pub job: Job,
    pub state: PartialRestore,
}

/// Where a restore puts its items.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Destination {
    /// With another name if a live share has the saved one.
    NewShare { new_name: Option<String> },
    /// A live folder that stands for this many folders above the selection.
    Folder { folder: ParentRef, live_ancestors: u32 },
}

pub fn find(tables: &dyn Reader, id: JobId) -> Result<Option<PartialRestore>, TableError> {
    let keys = table::some::<PartialRestores>(tables, &(), usize::MAX)?;
    let key = keys.iter().find(|key| key.1 == id);
    key.map_or(Ok(None), |key| table::get::<PartialRestores>(tables, key))
}

/// Returns a restore, without a permission check.
pub fn get(tables: &dyn Reader, id: JobId) -> Result<Option<RestoreView>, TableError> {
    let found = super::job::row(tables, id)?.zip(find(tables, id)?);
    Ok(found.map(|(job, state)| RestoreView { id, job, state }))
}

/// Returns a page of restores, newest first, without a permission check.
pub fn list(tables: &dyn Reader, offset: u64, limit: u32) -> Result<Page<RestoreView>, TableError> {
    let mut keys = table::some::<PartialRestores>(tables, &(), usize::MAX)?;
    keys.sort_by_key(|key| key.1);
    let page = keys.iter().rev().skip(offset as usize).take(limit as usize);
    let items = page.filter_map(|key| get(tables, key.1).transpose()).collect::<Result<_, _>>()?;
    Ok(Page { items, total: keys.len() as u64 })
}

/// Returns whether a batch that was refused for this reason should be prepared again.
pub fn is_temporary(refusal: &Refusal) -> bool {
    matches!(
        refusal,
        Refusal::ChunksGone { .. }
            | Refusal::WriterClosed
            | Refusal::Locked
            | Refusal::PreconditionFailed
    )
}

/// Chooses the destination for an item from the backup: the nearest of its folders that still
/// exists, by id or else by name.
pub fn destination(
    tables: &dyn Reader,
    tenant: TenantId,
    saved: &Chain,
) -> Result<Destination, TableError> {
    let Some(root) = live_share(tables, tenant, saved)?.filter(|_| !saved.items.is_empty()) else {
        return Ok(Destination::NewShare {
            new_name: new_name(tables, tenant, &saved.share.name)?,
        });
    };
    let (mut folder, mut live_ancestors) = (ParentRef { share: root.share_id, parent: None }, 0);
    for (depth, (id, item)) in (0..).zip(saved.items.iter().skip(1).rev()) {
        let same = Chain::of(tables, tenant, *id)?;
        let found = if same.is_some_and(|it| it.share_id == folder.share && !it.is_trashed()) {
            Some(*id)
        } else if depth == live_ancestors {
            let place = (tenant, folder.share, folder.parent);
            children::find(tables, place, &item.name, &root.share, None)?
        } else {
            None
        };
        if let Some(found @ ItemId::Folder(_)) = found {
            (folder.parent, live_ancestors) = (folder_of(found), depth + 1);
        }
    }
    Ok(Destination::Folder { folder, live_ancestors })
}

/// Returns the saved share, or else one that a recent restore has created in its place.
fn live_share(
    tables: &dyn Reader,
    tenant: TenantId,
    saved: &Chain,
) -> Result<Option<Chain>, TableError> {
    let mut candidates = vec![saved.share_id];
    table::scan_back::<PartialRestores>(tables, &(tenant,), &mut |_, earlier| {
        if earlier.selection.share == saved.share_id {
            candidates.extend(earlier.destination.map(|folder| folder.share));
        }
        ControlFlow::Continue(())
    })?;
    for share in candidates {
        if let Some(root) = Chain::root(tables, tenant, share)?.filter(|it| !it.is_trashed()) {
            return Ok(Some(root));
        }
    }
    Ok(None)
}

fn new_name(
    tables: &dyn Reader,
    tenant: TenantId,
    saved: &str,
) -> Result<Option<String>, TableError> {
    let mut taken = BTreeSet::new();
    table::scan::<Shares>(tables, &(tenant,), &mut |_, share| {
        taken.extend((!share.purging).then_some(share.name));
        ControlFlow::Continue(())
    })?;
    let marked = |mark: String| {
        let end = saved.floor_char_boundary(limits::DISPLAY_NAME_MAX - mark.len());
        format!("{}{mark}", &saved[..end])
    };
    Ok(name_marks().map(marked).find(|name| !taken.contains(name)).filter(|name| name != saved))
}

/// Returns what to add to a name, in the order to try.
pub fn name_marks() -> impl Iterator<Item = String> {
    let numbered = (2..=COPIES_MAX).map(|number| format!(" (restored {number})"));
    [String::new(), " (restored)".to_owned()].into_iter().chain(numbered)
}

/// Returns those of the principals that do not exist.
pub fn missing(
    tables: &dyn Reader,
    tenant: TenantId,
    principals: BTreeSet<Principal>,
) -> Result<BTreeSet<Principal>, TableError> {
    let mut missing = BTreeSet::new();
    for principal in principals {
        missing.extend((!exists(tables, tenant, principal)?).then_some(principal));
    }
    Ok(missing)
}

pub fn exists(
    tables: &dyn Reader,
    tenant: TenantId,
    principal: Principal,
) -> Result<bool, TableError> {
    match principal {
        Principal::Group(group) => table::has::<Groups>(tables, &(tenant, group)),
        Principal::User(user) => {
            let status = table::get_part::<Users, _>(tables, &(tenant, user), |row| row.status)?;
            Ok(status.is_some_and(|status| status != UserStatus::Deleted))
        }
    }
}

pub fn principal_of(entry: &Entry) -> Option<Principal> {
    match entry.trustee {
        Trustee::User(user) => Some(Principal::User(user)),
        Trustee::Group(group) => Some(Principal::Group(group)),
        Trustee::Everyone | Trustee::CreatorOwner | Trustee::OwnersExcept(_) => None,
    }
}

pub fn path_of(chain: &Chain) -> String {
    let names: Vec<&str> = chain.items.iter().rev().map(|(_, item)| item.name.as_str()).collect();
    format!("/{}", names.join("/"))
}
