//! Checks virus scanning. Content that is known to be infected is never delivered. Once the faults
//! have ended, every version gets a verdict, and the administrators' list has every infected one.

use node_assembly::Ops;
use node_base::{Duration, feature};
use raft_meta::query::{antivirus, log_time};
use raft_meta::table::antivirus::{ScanClaims, ScanSubject};
use raft_meta::table::item::Versions;
use raft_meta::{Reader, TableError, table};

use super::{Violation, liveness};
use crate::cluster::Cluster;
use crate::history::ScanEvent;
use crate::options::Options;

const STATED_IN: &str = "deploy/manual/admin/antivirus.md";
const DRAINED_WITHIN: Duration = Duration::from_secs(120);
/// Below feature level 7, the claim of a dead node can last as long as the largest clock skew.
const SKEWED_WITHIN: Duration = Duration::from_secs(900);
/// A shorter wait for runs in which unreadable content may stay in the queue.
const LOSSY_WITHIN: Duration = Duration::from_secs(30);

pub(super) fn check_downloads(events: &[ScanEvent]) -> Vec<Violation> {
    let is_wrong = |event: &&ScanEvent| event.status == if event.is_withheld { 200 } else { 403 };
    let violation = |ScanEvent { path, status, .. }: &ScanEvent| Violation {
        guarantee: "infected content is withheld, and other content is not",
        stated_in: STATED_IN,
        what: format!("GET {path} responded with {status}"),
        trace_keys: path.split('/').nth(2).map(str::to_owned).into_iter().collect(),
    };
    events.iter().filter(is_wrong).map(violation).collect()
}

/// Returns what the scans have missed, or `None` while they are not finished.
fn inspect(tables: &dyn Reader) -> Result<Option<Vec<String>>, TableError> {
    if antivirus::queued(tables, None, 1)? > 0 || antivirus::is_scanning_existing(tables)? {
        return Ok(None);
    }
    let (now, mut missed) = (log_time(tables)?, Vec::new());
    for ((tenant, file, number), version) in table::all::<Versions>(tables, &())? {
        let subject = ScanSubject::Version(file, number);
        match antivirus::state(tables, now, tenant, subject, &version)? {
            Some(state) if state.status.is_none() => {
                missed.push(format!("{file} has no verdict for version {number}"));
            }
            Some(state) if !state.is_due() && state.needs_request(false) => {
                missed.push(format!("{file} is not listed for its version {number}"));
            }
            _ => {}
        }
    }
    for ((_, content), _) in table::all::<ScanClaims>(tables, &())? {
        missed.push(format!("{content} is still claimed"));
    }
    Ok(Some(missed))
}

/// Call it before the final downloads, which would queue what a commit has missed.
pub(super) async fn check(cluster: &Cluster, options: &Options) -> Vec<Violation> {
    if !options.workload.antivirus {
        return Vec::new();
    }
    let may_lose = cluster.may_lose_bytes();
    let is_old = cluster.supported_levels().iter().any(|it| *it < feature::PENDING_DELIVERY);
    let within = if is_old { SKEWED_WITHIN } else { DRAINED_WITHIN };
    let end = cluster.now() + if may_lose { LOSSY_WITHIN } else { within };
    while cluster.now() < end {
        let read = |ops: Ops| async move { ops.read_linearizable(inspect).await };
        if let Some(Ok(Some(missed))) = Box::pin(cluster.inspect(cluster.nodes()[0], read)).await {
            cluster.note(format_args!("scans complete: {}", cluster.scanner().scans()));
            return missed.into_iter().map(missed_scan).collect();
        }
        cluster.sleep(Duration::from_secs(2)).await;
    }
    let stuck = || liveness::violation("the queue of virus scans does not drain".to_owned());
    Vec::from_iter((!may_lose).then(stuck))
}

fn missed_scan(what: String) -> Violation {
    Violation {
        guarantee: "every version gets a verdict, and every infected or unscanned one is listed",
        stated_in: STATED_IN,
        trace_keys: what.split(' ').take(1).chain(["scanning o"]).map(str::to_owned).collect(),
        what,
    }
}

#[cfg(test)]
mod tests {
    use super::{ScanEvent, check_downloads};

    #[test]
    fn a_delivered_infected_file_and_a_refused_clean_one_are_found() {
        for (is_withheld, status, violations) in
            [(true, 403, 0), (true, 200, 1), (false, 200, 0), (false, 403, 1), (false, 500, 0)]
        {
            let event = ScanEvent { path: "/files/fil/content".to_owned(), is_withheld, status };
            assert_eq!(check_downloads(&[event]).len(), violations, "{is_withheld} {status}");
        }
    }
}
