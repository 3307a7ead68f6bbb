//! `scaidrived backup --to`: asks a running node for one backup to a directory, and follows it.

use std::path::PathBuf;

use api_types::v1::backups::BackupStatus;
use clap::Args;
use node_assembly::backup::{BackupError, RepositoryError};
use node_assembly::socket::{BackupEvent, BackupRequest, ManualBackup, ManualReport, endpoints};
use node_base::Duration;
use node_os::RealWorld;
use node_world::World;
use serde_json::json;

use crate::backup_schedule::recovery_key;
use crate::cluster::runtime;
use crate::failure::{Exit, Failure, warn};
use crate::input::path_parser;
use crate::key_file::resolve;
use crate::output::{count, print_json, print_line, size};
use crate::progress::Progress;
use crate::runtime::block_on;
use crate::socket::AdminClient;

#[derive(Debug, Args)]
pub(crate) struct BackupArgs {
    /// Backup directory, which the node writes; chunks that it already holds are not copied again
    #[arg(long, value_name = "DIR", value_parser = path_parser())]
    to: PathBuf,
    /// File to save a new recovery key in; required if the cluster has none
    #[arg(long, value_name = "FILE", value_parser = path_parser())]
    recovery_key_file: Option<PathBuf>,
    /// Number of backups to keep; older ones are removed after this one succeeds
    #[arg(long, value_name = "COUNT", default_value_t = 7)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..))]
    keep: u32,
    /// Bandwidth limit in MiB per second
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u64).range(1..))]
    rate: Option<u64>,
    /// Reread all content that the backup reuses, and copy corrupt chunks again
    #[arg(long)]
    repair: bool,
    #[command(flatten)]
    admin: AdminClient,
}

/// How often the request is repeated while the node restarts.
const RETRIES_MAX: u32 = 30;
const RETRY_DELAY: Duration = Duration::from_secs(1);

fn repository_failure(error: &RepositoryError) -> Failure {
    let exit = match error {
        RepositoryError::Invalid { .. } | RepositoryError::NoKey { .. } => Exit::Usage,
        RepositoryError::Denied { .. } | RepositoryError::WrongKey { .. } => Exit::NotAllowed,
        RepositoryError::NoBucket { .. }
        | RepositoryError::Empty { .. }
        | RepositoryError::Unknown { .. } => Exit::NotFound,
        RepositoryError::Unreachable { .. } => Exit::Unavailable,
        _ => Exit::Failed,
    };
    let failure = Failure::new(exit, error.to_string());
    match error {
        RepositoryError::NoKey { .. } => failure.hint(
            "give the key with --recovery-key-file; if the directory had a file backup.key, put \
             that back",
        ),
        _ => failure,
    }
}

/// Explains why a backup cannot be read.
pub(crate) fn backup_failure(error: &BackupError) -> Failure {
    let exit = match error {
        BackupError::Repository(error) => return repository_failure(error),
        BackupError::None { .. } | BackupError::Unknown { .. } => Exit::NotFound,
        BackupError::Disk { .. } | BackupError::Damaged { .. } | BackupError::Newer { .. } => {
            Exit::Failed
        }
    };
    Failure::because("cannot use the backup directory", error).exit(exit)
}

pub(crate) fn run(args: &BackupArgs) -> Result<(), Failure> {
    let request = prepare(args)?;
    let runtime = runtime()?;
    block_on(&runtime, async {
        let world = RealWorld::client(runtime.handle());
        let started = world.now();
        let report = Box::pin(follow(&world, &args.admin, &request)).await?;
        crate::mounts::remember(&args.to);
        print_report(args, &report, world.now().since(started).as_secs_f64())?;
        warn_of(args, &report);
        let exit = if report.lost_chunks > 0 { Exit::Incomplete } else { Exit::Failed };
        report.error.map_or(Ok(()), |error| Err(Failure::new(exit, error)))
    })
}

fn prepare(args: &BackupArgs) -> Result<BackupRequest, Failure> {
    if args.to.starts_with("s3:") {
        return Err(Failure::new(Exit::Usage, "--to takes a directory")
            .hint("back up to a bucket with `scaidrived backup schedule`"));
    }
    crate::mounts::require_mounted(&args.to)?;
    let path = resolve(&args.to);
    let Some(directory) = path.components().as_path().to_str().map(str::to_owned) else {
        return Err(Failure::new(Exit::Usage, format!("{} is not valid UTF-8", path.display())));
    };
    let status = args.admin.get::<BackupStatus>("/cluster/backups")?;
    // `--keep` would remove the backups that the schedule retains.
    if status.schedule.as_ref().is_some_and(|it| resolve(it.target.location.as_ref()) == path) {
        let message = format!("{directory} holds the scheduled backups");
        return Err(Failure::new(Exit::Conflict, message)
            .hint("use `scaidrived backup run`, or choose another directory"));
    }
    let key = recovery_key(&args.admin, &status, args.recovery_key_file.as_deref(), &directory)?;
    let options = ManualBackup {
        directory,
        keep: args.keep,
        bytes_per_second_max: args.rate.map(|rate| rate.saturating_mul(1 << 20)),
        verifies_all: args.repair,
    };
    Ok(BackupRequest { options, recovery_key: key })
}

/// Shows the backup's progress until it ends. A repeated request reuses what has been copied.
async fn follow(
    world: &World,
    admin: &AdminClient,
    request: &BackupRequest,
) -> Result<ManualReport, Failure> {
    let (mut progress, mut retries) = (Progress::new(world, "backed up", 0), 0);
    loop {
        let mut pending = Vec::<u8>::new();
        let mut outcome: Option<Result<ManualReport, Failure>> = None;
        let mut take = |part: &[u8]| -> Result<(), Failure> {
            pending.extend_from_slice(part);
            while let Some(end) = pending.iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = pending.drain(..=end).collect();
                let event = serde_json::from_slice::<BackupEvent>(&line)
                    .map_err(|error| Failure::because("cannot read the node's response", &error))?;
                match event {
                    BackupEvent::Progress { bytes: 0, .. } => {}
                    BackupEvent::Progress { done_bytes, bytes } => {
                        progress.show_of(done_bytes, bytes);
                    }
                    BackupEvent::Stored(report) => outcome = Some(Ok(report)),
                    BackupEvent::Failed { status, message } => {
                        outcome = Some(Err(node_failure(status, message)));
                    }
                }
            }
            Ok(())
        };
        let result = admin.stream(endpoints::BACK_UP, request, &mut take).await;
        match (outcome, result) {
            // A node that has just restarted may not have a leader yet.
            (Some(Err(failure)), _)
                if failure.is_retryable() && (1..RETRIES_MAX).contains(&retries) =>
            {
                retries += 1;
            }
            (Some(outcome), _) => return outcome,
            (None, Err(failure)) if failure.is_retryable() && retries < RETRIES_MAX => retries += 1,
            (None, Err(failure)) => return Err(failure),
            (None, Ok(())) => return Err(Failure::new(Exit::Failed, "the node sent no result")),
        }
        world.sleep(RETRY_DELAY).await;
    }
}

fn node_failure(status: u16, message: String) -> Failure {
    let exit = Exit::from_http_status(status);
    let failure = Failure::new(exit, message);
    if exit != Exit::NotAllowed {
        return failure;
    }
    failure.hint(
        "the node writes the directory; give it to the node's user, and under systemd add it to \
         the unit's ReadWritePaths",
    )
}

fn print_report(args: &BackupArgs, report: &ManualReport, seconds: f64) -> Result<(), Failure> {
    if args.admin.json {
        let mut document = json!(report);
        document["seconds"] = json!(seconds);
        return print_json(&document);
    }
    let (number, folder) = (report.backup, args.to.display());
    print_line(&format!("Wrote backup {number} to {folder} in {seconds:.1} s."))?;
    let chunks = |number, bytes| format!("{} ({})", count(number, "chunk"), size(bytes));
    let (all, metadata) = (chunks(report.chunks, report.bytes), size(report.tables_bytes));
    print_line(&format!("  Contents  {all}, {metadata} of metadata"))?;
    print_line(&format!("  Copied    {}", chunks(report.copied_chunks, report.copied_bytes)))?;
    if report.damaged_chunks > 0 {
        let corrupt = count(report.damaged_chunks, "chunk");
        print_line(&format!("  Corrupt   {corrupt} of earlier backups; check the backup drive"))?;
    }
    print_line(&format!("  Backups   {} kept, {} removed", report.kept, report.removed))
}

fn warn_of(args: &BackupArgs, report: &ManualReport) {
    if report.backup == 1 {
        warn(&format!(
            "there was no backup in {} before; if you expected one, check that its drive is \
             mounted",
            args.to.display()
        ));
    }
    if report.last_copies_kept > 0 {
        let old = count(report.last_copies_kept, "expired backup");
        warn(&format!("kept {old} with the last copy of content that is still needed"));
    }
    if report.damaged_backups > 0 {
        let damaged = count(report.damaged_backups, "damaged backup");
        warn(&format!("the directory holds {damaged}; see `scaidrived restore --verify`"));
    }
}
