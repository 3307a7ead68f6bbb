//! Keeps the earlier attributes of files under a legal hold, until the hold ends.

use node_base::{ConflictId, FileId, TenantId, feature};
use raft_meta::query::compliance::coverage::Coverage;
use raft_schema::table::attribute::{
    Attributes, KeptAttributeSweeps, KeptAttributes, ReplacedAttributes,
};
use raft_schema::table::compliance::RuleId;
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::{self, range};
use raft_schema::tables::{Reader, TableError};

use crate::rules::{Abort, Txn};

const SWEEP_MAX: usize = 256;

fn is_held(tables: &dyn Reader, tenant: TenantId, file: FileId) -> Result<bool, TableError> {
    if raft_meta::query::restore::are_purges_paused(tables, tenant)? {
        return Ok(true);
    }
    let Some(mut coverage) = Coverage::of(tables, tenant)? else { return Ok(false) };
    let Some(item) = table::get::<Items>(tables, &(tenant, ItemId::File(file)))? else {
        return Ok(false);
    };
    Ok(coverage.of_file(tables, file, &item)?.keys().any(|rule| matches!(rule, RuleId::Hold(..))))
}

/// Keeps attributes that are about to be lost. Refusing the change would reveal the hold.
pub(super) fn keep_if_held(
    txn: &mut Txn<'_>,
    item: ItemId,
    attributes: Attributes,
    conflict: Option<ConflictId>,
) -> Result<(), Abort> {
    let ItemId::File(file) = item else { return Ok(()) };
    let (tenant, replaced_by) = txn.author()?;
    if txn.level()? < feature::KEPT_ATTRIBUTES || !is_held(txn.reader(), tenant, file)? {
        return Ok(());
    }
    let newest = range::read::<KeptAttributes>(txn.reader(), &(tenant, file), None, true, 1)?;
    let number = newest.first().map_or(0, |(key, _)| key.2.saturating_add(1));
    let row = ReplacedAttributes { attributes, conflict, replaced_at: txn.now, replaced_by };
    Ok(table::put::<KeptAttributes>(txn.tables, &(tenant, file, number), &row)?)
}

/// Examines the next rows, deletes those of files that are no longer held, and returns how many.
pub(crate) fn expire(txn: &mut Txn<'_>, limit: usize) -> Result<usize, TableError> {
    let start = table::get::<KeptAttributeSweeps>(txn.reader(), &())?;
    let limit = limit.min(SWEEP_MAX);
    let rows = range::read::<KeptAttributes>(txn.reader(), &(), start.as_ref(), false, limit + 1)?;
    match rows.get(limit) {
        Some((next, _)) => table::put::<KeptAttributeSweeps>(txn.tables, &(), next)?,
        None if start.is_some() => table::delete::<KeptAttributeSweeps>(txn.tables, &())?,
        None => {}
    }
    let mut deleted = 0;
    for (key, _) in rows.iter().take(limit) {
        if !is_held(txn.reader(), key.0, key.1)? {
            table::delete::<KeptAttributes>(txn.tables, key)?;
            deleted += 1;
        }
    }
    Ok(deleted)
}

/// Removes up to `limit` rows of a purged file, and returns how many.
pub(crate) fn forget(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    item: ItemId,
    limit: usize,
) -> Result<usize, TableError> {
    let ItemId::File(file) = item else { return Ok(0) };
    // This lookup is cached for a tenant without rows.
    if limit == 0 || table::some::<KeptAttributes>(txn.reader(), &(tenant,), 1)?.is_empty() {
        return Ok(0);
    }
    let keys = table::some::<KeptAttributes>(txn.reader(), &(tenant, file), limit)?;
    for key in &keys {
        table::delete::<KeptAttributes>(txn.tables, key)?;
    }
    Ok(keys.len())
}
