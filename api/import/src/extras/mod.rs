//! Imports links, comments and favorites.
//!
//! The server recognizes each of them, and keeps one that was changed in ScaiDrive. The journal
//! names each before its first request, so that a pass which was killed leaves none that a later
//! pass could not remove.

mod comments;
mod favorites;
mod links;

use api_sync_engine::Failure;
use api_types::v1::ResourceType;
use api_types::v1::import::{ImportResult, ImportStatus};
use serde::{Deserialize, Serialize};

use crate::findings::FindingKind;
use crate::journal::{Kind, Placed};
use crate::pass::Pass;

/// Revokes and changes the links of earlier passes, before new content arrives behind them.
pub(crate) async fn narrow(pass: &Pass) -> Result<(), Failure> {
    if pass.is_complete { links::narrow(pass).await } else { Ok(()) }
}

pub(crate) async fn import(pass: &Pass) -> Result<(), Failure> {
    // A truncated manifest may lack the rules that limit what a link shows.
    if !pass.is_complete {
        return Ok(());
    }
    links::import(pass).await?;
    comments::import(pass).await?;
    favorites::import(pass).await
}

/// What the journal holds of a link, a comment or a favorite.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Row {
    /// Its item's id in the manifest.
    item: String,
    /// For the report, after the item has left the manifest.
    path: String,
    /// The digest of the last request that the server has answered.
    request: Option<String>,
    /// The server's stamp of what the import wrote last.
    stamp: Option<String>,
}

/// The rows of one kind. The scratch table of the same name has the keys of this pass.
#[derive(Clone, Copy)]
struct Ledger<'a> {
    pass: &'a Pass,
    table: &'static str,
    /// The name of its total in the summary.
    total: &'static str,
}

impl Ledger<'_> {
    fn get(self, key: &str) -> Result<Option<Row>, Failure> {
        self.pass.journal.get(self.table, key)
    }

    fn mark_listed(self, key: &str) -> Result<(), Failure> {
        self.pass.scratch.put(self.table, key, &true)
    }

    fn is_listed(self, key: &str) -> Result<bool, Failure> {
        Ok(self.pass.scratch.get::<bool>(self.table, key)?.is_some())
    }

    /// Adds a row unless there is one. Commit the journal before the request.
    fn announce(self, key: &str, item: &str) -> Result<(), Failure> {
        if self.get(key)?.is_some() {
            return Ok(());
        }
        let row = Row { item: item.to_owned(), path: self.pass.path(item), ..Row::default() };
        self.pass.journal.put(self.table, key, &row)
    }

    /// Returns the row with the request's digest, unless an earlier pass has sent that request. A
    /// dry run only counts it.
    fn pending(self, key: &str, request: &impl Serialize) -> Result<Option<Row>, Failure> {
        let json = serde_json::to_vec(request).expect("a request is plain data");
        let request = Some(node_base::sha256(&json).to_string());
        let row = self.get(key)?.unwrap_or_default();
        if row.request == request {
            return Ok(None);
        }
        let row = Row { request, ..row };
        if self.pass.options.dry_run {
            self.pass.count(self.total, 1);
            self.pass.journal.put(self.table, key, &row)?;
            return Ok(None);
        }
        Ok(Some(row))
    }

    /// Records the server's answer to the request of a pending row.
    async fn settle(
        self,
        key: &str,
        row: Row,
        result: ImportResult,
        noun: &str,
    ) -> Result<(), Failure> {
        let stamp = if result.status == ImportStatus::Kept {
            let result = match self.table {
                links::TABLE => {
                    "has the more closed of each setting. With two passwords, it is disabled"
                }
                _ => "stays as it is there",
            };
            let detail = format!(
                "{noun} changed at the source, but was also changed or removed in ScaiDrive, and \
                 {result}"
            );
            self.pass.report(FindingKind::Conflict, self.pass.path(&row.item), detail);
            row.stamp.clone()
        } else {
            self.pass.count(self.total, 1);
            Some(result.stamp)
        };
        self.pass.journal.put(self.table, key, &Row { stamp, ..row })?;
        // Without its stamp, a later pass would take the value for a user's change.
        self.pass.commit().await
    }

    /// Returns the rows that this pass's manifest lacks.
    fn unlisted(self) -> impl Iterator<Item = Result<(String, Row), Failure>> {
        self.pass.journal.scan::<Row>(self.table, "").filter_map(move |row| {
            let unlisted = |(key, row): (String, Row)| -> Result<_, Failure> {
                Ok((!self.is_listed(&key)?).then_some((key, row)))
            };
            row.and_then(unlisted).transpose()
        })
    }

    /// Reports what has no place in ScaiDrive. A dry run has created no item and no user, so it
    /// counts what a real run would bring.
    fn report_unplaced(self, item: &str, noun: &str) {
        if self.pass.options.dry_run {
            return self.pass.count(self.total, 1);
        }
        let detail = format!("{noun} was not imported, because its item or its user was not");
        self.pass.report(FindingKind::LeftBehind, self.pass.path(item), detail);
    }
}

fn resource(placed: Placed) -> (ResourceType, String) {
    let kind = match placed.kind {
        Kind::Share => ResourceType::Share,
        Kind::Folder => ResourceType::Folder,
        Kind::File => ResourceType::File,
    };
    (kind, placed.id)
}

/// Whether a request failed because its item was deleted in ScaiDrive.
fn is_gone(error: &api_client::CallError) -> bool {
    use api_types::v1::error::ErrorCode;
    matches!(error.code(), Some(ErrorCode::NotFound | ErrorCode::Trashed))
}
