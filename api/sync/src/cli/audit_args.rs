//! The arguments of `audit`, `webhook` and `content-rule`.

use std::path::PathBuf;

use api_types::v1::audit::{Category, Severity};
use clap::{Args, Subcommand, ValueEnum};
use node_base::Timestamp;
use serde::de::DeserializeOwned;

use crate::cli::input;

#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// Show the newest events
    #[command(after_help = "Example:\n  scaidrive audit list --action file.downloaded --limit 20")]
    List {
        #[command(flatten)]
        filter: Box<FilterArguments>,
        /// Maximum number of events, up to 100
        #[arg(long, default_value_t = 50, value_name = "N")]
        limit: u32,
    },
    /// Write all matching events to standard output, oldest first, one JSON object per line
    #[command(after_help = "\
Examples:
  scaidrive audit export > audit.ndjson
  scaidrive audit export --csv --from 2026-01-01 --to 2026-04-01 > q1.csv")]
    Export {
        #[command(flatten)]
        filter: Box<FilterArguments>,
        /// Write CSV instead
        #[arg(long)]
        csv: bool,
    },
    /// Check that no event was altered or removed, and print an anchor for the next check
    #[command(after_help = "\
Example:
  scaidrive audit verify

Keep the anchor outside ScaiDrive. Passing it to a later run also detects a log whose hashes were \
recomputed or whose end was cut off. Exits with 1 if the log is broken.")]
    Verify {
        /// An anchor that you saved, or the number and chain of an event from your SIEM
        #[arg(long, value_name = "NUMBER:HASH", value_parser = anchor)]
        anchor: Option<(u64, String)>,
    },
    /// Show or change what is recorded, and for how long
    #[command(after_help = "Example:\n  scaidrive audit settings --retention-days 365")]
    Settings {
        /// Permanently delete events that are older than this; at least 30
        #[arg(long, value_name = "DAYS")]
        retention_days: Option<u32>,
        /// Never delete events
        #[arg(long, conflicts_with = "retention_days")]
        keep_forever: bool,
        /// Whether downloads and previews are recorded
        #[arg(long, value_name = "BOOL")]
        record_reads: Option<bool>,
    },
}

#[derive(Debug, Args)]
pub(crate) struct FilterArguments {
    /// An action such as file.downloaded, or its first part, such as file
    #[arg(long)]
    pub(crate) action: Option<String>,
    /// A category such as file_access, authentication or security
    #[arg(long, value_parser = category)]
    pub(crate) category: Option<Category>,
    /// info, warning or critical
    #[arg(long, value_parser = severity)]
    pub(crate) severity: Option<Severity>,
    /// E-mail address, full name or id of a user
    #[arg(long, value_name = "WHO")]
    pub(crate) user: Option<String>,
    /// Id of the file, share or other object that the event is about
    #[arg(long, value_name = "ID")]
    pub(crate) resource: Option<String>,
    /// The client's IP address
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) ip: Option<String>,
    /// Start, as a date in UTC or an RFC 3339 time
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub(crate) from: Option<Timestamp>,
    /// End, which is not included
    #[arg(long, value_name = "TIME", value_parser = time)]
    pub(crate) to: Option<Timestamp>,
    /// Only events with a higher number
    #[arg(long, value_name = "NUMBER")]
    pub(crate) after: Option<u64>,
}

fn variant<T: DeserializeOwned>(name: String) -> Result<T, String> {
    serde_json::from_value(name.into()).map_err(|error| error.to_string())
}

fn category(text: &str) -> Result<Category, String> {
    variant(text.to_uppercase().replace('-', "_"))
}

fn severity(text: &str) -> Result<Severity, String> {
    variant(text.to_lowercase())
}

pub(crate) fn time(text: &str) -> Result<Timestamp, String> {
    let parsed = text.parse().or_else(|_| format!("{text}T00:00:00Z").parse::<Timestamp>());
    parsed.map_err(|_| "expected a date or time such as 2026-05-01 or 2026-05-01T12:00:00Z".into())
}

fn anchor(text: &str) -> Result<(u64, String), String> {
    let parts = text.trim().split_once(':');
    let parsed = parts.and_then(|(number, hash)| Some((number.parse().ok()?, hash.to_owned())));
    parsed.ok_or_else(|| "expected an event's number, a colon and its chain hash".to_owned())
}

#[derive(Debug, Subcommand)]
pub(crate) enum WebhookCommand {
    /// List webhooks and SIEM sinks with their status
    #[command(after_help = "Example:\n  scaidrive webhook list")]
    List,
    /// Send audit events to a URL from now on
    #[command(after_help = "\
Examples:
  scaidrive webhook add https://example.com/hook --secret-file key.txt --events file.*,link.created
  scaidrive webhook add tls://logs.example.com:6514 --type syslog --trust ca.pem")]
    Add(Box<NewWebhook>),
    /// Delete a webhook
    #[command(after_help = "Example:\n  scaidrive webhook remove whk_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Remove {
        /// Id, from `scaidrive webhook list`
        id: String,
    },
    /// Send a test event, and fail if it is not accepted
    #[command(after_help = "Example:\n  scaidrive webhook test whk_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Test {
        /// Id, from `scaidrive webhook list`
        id: String,
    },
    /// Show the latest delivery attempts
    #[command(after_help = "Example:\n  scaidrive webhook log whk_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Log {
        /// Id, from `scaidrive webhook list`
        id: String,
        /// Show the events that were given up on, with the reasons
        #[arg(long)]
        set_aside: bool,
    },
    /// Send the events that wait for a retry now
    #[command(after_help = "Example:\n  scaidrive webhook retry whk_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Retry {
        /// Id, from `scaidrive webhook list`
        id: String,
        /// Also send all events from this number on again
        #[arg(long, value_name = "NUMBER")]
        from: Option<u64>,
    },
    /// Send set-aside events once more
    #[command(after_help = "Example:\n  scaidrive webhook resend whk_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Resend(SetAsideSelection),
    /// Remove set-aside events from the list without sending them
    #[command(after_help = "\
Example:
  scaidrive webhook dismiss whk_01MAJTHNB9BHY7F74PFE6EVBZH --event 1200")]
    Dismiss(SetAsideSelection),
}

#[derive(Debug, Args)]
pub(crate) struct SetAsideSelection {
    /// Id, from `scaidrive webhook list`
    pub(crate) id: String,
    /// Only this event, from `scaidrive webhook log --set-aside` [default: all]
    #[arg(long, value_name = "NUMBER")]
    pub(crate) event: Option<u64>,
}

#[derive(Debug, Args)]
pub(crate) struct NewWebhook {
    /// The receiver's URL, or tls://HOST:PORT for syslog
    pub(crate) url: String,
    /// Protocol
    #[arg(long = "type", value_name = "TYPE", value_enum, default_value = "webhook")]
    pub(crate) kind: ProtocolArgument,
    /// Name in lists [default: the URL's host]
    #[arg(long)]
    pub(crate) name: Option<String>,
    /// File with a webhook's signing key, a sink's token, or a syslog client certificate and key
    #[arg(long, value_name = "FILE", value_parser = input::local_path())]
    pub(crate) secret_file: Option<PathBuf>,
    /// Actions to send, separated by commas
    #[arg(long, value_name = "PATTERN", value_delimiter = ',', default_value = "*")]
    pub(crate) events: Vec<String>,
    /// PEM file with the CA of the receiver's certificate
    #[arg(long, value_name = "FILE", value_parser = input::local_path())]
    pub(crate) trust: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum ProtocolArgument {
    Webhook,
    Https,
    #[value(alias = "splunk_hec")]
    SplunkHec,
    Elastic,
    Syslog,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ContentRuleCommand {
    /// List content rules
    #[command(after_help = "Example:\n  scaidrive content-rule list")]
    List,
    /// Add a rule; it warns unless --block is given
    #[command(after_help = "\
Examples:
  scaidrive content-rule add Confidential --keyword confidential --keyword secret
  scaidrive content-rule add Contracts --regex CT-[0-9]{6} --block")]
    Add {
        /// Name, which users see when the rule affects their link
        name: String,
        /// Word or phrase to look for; repeat it for several
        #[arg(long, value_name = "TEXT", required_unless_present = "regex")]
        keyword: Vec<String>,
        /// Regular expression to look for
        #[arg(long, value_name = "PATTERN", conflicts_with = "keyword")]
        regex: Option<String>,
        /// Block external links and guests from matching files
        #[arg(long)]
        block: bool,
        /// Distinguish upper and lower case
        #[arg(long)]
        case_sensitive: bool,
        /// Also match files whose text cannot be read, such as images and encrypted documents
        #[arg(long)]
        match_unreadable: bool,
    },
    /// Delete a rule
    #[command(after_help = "\
Example:
  scaidrive content-rule remove dlp_01MAJTHNB9BHY7F74PFE6EVBZH")]
    Remove {
        /// Id, from `scaidrive content-rule list`
        id: String,
    },
}
