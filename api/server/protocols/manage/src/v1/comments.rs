//! Comments on files: threads, mentions and resolving.

use api_http::error::ApiError;
use api_http::extract::{self, Query, bounds, invalid_query, path_id};
use api_http::limits::Cost;
use api_http::response::{Created, Done};
use api_http::routing::{Routes, route, routes};
use api_http::serve::{WaitKind, WaitLimits};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::meta::Refusal;
use api_ops::meta::command::comment::{
    self as command, AddComment, CommentContent, DeleteComment, EditComment, ResolveThread,
};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::comment::{self, CommentView, NamedUser, ThreadSelection, audience};
use api_ops::meta::table::comment::{MENTIONS_MAX, RATE_WINDOW, TEXT_BYTES_MAX, WRITES_MAX};
use api_ops::{Call, OpError};
use api_types::Time;
use api_types::v1::comments::{
    Comment, CommentList, CommentUser, CommentsQuery, CreateComment, ErasedComments, MentionQuery,
    MentionSuggestion, MentionSuggestions, ThreadsQuery, UpdateComment, WrittenComment,
};
use api_types::v1::error::ErrorCode;
use axum::Json;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use node_base::{CommentId, Duration, FileId, limits};

use crate::state::ApiState;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list_comments)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(add_comment)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(edit_comment, delete_comment)))
        .routes(
            Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(resolve_thread, reopen_thread)),
        )
        .routes(Cost::LIST.of_api(routes!(suggest_mentions)))
        .routes(routes!(erase_user_comments))
}

/// List a file's comments
///
/// Requires READ. With `revision` and `wait`, the request is a long poll: it returns as soon as the
/// comments change, or after that many seconds. A poll is refused with 429 if the user has too many
/// waiting connections, or with 503 if the node has.
#[route(get, path = "/files/{id}/comments", tag = "comments", params(CommentsQuery, ThreadsQuery),
    responses((status = 200, description = "A page of comments.", body = CommentList)))]
async fn list_comments(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<CommentsQuery>,
    Query(threads): Query<ThreadsQuery>,
    wait_limits: WaitLimits,
) -> Result<Response, ApiError> {
    let file: FileId = path_id(&id, ResourceKind::File)?;
    let range = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    // A damaged link is treated like one to a deleted comment.
    let selection = ThreadSelection {
        hides_resolved: threads.hide_resolved == Some(true),
        keep: threads.keep.and_then(|id| id.parse().ok()),
        around: threads.around.and_then(|id| id.parse().ok()),
    };
    let wait = Duration::from_secs(u64::from(query.wait.unwrap_or(0)));
    if wait > limits::LONG_POLL_MAX {
        let most = limits::LONG_POLL_MAX.as_secs();
        return Err(invalid_query("wait", &format!("must be between 0 and {most}")));
    }
    if !wait.is_zero() {
        let known =
            query.revision.ok_or_else(|| invalid_query("revision", "is required with wait"))?;
        let _slot = match wait_limits.acquire(&call, WaitKind::Request) {
            Ok(slot) => slot,
            Err(refused) => return Ok(refused.respond(&state.metrics)),
        };
        state.ops.comments().wait_for_change(&call, file, known, wait).await?;
    }
    let page = state.ops.query(&call, move |tables, viewer| {
        comment::select_page(tables, viewer, file, range, selection)
    });
    let page = page.await?;
    let mut list = CommentList::default();
    list.comments =
        page.comments.into_iter().map(|(view, text)| present(file, view, text)).collect();
    list.thread_start = page.thread_start.map(|(view, text)| present(file, view, text));
    (list.total, list.offset) = (page.total, page.offset);
    (list.revision, list.can_comment) = (page.revision, page.may_comment);
    (list.open_threads, list.resolved_threads) = (page.open_threads, page.resolved_threads);
    Ok(Json(list).into_response())
}

/// Add a comment or a reply
///
/// Requires READ. Mentioned users are notified if they can read the file; a mention grants nothing.
/// A file can have 2,000 comments. A user can add, edit, resolve or reopen 200 in ten minutes.
#[route(post, path = "/files/{id}/comments", tag = "comments", request_body = CreateComment,
    responses((status = 201, description = "The comment.", body = WrittenComment)))]
async fn add_comment(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateComment>,
) -> Result<Created<WrittenComment>, ApiError> {
    let file = path_id(&id, ResourceKind::File)?;
    let reply_to = new.reply_to.as_deref().map(|id| extract::id("body", "reply_to", id));
    let (reply_to, mut content) = (reply_to.transpose()?, content(&new.text, &new.mentions)?);
    let missed = state.ops.comments().mention_typed_names(&call, file, &mut content).await?;
    let written = state.ops.propose(&call, AddComment { file, reply_to, content }).await;
    let written = written.map_err(|error| explain(&state, error))?;
    Ok(Created(present_written(file, written, new.text, missed)))
}

/// Edit a comment
///
/// Only its author can, up to 100 times.
#[route(patch, path = "/files/{id}/comments/{comment_id}", tag = "comments",
    params(("id" = String, Path), ("comment_id" = String, Path)), request_body = UpdateComment,
    responses((status = 200, description = "The comment.", body = WrittenComment)))]
async fn edit_comment(
    State(state): State<ApiState>,
    Path(path): Path<(String, String)>,
    AuthenticatedJson(call, new): AuthenticatedJson<UpdateComment>,
) -> Result<Json<WrittenComment>, ApiError> {
    let ((file, id), mut content) = (ids(&path)?, content(&new.text, &new.mentions)?);
    let missed = state.ops.comments().mention_typed_names(&call, file, &mut content).await?;
    let written = state.ops.propose(&call, EditComment { file, id, content }).await;
    let advice = "Only its author can edit a comment. Write a reply instead.";
    let written =
        written.map_err(|error| explain(&state, error).reword(ErrorCode::OwnerOnly, advice))?;
    Ok(Json(present_written(file, written, new.text, missed)))
}

/// Delete a comment
///
/// Its author can, and so can a user with MANAGE_PERMISSIONS on the file. The replies stay.
#[route(delete, path = "/files/{id}/comments/{comment_id}", tag = "comments",
    params(("id" = String, Path), ("comment_id" = String, Path)),
    responses((status = 204, description = "The comment was deleted.")))]
async fn delete_comment(
    State(state): State<ApiState>,
    Path(path): Path<(String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    let (file, id) = ids(&path)?;
    let advice = "Only its author, or a user who manages the file, can delete a comment.";
    let deleted = state.ops.propose(&call, DeleteComment { file, id }).await;
    deleted
        .map(|()| Done)
        .map_err(|error| ApiError::from(error).reword(ErrorCode::OwnerOnly, advice))
}

/// Resolve the thread of a comment
///
/// Requires READ.
#[route(put, path = "/files/{id}/comments/{comment_id}/resolution", tag = "comments",
    params(("id" = String, Path), ("comment_id" = String, Path)),
    responses((status = 204, description = "The thread is resolved.")))]
async fn resolve_thread(
    State(state): State<ApiState>,
    Path(path): Path<(String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    set_resolved(&state, &call, ids(&path)?, true).await
}

/// Reopen the thread of a comment
///
/// Requires READ.
#[route(delete, path = "/files/{id}/comments/{comment_id}/resolution", tag = "comments",
    params(("id" = String, Path), ("comment_id" = String, Path)),
    responses((status = 204, description = "The thread is open.")))]
async fn reopen_thread(
    State(state): State<ApiState>,
    Path(path): Path<(String, String)>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    set_resolved(&state, &call, ids(&path)?, false).await
}

async fn set_resolved(
    state: &ApiState,
    call: &Call,
    (file, id): (FileId, CommentId),
    is_resolved: bool,
) -> Result<Done, ApiError> {
    let resolved = state.ops.propose(call, ResolveThread { file, id, is_resolved }).await;
    resolved.map(|()| Done).map_err(|error| explain(state, error))
}

/// Suggest users to mention
///
/// Returns readers of the file. A guest gets only those who appear on the file or in its comments,
/// and the user who shared it.
#[route(get, path = "/files/{id}/mention-suggestions", tag = "comments",
    params(MentionQuery),
    responses((status = 200, description = "Users to mention.", body = MentionSuggestions)))]
async fn suggest_mentions(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<MentionQuery>,
) -> Result<Json<MentionSuggestions>, ApiError> {
    let (file, search) = (path_id(&id, ResourceKind::File)?, query.search.unwrap_or_default());
    if search.len() > limits::EMAIL_MAX {
        let rule = format!("must be at most {} bytes long", limits::EMAIL_MAX);
        return Err(invalid_query("search", &rule));
    }
    let found = state
        .ops
        .query(&call, move |tables, viewer| audience::suggestions(tables, viewer, file, &search));
    let users = found.await?.into_iter().map(|user| MentionSuggestion {
        id: user.id.to_string(),
        display_name: user.name,
        email: user.email,
    });
    Ok(Json(MentionSuggestions { users: users.collect() }))
}

/// Delete all comments of a user
///
/// Also for a deleted user, and on files in the trash. Needs the scope `files:write` as well. Texts
/// under a legal hold or retention policy are hidden, and kept until that ends.
#[route(delete, path = "/admin/users/{id}/comments", tag = "comments",
    responses((status = 200, description = "The user has no comments.", body = ErasedComments)))]
async fn erase_user_comments(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<ErasedComments>, ApiError> {
    let deleted =
        state.ops.comments().erase_by_author(&call, path_id(&id, ResourceKind::User)?).await?;
    Ok(Json(ErasedComments { deleted }))
}

fn ids((file, id): &(String, String)) -> Result<(FileId, CommentId), ApiError> {
    Ok((path_id(file, ResourceKind::File)?, path_id(id, ResourceKind::Comment)?))
}

/// Apply checks the same limits. Here they keep a large request out of the log.
fn content(text: &str, mentions: &[String]) -> Result<CommentContent, ApiError> {
    if text.len() > TEXT_BYTES_MAX {
        let rule = format!("must be at most {TEXT_BYTES_MAX} bytes long");
        return Err(ApiError::invalid("body", &["text"], rule));
    }
    if mentions.len() > MENTIONS_MAX {
        let rule = format!("exceeds the limit of {MENTIONS_MAX} entries");
        return Err(ApiError::invalid("body", &["mentions"], rule));
    }
    let mentions = mentions.iter().map(|id| extract::id("body", "mentions", id));
    Ok(CommentContent { text: text.to_owned(), mentions: mentions.collect::<Result<_, _>>()? })
}

/// States the rate limit, if that refused the command.
fn explain(state: &ApiState, error: OpError) -> ApiError {
    let OpError::Refused(Refusal::Throttled { until }) = error else { return error.into() };
    let (seconds, minutes) =
        (until.since(state.world.wall()).as_secs() + 1, RATE_WINDOW.as_secs() / 60);
    let sentence = format!(
        "You can write {WRITES_MAX} comments in {minutes} minutes. Try again in {seconds} seconds."
    );
    let mut error = ApiError::new(ErrorCode::RateLimited, sentence);
    error.more.retry_after = Some(seconds);
    error
}

fn present_written(
    file: FileId,
    written: command::WrittenComment,
    text: String,
    missed_names: Vec<String>,
) -> WrittenComment {
    WrittenComment {
        comment: present(file, written.view, text),
        not_notified: [written.not_notified, missed_names].concat(),
    }
}

fn present(file: FileId, view: CommentView, text: String) -> Comment {
    let user = |user: NamedUser| CommentUser { id: user.id.to_string(), display_name: user.name };
    let (resolved_at, resolved_by) = view.resolved.unzip();
    Comment {
        id: view.id.to_string(),
        file_id: file.to_string(),
        reply_to: view.thread.map(|thread| thread.to_string()),
        author: view.author.map(user),
        text,
        mentions: view.mentions.into_iter().map(user).collect(),
        created_at: Time(view.created_at),
        edited_at: view.edited_at.map(Time),
        resolved_at: resolved_at.map(Time),
        resolved_by: resolved_by.map(user),
        can_edit: view.may_edit,
        can_delete: view.may_delete,
    }
}
