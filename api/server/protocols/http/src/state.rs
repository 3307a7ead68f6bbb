//! The state that the handlers of every protocol share.

use std::ops::Deref;
use std::sync::Arc;

use api_ops::{OpError, Ops};
use node_world::World;

use crate::metrics::Metrics;
use crate::proxy::{self, TrustedProxies};
use crate::serve::ServeSettings;

/// The contents of an [`HttpState`].
pub struct HttpParts {
    pub world: World,
    pub ops: Ops,
    pub metrics: Metrics,
    pub settings: ServeSettings,
    /// The node's URL for clients, such as `http://127.0.0.1:8000`.
    pub public_url: String,
    pub trusted_proxies: TrustedProxies,
}

/// Shared by all requests. Cheap to clone.
#[derive(Clone)]
pub struct HttpState(Arc<HttpParts>);

impl HttpState {
    pub fn new(parts: HttpParts) -> Self {
        Self(Arc::new(parts))
    }

    /// Returns the path of `public_url`, which a proxy strips from requests. URLs in pages and the
    /// paths of cookies begin with it.
    pub fn path_prefix(&self) -> &str {
        proxy::path_prefix(&self.public_url)
    }

    /// Returns the start of every URL that is passed on to someone else, without a final slash.
    /// Mail uses the same one.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn link_base(&self) -> Result<String, OpError> {
        let stored = Box::pin(self.ops.mail().stored_link_base()).await?;
        Ok(stored.as_deref().unwrap_or(&self.public_url).trim_end_matches('/').to_owned())
    }
}

impl Deref for HttpState {
    type Target = HttpParts;

    fn deref(&self) -> &HttpParts {
        &self.0
    }
}
