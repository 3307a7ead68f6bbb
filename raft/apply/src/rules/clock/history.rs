//! Corrects future timestamps after an operator resets a cluster clock that ran ahead, in tables
//! such as the start times of guests' access and the removal times of recoverable items.

use node_base::TenantId;
use raft_schema::table;
use raft_schema::table::attribute::KeptAttributes;
use raft_schema::table::history::{AccessStarts, GuestGroupChanges, HistoryBarriers};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::second_stage::{
    AssistantEdits, RemovalCause, RetainedByAge, RetainedItems, Retention, TokenEdits,
};
use raft_schema::table::webhook::Deferrals;

use super::correction::{Correction, Pass};
use crate::rules::{Abort, Txn};

/// They run after the correction of file versions, so that a version is never dated after an access
/// start that it preceded.
pub(super) const PASSES: &[Pass] = &[
    |scan| {
        scan.edit::<AccessStarts>(|fix, row| {
            fix.clamp(&mut row.at) | fix.clamp_some(&mut row.history_included_at)
        })
    },
    |scan| scan.edit::<HistoryBarriers>(Correction::clamp),
    |scan| scan.edit::<GuestGroupChanges>(Correction::clamp),
    |scan| scan.edit::<TokenEdits>(Correction::clamp),
    |scan| scan.edit::<AssistantEdits>(Correction::clamp),
    |scan| scan.visit::<RetainedItems>(correct_retention),
    |scan| scan.edit::<KeptAttributes>(|fix, row| fix.clamp(&mut row.replaced_at)),
    |scan| scan.edit::<Deferrals>(|fix, row| fix.clamp_some(&mut row.failed_at)),
];

fn correct_retention(
    txn: &mut Txn<'_>,
    fix: Correction,
    (tenant, id): (TenantId, ItemId),
    mut row: Retention,
) -> Result<(), Abort> {
    let old = row.removal.at;
    if fix.clamp(&mut row.removal.at)
        && let Some(item) = table::get::<Items>(txn.reader(), &(tenant, id))?
    {
        if let RemovalCause::Version { superseded_at, .. } = &mut row.cause {
            fix.clamp(superseded_at);
        }
        table::delete::<RetainedByAge>(txn.tables, &(tenant, item.share, old, id))?;
        table::put::<RetainedByAge>(txn.tables, &(tenant, item.share, row.removal.at, id), &())?;
        table::put::<RetainedItems>(txn.tables, &(tenant, id), &row)?;
    }
    Ok(())
}
