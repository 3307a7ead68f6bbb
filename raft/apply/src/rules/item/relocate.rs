//! Moves. Within a share one row changes. A move to another share rewrites every descendant, so a
//! large one runs as a [job](crate::rules::job).

use std::collections::BTreeMap;

use node_base::{FileId, Name, Permission, ShareId, TenantId, UserId};
use raft_meta::query::children;
use raft_meta::query::tree::contents;
use raft_schema::chain::{Chain, parent_of, policy};
use raft_schema::command::ParentRef;
use raft_schema::outcome::{ItemView, Refusal};
use raft_schema::table;
use raft_schema::table::acl::Listed;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::conflict::{Conflicts, ItemConflicts, ShareConflicts};
use raft_schema::table::item::{Body, Content, Item, ItemId, ItemState, Items, Version, Versions};
use raft_schema::tables::{Reader, TableError};

use super::commit::bytes;
use super::place::{
    ITEMS_MAX, bottom, change, discard, list, live, name as named, record_change, require_free,
    require_room, save, target, touch, undiscard, unlist,
};
use super::subtree::{Descendants, too_many};
use super::{hooks, trash, version};
use crate::rules::quota::{self, Delta};
use crate::rules::{Step, Stop, authorize, content, feed, history, lock, permission, recovery};

/// Chunks whose counts one command moves to another share, and conflicts.
const CHUNKS_MAX: usize = 100_000;

/// A copy or move that has passed its checks.
pub(crate) struct Transfer {
    pub(crate) source: Chain,
    /// The destination folder or share root.
    pub(crate) target: Chain,
    pub(crate) name: Name,
}

/// Moves an item in one command.
pub(crate) fn item(
    step: &mut Step<'_>,
    id: ItemId,
    to: ParentRef,
    text: Option<&str>,
) -> Result<ItemView, Stop> {
    let transfer = plan(step, id, to, text, Descendants::Check)?;
    execute(step, &transfer)
}

/// Makes the checks of a move: DELETE and READ on the item, READ on its descendants, CREATE on the
/// target. A move to another share also needs DELETE on the descendants, since they leave this one,
/// and READ on this share's root.
pub(crate) fn plan(
    step: &mut Step<'_>,
    id: ItemId,
    to: ParentRef,
    text: Option<&str>,
    descendants: Descendants,
) -> Result<Transfer, Stop> {
    let chain = live(step, id, Permission::Delete)?;
    authorize::require(step, &chain, Permission::Read)?;
    super::require_revision(step, &chain)?;
    let folder = target(step, to)?;
    if folder.items.iter().any(|(above, _)| *above == id) {
        return Err(Refusal::Cycle.into());
    }
    let (_, item) = bottom(&chain)?;
    let name = match text {
        Some(text) => named(text, &folder)?,
        None => kept(&item.name, &chain, &folder)?,
    };
    if name != item.name {
        authorize::require(step, &chain, Permission::Write)?;
    }
    descendants.require(step, &chain, Permission::Read)?;
    if folder.share_id != item.share {
        descendants.require(step, &chain, Permission::Delete)?;
        require_may_leave_share(step, &chain)?;
    }
    require_free(step, &folder, &name, Some(id))?;
    require_room(step, &folder, &name, Some(id))?;
    permission::mirrored::check_move(step, &chain, &folder)?;
    if folder.target() != chain.parent().target() {
        trash::require_not_shared_item(step, &chain)?;
        permission::own_end::check_move(step, &chain, &folder)?;
    }
    Ok(Transfer { source: chain, target: folder, name })
}

/// Keeps a user with whom only a part of a share was shared from taking items out of the share.
pub(crate) fn require_may_leave_share(step: &Step<'_>, chain: &Chain) -> Result<(), Stop> {
    let root = Chain { share_id: chain.share_id, share: chain.share.clone(), items: Vec::new() };
    if step.level()? < table::sharing::GRANTS_LEVEL
        || step.viewer()?.mask(step.reader(), &root)?.contains(Permission::Read)
    {
        return Ok(());
    }
    Err(Refusal::MoveOutOfShare.into())
}

pub(crate) fn execute(step: &mut Step<'_>, transfer: &Transfer) -> Result<ItemView, Stop> {
    let (id, item) = bottom(&transfer.source)?;
    crate::rules::save::history::note_leaving(step, step.who()?.0, id, &item)?;
    recovery::left_trash::before_move(step, transfer, usize::MAX)?;
    if transfer.target.share_id == item.share {
        within(step, transfer)?;
    } else {
        across(step, transfer)?;
    }
    super::view(step, id)
}

/// A name that was good where it is; under another share's policy it is judged again.
fn kept(name: &Name, from: &Chain, to: &Chain) -> Result<Name, Refusal> {
    if policy(from) == policy(to) { Ok(name.clone()) } else { named(name.as_str(), to) }
}

fn within(step: &mut Step<'_>, transfer: &Transfer) -> Result<(), Stop> {
    let Transfer { source, target: folder, name } = transfer;
    let (id, mut item) = bottom(source)?;
    let (tenant, _) = step.who()?;
    let old = (item.parent, item.name.clone());
    let new = (parent_of(folder), name.clone());
    if old == new {
        return Ok(());
    }
    lock::release_urls(step, item.share, id)?;
    unlist(step, tenant, id, &item)?;
    let kind = if old.0 == new.0 { ChangeKind::Renamed } else { ChangeKind::Moved };
    if old.1 != new.1 {
        touch(step, &mut item)?;
    }
    (item.parent, item.name) = new;
    save(step, tenant, id, &mut item)?;
    list(step, tenant, id, &item, policy(folder))?;
    let mut draft = change(id, &item, kind);
    draft.old = Some(old);
    feed::append(step, tenant, item.share, draft)?;
    record_change(step, action(id), source, Vec::new())
}

fn action(id: ItemId) -> &'static str {
    match id {
        ItemId::Folder(_) => "folder.moved",
        ItemId::File(_) => "file.moved",
    }
}

/// Moves an item and its descendants to another share in one command.
fn across(step: &mut Step<'_>, transfer: &Transfer) -> Result<(), Stop> {
    let (tenant, _) = step.who()?;
    let (id, item) = bottom(&transfer.source)?;
    let below = collect(step.reader(), tenant, id, &item)?;
    let deletion = trash::deletion(step.reader(), tenant, id, &item)?;
    let mut moving = Moving::new(tenant, transfer);
    moving.leaves_copy = recovery::moved::leaves_copy(step, &transfer.source)?;
    if moving.leaves_copy {
        recovery::moved::begin(step, &transfer.source)?;
    }
    let moved = moving.top(step)?;
    moving.all_versions(step, id, &item)?;
    for (id, item) in &below {
        moving.descendant(step, *id, item)?;
        moving.all_versions(step, *id, item)?;
    }
    let below: Vec<ItemId> = below.into_iter().map(|(id, _)| id).collect();
    conclude(step, moving, (id, &moved), deletion, &below)
}

/// Moves the references and the quota usage that `moving` has collected, and records the move: as
/// `deleted` in the source's change feed and `created` in the target's.
pub(crate) fn conclude(
    step: &mut Step<'_>,
    moving: Moving<'_>,
    (id, moved): (ItemId, &Item),
    deletion: feed::Draft,
    below: &[ItemId],
) -> Result<(), Stop> {
    let (tenant, (from, to)) = (moving.tenant, moving.shares());
    for held in &moving.contents {
        content::hold(step, tenant, to, held)?;
        if !moving.leaves_copy {
            content::release(step, tenant, from, held)?;
        }
    }
    for (owner, sum) in moving.sums {
        quota::shift(step, tenant, (from, owner), (to, owner), sum)?;
    }
    lock::release_subtree(step, from, id)?;
    history::set_barrier(step, tenant, table::acl::Target::Item(id))?;
    if moving.leaves_copy {
        recovery::moved::finish(step, &moving.transfer.source)?;
    }
    feed::append(step, tenant, from, deletion)?;
    let mut draft = change(id, moved, ChangeKind::Created);
    draft.subtree = matches!(id, ItemId::Folder(_));
    feed::append(step, tenant, to, draft)?;
    feed::note_arrivals(step, tenant, to, below.iter().copied().chain([id]))?;
    record_change(step, action(id), &moving.transfer.source, vec![("from_share", from.to_string())])
}

/// All that lies below an item, parents first; refused when it is too much for one command.
pub(super) fn collect(
    tables: &dyn Reader,
    tenant: TenantId,
    top: ItemId,
    item: &Item,
) -> Result<Vec<(ItemId, Item)>, Stop> {
    let mut found: Vec<(ItemId, Item)> = Vec::new();
    let mut open = vec![top];
    while let Some(at) = open.pop() {
        let ItemId::Folder(folder) = at else { continue };
        for id in contents(tables, tenant, item.share, Some(folder), ITEMS_MAX)? {
            let row = table::get::<Items>(tables, &(tenant, id))?;
            found.push((id, row.ok_or(TableError::Invariant("a listed item is not there"))?));
            open.push(id);
            if found.len() >= ITEMS_MAX {
                return Err(too_many("copy or move to another share").into());
            }
        }
    }
    Ok(found)
}

/// Rewrites the rows of items that move to another share.
pub(crate) struct Moving<'a> {
    tenant: TenantId,
    transfer: &'a Transfer,
    /// The quota usage that changes share, by owner.
    pub(crate) sums: BTreeMap<UserId, Delta>,
    /// The contents whose references the caller has to move to the new share.
    pub(crate) contents: Vec<Content>,
    /// Whether the old share retains a copy, which keeps the references there.
    pub(crate) leaves_copy: bool,
    chunks: usize,
}

impl<'a> Moving<'a> {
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
    pub(crate) fn top(&mut self, step: &mut Step<'_>) -> Result<Item, Stop> {
        let Transfer { source, target, name } = self.transfer;
        let (id, item) = bottom(source)?;
        unlist(step, self.tenant, id, &item)?;
        let mut moved = Item { parent: parent_of(target), name: name.clone(), ..item.clone() };
        if moved.name != item.name {
            touch(step, &mut moved)?;
        }
        self.take(step, id, &mut moved)?;
        list(step, self.tenant, id, &moved, policy(target))?;
        Ok(moved)
    }

    /// Gives a descendant to the new share under the same name, without its versions.
    pub(crate) fn descendant(
        &mut self,
        step: &mut Step<'_>,
        id: ItemId,
        old: &Item,
    ) -> Result<(), Stop> {
        let (tenant, target) = (self.tenant, &self.transfer.target);
        let mut item = old.clone();
        item.name = Name::new(item.name.as_str(), policy(target))
            .map_err(|error| Refusal::invalid("name", error))?;
        match old.state {
            ItemState::Trashed(trashed) => {
                undiscard(step, tenant, id, old, trashed)?;
                self.take(step, id, &mut item)?;
                discard(step, tenant, id, &item, trashed)?;
            }
            ItemState::Live | ItemState::Purging => {
                if self.leaves_copy {
                    recovery::moved::copy_item(step, id, old)?;
                }
                unlist(step, tenant, id, old)?;
                let place = (tenant, target.share_id, item.parent);
                if children::find(step.reader(), place, &item.name, &target.share, None)?.is_some()
                {
                    return Err(Refusal::NameConflict { item: None }.into());
                }
                self.take(step, id, &mut item)?;
                list(step, tenant, id, &item, policy(target))?;
            }
        }
        Ok(())
    }

    /// Changes the share of the item and its ACL, and runs the tables' hooks.
    fn take(&mut self, step: &mut Step<'_>, id: ItemId, item: &mut Item) -> Result<(), Stop> {
        let (from, to) = self.shares();
        if item.has_own_entries || !item.inherits {
            table::delete::<Listed>(step.tables, &(self.tenant, from, id))?;
        }
        if item.has_own_entries {
            item.has_own_entries = permission::spell_out(step, self.tenant, id, from)?
                && permission::item_owner::limit_moved_acl(step, self.transfer, id)?;
        }
        if item.has_own_entries || !item.inherits {
            table::put::<Listed>(step.tables, &(self.tenant, to, id), &())?;
        }
        item.share = to;
        save(step, self.tenant, id, item)?;
        let sum = self.sums.entry(item.owner).or_default();
        match id {
            ItemId::File(_) => sum.files += 1,
            ItemId::Folder(_) => sum.folders += 1,
        }
        hooks::on_move(step, self, id)
    }

    fn all_versions(&mut self, step: &mut Step<'_>, id: ItemId, item: &Item) -> Result<(), Stop> {
        let ItemId::File(file) = id else { return Ok(()) };
        let rows = table::all::<Versions>(step.reader(), &(self.tenant, file))?;
        self.versions(step, file, item, rows.into_iter().map(|(key, row)| (key.2, row)).collect())
    }

    /// Gives these versions of a file to the new share.
    pub(crate) fn versions(
        &mut self,
        step: &mut Step<'_>,
        id: FileId,
        item: &Item,
        versions: Vec<(u32, Version)>,
    ) -> Result<(), Stop> {
        for (number, row) in versions {
            let sum = self.sums.entry(item.owner).or_default();
            sum.bytes = sum.bytes.saturating_add(bytes(row.size));
            if !matches!(&item.body, Body::File(file) if file.version == number) {
                sum.version_bytes = sum.version_bytes.saturating_add(bytes(row.size));
            }
            version::rehome(step, self.tenant, self.shares(), id, number, &row)?;
            if self.leaves_copy {
                recovery::moved::copy_version(
                    step,
                    (self.tenant, self.shares().0),
                    (id, number),
                    &row,
                )?;
            }
            self.take_content(row.content)?;
        }
        Ok(())
    }

    fn take_content(&mut self, content: Content) -> Result<(), Stop> {
        self.count(match &content {
            Content::Inline(chunks) => chunks.len(),
            Content::Paged(_) => 1,
        })?;
        self.contents.push(content);
        Ok(())
    }

    fn count(&mut self, chunks: usize) -> Result<(), Stop> {
        self.chunks += chunks;
        if self.chunks > CHUNKS_MAX {
            return Err(too_many("move to another share").into());
        }
        Ok(())
    }
}

/// Conflicts follow their item, since the old share may be deleted before they are resolved.
pub(crate) fn move_conflicts(
    step: &mut Step<'_>,
    moving: &mut Moving<'_>,
    id: ItemId,
) -> Result<(), Stop> {
    let (tenant, (from, to)) = (moving.tenant, moving.shares());
    let keys = table::some::<ItemConflicts>(step.reader(), &(tenant, id), CHUNKS_MAX + 1)?;
    for (_, _, conflict) in keys {
        let row = table::get::<Conflicts>(step.reader(), &(tenant, conflict))?;
        let mut row = row.ok_or(TableError::Invariant("an item's conflict is not there"))?;
        row.share = to;
        moving.count(1)?;
        if let Some(version) = &row.content {
            moving.take_content(version.content.clone())?;
            if moving.leaves_copy {
                recovery::moved::copy_conflict(step, (tenant, from), id, version)?;
            }
            let sum = moving.sums.entry(row.user).or_default();
            sum.bytes = sum.bytes.saturating_add(bytes(version.size));
        }
        table::put::<Conflicts>(step.tables, &(tenant, conflict), &row)?;
        table::delete::<ShareConflicts>(step.tables, &(tenant, from, conflict))?;
        table::put::<ShareConflicts>(step.tables, &(tenant, to, conflict), &())?;
    }
    Ok(())
}
