//! The arguments of `sync` and `conflicts`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

#[derive(Debug, Args)]
pub(crate) struct SyncArguments {
    /// The folder here; it has to be there
    #[arg(value_name = "DIR", value_parser = crate::cli::input::local_path())]
    pub(crate) folder: PathBuf,
    /// Share, or folder in a share, to sync with
    #[arg(value_name = "SHARE[:/PATH]")]
    pub(crate) place: String,
    /// Once, and no more; without it changes are taken over as they come, until Ctrl-C
    #[arg(long)]
    pub(crate) once: bool,
    /// Leave alone what matches; a pattern without a slash matches at any depth
    #[arg(long, value_name = "GLOB")]
    pub(crate) exclude: Vec<String>,
    /// Keep only this folder in step; may be given more than once
    #[arg(long, value_name = "FOLDER")]
    pub(crate) select: Vec<String>,
    /// Deletions are meant, even where they leave a side with nothing
    #[arg(long, requires = "once")]
    pub(crate) accept_deletions: bool,
    /// Bring both sides together as if for the first time, and delete nothing
    #[arg(long, requires = "once")]
    pub(crate) merge: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ConflictCommand {
    /// Settle a conflict; whatever wins, the other content stays a version or a file
    #[command(after_help = "Example:\n  \
                            scaidrive conflicts resolve cfl_01MAJTHNB9BHY7F74PFE6EVBZH keep-both")]
    Resolve {
        /// Conflict id, from `scaidrive conflicts`
        #[arg(value_name = "ID")]
        id: String,
        /// Which side to keep
        #[arg(value_enum)]
        strategy: StrategyArgument,
    },
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum StrategyArgument {
    /// What the server has stays
    ServerWins,
    /// What was sent takes its place
    ClientWins,
    /// Whichever was changed later
    LastWriterWins,
    /// What was sent becomes a file of its own
    KeepBoth,
}
