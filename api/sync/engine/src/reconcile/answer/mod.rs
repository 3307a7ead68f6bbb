//! Answers what [`api_sync_core::decide`] asks. It reads, and changes nothing.

mod content;
mod exclusion;
mod server;
mod successors;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use api_sync_core::{
    AccessChange, BaseFile, Chunk, ContentCheck, Decided, DragEnd, Facts, Hold, Inode, Knowledge,
    Mounting, Presence, QuestionRecord, Remote, Snapshot, SourceRestrictions, Step, Trees, decide,
    join, split,
};
use futures_util::future::BoxFuture;
use node_base::Sha256;
use node_base::plant::{self, Bug};

pub(super) use self::content::Compared;
pub(super) use self::server::Readers;
use crate::failure::Failure;
use crate::host::Host;
use crate::local::git_index::Tracked;
use crate::local::scan::Scan;
use crate::local::{regenerated, renames};
use crate::reconcile::execute::failures::BackgroundFailures;
use crate::reconcile::filters::ignore_file;
use crate::reconcile::observe::round::Round;
use crate::reconcile::pair::Pair;
use crate::reconcile::questions;
use crate::state::view::Reader;
use crate::transfer::engine::Engine;

/// How much older than a move of Git its index may be, in milliseconds.
const GIT_MS: i64 = 60_000;

/// One synced folder of a snapshot.
pub(super) struct Source<'a> {
    pub(super) pair: &'a Pair,
    pub(super) state: Reader<'a>,
    pub(super) round: &'a Round,
}

pub(super) struct Answers<'a> {
    pub(super) engine: &'a Engine,
    pub(super) mounting: Mounting,
    pub(super) folders: Vec<Source<'a>>,
    pub(super) readers: &'a Readers,
    pub(super) failures: &'a BackgroundFailures,
    pub(super) compared: Mutex<Compared>,
    /// By repository, once it was read.
    pub(super) tracked: Mutex<BTreeMap<PathBuf, Tracked>>,
}

impl<'a> Answers<'a> {
    /// Also returns what the comparisons of content have found on the way.
    pub(super) fn decide(
        self,
        snapshot: Snapshot,
        knowledge: Knowledge,
    ) -> BoxFuture<'a, Result<(Decided, Compared), Failure>> {
        Box::pin(async move {
            let decided = decide(snapshot, knowledge, &self).await?;
            Ok((decided, self.compared.into_inner().unwrap_or_else(PoisonError::into_inner)))
        })
    }

    fn host(&self) -> &Host {
        &self.engine.host
    }

    fn disk(&self, path: &str) -> PathBuf {
        let (at, path) = self.mounting.locate(path);
        self.folders[at].round.disk(self.folders[at].pair, path)
    }

    /// Calls `read` with a scan that has the snapshot's paths, and the place that they start at.
    fn with_scan<T>(&self, read: impl FnOnce(&Path, &Scan) -> T) -> T {
        if self.mounting == Mounting::Single {
            return read(&self.folders[0].pair.root, &self.folders[0].round.scan);
        }
        let mut all = Scan::default();
        for (at, Source { pair, round, .. }) in self.folders.iter().enumerate() {
            let (mount, Scan { seen, spellings, .. }) = (at.to_string(), &round.scan);
            all.seen.extend(seen.iter().map(|(path, it)| (join(&mount, path), *it)));
            all.spellings
                .extend(spellings.iter().map(|(path, it)| (join(&mount, path), it.clone())));
            all.spellings.insert(mount, pair.root.to_string_lossy().into_owned());
        }
        read(Path::new(""), &all)
    }
}

impl Facts for Answers<'_> {
    type Error = Failure;

    fn place(&self, path: &str) -> String {
        self.disk(path).display().to_string()
    }

    fn has_writer(&self, path: &str) -> bool {
        !plant::on(Bug::ReplaceOpenFile) && self.host().files().has_known_writer(&self.disk(path))
    }

    fn is_mount_point(&self, path: &str) -> bool {
        self.host().is_mount_point(&self.disk(path))
    }

    fn has_git_moved(&self, work_tree: &str, from: &str, to: &str) -> bool {
        let (host, root) = (self.host(), self.disk(work_tree));
        let repository = root.join(".git");
        let Some(index) = host.seen(&repository.join("index")) else { return false };
        // Git writes its index with each move, so an idle repository exempts nothing.
        let changed = host.inode_and_mtime(&self.disk(split(to).0)).map_or(0, |it| it.1);
        let is_recent = index.stamp.modified / 1_000_000 >= changed / 1_000_000 - GIT_MS;
        // Until a checkout ends, the index has the old path.
        let is_busy = host.seen(&repository.join("index.lock")).is_some();
        let is_tracked = |path: &str| {
            let mut all = self.tracked.lock().unwrap_or_else(PoisonError::into_inner);
            let tracked =
                all.entry(repository.clone()).or_insert_with(|| Tracked::read(host, &repository));
            // Git composes the names that macOS decomposes, as the trees do.
            tracked.has(path[work_tree.len()..].trim_start_matches('/'))
                || self
                    .disk(path)
                    .strip_prefix(&root)
                    .is_ok_and(|it| tracked.has(&it.to_string_lossy()))
        };
        (is_recent || is_busy) && is_tracked(to) || is_busy && is_tracked(from)
    }

    fn born_since(&self, time_ms: i64) -> Vec<(String, Inode)> {
        let mut found = Vec::new();
        for (at, Source { round, .. }) in self.folders.iter().enumerate() {
            let excluded =
                round.scan.excluded.iter().filter_map(|it| Some((&it.path, it.kind.inode()?)));
            let all = excluded.chain(round.scan.tree.iter().map(|(path, it)| (path, it.inode())));
            let new = all.filter(|it| it.1.born / 1_000_000 > time_ms);
            found.extend(new.map(|(path, inode)| (self.mounting.mount(at, path).into(), inode)));
        }
        found
    }

    fn folder_times<'t>(&self, trees: &'t Trees) -> BTreeMap<&'t str, i64> {
        self.with_scan(|root, scan| renames::folder_times(self.host(), root, scan, trees))
    }

    fn moved_from(
        &self,
        trees: &Trees,
        left_at: &BTreeMap<String, i64>,
    ) -> BTreeMap<String, Vec<String>> {
        self.with_scan(|root, scan| renames::sources(self.host(), root, scan, trees, left_at))
    }

    fn regenerated(&self, trees: &Trees) -> BTreeSet<String> {
        self.with_scan(|root, scan| regenerated::paths(self.host(), root, scan, trees))
    }

    fn unsynced_places(&self, trees: &Trees) -> Result<Vec<Hold>, Failure> {
        Ok(exclusion::holds(trees, &self.folders)?)
    }

    fn server_parent(&self, folder: usize, id: &str) -> Result<Option<String>, Failure> {
        Ok(self.folders[folder].state.view.nodes.get(id)?.map(|it| it.parent.unwrap_or_default()))
    }

    fn chunks(&self, base: &str) -> Result<Option<Vec<Chunk>>, Failure> {
        let (at, path) = self.mounting.locate(base);
        Ok(self.folders[at].state.chunks(path)?)
    }

    fn is_synced(&self, path: &str) -> Result<bool, Failure> {
        Ok(self.folders[0].state.view.base(path)?.is_some())
    }

    fn count_synced(&self, enough: usize, counts: &dyn Fn(&str) -> bool) -> Result<usize, Failure> {
        let mut count = 0;
        self.folders[0].state.view.find_base("", |path, base| {
            count += usize::from(!base.is_folder() && counts(path));
            count >= enough
        })?;
        Ok(count)
    }

    fn find_contents(
        &self,
        mut wanted: BTreeSet<Sha256>,
        except: &BTreeSet<&str>,
    ) -> Result<BTreeSet<Sha256>, Failure> {
        let (Source { pair, state, .. }, mut found) = (&self.folders[0], BTreeSet::new());
        let mut open = vec![pair.root_id().to_owned()];
        while let Some(folder) = open.pop().filter(|_| !wanted.is_empty()) {
            for (_, child) in state.view.nodes.children(&folder)? {
                match child {
                    Remote::Folder(id) => open.push(id),
                    Remote::File(file) if except.contains(&*file.id) => {}
                    Remote::File(file) => {
                        found.extend(file.checksum.and_then(|it| wanted.take(&it)))
                    }
                }
            }
        }
        Ok(found)
    }

    fn unread_ignore_files(
        &self,
        folders: &BTreeSet<&str>,
        adopted: &BTreeSet<&str>,
    ) -> Result<BTreeMap<String, String>, Failure> {
        Ok(ignore_file::unread(self.folders[0].pair, &self.folders[0].state, folders, adopted)?)
    }

    fn has_failed(&self, step: &Step) -> bool {
        self.failures.contains(step) || self.folders[0].pair.memory.refused.contains_key(step)
    }

    fn questions(&self) -> Vec<QuestionRecord> {
        questions::read(self.host())
    }

    async fn has_chunks(&self, path: &str, chunks: Vec<Chunk>) -> Option<bool> {
        content::compare_file(self.engine, self.disk(path), chunks)
            .await
            .ok()
            .map(|it| it.is_some())
    }

    async fn compare(
        &self,
        trees: &Trees,
        checks: &[ContentCheck],
    ) -> Result<Vec<Option<bool>>, Failure> {
        content::compare(self, trees, checks).await
    }

    async fn resembling<'p>(
        &self,
        candidates: &[(&BaseFile, Vec<&'p str>)],
    ) -> Result<Vec<Vec<&'p str>>, Failure> {
        Ok(Box::pin(successors::find(self, candidates)).await?)
    }

    async fn look_up(&self, id: &str) -> Result<Presence, Failure> {
        Ok(Box::pin(server::look_up(&self.engine.client, id)).await?)
    }

    async fn access_change(&self, from: &DragEnd, to: &DragEnd) -> Result<AccessChange, Failure> {
        Ok(Box::pin(self.readers.compare(&self.engine.client, from, to)).await?)
    }

    async fn source_restrictions(&self, source: &str) -> Result<SourceRestrictions, Failure> {
        let owner = &self.folders[0].round.sources[source];
        Ok(Box::pin(server::restrictions(&self.engine.client, owner)).await?)
    }
}
