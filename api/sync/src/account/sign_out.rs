//! Removes the saved sign-in, and then revokes it, so that signing out also works offline.

use api_client::TokenRevocation;
use node_base::Duration;

use crate::account::store::Saved;
use crate::account::wipe::Wiper;
use crate::failure::{Exit, Failure};

/// For each address. It exceeds the time that the server gives its identity provider.
const TIMEOUT: Duration = Duration::from_secs(15);

/// A sign-in that this machine no longer has, but that its issuer still accepts.
pub struct RemovedSignIn {
    wiper: Wiper,
    saved: Saved,
}

impl RemovedSignIn {
    pub(crate) fn take(wiper: Wiper) -> Result<Self, Failure> {
        let saved = wiper.store.forget()?.unwrap_or_default();
        Ok(Self { wiper, saved })
    }

    /// Whether the user supplied the token, such as an app password that other programs may use.
    pub(crate) fn is_supplied_token(&self) -> bool {
        let Saved { access_token, refresh_token, client_id, .. } = &self.saved;
        !access_token.is_empty() && refresh_token.is_none() && client_id.is_none()
    }

    /// Whether the token came from a token exchange. Such a token cannot be revoked by itself.
    pub(crate) fn is_exchanged_token(&self) -> bool {
        self.saved.access_token.starts_with("sdx.")
    }

    /// Ends the sign-in at the server. Returns `None` if there is none, or the user supplied its
    /// token.
    ///
    /// # Errors
    /// If no node of the server confirms the request.
    pub async fn revoke(self) -> Result<Option<TokenRevocation>, Failure> {
        if self.saved.access_token.is_empty() {
            return Ok(None);
        }
        let revocation = match self.is_supplied_token() {
            true => Ok(None),
            false => Box::pin(self.revoke_tokens()).await.map(Some),
        };
        Box::pin(self.wiper.remember_ended(self.saved.clone())).await;
        revocation
    }

    async fn revoke_tokens(&self) -> Result<TokenRevocation, Failure> {
        let Some(refresh_token) = &self.saved.refresh_token else {
            return self.revoke_token(&self.saved.access_token).await;
        };
        let revocation = self.revoke_token(refresh_token).await;
        // An identity provider's refresh token does not tell the server which access tokens to end.
        if let Err(failure) = self.revoke_token(&self.saved.access_token).await {
            tracing::debug!(reason = failure.line(), "cannot revoke the access token");
        }
        revocation
    }

    async fn revoke_token(&self, token: &str) -> Result<TokenRevocation, Failure> {
        let connector = self.wiper.connector.clone().trusting(&self.saved);
        let mut failure = Failure::new(Exit::Unavailable, "the server does not respond");
        for url in &self.saved.addresses {
            let client = connector.probe(url)?;
            match connector.world.within(TIMEOUT, Box::pin(client.revoke_token(token))).await {
                Ok(Ok(revocation)) => return Ok(revocation),
                Ok(Err(error)) => failure = error.into(),
                Err(_) => {}
            }
        }
        Err(failure)
    }
}
