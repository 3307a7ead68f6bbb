//! Writing many small files with one commit.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use node_base::{Sha256, ShareId, limits};
use node_world::Task;
use raft_meta::Refusal;
use raft_meta::command::item::CommitFiles;
use raft_meta::command::link::DropFiles;
use raft_meta::command::{BatchFile, BatchTarget, ParentRef, attribute};
use raft_meta::outcome::{BatchResult, BatchStatus, Invalid};
use raft_meta::table::attribute::AttributePatch;

use super::{FileDetails, Files, Operation};
use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::lease::Ticket;
use crate::write::{FileWriter, UncommittedChunks, WrittenContent};

/// The largest file of a batch: its manifest fits into its version's row however it is chunked.
const BATCH_FILE_MAX: u64 = (limits::MANIFEST_PAGE * limits::CDC_MIN) as u64;
/// Files up to this size are small: they are received in memory.
const SMALL_FILE_MAX: u64 = 1 << 20;
/// Small files are written in groups of this many files or bytes. A group shares one
/// message to each node, one sync of each drive, and the lanes in which it is hashed.
const GROUP_FILES: usize = 256;
const GROUP_BYTES: u64 = 4 << 20;
/// The groups and larger files of a batch that are written at a time, and their bytes.
const IN_FLIGHT_WRITES_MAX: usize = 256;
const IN_FLIGHT_BYTES_MAX: u64 = 16 << 20;
/// The most bytes in the attributes of all files of a batch.
const ATTRIBUTE_BYTES_MAX: usize = 1 << 20;

/// A file of a batch, without its content.
#[derive(Debug, Clone, PartialEq)]
pub struct BatchItem {
    /// The caller's name for the file in the results.
    pub client_ref: String,
    pub target: BatchTarget,
    pub details: FileDetails,
}

/// Where the paths of a batch start.
enum BatchRoot {
    Share(ShareId),
    /// The caller's drop zone, with the fields of [`DropFiles`].
    DropZone {
        batch: Sha256,
        answer: AttributePatch,
    },
}

/// Files that are received one after the other and committed together.
pub struct FileBatch {
    ops: Ops,
    call: Call,
    root: BatchRoot,
    ticket: Ticket,
    /// Received small files whose write has not started.
    group: Vec<(BatchItem, Bytes)>,
    group_bytes: u64,
    in_flight: VecDeque<InFlight>,
    files: Vec<BatchFile>,
    /// In the order of `files`.
    patches: Vec<AttributePatch>,
    attribute_bytes: usize,
    uncommitted: Vec<Arc<UncommittedChunks>>,
    /// Files rejected before the commit, by their position in the batch.
    rejected: BTreeMap<usize, BatchResult>,
    /// The hashes of all contents, which the idempotency key covers.
    hashes: Vec<u8>,
}

/// Received files whose content is not yet known to be durable.
struct InFlight {
    items: Vec<BatchItem>,
    bytes: u64,
    written: Task<Result<Vec<WrittenContent>, OpError>>,
}

/// One file of a batch that is being written.
pub struct BatchFileWrite<'a> {
    batch: &'a mut FileBatch,
    item: BatchItem,
    /// The content, while the file is small. From then on it goes to `writer`.
    buffered: Vec<u8>,
    writer: Option<Box<FileWriter>>,
    size: u64,
}

impl Files<'_> {
    /// Starts a batch of files in a share. Permissions are checked per file by the commit.
    pub async fn write_batch(&self, share: ShareId) -> Result<FileBatch, OpError> {
        self.start_batch(BatchRoot::Share(share)).await
    }

    /// The same for a visitor of a drop zone.
    pub(crate) async fn write_dropped_batch(
        &self,
        batch: Sha256,
        answer: AttributePatch,
    ) -> Result<FileBatch, OpError> {
        self.start_batch(BatchRoot::DropZone { batch, answer }).await
    }

    async fn start_batch(&self, root: BatchRoot) -> Result<FileBatch, OpError> {
        let start = async {
            Ok(FileBatch {
                ops: self.ops.clone(),
                call: self.call.clone(),
                root,
                ticket: self.ops.lease.ticket_for(self.call.user()),
                group: Vec::new(),
                group_bytes: 0,
                in_flight: VecDeque::new(),
                files: Vec::new(),
                patches: Vec::new(),
                attribute_bytes: 0,
                uncommitted: Vec::new(),
                rejected: BTreeMap::new(),
                hashes: Vec::new(),
            })
        };
        self.run(Operation::WriteBatch, start).await
    }
}

impl BatchFileWrite<'_> {
    /// Appends bytes. Beyond the size limit of a batch file they are discarded, so that the files
    /// after this one can still be read.
    ///
    /// # Errors
    /// Why a chunk could not be stored.
    pub async fn push(&mut self, bytes: &[u8]) -> Result<(), OpError> {
        self.size += bytes.len() as u64;
        if self.size > BATCH_FILE_MAX {
            return Ok(());
        }
        if self.size <= SMALL_FILE_MAX {
            self.buffered.extend_from_slice(bytes);
            return Ok(());
        }
        let batch = &*self.batch;
        let writer = self.writer.get_or_insert_with(|| {
            Box::new(FileWriter::new(&batch.ops, batch.call.tenant(), batch.ticket.clone()))
        });
        writer.push(&std::mem::take(&mut self.buffered)).await?;
        writer.push(bytes).await
    }

    /// Adds the file to its batch, as rejected if it is too large or has invalid attributes.
    ///
    /// # Errors
    /// Why a chunk could not be stored.
    pub async fn finish(self) -> Result<(), OpError> {
        let Self { batch, item, buffered, writer, size } = self;
        if let Err(refusal) = batch.admit(&item, size) {
            batch.write_group();
            batch.settle(0).await?;
            let status = BatchStatus::Rejected(refusal);
            let position = batch.files.len() + batch.rejected.len();
            batch.rejected.insert(position, BatchResult { client_ref: item.client_ref, status });
            batch.hashes.extend(Sha256([0; 32]).0);
            return Ok(());
        }
        if let Some(writer) = writer {
            // Files are committed in the order in which their writes start.
            batch.write_group();
            let finish = async move { (*writer).finish().await.map(|finished| vec![finished]) };
            let written = batch.ops.world.spawn(finish);
            batch.in_flight.push_back(InFlight { items: vec![item], bytes: size, written });
        } else {
            batch.group.push((item, Bytes::from(buffered)));
            batch.group_bytes += size;
            if batch.group.len() < GROUP_FILES && batch.group_bytes < GROUP_BYTES {
                return Ok(());
            }
            batch.write_group();
        }
        batch.settle(IN_FLIGHT_WRITES_MAX).await
    }
}

impl FileBatch {
    /// Checks a received file against the limits of a batch, and counts its attributes.
    fn admit(&mut self, item: &BatchItem, size: u64) -> Result<(), Refusal> {
        if size > BATCH_FILE_MAX {
            let remedy = match self.root {
                BatchRoot::Share(_) => "an upload session",
                BatchRoot::DropZone { .. } => "a request of its own",
            };
            let rule = format!("a file of more than {BATCH_FILE_MAX} bytes needs {remedy}");
            return Err(Refusal::invalid("content", Invalid::Rule(rule)));
        }
        let total = self.attribute_bytes + item.details.attributes.check()?;
        if total > ATTRIBUTE_BYTES_MAX {
            let rule = format!(
                "a batch can have at most {ATTRIBUTE_BYTES_MAX} bytes of attributes; send this \
                 file in another"
            );
            return Err(Refusal::invalid("attributes", Invalid::Rule(rule)));
        }
        self.attribute_bytes = total;
        Ok(())
    }

    /// Starts writing the small files that were gathered.
    fn write_group(&mut self) {
        if self.group.is_empty() {
            return;
        }
        let (items, contents): (Vec<BatchItem>, Vec<Bytes>) = self.group.drain(..).unzip();
        let (ops, tenant, ticket) = (self.ops.clone(), self.call.tenant(), self.ticket.clone());
        let write = async move { ops.write_small_files(tenant, ticket, contents).await };
        let (bytes, written) = (std::mem::take(&mut self.group_bytes), self.ops.world.spawn(write));
        self.in_flight.push_back(InFlight { items, bytes, written });
    }

    /// Waits for the oldest writes until at most `left` are in flight, within the byte limit.
    async fn settle(&mut self, left: usize) -> Result<(), OpError> {
        let mut total: u64 = self.in_flight.iter().map(|write| write.bytes).sum();
        while (self.in_flight.len() > left || total > IN_FLIGHT_BYTES_MAX)
            && let Some(InFlight { items, bytes, written }) = self.in_flight.pop_front()
        {
            total -= bytes;
            let written = written.await.map_err(|_| OpError::unavailable())??;
            for (item, finished) in items.into_iter().zip(written) {
                self.hashes.extend(finished.sha256.0);
                self.uncommitted.push(Arc::clone(&finished.uncommitted));
                let BatchItem { client_ref, target, mut details } = item;
                self.patches.push(std::mem::take(&mut details.attributes));
                let content = details.with_content(finished);
                self.files.push(BatchFile { client_ref, target, content });
            }
        }
        Ok(())
    }

    /// Starts writing the next file.
    pub fn next_file(&mut self, item: BatchItem) -> BatchFileWrite<'_> {
        BatchFileWrite { batch: self, item, buffered: Vec::new(), writer: None, size: 0 }
    }

    /// Commits the files, and returns one result per file in the order they were added.
    ///
    /// The call's idempotency key covers the contents and `request`: any parameters that the
    /// protocol read after it created the call.
    ///
    /// # Errors
    /// Why the batch as a whole could not be committed.
    pub async fn commit(mut self, request: &[u8]) -> Result<Vec<BatchResult>, OpError> {
        self.write_group();
        self.settle(0).await?;
        let Self { ops, call, root, ticket, files, patches, uncommitted, rejected, hashes, .. } =
            self;
        let mut results = Vec::new();
        if !files.is_empty() {
            let call = call.with_body_digest(node_base::sha256(&[request, &hashes].concat()));
            let commit = {
                let (ops, call) = (ops.clone(), call.clone());
                async move {
                    let results = ops.commit_batch(&call, root, files, patches, &uncommitted).await;
                    // The lease must stay open until the commit has a result.
                    drop(ticket);
                    results
                }
            };
            results = ops.run_to_completion(&call, commit).await?;
        }
        for (position, result) in rejected {
            results.insert(position.min(results.len()), result);
        }
        Ok(results)
    }
}

impl Ops {
    async fn commit_batch(
        &self,
        call: &Call,
        root: BatchRoot,
        files: Vec<BatchFile>,
        patches: Vec<AttributePatch>,
        uncommitted: &[Arc<UncommittedChunks>],
    ) -> Result<Vec<BatchResult>, OpError> {
        let copies: Vec<_> = uncommitted.iter().map(|chunks| chunks.take()).collect();
        let output = match root {
            BatchRoot::DropZone { batch, answer } => {
                self.propose(call, DropFiles { batch, files, answer }).await
            }
            BatchRoot::Share(share) => {
                let place = ParentRef { share, parent: None };
                if patches.iter().all(AttributePatch::is_empty) {
                    self.propose(call, CommitFiles { place, files }).await
                } else {
                    let command = attribute::CommitFiles { place, files, patches };
                    self.propose_attributes(call, command).await
                }
            }
        };
        self.drop_refused_files(call.tenant(), copies, &output, |output, position| {
            let result = output.results.get(position);
            result.is_some_and(|result| matches!(result.status, BatchStatus::Rejected(_)))
        })
        .await;
        let output = output?;
        self.drop_redundant(call.tenant(), &output.redundant.0);
        Ok(output.results)
    }
}
