//! Executes a pass of moves. Each builds on those before it, so the pass ends at a failure.

use std::collections::{BTreeMap, BTreeSet};

use api_ops::OpError;
use api_ops::meta::command::connector::{ChangeAction, ConnectorChange};
use api_ops::meta::table::connector::{RunCounts, SyncRecord};
use api_ops::meta::table::item::ItemId;
use api_sync_core::{Arrangement, Step, split};

use super::error::{Failure, Stop};
use super::pass::{NO_FOLDER, Pass};
use super::records;
use super::source_tree::inside;
use crate::lock;

const MOVED: RunCounts =
    RunCounts { pulled: 0, pushed: 0, moved: 1, deleted: 0, conflicts: 0, bytes: 0 };

fn parse_id(text: &str) -> Option<ItemId> {
    text.parse().map(ItemId::File).or_else(|_| text.parse().map(ItemId::Folder)).ok()
}

impl Pass<'_> {
    /// Adds the items whose move fails to `stuck`, so that later passes leave them alone.
    pub(super) async fn move_items(
        &self,
        moves: Arrangement,
        stuck: &mut BTreeSet<String>,
    ) -> Result<(), Stop> {
        let Arrangement { steps, owners, .. } = moves;
        let forbidden = steps.iter().position(|step| !self.run.planner.allows(step));
        let taken = "It was renamed, but the other side has another item of this name. Rename one.";
        let mut failed = forbidden.map(|at| (at, Failure::Path(taken.to_owned())));
        if let Some(permissions) = &self.run.permissions {
            permissions.forget_paths();
        }
        let mut records: BTreeMap<ItemId, &SyncRecord> = BTreeMap::new();
        for (id, record) in &self.snapshot.stored {
            records.insert(*id, record);
        }
        for (at, step) in steps.iter().enumerate() {
            if failed.is_some() {
                break;
            }
            failed = Box::pin(self.move_item(step, &records)).await.err().map(|error| (at, error));
        }
        let Some((at, failure)) = failed else { return Ok(()) };
        let message = self.run.message(failure)?;
        let (path, before) = (failed_path(&steps[at]), stuck.len());
        stuck.extend(owners[at].iter().cloned());
        if stuck.len() == before {
            return Err(Stop::Failed(format!("Moving '{path}' failed. {message}")));
        }
        let mut errors = lock(&self.run.errors);
        errors.insert(path.to_owned(), message);
        // Later passes skip the items that were to move into this folder, and their edits.
        for step in &steps[at..] {
            if let (Step::MakeLocalFolder { .. }, Step::MoveLocal { to, .. }) = (&steps[at], step)
                && inside(path).contains(to)
            {
                errors.insert(to.clone(), NO_FOLDER.to_owned());
            }
        }
        Ok(())
    }

    async fn move_item(
        &self,
        step: &Step,
        records: &BTreeMap<ItemId, &SyncRecord>,
    ) -> Result<(), Failure> {
        match step {
            Step::MakeLocalFolder { path, .. } => {
                Box::pin(self.recheck_rights(None, &[path])).await?;
                let authored = self.create_at_source(path).await?;
                self.run.commit_all(authored.into_iter().map(Into::into).collect()).await?;
            }
            Step::MakeRemoteFolder { path } => {
                let name = split(path).1.to_owned();
                let action = ChangeAction::CreateFolder { parent: self.parent(path)?, name };
                let acl = Box::pin(self.standalone_acl(path, None)).await?;
                let item = self.commit_one(ConnectorChange { acl, ..action.into() }).await?;
                self.note_folder(path, item);
            }
            Step::MoveLocal { from, to, id, .. } => {
                Box::pin(self.move_at_source(parse_id(id), from, to)).await?;
                if let Some(item) = parse_id(id) {
                    let change =
                        ConnectorChange { counts: MOVED, ..ChangeAction::Keep(item).into() };
                    self.commit_one(change).await?;
                }
            }
            Step::MoveRemote { from, to, id, .. } => {
                let unknown = || Failure::Path("The item is no longer in ScaiDrive.".to_owned());
                let item = parse_id(id).ok_or_else(unknown)?;
                let (parent, name) = (self.parent(to)?, split(to).1.to_owned());
                // At the source, a moved item keeps its permissions. Here it would inherit others.
                let mut acl = None;
                if let Some(record) = records.get(&item)
                    && !record.is_exported
                    && record.parent != parent.parent
                {
                    acl = Box::pin(self.standalone_acl(to, Some(record.source.id))).await?;
                }
                let action = ChangeAction::Move { item, to: parent, name };
                self.commit_one(ConnectorChange { acl, counts: MOVED, ..action.into() }).await?;
                api_sync_core::rename(&mut lock(&self.folders), from, to);
            }
            Step::Rebase { paths } => {
                let snapshot = &self.snapshot;
                let wanted = records::rebase(&snapshot.records, paths);
                let changes = records::differences(snapshot.root, &snapshot.stored, &wanted);
                self.run.commit_all(changes).await?;
            }
            _ => {}
        }
        Ok(())
    }

    async fn move_at_source(
        &self,
        item: Option<ItemId>,
        from: &str,
        to: &str,
    ) -> Result<(), Failure> {
        let (entry, target) = (self.entry(from)?, self.source_path(to)?);
        Box::pin(self.recheck_rights(item, &[from, split(to).0])).await?;
        match (self.run.source.rename(&entry, &target).await, item) {
            (Ok(renamed), _) => lock(&self.run.tree).rename(from, to, renamed),
            (Err(error), Some(item)) if self.is_refusal(&error) => {
                return Err(Failure::Path(self.undo_move(item, from, error).await?));
            }
            (Err(error), _) => return Err(error.into()),
        }
        lock(&self.run.approvals).follow_move(from, to, self.run.checks_traversal());
        if let Some(permissions) = self.run.permissions.as_ref()
            && split(from).0 != split(to).0
        {
            permissions.note_moved(to, entry.kind);
        }
        Ok(())
    }

    pub(super) async fn commit_one(&self, change: ConnectorChange) -> Result<ItemId, Failure> {
        let result = self.run.session.apply(vec![change.into()]).await?.pop();
        Ok(result.ok_or(OpError::Unknown)?.map_err(OpError::from)?.item)
    }
}

fn failed_path(step: &Step) -> &str {
    match step {
        Step::MoveLocal { from, .. } => from,
        other => other.path(),
    }
}
