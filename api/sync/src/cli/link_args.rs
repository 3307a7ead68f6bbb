//! The arguments of `link`.

use clap::{Args, Subcommand, ValueEnum};

use crate::cli::input;

#[derive(Debug, Subcommand)]
pub(crate) enum LinkCommand {
    /// Create a link for people without an account, and print its URL
    #[command(after_help = "\
Examples:
  scaidrive link create Team:/reports/may.pdf --days 7 --max-downloads 3
  scaidrive link create Team:/reports --type view --allow-email @example.com
  scaidrive link create Team:/inbox --type upload --max-file-size 1GiB --allow-extension pdf,docx
  scaidrive link create Team:/reports --password-stdin < password.txt")]
    Create(Box<NewLink>),
    /// List your links, or those of a file, folder or share
    #[command(after_help = "Examples:\n  scaidrive link list\n  scaidrive link list Team --all")]
    List {
        /// List the links to this file or folder, or to anything in this share
        #[arg(value_name = "SHARE[:/PATH]")]
        place: Option<String>,
        /// Include revoked links
        #[arg(long)]
        all: bool,
    },
    /// Enable a link that was disabled, for example by a restriction
    #[command(after_help = "Example:\n  scaidrive link enable lnk_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Enable {
        /// The link's id or URL
        link: String,
    },
    /// List the files that content rules could not check, and confirm them for sharing
    #[command(after_help = "\
Examples:
  scaidrive link unchecked Team:/reports
  scaidrive link unchecked Team:/reports/scan.pdf --confirm")]
    Unchecked {
        /// Share, folder or file
        #[arg(value_name = "SHARE[:/PATH]")]
        place: String,
        /// Let guests and the visitors of links get the current versions of these files
        #[arg(long)]
        confirm: bool,
    },
    /// Revoke a link permanently
    #[command(after_help = "Example:\n  scaidrive link revoke lnk_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Revoke {
        /// The link's id or URL
        link: String,
    },
    /// Show who used a link and who was refused, newest first
    #[command(after_help = "Example:\n  scaidrive link log lnk_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Log {
        /// The link's id or URL
        link: String,
        /// Maximum number of entries
        #[arg(long, default_value_t = 100, value_name = "N")]
        limit: u32,
    },
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum TypeArgument {
    /// Browse and preview
    View,
    /// Browse, preview and download
    Download,
    /// Add files to a folder without seeing its content
    Upload,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum EventArgument {
    Access,
    Download,
    Upload,
}

#[derive(Debug, Args)]
pub(crate) struct NewLink {
    /// Share, folder or file
    #[arg(value_name = "SHARE[:/PATH]")]
    pub(crate) place: String,
    /// What visitors can do
    #[arg(long = "type", value_enum, default_value = "download", value_name = "TYPE")]
    pub(crate) kind: TypeArgument,
    /// Require this password; other users of this machine can see it in the process list
    #[arg(long)]
    pub(crate) password: Option<String>,
    /// Require the password on the first line of standard input
    #[arg(long, conflicts_with = "password")]
    pub(crate) password_stdin: bool,
    /// Expire after this many days
    #[arg(long, value_name = "N")]
    pub(crate) days: Option<u32>,
    /// Stop after this many downloads
    #[arg(long, value_name = "N")]
    pub(crate) max_downloads: Option<u64>,
    /// Stop after this many visitors
    #[arg(long, value_name = "N")]
    pub(crate) max_views: Option<u64>,
    /// Admit only these addresses or networks, such as 192.0.2.0/24
    #[arg(long, value_delimiter = ',', value_name = "CIDR")]
    pub(crate) allow_ip: Vec<String>,
    /// Admit only these e-mail addresses or @domains, proved by a one-time code
    #[arg(long, value_delimiter = ',', value_name = "ADDRESS")]
    pub(crate) allow_email: Vec<String>,
    /// Make every visitor prove an e-mail address
    #[arg(long)]
    pub(crate) require_email: bool,
    /// Title of the link's page
    #[arg(long)]
    pub(crate) name: Option<String>,
    /// Message on the link's page
    #[arg(long)]
    pub(crate) message: Option<String>,
    /// Send you an e-mail on these events
    #[arg(long, value_enum, value_delimiter = ',', value_name = "EVENT")]
    pub(crate) notify: Vec<EventArgument>,
    /// For uploads: ask visitors this question
    #[arg(long, value_name = "TEXT")]
    pub(crate) question: Option<String>,
    /// For uploads: the largest file, such as 500MiB
    #[arg(long, value_name = "SIZE", value_parser = input::size)]
    pub(crate) max_file_size: Option<u64>,
    /// For uploads: stop after this many files
    #[arg(long, value_name = "N")]
    pub(crate) max_files: Option<u64>,
    /// For uploads: accept only these extensions
    #[arg(long, value_delimiter = ',', value_name = "EXTENSION")]
    pub(crate) allow_extension: Vec<String>,
}
