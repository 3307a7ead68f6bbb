//! The endpoints that describe the service (RFC 7644, section 4).

use api_http::error::ApiError;
use api_http::limits::Cost;
use api_types::v1::error::ErrorCode;
use axum::Router;
use axum::extract::{Path, State};
use axum::response::Response;
use axum::routing::get;
use serde_json::{Value, json};

use super::schema::{Attribute, ENTERPRISE, GROUP, Kind, Schema, USER};
use super::search::{PAGE_MAX, list_response};
use super::{Provisioner, base_url, respond};
use crate::state::IdentityState;

pub(super) fn routes() -> Router<IdentityState> {
    Router::new()
        .route("/ServiceProviderConfig", get(configuration))
        .route("/ResourceTypes", Cost::LIST.of(get(list_resource_types)))
        .route("/ResourceTypes/{id}", get(get_resource_type))
        .route("/Schemas", Cost::LIST.of(get(list_schemas)))
        .route("/Schemas/{id}", get(get_schema))
}

async fn configuration(State(state): State<IdentityState>, _: Provisioner) -> Response {
    respond(&json!({
        "schemas": ["urn:ietf:params:scim:schemas:core:2.0:ServiceProviderConfig"],
        "patch": { "supported": true },
        "bulk": { "supported": false, "maxOperations": 0, "maxPayloadSize": 0 },
        "filter": { "supported": true, "maxResults": PAGE_MAX },
        "changePassword": { "supported": false },
        "sort": { "supported": false },
        "etag": { "supported": false },
        "authenticationSchemes": [{
            "type": "oauthbearertoken",
            "name": "Bearer token",
            "description": "An API key or access token with the scope tenant:provision.",
            "primary": true,
        }],
        "meta": {
            "resourceType": "ServiceProviderConfig",
            "location": format!("{}/ServiceProviderConfig", base_url(&state)),
        },
    }))
}

async fn list_resource_types(State(state): State<IdentityState>, _: Provisioner) -> Response {
    list(resource_types(&state))
}

async fn get_resource_type(
    State(state): State<IdentityState>,
    _: Provisioner,
    Path(id): Path<String>,
) -> Result<Response, ApiError> {
    find(&resource_types(&state), &id, "The resource type does not exist.")
}

async fn list_schemas(State(state): State<IdentityState>, _: Provisioner) -> Response {
    list(schemas(&state))
}

async fn get_schema(
    State(state): State<IdentityState>,
    _: Provisioner,
    Path(id): Path<String>,
) -> Result<Response, ApiError> {
    find(&schemas(&state), &id, "The schema does not exist.")
}

fn list(all: Vec<Value>) -> Response {
    let total = all.len();
    list_response(all, total, 0)
}

fn find(all: &[Value], id: &str, missing: &str) -> Result<Response, ApiError> {
    let found = all.iter().find(|resource| resource["id"] == id);
    found.map(respond).ok_or_else(|| ApiError::new(ErrorCode::NotFound, missing))
}

fn resource_types(state: &IdentityState) -> Vec<Value> {
    let describe = |name: &str, schema: Schema| {
        json!({
            "schemas": ["urn:ietf:params:scim:schemas:core:2.0:ResourceType"],
            "id": name,
            "name": name,
            "endpoint": format!("/{name}s"),
            "schema": schema.urn,
            "meta": {
                "resourceType": "ResourceType",
                "location": format!("{}/ResourceTypes/{name}", base_url(state)),
            },
        })
    };
    let mut user = describe("User", USER);
    user["schemaExtensions"] = json!([{ "schema": ENTERPRISE, "required": false }]);
    vec![user, describe("Group", GROUP)]
}

fn schemas(state: &IdentityState) -> Vec<Value> {
    let describe = |(name, schema): (&str, Schema)| {
        // The attributes that all resources have are not part of any schema.
        let own = schema.attributes.iter().filter(|attribute| {
            !attribute.is_extension() && !matches!(attribute.name, "id" | "externalId" | "meta")
        });
        json!({
            "schemas": ["urn:ietf:params:scim:schemas:core:2.0:Schema"],
            "id": schema.urn,
            "name": name,
            "attributes": own.map(describe_attribute).collect::<Value>(),
            "meta": {
                "resourceType": "Schema",
                "location": format!("{}/Schemas/{}", base_url(state), schema.urn),
            },
        })
    };
    let enterprise = USER.find(ENTERPRISE).map(|found| ("EnterpriseUser", found.children()));
    [("User", USER), ("Group", GROUP)].into_iter().chain(enterprise).map(describe).collect()
}

fn describe_attribute(attribute: &Attribute) -> Value {
    let mut description = json!({
        "name": attribute.name,
        "multiValued": attribute.is_list,
        "required": attribute.is_key,
        "caseExact": attribute.is_case_exact,
        "mutability": if attribute.is_read_only { "readOnly" } else { "readWrite" },
        "returned": "default",
        "uniqueness": if attribute.is_key { "server" } else { "none" },
    });
    let kind = match attribute.kind {
        Kind::Text => "string",
        Kind::Boolean => "boolean",
        Kind::Time => "dateTime",
        Kind::Reference(target) => {
            description["referenceTypes"] = json!([target]);
            "reference"
        }
        Kind::Complex(attributes) => {
            description["subAttributes"] = attributes.iter().map(describe_attribute).collect();
            "complex"
        }
    };
    description["type"] = kind.into();
    description
}
