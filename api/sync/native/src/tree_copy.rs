//! Copies a folder to another disk, and removes the original as far as the copy equals it. All
//! functions block, and may be repeated after a kill.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{fs, io};

use api_language::message;
use api_sync_engine::Cause;
use api_sync_engine::failure::{Exit, Failure};
use api_sync_engine::host::{FileType, OpenMode, Stat};
use api_sync_engine::local::disk::{Kind, Reader};
use api_sync_engine::local::scan;
use node_base::{Sha256, sha256};

#[cfg(unix)]
use super::folder_access::{is_private, loses_protection};
use super::host;

/// How often the original is read for changes that were made during the copy.
const PASSES_MAX: usize = 5;
const BLOCK_BYTES: usize = 1 << 20;

/// Takes the bytes that are done and their total. The copy stops if it returns `false`.
pub type OnProgress<'a> = dyn Fn(u64, u64) -> bool + 'a;

/// Returns the hidden path beside `to` at which a copy is built.
pub fn staging_path(to: &Path) -> PathBuf {
    to.with_file_name(scan::part_name(&to.to_string_lossy(), "move"))
}

fn entries(folder: &Path) -> io::Result<Vec<(OsString, Stat)>> {
    let mut found = Vec::new();
    host().files().list(folder, &mut |name, stat| found.push(stat.map(|stat| (name, stat))))?;
    found.retain(|it| !it.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::NotFound));
    found.into_iter().collect()
}

fn size(top: &Path) -> Result<u64, Failure> {
    let (mut open, mut bytes) = (vec![top.to_owned()], 0_u64);
    while let Some(folder) = open.pop() {
        for (name, stat) in entries(&folder).map_err(|it| Failure::file("listing", &folder, &it))? {
            match stat.file_type {
                FileType::Folder => open.push(folder.join(name)),
                _ => bytes = bytes.saturating_add(stat.size),
            }
        }
    }
    Ok(bytes)
}

fn has_same_bytes(a: &Path, b: &Path) -> io::Result<bool> {
    let (a, b) = (Reader::open(host(), a)?, Reader::open(host(), b)?);
    let size = a.size()?;
    if size != b.size()? {
        return Ok(false);
    }
    for offset in (0..size).step_by(BLOCK_BYTES) {
        let len = (size - offset).min(BLOCK_BYTES as u64) as usize;
        let block = a.part(offset, len)?;
        if block.is_none() || block != b.part(offset, len)? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Makes `staging` a durable, verified copy of `from`, with times, permissions and links. Files
/// that an earlier attempt has copied are only compared. Other users cannot enter `staging` until
/// every item in it has its permissions.
///
/// # Errors
/// The disk is too small or open to other users, a file cannot be copied or keeps changing, or
/// `on_progress` stopped it.
pub fn copy(from: &Path, staging: &Path, on_progress: &OnProgress<'_>) -> Result<(), Failure> {
    host().make_private_folder(staging).map_err(|it| Failure::file("creating", staging, &it))?;
    if !close_staging(staging) {
        return Err(Failure::usage("That disk cannot keep other users of this computer out."));
    }
    let total = size(from)?;
    let needed = total.saturating_sub(size(staging)?);
    if let Some(free) = host().files().room(staging).filter(|free| *free < needed) {
        return Err(Cause::DiskTooSmall { path: from.to_owned(), needed, free }.into());
    }
    let mut copier = Copier { verified: BTreeSet::new(), changed: None, done: 0 };
    for _ in 0..PASSES_MAX {
        copier.changed = None;
        let mut open = vec![(from.to_owned(), staging.to_owned())];
        while let Some((source, target)) = open.pop() {
            let proceed = |done: u64| on_progress(done.min(total), total);
            open.extend(copier.copy_folder(&source, &target, &proceed)?);
            if target != staging {
                drop(copy_folder_mode(&source, &target));
            }
        }
        if copier.changed.is_none() {
            if !loses_protection(from, staging) {
                drop(copy_folder_mode(from, staging));
            }
            return Ok(());
        }
    }
    let path = copier.changed.unwrap_or_default();
    let failure =
        Failure::new(Exit::Conflict, message!("{path} keeps changing", path = path.display()));
    Err(failure.hint("close the programs that use it, and try again"))
}

struct Copier {
    /// A digest of the path and the metadata of each original whose copy was compared with it.
    verified: BTreeSet<Sha256>,
    /// An item that this pass had to copy.
    changed: Option<PathBuf>,
    done: u64,
}

impl Copier {
    /// Copies the direct children of a folder, and returns its subfolders.
    fn copy_folder(
        &mut self,
        source: &Path,
        target: &Path,
        proceed: &dyn Fn(u64) -> bool,
    ) -> Result<Vec<(PathBuf, PathBuf)>, Failure> {
        let wanted = entries(source).map_err(|error| Failure::file("listing", source, &error))?;
        let present = prepare_folder(target, &wanted);
        let present = present.map_err(|error| Failure::file("writing", target, &error))?;
        let mut subfolders = Vec::new();
        for (name, stat) in wanted {
            let (from, to) = (source.join(&name), target.join(&name));
            if !proceed(self.done) {
                return Err(Cause::Interrupted.into());
            }
            let key = sha256(format!("{from:?}{stat:?}").as_bytes());
            if stat.file_type == FileType::Folder {
                subfolders.push((from, to));
            } else if stat.file_type == FileType::Other {
                // What cannot be copied stays in the original, and is reported with it.
                drop(copy_link(&from, &to));
            } else if !present.contains(&name) || !self.verified.contains(&key) {
                match copy_file(&from, &to) {
                    Ok(is_equal) => self.verified.extend(is_equal.then_some(key)),
                    Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                    Err(error) => return Err(Failure::file("copying", &from, &error)),
                }
                self.done = self.done.saturating_add(stat.size);
                self.changed = Some(from);
            }
        }
        // The last pass adds no entry, so the time stays.
        if let Some((_, nanos)) = host().inode_and_mtime(source) {
            drop(host().files().set_modified(target, nanos.div_euclid(1_000_000)));
        }
        host().sync_folder(target).map_err(|error| Failure::file("writing", target, &error))?;
        Ok(subfolders)
    }
}

/// Creates the copy of a folder, or removes from it what the original no longer has. Returns the
/// names that are left.
fn prepare_folder(target: &Path, wanted: &[(OsString, Stat)]) -> io::Result<BTreeSet<OsString>> {
    let files = host().files();
    host().make_folder(target)?;
    let key = |name: &OsString, stat: &Stat| (name.clone(), stat.file_type as u8);
    let wanted: BTreeSet<_> = wanted.iter().map(|(name, stat)| key(name, stat)).collect();
    let mut present = BTreeSet::new();
    for (name, stat) in entries(target)? {
        match stat.file_type {
            _ if wanted.contains(&key(&name, &stat)) => present.extend([name]),
            FileType::Folder => files.remove_tree(&target.join(name))?,
            _ => host().remove_file(&target.join(name))?,
        }
    }
    Ok(present)
}

/// Returns whether the copy equals the original, as read back from its disk.
fn copy_file(from: &Path, to: &Path) -> io::Result<bool> {
    let (files, original) = (host().files(), fs::symlink_metadata(from)?);
    if host().seen(to).is_none() || !has_same_bytes(from, to)? {
        drop(files.clear_read_only(to));
        host().remove_private(to)?;
        files.copy(from, to)?;
    }
    // The sync state compares times to the nanosecond. Without them it compares the content.
    let file = super::platform::open_for_times(to)?;
    drop(original.modified().and_then(|time| file.set_modified(time)));
    // Some file systems have no modes.
    if cfg!(unix) {
        drop(super::permissions::copy(from, &original, &file, to));
    }
    // A kill may have come between a copy and its flush.
    if cfg!(unix) {
        super::platform::sync_file(&file)?;
    }
    drop(file);
    files.open(to, OpenMode::Read)?.drop_cache();
    has_same_bytes(from, to)
}

#[cfg(unix)]
fn copy_folder_mode(source: &Path, target: &Path) -> io::Result<()> {
    use std::os::unix::fs::PermissionsExt;
    let original = fs::symlink_metadata(source)?;
    let folder = super::platform::open_for_times(target)?;
    super::permissions::copy(source, &original, &folder, target)?;
    // A folder keeps its set-group-id and sticky bits.
    let mode = folder.metadata()?.permissions().mode() | (original.permissions().mode() & 0o3000);
    fs::set_permissions(target, fs::Permissions::from_mode(mode | 0o700))
}

#[cfg(not(unix))]
fn copy_folder_mode(_source: &Path, _target: &Path) -> io::Result<()> {
    Ok(())
}

#[cfg(not(unix))]
fn loses_protection(_from: &Path, _to: &Path) -> bool {
    true
}

/// Returns whether the folder now keeps other users out. An earlier attempt may have opened it, and
/// some file systems have no modes.
#[cfg(unix)]
fn close_staging(staging: &Path) -> bool {
    drop(fs::set_permissions(staging, std::os::unix::fs::PermissionsExt::from_mode(0o700)));
    // Later downloads would get the entries that it has inherited.
    #[cfg(target_os = "linux")]
    let _ = rustix::fs::removexattr(staging, "system.posix_acl_default");
    clear_overriding_acl(staging).is_ok() && is_private(staging)
}

/// FAT and exFAT drop the ACL with which it was created.
#[cfg(windows)]
fn close_staging(staging: &Path) -> bool {
    use super::platform::{folder_security_text, user_sid};
    let found = folder_security_text(staging).ok().zip(user_sid().ok());
    found.is_some_and(|(text, user)| super::sddl::is_private(&text, &user))
}

/// On macOS, an ACL admits users whom the mode keeps out.
#[cfg(target_os = "macos")]
fn clear_overriding_acl(folder: &Path) -> io::Result<()> {
    super::permissions::clear_acl(&super::platform::open_for_times(folder)?)
}

#[cfg(all(unix, not(target_os = "macos")))]
fn clear_overriding_acl(_folder: &Path) -> io::Result<()> {
    Ok(())
}

/// Moves a folder on its disk. It first becomes private if it leaves a folder that protects it.
///
/// # Errors
/// `CrossesDevices` if it has to be copied.
#[cfg(unix)]
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    use std::os::unix::fs::{MetadataExt, PermissionsExt};
    if !loses_protection(from, to) {
        return host().rename_no_replace(from, to);
    }
    let original = fs::symlink_metadata(from)?;
    if original.dev() != fs::symlink_metadata(to.parent().unwrap_or(to))?.dev() {
        return Err(io::ErrorKind::CrossesDevices.into());
    }
    fs::set_permissions(from, fs::Permissions::from_mode(original.mode() & 0o7700))?;
    let renamed = clear_overriding_acl(from).and_then(|()| host().rename_no_replace(from, to));
    renamed.inspect_err(|_| drop(fs::set_permissions(from, original.permissions())))
}

/// Moves a folder on its disk. It first stops inheriting: Windows would apply the entries of its
/// new parent at the next change of either ACL (Microsoft's article 320246).
///
/// # Errors
/// `CrossesDevices` if it has to be copied.
#[cfg(windows)]
pub fn rename(from: &Path, to: &Path) -> io::Result<()> {
    use super::platform::{folder_security_text, set_acl, volume};
    if volume(from)? != volume(to.parent().unwrap_or(to))? {
        return Err(io::ErrorKind::CrossesDevices.into());
    }
    if from.parent() != to.parent()
        && let Some(acl) = super::sddl::without_inheritance(&folder_security_text(from)?)
    {
        set_acl(from, &acl)?;
    }
    host().rename_no_replace(from, to)
}

fn is_same_link(a: &Path, b: &Path) -> bool {
    fs::read_link(a).is_ok_and(|a| fs::read_link(b).is_ok_and(|b| a == b))
}

fn copy_link(from: &Path, to: &Path) -> io::Result<()> {
    if is_same_link(from, to) {
        return Ok(());
    }
    host().remove_private(to)?;
    #[cfg(unix)]
    std::os::unix::fs::symlink(fs::read_link(from)?, to)?;
    Ok(())
}

/// Removes each file of `from` that has the same bytes in `to`, and the folders that this empties.
/// Returns whether `from` is gone.
pub fn remove_original(from: &Path, to: &Path) -> bool {
    let (mut open, mut folders) = (vec![(from.to_owned(), to.to_owned())], Vec::new());
    while let Some((source, target)) = open.pop() {
        // A kill may have left a file under its hidden name.
        for (name, _) in entries(&source).unwrap_or_default() {
            if name.to_str().is_some_and(scan::is_part) {
                drop(host().clear_part(&source.join(name)));
            }
        }
        for (name, _) in entries(&source).unwrap_or_default() {
            let (old, new) = (source.join(&name), target.join(&name));
            match (host().lookup(&old), host().lookup(&new)) {
                (Ok(Some(Kind::Folder { .. })), Ok(Some(Kind::Folder { .. }))) => {
                    open.push((old, new));
                }
                (Ok(Some(Kind::File { seen, .. })), Ok(Some(Kind::File { .. })))
                    if has_same_bytes(&old, &new).unwrap_or(false) =>
                {
                    drop(host().remove_unchanged(&old, seen));
                }
                _ if is_same_link(&old, &new) => drop(host().remove_private(&old)),
                _ => {}
            }
        }
        folders.push(source);
    }
    folders.iter().rev().for_each(|folder| drop(host().remove_empty(folder)));
    matches!(host().lookup(from), Ok(None))
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::cell::Cell;
    use std::path::Path;

    use super::{copy, host, remove_original};

    fn write(path: &Path, text: &str) {
        host().make_folders(path.parent().expect("a folder")).expect("created");
        host().write_private(path, text.as_bytes()).expect("written");
    }

    fn read(path: &Path) -> Option<String> {
        String::from_utf8(host().read_small(path, 100).ok()??).ok()
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_copy_has_the_acls_of_its_files_and_folders() {
        use rustix::fs::{XattrFlags, lgetxattr, lsetxattr};
        const NAME: &str = "system.posix_acl_access";
        let folder = tempfile::tempdir().unwrap();
        let (from, to) = (folder.path().join("from"), folder.path().join("to"));
        write(&from.join("sub/a"), "text");
        // The mask shows in the mode's group bits, although the group has no access.
        let mut acl = vec![2_u8, 0, 0, 0];
        for (tag, access) in [(1, 7), (4, 0), (16, 7), (32, 0)] {
            acl.extend([tag, 0, access, 0, 255, 255, 255, 255]);
        }
        for name in ["sub", "sub/a"] {
            lsetxattr(from.join(name), NAME, &acl, XattrFlags::empty()).unwrap();
        }
        copy(&from, &to, &|_, _| true).unwrap();
        for name in ["sub", "sub/a"] {
            let mut found = vec![0_u8; acl.len()];
            lgetxattr(to.join(name), NAME, &mut found[..]).unwrap();
            assert_eq!(found, acl, "{name}");
        }
    }

    #[test]
    fn a_copy_out_of_a_private_folder_is_private_throughout() {
        use std::os::unix::fs::MetadataExt;
        let folder = tempfile::tempdir().unwrap();
        let (home, to) = (folder.path().join("home"), folder.path().join("to"));
        host().make_private_folder(&home).unwrap();
        write(&home.join("from/sub/a"), "text");
        let is_private = || std::fs::symlink_metadata(&to).unwrap().mode() & 0o777 == 0o700;
        copy(&home.join("from"), &to, &|_, _| is_private()).unwrap();
        assert!(is_private());
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_folder_becomes_private_only_if_it_leaves_one_that_keeps_a_user_out() {
        use std::fs::{Permissions, set_permissions, symlink_metadata};
        use std::os::unix::fs::PermissionsExt;

        use rustix::fs::{XattrFlags, lsetxattr};
        // What the group and others may do in the folder above.
        for (group, others, expected) in [(5, 5, 0o755), (5, 0, 0o700), (0, 5, 0o700)] {
            let folder = tempfile::tempdir().unwrap();
            let [home, from, beside, copied, moved] =
                ["home", "home/a", "home/b", "copied", "moved"].map(|it| folder.path().join(it));
            write(&from.join("x"), "text");
            set_permissions(&from, Permissions::from_mode(0o755)).unwrap();
            let mut acl = vec![2_u8, 0, 0, 0];
            for (tag, access) in [(1, 7), (4, group), (16, 5), (32, others)] {
                acl.extend([tag, 0, access, 0, 255, 255, 255, 255]);
            }
            lsetxattr(&home, "system.posix_acl_access", &acl, XattrFlags::empty()).unwrap();
            let mode = |path: &Path| symlink_metadata(path).unwrap().permissions().mode() & 0o777;
            super::rename(&from, &beside).unwrap();
            assert_eq!(mode(&beside), 0o755);
            copy(&beside, &copied, &|_, _| true).unwrap();
            super::rename(&beside, &moved).unwrap();
            assert_eq!([mode(&copied), mode(&moved)], [expected; 2]);
        }
    }

    #[test]
    fn an_interrupted_copy_resumes_and_only_verified_files_are_removed() {
        for stop_after in 0..7 {
            let folder = tempfile::tempdir().unwrap();
            let (from, to) = (folder.path().join("from"), folder.path().join("to"));
            for name in ["a", "gone", "sub/b", "sub/c", "late"] {
                write(&from.join(name), "first");
            }
            std::os::unix::fs::symlink("a", from.join("link")).unwrap();
            let calls = Cell::new(0);
            assert!(copy(&from, &to, &|_, _| calls.replace(calls.get() + 1) < stop_after).is_err());
            host().remove_private(&from.join("gone")).unwrap();
            write(&from.join("a"), "again");
            copy(&from, &to, &|_, _| true).unwrap();
            let modified = |root: &Path| host().files().stat(&root.join("a")).unwrap().modified;
            assert_eq!(modified(&from), modified(&to));
            assert_eq!(
                (read(&to.join("link")).unwrap(), read(&to.join("gone"))),
                ("again".into(), None)
            );

            write(&from.join("late"), "later");
            write(&to.join("sub/c"), "wrong");
            assert!(!remove_original(&from, &to));
            let left = ["a", "link", "sub/b", "sub/c", "late"];
            let left = left.map(|name| host().lookup(&from.join(name)).unwrap().is_some());
            assert_eq!(left, [false, false, false, true, true]);
        }
    }
}
