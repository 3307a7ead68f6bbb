//! A server with the embedding routes of all hosted providers. It rejects unknown fields, as the
//! real ones do, and a text's vector is `[length, 1, 0, ...]`.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use serde_json::{Value, json};

use crate::{ApiKey, EmbedSettings, Embedder, Embedders, ProviderConfig, ProviderKind};

pub(super) const KEY: &str = "test-key-123";
pub(super) const DIMENSION: u32 = 256;

#[derive(Default)]
pub(super) struct Log {
    pub(super) requests: Vec<(HeaderMap, Value)>,
    /// Responses to send instead of the next regular ones.
    pub(super) script: VecDeque<(u16, Value)>,
    /// Larger batches get status 413.
    pub(super) texts_max: Option<usize>,
}

pub(super) struct Fake {
    pub(super) url: String,
    pub(super) log: Arc<Mutex<Log>>,
}

pub(super) async fn serve(router: Router) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, router).await });
    url
}

pub(super) fn embedders() -> Embedders {
    let egress = api_egress::EgressPolicy {
        allow: vec!["127.0.0.1".parse().unwrap()],
        ..Default::default()
    };
    Embedders::new(EmbedSettings { egress, ..EmbedSettings::default() })
}

impl Fake {
    pub(super) async fn start() -> Self {
        let log = Arc::default();
        Self { url: serve(Router::new().fallback(respond).with_state(Arc::clone(&log))).await, log }
    }

    pub(super) fn config(&self, kind: ProviderKind) -> ProviderConfig {
        ProviderConfig {
            endpoint: Some(self.url.clone()),
            api_key: Some(ApiKey(KEY.to_owned())),
            dimension: Some(DIMENSION),
            ..ProviderConfig::new(kind)
        }
    }

    pub(super) fn openai(&self) -> Embedder {
        embedders().open(self.config(ProviderKind::OpenAi)).unwrap()
    }

    pub(super) fn take_requests(&self) -> Vec<(HeaderMap, Value)> {
        std::mem::take(&mut self.log.lock().unwrap().requests)
    }
}

async fn respond(
    State(log): State<Arc<Mutex<Log>>>,
    uri: Uri,
    headers: HeaderMap,
    Json(body): Json<Value>,
) -> Response {
    let mut log = log.lock().unwrap();
    log.requests.push((headers, body.clone()));
    let (status, body) =
        log.script.pop_front().unwrap_or_else(|| embed(uri.path(), &body, log.texts_max));
    (StatusCode::from_u16(status).unwrap(), [("retry-after", "0")], Json(body)).into_response()
}

fn embed(path: &str, body: &Value, texts_max: Option<usize>) -> (u16, Value) {
    // The field with the texts, the other required ones, the optional ones, and the largest batch.
    let (input, required, optional, limit) = match path {
        "/v1/embeddings" => ("input", "model", "dimensions encoding_format user", 2_048),
        "/v2/embed" => ("texts", "model input_type", "embedding_types output_dimension", 96),
        "/model/amazon.titan-embed-text-v2%3A0/invoke" => ("inputText", "", "dimensions", 1),
        "/model/cohere.embed-v4%3A0/invoke" => {
            ("texts", "input_type", "embedding_types output_dimension", 96)
        }
        "/model/amazon.nova-2-multimodal-embeddings-v1%3A0/invoke" => return embed_nova(body),
        "/embed" => ("inputs", "", "truncate normalize dimensions", 32),
        _ => return (404, json!({"message": "no such route"})),
    };
    let known = format!("{input} {required} {optional}");
    let is_known = |key: &String| known.split(' ').any(|field| field == key);
    let texts = body[input].as_array().cloned().unwrap_or_else(|| vec![body[input].clone()]);
    let texts: Vec<&str> = texts.iter().map(|text| text.as_str().unwrap()).collect();
    if !body.as_object().unwrap().keys().all(is_known)
        || required.split_whitespace().any(|field| body[field].is_null())
        || texts.iter().any(|text| matches!(*text, "" | "refused"))
    {
        return (400, json!({"message": "invalid request"}));
    }
    if texts.len() > texts_max.unwrap_or(limit) {
        return (413, json!({"error": "batch too large"}));
    }
    let own = if path == "/embed" { DIMENSION.into() } else { 1_024 };
    let dimension =
        body["dimensions"].as_u64().or(body["output_dimension"].as_u64()).unwrap_or(own);
    let vector = |text: &&str| {
        let values = [text.len(), 1].into_iter().chain(std::iter::repeat(0));
        json!(values.take(dimension as usize).collect::<Vec<_>>())
    };
    let (vectors, tokens): (Vec<Value>, usize) =
        (texts.iter().map(vector).collect(), 7 * texts.len());
    let entry =
        |(index, vector)| json!({"object": "embedding", "index": index, "embedding": vector});
    let response = match input {
        // In reverse, because only `index` defines the order.
        "input" => json!({
            "data": vectors.iter().enumerate().rev().map(entry).collect::<Vec<_>>(),
            "usage": {"prompt_tokens": tokens, "total_tokens": tokens},
        }),
        "inputText" => json!({"embedding": vectors[0], "inputTextTokenCount": tokens}),
        "texts" if path == "/v2/embed" => json!({
            "embeddings": {"float": vectors},
            "meta": {"billed_units": {"input_tokens": tokens}},
        }),
        "texts" => json!({"embeddings": {"float": vectors}}),
        _ => json!(vectors),
    };
    (200, response)
}

/// Follows the page "Complete embeddings request and response schema" of Amazon Nova's guide.
fn embed_nova(body: &Value) -> (u16, Value) {
    let is_one_of = |value: &Value, names: &str| names.split(' ').any(|name| *value == name);
    let has_only = |value: &Value, names: &str| {
        value.as_object().is_some_and(|it| it.keys().all(|key| is_one_of(&json!(key), names)))
    };
    let parameters = &body["singleEmbeddingParams"];
    let text = parameters["text"]["value"].as_str().unwrap_or_default();
    let dimension = parameters["embeddingDimension"].as_u64().unwrap_or(3_072);
    let purposes = "GENERIC_INDEX GENERIC_RETRIEVAL TEXT_RETRIEVAL";
    let is_valid = has_only(body, "schemaVersion taskType singleEmbeddingParams")
        && has_only(parameters, "embeddingPurpose embeddingDimension text")
        && body["taskType"] == "SINGLE_EMBEDDING"
        && is_one_of(&parameters["embeddingPurpose"], purposes)
        && is_one_of(&parameters["text"]["truncationMode"], "START END NONE")
        && [256, 384, 1_024, 3_072].contains(&dimension);
    if !is_valid || text.is_empty() {
        return (400, json!({"message": "invalid request"}));
    }
    let mut vector = vec![text.len(), 1];
    vector.resize(dimension as usize, 0);
    (200, json!({"embeddings": [{"embeddingType": "TEXT", "embedding": vector}]}))
}
