//! Embedding providers, and the policies that say which files they embed.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{Patch, Time};

/// The service that computes vectors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProviderKind {
    /// A model that runs on the nodes. No text leaves the cluster.
    Local,
    Openai,
    /// A server with OpenAI's embeddings API, such as Ollama, vLLM or Azure OpenAI.
    OpenaiCompatible,
    Cohere,
    /// Amazon Bedrock, with a Titan or Cohere model.
    Bedrock,
    /// Hugging Face Inference, or a Text Embeddings Inference server.
    Huggingface,
}

/// The result of the latest request to a provider.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProviderStatus {
    Unknown,
    Healthy,
    Failing,
}

/// What the responding node has seen of a provider.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = EmbeddingProviderHealth)]
pub struct ProviderHealth {
    #[schema(inline)]
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub status: ProviderStatus,
    pub error: Option<String>,
}

/// An embedding provider. Its API key is never returned.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Provider {
    pub id: String,
    pub name: String,
    pub kind: ProviderKind,
    pub endpoint: Option<String>,
    pub region: Option<String>,
    pub model: String,
    pub dimension: u32,
    pub max_tokens_per_request: Option<u32>,
    pub has_api_key: bool,
    pub is_default: bool,
    pub health: ProviderHealth,
    pub created_at: Time,
    pub updated_at: Time,
}

/// One page of a tenant's providers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ProviderList {
    pub providers: Vec<Provider>,
    pub total: u64,
}

/// A credential. Its `Debug` output hides it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ApiKey(pub String);

impl fmt::Debug for ApiKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("ApiKey(..)")
    }
}

/// A request to create a provider. The kind `local` needs only a name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CreateProvider {
    pub name: String,
    pub kind: ProviderKind,
    /// The base URL. Required for `openai_compatible`; otherwise it replaces the public one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    /// The AWS region, for `bedrock`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// For `bedrock`, an API key or `ACCESS_KEY_ID:SECRET_ACCESS_KEY`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, write_only)]
    pub api_key: Option<ApiKey>,
    /// Every kind but `openai_compatible` has a default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub model: Option<String>,
    /// The length of a vector. If omitted for an unknown model, one request detects it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 8192)]
    pub dimension: Option<u32>,
    /// The most tokens in one request, as estimated. Defaults to 50,000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 256, maximum = 1_000_000)]
    pub max_tokens_per_request: Option<u32>,
    /// A tenant's first provider is always the default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_default: Option<bool>,
}

impl CreateProvider {
    /// Returns a request without optional fields.
    pub fn new(name: impl Into<String>, kind: ProviderKind) -> Self {
        Self {
            name: name.into(),
            kind,
            endpoint: None,
            region: None,
            api_key: None,
            model: None,
            dimension: None,
            max_tokens_per_request: None,
            is_default: None,
        }
    }
}

/// Changes to a provider. Omitted fields are unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct PatchProvider {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub name: Patch<String>,
    /// A provider that has a key needs `api_key` again with a new endpoint or region.
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<String>)]
    pub endpoint: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<String>)]
    pub region: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<String>, write_only)]
    pub api_key: Patch<ApiKey>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub model: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = u32, required = false, minimum = 1, maximum = 8192)]
    pub dimension: Patch<u32>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<u32>, minimum = 256, maximum = 1_000_000)]
    pub max_tokens_per_request: Patch<u32>,
    /// To change the default, set this on the new one.
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub is_default: Patch<bool>,
}

/// The result of embedding one short text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ProviderTest {
    pub success: bool,
    /// The dimension of the vector, if the test succeeded.
    pub dimension: Option<u32>,
    /// Includes the download of a local model.
    pub latency_ms: u64,
    pub error: Option<String>,
}

/// Selects files by share, path and media type. An empty list matches every file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct VectorPolicy {
    pub id: String,
    pub name: String,
    /// Null means the tenant's default provider.
    pub provider_id: Option<String>,
    pub share_ids: Vec<String>,
    pub path_prefixes: Vec<String>,
    pub mime_types: Vec<String>,
    /// The matching files are never embedded, whatever other policies say.
    pub exclude: bool,
    /// Of several matching policies, the one with the highest priority selects the provider.
    pub priority: i32,
    pub is_enabled: bool,
    pub created_at: Time,
    pub updated_at: Time,
}

/// One page of a tenant's policies.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct VectorPolicyList {
    pub policies: Vec<VectorPolicy>,
    pub total: u64,
}

/// A request to create a policy. Unknown fields are rejected, because a misspelled list would
/// match every file.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateVectorPolicy {
    pub name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider_id: Option<String>,
    #[serde(default)]
    pub share_ids: Vec<String>,
    /// Paths in a share, such as `/Reports`. Case is ignored.
    #[serde(default)]
    pub path_prefixes: Vec<String>,
    /// Such as `application/pdf` or `text/*`.
    #[serde(default)]
    pub mime_types: Vec<String>,
    #[serde(default)]
    pub exclude: bool,
    #[serde(default)]
    pub priority: i32,
    /// Defaults to true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_enabled: Option<bool>,
}

/// Changes to a policy. Omitted fields are unchanged, and a list is replaced.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PatchVectorPolicy {
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = String, required = false)]
    pub name: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<String>)]
    pub provider_id: Patch<String>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<Vec<String>>)]
    pub share_ids: Patch<Vec<String>>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<Vec<String>>)]
    pub path_prefixes: Patch<Vec<String>>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = Option<Vec<String>>)]
    pub mime_types: Patch<Vec<String>>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub exclude: Patch<bool>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = i32, required = false)]
    pub priority: Patch<i32>,
    #[serde(default, skip_serializing_if = "Patch::is_absent")]
    #[schema(value_type = bool, required = false)]
    pub is_enabled: Patch<bool>,
}
