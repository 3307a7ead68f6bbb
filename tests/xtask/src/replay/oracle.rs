//! Decides which files the colleague must have and must not have, and records the differences.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

/// The fixed backup forms of `node/base/src/name_forms.rs`, with `*` for the document's name.
const BACKUP_FORMS: &str = "*~ *.bak *.backup *.old *.orig *.save *.tmp *.temp *.new *.part \
    *___jb_old___ *___jb_tmp___ .*.swp .*.swo .*.swx .*.tmp #*# .~lock.*# ~$* ._*";

/// What git reports about one round's commit.
#[derive(Default)]
pub(super) struct Tree {
    /// All regular files.
    pub(super) tracked: BTreeSet<String>,
    /// The content of those that git does not ignore and whose names the share allows.
    pub(super) files: BTreeMap<String, Vec<u8>>,
    /// The files that one `.gitignore` ignores and another includes again, which sync cannot do.
    pub(super) reincluded: BTreeSet<String>,
    /// The former paths of the files that git reports as renamed, by their new paths.
    pub(super) renames: BTreeMap<String, String>,
}

/// Paths, each with the round in which it was first found.
type Findings = BTreeMap<String, usize>;

#[derive(Default)]
pub(super) struct Oracle {
    pub(super) tree: Tree,
    /// The files that were restricted and have kept their paths.
    pub(super) restricted: BTreeSet<String>,
    /// The files that another fact ties to a restricted one. The colleague may have them or not.
    tied: BTreeSet<String>,
    pub(super) withheld: Findings,
    pub(super) exposed: Findings,
    /// The missing files among [`Tree::reincluded`].
    pub(super) shadowed: Findings,
}

impl Oracle {
    pub(super) fn advance(&mut self, tree: Tree) {
        let sources = &self.restricted | &self.tied;
        let forms: BTreeSet<String> = sources.iter().flat_map(|path| name_forms(path)).collect();
        // Git pairs renamed files of equal content in any order.
        let moved = sources.iter().filter(|path| !tree.tracked.contains(*path));
        let moved: BTreeSet<&Vec<u8>> = moved.filter_map(|it| self.tree.files.get(it)).collect();
        let is_source = |former: &String| {
            sources.contains(former)
                || self.tree.files.get(former).is_some_and(|content| moved.contains(content))
        };
        let is_tied = |path: &&String| {
            forms.contains(&path.to_lowercase()) || tree.renames.get(*path).is_some_and(is_source)
        };
        self.restricted.retain(|path| tree.tracked.contains(path));
        self.tied = tree.tracked.difference(&self.restricted).filter(is_tied).cloned().collect();
        self.tree = tree;
    }

    fn ordinary_files(&self) -> impl Iterator<Item = &String> {
        let paths = self.tree.files.keys();
        paths.filter(|path| !self.restricted.contains(*path) && !self.tied.contains(*path))
    }

    /// Leaves out each `.gitignore`, because the colleague gets its copy anyway.
    pub(super) fn restrictable_files(&self) -> Vec<String> {
        self.ordinary_files().filter(|path| !path.ends_with(".gitignore")).cloned().collect()
    }

    /// Records what is wrong in the colleague's folder, and returns the round's figures.
    pub(super) fn compare(&mut self, copy: &Path, round: usize) -> String {
        let is_missing =
            |path: &&String| fs::read(copy.join(path)).ok().as_ref() != self.tree.files.get(*path);
        let missing = self.ordinary_files().filter(is_missing).cloned();
        let (shadowed, withheld): (Vec<_>, Vec<_>) =
            missing.partition(|path| self.tree.reincluded.contains(path));
        let present = self.restricted.iter().filter(|path| copy.join(path).is_file());
        let exposed: Vec<String> = present.cloned().collect();
        let figures = format!(
            "{} files, {} restricted, {} tied to those, {} withheld, {} exposed",
            self.tree.files.len(),
            self.restricted.len(),
            self.tied.len(),
            withheld.len(),
            exposed.len(),
        );
        for (findings, paths) in [
            (&mut self.withheld, withheld),
            (&mut self.exposed, exposed),
            (&mut self.shadowed, shadowed),
        ] {
            for path in paths {
                findings.entry(path).or_insert(round);
            }
        }
        figures
    }
}

/// Returns a path and its backup forms. They are in lower case, because the share ignores case.
fn name_forms(path: &str) -> Vec<String> {
    let (folder, name) = path.split_at(path.rfind('/').map_or(0, |slash| slash + 1));
    let forms = BACKUP_FORMS.split(' ').chain(["*"]);
    forms.map(|form| format!("{folder}{}", form.replace('*', name)).to_lowercase()).collect()
}

/// Returns the paths that a portable share allows, without those that differ only in case.
pub(super) fn allowed_paths<'a>(paths: &[&'a str]) -> Vec<&'a str> {
    let with_folders =
        |path: &'a str| path.match_indices('/').map(move |(slash, _)| &path[..slash]).chain([path]);
    let mut spellings = BTreeMap::<String, BTreeSet<&str>>::new();
    for item in paths.iter().copied().flat_map(with_folders) {
        spellings.entry(item.to_lowercase()).or_default().insert(item);
    }
    let is_allowed = |path: &&'a str| {
        path.split('/').all(is_portable)
            && with_folders(path).all(|item| spellings[&item.to_lowercase()].len() == 1)
    };
    paths.iter().copied().filter(is_allowed).collect()
}

fn is_portable(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or(name).to_ascii_lowercase();
    let is_port = matches!(stem.as_bytes(), [b'c', b'o', b'm', n] | [b'l', b'p', b't', n]
        if n.is_ascii_digit());
    let is_device = is_port || matches!(stem.as_str(), "con" | "prn" | "aux" | "nul");
    // U+FFFD stands for bytes that are not UTF-8.
    let is_forbidden = |c: char| c.is_control() || "\\:*?\"<>|\u{fffd}".contains(c);
    !is_device && !name.contains(is_forbidden) && !name.ends_with([' ', '.'])
}
