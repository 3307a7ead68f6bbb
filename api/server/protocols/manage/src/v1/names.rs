//! The handler that turns ids into display names.

use std::collections::BTreeMap;

use api_http::error::ApiError;
use api_http::extract::JsonBody;
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::meta::query::names;
use api_types::v1::console::{Names, NamesRequest};
use axum::Json;
use axum::extract::State;

use crate::state::ApiState;

const IDS_MAX: usize = 100;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default().routes(Cost::BY_METHOD.for_tokens_without_root().of_api(routes!(get_names)))
}

/// Get the names of users, groups, shares and items
///
/// Ids that do not exist, or that the caller may not see, are left out.
#[route(post, path = "/names", tag = "people", request_body = NamesRequest,
    responses((status = 200, description = "The names by id.", body = Names)))]
async fn get_names(
    State(state): State<ApiState>,
    Authenticated(mut call): Authenticated,
    JsonBody(request): JsonBody<NamesRequest>,
) -> Result<Json<Names>, ApiError> {
    if request.ids.len() > IDS_MAX {
        return Err(ApiError::invalid(
            "body",
            &["ids"],
            format!("must have at most {IDS_MAX} ids"),
        ));
    }
    call.idempotency_key = None;
    let names = state.ops.query(&call, move |tables, viewer| {
        let mut names = BTreeMap::new();
        for id in request.ids {
            if let Some(name) = names::name(tables, viewer, &id)? {
                names.insert(id, name);
            }
        }
        Ok(names)
    });
    Ok(Json(Names { names: names.await? }))
}
