//! The dead-letter list of a webhook or SIEM sink: audit events whose delivery was given up. Each
//! stays listed until the destination accepts it or an administrator dismisses it.

use node_base::feature;
use raft_meta::query;
use raft_schema::field;
use raft_schema::outcome::ResourceKind;
use raft_schema::table::audit::{Category, Events};
use raft_schema::table::webhook::{
    Attempt, Cursor, Delivery, Retry, SET_ASIDE_MAX, SetAsideEvents, SetAsideOverflows, Webhook,
    WebhookCursors, WebhookKey, WebhookRetries, Webhooks,
};
use raft_schema::table::{self, range};
use raft_schema::tables::TableError;

use super::{log, remove_retry};
use crate::rules::audit::{self, Draft};
use crate::rules::vectorization::load;
use crate::rules::{Abort, Txn};

/// Lists or unlists an event after an attempt that no other will follow.
pub(super) fn update(
    txn: &mut Txn<'_>,
    (tenant, id): WebhookKey,
    delivery: &Delivery,
) -> Result<(), TableError> {
    let key = (tenant, id, delivery.attempt.number);
    if txn.level()? < feature::SET_ASIDE_EVENTS {
        return Ok(());
    }
    if delivery.attempt.error.is_some() {
        table::put::<SetAsideEvents>(txn.tables, &key, delivery)?;
    } else if table::has::<SetAsideEvents>(txn.reader(), &key)? {
        table::delete::<SetAsideEvents>(txn.tables, &key)?;
    }
    Ok(())
}

/// Records an attempt that is marked [`Retry::FINAL`]. Its failure is the event's, so it does not
/// make the destination wait.
pub(super) fn settle_final(
    txn: &mut Txn<'_>,
    key: WebhookKey,
    cursor: &mut Cursor,
    attempt: &Attempt,
    is_sink: bool,
) -> Result<(), TableError> {
    let is_resend = remove_retry(txn, key, cursor, attempt.number, Retry::FINAL)?;
    let listed = table::get::<SetAsideEvents>(txn.reader(), &(key.0, key.1, attempt.number))?;
    if attempt.error.is_none() {
        cursor.delivered_at = Some(txn.now);
    }
    // A sink's new event is set aside only after the sink has accepted something else.
    if attempt.error.is_none() || is_sink && !is_resend {
        (cursor.failures, cursor.last_error) = (0, None);
    }
    let ordinal = listed.as_ref().map_or(1, |last| last.ordinal.saturating_add(1));
    let delivery = log(txn, key, cursor, attempt, (ordinal, None))?;
    let is_dismissed = is_resend && listed.is_none();
    if is_dismissed { Ok(()) } else { update(txn, key, &delivery) }
}

/// Unlists the events that a sink's batch has covered: those above `after`, up to `last`.
pub(super) fn remove_replayed(
    txn: &mut Txn<'_>,
    key: WebhookKey,
    sink: &Webhook,
    after: u64,
    last: u64,
) -> Result<(), TableError> {
    let start = (key.0, key.1, after.saturating_add(1));
    let rows =
        range::read::<SetAsideEvents>(txn.reader(), &key, Some(&start), false, SET_ASIDE_MAX)?;
    for (listed, row) in rows {
        // A replay passes over an event that has expired or is no longer selected.
        if listed.2 <= last
            && sink.wants(&row.attempt.action)
            && table::has::<Events>(txn.reader(), &(key.0, listed.2))?
        {
            table::delete::<SetAsideEvents>(txn.tables, &listed)?;
        }
    }
    Ok(())
}

/// Keeps the newest events of a list that is too long, and the number where the others begin.
pub(super) fn trim(txn: &mut Txn<'_>, key: WebhookKey) -> Result<(), TableError> {
    let mut excess = table::some::<SetAsideEvents>(txn.reader(), &key, usize::MAX)?;
    excess.truncate(excess.len().saturating_sub(SET_ASIDE_MAX));
    let Some(&(.., lowest)) = excess.first() else { return Ok(()) };
    let known = table::get::<SetAsideOverflows>(txn.reader(), &key)?;
    table::put::<SetAsideOverflows>(txn.tables, &key, &known.unwrap_or(lowest).min(lowest))?;
    excess.iter().try_for_each(|listed| table::delete::<SetAsideEvents>(txn.tables, listed))
}

/// Forgets the unlisted events if none has a number below `from`. Returns their lowest number.
pub(super) fn clear_overflow(
    txn: &mut Txn<'_>,
    key: WebhookKey,
    from: u64,
) -> Result<Option<u64>, TableError> {
    let lowest = table::get::<SetAsideOverflows>(txn.reader(), &key)?.filter(|it| from <= *it);
    if lowest.is_some() {
        table::delete::<SetAsideOverflows>(txn.tables, &key)?;
    }
    Ok(lowest)
}

/// Returns `number` if that event is listed, or without one the numbers of all listed events.
fn select(txn: &Txn<'_>, key: WebhookKey, number: Option<u64>) -> Result<Vec<u64>, Abort> {
    load::<Webhooks>(txn, &key, ResourceKind::Webhook, None)?;
    let keys = table::some::<SetAsideEvents>(txn.reader(), &key, SET_ASIDE_MAX)?;
    let numbers = keys.into_iter().map(|(.., listed)| listed);
    let numbers: Vec<_> = numbers.filter(|it| number.is_none_or(|wanted| wanted == *it)).collect();
    if number.is_some() && numbers.is_empty() {
        return Err(field::rule("event_number", "is not the number of a set-aside event").into());
    }
    Ok(numbers)
}

pub(super) fn resend(txn: &mut Txn<'_>, key: WebhookKey, number: Option<u64>) -> Result<(), Abort> {
    let (listed, mut kept) = (select(txn, key, number)?, Vec::new());
    let mut cursor = query::webhook::cursor(txn.reader(), key)?;
    for number in &listed {
        if !table::has::<Events>(txn.reader(), &(key.0, *number))? {
            continue;
        }
        kept.push(*number);
        let retry = (key.0, key.1, Retry::FINAL.failures, Retry::FINAL.failed_at, *number);
        if !table::has::<WebhookRetries>(txn.reader(), &retry)? {
            table::put::<WebhookRetries>(txn.tables, &retry, &())?;
            cursor.retries += 1;
        }
    }
    if listed.is_empty() {
        return Ok(());
    }
    if kept.is_empty() {
        let rule = "names only events that have expired from the audit log; dismiss them";
        return Err(field::rule("set_aside", rule).into());
    }
    table::put::<WebhookCursors>(txn.tables, &key, &cursor)?;
    let draft = Draft::info(Category::Admin, "webhook.replayed", key.1, describe(&kept));
    audit::record(txn, key.0, draft)
}

pub(super) fn dismiss(
    txn: &mut Txn<'_>,
    key: WebhookKey,
    number: Option<u64>,
) -> Result<(), Abort> {
    let listed = select(txn, key, number)?;
    for number in &listed {
        table::delete::<SetAsideEvents>(txn.tables, &(key.0, key.1, *number))?;
    }
    let unlisted = if number.is_none() { clear_overflow(txn, key, 0)? } else { None };
    if listed.is_empty() && unlisted.is_none() {
        return Ok(());
    }
    let mut payload = describe(&listed);
    payload.extend(unlisted.map(|from| ("unlisted_from_number", from.to_string())));
    let draft = Draft::warning(Category::Admin, "webhook.events_dismissed", key.1, payload);
    audit::record(txn, key.0, draft)
}

fn describe(numbers: &[u64]) -> audit::Payload {
    let mut payload = vec![("set_aside_events", numbers.len().to_string())];
    payload.extend(numbers.first().map(|first| ("first_number", first.to_string())));
    payload.extend(numbers.last().map(|last| ("last_number", last.to_string())));
    payload
}
