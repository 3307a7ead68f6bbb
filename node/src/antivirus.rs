//! `scaidrived antivirus`: turns virus scanning on and off, and shows its state.

use clap::Subcommand;
use node_assembly::socket::{
    AntivirusStatus, EnableAntivirus, NodeScanner, SCANS_QUEUED_MAX, StartVirusScan, endpoints,
};
use node_base::Timestamp;

use crate::failure::Failure;
use crate::input;
use crate::output::{count, note, print_json, print_lines, printable, time};
use crate::socket::AdminClient;

#[derive(Debug, Subcommand)]
pub(crate) enum AntivirusCommand {
    /// Scan new and existing files with ClamAV's clamd, or change the settings
    #[command(after_help = "\
Every node connects to this address. clamd.conf must have `AlertExceedsMax yes`.

Examples:
  scaidrived antivirus enable --clamd /run/clamav/clamd.ctl
  scaidrived antivirus enable --clamd 10.0.0.9:3310 --timeout 10m")]
    Enable {
        /// Unix socket or TCP address of clamd
        #[arg(long, value_name = "SOCKET|HOST:PORT")]
        clamd: String,
        /// How long clamd may stay silent during a scan; keep it above its MaxScanTime
        #[arg(long, value_name = "DURATION", default_value = "3m", value_parser = input::duration)]
        timeout: u64,
        /// Age at which a clean file is scanned again when it is read, if the signatures are newer
        #[arg(long, value_name = "DURATION", default_value = "1d", value_parser = input::duration)]
        rescan_after: u64,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Show the settings, the queue and the scanner of each node
    #[command(after_help = "Example:\n  scaidrived antivirus status")]
    Status(AdminClient),
    /// Queue every version that has no verdict
    #[command(after_help = "Example:\n  scaidrived antivirus scan --again")]
    Scan {
        /// Also queue the versions that are clean or could not be scanned
        #[arg(long)]
        again: bool,
        #[command(flatten)]
        admin: AdminClient,
    },
    /// Stop scanning; infected files stay blocked until an administrator releases them
    #[command(after_help = "Example:\n  scaidrived antivirus disable")]
    Disable(AdminClient),
}

pub(crate) fn run(command: AntivirusCommand) -> Result<(), Failure> {
    let (status, admin) = match command {
        AntivirusCommand::Enable { clamd, timeout, rescan_after, admin } => {
            let request = EnableAntivirus {
                clamd,
                timeout_seconds: timeout,
                rescan_after_seconds: rescan_after,
            };
            (admin.call(endpoints::ENABLE_ANTIVIRUS, &request)?, admin)
        }
        AntivirusCommand::Status(admin) => (admin.call(endpoints::ANTIVIRUS, &())?, admin),
        AntivirusCommand::Scan { again, admin } => {
            (admin.call(endpoints::START_VIRUS_SCAN, &StartVirusScan { again })?, admin)
        }
        AntivirusCommand::Disable(admin) => (admin.call(endpoints::DISABLE_ANTIVIRUS, &())?, admin),
    };
    if admin.json {
        return print_json(&status);
    }
    print_lines(&describe(&status))?;
    if !status.enabled {
        let flags = admin.flags();
        note(&format!("To turn it on: scaidrived antivirus enable --clamd SOCKET{flags}"));
    }
    Ok(())
}

fn describe(status: &AntivirusStatus) -> Vec<String> {
    let Some(clamd) = &status.clamd else { return vec!["Virus scanning is off.".to_owned()] };
    let mut queue = count(status.queued, "version");
    if status.queued >= SCANS_QUEUED_MAX {
        queue += " or more";
    }
    if status.is_scanning_existing {
        queue += "; existing files are being added";
    }
    let mut rows = vec![
        ("clamd".to_owned(), printable(clamd)),
        ("Timeout".to_owned(), duration(status.timeout_seconds.unwrap_or(0))),
        ("Rescan after".to_owned(), duration(status.rescan_after_seconds.unwrap_or(0))),
        ("Queue".to_owned(), queue),
    ];
    rows.extend(status.nodes.iter().map(|node| (format!("Node {}", node.node), scanner(node))));
    let rows = rows.iter().map(|(label, value)| format!("{label:12} {value}"));
    std::iter::once("Virus scanning is on.".to_owned()).chain(rows).collect()
}

fn scanner(node: &NodeScanner) -> String {
    if let Some(error) = &node.error {
        return format!("down: {}", printable(error));
    }
    let built_at = node.signatures_built_at.as_deref().and_then(|at| at.parse::<Timestamp>().ok());
    let (Some(version), Some(at)) = (node.signatures_version, built_at) else {
        return "up, without a daily signature database".to_owned();
    };
    let remark = if node.signatures_outdated { " (outdated)" } else { "" };
    format!("up, signatures {version} of {}{remark}", time(at.millis() / 1_000))
}

/// Formats seconds in the largest unit that divides them, as the flags accept it.
fn duration(seconds: u64) -> String {
    let units = [(86_400, 'd'), (3_600, 'h'), (60, 'm')];
    let fitting = units.into_iter().find(|(length, _)| seconds.is_multiple_of(*length));
    let (length, unit) = fitting.unwrap_or((1, 's'));
    format!("{}{unit}", seconds / length)
}
