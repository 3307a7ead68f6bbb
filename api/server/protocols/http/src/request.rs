//! Request extensions that layers, extractors and handlers share.

use std::sync::{Arc, OnceLock};

use node_base::TenantId;

/// The caller's tenant. Authentication sets it, and the middleware reads it after the handler.
#[derive(Debug, Clone, Default)]
pub struct RequestTenant(Arc<OnceLock<TenantId>>);

impl RequestTenant {
    pub fn set(&self, tenant: TenantId) {
        // A second authentication of the same request finds the same tenant.
        let _ = self.0.set(tenant);
    }

    pub fn tenant(&self) -> Option<TenantId> {
        self.0.get().copied()
    }
}

/// Marks a request that came through the private socket.
#[derive(Debug, Clone, Copy)]
pub struct AdminCall;
