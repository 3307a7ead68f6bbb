//! The arguments of `sharing`.

use api_types::Time;
use clap::{Args, Subcommand, ValueEnum};

use crate::cli::acl_args::Switch;
use crate::cli::args::RoleArgument;

#[derive(Debug, Subcommand)]
pub(crate) enum SharingCommand {
    /// Share a file, folder or share with users, groups and e-mail addresses
    #[command(after_help = "\
Examples:
  scaidrive sharing add Team:/reports bob@example.com Finance --role contributor
  scaidrive sharing add Team:/offer.pdf eve@example.net --until 2027-06-30 --message 'Our offer'

An address without an account gets a guest account.")]
    Add(NewGrants),
    /// List whom a file, folder or share is shared with
    #[command(after_help = "Example:\n  scaidrive sharing list Team:/reports")]
    List {
        /// Share, folder or file
        #[arg(value_name = "SHARE[:/PATH]")]
        place: String,
        /// List the grants on the files and folders in it too
        #[arg(long)]
        all: bool,
    },
    /// Change the role, end date or history setting of a user or group
    #[command(after_help = "\
Example:
  scaidrive sharing change Team:/reports bob@example.com --role reader --no-end")]
    Change(GrantChange),
    /// Stop sharing with a user or group
    #[command(after_help = "Example:\n  scaidrive sharing remove Team:/reports bob@example.com")]
    Remove {
        /// Share, folder or file
        #[arg(value_name = "SHARE[:/PATH]")]
        place: String,
        /// E-mail address, full name or id of a user or group
        #[arg(value_name = "WHO")]
        who: String,
        /// Remove their grants on the files and folders in it too
        #[arg(long)]
        all: bool,
    },
    /// Give up your own access to something that was shared with you
    #[command(after_help = "Example:\n  scaidrive sharing leave 'Shared with me:/reports'")]
    Leave {
        /// Share, folder or file
        #[arg(value_name = "SHARE[:/PATH]")]
        place: String,
    },
    /// Give something that was shared with you a name that only you see
    #[command(after_help = "Example:\n  scaidrive sharing rename 'Shared with me:/Invoices' Acme")]
    Rename {
        /// Folder or file directly in 'Shared with me:'
        #[arg(value_name = "ITEM")]
        place: String,
        /// The new name; omit it to return to the original
        name: Option<String>,
    },
    /// Set whether a share's contributors can share and create links
    #[command(after_help = "Example:\n  scaidrive sharing contributors Team on")]
    Contributors {
        /// Name or id of the share
        #[arg(value_name = "SHARE")]
        share: String,
        /// Whether they can
        #[arg(value_enum)]
        state: Switch,
        /// Whether members can create links to their own files in any case
        #[arg(long, value_enum, value_name = "STATE")]
        own_file_links: Option<Switch>,
    },
    /// Ask for access to a file, folder or share
    #[command(after_help = "\
Examples:
  scaidrive sharing request fld_01MAJTHNB9BHY7F74PFE6EVBZH --message 'For the audit'
  scaidrive sharing request Team:/reports --edit")]
    Request {
        /// Id, address in the web app, or a path that you can already read
        #[arg(value_name = "ITEM")]
        item: String,
        /// Ask to be a contributor instead of a reader
        #[arg(long)]
        edit: bool,
        /// Why you need access
        #[arg(long, value_name = "TEXT")]
        message: Option<String>,
    },
    /// List the requests for access that you can answer
    #[command(after_help = "Example:\n  scaidrive sharing requests")]
    Requests,
    /// Approve a request for access
    #[command(after_help = "Example:\n  scaidrive sharing approve Team:/reports bob@example.com")]
    Approve {
        #[command(flatten)]
        request: RequestArguments,
        /// Role to give [default: the requested one]
        #[arg(long, value_enum)]
        role: Option<RoleArgument>,
        /// Last day of access in UTC, or the time at which it ends
        #[arg(long, value_name = "DATE", value_parser = end)]
        until: Option<Time>,
    },
    /// Decline a request for access
    #[command(after_help = "Example:\n  scaidrive sharing decline Team:/reports bob@example.com")]
    Decline(RequestArguments),
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum GrantRoleArgument {
    Reader,
    Contributor,
    Admin,
    Editor,
    Uploader,
}

#[derive(Debug, Args)]
pub(crate) struct NewGrants {
    /// Share, folder or file
    #[arg(value_name = "SHARE[:/PATH]")]
    pub(crate) place: String,
    /// E-mail addresses, or full names or ids of users and groups
    #[arg(value_name = "WHO", required = true)]
    pub(crate) who: Vec<String>,
    /// A reader reads files, a contributor also changes them, and an admin also manages access.
    /// An editor cannot delete or move. An uploader adds files and sees none
    #[arg(long, value_enum, default_value = "reader")]
    pub(crate) role: GrantRoleArgument,
    /// Text for the recipients' notice
    #[arg(long, value_name = "TEXT")]
    pub(crate) message: Option<String>,
    /// Last day of access in UTC, or the time at which it ends [default: the present end, if any]
    #[arg(long, value_name = "DATE", value_parser = end)]
    pub(crate) until: Option<Time>,
    /// Let guests see earlier versions, comments and deleted items
    #[arg(long)]
    pub(crate) include_history: bool,
}

#[derive(Debug, Args)]
pub(crate) struct GrantChange {
    /// Share, folder or file
    #[arg(value_name = "SHARE[:/PATH]")]
    pub(crate) place: String,
    /// E-mail address, full name or id of a user or group
    #[arg(value_name = "WHO")]
    pub(crate) who: String,
    /// New role
    #[arg(long, value_enum)]
    #[arg(required_unless_present_any = ["until", "no_end", "include_history", "no_history"])]
    pub(crate) role: Option<GrantRoleArgument>,
    /// Last day of access in UTC, or the time at which it ends
    #[arg(long, value_name = "DATE", value_parser = end)]
    pub(crate) until: Option<Time>,
    /// Remove the end date
    #[arg(long, conflicts_with = "until")]
    pub(crate) no_end: bool,
    /// Let guests see earlier versions, comments and deleted items
    #[arg(long)]
    pub(crate) include_history: bool,
    /// Hide earlier versions, comments and deleted items from guests
    #[arg(long, conflicts_with = "include_history")]
    pub(crate) no_history: bool,
}

#[derive(Debug, Args)]
pub(crate) struct RequestArguments {
    /// Path or id of the item, from `scaidrive sharing requests`
    #[arg(value_name = "ITEM")]
    pub(crate) item: String,
    /// E-mail address, full name or id of the user who asked
    #[arg(value_name = "WHO")]
    pub(crate) who: String,
}

fn end(text: &str) -> Result<Time, String> {
    let text = text.trim();
    let parsed = text.parse().or_else(|_| format!("{text}T23:59:59Z").parse());
    parsed.map(Time).map_err(|_| "expected 2027-06-30 or 2027-06-30T17:00:00+02:00".to_owned())
}
