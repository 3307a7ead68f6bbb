//! Two changes that could not both be: what each strategy makes of them, and how one that was left
//! open is decided later.
//!
//! Whatever happens, the client's content ends in a version, in a file of its own, or stays in the
//! conflict.

use node_base::{
    ConflictId, DeviceId, Duration, Name, NamePolicy, Permission, Timestamp, UserId, VersionId,
};
use raft_meta::access;
use raft_meta::query::sync::left_behind;
use raft_schema::chain::{Chain, parent_of, policy};
use raft_schema::command::ParentRef;
use raft_schema::outcome::{Answer, Invalid, ItemView, Noun, Refusal, SyncStatus};
use raft_schema::table;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::conflict::{Conflict, ConflictKind, Conflicts, Resolved};
use raft_schema::table::device::Devices;
use raft_schema::table::history::HISTORY_LEVEL;
use raft_schema::table::item::{Item, ItemId, ItemState, Version, Versions, folder_of};
use raft_schema::table::people::Users;
use raft_schema::table::recovery::RECOVERY_LEVEL;
use raft_schema::table::share::ConflictStrategy;
use raft_schema::tables::TableError;

use super::apply::Batch;
use crate::rules::audit::{self, PayloadText};
use crate::rules::compliance::binding;
use crate::rules::item::commit::{
    self, Prepared, bytes, create, file_item, file_of, insert_below, new_version, supersede,
};
use crate::rules::item::place::{noun, permitted, record, target};
use crate::rules::item::trash::{self, first_free};
use crate::rules::item::{self, Update, change, relocate};
use crate::rules::permission::restrict::Age;
use crate::rules::permission::{self, Like};
use crate::rules::quota::{self, Delta};
use crate::rules::save::successor;
use crate::rules::{Step, Stop, attribute, authorize, content, history};

/// A client's timestamp that is further ahead than this counts as the time of its arrival.
const AHEAD_MAX: Duration = Duration::from_secs(5 * 60);
/// Bytes of a device's name in the name of a file.
const DEVICE_SHOWN: usize = 64;

/// What collided with what.
pub(super) struct Clash {
    pub(super) kind: ConflictKind,
    /// What the server has: the item that was edited or deleted, or whose name was wanted.
    pub(super) item: ItemId,
    pub(super) base: Option<VersionId>,
}

impl Clash {
    pub(super) fn of(kind: ConflictKind, item: ItemId) -> Self {
        Self { kind, item, base: None }
    }
}

/// What the client wanted.
pub(super) enum Wish {
    /// A folder under a name that is taken.
    Folder {
        place: ParentRef,
        name: Name,
    },
    /// A file under a name that is taken.
    File {
        place: ParentRef,
        name: Name,
        prepared: Prepared,
    },
    /// A content for the file.
    Content {
        prepared: Prepared,
    },
    /// Another place or name for the item, where the name is taken.
    ParentRef {
        place: ParentRef,
        name: Name,
    },
    Deletion,
    /// Another time or mode for the file.
    Statement,
}

/// Records a conflict and does what the strategy says.
pub(super) fn meet(
    step: &mut Step<'_>,
    batch: &Batch,
    clash: Clash,
    wish: Wish,
) -> Result<SyncStatus, Stop> {
    let (tenant, user) = step.who()?;
    let chain = Chain::of(step.reader(), tenant, clash.item)?;
    let chain = chain.ok_or(Refusal::NotFound(noun(clash.item)))?;
    let viewer = step.viewer()?;
    let is_hidden = viewer.mask(step.reader(), &chain)?.is_empty();
    let (name, prepared, place) = match wish {
        Wish::Folder { place, name } if is_hidden => {
            return beside_hidden(step, batch, (place, name), None);
        }
        Wish::File { place, name, prepared } if is_hidden => {
            return beside_hidden(step, batch, (place, name), Some(prepared));
        }
        Wish::Folder { place, name } => {
            return folder(step, batch, &clash, &chain, (place, name));
        }
        Wish::File { place, name, prepared } => (Some(name), Some(prepared), Some(place)),
        Wish::Content { prepared } => (None, Some(prepared), None),
        Wish::ParentRef { place, name } => (Some(name), None, Some(place)),
        Wish::Deletion | Wish::Statement => (None, None, None),
    };
    let (id, row) = commit::conflict(step, &chain, clash.kind, clash.base, prepared)?;
    let mut row = Conflict { name, stated: batch.stated, ..row };
    let mut view = None;
    if batch.strategy == ConflictStrategy::Manual {
        table::put::<Conflicts>(step.tables, &(tenant, id), &row)?;
    } else {
        view = decide(step, &mut row, batch.strategy, &chain, place)?;
        row.resolved = Some(Resolved { at: step.now, by: user, strategy: batch.strategy });
        table::put::<Conflicts>(step.tables, &(tenant, id), &row)?;
    }
    Ok(SyncStatus::Conflict { conflict: id, row: Box::new(row), view })
}

/// The name is that of something the caller may not know of. What the client made gets another one,
/// and the conflict is about that; where it would not, no more is told than that the name is taken.
fn beside_hidden(
    step: &mut Step<'_>,
    batch: &Batch,
    (place, wanted): (ParentRef, Name),
    prepared: Option<Prepared>,
) -> Result<SyncStatus, Stop> {
    if matches!(batch.strategy, ConflictStrategy::Manual | ConflictStrategy::ServerWins) {
        return Err(Refusal::NameConflict { item: None }.into());
    }
    let (tenant, user) = step.who()?;
    let above = target(step, place)?;
    let name = marked_name(step, (step.device, user, step.now), &above, &wanted)?;
    let made = match prepared {
        Some(prepared) => ItemId::File(create(step, &above, name, prepared)?),
        None => item::create::folder(step, place, name.as_str())?.id,
    };
    let chain = Chain::of(step.reader(), tenant, made)?;
    let chain = chain.ok_or(TableError::Invariant("an item that was made is not there"))?;
    let (conflict, row) = commit::conflict(step, &chain, ConflictKind::Name, None, None)?;
    let resolved = Some(Resolved { at: step.now, by: user, strategy: batch.strategy });
    let (name, stated) = (Some(wanted), batch.stated);
    let row = Conflict { name, stated, resolved, server_version: None, ..row };
    table::put::<Conflicts>(step.tables, &(tenant, conflict), &row)?;
    let view = Some(item::view(step, made)?);
    Ok(SyncStatus::Conflict { conflict, row: Box::new(row), view })
}

/// A folder whose name a file has: nothing of it can be lost, so that either it gets another name,
/// or it is not made.
fn folder(
    step: &mut Step<'_>,
    batch: &Batch,
    clash: &Clash,
    chain: &Chain,
    (place, name): (ParentRef, Name),
) -> Result<SyncStatus, Stop> {
    let (tenant, user) = step.who()?;
    let (id, row) = commit::conflict(step, chain, clash.kind, None, None)?;
    let mut row = Conflict { name: Some(name.clone()), ..row };
    let mut view = None;
    match batch.strategy {
        ConflictStrategy::Manual => {}
        ConflictStrategy::ServerWins => {
            row.resolved = Some(Resolved { at: step.now, by: user, strategy: batch.strategy });
        }
        ConflictStrategy::ClientWins
        | ConflictStrategy::LastWriterWins
        | ConflictStrategy::KeepBoth => {
            view = Some(folder_beside(step, &row, place, &name)?);
            row.resolved = Some(Resolved { at: step.now, by: user, strategy: batch.strategy });
        }
    }
    table::put::<Conflicts>(step.tables, &(tenant, id), &row)?;
    Ok(SyncStatus::Conflict { conflict: id, row: Box::new(row), view })
}

/// Makes the client's folder under a name that is free.
fn folder_beside(
    step: &mut Step<'_>,
    row: &Conflict,
    place: ParentRef,
    name: &Name,
) -> Result<ItemView, Stop> {
    let above = target(step, place)?;
    let name = conflict_name(step, row, &above, name)?;
    item::create::folder(step, place, name.as_str())
}

/// Decides an open conflict: for who may WRITE to what it is about, or, when that is gone for good,
/// to the share.
pub(super) fn resolve(
    step: &mut Step<'_>,
    id: ConflictId,
    strategy: ConflictStrategy,
) -> Result<Answer, Stop> {
    let (tenant, user) = step.who()?;
    let row = table::get::<Conflicts>(step.reader(), &(tenant, id))?;
    let mut row = row.ok_or(Refusal::NotFound(Noun::Conflict))?;
    let chain = match Chain::of(step.reader(), tenant, row.item)? {
        Some(chain) => Some(chain),
        None => {
            let viewer = step.viewer()?;
            left_behind(step.reader(), &viewer, &row)?
        }
    };
    let chain = chain.ok_or(Refusal::NotFound(Noun::Conflict))?;
    if step.level()? >= HISTORY_LEVEL {
        let start = access::history::start(step.reader(), &step.viewer()?, &chain)?;
        if !start.shows(row.created_at, Some(row.user)) {
            return Err(Refusal::NotFound(Noun::Conflict).into());
        }
    }
    match authorize::require(step, &chain, Permission::Write) {
        Err(Stop::Refused(Refusal::NotFound(_))) => {
            return Err(Refusal::NotFound(Noun::Conflict).into());
        }
        checked => checked?,
    }
    authorize::require_row::<Conflicts>(step, &row)?;
    // What was compared is the conflict; its item has a tag of its own.
    step.if_revision = None;
    match row.resolved {
        Some(resolved) if resolved.strategy == strategy => return Ok(Answer::Conflict(id)),
        Some(_) => return Err(Refusal::AlreadyExists.into()),
        None if strategy == ConflictStrategy::Manual => {
            let rule = Invalid::Rule(
                "must be SERVER_WINS, CLIENT_WINS, LAST_WRITER_WINS or KEEP_BOTH".to_owned(),
            );
            return Err(Refusal::invalid("resolution", rule).into());
        }
        None => {}
    }
    let (winner, had_content) = (pick_winner(step, &row, strategy, &chain)?, row.content.is_some());
    let view = decide(step, &mut row, winner, &chain, None)?;
    let current = view.filter(|it| winner != ConflictStrategy::ServerWins || it.id != row.item);
    if had_content && current.is_none() {
        // The losing version counts as replaced just now, but may be older than a guest's access.
        history::hide_past_if_shared_since(step, tenant, row.item, row.created_at)?;
    }
    attribute::take_from_conflict(step, (id, row.item), current)?;
    row.resolved = Some(Resolved { at: step.now, by: user, strategy });
    table::put::<Conflicts>(step.tables, &(tenant, id), &row)?;
    let payload = vec![("conflict", id.to_string())];
    let details = [("name", row.item_name.as_str().to_owned()), ("resolution", strategy.text())];
    let payload = audit::with_details(step, payload, details)?;
    record(step, tenant, "sync.conflict_resolved", row.item, payload)?;
    Ok(Answer::Conflict(id))
}

/// Does what a strategy says. Content that is put somewhere else leaves the conflict.
fn decide(
    step: &mut Step<'_>,
    row: &mut Conflict,
    strategy: ConflictStrategy,
    chain: &Chain,
    place: Option<ParentRef>,
) -> Result<Option<ItemView>, Stop> {
    let strategy = pick_winner(step, row, strategy, chain)?;
    if row.content.is_some() {
        return decide_content(step, row, strategy, chain, place);
    }
    let client_wins = strategy != ConflictStrategy::ServerWins;
    match (row.kind, row.name.clone()) {
        (ConflictKind::DeleteEdit, _)
            if strategy == ConflictStrategy::ClientWins && !chain.is_trashed() =>
        {
            trash::delete(step, row.item)?;
        }
        (ConflictKind::Name | ConflictKind::Move, Some(name)) if client_wins => {
            let parent = chain.item().and_then(|item| item.parent);
            let here = ParentRef { share: chain.share_id, parent };
            // Who wanted another name for an item did not want the one it had: this was the wish
            // for a new folder, left open, and the item is what has the name.
            let key = |name: &Name| name.key(policy(chain));
            let is_new = row.kind == ConflictKind::Name && key(&row.item_name) == key(&name);
            if place.is_none() && is_new {
                return folder_beside(step, row, here, &name).map(Some);
            }
            return rename_beside(step, row, place.unwrap_or(here), &name).map(Some);
        }
        // Of a file that is there, nothing of the client's could be kept beside it.
        (ConflictKind::Content | ConflictKind::EditDelete, _)
            if strategy == ConflictStrategy::ClientWins
                || strategy == ConflictStrategy::KeepBoth && chain.is_trashed() =>
        {
            out_of_trash(step, row.item, chain)?;
            return change::update(step, row.item, Update::from(row.stated)).map(Some);
        }
        _ => {}
    }
    item::view(step, row.item).map(Some)
}

/// Gives the item the place that the client wanted, under a name that is free.
fn rename_beside(
    step: &mut Step<'_>,
    row: &Conflict,
    place: ParentRef,
    name: &Name,
) -> Result<ItemView, Stop> {
    let (tenant, _) = step.who()?;
    let chain = Chain::of(step.reader(), tenant, row.item)?;
    let chain = chain.ok_or(Refusal::NotFound(noun(row.item)))?;
    if parent_of(&chain.parent()) == place.parent {
        let name = conflict_name(step, row, &chain.parent(), name)?;
        let update = Update { name: Some(name.as_str()), ..Update::default() };
        return change::update(step, row.item, update);
    }
    let folder = target(step, place)?;
    let name = conflict_name(step, row, &folder, name)?;
    relocate::item(step, row.item, place, Some(name.as_str()))
}

fn decide_content(
    step: &mut Step<'_>,
    row: &mut Conflict,
    strategy: ConflictStrategy,
    chain: &Chain,
    place: Option<ParentRef>,
) -> Result<Option<ItemView>, Stop> {
    let (tenant, _) = step.who()?;
    let server_wins = strategy == ConflictStrategy::ServerWins;
    let is_beside = match (row.item, chain.item()) {
        (ItemId::Folder(_), _) | (_, None) => true,
        // Of a folder that was deleted nothing comes back for one file in it.
        (_, Some(_)) if chain.parent().is_trashed() => !server_wins,
        _ => strategy == ConflictStrategy::KeepBoth && !chain.is_trashed(),
    };
    if is_beside {
        let view = keep_both(step, row, chain, place.unwrap_or_else(|| nearest(chain)))?;
        if server_wins && chain.item().is_none() {
            // It goes the way of its file, and can be had back for as long as the trash is kept.
            trash::delete(step, view.id)?;
        }
        return Ok(Some(view));
    }
    authorize::require(step, chain, Permission::Write)?;
    let version = take_content(step, row, chain)?;
    if strategy == ConflictStrategy::ServerWins {
        insert_below(step, chain, version)?;
        return item::view(step, row.item).map(Some);
    }
    let chain = out_of_trash(step, row.item, chain)?;
    let (id, item) = file_item(&chain)?;
    supersede(step, tenant, id, item, version, ChangeKind::Updated)?;
    if step.level()? >= 3 {
        item::place::record_change(step, "file.updated", &chain, Vec::new())?;
    }
    item::view(step, row.item).map(Some)
}

/// The nearest folder above the item that is not in the trash, or the root.
fn nearest(chain: &Chain) -> ParentRef {
    let is_trashed = |(_, item): &(_, Item)| matches!(item.state, ItemState::Trashed(_));
    let above = chain.items.iter().rposition(is_trashed).map_or(1, |at| at + 1);
    let parent = chain.items.get(above).and_then(|(id, _)| folder_of(*id));
    ParentRef { share: chain.share_id, parent }
}

/// The item where it can be written to: taken out of the trash, when it was itself put there.
fn out_of_trash(step: &mut Step<'_>, item: ItemId, chain: &Chain) -> Result<Chain, Stop> {
    let mut chain = chain.clone();
    let is_itself = chain.item().is_some_and(|item| matches!(item.state, ItemState::Trashed(_)));
    // Of a folder that was deleted nothing comes back for one file in it.
    if is_itself && !chain.parent().is_trashed() {
        trash::restore_to_replace(step, item)?;
        chain = permitted(step, item, Permission::Write)?;
    }
    if chain.is_trashed() { Err(Refusal::Trashed.into()) } else { Ok(chain) }
}

/// The client's content becomes a file beside the server's.
fn keep_both(
    step: &mut Step<'_>,
    row: &mut Conflict,
    chain: &Chain,
    place: ParentRef,
) -> Result<ItemView, Stop> {
    let folder = target(step, place)?;
    let known = chain.item().map_or(&row.item_name, |item| &item.name);
    let name = conflict_name(step, row, &folder, row.name.as_ref().unwrap_or(known))?;
    let version = take_content(step, row, &folder)?;
    let prepared = Prepared {
        content: version.content,
        size: version.size,
        checksum: version.checksum,
        mime_type: Some(version.mime_type),
        client_modified_at: version.client_modified_at,
        executable: version.executable,
    };
    let (tenant, _) = step.who()?;
    let copy = create(step, &folder, name, prepared)?;
    item::version::set_author(step, (tenant, copy, 1), version.created_by)?;
    binding::hold_conflict_copy(step, tenant, chain, copy)?;
    let file = ItemId::File(copy);
    // Where a name was the matter, the item is another's, and this was to lie beside it.
    let like = if row.kind == ConflictKind::Name { Like::Beside } else { Like::Itself };
    permission::liken(step, file, chain, like)?;
    if like == Like::Beside && step.level()? >= 3 {
        successor::succeed(step, file, Some(row.item), Age::New)?;
    }
    permission::let_in(step, file, row.user)?;
    item::view(step, file)
}

/// Takes the content out of a conflict, to be put into the share of the chain.
fn take_content(step: &mut Step<'_>, row: &mut Conflict, chain: &Chain) -> Result<Version, Stop> {
    let (tenant, user) = step.who()?;
    let version = row.content.take();
    let version = version.ok_or(TableError::Invariant("a conflict has no content"))?;
    let delta = Delta { bytes: -bytes(version.size), ..Delta::default() };
    quota::charge(step, tenant, row.share, row.user, delta)?;
    if chain.share_id != row.share {
        content::hold(step, tenant, chain.share_id, &version.content)?;
        content::release(step, tenant, row.share, &version.content)?;
    }
    let prepared = Prepared {
        content: version.content,
        size: version.size,
        checksum: version.checksum,
        mime_type: Some(version.mime_type),
        client_modified_at: version.client_modified_at,
        executable: version.executable,
    };
    // As its author, the user who resolves the conflict could destroy the content.
    let author = if step.level()? >= RECOVERY_LEVEL { row.user } else { user };
    Ok(Version { id: version.id, ..new_version(step, author, prepared) })
}

/// Replaces `LastWriterWins` with the strategy of the side that wins.
fn pick_winner(
    step: &Step<'_>,
    row: &Conflict,
    strategy: ConflictStrategy,
    chain: &Chain,
) -> Result<ConflictStrategy, Stop> {
    match strategy {
        ConflictStrategy::LastWriterWins => last_writer(step, row, chain),
        strategy => Ok(strategy),
    }
}

/// Picks the side with the later client timestamp. The client wins if they are equal or missing.
fn last_writer(step: &Step<'_>, row: &Conflict, chain: &Chain) -> Result<ConflictStrategy, Stop> {
    let cap = |at: Timestamp, arrived: Timestamp| {
        if at > arrived.after(AHEAD_MAX) { arrived } else { at }
    };
    // Level 1 capped both to the present, so a timestamp in the future won every later conflict.
    let (client_arrived, server_arrived) = match step.level()? {
        ..2 => (step.now, step.now),
        _ => (row.created_at, version_created_at(step, row.item, chain)?.unwrap_or(step.now)),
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

/// Returns when the current version of a file was written.
fn version_created_at(
    step: &Step<'_>,
    item: ItemId,
    chain: &Chain,
) -> Result<Option<Timestamp>, Stop> {
    let (ItemId::File(id), Ok(file)) = (item, file_of(chain)) else { return Ok(None) };
    let version = table::get::<Versions>(step.reader(), &(step.who()?.0, id, file.version))?;
    Ok(version.map(|version| version.created_at))
}

fn conflict_name(
    step: &Step<'_>,
    row: &Conflict,
    folder: &Chain,
    name: &Name,
) -> Result<Name, Stop> {
    marked_name(step, (row.device.as_ref(), row.user, row.created_at), folder, name)
}

/// `name (conflict of DEVICE 2026-11-23 14.05.09).ext`, with a count where that is taken too.
fn marked_name(
    step: &Step<'_>,
    (device, user, at): (Option<&DeviceId>, UserId, Timestamp),
    folder: &Chain,
    name: &Name,
) -> Result<Name, Stop> {
    let (tenant, _) = step.who()?;
    let device = match device {
        Some(device) => {
            let known = table::get::<Devices>(step.reader(), &(tenant, user, device.clone()))?;
            known.map_or_else(|| device.to_string(), |known| known.name)
        }
        None => table::get::<Users>(step.reader(), &(tenant, user))?
            .map_or_else(String::new, |user| user.display_name),
    };
    let device = shown(&device);
    let at = at.to_string().replace('T', " ").replace(':', ".");
    let at = at.split_at_checked(19).map_or(at.as_str(), |(at, _)| at);
    let free = first_free(step.reader(), tenant, folder, |n| match n {
        0 => name.marked(&format!(" (conflict of {device} {at})")),
        n => name.marked(&format!(" (conflict of {device} {at} {})", n + 1)),
    })?;
    match Name::new(free.as_str(), policy(folder)) {
        Ok(name) => Ok(name),
        Err(error) => Err(Refusal::invalid("name", error).into()),
    }
}

/// A device's name as far as every file system takes it.
fn shown(device: &str) -> String {
    let fits = |c: &char| Name::new(&c.to_string(), NamePolicy::Portable).is_ok() || *c == ' ';
    let mut text = String::new();
    for character in device.chars().map(|c| if fits(&c) { c } else { '-' }) {
        if text.len() + character.len_utf8() > DEVICE_SHOWN {
            break;
        }
        text.push(character);
    }
    text
}
