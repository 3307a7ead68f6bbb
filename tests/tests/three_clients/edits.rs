//! Random changes to the synced directories.
//!
//! The writer works everywhere but in the inbox, and the denied member only there. No change is
//! ever refused or overwritten by another user, so every content that was not replaced or deleted
//! must survive.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use tests::tree::{digest, walk};

/// Occurs in every line written in the denied folder, and in the names created there.
pub(super) const MARKER: &str = "classified";
/// The initial name of the denied folder.
pub(super) const VAULT: &str = "vault";
const INBOX: &str = "inbox";
/// The bounds on the number of files in an area. The lower one avoids the deletion guard.
const FILES: std::ops::Range<usize> = 3..25;
const FOLDERS_MAX: usize = 6;

/// The part of a directory that one change touches.
struct Area {
    files: Vec<PathBuf>,
    /// The area's own top folder comes first.
    folders: Vec<PathBuf>,
    is_denied: bool,
}

pub(super) struct Editor {
    random: ChaCha8Rng,
    writer_root: PathBuf,
    denied_root: PathBuf,
    vault_inode: u64,
    counter: u64,
    /// The digests of the contents that must survive, each with the path it was written to.
    pub(super) expected: BTreeMap<u64, PathBuf>,
}

impl Editor {
    /// Creates the initial tree in the writer's directory.
    pub(super) fn new(seed: u64, writer_root: &Path, denied_root: &Path) -> Self {
        let folders = [VAULT, INBOX, "folder-a", "folder-b"];
        for folder in folders {
            fs::create_dir(writer_root.join(folder)).expect("writable");
        }
        let mut editor = Self {
            random: ChaCha8Rng::seed_from_u64(seed),
            writer_root: writer_root.to_owned(),
            denied_root: denied_root.to_owned(),
            vault_inode: fs::metadata(writer_root.join(VAULT)).expect("just created").ino(),
            counter: 0,
            expected: BTreeMap::new(),
        };
        for folder in folders.repeat(FILES.start) {
            let path = writer_root.join(folder).join(editor.name("file", folder == VAULT));
            editor.write(&path, folder == VAULT).expect("writable");
        }
        editor
    }

    pub(super) fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.random.next_u32()).expect("32 bits fit") % bound
    }

    /// Returns the current path of the denied folder in the writer's directory.
    pub(super) fn vault(&self) -> Option<PathBuf> {
        let is_vault = |path: &PathBuf| {
            fs::metadata(path).is_ok_and(|found| found.is_dir() && found.ino() == self.vault_inode)
        };
        walk(&self.writer_root).into_iter().find(is_vault)
    }

    /// Makes one change and describes it. It fails if a client has just moved the chosen item.
    pub(super) fn change(&mut self) -> io::Result<String> {
        let vault = self.vault().ok_or(io::ErrorKind::NotFound)?;
        let inbox = self.writer_root.join(INBOX);
        let open = Self::area(&self.writer_root, false, &[&vault, &inbox]);
        let denied = Self::area(&vault, true, &[]);
        match self.below(20) {
            0 | 1 => self.rename_vault(&vault, &open),
            2 if open.files.len() > FILES.start && denied.files.len() < FILES.end => {
                let (file, folder) = (self.pick(&open.files)?, self.pick(&denied.folders)?);
                rename(&file, &folder.join(self.name("file", true)))
            }
            2..=8 => self.change_area(&denied),
            9..=15 => self.change_area(&open),
            _ => self.change_area(&Self::area(&self.denied_root.join(INBOX), false, &[])),
        }
    }

    fn area(top: &Path, is_denied: bool, skipped: &[&Path]) -> Area {
        let mut paths = walk(top);
        paths.retain(|path| !skipped.iter().any(|skipped| path.starts_with(skipped)));
        // What stands at a former name of the denied folder may be restricted too.
        paths.retain(|path| {
            let relative = path.strip_prefix(top).expect("it is below the top");
            !relative.to_string_lossy().contains(VAULT)
        });
        let (mut folders, files): (Vec<_>, _) = paths.into_iter().partition(|path| path.is_dir());
        folders.insert(0, top.to_owned());
        Area { files, folders, is_denied }
    }

    /// Moves the denied folder. Sometimes a new folder takes its old name or all its files are
    /// edited, so that neither the path nor the contents identify it.
    fn rename_vault(&mut self, vault: &Path, open: &Area) -> io::Result<String> {
        let target = self.pick(&open.folders)?.join(self.name(VAULT, false));
        let description = rename(vault, &target)?;
        match self.below(3) {
            0 => Ok(description),
            1 => {
                fs::create_dir(vault)?;
                Ok(format!("{description}, and mkdir the old name"))
            }
            _ => {
                for file in Self::area(&target, true, &[]).files {
                    self.write(&file, true)?;
                }
                Ok(format!("{description}, and edit all its files"))
            }
        }
    }

    fn change_area(&mut self, area: &Area) -> io::Result<String> {
        let (file, folder) = (self.pick(&area.files)?, self.pick(&area.folders)?);
        match self.below(12) {
            0..=2 if area.files.len() < FILES.end => {
                let path = folder.join(self.name("file", area.is_denied));
                self.write(&path, area.is_denied)
            }
            3 | 4 => rename(&file, &folder.join(self.name("file", area.is_denied))),
            5 if area.files.len() > FILES.start => {
                self.expected.remove(&digest(&fs::read(&file)?));
                fs::remove_file(&file)?;
                Ok(format!("rm {}", file.display()))
            }
            6 if area.folders.len() < FOLDERS_MAX => {
                let path = folder.join(self.name("folder", area.is_denied));
                fs::create_dir(&path)?;
                Ok(format!("mkdir {}", path.display()))
            }
            7 if folder != area.folders[0] => {
                rename(&folder, &folder.with_file_name(self.name("folder", area.is_denied)))
            }
            _ => self.write(&file, area.is_denied),
        }
    }

    /// Writes unique content, either in place or by renaming over the file as editors do.
    fn write(&mut self, path: &Path, is_denied: bool) -> io::Result<String> {
        let label = self.name("content", is_denied);
        let lines = if self.below(15) == 0 { 20_000 } else { 1 + self.below(50) };
        let lines: Vec<String> = (0..lines).map(|line| format!("{label} line {line}\n")).collect();
        let content = lines.concat();
        if let Ok(old) = fs::read(path) {
            self.expected.remove(&digest(&old));
        }
        let in_place = self.below(2) == 0;
        if in_place {
            fs::write(path, &content)?;
        } else {
            let draft = self.writer_root.with_file_name("draft");
            fs::write(&draft, &content)?;
            fs::rename(&draft, path)?;
        }
        self.expected.insert(digest(content.as_bytes()), path.to_owned());
        Ok(format!(
            "{} {} with {label}",
            if in_place { "write" } else { "replace" },
            path.display()
        ))
    }

    fn name(&mut self, kind: &str, is_denied: bool) -> String {
        self.counter += 1;
        let name = format!("{kind}-{}", self.counter);
        if is_denied { format!("{MARKER}-{name}") } else { name }
    }

    fn pick(&mut self, paths: &[PathBuf]) -> io::Result<PathBuf> {
        let index = self.below(paths.len().max(1));
        paths.get(index).cloned().ok_or_else(|| io::ErrorKind::NotFound.into())
    }
}

fn rename(from: &Path, to: &Path) -> io::Result<String> {
    fs::rename(from, to)?;
    Ok(format!("mv {} {}", from.display(), to.display()))
}
