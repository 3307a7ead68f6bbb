//! Takes a user's file off its name without losing a write.
//!
//! No system call replaces or removes a file only if it is unchanged. So the file first moves to a
//! hidden name, where no program will open it, and is checked there. If it has changed or is open
//! for writing, it goes back. The hidden name is that of a part, and holds all that is needed to
//! finish after a kill:
//!
//! ```text
//! .scaidrive-old-<its fingerprint>-<its successor's fingerprint>-<its name>.part
//! ```

use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use node_base::{Name, NamePolicy, Timestamp, sha256};

use super::{FileStat, Kind, fill, is_absence};
use crate::host::{FileType, Host, OpenFile, OpenMode, Stat};
use crate::local::editors;
use crate::local::index::CONFLICT_MARK;
use crate::local::scan::{PART_PREFIX, PART_SUFFIX, copy_marker};
use crate::local::trash::time_in_name;
use node_base::plant::{self, Bug};

const TAG: &str = "old-";
/// How much of the end of a name is recorded. eCryptfs allows 143 bytes in all.
const NAME_BYTES_MAX: usize = 96;
const FINGERPRINT_BYTES: u64 = 64 << 10;
const COPY_NAMES_MAX: i64 = 100;

/// The cause of an error of the kind [`ErrorKind::ResourceBusy`].
#[derive(Debug, thiserror::Error)]
#[error("a program has it open for writing")]
struct OpenForWriting;

fn fail_if_busy(has_writer: bool) -> io::Result<()> {
    if has_writer && !plant::on(Bug::ReplaceOpenFile) {
        return Err(io::Error::new(ErrorKind::ResourceBusy, OpenForWriting));
    }
    Ok(())
}

/// A rename sets the change time, so the start of the content stands in for it. That reveals a
/// write within one tick of a coarse clock. A placeholder is not read: a write materializes it.
pub(super) fn fingerprint(stat: Stat, file: Option<&dyn OpenFile>) -> io::Result<String> {
    let mut bytes = vec![0; stat.size.min(FINGERPRINT_BYTES) as usize];
    if let Some(file) = file.filter(|_| !stat.is_placeholder) {
        fill(file, &mut bytes, 0)?;
    }
    bytes.extend([stat.size.to_le_bytes(), stat.modified.to_le_bytes()].as_flattened());
    Ok(sha256(&bytes).to_string()[..12].to_owned())
}

/// A file's way from its name to a hidden one.
pub(crate) struct Displacement<'a> {
    host: &'a Host,
    origin: PathBuf,
    pub(super) hidden: PathBuf,
    /// The fingerprints of the contents that may be deleted.
    disposable: [String; 2],
}

impl<'a> Displacement<'a> {
    /// Changes nothing. Returns `None` unless the file is still `expected`. `successor` is the
    /// fingerprint of its replacement, or empty.
    pub(crate) fn prepare(
        host: &'a Host,
        file: &Path,
        expected: FileStat,
        successor: &str,
    ) -> io::Result<Option<Self>> {
        host.check_no_known_writer(file)?;
        fail_if_busy(editors::has_swap_writer(host, file))?;
        // In this order, the fingerprint is that of the expected content.
        let own = match host.fingerprint(file) {
            Err(error) if is_absence(&error) => None,
            other => other?.filter(|_| host.seen(file) == Some(expected)),
        };
        let Some(own) = own else { return Ok(None) };
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let name = &name[name.ceil_char_boundary(name.len().saturating_sub(NAME_BYTES_MAX))..];
        let hidden = format!("{PART_PREFIX}{TAG}{own}-{successor}-{name}{PART_SUFFIX}");
        let (hidden, disposable) = (file.with_file_name(hidden), [own, successor.to_owned()]);
        Ok(Some(Self { host, origin: file.to_owned(), hidden, disposable }))
    }

    /// Returns `None` for the name of an ordinary part.
    pub(super) fn parse(host: &'a Host, hidden: &Path) -> Option<Self> {
        let name = hidden.file_name()?.to_str()?.strip_prefix(PART_PREFIX)?.strip_prefix(TAG)?;
        let mut fields = name.strip_suffix(PART_SUFFIX)?.splitn(3, '-');
        let disposable = [fields.next()?.to_owned(), fields.next()?.to_owned()];
        let origin = hidden.with_file_name(fields.next().filter(|name| !name.is_empty())?);
        Some(Self { host, origin, hidden: hidden.to_owned(), disposable })
    }

    /// Moves `from` to the hidden name, where a killed run may have left a file.
    pub(super) fn hide(&self, from: &Path) -> io::Result<()> {
        if self.host.lookup(&self.hidden)?.is_some() {
            self.host.clear_part(&self.hidden)?;
        }
        self.host.rename_to_free(from, &self.hidden)
    }

    /// Hides the file, and passes it to `dispose` if it is unchanged. Otherwise, or if that fails,
    /// it goes back.
    pub(crate) fn remove<T>(
        &self,
        dispose: impl FnOnce(&Path) -> io::Result<T>,
    ) -> io::Result<Option<T>> {
        match self.hide(&self.origin) {
            Err(error) if is_absence(&error) => return Ok(None),
            other => other?,
        }
        if !self.is_disposable() {
            return self.restore().map(|()| None);
        }
        let result = dispose(&self.hidden);
        // Beside a newly saved file, the old content needs no conflict copy.
        if result.is_err() && self.host.lookup(&self.origin)?.is_none() {
            self.restore()?;
        }
        result.map(Some)
    }

    /// Writers are checked first: once there is none, the content is final.
    pub(super) fn is_disposable(&self) -> bool {
        let is_known =
            |found: Option<String>| found.is_some_and(|it| self.disposable.contains(&it));
        self.host.check_no_writer(&self.hidden).is_ok()
            && self.host.fingerprint(&self.hidden).is_ok_and(is_known)
    }

    /// Gives the hidden item its name back or, if that is taken, the name of a conflict copy.
    pub(super) fn restore(&self) -> io::Result<()> {
        let modified = self.host.files().stat(&self.hidden)?.modified.div_euclid(1_000_000);
        let name = self.origin.file_name().unwrap_or_default().to_string_lossy();
        let copies = (0..COPY_NAMES_MAX).map(|seconds| {
            let time = time_in_name(Timestamp::from_millis(modified + seconds * 1_000));
            let mark = format!("{CONFLICT_MARK}{} {time})", self.host.device());
            let marked = Name::new(&name, NamePolicy::Any).map(|it| it.marked(&mark).to_string());
            self.origin.with_file_name(marked.unwrap_or_else(|_| format!("{name}{mark}")))
        });
        for path in std::iter::once(self.origin.clone()).chain(copies) {
            // Without its marker, a copy is uploaded as an ordinary file.
            if path != self.origin && matches!(self.host.lookup(&path), Ok(None)) {
                let mode = OpenMode::Write { private: true, must_be_new: false };
                drop(self.host.files().open(&copy_marker(&path), mode));
            }
            match self.host.rename_no_replace(&self.hidden, &path) {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
                other => return other,
            }
        }
        Err(ErrorKind::AlreadyExists.into())
    }
}

impl Host {
    /// Fails with [`ErrorKind::ResourceBusy`] if a program has the file open for writing.
    pub fn check_no_writer(&self, file: &Path) -> io::Result<()> {
        fail_if_busy(self.files().is_open_for_writing(file))
    }

    /// The quicker test that saves work before a displacement, which makes the exact one itself.
    pub(crate) fn check_no_known_writer(&self, file: &Path) -> io::Result<()> {
        fail_if_busy(self.files().has_known_writer(file))
    }

    /// Deletes a file if it is still `expected` and has no writer. Returns whether it did.
    pub fn remove_unchanged(&self, file: &Path, expected: FileStat) -> io::Result<bool> {
        let Some(old) = Displacement::prepare(self, file, expected, "")? else { return Ok(false) };
        Ok(old.remove(|hidden| self.remove_file(hidden))?.is_some())
    }

    /// Returns whether a part of this size may still be in the folder, also under a hidden name.
    pub(crate) fn has_part(&self, folder: &Path, name: &str, size: u64) -> io::Result<bool> {
        for entry in self.files().names(folder)? {
            let path = folder.join(entry?.0);
            let is_hidden = Displacement::parse(self, &path).is_some();
            if path.ends_with(name) || (is_hidden && self.files().stat(&path)?.size == size) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Removes a part, unless another run is writing it. If a killed run displaced a user's change,
    /// this brings it back.
    pub fn clear_part(&self, path: &Path) -> io::Result<()> {
        let displaced = Displacement::parse(self, path);
        let is_file = matches!(self.lookup(path)?, Some(Kind::File { .. }));
        let lock = if is_file { super::Part::lock_leftover(self, path)? } else { None };
        match displaced {
            _ if is_file && lock.is_none() => Ok(()),
            Some(displaced) => {
                // On Windows, the lock would prevent reading it.
                drop(lock);
                if displaced.is_disposable() { self.remove_file(path) } else { displaced.restore() }
            }
            None => lock.map_or(Ok(()), |_lock| self.remove_file(path)),
        }
    }

    /// Returns `None` for anything but a file.
    fn fingerprint(&self, path: &Path) -> io::Result<Option<String>> {
        let stat = self.files().stat(path)?;
        // A file that the user may not read can still be replaced.
        let read = || fingerprint(stat, self.files().open(path, OpenMode::Read).ok().as_deref());
        (stat.file_type == FileType::File).then(read).transpose()
    }
}
