//! Lists *departures*: items that vanished from their name at a connector's source, and may return
//! because a program was saving them. A connector syncs a folder with its *source*, an SMB share or
//! a SharePoint library.

use node_base::{ConnectorId, Duration, TenantId, Timestamp, UserId};
use raft_schema::chain::Chain;
use raft_schema::table::connector::ConnectorState;
use raft_schema::table::item::{ItemId, ItemState, Trashed};
use raft_schema::table::save::{Departure, Departures};
use raft_schema::table::{self};
use raft_schema::tables::{Reader, TableError};

/// How long a run may take to see the end of a save. It covers a connector that runs weekly.
const SIGN_KEPT: Duration = Duration::from_secs(8 * 24 * 3_600);

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DepartedItems {
    /// The latest timestamp in any applied command.
    pub now: Timestamp,
    /// Still in the trash, where the connector put them.
    pub deleted: Vec<(ItemId, Departure)>,
    /// Renamed to a backup.
    pub set_aside: Vec<(ItemId, Departure)>,
    /// Expired, purged, or restored by a user.
    pub outdated: Vec<ItemId>,
}

/// Returns `None` below feature level (cluster-wide protocol version) 3, which keeps no departures.
pub fn read(
    tables: &dyn Reader,
    (tenant, connector): (TenantId, ConnectorId),
    state: &ConnectorState,
) -> Result<DepartedItems, TableError> {
    let now = super::log_time(tables)?;
    let (mut deleted, mut set_aside, mut outdated) = (Vec::new(), Vec::new(), Vec::new());
    for ((.., id), mut row) in
        table::all::<Departures>(tables, &(tenant, connector, state.generation))?
    {
        row.sign = row.sign.filter(|_| now.since(row.at) < SIGN_KEPT);
        match Chain::of(tables, tenant, id)? {
            Some(chain) if deletion_of(&chain, &row, state.account).is_some() => {
                deleted.push((id, row));
            }
            Some(chain) if !chain.is_trashed() && row.sign.is_some() => set_aside.push((id, row)),
            _ => outdated.push(id),
        }
    }
    Ok(DepartedItems { now, deleted, set_aside, outdated })
}

/// Returns the deletion that keeps an item in the trash, if it is the one that `departure` records.
pub fn deletion_of(chain: &Chain, departure: &Departure, by: UserId) -> Option<Trashed> {
    let deletion = Trashed { at: departure.at, by };
    let (_, nearest) = chain.items.iter().find(|(_, item)| item.state != ItemState::Live)?;
    (nearest.state == ItemState::Trashed(deletion)).then_some(deletion)
}
