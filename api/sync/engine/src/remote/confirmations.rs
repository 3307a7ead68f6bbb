//! Finds the client's own requests in the change feed, where their responses were lost.
//!
//! Sending such a request again would also perform one that never arrived, and the user may have
//! changed their mind since.

use std::collections::{BTreeMap, BTreeSet};

use api_client::{CallError, Client};
use api_sync_core::{RemoteFile, split};
use api_types::v1::ResourceType;
use api_types::v1::sync::{Change, ChangeType};
use node_base::Sha256;

use crate::failure::item_status;
use crate::local::index::CONFLICT_MARK;
use crate::state::intents::{Intent, IntentBatch, PlannedUpload, RemoteEffect, UploadTarget};
use crate::state::update::Update;
use crate::state::{Chunk, Edit, Node, State, StateError};

/// The open intents of one pull.
pub(super) struct Confirmations {
    batches: BTreeMap<u64, IntentBatch>,
    /// The key and position of each remote intent, by the id or name that its row would have.
    index: BTreeMap<String, Vec<(u64, usize)>>,
    matched: BTreeSet<(u64, usize)>,
    /// In the order of the feed.
    confirmed: Vec<Intent>,
    /// The ids of the confirmed folders, by path.
    folders: BTreeMap<String, String>,
    /// The key for `confirmed`.
    key: u64,
}

fn index_term(effect: &RemoteEffect) -> &str {
    match effect {
        RemoteEffect::Upload(upload) => match &upload.target {
            UploadTarget::NewFile { .. } => split(&upload.path).1,
            UploadTarget::ConflictCopy { .. } => CONFLICT_MARK,
            UploadTarget::NextVersion { id, .. } => id,
        },
        RemoteEffect::Folder { path, .. } => split(path).1,
        RemoteEffect::Move { id, .. } | RemoteEffect::Deletion { id, .. } => id,
    }
}

impl Confirmations {
    pub(super) fn load(state: &State) -> Result<Self, StateError> {
        let (batches, mut index) = (state.intents()?, BTreeMap::<_, Vec<_>>::new());
        for (key, batch) in &batches {
            for (at, intent) in batch.intents.iter().enumerate() {
                if let Intent::Remote(effect) = intent {
                    index.entry(index_term(effect).to_owned()).or_default().push((*key, at));
                }
            }
        }
        let (matched, confirmed, folders) = Default::default();
        Ok(Self { batches, index, matched, confirmed, folders, key: state.new_intent_key() })
    }

    /// Returns whether no request waits for its row.
    pub(super) fn is_empty(&self) -> bool {
        self.index.is_empty()
    }

    pub(super) async fn observe(&mut self, client: &Client, row: &Change) -> Result<(), CallError> {
        let name = row.name.as_deref().unwrap_or_default();
        let mark = if name.contains(CONFLICT_MARK) { CONFLICT_MARK } else { "" };
        let terms = [row.resource_id.as_str(), name, mark];
        let places: Vec<(u64, usize)> =
            terms.iter().filter_map(|term| self.index.get(*term)).flatten().copied().collect();
        // Of several attempts at one effect, the latest describes the local item best.
        let mut is_new = true;
        for (key, at) in places.into_iter().rev() {
            let Intent::Remote(effect) = &self.batches[&key].intents[at] else { continue };
            if self.matched.contains(&(key, at)) || !self.is_row_of(effect, row) {
                continue;
            }
            let mut node = Node { parent: row.parent_id.clone(), name: name.into(), file: None };
            if let RemoteEffect::Upload(upload) = effect {
                node.file = uploaded_file(client, upload, row).await?;
                if node.file.is_none() {
                    continue;
                }
            }
            if let RemoteEffect::Folder { path, .. } = effect {
                self.folders.insert(path.clone(), row.resource_id.clone());
            }
            self.matched.insert((key, at));
            if std::mem::take(&mut is_new) {
                let (effect, id) = (effect.clone(), row.resource_id.clone());
                self.confirmed.push(Intent::Confirmed { effect, id, node: Box::new(node) });
            }
        }
        Ok(())
    }

    /// Confirms the effects that the tree shows. The feed of another share has no rows for them.
    pub(super) fn observe_tree(&mut self, tree: &Update<'_>) -> Result<(), StateError> {
        for (key, batch) in &self.batches {
            for (at, intent) in batch.intents.iter().enumerate() {
                let Intent::Remote(effect) = intent else { continue };
                let Some((id, node)) = result_in_tree(effect, tree, &self.folders)? else {
                    continue;
                };
                if let RemoteEffect::Folder { path, .. } = effect {
                    self.folders.insert(path.clone(), id.clone());
                }
                if self.matched.insert((*key, at)) {
                    let (effect, node) = (effect.clone(), Box::new(node));
                    self.confirmed.push(Intent::Confirmed { effect, id, node });
                }
            }
        }
        Ok(())
    }

    fn is_row_of(&self, effect: &RemoteEffect, row: &Change) -> bool {
        let is_in = |id: &String| row.parent_id.as_deref().unwrap_or_default() == id;
        match (effect, row.change_type) {
            (RemoteEffect::Upload(upload), change) => match &upload.target {
                UploadTarget::NewFile { parent_id } | UploadTarget::ConflictCopy { parent_id } => {
                    change == ChangeType::Created && is_in(parent_id)
                }
                UploadTarget::NextVersion { id, .. } => {
                    change == ChangeType::Updated && *id == row.resource_id
                }
            },
            (RemoteEffect::Folder { path, parent_id, .. }, ChangeType::Created) => {
                row.resource_type == ResourceType::Folder
                    && parent_id.as_ref().or(self.folders.get(split(path).0)).is_some_and(is_in)
            }
            (
                RemoteEffect::Move { id, parent_id, name },
                ChangeType::Moved | ChangeType::Renamed,
            ) => {
                *id == row.resource_id && is_in(parent_id) && (name.is_none() || *name == row.name)
            }
            (RemoteEffect::Deletion { id, .. }, ChangeType::Deleted) => *id == row.resource_id,
            (_, _) => false,
        }
    }

    /// Returns the edits to store together with the cursor.
    pub(super) fn into_edits(self) -> Vec<Edit> {
        let mut edits = Vec::new();
        for (key, IntentBatch { at, intents }) in self.batches {
            if self.matched.range((key, 0)..(key + 1, 0)).next().is_some() {
                let all = intents.into_iter().enumerate();
                let open = all.filter(|(at, _)| !self.matched.contains(&(key, *at)));
                edits.push(Edit::intents(key, at, open.map(|(_, intent)| intent).collect()));
            }
        }
        if !edits.is_empty() {
            edits.push(Edit::intents(self.key, 0, self.confirmed));
        }
        edits
    }
}

/// Returns the item that an effect would have left. `folders` has the ids of new folders, by path.
fn result_in_tree(
    effect: &RemoteEffect,
    tree: &Update<'_>,
    folders: &BTreeMap<String, String>,
) -> Result<Option<(String, Node)>, StateError> {
    let id = match effect {
        RemoteEffect::Upload(upload) => match &upload.target {
            UploadTarget::NextVersion { id, .. } => Some(id.clone()),
            UploadTarget::NewFile { parent_id } => tree.child(parent_id, split(&upload.path).1)?,
            UploadTarget::ConflictCopy { .. } => None,
        },
        RemoteEffect::Folder { path, parent_id, .. } => {
            let (folder, name) = split(path);
            let parent = parent_id.as_ref().or(folders.get(folder));
            parent.map(|parent| tree.child(parent, name)).transpose()?.flatten()
        }
        RemoteEffect::Move { id, .. } => Some(id.clone()),
        // The planner forgets what neither side has.
        RemoteEffect::Deletion { .. } => None,
    };
    let Some(id) = id else { return Ok(None) };
    let Some(node) = tree.get(&id)? else { return Ok(None) };
    let is_result = match effect {
        RemoteEffect::Upload(upload) => {
            let sent = checksum(upload);
            sent.is_some() && sent == node.file.as_ref().and_then(|file| file.checksum)
        }
        RemoteEffect::Move { parent_id, name, .. } => {
            node.parent.as_ref() == Some(parent_id)
                && name.as_ref().is_none_or(|name| *name == node.name)
        }
        RemoteEffect::Folder { .. } | RemoteEffect::Deletion { .. } => node.file.is_none(),
    };
    Ok(is_result.then_some((id, node)))
}

fn checksum(upload: &PlannedUpload) -> Option<Sha256> {
    let only_chunk = upload.chunks.first().filter(|_| upload.chunks.len() == 1);
    upload.checksum.or(only_chunk.map(|chunk| chunk.hash))
}

/// Returns the row's version if it has the upload's content.
async fn uploaded_file(
    client: &Client,
    upload: &PlannedUpload,
    row: &Change,
) -> Result<Option<RemoteFile>, CallError> {
    let (Some(version_id), Some(metadata)) = (&row.version_id, &row.metadata) else {
        return Ok(None);
    };
    let (id, size) = (row.resource_id.clone(), upload.stamp.size);
    let checksum = checksum(upload);
    let is_same = match checksum.zip(metadata.checksum_sha256) {
        _ if metadata.size != Some(size) => false,
        Some((sent, stored)) => sent == stored.0,
        None => match version_chunks(client, &id, version_id).await? {
            Some(chunks) => chunks == upload.chunks,
            // Its content cannot be read, so a wrong guess could delete the only copy.
            None => false,
        },
    };
    let (version_id, executable) = (version_id.clone(), Some(upload.executable));
    Ok(is_same.then_some(RemoteFile { id, version_id, size, checksum, modified: None, executable }))
}

/// Returns the chunks of a version, or `None` if the server no longer shows it.
pub(crate) async fn version_chunks(
    client: &Client,
    id: &str,
    version_id: &str,
) -> Result<Option<Vec<Chunk>>, CallError> {
    let fetch = async {
        let versions = client.versions(id).await?;
        let Some(version) = versions.iter().find(|it| it.id == version_id) else { return Ok(None) };
        let chunks = client.manifest(id, Some(version.version_number)).await?.chunks.into_iter();
        Ok(Some(chunks.map(|chunk| Chunk { hash: chunk.sha256.0, size: chunk.size }).collect()))
    };
    match Box::pin(fetch).await {
        Err(error) if matches!(item_status(&error), Some(403 | 404 | 410)) => Ok(None),
        other => other,
    }
}
