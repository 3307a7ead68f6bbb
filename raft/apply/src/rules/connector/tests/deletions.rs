use node_base::{ConnectorId, Duration};
use raft_meta::query::connector::recently_deleted;
use raft_schema::command::TypedCommand;
use raft_schema::command::connector::{
    ChangeAction, ConnectorChange, Delete, ReportRun, RunEnd, RunLease,
};
use raft_schema::table;
use raft_schema::table::connector::{
    DELETION_PERIOD, RecentDeletions, RunCounts, RunMode, RunReport,
};

use super::{apply, as_node, at_level, connect, new_folder, settings, start_run};
use crate::fixture::Fixture;

/// Deletes files at the source and in the share.
fn delete(fixture: &mut Fixture, run: RunLease, files: [u64; 2]) {
    let change = new_folder(fixture, "folder", None);
    let item = apply(fixture, run, change).unwrap();
    let changes = [(ChangeAction::Delete(item), files[1]), (ChangeAction::Forget(item), files[0])];
    for (action, deleted) in changes {
        let counts = RunCounts { deleted, ..RunCounts::default() };
        apply(fixture, run, ConnectorChange { counts, ..action.into() }).unwrap();
    }
}

fn finish(fixture: &mut Fixture, run: RunLease, held_deletions: u64) {
    let report = RunReport { held_deletions, ..RunReport::default() };
    as_node(fixture, ReportRun { run, report, end: Some(RunEnd::default()) }).unwrap();
}

fn counted(fixture: &Fixture, id: ConnectorId) -> [u64; 2] {
    let files = recently_deleted(&fixture.tables, (fixture.tenant, id)).unwrap();
    [files.at_source, files.in_share]
}

#[test]
fn deletions_add_up_over_runs_until_they_are_old_or_confirmed() {
    let mut fixture = Fixture::new();
    let row = settings(&fixture);
    let id = connect(&mut fixture, row).unwrap();
    for (mode, pause, files, expected) in [
        (RunMode::Manual, Duration::ZERO, [7, 1], [7, 1]),
        (RunMode::Manual, Duration::ZERO, [7, 0], [14, 1]),
        (RunMode::Manual, DELETION_PERIOD / 2, [2, 3], [16, 4]),
        (RunMode::RejectDeletions, DELETION_PERIOD / 2, [0, 0], [2, 3]),
        (RunMode::ConfirmDeletions(30), Duration::ZERO, [30, 0], [30, 0]),
        (RunMode::Manual, Duration::ZERO, [1, 1], [1, 1]),
    ] {
        fixture.pass(pause);
        let run = start_run(&mut fixture, id, mode);
        delete(&mut fixture, run, files);
        assert_eq!(counted(&fixture, id), expected, "{mode:?} {files:?}");
        finish(&mut fixture, run, 30);
    }
    fixture.run(fixture.root, Delete { id }.into_command()).unwrap();
    assert!(table::all::<RecentDeletions>(&fixture.tables, &()).unwrap().is_empty());
}

#[test]
fn nothing_is_counted_below_level_4() {
    let mut fixture = at_level(3);
    let row = settings(&fixture);
    let id = connect(&mut fixture, row).unwrap();
    let run = start_run(&mut fixture, id, RunMode::Manual);
    delete(&mut fixture, run, [1, 1]);
    assert_eq!(counted(&fixture, id), [0, 0]);
}
