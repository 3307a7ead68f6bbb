//! Messages between the nodes of a group, as bytes.
//!
//! ```text
//!  0  version u8     1
//!  1  cluster u128   zero while the sender is of none
//! 17  message        in postcard
//! ```

use bytes::{BufMut, Bytes, BytesMut};
use node_base::Release;
use raft_meta::outcome::JoinRefusal;
use raft_meta::table::keys::WrappedRoot;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::address::AddressVerdict;
use crate::space::SpaceLevel;
use crate::types::{LogIdShape, VoteShape};

const VERSION: u8 = 1;
const HEAD: usize = 17;

/// Why bytes are no message that this node takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum WireError {
    #[error("the message is truncated")]
    Short,
    #[error("the message has version {0}, but this node supports only version {VERSION}")]
    Version(u8),
    #[error("the message cannot be read by this version")]
    Unknown,
}

/// Bytes inside a message, taken from it without a copy.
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

/// What nodes ask one another in [`node_world::Class::Consensus`].
#[derive(PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Consensus<'a> {
    Append {
        vote: VoteShape,
        previous: Option<LogIdShape>,
        committed: Option<LogIdShape>,
        #[serde(borrow)]
        entries: Vec<Raw<'a>>,
    },
    Vote {
        vote: VoteShape,
        last: Option<LogIdShape>,
    },
    Snapshot(#[serde(borrow)] SnapshotPart<'a>),
    /// Says to a node that it has acknowledged this entry and lacks it: see
    /// [`older`](crate::older).
    Lacking {
        vote: VoteShape,
        entry: LogIdShape,
    },
}

/// A piece of a snapshot. Pieces are sent one after the other.
#[derive(PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct SnapshotPart<'a> {
    pub(crate) vote: VoteShape,
    /// Which sending of a snapshot it belongs to.
    pub(crate) transfer: u128,
    /// The last entry that the snapshot has.
    pub(crate) upto: u64,
    /// Counted from zero.
    pub(crate) number: u64,
    #[serde(borrow)]
    pub(crate) rows: Vec<(Raw<'a>, Raw<'a>)>,
    /// The note, with the last piece.
    #[serde(borrow)]
    pub(crate) note: Option<Raw<'a>>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum ConsensusReply {
    Appended,
    /// Only up to this entry.
    AppendedUpTo(Option<LogIdShape>),
    Conflict,
    HigherVote(VoteShape),
    Vote {
        vote: VoteShape,
        granted: bool,
        last: Option<LogIdShape>,
    },
    /// The piece is taken.
    PieceTaken,
    /// The piece does not follow what was taken: begin again.
    PieceUnknown,
    /// The snapshot is installed, or the sender no longer leads.
    SnapshotTaken(VoteShape),
    /// The sender was removed from the cluster.
    Removed,
}

/// What nodes ask the leader in [`node_world::Class::Control`].
#[derive(PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Control<'a> {
    /// Propose encoded proposals, as the leader of this term.
    Propose {
        term: u64,
        /// The same in each copy that the network makes of the message, and in no other message.
        message: u128,
        #[serde(borrow)]
        proposals: Vec<Raw<'a>>,
    },
    /// Up to where must be applied what a read shows that begins now?
    ReadIndex,
    /// A node that is of no cluster yet asks any that is of one to be taken in. This stays as it is
    /// in all versions, so that one which cannot take part is told so.
    Join {
        /// The same whenever this node asks.
        nonce: u128,
        token: &'a str,
        /// The number that it would have.
        wish: Option<u64>,
        address: &'a str,
        zone: &'a str,
        /// What it will prove itself with, where that is asked.
        #[serde(borrow)]
        public_key: Raw<'a>,
        release: Release,
    },
    /// How far are you?
    Probe,
    /// Answered when the leader stops to lead; until then the connection tells that it is there.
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
}

/// What came of a proposal.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Told {
    /// The encoded outcome.
    Outcome(Vec<u8>),
    /// Nothing happened: this node does not lead.
    Nothing,
    /// Whether it happened is not known.
    Uncertain,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum ControlReply {
    /// What came of each proposal, in their order.
    Proposed(Vec<Told>),
    ReadIndex(Option<u64>),
    /// This node does not lead; nothing happened.
    NotLeader,
    /// This node has too much to do; nothing happened.
    Busy,
    /// Whether it happened is not known.
    Uncertain,
    /// Its number, and the cluster's.
    Joined {
        node: u64,
        cluster: u128,
        /// Its certificate, and the authority's; empty where nobody asks for proof.
        certificate: Vec<u8>,
        authority: Vec<u8>,
    },
    NotJoined(JoinRefusal),
    /// The index of the last entry applied.
    Applied(Option<u64>),
    /// The sender was removed from the cluster.
    Removed,
    /// The leader stops: the sender should lead now.
    TakeOver,
    GossipReceived,
    Report(Vec<u8>),
    /// `None` if encryption is off, or if the token is not valid.
    JoinKey(Option<WrappedRoot>),
    AddressVerdict(AddressVerdict),
    Address(Option<String>),
    Space(SpaceLevel),
}

/// A whole message.
pub(crate) fn pack<T: Serialize>(cluster: Option<u128>, message: &T) -> Bytes {
    let mut bytes = BytesMut::new();
    bytes.put_u8(VERSION);
    bytes.put_u128_le(cluster.unwrap_or(0));
    postcard::to_extend(message, bytes).expect("messages of this package can be encoded").freeze()
}

/// The cluster a message is of, and the message itself.
pub(crate) fn unpack<'a, T: Deserialize<'a>>(
    bytes: &'a [u8],
) -> Result<(Option<u128>, T), WireError> {
    match bytes.first() {
        Some(&VERSION) => {}
        Some(version) => return Err(WireError::Version(*version)),
        None => return Err(WireError::Short),
    }
    let (head, body) = bytes.split_at_checked(HEAD).ok_or(WireError::Short)?;
    let cluster = u128::from_le_bytes(head[1..].try_into().map_err(|_| WireError::Short)?);
    Ok((Some(cluster).filter(|cluster| *cluster != 0), whole(body)?))
}

/// A message and nothing behind it: what another version adds is not passed over in silence.
fn whole<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, WireError> {
    match postcard::take_from_bytes(bytes) {
        Ok((message, [])) => Ok(message),
        _ => Err(WireError::Unknown),
    }
}

/// A reply, which has no head: it answers a message of the same cluster.
pub(crate) fn unpack_reply<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, WireError> {
    whole(bytes)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use bytes::Bytes;
    use node_base::{Levels, Misfit, Release};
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
    use crate::snapshot::{Note, NoteShape};
    use crate::types::{
        Entry, LogId, LogIdShape, Members, Vote, VoteShape, decode_entry, encode, encode_entry,
    };

    fn members() -> Members {
        let addresses = (1..4).map(|node| (node, format!("node-{node}")));
        let addresses: BTreeMap<u64, String> = addresses.collect();
        Members::new(vec![[1, 2].into(), [2, 3].into()], addresses)
    }

    /// Messages and replies of all kinds, with something in each list.
    fn all() -> Vec<Bytes> {
        let vote = VoteShape::from(Vote::new(3, 4));
        let id = LogId::new(CommittedLeaderId::new(3, 4), 9);
        let at = Some(LogIdShape::from(id));
        let batch = batch::join(&[Bytes::from_static(b"one"), Bytes::from_static(b"two")]);
        let payloads = [EntryPayload::Normal(batch), EntryPayload::Membership(members())];
        let entries = payloads.map(|payload| {
            let mut bytes = Vec::new();
            encode_entry(&Entry { log_id: id, payload }, &mut bytes);
            bytes
        });
        let entries = entries.iter().map(|entry| Raw(entry)).collect();
        let stored = openraft::StoredMembership::new(Some(id), members());
        let note = Note { applied: Some(id), members: stored, commands: 7 }.encode();
        let rows = vec![(Raw(b"key"), Raw(b"value")); 3];
        let part =
            SnapshotPart { vote, transfer: 7, upto: 9, number: 1, rows, note: Some(Raw(&note)) };
        let join = Control::Join {
            nonce: 5,
            token: "token",
            wish: Some(2),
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

    /// Reads bytes as a node does, up to where openraft or the tables are told; how many bytes of
    /// them there are then.
    fn take(bytes: &[u8]) -> usize {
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
                let note = part.note.map(|note| postcard::from_bytes::<NoteShape>(note.0));
                if let Some(Ok(shape)) = note {
                    let _ = Note::from(shape).meta();
                }
                part.rows.iter().map(|(key, value)| key.0.len() + value.0.len() + 2).sum()
            }
            _ => 0,
        }
    }

    proptest! {
        #[test]
        fn messages_lead_back(
            cluster in 1..u128::MAX, term: u64, rows: Vec<(Vec<u8>, Vec<u8>)>,
        ) {
            let vote = VoteShape::from(Vote::new(term, 4));
            let rows: Vec<_> = rows.iter().map(|(key, value)| (Raw(key), Raw(value))).collect();
            let entries = rows.iter().map(|(key, _)| *key).collect();
            let (transfer, upto, number, note) = (7, 9, 1, Some(Raw(b"n")));
            let part = SnapshotPart { vote, transfer, upto, number, rows, note };
            for message in [
                Consensus::Append { vote, previous: None, committed: None, entries },
                Consensus::Snapshot(part),
            ] {
                let bytes = pack(Some(cluster), &message);
                prop_assert_eq!(unpack(&bytes), Ok((Some(cluster), message)));
            }
        }

        #[test]
        fn any_bytes_are_answered(bytes: Vec<u8>) {
            take(&bytes);
            take(&[&[1; 17], bytes.as_slice()].concat());
        }

        #[test]
        fn damaged_messages_are_answered_and_hold_no_more_than_they_brought(
            which: Index,
            changes in vec(any::<(Index, u8)>(), 1..5),
            end in proptest::option::weighted(0.2, any::<Index>()),
        ) {
            let mut bytes = which.get(&all()).to_vec();
            for (at, value) in changes {
                let at = at.index(bytes.len());
                bytes[at] = value;
            }
            bytes.truncate(end.map_or(bytes.len(), |end| end.index(bytes.len())));
            prop_assert!(take(&bytes) <= bytes.len());
        }
    }

    #[test]
    fn what_another_version_says_is_refused_with_a_sentence() {
        let bytes = pack(None, &Control::ReadIndex).to_vec();
        assert_eq!(unpack(&bytes), Ok((None, Control::ReadIndex)));
        let told = |bytes: &[u8]| unpack::<Control<'_>>(bytes).expect_err("refused").to_string();
        let (mut later, mut kind) = (bytes.clone(), bytes.clone());
        later[0] += 1;
        kind[17] = 100;
        let longer = [&bytes[..], &[0]].concat();
        assert_eq!(
            [told(&later), told(&later[..1]), told(&kind), told(&longer), told(&bytes[..9])],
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

    /// Who cannot take part has to understand that it is told so, whatever the versions.
    #[test]
    fn golden_words_at_joining() {
        let join = Control::Join {
            nonce: 5,
            token: "t",
            wish: Some(2),
            address: "a:1",
            zone: "z",
            public_key: Raw(b"k"),
            release: Release { version: "9".to_owned(), levels: Levels { oldest: 1, newest: 300 } },
        };
        let asked = b"\x02\x05\x01t\x01\x02\x03a:1\x01z\x01k\x019\x01\xac\x02";
        assert_eq!(pack(None, &join)[17..], *asked);
        let misfits = [
            (Misfit::TooOld { level: 2, newest: 1 }, [6, 6, 0, 2, 1]),
            (Misfit::TooNew { level: 2, oldest: 3 }, [6, 6, 1, 2, 3]),
        ];
        for (misfit, told) in misfits {
            let refused = ControlReply::NotJoined(JoinRefusal::Misfit(misfit));
            assert_eq!(unpack_reply(&told), Ok(refused));
        }
    }
}
