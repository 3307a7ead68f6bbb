//! The frontend of the library: it publishes reports and events.

use std::collections::BTreeSet;
use std::sync::Arc;

use api_client::Client;
use api_language::Message;
use api_sync_core::Step;
use futures_util::future::BoxFuture;
use node_world::World;
use tokio::sync::watch;

use crate::failure::{Exit, Failure};
use crate::folder::actions::Action;
use crate::folder::item_states::StateSlot;
use crate::folder::open::SyncedFolder;
use crate::folder::rate::RateMeter;
use crate::folder::read_only::ReadOnlyFiles;
use crate::folder::report::{Event, Progress, Report, Skipped, SyncState};
use crate::folder::rounds::Frontend;
use crate::folder::synced_change::SyncedChange;
use crate::folder::{describe, selection};
use crate::host::Host;
use crate::reconcile::outcome::Outcome;
use crate::reconcile::pair::{FilterChange, MovePolicy};
use crate::remote::authors::Authors;
use crate::state::SMALL_CACHE_BYTES;
use crate::transfer::engine::{Engine, StepItem, WarningCause};
use crate::transfer::scope::Scope;

/// What [`Folder::start`](super::Folder::start) needs.
pub struct Config {
    /// The id of a known folder.
    pub id: String,
    /// Replaces [`Report::select`]. Both lists are stored by the time that it has a value.
    pub select: Option<Vec<String>>,
    /// Replaces [`Report::excluded`].
    pub excluded: Option<Vec<String>>,
    /// Paths that were excluded and included again while the folder was closed. What the user
    /// deleted in them meanwhile is downloaded.
    pub rechecked: Vec<String>,
    /// Filters as on the command line. They leave excluded files on the disk.
    pub filters: FilterChange,
    /// Returns a client with the current sign-in.
    pub connect: Arc<dyn Fn() -> Result<Client, Failure> + Send + Sync>,
    /// Must not block.
    pub on_event: Arc<dyn Fn(Event) + Send + Sync>,
}

pub(super) struct Publisher {
    world: World,
    host: Host,
    config: Config,
    reports: watch::Sender<Report>,
    meter: RateMeter,
    authors: Authors,
    read_only: ReadOnlyFiles,
    pub(super) slot: StateSlot,
}

impl Publisher {
    pub(super) fn new(
        world: World,
        host: Host,
        config: Config,
        reports: watch::Sender<Report>,
    ) -> Self {
        Self {
            world,
            host,
            config,
            reports,
            meter: RateMeter::default(),
            authors: Authors::default(),
            read_only: ReadOnlyFiles::default(),
            slot: StateSlot::default(),
        }
    }

    /// Receivers are notified only of a real change, and never wait for `change`.
    fn update(&self, change: impl FnOnce(&mut Report)) {
        let mut report = self.reports.borrow().clone();
        change(&mut report);
        if report != *self.reports.borrow() {
            self.reports.send_replace(report);
        }
    }

    fn warn(&self, text: &Message, cause: WarningCause) {
        (self.config.on_event)(Event::Warning(text.without_commands(), cause));
    }
}

impl Frontend for Publisher {
    fn connect(&self) -> Result<Client, Failure> {
        (self.config.connect)()
    }

    fn reopen<'a>(
        &'a self,
        scope: &'a Scope,
        client: &'a Client,
    ) -> BoxFuture<'a, Result<SyncedFolder, Failure>> {
        Box::pin(async move {
            self.slot.clear();
            let Config { id, select, excluded, rechecked, .. } = &self.config;
            let mut folder =
                SyncedFolder::reopen_with(scope, &self.host, client, id, SMALL_CACHE_BYTES).await?;
            folder.pair.moves = MovePolicy::Ask;
            let excluded = excluded.as_deref().map(|it| folder.with_kept_paths(it)).transpose()?;
            selection::store(&folder.state, select.as_deref(), excluded.as_deref())?;
            let edits = rechecked.iter().map(|path| selection::exclusion(&folder.state, path));
            folder.state.write(&edits.collect::<Vec<_>>())?;
            Ok(folder)
        })
    }

    fn opened(&mut self, folder: &SyncedFolder) {
        (self.config.select, self.config.excluded) = (None, None);
        self.config.rechecked.clear();
        self.slot.fill(folder, false);
        self.update(|report| {
            (report.known, report.held) = (Some(folder.known()), None);
            describe::state(report, SyncState::Syncing);
            describe::filters(report, &folder.state);
        });
    }

    fn engine(&mut self, client: Client) -> Engine {
        self.meter = RateMeter::default();
        let (on_event, authors) = (Arc::clone(&self.config.on_event), self.authors.clone());
        let read_only = self.read_only.clone();
        let listener = move |step: &Step, item: Option<&StepItem>| {
            read_only.record_step(step);
            if let Some(change) = SyncedChange::of(step, item, &authors) {
                on_event(Event::Changed(change));
            }
        };
        let mut engine = Engine::new(client, self.world.clone(), self.host.clone());
        engine.authors = Some(self.authors.clone());
        engine.with_listener(Arc::new(listener))
    }

    fn read_only_files(&self) -> Option<ReadOnlyFiles> {
        Some(self.read_only.clone())
    }

    fn failed(&mut self, failure: Failure) -> Result<(), Failure> {
        self.disconnected(failure);
        Ok(())
    }

    fn finished(
        &mut self,
        folder: &SyncedFolder,
        engine: &Engine,
        outcome: &Outcome,
    ) -> Result<(), Failure> {
        self.slot.fill(folder, true);
        outcome.warnings.iter().for_each(|text| self.warn(text, engine.warning_cause(text)));
        // A refused move or deletion is undone, so the next round no longer lists it.
        let lasting: BTreeSet<&str> = outcome.refused.keys().map(Step::path).collect();
        let is_undone = |path: &str| outcome.refusals.contains_key(path) && !lasting.contains(path);
        let mut denied = outcome.problems.iter().filter(|problem| problem.exit == Exit::NotAllowed);
        if let Some(first) = denied.find(|it| it.path.as_deref().is_some_and(is_undone)) {
            self.warn(&first.full_message(), WarningCause::Past);
        }
        if outcome.merged {
            let text = "The server was restored from a backup. Your files were merged with it.";
            self.warn(&text.into(), WarningCause::Unknown);
        }
        self.update(|report| {
            let progress = report.progress.filter(|_| outcome.transferring > 0);
            describe::outcome(report, &folder.pair, outcome);
            report.progress = progress;
            describe::filters(report, &folder.state);
            report.last_sync_ms = Some(self.world.wall().millis());
            report.rescans += u64::from(folder.pair.memory.unsure_since.is_some());
        });
        Ok(())
    }

    fn progressed(&mut self, engine: &Engine) {
        // An interrupted round has no outcome to carry them.
        engine.take_warnings().iter().for_each(|text| self.warn(text, engine.warning_cause(text)));
        let (files_done, files_total) = engine.file_progress();
        let bytes_total = engine.progress.length();
        let bytes_done = engine.progress.position().min(bytes_total);
        if files_done == files_total && !engine.has_done_anything() {
            return;
        }
        let bytes_per_second = self.meter.measure(self.world.now(), bytes_done);
        let progress = Progress {
            files_done,
            files_total,
            bytes_done,
            bytes_total,
            bytes_per_second,
            seconds_left: bytes_per_second.map(|rate| (bytes_total - bytes_done).div_ceil(rate)),
        };
        self.update(|report| {
            // A retry that fails again must not look like a new problem.
            if report.state != SyncState::NeedsAttention || engine.has_done_anything() {
                describe::state(report, SyncState::Syncing);
            }
            report.progress = (files_total > 0).then_some(progress);
        });
    }

    fn changed_locally(&mut self) {
        self.update(|report| {
            if report.state == SyncState::UpToDate {
                describe::state(report, SyncState::Syncing);
            }
        });
    }

    fn disconnected(&mut self, failure: Failure) {
        self.update(|report| describe::failure(report, &failure));
    }

    fn acted(&mut self, folder: &SyncedFolder, action: &Action) {
        self.update(|report| {
            match action {
                Action::ApplyDeletions { id } | Action::RestoreDeletions { id } => {
                    report.held.take_if(|it| it.id == *id);
                    report.delayed.take_if(|it| it.id == *id);
                }
                Action::AnswerMove { id, .. } => report.questions.retain(|it| it.id != *id),
                Action::Resolve { copy, .. } => report.conflicts.retain(|it| it.copy != *copy),
                Action::Rename { path, .. } | Action::Ignore { path } => {
                    remove_skipped(report, |it| it.path == *path);
                }
                Action::DecideKept(choice) => {
                    remove_skipped(report, |it| choice.covers(&it.path, it.cause));
                }
                Action::IgnoreAll { cause } => {
                    report.skipped.retain(|it| it.cause != *cause);
                    report.skipped_counts.remove(cause);
                }
                Action::SetPatterns(_) => {}
            }
            describe::state(report, SyncState::Syncing);
            describe::filters(report, &folder.state);
        });
    }
}

fn remove_skipped(report: &mut Report, is_settled: impl Fn(&Skipped) -> bool) {
    for item in report.skipped.extract_if(.., |it| is_settled(it)) {
        let count = report.skipped_counts.entry(item.cause).or_default();
        *count = count.saturating_sub(1);
    }
    report.skipped_counts.retain(|_, count| *count > 0);
}
