//! File locks.

use api_types::v1::locks::{CreateLock, Lock, LockList, UnlockQuery};
use api_types::v1::{Item, PageQuery};

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

fn collection(item: &Item) -> &'static str {
    match item {
        Item::File(_) => "files",
        Item::Folder(_) => "folders",
    }
}

impl Client {
    /// Locks a file or a folder's subtree, or renews the caller's lock on it.
    ///
    /// # Errors
    /// As [`Client::ask`]; status 423 if another user has locked it.
    pub async fn lock(&self, item: &Item, lock: &CreateLock) -> Result<Lock, CallError> {
        self.ask(Call::post(&[collection(item), item.id(), "locks"]).json(lock)?).await
    }

    /// Lists an item's locks, and the recursive locks of the folders above it.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn item_locks(&self, item: &Item) -> Result<Vec<Lock>, CallError> {
        let call =
            |page: PageQuery| Call::get(&[collection(item), item.id(), "locks"]).query(&page);
        self.all_pages(call, |page: LockList| (page.locks, page.total)).await
    }

    /// Lists all locks in a share.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn share_locks(&self, share: &str) -> Result<Vec<Lock>, CallError> {
        let call = |page: PageQuery| Call::get(&["shares", share, "locks"]).query(&page);
        self.all_pages(call, |page: LockList| (page.locks, page.total)).await
    }

    /// Lists who has which file of a share open in a synced folder.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn open_files(&self, share: &str) -> Result<Vec<Lock>, CallError> {
        let call = |page: PageQuery| Call::get(&["shares", share, "open-files"]).query(&page);
        self.all_pages(call, |page: LockList| (page.locks, page.total)).await
    }

    /// Marks a file as open for 15 minutes. Returns the marks of other users.
    ///
    /// # Errors
    /// As [`Client::open_files`].
    pub async fn mark_open(&self, file: &str) -> Result<Vec<Lock>, CallError> {
        let call = Call::put(&["files", file, "open"]).unkeyed().briefly();
        Ok(self.ask::<LockList>(call).await?.locks)
    }

    /// Removes the caller's open mark.
    ///
    /// # Errors
    /// As [`Client::open_files`].
    pub async fn mark_closed(&self, file: &str) -> Result<(), CallError> {
        self.remove(Call::delete(&["files", file, "open"]).unkeyed().briefly()).await
    }

    /// Releases the caller's lock. With `force`, a share admin breaks anybody's.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn unlock(&self, lock: &Lock, force: bool) -> Result<(), CallError> {
        let call = Call::delete(&["shares", &lock.share_id, "locks", &lock.id]);
        self.remove(call.query(&UnlockQuery { force })).await
    }
}
