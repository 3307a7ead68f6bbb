//! A tenant's embedding providers: the operations that change them, and their embedders.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use api_ops::meta::Refusal;
use api_ops::meta::command::vectorization::{CreateProvider, DeleteProvider, UpdateProvider};
use api_ops::meta::outcome::Invalid;
use api_ops::meta::query::vectorization;
use api_ops::meta::table::vectorization::{Provider, ProviderKind};
use api_ops::secrets::Secrets;
use api_ops::{Call, OpError, Ops};
use api_search_types::{self as embed, ApiKey, Embed, EmbedError, EmbedderFactory, ProviderConfig};
use node_base::{ProviderId, TenantId, Timestamp};

pub use api_egress::EgressPolicy;
pub use api_search_types::{EmbedSettings, Health as ProviderHealth, HealthState};

/// Distinguishes these credentials from others of the same tenant.
const KEY_PURPOSE: &str = api_ops::meta::secret::EMBEDDING_PROVIDER;

/// Changes to a provider. The outer `None` leaves a field as it is.
#[derive(Clone, Default)]
pub struct ProviderChange {
    pub name: Option<String>,
    pub endpoint: Option<Option<String>>,
    pub region: Option<Option<String>>,
    pub api_key: Option<Option<String>>,
    pub model: Option<String>,
    pub dimension: Option<u32>,
    pub max_tokens_per_request: Option<Option<u32>>,
    pub is_default: Option<bool>,
}

/// One model of one provider.
pub type Embedder = Arc<dyn Embed>;

/// The embedders that were opened, each with the row that it was opened from.
type OpenEmbedders = BTreeMap<(TenantId, ProviderId), (Provider, Embedder)>;

struct Shared {
    ops: Ops,
    secrets: Secrets,
    settings: EmbedSettings,
    embedders: OnceLock<Box<dyn EmbedderFactory>>,
    open: Mutex<OpenEmbedders>,
}

/// The providers of all tenants, as one node sees them. Cheap to clone.
#[derive(Clone)]
pub struct Providers(Arc<Shared>);

impl Providers {
    /// Providers can be managed at once, but embed nothing until [`Self::enable`].
    pub fn new(ops: Ops, secrets: Secrets, settings: EmbedSettings) -> Self {
        let (embedders, open) = (OnceLock::new(), Mutex::default());
        Self(Arc::new(Shared { ops, secrets, settings, embedders, open }))
    }

    /// Allows real sockets, files and threads, which the simulator must not use.
    pub fn enable<F: EmbedderFactory + 'static>(&self, factory: fn(EmbedSettings) -> F) {
        self.0.embedders.get_or_init(|| Box::new(factory(self.0.settings.clone())));
    }

    /// Returns a provider's embedder. It makes no request.
    ///
    /// # Errors
    /// If the key cannot be decrypted, or embedding is not enabled.
    pub async fn embedder(
        &self,
        tenant: TenantId,
        id: ProviderId,
        row: &Provider,
    ) -> Result<Embedder, EmbedError> {
        if let Some(embedder) = self.cached(tenant, id, row) {
            return Ok(embedder);
        }
        let api_key = self.unseal_key(tenant, row).await?;
        let embedder = self.embedders()?.open(ProviderConfig { api_key, ..config(row) })?;
        // Another caller may have opened one meanwhile, whose health must not be lost.
        let mut open = self.open();
        match open.get(&(tenant, id)) {
            Some((known, first)) if is_same_embedder(known, row) => return Ok(first.clone()),
            Some((known, _)) if known.updated_at > row.updated_at => {}
            _ => drop(open.insert((tenant, id), (row.clone(), embedder.clone()))),
        }
        Ok(embedder)
    }

    /// Returns what this node has seen of a provider since its settings last changed.
    pub fn health(&self, tenant: TenantId, id: ProviderId, row: &Provider) -> ProviderHealth {
        self.cached(tenant, id, row).map(|embedder| embedder.health()).unwrap_or_default()
    }

    /// Returns a provider and the revision for its ETag.
    ///
    /// # Errors
    /// If the caller is no administrator, or the provider does not exist.
    pub async fn get(&self, call: &Call, id: ProviderId) -> Result<(Provider, u64), OpError> {
        self.0
            .ops
            .query(call, move |tables, viewer| vectorization::provider(tables, viewer, id))
            .await
    }

    /// # Errors
    /// If the caller is no administrator, or the provider is not valid.
    pub async fn create(
        &self,
        call: &Call,
        kind: ProviderKind,
        change: ProviderChange,
    ) -> Result<ProviderId, OpError> {
        // Apply checks this too, but detecting the dimension makes a request before that.
        self.0.ops.query(call, vectorization::providers).await?;
        let blank = Provider {
            name: String::new(),
            kind,
            endpoint: None,
            region: None,
            api_key: None,
            model: self.default_model(kind).to_owned(),
            dimension: 0,
            max_tokens_per_request: None,
            is_default: false,
            created_at: Timestamp::default(),
            updated_at: Timestamp::default(),
        };
        let row = Box::pin(self.changed(call.tenant(), &blank, change)).await?;
        self.0.ops.propose(call, CreateProvider { row }).await
    }

    /// # Errors
    /// As [`Self::create`], or `PreconditionFailed` if the provider changed at the same time.
    pub async fn update(
        &self,
        call: &Call,
        id: ProviderId,
        change: ProviderChange,
    ) -> Result<(), OpError> {
        let (old, base) = self.get(call, id).await?;
        let row = Box::pin(self.changed(call.tenant(), &old, change)).await?;
        self.0.ops.propose(call, UpdateProvider { id, base, row }).await
    }

    /// # Errors
    /// If the caller is no administrator, or a policy names the provider.
    pub async fn delete(&self, call: &Call, id: ProviderId) -> Result<(), OpError> {
        self.0.ops.propose(call, DeleteProvider { id }).await?;
        self.open().remove(&(call.tenant(), id));
        Ok(())
    }

    fn default_model(&self, kind: ProviderKind) -> &'static str {
        match (kind, self.embedders()) {
            (ProviderKind::Local, Ok(embedders)) => embedders.default_local_model(),
            _ => embed_kind(kind).default_model().unwrap_or_default(),
        }
    }

    /// Returns the validated row that results from a change, with its key encrypted.
    async fn changed(
        &self,
        tenant: TenantId,
        old: &Provider,
        change: ProviderChange,
    ) -> Result<Box<Provider>, OpError> {
        // Forms send an empty field for no value, and pasted values often end in white space.
        let filled = |text: Option<String>| {
            text.map(|text| text.trim().to_owned()).filter(|text| !text.is_empty())
        };
        let mut row = Box::new(Provider {
            name: change.name.unwrap_or_else(|| old.name.clone()),
            endpoint: change.endpoint.map_or_else(|| old.endpoint.clone(), filled),
            region: change.region.map_or_else(|| old.region.clone(), filled),
            model: filled(change.model).unwrap_or_else(|| old.model.clone()),
            max_tokens_per_request: change
                .max_tokens_per_request
                .unwrap_or(old.max_tokens_per_request),
            is_default: change.is_default.unwrap_or(old.is_default),
            ..old.clone()
        });
        let is_moved = (&row.endpoint, &row.region) != (&old.endpoint, &old.region);
        let kept_dimension = (row.model == old.model && old.dimension > 0).then_some(old.dimension);
        let dimension = change.dimension.or(kept_dimension);
        let is_same_model = kept_dimension.is_some() && dimension == kept_dimension;
        // A provider can still be renamed after its address was forbidden or its key was lost.
        if is_same_model && !is_moved && change.api_key.is_none() {
            return Ok(row);
        }
        let api_key = match change.api_key {
            Some(key) => {
                let key = filled(key);
                row.api_key = match &key {
                    Some(key) => Some(self.0.secrets.seal(tenant, KEY_PURPOSE, key).await?),
                    None => None,
                };
                key.map(ApiKey)
            }
            // Otherwise an administrator could read the key by pointing it at their own server.
            None if is_moved && old.api_key.is_some() => {
                return Err(invalid("api_key", "must be sent again with a new endpoint or region"));
            }
            None => {
                self.unseal_key(tenant, old).await.map_err(|error| invalid("api_key", error))?
            }
        };
        let config = ProviderConfig { api_key, dimension, ..config(&row) };
        let checked = config.validate(&self.0.settings.egress);
        checked.map_err(|error| invalid(error.field, error.message))?;
        row.dimension = match dimension.or(config.known_dimension()) {
            Some(dimension) => dimension,
            None => self.detect_dimension(&config).await.map_err(|error| {
                invalid("dimension", format!("is required, because detecting it failed: {error}"))
            })?,
        };
        Ok(row)
    }

    async fn detect_dimension(&self, config: &ProviderConfig) -> Result<u32, EmbedError> {
        Ok(u32::try_from(self.embedders()?.detect_dimension(config).await?).unwrap_or(u32::MAX))
    }

    async fn unseal_key(
        &self,
        tenant: TenantId,
        row: &Provider,
    ) -> Result<Option<ApiKey>, EmbedError> {
        let Some(sealed) = &row.api_key else { return Ok(None) };
        let key = self.0.secrets.unseal(tenant, KEY_PURPOSE, sealed).await;
        Ok(Some(ApiKey(key.map_err(|error| EmbedError::Config(error.to_string()))?)))
    }

    fn embedders(&self) -> Result<&dyn EmbedderFactory, EmbedError> {
        let disabled = || EmbedError::Config("embedding is not enabled on this node".to_owned());
        self.0.embedders.get().map(Box::as_ref).ok_or_else(disabled)
    }

    fn cached(&self, tenant: TenantId, id: ProviderId, row: &Provider) -> Option<Embedder> {
        let open = self.open();
        let (known, embedder) = open.get(&(tenant, id))?;
        is_same_embedder(known, row).then(|| embedder.clone())
    }

    fn open(&self) -> MutexGuard<'_, OpenEmbedders> {
        self.0.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn is_same_embedder(one: &Provider, other: &Provider) -> bool {
    config(one) == config(other) && one.api_key == other.api_key
}

/// Returns a row's configuration, without its key.
fn config(row: &Provider) -> ProviderConfig {
    ProviderConfig {
        kind: embed_kind(row.kind),
        endpoint: row.endpoint.clone(),
        region: row.region.clone(),
        api_key: None,
        model: row.model.clone(),
        dimension: Some(row.dimension),
        max_tokens_per_request: row.max_tokens_per_request,
    }
}

fn embed_kind(kind: ProviderKind) -> embed::ProviderKind {
    match kind {
        ProviderKind::Local => embed::ProviderKind::Local,
        ProviderKind::OpenAi => embed::ProviderKind::OpenAi,
        ProviderKind::OpenAiCompatible => embed::ProviderKind::OpenAiCompatible,
        ProviderKind::Cohere => embed::ProviderKind::Cohere,
        ProviderKind::Bedrock => embed::ProviderKind::Bedrock,
        ProviderKind::HuggingFace => embed::ProviderKind::HuggingFace,
    }
}

fn invalid(field: &str, rule: impl ToString) -> OpError {
    Refusal::invalid(field, Invalid::Rule(rule.to_string())).into()
}
