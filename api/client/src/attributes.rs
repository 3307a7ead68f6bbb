//! Attributes of files and folders.

use api_types::v1::ItemType;
use api_types::v1::attribute::{AttributePatch, Attributes, ItemAttributes, UpdateAttributes};

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

const fn path(kind: ItemType, id: &str) -> [&str; 3] {
    match kind {
        ItemType::File => ["files", id, "attributes"],
        ItemType::Folder => ["folders", id, "attributes"],
    }
}

/// Each method fails as [`Client::ask`] does.
impl Client {
    /// Returns the attributes of a file or folder.
    pub async fn attributes(&self, kind: ItemType, id: &str) -> Result<Attributes, CallError> {
        let found: ItemAttributes = self.ask(Call::get(&path(kind, id))).await?;
        Ok(found.attributes)
    }

    /// Merges a patch into the attributes of a file or folder, and returns all of them.
    pub async fn update_attributes(
        &self,
        kind: ItemType,
        id: &str,
        patch: AttributePatch,
    ) -> Result<Attributes, CallError> {
        let call = Call::patch(&path(kind, id)).json(&UpdateAttributes { attributes: patch })?;
        let merged: ItemAttributes = self.ask(call).await?;
        Ok(merged.attributes)
    }
}
