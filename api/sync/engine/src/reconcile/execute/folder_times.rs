//! Gives a downloaded folder the modification time of the newest file in it, at any depth. The
//! server's own time for a folder is only that of its upload or its last move.
//!
//! Scans, rename detection and other programs take a folder's time as evidence that its entries
//! have changed. So the time is set once, on folders that sync has created, and only while their
//! entries are those of the base. Any later change moves it to the present.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use api_sync_core::{Base, Step, is_within, split};

use crate::failure::Failure;
use crate::host::Host;
use crate::local::disk::{Kind, modified_at};
use crate::reconcile::outcome::Outcome;
use crate::reconcile::pair::Pair;
use crate::state::view::View;
use crate::state::{Edit, State, StateError};
use crate::transfer::engine::Engine;

/// Further new folders keep the time of their download. Those inside another do not count.
const UNDATED_MAX: usize = 20_000;
/// A smaller correction, in milliseconds, is not worth the scan that its event causes.
const CORRECTION_MIN_MS: i64 = 60_000;

/// Remembers the topmost folders that these steps create, so that a restart can still date them.
pub(crate) fn record_new_folders(state: &State, steps: &[Step]) -> Result<(), StateError> {
    let new = steps.iter().filter(|step| matches!(step, Step::MakeLocalFolder { .. }));
    let mut undated = state.undated()?;
    let known = undated.len();
    for path in new.map(Step::path) {
        if undated.len() < UNDATED_MAX && !is_within(&undated, path) {
            undated.insert(path.to_owned());
        }
    }
    if undated.len() > known { state.write_unsynced(&[Edit::Undated(undated)]) } else { Ok(()) }
}

/// Dates the new folders, unless downloads are left. Returns the edit that records that.
pub(crate) async fn apply(
    engine: &Engine,
    pair: &Pair,
    state: &Arc<State>,
    outcome: &Outcome,
) -> Result<Option<Edit>, Failure> {
    let tops = state.undated()?;
    if tops.is_empty() || outcome.has_work_left() || outcome.is_cut_short() {
        return Ok(None);
    }
    let (state, root, world) = (Arc::clone(state), pair.root.clone(), engine.world.clone());
    let date_all = move || -> Result<(), StateError> {
        let (view, now) = (state.view()?, || world.wall().millis());
        tops.iter().try_for_each(|top| date_tree(&state.host, &view, &root, top, &now))
    };
    engine.world.blocking(date_all).await?;
    Ok(Some(Edit::Undated(BTreeSet::new())))
}

fn date_tree(
    host: &Host,
    view: &View,
    root: &Path,
    top: &str,
    now: &dyn Fn() -> i64,
) -> Result<(), StateError> {
    let mut newest: BTreeMap<String, i64> = BTreeMap::new();
    let raise = |newest: &mut BTreeMap<String, i64>, child: &str, time: i64| {
        let known = newest.entry(split(child).0.to_owned()).or_insert(time);
        *known = time.max(*known);
    };
    view.find_base(top, |path, base| {
        if let Base::File(file) = base {
            raise(&mut newest, path, modified_at(&file.stamp).millis());
        }
        false
    })?;
    // A folder sorts before everything in it.
    while let Some((folder, time)) = newest.pop_last() {
        if folder != top {
            raise(&mut newest, &folder, time);
        }
        let disk = root.join(&folder);
        let Some((inode, was)) = host.inode_and_mtime(&disk) else { continue };
        if was / 1_000_000 - time < CORRECTION_MIN_MS
            || view.base(&folder)?.is_none_or(|base| !inode.may_be(base.inode()))
            || !matches!(host.lookup(&disk), Ok(Some(Kind::Folder { .. })))
        {
            continue;
        }
        let children = view.base_children(&folder)?;
        let synced: BTreeSet<&str> = children.keys().map(|path| split(path).1).collect();
        let set = |time| host.files().set_modified(&disk, time).is_ok();
        // The second listing finds a change whose time was overwritten just now.
        if has_only(host, &disk, &synced) && set(time) && !has_only(host, &disk, &synced) {
            set(now());
        }
    }
    Ok(())
}

fn has_only(host: &Host, folder: &Path, names: &BTreeSet<&str>) -> bool {
    let Ok(mut entries) = host.files().names(folder) else { return false };
    let count = entries.try_fold(0, |count: usize, entry| {
        names.contains(entry.ok()?.0.to_str()?).then_some(count + 1)
    });
    count == Some(names.len())
}
