//! Moves synced files to the local trash once the server's virus scanner reports them.

use std::sync::atomic::Ordering;

use api_language::message;
use api_sync_core::Base;
use api_types::v1::devices::SyncedVersion;

use super::Run;
use crate::failure::Failure;
use crate::folder::{actions, withheld};
use crate::local::disk::Kind;
use crate::local::trash::Trash;
use crate::state::Edit;
use crate::state::trash_index::{self, TrashedFile};

/// What became of an infected version.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LocalCopy {
    Absent,
    Trashed,
    /// The next round looks at it again.
    Left,
}

impl Run<'_> {
    /// Runs the passes of a round, and applies the verdicts that they have pulled.
    pub(super) async fn passes(&mut self, is_other_folder: bool) -> Result<(), Failure> {
        let has_no_infected = &self.pair.memory.has_no_infected;
        // A round that fails has moved the cursor past its verdicts.
        self.feed.verdicts.needs_infected = !has_no_infected.swap(false, Ordering::Relaxed);
        while Box::pin(self.pass(is_other_folder)).await? {}
        let infected = std::mem::take(&mut self.feed.verdicts.infected);
        let copies = infected.iter().map(|version| self.trash_infected(version));
        let copies = copies.collect::<Result<Vec<_>, _>>()?;
        if copies.contains(&LocalCopy::Trashed) {
            // The server now refuses their downloads, which lists them as not synced.
            self.is_conclusive = false;
            while Box::pin(self.pass(is_other_folder)).await? {}
        }
        let verdicts = &self.feed.verdicts;
        let is_late = verdicts.infected.iter().any(|version| !infected.contains(version));
        // A transfer that is still running may bring one of them.
        let is_open = is_late
            || copies.contains(&LocalCopy::Left)
            || (!infected.is_empty() && !self.transfers.is_empty());
        has_no_infected.store(!is_open, Ordering::Relaxed);
        let is_retried = withheld::forget_outdated(&mut self.outcome.refused, &verdicts.states);
        self.outcome.is_unfinished |= self.pair.memory.is_continuous && (is_late || is_retried);
        Ok(())
    }

    /// An edit of an infected file is left alone. It is uploaded, and gets a verdict of its own.
    fn trash_infected(&mut self, version: &SyncedVersion) -> Result<LocalCopy, Failure> {
        let (engine, pair, state) = (self.engine, self.pair, self.state);
        let view = state.view()?;
        let Some(path) = view.nodes.path(pair.root_id(), &version.file_id)? else {
            return Ok(LocalCopy::Absent);
        };
        let Some(Base::File(base)) = view.base(&path)? else { return Ok(LocalCopy::Absent) };
        drop(view);
        if base.version_id != version.version_id {
            return Ok(LocalCopy::Absent);
        }
        let Ok(Some((disk, Kind::File { seen, .. }))) = actions::find(pair, &path) else {
            return Ok(LocalCopy::Left);
        };
        if seen.stamp != base.stamp {
            return Ok(LocalCopy::Left);
        }
        let chunks = state.chunks(&path)?;
        let indexed = TrashedFile::from_base(state, pair.trash.clone(), &path);
        // The base goes first. After a crash, the missing file would otherwise be a deletion.
        state.write(&[Edit::Forget { path: path.clone() }])?;
        // So would a file that a scan still lists, because its event is late.
        pair.memory.replace_index(None);
        let trash = Trash::new(&pair.host, &pair.trash, &pair.root, engine.world.wall());
        let moved = trash.put_unchanged(&disk, &path, seen);
        if let Ok(Some(place)) = moved {
            let indexed = indexed.map(|file| TrashedFile { place: place.to_owned(), ..file });
            trash_index::add(&trash, indexed.as_slice());
            engine.warn(message!(
                "the virus scanner found malware in {path}, so it was moved to the local trash in \
                 {folder}. Do not open it",
                path,
                folder = place.display().to_string()
            ));
            return Ok(LocalCopy::Trashed);
        }
        state.write(&[Edit::Base { path: path.clone(), base: Base::File(base), chunks }])?;
        if let Err(error) = moved {
            self.outcome.problems.push(Failure::file("moving", &disk, &error));
            engine.warn(message!(
                "the virus scanner found malware in {path}, which cannot be moved to the local \
                 trash. Close it, and do not open it again",
                path
            ));
        }
        Ok(LocalCopy::Left)
    }
}
