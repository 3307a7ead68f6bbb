//! Cluster bootstrap, node start-up and write leases.
//!
//! A node writes chunks under a lease, numbered by the log index that opened it. Once the lease is
//! closed, its uncommitted chunks can never be committed, so they are safe to delete.

use std::ops::ControlFlow;

use node_base::{Epoch, NodeId, TenantId};
use raft_schema::caller::Caller;
use raft_schema::command::MaintenanceCommand;
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::table;
use raft_schema::table::cluster::{Cluster, Clusters, DesiredRole, Node, Nodes};
use raft_schema::table::upload::{Writer, Writers};

use super::people::tenant::{self, NewTenant};
use super::{Abort, Txn, nodes};

pub(crate) fn run(txn: &mut Txn<'_>, command: &MaintenanceCommand) -> Result<CommandOutput, Abort> {
    match command {
        MaintenanceCommand::Bootstrap { cluster, tenant_name, tenant_display_name, cursor_key } => {
            let names = NewTenant { name: tenant_name, display_name: tenant_display_name };
            bootstrap(txn, *cluster, &names, *cursor_key)
        }
        MaintenanceCommand::StartNode { node, address, zone } => {
            start_node(txn, *node, address, zone)
        }
        MaintenanceCommand::RotateLease { node, close } => rotate_lease(txn, *node, *close),
        MaintenanceCommand::Expire { .. }
        | MaintenanceCommand::Release { .. }
        | MaintenanceCommand::CollectChunks { .. }
        | MaintenanceCommand::AckDeletions { .. }
        | MaintenanceCommand::SetChecksum { .. }
        | MaintenanceCommand::Reencode { .. }
        | MaintenanceCommand::ReplaceUnreadable { .. }
        | MaintenanceCommand::RecordStop { .. }
        | MaintenanceCommand::RecordStart { .. }
        | MaintenanceCommand::RecordRollback { .. }
        | MaintenanceCommand::PinChunks { .. }
        | MaintenanceCommand::SaveResponse { .. }
        | MaintenanceCommand::StartContentCheck { .. }
        | MaintenanceCommand::FinishContentCheck { .. }
        | MaintenanceCommand::DropLostResults { .. }
        | MaintenanceCommand::ReportLost { .. } => Err(Refusal::WrongCaller.into()),
    }
}

/// Idempotent for the same cluster id.
fn bootstrap(
    txn: &mut Txn<'_>,
    id: u128,
    names: &NewTenant<'_>,
    cursor_key: [u8; 32],
) -> Result<CommandOutput, Abort> {
    if let Some(cluster) = table::get::<Clusters>(txn.reader(), &())? {
        return match cluster.first_tenant.filter(|_| cluster.id == id) {
            Some(tenant) => Ok(CommandOutput::Tenant(tenant)),
            None => Err(Refusal::AlreadyExists.into()),
        };
    }
    let partner = tenant::add_partner(txn, "main", "Main")?;
    let tenant: TenantId = tenant::add_tenant(txn, partner, names)?;
    let (created_at, log_time) = (txn.now, txn.now);
    let cluster = Cluster { id, created_at, log_time, first_tenant: Some(tenant), cursor_key };
    table::put::<Clusters>(txn.tables, &(), &cluster)?;
    Ok(CommandOutput::Tenant(tenant))
}

fn require_self(txn: &Txn<'_>, node: NodeId) -> Result<(), Refusal> {
    if *txn.caller == Caller::Node(node) { Ok(()) } else { Err(Refusal::WrongCaller) }
}

fn start_node(
    txn: &mut Txn<'_>,
    id: NodeId,
    address: &str,
    zone: &str,
) -> Result<CommandOutput, Abort> {
    require_self(txn, id)?;
    nodes::check_address(address, zone)?;
    let node = match table::get::<Nodes>(txn.reader(), &(id.0,))? {
        Some(node) if node.desired_role == DesiredRole::Removed => {
            return Err(Refusal::WrongCaller.into());
        }
        Some(node) => node,
        None => first_node(txn, id)?,
    };
    close_leases(txn, id)?;
    let (address, zone) = (address.to_owned(), zone.to_owned());
    let node = Node { address, zone, incarnation: node.incarnation + 1, lease: None, ..node };
    open_lease(txn, node)
}

/// Only the first node may start without having joined.
fn first_node(txn: &Txn<'_>, id: NodeId) -> Result<Node, Abort> {
    let others = table::some::<Nodes>(txn.reader(), &(), 1)?;
    if others.is_empty() {
        Ok(Node {
            id,
            address: String::new(),
            zone: String::new(),
            incarnation: 0,
            lease: None,
            desired_role: DesiredRole::MayVote,
            nonce: 0,
            drives: Vec::new(),
            is_out: false,
            deleted_up_to: txn.index,
            settled: Epoch::default(), // The oldest drive layout that its shards still need.
        })
    } else {
        Err(Refusal::WrongCaller.into())
    }
}

fn rotate_lease(txn: &mut Txn<'_>, id: NodeId, close: Option<u64>) -> Result<CommandOutput, Abort> {
    require_self(txn, id)?;
    let node = nodes::member(txn, id)?;
    if let Some(lease) = close {
        close_lease(txn, id, lease)?;
    }
    open_lease(txn, node)
}

fn open_lease(txn: &mut Txn<'_>, node: Node) -> Result<CommandOutput, Abort> {
    let (number, id) = (txn.index, node.id);
    let writer = Writer::Lease { node: id, opened_at: txn.now };
    table::put::<Writers>(txn.tables, &(number,), &writer)?;
    let node = Node { lease: Some(number), ..node };
    table::put::<Nodes>(txn.tables, &(id.0,), &node)?;
    Ok(CommandOutput::Lease(number))
}

/// A node can have several leases: older ones stay open for writes in flight.
pub(super) fn close_leases(txn: &mut Txn<'_>, id: NodeId) -> Result<(), Abort> {
    let mut leases = Vec::new();
    table::scan::<Writers>(txn.reader(), &(), &mut |(number,), writer| {
        if matches!(writer, Writer::Lease { node, .. } if node == id) {
            leases.push(number);
        }
        ControlFlow::Continue(())
    })?;
    for lease in leases {
        table::delete::<Writers>(txn.tables, &(lease,))?;
    }
    Ok(())
}

/// Ignores a lease that is already closed or belongs to another node.
pub(super) fn close_lease(txn: &mut Txn<'_>, id: NodeId, lease: u64) -> Result<(), Abort> {
    let writer = table::get::<Writers>(txn.reader(), &(lease,))?;
    if matches!(writer, Some(Writer::Lease { node, .. }) if node == id) {
        table::delete::<Writers>(txn.tables, &(lease,))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use node_base::NodeId;
    use raft_schema::caller::Caller;
    use raft_schema::command::{Command, MaintenanceCommand};
    use raft_schema::outcome::{CommandOutput, Outcome, Refusal};
    use raft_schema::table;
    use raft_schema::table::cluster::{Clusters, Nodes};
    use raft_schema::table::upload::Writers;

    use crate::fixture::Fixture;

    fn run(fixture: &mut Fixture, node: u64, command: MaintenanceCommand) -> Outcome {
        fixture.run_as(Caller::Node(NodeId(node)), Command::Maintenance(command))
    }

    fn start(fixture: &mut Fixture, node: u64, caller: u64) -> Outcome {
        let (address, zone) = ("a:1".to_owned(), "z".to_owned());
        run(fixture, caller, MaintenanceCommand::StartNode { node: NodeId(node), address, zone })
    }

    fn is_open(fixture: &Fixture, lease: u64) -> bool {
        table::has::<Writers>(&fixture.tables, &(lease,)).expect("memory never fails")
    }

    #[test]
    fn a_cluster_is_bootstrapped_once() {
        let mut fixture = Fixture::new();
        let row = table::get::<Clusters>(&fixture.tables, &()).expect("memory never fails");
        let id = row.expect("bootstrapped").id;
        let bootstrap = |cluster| MaintenanceCommand::Bootstrap {
            cluster,
            tenant_name: "again".to_owned(),
            tenant_display_name: "Again".to_owned(),
            cursor_key: [9; 32],
        };
        let again = run(&mut fixture, 1, bootstrap(id));
        assert_eq!(again, Ok(CommandOutput::Tenant(fixture.tenant)));
        assert_eq!(run(&mut fixture, 1, bootstrap(id + 1)), Err(Refusal::AlreadyExists));
    }

    #[test]
    fn a_restarted_node_has_one_new_lease() {
        let mut fixture = Fixture::new();
        let Ok(CommandOutput::Lease(first)) = start(&mut fixture, 3, 3) else { panic!("a lease") };
        assert!(is_open(&fixture, first));
        let rotate = MaintenanceCommand::RotateLease { node: NodeId(3), close: None };
        let Ok(CommandOutput::Lease(second)) = run(&mut fixture, 3, rotate) else {
            panic!("a lease")
        };
        assert!(is_open(&fixture, first) && is_open(&fixture, second));
        let rotate = MaintenanceCommand::RotateLease { node: NodeId(3), close: Some(first) };
        let Ok(CommandOutput::Lease(third)) = run(&mut fixture, 3, rotate) else {
            panic!("a lease")
        };
        assert!(!is_open(&fixture, first) && is_open(&fixture, third));
        let Ok(CommandOutput::Lease(fourth)) = start(&mut fixture, 3, 3) else { panic!("a lease") };
        assert!(!is_open(&fixture, third) && is_open(&fixture, fourth));
        assert!(!is_open(&fixture, second), "a restart closes older leases too");
        let node = table::get::<Nodes>(&fixture.tables, &(3,)).expect("memory never fails");
        assert_eq!(node.map(|node| (node.incarnation, node.lease)), Some((2, Some(fourth))));
    }

    #[test]
    fn a_node_cannot_act_for_another() {
        let mut fixture = Fixture::new();
        assert_eq!(start(&mut fixture, 3, 4), Err(Refusal::WrongCaller));
        let Ok(CommandOutput::Lease(lease)) = start(&mut fixture, 3, 3) else { panic!("a lease") };
        assert_eq!(start(&mut fixture, 4, 4), Err(Refusal::WrongCaller), "it has not joined");
        crate::rules::nodes::tests::join(&mut fixture, 4);
        assert!(start(&mut fixture, 4, 4).is_ok());
        let rotate = MaintenanceCommand::RotateLease { node: NodeId(4), close: Some(lease) };
        assert!(run(&mut fixture, 4, rotate).is_ok());
        assert!(is_open(&fixture, lease), "another node's lease stays open");
        let ann = fixture.ann;
        let rotate = MaintenanceCommand::RotateLease { node: NodeId(4), close: None };
        assert_eq!(fixture.run(ann, Command::Maintenance(rotate)), Err(Refusal::WrongCaller));
    }
}
