//! Implements the traits through which a node uses embedders.

use std::ops::Range;
use std::sync::Arc;

use api_search_types::{
    Document, Embed, EmbedError, EmbedFuture, EmbedderFactory, Embeddings, Health, Passage,
    ProviderConfig, Purpose,
};

use crate::embedder::{Embedder, Embedders};

impl EmbedderFactory for Embedders {
    fn open(&self, config: ProviderConfig) -> Result<Arc<dyn Embed>, EmbedError> {
        Ok(Arc::new(self.open(config)?))
    }

    fn detect_dimension<'a>(&'a self, config: &'a ProviderConfig) -> EmbedFuture<'a, usize> {
        Box::pin(self.detect_dimension(config))
    }

    fn default_local_model(&self) -> &'static str {
        self.models.source.default_model()
    }
}

impl Embed for Embedder {
    fn space(&self) -> &str {
        self.space()
    }

    fn dimension(&self) -> usize {
        self.dimension()
    }

    fn health(&self) -> Health {
        self.health()
    }

    fn split<'a>(&'a self, document: &'a Document) -> EmbedFuture<'a, Vec<Passage>> {
        Box::pin(self.split(document))
    }

    fn batches(&self, tokens: &[u32]) -> Vec<Range<usize>> {
        self.batches(tokens)
    }

    fn embed<'a>(&'a self, purpose: Purpose, texts: &'a [&'a str]) -> EmbedFuture<'a, Embeddings> {
        Box::pin(self.embed(purpose, texts))
    }

    fn test(&self) -> EmbedFuture<'_, ()> {
        Box::pin(self.test())
    }
}
