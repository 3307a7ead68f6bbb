//! Builds `deploy/openapi.json` from the routes, and adds what no single route declares.

mod errors;
mod operations;
mod schemas;
mod variants;
mod webhooks;

use std::sync::LazyLock;

use api_types::v1::error::ErrorBody;
use api_types::v1::{Consistency, ResourceType};
use node_base::limits;
use serde_json::{Value, json};
use utoipa::openapi::path::{Operation, PathItem};
use utoipa::openapi::security::{HttpAuthScheme, HttpBuilder, SecurityRequirement, SecurityScheme};
use utoipa::openapi::{
    Components, ContactBuilder, InfoBuilder, LicenseBuilder, OpenApi, OpenApiBuilder, RefOr,
};
use utoipa::{PartialSchema, ToSchema};

/// The name of the one security scheme.
const BEARER: &str = "bearer";

/// Returns the document as it must be checked in.
pub(crate) fn text() -> &'static str {
    static TEXT: LazyLock<String> = LazyLock::new(|| {
        let mut document = head();
        api::router::management_routes().describe(&mut document);
        api::router::file_routes().describe(&mut document);
        complete(&mut document);
        let mut document = serde_json::to_value(document).expect("the document is plain data");
        finish(&mut document);
        format!("{document:#}\n")
    });
    &TEXT
}

/// The document without any operation.
fn head() -> OpenApi {
    let info = InfoBuilder::new()
        .title("ScaiDrive")
        .version("1")
        .description(Some(description()))
        .contact(Some(ContactBuilder::new().name(Some("ScaiDrive")).build()))
        .license(Some(LicenseBuilder::new().name("Apache-2.0").build()));
    let mut components = Components::new();
    let mut schemas = vec![(ErrorBody::name().into_owned(), ErrorBody::schema())];
    ErrorBody::schemas(&mut schemas);
    schemas.push((Consistency::name().into_owned(), Consistency::schema()));
    schemas.push((ResourceType::name().into_owned(), ResourceType::schema()));
    components.schemas.extend(schemas);
    let bearer = HttpBuilder::new()
        .scheme(HttpAuthScheme::Bearer)
        .description(Some(
            "An access token of a trusted identity provider, an API key or an app password.",
        ))
        .build();
    components.add_security_scheme(BEARER, SecurityScheme::Http(bearer));
    let required = SecurityRequirement::new(BEARER, Vec::<String>::new());
    OpenApiBuilder::new()
        .info(info.build())
        .components(Some(components))
        .security(Some([required]))
        .build()
}

/// Gives every operation a unique id, and every response the description that OpenAPI requires.
fn complete(document: &mut OpenApi) {
    for operation in document.paths.paths.values_mut().flat_map(operations) {
        name(operation);
        for response in operation.responses.responses.values_mut() {
            if let RefOr::T(response) = response
                && response.description.is_empty()
            {
                "The request succeeded.".clone_into(&mut response.description);
            }
        }
    }
}

/// Prefixes an operation id of one word with its tag.
fn name(operation: &mut Operation) {
    let tag = operation.tags.as_ref().and_then(|tags| tags.first());
    let section = tag.map(|tag| tag.replace(['-', ' '], "_")).unwrap_or_default();
    if let Some(id) = operation.operation_id.as_mut().filter(|id| !id.contains('_')) {
        *id = format!("{section}_{id}");
    }
}

fn operations(item: &mut PathItem) -> impl Iterator<Item = &mut Operation> {
    let PathItem { get, head, post, put, patch, delete, .. } = item;
    [get, head, post, put, patch, delete].into_iter().flatten()
}

/// Adds what no single route or type declares.
fn finish(document: &mut Value) {
    document["servers"] = json!([{ "url": "/", "description": "Any node of the cluster." }]);
    document["components"]["parameters"] = operations::shared_parameters();
    if let Value::Object(all) = &mut document["components"]["schemas"] {
        schemas::complete(all);
    }
    for (path, item) in document["paths"].as_object_mut().into_iter().flatten() {
        operations::complete(path, item);
    }
    variants::complete(document);
    errors::complete(document);
    webhooks::complete(document);
    document.sort_all_objects();
}

/// Returns the introduction of the document, as Markdown.
fn description() -> String {
    let chunking = api_ops::chunking_parameters();
    let gear: Vec<String> = chunking.gear.iter().map(|entry| format!("{entry:016x}")).collect();
    let gear: Vec<String> = gear.chunks(8).map(|row| row.join(" ")).collect();
    format!(
        include_str!("openapi/introduction.md"),
        chunk = limits::CHUNK_MAX,
        least = limits::CDC_MIN,
        average = limits::CDC_AVG,
        most = limits::CDC_MAX,
        key = limits::IDEMPOTENCY_KEY_MAX,
        fixed = limits::FIXED_CHUNK_MIN,
        algorithm = chunking.algorithm,
        level = chunking.normalization_level,
        small = chunking.mask_small,
        large = chunking.mask_large,
        source = chunking.gear_source,
        gear = gear.join("\n"),
    )
}
