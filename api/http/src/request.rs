//! Request extensions that layers, extractors and handlers share.

use std::sync::{Arc, OnceLock};

use node_base::TenantId;

/// A request's id: the caller's own when it is a sane one.
#[derive(Debug, Clone)]
pub struct RequestId(pub String);

/// Whose request it is, once somebody has found out: put in before the handler runs, read after.
#[derive(Debug, Clone, Default)]
pub struct Whose(Arc<OnceLock<TenantId>>);

impl Whose {
    /// It is of a caller of this tenant.
    pub fn tell(&self, tenant: TenantId) {
        // Asked twice within one request, the answer is the same.
        let _ = self.0.set(tenant);
    }

    pub fn tenant(&self) -> Option<TenantId> {
        self.0.get().copied()
    }
}

/// Marks a request that came through the private socket.
#[derive(Debug, Clone, Copy)]
pub struct AdminCall;
