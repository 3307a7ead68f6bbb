//! How long work stops when the node that leads is ended hard.
//!
//! The black-box test of that does it, on release binaries, and looks meanwhile whether anything
//! acknowledged was lost or doubled; its figures are read here.

use crate::failure::Failure;

use super::super::black_box::run_test;
use super::super::row::{Figure, Row};
use super::Place;

const TEST: &str = "failover::nothing_is_lost_or_doubled_when_the_leader_is_ended_under_load";

pub(super) fn measure(place: &Place<'_>) -> Result<Vec<Row>, Failure> {
    let said = run_test(place, TEST, &[("FAILOVERS", place.sizes.failovers)])?;
    let figure = |what: &str| {
        p95(&said, what).map(Figure::Seconds).ok_or_else(|| Failure::Answer {
            from: TEST.to_owned(),
            wanted: "how long work stopped",
            got: said.clone(),
        })
    };
    let against = "a fixed budget for the p95";
    let row = |name, what: &str, seconds| {
        let baseline = Figure::Seconds(seconds);
        Ok(Row { name, ours: figure(what)?, baseline, against, bound: 1.0 })
    };
    Ok(vec![
        row("failover-folders", "folder", 3.0)?,
        row("failover-files", "file", 3.0)?,
        row("failover-reads", "read", 1.0)?,
    ])
}

/// Of `folder: 50 times; p50 0.700 s, p95 1.100 s, max 1.300 s`, the 1.1.
fn p95(said: &str, what: &str) -> Option<f64> {
    let line = said.lines().find_map(|line| line.strip_prefix(what)?.strip_prefix(": "))?;
    line.split_once("p95 ")?.1.split_once(" s")?.0.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::p95;

    #[test]
    fn the_tests_figures_are_read() {
        let said = "file: 2 times; p50 0.700 s, p95 1.100 s, max 1.300 s\nread: none\n";
        assert_eq!(p95(said, "file"), Some(1.1));
        assert_eq!((p95(said, "read"), p95(said, "folder")), (None, None));
    }
}
