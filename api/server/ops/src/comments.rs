//! The operations on comments that take several steps: mentions by name, waiting for a change, and
//! erasure.

use node_base::{Duration, FileId, UserId};
use raft_meta::command::comment::{CommentContent, EraseComments};
use raft_meta::query::comment::{self, records, typed_names};
use raft_meta::query::topic;

use crate::call::{Call, Ops};
use crate::error::OpError;

#[derive(Clone, Copy)]
pub struct CommentOps<'a> {
    ops: &'a Ops,
}

impl Ops {
    pub fn comments(&self) -> CommentOps<'_> {
        CommentOps { ops: self }
    }
}

impl CommentOps<'_> {
    /// Adds the readers whose names follow an `@` in the text to the mentions. Returns the names
    /// that reach no one.
    ///
    /// # Errors
    /// If the cluster is unavailable. A refusal is left to the command that writes the comment.
    pub async fn mention_typed_names(
        self,
        call: &Call,
        file: FileId,
        content: &mut CommentContent,
    ) -> Result<Vec<String>, OpError> {
        if !content.text.contains('@') {
            return Ok(Vec::new());
        }
        let CommentContent { text, mentions } = content.clone();
        let search = self.ops.query(call, move |tables, viewer| {
            typed_names::resolve(tables, viewer, file, (&text, &mentions))
        });
        match search.await {
            Ok(typed) => {
                content.mentions.extend(typed.users);
                Ok(typed.missed)
            }
            Err(OpError::Refused(_)) => Ok(Vec::new()),
            Err(error) => Err(error),
        }
    }

    /// Waits at most `wait` while a file's comments have the revision `known`.
    ///
    /// # Errors
    /// If the caller may not read the file, or the query fails.
    pub async fn wait_for_change(
        self,
        call: &Call,
        file: FileId,
        known: u64,
        wait: Duration,
    ) -> Result<(), OpError> {
        let poll = self.ops.feed().long_poll(call, Some(known), wait, move |tables, viewer| {
            Ok((comment::revision(tables, viewer, file)?, topic::of_comments(viewer, file)))
        });
        poll.await.map(drop)
    }

    /// Deletes all comments of a user in bounded commands, and returns their number. After a
    /// failure, another call deletes the rest.
    ///
    /// # Errors
    /// If the caller is no administrator, the user is unknown, or the cluster is unavailable.
    pub async fn erase_by_author(self, call: &Call, author: UserId) -> Result<u64, OpError> {
        // An idempotency key stands for one command.
        let (call, mut start, mut deleted) = (Call::new(call.actor.clone()), None, 0);
        loop {
            let search = self.ops.query(&call, move |tables, viewer| {
                records::by_author(tables, viewer, author, start)
            });
            let found = search.await?;
            if !found.comments.is_empty() {
                let erase = EraseComments { author, comments: found.comments };
                deleted += u64::from(self.ops.propose(&call, erase).await?);
            }
            start = found.next;
            if start.is_none() {
                return Ok(deleted);
            }
        }
    }
}
