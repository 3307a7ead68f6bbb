//! File-system calls on the user's files. Unlike a node's drives they have times, modes and links,
//! and other programs change them at any moment.

mod displace;
mod macos;
mod part;
mod windows;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_sync_core::{Folding, Inode, Local, LocalFile, Stamp, folded};
use node_base::Timestamp;

pub(super) use self::displace::Displacement;
pub use self::part::Part;
pub(super) use self::windows::is_short_name;
use crate::host::{FileType, Host, LockMode, OpenFile, OpenMode, Platform, RenameMode, Stat, fill};
use crate::local::scan::PART_SUFFIX;

/// The times that FAT can store in every time zone, in milliseconds: 1980-01-02 to 2107-12-30.
const FAT_TIMES: (i64, i64) = (315_619_200_000, 4_354_646_400_000);
const PRIVATE: OpenMode = OpenMode::Write { private: true, must_be_new: false };

/// The type and metadata of an item. Links are not followed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Folder {
        inode: Inode,
    },
    File {
        seen: FileStat,
        executable: bool,
    },
    /// A link, device, socket or pipe: never read, never replaced.
    Other,
}

impl Kind {
    /// Returns it as an entry of the local tree.
    pub(crate) fn local(self) -> Option<Local> {
        match self {
            Self::Folder { inode } => Some(Local::Folder(inode)),
            Self::File { seen, executable } => {
                let (stamp, same_as_base, same_as_remote) = (seen.stamp, None, None);
                Some(Local::File(LocalFile { stamp, executable, same_as_base, same_as_remote }))
            }
            Self::Other => None,
        }
    }

    pub fn inode(self) -> Option<Inode> {
        match self {
            Self::Folder { inode } => Some(inode),
            Self::File { seen, .. } => Some(seen.stamp.inode),
            Self::Other => None,
        }
    }
}

/// A file's metadata at one instant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileStat {
    pub stamp: Stamp,
    /// The change time in milliseconds. Unlike the modification time, no program can reset it.
    pub ctime_ms: i64,
}

pub struct Entry {
    /// Absent if it is not UTF-8. `shown` is the lossy form.
    pub name: Option<String>,
    pub shown: String,
    pub kind: io::Result<Kind>,
}

/// Returns the change time in milliseconds, or the modification time where there is none.
fn ctime_ms(stat: Stat) -> i64 {
    stat.changed.unwrap_or(stat.modified).div_euclid(1_000_000)
}

fn kind_of(stat: Stat) -> Kind {
    let Stat { inode, size, modified, executable, .. } = stat;
    match stat.file_type {
        FileType::Folder => Kind::Folder { inode },
        FileType::File => {
            let seen =
                FileStat { stamp: Stamp { size, modified, inode }, ctime_ms: ctime_ms(stat) };
            Kind::File { seen, executable }
        }
        FileType::Other => Kind::Other,
    }
}

fn is_absence(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
}

/// Whether two results of [`Host::identity`] are the same folder. On XFS the file system's id is a
/// device number, which can change with a reboot, so it only counts without a birth time.
pub fn is_same(a: &str, b: &str) -> bool {
    let inodes = a.split_once('.').zip(b.split_once('.'));
    a == b || inodes.is_some_and(|((_, a), (_, b))| a == b && has_birth_time(a))
}

/// Without a birth time, a [`Host::identity`] also matches a new folder that reuses the inode.
pub fn has_birth_time(identity: &str) -> bool {
    !identity.ends_with(".0")
}

/// The system's own text for an unreadable placeholder is "Resource deadlock avoided" on macOS.
fn explain_read(error: io::Error, stat: io::Result<Stat>) -> io::Error {
    if error.kind() == io::ErrorKind::PermissionDenied || !stat.is_ok_and(|it| it.is_placeholder) {
        return error;
    }
    let text = "a service such as iCloud or OneDrive keeps it online only; download it there";
    io::Error::new(error.kind(), text)
}

/// A file that is open for positioned reads.
pub struct Reader(Arc<dyn OpenFile>);

impl Reader {
    pub fn open(host: &Host, path: &Path) -> io::Result<Self> {
        let file = host.files().open(path, OpenMode::Read);
        Ok(Self(file.map_err(|error| explain_read(error, host.files().stat(path)))?.into()))
    }

    pub fn size(&self) -> io::Result<u64> {
        self.0.size()
    }

    /// Fills as much of `buffer` as the file has from `offset`. Returns how much that was.
    pub fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        fill(&*self.0, buffer, offset).map_err(|error| explain_read(error, self.0.stat()))
    }

    /// Reads `len` bytes at `offset`. Returns `None` if the file is too short.
    pub fn part(&self, offset: u64, len: usize) -> io::Result<Option<Vec<u8>>> {
        let mut bytes = vec![0; len];
        Ok((self.read_at(&mut bytes, offset)? == len).then_some(bytes))
    }
}

/// Ignores the errors of mounts that do not let this user set times or permissions.
fn where_possible(set: io::Result<()>) -> io::Result<()> {
    use io::ErrorKind::{PermissionDenied, Unsupported};
    match set {
        Err(error) if matches!(error.kind(), PermissionDenied | Unsupported) => Ok(()),
        other => other,
    }
}

/// Sets a time or, if the file system refuses it, the nearest one that FAT has. A file arrives also
/// without its time.
fn set_nearest_time(time: Timestamp, set: impl Fn(i64) -> io::Result<()>) -> io::Result<()> {
    for millis in [time.millis(), time.millis().clamp(FAT_TIMES.0, FAT_TIMES.1)] {
        match set(millis) {
            Err(error) if error.kind() == io::ErrorKind::InvalidInput => {}
            other => return where_possible(other),
        }
    }
    Ok(())
}

/// Truncates the modification time to the API's milliseconds.
pub fn modified_at(stamp: &Stamp) -> Timestamp {
    Timestamp::from_millis(stamp.modified.div_euclid(1_000_000))
}

/// How a file system treats modes and names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FsCapabilities {
    /// It stores the executable bit. FAT silently ignores it.
    pub keeps_marks: bool,
    pub folds_case: bool,
    /// It does so by [`Folding::Full`].
    pub folds_fully: bool,
}

impl FsCapabilities {
    /// Returns those of the platform's usual file system.
    pub fn usual(platform: Platform) -> Self {
        Self {
            keeps_marks: platform != Platform::Windows,
            folds_case: platform != Platform::Linux,
            folds_fully: platform == Platform::MacOs,
        }
    }

    pub fn folding(self) -> Folding {
        Folding::new(self.folds_case, self.folds_fully)
    }

    /// Probes the file system with a temporary file.
    pub fn of(host: &Host, trial: &Path) -> io::Result<Self> {
        let name = trial.file_name().unwrap_or_default().to_string_lossy();
        let stem = name.trim_end_matches(PART_SUFFIX);
        let [trial, upper, sharp] =
            &["ss", "SS", "ß"].map(|end| trial.with_file_name(format!("{stem}{end}{PART_SUFFIX}")));
        let part = Part::claim(host, trial, true)?;
        let is_kept = |wanted| {
            let shown = host.set_executable(trial, wanted).and_then(|()| part.file.stat());
            shown.is_ok_and(|shown| shown.executable == wanted)
        };
        let keeps_marks = is_kept(true) && is_kept(false);
        let (other, folds_fully) = (host.lookup(upper), host.seen(sharp).is_some());
        host.files().remove_file(trial)?;
        Ok(Self { keeps_marks, folds_case: other?.is_some(), folds_fully })
    }
}

impl Host {
    /// Returns the stamp with the change time, which reveals an edit that reset the mtime.
    pub fn ctime_stamp(&self, path: &Path, stamp: Stamp) -> Stamp {
        let ctime_ms = self.files().stat(path).map(ctime_ms);
        Stamp { modified: ctime_ms.unwrap_or(stamp.modified), ..stamp }
    }

    pub fn inode_and_mtime(&self, folder: &Path) -> Option<(Inode, i64)> {
        self.files().stat(folder).ok().map(|stat| (stat.inode, stat.modified))
    }

    /// Returns `None` if nothing exists at `path`.
    pub fn lookup(&self, path: &Path) -> io::Result<Option<Kind>> {
        match self.files().stat(path) {
            Ok(stat) => Ok(Some(kind_of(stat))),
            Err(error) if is_absence(&error) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Returns `None` unless `path` is a regular file.
    pub fn seen(&self, path: &Path) -> Option<FileStat> {
        match self.lookup(path) {
            Ok(Some(Kind::File { seen, .. })) => Some(seen),
            _ => None,
        }
    }

    /// Omits entries that vanish during the listing.
    pub fn list(&self, folder: &Path) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        self.files().list(folder, &mut |name, stat| {
            if !stat.as_ref().is_err_and(is_absence) {
                let shown = name.to_string_lossy().into_owned();
                let kind = stat.map(kind_of);
                entries.push(Entry { name: name.into_string().ok(), shown, kind });
            }
        })?;
        Ok(entries)
    }

    /// Resolves links too.
    pub fn absolute(&self, path: &Path) -> io::Result<PathBuf> {
        self.files().canonicalize(path)
    }

    /// Distinguishes a folder from a later one at the same path: its file system, its inode and,
    /// since inodes are reused, its birth time.
    pub fn identity(&self, folder: &Path) -> io::Result<Option<String>> {
        let Some(Kind::Folder { inode }) = self.lookup(folder)? else { return Ok(None) };
        let file_system = self.files().volume(folder)?;
        Ok(Some(format!("{file_system:x}.{}.{}", inode.number, inode.born)))
    }

    /// Returns `None` if the file has more than `max` bytes.
    pub fn read_small(&self, path: &Path, max: usize) -> io::Result<Option<Vec<u8>>> {
        let reader = Reader::open(self, path)?;
        let mut bytes = vec![0; max + 1];
        let len = reader.read_at(&mut bytes, 0)?;
        bytes.truncate(len);
        // Thousands of them may wait to be sent.
        bytes.shrink_to_fit();
        Ok((len <= max).then_some(bytes))
    }

    pub fn set_executable(&self, path: &Path, executable: bool) -> io::Result<()> {
        self.files().set_executable(path, executable)
    }

    /// Sets the modification time of a file or folder, as far as its file system can.
    pub fn set_time(&self, path: &Path, time: Timestamp) -> io::Result<()> {
        set_nearest_time(time, |millis| self.files().set_modified(path, millis))
    }

    /// Sets a file's modification time and executable bit, as far as its file system can.
    pub fn set_attributes(
        &self,
        path: &Path,
        modified: Option<Timestamp>,
        executable: bool,
    ) -> io::Result<()> {
        if let Some(modified) = modified {
            self.set_time(path, modified)?;
        }
        where_possible(self.set_executable(path, executable))
    }

    /// Succeeds if the folder exists already.
    pub fn make_folder(&self, path: &Path) -> io::Result<()> {
        match self.files().create_folder(path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                match self.lookup(path)? {
                    Some(Kind::Folder { .. }) => Ok(()),
                    Some(Kind::File { .. } | Kind::Other) | None => Err(error),
                }
            }
            other => other,
        }
    }

    /// Creates a folder and its ancestors.
    pub fn make_folders(&self, path: &Path) -> io::Result<()> {
        self.files().create_folders(path, false)
    }

    /// Like [`Self::make_folders`], with access for the owner only.
    pub fn make_private_folder(&self, path: &Path) -> io::Result<()> {
        self.files().create_folders(path, true)
    }

    /// Returns what a path leads to, with links followed.
    pub fn follow(&self, path: &Path) -> Option<Kind> {
        match self.lookup(path).ok()?? {
            Kind::Other => self.lookup(&self.absolute(path).ok()?).ok()?,
            kind => Some(kind),
        }
    }

    /// Renames onto a name that was free a moment ago. Fails if it is taken by now, where the file
    /// system can check that.
    fn rename_to_free(&self, from: &Path, to: &Path) -> io::Result<()> {
        match self.files().rename(from, to, RenameMode::NoReplace) {
            Err(error) if error.kind() == io::ErrorKind::Unsupported => {
                self.files().rename(from, to, RenameMode::Replace)
            }
            other => other,
        }
    }

    /// Fails if another item has the new name. A change of case alone is allowed.
    pub fn rename_no_replace(&self, from: &Path, to: &Path) -> io::Result<()> {
        if self.lookup(to)?.is_none() {
            return self.rename_to_free(from, to);
        }
        if !self.is_same_item(from, to)? {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        self.files().rename(from, to, RenameMode::Replace)?;
        if self.has_exact_name(to)? {
            return Ok(());
        }
        // FAT ignores a rename that changes only the case.
        let mut between = to.as_os_str().to_owned();
        between.push(" (renamed)");
        let between = PathBuf::from(between);
        if self.lookup(&between)?.is_some() {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        self.files().rename(from, &between, RenameMode::Replace)?;
        self.files().rename(&between, to, RenameMode::Replace)
    }

    /// Whether the folder lists the name in exactly this case and Unicode form.
    pub(crate) fn has_exact_name(&self, path: &Path) -> io::Result<bool> {
        let folder = path.parent().unwrap_or(path);
        for entry in self.files().names(folder)? {
            if Some(&*entry?.0) == path.file_name() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether two names are one item, as `a` and `A` are on a case-insensitive file system.
    fn is_same_item(&self, from: &Path, to: &Path) -> io::Result<bool> {
        let key = |path: &Path| folded(&path.to_string_lossy());
        let (here, there) = (self.lookup(from)?, self.lookup(to)?);
        // Without inodes, two different files can have equal metadata.
        let lower = |path: &Path| path.to_string_lossy().to_lowercase();
        let can_be = self.platform() != Platform::Windows || lower(from) == lower(to);
        if can_be && there != Some(Kind::Other) && there == here {
            return Ok(true);
        }
        if key(from) != key(to) || from.parent() != to.parent() || here.is_none() {
            return Ok(false);
        }
        // The FUSE driver of exFAT gives each spelling an inode of its own, so the listing decides.
        let wanted = key(Path::new(to.file_name().unwrap_or_default()));
        let mut spellings = 0;
        for entry in self.files().names(to.parent().unwrap_or(to))? {
            spellings += usize::from(key(Path::new(&entry?.0)) == wanted);
        }
        Ok(spellings == 1)
    }

    /// Makes the names in a folder durable, as far as its file system can.
    pub fn sync_folder(&self, path: &Path) -> io::Result<()> {
        use io::ErrorKind::{InvalidInput, PermissionDenied, Unsupported};
        match self.files().sync_folder(path) {
            // The folder was deleted, or its file system cannot sync folders.
            Err(error) if is_absence(&error) => Ok(()),
            Err(error) if matches!(error.kind(), InvalidInput | PermissionDenied | Unsupported) => {
                Ok(())
            }
            other => other,
        }
    }

    /// Removes a folder if it is empty. Returns whether it is gone.
    pub fn remove_empty(&self, path: &Path) -> io::Result<bool> {
        match self.remove_folder(path) {
            Ok(()) => Ok(true),
            Err(error) if is_absence(&error) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::DirectoryNotEmpty => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Waits for an exclusive lock, which lasts until the result is dropped.
    pub fn lock(&self, path: &Path) -> io::Result<Box<dyn OpenFile>> {
        let file = self.files().open(path, PRIVATE)?;
        file.lock(LockMode::Wait)?;
        Ok(file)
    }

    /// Whether a process holds the lock of [`Self::lock`].
    pub fn is_locked(&self, path: &Path) -> bool {
        let Ok(file) = self.files().open(path, OpenMode::Read) else { return false };
        file.lock(LockMode::TryShared).is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
    }

    /// Atomically writes a file that only its owner can read.
    pub fn write_private(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let part = path.with_extension("part");
        let file = self.files().open(&part, PRIVATE)?;
        file.set_len(0)?;
        match self.files().make_private(&part) {
            Err(error) if error.kind() == io::ErrorKind::Unsupported => {}
            other => other?,
        }
        file.write_at(bytes, 0)?;
        file.sync()?;
        // Windows cannot replace it again while it is open.
        drop(file);
        self.files().rename(&part, path, RenameMode::Replace)
    }

    /// Returns whether a folder is the top of another disk.
    pub(crate) fn is_mount_point(&self, folder: &Path) -> bool {
        let volume = |path: &Path| self.files().volume(path).ok();
        let volumes = || volume(folder).zip(folder.parent().and_then(volume));
        self.files().is_mount_point(folder) || volumes().is_some_and(|(own, above)| own != above)
    }

    /// Succeeds if the file does not exist.
    pub fn remove_private(&self, path: &Path) -> io::Result<()> {
        match self.files().remove_file(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            other => other,
        }
    }
}
