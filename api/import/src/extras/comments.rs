//! Imports comments with their authors, dates, threads and mentions.

use api_sync_engine::Failure;
use api_types::v1::import::{ImportComment, ImportCommentContent, ImportStatus};

use super::{Ledger, is_gone};
use crate::findings::FindingKind;
use crate::journal::Kind;
use crate::manifest::{Comment, Record};
use crate::pass::Pass;
use crate::{people, tree};

/// The most that the server accepts in one comment.
const MENTIONS_MAX: usize = 20;

fn comments(pass: &Pass) -> Result<impl Iterator<Item = Result<Comment, Failure>>, Failure> {
    Ok(pass.records()?.filter_map(|record| match record {
        Ok(Record::Comment(comment)) => Some(Ok(comment)),
        Ok(_) => None,
        Err(failure) => Some(Err(failure)),
    }))
}

/// Returns why a comment cannot be imported.
fn obstacle(pass: &Pass, comment: &Comment) -> Result<Option<&'static str>, Failure> {
    Ok(if pass.listed(&comment.item)?.is_some_and(|item| item.kind != Kind::File) {
        Some("only files have comments")
    } else if pass.is_operator {
        None
    } else {
        Some("only an operator can set an author and a date")
    })
}

pub(super) async fn import(pass: &Pass) -> Result<(), Failure> {
    let ledger = Ledger { pass, table: "extras.comments", total: "comments" };
    for comment in comments(pass)? {
        let comment = comment?;
        ledger.mark_listed(&comment.id)?;
        if let Some(cause) = obstacle(pass, &comment)? {
            let detail = format!("a comment was not imported, because {cause}");
            pass.report(FindingKind::LeftBehind, pass.path(&comment.item), detail);
        } else {
            ledger.announce(&comment.id, &comment.item)?;
        }
    }
    if !pass.is_operator {
        return Ok(());
    }
    pass.commit().await?;
    // A reply needs its thread, which can come later in the manifest.
    for is_reply in [false, true] {
        for comment in comments(pass)? {
            let comment = comment?;
            if comment.reply_to.is_some() == is_reply && obstacle(pass, &comment)?.is_none() {
                send(ledger, &comment).await?;
            }
        }
    }
    delete_unlisted(ledger).await
}

async fn send(ledger: Ledger<'_>, comment: &Comment) -> Result<(), Failure> {
    let pass = ledger.pass;
    let Some(file) = pass.journal.item(&comment.item)? else {
        ledger.report_unplaced(&comment.item, "a comment");
        return Ok(());
    };
    let content = content(pass, comment)?;
    let has_author = content.author_id.is_some();
    let mut request = ImportComment::new(file.id.clone(), comment.id.clone(), Some(content));
    let Some(mut row) = ledger.pending(&comment.id, &request)? else { return Ok(()) };
    if tree::is_misplaced(pass, &comment.item)? {
        let detail = "a comment was not imported, because its file has not followed a move at the \
                      source, and may have other readers";
        pass.report(FindingKind::Conflict, pass.path(&comment.item), detail);
        return Ok(());
    }
    // A file that was deleted and has returned is a new one here, without comments.
    let target = pass.journal.get::<String>(FILES, &comment.id)?;
    request.replaces = row.stamp.clone().filter(|_| target.as_ref() == Some(&file.id));
    row.item.clone_from(&comment.item);
    match pass.engine.client.import_comment(&request).await {
        Ok(result) => {
            if !has_author && result.status != ImportStatus::Kept {
                let detail = "a comment's author has no account, so the comment is in the \
                              operator's name and begins with the author's";
                pass.report(FindingKind::Changed, pass.path(&comment.item), detail);
            }
            pass.journal.put(FILES, &comment.id, &file.id)?;
            ledger.settle(&comment.id, row, result, "a comment").await
        }
        Err(error) if is_gone(&error) => {
            let detail = "a comment was not imported, because its file was deleted here";
            pass.report(FindingKind::LeftBehind, pass.path(&comment.item), detail);
            Ok(())
        }
        Err(error) => pass.fail(pass.path(&comment.item), error),
    }
}

/// The journal's table of the ScaiDrive file that each comment is on.
const FILES: &str = "extras.comment_files";

fn content(pass: &Pass, comment: &Comment) -> Result<ImportCommentContent, Failure> {
    let mut content = ImportCommentContent::new(comment.text.clone(), comment.created_at);
    if let Some(author) = &comment.author {
        content.author_id = people::user_id(pass, author)?;
    }
    if content.author_id.is_none() {
        let name = comment.author_name.as_ref().or(comment.author.as_ref());
        content.text = format!("{}: {}", name.map_or("?", String::as_str), comment.text);
    }
    content.reply_to.clone_from(&comment.reply_to);
    for user in comment.mentions.iter().take(MENTIONS_MAX) {
        content.mentions.extend(people::user_id(pass, user)?);
    }
    Ok(content)
}

async fn delete_unlisted(ledger: Ledger<'_>) -> Result<(), Failure> {
    let pass = ledger.pass;
    for row in ledger.unlisted() {
        let (key, row) = row?;
        // A file that has left the manifest keeps its comments, in the trash or in its folder.
        if pass.listed(&row.item)?.is_none() {
            continue;
        }
        if let Some(file) = pass.journal.item(&row.item)?.filter(|_| !pass.options.dry_run) {
            let mut request = ImportComment::new(file.id, key.clone(), None);
            request.replaces = row.stamp;
            match pass.engine.client.import_comment(&request).await {
                Ok(result) if result.status == ImportStatus::Kept => {
                    let detail = "a comment that was deleted at the source stays, because it was \
                                  changed in ScaiDrive";
                    pass.report(FindingKind::Conflict, pass.path(&row.item), detail);
                }
                Ok(_) => {}
                Err(error) => {
                    pass.fail(pass.path(&row.item), error)?;
                    continue;
                }
            }
        }
        pass.count(ledger.total, 1);
        pass.journal.remove(FILES, &key)?;
        pass.journal.remove(ledger.table, &key)?;
    }
    Ok(())
}
