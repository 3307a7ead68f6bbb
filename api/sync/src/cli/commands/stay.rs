//! Continuous sync: a round whenever something changes on either side.

use std::sync::Arc;

use api_client::Client;
use node_base::{Duration, Timestamp, backoff};
use node_world::Instant;

use crate::cli::commands::Desk;
use crate::cli::commands::sync::SyncedFolder;
use crate::cli::sync_args::SyncArguments;
use crate::cli::sync_report::{Reporter, step_printer};
use crate::failure::{Exit, Failure};
use crate::local::watcher::Watcher;
use crate::reconcile::outcome::{HeldDeletions, Outcome};
use crate::reconcile::pair::Pair;
use crate::reconcile::{sync, wait};
use crate::transfer::engine::Engine;

/// Everything is scanned again after this time, because some changes raise no event.
const LOOK_EVERY: Duration = Duration::from_secs(600);
/// The same where folders cannot be watched.
const LOOK_OFTEN: Duration = Duration::from_secs(60);
/// Before what failed is tried again, if nothing changes meanwhile; it doubles each time.
const RETRY_FIRST: Duration = Duration::from_secs(5);
const RETRY_LAST: Duration = Duration::from_secs(60);
/// What the server refused is tried again after this time, or when it has changed: some have
/// thousands of files where they may only read.
const REFUSED_FOR: Duration = Duration::from_secs(3_600);
/// Deletions on the server wait no longer for the end of those here.
const DEFERRED_FOR: Duration = Duration::from_secs(300);
/// After a round there is a rest of so many times what a look takes: where others change something
/// all the time, a large folder must not keep a processor busy.
const REST: u32 = 4;

/// Goes on until somebody ends it, or until only a person can help.
pub(super) async fn stay(
    desk: &Desk,
    client: &Client,
    arguments: &SyncArguments,
) -> Result<(), Failure> {
    let (mut reporter, mut pause) = (Reporter::default(), RETRY_FIRST);
    let mut folder = loop {
        match SyncedFolder::open(client, arguments, desk.output).await {
            // It may be started before the network is there.
            Err(failure) if failure.exit == Exit::Unavailable => {
                reporter.fail(desk.output, &failure)
            }
            other => break other?,
        }
        desk.world.sleep(pause).await;
        pause = backoff::next(pause, RETRY_LAST);
    };
    folder.pair.memory.watcher = watcher(desk, &folder.pair);
    let now = desk.world.now();
    let mut stay = Stay {
        desk,
        client: client.clone(),
        folder,
        reporter,
        looked: (now, desk.world.wall()),
        refused: now,
        restless: None,
        pause: RETRY_FIRST,
        is_new: true,
        is_settled: true,
        held: HeldDeletions::default(),
    };
    loop {
        stay.round().await?;
    }
}

/// Nothing where the machine tells of no changes.
fn watcher(desk: &Desk, pair: &Pair) -> Option<Arc<Watcher>> {
    match Watcher::new(pair.policy) {
        Ok(watcher) => Some(Arc::new(watcher)),
        Err(error) => {
            let often = LOOK_OFTEN.as_secs();
            let text = format!(
                "Cannot watch for local changes ({error}); scanning every {often} s instead."
            );
            desk.output.message(&text);
            None
        }
    }
}

struct Stay<'a> {
    desk: &'a Desk,
    client: Client,
    folder: SyncedFolder,
    reporter: Reporter,
    /// When all was last looked at anew, by both clocks.
    looked: (Instant, Timestamp),
    /// When everything was last tried, refused or not.
    refused: Instant,
    /// Since when things have been going away here without a pause.
    restless: Option<Instant>,
    /// How long to wait if this round fails, too.
    pause: Duration,
    /// No round has been through yet.
    is_new: bool,
    is_settled: bool,
    /// The held deletions that were last reported.
    held: HeldDeletions,
}

impl Stay<'_> {
    /// Brings both sides in step, and waits until there is something to do again.
    async fn round(&mut self) -> Result<(), Failure> {
        let (world, output) = (&self.desk.world, self.desk.output);
        self.remember().await;
        let mut engine = Engine::new(self.client.clone(), world.clone(), output.bar());
        if !self.is_new {
            engine = engine.telling(step_printer(output));
        }
        let ended = sync::once(&engine, &self.folder.pair, &self.folder.state).await;
        engine.bar.finish_and_clear();
        let outcome = match ended {
            Err(failure) if failure.needs_a_person || self.folder.state.has_failed() => {
                return Err(failure);
            }
            Err(failure) => {
                // That it is to be tried again is this run's concern.
                self.reporter.fail(output, &Failure { hint: None, ..failure });
                self.is_settled = false;
                let pause = self.longest();
                world.sleep(pause).await;
                return Ok(());
            }
            Ok(outcome) => outcome,
        };
        self.tell(&engine, &outcome)?;
        if let (true, Some(failure)) = (self.folder.state.has_failed(), outcome.failure()) {
            return Err(failure);
        }
        world.sleep(outcome.look_took * REST).await;
        let longest = if outcome.is_unfinished { RETRY_FIRST } else { self.longest() };
        let memory = &mut self.folder.pair.memory;
        (memory.refused, memory.unsure_since) = (outcome.refused, None);
        wait::for_change(&engine, &self.folder.pair, self.folder.state.cursor()?, longest).await;
        Ok(())
    }

    /// Lets the next round know what it is to make of what earlier ones saw.
    async fn remember(&mut self) {
        let world = &self.desk.world;
        let memory = &mut self.folder.pair.memory;
        let now = world.now();
        if now.since(self.looked.0) >= LOOK_EVERY {
            memory.unsure_since.get_or_insert(self.looked.1.millis());
            self.looked = (now, world.wall());
            memory.watcher.iter().for_each(|watcher| watcher.forget());
        }
        if now.since(self.refused) >= REFUSED_FOR {
            self.refused = now;
            memory.refused.clear();
        }
        let is_restless = match &memory.watcher {
            Some(watcher) => wait::for_quiet(world, watcher).await,
            None => false,
        };
        self.restless = is_restless.then(|| self.restless.unwrap_or(now));
        memory.is_restless =
            self.restless.is_some_and(|since| world.now().since(since) < DEFERRED_FOR);
    }

    /// Tells what a round met.
    fn tell(&mut self, engine: &Engine, outcome: &Outcome) -> Result<(), Failure> {
        let output = self.desk.output;
        self.reporter.report(output, outcome, None);
        if let Some(failure) = outcome.held.failure().filter(|_| outcome.held != self.held) {
            output.failure(&failure);
        }
        self.held.clone_from(&outcome.held);
        if let Err(failure) = self.folder.record(outcome, self.desk.world.wall()) {
            tracing::debug!(reason = failure.line(), "cannot write the folder's status");
        }
        if self.is_new || (output.json && engine.has_done_anything()) {
            output.figures(&engine.figures())?;
        }
        if std::mem::take(&mut self.is_new) {
            output.message("Watching for changes. Press Ctrl-C to stop.");
        }
        let was_settled = std::mem::replace(&mut self.is_settled, outcome.is_settled());
        if self.is_settled && !was_settled {
            output.message("Everything is synced again.");
        }
        Ok(())
    }

    /// How long to wait where nothing changes.
    fn longest(&mut self) -> Duration {
        if !self.is_settled {
            let pause = self.pause;
            self.pause = backoff::next(pause, RETRY_LAST);
            return pause;
        }
        self.pause = RETRY_FIRST;
        let is_blind =
            self.folder.pair.memory.watcher.as_ref().is_none_or(|watcher| watcher.is_full());
        let looked = self.desk.world.now().since(self.looked.0);
        if is_blind { LOOK_OFTEN } else { LOOK_EVERY.saturating_sub(looked) }
    }
}
