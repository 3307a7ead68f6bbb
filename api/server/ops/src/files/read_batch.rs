//! Reads many small files with one query and few trips to the chunk store.

use std::collections::VecDeque;

use chunkstore::{ChunkKey, VerifiedChunk};
use futures_util::stream::{self, BoxStream, StreamExt};
use node_base::FileId;
use node_base::limits::CDC_MAX;
use raft::Consistency;
use raft_meta::access::Viewer;
use raft_meta::outcome::ResourceKind;
use raft_meta::query::version::{self, CurrentVersions, NumberedVersion};
use raft_meta::query::{Denied, chunk};
use raft_meta::table::budget::BudgetKind;
use raft_meta::table::item::ChunkRef;
use raft_meta::{Reader, Refusal};

use super::{Files, Operation};
use crate::audit::ReadKind;
use crate::call::{Call, Ops};
use crate::error::OpError;
use crate::gate::{AdmittedChunks, Candidate, ScanWait};
use crate::limits::{EgressCharge, RequestCost};
use crate::meter::Meter;

/// The largest file that a batch returns, in bytes.
pub const BATCH_READ_FILE_MAX: u64 = CDC_MAX as u64;
/// A group of files is read together. It is full at this many bytes or chunks.
const GROUP_BYTES: u64 = 1 << 20;
const GROUP_CHUNKS: usize = 128;

/// The result for one file of a batch.
#[derive(Debug)]
pub enum BatchRead {
    /// The current version, and its chunks with their verified bytes.
    Content(Box<NumberedVersion>, Vec<(ChunkRef, VerifiedChunk)>),
    /// The file exceeds [`BATCH_READ_FILE_MAX`] or has more than one page of chunks.
    TooLarge,
    Failed(OpError),
}

/// Results in the order of the request, in groups. An error ends the batch.
pub type BatchReads = BoxStream<'static, Result<Vec<(FileId, BatchRead)>, OpError>>;

/// What a batch shares with the rest of its request.
#[derive(Default)]
pub(super) struct BatchTerms {
    pub(super) wait: ScanWait,
    /// Whether the request has paid the `api_units` of all its files, and not only of one.
    pub(super) is_prepaid: bool,
}

impl Files<'_> {
    /// Reads the current versions of files, as of one snapshot. Each requires READ, and is charged
    /// to budgets and audited like a single download. Content is read as the stream is polled.
    pub async fn read_batch(&self, files: Vec<FileId>) -> Result<BatchReads, OpError> {
        self.run(Operation::Open, self.ops.read_files(self.call, files, BatchTerms::default()))
            .await
    }
}

impl Ops {
    pub(super) async fn read_files(
        &self,
        call: &Call,
        files: Vec<FileId>,
        terms: BatchTerms,
    ) -> Result<BatchReads, OpError> {
        let auth_epoch = self.auth_epoch();
        let located = self.query(call, move |tables, viewer| {
            let mut pending = VecDeque::with_capacity(files.len());
            let mut versions = CurrentVersions::new(tables, viewer);
            for file in files {
                let version = versions.get(file);
                let located = match version.and_then(|it| locate(tables, viewer, file, it)) {
                    Ok(Some(located)) => Ok(located),
                    Ok(None) => Err(BatchRead::TooLarge),
                    Err(Denied::Refused(refusal)) => Err(BatchRead::Failed(refusal.into())),
                    Err(failed) => return Err(failed),
                };
                pending.push_back((file, located));
            }
            Ok(pending)
        });
        let pending = located.await?;
        let found = pending.iter().filter_map(|(_, located)| located.as_ref().ok());
        let candidates = Vec::from_iter(found.map(|located| &*located.candidate));
        Box::pin(self.gate(call).request_scans(candidates)).await;
        let call = Call { consistency: Consistency::Stale, ..Call::new(call.actor.clone()) };
        let (ops, call) = (self.clone(), Box::new(call));
        let reader = BatchReader { ops, call, auth_epoch, pending, is_first: true, terms };
        Ok(stream::try_unfold(reader, |reader| Box::pin(reader.next_group())).boxed())
    }
}

/// A version that the caller may read, and where its content is.
struct LocatedVersion {
    candidate: Box<Candidate>,
    chunks: Vec<(ChunkRef, ChunkKey)>,
}

/// Returns `None` for a file that is too large for a batch.
fn locate(
    tables: &dyn Reader,
    viewer: &Viewer,
    file: FileId,
    numbered: NumberedVersion,
) -> Result<Option<LocatedVersion>, Denied> {
    if numbered.version.size > BATCH_READ_FILE_MAX {
        return Ok(None);
    }
    let (tenant, mut chunks) = (viewer.tenant(), Vec::new());
    if numbered.version.size > 0 {
        let removed = || Refusal::NotFound(ResourceKind::Version);
        let page = version::chunks(tables, tenant, &numbered.version.content, 0)?;
        let page = page.ok_or_else(removed)?;
        if page.next.is_some() {
            return Ok(None);
        }
        for listed in page.chunks {
            let row = chunk::present(tables, tenant, listed.hash)?.ok_or_else(removed)?;
            let key = ChunkKey { tenant, hash: listed.hash, generation: row.generation };
            chunks.push((listed, key));
        }
    }
    let candidate = Candidate::of_version(tables, viewer, file, numbered)?;
    Ok(Some(LocatedVersion { candidate, chunks }))
}

/// Files that are still to be read, or whose result is known without reading.
type Pending<T> = VecDeque<(FileId, Result<T, BatchRead>)>;

struct BatchReader {
    ops: Ops,
    call: Box<Call>,
    /// [`Ops::auth_epoch`] when the caller was last known to be active.
    auth_epoch: u64,
    pending: Pending<LocatedVersion>,
    /// The request itself has paid the `api_units` of one file.
    is_first: bool,
    terms: BatchTerms,
}

impl BatchReader {
    async fn next_group(mut self) -> Result<Option<(Vec<(FileId, BatchRead)>, Self)>, OpError> {
        if self.pending.is_empty() {
            return Ok(None);
        }
        let auth_epoch = self.ops.auth_epoch();
        if std::mem::replace(&mut self.auth_epoch, auth_epoch) != auth_epoch {
            // Every query fails for a suspended or deleted user, which ends the download.
            self.ops.query(&self.call, |_, _| Ok(())).await?;
        }
        self.ops.audit().wait_for_audit_backlog().await;
        let (group, admitted) = self.charge_group().await;
        // A task of its own releases the store's read capacity even if the caller stops polling.
        let ops = self.ops.clone();
        let read = self.ops.world.spawn(async move {
            let _transfer = ops.store.transfers().begin();
            admitted.read(&ops).await
        });
        let mut read = read.await.map_err(|_| OpError::unavailable())?.into_iter();
        let mut results = Vec::with_capacity(group.len());
        for (file, charged) in group {
            let result = match charged {
                Ok((located, egress)) => {
                    let chunks = read.by_ref().take(located.chunks.len());
                    let chunks = chunks.map(|chunk| chunk.map_err(OpError::from)).collect();
                    self.deliver(file, located, egress, chunks)
                }
                Err(result) => result,
            };
            results.push((file, result));
        }
        Ok(Some((results, self)))
    }

    /// Admits and charges the next group of files. Also returns the chunks to read for it.
    async fn charge_group(&mut self) -> (Pending<(LocatedVersion, EgressCharge)>, AdmittedChunks) {
        let (mut group, mut admitted, mut bytes) = (VecDeque::new(), AdmittedChunks::default(), 0);
        while bytes < GROUP_BYTES && admitted.count() < GROUP_CHUNKS {
            let Some((file, located)) = self.pending.pop_front() else { break };
            let charged = match located {
                Ok(located) => match self.charge(&located).await {
                    Ok((chunks, egress)) => {
                        bytes += located.candidate.numbered.version.size;
                        admitted.append(chunks);
                        Ok((located, egress))
                    }
                    Err(error) => Err(BatchRead::Failed(error)),
                },
                Err(result) => Err(result),
            };
            group.push_back((file, charged));
        }
        (group, admitted)
    }

    async fn charge(
        &mut self,
        LocatedVersion { candidate, chunks }: &LocatedVersion,
    ) -> Result<(AdmittedChunks, EgressCharge), OpError> {
        let is_paid = std::mem::take(&mut self.is_first) || self.terms.is_prepaid;
        let (ops, call) = (&self.ops, &*self.call);
        let keys = chunks.iter().map(|(_, key)| *key).collect();
        let admitted =
            ops.gate(call).sharing(&self.terms.wait).admit_chunks(candidate, keys).await?;
        if call.actor.as_user().is_some() && !is_paid {
            let (tenant, user) = (call.tenant(), Some(call.user()));
            ops.limits()
                .charge_budget(tenant, user, BudgetKind::ApiUnits, RequestCost::CONTENT)
                .await?;
        }
        let size = candidate.numbered.version.size;
        Ok((admitted, EgressCharge::new(ops.clone(), &call.actor, size).await?))
    }

    /// Records the download of a file if all of its chunks were read. Otherwise it is refunded.
    fn deliver(
        &self,
        file: FileId,
        LocatedVersion { candidate, chunks }: LocatedVersion,
        mut egress: EgressCharge,
        read: Vec<Result<VerifiedChunk, OpError>>,
    ) -> BatchRead {
        let read = match read.into_iter().collect::<Result<Vec<_>, _>>() {
            Ok(read) => read,
            Err(error) => return BatchRead::Failed(error),
        };
        let numbered = Box::new(candidate.numbered);
        let size = read.iter().map(|chunk| chunk.plain.len()).sum();
        self.ops.audit().record_read(
            &self.call.actor,
            (file, &*numbered),
            ReadKind::Download,
            false,
        );
        self.ops.state::<Meter>().count_download(size);
        egress.count_sent(size);
        let listed = chunks.into_iter().map(|(listed, _)| listed);
        BatchRead::Content(numbered, listed.zip(read).collect())
    }
}
