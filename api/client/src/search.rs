//! Search. The queries are POSTs that change nothing, so they need no idempotency key.

use api_types::v1::search::{
    SearchHealth, SearchRequest, SearchResults, SemanticRequest, SemanticResults,
};
use api_types::v1::text::{FileText, TextQuery};
use api_types::v1::vectorization::{CreateProvider, Provider, ProviderList, ProviderTest};

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

impl Client {
    /// Searches names and text by keyword.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn search(&self, request: &SearchRequest) -> Result<SearchResults, CallError> {
        self.ask(Call::post(&["search"]).unkeyed().json(request)?).await
    }

    /// Returns pages of the text that is extracted from a file.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn file_text(&self, id: &str, query: TextQuery) -> Result<FileText, CallError> {
        self.ask(Call::get(&["files", id, "text"]).query(&query)).await
    }

    /// Searches by keyword and by meaning.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn search_hybrid(&self, request: &SearchRequest) -> Result<SearchResults, CallError> {
        self.ask(Call::post(&["search", "hybrid"]).unkeyed().json(request)?).await
    }

    /// Searches passages by meaning.
    ///
    /// # Errors
    /// As [`Client::ask`]; `NOT_CONFIGURED` if semantic search is off.
    pub async fn search_semantic(
        &self,
        request: &SemanticRequest,
    ) -> Result<SemanticResults, CallError> {
        self.ask(Call::post(&["search", "semantic"]).unkeyed().json(request)?).await
    }

    /// Returns the state of the index on the node that responds.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn search_health(&self) -> Result<SearchHealth, CallError> {
        self.ask(Call::get(&["search", "health"])).await
    }

    /// Lists the tenant's embedding providers. Requires an administrator.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn embedding_providers(&self) -> Result<ProviderList, CallError> {
        self.ask(Call::get(&["vectorization", "providers"])).await
    }

    /// Adds an embedding provider. Requires an administrator.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn create_embedding_provider(
        &self,
        provider: &CreateProvider,
    ) -> Result<Provider, CallError> {
        self.ask(Call::post(&["vectorization", "providers"]).json(provider)?).await
    }

    /// Embeds a sample text. The first test of a local provider downloads its model.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn test_embedding_provider(&self, id: &str) -> Result<ProviderTest, CallError> {
        self.ask(Call::post(&["vectorization", "providers", id, "test"]).unkeyed()).await
    }
}
