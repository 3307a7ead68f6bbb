//! The command line. Doc comments here are the help text, the man pages and the reference.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;

use crate::account::proxy::SystemProxy;
use crate::cli::acl_args::AclCommand;
use crate::cli::input;
use crate::cli::search_args::SearchArguments;
use crate::cli::sync_args::{ConflictCommand, SyncArguments};

/// Sync and manage files on a ScaiDrive server
#[derive(Debug, Parser)]
#[command(
    name = "scaidrive",
    version,
    arg_required_else_help = true,
    max_term_width = 100,
    after_help = "\
Examples:
  scaidrive login https://drive.example.com
  scaidrive share create Team
  mkdir team
  scaidrive sync team Team

Paths on the server are written SHARE:/PATH, such as Team:/reports/may.pdf. SHARE is a share's \
name or id. What others have shared with you is in 'Shared with me:/NAME'. The id of a file or \
folder can take the place of SHARE.

Exit codes: 0 success, 1 failure, 2 wrong usage, 3 not signed in or permission denied, 4 not \
found, 5 conflict or already exists, 6 server unavailable or item locked, 7 quota or budget \
exceeded."
)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    pub(crate) command: Command,
    #[command(flatten)]
    pub(crate) global: Global,
}

#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Global options", next_display_order = 100)]
pub(crate) struct Global {
    /// Server URL; separate several nodes of one cluster with commas
    #[arg(long, global = true, value_delimiter = ',', value_name = "URL")]
    #[arg(env = "SCAIDRIVE_URL", hide_env_values = true)]
    pub(crate) server: Vec<String>,
    /// Access token to use instead of the saved sign-in
    #[arg(long, global = true, env = "SCAIDRIVE_TOKEN", hide_env_values = true)]
    pub(crate) token: Option<String>,
    /// PEM file with a CA or self-signed certificate to trust
    #[arg(long, global = true, value_name = "FILE", value_parser = input::local_path())]
    #[arg(env = "SCAIDRIVE_CA_CERT", hide_env_values = true)]
    pub(crate) ca_cert: Option<PathBuf>,
    /// Print JSON: one document, or one per line
    #[arg(long, global = true)]
    pub(crate) json: bool,
    #[arg(skip)]
    pub(crate) proxy: Option<SystemProxy>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Sign in with a browser, a device code or --token
    #[command(after_help = "\
Examples:
  scaidrive login drive.example.com
  scaidrive login localhost:8000 --token \"$TOKEN\"
  scaidrive login https://a.example.com https://b.example.com

A URL without a scheme means https. On localhost, plain http is used if the port has no TLS.")]
    Login {
        /// Server URL; with several nodes of one cluster, the client fails over between them.
        /// Optional if an administrator has preset it
        #[arg(value_name = "URL", value_delimiter = ',')]
        urls: Vec<String>,
        /// Show a code to enter in a browser on another device
        #[arg(long)]
        device: bool,
        /// Your e-mail address, which selects your organization's identity provider
        #[arg(long, value_name = "ADDRESS")]
        email: Option<String>,
        /// Sign in with a password in the browser, even if there is an identity provider; or as a
        /// guest, with a mailed code
        #[arg(long, visible_alias = "guest", conflicts_with = "email")]
        with_password: bool,
    },
    /// Remove the saved sign-in from this machine, and revoke it
    #[command(after_help = "Example:\n  scaidrive logout")]
    Logout,
    /// Show the signed-in user and the server
    #[command(after_help = "Example:\n  scaidrive whoami --json")]
    Whoami,
    /// Show the server, your quota and the state of synced folders
    #[command(after_help = "Examples:\n  scaidrive status\n  scaidrive status ./team")]
    Status {
        /// Show only the synced folder that contains this path
        #[arg(value_name = "DIR", value_parser = input::local_path())]
        folder: Option<PathBuf>,
    },
    /// Show your quota and the space that each share uses
    #[command(after_help = "\
Example:
  scaidrive quota

Old versions and the trash count as used space.")]
    Quota,
    /// List or cancel your unfinished uploads, which reserve quota
    #[command(after_help = "Example:\n  scaidrive uploads")]
    Uploads {
        /// Cancel the uploads with these ids
        #[arg(long, value_name = "ID", num_args = 1..)]
        cancel: Vec<String>,
    },
    /// Keep a local folder and a share in sync, in both directions
    #[command(after_help = "\
Examples:
  scaidrive sync ./team Team --exclude target
  scaidrive sync ./team Team --once
  scaidrive sync ./plans 'Shared with me:/Plans'
  scaidrive sync ./team Team --install")]
    Sync(SyncArguments),
    /// Pause syncing in the desktop app
    #[command(after_help = "Examples:\n  scaidrive pause\n  scaidrive pause ./team --for 2h")]
    Pause {
        /// Pause only the synced folder that contains this path
        #[arg(value_name = "DIR", value_parser = input::local_path())]
        folder: Option<PathBuf>,
        /// Resume after this time
        #[arg(long = "for", value_name = "TIME", value_parser = ["30m", "2h"])]
        length: Option<String>,
        /// Resume when it is next 06:00
        #[arg(long, conflicts_with = "length")]
        until_tomorrow: bool,
    },
    /// Resume syncing in the desktop app
    #[command(after_help = "Examples:\n  scaidrive resume\n  scaidrive resume ./team")]
    Resume {
        /// Resume only the synced folder that contains this path
        #[arg(value_name = "DIR", value_parser = input::local_path())]
        folder: Option<PathBuf>,
    },
    /// Lock a file or folder, so that only you can change it
    #[command(after_help = "Example:\n  scaidrive lock Team:/plan.dwg --hours 8 --note redrawing")]
    Lock {
        /// The file, or the folder with everything in it
        #[arg(value_name = "SHARE:/PATH")]
        place: String,
        /// Hours until the lock expires; lock again to extend it
        #[arg(long, default_value_t = 24, value_parser = clap::value_parser!(u32).range(1..=168))]
        hours: u32,
        /// A text that other users see
        #[arg(long, value_name = "TEXT")]
        note: Option<String>,
    },
    /// Release your lock on a file or folder
    #[command(after_help = "Example:\n  scaidrive unlock Team:/plan.dwg")]
    Unlock {
        /// The locked file or folder
        #[arg(value_name = "SHARE:/PATH")]
        place: String,
        /// Break other users' locks too; for admins of the share
        #[arg(long)]
        force: bool,
    },
    /// List the locks in a share or folder
    #[command(after_help = "Example:\n  scaidrive locks Team")]
    Locks {
        /// The share, or a file or folder in it
        #[arg(value_name = "SHARE[:/PATH]")]
        place: String,
    },
    /// List or resolve sync conflicts
    #[command(after_help = "\
Examples:
  scaidrive conflicts
  scaidrive conflicts resolve cfl_01MAJTHNB9BHY7F74PFE6EVBZH keep-both")]
    Conflicts {
        #[command(subcommand)]
        command: Option<ConflictCommand>,
    },
    /// List the shares that you are a member of
    #[command(after_help = "\
Example:
  scaidrive shares

A share's size includes old versions and the trash; `scaidrive quota` shows them separately.")]
    Shares,
    /// Create and delete shares, and manage their members
    #[command(after_help = "\
Examples:
  scaidrive share create Team
  scaidrive share add Team bob@example.com")]
    Share {
        #[command(subcommand)]
        command: ShareCommand,
    },
    /// Share files and folders with people, and answer requests for access
    #[command(after_help = "\
Examples:
  scaidrive sharing add Team:/reports bob@example.com --role contributor
  scaidrive sharing list Team:/reports")]
    Sharing {
        #[command(subcommand)]
        command: crate::cli::sharing_args::SharingCommand,
    },
    /// Report who has access, and preview changes to it
    Access(crate::cli::access_args::AccessArguments),
    /// Show, set and remove the attributes and tags of a file or folder
    #[command(after_help = "Example:\n  scaidrive attr set Team:/plan.odt tags=draft,legal")]
    Attr {
        #[command(subcommand)]
        command: crate::cli::attributes::AttributeCommand,
    },
    /// List, add and resolve the comments on a file
    #[command(after_help = "Example:\n  scaidrive comment add Team:/plan.odt \"Is this final?\"")]
    Comment {
        #[command(subcommand)]
        command: crate::cli::comments::CommentCommand,
    },
    /// List your unread notices, mark them as read, and choose which are mailed
    #[command(after_help = "Examples:\n  scaidrive inbox\n  scaidrive inbox read")]
    Inbox(crate::cli::commands::notices::InboxArguments),
    /// Get digests of the changes to a file, folder or share
    #[command(after_help = "\
Examples:
  scaidrive follow Team:/Plans
  scaidrive follow --stop Team:/Plans")]
    Follow(crate::cli::commands::notices::FollowArguments),
    /// Show, change and explain permissions on files and folders
    #[command(after_help = "\
Examples:
  scaidrive acl list Team:/reports
  scaidrive acl set Team:/reports bob@example.com write,delete --deny
  scaidrive acl explain Team:/reports bob@example.com")]
    Acl {
        #[command(subcommand)]
        command: AclCommand,
    },
    /// Share files with people who have no account, or collect files from them
    #[command(after_help = "\
Examples:
  scaidrive link create Team:/reports/may.pdf --days 7
  scaidrive link list")]
    Link {
        #[command(subcommand)]
        command: crate::cli::link_args::LinkCommand,
    },
    /// List a folder
    #[command(after_help = "Example:\n  scaidrive ls -l Team:/reports")]
    Ls {
        /// Share, folder or file to list
        #[arg(value_name = "SHARE[:/PATH]")]
        place: String,
        /// Show sizes and modification times
        #[arg(short, long)]
        long: bool,
    },
    /// Find files by name, text or meaning
    Search(SearchArguments),
    /// Show the details of a file, folder or share
    #[command(after_help = "Example:\n  scaidrive stat Team:/reports/may.pdf")]
    Stat {
        /// Share, folder or file to show
        #[arg(value_name = "SHARE[:/PATH]")]
        place: String,
    },
    /// Create a folder
    #[command(after_help = "Example:\n  scaidrive mkdir -p Team:/reports/2026")]
    Mkdir {
        /// Folder to create
        #[arg(value_name = "SHARE:/PATH")]
        place: String,
        /// Create missing parent folders, and succeed if the folder already exists
        #[arg(short, long)]
        parents: bool,
    },
    /// Move files or folders to the trash
    #[command(after_help = "Example:\n  scaidrive rm -r Team:/old")]
    Rm {
        /// Files or folders to delete
        #[arg(value_name = "SHARE:/PATH", required = true)]
        places: Vec<String>,
        /// Delete folders and their contents
        #[arg(short, long)]
        recursive: bool,
        /// Delete permanently instead of moving to the trash
        #[arg(long)]
        permanent: bool,
        /// Do not ask before a connector deletes the files on its file server or in SharePoint
        #[arg(short, long)]
        yes: bool,
    },
    /// Move or rename a file or folder
    #[command(after_help = "\
Examples:
  scaidrive mv Team:/draft.txt Team:/final/
  scaidrive mv Team:/2025 Archive:/

A large move to another share runs as a job on the server and continues if you interrupt this \
command. See `scaidrive jobs`.")]
    Mv {
        /// Files or folders to move, as SHARE:/PATH
        #[arg(value_name = "SOURCE", required = true)]
        from: Vec<String>,
        /// Existing folder to move it into, or its new path, as SHARE:/PATH
        #[arg(value_name = "TARGET")]
        to: String,
        /// Do not ask before a connector deletes the files on its file server or in SharePoint
        #[arg(short, long)]
        yes: bool,
        /// Keep the links that a move into a restricted folder would disable
        #[arg(long)]
        keep_links: bool,
        /// Replace files of the same name in the target folder; they go to the trash
        #[arg(long)]
        replace: bool,
    },
    /// Copy a file or folder on the server, without transferring its content
    #[command(after_help = "\
Example:
  scaidrive cp Team:/form.txt Other:/

A large copy runs as a job on the server and continues if you interrupt this command. See \
`scaidrive jobs`.")]
    Cp {
        /// Files or folders to copy, as SHARE:/PATH
        #[arg(value_name = "SOURCE", required = true)]
        from: Vec<String>,
        /// Existing folder to copy it into, or the path of the copy, as SHARE:/PATH
        #[arg(value_name = "TARGET")]
        to: String,
    },
    /// Write a file's content to standard output
    #[command(after_help = "Example:\n  scaidrive cat Team:/notes.txt")]
    Cat {
        /// File to print
        #[arg(value_name = "SHARE:/PATH")]
        place: String,
        /// Print this version instead of the current one
        #[arg(long, value_name = "N")]
        version: Option<u32>,
    },
    /// Upload files, sending only the data that the server does not have
    #[command(after_help = "\
Examples:
  scaidrive put disk.img Team:/images/      uploads to Team:/images/disk.img
  scaidrive put disk.img Team:/a/b.img      uploads to Team:/a/b.img
  scaidrive put -r photos Team:/            creates or updates Team:/photos
  scaidrive put -r photos Team:/photos      the same, because the names match
  scaidrive put -r photos Team:/photos/     creates Team:/photos/photos, if Team:/photos exists

Missing folders are created. To upload into a new folder, end its path with a slash.")]
    Put {
        /// Local files or folders to upload
        #[arg(value_name = "FILE", required = true, value_parser = input::local_path())]
        files: Vec<PathBuf>,
        /// Folder to upload into, or the path of the uploaded file
        #[arg(value_name = "SHARE:/PATH")]
        place: String,
        /// Upload folders and their contents
        #[arg(short, long)]
        recursive: bool,
    },
    /// Download a file or folder, fetching only the data that is missing locally
    #[command(after_help = "\
Examples:
  scaidrive get Team:/images/disk.img       downloads to ./disk.img
  scaidrive get -r Team:/photos             creates or updates ./photos
  scaidrive get -r Team:/photos backup      creates backup/photos, or ./backup if that is missing
  scaidrive get -r Team:/photos old/photos  updates old/photos, because the names match")]
    Get {
        /// File or folder to download
        #[arg(value_name = "SHARE:/PATH")]
        place: String,
        /// Local file or folder to write to [default: the current folder]
        #[arg(value_name = "FILE", value_parser = input::local_path())]
        target: Option<PathBuf>,
        /// Download a folder and its contents
        #[arg(short, long)]
        recursive: bool,
        /// Download this version instead of the current one
        #[arg(long, value_name = "N", conflicts_with = "recursive")]
        version: Option<u32>,
    },
    /// Print the text of a document, such as a PDF or an Office file
    #[command(after_help = "Example:\n  scaidrive text Team:/report.txt")]
    Text {
        /// File whose text to print
        #[arg(value_name = "SHARE:/PATH")]
        place: String,
        /// Read this version instead of the current one
        #[arg(long, value_name = "N")]
        version: Option<u32>,
    },
    /// List a file's versions
    #[command(after_help = "Example:\n  scaidrive versions Team:/report.txt")]
    Versions {
        /// File whose versions to list
        #[arg(value_name = "SHARE:/PATH")]
        place: String,
    },
    /// Restore an old version, or a file, folder or share from the trash
    #[command(after_help = "\
Examples:
  scaidrive restore Team:/report.txt --version 3
  scaidrive restore Team:/deleted.txt
  scaidrive restore shr_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Restore {
        /// Files or folders to restore, or the id of a deleted share
        #[arg(value_name = "SHARE:/PATH", required = true)]
        places: Vec<String>,
        /// Make this version's content the current content
        #[arg(long, value_name = "N")]
        version: Option<u32>,
    },
    /// End a user's access and hand their data to a successor (administrators)
    #[command(after_help = "\
Examples:
  scaidrive offboard ann@example.com --to bob@example.com --dry-run
  scaidrive offboard ann@example.com --to bob@example.com --revoke-links")]
    Offboard(crate::cli::offboard_args::OffboardArguments),
    /// Merge two accounts of one person (administrators)
    #[command(after_help = "\
Example:
  scaidrive merge-accounts ann@imported.invalid --into ann@example.com --dry-run")]
    MergeAccounts(crate::cli::offboard_args::MergeArguments),
    /// Move a company in from Nextcloud, a file server or an rclone remote (administrators)
    #[command(after_help = "Example:\n  scaidrive import run company.jsonl --dry-run")]
    Import {
        #[command(subcommand)]
        command: crate::cli::import_args::ImportCommand,
    },
    /// Adopt or end the keys, links and integrations of inactive users (administrators)
    #[command(after_help = "Example:\n  scaidrive belongings")]
    Belongings {
        #[command(subcommand)]
        command: Option<crate::cli::offboard_args::BelongingCommand>,
    },
    /// Sync users and groups from Active Directory or LDAP (administrators)
    #[command(after_help = "Example:\n  scaidrive directory sync --dry-run")]
    Directory {
        #[command(subcommand)]
        command: crate::cli::directory_args::DirectoryCommand,
    },
    /// Restore a folder or share to a point in time
    #[command(after_help = "\
Examples:
  scaidrive rewind Team:/reports --to 2026-05-01T12:00:00Z --dry-run
  scaidrive rewind Team: --to 2026-05-01T14:00:00+02:00
  scaidrive rewind --undo job_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Rewind(crate::cli::compliance_args::RewindArguments),
    /// List a share's trash, or permanently delete items in it
    #[command(after_help = "\
Examples:
  scaidrive trash Team
  scaidrive trash Team --purge /old/report.txt
  scaidrive trash Team --empty")]
    Trash {
        /// Name or id of the share
        #[arg(value_name = "SHARE")]
        share: String,
        /// Permanently delete the item with this id or path from the trash
        #[arg(long, value_name = "ID|PATH")]
        purge: Option<String>,
        /// Permanently delete everything in the share's trash that you may delete
        #[arg(long, conflicts_with = "purge")]
        empty: bool,
    },
    /// List or cancel large copies, moves and deletions that run on the server
    #[command(after_help = "\
Examples:
  scaidrive jobs
  scaidrive jobs cancel job_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Jobs {
        #[command(subcommand)]
        command: Option<JobCommand>,
        /// Whose jobs to list; tenant and cluster are for administrators
        #[arg(long, value_enum, default_value = "own")]
        scope: ScopeArgument,
    },
    /// Keep files from permanent deletion with legal holds, and export them (administrators)
    #[command(after_help = "Example:\n  scaidrive hold list")]
    Hold {
        #[command(subcommand)]
        command: crate::cli::compliance_args::HoldCommand,
    },
    /// Keep files for a minimum time, or act on old ones (administrators)
    #[command(after_help = "Example:\n  scaidrive retention list")]
    Retention {
        #[command(subcommand)]
        command: crate::cli::compliance_args::RetentionCommand,
    },
    /// Manage app passwords for WebDAV clients and scripts
    #[command(after_help = "Example:\n  scaidrive app-password create laptop")]
    AppPassword {
        #[command(subcommand)]
        command: crate::cli::app_password_args::AppPasswordCommand,
    },
    /// List, revoke and wipe signed-in devices
    #[command(after_help = "\
Examples:
  scaidrive devices
  scaidrive devices wipe laptop --user ann@example.com")]
    Devices(crate::cli::device_args::DevicesArguments),
    /// Show or change whether single sign-on is required (administrators)
    #[command(after_help = "Example:\n  scaidrive sign-in-policy --require-single-sign-on true")]
    SignInPolicy(crate::cli::device_args::SignInPolicyArguments),
    /// Set up and recover tenants (partner administrators)
    #[command(after_help = "Example:\n  scaidrive tenant create blue")]
    Tenant(crate::cli::tenant_args::TenantArguments),
    /// Search, export and verify the audit log (administrators)
    #[command(after_help = "Examples:\n  scaidrive audit list\n  scaidrive audit verify")]
    Audit {
        #[command(subcommand)]
        command: crate::cli::audit_args::AuditCommand,
    },
    /// Send audit events to other programs or a SIEM (administrators)
    #[command(after_help = "Example:\n  scaidrive webhook list")]
    Webhook {
        #[command(subcommand)]
        command: crate::cli::audit_args::WebhookCommand,
    },
    /// Operate connectors to SMB shares and SharePoint libraries (administrators)
    #[command(after_help = "Example:\n  scaidrive connector dry-run Finance")]
    Connector {
        #[command(subcommand)]
        command: crate::cli::connector_args::ConnectorCommand,
    },
    /// Warn about or block external links to files with certain text (administrators)
    #[command(after_help = "Example:\n  scaidrive content-rule list")]
    ContentRule {
        #[command(subcommand)]
        command: crate::cli::audit_args::ContentRuleCommand,
    },
    /// Show the virus scanner's verdicts, and release or delete infected files
    #[command(after_help = "Example:\n  scaidrive antivirus list")]
    Antivirus {
        #[command(subcommand)]
        command: crate::cli::commands::antivirus::AntivirusCommand,
    },
    /// Print a shell completion script
    #[command(after_help = "\
Examples:
  scaidrive completions bash > ~/.local/share/bash-completion/completions/scaidrive
  scaidrive completions fish > ~/.config/fish/completions/scaidrive.fish")]
    Completions {
        /// Shell to generate the script for
        #[arg(value_enum)]
        shell: Shell,
    },
    /// Write a man page for each command
    #[command(hide = true, after_help = "Example:\n  scaidrive man ./man1")]
    Man {
        /// Folder to write to; it is created if it is missing
        #[arg(value_name = "DIR", value_parser = input::local_path())]
        folder: PathBuf,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum ShareCommand {
    /// Create a share
    #[command(after_help = "Example:\n  scaidrive share create Team --quota 10GiB")]
    Create(NewShare),
    /// Move a share to the trash
    #[command(after_help = "Example:\n  scaidrive share delete Team")]
    Delete {
        /// Name or id of the share
        #[arg(value_name = "SHARE")]
        share: String,
    },
    /// List a share's members
    #[command(after_help = "Example:\n  scaidrive share members Team")]
    Members {
        /// Name or id of the share
        #[arg(value_name = "SHARE")]
        share: String,
    },
    /// Add a user or group to a share, or change a member's role
    #[command(after_help = "Example:\n  scaidrive share add Team bob@example.com --role reader")]
    Add {
        /// Name or id of the share
        #[arg(value_name = "SHARE")]
        share: String,
        /// E-mail address, full name or id of a user or group
        #[arg(value_name = "WHO")]
        who: String,
        /// A reader reads files, a contributor also changes them, and an admin also manages members
        /// and permissions
        #[arg(long, value_enum, default_value = "contributor")]
        role: RoleArgument,
    },
    /// Remove a member from a share
    #[command(after_help = "Example:\n  scaidrive share remove Team bob@example.com")]
    Remove {
        /// Name or id of the share
        #[arg(value_name = "SHARE")]
        share: String,
        /// E-mail address, full name or id of a user or group
        #[arg(value_name = "WHO")]
        who: String,
        /// Remove their grants on the files and folders in the share too
        #[arg(long)]
        all: bool,
    },
    /// Give a share a new owner; the old owner becomes an admin of the share
    #[command(after_help = "Example:\n  scaidrive share transfer Team bob@example.com")]
    Transfer {
        /// Name or id of the share
        #[arg(value_name = "SHARE")]
        share: String,
        /// E-mail address, full name or id of the new owner, a user or group
        #[arg(value_name = "WHO")]
        who: String,
    },
}

#[derive(Debug, Args)]
pub(crate) struct NewShare {
    /// Name of the new share
    pub(crate) name: String,
    /// Kind of share; only administrators can create central shares
    #[arg(long = "type", value_name = "TYPE", value_enum, default_value = "project")]
    pub(crate) share_type: TypeArgument,
    /// E-mail address, full name or id of the owning user or group [default: you]
    #[arg(long, value_name = "WHO")]
    pub(crate) owner: Option<String>,
    /// What the share is for
    #[arg(long, value_name = "TEXT")]
    pub(crate) description: Option<String>,
    /// Size limit, in bytes or with a unit: 500MiB, 10GiB, 1.5TiB
    #[arg(long, value_name = "SIZE", value_parser = input::size)]
    pub(crate) quota: Option<u64>,
    /// portable allows only names that are valid on Windows, macOS and Linux, and ignores case; any
    /// keeps names byte for byte
    #[arg(long, value_name = "POLICY", value_enum, default_value = "portable")]
    pub(crate) name_policy: PolicyArgument,
}

#[derive(Debug, Subcommand)]
pub(crate) enum JobCommand {
    /// Cancel a job
    #[command(after_help = "Example:\n  scaidrive jobs cancel job_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Cancel {
        /// Job id, from `scaidrive jobs`
        id: String,
    },
    /// Show a job's progress until it ends, and fail if the job fails
    #[command(after_help = "Example:\n  scaidrive jobs wait job_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Wait {
        /// Job id, from `scaidrive jobs`
        id: String,
    },
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum ScopeArgument {
    Own,
    Tenant,
    Cluster,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum RoleArgument {
    Reader,
    Contributor,
    Admin,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum TypeArgument {
    Project,
    Central,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum PolicyArgument {
    Portable,
    Any,
}
