//! Offline recovery from the permanent loss of the Raft quorum.
//!
//! [`recover`] makes one stopped node, the *survivor*, the only member of a new Raft group. It
//! applies the entire log, because any entry may have been acknowledged. The group gets a new id
//! and CA, so former members are rejected. [`follow`] makes another node discard its metadata and
//! join the survivor, keeping its shards. `World` is real or simulated I/O and time.
//!
//! - A marker file keeps a partly recovered node from starting. Repeating the command resumes.
//! - The new log starts after a purged entry, so every joining node first receives a snapshot.
//! - The command counter jumps ahead. It numbers the leases under which nodes store chunks, and
//!   stored chunks are versioned by their lease, so reusing a lost number could give two encodings
//!   the same version.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;

use node_base::{Duration, NodeId, Sha256, sha256};
use node_world::{CredentialError, World};
use openraft::{EntryPayload, StoredMembership};
use raft_meta::state_machine::{Recovery, StateMachine};
use raft_meta::table::cluster::{Authority, Clusters, JoinToken, Node, Nodes};
use raft_meta::{Reader, TableError, Writer, table};

use crate::folder::{Folder, FolderError, Identity, RecoveryRole};
use crate::join::{JoinError, JoinRequest, request_identity, store_identity};
use crate::log::{self, LogError, LogStore};
use crate::machine::{Machine, Rules};
use crate::open::open_tables;
use crate::settings::Settings;
use crate::snapshot::ApplyState;
use crate::tables::Engine;
use crate::types::{Entry, LogId, Members, Vote};
use crate::voters::Voters;

/// More commands than can have been lost, and few enough to allow hundreds of recoveries.
const COMMAND_GAP: u64 = 1 << 32;
const TOKEN_LIFETIME: Duration = Duration::from_secs(24 * 3_600);

/// The last id of a log. Of two logs, the one with the greater position is more up to date.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogPosition {
    pub term: u64,
    pub leader: u64,
    pub entry: u64,
}

impl From<LogId> for LogPosition {
    fn from(id: LogId) -> Self {
        Self { term: id.leader_id.term, leader: id.leader_id.node_id, entry: id.index }
    }
}

impl fmt::Display for LogPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}-{}", self.term, self.leader, self.entry)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a log position is three numbers separated by hyphens")]
pub struct LogPositionError;

impl FromStr for LogPosition {
    type Err = LogPositionError;

    fn from_str(text: &str) -> Result<Self, LogPositionError> {
        let numbers: Result<Vec<u64>, _> = text.split('-').map(str::parse).collect();
        match numbers.as_deref() {
            Ok([term, leader, entry]) => Ok(Self { term: *term, leader: *leader, entry: *entry }),
            _ => Err(LogPositionError),
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum RecoverError {
    #[error(transparent)]
    Folder(#[from] FolderError),
    #[error("{} contains no node data", path.display())]
    NoNodeData { path: PathBuf },
    #[error(transparent)]
    Log(#[from] LogError),
    #[error("cannot open the metadata store in {}", path.display())]
    Open { path: PathBuf, source: TableError },
    #[error("cannot read or write the metadata store")]
    Tables(#[from] TableError),
    #[error(
        "the Raft log is purged up to entry {purged}, which the metadata store has not applied"
    )]
    Gap { purged: u64 },
    #[error("the node has not received the cluster's metadata yet")]
    Empty,
    #[error("node {node} is not yet in its own metadata or log; recover another node")]
    Unknown { node: NodeId },
    #[error("node {node} is the only voter and needs no recovery; start it normally")]
    OnlyVoter { node: NodeId },
    #[error("cannot create the CA of the recovered cluster")]
    Authority(#[from] CredentialError),
}

#[derive(Debug, thiserror::Error)]
pub enum FollowError {
    #[error(transparent)]
    Inspect(#[from] RecoverError),
    #[error(transparent)]
    Join(#[from] JoinError),
    #[error("this node's log ends at {own}, later than the survivor's, which ended at {recovered}")]
    LogAhead { own: LogPosition, recovered: LogPosition },
    #[error("the token does not contain the survivor's log position")]
    Unknown,
    #[error("this is already node {node} of the recovered cluster; remove the unused node {new}")]
    Already { node: NodeId, new: NodeId },
}

/// The Raft state of a stopped node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RaftInfo {
    pub node: NodeId,
    /// The Raft group's id, as used in certificates. A recovery replaces it.
    pub cluster: u128,
    /// The id with which the drives are labelled. A recovery keeps it.
    pub cluster_id: Option<u128>,
    pub end: LogPosition,
    pub applied_entry: Option<u64>,
    /// Even an only voter then needs a recovery.
    pub is_log_deleted: bool,
    pub voters: Voters,
    /// The node table, including removed nodes.
    pub nodes: Vec<Node>,
}

impl RaftInfo {
    /// Returns this node's own row.
    pub fn own(&self) -> Option<&Node> {
        self.nodes.iter().find(|node| node.id == self.node)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovered {
    pub node: NodeId,
    pub address: String,
    /// The end of the survivor's log.
    pub end: LogPosition,
    /// The join token for [`follow`], prefixed with `end`.
    pub token: String,
}

/// The open metadata store and log of a stopped node.
struct StoppedNode {
    world: World,
    identity: Identity,
    cluster: u128,
    /// Whether an earlier recovery was interrupted.
    is_resumed: bool,
    machine: Machine,
    log: LogStore,
}

impl StoppedNode {
    /// The caller must keep the returned folder, which holds the lock. `may_resume` accepts a
    /// survivor whose recovery was interrupted.
    async fn open(
        world: &World,
        path: PathBuf,
        settings: &Settings,
        rules: Rules,
        may_resume: bool,
    ) -> Result<(Folder, Self), RecoverError> {
        let (inner, at, options) = (world.clone(), path.clone(), settings.clone());
        let read = move || {
            let (folder, identity, cluster) = open_existing(&inner, at)?;
            let role = folder.unfinished_recovery()?;
            let is_resumed = role.is_some();
            if let Some(role) = role.filter(|role| !may_resume || *role != RecoveryRole::Survivor) {
                return Err(
                    FolderError::UnfinishedRecovery { path: folder.path.clone(), role }.into()
                );
            }
            let path = folder.path.join("tables");
            let failed = |source| RecoverError::Open { path: path.clone(), source };
            let tables = open_tables(&inner, &path, &options).map_err(failed)?;
            let (machine, _) = Machine::new(&inner, tables, rules).map_err(failed)?;
            Ok::<_, RecoverError>((folder, identity, cluster, is_resumed, machine))
        };
        let (folder, identity, cluster, is_resumed, machine) = world.blocking(read).await?;
        let (at, durable) = (path.join("log"), machine.durable());
        let log = LogStore::open(world, identity.node, &at, settings.log(), durable).await?;
        Ok((folder, Self { world: world.clone(), identity, cluster, is_resumed, machine, log }))
    }

    /// Returns the next batch of entries, which is empty at the end of the log.
    async fn entries_after(&self, entry: Option<u64>) -> Result<Vec<Entry>, RecoverError> {
        let purged = self.log.end().purged.map(|id| id.index);
        if let Some(purged) = purged.filter(|purged| entry < Some(*purged)) {
            return Err(RecoverError::Gap { purged });
        }
        Ok(self.log.since(entry.map_or(0, |entry| entry + 1)).await?)
    }

    async fn apply_state(&self) -> Result<ApplyState, TableError> {
        self.machine.on_tables(|tables| ApplyState::of(&*tables.snapshot()?)).await
    }

    /// Returns the unapplied entries and the last log id.
    async fn tail(&self) -> Result<(Vec<Entry>, LogId), RecoverError> {
        let (mut tail, mut end) = (Vec::new(), self.apply_state().await?.applied);
        loop {
            let entries = self.entries_after(end.map(|id| id.index)).await?;
            let Some(last) = entries.last() else { break };
            end = Some(last.log_id);
            tail.extend(entries);
        }
        Ok((tail, end.ok_or(RecoverError::Empty)?))
    }

    async fn inspect(&self) -> Result<RaftInfo, RecoverError> {
        let state = self.apply_state().await?;
        let (tail, end) = self.tail().await?;
        let newest = tail.iter().rev().find_map(|entry| match &entry.payload {
            EntryPayload::Membership(members) => Some(members.clone()),
            _ => None,
        });
        let members = newest.unwrap_or_else(|| state.members.membership().clone());
        let read = |tables: &dyn Reader| {
            let id = table::get::<Clusters>(tables, &())?.map(|cluster| cluster.id);
            Ok((id, table::all::<Nodes>(tables, &())?))
        };
        // The node table may exist only in unapplied entries.
        let (cluster_id, rows) = self.machine.dry_run(tail, read).await?;
        Ok(RaftInfo {
            node: self.identity.node,
            cluster: self.cluster,
            cluster_id,
            end: end.into(),
            applied_entry: state.applied.map(|id| id.index),
            is_log_deleted: self.log.is_new(),
            voters: Voters::of(&members),
            nodes: rows.into_iter().map(|(_, node)| node).collect(),
        })
    }

    /// Treats every entry of the log as committed.
    async fn apply_all(&self) -> Result<(), RecoverError> {
        loop {
            let applied = self.machine.progress().borrow().entry;
            let entries = self.entries_after(applied).await?;
            if entries.is_empty() {
                return Ok(());
            }
            self.machine.apply_all(entries).await?;
        }
    }

    /// Rewrites the metadata with this node as the only member. Returns the last applied id.
    async fn take_over(
        &self,
        rules: Rules,
        recovery: Recovery,
        address: String,
    ) -> Result<LogId, RecoverError> {
        let before = self.apply_state().await?;
        let end = before.applied.ok_or(RecoverError::Empty)?;
        let node = self.identity.node.0;
        let voters = vec![std::iter::once(node).collect()];
        let members = Members::new(voters, BTreeMap::from([(node, address)]));
        let members = StoredMembership::new(Some(end), members);
        let state =
            ApplyState { applied: Some(end), members, commands: before.commands + COMMAND_GAP };
        let write = move |tables: &dyn Engine| {
            let mut work = |rows: &mut dyn Writer| {
                (rules.state_machine.take_over)(rows, &recovery)?;
                Ok(state.encode())
            };
            tables.write(&mut work, true)
        };
        self.machine.on_tables(write).await?;
        Ok(end)
    }

    async fn close(self) {
        let Self { world, machine, log, .. } = self;
        // Closing the metadata store blocks on the drive.
        world.blocking(move || drop((machine, log))).await;
    }
}

/// Opens a member's folder. Never creates one, because the path may be mistyped. Blocks.
fn open_existing(world: &World, path: PathBuf) -> Result<(Folder, Identity, u128), RecoverError> {
    let exists = world.disk().list(&path).is_ok_and(|entries| !entries.is_empty());
    if !exists {
        return Err(RecoverError::NoNodeData { path });
    }
    let folder = Folder::open_to_recover(world, &path)?;
    let known = folder.identity().and_then(|identity| Some((identity, identity.cluster?)));
    let (identity, cluster) = known.ok_or(RecoverError::NoNodeData { path })?;
    Ok((folder, identity, cluster))
}

/// Reports a stopped node's log position and membership.
///
/// # Errors
/// If the folder has no node data, is in use, or holds an unfinished recovery.
pub async fn inspect(
    world: &World,
    path: PathBuf,
    settings: &Settings,
    state_machine: &'static StateMachine,
) -> Result<RaftInfo, RecoverError> {
    inspect_with(world, path, settings, Rules::new(state_machine)).await
}

pub(crate) async fn inspect_with(
    world: &World,
    path: PathBuf,
    settings: &Settings,
    rules: Rules,
) -> Result<RaftInfo, RecoverError> {
    let (folder, stopped) = StoppedNode::open(world, path, settings, rules, false).await?;
    let info = stopped.inspect().await;
    stopped.close().await;
    drop(folder);
    info
}

async fn read_log_end(
    world: &World,
    path: PathBuf,
    settings: &Settings,
    rules: Rules,
) -> Result<LogPosition, RecoverError> {
    let (folder, stopped) = StoppedNode::open(world, path, settings, rules, false).await?;
    let tail = stopped.tail().await;
    stopped.close().await;
    drop(folder);
    Ok(tail?.1.into())
}

/// Makes a stopped node the only member of its cluster. `is_rolled_back` says that its data is an
/// older copy, so that even an only voter needs the recovery.
///
/// # Errors
/// If the folder has no node data, is in use or corrupt, or the node is already the only voter.
pub async fn recover(
    world: &World,
    path: PathBuf,
    settings: &Settings,
    state_machine: &'static StateMachine,
    is_rolled_back: bool,
) -> Result<Recovered, RecoverError> {
    recover_with(world, path, settings, Rules::new(state_machine), is_rolled_back).await
}

pub(crate) async fn recover_with(
    world: &World,
    path: PathBuf,
    settings: &Settings,
    rules: Rules,
    is_rolled_back: bool,
) -> Result<Recovered, RecoverError> {
    let (folder, stopped) = StoppedNode::open(world, path, settings, rules, true).await?;
    let info = stopped.inspect().await?;
    let node = info.node;
    if info.voters.all() == [node] && !stopped.is_resumed && !info.is_log_deleted && !is_rolled_back
    {
        return Err(RecoverError::OnlyVoter { node });
    }
    let address = info.own().ok_or(RecoverError::Unknown { node })?.address.clone();
    let begin = move || folder.begin_recovery(&RecoveryRole::Survivor).map(|()| folder);
    let mut folder = world.blocking(begin).await?;
    stopped.apply_all().await?;
    let cluster = world.random().max(1);
    let (recovery, token) = prepare_recovery(world, cluster, &info, is_rolled_back)?;
    let end = stopped.take_over(rules, recovery, address.clone()).await?;
    let voted = stopped.log.end().vote.map_or(0, |vote| vote.leader_id.term);
    let vote = Vote::new_committed(voted.max(end.leader_id.term) + 1, node.0);
    let identity = Identity { cluster: Some(cluster), ..stopped.identity };
    stopped.close().await;
    let (inner, settings) = (world.clone(), settings.log());
    let finish = move || {
        log::start_after(&inner, &folder.path.join("log"), settings, end, vote)?;
        folder.remove_credentials()?;
        folder.write(identity)?;
        Ok::<_, RecoverError>(folder.end_recovery()?)
    };
    world.blocking(finish).await?;
    let end = LogPosition::from(end);
    Ok(Recovered { node, address, end, token: format!("{end}.{token}") })
}

/// Creates the new CA and the join token.
fn prepare_recovery(
    world: &World,
    cluster: u128,
    info: &RaftInfo,
    is_rolled_back: bool,
) -> Result<(Recovery, String), CredentialError> {
    let at = world.wall();
    let mut secret = [0; 32];
    world.fill_random(&mut secret);
    let secret = format!("join_{}", Sha256(secret));
    // One use for each other node that the cluster ever had.
    let uses_left = u32::try_from(info.nodes.len().max(2) - 1).unwrap_or(u32::MAX);
    let token =
        (sha256(secret.as_bytes()), JoinToken { expires_at: at.after(TOKEN_LIFETIME), uses_left });
    let created = world.net().credentials().map(|own| own.create_ca(cluster, at)).transpose()?;
    let authority = created.map(|ca| Authority { certificate: ca.certificate, key: ca.key });
    let text = match &authority {
        Some(ca) => format!("{secret}.{}", sha256(&ca.certificate)),
        None => secret,
    };
    let restore_id = is_rolled_back.then_some(cluster as u64);
    Ok((Recovery { survivor: info.node, at, authority, token, restore_id }, text))
}

/// Discards a stopped node's metadata and joins the survivor under a new node id. Without
/// `accept_loss`, the token must come from [`recover`], so that the logs can be compared.
///
/// # Errors
/// If the folder has no node data or is in use, the node's log is ahead of the survivor's, the node
/// is itself an unfinished survivor, or the join is rejected.
pub async fn follow(
    world: &World,
    path: PathBuf,
    settings: &Settings,
    state_machine: &'static StateMachine,
    request: &JoinRequest,
    accept_loss: bool,
) -> Result<Identity, FollowError> {
    let (end, token) = split_token(&request.token);
    if !accept_loss {
        check_end(
            read_log_end(world, path.clone(), settings, Rules::new(state_machine)).await,
            end,
        )?;
    }
    let inner = world.clone();
    let open = move || {
        let (folder, before, _) = open_existing(&inner, path)?;
        let (nonce, is_resumed) = (folder.nonce()?, folder.unfinished_recovery()?.is_some());
        Ok::<_, RecoverError>((folder, before, nonce, is_resumed))
    };
    let (mut folder, before, nonce, is_resumed) = world.blocking(open).await?;
    // The nonce depends on the CA. A retry is then recognized, but the cluster of a later recovery,
    // whose metadata lists the earlier nonce as removed, sees a new node.
    let authority = token.split_once('.').map_or("", |(_, authority)| authority);
    let digest = sha256(&[&nonce.to_le_bytes(), authority.as_bytes()].concat());
    let nonce = digest.0.first_chunk().map_or(nonce, |bytes| u128::from_le_bytes(*bytes));
    let request = JoinRequest { token: token.to_owned(), ..request.clone() };
    let (identity, saved) = request_identity(world, nonce, &request).await?;
    if before == identity && !is_resumed {
        return Ok(identity);
    }
    if before.cluster == identity.cluster && !is_resumed {
        return Err(FollowError::Already { node: before.node, new: identity.node });
    }
    let (inner, role) = (world.clone(), RecoveryRole::Follower { address: request.address });
    let switch = move || {
        folder.begin_recovery(&role)?;
        folder.clear()?;
        store_identity(&inner, &mut folder, identity, saved.as_deref())?;
        folder.end_recovery()
    };
    world.blocking(switch).await.map_err(RecoverError::from)?;
    Ok(identity)
}

/// Refuses to discard a log that is ahead of the survivor's.
fn check_end(
    own: Result<LogPosition, RecoverError>,
    recovered: Option<LogPosition>,
) -> Result<(), FollowError> {
    let own = match own {
        Ok(own) => own,
        // The interrupted attempt has already checked this.
        Err(RecoverError::Folder(FolderError::UnfinishedRecovery {
            role: RecoveryRole::Follower { .. },
            ..
        })) => return Ok(()),
        Err(error) => return Err(error.into()),
    };
    let recovered = recovered.ok_or(FollowError::Unknown)?;
    if own > recovered { Err(FollowError::LogAhead { own, recovered }) } else { Ok(()) }
}

/// Splits off the token's optional prefix, the end of the survivor's log.
fn split_token(token: &str) -> (Option<LogPosition>, &str) {
    let token = token.trim();
    let parts = token.split_once('.').and_then(|(end, rest)| Some((end.parse().ok()?, rest)));
    parts.map_or((None, token), |(end, rest)| (Some(end), rest))
}

#[cfg(test)]
mod tests {
    use super::{LogPosition, split_token};

    #[test]
    fn a_token_may_carry_a_log_position() {
        let end = LogPosition { term: 7, leader: 2, entry: 1234 };
        assert_eq!(end.to_string().parse(), Ok(end));
        for (token, expected) in [
            ("7-2-1234.join_ab.cd", (Some(end), "join_ab.cd")),
            (" 7-2-1234.join_ab\n", (Some(end), "join_ab")),
            ("join_ab.cd", (None, "join_ab.cd")),
            ("7-2.join_ab.cd", (None, "7-2.join_ab.cd")),
            ("", (None, "")),
        ] {
            assert_eq!(split_token(token), expected, "{token:?}");
        }
        let earlier = LogPosition { term: 6, leader: 9, entry: 9999 };
        assert!(earlier < end, "the term counts first");
    }
}
