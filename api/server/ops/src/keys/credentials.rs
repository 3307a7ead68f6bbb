//! Keeps the stored credentials under the newest root key while encryption at rest is on.

use node_base::{Duration, feature};
use node_world::Instant;
use raft_meta::command::keys::{RESEALED_MAX, Reseal, ResealedCredential};
use raft_meta::query::level;
use raft_meta::secret::KeySource;
use raft_meta::stored_secrets::{self, StoredSecret};

use super::KeyOps;
use crate::call::Ops;
use crate::error::OpError;
use crate::secrets::{CredentialKey, UnsealError};

/// A request that began before a change of keys can store a credential after the first pass.
const PASS_INTERVAL: Duration = Duration::from_secs(300);

impl KeyOps<'_> {
    /// Whether a copy of the metadata lacks the key to the credentials once encryption is on.
    pub async fn can_protect_credentials(self) -> Result<bool, OpError> {
        Ok(self.ops.read_local(level::active).await? >= feature::WRAPPED_CREDENTIALS)
    }

    /// Returns `None` unless credentials belong under the root key.
    pub(crate) async fn credential_key(self) -> Result<Option<CredentialKey>, OpError> {
        if self.read_rows().await?.enabled_index.is_none()
            || !self.can_protect_credentials().await?
        {
            return Ok(None);
        }
        Ok(Some(CredentialKey::of_root(&self.required_roots().await?.newest)))
    }

    /// Returns the keys of all root keys that a credential can be under.
    pub(crate) async fn all_credential_keys(self) -> Result<Vec<CredentialKey>, OpError> {
        if !self.is_encrypting().await? {
            return Ok(Vec::new());
        }
        Ok(self.required_roots().await?.all().map(CredentialKey::of_root).collect())
    }

    /// Moves the credentials that the metadata or a former root key opens under `key`.
    async fn reseal_credentials(self, key: &CredentialKey) -> Result<(), OpError> {
        let current = key.source();
        let outdated = self.ops.read_linearizable(move |tables| {
            stored_secrets::select(tables, |it| {
                ![current, KeySource::KeyFile].contains(&it.key_source)
            })
        });
        let (outdated, secrets) = (outdated.await?, self.secrets().await?);
        let mut resealed = Vec::new();
        for StoredSecret { row_key, owner, sealed: old } in outdated {
            let (tenant, purpose) = (owner.sealing_tenant(), &owner.purpose);
            match secrets.unseal(tenant, purpose, &old).await {
                Ok(secret) => {
                    let new = key.seal(&self.ops.world, tenant, purpose, &secret);
                    resealed.push(ResealedCredential { row_key, old, new });
                }
                // Its integration reports that it must be entered again.
                Err(UnsealError::WrongKey) => {}
                Err(UnsealError::Op(error)) => return Err(error),
            }
        }
        for batch in resealed.chunks(RESEALED_MAX) {
            self.ops.propose_as_node(Reseal { credentials: batch.to_vec() }).await?;
        }
        Ok(())
    }

    /// Makes a pass now. If that fails, the leader's loop makes it later.
    pub(super) async fn protect_credentials(self) {
        if let Err(error) = Box::pin(self.pass_if_due(&mut None)).await {
            tracing::warn!(%error, "the stored credentials are not under the root key yet");
        }
    }

    /// `last` has the key and the time of the previous pass.
    async fn pass_if_due(self, last: &mut Option<(KeySource, Instant)>) -> Result<(), OpError> {
        let Some(key) = self.credential_key().await? else { return Ok(()) };
        let now = self.ops.world.now();
        if last.is_none_or(|(source, at)| source != key.source() || now.since(at) >= PASS_INTERVAL)
        {
            self.reseal_credentials(&key).await?;
            *last = Some((key.source(), now));
        }
        Ok(())
    }
}

/// Also converts the credentials of a cluster that was encrypted before its upgrade.
pub(crate) async fn run(ops: Ops, every: Duration) {
    let mut last = None;
    loop {
        ops.world.sleep(every).await;
        if ops.raft.status().is_leader
            && ops.keys().is_encrypting().await.unwrap_or(false)
            && let Err(error) = Box::pin(ops.keys().pass_if_due(&mut last)).await
        {
            // An unavailable key or leader is reported as a problem of its own.
            tracing::debug!(%error, "cannot move the stored credentials under the root key");
        }
    }
}
