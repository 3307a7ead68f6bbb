//! A [`Call`] is one request of an actor: a user, link visitor or system service. [`Ops`] carries
//! it out by proposing a command through Raft, or by querying the metadata.
//!
//! A command with an idempotency key takes effect at most once. Once an attempt is rejected, no
//! earlier attempt with that key can still take effect.

mod growth;
mod overrides;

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
    Actor, Command, CommandOutput, IdempotencyKey, Proposal, Reader, Refusal, TableError,
    TypedCommand, TypedOutput,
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
    pub idempotency_key: Option<IdempotencyKey>,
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
    /// The call ran a query, so its response may contain more than its command's output.
    const QUERIED: u8 = 1;
    /// Its command is committed, and the output is stored under its idempotency key.
    const OUTPUT_STORED: u8 = 2;
    /// The request's digest was extended by a body that was read later.
    const DIGEST_EXTENDED: u8 = 4;
    /// The client has disconnected.
    const DISCONNECTED: u8 = 8;
    /// It was counted against rate limits and budgets.
    const ADMITTED: u8 = 16;

    pub(crate) fn set_admitted(&self) {
        self.set(Self::ADMITTED);
    }

    pub(crate) fn is_admitted(&self) -> bool {
        self.has(Self::ADMITTED)
    }

    fn set(&self, flag: u8) {
        self.0.fetch_or(flag, Ordering::Relaxed);
    }

    fn has(&self, flag: u8) -> bool {
        self.0.load(Ordering::Relaxed) & flag == flag
    }
}

impl Call {
    /// A linearizable call without an idempotency key.
    pub fn new(actor: impl Into<Actor>) -> Self {
        Self {
            actor: actor.into(),
            idempotency_key: None,
            if_revision: None,
            consistency: Consistency::Linearizable,
            admin_override: AdminOverride::Recorded,
            state: CallState::default(),
        }
    }

    /// Returns the same call for queries that do not ask the leader. They see at least what an
    /// earlier query on this node saw, but may miss this call's own command.
    #[must_use]
    pub fn local(&self) -> Self {
        Self { consistency: Consistency::Stale, ..self.clone() }
    }

    /// Returns the idempotency key if the response depends on a query. Other responses can be
    /// reproduced from the command's stored output.
    pub(crate) fn key_if_queried(&self) -> Option<&IdempotencyKey> {
        let state = &self.state;
        let read = state.has(CallState::QUERIED) && !state.has(CallState::DIGEST_EXTENDED);
        self.idempotency_key.as_ref().filter(|_| read)
    }

    pub(crate) fn has_stored_output(&self) -> bool {
        self.state.has(CallState::OUTPUT_STORED)
    }

    /// Extends the request's digest by that of a body which was read after the call began.
    #[must_use]
    pub fn with_body_digest(mut self, body: Sha256) -> Self {
        if let Some(idempotency_key) = &mut self.idempotency_key {
            idempotency_key.request =
                node_base::sha256(&[idempotency_key.request.0, body.0].concat());
            self.state.set(CallState::DIGEST_EXTENDED);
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

/// Marks a call as disconnected if its future is dropped early.
struct DisconnectGuard<'a> {
    state: &'a CallState,
    is_finished: bool,
}

impl Drop for DisconnectGuard<'_> {
    fn drop(&mut self) {
        if !self.is_finished {
            self.state.set(CallState::DISCONNECTED);
        }
    }
}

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

    /// Makes readiness checks fail before a shutdown, while requests are still served.
    pub fn leave(&self) {
        self.shared.leaving.store(true, Ordering::Relaxed);
    }

    pub fn is_leaving(&self) -> bool {
        self.shared.leaving.load(Ordering::Relaxed)
    }

    /// Ends all long polls and event streams, for a shutdown.
    pub fn stop_waiting(&self) {
        self.shared.stopping.send_replace(true);
    }

    /// Completes once [`Self::stop_waiting`] is called.
    pub async fn stopping(&self) {
        let mut stopping = self.shared.stopping.subscribe();
        // `self` keeps the sender alive.
        let _ = stopping.wait_for(|stop| *stop).await;
    }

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
    fn propose_erased<'a>(
        &'a self,
        call: &'a Call,
        command: Command,
    ) -> Pending<'a, CommandOutput> {
        Box::pin(self.commit_proposal(call, self.proposal(call, command)))
    }

    async fn commit_proposal(
        &self,
        call: &Call,
        mut proposal: Proposal,
    ) -> Result<CommandOutput, OpError> {
        if let Command::Upload(command) = &proposal.command {
            Box::pin(self.losses().check_declared(call, command)).await?;
        }
        loop {
            match (self.submit(&proposal).await, &mut proposal.idempotency_key) {
                // An earlier attempt was rejected. The client still waits for this one, so it is
                // the newer attempt and may be ordered after that rejection.
                (Err(OpError::Refused(Refusal::Withdrawn { at })), Some(idempotency_key))
                    if !call.state.has(CallState::DISCONNECTED) =>
                {
                    idempotency_key.after = at;
                }
                (result, idempotency_key) => {
                    if result.is_ok() && idempotency_key.is_some() {
                        call.state.set(CallState::OUTPUT_STORED);
                    }
                    return result;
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
            idempotency_key: call.idempotency_key.clone().filter(|_| has_keys),
            if_revision: call.if_revision.clone(),
            command,
        }
    }

    /// Runs `work` in a task that survives a disconnect. Cancelling it would leave it unknown
    /// whether its chunks were committed.
    pub(crate) async fn run_to_completion<T: Send + 'static>(
        &self,
        call: &Call,
        work: impl Future<Output = Result<T, OpError>> + Send + 'static,
    ) -> Result<T, OpError> {
        let mut guard = DisconnectGuard { state: &call.state, is_finished: false };
        let result = self.world.spawn(work).await;
        guard.is_finished = true;
        result.map_err(|_| OpError::Unknown)?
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
    fn commit_as_node(&self, command: Command) -> Pending<'_, CommandOutput> {
        Box::pin(async move {
            let (at, seed) = (self.world.wall(), self.world.id_seed());
            let proposal = Proposal::of_node(self.node, at, seed, command);
            match self.submit(&proposal).await {
                Err(OpError::Refused(Refusal::WrongCaller)) => Err(OpError::unavailable()),
                other => other,
            }
        })
    }

    /// For a request that fails a check before its command is proposed. Returns the stored output
    /// if an earlier attempt succeeded. Otherwise cancels attempts that are still in flight.
    ///
    /// # Errors
    /// `refused` if there is no stored output, or why the cancellation was not committed.
    pub async fn stored_output_or<A: TypedOutput, E: From<OpError>>(
        &self,
        call: &Call,
        refused: E,
    ) -> Result<A, E> {
        match self.withdraw(call).await? {
            // The same request has the same type of output.
            Some(result) => A::from_output(result).ok_or(refused),
            None => Err(refused),
        }
    }

    /// Cancels in-flight attempts with the call's key. Returns the output if one has succeeded.
    ///
    /// # Errors
    /// If the key was used for another request, or the command cannot be committed.
    pub(crate) async fn withdraw(&self, call: &Call) -> Result<Option<CommandOutput>, OpError> {
        let mut proposal = self.proposal(call, Command::Withdraw);
        let Some(idempotency_key) = &mut proposal.idempotency_key else { return Ok(None) };
        idempotency_key.after = u64::MAX;
        match self.submit(&proposal).await {
            Ok(result) => Ok(Some(result)),
            Err(OpError::Refused(refusal)) if refusal != Refusal::KeyReused => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Returns the output that is stored under the call's idempotency key.
    ///
    /// # Errors
    /// If the key was used for another request, or the query fails.
    pub(crate) async fn stored_output<A: TypedOutput>(
        &self,
        call: &Call,
    ) -> Result<Option<A>, OpError> {
        let Some(idempotency_key) = call.idempotency_key.clone() else { return Ok(None) };
        if self.raft.is_metadata_deleted() {
            // The output may be that of a command that was committed to the deleted files.
            return Err(OpError::unavailable());
        }
        let stored = self.query(call, move |tables, viewer| {
            Ok(outcome::stored(tables, viewer, &idempotency_key)?)
        });
        stored.await?.transpose()?.map(output).transpose()
    }

    async fn submit(&self, proposal: &Proposal) -> Result<CommandOutput, OpError> {
        growth::require_space(&self.raft, &proposal.command)?;
        let outcome = self.raft.propose(proposal).await;
        let outcome = outcome.map_err(|error| growth::explain(&self.raft, error.into()))?;
        growth::require_durable(&self.raft, &proposal.command)?;
        Ok(outcome?)
    }

    /// Runs a query for an actor on one read view. An administrator's override of an ACL is in the
    /// audit log before this returns.
    ///
    /// # Errors
    /// If the actor or the query is rejected, or the metadata cannot be read.
    pub async fn query<T: Send + 'static>(
        &self,
        call: &Call,
        read: impl FnOnce(&dyn Reader, &Viewer) -> Result<T, Denied> + Send + 'static,
    ) -> Result<T, OpError> {
        let read: Query = Box::new(|tables, viewer| Ok(erase(read(tables, viewer)?)));
        self.query_erased(call, read).await.map(restore)
    }

    /// Like [`Self::query`], for a check that a command repeats. Only a refusal is confirmed with
    /// the leader, which saves a round trip.
    ///
    /// # Errors
    /// As [`Self::query`].
    pub async fn precheck<T: Send + 'static>(
        &self,
        call: &Call,
        read: impl FnOnce(&dyn Reader, &Viewer) -> Result<T, Denied> + Clone + Send + 'static,
    ) -> Result<T, OpError> {
        match self.query(&Box::new(call.local()), read.clone()).await {
            Err(OpError::Refused(_)) => self.query(call, read).await,
            result => result,
        }
    }

    #[inline(never)]
    fn query_erased<'a>(&'a self, call: &'a Call, read: Query) -> Pending<'a, Erased> {
        Box::pin(self.run_query(call, read))
    }

    async fn run_query(&self, call: &Call, read: Query) -> Result<Erased, OpError> {
        call.state.set(CallState::QUERIED);
        let (actor, world) = (call.actor.clone(), self.world.clone());
        let admin_override = call.admin_override;
        let result = self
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
                let result = split_refusal(read(tables, &viewer))?;
                let overrides = match admin_override {
                    AdminOverride::RecordedAsListing => viewer.into_listing_overrides(tables)?,
                    AdminOverride::Recorded | AdminOverride::Off => viewer.into_overrides(),
                };
                Ok(result.map(|result| (result, overrides)))
            })
            .await
            .map_err(|error| growth::explain(&self.raft, error.into()))?;
        let (result, overrides) = result?;
        if !overrides.is_empty() {
            Box::pin(self.record_overrides(call, overrides)).await?;
        }
        Ok(result)
    }

    /// Returns this node's instance of a feature's in-memory state.
    pub(crate) fn state<T: Default + Send + Sync + 'static>(&self) -> &T {
        self.shared.features.get()
    }

    /// Returns a counter that changes whenever a user, tenant, partner or key changes.
    pub fn auth_epoch(&self) -> u64 {
        self.raft.auth_epoch()
    }

    /// Reads this node's replica, which may be stale, without permission checks.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn read_local<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn Reader) -> Result<T, TableError> + Send + 'static,
    ) -> Result<T, OpError> {
        let read: Read = Box::new(|tables| read(tables).map(erase));
        self.read_erased(Consistency::Stale, read).await.map(restore)
    }

    /// Reads a snapshot that includes every acknowledged write, without permission checks.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn read_linearizable<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn Reader) -> Result<T, TableError> + Send + 'static,
    ) -> Result<T, OpError> {
        let read: Read = Box::new(|tables| read(tables).map(erase));
        self.read_erased(Consistency::Linearizable, read).await.map(restore)
    }

    #[inline(never)]
    fn read_erased(&self, consistency: Consistency, read: Read) -> Pending<'_, Erased> {
        Box::pin(async move {
            let result = self.raft.query(consistency, read).await;
            result.map_err(|error| growth::explain(&self.raft, error.into()))
        })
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

/// An output of another type can only be that of another command under the same key.
fn output<A: TypedOutput>(result: CommandOutput) -> Result<A, OpError> {
    A::from_output(result).ok_or(OpError::Refused(Refusal::KeyReused))
}

fn split_refusal<T>(result: Result<T, Denied>) -> Result<Result<T, Refusal>, TableError> {
    match result {
        Ok(value) => Ok(Ok(value)),
        Err(Denied::Refused(refusal)) => Ok(Err(refusal)),
        Err(Denied::Failed(error)) => Err(error),
    }
}

impl From<ProposeError> for OpError {
    fn from(error: ProposeError) -> Self {
        match error {
            ProposeError::Unavailable { retry_after } => {
                Self::Unavailable { retry_after, is_paused: false }
            }
            ProposeError::Uncertain { .. } => Self::Unknown,
            ProposeError::TooLarge { max, .. } => Self::TooLarge { max },
            error @ ProposeError::Stopped(_) => Self::Failed(Box::new(error)),
        }
    }
}

impl From<ReadError> for OpError {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Unavailable { retry_after } => {
                Self::Unavailable { retry_after, is_paused: false }
            }
            error @ ReadError::Tables(_) => Self::Failed(Box::new(error)),
        }
    }
}
