//! The extractors of the routes that both a signed-in user and the local operator may call.

use api_http::error::ApiError;
use api_http::extract::{self, JsonBody};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::Reader;
use api_ops::meta::access::Viewer;
use api_ops::meta::query::{Denied, credential, people};
use api_ops::{Authority, Call, OpError};
use axum::extract::{FromRequest, FromRequestParts, Request};
use http::request::Parts;
use http::{Extensions, HeaderMap};
use node_base::{TenantId, limits};
use serde::de::DeserializeOwned;

use crate::state::ApiState;

/// The header with the id of the tenant in which the operator acts. It has no effect for a user.
pub const TENANT_HEADER: &str = "x-operator-tenant";

/// The request extension that gives the operator's authority.
///
/// Only the admin socket's router attaches it. A client cannot send an extension, and no other
/// package can name this type.
#[derive(Clone, Copy)]
pub(crate) struct LocalOperator;

/// Who makes a request. Without [`LocalOperator`], it must be an authenticated user.
pub(super) enum Requester {
    User(Box<Call>),
    Operator { tenant: Option<TenantId> },
}

/// A [`Requester`] with a JSON body.
pub(super) struct RequesterJson<T>(pub(super) Requester, pub(super) T);

fn operator(extensions: &Extensions, headers: &HeaderMap) -> Result<Option<Requester>, ApiError> {
    let Some(LocalOperator) = extensions.get::<LocalOperator>() else { return Ok(None) };
    let text = headers.get(TENANT_HEADER).map(|value| value.to_str().unwrap_or_default());
    let tenant = text.map(|text| extract::id("header", TENANT_HEADER, text)).transpose()?;
    Ok(Some(Requester::Operator { tenant }))
}

impl FromRequestParts<ApiState> for Requester {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &ApiState) -> Result<Self, ApiError> {
        if let Some(operator) = operator(&parts.extensions, &parts.headers)? {
            return Ok(operator);
        }
        let Authenticated(call) = Authenticated::from_request_parts(parts, state).await?;
        Ok(Self::User(Box::new(call)))
    }
}

impl<T: DeserializeOwned + Send> FromRequest<ApiState> for RequesterJson<T> {
    type Rejection = ApiError;

    async fn from_request(request: Request, state: &ApiState) -> Result<Self, ApiError> {
        let operator = operator(request.extensions(), request.headers())?;
        if let Some(operator) = operator {
            let JsonBody(body) = JsonBody::<T>::from_request(request, state).await?;
            return Ok(Self(operator, body));
        }
        let AuthenticatedJson(call, body) =
            <AuthenticatedJson<T>>::from_request(request, state).await?;
        Ok(Self(Requester::User(Box::new(call)), body))
    }
}

impl Requester {
    pub(super) fn authority(&self) -> Authority<'_> {
        match self {
            Self::User(call) => Authority::User(call),
            Self::Operator { .. } => Authority::Operator,
        }
    }

    /// Returns the user's own tenant, or the one that the operator has named.
    pub(super) fn tenant(&self) -> Result<TenantId, ApiError> {
        match self {
            Self::User(call) => Ok(call.tenant()),
            Self::Operator { tenant } => {
                tenant.ok_or_else(|| ApiError::invalid("header", &[TENANT_HEADER], "is required"))
            }
        }
    }

    /// Returns the largest page size. The operator may read a whole list from one snapshot.
    pub(super) fn page_max(&self) -> u32 {
        match self {
            Self::User(_) => limits::PAGE_MAX,
            Self::Operator { .. } => u32::MAX,
        }
    }

    /// Returns the same requester without the request's idempotency key and conditions.
    pub(super) fn plain(&self) -> Self {
        match self {
            Self::User(call) => Self::User(Box::new(Call::new(call.actor.clone()))),
            Self::Operator { tenant } => Self::Operator { tenant: *tenant },
        }
    }

    /// The operator passes without a read, so also on a node without a leader.
    pub(super) async fn require_super_admin(&self, state: &ApiState) -> Result<(), OpError> {
        match self {
            Self::User(call) => state.ops.query(call, super_admin).await,
            Self::Operator { .. } => Ok(()),
        }
    }

    /// Requires an administrator of the requester's tenant.
    pub(super) async fn require_admin(&self, state: &ApiState) -> Result<(), ApiError> {
        match self {
            Self::User(call) => super::app_passwords::require_admin(state, call).await,
            Self::Operator { .. } => Ok(()),
        }
    }

    /// Runs `read`. A user must first pass `check`, on the same snapshot.
    pub(super) async fn query<T: Send + 'static>(
        &self,
        state: &ApiState,
        check: impl FnOnce(&dyn Reader, &Viewer) -> Result<(), Denied> + Send + 'static,
        read: impl FnOnce(&dyn Reader) -> Result<T, Denied> + Send + 'static,
    ) -> Result<T, OpError> {
        match self {
            Self::User(call) => {
                let checked = state.ops.query(call, |tables, viewer| {
                    check(tables, viewer)?;
                    read(tables)
                });
                checked.await
            }
            Self::Operator { .. } => {
                let unchecked = state.ops.read_linearizable(|tables| match read(tables) {
                    Ok(value) => Ok(Ok(value)),
                    Err(Denied::Refused(refusal)) => Ok(Err(refusal)),
                    Err(Denied::Failed(error)) => Err(error),
                });
                unchecked.await?.map_err(OpError::Refused)
            }
        }
    }
}

/// The check of [`Requester::query`] for a super administrator.
pub(super) fn super_admin(tables: &dyn Reader, viewer: &Viewer) -> Result<(), Denied> {
    Ok(people::require_partner_admin(tables, viewer, None)??)
}

/// The check of [`Requester::query`] for an administrator of the tenant.
pub(super) fn tenant_admin(_: &dyn Reader, viewer: &Viewer) -> Result<(), Denied> {
    Ok(credential::require_admin(viewer)?)
}
