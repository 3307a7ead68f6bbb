//! Reads and replaces a connector's identity mappings, as JSON or as a table.

use std::collections::{BTreeMap, BTreeSet};

use api_connectors::MappingOverview;
use api_connectors::mapping_table::{self, MappingFile, MappingRow};
use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::{parse_json, read_body};
use api_ops::Call;
use api_ops::meta::table::connector::MappingTarget;
use api_ops::meta::table::people::Principal;
use api_types::v1::connectors::{
    IdentityMapping, IdentityMappingFormat, IdentityMappings, SetIdentityMappings, SourcePrincipal,
};
use axum::Json;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, header};

use super::Key;
use crate::state::ApiState;

fn present(overview: MappingOverview) -> IdentityMappings {
    let mut names = BTreeMap::new();
    for entry in overview.directory {
        let name = entry.email.unwrap_or(entry.name);
        // A group with one of these names is shown by its id, so that the table can be sent back.
        if !matches!(name.to_lowercase().as_str(), "everyone" | "nobody") {
            names.insert(entry.principal, name);
        }
    }
    let text = |target: MappingTarget| match target {
        MappingTarget::Everyone => "everyone".to_owned(),
        MappingTarget::NoUser => "nobody".to_owned(),
        MappingTarget::Principal(principal) => match (names.get(&principal), principal) {
            (Some(name), _) => name.clone(),
            (None, Principal::User(id)) => id.to_string(),
            (None, Principal::Group(id)) => id.to_string(),
        },
    };
    let mappings = overview.mappings.into_iter();
    let mappings =
        mappings.map(|row| IdentityMapping { source: row.source, target: text(row.target) });
    let principals = overview.principals.into_iter().map(|seen| SourcePrincipal {
        is_risk: seen.target.is_none() && seen.denied_at.is_some(),
        id: seen.id,
        name: seen.name,
        target: seen.target.map(text),
        denied_at: seen.denied_at,
    });
    IdentityMappings {
        mappings: mappings.collect(),
        principals: principals.collect(),
        assumed_encoding: None,
    }
}

fn csv(table: &IdentityMappings) -> Vec<u8> {
    let listed: BTreeSet<&str> = table.mappings.iter().map(|row| row.source.as_str()).collect();
    let mut rows: Vec<[&str; 3]> =
        table.mappings.iter().map(|row| [row.source.as_str(), row.target.as_str(), ""]).collect();
    for seen in &table.principals {
        if seen.target.is_none() && !listed.contains(seen.id.as_str()) {
            rows.push([seen.id.as_str(), "", seen.name.as_deref().unwrap_or_default()]);
        }
    }
    mapping_table::write_csv(&rows)
}

pub(super) async fn get(
    state: &ApiState,
    call: &Call,
    (kind, id): Key,
    format: Option<IdentityMappingFormat>,
) -> Result<Response, ApiError> {
    let table = present(state.connectors.mappings(call, kind, id).await?);
    if format != Some(IdentityMappingFormat::Csv) {
        return Ok(Json(table).into_response());
    }
    let headers = [
        (header::CONTENT_TYPE, "text/csv; charset=utf-8"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"identity-mappings.csv\""),
    ];
    Ok((headers, csv(&table)).into_response())
}

pub(super) async fn set(
    state: &ApiState,
    call: &Call,
    (kind, id): Key,
    headers: &HeaderMap,
    body: Body,
) -> Result<Response, ApiError> {
    state.connectors.get(call, kind, id).await?;
    let bytes = read_body(headers, body, BodyLimit::IdentityMappings).await?;
    // Browsers and tools declare CSV files under many types.
    let declared = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let is_json = declared.is_some_and(|kind| kind.to_ascii_lowercase().contains("json"));
    let file = if is_json || bytes.trim_ascii_start().starts_with(b"{") {
        let numbered = parse_json::<SetIdentityMappings>(&bytes)?.mappings.into_iter().zip(1..);
        let rows = numbered.map(|(row, number)| MappingRow {
            number,
            source: row.source,
            target: row.target,
        });
        MappingFile { rows: rows.collect(), assumed_encoding: None }
    } else {
        let parsed = state.world.blocking(move || mapping_table::parse(&bytes)).await;
        parsed.map_err(|message| ApiError::invalid("body", &["mappings"], message))?
    };
    state.connectors.set_mappings(call, kind, id, &file.rows).await?;
    let mut table = present(state.connectors.mappings(call, kind, id).await?);
    table.assumed_encoding = file.assumed_encoding.map(str::to_owned);
    Ok(Json(table).into_response())
}
