//! A provider's configuration, its defaults and its validation.

use std::fmt;

use api_egress::{EgressPolicy, Url};

/// The built-in multilingual model. The name differs from the publisher's, which an operator may
/// have given to a folder with an ONNX model whose vectors are not comparable.
pub const DEFAULT_MODEL: &str = "granite-multilingual-107m";
/// The small built-in model.
pub const ENGLISH_MODEL: &str = "all-MiniLM-L6-v2";
/// Well-known models: a part of the name, the dimension, and whether it can be reduced.
const KNOWN_MODELS: [(&str, u32, bool); 13] = [
    (DEFAULT_MODEL, 384, false),
    (ENGLISH_MODEL, 384, false),
    ("text-embedding-3-small", 1536, true),
    ("text-embedding-3-large", 3072, true),
    ("text-embedding-ada-002", 1536, false),
    ("embed-v4", 1536, true),
    ("embed-english-v3", 1024, false),
    ("embed-multilingual-v3", 1024, false),
    ("embed-english-light-v3", 384, false),
    ("embed-multilingual-light-v3", 384, false),
    ("titan-embed-text-v2", 1024, true),
    ("titan-embed-text-v1", 1536, false),
    ("nova-2-multimodal-embeddings", 3072, true),
];
/// Models that were trained with a prefix: a part of the name, and the query and document prefixes.
const PREFIXES: [(&str, &str, &str); 4] = [
    ("e5-small", "query: ", "passage: "),
    ("e5-base", "query: ", "passage: "),
    ("e5-large", "query: ", "passage: "),
    ("nomic-embed-text", "search_query: ", "search_document: "),
];
/// The longest API key. AWS session tokens are the longest in use.
const API_KEY_BYTES_MAX: usize = 8 << 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProviderKind {
    Local,
    OpenAi,
    OpenAiCompatible,
    Cohere,
    Bedrock,
    HuggingFace,
}

impl ProviderKind {
    /// Returns the model that is used if none is given.
    pub fn default_model(self) -> Option<&'static str> {
        match self {
            Self::Local => Some(DEFAULT_MODEL),
            Self::OpenAi => Some("text-embedding-3-small"),
            Self::Cohere => Some("embed-v4.0"),
            Self::Bedrock => Some("amazon.titan-embed-text-v2:0"),
            Self::HuggingFace => Some("sentence-transformers/all-MiniLM-L6-v2"),
            Self::OpenAiCompatible => None,
        }
    }
}

/// Some models embed a query differently from the documents that it should find.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    Query,
    Document,
}

/// A credential. Its `Debug` output hides it.
#[derive(Clone, PartialEq, Eq)]
pub struct ApiKey(pub String);

impl fmt::Debug for ApiKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("ApiKey(..)")
    }
}

/// A field of a configuration, and what is wrong with it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{field} {message}")]
pub struct ConfigError {
    pub field: &'static str,
    pub message: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProviderConfig {
    pub kind: ProviderKind,
    /// The base URL, if it is not the provider's public one.
    pub endpoint: Option<String>,
    /// The AWS region, for Bedrock.
    pub region: Option<String>,
    /// For Bedrock, also `ACCESS_KEY_ID:SECRET_ACCESS_KEY`, optionally with `:SESSION_TOKEN`.
    pub api_key: Option<ApiKey>,
    pub model: String,
    /// `None` means the model's own.
    pub dimension: Option<u32>,
    pub max_tokens_per_request: Option<u32>,
}

impl ProviderConfig {
    /// Returns a configuration with nothing but the kind's default model.
    pub fn new(kind: ProviderKind) -> Self {
        Self {
            kind,
            endpoint: None,
            region: None,
            api_key: None,
            model: kind.default_model().unwrap_or_default().to_owned(),
            dimension: None,
            max_tokens_per_request: None,
        }
    }

    /// Checks everything that needs no request.
    ///
    /// # Errors
    /// The first field that is missing, malformed or forbidden.
    pub fn validate(&self, egress: &EgressPolicy) -> Result<(), ConfigError> {
        let require = |holds: bool, field: &'static str, message: &str| {
            if holds { Ok(()) } else { Err(ConfigError { field, message: message.to_owned() }) }
        };
        let (has_endpoint, has_key) = (self.endpoint.is_some(), self.api_key.is_some());
        let (required, unused) = ("is required for this kind", "does not apply to this kind");
        match self.kind {
            ProviderKind::Local => {
                require(!has_endpoint, "endpoint", unused)?;
                require(!has_key, "api_key", unused)?;
            }
            ProviderKind::OpenAiCompatible => require(has_endpoint, "endpoint", required)?,
            ProviderKind::Bedrock => {
                require(
                    self.aws_region().is_some(),
                    "region",
                    "must be a region such as us-east-1",
                )?;
                require(has_key, "api_key", required)?;
            }
            _ => require(has_endpoint || has_key, "api_key", required)?,
        }
        require(self.region.is_none() || self.kind == ProviderKind::Bedrock, "region", unused)?;
        require(!self.model.is_empty(), "model", required)?;
        // The name becomes part of a URL or a path.
        let is_plain = |part: &str| !matches!(part, "" | "." | "..");
        let is_name = self.model.split('/').all(is_plain) && !self.model.contains(char::is_control);
        require(is_name, "model", "is not a model name")?;
        if let Some(ApiKey(key)) = &self.api_key {
            let is_visible = !key.is_empty() && key.bytes().all(|byte| byte.is_ascii_graphic());
            require(is_visible, "api_key", "must consist of ASCII characters without spaces")?;
            require(key.len() <= API_KEY_BYTES_MAX, "api_key", "is too long")?;
        }
        if let Some(endpoint) = &self.endpoint {
            let invalid = |message: String| ConfigError { field: "endpoint", message };
            let url = Url::parse(endpoint);
            let url =
                url.map_err(|_| invalid("must be a URL such as https://host/v1".to_owned()))?;
            egress.check_url(&url).map_err(|error| invalid(error.to_string()))?;
        }
        let is_fixed = self.kind == ProviderKind::Local
            && matches!(&*self.model, DEFAULT_MODEL | ENGLISH_MODEL);
        let fits = self.dimension.is_none() || self.dimension == self.known_dimension();
        require(fits || !is_fixed, "dimension", "must be 384 for this model")
    }

    /// Returns the dimension of the model, if it is a well-known one.
    pub fn known_dimension(&self) -> Option<u32> {
        self.known_model().map(|(_, dimension, _)| dimension)
    }

    fn known_model(&self) -> Option<(&'static str, u32, bool)> {
        KNOWN_MODELS.into_iter().find(|(name, ..)| self.model.contains(name))
    }

    /// Returns the dimension to request. Models with a fixed one reject the parameter.
    pub fn reduced_dimension(&self) -> Option<u32> {
        let (_, own, is_reducible) = self.known_model()?;
        self.dimension.filter(|dimension| is_reducible && *dimension != own)
    }

    pub fn prefix(&self, purpose: Purpose) -> &'static str {
        match (PREFIXES.into_iter().find(|(name, ..)| self.model.contains(name)), purpose) {
            (Some((_, query, _)), Purpose::Query) => query,
            (Some((_, _, document)), Purpose::Document) => document,
            (None, _) => "",
        }
    }

    /// Returns the region: the configured one, or the one in an AWS endpoint's host name.
    pub fn aws_region(&self) -> Option<&str> {
        let in_endpoint =
            || self.endpoint.as_deref()?.split_once("bedrock-runtime")?.1.split('.').nth(1);
        let is_label = |region: &&str| {
            (1..=32).contains(&region.len())
                && region.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
        };
        self.region.as_deref().or_else(in_endpoint).filter(is_label)
    }
}
