//! Undoes a user's change that the source refuses or does not permit, and notifies that user. With
//! imported permissions, the source has the last word, and the share shows its decision.

use std::collections::BTreeSet;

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

use super::actors::{Action, Actor};
use super::authorization::{Authorizer, UserChange};
use super::error::{Failure, Stop};
use super::pass::Pass;
use super::permissions::upwards;
use crate::lock;

const NOT_PUBLISHED: &str = "It stays in ScaiDrive, because the user who put it there may not \
                             create items in its folder at the source.";
const NOT_MOVED_BACK: &str = "The user who moved it may not do so at the source, and its old place \
                              is taken or deleted. Move it back in ScaiDrive.";
const UNDONE: &str = "Your change was undone.";

fn explain((verb, name): (&str, &str), is_refused: bool, outcome: &str) -> String {
    match is_refused {
        true => format!(
            "The permissions on the connected server do not let you {verb} '{name}'. {outcome} Ask \
             the server's administrator for access."
        ),
        false => format!(
            "Another user has also changed '{name}', and may not {verb} it on the connected \
             server. {outcome}"
        ),
    }
}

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

/// Where a user finds what became of their change, and the sentence that says so.
type Outcome = (UserId, Target, String);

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
    pub(super) fn undoes_changes(&self) -> bool {
        self.run.permissions.is_some() && self.run.planner.direction == Direction::Both
    }

    /// Returns whether an error is the source's decision, which another attempt would repeat.
    pub(super) fn is_refusal(&self, error: &SourceError) -> bool {
        error.kind == ErrorKind::AccessDenied && self.undoes_changes()
    }

    async fn actors_of(
        &self,
        item: ItemId,
        action: Action,
        path: &str,
    ) -> Result<Vec<Actor>, Stop> {
        let change = UserChange { item, action, recorded: path, path };
        Ok(self.find_actors(&[change]).await?.pop().unwrap_or_default())
    }

    async fn user_of(
        &self,
        item: ItemId,
        action: Action,
        path: &str,
    ) -> Result<Option<UserId>, Stop> {
        Ok(self.actors_of(item, action, path).await?.first().map(|actor| actor.user))
    }

    async fn notify(&self, user: Option<UserId>, target: Target, answer: &str) -> Result<(), Stop> {
        let Some(user) = user else { return Ok(()) };
        let report = ReportRefusal { run: self.run.lease, user, target, answer: answer.to_owned() };
        Ok(self.run.ops().propose_as_node(report).await?)
    }

    pub(super) fn folder_target(&self, folder: Parent) -> Target {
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
    async fn set_edit_aside(
        &self,
        change: UserChange<'_>,
        editors: &[(Actor, Parent)],
        new_id: Option<u64>,
    ) -> Result<Vec<Outcome>, Failure> {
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
    async fn set_creation_aside(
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

    /// Undoes a change that the `refused` among its users may not make at the source. Returns
    /// whether the share has changed. A notice is about what its user can still read, or it would
    /// not be shown.
    pub(super) async fn undo_forbidden(
        &self,
        authorizer: &Authorizer<'_>,
        change: UserChange<'_>,
        actors: &[Actor],
        refused: &[UserId],
    ) -> Result<bool, Failure> {
        let UserChange { item, action, recorded, path } = change;
        let is_new = matches!(action, Action::Create(_));
        let from = if is_new { recorded } else { split(recorded).0 };
        let mut users = Vec::new();
        for actor in actors.iter().filter(|actor| !actor.is_deleted) {
            users.push((*actor, Box::pin(authorizer.readable_folder(actor.user, from)).await?));
        }
        let undone = |&(actor, folder): &(Actor, Parent)| {
            (actor.user, self.folder_target(folder), UNDONE.to_owned())
        };
        let (verb, outcomes): (_, Vec<Outcome>) = match action {
            Action::Delete => {
                self.restore_or_forget(item, true).await?;
                ("delete", users.iter().map(undone).collect())
            }
            Action::Move => {
                match self.move_back(item, &self.snapshot.records[recorded].1).await {
                    Err(Failure::Path(_)) => return Err(Failure::Path(NOT_MOVED_BACK.to_owned())),
                    result => result?,
                }
                ("move", users.iter().map(undone).collect())
            }
            Action::Edit(_) => {
                let new_id = authorizer.source_id(recorded);
                ("change", Box::pin(self.set_edit_aside(change, &users, new_id)).await?)
            }
            Action::Create(_) => {
                // It leaves a folder that is closed to a refused user.
                let folder = users.iter().filter(|(actor, _)| refused.contains(&actor.user));
                let folder = folder.map(|it| it.1).find(|it| !authorizer.is_at(*it, recorded));
                let writers = Vec::from_iter(users.iter().map(|(actor, _)| actor.user));
                let name = self.set_creation_aside(path, writers.clone(), folder).await?;
                let Some(name) = name else { return Ok(false) };
                let outcome = |user| (user, Target::Item(item), describe_copy(&name));
                ("create", writers.into_iter().map(outcome).collect())
            }
        };
        // The item's ACL in the share is outdated, also if no step touches it.
        self.run.permissions.iter().for_each(|all| all.note_moved(recorded, EntryKind::File));
        let known_path = if is_new { path } else { recorded };
        for (user, target, outcome) in outcomes {
            let answer = explain((verb, split(known_path).1), refused.contains(&user), &outcome);
            self.notify(Some(user), target, &answer).await?;
        }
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
        let actors = self.actors_of(item.id, action, path).await?;
        if actors.is_empty() {
            return Err(error.into());
        }
        let change = UserChange { item: item.id, action, recorded: path, path };
        let folder = self.parent(path)?.parent;
        let editors = actors.into_iter().filter(|actor| !actor.is_deleted);
        let editors = Vec::from_iter(editors.map(|actor| (actor, folder)));
        let outcomes = match Box::pin(self.set_edit_aside(change, &editors, None)).await {
            Err(Failure::Path(_)) => return Err(error.into()),
            result => result?,
        };
        let answer = describe("change", path, &error);
        for (user, target, outcome) in outcomes {
            self.notify(Some(user), target, &format!("{answer} {outcome}")).await?;
        }
        lock(&self.run.errors).insert(path.to_owned(), answer);
        Ok(())
    }
}
