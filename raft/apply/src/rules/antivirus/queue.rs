//! Adds content to the queue for virus scans, and takes it out.

use node_base::{FileId, TenantId, feature};
use raft_meta::query::antivirus::{self as query, ScanState};
use raft_schema::caller::Caller;
use raft_schema::command::antivirus::SCAN_REQUESTS_MAX;
use raft_schema::table::antivirus::{
    InfectedVersions, QueuedScan, QueuedScans, ScanPriority, ScanQueue, ScanSize, ScanSubject,
    content_id,
};
use raft_schema::table::item::{Version, Versions};
use raft_schema::table::{self, Table};
use raft_schema::tables::TableError;

use crate::rules::{Abort, Txn};

/// Entries that the command which turns scanning off deletes. A job deletes the rest.
pub(super) const DISCARDED_MAX: usize = 1_000;

type SubjectKey = (TenantId, ScanSubject);

/// Queues the content that a version or a conflict has just received, unless it has a current
/// verdict. Known infected content is queued too, so that the claim reports it.
pub(crate) fn add_new(
    txn: &mut Txn<'_>,
    key @ (tenant, subject): SubjectKey,
    version: &Version,
) -> Result<(), TableError> {
    let Some(state) = query::state(txn.reader(), txn.now, tenant, subject, version)? else {
        return Ok(());
    };
    if !query::is_enabled(txn.reader())? {
        // Only content with a signature has a state now.
        let ScanSubject::Version(file, number) = subject else { return Ok(()) };
        return table::put::<InfectedVersions>(txn.tables, &(tenant, file, number), &());
    }
    let has_signature = state.status.as_ref().is_some_and(|it| it.signature().is_some());
    if !state.is_due() && !has_signature && !state.is_unlisted() {
        return Ok(());
    }
    let is_from_outsider = match txn.caller {
        Caller::Link(_) => true,
        Caller::User(caller) => table::guest::is_guest(txn.reader(), tenant, caller.user)?,
        Caller::Node(_) | Caller::System(_) => false,
    };
    let is_imported = txn.caller.connector().is_some() && txn.level()? >= feature::PENDING_DELIVERY;
    put(txn, key, version, priority(&state, is_from_outsider), is_from_outsider || is_imported)
}

/// Returns whether the caller did not upload a version that they are about to copy.
pub(crate) fn is_foreign(txn: &Txn<'_>, file: FileId, number: u32) -> Result<bool, Abort> {
    if !query::is_enabled(txn.reader())? || txn.level()? < feature::PENDING_DELIVERY {
        return Ok(false);
    }
    let (tenant, user) = txn.author()?;
    let version = table::get::<Versions>(txn.reader(), &(tenant, file, number))?;
    let key = (tenant, ScanSubject::Version(file, number));
    Ok(version.is_some_and(|version| version.created_by != user)
        || table::get::<QueuedScans>(txn.reader(), &key)?.is_some_and(|it| it.is_from_outsider))
}

/// Makes the author of such a copy wait for its verdict like everyone else.
pub(crate) fn mark_foreign(txn: &mut Txn<'_>, file: FileId, number: u32) -> Result<(), Abort> {
    let key = (txn.author()?.0, ScanSubject::Version(file, number));
    if let Some(entry) = table::get::<QueuedScans>(txn.reader(), &key)? {
        let entry = QueuedScan { is_from_outsider: true, ..entry };
        table::put::<QueuedScans>(txn.tables, &key, &entry)?;
    }
    Ok(())
}

fn priority(state: &ScanState, is_urgent: bool) -> ScanPriority {
    match (is_urgent, state.is_aged) {
        (true, _) => ScanPriority::Urgent,
        (false, false) => ScanPriority::New,
        (false, true) => ScanPriority::Existing,
    }
}

/// Queues what readers have found without a current verdict, or moves it ahead if they wait.
pub(super) fn request(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    subjects: &[ScanSubject],
    is_awaited: bool,
) -> Result<(), Abort> {
    super::check_count("subjects", subjects.len(), SCAN_REQUESTS_MAX)?;
    for &subject in subjects {
        if let Some(version) = query::subject_version(txn.reader(), tenant, subject)?
            && let Some(state) = query::state(txn.reader(), txn.now, tenant, subject, &version)?
            && state.needs_request(is_awaited)
        {
            put(txn, (tenant, subject), &version, priority(&state, is_awaited), false)?;
        }
    }
    Ok(())
}

fn queue_key((tenant, subject): SubjectKey, entry: &QueuedScan) -> <ScanQueue as Table>::Key {
    (entry.priority.lane(entry.size), entry.index, tenant, subject)
}

/// Puts a subject at the end of a lane. An earlier entry passes on its origin and its failures.
pub(super) fn put(
    txn: &mut Txn<'_>,
    key: SubjectKey,
    version: &Version,
    priority: ScanPriority,
    is_from_outsider: bool,
) -> Result<(), TableError> {
    let old = remove(txn, key)?;
    let entry = QueuedScan {
        priority,
        size: ScanSize::of(version.size),
        index: txn.index,
        queued_at: txn.now,
        is_from_outsider: is_from_outsider || old.is_some_and(|old| old.is_from_outsider),
        failures: old.map_or(0, |old| old.failures),
    };
    table::put::<ScanQueue>(txn.tables, &queue_key(key, &entry), &content_id(&version.content))?;
    table::put::<QueuedScans>(txn.tables, &key, &entry)
}

/// Takes a subject out of the queue, and returns its entry if it had one.
pub(crate) fn remove(txn: &mut Txn<'_>, key: SubjectKey) -> Result<Option<QueuedScan>, TableError> {
    let entry = table::get::<QueuedScans>(txn.reader(), &key)?;
    if let Some(entry) = &entry {
        table::delete::<ScanQueue>(txn.tables, &queue_key(key, entry))?;
        table::delete::<QueuedScans>(txn.tables, &key)?;
    }
    Ok(entry)
}

/// Deletes up to `limit` entries, and returns whether more are left.
pub(super) fn discard(txn: &mut Txn<'_>, limit: usize) -> Result<bool, TableError> {
    let keys = table::some::<QueuedScans>(txn.reader(), &(), limit.saturating_add(1))?;
    for key in keys.iter().take(limit) {
        remove(txn, *key)?;
    }
    Ok(keys.len() > limit)
}
