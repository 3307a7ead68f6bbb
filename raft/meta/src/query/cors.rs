//! The CORS origins of tenants. These queries check no permission.

use node_base::TenantId;
use raft_schema::table;
use raft_schema::table::cors::{CorsPolicies, CorsPolicy, TenantsByOrigin};
use raft_schema::tables::{Reader, TableError};

/// The most origins that one tenant can list.
pub const ORIGINS_MAX: usize = 50;
/// Enough for a scheme, the longest host name and a port.
pub const ORIGIN_BYTES_MAX: usize = 300;

/// Returns a tenant's origins, or `None` if it never listed one.
pub fn policy(tables: &dyn Reader, tenant: TenantId) -> Result<Option<CorsPolicy>, TableError> {
    table::get::<CorsPolicies>(tables, &(tenant,))
}

/// Returns whether any tenant lists this origin.
pub fn is_listed(tables: &dyn Reader, origin: &str) -> Result<bool, TableError> {
    Ok(is_storable(origin)
        && !table::some::<TenantsByOrigin>(tables, &(origin.to_owned(),), 1)?.is_empty())
}

/// Returns whether a text is a scheme and an authority in lower case, which makes it a valid key.
pub fn is_storable(origin: &str) -> bool {
    let is_part = |part: &str| {
        let is_allowed = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9');
        !part.is_empty() && part.bytes().all(|byte| is_allowed(byte) || b"+-._:[]".contains(&byte))
    };
    let Some((scheme, authority)) = origin.split_once("://") else { return false };
    // An IPv6 address has colons too, within brackets.
    let port = authority.rsplit_once(':').map(|(_, port)| port).filter(|it| !it.ends_with(']'));
    origin.len() <= ORIGIN_BYTES_MAX
        && is_part(scheme)
        && is_part(authority)
        && port.is_none_or(|port| port.parse::<u16>().is_ok())
}
