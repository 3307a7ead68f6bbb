//! Consistency check of *retained* items, which users have purged but a share's admins can still
//! restore: their index by age, and the bytes that are exempt from quotas.

use node_base::TenantId;
use raft_schema::chain::Chain;
use raft_schema::table;
use raft_schema::table::item::{ItemState, Items};
use raft_schema::table::range::RowCursor;
use raft_schema::table::second_stage::{ExemptItems, RetainedByAge, RetainedItems, UsedAllowances};
use raft_schema::tables::{Reader, TableError};

use super::ledger::{Ledger, Subject};

pub(super) fn rows(
    tables: &dyn Reader,
    tenant: TenantId,
    ledger: &mut Ledger,
) -> Result<(), TableError> {
    for (key, row) in table::all::<RetainedItems>(tables, &(tenant,))? {
        let item = table::get::<Items>(tables, &key)?;
        if let Some(item) = item.filter(|item| item.state == ItemState::Purging) {
            ledger.counted(Subject::Retained(item.share, row.removal.at, key.1), 1);
        }
    }
    for (_, share, at, id) in table::some::<RetainedByAge>(tables, &(tenant,), usize::MAX)? {
        ledger.stored(Subject::Retained(share, at, id), 1);
    }
    let mut exempt = RowCursor::<ExemptItems>::new(&(tenant,));
    while let Some(((_, id), row)) = exempt.next(tables)? {
        ledger.counted(Subject::UsedAllowance(row.user), row.bytes);
        if Chain::of(tables, tenant, id)?.is_some() {
            ledger.stored(Subject::Exemption(id), 1);
        }
    }
    for ((_, user), bytes) in table::all::<UsedAllowances>(tables, &(tenant,))? {
        ledger.stored(Subject::UsedAllowance(user), bytes);
    }
    Ok(())
}
