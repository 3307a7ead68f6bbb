//! Hands documents to tantivy in batches, and bounds the memory of indexing.

use std::sync::mpsc::{self, Receiver, SyncSender};
use std::time::Duration;

use roaring::RoaringBitmap;
use tantivy::index::SegmentId;
use tantivy::indexer::{IndexWriterOptions, NoMergePolicy, UserOperation};
use tantivy::schema::Value;
use tantivy::{Document, Index, IndexWriter, TantivyDocument, Term};

use super::analyzer::Analyzer;
use super::merges::Merges;
use super::schema::Fields;
use crate::Result;
use crate::error::classify;

/// Tantivy writes a segment when it has buffered this much.
const SEGMENT_BUFFER_BYTES: usize = 48 << 20;
/// The limits of a batch. Each batch wakes tantivy's thread once.
const BATCH_OPERATIONS: usize = 1_024;
const BATCH_BYTES: usize = 512 << 10;
/// If tantivy's thread has failed, a batch may never be taken. The next write reports that.
const BATCH_WAIT_MAX: Duration = Duration::from_secs(10);

pub(super) struct Writer {
    pub(super) analyzer: Analyzer,
    merges: Merges,
    inner: IndexWriter<QueuedDocument>,
    fields: Fields,
    /// The ids of all documents, committed or not. Deleting an id costs a lookup in every segment,
    /// which new items can skip.
    ids: RoaringBitmap,
    batch: Vec<UserOperation<QueuedDocument>>,
    batch_bytes: usize,
    /// Disconnects when tantivy has taken the previous batch. Its own queue ignores sizes.
    previous: Option<Receiver<()>>,
}

impl Writer {
    pub(super) fn open(
        index: &Index,
        fields: Fields,
        ids: RoaringBitmap,
        merges: Merges,
    ) -> Result<Self> {
        let options = IndexWriterOptions::builder()
            .memory_budget_per_thread(SEGMENT_BUFFER_BYTES)
            .num_merge_threads(1)
            .build();
        let inner = index.writer_with_options(options).map_err(classify)?;
        inner.set_merge_policy(Box::new(merges.clone()));
        // A crash leaves files behind whose names the next commit may need.
        inner.garbage_collect_files().wait().map_err(classify)?;
        Ok(Self {
            analyzer: Analyzer::new(),
            merges,
            inner,
            fields,
            ids,
            batch: Vec::new(),
            batch_bytes: 0,
            previous: None,
        })
    }

    pub(super) fn put(&mut self, id: u32, document: TantivyDocument) -> Result<()> {
        self.delete(id)?;
        self.ids.insert(id);
        let stored = document.get_first(self.fields.stored).and_then(|value| value.as_bytes());
        self.batch_bytes += stored.map_or(0, <[u8]>::len);
        let document = Box::new(document);
        self.push(UserOperation::Add(QueuedDocument { document, receipt: None }))
    }

    pub(super) fn delete(&mut self, id: u32) -> Result<()> {
        if !self.ids.remove(id) {
            return Ok(());
        }
        self.push(UserOperation::Delete(Term::from_field_u64(self.fields.id, u64::from(id))))
    }

    pub(super) fn commit(&mut self, payload: &str) -> Result<()> {
        // An idle node holds no cache of words.
        self.analyzer = Analyzer::new();
        self.send_batch()?;
        let mut commit = self.inner.prepare_commit().map_err(classify)?;
        commit.set_payload(payload);
        commit.commit().map(drop).map_err(classify)
    }

    pub(super) fn pause_merges(&self) {
        self.inner.set_merge_policy(Box::new(NoMergePolicy));
    }

    /// Starts to rewrite segments without their deleted documents, and resumes merges.
    pub(super) fn rewrite(&mut self, segments: impl Iterator<Item = SegmentId>) {
        segments.for_each(|segment| drop(self.inner.merge(&[segment])));
        self.inner.set_merge_policy(Box::new(self.merges.clone()));
    }

    fn push(&mut self, operation: UserOperation<QueuedDocument>) -> Result<()> {
        self.batch.push(operation);
        if self.batch.len() >= BATCH_OPERATIONS || self.batch_bytes >= BATCH_BYTES {
            self.send_batch()?;
        }
        Ok(())
    }

    fn send_batch(&mut self) -> Result<()> {
        let (sender, receiver) = mpsc::sync_channel(0);
        let last = self.batch.iter_mut().rfind(|it| matches!(it, UserOperation::Add(_)));
        if let Some(UserOperation::Add(last)) = last {
            last.receipt = Some(sender);
        }
        self.batch_bytes = 0;
        self.inner.run(self.batch.drain(..)).map_err(classify)?;
        if let Some(previous) = self.previous.replace(receiver) {
            let _ = previous.recv_timeout(BATCH_WAIT_MAX);
        }
        Ok(())
    }
}

struct QueuedDocument {
    /// Boxed, because tantivy's queue has room for 40,000 of these even while it is empty.
    document: Box<TantivyDocument>,
    /// Set in the last document of a batch.
    receipt: Option<SyncSender<()>>,
}

impl Document for QueuedDocument {
    type Value<'a> = <TantivyDocument as Document>::Value<'a>;
    type FieldsValuesIter<'a> = <TantivyDocument as Document>::FieldsValuesIter<'a>;

    fn iter_fields_and_values(&self) -> Self::FieldsValuesIter<'_> {
        self.document.iter_fields_and_values()
    }

    fn into_tantivy_document(self) -> TantivyDocument {
        drop(self.receipt);
        *self.document
    }
}
