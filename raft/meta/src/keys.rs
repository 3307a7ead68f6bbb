//! Wraps and unwraps the keys below the newest root key. The Raft state machine never uses this
//! module.

use std::collections::BTreeMap;

use node_base::TenantId;
use node_base::crypto::{DecryptError, KeyFingerprint, Salt, SecretKey};
use raft_schema::table;
use raft_schema::table::chunk::ProfileCounts;
use raft_schema::table::keys::{RootKey, RootKeys, TenantKey, TenantKeys, WrappedRoot};
use raft_schema::table::people::Tenants;
use raft_schema::tables::{Reader, TableError, Writer};

use crate::query;

const PREVIOUS_ROOT: &[u8] = b"previous root key";

#[derive(Debug, thiserror::Error)]
pub enum KeyRestoreError {
    #[error("the cluster has no root key")]
    NoRoot,
    #[error("this is the key {given}, but the recovery key of the cluster is {expected}")]
    WrongKey { given: KeyFingerprint, expected: KeyFingerprint },
    #[error("a wrapped key in the metadata is corrupt")]
    Corrupt(#[from] DecryptError),
    #[error(transparent)]
    Tables(#[from] TableError),
}

/// All versions of the root key, unwrapped.
#[derive(Debug, Clone)]
pub struct RootChain {
    pub version: u32,
    pub newest: SecretKey,
    all: BTreeMap<u32, SecretKey>,
}

impl RootChain {
    pub fn find(&self, fingerprint: KeyFingerprint) -> Option<&SecretKey> {
        self.all.values().find(|key| key.fingerprint() == fingerprint)
    }

    pub fn all(&self) -> impl Iterator<Item = &SecretKey> {
        self.all.values()
    }

    pub fn wrap_tenant_key(&self, salt: Salt, id: (TenantId, u32), key: &SecretKey) -> Vec<u8> {
        self.newest.seal(salt, &tenant_context(id), key.expose())
    }

    pub fn open_tenant_key(
        &self,
        id: (TenantId, u32),
        row: &TenantKey,
    ) -> Result<SecretKey, DecryptError> {
        self.all.get(&row.root).ok_or(DecryptError)?.open_key(&tenant_context(id), &row.sealed)
    }
}

fn tenant_context((tenant, version): (TenantId, u32)) -> Vec<u8> {
    [&b"tenant key"[..], &tenant.to_bytes(), &version.to_be_bytes()].concat()
}

/// Returns the `previous` field of the command that replaces the root key `old` with `new`.
pub fn wrap_previous(salt: Salt, old: &SecretKey, new: &SecretKey) -> (KeyFingerprint, Vec<u8>) {
    (old.fingerprint(), new.seal(salt, PREVIOUS_ROOT, old.expose()))
}

/// Unwraps the older root keys with the newest.
pub fn open_roots(tables: &dyn Reader, newest: &SecretKey) -> Result<RootChain, KeyRestoreError> {
    let mut rows = table::all::<RootKeys>(tables, &())?;
    let ((version,), row) = rows.pop().ok_or(KeyRestoreError::NoRoot)?;
    let (given, expected) = (newest.fingerprint(), row.fingerprint);
    if given != expected {
        return Err(KeyRestoreError::WrongKey { given, expected });
    }
    let (mut all, mut key) = (BTreeMap::from([(version, newest.clone())]), newest.clone());
    for ((version,), row) in rows.into_iter().rev() {
        let WrappedRoot::Successor(sealed) = row.wrapped else { return Err(DecryptError.into()) };
        key = key.open_key(PREVIOUS_ROOT, &sealed)?;
        all.insert(version, key.clone());
    }
    Ok(RootChain { version, newest: newest.clone(), all })
}

/// Unwraps every version of every tenant's key.
pub fn tenant_keys(
    tables: &dyn Reader,
    root: &SecretKey,
) -> Result<BTreeMap<(TenantId, u32), SecretKey>, KeyRestoreError> {
    let roots = open_roots(tables, root)?;
    let rows = table::all::<TenantKeys>(tables, &())?.into_iter();
    rows.map(|(id, row)| Ok((id, roots.open_tenant_key(id, &row)?))).collect()
}

/// Gives the root key in restored metadata the wrapping of the new cluster, and returns the
/// current key of each tenant. Missing keys are derived from `seed`, which must be secret.
pub fn restore(
    tables: &mut dyn Writer,
    root: &SecretKey,
    wrapped: WrappedRoot,
    seed: &SecretKey,
) -> Result<BTreeMap<TenantId, (u32, SecretKey)>, KeyRestoreError> {
    let roots = open_roots(tables, root)?;
    let (version, row) = query::keys::root(tables)?.ok_or(KeyRestoreError::NoRoot)?;
    table::put::<RootKeys>(tables, &(version,), &RootKey { wrapped, ..row })?;
    // A tenant that is being imported or deleted can have content without a row of its own.
    let mut tenants = table::some::<Tenants>(tables, &(), usize::MAX)?;
    tenants.extend(table::some::<ProfileCounts>(tables, &(), usize::MAX)?.iter().map(|id| (id.0,)));
    let mut keys = BTreeMap::new();
    for (tenant,) in tenants {
        let (version, row) = query::keys::write_key(tables, tenant)?;
        let id = (tenant, version);
        let key = if let Some(row) = row {
            roots.open_tenant_key(id, &row)?
        } else {
            let key = seed.derive("tenant key", &tenant.to_bytes());
            let salt = seed.digest("salt", &tenant.to_bytes());
            let row = TenantKey {
                root: roots.version,
                sealed: roots.wrap_tenant_key(std::array::from_fn(|at| salt[at]), id, &key),
                index: query::keys::required_index(tables, tenant)?.unwrap_or_default(),
                created_at: query::log_time(tables)?,
            };
            table::put::<TenantKeys>(tables, &id, &row)?;
            key
        };
        keys.insert(tenant, (version, key));
    }
    Ok(keys)
}
