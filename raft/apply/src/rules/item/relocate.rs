//! Moves files and folders. Within a share (a top-level tree with its own members, quota and change
//! feed), one row changes. A move to another share rewrites every descendant and transfers usage
//! and chunk references, so a large one runs as a [job](crate::rules::job).

use std::collections::BTreeMap;

use node_base::{FileId, Name, Permission, ShareId, TenantId, UserId, feature};
use raft_meta::query::children;
use raft_meta::query::tree::contents;
use raft_schema::chain::{Chain, parent_of, policy};
use raft_schema::command::ParentRef;
use raft_schema::outcome::{ItemView, Refusal};
use raft_schema::table;
use raft_schema::table::acl::ItemsWithAcl;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::conflict::{Conflicts, ItemConflicts, ShareConflicts};
use raft_schema::table::item::{Body, Content, Item, ItemId, ItemState, Items, Version, Versions};
use raft_schema::tables::{Reader, TableError};

use super::commit::signed;
use super::subtree::{Descendants, too_many};
use super::tree::{
    ITEMS_MAX, check_path, destination_of, feed_draft, index_trash, leaf, list, load_live,
    parse_name, record_change, require_free, save, touch, unindex_trash, unlist,
};
use super::{hooks, trash, version};
use crate::rules::quota::{self, Delta};
use crate::rules::save::successor;
use crate::rules::{
    Abort, Txn, authorize, content, feed, history, link, lock, permission, second_stage,
};

/// The most chunks and conflicts that one command moves to another share.
const CHUNKS_MAX: usize = 100_000;

/// A copy or move that has passed its checks.
pub(crate) struct Transfer {
    pub(crate) source: Chain,
    /// The destination folder or share root.
    pub(crate) target: Chain,
    pub(crate) name: Name,
    /// Whether the item keeps the ACL that a connector has imported for it.
    pub(crate) keeps_imported_acl: bool,
}

pub(crate) fn item(
    txn: &mut Txn<'_>,
    id: ItemId,
    to: ParentRef,
    text: Option<&str>,
) -> Result<ItemView, Abort> {
    let transfer = plan(txn, id, to, text, Descendants::Check)?;
    execute(txn, &transfer)
}

/// Makes the checks of a move: DELETE and READ on the item, READ on its descendants, CREATE on the
/// target. A move to another share also needs DELETE on the descendants, since they leave this one,
/// and READ on this share's root.
pub(crate) fn plan(
    txn: &mut Txn<'_>,
    id: ItemId,
    to: ParentRef,
    text: Option<&str>,
    descendants: Descendants,
) -> Result<Transfer, Abort> {
    let chain = load_live(txn, id, Permission::Delete)?;
    authorize::require(txn, &chain, Permission::Read)?;
    super::require_revision(txn, &chain)?;
    let folder = destination_of(txn, to)?;
    if folder.items.iter().any(|(above, _)| *above == id) {
        return Err(Refusal::Cycle.into());
    }
    let (_, item) = leaf(&chain)?;
    let name = match text {
        Some(text) => parse_name(text, &folder)?,
        None => revalidate(&item.name, &chain, &folder)?,
    };
    if name != item.name {
        authorize::require(txn, &chain, Permission::Write)?;
    }
    descendants.require(txn, &chain, Permission::Read)?;
    if folder.share_id != item.share {
        descendants.require(txn, &chain, Permission::Delete)?;
        require_may_leave_share(txn, &chain)?;
    }
    require_free(txn, &folder, &name, Some(id))?;
    check_path(txn, &folder, &name, Some(id))?;
    let keeps_imported_acl = permission::mirrored::check_move(txn, &chain, &folder)?;
    if folder.target() != chain.parent().target() {
        trash::require_not_shared_item(txn, &chain)?;
        permission::own_end::check_move(txn, &chain, &folder)?;
    }
    Ok(Transfer { source: chain, target: folder, name, keeps_imported_acl })
}

/// Keeps a user with whom only a part of a share was shared from taking items out of the share.
pub(crate) fn require_may_leave_share(txn: &Txn<'_>, chain: &Chain) -> Result<(), Abort> {
    let root = Chain { share_id: chain.share_id, share: chain.share.clone(), items: Vec::new() };
    if txn.level()? < feature::GRANTS
        || txn.viewer()?.mask(txn.reader(), &root)?.contains(Permission::Read)
    {
        return Ok(());
    }
    Err(Refusal::MoveOutOfShare.into())
}

pub(crate) fn execute(txn: &mut Txn<'_>, transfer: &Transfer) -> Result<ItemView, Abort> {
    let (id, item) = leaf(&transfer.source)?;
    crate::rules::save::history::note_leaving(txn, txn.author()?.0, id, &item)?;
    second_stage::left_trash::before_move(txn, transfer, usize::MAX)?;
    let links = permission::LinkWatch::of_folder(txn, txn.author()?.0, &transfer.source)?;
    if transfer.target.share_id == item.share {
        let kept = match transfer.keeps_imported_acl {
            true => permission::mirrored::KeptAcl::of(txn, &transfer.source, &transfer.target)?,
            false => None,
        };
        move_within_share(txn, transfer)?;
        kept.map_or(Ok(()), |kept| kept.store(txn))?;
    } else {
        move_across_shares(txn, transfer)?;
    }
    links.finish(txn)?;
    super::view(txn, id)
}

/// An existing name is validated again only under a different name policy.
fn revalidate(name: &Name, from: &Chain, to: &Chain) -> Result<Name, Refusal> {
    if policy(from) == policy(to) { Ok(name.clone()) } else { parse_name(name.as_str(), to) }
}

fn move_within_share(txn: &mut Txn<'_>, transfer: &Transfer) -> Result<(), Abort> {
    let Transfer { source, target: folder, name, .. } = transfer;
    let (id, mut item) = leaf(source)?;
    let (tenant, _) = txn.author()?;
    let old = (item.parent, item.name.clone());
    let new = (parent_of(folder), name.clone());
    if old == new {
        return Ok(());
    }
    link::enclosed::on_move(txn, transfer)?;
    lock::release_urls(txn, item.share, id)?;
    unlist(txn, tenant, id, &item)?;
    let kind = if old.0 == new.0 { ChangeKind::Renamed } else { ChangeKind::Moved };
    if old.1 != new.1 {
        touch(txn, &mut item)?;
    }
    (item.parent, item.name) = new;
    save(txn, tenant, id, &mut item)?;
    list(txn, tenant, id, &item, policy(folder))?;
    let mut draft = feed_draft(id, &item, kind);
    draft.old = Some(old);
    feed::append(txn, tenant, item.share, draft)?;
    record_change(txn, action(id), source, Vec::new())
}

fn action(id: ItemId) -> &'static str {
    match id {
        ItemId::Folder(_) => "folder.moved",
        ItemId::File(_) => "file.moved",
    }
}

fn move_across_shares(txn: &mut Txn<'_>, transfer: &Transfer) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let (id, item) = leaf(&transfer.source)?;
    let below = collect(txn.reader(), tenant, id, &item)?;
    let deletion = trash::deletion(txn.reader(), tenant, id, &item)?;
    let mut mover = ShareMove::new(tenant, transfer);
    mover.leaves_copy = second_stage::moved::leaves_copy(txn, &transfer.source)?;
    if mover.leaves_copy {
        second_stage::moved::begin(txn, &transfer.source)?;
    }
    let moved = mover.top(txn)?;
    mover.all_versions(txn, id, &item)?;
    for (id, item) in &below {
        mover.descendant(txn, *id, item)?;
        mover.all_versions(txn, *id, item)?;
    }
    let below: Vec<ItemId> = below.into_iter().map(|(id, _)| id).collect();
    finish(txn, mover, (id, &moved), deletion, &below)
}

/// Moves the references and the quota usage that `mover` has collected, and records the move: as
/// `deleted` in the source's change feed and `created` in the target's.
pub(crate) fn finish(
    txn: &mut Txn<'_>,
    mover: ShareMove<'_>,
    (id, moved): (ItemId, &Item),
    deletion: feed::Draft,
    below: &[ItemId],
) -> Result<(), Abort> {
    let (tenant, (from, to)) = (mover.tenant, mover.shares());
    for held in &mover.contents {
        content::add_ref(txn, tenant, to, held)?;
        if !mover.leaves_copy {
            content::release(txn, tenant, from, held)?;
        }
    }
    for (owner, sum) in mover.sums {
        quota::shift(txn, tenant, (from, owner), (to, owner), sum)?;
    }
    lock::release_subtree(txn, from, id)?;
    history::set_barrier(txn, tenant, table::acl::Target::Item(id))?;
    if mover.leaves_copy {
        second_stage::moved::finish(txn, &mover.transfer.source)?;
    }
    feed::append(txn, tenant, from, deletion)?;
    let mut draft = feed_draft(id, moved, ChangeKind::Created);
    draft.subtree = matches!(id, ItemId::Folder(_));
    feed::append(txn, tenant, to, draft)?;
    feed::record_arrivals(txn, tenant, to, below.iter().copied().chain([id]))?;
    successor::inherit_declared(txn, id, (&mover.transfer.target, &mover.transfer.name))?;
    record_change(txn, action(id), &mover.transfer.source, vec![("from_share", from.to_string())])
}

/// Returns an item's descendants, parents first. Refused if they are too many for one command.
pub(super) fn collect(
    tables: &dyn Reader,
    tenant: TenantId,
    top: ItemId,
    item: &Item,
) -> Result<Vec<(ItemId, Item)>, Abort> {
    let mut found: Vec<(ItemId, Item)> = Vec::new();
    let mut open = vec![top];
    while let Some(at) = open.pop() {
        let ItemId::Folder(folder) = at else { continue };
        for id in contents(tables, tenant, item.share, Some(folder), ITEMS_MAX)? {
            let row = table::get::<Items>(tables, &(tenant, id))?;
            found.push((id, row.ok_or(TableError::Invariant("a listed item is missing"))?));
            open.push(id);
            if found.len() >= ITEMS_MAX {
                return Err(too_many("copy or move to another share").into());
            }
        }
    }
    Ok(found)
}

/// Rewrites the rows of items that move to another share.
pub(crate) struct ShareMove<'a> {
    tenant: TenantId,
    transfer: &'a Transfer,
    /// The quota usage that changes share, by owner.
    pub(crate) sums: BTreeMap<UserId, Delta>,
    /// The contents whose references the caller has to move to the new share.
    pub(crate) contents: Vec<Content>,
    /// Whether the old share keeps a hidden copy for recovery, and with it the references there.
    pub(crate) leaves_copy: bool,
    chunks: usize,
}

impl<'a> ShareMove<'a> {
    pub(crate) fn new(tenant: TenantId, transfer: &'a Transfer) -> Self {
        Self {
            tenant,
            transfer,
            sums: BTreeMap::new(),
            contents: Vec::new(),
            leaves_copy: false,
            chunks: 0,
        }
    }

    fn shares(&self) -> (ShareId, ShareId) {
        (self.transfer.source.share_id, self.transfer.target.share_id)
    }

    /// Puts the top item into the target folder, without its versions, and returns its new row.
    pub(crate) fn top(&mut self, txn: &mut Txn<'_>) -> Result<Item, Abort> {
        let Transfer { source, target, name, .. } = self.transfer;
        let (id, item) = leaf(source)?;
        link::enclosed::on_move(txn, self.transfer)?;
        unlist(txn, self.tenant, id, &item)?;
        let mut moved = Item { parent: parent_of(target), name: name.clone(), ..item.clone() };
        if moved.name != item.name {
            touch(txn, &mut moved)?;
        }
        self.take(txn, id, &mut moved)?;
        list(txn, self.tenant, id, &moved, policy(target))?;
        Ok(moved)
    }

    /// Gives a descendant to the new share under the same name, without its versions.
    pub(crate) fn descendant(
        &mut self,
        txn: &mut Txn<'_>,
        id: ItemId,
        old: &Item,
    ) -> Result<(), Abort> {
        let (tenant, target) = (self.tenant, &self.transfer.target);
        let mut item = old.clone();
        item.name = Name::new(item.name.as_str(), policy(target))
            .map_err(|error| Refusal::invalid("name", error))?;
        match old.state {
            ItemState::Trashed(trashed) => {
                unindex_trash(txn, tenant, id, old, trashed)?;
                self.take(txn, id, &mut item)?;
                index_trash(txn, tenant, id, &item, trashed)?;
            }
            ItemState::Live | ItemState::Purging => {
                if self.leaves_copy {
                    second_stage::moved::copy_item(txn, id, old)?;
                }
                unlist(txn, tenant, id, old)?;
                let place = (tenant, target.share_id, item.parent);
                if children::find(txn.reader(), place, &item.name, &target.share, None)?.is_some() {
                    return Err(Refusal::NameConflict { item: None }.into());
                }
                self.take(txn, id, &mut item)?;
                list(txn, tenant, id, &item, policy(target))?;
            }
        }
        Ok(())
    }

    /// Changes the share of the item and its ACL, and runs the move hooks.
    fn take(&mut self, txn: &mut Txn<'_>, id: ItemId, item: &mut Item) -> Result<(), Abort> {
        let (from, to) = self.shares();
        if item.has_own_entries || !item.inherits {
            table::delete::<ItemsWithAcl>(txn.tables, &(self.tenant, from, id))?;
        }
        if item.has_own_entries {
            item.has_own_entries = permission::inline_memberships(txn, self.tenant, id, from)?
                && permission::item_owner::limit_moved_acl(txn, self.transfer, id)?;
        }
        if item.has_own_entries || !item.inherits {
            table::put::<ItemsWithAcl>(txn.tables, &(self.tenant, to, id), &())?;
        }
        item.share = to;
        save(txn, self.tenant, id, item)?;
        let sum = self.sums.entry(item.owner).or_default();
        match id {
            ItemId::File(_) => sum.files += 1,
            ItemId::Folder(_) => sum.folders += 1,
        }
        hooks::on_move(txn, self, id)
    }

    fn all_versions(&mut self, txn: &mut Txn<'_>, id: ItemId, item: &Item) -> Result<(), Abort> {
        let ItemId::File(file) = id else { return Ok(()) };
        let rows = table::all::<Versions>(txn.reader(), &(self.tenant, file))?;
        self.versions(txn, file, item, rows.into_iter().map(|(key, row)| (key.2, row)).collect())
    }

    pub(crate) fn versions(
        &mut self,
        txn: &mut Txn<'_>,
        id: FileId,
        item: &Item,
        versions: Vec<(u32, Version)>,
    ) -> Result<(), Abort> {
        for (number, row) in versions {
            let sum = self.sums.entry(item.owner).or_default();
            sum.bytes = sum.bytes.saturating_add(signed(row.size));
            if !matches!(&item.body, Body::File(file) if file.version == number) {
                sum.version_bytes = sum.version_bytes.saturating_add(signed(row.size));
            }
            version::move_age_index(txn, self.tenant, self.shares(), id, number, &row)?;
            if self.leaves_copy {
                second_stage::moved::copy_version(
                    txn,
                    (self.tenant, self.shares().0),
                    (id, number),
                    &row,
                )?;
            }
            self.take_content(row.content)?;
        }
        Ok(())
    }

    fn take_content(&mut self, content: Content) -> Result<(), Abort> {
        self.count(match &content {
            Content::Inline(chunks) => chunks.len(),
            Content::Paged(_) => 1,
        })?;
        self.contents.push(content);
        Ok(())
    }

    fn count(&mut self, chunks: usize) -> Result<(), Abort> {
        self.chunks += chunks;
        if self.chunks > CHUNKS_MAX {
            return Err(too_many("move to another share").into());
        }
        Ok(())
    }
}

/// Conflicts follow their item, since the old share may be deleted before they are resolved.
pub(crate) fn move_conflicts(
    txn: &mut Txn<'_>,
    mover: &mut ShareMove<'_>,
    id: ItemId,
) -> Result<(), Abort> {
    let (tenant, (from, to)) = (mover.tenant, mover.shares());
    let keys = table::some::<ItemConflicts>(txn.reader(), &(tenant, id), CHUNKS_MAX + 1)?;
    for (_, _, conflict) in keys {
        let row = table::get::<Conflicts>(txn.reader(), &(tenant, conflict))?;
        let mut row = row.ok_or(TableError::Invariant("an item's conflict is missing"))?;
        row.share = to;
        mover.count(1)?;
        if let Some(version) = &row.content {
            mover.take_content(version.content.clone())?;
            if mover.leaves_copy {
                second_stage::moved::copy_conflict(txn, (tenant, from), id, version)?;
            }
            let sum = mover.sums.entry(row.user).or_default();
            sum.bytes = sum.bytes.saturating_add(signed(version.size));
        }
        table::put::<Conflicts>(txn.tables, &(tenant, conflict), &row)?;
        table::delete::<ShareConflicts>(txn.tables, &(tenant, from, conflict))?;
        table::put::<ShareConflicts>(txn.tables, &(tenant, to, conflict), &())?;
    }
    Ok(())
}
