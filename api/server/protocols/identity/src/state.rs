//! The state of handlers that authenticate their callers.

use std::ops::Deref;
use std::sync::Arc;

use api_http::state::HttpState;

use crate::auth::Authenticator;

/// An [`HttpState`] with the authenticator. Cheap to clone.
#[derive(Clone)]
pub struct IdentityState {
    pub http: HttpState,
    pub identity: Arc<Authenticator>,
}

impl Deref for IdentityState {
    type Target = HttpState;

    fn deref(&self) -> &HttpState {
        &self.http
    }
}

impl AsRef<IdentityState> for IdentityState {
    fn as_ref(&self) -> &IdentityState {
        self
    }
}
