//! The open questions and the answers of all synced folders. They share one file, because either
//! folder of a drag may get the answer, and either may act on it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use api_sync_core::{Trees, split};
use serde::{Deserialize, Serialize};

use super::{Drag, DragEnd, digest};
use crate::failure::{Cause, Failure};
use crate::host::Host;
use crate::local::filter::normalised;
use crate::reconcile::outcome::DragKind;
use crate::reconcile::pair::Pair;

const FILE: &str = "move-questions.json";
/// About 100,000 separately dragged items fit.
const FILE_BYTES_MAX: usize = 16 << 20;

#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct QuestionRecord {
    id: String,
    /// The synced folder that asked, or that last used the answer. Its rounds remove the record.
    pub(super) folder: String,
    pub(super) items: BTreeSet<String>,
    /// The ids again, by the digests of the paths that the items were dragged to.
    places: BTreeMap<String, String>,
    from: String,
    /// They have one id. There are several if the items are in new folders below it.
    destinations: Vec<DragEnd>,
    /// `None` while the question is open.
    pub(super) allow: Option<bool>,
}

impl QuestionRecord {
    /// `drags` is not empty, and their ends have the same ids.
    pub(super) fn new(pair: &Pair, id: &str, drags: &[&Drag]) -> Self {
        let mut seen = BTreeSet::new();
        let destinations = drags.iter().filter(|drag| seen.insert(drag.to.disk.clone()));
        Self {
            id: id.to_owned(),
            folder: folder_key(pair),
            items: drags.iter().map(|drag| drag.id.clone()).collect(),
            places: drags
                .iter()
                .filter(|it| it.kind != DragKind::Incoming)
                .map(|it| {
                    (place_key(&Path::new(&it.to.disk).join(split(&it.path).1)), it.id.clone())
                })
                .collect(),
            from: drags[0].from.id().to_owned(),
            destinations: destinations.map(|drag| drag.to.anonymized()).collect(),
            allow: None,
        }
    }

    /// Returns the answer that covers a drag, and the destination that it was given for.
    pub(super) fn answer_for(&self, drag: &Drag) -> Option<(bool, DragEnd)> {
        let is_listed = self.from == drag.from.id() && self.items.contains(&drag.id);
        let (allow, to) = (self.allow.filter(|_| is_listed)?, drag.to.anonymized());
        let shown = self.destinations.iter().find(|it| it.id() == to.id() || it.disk == to.disk)?;
        Some((allow, shown.clone()))
    }
}

fn place_key(path: &Path) -> String {
    digest([&*normalised(&path.to_string_lossy())])
}

/// Lets a dragged file keep its identity if it is saved while its question is open. As a new file,
/// it would be uploaded unasked. `disk` converts a path of the trees.
pub(in crate::reconcile) fn saved_since(
    host: &Host,
    trees: &Trees,
    disk: impl Fn(&str) -> PathBuf,
) -> Vec<(String, String)> {
    let missing = trees.base.iter().filter(|(path, _)| !trees.local.contains_key(*path));
    let missing = BTreeMap::from_iter(missing.map(|(path, base)| (base.id(), path)));
    let records = if missing.is_empty() { Vec::new() } else { read(host) };
    let places = BTreeMap::from_iter(records.iter().flat_map(|it| &it.places));
    let pair = |path: &String| {
        let id = places.get(&place_key(&disk(path)))?;
        Some((path.clone(), (*missing.get(id.as_str())?).clone()))
    };
    trees.local.keys().take_while(|_| !places.is_empty()).filter_map(pair).collect()
}

pub(super) fn folder_key(pair: &Pair) -> String {
    digest([&*pair.root.to_string_lossy()])
}

/// A damaged file counts as empty, so the user is asked again.
pub(super) fn read(host: &Host) -> Vec<QuestionRecord> {
    let file = host.directories().ok().map(|it| it.state.join(FILE));
    let bytes = file.and_then(|file| host.read_small(&file, FILE_BYTES_MAX).ok().flatten());
    bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()
}

/// Takes the lock and writes only if `change` has an effect.
pub(super) fn update(
    host: &Host,
    change: impl Fn(&mut Vec<QuestionRecord>),
) -> Result<(), Failure> {
    let changed = || {
        let old = read(host);
        let mut new = old.clone();
        change(&mut new);
        (new != old).then_some(new)
    };
    if changed().is_none() {
        return Ok(());
    }
    let file = host.state_folder()?.join(FILE);
    let write = || -> std::io::Result<()> {
        let _lock = host.lock(&file.with_extension("lock"))?;
        match changed() {
            Some(records) if records.is_empty() => host.remove_private(&file),
            Some(records) => host.write_private(&file, &serde_json::to_vec(&records)?),
            None => Ok(()),
        }
    };
    write().map_err(|error| Failure::file("writing", &file, &error))
}

/// Answers a question of the folder's last round. It replaces earlier answers about its items.
pub(crate) fn answer(pair: &Pair, id: &str, allow: bool) -> Result<(), Failure> {
    let folder = folder_key(pair);
    let is_asked = |it: &QuestionRecord| it.id == id && it.folder == folder && it.allow.is_none();
    let asked = read(&pair.host).into_iter().find(is_asked).ok_or(Cause::AlreadyDecided)?;
    update(&pair.host, |records| {
        for earlier in records.iter_mut().filter(|it| it.allow.is_some()) {
            earlier.items.retain(|item| !asked.items.contains(item));
        }
        records.retain(|it| !is_asked(it) && !it.items.is_empty());
        records.push(QuestionRecord { allow: Some(allow), ..asked.clone() });
    })
}
