//! Consistency check of the queue of virus scans against its index by subject.

use std::ops::ControlFlow;

use node_base::TenantId;
use raft_schema::table;
use raft_schema::table::antivirus::{QueuedScans, ScanQueue};
use raft_schema::tables::{Reader, TableError};

use super::ledger::{Ledger, Subject};

pub(super) fn queue(
    tables: &dyn Reader,
    tenant: TenantId,
    ledger: &mut Ledger,
) -> Result<(), TableError> {
    table::scan::<ScanQueue>(tables, &(), &mut |(lane, index, owner, subject), _| {
        if owner == tenant {
            ledger.stored(Subject::QueuedScan(lane, index, subject), 1);
        }
        ControlFlow::Continue(())
    })?;
    table::scan::<QueuedScans>(tables, &(tenant,), &mut |(_, subject), entry| {
        let lane = entry.priority.lane(entry.size);
        ledger.counted(Subject::QueuedScan(lane, entry.index, subject), 1);
        ControlFlow::Continue(())
    })
}
