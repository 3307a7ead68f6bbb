//! The arguments of `import`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use crate::cli::commands::import_sources::{DirectoryArguments, RcloneArguments};

#[derive(Debug, Subcommand)]
pub(crate) enum ImportCommand {
    /// Print the PHP script that writes the manifest of a Nextcloud installation
    #[command(after_help = "\
Examples:
  scaidrive import exporter > nextcloud-export.php
  sudo -u www-data php nextcloud-export.php /var/www/nextcloud > company.jsonl")]
    Exporter,
    /// Write the manifest of a directory
    #[command(after_help = "\
Examples:
  scaidrive import directory /srv/files --map folders.csv --output files.jsonl
  scaidrive import directory /srv/sales --share Sales --output sales.jsonl")]
    Directory(DirectoryArguments),
    /// Write the manifest of an rclone remote, such as Dropbox, Google Drive or S3
    #[command(after_help = "\
Examples:
  scaidrive import rclone dropbox:Company --map folders.csv --output dropbox.jsonl
  scaidrive import rclone drive: --owner ann@example.com --output ann.jsonl")]
    Rclone(RcloneArguments),
    /// Import what a manifest describes; repeat it to carry later changes
    #[command(after_help = "\
Examples:
  scaidrive import run company.jsonl --dry-run
  scaidrive import run company.jsonl --report report
  scaidrive import run company.jsonl --welcome")]
    Run(RunArguments),
    /// Import an SMB share with its permissions; repeat it to carry later changes
    #[command(after_help = "\
Examples:
  scaidrive import file-server //files/company --user mover --password-stdin --dry-run < password
  scaidrive import file-server //files/company --user mover --homes homes --last")]
    FileServer(FileServerArguments),
    /// List the imports that a pass can continue
    #[command(after_help = "Example:\n  scaidrive import list")]
    List,
    /// Delete the journal of a finished import; what was imported stays
    #[command(after_help = "Example:\n  scaidrive import forget //files/company")]
    Forget {
        /// Name or id from `scaidrive import list`
        source: String,
    },
}

#[derive(Debug, Args)]
pub(crate) struct PassArguments {
    /// Show sizes and problems, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Folder for report.html and report.csv [default: in the client's state folder]
    #[arg(long, value_name = "DIR")]
    pub(crate) report: Option<PathBuf>,
    /// Carry the deletions that a pass holds back
    #[arg(long)]
    pub(crate) allow_deletions: bool,
    /// Import a second copy of a source whose journal is gone
    #[arg(long)]
    pub(crate) again: bool,
}

#[derive(Debug, Args)]
pub(crate) struct FileServerArguments {
    /// SMB share or folder, as //HOST/SHARE or //HOST/SHARE/FOLDER; it is not changed
    pub(crate) address: String,
    /// Account that may read all files and permissions, as NAME or DOMAIN\NAME
    #[arg(long, value_name = "NAME")]
    pub(crate) user: String,
    /// Read the account's password from standard input; the server keeps it for later passes
    #[arg(long)]
    pub(crate) password_stdin: bool,
    /// Name of the new share [default: the last part of the address]
    #[arg(long, value_name = "NAME")]
    pub(crate) share: Option<String>,
    /// Folder whose subfolders become personal shares in the last pass
    #[arg(long, value_name = "FOLDER")]
    pub(crate) homes: Option<String>,
    /// Leave behind what matches, such as /Archive or '*.tmp'; repeatable
    #[arg(long, value_name = "PATTERN")]
    pub(crate) exclude: Vec<String>,
    /// Drop this pattern, which an earlier pass has excluded; repeatable
    #[arg(long, value_name = "PATTERN")]
    pub(crate) include: Vec<String>,
    /// Table with the columns source and target, for accounts that the directory lacks
    #[arg(long, value_name = "FILE")]
    pub(crate) accounts: Option<PathBuf>,
    /// End the connection after this pass, if nothing needs attention
    #[arg(long, conflicts_with = "dry_run")]
    pub(crate) last: bool,
    #[command(flatten)]
    pub(crate) pass: PassArguments,
}

#[derive(Debug, Args)]
pub(crate) struct RunArguments {
    /// Manifest that an export wrote
    pub(crate) manifest: PathBuf,
    #[command(flatten)]
    pub(crate) pass: PassArguments,
    /// File for this pass's copy of the journal [default: in the client's state folder]
    #[arg(long, value_name = "FILE")]
    pub(crate) journal: Option<PathBuf>,
    /// Read the content from this directory instead of the one that the manifest names
    #[arg(long, value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,
    /// Send the imported users a welcome mail; without it, an import sends no mail
    #[arg(long)]
    pub(crate) welcome: bool,
}
