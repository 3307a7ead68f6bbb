//! Writes comments from another system with their authors and dates, and notifies no one.
//!
//! A comment's id derives from its key in that system, so a repeated command finds it. Its text
//! counts as written now, which is the time from which a retention policy protects it.

use node_base::{CommentId, FileId, Sha256, UserId};
use raft_meta::query::comment::audience;
use raft_schema::chain::Chain;
use raft_schema::command::import::{ImportOutcome, ImportStatus, ImportedComment, stamp_of};
use raft_schema::outcome::{Invalid, Refusal, ResourceKind};
use raft_schema::table::comment::{COMMENTS_MAX, Comment, CommentTexts, Comments, MENTIONS_MAX};
use raft_schema::table::item::ItemId;
use raft_schema::table::people::Users;
use raft_schema::{field, table};

use super::store::{self, CommentKey};
use super::{check_text, record};
use crate::rules::import::decide;
use crate::rules::{Abort, Txn};

/// In bytes.
const KEY_MAX: usize = 1_024;

fn id_of(file: FileId, key: &str) -> CommentId {
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&stamp_of(&(file, key)).0[..16]);
    CommentId::from_bytes(bytes)
}

pub(crate) fn put(
    txn: &mut Txn<'_>,
    (file, key): (FileId, &str),
    wanted: Option<&ImportedComment>,
    replaces: Option<Sha256>,
) -> Result<ImportOutcome, Abort> {
    field::line("key", key, KEY_MAX)?;
    let (tenant, caller) = txn.author()?;
    let key: CommentKey = (tenant, file, id_of(file, key));
    let row = table::get::<Comments>(txn.reader(), &key)?;
    // A deleted comment that has replies keeps its row, without a text.
    let text = table::get::<CommentTexts>(txn.reader(), &key)?;
    let stored = row.as_ref().map(|row| stamp_of(&text.as_ref().map(|text| (row.author, text))));
    let stamp = stamp_of(&wanted.map(|it| (it.author.unwrap_or(caller), &it.text)));
    if wanted.is_none() && row.is_none() {
        return Ok(ImportOutcome { status: ImportStatus::Unchanged, stamp });
    }
    let outcome = decide(stored, replaces, stamp);
    match (outcome.status, row, wanted) {
        (ImportStatus::Created, _, Some(wanted)) => create(txn, key, wanted)?,
        (ImportStatus::Updated, Some(old), Some(wanted)) if !old.is_deleted => {
            let Comment { author, mentions, written_at, .. } = new_row(txn, key, wanted)?;
            store::keep_if_protected(txn, key, &old, false)?;
            let row =
                Comment { author, mentions, written_at, edits: old.edits.saturating_add(1), ..old };
            store::update(txn, key, &row)?;
            table::put::<CommentTexts>(txn.tables, &key, &wanted.text)?;
            record(txn, "import.comment_written", key, &row)?;
        }
        (ImportStatus::Updated, Some(old), None) => {
            store::delete(txn, key, &old)?;
            record(txn, "comment.deleted", key, &old)?;
        }
        (ImportStatus::Updated, ..) => {
            return Ok(ImportOutcome { status: ImportStatus::Kept, stamp });
        }
        _ => {}
    }
    Ok(outcome)
}

fn create(txn: &mut Txn<'_>, key: CommentKey, wanted: &ImportedComment) -> Result<(), Abort> {
    let ((tenant, file, _), mut row) = (key, new_row(txn, key, wanted)?);
    if store::summary(txn, (tenant, file))?.count >= COMMENTS_MAX {
        let rule = format!("a file can have {COMMENTS_MAX} comments; delete some first");
        return Err(field::rule("text", &rule).into());
    }
    if let Some(parent) = wanted.reply_to.as_deref().map(|parent| id_of(file, parent)) {
        let found = table::get::<Comments>(txn.reader(), &(tenant, file, parent))?;
        row.thread = found.map(|found| found.thread.unwrap_or(parent));
    }
    let row = store::insert(txn, key, row, Some(&wanted.text))?;
    record(txn, "import.comment_written", key, &row)
}

/// Checks a comment, and returns its row as the start of a thread.
fn new_row(
    txn: &Txn<'_>,
    (tenant, file, _): CommentKey,
    wanted: &ImportedComment,
) -> Result<Comment, Abort> {
    let chain = Chain::of(txn.reader(), tenant, ItemId::File(file))?;
    let chain = chain.ok_or(Refusal::NotFound(ResourceKind::File))?;
    if chain.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    check_text(&wanted.text)?;
    let author = wanted.author.unwrap_or(txn.author()?.1);
    if !table::has::<Users>(txn.reader(), &(tenant, author))? {
        return Err(Refusal::invalid("author_id", Invalid::UnknownPrincipal).into());
    }
    if wanted.mentions.len() > MENTIONS_MAX {
        let most = Invalid::TooMany { max: MENTIONS_MAX as u64 };
        return Err(Refusal::invalid("mentions", most).into());
    }
    let mut mentions = Vec::<UserId>::new();
    for &user in &wanted.mentions {
        if !mentions.contains(&user)
            && audience::is_reader(txn.reader(), txn.now, (tenant, user), &chain)?
        {
            mentions.push(user);
        }
    }
    Ok(Comment {
        number: 0,
        thread: None,
        replies: 0,
        author,
        created_at: wanted.created_at.min(txn.now),
        edits: 0,
        written_at: txn.now,
        mentions,
        resolved: None,
        is_deleted: false,
    })
}
