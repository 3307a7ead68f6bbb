//! The attributes that come with an upload.

use api_http::error::ApiError;
use api_ops::meta::table::attribute::AttributePatch;
use api_types::v1::attribute::AttributesQuery;

use crate::present::attribute::stored_patch;

/// Parses and checks attributes that came as JSON text in the query or in a field of a form.
pub(super) fn parse(location: &'static str, json: &str) -> Result<AttributePatch, ApiError> {
    let patch = serde_json::from_str(json).map_err(|error| {
        let message = format!("is not a valid JSON object of attributes: {error}");
        ApiError::invalid(location, &["attributes"], message)
    })?;
    let patch = stored_patch(Some(patch));
    patch.check()?;
    Ok(patch)
}

/// Returns the attributes in the query of an upload.
pub(super) fn of_query(query: &AttributesQuery) -> Result<AttributePatch, ApiError> {
    let patch = query.attributes.as_deref().map(|json| parse("query", json));
    Ok(patch.transpose()?.unwrap_or_default())
}
