//! The user's decisions about a folder.
//!
//! An action runs between two rounds and changes only local files or the state. The next round
//! takes the result to the server, with all the checks that any local change gets.

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use api_sync_core::{Base, BaseFile, Remote, RemoteFile, Stamp, join, split};
use node_base::{Name, NamePolicy, Timestamp};

use crate::failure::{Cause, Failure, SkipCause};
use crate::folder::ignore::{self, IgnorePatterns};
use crate::host::Platform;
use crate::local::disk::{Kind, Part};
use crate::local::index::CONFLICT_MARK;
use crate::local::scan;
use crate::local::trash::Trash;
use crate::reconcile::filters::kept::KeptChoice;
use crate::reconcile::outcome::HeldDeletions;
use crate::reconcile::pair::Pair;
use crate::reconcile::questions;
use crate::state::{Edit, State};

/// Ids and paths come from the folder's [`Report`](super::Report).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Action {
    /// Deletes the held or delayed items on the server, unless there are more by then.
    ApplyDeletions { id: String },
    /// Downloads the held items again.
    RestoreDeletions { id: String },
    /// Moves the items of a question on the server too, or moves them back locally.
    AnswerMove { id: String, allow: bool },
    /// Resolves a conflict. The version that is not kept goes to the local trash.
    Resolve { copy: String, keep: Keep },
    /// Renames a skipped item.
    Rename { path: String, name: String },
    /// Excludes a skipped item on this device.
    Ignore { path: String },
    /// Excludes all items with this cause on this device, also those that the report does not list.
    IgnoreAll { cause: SkipCause },
    /// Uploads items that are kept on this device, or confirms that they stay.
    DecideKept(KeptChoice),
    /// Replaces the ignore patterns, unless they have changed since they were read.
    SetPatterns(IgnorePatterns),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Keep {
    Original,
    /// The copy's content becomes a new version of the original.
    Copy,
    /// The copy gets a name that does not mark it as a conflict.
    Both,
}

pub(super) fn not_running() -> Failure {
    Cause::NotRunning.into()
}

/// `held` has the deletions that were last reported.
pub fn perform(
    action: &Action,
    pair: &mut Pair,
    state: &State,
    held: &mut HeldDeletions,
    now: Timestamp,
) -> Result<(), Failure> {
    match action {
        Action::ApplyDeletions { id } if pair.memory.delayed.digest() == *id => {
            pair.memory.confirmed.append(&mut take_held(&mut pair.memory.delayed, id)?.ids);
        }
        Action::ApplyDeletions { .. } if held.is_paused => {
            return Err(Cause::DiskMissing.into());
        }
        Action::ApplyDeletions { id } => pair.memory.confirmed = take_held(held, id)?.ids,
        Action::RestoreDeletions { id } => {
            let paths = take_held(held, id)?.paths.into_iter();
            state.write(&paths.map(|path| Edit::Forget { path }).collect::<Vec<_>>())?;
        }
        Action::AnswerMove { id, allow } => questions::answer(pair, id, *allow)?,
        Action::Resolve { copy, keep } => resolve(pair, state, copy, *keep, now)?,
        Action::Rename { path, name } => rename(pair, path, name)?,
        Action::Ignore { path } => ignore::add_paths(state, [path.as_str()].into_iter())?,
        Action::IgnoreAll { cause } => {
            let skipped = pair.memory.skipped.iter().filter(|item| item.1 == *cause);
            ignore::add_paths(state, skipped.map(|item| item.0.as_str()))?;
        }
        Action::DecideKept(choice) => choice.store(pair, state)?,
        Action::SetPatterns(new) => ignore::replace(pair, state, new)?,
    }
    Ok(())
}

fn take_held(held: &mut HeldDeletions, id: &str) -> Result<HeldDeletions, Failure> {
    if held.paths.is_empty() || held.digest() != id {
        return Err(Cause::HeldChanged.into());
    }
    Ok(std::mem::take(held))
}

/// Returns the path of a conflict copy's original, and the device and time in the copy's name.
pub fn parse_copy(copy: &str) -> Option<(String, &str)> {
    let (folder, name) = split(copy);
    let (stem, rest) = name.rsplit_once(CONFLICT_MARK)?;
    let (label, extension) = rest.split_once(')')?;
    let name = format!("{stem}{extension}");
    (!matches!(&*name, "" | "." | "..")).then(|| (join(folder, &name), label))
}

fn resolve(
    pair: &Pair,
    state: &State,
    copy: &str,
    keep: Keep,
    now: Timestamp,
) -> Result<(), Failure> {
    let (original, _) = parse_copy(copy).ok_or_else(|| gone(copy))?;
    let found = (find(pair, copy)?.ok_or_else(|| gone(copy))?, find(pair, &original)?);
    let trash = Trash::new(&pair.host, &pair.trash, &pair.root, now);
    match (keep, found) {
        (Keep::Both, _) => rename(pair, copy, &split(copy).1.replace(CONFLICT_MARK, " (")),
        (Keep::Copy, ((from, kind), None)) => match (kind, undelivered(pair, state, &original)?) {
            (Kind::File { executable, .. }, Some(remote)) => {
                supersede(pair, state, (&from, executable), original, remote)?;
                let trashed = trash.put(&from, copy);
                trashed.map(drop).map_err(|error| Failure::file("deleting", &from, &error))
            }
            _ => rename(pair, copy, split(&original).1),
        },
        (Keep::Original, (_, None)) => Err(gone(&original)),
        (_, ((from, Kind::File { .. }), Some((to, Kind::File { .. })))) => {
            if keep == Keep::Copy {
                overwrite(pair, &from, &to, &original, &trash)
                    .map_err(|error| Failure::file("replacing", &to, &error))?;
            }
            let trashed = trash.put(&from, copy);
            trashed.map(drop).map_err(|error| Failure::file("deleting", &from, &error))
        }
        (_, _) => Err(Cause::ConflictOfKinds.into()),
    }
}

/// Saves the content of `from` as `to`, which is `path` in the tree. A rename would be synced as
/// one, and the original would lose its versions and links.
fn overwrite(pair: &Pair, from: &Path, to: &Path, path: &str, trash: &Trash) -> io::Result<()> {
    // The next round removes a partial file that is left behind.
    let part = to.with_file_name(scan::part_name(path, "conflict"));
    let executable = matches!(pair.host.lookup(to)?, Some(Kind::File { executable: true, .. }));
    Part::claim(&pair.host, &part, true)?.copy_from(from, executable, to)?;
    trash.put(to, path)?;
    pair.host.rename_no_replace(&part, to)
}

/// Returns the server's file at `path` if its version has not reached this device, for example
/// because it is infected.
fn undelivered(pair: &Pair, state: &State, path: &str) -> Result<Option<RemoteFile>, Failure> {
    let view = state.view()?;
    let Some(Remote::File(file)) = view.nodes.find(pair.root_id(), path)? else { return Ok(None) };
    let base = view.base(path)?;
    let is_synced = matches!(base, Some(Base::File(base)) if base.version_id == file.version_id);
    Ok((!is_synced).then_some(file))
}

/// Saves the content of `from` as `path`, and records it as an edit of the `remote` version.
fn supersede(
    pair: &Pair,
    state: &State,
    (from, executable): (&Path, bool),
    path: String,
    remote: RemoteFile,
) -> Result<(), Failure> {
    let to = from.with_file_name(split(&path).1);
    let part = to.with_file_name(scan::part_name(&path, "conflict"));
    let save = || -> io::Result<Stamp> {
        let (stamp, _) = Part::claim(&pair.host, &part, true)?.copy_from(from, executable, from)?;
        pair.host.rename_no_replace(&part, &to)?;
        Ok(stamp)
    };
    let saved = save().map_err(|error| Failure::file("replacing", &to, &error))?;
    // With a size that the file does not have, the next round finds it changed.
    let stamp = Stamp { size: saved.size + 1, modified: 0, ..saved };
    let RemoteFile { id, version_id, .. } = remote;
    let executable = remote.executable.unwrap_or(executable);
    let base = Base::File(BaseFile { id, version_id, stamp, executable });
    Ok(state.write(&[Edit::Base { path, base, chunks: Some(Vec::new()) }])?)
}

fn rename(pair: &Pair, path: &str, name: &str) -> Result<(), Failure> {
    let policy =
        if pair.host.platform() == Platform::Windows { NamePolicy::Portable } else { pair.policy };
    let name = Name::new(name, policy).map_err(Cause::InvalidName)?;
    let (from, _) = find(pair, path)?.ok_or_else(|| gone(path))?;
    pair.host.rename_no_replace(&from, &from.with_file_name(name.as_str())).map_err(|error| {
        match error.kind() {
            ErrorKind::AlreadyExists => Cause::NameTaken(name.as_str().to_owned()).into(),
            _ => Failure::file("renaming", &from, &error),
        }
    })
}

fn gone(path: &str) -> Failure {
    Cause::ItemGone(path.to_owned()).into()
}

/// Finds an item, which the disk may spell in another Unicode form. It follows no link, and only
/// names that a listing has, so the result is inside the synced folder.
pub(crate) fn find(pair: &Pair, path: &str) -> Result<Option<(PathBuf, Kind)>, Failure> {
    let (mut at, mut kind) = (pair.root.clone(), None);
    for wanted in path.split('/') {
        if !matches!(kind, None | Some(Kind::Folder { .. })) {
            return Ok(None);
        }
        let entries = pair.host.list(&at).map_err(|error| Failure::file("listing", &at, &error))?;
        let entry = (entries.into_iter().filter_map(|entry| entry.name.zip(entry.kind.ok())))
            .filter(|(name, _)| name == wanted || scan::normalize_name(name, pair.policy) == wanted)
            .max_by_key(|(name, _)| name == wanted);
        let Some((name, found)) = entry else { return Ok(None) };
        at.push(name);
        kind = Some(found);
    }
    Ok(kind.map(|kind| (at, kind)))
}
