//! Commands that bootstrap a cluster, join it, change a node's role and limit the repair rate.
//!
//! `init` and `join` prepare the data directory of a stopped node, and refuse one that already
//! belongs to a cluster. The others send a request to the running node.

use std::path::PathBuf;

use api_types::Patch;
use api_types::v1::cluster::{AdmitNodes, JoinTicket, NodeSeat, OpenJoinTokenList, PatchRepair};
use api_types::v1::cluster_layout::LayoutChange;
use clap::Args;
use hyper::Method;
use node_assembly::socket::endpoints;
use node_assembly::socket::health::sum;
use node_assembly::{Addresses, Authority, JoinError, JoinSettings, Node, Settings};
use node_base::NodeId;
use node_os::RealWorld;
use node_world::{OpenMode, World};
use serde_json::{Value, json};

use crate::address::{advertised, advertised_for_join, save_address};
use crate::failure::{Exit, Failure};
use crate::input::{bytes, duration};
use crate::layout::{self, ChangeFlags};
use crate::output::{print_json, print_line, size};
use crate::ready::{NO_SIGN_IN, SignIn};
use crate::runtime::block_on;
use crate::serve::{JOIN_MARKER, bind, release, start_failure, start_log};
use crate::socket::AdminClient;

#[derive(Debug, Args)]
pub(crate) struct JoinArgs {
    /// Cluster address (port 8001 by default) of an existing node; may be repeated
    #[arg(long, value_name = "HOST:PORT", required = true)]
    via: Vec<String>,
    /// Join token, from `scaidrived join-token` on an existing node
    #[arg(long, value_name = "TOKEN", env = "SCAIDRIVE_JOIN_TOKEN", hide_env_values = true)]
    token: String,
    /// Node number to request [default: the next unused one]
    #[arg(long, value_name = "NUMBER")]
    node: Option<u64>,
}

#[derive(Debug, Args)]
pub(crate) struct JoinTokenArgs {
    /// Lifetime of the token, from 1s to 30d
    #[arg(long, value_name = "DURATION", default_value = "1h", value_parser = duration)]
    ttl: u64,
    /// Number of nodes that may join with it
    #[arg(long, value_name = "COUNT", default_value_t = 1)]
    uses: u32,
    /// List the tokens that can still admit a node
    #[arg(long, conflicts_with_all = ["ttl", "uses", "revoke"])]
    list: bool,
    /// Revoke the token with this id, as --list shows it
    #[arg(long, value_name = "ID", conflicts_with_all = ["ttl", "uses"])]
    revoke: Option<String>,
    #[command(flatten)]
    admin: AdminClient,
}

#[derive(Debug, Args)]
pub(crate) struct NodeArgs {
    /// The node's number, as `status` shows it
    node: u64,
    /// Accept a lower failure tolerance without asking
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    admin: AdminClient,
}

#[derive(Debug, Args)]
pub(crate) struct DrainArgs {
    /// The node's number, as `status` shows it
    node: u64,
    #[command(flatten)]
    flags: ChangeFlags,
}

#[derive(Debug, Args)]
pub(crate) struct RemoveArgs {
    /// The node's number, as `status` shows it
    node: u64,
    /// Remove the node before its data has been moved or rebuilt. This can lose data
    #[arg(long)]
    force: bool,
    #[command(flatten)]
    admin: AdminClient,
}

#[derive(Debug, Args)]
pub(crate) struct RepairRateArgs {
    /// Bytes per second per node (at least 977KiB), or `none` for no limit. Omit it to show the
    /// limit
    #[arg(value_parser = rate)]
    rate: Option<Rate>,
    #[command(flatten)]
    admin: AdminClient,
}

/// Bytes per second; `None` for no limit.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Rate(pub(crate) Option<u64>);

fn rate(text: &str) -> Result<Rate, String> {
    if text.eq_ignore_ascii_case("none") {
        return Ok(Rate(None));
    }
    bytes(text.trim_end_matches("/s")).map(|rate| Rate(Some(rate)))
}

pub(crate) fn runtime() -> Result<tokio::runtime::Runtime, Failure> {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    builder
        .enable_all()
        .build()
        .map_err(|error| Failure::because("cannot start the runtime", &error))
}

pub(crate) async fn identity(
    world: &World,
    settings: &Settings,
) -> Result<Option<NodeId>, Failure> {
    node_assembly::identity(world, settings).await.map_err(|error| start_failure(&error))
}

fn already_member(settings: &Settings, node: NodeId, flags: &str) -> Failure {
    let folder = first_data_dir(settings).display().to_string();
    Failure::new(Exit::Conflict, format!("{folder} already belongs to node {node} of a cluster"))
        .hint(format!("start it: scaidrived serve{flags}"))
}

/// The first data directory, which also holds the metadata and the admin socket.
pub(crate) fn first_data_dir(settings: &Settings) -> PathBuf {
    settings.data_dirs.first().cloned().unwrap_or_default()
}

/// Bootstraps a cluster and prints a join token. `flags` go into the suggested `serve` command.
pub(crate) fn init(settings: &Settings, flags: &str, as_json: bool) -> Result<(), Failure> {
    start_log(&settings.log)?;
    let runtime = runtime()?;
    block_on(&runtime, async {
        let handle = runtime.handle();
        let address = advertised(settings)?;
        if let Some(node) = identity(&RealWorld::client(handle), settings).await? {
            return Err(already_member(settings, node, flags));
        }
        let scheme = if settings.tls_cert.is_some() { "https" } else { "http" };
        let public_url = settings.public_url.clone();
        let addresses = Addresses {
            node: node_assembly::FIRST_NODE,
            public_url: public_url.unwrap_or_else(|| format!("{scheme}://{}", settings.listen)),
            cluster: address.clone(),
        };
        let world = RealWorld::offline(handle, addresses.node);
        let standalone = Settings { join: None, ..settings.clone() };
        let node = Node::start(world, &standalone, addresses, release())
            .await
            .map_err(|error| start_failure(&error))?;
        let token =
            node.ops().cluster().create_join_token(Authority::Operator, 24 * 3_600, 1).await;
        let first = node.first_sign_in.clone();
        let stopped = node.stop().await;
        let token =
            token.map_err(|error| Failure::because("cannot create a join token", &error))?;
        stopped.map_err(|error| Failure::because("cannot sync the metadata store", &error))?;
        if as_json {
            let first = first.map(|to| json!({ "email": to.email, "password": to.password }));
            return print_json(&json!({
                "node": node_assembly::FIRST_NODE.0,
                "join_token": token,
                "data_dir": first_data_dir(settings).display().to_string(),
                "first_sign_in": first,
            }));
        }
        print_line(&format!("Created a new cluster. This is node 1, at {address}."))?;
        if let Some(first) = first {
            let line =
                format!("  Administrator  {}\n  Password       {}", first.email, first.password);
            print_line(&line)?;
        }
        if SignIn::from_settings(settings) == SignIn::Disabled {
            print_line(&format!("  Warning        {NO_SIGN_IN}"))?;
        }
        print_line(&format!("  Join token     {token}"))?;
        print_line("                 (valid for one node, for 24 hours)")?;
        print_line(&format!("  Next           scaidrived serve{flags}"))
    })
}

/// Joins an existing cluster. `flags` go into the suggested `serve` command.
pub(crate) fn join(
    settings: &Settings,
    args: &JoinArgs,
    flags: &str,
    as_json: bool,
) -> Result<(), Failure> {
    start_log(&settings.log)?;
    let runtime = runtime()?;
    block_on(&runtime, async {
        let world = RealWorld::client(runtime.handle());
        if let Some(node) = identity(&world, settings).await? {
            return Err(already_member(settings, node, flags));
        }
        // Even if the join fails, a later `serve` must not bootstrap a new cluster here.
        let mark = world.disk().open(&first_data_dir(settings).join(JOIN_MARKER), OpenMode::Create);
        mark.map_err(|error| Failure::because("cannot write to the data directory", &error))?;
        let address = advertised_for_join(&args.via, settings)?;
        // Fails if another node on this machine already uses the address.
        drop(bind("cluster_listen", settings.cluster_listen)?);
        let join = JoinSettings { via: args.via.clone(), token: args.token.trim().to_owned() };
        let joining = Settings { join: Some(join), ..settings.clone() };
        let requested_id = args.node.map(NodeId);
        let node =
            node_assembly::resolve_node_id(&world, &joining, &address, requested_id, &release())
                .await
                .map_err(|error| start_failure(&error))?;
        save_address(&world, settings, &address);
        if as_json {
            let folder = first_data_dir(settings).display().to_string();
            return print_json(&json!({"node": node.0, "address": address, "data_dir": folder}));
        }
        print_line(&format!("Joined the cluster as node {node}, at {address}."))?;
        print_line(&format!("  Next  scaidrived serve{flags}"))
    })
}

pub(crate) fn join_failure(error: &JoinError) -> Failure {
    let failure = Failure::because("cannot join the cluster", error);
    let new_token = "create a new token on a node of the cluster: scaidrived join-token";
    match error {
        JoinError::Refused(refusal) if refusal.is_token_error() => {
            failure.exit(Exit::NotAllowed).hint(new_token)
        }
        JoinError::Refused(_) => failure.exit(Exit::Conflict),
        JoinError::Token => failure.exit(Exit::Usage).hint(new_token),
        JoinError::NoMember { why, .. } if why.contains("clock") => {
            failure.hint("compare `date` on both machines, and correct the clock that is wrong")
        }
        JoinError::NoMember { .. } => failure.hint(
            "--via (join.via) must be a node's cluster address, port 8001 by default, \
                          and --token (join.token) must come from `scaidrived join-token` in that \
                          cluster",
        ),
        JoinError::Unavailable(_) => failure.exit(Exit::Unavailable).hint(
            "check that --via (join.via) is the cluster address of a running node, and that \
                   `scaidrived status` there shows a leader",
        ),
        _ => failure,
    }
}

fn list_join_tokens(admin: &AdminClient) -> Result<(), Failure> {
    let list: OpenJoinTokenList = admin.get("/cluster/join-tokens")?;
    if admin.json {
        return print_json(&list);
    }
    if list.join_tokens.is_empty() {
        return print_line("No join token is open.");
    }
    for token in list.join_tokens {
        let creator = token.created_by.unwrap_or_else(|| "the command line".to_owned());
        let (id, until, uses) = (token.id, token.expires_at.0, token.uses_left);
        print_line(&format!("{id}  valid until {until}  uses left: {uses}  from {creator}"))?;
    }
    Ok(())
}

pub(crate) fn join_token(args: &JoinTokenArgs) -> Result<(), Failure> {
    if args.list {
        return list_join_tokens(&args.admin);
    }
    if let Some(id) = &args.revoke {
        let result: Value =
            args.admin.send(Method::DELETE, &format!("/cluster/join-tokens/{id}"), &())?;
        return print_result(&args.admin, &result, &format!("Revoked the join token {id}."));
    }
    let seconds = u32::try_from(args.ttl).expect("a duration is at most 30 days");
    let request = AdmitNodes { expires_in_seconds: Some(seconds), uses: Some(args.uses) };
    let JoinTicket { token, uses, .. } =
        args.admin.send(Method::POST, "/cluster/nodes", &request)?;
    let result = json!({ "token": token, "expires_in": seconds, "uses": uses });
    print_result(&args.admin, &result, &token)
}

/// Returns what `--json` prints. `force` skips the check that a drain or removal is safe.
fn set_desired_role(
    admin: &AdminClient,
    node: u64,
    seat: NodeSeat,
    force: bool,
) -> Result<Value, Failure> {
    let send = |method, rest: &str| {
        admin.send::<Value>(method, &format!("/cluster/nodes/{node}{rest}"), &()).map(drop)
    };
    match seat {
        NodeSeat::MayVote => send(Method::POST, "/promote")?,
        NodeSeat::Learns => admin.call(endpoints::DEMOTE_NODE, &node.to_string())?,
        NodeSeat::Drains if force => admin.call(endpoints::FORCE_DRAIN, &node.to_string())?,
        NodeSeat::Drains => send(Method::POST, "/drain")?,
        NodeSeat::Removed => send(Method::DELETE, &format!("?force={force}"))?,
    }
    Ok(json!({ "node": node, "seat": seat, "force": force }))
}

fn print_result(admin: &AdminClient, response: &Value, text: &str) -> Result<(), Failure> {
    if admin.json { print_json(response) } else { print_line(text) }
}

pub(crate) fn promote(args: NodeArgs) -> Result<(), Failure> {
    let mut change = LayoutChange::default();
    change.promote_nodes.push(args.node);
    change_role(args, &change, NodeSeat::MayVote, "stores data and is eligible to vote")
}

pub(crate) fn demote(args: NodeArgs) -> Result<(), Failure> {
    let mut change = LayoutChange::default();
    change.demote_nodes.push(args.node);
    let result = "is a learner: it serves requests but does not vote";
    change_role(args, &change, NodeSeat::Learns, result)
}

fn change_role(
    NodeArgs { node, yes, admin }: NodeArgs,
    change: &LayoutChange,
    role: NodeSeat,
    result: &str,
) -> Result<(), Failure> {
    // Both commands cancel a drain, which must also be possible on a full cluster.
    let flags = ChangeFlags { no_wait: true, yes, force: true, admin };
    layout::confirm_role(change, &flags)?;
    let response = set_desired_role(&flags.admin, node, role, false)?;
    print_result(&flags.admin, &response, &format!("Node {node} {result}."))
}

pub(crate) fn remove(RemoveArgs { node, force, admin }: &RemoveArgs) -> Result<(), Failure> {
    let response = set_desired_role(admin, *node, NodeSeat::Removed, *force)?;
    print_result(admin, &response, &format!("Removed node {node} from the cluster."))
}

pub(crate) fn drain(DrainArgs { node, flags }: &DrainArgs) -> Result<(), Failure> {
    let (admin, node) = (&flags.admin, *node);
    let mut change = LayoutChange::default();
    change.drain_nodes.push(node);
    layout::confirm_role(&change, flags)?;
    let response = set_desired_role(admin, node, NodeSeat::Drains, flags.force)?;
    if flags.no_wait {
        let text =
            format!("Draining node {node}. Follow it with: scaidrived status{}", admin.flags());
        return print_result(admin, &response, &text);
    }
    if !admin.json {
        print_line(&format!("Draining node {node}: moving its data to the other nodes."))?;
    }
    layout::follow(admin, "shards moved:", |cluster| {
        let Some(line) = cluster.nodes.iter().find(|it| it.node == node) else { return Ok(None) };
        if line.shown.seat != NodeSeat::Drains {
            let message = format!("the drain was cancelled: node {node} was promoted or demoted");
            return Err(Failure::new(Exit::Conflict, message));
        }
        // The shards of a node that is down are rebuilt by the others.
        let to_rebuild = sum(cluster, |drives| drives.shards_to_repair);
        let left = line.shown.drives.as_ref().map_or(to_rebuild, |drives| drives.shards);
        Ok(line.shown.is_needed.then_some(left))
    })?;
    let next = format!("Node {node} may be removed: scaidrived remove {node}{}", admin.flags());
    print_result(admin, &json!({ "node": node, "may_be_removed": true }), &next)
}

pub(crate) fn repair_rate(RepairRateArgs { rate, admin }: &RepairRateArgs) -> Result<(), Failure> {
    let limit = match *rate {
        Some(Rate(rate)) => {
            let request =
                PatchRepair { bytes_per_second_max: rate.map_or(Patch::Clear, Patch::Set) };
            let result = admin.send::<Value>(Method::PATCH, "/cluster/repair", &request);
            result.map_err(|failure| {
                match failure.message().starts_with("bytes_per_second_max") {
                    true => {
                        failure.reworded("The repair rate must be at least 977 KiB/s.".to_owned())
                    }
                    false => failure,
                }
            })?;
            rate
        }
        None => admin.call(endpoints::STATUS, &())?.cluster.repair_rate,
    };
    let text = match limit {
        Some(rate) => format!("Repair is limited to {}/s per node.", size(rate)),
        None => "Repair has no rate limit.".to_owned(),
    };
    print_result(admin, &json!({ "bytes_per_second": limit }), &text)
}
