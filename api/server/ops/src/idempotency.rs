//! Stores responses under their idempotency keys, so that a retry gets the same response.
//!
//! A command's output is stored when it commits. A response may also contain metadata that was read
//! afterwards and can change, so a second command stores the response before it is sent. If the
//! node fails between the two, the client has seen nothing, and the retry's response is stored.

use raft_meta::command;
use raft_meta::query::outcome;
use raft_meta::table::audit::SavedResponse;

use crate::call::{Call, Ops};
use crate::error::OpError;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredResponse {
    pub status: u16,
    pub etag: Option<String>,
    /// JSON, or empty.
    pub body: Vec<u8>,
}

impl From<SavedResponse> for StoredResponse {
    fn from(kept: SavedResponse) -> Self {
        Self { status: kept.status, etag: kept.etag, body: kept.body }
    }
}

impl Call {
    /// Whether the command is committed and the response cannot be reproduced from its output.
    pub fn needs_stored_response(&self) -> bool {
        self.has_stored_output() && self.key_if_queried().is_some()
    }

    /// Whether a query may have rejected the retry of a request that already succeeded.
    pub fn may_have_stored_response(&self) -> bool {
        self.key_if_queried().is_some()
    }
}

impl Ops {
    /// Stores a response. If one is already stored, returns that, which must be sent instead.
    ///
    /// # Errors
    /// If the command cannot be committed.
    pub async fn store_response(
        &self,
        call: &Call,
        response: StoredResponse,
    ) -> Result<Option<StoredResponse>, OpError> {
        let Some(idempotency_key) = call.idempotency_key.clone() else { return Ok(None) };
        let (tenant, user) = (call.tenant(), call.user());
        let StoredResponse { status, etag, body } = response;
        let response = SavedResponse { request: idempotency_key.request, status, etag, body };
        let key = call.actor.as_user().map(|caller| caller.stored_name(&idempotency_key.key));
        let key = key.unwrap_or(idempotency_key.key);
        let store = command::maintenance::SaveResponse { tenant, user, key, response };
        Ok(self.propose_as_node(store).await?.map(StoredResponse::from))
    }

    /// Returns the response to an earlier attempt of the same request.
    ///
    /// # Errors
    /// If the key was used for another request, or the query fails.
    pub async fn stored_response(&self, call: &Call) -> Result<Option<StoredResponse>, OpError> {
        let Some(idempotency_key) = call.idempotency_key.clone() else { return Ok(None) };
        let kept = self.query(call, move |tables, viewer| {
            Ok(outcome::saved_response(tables, viewer, &idempotency_key)?)
        });
        Ok(kept.await?.transpose()?.map(StoredResponse::from))
    }
}
