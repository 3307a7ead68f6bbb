//! `scaidrive sync` without `--once`: runs the continuous sync and prints what it does.

use std::sync::atomic::{AtomicBool, Ordering};

use api_client::Client;
use futures_util::future::{BoxFuture, Either, select};
use node_base::backoff;

use crate::account::WIPE_CHECK_INTERVAL;
use crate::cli::commands::{Cli, sync, wipe};
use crate::cli::sync_args::SyncArguments;
use crate::cli::sync_report::{Reporter, step_printer};
use crate::failure::{Exit, Failure, FailureKind, LOCAL_NETWORK_HINT};
use crate::folder::rounds::{self, Frontend, RETRY_FIRST, RETRY_LAST};
use crate::folder::{SyncedFolder, signals};
use crate::native::host;
use crate::reconcile::outcome::{HeldDeletions, Outcome};
use crate::reconcile::pair::MovePolicy;
use crate::state::CACHE_BYTES;
use crate::transfer::engine::Engine;
use crate::transfer::scope::Scope;

/// Runs until the process is ended, or until only a person can help.
pub(super) async fn watch(
    cli: &Cli,
    client: &Client,
    arguments: &SyncArguments,
) -> Result<(), Failure> {
    let (mut reporter, mut pause) = (Reporter::default(), RETRY_FIRST);
    let folder = loop {
        match sync::open(cli, client, arguments).await {
            Err(failure) if failure.is_suspended() && wipe::is_ordered(cli).await => {
                return Err(failure);
            }
            // It may be started before the network is there, while the tenant is being moved, or
            // while an item is not shared.
            Err(failure)
                if failure.exit == Exit::Unavailable
                    || failure.is_suspended()
                    || failure.is_access_lost() =>
            {
                reporter.fail(cli.output, &failure)
            }
            other => break other?,
        }
        cli.world.sleep(pause).await;
        pause = backoff::next(pause, RETRY_LAST);
    };
    let (id, held) = (folder.id().to_owned(), HeldDeletions::default());
    let was_suspended = &AtomicBool::new(false);
    let mut terminal = Terminal {
        cli,
        client,
        id,
        reporter,
        is_new: true,
        is_settled: true,
        was_suspended,
        held,
        moves: folder.pair.moves,
    };
    let (controls, inbox) = signals::channel();
    let filters = folder.pair.filters.clone();
    let rounds = rounds::run(&cli.world, &mut terminal, inbox, Some(folder), filters);
    match select(rounds, Box::pin(wipe_order(cli, was_suspended))).await {
        Either::Left((result, _)) => result,
        Either::Right(((), rounds)) => {
            // Without its controls, the folder stops and closes its state.
            drop(controls);
            rounds.await?;
            let failure = Failure::new(Exit::NotAllowed, "this device's access was revoked");
            Err(failure.of_kind(FailureKind::SignInNeeded))
        }
    }
}

/// Returns when the server orders a wipe during a suspension, which the sync would wait out.
async fn wipe_order(cli: &Cli, is_suspended: &AtomicBool) {
    loop {
        cli.world.sleep(WIPE_CHECK_INTERVAL).await;
        if is_suspended.load(Ordering::Relaxed) && wipe::is_ordered(cli).await {
            return;
        }
    }
}

struct Terminal<'a> {
    cli: &'a Cli,
    client: &'a Client,
    id: String,
    reporter: Reporter,
    /// No round has ended yet.
    is_new: bool,
    is_settled: bool,
    /// No round has ended since the server reported a suspension.
    was_suspended: &'a AtomicBool,
    /// The held deletions that were last printed.
    held: HeldDeletions,
    moves: MovePolicy,
}

impl Frontend for Terminal<'_> {
    /// The command keeps its sign-in, even if the user signs in elsewhere meanwhile.
    fn connect(&self) -> Result<Client, Failure> {
        Ok(self.client.clone())
    }

    fn reopen<'a>(
        &'a self,
        scope: &'a Scope,
        client: &'a Client,
    ) -> BoxFuture<'a, Result<SyncedFolder, Failure>> {
        Box::pin(async move {
            let mut folder =
                SyncedFolder::reopen_with(scope, host(), client, &self.id, CACHE_BYTES).await?;
            folder.pair.moves = self.moves;
            Ok(folder)
        })
    }

    fn opened(&mut self, folder: &SyncedFolder) {
        folder.notices.iter().for_each(|notice| self.cli.output.message(notice));
    }

    fn engine(&mut self, client: Client) -> Engine {
        let output = self.cli.output;
        let engine = self.cli.engine(client);
        if self.is_new { engine } else { engine.with_listener(step_printer(output)) }
    }

    fn failed(&mut self, failure: Failure) -> Result<(), Failure> {
        self.was_suspended.fetch_or(failure.is_suspended(), Ordering::Relaxed);
        // The host name may lead to a moving tenant's new cluster before the import has ended.
        let may_be_moving = self.was_suspended.load(Ordering::Relaxed)
            && failure.kind == FailureKind::SignInNeeded
            && self.cli.global.token.is_none();
        if failure.needs_user_action && !may_be_moving {
            return Err(failure);
        }
        // Other hints would say to run the command again.
        let is_local = failure.is_folder_missing() || failure.is_disk_full();
        let is_waiting = may_be_moving || failure.is_suspended() || failure.is_access_lost();
        let is_blocked = failure.hint.as_deref() == Some(LOCAL_NETWORK_HINT);
        let hint = failure.hint.clone().filter(|_| is_local || is_waiting || is_blocked);
        self.reporter.fail(self.cli.output, &Failure { hint, ..failure });
        self.is_settled = false;
        Ok(())
    }

    fn disconnected(&mut self, failure: Failure) {
        if failure.is_suspended() {
            self.was_suspended.store(true, Ordering::Relaxed);
            self.is_settled = false;
            self.reporter.fail(self.cli.output, &failure);
        }
    }

    fn finished(
        &mut self,
        folder: &SyncedFolder,
        engine: &Engine,
        outcome: &Outcome,
    ) -> Result<(), Failure> {
        let output = self.cli.output;
        self.was_suspended.store(false, Ordering::Relaxed);
        self.reporter.report(output, outcome, None);
        if let Some(failure) = outcome.held_failure().filter(|_| outcome.held != self.held) {
            output.failure(&failure);
        }
        self.held.clone_from(&outcome.held);
        let is_settled =
            outcome.is_settled() && outcome.decision_failure(&folder.pair.root).is_none();
        if outcome.transferring > 0 {
            self.is_settled &= is_settled;
            return Ok(());
        }
        if self.is_new || (output.json && engine.has_done_anything()) {
            output.figures(&engine.figures())?;
        }
        if std::mem::take(&mut self.is_new) {
            output.message("Watching for changes. Press Ctrl-C to stop.");
        }
        let was_settled = std::mem::replace(&mut self.is_settled, is_settled);
        if self.is_settled && !was_settled {
            output.message("Everything is synced again.");
        }
        Ok(())
    }
}
