//! Content rules for guests, who are outsiders as the visitors of a link are.

use node_base::{FileId, UserId};
use raft_meta::query::guest;

use super::{ContentRuleOps, Findings};
use crate::call::Call;
use crate::error::OpError;

impl ContentRuleOps<'_> {
    /// Checks a file that is about to be shared, if that reaches a guest.
    ///
    /// # Errors
    /// If the file cannot be checked at the moment.
    pub async fn check_file_for_grant(
        self,
        call: &Call,
        file: FileId,
        (users, addresses): (Vec<UserId>, Vec<String>),
    ) -> Result<Findings, OpError> {
        let tenant = call.tenant();
        let reaches = self.ops.read_linearizable(move |tables| {
            guest::reaches_guest(tables, tenant, &users, &addresses)
        });
        if reaches.await? {
            self.check_file_for_link(call, file).await
        } else {
            Ok(Findings::default())
        }
    }
}
