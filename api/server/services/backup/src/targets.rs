//! Opens the targets and repositories of a running node.

use api_egress::{EgressClient, EgressPolicy};
use api_ops::Ops;
use api_ops::secrets::{Secrets, UnsealError};
use api_types::v1::backup_target::{BackupTarget, SecretAccessKey};
use node_base::TenantId;
use node_base::crypto::KeyFingerprint;
use node_world::World;
use raft_meta::backup_target::{S3Access, StoredTarget};

use crate::error::{RepositoryError, Result};
use crate::repository::{Owner, Repository, RepositoryKey};
use crate::target::{Target, bucket_path, optional, required, session_token};

const SECRET_PURPOSE: &str = raft_meta::secret::BACKUP_TARGET;
/// A target's credentials belong to no tenant.
const NO_TENANT: u128 = 0;

/// Converts between the public and the stored description of a target, and opens it under the
/// egress policy. Cheap to clone.
#[derive(Clone)]
pub struct Targets {
    pub world: World,
    pub ops: Ops,
    pub secrets: Secrets,
    client: EgressClient,
}

impl Targets {
    pub fn new(world: World, ops: Ops, secrets: Secrets, egress: EgressPolicy) -> Self {
        Self { world, ops, secrets, client: EgressClient::for_backups(egress) }
    }

    /// Validates a description and encrypts its secret. Without a secret it keeps that of
    /// `previous`, provided that the endpoint and the access key are the same.
    ///
    /// # Errors
    /// If the description is invalid.
    pub async fn seal(
        &self,
        description: &BackupTarget,
        previous: Option<&StoredTarget>,
    ) -> Result<StoredTarget> {
        let location = required("location", Some(&description.location))?.to_owned();
        if bucket_path(&location).is_none() {
            Target::new(&self.world, description, &self.client)?;
            return Ok(StoredTarget { location, s3: None });
        }
        let endpoint = required("endpoint", description.endpoint.as_ref())?;
        let key_id = required("access_key_id", description.access_key_id.as_ref())?;
        let secret = description.secret_access_key.as_ref().map(|secret| &secret.0);
        let previous = previous.and_then(|previous| previous.s3.as_ref());
        let previous = previous.filter(|it| it.endpoint == endpoint && it.access_key_id == key_id);
        let token = session_token(description)?;
        let secret_access_key = match previous {
            Some(previous) if optional(secret).or(token).is_none() => {
                previous.secret_access_key.clone()
            }
            _ => {
                let mut secret = required("secret_access_key", secret)?.to_owned();
                if let Some(token) = token {
                    secret.extend(["\n", token]);
                }
                self.secrets.seal(NO_TENANT.into(), SECRET_PURPOSE, &secret).await?
            }
        };
        let access = S3Access {
            endpoint: endpoint.to_owned(),
            region: optional(description.region.as_ref()).map(str::to_owned),
            access_key_id: key_id.to_owned(),
            secret_access_key,
            ca_certificate: optional(description.ca_certificate.as_ref()).map(str::to_owned),
            virtual_hosted: description.virtual_hosted,
        };
        let stored = StoredTarget { location, s3: Some(Box::new(access)) };
        self.open(&stored).await?;
        Ok(stored)
    }

    /// Returns the public description, without the secret.
    pub fn describe(stored: &StoredTarget) -> BackupTarget {
        let s3 = stored.s3.as_deref();
        BackupTarget {
            location: stored.location.clone(),
            endpoint: s3.map(|s3| s3.endpoint.clone()),
            region: s3.and_then(|s3| s3.region.clone()),
            access_key_id: s3.map(|s3| s3.access_key_id.clone()),
            secret_access_key: None,
            session_token: None,
            ca_certificate: s3.and_then(|s3| s3.ca_certificate.clone()),
            virtual_hosted: s3.is_some_and(|s3| s3.virtual_hosted),
        }
    }

    /// # Errors
    /// If the secret cannot be decrypted.
    pub async fn open(&self, stored: &StoredTarget) -> Result<Target> {
        let mut description = Self::describe(stored);
        if let Some(s3) = &stored.s3 {
            let secret =
                self.secrets.unseal(NO_TENANT.into(), SECRET_PURPOSE, &s3.secret_access_key);
            let secret = secret.await.map_err(|error| match error {
                UnsealError::Op(error) => error.into(),
                error => {
                    RepositoryError::invalid("secret_access_key", format!("is unusable: {error}"))
                }
            })?;
            let mut lines = secret.lines().map(|line| SecretAccessKey(line.to_owned()));
            description.secret_access_key = lines.next();
            description.session_token = lines.next();
        }
        Target::new(&self.world, &description, &self.client)
    }

    /// Opens a repository with the cluster's root keys.
    ///
    /// # Errors
    /// If the target or the keys are unavailable.
    pub async fn repository(&self, stored: &StoredTarget) -> Result<Repository> {
        let target = self.open(stored).await?;
        let keys = Self::keys(&self.ops, Repository::fingerprints(&target).await?).await?;
        Repository::open(target, keys).await
    }

    /// Returns the key of the newest root, followed by those of `wanted` that the cluster has.
    ///
    /// # Errors
    /// If the keys are unavailable.
    pub async fn keys(ops: &Ops, wanted: Vec<KeyFingerprint>) -> Result<Vec<RepositoryKey>> {
        // A replica that lags must not write with a root that was replaced.
        ops.read_linearizable(|_| Ok(())).await?;
        let Some(newest) = ops.keys().root().await? else { return Ok(Vec::new()) };
        let mut keys = vec![RepositoryKey::new(&newest)];
        for fingerprint in wanted.into_iter().filter(|it| *it != newest.fingerprint()) {
            let root = ops.keys().root_by_fingerprint(fingerprint).await?;
            keys.extend(root.as_ref().map(RepositoryKey::new));
        }
        Ok(keys)
    }

    /// Returns the owner of this cluster's backups, or of the archives of one of its tenants.
    ///
    /// # Errors
    /// If the metadata cannot be read.
    pub async fn owner(&self, tenant: Option<TenantId>) -> Result<Owner> {
        Ok(Owner {
            cluster: self.ops.read_linearizable(raft_meta::backup::cluster_of).await?.id,
            tenant,
        })
    }
}
