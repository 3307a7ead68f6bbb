//! The sync from Active Directory or LDAP.

use api_types::v1::directory_sync::{
    ConfirmDirectoryChanges, DirectoryChangeList, DirectoryChangesQuery, DirectoryListType,
    DirectorySync, DisconnectDirectoryQuery, StartDirectorySync,
};
use node_base::limits::PAGE_MAX;

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

/// Each method is for administrators, and fails as [`Client::ask`] does.
impl Client {
    /// Returns the tenant's directory and the state of its sync.
    pub async fn directory_sync(&self) -> Result<DirectorySync, CallError> {
        self.ask(Call::get(&["admin", "directory"])).await
    }

    pub async fn start_directory_sync(
        &self,
        request: &StartDirectorySync,
    ) -> Result<DirectorySync, CallError> {
        self.ask(Call::post(&["admin", "directory", "sync"]).json(request)?).await
    }

    /// Returns all pages of a list. Starts again if a sync replaces the list meanwhile.
    pub async fn directory_changes(
        &self,
        list: DirectoryListType,
    ) -> Result<DirectoryChangeList, CallError> {
        let (mut all, mut query) =
            (DirectoryChangeList::default(), DirectoryChangesQuery::default());
        (query.list, query.limit) = (list, Some(PAGE_MAX));
        loop {
            query.offset = u32::try_from(all.changes.len()).ok();
            let call = Call::get(&["admin", "directory", "changes"]).query(&query);
            let page: DirectoryChangeList = self.ask(call).await?;
            let is_past_end = page.changes.is_empty();
            if all.changes.is_empty() {
                all = page;
            } else if all.list_id == page.list_id {
                all.changes.extend(page.changes);
            } else {
                all.changes.clear();
                continue;
            }
            if is_past_end || all.changes.len() as u64 >= all.total {
                return Ok(all);
            }
        }
    }

    pub async fn confirm_directory_changes(
        &self,
        request: &ConfirmDirectoryChanges,
    ) -> Result<DirectorySync, CallError> {
        self.ask(Call::post(&["admin", "directory", "confirm"]).json(request)?).await
    }

    pub async fn disconnect_directory(
        &self,
        query: &DisconnectDirectoryQuery,
    ) -> Result<(), CallError> {
        self.tell(Call::delete(&["admin", "directory"]).query(query)).await
    }
}
