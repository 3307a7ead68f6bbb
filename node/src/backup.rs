//! `scaidrived backup --to`: copies a metadata snapshot and its chunks from a running node into a
//! directory, skipping chunks that earlier backups hold.
//!
//! A pin suspends garbage collection from before the snapshot until the copy ends, so no chunk that
//! the snapshot references is deleted meanwhile.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::Args;
use node_assembly::backup::{
    self, BackupChunk, BackupError, ClusterIdReader, DirectoryBackup, Repository, RepositoryError,
    RepositoryKey, Target, Verification, parse_chunks,
};
use node_assembly::socket::{BackupKeys, BackupKeysRequest, ChunksRequest, PinRequest, endpoints};
use node_base::Duration;
use node_base::crypto::{KeyFingerprint, SecretKey};
use node_os::RealWorld;
use node_world::{Instant, World};
use serde_json::json;

use crate::cluster::runtime;
use crate::failure::{Exit, Failure, warn};
use crate::input::path_parser;
use crate::output::{count, print_json, print_line, size};
use crate::progress::Progress;
use crate::runtime::block_on;
use crate::socket::AdminClient;

#[derive(Debug, Args)]
pub(crate) struct BackupArgs {
    /// Backup directory; chunks that it already holds are not copied again
    #[arg(long, value_name = "DIR", value_parser = path_parser())]
    to: PathBuf,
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

const PIN_SECONDS: u32 = 3_600;
const PIN_RENEWAL_INTERVAL: Duration = Duration::from_secs(300);
/// Limits of one request for chunks.
const CHUNKS_MAX: usize = 500;
const BYTES_MAX: u64 = 8 << 20;
const RETRIES_MAX: u32 = 30;
const RETRY_DELAY: Duration = Duration::from_secs(1);

fn repository_failure(error: &RepositoryError) -> Failure {
    let exit = match error {
        RepositoryError::Invalid { .. } | RepositoryError::NoKey { .. } => Exit::Usage,
        RepositoryError::Denied { .. } | RepositoryError::WrongKey { .. } => Exit::NotAllowed,
        RepositoryError::NoBucket { .. }
        | RepositoryError::Empty { .. }
        | RepositoryError::Unknown { .. } => Exit::NotFound,
        RepositoryError::NotEmpty { .. } | RepositoryError::OtherOwner { .. } => Exit::Conflict,
        RepositoryError::Unreachable { .. } | RepositoryError::Superseded { .. } => {
            Exit::Unavailable
        }
        _ => Exit::Failed,
    };
    let failure = Failure::new(exit, error.to_string());
    match error {
        RepositoryError::NoKey { .. } => failure.hint(
            "give the key with --recovery-key-file; if the cluster was not encrypted and `backup \
             --to` wrote the directory, put its file backup.key back",
        ),
        _ => failure,
    }
}

pub(crate) fn backup_failure(error: &BackupError) -> Failure {
    let exit = match error {
        BackupError::Repository(error) => return repository_failure(error),
        BackupError::InUse { .. } => Exit::Unavailable,
        BackupError::NotOurs { .. }
        | BackupError::OtherCluster { .. }
        | BackupError::NoStoredKey { .. } => Exit::Conflict,
        BackupError::None { .. } | BackupError::Unknown { .. } => Exit::NotFound,
        BackupError::Disk { .. }
        | BackupError::Damaged { .. }
        | BackupError::Newer { .. }
        | BackupError::BadResponse
        | BackupError::Tables(_) => Exit::Failed,
    };
    Failure::because("cannot use the backup directory", error).exit(exit)
}

pub(crate) fn run(args: &BackupArgs) -> Result<(), Failure> {
    crate::ownership::in_backup_dir(&args.to, args.admin.data_dir(), || back_up(args))
}

fn back_up(args: &BackupArgs) -> Result<(), Failure> {
    if args.to.starts_with("s3:") {
        return Err(Failure::new(Exit::Usage, "--to takes a directory")
            .hint("back up to a bucket with `scaidrived backup schedule`"));
    }
    crate::mounts::require_mounted(&args.to)?;
    let runtime = runtime()?;
    block_on(&runtime, async {
        let world = RealWorld::client(runtime.handle());
        let started = world.now();
        let mut session = BackupSession { args, world: world.clone(), pin: None, renewed: started };
        let result = match session.keys(&[]).await? {
            // `--keep` would remove the backups that the schedule retains.
            Some(BackupKeys { scheduled_location: Some(location), .. })
                if is_same_directory(Path::new(&location), &args.to) =>
            {
                Err(Failure::new(Exit::Conflict, format!("{location} holds the scheduled backups"))
                    .hint("use `scaidrived backup run`, or choose another directory"))
            }
            keys => Box::pin(session.run(keys.is_some())).await,
        };
        session.release_pin().await;
        let report = result?;
        crate::mounts::remember(&args.to);
        print_report(args, &report, world.now().since(started).as_secs_f64())?;
        if report.number == 1 {
            warn(&format!(
                "there was no backup in {} before; if you expected one, check that its drive is \
                 mounted",
                args.to.display()
            ));
        }
        if report.last_copies_kept > 0 {
            let old = count(report.last_copies_kept, "expired backup");
            warn(&format!("kept {old} with the last copy of content that other backups need"));
        }
        if report.unencrypted_kept > 0 {
            let old = count(report.unencrypted_kept, "unencrypted backup");
            warn(&format!("the directory still holds {old}; --keep 1 removes all earlier backups"));
        }
        if report.lost_chunks == 0 {
            // The backup itself is complete even if the node cannot record it.
            if let Err(failure) = args.admin.call_async(endpoints::BACKUP_DONE, &()).await {
                warn(&format!("cannot record the backup's time: {}", failure.message()));
            }
            return Ok(());
        }
        let message = format!(
            "the backup lacks {} that the cluster has lost",
            count(report.lost_chunks, "chunk")
        );
        Err(Failure::new(Exit::Incomplete, message).hint(
            "everything else is backed up; `scaidrived lost-files` lists the files. Bring back any \
             missing nodes and drives, or run `scaidrived backup repair`",
        ))
    })
}

fn is_same_directory(a: &Path, b: &Path) -> bool {
    a.canonicalize().is_ok_and(|a| b.canonicalize().is_ok_and(|b| a == b))
}

fn print_report(args: &BackupArgs, report: &backup::Report, seconds: f64) -> Result<(), Failure> {
    if args.admin.json {
        return print_json(&json!({
            "backup": report.number,
            "tables_bytes": report.tables_bytes,
            "chunks": report.chunks,
            "bytes": report.chunk_bytes,
            "copied_chunks": report.copied_chunks,
            "copied_bytes": report.copied_bytes,
            "damaged_chunks": report.damaged_chunks,
            "lost_chunks": report.lost_chunks,
            "kept": report.kept,
            "last_copies_kept": report.last_copies_kept,
            "removed": report.removed,
            "seconds": seconds,
        }));
    }
    let (number, folder) = (report.number, args.to.display());
    print_line(&format!("Wrote backup {number} to {folder} in {seconds:.1} s."))?;
    let chunks = |number, bytes| format!("{} ({})", count(number, "chunk"), size(bytes));
    let (all, metadata) = (chunks(report.chunks, report.chunk_bytes), size(report.tables_bytes));
    print_line(&format!("  Contents  {all}, {metadata} of metadata"))?;
    print_line(&format!("  Copied    {}", chunks(report.copied_chunks, report.copied_bytes)))?;
    if report.damaged_chunks > 0 {
        let corrupt = count(report.damaged_chunks, "chunk");
        print_line(&format!("  Corrupt   {corrupt} of earlier backups; check the backup drive"))?;
    }
    print_line(&format!("  Backups   {} kept, {} removed", report.kept, report.removed))
}

struct BackupSession<'a> {
    args: &'a BackupArgs,
    world: World,
    pin: Option<u64>,
    renewed: Instant,
}

impl BackupSession<'_> {
    /// Returns `None` if the cluster is not encrypted.
    async fn keys(&self, fingerprints: &[KeyFingerprint]) -> Result<Option<BackupKeys>, Failure> {
        let body = BackupKeysRequest { fingerprints: fingerprints.to_vec() };
        match self.args.admin.call_async(endpoints::BACKUP_KEYS, &body).await {
            // The node runs a release without encryption.
            Err(failure) if failure.is_not_found() => Ok(None),
            keys => keys,
        }
    }

    /// Returns the cluster's id, and its keys for the directory.
    async fn repository_keys(&self) -> Result<(u128, Vec<RepositoryKey>), Failure> {
        let (failed, path) = (|error| backup_failure(&error), &self.args.to);
        let used = Repository::fingerprints(&Target::directory(&self.world, path)).await;
        let keys = self.keys(&used.map_err(|error| repository_failure(&error))?).await?;
        let BackupKeys { cluster, keys, .. } =
            keys.ok_or_else(|| failed(BackupError::BadResponse))?;
        let key = |(fingerprint, bytes)| RepositoryKey {
            fingerprint,
            secret: SecretKey::from_bytes(bytes),
        };
        Ok((cluster, keys.into_iter().map(key).collect()))
    }

    /// If the cluster's root encryption key was replaced meanwhile, lets the new one open it too.
    async fn store_keys(&self) -> Result<(), Failure> {
        let (failed, (_, keys)) =
            (|error| repository_failure(&error), self.repository_keys().await?);
        let target = Target::directory(&self.world, &self.args.to);
        Repository::open(target, keys).await.map_err(failed)?.store_keys().await.map_err(failed)
    }

    async fn cluster_id(&self) -> Result<u128, Failure> {
        match self.args.admin.call_async(endpoints::BACKUP_CLUSTER_ID, &()).await {
            Err(failure) if failure.is_not_found() => self.cluster_id_from_tables().await,
            id => id,
        }
    }

    /// Downloads the metadata snapshot as far as the cluster id, which follows the rows of all
    /// files. Releases up to 0.5.0 offer no other way.
    async fn cluster_id_from_tables(&self) -> Result<u128, Failure> {
        let (mut reader, mut id) = (ClusterIdReader::default(), None);
        let no_id = || backup_failure(&BackupError::Tables("it has no cluster id".to_owned()));
        let mut take = |bytes: &[u8]| {
            id = reader.feed(bytes).map_err(|error| backup_failure(&error))?;
            // Only an error ends the download early.
            id.map_or(Ok(()), |_| Err(Failure::new(Exit::Failed, "the download was cancelled")))
        };
        let result = self.args.admin.stream(endpoints::BACKUP_TABLES, &(), &mut take).await;
        id.ok_or_else(|| result.err().unwrap_or_else(no_id))
    }

    async fn run(&mut self, is_encrypted: bool) -> Result<backup::Report, Failure> {
        let (failed, path) = (|error| backup_failure(&error), &self.args.to);
        let (cluster, keys) = if is_encrypted {
            self.repository_keys().await?
        } else {
            (self.cluster_id().await?, Vec::new())
        };
        let reread = if self.args.repair { Verification::Full } else { Verification::Rolling };
        let omitted = match self.args.admin.call_async(endpoints::BACKUP_OMITTED_KEYS, &()).await {
            // The node runs an older release.
            Err(failure) if failure.is_not_found() => None,
            omitted => omitted?.filter(|_| !is_encrypted),
        };
        let begin = DirectoryBackup::begin_with(&self.world, path, cluster, keys, reread);
        let mut backup = begin.await.map_err(failed)?;
        if let Some(omitted) = omitted {
            let result = backup.writer.omit_access_keys(omitted.cluster_key.as_ref());
            result.map_err(|error| repository_failure(&error))?;
        }
        if let Err(failure) = self.copy(&mut backup).await {
            backup.writer.abort().await;
            return Err(failure);
        }
        let report = backup.finish(self.args.keep).await.map_err(failed)?;
        if is_encrypted && let Err(failure) = self.store_keys().await {
            let reason = failure.message();
            warn(&format!("the backup needs the recovery key with which it began: {reason}"));
        }
        Ok(report)
    }

    async fn copy(&mut self, backup: &mut DirectoryBackup) -> Result<(), Failure> {
        let failed = |error| backup_failure(&error);
        self.set_pin(PIN_SECONDS).await?;
        let (sender, mut receiver) = tokio::sync::mpsc::channel(1);
        let download = self.args.admin.download(endpoints::BACKUP_TABLES, sender);
        let store = async {
            while let Some(bytes) = receiver.recv().await {
                self.renew_pin_if_due().await?;
                backup.add_table_bytes(Some(&bytes)).await.map_err(failed)?;
            }
            Ok(())
        };
        futures_util::future::try_join(download, store).await?;
        backup.add_table_bytes(None).await.map_err(failed)?;
        let mut progress =
            Progress::new(&self.world, "backed up", backup.writer.info().chunk_bytes);
        let started = self.world.now();
        while let Some(wanted) = backup.next_chunks().await.map_err(failed)? {
            self.renew_pin_if_due().await?;
            let mut chunks = Vec::new();
            while chunks.len() < wanted.len() {
                let response = self.fetch(&next_group(&wanted[chunks.len()..])).await?;
                let received = parse_chunks(response).map_err(failed)?;
                chunks.extend(received);
            }
            backup.add_chunks(&wanted, chunks).await.map_err(failed)?;
            progress.show(backup.writer.info().done_bytes);
            self.throttle(started, backup.writer.info().copied_bytes).await;
        }
        progress.end();
        Ok(())
    }

    /// Creates or renews the pin. Zero seconds release it.
    async fn set_pin(&mut self, seconds: u32) -> Result<(), Failure> {
        let body = PinRequest { hold: self.pin, seconds };
        let pinned = self.args.admin.call_async(endpoints::BACKUP_PIN, &body).await?;
        self.pin = Some(pinned.hold);
        self.renewed = self.world.now();
        Ok(())
    }

    async fn renew_pin_if_due(&mut self) -> Result<(), Failure> {
        if self.world.now().since(self.renewed) < PIN_RENEWAL_INTERVAL {
            return Ok(());
        }
        let mut tries = RETRIES_MAX;
        loop {
            match self.set_pin(PIN_SECONDS).await {
                Err(failure) if failure.is_retryable() && tries > 0 => tries -= 1,
                pinned => {
                    return pinned.map_err(|failure| {
                        failure.hint("run the backup again; it continues where it stopped")
                    });
                }
            }
            self.world.sleep(RETRY_DELAY).await;
        }
    }

    /// Ignores errors, because the pin also expires on its own.
    async fn release_pin(&mut self) {
        if self.pin.is_some() {
            let _ = self.set_pin(0).await;
        }
    }

    /// Returns the node's response, which may cover only a prefix of `group`.
    async fn fetch(&self, group: &[BackupChunk]) -> Result<Bytes, Failure> {
        let Some(first) = group.first() else { return Ok(Bytes::new()) };
        let hashes: Vec<String> = group.iter().map(|chunk| chunk.hash.to_string()).collect();
        let body = ChunksRequest { tenant: first.tenant.to_string(), hashes };
        let mut tries = RETRIES_MAX;
        loop {
            let mut response = Vec::new();
            let mut take = |bytes: &[u8]| {
                response.extend_from_slice(bytes);
                Ok(())
            };
            let admin = &self.args.admin;
            match admin.stream(endpoints::BACKUP_CHUNKS, &body, &mut take).await {
                Ok(()) => return Ok(Bytes::from(response)),
                Err(failure) if failure.is_retryable() && tries > 0 => tries -= 1,
                Err(failure) => return Err(failure),
            }
            self.world.sleep(RETRY_DELAY).await;
        }
    }

    async fn throttle(&self, started: Instant, copied: u64) {
        let Some(rate) = self.args.rate else { return };
        let due =
            Duration::from_millis(copied.saturating_mul(1_000) / rate.saturating_mul(1 << 20));
        let elapsed = self.world.now().since(started);
        self.world.sleep(due.saturating_sub(elapsed)).await;
    }
}

/// Returns the next chunks that belong to one tenant and fit one request.
fn next_group(wanted: &[BackupChunk]) -> Vec<BackupChunk> {
    let tenant = wanted.first().map(|chunk| chunk.tenant);
    let mut bytes = 0;
    let fits = |chunk: &&BackupChunk| {
        let fits = Some(chunk.tenant) == tenant && bytes < BYTES_MAX;
        bytes += u64::from(chunk.size);
        fits
    };
    wanted.iter().take(CHUNKS_MAX).take_while(fits).copied().collect()
}
