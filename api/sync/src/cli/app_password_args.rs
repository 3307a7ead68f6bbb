//! The arguments of `app-password`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub(crate) enum AppPasswordCommand {
    /// Create an app password and print it
    #[command(
        after_help = "Examples:\n  scaidrive app-password create backup --read-only --days 90\n  \
                      scaidrive app-password create scanner --folder Team:/Scans"
    )]
    Create {
        /// The device or program that will use it
        name: String,
        /// Allow only reading
        #[arg(long)]
        read_only: bool,
        /// Allow access only to this share, folder or file
        #[arg(long, value_name = "SHARE:/PATH")]
        folder: Option<String>,
        /// Expire after this many days
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=36_500))]
        days: Option<u32>,
    },
    /// List your app passwords and when they were last used
    #[command(after_help = "Example:\n  scaidrive app-password list")]
    List,
    /// Revoke an app password
    #[command(after_help = "Example:\n  scaidrive app-password revoke backup")]
    Revoke {
        /// Its name or id
        name: String,
    },
}
