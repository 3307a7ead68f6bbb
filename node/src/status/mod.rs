//! `scaidrived status`: prints the cluster's health. With `--wait`, it first polls until the
//! cluster has settled: no node is down, and no repair or rebalancing is pending.

pub(crate) mod may_stop;
mod render;
#[cfg(test)]
mod tests;

use clap::Args;
use node_assembly::socket::health::{DetailedHealthReport, Problem, assess_in_detail};
use node_assembly::socket::{Status, endpoints};
use node_base::Duration;
use node_os::RealWorld;
use node_world::World;
use serde_json::Value;

use self::render::{headline, time_left};
use crate::cluster::runtime;
use crate::failure::{Exit, Failure};
use crate::input::duration;
use crate::output::{note, print_json, print_lines};
use crate::runtime::block_on;
use crate::socket::{AdminClient, parse};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// A starting node joins Raft shortly before it reports its drives. The command polls this many
/// more times before it shows that as a problem.
const STARTUP_RETRIES: u32 = 2;

#[derive(Debug, Args)]
pub(crate) struct StatusArgs {
    /// Wait until nodes, keys and data are in order, and nothing is being checked, rebuilt or moved
    #[arg(long)]
    wait: bool,
    /// With --wait, give up after this time (such as 30m) with exit code 6
    #[arg(long, value_name = "DURATION", value_parser = duration, requires = "wait")]
    timeout: Option<u64>,
    #[command(flatten)]
    admin: AdminClient,
}

pub(crate) fn run(args: &StatusArgs) -> Result<(), Failure> {
    let runtime = runtime()?;
    let world = RealWorld::client(runtime.handle());
    let (mut document, status, health) = block_on(&runtime, poll(&world, args))?;
    if args.admin.json {
        document["health"] = serde_json::to_value(&health).expect("health is plain data");
        print_json(&document)?;
    } else {
        print_lines(&render::lines(&status, &health))?;
    }
    if args.wait && !health.report.is_settled {
        return Err(Failure::new(Exit::Unavailable, "timed out before the cluster settled"));
    }
    Ok(())
}

/// Returns the last status, as raw JSON and parsed, with its assessment.
async fn poll(
    world: &World,
    args: &StatusArgs,
) -> Result<(Value, Status, DetailedHealthReport), Failure> {
    let (started, mut retries, mut reported) = (world.now(), STARTUP_RETRIES, String::new());
    loop {
        let waited = world.now().since(started).as_secs();
        let keeps_waiting = args.wait && args.timeout.is_none_or(|timeout| waited < timeout);
        let progress = match args.admin.call_async(endpoints::STATUS.untyped(), &()).await {
            Ok(document) => {
                let status: Status = parse(document.clone())?;
                let health = assess_in_detail(&status, &args.admin.flags());
                let mut problems = status.cluster.nodes.iter().filter_map(Problem::of);
                if retries > 0 && problems.any(|problem| problem.may_be_starting()) {
                    retries -= 1;
                } else if health.report.is_settled || !keeps_waiting {
                    return Ok((document, status, health));
                }
                let mut parts = vec![headline(&health.report)];
                parts.extend(status.time_left.map(time_left));
                parts.join(" ")
            }
            // The node itself may be restarting.
            Err(failure) if keeps_waiting && failure.is_retryable() => failure.message().to_owned(),
            Err(failure) => return Err(failure),
        };
        if args.wait && progress != reported {
            note(&format!("waiting: {progress}"));
            reported = progress;
        }
        world.sleep(POLL_INTERVAL).await;
    }
}
