//! Successful responses: 201, 204, and JSON with an ETag.

use axum::Json;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::{HeaderValue, StatusCode, header};
use serde::Serialize;

use crate::etag::metadata_tag;

/// Room for a typical item, and for its headers with those that the layers add.
const TAGGED_BODY_BYTES: usize = 1 << 10;
const TAGGED_HEADERS: usize = 12;

/// 201 with a JSON body.
pub struct Created<T>(pub T);

impl<T: Serialize> IntoResponse for Created<T> {
    fn into_response(self) -> Response {
        CreatedAs(Json(self.0)).into_response()
    }
}

/// Wraps a response and sets its status to 201.
pub struct CreatedAs<T>(pub T);

impl<T: IntoResponse> IntoResponse for CreatedAs<T> {
    fn into_response(self) -> Response {
        let mut response = self.0.into_response();
        *response.status_mut() = StatusCode::CREATED;
        response
    }
}

/// 204, without a body.
pub struct Done;

impl IntoResponse for Done {
    fn into_response(self) -> Response {
        StatusCode::NO_CONTENT.into_response()
    }
}

/// A row's revision and its JSON, sent with an ETag. The ETag also has a digest of the body,
/// because the body shows data of other rows, such as the names of parent folders.
pub struct Tagged<T>(pub u64, pub T);

impl<T: Serialize> IntoResponse for Tagged<Json<T>> {
    fn into_response(self) -> Response {
        let Json(value) = self.1;
        let mut body = Vec::with_capacity(TAGGED_BODY_BYTES);
        serde_json::to_writer(&mut body, &value).expect("responses are plain data");
        let tag = HeaderValue::from_str(&metadata_tag(self.0, &body));
        let json = HeaderValue::from_static("application/json");
        let mut response = Response::new(Body::from(body));
        response.headers_mut().reserve(TAGGED_HEADERS);
        response.headers_mut().insert(header::CONTENT_TYPE, json);
        response.headers_mut().insert(header::ETAG, tag.expect("an ETag is ASCII"));
        response
    }
}
