//! The arguments of `devices` and `sign-in-policy`.

use clap::{Args, Subcommand};

#[derive(Debug, Args)]
pub(crate) struct DevicesArguments {
    #[command(subcommand)]
    pub(crate) command: Option<DeviceCommand>,
    /// Another user's devices: e-mail address, name or id (administrators)
    #[arg(long, global = true, value_name = "USER")]
    pub(crate) user: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DeviceCommand {
    /// List the browsers, sync clients and app passwords that are signed in
    #[command(after_help = "Example:\n  scaidrive devices list --user ann@example.com")]
    List,
    /// Show a device, with the report of its wipe
    #[command(after_help = "Example:\n  scaidrive devices show laptop")]
    Show {
        /// Its name or id
        device: String,
    },
    /// End a device's access; its files stay, and a Nextcloud desktop client cannot be wiped later
    #[command(after_help = "Example:\n  scaidrive devices revoke laptop")]
    Revoke {
        /// Its name or id
        device: String,
    },
    /// End a device's access, and remove its synced files when it next connects
    #[command(after_help = "Example:\n  scaidrive devices wipe laptop --user ann@example.com")]
    Wipe {
        /// Its name or id
        device: String,
        /// Wipe a browser or Nextcloud client, which also deletes what it has not uploaded
        #[arg(long)]
        accept_data_loss: bool,
        /// Do not ask for confirmation
        #[arg(short, long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct SignInPolicyArguments {
    /// Whether only administrators may sign in with a password
    #[arg(long, value_name = "BOOL")]
    pub(crate) require_single_sign_on: Option<bool>,
    /// Whether signing out leaves the session at the tenant's identity provider open
    #[arg(long, value_name = "BOOL")]
    pub(crate) local_sign_out: Option<bool>,
    /// Another tenant than your own
    #[arg(long, value_name = "ID")]
    pub(crate) tenant: Option<String>,
    /// Do not ask before locking out unlinked accounts
    #[arg(short, long)]
    pub(crate) yes: bool,
}
