//! Applies committed Raft proposals to the metadata store, each in one transaction.
//!
//! Apply is deterministic: the same store, index and proposal give the same result on every node.
//! Permissions, names, quotas and revisions are checked here, atomically with the write. A refused
//! command only advances log time and records the refusal under its idempotency key. If a legal
//! hold or a retention policy refused it, that is also audited.

pub(crate) mod account_code;
pub(crate) mod antivirus;
pub(crate) mod attribute;
pub(crate) mod audit;
mod audit_trail;
mod authorize;
pub(crate) mod backup;
pub(crate) mod belonging;
pub(crate) mod brand;
pub(crate) mod budget;
mod certificate;
pub(crate) mod clock;
pub(crate) mod cluster;
pub(crate) mod comment;
pub(crate) mod compliance;
mod connector;
pub(crate) mod content;
mod content_rule;
pub(crate) mod conversion;
pub(crate) mod cors;
pub(crate) mod credential;
pub(crate) mod dav;
pub(crate) mod deletion;
pub(crate) mod derived;
mod editor;
pub(crate) mod feed;
pub(crate) mod guest;
pub(crate) mod history;
pub(crate) mod idempotency;
pub(crate) mod identity;
pub(crate) mod import;
pub(crate) mod item;
pub(crate) mod job;
mod keys;
mod levels;
pub(crate) mod link;
pub(crate) mod lock;
pub(crate) mod mail;
pub(crate) mod maintenance;
pub(crate) mod nodes;
pub(crate) mod notice;
mod offboarding;
mod offline;
mod partial_restore;
pub(crate) mod people;
pub(crate) mod permission;
pub(crate) mod quota;
#[cfg(test)]
mod released;
#[cfg(test)]
mod row_budget;
pub(crate) mod save;
mod second_factor;
pub(crate) mod second_stage;
mod session;
pub(crate) mod share;
pub(crate) mod sharing;
pub(crate) mod sign_in;
pub(crate) mod sync;
mod token_limit;
mod tool_call;
mod transfer;
pub(crate) mod trial_move;
pub(crate) mod upload;
mod vectorization;
mod webhook;

use node_base::{DeviceId, IdSeed, TenantId, Timestamp, UserId};
use raft_meta::access::Viewer;
use raft_meta::query;
use raft_schema::caller::{Caller, Proposal, UserCaller};
use raft_schema::command::Command;
use raft_schema::outcome::{CommandOutput, Outcome, Refusal};
use raft_schema::overlay::Overlay;
use raft_schema::table::cluster::Clusters;
use raft_schema::table::{self, level};
use raft_schema::tables::{Reader, TableError, Writer};

/// Why a transaction ends early.
#[derive(Debug)]
pub(crate) enum Abort {
    /// The command is invalid or not allowed, and is rolled back.
    Refused(Refusal),
    /// The store has failed or is inconsistent. The node must stop.
    Failed(TableError),
}

impl From<Refusal> for Abort {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

impl From<TableError> for Abort {
    fn from(error: TableError) -> Self {
        Self::Failed(error)
    }
}

/// The transaction in which one command is applied.
pub(crate) struct Txn<'a> {
    pub(crate) tables: &'a mut dyn Writer,
    pub(crate) index: u64,
    /// Log time: the replicated clock. See [`advance_log_time`].
    pub(crate) now: Timestamp,
    pub(crate) caller: &'a Caller,
    pub(crate) if_revision: Option<&'a [u64]>,
    /// The sync device that sent the command, if any.
    pub(crate) device: Option<&'a DeviceId>,
    /// An AI assistant makes the command through an MCP tool.
    pub(crate) is_tool_call: bool,
    seed: IdSeed,
    ids_issued: u64,
}

impl Txn<'_> {
    pub(crate) fn new_id<I: From<u128>>(&mut self) -> I {
        self.ids_issued += 1;
        self.seed.nth(self.ids_issued - 1)
    }

    /// Returns the signed-in user. Rejects every other kind of caller.
    pub(crate) fn user(&self) -> Result<&UserCaller, Refusal> {
        match self.caller {
            Caller::User(user) => Ok(user),
            Caller::Node(_) | Caller::Link(_) | Caller::System(_) => Err(Refusal::WrongCaller),
        }
    }

    /// Returns the tenant and the user that changes are attributed to: for a link visitor, the
    /// link's creator. Rejects nodes and system services.
    pub(crate) fn author(&self) -> Result<(TenantId, UserId), Refusal> {
        match self.caller {
            Caller::User(user) => Ok((user.tenant, user.user)),
            Caller::Link(visitor) => Ok((visitor.tenant, visitor.creator)),
            Caller::Node(_) | Caller::System(_) => Err(Refusal::WrongCaller),
        }
    }

    /// Returns the permission evaluator for the caller. Rejects nodes.
    pub(crate) fn viewer(&self) -> Result<Viewer, Abort> {
        let actor = self.caller.actor().ok_or(Refusal::WrongCaller)?;
        Ok(Viewer::of_actor(self.reader(), self.now, actor)?)
    }

    /// Returns the feature level: the newest version of the rules that all nodes support. A rule
    /// that differs between releases must check it.
    pub(crate) fn level(&self) -> Result<u32, TableError> {
        level::active(self.reader())
    }

    pub(crate) fn reader(&self) -> &dyn Reader {
        &*self.tables
    }

    /// Runs a nested transaction. A refusal rolls back only that, and is returned as a value.
    pub(crate) fn attempt<T>(
        &mut self,
        body: impl FnOnce(&mut Txn<'_>) -> Result<T, Abort>,
    ) -> Result<Result<T, Refusal>, TableError> {
        let mut overlay = None;
        let tables: &mut dyn Writer = match self.tables.begin_savepoint() {
            true => &mut *self.tables,
            false => overlay.insert(Overlay::new(self.tables)),
        };
        let mut inner = Txn {
            tables,
            index: self.index,
            now: self.now,
            caller: self.caller,
            if_revision: self.if_revision,
            device: self.device,
            is_tool_call: self.is_tool_call,
            seed: self.seed,
            ids_issued: self.ids_issued,
        };
        let outcome = body(&mut inner);
        self.ids_issued = inner.ids_issued;
        match overlay {
            Some(overlay) if outcome.is_ok() => overlay.commit()?,
            Some(_) => {}
            None => self.tables.end_savepoint(outcome.is_ok()),
        }
        match outcome {
            Ok(value) => Ok(Ok(value)),
            Err(Abort::Refused(refusal)) => Ok(Err(refusal)),
            Err(Abort::Failed(error)) => Err(error),
        }
    }
}

/// Applies one proposal at its log index.
///
/// # Errors
/// Only if the store fails. The node must then stop, or it would diverge from the other replicas.
pub fn apply(
    tables: &mut dyn Writer,
    index: u64,
    proposal: &Proposal,
) -> Result<Outcome, TableError> {
    let sees_hidden = raft_schema::hidden::is_exempt(&proposal.command);
    raft_schema::staging::write(tables, sees_hidden, |tables| apply_to(tables, index, proposal))
}

fn apply_to(
    tables: &mut dyn Writer,
    index: u64,
    proposal: &Proposal,
) -> Result<Outcome, TableError> {
    let now = advance_log_time(tables, proposal.at)?;
    let mut txn = Txn {
        tables,
        index,
        now,
        caller: &proposal.caller,
        if_revision: proposal.if_revision.as_deref(),
        device: proposal.command.device(),
        is_tool_call: false,
        seed: proposal.seed,
        ids_issued: 0,
    };
    if let Some(stored) = idempotency::replay(&txn, proposal)? {
        return Ok(stored);
    }
    let outcome = txn.attempt(|txn| {
        check_caller(txn, &proposal.command)?;
        levels::require(txn, proposal.level())?;
        import::check_mode(txn)?;
        token_limit::check_command(txn, &proposal.command)?;
        deletion::require_tenant(txn, &proposal.command)?;
        credential::delegation::check(txn, &proposal.command)?;
        guest::check_command(txn, &proposal.command)?;
        let only_renames = belonging::only_renames(txn, &proposal.command)?;
        let output = run(txn, &proposal.command)?;
        if !only_renames {
            belonging::record(txn, &proposal.command, &output)?;
        }
        Ok(output)
    })?;
    if let Err(refusal) = &outcome {
        // The command keeps its own refusal, whatever becomes of the event.
        txn.attempt(|txn| compliance::refused::audit_command(txn, &proposal.command, refusal))?
            .unwrap_or_default();
    }
    debug_assert!(
        outcome.clone().map_or(true, proposal.command.spec().is_output),
        "{outcome:?} is not the declared output of {:?}",
        proposal.command,
    );
    idempotency::record(&mut txn, proposal, &outcome)?;
    Ok(outcome)
}

/// Checks that the command is declared for this kind of caller, and that the caller is active.
fn check_caller(txn: &Txn<'_>, command: &Command) -> Result<(), Abort> {
    if !command.spec().callers.contains(&txn.caller.kind()) {
        return Err(Refusal::WrongCaller.into());
    }
    match (txn.caller, txn.caller.actor()) {
        (_, Some(actor)) => Ok(query::people::admit_actor(txn.reader(), txn.now, &actor)??),
        (Caller::Node(node), None) if !table::cluster::is_removed(txn.reader(), *node)? => Ok(()),
        (_, None) => Err(Refusal::WrongCaller.into()),
    }
}

fn run(txn: &mut Txn<'_>, command: &Command) -> Result<CommandOutput, Abort> {
    match command {
        Command::Directory(command) => people::run(txn, command),
        Command::Provisioning(command) => people::provisioning::run(txn, command),
        Command::DirectorySync(command) => people::directory_sync::run(txn, command),
        Command::Share(command) => share::run(txn, command),
        Command::Sharing(command) => sharing::run(txn, command),
        Command::Permission(command) => permission::run(txn, command),
        Command::Item(command) => item::run(txn, command),
        Command::Upload(command) => upload::run(txn, command),
        Command::Sync(command) => sync::run(txn, command),
        Command::Quota(command) => quota::run(txn, command),
        Command::Budget(command) => budget::run(txn, command),
        Command::Mail(command) => mail::run(txn, command),
        Command::Guest(command) => guest::run(txn, command),
        Command::Notice(command) => notice::run(txn, command),
        Command::Identity(command) => identity::run(txn, command),
        Command::Import(command) => import::run(txn, command),
        Command::Connector(command) => connector::run(txn, command),
        Command::Credential(command) => credential::run(txn, command),
        Command::Dav(command) => dav::run(txn, command),
        Command::Editor(command) => editor::run(txn, command),
        Command::Conversion(command) => conversion::run(txn, command),
        Command::Brand(command) => brand::run(txn, command),
        Command::Cors(command) => cors::run(txn, command),
        Command::Offline(command) => offline::run(txn, command),
        Command::Save(command) => save::run(txn, command),
        Command::SecondFactor(command) => second_factor::run(txn, command),
        Command::Deletion(command) => deletion::run(txn, command),
        Command::Derived(command) => derived::run(txn, command),
        Command::Access(command) => tool_call::run(txn, command),
        Command::Account(command) => account_code::run(txn, command),
        Command::Antivirus(command) => antivirus::run(txn, command),
        Command::Attribute(command) => attribute::run(txn, command),
        Command::Audit(command) => audit_trail::run(txn, command),
        Command::Webhook(command) => webhook::run(txn, command),
        Command::ContentRule(command) => content_rule::run(txn, command),
        Command::SignIn(command) => sign_in::run(txn, command),
        Command::Maintenance(command) => maintenance::run(txn, command),
        Command::Compliance(command) => compliance::run(txn, command),
        Command::Clock(command) => clock::run(txn, command),
        Command::Certificate(command) => certificate::run(txn, command),
        Command::Cluster(command) => nodes::run(txn, command),
        Command::Comment(command) => comment::run(txn, command),
        Command::FeedConsumers(retired) => match *retired {},
        Command::Backup(command) => backup::run(txn, command),
        Command::PartialRestore(command) => partial_restore::run(txn, command),
        Command::Job(command) => job::run(txn, command),
        Command::Key(command) => keys::run(txn, command),
        Command::Link(command) => link::run(txn, command),
        Command::Lock(command) => lock::run(txn, command),
        Command::Vectorization(command) => vectorization::run(txn, command),
        Command::Transfer(command) => transfer::run(txn, command),
        Command::Withdraw => Err(Refusal::Withdrawn { at: txn.index }.into()),
    }
}

/// Log time is the highest timestamp of any proposal so far. Only an operator sets it back.
fn advance_log_time(tables: &mut dyn Writer, at: Timestamp) -> Result<Timestamp, TableError> {
    match table::get::<Clusters>(tables, &())? {
        Some(mut cluster) if cluster.log_time < at => {
            clock::detect_jump(tables, cluster.log_time, at)?;
            cluster.log_time = at;
            table::put::<Clusters>(tables, &(), &cluster)?;
            Ok(at)
        }
        Some(cluster) => Ok(cluster.log_time),
        None => Ok(at),
    }
}
