//! The `/Users` resource, and how its attributes map to an account.

use api_http::error::ApiError;
use api_http::extract::{JsonBody, Query, path_id};
use api_http::response::Done;
use api_ops::meta::command::people::DeleteUser;
use api_ops::meta::command::provisioning::SaveUser;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::provisioning::{self, ProvisionedUser};
use api_ops::meta::query::{level, people};
use api_ops::meta::table::people::UserStatus;
use api_ops::meta::table::provisioning::UserProfile;
use api_ops::meta::{Reader, Refusal, TableError};
use api_ops::{Call, OpError};
use api_types::v1::error::ErrorCode;
use axum::Router;
use axum::extract::{Path, State};
use axum::response::Response;
use axum::routing::{get, post};
use node_base::{TenantId, Timestamp, UserId, feature};
use serde_json::{Map, Value, json};

use super::reactivation::{MARK, Mark, Verdict, judge};
use super::schema::USER;
use super::search::Parameters;
use super::{Provisioner, base_url, created, meta, patch, reference, respond};
use crate::state::IdentityState;

pub(super) const ENDPOINT: &str = "/Users";
/// How often a change is applied to a fresh copy when another request changed the user first.
const ATTEMPTS_MAX: usize = 20;
const TAKEN: &str = "Another user already has this userName or e-mail address.";
const DEACTIVATED: &str = "A deactivated account has this userName or e-mail address, and may be \
    another person's. For a new person, off-board and delete that account in ScaiDrive. For the \
    same person, activate it there. Then retry.";

pub(super) fn routes() -> Router<IdentityState> {
    Router::new()
        .route(ENDPOINT, post(create))
        .route(&format!("{ENDPOINT}/{{id}}"), get(show).put(replace).patch(modify).delete(delete))
}

/// Returns the writable attributes of a user. `active` is null if the provider has removed it.
fn attributes(user: &ProvisionedUser) -> Value {
    let account = &user.account;
    let mut attributes = match &user.profile {
        Some(profile) => {
            let mut stored: Map<_, _> =
                serde_json::from_str(&profile.attributes).unwrap_or_default();
            stored.remove(MARK);
            Value::Object(stored)
        }
        None => json!({
            "userName": account.email,
            "displayName": account.display_name,
            "emails": [{ "value": account.email, "type": "work", "primary": true }],
        }),
    };
    if attributes.get("active") != Some(&Value::Null) {
        attributes["active"] = (account.status == UserStatus::Active).into();
    }
    attributes
}

fn stored_mark(user: &ProvisionedUser) -> Option<Mark> {
    let mut stored: Map<_, _> = serde_json::from_str(&user.profile.as_ref()?.attributes).ok()?;
    serde_json::from_value(stored.remove(MARK)?).ok()
}

/// Adds a mark to attributes that are about to be stored, unless an older node would show it.
async fn with_mark(
    state: &IdentityState,
    mut attributes: Value,
    mark: Option<Mark>,
) -> Result<Value, OpError> {
    if mark.is_some() && state.ops.read_local(level::active).await? >= feature::SCIM_REVIEWS {
        attributes[MARK] = json!(mark);
    }
    Ok(attributes)
}

pub(super) fn read(
    tables: &dyn Reader,
    tenant: TenantId,
    id: UserId,
    base: &str,
    with_groups: bool,
) -> Result<Option<Value>, TableError> {
    let Some(user) = provisioning::user(tables, tenant, id)? else { return Ok(None) };
    let mut resource = attributes(&user);
    if let Value::Object(members) = &mut resource {
        members.retain(|_, value| !value.is_null());
    }
    let groups = if with_groups { people::groups_of(tables, tenant, id)? } else { Vec::new() };
    if !groups.is_empty() {
        let groups = groups.iter().map(|(id, group)| reference(base, "Group", id, &group.name));
        resource["groups"] = groups.collect();
    }
    let modified_at = user.profile.map(|profile| profile.modified_at);
    resource["id"] = id.to_string().into();
    resource["meta"] = meta(base, "User", id, user.account.created_at, modified_at);
    Ok(Some(resource))
}

/// Chooses the primary address, else the work address, any other, or a user name that is one.
fn email(attributes: &Value) -> Option<&str> {
    let entries = || attributes["emails"].as_array().into_iter().flatten();
    let primary = entries().filter(|entry| entry["primary"] == true);
    let work = entries().filter(|entry| entry["type"] == "work");
    let values = primary.chain(work).chain(entries()).map(|entry| &entry["value"]);
    let texts = values.chain([&attributes["userName"]]).filter_map(Value::as_str);
    texts.map(str::trim).find(|text| text.contains('@') && !text.contains(' '))
}

pub(super) fn display_name(attributes: &Value) -> String {
    let name = &attributes["name"];
    let parts = ["givenName", "familyName"].iter().filter_map(|part| name[part].as_str());
    let joined = parts.collect::<Vec<_>>().join(" ");
    let choices = [
        attributes["displayName"].as_str(),
        name["formatted"].as_str(),
        Some(joined.as_str()),
        attributes["userName"].as_str(),
    ];
    choices.into_iter().flatten().find(|text| !text.is_empty()).unwrap_or_default().to_owned()
}

/// Builds the command that gives a user these attributes.
fn save_command(existing: Option<&ProvisionedUser>, mut wanted: Value) -> SaveUser {
    let user_name = wanted["userName"].as_str().unwrap_or_default().to_owned();
    let (email, display_name) = match existing {
        // Only values that the provider changed overwrite the account's, so that a local edit
        // survives and cannot make a deactivation fail.
        Some(user) => {
            let before = attributes(user);
            let address = email(&wanted).filter(|new| Some(*new) != email(&before));
            let name = Some(display_name(&wanted)).filter(|new| *new != display_name(&before));
            (
                address.unwrap_or(&user.account.email).to_owned(),
                name.unwrap_or_else(|| user.account.display_name.clone()),
            )
        }
        None => {
            let digest = node_base::sha256(user_name.as_bytes()).to_string();
            let placeholder = format!("{}@no-address.invalid", &digest[..16]);
            (email(&wanted).map_or(placeholder, str::to_owned), display_name(&wanted))
        }
    };
    let is_active = wanted.get("active").and_then(Value::as_bool);
    if let (Some(_), Value::Object(members)) = (is_active, &mut wanted) {
        members.remove("active");
    }
    let profile = UserProfile {
        user_name,
        external_id: wanted["externalId"].as_str().map(str::to_owned),
        attributes: wanted.to_string(),
        modified_at: Timestamp::default(),
    };
    let existing = existing.map(|user| (user.id, user.account.revision));
    SaveUser { existing, email, display_name, is_active, profile }
}

async fn load(state: &IdentityState, call: &Call, id: UserId) -> Result<ProvisionedUser, ApiError> {
    let user = state
        .ops
        .query(call, move |tables, viewer| Ok(provisioning::user(tables, viewer.tenant(), id)?));
    user.await?.ok_or_else(|| ApiError::not_found(ResourceKind::User))
}

async fn resource(state: &IdentityState, call: &Call, id: UserId) -> Result<Value, ApiError> {
    let base = base_url(state);
    let resource = state
        .ops
        .query(call, move |tables, viewer| Ok(read(tables, viewer.tenant(), id, &base, true)?));
    resource.await?.ok_or_else(|| ApiError::not_found(ResourceKind::User))
}

/// Returns a user whom the caller has just saved. The caller is not checked again, because
/// deactivating the user who created its key pauses that key.
async fn changed(state: &IdentityState, call: &Call, id: UserId) -> Result<Value, ApiError> {
    let (tenant, base) = (call.tenant(), base_url(state));
    let resource = state.ops.read_linearizable(move |tables| read(tables, tenant, id, &base, true));
    resource.await?.ok_or_else(|| ApiError::not_found(ResourceKind::User))
}

/// Applies `edit` to the current attributes, and commits the result unless it is the same.
async fn update(
    state: &IdentityState,
    call: &Call,
    id: UserId,
    edit: impl Fn(Value) -> Result<Value, ApiError> + Send + Sync,
) -> Result<(), ApiError> {
    for _ in 0..ATTEMPTS_MAX {
        let user = load(state, call, id).await?;
        let before = attributes(&user);
        let wanted = edit(before.clone())?;
        if wanted == before {
            return Ok(());
        }
        let (mark, now) = (stored_mark(&user), state.ops.world.wall());
        let refusal = || Err(ApiError::new(ErrorCode::AlreadyExists, DEACTIVATED));
        let verdict = judge(&user.account, mark, (&before, &wanted), now);
        let saved = match verdict {
            Verdict::Save(mark) => with_mark(state, wanted, mark).await?,
            Verdict::Refuse if mark == Some(Mark::Contested) => return refusal(),
            Verdict::Refuse => {
                let mut kept = before;
                kept["active"] = false.into();
                with_mark(state, kept, Some(Mark::Contested)).await?
            }
        };
        match state.ops.propose(call, save_command(Some(&user), saved)).await {
            Err(OpError::Refused(Refusal::PreconditionFailed)) => {}
            Ok(_) if verdict == Verdict::Refuse => return refusal(),
            saved => return saved.map(drop).map_err(ApiError::if_exists(TAKEN)),
        }
    }
    Err(ApiError::new(ErrorCode::Unavailable, "Other requests keep changing the user. Retry."))
}

async fn create(
    State(state): State<IdentityState>,
    Provisioner(call): Provisioner,
    Query(parameters): Query<Parameters>,
    JsonBody(input): JsonBody<Value>,
) -> Result<Response, ApiError> {
    let wanted = USER.convert(&input)?;
    let mark = (wanted["active"] == false).then_some(Mark::Unused);
    let mut command = save_command(None, with_mark(&state, wanted.clone(), mark).await?);
    let (address, name) = (command.email.clone(), command.profile.user_name.clone());
    let is_named_by_address = name.eq_ignore_ascii_case(&address);
    let holders = state.ops.query(&call, move |tables, viewer| {
        let tenant = viewer.tenant();
        let by_address = people::user_by_email(tables, tenant, &address)?.map(|(id, _)| id);
        let by_name = provisioning::user_by_name(tables, tenant, &name)?;
        let read =
            |id: Option<UserId>| id.map_or(Ok(None), |id| provisioning::user(tables, tenant, id));
        Ok((read(by_address)?, read(by_name)?))
    });
    let (by_address, by_name) = holders.await?;
    if by_address.iter().chain(&by_name).any(|user| user.account.is_deactivated()) {
        return Err(ApiError::new(ErrorCode::AlreadyExists, DEACTIVATED));
    }
    // A user who has signed in before is known by address. If the user name is something else, the
    // provider cannot find that account, so creating the user takes it over.
    if let Some(user) = by_address.filter(|user| !is_named_by_address && user.profile.is_none()) {
        command = save_command(Some(&user), wanted);
    }
    let id = state.ops.propose(&call, command).await.map_err(ApiError::if_exists(TAKEN))?;
    Ok(created(changed(&state, &call, id).await?, &parameters.projection(USER)))
}

async fn show(
    State(state): State<IdentityState>,
    Provisioner(call): Provisioner,
    Path(id): Path<String>,
    Query(parameters): Query<Parameters>,
) -> Result<Response, ApiError> {
    let resource = resource(&state, &call, path_id(&id, ResourceKind::User)?).await?;
    Ok(respond(&parameters.projection(USER).apply(resource)))
}

async fn replace(
    State(state): State<IdentityState>,
    Provisioner(call): Provisioner,
    Path(id): Path<String>,
    Query(parameters): Query<Parameters>,
    JsonBody(input): JsonBody<Value>,
) -> Result<Response, ApiError> {
    let (id, wanted) = (path_id(&id, ResourceKind::User)?, USER.convert(&input)?);
    update(&state, &call, id, |_| Ok(wanted.clone())).await?;
    Ok(respond(&parameters.projection(USER).apply(changed(&state, &call, id).await?)))
}

async fn modify(
    State(state): State<IdentityState>,
    Provisioner(call): Provisioner,
    Path(id): Path<String>,
    Query(parameters): Query<Parameters>,
    JsonBody(input): JsonBody<Value>,
) -> Result<Response, ApiError> {
    let (id, operations) = (path_id(&id, ResourceKind::User)?, patch::parse(USER, &input)?);
    let edit = |mut attributes: Value| {
        operations.iter().try_for_each(|operation| operation.apply(&mut attributes))?;
        let mut wanted = USER.convert(&attributes)?;
        // Without a value, the attribute is hidden and the account keeps its status.
        wanted["active"] = attributes["active"].take();
        Ok(wanted)
    };
    update(&state, &call, id, edit).await?;
    Ok(respond(&parameters.projection(USER).apply(changed(&state, &call, id).await?)))
}

async fn delete(
    State(state): State<IdentityState>,
    Provisioner(call): Provisioner,
    Path(id): Path<String>,
) -> Result<Done, ApiError> {
    let user = load(&state, &call, path_id(&id, ResourceKind::User)?).await?.id;
    state.ops.propose(&call, DeleteUser { user }).await?;
    Ok(Done)
}
