//! Checks out commits in the author's folder, and asks git about their files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::failure::Failure;
use crate::project::{describe, output};

use super::oracle::{Tree, allowed_paths};

pub(super) struct Checkout {
    pub(super) folder: PathBuf,
    scratch: PathBuf,
    commit: Option<String>,
    /// The folders with a `.gitignore`. Each is empty or ends with a slash.
    ignore_folders: BTreeSet<String>,
}

impl Checkout {
    /// Works in a clone, so that the repository is unchanged and its own excludes do not apply.
    pub(super) fn create(repository: &Path, scratch: &Path) -> Result<Self, Failure> {
        let mut clone = Command::new("git");
        clone.args(["clone", "--bare", "--shared", "--template=", "--"]);
        output(clone.arg(repository).arg(scratch.join("git")))?;
        let folder = scratch.join("author");
        for new in [&folder, &scratch.join("empty")] {
            fs::create_dir(new).map_err(Failure::file(new))?;
        }
        let scratch = scratch.to_owned();
        Ok(Self { folder, scratch, commit: None, ignore_folders: BTreeSet::new() })
    }

    fn git(&self, arguments: &[&str]) -> Command {
        let mut git = Command::new("git");
        git.env("GIT_DIR", self.scratch.join("git")).env("GIT_WORK_TREE", ".");
        git.env("GIT_CONFIG_NOSYSTEM", "1").env("HOME", &self.scratch);
        git.env_remove("XDG_CONFIG_HOME").current_dir(&self.folder).args(arguments);
        git
    }

    /// Returns the first-parent history, oldest first.
    pub(super) fn history(&self) -> Result<Vec<String>, Failure> {
        let commits = output(&mut self.git(&["rev-list", "--first-parent", "--reverse", "HEAD"]))?;
        Ok(commits.lines().map(str::to_owned).collect())
    }

    pub(super) fn switch_to(&mut self, commit: &str) -> Result<Tree, Failure> {
        let listing = output(&mut self.git(&["ls-tree", "-r", "-z", commit]))?;
        let regular = listing.split('\0').filter(|entry| entry.starts_with("100"));
        let tracked = Vec::from_iter(regular.filter_map(|entry| Some(entry.split_once('\t')?.1)));
        self.update_folder(commit, &tracked)?;

        let allowed = allowed_paths(&tracked);
        let ignored = self.check_ignore(self.git(&[]), allowed.iter().copied())?;
        let mut tree = Tree { renames: self.renames(commit)?, ..Tree::default() };
        tree.tracked = tracked.into_iter().map(str::to_owned).collect();
        // The content is read before the sync, which might change the author's files too.
        for path in allowed.into_iter().filter(|path| !ignored.contains(*path)) {
            let file = self.folder.join(path);
            tree.files.insert(path.to_owned(), fs::read(&file).map_err(Failure::file(&file))?);
        }
        for folder in &self.ignore_folders {
            // In an empty work tree, only this ignore file applies.
            let setting = format!("core.excludesFile=../author/{folder}.gitignore");
            let mut alone = self.git(&["-c", &setting]);
            alone.current_dir(self.scratch.join("empty"));
            let below = tree.files.keys().filter_map(|path| path.strip_prefix(folder));
            let ignored = self.check_ignore(alone, below)?;
            tree.reincluded.extend(ignored.iter().map(|rest| format!("{folder}{rest}")));
        }
        self.commit = Some(commit.to_owned());
        Ok(tree)
    }

    fn update_folder(&mut self, commit: &str, tracked: &[&str]) -> Result<(), Failure> {
        let folders = tracked.iter().filter_map(|path| path.strip_suffix(".gitignore"));
        let folders = folders.filter(|folder| folder.is_empty() || folder.ends_with('/'));
        let folders: BTreeSet<String> = folders.map(str::to_owned).collect();
        // A copy that stayed would keep git from removing its folder.
        for folder in self.ignore_folders.difference(&folders) {
            let copy = self.folder.join(folder).join(".scaidriveignore");
            fs::remove_file(&copy).map_err(Failure::file(&copy))?;
        }
        output(&mut self.git(&["read-tree", "--reset", "-u", commit]))?;
        for folder in &folders {
            let original = self.folder.join(folder).join(".gitignore");
            let copy = original.with_file_name(".scaidriveignore");
            if fs::read(&copy).ok() != fs::read(&original).ok() {
                fs::copy(&original, &copy).map_err(Failure::file(&original))?;
            }
        }
        self.ignore_folders = folders;
        Ok(())
    }

    fn renames(&self, commit: &str) -> Result<BTreeMap<String, String>, Failure> {
        let Some(before) = &self.commit else { return Ok(BTreeMap::new()) };
        let mut diff = self.git(&["diff-tree", "-r", "-z", "-M", "-l0", "--diff-filter=R"]);
        let printed = output(diff.args([before, commit]))?;
        let fields: Vec<String> = printed.split('\0').map(str::to_owned).collect();
        Ok(fields.as_chunks().0.iter().cloned().map(|[_, from, to]| (to, from)).collect())
    }

    fn check_ignore<'a>(
        &self,
        mut git: Command,
        paths: impl Iterator<Item = &'a str>,
    ) -> Result<BTreeSet<String>, Failure> {
        let list = self.scratch.join("paths");
        let text: String = paths.flat_map(|path| [path, "\0"]).collect();
        let input = fs::write(&list, text).and_then(|()| File::open(&list));
        git.args(["check-ignore", "--no-index", "-z", "--stdin"]);
        git.stdin(input.map_err(Failure::file(&list))?);
        let answer = git.output().map_err(Failure::io(describe(&git)))?;
        // 1 means that no path is ignored.
        if !matches!(answer.status.code(), Some(0 | 1)) {
            let printed = String::from_utf8_lossy(&answer.stderr).into_owned();
            return Err(Failure::Exit { command: describe(&git), status: answer.status, printed });
        }
        let ignored = String::from_utf8_lossy(&answer.stdout);
        Ok(ignored.split_terminator('\0').map(str::to_owned).collect())
    }
}
