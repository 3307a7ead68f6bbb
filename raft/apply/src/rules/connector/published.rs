//! Remembers which items a connector's source (an external file server) may have had, and who could
//! read them there. Only an item that was open returns there without a decision.

use node_base::{TenantId, feature};
use raft_schema::table;
use raft_schema::table::connector::{ConnectorStates, ItemReaders, PublishedItems, SourceReaders};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::tables::TableError;

use super::{CONNECTORS_MAX, Key};
use crate::rules::Txn;

/// An item that was purged during the run gets no row.
pub(super) fn mark(txn: &mut Txn<'_>, (tenant, id): Key, item: ItemId) -> Result<(), TableError> {
    let key = (tenant, item);
    if txn.level()? < feature::CONNECTOR_REVIEWS || !table::has::<Items>(txn.reader(), &key)? {
        return Ok(());
    }
    let mut connectors = vec![id];
    for other in table::get::<PublishedItems>(txn.reader(), &key)?.unwrap_or_default() {
        if other != id && table::has::<ConnectorStates>(txn.reader(), &(tenant, other))? {
            connectors.push(other);
        }
    }
    table::put::<PublishedItems>(txn.tables, &key, &connectors)
}

/// An item that was purged during the run gets no row.
pub(super) fn note_readers(
    txn: &mut Txn<'_>,
    (tenant, id): Key,
    item: ItemId,
    readers: Option<SourceReaders>,
) -> Result<(), TableError> {
    let key = (tenant, item);
    if txn.level()? < feature::CONNECTOR_READERS || !table::has::<Items>(txn.reader(), &key)? {
        return Ok(());
    }
    let mut row = Vec::from_iter(readers.map(|readers| (id, readers)));
    for (other, readers) in table::get::<ItemReaders>(txn.reader(), &key)?.unwrap_or_default() {
        if other != id && table::has::<ConnectorStates>(txn.reader(), &(tenant, other))? {
            row.push((other, readers));
        }
    }
    if row.is_empty() {
        return table::delete::<ItemReaders>(txn.tables, &key);
    }
    table::put::<ItemReaders>(txn.tables, &key, &row)
}

/// A backup does not say where an item was published later, so every connector counts.
pub(crate) fn restore(txn: &mut Txn<'_>, tenant: TenantId, item: ItemId) -> Result<(), TableError> {
    let keys = table::some::<ConnectorStates>(txn.reader(), &(tenant,), CONNECTORS_MAX)?;
    if !keys.is_empty() && txn.level()? >= feature::CONNECTOR_REVIEWS {
        let connectors: Vec<_> = keys.into_iter().map(|(_, id)| id).collect();
        table::put::<PublishedItems>(txn.tables, &(tenant, item), &connectors)?;
    }
    Ok(())
}
