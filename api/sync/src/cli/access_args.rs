//! The arguments of `access`.

use clap::{Args, Subcommand};

use crate::cli::acl_args::{NewEntry, Switch};
use crate::cli::args::RoleArgument;

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  scaidrive access item Team:/reports
  scaidrive access user bob@example.com --csv > bob.csv
  scaidrive access preview move Team:/hr/plans Team:/public")]
pub(crate) struct AccessArguments {
    #[command(subcommand)]
    pub(crate) command: AccessCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum AccessCommand {
    /// List the users and links that can reach a file, folder or share, and why
    #[command(after_help = "Example:\n  scaidrive access item Team:/reports --csv > reports.csv")]
    Item {
        /// Share, folder or file
        #[arg(value_name = "SHARE[:/PATH]")]
        place: String,
        /// Write the report as CSV
        #[arg(long)]
        csv: bool,
    },
    /// List the places where a user's access starts, changes or ends
    #[command(after_help = "Example:\n  scaidrive access user bob@example.com")]
    User {
        /// E-mail address, full name or id of a user; needs an administrator [default: you]
        who: Option<String>,
        /// Write the report as CSV
        #[arg(long)]
        csv: bool,
    },
    /// Show who would gain or lose access through a change, without making it
    #[command(after_help = "Example:\n  scaidrive access preview inherit Team:/hr off")]
    Preview {
        #[command(subcommand)]
        change: PreviewCommand,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum PreviewCommand {
    /// Preview scaidrive acl set
    #[command(after_help = "Example:\n  scaidrive access preview set Team:/reports everyone read")]
    Set(NewEntry),
    /// Preview scaidrive acl remove
    #[command(after_help = "Example:\n  scaidrive access preview remove Team:/reports Sales")]
    Remove {
        /// Share, folder or file
        #[arg(value_name = "SHARE[:/PATH]")]
        place: String,
        /// E-mail address, full name or id of a user or group; or everyone, or creator-owner
        who: String,
        /// Remove only allow entries
        #[arg(long, conflicts_with = "deny")]
        allow: bool,
        /// Remove only deny entries
        #[arg(long)]
        deny: bool,
    },
    /// Preview scaidrive acl inherit
    #[command(after_help = "Example:\n  scaidrive access preview inherit Team:/hr off")]
    Inherit {
        /// Folder or file
        #[arg(value_name = "SHARE:/PATH")]
        place: String,
        /// Whether the parent folder's entries apply
        #[arg(value_enum)]
        state: Switch,
        /// With off: copy the inherited entries
        #[arg(long)]
        copy: bool,
    },
    /// Preview adding a member to a share, changing its role, or removing it
    #[command(after_help = "\
Examples:
  scaidrive access preview member Team Sales --role reader
  scaidrive access preview member Team bob@example.com --remove")]
    Member {
        /// Name or id of the share
        share: String,
        /// E-mail address, full name or id of a user or group
        who: String,
        /// The new role
        #[arg(long, value_enum, required_unless_present = "remove")]
        role: Option<RoleArgument>,
        /// Remove the member
        #[arg(long, conflicts_with = "role")]
        remove: bool,
    },
    /// Preview moving a file or folder into another folder
    #[command(after_help = "Example:\n  scaidrive access preview move Team:/hr/plans Team:/public")]
    Move {
        /// Folder or file
        #[arg(value_name = "SHARE:/PATH")]
        from: String,
        /// The folder or share to move it into
        #[arg(value_name = "SHARE[:/FOLDER]")]
        into: String,
    },
}
