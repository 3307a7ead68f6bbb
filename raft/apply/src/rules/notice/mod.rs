//! Delivers in-app notifications (*notices*), and keeps their read state and users' preferences.
//! Each inbox section is bounded, and one author's flood does not displace the others' notices.

mod conflict;
mod follow;
mod handover;
mod mailing;
#[cfg(test)]
mod tests;
mod undelivered;

use std::collections::BTreeSet;

use node_base::{Duration, TenantId, UserId, feature};
use raft_meta::query;
use raft_meta::query::notice::{inbox, newest_keys};
use raft_schema::caller::{Caller, Scope};
use raft_schema::command::notice::NoticeCommand;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::notice::{
    DIGEST_MINUTES_MAX, DIRECT, Inboxes, Mailings, NOTICE_LIFETIME, Notice, NoticeCategory,
    NoticeCounters, NoticeKind, NoticeRange, Notices, NoticesByAge, NoticesByAuthor, SECTION_MAX,
    mail_class,
};
use raft_schema::table::people::{Groups, Principal, UserStatus, Users};
use raft_schema::table::range::RowCursor;
use raft_schema::table::{self, Table};
use raft_schema::tables::{TableError, Writer};

use super::audit::{self, Draft};
use super::{Abort, Txn};

pub(crate) use conflict::notify_authors;
pub(crate) use follow::{forget_follower, limit_digest_time};
pub(crate) use handover::notify_successor;
pub(super) use undelivered::{notify_undelivered, report_undelivered};

/// Notices that one command marks by number.
const MARKS_MAX: usize = 100;
/// Notices from one author to one recipient that are mailed within an hour.
const HOURLY_MAILS_MAX: usize = 20;
const HOUR: Duration = Duration::from_secs(3_600);
/// In a full section, an author with this many notices displaces only their own.
const AUTHOR_SHARE: usize = SECTION_MAX / 4;

type NoticeKey = <Notices as Table>::Key;

pub(super) fn run(txn: &mut Txn<'_>, command: &NoticeCommand) -> Result<CommandOutput, Abort> {
    if txn.user().is_ok() && !txn.viewer()?.actor().scopes().contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    match command {
        NoticeCommand::MarkRead { numbers, up_to } => mark_read(txn, numbers, *up_to)?,
        NoticeCommand::SetPreferences { muted, digest_minutes } => {
            let key = txn.author()?;
            set_preferences(txn, key, muted.clone(), *digest_minutes)?;
        }
        NoticeCommand::Follow { target } => follow::start(txn, *target)?,
        NoticeCommand::Unfollow { target } => follow::stop(txn, *target)?,
        NoticeCommand::Unsubscribe { tenant, user, categories } => {
            let key = (*tenant, *user);
            let row = table::get::<Users>(txn.reader(), &key)?;
            row.filter(|row| row.status != UserStatus::Deleted)
                .ok_or(Refusal::NotFound(ResourceKind::User))?;
            let muted = &inbox(txn.reader(), key)?.muted | categories;
            set_preferences(txn, key, Some(muted), None)?;
        }
        NoticeCommand::RecordDigests { digests } => {
            let mut recorded = 0;
            for digest in digests {
                recorded += u32::from(follow::record_digest(txn, digest)?);
            }
            return Ok(CommandOutput::Processed(recorded));
        }
        NoticeCommand::QueueMail { limit } => {
            return Ok(CommandOutput::Processed(mailing::advance(txn, *limit)?));
        }
    }
    Ok(CommandOutput::Done)
}

/// Notifies a user or a group on behalf of the caller, who has checked the length of any message.
/// Never refuses: a recipient who cannot be notified is skipped.
pub(crate) fn send(
    txn: &mut Txn<'_>,
    recipient: Principal,
    target: Target,
    kind: NoticeKind,
) -> Result<(), Abort> {
    let Caller::User(caller) = txn.caller else { return Ok(()) };
    let (tenant, author) = (caller.tenant, caller.user);
    if caller.is_importing || txn.level()? < feature::NOTICES {
        return Ok(());
    }
    let is_reachable = match recipient {
        Principal::User(user) => {
            user != author && query::people::admit_user(txn.reader(), tenant, user)?.is_ok()
        }
        Principal::Group(group) => table::has::<Groups>(txn.reader(), &(tenant, group))?,
    };
    if !is_reachable {
        return Ok(());
    }
    let mut own = table::all::<Notices>(txn.reader(), &(tenant, recipient, DIRECT))?;
    let is_full = own.len() >= SECTION_MAX;
    own.retain(|(_, row)| row.author == Some(author));
    // Ordinary comments are counted apart, so that they cannot hold back the mail of a mention.
    let is_comment = |kind: &NoticeKind| kind.category() == NoticeCategory::Comments;
    let alike = own.iter().filter(|(_, row)| is_comment(&row.kind) == is_comment(&kind));
    let recent = alike.filter(|(_, row)| txn.now.since(row.at) < HOUR).count();
    if is_full && own.len() >= AUTHOR_SHARE {
        remove(txn.tables, own[0].0)?;
    }
    let category = kind.category();
    let notice = Notice { at: txn.now, author: Some(author), target, kind };
    let number = store(txn, (tenant, recipient, DIRECT), &notice)?;
    if recent < HOURLY_MAILS_MAX {
        let notices = NoticeRange { recipient, category, first: number, last: number };
        mailing::start(txn, tenant, notices, Some(author))?;
    }
    Ok(())
}

/// Notifies a user on behalf of a part of the server, such as the virus scanner. For the limits,
/// all connectors are one author, and each other part is another.
pub(crate) fn send_from_system(
    txn: &mut Txn<'_>,
    (tenant, user): (TenantId, UserId),
    target: Target,
    kind: NoticeKind,
) -> Result<(), TableError> {
    if query::people::admit_user(txn.reader(), tenant, user)?.is_err() {
        return Ok(());
    }
    let recipient = Principal::User(user);
    let mut own = table::all::<Notices>(txn.reader(), &(tenant, recipient, DIRECT))?;
    let is_full = own.len() >= SECTION_MAX;
    own.retain(|(_, row)| match kind {
        NoticeKind::Infected { .. } => matches!(row.kind, NoticeKind::Infected { .. }),
        NoticeKind::LinkDisabled { .. } => matches!(row.kind, NoticeKind::LinkDisabled { .. }),
        NoticeKind::UncheckedFiles => row.kind == NoticeKind::UncheckedFiles,
        NoticeKind::Conflict { .. } => matches!(row.kind, NoticeKind::Conflict { .. }),
        NoticeKind::HandedOver { .. } => matches!(row.kind, NoticeKind::HandedOver { .. }),
        _ => matches!(row.kind, NoticeKind::KeptBack { .. } | NoticeKind::Undone { .. }),
    });
    let recent = own.iter().filter(|(_, row)| txn.now.since(row.at) < HOUR).count();
    if is_full && own.len() >= AUTHOR_SHARE {
        remove(txn.tables, own[0].0)?;
    }
    let category = kind.category();
    let notice = Notice { at: txn.now, author: None, target, kind };
    let number = store(txn, (tenant, recipient, DIRECT), &notice)?;
    if recent < HOURLY_MAILS_MAX {
        let notices = NoticeRange { recipient, category, first: number, last: number };
        mailing::start(txn, tenant, notices, None)?;
    }
    Ok(())
}

/// Adds a notice to a section, and returns its number.
fn store(
    txn: &mut Txn<'_>,
    section: (TenantId, Principal, u8),
    notice: &Notice,
) -> Result<u64, TableError> {
    let tenant = section.0;
    let keys = table::some::<Notices>(txn.reader(), &section, SECTION_MAX)?;
    if keys.len() >= SECTION_MAX {
        remove(txn.tables, keys[0])?;
    }
    // Numbers follow the clock. They therefore do not reveal how many notices other users get,
    // and a restored cluster does not repeat one that a client has seen.
    let last = table::get::<NoticeCounters>(txn.reader(), &(tenant,))?.unwrap_or(0);
    let number = last.saturating_add(1).max(u64::try_from(txn.now.millis()).unwrap_or(0));
    table::put::<NoticeCounters>(txn.tables, &(tenant,), &number)?;
    let key = (tenant, section.1, section.2, number);
    table::put::<Notices>(txn.tables, &key, notice)?;
    index(txn.tables, key, notice)?;
    Ok(number)
}

fn index(tables: &mut dyn Writer, key: NoticeKey, notice: &Notice) -> Result<(), TableError> {
    let (tenant, recipient, section, number) = key;
    if let Some(author) = notice.author {
        table::put::<NoticesByAuthor>(tables, &(tenant, author, number), &recipient)?;
    }
    let entry = (recipient, section, notice.author);
    table::put::<NoticesByAge>(tables, &(notice.at, tenant, number), &entry)
}

fn remove(tables: &mut dyn Writer, key: NoticeKey) -> Result<(), TableError> {
    let (tenant, recipient, section, number) = key;
    let Some(notice) = table::get::<Notices>(tables, &key)? else { return Ok(()) };
    if let Some(author) = notice.author {
        table::delete::<NoticesByAuthor>(tables, &(tenant, author, number))?;
        table::delete::<Mailings>(tables, &(tenant, mail_class(recipient, section), number))?;
    }
    table::delete::<NoticesByAge>(tables, &(notice.at, tenant, number))?;
    table::delete::<Notices>(tables, &key)
}

fn mark_read(txn: &mut Txn<'_>, numbers: &[u64], up_to: Option<u64>) -> Result<(), Abort> {
    if numbers.len() > MARKS_MAX {
        return Err(Refusal::invalid("ids", Invalid::TooMany { max: MARKS_MAX as u64 }).into());
    }
    let key = txn.author()?;
    let mut row = inbox(txn.reader(), key)?;
    let keys = newest_keys(txn.reader(), &txn.viewer()?)?;
    let present: BTreeSet<u64> = keys.into_iter().map(|key| key.3).collect();
    let newest = present.last().copied().unwrap_or(0);
    let read_up_to = row.read_up_to.max(up_to.unwrap_or(0).min(newest));
    row.read_up_to = read_up_to;
    row.read.extend(numbers);
    row.read.retain(|number| *number > read_up_to && present.contains(number));
    Ok(table::put::<Inboxes>(txn.tables, &key, &row)?)
}

fn set_preferences(
    txn: &mut Txn<'_>,
    key: (TenantId, UserId),
    muted: Option<BTreeSet<NoticeCategory>>,
    digest_minutes: Option<u32>,
) -> Result<(), Abort> {
    if digest_minutes.is_some_and(|minutes| !(1..=DIGEST_MINUTES_MAX).contains(&minutes)) {
        let range = Invalid::OutOfRange { min: 1, max: u64::from(DIGEST_MINUTES_MAX) };
        return Err(Refusal::invalid("digest_minutes", range).into());
    }
    let old = inbox(txn.reader(), key)?;
    let mut row = old.clone();
    row.muted = muted.unwrap_or(row.muted);
    row.digest_minutes = digest_minutes.unwrap_or(row.digest_minutes);
    if row == old {
        return Ok(());
    }
    let mut next = row.next_digest_at;
    if row.digest_minutes != old.digest_minutes {
        next = next.map(|_| txn.now.after(row.digest_period()));
    }
    let mailed = NoticeCategory::ALL.into_iter().filter(|it| !row.muted.contains(it));
    let payload = vec![
        ("mail", mailed.map(NoticeCategory::name).collect::<Vec<_>>().join(", ")),
        ("digest_minutes", row.digest_minutes.to_string()),
    ];
    follow::schedule(txn.tables, key, row, next)?;
    let event = Draft::info(Category::Admin, "user.notifications_set", key.1, payload);
    audit::record(txn, key.0, event)
}

/// Deletes up to `limit` notices that have outlived their time, and returns their number.
pub(crate) fn expire(txn: &mut Txn<'_>, limit: u32) -> Result<u32, TableError> {
    let mut worked = 0;
    while worked < limit {
        let oldest = table::range::read::<NoticesByAge>(txn.reader(), &(), None, false, 1)?.pop();
        let Some(((at, tenant, number), (recipient, section, author))) = oldest else { break };
        if at.after(NOTICE_LIFETIME) > query::clock::confirmed_time(txn.reader(), txn.now)? {
            break;
        }
        remove(txn.tables, (tenant, recipient, section, number))?;
        table::delete::<NoticesByAge>(txn.tables, &(at, tenant, number))?;
        if let Some(author) = author {
            table::delete::<NoticesByAuthor>(txn.tables, &(tenant, author, number))?;
        }
        worked += 1;
    }
    Ok(worked)
}

/// Deletes up to `limit` notices that a deleted user wrote, and returns their number.
pub(crate) fn forget_author(
    txn: &mut Txn<'_>,
    author: (TenantId, UserId),
    limit: u32,
) -> Result<u32, TableError> {
    let rows =
        table::range::read::<NoticesByAuthor>(txn.reader(), &author, None, false, limit as usize)?;
    for (key, recipient) in &rows {
        remove(txn.tables, (key.0, *recipient, DIRECT, key.2))?;
        table::delete::<NoticesByAuthor>(txn.tables, key)?;
    }
    Ok(u32::try_from(rows.len()).unwrap_or(limit))
}

/// Drops all mail and digests that were pending when a backup was made: the old cluster may have
/// sent them since.
pub(crate) fn discard_pending(tables: &mut dyn Writer) -> Result<(), TableError> {
    table::clear::<Mailings>(tables)?;
    super::mail::discard_notices(tables)?;
    follow::skip_to_present(tables)
}

/// Indexes an imported tenant's notices by author, and starts its digests from the import.
pub(crate) fn adopt_import(tables: &mut dyn Writer) -> Result<(), TableError> {
    let mut notices = RowCursor::<Notices>::new(&());
    while let Some(((tenant, recipient, _, number), notice)) = notices.next(tables)? {
        if let Some(author) = notice.author {
            table::put::<NoticesByAuthor>(tables, &(tenant, author, number), &recipient)?;
        }
    }
    follow::skip_to_present(tables)
}
