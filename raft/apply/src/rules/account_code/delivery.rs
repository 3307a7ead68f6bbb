//! Records what became of a welcome mail.

use node_base::feature;
use raft_meta::query::account_code::{LinkKey, link_digest};
use raft_schema::command::mail::DeliveryResult;
use raft_schema::table;
use raft_schema::table::account_code::{AccountMail, CodeKind};
use raft_schema::table::audit::Category;
use raft_schema::table::mail::{MailContent, MailKey, MailQueue};
use raft_schema::table::people::Users;

use crate::rules::audit::{self, Draft};
use crate::rules::{Abort, Txn};

fn welcome_key(content: &MailContent) -> Option<LinkKey> {
    match content {
        MailContent::Translated { content, .. } | MailContent::FromUser { content, .. } => {
            welcome_key(content)
        }
        MailContent::Account(AccountMail::Welcome { key, .. }) => LinkKey::parse(key),
        _ => None,
    }
}

/// If the result ends a queued welcome mail, audits it. A link that was not delivered ends, and
/// marks its account until it would have expired.
pub(crate) fn settle_welcome(
    txn: &mut Txn<'_>,
    key: MailKey,
    result: DeliveryResult,
) -> Result<(), Abort> {
    if txn.level()? < feature::WELCOME_RESULTS {
        return Ok(());
    }
    let Some(row) = table::get::<MailQueue>(txn.reader(), &key)? else { return Ok(()) };
    let Some(LinkKey { account, secret }) = welcome_key(&row.mail.content) else { return Ok(()) };
    if !table::has::<Users>(txn.reader(), &account)? {
        return Ok(());
    }
    let reason = match result {
        DeliveryResult::Sent => {
            let draft = Draft::info(Category::Admin, "user.welcome_sent", account.1, Vec::new());
            return audit::record(txn, account.0, draft);
        }
        DeliveryResult::Rejected => "rejected",
        DeliveryResult::Expired if txn.now >= row.mail.content.expires_at(row.created_at) => {
            "expired"
        }
        // A message also leaves the queue early if its link has ended.
        DeliveryResult::Expired | DeliveryResult::Deferred => return Ok(()),
    };
    let digest = link_digest(secret);
    super::update(txn, account, |state| {
        if let Some(code) = state.codes.iter_mut().find(|code| code.digest == digest) {
            code.kind = CodeKind::Undelivered;
        }
    })?;
    let payload = vec![("reason", reason.to_owned())];
    let draft = Draft::warning(Category::Admin, "user.welcome_failed", account.1, payload);
    audit::record(txn, account.0, draft)
}
