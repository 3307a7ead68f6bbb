//! `scaidrived resume`.

use clap::Args;
use clap::builder::PossibleValuesParser;
use node_assembly::socket::{Integration, ResumeIntegrations, endpoints};
use serde_json::json;

use crate::outcome::{Failure, warn};
use crate::output::{print_json, print_line};
use crate::socket::At;

#[derive(Debug, Args)]
pub(crate) struct ResumeArgs {
    /// What to resume; `forwarding` sends audit events to SIEM sinks, `expiry` deletes by age
    #[arg(value_name = "KIND", required = true, value_parser = kinds())]
    kinds: Vec<String>,
    #[command(flatten)]
    at: At,
}

fn kinds() -> PossibleValuesParser {
    PossibleValuesParser::new(["all"].into_iter().chain(Integration::ALL.map(Integration::name)))
}

pub(crate) fn run(ResumeArgs { kinds, at }: &ResumeArgs) -> Result<(), Failure> {
    let request = ResumeIntegrations { integrations: kinds.clone() };
    let left = at.ask(endpoints::RESUME, &request)?;
    if let Some(warning) = &left.backup_warning {
        warn(warning);
    }
    if at.json {
        print_json(&json!(left))
    } else if left.paused.is_empty() {
        print_line("Nothing is paused now.")
    } else {
        print_line(&format!("Still paused: {}.", left.paused.join(", ")))
    }
}
