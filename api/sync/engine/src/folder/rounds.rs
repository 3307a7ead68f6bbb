//! Continuous sync: a round whenever something changes on either side.
//!
//! `scaidrive sync` and the desktop client run this loop, each with its own [`Frontend`].

use std::collections::VecDeque;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use api_client::Client;
use api_language::message;
use futures_util::future::{BoxFuture, OptionFuture, join};
use node_base::{Duration, Timestamp, backoff};
use node_world::{Instant, World};

use crate::failure::{Exit, Failure};
use crate::folder::actions::{self, Action};
use crate::folder::known::known_folders;
use crate::folder::open::SyncedFolder;
use crate::folder::read_only::ReadOnlyFiles;
use crate::folder::signals::{Inbox, Reply, Signal};
use crate::folder::{evict, presence, withheld};
use crate::local::watcher::Watcher;

use crate::reconcile::execute::running::RunningTransfers;
use crate::reconcile::outcome::{HeldDeletions, Outcome};
use crate::reconcile::pair::{FilterChange, Pair};
use crate::reconcile::{sync, wait};
use crate::remote::feed::FetchedPage;
use crate::transfer::engine::Engine;
use crate::transfer::scope::Scope;

/// Everything is scanned again after this time, because some changes raise no event.
const SCAN_EVERY: Duration = Duration::from_secs(600);
/// The scans of the folders of one process start this far apart, so their memory does not add up.
const SCAN_STAGGER: Duration = Duration::from_secs(30);
const SCAN_SLOTS: u32 = 10;
/// The interval where folders cannot be watched.
const SCAN_OFTEN: Duration = Duration::from_secs(60);
/// The pause before a retry, if nothing changes meanwhile. It doubles each time.
pub const RETRY_FIRST: Duration = Duration::from_secs(5);
pub const RETRY_LAST: Duration = Duration::from_secs(60);
/// The pause after a round that left changes for the next one.
const CONTINUE_AFTER: Duration = Duration::from_secs(2);
/// A refused change is retried after this time, or when the file changes: some users have
/// thousands of files where they may only read.
const REFUSED_FOR: Duration = Duration::from_secs(3_600);
/// Deletions on the server wait at most this long for local deletions to end.
const DEFERRED_FOR: Duration = Duration::from_secs(300);
/// The rest after a round, as a multiple of its scan's duration. Where others change something all
/// the time, a large folder must not keep a processor busy.
const REST: u32 = 4;
/// How often the folder's place is checked. Renaming a folder above it raises no event.
const CHECK_EVERY: Duration = Duration::from_secs(2);

/// Connects the loop and shows what it does. An error from `failed` or `finished` ends the loop.
pub trait Frontend: Send + Sync {
    /// Called at the start, after a sleep, and after the server rejected the sign-in.
    fn connect(&self) -> Result<Client, Failure>;
    fn reopen<'a>(
        &'a self,
        scope: &'a Scope,
        client: &'a Client,
    ) -> BoxFuture<'a, Result<SyncedFolder, Failure>>;
    fn opened(&mut self, folder: &SyncedFolder);
    /// Returns the engine for the next round, and for those that run beside its transfers.
    fn engine(&mut self, client: Client) -> Engine;
    fn failed(&mut self, failure: Failure) -> Result<(), Failure>;
    fn finished(
        &mut self,
        folder: &SyncedFolder,
        engine: &Engine,
        outcome: &Outcome,
    ) -> Result<(), Failure>;

    /// Returns `None` to leave the modes of files alone, as scripts expect.
    fn read_only_files(&self) -> Option<ReadOnlyFiles> {
        None
    }
    /// Called regularly during a round, and at its end.
    fn progressed(&mut self, _engine: &Engine) {}
    /// A local change waits for a scan, which a server that does not respond can delay.
    fn changed_locally(&mut self) {}
    /// The server cannot be reached between two rounds.
    fn disconnected(&mut self, _failure: Failure) {}
    fn acted(&mut self, _folder: &SyncedFolder, _action: &Action) {}
}

/// Syncs until the inbox or the frontend ends it. All tasks have ended when it returns.
pub fn run<'a>(
    world: &'a World,
    frontend: &'a mut dyn Frontend,
    inbox: Inbox,
    folder: Option<SyncedFolder>,
    filters: FilterChange,
) -> BoxFuture<'a, Result<(), Failure>> {
    Box::pin(async move {
        let mut session = folder.map(|folder| Session::new(world, folder, frontend));
        let mut rounds = Rounds {
            world,
            frontend,
            inbox,
            client: None,
            filters,
            pause: RETRY_FIRST,
            is_relocating: false,
            lent: None,
            deferred: VecDeque::new(),
        };
        loop {
            let signal = match Box::pin(rounds.step(&mut session)).await {
                Ok(signal) => signal,
                Err(StepError::Retry(failure)) => rounds.back_off(failure, &mut session).await?,
                Err(StepError::Fatal(failure)) => return Err(failure),
            };
            match signal {
                None => continue,
                Some(Signal::Stop) => return Ok(()),
                Some(Signal::Lend) => rounds.lend(&mut session),
                Some(Signal::Wake) => {
                    rounds.client.take().iter().for_each(Client::drop_connections);
                    if let Some(Session { folder, .. }) = &mut session {
                        folder.pair.memory.refused.clear();
                        *folder.pair.memory.review() = Default::default();
                    }
                }
                Some(Signal::Act(action, reply)) if rounds.lent.is_some() => {
                    rounds.deferred.push_back((action, reply));
                }
                Some(Signal::Act(action, reply)) => {
                    drop(reply.send(rounds.act(&action, &mut session)))
                }
            }
            rounds.pause = RETRY_FIRST;
        }
    })
}

/// The least and the most time until the next round.
struct Pause {
    rest: Duration,
    longest: Duration,
}

enum StepError {
    Retry(Failure),
    Fatal(Failure),
}

impl<E: Into<Failure>> From<E> for StepError {
    fn from(error: E) -> Self {
        Self::Retry(error.into())
    }
}

struct Rounds<'a> {
    world: &'a World,
    frontend: &'a mut dyn Frontend,
    inbox: Inbox,
    client: Option<Client>,
    filters: FilterChange,
    /// How long to wait after the next failure.
    pause: Duration,
    /// The last failure was retried at once, so the next one is not.
    is_relocating: bool,
    /// What the session knew when it lent its state. With its watcher, no full scan is needed.
    lent: Option<Box<(Pair, HeldDeletions)>>,
    /// The actions that came meanwhile.
    deferred: VecDeque<(Action, Reply)>,
}

impl Rounds<'_> {
    /// Opens what is closed, runs a round, and waits until there is something to do again.
    async fn step(&mut self, slot: &mut Option<Session>) -> Result<Option<Signal>, StepError> {
        let world = self.world;
        let client = self.client.take().map_or_else(|| self.frontend.connect(), Ok)?;
        self.client = Some(client.clone());
        self.inbox.ledger = None;
        slot.take_if(|session| session.folder.needs_reopen());
        let session = match slot {
            Some(session) => session,
            None => {
                let scope = Scope::new(world.clone());
                let opened = self.inbox.wait(world, self.frontend.reopen(&scope, &client)).await;
                scope.close().await;
                let mut folder = match opened {
                    Ok(opened) => opened?,
                    Err(signal) => return Ok(Some(signal)),
                };
                folder.pair.filters = self.filters.clone();
                let mut held = HeldDeletions::default();
                if let Some(lent) = self.lent.take().filter(|it| is_same_pair(&it.0, &folder.pair))
                {
                    (folder.pair, held) = *lent;
                    folder.notices.clear();
                }
                slot.insert(Session { held, ..Session::new(world, folder, self.frontend) })
            }
        };
        self.inbox.ledger = Some(session.folder.state.ledger().clone());
        if let Some((action, reply)) = self.deferred.pop_front() {
            return Ok(Some(Signal::Act(action, reply)));
        }
        if session.folder.has_local_change() {
            self.frontend.changed_locally();
        }
        if let Err(signal) = self.inbox.wait(world, session.prepare(world, &client)).await {
            return Ok(Some(signal));
        }
        let engine = self.frontend.engine(client);
        let mut transfers = RunningTransfers::in_background(engine.clone(), &session.folder.state);
        let ended = Box::pin(self.rounds(session, &mut transfers)).await;
        if !transfers.is_empty() {
            // What ends without a record leaves its intents open.
            let _anchor = session.folder.anchor();
            drop(engine.world.stop(transfers.run_beside(std::future::pending::<()>())).await);
        }
        drop(transfers);
        engine.world.close().await;
        engine.progress.finish_and_clear();
        let Pause { rest, longest } = match ended? {
            ControlFlow::Continue(pause) => pause,
            ControlFlow::Break(signal) => return Ok(signal),
        };
        let (folder, frontend) = (&session.folder, &mut *self.frontend);
        if folder.state.has_failed() {
            return Ok(self.inbox.wait(world, world.sleep(longest)).await.err());
        }
        let cursor = folder.state.cursor()?;
        let idle = async {
            world.sleep(rest).await;
            let on_outage = |error| {
                let failure = Failure::from(error);
                folder.record_failure(&failure);
                frontend.disconnected(failure);
            };
            tokio::select! {
                biased;
                page = wait::for_change(&engine, &folder.pair, cursor, longest, on_outage) => page,
                () = displaced(world, folder) => None,
            }
        };
        Ok(self.inbox.wait(world, idle).await.map(|page| session.page = page).err())
    }

    /// Runs a round, and one more for each change while transfers continue.
    async fn rounds(
        &mut self,
        session: &mut Session,
        transfers: &mut RunningTransfers,
    ) -> Result<ControlFlow<Option<Signal>, Pause>, StepError> {
        let (world, engine) = (self.world, transfers.engine.clone());
        loop {
            let (outcome, signal) = match self.round(transfers, session).await {
                (Some(Ok(outcome)), signal) => (outcome, signal),
                (Some(Err(failure)), None) => return Err(failure.into()),
                (_, signal) => return Ok(ControlFlow::Break(signal)),
            };
            if let Err(failure) = session.folder.record(&outcome, world.wall()) {
                tracing::debug!(reason = failure.line(), "cannot write the folder's status");
            }
            self.frontend.finished(&session.folder, &engine, &outcome).map_err(StepError::Fatal)?;
            let (rest, longest) = (outcome.look_took * REST, self.longest_wait(session, &outcome));
            let longest = outcome.delayed.as_ref().map_or(longest, |it| longest.min(it.1));
            session.remember(outcome);
            self.is_relocating = false;
            if signal.is_some() {
                return Ok(ControlFlow::Break(signal));
            }
            let pause = Pause { rest, longest };
            if transfers.is_empty() {
                return Ok(ControlFlow::Continue(pause));
            }
            let next = Box::pin(session.wait_beside(transfers, pause));
            match self.inbox.work(world, next, || self.frontend.progressed(&engine)).await {
                Ok(waited) => waited?,
                Err(signal) => return Ok(ControlFlow::Break(Some(signal))),
            }
        }
    }

    /// Returns the round's result, if it has one, and the signal that interrupted it.
    async fn round(
        &mut self,
        transfers: &mut RunningTransfers,
        session: &mut Session,
    ) -> (Option<Result<Outcome, Failure>>, Option<Signal>) {
        session.folder.refresh_neighbours();
        let (engine, page, folder) =
            (&transfers.engine.clone(), session.page.take(), &session.folder);
        let read_only = self.frontend.read_only_files();
        let mut round = Box::pin(async {
            let round = Box::pin(sync::round(&folder.pair, &folder.state, transfers, page));
            let mut outcome = folder.checking_access(&engine.client, round).await?;
            if !outcome.held.is_paused {
                let others = || {
                    let others =
                        known_folders(&engine.host)?.into_iter().filter(|it| it.id != folder.id());
                    Ok(others.map(|it| it.path).collect())
                };
                let evicted =
                    Box::pin(evict::run(engine, &folder.pair, &folder.state, others)).await;
                outcome.problems.extend(evicted.err().filter(|_| !engine.world.is_stopping()));
            }
            if let Some(files) = &read_only {
                files.update(engine, &folder.pair, &folder.state, &mut outcome).await;
            }
            Box::pin(presence::update(engine, folder, &mut outcome)).await;
            Ok(outcome)
        });
        let on_tick = || {
            self.frontend.progressed(engine);
            if folder.has_local_change() {
                self.frontend.changed_locally();
                folder.record_pending();
            }
        };
        let ended = match self.inbox.work(self.world, &mut round, on_tick).await {
            Ok(result) => (Some(result), None),
            Err(signal) => (engine.world.stop(round).await, Some(signal)),
        };
        self.frontend.progressed(engine);
        if !matches!(&ended.0, Some(Ok(outcome)) if outcome.transferring > 0) {
            engine.progress.finish_and_clear();
        }
        ended
    }

    /// Reports a failure, and waits before the next attempt.
    async fn back_off(
        &mut self,
        failure: Failure,
        slot: &mut Option<Session>,
    ) -> Result<Option<Signal>, Failure> {
        (self.lent, self.deferred) = (None, VecDeque::new());
        slot.iter().for_each(|session| session.folder.record_failure(&failure));
        // If the folder was moved during the round, opening it again finds it or says why not.
        let closed = slot.take_if(|session| session.folder.needs_reopen());
        let is_moved =
            closed.is_some_and(|it| failure.is_folder_missing() || !it.folder.state.has_failed());
        self.is_relocating = is_moved && !self.is_relocating;
        if self.is_relocating {
            return Ok(None);
        }
        // The user may sign in again meanwhile.
        self.client.take_if(|_| failure.exit == Exit::NotAllowed);
        self.frontend.failed(failure)?;
        let pause = self.next_pause();
        Ok(self.inbox.wait(self.world, self.world.sleep(pause)).await.err())
    }

    /// Closes the state. Opening it again waits for its return.
    fn lend(&mut self, slot: &mut Option<Session>) {
        if let Some(session) = slot {
            // The borrower reads this folder's feed, and its verdicts.
            *session.folder.pair.memory.has_no_infected.get_mut() = false;
        }
        self.lent = slot.take().map(|it| Box::new((it.folder.pair, it.held))).or(self.lent.take());
    }

    fn next_pause(&mut self) -> Duration {
        let next = backoff::next(self.pause, RETRY_LAST);
        std::mem::replace(&mut self.pause, next)
    }

    /// Returns how long to wait if nothing changes.
    fn longest_wait(&mut self, session: &Session, outcome: &Outcome) -> Duration {
        if outcome.is_unfinished {
            return CONTINUE_AFTER;
        }
        // A failed state notices no change until it is opened again.
        if !outcome.is_settled() || outcome.needs_recheck || session.folder.state.has_failed() {
            return self.next_pause();
        }
        self.pause = RETRY_FIRST;
        let until_scan = session.next_scan.since(self.world.now());
        match &session.folder.pair.memory.watcher {
            Some(watcher) if !watcher.is_full() && outcome.open.is_empty() => until_scan,
            Some(watcher) if !watcher.is_full() => until_scan.min(presence::RENEW_AFTER),
            _ => SCAN_OFTEN,
        }
    }

    fn act(&mut self, action: &Action, slot: &mut Option<Session>) -> Result<(), Failure> {
        let session = slot.as_mut().filter(|session| !session.folder.needs_reopen());
        let Session { folder, held, .. } = session.ok_or_else(actions::not_running)?;
        actions::perform(action, &mut folder.pair, &folder.state, held, self.world.wall())?;
        self.frontend.acted(folder, action);
        Ok(())
    }
}

fn is_same_pair(a: &Pair, b: &Pair) -> bool {
    (&a.root, &a.device.share_id, a.policy, &a.memory.identity)
        == (&b.root, &b.device.share_id, b.policy, &b.memory.identity)
}

async fn displaced(world: &World, folder: &SyncedFolder) {
    loop {
        world.sleep(CHECK_EVERY).await;
        if folder.needs_reopen() {
            return;
        }
    }
}

/// An open folder, and what its rounds pass on to each other.
struct Session {
    folder: SyncedFolder,
    /// When everything was last scanned.
    scanned: Timestamp,
    next_scan: Instant,
    /// When refused changes were last retried.
    retried: Instant,
    /// Since when local files have been deleted without a pause.
    deleting_since: Option<Instant>,
    /// The deletions that were last reported.
    held: HeldDeletions,
    /// The start of the next round's pull.
    page: Option<FetchedPage>,
}

impl Session {
    fn new(world: &World, mut folder: SyncedFolder, frontend: &mut dyn Frontend) -> Self {
        let Pair { host, policy, memory, .. } = &mut folder.pair;
        memory.is_continuous = true;
        match memory.watcher.take().map_or_else(|| Watcher::new(host, *policy).map(Arc::new), Ok) {
            Ok(watcher) => memory.watcher = Some(watcher),
            Err(error) => folder.notices.push(message!(
                "Cannot watch for local changes ({error}); scanning every {count} s instead.",
                error,
                count = SCAN_OFTEN.as_secs()
            )),
        }
        frontend.opened(&folder);
        let (now, held) = (world.now(), HeldDeletions::default());
        let slot = folder.pair.host.process.opened.fetch_add(1, Ordering::Relaxed) % SCAN_SLOTS;
        let (scanned, next_scan) = (world.wall(), now.after(SCAN_EVERY - SCAN_STAGGER * slot));
        Self { folder, scanned, next_scan, retried: now, deleting_since: None, held, page: None }
    }

    /// Records the results of transfers until the next round is due.
    async fn wait_beside(
        &mut self,
        transfers: &mut RunningTransfers,
        pause: Pause,
    ) -> Result<(), Failure> {
        let (engine, folder) = (transfers.engine.clone(), &self.folder);
        let (world, anchor) = (&engine.world, folder.anchor());
        transfers.run_beside(world.sleep(pause.rest)).await?;
        // The transfers report an outage themselves.
        let change =
            wait::for_change(&engine, &folder.pair, folder.state.cursor()?, pause.longest, drop);
        let page = tokio::select! {
            biased;
            () = transfers.progressed() => None,
            page = change => page,
            () = displaced(world, folder) => None,
        };
        drop(anchor);
        self.page = page;
        self.prepare(world, &engine.client).await;
        Ok(())
    }

    /// Expires what earlier rounds saw, and lets local programs finish writing.
    async fn prepare(&mut self, world: &World, client: &Client) {
        let (memory, now) = (&mut self.folder.pair.memory, world.now());
        if now >= self.next_scan {
            memory.unsure_since.get_or_insert(self.scanned.millis());
            (self.scanned, self.next_scan) = (world.wall(), now.after(SCAN_EVERY));
            memory.watcher.iter().for_each(|watcher| watcher.forget());
            *memory.has_no_infected.get_mut() = false;
        }
        if now.since(self.retried) >= REFUSED_FOR {
            self.retried = now;
            memory.refused.clear();
        }
        if self.page.as_ref().is_some_and(|page| !page.changes.scans.scan_states.is_empty()) {
            memory.next_scan_check = now;
        }
        Box::pin(withheld::recheck(world, client, memory)).await;
        let SyncedFolder { pair, state, .. } = &mut self.folder;
        let watcher = pair.memory.watcher.as_deref();
        let is_local = self.page.is_none() && watcher.is_some_and(Watcher::has_changes);
        let cursor = state.cursor().ok().flatten().filter(|_| is_local);
        let page = OptionFuture::from(
            cursor.map(|from| Box::pin(wait::prefetch(world, client, pair, from))),
        );
        let quiet = OptionFuture::from(watcher.map(|it| wait::for_quiet(world, it)));
        let (page, is_deleting) = join(page, quiet).await;
        let (memory, is_deleting) = (&mut pair.memory, is_deleting.unwrap_or(false));
        self.page = self.page.take().or(page.flatten());
        self.deleting_since = is_deleting.then(|| self.deleting_since.unwrap_or(now));
        memory.is_deleting =
            self.deleting_since.is_some_and(|since| world.now().since(since) < DEFERRED_FOR);
    }

    fn remember(&mut self, outcome: Outcome) {
        let pair = &mut self.folder.pair;
        let waiting = outcome.waiting(&pair.root).into_iter();
        pair.memory.skipped = waiting.map(|it| (it.path, it.cause)).collect();
        (pair.memory.refused, pair.memory.unsure_since) = (outcome.refused, None);
        pair.merge = false;
        if !outcome.is_unfinished && outcome.transferring == 0 {
            pair.memory.confirmed.clear();
        }
        pair.memory.delayed = outcome.delayed.map(|it| it.0).unwrap_or_default();
        self.held = outcome.held;
    }
}
