//! The subcommands of `scaidrived backup` that configure, start and monitor scheduled backups.
//!
//! The cluster runs these backups itself. The commands only send requests to a running node.

use std::path::{Path, PathBuf};

use api_types::v1::backups::{
    BackupRun, BackupRunKind, BackupSchedule, BackupSnapshotList, BackupStatus, BackupVerification,
    PatchBackupSchedule, RecoveryKeyText, StartBackupRun,
};
use api_types::v1::jobs::JobStatus;
use clap::{ArgMatches, Args, Command, FromArgMatches, Subcommand};
use hyper::Method;
use node_assembly::socket::endpoints;
use node_base::{Duration, Timestamp};
use node_os::RealWorld;

use crate::backup_files::FilesCommand;
use crate::backup_restore::{self, LocationArgs};
use crate::backup_target::S3Args;
use crate::cluster::{Rate, runtime};
use crate::failure::{Exit, Failure, warn};
use crate::output::{
    count, json_name, note, print_json, print_line, print_lines, print_rows, size, table, time,
};
use crate::progress::Progress;
use crate::runtime::block_on;
use crate::socket::AdminClient;
use crate::{backup, input, key_file};

const BACKUPS: &str = "/cluster/backups";
const SCHEDULE: &str = "/cluster/backups/schedule";
const SNAPSHOTS: &str = "/cluster/backups/snapshots";
const POLL: Duration = Duration::from_millis(200);
/// Consecutive polls that may fail, for example during an election.
const POLL_FAILURES_MAX: u32 = 50;
const RUNS_SHOWN: usize = 10;

/// The derive cannot make arguments optional that contain flattened ones.
#[derive(Debug)]
pub(crate) enum BackupCommand {
    Once(Box<backup::BackupArgs>),
    Scheduled(ScheduleCommand),
}

impl BackupCommand {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        match self {
            Self::Once(args) => backup::run(args),
            Self::Scheduled(command) => manage(command),
        }
    }
}

impl FromArgMatches for BackupCommand {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        match matches.subcommand() {
            Some(_) => ScheduleCommand::from_arg_matches(matches).map(Self::Scheduled),
            None => Box::from_arg_matches(matches).map(Self::Once),
        }
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|parsed| *self = parsed)
    }
}

impl Args for BackupCommand {
    fn augment_args(command: Command) -> Command {
        ScheduleCommand::augment_subcommands(backup::BackupArgs::augment_args(command))
            .args_conflicts_with_subcommands(true)
            .subcommand_negates_reqs(true)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

#[derive(Debug, Subcommand)]
pub(crate) enum ScheduleCommand {
    /// Set up or change scheduled backups; omitted options keep their values
    #[command(after_help = "\
The node tests the target first. A new target gets its first backup at once.

Examples:
  scaidrived backup schedule --to /mnt/backup --recovery-key-file recovery.key
  scaidrived backup schedule --every 6h --keep-monthly 12 --rate 50MiB")]
    Schedule(Box<ScheduleArgs>),
    /// Show the schedule and its recent runs
    #[command(after_help = "Example:\n  scaidrived backup status --wait")]
    Status(WaitArgs),
    /// List the backups in the target of the schedule
    #[command(after_help = "Example:\n  scaidrived backup list")]
    List(AdminClient),
    /// List the tenants, shares or files in a backup
    #[command(after_help = "\
Examples:
  scaidrived backup browse --tenant acme
  scaidrived backup browse Finance /reports --tenant acme --backup 12")]
    Browse(Box<LocationArgs>),
    /// Restore one share, folder or file from a backup into the running cluster
    #[command(mut_arg("share", |share| share.required(true).index(1)))]
    #[command(mut_arg("path", |path| path.index(2)))]
    #[command(after_help = "\
Nothing is overwritten. The restore continues if this command is interrupted.
Exit code 8 means that some items could not be restored.
Without --from, the scheduled backups are used. Every node must be able to read the location.

Examples:
  scaidrived backup restore Finance /reports/2026.xlsx --backup 12
  scaidrived backup restore Finance /reports --from /mnt/old-backup")]
    Restore(Box<LocationArgs>),
    #[command(flatten)]
    Files(FilesCommand),
    /// Start a backup to the target of the schedule now
    #[command(after_help = "Example:\n  scaidrived backup run --wait")]
    Run(WaitArgs),
    /// Read the stored backups completely with the recovery key, and record any damage
    #[command(after_help = "Example:\n  scaidrived backup verify --wait")]
    Verify {
        /// Number of the backup [default: all]
        #[arg(long, value_name = "NUMBER")]
        backup: Option<u32>,
        #[command(flatten)]
        args: WaitArgs,
    },
    /// Delete expired backups and the uploads of failed ones now; works on a full target
    #[command(after_help = "Example:\n  scaidrived backup prune")]
    Prune(AdminClient),
    /// Permanently delete one backup other than the newest; works on a full target
    #[command(after_help = "Example:\n  scaidrived backup delete 12 --yes")]
    Delete {
        /// Number of the backup, as `backup list` shows it
        number: u32,
        /// Confirm that files which only this backup holds are lost
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Cancel the running backup, verification or deletion
    #[command(after_help = "Example:\n  scaidrived backup cancel")]
    Cancel(AdminClient),
    /// Start no scheduled backups until `backup resume`
    #[command(after_help = "Example:\n  scaidrived backup pause")]
    Pause(AdminClient),
    /// Continue after `backup pause`
    #[command(after_help = "Example:\n  scaidrived backup resume")]
    Resume(AdminClient),
    /// Remove the schedule; the stored backups remain
    #[command(after_help = "Example:\n  scaidrived backup unschedule")]
    Unschedule(AdminClient),
}

#[derive(Debug, Args)]
pub(crate) struct WaitArgs {
    /// Wait until the run ends, and fail unless it succeeds
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    admin: AdminClient,
}

#[derive(Debug, Args)]
pub(crate) struct ScheduleArgs {
    /// An existing directory that all nodes share, or s3://BUCKET/PREFIX
    #[arg(long, value_name = "LOCATION")]
    to: Option<String>,
    /// File to save a new recovery key in; required if the cluster has none
    #[arg(long, value_name = "FILE", value_parser = input::path_parser())]
    recovery_key_file: Option<PathBuf>,
    /// Time between backups, such as 6h or 7d [default: 1d]
    #[arg(long, value_name = "DURATION", value_parser = minutes)]
    every: Option<u32>,
    /// Time of day, in UTC [default: 02:00]
    #[arg(long = "at", value_name = "HH:MM")]
    time_of_day: Option<String>,
    /// Number of newest backups to keep [default: 3]
    #[arg(long, value_name = "COUNT")]
    keep: Option<u32>,
    /// Number of days whose last backup is kept [default: 7]
    #[arg(long, value_name = "COUNT")]
    keep_daily: Option<u32>,
    /// Number of weeks whose last backup is kept [default: 4]
    #[arg(long, value_name = "COUNT")]
    keep_weekly: Option<u32>,
    /// Number of months whose last backup is kept [default: 6]
    #[arg(long, value_name = "COUNT")]
    keep_monthly: Option<u32>,
    /// Bandwidth limit per second, such as 50MiB, or `none` [default: none]
    #[arg(long, value_name = "SIZE", value_parser = rate)]
    rate: Option<Rate>,
    /// How much of the retained backups each run reads back and checks [default: rolling]
    #[arg(long, value_name = "MODE")]
    #[arg(value_parser = input::variant_parser::<BackupVerification>(&["none", "rolling", "full"]))]
    verify: Option<BackupVerification>,
    /// Days in which rolling verification reads everything [default: 14, or 90 for a bucket]
    #[arg(long, value_name = "DAYS")]
    verify_days: Option<u32>,
    #[command(flatten)]
    s3: S3Args,
    #[command(flatten)]
    admin: AdminClient,
}

fn minutes(text: &str) -> Result<u32, String> {
    let seconds = input::duration(text)?;
    let minutes = u32::try_from(seconds / 60).ok().filter(|_| seconds.is_multiple_of(60));
    minutes.ok_or_else(|| "expected minutes, hours or days, such as 30m, 6h or 7d".to_owned())
}

fn rate(text: &str) -> Result<Rate, String> {
    if text == "none" { Ok(Rate(None)) } else { input::bytes(text).map(Some).map(Rate) }
}

fn manage(command: &ScheduleCommand) -> Result<(), Failure> {
    let pause = |admin: &AdminClient, paused| {
        show(
            admin,
            &admin.send::<BackupStatus>(
                Method::PATCH,
                SCHEDULE,
                &PatchBackupSchedule { paused },
            )?,
        )
    };
    match command {
        ScheduleCommand::Schedule(args) => show(
            &args.admin,
            &args.admin.send::<BackupStatus>(Method::PUT, SCHEDULE, &schedule(args)?)?,
        ),
        ScheduleCommand::Status(WaitArgs { wait, admin }) => {
            let status = admin.get::<BackupStatus>(BACKUPS)?;
            let Some(run) = status.runs.first().filter(|_| *wait) else {
                return show(admin, &status);
            };
            let run = follow(admin, run.clone())?;
            show(admin, &admin.get::<BackupStatus>(BACKUPS)?)?;
            check(&run)
        }
        ScheduleCommand::Browse(args) => backup_restore::browse(args),
        ScheduleCommand::Restore(args) => backup_restore::restore(args),
        ScheduleCommand::Files(command) => command.run(),
        ScheduleCommand::List(admin) => list(admin),
        ScheduleCommand::Run(args) => {
            start(args, &StartBackupRun { kind: BackupRunKind::Backup, backup: None })
        }
        ScheduleCommand::Verify { backup, args } => {
            start(args, &StartBackupRun { kind: BackupRunKind::Verify, backup: *backup })
        }
        ScheduleCommand::Prune(admin) => prune(admin, BackupRunKind::Prune, None),
        ScheduleCommand::Delete { number, yes: false, .. } => {
            let message = format!("deleting backup {number} cannot be undone");
            Err(Failure::new(Exit::Usage, message).hint("confirm with --yes"))
        }
        ScheduleCommand::Delete { number, admin, .. } => {
            prune(admin, BackupRunKind::Delete, Some(*number))
        }
        ScheduleCommand::Cancel(admin) => {
            show(admin, &admin.send::<BackupStatus>(Method::POST, "/cluster/backups/cancel", &())?)
        }
        ScheduleCommand::Pause(admin) => pause(admin, true),
        ScheduleCommand::Resume(admin) => pause(admin, false),
        ScheduleCommand::Unschedule(admin) => {
            admin.send::<()>(Method::DELETE, SCHEDULE, &())?;
            show(admin, &admin.get::<BackupStatus>(BACKUPS)?)
        }
    }
}

/// Returns the saved schedule with the options applied.
fn schedule(args: &ScheduleArgs) -> Result<BackupSchedule, Failure> {
    let status = args.admin.get::<BackupStatus>(BACKUPS)?;
    let old = status.schedule.as_ref();
    let target = match (&args.to, old) {
        (Some(location), _) => args.s3.target(location)?,
        (None, Some(old)) if args.s3 == S3Args::default() => old.target.clone(),
        (None, _) => return Err(Failure::new(Exit::Usage, "give the backup location with --to")),
    };
    let key_file = args.recovery_key_file.as_deref();
    let key = recovery_key(&args.admin, &status, key_file, &target.location)?;
    Ok(BackupSchedule {
        target,
        interval_minutes: args.every.or_else(|| old?.interval_minutes),
        time_of_day: args.time_of_day.clone().or_else(|| old?.time_of_day.clone()),
        keep_last: args.keep.or_else(|| old?.keep_last),
        keep_daily: args.keep_daily.or_else(|| old?.keep_daily),
        keep_weekly: args.keep_weekly.or_else(|| old?.keep_weekly),
        keep_monthly: args.keep_monthly.or_else(|| old?.keep_monthly),
        bytes_per_second_max: args.rate.map_or_else(|| old?.bytes_per_second_max, |rate| rate.0),
        verification: args.verify.or_else(|| old?.verification),
        verification_days: args.verify_days.or_else(|| old?.verification_days),
        recovery_key: key,
    })
}

/// Returns the key in `file`. If the cluster has none yet, a missing file gets a new key.
pub(crate) fn recovery_key(
    admin: &AdminClient,
    status: &BackupStatus,
    file: Option<&Path>,
    location: &str,
) -> Result<Option<RecoveryKeyText>, Failure> {
    let key = match (file, &status.recovery_key_fingerprint) {
        (Some(path), None) => {
            key_file::check_outside_target(path, location)?;
            let key = key_file::create(path, &admin.data_dirs()?, key_file::RECOVERY)?;
            note(&format!(
                "The recovery key is in {}. Keep it away from this cluster and its backups: \
                 without it, no backup can be restored.",
                path.display()
            ));
            key
        }
        (Some(path), Some(_)) => key_file::read(path).map_err(|failure| {
            failure.hint("the cluster already has a recovery key; omit --recovery-key-file")
        })?,
        (None, None) => {
            let message = "backups are encrypted, and this cluster has no recovery key";
            return Err(Failure::new(Exit::Usage, message)
                .hint("add --recovery-key-file FILE to create one"));
        }
        (None, Some(_)) => return Ok(None),
    };
    Ok(Some(RecoveryKeyText(key.to_text())))
}

fn request_run(admin: &AdminClient, request: &StartBackupRun) -> Result<BackupRun, Failure> {
    admin.send(Method::POST, "/cluster/backups/runs", request).map_err(|failure| {
        // The subcommand sets this field, so its name means nothing to the user.
        let message = failure.message().trim_start_matches("kind: ").to_owned();
        failure.reworded(message)
    })
}

fn start(WaitArgs { wait, admin }: &WaitArgs, request: &StartBackupRun) -> Result<(), Failure> {
    let mut run = request_run(admin, request)?;
    if *wait {
        run = follow(admin, run)?;
    }
    if admin.json {
        print_json(&run)?;
    } else if *wait {
        print_lines(&run_table(std::slice::from_ref(&run)))?;
    } else {
        let flags = admin.flags();
        print_line(&format!("Started. Follow it with: scaidrived backup status --wait{flags}"))?;
    }
    if *wait { check(&run) } else { Ok(()) }
}

fn prune(admin: &AdminClient, kind: BackupRunKind, backup: Option<u32>) -> Result<(), Failure> {
    let run = follow(admin, request_run(admin, &StartBackupRun { kind, backup })?)?;
    if admin.json {
        print_json(&run)?;
    } else if let Some(stored) = run.stored_bytes.map(size) {
        let (removed, freed) = (count(run.removed_backups, "backup"), size(run.freed_bytes));
        print_line(&format!("Deleted {removed} and freed {freed}. The rest takes {stored}."))?;
    }
    check(&run)?;
    if kind != BackupRunKind::Prune {
        return Ok(());
    }
    // The node has logged these too, so a failed request does not fail the command.
    for reason in admin.call(endpoints::LAST_COPIES, &()).unwrap_or_default() {
        warn(&reason);
    }
    warn_of_future_backups(admin)
}

fn warn_of_future_backups(admin: &AdminClient) -> Result<(), Failure> {
    // Pruning has succeeded even if the listing fails.
    let Ok(list) = admin.get::<BackupSnapshotList>(SNAPSHOTS) else { return Ok(()) };
    let runtime = runtime()?;
    block_on(&runtime, async {
        let now = RealWorld::client(runtime.handle()).wall();
        let dates = list.snapshots.iter().filter_map(|snapshot| snapshot.created_at);
        let future = dates.filter(|created| created.0 > now).count() as u64;
        if future > 0 {
            warn(&format!(
                "pruning waits for the clock to reach {} dated in the future; correct the clock, \
                 or use `scaidrived backup delete`",
                count(future, "backup")
            ));
        }
        Ok(())
    })
}

/// Explains the space that a run's pruning could not free.
fn retained(run: &BackupRun) -> Option<String> {
    let cause = match run.error {
        Some(_) => "some objects cannot be deleted",
        None => {
            "the target locks objects or keeps old versions; a versioned bucket needs a lifecycle \
             rule that expires noncurrent versions"
        }
    };
    let bytes = run.retained_bytes;
    (bytes > 0).then(|| format!("{} could not be freed: {cause}", size(bytes)))
}

/// Shows a run's progress until it ends.
fn follow(admin: &AdminClient, mut run: BackupRun) -> Result<BackupRun, Failure> {
    let runtime = runtime()?;
    block_on(&runtime, async {
        let world = RealWorld::client(runtime.handle());
        let verb = if run.kind == BackupRunKind::Backup { "backed up" } else { "verified" };
        let (mut progress, mut failures, mut shown) = (Progress::new(&world, verb, 0), 0, None);
        while run.finished_at.is_none() {
            if run.bytes > 0 {
                progress.show_of(run.done_bytes, run.bytes);
            }
            if let Some(error) = run.error.take().filter(|error| shown.as_ref() != Some(error)) {
                progress.remark(&format!("Retrying: {error}"));
                shown = Some(error);
            }
            world.sleep(POLL).await;
            match admin.get_async::<BackupStatus>(BACKUPS).await {
                Err(failure) if failure.is_retryable() && failures < POLL_FAILURES_MAX => {
                    failures += 1;
                }
                status => {
                    let found = status?.runs.into_iter().find(|other| other.id == run.id);
                    let gone = || Failure::new(Exit::NotFound, "the run is no longer listed");
                    (run, failures) = (found.ok_or_else(gone)?, 0);
                }
            }
        }
        Ok(run)
    })
}

fn check(run: &BackupRun) -> Result<(), Failure> {
    if let Some(text) = retained(run) {
        warn(&text);
    }
    if run.state == JobStatus::Succeeded {
        if run.damaged_backups > 0 {
            let damaged = count(run.damaged_backups, "damaged backup");
            warn(&format!("the target holds {damaged}; see `scaidrived backup list`"));
        }
        return Ok(());
    }
    let is_damaged =
        run.kind == BackupRunKind::Verify && run.damaged_chunks + run.damaged_backups > 0;
    let lacks_chunks = run.backup.is_some() && run.lost_chunks > 0;
    let exit = if is_damaged || lacks_chunks { Exit::Incomplete } else { Exit::Failed };
    Err(Failure::new(exit, run.error.as_deref().unwrap_or("the run was cancelled")))
}

fn date(at: Timestamp) -> String {
    time(at.millis() / 1_000)
}

fn describe(schedule: &BackupSchedule, days: Option<u32>) -> Vec<(&'static str, String)> {
    let interval = match u64::from(schedule.interval_minutes.unwrap_or_default()) {
        1_440 => "day at".to_owned(),
        10_080 => "Sunday at".to_owned(),
        minutes if minutes % 1_440 == 0 => format!("{} days at", minutes / 1_440),
        minutes if minutes % 60 == 0 => format!("{} from", count(minutes / 60, "hour")),
        minutes => format!("{minutes} minutes from"),
    };
    let time_of_day = schedule.time_of_day.as_deref().unwrap_or_default();
    let [last, daily, weekly, monthly] =
        [schedule.keep_last, schedule.keep_daily, schedule.keep_weekly, schedule.keep_monthly]
            .map(Option::unwrap_or_default);
    let rate = schedule.bytes_per_second_max.map(|rate| format!("{}/s", size(rate)));
    let verification = match (schedule.verification, days) {
        (Some(BackupVerification::Rolling), Some(days)) => {
            format!("rolling, everything in {}", count(days.into(), "day"))
        }
        (mode, _) => json_name(&mode),
    };
    vec![
        ("Target", schedule.target.location.clone()),
        ("Schedule", format!("every {interval} {time_of_day} UTC")),
        ("Retention", format!("last {last}, {daily} daily, {weekly} weekly, {monthly} monthly")),
        ("Rate limit", rate.unwrap_or_else(|| "none".to_owned())),
        ("Verification", verification),
    ]
}

fn show(admin: &AdminClient, status: &BackupStatus) -> Result<(), Failure> {
    if admin.json {
        return print_json(status);
    }
    let days = status.verification_days;
    let mut facts = status.schedule.as_ref().map(|it| describe(it, days)).unwrap_or_default();
    facts.extend(status.recovery_key_fingerprint.clone().map(|key| ("Recovery key", key)));
    let next = match status.next_run_at {
        Some(at) => date(at.0),
        None if status.schedule.is_none() => "none; see `scaidrived backup schedule`".to_owned(),
        None if status.paused => "paused until `scaidrived backup resume`".to_owned(),
        None => "paused after a restore, until `scaidrived resume backups`".to_owned(),
    };
    let last = status.last_backup_at.map_or("none recorded".to_owned(), |at| date(at.0));
    facts.extend([("Last backup", last), ("Next backup", next)]);
    let error = status.runs.first().and_then(|run| run.error.as_ref()).or(status.error.as_ref());
    facts.extend(error.map(|error| ("Error", error.clone())));
    facts.extend(problems(status));
    let mut lines: Vec<_> = facts.iter().map(|(label, text)| format!("{label:14}{text}")).collect();
    if !status.runs.is_empty() {
        lines.push(String::new());
        lines.extend(run_table(&status.runs));
    }
    print_lines(&lines)
}

fn problems(status: &BackupStatus) -> Vec<(&'static str, String)> {
    let damaged = status.damaged_backups.iter();
    let mut facts: Vec<_> =
        damaged.map(|it| ("Damaged", format!("backup {}: {}", it.number, it.reason))).collect();
    if !facts.is_empty() {
        let text = if status.next_run_at.is_none() && !status.paused {
            "give this restored cluster its own target with `scaidrived backup schedule --to`"
        } else {
            "repair with `scaidrived backup run`; `backup delete` removes what stays damaged"
        };
        facts.push(("Next step", text.to_owned()));
    }
    if status.recovery_key_outdated {
        let text = "the backups need the previous recovery key until `scaidrived backup run`";
        facts.push(("Warning", text.to_owned()));
    }
    let pruned = status.runs.iter().find(|run| run.stored_bytes.is_some());
    facts.extend(pruned.and_then(retained).map(|text| ("Pruning", text)));
    facts
}

fn run_table(runs: &[BackupRun]) -> Vec<String> {
    let row = |run: &BackupRun| {
        let state = match run.done_bytes.saturating_mul(100).checked_div(run.bytes) {
            Some(percent) if run.state == JobStatus::Running => format!("running, {percent}%"),
            _ => json_name(&run.state),
        };
        vec![
            date(run.started_at.0),
            json_name(&run.kind),
            state,
            match run.kind {
                BackupRunKind::Verify if run.checked_backups > 1 => "all".to_owned(),
                _ => run.backup.map_or("-".to_owned(), |number| number.to_string()),
            },
            size(run.bytes),
            size(run.uploaded_bytes),
            size(run.verified_bytes),
            match (run.damaged_backups, run.damaged_chunks) {
                (0, 0) => "0".to_owned(),
                (0, chunks) => count(chunks, "chunk"),
                (backups, _) => count(backups, "backup"),
            },
        ]
    };
    let headings = ["STARTED", "KIND", "STATE", "BACKUP", "SIZE", "SENT", "VERIFIED", "DAMAGED"];
    table(&headings, &runs.iter().take(RUNS_SHOWN).map(row).collect::<Vec<_>>())
}

fn list(admin: &AdminClient) -> Result<(), Failure> {
    let list = admin.get::<BackupSnapshotList>(SNAPSHOTS)?;
    if admin.json {
        return print_json(&list);
    }
    let rows = list.snapshots.into_iter().map(|snapshot| {
        let key = snapshot.recovery_key_fingerprint;
        let damage = snapshot.damage.map(|reason| format!("damaged: {reason}"));
        let state = damage.or(snapshot.error).unwrap_or_else(|| match snapshot.lost_chunks {
            0 => "complete".to_owned(),
            lost => format!("lacks {}", count(lost, "chunk")),
        });
        vec![
            snapshot.number.to_string(),
            snapshot.created_at.map_or("-".to_owned(), |at| date(at.0)),
            size(snapshot.bytes),
            if key.is_empty() { "-".to_owned() } else { key },
            state,
            snapshot.verified_at.map_or("-".to_owned(), |at| date(at.0)),
        ]
    });
    let headings = ["BACKUP", "CREATED", "SIZE", "RECOVERY KEY", "STATE", "VERIFIED"];
    print_rows(&headings, &rows.collect::<Vec<_>>())
}
