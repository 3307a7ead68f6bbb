//! Folder listings, folder sizes and path lookup.

use api_http::error::ApiError;
use api_http::extract::{Query, bounds, id, path_id};
use api_http::limits::Cost;
use api_http::routing::{Routes, route, routes};
use api_identity::caller::Authenticated;
use api_ops::files::{FolderRef, ListOptions, SizeEffort};
use api_ops::meta::Refusal;
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::children::Sort as RowSort;
use api_ops::meta::query::path::Resolved;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::{Call, OpError};
use api_types::v1::Item;
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::{Children, ChildrenQuery, Order, ROOT, Sort};
use api_types::v1::listing::{
    ClientTimeQuery, CursorQuery, FolderSize, FolderSizes, FolderSizesQuery, NaturalQuery,
    PathQuery,
};
use axum::Json;
use axum::extract::{Path, State};
use node_base::limits;

use crate::present::change::resource;
use crate::present::item::{item, path, root_folder};
use crate::present::search::add_vectorized_at;
use crate::present::sender::add_senders;
use crate::state::FileState;

/// Folders in one request for sizes.
const SIZES_MAX: usize = 100;

pub(crate) fn routes() -> Routes<FileState> {
    Routes::default()
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(children)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(lookup)))
        .routes(Cost::LIST.for_narrowed_tokens().of_api(routes!(get_folder_sizes)))
}

/// Parses the id of a folder or a share.
pub fn folder_or_share(text: &str) -> Option<Target> {
    let folder = text.parse().ok().map(|id| Target::Item(ItemId::Folder(id)));
    folder.or_else(|| text.parse().ok().map(Target::Share))
}

/// Parses a folder id in the path. `root` needs the id of its share, unless it is a token's folder.
pub(super) fn folder_ref(
    call: &Call,
    text: &str,
    share: Option<&str>,
) -> Result<FolderRef, ApiError> {
    if text != ROOT {
        return path_id(text, ResourceKind::Folder).map(FolderRef::Folder);
    }
    if let Some(folder) = super::place::root(call) {
        return Ok(FolderRef::Folder(folder));
    }
    let share = share.ok_or_else(|| {
        ApiError::invalid("query", &["share_id"], "is required for the root of a share")
    })?;
    id("query", "share_id", share).map(FolderRef::Root)
}

/// Converts an operation's error for a request whose values are all in the query string.
pub fn query_error(error: OpError) -> ApiError {
    match error {
        OpError::Refused(Refusal::Invalid { field, reason }) => {
            let field: Vec<&str> = field.iter().map(String::as_str).collect();
            ApiError::invalid("query", &field, reason.to_string())
        }
        other => ApiError::from(other).reword(
            ErrorCode::CursorExpired,
            "The server was restored from a backup. List the folder again without a cursor.",
        ),
    }
}

/// List a folder's children
///
/// The id `root` means the root of the share given in `share_id`, or the folder to which the token
/// is limited. Only items that the caller can read are listed and counted. To page through a large
/// folder, pass each page's `next_cursor` as `cursor`: unlike `offset`, it takes the same time on
/// every page, and changes to the folder do not make it skip or repeat other items.
#[route(
    get, path = "/folders/{id}/children", operation_id = "list_children", tag = "folders",
    params(("id" = String, Path), ChildrenQuery, CursorQuery, NaturalQuery, ClientTimeQuery),
    responses((status = 200, description = "A page of files and folders.", body = Children)),
)]
pub async fn children(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<ChildrenQuery>,
    Query(CursorQuery { cursor }): Query<CursorQuery>,
    Query(NaturalQuery { natural }): Query<NaturalQuery>,
    Query(ClientTimeQuery { client_time, .. }): Query<ClientTimeQuery>,
) -> Result<Json<Children>, ApiError> {
    let folder = folder_ref(&call, &text, query.share_id.as_deref())?;
    let (offset, limit) = bounds(query.limit, query.offset, limits::CHILDREN_PAGE_MAX)?;
    let sort = match query.sort {
        Sort::Name => RowSort::Name,
        Sort::ModifiedAt if client_time => RowSort::ClientTime,
        Sort::ModifiedAt => RowSort::ModifiedAt,
        Sort::Size => RowSort::Size,
    };
    let options = ListOptions {
        include_deleted: query.include_deleted,
        sort,
        descending: query.order == Order::Desc,
        // Only natural order is cached between pages.
        natural: natural || sort == RowSort::ClientTime,
        cursor,
        offset,
        limit,
    };
    let page = state.ops.files(&call).list(folder, options).await.map_err(query_error)?;
    let mut children = Children {
        items: page.items.iter().filter_map(|view| item(call.tenant(), view)).collect(),
        path: path(&page.path),
        total: page.total,
        next_cursor: page.next_cursor,
    };
    add_vectorized_at(&**state.search, call.tenant(), &mut children.items).await?;
    add_senders(&state.ops, call.tenant(), &mut children.items).await?;
    Ok(Json(children))
}

/// Look up a file or folder by path
///
/// Names are matched by the share's name policy. An item that the caller cannot read is reported as
/// not found. The path `/` returns the share's root as a folder with the id `root`.
#[route(
    get, path = "/shares/{id}/items", operation_id = "get_item_by_path", tag = "folders",
    params(("id" = String, Path), PathQuery),
    responses((status = 200, description = "The file or folder.", body = Item)),
)]
pub async fn lookup(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Path(text): Path<String>,
    Query(query): Query<PathQuery>,
) -> Result<Json<Item>, ApiError> {
    let share = path_id(&text, ResourceKind::Share)?;
    let mut found =
        match state.ops.files(&call).resolve(share, &query.path).await.map_err(query_error)? {
            Resolved::Root(row) => Some(Item::Folder(root_folder(call.tenant(), share, &row))),
            Resolved::Item(view) => item(call.tenant(), &view),
        };
    add_vectorized_at(&**state.search, call.tenant(), found.as_mut_slice()).await?;
    add_senders(&state.ops, call.tenant(), found.as_mut_slice()).await?;
    found.map(Json).ok_or_else(|| ApiError::not_found(ResourceKind::Path))
}

/// Get the sizes of folders
///
/// A size counts the files that the caller finds by opening the folder and its subfolders. Folders
/// that do not exist, are in the trash or are not readable are left out. Each request does a
/// limited amount of counting, and lists the unfinished folders in `pending`.
#[route(get, path = "/folder-sizes", tag = "folders", params(FolderSizesQuery),
    responses((status = 200, description = "The sizes.", body = FolderSizes)))]
async fn get_folder_sizes(
    State(state): State<FileState>,
    Authenticated(call): Authenticated,
    Query(query): Query<FolderSizesQuery>,
) -> Result<Json<FolderSizes>, ApiError> {
    let root = super::place::root(&call);
    let parse = |text: &str| folder_or_share(&super::place::expand_root(root, text));
    let folders: Option<Vec<Target>> = query.ids.split(',').map(parse).collect();
    let folders = folders.filter(|folders| folders.len() <= SIZES_MAX).ok_or_else(|| {
        let rule = format!("must be 1 to {SIZES_MAX} folder or share ids, separated by commas");
        ApiError::invalid("query", &["ids"], rule)
    })?;
    let mut body = FolderSizes::default();
    for (folder, size) in state.ops.files(&call).folder_sizes(folders, SizeEffort::Thorough).await?
    {
        let (_, id) = resource(folder);
        match size.map(|size| (size.bytes, size.files, size.folders)) {
            Some((size, file_count, folder_count)) => {
                body.sizes.push(FolderSize { id, size, file_count, folder_count });
            }
            None => body.pending.push(id),
        }
    }
    Ok(Json(body))
}
