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
use crate::content::program::{self, Outcome, RemoteName};

/// rclone gives storage without modification times a precision of 100 years.
const PRECISION_NS_MAX: u64 = 365 * 86_400 * 1_000_000_000;
const FEATURES_BYTES_MAX: usize = 1 << 20;
/// Go's zero time, in the year 1, is below this.
const TIME_MS_MIN: i64 = -30_000_000_000_000;
const DUPLICATE: &str = "several files have this name; rename them, for example with rclone dedupe";

pub(super) struct RemoteLister<'a> {
    host: &'a Host,
    remote: RemoteName,
    log: PathBuf,
    hash: Option<String>,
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
        let (mut lister, mut json) = (Self { host, remote, log, hash: None, now }, Vec::new());
        let outcome = lister.run(&["backend", "features"], "", &mut |line| {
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
        Ok(lister)
    }

    fn run(
        &self,
        options: &[&str],
        path: &str,
        on_line: &mut dyn FnMut(&[u8]) -> Result<(), Failure>,
    ) -> Result<Outcome, Failure> {
        let options: Vec<&OsStr> = options.iter().map(OsStr::new).collect();
        let place = self.remote.join(path);
        let outcome = program::list(&options, &place, &self.log, on_line);
        drop(self.host.remove_private(&self.log));
        outcome
    }
}

impl Lister for RemoteLister<'_> {
    fn list(&self, key: &str, is_recursive: bool, listing: &mut Listing) -> Result<(), Failure> {
        let mut options = vec!["lsjson", "--no-mimetype"];
        options.extend(is_recursive.then_some("--recursive"));
        options.extend(self.hash.iter().flat_map(|hash| ["--hash-type", hash]));
        // The slash tells rclone that this is not the file of the same name.
        let outcome =
            self.run(&options, key, &mut |line| add_line(key, line, self.now, listing))?;
        if !outcome.is_success || outcome.error.is_some() {
            listing.gaps.put(key, &outcome.reason())?;
        }
        for (path, message) in outcome.items {
            listing.notes.put(&format!("{key}{path}"), &format!("rclone: {message}"))?;
        }
        Ok(())
    }

    fn name(&self, listed: &str) -> String {
        decode_name(listed)
    }
}

/// Adds a line of the listing of the folder `base`.
pub(super) fn add_line(
    base: &str,
    line: &[u8],
    now: Time,
    listing: &mut Listing,
) -> Result<(), Failure> {
    let line = line.trim_ascii();
    if matches!(line, b"" | b"[" | b"]" | b"[]") {
        return Ok(());
    }
    let item: Item = match serde_json::from_slice(line.strip_suffix(b",").unwrap_or(line)) {
        Ok(item) => item,
        Err(error) => return listing.gaps.put(base, &format!("rclone lsjson wrote: {error}")),
    };
    if !is_below_root(&item.path) {
        let reason = "its path has an empty part, '.' or '..'".to_owned();
        return listing.notes.put(&format!("{base}{}", item.path), &reason);
    }
    let key = format!("{base}{}{}", item.path, if item.is_dir { "/" } else { "" });
    let folder = |identity| Entry { identity, kind: EntryKind::Folder { is_mount: false } };
    // Contents can be listed before their folder, or without it.
    let mut parent = split(&key).0;
    while !parent.is_empty() && !listing.entries.has(parent)? {
        listing.add(parent, &folder(None))?;
        parent = split(parent).0;
    }
    let id = item.id.as_ref().filter(|id| !id.is_empty()).map(|id| format!("id:{id}"));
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
