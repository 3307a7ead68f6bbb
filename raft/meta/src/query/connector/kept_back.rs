//! Reads the items that a connector keeps back from its *source*, an SMB share or a SharePoint
//! library, because they could gain readers there.

use std::collections::BTreeMap;

use node_base::{ConnectorId, ShareId, TenantId, UserId};
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::acl::Target;
use raft_schema::table::change::{ChangeKind, Changes};
use raft_schema::table::connector::{ConnectorStates, KeptBack, KeptBackItems, KeptBackReason};
use raft_schema::table::item::ItemId;
use raft_schema::tables::{Reader, TableError};

use super::ConnectorView;

/// How many of a share's latest changes are searched for the authors of items.
const CHANGES_MAX: usize = 20_000;

type Key = (TenantId, ConnectorId);

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptBackView {
    pub item: ItemId,
    /// From the root of the share.
    pub path: String,
    pub reason: KeptBackReason,
    pub is_released: bool,
}

/// Returns an item's row, unless it is from the connector's earlier source or target.
pub fn find(tables: &dyn Reader, key: Key, item: ItemId) -> Result<Option<KeptBack>, TableError> {
    let Some(rows) = table::get::<KeptBackItems>(tables, &(key.0, item))? else { return Ok(None) };
    let Some(state) = table::get::<ConnectorStates>(tables, &key)? else { return Ok(None) };
    let own = rows.into_iter().find(|(id, _)| *id == key.1).map(|(_, row)| row);
    Ok(own.filter(|row| row.generation == state.generation))
}

/// Returns all rows of a connector, including outdated ones.
pub fn rows(tables: &dyn Reader, key: Key) -> Result<BTreeMap<ItemId, KeptBack>, TableError> {
    let mut own = BTreeMap::new();
    for ((_, item), rows) in table::all::<KeptBackItems>(tables, &(key.0,))? {
        own.extend(rows.into_iter().filter(|(id, _)| *id == key.1).map(|(_, row)| (item, row)));
    }
    Ok(own)
}

/// Returns an item as it is now, if it is kept back and still in the connector's share.
pub fn view(
    tables: &dyn Reader,
    key: Key,
    share: ShareId,
    item: ItemId,
) -> Result<Option<KeptBackView>, TableError> {
    let Some(row) = find(tables, key, item)? else { return Ok(None) };
    let chain = Chain::of(tables, key.0, item)?;
    let Some(chain) = chain.filter(|chain| chain.share_id == share && !chain.is_trashed()) else {
        return Ok(None);
    };
    let names: Vec<_> = chain.items.iter().rev().map(|(_, item)| item.name.as_str()).collect();
    let is_released = chain.item().is_some_and(|item| row.released_in == Some(item.parent));
    let path = format!("/{}", names.join("/"));
    Ok(Some(KeptBackView { item, path, reason: row.reason, is_released }))
}

/// Returns what a connector keeps back, ordered by path.
pub fn list(
    tables: &dyn Reader,
    connector: &ConnectorView,
) -> Result<Vec<KeptBackView>, TableError> {
    let key = (connector.tenant, connector.id);
    let mut views = Vec::new();
    for item in rows(tables, key)?.into_keys() {
        views.extend(view(tables, key, connector.row.share, item)?);
    }
    views.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(views)
}

/// Returns the user who last wrote each item or put it in its place, alone or with its folder. An
/// item that only the connector has written has no author.
pub fn authors(
    tables: &dyn Reader,
    connector: &ConnectorView,
    items: &[ItemId],
) -> Result<BTreeMap<ItemId, UserId>, TableError> {
    let (tenant, account) = (connector.tenant, connector.state.account);
    let prefix = (tenant, connector.row.share);
    // By item, with the number of the change.
    let (mut written, mut placed) = (BTreeMap::new(), BTreeMap::new());
    for (key, change) in table::range::read::<Changes>(tables, &prefix, None, true, CHANGES_MAX)? {
        let (Target::Item(item), Some(user)) = (change.target, change.by) else { continue };
        let changes = match change.kind {
            _ if user == account => continue,
            ChangeKind::Restored | ChangeKind::Moved => &mut placed,
            ChangeKind::Created | ChangeKind::Updated | ChangeKind::Renamed => &mut written,
            ChangeKind::Deleted | ChangeKind::Permissions | ChangeKind::Attributes => continue,
        };
        changes.entry(item).or_insert((key.2, user));
    }
    let mut authors = BTreeMap::new();
    for &item in items {
        let Some(chain) = Chain::of(tables, tenant, item)? else { continue };
        let arrivals = chain.items.iter().filter_map(|(id, _)| placed.get(id));
        let latest = arrivals.chain(written.get(&item)).max().map(|(_, user)| *user);
        let author = latest.or(chain.item().map(|row| row.modified_by));
        authors.extend(author.filter(|user| *user != account).map(|user| (item, user)));
    }
    Ok(authors)
}
