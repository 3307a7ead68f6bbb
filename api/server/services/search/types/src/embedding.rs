//! The interface of embedders, with their settings and results.

use std::ops::Range;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;

use api_egress::EgressPolicy;
use serde::{Deserialize, Serialize};

use crate::config::{ProviderConfig, Purpose};
use crate::document::Document;
use crate::embed_error::EmbedError;

/// The result of a request to a provider.
pub type EmbedFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, EmbedError>> + Send + 'a>>;

/// Opens embedders. It is a trait so that callers compile without the model runtime.
pub trait EmbedderFactory: Send + Sync {
    /// Returns an embedder without making a request.
    ///
    /// # Errors
    /// If the configuration is malformed or lacks the dimension.
    fn open(&self, config: ProviderConfig) -> Result<Arc<dyn Embed>, EmbedError>;

    /// Embeds one short text and returns the dimension of its vector.
    fn detect_dimension<'a>(&'a self, config: &'a ProviderConfig) -> EmbedFuture<'a, usize>;

    /// Returns the best built-in model that this node has or may download.
    fn default_local_model(&self) -> &'static str;
}

/// One model of one provider.
pub trait Embed: Send + Sync {
    /// Returns the name of the vector space. Only vectors of the same space can be compared.
    fn space(&self) -> &str;

    fn dimension(&self) -> usize;

    fn health(&self) -> Health;

    /// Splits a document into overlapping passages.
    fn split<'a>(&'a self, document: &'a Document) -> EmbedFuture<'a, Vec<Passage>>;

    /// Groups texts with these token counts into ranges that each fit one request.
    fn batches(&self, tokens: &[u32]) -> Vec<Range<usize>>;

    /// Returns a vector for each text.
    fn embed<'a>(&'a self, purpose: Purpose, texts: &'a [&'a str]) -> EmbedFuture<'a, Embeddings>;

    /// Checks that the provider works.
    fn test(&self) -> EmbedFuture<'_, ()>;
}

/// The bytes `start..end` of a document's text. It lies within one page and section.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Passage {
    pub start: usize,
    pub end: usize,
    pub page: Option<u32>,
    pub section: Option<String>,
    pub tokens: u32,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Embeddings {
    /// One for each text, of unit length.
    pub vectors: Vec<Vec<f32>>,
    /// As the provider counted them, or estimated if it reports none.
    pub tokens: u64,
}

impl Embeddings {
    pub fn append(&mut self, other: Self) {
        self.vectors.extend(other.vectors);
        self.tokens = self.tokens.saturating_add(other.tokens);
    }
}

/// The result of a provider's latest request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum HealthState {
    #[default]
    Unknown,
    Healthy,
    Failing,
}

impl HealthState {
    pub fn name(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Healthy => "healthy",
            Self::Failing => "failing",
        }
    }
}

/// What one embedder has seen since it was opened.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Health {
    pub state: HealthState,
    pub error: Option<String>,
    /// Batches, without their retries.
    pub requests: u64,
    pub tokens: u64,
}

#[derive(Debug, Clone, Default)]
pub struct EmbedSettings {
    pub egress: EgressPolicy,
    /// The operator's folder of models. If it is set, nothing is downloaded.
    pub model_dir: Option<PathBuf>,
    /// Where the default model is downloaded to.
    pub cache_dir: PathBuf,
    /// The most low-priority threads that embed documents locally. Queries have as many again.
    /// Defaults to the number of processors, up to eight.
    pub threads: Option<usize>,
}
