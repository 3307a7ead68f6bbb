//! Lists an rclone remote with `rclone lsjson`.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::PathBuf;

use api_sync_engine::{Exit, Failure, Host};
use api_types::Time;
use serde::Deserialize;

use super::listing::{Entry, EntryKind, Lister, Listing, split};
use super::store::short_hash;
use crate::content::path::is_below_root;
use crate::content::program::{self, EVERYTHING, FILES_ONLY, Outcome, RemoteName, Settings};

/// rclone gives storage without modification times a precision of 100 years.
const PRECISION_NS_MAX: u64 = 365 * 86_400 * 1_000_000_000;
const FEATURES_BYTES_MAX: usize = 1 << 20;
/// Go's zero time, in the year 1, is below this.
const TIME_MS_MIN: i64 = -30_000_000_000_000;
const DUPLICATE: &str = "several files have this name; rename them, for example with rclone dedupe";
const NOT_UTF8: &str = "its name is not valid UTF-8; rename it, for example with convmv";
const SHORTCUT: &str = "it is a shortcut; its target arrives only from the target's own folder";
const NO_CONTENT: &str = "it has no content that rclone can download, as a form, a notebook or a \
    broken shortcut; save what you need from it by hand";
/// The types of remotes whose ordinary listings leave items out.
const HIDING_TYPES: [&str; 4] = ["drive", "onedrive", "dropbox", "box"];

pub(super) struct RemoteLister<'a> {
    host: &'a Host,
    remote: RemoteName,
    log: PathBuf,
    hash: Option<String>,
    /// Whether any remote hides items. This one may wrap it.
    may_hide: bool,
    now: Time,
}

#[derive(Deserialize, Default)]
#[serde(rename_all = "PascalCase", default)]
struct Features {
    precision: u64,
    hashes: Option<Vec<String>>,
    features: BTreeMap<String, bool>,
}

/// A line of `lsjson`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Item {
    path: String,
    /// -1 if it is unknown, as for a Google Doc.
    size: i64,
    #[serde(default)]
    mod_time: Option<serde_json::Value>,
    is_dir: bool,
    #[serde(default, rename = "ID")]
    id: Option<String>,
    #[serde(default)]
    hashes: Option<BTreeMap<String, String>>,
}

impl<'a> RemoteLister<'a> {
    pub(super) fn new(
        host: &'a Host,
        remote: RemoteName,
        log: PathBuf,
        now: Time,
    ) -> Result<Self, Failure> {
        let mut lister = Self { host, remote, log, hash: None, may_hide: false, now };
        let mut json = Vec::new();
        let outcome = lister.run(&["backend", "features"], FILES_ONLY, Some(""), &mut |line| {
            if json.len() < FEATURES_BYTES_MAX {
                json.extend_from_slice(line);
            }
            Ok(())
        })?;
        if !outcome.is_success {
            let text = format!("cannot list {}: {}", lister.remote.as_str(), outcome.reason());
            return Err(Failure::new(Exit::Failed, text)
                .hint("see the configured remotes with rclone listremotes"));
        }
        let found: Features = serde_json::from_slice(&json).unwrap_or_default();
        // A slow hash reads every file, which is worth it only where times show no change.
        let is_slow = found.features.get("SlowHash") == Some(&true);
        let is_useful = !is_slow || found.precision > PRECISION_NS_MAX;
        lister.hash = found.hashes.into_iter().flatten().next().filter(|_| is_useful);
        let mut may_hide = false;
        let outcome = lister.run(&["listremotes", "--long"], FILES_ONLY, None, &mut |line| {
            let line = String::from_utf8_lossy(line);
            let kind = line.split_once(':').and_then(|it| it.1.split_whitespace().next());
            may_hide |= kind.is_some_and(|it| HIDING_TYPES.contains(&it));
            Ok(())
        })?;
        Ok(Self { may_hide: may_hide || !outcome.is_success, ..lister })
    }

    fn run(
        &self,
        options: &[&str],
        settings: Settings,
        path: Option<&str>,
        on_line: &mut dyn FnMut(&[u8]) -> Result<(), Failure>,
    ) -> Result<Outcome, Failure> {
        let options: Vec<&OsStr> = options.iter().map(OsStr::new).collect();
        let place = path.map(|path| self.remote.join(path));
        let place = place.as_ref().map(OsStr::new);
        let outcome = program::list((&options, settings), place.as_slice(), &self.log, on_line);
        drop(self.host.remove_private(&self.log));
        outcome
    }

    /// Reports what the listing of the folder `base` has left out. The depth is limited, because
    /// shortcuts can form a loop.
    fn find_hidden(&self, base: &str, depth: usize, listing: &mut Listing) -> Result<(), Failure> {
        let depth = format!("--max-depth={depth}");
        let options = ["lsjson", "--no-mimetype", "--no-modtime", "--recursive", &depth];
        let outcome =
            self.run(&options, EVERYTHING, Some(base), &mut |line| match parse(line) {
                Some(Ok(item)) => add_if_hidden(base, &item, listing),
                _ => Ok(()),
            })?;
        for message in &outcome.ignored {
            let reason = "it is somewhere below this folder, and is a bookmark or the like";
            listing.omitted.put(&format!("{base}{message}"), &reason.to_owned())?;
        }
        for (path, message) in &outcome.items {
            let key = format!("{base}{path}");
            if listing.entries.has(split(&key).0)? && !listing.omitted.has(&key)? {
                listing.omitted.put(&key, &format!("rclone: {message}"))?;
            }
        }
        if !outcome.is_success {
            let reason = "the report may lack shortcuts, forms and notebooks in it";
            listing.omitted.put(base, &format!("{reason}: {}", outcome.reason()))?;
        }
        Ok(())
    }
}

impl Lister for RemoteLister<'_> {
    fn list(&self, key: &str, is_recursive: bool, listing: &mut Listing) -> Result<(), Failure> {
        let mut options = vec!["lsjson", "--no-mimetype"];
        options.extend(is_recursive.then_some("--recursive"));
        options.extend(self.hash.iter().flat_map(|hash| ["--hash-type", hash]));
        // The slash tells rclone that this is not the file of the same name.
        let outcome = self.run(&options, FILES_ONLY, Some(key), &mut |line| {
            add_line(key, line, self.now, listing)
        })?;
        if !outcome.is_success || outcome.error.is_some() {
            listing.gaps.put(key, &outcome.reason())?;
        }
        for (path, message) in outcome.items {
            listing.notes.put(&format!("{key}{path}"), &format!("rclone: {message}"))?;
        }
        if is_recursive && self.may_hide {
            let mut depth = 0;
            for row in listing.entries.rows_from(key)? {
                let Some(below) = row?.0.strip_prefix(key).map(str::to_owned) else { break };
                depth = depth.max(below.matches('/').count());
            }
            self.find_hidden(key, depth + 1, listing)?;
        }
        Ok(())
    }

    fn name(&self, listed: &str) -> String {
        decode_name(listed)
    }
}

impl Item {
    fn key(&self, base: &str) -> String {
        format!("{base}{}{}", self.path, if self.is_dir { "/" } else { "" })
    }

    fn identity(&self) -> Option<String> {
        self.id.as_ref().filter(|id| !id.is_empty()).map(|id| format!("id:{id}"))
    }
}

/// Returns `None` for a line without an item.
fn parse(line: &[u8]) -> Option<serde_json::Result<Item>> {
    let line = line.trim_ascii();
    (!matches!(line, b"" | b"[" | b"]" | b"[]"))
        .then(|| serde_json::from_slice(line.strip_suffix(b",").unwrap_or(line)))
}

/// Takes an item of the listing with everything. There, a document has its id but no extension.
fn add_if_hidden(base: &str, item: &Item, listing: &mut Listing) -> Result<(), Failure> {
    let (key, Some(id)) = (item.key(base), item.identity()) else { return Ok(()) };
    if !listing.entries.has(split(&key).0)? || listing.omits(&key)? {
        return Ok(());
    }
    // The id of a shortcut is that of its target, a tab and its own.
    if id.contains('\t') {
        return listing.omitted.put(&key, &SHORTCUT.to_owned());
    }
    if item.is_dir && listing.entries.has(&key)? || listing.has_identity(&short_hash(&id))? {
        return Ok(());
    }
    match listing.entries.get(&key)?.map(|entry| entry.kind) {
        Some(EntryKind::Skipped { .. }) => Ok(()),
        _ => listing.omitted.put(&key, &NO_CONTENT.to_owned()),
    }
}

/// Adds a line of the listing of the folder `base`.
pub(super) fn add_line(
    base: &str,
    line: &[u8],
    now: Time,
    listing: &mut Listing,
) -> Result<(), Failure> {
    let item = match parse(line) {
        None => return Ok(()),
        Some(Ok(item)) => item,
        Some(Err(error)) => {
            return listing.gaps.put(base, &format!("rclone lsjson wrote: {error}"));
        }
    };
    if !is_below_root(&item.path) {
        let reason = "its path has an empty part, '.' or '..'".to_owned();
        return listing.notes.put(&format!("{base}{}", item.path), &reason);
    }
    let key = item.key(base);
    if listing.omits(&key)? {
        return Ok(());
    }
    // Go escapes this character only where it stands for an invalid byte.
    if let Some(start) = item.path.find('\u{fffd}')
        && line.windows(6).any(|it| it == br"\ufffd")
    {
        let end = item.path[start..].find('/').map_or(item.path.len(), |end| start + end);
        return listing.notes.put(&format!("{base}{}", &item.path[..end]), &NOT_UTF8.to_owned());
    }
    let folder = |identity| Entry { identity, kind: EntryKind::Folder { is_mount: false } };
    // Contents can be listed before their folder, or without it.
    let mut parent = split(&key).0;
    while !parent.is_empty() && !listing.entries.has(parent)? {
        listing.add(parent, &folder(None))?;
        parent = split(parent).0;
    }
    let id = item.identity();
    let entry = match listing.entries.get(&key)? {
        Some(other) if item.is_dir && other.identity.is_some() && other.identity != id => {
            let reason = "several folders have this name, and rclone reads only one of them; \
                          merge them, for example with rclone dedupe";
            listing.notes.put(&key, &reason.to_owned())?;
            folder(None)
        }
        _ if item.is_dir => folder(id),
        Some(_) => Entry::skipped(DUPLICATE),
        None => file_entry(item, id, now),
    };
    listing.add(&key, &entry)
}

fn file_entry(item: Item, id: Option<String>, now: Time) -> Entry {
    let time = item.mod_time.and_then(|time| serde_json::from_value::<Time>(time).ok());
    let modified_ms = time.map(|time| time.0.millis()).filter(|ms| *ms > TIME_MS_MIN);
    let hash = item.hashes.into_iter().flatten().map(|it| it.1).find(|hash| !hash.is_empty());
    // Equal content with an equal time is as good as the same file.
    let by_content = hash.as_ref().map(|hash| format!("{hash}.{}.{modified_ms:?}", item.size));
    let stamp = match (hash, modified_ms) {
        (Some(hash), _) => hash,
        (None, Some(ms)) => ms.to_string(),
        // Nothing would show a change, so each export counts as one.
        (None, None) => format!("export.{}", now.0.millis()),
    };
    let size = u64::try_from(item.size).unwrap_or(0);
    let kind = EntryKind::File { size, modified_ms, stamp, is_executable: false };
    Entry { identity: id.or(by_content).as_deref().map(short_hash), kind }
}

/// Undoes rclone's standard encoding: pictures of control characters, and `‛` before a character
/// that stands for itself. `／` stays, because no name can hold a slash.
pub(super) fn decode_name(listed: &str) -> String {
    let (mut name, mut characters) = (String::new(), listed.chars());
    while let Some(character) = characters.next() {
        name.push(match character {
            '‛' => characters.next().unwrap_or(character),
            '␁'..='␟' => char::from((u32::from(character) - 0x2400) as u8),
            '␡' => '\x7f',
            other => other,
        });
    }
    name
}
