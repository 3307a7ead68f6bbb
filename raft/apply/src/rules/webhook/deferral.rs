//! Defers the event types (*actions*) that a webhook keeps failing, so that they do not hold up the
//! others. Each gets its own cursor in the audit log, so none of its events is skipped.

use std::collections::BTreeSet;

use node_base::feature;
use raft_schema::table;
use raft_schema::table::webhook::{
    Attempt, Cursor, Deferral, Deferrals, RETRIES_MAX, RETRIES_OVERFULL, Retry, SLOW_FAILURE_MS,
    WaitingRange, WebhookKey,
};
use raft_schema::tables::TableError;

use crate::rules::Txn;

/// Stores what waits after a round of deliveries, and starts or ends deferrals by its results.
pub(super) fn settle(
    txn: &mut Txn<'_>,
    (tenant, id): WebhookKey,
    cursor: &Cursor,
    attempts: &[(Attempt, Option<Retry>)],
    waiting: &[(String, WaitingRange)],
) -> Result<(), TableError> {
    if txn.level()? < feature::WEBHOOK_DEFERRALS {
        return Ok(());
    }
    let mut actions: BTreeSet<_> = attempts.iter().map(|(attempt, _)| &attempt.action).collect();
    actions.extend(waiting.iter().map(|(action, _)| action));
    for action in actions {
        let key = (tenant, id, action.clone());
        let old = table::get::<Deferrals>(txn.reader(), &key)?;
        let mut row = old.clone().unwrap_or_default();
        if let Some((_, range)) = waiting.iter().find(|(of, _)| of == action) {
            row.waiting = *range;
        }
        // A failed retry says little about the action, since its event may be the cause.
        let mut results = attempts.iter().filter(|(attempt, earlier)| {
            attempt.action == *action
                && (attempt.error.is_none() || earlier.is_none_or(|it| it == Retry::FINAL))
        });
        let is_accepted = results.clone().any(|(attempt, _)| attempt.error.is_none());
        let costly = results.clone().find(|(attempt, earlier)| {
            earlier.is_none()
                && attempt.error.is_some()
                && (cursor.retries >= RETRIES_MAX || attempt.duration_ms >= SLOW_FAILURE_MS)
        });
        let is_tolerated = is_accepted && cursor.retries < RETRIES_OVERFULL;
        if let Some((attempt, _)) = costly.filter(|_| !is_tolerated) {
            (row.failures, row.failed_at) = (row.failures.saturating_add(1), Some(txn.now));
            row.last_error = attempt.clone().shortened().error;
        } else if results.next().is_some() {
            row = Deferral { waiting: row.waiting, ..Deferral::default() };
        }
        if row.failures > 0 || row.waiting.events > 0 {
            table::put::<Deferrals>(txn.tables, &key, &row)?;
        } else if old.is_some() {
            table::delete::<Deferrals>(txn.tables, &key)?;
        }
    }
    Ok(())
}

/// Removes a webhook's deferrals that are `obsolete`. Returns whether there was one.
pub(super) fn remove(
    txn: &mut Txn<'_>,
    key: WebhookKey,
    obsolete: impl Fn(&str, &Deferral) -> bool,
) -> Result<bool, TableError> {
    let mut rows = table::all::<Deferrals>(txn.reader(), &key)?;
    rows.retain(|(key, row)| obsolete(&key.2, row));
    for (key, _) in &rows {
        table::delete::<Deferrals>(txn.tables, key)?;
    }
    Ok(!rows.is_empty())
}
