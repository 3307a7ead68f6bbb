//! Restores and deletes old file versions, and prunes them by age and count. Neither the current
//! version nor one under a legal hold or retention policy is pruned. A version that a non-admin
//! removes is *retained*: hidden, but recoverable by the share's admins.

use std::ops::ControlFlow;

use node_base::{Duration, FileId, Permission, ShareId, TenantId, Timestamp, UserId, feature};
use raft_meta::access::history;
use raft_schema::chain::Chain;
use raft_schema::outcome::{Invalid, ItemView, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::antivirus::ScanSubject;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::item::{
    Checksum, File, Item, ItemId, Items, UnverifiedVersions, Version, Versions, VersionsByAge,
};
use raft_schema::table::people::Tenants;
use raft_schema::table::second_stage::{AssistantEdits, TokenEdits};
use raft_schema::table::share::Shares;
use raft_schema::tables::{Reader, TableError};

use super::commit::{Prepared, file_item, new_version, signed, supersede};
use super::sweep::{Sweep, sweep};
use super::tree::{load_live, record, record_change, save};
use crate::rules::compliance::guard::{self, Expiring};
use crate::rules::quota::Delta;
use crate::rules::{Abort, Txn, antivirus, content, second_stage};

/// The most old versions that one commit prunes.
const PRUNED_MAX: usize = 16;

/// Guests cannot load versions from before their access began.
fn load(txn: &Txn<'_>, chain: &Chain, key: (TenantId, FileId, u32)) -> Result<Version, Abort> {
    let mut row = table::get::<Versions>(txn.reader(), &key)?;
    if txn.level()? >= feature::HIDDEN_HISTORY {
        let start = history::start(txn.reader(), &txn.viewer()?, chain)?;
        row = row.filter(|row| start.shows_version(row));
    }
    Ok(row.ok_or(Refusal::NotFound(ResourceKind::Version))?)
}

/// Adds a new version with the content of an old one.
pub(crate) fn restore(txn: &mut Txn<'_>, file: FileId, number: u32) -> Result<ItemView, Abort> {
    let chain = load_live(txn, ItemId::File(file), Permission::Write)?;
    super::require_revision(txn, &chain)?;
    let (tenant, user) = txn.author()?;
    let (id, item) = file_item(&chain)?;
    let row = load(txn, &chain, (tenant, id, number))?;
    if row.superseded_at.is_none() {
        return super::view(txn, ItemId::File(id));
    }
    content::add_ref(txn, tenant, item.share, &row.content)?;
    let is_foreign = antivirus::queue::is_foreign(txn, id, number)?;
    let version = new_version(txn, user, Prepared::from(row));
    supersede(txn, tenant, id, item, version, ChangeKind::Updated)?;
    if is_foreign {
        let restored = super::commit::stored_file(txn, id, false)?.number;
        antivirus::queue::mark_foreign(txn, id, restored)?;
    }
    let payload = vec![("version", number.to_string())];
    record_change(txn, "version.restored", &chain, payload)?;
    super::view(txn, ItemId::File(id))
}

pub(super) fn delete(txn: &mut Txn<'_>, file: FileId, number: u32) -> Result<(), Abort> {
    let chain = match load_live(txn, ItemId::File(file), Permission::Delete) {
        // A file server has no versions to delete.
        Err(Abort::Refused(Refusal::DeletionMirrored)) => Err(Refusal::PermissionDenied.into()),
        result => result,
    }?;
    super::require_revision(txn, &chain)?;
    let (tenant, _) = txn.author()?;
    let (id, mut item) = file_item(&chain)?;
    let row = load(txn, &chain, (tenant, id, number))?;
    if row.superseded_at.is_none() {
        let rule = Invalid::Rule(
            "the current version cannot be deleted; restore another version or delete the file"
                .to_owned(),
        );
        return Err(Refusal::invalid("version", rule).into());
    }
    guard::require_purges_resumed(txn)?;
    if let Some(refusal) = guard::version_protection(txn, tenant, (id, &item), &row)? {
        return Err(Refusal::Compliance(refusal).into());
    }
    if second_stage::retains(txn, &chain)? {
        let author = txn.author()?;
        second_stage::version::retain(txn, author, &chain, number, &row)?;
    }
    drop_version(txn, tenant, id, &item, number, &row)?;
    save(txn, tenant, ItemId::File(id), &mut item)?;
    let payload = vec![("version", number.to_string())];
    record(txn, tenant, "version.deleted", ItemId::File(id), payload)
}

/// Deletes an old version without retaining it, also in the trash. The caller has checked the
/// permission. The version may be gone already, if a limit on versions has just pruned it.
pub(crate) fn destroy(txn: &mut Txn<'_>, id: FileId, number: u32) -> Result<(), Abort> {
    guard::require_purges_resumed(txn)?;
    let (tenant, _) = txn.author()?;
    let item = table::get::<Items>(txn.reader(), &(tenant, ItemId::File(id)))?;
    let row = table::get::<Versions>(txn.reader(), &(tenant, id, number))?;
    let (Some(mut item), Some(row)) = (item, row) else { return Ok(()) };
    if let Some(refusal) = guard::version_protection(txn, tenant, (id, &item), &row)? {
        return Err(Refusal::Compliance(refusal).into());
    }
    drop_version(txn, tenant, id, &item, number, &row)?;
    save(txn, tenant, ItemId::File(id), &mut item)?;
    let payload = vec![("version", number.to_string())];
    record(txn, tenant, "version.deleted", ItemId::File(id), payload)
}

/// Stores a version, and queues it for a virus scan and the verification of its checksum.
pub(crate) fn put(
    txn: &mut Txn<'_>,
    key @ (tenant, file, number): (TenantId, FileId, u32),
    version: &Version,
) -> Result<(), TableError> {
    table::put::<Versions>(txn.tables, &key, version)?;
    antivirus::queue::add_new(txn, (tenant, ScanSubject::Version(file, number)), version)?;
    match version.checksum {
        Checksum::Unknown | Checksum::Pending(_) => {
            table::put::<UnverifiedVersions>(txn.tables, &key, &())
        }
        Checksum::Verified(_) | Checksum::Mismatch(_) => Ok(()),
    }
}

/// Like [`put`], for a version that may be an old one.
pub(crate) fn insert(
    txn: &mut Txn<'_>,
    share: ShareId,
    key @ (tenant, file, number): (TenantId, FileId, u32),
    version: &Version,
) -> Result<(), TableError> {
    if let Some(at) = version.superseded_at {
        table::put::<VersionsByAge>(txn.tables, &(tenant, share, at, file, number), &())?;
    }
    put(txn, key, version)
}

pub(crate) fn set_author(
    txn: &mut Txn<'_>,
    key: (TenantId, FileId, u32),
    created_by: UserId,
) -> Result<(), TableError> {
    match table::get::<Versions>(txn.reader(), &key)? {
        Some(row) if row.created_by != created_by => {
            table::put::<Versions>(txn.tables, &key, &Version { created_by, ..row })
        }
        _ => Ok(()),
    }
}

/// Copies a file's modification time and executable bit to its current version.
pub(super) fn copy_stat(
    txn: &mut Txn<'_>,
    (tenant, id): (TenantId, FileId),
    file: &File,
) -> Result<(), TableError> {
    let key = (tenant, id, file.version);
    let version = table::get::<Versions>(txn.reader(), &key)?;
    let mut version = version.ok_or(TableError::Invariant("a current version is missing"))?;
    version.client_modified_at = file.client_modified_at;
    version.executable = file.executable;
    table::put::<Versions>(txn.tables, &key, &version)
}

/// Marks a version as superseded.
pub(super) fn retire(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    id: FileId,
    number: u32,
) -> Result<(), TableError> {
    let row = table::get::<Versions>(txn.reader(), &(tenant, id, number))?;
    let mut row = row.ok_or(TableError::Invariant("a current version is missing"))?;
    row.superseded_at = Some(txn.now);
    table::put::<Versions>(txn.tables, &(tenant, id, number), &row)?;
    table::put::<VersionsByAge>(txn.tables, &(tenant, share, txn.now, id, number), &())
}

pub(super) fn move_age_index(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    (from, to): (ShareId, ShareId),
    id: FileId,
    number: u32,
    row: &Version,
) -> Result<(), Abort> {
    if let Some(at) = row.superseded_at {
        table::delete::<VersionsByAge>(txn.tables, &(tenant, from, at, id, number))?;
        table::put::<VersionsByAge>(txn.tables, &(tenant, to, at, id, number), &())?;
    }
    Ok(())
}

fn drop_version(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: FileId,
    item: &Item,
    number: u32,
    row: &Version,
) -> Result<(), Abort> {
    if let Some(at) = row.superseded_at {
        table::delete::<VersionsByAge>(txn.tables, &(tenant, item.share, at, id, number))?;
    }
    table::delete::<Versions>(txn.tables, &(tenant, id, number))?;
    antivirus::remove_with_version(txn, &(tenant, id, number))?;
    content::release(txn, tenant, item.share, &row.content)?;
    let size = -signed(row.size);
    let delta = Delta { bytes: size, version_bytes: size, ..Delta::default() };
    second_stage::usage::charge(txn, (tenant, ItemId::File(id)), item, delta)
}

/// Removes up to `limit` versions of a purged file, subtracts them from `sum`, and counts them.
pub(super) fn drop_all(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: FileId,
    item: &Item,
    limit: usize,
    sum: &mut Delta,
) -> Result<usize, Abort> {
    let versions = oldest(txn.reader(), tenant, id, limit)?;
    for (number, row) in &versions {
        let size = signed(row.size);
        sum.bytes = sum.bytes.saturating_sub(size);
        if let Some(at) = row.superseded_at {
            sum.version_bytes = sum.version_bytes.saturating_sub(size);
            table::delete::<VersionsByAge>(txn.tables, &(tenant, item.share, at, id, *number))?;
        }
        table::delete::<Versions>(txn.tables, &(tenant, id, *number))?;
        antivirus::remove_with_version(txn, &(tenant, id, *number))?;
        content::release(txn, tenant, item.share, &row.content)?;
    }
    Ok(versions.len())
}

fn oldest(
    tables: &dyn Reader,
    tenant: TenantId,
    id: FileId,
    limit: usize,
) -> Result<Vec<(u32, Version)>, TableError> {
    let mut versions = Vec::new();
    if limit == 0 {
        return Ok(versions);
    }
    table::scan::<Versions>(tables, &(tenant, id), &mut |(_, _, number), row| {
        versions.push((number, row));
        if versions.len() < limit { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    Ok(versions)
}

pub(super) fn prune_excess(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    id: FileId,
    item: &Item,
) -> Result<(), Abort> {
    let (days, limit) = settings(txn.reader(), tenant, item.share)?;
    let Some(limit) = limit else {
        if txn.user().is_ok_and(|user| !user.is_narrowed()) {
            return Ok(());
        }
        // `retain_overwritten` needs the record too.
        let kept = Duration::from_secs(u64::from(days) * 24 * 3600);
        if kept < raft_meta::query::trash::period(txn.reader(), tenant, item.share)? {
            track_token_edit(txn, (tenant, id), item.share)?;
        }
        return Ok(());
    };
    let token_edit = track_token_edit(txn, (tenant, id), item.share)?;
    // The user must be able to undo any number of an AI assistant's changes.
    if txn.is_tool_call || raft_meta::query::restore::is_expiry_paused_in(txn.reader(), tenant)? {
        return Ok(());
    }
    let limit = limit as usize;
    let versions = oldest(txn.reader(), tenant, id, limit + PRUNED_MAX)?;
    let user = txn.author()?.1;
    // Another user's versions may be what pushes these out.
    let has_other_authors = versions.iter().any(|(_, row)| row.created_by != user)
        && txn.level()? >= feature::SECOND_STAGE;
    for (number, row) in versions.iter().take(versions.len().saturating_sub(limit)) {
        if row.superseded_at <= token_edit
            || guard::version_protection(txn, tenant, (id, item), row)?.is_some()
        {
            continue;
        }
        if let Some(chain) = Chain::of(txn.reader(), tenant, ItemId::File(id))?
            && (has_other_authors || second_stage::retains(txn, &chain)?)
        {
            second_stage::version::retain(txn, (tenant, user), &chain, *number, row)?;
        }
        drop_version(txn, tenant, id, item, *number, row)?;
    }
    Ok(())
}

/// Records a write by an AI assistant or a restricted token. Returns the time of the last such
/// write within the trash's retention period: what it replaced is not trimmed. For a restricted
/// token, only an assistant's write counts, or the limit would never apply to a backend.
fn track_token_edit(
    txn: &mut Txn<'_>,
    file: (TenantId, FileId),
    share: ShareId,
) -> Result<Option<Timestamp>, TableError> {
    if txn.level()? < feature::SECOND_STAGE {
        return Ok(None);
    }
    let last = if txn.user().is_ok_and(|user| !user.is_narrowed()) {
        table::get::<TokenEdits>(txn.reader(), &file)?
    } else {
        table::put::<TokenEdits>(txn.tables, &file, &txn.now)?;
        if txn.is_tool_call && txn.level()? >= feature::ASSISTANT_EDITS {
            table::put::<AssistantEdits>(txn.tables, &file, &txn.now)?;
        }
        table::get::<AssistantEdits>(txn.reader(), &file)?
    };
    let kept = raft_meta::query::trash::period(txn.reader(), file.0, share)?;
    Ok(last.filter(|at| txn.now.since(*at) <= kept))
}

/// Returns the retention in days and the version limit: the stricter of tenant's and share's.
pub(crate) fn settings(
    tables: &dyn Reader,
    tenant: TenantId,
    share: ShareId,
) -> Result<(u32, Option<u32>), TableError> {
    let tenant_row = table::get::<Tenants>(tables, &(tenant,))?;
    let all = tenant_row.ok_or(TableError::Invariant("a share's tenant is missing"))?.settings;
    let own = table::get::<Shares>(tables, &(tenant, share))?.map(|share| share.settings);
    let days = own.as_ref().and_then(|own| own.version_retention_days);
    let limit = own.as_ref().and_then(|own| own.max_versions);
    Ok((
        days.unwrap_or(u32::MAX).min(all.version_retention_days),
        limit.into_iter().chain(all.max_versions).min(),
    ))
}

/// Retains a version that expires within the trash period, unless its own author replaced it.
fn retain_overwritten(
    txn: &mut Txn<'_>,
    (tenant, id, number): (TenantId, FileId, u32),
    item: &Item,
    row: &Version,
) -> Result<(), Abort> {
    let tables = txn.reader();
    let kept = raft_meta::query::trash::period(tables, tenant, item.share)?;
    if txn.level()? < feature::SECOND_STAGE
        || row.superseded_at.is_none_or(|at| txn.now.since(at) > kept)
    {
        return Ok(());
    }
    // If the next version was deleted, anyone may have written it.
    let next = table::get::<Versions>(tables, &(tenant, id, number.saturating_add(1)))?;
    let by = next.map(|next| next.created_by);
    let token_edit = table::get::<TokenEdits>(tables, &(tenant, id))?;
    if (by != Some(row.created_by) || row.superseded_at <= token_edit)
        && let Some(chain) =
            raft_meta::query::second_stage::chain(tables, tenant, ItemId::File(id))?
    {
        let user = by.unwrap_or(item.modified_by);
        second_stage::version::retain(txn, (tenant, user), &chain, number, row)?;
    }
    Ok(())
}

pub(crate) fn prune_expired(txn: &mut Txn<'_>, limit: u32) -> Result<u32, Abort> {
    sweep(txn, Sweep::Versions, limit, |txn, (tenant, share), limit| {
        let days = settings(txn.reader(), tenant, share)?.0;
        let kept = Duration::from_secs(u64::from(days) * 24 * 3600);
        let (old, examined) =
            guard::expired(txn, (tenant, share), (Expiring::Versions, kept), limit)?;
        for (id, number) in &old {
            let ItemId::File(id) = id else { continue };
            let item = table::get::<Items>(txn.reader(), &(tenant, ItemId::File(*id)))?;
            let row = table::get::<Versions>(txn.reader(), &(tenant, *id, *number))?;
            let (Some(item), Some(row)) = (item, row) else {
                return Err(TableError::Invariant("an old version is missing").into());
            };
            retain_overwritten(txn, (tenant, *id, *number), &item, &row)?;
            drop_version(txn, tenant, *id, &item, *number, &row)?;
        }
        Ok(examined)
    })
}
