//! How feature levels 3 to 5 found predecessors: also by similar names, and backwards in time.
//! Their logs must replay with the same results, so none of this may change.

use std::ops::ControlFlow;

use node_base::{Duration, Name, TenantId, save_names};
use raft_meta::query::tree::holder;
use raft_schema::chain::{Chain, parent_of, policy};
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::{ChangeKind, Changes};
use raft_schema::table::item::{Body, Children, Item, ItemId};

use super::split_move::has_same_content;
use super::successor::{self, Predecessors, declared, former_items};
use super::{history, readable, tenant};
use crate::rules::permission::restrict::Age;
use crate::rules::{Abort, Txn};

/// How long the old name of a renamed item counts.
pub(super) const RENAME_KEPT: Duration = Duration::from_secs(30 * 24 * 3_600);
/// The most siblings that are compared with a name such as `plan.bak`.
const STEM_SIBLINGS_MAX: usize = 16;
/// How far a deletion looks back for its upload, in time and in changes of the share.
const LOOKBACK: Duration = Duration::from_secs(60);
const LOOKBACK_CHANGES_MAX: usize = 256;
/// A shorter stem is the start of too many unrelated names.
const STEM_MIN: usize = 3;

/// Returns the items that the name is a backup, temporary or conflict form of.
pub(super) fn of_originals(
    txn: &Txn<'_>,
    folder: &Chain,
    name: &Name,
    has_history: bool,
) -> Result<Predecessors, Abort> {
    let tenant = tenant(txn)?;
    let mut found = Predecessors::new();
    for text in save_names::originals(name.as_str()) {
        let Ok(original) = Name::new(&text, policy(folder)) else { continue };
        match holder(txn.reader(), tenant, folder, &original, None)? {
            Some(sibling) => found.extend([Some(sibling)]),
            None if has_history => {
                found.extend(former_items(txn, folder, &original)?.into_iter().map(Some));
            }
            None => {}
        }
        if has_history {
            found.extend(declared(txn, folder, &original)?);
        }
    }
    if !found.iter().any(|it| matches!(it, Some(ItemId::File(_)))) {
        found.extend(with_same_stem(txn, tenant, folder, name)?.into_iter().map(Some));
    }
    Ok(found)
}

fn with_same_stem(
    txn: &Txn<'_>,
    tenant: TenantId,
    folder: &Chain,
    name: &Name,
) -> Result<Vec<ItemId>, Abort> {
    let stem = save_names::original_stem(name.as_str());
    let Some(Ok(stem)) = stem.map(|stem| Name::new(stem, policy(folder))) else {
        return Ok(Vec::new());
    };
    let start = history::key(tenant, folder.target(), &stem).2 + ".";
    let prefix = (tenant, folder.share_id, parent_of(folder));
    let first = (prefix.0, prefix.1, prefix.2, start.clone());
    let (tables, limit) = (txn.reader(), STEM_SIBLINGS_MAX);
    let mut rows = table::range::read::<Children>(tables, &prefix, Some(&first), false, limit)?;
    rows.retain(|(key, child)| child.own_permissions && key.3.starts_with(&start));
    Ok(rows.into_iter().map(|(_, child)| child.item).collect())
}

/// Restricts the caller's recent uploads that resemble a deleted file.
pub(super) fn restrict_earlier_uploads(
    txn: &mut Txn<'_>,
    id: ItemId,
    deleted: &Item,
) -> Result<(), Abort> {
    let (tenant, user) = txn.author()?;
    let (mut uploads, mut seen) = (Vec::new(), 0);
    table::scan_back::<Changes>(txn.reader(), &(tenant, deleted.share), &mut |_, change| {
        seen += 1;
        if seen > LOOKBACK_CHANGES_MAX || txn.now.since(change.at) > LOOKBACK {
            return ControlFlow::Break(());
        }
        if let (Target::Item(file), ChangeKind::Created | ChangeKind::Updated) =
            (change.target, change.kind)
        {
            // What was written before the file's last change cannot come from its final content.
            if file == id {
                return ControlFlow::Break(());
            }
            uploads.extend((change.by == Some(user)).then_some((file, change.kind)));
        }
        ControlFlow::Continue(())
    })?;
    for (file, kind) in uploads {
        let upload = readable(txn, file)?.filter(|chain| !chain.is_trashed());
        let is_new = kind == ChangeKind::Created;
        if upload.as_ref().and_then(|it| it.item()).is_some_and(|it| resembles(deleted, it, is_new))
        {
            successor::restrict_to(txn, file, Some(id), Age::Existing)?;
        }
    }
    Ok(())
}

/// Returns whether the content is the same, or a new file has the name or a similar one beside it.
pub(super) fn resembles(deleted: &Item, upload: &Item, is_new: bool) -> bool {
    let (Body::File(_), Body::File(_)) = (&deleted.body, &upload.body) else { return false };
    if has_same_content(deleted, upload) {
        return true;
    }
    let [old, new] = [deleted, upload].map(|item| item.name.as_str().to_ascii_lowercase());
    let [(a, old_type), (b, new_type)] =
        [&old, &new].map(|it| it.rsplit_once('.').unwrap_or((it, "")));
    let is_similar = old_type == new_type
        && a.len().min(b.len()) >= STEM_MIN
        && (a.contains(b) || b.contains(a));
    is_new && (old == new || (is_similar && deleted.parent == upload.parent))
}
