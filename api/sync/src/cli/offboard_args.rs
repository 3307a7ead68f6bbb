//! The arguments of `offboard`.

use clap::Args;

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
    /// Hand a key, webhook or other belonging to the successor instead of ending it; repeatable
    #[arg(long, value_name = "KIND:ID")]
    pub(crate) keep: Vec<String>,
    /// Show what would change, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Do not ask for confirmation
    #[arg(short, long)]
    pub(crate) yes: bool,
}
