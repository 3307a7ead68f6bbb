//! The arguments of `acl`.

use clap::{Args, Subcommand, ValueEnum};

#[derive(Debug, Subcommand)]
pub(crate) enum AclCommand {
    /// List the permission entries of a file, folder or share, in evaluation order
    #[command(after_help = "\
Example:
  scaidrive acl list Team:/reports

For each permission, the first entry that names it and matches the user decides.")]
    List {
        /// Share, folder or file
        #[arg(value_name = "SHARE[:/PATH]")]
        place: String,
    },
    /// Allow or deny permissions for a user or group
    #[command(after_help = "\
Examples:
  scaidrive acl set Team:/reports bob@example.com read,write,create
  scaidrive acl set Team:/reports everyone delete --deny

An existing entry with the same user or group, type and --applies-to is replaced.")]
    Set {
        #[command(flatten)]
        entry: NewEntry,
        /// With --deny: keep the links on and in the item, which denying read would disable
        #[arg(long, requires = "deny")]
        keep_links: bool,
    },
    /// Remove the entries that a file, folder or share has for a user or group
    #[command(after_help = "Example:\n  scaidrive acl remove Team:/reports bob@example.com")]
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
    /// Show what a user can do with a file, folder or share, and why
    #[command(after_help = "Example:\n  scaidrive acl explain Team:/reports bob@example.com")]
    Explain {
        /// Share, folder or file
        #[arg(value_name = "SHARE[:/PATH]")]
        place: String,
        /// E-mail address, full name or id of a user [default: you]
        who: Option<String>,
    },
    /// List the items of a share that got the restrictions of another item, and why
    #[command(after_help = "Example:\n  scaidrive acl carried Team")]
    Carried {
        /// Share, folder or file
        #[arg(value_name = "SHARE[:/PATH]")]
        place: String,
    },
    /// Give such items the permissions of their folders
    #[command(after_help = "\
Examples:
  scaidrive acl release Team:/scan.pdf    releases one item
  scaidrive acl release Team --guesses    releases all that release 0.5.0 or earlier restricted

Unless it is named, an item that also has entries from elsewhere is left as it is.")]
    Release {
        /// Share, folder or file
        #[arg(value_name = "SHARE[:/PATH]")]
        place: String,
        /// Release every item at or below the path whose reason is "guess"
        #[arg(long)]
        guesses: bool,
    },
    /// Turn inheritance of permissions from the parent folder on or off
    #[command(after_help = "\
Examples:
  scaidrive acl inherit Team:/hr off           makes the folder private; you keep full access
  scaidrive acl inherit Team:/hr off --copy    keeps the current permissions as its own entries")]
    Inherit {
        /// Folder or file
        #[arg(value_name = "SHARE:/PATH")]
        place: String,
        /// Whether the parent folder's entries apply
        #[arg(value_enum)]
        state: Switch,
        /// With off: copy the inherited entries, so that every user keeps the same access
        #[arg(long)]
        copy: bool,
        /// With off: keep the links on and in the item, which would be disabled
        #[arg(long)]
        keep_links: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct NewEntry {
    /// Share, folder or file
    #[arg(value_name = "SHARE[:/PATH]")]
    pub(crate) place: String,
    /// E-mail address, full name or id of a user or group; or everyone, or creator-owner
    pub(crate) who: String,
    /// Permissions, separated by commas
    #[arg(value_enum, required = true, value_delimiter = ',', ignore_case = true)]
    pub(crate) permissions: Vec<PermissionArgument>,
    /// Deny the permissions instead of allowing them
    #[arg(long)]
    pub(crate) deny: bool,
    /// Whether the entry covers the item, everything below it, or both
    #[arg(long, value_name = "SCOPE", value_enum, default_value = "this-and-children")]
    pub(crate) applies_to: AppliesToArgument,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum PermissionArgument {
    Read,
    Write,
    Delete,
    Create,
    Share,
    #[value(alias = "manage_permissions")]
    ManagePermissions,
    All,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum AppliesToArgument {
    ThisAndChildren,
    ThisOnly,
    ChildrenOnly,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Switch {
    On,
    Off,
}
