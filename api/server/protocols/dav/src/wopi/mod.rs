//! The WOPI host, through which an office editor reads, locks and saves files.
//!
//! The protocol is Microsoft's MS-WOPI. The browser gets an access token from [`launch`] and posts
//! it to the editor, whose server then calls the routes in [`files`] and [`save`].

mod discovery;
mod files;
mod host_page;
mod launch;
mod proof;
mod request;
mod save;
mod save_as;
mod utf7;

use std::ops::Deref;
use std::sync::Arc;

use api_http::limits::Cost;
use api_identity::state::IdentityState;
use axum::Router;
use axum::routing::get;

pub use discovery::{Editor, WopiSettings};
pub use launch::api_routes;

/// An [`IdentityState`] with the office editor. Cheap to clone.
#[derive(Clone)]
pub struct WopiState {
    pub base: IdentityState,
    pub editor: Arc<Editor>,
}

impl Deref for WopiState {
    type Target = IdentityState;

    fn deref(&self) -> &IdentityState {
        &self.base
    }
}

impl AsRef<IdentityState> for WopiState {
    fn as_ref(&self) -> &IdentityState {
        self
    }
}

/// The routes that WOPI specifies, and the page that frames the editor.
pub fn routes() -> Router<WopiState> {
    Router::new()
        .route("/wopi/files/{id}", get(files::check_file_info).post(files::operation))
        .route(
            "/wopi/files/{id}/contents",
            Cost::CONTENT.of(get(files::get_file).post(save::put_file)),
        )
        .route("/wopi/edit/{id}", get(host_page::show))
}

/// Returns this server's URL as the editor's server reaches it, without a final slash.
fn host_url(state: &WopiState) -> &str {
    let configured = state.editor.settings().host_url.as_deref();
    configured.unwrap_or(state.public_url.as_str()).trim_end_matches('/')
}
