//! The URLs, request bodies and responses of the providers' embedding APIs.

use api_egress::{Response, Url};
use api_search_types::{EmbedError, ProviderConfig, ProviderKind, Purpose};
use serde::Deserialize;
use serde_json::{Value, json};

use super::sigv4::encode_segment;

type Vectors = Vec<Vec<f32>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Protocol {
    OpenAi,
    /// Version 2 of Cohere's API.
    Cohere,
    BedrockTitan,
    BedrockCohere,
    BedrockNova,
    /// The feature-extraction task, as served by Hugging Face and by Text Embeddings Inference.
    HuggingFace,
}

impl Protocol {
    pub(super) fn of(config: &ProviderConfig) -> Self {
        match config.kind {
            ProviderKind::Cohere => Self::Cohere,
            ProviderKind::Bedrock if config.model.contains("cohere.") => Self::BedrockCohere,
            ProviderKind::Bedrock if config.model.contains("amazon.nova") => Self::BedrockNova,
            ProviderKind::Bedrock => Self::BedrockTitan,
            ProviderKind::HuggingFace => Self::HuggingFace,
            _ => Self::OpenAi,
        }
    }

    /// An endpoint can be a host, a base URL or the full URL, as providers document all three.
    pub(super) fn url(self, config: &ProviderConfig) -> Option<Url> {
        let base = match (&config.endpoint, self) {
            (Some(endpoint), _) => endpoint.clone(),
            (None, Self::OpenAi) if config.kind != ProviderKind::OpenAi => return None,
            (None, Self::OpenAi) => "https://api.openai.com".to_owned(),
            (None, Self::Cohere) => "https://api.cohere.com".to_owned(),
            (None, Self::BedrockTitan | Self::BedrockCohere | Self::BedrockNova) => {
                format!("https://bedrock-runtime.{}.amazonaws.com", config.aws_region()?)
            }
            (None, Self::HuggingFace) => {
                let model: Vec<String> = config.model.split('/').map(encode_segment).collect();
                let models = "https://router.huggingface.co/hf-inference/models";
                format!("{models}/{}/pipeline/feature-extraction", model.join("/"))
            }
        };
        let mut url = Url::parse(&base).ok()?;
        let path = url.path().trim_end_matches('/');
        let path = match self {
            Self::OpenAi if path.is_empty() => "/v1/embeddings".to_owned(),
            Self::OpenAi => format!("{}/embeddings", path.trim_end_matches("/embeddings")),
            Self::Cohere => {
                format!("{}/v2/embed", path.trim_end_matches("/embed").trim_end_matches("/v2"))
            }
            Self::BedrockTitan | Self::BedrockCohere | Self::BedrockNova => {
                format!("{path}/model/{}/invoke", encode_segment(&config.model))
            }
            Self::HuggingFace if path.is_empty() => "/embed".to_owned(),
            Self::HuggingFace => path.to_owned(),
        };
        url.set_path(&path);
        Some(url)
    }

    pub(super) fn request_body(
        self,
        config: &ProviderConfig,
        purpose: Purpose,
        texts: &[String],
    ) -> Value {
        let (mut body, dimension_field) = match self {
            Self::OpenAi => (json!({"input": texts, "encoding_format": "float"}), "dimensions"),
            Self::Cohere | Self::BedrockCohere => {
                let kind =
                    if purpose == Purpose::Query { "search_query" } else { "search_document" };
                // No `truncate`: its values differ by model, and passages fit all of them.
                let body =
                    json!({"texts": texts, "input_type": kind, "embedding_types": ["float"]});
                (body, "output_dimension")
            }
            Self::BedrockTitan => (json!({"inputText": texts.concat()}), "dimensions"),
            Self::BedrockNova => {
                let kind =
                    if purpose == Purpose::Query { "TEXT_RETRIEVAL" } else { "GENERIC_INDEX" };
                let text = json!({"truncationMode": "END", "value": texts.concat()});
                (json!({"embeddingPurpose": kind, "text": text}), "embeddingDimension")
            }
            Self::HuggingFace => (json!({"inputs": texts, "truncate": true}), "dimensions"),
        };
        if matches!(self, Self::OpenAi | Self::Cohere) {
            body["model"] = json!(config.model);
        }
        if let Some(dimension) = config.reduced_dimension() {
            body[dimension_field] = json!(dimension);
        }
        if self == Self::BedrockNova {
            return json!({"taskType": "SINGLE_EMBEDDING", "singleEmbeddingParams": body});
        }
        body
    }

    /// Returns the vectors in the order of the texts, and the billed tokens if they are reported.
    pub(super) fn parse(self, response: &Response) -> Result<(Vectors, Option<u64>), EmbedError> {
        // The parser's own message could quote the response, which may come from any server.
        let parsed = serde_json::from_slice(&response.body).ok().and_then(|body: Value| {
            let count = |place: &str| body.pointer(place)?.as_f64().map(|count| count as u64);
            let header = |name: &str| response.headers.get(name)?.to_str().ok()?.parse().ok();
            Some(match self {
                Self::OpenAi => (ordered(&body["data"])?, count("/usage/total_tokens")),
                Self::Cohere | Self::BedrockCohere => {
                    let vectors = body.pointer("/embeddings/float").unwrap_or(&body["embeddings"]);
                    let tokens = count("/meta/billed_units/input_tokens");
                    let tokens = tokens.or_else(|| header("x-amzn-bedrock-input-token-count"));
                    (Vectors::deserialize(vectors).ok()?, tokens)
                }
                Self::BedrockTitan => {
                    let vector = Vec::deserialize(&body["embedding"]).ok()?;
                    (vec![vector], count("/inputTextTokenCount"))
                }
                Self::BedrockNova => {
                    (ordered(&body["embeddings"])?, header("x-amzn-bedrock-input-token-count"))
                }
                Self::HuggingFace => {
                    let vectors: Option<Vectors> = body.as_array()?.iter().map(pooled).collect();
                    (vectors?, header("x-compute-tokens"))
                }
            })
        });
        let message = "it is not a list of embeddings; check the endpoint and the kind";
        parsed.ok_or_else(|| EmbedError::InvalidResponse(message.to_owned()))
    }
}

/// Sorts OpenAI's list by `index`. Some compatible servers omit it and keep the order.
fn ordered(data: &Value) -> Option<Vectors> {
    let mut entries: Vec<&Value> = data.as_array()?.iter().collect();
    entries.sort_by_key(|entry| entry["index"].as_u64());
    entries.into_iter().map(|entry| Vec::deserialize(&entry["embedding"]).ok()).collect()
}

/// A model without a pooling layer returns one vector per token. Their sum has the direction of
/// their mean.
fn pooled(value: &Value) -> Option<Vec<f32>> {
    if let Ok(vector) = Vec::deserialize(value) {
        return Some(vector);
    }
    let mut rows = value.as_array()?.iter().map(pooled);
    let first = rows.next()??;
    rows.try_fold(first, |sum, row| {
        let row = row.filter(|row| row.len() == sum.len())?;
        Some(sum.iter().zip(row).map(|(left, right)| left + right).collect())
    })
}
