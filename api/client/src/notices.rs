//! The inbox, followed items and notification preferences.

use api_types::v1::notices::{
    Follow, FollowList, MarkNoticesRead, NoticeList, NoticePreferences, NoticesQuery,
    PatchNoticePreferences,
};

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

impl Client {
    /// Returns a page of the caller's inbox, newest first.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn notices(&self, query: &NoticesQuery) -> Result<NoticeList, CallError> {
        self.ask(Call::get(&["users", "me", "notices"]).query(query)).await
    }

    /// Marks notices as read.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn mark_notices_read(&self, marks: &MarkNoticesRead) -> Result<(), CallError> {
        self.tell(Call::post(&["users", "me", "notices", "read"]).json(marks)?).await
    }

    /// Returns which notices are mailed, and the period of digests.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn notice_preferences(&self) -> Result<NoticePreferences, CallError> {
        self.ask(Call::get(&["users", "me", "notice-preferences"])).await
    }

    /// Changes the caller's notification preferences.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn update_notice_preferences(
        &self,
        patch: &PatchNoticePreferences,
    ) -> Result<NoticePreferences, CallError> {
        self.ask(Call::patch(&["users", "me", "notice-preferences"]).json(patch)?).await
    }

    /// Lists what the caller follows.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn follows(&self) -> Result<Vec<Follow>, CallError> {
        let list: FollowList = self.ask(Call::get(&["users", "me", "follows"])).await?;
        Ok(list.follows)
    }

    /// Follows the file, folder or share with this id.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn follow(&self, id: &str) -> Result<(), CallError> {
        self.tell(Call::put(&["users", "me", "follows", id])).await
    }

    /// Stops following the file, folder or share with this id.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn unfollow(&self, id: &str) -> Result<(), CallError> {
        self.tell(Call::delete(&["users", "me", "follows", id])).await
    }
}
