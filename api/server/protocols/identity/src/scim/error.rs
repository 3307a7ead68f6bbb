//! SCIM's error body (RFC 7644, section 3.12).

use api_http::error::ApiError;
use api_types::v1::error::{Detail, ErrorCode, Loc};
use axum::body::Body;
use axum::response::Response;
use http::{HeaderValue, StatusCode, header};
use serde_json::json;

use super::MEDIA_TYPE;

/// A 400 error with this `scimType`.
pub(super) fn invalid(scim_type: &str, message: impl Into<String>) -> ApiError {
    let mut error = ApiError::invalid_at(Vec::new(), message);
    if let Detail::Fields(fields) = &mut error.detail {
        fields.iter_mut().for_each(|field| scim_type.clone_into(&mut field.kind));
    }
    error
}

/// Gives an error response its SCIM body and status.
pub(super) fn render(response: Response, error: &ApiError) -> Response {
    let (status, scim_type, detail) = match &error.detail {
        Detail::Sentence(sentence) => {
            let scim_type = match error.code {
                ErrorCode::AlreadyExists | ErrorCode::NameConflict => Some("uniqueness"),
                ErrorCode::BadRequest => Some("invalidSyntax"),
                _ => None,
            };
            (error.code.status(), scim_type, sentence.clone())
        }
        Detail::Fields(fields) => match fields.first().map(|field| (field, field.loc.last())) {
            Some((field, None)) => (400, Some(field.kind.as_str()), field.msg.clone()),
            Some((field, Some(Loc::Field(name)))) => {
                (400, Some("invalidValue"), format!("{name}: {}.", field.msg))
            }
            _ => (400, Some("invalidValue"), "The request has an invalid value.".to_owned()),
        },
    };
    let mut body = json!({
        "schemas": ["urn:ietf:params:scim:api:messages:2.0:Error"],
        "status": status.to_string(),
        "detail": detail,
    });
    if let Some(scim_type) = scim_type {
        body["scimType"] = scim_type.into();
    }
    let (mut parts, _) = response.into_parts();
    parts.status = StatusCode::from_u16(status).unwrap_or(parts.status);
    parts.headers.remove(header::CONTENT_LENGTH);
    parts.headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE));
    Response::from_parts(parts, Body::from(body.to_string()))
}
