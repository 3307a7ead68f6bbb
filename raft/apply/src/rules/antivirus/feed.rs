//! Reports verdicts and releases in the change feed, so that clients fetch what they were refused,
//! and set aside what is infected.

use node_base::{FileId, TenantId, feature};
use raft_meta::query::antivirus::{self as query, Finding};
use raft_schema::chain::Chain;
use raft_schema::table::antivirus::ContentKey;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::item::ItemId;

use crate::rules::item::tree::{feed_draft, leaf};
use crate::rules::{Abort, Txn, feed};

/// The most files with equal content that one release reports. Sync clients also poll for those
/// that they were refused.
const RELEASES_MAX: usize = 1_000;

/// Reports that a version of a file has a new state, unless the file is in the trash.
pub(super) fn report(txn: &mut Txn<'_>, tenant: TenantId, file: FileId) -> Result<(), Abort> {
    if txn.level()? < feature::PENDING_DELIVERY {
        return Ok(());
    }
    let chain = Chain::of(txn.reader(), tenant, ItemId::File(file))?;
    let Some(chain) = chain.filter(|chain| !chain.is_trashed()) else { return Ok(()) };
    let (id, item) = leaf(&chain)?;
    feed::append(txn, tenant, item.share, feed_draft(id, &item, ChangeKind::Attributes))
}

/// Reports the listed files that have this content.
pub(super) fn report_release(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    finding: Finding,
    content: ContentKey,
) -> Result<(), Abort> {
    let mut files = Vec::new();
    for key in finding.keys(txn.reader(), tenant, None)? {
        if query::listed(txn.reader(), key, finding)?.is_some_and(|found| found.key == content) {
            files.push(key.1);
        }
    }
    files.dedup();
    files.into_iter().take(RELEASES_MAX).try_for_each(|file| report(txn, tenant, file))
}
