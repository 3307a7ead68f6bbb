//! Undoes a user's deletion or move that the source refuses, and notifies that user. With imported
//! permissions, the source has the last word, and the share shows its decision.

use api_connectors_source::{ErrorKind, SourceError};
use api_ops::meta::chain::Chain;
use api_ops::meta::command::ParentRef;
use api_ops::meta::command::connector::{ChangeAction, ConnectorChange, ReportRefusal};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::change::{ChangeKind, Changes};
use api_ops::meta::table::connector::Direction;
use api_ops::meta::table::item::{ItemId, ItemState};
use api_ops::meta::{Reader, TableError, table};
use api_sync_core::split;
use node_base::{ShareId, TenantId, UserId};

use super::error::{Failure, Stop};
use super::pass::Pass;
use crate::lock;

/// The most entries of the change feed that are searched for the user who moved an item.
const SEARCHED_CHANGES_MAX: usize = 10_000;

/// Returns the user who has deleted or last moved an item.
fn find_user(
    tables: &dyn Reader,
    (tenant, share): (TenantId, ShareId),
    item: ItemId,
) -> Result<Option<UserId>, TableError> {
    for (_, at) in Chain::of(tables, tenant, item)?.iter().flat_map(|chain| &chain.items) {
        if let ItemState::Trashed(trashed) = at.state {
            return Ok(Some(trashed.by));
        }
    }
    let changes =
        table::range::read::<Changes>(tables, &(tenant, share), None, true, SEARCHED_CHANGES_MAX)?;
    let kinds = [ChangeKind::Moved, ChangeKind::Renamed, ChangeKind::Deleted];
    let mut changes = changes.into_iter().map(|(_, change)| change);
    let last = changes.find(|it| it.target == Target::Item(item) && kinds.contains(&it.kind));
    Ok(last.and_then(|change| change.by))
}

fn describe(verb: &str, path: &str, error: &SourceError) -> String {
    format!(
        "The connected server refused to {verb} '{}', so it is back: {error}. Do it \
         on the server, or ask its administrator.",
        split(path).1
    )
}

impl Pass<'_> {
    /// Returns whether an error is the source's decision, which another attempt would repeat.
    pub(super) fn is_refusal(&self, error: &SourceError) -> bool {
        error.kind == ErrorKind::AccessDenied
            && self.run.permissions.is_some()
            && self.run.planner.direction == Direction::Both
            && self.run.planner.lists_kept_back
    }

    async fn user_of(&self, item: ItemId) -> Result<Option<UserId>, Stop> {
        let share = (self.run.view.tenant, self.run.view.row.share);
        let user = self.run.ops().read_local(move |tables| find_user(tables, share, item)).await?;
        Ok(user.filter(|user| *user != self.run.view.state.account))
    }

    async fn notify(&self, user: Option<UserId>, target: Target, answer: &str) -> Result<(), Stop> {
        let Some(user) = user else { return Ok(()) };
        let report = ReportRefusal { run: self.run.lease, user, target, answer: answer.to_owned() };
        Ok(self.run.ops().propose_as_node(report).await?)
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
        let (user, mut target) = (self.user_of(*item).await?, Target::Item(*item));
        let restore = vec![ConnectorChange::from(ChangeAction::Restore(*item))];
        if matches!(item, ItemId::Folder(_)) || !self.run.commit_all(restore).await?.is_empty() {
            self.commit_one(ChangeAction::Forget(*item).into()).await?;
            let mut above = super::permissions::upwards(split(path).0).chain([""]);
            let folder = above.find_map(|at| lock(&self.folders).get(at).copied()).flatten();
            let root = Target::Share(self.run.view.row.share);
            target = folder.map_or(root, |folder| Target::Item(ItemId::Folder(folder)));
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
        let user = self.user_of(item).await?;
        let to = ParentRef { share: self.run.view.row.share, parent: record.parent };
        let action = ChangeAction::Move { item, to, name: record.name.clone() };
        match self.commit_one(action.into()).await {
            Ok(_) => self.run.permissions.iter().for_each(|all| all.note_moved(path, entry.kind)),
            Err(stop @ Failure::Stop(_)) => return Err(stop),
            Err(_) => return Err(error.into()),
        }
        let answer = describe("move", path, &error);
        self.notify(user, Target::Item(item), &answer).await?;
        Ok(answer)
    }
}
