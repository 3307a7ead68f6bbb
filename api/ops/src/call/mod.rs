//! A call of one actor, and the two ways to carry it out: proposing a command, or querying.

mod growth;
mod passes;

use std::any::Any;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::sync::{Arc, Weak};

use chunkstore::Store;
use futures_util::future::BoxFuture;
use node_base::{NodeId, Sha256, TenantId, UserId};
use node_world::World;
use raft::{Consistency, ProposeError, Raft, ReadError};
use raft_meta::access::Viewer;
use raft_meta::query::{Denied, outcome, people};
use raft_meta::{
    Actor, Answer, Command, CommandOutput, Proposal, Reader, Refusal, Remember, TableError,
    TypedCommand,
};
use tokio::sync::watch;

use crate::error::OpError;
use crate::lease::Lease;
use crate::state::FeatureStates;

/// One request of one actor.
#[derive(Debug, Clone)]
pub struct Call {
    pub actor: Actor,
    /// The idempotency key and the digest of its request. Only for users and link visitors.
    pub remember: Option<Remember>,
    /// `If-Match`: the revisions that the target may have.
    pub if_revision: Option<Vec<u64>>,
    pub consistency: Consistency,
    pub admin_override: AdminOverride,
    pub state: CallState,
}

/// How the queries of a call use an administrator's override of ACLs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AdminOverride {
    /// It applies, and is recorded for what was read.
    Recorded,
    /// It applies, and is recorded as a listing of the folder that holds what was read.
    RecordedAsListing,
    /// It does not apply: the administrator reads as an ordinary user.
    Off,
}

/// Progress flags that all clones of a call share.
#[derive(Debug, Clone, Default)]
pub struct CallState(Arc<AtomicU8>);

impl CallState {
    /// The tables were asked: the answer may say more than the outcome of its command.
    const ASKED: u8 = 1;
    /// Its command was agreed on, and the outcome is remembered under its key.
    const REMEMBERED: u8 = 2;
    /// Its key stands for more than was known when it began.
    const COVERING: u8 = 4;
    /// The caller hung up, and it is only seen through.
    const LEFT: u8 = 8;
    /// It was counted against rate limits and budgets.
    const ADMITTED: u8 = 16;

    pub(crate) fn set_admitted(&self) {
        self.note(Self::ADMITTED);
    }

    pub(crate) fn is_admitted(&self) -> bool {
        self.has(Self::ADMITTED)
    }

    fn note(&self, what: u8) {
        self.0.fetch_or(what, Ordering::Relaxed);
    }

    fn has(&self, what: u8) -> bool {
        self.0.load(Ordering::Relaxed) & what == what
    }
}

impl Call {
    /// A plain call: linearizable, nothing remembered.
    pub fn new(actor: impl Into<Actor>) -> Self {
        Self {
            actor: actor.into(),
            remember: None,
            if_revision: None,
            consistency: Consistency::Linearizable,
            admin_override: AdminOverride::Recorded,
            state: CallState::default(),
        }
    }

    /// Whether what came of it was read from the tables, and under which key it is asked for again.
    /// What its command's outcome alone says needs no keeping: it is said again.
    pub(crate) fn read_under_key(&self) -> Option<&Remember> {
        let state = &self.state;
        let read = state.has(CallState::ASKED) && !state.has(CallState::COVERING);
        self.remember.as_ref().filter(|_| read)
    }

    /// Whether the outcome of its command is remembered.
    pub(crate) fn is_remembered(&self) -> bool {
        self.state.has(CallState::REMEMBERED)
    }

    /// The same call, whose idempotency key stands for this as well: the digest of what a body said
    /// that was read only after the call had begun.
    #[must_use]
    pub fn covering(mut self, said: Sha256) -> Self {
        if let Some(remember) = &mut self.remember {
            remember.request = node_base::sha256(&[remember.request.0, said.0].concat());
            self.state.note(CallState::COVERING);
        }
        self
    }

    pub fn tenant(&self) -> TenantId {
        self.actor.tenant()
    }

    /// See [`Actor::user`].
    pub fn user(&self) -> UserId {
        self.actor.user()
    }
}

/// A caller who waits for its answer.
struct Waits<'a> {
    state: &'a CallState,
    is_answered: bool,
}

impl Drop for Waits<'_> {
    fn drop(&mut self) {
        if !self.is_answered {
            self.state.note(CallState::LEFT);
        }
    }
}

/// What operations are made of.
pub struct OpsParts {
    pub node: NodeId,
    pub world: World,
    pub raft: Arc<Raft>,
    pub store: Store,
    pub lease: Lease,
}

/// The state that all clones of an [`Ops`] share.
struct Shared {
    leaving: AtomicBool,
    stopping: watch::Sender<bool>,
    features: FeatureStates,
}

/// The operations of one node. Cheap to clone.
#[derive(Clone)]
pub struct Ops {
    pub node: NodeId,
    pub world: World,
    pub(crate) raft: Arc<Raft>,
    pub(crate) store: Store,
    pub(crate) lease: Arc<Lease>,
    shared: Arc<Shared>,
}

crate::declare_thread_safe!(Ops { node, world, raft, store, lease, shared });

/// A handle that a feature's state can hold without keeping the node alive.
pub(crate) struct WeakOps(NodeId, World, Arc<Raft>, Store, Arc<Lease>, Weak<Shared>);

impl WeakOps {
    pub(crate) fn upgrade(&self) -> Result<Ops, OpError> {
        let Self(node, world, raft, store, lease, shared) = self;
        Ok(Ops {
            node: *node,
            world: world.clone(),
            raft: Arc::clone(raft),
            store: store.clone(),
            lease: Arc::clone(lease),
            shared: shared.upgrade().ok_or(OpError::unavailable())?,
        })
    }
}

impl Ops {
    pub fn new(parts: OpsParts) -> Self {
        let OpsParts { node, world, raft, store, lease } = parts;
        let shared = Shared {
            leaving: AtomicBool::new(false),
            stopping: watch::Sender::new(false),
            features: FeatureStates::default(),
        };
        Self { node, world, raft, store, lease: Arc::new(lease), shared: Arc::new(shared) }
    }

    pub(crate) fn downgrade(&self) -> WeakOps {
        let Self { node, world, raft, store, lease, shared } = self.clone();
        WeakOps(node, world, raft, store, lease, Arc::downgrade(&shared))
    }

    /// Has this node say that it is not ready, while it still answers: it stops soon.
    pub fn leave(&self) {
        self.shared.leaving.store(true, Ordering::Relaxed);
    }

    /// Whether the node stops soon.
    pub fn is_leaving(&self) -> bool {
        self.shared.leaving.load(Ordering::Relaxed)
    }

    /// Lets go of everybody who waits for changes: the node is about to stop.
    pub fn stop_waiting(&self) {
        self.shared.stopping.send_replace(true);
    }

    /// Ready when the node is about to stop.
    pub async fn stopping(&self) {
        let mut stopping = self.shared.stopping.subscribe();
        // The sender lives as long as these operations.
        let _ = stopping.wait_for(|stop| *stop).await;
    }

    /// Whether the node is about to stop.
    pub fn is_stopping(&self) -> bool {
        *self.shared.stopping.borrow()
    }

    /// Commits an actor's command through Raft and returns its output.
    ///
    /// # Errors
    /// If apply rejects the command or it cannot be committed.
    pub async fn propose<C: TypedCommand>(
        &self,
        call: &Call,
        command: C,
    ) -> Result<C::Output, OpError> {
        output(self.propose_erased(call, command.into_command()).await?)
    }

    #[inline(never)]
    fn propose_erased<'a>(&'a self, call: &'a Call, command: Command) -> Pending<'a, Answer> {
        Box::pin(self.commit_proposal(call, self.proposal(call, command)))
    }

    async fn commit_proposal(
        &self,
        call: &Call,
        mut proposal: Proposal,
    ) -> Result<Answer, OpError> {
        loop {
            match (self.submit(&proposal).await, &mut proposal.remember) {
                // An earlier try was refused; this one is asked after that, and waited for.
                (Err(OpError::Refused(Refusal::Withdrawn { at })), Some(remember))
                    if !call.state.has(CallState::LEFT) =>
                {
                    remember.after = at;
                }
                (answer, remember) => {
                    if answer.is_ok() && remember.is_some() {
                        call.state.note(CallState::REMEMBERED);
                    }
                    return answer;
                }
            }
        }
    }

    fn proposal(&self, call: &Call, command: Command) -> Proposal {
        let has_keys = call.actor.as_user().is_some() || matches!(call.actor, Actor::Link(_));
        Proposal {
            at: self.world.wall(),
            seed: self.world.id_seed(),
            caller: call.actor.clone().into(),
            remember: call.remember.clone().filter(|_| has_keys),
            if_revision: call.if_revision.clone(),
            command,
        }
    }

    /// Sees something of a call through when the caller hangs up: else nobody knows what of it is
    /// needed.
    pub(crate) async fn see_through<T: Send + 'static>(
        &self,
        call: &Call,
        work: impl Future<Output = Result<T, OpError>> + Send + 'static,
    ) -> Result<T, OpError> {
        let mut caller = Waits { state: &call.state, is_answered: false };
        let answer = self.world.spawn(work).await;
        caller.is_answered = true;
        answer.map_err(|_| OpError::Unknown)?
    }

    /// Commits a command of this node itself. A removed node reports that it is unavailable, so
    /// that the client retries on another.
    ///
    /// # Errors
    /// If apply rejects the command or it cannot be committed.
    pub async fn propose_as_node<C: TypedCommand>(&self, command: C) -> Result<C::Output, OpError> {
        output(self.commit_as_node(command.into_command()).await?)
    }

    #[inline(never)]
    fn commit_as_node(&self, command: Command) -> Pending<'_, Answer> {
        Box::pin(async move {
            let (at, seed) = (self.world.wall(), self.world.id_seed());
            let proposal = Proposal::of_node(self.node, at, seed, command);
            match self.submit(&proposal).await {
                Err(OpError::Refused(Refusal::WrongCaller)) => Err(OpError::unavailable()),
                agreed => agreed,
            }
        })
    }

    /// What a command was answered under its key before, else this error: for whoever finds, while
    /// getting ready to ask, that it would be refused. After that no earlier try is done any more.
    ///
    /// # Errors
    /// The one given, unless the key tells of an answer; or why nothing could be agreed.
    pub async fn answered_before<A: CommandOutput, E: From<OpError>>(
        &self,
        call: &Call,
        refused: E,
    ) -> Result<A, E> {
        match self.withdraw(call).await? {
            // The same request asks for the same kind of answer.
            Some(answer) => A::from_answer(answer).ok_or(refused),
            None => Err(refused),
        }
    }

    /// Withdraws what was asked under a call's key, unless it is done: what it was answered then.
    ///
    /// # Errors
    /// When the key stands for another request that was done; or why nothing could be agreed.
    pub(crate) async fn withdraw(&self, call: &Call) -> Result<Option<Answer>, OpError> {
        let mut proposal = self.proposal(call, Command::Withdraw);
        let Some(remember) = &mut proposal.remember else { return Ok(None) };
        remember.after = u64::MAX;
        match self.submit(&proposal).await {
            Ok(answer) => Ok(Some(answer)),
            Err(OpError::Refused(refusal)) if refusal != Refusal::KeyReused => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// What a command was answered under its key before.
    ///
    /// # Errors
    /// When the key stands for another request; or why nothing could be read.
    pub(crate) async fn recalled<A: CommandOutput>(
        &self,
        call: &Call,
    ) -> Result<Option<A>, OpError> {
        let Some(remember) = call.remember.clone() else { return Ok(None) };
        let recalled = self
            .query(call, move |tables, viewer| Ok(outcome::remembered(tables, viewer, &remember)?));
        recalled.await?.transpose()?.map(output).transpose()
    }

    async fn submit(&self, proposal: &Proposal) -> Result<Answer, OpError> {
        growth::require_space(&self.raft, &proposal.command)?;
        let mut outcome = self.raft.propose(proposal).await?;
        let mut older: Option<Box<Proposal>> = None;
        while matches!(outcome, Err(Refusal::LevelTooLow { .. }))
            && let Some(next) =
                older.as_deref().unwrap_or(proposal).with_older_caller().map(Box::new)
        {
            outcome = Box::pin(self.raft.propose(&next)).await?;
            older = Some(next);
        }
        Ok(outcome?)
    }

    /// Runs a query for an actor on one snapshot of the tables. An administrator's override of an
    /// ACL is in the audit log before this returns.
    ///
    /// # Errors
    /// If the actor or the query is rejected, or the tables cannot be read.
    pub async fn query<T: Send + 'static>(
        &self,
        call: &Call,
        question: impl FnOnce(&dyn Reader, &Viewer) -> Result<T, Denied> + Send + 'static,
    ) -> Result<T, OpError> {
        let question: Query = Box::new(|tables, viewer| Ok(erase(question(tables, viewer)?)));
        self.query_erased(call, question).await.map(restore)
    }

    #[inline(never)]
    fn query_erased<'a>(&'a self, call: &'a Call, question: Query) -> Pending<'a, Erased> {
        Box::pin(self.run_query(call, question))
    }

    async fn run_query(&self, call: &Call, question: Query) -> Result<Erased, OpError> {
        call.state.note(CallState::ASKED);
        let (actor, world) = (call.actor.clone(), self.world.clone());
        let admin_override = call.admin_override;
        let answer = self
            .raft
            .query(call.consistency, move |tables| {
                // Log time stands still without writes, but access has to expire on time.
                let now = raft_meta::query::log_time(tables)?.max(world.wall());
                // The token cache may not have seen a suspension that this snapshot holds.
                if let Err(refusal) = people::admit_actor(tables, now, &actor)? {
                    return Ok(Err(refusal));
                }
                let mut viewer = Viewer::of_actor(tables, now, actor)?;
                if admin_override == AdminOverride::Off {
                    viewer = viewer.without_override();
                }
                let answer = settle(question(tables, &viewer))?;
                let passes = match admin_override {
                    AdminOverride::RecordedAsListing => viewer.into_listing_passes(tables)?,
                    AdminOverride::Recorded | AdminOverride::Off => viewer.into_passes(),
                };
                Ok(answer.map(|answer| (answer, passes)))
            })
            .await?;
        let (answer, passes) = answer?;
        if !passes.is_empty() {
            Box::pin(self.record(call, passes)).await?;
        }
        Ok(answer)
    }

    /// Returns this node's instance of a feature's in-memory state.
    pub(crate) fn state<T: Default + Send + Sync + 'static>(&self) -> &T {
        self.shared.features.get()
    }

    /// Returns a counter that changes whenever a user, tenant, partner or key changes.
    pub fn admission(&self) -> u64 {
        self.raft.admission()
    }

    /// Reads this node's replica, which may be stale, without permission checks.
    ///
    /// # Errors
    /// If the tables cannot be read.
    pub async fn read_local<T: Send + 'static>(
        &self,
        question: impl FnOnce(&dyn Reader) -> Result<T, TableError> + Send + 'static,
    ) -> Result<T, OpError> {
        let question: Read = Box::new(|tables| question(tables).map(erase));
        self.read_erased(Consistency::Stale, question).await.map(restore)
    }

    /// Reads a snapshot that includes every acknowledged write, without permission checks.
    ///
    /// # Errors
    /// If the tables cannot be read.
    pub async fn read_linearizable<T: Send + 'static>(
        &self,
        question: impl FnOnce(&dyn Reader) -> Result<T, TableError> + Send + 'static,
    ) -> Result<T, OpError> {
        let question: Read = Box::new(|tables| question(tables).map(erase));
        self.read_erased(Consistency::Linearizable, question).await.map(restore)
    }

    #[inline(never)]
    fn read_erased(&self, consistency: Consistency, question: Read) -> Pending<'_, Erased> {
        Box::pin(async move { Ok(self.raft.query(consistency, question).await?) })
    }
}

// Hundreds of call sites read and propose. With their types erased, each path is compiled once.
type Pending<'a, T> = BoxFuture<'a, Result<T, OpError>>;
type Erased = Box<dyn Any + Send>;
type Query = Box<dyn FnOnce(&dyn Reader, &Viewer) -> Result<Erased, Denied> + Send>;
type Read = Box<dyn FnOnce(&dyn Reader) -> Result<Erased, TableError> + Send>;

fn erase<T: Send + 'static>(value: T) -> Erased {
    Box::new(value)
}

fn restore<T: 'static>(value: Erased) -> T {
    *value.downcast().expect("the caller erased this type")
}

/// An answer of another kind can only be the stored outcome of another command under the same key.
fn output<A: CommandOutput>(answer: Answer) -> Result<A, OpError> {
    A::from_answer(answer).ok_or(OpError::Refused(Refusal::KeyReused))
}

fn settle<T>(answer: Result<T, Denied>) -> Result<Result<T, Refusal>, TableError> {
    match answer {
        Ok(value) => Ok(Ok(value)),
        Err(Denied::Refused(refusal)) => Ok(Err(refusal)),
        Err(Denied::Failed(error)) => Err(error),
    }
}

impl From<ProposeError> for OpError {
    fn from(error: ProposeError) -> Self {
        match error {
            ProposeError::Unavailable { retry_after } => Self::Unavailable { retry_after },
            ProposeError::Uncertain { .. } => Self::Unknown,
            ProposeError::TooLarge { max, .. } => Self::TooLarge { max },
            error @ ProposeError::Stopped(_) => Self::Failed(Box::new(error)),
        }
    }
}

impl From<ReadError> for OpError {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Unavailable { retry_after } => Self::Unavailable { retry_after },
            error @ ReadError::Tables(_) => Self::Failed(Box::new(error)),
        }
    }
}
