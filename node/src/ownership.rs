//! Keeps a command that runs as root from locking the node's user out of a directory, and explains
//! a failure after that has happened. Every file that `scaidrived` creates is private to its owner.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use node_assembly::Settings;

use crate::failure::{Exit, Failure};
use crate::output::shell_word;

const ROOT: u32 = 0;
/// The files and folders that are examined after a failure.
const ENTRIES_MAX: usize = 100_000;

fn current_user() -> u32 {
    rustix::process::geteuid().as_raw()
}

#[expect(clippy::disallowed_methods, reason = "World knows no users")]
fn owner_of(path: &Path) -> Option<u32> {
    fs::metadata(path).ok().map(|metadata| metadata.uid())
}

#[expect(clippy::disallowed_methods, reason = "World knows no users")]
fn user_name(user: u32) -> Option<String> {
    let (accounts, id) = (fs::read_to_string("/etc/passwd").ok()?, user.to_string());
    let account = accounts.lines().find(|line| line.split(':').nth(2) == Some(&id))?;
    account.split(':').next().map(shell_word)
}

/// Runs a command that writes to a node's data directories.
pub(crate) fn in_data_dirs(
    settings: &Settings,
    run: impl FnOnce() -> Result<(), Failure>,
) -> Result<(), Failure> {
    // The user who created the node owns this file, unlike the mount point.
    if let Some(first) = settings.data_dirs.first() {
        refuse_root(first, owner_of(&first.join("raft/format")), current_user())?;
    }
    run().map_err(|failure| explain(failure, &settings.data_dirs, current_user()))
}

fn refuse_root(folder: &Path, owner: Option<u32>, user: u32) -> Result<(), Failure> {
    let Some(owner) = owner.filter(|owner| user == ROOT && *owner != ROOT) else { return Ok(()) };
    let name = user_name(owner).unwrap_or_else(|| format!("'#{owner}'"));
    let message = format!(
        "{} belongs to the user {name}, who could not open the files that root creates there",
        folder.display()
    );
    Err(Failure::new(Exit::NotAllowed, message)
        .hint(format!("run the command as that user: sudo -u {name} scaidrived ...")))
}

fn explain(failure: Failure, folders: &[PathBuf], user: u32) -> Failure {
    let found = folders.iter().find_map(|folder| Some((folder, find_foreign(folder, user)?)));
    let Some((folder, (path, owner))) = found else { return failure };
    let name = |user: u32| user_name(user).unwrap_or_else(|| user.to_string());
    failure.also_hint(&format!(
        "{} belongs to {}, probably because scaidrived once ran as that user; as root, run: chown \
         -R {} {}",
        path.display(),
        name(owner),
        name(user),
        shell_word(&folder.to_string_lossy())
    ))
}

/// Returns a file or folder that is private to another user, and that user.
#[expect(clippy::disallowed_methods, reason = "World knows no users")]
fn find_foreign(folder: &Path, user: u32) -> Option<(PathBuf, u32)> {
    let mut paths = Vec::from_iter((user != ROOT).then(|| folder.to_owned()));
    for _ in 0..ENTRIES_MAX {
        let path = paths.pop()?;
        let Ok(metadata) = fs::metadata(&path) else { continue };
        if metadata.uid() != user && metadata.mode().trailing_zeros() >= 6 {
            return Some((path, metadata.uid()));
        }
        let entries = fs::read_dir(&path).into_iter().flatten().flatten();
        paths.extend(entries.filter(|it| it.file_name() != "lost+found").map(|it| it.path()));
    }
    None
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{ROOT, refuse_root};

    #[test]
    fn only_root_is_refused_and_only_in_the_directory_of_another_user() {
        let is_refused = |owner, user| refuse_root(Path::new("data"), owner, user).is_err();
        assert!(is_refused(Some(1_000), ROOT));
        assert!(!is_refused(Some(ROOT), ROOT) && !is_refused(None, ROOT));
        assert!(!is_refused(Some(1_000), 1_000) && !is_refused(Some(1_000), 1_001));
    }
}
