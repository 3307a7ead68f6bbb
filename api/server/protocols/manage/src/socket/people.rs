//! Finds tenants, partners and users by name, and manages users in ways that only the operator may.

use api_http::error::ApiError;
use api_http::extract::{JsonBody, Query};
use api_identity::issuer::password::{PasswordError, generate};
use api_ops::meta::command::people::CreateUser;
use api_ops::meta::command::{self, NewUser};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::directory;
use api_ops::meta::query::source::running_of_source;
use api_ops::meta::table::people::{AdminRole as StoredRole, ProvisioningSource, User};
use api_ops::meta::{Reader, Refusal};
use api_ops::{Authority, OpError};
use api_types::v1::accounts::Welcome;
use api_types::v1::admin::{Tenant, UserStatus as StatusName};
use api_types::v1::error::ErrorCode;
use api_types::v1::users::AdminRole;
use axum::Json;
use axum::extract::State;
use node_base::{TenantId, UserId};
use serde::{Deserialize, Serialize};

use super::tokens::{TokenRequest, own};
use crate::admin::accounts;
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

/// The id of the object that a request found or created.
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

async fn find(state: &ApiState, tenant: TenantId, named: &str) -> Result<Option<Found>, OpError> {
    let found = state.ops.lookup().user(tenant, named).await?;
    Ok(found.map(|(id, row)| Found { tenant, id, row }))
}

async fn find_named(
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
    let new = AddUserRequest { email: request.user.clone(), ..AddUserRequest::default() };
    let created = match state.ops.propose_as_node(CreateUser { user: new_user(tenant, &new) }).await
    {
        Ok(_) => true,
        // A concurrent request created it.
        Err(OpError::Refused(Refusal::AlreadyExists)) => false,
        Err(error) => return Err(error.into()),
    };
    let found = find(state, tenant, &request.user).await?;
    found.map(|found| (found, created)).ok_or_else(|| ApiError::not_found(ResourceKind::User))
}

fn new_user(tenant: TenantId, request: &AddUserRequest) -> NewUser {
    let email = request.email.trim();
    let name = request.name.as_deref().unwrap_or(email);
    NewUser {
        tenant,
        email: email.to_owned(),
        name: name.to_owned(),
        display_name: name.to_owned(),
        admin_role: request.admin_role.map(present::people::admin_role_row),
        source: ProvisioningSource::BuiltIn,
        is_service_account: false,
        subject: None,
        password: None,
    }
}

async fn create(state: &ApiState, user: NewUser) -> Result<UserId, ApiError> {
    let exists = ApiError::if_exists(format!("The user {} already exists.", user.email));
    state.ops.propose_as_node(CreateUser { user }).await.map_err(exists)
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

pub(super) async fn add_user(
    State(state): State<ApiState>,
    JsonBody(mut new): JsonBody<AddUserRequest>,
) -> Result<Json<CreatedUser>, ApiError> {
    let tenant = tenant(&state, new.tenant.take()).await?;
    let (phc, password) = hash_or_generate(&state, new.password.take()).await?;
    let id = create(&state, NewUser { password: Some(phc), ..new_user(tenant, &new) }).await?;
    Ok(Json(CreatedUser { id: id.to_string(), tenant_id: tenant.to_string(), password }))
}

/// Creates a user without a password, and gives them a welcome link.
pub(super) async fn invite_user(
    State(state): State<ApiState>,
    JsonBody(mut new): JsonBody<AddUserRequest>,
) -> Result<Json<Welcome>, ApiError> {
    let delivery = accounts::delivery(&state, None).await?;
    let tenant = tenant(&state, new.tenant.take()).await?;
    let mut user = new_user(tenant, &new);
    // A first sign-in at a provider must not claim an account with a higher role.
    if user.admin_role <= Some(StoredRole::TenantAdmin) {
        user.source = ProvisioningSource::Admin;
    }
    let account = (tenant, create(&state, user).await?);
    Ok(Json(accounts::welcome(&state, Authority::Operator, account, delivery).await?))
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

pub(super) async fn find_user(
    State(state): State<ApiState>,
    Query(named): Query<NamedUser>,
) -> Result<Json<UserLine>, ApiError> {
    Ok(Json(find_named(&state, named.tenant, &named.user).await?.line()))
}

pub(super) async fn find_tenant(
    State(state): State<ApiState>,
    Query(named): Query<InTenant>,
) -> Result<Json<ObjectId>, ApiError> {
    Ok(Json(ObjectId { id: tenant(&state, named.tenant).await?.to_string() }))
}

/// Selects a partner.
#[derive(Serialize, Deserialize)]
pub struct NamedPartner {
    pub partner: Option<String>,
}

pub(super) async fn find_partner(
    State(state): State<ApiState>,
    Query(named): Query<NamedPartner>,
) -> Result<Json<ObjectId>, ApiError> {
    let found = state.ops.lookup().partner(named.partner.as_deref()).await?;
    let id = found.ok_or_else(|| match named.partner {
        Some(name) => unknown("partner", &name),
        None => ApiError::not_found(ResourceKind::Partner),
    })?;
    Ok(Json(ObjectId { id: id.to_string() }))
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

/// Lists the tenants of all partners.
pub(super) async fn list_tenants(
    State(state): State<ApiState>,
    (): (),
) -> Result<Json<Vec<Tenant>>, ApiError> {
    let rows = state.ops.read_linearizable(directory::tenants).await?;
    Ok(Json(rows.iter().map(|(id, row)| present::people::tenant(*id, row)).collect()))
}
