//! How a node comes to be of a cluster.
//!
//! A node that has none asks any node that does, with a token, and gets its number and the
//! cluster's. It writes both down before it does anything else, and is that node from then on. It
//! asks with a nonce that it keeps in its folder: if the power goes before the answer is written
//! down, it asks again, and is given the same number and no second one.
//!
//! The answer makes it a row of the nodes' table and no more. The leader brings the members of the
//! group in line with that table, see [`members`](crate::members), and so reaches the node once it
//! has started.

use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use node_base::{Duration, NodeId, Release, Sha256, sha256};
use node_world::{Class, CredentialError, Credentials, NetError, Peer, Subject, World};
use raft_meta::command::ClusterCommand;
use raft_meta::outcome::JoinRefusal;
use raft_meta::table::cluster::{JoinTokens, Node, Nodes};
use raft_meta::table::keys::WrappedRoot;
use raft_meta::{Answer, Command, Outcome, Proposal, Refusal, TableError, query, table};
use serde::{Deserialize, Serialize};

use crate::folder::{Folder, FolderError, Identity, read_join_record};
use crate::group::Group;
use crate::proof;
use crate::propose::ProposeError;
use crate::tables::Engine;
use crate::wire::{Control, ControlReply, Raw, pack, unpack_reply};

/// What a node asks to join with.
#[derive(Clone, Debug)]
pub struct JoinRequest {
    /// Addresses of nodes of the cluster, any of which will do.
    pub via: Vec<String>,
    pub token: String,
    /// The number that the node bears already; the next one, where there is no wish.
    pub wish: Option<NodeId>,
    /// Where the node will listen.
    pub address: String,
    pub zone: String,
    /// What runs on the node.
    pub release: Release,
    /// How often each address is asked that does not answer as it should.
    pub rounds: u32,
}

/// A join request without its secret, stored with postcard. Until the leader first calls a node,
/// this is all that the node knows of the members.
#[derive(Serialize, Deserialize)]
struct JoinRecord {
    nonce: u128,
    via: Vec<String>,
    /// The part of the token that identifies the cluster's CA.
    authority: String,
    address: String,
    release: Release,
}

impl JoinRecord {
    fn encode(nonce: u128, request: &JoinRequest) -> Vec<u8> {
        let JoinRequest { via, token, address, release, .. } = request.clone();
        let authority = token.trim().split_once('.').unwrap_or_default().1.to_owned();
        let record = Self { nonce, via, authority, address, release };
        postcard::to_extend(&record, Vec::new()).expect("strings and numbers can be encoded")
    }

    fn decode(bytes: &[u8]) -> Option<(u128, JoinRequest)> {
        let Self { nonce, via, authority, address, release } = postcard::from_bytes(bytes).ok()?;
        let (token, zone) = (format!(".{authority}"), String::new());
        Some((nonce, JoinRequest { via, token, wish: None, address, zone, release, rounds: 1 }))
    }
}

/// Why a node does not join.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    #[error(transparent)]
    Folder(#[from] FolderError),
    #[error("no address of a cluster node was given")]
    NoAddress,
    #[error(transparent)]
    Refused(#[from] JoinRefusal),
    #[error("{address} responded, but is not a node of the cluster: {why}")]
    NoMember { address: String, why: String },
    #[error(
        "the join token is truncated or mistyped: expected two hexadecimal parts separated by a dot"
    )]
    Token,
    #[error(transparent)]
    Credentials(#[from] CredentialError),
    #[error("no cluster node could be reached: {0}")]
    Unavailable(String),
}

/// How long one question may take, and how long the node waits before the next.
const QUESTION_LIMIT: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(200);
/// A token, in bytes.
const TOKEN_MAX: usize = 256;

/// Who the node of this folder is; nothing when it is none yet.
///
/// # Errors
/// When the folder holds something else, or cannot be read.
pub async fn identity(world: &World, folder: PathBuf) -> Result<Option<Identity>, FolderError> {
    let inner = world.clone();
    world.blocking(move || Ok(Folder::open(&inner, &folder)?.identity())).await
}

/// Has the node of this folder join a cluster, unless it is of one; answers who it is now.
///
/// # Errors
/// See [`JoinError`].
pub async fn join(
    world: &World,
    folder: PathBuf,
    request: &JoinRequest,
) -> Result<Identity, JoinError> {
    let inner = world.clone();
    let open = move || {
        let folder = Folder::open(&inner, &folder)?;
        let nonce = if folder.identity().is_none() { folder.nonce()? } else { 0 };
        Ok::<_, FolderError>((folder, nonce))
    };
    let (mut folder, nonce) = world.blocking(open).await?;
    if let Some(identity) = folder.identity() {
        return Ok(identity);
    }
    let (identity, shown) = enter(world, nonce, request).await?;
    let inner = world.clone();
    let record = JoinRecord::encode(nonce, request);
    let write = move || {
        keep(&inner, &mut folder, identity, shown.as_deref())?;
        folder.write_join_record(&record)
    };
    world.blocking(write).await?;
    Ok(identity)
}

/// Returns the wrapped root key of an encrypted cluster, so that a node can test its key provider
/// before it uses up the token. A refusal returns `None`: either the cluster runs an older version,
/// or [`join`] is refused too and says why.
///
/// # Errors
/// If the token is malformed, or no node can serve the request.
pub async fn required_key(
    world: &World,
    request: &JoinRequest,
) -> Result<Option<WrappedRoot>, JoinError> {
    let message = pack(None, &Control::JoinKey { token: introduce(world, &request.token)? });
    let (mut last, mut is_refused) = (JoinError::NoAddress, false);
    for round in 1..=request.rounds.max(1) {
        for address in &request.via {
            let peer = Peer::at(address.as_str());
            let reply = world.net().call(peer, Class::Control, message.clone(), QUESTION_LIMIT);
            match reply.await.map(|reply| unpack_reply(&reply)) {
                Ok(Ok(ControlReply::JoinKey(key))) => return Ok(key),
                Ok(Ok(_)) => last = JoinError::Unavailable("the cluster has no leader".to_owned()),
                Ok(Err(_)) | Err(NetError::Refused(_)) => is_refused = true,
                Err(error) => last = JoinError::Unavailable(format!("{address}: {error}")),
            }
        }
        if is_refused {
            return Ok(None);
        }
        if round < request.rounds {
            world.sleep(PAUSE).await;
        }
    }
    Err(last)
}

/// Asks to join, and shows the certificate that this gives; answers who the node is to be, and what
/// it has to keep of the certificate.
pub(crate) async fn enter(
    world: &World,
    nonce: u128,
    request: &JoinRequest,
) -> Result<(Identity, Option<Vec<u8>>), JoinError> {
    let secret = introduce(world, &request.token)?;
    let joined = ask(world, nonce, secret, request).await?;
    let shown = show(world, &joined)?;
    let Joined { node, cluster, .. } = joined;
    Ok((Identity { node, cluster: Some(cluster), has_joined: true }, shown))
}

/// Makes the folder that of the node that joined. Blocks.
pub(crate) fn keep(
    world: &World,
    folder: &mut Folder,
    identity: Identity,
    shown: Option<&[u8]>,
) -> Result<(), FolderError> {
    if let Some(shown) = shown {
        let failed = |source| FolderError::disk("write", &folder.path, source);
        proof::save(world, &folder.path, shown).map_err(failed)?;
    }
    folder.write(identity)
}

/// The secret of a token. Behind it stands the SHA-256 of the cluster's authority, by which the
/// cluster is known, where it has to prove itself.
fn introduce<'a>(world: &World, token: &'a str) -> Result<&'a str, JoinError> {
    let Some(credentials) = world.net().credentials() else { return Ok(token) };
    let (secret, authority) = token.trim().split_once('.').ok_or(JoinError::Token)?;
    credentials.believe(authority.parse().map_err(|_| JoinError::Token)?);
    Ok(secret)
}

/// Shows the certificate that joining gave; what to keep of it.
fn show(world: &World, joined: &Joined) -> Result<Option<Vec<u8>>, CredentialError> {
    let Some(credentials) = world.net().credentials() else { return Ok(None) };
    let whom = Subject { cluster: joined.cluster, node: joined.node };
    credentials.show(whom, &joined.certificate, &joined.authority)?;
    Ok(credentials.save())
}

/// What joining gives.
struct Joined {
    node: NodeId,
    cluster: u128,
    certificate: Vec<u8>,
    authority: Vec<u8>,
}

/// Asks one address after the other until one has an answer.
async fn ask(
    world: &World,
    nonce: u128,
    secret: &str,
    request: &JoinRequest,
) -> Result<Joined, JoinError> {
    let public_key = world.net().credentials().map(Credentials::public_key).unwrap_or_default();
    let message = Control::Join {
        nonce,
        token: secret,
        wish: request.wish.map(|node| node.0),
        address: &request.address,
        zone: &request.zone,
        public_key: Raw(&public_key),
        release: request.release.clone(),
    };
    let message = pack(None, &message);
    let mut last = JoinError::NoAddress;
    for round in 1..=request.rounds.max(1) {
        for address in &request.via {
            match ask_one(world, address, message.clone()).await {
                Err(error @ (JoinError::Unavailable(_) | JoinError::NoMember { .. })) => {
                    last = error;
                }
                answer => return answer,
            }
        }
        if round < request.rounds {
            world.sleep(PAUSE).await;
        }
    }
    Err(last)
}

async fn ask_one(world: &World, address: &str, message: Bytes) -> Result<Joined, JoinError> {
    let reply = world.net().call(Peer::at(address), Class::Control, message, QUESTION_LIMIT).await;
    let stranger = |why: String| JoinError::NoMember { address: address.to_owned(), why };
    match reply {
        Ok(reply) => match unpack_reply(&reply) {
            Ok(ControlReply::Joined { node, cluster, certificate, authority }) => {
                Ok(Joined { node: NodeId(node), cluster, certificate, authority })
            }
            Ok(ControlReply::NotJoined(refusal)) => Err(refusal.into()),
            Ok(_) => Err(JoinError::Unavailable("the cluster has no leader".to_owned())),
            Err(error) => Err(stranger(error.to_string())),
        },
        Err(NetError::Refused(refusal)) => Err(stranger(refusal.0)),
        Err(error) => Err(JoinError::Unavailable(format!("{address}: {error}"))),
    }
}

/// What another node wants to join with, as it said it.
pub(crate) struct Asked<'a> {
    pub(crate) nonce: u128,
    pub(crate) token: &'a str,
    pub(crate) wish: Option<u64>,
    pub(crate) address: &'a str,
    pub(crate) zone: &'a str,
    pub(crate) public_key: &'a [u8],
    pub(crate) release: Release,
}

impl Group {
    /// Repeats this node's join request, and returns the result. The cluster recognizes the nonce,
    /// and adds no node. Returns `None` if the request is not recorded.
    pub(crate) async fn repeat_join(&self) -> Option<Result<(), JoinError>> {
        let (world, path) = (self.world.clone(), self.folder.lock().await.as_ref()?.path.clone());
        let bytes =
            self.world.blocking(move || read_join_record(world.disk(), &path)).await.ok()?;
        let (nonce, request) = JoinRecord::decode(&bytes)?;
        let secret = introduce(&self.world, &request.token).ok()?;
        Some(ask(&self.world, nonce, secret, &request).await.map(drop))
    }

    /// Has the cluster agree on whether a node may join.
    pub(crate) async fn take_in(self: &Arc<Self>, asked: Asked<'_>) -> ControlReply {
        let Some(cluster) = *self.cluster.borrow() else { return ControlReply::NotLeader };
        if asked.token.len() > TOKEN_MAX {
            return ControlReply::NotJoined(JoinRefusal::UnknownToken);
        }
        let secret = sha256(asked.token.as_bytes());
        if !self.may_be_let_in(asked.nonce, secret).await {
            return ControlReply::NotJoined(JoinRefusal::UnknownToken);
        }
        let enter = ClusterCommand::Enter {
            nonce: asked.nonce,
            secret,
            wish: asked.wish.map(NodeId),
            address: asked.address.to_owned(),
            zone: asked.zone.to_owned(),
            release: asked.release,
        };
        match self.agree(Command::Cluster(enter)).await {
            Ok(Ok(Answer::Joined(Ok(node)))) => {
                match self.prove_joined(Subject { cluster, node }, asked.public_key).await {
                    Ok((certificate, authority)) => {
                        ControlReply::Joined { node: node.0, cluster, certificate, authority }
                    }
                    // It asks again, with the same nonce.
                    Err(error) => {
                        tracing::warn!(
                            %node,
                            %error,
                            "cannot issue a certificate to a joining node"
                        );
                        ControlReply::Uncertain
                    }
                }
            }
            Ok(Ok(Answer::Joined(Err(refusal)))) => ControlReply::NotJoined(refusal),
            Ok(Err(Refusal::Invalid { .. })) => ControlReply::NotJoined(JoinRefusal::Malformed),
            // This node speaks for the cluster no more: it was removed while it was asked.
            Ok(_) => ControlReply::NotLeader,
            Err(_) => ControlReply::Uncertain,
        }
    }

    /// Gives the wrapped root key to the holder of a valid token, who could get it by joining.
    pub(crate) async fn join_key(&self, token: &str) -> ControlReply {
        if token.len() > TOKEN_MAX {
            return ControlReply::JoinKey(None);
        }
        if self.catch_up().await.is_err() {
            return ControlReply::NotLeader;
        }
        let (secret, wall) = (sha256(token.as_bytes()), self.world.wall());
        let read = move |tables: &dyn Engine| {
            let tables = tables.snapshot()?;
            let now = query::log_time(&*tables)?.max(wall);
            let token = table::get::<JoinTokens>(&*tables, &(secret,))?;
            let is_valid = token.is_some_and(|token| token.expires_at > now);
            let wrapped = query::keys::root(&*tables)?.map(|(_, root)| root.wrapped);
            Ok(wrapped.filter(|wrapped| is_valid && wrapped.is_external()))
        };
        let key: Result<_, TableError> = self.machine.on_tables(read).await;
        key.map_or(ControlReply::Uncertain, ControlReply::JoinKey)
    }

    /// Whether the tables may know of the token, or of the asker. Anybody who can reach the port
    /// can ask: what is sure to be refused takes no room in the log.
    async fn may_be_let_in(&self, nonce: u128, secret: Sha256) -> bool {
        let knows = move |tables: &dyn Engine| {
            let tables = tables.snapshot()?;
            let is_asker = |row: &Node| row.nonce == nonce;
            Ok(table::has::<JoinTokens>(&*tables, &(secret,))?
                || table::all::<Nodes>(&*tables, &())?.iter().any(|(_, row)| is_asker(row)))
        };
        let known: Result<bool, TableError> = self.machine.on_tables(knows).await;
        if known.unwrap_or(true) || self.catch_up().await.is_err() {
            return true;
        }
        self.machine.on_tables(knows).await.unwrap_or(true)
    }

    /// Has a command of this node agreed.
    pub(crate) async fn agree(&self, command: Command) -> Result<Outcome, ProposeError> {
        let (at, seed) = (self.world.wall(), self.world.id_seed());
        let proposal = Proposal::of_node(self.node, at, seed, command);
        self.propose_command(&proposal).await
    }
}

#[cfg(test)]
mod tests {
    use node_base::{LEVELS, Release};
    use proptest::prelude::{prop_assert_eq, proptest};

    use super::{JoinRecord, JoinRequest};

    proptest! {
        #[test]
        fn a_join_record_round_trips_without_the_secret(nonce: u128, address: String) {
            let release = Release { version: "1".to_owned(), levels: LEVELS };
            let (via, token, zone) = (vec![address.clone()], "secret.ca".to_owned(), String::new());
            let request = JoinRequest { via, token, wish: None, address, zone, release, rounds: 1 };
            let read = JoinRecord::decode(&JoinRecord::encode(nonce, &request));
            let expected = Some((nonce, JoinRequest { token: ".ca".to_owned(), ..request }));
            prop_assert_eq!(format!("{read:?}"), format!("{expected:?}"));
        }
    }
}
