//! Attributes of files and folders.

use node_base::TenantId;
use raft_meta::command::{FileDestination, ParentRef, attribute};
use raft_meta::outcome::ItemView;
use raft_meta::table::attribute::{AttributePatch, Attributes};
use raft_meta::table::item::ItemId;
use raft_meta::{Actor, Reader, TableError, TypedCommand, query};

use super::{Files, Operation};
use crate::call::{Call, Ops};
use crate::error::OpError;

impl Files<'_> {
    /// Merges a patch into an item's attributes. Requires WRITE.
    pub async fn set_attributes(
        &self,
        item: ItemId,
        patch: AttributePatch,
    ) -> Result<ItemView, OpError> {
        patch.check()?;
        let command = attribute::SetAttributes { item, patch };
        let commit = self.ops.propose_attributes(self.call, command);
        self.with_attributes(self.run(Operation::Update, commit).await?).await
    }

    /// Like [`Self::create_folder`], with attributes in the same commit.
    pub async fn create_folder_with_attributes(
        &self,
        parent: ParentRef,
        name: String,
        patch: AttributePatch,
    ) -> Result<ItemView, OpError> {
        if patch.is_empty() {
            return self.create_folder(parent, name).await;
        }
        patch.check()?;
        let command = attribute::CreateFolder { place: parent, name, patch };
        let commit = self.ops.propose_attributes(self.call, command);
        self.with_attributes(self.run(Operation::CreateFolder, commit).await?).await
    }

    /// Adds the attributes to a view that a command has returned for this call.
    pub async fn with_attributes(&self, mut view: ItemView) -> Result<ItemView, OpError> {
        self.add_attributes(vec![&mut view]).await?;
        Ok(view)
    }

    /// Like [`Self::with_attributes`], for many views. A tenant without attributes pays one seek.
    pub async fn add_attributes(&self, mut views: Vec<&mut ItemView>) -> Result<(), OpError> {
        views.retain(|view| view.item.is_some());
        if views.is_empty() || matches!(self.call.actor, Actor::Link(_)) {
            return Ok(());
        }
        let tenant = self.call.tenant();
        let items: Vec<(ItemId, u64)> =
            views.iter().filter_map(|view| Some((view.id, view.item.as_ref()?.revision))).collect();
        let wanted = items.clone();
        let local = self.ops.read_local(move |tables| read_written(tables, tenant, &wanted));
        let found = match local.await {
            Ok((found, true)) => found,
            // The leader can return an outcome before this node has applied the command.
            _ => {
                let read = move |tables: &dyn Reader| read_written(tables, tenant, &items);
                self.ops.read_linearizable(read).await.map_err(after_commit)?.0
            }
        };
        for (view, attributes) in views.into_iter().zip(found) {
            view.attributes = attributes;
        }
        Ok(())
    }

    /// Returns the refusal that the commit of a write would get for its attributes, so that a
    /// client need not send content in vain. The caller has checked the permission.
    pub(super) async fn check_attributes(
        &self,
        destination: &FileDestination,
        patch: &AttributePatch,
    ) -> Result<(), OpError> {
        let replaced = match *destination {
            FileDestination::Replace { file, .. } => Some(ItemId::File(file)),
            FileDestination::New { .. } => None,
        };
        let tenant = self.call.tenant();
        let current = self.ops.read_local(move |tables| {
            replaced.map(|file| query::attribute::of(tables, tenant, file)).transpose()
        });
        current.await?.unwrap_or_default().patched(patch)?;
        Ok(())
    }
}

impl Ops {
    /// Commits a command that sets attributes, and waits until this node's replica has them,
    /// because they may be the tenant's first.
    pub(crate) async fn propose_attributes<C: TypedCommand>(
        &self,
        call: &Call,
        command: C,
    ) -> Result<C::Output, OpError> {
        let output = self.propose(call, command).await?;
        self.read_linearizable(|_| Ok(())).await.map_err(after_commit)?;
        Ok(output)
    }
}

/// Returns the items' attributes, and whether the replica has each item at its revision.
fn read_written(
    tables: &dyn Reader,
    tenant: TenantId,
    items: &[(ItemId, u64)],
) -> Result<(Vec<Attributes>, bool), TableError> {
    let (mut found, mut is_current) = (Vec::new(), true);
    if query::attribute::is_used(tables, tenant)? {
        for (id, revision) in items {
            is_current &= query::attribute::has_revision(tables, tenant, *id, *revision)?;
            found.push(query::attribute::of(tables, tenant, *id)?);
        }
    }
    Ok((found, is_current))
}

/// A read that fails after the commit must not report that nothing has happened.
fn after_commit(error: OpError) -> OpError {
    if matches!(error, OpError::Unavailable { .. }) { OpError::Unknown } else { error }
}
