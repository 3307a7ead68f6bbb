//! Cluster membership: join tokens, joins, the nodes' desired roles, and their drives.
//!
//! The *layout* lists the drives that shards are placed on, without those of nodes marked out. Its
//! next epoch is derived in the transaction of each change, so concurrent reports are never lost.
//! An old layout is retired once every active or draining node has *settled*: finished rebalancing.

mod layout;

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use node_base::{Drive, DriveLayout, Duration, Epoch, NodeId, Release, Sha256};
use raft_meta::query::layout::LayoutInputs;
use raft_meta::query::source;
use raft_schema::caller::Caller;
use raft_schema::command::{CallerKind, ClusterCommand};
use raft_schema::outcome::{CommandOutput, Invalid, JoinRefusal, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::audit::{Category, Severity};
use raft_schema::table::belonging::Belonging;
use raft_schema::table::cluster::{
    Authorities, Authority, Clusters, DesiredRole, JoinToken, JoinTokens, Layouts, Node, Nodes,
    Releases, RepairRate, RepairRates,
};
use raft_schema::table::restore::{Integration, LastBackup, PausedIntegrations, PausedTenants};
use raft_schema::tables::{Reader, TableError};

use super::audit::{self, Draft};
use super::{Abort, Txn, cluster, levels};
use crate::rules::audit::PayloadText;
use crate::rules::authorize;

/// Per node.
const DRIVES_MAX: usize = 256;
const ADDRESS_BYTES_MAX: usize = 255;
const NODES_MAX: usize = 255;
const NODE_ID_MAX: u64 = u32::MAX as u64;
const TOKENS_MAX: usize = 1_000;
const USES_MAX: u32 = 1_000;
const CA_BYTES_MAX: usize = 4_096;
const TOKEN_SECONDS_MAX: u32 = 30 * 24 * 3_600;
/// In bytes per second.
const REPAIR_RATE_MIN: u64 = 1_000_000;

pub(crate) fn run(txn: &mut Txn<'_>, command: &ClusterCommand) -> Result<CommandOutput, Abort> {
    if command.spec().callers.contains(&CallerKind::User) {
        return run_as_operator(txn, command);
    }
    let Caller::Node(sender) = *txn.caller else { return Err(Refusal::WrongCaller.into()) };
    match command {
        ClusterCommand::Join { nonce, secret, wish, address, zone } => {
            let (nonce, secret, wish, release) = (*nonce, *secret, *wish, None);
            join(txn, &JoinRequest { nonce, secret, wish, address, zone, release })
        }
        ClusterCommand::Enter { nonce, secret, wish, address, zone, release } => {
            let (nonce, secret, wish, release) = (*nonce, *secret, *wish, Some(release));
            join(txn, &JoinRequest { nonce, secret, wish, address, zone, release })
        }
        ClusterCommand::ReportRelease { release } => levels::report_release(txn, sender, release),
        ClusterCommand::ForgetRelease { node } => levels::forget(txn, *node),
        ClusterCommand::SetOut { node, is_out } => {
            let node = member(txn, *node)?;
            save_node(txn, &Node { is_out: *is_out, ..node })
        }
        ClusterCommand::RegisterDrives { drives } => report_drives(txn, sender, drives),
        ClusterCommand::Settle { epoch } => settle(txn, sender, *epoch),
        ClusterCommand::SetAuthority { certificate, key } => set_ca(txn, certificate, key),
        ClusterCommand::RecordBackup { at } => {
            table::put::<LastBackup>(txn.tables, &(), at)?;
            Ok(CommandOutput::Done)
        }
        ClusterCommand::AddJoinToken { .. }
        | ClusterCommand::RevokeJoinToken { .. }
        | ClusterCommand::Resume { .. }
        | ClusterCommand::StageLayout {}
        | ClusterCommand::EditLayout { .. }
        | ClusterCommand::SetDesiredRole { .. }
        | ClusterCommand::RemoveDrained { .. }
        | ClusterCommand::SetRepairRate { .. } => Err(Refusal::WrongCaller.into()),
    }
}

/// Runs and audits an operator's command, from a node's command line or a super administrator.
fn run_as_operator(txn: &mut Txn<'_>, command: &ClusterCommand) -> Result<CommandOutput, Abort> {
    let tenant = match txn.caller {
        Caller::User(caller) => Some(caller.tenant),
        Caller::Link(_) | Caller::System(_) => return Err(Refusal::WrongCaller.into()),
        Caller::Node(_) => {
            let cluster = table::get::<Clusters>(txn.reader(), &())?;
            cluster.and_then(|cluster| cluster.first_tenant)
        }
    };
    if matches!(txn.caller, Caller::User(_)) {
        authorize::require_partner_admin(txn, None)?;
    }
    let (output, action, details) = match command {
        ClusterCommand::AddJoinToken { secret, seconds, uses } => {
            let details = vec![("seconds", seconds.to_string()), ("uses", uses.to_string())];
            (add_token(txn, *secret, *seconds, *uses)?, "cluster.join_token_added", details)
        }
        ClusterCommand::RevokeJoinToken { id } => {
            let mut secrets = table::some::<JoinTokens>(txn.reader(), &(), TOKENS_MAX)?.into_iter();
            let key = secrets.find(|(secret,)| JoinToken::id(*secret) == *id);
            let key = key.ok_or(Refusal::NotFound(ResourceKind::JoinToken))?;
            table::delete::<JoinTokens>(txn.tables, &key)?;
            (CommandOutput::Done, "cluster.join_token_revoked", vec![("token_id", id.clone())])
        }
        ClusterCommand::SetDesiredRole { node, desired_role } => {
            let details =
                vec![("node", node.to_string()), ("seat", desired_role.name().to_owned())];
            let old = table::get::<Nodes>(txn.reader(), &(node.0,))?;
            let old = old.map(|node| ("old_seat", node.desired_role.name().to_owned()));
            let details = audit::with_details(txn, details, old)?;
            (set_role(txn, *node, *desired_role)?, "cluster.seat_set", details)
        }
        ClusterCommand::RemoveDrained { node } => {
            let details = vec![("node", node.to_string())];
            (remove_drained(txn, *node)?, "cluster.node_removed", details)
        }
        ClusterCommand::SetRepairRate { bytes_per_second } => {
            let rate_text = bytes_per_second.map_or("none".to_owned(), |rate| rate.to_string());
            let details = vec![("bytes_per_second", rate_text)];
            let old = table::get::<RepairRates>(txn.reader(), &())?;
            let old = old.map(|rate| rate.bytes_per_second).text();
            let details = audit::with_details(txn, details, [("old_bytes_per_second", old)])?;
            (set_repair_rate(txn, *bytes_per_second)?, "cluster.repair_rate_set", details)
        }
        ClusterCommand::StageLayout {} => (layout::stage(txn)?, "cluster.layout_staged", vec![]),
        ClusterCommand::EditLayout { edit } => {
            (layout::edit(txn, edit)?, "cluster.layout_changed", layout::describe(edit))
        }
        ClusterCommand::Resume { integrations } => {
            let resumed = resume(txn, integrations)?;
            if resumed.is_empty() {
                return Ok(CommandOutput::Done);
            }
            (CommandOutput::Done, "cluster.resumed", vec![("integrations", resumed.join(","))])
        }
        _ => return Err(Refusal::WrongCaller.into()),
    };
    if let Some(tenant) = tenant {
        let (category, severity) = (Category::Admin, Severity::Info);
        audit::record(
            txn,
            tenant,
            Draft { category, severity, action, resource: None, payload: details },
        )?;
    }
    Ok(output)
}

/// Resumes integrations that a restore or an import has paused, and returns their names.
fn resume(txn: &mut Txn<'_>, wanted: &[Integration]) -> Result<Vec<&'static str>, TableError> {
    let mut resumed = raft_meta::query::restore::paused(txn.reader())?;
    resumed.retain(|kind| wanted.contains(kind));
    for (tenant, mut row) in table::all::<PausedTenants>(txn.reader(), &())? {
        row.paused.retain(|kind| !wanted.contains(kind));
        if row.paused.is_empty() {
            table::delete::<PausedTenants>(txn.tables, &tenant)?;
        } else {
            table::put::<PausedTenants>(txn.tables, &tenant, &row)?;
        }
    }
    let mut left = raft_meta::query::restore::paused_in_cluster(txn.reader())?;
    left.retain(|kind| !wanted.contains(kind));
    if left.is_empty() {
        table::delete::<PausedIntegrations>(txn.tables, &())?;
    } else {
        table::put::<PausedIntegrations>(txn.tables, &(), &left)?;
    }
    Ok(resumed.into_iter().map(Integration::name).collect())
}

pub(super) fn check_address(address: &str, zone: &str) -> Result<(), Refusal> {
    for (field, text) in [("address", address), ("zone", zone)] {
        if text.len() > ADDRESS_BYTES_MAX {
            return Err(Refusal::invalid(
                field,
                Invalid::TooLong { max: ADDRESS_BYTES_MAX as u64 },
            ));
        }
    }
    Ok(())
}

/// Loads a node that has not been removed.
pub(super) fn member(txn: &Txn<'_>, id: NodeId) -> Result<Node, Abort> {
    let node = table::get::<Nodes>(txn.reader(), &(id.0,))?;
    let node = node.filter(|node| node.desired_role != DesiredRole::Removed);
    node.ok_or(Abort::Refused(Refusal::WrongCaller))
}

fn all(txn: &Txn<'_>) -> Result<Vec<Node>, TableError> {
    Ok(table::all::<Nodes>(txn.reader(), &())?.into_iter().map(|(_, node)| node).collect())
}

/// Writes a node's row and updates the layouts.
fn save_node(txn: &mut Txn<'_>, node: &Node) -> Result<CommandOutput, Abort> {
    table::put::<Nodes>(txn.tables, &(node.id.0,), node)?;
    let inputs = LayoutInputs::read(txn.reader())?;
    layout::commit(txn, inputs)?;
    retire_layouts(txn)?;
    Ok(CommandOutput::Done)
}

fn add_token(
    txn: &mut Txn<'_>,
    secret: Sha256,
    seconds: u32,
    uses_left: u32,
) -> Result<CommandOutput, Abort> {
    for (field, value, max) in
        [("seconds", seconds, TOKEN_SECONDS_MAX), ("uses", uses_left, USES_MAX)]
    {
        if value == 0 || value > max {
            let range = Invalid::OutOfRange { min: 1, max: u64::from(max) };
            return Err(Refusal::invalid(field, range).into());
        }
    }
    let mut waiting = 0;
    for (key, token) in table::all::<JoinTokens>(txn.reader(), &())? {
        if token.expires_at <= txn.now {
            table::delete::<JoinTokens>(txn.tables, &key)?;
        } else {
            waiting += 1;
        }
    }
    if waiting >= TOKENS_MAX {
        return Err(Refusal::invalid("uses", Invalid::TooMany { max: TOKENS_MAX as u64 }).into());
    }
    let expires_at = txn.now.after(Duration::from_secs(u64::from(seconds)));
    table::put::<JoinTokens>(txn.tables, &(secret,), &JoinToken { expires_at, uses_left })?;
    Ok(CommandOutput::Done)
}

struct JoinRequest<'a> {
    nonce: u128,
    secret: Sha256,
    wish: Option<NodeId>,
    address: &'a str,
    zone: &'a str,
    release: Option<&'a Release>,
}

fn join(txn: &mut Txn<'_>, request: &JoinRequest<'_>) -> Result<CommandOutput, Abort> {
    check_address(request.address, request.zone)?;
    match request.release.map_or(Ok(()), |release| levels::check_release(txn, release)) {
        Err(Abort::Refused(Refusal::IncompatibleVersion(mismatch))) => {
            return Ok(CommandOutput::Joined(Err(JoinRefusal::IncompatibleVersion(mismatch))));
        }
        admitted => admitted?,
    }
    let joined = add_node(txn, request)?;
    if let (Ok(node), Some(release)) = (joined, request.release)
        // A retried join must not overwrite a release that the node has reported since.
        && !table::has::<Releases>(txn.reader(), &(node.0,))?
    {
        table::put::<Releases>(txn.tables, &(node.0,), release)?;
    }
    Ok(CommandOutput::Joined(joined))
}

fn add_node(
    txn: &mut Txn<'_>,
    request: &JoinRequest<'_>,
) -> Result<Result<NodeId, JoinRefusal>, Abort> {
    let nodes = all(txn)?;
    let same = |node: &&Node| node.nonce == request.nonce && request.nonce != 0;
    if let Some(node) = nodes.iter().find(same) {
        let is_removed = node.desired_role == DesiredRole::Removed;
        return Ok(if is_removed { Err(JoinRefusal::Removed) } else { Ok(node.id) });
    }
    let Some(token) = table::get::<JoinTokens>(txn.reader(), &(request.secret,))? else {
        return Ok(Err(JoinRefusal::UnknownToken));
    };
    if token.expires_at <= txn.now
        || source::is_paused(txn.reader(), 0.into(), Belonging::JoinToken(request.secret))?
    {
        return Ok(Err(JoinRefusal::ExpiredToken));
    }
    let last = nodes.last().map_or(0, |node| node.id.0);
    let id = match request.wish {
        Some(wish)
            if !(1..=NODE_ID_MAX).contains(&wish.0) || nodes.iter().any(|node| node.id == wish) =>
        {
            return Ok(Err(JoinRefusal::NumberTaken(wish)));
        }
        Some(wish) => wish,
        None => NodeId(last + 1),
    };
    let members = nodes.iter().filter(|node| node.desired_role != DesiredRole::Removed).count();
    if members >= NODES_MAX || id.0 > NODE_ID_MAX {
        return Ok(Err(JoinRefusal::Full));
    }
    use_token(txn, request.secret, token)?;
    let node = Node {
        id,
        address: request.address.to_owned(),
        zone: request.zone.to_owned(),
        incarnation: 0,
        lease: None,
        desired_role: DesiredRole::MayVote,
        nonce: request.nonce,
        drives: Vec::new(),
        is_out: false,
        deleted_up_to: txn.index,
        settled: Epoch::default(),
    };
    save_node(txn, &node)?;
    Ok(Ok(id))
}

fn use_token(txn: &mut Txn<'_>, secret: Sha256, token: JoinToken) -> Result<(), TableError> {
    if token.uses_left <= 1 {
        return table::delete::<JoinTokens>(txn.tables, &(secret,));
    }
    let token = JoinToken { uses_left: token.uses_left - 1, ..token };
    table::put::<JoinTokens>(txn.tables, &(secret,), &token)
}

/// Removal is final, and at least one voter must remain.
fn set_role(
    txn: &mut Txn<'_>,
    id: NodeId,
    desired_role: DesiredRole,
) -> Result<CommandOutput, Abort> {
    let node = match table::get::<Nodes>(txn.reader(), &(id.0,))? {
        Some(node) if node.desired_role == desired_role => return Ok(CommandOutput::Done),
        Some(node) if node.desired_role != DesiredRole::Removed => node,
        _ => return Err(Refusal::NotFound(ResourceKind::Node).into()),
    };
    let may_vote = |other: &Node| other.id != id && other.desired_role == DesiredRole::MayVote;
    if desired_role != DesiredRole::MayVote && !all(txn)?.iter().any(may_vote) {
        let reason = rule("at least one voting node must remain");
        return Err(Refusal::invalid("seat", reason).into());
    }
    if desired_role != DesiredRole::Removed {
        return save_node(txn, &Node { desired_role, ..node });
    }
    cluster::close_leases(txn, id)?;
    save_node(txn, &Node { desired_role, lease: None, ..node })
}

/// While a layout includes the node, it may hold the only copy of a shard.
fn remove_drained(txn: &mut Txn<'_>, id: NodeId) -> Result<CommandOutput, Abort> {
    let maps = table::all::<Layouts>(txn.reader(), &())?;
    let uses_node = |map: &DriveLayout| map.drives.iter().any(|drive| drive.node == id);
    if maps.iter().any(|(_, map)| uses_node(map)) {
        let reason = rule(
            "it still holds data that other nodes lack; drain it first, or force the removal, \
             which may lose data",
        );
        return Err(Refusal::invalid("node", reason).into());
    }
    set_role(txn, id, DesiredRole::Removed)
}

/// The first CA stays, because it has already issued certificates.
fn set_ca(txn: &mut Txn<'_>, certificate: &[u8], key: &[u8]) -> Result<CommandOutput, Abort> {
    if certificate.len().max(key.len()) > CA_BYTES_MAX {
        let reason = Invalid::TooLong { max: CA_BYTES_MAX as u64 };
        return Err(Refusal::invalid("authority", reason).into());
    }
    if !table::has::<Authorities>(txn.reader(), &())? {
        let authority = Authority { certificate: certificate.to_vec(), key: key.to_vec() };
        table::put::<Authorities>(txn.tables, &(), &authority)?;
    }
    Ok(CommandOutput::Done)
}

/// A rate near zero would leave chunks degraded indefinitely.
fn set_repair_rate(
    txn: &mut Txn<'_>,
    bytes_per_second: Option<u64>,
) -> Result<CommandOutput, Abort> {
    let Some(bytes_per_second) = bytes_per_second else {
        table::delete::<RepairRates>(txn.tables, &())?;
        return Ok(CommandOutput::Done);
    };
    if bytes_per_second < REPAIR_RATE_MIN {
        let reason = rule("must be at least 1000000 (1 MB/s): repair cannot be stopped");
        return Err(Refusal::invalid("bytes_per_second", reason).into());
    }
    table::put::<RepairRates>(txn.tables, &(), &RepairRate { bytes_per_second })?;
    Ok(CommandOutput::Done)
}

fn rule(text: &str) -> Invalid {
    Invalid::Rule(text.to_owned())
}

fn report_drives(txn: &mut Txn<'_>, id: NodeId, drives: &[Drive]) -> Result<CommandOutput, Abort> {
    let node = member(txn, id)?;
    check_drives(txn, id, drives)?;
    let drives = drives.to_vec();
    save_node(txn, &Node { drives, is_out: false, ..node })
}

fn check_drives(txn: &Txn<'_>, id: NodeId, drives: &[Drive]) -> Result<(), Abort> {
    let wrong = |reason| Err(Abort::Refused(Refusal::invalid("drives", reason)));
    if drives.len() > DRIVES_MAX {
        return wrong(Invalid::TooMany { max: DRIVES_MAX as u64 });
    }
    let ids: BTreeSet<_> = drives.iter().map(|drive| drive.id).collect();
    if ids.len() < drives.len() {
        return wrong(rule("a drive is listed twice"));
    }
    let foreign = |drive: &Drive| drive.node != id || drive.zone.len() > ADDRESS_BYTES_MAX;
    if drives.iter().any(foreign) {
        return wrong(rule("a node can only report its own drives"));
    }
    let theirs = |other: &Node| {
        other.id != id
            && other.desired_role != DesiredRole::Removed
            && other.drives.iter().any(|drive| ids.contains(&drive.id))
    };
    if all(txn)?.iter().any(theirs) {
        return wrong(rule("a drive belongs to another node"));
    }
    Ok(())
}

fn newest_layout(tables: &dyn Reader) -> Result<Option<DriveLayout>, TableError> {
    let mut newest = None;
    table::scan_back::<Layouts>(tables, &(), &mut |_, map| {
        newest = Some(map);
        ControlFlow::Break(())
    })?;
    Ok(newest)
}

fn settle(txn: &mut Txn<'_>, id: NodeId, epoch: Epoch) -> Result<CommandOutput, Abort> {
    let node = member(txn, id)?;
    let newest = newest_layout(txn.reader())?.map_or(Epoch::default(), |map| map.epoch);
    let settled = epoch.min(newest).max(node.settled);
    save_node(txn, &Node { settled, ..node })
}

fn retire_layouts(txn: &mut Txn<'_>) -> Result<(), TableError> {
    let nodes = all(txn)?;
    let holders = nodes.iter().filter(|node| node.must_settle());
    let Some(settled) = holders.map(|node| node.settled.0).min() else { return Ok(()) };
    let mut retired = Vec::new();
    table::scan::<Layouts>(txn.reader(), &(), &mut |(epoch,), _| {
        if epoch >= settled {
            return ControlFlow::Break(());
        }
        retired.push(epoch);
        ControlFlow::Continue(())
    })?;
    retired.iter().try_for_each(|epoch| table::delete::<Layouts>(txn.tables, &(*epoch,)))
}

#[cfg(test)]
pub(crate) mod tests;
