//! Derives the problems of virus scanning from the report of each node.

use node_base::Timestamp;
use raft_meta::query::antivirus;
use raft_meta::{Reader, TableError};

use super::{Problem, ProblemKind};
use crate::antivirus::is_outdated;

pub(super) fn problems(tables: &dyn Reader, now: Timestamp) -> Result<Vec<Problem>, TableError> {
    let mut found = Vec::new();
    for (node, report) in antivirus::reports(tables)? {
        let problem = if let Some(error) = &report.error {
            Problem::new(ProblemKind::ScannerDown, "the virus scanner is down").because(error)
        } else if is_outdated(&report, now) {
            let message = match report.built_at {
                Some(at) => format!("the virus signatures were last updated at {at}"),
                None => "the virus scanner has no daily signature database".to_owned(),
            };
            Problem::new(ProblemKind::SignaturesOutdated, message)
        } else {
            continue;
        };
        found.push(Problem { node: Some(node), ..problem });
    }
    Ok(found)
}
