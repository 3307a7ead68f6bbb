//! Stores the intents of steps before they are executed.

use api_sync_core::{Base, Inode, Local, Step, split};
use api_types::v1::folders::ROOT;

use crate::failure::Failure;
use crate::reconcile::execute::Executor;
use crate::state::Edit;
use crate::state::intents::{Intent, LocalEffect, LocalPlace, RemoteEffect};
use crate::state::records::PlannedDownload;

impl Executor<'_> {
    /// Makes the intents durable. They stay open until [`Self::close_intents`].
    pub(crate) async fn store_intents(&mut self, intents: Vec<Intent>) -> Result<(), Failure> {
        if intents.is_empty() {
            return Ok(());
        }
        self.intent_keys.push(self.state.new_intent_key());
        self.revise_intents(intents);
        self.write().await
    }

    /// Replaces the latest batch of intents with the next write.
    pub(crate) fn revise_intents(&mut self, intents: Vec<Intent>) {
        let now = self.engine.world.wall().millis();
        self.edits.extend(self.intent_keys.last().map(|key| Edit::intents(*key, now, intents)));
    }

    /// Call it once the edits hold all results.
    pub(crate) fn close_intents(&mut self) {
        self.edits.extend(self.intent_keys.drain(..).map(Edit::close_intents));
    }

    /// Returns the id of a path's folder as the change feed has it.
    fn parent_id(&self, path: &str) -> Option<String> {
        self.above(path).map(|id| if id == ROOT { String::new() } else { id })
    }

    /// Returns the inode of the local folder that is created at this path on the server.
    pub(crate) fn folder_inode(&self, path: &str) -> Inode {
        let scanned = || self.round.scan.tree.get(path).map(Local::inode);
        self.new_folders.get(path).copied().or_else(scanned).unwrap_or_default()
    }

    pub(crate) fn remote_intent(&self, step: &Step) -> Option<Intent> {
        let (path, parent_id) = (step.path().to_owned(), self.parent_id(step.path()));
        Some(Intent::Remote(match step {
            Step::MakeRemoteFolder { .. } => {
                RemoteEffect::Folder { inode: self.folder_inode(&path), path, parent_id }
            }
            Step::MoveRemote { id, wanted, .. } => {
                let name = wanted.is_none().then(|| split(&path).1.to_owned());
                RemoteEffect::Move { id: id.clone(), parent_id: parent_id?, name }
            }
            Step::DeleteRemote { id, .. } => RemoteEffect::Deletion { id: id.clone(), path },
            _ => return None,
        }))
    }

    pub(crate) fn local_place(&self, path: &str) -> LocalPlace {
        let (folder, name) = split(path);
        let synced = || self.round.trees.base.get(folder).map(|base| base.id().to_owned());
        let name_on_disk = self.round.scan.spellings.get(path).map_or(name, |it| it).to_owned();
        let folder_id = self.parent_id(path).or_else(|| synced().filter(|id| !id.is_empty()));
        LocalPlace { folder_id, path: path.to_owned(), name_on_disk }
    }

    /// Returns the intents of the local steps, except for moves.
    pub(crate) fn local_intents<'s>(
        &self,
        steps: impl IntoIterator<Item = &'s Step>,
    ) -> Vec<Intent> {
        let intent = |step: &Step| {
            let (path, effect) = match step.clone() {
                Step::KeepBeside { from: path, .. }
                | Step::DeleteLocalFile { path, .. }
                | Step::DeleteLocalFolder { path } => {
                    let id = self.round.trees.base.get(&path).map(Base::id)?.to_owned();
                    (path, LocalEffect::Removal { id })
                }
                Step::MakeLocalFolder { path, id } => (path, LocalEffect::Folder { id }),
                Step::MarkLocal { path, executable } => {
                    (path, LocalEffect::ExecutableBit(executable))
                }
                Step::Download { path, id, version_id, size, checksum, modified, over, .. } => {
                    let over = over.map(|stamp| stamp.inode);
                    let download =
                        PlannedDownload { id, version_id, size, checksum, modified, over };
                    (path, LocalEffect::Download(download))
                }
                _ => return None,
            };
            Some(Intent::Local { place: self.local_place(&path), effect })
        };
        steps.into_iter().filter_map(intent).collect()
    }
}
