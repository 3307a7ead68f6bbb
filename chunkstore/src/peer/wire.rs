//! The wire format of shard requests and replies between nodes.
//!
//! ```text
//!  0   1  version, 1
//!  1  16  cluster id
//! 17   4  length of the request or reply
//! 21      the request or reply, serialized with postcard
//!         shards, each its header of 96 bytes and then its bytes
//! ```
//!
//! Numbers are little-endian. Missing or trailing bytes invalidate the entire message. The format
//! is released: variants are only appended, and are sent only once the *feature level* (the
//! protocol version that all nodes support) allows them.

use bytes::{BufMut, Bytes, BytesMut};
use chunkstore_core::shard::{ChunkKey, HEADER_LEN, HeaderError, ShardHeader};
use node_base::{DriveId, Generation, NodeId, Sha256, TenantId, Timestamp};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::store::report::NodeReport;
use crate::store::summary::StorageSummary;

const VERSION: u8 = 1;
const FRAME_LEN: usize = 21;
const HEAD_MAX: usize = 1 << 20;
/// Shards of at least this size are sent without being copied.
const PIECE_MIN: usize = 16 << 10;
/// Limits of one message.
pub(crate) const KEYS_MAX: usize = 1_024;
pub(crate) const SHARDS_MAX: usize = 4_096;
const CHUNK_SHARDS_MAX: usize = 255;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum WireError {
    #[error("the message is truncated")]
    Truncated,
    #[error("the message has version {0}, but this node supports only version 1")]
    Version(u8),
    #[error("the message is from another cluster")]
    OtherCluster,
    #[error("the message header is invalid")]
    InvalidHeader,
    #[error("the request exceeds the limits of the shard protocol")]
    OverLimit,
    #[error(transparent)]
    Shard(#[from] HeaderError),
}

/// The serialized form of a [`ChunkKey`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct WireKey {
    tenant: TenantId,
    hash: Sha256,
    generation: u64,
}

impl From<ChunkKey> for WireKey {
    fn from(key: ChunkKey) -> Self {
        Self { tenant: key.tenant, hash: key.hash, generation: key.generation.0 }
    }
}

impl From<WireKey> for ChunkKey {
    fn from(key: WireKey) -> Self {
        Self { tenant: key.tenant, hash: key.hash, generation: Generation(key.generation) }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    /// Store each attached shard durably on its drive. `needs_scan` asks the receiver to scan for
    /// missing and misplaced shards.
    Put { drives: Vec<DriveId>, needs_scan: bool },
    /// Return up to `count` shards of a chunk, except those in `skip`. With `check`, verify them.
    Get { key: WireKey, skip: Vec<u8>, count: u8, check: bool },
    /// List the shards of these chunks.
    Find { keys: Vec<WireKey> },
    /// Confirm that a shard is intact, durable and staying, so that the sender can drop its copy.
    Confirm { key: WireKey, index: u8, drive: DriveId },
    /// Delete these chunks permanently.
    Purge { keys: Vec<WireKey> },
    /// Return the node's storage statistics.
    Summary,
    /// Mark these chunks as deleted at this time. They stay readable until they are purged.
    Trash { keys: Vec<WireKey>, at: Timestamp },
    /// Return unverified shards of several chunks, as many as fit one [`Reply::Get`].
    GetMany { wanted: Vec<WantedShards> },
    /// Describe each drive, and the chunks that tolerate the fewest failures while these nodes are
    /// down.
    Report { down: Vec<NodeId> },
    /// [`Request::Confirm`] for several shards, each with its chunk, index and drive.
    ConfirmMany { shards: Vec<(WireKey, u8, DriveId)> },
    /// Count the chunks that only the node's failure domain holds. Needs feature level 7.
    CountSingleCopies,
}

/// Up to `count` shards of a chunk, other than those with an index in `skip`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct WantedShards {
    pub(crate) key: WireKey,
    pub(crate) skip: Vec<u8>,
    pub(crate) count: u8,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum PutStatus {
    Durable,
    Full,
    Failed,
    ChecksumMismatch,
    NoSuchDrive,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct ShardInfo {
    pub(crate) index: u8,
    pub(crate) drive: DriveId,
    pub(crate) is_intact: bool,
    pub(crate) is_trashed: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Reply {
    /// One status per shard sent.
    Put(Vec<PutStatus>),
    /// The shards are attached.
    Get,
    /// One list per requested chunk.
    Find(Vec<Vec<ShardInfo>>),
    Confirm(bool),
    Purge(bool),
    Summary(StorageSummary),
    Trash(bool),
    Report(NodeReport),
    /// One answer per requested shard.
    ConfirmMany(Vec<bool>),
    SingleCopies(u64),
}

pub(crate) type Shard = (ShardHeader, Bytes);

/// Encodes a message as consecutive buffers, so that large shards are not copied.
pub(crate) fn encode(cluster: u128, head: &impl Serialize, shards: &[Shard]) -> Vec<Bytes> {
    let head = postcard::to_stdvec(head).expect("messages are serializable");
    let is_copied = |body: &Bytes| body.len() < PIECE_MIN;
    let copied = shards.iter().map(|(_, body)| body).filter(|body| is_copied(body));
    let copied = copied.map(Bytes::len).sum::<usize>() + shards.len() * HEADER_LEN;
    let mut bytes = BytesMut::with_capacity(FRAME_LEN + head.len() + copied);
    let mut pieces = Vec::new();
    bytes.put_u8(VERSION);
    bytes.put_u128_le(cluster);
    // The length fits, because every list in a message is bounded.
    bytes.put_u32_le(head.len() as u32);
    bytes.put_slice(&head);
    for (header, body) in shards {
        bytes.put_slice(&header.encode());
        if is_copied(body) {
            bytes.put_slice(body);
        } else {
            pieces.extend([bytes.split().freeze(), body.clone()]);
        }
    }
    pieces.push(bytes.freeze());
    pieces
}

fn decode<T: DeserializeOwned>(
    cluster: u128,
    mut message: Bytes,
) -> Result<(T, Vec<Shard>), WireError> {
    let frame: [u8; FRAME_LEN] = match message.first_chunk() {
        Some(frame) => *frame,
        None => return Err(message.first().map_or(WireError::Truncated, |v| version(*v))),
    };
    if frame[0] != VERSION {
        return Err(version(frame[0]));
    }
    if frame[1..17] != cluster.to_le_bytes() {
        return Err(WireError::OtherCluster);
    }
    let head_len = u32::from_le_bytes([frame[17], frame[18], frame[19], frame[20]]) as usize;
    let mut rest = message.split_off(FRAME_LEN);
    if head_len > HEAD_MAX || head_len > rest.len() {
        return Err(WireError::Truncated);
    }
    let head = rest.split_to(head_len);
    let (head, left) = postcard::take_from_bytes(&head).map_err(|_| WireError::InvalidHeader)?;
    if !left.is_empty() {
        return Err(WireError::InvalidHeader);
    }
    let mut shards = Vec::new();
    while !rest.is_empty() {
        if rest.len() < HEADER_LEN || shards.len() == SHARDS_MAX {
            return Err(WireError::Truncated);
        }
        let header = ShardHeader::decode(&rest.split_to(HEADER_LEN))?;
        let len = header.shape.shard_len();
        if rest.len() < len {
            return Err(WireError::Truncated);
        }
        shards.push((header, rest.split_to(len)));
    }
    Ok((head, shards))
}

const fn version(version: u8) -> WireError {
    if version == VERSION { WireError::Truncated } else { WireError::Version(version) }
}

pub(crate) fn decode_request(
    cluster: u128,
    message: Bytes,
) -> Result<(Request, Vec<Shard>), WireError> {
    let (request, shards) = decode(cluster, message)?;
    let (is_bounded, expected) = match &request {
        Request::Put { drives, .. } => (drives.len() <= SHARDS_MAX, drives.len()),
        Request::Get { skip, .. } => (skip.len() <= CHUNK_SHARDS_MAX, 0),
        Request::Find { keys } | Request::Purge { keys } | Request::Trash { keys, .. } => {
            (keys.len() <= KEYS_MAX, 0)
        }
        Request::GetMany { wanted } => {
            let are_short = wanted.iter().all(|one| one.skip.len() <= CHUNK_SHARDS_MAX);
            (wanted.len() <= KEYS_MAX && are_short, 0)
        }
        Request::Report { down } => (down.len() <= KEYS_MAX, 0),
        Request::ConfirmMany { shards } => (shards.len() <= KEYS_MAX, 0),
        Request::Confirm { .. } | Request::Summary | Request::CountSingleCopies => (true, 0),
    };
    match is_bounded && shards.len() == expected {
        true => Ok((request, shards)),
        false => Err(WireError::OverLimit),
    }
}

/// Decodes a reply, and checks that it matches the request `to`.
pub(crate) fn decode_reply(
    cluster: u128,
    to: &Request,
    message: Bytes,
) -> Result<(Reply, Vec<Shard>), WireError> {
    let (reply, shards) = decode(cluster, message)?;
    let fits = match (to, &reply) {
        (Request::Put { drives, .. }, Reply::Put(statuses)) => statuses.len() == drives.len(),
        (Request::Find { keys }, Reply::Find(found)) => {
            found.len() == keys.len() && found.iter().all(|found| found.len() <= SHARDS_MAX)
        }
        (Request::Get { count, .. }, Reply::Get) => shards.len() <= usize::from(*count),
        (Request::GetMany { wanted }, Reply::Get) => {
            shards.len() <= wanted.iter().map(|one| usize::from(one.count)).sum::<usize>()
        }
        (Request::ConfirmMany { shards }, Reply::ConfirmMany(each)) => each.len() == shards.len(),
        (Request::Confirm { .. }, Reply::Confirm(_))
        | (Request::Purge { .. }, Reply::Purge(_))
        | (Request::Report { .. }, Reply::Report(_))
        | (Request::Summary, Reply::Summary(_))
        | (Request::CountSingleCopies, Reply::SingleCopies(_))
        | (Request::Trash { .. }, Reply::Trash(_)) => true,
        _ => false,
    };
    let is_bare = matches!(reply, Reply::Get) || shards.is_empty();
    if fits && is_bare { Ok((reply, shards)) } else { Err(WireError::OverLimit) }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use chunkstore_core::compress::Compression;
    use chunkstore_core::shard::{ChunkKey, HEADER_LEN, ShardHeader, checksum};
    use chunkstore_core::stripe::Shape;
    use node_base::{DriveId, Generation, Profile, TenantId, Timestamp, sha256};
    use proptest::collection::vec;
    use proptest::prelude::{any, prop_assert_eq, proptest};
    use serde::Serialize;

    use super::{
        KEYS_MAX, PutStatus, Reply, Request, Shard, ShardInfo, StorageSummary, WantedShards,
        WireError,
    };
    use super::{decode_reply, decode_request};

    const CLUSTER: u128 = 7;

    fn encode(cluster: u128, head: &impl Serialize, shards: &[Shard]) -> Bytes {
        super::encode(cluster, head, shards).concat().into()
    }

    fn key() -> ChunkKey {
        ChunkKey { tenant: TenantId::from(3), hash: sha256(b"plain"), generation: Generation(5) }
    }

    fn shard(index: u8) -> Shard {
        let body = Bytes::from(vec![index; 300]);
        let header = ShardHeader {
            is_encrypted: false,
            key: key(),
            shape: Shape::new(Profile { data: 2, parity: 1 }, 300),
            compression: Compression::Plain,
            index,
            plain_len: 300,
            checksum: checksum(&body),
        };
        (header, body)
    }

    fn requests() -> Vec<(Request, Vec<Shard>)> {
        let (key, drive) = (key().into(), DriveId(9));
        vec![
            (
                Request::Put { drives: vec![drive, DriveId(8)], needs_scan: true },
                vec![shard(0), shard(1)],
            ),
            (Request::Get { key, skip: vec![1, 2], count: 2, check: false }, vec![]),
            (Request::Find { keys: vec![key] }, vec![]),
            (Request::Confirm { key, index: 3, drive }, vec![]),
            (Request::Purge { keys: vec![key; 2] }, vec![]),
            (Request::Summary, vec![]),
            (Request::Trash { keys: vec![key], at: Timestamp::from_millis(5) }, vec![]),
        ]
    }

    fn replies() -> Vec<(Reply, Vec<Shard>)> {
        let found = ShardInfo { index: 1, drive: DriveId(9), is_intact: true, is_trashed: false };
        vec![
            (Reply::Put(vec![PutStatus::Durable, PutStatus::Full]), vec![]),
            (Reply::Get, vec![shard(0)]),
            (Reply::Find(vec![vec![found]]), vec![]),
            (Reply::Confirm(true), vec![]),
            (Reply::Purge(false), vec![]),
            (
                Reply::Summary(StorageSummary {
                    drives: 2,
                    settled_epoch: Some(4),
                    ..StorageSummary::default()
                }),
                vec![],
            ),
            (Reply::Trash(true), vec![]),
        ]
    }

    #[test]
    fn messages_round_trip_and_wrong_lengths_are_rejected() {
        for ((sent, shards), (response, returned)) in requests().into_iter().zip(replies()) {
            let bytes = encode(CLUSTER, &sent, &shards);
            assert_eq!(decode_request(CLUSTER, bytes.clone()), Ok((sent.clone(), shards)));
            for end in 0..bytes.len() {
                assert!(decode_request(CLUSTER, bytes.slice(..end)).is_err(), "{sent:?} {end}");
            }
            let longer = Bytes::from([&bytes[..], &[0]].concat());
            assert!(decode_request(CLUSTER, longer).is_err());
            let bytes = encode(CLUSTER, &response, &returned);
            assert_eq!(decode_reply(CLUSTER, &sent, bytes), Ok((response, returned)));
        }
    }

    #[test]
    fn a_reply_of_the_wrong_kind_is_rejected() {
        for (at, (sent, _)) in requests().into_iter().enumerate() {
            for (other, (response, returned)) in replies().into_iter().enumerate() {
                let decoded = decode_reply(CLUSTER, &sent, encode(CLUSTER, &response, &returned));
                assert_eq!(decoded.is_ok(), at == other, "{sent:?} {response:?}");
            }
        }
    }

    #[test]
    fn foreign_newer_and_oversized_messages_are_rejected() {
        let (sent, shards) = requests().swap_remove(0);
        let error_of =
            |bytes: Bytes| decode_request(CLUSTER, bytes).expect_err("refused").to_string();
        let mut later = encode(CLUSTER, &sent, &shards).to_vec();
        later[0] = 2;
        let mut torn = encode(CLUSTER, &sent, &shards).to_vec();
        let at = torn.len() - 2 * (HEADER_LEN + 300);
        torn[at] ^= 1;
        let key = key().into();
        let many = Request::Find { keys: vec![key; KEYS_MAX + 1] };
        assert_eq!(
            [
                error_of(encode(8, &sent, &shards)),
                error_of(Bytes::from(later)),
                error_of(Bytes::from_static(&[2])),
                error_of(Bytes::new()),
                error_of(Bytes::from(torn)),
                error_of(encode(CLUSTER, &many, &[])),
                error_of(encode(CLUSTER, &sent, &shards[..1])),
            ],
            [
                "the message is from another cluster",
                "the message has version 2, but this node supports only version 1",
                "the message has version 2, but this node supports only version 1",
                "the message is truncated",
                "a shard header is 96 bytes and starts with SDsh",
                "the request exceeds the limits of the shard protocol",
                "the request exceeds the limits of the shard protocol",
            ]
        );
        assert_eq!(WireError::InvalidHeader.to_string(), "the message header is invalid");
    }

    /// Different releases talk to each other during an upgrade, so the encoding must not change.
    #[test]
    fn golden_messages() {
        let mut all = Vec::new();
        for (sent, shards) in requests() {
            all.extend_from_slice(&encode(CLUSTER, &sent, &shards));
        }
        for (response, shards) in replies() {
            all.extend_from_slice(&encode(CLUSTER, &response, &shards));
        }
        assert_eq!(blake3::hash(&all).to_hex()[..32], *"ccc7faac4ed4c15e1f3c1875d8ee7723");
    }

    proptest! {
        #[test]
        fn a_batched_read_round_trips_within_its_limits(
            chunks in proptest::sample::select(&[0, 1, 2, KEYS_MAX, KEYS_MAX + 1][..]),
            skipped in proptest::sample::select(&[0_usize, 3, 256][..]),
        ) {
            // Long lists of both kinds together would only be slow.
            let skipped = if chunks > 2 { 0 } else { skipped };
            let one = WantedShards { key: key().into(), skip: vec![1; skipped], count: 1 };
            let sent = Request::GetMany { wanted: vec![one; chunks] };
            let is_valid = chunks == 0 || (chunks <= KEYS_MAX && skipped < 256);
            let expected = is_valid.then(|| (sent.clone(), Vec::new()));
            prop_assert_eq!(decode_request(CLUSTER, encode(CLUSTER, &sent, &[])).ok(), expected);
            let two = encode(CLUSTER, &Reply::Get, &[shard(0), shard(1)]);
            prop_assert_eq!(decode_reply(CLUSTER, &sent, two).is_ok(), chunks >= 2);
        }

        #[test]
        fn a_batched_confirmation_round_trips_within_its_limits(
            count in proptest::sample::select(&[0, 1, 2, KEYS_MAX, KEYS_MAX + 1][..]), index: u8,
        ) {
            let shards = vec![(key().into(), index, DriveId(9)); count];
            let sent = Request::ConfirmMany { shards };
            let expected = (count <= KEYS_MAX).then(|| (sent.clone(), Vec::new()));
            prop_assert_eq!(decode_request(CLUSTER, encode(CLUSTER, &sent, &[])).ok(), expected);
            let two = encode(CLUSTER, &Reply::ConfirmMany(vec![true, false]), &[]);
            prop_assert_eq!(decode_reply(CLUSTER, &sent, two).is_ok(), count == 2);
        }

        #[test]
        fn arbitrary_bytes_do_not_panic(
            noise in vec(any::<u8>(), 0..300), which in 0..6_usize, at: usize, value: u8,
        ) {
            let _ = decode_request(CLUSTER, Bytes::from(noise.clone()));
            let mut framed = encode(CLUSTER, &(), &[]).to_vec();
            framed[17] = noise.len() as u8;
            framed.extend_from_slice(&noise);
            let _ = decode_request(CLUSTER, Bytes::from(framed));
            let (sent, shards) = requests().swap_remove(which);
            let mut bytes = encode(CLUSTER, &sent, &shards).to_vec();
            let at = at % bytes.len();
            bytes[at] = value;
            if let Ok(read) = decode_request(CLUSTER, Bytes::from(bytes)) {
                let again = encode(CLUSTER, &read.0, &read.1);
                prop_assert_eq!(decode_request(CLUSTER, again), Ok(read));
            }
        }
    }
}
