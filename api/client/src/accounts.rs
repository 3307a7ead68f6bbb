//! Links with which users and guests get into their accounts.

use api_types::v1::accounts::{CreateGuestSignInLink, GuestSignInLink};

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

impl Client {
    /// Returns how a guest signs in, and the link to pass on. It leads to `next` in the web app.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn guest_sign_in_link(
        &self,
        user_id: &str,
        next: Option<&str>,
    ) -> Result<GuestSignInLink, CallError> {
        let request = CreateGuestSignInLink { next: next.map(str::to_owned) };
        self.ask(Call::post(&["users", user_id, "sign-in-link"]).json(&request)?).await
    }
}
