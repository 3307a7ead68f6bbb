//! This client as a registered device of its user.

use api_client::{CallError, Client};
use api_types::v1::conflicts::Strategy;
use api_types::v1::sync::{AcknowledgeCursor, Apply, ApplyChange, ApplyResult, RegisterDevice};

use crate::host::Platform;

/// A device and the share that it syncs. It registers itself when the server does not know it.
#[derive(Debug, Clone)]
pub struct Device {
    pub name: String,
    pub platform: Platform,
    pub share_id: String,
}

impl Device {
    fn id(&self) -> String {
        format!("dev_{}", self.name)
    }

    /// Sends a batch of changes. Each has its own result.
    pub async fn apply(
        &self,
        client: &Client,
        strategy: Strategy,
        changes: Vec<ApplyChange>,
    ) -> Result<Vec<ApplyResult>, CallError> {
        let (device_id, share_id) = (self.id(), self.share_id.clone());
        let apply = Apply { device_id, share_id, conflict_resolution: Some(strategy), changes };
        let applied = match client.apply(&apply).await {
            Err(error) if error.status() == Some(404) => {
                self.register(client).await?;
                client.apply(&apply).await?
            }
            other => other?,
        };
        Ok(applied.results)
    }

    /// Tells the server how far this device has read the change feed.
    pub async fn acknowledge(&self, client: &Client, cursor: &str) -> Result<(), CallError> {
        let (device_id, share_id) = (self.id(), self.share_id.clone());
        let cursor = AcknowledgeCursor { share_id, device_id, cursor: cursor.to_owned() };
        match client.acknowledge(&cursor).await {
            Err(error) if error.status() == Some(404) => {
                self.register(client).await?;
                client.acknowledge(&cursor).await
            }
            other => other,
        }
    }

    pub async fn register(&self, client: &Client) -> Result<(), CallError> {
        let device = RegisterDevice {
            device_id: self.id(),
            device_name: self.name.clone(),
            platform: Some(self.platform.name().to_owned()),
            client_version: Some(env!("CARGO_PKG_VERSION").to_owned()),
        };
        client.register_device(&device).await.map(drop)
    }
}
