//! `scaidrived restore`: turns a backup into the first node of a new cluster. It also lists and
//! verifies backups. None of this needs a running node.

use std::path::PathBuf;

use clap::Args;
use node_assembly::backup::{
    self, BackupEntry, BackupVerifier, DamageReport, RestoreError, RestoreReport,
    RestoredEncryption, Source, Summary,
};
use node_assembly::socket::Integration;
use node_assembly::{FIRST_NODE, Settings};
use node_base::LEVELS;
use node_os::RealWorld;
use node_world::World;
use serde_json::{Value, json};

use crate::address::advertised;
use crate::backup::backup_failure;
use crate::backup_target::S3Args;
use crate::cluster::runtime;
use crate::failure::{Exit, Failure, warn};
use crate::input::path_parser;
use crate::key_file;
use crate::output::{count, print_json, print_line, print_rows, printable, size, time};
use crate::progress::Progress;
use crate::runtime::block_on;
use crate::serve::start_log;
use crate::socket::flag_for;

const REPAIR_HINT: &str = "to repair what the cluster still has, run `scaidrived backup --to DIR \
    --repair`; for scheduled backups, run `backup verify --wait` and then `backup run`";

#[derive(Debug, Args)]
pub(crate) struct RestoreArgs {
    /// Backup directory, or s3://BUCKET/PREFIX
    #[arg(long, value_name = "LOCATION", value_parser = path_parser())]
    from: PathBuf,
    /// Number of the backup to restore [default: the newest]
    #[arg(long, value_name = "NUMBER")]
    backup: Option<u32>,
    /// File with the recovery key, for an encrypted backup
    #[arg(long, value_name = "FILE", value_parser = path_parser())]
    recovery_key_file: Option<PathBuf>,
    /// Restore even if chunks are missing or corrupt; files that contain them stay unreadable
    #[arg(long)]
    accept_loss: bool,
    /// Only list the backups
    #[arg(long, conflicts_with_all = ["backup", "accept_loss", "verify"])]
    list: bool,
    /// Only read and check the data: of all backups, or of the one that --backup names
    #[arg(long, conflicts_with = "accept_loss")]
    verify: bool,
    #[command(flatten)]
    s3: S3Args,
}

/// `flags` go into the suggested `serve` command.
pub(crate) fn run(
    settings: &Settings,
    args: &RestoreArgs,
    flags: &str,
    as_json: bool,
) -> Result<(), Failure> {
    let target = args.s3.target(&args.from.to_string_lossy())?;
    let source = Source {
        folder: args.from.clone(),
        bucket: target.endpoint.is_some().then_some(target),
        recovery_key: args.recovery_key_file.as_deref().map(key_file::read).transpose()?,
        number: args.backup,
        accept_loss: args.accept_loss,
    };
    start_log(&settings.log)?;
    let runtime = runtime()?;
    block_on(&runtime, async {
        let world = RealWorld::offline(runtime.handle(), FIRST_NODE);
        let result = if args.list {
            Box::pin(list(&world, &source, as_json)).await
        } else if args.verify {
            Box::pin(verify(&world, &source, as_json)).await
        } else {
            Box::pin(restore(&world, settings, &source, flags, as_json)).await
        };
        if result.as_ref().is_err_and(|failure| !failure.is_not_found()) {
            return result;
        }
        let nested = printable(&source.nested_locations(&world).await.join(", "));
        if nested.is_empty() {
            return result;
        }
        let hint = format!("these subdirectories hold backups; give one to --from: {nested}");
        result.map_err(|failure| failure.hint(hint))?;
        warn(&format!("these subdirectories hold other backups, which may be newer: {nested}"));
        Ok(())
    })
}

fn summary_json(summary: &Summary) -> Value {
    json!({
        "backup": summary.number,
        "made_at_ms": summary.at_ms,
        "chunks": summary.chunks,
        "bytes": summary.bytes,
        "missing_chunks": summary.missing_chunks,
    })
}

fn summary_text(summary: &Summary) -> String {
    let (number, created) = (summary.number, time(summary.at_ms / 1_000));
    format!(
        "backup {number} of {created}: {}, {}",
        count(summary.chunks, "chunk"),
        size(summary.bytes)
    )
}

async fn list(world: &World, source: &Source, as_json: bool) -> Result<(), Failure> {
    let entries = source.list(world).await.map_err(|error| backup_failure(&error))?;
    if entries.is_empty() {
        let message = format!("{} contains no backup", source.folder.display());
        return Err(Failure::new(Exit::NotFound, message));
    }
    if as_json {
        let document = |entry: &BackupEntry| {
            let mut document = match &entry.summary {
                Ok(summary) => summary_json(summary),
                Err(error) => json!({ "backup": entry.number, "error": error.to_string() }),
            };
            document["key"] = json!(entry.key.map(|key| key.to_string()));
            document
        };
        return print_json(&json!({ "backups": entries.iter().map(document).collect::<Vec<_>>() }));
    }
    let row = |entry: &BackupEntry| {
        let key = entry.key.map_or("unencrypted".to_owned(), |key| key.to_string());
        let (created, bytes, note) = match &entry.summary {
            Ok(summary) => {
                let lost = Some(summary.missing_chunks).filter(|lost| *lost > 0);
                let note = lost.map(|lost| format!("lacks {}", count(lost, "chunk")));
                (time(summary.at_ms / 1_000), size(summary.bytes), note.unwrap_or_default())
            }
            Err(error) => ("-".to_owned(), "-".to_owned(), error.to_string()),
        };
        vec![entry.number.to_string(), created, bytes, key, note]
    };
    let rows: Vec<_> = entries.iter().map(row).collect();
    print_rows(&["BACKUP", "MADE", "SIZE", "KEY", "NOTE"], &rows)
}

fn report_json(summary: &Summary, damage: &DamageReport) -> Value {
    let files = damage.files.iter().map(|file| {
        json!({
            "tenant_name": file.tenant_name,
            "share_name": file.share_name,
            "path": file.path,
            "version": file.version,
            "is_trashed": file.is_trashed,
        })
    });
    let mut document = summary_json(summary);
    document["damaged_files"] = files.collect();
    document["damaged_files_total"] = json!(damage.total);
    document
}

fn print_damage(damage: &DamageReport) -> Result<(), Failure> {
    for file in &damage.files {
        print_line(&format!("  Damaged  {}", printable(&file.to_string())))?;
    }
    match damage.total - damage.files.len() as u64 {
        0 => Ok(()),
        more => print_line(&format!("  and {more} more")),
    }
}

/// Verifies the named backup, or all of them. The newest one that fails decides the exit code.
async fn verify(world: &World, source: &Source, as_json: bool) -> Result<(), Failure> {
    let mut numbers = Vec::new();
    if source.number.is_none() {
        let entries = source.list(world).await.map_err(|error| backup_failure(&error))?;
        numbers.extend(entries.iter().map(|entry| Some(entry.number)));
    }
    if numbers.is_empty() {
        numbers.push(source.number);
    }
    let (mut verifier, mut documents, mut result) = (BackupVerifier::default(), Vec::new(), Ok(()));
    for number in numbers.iter().copied() {
        let source = Source { number, ..source.clone() };
        let mut progress = Progress::counting(world, "verified", 0);
        let show = Box::new(|done, all| progress.show_of(done, all));
        let verified = verifier.verify(world, &source, LEVELS, show).await;
        progress.end();
        let verified = verified.map_err(|error| {
            let failure = backup_failure(&error);
            if error.is_damage() { failure.hint(REPAIR_HINT) } else { failure }
        });
        match verified {
            Ok((summary, damage)) => {
                if as_json {
                    documents.push(report_json(&summary, &damage));
                } else {
                    let verdict = if summary.missing_chunks == 0 { "intact" } else { "incomplete" };
                    print_line(&format!("Read {}. It is {verdict}.", summary_text(&summary)))?;
                    print_damage(&damage)?;
                }
                result = check_complete(&summary).map_err(|it| it.hint(REPAIR_HINT)).and(result);
            }
            Err(failure) if numbers.len() == 1 || failure.is_retryable() => return Err(failure),
            // It has been pruned since the listing.
            Err(failure) if failure.is_not_found() && numbers.last() != Some(&number) => {}
            Err(failure) => {
                let (number, error) = (number.unwrap_or_default(), failure.message());
                if as_json {
                    documents.push(json!({ "backup": number, "error": error }));
                } else {
                    print_line(&format!("Backup {number} is unreadable: {error}"))?;
                }
                result = Err(failure);
            }
        }
    }
    // The top-level fields describe the newest backup.
    if let Some(mut document) = documents.last().cloned() {
        document["backups"] = documents.into();
        print_json(&document)?;
    }
    result
}

/// Returns the protections that the restored cluster has lost.
fn warnings(restored: &Summary, encryption: RestoredEncryption) -> Vec<String> {
    let mut warnings = vec![format!(
        "access that ended after {} is back: users, members, links, devices, keys and old \
         passwords. Revoke it again before you let users in. Also repeat later changes to legal \
         holds, retention policies and content rules. The old cluster's audit log or your SIEM \
         lists the changes; see deploy/runbooks/restore.md#repeat-revocations",
        time(restored.at_ms / 1_000)
    )];
    if encryption == RestoredEncryption::Dropped {
        let text = "encryption at rest is off, as it was in this backup, so the drives hold \
                    unencrypted content. To turn it on, start the node with a key provider and run \
                    `scaidrived encryption enable`";
        warnings.push(text.to_owned());
    }
    warnings
}

/// Fills an empty data directory from a backup: the first node of a new cluster.
async fn restore(
    world: &World,
    settings: &Settings,
    source: &Source,
    flags: &str,
    as_json: bool,
) -> Result<(), Failure> {
    settings.data_dirs.iter().try_for_each(|folder| crate::mounts::require_mounted(folder))?;
    let (started, address) = (world.now(), advertised(settings)?);
    let mut progress = Progress::counting(world, "restored", 0);
    let show = Box::new(|done, all| progress.show_of(done, all));
    let restored =
        backup::restore(world, settings, source, (FIRST_NODE, &address), LEVELS, show).await;
    progress.end();
    let RestoreReport { summary: restored, damage, encryption, paused, missing_credentials } =
        restored.map_err(|error| restore_failure(&error))?;
    let warnings = warnings(&restored, encryption);
    warnings.iter().for_each(|warning| warn(warning));
    let is_encrypted = matches!(encryption, RestoredEncryption::On | RestoredEncryption::Continued);
    let seconds = world.now().since(started).as_secs_f64();
    let paused = paused.into_iter().map(Integration::name).collect::<Vec<_>>();
    let data_dir = settings.data_dirs.first().cloned().unwrap_or_default();
    if as_json {
        let mut document = report_json(&restored, &damage);
        document["is_encrypted"] = json!(is_encrypted);
        document["warnings"] = json!(warnings);
        document["node"] = json!(FIRST_NODE.0);
        document["paused"] = json!(paused);
        document["missing_credentials"] = json!(missing_credentials);
        document["data_dir"] = json!(data_dir.display().to_string());
        document["seconds"] = json!(seconds);
        print_json(&document)?;
        return check_complete(&restored);
    }
    print_line(&format!("Restored {}, in {seconds:.1} s.", summary_text(&restored)))?;
    print_damage(&damage)?;
    print_line(match encryption {
        RestoredEncryption::On => "Encryption at rest is on.",
        RestoredEncryption::Continued => "Encryption at rest is on, as in the later backups.",
        RestoredEncryption::Dropped | RestoredEncryption::Off => "Encryption at rest is off.",
    })?;
    if !missing_credentials.is_empty() {
        print_line("No key opens these credentials. Enter them again before you resume:")?;
        missing_credentials.iter().try_for_each(|name| print_line(&format!("  {name}")))?;
    }
    print_line("This is node 1 of a new cluster. Other nodes can join once it runs.")?;
    print_line(&format!("Paused until you resume them: {}.", paused.join(", ")))?;
    print_line(&format!("  Next  scaidrived serve{flags}"))?;
    print_line("  Then  inspect the data. Unless this is a test:")?;
    print_line("        revoke any access that ended after this backup, because it is back;")?;
    print_line("        give scheduled backups a new target with `backup schedule --to`; and run")?;
    print_line(&format!("        scaidrived resume all{}", flag_for(&data_dir)))?;
    check_complete(&restored)
}

fn check_complete(restored: &Summary) -> Result<(), Failure> {
    if restored.missing_chunks == 0 {
        return Ok(());
    }
    let message = format!(
        "{} missing in backup {}",
        count(restored.missing_chunks, "chunk"),
        restored.number
    );
    Err(Failure::new(Exit::Incomplete, message)
        .hint("the files that are listed as damaged cannot be restored from this backup"))
}

fn restore_failure(error: &RestoreError) -> Failure {
    match error {
        RestoreError::Backup(error) if error.is_damage() => backup_failure(error).hint(
            "--verify lists the damaged files; choose an earlier backup with --backup, or skip \
             corrupt chunks with --accept-loss",
        ),
        RestoreError::Backup(error) => backup_failure(error),
        RestoreError::NotEmpty { .. } | RestoreError::OtherRestore { .. } => {
            Failure::because("nothing was restored", error).exit(Exit::Conflict)
        }
        RestoreError::TenantArchive | RestoreError::NoKey | RestoreError::Provider(_) => {
            Failure::because("nothing was restored", error).exit(Exit::Usage)
        }
        error => Failure::because("the restore failed", error)
            .hint("fix the cause and run the same command; it continues where it stopped"),
    }
}
