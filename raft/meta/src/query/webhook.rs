//! Webhooks and SIEM sinks: their state for administrators, and the work that is due for them. They
//! receive audit events in *rounds*. An event is *set aside* after its last retry, and *deferred*
//! while others of its action keep failing.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use node_base::{Duration, TenantId, Timestamp, WebhookId, feature};
use raft_schema::outcome::ResourceKind;
use raft_schema::table::audit::{Event, Events};
use raft_schema::table::belonging::{Belonging, offboarding_mark};
use raft_schema::table::restore::Integration;
use raft_schema::table::webhook::{
    Cursor, DELIVERIES_KEPT, Deferral, Deferrals, Delivery, RETRIES_MAX, RETRIES_OVERFULL, Retry,
    SET_ASIDE_MAX, SetAsideEvents, SetAsideOverflows, WaitingRange, Webhook, WebhookCursors,
    WebhookDeliveries, WebhookKey, WebhookRetries, Webhooks, retry_stages,
};
use raft_schema::table::{self, level, range};
use raft_schema::tables::{Reader, TableError};

use super::page::Page;
use super::vectorization::{administered_tenant, marked};
use super::{Denied, audit_log, restore, source};
use crate::access::Viewer;

/// New events in one round of a webhook, and retries of each stage in it.
const WEBHOOK_ROUND_EVENTS: usize = 64;
const STAGE_RETRIES: usize = 32;
/// Events in one batch of a sink.
const SINK_ROUND_EVENTS: usize = 500;
/// Events that one round looks at, selected or not.
const SCANNED_MAX: u64 = 10_000;
/// A receiver that has accepted an event within this time is taken to be configured correctly.
const WORKING_WINDOW: Duration = Duration::from_secs(3_600);

/// A destination as its administrators see it.
#[derive(Debug, Clone)]
pub struct WebhookState {
    pub id: WebhookId,
    pub row: Webhook,
    /// The [`ETag`](table::etag) of `row`.
    pub mark: u64,
    pub cursor: Cursor,
    /// The number of the tenant's newest event.
    pub newest: u64,
    pub set_aside: SetAsideSummary,
    /// Whether someone who set it up is no longer active.
    pub is_paused: bool,
    pub deferred: Vec<(String, Deferral)>,
}

/// The events that a destination was given up on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SetAsideSummary {
    pub listed: u32,
    /// The lowest number of those that no longer fit the list.
    pub unlisted_from: Option<u64>,
}

pub fn set_aside_summary(
    tables: &dyn Reader,
    key: WebhookKey,
) -> Result<SetAsideSummary, TableError> {
    let listed = table::some::<SetAsideEvents>(tables, &key, SET_ASIDE_MAX)?.len() as u32;
    Ok(SetAsideSummary { listed, unlisted_from: table::get::<SetAsideOverflows>(tables, &key)? })
}

/// Returns a destination of the viewer's tenant. Requires an administrator of its tenant.
pub fn get(tables: &dyn Reader, viewer: &Viewer, id: WebhookId) -> Result<WebhookState, Denied> {
    let key = (administered_tenant(viewer)?, id);
    let (row, mark) = marked::<Webhooks>(tables, &key, ResourceKind::Webhook)?;
    let newest = audit_log::head(tables, key.0)?.count;
    let set_aside = set_aside_summary(tables, key)?;
    let (cursor, deferred) = (cursor(tables, key)?, deferred(tables, key)?);
    let is_paused = is_paused(tables, key)?;
    Ok(WebhookState { id, row, mark, cursor, newest, set_aside, is_paused, deferred })
}

/// Returns whether a destination waits because someone who set it up is no longer active.
pub fn is_paused(tables: &dyn Reader, (tenant, id): WebhookKey) -> Result<bool, TableError> {
    let webhook = Belonging::Webhook(id);
    Ok(source::is_paused(tables, tenant, webhook)?
        || source::sources(tables, tenant, webhook)?.contains(&offboarding_mark())
            && !source::is_enabled(tables, tenant, webhook)?)
}

/// Returns a webhook's deferred actions that have waiting events.
pub fn deferred(
    tables: &dyn Reader,
    key: WebhookKey,
) -> Result<Vec<(String, Deferral)>, TableError> {
    let rows = table::all::<Deferrals>(tables, &key)?.into_iter();
    Ok(rows.filter(|(_, row)| row.waiting.events > 0).map(|(key, row)| (key.2, row)).collect())
}

/// Lists the destinations of the viewer's tenant, oldest first. Requires an administrator.
pub fn list(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<WebhookState>, Denied> {
    let keys = table::some::<Webhooks>(tables, &(administered_tenant(viewer)?,), usize::MAX)?;
    keys.into_iter().map(|(_, id)| get(tables, viewer, id)).collect()
}

/// Returns a page of a destination's delivery log, newest first. Fails as [`get`] does.
pub fn deliveries(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: WebhookId,
    (offset, limit): (u64, u32),
) -> Result<Page<Delivery>, Denied> {
    let (logged, tenant) = (get(tables, viewer, id)?.cursor.logged, viewer.tenant());
    let mut page = Page { items: Vec::new(), total: logged.min(DELIVERIES_KEPT) };
    if offset < page.total {
        let (key, start) = ((tenant, id), (tenant, id, logged - 1 - offset));
        let limit = limit as usize;
        let rows = range::read::<WebhookDeliveries>(tables, &key, Some(&start), true, limit)?;
        page.items.extend(rows.into_iter().map(|(_, delivery)| delivery));
    }
    Ok(page)
}

/// Returns a page of the last attempts for a destination's set-aside events, newest event first.
/// Fails as [`get`] does.
pub fn set_aside(
    tables: &dyn Reader,
    viewer: &Viewer,
    id: WebhookId,
    (offset, limit): (u64, u32),
) -> Result<Page<Delivery>, Denied> {
    let total = u64::from(get(tables, viewer, id)?.set_aside.listed);
    let (key, skipped) = ((viewer.tenant(), id), offset.min(total) as usize);
    let rows = range::read::<SetAsideEvents>(tables, &key, None, true, skipped + limit as usize)?;
    Ok(Page { items: rows.into_iter().skip(skipped).map(|(_, row)| row).collect(), total })
}

pub fn cursor(tables: &dyn Reader, key: WebhookKey) -> Result<Cursor, TableError> {
    Ok(table::get::<WebhookCursors>(tables, &key)?.unwrap_or_default())
}

/// Returns the number up to which no enabled or paused destination of a tenant needs the events.
pub fn forwarded_up_to(tables: &dyn Reader, tenant: TenantId) -> Result<u64, TableError> {
    let mut least = u64::MAX;
    for (key, row) in table::all::<Webhooks>(tables, &(tenant,))? {
        if !row.is_enabled && !is_paused(tables, key)? {
            continue;
        }
        least = least.min(cursor(tables, key)?.after);
        if level::active(tables)? >= feature::WEBHOOK_DEFERRALS {
            for (_, deferral) in deferred(tables, key)? {
                least = least.min(deferral.waiting.after);
            }
            table::scan::<WebhookRetries>(tables, &key, &mut |(.., number), ()| {
                least = least.min(number.saturating_sub(1));
                ControlFlow::Continue(())
            })?;
        }
    }
    Ok(least)
}

/// Returns the kind of work under which a restore from a backup pauses a destination.
pub fn integration(row: &Webhook) -> Integration {
    if row.kind.is_sink() { Integration::Forwarding } else { Integration::Webhooks }
}

/// Returns a destination unless it is disabled or paused.
fn active(tables: &dyn Reader, key: WebhookKey) -> Result<Option<Webhook>, TableError> {
    if is_paused(tables, key)? {
        return Ok(None);
    }
    let (row, paused) =
        (table::get::<Webhooks>(tables, &key)?, restore::paused_in_cluster(tables)?);
    Ok(row.filter(|row| row.is_enabled && !paused.contains(&integration(row))))
}

/// Returns the destinations of all tenants that have work at `now`.
pub fn due(tables: &dyn Reader, now: Timestamp) -> Result<Vec<WebhookKey>, TableError> {
    let mut found = Vec::new();
    for (key, cursor) in table::all::<WebhookCursors>(tables, &())? {
        let has_new = cursor.after < audit_log::head(tables, key.0)?.count;
        let has_deferred = deferred(tables, key)?.iter().any(|(_, it)| is_due(it, &cursor, now));
        if !has_new && !has_deferred && cursor.retries == 0 {
            continue;
        }
        let Some(row) = active(tables, key)? else { continue };
        if has_deferred
            || has_new && takes_new(tables, &row, &cursor, now)?
            || !due_retries(tables, key, &cursor, now, 1)?.is_empty()
        {
            found.push(key);
        }
    }
    Ok(found)
}

fn takes_new(
    tables: &dyn Reader,
    row: &Webhook,
    cursor: &Cursor,
    now: Timestamp,
) -> Result<bool, TableError> {
    if row.kind.is_sink() {
        return Ok(cursor.sink_due_at() <= now);
    }
    Ok(cursor.retries < RETRIES_MAX || level::active(tables)? >= feature::WEBHOOK_DEFERRALS)
}

fn is_due(deferral: &Deferral, cursor: &Cursor, now: Timestamp) -> bool {
    deferral.waiting.events > 0 && cursor.deferral_due_at(deferral) <= now
}

/// Returns up to `limit` due retries of each backoff stage. Within a stage, the oldest is due
/// first.
fn due_retries(
    tables: &dyn Reader,
    (tenant, id): WebhookKey,
    cursor: &Cursor,
    now: Timestamp,
    limit: usize,
) -> Result<Vec<(u64, Retry)>, TableError> {
    let mut found = Vec::new();
    for stage in retry_stages().filter(|_| cursor.retries > 0) {
        let rows = range::read::<WebhookRetries>(tables, &(tenant, id, stage), None, false, limit)?;
        for ((_, _, failures, failed_at, number), ()) in rows {
            let retry = Retry { failures, failed_at };
            if cursor.retry_due_at(retry).is_none_or(|due| due <= now) {
                found.push((number, retry));
            }
        }
    }
    Ok(found)
}

/// An event that is to be sent.
#[derive(Debug, Clone)]
pub struct DueEvent {
    pub number: u64,
    pub event: Event,
    pub retry: Option<Retry>,
}

/// The next round of one destination. Its fields are those of the `SettleDeferred` command.
#[derive(Debug, Clone)]
pub struct Round {
    pub row: Webhook,
    pub round: u64,
    pub after: u64,
    pub events: Vec<DueEvent>,
    pub obsolete: Vec<(u64, Retry)>,
    pub waiting: Vec<(String, WaitingRange)>,
    /// Whether the round has looked at the tenant's newest event, and no action is catching up.
    pub is_last: bool,
    /// Whether the retries of a receiver that accepts other events threaten to hold up new ones.
    pub is_crowded: bool,
}

/// Plans a destination's next round. Returns `None` if it has no work at `now`.
pub fn next_round(
    tables: &dyn Reader,
    key: WebhookKey,
    now: Timestamp,
) -> Result<Option<Round>, TableError> {
    let Some(row) = active(tables, key)? else { return Ok(None) };
    let (cursor, tenant) = (cursor(tables, key)?, key.0);
    let (mut events, mut obsolete) = (Vec::new(), Vec::new());
    for (number, retry) in due_retries(tables, key, &cursor, now, STAGE_RETRIES)? {
        match table::get::<Events>(tables, &(tenant, number))? {
            Some(event) if retry == Retry::FINAL || row.wants(&event.action) => {
                events.push(DueEvent { number, event, retry: Some(retry) });
            }
            _ => obsolete.push((number, retry)),
        }
    }
    let rows = table::all::<Deferrals>(tables, &key)?.into_iter();
    let stored: BTreeMap<String, Deferral> = rows.map(|(key, row)| (key.2, row)).collect();
    let mut deferrals = stored.clone();
    let (mut after, newest) = (cursor.after, audit_log::head(tables, tenant)?.count);
    if takes_new(tables, &row, &cursor, now)? {
        let limit = if row.kind.is_sink() { SINK_ROUND_EVENTS } else { WEBHOOK_ROUND_EVENTS };
        let mut select = |number: u64, action: &str| {
            row.wants(action)
                && !deferrals.get_mut(action).is_some_and(|it| defer(&mut it.waiting, number))
        };
        let new;
        (new, after) = scan(tables, tenant, (after, newest), limit, &mut select)?;
        events.extend(new);
    }
    let due = deferrals.iter_mut().filter(|(_, it)| is_due(it, &cursor, now));
    let budget = if cursor.retries < RETRIES_OVERFULL { WEBHOOK_ROUND_EVENTS } else { 1 };
    events.extend(take_deferred(tables, tenant, due.collect(), budget)?);
    let is_catching_up = deferrals.values().any(|it| it.failures == 0 && it.waiting.events > 0);
    deferrals.retain(|action, deferral| stored.get(action) != Some(&*deferral));
    let waiting: Vec<_> = deferrals.into_iter().map(|(action, it)| (action, it.waiting)).collect();
    if after == cursor.after && events.is_empty() && obsolete.is_empty() && waiting.is_empty() {
        return Ok(None);
    }
    let (round, is_last) = (cursor.round, after == newest && !is_catching_up);
    let is_crowded = cursor.retries >= RETRIES_MAX / 2
        && cursor.delivered_at.is_some_and(|at| now.since(at) < WORKING_WINDOW);
    Ok(Some(Round { row, round, after, events, obsolete, waiting, is_last, is_crowded }))
}

/// Adds an event to those that wait. Returns `false` for a replayed event that precedes them.
fn defer(waiting: &mut WaitingRange, number: u64) -> bool {
    if waiting.events == 0 {
        *waiting = WaitingRange { after: number - 1, last: number, events: 1 };
    } else if number > waiting.last {
        (waiting.last, waiting.events) = (number, waiting.events + 1);
    }
    number > waiting.after
}

/// Takes the oldest waiting events of each action: only one while the action fails.
fn take_deferred(
    tables: &dyn Reader,
    tenant: TenantId,
    due: Vec<(&String, &mut Deferral)>,
    budget: usize,
) -> Result<Vec<DueEvent>, TableError> {
    let (actions, mut events) = (due.len(), Vec::new());
    for (action, Deferral { waiting, failures, .. }) in due {
        let limit = if *failures > 0 { 1 } else { budget.div_ceil(actions) };
        let range = (waiting.after, waiting.last);
        let (taken, after) =
            scan(tables, tenant, range, limit, &mut |_, it| it == action.as_str())?;
        // The count is too high if events expired while the webhook was disabled.
        let left = waiting.events.saturating_sub(taken.len() as u64);
        (waiting.after, waiting.events) = (after, if after < waiting.last { left } else { 0 });
        events.extend(taken);
    }
    Ok(events)
}

/// Returns up to `limit` selected events with a number above `after` and up to `last`, and the
/// number up to which it has looked.
fn scan(
    tables: &dyn Reader,
    tenant: TenantId,
    (after, last): (u64, u64),
    limit: usize,
    select: &mut dyn FnMut(u64, &str) -> bool,
) -> Result<(Vec<DueEvent>, u64), TableError> {
    let (mut events, mut scanned, mut end) = (Vec::new(), 0, last);
    let from = (tenant, after + 1);
    table::scan_from::<Events>(tables, &(tenant,), &from, &mut |(_, number), event| {
        if number > last {
            return ControlFlow::Break(());
        }
        scanned += 1;
        if select(number, &event.action) {
            events.push(DueEvent { number, event, retry: None });
        }
        if events.len() < limit && scanned < SCANNED_MAX {
            return ControlFlow::Continue(());
        }
        end = number;
        ControlFlow::Break(())
    })?;
    Ok((events, end))
}
