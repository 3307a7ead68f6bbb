//! Adding, editing, deleting and resolving comments.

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
use raft_schema::outcome::{Answer, Invalid, Noun, Refusal};
use raft_schema::table::audit::Category;
use raft_schema::table::comment::{
    COMMENTS_MAX, Comment, CommentRate, CommentRates, CommentTexts, Comments, EDITS_MAX,
    RATE_WINDOW, TEXT_BYTES_MAX, WRITES_MAX,
};
use raft_schema::table::item::ItemId;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::item::place::live;
use super::{Step, Stop};
use crate::rules::authorize;

pub(super) fn run(step: &mut Step<'_>, command: &CommentCommand) -> Result<Answer, Stop> {
    let (tenant, _) = step.who()?;
    let written = |comment| Answer::Comment(Box::new(comment));
    match command {
        CommentCommand::AddComment { file, reply_to, content } => {
            add(step, *file, *reply_to, content).map(written)
        }
        CommentCommand::EditComment { file, id, content } => {
            edit(step, (tenant, *file, *id), content).map(written)
        }
        CommentCommand::DeleteComment { file, id } => {
            delete(step, (tenant, *file, *id)).map(|()| Answer::Done)
        }
        CommentCommand::ResolveThread { file, id, is_resolved } => {
            resolve(step, (tenant, *file, *id), *is_resolved).map(|()| Answer::Done)
        }
        CommentCommand::EraseComments { author, comments } => {
            erase(step, *author, comments).map(Answer::Worked)
        }
    }
}

fn require_write_scope(step: &Step<'_>) -> Result<(), Refusal> {
    match step.user()?.scopes.contains(Scope::FilesWrite) {
        true => Ok(()),
        false => Err(Refusal::ScopeMissing(Scope::FilesWrite)),
    }
}

/// Returns a file that the caller may comment on.
fn open(step: &mut Step<'_>, file: FileId) -> Result<Chain, Stop> {
    let chain = live(step, ItemId::File(file), Permission::Read)?;
    require_write_scope(step)?;
    Ok(chain)
}

fn load(step: &Step<'_>, key: CommentKey) -> Result<Comment, Stop> {
    Ok(table::get::<Comments>(step.reader(), &key)?.ok_or(Refusal::NotFound(Noun::Comment))?)
}

fn load_undeleted(step: &Step<'_>, key: CommentKey) -> Result<Comment, Stop> {
    let row = load(step, key)?;
    if row.is_deleted { Err(Refusal::NotFound(Noun::Comment).into()) } else { Ok(row) }
}

/// Returns the first comment of the thread that a comment is in.
fn load_thread(
    step: &Step<'_>,
    file: &Chain,
    key: CommentKey,
) -> Result<(CommentKey, Comment), Stop> {
    if !is_in_history(step.reader(), &step.viewer()?, (key.1, file), key.2)? {
        return Err(Refusal::NotFound(Noun::Comment).into());
    }
    let key = (key.0, key.1, load(step, key)?.thread.unwrap_or(key.2));
    Ok((key, load(step, key)?))
}

/// Checks the length and the characters of a text.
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

/// Counts a write against the caller's rate limit.
fn count_write(step: &mut Step<'_>) -> Result<(), Stop> {
    let (key, now) = (step.who()?, step.now);
    // A window that starts in the future is from before a reset of the clock.
    let rate = table::get::<CommentRates>(step.reader(), &key)?
        .filter(|rate| rate.since <= now && now.since(rate.since) < RATE_WINDOW)
        .unwrap_or(CommentRate { since: now, writes: 0 });
    if rate.writes >= WRITES_MAX {
        return Err(Refusal::Throttled { until: rate.since.after(RATE_WINDOW) }.into());
    }
    let rate = CommentRate { writes: rate.writes + 1, ..rate };
    Ok(table::put::<CommentRates>(step.tables, &key, &rate)?)
}

/// Writes an audit event. It never has the text, which would then outlive its deletion.
fn record(
    step: &mut Step<'_>,
    action: &'static str,
    (tenant, file, id): CommentKey,
    row: &Comment,
) -> Result<(), Stop> {
    let mut payload = vec![("comment_id", id.to_string()), ("author_id", row.author.to_string())];
    payload.extend(row.thread.map(|thread| ("thread_id", thread.to_string())));
    audit::record(step, tenant, Draft::info(Category::Sharing, action, file, payload))
}

fn add(
    step: &mut Step<'_>,
    file: FileId,
    reply_to: Option<CommentId>,
    content: &CommentContent,
) -> Result<WrittenComment, Stop> {
    let (tenant, author) = step.who()?;
    let chain = open(step, file)?;
    check_text(&content.text)?;
    let thread = reply_to.map(|id| load_thread(step, &chain, (tenant, file, id))).transpose()?;
    if store::summary(step, (tenant, file))?.count >= COMMENTS_MAX {
        let rule = format!("a file can have {COMMENTS_MAX} comments; delete some first");
        return Err(field::rule("text", &rule).into());
    }
    count_write(step)?;
    let mentions = mention::resolve(step, (file, &chain), reply_to, content, &[])?;
    if let Some((key, first)) = &thread
        && first.resolved.is_some()
    {
        set_resolved(step, *key, first.clone(), false)?;
    }
    let key: CommentKey = (tenant, file, step.new_id());
    let row = Comment {
        number: 0,
        thread: thread.map(|(key, _)| key.2),
        replies: 0,
        author,
        created_at: step.now,
        edits: 0,
        written_at: step.now,
        mentions: mentions.users,
        resolved: None,
        is_deleted: false,
    };
    let row = store::insert(step, key, row, Some(&content.text))?;
    mention::notify_mentioned(step, key, &row, &[])?;
    let in_thread = mention::notify_thread(step, &chain, key, &row)?;
    mention::notify_followers(step, &chain, key, &row, &in_thread)?;
    record(step, "comment.created", key, &row)?;
    written(step, key, &row, mentions.rejected)
}

fn edit(
    step: &mut Step<'_>,
    key: CommentKey,
    content: &CommentContent,
) -> Result<WrittenComment, Stop> {
    let chain = open(step, key.1)?;
    let old = load_undeleted(step, key)?;
    if old.author != step.who()?.1 {
        return Err(Refusal::OwnerOnly.into());
    }
    check_text(&content.text)?;
    count_write(step)?;
    let mentions = mention::resolve(step, (key.1, &chain), Some(key.2), content, &old.mentions)?;
    let text = table::get::<CommentTexts>(step.reader(), &key)?;
    if text.as_ref() == Some(&content.text) && mentions.users == old.mentions {
        return written(step, key, &old, mentions.rejected);
    }
    if old.edits >= EDITS_MAX {
        let rule = format!("a comment can be edited {EDITS_MAX} times; write a reply instead");
        return Err(field::rule("text", &rule).into());
    }
    store::keep_if_protected(step, key, &old, false)?;
    let (edits, written_at) = (old.edits + 1, step.now);
    let row = Comment { edits, written_at, mentions: mentions.users, ..old.clone() };
    store::update(step, key, &row)?;
    table::put::<CommentTexts>(step.tables, &key, &content.text)?;
    mention::notify_mentioned(step, key, &row, &old.mentions)?;
    record(step, "comment.edited", key, &row)?;
    written(step, key, &row, mentions.rejected)
}

fn written(
    step: &Step<'_>,
    key: CommentKey,
    row: &Comment,
    not_notified: Vec<String>,
) -> Result<WrittenComment, Stop> {
    let view = view(step.reader(), &step.viewer()?, (key.2, row), false)?;
    Ok(WrittenComment { view, not_notified })
}

fn delete(step: &mut Step<'_>, key: CommentKey) -> Result<(), Stop> {
    let chain = open(step, key.1)?;
    let row = load_undeleted(step, key)?;
    if row.author != step.who()?.1 {
        let viewer = step.viewer()?;
        if !may_moderate(step.reader(), &viewer, &chain)? {
            return Err(Refusal::OwnerOnly.into());
        }
        // Records an administrator's override.
        authorize::require(step, &chain, Permission::ManagePermissions)?;
    }
    store::delete(step, key, &row)?;
    record(step, "comment.deleted", key, &row)
}

fn resolve(step: &mut Step<'_>, key: CommentKey, is_resolved: bool) -> Result<(), Stop> {
    let chain = open(step, key.1)?;
    let (key, first) = load_thread(step, &chain, key)?;
    if first.resolved.is_some() == is_resolved {
        return Ok(());
    }
    count_write(step)?;
    set_resolved(step, key, first, is_resolved)
}

fn set_resolved(
    step: &mut Step<'_>,
    key: CommentKey,
    first: Comment,
    is_resolved: bool,
) -> Result<(), Stop> {
    let first = Comment { resolved: is_resolved.then_some((step.now, step.who()?.1)), ..first };
    store::update(step, key, &first)?;
    record(step, if is_resolved { "comment.resolved" } else { "comment.reopened" }, key, &first)
}

fn erase(
    step: &mut Step<'_>,
    author: UserId,
    comments: &[(FileId, CommentId)],
) -> Result<u32, Stop> {
    authorize::require_admin(step)?;
    require_write_scope(step)?;
    if comments.len() > ERASED_MAX {
        let most = Invalid::TooMany { max: ERASED_MAX as u64 };
        return Err(Refusal::invalid("comments", most).into());
    }
    let (tenant, mut erased) = (step.who()?.0, 0);
    for (file, id) in comments {
        let key = (tenant, *file, *id);
        let row = table::get::<Comments>(step.reader(), &key)?;
        if let Some(row) = row.filter(|row| row.author == author && !row.is_deleted) {
            store::delete(step, key, &row)?;
            record(step, "comment.deleted", key, &row)?;
            erased += 1;
        }
    }
    Ok(erased)
}
