//! Keeps restricted items back. At the source, a new item gets its folder's permissions, and new
//! content gets those of the file that it replaces.

use std::collections::BTreeSet;

use api_connectors_source::{AclEntry, Entry, Rights};
use api_ops::meta::command::connector::{ChangeAction, ConnectorChange, ImportedAcl};
use api_ops::meta::query::connector::{TargetItem, TargetTree};
use api_ops::meta::table;
use api_ops::meta::table::acl::{Acls, Target, Trustee};
use api_ops::meta::table::connector::{AuthoredItems, KeptBackReason, PublishedItems, RunMode};
use api_ops::meta::table::item::ItemId;
use api_sync_core::{Step, split};
use node_base::Permission;

use super::{Permissions, stored, upwards};
use crate::lock;
use crate::run::Run;
use crate::run::error::{Failure, Stop};
use crate::run::pass::Pass;

const WIDER: &str = "It is kept back, because more users could read it at the source than before. \
                     To publish it with a folder's permissions, release it, or copy it there.";
const UNKNOWN: &str = "It is kept back, because it may have been private at the source, and would \
                       get its folder's permissions. To publish it, copy it, or release it in the \
                       console or with `scaidrive connector release`.";

impl Run {
    /// Marks the users' items that have a record, before a pass can drop it. The mark outlasts a
    /// deletion, and so tells a returning item from a new one.
    pub(in crate::run) async fn mark_published(&self, target: &TargetTree) -> Result<(), Stop> {
        let mut items: BTreeSet<ItemId> = target.records.iter().map(|(id, _)| *id).collect();
        for (_, item) in &target.items {
            if item.is_imported {
                items.remove(&item.id);
            }
        }
        let (tenant, id) = (self.view.tenant, self.view.id);
        let read = self.ops().read_local(move |tables| {
            let mut changes = Vec::new();
            for item in items {
                let marks = table::get::<PublishedItems>(tables, &(tenant, item))?;
                if !marks.unwrap_or_default().contains(&id) {
                    changes.push(ConnectorChange::from(ChangeAction::MarkPublished(item)));
                }
            }
            Ok(changes)
        });
        let changes = read.await?;
        self.commit_all(changes).await.map(drop)
    }
}

impl Pass<'_> {
    /// Marks `successors` like items that the source had, so that they stay back after this pass
    /// has deleted their predecessors.
    pub(in crate::run) async fn mark_successors(&self) -> Result<(), Stop> {
        let mut changes = Vec::new();
        for &item in &self.successors {
            changes.push(ConnectorChange::from(ChangeAction::MarkPublished(item)));
        }
        self.run.commit_all(changes).await.map(drop)
    }

    /// Returns why a step would not be executed, for a dry run.
    pub(in crate::run) async fn kept_back(&self, step: &Step) -> Result<Option<String>, Stop> {
        let (Step::Download { path, .. } | Step::MakeLocalFolder { path, .. }) = step else {
            return Ok(None);
        };
        let is_new = !matches!(step, Step::Download { over: Some(_), .. });
        let result = match self.original_of(path) {
            Ok(None) if is_new => Box::pin(self.check_creatable(path)).await,
            Ok(original) => Box::pin(self.check_publishable(path, original.as_ref())).await,
            Err(failure) => Err(failure),
        };
        result.err().map(|failure| self.run.message(failure)).transpose()
    }

    /// Fails if the item at a path must not be created with its folder's permissions. Without
    /// `sync_permissions`, an administrator decides on an item that the source had, unless it is
    /// known to have been open there.
    pub(in crate::run) async fn check_creatable(&self, path: &str) -> Result<(), Failure> {
        Box::pin(self.check_publishable(path, None)).await?;
        if self.run.permissions.is_none()
            && self.was_at_source(path).await?
            && !Box::pin(self.was_open(path)).await?
        {
            return self.require_release(path).await;
        }
        Ok(())
    }

    /// Keeps an item back as private, unless an administrator has decided to publish it.
    async fn require_release(&self, path: &str) -> Result<(), Failure> {
        let planner = &self.run.planner;
        // Undoing deletions is no decision on the other items.
        let is_decided = planner.mode == RunMode::RejectDeletions
            && (!planner.has_held_deletions || planner.reviewed.restores(path));
        if is_decided || self.is_released(path).await? {
            return Ok(());
        }
        Err(self.keep_back(path, KeptBackReason::Private, UNKNOWN))
    }

    /// Returns whether an item's present ACL may keep it back, although the pass began without it.
    pub(in crate::run) fn is_restricted_by(
        &self,
        item: &TargetItem,
        now: Option<ImportedAcl>,
    ) -> bool {
        now.filter(|now| Some(now) != item.acl.as_ref()).is_some_and(|now| {
            match &self.run.permissions {
                Some(all) => {
                    now != stored::INHERITED && !lock(&all.state).replaced.contains(&item.id)
                }
                None => stored::restricts(&now),
            }
        })
    }

    /// Includes the connector's earlier sources and targets.
    pub(super) async fn was_at_source(&self, path: &str) -> Result<bool, Failure> {
        let Some(item) = self.snapshot.items.get(path) else { return Ok(false) };
        if item.is_imported || self.record(path).is_some() || self.successors.contains(&item.id) {
            return Ok(true);
        }
        let (run, key) = (self.run, (self.run.view.tenant, item.id));
        let read = run.ops().read_local(move |tables| {
            let mut marks = table::get::<PublishedItems>(tables, &key)?.unwrap_or_default();
            // Feature level 4 recorded only authors.
            marks.extend(table::get::<AuthoredItems>(tables, &key)?.map(|row| row.connector));
            Ok(marks)
        });
        Ok(read.await?.contains(&run.view.id))
    }

    /// Fails if writing the item at a path could give it more readers than it has in the share. A
    /// conflict copy gets the permissions of its `original`.
    pub(in crate::run) async fn check_publishable(
        &self,
        path: &str,
        original: Option<&Entry>,
    ) -> Result<(), Failure> {
        let items = &self.snapshot.items;
        let own = |at: &str| items.get(at).and_then(stored::own_acl);
        let restricted_at =
            |at: &str| self.keep_back(path, KeptBackReason::Restricted, &describe_restriction(at));
        let retention = items.get(path).and_then(stored::retention);
        if retention.is_some_and(|entry| entry.permissions.contains(Permission::Read)) {
            return Err(restricted_at(path));
        }
        let Some(permissions) = &self.run.permissions else {
            let found = upwards(path).find(|at| own(at).as_ref().is_some_and(stored::restricts));
            return match (found, original) {
                (Some(at), _) => Err(restricted_at(at)),
                // SharePoint gives a conflict copy its folder's permissions.
                (None, Some(original))
                    if !self.reads_permissions() && self.is_private(path, original).await? =>
                {
                    self.require_release(path).await
                }
                _ => Ok(()),
            };
        };
        let original = original.and(self.originals.get(path)).and_then(Option::as_deref);
        if let Some(at) = self.local_acl_at(original.unwrap_or(path)) {
            return Err(restricted_at(at));
        }
        let Some(acl) = own(path).filter(stored::restricts) else { return Ok(()) };
        let is_wider = match original {
            Some(original) => {
                let [there, here] = [original, path].map(|at| stored::effective(items, at));
                self.run.memberships(permissions).await?.gains(&there, &here, Rights::READ)
            }
            None if self.entry(path).is_ok() => false,
            None => {
                let id = self.item(path)?.id;
                self.was_private(id, self.parent(path)?.parent).await?
                    || self.has_link_mark(id).await?
                    || self.is_folder_wider(permissions, path, acl.inherits).await?
            }
        };
        if is_wider && !self.is_released(path).await? {
            return Err(self.keep_back(path, KeptBackReason::MoreReaders, WIDER));
        }
        Ok(())
    }

    /// Returns whether an item that the source has just lost would gain readers by returning now.
    pub(in crate::run) async fn is_private_copy(&self, path: &str) -> Result<bool, Stop> {
        let acl = self.snapshot.items.get(path).and_then(stored::own_acl).filter(stored::restricts);
        let Some((permissions, acl)) = self.run.permissions.as_ref().zip(acl) else {
            return Ok(false);
        };
        match self.is_folder_wider(permissions, path, acl.inherits).await {
            Err(Failure::Stop(stop)) => Err(stop),
            result => Ok(result.unwrap_or(true)),
        }
    }

    /// An item has the mark if it left out a reader whom its linked folder has lost since.
    async fn has_link_mark(&self, item: ItemId) -> Result<bool, Stop> {
        let key = (self.run.view.tenant, Target::Item(item));
        let entries = self.run.ops().read_local(move |tables| table::get::<Acls>(tables, &key));
        Ok(entries.await?.unwrap_or_default().iter().any(table::acl::Entry::is_link_mark))
    }

    /// Decides for an imported item that the source has lost.
    async fn is_folder_wider(
        &self,
        permissions: &Permissions,
        path: &str,
        inherits: bool,
    ) -> Result<bool, Failure> {
        // In a dry run, its own folder may not exist yet.
        let folder = upwards(split(path).0).find(|at| self.entry(at).is_ok()).unwrap_or("");
        let Some(mut acl) = self.run.folder_acl(permissions, folder).await? else {
            return Ok(true);
        };
        let passes_on = acl.entries.iter().any(|entry| entry.children);
        // Its own ACL may have excluded users who are not mapped.
        if passes_on
            && !inherits
            && self.snapshot.items.contains_key(folder)
            && !Box::pin(self.names_readers_of(permissions, folder, path)).await?
        {
            return Ok(true);
        }
        acl.entries.retain(|entry| entry.allow || entry.children);
        acl.entries.iter_mut().for_each(|entry| entry.this = true);
        if !passes_on && self.run.checks_traversal() {
            // The server's creation mode decides, and SMB does not show it.
            let (principal, rights) = (Trustee::Everyone, Rights(Rights::READ));
            let entry = AclEntry { principal, allow: true, rights, this: true, children: false };
            acl.entries.push(entry);
        }
        let users = self.run.memberships(permissions).await?;
        let there = self.run.gate(permissions, folder).await?.limit(acl, users);
        Ok(users.gains(&there, &stored::effective(&self.snapshot.items, path), Rights::READ))
    }
}

fn describe_restriction(path: &str) -> String {
    format!(
        "It is kept back, because '{path}' has its own permissions in ScaiDrive, which the source \
         would not enforce. To publish it, remove them and turn inheritance on."
    )
}
