//! Keeps the keys in a node's settings from being used as keys that leave the cluster.

use node_base::crypto::SecretKey;
use raft_meta::table::keys::WrappedRoot;

use super::{KeyOps, invalid, read_file};
use crate::error::OpError;

impl KeyOps<'_> {
    /// Checks a new recovery key or export key, which the request has in `field`.
    ///
    /// # Errors
    /// If one of the nodes' key files holds the same key.
    pub async fn refuse_node_key(self, field: &str, key: &SecretKey) -> Result<(), OpError> {
        let Some(setting) = Box::pin(self.setting_with(key)).await? else { return Ok(()) };
        let advice = "which must stay on the nodes; use a new key";
        Err(invalid(field, format!("it must differ from {setting}, {advice}")))
    }

    async fn setting_with(self, key: &SecretKey) -> Result<Option<&'static str>, OpError> {
        let wanted = key.fingerprint();
        if let Some((providers, secrets)) = self.state().providers.get() {
            for (setting, path) in [
                ("encryption.key_file", &providers.settings.key_file),
                ("encryption.previous_key_file", &providers.settings.previous_key_file),
                ("secrets.key_file", &secrets.key_file),
            ] {
                let Some(path) = path else { continue };
                let text = read_file(&providers.world, path).await.unwrap_or_default();
                if SecretKey::from_text(&text).is_ok_and(|it| it.fingerprint() == wanted) {
                    return Ok(Some(setting));
                }
            }
        }
        // This node may lack the file that the others have.
        let wrapped = self.status().await?.root.map(|(_, row)| row.wrapped);
        let is_used = matches!(wrapped, Some(WrappedRoot::KeyFile { key, .. }) if key == wanted);
        Ok(is_used.then_some("encryption.key_file"))
    }
}
