//! Keeping a folder and a share in step.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use api_client::Client;

use crate::cli::commands::{Desk, stay};
use crate::cli::output::Output;
use crate::cli::place::{Found, Place};
use crate::cli::session;
use crate::cli::sync_args::SyncArguments;
use crate::failure::{Exit, Failure};
use crate::local::disk;
use crate::local::scan::{LeftAlone, Selection};
use crate::reconcile::sync::{self, Memory, Outcome, Pair};
use crate::state::State;
use crate::transfer::engine::Engine;

pub(crate) async fn sync(desk: &Desk, arguments: SyncArguments) -> Result<(), Failure> {
    let client = desk.client()?;
    if !arguments.once {
        return stay::stay(desk, &client, &arguments).await;
    }
    let (pair, state) = prepare(&client, &arguments).await?;
    let engine = Engine::new(client, desk.world.clone(), desk.output.bar());
    let outcome = sync::once(&engine, &pair, &state).await?;
    engine.bar.finish_and_clear();
    Said::default().tell(desk.output, &outcome);
    desk.output.figures(&engine.figures())?;
    outcome.failure().map_or(Ok(()), Err)
}

/// What is to be kept in step, and what is known of it.
pub(super) async fn prepare(
    client: &Client,
    arguments: &SyncArguments,
) -> Result<(Pair, Arc<State>), Failure> {
    let place = Place::read(client, &arguments.place).await?;
    let folder_id = match place.find(client).await? {
        Found::Root => None,
        found => match found.folder_id() {
            Some(id) => Some(id.to_owned()),
            None => return Err(Failure::usage(format!("{} is a file", place.shown()))),
        },
    };
    let root = root(&arguments.folder)?;
    let selection = Selection::new(&arguments.exclude, &arguments.select)
        .map_err(|error| Failure::usage(error.to_string()))?;
    // It makes the folder that is to be left alone.
    let state = open_state(&root, &place.share.id, folder_id.as_deref())?;
    let pair = Pair {
        root,
        share_id: place.share.id.clone(),
        folder_id,
        policy: place.policy(),
        selection: selection.without(session::own_folders()?),
        accept_deletions: arguments.accept_deletions,
        merge: arguments.merge,
        device: session::device(),
        memory: Memory::default(),
    };
    Ok((pair, Arc::new(state)))
}

/// What a person was told, so that it is not said again as long as it is so.
#[derive(Default)]
pub(super) struct Said(BTreeSet<String>);

impl Said {
    pub(super) fn tell(&mut self, output: Output, outcome: &Outcome) {
        if outcome.merged {
            output.message(
                "the server's history is another one than before: both sides were brought \
                 together, and nothing was deleted",
            );
        }
        let problem = |problem: &Failure| format!("error: {}", problem.line());
        let left_alone: Vec<String> = outcome.left_alone.iter().map(LeftAlone::to_string).collect();
        let problems: Vec<String> = outcome.problems.iter().map(problem).collect();
        let before = std::mem::take(&mut self.0);
        for lines in [left_alone, problems] {
            let new: Vec<&String> = lines.iter().filter(|line| !before.contains(*line)).collect();
            output.some_of(new.into_iter().cloned());
            self.0.extend(lines);
        }
    }

    /// Says what stands in the way of everything.
    pub(super) fn fail(&mut self, output: Output, failure: &Failure) {
        if self.0.insert(failure.line()) {
            output.failure(failure);
        }
    }
}

/// The folder as the machine knows it. It must be there: a disk that is not mounted is no reason to
/// make one.
fn root(folder: &Path) -> Result<std::path::PathBuf, Failure> {
    match disk::look(&disk::absolute(folder).unwrap_or_else(|_| folder.to_owned())) {
        Ok(Some(disk::Kind::Folder { .. })) => {}
        Ok(None) => {
            let text = format!("there is no folder {}", folder.display());
            return Err(Failure::not_found(text).hint("make it first, or mount its disk"));
        }
        Ok(Some(_)) => {
            return Err(Failure::usage(format!("{} is not a folder", folder.display())));
        }
        Err(error) => return Err(Failure::file("looking at", folder, &error)),
    }
    disk::absolute(folder).map_err(|error| Failure::file("looking at", folder, &error))
}

fn open_state(root: &Path, share_id: &str, folder_id: Option<&str>) -> Result<State, Failure> {
    let pair = format!("{}\0{share_id}\0{}", root.display(), folder_id.unwrap_or_default());
    let name = node_base::sha256(pair.as_bytes()).to_string();
    let folder = session::state_folder()?.join("sync");
    disk::make_folders(&folder).map_err(|error| Failure::file("making", &folder, &error))?;
    State::open(&folder.join(format!("{}.redb", &name[..32]))).map_err(|error| match error {
        crate::state::StateError::InUse => {
            let text = format!("another scaidrive is at work on {}", root.display());
            Failure::new(Exit::Unavailable, text).hint("wait for it to end")
        }
        other => other.into(),
    })
}
