//! Remembers which items a connector's source (an external file server) may have had. The source
//! may have restricted such an item, so it does not return there without a decision.

use node_base::{TenantId, feature};
use raft_schema::table;
use raft_schema::table::connector::{ConnectorStates, PublishedItems};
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

/// A backup does not say where an item was published later, so every connector counts.
pub(crate) fn restore(txn: &mut Txn<'_>, tenant: TenantId, item: ItemId) -> Result<(), TableError> {
    let keys = table::some::<ConnectorStates>(txn.reader(), &(tenant,), CONNECTORS_MAX)?;
    if !keys.is_empty() && txn.level()? >= feature::CONNECTOR_REVIEWS {
        let connectors: Vec<_> = keys.into_iter().map(|(_, id)| id).collect();
        table::put::<PublishedItems>(txn.tables, &(tenant, item), &connectors)?;
    }
    Ok(())
}
