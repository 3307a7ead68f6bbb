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
}

#[derive(Debug, Args)]
pub(crate) struct RunArguments {
    /// Manifest that an export wrote
    pub(crate) manifest: PathBuf,
    /// Show sizes and problems, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Folder for report.html and report.csv [default: beside the journal]
    #[arg(long, value_name = "DIR")]
    pub(crate) report: Option<PathBuf>,
    /// File that records what was imported [default: in the client's state folder]
    #[arg(long, value_name = "FILE")]
    pub(crate) journal: Option<PathBuf>,
    /// Read the content from this directory instead of the one that the manifest names
    #[arg(long, value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,
    /// Send the imported users a welcome mail; without it, an import sends no mail
    #[arg(long)]
    pub(crate) welcome: bool,
    /// Carry deletions although the export could not read a folder
    #[arg(long)]
    pub(crate) allow_deletions: bool,
}
