//! What can go wrong with each operation.

use std::io;

use chunkstore_core::codec::CodecError;
use chunkstore_core::payload::InvalidFrame;
use node_base::Sha256;

use crate::keys::KeyError;

/// Why a chunk was not stored. Nothing of it counts as stored then; orphaned shards are collected.
#[derive(Debug, thiserror::Error)]
pub enum PutError {
    #[error("a chunk has 1 to 8388608 bytes, not {size}")]
    Size { size: usize },
    #[error("the chunk's SHA-256 is {actual}, not {expected}")]
    Checksum { expected: Sha256, actual: Sha256 },
    #[error(transparent)]
    Frame(#[from] InvalidFrame),
    #[error("the drives are full")]
    Full,
    #[error("only {durable} drives stored the chunk, which is too few")]
    /// Places are nodes, where several have drives, else drives.
    NotDurable { durable: usize },
    #[error("cannot erasure-code the chunk")]
    Codec(#[from] CodecError),
    #[error("cannot create a compressor")]
    Compressor(#[source] io::Error),
    #[error(transparent)]
    Key(#[from] KeyError),
}

/// Why a chunk was not handed out.
#[derive(Debug, thiserror::Error)]
pub enum GetError {
    #[error("no shard of the chunk was found")]
    NotFound,
    #[error("found {sound} intact shards of the chunk, but {needed} are needed")]
    Damaged { sound: usize, needed: usize },
    #[error("{silent} nodes did not respond; found {sound} intact shards of the chunk")]
    Unanswered { silent: usize, sound: usize, needed: Option<usize> },
    #[error("the decoded chunk does not match its hash")]
    Checksum,
    #[error("cannot read the chunk's shards")]
    Io(#[source] io::Error),
    #[error(transparent)]
    Key(#[from] KeyError),
}

impl GetError {
    /// Whether too little of the chunk is left, by what all nodes say that may have some of it. One
    /// that is silent may have the rest.
    pub fn is_lost(&self) -> bool {
        match self {
            Self::NotFound | Self::Damaged { .. } | Self::Checksum => true,
            Self::Unanswered { .. } | Self::Io(_) | Self::Key(_) => false,
        }
    }
}

/// Why a chunk was not deleted, restored or purged everywhere. Doing it again is harmless.
#[derive(Debug, thiserror::Error)]
pub enum DeleteError {
    #[error("the drives are completely full")]
    Full,
    #[error("a drive cannot be written")]
    Io(#[source] io::Error),
    #[error("a drive failed to sync the deletion")]
    NotDurable,
}

/// Why shards were not listed.
#[derive(Debug, thiserror::Error)]
#[error("cannot read a shard header")]
pub struct ListError(#[source] pub io::Error);
