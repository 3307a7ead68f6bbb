//! Adds, edits, deletes and resolves threaded comments on files. Commenting requires READ.

pub(crate) mod imported;
mod mention;
mod store;
#[cfg(test)]
pub(crate) mod tests;

use node_base::{CommentId, FileId, Permission, UserId};

use self::store::CommentKey;
pub(crate) use self::store::{expire, forget, restore};
use raft_meta::query::comment::{is_in_history, may_moderate, view};
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::command::comment::{CommentCommand, CommentContent, ERASED_MAX, WrittenComment};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table::audit::Category;
use raft_schema::table::comment::{
    COMMENTS_MAX, Comment, CommentRate, CommentRates, CommentTexts, Comments, EDITS_MAX,
    RATE_WINDOW, TEXT_BYTES_MAX, WRITES_MAX,
};
use raft_schema::table::item::ItemId;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::item::tree::load_live;
use super::{Abort, Txn};
use crate::rules::authorize;

pub(super) fn run(txn: &mut Txn<'_>, command: &CommentCommand) -> Result<CommandOutput, Abort> {
    let (tenant, _) = txn.author()?;
    let written = |comment| CommandOutput::Comment(Box::new(comment));
    match command {
        CommentCommand::AddComment { file, reply_to, content } => {
            add(txn, *file, *reply_to, content).map(written)
        }
        CommentCommand::EditComment { file, id, content } => {
            edit(txn, (tenant, *file, *id), content).map(written)
        }
        CommentCommand::DeleteComment { file, id } => {
            delete(txn, (tenant, *file, *id)).map(|()| CommandOutput::Done)
        }
        CommentCommand::ResolveThread { file, id, is_resolved } => {
            resolve(txn, (tenant, *file, *id), *is_resolved).map(|()| CommandOutput::Done)
        }
        CommentCommand::EraseComments { author, comments } => {
            erase(txn, *author, comments).map(CommandOutput::Processed)
        }
    }
}

fn require_write_scope(txn: &Txn<'_>) -> Result<(), Refusal> {
    match txn.user()?.scopes.contains(Scope::FilesWrite) {
        true => Ok(()),
        false => Err(Refusal::ScopeMissing(Scope::FilesWrite)),
    }
}

/// Returns a file that the caller may comment on.
fn open(txn: &mut Txn<'_>, file: FileId) -> Result<Chain, Abort> {
    let chain = load_live(txn, ItemId::File(file), Permission::Read)?;
    require_write_scope(txn)?;
    Ok(chain)
}

fn load(txn: &Txn<'_>, key: CommentKey) -> Result<Comment, Abort> {
    Ok(table::get::<Comments>(txn.reader(), &key)?
        .ok_or(Refusal::NotFound(ResourceKind::Comment))?)
}

fn load_undeleted(txn: &Txn<'_>, key: CommentKey) -> Result<Comment, Abort> {
    let row = load(txn, key)?;
    if row.is_deleted { Err(Refusal::NotFound(ResourceKind::Comment).into()) } else { Ok(row) }
}

fn load_thread(
    txn: &Txn<'_>,
    file: &Chain,
    key: CommentKey,
) -> Result<(CommentKey, Comment), Abort> {
    if !is_in_history(txn.reader(), &txn.viewer()?, (key.1, file), key.2)? {
        return Err(Refusal::NotFound(ResourceKind::Comment).into());
    }
    let key = (key.0, key.1, load(txn, key)?.thread.unwrap_or(key.2));
    Ok((key, load(txn, key)?))
}

pub(crate) fn check_text(text: &str) -> Result<(), Refusal> {
    if text.trim().is_empty() {
        return Err(Refusal::invalid("text", Invalid::Empty));
    }
    if text.len() > TEXT_BYTES_MAX {
        return Err(Refusal::invalid("text", Invalid::TooLong { max: TEXT_BYTES_MAX as u64 }));
    }
    if text.chars().any(|c| c.is_control() && !matches!(c, '\n' | '\r' | '\t')) {
        let rule = "cannot contain control characters other than line breaks and tabs";
        return Err(field::rule("text", rule));
    }
    Ok(())
}

fn count_write(txn: &mut Txn<'_>) -> Result<(), Abort> {
    let (key, now) = (txn.author()?, txn.now);
    // A window that starts in the future is from before a reset of the clock.
    let rate = table::get::<CommentRates>(txn.reader(), &key)?
        .filter(|rate| rate.since <= now && now.since(rate.since) < RATE_WINDOW)
        .unwrap_or(CommentRate { since: now, writes: 0 });
    if rate.writes >= WRITES_MAX {
        return Err(Refusal::Throttled { until: rate.since.after(RATE_WINDOW) }.into());
    }
    let rate = CommentRate { writes: rate.writes + 1, ..rate };
    Ok(table::put::<CommentRates>(txn.tables, &key, &rate)?)
}

/// Writes an audit event. It never has the text, which would then outlive its deletion.
fn record(
    txn: &mut Txn<'_>,
    action: &'static str,
    (tenant, file, id): CommentKey,
    row: &Comment,
) -> Result<(), Abort> {
    let mut payload = vec![("comment_id", id.to_string()), ("author_id", row.author.to_string())];
    payload.extend(row.thread.map(|thread| ("thread_id", thread.to_string())));
    audit::record(txn, tenant, Draft::info(Category::Sharing, action, file, payload))
}

fn add(
    txn: &mut Txn<'_>,
    file: FileId,
    reply_to: Option<CommentId>,
    content: &CommentContent,
) -> Result<WrittenComment, Abort> {
    let (tenant, author) = txn.author()?;
    let chain = open(txn, file)?;
    check_text(&content.text)?;
    let thread = reply_to.map(|id| load_thread(txn, &chain, (tenant, file, id))).transpose()?;
    if store::summary(txn, (tenant, file))?.count >= COMMENTS_MAX {
        let rule = format!("a file can have {COMMENTS_MAX} comments; delete some first");
        return Err(field::rule("text", &rule).into());
    }
    count_write(txn)?;
    let mentions = mention::resolve(txn, (file, &chain), reply_to, content, &[])?;
    if let Some((key, first)) = &thread
        && first.resolved.is_some()
    {
        set_resolved(txn, *key, first.clone(), false)?;
    }
    let key: CommentKey = (tenant, file, txn.new_id());
    let row = Comment {
        number: 0,
        thread: thread.map(|(key, _)| key.2),
        replies: 0,
        author,
        created_at: txn.now,
        edits: 0,
        written_at: txn.now,
        mentions: mentions.users,
        resolved: None,
        is_deleted: false,
    };
    let row = store::insert(txn, key, row, Some(&content.text))?;
    mention::notify_mentioned(txn, key, &row, &[])?;
    let in_thread = mention::notify_thread(txn, &chain, key, &row)?;
    mention::notify_followers(txn, &chain, key, &row, &in_thread)?;
    record(txn, "comment.created", key, &row)?;
    written(txn, key, &row, mentions.rejected)
}

fn edit(
    txn: &mut Txn<'_>,
    key: CommentKey,
    content: &CommentContent,
) -> Result<WrittenComment, Abort> {
    let chain = open(txn, key.1)?;
    let old = load_undeleted(txn, key)?;
    if old.author != txn.author()?.1 {
        return Err(Refusal::OwnerOnly.into());
    }
    check_text(&content.text)?;
    count_write(txn)?;
    let mentions = mention::resolve(txn, (key.1, &chain), Some(key.2), content, &old.mentions)?;
    let text = table::get::<CommentTexts>(txn.reader(), &key)?;
    if text.as_ref() == Some(&content.text) && mentions.users == old.mentions {
        return written(txn, key, &old, mentions.rejected);
    }
    if old.edits >= EDITS_MAX {
        let rule = format!("a comment can be edited {EDITS_MAX} times; write a reply instead");
        return Err(field::rule("text", &rule).into());
    }
    store::keep_if_protected(txn, key, &old, false)?;
    let (edits, written_at) = (old.edits + 1, txn.now);
    let row = Comment { edits, written_at, mentions: mentions.users, ..old.clone() };
    store::update(txn, key, &row)?;
    table::put::<CommentTexts>(txn.tables, &key, &content.text)?;
    mention::notify_mentioned(txn, key, &row, &old.mentions)?;
    record(txn, "comment.edited", key, &row)?;
    written(txn, key, &row, mentions.rejected)
}

fn written(
    txn: &Txn<'_>,
    key: CommentKey,
    row: &Comment,
    not_notified: Vec<String>,
) -> Result<WrittenComment, Abort> {
    let view = view(txn.reader(), &txn.viewer()?, (key.2, row), false)?;
    Ok(WrittenComment { view, not_notified })
}

fn delete(txn: &mut Txn<'_>, key: CommentKey) -> Result<(), Abort> {
    let chain = open(txn, key.1)?;
    let row = load_undeleted(txn, key)?;
    if row.author != txn.author()?.1 {
        let viewer = txn.viewer()?;
        if !may_moderate(txn.reader(), &viewer, &chain)? {
            return Err(Refusal::OwnerOnly.into());
        }
        // Records an administrator's override.
        authorize::require(txn, &chain, Permission::ManagePermissions)?;
    }
    store::delete(txn, key, &row)?;
    record(txn, "comment.deleted", key, &row)
}

fn resolve(txn: &mut Txn<'_>, key: CommentKey, is_resolved: bool) -> Result<(), Abort> {
    let chain = open(txn, key.1)?;
    let (key, first) = load_thread(txn, &chain, key)?;
    if first.resolved.is_some() == is_resolved {
        return Ok(());
    }
    count_write(txn)?;
    set_resolved(txn, key, first, is_resolved)
}

fn set_resolved(
    txn: &mut Txn<'_>,
    key: CommentKey,
    first: Comment,
    is_resolved: bool,
) -> Result<(), Abort> {
    let first = Comment { resolved: is_resolved.then_some((txn.now, txn.author()?.1)), ..first };
    store::update(txn, key, &first)?;
    record(txn, if is_resolved { "comment.resolved" } else { "comment.reopened" }, key, &first)
}

fn erase(
    txn: &mut Txn<'_>,
    author: UserId,
    comments: &[(FileId, CommentId)],
) -> Result<u32, Abort> {
    authorize::require_admin(txn)?;
    require_write_scope(txn)?;
    if comments.len() > ERASED_MAX {
        let most = Invalid::TooMany { max: ERASED_MAX as u64 };
        return Err(Refusal::invalid("comments", most).into());
    }
    let (tenant, mut erased) = (txn.author()?.0, 0);
    for (file, id) in comments {
        let key = (tenant, *file, *id);
        let row = table::get::<Comments>(txn.reader(), &key)?;
        if let Some(row) = row.filter(|row| row.author == author && !row.is_deleted) {
            store::delete(txn, key, &row)?;
            record(txn, "comment.deleted", key, &row)?;
            erased += 1;
        }
    }
    Ok(erased)
}
