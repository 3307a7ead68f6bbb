//! Commands that schedule, cancel and list tenant deletions. The cluster suspends the tenant at
//! once, and purges its data in the background after a grace period.

use api_types::v1::tenant_deletions::{
    DeleteTenant, TenantDeletion, TenantDeletionList, TenantDeletionState,
};
use clap::{Args, Subcommand};
use hyper::Method;
use node_assembly::socket::endpoints;
use node_base::Duration;
use node_os::RealWorld;
use node_world::World;
use serde_json::json;

use crate::cluster::runtime;
use crate::failure::{Exit, Failure};
use crate::output::{count, json_name, note, print_json, print_line, print_rows, time};
use crate::runtime::block_on;
use crate::socket::AdminClient;

const POLL: Duration = Duration::from_millis(200);
const DELETIONS: &str = "/admin/tenant-deletions";

#[derive(Debug, Subcommand)]
pub(crate) enum DeletionCommand {
    /// Suspend a tenant now, and permanently delete it after a grace period
    #[command(after_help = "Example:\n  scaidrived tenant delete blue --confirm blue")]
    Delete(DeleteArgs),
    /// Cancel a tenant's deletion during its grace period
    #[command(after_help = "Example:\n  scaidrived tenant cancel-deletion blue")]
    CancelDeletion {
        /// The tenant, by name or id
        tenant: String,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// List scheduled and running deletions
    #[command(after_help = "Example:\n  scaidrived tenant deletions")]
    Deletions {
        #[command(flatten)]
        admin: AdminClient,
    },
}

#[derive(Debug, Args)]
pub(crate) struct DeleteArgs {
    /// The tenant, by name or id
    tenant: String,
    /// The tenant's exact name, as a confirmation
    #[arg(long, value_name = "NAME")]
    confirm: String,
    /// Days until the purge; 0 starts it now [default: 30]
    #[arg(long, value_name = "DAYS")]
    grace_days: Option<u32>,
    /// Wait until nothing is left of the tenant; needs --grace-days 0
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    admin: AdminClient,
}

pub(crate) fn run(command: &DeletionCommand) -> Result<(), Failure> {
    match command {
        DeletionCommand::Delete(args) => delete(args),
        DeletionCommand::CancelDeletion { tenant, admin } => {
            let id = find(admin, tenant)?;
            admin.send::<()>(Method::DELETE, &format!("/admin/tenants/{id}/deletion"), &())?;
            match admin.json {
                true => print_json(&json!({ "id": id })),
                false => print_line(&format!("The tenant {tenant} will not be deleted.")),
            }
        }
        DeletionCommand::Deletions { admin } => {
            let TenantDeletionList { deletions } = admin.get(DELETIONS)?;
            if admin.json {
                return print_json(&deletions);
            }
            let rows = deletions.iter().map(|it| {
                vec![it.tenant_id.clone(), it.tenant_name.clone(), json_name(&it.state), detail(it)]
            });
            print_rows(&["ID", "NAME", "STATE", "DETAIL"], &rows.collect::<Vec<_>>())
        }
    }
}

fn detail(deletion: &TenantDeletion) -> String {
    let nodes: Vec<_> = deletion.awaited_node_ids.iter().map(u64::to_string).collect();
    match deletion.state {
        TenantDeletionState::Scheduled => {
            format!("The purge starts at {}.", time(deletion.purge_at.0.millis() / 1_000))
        }
        TenantDeletionState::Blocked => deletion.blocked_reason.clone().unwrap_or_default(),
        TenantDeletionState::Collecting => {
            "Waiting for garbage collection and running backups.".to_owned()
        }
        TenantDeletionState::Wiping if !nodes.is_empty() => {
            format!("Clearing the drives of these nodes: {}.", nodes.join(", "))
        }
        TenantDeletionState::Purging | TenantDeletionState::Wiping => {
            format!("Purging: {} deleted.", count(deletion.deleted_rows, "row"))
        }
    }
}

/// Also finds a tenant that is being purged, so that the node can say why it is too late.
fn find(admin: &AdminClient, tenant: &str) -> Result<String, Failure> {
    match admin.find_tenant(Some(tenant)) {
        Err(unknown) if unknown.is_not_found() => {
            let mut all = admin.get::<TenantDeletionList>(DELETIONS)?.deletions.into_iter();
            let purged = all.find(|it| it.tenant_id == tenant || it.tenant_name == tenant);
            purged.map(|deletion| deletion.tenant_id).ok_or(unknown)
        }
        found => found,
    }
}

fn delete(args: &DeleteArgs) -> Result<(), Failure> {
    let DeleteArgs { tenant, confirm, grace_days, wait, admin } = args;
    if *wait && *grace_days != Some(0) {
        return Err(Failure::new(Exit::Usage, "--wait needs --grace-days 0"));
    }
    let request = DeleteTenant { confirm_name: confirm.clone(), grace_days: *grace_days };
    let id = find(admin, tenant)?;
    admin.send::<()>(Method::PUT, &format!("/admin/tenants/{id}/deletion"), &request)?;
    let runtime = runtime()?;
    block_on(&runtime, async { follow(&RealWorld::client(runtime.handle()), args, &id).await })
}

async fn follow(world: &World, args: &DeleteArgs, id: &str) -> Result<(), Failure> {
    let DeleteArgs { confirm, wait, admin, .. } = args;
    let mut reported = TenantDeletionState::Scheduled;
    loop {
        let TenantDeletionList { deletions } = admin.get_async(DELETIONS).await?;
        let Some(deletion) = deletions.iter().find(|it| it.tenant_id == id) else { break };
        match &deletion.blocked_reason {
            Some(reason) => return Err(Failure::new(Exit::NotAllowed, reason.clone())),
            None if *wait => {}
            None if admin.json => return print_json(deletion),
            None => return print_line(&format!("Suspended {confirm}. {}", detail(deletion))),
        }
        if std::mem::replace(&mut reported, deletion.state) != deletion.state {
            note(&detail(deletion));
        }
        world.sleep(POLL).await;
    }
    let tenants = admin.call_async(endpoints::LIST_TENANTS, &()).await?;
    if tenants.iter().any(|other| other.id == id) {
        return Err(Failure::new(Exit::Conflict, "the deletion was cancelled"));
    }
    match admin.json {
        true => print_json(&json!({ "tenant_id": id, "state": "deleted" })),
        false => print_line(&format!("Deleted the tenant {confirm}.")),
    }
}
