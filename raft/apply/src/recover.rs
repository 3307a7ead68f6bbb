//! Making the tables of a node that outlived most of its cluster those of a recovered one.
//!
//! The data are the same, and so is the number by which drives and backups know whose they are.
//! What only a majority could have changed is changed here: the node that survived is the one that
//! is left, all others were removed, and their drives are out of the map. Something that was
//! acknowledged may be missing, so every share gets another incarnation: a client with a cursor of
//! before merges, and takes no absence for a deletion.

use node_base::{ClusterMap, Epoch};
use raft_schema::backup::renew_feeds;
use raft_schema::state_machine::Recovery;
use raft_schema::table::chunk::ContentChecks;
use raft_schema::table::cluster::{
    Authorities, JoinTokens, LayoutPolicies, Maps, Node, Nodes, Seat,
};
use raft_schema::table::{self, clear};
use raft_schema::tables::{TableError, Writer};

use crate::restore::close_leases;

/// Makes these tables a recovered cluster's. Done twice, it is as if it was done once.
///
/// # Errors
/// When the tables fail, or do not know the survivor.
pub(crate) fn take_over(tables: &mut dyn Writer, recovery: &Recovery) -> Result<(), TableError> {
    let survivor = recovery.survivor;
    let own = table::get::<Nodes>(tables, &(survivor.0,))?;
    let own = own.ok_or(TableError::Invariant("the surviving node has no record"))?;
    for (key, node) in table::all::<Nodes>(tables, &())? {
        let node = Node { seat: Seat::Removed, lease: None, ..node };
        table::put::<Nodes>(tables, &key, &node)?;
    }
    let maps = table::all::<Maps>(tables, &())?;
    let newest = maps.into_iter().next_back().map(|(_, map)| map).unwrap_or_default();
    clear::<Maps>(tables)?;
    clear::<LayoutPolicies>(tables)?;
    if !own.drives.is_empty() {
        let epoch = Epoch(newest.epoch.0 + 1);
        let map = ClusterMap { epoch, drives: own.drives.clone(), ..newest };
        table::put::<Maps>(tables, &(epoch.0,), &map)?;
    }
    // Whatever seat it had: nobody else is left who could vote.
    let seat = Seat::MayVote;
    let own = Node { seat, lease: None, is_out: false, settled: Epoch::default(), ..own };
    table::put::<Nodes>(tables, &(survivor.0,), &own)?;
    // The other nodes may have held shards that are needed. No command has log index zero.
    table::put::<ContentChecks>(tables, &(), &0)?;
    close_leases(tables)?;
    renew_feeds(tables, recovery.at)?;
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
    use raft_schema::command::{ClusterCommand, Command, Upkeep};
    use raft_schema::outcome::{Answer, JoinRefusal, Outcome};
    use raft_schema::state_machine::Recovery;
    use raft_schema::table;
    use raft_schema::table::cluster::{Authorities, Authority, JoinToken, Maps, Nodes, Seat};
    use raft_schema::table::upload::Writers;

    use super::take_over;
    use crate::fixture::Fixture;
    use crate::rules::nodes::tests::join;

    /// Starts a node with one drive.
    fn start(fixture: &mut Fixture, node: u64) {
        let id = NodeId(node);
        let (address, zone) = (format!("node-{node}"), "z".to_owned());
        let start = Upkeep::StartNode { node: id, address, zone: zone.clone() };
        fixture.run_as(Caller::Node(id), Command::Upkeep(start)).expect("it has joined");
        let drives = vec![Drive { id: DriveId(node.into()), node: id, zone, weight: 1 }];
        let state = ClusterCommand::StateDrives { drives };
        fixture.run_as(Caller::Node(id), Command::Cluster(state)).expect("they are its own");
    }

    fn ask(fixture: &mut Fixture, secret: &[u8], wish: Option<u64>) -> Outcome {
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
    fn one_node_is_left_with_all_files_and_no_number_is_given_twice() {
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
        };
        for _ in 0..2 {
            take_over(&mut fixture.tables, &recovery).expect("it is known");
        }

        let nodes = table::all::<Nodes>(&fixture.tables, &()).expect("memory");
        let seats: Vec<(u64, Seat)> = nodes.iter().map(|((id,), node)| (*id, node.seat)).collect();
        assert_eq!(seats, [(1, Seat::Removed), (2, Seat::MayVote), (3, Seat::Removed)]);
        let maps = table::all::<Maps>(&fixture.tables, &()).expect("memory");
        let [(_, map)] = &maps[..] else { panic!("one map is in force: {maps:?}") };
        assert_eq!(map.drives.iter().map(|drive| drive.id.0).collect::<Vec<_>>(), [2]);
        assert_eq!(
            table::get::<Authorities>(&fixture.tables, &()).expect("memory"),
            Some(authority)
        );
        assert!(table::all::<Writers>(&fixture.tables, &()).expect("memory").is_empty());
        let old = feed::changes(&fixture.tables, &viewer, stream, Since::Cursor(&before), 10);
        assert!(old.is_err(), "who followed before has to merge");
        feed::changes(&fixture.tables, &viewer, stream, Since::Now, 1).expect("ann may");

        start(&mut fixture, 2);
        let taken = Answer::Joined(Err(JoinRefusal::NumberTaken(NodeId(3))));
        assert_eq!(ask(&mut fixture, b"new", Some(3)), Ok(taken));
        assert_eq!(ask(&mut fixture, b"new", None), Ok(Answer::Joined(Ok(NodeId(4)))));
    }
}
