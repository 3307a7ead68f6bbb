//! A tenant's embedding providers and policies, and which provider embeds which file.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use node_base::{ProviderId, ShareId, TenantId, VectorPolicyId};
use raft_schema::caller::Scope;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table::belonging::Belonging;
use raft_schema::table::people::{AdminRole, Tenants};
use raft_schema::table::vectorization::{Policies, Policy, Provider, Providers};
use raft_schema::table::{self, Rows, Table};
use raft_schema::tables::{Reader, TableError};
use unicode_normalization::UnicodeNormalization;

use super::Denied;
use crate::access::Viewer;

/// Lists the providers of the viewer's tenant. Requires an administrator.
pub fn providers(tables: &dyn Reader, viewer: &Viewer) -> Result<Rows<Providers>, Denied> {
    Ok(table::all::<Providers>(tables, &(administered_tenant(viewer)?,))?)
}

/// Lists the policies of the viewer's tenant. Requires an administrator.
pub fn policies(tables: &dyn Reader, viewer: &Viewer) -> Result<Rows<Policies>, Denied> {
    Ok(table::all::<Policies>(tables, &(administered_tenant(viewer)?,))?)
}

/// Returns a provider and its [`ETag`](table::etag). Requires an administrator of its tenant.
pub fn provider(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: ProviderId,
) -> Result<(Provider, u64), Denied> {
    marked::<Providers>(tables, &(administered_tenant(viewer)?, id), ResourceKind::Provider)
}

/// Returns a policy and its [`ETag`](table::etag). Requires an administrator of its tenant.
pub fn policy(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: VectorPolicyId,
) -> Result<(Policy, u64), Denied> {
    marked::<Policies>(tables, &(administered_tenant(viewer)?, id), ResourceKind::VectorPolicy)
}

pub(super) fn administered_tenant(viewer: &Viewer) -> Result<TenantId, Refusal> {
    viewer.require_role(Scope::TenantAdmin, AdminRole::TenantAdmin)?;
    Ok(viewer.tenant())
}

pub(super) fn marked<T: Table>(
    tables: &dyn Reader,
    key: &T::Key,
    noun: ResourceKind,
) -> Result<(T::Row, u64), Denied> {
    let row = table::get::<T>(tables, key)?.ok_or(Refusal::NotFound(noun))?;
    let mark = table::etag::<T>(&row)?;
    Ok((row, mark))
}

/// What a tenant embeds, and with which provider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    pub providers: BTreeMap<ProviderId, Provider>,
    pub default: ProviderId,
    /// The enabled ones: the highest priority first, and the oldest first among equals.
    pub policies: Vec<Policy>,
}

/// Returns a tenant's plan, or `None` if it has no provider or a paused one, or has turned
/// vectorization off.
pub fn plan(tables: &dyn Reader, tenant: TenantId) -> Result<Option<Plan>, TableError> {
    let row = table::get::<Tenants>(tables, &(tenant,))?;
    if !row.is_some_and(|row| row.settings.vectorization_enabled) {
        return Ok(None);
    }
    let providers = table::all::<Providers>(tables, &(tenant,))?;
    let providers: BTreeMap<_, _> = providers.into_iter().map(|(key, row)| (key.1, row)).collect();
    for id in providers.keys() {
        if super::source::is_paused(tables, tenant, Belonging::EmbeddingProvider(*id))? {
            return Ok(None);
        }
    }
    let default = providers.iter().find(|(_, row)| row.is_default).map(|(id, _)| *id);
    let policies = table::all::<Policies>(tables, &(tenant,))?.into_iter().map(|(_, row)| row);
    let mut policies: Vec<Policy> = policies.filter(|policy| policy.is_enabled).collect();
    policies.sort_by_key(|policy| (Reverse(policy.priority), policy.created_at));
    Ok(default.map(|default| Plan { providers, default, policies }))
}

impl Plan {
    /// Returns the provider for the file at `path` in its share, or `None` if it is not embedded.
    ///
    /// An exclusion always wins. Otherwise the first matching policy decides, and without any
    /// including policy the default provider embeds the file.
    pub fn provider_for(&self, share: ShareId, path: &str, mime: &str) -> Option<ProviderId> {
        let matching = |policy: &&Policy| matches(policy, share, path, mime);
        if self.policies.iter().filter(|policy| policy.exclude).any(|policy| matching(&policy)) {
            return None;
        }
        match self.including().find(matching) {
            Some(policy) => Some(policy.provider.unwrap_or(self.default)),
            None => self.including().next().is_none().then_some(self.default),
        }
    }

    /// Returns the providers that [`Self::provider_for`] can return.
    pub fn in_use(&self) -> BTreeSet<ProviderId> {
        let named = self.including().map(|policy| policy.provider.unwrap_or(self.default));
        named.chain(self.including().next().is_none().then_some(self.default)).collect()
    }

    fn including(&self) -> impl Iterator<Item = &Policy> {
        self.policies.iter().filter(|policy| !policy.exclude)
    }
}

fn matches(policy: &Policy, share: ShareId, path: &str, mime: &str) -> bool {
    let Policy { shares, path_prefixes, mime_types, .. } = policy;
    (shares.is_empty() || shares.contains(&share))
        && (mime_types.is_empty() || mime_types.iter().any(|pattern| has_type(mime, pattern)))
        && (path_prefixes.is_empty() || path_prefixes.iter().any(|prefix| is_below(path, prefix)))
}

fn has_type(mime: &str, pattern: &str) -> bool {
    let mime = mime.split(';').next().unwrap_or_default().trim();
    match pattern.strip_suffix("/*") {
        Some(kind) => mime.split('/').next().is_some_and(|first| first.eq_ignore_ascii_case(kind)),
        None => mime.eq_ignore_ascii_case(pattern),
    }
}

/// Compares complete names, so `/hr` matches `/HR/a.txt` but not `/HRM/a.txt`. It ignores case and
/// Unicode form.
fn is_below(path: &str, prefix: &str) -> bool {
    fn names(path: &str) -> impl Iterator<Item = String> {
        let fold = |name: &str| name.to_lowercase().nfc().collect::<String>();
        path.split('/').filter(|name| !name.is_empty()).map(fold)
    }
    let mut path = names(path);
    names(prefix).all(|name| path.next() == Some(name))
}
