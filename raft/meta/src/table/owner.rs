//! Which tenant a row belongs to.
//!
//! A table whose key starts with a [`TenantId`] needs no entry here. Every other table is listed in
//! [`ownership`], and a test fails until it is.

use node_base::{JobId, TenantId};

use super::quota::QuotaTarget;
use super::{
    KeyReader, Kind, Part, Table, audit, budget, check, chunk, cluster, compliance, credential,
    dav, decode, encode_key, get_part, identity, item, job, link, listing, lock, mail, people,
    quota, raw, restore, save, share, split_kind, upload,
};
use crate::tables::{Reader, TableError};

/// Returns the tenant that a stored key and value name.
pub type RowOwner = fn(&[u8], &[u8]) -> Result<Option<TenantId>, TableError>;

/// How the rows of a table are assigned to tenants.
#[derive(Debug, Clone, Copy)]
pub enum Ownership {
    /// No row belongs to a tenant.
    Cluster,
    /// The key starts with the tenant, whose rows are one [`range`].
    Prefix,
    /// The key names a job, and the row belongs to that job's tenant.
    Job,
    /// The key or the value names the tenant.
    Row(RowOwner),
}

macro_rules! by_row {
    ($table:ty, |$key:pat_param, $row:pat_param| $owner:expr) => {
        Ownership::Row(|key, value| {
            let Some(($key, $row)) = decode::<$table>(key, value)? else { return Ok(None) };
            Ok($owner.into())
        })
    };
}

const CLUSTER_TABLES: &[Kind] = &[
    audit::AuditBatches::KIND,
    chunk::Holds::KIND,
    chunk::Spent::KIND,
    cluster::AgreedLevels::KIND,
    cluster::Authorities::KIND,
    cluster::Clusters::KIND,
    cluster::JoinTokens::KIND,
    cluster::Maps::KIND,
    cluster::Nodes::KIND,
    cluster::Releases::KIND,
    cluster::RepairRates::KIND,
    dav::MountNamesSince::KIND,
    super::deletion::TenantDeletions::KIND,
    // Holds only digests, and tolerates a missing grant.
    identity::GrantsByAge::KIND,
    identity::SigningKeys::KIND,
    mail::MailCounters::KIND,
    mail::MailSenders::KIND,
    people::Partners::KIND,
    restore::LastBackup::KIND,
    restore::PausedIntegrations::KIND,
    restore::Restores::KIND,
    super::transfer::Transfers::KIND,
    super::keys::RootKeys::KIND,
    super::keys::Encryptions::KIND,
    super::keys::KeyReports::KIND,
    super::keys::KeyProbes::KIND,
    super::conversion::Conversions::KIND,
    super::backup::BackupSchedules::KIND,
    super::backup::BackupRuns::KIND,
    // Cursors of backfills. They move past a deleted tenant.
    listing::ListingBackfill::KIND,
    save::TrashBackfills::KIND,
    share::ExpiryBackfills::KIND,
];

/// Returns how a table's rows belong to tenants, or `None` for an unknown table.
pub fn ownership(kind: Kind) -> Option<Ownership> {
    Some(match kind {
        job::ActiveJobs::KIND
        | job::JobsByExpiry::KIND
        | job::SubtreeJobs::KIND
        | job::StagingLayers::KIND
        | job::StagedRows::KIND
        | job::StagedReferences::KIND
        | compliance::Restores::KIND
        | compliance::RestoreHistories::KIND
        | compliance::RestoreTasks::KIND => Ownership::Job,
        audit::OutcomesByAge::KIND => by_row!(audit::OutcomesByAge, |key, ()| key.1),
        chunk::Condemned::KIND => by_row!(chunk::Condemned, |key, ()| key.1),
        chunk::Reaped::KIND => by_row!(chunk::Reaped, |key, _| key.1),
        credential::CredentialsByDigest::KIND => {
            by_row!(credential::CredentialsByDigest, |_, row| row.0)
        }
        dav::MultipartDue::KIND => by_row!(dav::MultipartDue, |key, _| key.1),
        identity::Grants::KIND => by_row!(identity::Grants, |_, row| row.user.map(|user| user.0)),
        item::Sweeps::KIND => by_row!(item::Sweeps, |_, row| row.0),
        job::Jobs::KIND => by_row!(job::Jobs, |_, row| row.tenant),
        link::LinkKeys::KIND => by_row!(link::LinkKeys, |_, row| row.0),
        lock::LocksDue::KIND => by_row!(lock::LocksDue, |key, ()| key.1),
        mail::MailQueue::KIND => by_row!(mail::MailQueue, |_, row| row.tenant),
        save::NameHistoriesDue::KIND => by_row!(save::NameHistoriesDue, |key, ()| key.1),
        share::MemberExpiries::KIND => by_row!(share::MemberExpiries, |key, _| key.1),
        upload::UploadsDue::KIND => by_row!(upload::UploadsDue, |key, ()| key.1),
        upload::Writers::KIND => by_row!(upload::Writers, |_, row| match row {
            upload::Writer::Upload(tenant, _) => Some(tenant),
            upload::Writer::Lease { .. } => None,
        }),
        _ if CLUSTER_TABLES.contains(&kind) => Ownership::Cluster,
        _ if has_quota_key(kind) || check::definition(kind)?.starts_with_tenant => {
            Ownership::Prefix
        }
        _ => return None,
    })
}

/// Whether the key starts with a [`QuotaTarget`], which can also be a partner.
const fn has_quota_key(kind: Kind) -> bool {
    matches!(
        kind,
        quota::Quotas::KIND
            | quota::Usages::KIND
            | budget::Budgets::KIND
            | budget::BudgetUsages::KIND
    )
}

/// Whether repair, garbage collection or a backup needs the table for as long as a tenant has
/// chunks. Such rows are never [hidden](crate::hidden), and are deleted last.
pub const fn is_storage(kind: Kind) -> bool {
    matches!(
        kind,
        chunk::Chunks::KIND
            | chunk::Coded::KIND
            | chunk::Condemned::KIND
            | chunk::Lost::KIND
            | chunk::Reaped::KIND
            | super::keys::TenantKeys::KIND
            | super::keys::TenantRotations::KIND
            | quota::Usages::KIND
    )
}

/// Returns the tenant that a stored row belongs to. `tables` is read only for the rows of jobs.
pub fn owner_of(
    tables: &dyn Reader,
    key: &[u8],
    value: &[u8],
) -> Result<Option<TenantId>, TableError> {
    let Some((kind, parts)) = split_kind(key) else { return Ok(None) };
    let first_id = parts.first_chunk().copied();
    match ownership(kind) {
        None | Some(Ownership::Cluster) => Ok(None),
        Some(Ownership::Prefix) => {
            let target = || QuotaTarget::read(&mut KeyReader::new(parts));
            let is_partner =
                has_quota_key(kind) && matches!(target(), Some(QuotaTarget::Partner(_)));
            Ok(first_id.filter(|_| !is_partner).map(TenantId::from_bytes))
        }
        Some(Ownership::Job) => {
            let id = match kind {
                job::JobsByExpiry::KIND => parts.last_chunk().copied(),
                _ => first_id,
            };
            let Some(id) = id.map(JobId::from_bytes) else { return Ok(None) };
            Ok(get_part::<job::Jobs, _>(tables, &(id,), |job| job.tenant)?.flatten())
        }
        Some(Ownership::Row(owner)) => owner(key, value),
    }
}

/// Returns the stored keys `from..to` between which a table can have rows of the tenant. Except
/// for [`Ownership::Prefix`], that is the entire table.
pub fn range(kind: Kind, tenant: TenantId) -> Option<(Vec<u8>, Vec<u8>)> {
    let prefix = match ownership(kind)? {
        Ownership::Cluster => return None,
        Ownership::Prefix => encode_key(kind, &(tenant,)),
        Ownership::Job | Ownership::Row(_) => encode_key(kind, &()),
    };
    let end = raw::successor(&prefix);
    match has_quota_key(kind) {
        true => Some((encode_key(kind, &(QuotaTarget::Tenant(tenant),)), end)),
        false => Some((prefix, end)),
    }
}

#[cfg(test)]
mod tests {
    use super::ownership;
    use crate::table::definitions;

    #[test]
    fn every_table_is_classified() {
        let missing = definitions().filter(|table| ownership(table.kind).is_none());
        let names: Vec<_> = missing.map(|table| table.name).collect();
        assert!(names.is_empty(), "add {names:?} to table/owner.rs");
        assert!(ownership(60_000).is_none());
    }
}
