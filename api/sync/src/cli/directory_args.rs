//! The arguments of `directory`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub(crate) enum DirectoryCommand {
    /// Show the last sync, and the removals and relinks that wait for confirmation
    #[command(after_help = "Example:\n  scaidrive directory status")]
    Status,
    /// Sync now, and wait for the result
    #[command(after_help = "Example:\n  scaidrive directory sync --dry-run")]
    Sync {
        /// List each change without making it
        #[arg(long)]
        dry_run: bool,
    },
    /// Make the removals or relinks of a list that you have reviewed
    #[command(after_help = "Example:\n  scaidrive directory confirm LIST --except bob@example.com")]
    Confirm {
        /// The id of the list, from 'scaidrive directory status'
        list: String,
        /// Treat the entry with this address or group name as someone else (repeatable)
        #[arg(long, value_name = "NAME")]
        except: Vec<String>,
    },
    /// Disconnect the directory; users and groups stay
    #[command(after_help = "Example:\n  scaidrive directory disconnect")]
    Disconnect {
        /// Also forget which users and groups came from a directory
        #[arg(long)]
        forget: bool,
    },
}
