//! The queue of outgoing e-mail: admission, backoff and expiry, and the recipients of warnings.
//!
//! Queueing never refuses the command that asks for it. Without a mail server, which needs
//! feature level 2, nothing is written.

mod server;
#[cfg(test)]
mod tests;

use std::ops::ControlFlow;

use node_base::{Duration, ShareId, TenantId, Timestamp, UserId, backoff, feature};
use raft_meta::query;
use raft_meta::query::mail::{HOUR, HOURLY_MAX, current_allowance, is_open};
use raft_schema::caller::Caller;
use raft_schema::command::mail::{DeliveryResult, MailCommand};
use raft_schema::outcome::{CommandOutput, Refusal};
use raft_schema::table;
use raft_schema::table::account_code::{AccountKey, AccountMail, SecurityChange};
use raft_schema::table::acl::Target;
use raft_schema::table::mail::{
    Mail, MailAllowance, MailAllowances, MailContent, MailCounters, MailKey, MailQueue,
    MailSenders, QueuedMail, UsageWarning,
};
use raft_schema::table::notice::DIRECT_MAIL;
use raft_schema::table::people::{AdminRole, Principal, User, UserStatus, Users};
use raft_schema::table::quota::QuotaTarget;
use raft_schema::table::range::RowCursor;
use raft_schema::table::share::{Invitation, Shares};
use raft_schema::tables::{Reader, TableError, Writer};

use super::{Abort, Txn};

/// The backoff starts at one second and doubles up to this. One-time codes are more urgent.
const BACKOFF_MAX: Duration = Duration::from_secs(600);
const CODE_BACKOFF_MAX: Duration = Duration::from_secs(15);
/// Administrators who receive one warning.
const RECIPIENTS_MAX: usize = 20;
/// A summary waits this long for transfers that were being committed when its period ended.
const SUMMARY_DELAY: Duration = Duration::from_secs(5);

pub(crate) fn run(txn: &mut Txn<'_>, command: &MailCommand) -> Result<CommandOutput, Abort> {
    let node = match *txn.caller {
        Caller::Node(node) => Ok(node),
        _ => Err(Refusal::WrongCaller),
    };
    match command {
        MailCommand::SetServer { server } => server::set(txn, server)?,
        MailCommand::RemoveServer {} => server::remove(txn)?,
        MailCommand::SetSender { is_configured: true } => {
            table::put::<MailSenders>(txn.tables, &(node?.0,), &())?;
        }
        MailCommand::SetSender { is_configured: false } => {
            table::delete::<MailSenders>(txn.tables, &(node?.0,))?;
        }
        MailCommand::Enqueue { tenant, mail } => {
            node?;
            return Ok(CommandOutput::Processed(u32::from(enqueue(
                txn,
                *tenant,
                None,
                mail.clone(),
            )?)));
        }
        MailCommand::Settle { key, result } => {
            node?;
            super::notice::report_undelivered(txn, *key, *result)?;
            super::account_code::settle_welcome(txn, *key, *result)?;
            settle(txn, *key, *result)?;
        }
    }
    Ok(CommandOutput::Done)
}

/// Returns whether a message stays unsent: its address is a placeholder (RFC 2606), or an import
/// has caused it without asking for it.
fn is_withheld(txn: &Txn<'_>, mail: &Mail) -> Result<bool, TableError> {
    let is_asked_for =
        matches!(mail.content, MailContent::Invitation { .. } | MailContent::Account(_));
    let is_placeholder = mail.to.to_ascii_lowercase().ends_with(".invalid");
    Ok((is_placeholder && txn.level()? >= feature::IMPORTS)
        || (super::import::is_active(txn) && !is_asked_for))
}

/// Returns when a message beyond the allowance is due. The backlog leaves at the hourly rate.
fn next_turn(allowance: MailAllowance, now: Timestamp) -> Timestamp {
    let is_spent = allowance.accepted >= HOURLY_MAX;
    let start = if is_spent { allowance.hour_started_at.after(HOUR) } else { now };
    start.after(HOUR / HOURLY_MAX * allowance.queued)
}

/// Queues a message. Returns false if mail is not configured, the message is withheld, or the
/// tenant is over its allowance and the message cannot wait.
pub(crate) fn enqueue(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    sender: Option<UserId>,
    mut mail: Mail,
) -> Result<bool, TableError> {
    if !query::mail::is_configured(txn.reader())? || is_withheld(txn, &mail)? {
        return Ok(false);
    }
    let class = (tenant, mail.content.class());
    let mut allowance = current_allowance(txn.reader(), txn.now, class)?;
    let mut totals = query::mail::totals(txn.reader())?;
    let is_late = !is_open(allowance);
    let is_accepted =
        !is_late || (mail.content.can_wait() && txn.level()? >= feature::WAITING_MAIL);
    if is_accepted {
        // A visitor is waiting for a code, so it goes before any backlog. A notice to one user may
        // be a guest's invitation, and comes next.
        let due = match &mail.content {
            content if content.is_code() => Timestamp::default(),
            _ if class.1 == DIRECT_MAIL => Timestamp::default().after(Duration::from_millis(1)),
            MailContent::LinkSummary(summary) => summary.until.after(SUMMARY_DELAY),
            _ => txn.now,
        };
        let due = if is_late { due.max(next_turn(allowance, txn.now)) } else { due };
        // A notice has its own author, and a code needs no reply.
        let is_personal = matches!(
            mail.content,
            MailContent::Invitation { .. } | MailContent::Account(AccountMail::Welcome { .. })
        );
        if let Some(user) = sender.filter(|_| is_personal)
            && txn.level()? >= feature::MAIL_DETAILS
        {
            mail.content = MailContent::FromUser { user, content: Box::new(mail.content) };
        }
        if let Some(language) = language(txn.reader(), tenant, sender, &mail.to)? {
            mail.content = MailContent::Translated { language, content: Box::new(mail.content) };
        }
        let (message_id, created_at) = (txn.new_id(), txn.now);
        let row = QueuedMail { tenant, mail, message_id, created_at, failed_attempts: 0 };
        table::put::<MailQueue>(txn.tables, &(due, totals.accepted), &row)?;
        totals.accepted += 1;
        allowance.queued += 1;
        allowance.accepted += 1;
        table::put::<MailAllowances>(txn.tables, &class, &allowance)?;
    } else {
        totals.dropped += 1;
    }
    table::put::<MailCounters>(txn.tables, &(), &totals)?;
    Ok(is_accepted)
}

/// Returns the recipient's language, or else the sender's.
fn language(
    tables: &dyn Reader,
    tenant: TenantId,
    sender: Option<UserId>,
    to: &str,
) -> Result<Option<String>, TableError> {
    let recipient = query::people::user_by_email(tables, tenant, to)?.map(|(id, _)| id);
    for user in recipient.into_iter().chain(sender) {
        let row = query::people::language(tables, tenant, user)?;
        if let Some(tag) = row.chosen.or(row.browser) {
            return Ok(Some(tag));
        }
    }
    Ok(None)
}

fn settle(txn: &mut Txn<'_>, key: MailKey, result: DeliveryResult) -> Result<(), TableError> {
    let Some(mut row) = table::get::<MailQueue>(txn.reader(), &key)? else { return Ok(()) };
    table::delete::<MailQueue>(txn.tables, &key)?;
    let mut totals = query::mail::totals(txn.reader())?;
    match result {
        DeliveryResult::Sent => totals.sent += 1,
        DeliveryResult::Rejected => totals.rejected += 1,
        DeliveryResult::Expired => totals.expired += 1,
        DeliveryResult::Deferred => {
            let max = if row.mail.content.is_code() { CODE_BACKOFF_MAX } else { BACKOFF_MAX };
            let backoff = backoff::delay(Duration::from_secs(1), row.failed_attempts, max);
            row.failed_attempts = row.failed_attempts.saturating_add(1);
            totals.failed_attempts += 1;
            table::put::<MailQueue>(txn.tables, &(txn.now.after(backoff), key.1), &row)?;
        }
    }
    if result != DeliveryResult::Deferred {
        release(txn.tables, &row)?;
    }
    table::put::<MailCounters>(txn.tables, &(), &totals)
}

/// Frees the place of a message that has left the queue.
fn release(tables: &mut dyn Writer, row: &QueuedMail) -> Result<(), TableError> {
    let class = (row.tenant, row.mail.content.class());
    let mut left = table::get::<MailAllowances>(tables, &class)?.unwrap_or_default();
    left.queued = left.queued.saturating_sub(1);
    table::put::<MailAllowances>(tables, &class, &left)
}

/// Removes all messages about in-app notifications from the queue, and counts them as expired.
pub(super) fn discard_notices(tables: &mut dyn Writer) -> Result<(), TableError> {
    let mut queue = RowCursor::<MailQueue>::new(&());
    while let Some((key, row)) = queue.next(tables)? {
        if row.mail.content.as_notice().is_some() {
            table::delete::<MailQueue>(tables, &key)?;
            release(tables, &row)?;
            let mut totals = query::mail::totals(tables)?;
            totals.expired += 1;
            table::put::<MailCounters>(tables, &(), &totals)?;
        }
    }
    Ok(())
}

/// Queues an invitation. If it is not accepted, the user who sends it gets a notice.
pub(crate) fn invite(
    txn: &mut Txn<'_>,
    (tenant, share): (TenantId, ShareId),
    share_name: &str,
    row: &Invitation,
) -> Result<(), TableError> {
    let inviter = table::get::<Users>(txn.reader(), &(tenant, row.invited_by))?;
    let content = MailContent::Invitation {
        inviter: inviter.map(|user| user.display_name).unwrap_or_default(),
        share_name: share_name.to_owned(),
        role: row.role,
        message: row.message.clone(),
        expires_at: row.expires_at,
    };
    if enqueue(txn, tenant, Some(row.invited_by), Mail { to: row.email.clone(), content })?
        || !query::mail::is_configured(txn.reader())?
        || txn.level()? < feature::MAIL_DETAILS
    {
        return Ok(());
    }
    let sender = txn.user().map_or(row.invited_by, |caller| caller.user);
    let origin = (sender, Target::Share(share), row.email.clone());
    super::notice::notify_undelivered(txn, tenant, origin)
}

/// Tells a user of a change to how they sign in, so that they notice one that they did not make.
pub(crate) fn report_security_change(
    txn: &mut Txn<'_>,
    key: AccountKey,
    change: SecurityChange,
) -> Result<(), TableError> {
    if txn.level()? < feature::SECURITY_MAIL || super::import::is_active(txn) {
        return Ok(());
    }
    let row = table::get::<Users>(txn.reader(), &key)?;
    let Some(row) = row.filter(is_reachable) else { return Ok(()) };
    let content = AccountMail::SecurityChange { user: key.1, change, at: txn.now };
    enqueue(txn, key.0, None, Mail { to: row.email, content: MailContent::Account(content) })
        .map(drop)
}

/// Queues a warning for the people who are responsible for a quota or a periodic usage limit.
pub(crate) fn warn(
    txn: &mut Txn<'_>,
    target: QuotaTarget,
    (percent, used, limit): (u8, u64, u64),
    content: impl FnOnce(UsageWarning) -> MailContent,
) -> Result<(), TableError> {
    if !query::mail::is_configured(txn.reader())? {
        return Ok(());
    }
    let name = query::budget::target_name(txn.reader(), target)?;
    let content =
        content(UsageWarning { level: query::usage::level(target), name, percent, used, limit });
    for (tenant, to) in recipients(txn.reader(), target)? {
        enqueue(txn, tenant, None, Mail { to, content: content.clone() })?;
    }
    Ok(())
}

/// Queues a message for each of the tenant's administrators.
pub(crate) fn notify_administrators(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    content: &MailContent,
) -> Result<(), TableError> {
    if !query::mail::is_configured(txn.reader())? {
        return Ok(());
    }
    for (_, to) in administrators(txn.reader(), &[tenant], AdminRole::TenantAdmin)? {
        enqueue(txn, tenant, None, Mail { to, content: content.clone() })?;
    }
    Ok(())
}

/// A user's own limit and a share's go to that user or owner; all others go to administrators.
fn recipients(
    tables: &dyn Reader,
    target: QuotaTarget,
) -> Result<Vec<(TenantId, String)>, TableError> {
    let person = |tenant: TenantId, user: UserId| -> Result<_, TableError> {
        let row = table::get::<Users>(tables, &(tenant, user))?.filter(is_reachable);
        Ok(Vec::from_iter(row.map(|row| (tenant, row.email))))
    };
    match target {
        QuotaTarget::User(tenant, user) => person(tenant, user),
        QuotaTarget::Share(tenant, share) => {
            match table::get::<Shares>(tables, &(tenant, share))?.map(|share| share.owner) {
                Some(Principal::User(owner)) => person(tenant, owner),
                _ => administrators(tables, &[tenant], AdminRole::TenantAdmin),
            }
        }
        QuotaTarget::Group(tenant, _) | QuotaTarget::Tenant(tenant) => {
            administrators(tables, &[tenant], AdminRole::TenantAdmin)
        }
        QuotaTarget::Partner(partner) => {
            let tenants = query::quota::tenants_of(tables, partner)?;
            administrators(tables, &tenants, AdminRole::PartnerAdmin)
        }
    }
}

pub(super) fn is_reachable(user: &User) -> bool {
    matches!(user.status, UserStatus::Active | UserStatus::Pending)
}

fn administrators(
    tables: &dyn Reader,
    tenants: &[TenantId],
    least: AdminRole,
) -> Result<Vec<(TenantId, String)>, TableError> {
    let rows = administrator_rows(tables, tenants, least)?;
    Ok(rows.into_iter().map(|((tenant, _), user)| (tenant, user.email)).collect())
}

/// Returns the administrators who receive a warning.
pub(super) fn administrator_rows(
    tables: &dyn Reader,
    tenants: &[TenantId],
    least: AdminRole,
) -> Result<table::Rows<Users>, TableError> {
    let mut found = Vec::new();
    for tenant in tenants {
        table::scan::<Users>(tables, &(*tenant,), &mut |key, user| {
            if found.len() >= RECIPIENTS_MAX {
                return ControlFlow::Break(());
            }
            if user.admin_role >= Some(least) && is_reachable(&user) {
                found.push((key, user));
            }
            ControlFlow::Continue(())
        })?;
    }
    Ok(found)
}
