//! Writes the rows of comments, keeps protected texts, and removes what is purged or released.

use node_base::plant::{self, Bug};
use node_base::{CommentId, FileId, TenantId, Timestamp};
use raft_meta::query::clock::confirmed_time;
use raft_meta::query::compliance::coverage::Coverage;
use raft_schema::chain::Chain;
use raft_schema::command::comment::SavedComment;
use raft_schema::table;
use raft_schema::table::comment::{
    Comment, CommentTexts, CommentedFile, CommentedFiles, Comments, KeptText, KeptTextSweeps,
    KeptTexts, TextRemoval,
};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::tables::TableError;

use crate::rules::{Step, Stop};

/// The most kept texts that one round of expiry examines.
const SWEEP_MAX: usize = 256;

pub(super) type CommentKey = (TenantId, FileId, CommentId);

pub(super) fn summary(
    step: &Step<'_>,
    file: (TenantId, FileId),
) -> Result<CommentedFile, TableError> {
    Ok(table::get::<CommentedFiles>(step.reader(), &file)?.unwrap_or_default())
}

/// Records a change that adds this many rows, and returns the file's new revision.
fn note_change(step: &mut Step<'_>, key: CommentKey, added: i32) -> Result<u64, TableError> {
    let old = summary(step, (key.0, key.1))?;
    let count = old.count.saturating_add_signed(added);
    let new = CommentedFile { count, revision: old.revision + 1 };
    table::put::<CommentedFiles>(step.tables, &(key.0, key.1), &new)?;
    Ok(new.revision)
}

/// Changes the number of replies in the thread of `row`, and returns the thread's first comment.
fn count_replies(
    step: &mut Step<'_>,
    key: CommentKey,
    row: &Comment,
    added: i32,
) -> Result<Option<(CommentKey, Comment)>, TableError> {
    let Some(key) = row.thread.map(|thread| (key.0, key.1, thread)) else { return Ok(None) };
    let Some(mut first) = table::get::<Comments>(step.reader(), &key)? else { return Ok(None) };
    first.replies = first.replies.saturating_add_signed(added);
    table::put::<Comments>(step.tables, &key, &first)?;
    Ok(Some((key, first)))
}

/// Adds a comment after all others, and returns its row.
pub(super) fn insert(
    step: &mut Step<'_>,
    key: CommentKey,
    row: Comment,
    text: Option<&String>,
) -> Result<Comment, TableError> {
    let row = Comment { number: note_change(step, key, 1)?, replies: 0, ..row };
    table::put::<Comments>(step.tables, &key, &row)?;
    if let Some(text) = text {
        table::put::<CommentTexts>(step.tables, &key, text)?;
    }
    count_replies(step, key, &row, 1)?;
    Ok(row)
}

pub(super) fn update(
    step: &mut Step<'_>,
    key: CommentKey,
    row: &Comment,
) -> Result<(), TableError> {
    note_change(step, key, 0)?;
    table::put::<Comments>(step.tables, &key, row)
}

/// Removes a comment's rows, and returns the first comment of its thread if it was a reply.
fn remove(
    step: &mut Step<'_>,
    key: CommentKey,
    row: &Comment,
) -> Result<Option<(CommentKey, Comment)>, TableError> {
    note_change(step, key, -1)?;
    table::delete::<CommentTexts>(step.tables, &key)?;
    table::delete::<Comments>(step.tables, &key)?;
    count_replies(step, key, row, -1)
}

/// Deletes a comment, but not the replies to it.
pub(super) fn delete(step: &mut Step<'_>, key: CommentKey, row: &Comment) -> Result<(), Stop> {
    keep_if_protected(step, key, row, true)?;
    if row.replies > 0 && !plant::on(Bug::DropRepliesWithComment) {
        table::delete::<CommentTexts>(step.tables, &key)?;
        let row = Comment { is_deleted: true, mentions: Vec::new(), ..row.clone() };
        return Ok(update(step, key, &row)?);
    }
    if let Some((key, first)) = remove(step, key, row)?
        && first.is_deleted
        && first.replies == 0
    {
        remove(step, key, &first)?;
    }
    Ok(())
}

/// Returns whether a text is protected, as a version of its file from the same time would be.
fn is_protected(
    step: &Step<'_>,
    (tenant, file): (TenantId, FileId),
    written_at: Timestamp,
) -> Result<bool, TableError> {
    let tables = step.reader();
    let Some(mut coverage) = Coverage::of(tables, tenant)? else { return Ok(false) };
    let Some(item) = table::get::<Items>(tables, &(tenant, ItemId::File(file)))? else {
        return Ok(false);
    };
    let now = confirmed_time(tables, step.now)?;
    Ok(coverage.protection(tables, (file, &item), written_at, now)?.is_some())
}

/// Keeps the text that is about to be edited or deleted, if a rule requires it. The caller is not
/// refused, because that would reveal a legal hold.
pub(super) fn keep_if_protected(
    step: &mut Step<'_>,
    key: CommentKey,
    row: &Comment,
    is_deletion: bool,
) -> Result<(), Stop> {
    if is_protected(step, (key.0, key.1), row.written_at)?
        && let Some(text) = table::get::<CommentTexts>(step.reader(), &key)?
    {
        let removal = TextRemoval { at: step.now, by: step.who()?.1, is_deletion };
        let kept = KeptText { comment: row.clone(), text, removal };
        table::put::<KeptTexts>(step.tables, &(key.0, key.1, key.2, row.edits), &kept)?;
    }
    Ok(())
}

/// Examines the next kept texts, deletes those that nothing protects, and returns their number.
pub(crate) fn expire(step: &mut Step<'_>, limit: usize) -> Result<usize, TableError> {
    let (start, limit) = (table::get::<KeptTextSweeps>(step.reader(), &())?, limit.min(SWEEP_MAX));
    let rows =
        table::range::read::<KeptTexts>(step.reader(), &(), start.as_ref(), false, limit + 1)?;
    match rows.get(limit) {
        Some((next, _)) => table::put::<KeptTextSweeps>(step.tables, &(), next)?,
        None if start.is_some() => table::delete::<KeptTextSweeps>(step.tables, &())?,
        None => {}
    }
    let mut deleted = 0;
    for (key, kept) in rows.iter().take(limit) {
        if !is_protected(step, (key.0, key.1), kept.comment.written_at)? {
            table::delete::<KeptTexts>(step.tables, key)?;
            deleted += 1;
        }
    }
    Ok(deleted)
}

/// Removes up to `limit` comments and kept texts of a purged file, and returns how many. Nothing is
/// left if they are fewer than `limit`.
pub(crate) fn forget(
    step: &mut Step<'_>,
    tenant: TenantId,
    item: ItemId,
    limit: usize,
) -> Result<usize, TableError> {
    let ItemId::File(file) = item else { return Ok(0) };
    // The first lookup is cached for a tenant without comments.
    if table::some::<CommentedFiles>(step.reader(), &(tenant,), 1)?.is_empty()
        || !table::has::<CommentedFiles>(step.reader(), &(tenant, file))?
    {
        return Ok(0);
    }
    let kept = table::some::<KeptTexts>(step.reader(), &(tenant, file), limit)?;
    for key in &kept {
        table::delete::<KeptTexts>(step.tables, key)?;
    }
    let left = limit - kept.len();
    let rows = table::range::read::<Comments>(step.reader(), &(tenant, file), None, false, left)?;
    for (key, row) in &rows {
        remove(step, *key, row)?;
    }
    if rows.len() < left {
        table::delete::<CommentedFiles>(step.tables, &(tenant, file))?;
    }
    Ok(kept.len() + rows.len())
}

/// Adds comments from a backup to the file that was restored from it. Nobody is notified.
pub(crate) fn restore(
    step: &mut Step<'_>,
    (tenant, file): (TenantId, FileId),
    comments: &[SavedComment],
) -> Result<(), TableError> {
    // Users can purge the file, or delete a thread, between two batches.
    if Chain::of(step.reader(), tenant, ItemId::File(file))?.is_none() {
        return Ok(());
    }
    for SavedComment { id, row, text } in comments {
        let exists = |id| table::has::<Comments>(step.reader(), &(tenant, file, id));
        if !exists(*id)? && row.thread.map_or(Ok(true), exists)? {
            insert(step, (tenant, file, *id), row.clone(), text.as_ref())?;
        }
    }
    Ok(())
}
