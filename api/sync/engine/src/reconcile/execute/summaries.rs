//! Marks folders as synced from the results of a plan, so that the next pass need not load them.
//!
//! A summary names the listing for which the trees agree. Any other listing is compared as usual.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::{BaseFile, Local, LocalFile, Step, split};

use crate::local::disk::FileStat;
use crate::local::index::{self, CONFLICT_MARK};
use crate::local::scan::Scan;
use crate::reconcile::execute::Done;
use crate::reconcile::execute::running::CompletedFile;
use crate::reconcile::observe::round::Round;
use crate::state::Edit;
use crate::state::changes::Summary;

/// Returns `None` unless the plan only adds items or versions, and all its steps have succeeded.
pub(crate) fn settled(
    round: &mut Round,
    steps: &[Step],
    completed: &[CompletedFile],
    done: &Done,
) -> Option<Edit> {
    let scanned = round.complete_since?;
    let mut files = 0;
    for step in steps {
        match step {
            _ if step.path().contains(CONFLICT_MARK) => return None,
            Step::Upload { .. } | Step::Download { .. } => files += 1,
            Step::MakeLocalFolder { .. } | Step::MakeRemoteFolder { .. } => {}
            _ => return None,
        }
    }
    if completed.len() != files || !done.failed.is_empty() || !done.raced.is_empty() {
        return None;
    }
    let Scan { tree, mut seen, blocked, .. } = std::mem::take(&mut round.scan);
    let parent = |path: &String| split(path).0.to_owned();
    let mut unsettled: BTreeSet<String> =
        blocked.iter().chain(&round.trees.left_there).map(parent).collect();
    let is_unplanned = |path: &&String| {
        !round.trees.local.contains_key(*path) && !round.trees.remote.contains_key(*path)
    };
    unsettled.extend(tree.keys().filter(is_unplanned).map(parent));
    let mut downloads: BTreeMap<&str, Vec<(&String, &BaseFile, i64)>> = BTreeMap::new();
    for (path, file, ctime_ms) in completed {
        if let Some(ctime_ms) = *ctime_ms {
            seen.remove(path);
            downloads.entry(split(path).0).or_default().push((path, file, ctime_ms));
        } else if seen.get(path).is_none_or(|it| it.stamp != file.stamp) {
            unsettled.insert(parent(path));
        }
    }
    let is_synced = |it: &&String| {
        it.is_empty() || (tree.contains_key(*it) && round.trees.remote.contains_key(*it))
    };
    let folders = round.folders.difference(&unsettled).filter(is_synced);
    let mut listings: BTreeMap<&str, Scan> = folders.map(|it| (&**it, Scan::default())).collect();
    for (path, local) in tree {
        if let Some(listing) = listings.get_mut(split(&path).0) {
            listing.seen.extend(seen.remove_entry(&path));
            listing.tree.insert(path, local);
        }
    }
    let summaries = listings.into_iter().filter_map(|(folder, mut listing)| {
        // The change times of the client's own writes do not count.
        let changed_at = listing.seen.values().map(|it| it.ctime_ms).max().unwrap_or_default();
        for (path, file, ctime_ms) in downloads.remove(folder).unwrap_or_default() {
            let (stamp, executable) = (file.stamp, file.executable);
            let local = LocalFile { stamp, executable, same_as_base: None, same_as_remote: None };
            listing.tree.insert(path.clone(), Local::File(local));
            listing.seen.insert(path.clone(), FileStat { stamp, ctime_ms });
        }
        let summary = Summary { digest: index::digest(&listing), changed_at };
        // A file can be written again within one tick of the clock.
        (changed_at < scanned).then(|| (folder.to_owned(), Some(summary)))
    });
    Some(Edit::Settled(summaries.collect()))
}
