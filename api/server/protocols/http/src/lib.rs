//! What all HTTP protocols share: connections, layers, errors, extractors and downloads.
//!
//! Never here: routes, authentication, rules about files.

pub mod archive;
pub mod body_limit;
pub mod compression;
pub mod content_rules;
pub mod cors;
pub mod decompress;
pub mod download;
pub mod error;
pub mod etag;
pub mod extract;
pub mod form;
pub mod idempotency;
pub mod json;
pub mod language;
pub mod layer;
pub mod limits;
pub mod metrics;
pub mod page;
pub mod present;
pub mod preview;
pub mod proxy;
pub mod request;
pub mod response;
mod response_log;
pub mod routing;
pub mod serve;
pub mod state;
