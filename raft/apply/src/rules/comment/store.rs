//! Stores comments and their counters. An edited or deleted text is *kept* for as long as a legal
//! hold or retention policy protects it.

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

use crate::rules::{Abort, Txn};

const SWEEP_MAX: usize = 256;

pub(super) type CommentKey = (TenantId, FileId, CommentId);

pub(super) fn summary(
    txn: &Txn<'_>,
    file: (TenantId, FileId),
) -> Result<CommentedFile, TableError> {
    Ok(table::get::<CommentedFiles>(txn.reader(), &file)?.unwrap_or_default())
}

/// Records a change that adds this many rows, and returns the file's new revision.
fn note_change(txn: &mut Txn<'_>, key: CommentKey, added: i32) -> Result<u64, TableError> {
    let old = summary(txn, (key.0, key.1))?;
    let count = old.count.saturating_add_signed(added);
    let new = CommentedFile { count, revision: old.revision + 1 };
    table::put::<CommentedFiles>(txn.tables, &(key.0, key.1), &new)?;
    Ok(new.revision)
}

/// Changes the number of replies in the thread of `row`, and returns the thread's first comment.
fn count_replies(
    txn: &mut Txn<'_>,
    key: CommentKey,
    row: &Comment,
    added: i32,
) -> Result<Option<(CommentKey, Comment)>, TableError> {
    let Some(key) = row.thread.map(|thread| (key.0, key.1, thread)) else { return Ok(None) };
    let Some(mut first) = table::get::<Comments>(txn.reader(), &key)? else { return Ok(None) };
    first.replies = first.replies.saturating_add_signed(added);
    table::put::<Comments>(txn.tables, &key, &first)?;
    Ok(Some((key, first)))
}

/// Adds a comment after all others, and returns its row.
pub(super) fn insert(
    txn: &mut Txn<'_>,
    key: CommentKey,
    row: Comment,
    text: Option<&String>,
) -> Result<Comment, TableError> {
    let row = Comment { number: note_change(txn, key, 1)?, replies: 0, ..row };
    table::put::<Comments>(txn.tables, &key, &row)?;
    if let Some(text) = text {
        table::put::<CommentTexts>(txn.tables, &key, text)?;
    }
    count_replies(txn, key, &row, 1)?;
    Ok(row)
}

pub(super) fn update(txn: &mut Txn<'_>, key: CommentKey, row: &Comment) -> Result<(), TableError> {
    note_change(txn, key, 0)?;
    table::put::<Comments>(txn.tables, &key, row)
}

/// Removes a comment's rows, and returns the first comment of its thread if it was a reply.
fn remove(
    txn: &mut Txn<'_>,
    key: CommentKey,
    row: &Comment,
) -> Result<Option<(CommentKey, Comment)>, TableError> {
    note_change(txn, key, -1)?;
    table::delete::<CommentTexts>(txn.tables, &key)?;
    table::delete::<Comments>(txn.tables, &key)?;
    count_replies(txn, key, row, -1)
}

/// Deletes a comment, but not the replies to it.
pub(super) fn delete(txn: &mut Txn<'_>, key: CommentKey, row: &Comment) -> Result<(), Abort> {
    keep_if_protected(txn, key, row, true)?;
    if row.replies > 0 && !plant::on(Bug::DropRepliesWithComment) {
        table::delete::<CommentTexts>(txn.tables, &key)?;
        let row = Comment { is_deleted: true, mentions: Vec::new(), ..row.clone() };
        return Ok(update(txn, key, &row)?);
    }
    if let Some((key, first)) = remove(txn, key, row)?
        && first.is_deleted
        && first.replies == 0
    {
        remove(txn, key, &first)?;
    }
    Ok(())
}

/// Returns whether a text is protected, as a version of its file from the same time would be.
fn is_protected(
    txn: &Txn<'_>,
    (tenant, file): (TenantId, FileId),
    written_at: Timestamp,
) -> Result<bool, TableError> {
    let tables = txn.reader();
    if raft_meta::query::restore::are_purges_paused(tables, tenant)? {
        return Ok(true);
    }
    let Some(mut coverage) = Coverage::of(tables, tenant)? else { return Ok(false) };
    let Some(item) = table::get::<Items>(tables, &(tenant, ItemId::File(file)))? else {
        return Ok(false);
    };
    let now = confirmed_time(tables, txn.now)?;
    Ok(coverage.protection(tables, (file, &item), written_at, now)?.is_some())
}

/// Keeps the text that is about to be edited or deleted, if it is protected. The caller is not
/// refused, because that would reveal a legal hold.
pub(super) fn keep_if_protected(
    txn: &mut Txn<'_>,
    key: CommentKey,
    row: &Comment,
    is_deletion: bool,
) -> Result<(), Abort> {
    if is_protected(txn, (key.0, key.1), row.written_at)?
        && let Some(text) = table::get::<CommentTexts>(txn.reader(), &key)?
    {
        let removal = TextRemoval { at: txn.now, by: txn.author()?.1, is_deletion };
        let kept = KeptText { comment: row.clone(), text, removal };
        table::put::<KeptTexts>(txn.tables, &(key.0, key.1, key.2, row.edits), &kept)?;
    }
    Ok(())
}

/// Examines the next kept texts, deletes those that nothing protects, and returns their number.
pub(crate) fn expire(txn: &mut Txn<'_>, limit: usize) -> Result<usize, TableError> {
    let (start, limit) = (table::get::<KeptTextSweeps>(txn.reader(), &())?, limit.min(SWEEP_MAX));
    let rows =
        table::range::read::<KeptTexts>(txn.reader(), &(), start.as_ref(), false, limit + 1)?;
    match rows.get(limit) {
        Some((next, _)) => table::put::<KeptTextSweeps>(txn.tables, &(), next)?,
        None if start.is_some() => table::delete::<KeptTextSweeps>(txn.tables, &())?,
        None => {}
    }
    let mut deleted = 0;
    for (key, kept) in rows.iter().take(limit) {
        if !is_protected(txn, (key.0, key.1), kept.comment.written_at)? {
            table::delete::<KeptTexts>(txn.tables, key)?;
            deleted += 1;
        }
    }
    Ok(deleted)
}

/// Removes up to `limit` comments and kept texts of a purged file, and returns how many. Nothing is
/// left if they are fewer than `limit`.
pub(crate) fn forget(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    item: ItemId,
    limit: usize,
) -> Result<usize, TableError> {
    let ItemId::File(file) = item else { return Ok(0) };
    // The first lookup is cached for a tenant without comments.
    if table::some::<CommentedFiles>(txn.reader(), &(tenant,), 1)?.is_empty()
        || !table::has::<CommentedFiles>(txn.reader(), &(tenant, file))?
    {
        return Ok(0);
    }
    let kept = table::some::<KeptTexts>(txn.reader(), &(tenant, file), limit)?;
    for key in &kept {
        table::delete::<KeptTexts>(txn.tables, key)?;
    }
    let left = limit - kept.len();
    let rows = table::range::read::<Comments>(txn.reader(), &(tenant, file), None, false, left)?;
    for (key, row) in &rows {
        remove(txn, *key, row)?;
    }
    if rows.len() < left {
        table::delete::<CommentedFiles>(txn.tables, &(tenant, file))?;
    }
    Ok(kept.len() + rows.len())
}

/// Adds comments from a backup to the file that was restored from it, without notifications.
pub(crate) fn restore(
    txn: &mut Txn<'_>,
    (tenant, file): (TenantId, FileId),
    comments: &[SavedComment],
) -> Result<(), TableError> {
    // Users can purge the file, or delete a thread, between two batches.
    if Chain::of(txn.reader(), tenant, ItemId::File(file))?.is_none() {
        return Ok(());
    }
    for SavedComment { id, row, text } in comments {
        let exists = |id| table::has::<Comments>(txn.reader(), &(tenant, file, id));
        if !exists(*id)? && row.thread.map_or(Ok(true), exists)? {
            insert(txn, (tenant, file, *id), row.clone(), text.as_ref())?;
        }
    }
    Ok(())
}
