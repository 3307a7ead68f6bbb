//! Comments on files.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::Time;

/// A user who appears in a comment. A deleted user keeps their name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CommentUser {
    pub id: String,
    pub display_name: String,
}

/// A comment on a file, or a reply to one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Comment {
    pub id: String,
    pub file_id: String,
    /// For a reply, the id of the comment that started its thread.
    pub reply_to: Option<String>,
    /// Null for a deleted comment, which stays in the list for as long as it has replies.
    pub author: Option<CommentUser>,
    /// Plain text, never markup. Empty for a deleted comment.
    pub text: String,
    /// The mentioned users who could read the file.
    pub mentions: Vec<CommentUser>,
    pub created_at: Time,
    /// When it was last edited.
    pub edited_at: Option<Time>,
    /// When the thread was resolved. Only its first comment has this.
    pub resolved_at: Option<Time>,
    /// The user who resolved the thread.
    pub resolved_by: Option<CommentUser>,
    /// Whether the caller may edit it.
    pub can_edit: bool,
    /// Whether the caller may delete it.
    pub can_delete: bool,
}

/// One page of comments: the oldest thread first, each with its replies in order.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[non_exhaustive]
pub struct CommentList {
    pub comments: Vec<Comment>,
    pub total: u64,
    /// Changes whenever the file's comments do.
    pub revision: u64,
    /// Whether the caller may add, resolve and reopen comments.
    pub can_comment: bool,
    /// The number of comments before this page.
    #[serde(default)]
    pub offset: u64,
    /// If the page begins with a reply, the comment that started its thread.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread_start: Option<Comment>,
    /// The number of unresolved threads on the file.
    #[serde(default)]
    pub open_threads: u64,
    /// The number of resolved threads on the file, apart from that of `keep`.
    #[serde(default)]
    pub resolved_threads: u64,
}

/// Selects threads, and finds the page of a comment.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[non_exhaustive]
#[into_params(parameter_in = Query)]
pub struct ThreadsQuery {
    /// Leaves resolved threads out of the list and of `total`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hide_resolved: Option<bool>,
    /// The id of a comment whose thread is listed in spite of `hide_resolved`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep: Option<String>,
    /// The id of a comment whose page to return. If it does not exist, `offset` applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub around: Option<String>,
}

/// Selects a page of comments, and can wait for a change first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct CommentsQuery {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 100, default = 50)]
    pub limit: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 0, default = 0)]
    pub offset: Option<u32>,
    /// The `revision` of an earlier response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// Seconds to wait while the comments still have that `revision`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wait: Option<u32>,
}

/// A new comment or reply.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[schema(examples(json!({"text": "@ann@example.com Are these figures final?"})))]
pub struct CreateComment {
    /// Plain text of at most 10,000 bytes. `@` and a full name or an address mention that user.
    pub text: String,
    /// The id of any comment in the thread to reply to. A reply reopens a resolved thread.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply_to: Option<String>,
    /// The ids of further users to mention. A comment can have 20 mentions in all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mentions: Vec<String>,
}

/// The new content of a comment.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
#[schema(examples(json!({"text": "Are the figures for May final?"})))]
pub struct UpdateComment {
    /// Plain text of at most 10,000 bytes. `@` and a full name or an address mention that user.
    pub text: String,
    /// The ids of further users to mention. Only those who were not mentioned yet are notified.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mentions: Vec<String>,
}

/// A comment that was added or edited.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct WrittenComment {
    pub comment: Comment,
    /// The mentioned names, addresses and ids that were not notified. Unknown users, users without
    /// access and names that several readers have are not distinguished.
    pub not_notified: Vec<String>,
}

/// Selects users to mention.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct MentionQuery {
    /// A part of the name or e-mail address, of at most 254 bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub search: Option<String>,
}

/// A user who can read the file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MentionSuggestion {
    pub id: String,
    pub display_name: String,
    /// Null if the caller may not search users, as for a guest.
    pub email: Option<String>,
}

/// At most ten users to mention.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MentionSuggestions {
    /// First those who appear on the file or in its comments.
    pub users: Vec<MentionSuggestion>,
}

/// The result of erasing a user's comments.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ErasedComments {
    /// The number of comments that this request deleted.
    pub deleted: u64,
}
