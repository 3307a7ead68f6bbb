//! Dumps the metadata store of a running node for a backup, and loads a dump into a new node.
//!
//! ```text
//! header: "SdTables" │ version u32 │ applied commands u64
//! row: key length u32, not zero │ value length u32 │ key │ value
//! trailer: zero u32 │ row count u64
//! ```
//!
//! Numbers are little-endian and rows are in key order. A dump without its trailer is rejected.

use std::path::PathBuf;
use std::sync::Arc;

use bytes::BufMut;
use node_base::NodeId;
use node_world::World;
use openraft::{CommittedLeaderId, StoredMembership};
use raft_meta::{Reader, TableError, Writer};

use crate::folder::{Folder, FolderError, Identity};
use crate::handle::Raft;
use crate::log::{self, LogError};
use crate::open::open_tables;
use crate::read::{Consistency, ReadError};
use crate::settings::Settings;
use crate::snapshot::{ApplyState, read_page};
use crate::tables::{Engine, Row, Snapshot};
use crate::types::{LogId, Members, Vote};

const MAGIC: &[u8; 8] = b"SdTables";
const VERSION: u32 = 1;
const HEADER_LEN: usize = 20;
const TRAILER_LEN: usize = 12;
/// Sanity limits in bytes, far above any real row.
const KEY_MAX: usize = 1 << 16;
const VALUE_MAX: usize = 1 << 26;
const PAGE_BYTES: usize = 1 << 20;

/// Streams one consistent read view of the metadata store.
pub struct MetadataDump {
    world: World,
    tables: Option<Box<dyn Snapshot>>,
    commands: u64,
    from: Option<Vec<u8>>,
    rows: u64,
    has_header: bool,
}

impl Raft {
    /// Starts a dump that includes every write acknowledged before this call.
    ///
    /// # Errors
    /// If no leader is reachable, or the metadata store fails.
    pub async fn dump(&self) -> Result<MetadataDump, ReadError> {
        self.query(Consistency::Linearizable, |_| Ok(())).await?;
        let (state, tables) = self.read_view().await?;
        Ok(MetadataDump {
            world: self.world(),
            tables: Some(tables),
            commands: state.commands,
            from: Some(Vec::new()),
            rows: 0,
            has_header: false,
        })
    }
}

impl MetadataDump {
    /// Runs a query on the dump's read view, on a thread that may block.
    ///
    /// # Errors
    /// If the query fails, or the dump has ended.
    pub async fn read<T: Send + 'static>(
        &mut self,
        query: impl FnOnce(&dyn Reader) -> Result<T, TableError> + Send + 'static,
    ) -> Result<T, TableError> {
        let tables = self.tables.take().ok_or(TableError::Invariant("the snapshot is closed"))?;
        let read = move || (raft_meta::staging::read(&*tables, query), tables);
        let (result, tables) = self.world.blocking(read).await;
        self.tables = Some(tables);
        result
    }

    /// Returns the next bytes of the dump, or `None` after the trailer.
    ///
    /// # Errors
    /// If the metadata store fails.
    pub async fn next(&mut self) -> Result<Option<Vec<u8>>, TableError> {
        let Some(tables) = self.tables.take() else { return Ok(None) };
        let mut bytes = Vec::new();
        if !std::mem::replace(&mut self.has_header, true) {
            bytes.extend_from_slice(MAGIC);
            bytes.put_u32_le(VERSION);
            bytes.put_u64_le(self.commands);
        }
        let from = self.from.take().unwrap_or_default();
        let read = move || {
            let read = read_page(&*tables, &from, PAGE_BYTES);
            (tables, read)
        };
        let (tables, read) = self.world.blocking(read).await;
        let (rows, rest) = read?;
        self.rows += rows.len() as u64;
        for (key, value) in rows {
            bytes.put_u32_le(u32::try_from(key.len()).expect("keys are short"));
            bytes.put_u32_le(u32::try_from(value.len()).expect("values are far below 4 GiB"));
            bytes.extend_from_slice(&key);
            bytes.extend_from_slice(&value);
        }
        if rest.is_some() {
            (self.from, self.tables) = (rest, Some(tables));
        } else {
            bytes.put_u32_le(0);
            bytes.put_u64_le(self.rows);
            // Closing a read view may block on the drive.
            self.world.blocking(move || drop(tables)).await;
        }
        Ok(Some(bytes))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DumpError {
    #[error("the data is not a metadata snapshot")]
    BadMagic,
    #[error("the snapshot has format {found}, but this version supports formats up to {VERSION}")]
    Newer { found: u32 },
    #[error("a row exceeds the maximum length")]
    TooLong,
    #[error("the snapshot is truncated")]
    Truncated,
    #[error("the snapshot has trailing data or missing rows")]
    RowCount,
}

/// An incremental parser of dumps.
#[derive(Debug, Default)]
pub struct DumpReader {
    buffer: Vec<u8>,
    commands: Option<u64>,
    rows: u64,
    is_done: bool,
}

impl DumpReader {
    /// Consumes the next bytes, and returns the rows that they complete.
    ///
    /// # Errors
    /// If the dump is invalid.
    pub fn feed(&mut self, bytes: &[u8]) -> Result<Vec<Row>, DumpError> {
        self.buffer.extend_from_slice(bytes);
        let buffer = std::mem::take(&mut self.buffer);
        let mut left = &buffer[..];
        let mut rows = Vec::new();
        if self.commands.is_none() && left.len() >= HEADER_LEN {
            let (header, rest) = left.split_at(HEADER_LEN);
            self.commands = Some(parse_header(header)?);
            left = rest;
        }
        while self.commands.is_some() && left.len() >= TRAILER_LEN {
            if self.is_done {
                return Err(DumpError::RowCount);
            }
            let (key, value) = (read_u32(left), read_u32(&left[4..]));
            if key == 0 {
                let count =
                    u64::from_le_bytes(left[4..TRAILER_LEN].try_into().expect("eight bytes"));
                if count != self.rows {
                    return Err(DumpError::RowCount);
                }
                self.is_done = true;
                left = &left[TRAILER_LEN..];
                continue;
            }
            if key > KEY_MAX || value > VALUE_MAX {
                return Err(DumpError::TooLong);
            }
            let Some(row) = left.get(8..8 + key + value) else { break };
            rows.push((row[..key].to_vec(), row[key..].to_vec()));
            self.rows += 1;
            left = &left[8 + key + value..];
        }
        self.buffer = left.to_vec();
        Ok(rows)
    }

    /// Returns the number of applied commands from the header.
    ///
    /// # Errors
    /// If the dump is truncated or has trailing bytes.
    pub fn end(self) -> Result<u64, DumpError> {
        match self.commands {
            Some(commands) if self.is_done && self.buffer.is_empty() => Ok(commands),
            _ if self.is_done => Err(DumpError::RowCount),
            _ => Err(DumpError::Truncated),
        }
    }
}

fn read_u32(bytes: &[u8]) -> usize {
    let four = bytes.first_chunk().copied().unwrap_or_default();
    u32::from_le_bytes(four) as usize
}

fn parse_header(header: &[u8]) -> Result<u64, DumpError> {
    if !header.starts_with(MAGIC) {
        return Err(DumpError::BadMagic);
    }
    let found = read_u32(&header[8..]) as u32;
    if found != VERSION {
        return Err(DumpError::Newer { found });
    }
    Ok(u64::from_le_bytes(header[12..HEADER_LEN].try_into().expect("eight bytes")))
}

#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    #[error(transparent)]
    Folder(#[from] FolderError),
    #[error("{} already belongs to node {node} of a cluster", path.display())]
    Taken { path: PathBuf, node: NodeId },
    #[error(transparent)]
    Log(#[from] LogError),
    #[error("cannot write the metadata store")]
    Tables(#[from] TableError),
}

/// A Raft folder that is being filled from a dump. It gets its node identity last, so an
/// interrupted restore can be repeated.
pub struct RestoreTarget {
    world: World,
    settings: Settings,
    folder: Folder,
    tables: Arc<dyn Engine>,
}

impl RestoreTarget {
    /// # Errors
    /// If the folder already belongs to a node, is in use, or cannot be written.
    pub async fn begin(
        world: &World,
        path: PathBuf,
        settings: &Settings,
    ) -> Result<Self, RestoreError> {
        let (inner, settings) = (world.clone(), settings.clone());
        let open = move || {
            let folder = Folder::open_to_restore(&inner, &path)?;
            if let Some(identity) = folder.identity() {
                return Err(RestoreError::Taken { path, node: identity.node });
            }
            let tables = open_tables(&inner, &path.join("tables"), &settings)?;
            Ok(Self { world: inner, settings, folder, tables })
        };
        world.blocking(open).await
    }

    /// # Errors
    /// If the drive fails.
    pub async fn put(&self, rows: Vec<Row>) -> Result<(), TableError> {
        let put = move |tables: &mut dyn Writer| {
            rows.iter().try_for_each(|(key, value)| tables.put(key, value))
        };
        self.change(put).await
    }

    /// Runs `work` in a write transaction.
    ///
    /// # Errors
    /// If the drive or `work` fails.
    pub async fn change<T: Send + 'static>(
        &self,
        work: impl Fn(&mut dyn Writer) -> Result<T, TableError> + Send + 'static,
    ) -> Result<T, TableError> {
        let tables = Arc::clone(&self.tables);
        let write = move || {
            let mut output = None;
            let mut work = |rows: &mut dyn Writer| {
                output = Some(work(rows)?);
                Ok(ApplyState::default().encode())
            };
            tables.write(&mut work, false)?;
            output.ok_or(TableError::Invariant("a transaction did not run"))
        };
        self.world.blocking(write).await
    }

    /// Moves the rows that are buffered in memory to the drive.
    ///
    /// # Errors
    /// If the drive fails.
    pub async fn flush(&self) -> Result<(), TableError> {
        let tables = Arc::clone(&self.tables);
        self.world.blocking(move || tables.sync()).await
    }

    /// # Errors
    /// If the drive or `read` fails.
    pub async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn Reader) -> Result<T, TableError> + Send + 'static,
    ) -> Result<T, TableError> {
        let tables = Arc::clone(&self.tables);
        self.world.blocking(move || read(&*tables.snapshot()?)).await
    }

    /// Makes `node` the only member of a new cluster. `commands` comes from the dump's header. The
    /// log starts after a purged entry, so every joining node first receives a snapshot.
    ///
    /// # Errors
    /// If the drive fails. The restore can then be repeated.
    pub async fn finish(
        self,
        node: NodeId,
        address: &str,
        commands: u64,
    ) -> Result<(), RestoreError> {
        let Self { world, settings, mut folder, tables } = self;
        let log_id = LogId::new(CommittedLeaderId::new(1, node.0), 1);
        let voters = vec![std::iter::once(node.0).collect()];
        let addresses = std::collections::BTreeMap::from([(node.0, address.to_owned())]);
        let members = StoredMembership::new(Some(log_id), Members::new(voters, addresses));
        let state = ApplyState { applied: Some(log_id), members, commands };
        let cluster = Some(world.random().max(1));
        let inner = world.clone();
        let write = move || {
            tables.write(&mut |_| Ok(state.encode()), true)?;
            drop(tables);
            let vote = Vote::new_committed(1, node.0);
            log::start_after(&inner, &folder.path.join("log"), settings.log(), log_id, vote)?;
            Ok(folder.write(Identity { node, cluster, has_joined: false })?)
        };
        world.blocking(write).await
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{ProptestConfig, any, prop_assert, prop_assert_eq, proptest};

    use super::{DumpError, DumpReader};

    type Rows = Vec<(Vec<u8>, Vec<u8>)>;

    fn dump_of(rows: &Rows) -> Vec<u8> {
        let mut bytes = b"SdTables\x01\0\0\0\x07\0\0\0\0\0\0\0".to_vec();
        for (key, value) in rows {
            bytes.extend((key.len() as u32).to_le_bytes());
            bytes.extend((value.len() as u32).to_le_bytes());
            bytes.extend(key);
            bytes.extend(value);
        }
        bytes.extend([0; 4]);
        bytes.extend((rows.len() as u64).to_le_bytes());
        bytes
    }

    fn read(bytes: &[u8], piece: usize) -> Result<(Rows, u64), DumpError> {
        let mut reader = DumpReader::default();
        let mut rows = Vec::new();
        for piece in bytes.chunks(piece) {
            rows.extend(reader.feed(piece)?);
        }
        Ok((rows, reader.end()?))
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn a_dump_parses_in_any_pieces_and_no_prefix_is_valid(
            rows in proptest::collection::vec((
                proptest::collection::vec(any::<u8>(), 1..20),
                proptest::collection::vec(any::<u8>(), 0..40),
            ), 0..10),
            piece in 1..100_usize,
            length: proptest::sample::Index,
        ) {
            let bytes = dump_of(&rows);
            prop_assert_eq!(read(&bytes, piece), Ok((rows, 7)));
            prop_assert!(read(&bytes[..length.index(bytes.len())], piece).is_err());
            let longer = [bytes, vec![1; 12]].concat();
            prop_assert_eq!(read(&longer, piece), Err(DumpError::RowCount));
        }

        #[test]
        fn arbitrary_bytes_do_not_panic(bytes: Vec<u8>, piece in 1..20_usize) {
            let _ = read(&[&dump_of(&Vec::new())[..20], &bytes].concat(), piece);
            prop_assert!(read(&bytes, piece).is_err());
        }
    }
}
