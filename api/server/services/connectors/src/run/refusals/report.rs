//! What users and the run's report learn about a change that was undone.

use api_connectors_source::{EntryKind, SourceError};
use api_ops::meta::command::connector::ReportRefusal;
use api_ops::meta::table::acl::Target;
use api_sync_core::split;
use node_base::UserId;

use crate::lock;
use crate::run::Run;
use crate::run::error::Stop;

/// A user, where they find what became of their change, and the sentence that says so.
pub(super) type Notice = (UserId, Target, String);

/// What remains to do once the share shows the source's state again.
#[must_use]
pub(super) struct Undone<'a> {
    /// An item whose ACL in the share is outdated, also if no step touches it.
    pub(super) outdated: Option<(&'a str, EntryKind)>,
    pub(super) notices: Vec<Notice>,
    /// The path and the message for the run's report.
    pub(super) error: Option<(&'a str, String)>,
}

impl Undone<'_> {
    /// The outdated ACL is noted first, so that a notice that fails cannot leave it unchecked.
    pub(super) async fn report(self, run: &Run) -> Result<(), Stop> {
        if let (Some((path, kind)), Some(permissions)) = (self.outdated, &run.permissions) {
            permissions.note_moved(path, kind);
        }
        for (user, target, answer) in self.notices {
            let report = ReportRefusal { run: run.lease, user, target, answer };
            run.ops().propose_as_node(report).await?;
        }
        if let Some((path, message)) = self.error {
            lock(&run.errors).insert(path.to_owned(), message);
        }
        Ok(())
    }
}

pub(super) const UNDONE: &str = "Your change was undone.";

pub(super) fn explain((verb, name): (&str, &str), is_refused: bool, outcome: &str) -> String {
    match is_refused {
        true => format!(
            "The permissions on the connected server do not let you {verb} '{name}'. {outcome} Ask \
             the server's administrator for access."
        ),
        false => format!(
            "Another user has also changed '{name}', and may not {verb} it on the connected \
             server. {outcome}"
        ),
    }
}

pub(super) fn describe(verb: &str, path: &str, error: &SourceError) -> String {
    format!(
        "The connected server refused to {verb} '{}', so it is back: {error}. Do it \
         on the server, or ask its administrator.",
        split(path).1
    )
}

pub(super) fn describe_copy(name: &str) -> String {
    format!("Your work is in '{name}', which is private to you and not on the server.")
}
