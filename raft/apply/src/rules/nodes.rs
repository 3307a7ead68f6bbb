//! Who is of the cluster: joining, seats, drives, and the map that follows from them.
//!
//! Each node states its own drives; the map is all those of nodes that are in. Whenever that
//! changes, the next epoch of the map is made in the same step, so that two nodes that speak at
//! once lose nothing of one another. A map is retired when every node that is in, or drains, has
//! moved away what only that map led to.

mod layout;

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::{ClusterMap, Drive, Duration, Epoch, NodeId, Release, Sha256};
use raft_meta::query::layout::LayoutInputs;
use raft_meta::query::source;
use raft_schema::caller::Caller;
use raft_schema::command::{CallerKind, ClusterCommand};
use raft_schema::outcome::{Answer, Invalid, JoinRefusal, Noun, Refusal};
use raft_schema::table;
use raft_schema::table::audit::{Category, Severity};
use raft_schema::table::belonging::Belonging;
use raft_schema::table::cluster::{
    Authorities, Authority, Clusters, JoinToken, JoinTokens, Maps, Node, Nodes, Releases,
    RepairRate, RepairRates, Seat,
};
use raft_schema::table::restore::{Integration, LastBackup, PausedIntegrations};
use raft_schema::tables::{Reader, TableError};

use super::audit::{self, Draft};
use super::{Step, Stop, cluster, levels};
use crate::rules::audit::PayloadText;
use crate::rules::authorize;

/// Drives of one node, and bytes of a node's address or zone.
const DRIVES_MAX: usize = 256;
const ADDRESS_MAX: usize = 255;
/// Nodes at one time.
const NODES_MAX: usize = 255;
/// The largest number of a node.
const NUMBER_MAX: u64 = u32::MAX as u64;
/// Tokens that wait, how often one is used, and for how long.
const TOKENS_MAX: usize = 1_000;
const USES_MAX: u32 = 1_000;
/// A certificate, or a key, in bytes.
const AUTHORITY_MAX: usize = 4_096;
const TOKEN_SECONDS_MAX: u32 = 30 * 24 * 3_600;
/// The slowest that repair can be told to be, in bytes a second.
const REPAIR_RATE_MIN: u64 = 1_000_000;

pub(crate) fn run(step: &mut Step<'_>, command: &ClusterCommand) -> Result<Answer, Stop> {
    if command.spec().callers.contains(&CallerKind::User) {
        return operate(step, command);
    }
    let Caller::Node(speaker) = *step.caller else { return Err(Refusal::WrongCaller.into()) };
    match command {
        ClusterCommand::Join { nonce, secret, wish, address, zone } => {
            let (nonce, secret, wish, release) = (*nonce, *secret, *wish, None);
            join(step, &Asking { nonce, secret, wish, address, zone, release })
        }
        ClusterCommand::Enter { nonce, secret, wish, address, zone, release } => {
            let (nonce, secret, wish, release) = (*nonce, *secret, *wish, Some(release));
            join(step, &Asking { nonce, secret, wish, address, zone, release })
        }
        ClusterCommand::StateRelease { release } => levels::state(step, speaker, release),
        ClusterCommand::ForgetRelease { node } => levels::forget(step, *node),
        ClusterCommand::SetOut { node, is_out } => {
            let node = member(step, *node)?;
            keep(step, &Node { is_out: *is_out, ..node })
        }
        ClusterCommand::StateDrives { drives } => state_drives(step, speaker, drives),
        ClusterCommand::Settle { epoch } => settle(step, speaker, *epoch),
        ClusterCommand::SetAuthority { certificate, key } => set_authority(step, certificate, key),
        ClusterCommand::RecordBackup { at } => {
            table::put::<LastBackup>(step.tables, &(), at)?;
            Ok(Answer::Done)
        }
        ClusterCommand::AddJoinToken { .. }
        | ClusterCommand::RevokeJoinToken { .. }
        | ClusterCommand::Resume { .. }
        | ClusterCommand::StageLayout {}
        | ClusterCommand::EditLayout { .. }
        | ClusterCommand::SetSeat { .. }
        | ClusterCommand::RemoveDrained { .. }
        | ClusterCommand::SetRepairRate { .. } => Err(Refusal::WrongCaller.into()),
    }
}

/// What somebody has the cluster do, from a node's own command line or as an administrator of all.
fn operate(step: &mut Step<'_>, command: &ClusterCommand) -> Result<Answer, Stop> {
    let tenant = match step.caller {
        Caller::User(caller) => Some(caller.tenant),
        Caller::Link(_) | Caller::System(_) => return Err(Refusal::WrongCaller.into()),
        Caller::Node(_) => {
            let cluster = table::get::<Clusters>(step.reader(), &())?;
            cluster.and_then(|cluster| cluster.first_tenant)
        }
    };
    if matches!(step.caller, Caller::User(_)) {
        authorize::require_partner_admin(step, None)?;
    }
    let (answer, action, about) = match command {
        ClusterCommand::AddJoinToken { secret, seconds, uses } => {
            let about = vec![("seconds", seconds.to_string()), ("uses", uses.to_string())];
            (add_token(step, *secret, *seconds, *uses)?, "cluster.join_token_added", about)
        }
        ClusterCommand::RevokeJoinToken { id } => {
            let mut secrets =
                table::some::<JoinTokens>(step.reader(), &(), TOKENS_MAX)?.into_iter();
            let key = secrets.find(|(secret,)| JoinToken::id(*secret) == *id);
            let key = key.ok_or(Refusal::NotFound(Noun::JoinToken))?;
            table::delete::<JoinTokens>(step.tables, &key)?;
            (Answer::Done, "cluster.join_token_revoked", vec![("token_id", id.clone())])
        }
        ClusterCommand::SetSeat { node, seat } => {
            let about = vec![("node", node.to_string()), ("seat", seat.name().to_owned())];
            let old = table::get::<Nodes>(step.reader(), &(node.0,))?;
            let old = old.map(|node| ("old_seat", node.seat.name().to_owned()));
            let about = audit::with_details(step, about, old)?;
            (set_seat(step, *node, *seat)?, "cluster.seat_set", about)
        }
        ClusterCommand::RemoveDrained { node } => {
            let about = vec![("node", node.to_string())];
            (remove_drained(step, *node)?, "cluster.node_removed", about)
        }
        ClusterCommand::SetRepairRate { bytes_per_second } => {
            let told = bytes_per_second.map_or("none".to_owned(), |rate| rate.to_string());
            let about = vec![("bytes_per_second", told)];
            let old = table::get::<RepairRates>(step.reader(), &())?;
            let old = old.map(|rate| rate.bytes_per_second).text();
            let about = audit::with_details(step, about, [("old_bytes_per_second", old)])?;
            (set_repair_rate(step, *bytes_per_second)?, "cluster.repair_rate_set", about)
        }
        ClusterCommand::StageLayout {} => (layout::stage(step)?, "cluster.layout_staged", vec![]),
        ClusterCommand::EditLayout { edit } => {
            (layout::edit(step, edit)?, "cluster.layout_changed", layout::describe(edit))
        }
        ClusterCommand::Resume { integrations } => {
            let resumed = resume(step, integrations)?;
            if resumed.is_empty() {
                return Ok(Answer::Done);
            }
            (Answer::Done, "cluster.resumed", vec![("integrations", resumed.join(","))])
        }
        _ => return Err(Refusal::WrongCaller.into()),
    };
    if let Some(tenant) = tenant {
        let (category, severity) = (Category::Admin, Severity::Info);
        audit::record(
            step,
            tenant,
            Draft { category, severity, action, resource: None, payload: about },
        )?;
    }
    Ok(answer)
}

/// Returns the names of those that were paused.
fn resume(step: &mut Step<'_>, wanted: &[Integration]) -> Result<Vec<&'static str>, TableError> {
    let paused = raft_meta::query::restore::paused(step.reader())?.into_iter();
    let (resumed, left): (Vec<_>, Vec<_>) = paused.partition(|kind| wanted.contains(kind));
    if left.is_empty() {
        table::delete::<PausedIntegrations>(step.tables, &())?;
    } else {
        table::put::<PausedIntegrations>(step.tables, &(), &left)?;
    }
    Ok(resumed.into_iter().map(Integration::name).collect())
}

/// A place where a node says it is.
pub(super) fn check_place(address: &str, zone: &str) -> Result<(), Refusal> {
    for (field, text) in [("address", address), ("zone", zone)] {
        if text.len() > ADDRESS_MAX {
            return Err(Refusal::invalid(field, Invalid::TooLong { max: ADDRESS_MAX as u64 }));
        }
    }
    Ok(())
}

/// A node that is of the cluster.
pub(super) fn member(step: &Step<'_>, id: NodeId) -> Result<Node, Stop> {
    let node = table::get::<Nodes>(step.reader(), &(id.0,))?;
    let node = node.filter(|node| node.seat != Seat::Removed);
    node.ok_or(Stop::Refused(Refusal::WrongCaller))
}

fn all(step: &Step<'_>) -> Result<Vec<Node>, TableError> {
    Ok(table::all::<Nodes>(step.reader(), &())?.into_iter().map(|(_, node)| node).collect())
}

/// Writes a node's row, and the map that follows from it.
fn keep(step: &mut Step<'_>, node: &Node) -> Result<Answer, Stop> {
    table::put::<Nodes>(step.tables, &(node.id.0,), node)?;
    let inputs = LayoutInputs::read(step.reader())?;
    layout::commit(step, inputs)?;
    retire_maps(step)?;
    Ok(Answer::Done)
}

fn add_token(
    step: &mut Step<'_>,
    secret: Sha256,
    seconds: u32,
    uses_left: u32,
) -> Result<Answer, Stop> {
    for (field, value, max) in
        [("seconds", seconds, TOKEN_SECONDS_MAX), ("uses", uses_left, USES_MAX)]
    {
        if value == 0 || value > max {
            let range = Invalid::OutOfRange { min: 1, max: u64::from(max) };
            return Err(Refusal::invalid(field, range).into());
        }
    }
    let mut waiting = 0;
    for (key, token) in table::all::<JoinTokens>(step.reader(), &())? {
        if token.expires_at <= step.now {
            table::delete::<JoinTokens>(step.tables, &key)?;
        } else {
            waiting += 1;
        }
    }
    if waiting >= TOKENS_MAX {
        return Err(Refusal::invalid("uses", Invalid::TooMany { max: TOKENS_MAX as u64 }).into());
    }
    let expires_at = step.now.after(Duration::from_secs(u64::from(seconds)));
    table::put::<JoinTokens>(step.tables, &(secret,), &JoinToken { expires_at, uses_left })?;
    Ok(Answer::Done)
}

/// What a node asks to join with.
struct Asking<'a> {
    nonce: u128,
    secret: Sha256,
    wish: Option<NodeId>,
    address: &'a str,
    zone: &'a str,
    release: Option<&'a Release>,
}

fn join(step: &mut Step<'_>, asks: &Asking<'_>) -> Result<Answer, Stop> {
    check_place(asks.address, asks.zone)?;
    match asks.release.map_or(Ok(()), |release| levels::admit(step, release)) {
        Err(Stop::Refused(Refusal::Misfit(misfit))) => {
            return Ok(Answer::Joined(Err(JoinRefusal::Misfit(misfit))));
        }
        admitted => admitted?,
    }
    let joined = take_in(step, asks)?;
    if let (Ok(node), Some(release)) = (joined, asks.release)
        // Asked again, it may come behind what the node has said since.
        && !table::has::<Releases>(step.reader(), &(node.0,))?
    {
        table::put::<Releases>(step.tables, &(node.0,), release)?;
    }
    Ok(Answer::Joined(joined))
}

fn take_in(step: &mut Step<'_>, asks: &Asking<'_>) -> Result<Result<NodeId, JoinRefusal>, Stop> {
    let nodes = all(step)?;
    let same = |node: &&Node| node.nonce == asks.nonce && asks.nonce != 0;
    if let Some(node) = nodes.iter().find(same) {
        let is_removed = node.seat == Seat::Removed;
        return Ok(if is_removed { Err(JoinRefusal::Removed) } else { Ok(node.id) });
    }
    let Some(token) = table::get::<JoinTokens>(step.reader(), &(asks.secret,))? else {
        return Ok(Err(JoinRefusal::UnknownToken));
    };
    if token.expires_at <= step.now
        || source::is_paused(step.reader(), 0.into(), Belonging::JoinToken(asks.secret))?
    {
        return Ok(Err(JoinRefusal::ExpiredToken));
    }
    let last = nodes.last().map_or(0, |node| node.id.0);
    let id = match asks.wish {
        Some(wish)
            if !(1..=NUMBER_MAX).contains(&wish.0) || nodes.iter().any(|node| node.id == wish) =>
        {
            return Ok(Err(JoinRefusal::NumberTaken(wish)));
        }
        Some(wish) => wish,
        None => NodeId(last + 1),
    };
    let here = nodes.iter().filter(|node| node.seat != Seat::Removed).count();
    if here >= NODES_MAX || id.0 > NUMBER_MAX {
        return Ok(Err(JoinRefusal::Full));
    }
    use_token(step, asks.secret, token)?;
    let node = Node {
        id,
        address: asks.address.to_owned(),
        zone: asks.zone.to_owned(),
        incarnation: 0,
        lease: None,
        seat: Seat::MayVote,
        nonce: asks.nonce,
        drives: Vec::new(),
        is_out: false,
        deleted_up_to: step.index,
        settled: Epoch::default(),
    };
    keep(step, &node)?;
    Ok(Ok(id))
}

fn use_token(step: &mut Step<'_>, secret: Sha256, token: JoinToken) -> Result<(), TableError> {
    if token.uses_left <= 1 {
        return table::delete::<JoinTokens>(step.tables, &(secret,));
    }
    let token = JoinToken { uses_left: token.uses_left - 1, ..token };
    table::put::<JoinTokens>(step.tables, &(secret,), &token)
}

/// A node that was removed stays so. Somebody has to be left who may vote.
fn set_seat(step: &mut Step<'_>, id: NodeId, seat: Seat) -> Result<Answer, Stop> {
    let node = match table::get::<Nodes>(step.reader(), &(id.0,))? {
        Some(node) if node.seat == seat => return Ok(Answer::Done),
        Some(node) if node.seat != Seat::Removed => node,
        _ => return Err(Refusal::NotFound(Noun::Node).into()),
    };
    let may_vote = |other: &Node| other.id != id && other.seat == Seat::MayVote;
    if seat != Seat::MayVote && !all(step)?.iter().any(may_vote) {
        let reason = rule("at least one voting node must remain");
        return Err(Refusal::invalid("seat", reason).into());
    }
    if seat != Seat::Removed {
        return keep(step, &Node { seat, ..node });
    }
    cluster::close_leases(step, id)?;
    keep(step, &Node { seat, lease: None, ..node })
}

/// What a node holds may be the last of its kind for as long as a map leads there.
fn remove_drained(step: &mut Step<'_>, id: NodeId) -> Result<Answer, Stop> {
    let maps = table::all::<Maps>(step.reader(), &())?;
    let leads = |map: &ClusterMap| map.drives.iter().any(|drive| drive.node == id);
    if maps.iter().any(|(_, map)| leads(map)) {
        let reason = rule(
            "it still holds data that other nodes lack; drain it first, or force the removal, \
             which may lose data",
        );
        return Err(Refusal::invalid("node", reason).into());
    }
    set_seat(step, id, Seat::Removed)
}

/// The first one stays: certificates are out by it.
fn set_authority(step: &mut Step<'_>, certificate: &[u8], key: &[u8]) -> Result<Answer, Stop> {
    if certificate.len().max(key.len()) > AUTHORITY_MAX {
        let reason = Invalid::TooLong { max: AUTHORITY_MAX as u64 };
        return Err(Refusal::invalid("authority", reason).into());
    }
    if !table::has::<Authorities>(step.reader(), &())? {
        let authority = Authority { certificate: certificate.to_vec(), key: key.to_vec() };
        table::put::<Authorities>(step.tables, &(), &authority)?;
    }
    Ok(Answer::Done)
}

/// A rate of next to nothing would leave chunks without their redundancy for ever.
fn set_repair_rate(step: &mut Step<'_>, bytes_per_second: Option<u64>) -> Result<Answer, Stop> {
    let Some(bytes_per_second) = bytes_per_second else {
        table::delete::<RepairRates>(step.tables, &())?;
        return Ok(Answer::Done);
    };
    if bytes_per_second < REPAIR_RATE_MIN {
        let reason = rule("must be at least 1000000 (1 MB/s): repair cannot be stopped");
        return Err(Refusal::invalid("bytes_per_second", reason).into());
    }
    table::put::<RepairRates>(step.tables, &(), &RepairRate { bytes_per_second })?;
    Ok(Answer::Done)
}

fn rule(text: &str) -> Invalid {
    Invalid::Rule(text.to_owned())
}

fn state_drives(step: &mut Step<'_>, id: NodeId, drives: &[Drive]) -> Result<Answer, Stop> {
    let node = member(step, id)?;
    check_drives(step, id, drives)?;
    let drives = drives.to_vec();
    keep(step, &Node { drives, is_out: false, ..node })
}

fn check_drives(step: &Step<'_>, id: NodeId, drives: &[Drive]) -> Result<(), Stop> {
    let wrong = |reason| Err(Stop::Refused(Refusal::invalid("drives", reason)));
    if drives.len() > DRIVES_MAX {
        return wrong(Invalid::TooMany { max: DRIVES_MAX as u64 });
    }
    let ids: BTreeSet<_> = drives.iter().map(|drive| drive.id).collect();
    if ids.len() < drives.len() {
        return wrong(rule("a drive is listed twice"));
    }
    let foreign = |drive: &Drive| drive.node != id || drive.zone.len() > ADDRESS_MAX;
    if drives.iter().any(foreign) {
        return wrong(rule("a node can only report its own drives"));
    }
    let theirs = |other: &Node| {
        other.id != id
            && other.seat != Seat::Removed
            && other.drives.iter().any(|drive| ids.contains(&drive.id))
    };
    if all(step)?.iter().any(theirs) {
        return wrong(rule("a drive belongs to another node"));
    }
    Ok(())
}

fn newest_map(tables: &dyn Reader) -> Result<Option<ClusterMap>, TableError> {
    let mut newest = None;
    table::scan_back::<Maps>(tables, &(), &mut |_, map| {
        newest = Some(map);
        ControlFlow::Break(())
    })?;
    Ok(newest)
}

fn settle(step: &mut Step<'_>, id: NodeId, epoch: Epoch) -> Result<Answer, Stop> {
    let node = member(step, id)?;
    let newest = newest_map(step.reader())?.map_or(Epoch::default(), |map| map.epoch);
    let settled = epoch.min(newest).max(node.settled);
    keep(step, &Node { settled, ..node })
}

/// Retires the maps that no node that is in needs any more.
fn retire_maps(step: &mut Step<'_>) -> Result<(), TableError> {
    let nodes = all(step)?;
    let keeping = nodes.iter().filter(|node| node.must_settle());
    let Some(settled) = keeping.map(|node| node.settled.0).min() else { return Ok(()) };
    let mut retired = Vec::new();
    table::scan::<Maps>(step.reader(), &(), &mut |(epoch,), _| {
        if epoch >= settled {
            return ControlFlow::Break(());
        }
        retired.push(epoch);
        ControlFlow::Continue(())
    })?;
    retired.iter().try_for_each(|epoch| table::delete::<Maps>(step.tables, &(*epoch,)))
}

#[cfg(test)]
pub(crate) mod tests;
