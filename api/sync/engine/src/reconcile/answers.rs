//! Answers the planner's questions about which contents are equal.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use api_sync_core::{Compare, Local, Options, Question, Remote, possible_copies, questions};
use futures_util::{StreamExt, TryStreamExt, stream};

use crate::failure::Failure;
use crate::local::renames;
use crate::reconcile::pair::Pair;
use crate::reconcile::questions::saved_since;
use crate::reconcile::round::Round;
use crate::state::{Chunk, State};
use crate::transfer::cutting;
use crate::transfer::engine::{Engine, TransferError};

const IN_FLIGHT: usize = 4;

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
    round.trees.moved_from = renames::sources(&pair.host, &pair.root, &round.scan, &round.trees);
    Ok(())
}

pub(super) async fn consists_of(engine: &Engine, path: PathBuf, chunks: Vec<Chunk>) -> bool {
    matches!(compared(engine, path, chunks).await, Compared::Same(_))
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
        let compared = one(engine, pair, state, shared, &question).await?;
        Ok::<_, Failure>((question, compared))
    };
    // What ends the run for one would meet each of the others, too.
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

/// What a comparison found.
enum Compared {
    /// With the pieces that the local file consists of.
    Same(Vec<Chunk>),
    Differs,
    Unreadable(Failure),
}

async fn one(
    engine: &Engine,
    pair: &Pair,
    state: &Arc<State>,
    round: &Round,
    question: &Question,
) -> Result<Compared, Failure> {
    let chunks = match question.with {
        Compare::Base => state.chunks(&question.path)?,
        Compare::Remote => match theirs(engine, round, &question.path).await {
            Err(error) if error.ends_the_run() => return Err(error.into()),
            Err(error) => return Ok(Compared::Unreadable(error.of(&question.path))),
            Ok(chunks) => chunks,
        },
    };
    let Some(chunks) = chunks else { return Ok(Compared::Differs) };
    let path = pair.root.join(round.scan.on_disk(&question.path));
    Ok(compared(engine, path, chunks).await)
}

async fn compared(engine: &Engine, path: PathBuf, chunks: Vec<Chunk>) -> Compared {
    let (file, host) = (path, engine.host.clone());
    let work = move || match cutting::consists_of(&host, &file, &chunks) {
        Ok(true) => Compared::Same(chunks),
        Ok(false) => Compared::Differs,
        // Gone meanwhile: not the same.
        Err(_) if matches!(host.look(&file), Ok(None)) => Compared::Differs,
        Err(error) => Compared::Unreadable(Failure::file("reading", &file, &error)),
    };
    engine.world.blocking(work).await
}

/// The pieces that the server's file consists of.
async fn theirs(
    engine: &Engine,
    round: &Round,
    path: &str,
) -> Result<Option<Vec<Chunk>>, TransferError> {
    let Some(Remote::File(file)) = round.trees.remote.get(path) else { return Ok(None) };
    match engine.pieces(&file.id, None, file.size, file.checksum).await {
        Ok(pieces) => Ok(Some(pieces)),
        Err(error) if matches!(error.status(), Some(404 | 410)) => Ok(None),
        Err(error) => Err(error.into()),
    }
}
