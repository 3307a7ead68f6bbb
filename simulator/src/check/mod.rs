//! The checks of a simulated run, one module per guarantee. ARCHITECTURE.md defines P1 to P12.
//!
//! | Guarantee | Check |
//! |---|---|
//! | P1 [`durability`] | acknowledged versions are downloaded and compared |
//! | P1 [`reupload`] | a lost version is readable after its content is uploaded again |
//! | P1 [`drives`] | no node runs on old metadata, and an unwritable drive can be drained |
//! | P2 [`change_feed`] | a tree built from the feed, from any cursor, matches the metadata |
//! | P3 [`lost_update`] | one edit per base version wins, and conflicts keep the others |
//! | P4 [`counters`] | counters match a recount, and no quota is exceeded |
//! | P5 [`garbage`] | every shard has a chunk record, and every record has its shards |
//! | status [`garbage`] | chunks are fully redundant whenever all nodes report that |
//! | status [`verdict`] | each chunk is readable, or recorded and reported as lost |
//! | P6 [`atomicity`] | retries return the same result, and each call takes effect once |
//! | P7 [`permissions`] | a guest's responses match the grants and revocations |
//! | P7 [`folder_tokens`] | a token reaches only its folder, and only until it is revoked |
//! | P8 [`linearizability`] | each share's history has a valid sequential order |
//! | P8 [`registers`] | reads of users, groups, settings and devices are never stale |
//! | P9 [`redundancy`] | enough shards remain without one node, or as many as `status` allows |
//! | P10 [`recovery`] | an owner can restore every version that others removed |
//! | P11 [`outsiders`] | guests and link visitors see nothing from outside their access |
//! | [`jobs`] | stale lease holders commit nothing, and copies and moves are atomic |
//! | [`links`] | download limits hold, and visitors see only what is shared |
//! | [`holds`] | versions under a legal hold exist, also after expiry |
//! | [`saves`] | WebDAV saves keep ids and restrictions, and locks hold |
//! | [`accounts`] | links and codes work once, and off-boarding ends access |
//! | [`comments`] | acknowledged comments are listed once, and only to readers |
//! | [`tenants`] | the purge of a tenant finishes and leaves no row |
//! | [`encryption`] | no shard with an old key remains after a conversion |
//! | [`antivirus`] | every version gets a verdict, and infected content is withheld |
//! | [`expectations`] | each read of a directed workload has its one correct result |
//! | [`clock`] | an unconfirmed jump of all clocks deletes nothing |
//! | [`raft`] | the safety properties of the Raft paper's figure 3 hold throughout |
//! | [`liveness`] | requests finish, and metadata and storage converge in bounded time |
//!
//! Most checks compare the clients' history with a dump of the metadata, so a unit test can build
//! both. A new check needs a module, a row in this table, and a call in [`after`].

pub(crate) mod accounts;
mod antivirus;
mod atomicity;
#[cfg(test)]
mod builder;
mod change_feed;
mod clock;
mod comments;
mod counters;
mod drives;
pub(crate) mod dump;
mod durability;
mod encryption;
mod expectations;
mod folder_tokens;
mod garbage;
mod holds;
mod jobs;
mod linearizability;
mod links;
mod liveness;
mod lost_update;
mod outsiders;
mod permissions;
mod raft;
mod recovery;
mod redundancy;
pub(crate) mod registers;
mod reupload;
mod saves;
mod tenants;
mod verdict;

use http::Method;
use node_base::Duration;
use raft_meta::table::item::ItemId;

use crate::client::request::Request;
use crate::client::{Client, RetryDeadline};
use crate::cluster::Cluster;
use crate::fault::Plan;
use crate::history::record::Recorder;
use crate::history::{ApiCall, History, Operation, UpgradeProgress, UploadMethod};
use crate::options::Options;
use crate::workload::GRACE_PERIOD;
use dump::MetadataDump;

pub(crate) use drives::check as try_drives;
pub(crate) use raft::RaftChecker;
pub(crate) use redundancy::{DESTROYED_CHUNK_BYTES, watch as watch_redundancy};
pub(crate) use verdict::check as check_verdict;

/// Longer than the lifetime of trash and upload sessions.
const EXPIRY_SKIP: Duration = Duration::from_secs(40 * 24 * 3_600);

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Violation {
    pub(crate) guarantee: &'static str,
    pub(crate) stated_in: &'static str,
    pub(crate) what: String,
    /// The report shows the trace lines that contain one of these strings.
    pub(crate) trace_keys: Vec<String>,
}

#[derive(Debug, Default)]
pub(crate) struct CheckResults {
    pub(crate) violations: Vec<Violation>,
    /// The number of shares whose linearizability could not be decided.
    pub(crate) undecided: u64,
    pub(crate) upgrade: UpgradeProgress,
}

impl CheckResults {
    pub(crate) fn from_violation(violation: Violation) -> Self {
        Self { violations: vec![violation], ..Self::default() }
    }
}

impl Violation {
    fn of_operation(
        op: &Operation,
        guarantee: &'static str,
        stated_in: &'static str,
        what: &str,
    ) -> Self {
        let what = format!("{what}: {}", op.describe());
        Self { guarantee, stated_in, what, trace_keys: trace_keys_of(op) }
    }
}

/// Checks Raft's invariants during a run. Comparing the metadata is expensive, and so optional.
pub(crate) async fn during(
    cluster: &Cluster,
    watch: &mut RaftChecker,
    with_metadata: bool,
) -> Vec<Violation> {
    let mut violations = Vec::new();
    for node in cluster.nodes() {
        let Some(state) = Box::pin(liveness::node_state(cluster, node, with_metadata)).await else {
            continue;
        };
        violations.extend(watch.observe(state));
        if let Some(from) = watch.next_unread(&state, with_metadata) {
            let entries = Box::pin(liveness::log_entries(cluster, node, from)).await;
            violations.extend(watch.match_logs(node, &entries));
        }
    }
    violations
}

/// Runs the final checks, once the faults have ended and the clients have stopped.
pub(crate) async fn after(
    cluster: &Cluster,
    history: &History,
    options: &Options,
    plan: &Plan,
) -> CheckResults {
    let recorder = Recorder::default();
    let deadline = RetryDeadline::default();
    let extend_deadline = || deadline.set(cluster.now() + GRACE_PERIOD * 15);
    extend_deadline();
    let client =
        |person: usize| Client::new(cluster, &history.people[person], &recorder, &deadline);
    let mut violations = check_observations(history);
    violations.extend(liveness::unfinished_calls(history, options.may_lose_bytes()));
    let Some(admin) = &history.admin else {
        return CheckResults { violations, ..CheckResults::default() };
    };
    violations.extend(Box::pin(tenants::check(cluster, options)).await);
    violations.extend(Box::pin(encryption::check(cluster, options)).await);
    violations.extend(Box::pin(check_returned_drives(cluster, options)).await);
    violations.extend(Box::pin(antivirus::check(cluster, options)).await);
    violations.extend(Box::pin(liveness::wait_for_metadata(cluster)).await);
    violations.extend(Box::pin(liveness::wait_for_level(cluster)).await);
    let Some(dump) = Box::pin(dump_metadata(cluster, admin.tenant)).await else {
        violations.push(liveness::violation("no node can read the metadata".to_owned()));
        return CheckResults { violations, ..CheckResults::default() };
    };
    // After the dump, since a retry would redo a lost write, but before idempotency keys expire.
    violations.extend(Box::pin(atomicity::retry_writes(history, client)).await);
    let reader = Client::new(cluster, admin, &recorder, &deadline);
    extend_deadline();
    let contents = Box::pin(durability::read_all(&reader, history, &dump)).await;
    violations.extend(durability::check(history, &dump, &contents, options.may_lose_bytes()));
    extend_deadline();
    violations.extend(Box::pin(change_feed::check(history, &dump, client)).await);
    violations.extend(Box::pin(recovery::check(&reader, &history.recoveries)).await);
    violations.extend(lost_update::check(history, &dump));
    violations.extend(counters::check(history, &dump));
    violations.extend(atomicity::check(history, &dump));
    violations.extend(permissions::check(history));
    violations.extend(registers::check(history));
    let (unordered, undecided) = linearizability::check(history, &dump, true);
    violations.extend(unordered);
    for what in &undecided {
        cluster.note(format_args!("undecided {what}"));
    }
    if options.expires {
        violations.extend(Box::pin(clock::skip(cluster, admin.tenant, EXPIRY_SKIP)).await);
        violations
            .extend(Box::pin(liveness::wait_for_expiry(cluster, admin.tenant, history)).await);
    } else {
        extend_deadline();
        for (user, upload) in &dump.sessions {
            if let Some(person) = history.people.iter().position(|person| person.user == *user) {
                let abort = Request::new(Method::DELETE, format!("/uploads/{upload}"));
                drop(Box::pin(client(person).send(&abort)).await);
            }
        }
    }
    violations
        .extend(Box::pin(liveness::wait_for_storage(cluster, admin.tenant, options, plan)).await);
    extend_deadline();
    let (lost, uploads) = Box::pin(reupload::check(&reader, history, &dump, &contents)).await;
    violations.extend(lost);
    if uploads > 0 {
        // The repair must leave no garbage and no wrong counter.
        cluster.note(format_args!("brought again {uploads}"));
        violations.extend(
            Box::pin(liveness::wait_for_storage(cluster, admin.tenant, options, plan)).await,
        );
        if let Some(dump) = Box::pin(dump_metadata(cluster, admin.tenant)).await {
            violations.extend(counters::check(history, &dump));
        }
    }
    violations.extend(Box::pin(check_legal_holds(cluster, admin.tenant, history)).await);
    CheckResults { violations, undecided: undecided.len() as u64, upgrade: history.upgrade }
}

/// Mounts the drives that missed the conversions and purges, which must not undo either.
async fn check_returned_drives(cluster: &Cluster, options: &Options) -> Option<Violation> {
    if !cluster.mount_all_drives() {
        return None;
    }
    if let Err(violation) = crate::run::wait_until_up(cluster, "after a drive's return").await {
        return Some(violation);
    }
    let found = Box::pin(encryption::check(cluster, options)).await;
    if found.is_some() { found } else { Box::pin(tenants::check_packs(cluster)).await }
}

/// Checks legal holds last, after trash and versions have had the time to expire.
async fn check_legal_holds(
    cluster: &Cluster,
    tenant: node_base::TenantId,
    history: &History,
) -> Vec<Violation> {
    if history.held.is_empty() {
        return Vec::new();
    }
    match Box::pin(dump_metadata(cluster, tenant)).await {
        Some(dump) => holds::check(&history.held, &dump),
        None => vec![liveness::violation("no node can read the held versions".to_owned())],
    }
}

fn check_observations(history: &History) -> Vec<Violation> {
    let mut violations = Vec::from_iter(history.errors.iter().map(|what| invalid_response(what)));
    violations.extend(jobs::check(&history.jobs));
    violations.extend(folder_tokens::check(&history.token_rounds));
    violations.extend(links::check(&history.links));
    violations.extend(accounts::check(&history.accounts));
    violations.extend(comments::check(&history.comments));
    violations.extend(outsiders::check(&history.visits));
    violations.extend(saves::check(&history.saves));
    violations.extend(expectations::check(&history.expectations));
    violations.extend(antivirus::check_downloads(&history.scans));
    violations
}

fn invalid_response(what: &str) -> Violation {
    Violation {
        guarantee: "the API contract",
        stated_in: "the OpenAPI document",
        what: format!("unexpected response: {what}"),
        trace_keys: Vec::new(),
    }
}

pub(crate) async fn dump_metadata(
    cluster: &Cluster,
    tenant: node_base::TenantId,
) -> Option<MetadataDump> {
    for node in cluster.nodes() {
        let query = cluster.inspect(node, move |ops| async move {
            ops.read_linearizable(move |tables| MetadataDump::of(tables, tenant)).await
        });
        if let Some(Ok(dump)) = Box::pin(query).await {
            return Some(dump);
        }
    }
    None
}

pub(crate) fn id_text(item: &ItemId) -> String {
    match item {
        ItemId::Folder(folder) => folder.to_string(),
        ItemId::File(file) => file.to_string(),
    }
}

/// Returns the ids and the idempotency key that identify an operation in the trace.
fn trace_keys_of(op: &Operation) -> Vec<String> {
    let requested = match &op.call {
        ApiCall::Relocate { item, .. }
        | ApiCall::Trash { item }
        | ApiCall::Restore { item }
        | ApiCall::Purge { item }
        | ApiCall::MoveToShare { item, .. }
        | ApiCall::Stat { item } => Some(id_text(item)),
        ApiCall::Replace { file, .. }
        | ApiCall::RestoreVersion { file, .. }
        | ApiCall::DeleteVersion { file, .. }
        | ApiCall::Copy { file, .. }
        | ApiCall::Read { file, .. } => Some(file.to_string()),
        ApiCall::CreateFile { via: UploadMethod::Session(upload), .. }
        | ApiCall::SyncApply { upload, .. } => Some(upload.to_string()),
        _ => None,
    };
    let returned = op.item().map(|view| id_text(&view.item));
    requested.into_iter().chain(returned).chain([op.key()]).collect()
}
