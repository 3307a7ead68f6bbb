//! A Windows and a Linux client of one share, and the files that both should have.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, BufRead, BufReader};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use super::client::{WindowsClient, ensure, wait};
use crate::bench::client::{Client, Node, Watcher};
use crate::failure::Failure;
use crate::project::{describe, run_quietly};

/// Every scenario starts with `folder-N/file.txt` for N below this.
pub(super) const FOLDERS: usize = 20;

#[derive(Clone, Copy)]
pub(super) enum Side {
    Windows,
    Linux,
}

pub(super) struct Pair<'a> {
    pub(super) client: WindowsClient<'a>,
    /// Content by path. A conflict copy's name ends before its device and time.
    pub(super) expected: BTreeMap<String, Vec<u8>>,
    /// Expected paths that Windows cannot store.
    pub(super) linux_only: Vec<&'static str>,
    linux: Client,
    linux_root: PathBuf,
    watcher: Option<Watcher>,
}

impl<'a> Pair<'a> {
    pub(super) fn new(
        client: WindowsClient<'a>,
        node: &Node,
        home: &Path,
    ) -> Result<Self, Failure> {
        let (linux, linux_root) = (node.client(home.to_owned()), home.join("files"));
        let (expected, linux_only, watcher) = Default::default();
        let mut pair = Self { client, expected, linux_only, linux, linux_root, watcher };
        for number in 0..FOLDERS {
            pair.write(
                Side::Linux,
                &format!("folder-{number}/file.txt"),
                format!("first {number}"),
            )?;
        }
        Ok(pair)
    }

    pub(super) fn start(&mut self) -> Result<(), Failure> {
        self.watcher = Some(self.linux.watch(&self.linux_root, &self.client.share_id)?);
        self.client.start()?;
        self.settle()
    }

    /// Stops both clients, and checks that another round of each changes nothing.
    pub(super) fn finish(&mut self) -> Result<(), Failure> {
        self.settle()?;
        self.client.kill();
        self.watcher = None;
        let synced = self.client.run(&[
            "sync",
            &self.client.windows_root(),
            &self.client.share_id,
            "--once",
        ]);
        if self.linux_only.is_empty() {
            synced?;
        } else {
            let expected = format!("error: {} changes could not be synced", self.linux_only.len());
            let error = synced.err().map_or("success".to_owned(), |it| it.to_string());
            ensure(error.contains(&expected), "an error that counts the skipped names", &error)?;
        }
        self.linux.sync(&self.linux_root, &self.client.share_id)?;
        self.compare()
    }

    pub(super) fn path(&self, side: Side, path: &str) -> PathBuf {
        match side {
            Side::Windows => self.client.root().join(path),
            Side::Linux => self.linux_root.join(path),
        }
    }

    pub(super) fn write(
        &mut self,
        side: Side,
        path: &str,
        content: impl Into<Vec<u8>>,
    ) -> Result<(), Failure> {
        let (file, content) = (self.path(side, path), content.into());
        let folder = file.parent().expect("it is in the synced folder");
        let written = fs::create_dir_all(folder).and_then(|()| fs::write(&file, &content));
        self.expected.insert(path.to_owned(), content);
        written.map_err(Failure::file(&file))
    }

    pub(super) fn remove_folder(&mut self, side: Side, path: &str) -> Result<(), Failure> {
        self.expected.retain(|file, _| !Path::new(file).starts_with(path));
        fs::remove_dir_all(self.path(side, path)).map_err(Failure::io(path))
    }

    /// Returns a command of `user.c`.
    pub(super) fn user(&self, action: &str, path: &str) -> Command {
        let mut command = self.client.wine.command("scaidrive-user.exe");
        command.arg(action).arg(format!("{}/{path}", self.client.windows_root()));
        command
    }

    /// Has a Windows program write a text that is no shorter than the file.
    pub(super) fn edit(&mut self, action: &str, path: &str, text: &str) -> Result<(), Failure> {
        self.expected.insert(path.to_owned(), text.into());
        run_quietly(self.user(action, path).arg(text))
    }

    /// Has a Windows program write a text and keep the file open, until it is waited for.
    pub(super) fn hold(&self, path: &str, text: &str) -> Result<Child, Failure> {
        let mut command = self.user("hold", path);
        command.arg(text).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().map_err(Failure::io(describe(&command)))?;
        let line = BufReader::new(child.stdout.take().expect("it is piped")).lines().next();
        ensure(matches!(line, Some(Ok(_))), "a file that others can open", path).map(|()| child)
    }

    /// Renames an item, and checks that the other side renames it too instead of copying it.
    pub(super) fn rename(&mut self, side: Side, from: &str, to: &str) -> Result<(), Failure> {
        let identities = |pair: &Self, path| {
            let items = [Side::Windows, Side::Linux].map(|side| pair.path(side, path).metadata());
            items.map(|item| item.map(|it| (it.ino(), it.created().ok())).ok())
        };
        let (before, target) =
            (identities(self, from), format!("{}/{to}", self.client.windows_root()));
        // In Wine 8, `MoveFileEx` does nothing if only the case changes.
        if matches!(side, Side::Windows) && !from.eq_ignore_ascii_case(to) {
            run_quietly(self.user("move", from).arg(target))?;
        } else {
            fs::rename(self.path(side, from), self.path(side, to)).map_err(Failure::io(from))?;
        }
        let moved =
            Vec::from_iter(self.expected.extract_if(.., |at, _| Path::new(at).starts_with(from)));
        self.expected
            .extend(moved.into_iter().map(|(at, bytes)| (at.replacen(from, to, 1), bytes)));
        self.settle()?;
        ensure(identities(self, to) == before, "a rename", to)
    }

    /// Waits until both sides have exactly the expected files.
    pub(super) fn settle(&self) -> Result<(), Failure> {
        wait(|| self.compare())
    }

    fn compare(&self) -> Result<(), Failure> {
        let mut folders = Vec::new();
        for (side, absent) in [(Side::Windows, &self.linux_only[..]), (Side::Linux, &[])] {
            let (root, mut tree) = (self.path(side, ""), Tree::default());
            tree.read(&root, "").map_err(Failure::file(&root))?;
            let expected = |path: &str| self.expected.get(path).filter(|_| !absent.contains(&path));
            let paths = self.expected.keys().chain(tree.files.keys());
            let wrong = BTreeSet::from_iter(paths.filter(|it| tree.files.get(*it) != expected(it)));
            ensure(wrong.is_empty(), "the expected files", format!("{wrong:?} in {root:?}"))?;
            folders.push(tree.folders);
        }
        ensure(
            folders[0] == folders[1],
            "equal folders",
            format!("{:?}", &folders[0] ^ &folders[1]),
        )
    }
}

#[derive(Default)]
struct Tree {
    files: BTreeMap<String, Vec<u8>>,
    folders: BTreeSet<String>,
}

impl Tree {
    fn read(&mut self, folder: &Path, prefix: &str) -> io::Result<()> {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let path = format!("{prefix}{}", entry.file_name().display());
            if entry.file_type()?.is_dir() {
                self.read(&entry.path(), &format!("{path}/"))?;
                self.folders.insert(path);
            } else {
                let copy =
                    path.split_once(" (conflict of ").map(|it| format!("{} (conflict)", it.0));
                let path = copy.filter(|copy| !self.files.contains_key(copy)).unwrap_or(path);
                self.files.insert(path, fs::read(entry.path())?);
            }
        }
        Ok(())
    }
}
