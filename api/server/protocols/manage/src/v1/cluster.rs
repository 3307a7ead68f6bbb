//! Cluster administration, for super administrators.
//!
//! A node is not created here: it joins by itself, with a token from here.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, part};
use api_http::limits::Cost;
use api_http::response::{CreatedAs, Done};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::{belonging, directory, people, restore};
use api_ops::meta::table::cluster::DesiredRole;
use api_ops::meta::table::restore::Integration;
use api_ops::meta::{Reader, Refusal, command};
use api_ops::{ClusterStatus as ClusterView, OpError};
use api_types::v1::PageQuery;
use api_types::v1::cluster::{
    AdmitNodes, ClusterHealth, ClusterLayout, ClusterStatus, GarbageStatus, JoinTicket, Node,
    NodeList, NodeState, OpenJoinToken, OpenJoinTokenList, PatchRepair, RemoveNodeQuery,
    RepairStatus, ScrubStatus,
};
use api_types::v1::console::DetailedHealthReport;
use api_types::v1::lost_files::{LostFileList, LostFilesQuery};
use api_types::v1::restore::{PausedIntegrations, ResumeIntegrations};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{NodeId, limits};

use super::requester::{Requester, RequesterJson};
use crate::admin::cluster::explain_role_error;
use crate::admin::cluster_layout::require_space_for_drain;
use crate::admin::health::{assess_in_detail, blocks_restart};
use crate::admin::lost_files;
use crate::present::cluster as present;
use crate::state::ApiState;

/// The default lifetime and number of uses of a join token.
const SECONDS: u32 = 3_600;
const USES: u32 = 1;
/// The most integrations that one request may name.
const NAMES_MAX: usize = 16;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(routes!(get_status))
        .routes(Cost::LIST.of_api(routes!(list_nodes)))
        .routes(routes!(admit_nodes))
        .routes(Cost::LIST.of_api(routes!(list_join_tokens)))
        .routes(routes!(revoke_join_token))
        .routes(routes!(remove_node))
        .routes(routes!(drain_node))
        .routes(routes!(promote_node))
        .routes(routes!(get_health))
        .routes(routes!(get_layout))
        .routes(routes!(get_repair, patch_repair))
        .routes(routes!(get_scrub))
        .routes(Cost::LIST.of_api(routes!(list_lost_files)))
        .routes(routes!(get_garbage))
        .routes(routes!(get_paused))
        .routes(routes!(resume_integrations))
}

async fn authorized_status(
    state: &ApiState,
    requester: &Requester,
) -> Result<ClusterView, OpError> {
    requester.require_super_admin(state).await?;
    state.ops.cluster().cluster_status().await
}

fn nodes(state: &ApiState, cluster: &ClusterView) -> Vec<Node> {
    let last = state.ops.raft_status().last_entry;
    present::members(cluster).map(|node| present::node(node, last)).collect()
}

fn node_id(text: &str) -> Result<NodeId, ApiError> {
    text.parse().map(NodeId).map_err(|_| ApiError::not_found(ResourceKind::Node))
}

/// Reports an invalid command field `inner` under its name in the request body, `outer`.
fn rename_field(error: OpError, [inner, outer]: [&str; 2]) -> ApiError {
    match error {
        OpError::Refused(Refusal::Invalid { field, reason }) if field == [inner] => {
            ApiError::invalid("body", &[outer], reason.to_string())
        }
        error => error.into(),
    }
}

/// Reports a rejected change to a node as an error in the path, which named the node.
async fn check_role_change(
    state: &ApiState,
    node: NodeId,
    result: Result<(), OpError>,
) -> Result<(), ApiError> {
    let Err(error) = result else { return Ok(()) };
    Err(ApiError::invalid("path", &["id"], explain_role_error(state, node, error).await?))
}

/// Get the cluster's status
///
/// Returns the view of the node that serves the request. With `consistency=stale` it also responds
/// without a quorum. `status` is `degraded` while a repair scan is pending. It covers nodes, keys
/// and data, so a rolling restart can wait for it. `/cluster/health` covers everything.
#[route(get, path = "/cluster/status", operation_id = "get_cluster_status", tag = "cluster",
    responses((status = 200, description = "The cluster's status.", body = ClusterStatus)))]
async fn get_status(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<ClusterStatus>, ApiError> {
    let cluster = authorized_status(&state, &requester).await?;
    let committed = state.ops.committed_entry().await;
    let raft = state.ops.raft_status();
    let nodes = nodes(&state, &cluster);
    let up = nodes.iter().filter(|node| node.state == NodeState::Up).count();
    let repair = present::repair(&cluster);
    let sum = |of: fn(&api_types::v1::cluster::NodeDrives) -> u64| {
        nodes.iter().filter_map(|node| node.drives.as_ref()).map(of).sum()
    };
    let is_healthy = up == nodes.len()
        && repair.silent_node_ids.is_empty()
        && !repair.nodes.iter().any(|node| node.is_survey_wanted)
        && [repair.shards_to_repair, repair.lost_chunks, repair.chunks_to_recode] == [0; 3]
        && !blocks_restart(&health(&state).await?.report.problems);
    Ok(Json(ClusterStatus {
        status: match (raft.leader, is_healthy) {
            (None, _) => ClusterHealth::Unavailable,
            (_, true) => ClusterHealth::Healthy,
            (_, false) => ClusterHealth::Degraded,
        },
        node_id: raft.node.0,
        version: state.release.version.clone(),
        level: cluster.level,
        leader_id: raft.leader.map(|leader| leader.0),
        term: raft.term,
        commit_index: committed,
        apply_index: raft.applied_entry,
        log_bytes: raft.log_bytes,
        nodes: nodes.len() as u64,
        nodes_up: up as u64,
        voters: raft.voters.all().len() as u64,
        epoch: cluster.epoch(),
        layouts: cluster.layouts.len() as u64,
        profile: cluster.profile.map(|profile| profile.to_string()),
        total_bytes: sum(|drives| drives.total_bytes),
        free_bytes: sum(|drives| drives.free_bytes),
        live_bytes: sum(|drives| drives.live_bytes),
        shards_to_repair: repair.shards_to_repair,
        lost_chunks: repair.lost_chunks,
    }))
}

/// List nodes
///
/// Removed nodes are not listed.
#[route(get, path = "/cluster/nodes", operation_id = "list_nodes", tag = "cluster",
    params(PageQuery),
    responses((status = 200, description = "A page of nodes.", body = NodeList)))]
async fn list_nodes(
    State(state): State<ApiState>,
    requester: Requester,
    Query(query): Query<PageQuery>,
) -> Result<Json<NodeList>, ApiError> {
    let bounds = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let cluster = authorized_status(&state, &requester).await?;
    let (nodes, total) = part(nodes(&state, &cluster), bounds);
    Ok(Json(NodeList { nodes, total }))
}

/// Create a join token
///
/// Returns a token and the addresses to use it with: run `scaidrived join --via ADDRESS --token
/// TOKEN` on the new machine. The cluster stores only the token's hash.
#[route(post, path = "/cluster/nodes", operation_id = "admit_nodes", tag = "cluster",
    request_body = AdmitNodes,
    responses((status = 201, description = "The join token and addresses.", body = JoinTicket)))]
async fn admit_nodes(
    State(state): State<ApiState>,
    RequesterJson(requester, request): RequesterJson<AdmitNodes>,
) -> Result<CreatedAs<Json<JoinTicket>>, ApiError> {
    let (seconds, uses) =
        (request.expires_in_seconds.unwrap_or(SECONDS), request.uses.unwrap_or(USES));
    let token = state.ops.cluster().create_join_token(requester.authority(), seconds, uses).await;
    let token = token.map_err(|error| rename_field(error, ["seconds", "expires_in_seconds"]))?;
    let via = state.ops.cluster().addresses().await?;
    Ok(CreatedAs(Json(JoinTicket { token, expires_in_seconds: seconds, uses, via })))
}

/// List the open join tokens
#[route(get, path = "/cluster/join-tokens", tag = "cluster",
    responses((status = 200, description = "The join tokens.", body = OpenJoinTokenList)))]
async fn list_join_tokens(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<OpenJoinTokenList>, ApiError> {
    requester.require_super_admin(&state).await?;
    let now = state.ops.world.wall();
    let tokens = state.ops.read_linearizable(move |t| belonging::join_tokens(t, now)).await?;
    let join_tokens = tokens.into_iter().map(|token| OpenJoinToken {
        id: token.id,
        expires_at: token.row.expires_at.into(),
        uses_left: token.row.uses_left,
        created_by: token.created_by,
    });
    Ok(Json(OpenJoinTokenList { join_tokens: join_tokens.collect() }))
}

/// Revoke a join token
///
/// Nodes that have joined with it stay in the cluster.
#[route(delete, path = "/cluster/join-tokens/{id}", tag = "cluster",
    params(("id" = String, Path)),
    responses((status = 204, description = "The join token was revoked.")))]
async fn revoke_join_token(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<Done, ApiError> {
    state.ops.propose_as(requester.authority(), command::cluster::RevokeJoinToken { id }).await?;
    Ok(Done)
}

/// Drain a node
///
/// Moves the node's data to the other nodes. It can be removed once `is_needed` is false.
/// Responds with 422 if the data does not fit there.
#[route(post, path = "/cluster/nodes/{id}/drain", operation_id = "drain_node",
    tag = "cluster", params(("id" = u64, Path)),
    responses((status = 200, description = "The draining node.", body = Node)))]
async fn drain_node(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<Json<Node>, ApiError> {
    let node = node_id(&id)?;
    requester.require_super_admin(&state).await?;
    require_space_for_drain(&state, node).await?;
    set_desired_role(&state, &requester, node, DesiredRole::Drains).await
}

/// Promote a node
///
/// Lets the node vote and store data again, which cancels a drain.
#[route(post, path = "/cluster/nodes/{id}/promote", operation_id = "promote_node",
    tag = "cluster", params(("id" = u64, Path)),
    responses((status = 200, description = "The promoted node.", body = Node)))]
async fn promote_node(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
) -> Result<Json<Node>, ApiError> {
    set_desired_role(&state, &requester, node_id(&id)?, DesiredRole::MayVote).await
}

/// Get the cluster's health
///
/// Returns a verdict, the failures that the cluster still tolerates, the time until redundancy is
/// restored, and what to do next. With `consistency=stale` it also responds without a quorum.
#[route(get, path = "/cluster/health", operation_id = "get_cluster_health", tag = "cluster",
    responses((status = 200, description = "The cluster's health.", body = DetailedHealthReport)))]
async fn get_health(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<DetailedHealthReport>, ApiError> {
    requester.require_super_admin(&state).await?;
    health(&state).await.map(Json)
}

async fn health(state: &ApiState) -> Result<DetailedHealthReport, ApiError> {
    let Json(status) = Box::pin(crate::admin::status::status(state)).await?;
    Ok(assess_in_detail(&status, ""))
}

async fn set_desired_role(
    state: &ApiState,
    requester: &Requester,
    node: NodeId,
    desired_role: DesiredRole,
) -> Result<Json<Node>, ApiError> {
    let commit = state.ops.cluster().commit_role(requester.authority(), node, desired_role);
    check_role_change(state, node, Box::pin(commit).await).await?;
    if desired_role == DesiredRole::Drains {
        state.ops.layout().mark_out_if_down(node).await?;
        // The caller follows the drain in this node's replica.
        state.ops.read_linearizable(|_| Ok(())).await?;
    }
    let cluster = authorized_status(state, requester).await?;
    let mut nodes = nodes(state, &cluster).into_iter();
    let node = nodes.find(|shown| shown.id == node.0);
    Ok(Json(node.ok_or_else(|| ApiError::not_found(ResourceKind::Node))?))
}

/// Remove a node
///
/// Removal is permanent: the other nodes reject the node, and its number is never reused. Responds
/// with 422 while the node still holds needed data, unless `force` is set.
#[route(delete, path = "/cluster/nodes/{id}", operation_id = "remove_node",
    tag = "cluster", params(("id" = u64, Path), RemoveNodeQuery),
    responses((status = 204, description = "The node was removed.")))]
async fn remove_node(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    requester: Requester,
    Query(query): Query<RemoveNodeQuery>,
) -> Result<Done, ApiError> {
    let node = node_id(&id)?;
    let removed = if query.force {
        requester.require_super_admin(&state).await?;
        let cluster = state.ops.cluster();
        Box::pin(cluster.commit_role(requester.authority(), node, DesiredRole::Removed)).await
    } else {
        state.ops.propose_as(requester.authority(), command::cluster::RemoveDrained { node }).await
    };
    check_role_change(&state, node, removed).await?;
    state.ops.cluster().wait_until_not_voter(node).await?;
    Ok(Done)
}

/// Get the drive layout
///
/// Lists the drives of every active layout. Several are active while rebalancing.
#[route(get, path = "/cluster/layout", operation_id = "get_layout", tag = "cluster",
    responses((status = 200, description = "The active layouts.", body = ClusterLayout)))]
async fn get_layout(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<ClusterLayout>, ApiError> {
    let read = state.ops.query(&call, |tables: &dyn Reader, viewer| {
        people::require_partner_admin(tables, viewer, None)??;
        Ok(directory::layouts(tables)?)
    });
    let rows = read.await?;
    let layouts: Vec<_> = rows.iter().rev().map(present::layout).collect();
    let epoch = layouts.first().map_or(0, |newest| newest.epoch);
    Ok(Json(ClusterLayout { epoch, layouts }))
}

/// Get the repair status
#[route(get, path = "/cluster/repair", operation_id = "get_repair", tag = "cluster",
    responses((status = 200, description = "The repair status.", body = RepairStatus)))]
async fn get_repair(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<RepairStatus>, ApiError> {
    Ok(Json(present::repair(&authorized_status(&state, &requester).await?)))
}

/// Set the repair rate limit
///
/// Takes effect on every node within seconds, also for running work. The limit covers rebuilding,
/// rebalancing and re-encoding.
#[route(patch, path = "/cluster/repair", operation_id = "patch_repair", tag = "cluster",
    request_body = PatchRepair,
    responses((status = 200, description = "The repair status.", body = RepairStatus)))]
async fn patch_repair(
    State(state): State<ApiState>,
    RequesterJson(requester, request): RequesterJson<PatchRepair>,
) -> Result<Json<RepairStatus>, ApiError> {
    if let Some(bytes_per_second) = request.bytes_per_second_max.into_option() {
        let set = command::cluster::SetRepairRate { bytes_per_second };
        let result = state.ops.propose_as(requester.authority(), set).await;
        result
            .map_err(|error| rename_field(error, ["bytes_per_second", "bytes_per_second_max"]))?;
    }
    Ok(Json(present::repair(&authorized_status(&state, &requester).await?)))
}

/// Get the scrub status
#[route(get, path = "/cluster/scrub", operation_id = "get_scrub", tag = "cluster",
    responses((status = 200, description = "The scrub status.", body = ScrubStatus)))]
async fn get_scrub(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<ScrubStatus>, ApiError> {
    Ok(Json(present::scrub(&authorized_status(&state, &requester).await?)))
}

/// Get the garbage collection status
#[route(get, path = "/cluster/gc", operation_id = "get_garbage", tag = "cluster",
    responses((status = 200, description = "The garbage figures.", body = GarbageStatus)))]
async fn get_garbage(
    State(state): State<ApiState>,
    requester: Requester,
) -> Result<Json<GarbageStatus>, ApiError> {
    Ok(Json(present::garbage(&authorized_status(&state, &requester).await?)))
}

fn parse_integrations(wanted: &[String]) -> Result<Vec<Integration>, ApiError> {
    let selects = |name: &String, kind: &Integration| name == "all" || name == kind.name();
    let is_known = |name: &String| Integration::ALL.iter().any(|kind| selects(name, kind));
    if !(1..=NAMES_MAX).contains(&wanted.len()) || !wanted.iter().all(is_known) {
        let known = present::integration_names(&Integration::ALL).join(", ");
        let message = format!("must list 1 to {NAMES_MAX} of these names: all, {known}");
        return Err(ApiError::invalid("body", &["integrations"], message));
    }
    let is_wanted = |kind: &Integration| wanted.iter().any(|name| selects(name, kind));
    Ok(Integration::ALL.into_iter().filter(is_wanted).collect())
}

/// List paused integrations
///
/// A cluster that was restored from a backup contacts no file server, webhook, SIEM sink or mail
/// server, and deletes nothing by age, until it is resumed. Tenant administrators can read this.
#[route(get, path = "/admin/paused-integrations", operation_id = "get_paused_integrations",
    tag = "cluster",
    responses((status = 200, description = "What is paused.", body = PausedIntegrations)))]
async fn get_paused(
    State(state): State<ApiState>,
    Authenticated(call): Authenticated,
) -> Result<Json<PausedIntegrations>, ApiError> {
    let paused = state.ops.query(&call, restore::paused_for).await?;
    Ok(Json(PausedIntegrations {
        paused: present::integration_names(&paused),
        backup_warning: None,
    }))
}

/// Resume integrations after a restore
///
/// Applies to all tenants and cannot be undone. Do not resume a test copy of a running cluster.
#[route(post, path = "/cluster/resume", operation_id = "resume_integrations",
    tag = "cluster", request_body = ResumeIntegrations,
    responses((status = 200, description = "What is still paused.", body = PausedIntegrations)))]
async fn resume_integrations(
    State(state): State<ApiState>,
    RequesterJson(requester, request): RequesterJson<ResumeIntegrations>,
) -> Result<Json<PausedIntegrations>, ApiError> {
    requester.require_super_admin(&state).await?;
    let wanted = parse_integrations(&request.integrations)?;
    let has_backups = wanted.contains(&Integration::Backups);
    let left = state.ops.backup().resume(requester.authority(), wanted).await?;
    let backup_warning = if has_backups { state.backups.check_schedule().await? } else { None };
    Ok(Json(PausedIntegrations { paused: present::integration_names(&left), backup_warning }))
}

/// List lost files
///
/// Returns the file versions of all tenants that contain a lost chunk, including old versions,
/// trash and unresolved conflicts. Follow `next_cursor` until it is null.
#[route(get, path = "/cluster/lost-files", operation_id = "list_lost_files", tag = "cluster",
    params(LostFilesQuery),
    responses((status = 200, description = "A page of lost files.", body = LostFileList)))]
async fn list_lost_files(
    State(state): State<ApiState>,
    requester: Requester,
    Query(query): Query<LostFilesQuery>,
) -> Result<Json<LostFileList>, ApiError> {
    requester.require_super_admin(&state).await?;
    lost_files::list(&state, query).await
}
