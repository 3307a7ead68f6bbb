//! Hands queued content to the nodes under a lease, and stores the verdicts that they record.

use node_base::{Duration, NodeId, Sha256, TenantId, feature};
use raft_meta::query::antivirus::{self as query, Unclaimed};
use raft_schema::command::antivirus::{
    SCAN_BATCH_MAX, SCAN_LEASE, ScanRecord, ScanResult, ScanTask,
};
use raft_schema::table;
use raft_schema::table::antivirus::{
    ContentKey, ContentScans, ManifestKeys, NotScannedCause, QueuedScans, ScanClaim, ScanClaims,
    ScanPriority, ScanSize, ScanStatus, ScanSubject, ScanTicket, ScanVerdict, content_id,
};
use raft_schema::table::chunk::Chunks;
use raft_schema::table::item::{Content, Version};
use raft_schema::tables::TableError;

use super::infected::Reporter;
use super::{calling_node, check_count, feed, job, queue};
use crate::rules::{Abort, Txn};

/// Failed scans after which content counts as not scanned.
pub(super) const ATTEMPTS_MAX: u32 = 3;
pub(super) const RETRY_PAUSE: Duration = Duration::from_secs(2);
/// Entries that need no scan, and that one claim removes.
const SETTLED_MAX: usize = 256;
const SIGNATURE_CHARS_MAX: usize = 200;

/// Returns the version that a ticket is for, unless its subject no longer has that content.
fn load(txn: &Txn<'_>, ticket: ScanTicket) -> Result<Option<Version>, TableError> {
    let version = query::subject_version(txn.reader(), ticket.tenant, ticket.subject)?;
    Ok(version.filter(|version| content_id(&version.content) == ticket.content))
}

fn is_due(txn: &Txn<'_>, ticket: ScanTicket, version: &Version) -> Result<bool, TableError> {
    let state = query::state(txn.reader(), txn.now, ticket.tenant, ticket.subject, version)?;
    Ok(state.is_some_and(|state| state.is_due()))
}

fn put_claim(
    txn: &mut Txn<'_>,
    ticket: ScanTicket,
    node: Option<NodeId>,
    span: Duration,
) -> Result<(), TableError> {
    let claim = ScanClaim { node, until: txn.now.after(span) };
    table::put::<ScanClaims>(txn.tables, &(ticket.tenant, ticket.content), &claim)
}

fn holds(txn: &Txn<'_>, ticket: ScanTicket, node: NodeId) -> Result<bool, TableError> {
    let claim = table::get::<ScanClaims>(txn.reader(), &(ticket.tenant, ticket.content))?;
    Ok(claim.is_some_and(|claim| claim.node == Some(node)))
}

pub(super) fn claim(
    txn: &mut Txn<'_>,
    size: ScanSize,
    limit: usize,
) -> Result<Vec<ScanTask>, Abort> {
    let (node, mut tasks) = (calling_node(txn)?, Vec::new());
    if !query::is_enabled(txn.reader())? {
        return Ok(tasks);
    }
    let (mut reporter, mut settled) = (Reporter::default(), 0);
    for priority in ScanPriority::ALL {
        let mut entries = Unclaimed::new(priority, size);
        while tasks.len() < limit.min(SCAN_BATCH_MAX)
            && settled < SETTLED_MAX
            && reporter.reported() < SCAN_BATCH_MAX
            && let Some(ticket) = entries.next(txn.reader(), txn.now)?
        {
            match load(txn, ticket)? {
                Some(version) if is_due(txn, ticket, &version)? => {
                    put_claim(txn, ticket, Some(node), SCAN_LEASE)?;
                    tasks.push(ScanTask { ticket, content: version.content, size: version.size });
                }
                version => {
                    settle(txn, ticket, version.as_ref(), &mut reporter)?;
                    settled += 1;
                }
            }
        }
    }
    Ok(tasks)
}

/// Ends the entry and the claim of a subject that needs no further scan, and reports its verdict.
fn settle(
    txn: &mut Txn<'_>,
    ticket: ScanTicket,
    version: Option<&Version>,
    reporter: &mut Reporter,
) -> Result<(), Abort> {
    table::delete::<ScanClaims>(txn.tables, &(ticket.tenant, ticket.content))?;
    let entry = queue::remove(txn, (ticket.tenant, ticket.subject))?;
    let Some((entry, version)) = entry.zip(version) else { return Ok(()) };
    reporter.report(txn, ticket, version)?;
    let ScanSubject::Version(file, _) = ticket.subject else { return Ok(()) };
    let found = query::verdict(txn.reader(), ticket.tenant, &version.content)?;
    // No reader has waited for an existing file, and a device may hold an earlier version.
    let is_news = found.is_some_and(|(_, verdict)| {
        matches!(verdict.status, ScanStatus::Infected(_))
            || (entry.priority != ScanPriority::Existing && version.superseded_at.is_none())
    });
    if is_news { feed::report(txn, ticket.tenant, file) } else { Ok(()) }
}

pub(super) fn renew(txn: &mut Txn<'_>, tickets: &[ScanTicket]) -> Result<(), Abort> {
    check_count("tickets", tickets.len(), SCAN_BATCH_MAX)?;
    let node = calling_node(txn)?;
    for &ticket in tickets {
        if holds(txn, ticket, node)? {
            put_claim(txn, ticket, Some(node), SCAN_LEASE)?;
        }
    }
    Ok(())
}

pub(super) fn end_stalled(
    txn: &mut Txn<'_>,
    claims: &[((TenantId, Sha256), ScanClaim)],
) -> Result<(), Abort> {
    check_count("claims", claims.len(), SCAN_BATCH_MAX)?;
    for (key, seen) in claims {
        if table::get::<ScanClaims>(txn.reader(), key)? == Some(*seen) {
            table::delete::<ScanClaims>(txn.tables, key)?;
        }
    }
    Ok(())
}

pub(super) fn record(
    txn: &mut Txn<'_>,
    signatures: u32,
    results: &[ScanRecord],
) -> Result<(), Abort> {
    check_count("results", results.len(), SCAN_BATCH_MAX)?;
    let Some(scanner) = super::enabled(txn)? else { return Ok(()) };
    let (node, mut reporter) = (calling_node(txn)?, Reporter::default());
    for ScanRecord { ticket, key, result } in results {
        let (ticket, is_holder) = (*ticket, holds(txn, *ticket, node)?);
        let Some(version) = load(txn, ticket)? else {
            // The next claim drops the entry, and hands out any equal content.
            if is_holder {
                table::delete::<ScanClaims>(txn.tables, &(ticket.tenant, ticket.content))?;
            }
            continue;
        };
        let key = store_key(txn, ticket, &version.content, *key)?;
        let status = match result {
            ScanResult::Clean => Some(ScanStatus::Clean),
            ScanResult::Infected(name) => {
                Some(ScanStatus::Infected(super::printable(name, SIGNATURE_CHARS_MAX)))
            }
            ScanResult::TooLarge => Some(ScanStatus::NotScanned(NotScannedCause::TooLarge)),
            ScanResult::Encrypted => Some(ScanStatus::NotScanned(NotScannedCause::Encrypted)),
            ScanResult::Unsupported => Some(ScanStatus::NotScanned(NotScannedCause::Unsupported)),
            ScanResult::Failed if is_holder => count_failure(txn, ticket)?,
            ScanResult::Failed | ScanResult::Returned | ScanResult::Known => None,
        };
        let scanned = key.zip(status);
        if let Some((key, status)) = scanned.clone() {
            let (scanned_at, round) = (txn.now, scanner.round);
            store_verdict(txn, ticket, key, ScanVerdict { status, scanned_at, signatures, round })?;
        }
        // A node with old signatures records a verdict that may count as aged at once.
        if scanned.is_some() || !is_due(txn, ticket, &version)? {
            settle(txn, ticket, Some(&version), &mut reporter)?;
        } else if is_holder {
            put_claim(txn, ticket, None, RETRY_PAUSE)?;
        }
    }
    Ok(())
}

/// Returns the content's key, if it is known. A manifest keeps the one that the node has computed.
fn store_key(
    txn: &mut Txn<'_>,
    ScanTicket { tenant, .. }: ScanTicket,
    content: &Content,
    computed: Option<ContentKey>,
) -> Result<Option<ContentKey>, TableError> {
    let manifest = match content {
        Content::Inline(chunks) => return Ok(ContentKey::of(chunks)),
        Content::Paged(manifest) => (tenant, *manifest),
    };
    match (table::get::<ManifestKeys>(txn.reader(), &manifest)?, computed) {
        (None, Some(key)) if table::has::<Chunks>(txn.reader(), &(tenant, key.last_chunk))? => {
            table::put::<ManifestKeys>(txn.tables, &manifest, &key)?;
            Ok(Some(key))
        }
        (stored, _) => Ok(stored),
    }
}

/// Returns the verdict if this was the last attempt.
fn count_failure(txn: &mut Txn<'_>, ticket: ScanTicket) -> Result<Option<ScanStatus>, TableError> {
    let key = (ticket.tenant, ticket.subject);
    let Some(mut entry) = table::get::<QueuedScans>(txn.reader(), &key)? else { return Ok(None) };
    entry.failures = entry.failures.saturating_add(1);
    table::put::<QueuedScans>(txn.tables, &key, &entry)?;
    Ok((entry.failures >= ATTEMPTS_MAX).then_some(ScanStatus::NotScanned(NotScannedCause::Failed)))
}

fn store_verdict(
    txn: &mut Txn<'_>,
    ScanTicket { tenant, .. }: ScanTicket,
    key: ContentKey,
    mut verdict: ScanVerdict,
) -> Result<(), TableError> {
    let old = table::get::<ContentScans>(txn.reader(), &key.in_tenant(tenant))?;
    // Neither a node with older signatures nor a late scan undoes a finding or a release.
    if old.as_ref().is_some_and(|old| old.status.signature().is_some()) {
        return Ok(());
    }
    let old = old.map(|old| old.status);
    if let (Some(ScanStatus::ReleasedUnscanned(_)), Some(cause)) = (&old, verdict.status.cause()) {
        verdict.status = ScanStatus::ReleasedUnscanned(cause);
    }
    table::put::<ContentScans>(txn.tables, &key.in_tenant(tenant), &verdict)?;
    let was_clean = old == Some(ScanStatus::Clean) && txn.level()? >= feature::UNSCANNED_RELEASE;
    if (old.is_some() && verdict.status.signature().is_some())
        || (was_clean && verdict.status.cause().is_some())
    {
        // Other versions with this content have left the queue, and no index leads to them.
        job::start(txn, Some(tenant))?;
    }
    Ok(())
}
