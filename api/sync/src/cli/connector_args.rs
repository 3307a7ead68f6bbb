//! The arguments of `scaidrive connector`.

use clap::{Args, Subcommand};

#[derive(Debug, Args)]
pub(crate) struct ConnectorName {
    /// Name or id, from `scaidrive connector list`
    pub(crate) connector: String,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ConnectorCommand {
    /// List connectors with their status and the cause of any failure
    #[command(after_help = "Example:\n  scaidrive connector list")]
    List,
    /// List what a run would delete, copy, skip and leave unmapped, and change nothing
    #[command(after_help = "Example:\n  scaidrive connector dry-run Finance")]
    DryRun(ConnectorName),
    /// Start a run, and wait for its result
    #[command(after_help = "Example:\n  scaidrive connector sync Finance")]
    Sync(ConnectorName),
    /// List the latest runs, or show one of them
    #[command(after_help = "Example:\n  scaidrive connector runs Finance")]
    Runs {
        #[command(flatten)]
        name: ConnectorName,
        /// Id of the run to show
        run: Option<String>,
    },
    /// Carry out the held deletions, which a dry run lists
    #[command(after_help = "Example:
  scaidrive connector confirm-deletions Finance --run job_01MAJTHNB9BHY7F74PFE6EVBZH")]
    ConfirmDeletions {
        #[command(flatten)]
        name: ConnectorName,
        /// Run or dry run that you reviewed; if other files are held by now, none is deleted
        #[arg(long, value_name = "ID", required_unless_present = "files")]
        run: Option<String>,
        /// Instead of --run: the first run since the last decision that held this many files
        #[arg(long, value_name = "COUNT", conflicts_with = "run")]
        files: Option<u64>,
    },
    /// Restore the files of held deletions from the trash, or copy them back
    #[command(after_help = "Example:\n  scaidrive connector reject-deletions Finance")]
    RejectDeletions(ConnectorName),
    /// List the items that are not copied to the source, because they could gain readers there
    #[command(after_help = "Example:\n  scaidrive connector kept-back Finance")]
    KeptBack(ConnectorName),
    /// Publish items that are kept back with their folder's permissions, and wait for the run
    #[command(after_help = "Example:\n  scaidrive connector release Finance /Sales/report.docx")]
    Release {
        #[command(flatten)]
        name: ConnectorName,
        /// Paths or ids, from `scaidrive connector kept-back`
        #[arg(value_name = "ITEM", required = true)]
        items: Vec<String>,
    },
    /// Cancel the current run, and stop automatic runs
    #[command(after_help = "Example:\n  scaidrive connector pause Finance")]
    Pause(ConnectorName),
    /// Start automatic runs again
    #[command(after_help = "Example:\n  scaidrive connector resume Finance")]
    Resume(ConnectorName),
    /// List the folders whose imported permissions are no longer refreshed
    #[command(after_help = "Example:\n  scaidrive connector former-targets")]
    FormerTargets {
        /// Accept this folder's permissions as they are, and stop reporting it
        #[arg(long, value_name = "ID")]
        keep: Option<String>,
    },
}
