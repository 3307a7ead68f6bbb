//! `scaidrived backup browse` and `backup restore`: list a backup's contents, and restore one share
//! (a top-level folder tree), folder or file into the running cluster as a background job.

use api_types::v1::backup_restores::{
    BackupEntriesQuery, BackupEntryList, BackupRestore, BackupRestoreIssue, BackupRestoreIssueKind,
    StartBackupRestore,
};
use api_types::v1::jobs::{Job, JobStatus};
use clap::Args;
use hyper::Method;
use node_assembly::socket::endpoints;
use node_base::{Duration, limits};
use node_os::RealWorld;
use node_world::World;

use crate::backup_files::SourceArgs;
use crate::cluster::runtime;
use crate::failure::{Exit, Failure};
use crate::output::{count, json_name, print_json, print_line, print_rows, printable, size, time};
use crate::progress::Progress;
use crate::runtime::block_on;
use crate::socket::{AdminClient, query_string};

const POLL: Duration = Duration::from_millis(200);
/// Consecutive polls that may fail, for example during an election.
const POLL_FAILURES_MAX: u32 = 50;
const SELECTION_HINT: &str = "`backup find NAME` searches all backups; choose a tenant with \
    --tenant, or another backup from `backup list` with --backup";
const UNSCHEDULED_HINT: &str = "give the directory or bucket of the backups with --from";
const KEY_HINT: &str = "give the backup's key with --from and --recovery-key-file";
const EMPTY_HINT: &str = "the node must be able to read the location; `backup extract` reads \
    unencrypted backups of release 0.3.0 or earlier";

#[derive(Debug, Args)]
pub(crate) struct LocationArgs {
    /// Name or id of a share in the backup
    share: Option<String>,
    /// Path or id of a folder or file in the share [default: its root]
    path: Option<String>,
    /// Name or id of the tenant; required for a share if the backup has several
    #[arg(long)]
    tenant: Option<String>,
    /// Number of the backup [default: the newest]
    #[arg(long, value_name = "NUMBER")]
    backup: Option<u32>,
    #[command(flatten)]
    admin: AdminClient,
    #[command(flatten)]
    source: SourceArgs,
}

impl LocationArgs {
    fn query(&self) -> BackupEntriesQuery {
        BackupEntriesQuery {
            backup: self.backup,
            tenant: self.tenant.clone(),
            share: self.share.clone(),
            path: self.path.clone(),
            limit: Some(limits::PAGE_MAX),
            offset: None,
        }
    }
}

pub(crate) fn browse(args: &LocationArgs) -> Result<(), Failure> {
    let (mut body, mut list) = (args.query(), BackupEntryList { entries: Vec::new(), total: 1 });
    let mut elsewhere = args.source.in_target(args.query())?;
    while (list.entries.len() as u64) < list.total {
        body.offset = Some(list.entries.len() as u32);
        let page = match &mut elsewhere {
            Some(elsewhere) => {
                elsewhere.request.offset = body.offset;
                args.admin.call(endpoints::BROWSE_TARGET, &*elsewhere)
            }
            None => args.admin.get(&format!("/cluster/backups/entries?{}", query_string(&body)?)),
        };
        let page = page.map_err(|failure| explain(failure, "", UNSCHEDULED_HINT))?;
        list.entries.extend(page.entries);
        list.total = page.total;
    }
    if args.admin.json {
        return print_json(&list);
    }
    let rows = list.entries.into_iter().map(|entry| {
        let trash = entry.trashed_at.map(|_| format!(" (in the trash as {})", entry.id));
        let details = match entry.modified_at {
            Some(at) => [entry.size.map(size), Some(time(at.0.millis() / 1_000))],
            None => [Some(entry.id), entry.owner],
        };
        let [first, second] = details.map(|text| text.unwrap_or_else(|| "-".to_owned()));
        vec![json_name(&entry.kind), first, second, entry.name + &trash.unwrap_or_default()]
    });
    let [first, second] = if args.share.is_some() { ["SIZE", "MODIFIED"] } else { ["ID", "OWNER"] };
    print_rows(&["KIND", first, second, "NAME"], &rows.collect::<Vec<_>>())
}

pub(crate) fn restore(args: &LocationArgs) -> Result<(), Failure> {
    let admin = &args.admin;
    let BackupEntriesQuery { backup, tenant, share, path, .. } = args.query();
    let share = share.expect("clap requires a share for a restore");
    let inside = path.as_deref().unwrap_or_default().trim_start_matches('/');
    let context = format!("cannot restore {}: ", format!("{share}/{inside}").trim_end_matches('/'));
    let request = StartBackupRestore { backup, tenant, share, path };
    let started = match args.source.in_target(request.clone())? {
        Some(request) => admin.call(endpoints::START_RESTORE_FROM, &request),
        None => admin.send(Method::POST, "/cluster/backups/restores", &request),
    };
    let started = started.map_err(|failure| explain(failure, &context, UNSCHEDULED_HINT))?;
    let runtime = runtime()?;
    let route = format!("/cluster/backups/restores/{}", started.job.id);
    let restore = block_on(&runtime, async {
        let world = RealWorld::client(runtime.handle());
        let poll = || admin.get_async::<BackupRestore>(&route);
        follow(&world, ("restored", 0), started, |restore| &restore.job, poll).await
    })?;
    if admin.json {
        print_json(&restore)?;
    } else {
        report(&restore).iter().try_for_each(|line| print_line(&printable(line)))?;
    }
    match (restore.job.status, restore.job.error) {
        (JobStatus::Succeeded, _) if restore.failures == 0 => Ok(()),
        (JobStatus::Succeeded, _) => {
            let message = format!("{} could not be restored", count(restore.failures, "item"));
            Err(Failure::new(Exit::Incomplete, message))
        }
        (JobStatus::Failed, Some(error)) => {
            Err(Failure::new(Exit::Failed, context + &error.message))
        }
        _ => Err(Failure::new(Exit::Failed, "the restore was cancelled")),
    }
}

/// Shows a job's progress until it ends. `total` is used if the job has none.
pub(crate) async fn follow<T, F: Future<Output = Result<T, Failure>>>(
    world: &World,
    (verb, total): (&'static str, u64),
    mut state: T,
    job_of: fn(&T) -> &Job,
    poll: impl Fn() -> F,
) -> Result<T, Failure> {
    let mut progress = Progress::counting(world, verb, 0);
    let (mut failures, mut shown) = (0, None);
    while !job_of(&state).status.is_final() {
        let job = job_of(&state);
        progress.show_of(job.progress.done, job.progress.total.unwrap_or(total));
        if let Some(error) = job.error.clone().filter(|it| shown.as_ref() != Some(it)) {
            progress.remark(&format!("Retrying: {}", error.message));
            shown = Some(error);
        }
        world.sleep(POLL).await;
        match poll().await {
            Ok(now) => (state, failures) = (now, 0),
            Err(error) if error.is_retryable() && failures < POLL_FAILURES_MAX => failures += 1,
            Err(error) => return Err(error.hint("the job continues; the console shows it")),
        }
    }
    Ok(state)
}

fn report(restore: &BackupRestore) -> Vec<String> {
    let mut lines = vec![format!(
        "Restored {}, {} and {} ({}) from backup {}.",
        count(restore.folders, "folder"),
        count(restore.files, "file"),
        count(restore.older_versions, "older version"),
        size(restore.bytes),
        restore.backup,
    )];
    if let (Some(share), Some(path)) = (&restore.restored_share_name, &restore.restored_path) {
        lines.push(format!("Location: {share}{path}"));
    }
    lines.extend(restore.issues.iter().map(describe));
    lines.extend(restore.has_more_issues.then(|| "More issues are not listed.".to_owned()));
    lines
}

fn describe(issue: &BackupRestoreIssue) -> String {
    let text = match issue.kind {
        BackupRestoreIssueKind::Renamed => "the name is taken; restored as ",
        BackupRestoreIssueKind::MissingPrincipal => "no longer exists, and gets no access",
        BackupRestoreIssueKind::Restricted => "permissions limited to those in the backup",
        BackupRestoreIssueKind::Closed => "too many permission entries; closed to all users",
        BackupRestoreIssueKind::ContentUnreadable => {
            "not restored: its content is missing or corrupt in the backup"
        }
        BackupRestoreIssueKind::AccessReduced if issue.detail.is_none() => {
            "restrictions made since the backup were applied"
        }
        BackupRestoreIssueKind::AccessReduced => "restrictions made since the backup apply to ",
        BackupRestoreIssueKind::LinksBlocked => {
            "hidden from links that would expose it, by denying SHARE to "
        }
        BackupRestoreIssueKind::OriginalPurged => {
            "the original was purged, so later restrictions are unknown unless listed here; \
             otherwise access is as in the backup. Review its permissions"
        }
        BackupRestoreIssueKind::RestrictionsRecovered => {
            "restrictions made since the backup were applied from the audit log"
        }
        BackupRestoreIssueKind::InheritanceStopped => {
            "no longer inherits permissions, and will not follow changes to those of its folder"
        }
        BackupRestoreIssueKind::Failed => "not restored: ",
    };
    format!("{}: {text}{}", issue.subject, issue.detail.as_deref().unwrap_or_default())
}

/// Replaces the field that the node names first with `context`, and adds the next step.
/// `unscheduled` is the step for a cluster without a schedule.
pub(crate) fn explain(failure: Failure, context: &str, unscheduled: &str) -> Failure {
    let text = failure.message().to_owned();
    let (reason, hint) = match text.split_once(": ") {
        Some(("tenant", reason)) if reason.contains("suspended") => {
            (reason, Some("`backup extract` writes its files to a directory instead"))
        }
        Some(("tenant" | "share" | "path", reason)) => (reason, Some(SELECTION_HINT)),
        Some(("schedule", reason)) => (reason, Some(unscheduled)),
        Some(("target", reason))
            if reason.starts_with("wrong key") || reason.ends_with("no recovery key") =>
        {
            (reason, Some(KEY_HINT))
        }
        Some(("target", reason)) if reason.ends_with("contains no backup") => {
            (reason, Some(EMPTY_HINT))
        }
        Some(("target" | "pattern", reason)) => (reason, None),
        _ => (text.as_str(), None),
    };
    // A reason about the path already names the item.
    let context = if text.starts_with("path: ") { "" } else { context };
    let failure = failure.reworded(printable(&format!("{context}{reason}")));
    match hint {
        Some(hint) => failure.hint(hint),
        None => failure,
    }
}
