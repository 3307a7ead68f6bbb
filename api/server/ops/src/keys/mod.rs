//! The keys of encryption at rest: using, adding, rotating and rewrapping them.

mod cache;
pub(crate) mod credentials;
mod node_keys;
mod provider;

use node_base::crypto::{KeyFingerprint, Salt, SecretKey};
use node_base::{Duration, TenantId};
use raft_meta::command::keys::{Probe, Rewrap, RotateTenantKeys, SetRoot};
use raft_meta::keys::{open_roots, wrap_previous};
use raft_meta::outcome::Invalid;
use raft_meta::table::keys::WrappedRoot;
use raft_meta::{Refusal, TypedCommand, query};

pub(crate) use self::cache::run;
pub use self::provider::{EncryptionSettings, KeyError, KeyProviders, Transit, read_file};
pub use raft_meta::query::keys::KeyStatus;

use self::cache::KeyState;
use crate::authority::Authority;
use crate::call::Ops;
use crate::error::OpError;
use crate::problems::{Problem, ProblemKind};
use crate::secrets::{Secrets, SecretsSettings};

const SECRET_PURPOSE: &str = raft_meta::secret::ROOT_KEY;
const PROBE_TIMEOUT: Duration = Duration::from_secs(20);
const PROBE_POLL: Duration = Duration::from_millis(50);

/// A method that needs the provider fails with [`OpError::KeyUnavailable`] if it cannot be used.
#[derive(Clone, Copy)]
pub struct KeyOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn keys(&self) -> KeyOps<'_> {
        KeyOps { ops: self }
    }
}

fn invalid(field: &str, rule: impl ToString) -> OpError {
    Refusal::invalid(field, Invalid::Rule(rule.to_string())).into()
}

impl<'a> KeyOps<'a> {
    /// Sets the providers. A node calls this once, before it reads or writes content.
    pub fn configure(self, providers: KeyProviders, secrets: SecretsSettings) {
        self.state().providers.get_or_init(|| (providers, secrets));
        self.connect_store();
    }

    fn state(self) -> &'a KeyState {
        self.ops.state()
    }

    fn providers(self) -> Result<&'a KeyProviders, KeyError> {
        Ok(&self.state().providers.get().ok_or_else(provider::no_provider)?.0)
    }

    /// Reads this node's replica.
    pub async fn status(self) -> Result<KeyStatus, OpError> {
        self.ops.read_local(query::keys::status).await
    }

    pub async fn is_encrypting(self) -> Result<bool, OpError> {
        Ok(self.rows().await?.enabled_index.is_some())
    }

    /// Fails if content is encrypted and this node has no keys for it.
    pub async fn check_available(self) -> Result<(), OpError> {
        let rows = self.rows().await?;
        if rows.enabled_index.is_some() {
            self.roots(&rows).await?;
        }
        Ok(())
    }

    /// Whether the cluster has other nodes, and none that responds can unwrap the root key.
    pub async fn is_unavailable_on_peers(self) -> Result<bool, OpError> {
        let mut reports = self.ops.read_local(query::keys::reports).await?;
        reports.retain(|(node, _)| *node != self.ops.node);
        if reports.is_empty() {
            return Ok(false);
        }
        reports.retain(|(_, report)| report.problem.is_none());
        if reports.is_empty() {
            return Ok(true);
        }
        // The last report of a node that is down still says that it has the key.
        let responding = Box::pin(self.ops.raft.progress()).await;
        Ok(responding.is_ok_and(|up| !reports.iter().any(|(node, _)| up.contains_key(node))))
    }

    pub(crate) async fn token_problem(self) -> Option<Problem> {
        let warning = self.providers().ok()?.transit.token_warning()?;
        let (_, root) = self.ops.read_local(query::keys::root).await.ok()??;
        let problem = Problem::new(ProblemKind::VaultToken, "the Vault token is running out");
        matches!(root.wrapped, WrappedRoot::Transit { .. }).then(|| problem.because(warning))
    }

    /// Returns the newest root key, if the cluster has one.
    pub async fn root(self) -> Result<Option<SecretKey>, OpError> {
        Ok(self.roots(&*self.rows().await?).await?.map(|roots| roots.newest.clone()))
    }

    /// Returns a current or former root key.
    pub async fn root_by_fingerprint(
        self,
        fingerprint: KeyFingerprint,
    ) -> Result<Option<SecretKey>, OpError> {
        let roots = self.roots(&*self.rows().await?).await?;
        Ok(roots.and_then(|roots| roots.find(fingerprint).cloned()))
    }

    /// Adds a root key for backups alone. Refused if the cluster has a different one.
    pub async fn create_backup_root(
        self,
        authority: Authority<'_>,
        root: SecretKey,
    ) -> Result<(), OpError> {
        self.refuse_node_key("recovery_key", &root).await?;
        let wrapped = self.wrap_as_secret(&root).await?;
        self.commit(authority, SetRoot { fingerprint: root.fingerprint(), wrapped, previous: None })
            .await
    }

    /// Enables encryption with a root key that the operator has saved. It can be repeated.
    pub async fn enable(self, root: &SecretKey) -> Result<(), OpError> {
        self.set_root(root, false).await
    }

    /// Replaces the root key with one that the operator has saved, and rotates all tenant keys.
    pub async fn rotate_root(self, root: &SecretKey) -> Result<(), OpError> {
        self.set_root(root, true).await
    }

    async fn set_root(self, root: &SecretKey, is_rotation: bool) -> Result<(), OpError> {
        let fingerprint = root.fingerprint();
        let status = self.ops.read_linearizable(query::keys::status).await?;
        let current = status.root.map(|(_, row)| row.fingerprint);
        let wrapped = match (status.encryption.is_some(), is_rotation) {
            (true, _) if current == Some(fingerprint) => return Ok(()),
            (true, false) => return Err(invalid("encryption", "it is already enabled")),
            // The key protects only backups.
            (false, true) if current.is_some() => Box::pin(self.wrap_as_secret(root)).await?,
            (false, true) => return Err(invalid("encryption", "it is not enabled")),
            _ => Box::pin(self.providers()?.wrap(root)).await?,
        };
        self.refuse_node_key("recovery_key", root).await?;
        // The command is refused if another root key has been added meanwhile.
        let previous = match current {
            Some(current) => self.required_roots().await?.find(current).cloned(),
            None => None,
        };
        let previous = previous.map(|old| wrap_previous(self.salt(), &old, root));
        self.commit(Authority::Operator, SetRoot { fingerprint, wrapped, previous }).await?;
        self.protect_credentials().await;
        Ok(())
    }

    /// Rotates the key of one tenant or of all, as a super administrator or as the operator.
    pub async fn rotate(
        self,
        authority: Authority<'_>,
        tenant: Option<TenantId>,
    ) -> Result<(), OpError> {
        self.commit(authority, RotateTenantKeys { tenant }).await
    }

    /// Wraps the root key with the provider that is configured now. With the recovery key, the
    /// former provider is not needed.
    pub async fn rewrap(self, recovery_key: Option<SecretKey>) -> Result<(), OpError> {
        self.catch_up().await?;
        let root = match recovery_key {
            Some(key) => {
                let roots = self.ops.read_local(move |tables| Ok(open_roots(tables, &key)));
                roots.await?.map_err(|error| invalid("recovery_key", error))?.newest
            }
            None => self.required_roots().await?.newest.clone(),
        };
        let wrapped = match self.is_encrypting().await? {
            true => Box::pin(self.providers()?.wrap(&root)).await?,
            false => self.wrap_as_secret(&root).await?,
        };
        self.commit(Authority::Operator, Rewrap { fingerprint: root.fingerprint(), wrapped }).await
    }

    /// Fails unless every node can unwrap what this node's provider wraps.
    pub async fn check_nodes(self) -> Result<(), OpError> {
        let (key, world) = (self.random_key(), &self.ops.world);
        let wrapped = Box::pin(self.providers()?.wrap(&key)).await?;
        let fingerprint = key.fingerprint();
        self.ops.propose_as_node(Probe { fingerprint, wrapped }).await?;
        let started = world.now();
        loop {
            let (mut problems, mut is_complete) = (Vec::new(), true);
            for (node, report) in self.ops.read_local(query::keys::reports).await? {
                match report.probe.filter(|(tried, _)| *tried == fingerprint) {
                    Some((_, Ok(()))) => {}
                    Some((_, Err(problem))) => problems.push(format!("node {node}: {problem}")),
                    None => {
                        is_complete = false;
                        problems.push(format!("node {node} does not respond"));
                    }
                }
            }
            if problems.is_empty() {
                return Ok(());
            }
            if is_complete || world.now().since(started) >= PROBE_TIMEOUT {
                let problems = problems.join("\n  ");
                let message = format!("not every node can use the key provider:\n  {problems}");
                return Err(OpError::KeyUnavailable(message));
            }
            world.sleep(PROBE_POLL).await;
        }
    }

    async fn commit(
        self,
        authority: Authority<'_>,
        command: impl TypedCommand<Output = ()>,
    ) -> Result<(), OpError> {
        self.ops.propose_as(authority, command).await?;
        self.catch_up().await.map_err(|_| OpError::Unknown)
    }

    async fn catch_up(self) -> Result<(), OpError> {
        self.ops.read_linearizable(|_| Ok(())).await
    }

    pub(crate) async fn secrets(self) -> Result<Secrets, KeyError> {
        let settings = self.state().providers.get().map(|(_, secrets)| secrets.clone());
        let opened = Secrets::open(self.ops.clone(), &settings.unwrap_or_default()).await;
        opened.map_err(|error| KeyError(error.to_string()))
    }

    async fn wrap_as_secret(self, root: &SecretKey) -> Result<WrappedRoot, OpError> {
        let sealed =
            self.secrets().await?.seal_token(0.into(), SECRET_PURPOSE, &root.to_text()).await?;
        Ok(WrappedRoot::Cluster(sealed))
    }

    async fn open_root(self, wrapped: &WrappedRoot) -> Result<SecretKey, KeyError> {
        let WrappedRoot::Cluster(sealed) = wrapped else {
            return self.providers()?.open(wrapped).await;
        };
        let text = self.secrets().await?.unseal_token(0.into(), SECRET_PURPOSE, sealed).await;
        let key = text.ok().and_then(|text| SecretKey::from_text(text.as_bytes()).ok());
        key.ok_or_else(|| KeyError("the backup key needs a different secrets.key_file".to_owned()))
    }

    fn salt(self) -> Salt {
        self.ops.world.random().to_le_bytes()
    }

    fn random_key(self) -> SecretKey {
        let mut bytes = [0; 32];
        self.ops.world.fill_random(&mut bytes);
        SecretKey::from_bytes(bytes)
    }
}
