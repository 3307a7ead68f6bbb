//! Metrics that the operations layer counts, because they cover every protocol.

use std::sync::atomic::Ordering;

use api_ops::Ops;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::Metrics;

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OperationLabel {
    operation: &'static str,
}

#[derive(Default)]
pub(super) struct OperationMetrics {
    file_operations: Family<OperationLabel, Counter>,
    waiting: Gauge,
    wakeups: Counter,
}

impl OperationMetrics {
    pub(super) fn register(&self, to: &mut Registry) {
        let help = "File operations started, including those that failed";
        to.register("file_operations", help, self.file_operations.clone());
        let help = "Long polls, event streams and WebSocket subscriptions waiting for a change";
        to.register("sync_waiting_requests", help, self.waiting.clone());
        to.register("sync_wakeups", "Times a write woke a waiting request", self.wakeups.clone());
    }
}

impl Metrics {
    /// Copies the current totals of `ops` into the registry, before a scrape.
    pub(super) fn copy_totals(&self, ops: &Ops) {
        // Concurrent scrapes must not move a counter backwards.
        let raise = |counter: &Counter, total| {
            counter.inner().fetch_max(total, Ordering::Relaxed);
        };
        let (files, waits) = (ops.file_stats(), ops.wait_stats());
        raise(&self.uploaded_bytes, files.uploaded_bytes);
        raise(&self.downloaded_bytes, files.downloaded_bytes);
        raise(&self.chunks_deduplicated, files.deduplicated_chunks);
        for (operation, total) in files.operations {
            let label = OperationLabel { operation: operation.name() };
            raise(&self.operations.file_operations.get_or_create(&label), total);
        }
        raise(&self.operations.wakeups, waits.wakeups);
        self.operations.waiting.set(i64::try_from(waits.waiting).unwrap_or(i64::MAX));
    }
}
