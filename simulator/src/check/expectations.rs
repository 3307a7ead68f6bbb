//! Checks the reads of the directed workloads, each of which has only one correct result.

use super::Violation;
use crate::history::Expectation;

pub(super) fn check(expectations: &[Expectation]) -> Vec<Violation> {
    let violation = |Expectation { rule, subject, expected, found }: &Expectation| Violation {
        guarantee: rule.guarantee,
        stated_in: rule.stated_in,
        what: format!("{subject}: expected {expected}, but found {found}"),
        trace_keys: vec![subject.clone()],
    };
    expectations.iter().filter(|it| it.found != it.expected).map(violation).collect()
}
