//! Executes the steps of one plan: folders, transfers and deletions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use api_connectors_source::{Entry, ErrorKind};
use api_ops::limits::BudgetCharge;
use api_ops::meta::command::ParentRef;
use api_ops::meta::command::connector::{CHANGES_MAX, ChangeAction, ConnectorChange};
use api_ops::meta::query::connector::TargetItem;
use api_ops::meta::table::budget::BudgetKind;
use api_ops::meta::table::connector::{Direction, RunCounts, SyncRecord};
use api_ops::meta::table::item::{ItemId, Parent};
use api_sync_core::{Step, split};
use tokio::sync::Semaphore;

use super::Run;
use super::commit::Prepared;
use super::error::{Failure, Stop};
use super::planning::Snapshot;
use super::source_tree::{inside, stamp};
use crate::lock;

/// Requests to the source that are in flight at once.
pub(super) const WIDTH: usize = 32;
/// Bytes of files that are streamed at once. A large file counts for the most that it buffers.
pub(super) const STREAMED_BYTES_MAX: u32 = 48 << 20;
pub(super) const FILE_BUFFER_MAX: u32 = 16 << 20;
pub(super) const NO_FOLDER: &str = "Its folder could not be created at the source.";

pub(super) struct Pass<'a> {
    pub(super) run: &'a Run,
    pub(super) snapshot: Snapshot,
    /// The share's folders by path, including those that this pass has created.
    pub(super) folders: Mutex<BTreeMap<String, Parent>>,
    pub(super) streamed: Semaphore,
    /// For each conflict copy that this pass writes, the path of its original, if that is known.
    pub(super) originals: BTreeMap<String, Option<String>>,
    /// New items that may have the content of one that is private at the source.
    pub(super) successors: BTreeSet<ItemId>,
}

/// Consecutive steps of one group do not depend on each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Group {
    InOrder,
    /// By depth.
    NewFolders(usize),
    Transfers,
    SourceFileDeletions,
}

impl<'a> Pass<'a> {
    pub(super) fn new(run: &'a Run, snapshot: Snapshot) -> Self {
        let mut folders = BTreeMap::from([(String::new(), snapshot.root)]);
        for (path, item) in &snapshot.items {
            if let ItemId::Folder(id) = item.id {
                folders.insert(path.clone(), Some(id));
            }
        }
        let streamed = Semaphore::new(STREAMED_BYTES_MAX as usize);
        Self {
            run,
            snapshot,
            folders: Mutex::new(folders),
            streamed,
            originals: BTreeMap::new(),
            successors: BTreeSet::new(),
        }
    }

    fn group(&self, step: &Step) -> Group {
        match step {
            // The original must not be in the middle of a replacement when its ACL is read.
            Step::Download { path, .. } if self.originals.contains_key(path) => Group::InOrder,
            _ if self.is_transfer(step) => Group::Transfers,
            Step::MakeLocalFolder { path, .. }
            | Step::MakeRemoteFolder { path }
            | Step::Adopt { path } => Group::NewFolders(path.matches('/').count()),
            Step::DeleteLocalFile { .. } => Group::SourceFileDeletions,
            _ => Group::InOrder,
        }
    }

    pub(super) fn is_transfer(&self, step: &Step) -> bool {
        match step {
            Step::Adopt { path } => {
                self.snapshot.items.get(path).is_some_and(|at| at.file.is_some())
            }
            other => matches!(other, Step::Upload { .. } | Step::Download { .. }),
        }
    }

    pub(super) async fn execute(&self, steps: Vec<Step>) -> Result<(), Stop> {
        Box::pin(self.mark_successors()).await?;
        Box::pin(self.declare_successors(&steps)).await?;
        let mut groups: Vec<(Group, Vec<Step>)> = Vec::new();
        for step in steps {
            let group = self.group(&step);
            match groups.last_mut() {
                Some((last, steps)) if *last == group => steps.push(step),
                _ => groups.push((group, vec![step])),
            }
        }
        for (group, steps) in groups {
            self.execute_group(steps, if group == Group::InOrder { 1 } else { WIDTH }).await?;
        }
        Ok(())
    }

    /// Does a step's work at the source, and returns what to commit for it.
    pub(super) async fn prepare(&self, step: &Step) -> Result<Vec<Box<Prepared>>, Failure> {
        let is_export = self.run.planner.direction == Direction::Export;
        if let Step::Download { path, over: Some(_), .. } | Step::DeleteLocalFile { path, .. } =
            step
            && let Some(change) = Box::pin(self.find_unseen_edit(path)).await?
        {
            return Ok(vec![Prepared::of(change)]);
        }
        let change = match step {
            Step::MakeRemoteFolder { path } => Some(Box::pin(self.import_folder(path)).await?),
            Step::MakeLocalFolder { path, .. } => {
                Box::pin(self.recheck_write(path)).await?;
                let (authored, change) =
                    (self.create_at_source(path).await?, self.adopt_folder(path)?);
                Some(ConnectorChange { action: authored.unwrap_or(change.action), ..change })
            }
            Step::Adopt { path } if !self.is_transfer(step) => Some(self.adopt_folder(path)?),
            Step::Adopt { path } if is_export => Some(Box::pin(self.overwrite(path)).await?),
            Step::Adopt { path } => return Ok(vec![Box::pin(self.pull(path, true)).await?]),
            Step::Upload { path, replaces, .. } => {
                return Ok(vec![Box::pin(self.pull(path, replaces.is_some())).await?]);
            }
            Step::Download { path, over, .. } => {
                let original = self.original_of(path)?;
                match Box::pin(self.push(path, over.is_some(), original.as_ref())).await {
                    Err(Failure::Denied(error)) if over.is_some() && self.is_refusal(&error) => {
                        Box::pin(self.undo_edit(path, error)).await.map(|()| None)?
                    }
                    result => Some(result?),
                }
            }
            Step::KeepBeside { from, to } => {
                self.rename_at_source(from, to).await?;
                self.forget(from, RunCounts { conflicts: 1, ..RunCounts::default() })
            }
            Step::DeleteLocalFile { path, .. } | Step::DeleteLocalFolder { path } => {
                let deleted = u64::from(matches!(step, Step::DeleteLocalFile { .. }));
                let is_done = self.delete_at_source(path).await?;
                self.forget(path, RunCounts { deleted, ..RunCounts::default() }).filter(|_| is_done)
            }
            Step::DeleteRemote { path, .. } => {
                Box::pin(self.note_private_losses(path)).await?;
                return Ok(self.delete_in_share(path).into_iter().map(Box::new).collect());
            }
            Step::Forget { path } => self.forget(path, RunCounts::default()),
            Step::MoveLocal { .. }
            | Step::MoveRemote { .. }
            | Step::Rebase { .. }
            | Step::MarkLocal { .. }
            | Step::MarkRemote { .. } => None,
        };
        Ok(change.map(Prepared::of).into_iter().collect())
    }

    pub(super) fn entry(&self, path: &str) -> Result<Entry, Failure> {
        let entry = lock(&self.run.tree).entries.get(path).cloned();
        entry.ok_or_else(|| Failure::Path("The item is no longer at the source.".to_owned()))
    }

    pub(super) fn item(&self, path: &str) -> Result<&TargetItem, Failure> {
        let item = self.snapshot.items.get(path);
        item.ok_or_else(|| Failure::Path("The item is no longer in ScaiDrive.".to_owned()))
    }

    /// Returns the record at a path, if it belongs to the item that is there now.
    pub(super) fn record(&self, path: &str) -> Option<&SyncRecord> {
        let (id, record) = self.snapshot.records.get(path)?;
        (self.snapshot.items.get(path)?.id == *id).then_some(record)
    }

    /// Returns the folder in the share that holds a path.
    pub(super) fn parent(&self, path: &str) -> Result<ParentRef, Failure> {
        let parent = lock(&self.folders).get(split(path).0).copied();
        let missing = || Failure::Path("Its folder could not be created in ScaiDrive.".to_owned());
        Ok(ParentRef { share: self.run.view.row.share, parent: parent.ok_or_else(missing)? })
    }

    pub(super) fn source_path(&self, path: &str) -> Result<String, Failure> {
        let missing = || Failure::Path(NO_FOLDER.to_owned());
        lock(&self.run.tree).new_path(path).ok_or_else(missing)
    }

    pub(super) fn note_folder(&self, path: &str, item: ItemId) {
        if let ItemId::Folder(id) = item {
            lock(&self.folders).insert(path.to_owned(), Some(id));
        }
    }

    /// Returns a record for the item at a path, without a version.
    pub(super) fn new_record(&self, path: &str, entry: &Entry) -> Result<SyncRecord, Failure> {
        Ok(SyncRecord {
            parent: self.parent(path)?.parent,
            name: split(path).1.to_owned(),
            source: stamp(entry),
            version: None,
            sha256: None,
            conflict: None,
            is_exported: self.is_exported(path),
            revision: 0,
        })
    }

    /// Charges a transfer before it starts. The caller refunds it if the transfer fails.
    pub(super) async fn charge(&self, bytes: u64) -> Result<BudgetCharge, Failure> {
        let (tenant, kind) = (self.run.view.tenant, BudgetKind::ConnectorBytes);
        Ok(Box::pin(self.run.ops().limits().charge_budget(tenant, None, kind, bytes)).await?)
    }

    async fn import_folder(&self, path: &str) -> Result<ConnectorChange, Failure> {
        let entry = self.entry(path)?;
        let name = split(path).1.to_owned();
        let action = ChangeAction::CreateFolder { parent: self.parent(path)?, name };
        let record = SyncRecord { is_exported: false, ..self.new_record(path, &entry)? };
        let acl = self.acl_of_new(path, &entry).await?;
        Ok(ConnectorChange { acl, record: Some(record), ..action.into() })
    }

    fn adopt_folder(&self, path: &str) -> Result<ConnectorChange, Failure> {
        let record = Some(self.new_record(path, &self.entry(path)?)?);
        Ok(ConnectorChange { record, ..ChangeAction::Keep(self.item(path)?.id).into() })
    }

    fn forget(&self, path: &str, counts: RunCounts) -> Option<ConnectorChange> {
        let (id, _) = self.snapshot.records.get(path)?;
        Some(ConnectorChange { counts, ..ChangeAction::Forget(*id).into() })
    }

    /// Returns the action that records the folder's author, if it has one.
    pub(super) async fn create_at_source(
        &self,
        path: &str,
    ) -> Result<Option<ChangeAction>, Failure> {
        Box::pin(self.check_creatable(path)).await?;
        let entry = self.run.source.create_folder(&self.source_path(path)?).await?;
        lock(&self.run.tree).entries.insert(path.to_owned(), entry.clone());
        Ok(Box::pin(self.keep_authored(path, &entry)).await)
    }

    pub(super) async fn rename_at_source(&self, from: &str, to: &str) -> Result<(), Failure> {
        let (entry, target) = (self.entry(from)?, self.source_path(to)?);
        let renamed = self.run.source.rename(&entry, &target).await?;
        lock(&self.run.tree).rename(from, to, renamed);
        Ok(())
    }

    /// Returns whether to forget the item. A folder that holds files which the source does not list
    /// stays. It keeps its record, or it would be imported again.
    async fn delete_at_source(&self, path: &str) -> Result<bool, Failure> {
        Box::pin(self.note_last_readers(path)).await?;
        let item = self.snapshot.records.get(path).map(|(item, _)| *item);
        Box::pin(self.recheck_rights(item, &[path])).await?;
        match self.run.source.delete(&self.entry(path)?).await {
            Ok(()) => {
                lock(&self.run.tree).entries.remove(path);
                lock(&self.run.approvals).acls.remove(path);
            }
            Err(error)
                if error.kind == ErrorKind::NotEmpty
                    && !lock(&self.run.tree).has_contents(path) =>
            {
                lock(&self.run.tree).excluded.insert(inside(path).start);
                return Ok(self.snapshot.is_replaced_by_file(path));
            }
            Err(error) if self.is_refusal(&error) => {
                return Box::pin(self.undo_deletion(path, error)).await.map(|()| false);
            }
            Err(error) => return Err(error.into()),
        }
        Ok(true)
    }

    /// A folder goes to the trash in one piece, unless it is too large for one command to verify.
    fn delete_in_share(&self, path: &str) -> Vec<Prepared> {
        let items = &self.snapshot.items;
        let Some(item) = items.get(path) else { return Vec::new() };
        let mut deletions = Vec::new();
        let (mut rows, mut deleted) = (1, u64::from(item.file.is_some()));
        if items.range(inside(path)).nth(CHANGES_MAX - 2).is_some() {
            for child in items.range(inside(path)).map(|(child, _)| child) {
                if split(child).0 == path {
                    deletions.extend(self.delete_in_share(child));
                }
            }
        } else {
            for (_, below) in items.range(inside(path)) {
                (rows, deleted) = (rows + 1, deleted + u64::from(below.file.is_some()));
            }
        }
        let counts = RunCounts { deleted, ..RunCounts::default() };
        let action = match self.snapshot.save_signs.get(path) {
            Some(sign) => ChangeAction::DeleteDuringSave(item.id, sign.clone()),
            None => ChangeAction::Delete(item.id),
        };
        let change = ConnectorChange { counts, ..action.into() };
        deletions.push(Prepared::Ready { pending: change.into(), rows });
        deletions
    }
}
