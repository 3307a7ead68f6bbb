//! Names predecessors to the server: the items that return from the trash, and the documents that
//! backups and temporary files belong to.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use api_ops::meta::command::connector::{ChangeAction, ConnectorChange};
use api_ops::meta::command::save::{DECLARATIONS_MAX, Declaration};
use api_ops::meta::table::connector::{RunCounts, SyncRecord};
use api_ops::meta::table::item::ItemId;
use api_sync_core::{Step, split};

use super::commit::for_each;
use super::departures::Return;
use super::error::{Failure, Stop};
use super::pass::{Pass, WIDTH};
use super::planning::id_text;
use super::source_tree::stamp;
use crate::lock;

type Prepared = Mutex<BTreeMap<String, (ItemId, Result<ConnectorChange, Failure>)>>;

impl Pass<'_> {
    /// Adds the items that cannot return to `stuck`. Their paths wait for the next run.
    pub(super) async fn bring_back(
        &self,
        returns: BTreeMap<String, Return>,
        stuck: &mut BTreeSet<String>,
    ) -> Result<(), Stop> {
        returns.iter().for_each(|(path, found)| self.note_folder(path, found.item));
        let prepared = &Prepared::default();
        let prepare = |(path, found): (String, Return)| async move {
            match Box::pin(self.prepare_return(&path, &found)).await {
                Err(Failure::Stop(stop)) => return Err(stop),
                change => lock(prepared).insert(path, (found.item, change)),
            };
            Ok(())
        };
        for_each(returns.into_iter().collect(), WIDTH, prepare).await?;
        let prepared = std::mem::take(&mut *lock(prepared));
        let (mut sent, mut changes, mut failed) = (Vec::new(), Vec::new(), Vec::new());
        for (path, (item, change)) in prepared {
            match change {
                Ok(change) => {
                    sent.push((path, item));
                    changes.push(change);
                }
                Err(failure) => failed.push(((path, item), self.run.message(failure)?)),
            }
        }
        let refused = self.run.commit_all(changes).await?;
        failed.extend(refused.into_iter().map(|(at, message)| (sent[at].clone(), message)));
        for ((path, item), message) in failed {
            stuck.insert(id_text(item));
            let message = format!("It cannot be restored from the trash. {message}");
            lock(&self.run.errors).insert(path, message);
        }
        Ok(())
    }

    async fn prepare_return(&self, path: &str, found: &Return) -> Result<ConnectorChange, Failure> {
        let (entry, item) = (self.entry(path)?, found.item);
        let (to, name) = (self.parent(path)?, split(path).1.to_owned());
        let mut record =
            SyncRecord { parent: to.parent, name: name.clone(), ..found.record.clone() };
        if found.needs_comparison {
            if record.sha256 != Some(self.hash(&entry).await?) {
                return Ok(ChangeAction::ForgetDeparture(item).into());
            }
            record.source = stamp(&entry);
        } else if matches!(item, ItemId::Folder(_)) {
            record.source = stamp(&entry);
        }
        let mut acl = None;
        if !record.is_exported {
            acl = Box::pin(self.standalone_acl(path, None)).await?;
        }
        let action = ChangeAction::Return { item, to, name };
        let counts = RunCounts { moved: 1, ..RunCounts::default() };
        Ok(ConnectorChange { action, acl, record: Some(record), counts })
    }

    /// Gives a saved document's restrictions to the backup that has its old content, and to the
    /// draft that goes to the trash with its new content. Their names may not reveal the document.
    pub(super) async fn declare_successors(&self, steps: &[Step]) -> Result<(), Stop> {
        if self.run.permissions.is_some() {
            return Ok(());
        }
        let listed = |path: &str| self.entry(path).ok().map(|entry| stamp(&entry).id);
        let recorded = |path: &str| self.record(path).map(|record| record.source.id);
        let mut documents = BTreeMap::new();
        for path in steps.iter().map(Step::path) {
            if let Some((id @ ItemId::File(_), record)) = self.snapshot.records.get(path)
                && let Some(new) = listed(path).filter(|new| *new != record.source.id)
            {
                documents.extend([(record.source.id, *id), (new, *id)]);
            }
        }
        let mut declarations = Vec::new();
        for step in steps.iter().take_while(|_| !documents.is_empty()) {
            let source_id = match step {
                Step::Upload { path, replaces: None, .. } => listed(path),
                Step::DeleteRemote { path, .. } => recorded(path),
                _ => None,
            };
            if let predecessor @ Some(_) = source_id.and_then(|id| documents.get(&id).copied())
                && let Ok(folder) = self.parent(step.path())
            {
                let name = split(step.path()).1.to_owned();
                declarations.push(Declaration { parent: folder.parent, name, predecessor });
            }
        }
        let (files, share) = (self.run.session.files(), self.run.view.row.share);
        for batch in declarations.chunks(DECLARATIONS_MAX) {
            files.declare_predecessors(share, batch.to_vec()).await?;
        }
        Ok(())
    }
}
