//! Finds the links and comments that users have added in ScaiDrive to an item that the source has
//! deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;

use api_sync_engine::Failure;
use api_types::v1::links::{LinkStatus, LinksQuery};
use futures_util::{StreamExt, TryStreamExt, stream};

use super::rows::Entry;
use super::{REQUESTS_IN_FLIGHT, Tree, is_absent};
use crate::journal::Kind;

/// The id and kind of each item in a deleted folder, under the folder's id, a NUL and its own.
/// All are ids in ScaiDrive.
pub(super) const CONTENTS: &str = "tree.deleted_contents";
/// The journal's table in which `extras` records the file of each imported comment.
const COMMENT_FILES: &str = "extras.comment_files";

/// By the ids of items in ScaiDrive.
#[derive(Default)]
pub(super) struct Annotations {
    /// The imported links of deleted items are revoked by now, so any other is a user's.
    linked: BTreeSet<String>,
    imported_comments: BTreeMap<String, usize>,
}

impl Tree<'_> {
    /// Whether a user has added a link or comment to the item, or to one of its [`CONTENTS`].
    pub(super) async fn has_additions(&self, entry: &Entry) -> Result<bool, Failure> {
        let known = self.annotations.get_or_try_init(|| self.read_annotations()).await?;
        let below = self.pass.scratch.scan::<(String, Kind)>(CONTENTS, &format!("{}\0", entry.id));
        let own = std::iter::once(Ok((entry.id.clone(), entry.kind)));
        let items = own.chain(below.map(|row| row.map(|(_, item)| item)));
        let check = |item: Result<(String, Kind), Failure>| async move {
            let (id, kind) = item?;
            let is_linked = known.linked.contains(&id);
            if is_linked || kind != Kind::File {
                return Ok(is_linked);
            }
            self.has_new_comments(&id, known.imported_comments.get(&id).copied().unwrap_or(0)).await
        };
        let mut checks = pin!(stream::iter(items).map(check).buffer_unordered(REQUESTS_IN_FLIGHT));
        while let Some(has_addition) = checks.try_next().await? {
            if has_addition {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The server does not say which comments were imported, or which side has edited one.
    async fn has_new_comments(&self, file_id: &str, imported: usize) -> Result<bool, Failure> {
        let comments = match self.client.comments(file_id).await {
            Err(error) if is_absent(&error) => return Ok(false),
            other => other?,
        };
        let live = comments.iter().filter(|comment| comment.author.is_some());
        Ok(live.clone().count() > imported || live.clone().any(|it| it.edited_at.is_some()))
    }

    async fn read_annotations(&self) -> Result<Annotations, Failure> {
        let mut annotations = Annotations::default();
        // A dry run has revoked no link, and would take the imported ones for those of users.
        if !self.is_dry {
            let mut links = self.client.links(&LinksQuery::default()).await?;
            links.retain(|link| matches!(link.status, LinkStatus::Active | LinkStatus::Disabled));
            annotations.linked.extend(links.into_iter().map(|link| link.resource_id));
        }
        for row in self.pass.journal.scan::<String>(COMMENT_FILES, "") {
            *annotations.imported_comments.entry(row?.1).or_default() += 1;
        }
        Ok(annotations)
    }
}
