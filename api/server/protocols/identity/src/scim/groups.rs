//! The `/Groups` resource.

use std::collections::BTreeMap;

use api_http::error::ApiError;
use api_http::extract::{JsonBody, Query, path_id};
use api_http::response::Done;
use api_ops::Call;
use api_ops::meta::command::people::DeleteGroup;
use api_ops::meta::command::provisioning::SaveGroup;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::provisioning;
use api_ops::meta::{Reader, TableError};
use api_types::v1::error::ErrorCode;
use axum::Router;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use node_base::{GroupId, TenantId, UserId};
use serde_json::Value;

use super::filter::{Filter, Operand, Operator};
use super::patch::{self, Action, Operation};
use super::projection::Projection;
use super::schema::GROUP;
use super::search::Parameters;
use super::{Provisioner, base_url, created, meta, reference, respond};
use crate::state::IdentityState;

pub(super) const ENDPOINT: &str = "/Groups";
/// PATCH responds with 204 above this many members. Providers fill a group a few members at a time,
/// and listing all of them in each response would take quadratic time.
const PATCH_RESPONSE_MEMBERS_MAX: usize = 1_000;

pub(super) fn routes() -> Router<IdentityState> {
    Router::new()
        .route(ENDPOINT, post(create))
        .route(&format!("{ENDPOINT}/{{id}}"), get(show).put(replace).patch(modify).delete(delete))
}

/// Returns a group, without `members` if it has more than `members_max`.
pub(super) fn read(
    tables: &dyn Reader,
    tenant: TenantId,
    id: GroupId,
    base: &str,
    members_max: usize,
) -> Result<Option<Value>, TableError> {
    let Some(found) = provisioning::group(tables, tenant, id)? else { return Ok(None) };
    let modified_at = found.profile.as_ref().map(|profile| profile.modified_at);
    let mut resource = serde_json::json!({
        "id": id.to_string(),
        "displayName": found.group.name,
        "meta": meta(base, "Group", id, found.group.created_at, modified_at),
    });
    if let Some(external_id) = found.profile.and_then(|profile| profile.external_id) {
        resource["externalId"] = external_id.into();
    }
    if let Some(members) = provisioning::members(tables, tenant, id, members_max)? {
        let members = members.iter().map(|(id, name)| reference(base, "User", id, name));
        resource["members"] = members.collect();
    }
    Ok(Some(resource))
}

/// What a request changes. `None` leaves a value as it is.
#[derive(Debug, Default, PartialEq, Eq)]
struct GroupChange {
    name: Option<String>,
    external_id: Option<Option<String>>,
    /// Whether each user is a member afterwards.
    members: BTreeMap<UserId, bool>,
}

fn user_ids(entries: &[Value]) -> impl Iterator<Item = UserId> {
    entries.iter().filter_map(|entry| entry["value"].as_str()?.parse().ok())
}

fn member_ids(group: &Value) -> impl Iterator<Item = UserId> {
    group["members"].as_array().into_iter().flat_map(|entries| user_ids(entries))
}

fn text(value: Option<&Value>) -> Option<String> {
    value?.as_str().map(str::to_owned)
}

impl GroupChange {
    fn between(before: &Value, after: &Value) -> Self {
        let changed =
            |name: &str| Some(text(after.get(name))).filter(|new| *new != text(before.get(name)));
        let mut members = BTreeMap::new();
        for user in member_ids(after) {
            members.insert(user, true);
        }
        for user in member_ids(before) {
            if members.remove(&user).is_none() {
                members.insert(user, false);
            }
        }
        Self { name: changed("displayName").flatten(), external_id: changed("externalId"), members }
    }

    /// Returns the change if the operations can be applied without reading the members.
    fn without_reading(operations: &[Operation]) -> Option<Self> {
        let mut change = Self::default();
        for operation in operations {
            let (target, value) = (&operation.target, operation.value.as_ref());
            match (target.path.first()?.name, operation.action, &target.filter) {
                _ if target.sub.is_some() => return None,
                ("displayName", ..) => change.name = text(value),
                ("externalId", ..) => change.external_id = Some(text(value)),
                (_, action @ (Action::Add | Action::Remove), None) if value.is_some() => {
                    let users = user_ids(operation.entries());
                    change.members.extend(users.map(|user| (user, action == Action::Add)));
                }
                (
                    _,
                    Action::Remove,
                    Some(Filter::Compare(path, Operator::Equal, Operand::Text(id))),
                ) if path.first()?.name == "value" => {
                    change.members.extend(id.parse::<UserId>().ok().map(|user| (user, false)));
                }
                _ => return None,
            }
        }
        Some(change)
    }

    /// Commits the change, in several commands if it has many members. Removals go first.
    async fn commit(
        self,
        state: &IdentityState,
        call: &Call,
        existing: Option<GroupId>,
    ) -> Result<GroupId, ApiError> {
        if let Some(group) = existing.filter(|_| self == Self::default()) {
            return Ok(group);
        }
        let users = |wanted: bool| {
            self.members.iter().filter(|(_, is)| **is == wanted).map(|(user, _)| *user).collect()
        };
        let (add, remove) = (users(true), users(false));
        let command =
            SaveGroup { existing, name: self.name, external_id: self.external_id, add, remove };
        state.ops.save_group(call, command).await.map_err(|error| {
            let message = "Another group already has this displayName.";
            ApiError::from(error).reword(ErrorCode::NameConflict, message)
        })
    }
}

async fn resource(
    state: &IdentityState,
    call: &Call,
    id: GroupId,
    members_max: usize,
) -> Result<Value, ApiError> {
    let base = base_url(state);
    let resource = state.ops.query(call, move |tables, viewer| {
        Ok(read(tables, viewer.tenant(), id, &base, members_max)?)
    });
    resource.await?.ok_or_else(|| ApiError::not_found(ResourceKind::Group))
}

async fn projected(
    state: &IdentityState,
    call: &Call,
    id: GroupId,
    projection: &Projection,
) -> Result<Response, ApiError> {
    let members_max = if projection.includes("members") { usize::MAX } else { 0 };
    Ok(respond(&projection.apply(resource(state, call, id, members_max).await?)))
}

async fn create(
    State(state): State<IdentityState>,
    Provisioner(call): Provisioner,
    Query(parameters): Query<Parameters>,
    JsonBody(input): JsonBody<Value>,
) -> Result<Response, ApiError> {
    let change = GroupChange::between(&Value::Null, &GROUP.convert(&input)?);
    let id = change.commit(&state, &call, None).await?;
    Ok(created(resource(&state, &call, id, usize::MAX).await?, &parameters.projection(GROUP)))
}

async fn show(
    State(state): State<IdentityState>,
    Provisioner(call): Provisioner,
    Path(id): Path<String>,
    Query(parameters): Query<Parameters>,
) -> Result<Response, ApiError> {
    projected(&state, &call, path_id(&id, ResourceKind::Group)?, &parameters.projection(GROUP))
        .await
}

async fn replace(
    State(state): State<IdentityState>,
    Provisioner(call): Provisioner,
    Path(id): Path<String>,
    Query(parameters): Query<Parameters>,
    JsonBody(input): JsonBody<Value>,
) -> Result<Response, ApiError> {
    let (id, wanted) = (path_id(&id, ResourceKind::Group)?, GROUP.convert(&input)?);
    let before = resource(&state, &call, id, usize::MAX).await?;
    GroupChange::between(&before, &wanted).commit(&state, &call, Some(id)).await?;
    projected(&state, &call, id, &parameters.projection(GROUP)).await
}

async fn modify(
    State(state): State<IdentityState>,
    Provisioner(call): Provisioner,
    Path(id): Path<String>,
    Query(parameters): Query<Parameters>,
    JsonBody(input): JsonBody<Value>,
) -> Result<Response, ApiError> {
    let (id, operations) = (path_id(&id, ResourceKind::Group)?, patch::parse(GROUP, &input)?);
    let change = match GroupChange::without_reading(&operations) {
        Some(change) => change,
        None => {
            let before = resource(&state, &call, id, usize::MAX).await?;
            // Each operation may visit every member.
            let edit = move || {
                let mut after = before.clone();
                operations.iter().try_for_each(|operation| operation.apply(&mut after))?;
                Ok::<_, ApiError>(GroupChange::between(&before, &after))
            };
            state.world.blocking(edit).await?
        }
    };
    change.commit(&state, &call, Some(id)).await?;
    let projection = parameters.projection(GROUP);
    if projection.is_explicit() {
        return projected(&state, &call, id, &projection).await;
    }
    let group = resource(&state, &call, id, PATCH_RESPONSE_MEMBERS_MAX).await?;
    let is_complete = group.get("members").is_some();
    Ok(if is_complete { respond(&projection.apply(group)) } else { Done.into_response() })
}

async fn delete(
    State(state): State<IdentityState>,
    Provisioner(call): Provisioner,
    Path(id): Path<String>,
) -> Result<Done, ApiError> {
    state.ops.propose(&call, DeleteGroup { group: path_id(&id, ResourceKind::Group)? }).await?;
    Ok(Done)
}
