//! Makes the content comparisons that the planner requests, by hashing local files.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use api_sync_core::{
    Compare, Local, Options, Question, Remote, is_within, possible_copies, questions, split,
};
use futures_util::{StreamExt, TryStreamExt, stream};

use crate::failure::Failure;
use crate::local::renames::{self, LeftAt};
use crate::reconcile::pair::Pair;
use crate::reconcile::questions::saved_since;
use crate::reconcile::round::Round;
use crate::state::{Chunk, State, StateError};
use crate::transfer::chunking;
use crate::transfer::engine::{Engine, TransferError};

const IN_FLIGHT: usize = 4;
/// The ledger's record of [`LeftAt`], and how many files it holds.
const LEFT_AT: &str = "left";
const LEFT_AT_MAX: usize = 10_000;

/// Gathers what identifies renamed items where their inodes do not.
pub(super) async fn identify(
    engine: &Engine,
    pair: &Pair,
    state: &State,
    round: &mut Round,
    options: &Options,
) -> Result<(), Failure> {
    for (local, base) in possible_copies(&round.trees, options) {
        let Some(chunks) = state.chunks(&base)? else { continue };
        let path = pair.root.join(round.scan.on_disk(&local));
        if consists_of(engine, path, chunks).await {
            round.trees.copies.insert((local, base));
        }
    }
    let disk = |path: &str| pair.root.join(round.scan.on_disk(path));
    round.trees.copies.extend(saved_since(&pair.host, &round.trees, disk));
    round.trees.renamed = reported_renames(pair, state, round)?;
    round.trees.moved_from =
        renames::sources(&pair.host, &pair.root, &round.scan, &round.trees, &left_at(state)?);
    Ok(())
}

/// Returns the files whose rename the watcher saw, with the paths that they left. It forgets those
/// that are synced or gone, so that a later file of that name is a new one.
fn reported_renames(
    pair: &Pair,
    state: &State,
    round: &Round,
) -> Result<Vec<(String, String)>, StateError> {
    let Some(watcher) = &pair.memory.watcher else { return Ok(Vec::new()) };
    let disk = |path: &str| pair.root.join(round.scan.on_disk(path));
    let is_free = |path: &str| matches!(pair.host.lookup(&disk(path)), Ok(None));
    let (view, mut found) = (state.view()?, Vec::new());
    for rename in watcher.renames() {
        let now = rename.now.as_ref().filter(|now| !is_free(now));
        let (Some(now), None) = (now, now.map(|it| view.base(it)).transpose()?.flatten()) else {
            watcher.forget_rename(&rename);
            continue;
        };
        for earlier in &rename.earlier {
            let (path, folder) = (earlier.path.as_str(), split(&earlier.path).0);
            // While the move of its folder is unsent, the base has a file under another path.
            if view.base(path)?.is_none() && (folder.is_empty() || view.base(folder)?.is_some()) {
                watcher.rule_out(&rename, earlier);
            } else if is_free(if earlier.is_stale { folder } else { path }) {
                found.push((now.clone(), path.to_owned()));
            }
        }
    }
    Ok(found)
}

/// Returns what [`keep_folder_times`] has stored.
pub(super) fn left_at(state: &State) -> Result<LeftAt, StateError> {
    Ok(state.ledger().load(LEFT_AT)?.unwrap_or_default())
}

/// Stores the times of the folders that `frozen` files have left. Only that time identifies a file
/// that was saved before its move, and syncing the folder's other items overwrites it.
pub(super) fn keep_folder_times(
    pair: &Pair,
    state: &State,
    round: &Round,
    frozen: &BTreeSet<String>,
) -> Result<(), StateError> {
    let (stored, trees) = (left_at(state)?, &round.trees);
    if stored.is_empty() && frozen.is_empty() {
        return Ok(());
    }
    let times = renames::folder_times(&pair.host, &pair.root, &round.scan, trees);
    let files = renames::missing(trees).filter(|it| !it.1.is_folder());
    let entries = files.filter_map(|(path, base)| {
        let now = || times.get(split(path).0).filter(|_| is_within(frozen, path));
        Some((base.id().to_owned(), *stored.get(base.id()).or_else(now)?))
    });
    // One slice does not show which files are still missing.
    let mut kept = if round.is_sliced { stored.clone() } else { LeftAt::new() };
    kept.extend(entries.take(LEFT_AT_MAX.saturating_sub(kept.len())));
    if kept == stored { Ok(()) } else { state.ledger().store(LEFT_AT, &kept) }
}

pub(super) async fn consists_of(engine: &Engine, path: PathBuf, chunks: Vec<Chunk>) -> bool {
    matches!(compare_file(engine, path, chunks).await, Compared::Same(_))
}

/// Returns `false` if the base entry is a file, and `disk` has its content or cannot be read.
pub(super) async fn differs_from_base(
    engine: &Engine,
    state: &State,
    base: &str,
    disk: PathBuf,
) -> Result<bool, StateError> {
    let Some(chunks) = state.chunks(base)? else { return Ok(true) };
    Ok(matches!(compare_file(engine, disk, chunks).await, Compared::Differs))
}

/// Compares contents and notes the results in the local tree. Unreadable files leave the pass.
pub(super) async fn compare(
    engine: &Engine,
    pair: &Pair,
    state: &Arc<State>,
    round: &mut Round,
) -> Result<(), Failure> {
    let asked = questions(&round.trees);
    let shared: &Round = round;
    let compare = |question: Question| async move {
        let compared = compare_one(engine, pair, state, shared, &question).await?;
        Ok::<_, Failure>((question, compared))
    };
    // Only errors that would hit every file stop the stream.
    let found: Vec<_> =
        stream::iter(asked).map(compare).buffer_unordered(IN_FLIGHT).try_collect().await?;
    let mut unreadable = BTreeSet::new();
    for (question, compared) in found {
        let same = match compared {
            Compared::Same(chunks) => Some(chunks),
            Compared::Differs => None,
            Compared::Unreadable(failure) => {
                round.scan.problems.push(failure);
                unreadable.insert(question.path);
                continue;
            }
        };
        let Some(Local::File(file)) = round.trees.local.get_mut(&question.path) else { continue };
        match question.with {
            Compare::Base => file.same_as_base = Some(same.is_some()),
            Compare::Remote => {
                file.same_as_remote = Some(same.is_some());
                if let Some(chunks) = same {
                    round.known.insert(question.path, chunks);
                }
            }
        }
    }
    round.leave_out(&unreadable);
    Ok(())
}

enum Compared {
    Same(Vec<Chunk>),
    Differs,
    Unreadable(Failure),
}

async fn compare_one(
    engine: &Engine,
    pair: &Pair,
    state: &Arc<State>,
    round: &Round,
    question: &Question,
) -> Result<Compared, Failure> {
    let chunks = match question.with {
        Compare::Base => state.chunks(&question.path)?,
        Compare::Remote => match remote_chunks(engine, round, &question.path).await {
            Err(error) if error.ends_the_run() => return Err(error.into()),
            Err(error) => return Ok(Compared::Unreadable(error.of(&question.path))),
            Ok(chunks) => chunks,
        },
    };
    let Some(chunks) = chunks else { return Ok(Compared::Differs) };
    let path = pair.root.join(round.scan.on_disk(&question.path));
    Ok(compare_file(engine, path, chunks).await)
}

async fn compare_file(engine: &Engine, path: PathBuf, chunks: Vec<Chunk>) -> Compared {
    let (file, host) = (path, engine.host.clone());
    let work = move || match chunking::consists_of(&host, &file, &chunks) {
        Ok(true) => Compared::Same(chunks),
        Ok(false) => Compared::Differs,
        // The file was deleted meanwhile.
        Err(_) if matches!(host.lookup(&file), Ok(None)) => Compared::Differs,
        Err(error) => Compared::Unreadable(Failure::file("reading", &file, &error)),
    };
    engine.world.blocking(work).await
}

async fn remote_chunks(
    engine: &Engine,
    round: &Round,
    path: &str,
) -> Result<Option<Vec<Chunk>>, TransferError> {
    let Some(Remote::File(file)) = round.trees.remote.get(path) else { return Ok(None) };
    match engine.file_chunks(&file.id, None, file.size, file.checksum).await {
        Ok(chunks) => Ok(Some(chunks)),
        Err(error) if matches!(error.status(), Some(404 | 410)) => Ok(None),
        Err(error) => Err(error.into()),
    }
}
