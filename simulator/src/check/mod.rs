//! What must hold: one file for each promise.
//!
//! Where: P1 to P11 are promised in ARCHITECTURE.md, as is liveness; those of
//! Raft in Ongaro and Ousterhout's figure 3.
//!
//! | promise | how it is checked |
//! |---|---|
//! | P1 [`kept`] | acknowledged versions are read and compared with what their seeds make |
//! | P1 [`again`] | where bytes are gone, they are sent again, and the lost versions read |
//! | P2 [`told`] | copies made of the feed, from any cursor, against the tables' tree |
//! | P3 [`both`] | what lost is in its conflict; no two edits win over one base |
//! | P4 [`counted`] | a recount of the tables finds no drift; no quota is passed |
//! | P5 [`leftover`] | sessions are ended; each shard is looked up, each record too |
//! | status [`leftover`] | while all nodes say that all chunks are whole, they are |
//! | status [`verdict`] | each chunk is readable, or recorded as lost and in the verdict |
//! | P6 [`whole`] | asked again, keys tell the same; all there is was brought once |
//! | P7 [`shown`] | what a guest was shown, against when it was let in and out |
//! | P7 [`folder_tokens`] | what a narrowed token reached, against the moves and its revocation |
//! | P8 [`order`] | a search for an order, for each share |
//! | P8 [`set`] | what was set of people, groups, rules and devices is what is told |
//! | P9 [`redundancy`] | the shards that remain without one node, or as many as `status` allows |
//! | P10 [`recovery`] | the versions that a share held, against those that its owner restored |
//! | P11 [`outsiders`] | the markers in responses to guests and link visitors |
//! | jobs [`jobs`] | commits against later claims; item counts during a copy or move |
//! | links [`links`] | downloads against their limit; what visitors were shown |
//! | holds [`holds`] | versions under a legal hold against the tables, also after expiry |
//! | saves [`saves`] | ids, versions and listings after WebDAV saves; locked files; paths |
//! | accounts [`accounts`] | uses of a link or a code; access after a sync or an off-boarding |
//! | comments [`comments`] | listed against acknowledged texts; responses to a non-reader |
//! | tenants [`tenants`] | every purge ends; no row belongs to a tenant that does not exist |
//! | encryption [`encryption`] | the records in all packs, once the job is complete |
//! | time [`clock`] | the trash after a jump of all clocks; a recount after its reset |
//! | Raft [`raft`] | votes, leaders, logs and tables, at each change of the first two and between |
//! | liveness [`live`] | in bounded time all ends, tables and levels agree, drives are tidy |
//!
//! Each judges a history and a moment of the tables, which a test can make by hand: it has one that
//! is good, and a bad one for each way to break the promise. To add a promise: a file here with a
//! `check`, its line in this table, and its call in [`after`].

mod accounts;
mod again;
mod both;
mod clock;
mod comments;
mod counted;
mod encryption;
#[cfg(test)]
mod example;
pub(crate) mod facts;
mod folder_tokens;
mod holds;
mod jobs;
mod kept;
mod leftover;
mod links;
mod live;
mod order;
mod outsiders;
mod raft;
mod recovery;
mod redundancy;
mod saves;
mod set;
mod shown;
mod tenants;
mod told;
mod verdict;
mod whole;

use http::Method;
use node_base::Duration;
use raft_meta::table::item::ItemId;

use crate::client::request::Request;
use crate::client::{Client, Patience};
use crate::cluster::Cluster;
use crate::fault::Plan;
use crate::history::record::Recorder;
use crate::history::{Ask, History, Operation, UpgradeProgress, Way};
use crate::options::Options;
use crate::workload::PATIENCE;
use facts::Facts;

pub(crate) use raft::Watch;
pub(crate) use redundancy::{DESTROYED_CHUNK_BYTES, watch as watch_redundancy};
pub(crate) use verdict::check as check_verdict;

/// The trash is emptied after less, and no session lasts as long.
const MONTH: Duration = Duration::from_secs(40 * 24 * 3_600);

/// A promise that was broken.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Violation {
    pub(crate) promise: &'static str,
    pub(crate) promised_in: &'static str,
    pub(crate) what: String,
    /// Texts that lines of the trace about it have in them.
    pub(crate) touching: Vec<String>,
}

/// What came of judging a run.
#[derive(Debug, Default)]
pub(crate) struct Judged {
    pub(crate) violations: Vec<Violation>,
    /// Shares in which it could not be told whether all happened in order.
    pub(crate) undecided: u64,
    pub(crate) upgrade: UpgradeProgress,
}

impl Judged {
    /// A run that ended with this.
    pub(crate) fn broken(violation: Violation) -> Self {
        Self { violations: vec![violation], ..Self::default() }
    }
}

impl Violation {
    /// A promise that an operation shows to be broken.
    fn by(op: &Operation, promise: &'static str, promised_in: &'static str, what: &str) -> Self {
        let what = format!("{what}: {}", op.line());
        Self { promise, promised_in, what, touching: touched(op) }
    }
}

/// Looks at the agreement while a run lasts; at the tables too, which costs more, where that is
/// wanted.
pub(crate) async fn during(
    cluster: &Cluster,
    watch: &mut Watch,
    with_tables: bool,
) -> Vec<Violation> {
    let mut violations = Vec::new();
    for node in cluster.nodes() {
        let Some(stand) = Box::pin(live::stand(cluster, node, with_tables)).await else { continue };
        violations.extend(watch.see(stand));
        if let Some(from) = watch.unseen(&stand, with_tables) {
            let marks = Box::pin(live::marks(cluster, node, from)).await;
            violations.extend(watch.match_logs(node, &marks));
        }
    }
    violations
}

/// Judges a run when everything is healed and everybody has stopped.
pub(crate) async fn after(
    cluster: &Cluster,
    history: &History,
    options: &Options,
    plan: &Plan,
) -> Judged {
    let recorder = Recorder::default();
    let patience = Patience::default();
    let be_patient = || patience.until(cluster.now() + PATIENCE * 15);
    be_patient();
    let client =
        |person: usize| Client::new(cluster, &history.people[person], &recorder, &patience);
    let mut violations: Vec<Violation> = history.garbled.iter().map(|what| garbled(what)).collect();
    violations.extend(jobs::check(&history.jobs));
    violations.extend(folder_tokens::check(&history.token_rounds));
    violations.extend(links::check(&history.links));
    violations.extend(accounts::check(&history.accounts));
    violations.extend(comments::check(&history.comments));
    violations.extend(outsiders::check(&history.visits));
    violations.extend(saves::check(&history.saves));
    violations.extend(live::pending(history, options.may_lose_bytes()));
    let Some(admin) = &history.admin else { return Judged { violations, ..Judged::default() } };
    violations.extend(Box::pin(tenants::check(cluster, options)).await);
    violations.extend(Box::pin(encryption::check(cluster, options)).await);
    violations.extend(Box::pin(live::agreed(cluster)).await);
    violations.extend(Box::pin(live::level(cluster)).await);
    let Some(facts) = Box::pin(facts_of(cluster, admin.tenant)).await else {
        violations.push(live::violation("no node tells what is in the tables".to_owned()));
        return Judged { violations, ..Judged::default() };
    };
    // After that look: what was lost would be done anew. And soon, for keys are forgotten in a day.
    violations.extend(Box::pin(whole::ask_again(history, client)).await);
    let reader = Client::new(cluster, admin, &recorder, &patience);
    be_patient();
    let contents = Box::pin(kept::read_all(&reader, history, &facts)).await;
    violations.extend(kept::check(history, &facts, &contents, options.may_lose_bytes()));
    be_patient();
    violations.extend(Box::pin(told::check(history, &facts, client)).await);
    violations.extend(Box::pin(recovery::check(&reader, &history.recoveries)).await);
    violations.extend(both::check(history, &facts));
    violations.extend(counted::check(history, &facts));
    violations.extend(whole::check(history, &facts));
    violations.extend(shown::check(history));
    violations.extend(set::check(history));
    let (disorder, undecided) = order::check(history, &facts, true);
    violations.extend(disorder);
    for what in &undecided {
        cluster.note(format_args!("undecided {what}"));
    }
    if options.expires {
        violations.extend(Box::pin(clock::skip(cluster, admin.tenant, MONTH)).await);
        violations.extend(Box::pin(live::expired(cluster, admin.tenant, history)).await);
    } else {
        be_patient();
        for (user, upload) in &facts.sessions {
            if let Some(person) = history.people.iter().position(|person| person.user == *user) {
                let abort = Request::new(Method::DELETE, format!("/uploads/{upload}"));
                drop(Box::pin(client(person).send(&abort)).await);
            }
        }
    }
    violations.extend(Box::pin(live::tidy(cluster, admin.tenant, options, plan)).await);
    be_patient();
    let (lost, brought) = Box::pin(again::check(&reader, history, &facts, &contents)).await;
    violations.extend(lost);
    if brought > 0 {
        // What took the place of lost bytes is as tidy as the rest.
        cluster.note(format_args!("brought again {brought}"));
        violations.extend(Box::pin(live::tidy(cluster, admin.tenant, options, plan)).await);
        if let Some(facts) = Box::pin(facts_of(cluster, admin.tenant)).await {
            violations.extend(counted::check(history, &facts));
        }
    }
    violations.extend(Box::pin(held(cluster, admin.tenant, history)).await);
    Judged { violations, undecided: undecided.len() as u64, upgrade: history.upgrade }
}

/// Checks the held versions last, after trash and versions have had the time to expire.
async fn held(cluster: &Cluster, tenant: node_base::TenantId, history: &History) -> Vec<Violation> {
    if history.held.is_empty() {
        return Vec::new();
    }
    match Box::pin(facts_of(cluster, tenant)).await {
        Some(facts) => holds::check(&history.held, &facts),
        None => vec![live::violation("no node can read the held versions".to_owned())],
    }
}

fn garbled(what: &str) -> Violation {
    Violation {
        promise: "the contract",
        promised_in: "the OpenAPI document",
        what: format!("an answer is not of its shape: {what}"),
        touching: Vec::new(),
    }
}

pub(crate) async fn facts_of(cluster: &Cluster, tenant: node_base::TenantId) -> Option<Facts> {
    for node in cluster.nodes() {
        // In a task of the node's, which may crash meanwhile.
        let asked = cluster.inspect(node, move |ops| async move {
            ops.read_linearizable(move |tables| Facts::of(tables, tenant)).await
        });
        if let Some(Ok(facts)) = Box::pin(asked).await {
            return Some(facts);
        }
    }
    None
}

/// The text of an item's id.
pub(crate) fn text(item: &ItemId) -> String {
    match item {
        ItemId::Folder(folder) => folder.to_string(),
        ItemId::File(file) => file.to_string(),
    }
}

/// What lines of the trace about an operation name.
fn touched(op: &Operation) -> Vec<String> {
    let asked = match &op.ask {
        Ask::Relocate { item, .. }
        | Ask::Trash { item }
        | Ask::Restore { item }
        | Ask::Purge { item }
        | Ask::Pass { item, .. }
        | Ask::Stat { item } => Some(text(item)),
        Ask::Replace { file, .. }
        | Ask::Revive { file, .. }
        | Ask::Prune { file, .. }
        | Ask::Copy { file, .. }
        | Ask::Read { file, .. } => Some(file.to_string()),
        Ask::File { way: Way::Session(upload), .. } | Ask::Send { upload, .. } => {
            Some(upload.to_string())
        }
        _ => None,
    };
    let told = op.item().map(|seen| text(&seen.item));
    asked.into_iter().chain(told).chain([op.key()]).collect()
}
