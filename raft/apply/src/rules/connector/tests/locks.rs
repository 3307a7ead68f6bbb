//! When a locked file becomes a problem.

use node_base::Duration;
use raft_meta::query::connector::find;
use raft_schema::command::connector::{ReportLocks, ReportRun, RunEnd};
use raft_schema::table::connector::{LOCK_PERIOD, RunMode, RunReport};

use super::{as_node, connect, settings, start_run};
use crate::fixture::Fixture;

#[test]
fn only_a_lasting_lock_or_another_error_is_a_problem() {
    let mut fixture = Fixture::new();
    let row = settings(&fixture);
    let id = connect(&mut fixture, row).unwrap();
    for (pause, paths, error_count, expected) in [
        (Duration::ZERO, vec![1], 1, false),
        (LOCK_PERIOD / 2, vec![1, 2], 2, false),
        (LOCK_PERIOD / 2, vec![1, 2], 2, true),
        (Duration::ZERO, vec![2], 1, false),
        (LOCK_PERIOD, vec![], 0, false),
        (Duration::ZERO, vec![2], 1, false),
        (Duration::ZERO, vec![], 2, true),
    ] {
        fixture.pass(pause);
        let run = start_run(&mut fixture, id, RunMode::Manual);
        let too_many = ReportLocks { run, paths: vec![0; RunReport::LISTED_MAX + 1] };
        assert!(as_node(&mut fixture, too_many).is_err());
        if error_count > 0 {
            as_node(&mut fixture, ReportLocks { run, paths: paths.clone() }).unwrap();
        }
        let report = RunReport { error_count, ..RunReport::default() };
        as_node(&mut fixture, ReportRun { run, report, end: Some(RunEnd::default()) }).unwrap();
        let view = find(&fixture.tables, fixture.tenant, id).unwrap().unwrap();
        assert_eq!(view.has_lasting_errors, expected, "{paths:?} of {error_count} errors");
    }
}
