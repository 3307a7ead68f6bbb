//! The types that the search interface shares with the indexes, parsers and embedders.
//!
//! With them here, the API compiles without the engines, and the engines' libraries compile
//! without the state machine.
//!
//! Never here: an index, a parser, a model runtime or operations.

mod config;
mod document;
mod embed_error;
mod embedding;
mod index;
pub mod preview;
pub mod reserve;

pub use config::{
    ApiKey, ConfigError, DEFAULT_MODEL, ENGLISH_MODEL, ProviderConfig, ProviderKind, Purpose,
};
pub use document::{Document, Scans, Segment, TEXT_BYTES_MAX, Thumbnail};
pub use embed_error::EmbedError;
pub use embedding::{
    Embed, EmbedFuture, EmbedSettings, EmbedderFactory, Embeddings, Health, HealthState, Passage,
};
pub use index::{Highlight, IndexError, QUERY_BYTES_MAX};
