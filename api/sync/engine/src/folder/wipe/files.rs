//! Removes the files of a folder that still have the content that was last synced.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use api_sync_core::{Base, BaseFile};
use api_types::v1::devices::{SyncedVersion, WipeCandidates};
use node_base::NamePolicy;

use super::{FolderWipe, VersionCheck};
use crate::failure::{Cause, Failure};
use crate::local::disk::{Entry, FileStat, Kind};
use crate::local::filter::IGNORE_FILE;
use crate::local::filter_backup::is_filter_file;
use crate::local::scan;
use crate::local::trash::{self, Trash};
use crate::state::trash_index::{self, TrashedFile};
use crate::state::view::View;
use crate::state::{Chunk, State, StateError};
use crate::transfer::chunking;

/// How many kept files of a folder are named.
const KEPT_PATHS_MAX: usize = 100;
/// What file managers leave in a folder. It is no reason to keep the folder of a lost share.
const VIEW_SETTINGS: [&str; 5] = [".DS_Store", ".directory", "Icon\r", "Thumbs.db", "desktop.ini"];

/// `live` lists the folders that are still synced, and so must stay as they are. What is left in
/// the local trash stays too, and is reported.
/// With `disposal`, the files go there instead of being deleted.
pub(super) fn remove_synced(
    state: &State,
    root: &Path,
    trash: Option<&Path>,
    live: &[PathBuf],
    are_stored: &VersionCheck<'_>,
    disposal: Option<&Trash>,
) -> Result<FolderWipe, Failure> {
    if let Some(synced) = live.iter().find(|other| root.starts_with(other)) {
        return Err(Cause::InsideSynced { path: root.to_owned(), synced: synced.clone() }.into());
    }
    let result = FolderWipe { folder: root.display().to_string(), ..FolderWipe::default() };
    let mut walk = Walk {
        state,
        view: state.view()?,
        disposal,
        candidates: Vec::new(),
        ignore_file: None,
        filter_files: Vec::new(),
        unindexed: Vec::new(),
        result,
    };
    let own = state.host.own_folders()?;
    let (mut open, mut synced) = (vec![(root.to_owned(), String::new(), false)], Vec::new());
    if let Some(trash) = trash.filter(|it| matches!(state.host.lookup(it), Ok(Some(_)))) {
        // Under this name it has no base entries.
        open.insert(0, (trash.to_owned(), trash::FOLDER.to_owned(), false));
    }
    while let Some((folder, path, is_synced)) = open.pop() {
        if live.contains(&folder) {
            walk.fail(&Cause::ContainsSynced { path: root.to_owned(), synced: folder }.into());
        } else if !own.contains(&folder) {
            open.extend(walk.visit(&folder, &path)?);
            walk.remove_stored(WipeCandidates::VERSIONS_MAX, are_stored)?;
            synced.extend(is_synced.then_some(folder));
        }
    }
    walk.remove_stored(1, are_stored)?;
    match walk.ignore_file.take() {
        Some((_, file, ..)) if walk.result.kept_files > 0 => walk.keep(&file),
        Some(candidate) => walk.remove_if_equal(&candidate),
        None => {}
    }
    if walk.result.kept_files == 0 && walk.result.problem.is_none() {
        walk.filter_files.iter().for_each(|file| drop(state.host.remove_file(file)));
    }
    walk.write_index();
    for folder in synced.iter().rev() {
        // A mount point, for example, stays.
        drop(state.host.remove_empty(folder));
    }
    Ok(walk.result)
}

type Candidate = (SyncedVersion, PathBuf, FileStat, Vec<Chunk>);

struct Walk<'a> {
    state: &'a State,
    view: View,
    disposal: Option<&'a Trash>,
    /// Synced files, with their content. Each goes once the server confirms its version.
    candidates: Vec<Candidate>,
    /// That of a lost share stays with any other file, which it may keep from being uploaded.
    ignore_file: Option<Candidate>,
    /// They stay with any other file, for the same reason.
    filter_files: Vec<PathBuf>,
    /// What the index of `disposal` still lacks.
    unindexed: Vec<TrashedFile>,
    result: FolderWipe,
}

impl Walk<'_> {
    /// Returns the subfolders, each with its path in the tree and whether it was synced.
    fn visit(
        &mut self,
        folder: &Path,
        path: &str,
    ) -> Result<Vec<(PathBuf, String, bool)>, StateError> {
        let entries = self.list(folder).unwrap_or_else(|error| {
            self.fail(&Failure::file("listing", folder, &error));
            Vec::new()
        });
        let mut known: BTreeMap<_, _> = self.view.excluded_children(path)?;
        for (path, base) in self.view.base_children(path)? {
            let chunks = self.state.chunks(&path)?;
            known.insert(path, (base, chunks));
        }
        let mut subfolders = Vec::new();
        for Entry { name, shown, kind, .. } in entries {
            let file = folder.join(&shown);
            let path = scan::path_of(path, &scan::normalize_name(&shown, NamePolicy::Any));
            match (name.and(kind.ok()), known.get(&path)) {
                (Some(Kind::Folder { .. }), entry) => {
                    subfolders.push((file, path, entry.is_some_and(|(base, _)| base.is_folder())));
                }
                (Some(Kind::File { seen, .. }), Some((Base::File(base), chunks))) => {
                    let (file_id, version_id) = (base.id.clone(), base.version_id.clone());
                    let version = SyncedVersion { file_id, version_id };
                    match self.server_content(base, chunks.as_deref())? {
                        Some(chunks) if self.disposal.is_some() && path == IGNORE_FILE => {
                            self.ignore_file = Some((version, file, seen, chunks));
                        }
                        Some(chunks) => self.candidates.push((version, file, seen, chunks)),
                        None => self.keep(&file),
                    }
                }
                (Some(Kind::File { .. }), None) if is_filter_file(&shown) => {
                    self.filter_files.push(file);
                }
                (Some(Kind::File { seen, .. }), None)
                    if self.disposal.is_some() && VIEW_SETTINGS.contains(&&*shown) =>
                {
                    drop(self.remove(&file, seen, None));
                }
                _ => self.keep(&file),
            }
        }
        Ok(subfolders)
    }

    /// Lists a folder after clearing its parts, which may bring back a displaced file.
    fn list(&self, folder: &Path) -> io::Result<Vec<Entry>> {
        let host = &self.state.host;
        // A link may have taken its place since its parent was listed.
        if !matches!(host.lookup(folder)?, Some(Kind::Folder { .. })) {
            return Err(io::ErrorKind::NotADirectory.into());
        }
        let entries = host.list(folder)?;
        let mut parts = entries.iter().filter(|entry| scan::is_part(&entry.shown)).peekable();
        if parts.peek().is_none() {
            return Ok(entries);
        }
        // One that stays is reported as kept.
        parts.for_each(|part| drop(host.clear_part(&folder.join(&part.shown))));
        host.list(folder)
    }

    /// Returns the synced content, unless it is unknown or the server has deleted the file.
    fn server_content(
        &self,
        base: &BaseFile,
        chunks: Option<&[Chunk]>,
    ) -> Result<Option<Vec<Chunk>>, StateError> {
        let is_on_server = base.id.is_empty() || self.view.nodes.get(&base.id)?.is_some();
        let chunks = chunks.or((base.stamp.size == 0).then_some(&[]));
        Ok(chunks.filter(|_| is_on_server).map(<[Chunk]>::to_vec))
    }

    /// Deals with the candidates once there are at least `count_min`.
    fn remove_stored(
        &mut self,
        count_min: usize,
        are_stored: &VersionCheck<'_>,
    ) -> Result<(), Failure> {
        if self.candidates.len() < count_min {
            return Ok(());
        }
        for batch in std::mem::take(&mut self.candidates).chunks(WipeCandidates::VERSIONS_MAX) {
            let versions: Vec<_> = batch.iter().map(|(version, ..)| version.clone()).collect();
            let mut stored = are_stored(&versions)?.into_iter();
            for candidate in batch {
                match stored.next() {
                    Some(true) => self.remove_if_equal(candidate),
                    _ => self.keep(&candidate.1),
                }
            }
            self.write_index();
        }
        Ok(())
    }

    fn write_index(&mut self) {
        if let Some(trash) = self.disposal {
            trash_index::add(trash, &std::mem::take(&mut self.unindexed));
        }
    }

    fn remove_if_equal(&mut self, candidate: &Candidate) {
        let (_, file, seen, chunks) = candidate;
        let removed = match chunking::consists_of(&self.state.host, file, chunks) {
            Ok(true) => self.remove(file, *seen, Some(candidate)),
            other => other,
        };
        match removed {
            Ok(true) => self.result.removed_files += 1,
            Ok(false) => self.keep(file),
            Err(error) => {
                self.fail(&Failure::file("removing", file, &error));
                self.keep(file);
            }
        }
    }

    /// Returns `false` if the file has changed.
    fn remove(
        &mut self,
        file: &Path,
        seen: FileStat,
        synced: Option<&Candidate>,
    ) -> io::Result<bool> {
        let Some(trash) = self.disposal else {
            return self.state.host.remove_unchanged(file, seen);
        };
        let root = Path::new(&self.result.folder);
        let path = file.strip_prefix(root.parent().unwrap_or(root)).map_err(io::Error::other)?;
        let path = path.to_string_lossy().into_owned();
        let Some(place) = trash.put_unchanged(file, &path, seen)? else { return Ok(false) };
        if let Some((version, _, _, chunks)) = synced.cloned() {
            self.unindexed.push(TrashedFile { place: place.to_owned(), path, version, chunks });
        }
        Ok(true)
    }

    fn keep(&mut self, file: &Path) {
        self.result.kept_files += 1;
        if self.result.kept_paths.len() < KEPT_PATHS_MAX {
            self.result.kept_paths.push(file.display().to_string());
        }
    }

    fn fail(&mut self, failure: &Failure) {
        self.result.problem.get_or_insert_with(|| failure.full_message());
    }
}
