//! `scaidrived resume`: restarts the integrations, backups and expiry that a restore has paused.
//!
//! They start paused so that a test copy of a cluster sends no mail and deletes no data.

use api_types::v1::restore::{PausedIntegrations, ResumeIntegrations};
use clap::Args;
use clap::builder::PossibleValuesParser;
use hyper::Method;
use node_assembly::socket::Integration;
use serde_json::json;

use crate::failure::{Failure, warn};
use crate::output::{print_json, print_line};
use crate::socket::AdminClient;

#[derive(Debug, Args)]
pub(crate) struct ResumeArgs {
    /// What to resume; `forwarding` sends audit events to SIEM sinks, `expiry` deletes by age
    #[arg(value_name = "KIND", required = true, value_parser = kinds())]
    kinds: Vec<String>,
    #[command(flatten)]
    admin: AdminClient,
}

fn kinds() -> PossibleValuesParser {
    PossibleValuesParser::new(["all"].into_iter().chain(Integration::ALL.map(Integration::name)))
}

pub(crate) fn run(ResumeArgs { kinds, admin }: &ResumeArgs) -> Result<(), Failure> {
    let request = ResumeIntegrations { integrations: kinds.clone() };
    let left: PausedIntegrations = admin.send(Method::POST, "/cluster/resume", &request)?;
    if let Some(warning) = &left.backup_warning {
        warn(warning);
    }
    if admin.json {
        print_json(&json!(left))
    } else if left.paused.is_empty() {
        print_line("Nothing is paused now.")
    } else {
        print_line(&format!("Still paused: {}.", left.paused.join(", ")))
    }
}
