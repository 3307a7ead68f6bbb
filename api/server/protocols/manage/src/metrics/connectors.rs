//! Metrics of connectors.

use std::sync::atomic::Ordering;

use api_connectors::Connectors;

use super::page::Page;

pub(super) async fn write(page: &mut Page, connectors: &Connectors) {
    if let Ok(counts) = connectors.count_by_state().await {
        let help = "Connectors by state: ok, paused, failing (the last run failed for some or \
                    all files) or held (deletions wait for a decision); cluster-wide";
        page.gauges(("connectors", "state"), help, counts);
    }
    let stats = connectors.stats();
    for (name, help, counter) in [
        ("connector_runs", "Connector runs that ended on this node", &stats.runs),
        ("connector_failed_runs", "Connector runs that failed as a whole", &stats.failed_runs),
        ("connector_path_errors", "Paths that a run could not synchronize", &stats.path_errors),
        ("connector_read_bytes", "File content read from sources", &stats.read_bytes),
        ("connector_written_bytes", "File content written to sources", &stats.written_bytes),
    ] {
        page.counter(name, help, counter.load(Ordering::Relaxed));
    }
}
