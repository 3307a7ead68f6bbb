//! Recovery from a lost quorum: turns a surviving node's metadata into that of a one-node cluster.
//!
//! The cluster id stays, so drives and backups still match. All other nodes are removed, and their
//! drives leave the layout. Acknowledged writes may be missing, so all change-feed cursors expire:
//! sync clients and connectors then merge, and do not mistake a missing file for a deletion.

use node_base::{DriveLayout, Epoch};
use raft_schema::backup::invalidate_cursors;
use raft_schema::state_machine::Recovery;
use raft_schema::table::chunk::ContentChecks;
use raft_schema::table::cluster::{
    Authorities, DesiredRole, JoinTokens, LayoutPolicies, Layouts, Node, Nodes,
};
use raft_schema::table::{self, clear};
use raft_schema::tables::{TableError, Writer};

use crate::restore::{close_leases, pause, reset_connectors};

/// May be repeated. Fails if the store does, or has no record of the survivor.
pub(crate) fn take_over(tables: &mut dyn Writer, recovery: &Recovery) -> Result<(), TableError> {
    let survivor = recovery.survivor;
    let own = table::get::<Nodes>(tables, &(survivor.0,))?;
    let own = own.ok_or(TableError::Invariant("the surviving node has no record"))?;
    for (key, node) in table::all::<Nodes>(tables, &())? {
        let node = Node { desired_role: DesiredRole::Removed, lease: None, ..node };
        table::put::<Nodes>(tables, &key, &node)?;
    }
    let maps = table::all::<Layouts>(tables, &())?;
    let newest = maps.into_iter().next_back().map(|(_, map)| map).unwrap_or_default();
    clear::<Layouts>(tables)?;
    clear::<LayoutPolicies>(tables)?;
    if !own.drives.is_empty() {
        let epoch = Epoch(newest.epoch.0 + 1);
        let map = DriveLayout { epoch, drives: own.drives.clone(), ..newest };
        table::put::<Layouts>(tables, &(epoch.0,), &map)?;
    }
    // Whatever its desired role was, it is the only possible voter.
    let desired_role = DesiredRole::MayVote;
    let own = Node { desired_role, lease: None, is_out: false, settled: Epoch::default(), ..own };
    table::put::<Nodes>(tables, &(survivor.0,), &own)?;
    // Schedules a check for lost chunks, under log index 0, which no command has.
    table::put::<ContentChecks>(tables, &(), &0)?;
    close_leases(tables)?;
    invalidate_cursors(tables, recovery.at)?;
    let hidden = raft_schema::staging::hidden_tenants(tables)?;
    raft_schema::hidden::write(tables, &hidden, |tables| reset_connectors(tables, recovery.at))?;
    if let Some(restore_id) = recovery.restore_id {
        pause(tables, restore_id, recovery.at)?;
        raft_schema::hidden::write(tables, &hidden, crate::rules::notice::discard_pending)?;
    }
    crate::rules::deletion::restart_grace(tables, recovery.at)?;
    clear::<Authorities>(tables)?;
    if let Some(authority) = &recovery.authority {
        table::put::<Authorities>(tables, &(), authority)?;
    }
    clear::<JoinTokens>(tables)?;
    let (secret, token) = &recovery.token;
    table::put::<JoinTokens>(tables, &(*secret,), token)
}

#[cfg(test)]
mod tests {
    use node_base::{Drive, DriveId, Duration, NodeId, sha256};
    use raft_meta::query::feed::{self, Since, Stream};
    use raft_schema::caller::Caller;
    use raft_schema::command::{ClusterCommand, Command, MaintenanceCommand};
    use raft_schema::outcome::{CommandOutput, JoinRefusal, Outcome};
    use raft_schema::state_machine::Recovery;
    use raft_schema::table;
    use raft_schema::table::cluster::{
        Authorities, Authority, DesiredRole, JoinToken, Layouts, Nodes,
    };
    use raft_schema::table::upload::Writers;

    use super::take_over;
    use crate::fixture::Fixture;
    use crate::rules::nodes::tests::join;

    /// Starts a node with one drive.
    fn start(fixture: &mut Fixture, node: u64) {
        let id = NodeId(node);
        let (address, zone) = (format!("node-{node}"), "z".to_owned());
        let start = MaintenanceCommand::StartNode { node: id, address, zone: zone.clone() };
        fixture.run_as(Caller::Node(id), Command::Maintenance(start)).expect("it has joined");
        let drives = vec![Drive { id: DriveId(node.into()), node: id, zone, weight: 1 }];
        let state = ClusterCommand::RegisterDrives { drives };
        fixture.run_as(Caller::Node(id), Command::Cluster(state)).expect("the drives are its own");
    }

    fn request_join(fixture: &mut Fixture, secret: &[u8], wish: Option<u64>) -> Outcome {
        let join = ClusterCommand::Join {
            nonce: 99,
            secret: sha256(secret),
            wish: wish.map(NodeId),
            address: "node-9".to_owned(),
            zone: "z".to_owned(),
        };
        fixture.run_as(Caller::Node(NodeId(2)), Command::Cluster(join))
    }

    #[test]
    fn recovery_leaves_one_voter_and_reuses_no_node_id() {
        let mut fixture = Fixture::new();
        start(&mut fixture, 1);
        for node in 2..=3 {
            join(&mut fixture, node);
            start(&mut fixture, node);
        }
        let viewer = fixture.viewer(fixture.ann);
        let stream = Stream::Share(fixture.share);
        let before = feed::changes(&fixture.tables, &viewer, stream, Since::Now, 1);
        let before = before.expect("ann may").cursor;
        let at = fixture.now;
        let authority = Authority { certificate: vec![1], key: vec![2] };
        let token = JoinToken { expires_at: at.after(Duration::from_secs(60)), uses_left: 2 };
        let recovery = Recovery {
            survivor: NodeId(2),
            at,
            authority: Some(authority.clone()),
            token: (sha256(b"new"), token),
            restore_id: None,
        };
        for _ in 0..2 {
            take_over(&mut fixture.tables, &recovery).expect("it has a record");
        }

        assert!(raft_meta::query::restore::paused(&fixture.tables).unwrap().is_empty());
        let nodes = table::all::<Nodes>(&fixture.tables, &()).expect("memory");
        let seats: Vec<(u64, DesiredRole)> =
            nodes.iter().map(|((id,), node)| (*id, node.desired_role)).collect();
        assert_eq!(
            seats,
            [(1, DesiredRole::Removed), (2, DesiredRole::MayVote), (3, DesiredRole::Removed)]
        );
        let maps = table::all::<Layouts>(&fixture.tables, &()).expect("memory");
        let [(_, map)] = &maps[..] else { panic!("expected one layout: {maps:?}") };
        assert_eq!(map.drives.iter().map(|drive| drive.id.0).collect::<Vec<_>>(), [2]);
        assert_eq!(
            table::get::<Authorities>(&fixture.tables, &()).expect("memory"),
            Some(authority)
        );
        assert!(table::all::<Writers>(&fixture.tables, &()).expect("memory").is_empty());
        let old = feed::changes(&fixture.tables, &viewer, stream, Since::Cursor(&before), 10);
        assert!(old.is_err(), "old cursors expire");
        feed::changes(&fixture.tables, &viewer, stream, Since::Now, 1).expect("ann may");

        start(&mut fixture, 2);
        let taken = CommandOutput::Joined(Err(JoinRefusal::NumberTaken(NodeId(3))));
        assert_eq!(request_join(&mut fixture, b"new", Some(3)), Ok(taken));
        assert_eq!(
            request_join(&mut fixture, b"new", None),
            Ok(CommandOutput::Joined(Ok(NodeId(4))))
        );
    }
}
