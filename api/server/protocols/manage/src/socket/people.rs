//! Serves the `scaidrived` commands that manage users, tenants and partners.

use api_http::error::ApiError;
use api_http::extract::{JsonBody, Query};
use api_identity::issuer::password::{PasswordError, generate};
use api_ops::OpError;
use api_ops::meta::command::{self, NewUser};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::directory;
use api_ops::meta::query::source::running_of_source;
use api_ops::meta::table::people::{ProvisioningSource, User};
use api_ops::meta::{Reader, Refusal};
use api_types::v1::admin::{TenantStatus, UserStatus as StatusName};
use api_types::v1::error::ErrorCode;
use api_types::v1::users::AdminRole;
use axum::Json;
use axum::extract::State;
use node_base::{PartnerId, TenantId, UserId};
use serde::{Deserialize, Serialize};

use super::tokens::{TokenRequest, own};
use crate::present;
use crate::state::ApiState;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserLine {
    pub id: String,
    pub tenant_id: String,
    pub email: String,
    pub display_name: String,
    pub status: StatusName,
    pub admin_role: Option<AdminRole>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_guest: bool,
}

/// A user after a change of their role.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoleChange {
    #[serde(flatten)]
    pub user: UserLine,
    /// The kinds and names of the integrations and passwords that it has paused, in any tenant.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub paused: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Users {
    pub users: Vec<UserLine>,
}

/// A new user of the built-in issuer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct AddUserRequest {
    pub email: String,
    /// Defaults to the e-mail address.
    pub name: Option<String>,
    pub tenant: Option<String>,
    pub admin_role: Option<AdminRole>,
    /// If absent, a password is generated and returned.
    pub password: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CreatedUser {
    pub id: String,
    pub tenant_id: String,
    /// Only if it was generated.
    pub password: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct NewPassword {
    pub user: String,
    pub tenant: Option<String>,
    /// If absent, a password is generated and returned.
    pub password: Option<String>,
}

/// Contains the new password only if it was generated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetPassword {
    pub password: Option<String>,
}

/// Sets a user's administrator role. `None` removes it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct NewRole {
    pub user: String,
    pub tenant: Option<String>,
    pub admin_role: Option<AdminRole>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TenantLine {
    pub id: String,
    pub partner_id: String,
    pub name: String,
    pub display_name: String,
    pub status: TenantStatus,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tenants {
    pub tenants: Vec<TenantLine>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct NewTenant {
    pub name: String,
    pub display_name: Option<String>,
    /// Defaults to the partner of the cluster's first tenant.
    pub partner: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartnerLine {
    pub id: String,
    pub name: String,
    pub display_name: String,
    pub status: TenantStatus,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partners {
    pub partners: Vec<PartnerLine>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct NewPartner {
    pub name: String,
    pub display_name: Option<String>,
}

/// The id of the object that a request created or changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectId {
    pub id: String,
}

/// A user with its tenant.
pub(super) struct Found {
    pub(super) tenant: TenantId,
    pub(super) id: UserId,
    pub(super) row: User,
}

impl Found {
    fn line(&self) -> UserLine {
        UserLine {
            id: self.id.to_string(),
            tenant_id: self.tenant.to_string(),
            email: self.row.email.clone(),
            display_name: self.row.display_name.clone(),
            status: present::people::user_status(self.row.status),
            admin_role: self.row.admin_role.map(present::people::admin_role),
            is_guest: self.row.is_guest(),
        }
    }
}

pub(super) async fn tenant(state: &ApiState, named: Option<String>) -> Result<TenantId, ApiError> {
    let found = state.ops.lookup().tenant(named.as_deref()).await?;
    found.ok_or_else(|| match named {
        Some(name) => unknown("tenant", &name),
        None => ApiError::not_found(ResourceKind::Tenant),
    })
}

pub(super) async fn partner(
    state: &ApiState,
    named: Option<String>,
) -> Result<PartnerId, ApiError> {
    let found = state.ops.lookup().partner(named.as_deref()).await?;
    found.ok_or_else(|| match named {
        Some(name) => unknown("partner", &name),
        None => ApiError::not_found(ResourceKind::Partner),
    })
}

/// The error for a tenant or partner that does not exist.
pub(super) fn unknown(kind: &str, name: &str) -> ApiError {
    let message = format!("The {kind} {name} does not exist. See `scaidrived {kind} list`.");
    ApiError::new(ErrorCode::NotFound, message)
}

/// The error for a user, group or share that does not exist in the given or the first tenant.
pub(super) fn unknown_in_tenant(kind: &str, name: &str, tenant: Option<&str>) -> ApiError {
    let place = tenant
        .map_or("the first tenant. Use --tenant for another tenant".to_owned(), |tenant| {
            format!("the tenant {tenant}")
        });
    ApiError::new(ErrorCode::NotFound, format!("The {kind} {name} does not exist in {place}."))
}

/// Names the thing that already exists; other errors stay as they are.
fn duplicate(error: OpError, kind: &str, name: &str) -> ApiError {
    let is_duplicate = matches!(error, OpError::Refused(Refusal::AlreadyExists));
    let error = ApiError::from(error);
    if !is_duplicate {
        return error;
    }
    ApiError::new(error.code, format!("The {kind} {} already exists.", name.trim()))
}

async fn find(state: &ApiState, tenant: TenantId, named: &str) -> Result<Option<Found>, OpError> {
    let found = state.ops.lookup().user(tenant, named).await?;
    Ok(found.map(|(id, row)| Found { tenant, id, row }))
}

pub(super) async fn find_named(
    state: &ApiState,
    in_tenant: Option<String>,
    named: &str,
) -> Result<Found, ApiError> {
    let tenant = tenant(state, in_tenant.clone()).await?;
    let found = find(state, tenant, named).await?;
    found.ok_or_else(|| unknown_in_tenant("user", named, in_tenant.as_deref()))
}

/// Returns the token's user, and whether this call created it.
pub(super) async fn find_or_create(
    state: &ApiState,
    request: &TokenRequest,
) -> Result<(Found, bool), ApiError> {
    let tenant = tenant(state, request.tenant.clone()).await?;
    if let Some(found) = find(state, tenant, &request.user).await? {
        return Ok((found, false));
    }
    if !request.create {
        return Err(unknown_in_tenant("user", &request.user, request.tenant.as_deref()));
    }
    let result = create(state, tenant, &request.user, &request.user, None, None).await;
    let created = match result {
        Ok(_) => true,
        // A concurrent request created it.
        Err(OpError::Refused(Refusal::AlreadyExists)) => false,
        Err(error) => return Err(error.into()),
    };
    let found = find(state, tenant, &request.user).await?;
    found.map(|found| (found, created)).ok_or_else(|| ApiError::not_found(ResourceKind::User))
}

async fn create(
    state: &ApiState,
    tenant: TenantId,
    email: &str,
    name: &str,
    admin_role: Option<AdminRole>,
    password: Option<String>,
) -> Result<UserId, OpError> {
    let new = NewUser {
        tenant,
        email: email.trim().to_owned(),
        name: name.to_owned(),
        display_name: name.to_owned(),
        admin_role: admin_role.map(present::people::admin_role_row),
        source: ProvisioningSource::BuiltIn,
        is_service_account: false,
        subject: None,
        password,
    };
    state.ops.propose_as_node(command::people::CreateUser { user: new }).await
}

/// Returns the hash to store, and the password itself if it had to be generated.
async fn hash_or_generate(
    state: &ApiState,
    given: Option<String>,
) -> Result<(String, Option<String>), ApiError> {
    let issuer = own(state)?;
    let generated = given.is_none().then(|| generate(&state.ops));
    let text = given.as_ref().or(generated.as_ref()).map_or("", String::as_str);
    let refused =
        |error: PasswordError| ApiError::invalid("body", &["password"], error.to_string());
    let phc = issuer.hash_chosen(&state.ops, text).await.map_err(refused)?;
    Ok((phc, generated))
}

/// Selects a tenant.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct InTenant {
    pub tenant: Option<String>,
}

pub(super) async fn list_users(
    State(state): State<ApiState>,
    Query(query): Query<InTenant>,
) -> Result<Json<Users>, ApiError> {
    let tenant = tenant(&state, query.tenant).await?;
    let list = move |tables: &dyn Reader| {
        let users = directory::users(tables, tenant)?.into_iter();
        Ok(users.map(|(id, row)| Found { tenant, id, row }.line()).collect())
    };
    Ok(Json(Users { users: state.ops.read_linearizable(list).await? }))
}

pub(super) async fn add_user(
    State(state): State<ApiState>,
    JsonBody(new): JsonBody<AddUserRequest>,
) -> Result<Json<CreatedUser>, ApiError> {
    let tenant = tenant(&state, new.tenant).await?;
    let (phc, password) = hash_or_generate(&state, new.password).await?;
    let name = new.name.unwrap_or_else(|| new.email.clone());
    let id = create(&state, tenant, &new.email, &name, new.admin_role, Some(phc)).await;
    let id = id.map_err(|error| duplicate(error, "user", &new.email))?;
    Ok(Json(CreatedUser { id: id.to_string(), tenant_id: tenant.to_string(), password }))
}

pub(super) async fn set_password(
    State(state): State<ApiState>,
    JsonBody(new): JsonBody<NewPassword>,
) -> Result<Json<SetPassword>, ApiError> {
    let found = find_named(&state, new.tenant, &new.user).await?;
    let (phc, password) = hash_or_generate(&state, new.password).await?;
    let set = command::identity::SetPassword { tenant: found.tenant, user: found.id, phc };
    state.ops.propose_as_node(set).await?;
    Ok(Json(SetPassword { password }))
}

/// Selects a user.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NamedUser {
    pub user: String,
    pub tenant: Option<String>,
}

pub(super) async fn reset_second_factor(
    State(state): State<ApiState>,
    JsonBody(named): JsonBody<NamedUser>,
) -> Result<Json<UserLine>, ApiError> {
    let found = find_named(&state, named.tenant, &named.user).await?;
    state.ops.propose_as_node(command::second_factor::Reset { user: found.id }).await?;
    Ok(Json(found.line()))
}

pub(super) async fn set_role(
    State(state): State<ApiState>,
    JsonBody(new): JsonBody<NewRole>,
) -> Result<Json<RoleChange>, ApiError> {
    let found = find_named(&state, new.tenant, &new.user).await?;
    let (source, now) = ((found.tenant, found.id), state.world.wall());
    let running = move |tables: &dyn Reader| running_of_source(tables, now, source);
    let mut paused = state.ops.read_linearizable(running).await?;
    let update = command::people::UpdateUser {
        user: found.id,
        display_name: None,
        email: None,
        admin_role: Some(new.admin_role.map(present::people::admin_role_row)),
    };
    state.ops.propose_as_node(update).await?;
    let id = found.id.to_string();
    let again = find(&state, found.tenant, &id).await?;
    let user = again.ok_or_else(|| ApiError::not_found(ResourceKind::User))?.line();
    let still_running = state.ops.read_linearizable(running).await?;
    paused.retain(|it| still_running.iter().all(|other| (other.0, other.1) != (it.0, it.1)));
    Ok(Json(RoleChange { user, paused: paused.into_iter().map(|(_, _, label)| label).collect() }))
}

pub(super) async fn list_tenants(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<Tenants>, ApiError> {
    let list = |tables: &dyn Reader| directory::tenants(tables);
    let tenants =
        state.ops.read_linearizable(list).await?.into_iter().map(|(id, row)| TenantLine {
            id: id.to_string(),
            partner_id: row.partner.to_string(),
            name: row.name,
            display_name: row.display_name,
            status: present::people::standing(row.account_status),
        });
    Ok(Json(Tenants { tenants: tenants.collect() }))
}

pub(super) async fn add_tenant(
    State(state): State<ApiState>,
    JsonBody(new): JsonBody<NewTenant>,
) -> Result<Json<ObjectId>, ApiError> {
    let partner = partner(&state, new.partner).await?;
    let display_name = new.display_name.unwrap_or_else(|| new.name.clone());
    let create = command::people::CreateTenant { partner, name: new.name.clone(), display_name };
    let id = state.ops.propose_as_node(create).await;
    let id: TenantId = id.map_err(|error| duplicate(error, "tenant", &new.name))?;
    Ok(Json(ObjectId { id: id.to_string() }))
}

pub(super) async fn list_partners(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<Partners>, ApiError> {
    let list = |tables: &dyn Reader| directory::partners(tables);
    let partners =
        state.ops.read_linearizable(list).await?.into_iter().map(|(id, row)| PartnerLine {
            id: id.to_string(),
            name: row.name,
            display_name: row.display_name,
            status: present::people::standing(row.account_status),
        });
    Ok(Json(Partners { partners: partners.collect() }))
}

pub(super) async fn add_partner(
    State(state): State<ApiState>,
    JsonBody(new): JsonBody<NewPartner>,
) -> Result<Json<ObjectId>, ApiError> {
    let display_name = new.display_name.unwrap_or_else(|| new.name.clone());
    let create = command::people::CreatePartner { name: new.name.clone(), display_name };
    let id = state.ops.propose_as_node(create).await;
    let id: PartnerId = id.map_err(|error| duplicate(error, "partner", &new.name))?;
    Ok(Json(ObjectId { id: id.to_string() }))
}
