//! An import from another system.

use std::sync::atomic::Ordering;

use api_types::v1::import::{
    Attributed, Attribution, Attributions, ImportAccess, ImportComment, ImportFavorite,
    ImportJournal, ImportJournalList, ImportLink, ImportLogin, ImportPassword, ImportResult,
};
use api_types::v1::{PageQuery, ResourceType};

use crate::Client;
use crate::call::Call;
use crate::error::CallError;
use crate::permissions::segment;

/// Each request fails as [`Client::ask`] does.
impl Client {
    /// Turns on import mode for this client and its clones. In it, an administrator's changes
    /// notify no one, and new items belong to the owner of their share.
    #[must_use]
    pub fn with_import_mode(self) -> Self {
        self.set_import_mode(true);
        self
    }

    /// Turns [import mode](Self::with_import_mode) on or off.
    pub fn set_import_mode(&self, is_on: bool) {
        self.0.is_importing.store(is_on, Ordering::Relaxed);
    }

    /// Sets a user's password hash. For super administrators.
    pub async fn import_password(
        &self,
        user: &str,
        password: &ImportPassword,
    ) -> Result<ImportResult, CallError> {
        self.ask(Call::put(&["admin", "import", "users", user, "password"]).json(password)?).await
    }

    /// Sets or removes the user name that works in place of the address. For super administrators.
    pub async fn import_login(&self, user: &str, login: Option<&str>) -> Result<(), CallError> {
        let mut body = ImportLogin::default();
        body.login = login.map(str::to_owned);
        self.tell(Call::put(&["admin", "import", "users", user, "login"]).json(&body)?).await
    }

    /// Changes the members and the ACL of a resource together.
    pub async fn import_access(
        &self,
        kind: ResourceType,
        id: &str,
        change: &ImportAccess,
    ) -> Result<(), CallError> {
        self.tell(Call::post(&["admin", "import", "access", segment(kind), id]).json(change)?).await
    }

    /// Gives items that the caller has written to other users, and returns how many changed.
    pub async fn import_attributions(&self, items: Vec<Attribution>) -> Result<u32, CallError> {
        let mut body = Attributions::default();
        body.items = items;
        let call = Call::post(&["admin", "import", "attributions"]).json(&body)?;
        Ok(self.ask::<Attributed>(call).await?.changed)
    }

    /// Creates or changes the link with a given token. For super administrators.
    pub async fn import_link(&self, link: &ImportLink) -> Result<ImportResult, CallError> {
        self.ask(Call::post(&["admin", "import", "links"]).json(link)?).await
    }

    /// Revokes the link whose token has this SHA-256, if there is one.
    pub async fn revoke_imported_link(&self, token_sha256: &str) -> Result<(), CallError> {
        self.tell(Call::delete(&["admin", "import", "links", token_sha256])).await
    }

    /// Writes or deletes a comment in another user's name. For super administrators.
    pub async fn import_comment(&self, comment: &ImportComment) -> Result<ImportResult, CallError> {
        self.ask(Call::post(&["admin", "import", "comments"]).json(comment)?).await
    }

    /// Lists the sources whose import can be continued.
    pub async fn import_journals(&self) -> Result<Vec<ImportJournal>, CallError> {
        let call = |page: PageQuery| Call::get(&["admin", "import", "journals"]).query(&page);
        self.all_pages(call, |page: ImportJournalList| (page.journals, page.total)).await
    }

    /// Deletes the record of an import. What was imported stays.
    pub async fn delete_import_journal(&self, id: &str) -> Result<(), CallError> {
        self.tell(Call::delete(&["admin", "import", "journals", id])).await
    }

    /// Adds or removes another user's favorite.
    pub async fn import_favorite(&self, favorite: &ImportFavorite) -> Result<(), CallError> {
        self.tell(Call::post(&["admin", "import", "favorites"]).json(favorite)?).await
    }
}
