//! An import revives no link, deletes nothing, and delivers no infected file.

use node_base::{Duration, TenantId};
use raft_meta::query::{antivirus, restore};
use raft_schema::command::ItemCommand;
use raft_schema::command::cluster::Resume;
use raft_schema::table;
use raft_schema::table::antivirus::{InfectedVersions, ScanSubject};
use raft_schema::table::item::{ItemId, Versions};
use raft_schema::table::link::Links;
use raft_schema::table::restore::Integration;
use raft_schema::tables::MemoryTables;

use super::{Cluster, prepare_as, source};
use crate::rules::antivirus::tests::Scans;

fn import(tables: &MemoryTables, tenant: TenantId, is_outdated: bool) -> Cluster {
    let (prepared, mut cluster) =
        (prepare_as(tables, tenant, is_outdated).unwrap(), Cluster::new());
    let lease = cluster.start(tenant, "moved").unwrap();
    cluster.store(lease, &prepared).unwrap();
    cluster.finish(lease, &prepared).unwrap();
    cluster
}

#[test]
fn an_outdated_tenant_waits_for_the_operator_and_no_other_does() {
    for is_outdated in [true, false] {
        let (tree, folder) = source();
        let (tenant, ann) = (tree.fixture.tenant, tree.fixture.ann);
        let mut cluster = import(&tree.fixture.tables, tenant, is_outdated);
        cluster.0.tenant = tenant;
        let created_at = cluster.visible::<Links>()[0].1.created_at;
        let purge = ItemCommand::Purge { item: ItemId::Folder(folder) };
        if is_outdated {
            cluster.maintain();
            assert_eq!(cluster.visible::<Versions>().len(), 3);
            let tables = &cluster.0.tables;
            let later = cluster.0.now.after(Duration::from_secs(9_000 * 86_400));
            let is_paused = |tenant, at| restore::is_link_paused(tables, tenant, at).unwrap();
            assert!(is_paused(tenant, created_at));
            assert!(!is_paused(tenant, later) && !is_paused(7.into(), created_at));
            assert!(!restore::is_expiry_paused_in(tables, 7.into()).unwrap());
            assert_eq!(restore::paused(tables).unwrap(), Integration::PAUSED_BY_IMPORT);
            assert!(cluster.0.run(ann, raft_schema::Command::Item(purge.clone())).is_err());
            cluster.run(Resume { integrations: Integration::ALL.into() }).unwrap();
        }
        assert!(!restore::is_link_paused(&cluster.0.tables, tenant, created_at).unwrap());
        cluster.maintain();
        assert_eq!(cluster.visible::<Versions>().len(), 1);
        cluster.0.run(ann, raft_schema::Command::Item(purge)).unwrap();
    }
}

#[test]
fn infected_files_stay_withheld_in_a_cluster_without_a_scanner() {
    let mut scans = Scans::enabled();
    let files = [scans.tree.file(None, "bad", 200), scans.tree.file(None, "good", 1)];
    scans.drain();
    let tenant = scans.tree.fixture.tenant;
    let cluster = import(&scans.tree.fixture.tables, tenant, false);
    let is_withheld = |file| {
        let (tables, subject) = (&cluster.0.tables, ScanSubject::Version(file, 1));
        let version = table::get::<Versions>(tables, &(tenant, file, 1)).unwrap().unwrap();
        let state = antivirus::state(tables, cluster.0.now, tenant, subject, &version).unwrap();
        state.is_some_and(|state| state.is_withheld)
    };
    assert_eq!(files.map(is_withheld), [true, false]);
    assert_eq!(cluster.visible::<InfectedVersions>(), [((tenant, files[0], 1), ())]);
}
