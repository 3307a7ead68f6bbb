//! `scaidrived may-stop`: answers whether nodes or a zone may be stopped now.

use clap::Args;
use node_assembly::socket::endpoints;
use node_assembly::socket::health::StopRequest;

use crate::failure::{Exit, Failure};
use crate::output::{print_json, print_lines};
use crate::socket::AdminClient;

#[derive(Debug, Args)]
pub(crate) struct MayStopArgs {
    /// Numbers of the nodes that stop together [default: the node that is asked]
    #[arg(value_name = "NODE")]
    nodes: Vec<u64>,
    /// Stop every node of this zone
    #[arg(long, value_name = "ZONE")]
    zone: Option<String>,
    #[command(flatten)]
    admin: AdminClient,
}

pub(crate) fn run(args: MayStopArgs) -> Result<(), Failure> {
    let MayStopArgs { nodes, zone, admin } = args;
    let verdict = admin.call(endpoints::MAY_STOP, &StopRequest { nodes, zone })?;
    let numbers: Vec<String> = verdict.nodes.iter().map(u64::to_string).collect();
    let nodes = format!("node{} {}", if numbers.len() == 1 { "" } else { "s" }, numbers.join(", "));
    if admin.json {
        print_json(&verdict)?;
    } else if verdict.may_stop {
        print_lines(&[format!("You may stop {nodes} now.")])?;
    }
    if verdict.may_stop {
        return Ok(());
    }
    let message = format!("do not stop {nodes} now: {}", verdict.reasons.join("; "));
    Err(Failure::new(Exit::Unavailable, message)
        .hint(format!("see what the cluster needs with `scaidrived status{}`", admin.flags())))
}
