//! Keeps an imported tenant's infected content withheld, even where no virus scanner runs.

use node_base::{TenantId, feature};
use raft_meta::query::antivirus::compute_key;
use raft_schema::archive::ArchiveError;
use raft_schema::table;
use raft_schema::table::antivirus::{ContentScans, InfectedVersions, ManifestKeys};
use raft_schema::table::chunk::Chunks;
use raft_schema::table::conflict::Conflicts;
use raft_schema::table::item::{Content, Versions};
use raft_schema::table::range::RowCursor;
use raft_schema::tables::{TableError, Writer};

use super::ensure;

const SIGNATURE_BYTES_MAX: usize = 4_096;

/// Derives the rows that lead from a version to its verdict. All loaded verdicts are infected ones.
pub(super) fn rebuild(tables: &mut dyn Writer, level: u32) -> Result<(), ArchiveError> {
    let (mut verdicts, mut has_any) = (RowCursor::<ContentScans>::new(&()), false);
    while let Some((key, verdict)) = verdicts.next(tables)? {
        let signature = verdict.status.signature().unwrap_or_default();
        let is_line =
            signature.len() <= SIGNATURE_BYTES_MAX && !signature.contains(char::is_control);
        ensure(is_line, "a virus signature has an invalid name")?;
        if level >= feature::PENDING_DELIVERY && table::has::<Chunks>(tables, &(key.0, key.1))? {
            has_any = true;
        } else {
            table::delete::<ContentScans>(tables, &key)?;
        }
    }
    if !has_any {
        return Ok(());
    }
    let mut versions = RowCursor::<Versions>::new(&());
    while let Some((key, version)) = versions.next(tables)? {
        if link_verdict(tables, key.0, &version.content)? {
            table::put::<InfectedVersions>(tables, &key, &())?;
        }
    }
    let mut conflicts = RowCursor::<Conflicts>::new(&());
    while let Some(((tenant, _), conflict)) = conflicts.next(tables)? {
        if let Some(version) = conflict.content {
            link_verdict(tables, tenant, &version.content)?;
        }
    }
    Ok(())
}

/// Returns whether the content is infected, and lets its manifest find the verdict.
fn link_verdict(
    tables: &mut dyn Writer,
    tenant: TenantId,
    content: &Content,
) -> Result<bool, TableError> {
    let Some(key) = compute_key(tables, tenant, content)? else { return Ok(false) };
    let is_infected = table::has::<ContentScans>(tables, &key.in_tenant(tenant))?;
    if let (true, Content::Paged(manifest)) = (is_infected, content) {
        table::put::<ManifestKeys>(tables, &(tenant, *manifest), &key)?;
    }
    Ok(is_infected)
}
