//! Metrics of virus scanning.

use std::sync::atomic::Ordering;

use api_ops::Ops;

use super::page::Page;

pub(super) async fn write(page: &mut Page, ops: &Ops) {
    let counters = ops.antivirus().counters();
    let help = "Virus scans on this node by result: clean, infected, too_large, encrypted, \
                unsupported or failed (one attempt)";
    page.metric("counter", "scaidrive_virus_scans", help);
    for (result, count) in counters.by_result() {
        page.sample(&[("result", &result)], count);
    }
    let help = "File content that this node passed to the virus scanner";
    page.counter("virus_scan_bytes", help, counters.bytes.load(Ordering::Relaxed));
    let Ok(status) = ops.antivirus().local_status().await else { return };
    let help = "Versions that wait for a virus scan, up to 100,000; cluster-wide";
    page.gauge("virus_scan_queue", help, status.queued);
    let help = "1 while virus scanning is on; cluster-wide";
    page.gauge("virus_scanning_enabled", help, u8::from(status.settings.is_some()));
    let own = status.reports.iter().find(|(node, _)| *node == ops.node).map(|(_, report)| report);
    let help = "1 while virus scanning is on and this node's scanner passes its checks";
    page.gauge("virus_scanner_up", help, u8::from(own.is_some_and(|it| it.error.is_none())));
    let seconds = own.and_then(|report| report.built_at).map_or(0, |at| at.millis() / 1_000);
    let help = "Unix time at which the signatures of this node's scanner were built, or 0";
    page.gauge("virus_signatures_timestamp_seconds", help, seconds);
}
