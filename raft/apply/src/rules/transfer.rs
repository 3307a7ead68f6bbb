//! Exports and imports of tenants.
//!
//! The node that holds an import has checked that the rows are consistent
//! ([`raft_schema::archive`]). Apply checks again what protects other tenants, and keeps the tenant
//! hidden until the end.

use node_base::{JobId, PartnerId, Sha256, TenantId};
use raft_meta::query;
use raft_schema::archive;
use raft_schema::command::transfer::{EXPORT_JOB, IMPORT_JOB, TransferCommand};
use raft_schema::command::{JobLease, NewChunk};
use raft_schema::outcome::{Answer, Noun, Refusal};
use raft_schema::table::audit::Category;
use raft_schema::table::chunk::{Chunk, Chunks};
use raft_schema::table::identity::{Grants, GrantsByAge};
use raft_schema::table::job::{Job, JobState};
use raft_schema::table::people::{Partners, Standing, Tenant, Tenants};
use raft_schema::table::quota::{QuotaTarget, Usage, Usages};
use raft_schema::table::range::RawRow;
use raft_schema::table::transfer::{
    ArchiveAccess, CONTINUITY_LEVEL, ExportCounts, ImportOptions, Transfer, Transfers,
};
use raft_schema::tables::TableError;
use raft_schema::{field, hidden, table};

use super::audit::{self, Draft};
use super::content::{self, Adoption};
use super::{Step, Stop, backup, deletion, job, sign_in};

/// Unfinished transfers in the cluster. They must leave room for other jobs.
const ACTIVE_MAX: usize = 4;

pub(crate) fn run(step: &mut Step<'_>, command: &TransferCommand) -> Result<Answer, Stop> {
    let accepts_loss = matches!(
        command,
        TransferCommand::StartLossyExport { .. } | TransferCommand::StartLossyImport { .. }
    );
    match command {
        TransferCommand::StartExport { tenant, access }
        | TransferCommand::StartLossyExport { tenant, access } => {
            backup::require_operator(step)?;
            let row = table::get::<Tenants>(step.reader(), &(*tenant,))?;
            let name = row.ok_or(Refusal::NotFound(Noun::Tenant))?.name;
            start(step, (*tenant, &name), None, access, accepts_loss)
        }
        TransferCommand::StartImport { tenant, name, domains, options, access }
        | TransferCommand::StartLossyImport { tenant, name, domains, options, access } => {
            backup::require_operator(step)?;
            require_free_id(step, *tenant)?;
            require_place(step, name, options.partner)?;
            sign_in::free_domains(step, *tenant, domains)?;
            start(step, (*tenant, name), Some(*options), access, accepts_loss)
        }
        TransferCommand::Cancel { job } => cancel(step, *job).map(|()| Answer::Done),
        TransferCommand::ImportChunks { lease, chunks } => {
            advance(step, *lease, IMPORT_JOB, &|step, it| add_chunks(step, it.tenant, chunks))
        }
        TransferCommand::ImportRows { lease, rows } => {
            advance(step, *lease, IMPORT_JOB, &|step, transfer| {
                rows.iter().try_for_each(|row| add_row(step, transfer.tenant, row))
            })
        }
        TransferCommand::FinishImport { lease, row, summary } => {
            advance(step, *lease, IMPORT_JOB, &|step, transfer| {
                transfer.summary = Some(summary.clone());
                publish(step, transfer, row)?;
                record_end(step, "tenant.imported", transfer)
            })
        }
        TransferCommand::FinishExport { lease, summary } => {
            advance(step, *lease, EXPORT_JOB, &|step, transfer| {
                transfer.summary = Some(summary.clone());
                record_end(step, "tenant.exported", transfer)
            })
        }
    }
}

fn require_free_id(step: &Step<'_>, tenant: TenantId) -> Result<(), Stop> {
    // Secrets of the cluster are sealed for tenant 0. Quotas and layers are keyed by bare ids.
    let partner = PartnerId::from_bytes(tenant.to_bytes());
    let reason = if tenant == 0.into()
        || query::job::row(step.reader(), JobId::from_bytes(tenant.to_bytes()))?.is_some()
        || table::has::<Partners>(step.reader(), &(partner,))?
    {
        "is not a valid tenant id"
    } else if table::has::<Tenants>(step.reader(), &(tenant,))? {
        "already exists in this cluster; delete it first"
    } else if hidden::exists(step.reader(), tenant)? {
        "is being imported or purged; wait until that has ended"
    } else if !query::children::is_index_complete(step.reader())? {
        "cannot be imported until the listing_index job has ended"
    } else {
        return Ok(());
    };
    Err(field::rule("tenant", &format!("{tenant} {reason}")).into())
}

/// Checks that the partner exists and the name is free.
fn require_place(step: &Step<'_>, name: &str, partner: PartnerId) -> Result<(), Stop> {
    field::display_name("name", name)?;
    if !table::has::<Partners>(step.reader(), &(partner,))? {
        return Err(Refusal::NotFound(Noun::Partner).into());
    }
    let tenants = query::directory::tenants(step.reader())?;
    if tenants.iter().any(|(_, other)| field::folded(&other.name) == field::folded(name)) {
        let rule = format!("another tenant is named {name}; import this one under another name");
        return Err(field::rule("name", &rule).into());
    }
    Ok(())
}

fn start(
    step: &mut Step<'_>,
    (tenant, name): (TenantId, &str),
    import: Option<ImportOptions>,
    access: &ArchiveAccess,
    accepts_loss: bool,
) -> Result<Answer, Stop> {
    let mut active = 0;
    for (id, _) in query::job::active(step.reader())? {
        let Some(other) = table::get::<Transfers>(step.reader(), &(id,))? else { continue };
        active += 1;
        if other.tenant == tenant || active >= ACTIVE_MAX {
            let rule = format!("{} is being transferred; wait for {id} or cancel it", other.name);
            return Err(field::rule("tenant", &rule).into());
        }
    }
    let (kind, action) = match import {
        Some(_) => (IMPORT_JOB, "tenant.import_started"),
        None => (EXPORT_JOB, "tenant.export_started"),
    };
    if import.is_none() && step.level()? >= CONTINUITY_LEVEL {
        let count = table::get::<ExportCounts>(step.reader(), &(tenant,))?.unwrap_or_default();
        table::put::<ExportCounts>(step.tables, &(tenant,), &count.saturating_add(1))?;
    }
    let id = job::create(step, kind, None, None, Vec::new())?;
    let transfer = Transfer {
        tenant,
        name: name.to_owned(),
        import,
        location: access.target.location.clone(),
        access: Some(access.clone()),
        index: step.index,
        has_written: false,
        summary: None,
        accepts_loss,
    };
    table::put::<Transfers>(step.tables, &(id,), &transfer)?;
    let mut payload = vec![("name", transfer.name), ("location", transfer.location)];
    payload.extend(accepts_loss.then(|| ("accept_loss", "true".to_owned())));
    backup::record_event(step, Draft::warning(Category::Admin, action, tenant, payload))?;
    Ok(Answer::Job(id))
}

fn cancel(step: &mut Step<'_>, id: JobId) -> Result<(), Stop> {
    let mut job = query::transfer::get(step.reader(), id)?.ok_or(Refusal::NotFound(Noun::Job))?.job;
    if job.state.is_final() {
        return Ok(());
    }
    job::finish(step, id, &mut job, JobState::Cancelled)?;
    job::save(step, id, &mut job)?;
    let draft = Draft::info(Category::Admin, "job.cancelled", id, vec![("kind", job.kind)]);
    backup::record_event(step, draft)
}

type Work<'a> = &'a dyn Fn(&mut Step<'_>, &mut Transfer) -> Result<(), Stop>;

/// Runs a holder's command. The job succeeds when `work` sets the summary.
fn advance(
    step: &mut Step<'_>,
    lease: JobLease,
    kind: &str,
    work: Work<'_>,
) -> Result<Answer, Stop> {
    job::with_lease(step, lease, |step, job| {
        let transfer = table::get::<Transfers>(step.reader(), &(lease.job,))?;
        let mut transfer = transfer.filter(|_| job.kind == kind).ok_or(Refusal::LeaseLost)?;
        if transfer.import.is_some() && !std::mem::replace(&mut transfer.has_written, true) {
            require_free_id(step, transfer.tenant)?;
            hidden::hide(step.tables, transfer.tenant)?;
        }
        work(step, &mut transfer)?;
        table::put::<Transfers>(step.tables, &(lease.job,), &transfer)?;
        if transfer.summary.is_some() {
            job::finish(step, lease.job, job, JobState::Succeeded)?;
        }
        Ok(())
    })
}

fn add_chunks(step: &mut Step<'_>, tenant: TenantId, chunks: &[NewChunk]) -> Result<(), Stop> {
    let mut adoption = Adoption::unshared(tenant);
    for chunk in chunks {
        match table::has::<Chunks>(step.reader(), &(tenant, chunk.hash))? {
            true => adoption.pass_over(step, chunk)?,
            false => adoption.take_up(step, chunk, 1)?,
        }
    }
    // Duplicates arise only after a takeover, and are left to the search for orphans.
    adoption.finish(step).map(drop)
}

fn add_row(step: &mut Step<'_>, tenant: TenantId, (key, value): &RawRow) -> Result<(), Stop> {
    archive::check_importable(step.reader(), tenant, key, value)??;
    if archive::needs_continuity(key) && step.level()? < CONTINUITY_LEVEL {
        return Err(field::rule("archive", "a row does not belong to the tenant").into());
    }
    if let Some(((digest,), grant)) = table::decode::<Grants>(key, value)? {
        table::put::<GrantsByAge>(step.tables, &(grant.expires_at, digest), &())?;
    }
    if let Some((key, row)) = table::decode::<Chunks>(key, value)? {
        return set_references(step, key, &row);
    }
    if let Some((key, usage)) = table::decode::<Usages>(key, value)? {
        let stored = table::get::<Usages>(step.reader(), &key)?.unwrap_or_default();
        let usage = Usage { physical_bytes: stored.physical_bytes, ..usage };
        return Ok(table::put::<Usages>(step.tables, &key, &usage)?);
    }
    Ok(step.tables.put(key, value)?)
}

/// A row without references releases a chunk that only an earlier snapshot needed.
fn set_references(step: &mut Step<'_>, key: (TenantId, Sha256), new: &Chunk) -> Result<(), Stop> {
    let stored = table::get::<Chunks>(step.reader(), &key)?.filter(|row| row.references > 0);
    match (stored, new.references) {
        (None, 0) => Ok(()),
        (Some(_), 0) => Ok(content::unrefer(step.tables, step.index, key.0, key.1)?),
        (Some(row), references) if row.size == new.size => {
            Ok(table::put::<Chunks>(step.tables, &key, &Chunk { references, ..row })?)
        }
        _ => Err(field::rule("archive", "a chunk is missing or has the wrong size").into()),
    }
}

fn publish(step: &mut Step<'_>, transfer: &Transfer, row: &Tenant) -> Result<(), Stop> {
    let (tenant, name) = (transfer.tenant, transfer.name.clone());
    let ImportOptions { partner, activates, .. } = transfer.import.ok_or(Refusal::LeaseLost)?;
    require_place(step, &name, partner)?;
    let domains = Vec::from_iter(query::sign_in::of_tenant(step.reader(), tenant)?.domains);
    sign_in::free_domains(step, tenant, &domains)?;
    let standing = if activates { Standing::Active } else { row.standing };
    let row = Tenant { partner, name, standing, ..row.clone() };
    table::put::<Tenants>(step.tables, &(tenant,), &row)?;
    if let Some(own) = table::get::<Usages>(step.reader(), &(QuotaTarget::Tenant(tenant),))? {
        let key = (QuotaTarget::Partner(partner),);
        let sum = table::get::<Usages>(step.reader(), &key)?.unwrap_or_default();
        let sum = Usage {
            used_bytes: sum.used_bytes.saturating_add(own.used_bytes),
            file_count: sum.file_count.saturating_add(own.file_count),
            folder_count: sum.folder_count.saturating_add(own.folder_count),
            version_bytes: sum.version_bytes.saturating_add(own.version_bytes),
            physical_bytes: sum.physical_bytes.saturating_add(own.physical_bytes),
        };
        table::put::<Usages>(step.tables, &key, &sum)?;
    }
    Ok(hidden::reveal(step.tables, tenant)?)
}

/// Records in the tenant's own log, unless the tenant was deleted meanwhile.
fn record_end(step: &mut Step<'_>, action: &'static str, transfer: &Transfer) -> Result<(), Stop> {
    let Transfer { tenant, name, .. } = transfer;
    if !table::has::<Tenants>(step.reader(), &(*tenant,))? {
        return Ok(());
    }
    let draft = Draft::info(Category::Admin, action, tenant, vec![("name", name.clone())]);
    audit::record(step, *tenant, draft)
}

/// Removes the credentials of a job that has ended, and purges an incomplete import.
pub(super) fn end(step: &mut Step<'_>, id: JobId, job: &Job) -> Result<(), TableError> {
    if ![EXPORT_JOB, IMPORT_JOB].contains(&job.kind.as_str()) {
        return Ok(());
    }
    let Some(mut transfer) = table::get::<Transfers>(step.reader(), &(id,))? else { return Ok(()) };
    transfer.access = None;
    table::put::<Transfers>(step.tables, &(id,), &transfer)?;
    match transfer.import.filter(|_| transfer.has_written && transfer.summary.is_none()) {
        Some(import) => {
            deletion::start_purge(step, transfer.tenant, &transfer.name, import.partner)
        }
        None => Ok(()),
    }
}
