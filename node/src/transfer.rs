//! The `scaidrived tenant` commands that move a tenant between clusters through an encrypted
//! archive. Export and import are cluster jobs, which continue if the command is interrupted. A
//! *partner* is a reseller that manages tenants.

use std::path::PathBuf;

use api_types::Patch;
use api_types::v1::admin::{Tenant, TenantStatus};
use api_types::v1::jobs::JobStatus;
use api_types::v1::partners::PatchManagedTenant;
use api_types::v1::transfers::{
    StartTenantExport, StartTenantImport, TenantTransfer, TenantTransferList, TransferDirection,
};
use clap::{Args, Subcommand};
use hyper::Method;
use node_assembly::socket::endpoints;
use node_base::{Duration, JobId};
use node_os::RealWorld;

use crate::backup_target::S3Args;
use crate::cluster::runtime;
use crate::failure::{Exit, Failure};
use crate::input::path_parser;
use crate::key_file;
use crate::output::{json_name, note, print_json, print_line, print_lines, print_rows, size};
use crate::progress::Progress;
use crate::runtime::block_on;
use crate::socket::AdminClient;

const POLL_PAUSE: Duration = Duration::from_millis(200);

#[derive(Debug, Subcommand)]
pub(crate) enum TransferCommand {
    /// Block all access to a tenant, for example before its last export
    #[command(after_help = "Example:\n  scaidrived tenant suspend blue")]
    Suspend(TenantArgs),
    /// End a tenant's suspension
    #[command(after_help = "Example:\n  scaidrived tenant activate blue")]
    Activate(TenantArgs),
    /// Write a tenant to an encrypted archive; a repeated export copies only new content
    #[command(after_help = "\
Example:
  scaidrived tenant export blue --to /mnt/move/blue --key-file blue.key")]
    Export(ExportArgs),
    /// Add a tenant from an archive, or from a backup of a cluster
    #[command(after_help = "\
Examples:
  scaidrived tenant import --from /mnt/move/blue --key-file blue.key --activate
  scaidrived tenant import blue --from /mnt/backup --key-file recovery.key")]
    Import(ImportArgs),
    /// List exports and imports, or wait for one or cancel it
    #[command(after_help = "Example:\n  scaidrived tenant transfers")]
    Transfers {
        /// Wait until this job has ended
        #[arg(long, value_name = "JOB", conflicts_with = "cancel")]
        wait: Option<JobId>,
        /// Cancel this job. What an import has stored is purged
        #[arg(long, value_name = "JOB")]
        cancel: Option<JobId>,
        #[command(flatten)]
        admin: AdminClient,
    },
}

#[derive(Debug, Args)]
pub(crate) struct TenantArgs {
    /// The tenant, by name or id
    tenant: String,
    #[command(flatten)]
    admin: AdminClient,
}

#[derive(Debug, Args)]
pub(crate) struct ExportArgs {
    /// The tenant, by name or id
    tenant: String,
    /// A directory that all nodes share, or s3://BUCKET/PREFIX
    #[arg(long, value_name = "LOCATION")]
    to: String,
    /// File with the export key; it is created if it does not exist
    #[arg(long, value_name = "FILE", value_parser = path_parser())]
    key_file: PathBuf,
    /// Export although some files are lost; the import then needs this option too
    #[arg(long)]
    accept_loss: bool,
    /// Return once the job has started
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    s3: S3Args,
    #[command(flatten)]
    admin: AdminClient,
}

#[derive(Debug, Args)]
pub(crate) struct ImportArgs {
    /// The tenant, by name or id; required if a backup holds several
    tenant: Option<String>,
    /// A directory that all nodes share, or s3://BUCKET/PREFIX
    #[arg(long, value_name = "LOCATION")]
    from: String,
    /// File with the export key, or with the recovery key of an encrypted backup
    #[arg(long, value_name = "FILE", value_parser = path_parser())]
    key_file: Option<PathBuf>,
    /// Import files with damaged content as lost files and list them, instead of failing
    #[arg(long)]
    accept_loss: bool,
    /// The snapshot or backup to import [default: the newest]
    #[arg(long, value_name = "NUMBER", conflicts_with = "follow")]
    snapshot: Option<u32>,
    /// Copy the content now, and finish when the tenant is exported while suspended
    #[arg(long)]
    follow: bool,
    /// Activate a tenant that was exported while suspended
    #[arg(long)]
    activate: bool,
    /// Give the tenant another name
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// The partner that manages it, by name or id [default: the cluster's first partner]
    #[arg(long, value_name = "PARTNER")]
    partner: Option<String>,
    /// Return once the job has started
    #[arg(long)]
    no_wait: bool,
    #[command(flatten)]
    s3: S3Args,
    #[command(flatten)]
    admin: AdminClient,
}

pub(crate) fn run(command: &TransferCommand) -> Result<(), Failure> {
    match command {
        TransferCommand::Suspend(args) => set_status(args, TenantStatus::Suspended),
        TransferCommand::Activate(args) => set_status(args, TenantStatus::Active),
        TransferCommand::Export(args) => export(args),
        TransferCommand::Import(args) => import(args),
        TransferCommand::Transfers { wait: Some(job), admin, .. } => wait(admin, &job.to_string()),
        TransferCommand::Transfers { cancel: Some(job), admin, .. } => {
            report(admin, &admin.call(endpoints::CANCEL_TRANSFER, &job.to_string())?)
        }
        TransferCommand::Transfers { admin, .. } => list(admin),
    }
}

fn set_status(
    TenantArgs { tenant, admin }: &TenantArgs,
    status: TenantStatus,
) -> Result<(), Failure> {
    let mut patch = PatchManagedTenant::default();
    patch.status = Patch::Set(status);
    let path = format!("/admin/tenants/{}", admin.find_tenant(Some(tenant))?);
    let changed: Tenant = admin.send(Method::PATCH, &path, &patch)?;
    let status = json_name(&changed.status);
    if admin.json { print_json(&changed) } else { print_line(&format!("{tenant} is {status}.")) }
}

fn export(
    ExportArgs { tenant, to, key_file, accept_loss, no_wait, s3, admin }: &ExportArgs,
) -> Result<(), Failure> {
    let target = s3.target(to)?;
    key_file::check_outside_target(key_file, &target.location)?;
    let key = key_file::create(key_file, &admin.data_dirs()?, "ScaiDrive export key")?.to_text();
    let tenant_id = admin.find_tenant(Some(tenant))?;
    let request = StartTenantExport { tenant_id, target, key, accept_loss: *accept_loss };
    let started: TenantTransfer = admin.send(Method::POST, "/admin/tenant-exports", &request)?;
    note(&format!("Keep {}: the archive cannot be read without it.", key_file.display()));
    if *no_wait { report(admin, &started) } else { wait(admin, &started.job_id) }
}

fn import(args: &ImportArgs) -> Result<(), Failure> {
    let key = args.key_file.as_deref().map(key_file::read).transpose()?;
    let request = StartTenantImport {
        target: args.s3.target(&args.from)?,
        key: key.map(|key| key.to_text()).unwrap_or_default(),
        accept_loss: args.accept_loss,
        tenant: args.tenant.clone(),
        snapshot: args.snapshot,
        partner_id: Some(args.admin.find_partner(args.partner.as_deref())?),
        name: args.name.clone(),
        activate: args.activate,
        follow: args.follow,
    };
    let started: TenantTransfer =
        args.admin.send(Method::POST, "/admin/tenant-imports", &request)?;
    started.notes.iter().for_each(|warning| note(warning));
    if args.no_wait { report(&args.admin, &started) } else { wait(&args.admin, &started.job_id) }
}

fn wait(admin: &AdminClient, job: &str) -> Result<(), Failure> {
    let runtime = runtime()?;
    let path = format!("/admin/tenant-transfers/{job}");
    let again =
        format!("wait again with `scaidrived tenant transfers --wait {job}{}`", admin.flags());
    let transfer = block_on(&runtime, async {
        let world = RealWorld::client(runtime.handle());
        let (mut progress, mut shown) = (Progress::new(&world, "copied", 0), None);
        loop {
            let transfer = match admin.get_async::<TenantTransfer>(&path).await {
                Err(failure) if failure.is_retryable() => return Err(failure.hint(again)),
                response => response?,
            };
            if transfer.state.is_final() {
                return Ok(transfer);
            }
            let is_ready = transfer.follow && transfer.total == Some(transfer.done);
            let ready =
                "The content is copied. The import ends with an export of the suspended tenant.";
            let retry = transfer.error.map(|error| format!("Retrying: {error}"));
            let remark = retry.or(is_ready.then(|| ready.to_owned()));
            match remark {
                Some(remark) if shown.as_ref() != Some(&remark) => {
                    progress.remark(shown.insert(remark))
                }
                Some(_) => {}
                None => progress.show_of(transfer.done, transfer.total.unwrap_or(0)),
            }
            world.sleep(POLL_PAUSE).await;
        }
    })?;
    let (direction, error) = (json_name(&transfer.direction), transfer.error.as_deref());
    let message = match transfer.state {
        JobStatus::Succeeded => return report(admin, &transfer),
        JobStatus::Cancelled => format!("the {direction} was cancelled"),
        _ => format!("the {direction} failed: {}", error.unwrap_or_default()),
    };
    Err(Failure::new(Exit::Failed, message))
}

fn report(admin: &AdminClient, transfer: &TenantTransfer) -> Result<(), Failure> {
    if admin.json {
        return print_json(transfer);
    }
    let TenantTransfer { job_id, tenant_name: name, location, .. } = transfer;
    let Some(snapshot) = transfer.snapshot else {
        let (direction, state) = (json_name(&transfer.direction), json_name(&transfer.state));
        return print_line(&format!("The {direction} of {name} is {job_id}: {state}."));
    };
    let action = match transfer.direction {
        TransferDirection::Export => format!("Exported {name} to"),
        TransferDirection::Import => format!("Imported {name} from"),
    };
    let (bytes, copied) = (size(transfer.bytes), size(transfer.copied_bytes));
    print_line(&format!("{action} snapshot {snapshot} of {location}: {bytes}, {copied} new."))?;
    print_lines(&transfer.notes)
}

fn list(admin: &AdminClient) -> Result<(), Failure> {
    let TenantTransferList { transfers } = admin.get("/admin/tenant-transfers")?;
    if admin.json {
        return print_json(&transfers);
    }
    let rows = transfers.into_iter().map(|it| {
        let done = format!("{} of {}", size(it.done), it.total.map_or("?".to_owned(), size));
        let (direction, state) = (json_name(&it.direction), json_name(&it.state));
        vec![it.job_id, direction, it.tenant_name, state, done, it.error.unwrap_or_default()]
    });
    print_rows(&["JOB", "KIND", "TENANT", "STATE", "COPIED", "ERROR"], &rows.collect::<Vec<_>>())
}
