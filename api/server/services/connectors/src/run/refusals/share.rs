//! The commits that take a refused change back in the share. They read the pass's snapshot, and
//! change none of its state.

use std::collections::BTreeSet;

use api_connectors_source::Rights;
use api_ops::meta::command::ParentRef;
use api_ops::meta::command::connector::{
    ChangeAction, ConnectorChange, ImportedAcl, ImportedEntry,
};
use api_ops::meta::table::acl::{AppliesTo, Effect, Target, Trustee};
use api_ops::meta::table::connector::{SourceStamp, SyncRecord};
use api_ops::meta::table::item::{ItemId, Parent};
use api_sync_core::split;
use node_base::{Name, NamePolicy, PermissionSet, UserId};

use super::report::{Notice, UNDONE, describe_copy};
use crate::run::actors::{Action, Actor};
use crate::run::authorization::UserChange;
use crate::run::error::Failure;
use crate::run::pass::Pass;

const NOT_PUBLISHED: &str = "It stays in ScaiDrive, because the user who put it there may not \
                             create items in its folder at the source.";

/// Returns the ACL of refused work. Its folder may have readers whom the user did not intend.
fn private_acl(users: impl IntoIterator<Item = UserId>) -> ImportedAcl {
    let entry = |user| ImportedEntry {
        layer: 0,
        effect: Effect::Allow,
        trustee: Trustee::User(user),
        applies_to: AppliesTo::ThisAndChildren,
        permissions: PermissionSet::from_bits(Rights::EDIT).expect("they are our own bits"),
    };
    ImportedAcl {
        inherits: false,
        entries: BTreeSet::from_iter(users).into_iter().map(entry).collect(),
    }
}

impl Pass<'_> {
    /// Takes an item out of the trash, or else drops its record, so that it is imported again.
    /// Returns whether it was restored.
    pub(super) async fn restore_or_forget(
        &self,
        item: ItemId,
        may_restore: bool,
    ) -> Result<bool, Failure> {
        let restore = vec![ConnectorChange::from(ChangeAction::Restore(item))];
        if may_restore && self.run.commit_all(restore).await?.is_empty() {
            return Ok(true);
        }
        self.commit_one(ChangeAction::Forget(item).into()).await.map(|_| false)
    }

    pub(super) async fn move_back(&self, item: ItemId, record: &SyncRecord) -> Result<(), Failure> {
        let to = ParentRef { share: self.run.view.row.share, parent: record.parent };
        let action = ChangeAction::Move { item, to, name: record.name.clone() };
        self.commit_one(action.into()).await.map(drop)
    }

    /// Returns the name of an item that holds refused work. `earlier` copies of it have others.
    fn refused_name(&self, path: &str, earlier: usize) -> Result<String, Failure> {
        let name = Name::new(split(path).1, NamePolicy::Any);
        let name = name.map_err(|error| Failure::Path(error.to_string()))?;
        let mut mark = self.run.planner.mark.replacen("conflict", "refused", 1);
        if earlier > 0 {
            mark = format!("{} {})", mark.trim_end_matches(')'), earlier + 1);
        }
        Ok(name.marked(&mark).to_string())
    }

    /// Gives each editor a copy of their last version in their folder, and has the next pass import
    /// the source's content again. That drops the content tag, which could identify a moved file
    /// with a `new_id`.
    pub(super) async fn set_edit_aside(
        &self,
        change: UserChange<'_>,
        editors: &[(Actor, Parent)],
        new_id: Option<u64>,
    ) -> Result<Vec<Notice>, Failure> {
        let (item, file) = (change.item, self.item(change.path)?.file.as_ref());
        let mut outcomes = Vec::new();
        for &(Actor { user, version, .. }, folder) in editors {
            let to = ParentRef { share: self.run.view.row.share, parent: folder };
            let name = self.refused_name(change.path, outcomes.len())?;
            let described = describe_copy(&name);
            let earlier = version.filter(|number| change.action != Action::Edit(*number));
            let undone = (user, self.folder_target(folder), UNDONE.to_owned());
            let action = match earlier {
                None => ChangeAction::CopyForUser { item, user, to, name },
                Some(version) if self.run.planner.has_editors => {
                    ChangeAction::CopyVersionForUser { item, version, user, to, name }
                }
                Some(_) => {
                    outcomes.push(undone);
                    continue;
                }
            };
            let copy = ConnectorChange { acl: Some(private_acl([user])), ..action.into() };
            outcomes.push(match self.commit_one(copy).await {
                // The version may have been deleted.
                Err(Failure::Path(_)) if earlier.is_some() => undone,
                result => (user, Target::Item(result?), described),
            });
        }
        let version = file.map(|file| file.version_id);
        let record = self.snapshot.records.get(change.recorded).map(|(_, record)| {
            let source =
                SourceStamp { id: new_id.unwrap_or(record.source.id), tag: 0, ..record.source };
            SyncRecord { source, version, sha256: None, conflict: None, ..record.clone() }
        });
        self.commit_one(ConnectorChange { record, ..ChangeAction::Keep(item).into() }).await?;
        Ok(outcomes)
    }

    /// Makes a new item private to its writers, which keeps it back. With a `folder`, it moves
    /// there. Returns its name, or `None` if it is kept back already.
    pub(super) async fn set_creation_aside(
        &self,
        path: &str,
        writers: Vec<UserId>,
        folder: Option<Parent>,
    ) -> Result<Option<String>, Failure> {
        let item = self.item(path)?;
        if item.is_imported {
            return Err(Failure::Path(NOT_PUBLISHED.to_owned()));
        }
        let (action, name) = match folder {
            None if self.local_acl_at(path).is_some() => return Ok(None),
            None => (ChangeAction::Keep(item.id), split(path).1.to_owned()),
            Some(parent) => {
                let to = ParentRef { share: self.run.view.row.share, parent };
                let name = self.refused_name(path, 0)?;
                (ChangeAction::Move { item: item.id, to, name: name.clone() }, name)
            }
        };
        let acl = Some(private_acl(writers));
        self.commit_one(ConnectorChange { acl, ..action.into() }).await?;
        Ok(Some(name))
    }
}
