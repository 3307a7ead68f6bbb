//! `scaidrived backup repair`, `find` and `extract`, which can read any directory or bucket.

mod extract;
mod find;
mod folder_writer;
mod repair;

use std::path::PathBuf;

use api_types::v1::backups::RecoveryKeyText;
use clap::{Args, Subcommand};
use node_assembly::backup::partial::selection_error;
use node_assembly::backup::{BackupError, Source};
use node_assembly::socket::InTarget;

use crate::backup::backup_failure;
use crate::backup_restore::explain;
use crate::backup_target::S3Args;
use crate::failure::{Exit, Failure};
use crate::input::path_parser;
use crate::key_file;

#[derive(Debug, Subcommand)]
pub(crate) enum FilesCommand {
    /// Repair all lost files in place, from any backup that has their content
    #[command(after_help = "\
Files keep their ids, versions and links. Without --from, the scheduled backups are used.
Exit code 8 means that some files are still lost; they are listed.

Examples:
  scaidrived backup repair
  scaidrived backup repair --from /mnt/backup")]
    Repair(Box<repair::RepairArgs>),
    /// Find a name or path in all backups, including their trash
    #[command(after_help = "\
Without --from, the running node searches the scheduled backups.
Exit code 8 means that the search is incomplete.

Examples:
  scaidrived backup find budget
  scaidrived backup find 'reports/*.xlsx' --from /mnt/backup")]
    Find(Box<find::FindArgs>),
    /// Write a backup out as plain folders and files, without a cluster
    #[command(mut_arg("from", |from| from.required(true)))]
    #[command(after_help = "\
Writes the current version of each file to DIR/TENANT/SHARE/PATH, readable only by you.
Exit code 8 means that some items were skipped; they are listed.

Example:
  scaidrived backup extract Finance /reports --from /mnt/backup --to files")]
    Extract(Box<extract::ExtractArgs>),
}

impl FilesCommand {
    pub(crate) fn run(&self) -> Result<(), Failure> {
        match self {
            Self::Repair(args) => repair::run(args),
            Self::Find(args) => find::run(args),
            Self::Extract(args) => extract::run(args),
        }
    }
}

#[derive(Debug, Args)]
pub(crate) struct SourceArgs {
    /// Backup directory, or s3://BUCKET/PREFIX
    #[arg(long, value_name = "LOCATION", value_parser = path_parser())]
    from: Option<PathBuf>,
    /// File with the recovery key, for encrypted backups
    #[arg(long, value_name = "FILE", value_parser = path_parser(), requires = "from")]
    recovery_key_file: Option<PathBuf>,
    #[command(flatten)]
    s3: S3Args,
}

impl SourceArgs {
    /// Addresses a request to the target of `--from`, which the node then reads.
    pub(crate) fn in_target<T>(&self, request: T) -> Result<Option<InTarget<T>>, Failure> {
        let Some(source) = self.source()? else { return Ok(None) };
        let target = match source.bucket {
            Some(bucket) => bucket,
            None => self.s3.target(&source.folder.to_string_lossy())?,
        };
        let recovery_key = source.recovery_key.map(|key| RecoveryKeyText(key.to_text()));
        Ok(Some(InTarget { target, recovery_key, request }))
    }

    /// Returns `None` without `--from`, which selects the scheduled backups.
    fn source(&self) -> Result<Option<Source>, Failure> {
        let Some(from) = &self.from else {
            if self.s3 != S3Args::default() {
                return Err(Failure::new(Exit::Usage, "S3 options need --from s3://BUCKET/PREFIX"));
            }
            return Ok(None);
        };
        let target = self.s3.target(&from.to_string_lossy())?;
        Ok(Some(Source {
            folder: from.clone(),
            bucket: target.endpoint.is_some().then_some(target),
            recovery_key: self.recovery_key_file.as_deref().map(key_file::read).transpose()?,
            ..Source::default()
        }))
    }
}

fn source_failure(error: BackupError) -> Failure {
    match selection_error(&error) {
        Some(message) => Failure::new(Exit::Usage, message).hint(
            "`backup find NAME --from LOCATION` shows where an item is; --tenant chooses a tenant",
        ),
        None => backup_failure(&error),
    }
}

fn node_failure(failure: Failure) -> Failure {
    explain(failure, "", "give the directory or bucket of the backups with --from")
}
