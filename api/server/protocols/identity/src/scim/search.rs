//! Listing and searching users and groups (RFC 7644, sections 3.4.2 and 3.4.3).

use api_http::error::ApiError;
use api_http::extract::{JsonBody, Query};
use api_http::limits::Cost;
use api_ops::Call;
use api_ops::meta::query::provisioning::{self, Lookup};
use api_ops::meta::{Reader, TableError};
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::{MethodRouter, get, post};
use node_base::TenantId;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::error::invalid;
use super::filter::{Filter, Operand};
use super::projection::Projection;
use super::schema::{GROUP, Schema, USER};
use super::{Provisioner, base_url, groups, respond, users};
use crate::state::IdentityState;

/// The most resources in one response, which is also the default.
pub(super) const PAGE_MAX: usize = 200;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ResourceType {
    User,
    Group,
}

/// The parameters of a query. Responses to other requests use only the two lists of attributes.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Parameters {
    #[serde(rename = "schemas")]
    _schemas: Option<IgnoredAny>,
    filter: Option<String>,
    start_index: Option<i64>,
    count: Option<i64>,
    attributes: Option<Names>,
    excluded_attributes: Option<Names>,
}

#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Names {
    CommaSeparated(String),
    List(Vec<String>),
}

impl Parameters {
    pub(super) fn projection(&self, schema: Schema) -> Projection {
        let text = |names: Option<&Names>| match names {
            Some(Names::CommaSeparated(text)) => text.clone(),
            Some(Names::List(names)) => names.join(","),
            None => String::new(),
        };
        let (included, excluded) = (self.attributes.as_ref(), self.excluded_attributes.as_ref());
        Projection::new(schema, &text(included), &text(excluded))
    }
}

pub(super) fn routes() -> Router<IdentityState> {
    use ResourceType::{Group, User};
    Router::new()
        .route(users::ENDPOINT, Cost::LIST.of(by_query(&[User])))
        .route(groups::ENDPOINT, Cost::LIST.of(by_query(&[Group])))
        .route(&format!("{}/.search", users::ENDPOINT), by_body(&[User]))
        .route(&format!("{}/.search", groups::ENDPOINT), by_body(&[Group]))
        .route("/.search", by_body(&[User, Group]))
}

fn by_query(types: &'static [ResourceType]) -> MethodRouter<IdentityState> {
    get(
        move |State(state): State<IdentityState>,
              Provisioner(call): Provisioner,
              Query(parameters): Query<Parameters>| search(state, call, types, parameters),
    )
}

fn by_body(types: &'static [ResourceType]) -> MethodRouter<IdentityState> {
    post(
        move |State(state): State<IdentityState>,
              Provisioner(call): Provisioner,
              JsonBody(parameters): JsonBody<Parameters>| {
            search(state, call, types, parameters)
        },
    )
}

/// The search of one resource type.
struct Search {
    kind: ResourceType,
    filter: Option<Filter>,
    projection: Projection,
}

/// Counts all matches, and keeps those of the page.
struct Page {
    offset: usize,
    limit: usize,
    total: usize,
    resources: Vec<Value>,
}

async fn search(
    state: IdentityState,
    call: Call,
    types: &'static [ResourceType],
    parameters: Parameters,
) -> Result<Response, ApiError> {
    let (mut searches, mut failure) = (Vec::new(), None);
    let text = parameters.filter.as_deref().filter(|text| !text.trim().is_empty());
    for &kind in types {
        let schema = if kind == ResourceType::User { USER } else { GROUP };
        let projection = parameters.projection(schema);
        // A filter may name attributes that only one of the types has.
        match text.map(|text| Filter::parse(schema, text)).transpose() {
            Ok(filter) => searches.push(Search { kind, filter, projection }),
            Err(error) => failure = failure.or(Some(error)),
        }
    }
    if let Some(error) = failure.filter(|_| searches.is_empty()) {
        return Err(invalid("invalidFilter", format!("The filter is invalid: {error}.")));
    }
    let clamp = |number: i64| usize::try_from(number.max(0)).unwrap_or(usize::MAX);
    let offset = parameters.start_index.map_or(0, clamp).saturating_sub(1);
    let limit = parameters.count.map_or(PAGE_MAX, clamp).min(PAGE_MAX);
    let base = base_url(&state);
    let page = state.ops.query(&call, move |tables, viewer| {
        let mut page = Page { offset, limit, total: 0, resources: Vec::new() };
        for search in &searches {
            search.run(tables, viewer.tenant(), &base, &mut page)?;
        }
        Ok(page)
    });
    let page = page.await?;
    Ok(list_response(page.resources, page.total, offset))
}

pub(super) fn list_response(resources: Vec<Value>, total: usize, offset: usize) -> Response {
    let mut body = json!({
        "schemas": ["urn:ietf:params:scim:api:messages:2.0:ListResponse"],
        "totalResults": total,
        "startIndex": offset.saturating_add(1),
        "itemsPerPage": resources.len(),
    });
    body["Resources"] = resources.into();
    respond(&body)
}

impl Search {
    fn run(
        &self,
        tables: &dyn Reader,
        tenant: TenantId,
        base: &str,
        page: &mut Page,
    ) -> Result<(), TableError> {
        let needs = |name: &str| {
            self.projection.includes(name) || self.filter.as_ref().is_some_and(|f| f.mentions(name))
        };
        match self.kind {
            ResourceType::User => {
                for id in provisioning::user_ids(tables, tenant, &self.lookup("userName"))? {
                    self.offer(page, || users::read(tables, tenant, id, base, needs("groups")))?;
                }
            }
            ResourceType::Group => {
                let members_max = if needs("members") { usize::MAX } else { 0 };
                for id in provisioning::group_ids(tables, tenant, &self.lookup("displayName"))? {
                    self.offer(page, || groups::read(tables, tenant, id, base, members_max))?;
                }
            }
        }
        Ok(())
    }

    /// Chooses an index, so that a provider's check for one resource does not scan the tenant.
    fn lookup(&self, name_attribute: &str) -> Lookup {
        let mut equalities = self.filter.iter().flat_map(Filter::equalities);
        let indexed = equalities.find_map(|(name, operand)| match (name, operand) {
            ("id", Operand::Text(id)) => Some(Lookup::Id(id.clone())),
            ("externalId", Operand::Text(id)) => Some(Lookup::ExternalId(id.clone())),
            (_, Operand::Text(text)) if name == name_attribute => Some(Lookup::Name(text.clone())),
            _ => None,
        });
        indexed.unwrap_or(Lookup::All)
    }

    fn offer(
        &self,
        page: &mut Page,
        read: impl FnOnce() -> Result<Option<Value>, TableError>,
    ) -> Result<(), TableError> {
        let is_on_page = page.total >= page.offset && page.resources.len() < page.limit;
        if is_on_page || self.filter.is_some() {
            let is_match = |found: &Value| self.filter.as_ref().is_none_or(|f| f.matches(found));
            let Some(resource) = read()?.filter(is_match) else { return Ok(()) };
            page.resources.extend(is_on_page.then(|| self.projection.apply(resource)));
        }
        page.total += 1;
        Ok(())
    }
}
