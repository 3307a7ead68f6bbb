//! Finds the restricted items that have just left another synced folder.
//!
//! A file that was saved and renamed on its way has nothing but content in common with its item.
//! Only a joint plan compares that, so each new file beside such a loss is a suspect.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use api_sync_core::{chain, join, split};

use crate::state::ledger::{Ledger, Row};

/// How many restricted folders are looked at.
const FOLDERS_MAX: usize = 20_000;

/// Returns the id of an item at or below one of the `restricted` ones that has left its folder
/// `since` that time in milliseconds.
pub(super) fn find(
    ledger: &Ledger,
    root: &Path,
    restricted: &BTreeSet<String>,
    since: i64,
) -> io::Result<Option<String>> {
    let host = &ledger.host;
    let changed_at = |path: &str| host.inode_and_mtime(&root.join(path)).map(|it| it.1 / 1_000_000);
    let has_left = |row: &Row| {
        let above = || chain(split(&row.path).0).filter_map(changed_at).last().or(changed_at(""));
        // Another item may have taken its path.
        let (was, now) = (row.base.inode(), host.inode_and_mtime(&root.join(&row.path)));
        now.is_none_or(|it| was.number != 0 && !it.0.may_be(was)) && above() >= Some(since)
    };
    let tops = ledger.synced(restricted.iter().map(String::as_str))?;
    if let Some((id, _)) = tops.iter().find(|it| has_left(it.1)) {
        return Ok(Some(id.clone()));
    }
    let mut open =
        Vec::from_iter(tops.into_values().filter(|it| it.base.is_folder()).map(|it| it.path));
    let (mut changed, mut budget) = (BTreeSet::new(), 0..FOLDERS_MAX);
    while let Some(folder) = open.pop().filter(|_| budget.next().is_some()) {
        let names = host.files().names(&root.join(&folder)).into_iter().flatten().flatten();
        open.extend(
            names.filter(|it| it.1).map(|(name, _)| join(&folder, &name.to_string_lossy())),
        );
        changed.extend((changed_at(&folder) >= Some(since)).then_some(folder));
    }
    Ok(ledger.synced_in(&changed)?.into_iter().find(|it| has_left(&it.1)).map(|it| it.0))
}
