//! Taking, listing and removing file locks.

use api_files::v1::folders::folder_id;
use api_http::error::ApiError;
use api_http::extract::{self, Query, bounds, part, path_id};
use api_http::limits::Cost;
use api_http::response::{Created, Done};
use api_http::routing::{Routes, route, routes};
use api_identity::caller::{Authenticated, AuthenticatedJson};
use api_ops::Call;
use api_ops::meta::command::lock::NewLock;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::lock::{LockSelection, LockView};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::lock::{LockOrigin, LockScope, TIMEOUT_SECONDS_MAX};
use api_types::Time;
use api_types::v1::folders::ROOT;
use api_types::v1::locks::{CreateLock, Lock, LockList, LockSource, ShareLocksQuery, UnlockQuery};
use api_types::v1::{PageQuery, ResourceType};
use axum::Json;
use axum::extract::{Path, State};
use node_base::{ShareId, limits};

use crate::present::item::{item_id, item_type, path};
use crate::state::ApiState;

const TIMEOUT_SECONDS_DEFAULT: u32 = 24 * 3600;
/// Bytes of a lock's note.
const NOTE_MAX: usize = 1_000;

pub(crate) fn routes() -> Routes<ApiState> {
    Routes::default()
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list_file_locks)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(lock_file)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list_folder_locks)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(lock_folder)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(list_share_locks)))
        .routes(Cost::BY_METHOD.for_narrowed_tokens().of_api(routes!(remove_lock)))
        .routes(routes!(mark_open, mark_closed))
        .routes(Cost::LIST.of_api(routes!(list_open_files)))
}

fn file(text: &str) -> Result<Target, ApiError> {
    Ok(Target::Item(ItemId::File(path_id(text, ResourceKind::File)?)))
}

fn folder(call: &Call, text: &str) -> Result<Target, ApiError> {
    folder_id(call, text).map(Target::Item)
}

/// Lock a file
///
/// Requires WRITE. Until the lock is removed or expires, other users get 423 when they change,
/// rename, move or delete the file. Locking it again renews the caller's lock.
#[route(post, path = "/files/{id}/locks", tag = "locks", request_body = CreateLock,
    responses((status = 201, description = "The lock.", body = Lock)))]
async fn lock_file(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateLock>,
) -> Result<Created<Lock>, ApiError> {
    create(&state, &call, file(&id)?, new).await
}

/// Lock a folder
///
/// Like the lock of a file, for the folder and everything below it.
#[route(post, path = "/folders/{id}/locks", tag = "locks", request_body = CreateLock,
    responses((status = 201, description = "The lock.", body = Lock)))]
async fn lock_folder(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    AuthenticatedJson(call, new): AuthenticatedJson<CreateLock>,
) -> Result<Created<Lock>, ApiError> {
    create(&state, &call, folder(&call, &id)?, new).await
}

async fn create(
    state: &ApiState,
    call: &Call,
    target: Target,
    new: CreateLock,
) -> Result<Created<Lock>, ApiError> {
    let timeout_seconds = new.timeout_seconds.unwrap_or(TIMEOUT_SECONDS_DEFAULT);
    if !(1..=TIMEOUT_SECONDS_MAX).contains(&timeout_seconds) {
        let message = format!("must be between 1 and {TIMEOUT_SECONDS_MAX} (7 days)");
        return Err(ApiError::invalid("body", &["timeout_seconds"], message));
    }
    let owner = new.note.unwrap_or_default();
    if owner.len() > NOTE_MAX || owner.chars().any(char::is_control) {
        let message = format!("must be one line of at most {NOTE_MAX} bytes");
        return Err(ApiError::invalid("body", &["note"], message));
    }
    let (scope, origin) = (LockScope::Exclusive, LockOrigin::Manual);
    let deep = matches!(target, Target::Item(ItemId::Folder(_)));
    let lock = NewLock { scope, deep, origin, owner, timeout_seconds };
    Ok(Created(present(state.ops.files(call).lock(target, lock).await?)))
}

/// List a file's locks
///
/// Includes the recursive locks of the folders above it.
#[route(get, path = "/files/{id}/locks", tag = "locks", params(PageQuery),
    responses((status = 200, description = "A page of locks.", body = LockList)))]
async fn list_file_locks(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<LockList>, ApiError> {
    let range = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    Ok(page(state.ops.files(&call).locks(file(&id)?, LockSelection::Covering).await?, range))
}

/// List a folder's locks
///
/// Includes the recursive locks of the folders above it, but not the locks of its contents.
#[route(get, path = "/folders/{id}/locks", tag = "locks", params(PageQuery),
    responses((status = 200, description = "A page of locks.", body = LockList)))]
async fn list_folder_locks(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<PageQuery>,
) -> Result<Json<LockList>, ApiError> {
    let range = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    Ok(page(
        state.ops.files(&call).locks(folder(&call, &id)?, LockSelection::Covering).await?,
        range,
    ))
}

/// List the locks in a share
///
/// Omits items that the caller may not read.
#[route(get, path = "/shares/{id}/locks", tag = "locks", params(ShareLocksQuery),
    responses((status = 200, description = "A page of locks.", body = LockList)))]
async fn list_share_locks(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<ShareLocksQuery>,
) -> Result<Json<LockList>, ApiError> {
    let range = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let share: ShareId = path_id(&id, ResourceKind::Share)?;
    let (target, selection) = select(&call, share, &query)?;
    let mut views = state.ops.files(&call).locks(target, selection).await?;
    views.retain(|view| view.lock.share == share);
    Ok(page(views, range))
}

fn select(
    call: &Call,
    share: ShareId,
    query: &ShareLocksQuery,
) -> Result<(Target, LockSelection), ApiError> {
    let root = call.actor.limit().and_then(|limit| limit.root).unwrap_or(Target::Share(share));
    Ok(match query.folder_id.as_deref() {
        None => (root, LockSelection::WithDescendants),
        Some(ROOT) if query.recursive && matches!(root, Target::Item(_)) => {
            (root, LockSelection::WithDescendants)
        }
        Some(ROOT) => (root, LockSelection::WithChildren),
        Some(text) => {
            let folder = ItemId::Folder(extract::id("query", "folder_id", text)?);
            let below = match query.recursive {
                true => LockSelection::WithDescendants,
                false => LockSelection::WithChildren,
            };
            (Target::Item(folder), below)
        }
    })
}

/// List the open files in a share
///
/// Lists who has which document open in a synced folder. Each entry has the source `sync`, and
/// blocks nothing. Omits items that the caller may not read.
#[route(get, path = "/shares/{id}/open-files", tag = "locks", params(ShareLocksQuery),
    responses((status = 200, description = "A page of open marks.", body = LockList)))]
async fn list_open_files(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
    Query(query): Query<ShareLocksQuery>,
) -> Result<Json<LockList>, ApiError> {
    let range = bounds(query.limit, query.offset, limits::PAGE_MAX)?;
    let share: ShareId = path_id(&id, ResourceKind::Share)?;
    let (target, selection) = select(&call, share, &query)?;
    let mut views = state.ops.files(&call).open_marks(target, selection).await?;
    views.retain(|view| view.lock.share == share);
    Ok(page(views, range))
}

/// Mark a file as open
///
/// Requires WRITE. The mark shows other users that the caller is editing the file, and blocks
/// nothing. It ends after 15 minutes unless this request is repeated.
#[route(put, path = "/files/{id}/open", tag = "locks",
    responses((status = 200, description = "The open marks of other users on the file.",
        body = LockList)))]
async fn mark_open(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Json<LockList>, ApiError> {
    let files = state.ops.files(&call);
    files.mark_open(path_id(&id, ResourceKind::File)?, true).await?;
    let mut views = files.open_marks(file(&id)?, LockSelection::Covering).await?;
    let user = call.actor.as_user().map(|caller| caller.user);
    views.retain(|view| Some(view.lock.holder) != user);
    Ok(page(views, (0, limits::PAGE_MAX)))
}

/// Mark a file as closed
///
/// Requires WRITE. Removes the caller's open mark, if there is one.
#[route(delete, path = "/files/{id}/open", tag = "locks",
    responses((status = 204, description = "The caller has no open mark on the file.")))]
async fn mark_closed(
    State(state): State<ApiState>,
    Path(id): Path<String>,
    Authenticated(call): Authenticated,
) -> Result<Done, ApiError> {
    state.ops.files(&call).mark_open(path_id(&id, ResourceKind::File)?, false).await?;
    Ok(Done)
}

/// Remove a lock
///
/// The holder can release a lock. With `force`, a manager of the share can break anybody's.
#[route(delete, path = "/shares/{id}/locks/{lock_id}", tag = "locks",
    params(("id" = String, Path), ("lock_id" = String, Path), UnlockQuery),
    responses((status = 204, description = "The lock was removed.")))]
async fn remove_lock(
    State(state): State<ApiState>,
    Path((share, lock)): Path<(String, String)>,
    Authenticated(call): Authenticated,
    Query(query): Query<UnlockQuery>,
) -> Result<Done, ApiError> {
    let (share, lock) = (path_id(&share, ResourceKind::Lock)?, path_id(&lock, ResourceKind::Lock)?);
    let files = state.ops.files(&call);
    let (removed, advice) = if query.force {
        (files.break_lock(share, lock).await, "Only a manager of the share can break a lock.")
    } else {
        let advice =
            "Another user holds this lock. Ask them or a manager of the share to remove it.";
        (files.unlock(share, lock).await, advice)
    };
    let denied = api_types::v1::error::ErrorCode::PermissionDenied;
    removed.map(|()| Done).map_err(|error| ApiError::from(error).reword(denied, advice))
}

fn page(views: Vec<LockView>, range: (u64, u32)) -> Json<LockList> {
    let (views, total) = part(views, range);
    Json(LockList { locks: views.into_iter().map(present).collect(), total })
}

fn present(view: LockView) -> Lock {
    let LockView { lock, holder_name, path: names } = view;
    let (resource_type, resource_id) = match lock.target {
        Target::Share(share) => (ResourceType::Share, share.to_string()),
        Target::Item(item) => (item_type(item), item_id(item)),
    };
    let source = match lock.origin {
        LockOrigin::Manual => LockSource::Manual,
        LockOrigin::WebDav => LockSource::Webdav,
        LockOrigin::Editor(_) => LockSource::Editor,
        LockOrigin::OpenMark => LockSource::Sync,
    };
    Lock {
        id: lock.id.to_string(),
        share_id: lock.share.to_string(),
        resource_type,
        resource_id,
        path: path(&names),
        holder_id: lock.holder.to_string(),
        holder_name,
        source,
        is_shared: lock.scope == LockScope::Shared,
        is_recursive: lock.deep && resource_type != ResourceType::File,
        note: (source == LockSource::Manual && !lock.owner.is_empty()).then_some(lock.owner),
        created_at: Time(lock.created_at),
        expires_at: Time(lock.expires_at),
    }
}
