//! Which paths are synced: `--select`, `--exclude`, the ignore file and the built-in excludes.
//!
//! Patterns and paths are compared in Unicode normalisation form C.

use std::collections::BTreeMap;
use std::path::PathBuf;

use api_language::{Message, message};
use api_sync_core::split;
pub use api_sync_core::{IGNORE_FILE, normalised};
use globset::{GlobBuilder, GlobSet, GlobSetBuilder};
use ignore::Match;
use ignore::gitignore::{Gitignore, GitignoreBuilder};

use crate::local::ignore_files::IgnoreFiles;

/// The hidden file in which the Finder keeps a custom icon. A portable share refuses its name.
pub const FOLDER_ICON: &str = "Icon\r";

/// Returns the text of an ignore file. Some Windows shells write UTF-16 with a byte order mark.
pub(crate) fn decode_patterns(bytes: &[u8]) -> String {
    let unit: fn([u8; 2]) -> u16 = match bytes {
        [0xff, 0xfe, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] => u16::from_be_bytes,
        // Their `>>` appends UTF-16 to a file of any encoding.
        _ => return String::from_utf8_lossy(bytes).replace('\0', ""),
    };
    let units: Vec<u16> = bytes.as_chunks::<2>().0.iter().copied().map(unit).collect();
    String::from_utf16_lossy(&units)
}

/// A `--select` argument as a path of the tree; empty for the whole folder.
pub fn folder_path(argument: &str) -> String {
    let names = argument.split(std::path::is_separator).filter(|name| !matches!(*name, "" | "."));
    normalised(&names.collect::<Vec<_>>().join("/")).into_owned()
}

/// Whether a desktop, NFS or FUSE gives this name to what the user deleted.
pub fn is_wastebasket(name: &str) -> bool {
    let is_numbered = |prefix: &str| {
        let number = name.strip_prefix(prefix).unwrap_or_default();
        number.len() >= 8 && number.bytes().all(|byte| byte.is_ascii_hexdigit())
    };
    matches!(name, ".Trash" | ".Trashes" | "$RECYCLE.BIN")
        || name.starts_with(".Trash-")
        || is_numbered(".nfs")
        || is_numbered(".fuse_hidden")
}

/// Whether this is the file that LibreOffice writes and then renames over a document: `lu`, its
/// process id, a counter in base 36, and `.tmp`.
fn is_office_draft(name: &str) -> bool {
    name.strip_prefix("lu").and_then(|rest| rest.strip_suffix(".tmp")).is_some_and(|middle| {
        (5..=16).contains(&middle.len())
            && middle.starts_with(|c: char| c.is_ascii_digit())
            && middle.bytes().all(|byte| byte.is_ascii_digit() || byte.is_ascii_lowercase())
    })
}

/// The prefixes and suffixes of the files that programs keep beside a document.
const AFFIXES: [(&str, &str); 13] = [
    ("", "~"),
    ("#", "#"),
    (".", ".kate-swp"),
    (".", ".swn"),
    (".", ".swo"),
    (".", ".swp"),
    (".", ".swx"),
    (".#", ""),
    ("._", ""),
    (".goutputstream-", ""),
    (".~lock.", "#"),
    ("~", ".tmp"),
    ("~$", ""),
];

/// Whether editors, desktops or file systems create this name for their own use.
fn is_leftover(name: &str) -> bool {
    const NAMES: [&str; 10] = [
        ".DS_Store",
        ".DocumentRevisions-V100",
        ".Spotlight-V100",
        ".TemporaryItems",
        ".apdisk",
        ".directory",
        ".fseventsd",
        FOLDER_ICON,
        "System Volume Information",
        "lost+found",
    ];
    let has = |(start, end): &(&str, &str)| name.starts_with(start) && name.ends_with(end);
    // Windows writes these with and without a capital.
    let is_explorers = ["desktop.ini", "thumbs.db"].iter().any(|it| name.eq_ignore_ascii_case(it));
    is_explorers
        || NAMES.contains(&name)
        || AFFIXES.iter().any(has)
        || is_wastebasket(name)
        || is_office_draft(name)
}

/// Returns the pattern for a name such as `Tax [2024]`, which as a glob does not match itself.
/// A pattern that has escapes already is meant as a glob.
fn escape_brackets(pattern: &str) -> Option<String> {
    const BRACKETS: [char; 4] = ['[', ']', '{', '}'];
    const ESCAPES: [&str; 7] = ["\\", "[[]", "[]]", "[{]", "[}]", "[*]", "[?]"];
    let escape = |c: char| if BRACKETS.contains(&c) { format!("[{c}]") } else { String::from(c) };
    (pattern.contains(BRACKETS) && !ESCAPES.iter().any(|it| pattern.contains(it)))
        .then(|| pattern.chars().map(escape).collect())
}

/// Returns what precedes a comment that starts with `mark`. `Track # 1` and `Bill #*` have none.
fn before_comment<'a>(pattern: &'a str, mark: &str) -> Option<&'a str> {
    let (start, rest) = pattern.split_once(mark)?;
    let is_name = rest.starts_with(|c: char| c.is_ascii_digit() || matches!(c, '*' | '?' | '['));
    (!is_name && has_name(start)).then_some(start)
}

fn has_name(pattern: &str) -> bool {
    !pattern.trim_matches(['*', '/']).is_empty()
}

/// Returns a pattern without what would keep it from matching: blanks or quotes around it, a
/// trailing comment, `./`, doubled slashes, and backslashes as separators. Comments and exceptions
/// have no such form, so that no respelling includes an item.
fn respell(pattern: &str) -> Option<String> {
    const BLANKS: [char; 4] = [' ', '\t', '\u{a0}', '\u{feff}'];
    const QUOTES: [(char, char); 4] =
        [('"', '"'), ('\'', '\''), ('\u{201c}', '\u{201d}'), ('\u{2018}', '\u{2019}')];
    const ESCAPES: [&str; 8] = ["\\ ", "\\#", "\\!", "\\?", "\\[", "\\]", "\\{", "\\}"];
    let text = [" # ", "\t#"].into_iter().filter_map(|it| before_comment(pattern, it)).min();
    let text = text.unwrap_or(pattern).trim_matches(BLANKS);
    let inner = QUOTES.iter().find_map(|it| text.strip_prefix(it.0)?.strip_suffix(it.1));
    let text = inner.unwrap_or(text);
    let has_escapes = text.starts_with("\\*") || ESCAPES.iter().any(|it| pattern.contains(*it));
    let text = if has_escapes { text.to_owned() } else { text.replace('\\', "/") };
    let path = Vec::from_iter(text.split('/').filter(|it| !matches!(*it, "" | "."))).join("/");
    let start = if text.starts_with('/') || text.starts_with("./") { "/" } else { "" };
    let end = if text.ends_with('/') { "/" } else { "" };
    // `* ` is about names that end with a blank, not about all names.
    let is_meant = has_name(&path) || text.starts_with("./*");
    (is_meant && !text.starts_with(['#', '!'])).then(|| format!("{start}{path}{end}"))
}

/// Like [`respell`], for an exclude. Sync writes patterns that start with a slash for exact paths,
/// in which a blank or a `#` is part of a name.
fn respell_exclude(pattern: &str) -> Option<String> {
    let has_odd_separator = pattern.contains("//")
        || pattern.contains("/./")
        || (pattern.contains('\\') && !pattern.contains("[\\]"));
    if pattern.starts_with('/') && !has_odd_separator {
        return None;
    }
    respell(pattern).filter(|it| it != pattern && GlobBuilder::new(it).build().is_ok())
}

/// Returns the globs that excludes stand for. Each matches entire paths.
fn globs(exclude: &[String]) -> Vec<String> {
    let respelled: Vec<String> = exclude.iter().filter_map(|it| respell_exclude(it)).collect();
    let patterns = exclude.iter().chain(&respelled);
    let literals: Vec<String> = patterns.clone().filter_map(|it| escape_brackets(it)).collect();
    let mut all = Vec::new();
    for pattern in patterns.chain(&literals) {
        let pattern = normalised(pattern.trim_end_matches('/'));
        // `/a` and `./a` match only at the top.
        all.push(pattern.trim_start_matches("./").trim_start_matches('/').to_owned());
        if !pattern.contains('/') {
            all.push(format!("**/{pattern}"));
        }
    }
    all
}

/// The paths that are synced. The default takes everything.
#[derive(Debug, Clone, Default)]
pub struct Selection {
    /// The excluded paths at which an item that comes or goes starts a round.
    pub(crate) unchecked: Vec<String>,
    /// See [`crate::state::records::Filters::kept`].
    pub(crate) kept: BTreeMap<String, bool>,
    excluded: GlobSet,
    /// Everything is selected if this is empty.
    selected: Vec<String>,
    ignored: Option<Gitignore>,
    /// The other ignore files, with the keys of [`IgnoreFiles`].
    ignored_within: BTreeMap<String, Vec<Gitignore>>,
    ignored_above: Vec<(String, Gitignore)>,
    skips_leftovers: bool,
    /// Whether to leave out a desktop's trash, even without the other built-in excludes.
    pub(crate) skips_wastebaskets: bool,
    /// The name of the only file that is synced. The files beside it are scanned, to be reported.
    single_file: Option<String>,
    /// This program's own folders, as absolute paths.
    pub(super) own: Vec<PathBuf>,
}

impl Selection {
    /// Returns whether a folder and all above it are synced.
    pub(crate) fn takes_folder(&self, path: &str) -> bool {
        let above = path.match_indices('/').map(|(end, _)| &path[..end]);
        path.is_empty() || above.chain([path]).all(|at| self.takes(at, true))
    }

    /// # Errors
    /// A pattern is not a valid glob.
    pub fn new(exclude: &[String], select: &[String]) -> Result<Self, globset::Error> {
        let mut set = GlobSetBuilder::new();
        for glob in globs(exclude) {
            set.add(GlobBuilder::new(&glob).literal_separator(true).build()?);
        }
        let mut selected: Vec<String> = select.iter().map(|folder| folder_path(folder)).collect();
        if selected.iter().any(String::is_empty) {
            selected.clear();
        }
        Ok(Self { excluded: set.build()?, selected, ..Self::default() })
    }

    /// Also leaves out these folders.
    #[must_use]
    pub fn without(self, own: Vec<PathBuf>) -> Self {
        Self { own, ..self }
    }

    /// Turns the built-in excludes on or off.
    #[must_use]
    pub fn skipping_leftovers(self, skips_leftovers: bool) -> Self {
        Self { skips_leftovers, ..self }
    }

    /// Leaves out all folders, if only the file with this name is synced.
    #[must_use]
    pub fn for_single_file(self, name: Option<&str>) -> Self {
        Self { single_file: name.map(|name| normalised(name).into_owned()), ..self }
    }

    /// Adds the patterns of an ignore file. Returns what is wrong with the lines that were skipped.
    pub fn ignore(&mut self, text: &str) -> Vec<Message> {
        let (mut builder, mut errors) = (GitignoreBuilder::new("."), Vec::new());
        for (at, line) in normalised(text.trim_start_matches('\u{feff}')).lines().enumerate() {
            if let Err(error) = builder.add_line(None, line) {
                errors.push(message!("line {count} is skipped: {error}", count = at + 1, error));
            }
            if let Some(literal) = escape_brackets(line).filter(|_| !line.starts_with('!')) {
                drop(builder.add_line(None, &literal));
            }
            if let Some(respelled) = respell(line).filter(|it| it != line) {
                for pattern in escape_brackets(&respelled).into_iter().chain([respelled]) {
                    drop(builder.add_line(None, &pattern));
                }
            }
        }
        match builder.build() {
            Ok(ignored) => self.ignored = Some(ignored),
            Err(error) => errors.push(message!("it has no effect: {error}", error)),
        }
        errors
    }

    /// Adds the ignore files of other folders. Returns the errors of those within the root, each
    /// with its folder.
    pub(crate) fn ignore_others(&mut self, files: &IgnoreFiles) -> Vec<(String, Message)> {
        let mut errors = Vec::new();
        let unsynced = files.unsynced.iter().map(|(folder, file)| (folder, &file.text));
        for (folder, text) in files.within.iter().chain(unsynced) {
            let (folder, mut parsed) = (folder_path(folder), Self::default());
            errors.extend(parsed.ignore(text).into_iter().map(|error| (folder.clone(), error)));
            self.ignored_within.entry(folder).or_default().extend(parsed.ignored);
        }
        for (root, text) in files.above.iter().chain(&files.on_server) {
            let (root, mut parsed) = (folder_path(root), Self::default());
            parsed.ignore(text);
            // The user chose the root, so a file that ignores the root itself does not apply.
            if parsed.takes_folder(&root) {
                self.ignored_above.extend(parsed.ignored.map(|rules| (root, rules)));
            }
        }
        errors
    }

    fn rules_in(&self, folder: &str) -> &[Gitignore] {
        self.ignored_within.get(folder).map(Vec::as_slice).unwrap_or_default()
    }

    /// Whether one of those files names `path`. No file can include what another ignores.
    pub(crate) fn is_ignored_by_others(&self, path: &str, is_folder: bool) -> bool {
        let names = |rules: &Gitignore, path: &str| {
            rules.matched(&*normalised(path), is_folder).is_ignore()
        };
        let splits = path.match_indices('/').map(|(end, _)| (&path[..end], &path[end + 1..]));
        self.ignored_above.iter().any(|(root, rules)| names(rules, &format!("{root}/{path}")))
            || !self.ignored_within.is_empty()
                && splits.chain([("", path)]).any(|(folder, rest)| {
                    self.rules_in(folder).iter().any(|rules| names(rules, rest))
                })
    }

    /// Also selects this folder, unless everything is selected. Returns whether that is a change.
    pub fn select_too(&mut self, folder: &str) -> bool {
        let folder = folder_path(folder);
        let is_new = !self.selected.is_empty() && !self.selected.contains(&folder);
        self.selected.extend(is_new.then_some(folder));
        is_new
    }

    /// Whether `path` is synced, given that the folders above it are.
    pub fn takes(&self, path: &str, is_folder: bool) -> bool {
        let path = &*normalised(path);
        if self.single_file.as_ref().is_some_and(|name| is_folder || name == path) {
            return !is_folder;
        }
        let within = |outer: &str, inner: &str| {
            inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let is_selected = self.selected.is_empty()
            || self.selected.iter().any(|folder| within(folder, path) || within(path, folder))
            || path == IGNORE_FILE && self.ignored.is_some();
        let is_left_out = self.excluded.is_match(path)
            || self.kept.contains_key(path)
            || self.is_ignored_by_others(path, is_folder)
            || self.skips_wastebaskets && is_wastebasket(split(path).1);
        is_selected
            && !is_left_out
            && match self.ignored.as_ref().map(|ignored| ignored.matched(path, is_folder)) {
                Some(Match::Ignore(_)) => false,
                Some(Match::Whitelist(_)) => true,
                Some(Match::None) | None => !self.is_leftover(path),
            }
    }

    /// Whether a built-in exclude matches the path's last name.
    pub fn is_leftover(&self, path: &str) -> bool {
        self.skips_leftovers && is_leftover(split(path).1)
    }
}

#[cfg(test)]
mod tests {
    use super::{IgnoreFiles, Selection, decode_patterns};

    fn selection(exclude: &[&str], select: &[&str]) -> Selection {
        let owned = |texts: &[&str]| texts.iter().map(|&text| text.to_owned()).collect::<Vec<_>>();
        Selection::new(&owned(exclude), &owned(select)).expect("well-formed")
    }

    /// Folders end with a slash.
    fn check(selection: &Selection, taken: &[&str], left_out: &[&str]) {
        let takes = |path: &str| {
            let mut above = path.match_indices('/').map(|(at, _)| &path[..at]);
            above.all(|folder| selection.takes(folder, true))
                && (path.ends_with('/') || selection.takes(path, false))
        };
        taken.iter().for_each(|path| assert!(takes(path), "{path} is left out"));
        left_out.iter().for_each(|path| assert!(!takes(path), "{path} is taken"));
    }

    #[test]
    fn a_pattern_without_a_slash_matches_at_any_depth() {
        check(
            &selection(&["target", "*.tmp", "docs/*.pdf"], &[]),
            &["targets", "a/docs/x.pdf", "docs/deep/x.pdf"],
            &["target", "a/target/b", "a/b.tmp", "docs/x.pdf"],
        );
        assert!(Selection::new(&["[".to_owned()], &[]).is_err());
    }

    #[test]
    fn a_pattern_matches_as_people_type_it() {
        let separators = ["./d/x", "d//x", "/d/./x", r"d\x", r".\d\x", r"d\*"];
        for pattern in separators.into_iter().chain([" x", "x ", "\"d/x\"", "'x'", "x  # mine"]) {
            let mut ignoring = Selection::default();
            assert!(ignoring.ignore(pattern).is_empty(), "{pattern}");
            check(&ignoring, &["y"], &["d/x"]);
            check(&selection(&[pattern], &[]), &["y"], &["d/x"]);
        }
        check(&selection(&["/x # 1", "/x ", "x\r", r"\*"], &[]), &["x"], &["x # 1", "x "]);
        check(&selection(&["* ", " *", r"*\**", "* # *", "x # 1"], &[]), &["x", "d/x"], &["x "]);
    }

    #[test]
    fn a_name_with_brackets_excludes_itself() {
        check(
            &selection(&["Tax [2024]", "/{old}/*.pdf", "*.[oa]"], &[]),
            &["Tax", "{old}/x"],
            &["a/Tax [2024]/x", "{old}/x.pdf", "x.o"],
        );
    }

    #[test]
    fn each_ignore_file_applies_below_its_own_folder() {
        let (mut files, mut all) = (IgnoreFiles::default(), Selection::default());
        files.within.insert("d".to_owned(), "/x\nTax [2024]\n!*.key".to_owned());
        files.above.insert("home/root".to_owned(), "*".to_owned());
        files.on_server.insert("root".to_owned(), "*.key\n/root/y\n/z".to_owned());
        assert!(all.ignore_others(&files).is_empty());
        check(&all, &["x", "d/e/x", "d/y", "z"], &["d/x", "d/e/Tax [2024]/a", "d/a.key", "y"]);
    }

    #[test]
    fn the_trash_can_be_left_out_alone() {
        let all = Selection { skips_wastebaskets: true, ..Selection::default() };
        check(&all, &["x~", ".x.swp"], &[".Trash-1000/x"]);
    }

    #[test]
    fn the_ignore_file_may_be_utf_16() {
        let files: [&[u8]; 3] = [b"\xff\xfex\0\r\0\n\0", b"\xfe\xff\0x\0\n", b"z\nx\0\r\0\n\0"];
        for bytes in files {
            let mut ignoring = Selection::default();
            ignoring.ignore(&decode_patterns(bytes));
            check(&ignoring, &["y"], &["x"]);
        }
    }

    #[test]
    fn only_selected_folders_and_their_ancestors_are_taken() {
        check(&selection(&[], &["a/b/", "/c"]), &["a/", "a/b/x", "c/d"], &["a/x", "cc"]);
    }

    #[test]
    fn both_unicode_forms_of_a_name_match_both_forms_of_a_filter() {
        let forms = ["Priv\u{e9}", "Prive\u{301}"];
        for form in forms {
            check(&selection(&[form], &[]), &["Prive"], &forms);
            check(&selection(&[], &[form]), &forms, &["Prive"]);
            let mut ignoring = Selection::default();
            ignoring.ignore(form);
            check(&ignoring, &["Prive"], &forms);
        }
    }

    #[test]
    fn the_ignore_file_has_gitignore_syntax_and_overrides_the_built_in_excludes() {
        let mut all = Selection::default().skipping_leftovers(true);
        let errors = all.ignore("# logs\n*.log\n!keep.log\nbuild/\n/top\n[z-a]\n!desktop.ini\n");
        assert!(errors.len() == 1 && errors[0].starts_with("line 6"), "{errors:?}");
        check(
            &all,
            &["keep.log", "build", "a/top", "desktop.ini", ".nfsrc", "a.swp", "a.tmp"],
            &["a/x.log", "a/build/x", "top", "a/.x.swp", "~$x.docx", ".~lock.x#", ".nfs00000a1f"],
        );
        check(&all, &["Desktop.init"], &["a/Desktop.ini", "Thumbs.db", "thumbs.db"]);
        check(&all, &["Icon", "Icons"], &["a/Icon\r", ".apdisk", ".DocumentRevisions-V100/x"]);
        check(&all, &["luggage.tmp", "lu2026.tmp", "lu2026 plan.tmp"], &["a/lu48213x9kq2b.tmp"]);
        check(&Selection::default(), &[".DS_Store", "x~"], &[]);
    }
}
