//! The messages between Raft peers, and their encoding.
//!
//! postcard encodes variants by position, so new ones go at the end. The *feature level* in their
//! comments is the protocol version that all nodes must support before they are sent.
//!
//! ```text
//!  0  version u8     1
//!  1  cluster u128   zero until the sender has joined
//! 17  message        in postcard
//! ```

use bytes::{BufMut, Bytes};
use node_base::Release;
use raft_meta::outcome::JoinRefusal;
use raft_meta::table::keys::WrappedRoot;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::address::AddressVerdict;
use crate::space::SpaceLevel;
use crate::types::{LogIdRecord, VoteRecord};

const VERSION: u8 = 1;
const HEADER_LEN: usize = 17;

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum WireError {
    #[error("the message is truncated")]
    Truncated,
    #[error("the message has version {0}, but this node supports only version {VERSION}")]
    Version(u8),
    #[error("the message cannot be read by this version")]
    Unknown,
}

/// Bytes borrowed from a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Raw<'a>(pub(crate) &'a [u8]);

impl Serialize for Raw<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(self.0)
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for Raw<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        <&[u8]>::deserialize(deserializer).map(Self)
    }
}

/// The Raft RPCs.
#[derive(PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Consensus<'a> {
    Append {
        vote: VoteRecord,
        previous: Option<LogIdRecord>,
        committed: Option<LogIdRecord>,
        #[serde(borrow)]
        entries: Vec<Raw<'a>>,
    },
    Vote {
        vote: VoteRecord,
        last: Option<LogIdRecord>,
    },
    Snapshot(#[serde(borrow)] SnapshotPart<'a>),
    /// The receiver has lost this entry after acknowledging it, and must stop.
    LogRollback {
        vote: VoteRecord,
        entry: LogIdRecord,
    },
    /// A piece that also deletes rows of earlier pieces. Sent from feature level 6.
    SnapshotWithDeletions {
        #[serde(borrow)]
        part: SnapshotPart<'a>,
        #[serde(borrow)]
        deleted: Vec<Raw<'a>>,
    },
}

/// A piece of a snapshot. Pieces are sent one after the other.
#[derive(PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct SnapshotPart<'a> {
    pub(crate) vote: VoteRecord,
    /// A random id shared by all pieces of one transfer.
    pub(crate) transfer: u128,
    /// The last entry that the snapshot has.
    pub(crate) upto: u64,
    /// Counted from zero.
    pub(crate) number: u64,
    /// With ascending keys.
    #[serde(borrow)]
    pub(crate) rows: Vec<(Raw<'a>, Raw<'a>)>,
    /// The encoded applied position and membership, in the last piece only.
    #[serde(borrow)]
    pub(crate) state: Option<Raw<'a>>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum ConsensusReply {
    Appended,
    AppendedUpTo(Option<LogIdRecord>),
    Conflict,
    HigherVote(VoteRecord),
    Vote {
        vote: VoteRecord,
        granted: bool,
        last: Option<LogIdRecord>,
    },
    PieceStored,
    /// The piece is out of sequence, so the transfer must restart.
    PieceUnknown,
    /// The snapshot is installed, or this vote deposes the sender.
    SnapshotDone(VoteRecord),
    /// The sender was removed from the cluster.
    Removed,
}

/// Requests outside the Raft protocol itself.
#[derive(PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Control<'a> {
    /// Forwards encoded proposals to the leader of `term`.
    Propose {
        term: u64,
        /// A random id, by which the leader recognizes duplicates.
        message: u128,
        #[serde(borrow)]
        proposals: Vec<Raw<'a>>,
    },
    /// Asks the leader for the index that a linearizable read must wait for.
    ReadIndex,
    /// Sent by a new node to any member. The encoding never changes, so that an incompatible
    /// version can learn why it is rejected.
    Join {
        /// The same in every retry.
        nonce: u128,
        token: &'a str,
        requested_id: Option<u64>,
        address: &'a str,
        zone: &'a str,
        /// The key for the node's TLS certificate. Empty on the simulated network.
        #[serde(borrow)]
        public_key: Raw<'a>,
        release: Release,
    },
    /// Asks for the receiver's applied index.
    Probe,
    /// A long poll that returns when the leader steps down.
    Watch,
    /// Soft state for the layer above, sent to any node from feature level 2.
    Gossip(#[serde(borrow)] Raw<'a>),
    /// Asks any node for the health report of the layer above, from feature level 4.
    Report,
    /// Asks for the wrapped root key before joining. Older versions refuse it.
    JoinKey { token: &'a str },
    /// The sender is now at this address: see [`address`](crate::address).
    AnnounceAddress(&'a str),
    /// Asks for the address that the receiver advertises.
    GetAddress,
    /// Asks how much space the receiver has for metadata, from feature level 5.
    GetSpace,
    /// No quorum has space for more metadata. Sent from feature level 5.
    StopGrowth,
    /// The quorum needs the sender, whose metadata files were deleted. Sent from feature level 5.
    StopWrites,
    /// Asks whether the receiver has finished starting. Sent from feature level 7.
    IsServing,
    /// Like `ReadIndex`, with the sender's vote and its last applied entry. Sent from feature
    /// level 7.
    ReadIndexWithVote { vote: VoteRecord, applied: Option<u64> },
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum ProposeReply {
    /// The encoded outcome.
    Outcome(Vec<u8>),
    NotProposed,
    /// The command may or may not be applied.
    Uncertain,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum ControlReply {
    /// One result per proposal, in order.
    Proposed(Vec<ProposeReply>),
    ReadIndex(Option<u64>),
    /// The request had no effect.
    NotLeader,
    /// The receiver cannot serve the request yet.
    Busy,
    /// The request may or may not have had an effect.
    Uncertain,
    Joined {
        node: u64,
        cluster: u128,
        /// The certificates of the new node and of the CA. Empty on the simulated network.
        certificate: Vec<u8>,
        authority: Vec<u8>,
    },
    NotJoined(JoinRefusal),
    /// The index of the last entry applied.
    Applied(Option<u64>),
    /// The sender was removed from the cluster.
    Removed,
    /// The leader is stepping down, and the sender should start an election.
    TakeOver,
    GossipReceived,
    Report(Vec<u8>),
    /// `None` if encryption is off, or if the token is not valid.
    JoinKey(Option<WrappedRoot>),
    AddressVerdict(AddressVerdict),
    Address(Option<String>),
    Space(SpaceLevel),
    IsServing(bool),
}

pub(crate) fn pack<T: Serialize>(cluster: Option<u128>, message: &T) -> Bytes {
    let mut bytes = Vec::with_capacity(128);
    bytes.put_u8(VERSION);
    bytes.put_u128_le(cluster.unwrap_or(0));
    postcard::to_extend(message, bytes).expect("messages of this package can be encoded").into()
}

/// Returns the sender's cluster id and the message.
pub(crate) fn unpack<'a, T: Deserialize<'a>>(
    bytes: &'a [u8],
) -> Result<(Option<u128>, T), WireError> {
    match bytes.first() {
        Some(&VERSION) => {}
        Some(version) => return Err(WireError::Version(*version)),
        None => return Err(WireError::Truncated),
    }
    let (header, body) = bytes.split_at_checked(HEADER_LEN).ok_or(WireError::Truncated)?;
    let cluster = u128::from_le_bytes(header[1..].try_into().map_err(|_| WireError::Truncated)?);
    Ok((Some(cluster).filter(|cluster| *cluster != 0), decode_exact(body)?))
}

/// Rejects trailing bytes, so that a newer version's fields are never silently ignored.
fn decode_exact<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, WireError> {
    match postcard::take_from_bytes(bytes) {
        Ok((message, [])) => Ok(message),
        _ => Err(WireError::Unknown),
    }
}

/// Replies have no header.
pub(crate) fn unpack_reply<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, WireError> {
    decode_exact(bytes)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use bytes::Bytes;
    use node_base::{IncompatibleVersion, Levels, Release};
    use openraft::{CommittedLeaderId, EntryPayload};
    use proptest::collection::vec;
    use proptest::prelude::{any, prop_assert, prop_assert_eq, proptest};
    use proptest::sample::Index;
    use raft_meta::outcome::JoinRefusal;

    use super::{
        Consensus, ConsensusReply, Control, ControlReply, Raw, SnapshotPart, WireError, pack,
        unpack, unpack_reply,
    };
    use crate::batch;
    use crate::snapshot::{ApplyState, ApplyStateRecord};
    use crate::types::{
        Entry, LogId, LogIdRecord, Members, Vote, VoteRecord, decode_entry, encode, encode_entry,
    };

    fn members() -> Members {
        let addresses = (1..4).map(|node| (node, format!("node-{node}")));
        let addresses: BTreeMap<u64, String> = addresses.collect();
        Members::new(vec![[1, 2].into(), [2, 3].into()], addresses)
    }

    /// Sample messages and replies, with no empty lists.
    fn samples() -> Vec<Bytes> {
        let vote = VoteRecord::from(Vote::new(3, 4));
        let id = LogId::new(CommittedLeaderId::new(3, 4), 9);
        let at = Some(LogIdRecord::from(id));
        let batch = batch::join(&[Bytes::from_static(b"one"), Bytes::from_static(b"two")]);
        let payloads = [EntryPayload::Normal(batch), EntryPayload::Membership(members())];
        let entries = payloads.map(|payload| {
            let mut bytes = Vec::new();
            encode_entry(&Entry { log_id: id, payload }, &mut bytes);
            bytes
        });
        let entries = entries.iter().map(|entry| Raw(entry)).collect();
        let stored = openraft::StoredMembership::new(Some(id), members());
        let state = ApplyState { applied: Some(id), members: stored, commands: 7 }.encode();
        let rows = vec![(Raw(b"key"), Raw(b"value")); 3];
        let part =
            SnapshotPart { vote, transfer: 7, upto: 9, number: 1, rows, state: Some(Raw(&state)) };
        let join = Control::Join {
            nonce: 5,
            token: "token",
            requested_id: Some(2),
            address: "node-2",
            zone: "z",
            public_key: Raw(&[7; 32]),
            release: Release { version: "9".to_owned(), levels: Levels { oldest: 1, newest: 2 } },
        };
        let joined = ControlReply::Joined {
            node: 2,
            cluster: 7,
            certificate: vec![1; 40],
            authority: vec![2; 40],
        };
        vec![
            pack(Some(7), &Consensus::Append { vote, previous: at, committed: at, entries }),
            pack(Some(7), &Consensus::Vote { vote, last: at }),
            pack(Some(7), &Consensus::Snapshot(part)),
            pack(
                Some(7),
                &Control::Propose { term: 3, message: 8, proposals: vec![Raw(b"command"); 2] },
            ),
            pack(None, &join),
            Bytes::from(encode(&ConsensusReply::Vote { vote, granted: true, last: at })),
            Bytes::from(encode(&joined)),
            Bytes::from(encode(&ControlReply::NotJoined(JoinRefusal::UnknownToken))),
        ]
    }

    /// Decodes bytes as a node would, and returns the size of the decoded payload.
    fn decode(bytes: &[u8]) -> usize {
        let _ = unpack::<Control<'_>>(bytes);
        let _ = unpack_reply::<ControlReply>(bytes);
        let _ = unpack_reply::<ConsensusReply>(bytes);
        match unpack::<Consensus<'_>>(bytes) {
            Ok((_, Consensus::Append { entries, .. })) => {
                for entry in &entries {
                    let entry = decode_entry(Bytes::copy_from_slice(entry.0));
                    if let Ok(Entry { payload: EntryPayload::Normal(batch), .. }) = entry {
                        let _ = batch::split(batch);
                    }
                }
                entries.iter().map(|entry| entry.0.len() + 1).sum()
            }
            Ok((_, Consensus::Snapshot(part))) => {
                let state =
                    part.state.map(|state| postcard::from_bytes::<ApplyStateRecord>(state.0));
                if let Some(Ok(record)) = state {
                    let _ = ApplyState::from(record).meta();
                }
                part.rows.iter().map(|(key, value)| key.0.len() + value.0.len() + 2).sum()
            }
            _ => 0,
        }
    }

    proptest! {
        #[test]
        fn messages_round_trip(
            cluster in 1..u128::MAX, term: u64, rows: Vec<(Vec<u8>, Vec<u8>)>,
        ) {
            let vote = VoteRecord::from(Vote::new(term, 4));
            let rows: Vec<_> = rows.iter().map(|(key, value)| (Raw(key), Raw(value))).collect();
            let entries = rows.iter().map(|(key, _)| *key).collect();
            let (transfer, upto, number, state) = (7, 9, 1, Some(Raw(b"n")));
            let deleted = rows.iter().map(|(_, value)| *value).collect();
            let part = || SnapshotPart { vote, transfer, upto, number, rows: rows.clone(), state };
            for message in [
                Consensus::Append { vote, previous: None, committed: None, entries },
                Consensus::Snapshot(part()),
                Consensus::SnapshotWithDeletions { part: part(), deleted },
            ] {
                let bytes = pack(Some(cluster), &message);
                prop_assert_eq!(unpack(&bytes), Ok((Some(cluster), message)));
            }
        }

        #[test]
        fn arbitrary_bytes_do_not_panic(bytes: Vec<u8>) {
            decode(&bytes);
            decode(&[&[1; 17], bytes.as_slice()].concat());
        }

        #[test]
        fn damaged_messages_neither_panic_nor_expand(
            which: Index,
            changes in vec(any::<(Index, u8)>(), 1..5),
            end in proptest::option::weighted(0.2, any::<Index>()),
        ) {
            let mut bytes = which.get(&samples()).to_vec();
            for (at, value) in changes {
                let at = at.index(bytes.len());
                bytes[at] = value;
            }
            bytes.truncate(end.map_or(bytes.len(), |end| end.index(bytes.len())));
            prop_assert!(decode(&bytes) <= bytes.len());
        }
    }

    #[test]
    fn messages_of_another_version_are_rejected_with_a_reason() {
        let bytes = pack(None, &Control::ReadIndex).to_vec();
        assert_eq!(unpack(&bytes), Ok((None, Control::ReadIndex)));
        let error = |bytes: &[u8]| unpack::<Control<'_>>(bytes).expect_err("refused").to_string();
        let (mut later, mut kind) = (bytes.clone(), bytes.clone());
        later[0] += 1;
        kind[17] = 100;
        let longer = [&bytes[..], &[0]].concat();
        assert_eq!(
            [error(&later), error(&later[..1]), error(&kind), error(&longer), error(&bytes[..9])],
            [
                "the message has version 2, but this node supports only version 1",
                "the message has version 2, but this node supports only version 1",
                "the message cannot be read by this version",
                "the message cannot be read by this version",
                "the message is truncated",
            ]
        );
        let reply = unpack_reply::<ControlReply>(&[100]);
        assert_eq!(reply, Err(WireError::Unknown));
    }

    /// Every version must be able to decode why its join is rejected.
    #[test]
    fn the_join_encoding_is_stable() {
        let join = Control::Join {
            nonce: 5,
            token: "t",
            requested_id: Some(2),
            address: "a:1",
            zone: "z",
            public_key: Raw(b"k"),
            release: Release { version: "9".to_owned(), levels: Levels { oldest: 1, newest: 300 } },
        };
        let expected = b"\x02\x05\x01t\x01\x02\x03a:1\x01z\x01k\x019\x01\xac\x02";
        assert_eq!(pack(None, &join)[17..], *expected);
        let cases = [
            (IncompatibleVersion::TooOld { level: 2, newest: 1 }, [6, 6, 0, 2, 1]),
            (IncompatibleVersion::TooNew { level: 2, oldest: 3 }, [6, 6, 1, 2, 3]),
        ];
        for (level_error, encoded) in cases {
            let refused = ControlReply::NotJoined(JoinRefusal::IncompatibleVersion(level_error));
            assert_eq!(unpack_reply(&encoded), Ok(refused));
        }
    }
}
