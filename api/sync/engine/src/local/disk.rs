//! File-system calls on the user's files. Unlike a node's drives they have times, modes and links,
//! and other programs change them at any moment.

mod displace;
mod macos;
mod part;
mod windows;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_sync_core::{Folding, Inode, Stamp};
use node_base::Timestamp;

pub(super) use self::displace::Displacement;
pub use self::part::Part;
pub(super) use self::windows::is_short_name;
use crate::host::{FileType, Host, LockMode, OpenFile, OpenMode, Platform, RenameMode, Stat, fill};
use crate::local::scan::PART_SUFFIX;

/// The times that FAT can store in every time zone, in milliseconds: 1980-01-02 to 2107-12-30.
const FAT_TIMES: (i64, i64) = (315_619_200_000, 4_354_646_400_000);
const PRIVATE: OpenMode = OpenMode::Write { private: true, must_be_new: false };

/// What something is, links not followed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Folder {
        inode: Inode,
    },
    File {
        seen: Seen,
        executable: bool,
    },
    /// A link, device, socket or pipe: never read, never replaced.
    Other,
}

impl Kind {
    pub fn inode(self) -> Option<Inode> {
        match self {
            Self::Folder { inode } => Some(inode),
            Self::File { seen, .. } => Some(seen.stamp.inode),
            Self::Other => None,
        }
    }
}

/// A file as it was at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Seen {
    pub stamp: Stamp,
    /// When the machine noted its last change, in milliseconds. Unlike the time of its content no
    /// program can put it back.
    pub noted: i64,
}

/// One entry of a folder.
pub struct Entry {
    /// Absent for a name that is not UTF-8; then `shown` says what it looks like.
    pub name: Option<String>,
    pub shown: String,
    /// Or why it cannot be looked at.
    pub kind: io::Result<Kind>,
}

/// Returns the change time in milliseconds, or the modification time where there is none.
fn noted(stat: Stat) -> i64 {
    stat.changed.unwrap_or(stat.modified).div_euclid(1_000_000)
}

fn kind_of(stat: Stat) -> Kind {
    let Stat { inode, size, modified, executable, .. } = stat;
    match stat.file_type {
        FileType::Folder => Kind::Folder { inode },
        FileType::File => {
            let seen = Seen { stamp: Stamp { size, modified, inode }, noted: noted(stat) };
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
    a == b || inodes.is_some_and(|((_, a), (_, b))| a == b && !a.ends_with(".0"))
}

/// The system's own text for an unreadable placeholder is "Resource deadlock avoided" on macOS.
fn explain_read(error: io::Error, stat: io::Result<Stat>) -> io::Error {
    if error.kind() == io::ErrorKind::PermissionDenied || !stat.is_ok_and(|it| it.is_placeholder) {
        return error;
    }
    let text = "a service such as iCloud or OneDrive keeps it online only; download it there";
    io::Error::new(error.kind(), text)
}

/// A file that is read here and there.
pub struct Reader(Arc<dyn OpenFile>);

impl Reader {
    pub fn open(host: &Host, path: &Path) -> io::Result<Self> {
        let file = host.files().open(path, OpenMode::Read);
        Ok(Self(file.map_err(|error| explain_read(error, host.files().stat(path)))?.into()))
    }

    /// Returns the file's current length.
    pub fn size(&self) -> io::Result<u64> {
        self.0.size()
    }

    /// Fills as much of `buffer` as the file has from `offset`. Returns how much that was.
    pub fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        fill(&*self.0, buffer, offset).map_err(|error| explain_read(error, self.0.stat()))
    }

    /// `len` bytes from `offset`; nothing when the file ends before.
    pub fn part(&self, offset: u64, len: usize) -> io::Result<Option<Vec<u8>>> {
        let mut bytes = vec![0; len];
        Ok((self.read_at(&mut bytes, offset)? == len).then_some(bytes))
    }
}

/// On some mounts all files are formally somebody else's, who alone may set their times and
/// permissions; then they have those of the mount.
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

/// The moment of a stamp, in the milliseconds that travel.
pub fn moment_of(stamp: &Stamp) -> Timestamp {
    Timestamp::from_millis(stamp.modified.div_euclid(1_000_000))
}

/// What a file system makes of files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Habits {
    /// It keeps the Unix bit. FAT takes any without a word, and shows the same for all files.
    pub keeps_marks: bool,
    /// It takes names that differ only in case for one.
    pub folds_case: bool,
    /// It does so by [`Folding::Full`].
    pub folds_fully: bool,
}

impl Habits {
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

    /// Tries them with a file that is made for it.
    pub fn of(host: &Host, trial: &Path) -> io::Result<Self> {
        let name = trial.file_name().unwrap_or_default().to_string_lossy();
        let stem = name.trim_end_matches(PART_SUFFIX);
        let [trial, upper, sharp] =
            &["ss", "SS", "ß"].map(|end| trial.with_file_name(format!("{stem}{end}{PART_SUFFIX}")));
        let part = Part::claim(host, trial, true)?;
        let is_kept = |wanted| {
            let shown = host.mark(trial, wanted).and_then(|()| part.file.stat());
            shown.is_ok_and(|shown| shown.executable == wanted)
        };
        let keeps_marks = is_kept(true) && is_kept(false);
        let (other, folds_fully) = (host.look(upper), host.seen(sharp).is_some());
        host.files().remove_file(trial)?;
        Ok(Self { keeps_marks, folds_case: other?.is_some(), folds_fully })
    }
}

impl Host {
    /// A stamp that tells a content from a later one though a program put its time back.
    pub fn strict(&self, path: &Path, stamp: Stamp) -> Stamp {
        let noted = self.files().stat(path).map(noted);
        Stamp { modified: noted.unwrap_or(stamp.modified), ..stamp }
    }

    /// A folder's inode, and when something last came into it or left it.
    pub fn stirred(&self, folder: &Path) -> Option<(Inode, i64)> {
        self.files().stat(folder).ok().map(|stat| (stat.inode, stat.modified))
    }

    /// What is at `path`; nothing when nothing is.
    pub fn look(&self, path: &Path) -> io::Result<Option<Kind>> {
        match self.files().stat(path) {
            Ok(stat) => Ok(Some(kind_of(stat))),
            Err(error) if is_absence(&error) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// The file at `path` as it is now, if there is one.
    pub fn seen(&self, path: &Path) -> Option<Seen> {
        match self.look(path) {
            Ok(Some(Kind::File { seen, .. })) => Some(seen),
            _ => None,
        }
    }

    /// What is in a folder. Entries that vanish meanwhile are left out.
    pub fn list(&self, folder: &Path) -> io::Result<Vec<Entry>> {
        let mut entries = Vec::new();
        self.files().list(folder, &mut |name, stat| {
            if !stat.as_ref().is_err_and(is_absence) {
                let shown = name.to_string_lossy().into_owned();
                entries.push(Entry {
                    name: name.into_string().ok(),
                    shown,
                    kind: stat.map(kind_of),
                });
            }
        })?;
        Ok(entries)
    }

    /// The path with links resolved.
    pub fn absolute(&self, path: &Path) -> io::Result<PathBuf> {
        self.files().canonicalize(path)
    }

    /// Distinguishes a folder from a later one at the same path: its file system, its inode and,
    /// since inodes are reused, its birth time.
    pub fn identity(&self, folder: &Path) -> io::Result<Option<String>> {
        let Some(Kind::Folder { inode }) = self.look(folder)? else { return Ok(None) };
        let file_system = self.files().volume(folder)?;
        Ok(Some(format!("{file_system:x}.{}.{}", inode.number, inode.born)))
    }

    /// All of a file that has at most `max` bytes; nothing when it has more.
    pub fn read_small(&self, path: &Path, max: usize) -> io::Result<Option<Vec<u8>>> {
        let reader = Reader::open(self, path)?;
        let mut bytes = vec![0; max + 1];
        let len = reader.read_at(&mut bytes, 0)?;
        bytes.truncate(len);
        // Thousands of them may wait to be sent.
        bytes.shrink_to_fit();
        Ok((len <= max).then_some(bytes))
    }

    /// Sets or clears the Unix bit.
    pub fn mark(&self, path: &Path, executable: bool) -> io::Result<()> {
        self.files().set_executable(path, executable)
    }

    /// Sets the modification time of a file or folder, as far as its file system can.
    pub fn set_time(&self, path: &Path, time: Timestamp) -> io::Result<()> {
        set_nearest_time(time, |millis| self.files().set_modified(path, millis))
    }

    /// Gives a file that is whole its time and its Unix bit, where that is possible.
    pub fn date(
        &self,
        path: &Path,
        modified: Option<Timestamp>,
        executable: bool,
    ) -> io::Result<()> {
        if let Some(modified) = modified {
            self.set_time(path, modified)?;
        }
        where_possible(self.mark(path, executable))
    }

    /// Makes a folder; that it is there already is as good.
    pub fn make_folder(&self, path: &Path) -> io::Result<()> {
        match self.files().create_folder(path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => match self.look(path)? {
                Some(Kind::Folder { .. }) => Ok(()),
                Some(Kind::File { .. } | Kind::Other) | None => Err(error),
            },
            other => other,
        }
    }

    /// Makes a folder and those above it.
    pub fn make_folders(&self, path: &Path) -> io::Result<()> {
        self.files().create_folders(path, false)
    }

    /// The same, for their owner alone.
    pub fn make_private_folder(&self, path: &Path) -> io::Result<()> {
        self.files().create_folders(path, true)
    }

    /// Returns what a path leads to, with links followed.
    pub fn follow(&self, path: &Path) -> Option<Kind> {
        match self.look(path).ok()?? {
            Kind::Other => self.look(&self.absolute(path).ok()?).ok()?,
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

    /// Gives something another name, if nothing else has that name.
    pub fn shift(&self, from: &Path, to: &Path) -> io::Result<()> {
        if self.look(to)?.is_none() {
            return self.rename_to_free(from, to);
        }
        if !self.is_itself(from, to)? {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        self.files().rename(from, to, RenameMode::Replace)?;
        if self.is_spelt_so(to)? {
            return Ok(());
        }
        // FAT takes a renaming that changes nothing but case for none.
        let mut between = to.as_os_str().to_owned();
        between.push(" (renamed)");
        let between = PathBuf::from(between);
        if self.look(&between)?.is_some() {
            return Err(io::ErrorKind::AlreadyExists.into());
        }
        self.files().rename(from, &between, RenameMode::Replace)?;
        self.files().rename(&between, to, RenameMode::Replace)
    }

    /// Whether the name stands in its folder as it is written here.
    pub(crate) fn is_spelt_so(&self, path: &Path) -> io::Result<bool> {
        let folder = path.parent().unwrap_or(path);
        for entry in self.files().names(folder)? {
            if Some(&*entry?.0) == path.file_name() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether two names lead to one thing, as `a` and `A` do where case makes no difference.
    fn is_itself(&self, from: &Path, to: &Path) -> io::Result<bool> {
        let folded = |path: &Path| path.to_string_lossy().to_lowercase();
        let there = self.look(to)?;
        // Without inodes, what looks alike may still be another thing.
        let can_be = self.platform() != Platform::Windows || folded(from) == folded(to);
        Ok(can_be && there != Some(Kind::Other) && there == self.look(from)?)
    }

    /// Makes the names in a folder durable, as far as its file system can.
    pub fn sync_folder(&self, path: &Path) -> io::Result<()> {
        use io::ErrorKind::{InvalidInput, PermissionDenied, Unsupported};
        match self.files().sync_folder(path) {
            // It went since, with all names in it; or there is no such thing as a folder's sync.
            Err(error) if is_absence(&error) => Ok(()),
            Err(error) if matches!(error.kind(), InvalidInput | PermissionDenied | Unsupported) => {
                Ok(())
            }
            other => other,
        }
    }

    /// Removes a folder with nothing in it. Whether there was nothing.
    pub fn remove_empty(&self, path: &Path) -> io::Result<bool> {
        match self.remove_folder(path) {
            Ok(()) => Ok(true),
            Err(error) if is_absence(&error) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::DirectoryNotEmpty => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Waits until no other process has this lock; it is let go with the answer.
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

    /// Writes a file that holds secrets: whole or not at all, and for its owner alone.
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

    /// Removes it; that it is not there is as good.
    pub fn remove_private(&self, path: &Path) -> io::Result<()> {
        match self.files().remove_file(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            other => other,
        }
    }
}
