//! Comments on files.

use api_types::v1::PageQuery;
use api_types::v1::comments::{
    Comment, CommentList, CreateComment, ErasedComments, UpdateComment, WrittenComment,
};

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

/// Each method fails as [`Client::ask`] does.
impl Client {
    /// Lists all comments on a file: the oldest thread first, each with its replies in order.
    pub async fn comments(&self, file: &str) -> Result<Vec<Comment>, CallError> {
        let call = |page: PageQuery| Call::get(&["files", file, "comments"]).query(&page);
        self.all_pages(call, |page: CommentList| (page.comments, page.total)).await
    }

    pub async fn add_comment(
        &self,
        file: &str,
        comment: &CreateComment,
    ) -> Result<WrittenComment, CallError> {
        self.ask(Call::post(&["files", file, "comments"]).json(comment)?).await
    }

    /// Replaces the text and the mentions of the caller's own comment.
    pub async fn edit_comment(
        &self,
        file: &str,
        id: &str,
        content: &UpdateComment,
    ) -> Result<WrittenComment, CallError> {
        self.ask(Call::patch(&["files", file, "comments", id]).json(content)?).await
    }

    pub async fn delete_comment(&self, file: &str, id: &str) -> Result<(), CallError> {
        self.remove(Call::delete(&["files", file, "comments", id])).await
    }

    /// Resolves or reopens the thread of a comment.
    pub async fn resolve_thread(
        &self,
        file: &str,
        id: &str,
        is_resolved: bool,
    ) -> Result<(), CallError> {
        let path = ["files", file, "comments", id, "resolution"];
        self.tell(if is_resolved { Call::put(&path) } else { Call::delete(&path) }).await
    }

    /// Deletes all comments of a user. For administrators.
    pub async fn erase_comments(&self, user: &str) -> Result<ErasedComments, CallError> {
        self.ask(Call::delete(&["admin", "users", user, "comments"])).await
    }
}
