//! Reports to a user that the mail about what they shared was not delivered.

use node_base::{TenantId, UserId, feature};
use raft_meta::query;
use raft_schema::command::mail::DeliveryResult;
use raft_schema::table::acl::Target;
use raft_schema::table::mail::{MailContent, MailKey, MailQueue};
use raft_schema::table::notice::{DIRECT, Notice, NoticeKind, NoticeMail, Notices};
use raft_schema::table::people::{Principal, Users};
use raft_schema::table::share::{InvitationState, Invitations, InvitationsByEmail};
use raft_schema::tables::{Reader, TableError};
use raft_schema::{field, table};

use super::store;
use crate::rules::{Abort, Txn};

/// The newest invitations to one address that are compared with a message.
const INVITATIONS_MAX: usize = 100;

/// Who shared what, and the address that the mail went to.
type Origin = (UserId, Target, String);

/// Notifies the author if this result ends a queued message about a share without its delivery.
pub(crate) fn report_undelivered(
    txn: &mut Txn<'_>,
    key: MailKey,
    result: DeliveryResult,
) -> Result<(), Abort> {
    if matches!(result, DeliveryResult::Sent | DeliveryResult::Deferred)
        || txn.level()? < feature::NOTICES
    {
        return Ok(());
    }
    let Some(row) = table::get::<MailQueue>(txn.reader(), &key)? else { return Ok(()) };
    // A message also expires early if its recipient unsubscribes or loses access.
    if result == DeliveryResult::Expired && txn.now < row.mail.content.expires_at(row.created_at) {
        return Ok(());
    }
    let tenant = row.tenant;
    for origin in origins(txn.reader(), tenant, &row.mail.to, &row.mail.content)? {
        notify_undelivered(txn, tenant, origin)?;
    }
    Ok(())
}

pub(crate) fn notify_undelivered(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    (user, target, address): Origin,
) -> Result<(), TableError> {
    if query::people::admit_user(txn.reader(), tenant, user)?.is_ok() {
        let kind = NoticeKind::Undelivered { address };
        let notice = Notice { at: txn.now, author: None, target, kind };
        store(txn, (tenant, Principal::User(user), DIRECT), &notice)?;
    }
    Ok(())
}

fn origins(
    tables: &dyn Reader,
    tenant: TenantId,
    to: &str,
    content: &MailContent,
) -> Result<Vec<Origin>, TableError> {
    match content {
        MailContent::Translated { content, .. } | MailContent::FromUser { content, .. } => {
            origins(tables, tenant, to, content)
        }
        MailContent::Notice(mail) => Ok(Vec::from_iter(of_notice(tables, tenant, *mail)?)),
        // The message has no id of its invitation, but the same address and end.
        MailContent::Invitation { expires_at, .. } => {
            let (prefix, mut found) = ((tenant, field::folded(to)), Vec::new());
            let rows = table::range::read::<InvitationsByEmail>(
                tables,
                &prefix,
                None,
                true,
                INVITATIONS_MAX,
            )?;
            for ((.., id), share) in rows {
                if let Some(row) = table::get::<Invitations>(tables, &(tenant, share, id))?
                    && row.state == InvitationState::Pending
                    && row.expires_at == *expires_at
                {
                    found.push((row.invited_by, Target::Share(share), row.email));
                }
            }
            Ok(found)
        }
        _ => Ok(Vec::new()),
    }
}

/// Leaves out mail to the members of a group, whose addresses the author did not choose.
fn of_notice(
    tables: &dyn Reader,
    tenant: TenantId,
    NoticeMail { user, notices }: NoticeMail,
) -> Result<Option<Origin>, TableError> {
    let key = (tenant, Principal::User(user), DIRECT, notices.first);
    let Some(Notice { author: Some(author), target, kind: NoticeKind::Shared { .. }, .. }) =
        table::get::<Notices>(tables, &key)?
    else {
        return Ok(None);
    };
    Ok(table::get::<Users>(tables, &(tenant, user))?.map(|row| (author, target, row.email)))
}
