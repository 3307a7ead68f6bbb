//! Appends the audit events that nodes have buffered, applies audit settings, and expires old
//! events. A repeated batch is recorded once, and the hash chain still verifies after expiry.

use node_base::{TenantId, Timestamp};
use raft_meta::query::{audit_log, webhook};
use raft_schema::caller::Caller;
use raft_schema::command::audit::{AuditCommand, BufferedEvent, Origin};
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::table::audit::{
    AuditBatches, AuditPolicies, Category, Chain, ChainStarts, Events,
};
use raft_schema::table::people::Tenants;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::{Abort, Txn, identity};
use crate::rules::authorize;

/// The lower bound keeps an administrator from erasing recent events.
const RETENTION_DAYS_MIN: u64 = 30;
const RETENTION_DAYS_MAX: u64 = 36_500;
const DAY_MS: i64 = 86_400_000;

pub(crate) fn run(txn: &mut Txn<'_>, command: &AuditCommand) -> Result<CommandOutput, Abort> {
    match command {
        AuditCommand::RecordBatch { batch, events } => record_batch(txn, *batch, events)?,
        AuditCommand::NoteSignIn { tenant, user, succeeded, client } => {
            let origin = Origin::of_sign_in(*user, *succeeded, client.clone());
            return identity::note_attempt(txn, (*tenant, *user), *succeeded, Some(origin));
        }
        AuditCommand::Configure { retention_days, records_reads } => {
            configure(txn, *retention_days, *records_reads)?;
        }
    }
    Ok(CommandOutput::Done)
}

fn record_batch(txn: &mut Txn<'_>, batch: u128, events: &[BufferedEvent]) -> Result<(), Abort> {
    let Caller::Node(node) = *txn.caller else { return Err(Refusal::WrongCaller.into()) };
    if table::get::<AuditBatches>(txn.reader(), &(node.0,))? == Some(batch) {
        return Ok(());
    }
    table::put::<AuditBatches>(txn.tables, &(node.0,), &batch)?;
    for run in events.chunk_by(|a, b| a.tenant == b.tenant) {
        let tenant = run[0].tenant;
        if table::has::<Tenants>(txn.reader(), &(tenant,))? {
            // Events are ordered by log time, so the time of the request goes into the payload.
            let dated = run.iter().cloned().map(|mut event| {
                event.payload.push(("occurred_at".to_owned(), event.occurred_at.to_string()));
                event
            });
            audit::append(txn, tenant, dated)?;
        }
    }
    Ok(())
}

fn configure(
    txn: &mut Txn<'_>,
    retention_days: Option<Option<u32>>,
    records_reads: Option<bool>,
) -> Result<(), Abort> {
    authorize::require_admin(txn)?;
    let (tenant, _) = txn.author()?;
    let old = audit_log::policy(txn.reader(), tenant)?;
    authorize::require_row::<AuditPolicies>(txn, &old)?;
    let mut new = old;
    new.retention_days = retention_days.unwrap_or(old.retention_days);
    new.records_reads = records_reads.unwrap_or(old.records_reads);
    if let Some(days) = new.retention_days {
        field::within("retention_days", days.into(), RETENTION_DAYS_MIN, RETENTION_DAYS_MAX)?;
    }
    if new == old {
        return Ok(());
    }
    table::put::<AuditPolicies>(txn.tables, &(tenant,), &new)?;
    let days = new.retention_days.map_or("unlimited".to_owned(), |days| days.to_string());
    let payload = vec![("retention_days", days), ("record_reads", new.records_reads.to_string())];
    let payload = audit::with_changes(txn, payload, Some(&old), Some(&new))?;
    let draft = Draft::warning(Category::Compliance, "audit.settings_updated", tenant, payload);
    audit::record(txn, tenant, draft)
}

/// Removes at most `limit` events that are past their tenant's retention, and returns how many.
pub(crate) fn expire(txn: &mut Txn<'_>, limit: u32) -> Result<u32, Abort> {
    let mut removed = 0;
    for ((tenant,), policy) in table::all::<AuditPolicies>(txn.reader(), &())? {
        if let Some(days) = policy.retention_days
            && !raft_meta::query::restore::is_expiry_paused_in(txn.reader(), tenant)?
        {
            // Whole days, so that a tenant's events expire in one burst a day.
            let day = txn.now.millis().div_euclid(DAY_MS) - i64::from(days);
            let cutoff = Timestamp::from_millis(day * DAY_MS);
            removed += expire_tenant(txn, tenant, cutoff, limit - removed)?;
        }
    }
    Ok(removed)
}

fn expire_tenant(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    cutoff: Timestamp,
    limit: u32,
) -> Result<u32, Abort> {
    let mut start = audit_log::start(txn.reader(), tenant)?;
    let oldest = audit_log::events_after(txn.reader(), tenant, start.count, 1)?;
    if oldest.first().is_none_or(|(_, event)| event.at >= cutoff) {
        return Ok(0);
    }
    let forwarded = webhook::forwarded_up_to(txn.reader(), tenant)?;
    let events = audit_log::events_after(txn.reader(), tenant, start.count, limit as usize)?;
    let mut removed = 0;
    for (number, mut event) in events {
        let hash = std::mem::take(&mut event.chain);
        // Expiry must not remove the evidence of a broken hash chain.
        let is_intact = number == start.count + 1 && hash == audit_log::link(start.head, &event);
        if event.at >= cutoff || number > forwarded || !is_intact {
            break;
        }
        table::delete::<Events>(txn.tables, &(tenant, number))?;
        start = Chain { count: number, head: hash };
        removed += 1;
    }
    if removed > 0 {
        table::put::<ChainStarts>(txn.tables, &(tenant,), &start)?;
        let hash = node_base::Sha256(start.head).to_string();
        let payload = vec![("last_number", start.count.to_string()), ("last_chain", hash)];
        let draft = Draft::info(Category::Compliance, "audit.expired", tenant, payload);
        audit::record(txn, tenant, draft)?;
    }
    Ok(removed)
}

#[cfg(test)]
mod tests {
    use node_base::Duration;
    use raft_meta::query::audit_log::{self, EventFilter, Verified};
    use raft_schema::actor::Actor;
    use raft_schema::command::TypedCommand;
    use raft_schema::command::audit::{BufferedEvent, Configure, RecordBatch};
    use raft_schema::command::maintenance::Expire;
    use raft_schema::table;
    use raft_schema::table::audit::{Category, Events, Severity};

    use crate::fixture::Fixture;

    fn record(fixture: &mut Fixture, batch: u128, count: usize) {
        let event = BufferedEvent {
            tenant: fixture.tenant,
            occurred_at: fixture.now,
            category: Category::FileAccess,
            severity: Severity::Info,
            action: "file.downloaded".to_owned(),
            origin: Actor::User(fixture.caller(fixture.bob)).into(),
            resource: None,
            payload: Vec::new(),
        };
        fixture.run_node(RecordBatch { batch, events: vec![event; count] }.into_command()).unwrap();
    }

    fn actions(fixture: &Fixture) -> Vec<String> {
        let all = EventFilter::default();
        let page = audit_log::events(&fixture.tables, fixture.tenant, &all, 0, 100).unwrap();
        assert_eq!(page.total, page.items.len() as u64);
        page.items.into_iter().map(|(_, event)| event.action).collect()
    }

    fn verify(fixture: &Fixture) -> Verified {
        audit_log::verify(&fixture.tables, fixture.tenant, 0, [0; 32], 100).unwrap()
    }

    fn expire_after(fixture: &mut Fixture, days: u64) {
        fixture.pass(Duration::from_secs(days * 86_400));
        fixture.run_node(Expire { limit: 1_000 }.into_command()).unwrap();
    }

    fn keep(days: u32) -> raft_schema::command::Command {
        Configure { retention_days: Some(Some(days)), records_reads: None }.into_command()
    }

    #[test]
    fn a_repeated_batch_is_recorded_once() {
        let mut fixture = Fixture::new();
        let before = actions(&fixture).len();
        for batch in [1, 1, 2] {
            record(&mut fixture, batch, 3);
        }
        assert_eq!(verify(&fixture), Verified::Intact { events: before as u64 + 6 });
    }

    #[test]
    fn old_events_expire_and_the_rest_still_verifies() {
        let mut fixture = Fixture::new();
        let before = actions(&fixture);
        expire_after(&mut fixture, 4_000);
        assert_eq!(actions(&fixture), before, "nothing expires by default");
        assert!(fixture.run(fixture.ann, keep(30)).is_err());
        assert!(fixture.run(fixture.root, keep(29)).is_err());
        fixture.run(fixture.root, keep(30)).unwrap();
        expire_after(&mut fixture, 30);
        assert_eq!(actions(&fixture), ["audit.expired", "audit.settings_updated"]);
        let events = before.len() as u64 + 2;
        assert_eq!(verify(&fixture), Verified::Intact { events });

        table::delete::<Events>(&mut fixture.tables, &(fixture.tenant, events - 1)).unwrap();
        expire_after(&mut fixture, 100);
        assert_eq!(verify(&fixture), Verified::Broken { number: events - 1 });
    }
}
