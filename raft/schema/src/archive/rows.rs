//! Selects the metadata rows that a tenant's export holds, and validates single rows on import. An
//! imported row must give access to nothing outside its tenant.

use node_base::TenantId;

use crate::field;
use crate::outcome::Refusal;
use crate::table::antivirus::{ContentScans, ScanStatus};
use crate::table::cluster::ActiveLevels;
use crate::table::identity::{GrantKind, Grants};
use crate::table::owner::owner_of;
use crate::table::people::{AdminRole, Tenants, Users};
use crate::table::range::KeyRange;
use crate::table::transfer::{ExportCounts, ShareFeedOrigins, TenantFeedOrigins};
use crate::table::{self, ArchiveRule, Key, Table};
use crate::tables::{Reader, TableError};

const KEY_BYTES_MAX: usize = 8 << 10;
const VALUE_BYTES_MAX: usize = 8 << 20;

/// Returns the rule of the table that a stored key belongs to.
fn rule_of(key: &[u8]) -> ArchiveRule {
    let table = table::kind_of(key).and_then(table::definition);
    table.map_or(ArchiveRule::Omitted, |table| table.archive)
}

/// Returns whether another tenant could have a row with this key.
pub(super) fn is_lookup(key: &[u8]) -> bool {
    rule_of(key) == ArchiveRule::Lookup
        || table::kind_of(key) == Some(table::identity::Grants::KIND)
}

/// Returns the range of a table's keys that start with `prefix`.
pub fn range_of<T: Table>(prefix: &impl Key) -> KeyRange {
    let from = table::key_bytes::<T>(prefix);
    let to = table::successor(&from);
    (from, to)
}

/// Returns the ranges that an archive of this tenant holds, in the order of their keys.
pub fn ranges(tenant: TenantId) -> Vec<KeyRange> {
    let carried = table::definitions().filter(|table| table.archive == ArchiveRule::Exported);
    let own = carried.filter_map(|table| table::owner::range(table.kind, tenant));
    let mut ranges: Vec<_> = own.chain([range_of::<ActiveLevels>(&())]).collect();
    ranges.sort();
    ranges
}

pub(super) fn is_exported(tenant: TenantId, key: &[u8]) -> bool {
    table::split_kind(key).is_some_and(|(kind, parts)| match kind {
        ActiveLevels::KIND => parts.is_empty(),
        _ => rule_of(key) == ArchiveRule::Exported && parts.starts_with(&tenant.to_bytes()),
    })
}

/// Whether a row is a virus verdict that an archive leaves out: any but an infected one.
pub fn is_untrusted_verdict(key: &[u8], value: &[u8]) -> bool {
    let row = table::decode::<ContentScans>(key, value).ok().flatten();
    row.is_some_and(|(_, verdict)| !matches!(verdict.status, ScanStatus::Infected(_)))
}

pub(super) fn refusal(problem: &str) -> Refusal {
    field::rule("archive", problem)
}

/// Checks that storing a row in `cluster` gives access to nothing outside the tenant.
pub fn check_importable(
    cluster: &dyn Reader,
    tenant: TenantId,
    key: &[u8],
    value: &[u8],
) -> Result<Result<(), Refusal>, TableError> {
    let is_operator =
        |(_, user): table::KeyedRow<Users>| user.admin_role > Some(AdminRole::TenantAdmin);
    let problem = if key.len() > KEY_BYTES_MAX || value.len() > VALUE_BYTES_MAX {
        "a row is too large"
    } else if table::check(key, value).is_err() {
        "a row cannot be decoded"
    } else if table::kind_of(key) == Some(Tenants::KIND)
        || (rule_of(key) == ArchiveRule::Omitted && !is_sign_in(tenant, key, value))
        || owner_of(cluster, key, value)? != Some(tenant)
    {
        "a row does not belong to the tenant"
    } else if table::decode::<Users>(key, value)?.is_some_and(is_operator) {
        "a user has a role above tenant administrator"
    } else if is_lookup(key) && cluster.get(key)?.is_some_and(|stored| stored != value) {
        "another tenant has a link or credential with the same secret"
    } else {
        return Ok(Ok(()));
    };
    Ok(Err(refusal(problem)))
}

/// Whether importing a row needs `feature::TRANSFER_CONTINUITY`.
pub fn needs_continuity(key: &[u8]) -> bool {
    let kinds = [Grants::KIND, ExportCounts::KIND, ShareFeedOrigins::KIND, TenantFeedOrigins::KIND];
    table::kind_of(key).is_some_and(|kind| kinds.contains(&kind))
}

/// Whether a row is a refresh token of one of the tenant's users, or the family of one.
pub fn is_sign_in(tenant: TenantId, key: &[u8], value: &[u8]) -> bool {
    table::decode::<Grants>(key, value).ok().flatten().is_some_and(|(_, grant)| {
        matches!(grant.kind, GrantKind::Refresh { .. } | GrantKind::Family)
            && grant.user.is_some_and(|user| user.0 == tenant)
    })
}
