//! The arguments of `offboard`, `merge-accounts` and `belongings`.

use clap::{Args, Subcommand};

#[derive(Debug, Args)]
pub(crate) struct OffboardArguments {
    /// User who leaves: e-mail address, name or id
    pub(crate) user: String,
    /// User who takes over
    #[arg(long, value_name = "USER")]
    pub(crate) to: String,
    /// Revoke the user's external links instead of handing them over
    #[arg(long)]
    pub(crate) revoke_links: bool,
    /// Hand a belonging, or all of a kind, to the successor instead of ending it; repeatable
    #[arg(long, value_name = "KIND[:ID]")]
    pub(crate) keep: Vec<String>,
    /// Remove the synced files from the user's devices when they next connect
    #[arg(long)]
    pub(crate) wipe: bool,
    /// Also wipe browsers and Nextcloud clients, which delete what they have not uploaded
    #[arg(long, requires = "wipe")]
    pub(crate) accept_data_loss: bool,
    /// Show what would change, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Do not ask for confirmation
    #[arg(short, long)]
    pub(crate) yes: bool,
}

#[derive(Debug, Args)]
pub(crate) struct MergeArguments {
    /// Account that ends: e-mail address, name or id
    pub(crate) user: String,
    /// Account that remains
    #[arg(long, value_name = "USER")]
    pub(crate) into: String,
    /// Show what would change, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Do not ask for confirmation
    #[arg(short, long)]
    pub(crate) yes: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum BelongingCommand {
    /// List what needs a decision, and who awaits off-boarding
    #[command(after_help = "Example:\n  scaidrive belongings list")]
    List,
    /// Resume belongings under your responsibility; their creator may still know their secrets
    #[command(after_help = "Example:\n  scaidrive belongings adopt sink connector")]
    Adopt {
        /// A listed belonging, or all of a kind
        #[arg(required = true, value_name = "KIND[:ID]")]
        belongings: Vec<String>,
    },
    /// Revoke credentials, links and invitations, or disable integrations
    #[command(after_help = "Example:\n  scaidrive belongings end api_key")]
    End {
        /// A listed belonging, or all of a kind
        #[arg(required = true, value_name = "KIND[:ID]")]
        belongings: Vec<String>,
        /// Do not ask for confirmation
        #[arg(short, long)]
        yes: bool,
    },
}
