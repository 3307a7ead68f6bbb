//! `scaidrived recover`: rebuilds a cluster from stopped nodes after a permanent loss of quorum.
//!
//! One node, the survivor, becomes a one-node cluster. The others then follow it: they rejoin and
//! keep their shards. Committed writes may be lost, so the operator must confirm. To avoid split
//! brain, the command by default refuses while a quorum of the old voters is reachable.

use std::net::SocketAddr;

use clap::Args;
use node_assembly::recover::{
    self, FollowError, FollowOptions, NodeInfo, RaftRecoverError, RecoverError, Recovered,
};
use node_assembly::{FolderError, JoinSettings, Settings};
use node_base::{Duration, NodeId};
use node_os::{RealWorld, is_listening};
use node_world::World;
use serde_json::{Value, json};

use crate::address::{advertised_for_join, save_address};
use crate::cluster::{join_failure, runtime};
use crate::failure::{Exit, Failure, warn};
use crate::output::{print_json, print_line};
use crate::runtime::block_on;
use crate::serve::{release, start_log};

pub(crate) const EXAMPLE: &str = "\
Without --survivor or --follow, it shows where the node's Raft log ends and
changes nothing. Choose the node whose log ends latest as the survivor.

Exit codes: 0 done, 2 --accept-loss is missing, 4 no node data or a missing
drive, 5 nothing to recover, 6 the node or a majority of voters is running.

Example, where a and b are the two remaining nodes of five:
  scaidrived recover --data-dir /srv/a
  scaidrived recover --survivor --accept-loss --data-dir /srv/a
  scaidrived serve --data-dir /srv/a --cluster-listen 10.0.0.1:8001
  scaidrived recover --follow --via 10.0.0.1:8001 --token TOKEN --data-dir /srv/b
  scaidrived serve --data-dir /srv/b --cluster-listen 10.0.0.2:8001";

#[derive(Debug, Args)]
pub(crate) struct RecoverArgs {
    /// Make this node the first node of the recovered cluster, keeping its data
    #[arg(long, conflicts_with = "follow")]
    survivor: bool,
    /// Join the recovered cluster, keeping the shards on this node's drives
    #[arg(long, requires_all = ["via", "token"])]
    follow: bool,
    /// Cluster address of the survivor; may be repeated
    #[arg(long, value_name = "HOST:PORT", requires = "follow")]
    via: Vec<String>,
    /// The token that --survivor printed, or one from `scaidrived join-token` on the survivor
    #[arg(long, value_name = "TOKEN", env = "SCAIDRIVE_JOIN_TOKEN", hide_env_values = true)]
    token: Option<String>,
    /// Confirm that acknowledged writes may be lost
    #[arg(long)]
    accept_loss: bool,
    /// Continue even though a majority of the voters' addresses accept connections
    #[arg(long, requires = "survivor")]
    others_are_lost: bool,
    /// Continue without drives that are permanently lost
    #[arg(long)]
    without_drives: bool,
    /// The data is an older snapshot: make clients merge, and start paused
    #[arg(long, requires = "survivor", conflicts_with = "follow")]
    rolled_back: bool,
}

/// `flags` go into the suggested commands.
pub(crate) fn run(
    settings: &Settings,
    args: &RecoverArgs,
    flags: &str,
    as_json: bool,
) -> Result<(), Failure> {
    start_log(&settings.log)?;
    let runtime = runtime()?;
    block_on(&runtime, async {
        // A follower contacts the survivor without a node identity, like any joining node.
        let world = RealWorld::client(runtime.handle());
        if args.follow {
            follow(&world, settings, args, flags, as_json).await
        } else if args.survivor {
            recover_survivor(&world, settings, args, flags, as_json).await
        } else {
            print_state(&world, settings, flags, as_json).await
        }
    })
}

/// Reads a stopped node's state, if possible. A missing metadata store is not opened, because that
/// would create an empty one and hide the loss.
pub(crate) async fn try_inspect(world: &World, settings: &Settings) -> Option<NodeInfo> {
    let tables = settings.data_dirs.first()?.join("raft/tables");
    let exists = world.disk().list(&tables).is_ok_and(|entries| !entries.is_empty());
    let (inner, settings) = (world.clone(), settings.clone());
    // In its own task, because the storage engine panics on some corrupt pages.
    let read = async move { recover::inspect(&inner, &settings).await.ok() };
    if exists { world.spawn(read).await.ok().flatten() } else { None }
}

fn data_dir_text(settings: &Settings) -> String {
    settings.data_dirs.first().cloned().unwrap_or_default().display().to_string()
}

async fn print_state(
    world: &World,
    settings: &Settings,
    flags: &str,
    as_json: bool,
) -> Result<(), Failure> {
    let state = recover::inspect(world, settings).await.map_err(|error| recover_failure(&error))?;
    if as_json {
        return print_json(&to_json(&state));
    }
    let known = state.raft.own().map(|own| own.address.as_str());
    let serve_flags = serve_flags(flags, settings, known);
    lines(&state, flags, &serve_flags).iter().try_for_each(|line| print_line(line))
}

fn has_explicit_address(settings: &Settings) -> bool {
    settings.advertise.is_some() || settings.cluster_listen != Settings::default().cluster_listen
}

/// Returns the flags for `serve`. Unless the settings have a cluster address, it adds the one that
/// peers know, because they could not reach the default.
fn serve_flags(flags: &str, settings: &Settings, known: Option<&str>) -> String {
    let known = known
        .filter(|_| !has_explicit_address(settings))
        .and_then(|at| at.parse::<SocketAddr>().ok());
    match known.filter(|at| *at != settings.cluster_listen) {
        Some(at) => format!("{flags} --cluster-listen {at}"),
        None => flags.to_owned(),
    }
}

fn comma_list<T: ToString>(all: impl IntoIterator<Item = T>) -> String {
    all.into_iter().map(|one| one.to_string()).collect::<Vec<_>>().join(", ")
}

fn is_sole_voter(state: &NodeInfo) -> bool {
    state.raft.voters.all() == [state.raft.node]
}

fn lines(state: &NodeInfo, flags: &str, serve_flags: &str) -> Vec<String> {
    let raft = &state.raft;
    let address = raft.own().map(|own| format!(", at {}", own.address)).unwrap_or_default();
    let applied = raft.applied_entry.map_or("nothing".to_owned(), |entry| entry.to_string());
    let drives = match &state.missing[..] {
        [] => "all present".to_owned(),
        missing => format!("missing: {}", comma_list(missing)),
    };
    let mut lines = vec![
        format!("Node {} of cluster {:032x}{address}", raft.node, raft.cluster),
        format!("Raft log  ends at {} (term, leader, entry)", raft.end),
        format!("Metadata  last entry applied: {applied}"),
        format!("Voters    {}", raft.voters),
        format!("Drives    {drives}"),
    ];
    if is_sole_voter(state) && !raft.is_log_deleted {
        lines.push("Next      This node is the only voter and needs no recovery:".to_owned());
        lines.push(format!("          scaidrived serve{serve_flags}"));
        return lines;
    }
    lines.extend([
        "Next      If a majority of the voters can be started, start them instead.".to_owned(),
        "          Otherwise, on the remaining node whose log ends latest, run:".to_owned(),
        format!("          scaidrived recover --survivor --accept-loss{flags}"),
    ]);
    lines
}

fn to_json(state: &NodeInfo) -> Value {
    let raft = &state.raft;
    let sets = raft.voters.sets().iter().map(|set| set.iter().map(|node| node.0).collect());
    let nodes = raft.nodes.iter().map(
        |it| json!({ "node": it.id.0, "address": it.address, "seat": it.desired_role.name() }),
    );
    json!({
        "node": raft.node.0,
        "cluster": format!("{:032x}", raft.cluster),
        "address": raft.own().map(|own| own.address.clone()),
        "log_end": {
            "term": raft.end.term,
            "leader": raft.end.leader,
            "entry": raft.end.entry,
        },
        "applied_entry": raft.applied_entry,
        "voters": raft.voters.all().iter().map(|node| node.0).collect::<Vec<_>>(),
        "voter_sets": sets.collect::<Vec<Vec<_>>>(),
        "nodes": nodes.collect::<Vec<_>>(),
        "missing_drives": state.missing.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "votes_alone": is_sole_voter(state),
    })
}

async fn recover_survivor(
    world: &World,
    settings: &Settings,
    args: &RecoverArgs,
    flags: &str,
    as_json: bool,
) -> Result<(), Failure> {
    if !args.accept_loss {
        let message = "nothing was changed: recovery loses acknowledged writes that this node \
                       did not receive, and chunks with too few shards on the remaining nodes";
        return Err(Failure::new(Exit::Usage, message).hint(
            "first compare the logs of all remaining nodes and copy the data directory's \
                   raft folder; then add --accept-loss",
        ));
    }
    // An interrupted recovery cannot be inspected, so it resumes without this check.
    if !args.others_are_lost
        && let Some(state) = try_inspect(world, settings).await
    {
        check_quorum_is_lost(world, &state).await?;
    }
    let recovered = recover::recover(world, settings, args.without_drives, args.rolled_back).await;
    let Recovered { node, address, end, token } =
        recovered.map_err(|error| recover_failure(&error))?;
    if args.rolled_back {
        warn(
            "access that ended after the snapshot is back. Repeat later revocations and legal \
             holds, then run `scaidrived resume all`; see \
             deploy/runbooks/restore.md#repeat-revocations",
        );
    }
    if as_json {
        return print_json(&json!({
            "node": node.0,
            "address": address,
            "log_end": end.to_string(),
            "token": token,
            "data_dir": data_dir_text(settings),
        }));
    }
    print_line(&format!("Recovered node {node} as a one-node cluster, with its log up to {end}."))?;
    let serve_flags = serve_flags(flags, settings, Some(&address));
    print_line(&format!("  Next  scaidrived serve{serve_flags}"))?;
    print_line("  Then  on each other remaining node, while it is stopped:")?;
    print_line(&format!("        scaidrived recover --follow --via {address} --data-dir DIR \\"))?;
    print_line(&format!("          --token {token}"))?;
    print_line("        (valid for 24 hours; `scaidrived join-token` creates another)")
}

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// Fails if a quorum of the voters accepts connections.
async fn check_quorum_is_lost(world: &World, state: &NodeInfo) -> Result<(), Failure> {
    let raft = &state.raft;
    let is_other_voter = |id: NodeId| id != raft.node && raft.voters.contains(id);
    let mut running = Vec::new();
    for node in raft.nodes.iter().filter(|node| is_other_voter(node.id)) {
        if world.within(CONNECT_TIMEOUT, is_listening(&node.address)).await == Ok(true) {
            running.push(node);
        }
    }
    if !raft.voters.is_quorum(|id| running.iter().any(|node| node.id == id)) {
        return Ok(());
    }
    let running = comma_list(running.iter().map(|node| format!("{} at {}", node.id, node.address)));
    let message = format!("nothing was changed: a majority of the voters is running: {running}");
    Err(Failure::new(Exit::Unavailable, message).hint(
        "start this node normally and it rejoins them. To abandon them, stop them first. If \
               something else now answers at their addresses, add --others-are-lost",
    ))
}

async fn follow(
    world: &World,
    settings: &Settings,
    args: &RecoverArgs,
    flags: &str,
    as_json: bool,
) -> Result<(), Failure> {
    let join =
        JoinSettings { via: args.via.clone(), token: args.token.clone().unwrap_or_default() };
    // `recover::follow` reports unreadable data below.
    let before = try_inspect(world, settings).await;
    let known = before.as_ref().and_then(|state| state.raft.own());
    let serve_flags = serve_flags(flags, settings, known.map(|own| own.address.as_str()));
    let following = FollowOptions {
        join,
        address: has_explicit_address(settings)
            .then(|| advertised_for_join(&args.via, settings))
            .transpose()?,
        requested_id: None,
        release: release(),
        accept_loss: args.accept_loss,
        without_drives: args.without_drives,
    };
    let followed = recover::follow(world, settings, &following).await;
    let node: NodeId = followed.map_err(|error| recover_failure(&error))?;
    if let Some(address) = &following.address {
        save_address(world, settings, address);
    }
    if as_json {
        return print_json(&json!({ "node": node.0, "data_dir": data_dir_text(settings) }));
    }
    print_line(&format!(
        "Joined the recovered cluster as node {node}, keeping this node's shards."
    ))?;
    print_line(&format!("  Next  scaidrived serve{serve_flags}"))
}

fn recover_failure(error: &RecoverError) -> Failure {
    let failure = Failure::because("nothing was recovered", error);
    let cause = match error {
        RecoverError::Follow(FollowError::Join(error)) => return join_failure(error),
        RecoverError::Follow(FollowError::LogAhead { .. } | FollowError::Unknown) => {
            return failure.exit(Exit::Usage).hint(
                "add --accept-loss to discard the entries that only this node has, or make \
                       this node the survivor to keep them",
            );
        }
        RecoverError::Follow(FollowError::Already { .. }) => return failure.exit(Exit::Conflict),
        RecoverError::Drives { .. } => {
            return failure.exit(Exit::NotFound).hint(
                "give all of the node's data directories with --data-dir, or use \
                       --without-drives if some are permanently lost",
            );
        }
        RecoverError::NoFolder | RecoverError::NoAddress => {
            return failure.exit(Exit::Usage).hint(
                "give the same flags as for `scaidrived serve`, especially --cluster-listen",
            );
        }
        RecoverError::Raft(error) | RecoverError::Follow(FollowError::Inspect(error)) => error,
    };
    match cause {
        RaftRecoverError::Folder(FolderError::InUse { .. }) => {
            failure.exit(Exit::Unavailable).hint("stop the node first")
        }
        RaftRecoverError::NoNodeData { .. } | RaftRecoverError::Empty => {
            failure.exit(Exit::NotFound)
        }
        RaftRecoverError::OnlyVoter { .. } => failure.exit(Exit::Conflict),
        _ => failure,
    }
}

#[cfg(test)]
mod tests {
    use node_assembly::Settings;

    use super::serve_flags;

    #[test]
    fn the_suggested_command_keeps_the_known_address() {
        let (flags, known) = (" --data-dir /srv/a", Some("10.0.0.1:8001"));
        let settings = Settings::default();
        let suggested = serve_flags(flags, &settings, known);
        assert_eq!(suggested, " --data-dir /srv/a --cluster-listen 10.0.0.1:8001");
        for known in [None, Some("127.0.0.1:8001"), Some("a.lan:8001")] {
            assert_eq!(serve_flags(flags, &settings, known), flags);
        }
        let settings = Settings { advertise: Some("a.lan:8001".to_owned()), ..settings };
        assert_eq!(serve_flags(flags, &settings, known), flags);
    }
}
