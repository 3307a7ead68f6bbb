//! Commits the differences between a directory and its tenant, and lists those that wait.

use std::collections::BTreeSet;

use api_ops::meta::command::directory_sync::{
    AddListPage, Apply, CHANGES_MAX, Change, PublishList,
};
use api_ops::meta::query::directory_sign_in::UsedPassword;
use api_ops::meta::query::directory_sync::{self, LinkedEntries};
use api_ops::meta::query::level;
use api_ops::meta::query::source::running_integrations;
use api_ops::meta::table::directory_sync::{
    LISTED_MAX, ListKind, ListedAction, ListedChange, ReadSummary, SyncMode,
};
use api_ops::{OpError, Ops};
use node_base::{Sha256, TenantId, feature, sha256};

use crate::pauses::Integrations;
use crate::plan;
use crate::preview::{Describer, TenantModel};
use crate::relink::Relinks;
use crate::snapshot::{Snapshot, prefer_address};

pub(crate) struct SyncRun<'a> {
    pub(crate) ops: &'a Ops,
    pub(crate) tenant: TenantId,
    pub(crate) run: u64,
    pub(crate) mode: SyncMode,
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
    /// `sign_outs` are a dry run's lines for new passwords.
    pub(crate) async fn reconcile(
        &self,
        mut source: Snapshot,
        mut linked: LinkedEntries,
        sign_outs: Vec<ListedChange>,
    ) -> Result<ReadSummary, OpError> {
        let Self { ops, tenant, mode, .. } = *self;
        let level = ops.read_linearizable(level::active).await?;
        let confirmed =
            ops.read_local(move |tables| directory_sync::confirmed(tables, tenant)).await?;
        let model = Box::pin(self.dry_run_model()).await?;
        if model.is_none() && !confirmed.is_empty() {
            (source, linked) = Box::pin(self.relink(source, linked, confirmed.clone())).await?;
        }
        let integrations = Box::pin(self.read_integrations()).await?;
        let compare = move || {
            let relinks = Relinks::find(&source, &linked);
            let mut plan = plan::entries(&source, &linked, &relinks, &confirmed);
            let describer = Describer::new(&source, &linked);
            let held = integrations.annotate(describer.list(&plan.held_removals));
            let mut lists = vec![
                NewList::new(ListKind::Removals, held),
                NewList::new(ListKind::Relinks, describer.list(&relinks.changes())),
            ];
            if let Some(model) = model {
                let mut planned =
                    integrations.annotate(describer.dry_run(&mut plan.changes, model));
                plan.changes.retain(|change| matches!(change, Change::Skip { .. }));
                plan.changes.extend(integrations.report_planned(&planned));
                planned.extend(sign_outs);
                lists.push(NewList::new(ListKind::Planned, planned));
            }
            plan.keep_denials(&source, &linked);
            (plan, lists, source, integrations)
        };
        let (plan, lists, source, integrations) = Box::pin(ops.world.blocking(compare)).await;
        let summary = ReadSummary {
            users: source.users.len() as u32,
            groups: source.groups.len() as u32,
            held_removals: plan.held_removals.len() as u32,
        };
        self.commit(&plan.changes).await?;
        if mode != SyncMode::DryRun {
            let linked = read_linked(ops, tenant).await?;
            self.commit(&integrations.report_paused(&linked)).await?;
            if level >= feature::DIRECTORY_LOGINS {
                Box::pin(self.set_logins(plan::logins(&source, &linked))).await?;
            }
            let changes = ops.world.blocking(move || plan::new_memberships(&source, &linked)).await;
            self.commit(&changes).await?;
        }
        for list in lists {
            Box::pin(self.publish(list)).await?;
        }
        Ok(summary)
    }

    async fn set_logins(&self, logins: Vec<(node_base::UserId, String)>) -> Result<(), OpError> {
        let tenant = self.tenant;
        let read = self.ops.read_local(move |it| directory_sync::new_logins(it, tenant, logins));
        let new = read.await?.into_iter().map(|(user, login)| Change::SetLogin { user, login });
        self.commit(&new.collect::<Vec<_>>()).await
    }

    async fn dry_run_model(&self) -> Result<Option<TenantModel>, OpError> {
        let Self { ops, tenant, mode, links_existing_groups, .. } = *self;
        if mode != SyncMode::DryRun {
            return Ok(None);
        }
        let names =
            ops.read_local(move |tables| directory_sync::taken_names(tables, tenant)).await?;
        Ok(Some(TenantModel { names, links_existing_groups }))
    }

    async fn read_integrations(&self) -> Result<Integrations, OpError> {
        let (tenant, now) = (self.tenant, self.ops.world.wall());
        let running = self.ops.read_local(move |tables| running_integrations(tables, now, tenant));
        Ok(Integrations::new(running.await?))
    }

    /// Signs out the users whose password has changed. A dry run returns its lines for them
    /// instead. `used` must have been read before `source`.
    pub(crate) async fn note_new_passwords(
        &self,
        used: Vec<UsedPassword>,
        source: &Snapshot,
        linked: &LinkedEntries,
    ) -> Result<Vec<ListedChange>, OpError> {
        let (mut lines, mut changes) = (Vec::new(), Vec::new());
        for password in used {
            let stamp = source.password_stamps.get(&password.guid).copied();
            if self.mode == SyncMode::DryRun {
                let is_listed = password.is_ended_by(stamp);
                let user = linked.users.get(&password.guid).filter(|_| is_listed);
                lines.extend(user.map(|user| ListedChange {
                    key: None,
                    action: ListedAction::SignOutUser,
                    name: user.email.clone(),
                    detail: Some("a new password ends sessions and app passwords".to_owned()),
                }));
            } else if password.is_outdated(stamp) {
                let UsedPassword { user, phc: old_phc, .. } = password;
                changes.push(Change::NotePassword { user: user.1, old_phc, stamp });
            }
        }
        self.commit(&changes).await?;
        Ok(lines)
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
