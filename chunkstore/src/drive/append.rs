//! The single writer of a drive. It appends records (shards and deletion markers) to the open
//! *pack*, the newest of the drive's log files, and one sync serves all waiters (group commit).
//!
//! A pack is never written again after an I/O error. Its *hint file*, a summary that speeds up the
//! next start, lists only durable records.

use std::io;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use node_base::buffer::{BufferBuilder, BufferPool};
use node_world::{File, OpenMode, World};
use tokio::sync::oneshot;

use super::index::{Entry, Index, ShardId, Slot};
use super::record::{ALIGN, Record, RecordCodec, SHARD_PREFIX};
use super::{hint, pack_path};

/// Smaller bodies are copied into one buffer. Larger ones are written from their own memory.
const COPIED_BODY_MAX: usize = 64 << 10;
const BUFFER_MAX: usize = 1 << 20;
const _: () = assert!(2 * COPIED_BODY_MAX <= BUFFER_MAX, "every record fits a buffer");
/// Hints are written whenever the pack has grown by this much.
const HINT_BYTES: u64 = 64 << 20;
const HINT_ENTRIES: usize = hint::ENTRIES_MAX / 2;

pub(crate) struct NewRecord {
    pub(crate) record: Record,
    pub(crate) body: Bytes,
    pub(crate) condition: Condition,
}

/// A precondition that is checked under the append lock. The record is skipped if it fails.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Condition {
    Always,
    /// The shard has not moved or been purged.
    StillAt(ShardId, Slot),
    Exists(ShardId),
    /// The deletion marker is still needed once this pack has been removed.
    StillNeeded(u32),
}

impl Condition {
    fn holds(self, index: &Index, record: &Record) -> bool {
        match (self, record) {
            (Self::StillAt(shard_id, slot), _) => index.get(shard_id) == Some(slot),
            (Self::Exists(shard_id), _) => index.get(shard_id).is_some(),
            (Self::StillNeeded(old_pack), Record::Marker(shard_id, kind)) => {
                index.is_marker_needed(*shard_id, *kind, old_pack)
            }
            (Self::Always | Self::StillNeeded(_), _) => true,
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum AppendError {
    #[error("the drive is full")]
    Full,
    #[error("the drive cannot be written")]
    Io(#[source] io::Error),
}

impl From<io::Error> for AppendError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => Self::Full,
            _ => Self::Io(error),
        }
    }
}

/// Returns the bytes of a record, with padding, that [`WriteBatch`] copies.
fn copied_len(new: &NewRecord) -> usize {
    let body = if new.body.len() < COPIED_BODY_MAX { new.body.len() } else { 0 };
    (new.record.lengths().0 + ALIGN) as usize + body
}

/// Returns how many records share the next write, and the length of its buffer.
fn count_batch(records: &[&NewRecord]) -> (usize, usize) {
    let totals = records.iter().scan(0, |total, new| {
        *total += copied_len(new);
        Some(*total)
    });
    (1..).zip(totals).take_while(|(_, total)| *total <= BUFFER_MAX).last().unwrap_or_default()
}

/// Consecutive records for one vectored write.
struct WriteBatch<'a> {
    from: u64,
    end: u64,
    /// Headers, small bodies and padding.
    buffer: BufferBuilder,
    /// Large bodies, each with the offset in `buffer` at which it is inserted.
    bodies: Vec<(usize, &'a [u8])>,
}

impl<'a> WriteBatch<'a> {
    fn new(from: u64, buffer: BufferBuilder) -> Self {
        Self { from, end: from, buffer, bodies: Vec::new() }
    }

    /// Adds a record at the offset `at`, which is less than [`ALIGN`] after the previous one.
    fn add(&mut self, at: u64, header: &[u8], body: &'a [u8]) {
        self.buffer.push(&[0; ALIGN as usize][..(at - self.end) as usize]);
        self.buffer.push(header);
        if body.len() < COPIED_BODY_MAX {
            self.buffer.push(body);
        } else {
            self.bodies.push((self.buffer.len(), body));
        }
        self.end = at + (header.len() + body.len()) as u64;
    }

    fn write_to(self, file: &dyn File) -> io::Result<()> {
        let buffer = self.buffer.freeze();
        if self.bodies.is_empty() {
            return file.write_at(&buffer, self.from);
        }
        let (mut pieces, mut done) = (Vec::with_capacity(2 * self.bodies.len() + 1), 0);
        for (offset, body) in self.bodies {
            pieces.extend([&buffer[done..offset], body]);
            done = offset;
        }
        pieces.push(&buffer[done..]);
        file.write_uncached_at(&pieces, self.from)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the drive failed to sync written data")]
pub(crate) struct SyncFailed;

/// Pass it to `Drive::commit` to wait until the appended records are durable.
pub(crate) struct SyncTicket(pub(super) Option<oneshot::Receiver<Result<(), SyncFailed>>>);

pub(super) struct Appender {
    pub(super) pack: u32,
    pub(super) file: Arc<dyn File>,
    /// The offset of the next record.
    pub(super) end: u64,
    /// A write or sync has failed, so the pack's content on disk is unknown.
    broken: bool,
    /// Set if the pack predates this start. The first append then begins this pack instead.
    pub(super) successor: Option<u32>,
    waiting: Vec<oneshot::Sender<Result<(), SyncFailed>>>,
    hints: HintWriter,
    buffers: BufferPool,
}

pub(super) struct HintWriter {
    /// `None` after an I/O error. Hints are optional.
    file: Option<Arc<dyn File>>,
    end: u64,
    covered: u64,
    pending: Vec<Entry>,
}

impl HintWriter {
    pub(super) fn new(
        file: Option<Arc<dyn File>>,
        covered: hint::Coverage,
        pending: Vec<Entry>,
    ) -> Self {
        Self { file, end: covered.end, covered: covered.to, pending }
    }

    /// Writes the pending entries that lie before the pack offset `durable`.
    pub(super) fn write(&mut self, codec: &RecordCodec, pack: u32, durable: u64) {
        let Some(file) = self.file.clone() else { return self.pending.clear() };
        let ready = self.pending.partition_point(|entry| entry.at < durable);
        let entries: Vec<Entry> = self.pending.drain(..ready).collect();
        let (mut bytes, mut from) = (Vec::new(), self.covered);
        let mut blocks = entries.chunks(hint::ENTRIES_MAX).peekable();
        while let Some(block) = blocks.next() {
            let to = blocks.peek().map_or(durable, |next| next[0].at);
            let at = self.end + bytes.len() as u64;
            hint::write(codec, pack, at, (from, to), block, &mut bytes);
            from = to;
        }
        match file.write_at(&bytes, self.end) {
            Ok(()) => (self.end, self.covered) = (self.end + bytes.len() as u64, from),
            Err(error) => {
                tracing::debug!(pack, %error, "hints are left out");
                self.file = None;
            }
        }
    }
}

/// Opens or creates a pack for appending at offset `end`.
pub(super) fn open_pack(
    world: &World,
    folder: &Path,
    pack: u32,
    end: u64,
    hints: HintWriter,
) -> io::Result<Appender> {
    let file = world.disk().open(&pack_path(folder, pack), OpenMode::Create)?;
    world.disk().sync_folder(&folder.join("packs"))?;
    // Room for one buffer of each size.
    let (waiting, buffers) = (Vec::new(), BufferPool::with_limit(2 * BUFFER_MAX));
    Ok(Appender { pack, file, end, broken: false, successor: None, waiting, hints, buffers })
}

pub(super) fn open_hints(world: &World, folder: &Path, pack: u32) -> Option<Arc<dyn File>> {
    world.disk().open(&super::hint_path(folder, pack), OpenMode::Create).ok()
}

impl Appender {
    /// Appends the records whose condition holds, and adds them to `index`.
    pub(super) fn append(
        &mut self,
        codec: &RecordCodec,
        index: &std::sync::Mutex<Index>,
        records: &[NewRecord],
    ) -> Result<SyncTicket, AppendError> {
        let wanted: Vec<&NewRecord> = {
            let index = super::lock(index);
            records.iter().filter(|new| new.condition.holds(&index, &new.record)).collect()
        };
        if wanted.is_empty() {
            return Ok(SyncTicket(None));
        }
        let (entries, end) = match self.write(codec, &wanted) {
            Ok(written) => written,
            Err(error) => {
                let error = error.into();
                self.roll_back(&error);
                return Err(error);
            }
        };
        self.end = end;
        let mut index = super::lock(index);
        for (entry, new) in entries.iter().zip(wanted) {
            // A copy of a corrupt shard is still corrupt.
            let is_copy = matches!(new.condition, Condition::StillAt(..));
            let was_corrupt = is_copy && index.is_corrupt(entry.shard_id);
            index.apply(self.pack, entry);
            if let Some(slot) = index.get(entry.shard_id).filter(|_| was_corrupt) {
                index.mark_corrupt(entry.shard_id, slot);
            }
        }
        drop(index);
        self.hints.pending.extend(entries);
        Ok(self.ticket())
    }

    /// Returns a ticket that covers everything appended so far.
    pub(super) fn ticket(&mut self) -> SyncTicket {
        let (done, ticket) = oneshot::channel();
        self.waiting.push(done);
        SyncTicket(Some(ticket))
    }

    /// Truncates a failed write. After an I/O error, the next write starts a new pack.
    fn roll_back(&mut self, error: &AppendError) {
        self.broken |= matches!(error, AppendError::Io(_));
        if let Err(error) = self.file.set_len(self.end) {
            tracing::debug!(pack = self.pack, %error, "a torn tail stays in the pack");
        }
    }

    fn write(&self, codec: &RecordCodec, records: &[&NewRecord]) -> io::Result<(Vec<Entry>, u64)> {
        let (mut entries, mut at) = (Vec::with_capacity(records.len()), self.end);
        let mut header = Vec::with_capacity(SHARD_PREFIX);
        while entries.len() < records.len() {
            let rest = &records[entries.len()..];
            let (count, len) = count_batch(rest);
            let mut batch = WriteBatch::new(at, self.buffers.builder(len));
            for new in &rest[..count] {
                entries.push(new.record.entry(codec, at));
                header.clear();
                codec.write(self.pack, at, &new.record, &mut header);
                batch.add(at, &header, &new.body);
                at = batch.end.next_multiple_of(ALIGN);
            }
            batch.write_to(&*self.file)?;
        }
        Ok((entries, at))
    }

    pub(super) fn needs_roll(&self, len: u64, pack_bytes: u64) -> bool {
        self.broken
            || (self.successor.is_some() && len > 0)
            || (self.end > 0 && self.end + len > pack_bytes)
    }

    pub(super) fn is_broken(&self) -> bool {
        self.broken
    }

    fn is_unused(&self) -> bool {
        self.end == 0 && matches!(self.file.is_empty(), Ok(true))
    }

    /// Syncs this pack and starts the next. An empty pack is reused, or every failed write would
    /// leave one behind.
    pub(super) fn roll(
        &mut self,
        world: &World,
        folder: &Path,
        codec: &RecordCodec,
        index: &std::sync::Mutex<Index>,
    ) -> io::Result<()> {
        let durable = if self.broken { Err(SyncFailed) } else { self.close(codec) };
        self.notify_waiters(durable);
        if durable.is_err() && !self.broken {
            self.broken = true;
            return Err(io::Error::other(SyncFailed));
        }
        super::lock(index).extend_pack(self.pack, self.end);
        // Another file may have taken the place of the empty one.
        let path = pack_path(folder, self.pack);
        let is_replaced =
            self.file.is_gone_from(&path) && world.disk().open(&path, OpenMode::Read).is_ok();
        let pack = if self.is_unused() && !is_replaced { self.pack } else { self.pack + 1 };
        let pack = self.successor.unwrap_or(pack);
        let covered = hint::Coverage { to: 0, end: 0 };
        let hints = HintWriter::new(open_hints(world, folder, pack), covered, Vec::new());
        *self = open_pack(world, folder, pack, 0, hints)?;
        super::lock(index).extend_pack(pack, 0);
        Ok(())
    }

    /// Syncs the pack and completes its hints.
    pub(super) fn close(&mut self, codec: &RecordCodec) -> Result<(), SyncFailed> {
        if self.broken {
            return Err(SyncFailed);
        }
        self.file.sync_data().map_err(|error| {
            tracing::warn!(pack = self.pack, %error, "cannot sync a pack file to the drive");
            SyncFailed
        })?;
        self.hints.write(codec, self.pack, self.end);
        if let Some(Err(error)) = self.hints.file.as_ref().map(|file| file.sync_data()) {
            tracing::debug!(pack = self.pack, %error, "hints are not durable");
        }
        Ok(())
    }

    fn notify_waiters(&mut self, durable: Result<(), SyncFailed>) {
        for waiting in self.waiting.drain(..) {
            // The waiter may have been cancelled.
            let _ = waiting.send(durable);
        }
    }

    /// Takes the current waiters, which the next sync will serve.
    pub(super) fn begin_sync(&mut self) -> Option<PendingSync> {
        let waiting = std::mem::take(&mut self.waiting);
        let (pack, end, file) = (self.pack, self.end, Arc::clone(&self.file));
        (!waiting.is_empty()).then_some(PendingSync { pack, end, file, waiting })
    }

    pub(super) fn end_sync(
        &mut self,
        codec: &RecordCodec,
        syncing: PendingSync,
        result: io::Result<()>,
    ) {
        let durable = result.map_err(|error| {
            tracing::warn!(pack = syncing.pack, %error, "cannot sync a pack file to the drive");
            SyncFailed
        });
        if self.pack == syncing.pack {
            let new = syncing.end.saturating_sub(self.hints.covered);
            if durable.is_err() {
                // A later sync of the same file may succeed without what this one lost.
                self.broken = true;
                self.notify_waiters(durable);
            } else if new >= HINT_BYTES || self.hints.pending.len() >= HINT_ENTRIES {
                self.hints.write(codec, syncing.pack, syncing.end);
            }
        }
        for waiting in syncing.waiting {
            // The waiter may have been cancelled.
            let _ = waiting.send(durable);
        }
    }
}

/// A sync that runs outside the append lock.
pub(super) struct PendingSync {
    pack: u32,
    end: u64,
    pub(super) file: Arc<dyn File>,
    waiting: Vec<oneshot::Sender<Result<(), SyncFailed>>>,
}
