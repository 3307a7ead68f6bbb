//! The events that a destination was given up on. Each stays listed until the destination accepts
//! it or an administrator dismisses it.

use raft_meta::query;
use raft_schema::field;
use raft_schema::outcome::Noun;
use raft_schema::table::audit::{Category, Events};
use raft_schema::table::webhook::{
    Attempt, Cursor, Delivery, Retry, SET_ASIDE_LEVEL, SET_ASIDE_MAX, SetAsideEvents,
    SetAsideOverflows, Webhook, WebhookCursors, WebhookKey, WebhookRetries, Webhooks,
};
use raft_schema::table::{self, range};
use raft_schema::tables::TableError;

use super::{log, remove_retry};
use crate::rules::audit::{self, Draft};
use crate::rules::vectorization::load;
use crate::rules::{Step, Stop};

/// Lists or unlists an event after an attempt that no other will follow.
pub(super) fn update(
    step: &mut Step<'_>,
    (tenant, id): WebhookKey,
    delivery: &Delivery,
) -> Result<(), TableError> {
    let key = (tenant, id, delivery.attempt.number);
    if step.level()? < SET_ASIDE_LEVEL {
        return Ok(());
    }
    if delivery.attempt.error.is_some() {
        table::put::<SetAsideEvents>(step.tables, &key, delivery)?;
    } else if table::has::<SetAsideEvents>(step.reader(), &key)? {
        table::delete::<SetAsideEvents>(step.tables, &key)?;
    }
    Ok(())
}

/// Records an attempt that is marked [`Retry::FINAL`]. Its failure is the event's, so it does not
/// make the destination wait.
pub(super) fn settle_final(
    step: &mut Step<'_>,
    key: WebhookKey,
    cursor: &mut Cursor,
    attempt: &Attempt,
    is_sink: bool,
) -> Result<(), TableError> {
    let is_resend = remove_retry(step, key, cursor, attempt.number, Retry::FINAL)?;
    let listed = table::get::<SetAsideEvents>(step.reader(), &(key.0, key.1, attempt.number))?;
    if attempt.error.is_none() {
        cursor.delivered_at = Some(step.now);
    }
    // A sink's new event is set aside only after the sink has accepted something else.
    if attempt.error.is_none() || is_sink && !is_resend {
        (cursor.failures, cursor.last_error) = (0, None);
    }
    let ordinal = listed.as_ref().map_or(1, |last| last.ordinal.saturating_add(1));
    let delivery = log(step, key, cursor, attempt, (ordinal, None))?;
    let is_dismissed = is_resend && listed.is_none();
    if is_dismissed { Ok(()) } else { update(step, key, &delivery) }
}

/// Unlists the events that a sink's batch has covered: those above `after`, up to `last`.
pub(super) fn remove_replayed(
    step: &mut Step<'_>,
    key: WebhookKey,
    sink: &Webhook,
    after: u64,
    last: u64,
) -> Result<(), TableError> {
    let start = (key.0, key.1, after.saturating_add(1));
    let rows =
        range::read::<SetAsideEvents>(step.reader(), &key, Some(&start), false, SET_ASIDE_MAX)?;
    for (listed, row) in rows {
        // A replay passes over an event that has expired or is no longer selected.
        if listed.2 <= last
            && sink.wants(&row.attempt.action)
            && table::has::<Events>(step.reader(), &(key.0, listed.2))?
        {
            table::delete::<SetAsideEvents>(step.tables, &listed)?;
        }
    }
    Ok(())
}

/// Keeps the newest events of a list that is too long, and the number where the others begin.
pub(super) fn trim(step: &mut Step<'_>, key: WebhookKey) -> Result<(), TableError> {
    let mut excess = table::some::<SetAsideEvents>(step.reader(), &key, usize::MAX)?;
    excess.truncate(excess.len().saturating_sub(SET_ASIDE_MAX));
    let Some(&(.., lowest)) = excess.first() else { return Ok(()) };
    let known = table::get::<SetAsideOverflows>(step.reader(), &key)?;
    table::put::<SetAsideOverflows>(step.tables, &key, &known.unwrap_or(lowest).min(lowest))?;
    excess.iter().try_for_each(|listed| table::delete::<SetAsideEvents>(step.tables, listed))
}

/// Forgets the unlisted events if none has a number below `from`. Returns their lowest number.
pub(super) fn clear_overflow(
    step: &mut Step<'_>,
    key: WebhookKey,
    from: u64,
) -> Result<Option<u64>, TableError> {
    let lowest = table::get::<SetAsideOverflows>(step.reader(), &key)?.filter(|it| from <= *it);
    if lowest.is_some() {
        table::delete::<SetAsideOverflows>(step.tables, &key)?;
    }
    Ok(lowest)
}

/// Returns `number` if that event is listed, or without one the numbers of all listed events.
fn select(step: &Step<'_>, key: WebhookKey, number: Option<u64>) -> Result<Vec<u64>, Stop> {
    load::<Webhooks>(step, &key, Noun::Webhook, None)?;
    let keys = table::some::<SetAsideEvents>(step.reader(), &key, SET_ASIDE_MAX)?;
    let numbers = keys.into_iter().map(|(.., listed)| listed);
    let numbers: Vec<_> = numbers.filter(|it| number.is_none_or(|wanted| wanted == *it)).collect();
    if number.is_some() && numbers.is_empty() {
        return Err(field::rule("event_number", "is not the number of a set-aside event").into());
    }
    Ok(numbers)
}

pub(super) fn resend(
    step: &mut Step<'_>,
    key: WebhookKey,
    number: Option<u64>,
) -> Result<(), Stop> {
    let (listed, mut kept) = (select(step, key, number)?, Vec::new());
    let mut cursor = query::webhook::cursor(step.reader(), key)?;
    for number in &listed {
        if !table::has::<Events>(step.reader(), &(key.0, *number))? {
            continue;
        }
        kept.push(*number);
        let retry = (key.0, key.1, Retry::FINAL.failures, Retry::FINAL.failed_at, *number);
        if !table::has::<WebhookRetries>(step.reader(), &retry)? {
            table::put::<WebhookRetries>(step.tables, &retry, &())?;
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
    table::put::<WebhookCursors>(step.tables, &key, &cursor)?;
    let draft = Draft::info(Category::Admin, "webhook.replayed", key.1, describe(&kept));
    audit::record(step, key.0, draft)
}

pub(super) fn dismiss(
    step: &mut Step<'_>,
    key: WebhookKey,
    number: Option<u64>,
) -> Result<(), Stop> {
    let listed = select(step, key, number)?;
    for number in &listed {
        table::delete::<SetAsideEvents>(step.tables, &(key.0, key.1, *number))?;
    }
    let unlisted = if number.is_none() { clear_overflow(step, key, 0)? } else { None };
    if listed.is_empty() && unlisted.is_none() {
        return Ok(());
    }
    let mut payload = describe(&listed);
    payload.extend(unlisted.map(|from| ("unlisted_from_number", from.to_string())));
    let draft = Draft::warning(Category::Admin, "webhook.events_dismissed", key.1, payload);
    audit::record(step, key.0, draft)
}

fn describe(numbers: &[u64]) -> audit::Payload {
    let mut payload = vec![("set_aside_events", numbers.len().to_string())];
    payload.extend(numbers.first().map(|first| ("first_number", first.to_string())));
    payload.extend(numbers.last().map(|last| ("last_number", last.to_string())));
    payload
}
