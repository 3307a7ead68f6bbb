//! The page at `/`: what this server is and how to start using it.

use axum::extract::State;
use axum::response::Response;
use http::StatusCode;

use crate::page::{self, Escaped};
use crate::state::ApiState;

/// `GET /`.
pub(crate) async fn page(State(state): State<ApiState>) -> Response {
    let url = Escaped(state.public_url.trim_end_matches('/'));
    let body = format!(
        "<main><h1>ScaiDrive</h1>\
         <p>This is a ScaiDrive server for file sync and sharing. \
         You use it with the <code>scaidrive</code> command-line client or the HTTP API.</p>\
         <h2>Sign in</h2>\
         <pre>scaidrive login {url}</pre>\
         <p>The client opens a sign-in page in your browser. On a machine without a browser, \
         add <code>--device</code>. Ask your administrator for an account and the client.</p>\
         <h2>Next steps</h2>\
         <p><code>scaidrive shares</code> lists your shares, and <code>scaidrive --help</code> \
         shows how to upload, download and sync files.</p>\
         <p>For developers: the <a href=\"/api/docs\">API reference</a> and the \
         <a href=\"/api/v1/openapi.json\">OpenAPI document</a>.</p></main>"
    );
    page::page(StatusCode::OK, "ScaiDrive", &body, "")
}
