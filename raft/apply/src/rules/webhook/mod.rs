//! Webhooks and SIEM sinks: administration, and the results of delivery attempts.

mod deferral;
mod set_aside;
#[cfg(test)]
mod tests;

use node_base::{Timestamp, limits};
use raft_meta::query::{self, audit_log};
use raft_schema::command::webhook::WebhookCommand;
use raft_schema::outcome::{Answer, Invalid, Noun, Refusal};
use raft_schema::table::audit::Category;
use raft_schema::table::webhook::{
    Attempt, Cursor, DELIVERIES_KEPT, Delivery, Retry, WaitingRange, Webhook, WebhookCursors,
    WebhookDeliveries, WebhookKey, WebhookRetries, Webhooks,
};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::vectorization::load;
use super::{Step, Stop};
use crate::rules::authorize;

/// Destinations of one tenant, and patterns of one destination.
const WEBHOOKS_MAX: usize = 20;
const PATTERNS_MAX: usize = 100;
const PATTERN_BYTES_MAX: usize = 64;
const URL_BYTES_MAX: usize = 2_048;
const CERTIFICATE_BYTES_MAX: u64 = 32 << 10;

pub(crate) fn run(step: &mut Step<'_>, command: &WebhookCommand) -> Result<Answer, Stop> {
    let administered = |step: &Step<'_>| -> Result<_, Stop> {
        authorize::require_admin(step)?;
        Ok(step.who()?.0)
    };
    match command {
        WebhookCommand::Create { row } => {
            let key = (administered(step)?, step.new_id());
            create(step, key, row)?;
            return Ok(Answer::Webhook(key.1));
        }
        WebhookCommand::Update { id, base, row } => {
            let key = (administered(step)?, *id);
            let old = load::<Webhooks>(step, &key, Noun::Webhook, Some(*base))?;
            let row = Webhook { kind: old.kind, created_at: old.created_at, ..Webhook::clone(row) };
            put(step, key, row, "webhook.updated")?;
            resume(step, key, None)?;
        }
        WebhookCommand::Delete { id } => {
            let key = (administered(step)?, *id);
            delete(step, key)?;
        }
        WebhookCommand::Resume { id, from } => {
            let key = (administered(step)?, *id);
            load::<Webhooks>(step, &key, Noun::Webhook, None)?;
            resume(step, key, *from)?;
        }
        WebhookCommand::LogTest { id, attempt } => {
            let key = (administered(step)?, *id);
            load::<Webhooks>(step, &key, Noun::Webhook, None)?;
            let mut cursor = query::webhook::cursor(step.reader(), key)?;
            log(step, key, &mut cursor, attempt, (1, None))?;
            table::put::<WebhookCursors>(step.tables, &key, &cursor)?;
        }
        WebhookCommand::Settle { key, round, after, attempts, obsolete } => {
            if let Some(cursor) = open_round(step, *key, *round, obsolete)? {
                settle(step, *key, cursor, (*after, &[]), attempts)?;
            }
        }
        WebhookCommand::SettleDeferred { key, round, after, attempts, obsolete, waiting } => {
            if let Some(cursor) = open_round(step, *key, *round, obsolete)? {
                settle(step, *key, cursor, (*after, waiting.as_slice()), attempts)?;
            }
        }
        WebhookCommand::Resend { id, number } => {
            let key = (administered(step)?, *id);
            set_aside::resend(step, key, *number)?;
        }
        WebhookCommand::Dismiss { id, number } => {
            let key = (administered(step)?, *id);
            set_aside::dismiss(step, key, *number)?;
        }
    }
    Ok(Answer::Done)
}

fn create(step: &mut Step<'_>, key: WebhookKey, row: &Webhook) -> Result<(), Stop> {
    if table::some::<Webhooks>(step.reader(), &(key.0,), WEBHOOKS_MAX)?.len() == WEBHOOKS_MAX {
        let rule = format!("a tenant can have at most {WEBHOOKS_MAX} webhooks; delete one first");
        return Err(field::rule("url", &rule).into());
    }
    put(step, key, Webhook { created_at: step.now, ..row.clone() }, "webhook.created")?;
    let after = audit_log::head(step.reader(), key.0)?.count;
    Ok(table::put::<WebhookCursors>(step.tables, &key, &Cursor { after, ..Cursor::default() })?)
}

fn put(
    step: &mut Step<'_>,
    key: WebhookKey,
    mut row: Webhook,
    action: &'static str,
) -> Result<(), Stop> {
    check(&row)?;
    row.updated_at = step.now;
    let old = table::get::<Webhooks>(step.reader(), &key)?;
    table::put::<Webhooks>(step.tables, &key, &row)?;
    record(step, key, old.as_ref(), &row, action)
}

/// Disables a destination. Its events wait in the audit log.
pub(super) fn pause(step: &mut Step<'_>, key: WebhookKey) -> Result<(), Stop> {
    let Some(old) = table::get::<Webhooks>(step.reader(), &key)? else { return Ok(()) };
    let row = Webhook { is_enabled: false, updated_at: step.now, ..old.clone() };
    table::put::<Webhooks>(step.tables, &key, &row)?;
    record(step, key, Some(&old), &row, "webhook.updated")
}

/// Enables a disabled destination, which then receives the events that it missed.
pub(super) fn enable(step: &mut Step<'_>, key: WebhookKey) -> Result<(), Stop> {
    let old = table::get::<Webhooks>(step.reader(), &key)?;
    let Some(old) = old.filter(|row| !row.is_enabled) else { return Ok(()) };
    put(step, key, Webhook { is_enabled: true, ..old }, "webhook.updated")?;
    resume(step, key, None)
}

/// Returns whether a command that has not run yet does no more than rename or disable.
pub(super) fn only_renames(step: &Step<'_>, command: &WebhookCommand) -> Result<bool, TableError> {
    let (WebhookCommand::Update { id, row, .. }, Ok((tenant, _))) = (command, step.who()) else {
        return Ok(false);
    };
    Ok(table::get::<Webhooks>(step.reader(), &(tenant, *id))?.is_some_and(|old| {
        (old.is_enabled || !row.is_enabled)
            && (&old.url, &old.ca_certificate) == (&row.url, &row.ca_certificate)
            && (&old.events, &old.secret) == (&row.events, &row.secret)
    }))
}

fn check(row: &Webhook) -> Result<(), Refusal> {
    field::line("url", &row.url, URL_BYTES_MAX)?;
    field::line("name", &row.name, limits::DISPLAY_NAME_MAX)?;
    if row.ca_certificate.as_ref().is_some_and(|pem| pem.len() as u64 > CERTIFICATE_BYTES_MAX) {
        let reason = Invalid::TooLong { max: CERTIFICATE_BYTES_MAX };
        return Err(Refusal::invalid("ca_certificate", reason));
    }
    if row.events.is_empty() {
        return Err(Refusal::invalid("events", Invalid::Empty));
    }
    if row.events.len() > PATTERNS_MAX {
        return Err(Refusal::invalid("events", Invalid::TooMany { max: PATTERNS_MAX as u64 }));
    }
    for pattern in &row.events {
        field::line("events", pattern, PATTERN_BYTES_MAX)?;
        let is_plain = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_' | b'.');
        if !pattern.strip_suffix('*').unwrap_or(pattern).bytes().all(is_plain) {
            let rule = "must be actions such as file.created, prefixes such as file.*, or *";
            return Err(field::rule("events", rule));
        }
    }
    Ok(())
}

fn delete(step: &mut Step<'_>, key: WebhookKey) -> Result<(), Stop> {
    let row = load::<Webhooks>(step, &key, Noun::Webhook, None)?;
    table::delete_children::<Webhooks>(step.tables, &key)?;
    table::delete::<Webhooks>(step.tables, &key)?;
    record(step, key, None, &row, "webhook.deleted")
}

fn resume(step: &mut Step<'_>, key: WebhookKey, from: Option<u64>) -> Result<(), Stop> {
    let mut cursor = query::webhook::cursor(step.reader(), key)?;
    cursor.resumed_at = step.now;
    let Some(row) = table::get::<Webhooks>(step.reader(), &key)? else { return Ok(()) };
    let is_replayed = |waiting: WaitingRange| from.is_some_and(|from| from <= waiting.after + 1);
    if deferral::remove(step, key, |action, it| !row.wants(action) || is_replayed(it.waiting))? {
        // A round that is under way would store them again.
        cursor.round += 1;
    }
    if let Some(from) = from {
        field::within("from_number", from, 1, cursor.after + 1)?;
        set_aside::clear_overflow(step, key, from)?;
        cursor.after = from - 1;
        cursor.round += 1;
        let payload = vec![("from_number", from.to_string())];
        let draft = Draft::info(Category::Admin, "webhook.replayed", key.1, payload);
        audit::record(step, key.0, draft)?;
    }
    Ok(table::put::<WebhookCursors>(step.tables, &key, &cursor)?)
}

/// The event has the URL's host only, since a path or query often holds a credential.
fn record(
    step: &mut Step<'_>,
    (tenant, id): WebhookKey,
    old: Option<&Webhook>,
    row: &Webhook,
    action: &'static str,
) -> Result<(), Stop> {
    let payload = vec![
        ("name", row.name.clone()),
        ("host", row.host().to_owned()),
        ("enabled", row.is_enabled.to_string()),
    ];
    let payload = audit::with_changes(step, payload, old, Some(row))?;
    audit::record(step, tenant, Draft::info(Category::Admin, action, id, payload))
}

/// Removes a round's obsolete retries and returns the cursor, unless the round is stale.
fn open_round(
    step: &mut Step<'_>,
    key: WebhookKey,
    round: u64,
    obsolete: &[(u64, Retry)],
) -> Result<Option<Cursor>, TableError> {
    let cursor = table::get::<WebhookCursors>(step.reader(), &key)?;
    let Some(mut cursor) = cursor.filter(|cursor| cursor.round == round) else { return Ok(None) };
    for (number, retry) in obsolete {
        remove_retry(step, key, &mut cursor, *number, *retry)?;
    }
    Ok(Some(cursor))
}

fn settle(
    step: &mut Step<'_>,
    key: WebhookKey,
    mut cursor: Cursor,
    (after, waiting): (u64, &[(String, WaitingRange)]),
    attempts: &[(Attempt, Option<Retry>)],
) -> Result<(), TableError> {
    let row = table::get::<Webhooks>(step.reader(), &key)?;
    let sink = row.filter(|row| row.kind.is_sink());
    let is_sink = sink.is_some();
    let is_passed = |(attempt, earlier): &(Attempt, Option<Retry>)| {
        attempt.error.is_none() || *earlier == Some(Retry::FINAL)
    };
    if !is_sink || attempts.iter().all(is_passed) {
        if let Some(sink) = &sink {
            set_aside::remove_replayed(step, key, sink, cursor.after, after)?;
        }
        cursor.after = after;
    }
    for (attempt, earlier) in attempts {
        if *earlier == Some(Retry::FINAL) {
            set_aside::settle_final(step, key, &mut cursor, attempt, is_sink)?;
            continue;
        }
        let (has_failed, earlier_failures) = (attempt.error.is_some(), cursor.failures);
        if has_failed {
            cursor.failures = cursor.failures.saturating_add(1);
            cursor.failed_at = Some(step.now);
            cursor.last_error = attempt.clone().shortened().error;
        } else {
            (cursor.failures, cursor.last_error, cursor.delivered_at) = (0, None, Some(step.now));
        }
        let schedule = if is_sink {
            (earlier_failures.saturating_add(1), has_failed.then(|| cursor.sink_due_at()))
        } else {
            reschedule(step, key, &mut cursor, attempt, *earlier)?
        };
        let delivery = log(step, key, &mut cursor, attempt, schedule)?;
        if !is_sink && delivery.next_attempt_at.is_none() {
            set_aside::update(step, key, &delivery)?;
        }
    }
    if attempts.iter().any(|(attempt, _)| attempt.error.is_some()) {
        set_aside::trim(step, key)?;
    }
    if !is_sink {
        deferral::settle(step, key, &cursor, attempts, waiting)?;
    }
    cursor.round += 1;
    table::put::<WebhookCursors>(step.tables, &key, &cursor)
}

/// Updates the retry of one event of a webhook. Returns the attempt's ordinal and the next time.
fn reschedule(
    step: &mut Step<'_>,
    (tenant, id): WebhookKey,
    cursor: &mut Cursor,
    attempt: &Attempt,
    earlier: Option<Retry>,
) -> Result<(u32, Option<Timestamp>), TableError> {
    if let Some(earlier) = earlier {
        remove_retry(step, (tenant, id), cursor, attempt.number, earlier)?;
    }
    let failures = earlier.map_or(1, |earlier| earlier.failures.saturating_add(1));
    let retry = Retry { failures, failed_at: step.now };
    let due = cursor.retry_due_at(retry).filter(|_| attempt.error.is_some());
    let key = (tenant, id, failures, step.now, attempt.number);
    if due.is_some() && !table::has::<WebhookRetries>(step.reader(), &key)? {
        table::put::<WebhookRetries>(step.tables, &key, &())?;
        cursor.retries += 1;
    }
    Ok((failures.into(), due))
}

/// Returns whether the retry was queued.
fn remove_retry(
    step: &mut Step<'_>,
    (tenant, id): WebhookKey,
    cursor: &mut Cursor,
    number: u64,
    retry: Retry,
) -> Result<bool, TableError> {
    let key = (tenant, id, retry.failures, retry.failed_at, number);
    let is_queued = table::has::<WebhookRetries>(step.reader(), &key)?;
    if is_queued {
        table::delete::<WebhookRetries>(step.tables, &key)?;
        cursor.retries = cursor.retries.saturating_sub(1);
    }
    Ok(is_queued)
}

fn log(
    step: &mut Step<'_>,
    (tenant, id): WebhookKey,
    cursor: &mut Cursor,
    attempt: &Attempt,
    (ordinal, next_attempt_at): (u32, Option<Timestamp>),
) -> Result<Delivery, TableError> {
    let attempt = attempt.clone().shortened();
    let delivery = Delivery { attempt, at: step.now, ordinal, next_attempt_at };
    table::put::<WebhookDeliveries>(step.tables, &(tenant, id, cursor.logged), &delivery)?;
    if let Some(oldest) = cursor.logged.checked_sub(DELIVERIES_KEPT) {
        table::delete::<WebhookDeliveries>(step.tables, &(tenant, id, oldest))?;
    }
    cursor.logged += 1;
    Ok(delivery)
}
