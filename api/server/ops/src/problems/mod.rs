//! Collects the failures that the metadata records, and those that single nodes see.
//!
//! Problems are derived from the current state on every request, so each lasts as long as its
//! cause. Nodes ask each other directly, which works without a quorum and commits nothing.

mod belongings;
mod kind;
mod replicated;
mod scanner;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use futures_util::future::join_all;
use node_base::{Duration, NodeId};
use node_world::{BoxFuture, Instant};
use raft::SpaceLevel;

pub use self::kind::{ProblemKind, Severity};
use crate::call::Ops;
use crate::error::OpError;
use crate::loops;

/// The message of a node whose missing pack file has started a check of all content.
pub const UNCOUNTED_PACK: &str = "a pack file is missing, and the repair scan has not finished";

const REPORT_TIMEOUT: Duration = Duration::from_millis(1_500);
/// Problems of one kind that the metadata, or one node, contributes to the list.
const PER_KIND_MAX: usize = 20;
const TEXT_CHARS_MAX: usize = 600;
const DAY: Duration = Duration::from_secs(24 * 3_600);

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    pub kind: ProblemKind,
    /// The node that sees it, unless the metadata records it.
    pub node: Option<NodeId>,
    /// A lower-case clause that names the failing item.
    pub message: String,
    pub cause: Option<String>,
}

impl Problem {
    pub fn new(kind: ProblemKind, message: impl Display) -> Self {
        Self { kind, node: None, message: printable(&message.to_string()), cause: None }
    }

    #[must_use]
    pub fn because(self, cause: impl Display) -> Self {
        Self { cause: Some(printable(&cause.to_string())).filter(|it| !it.is_empty()), ..self }
    }
}

/// Names and errors come from tenants and other servers, and end up in the operator's terminal.
fn printable(text: &str) -> String {
    text.chars().map(|it| if it.is_control() { ' ' } else { it }).take(TEXT_CHARS_MAX).collect()
}

/// Keeps the first problems of each kind, and replaces the rest with their number.
fn limit(mut problems: Vec<Problem>) -> Vec<Problem> {
    let mut counts = BTreeMap::<ProblemKind, usize>::new();
    problems.retain(|problem| {
        let count = counts.entry(problem.kind).or_default();
        *count += 1;
        *count <= PER_KIND_MAX
    });
    for (kind, count) in counts.into_iter().filter(|(_, count)| *count > PER_KIND_MAX) {
        let message = format!("{} more of the kind {}", count - PER_KIND_MAX, kind.name());
        problems.push(Problem::new(kind, message));
    }
    problems
}

fn space_problem(level: SpaceLevel) -> Option<Problem> {
    let message = match level {
        SpaceLevel::Enough | SpaceLevel::Low => return None,
        SpaceLevel::Critical => "the first data directory is running out of space for metadata",
        SpaceLevel::Exhausted => {
            "paused, because the first data directory has no space for metadata"
        }
    };
    Some(Problem::new(ProblemKind::MetadataFull, message))
}

/// A problem between nodes: the name of its kind, its message and its cause.
type WireProblem = (String, String, String);

fn encode(problems: Vec<Problem>) -> Vec<u8> {
    let row = |it: Problem| (it.kind.name().to_owned(), it.message, it.cause.unwrap_or_default());
    let rows: Vec<WireProblem> = problems.into_iter().map(row).collect();
    postcard::to_extend(&rows, Vec::new()).expect("strings can be encoded")
}

fn decode(bytes: &[u8]) -> Option<Vec<Problem>> {
    let rows: Vec<WireProblem> = postcard::from_bytes(bytes).ok()?;
    let problem = |(kind, message, cause): WireProblem| {
        Problem::new(ProblemKind::from_name(&kind), message).because(cause)
    };
    Some(rows.into_iter().map(problem).collect())
}

/// Returns all of this node's problems. It must not own the node's [`Ops`], which own it.
pub type ProblemSource = Arc<dyn Fn() -> BoxFuture<Vec<Problem>> + Send + Sync>;

type ProblemCheck = Box<dyn Fn() -> Option<Problem> + Send>;

#[derive(Default)]
struct ProblemState {
    source: OnceLock<ProblemSource>,
    checks: Mutex<Vec<ProblemCheck>>,
    /// Items that queues gave up on, oldest first.
    recent: Mutex<Vec<(Instant, Problem)>>,
}

/// The operations that report problems.
#[derive(Clone, Copy)]
pub struct ProblemOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn problems(&self) -> ProblemOps<'_> {
        ProblemOps { ops: self }
    }
}

impl<'a> ProblemOps<'a> {
    /// Sets where this node's problems come from. Only the first call has an effect.
    pub fn set_source(self, source: ProblemSource) {
        let source = Arc::clone(self.ops.state::<ProblemState>().source.get_or_init(|| source));
        self.ops.raft.on_report_request(Box::new(move || {
            let problems = source();
            Box::pin(async move { encode(limit(problems.await)) })
        }));
    }

    /// Records an item that a queue gave up on. Only the latest of each kind are kept, in memory.
    pub fn add_for_a_day(self, problem: Problem) {
        let (mut recent, kind) = (self.recent(), problem.kind);
        recent.retain(|(_, known)| *known != problem);
        if recent.iter().filter(|(_, known)| known.kind == kind).count() >= PER_KIND_MAX
            && let Some(oldest) = recent.iter().position(|(_, known)| known.kind == kind)
        {
            recent.remove(oldest);
        }
        recent.push((self.ops.world.now(), problem));
    }

    fn recent(self) -> MutexGuard<'a, Vec<(Instant, Problem)>> {
        let state = self.ops.state::<ProblemState>();
        let mut recent = state.recent.lock().unwrap_or_else(PoisonError::into_inner);
        recent.retain(|(at, _)| self.ops.world.now().since(*at) < DAY);
        recent
    }

    /// Adds a check of something outside the node's services. It must not block.
    pub fn add_check(self, check: impl Fn() -> Option<Problem> + Send + 'static) {
        self.checks().push(Box::new(check));
    }

    fn checks(self) -> MutexGuard<'a, Vec<ProblemCheck>> {
        self.ops.state::<ProblemState>().checks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns what this package sees on this node. The source adds the services above it.
    pub async fn of_operations(self) -> Vec<Problem> {
        let mut found: Vec<_> = self.checks().iter().filter_map(|check| check()).collect();
        found.extend(self.recent().iter().map(|(_, problem)| problem.clone()));
        for (name, error) in loops::failing(self.ops) {
            let message = format!("the background loop {name} keeps failing");
            found.push(Problem::new(ProblemKind::LoopFailing, message).because(error));
        }
        for drive in self.ops.store.stats().drives {
            if drive.total_bytes.is_none() {
                let message = format!("the drive {} does not respond", drive.folder.display());
                found.push(Problem::new(ProblemKind::DriveMissing, message));
            }
        }
        found.extend(space_problem(self.ops.raft.space_level()));
        if self.ops.raft.is_metadata_deleted() {
            let message = "writes are refused, because metadata files were deleted or replaced";
            found.push(Problem::new(ProblemKind::MetadataDeleted, message));
        }
        for path in self.ops.store.missing_drives() {
            let message = match self.ops.store.owner_of(&path) {
                Some(node) => format!("the drive {} belongs to node {node}", path.display()),
                None => format!("the drive {} could not be opened", path.display()),
            };
            found.push(Problem::new(ProblemKind::DriveMissing, message));
        }
        if !self.ops.store.searched_nodes().contains(&self.ops.node) {
            let message = "the shards of a missing or replaced drive are not rebuilt yet";
            found.push(Problem::new(ProblemKind::RedundancyReduced, message));
        }
        if crate::lost::check::has_uncounted_pack(self.ops) {
            found.push(Problem::new(ProblemKind::RedundancyReduced, UNCOUNTED_PACK));
        }
        if crate::lost::check::has_unchecked_drive_loss(self.ops) {
            let message = "a drive is missing or was replaced, and content is still being checked";
            found.push(Problem::new(ProblemKind::ContentUnchecked, message));
        }
        found.extend(self.ops.keys().token_problem().await);
        found.extend(self.ops.mail().delivery_problem().await);
        found
    }

    /// Returns the problems of the metadata and of every node, ordered by kind.
    ///
    /// # Errors
    /// If this node's metadata cannot be read.
    pub async fn of_cluster(self) -> Result<Vec<Problem>, OpError> {
        let now = self.ops.world.wall();
        let read = self.ops.read_local(move |tables| replicated::problems(tables, now));
        let mut found = limit(read.await?);
        let mut peers = self.ops.raft.status().members;
        peers.retain(|peer| peer.node != self.ops.node);
        let requests = peers.into_iter().map(|peer| {
            let (node, request) = (peer.node, self.ops.raft.request_report(peer, REPORT_TIMEOUT));
            async move { (node, request.await.and_then(|bytes| decode(&bytes))) }
        });
        let mut reports = join_all(requests).await;
        if let Some(source) = self.ops.state::<ProblemState>().source.get() {
            reports.push((self.ops.node, Some(limit(source().await))));
        }
        for (node, report) in reports {
            let missing = || vec![Problem::new(ProblemKind::ReportMissing, "no health report")];
            let report = report.unwrap_or_else(missing).into_iter();
            found.extend(report.map(|problem| Problem { node: Some(node), ..problem }));
        }
        found.sort_by_key(|problem| (problem.kind, problem.node));
        Ok(found)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{prop_assert, prop_assert_eq, proptest};
    use proptest::sample::select;

    use super::{PER_KIND_MAX, Problem, ProblemKind, decode, encode, limit};

    proptest! {
        #[test]
        fn a_report_round_trips_without_control_characters(
            kind in select(ProblemKind::ALL), message in "[a-z\x1b\n]{0,9}", cause: String,
        ) {
            let report = vec![Problem::new(kind, message).because(cause)];
            prop_assert!(!report[0].message.contains(char::is_control));
            prop_assert_eq!(decode(&encode(report.clone())), Some(report));
        }
    }

    #[test]
    fn many_problems_of_one_kind_hide_no_other() {
        let mut problems = vec![Problem::new(ProblemKind::WebhookFailing, "a"); PER_KIND_MAX + 5];
        problems.push(Problem::new(ProblemKind::BackupFailed, "b"));
        let rest: Vec<_> = limit(problems).drain(PER_KIND_MAX..).map(|it| it.message).collect();
        assert_eq!(rest, ["b", "5 more of the kind webhook_failing"]);
    }
}
