//! SCIM 2.0 (RFC 7643 and 7644): an identity provider manages a tenant's users and groups.
//!
//! Resources are JSON values that are defined in [`schema`]. The standard describes these
//! routes, so they are not part of the OpenAPI document.

mod discovery;
mod error;
mod filter;
mod groups;
mod patch;
mod projection;
mod reactivation;
mod schema;
mod search;

/// Turns an error into a SCIM error response.
pub fn render_error(mut response: Response) -> Response {
    let unknown = "No SCIM endpoint matches this URL. See /scim/v2/ResourceTypes.";
    let error = response.extensions_mut().remove::<ApiError>();
    let routing = || Some(framework_error(&response)?.reword(ErrorCode::NotFound, unknown));
    let Some(error) = error.or_else(routing) else { return response };
    error::render(response, &error)
}

#[cfg(test)]
mod tests;
mod users;

use std::fmt::Display;

use api_http::error::ApiError;
use api_http::layer::framework_error;
use api_ops::Call;
use api_ops::meta::Scope;
use api_ops::meta::query::credential::may_provision;
use api_ops::meta::table::people::AdminRole;
use api_types::v1::error::ErrorCode;
use axum::Router;
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use http::request::Parts;
use http::{HeaderValue, StatusCode, header};
use node_base::Timestamp;
use serde_json::{Value, json};

use self::projection::Projection;
use crate::caller::Authenticated;
use crate::state::IdentityState;

pub const PREFIX: &str = "/scim/v2";
const MEDIA_TYPE: &str = "application/scim+json";

pub fn routes() -> Router<IdentityState> {
    let routes =
        discovery::routes().merge(search::routes()).merge(users::routes()).merge(groups::routes());
    Router::new().nest(PREFIX, routes)
}

/// A call with the scope `tenant:provision`, which `tenant:admin` includes.
struct Provisioner(Call);

impl FromRequestParts<IdentityState> for Provisioner {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        state: &IdentityState,
    ) -> Result<Self, ApiError> {
        // One request may take several commands, and resources have no ETag.
        parts.headers.remove("idempotency-key");
        parts.headers.remove(header::IF_MATCH);
        let Authenticated(call) = Authenticated::from_request_parts(parts, state).await?;
        let is_allowed = state.ops.query(&call, |tables, viewer| {
            if may_provision(tables, viewer)? {
                return Ok(());
            }
            Ok(viewer.require_role(Scope::Provision, AdminRole::TenantAdmin)?)
        });
        is_allowed.await?;
        Ok(Self(call))
    }
}

fn base_url(state: &IdentityState) -> String {
    format!("{}{PREFIX}", state.public_url.trim_end_matches('/'))
}

fn respond(body: &Value) -> Response {
    ([(header::CONTENT_TYPE, MEDIA_TYPE)], body.to_string()).into_response()
}

fn created(resource: Value, projection: &Projection) -> Response {
    let location = resource["meta"]["location"].as_str();
    let location = location.and_then(|url| HeaderValue::from_str(url).ok());
    let mut response = respond(&projection.apply(resource));
    *response.status_mut() = StatusCode::CREATED;
    if let Some(location) = location {
        response.headers_mut().insert(header::LOCATION, location);
    }
    response
}

fn meta(
    base: &str,
    kind: &str,
    id: impl Display,
    created_at: Timestamp,
    modified_at: Option<Timestamp>,
) -> Value {
    json!({
        "resourceType": kind,
        "created": created_at.to_string(),
        "lastModified": modified_at.unwrap_or(created_at).to_string(),
        "location": format!("{base}/{kind}s/{id}"),
    })
}

/// An entry of `members` or `groups`.
fn reference(base: &str, kind: &str, id: impl Display, name: &str) -> Value {
    json!({ "value": id.to_string(), "$ref": format!("{base}/{kind}s/{id}"), "display": name })
}
