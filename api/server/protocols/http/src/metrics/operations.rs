//! Metrics that the operations layer counts, because they cover every protocol.

use std::sync::atomic::Ordering;

use api_ops::Ops;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::{Metrics, ResultLabel};

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct OperationLabel {
    operation: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct KindLabel {
    kind: &'static str,
}

#[derive(Default)]
pub(super) struct OperationMetrics {
    file_operations: Family<OperationLabel, Counter>,
    waiting: Gauge,
    wakeups: Counter,
    budget_rejections: Family<KindLabel, Counter>,
    mail_messages: Family<ResultLabel, Counter>,
    mail_queued: Gauge,
}

impl OperationMetrics {
    pub(super) fn register(&self, to: &mut Registry) {
        let help = "File operations started, including those that failed";
        to.register("file_operations", help, self.file_operations.clone());
        let help = "Long polls, event streams and WebSocket subscriptions waiting for a change";
        to.register("sync_waiting_requests", help, self.waiting.clone());
        to.register("sync_wakeups", "Times a write woke a waiting request", self.wakeups.clone());
        let help = "Requests rejected because of a budget, by its kind";
        to.register("budget_rejections", help, self.budget_rejections.clone());
        let help = "The cluster's e-mail by result: sent, deferred, rejected, expired or dropped";
        to.register("mail_messages", help, self.mail_messages.clone());
        let help = "E-mail messages that are waiting for delivery in the cluster";
        to.register("mail_queued", help, self.mail_queued.clone());
    }
}

impl Metrics {
    /// Copies the current totals of `ops` into the registry, before a scrape.
    pub async fn copy_totals(&self, ops: &Ops) {
        // Concurrent scrapes must not move a counter backwards.
        let raise = |counter: &Counter, total| {
            counter.inner().fetch_max(total, Ordering::Relaxed);
        };
        let (files, waits) = (ops.file_stats(), ops.feed().wait_stats());
        raise(&self.uploaded_bytes, files.uploaded_bytes);
        raise(&self.downloaded_bytes, files.downloaded_bytes);
        raise(&self.chunks_deduplicated, files.deduplicated_chunks);
        for (operation, total) in files.operations {
            let label = OperationLabel { operation: operation.name() };
            raise(&self.operations.file_operations.get_or_create(&label), total);
        }
        raise(&self.operations.wakeups, waits.wakeups);
        self.operations.waiting.set(i64::try_from(waits.waiting).unwrap_or(i64::MAX));
        for (kind, total) in ops.limits().budget_rejections() {
            let label = KindLabel { kind: kind.name() };
            raise(&self.operations.budget_rejections.get_or_create(&label), total);
        }
        let Ok(mail) = ops.mail().mail_totals().await else { return };
        self.operations.mail_queued.set(i64::try_from(mail.queued()).unwrap_or(i64::MAX));
        for (result, total) in [
            ("sent", mail.sent),
            ("deferred", mail.failed_attempts),
            ("rejected", mail.rejected),
            ("expired", mail.expired),
            ("dropped", mail.dropped),
        ] {
            raise(&self.operations.mail_messages.get_or_create(&ResultLabel { result }), total);
        }
    }
}
