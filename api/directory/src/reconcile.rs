//! Commits the differences between a directory and its tenant, and lists those that wait.

use std::collections::BTreeSet;

use api_ops::meta::command::directory_sync::{
    AddListPage, Apply, CHANGES_MAX, Change, NotePasswordStamp, PublishList,
};
use api_ops::meta::query::directory_sign_in::{UsedPassword, is_changed_since, stamped_phc};
use api_ops::meta::query::directory_sync::{self, LinkedEntries};
use api_ops::meta::query::level;
use api_ops::meta::table::directory_sync::{
    LISTED_MAX, ListKind, ListedChange, ReadSummary, SyncMode,
};
use api_ops::{OpError, Ops};
use node_base::{Sha256, TenantId, feature, sha256};

use crate::plan;
use crate::preview::{Describer, TenantModel};
use crate::relink::Relinks;
use crate::snapshot::{Snapshot, prefer_address};

pub(crate) struct SyncRun<'a> {
    pub(crate) ops: &'a Ops,
    pub(crate) tenant: TenantId,
    pub(crate) run: u64,
    pub(crate) mode: SyncMode,
    /// How many removals the previous run held back.
    pub(crate) held_before: usize,
    pub(crate) links_existing_groups: bool,
}

struct NewList {
    kind: ListKind,
    id: Sha256,
    total: u32,
    changes: Vec<ListedChange>,
}

impl NewList {
    fn new(kind: ListKind, mut changes: Vec<ListedChange>) -> Self {
        let total = changes.len() as u32;
        changes.sort_by_cached_key(|it| (it.action as u8, it.name.clone(), it.detail.clone()));
        changes.truncate(LISTED_MAX);
        let id = sha256(format!("{kind:?} {total} {changes:?}").as_bytes());
        Self { kind, id, total, changes }
    }
}

pub(crate) async fn read_linked(ops: &Ops, tenant: TenantId) -> Result<LinkedEntries, OpError> {
    ops.read_linearizable(move |tables| directory_sync::linked(tables, tenant)).await
}

impl SyncRun<'_> {
    pub(crate) async fn reconcile(
        &self,
        mut source: Snapshot,
        mut linked: LinkedEntries,
    ) -> Result<ReadSummary, OpError> {
        let Self { ops, tenant, mode, held_before, links_existing_groups, .. } = *self;
        let level = ops.read_linearizable(level::active).await?;
        let has_lists = level >= feature::DIRECTORY_REVIEWS;
        let confirmed =
            ops.read_local(move |tables| directory_sync::confirmed(tables, tenant)).await?;
        let mut model = None;
        if mode == SyncMode::DryRun {
            let names =
                ops.read_local(move |tables| directory_sync::taken_names(tables, tenant)).await?;
            let reports_guests = level >= feature::GUEST_ADDRESS_REPORTS;
            model = Some(TenantModel { names, links_existing_groups, reports_guests });
        } else if !confirmed.is_empty() {
            (source, linked) = Box::pin(self.relink(source, linked, confirmed.clone())).await?;
        }
        let compare = move || {
            let relinks =
                if has_lists { Relinks::find(&source, &linked) } else { Relinks::default() };
            let mut plan = plan::entries(&source, &linked, &relinks, &confirmed);
            // Until all nodes are upgraded, only the number of held removals is stored.
            if !has_lists
                && mode == SyncMode::ConfirmRemovals
                && plan.held_removals.len() <= held_before
            {
                plan.changes.append(&mut plan.held_removals);
            }
            let describer = Describer::new(&source, &linked);
            let mut lists = vec![
                NewList::new(ListKind::Removals, describer.list(&plan.held_removals)),
                NewList::new(ListKind::Relinks, describer.list(&relinks.changes())),
            ];
            if let Some(model) = model {
                let planned = describer.dry_run(&mut plan.changes, model);
                lists.push(NewList::new(ListKind::Planned, planned));
                plan.changes.retain(|change| matches!(change, Change::Skip { .. }));
            }
            if has_lists {
                plan.keep_denials(&source, &linked);
            }
            (plan, lists, source)
        };
        let (plan, lists, source) = Box::pin(ops.world.blocking(compare)).await;
        let summary = ReadSummary {
            users: source.users.len() as u32,
            groups: source.groups.len() as u32,
            held_removals: plan.held_removals.len() as u32,
        };
        self.commit(&plan.changes).await?;
        if mode != SyncMode::DryRun {
            let linked = read_linked(ops, tenant).await?;
            let changes = ops.world.blocking(move || plan::new_memberships(&source, &linked)).await;
            self.commit(&changes).await?;
        }
        if has_lists {
            for list in lists {
                Box::pin(self.publish(list)).await?;
            }
        }
        Ok(summary)
    }

    /// Signs out the users whose password has changed. `used` must have been read before `source`.
    pub(crate) async fn note_new_passwords(
        &self,
        used: Vec<UsedPassword>,
        source: &Snapshot,
    ) -> Result<(), OpError> {
        for UsedPassword { user, guid, phc: old_phc, since } in used {
            let stamp = source.password_stamps.get(&guid).copied();
            let is_new = match since {
                Some(time) => is_changed_since(stamp, time),
                None => stamped_phc(&old_phc, stamp) != old_phc,
            };
            if self.mode != SyncMode::DryRun && is_new {
                self.ops.propose_as_node(NotePasswordStamp { user, old_phc, stamp }).await?;
            }
        }
        Ok(())
    }

    async fn relink(
        &self,
        source: Snapshot,
        linked: LinkedEntries,
        confirmed: BTreeSet<Sha256>,
    ) -> Result<(Snapshot, LinkedEntries), OpError> {
        let select = move || {
            let relinks = Relinks::find(&source, &linked);
            let mut changes = relinks.changes();
            changes.retain(|change| plan::is_confirmed(change, &confirmed));
            (changes, source)
        };
        let (changes, mut source) = self.ops.world.blocking(select).await;
        self.commit(&changes).await?;
        let linked = read_linked(self.ops, self.tenant).await?;
        for entry in &mut source.users {
            if let Some(user) = linked.users.get(&entry.ids.guid) {
                prefer_address(&mut entry.emails, &user.email);
            }
        }
        Ok((source, linked))
    }

    async fn commit(&self, changes: &[Change]) -> Result<(), OpError> {
        let Self { ops, tenant, run, .. } = *self;
        for batch in changes.chunks(CHANGES_MAX) {
            ops.propose_as_node(Apply { tenant, run, changes: batch.to_vec() }).await?;
        }
        Ok(())
    }

    async fn publish(&self, list: NewList) -> Result<(), OpError> {
        let Self { ops, tenant, run, .. } = *self;
        let NewList { kind, id, total, changes } = list;
        let old = ops.read_local(move |tables| directory_sync::list(tables, tenant, kind)).await?;
        if old.is_none_or(|old| old.id != id) {
            for (page, batch) in (0..).zip(changes.chunks(CHANGES_MAX)) {
                let changes = batch.to_vec();
                ops.propose_as_node(AddListPage { tenant, run, kind, id, page, changes }).await?;
            }
        }
        ops.propose_as_node(PublishList { tenant, run, kind, id, total }).await
    }
}
