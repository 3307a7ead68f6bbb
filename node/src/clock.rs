//! `scaidrived clock`.

use clap::Subcommand;
use node_assembly::socket::{ClockChange, ResetClock, endpoints};

use crate::outcome::Failure;
use crate::output::{print_json, print_line};
use crate::socket::At;

#[derive(Debug, Subcommand)]
pub(crate) enum ClockCommand {
    /// Accept a jump in time after a long downtime, so that expired data is deleted again
    #[command(after_help = "Example:\n  scaidrived clock confirm")]
    Confirm(At),
    /// Set the cluster's time back to this node's clock, after a clock was ahead
    #[command(after_help = "\
Correct the clocks of all nodes first. This cannot be undone.

Example:
  scaidrived clock reset")]
    Reset {
        /// Today's date, as a check of the clock; needed if the cluster has no record of the jump
        #[arg(long, value_name = "YYYY-MM-DD")]
        today: Option<String>,
        #[command(flatten)]
        at: At,
    },
}

pub(crate) fn run(command: ClockCommand) -> Result<(), Failure> {
    match command {
        ClockCommand::Confirm(at) => {
            report(&at, &at.ask(endpoints::CONFIRM_CLOCK, &())?, "Confirmed the cluster's time:")
        }
        ClockCommand::Reset { today, at } => {
            let change = at.ask(endpoints::RESET_CLOCK, &ResetClock { today })?;
            report(&at, &change, "Set the cluster's time back to")
        }
    }
}

fn report(at: &At, change: &ClockChange, done: &str) -> Result<(), Failure> {
    if at.json {
        print_json(change)
    } else if change.changed {
        print_line(&format!("{done} {}.", change.time))
    } else {
        print_line("Nothing to do: the cluster's time matches this node's clock.")
    }
}
