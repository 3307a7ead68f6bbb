//! Starts, steers and stops a folder from another task.

use std::panic::{AssertUnwindSafe, resume_unwind};

use futures_util::FutureExt;
use node_world::{BoxFuture, World};
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};

use crate::failure::{Cause, Failure};
use crate::folder::actions::{self, Action};
use crate::folder::item_states::StateSlot;
use crate::folder::publisher::{Config, Publisher};
use crate::folder::report::Report;
use crate::folder::rounds::{self, Frontend};
use crate::folder::signals::{self, Controls, Signal};
use crate::host::Host;

/// A folder that syncs continuously, until it is stopped or all clones are dropped.
#[derive(Clone)]
pub struct Folder {
    controls: Controls,
    reports: watch::Receiver<Report>,
    slot: StateSlot,
}

impl Folder {
    /// Returns the folder, and the future that syncs it. That blocks on the disk between awaits.
    pub fn new(world: &World, host: &Host, config: Config) -> (Self, BoxFuture<()>) {
        let (controls, inbox) = signals::channel();
        let (sender, reports) = watch::channel(Report::default());
        let (world, filters) = (world.clone(), config.filters.clone());
        let mut publisher = Publisher::new(world.clone(), host.clone(), config, sender);
        let slot = publisher.slot.clone();
        let run = async move {
            let rounds = rounds::run(&world, &mut publisher, inbox, None, filters);
            let ended = AssertUnwindSafe(rounds).catch_unwind().await;
            publisher.slot.clear();
            if let Err(panic) = ended {
                drop(publisher.failed(Cause::Panicked.into()));
                resume_unwind(panic);
            }
        };
        (Self { controls, reports, slot }, Box::pin(run))
    }

    /// Starts the folder on a thread of its own, because a round also waits for its disk between
    /// awaits. Stop it before the runtime ends.
    pub fn start(world: &World, host: &Host, config: Config) -> Self {
        let ((folder, run), outer) = (Self::new(world, host, config), world.clone());
        // A panic is in the report, and the other folders continue.
        let thread = move || drop(Handle::current().block_on(AssertUnwindSafe(run).catch_unwind()));
        drop(world.spawn(async move { outer.blocking(thread).await }));
        folder
    }

    pub fn reports(&self) -> watch::Receiver<Report> {
        self.reports.clone()
    }

    pub fn state_slot(&self) -> StateSlot {
        self.slot.clone()
    }

    /// Retries everything, including refused changes, now or right after the running round.
    pub fn wake(&self) {
        self.controls.wake.notify_one();
    }

    /// Interrupts any transfer, and waits until all tasks have ended and the state is closed.
    pub async fn stop(&self) {
        // This fails if the folder has stopped already.
        drop(self.controls.requests.send(Signal::Stop).await);
        let mut reports = self.reports();
        while reports.changed().await.is_ok() {}
    }

    /// Performs an action. A running round is interrupted for it, and then continues.
    ///
    /// # Errors
    /// The report does not list the item, the folder is not open, or the action failed.
    pub async fn act(&self, action: Action) -> Result<(), Failure> {
        if !is_offered(&self.reports.borrow(), &action) {
            return Err(Cause::AlreadyDecided.into());
        }
        let (reply, result) = oneshot::channel();
        drop(self.controls.requests.send(Signal::Act(action, reply)).await);
        result.await.unwrap_or_else(|_| Err(actions::not_running()))
    }
}

fn is_offered(report: &Report, action: &Action) -> bool {
    match action {
        Action::AnswerMove { id, .. } => report.questions.iter().any(|it| it.id == *id),
        Action::Resolve { copy, .. } => report.conflicts.iter().any(|it| it.copy == *copy),
        Action::Rename { path, .. } | Action::Ignore { path } => {
            report.skipped.iter().any(|it| it.path == *path)
        }
        Action::IgnoreAll { cause } => {
            cause.can_ignore() && report.skipped.iter().any(|it| it.cause == *cause)
        }
        Action::ApplyDeletions { .. }
        | Action::RestoreDeletions { .. }
        | Action::DecideKept(_)
        | Action::SetPatterns(_) => true,
    }
}
