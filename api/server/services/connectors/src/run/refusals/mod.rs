//! Undoes a user's change that the source refuses or does not permit, and notifies that user. With
//! imported permissions, the source has the last word, and the share shows its decision.
//!
//! Every undo has three steps. It finds the users, while the change is still the item's latest. It
//! commits the way back ([`share`]). It then reports an [`Undone`], which is the only step that
//! changes the run's state.

mod report;
mod share;

use api_connectors_source::{EntryKind, ErrorKind, SourceError};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::connector::Direction;
use api_ops::meta::table::item::{ItemId, Parent};
use api_sync_core::split;
use node_base::UserId;

use self::report::{Notice, UNDONE, Undone, describe, describe_copy, explain};
use super::actors::{Action, Actor};
use super::authorization::{Authorizer, UserChange};
use super::error::{Failure, Stop};
use super::pass::Pass;
use super::permissions::upwards;
use crate::lock;

const NOT_MOVED_BACK: &str = "The user who moved it may not do so at the source, and its old place \
                              is taken or deleted. Move it back in ScaiDrive.";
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

    pub(super) fn folder_target(&self, folder: Parent) -> Target {
        folder.map_or(Target::Share(self.run.view.row.share), |id| Target::Item(ItemId::Folder(id)))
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
        let (verb, outcomes): (_, Vec<Notice>) = match action {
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
        let known_path = if is_new { path } else { recorded };
        let notice = |(user, target, outcome): Notice| {
            (user, target, explain((verb, split(known_path).1), refused.contains(&user), &outcome))
        };
        let message = format!("A user may not {verb} it at the source, so the change was undone.");
        let undone = Undone {
            outdated: Some((recorded, EntryKind::File)),
            notices: outcomes.into_iter().map(notice).collect(),
            error: Some((known_path, message)),
        };
        undone.report(self.run).await?;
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
        let notices = Vec::from_iter(user.map(|user| (user, target, answer.clone())));
        Ok(Undone { outdated: None, notices, error: Some((path, answer)) }.report(self.run).await?)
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
            Ok(()) => {}
            Err(stop @ Failure::Stop(_)) => return Err(stop),
            Err(_) => return Err(error.into()),
        }
        let answer = describe("move", path, &error);
        let notices = Vec::from_iter(user.map(|user| (user, Target::Item(item), answer.clone())));
        Undone { outdated: Some((path, entry.kind)), notices, error: None }
            .report(self.run)
            .await?;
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
        let notice =
            |(user, target, outcome): Notice| (user, target, format!("{answer} {outcome}"));
        let notices = outcomes.into_iter().map(notice).collect();
        Ok(Undone { outdated: None, notices, error: Some((path, answer)) }.report(self.run).await?)
    }
}
