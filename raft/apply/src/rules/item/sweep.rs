//! Runs an expiry task over all shares in round-robin order. Each task stores its position, so one
//! command does bounded work and every share gets its turn.

use std::ops::ControlFlow;

use node_base::{ShareId, TenantId};
use raft_schema::table;
use raft_schema::table::item::Sweeps;
use raft_schema::table::share::Shares;
use raft_schema::tables::{Reader, TableError};

use crate::rules::{Abort, Txn};

/// The discriminants are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Sweep {
    Trash = 1,
    Versions = 2,
    Feed = 3,
    Invitations = 4,
}

const SHARES_MAX: usize = 256;

/// Returns the number of rows processed. The next call resumes at a share that exhausts `limit`.
pub(crate) fn sweep(
    txn: &mut Txn<'_>,
    kind: Sweep,
    limit: u32,
    mut work: impl FnMut(&mut Txn<'_>, (TenantId, ShareId), u32) -> Result<u32, Abort>,
) -> Result<u32, Abort> {
    let last = table::get::<Sweeps>(txn.reader(), &(kind as u8,))?;
    let mut done = last;
    let mut worked = 0;
    for share in next(txn.reader(), last)? {
        // Expiry inside a locked subtree would make its job start over.
        let is_postponed = matches!(kind, Sweep::Trash | Sweep::Versions)
            && raft_meta::query::job::has_locks(txn.reader(), share)?;
        let is_paused = kind != Sweep::Invitations
            && raft_meta::query::restore::is_expiry_paused_in(txn.reader(), share.0)?;
        if !is_postponed && !is_paused {
            worked += work(txn, share, limit.saturating_sub(worked))?;
        }
        if worked >= limit {
            break;
        }
        done = Some(share);
    }
    if let Some(done) = done.filter(|_| done != last) {
        table::put::<Sweeps>(txn.tables, &(kind as u8,), &done)?;
    }
    Ok(worked)
}

/// Returns the shares after `last`, wrapping around.
fn next(
    tables: &dyn Reader,
    last: Option<(TenantId, ShareId)>,
) -> Result<Vec<(TenantId, ShareId)>, TableError> {
    let first = (TenantId::from(0), ShareId::from(0));
    let mut shares: Vec<(TenantId, ShareId)> = Vec::new();
    for from in [last.unwrap_or(first), first] {
        table::scan_from::<Shares>(tables, &(), &from, &mut |share, _| {
            if Some(share) != last && !shares.contains(&share) {
                shares.push(share);
            }
            if shares.len() < SHARES_MAX {
                ControlFlow::Continue(())
            } else {
                ControlFlow::Break(())
            }
        })?;
        if shares.len() >= SHARES_MAX {
            break;
        }
    }
    shares.extend(last.filter(|_| shares.len() < SHARES_MAX));
    Ok(shares)
}
