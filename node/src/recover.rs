//! `scaidrived recover`: the way out when most voting nodes are gone for good.

use std::net::SocketAddr;

use clap::Args;
use node_assembly::recover::{
    self, AgreementError, FollowError, Following, RecoverError, Recovered, Survey,
};
use node_assembly::{FolderError, JoinSettings, Settings};
use node_base::{Duration, NodeId};
use node_os::{RealWorld, is_taken};
use node_world::World;
use serde_json::{Value, json};

use crate::address::{advertised_to, keep};
use crate::cluster::{not_joined, runtime};
use crate::outcome::{Exit, Failure};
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
pub(crate) struct How {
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
}

/// Looks at a node that does not run, recovers it, or has it follow. `flags` are those that `serve`
/// needs.
pub(crate) fn run(
    settings: &Settings,
    how: &How,
    flags: &str,
    as_json: bool,
) -> Result<(), Failure> {
    start_log(&settings.log)?;
    let runtime = runtime()?;
    block_on(&runtime, async {
        // Whom it speaks to, it speaks to as a stranger.
        let world = RealWorld::client(runtime.handle());
        if how.follow {
            follow(&world, settings, how, flags, as_json).await
        } else if how.survivor {
            survive(&world, settings, how, flags, as_json).await
        } else {
            look(&world, settings, flags, as_json).await
        }
    })
}

/// What the data directories tell, where they can be looked at. Where the tables are gone nobody
/// looks: new ones would be made, and hide it.
pub(crate) async fn seen(world: &World, settings: &Settings) -> Option<Survey> {
    let tables = settings.data_dirs.first()?.join("raft/tables");
    let are_there = world.disk().list(&tables).is_ok_and(|entries| !entries.is_empty());
    let (inner, settings) = (world.clone(), settings.clone());
    // A task of its own: the engine panics at some pages that are damaged.
    let look = async move { recover::survey(&inner, &settings).await.ok() };
    if are_there { world.spawn(look).await.ok().flatten() } else { None }
}

fn home(settings: &Settings) -> String {
    settings.data_dirs.first().cloned().unwrap_or_default().display().to_string()
}

async fn look(
    world: &World,
    settings: &Settings,
    flags: &str,
    as_json: bool,
) -> Result<(), Failure> {
    let survey = recover::survey(world, settings).await.map_err(|error| refusal(&error))?;
    if as_json {
        return print_json(&document(&survey));
    }
    let known = survey.agreement.own().map(|own| own.address.as_str());
    let to_serve = to_serve(flags, settings, known);
    lines(&survey, flags, &to_serve).iter().try_for_each(|line| print_line(line))
}

/// Whether the settings say where others reach this node.
fn is_told(settings: &Settings) -> bool {
    settings.advertise.is_some() || settings.cluster_listen != Settings::default().cluster_listen
}

/// What `serve` needs: `flags`, and the address at which the others know the node, where the
/// settings say none. Served at the default one, it would be reached by nobody.
fn to_serve(flags: &str, settings: &Settings, known: Option<&str>) -> String {
    let known = known.filter(|_| !is_told(settings)).and_then(|at| at.parse::<SocketAddr>().ok());
    match known.filter(|at| *at != settings.cluster_listen) {
        Some(at) => format!("{flags} --cluster-listen {at}"),
        None => flags.to_owned(),
    }
}

fn names<T: ToString>(all: impl IntoIterator<Item = T>) -> String {
    all.into_iter().map(|one| one.to_string()).collect::<Vec<_>>().join(", ")
}

/// Whether the node goes on by itself when it is started.
fn votes_alone(survey: &Survey) -> bool {
    survey.agreement.voters.all() == [survey.agreement.node]
}

fn lines(survey: &Survey, flags: &str, to_serve: &str) -> Vec<String> {
    let found = &survey.agreement;
    let address = found.own().map(|own| format!(", at {}", own.address)).unwrap_or_default();
    let applied = found.applied_entry.map_or("nothing".to_owned(), |entry| entry.to_string());
    let drives = match &survey.missing[..] {
        [] => "all present".to_owned(),
        missing => format!("missing: {}", names(missing)),
    };
    let mut lines = vec![
        format!("Node {} of cluster {:032x}{address}", found.node, found.cluster),
        format!("Raft log  ends at {} (term, leader, entry)", found.end),
        format!("Metadata  last entry applied: {applied}"),
        format!("Voters    {}", found.voters),
        format!("Drives    {drives}"),
    ];
    if votes_alone(survey) {
        lines.push("Next      This node is the only voter and needs no recovery:".to_owned());
        lines.push(format!("          scaidrived serve{to_serve}"));
        return lines;
    }
    lines.extend([
        "Next      If a majority of the voters can be started, start them instead.".to_owned(),
        "          Otherwise, on the remaining node whose log ends latest, run:".to_owned(),
        format!("          scaidrived recover --survivor --accept-loss{flags}"),
    ]);
    lines
}

fn document(survey: &Survey) -> Value {
    let found = &survey.agreement;
    let sets = found.voters.sets().iter().map(|set| set.iter().map(|node| node.0).collect());
    let nodes = found.nodes.iter().map(
        |node| json!({ "node": node.id.0, "address": node.address, "seat": node.seat.name() }),
    );
    json!({
        "node": found.node.0,
        "cluster": format!("{:032x}", found.cluster),
        "address": found.own().map(|own| own.address.clone()),
        "log_end": {
            "term": found.end.term,
            "leader": found.end.leader,
            "entry": found.end.entry,
        },
        "applied_entry": found.applied_entry,
        "voters": found.voters.all().iter().map(|node| node.0).collect::<Vec<_>>(),
        "voter_sets": sets.collect::<Vec<Vec<_>>>(),
        "nodes": nodes.collect::<Vec<_>>(),
        "missing_drives": survey.missing.iter().map(ToString::to_string).collect::<Vec<_>>(),
        "votes_alone": votes_alone(survey),
    })
}

async fn survive(
    world: &World,
    settings: &Settings,
    how: &How,
    flags: &str,
    as_json: bool,
) -> Result<(), Failure> {
    if !how.accept_loss {
        let message = "nothing was changed: recovery loses acknowledged writes that this node \
                       did not receive, and chunks with too few shards on the remaining nodes";
        return Err(Failure::new(Exit::Usage, message).hint(
            "first compare the logs of all remaining nodes and copy the data directory's \
                   raft folder; then add --accept-loss",
        ));
    }
    // What was cut off in the middle cannot be looked at, and goes on.
    if !how.others_are_lost
        && let Some(survey) = seen(world, settings).await
    {
        check_most_are_lost(world, &survey).await?;
    }
    let recovered = recover::recover(world, settings, how.without_drives).await;
    let Recovered { node, address, end, token } = recovered.map_err(|error| refusal(&error))?;
    if as_json {
        return print_json(&json!({
            "node": node.0,
            "address": address,
            "log_end": end.to_string(),
            "token": token,
            "data_dir": home(settings),
        }));
    }
    print_line(&format!("Recovered node {node} as a one-node cluster, with its log up to {end}."))?;
    let to_serve = to_serve(flags, settings, Some(&address));
    print_line(&format!("  Next  scaidrived serve{to_serve}"))?;
    print_line("  Then  on each other remaining node, while it is stopped:")?;
    print_line(&format!("        scaidrived recover --follow --via {address} --data-dir DIR \\"))?;
    print_line(&format!("          --token {token}"))?;
    print_line("        (valid for 24 hours; `scaidrived join-token` creates another)")
}

/// How long another node has to take a connection.
const ANSWER_MAX: Duration = Duration::from_secs(2);

/// Refuses to make a second cluster beside the one that still goes on.
async fn check_most_are_lost(world: &World, survey: &Survey) -> Result<(), Failure> {
    let found = &survey.agreement;
    let is_other_voter = |id: NodeId| id != found.node && found.voters.contains(id);
    let mut running = Vec::new();
    for node in found.nodes.iter().filter(|node| is_other_voter(node.id)) {
        if world.within(ANSWER_MAX, is_taken(&node.address)).await == Ok(true) {
            running.push(node);
        }
    }
    if !found.voters.is_quorum(|id| running.iter().any(|node| node.id == id)) {
        return Ok(());
    }
    let running = names(running.iter().map(|node| format!("{} at {}", node.id, node.address)));
    let message = format!("nothing was changed: a majority of the voters is running: {running}");
    Err(Failure::new(Exit::Unavailable, message).hint(
        "start this node normally and it rejoins them. To abandon them, stop them first. If \
               something else now answers at their addresses, add --others-are-lost",
    ))
}

async fn follow(
    world: &World,
    settings: &Settings,
    how: &How,
    flags: &str,
    as_json: bool,
) -> Result<(), Failure> {
    let join = JoinSettings { via: how.via.clone(), token: how.token.clone().unwrap_or_default() };
    // What is wrong with the data is said when it is to follow.
    let before = seen(world, settings).await;
    let known = before.as_ref().and_then(|survey| survey.agreement.own());
    let to_serve = to_serve(flags, settings, known.map(|own| own.address.as_str()));
    let following = Following {
        join,
        address: is_told(settings).then(|| advertised_to(&how.via, settings)).transpose()?,
        wish: None,
        release: release(),
        accept_loss: how.accept_loss,
        without_drives: how.without_drives,
    };
    let followed = recover::follow(world, settings, &following).await;
    let node: NodeId = followed.map_err(|error| refusal(&error))?;
    if let Some(address) = &following.address {
        keep(world, settings, address);
    }
    if as_json {
        return print_json(&json!({ "node": node.0, "data_dir": home(settings) }));
    }
    print_line(&format!(
        "Joined the recovered cluster as node {node}, keeping this node's shards."
    ))?;
    print_line(&format!("  Next  scaidrived serve{to_serve}"))
}

fn refusal(error: &RecoverError) -> Failure {
    let failure = Failure::because("nothing was recovered", error);
    let agreement = match error {
        RecoverError::Follow(FollowError::Join(error)) => return not_joined(error),
        RecoverError::Follow(FollowError::Further { .. } | FollowError::Unknown) => {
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
        RecoverError::Agreement(error) | RecoverError::Follow(FollowError::Look(error)) => error,
    };
    match agreement {
        AgreementError::Folder(FolderError::InUse { .. }) => {
            failure.exit(Exit::Unavailable).hint("stop the node first")
        }
        AgreementError::Nobody { .. } | AgreementError::Empty => failure.exit(Exit::NotFound),
        AgreementError::Alone { .. } => failure.exit(Exit::Conflict),
        _ => failure,
    }
}

#[cfg(test)]
mod tests {
    use node_assembly::Settings;

    use super::to_serve;

    #[test]
    fn a_recovered_node_is_served_where_the_others_know_it() {
        let (flags, known) = (" --data-dir /srv/a", Some("10.0.0.1:8001"));
        let settings = Settings::default();
        let told = to_serve(flags, &settings, known);
        assert_eq!(told, " --data-dir /srv/a --cluster-listen 10.0.0.1:8001");
        for known in [None, Some("127.0.0.1:8001"), Some("a.lan:8001")] {
            assert_eq!(to_serve(flags, &settings, known), flags);
        }
        let settings = Settings { advertise: Some("a.lan:8001".to_owned()), ..settings };
        assert_eq!(to_serve(flags, &settings, known), flags);
    }
}
