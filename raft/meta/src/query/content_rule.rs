//! Reads a tenant's content rules, which scan files for text before a public link delivers them.

mod unchecked;

use node_base::{ContentRuleId, TenantId};
use raft_schema::outcome::ResourceKind;
use raft_schema::table::content_rule::{ContentRule, ContentRules};
use raft_schema::table::{self, Rows};
use raft_schema::tables::{Reader, TableError};

pub use self::unchecked::{
    FILES_MAX, SharedFile, is_confirmed, is_reported, may_confirm, shareable, shared_files,
    sharer_to_tell,
};
use super::Denied;
use super::vectorization::{administered_tenant, marked};
use crate::access::Viewer;

/// Lists the rules of the viewer's tenant, oldest first. Requires an administrator.
pub fn list(tables: &dyn Reader, viewer: &Viewer) -> Result<Rows<ContentRules>, Denied> {
    Ok(table::all::<ContentRules>(tables, &(administered_tenant(viewer)?,))?)
}

/// Returns a rule and its [`ETag`](table::etag). Requires an administrator of its tenant.
pub fn get(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: ContentRuleId,
) -> Result<(ContentRule, u64), Denied> {
    marked::<ContentRules>(tables, &(administered_tenant(viewer)?, id), ResourceKind::ContentRule)
}

/// Returns the enabled rules, without a permission check.
pub fn enabled(tables: &dyn Reader, tenant: TenantId) -> Result<Rows<ContentRules>, TableError> {
    let mut rules = table::all::<ContentRules>(tables, &(tenant,))?;
    rules.retain(|(_, rule)| rule.is_enabled);
    Ok(rules)
}
