//! Where the index is stored, under which key, and for which tenants.

use std::collections::BTreeSet;
use std::path::PathBuf;

use api_ops::meta::table::people::Tenants;
use api_ops::meta::{Reader, TableError, query, table};
use api_ops::{OpError, Ops};
use api_search::SearchError;
use api_search_index::{IndexCipher, VectorStore, encrypted_directory};
use node_base::{KeyFingerprint, TenantId};

use crate::resources::Shared;

pub(crate) struct Storage {
    pub(crate) directory: PathBuf,
    pub(crate) root: Option<KeyFingerprint>,
    pub(crate) cipher: Option<IndexCipher>,
    pub(crate) tenants: BTreeSet<TenantId>,
}

/// Returns the root key that the index must be encrypted with.
pub(crate) fn required_root(tables: &dyn Reader) -> Result<Option<KeyFingerprint>, TableError> {
    let root = query::keys::encryption(tables)?.and(query::keys::root(tables)?);
    Ok(root.map(|(_, row)| row.fingerprint))
}

pub(crate) fn index_tenant(tenant: TenantId) -> u128 {
    u128::from_be_bytes(tenant.to_bytes())
}

pub(crate) fn index_name(tenant: TenantId, space: &str) -> String {
    format!("t{:032x}_{space}", index_tenant(tenant))
}

impl Storage {
    /// Deletes an index that is plain or under a former key, even if the key is unavailable.
    pub(crate) async fn prepare(shared: &Shared) -> Result<Self, SearchError> {
        let (ops, home) = (&shared.contents.ops, shared.directory.clone());
        let tenants = ops.read_local(|tables| table::all::<Tenants>(tables, &())).await?;
        let tenants = tenants.into_iter().map(|((id,), _)| id).collect();
        let Some(root) = ops.read_local(required_root).await? else {
            return Ok(Self { directory: home, root: None, cipher: None, tenants });
        };
        let directory = ops.world.blocking(move || encrypted_directory(&home, root)).await?;
        Ok(Self { directory, root: Some(root), cipher: Some(cipher(ops, root).await?), tenants })
    }

    /// Deletes the vectors of tenants that no longer exist.
    pub(crate) fn retain_vectors(&self, store: &dyn VectorStore) {
        let kept: BTreeSet<_> = self.tenants.iter().map(|id| index_name(*id, "")).collect();
        for name in store.names().unwrap_or_default() {
            if name.split_inclusive('_').next().is_some_and(|prefix| !kept.contains(prefix))
                && let Err(error) = store.destroy(&name)
            {
                tracing::warn!(%error, name, "cannot delete a tenant's vectors until a restart");
            }
        }
    }
}

async fn cipher(ops: &Ops, root: KeyFingerprint) -> Result<IndexCipher, OpError> {
    let key = ops.keys().root_by_fingerprint(root).await?;
    let key = key.ok_or_else(|| OpError::KeyUnavailable(format!("key {root} is not loaded")))?;
    Ok(IndexCipher::new(&key, ops.world.random()))
}
