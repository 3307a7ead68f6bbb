//! Settles the intents that a stop, a failure or a lost response left open.
//!
//! What did happen enters the base, as if its result had been recorded in time. Items are found by
//! id and inode, because both sides may have moved them since.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_sync_core::{Base, BaseFile, Inode, Stamp, join, parked_name, rebased, split};
use node_base::plant::{self, Bug};

use crate::failure::Failure;
use crate::local::disk::{self, Kind};
use crate::local::durable::GroupSync;
use crate::local::scan::part_name;
use crate::local::search;
use crate::reconcile::execute::running::lasting;
use crate::reconcile::filters::resumption;
use crate::reconcile::pair::Pair;
use crate::remote::confirmations::version_chunks;
use crate::state::intents::{
    Intent, IntentBatch, LocalEffect, LocalPlace, PlannedUpload, RemoteEffect, UploadTarget,
};
use crate::state::receipts::Receipt;
use crate::state::records::PlannedDownload;
use crate::state::{Chunk, Edit, Node, State, StateError};
use crate::transfer::chunking;
use crate::transfer::engine::Engine;

/// How long a request without a response may still reach the server, in milliseconds.
const IN_TRANSIT_MS: i64 = 10 * 60_000;
/// The coarsest clock of a file system, in milliseconds.
const TICK_MAX_MS: i64 = 2_000;

/// Call it after a pull. `is_running` accepts the keys of unfinished transfers.
pub(super) async fn settle(
    engine: &Engine,
    pair: &Pair,
    state: &Arc<State>,
    is_running: impl Fn(u64) -> bool,
) -> Result<(), Failure> {
    // A cancelled transfer may have left its intents in the queue.
    state.flush(&engine.world).await?;
    let mut batches: Vec<(u64, IntentBatch)> = state.intents()?.into_iter().collect();
    batches.retain(|(key, _)| !is_running(*key));
    // A pass changes the server before the disk.
    batches.sort_by_key(|(_, it)| !matches!(it.intents.first(), Some(Intent::Confirmed { .. })));
    let wanted = batches.iter().flat_map(|(_, it)| &it.intents).filter_map(item_id).collect();
    let all_parts = batches.iter().flat_map(|(_, it)| &it.intents).filter_map(complete_part);
    let part_inodes = all_parts.filter_map(|(_, stamp)| Some(stamp?.inode)).collect();
    let (key, parts, moved) = (0, BTreeMap::new(), None);
    let (paths, folders, group) = (None, None, GroupSync::new(usize::MAX));
    let mut recovery = Recovery {
        engine,
        pair,
        state,
        wanted,
        key,
        parts,
        part_inodes,
        moved,
        paths,
        folders,
        group,
    };
    for (key, IntentBatch { at, intents }) in batches {
        let is_recent = (engine.world.wall().millis() - at).abs() < IN_TRANSIT_MS;
        let (count, mut open) = (intents.len(), Vec::new());
        recovery.parts.clear();
        recovery.parts.extend(intents.iter().filter_map(complete_part));
        recovery.key = key;
        for intent in intents {
            match &intent {
                _ if is_forgotten(&intent) => {}
                Intent::CompletePart { .. } | Intent::Restore(_) => {}
                Intent::Remote(_) => open.extend(is_recent.then_some(intent)),
                Intent::Confirmed { effect, id, node } => recovery.remote(effect, id, node)?,
                Intent::Local { place, effect } => recovery.local(place, effect, at).await?,
                Intent::Exclusion { path } if path.is_empty() => {
                    let missing = resumption::missing(state, &pair.root, pair.policy)?;
                    missing
                        .into_iter()
                        .try_for_each(|path| recovery.write(Edit::Forget { path }))?;
                }
                Intent::Exclusion { path } => {
                    recovery.write(Edit::Exclude { path: path.clone() })?
                }
            }
        }
        if open.len() < count {
            tracing::debug!(key, settled = count - open.len(), "settled open intents");
            let rest = Edit::intents(key, at, open);
            if recovery.parts.is_empty() {
                recovery.write(rest)?;
            } else {
                // The pass may remove leftover parts, which would look renamed after a crash.
                state.write(&[rest])?;
            }
        }
    }
    Ok(())
}

fn item_id(intent: &Intent) -> Option<String> {
    match intent {
        Intent::Confirmed { id, .. }
        | Intent::Local { effect: LocalEffect::Download(PlannedDownload { id, .. }), .. }
        | Intent::Local { effect: LocalEffect::Move { id, .. }, .. } => Some(id.clone()),
        _ => None,
    }
}

fn complete_part(intent: &Intent) -> Option<(String, Option<Stamp>)> {
    let Intent::CompletePart { name, stamp } = intent else { return None };
    Some((name.clone(), *stamp))
}

fn is_forgotten(intent: &Intent) -> bool {
    match intent {
        Intent::Confirmed { effect: RemoteEffect::Upload(_), .. } => {
            plant::on(Bug::ForgetUploadIntent)
        }
        Intent::Confirmed {
            effect: RemoteEffect::Move { .. } | RemoteEffect::Folder { .. },
            ..
        }
        | Intent::Local { effect: LocalEffect::Move { .. } | LocalEffect::Folder { .. }, .. } => {
            plant::on(Bug::ForgetMoveIntent)
        }
        _ => false,
    }
}

struct Recovery<'a> {
    engine: &'a Engine,
    pair: &'a Pair,
    state: &'a State,
    /// The ids of the files that may have to be searched for.
    wanted: BTreeSet<String>,
    /// The key of the current batch.
    key: u64,
    /// The stamps of the current batch's complete downloads, by temporary name.
    parts: BTreeMap<String, Option<Stamp>>,
    /// The inodes of the complete downloads of all batches.
    part_inodes: BTreeSet<Inode>,
    /// Those that are in the synced folder under a real name, once a search was needed.
    moved: Option<BTreeMap<Inode, Kind>>,
    /// The base paths of the wanted files and of all folders by id, once a search was needed.
    paths: Option<BTreeMap<String, String>>,
    /// The local folders by inode, once a search was needed.
    folders: Option<BTreeMap<Inode, PathBuf>>,
    group: GroupSync,
}

impl Recovery<'_> {
    /// If a crash loses the edit, it also keeps the intent.
    fn write(&mut self, edit: Edit) -> Result<(), StateError> {
        match (&mut self.paths, &edit) {
            (Some(paths), Edit::Base { path, base, .. }) => {
                paths.insert(base.id().to_owned(), path.clone());
            }
            (Some(paths), Edit::Rebase(moves)) => {
                let view = self.state.view()?;
                let mut has_folder = false;
                for (from, to) in moves {
                    let Some((base, to)) = view.base(from)?.zip(to.as_ref()) else { continue };
                    has_folder |= base.is_folder();
                    paths.extend((!base.is_folder()).then(|| (base.id().to_owned(), to.clone())));
                }
                for path in paths.values_mut().take_while(|_| has_folder) {
                    *path = rebased(moves, path).unwrap_or_default();
                }
            }
            (_, _) => {}
        }
        self.state.write_unsynced(&[edit])
    }

    fn base(&self, path: &str) -> Result<Option<Base>, StateError> {
        self.state.view()?.base(path)
    }

    /// Returns the base path of an item, which is usually `hint`.
    fn find(&mut self, id: &str, hint: &str) -> Result<Option<String>, StateError> {
        if id == self.pair.root_id() {
            return Ok(Some(String::new()));
        }
        if self.base(hint)?.is_some_and(|base| base.id() == id) {
            return Ok(Some(hint.to_owned()));
        }
        if self.paths.is_none() {
            let mut paths = BTreeMap::new();
            self.state.view()?.find_base("", |path, base| {
                if base.is_folder() || self.wanted.contains(base.id()) {
                    paths.insert(base.id().to_owned(), path.to_owned());
                }
                false
            })?;
            self.paths = Some(paths);
        }
        let Some(path) = self.paths.as_ref().and_then(|it| it.get(id)) else { return Ok(None) };
        Ok(self.base(path)?.is_some_and(|base| base.id() == id).then(|| path.clone()))
    }

    /// Returns the base path for a node's name in its folder. `hint` is the likely result.
    fn path_of(&mut self, node: &Node, hint: &str) -> Result<Option<String>, StateError> {
        let folder = self.find(node.parent.as_deref().unwrap_or_default(), split(hint).0)?;
        Ok(folder.map(|folder| join(&folder, &node.name)))
    }

    /// Frees a base path whose item has left it on both sides. The planner finds where it went.
    fn vacate(&mut self, path: &str) -> Result<(), StateError> {
        let Some(base) = self.base(path)? else { return Ok(()) };
        let aside = format!("{path} ({} {})", base.id(), base.inode().number);
        self.write(Edit::Rebase([(path.to_owned(), Some(aside))].into()))
    }

    fn move_entry(&mut self, id: &str, hint: &str, to: String) -> Result<(), StateError> {
        let is_possible = |from: &String| !format!("{to}/").starts_with(&format!("{from}/"));
        let Some(from) = self.find(id, hint)?.filter(is_possible) else { return Ok(()) };
        self.vacate(&to)?;
        // It may have been in the folder that gave way.
        let Some(from) = self.find(id, &from)? else { return Ok(()) };
        self.write(Edit::Rebase([(from, Some(to))].into()))
    }

    fn add_folder(&mut self, path: String, id: &str, inode: Inode) -> Result<(), StateError> {
        if self.base(&path)?.is_some_and(|old| old.id() != id && old.inode() != inode) {
            self.vacate(&path)?;
        }
        let base = Base::Folder { id: id.to_owned(), inode };
        self.write(Edit::Base { path, base, chunks: None })
    }

    fn remote(&mut self, effect: &RemoteEffect, id: &str, node: &Node) -> Result<(), StateError> {
        match effect {
            RemoteEffect::Upload(upload) => self.uploaded(upload, node),
            RemoteEffect::Folder { path, inode, .. } => match self.path_of(node, path)? {
                Some(path) if self.find(id, &path)?.is_none() => self.add_folder(path, id, *inode),
                _ => Ok(()),
            },
            RemoteEffect::Move { .. } => match self.path_of(node, "")? {
                Some(path) => self.move_entry(id, &path.clone(), path),
                None => Ok(()),
            },
            RemoteEffect::Deletion { path, .. } => match self.find(id, path)? {
                Some(path) => self.write(Edit::Forget { path }),
                None => Ok(()),
            },
        }
    }

    fn uploaded(&mut self, upload: &PlannedUpload, node: &Node) -> Result<(), StateError> {
        let Some(file) = &node.file else { return Ok(()) };
        let (folder, name) = split(&upload.path);
        let path = match &upload.target {
            UploadTarget::NextVersion { id, .. } => self.find(id, &upload.path)?,
            UploadTarget::NewFile { parent_id } | UploadTarget::ConflictCopy { parent_id } => {
                self.find(parent_id, folder)?.map(|folder| join(&folder, name))
            }
        };
        let Some(path) = path else { return Ok(()) };
        let is_unrecorded = match (&upload.target, self.base(&path)?) {
            (UploadTarget::NextVersion { base_version_id, .. }, base) => {
                matches!(base, Some(Base::File(was)) if was.version_id == *base_version_id)
            }
            (_, Some(old)) => {
                old.id() != file.id && self.state.view()?.nodes.get(old.id())?.is_none()
            }
            (_, None) => true,
        };
        if !is_unrecorded {
            return Ok(());
        }
        // The scans since the upload could not check it for writes that keep the time.
        let mut stamp = upload.stamp;
        stamp.modified = stamp.modified.wrapping_add(1);
        let (id, version_id) = (file.id.clone(), file.version_id.clone());
        let base = Base::File(BaseFile { id, version_id, stamp, executable: upload.executable });
        self.write(Edit::Base { path, base, chunks: Some(upload.chunks.clone()) })
    }

    /// Returns where the folder with this base path is on the disk.
    fn on_disk(&mut self, folder: &str) -> Result<Option<PathBuf>, StateError> {
        let Pair { host, root, .. } = self.pair;
        let (path, inode) = (root.join(folder), self.base(folder)?.map(|base| base.inode()));
        let found = host.inode_and_mtime(&path).map(|(inode, _)| inode);
        let Some(inode) = inode.filter(|inode| found.is_none_or(|it| !it.may_be(*inode))) else {
            return Ok(found.map(|_| path));
        };
        let folders = self.folders.get_or_insert_with(|| {
            let (mut all, mut open) = (BTreeMap::new(), vec![root.clone()]);
            while let Some(folder) = open.pop() {
                let names = host.files().names(&folder).into_iter().flatten().flatten();
                open.extend(names.filter(|it| it.1).map(|(name, _)| folder.join(name)));
                all.extend(host.inode_and_mtime(&folder).map(|(inode, _)| (inode, folder)));
            }
            all
        });
        Ok(folders.get(&inode).cloned().or(found.map(|_| path)))
    }

    /// `at` is when the intent was stored, in milliseconds.
    async fn local(
        &mut self,
        place: &LocalPlace,
        effect: &LocalEffect,
        at: i64,
    ) -> Result<(), Failure> {
        let (host, (hint, name)) = (&self.pair.host, split(&place.path));
        let known = place.folder_id.as_ref().map(|id| self.find(id, hint)).transpose()?.flatten();
        if known.is_none() && !matches!(effect, LocalEffect::Download(_)) {
            return Ok(());
        }
        let folder = known.unwrap_or_else(|| hint.to_owned());
        let path = join(&folder, name);
        let Some(parent) = self.on_disk(&folder)? else {
            let LocalEffect::Download(download) = effect else { return Ok(()) };
            return self.departed_download(download, place, path).await;
        };
        let disk = parent.join(&place.name_on_disk);
        let Ok(found) = host.lookup(&disk) else { return Ok(()) };
        // The base must not be ahead of the disk after a power loss.
        let synced = self.group.sync_folder(host, &parent);
        synced.map_err(|error| Failure::file("writing", &parent, &error))?;
        let base = self.base(&path)?;
        let is_new = |inode: Inode| {
            base.as_ref().is_none_or(|base| base.inode() != inode)
                && (inode.born == 0 || inode.born / 1_000_000 >= at - TICK_MAX_MS)
        };
        if let LocalEffect::Move { id, from, .. } = effect
            && self.has_moved(id, (from, &place.path), found.is_some() && base.is_none())?
        {
            return self.move_entry(id, from, path).map_err(Failure::from);
        }
        match (effect, found) {
            (LocalEffect::Download(download), Some(Kind::File { seen, executable })) => {
                let (id, version_id) = (download.id.clone(), download.version_id.clone());
                let file = BaseFile { id, version_id, stamp: seen.stamp, executable };
                self.downloaded(download, (path.clone(), &disk), file.clone()).await?;
                let part = part_name(&place.path, &download.version_id);
                if download.over != Some(seen.stamp.inode) {
                    self.edited_download(download, path, (parent.as_path(), part.as_str()), file)
                        .await?;
                }
            }
            (LocalEffect::Download(download), _) => {
                self.departed_download(download, place, path).await?;
            }
            (LocalEffect::Folder { id }, Some(Kind::Folder { inode })) if is_new(inode) => {
                // What the user deleted in it stays deleted, as under its own name.
                if name == parked_name(id) {
                    self.move_entry(id, &path, path.clone())?;
                }
                self.add_folder(path, id, inode)?;
            }
            (LocalEffect::Move { id, inode, from }, Some(kind)) => {
                // A save through a temporary file has replaced the inode since.
                let is_saved = matches!(kind, Kind::File { seen, .. } if is_new(seen.stamp.inode))
                    && base.is_none()
                    && matches!(host.lookup(&self.pair.root.join(from)), Ok(None));
                // Where case is ignored, the old spelling is found under the new one too.
                let is_pending = from.to_lowercase() == place.path.to_lowercase()
                    && !host.has_exact_name(&disk).unwrap_or(false);
                if (kind.inode() == Some(*inode) || is_saved) && !is_pending {
                    self.move_entry(id, from, path)?;
                }
            }
            (LocalEffect::Removal { id }, None) if base.as_ref().map(Base::id) == Some(id) => {
                self.write(Edit::Forget { path })?;
            }
            (LocalEffect::ExecutableBit(wanted), Some(Kind::File { executable, .. })) => {
                if let (Some(Base::File(was)), true) = (base, executable == *wanted) {
                    let base = Base::File(BaseFile { executable, ..was });
                    self.write(Edit::Base { path, base, chunks: None })?;
                }
            }
            (_, _) => {}
        }
        Ok(())
    }

    /// Returns whether a receipt shows the move. An unplugged disk can have lost it all the same,
    /// so the old place must be free, unless an entry `has_arrived` at the new one.
    fn has_moved(
        &mut self,
        id: &str,
        (from, to): (&str, &str),
        has_arrived: bool,
    ) -> Result<bool, StateError> {
        let receipt = Receipt::Move { id: id.to_owned(), to: to.to_owned() };
        if !self.state.has_receipt(self.key, &receipt) {
            return Ok(false);
        }
        let Some(old) = self.find(id, from)?.filter(|_| !has_arrived) else {
            return Ok(has_arrived);
        };
        let (folder, name) = split(&old);
        let Some(parent) = self.on_disk(folder)? else { return Ok(false) };
        Ok(matches!(self.pair.host.lookup(&parent.join(name)), Ok(None)))
    }

    /// Records the downloaded version if its part has left the folder `parent`, so that `file`
    /// becomes the next version.
    async fn edited_download(
        &mut self,
        download: &PlannedDownload,
        path: String,
        (parent, part): (&Path, &str),
        file: BaseFile,
    ) -> Result<(), Failure> {
        let Some(stamp) = self.parts.get(part).copied().flatten() else { return Ok(()) };
        // The part is also gone if the user has replaced its folder.
        let (host, folder) = (&self.pair.host, split(&path).0);
        let inodes = self.base(folder)?.map(|it| it.inode()).zip(host.inode_and_mtime(parent));
        let is_same_folder =
            folder.is_empty() || inodes.is_some_and(|(was, now)| was.may_be(now.0));
        if !is_same_folder
            || !self.is_unrecorded(download, &path, stamp)?
            || host.has_part(parent, part, stamp.size).unwrap_or(true)
        {
            return Ok(());
        }
        self.record_download(path, BaseFile { stamp, ..file }).await
    }

    /// Records a download that the user has moved or deleted, so that the plan sends that change.
    /// A missing part is too little evidence here: deleting it would delete the server's file.
    async fn departed_download(
        &mut self,
        download: &PlannedDownload,
        place: &LocalPlace,
        path: String,
    ) -> Result<(), Failure> {
        let part = part_name(&place.path, &download.version_id);
        let Some(stamp) = self.parts.get(&part).copied().flatten() else { return Ok(()) };
        let folder = split(&path).0;
        let has_folder = folder.is_empty() || self.base(folder)?.is_some_and(|it| it.is_folder());
        if !has_folder || !self.is_unrecorded(download, &path, stamp)? {
            return Ok(());
        }
        let Pair { host, root, .. } = self.pair;
        // An unplugged disk can lose a rename that has a receipt.
        if host.seen(&root.join(folder).join(part)).is_some() {
            return Ok(());
        }
        let mut executable = [false, true].into_iter().find(|&executable| {
            let receipt =
                Receipt::Download { part: stamp.inode, id: download.id.clone(), executable };
            self.state.has_receipt(self.key, &receipt)
        });
        if executable.is_none() {
            let search = || search::by_inode(host, root, &self.part_inodes);
            // Without a birth time, another file may have reused the inode.
            if let Some(Kind::File { seen, executable: bit }) =
                self.moved.get_or_insert_with(search).get(&stamp.inode)
                && (stamp.inode.born != 0 || seen.stamp == stamp)
            {
                executable = Some(*bit);
            }
        }
        let Some(executable) = executable else { return Ok(()) };
        let (id, version_id) = (download.id.clone(), download.version_id.clone());
        self.record_download(path, BaseFile { id, version_id, stamp, executable }).await
    }

    /// A batch stays open until its last file ends, so the base may be further on.
    fn is_unrecorded(
        &mut self,
        download: &PlannedDownload,
        path: &str,
        stamp: Stamp,
    ) -> Result<bool, StateError> {
        Ok(match self.base(path)? {
            Some(Base::File(was)) => {
                let is_older = was.id == download.id && was.stamp.inode.born < stamp.inode.born;
                was.version_id != download.version_id
                    && download.over.map_or(is_older, |over| over == was.stamp.inode)
            }
            Some(Base::Folder { .. }) => false,
            None => {
                self.find(&download.id, path)?.is_none()
                    && self.state.view()?.nodes.get(&download.id)?.is_some()
            }
        })
    }

    /// `file` has the stamp of the part.
    async fn record_download(&mut self, path: String, mut file: BaseFile) -> Result<(), Failure> {
        // An edit may have kept the size and the time.
        file.stamp.modified = file.stamp.modified.wrapping_add(1);
        let chunks = version_chunks(&self.engine.client, &file.id, &file.version_id).await?;
        if chunks.is_some() {
            self.write(Edit::Base { path, base: Base::File(file), chunks })?;
        }
        Ok(())
    }

    /// Records `file` if it has the download's content.
    async fn downloaded(
        &mut self,
        download: &PlannedDownload,
        (path, disk): (String, &Path),
        file: BaseFile,
    ) -> Result<(), Failure> {
        let (engine, stamp) = (self.engine, file.stamp);
        let is_recorded = matches!(self.base(&path)?, Some(Base::File(was))
            if was.version_id == file.version_id || was.stamp == stamp);
        if is_recorded || stamp.size != download.size || download.over == Some(stamp.inode) {
            return Ok(());
        }
        let (host, source) = (engine.host.clone(), disk.to_owned());
        let cut = move || {
            let (mut chunks, mut hasher) = (Vec::<Chunk>::new(), node_base::Sha256Hasher::new());
            let read = chunking::chunk_file(&host, &source, |group| {
                for (chunk, bytes) in group {
                    hasher.update(&bytes);
                    chunks.push(chunk);
                }
                true
            });
            read.is_ok_and(|len| len == stamp.size).then(|| (chunks, hasher.finish()))
        };
        let Some((chunks, checksum)) = engine.world.blocking(cut).await else { return Ok(()) };
        let is_same = match download.checksum {
            Some(expected) => expected == checksum,
            None => match version_chunks(&engine.client, &file.id, &file.version_id).await? {
                Some(stored) => stored == chunks || engine.has_all(disk.to_owned(), stored).await,
                None => download.modified == Some(disk::modified_at(&stamp)),
            },
        };
        if is_same {
            let file = BaseFile { stamp: lasting(stamp, engine.world.wall()), ..file };
            self.write(Edit::Base { path, base: Base::File(file), chunks: Some(chunks) })?;
        }
        Ok(())
    }
}
