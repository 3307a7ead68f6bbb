//! Consistency check of the file tree: recomputes quota usage, content references and indexes from
//! items, versions and conflicts. The ledger compares them with the stored values.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use node_base::{NamePolicy, ShareId, TenantId, UserId};
use raft_schema::table;
use raft_schema::table::conflict::{Conflicts, ItemConflicts, ShareConflicts};
use raft_schema::table::item::{
    Body, Children, Content, Item, ItemId, ItemState, Items, Trash, Version, Versions,
};
use raft_schema::table::job::{StagedReferences, SubtreeJobs};
use raft_schema::table::partial_restore::PartialRestores;
use raft_schema::table::people::Principal;
use raft_schema::table::quota::{QuotaTarget, Usage, Usages};
use raft_schema::table::range::RowCursor;
use raft_schema::table::share::{Members, PrincipalShares, Shares};
use raft_schema::tables::{Reader, TableError};

use super::ledger::{Ledger, Subject};
use crate::query::children;
use crate::query::second_stage::is_exempt;

/// Finds the quotas that an item counts against.
struct QuotaOwners {
    tenant: TenantId,
    owners: BTreeMap<ShareId, Principal>,
    /// For each guest, the user whose quota it uses.
    sponsors: BTreeMap<UserId, UserId>,
}

impl QuotaOwners {
    fn count(&self, ledger: &mut Ledger, share: ShareId, owner: UserId, usage: &Usage) {
        let tenant = self.tenant;
        let mut targets = vec![
            QuotaTarget::Share(tenant, share),
            QuotaTarget::User(tenant, owner),
            QuotaTarget::Tenant(tenant),
        ];
        if let Some(Principal::Group(group)) = self.owners.get(&share) {
            targets.push(QuotaTarget::Group(tenant, *group));
        }
        targets.extend(self.sponsors.get(&owner).map(|user| QuotaTarget::User(tenant, *user)));
        for target in targets {
            ledger.usage(target, usage, Ledger::counted);
        }
    }
}

/// Counts the usage and the content references of items, versions and conflicts.
pub(super) fn contents(
    tables: &dyn Reader,
    tenant: TenantId,
    ledger: &mut Ledger,
) -> Result<(), TableError> {
    let shares = table::all::<Shares>(tables, &(tenant,))?;
    let owners = shares.into_iter().map(|((_, id), share)| (id, share.owner)).collect();
    let guests = table::all::<table::guest::Guests>(tables, &(tenant,))?;
    let sponsors = guests.into_iter().map(|((_, id), guest)| (id, guest.sponsor)).collect();
    let quotas = QuotaOwners { tenant, owners, sponsors };
    let mut items = RowCursor::<Items>::new(&(tenant,));
    while let Some(((_, id), item)) = items.next(tables)? {
        let mut usage = Usage::default();
        match (&item.body, id) {
            (Body::File(_), ItemId::File(_)) => usage.file_count = 1,
            _ => usage.folder_count = 1,
        }
        if !is_exempt(tables, tenant, id)? {
            quotas.count(ledger, item.share, item.owner, &usage);
        }
    }
    let mut versions = RowCursor::<Versions>::new(&(tenant,));
    while let Some(((_, id, number), version)) = versions.next(tables)? {
        match table::get::<Items>(tables, &(tenant, ItemId::File(id)))? {
            Some(Item { body: Body::File(file), share, owner, .. }) => {
                count_references(ledger, share, &version.content);
                if !is_exempt(tables, tenant, ItemId::File(id))? {
                    quotas.count(
                        ledger,
                        share,
                        owner,
                        &version_usage(&version, number != file.version),
                    );
                }
            }
            _ => ledger.stored(Subject::Version(id, number), 1),
        }
    }
    table::scan::<Conflicts>(tables, &(tenant,), &mut |(_, id), conflict| {
        ledger.counted(Subject::ShareConflict(conflict.share, id), 1);
        ledger.counted(Subject::ItemConflict(conflict.item, id), 1);
        if let Some(version) = &conflict.content {
            count_references(ledger, conflict.share, &version.content);
            quotas.count(ledger, conflict.share, conflict.user, &version_usage(version, false));
        }
        ControlFlow::Continue(())
    })
}

fn version_usage(version: &Version, is_old: bool) -> Usage {
    let version_bytes = if is_old { version.size } else { 0 };
    Usage { used_bytes: version.size, version_bytes, ..Usage::default() }
}

/// Counts the references that copy, move and restore jobs hold.
pub(super) fn job_references(
    tables: &dyn Reader,
    tenant: TenantId,
    ledger: &mut Ledger,
) -> Result<(), TableError> {
    for (id, job) in table::all::<SubtreeJobs>(tables, &())? {
        if let Some(share) = job.references_share.filter(|_| job.caller.tenant == tenant) {
            table::scan::<StagedReferences>(tables, &id, &mut |_, contents| {
                contents.iter().for_each(|held| count_references(ledger, share, held));
                ControlFlow::Continue(())
            })?;
        }
    }
    table::scan::<PartialRestores>(tables, &(tenant,), &mut |_, restore| {
        restore.manifest.into_iter().for_each(|id| ledger.counted(Subject::Holders(id), 1));
        ControlFlow::Continue(())
    })
}

fn count_references(ledger: &mut Ledger, share: ShareId, content: &Content) {
    match content {
        Content::Inline(chunks) => {
            for chunk in chunks {
                ledger.counted(Subject::References(chunk.hash), 1);
                ledger.counted(Subject::ShareReferences(share, chunk.hash), 1);
            }
        }
        Content::Paged(manifest) => ledger.counted(Subject::Holders(*manifest), 1),
    }
}

pub(super) fn indexes(
    tables: &dyn Reader,
    tenant: TenantId,
    ledger: &mut Ledger,
) -> Result<(), TableError> {
    table::scan::<Items>(tables, &(tenant,), &mut |(_, id), item| {
        match item.state {
            ItemState::Live => {
                ledger.counted(Subject::Child(item.share, item.parent, id), 1);
            }
            ItemState::Trashed(_) => ledger.counted(Subject::Trash(item.share, id), 1),
            ItemState::Purging => {}
        }
        ControlFlow::Continue(())
    })?;
    let mut listed = RowCursor::<Children>::new(&(tenant,));
    while let Some(((_, share, parent, name), child)) = listed.next(tables)? {
        let id = child.item;
        let item = table::get::<Items>(tables, &(tenant, id))?;
        // A row under the wrong name counts twice, so that it is always reported.
        let is_its_name = item.is_none_or(|item| keys(&item).contains(&name));
        ledger.stored(Subject::Child(share, parent, id), if is_its_name { 1 } else { 2 });
    }
    table::scan::<Trash>(tables, &(tenant,), &mut |(_, share, id), _| {
        ledger.stored(Subject::Trash(share, id), 1);
        ControlFlow::Continue(())
    })?;
    table::scan::<ShareConflicts>(tables, &(tenant,), &mut |(_, share, id), ()| {
        ledger.stored(Subject::ShareConflict(share, id), 1);
        ControlFlow::Continue(())
    })?;
    table::scan::<ItemConflicts>(tables, &(tenant,), &mut |(_, item, id), ()| {
        ledger.stored(Subject::ItemConflict(item, id), 1);
        ControlFlow::Continue(())
    })?;
    table::scan::<Members>(tables, &(tenant,), &mut |(_, share, principal), _| {
        ledger.counted(Subject::PrincipalShare(principal, share), 1);
        ControlFlow::Continue(())
    })?;
    table::scan::<PrincipalShares>(tables, &(tenant,), &mut |(_, principal, share), ()| {
        ledger.stored(Subject::PrincipalShare(principal, share), 1);
        ControlFlow::Continue(())
    })
}

/// A share may have changed its policy since the item was named.
fn keys(item: &Item) -> [String; 2] {
    [NamePolicy::Portable, NamePolicy::Any].map(|policy| children::key(&item.name, policy))
}

/// Enters the stored usage.
pub(super) fn usages(
    tables: &dyn Reader,
    tenant: TenantId,
    ledger: &mut Ledger,
) -> Result<(), TableError> {
    table::scan::<Usages>(tables, &(tenant,), &mut |(target,), usage| {
        ledger.usage(target, &usage, Ledger::stored);
        ControlFlow::Continue(())
    })
}
