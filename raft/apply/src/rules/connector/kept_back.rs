//! Lists the items that a connector keeps back from its source (an external file server), notifies
//! their authors, and records which of them an administrator has released.

use node_base::plant::{self, Bug};
use node_base::{ConnectorId, UserId};
use raft_meta::access::id_text;
use raft_meta::query::connector::kept_back;
use raft_schema::command::connector::{CHANGES_MAX, RunLease};
use raft_schema::outcome::{Invalid, Refusal};
use raft_schema::table::acl::Target;
use raft_schema::table::connector::{ConnectorStates, KeptBack, KeptBackItems, KeptBackReason};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::notice::{KEPT_BACK_ITEMS_MAX, NoticeKind};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::{Key, administered, record, runs};
use crate::rules::{Abort, Txn, notice};

fn check_count(items: &[ItemId]) -> Result<(), Abort> {
    if items.len() > CHANGES_MAX {
        return Err(Refusal::invalid("ids", Invalid::TooMany { max: CHANGES_MAX as u64 }).into());
    }
    Ok(())
}

/// An item that was purged during the run gets no row.
fn store(
    txn: &mut Txn<'_>,
    (tenant, id): Key,
    item: ItemId,
    own: Option<KeptBack>,
) -> Result<(), TableError> {
    let key = (tenant, item);
    let mut rows = Vec::from_iter(own.map(|row| (id, row)));
    for (other, row) in table::get::<KeptBackItems>(txn.reader(), &key)?.unwrap_or_default() {
        if other != id && table::has::<ConnectorStates>(txn.reader(), &(tenant, other))? {
            rows.push((other, row));
        }
    }
    if rows.is_empty() || !table::has::<Items>(txn.reader(), &key)? {
        return table::delete::<KeptBackItems>(txn.tables, &key);
    }
    table::put::<KeptBackItems>(txn.tables, &key, &rows)
}

pub(super) fn report(
    txn: &mut Txn<'_>,
    lease: RunLease,
    items: &[ItemId],
    reason: Option<KeptBackReason>,
    author: Option<UserId>,
) -> Result<(), Abort> {
    let (_, state, _) = runs::held(txn, lease)?;
    check_count(items)?;
    let generation = state.generation;
    for &item in items {
        let row = reason.map(|reason| KeptBack { generation, reason, released_in: None });
        store(txn, (lease.tenant, lease.connector), item, row)?;
    }
    if let (Some(reason), Some(author), Some(&first)) = (reason, author, items.first()) {
        let kind = NoticeKind::KeptBack {
            connector: lease.connector,
            reason,
            items: items.iter().copied().take(KEPT_BACK_ITEMS_MAX).collect(),
            has_more: items.len() > KEPT_BACK_ITEMS_MAX,
        };
        notice::send_from_system(txn, (lease.tenant, author), Target::Item(first), kind)?;
    }
    Ok(())
}

/// Releases all of the items, or none.
pub(super) fn release(txn: &mut Txn<'_>, id: ConnectorId, items: &[ItemId]) -> Result<(), Abort> {
    let (key, connector, state) = administered(txn, id)?;
    check_count(items)?;
    for &item in items {
        let item_id = id_text(Target::Item(item));
        let view = kept_back::view(txn.reader(), key, connector.share, item)?;
        let Some((view, row)) = view.zip(table::get::<Items>(txn.reader(), &(key.0, item))?) else {
            let rule = format!("{item_id} is not kept back by this connector");
            return Err(field::rule("ids", &rule).into());
        };
        if !view.reason.is_releasable() {
            let rule = format!("'{}' cannot be released; the list gives its remedy", view.path);
            return Err(field::rule("ids", &rule).into());
        }
        if !view.is_released && !plant::on(Bug::ForgetRelease) {
            let (generation, released_in) = (state.generation, Some(row.parent));
            store(txn, key, item, Some(KeptBack { generation, reason: view.reason, released_in }))?;
            let payload = vec![("item_id", item_id), ("path", view.path)];
            record(txn, key, "connector.item_released", payload)?;
        }
    }
    Ok(())
}
