//! Metrics of this node's search index.

use api_search::{IndexStatus, Stats};

use super::page::Page;

pub(super) fn write(page: &mut Page, stats: Stats) {
    let help = "1 if this node's search index cannot be opened or written";
    page.gauge("search_index_failed", help, u8::from(stats.status == IndexStatus::Failed));
    page.gauge("search_documents", "Files and folders in the keyword index", stats.documents);
    page.gauge("search_vectors", "Passages in the vector indexes", stats.vectors);
    let pending = [("keyword", stats.keyword_pending), ("vector", stats.vector_pending)];
    page.gauges(("search_pending", "index"), "Items waiting to be indexed", pending);
    let help = "Files whose content could not be extracted or embedded";
    page.gauge("search_failed_files", help, stats.failed);
    let help = "Tenants whose embedding provider, token budget or vector store is failing";
    page.gauge("search_stalled_tenants", help, stats.stalled_tenants);
    page.counter(
        "search_rebuilds",
        "Corrupt indexes that were deleted and rebuilt",
        stats.rebuilds,
    );
    let help = "Files whose text was extracted outside the batches of small plain text";
    page.counter("search_extractions", help, stats.extractions);
    let help = "Tokens embedded for documents and queries";
    page.counter("search_embedded_tokens", help, stats.embedded_tokens);
}
