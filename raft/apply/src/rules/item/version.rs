//! Versions that are not current any more: brought back, or let go by somebody, by age or by count.

use std::ops::ControlFlow;

use node_base::{Duration, FileId, Permission, ShareId, TenantId, Timestamp, UserId};
use raft_meta::access::history;
use raft_schema::chain::Chain;
use raft_schema::outcome::{Invalid, ItemView, Noun, Refusal};
use raft_schema::table;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::item::{
    Checksum, File, Item, ItemId, Items, Unverified, Version, Versions, VersionsByAge,
};
use raft_schema::table::people::Tenants;
use raft_schema::table::recovery::{RECOVERY_LEVEL, TokenEdits};
use raft_schema::table::share::Shares;
use raft_schema::tables::{Reader, TableError};

use super::commit::{Prepared, bytes, file_item, new_version, supersede};
use super::place::{live, record, record_change, save};
use super::sweep::{Sweep, sweep};
use crate::rules::compliance::guard::{self, Expiring};
use crate::rules::quota::Delta;
use crate::rules::{Step, Stop, content, recovery};

/// Old versions that one commit lets go when there are too many.
const LET_GO_MAX: usize = 16;

/// Returns a version within the caller's history.
fn load(step: &Step<'_>, chain: &Chain, key: (TenantId, FileId, u32)) -> Result<Version, Stop> {
    let mut row = table::get::<Versions>(step.reader(), &key)?;
    if step.level()? >= table::history::HISTORY_LEVEL {
        let start = history::start(step.reader(), &step.viewer()?, chain)?;
        row = row.filter(|row| start.shows_version(row));
    }
    Ok(row.ok_or(Refusal::NotFound(Noun::Version))?)
}

/// The content of version `number` becomes the newest version: WRITE.
pub(crate) fn restore(step: &mut Step<'_>, file: FileId, number: u32) -> Result<ItemView, Stop> {
    let chain = live(step, ItemId::File(file), Permission::Write)?;
    super::require_revision(step, &chain)?;
    let (tenant, user) = step.who()?;
    let (id, item) = file_item(&chain)?;
    let row = load(step, &chain, (tenant, id, number))?;
    if row.superseded_at.is_none() {
        return super::view(step, ItemId::File(id));
    }
    content::hold(step, tenant, item.share, &row.content)?;
    let prepared = Prepared {
        content: row.content,
        size: row.size,
        checksum: row.checksum,
        mime_type: Some(row.mime_type),
        client_modified_at: row.client_modified_at,
        executable: row.executable,
    };
    let version = new_version(step, user, prepared);
    supersede(step, tenant, id, item, version, ChangeKind::Updated)?;
    let payload = vec![("version", number.to_string())];
    record_change(step, "version.restored", &chain, payload)?;
    super::view(step, ItemId::File(id))
}

/// Lets go of a version that is not current: DELETE.
pub(super) fn delete(step: &mut Step<'_>, file: FileId, number: u32) -> Result<(), Stop> {
    let chain = live(step, ItemId::File(file), Permission::Delete)?;
    super::require_revision(step, &chain)?;
    let (tenant, _) = step.who()?;
    let (id, mut item) = file_item(&chain)?;
    let row = load(step, &chain, (tenant, id, number))?;
    if row.superseded_at.is_none() {
        let rule = Invalid::Rule(
            "the current version cannot be deleted; restore another version or delete the file"
                .to_owned(),
        );
        return Err(Refusal::invalid("version", rule).into());
    }
    if let Some(refusal) = guard::version_protection(step, tenant, (id, &item), &row)? {
        return Err(Refusal::Compliance(refusal).into());
    }
    if recovery::retains(step, &chain)? {
        recovery::version::retain(step, &chain, number, &row)?;
    }
    drop_version(step, tenant, id, &item, number, &row)?;
    save(step, tenant, ItemId::File(id), &mut item)?;
    let payload = vec![("version", number.to_string())];
    record(step, tenant, "version.deleted", ItemId::File(id), payload)
}

/// Puts a version under its number, and notes if its checksum is still to be looked into.
pub(crate) fn put(
    step: &mut Step<'_>,
    key: (TenantId, FileId, u32),
    version: &Version,
) -> Result<(), TableError> {
    table::put::<Versions>(step.tables, &key, version)?;
    match version.checksum {
        Checksum::Unknown | Checksum::Pending(_) => {
            table::put::<Unverified>(step.tables, &key, &())
        }
        Checksum::Verified(_) | Checksum::Mismatch(_) => Ok(()),
    }
}

/// Like [`put`], for a version that may be an old one.
pub(crate) fn insert(
    step: &mut Step<'_>,
    share: ShareId,
    key @ (tenant, file, number): (TenantId, FileId, u32),
    version: &Version,
) -> Result<(), TableError> {
    if let Some(at) = version.superseded_at {
        table::put::<VersionsByAge>(step.tables, &(tenant, share, at, file, number), &())?;
    }
    put(step, key, version)
}

pub(crate) fn set_author(
    step: &mut Step<'_>,
    key: (TenantId, FileId, u32),
    created_by: UserId,
) -> Result<(), TableError> {
    match table::get::<Versions>(step.reader(), &key)? {
        Some(row) if row.created_by != created_by => {
            table::put::<Versions>(step.tables, &key, &Version { created_by, ..row })
        }
        _ => Ok(()),
    }
}

/// What a client says of its file anew, the version that is current says too.
pub(super) fn restate(
    step: &mut Step<'_>,
    (tenant, id): (TenantId, FileId),
    file: &File,
) -> Result<(), TableError> {
    let key = (tenant, id, file.version);
    let version = table::get::<Versions>(step.reader(), &key)?;
    let mut version = version.ok_or(TableError::Invariant("a current version is not there"))?;
    version.client_modified_at = file.client_modified_at;
    version.executable = file.executable;
    table::put::<Versions>(step.tables, &key, &version)
}

/// Notes that a version is not current from now on.
pub(super) fn retire(
    step: &mut Step<'_>,
    tenant: TenantId,
    share: ShareId,
    id: FileId,
    number: u32,
) -> Result<(), TableError> {
    let row = table::get::<Versions>(step.reader(), &(tenant, id, number))?;
    let mut row = row.ok_or(TableError::Invariant("a current version is not there"))?;
    row.superseded_at = Some(step.now);
    table::put::<Versions>(step.tables, &(tenant, id, number), &row)?;
    table::put::<VersionsByAge>(step.tables, &(tenant, share, step.now, id, number), &())
}

/// Notes an old version's age in another share.
pub(super) fn rehome(
    step: &mut Step<'_>,
    tenant: TenantId,
    (from, to): (ShareId, ShareId),
    id: FileId,
    number: u32,
    row: &Version,
) -> Result<(), Stop> {
    if let Some(at) = row.superseded_at {
        table::delete::<VersionsByAge>(step.tables, &(tenant, from, at, id, number))?;
        table::put::<VersionsByAge>(step.tables, &(tenant, to, at, id, number), &())?;
    }
    Ok(())
}

/// Removes a version that is not current, with all that is counted for it.
fn drop_version(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: FileId,
    item: &Item,
    number: u32,
    row: &Version,
) -> Result<(), Stop> {
    if let Some(at) = row.superseded_at {
        table::delete::<VersionsByAge>(step.tables, &(tenant, item.share, at, id, number))?;
    }
    table::delete::<Versions>(step.tables, &(tenant, id, number))?;
    content::release(step, tenant, item.share, &row.content)?;
    let size = -bytes(row.size);
    let delta = Delta { bytes: size, version_bytes: size, ..Delta::default() };
    recovery::usage::charge(step, (tenant, ItemId::File(id)), item, delta)
}

/// Removes versions of a file that goes for good, at most `limit`; answers how many, and takes
/// what they counted from `sum`.
pub(super) fn drop_all(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: FileId,
    item: &Item,
    limit: usize,
    sum: &mut Delta,
) -> Result<usize, Stop> {
    let versions = oldest(step.reader(), tenant, id, limit)?;
    for (number, row) in &versions {
        let size = bytes(row.size);
        sum.bytes = sum.bytes.saturating_sub(size);
        if let Some(at) = row.superseded_at {
            sum.version_bytes = sum.version_bytes.saturating_sub(size);
            table::delete::<VersionsByAge>(step.tables, &(tenant, item.share, at, id, *number))?;
        }
        table::delete::<Versions>(step.tables, &(tenant, id, *number))?;
        content::release(step, tenant, item.share, &row.content)?;
    }
    Ok(versions.len())
}

fn oldest(
    tables: &dyn Reader,
    tenant: TenantId,
    id: FileId,
    most: usize,
) -> Result<Vec<(u32, Version)>, TableError> {
    let mut versions = Vec::new();
    if most == 0 {
        return Ok(versions);
    }
    table::scan::<Versions>(tables, &(tenant, id), &mut |(_, _, number), row| {
        versions.push((number, row));
        if versions.len() < most { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    })?;
    Ok(versions)
}

/// Lets go of the oldest versions where there are more than are kept.
pub(super) fn keep_count(
    step: &mut Step<'_>,
    tenant: TenantId,
    id: FileId,
    item: &Item,
) -> Result<(), Stop> {
    let Some(most) = settings(step.reader(), tenant, item.share)?.1 else { return Ok(()) };
    let token_edit = track_token_edit(step, (tenant, id), item.share)?;
    // The user must be able to undo any number of an assistant's changes.
    if step.is_tool_call || raft_meta::query::restore::is_expiry_paused(step.reader())? {
        return Ok(());
    }
    let most = most as usize;
    let versions = oldest(step.reader(), tenant, id, most + LET_GO_MAX)?;
    let user = step.who()?.1;
    // Another user's versions may be what pushes these out.
    let has_other_authors =
        versions.iter().any(|(_, row)| row.created_by != user) && step.level()? >= RECOVERY_LEVEL;
    for (number, row) in versions.iter().take(versions.len().saturating_sub(most)) {
        if row.superseded_at <= token_edit
            || guard::version_protection(step, tenant, (id, item), row)?.is_some()
        {
            continue;
        }
        if let Some(chain) = Chain::of(step.reader(), tenant, ItemId::File(id))?
            && (has_other_authors || recovery::retains(step, &chain)?)
        {
            recovery::version::retain(step, &chain, *number, row)?;
        }
        drop_version(step, tenant, id, item, *number, row)?;
    }
    Ok(())
}

/// Records a write by an assistant or a narrowed token. For any other write, returns the time of
/// the last such write within the trash's retention period: what it replaced is not trimmed.
fn track_token_edit(
    step: &mut Step<'_>,
    file: (TenantId, FileId),
    share: ShareId,
) -> Result<Option<Timestamp>, TableError> {
    if step.level()? < RECOVERY_LEVEL {
        return Ok(None);
    }
    if step.user().is_ok_and(|user| !user.is_narrowed()) {
        let kept = super::purge::trash_kept(step.reader(), file.0, share)?;
        let last = table::get::<TokenEdits>(step.reader(), &file)?;
        return Ok(last.filter(|at| step.now.since(*at) <= kept));
    }
    table::put::<TokenEdits>(step.tables, &file, &step.now)?;
    Ok(None)
}

/// Days and number of versions kept in a share: the tenant's, or tighter.
pub(crate) fn settings(
    tables: &dyn Reader,
    tenant: TenantId,
    share: ShareId,
) -> Result<(u32, Option<u32>), TableError> {
    let tenant_row = table::get::<Tenants>(tables, &(tenant,))?;
    let all = tenant_row.ok_or(TableError::Invariant("a share's tenant is not there"))?.settings;
    let own = table::get::<Shares>(tables, &(tenant, share))?.map(|share| share.settings);
    let days = own.as_ref().and_then(|own| own.version_retention_days);
    let most = own.as_ref().and_then(|own| own.max_versions);
    Ok((
        days.unwrap_or(u32::MAX).min(all.version_retention_days),
        most.into_iter().chain(all.max_versions).min(),
    ))
}

/// Lets go of versions that ceased to be current longer ago than they are kept, at most `limit`;
/// answers how many.
pub(crate) fn prune_expired(step: &mut Step<'_>, limit: u32) -> Result<u32, Stop> {
    sweep(step, Sweep::Versions, limit, |step, (tenant, share), limit| {
        let days = settings(step.reader(), tenant, share)?.0;
        let kept = Duration::from_secs(u64::from(days) * 24 * 3600);
        let (old, examined) =
            guard::expired(step, (tenant, share), (Expiring::Versions, kept), limit)?;
        for (id, number) in &old {
            let ItemId::File(id) = id else { continue };
            let item = table::get::<Items>(step.reader(), &(tenant, ItemId::File(*id)))?;
            let row = table::get::<Versions>(step.reader(), &(tenant, *id, *number))?;
            let (Some(item), Some(row)) = (item, row) else {
                return Err(TableError::Invariant("an old version is not there").into());
            };
            drop_version(step, tenant, *id, &item, *number, &row)?;
        }
        Ok(examined)
    })
}
