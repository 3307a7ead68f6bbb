//! Starts from the files that a directory already has, as [`plan_copy`] decides.
//!
//! One transaction records the result. It gives each outdated item a base entry without an id, so
//! that a later pass deletes whatever is left of it after a failure or a crash.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use api_language::message;
use api_sync_core::{
    Base, BaseFile, Cause, CopiedFile, CopyPlan, Departure, ExistingCopy, Inode, Local, Remote,
    Step, chain, is_within, plan_copy, split,
};
use api_types::v1::devices::SyncedVersion;

use super::Run;
use super::restored::{Restored, has_kept_time};
use crate::existing::{self, BATCH_FILES};
use crate::failure::Failure;
use crate::local::disk;
use crate::local::filter::{IGNORE_FILE, Selection};
use crate::local::scan::Scan;
use crate::local::trash::Trash;
use crate::reconcile::execute::running::lasting;
use crate::reconcile::observe::round::Round;
use crate::remote::history;
use crate::state::ledger::Key;
use crate::state::records::CopyCheck;
use crate::state::trash_index::{self, TrashedFile};
use crate::state::{Chunk, Edit, StateError};

/// How many excluded items of a copy are compared once they are included.
const EXCLUDED_MAX: usize = 10_000;

/// A directory that is being compared with the share's history.
struct Directory {
    scan: Scan,
    /// The paths at and below which items are compared. The empty one stands for all.
    scope: BTreeSet<String>,
    /// Other directories have the scope's paths, so the base may not describe their files.
    is_replaced: bool,
    /// The scope may also hold the user's work, so only files that kept their times are compared.
    is_suspected: bool,
    copy: ExistingCopy,
    /// The chunks of the files whose content the share has or had.
    chunks: BTreeMap<String, Vec<Chunk>>,
    /// The ids of the folders that the server has at the same path, and the base lacks.
    matched: BTreeMap<String, String>,
    /// The base has gained or changed an entry.
    has_adopted: bool,
}

impl Directory {
    fn new(scan: Scan, scope: BTreeSet<String>, is_replaced: bool) -> Self {
        let (copy, chunks, matched, has_adopted, is_suspected) = Default::default();
        Self { scan, scope, is_replaced, is_suspected, copy, chunks, matched, has_adopted }
    }

    fn covers(&self, path: &str) -> bool {
        self.scope.contains("") || is_within(&self.scope, path)
    }

    /// Returns a base entry for the local item at `path`.
    fn base(&self, path: &str, id: &str, version_id: &str) -> Base {
        let (id, version_id) = (id.to_owned(), version_id.to_owned());
        match self.scan.tree[path] {
            Local::Folder(inode) => Base::Folder { id, inode },
            Local::File(file) => {
                let (stamp, executable) = (file.stamp, file.executable);
                Base::File(BaseFile { id, version_id, stamp, executable })
            }
        }
    }
}

impl Run<'_> {
    /// Compares the items that no sync has seen yet, if they were there before it began, or came
    /// with a replaced root. Returns whether the pass is outdated.
    pub(super) async fn start_from_copy(
        &mut self,
        round: &Round,
        is_other_folder: bool,
    ) -> Result<bool, Failure> {
        let (engine, pair, state) = (self.engine, self.pair, self.state);
        let mut check = state.copy_check()?;
        let root =
            if is_other_folder { pair.host.identity(&pair.root).ok().flatten() } else { None };
        let is_replaced = root.is_some() && root != check.replaced_root;
        let mut scope = BTreeSet::from_iter(is_replaced.then(String::new));
        check.waiting.retain(|path, is_folder| {
            let is_due = path.is_empty() || is_selected(&round.selection, path, *is_folder);
            scope.extend(is_due.then(|| path.clone()));
            !is_due
        });
        if scope.is_empty() || pair.file.is_some() {
            return Ok(false);
        }
        // A first upload of any size costs one request, and no memory.
        if !is_replaced && self.has_nothing_to_compare().await? {
            state.write_unsynced(&[Edit::CopyCheck(CopyCheck::default())])?;
            return Ok(false);
        }
        let scan = existing::scan(engine, &pair.root, pair.policy, round.selection.clone()).await?;
        if is_replaced && scan.seen.is_empty() {
            // It may be the mount point of a missing disk, or wait for a backup to be restored.
            return Ok(false);
        }
        let mut directory = Directory::new(scan, scope, is_replaced);
        check.replaced_root = root.or(check.replaced_root);
        for item in directory.scan.excluded.iter().filter(|it| directory.covers(&it.path)) {
            if check.waiting.len() < EXCLUDED_MAX && !round.selection.is_leftover(&item.path) {
                let is_folder = matches!(item.kind, disk::Kind::Folder { .. });
                let is_left_out = !is_selected(&round.selection, &item.path, is_folder);
                check.waiting.extend(is_left_out.then(|| (item.path.clone(), is_folder)));
            }
        }
        self.list_unsynced(round, &mut directory)?;
        Box::pin(self.adopt_identical(round, &mut directory)).await?;
        let plan = Box::pin(self.decide_on_copy(&mut directory)).await?;
        let has_effect = directory.has_adopted
            || plan.outdated.len() + plan.outdated_folders.len() > 0
            || plan.moves.len() + plan.origins.len() > 0;
        if !has_effect {
            state.write_unsynced(&[Edit::CopyCheck(check)])?;
            return Ok(false);
        }
        Box::pin(self.apply_copy(round, directory, &plan, check)).await?;
        Ok(true)
    }

    /// Compares the places of a slice that seem to be restored from a backup. Returns whether
    /// they are, so that the pass is outdated.
    pub(super) async fn start_from_backup(&mut self, round: &Round) -> Result<bool, Failure> {
        let (engine, pair, state) = (self.engine, self.pair, self.state);
        if round.is_import || pair.file.is_some() {
            return Ok(false);
        }
        let Restored { replaced, former } =
            Restored::find(&round.trees, &self.notes, &state.view()?, pair.root_id())?;
        let scope = &replaced | &former;
        if scope.iter().all(|path| is_within(&self.compared_places, path)) {
            return Ok(false);
        }
        self.compared_places.extend(scope.iter().cloned());
        let scan = existing::scan(engine, &pair.root, pair.policy, round.selection.clone()).await?;
        let mut directory = Directory { is_suspected: true, ..Directory::new(scan, scope, true) };
        self.list_unsynced(round, &mut directory)?;
        let plan = Box::pin(self.decide_on_copy(&mut directory)).await?;
        // A folder that was replaced by mostly new content is the user's work.
        let is_restored = plan.outdated.len() > plan.new.len()
            || plan.outdated.keys().any(|path| is_within(&former, path));
        if is_restored {
            Box::pin(self.apply_copy(round, directory, &plan, state.copy_check()?)).await?;
        }
        Ok(is_restored)
    }

    async fn apply_copy(
        &mut self,
        round: &Round,
        mut directory: Directory,
        plan: &CopyPlan,
        check: CopyCheck,
    ) -> Result<(), Failure> {
        self.record_copy(&directory, plan, check)?;
        Box::pin(self.trash_outdated(round, &mut directory, plan)).await;
        self.move_new_items(round, &directory, plan);
        self.transfers.write().await
    }

    async fn has_nothing_to_compare(&mut self) -> Result<bool, Failure> {
        let Self { engine, pair, state, .. } = *self;
        if pair.host.list(&pair.root).is_ok_and(|entries| entries.is_empty()) {
            return Ok(true);
        }
        let has_items = !state.view()?.nodes.children(pair.root_id())?.is_empty();
        Ok(!has_items && history::is_blank(&engine.client, &pair.device.share_id).await?)
    }

    fn on_disk(&self, directory: &Directory, path: &str) -> PathBuf {
        self.pair.root.join(directory.scan.on_disk(path))
    }

    /// Fills the copy. It leaves out what the passes can trace.
    fn list_unsynced(&self, round: &Round, directory: &mut Directory) -> Result<(), StateError> {
        let (view, dragged) = (self.state.view()?, self.dragged_inodes(directory)?);
        let mut copy = ExistingCopy::default();
        for (path, local) in &directory.scan.tree {
            let base = view.base(path)?.filter(|base| base.is_folder() == local.is_folder());
            let id = base.map(|base| base.id().to_owned());
            let is_open = directory.covers(path)
                && !is_within(&round.left_elsewhere, path)
                && !dragged.contains(&local.inode())
                && (!directory.is_suspected || local.is_folder() || has_kept_time(local));
            match (local, id) {
                (Local::Folder(_), id) if is_open || id.is_some() => {
                    copy.folders.insert(path.clone(), id.filter(|id| !id.is_empty()));
                }
                (Local::File(file), id) if is_open && (id.is_none() || directory.is_replaced) => {
                    let file = CopiedFile { size: file.stamp.size, checksum: None };
                    copy.files.insert(path.clone(), file);
                }
                (_, id) => copy.synced.extend(id.map(|id| (path.clone(), id))),
            }
        }
        directory.copy = copy;
        Ok(())
    }

    /// Returns the inodes that came from a synced folder which is still in its place.
    fn dragged_inodes(&self, directory: &Directory) -> Result<BTreeSet<Inode>, StateError> {
        let inodes = directory.scan.tree.values().map(Local::inode).filter(|it| it.born != 0);
        let keys = Vec::from_iter(inodes.map(|inode| Key::Inode(inode.number)));
        let (own, mut found) = (self.state.ledger(), BTreeSet::new());
        let mut ledgers = Vec::from_iter((!directory.scope.contains("")).then(|| own.clone()));
        for ledger in own.others()? {
            let Ok(Some(owner)) = ledger.owner() else { continue };
            let root = PathBuf::from(owner.root);
            let identity = self.pair.host.identity(&root).ok().flatten();
            // Nested folders have the same inodes without a drag.
            let is_apart = !root.starts_with(&self.pair.root) && !self.pair.root.starts_with(&root);
            let is_in_place = identity.is_some_and(|it| disk::is_same(&it, &owner.identity));
            ledgers.extend((is_apart && is_in_place).then_some(ledger));
        }
        for ledger in ledgers {
            let rows = ledger.search(&keys).unwrap_or_default();
            found.extend(rows.iter().map(|row| row.base.inode()).filter(|it| it.born != 0));
        }
        Ok(found)
    }

    /// Records the files that have the content of their base entry or of the server's file.
    async fn adopt_identical(
        &mut self,
        round: &Round,
        directory: &mut Directory,
    ) -> Result<(), Failure> {
        let (engine, state, root) = (self.engine, self.state, self.pair.root_id());
        let paths = Vec::from_iter(directory.copy.files.keys().cloned());
        for batch in paths.chunks(BATCH_FILES) {
            let (view, mut alike, mut edits) = (state.view()?, Vec::new(), Vec::new());
            for path in batch {
                let size = directory.copy.files[path].size;
                let base = match view.base(path)? {
                    Some(Base::File(base)) if base.stamp.size == size => Some(base),
                    _ => None,
                };
                let remote = match view.nodes.find(root, path)? {
                    Some(Remote::File(remote)) if remote.size == size => Some(remote),
                    _ => None,
                };
                alike.extend((base.is_some() || remote.is_some()).then_some((path, base, remote)));
            }
            drop(view);
            let files = Vec::from_iter(alike.iter().map(|it| self.on_disk(directory, it.0)));
            let contents = existing::read(engine, &files).await?;
            for ((path, base, remote), content) in alike.into_iter().zip(contents) {
                let (Some(content), Local::File(local)) = (content, directory.scan.tree[path])
                else {
                    continue;
                };
                let stamp = lasting(local.stamp, round.seen);
                let is_intact = state.chunks(path)?.as_ref() == Some(&content.chunks);
                let base = match (base, remote) {
                    (Some(base), _) if is_intact => BaseFile { stamp, ..base },
                    (_, Some(remote)) if remote.checksum == Some(content.checksum) => {
                        let there = remote.executable.filter(|_| !round.capabilities.keeps_marks);
                        let executable = there.unwrap_or(local.executable);
                        BaseFile { id: remote.id, version_id: remote.version_id, stamp, executable }
                    }
                    (_, _) => continue,
                };
                directory.copy.files.remove(path);
                directory.copy.synced.insert(path.clone(), base.id.clone());
                let (base, chunks) = (Base::File(base), Some(content.chunks));
                edits.push(Edit::Base { path: path.clone(), base, chunks });
            }
            directory.has_adopted |= !edits.is_empty();
            state.write_unsynced(&edits)?;
        }
        Ok(())
    }

    /// An identical copy needs no history.
    async fn decide_on_copy(&mut self, directory: &mut Directory) -> Result<CopyPlan, Failure> {
        let Self { engine, pair, state, .. } = *self;
        let mut copy = std::mem::take(&mut directory.copy);
        let (nodes, mut is_identical) = (state.view()?.nodes, copy.files.is_empty());
        for (path, _) in copy.folders.iter().filter(|(_, id)| id.is_none()) {
            match nodes.find(pair.root_id(), path)? {
                Some(Remote::Folder(id)) => directory.matched.extend([(path.clone(), id)]),
                _ => is_identical = false,
            }
        }
        drop(nodes);
        if is_identical {
            return Ok(CopyPlan::default());
        }
        let listed = history::fetch(&engine.client, &pair.device.share_id, &copy).await?;
        let history = match listed {
            Some(history) => history,
            None => history::of_present(state, pair.root_id(), &self.notes)?,
        };
        let scan = &directory.scan;
        let disk = |path: &str| pair.root.join(scan.on_disk(path));
        directory.chunks = existing::add_checksums(engine, &mut copy, &history, disk).await?;
        let (root, folding) = (pair.root_id().to_owned(), pair.policy.into());
        Ok(engine.world.blocking(move || plan_copy(&copy, &history, &root, folding)).await)
    }

    fn record_copy(
        &mut self,
        directory: &Directory,
        plan: &CopyPlan,
        check: CopyCheck,
    ) -> Result<(), StateError> {
        let mut edits = Vec::new();
        // An older copy lacks files because of its age, and its changes are not based on the base.
        if directory.is_replaced && plan.outdated.len() + plan.outdated_folders.len() > 0 {
            let mut base = self.state.base()?;
            let Scan { tree, blocked, .. } = &directory.scan;
            let is_missing = |path: &str| !tree.contains_key(path) && !is_within(blocked, path);
            // The restore has also removed the places that its items have moved to since.
            let ids = BTreeSet::from_iter(plan.outdated.values().map(|it| it.0.as_str()));
            let moved = base.iter().filter(|it| ids.contains(it.1.id()));
            let tops = moved.filter_map(|(path, _)| chain(path).find(|at| is_missing(at)));
            let removed = BTreeSet::from_iter(tops.map(str::to_owned));
            // Forgetting a folder would also forget what the user has moved out of it.
            let here = tree.values().map(Local::inode).filter(|_| directory.is_suspected);
            let here = BTreeSet::from_iter(here);
            let dragged = base.iter().filter(|it| here.contains(&it.1.inode()));
            let traced = BTreeSet::from_iter(dragged.flat_map(|it| chain(it.0)).map(str::to_owned));
            let is_unconfirmed = |path: &String| {
                plan.new.contains(path)
                    || is_missing(path)
                        && !traced.contains(path)
                        && (directory.covers(path) || is_within(&removed, path))
            };
            let paths = base.keys().filter(|path| is_unconfirmed(path));
            edits.extend(paths.map(|path| Edit::Forget { path: path.clone() }));
            self.notes.held.clear();
            base.retain(|path, base| base.is_folder() || is_unconfirmed(path));
            self.notes.unlink(&base);
        }
        let unlinked = plan.outdated.keys().chain(&plan.outdated_folders).map(|path| (path, ""));
        let matched = directory.matched.iter().map(|(path, id)| (path, id.as_str()));
        for (path, id) in matched.chain(unlinked) {
            let (base, chunks) =
                (directory.base(path, id, ""), directory.chunks.get(path).cloned());
            edits.push(Edit::Base { path: path.clone(), base, chunks });
        }
        for (path, origins) in &plan.origins {
            for (id, restricted) in origins.iter().filter_map(|ids| ids.split_first()) {
                restricted.iter().for_each(|id| self.notes.assume_restricted(id));
                let (base, folders) = (directory.base(path, id, ""), restricted.iter().rev());
                let (cause, folders) = (Cause::Unlinked, folders.cloned().collect());
                self.notes.add_departure(Departure { cause, path: path.clone(), base, folders });
            }
        }
        edits.extend(Edit::notes(&mut self.notes));
        // The next pass compares every folder, and records the mount points among them.
        edits.extend([Edit::Settings(String::new()), Edit::CopyCheck(check)]);
        self.state.write(&edits)
    }

    /// An open document is left to the passes. So is an ignore file, which must stay in effect.
    async fn trash_outdated(&mut self, round: &Round, directory: &mut Directory, plan: &CopyPlan) {
        let Self { engine, pair, .. } = *self;
        let mut files = Vec::new();
        for (path, (file_id, version_id)) in &plan.outdated {
            if !round.open.contains_key(path) && split(path).1 != IGNORE_FILE {
                let (file_id, version_id) = (file_id.clone(), version_id.clone());
                let version = SyncedVersion { file_id, version_id };
                let chunks = directory.chunks.remove(path).unwrap_or_default();
                let file =
                    TrashedFile { place: PathBuf::new(), path: path.clone(), version, chunks };
                files.push((self.on_disk(directory, path), directory.scan.seen[path], file));
            }
        }
        let trash = Trash::new(&pair.host, &pair.trash, &pair.root, round.seen);
        let move_all = move || {
            let mut trashed = Vec::new();
            for (disk, seen, file) in files {
                if let Ok(Some(place)) = trash.put_unchanged(&disk, &file.path, seen) {
                    trashed.push(TrashedFile { place: place.to_owned(), ..file });
                }
            }
            trash_index::add(&trash, &trashed);
            trashed
        };
        for TrashedFile { place, path, .. } in engine.world.blocking(move_all).await {
            *self.outcome.trashed.entry(place).or_default() += 1;
            self.transfers
                .touched
                .extend(self.on_disk(directory, &path).parent().map(PathBuf::from));
            self.transfers.edits.push(Edit::Forget { path });
        }
        if !plan.outdated.is_empty() {
            engine.warn(message!(
                "outdated files in {folder} go to the local trash ({count}), because the share has \
                 changed, moved or deleted them",
                folder = pair.root.display().to_string(),
                count = plan.outdated.len()
            ));
        }
    }

    /// An item that cannot be moved is uploaded where it is, with the restrictions of its origins.
    fn move_new_items(&mut self, round: &Round, directory: &Directory, plan: &CopyPlan) {
        let (engine, host) = (self.engine, &self.pair.host);
        for (path, to) in &plan.moves {
            let is_folder = directory.scan.tree[path].is_folder();
            // An ignore file keeps the items beside it local.
            if !is_selected(&round.selection, to, is_folder)
                || is_within(&round.left_elsewhere, to)
                || is_within(&directory.scan.blocked, to)
                || round.open.contains_key(path)
                || split(path).1 == IGNORE_FILE
            {
                continue;
            }
            let (old, new) = (self.on_disk(directory, path), self.on_disk(directory, to));
            let made = host.make_folders(new.parent().unwrap_or(&new));
            match made.and_then(|()| host.rename_no_replace(&old, &new)) {
                Ok(()) => {
                    let (from, to, id) = (path.clone(), to.clone(), String::new());
                    engine.did(&Step::MoveLocal { from, to, id, wanted: None });
                    self.transfers
                        .edits
                        .extend(is_folder.then(|| Edit::Forget { path: path.clone() }));
                }
                Err(error) => tracing::debug!(%error, path, "a new item cannot follow its folder"),
            }
        }
    }
}

fn is_selected(selection: &Selection, path: &str, is_folder: bool) -> bool {
    selection.takes(path, is_folder) && selection.takes_folder(split(path).0)
}
