//! Looks up what a queued e-mail needs when it is rendered: time zone, sender and link activity.

use std::collections::BTreeSet;

use node_base::{TenantId, UserId};
use raft_schema::field::folded;
use raft_schema::table;
use raft_schema::table::account_code::AccountMail;
use raft_schema::table::link::{Access, Action, LinkAccesses, LoggedAccess};
use raft_schema::table::mail::{LinkActivity, LinkSummary, MailContent};
use raft_schema::table::people::{User, UserStatus, Users, UtcOffset};
use raft_schema::table::share::InvitationsByEmail;
use raft_schema::tables::{Reader, TableError};

use super::account_code::LinkKey;
use super::people;

/// Returns whether the account or invitation that a message is about no longer has this address.
pub fn is_misaddressed(
    tables: &dyn Reader,
    (tenant, to): (TenantId, &str),
    content: &MailContent,
) -> Result<bool, TableError> {
    let holder = people::user_by_email(tables, tenant, to)?.map(|(id, _)| (tenant, id));
    Ok(match content {
        MailContent::Translated { content, .. } | MailContent::FromUser { content, .. } => {
            is_misaddressed(tables, (tenant, to), content)?
        }
        MailContent::Account(AccountMail::Welcome { key, .. }) => {
            LinkKey::parse(key).map(|key| key.account) != holder
        }
        MailContent::Account(AccountMail::Code { .. }) => holder.is_none(),
        MailContent::Account(
            AccountMail::AppPasswordsRevoked { user, .. }
            | AccountMail::SecurityChange { user, .. },
        ) => holder != Some((tenant, *user)),
        MailContent::Invitation { .. } => {
            holder.is_none()
                && table::all::<InvitationsByEmail>(tables, &(tenant, folded(to)))?.is_empty()
        }
        _ => false,
    })
}

/// Returns the recipient's time zone, or else the sender's.
pub fn utc_offsets(
    tables: &dyn Reader,
    tenant: TenantId,
    to: &str,
    sender: Option<UserId>,
) -> Result<Vec<UtcOffset>, TableError> {
    let recipient = people::user_by_email(tables, tenant, to)?.map(|(id, _)| id);
    for user in recipient.into_iter().chain(sender) {
        let offsets = people::language(tables, tenant, user)?.offsets;
        if !offsets.is_empty() {
            return Ok(offsets);
        }
    }
    Ok(Vec::new())
}

/// Returns the user if they are a person who can still answer a message.
pub fn sender(
    tables: &dyn Reader,
    tenant: TenantId,
    user: Option<UserId>,
) -> Result<Option<User>, TableError> {
    let Some(user) = user else { return Ok(None) };
    Ok(table::get::<Users>(tables, &(tenant, user))?.filter(|row| {
        matches!(row.status, UserStatus::Active | UserStatus::Pending) && !row.is_service_account
    }))
}

/// Returns the entries of the access log that a summary reports, oldest first.
pub fn link_transfers(
    tables: &dyn Reader,
    tenant: TenantId,
    summary: &LinkSummary,
) -> Result<Vec<LoggedAccess>, TableError> {
    let is_upload = summary.activity == LinkActivity::Uploaded;
    let action = if is_upload { Action::Upload } else { Action::Download };
    let series = (tenant, summary.link, 0_u8);
    let (start, limit) = ((tenant, summary.link, 0, summary.first), Access::KEPT[0] as usize);
    let rows = table::range::read::<LinkAccesses>(tables, &series, Some(&start), false, limit)?;
    // One download can take several requests.
    let mut seen = BTreeSet::new();
    let transfers = rows.into_iter().map(|(_, row)| row).filter(|row| {
        let Access { at, ip, email, path, .. } = &row.access;
        row.access.action == action
            && *at < summary.until
            && (is_upload || seen.insert([ip.clone(), email.clone(), path.clone()]))
    });
    Ok(transfers.collect())
}
