//! Undoes a user's change that the source refuses or does not permit, and notifies that user. With
//! imported permissions, the source has the last word, and the share shows its decision.

use api_connectors_source::{EntryKind, ErrorKind, Rights, SourceError};
use api_ops::meta::command::ParentRef;
use api_ops::meta::command::connector::{
    ChangeAction, ConnectorChange, ImportedAcl, ImportedEntry, ReportRefusal,
};
use api_ops::meta::table::acl::{AppliesTo, Effect, Target, Trustee};
use api_ops::meta::table::connector::{Direction, SourceStamp, SyncRecord};
use api_ops::meta::table::item::{ItemId, Parent};
use api_sync_core::split;
use node_base::{Name, NamePolicy, PermissionSet, UserId};

use super::actors::Action;
use super::authorization::{Authorizer, UserChange};
use super::error::{Failure, Stop};
use super::pass::Pass;
use super::permissions::upwards;
use crate::lock;

const NOT_PUBLISHED: &str = "It stays in ScaiDrive, because the user who put it there may not \
                             create items in its folder at the source.";
const NOT_MOVED_BACK: &str = "The user who moved it may not do so at the source, and its old place \
                              is taken or deleted. Move it back in ScaiDrive.";

fn describe(verb: &str, path: &str, error: &SourceError) -> String {
    format!(
        "The connected server refused to {verb} '{}', so it is back: {error}. Do it \
         on the server, or ask its administrator.",
        split(path).1
    )
}

fn describe_copy(name: &str) -> String {
    format!("Your work is in '{name}', which is private to you and not on the server.")
}

/// Returns the ACL of refused work. Its folder may have readers whom the user did not intend.
fn private_acl(user: UserId) -> ImportedAcl {
    let entry = ImportedEntry {
        layer: 0,
        effect: Effect::Allow,
        trustee: Trustee::User(user),
        applies_to: AppliesTo::ThisAndChildren,
        permissions: PermissionSet::from_bits(Rights::EDIT).expect("they are our own bits"),
    };
    ImportedAcl { inherits: false, entries: vec![entry] }
}

impl Pass<'_> {
    pub(super) fn undoes_changes(&self) -> bool {
        self.run.permissions.is_some()
            && self.run.planner.direction == Direction::Both
            && self.run.planner.lists_kept_back
    }

    /// Returns whether an error is the source's decision, which another attempt would repeat.
    pub(super) fn is_refusal(&self, error: &SourceError) -> bool {
        error.kind == ErrorKind::AccessDenied && self.undoes_changes()
    }

    async fn user_of(
        &self,
        item: ItemId,
        action: Action,
        path: &str,
    ) -> Result<Option<UserId>, Stop> {
        let change = UserChange { item, action, recorded: path, path };
        Ok(self.find_actors(&[change]).await?.pop().flatten().map(|actor| actor.user))
    }

    async fn notify(&self, user: Option<UserId>, target: Target, answer: &str) -> Result<(), Stop> {
        let Some(user) = user else { return Ok(()) };
        let report = ReportRefusal { run: self.run.lease, user, target, answer: answer.to_owned() };
        Ok(self.run.ops().propose_as_node(report).await?)
    }

    fn folder_target(&self, folder: Parent) -> Target {
        folder.map_or(Target::Share(self.run.view.row.share), |id| Target::Item(ItemId::Folder(id)))
    }

    /// Takes an item out of the trash, or else drops its record, so that it is imported again.
    /// Returns whether it was restored.
    async fn restore_or_forget(&self, item: ItemId, may_restore: bool) -> Result<bool, Failure> {
        let restore = vec![ConnectorChange::from(ChangeAction::Restore(item))];
        if may_restore && self.run.commit_all(restore).await?.is_empty() {
            return Ok(true);
        }
        self.commit_one(ChangeAction::Forget(item).into()).await.map(|_| false)
    }

    async fn move_back(&self, item: ItemId, record: &SyncRecord) -> Result<(), Failure> {
        let to = ParentRef { share: self.run.view.row.share, parent: record.parent };
        let action = ChangeAction::Move { item, to, name: record.name.clone() };
        self.commit_one(action.into()).await.map(drop)
    }

    /// Returns the name of an item that holds refused work.
    fn refused_name(&self, path: &str) -> Result<String, Failure> {
        let name = Name::new(split(path).1, NamePolicy::Any);
        let name = name.map_err(|error| Failure::Path(error.to_string()))?;
        Ok(name.marked(&self.run.planner.mark.replacen("conflict", "refused", 1)).to_string())
    }

    /// Gives the user a copy of an edited file in `folder`, and has the next pass import the
    /// source's content again. That drops the content tag, which could identify a moved file with
    /// a `new_id`. Returns the copy and its name.
    async fn set_edit_aside(
        &self,
        change: UserChange<'_>,
        user: UserId,
        folder: Parent,
        new_id: Option<u64>,
    ) -> Result<(ItemId, String), Failure> {
        let (item, name) = (change.item, self.refused_name(change.path)?);
        let version = self.item(change.path)?.file.as_ref().map(|file| file.version_id);
        let to = ParentRef { share: self.run.view.row.share, parent: folder };
        let action = ChangeAction::CopyForUser { item, user, to, name: name.clone() };
        let acl = Some(private_acl(user));
        let copy = self.commit_one(ConnectorChange { acl, ..action.into() }).await?;
        let record = self.snapshot.records.get(change.recorded).map(|(_, record)| {
            let source =
                SourceStamp { id: new_id.unwrap_or(record.source.id), tag: 0, ..record.source };
            SyncRecord { source, version, sha256: None, conflict: None, ..record.clone() }
        });
        self.commit_one(ConnectorChange { record, ..ChangeAction::Keep(item).into() }).await?;
        Ok((copy, name))
    }

    /// Makes a new item private, which keeps it back, and moves it to `folder` if its own is closed
    /// to the user. Returns its name, or `None` if it is kept back already.
    async fn set_creation_aside(
        &self,
        change: UserChange<'_>,
        user: UserId,
        folder: Parent,
    ) -> Result<Option<String>, Failure> {
        let (item, stays) = (self.item(change.path)?, change.action == Action::Create(folder));
        if item.is_imported {
            return Err(Failure::Path(NOT_PUBLISHED.to_owned()));
        }
        if stays && self.local_acl_at(change.path).is_some() {
            return Ok(None);
        }
        let (action, name) = if stays {
            (ChangeAction::Keep(item.id), split(change.path).1.to_owned())
        } else {
            let to = ParentRef { share: self.run.view.row.share, parent: folder };
            let name = self.refused_name(change.path)?;
            (ChangeAction::Move { item: item.id, to, name: name.clone() }, name)
        };
        self.commit_one(ConnectorChange { acl: Some(private_acl(user)), ..action.into() }).await?;
        Ok(Some(name))
    }

    /// Undoes a change that its user may not make at the source. Returns whether the share has
    /// changed. The notice is about what the user can still read, or it would not be shown.
    pub(super) async fn undo_forbidden(
        &self,
        authorizer: &Authorizer<'_>,
        change: UserChange<'_>,
        user: UserId,
    ) -> Result<bool, Failure> {
        let UserChange { item, action, recorded, path } = change;
        let is_new = matches!(action, Action::Create(_));
        let from = if is_new { recorded } else { split(recorded).0 };
        let folder = Box::pin(authorizer.readable_folder(user, from)).await?;
        let undone = || "Your change was undone.".to_owned();
        let (verb, target, outcome) = match action {
            Action::Delete => {
                self.restore_or_forget(item, true).await?;
                ("delete", self.folder_target(folder), undone())
            }
            Action::Move => {
                match self.move_back(item, &self.snapshot.records[recorded].1).await {
                    Err(Failure::Path(_)) => return Err(Failure::Path(NOT_MOVED_BACK.to_owned())),
                    result => result?,
                }
                ("move", self.folder_target(folder), undone())
            }
            Action::Edit(_) => {
                let new_id = authorizer.source_id(recorded);
                let (copy, name) =
                    Box::pin(self.set_edit_aside(change, user, folder, new_id)).await?;
                ("change", Target::Item(copy), describe_copy(&name))
            }
            Action::Create(_) => match self.set_creation_aside(change, user, folder).await? {
                Some(name) => ("create", Target::Item(item), describe_copy(&name)),
                None => return Ok(false),
            },
        };
        // The item's ACL in the share is outdated, also if no step touches it.
        self.run.permissions.iter().for_each(|all| all.note_moved(recorded, EntryKind::File));
        let known_path = if is_new { path } else { recorded };
        let answer = format!(
            "The permissions on the connected server do not let you {verb} '{}'. {outcome} Ask the \
             server's administrator for access.",
            split(known_path).1
        );
        self.notify(Some(user), target, &answer).await?;
        let message = format!("A user may not {verb} it at the source, so the change was undone.");
        lock(&self.run.errors).insert(known_path.to_owned(), message);
        Ok(true)
    }

    /// Restores a file from the trash. Anything else is imported again, because a restored folder
    /// would bring back contents that the source has let go.
    pub(super) async fn undo_deletion(
        &self,
        path: &str,
        error: SourceError,
    ) -> Result<(), Failure> {
        let record = self.snapshot.records.get(path);
        // What a retention policy has deleted stays deleted.
        let Some((item, _)) = record.filter(|(id, _)| !self.snapshot.expired.contains(id)) else {
            return Err(error.into());
        };
        let user = self.user_of(*item, Action::Delete, path).await?;
        let mut target = Target::Item(*item);
        if !self.restore_or_forget(*item, matches!(item, ItemId::File(_))).await? {
            let mut above = upwards(split(path).0).chain([""]);
            let folder = above.find_map(|at| lock(&self.folders).get(at).copied()).flatten();
            target = self.folder_target(folder);
        }
        let answer = describe("delete", path, &error);
        self.notify(user, target, &answer).await?;
        lock(&self.run.errors).insert(path.to_owned(), answer);
        Ok(())
    }

    /// Moves an item back to `path`, where the source still has it. Returns the message to report.
    pub(super) async fn undo_move(
        &self,
        item: ItemId,
        path: &str,
        error: SourceError,
    ) -> Result<String, Failure> {
        let record = self.snapshot.stored.iter().find(|(id, _)| *id == item);
        let (Some((_, record)), Ok(entry)) = (record, self.entry(path)) else {
            return Err(error.into());
        };
        let user = self.user_of(item, Action::Move, path).await?;
        match self.move_back(item, record).await {
            Ok(()) => self.run.permissions.iter().for_each(|all| all.note_moved(path, entry.kind)),
            Err(stop @ Failure::Stop(_)) => return Err(stop),
            Err(_) => return Err(error.into()),
        }
        let answer = describe("move", path, &error);
        self.notify(user, Target::Item(item), &answer).await?;
        Ok(answer)
    }

    /// Sets aside an edit that the server has refused, or fails with its answer.
    pub(super) async fn undo_edit(&self, path: &str, error: SourceError) -> Result<(), Failure> {
        let item = self.item(path)?;
        let (Some(file), Some(_)) = (&item.file, self.record(path)) else {
            return Err(error.into());
        };
        let action = Action::Edit(file.version);
        let Some(user) = self.user_of(item.id, action, path).await? else {
            return Err(error.into());
        };
        let change = UserChange { item: item.id, action, recorded: path, path };
        let folder = self.parent(path)?.parent;
        let (copy, name) = match Box::pin(self.set_edit_aside(change, user, folder, None)).await {
            Err(Failure::Path(_)) => return Err(error.into()),
            result => result?,
        };
        let answer = format!("{} {}", describe("change", path, &error), describe_copy(&name));
        self.notify(Some(user), Target::Item(copy), &answer).await?;
        lock(&self.run.errors).insert(path.to_owned(), answer);
        Ok(())
    }
}
