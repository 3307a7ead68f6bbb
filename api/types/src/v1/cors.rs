//! The origins whose web pages may call the API with a tenant's tokens.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A tenant's CORS origins. Those in the server's setting `http.cors_origins` apply as well.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TenantCors {
    /// Each has a scheme, a host and optionally a port, such as `https://app.example.com`.
    /// Wildcards are not allowed.
    #[schema(max_items = 50)]
    pub origins: Vec<String>,
}
