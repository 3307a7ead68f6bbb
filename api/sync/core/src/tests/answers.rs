//! The facts of a [`Device`].

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use node_base::Sha256;

use super::device::Device;
use super::model::{Content, There};
use crate::tree::below;
use crate::{
    AccessChange, BaseFile, Chunk, Compare, ContentCheck, DragEnd, Facts, Hold, Inode, Mounting,
    Presence, QuestionRecord, SourceRestrictions, Step, Trees, split,
};

/// What a device knows besides its files. Paths are those of the model.
#[derive(Clone, Default)]
pub(super) struct Disk {
    /// The documents that have a lock file, and those that only have a writer.
    pub(super) locked: BTreeSet<String>,
    pub(super) written: BTreeSet<String>,
    pub(super) mount_points: BTreeSet<String>,
    pub(super) has_busy_git: bool,
    /// The synced folders that no process syncs.
    pub(super) dormant: BTreeSet<usize>,
    /// These four have the paths of a single snapshot.
    pub(super) regenerated: BTreeSet<String>,
    pub(super) unsynced: Vec<Hold>,
    pub(super) unread: BTreeMap<String, String>,
    pub(super) failed: BTreeSet<String>,
}

pub(super) fn checksum(content: Content) -> Sha256 {
    let mut bytes = [0; 32];
    bytes[..4].copy_from_slice(&content.to_le_bytes());
    Sha256(bytes)
}

pub(super) struct Answers<'a> {
    pub(super) device: &'a Device,
    pub(super) mounting: Mounting,
    pub(super) mounts: &'a [usize],
}

impl Answers<'_> {
    fn server(&self, folder: usize) -> Vec<(&String, &There)> {
        let mount = self.mounts[folder].to_string();
        self.device.model.there.iter().filter(|it| it.0.starts_with(&mount)).collect()
    }

    fn content(&self, path: &str) -> Option<Content> {
        self.device.model.content_here(&self.place(path))
    }

    fn document(&self, content: Content) -> Content {
        self.device.documents.get(&content).copied().unwrap_or(content)
    }
}

impl Facts for Answers<'_> {
    type Error = Infallible;

    fn place(&self, path: &str) -> String {
        let (at, path) = self.mounting.locate(path);
        format!("{}/{path}", self.mounts[at]).trim_end_matches('/').to_owned()
    }

    fn has_writer(&self, path: &str) -> bool {
        self.device.disk.written.contains(&self.place(path))
    }

    fn is_mount_point(&self, path: &str) -> bool {
        self.device.disk.mount_points.contains(&self.place(path))
    }

    fn has_git_moved(&self, _: &str, _: &str, _: &str) -> bool {
        self.device.disk.has_busy_git
    }

    fn born_since(&self, _: i64) -> Vec<(String, Inode)> {
        let (model, mount) = (&self.device.model, self.mounts[0].to_string());
        let all = below(&model.here, &mount).skip(1).filter(|_| self.mounting == Mounting::Single);
        all.filter_map(|(path, it)| Some((path[2..].to_owned(), model.inode(it.inode()?))))
            .collect()
    }

    fn folder_times<'t>(&self, _: &'t Trees) -> BTreeMap<&'t str, i64> {
        BTreeMap::new()
    }

    fn moved_from(&self, _: &Trees, _: &BTreeMap<String, i64>) -> BTreeMap<String, Vec<String>> {
        let all = self.device.model.moved_from.iter().filter(|_| self.mounting == Mounting::Single);
        all.map(|(path, folders)| (path.clone(), folders.clone())).collect()
    }

    fn regenerated(&self, _: &Trees) -> BTreeSet<String> {
        self.device.disk.regenerated.clone()
    }

    fn unsynced_places(&self, _: &Trees) -> Result<Vec<Hold>, Infallible> {
        Ok(self.device.disk.unsynced.clone())
    }

    fn server_parent(&self, folder: usize, id: &str) -> Result<Option<String>, Infallible> {
        let path = self.server(folder).into_iter().find(|it| it.1.id() == id).map(|it| it.0);
        Ok(path.and_then(|it| self.device.model.there.get(split(it).0)).map(|it| it.id().into()))
    }

    fn chunks(&self, base: &str) -> Result<Option<Vec<Chunk>>, Infallible> {
        let content = self.device.model.base_content.get(&self.place(base));
        Ok(content.map(|it| vec![Chunk { hash: checksum(*it), size: 1 }]))
    }

    fn is_synced(&self, path: &str) -> Result<bool, Infallible> {
        Ok(self.device.model.base.contains_key(&self.place(path)))
    }

    fn count_synced(&self, _: usize, counts: &dyn Fn(&str) -> bool) -> Result<usize, Infallible> {
        let mount = self.place("");
        Ok(below(&self.device.model.base_content, &mount).filter(|it| counts(&it.0[2..])).count())
    }

    fn find_contents(
        &self,
        wanted: BTreeSet<Sha256>,
        except: &BTreeSet<&str>,
    ) -> Result<BTreeSet<Sha256>, Infallible> {
        let others = self.server(0).into_iter().filter(|it| !except.contains(it.1.id()));
        let all = others.filter_map(|it| self.device.model.content_there(it.0)).map(checksum);
        Ok(&wanted & &all.collect())
    }

    fn unread_ignore_files(
        &self,
        _: &BTreeSet<&str>,
        _: &BTreeSet<&str>,
    ) -> Result<BTreeMap<String, String>, Infallible> {
        Ok(self.device.disk.unread.clone())
    }

    fn has_failed(&self, step: &Step) -> bool {
        self.device.disk.failed.contains(step.path())
    }

    fn questions(&self) -> Vec<QuestionRecord> {
        self.device.records.clone()
    }

    async fn has_chunks(&self, path: &str, chunks: Vec<Chunk>) -> Option<bool> {
        Some(self.content(path).map(checksum) == Some(chunks[0].hash))
    }

    async fn compare(
        &self,
        trees: &Trees,
        checks: &[ContentCheck],
    ) -> Result<Vec<Option<bool>>, Infallible> {
        let is_same = |ContentCheck { path, with }: &ContentCheck| {
            let other = match (with, &trees.remote.get(path)) {
                (Compare::Remote, Some(crate::Remote::File(file))) => file.checksum,
                _ => self.device.model.base_content.get(&self.place(path)).copied().map(checksum),
            };
            Some(self.content(path).map(checksum) == other)
        };
        Ok(checks.iter().map(is_same).collect())
    }

    async fn resembling<'p>(
        &self,
        candidates: &[(&BaseFile, Vec<&'p str>)],
    ) -> Result<Vec<Vec<&'p str>>, Infallible> {
        let similar = |(was, paths): &(&BaseFile, Vec<&'p str>)| {
            let There::File { content, .. } = self.device.last_seen[&was.id].2 else { panic!() };
            let is_version = |it: Content| self.document(it) == self.document(content);
            paths
                .iter()
                .copied()
                .filter(|path| self.content(path).is_some_and(is_version))
                .collect()
        };
        Ok(candidates.iter().map(similar).collect())
    }

    async fn look_up(&self, id: &str) -> Result<Presence, Infallible> {
        Ok(match self.device.model.there.values().any(|it| it.id() == id) {
            true => Presence::Elsewhere,
            false if self.device.purged.contains(id) => Presence::Unknown,
            false => Presence::Trashed,
        })
    }

    async fn access_change(
        &self,
        from: &DragEnd,
        to: &DragEnd,
    ) -> Result<AccessChange, Infallible> {
        let [before, after] = [from, to].map(|end| self.device.restrictions(end.id()));
        Ok(match () {
            () if before == after => AccessChange::None,
            () if before.is_subset(&after) => AccessChange::NoNewReader,
            () => AccessChange::NewReaders,
        })
    }

    async fn source_restrictions(&self, _: &str) -> Result<SourceRestrictions, Infallible> {
        Ok(SourceRestrictions { restricted: self.device.restricted.clone(), above: Vec::new() })
    }
}
