//! The users' random changes, and the record of what must come of them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use tests::tree::{self, Tree, digest};

pub(crate) const USERS: [&str; 3] = ["ann", "bob", "cy"];
/// The top folders. Each user sometimes excludes the one with the same index, and works in the
/// other two.
pub(crate) const AREAS: [&str; 3] = ["north", "south", "west"];
/// Renames add or remove this, so that items also return to earlier names.
const SUFFIX: &str = "-final";
/// Keeps a run's deletions below the threshold of the deletion guard.
const DELETIONS_MAX: usize = 15;

pub(crate) struct Random {
    seed: u64,
    draws: u64,
}

impl Random {
    pub(crate) fn new(seed: u64) -> Self {
        Self { seed, draws: 0 }
    }

    pub(crate) fn below(&mut self, bound: usize) -> usize {
        self.draws += 1;
        digest(format!("{} {}", self.seed, self.draws).as_bytes()) as usize % bound
    }

    fn pick(&mut self, paths: &[PathBuf]) -> Option<PathBuf> {
        paths.get(self.below(paths.len().max(1))).cloned()
    }
}

#[derive(Debug)]
pub(crate) enum Action {
    Write(PathBuf),
    /// Renames new content over the file, as editors do.
    Replace(PathBuf),
    CreateFolder(PathBuf),
    Move(PathBuf, PathBuf),
    Delete(PathBuf),
}

pub(crate) struct Work {
    random: Random,
    deletions: usize,
    /// The item that each synced folder's user changed last.
    recent: BTreeMap<PathBuf, PathBuf>,
    /// The exact result, if users work on different items.
    pub(crate) expected: Option<Tree>,
    /// Every content that a file ever had.
    pub(crate) written: BTreeSet<u64>,
    /// The contents that no user overwrote or deleted, with the paths they were written to.
    pub(crate) required: BTreeMap<u64, PathBuf>,
}

/// Returns the items that a user created. Their names start with the user's.
pub(crate) fn owned_by(user: usize, tree: &Tree) -> Tree {
    let mut tree = tree.clone();
    tree.retain(|path, _| name_of(path).starts_with(USERS[user]));
    tree
}

fn name_of(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).expect("all names are text")
}

impl Work {
    /// Creates the initial tree in `root`.
    pub(crate) fn new(seed: u64, root: &Path) -> Self {
        let mut work = Self {
            random: Random::new(!seed),
            deletions: 0,
            recent: BTreeMap::new(),
            expected: seed.is_multiple_of(2).then(Tree::new),
            // A file is empty for a moment when it is written in place.
            written: BTreeSet::from([digest(b"")]),
            required: BTreeMap::new(),
        };
        let mut actions = vec![Action::Write("readme".into())];
        for (absent, area) in AREAS.iter().enumerate() {
            actions.push(Action::CreateFolder(area.into()));
            for user in USERS.iter().filter(|user| **user != USERS[absent]) {
                let folder = Path::new(area).join(format!("{user}-{area}"));
                let files = [1, 2].map(|it| folder.join(format!("{user}-{area}-{it}")));
                actions.push(Action::CreateFolder(folder));
                actions.extend(files.map(Action::Write));
            }
        }
        actions.iter().for_each(|action| work.apply(root, action).expect("writable"));
        work
    }

    pub(crate) fn choose(&mut self, user: usize, root: &Path) -> Action {
        let mut items = match &self.expected {
            Some(expected) => owned_by(user, expected),
            None => tree::local(root),
        };
        items.retain(|path, _| path.iter().count() > 1 && !path.starts_with(AREAS[user]));
        // Most faults need a second change to an item whose first one is not fully synced.
        let recent = self.recent.get(root).filter(|path| items.contains_key(*path)).cloned();
        let focus = recent.filter(|_| self.random.below(2) == 0);
        loop {
            if let Some(action) = self.propose(user, &items, focus.clone()) {
                return action;
            }
        }
    }

    fn propose(&mut self, user: usize, items: &Tree, focus: Option<PathBuf>) -> Option<Action> {
        let all: Vec<PathBuf> = items.keys().cloned().collect();
        let (files, mut folders): (Vec<_>, _) =
            all.iter().cloned().partition(|path| items[path].is_some());
        folders.extend(AREAS.iter().filter(|area| **area != AREAS[user]).map(PathBuf::from));
        let file = focus.clone().filter(|it| files.contains(it)).or(self.random.pick(&files));
        let (folder, item) = (self.random.pick(&folders)?, focus.or(self.random.pick(&all)));
        let unused = folder.join(format!("{}-{}", USERS[user], self.random.draws));
        let move_to = |from: PathBuf, to: PathBuf| {
            (!to.starts_with(&from) && !items.contains_key(&to)).then_some(Action::Move(from, to))
        };
        match self.random.below(13) {
            0 if self.expected.is_none() => Some(Action::Write(folder.join("notes"))),
            0 | 1 => Some(Action::Write(unused)),
            2 => Some(Action::CreateFolder(unused)),
            3 | 4 => file.map(Action::Write),
            5 | 6 => file.map(Action::Replace),
            7 | 8 => {
                let name = name_of(item.as_ref()?);
                let name = name.strip_suffix(SUFFIX).map_or(name.to_owned() + SUFFIX, Into::into);
                move_to(item.clone()?, item?.with_file_name(name))
            }
            9 => move_to(item.clone()?, folder.join(name_of(&item?))),
            10 => move_to(item?, unused),
            _ => {
                let item = item?;
                self.deletions += files.iter().filter(|file| file.starts_with(&item)).count();
                (self.deletions <= DELETIONS_MAX).then_some(Action::Delete(item))
            }
        }
    }

    /// Fails if a client has just moved or removed the item.
    pub(crate) fn apply(&mut self, root: &Path, action: &Action) -> io::Result<()> {
        let added = match action {
            Action::Write(path) | Action::Replace(path) => {
                let content = self.write(root, path, matches!(action, Action::Write(_)))?;
                vec![(path.clone(), Some(content))]
            }
            Action::CreateFolder(path) => {
                fs::create_dir(root.join(path))?;
                vec![(path.clone(), None)]
            }
            Action::Move(from, to) => {
                self.release_content(&root.join(to));
                fs::rename(root.join(from), root.join(to))?;
                let depth = from.iter().count();
                let moved = |path: &Path| to.iter().chain(path.iter().skip(depth)).collect();
                self.take_expected(from).iter().map(|(path, it)| (moved(path), *it)).collect()
            }
            Action::Delete(path) => {
                let top = root.join(path);
                for item in tree::walk(&top).iter().rev().chain([&top]) {
                    self.release_content(item);
                    fs::remove_file(item).or_else(|_| fs::remove_dir(item))?;
                }
                self.take_expected(path);
                Vec::new()
            }
        };
        self.recent.extend(added.first().map(|(path, _)| (root.to_owned(), path.clone())));
        if let Some(expected) = &mut self.expected {
            expected.extend(added);
        }
        Ok(())
    }

    fn take_expected(&mut self, top: &Path) -> Tree {
        let trees = self.expected.iter_mut();
        trees.flat_map(|tree| tree.extract_if(.., |path, _| path.starts_with(top))).collect()
    }

    /// Records that a user destroys this file's content. If a download replaces the file first,
    /// the user destroys that content instead, but the server has it as a version.
    fn release_content(&mut self, file: &Path) {
        if let Ok(content) = fs::read(file) {
            self.required.remove(&digest(&content));
        }
    }

    /// Writes unique content. Long content is renamed into place, so that no client sees a part.
    fn write(&mut self, root: &Path, path: &Path, in_place: bool) -> io::Result<u64> {
        let is_long = !in_place && self.random.below(8) == 0;
        let lines = if is_long { 30_000 } else { 1 + self.random.below(3) };
        let content = format!("content {} {}\n", self.random.seed, self.random.draws).repeat(lines);
        let (file, draft) = (root.join(path), root.with_file_name("draft"));
        if in_place {
            self.release_content(&file);
            fs::write(&file, &content)?;
        } else {
            fs::write(&draft, &content)?;
            self.release_content(&file);
            fs::rename(&draft, &file)?;
        }
        let content = digest(content.as_bytes());
        self.written.insert(content);
        self.required.insert(content, path.to_owned());
        Ok(content)
    }
}
