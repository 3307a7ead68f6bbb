//! Reads and changes the patterns that leave items out: this device's, and the ignore file's.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::path::Path;

use node_base::sha256;
use serde::{Deserialize, Serialize};

use crate::failure::{Cause, Failure};
use crate::host::Host;
use crate::local::disk::{FileStat, Kind, Part};
use crate::local::filter::{IGNORE_FILE, Selection};
use crate::local::scan;
use crate::reconcile::filters::unchecked::pattern_for;
use crate::reconcile::pair::Pair;
use crate::state::intents::Intent;
use crate::state::records::Filters;
use crate::state::{Edit, State};

/// The most patterns of one device, and the most lines of an ignore file that is saved here.
const PATTERNS_MAX: usize = 4_000;
const PATTERN_BYTES_MAX: usize = 4_096;
/// A larger ignore file needs a text editor.
const FILE_BYTES_MAX: usize = 256 << 10;

/// Both lists as text, with one pattern in each line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IgnorePatterns {
    /// Globs as for `--exclude`.
    pub device: String,
    /// The ignore file, which is synced. `None` if it cannot be edited here, or is to stay.
    pub shared: Option<String>,
    /// Identifies the lists as they were read.
    pub revision: String,
}

impl IgnorePatterns {
    /// `device` is [`Report::ignored`](super::Report::ignored). It blocks.
    ///
    /// # Errors
    /// The ignore file cannot be read.
    pub fn read(
        host: &Host,
        root: &Path,
        is_single_file: bool,
        device: &[String],
    ) -> Result<Self, Failure> {
        let file = read_file(host, root, is_single_file)?;
        Ok(Self::of(device, file.map(|file| file.text)))
    }

    fn of(device: &[String], shared: Option<String>) -> Self {
        let revision = sha256(format!("{:?}", (device, &shared)).as_bytes()).to_string();
        let device = device.iter().flat_map(|pattern| [pattern.as_str(), "\n"]).collect();
        Self { device, shared, revision }
    }
}

struct IgnoreFile {
    text: String,
    /// `None` if there is no file yet.
    seen: Option<FileStat>,
}

fn read_file(host: &Host, root: &Path, is_single: bool) -> Result<Option<IgnoreFile>, Failure> {
    let path = root.join(IGNORE_FILE);
    let failed = |error: io::Error| Failure::file("reading", &path, &error);
    Ok(match host.lookup(&path).map_err(failed)? {
        _ if is_single => None,
        None => Some(IgnoreFile { text: String::new(), seen: None }),
        Some(Kind::File { seen, .. }) => {
            let bytes = host.read_small(&path, FILE_BYTES_MAX).map_err(failed)?;
            let text = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
            text.map(|text| IgnoreFile { text, seen: Some(seen) })
        }
        Some(Kind::Folder { .. } | Kind::Other) => None,
    })
}

/// Returns the patterns that the user can edit as lines. Those of unchecked folders belong to the
/// selection.
pub(super) fn editable(filters: &Filters) -> Vec<String> {
    let paths = filters.unchecked.iter().flat_map(|it| it.former.iter().chain([&it.path]));
    let unchecked: BTreeSet<String> = paths.map(|path| pattern_for(path)).collect();
    let is_editable = |it: &&String| !unchecked.contains(*it) && !it.contains(['\n', '\r']);
    filters.exclude.iter().filter(is_editable).cloned().collect()
}

/// Excludes exactly these paths on this device.
pub(super) fn add_paths<'a>(
    state: &State,
    paths: impl Iterator<Item = &'a str>,
) -> Result<(), Failure> {
    let (mut filters, mut intents) = (state.filters()?, Vec::new());
    let mut known: BTreeSet<String> = filters.exclude.iter().cloned().collect();
    let paths: BTreeSet<&str> = paths.collect();
    for folder in &mut filters.unchecked {
        let mut own = folder.former.iter().chain([&folder.path]);
        folder.is_ignored |= own.any(|path| paths.contains(path.as_str()));
    }
    for path in paths.into_iter().filter(|path| known.insert(pattern_for(path))) {
        filters.exclude.push(pattern_for(path));
        intents.push(Intent::Exclusion { path: path.to_owned() });
    }
    if intents.len() > 1 && filters.exclude.len() > PATTERNS_MAX {
        return Err(Cause::TooManyPatterns { count: PATTERNS_MAX }.into());
    }
    Ok(state.write(&[Edit::intents(state.new_intent_key(), 0, intents), Edit::Filters(filters)])?)
}

/// Replaces both lists, unless one has changed since `new` was read.
pub(super) fn replace(pair: &Pair, state: &State, new: &IgnorePatterns) -> Result<(), Failure> {
    let mut filters = state.filters()?;
    let (old, file) = (editable(&filters), read_file(&pair.host, &pair.root, pair.file.is_some())?);
    let old_text = file.as_ref().map(|file| file.text.as_str());
    if IgnorePatterns::of(&old, old_text.map(str::to_owned)).revision != new.revision {
        return Err(Cause::PatternsChanged.into());
    }
    let old: BTreeSet<String> = old.into_iter().collect();
    let patterns = parse_device(&new.device, &old)?;
    let text = new.shared.as_deref().filter(|text| old_text.is_some_and(|old| old != *text));
    text.map(check_shared).transpose()?;
    if let Some(at) = new.device.lines().position(|it| !old.contains(it) && is_full_path(pair, it))
    {
        return Err(Cause::InvalidDevicePattern { line: at + 1 }.into());
    }
    if let Some(at) = text.unwrap_or_default().lines().position(|it| is_full_path(pair, it)) {
        return Err(Cause::InvalidSharedPattern { line: at + 1 }.into());
    }
    filters.exclude.retain(|pattern| !old.contains(pattern));
    filters.exclude.extend(patterns);
    filters.followed.retain(|pattern| filters.exclude.contains(pattern));
    let mut selection = Selection::new(&filters.exclude, &[])
        .map_err(Cause::InvalidSelection)?
        .skipping_leftovers(!filters.no_default_excludes);
    // Without the file's exceptions, the built-in excludes would match too much.
    match text.or(old_text) {
        Some(text) => drop(selection.ignore(text)),
        None => selection = selection.skipping_leftovers(false),
    }
    let exclusions = exclusions(state, &selection)?;
    if let (Some(text), Some(file)) = (text, &file) {
        let path = pair.root.join(IGNORE_FILE);
        let written = write_file(&pair.host, &path, text, file.seen);
        if !written.map_err(|error| Failure::file("writing", &path, &error))? {
            return Err(Cause::PatternsChanged.into());
        }
        // The user has not decided on an earlier change that no round has seen.
        if filters.ignore_file.as_deref().unwrap_or_default() == file.text {
            filters.ignore_file = Some(text.to_owned());
        }
    }
    let exclusions = Edit::intents(state.new_intent_key(), 0, exclusions);
    Ok(state.write(&[exclusions, Edit::Filters(filters)])?)
}

/// Whether a line names an item by its path on this computer. As a pattern, it matches nothing.
fn is_full_path(pair: &Pair, line: &str) -> bool {
    let line = line.trim().trim_matches(['"', '\'']);
    let is_root = |it: &Path| {
        it == pair.root.as_path() || pair.host.absolute(it).is_ok_and(|it| it == pair.root)
    };
    let path = Path::new(line);
    ["~/", "file://"].into_iter().any(|start| line.starts_with(start))
        || (path.is_absolute() && path.ancestors().any(is_root))
}

/// Spaces around a pattern are dropped, unless it is `known`: a file's name can end with one.
fn parse_device(text: &str, known: &BTreeSet<String>) -> Result<Vec<String>, Cause> {
    let (mut patterns, mut seen) = (Vec::new(), BTreeSet::new());
    for (at, line) in text.lines().enumerate() {
        let is_known = known.contains(line);
        let pattern = if is_known { line } else { line.trim() };
        if pattern.is_empty() || !seen.insert(pattern) {
            continue;
        }
        if patterns.len() == PATTERNS_MAX {
            return Err(Cause::TooManyPatterns { count: PATTERNS_MAX });
        }
        // This list has no exceptions, so a leading `!` would not do what the user expects.
        let is_valid = || {
            pattern.len() <= PATTERN_BYTES_MAX
                && !pattern.starts_with('!')
                && !pattern.contains(['\r', '\0'])
                && Selection::new(&[pattern.to_owned()], &[]).is_ok()
        };
        if !is_known && !is_valid() {
            return Err(Cause::InvalidDevicePattern { line: at + 1 });
        }
        patterns.push(pattern.to_owned());
    }
    Ok(patterns)
}

fn check_shared(text: &str) -> Result<(), Cause> {
    if text.len() > FILE_BYTES_MAX || text.lines().count() > PATTERNS_MAX {
        return Err(Cause::TooManyPatterns { count: PATTERNS_MAX });
    }
    let is_invalid = |line: &str| {
        line.len() > PATTERN_BYTES_MAX || !Selection::default().ignore(line).is_empty()
    };
    text.lines()
        .position(is_invalid)
        .map_or(Ok(()), |at| Err(Cause::InvalidSharedPattern { line: at + 1 }))
}

/// Takes what is no longer synced out of the base. A round does that too, but before one can run
/// the user may delete the files and remove the pattern, which would delete them on the server.
fn exclusions(state: &State, selection: &Selection) -> Result<Vec<Intent>, Failure> {
    let (view, mut open, mut intents) = (state.view()?, vec![String::new()], Vec::new());
    while let Some(folder) = open.pop() {
        for (path, base) in view.base_children(&folder)? {
            if !selection.takes(&path, base.is_folder()) {
                intents.push(Intent::Exclusion { path });
            } else if base.is_folder() {
                open.push(path);
            }
        }
    }
    Ok(intents)
}

/// Returns `false` if the file is no longer `over`.
fn write_file(host: &Host, path: &Path, text: &str, over: Option<FileStat>) -> io::Result<bool> {
    // The next round removes a partial file that is left behind.
    let part = path.with_file_name(scan::part_name(IGNORE_FILE, "editor"));
    let file = Part::claim(host, &part, over.is_some())?;
    file.write_at(text.as_bytes(), 0)?;
    file.finish(text.len() as u64, None, false, path)?;
    match file.take_place(path, over) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        placed => placed,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::{ProptestConfig, proptest};
    use proptest::test_runner::RngSeed;

    use super::{IgnorePatterns, check_shared, parse_device};
    use crate::failure::Cause;
    use crate::reconcile::filters::unchecked::pattern_for;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn an_ignored_name_survives_the_editor(name in r"[a *?\[\]{}!#\\]{1,4}") {
            let stored = [pattern_for(&name)];
            let text = IgnorePatterns::of(&stored, None).device;
            assert_eq!(parse_device(&text, &stored.clone().into()).unwrap(), stored);
        }

        #[test]
        fn an_error_names_its_line(before in r"((\*\.log| |a/b)?\r?\n){0,5}") {
            let (text, number) = (format!("{before}[z-a]\n*.o"), before.lines().count() + 1);
            let device = parse_device(&text, &BTreeSet::new());
            assert!(matches!(device, Err(Cause::InvalidDevicePattern { line }) if line == number));
            let shared = check_shared(&text);
            assert!(matches!(shared, Err(Cause::InvalidSharedPattern { line }) if line == number));
        }
    }
}
