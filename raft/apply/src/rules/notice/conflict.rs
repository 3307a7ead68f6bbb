//! Notifies both authors of a conflict. One sync can raise thousands, so the notices are few, and
//! the last one says that there are more.

use node_base::{ConflictId, TenantId, UserId, feature};
use raft_meta::query::comment::audience::is_reader;
use raft_meta::query::notice::inbox;
use raft_schema::caller::Caller;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::conflict::Conflict;
use raft_schema::table::item::{Body, ItemId, ItemState, Versions};
use raft_schema::table::notice::{DIRECT, NoticeKind, Notices};
use raft_schema::table::people::Principal;
use raft_schema::tables::TableError;

use super::{HOUR, send_from_system};
use crate::rules::{Abort, Txn};

/// Notices of conflicts that one user gets within an hour.
pub(super) const HOURLY_CONFLICTS_MAX: usize = 5;

/// Notifies the sender of a new conflict, and the author of the server's side. `chain` is its item,
/// or the root of the share that keeps the edit of an item that is gone.
pub(crate) fn notify_authors(
    txn: &mut Txn<'_>,
    chain: &Chain,
    (id, row): (ConflictId, &Conflict),
) -> Result<(), Abort> {
    let is_importing = matches!(txn.caller, Caller::User(caller) if caller.is_importing);
    if is_importing || txn.level()? < feature::CONFLICT_NOTICES {
        return Ok(());
    }
    let (tenant, _) = txn.author()?;
    let colleague = server_author(txn, tenant, chain)?.unwrap_or(row.user);
    let mut recipients = vec![(row.user, colleague)];
    if colleague != row.user {
        recipients.push((colleague, row.user));
    }
    for (user, other) in recipients {
        if is_reader(txn.reader(), txn.now, (tenant, user), chain)? {
            notify(txn, (tenant, user), Target::Item(row.item), (id, other))?;
        }
    }
    Ok(())
}

/// Returns who deleted the item, or else who wrote its content.
fn server_author(
    txn: &Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
) -> Result<Option<UserId>, TableError> {
    for (_, item) in &chain.items {
        if let ItemState::Trashed(trashed) = item.state {
            return Ok(Some(trashed.by));
        }
    }
    let Some((id, item)) = chain.items.first() else { return Ok(None) };
    let (ItemId::File(id), Body::File(file)) = (*id, &item.body) else {
        return Ok(Some(item.modified_by));
    };
    let version = table::get::<Versions>(txn.reader(), &(tenant, id, file.version))?;
    Ok(version.map(|version| version.created_by))
}

fn notify(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    target: Target,
    (conflict, other): (ConflictId, UserId),
) -> Result<(), TableError> {
    let mut recent = table::all::<Notices>(txn.reader(), &(tenant, Principal::User(user), DIRECT))?;
    recent.retain(|(_, notice)| {
        matches!(notice.kind, NoticeKind::Conflict { .. }) && txn.now.since(notice.at) < HOUR
    });
    let state = inbox(txn.reader(), (tenant, user))?;
    // A client that loses a race sends its edit again, and so does an editor with newer text.
    let unread = recent.iter().position(|(key, it)| it.target == target && !state.is_read(key.3));
    if let Some((key, mut notice)) = unread.map(|at| recent.swap_remove(at)) {
        let has_more = matches!(notice.kind, NoticeKind::Conflict { has_more: true, .. });
        notice.kind = NoticeKind::Conflict { conflict, other, has_more };
        return table::put::<Notices>(txn.tables, &key, &notice);
    }
    if recent.len() < HOURLY_CONFLICTS_MAX {
        let kind = NoticeKind::Conflict { conflict, other, has_more: false };
        return send_from_system(txn, (tenant, user), target, kind);
    }
    if let Some((key, mut notice)) = recent.pop()
        && let NoticeKind::Conflict { has_more, .. } = &mut notice.kind
        && !*has_more
    {
        *has_more = true;
        table::put::<Notices>(txn.tables, &key, &notice)?;
    }
    Ok(())
}
