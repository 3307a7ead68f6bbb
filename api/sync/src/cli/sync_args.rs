//! The arguments of `sync` and `conflicts`.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

#[derive(Debug, Args)]
pub(crate) struct SyncArguments {
    /// The local folder; it must exist
    #[arg(value_name = "DIR", value_parser = crate::cli::input::local_path())]
    pub(crate) folder: PathBuf,
    /// The share, a folder in it, or a folder or file that is shared with you
    #[arg(value_name = "SHARE[:/PATH]")]
    pub(crate) place: String,
    /// Sync once and exit; without it, keep watching for changes
    #[arg(long)]
    pub(crate) once: bool,
    /// Sync in the background, now and at every login; replaces an earlier setup for DIR
    #[arg(long, conflicts_with = "once")]
    pub(crate) install: bool,
    /// Undo --install for DIR; its files are kept
    #[arg(long, conflicts_with_all = ["once", "install"])]
    pub(crate) uninstall: bool,
    /// Do not sync matching paths; a pattern without a slash matches at any depth. Repeatable;
    /// replaces the patterns remembered for DIR
    #[arg(long, value_name = "GLOB")]
    pub(crate) exclude: Vec<String>,
    /// Sync only this folder, given relative to DIR. Repeatable; replaces the folders remembered
    /// for DIR
    #[arg(long, value_name = "FOLDER")]
    pub(crate) select: Vec<String>,
    /// Also sync editor, desktop and NFS leftovers such as .DS_Store and swap files; remembered
    /// for DIR
    #[arg(long)]
    pub(crate) no_default_excludes: bool,
    /// Forget the remembered --exclude, --select and --no-default-excludes
    #[arg(long)]
    pub(crate) reset_filters: bool,
    /// Upload the items that are kept on this device, at or below a path relative to DIR; . means
    /// all. Repeatable
    #[arg(long, value_name = "PATH", requires = "once")]
    pub(crate) upload: Vec<String>,
    /// Confirm that such items stay on this device. Repeatable
    #[arg(long, value_name = "PATH", requires = "once")]
    pub(crate) keep_local: Vec<String>,
    /// Confirm the local deletions that are on hold, and delete those files on the server
    #[arg(long, requires = "once")]
    pub(crate) accept_deletions: bool,
    /// Merge both sides as in a first sync: download what is missing and delete nothing
    #[arg(long, requires = "once")]
    pub(crate) merge: bool,
    /// What to do with a move that changes who can see an item, or who owns it [default: ask, but
    /// without a terminal your own moves are allowed]
    #[arg(long, value_enum, value_name = "ACTION")]
    pub(crate) moves: Option<MovesArgument>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum MovesArgument {
    /// Hold the item until a sync runs with allow or undo
    Ask,
    /// Move it on the server too
    Allow,
    /// Move it back
    Undo,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ConflictCommand {
    /// Resolve an open conflict; the losing content is kept as a version or a file
    #[command(after_help = "Example:\n  \
                            scaidrive conflicts resolve cfl_01MAJTHNB9BHY7F74PFE6EVBZH keep-both")]
    Resolve {
        /// The conflict's id, as listed by `scaidrive conflicts`
        #[arg(value_name = "ID")]
        id: String,
        /// Which side wins
        #[arg(value_enum)]
        strategy: StrategyArgument,
    },
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum StrategyArgument {
    /// Keep the server's version
    ServerWins,
    /// Replace it with the version that was sent
    ClientWins,
    /// Keep the version that was modified last
    LastWriterWins,
    /// Keep the version that was sent as a separate file
    KeepBoth,
}
