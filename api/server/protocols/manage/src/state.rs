//! The state of this package's handlers, which contains that of all other protocols.

mod service_problems;

use std::ops::Deref;
use std::sync::Arc;

use api_dav::wopi::WopiState;
use api_files::state::FileState;
use api_http::metrics::Metrics;
use api_http::proxy::TrustedProxies;
use api_http::serve::ServeSettings;
use api_http::state::{HttpParts, HttpState};
use api_identity::auth::Authenticator;
use api_identity::state::IdentityState;
use api_ops::Ops;
use axum::extract::FromRef;
use node_base::Release;
use node_world::World;

/// The components from which an [`ApiState`] is built.
pub struct Parts {
    pub world: World,
    pub ops: Ops,
    pub identity: Authenticator,
    pub metrics: Metrics,
    pub editor: api_dav::wopi::Editor,
    pub backups: api_backup::Backups,
    pub connectors: api_connectors::Connectors,
    pub directory: api_directory::DirectorySync,
    pub providers: api_search::Providers,
    pub search: api_search::SearchSlot,
    pub webhooks: api_webhooks::Webhooks,
    pub settings: ServeSettings,
    /// The node's URL for clients, such as `http://127.0.0.1:8000`.
    pub public_url: String,
    pub trusted_proxies: TrustedProxies,
    pub release: Release,
}

/// What the management routes need beyond a [`FileState`].
pub struct Services {
    base: FileState,
    editor: Arc<api_dav::wopi::Editor>,
    pub backups: api_backup::Backups,
    pub connectors: api_connectors::Connectors,
    pub directory: api_directory::DirectorySync,
    pub providers: api_search::Providers,
    pub webhooks: api_webhooks::Webhooks,
    pub release: Release,
    /// Held while failed services are tried again, and for a pause afterwards.
    recheck: Arc<tokio::sync::Mutex<()>>,
}

api_ops::declare_thread_safe!(Services {
    base,
    editor,
    backups,
    connectors,
    directory,
    providers,
    webhooks,
    release,
    recheck,
});

/// Shared by all requests. Cheap to clone.
#[derive(Clone)]
pub struct ApiState(Arc<Services>);

impl ApiState {
    pub fn new(parts: Parts) -> Self {
        let Parts { world, ops, metrics, settings, public_url, trusted_proxies, .. } = parts;
        let http = HttpParts { world, ops, metrics, settings, public_url, trusted_proxies };
        let base = IdentityState { http: HttpState::new(http), identity: Arc::new(parts.identity) };
        let services = Arc::new(Services {
            base: FileState::new(base, parts.search),
            editor: Arc::new(parts.editor),
            backups: parts.backups,
            connectors: parts.connectors,
            directory: parts.directory,
            providers: parts.providers,
            webhooks: parts.webhooks,
            release: parts.release,
            recheck: Arc::default(),
        });
        service_problems::register(&services);
        Self(services)
    }
}

impl Deref for ApiState {
    type Target = Services;

    fn deref(&self) -> &Services {
        &self.0
    }
}

impl Deref for Services {
    type Target = FileState;

    fn deref(&self) -> &FileState {
        &self.base
    }
}

impl AsRef<IdentityState> for ApiState {
    fn as_ref(&self) -> &IdentityState {
        self
    }
}

impl FromRef<ApiState> for IdentityState {
    fn from_ref(state: &ApiState) -> Self {
        IdentityState::clone(state)
    }
}

impl FromRef<ApiState> for FileState {
    fn from_ref(state: &ApiState) -> Self {
        state.base.clone()
    }
}

impl FromRef<ApiState> for WopiState {
    fn from_ref(state: &ApiState) -> Self {
        Self { base: IdentityState::clone(state), editor: Arc::clone(&state.editor) }
    }
}
