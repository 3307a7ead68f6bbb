//! Keeps infected content withheld when it comes from a backup or an archive, whether or not a
//! scanner runs.

use node_base::{FileId, TenantId, feature};
use raft_meta::query::antivirus::{compute_key, is_enabled};
use raft_schema::table;
use raft_schema::table::antivirus::{
    ContentScans, InfectedVersions, ManifestKeys, ScanVerdict, Scanner, Scanners,
};
use raft_schema::table::item::{Content, Versions};
use raft_schema::tables::TableError;

use crate::rules::Txn;

/// Makes a tenant's verdicts count: a cluster that has never had a scanner looks for none.
pub(crate) fn honour_verdicts(txn: &mut Txn<'_>, tenant: TenantId) -> Result<(), TableError> {
    if !table::has::<Scanners>(txn.reader(), &())?
        && !table::some::<ContentScans>(txn.reader(), &(tenant,), 1)?.is_empty()
    {
        table::put::<Scanners>(txn.tables, &(), &Scanner::default())?;
    }
    Ok(())
}

/// Lets a restored manifest find the signature that this cluster has found in equal content.
pub(crate) fn link_manifest(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    content: &Content,
) -> Result<(), TableError> {
    if let Content::Paged(manifest) = content
        && txn.level()? >= feature::PENDING_DELIVERY
        && !table::some::<ContentScans>(txn.reader(), &(tenant,), 1)?.is_empty()
        && let Some(key) = compute_key(txn.reader(), tenant, content)?
        && let Some(verdict) = table::get::<ContentScans>(txn.reader(), &key.in_tenant(tenant))?
        && verdict.status.signature().is_some()
    {
        table::put::<ManifestKeys>(txn.tables, &(tenant, *manifest), &key)?;
    }
    Ok(())
}

/// Gives a restored version the backup's verdict. A release in this cluster still counts.
pub(crate) fn adopt_infection(
    txn: &mut Txn<'_>,
    version @ (tenant, ..): (TenantId, FileId, u32),
    verdict: &ScanVerdict,
) -> Result<(), TableError> {
    let Some(row) = table::get::<Versions>(txn.reader(), &version)? else { return Ok(()) };
    let Some(key) = compute_key(txn.reader(), tenant, &row.content)? else { return Ok(()) };
    let known = table::get::<ContentScans>(txn.reader(), &key.in_tenant(tenant))?;
    if known.is_none_or(|known| known.status.signature().is_none()) {
        table::put::<ContentScans>(txn.tables, &key.in_tenant(tenant), verdict)?;
    }
    honour_verdicts(txn, tenant)?;
    link_manifest(txn, tenant, &row.content)?;
    // A running scanner lists the version when it reports it.
    if !is_enabled(txn.reader())? {
        table::put::<InfectedVersions>(txn.tables, &version, &())?;
    }
    Ok(())
}
