//! What is the same for every provider: batching, checking vectors, and health.

use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use api_egress::EgressClient;
use api_search_types::{
    Document, EmbedError, EmbedSettings, Embeddings, Health, HealthState, Passage, ProviderConfig,
    ProviderKind, Purpose,
};
use futures_util::FutureExt;

use crate::hosted::{HostedProvider, RequestOptions, sha256_hex};
use crate::isolation::{Isolation, PROBE_TEXT, Suspects};
use crate::local::{self, LocalModels};
use crate::passage::{self, PASSAGE_BYTES_MAX, SPLIT_VERSION, estimate_tokens};

/// The longest wait for the vector of a query, including retries.
const QUERY_TIMEOUT: Duration = Duration::from_secs(10);
/// The tokens of one request, unless the provider sets another limit.
const REQUEST_TOKENS_DEFAULT: u32 = 50_000;

/// The connection pool and the local models of a node. Cheap to clone.
#[derive(Clone)]
pub struct Embedders {
    client: EgressClient,
    pub(crate) models: Arc<LocalModels>,
}

impl Embedders {
    /// Reads no file and opens no connection.
    pub fn new(settings: EmbedSettings) -> Self {
        let models = Arc::new(LocalModels::new(&settings, local::hub_url()));
        Self { client: EgressClient::new(settings.egress), models }
    }

    /// Returns an embedder. It loads a local model on first use.
    ///
    /// # Errors
    /// If the configuration is malformed or lacks the dimension.
    pub fn open(&self, config: ProviderConfig) -> Result<Embedder, EmbedError> {
        let dimension = config.dimension.or(config.known_dimension());
        let dimension = dimension.ok_or(EmbedError::Config("it has no dimension".to_owned()))?;
        let backend = self.backend(&config)?;
        let origin = match &backend {
            Backend::Local(_) => "local",
            Backend::Hosted(provider) => provider.origin(),
        };
        let identity = format!("{SPLIT_VERSION}\n{origin}\n{}\n{dimension}", config.model);
        let space = sha256_hex(identity.as_bytes())[..32].to_owned();
        let (dimension, health) = (dimension as usize, Mutex::default());
        let suspects = Suspects::default();
        Ok(Embedder(Arc::new(Shared { config, backend, space, dimension, health, suspects })))
    }

    /// Embeds one short text and returns the dimension of its vector.
    ///
    /// # Errors
    /// If the provider fails.
    pub async fn detect_dimension(&self, config: &ProviderConfig) -> Result<usize, EmbedError> {
        let backend = self.backend(config)?;
        let texts = with_prefix(config, Purpose::Query, &[PROBE_TEXT]);
        let probe = backend.embed(config, Purpose::Query, texts, RequestOptions::default());
        Ok(within(QUERY_TIMEOUT, probe).await?.vectors.first().map_or(0, Vec::len))
    }

    fn backend(&self, config: &ProviderConfig) -> Result<Backend, EmbedError> {
        Ok(if config.kind == ProviderKind::Local {
            Backend::Local(Arc::clone(&self.models))
        } else {
            Backend::Hosted(Box::new(HostedProvider::new(self.client.clone(), config.clone())?))
        })
    }
}

enum Backend {
    Local(Arc<LocalModels>),
    Hosted(Box<HostedProvider>),
}

impl Backend {
    async fn embed(
        &self,
        config: &ProviderConfig,
        purpose: Purpose,
        texts: Vec<String>,
        options: RequestOptions,
    ) -> Result<Embeddings, EmbedError> {
        match self {
            Self::Local(models) => Box::pin(models.embed(&config.model, purpose, texts)).await,
            Self::Hosted(provider) => Box::pin(provider.embed(purpose, &texts, options)).await,
        }
    }
}

struct Shared {
    config: ProviderConfig,
    backend: Backend,
    space: String,
    dimension: usize,
    health: Mutex<Health>,
    suspects: Suspects,
}

/// One model of one provider. Cheap to clone.
#[derive(Clone)]
pub struct Embedder(Arc<Shared>);

impl Embedder {
    /// Returns 32 hex digits that name the vector space. Embedders of the same space split a
    /// document in the same way, and their vectors can be compared.
    pub fn space(&self) -> &str {
        &self.0.space
    }

    pub fn dimension(&self) -> usize {
        self.0.dimension
    }

    pub fn health(&self) -> Health {
        self.lock_health().clone()
    }

    /// Splits a document into overlapping passages.
    ///
    /// # Errors
    /// If the local model, whose tokenizer is needed, cannot be loaded.
    pub async fn split(&self, document: &Document) -> Result<Vec<Passage>, EmbedError> {
        match &self.0.backend {
            Backend::Local(models) => {
                let passages = models.split(&self.0.config.model, document.clone()).await;
                passages.inspect_err(|error| self.record(Some(error)))
            }
            Backend::Hosted(_) => Ok(passage::split(document, passage::estimate_token_starts)),
        }
    }

    /// Groups texts with these token counts into ranges that each fit one request.
    pub fn batches(&self, tokens: &[u32]) -> Vec<Range<usize>> {
        let texts_max = match &self.0.backend {
            Backend::Local(models) => models.batch_texts_max(),
            Backend::Hosted(provider) => provider.batch_texts_max(),
        };
        let tokens_max = self.0.config.max_tokens_per_request.unwrap_or(REQUEST_TOKENS_DEFAULT);
        let mut batches: Vec<Range<usize>> = Vec::new();
        let mut sum: u32 = 0;
        for (index, count) in tokens.iter().enumerate() {
            sum = sum.saturating_add(*count);
            match batches.last_mut() {
                Some(batch) if batch.len() < texts_max && sum <= tokens_max => batch.end += 1,
                _ => {
                    batches.push(index..index + 1);
                    sum = *count;
                }
            }
        }
        batches
    }

    /// Returns a vector for each text. Only the first 2,000 bytes of a text are used.
    ///
    /// # Errors
    /// If the provider still fails after retries, or its vectors are unusable.
    pub async fn embed(&self, purpose: Purpose, texts: &[&str]) -> Result<Embeddings, EmbedError> {
        let texts: Vec<&str> = texts.iter().copied().map(limited).collect();
        let tokens: Vec<u32> = texts.iter().copied().map(estimate_tokens).collect();
        let send = |texts: &[&str], options: RequestOptions| {
            self.send(purpose, with_prefix(&self.0.config, purpose, texts), options).boxed()
        };
        let query_suspects = Suspects::default();
        let suspects = if purpose == Purpose::Query { &query_suspects } else { &self.0.suspects };
        let mut all = Embeddings::default();
        for batch in self.batches(&tokens) {
            let texts = &texts[batch];
            let request = Isolation::new(&send, suspects, purpose).embed(texts).boxed();
            let timeout = if purpose == Purpose::Query { QUERY_TIMEOUT } else { Duration::MAX };
            let result = within(timeout, request).await;
            self.lock_health().requests += 1;
            let result = result.and_then(|embeddings| self.check(embeddings, texts.len()));
            self.record(result.as_ref().err());
            all.append(result?);
        }
        Ok(all)
    }

    /// Embeds one short text as a query, after waiting for a local model to be downloaded.
    ///
    /// # Errors
    /// If the provider does not work.
    pub async fn test(&self) -> Result<(), EmbedError> {
        self.split(&Document::default()).await?;
        self.embed(Purpose::Query, &[PROBE_TEXT]).await.map(drop)
    }

    async fn send(
        &self,
        purpose: Purpose,
        texts: Vec<String>,
        options: RequestOptions,
    ) -> Result<Embeddings, EmbedError> {
        let count = texts.len();
        let embeddings = self.0.backend.embed(&self.0.config, purpose, texts, options).await?;
        {
            let mut health = self.lock_health();
            health.tokens = health.tokens.saturating_add(embeddings.tokens);
        }
        self.check(embeddings, count)
    }

    fn check(&self, mut embeddings: Embeddings, count: usize) -> Result<Embeddings, EmbedError> {
        let found = embeddings.vectors.len();
        if found != count {
            return Err(EmbedError::InvalidResponse(format!("{found} vectors for {count} texts")));
        }
        for vector in &mut embeddings.vectors {
            if vector.len() != self.dimension() {
                let (expected, found) = (self.dimension(), vector.len());
                return Err(EmbedError::WrongDimension { expected, found });
            }
            let length = vector.iter().map(|value| value * value).sum::<f32>().sqrt();
            if !length.is_normal() {
                return Err(EmbedError::InvalidResponse("a vector is zero or not finite".into()));
            }
            vector.iter_mut().for_each(|value| *value /= length);
        }
        Ok(embeddings)
    }

    fn record(&self, error: Option<&EmbedError>) {
        let error = error.filter(|error| !error.is_input_error());
        let mut health = self.lock_health();
        health.state = if error.is_some() { HealthState::Failing } else { HealthState::Healthy };
        health.error = error.map(ToString::to_string);
    }

    fn lock_health(&self) -> MutexGuard<'_, Health> {
        self.0.health.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn limited(text: &str) -> &str {
    let text = &text[..text.floor_char_boundary(PASSAGE_BYTES_MAX)];
    // Providers reject an empty text.
    if text.trim().is_empty() { "." } else { text }
}

fn with_prefix(config: &ProviderConfig, purpose: Purpose, texts: &[&str]) -> Vec<String> {
    let prefix = config.prefix(purpose);
    texts.iter().map(|text| format!("{prefix}{text}")).collect()
}

#[expect(clippy::disallowed_methods, reason = "providers are not used in the simulator")]
async fn within(
    limit: Duration,
    request: impl Future<Output = Result<Embeddings, EmbedError>>,
) -> Result<Embeddings, EmbedError> {
    tokio::time::timeout(limit, request).await.map_err(|_| EmbedError::Timeout)?
}
