//! Searches and sorts the shares that a caller can see.

use raft_schema::tables::{Reader, TableError};

use super::children::collation;
use super::page::{Page, Pager};
use super::people::fold_search;
use super::share::{self, ShareView};
use crate::access::Viewer;

/// What a list of shares is sorted by. Shares with equal keys stay in the order of creation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ShareSortKey {
    #[default]
    Created,
    Name,
    /// The owner's name.
    Owner,
    UsedBytes,
}

#[derive(Debug, Clone, Default)]
pub struct ShareSearch {
    /// Part of the share's name, or of its owner's name or e-mail address. Case is ignored.
    pub text: String,
    pub include_trashed: bool,
    pub sort: ShareSortKey,
    pub is_descending: bool,
}

/// Returns a page of the shares of [`share::visible`] that match. For a guest, who may not look up
/// users, owners neither match nor affect the order.
pub fn list(
    tables: &dyn Reader,
    viewer: &Viewer,
    search: &ShareSearch,
    (offset, limit): (u64, u32),
) -> Result<Page<ShareView>, TableError> {
    let text = fold_search(&search.text);
    let needs_owner =
        !viewer.is_guest() && (!text.is_empty() || search.sort == ShareSortKey::Owner);
    let mut found = Vec::new();
    for view in share::visible(tables, viewer, search.include_trashed, 0, u32::MAX)?.items {
        let owner =
            if needs_owner { share::shown(tables, viewer, view.share.owner)? } else { None };
        let (owner, email) = owner.unwrap_or_default();
        let (name, owner) = (fold_search(&view.share.name), fold_search(&owner));
        let has_email = email.is_some_and(|email| fold_search(&email).contains(&text));
        if name.contains(&text) || owner.contains(&text) || has_email {
            let key = match search.sort {
                ShareSortKey::Created => view.id.to_bytes().to_vec(),
                ShareSortKey::Name => collation::key(&name),
                ShareSortKey::Owner => collation::key(&owner),
                ShareSortKey::UsedBytes => view.used_bytes.to_be_bytes().to_vec(),
            };
            found.push((key, view));
        }
    }
    found.sort_by(|(a, _), (b, _)| if search.is_descending { b.cmp(a) } else { a.cmp(b) });
    let mut pager = Pager::new(offset, limit);
    for (_, view) in found {
        pager.push(view);
    }
    Ok(pager.page())
}
