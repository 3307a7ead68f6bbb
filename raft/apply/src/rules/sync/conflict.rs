//! Records sync conflicts and resolves them by a strategy, at once or later by a user's choice. The
//! client's content is never lost: it becomes a version or a conflict copy, or stays in the
//! conflict.

use node_base::{
    ConflictId, DeviceId, Duration, Name, NamePolicy, Permission, Timestamp, UserId, VersionId,
    feature,
};
use raft_meta::access;
use raft_meta::query::sync::orphan_root;
use raft_schema::chain::{Chain, parent_of, policy};
use raft_schema::command::ParentRef;
use raft_schema::outcome::{CommandOutput, Invalid, ItemView, Refusal, ResourceKind, SyncStatus};
use raft_schema::table;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::conflict::{Conflict, ConflictKind, Conflicts, Resolved};
use raft_schema::table::device::Devices;
use raft_schema::table::item::{Item, ItemId, ItemState, Version, Versions, folder_of};
use raft_schema::table::people::Users;
use raft_schema::table::share::ConflictStrategy;
use raft_schema::tables::TableError;

use super::apply::Batch;
use crate::rules::audit::{self, PayloadText};
use crate::rules::compliance::binding;
use crate::rules::item::commit::{
    self, Prepared, create, file_item, file_of, insert_loser, new_version, signed, supersede,
};
use crate::rules::item::trash::{self, first_free};
use crate::rules::item::tree::{destination_of, noun, permitted, record};
use crate::rules::item::{self, Update, change, relocate};
use crate::rules::permission::restrict::Age;
use crate::rules::permission::{self, AclOf};
use crate::rules::quota::{self, Delta};
use crate::rules::save::successor;
use crate::rules::{Abort, Txn, attribute, authorize, content, history, notice};

/// A client's timestamp that is further ahead than this counts as the time of its arrival.
const CLOCK_SKEW_MAX: Duration = Duration::from_secs(5 * 60);
const DEVICE_NAME_BYTES_MAX: usize = 64;

pub(super) struct Collision {
    pub(super) kind: ConflictKind,
    /// The server's item that was edited or deleted, or has the requested name.
    pub(super) item: ItemId,
    pub(super) base: Option<VersionId>,
}

impl Collision {
    pub(super) fn of(kind: ConflictKind, item: ItemId) -> Self {
        Self { kind, item, base: None }
    }
}

/// The client's side of a conflict.
pub(super) enum Intent {
    Folder {
        place: ParentRef,
        name: Name,
    },
    File {
        place: ParentRef,
        name: Name,
        prepared: Prepared,
    },
    Content {
        prepared: Prepared,
    },
    /// A rename or move to a name that is taken.
    Move {
        place: ParentRef,
        name: Name,
    },
    Deletion,
    /// A new modification time or executable bit.
    Stat,
}

/// Records a conflict and applies the batch's strategy.
pub(super) fn handle(
    txn: &mut Txn<'_>,
    batch: &Batch,
    collision: Collision,
    intent: Intent,
) -> Result<SyncStatus, Abort> {
    let (tenant, user) = txn.author()?;
    let chain = Chain::of(txn.reader(), tenant, collision.item)?;
    let chain = chain.ok_or(Refusal::NotFound(noun(collision.item)))?;
    let viewer = txn.viewer()?;
    let is_hidden = viewer.mask(txn.reader(), &chain)?.is_empty();
    let (name, prepared, place) = match intent {
        Intent::Folder { place, name } if is_hidden => {
            return hidden_name_conflict(txn, batch, (place, name), None);
        }
        Intent::File { place, name, prepared } if is_hidden => {
            return hidden_name_conflict(txn, batch, (place, name), Some(prepared));
        }
        Intent::Folder { place, name } => {
            return folder_conflict(txn, batch, &collision, &chain, (place, name));
        }
        Intent::File { place, name, prepared } => (Some(name), Some(prepared), Some(place)),
        Intent::Content { prepared } => (None, Some(prepared), None),
        Intent::Move { place, name } => (Some(name), None, Some(place)),
        Intent::Deletion | Intent::Stat => (None, None, None),
    };
    let (id, row) = commit::conflict(txn, &chain, collision.kind, collision.base, prepared)?;
    let mut row = Conflict { name, stated: batch.stated, ..row };
    let mut view = None;
    if batch.strategy == ConflictStrategy::Manual {
        table::put::<Conflicts>(txn.tables, &(tenant, id), &row)?;
        // The authors already know of a conflict that has content.
        if row.content.is_none() {
            notice::notify_authors(txn, &chain, (id, &row))?;
        }
    } else {
        view = decide(txn, &mut row, batch.strategy, &chain, place)?;
        row.resolved = Some(Resolved { at: txn.now, by: user, strategy: batch.strategy });
        table::put::<Conflicts>(txn.tables, &(tenant, id), &row)?;
    }
    Ok(SyncStatus::Conflict { conflict: id, row: Box::new(row), view })
}

/// Handles a name taken by an item that the caller cannot see, revealing only that it is taken. The
/// client's item gets another name, and the conflict refers to that item.
fn hidden_name_conflict(
    txn: &mut Txn<'_>,
    batch: &Batch,
    (place, wanted): (ParentRef, Name),
    prepared: Option<Prepared>,
) -> Result<SyncStatus, Abort> {
    if matches!(batch.strategy, ConflictStrategy::Manual | ConflictStrategy::ServerWins) {
        return Err(Refusal::NameConflict { item: None }.into());
    }
    let (tenant, user) = txn.author()?;
    let above = destination_of(txn, place)?;
    let name = marked_name(txn, (txn.device, user, txn.now), &above, &wanted)?;
    let created = match prepared {
        Some(prepared) => ItemId::File(create(txn, &above, name, prepared)?),
        None => item::create::folder(txn, place, name.as_str())?.id,
    };
    let chain = Chain::of(txn.reader(), tenant, created)?;
    let chain = chain.ok_or(TableError::Invariant("a new item is missing"))?;
    let (conflict, row) = commit::conflict(txn, &chain, ConflictKind::Name, None, None)?;
    let resolved = Some(Resolved { at: txn.now, by: user, strategy: batch.strategy });
    let (name, stated) = (Some(wanted), batch.stated);
    let row = Conflict { name, stated, resolved, server_version: None, ..row };
    table::put::<Conflicts>(txn.tables, &(tenant, conflict), &row)?;
    let view = Some(item::view(txn, created)?);
    Ok(SyncStatus::Conflict { conflict, row: Box::new(row), view })
}

/// Handles a new folder whose name is taken. It has no content, so it is renamed or not created.
fn folder_conflict(
    txn: &mut Txn<'_>,
    batch: &Batch,
    collision: &Collision,
    chain: &Chain,
    (place, name): (ParentRef, Name),
) -> Result<SyncStatus, Abort> {
    let (tenant, user) = txn.author()?;
    let (id, row) = commit::conflict(txn, chain, collision.kind, None, None)?;
    let mut row = Conflict { name: Some(name.clone()), ..row };
    let mut view = None;
    match batch.strategy {
        ConflictStrategy::Manual => notice::notify_authors(txn, chain, (id, &row))?,
        ConflictStrategy::ServerWins => {
            row.resolved = Some(Resolved { at: txn.now, by: user, strategy: batch.strategy });
        }
        ConflictStrategy::ClientWins
        | ConflictStrategy::LastWriterWins
        | ConflictStrategy::KeepBoth => {
            view = Some(folder_beside(txn, &row, place, &name)?);
            row.resolved = Some(Resolved { at: txn.now, by: user, strategy: batch.strategy });
        }
    }
    table::put::<Conflicts>(txn.tables, &(tenant, id), &row)?;
    Ok(SyncStatus::Conflict { conflict: id, row: Box::new(row), view })
}

fn folder_beside(
    txn: &mut Txn<'_>,
    row: &Conflict,
    place: ParentRef,
    name: &Name,
) -> Result<ItemView, Abort> {
    let above = destination_of(txn, place)?;
    let name = conflict_name(txn, row, &above, name)?;
    item::create::folder(txn, place, name.as_str())
}

/// Resolves an open conflict. Requires WRITE on its item, or on the share if the item was purged.
pub(super) fn resolve(
    txn: &mut Txn<'_>,
    id: ConflictId,
    strategy: ConflictStrategy,
) -> Result<CommandOutput, Abort> {
    let (tenant, user) = txn.author()?;
    let row = table::get::<Conflicts>(txn.reader(), &(tenant, id))?;
    let mut row = row.ok_or(Refusal::NotFound(ResourceKind::Conflict))?;
    let chain = match Chain::of(txn.reader(), tenant, row.item)? {
        Some(chain) => Some(chain),
        None => {
            let viewer = txn.viewer()?;
            orphan_root(txn.reader(), &viewer, &row)?
        }
    };
    let chain = chain.ok_or(Refusal::NotFound(ResourceKind::Conflict))?;
    if txn.level()? >= feature::HIDDEN_HISTORY {
        let start = access::history::start(txn.reader(), &txn.viewer()?, &chain)?;
        if !start.shows(row.created_at, Some(row.user)) {
            return Err(Refusal::NotFound(ResourceKind::Conflict).into());
        }
    }
    match authorize::require(txn, &chain, Permission::Write) {
        Err(Abort::Refused(Refusal::NotFound(_))) => {
            return Err(Refusal::NotFound(ResourceKind::Conflict).into());
        }
        checked => checked?,
    }
    authorize::require_row::<Conflicts>(txn, &row)?;
    // `If-Match` applies to the conflict, not to its item.
    txn.if_revision = None;
    match row.resolved {
        Some(resolved) if resolved.strategy == strategy => return Ok(CommandOutput::Conflict(id)),
        Some(_) => return Err(Refusal::AlreadyExists.into()),
        None if strategy == ConflictStrategy::Manual => {
            let rule = Invalid::Rule(
                "must be SERVER_WINS, CLIENT_WINS, LAST_WRITER_WINS or KEEP_BOTH".to_owned(),
            );
            return Err(Refusal::invalid("resolution", rule).into());
        }
        None => {}
    }
    let (winner, had_content) = (pick_winner(txn, &row, strategy, &chain)?, row.content.is_some());
    let view = decide(txn, &mut row, winner, &chain, None)?;
    let current = view.filter(|it| winner != ConflictStrategy::ServerWins || it.id != row.item);
    if had_content && current.is_none() {
        // The losing version counts as replaced just now, but may be older than a guest's access.
        history::hide_past_if_shared_since(txn, tenant, row.item, row.created_at)?;
    }
    attribute::take_from_conflict(txn, (id, row.item), current)?;
    row.resolved = Some(Resolved { at: txn.now, by: user, strategy });
    table::put::<Conflicts>(txn.tables, &(tenant, id), &row)?;
    let payload = vec![("conflict", id.to_string())];
    let details = [("name", row.item_name.as_str().to_owned()), ("resolution", strategy.text())];
    let payload = audit::with_details(txn, payload, details)?;
    record(txn, tenant, "sync.conflict_resolved", row.item, payload)?;
    Ok(CommandOutput::Conflict(id))
}

/// Applies a strategy. Content that becomes a version or a file is taken out of `row`.
fn decide(
    txn: &mut Txn<'_>,
    row: &mut Conflict,
    strategy: ConflictStrategy,
    chain: &Chain,
    place: Option<ParentRef>,
) -> Result<Option<ItemView>, Abort> {
    let strategy = pick_winner(txn, row, strategy, chain)?;
    if row.content.is_some() {
        let (tenant, _) = txn.author()?;
        let holds = binding::holds_on_upload(txn, tenant, row)?;
        let view = decide_content(txn, row, strategy, chain, place)?;
        if let Some(view) = &view {
            binding::hold_upload(txn, (tenant, view.id), &holds)?;
        }
        return Ok(view);
    }
    let client_wins = strategy != ConflictStrategy::ServerWins;
    match (row.kind, row.name.clone()) {
        (ConflictKind::DeleteEdit, _)
            if strategy == ConflictStrategy::ClientWins && !chain.is_trashed() =>
        {
            trash::delete(txn, row.item)?;
        }
        (ConflictKind::Name | ConflictKind::Move, Some(name)) if client_wins => {
            let parent = chain.item().and_then(|item| item.parent);
            let here = ParentRef { share: chain.share_id, parent };
            // A rename never asks for the item's own name. So the client wanted a new folder, and
            // the item is the one that has its name.
            let key = |name: &Name| name.key(policy(chain));
            let is_new = row.kind == ConflictKind::Name && key(&row.item_name) == key(&name);
            if place.is_none() && is_new {
                return folder_beside(txn, row, here, &name).map(Some);
            }
            return rename_beside(txn, row, place.unwrap_or(here), &name).map(Some);
        }
        // Only the time or mode differs, so `KeepBoth` has no copy to make of a live file.
        (ConflictKind::Content | ConflictKind::EditDelete, _)
            if strategy == ConflictStrategy::ClientWins
                || strategy == ConflictStrategy::KeepBoth && chain.is_trashed() =>
        {
            untrash(txn, row.item, chain)?;
            return change::update(txn, row.item, Update::from(row.stated)).map(Some);
        }
        _ => {}
    }
    item::view(txn, row.item).map(Some)
}

fn rename_beside(
    txn: &mut Txn<'_>,
    row: &Conflict,
    place: ParentRef,
    name: &Name,
) -> Result<ItemView, Abort> {
    let (tenant, _) = txn.author()?;
    let chain = Chain::of(txn.reader(), tenant, row.item)?;
    let chain = chain.ok_or(Refusal::NotFound(noun(row.item)))?;
    if parent_of(&chain.parent()) == place.parent {
        let name = conflict_name(txn, row, &chain.parent(), name)?;
        let update = Update { name: Some(name.as_str()), ..Update::default() };
        return change::update(txn, row.item, update);
    }
    let folder = destination_of(txn, place)?;
    let name = conflict_name(txn, row, &folder, name)?;
    relocate::item(txn, row.item, place, Some(name.as_str()))
}

fn decide_content(
    txn: &mut Txn<'_>,
    row: &mut Conflict,
    strategy: ConflictStrategy,
    chain: &Chain,
    place: Option<ParentRef>,
) -> Result<Option<ItemView>, Abort> {
    let (tenant, _) = txn.author()?;
    let server_wins = strategy == ConflictStrategy::ServerWins;
    let needs_copy = match (row.item, chain.item()) {
        (ItemId::Folder(_), _) | (_, None) => true,
        // A trashed folder is not restored for one file.
        (_, Some(_)) if chain.parent().is_trashed() => !server_wins,
        _ => strategy == ConflictStrategy::KeepBoth && !chain.is_trashed(),
    };
    if needs_copy {
        let view = keep_both(txn, row, chain, place.unwrap_or_else(|| live_parent(chain)))?;
        if server_wins && chain.item().is_none() {
            // The file was purged, so the copy goes to the trash, where it stays recoverable.
            trash::delete(txn, view.id)?;
        }
        return Ok(Some(view));
    }
    authorize::require(txn, chain, Permission::Write)?;
    let version = take_content(txn, row, chain)?;
    if strategy == ConflictStrategy::ServerWins {
        insert_loser(txn, chain, version)?;
        return item::view(txn, row.item).map(Some);
    }
    let chain = untrash(txn, row.item, chain)?;
    let (id, item) = file_item(&chain)?;
    supersede(txn, tenant, id, item, version, ChangeKind::Updated)?;
    if txn.level()? >= feature::AUDIT_DETAILS {
        item::tree::record_change(txn, "file.updated", &chain, Vec::new())?;
    }
    item::view(txn, row.item).map(Some)
}

/// The nearest folder above the item that is not in the trash, or the root.
fn live_parent(chain: &Chain) -> ParentRef {
    let is_trashed = |(_, item): &(_, Item)| matches!(item.state, ItemState::Trashed(_));
    let above = chain.items.iter().rposition(is_trashed).map_or(1, |at| at + 1);
    let parent = chain.items.get(above).and_then(|(id, _)| folder_of(*id));
    ParentRef { share: chain.share_id, parent }
}

/// Restores an item that was itself trashed, so that it can be written.
fn untrash(txn: &mut Txn<'_>, item: ItemId, chain: &Chain) -> Result<Chain, Abort> {
    let mut chain = chain.clone();
    let is_itself = chain.item().is_some_and(|item| matches!(item.state, ItemState::Trashed(_)));
    // A trashed folder is not restored for one file.
    if is_itself && !chain.parent().is_trashed() {
        trash::restore_to_replace(txn, item)?;
        chain = permitted(txn, item, Permission::Write)?;
    }
    if chain.is_trashed() { Err(Refusal::Trashed.into()) } else { Ok(chain) }
}

/// Stores the client's content as a conflict copy.
fn keep_both(
    txn: &mut Txn<'_>,
    row: &mut Conflict,
    chain: &Chain,
    place: ParentRef,
) -> Result<ItemView, Abort> {
    let folder = destination_of(txn, place)?;
    let known = chain.item().map_or(&row.item_name, |item| &item.name);
    let name = conflict_name(txn, row, &folder, row.name.as_ref().unwrap_or(known))?;
    let version = take_content(txn, row, &folder)?;
    let (author, prepared) = (version.created_by, Prepared::from(version));
    let (tenant, _) = txn.author()?;
    let copy = create(txn, &folder, name, prepared)?;
    item::version::set_author(txn, (tenant, copy, 1), author)?;
    binding::hold_conflict_copy(txn, tenant, chain, copy)?;
    let file = ItemId::File(copy);
    // In a name conflict, the content does not come from the server's item.
    let like = if row.kind == ConflictKind::Name { AclOf::Sibling } else { AclOf::Original };
    permission::derive_acl(txn, file, chain, like)?;
    if like == AclOf::Sibling && txn.level()? >= feature::SAVES {
        successor::restrict_to(txn, file, Some(row.item), Age::New)?;
    }
    permission::grant_author(txn, file, row.user)?;
    item::view(txn, file)
}

/// Takes the content out of a conflict, to be put into the given item's share.
fn take_content(txn: &mut Txn<'_>, row: &mut Conflict, chain: &Chain) -> Result<Version, Abort> {
    let (tenant, user) = txn.author()?;
    let version = row.content.take();
    let version = version.ok_or(TableError::Invariant("a conflict has no content"))?;
    let delta = Delta { bytes: -signed(version.size), ..Delta::default() };
    quota::charge(txn, tenant, row.share, row.user, delta)?;
    if chain.share_id != row.share {
        content::add_ref(txn, tenant, chain.share_id, &version.content)?;
        content::release(txn, tenant, row.share, &version.content)?;
    }
    // As its author, the user who resolves the conflict could destroy the content.
    let author = if txn.level()? >= feature::SECOND_STAGE { row.user } else { user };
    Ok(Version { id: version.id, ..new_version(txn, author, version.into()) })
}

/// Replaces `LastWriterWins` with the strategy of the side that wins.
fn pick_winner(
    txn: &Txn<'_>,
    row: &Conflict,
    strategy: ConflictStrategy,
    chain: &Chain,
) -> Result<ConflictStrategy, Abort> {
    match strategy {
        ConflictStrategy::LastWriterWins => last_writer(txn, row, chain),
        strategy => Ok(strategy),
    }
}

/// Picks the side with the later client timestamp. The client wins if they are equal or missing.
fn last_writer(txn: &Txn<'_>, row: &Conflict, chain: &Chain) -> Result<ConflictStrategy, Abort> {
    let cap = |at: Timestamp, arrived: Timestamp| {
        if at > arrived.after(CLOCK_SKEW_MAX) { arrived } else { at }
    };
    // Level 1 capped both to the present, so a timestamp in the future won every later conflict.
    let (client_arrived, server_arrived) = match txn.level()? {
        ..feature::CONFLICT_ARRIVAL_TIMES => (txn.now, txn.now),
        _ => (row.created_at, version_created_at(txn, row.item, chain)?.unwrap_or(txn.now)),
    };
    let of_content = || row.content.as_ref().and_then(|version| version.client_modified_at);
    let client = row.stated.client_modified_at.or_else(of_content);
    let client = client.map(|at| cap(at, client_arrived));
    let server = match chain.item().map(|item| item.state) {
        Some(ItemState::Trashed(trashed)) => Some(trashed.at),
        _ => {
            let stated = file_of(chain).ok().and_then(|file| file.client_modified_at);
            stated.map(|at| cap(at, server_arrived))
        }
    };
    Ok(match (client, server) {
        (Some(client), Some(server)) if server > client => ConflictStrategy::ServerWins,
        _ => ConflictStrategy::ClientWins,
    })
}

fn version_created_at(
    txn: &Txn<'_>,
    item: ItemId,
    chain: &Chain,
) -> Result<Option<Timestamp>, Abort> {
    let (ItemId::File(id), Ok(file)) = (item, file_of(chain)) else { return Ok(None) };
    let version = table::get::<Versions>(txn.reader(), &(txn.author()?.0, id, file.version))?;
    Ok(version.map(|version| version.created_at))
}

fn conflict_name(
    txn: &Txn<'_>,
    row: &Conflict,
    folder: &Chain,
    name: &Name,
) -> Result<Name, Abort> {
    marked_name(txn, (row.device.as_ref(), row.user, row.created_at), folder, name)
}

/// `name (conflict of DEVICE 2026-11-23 14.05.09).ext`, with a count where that is taken too.
fn marked_name(
    txn: &Txn<'_>,
    (device, user, at): (Option<&DeviceId>, UserId, Timestamp),
    folder: &Chain,
    name: &Name,
) -> Result<Name, Abort> {
    let (tenant, _) = txn.author()?;
    let device = match device {
        Some(device) => {
            let known = table::get::<Devices>(txn.reader(), &(tenant, user, device.clone()))?;
            known.map_or_else(|| device.to_string(), |known| known.name)
        }
        None => {
            let row = table::get::<Users>(txn.reader(), &(tenant, user))?;
            let name = row.map_or_else(String::new, |user| user.display_name);
            // Guests see the names of files.
            let is_hidden = txn.level()? >= node_base::feature::HIDDEN_GUEST_ADDRESSES;
            if is_hidden { raft_meta::query::guest::without_address(name) } else { name }
        }
    };
    let device = portable_name(&device);
    let at = at.to_string().replace('T', " ").replace(':', ".");
    let at = at.split_at_checked(19).map_or(at.as_str(), |(at, _)| at);
    let free = first_free(txn.reader(), tenant, folder, |n| match n {
        0 => name.marked(&format!(" (conflict of {device} {at})")),
        n => name.marked(&format!(" (conflict of {device} {at} {})", n + 1)),
    })?;
    match Name::new(free.as_str(), policy(folder)) {
        Ok(name) => Ok(name),
        Err(error) => Err(Refusal::invalid("name", error).into()),
    }
}

/// Makes a device's name valid on every file system.
fn portable_name(device: &str) -> String {
    let fits = |c: &char| Name::new(&c.to_string(), NamePolicy::Portable).is_ok() || *c == ' ';
    let mut text = String::new();
    for character in device.chars().map(|c| if fits(&c) { c } else { '-' }) {
        if text.len() + character.len_utf8() > DEVICE_NAME_BYTES_MAX {
            break;
        }
        text.push(character);
    }
    text
}
