//! The way out when most voters are gone for good: one node goes on alone, and others follow it.
//!
//! Without a majority nothing can be agreed on, not even who is of the cluster. So it is decided
//! from outside, on the folder of a node that does not run. [`recover`] applies its log to the end:
//! whether the last entries were agreed on can be known by nobody any more, and what was
//! acknowledged and is here must not be lost. Then it makes the node the only member of a cluster
//! of another number, with an authority of its own, so that nodes of before are refused. [`follow`]
//! has a node give up its own tables and join that cluster; what lies on its drives stays.
//!
//! - While a folder is neither the one nor the other, a mark in it keeps nodes from starting there,
//!   and the same command goes on where it was cut off.
//! - The log begins behind an entry that nobody else has, so that whoever joins is sent the tables.
//! - Commands are counted on from far behind the last one. Lost ones may have given out leases,
//!   and chunks that were written under those may still lie on drives: a lease of the same number
//!   would give two codings of a chunk the same generation.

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

use crate::folder::{Folder, FolderError, Half, Identity};
use crate::join::{JoinError, JoinRequest, enter, keep};
use crate::log::{self, LogError, LogStore};
use crate::machine::{Machine, Rules};
use crate::open::open_tables;
use crate::settings::Settings;
use crate::snapshot::Note;
use crate::tables::Engine;
use crate::types::{Entry, LogId, Members, Vote};
use crate::voters::Voters;

/// More commands than anybody can have lost, and few enough for some hundred recoveries.
const LEAP: u64 = 1 << 32;
/// How long the token is good with which others follow.
const LASTS: Duration = Duration::from_secs(24 * 3_600);

/// Where a log ends. Of two nodes of a cluster, the one whose log ends at the greater place has all
/// that can have been agreed on by both.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub term: u64,
    pub leader: u64,
    pub entry: u64,
}

impl From<LogId> for Place {
    fn from(id: LogId) -> Self {
        Self { term: id.leader_id.term, leader: id.leader_id.node_id, entry: id.index }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}-{}", self.term, self.leader, self.entry)
    }
}

/// A text that is no place of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a log position is three numbers separated by hyphens")]
pub struct PlaceError;

impl FromStr for Place {
    type Err = PlaceError;

    fn from_str(text: &str) -> Result<Self, PlaceError> {
        let numbers: Result<Vec<u64>, _> = text.split('-').map(str::parse).collect();
        match numbers.as_deref() {
            Ok([term, leader, entry]) => Ok(Self { term: *term, leader: *leader, entry: *entry }),
            _ => Err(PlaceError),
        }
    }
}

/// Why a folder is not looked at or recovered.
#[derive(Debug, thiserror::Error)]
pub enum RecoverError {
    #[error(transparent)]
    Folder(#[from] FolderError),
    #[error("{} contains no node data", path.display())]
    Nobody { path: PathBuf },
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
    Alone { node: NodeId },
    #[error("cannot create the CA of the recovered cluster")]
    Authority(#[from] CredentialError),
}

/// Why a node does not follow a recovered cluster.
#[derive(Debug, thiserror::Error)]
pub enum FollowError {
    #[error(transparent)]
    Look(#[from] RecoverError),
    #[error(transparent)]
    Join(#[from] JoinError),
    #[error("this node's log ends at {own}, later than the survivor's, which ended at {recovered}")]
    Further { own: Place, recovered: Place },
    #[error("the token does not contain the survivor's log position")]
    Unknown,
    #[error("this is already node {node} of the recovered cluster; remove the unused node {new}")]
    Already { node: NodeId, new: NodeId },
}

/// What the folder of a node that does not run tells.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Survey {
    pub node: NodeId,
    /// The number in the certificates of its cluster.
    pub cluster: u128,
    /// The identity by which drives know their cluster, where the tables have it.
    pub cluster_id: Option<u128>,
    pub end: Place,
    /// The last entry that its tables have applied; the log has those behind it.
    pub applied_entry: Option<u64>,
    /// Who votes, as far as this node knows.
    pub voters: Voters,
    /// Every node that its tables know, those that were removed too.
    pub nodes: Vec<Node>,
}

impl Survey {
    /// What the tables say of the node itself.
    pub fn own(&self) -> Option<&Node> {
        self.nodes.iter().find(|node| node.id == self.node)
    }
}

/// A recovered cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovered {
    pub node: NodeId,
    /// Where others reached it.
    pub address: String,
    /// Where the log ended that was taken over.
    pub end: Place,
    /// With what others follow.
    pub token: String,
}

/// The tables and the log of a node that does not run, opened.
struct Remains {
    world: World,
    identity: Identity,
    cluster: u128,
    /// Whether a recovery was begun before, and cut off.
    is_begun: bool,
    machine: Machine,
    log: LogStore,
}

impl Remains {
    /// Opens what is in a folder, which the caller keeps for as long. That of a survivor which is
    /// half recovered is opened by who goes on with that.
    async fn open(
        world: &World,
        path: PathBuf,
        settings: &Settings,
        rules: Rules,
        goes_on: bool,
    ) -> Result<(Folder, Self), RecoverError> {
        let (inner, at, chosen) = (world.clone(), path.clone(), settings.clone());
        let look = move || {
            let (folder, identity, cluster) = open_there(&inner, at)?;
            let half = folder.half()?;
            let is_begun = half.is_some();
            if let Some(half) = half.filter(|half| !goes_on || *half != Half::Survivor) {
                return Err(FolderError::HalfRecovered { path: folder.path.clone(), half }.into());
            }
            let path = folder.path.join("tables");
            let failed = |source| RecoverError::Open { path: path.clone(), source };
            let tables = open_tables(&inner, &path, &chosen).map_err(failed)?;
            let (machine, _) = Machine::new(&inner, tables, rules).map_err(failed)?;
            Ok::<_, RecoverError>((folder, identity, cluster, is_begun, machine))
        };
        let (folder, identity, cluster, is_begun, machine) = world.blocking(look).await?;
        let (at, durable) = (path.join("log"), machine.durable());
        let log = LogStore::open(world, identity.node, &at, settings.log(), durable).await?;
        Ok((folder, Self { world: world.clone(), identity, cluster, is_begun, machine, log }))
    }

    /// The next entries behind this one; none at the end.
    async fn behind(&self, entry: Option<u64>) -> Result<Vec<Entry>, RecoverError> {
        let purged = self.log.end().purged.map(|id| id.index);
        if let Some(purged) = purged.filter(|purged| entry < Some(*purged)) {
            return Err(RecoverError::Gap { purged });
        }
        Ok(self.log.since(entry.map_or(0, |entry| entry + 1)).await?)
    }

    async fn note(&self) -> Result<Note, TableError> {
        self.machine.on_tables(|tables| Note::of(&*tables.snapshot()?)).await
    }

    /// The entries that the tables lack, and where the log ends.
    async fn tail(&self) -> Result<(Vec<Entry>, LogId), RecoverError> {
        let (mut tail, mut end) = (Vec::new(), self.note().await?.applied);
        loop {
            let entries = self.behind(end.map(|id| id.index)).await?;
            let Some(last) = entries.last() else { break };
            end = Some(last.log_id);
            tail.extend(entries);
        }
        Ok((tail, end.ok_or(RecoverError::Empty)?))
    }

    async fn survey(&self) -> Result<Survey, RecoverError> {
        let note = self.note().await?;
        let (tail, end) = self.tail().await?;
        let newest = tail.iter().rev().find_map(|entry| match &entry.payload {
            EntryPayload::Membership(members) => Some(members.clone()),
            _ => None,
        });
        let members = newest.unwrap_or_else(|| note.members.membership().clone());
        let look = |tables: &dyn Reader| {
            let id = table::get::<Clusters>(tables, &())?.map(|cluster| cluster.id);
            Ok((id, table::all::<Nodes>(tables, &())?))
        };
        // What the tables lack may be all that they would tell of the nodes.
        let (cluster_id, rows) = self.machine.ahead(tail, look).await?;
        Ok(Survey {
            node: self.identity.node,
            cluster: self.cluster,
            cluster_id,
            end: end.into(),
            applied_entry: note.applied.map(|id| id.index),
            voters: Voters::of(&members),
            nodes: rows.into_iter().map(|(_, node)| node).collect(),
        })
    }

    /// Takes all entries of the log as agreed on.
    async fn apply_all(&self) -> Result<(), RecoverError> {
        loop {
            let applied = self.machine.progress().borrow().entry;
            let entries = self.behind(applied).await?;
            if entries.is_empty() {
                return Ok(());
            }
            self.machine.apply_all(entries).await?;
        }
    }

    /// Makes the tables those of the recovered cluster, with this node, which is reached at
    /// `address`, as its one member; answers the last entry of the old one.
    async fn take_over(
        &self,
        rules: Rules,
        recovery: Recovery,
        address: String,
    ) -> Result<LogId, RecoverError> {
        let before = self.note().await?;
        let end = before.applied.ok_or(RecoverError::Empty)?;
        let node = self.identity.node.0;
        let voters = vec![std::iter::once(node).collect()];
        let members = Members::new(voters, BTreeMap::from([(node, address)]));
        let members = StoredMembership::new(Some(end), members);
        let note = Note { applied: Some(end), members, commands: before.commands + LEAP };
        let write = move |tables: &dyn Engine| {
            let mut work = |rows: &mut dyn Writer| {
                (rules.state_machine.take_over)(rows, &recovery)?;
                Ok(note.encode())
            };
            tables.write(&mut work, true)
        };
        self.machine.on_tables(write).await?;
        Ok(end)
    }

    async fn close(self) {
        let Self { world, machine, log, .. } = self;
        // Closing tables writes to them.
        world.blocking(move || drop((machine, log))).await;
    }
}

/// Opens a folder that is a node's of a cluster, half recovered or not. One that is not there is
/// not made: its path may be mistyped. Blocks.
fn open_there(world: &World, path: PathBuf) -> Result<(Folder, Identity, u128), RecoverError> {
    let is_there = world.disk().list(&path).is_ok_and(|entries| !entries.is_empty());
    if !is_there {
        return Err(RecoverError::Nobody { path });
    }
    let folder = Folder::open_to_recover(world, &path)?;
    let known = folder.identity().and_then(|identity| Some((identity, identity.cluster?)));
    let (identity, cluster) = known.ok_or(RecoverError::Nobody { path })?;
    Ok((folder, identity, cluster))
}

/// Tells how far a node is that does not run, and of which cluster it is.
///
/// # Errors
/// When it is none's, a node runs on it, or it is half recovered.
pub async fn survey(
    world: &World,
    path: PathBuf,
    settings: &Settings,
    state_machine: &'static StateMachine,
) -> Result<Survey, RecoverError> {
    survey_with(world, path, settings, Rules::new(state_machine)).await
}

pub(crate) async fn survey_with(
    world: &World,
    path: PathBuf,
    settings: &Settings,
    rules: Rules,
) -> Result<Survey, RecoverError> {
    let (folder, remains) = Remains::open(world, path, settings, rules, false).await?;
    let survey = remains.survey().await;
    remains.close().await;
    drop(folder);
    survey
}

/// Where the log of a node ends that does not run.
async fn end_of(
    world: &World,
    path: PathBuf,
    settings: &Settings,
    rules: Rules,
) -> Result<Place, RecoverError> {
    let (folder, remains) = Remains::open(world, path, settings, rules, false).await?;
    let tail = remains.tail().await;
    remains.close().await;
    drop(folder);
    Ok(tail?.1.into())
}

/// Makes the node of this folder the one member of a recovered cluster, with all that its log has.
///
/// # Errors
/// When it is none's, a node runs on it, it needs no recovery, or it is damaged.
pub async fn recover(
    world: &World,
    path: PathBuf,
    settings: &Settings,
    state_machine: &'static StateMachine,
) -> Result<Recovered, RecoverError> {
    recover_with(world, path, settings, Rules::new(state_machine)).await
}

pub(crate) async fn recover_with(
    world: &World,
    path: PathBuf,
    settings: &Settings,
    rules: Rules,
) -> Result<Recovered, RecoverError> {
    let (folder, remains) = Remains::open(world, path, settings, rules, true).await?;
    let survey = remains.survey().await?;
    let node = survey.node;
    if survey.voters.all() == [node] && !remains.is_begun {
        return Err(RecoverError::Alone { node });
    }
    let address = survey.own().ok_or(RecoverError::Unknown { node })?.address.clone();
    let begin = move || folder.begin_recovery(&Half::Survivor).map(|()| folder);
    let mut folder = world.blocking(begin).await?;
    remains.apply_all().await?;
    let cluster = world.random().max(1);
    let (recovery, token) = found(world, cluster, &survey)?;
    let end = remains.take_over(rules, recovery, address.clone()).await?;
    let voted = remains.log.end().vote.map_or(0, |vote| vote.leader_id.term);
    let vote = Vote::new_committed(voted.max(end.leader_id.term) + 1, node.0);
    let identity = Identity { cluster: Some(cluster), ..remains.identity };
    remains.close().await;
    let (inner, settings) = (world.clone(), settings.log());
    let finish = move || {
        log::begin_behind(&inner, &folder.path.join("log"), settings, end, vote)?;
        folder.forget_proof()?;
        folder.write(identity)?;
        Ok::<_, RecoverError>(folder.end_recovery()?)
    };
    world.blocking(finish).await?;
    let end = Place::from(end);
    Ok(Recovered { node, address, end, token: format!("{end}.{token}") })
}

/// What is new about the cluster, and with what others can join it.
fn found(
    world: &World,
    cluster: u128,
    survey: &Survey,
) -> Result<(Recovery, String), CredentialError> {
    let at = world.wall();
    let mut secret = [0; 32];
    world.fill_random(&mut secret);
    let secret = format!("join_{}", Sha256(secret));
    // As many as there ever were besides: who follows is one of them.
    let uses_left = u32::try_from(survey.nodes.len().max(2) - 1).unwrap_or(u32::MAX);
    let token = (sha256(secret.as_bytes()), JoinToken { expires_at: at.after(LASTS), uses_left });
    let founded = world.net().credentials().map(|own| own.found(cluster, at)).transpose()?;
    let authority = founded.map(|by| Authority { certificate: by.certificate, key: by.key });
    let told = match &authority {
        Some(by) => format!("{secret}.{}", sha256(&by.certificate)),
        None => secret,
    };
    Ok((Recovery { survivor: survey.node, at, authority, token }, told))
}

/// Has the node of this folder give up its tables and join a recovered cluster, under another
/// number. The token is that of [`recover`], or any other with which nodes join; with `accept_loss`
/// it does not matter what the node's own log has.
///
/// # Errors
/// When it is none's, a node runs on it, its log goes further than that of the recovered node, it
/// was to go on alone itself, or it is not taken in.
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
        check_end(end_of(world, path.clone(), settings, Rules::new(state_machine)).await, end)?;
    }
    let inner = world.clone();
    let open = move || {
        let (folder, before, _) = open_there(&inner, path)?;
        let (nonce, is_begun) = (folder.nonce()?, folder.half()?.is_some());
        Ok::<_, RecoverError>((folder, before, nonce, is_begun))
    };
    let (mut folder, before, nonce, is_begun) = world.blocking(open).await?;
    // To a cluster that it asks again it is the same node, and to yet another one a new node: that
    // may have the tables of the first, in which it was removed.
    let authority = token.split_once('.').map_or("", |(_, authority)| authority);
    let asked = sha256(&[&nonce.to_le_bytes(), authority.as_bytes()].concat());
    let nonce = asked.0.first_chunk().map_or(nonce, |bytes| u128::from_le_bytes(*bytes));
    let request = JoinRequest { token: token.to_owned(), ..request.clone() };
    let (identity, shown) = enter(world, nonce, &request).await?;
    if before == identity && !is_begun {
        return Ok(identity);
    }
    if before.cluster == identity.cluster && !is_begun {
        return Err(FollowError::Already { node: before.node, new: identity.node });
    }
    let (inner, half) = (world.clone(), Half::Follower { address: request.address });
    let turn = move || {
        folder.begin_recovery(&half)?;
        folder.clear()?;
        keep(&inner, &mut folder, identity, shown.as_deref())?;
        folder.end_recovery()
    };
    world.blocking(turn).await.map_err(RecoverError::from)?;
    Ok(identity)
}

/// Whether a node may give up its log for that of the recovered one, which ended at `recovered`.
fn check_end(
    own: Result<Place, RecoverError>,
    recovered: Option<Place>,
) -> Result<(), FollowError> {
    let own = match own {
        Ok(own) => own,
        // It was looked at when this was begun.
        Err(RecoverError::Folder(FolderError::HalfRecovered {
            half: Half::Follower { .. },
            ..
        })) => return Ok(()),
        Err(error) => return Err(error.into()),
    };
    let recovered = recovered.ok_or(FollowError::Unknown)?;
    if own > recovered { Err(FollowError::Further { own, recovered }) } else { Ok(()) }
}

/// Where the log of the recovered node ended, where the token says so, and the token to join with.
fn split_token(token: &str) -> (Option<Place>, &str) {
    let token = token.trim();
    let parts = token.split_once('.').and_then(|(end, rest)| Some((end.parse().ok()?, rest)));
    parts.map_or((None, token), |(end, rest)| (Some(end), rest))
}

#[cfg(test)]
mod tests {
    use super::{Place, split_token};

    #[test]
    fn a_token_may_say_how_far_the_log_went() {
        let end = Place { term: 7, leader: 2, entry: 1234 };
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
        let earlier = Place { term: 6, leader: 9, entry: 9999 };
        assert!(earlier < end, "the term counts first");
    }
}
