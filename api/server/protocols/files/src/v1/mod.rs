//! Version 1 of the API: one module per topic, each with its routes.

mod apply;
mod archive;
mod attributes;
mod batch;
mod batch_download;
pub mod bulk;
mod content;
mod delta;
mod entry;
pub mod files;
pub mod folders;
pub mod listing;
pub mod place;
mod preconditions;
pub mod prefer;
mod realtime;
mod restrictions;
pub mod search;
mod search_options;
mod share_history;
mod sync;
mod text;
mod thumbnails;
mod upload_form;
mod uploads;

use api_http::routing::Routes;

use crate::state::FileState;

/// This package's routes, relative to `/api/v1`.
pub fn routes() -> Routes<FileState> {
    Routes::default()
        .merge(folders::routes())
        .merge(files::routes())
        .merge(listing::routes())
        .merge(archive::routes())
        .merge(uploads::routes())
        .merge(delta::routes())
        .merge(batch::routes())
        .merge(batch_download::routes())
        .merge(bulk::routes())
        .merge(sync::routes())
        .merge(search::routes())
        .merge(thumbnails::routes())
        .merge(text::routes())
        .merge(crate::external::routes())
        .merge(realtime::routes())
}
