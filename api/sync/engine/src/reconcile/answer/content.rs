//! Compares local files with known contents, by hashing them.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::PoisonError;

use api_sync_core::{Chunk, Compare, ContentCheck, Facts, Remote, Trees};
use futures_util::{StreamExt, TryStreamExt, stream};

use super::Answers;
use crate::failure::Failure;
use crate::transfer::chunking;
use crate::transfer::engine::{Engine, TransferError};

const IN_FLIGHT: usize = 4;

#[derive(Default)]
pub(in crate::reconcile) struct Compared {
    /// The chunks of the local files that have the server's content.
    pub(in crate::reconcile) known: BTreeMap<String, Vec<Chunk>>,
    /// Why the others could not be compared.
    pub(in crate::reconcile) problems: Vec<Failure>,
}

/// The file's chunks if it has the content, or why it cannot be compared.
type Outcome = Result<Option<Vec<Chunk>>, Failure>;

pub(super) async fn compare(
    answers: &Answers<'_>,
    trees: &Trees,
    checks: &[ContentCheck],
) -> Result<Vec<Option<bool>>, Failure> {
    let compare = |at: usize| async move {
        Ok::<_, Failure>((at, Box::pin(compare_one(answers, trees, &checks[at])).await?))
    };
    // Only errors that would hit every file stop the stream.
    let all = stream::iter(0..checks.len()).map(compare).buffer_unordered(IN_FLIGHT);
    let (found, mut results): (Vec<_>, _) = (all.try_collect().await?, vec![None; checks.len()]);
    let mut compared = answers.compared.lock().unwrap_or_else(PoisonError::into_inner);
    for (at, outcome) in found {
        results[at] = outcome.as_ref().ok().map(Option::is_some);
        match (outcome, &checks[at]) {
            (Err(failure), _) => compared.problems.push(failure),
            (Ok(Some(chunks)), ContentCheck { path, with: Compare::Remote }) => {
                compared.known.insert(path.clone(), chunks);
            }
            (Ok(_), _) => {}
        }
    }
    Ok(results)
}

async fn compare_one(
    answers: &Answers<'_>,
    trees: &Trees,
    ContentCheck { path, with }: &ContentCheck,
) -> Result<Outcome, Failure> {
    let chunks = match (with, trees.remote.get(path)) {
        (Compare::Base, _) => answers.chunks(path)?,
        (Compare::Remote, Some(Remote::File(file))) => {
            match answers.engine.file_chunks(&file.id, None, file.size, file.checksum).await {
                Err(error) if matches!(error.status(), Some(404 | 410)) => None,
                other => match other.map_err(TransferError::from) {
                    Err(error) if error.ends_the_run() => return Err(error.into()),
                    Err(error) => return Ok(Err(error.of(path))),
                    Ok(chunks) => Some(chunks),
                },
            }
        }
        (Compare::Remote, _) => None,
    };
    let Some(chunks) = chunks else { return Ok(Ok(None)) };
    Ok(compare_file(answers.engine, answers.disk(path), chunks).await)
}

pub(super) async fn compare_file(engine: &Engine, file: PathBuf, chunks: Vec<Chunk>) -> Outcome {
    let host = engine.host.clone();
    let work = move || match chunking::consists_of(&host, &file, &chunks) {
        Ok(is_same) => Ok(is_same.then_some(chunks)),
        // The file was deleted meanwhile.
        Err(_) if matches!(host.lookup(&file), Ok(None)) => Ok(None),
        Err(error) => Err(Failure::file("reading", &file, &error)),
    };
    engine.world.blocking(work).await
}
