//! Tracks the jobs that export a tenant to an archive, or import one from another cluster.
//!
//! The importing node has checked that the rows are consistent ([`raft_schema::archive`]). Apply
//! checks again what protects other tenants, and keeps the tenant hidden until the end.

use node_base::{JobId, PartnerId, Sha256, TenantId, feature};
use raft_meta::query;
use raft_schema::archive;
use raft_schema::command::transfer::{EXPORT_JOB, IMPORT_JOB, TransferCommand};
use raft_schema::command::{JobLease, NewChunk};
use raft_schema::outcome::{CommandOutput, Refusal, ResourceKind};
use raft_schema::table::audit::Category;
use raft_schema::table::chunk::{Chunk, Chunks};
use raft_schema::table::identity::{Grants, GrantsByAge};
use raft_schema::table::job::{Job, JobState};
use raft_schema::table::people::{AccountStatus, Partners, Tenant, Tenants};
use raft_schema::table::quota::{QuotaTarget, Usage, Usages};
use raft_schema::table::range::RawRow;
use raft_schema::table::transfer::{
    ArchiveAccess, ExportCounts, ImportOptions, Transfer, Transfers,
};
use raft_schema::tables::TableError;
use raft_schema::{field, hidden, table};

use super::audit::{self, Draft};
use super::content::{self, Adoption};
use super::{Abort, Txn, backup, deletion, job, sign_in};

/// Unfinished transfers in the cluster. They must leave room for other jobs.
const ACTIVE_MAX: usize = 4;

pub(crate) fn run(txn: &mut Txn<'_>, command: &TransferCommand) -> Result<CommandOutput, Abort> {
    let accepts_loss = matches!(
        command,
        TransferCommand::StartLossyExport { .. } | TransferCommand::StartLossyImport { .. }
    );
    match command {
        TransferCommand::StartExport { tenant, access }
        | TransferCommand::StartLossyExport { tenant, access } => {
            backup::require_operator(txn)?;
            let row = table::get::<Tenants>(txn.reader(), &(*tenant,))?;
            let name = row.ok_or(Refusal::NotFound(ResourceKind::Tenant))?.name;
            start(txn, (*tenant, &name), None, access, accepts_loss)
        }
        TransferCommand::StartImport { tenant, name, domains, options, access }
        | TransferCommand::StartLossyImport { tenant, name, domains, options, access } => {
            backup::require_operator(txn)?;
            require_free_id(txn, *tenant)?;
            require_place(txn, name, options.partner)?;
            sign_in::free_domains(txn, *tenant, domains)?;
            start(txn, (*tenant, name), Some(*options), access, accepts_loss)
        }
        TransferCommand::Cancel { job } => cancel(txn, *job).map(|()| CommandOutput::Done),
        TransferCommand::ImportChunks { lease, chunks } => {
            advance(txn, *lease, IMPORT_JOB, &|txn, it| add_chunks(txn, it.tenant, chunks))
        }
        TransferCommand::ImportRows { lease, rows } => {
            advance(txn, *lease, IMPORT_JOB, &|txn, transfer| {
                rows.iter().try_for_each(|row| add_row(txn, transfer.tenant, row))
            })
        }
        TransferCommand::FinishImport { lease, row, summary } => {
            advance(txn, *lease, IMPORT_JOB, &|txn, transfer| {
                transfer.summary = Some(summary.clone());
                publish(txn, transfer, row)?;
                record_end(txn, "tenant.imported", transfer)
            })
        }
        TransferCommand::FinishExport { lease, summary } => {
            advance(txn, *lease, EXPORT_JOB, &|txn, transfer| {
                transfer.summary = Some(summary.clone());
                record_end(txn, "tenant.exported", transfer)
            })
        }
    }
}

fn require_free_id(txn: &Txn<'_>, tenant: TenantId) -> Result<(), Abort> {
    // Cluster secrets are sealed for tenant 0. Quotas and jobs' staged rows are keyed by bare ids.
    let partner = PartnerId::from_bytes(tenant.to_bytes());
    let reason = if tenant == 0.into()
        || query::job::row(txn.reader(), JobId::from_bytes(tenant.to_bytes()))?.is_some()
        || table::has::<Partners>(txn.reader(), &(partner,))?
    {
        "is not a valid tenant id"
    } else if table::has::<Tenants>(txn.reader(), &(tenant,))? {
        "already exists in this cluster; delete it first"
    } else if hidden::exists(txn.reader(), tenant)? {
        "is being imported or purged; wait until that has ended"
    } else if !query::children::is_index_complete(txn.reader())? {
        "cannot be imported until the listing_index job has ended"
    } else {
        return Ok(());
    };
    Err(field::rule("tenant", &format!("{tenant} {reason}")).into())
}

/// Checks that the partner (the tenant's reseller) exists and the name is free.
fn require_place(txn: &Txn<'_>, name: &str, partner: PartnerId) -> Result<(), Abort> {
    field::display_name("name", name)?;
    if !table::has::<Partners>(txn.reader(), &(partner,))? {
        return Err(Refusal::NotFound(ResourceKind::Partner).into());
    }
    let tenants = query::directory::tenants(txn.reader())?;
    if tenants.iter().any(|(_, other)| field::folded(&other.name) == field::folded(name)) {
        let rule = format!("another tenant is named {name}; import this one under another name");
        return Err(field::rule("name", &rule).into());
    }
    Ok(())
}

fn start(
    txn: &mut Txn<'_>,
    (tenant, name): (TenantId, &str),
    import: Option<ImportOptions>,
    access: &ArchiveAccess,
    accepts_loss: bool,
) -> Result<CommandOutput, Abort> {
    let mut active = 0;
    for (id, _) in query::job::active(txn.reader())? {
        let Some(other) = table::get::<Transfers>(txn.reader(), &(id,))? else { continue };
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
    if import.is_none() && txn.level()? >= feature::TRANSFER_CONTINUITY {
        let count = table::get::<ExportCounts>(txn.reader(), &(tenant,))?.unwrap_or_default();
        table::put::<ExportCounts>(txn.tables, &(tenant,), &count.saturating_add(1))?;
    }
    let id = job::create(txn, kind, None, None, Vec::new())?;
    let transfer = Transfer {
        tenant,
        name: name.to_owned(),
        import,
        location: access.target.location.clone(),
        access: Some(access.clone()),
        index: txn.index,
        has_written: false,
        summary: None,
        accepts_loss,
    };
    table::put::<Transfers>(txn.tables, &(id,), &transfer)?;
    let mut payload = vec![("name", transfer.name), ("location", transfer.location)];
    payload.extend(accepts_loss.then(|| ("accept_loss", "true".to_owned())));
    backup::record_event(txn, Draft::warning(Category::Admin, action, tenant, payload))?;
    Ok(CommandOutput::Job(id))
}

fn cancel(txn: &mut Txn<'_>, id: JobId) -> Result<(), Abort> {
    let mut job =
        query::transfer::get(txn.reader(), id)?.ok_or(Refusal::NotFound(ResourceKind::Job))?.job;
    if job.state.is_final() {
        return Ok(());
    }
    job::finish(txn, id, &mut job, JobState::Cancelled)?;
    job::save(txn, id, &mut job)?;
    let draft = Draft::info(Category::Admin, "job.cancelled", id, vec![("kind", job.kind)]);
    backup::record_event(txn, draft)
}

type Work<'a> = &'a dyn Fn(&mut Txn<'_>, &mut Transfer) -> Result<(), Abort>;

/// Runs a command under the job's lease. The job succeeds when `work` sets the summary.
fn advance(
    txn: &mut Txn<'_>,
    lease: JobLease,
    kind: &str,
    work: Work<'_>,
) -> Result<CommandOutput, Abort> {
    job::with_lease(txn, lease, |txn, job| {
        let transfer = table::get::<Transfers>(txn.reader(), &(lease.job,))?;
        let mut transfer = transfer.filter(|_| job.kind == kind).ok_or(Refusal::LeaseLost)?;
        if transfer.import.is_some() && !std::mem::replace(&mut transfer.has_written, true) {
            require_free_id(txn, transfer.tenant)?;
            hidden::hide(txn.tables, transfer.tenant)?;
        }
        work(txn, &mut transfer)?;
        table::put::<Transfers>(txn.tables, &(lease.job,), &transfer)?;
        if transfer.summary.is_some() {
            job::finish(txn, lease.job, job, JobState::Succeeded)?;
        }
        Ok(())
    })
}

fn add_chunks(txn: &mut Txn<'_>, tenant: TenantId, chunks: &[NewChunk]) -> Result<(), Abort> {
    let mut adoption = Adoption::unshared(tenant);
    for chunk in chunks {
        match table::has::<Chunks>(txn.reader(), &(tenant, chunk.hash))? {
            true => adoption.offer_copy(txn, chunk)?,
            false => adoption.add_refs(txn, chunk, 1)?,
        }
    }
    // Duplicates arise only after a takeover, and are left to the search for orphans.
    adoption.finish(txn).map(drop)
}

fn add_row(txn: &mut Txn<'_>, tenant: TenantId, (key, value): &RawRow) -> Result<(), Abort> {
    archive::check_importable(txn.reader(), tenant, key, value)??;
    if archive::needs_continuity(key) && txn.level()? < feature::TRANSFER_CONTINUITY {
        return Err(field::rule("archive", "a row does not belong to the tenant").into());
    }
    if let Some(((digest,), grant)) = table::decode::<Grants>(key, value)? {
        table::put::<GrantsByAge>(txn.tables, &(grant.expires_at, digest), &())?;
    }
    if let Some((key, row)) = table::decode::<Chunks>(key, value)? {
        return set_references(txn, key, &row);
    }
    if let Some((key, usage)) = table::decode::<Usages>(key, value)? {
        let stored = table::get::<Usages>(txn.reader(), &key)?.unwrap_or_default();
        let usage = Usage { physical_bytes: stored.physical_bytes, ..usage };
        return Ok(table::put::<Usages>(txn.tables, &key, &usage)?);
    }
    Ok(txn.tables.put(key, value)?)
}

/// A row without references releases a chunk that only an earlier snapshot needed.
fn set_references(txn: &mut Txn<'_>, key: (TenantId, Sha256), new: &Chunk) -> Result<(), Abort> {
    let stored = table::get::<Chunks>(txn.reader(), &key)?.filter(|row| row.references > 0);
    match (stored, new.references) {
        (None, 0) => Ok(()),
        (Some(_), 0) => Ok(content::decrement(txn.tables, txn.index, key.0, key.1)?),
        (Some(row), references) if row.size == new.size => {
            Ok(table::put::<Chunks>(txn.tables, &key, &Chunk { references, ..row })?)
        }
        _ => Err(field::rule("archive", "a chunk is missing or has the wrong size").into()),
    }
}

fn publish(txn: &mut Txn<'_>, transfer: &Transfer, row: &Tenant) -> Result<(), Abort> {
    let (tenant, name) = (transfer.tenant, transfer.name.clone());
    let ImportOptions { partner, activates, .. } = transfer.import.ok_or(Refusal::LeaseLost)?;
    require_place(txn, &name, partner)?;
    let domains = Vec::from_iter(query::sign_in::of_tenant(txn.reader(), tenant)?.domains);
    sign_in::free_domains(txn, tenant, &domains)?;
    let account_status = if activates { AccountStatus::Active } else { row.account_status };
    let row = Tenant { partner, name, account_status, ..row.clone() };
    table::put::<Tenants>(txn.tables, &(tenant,), &row)?;
    if let Some(own) = table::get::<Usages>(txn.reader(), &(QuotaTarget::Tenant(tenant),))? {
        let key = (QuotaTarget::Partner(partner),);
        let sum = table::get::<Usages>(txn.reader(), &key)?.unwrap_or_default();
        let sum = Usage {
            used_bytes: sum.used_bytes.saturating_add(own.used_bytes),
            file_count: sum.file_count.saturating_add(own.file_count),
            folder_count: sum.folder_count.saturating_add(own.folder_count),
            version_bytes: sum.version_bytes.saturating_add(own.version_bytes),
            physical_bytes: sum.physical_bytes.saturating_add(own.physical_bytes),
        };
        table::put::<Usages>(txn.tables, &key, &sum)?;
    }
    super::antivirus::restored::honour_verdicts(txn, tenant)?;
    super::antivirus::job::start_for_import(txn, tenant)?;
    Ok(hidden::reveal(txn.tables, tenant)?)
}

/// Records in the tenant's own log, unless the tenant was deleted meanwhile.
fn record_end(txn: &mut Txn<'_>, action: &'static str, transfer: &Transfer) -> Result<(), Abort> {
    let Transfer { tenant, name, .. } = transfer;
    if !table::has::<Tenants>(txn.reader(), &(*tenant,))? {
        return Ok(());
    }
    let draft = Draft::info(Category::Admin, action, tenant, vec![("name", name.clone())]);
    audit::record(txn, *tenant, draft)
}

/// Removes the credentials of a job that has ended, and purges an incomplete import.
pub(super) fn end(txn: &mut Txn<'_>, id: JobId, job: &Job) -> Result<(), TableError> {
    if ![EXPORT_JOB, IMPORT_JOB].contains(&job.kind.as_str()) {
        return Ok(());
    }
    let Some(mut transfer) = table::get::<Transfers>(txn.reader(), &(id,))? else { return Ok(()) };
    transfer.access = None;
    table::put::<Transfers>(txn.tables, &(id,), &transfer)?;
    match transfer.import.filter(|_| transfer.has_written && transfer.summary.is_none()) {
        Some(import) => deletion::start_purge(txn, transfer.tenant, &transfer.name, import.partner),
        None => Ok(()),
    }
}
