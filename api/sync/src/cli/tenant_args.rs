//! The arguments of `tenant`.

use clap::{Args, Subcommand};

#[derive(Debug, Args)]
pub(crate) struct TenantArguments {
    #[command(subcommand)]
    pub(crate) command: TenantCommand,
    /// A partner other than your own (super administrators)
    #[arg(long, global = true, value_name = "ID")]
    pub(crate) partner: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum TenantCommand {
    /// List the partner's tenants
    #[command(after_help = "Example:\n  scaidrive tenant list")]
    List,
    /// Create a tenant unless the partner has it, and print its id
    #[command(after_help = "Example:\n  scaidrive tenant create blue")]
    Create {
        /// A name that is unique in the cluster
        name: String,
        /// The name that users see
        #[arg(long, value_name = "NAME")]
        display_name: Option<String>,
    },
    /// Add an administrator to a new or locked-out tenant, or give one a new password
    #[command(after_help = "Example:\n  scaidrive tenant add-admin blue boss@blue.example")]
    AddAdmin {
        /// The tenant's name or id
        tenant: String,
        /// The administrator's e-mail address
        email: String,
    },
    /// Create or replace an administrative API key of a new or locked-out tenant
    #[command(after_help = "Example:\n  scaidrive tenant create-key blue backend")]
    CreateKey {
        /// The tenant's name or id
        tenant: String,
        /// The name of the key and of its service account
        name: String,
    },
}
