//! Turns text into vectors, with a local model or a hosted provider.
//!
//! [`Embedders`] holds what a node shares between tenants, and opens an [`Embedder`] for each
//! [`ProviderConfig`].
//!
//! Never here: users, permissions or the index.

mod embedder;
mod hosted;
mod interface;
mod isolation;
mod local;
mod passage;
#[cfg(test)]
mod tests;

pub use api_search_types::{
    ApiKey, EmbedError, EmbedSettings, Embeddings, HealthState, Passage, ProviderConfig,
    ProviderKind, Purpose,
};
pub use embedder::{Embedder, Embedders};
pub use passage::estimate_tokens;
