//! `/mcp`: tools for language models. Each tool calls the code behind a REST route, so it has the
//! same permission checks and limits.

pub mod write;

use api_files::state::FileState;
use api_files::v1::{files, listing, search};
use api_http::body_limit::BodyLimit;
use api_http::error::ApiError;
use api_http::extract::{Query, from_value, read_body};
use api_http::limits::Cost;
use api_identity::caller::Authenticated;
use api_identity::mcp::{McpCaller, insufficient_scope};
use api_mcp::{READ_CHARACTERS_DEFAULT, READ_CHARACTERS_MAX, Tool, ToolRunner};
use api_ops::meta::command::access::{self, TOOL_CALL_TEXT_MAX};
use api_ops::meta::outcome::ResourceKind;
use api_ops::meta::query::names;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::{Call, OpenContent};
use api_search::{Document, SearchError, VersionText};
use api_types::v1::Item;
use api_types::v1::error::{Detail, ErrorCode, Loc};
use api_types::v1::folders::{ChildrenQuery, ROOT};
use api_types::v1::listing::{ClientTimeQuery, CursorQuery, NaturalQuery, PathQuery};
use axum::Router;
use axum::body::Body;
use axum::extract::{Path, Request, State};
use axum::response::Response;
use axum::routing::post;
use http::{HeaderMap, header};
use node_base::{FileId, ShareId};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::{shared_items, shares};
use crate::present::search::search_error;
use crate::present::seen;
use crate::state::ApiState;

/// Listings have only these fields, because every field costs the model tokens.
const LISTED_FIELDS: [&str; 10] = [
    "id",
    "type",
    "name",
    "description",
    "share_type",
    "path",
    "mime_type",
    "size",
    "modified_at",
    "attributes",
];
/// The audit log holds no content of files.
const UNRECORDED_ARGUMENTS: [&str; 3] = ["content", "old_text", "new_text"];
/// Fewer search results than in the REST API, for the same reason.
const RESULTS_DEFAULT: u32 = 10;

const _: () = assert!(BodyLimit::McpRead.bytes() == api_mcp::REQUEST_BYTES_MAX);
const _: () = assert!(BodyLimit::McpWrite.bytes() == api_mcp::WRITE_REQUEST_BYTES_MAX);
const PARTIAL_TEXT: &str = "This is only a part of the file. Do not write it back as the file's \
    content, which would remove the rest.";

pub fn routes() -> Router<ApiState> {
    Router::new().route("/mcp", Cost::SEMANTIC.for_narrowed_tokens().of(post(serve)))
}

async fn serve(
    State(state): State<ApiState>,
    McpCaller(mut call): McpCaller,
    request: Request,
) -> Result<Response, ApiError> {
    check_origin(request.headers(), &state.public_url)?;
    // A repeated idempotency key must not suppress an audit event.
    (call.idempotency_key, call.if_revision) = (None, None);
    let (parts, body) = request.into_parts();
    let tools = UserTools { state, call };
    let limit = match api_mcp::request_bytes_max(&tools) {
        api_mcp::WRITE_REQUEST_BYTES_MAX => BodyLimit::McpWrite,
        _ => BodyLimit::McpRead,
    };
    let body = read_body(&parts.headers, body, limit).await?;
    api_http::json::check_size(&body)?;
    if let Some(tool) = api_mcp::called_tool(&body).filter(|tool| !tools.offers(*tool)) {
        let error = ApiError::new(ErrorCode::PermissionDenied, write::NOT_ALLOWED);
        Box::pin(tools.record(tool, None, "{}".to_owned(), Some(error.code))).await?;
        return Ok(insufficient_scope(tools.state.as_ref(), error));
    }
    let request = Request::from_parts(parts, Body::from(body));
    Ok(api_mcp::respond(tools, request).await)
}

/// The protocol requires this check against DNS rebinding, so `Host` proves nothing here.
fn check_origin(headers: &HeaderMap, public_url: &str) -> Result<(), ApiError> {
    let own = public_url.splitn(4, '/').take(3).collect::<Vec<_>>().join("/");
    let mut origins = headers.get_all(header::ORIGIN).iter();
    if origins.all(|origin| origin.as_bytes().eq_ignore_ascii_case(own.as_bytes())) {
        return Ok(());
    }
    let message = format!("Web pages may call /mcp only from {own}.");
    Err(ApiError::new(ErrorCode::PermissionDenied, message))
}

#[derive(Deserialize)]
struct FolderArguments {
    share_id: Option<String>,
    folder_id: Option<String>,
    path: Option<String>,
    cursor: Option<String>,
    limit: Option<u32>,
}

#[derive(Deserialize)]
struct FileArguments {
    file_id: Option<String>,
    share_id: Option<String>,
    path: Option<String>,
    offset: Option<usize>,
    page: Option<u32>,
    max_characters: Option<usize>,
    version: Option<u32>,
    exact: Option<bool>,
}

struct UserTools {
    state: ApiState,
    call: Call,
}

impl ToolRunner for UserTools {
    fn offers(&self, tool: Tool) -> bool {
        !tool.writes() || write::is_allowed(&self.call, tool)
    }

    async fn run(&self, tool: Tool, arguments: Map<String, Value>) -> Result<Value, String> {
        let is_recorded = |name: &String| !UNRECORDED_ARGUMENTS.contains(&name.as_str());
        let recorded = arguments.iter().filter(|(name, _)| is_recorded(name));
        let recorded: Value = recorded.map(|(name, value)| (name.clone(), value.clone())).collect();
        let named = resource_in(&arguments);
        let result = Box::pin(self.dispatch(tool, arguments)).await;
        let returned = result.as_ref().ok().and_then(Value::as_object).and_then(resource_in);
        let code = result.as_ref().err().map(|error| error.code);
        let audited = self.record(tool, returned.or(named), recorded.to_string(), code).await;
        // A change has its own event, and the model must learn that it was made. Nothing else is
        // returned unless the event is committed.
        let result = if tool.writes() && result.is_ok() { result } else { audited.and(result) };
        result.map_err(describe)
    }
}

/// Returns the file or else the share that arguments or a result refer to.
fn resource_in(object: &Map<String, Value>) -> Option<String> {
    let text = |name: &str| object.get(name)?.as_str();
    let file = ["file_id", "id"].into_iter().find_map(|name| text(name)?.parse::<FileId>().ok());
    let share = || Some(text("share_id")?.parse::<ShareId>().ok()?.to_string());
    file.map(|file| file.to_string()).or_else(share)
}

fn describe(error: ApiError) -> String {
    let fields = match error.detail {
        Detail::Sentence(sentence) => return sentence,
        Detail::Fields(fields) => fields,
    };
    let lines = fields.iter().map(|field| match field.loc.get(1) {
        Some(Loc::Field(name)) => format!("Invalid argument {name}: {}", field.msg),
        _ => format!("Invalid arguments: {}", field.msg),
    });
    lines.collect::<Vec<_>>().join("\n")
}

fn invalid(name: &str, message: impl Into<String>) -> ApiError {
    ApiError::invalid("body", &[name], message)
}

fn summarize(mut page: Value, list: &str) -> Value {
    for item in page[list].as_array_mut().into_iter().flatten().filter_map(Value::as_object_mut) {
        item.retain(|name, value| LISTED_FIELDS.contains(&name.as_str()) && !value.is_null());
    }
    page
}

impl UserTools {
    /// Commits the audit event of a call.
    async fn record(
        &self,
        tool: Tool,
        resource: Option<String>,
        mut arguments: String,
        error: Option<ErrorCode>,
    ) -> Result<(), ApiError> {
        arguments.truncate(arguments.floor_char_boundary(TOOL_CALL_TEXT_MAX));
        let result = json!(error).as_str().unwrap_or("ok").to_owned();
        let tool = tool.name().to_owned();
        let event = access::RecordToolCall { tool, resource, arguments, result };
        Ok(self.state.ops.propose(&self.call, event).await?)
    }

    async fn dispatch(&self, tool: Tool, mut given: Map<String, Value>) -> Result<Value, ApiError> {
        let (state, call) = (&self.state, &self.call);
        tool.check_names(&given)
            .map_err(|message| ApiError::new(ErrorCode::Validation, message))?;
        given.retain(|_, value| !value.is_null());
        if matches!(tool, Tool::Search | Tool::SemanticSearch) {
            given.entry("limit").or_insert(RESULTS_DEFAULT.into());
        }
        if tool == Tool::Search {
            given.entry("syntax").or_insert_with(|| "plain".into());
        }
        let given = Value::Object(given);
        Ok(match tool {
            Tool::ListShares => {
                let caller = Authenticated(call.clone());
                let query = Query(from_value(given.clone())?);
                let all = Query(api_types::v1::console::ShareSearchQuery::default());
                let list = shares::list_shares(State(state.clone()), caller, query, all).await?;
                self.with_shared_items(summarize(json!(list.0), "shares"), given).await?
            }
            Tool::ListFolder => self.list_folder(from_value(given)?).await?,
            Tool::GetFileInfo => {
                let file = ItemId::File(self.find_file(&from_value(given)?).await?);
                json!(seen::file(call.tenant(), &state.ops.files(call).stat(file).await?))
            }
            Tool::ReadFile => self.read_file(from_value(given)?).await?,
            Tool::Search => json!(search::keyword(state, call, from_value(given)?).await?),
            Tool::SemanticSearch => json!(search::semantic(state, call, from_value(given)?).await?),
            Tool::GetContext => json!(search::context(state, call, from_value(given)?).await?),
            Tool::CreateFile => Box::pin(self.create_file(from_value(given)?)).await?,
            Tool::CreateFolder => Box::pin(self.create_folder(from_value(given)?)).await?,
            Tool::UpdateFile => Box::pin(self.update_file(from_value(given)?)).await?,
            Tool::MoveItem => Box::pin(self.move_item(from_value(given)?)).await?,
        })
    }

    /// Adds the same page of the items that were shared with the user, if there are any.
    async fn with_shared_items(&self, mut result: Value, page: Value) -> Result<Value, ApiError> {
        let (state, caller) = (State(self.state.clone()), Authenticated(self.call.clone()));
        let list = shared_items::list_my_shared_items(state, caller, Query(from_value(page)?));
        let list = Box::pin(list).await?.0;
        if list.total > 0 {
            let items = list.items.iter().map(|shared| {
                let item = json!(shared.item);
                let fields = ["id", "type", "name", "share_id", "modified_at"].into_iter();
                fields.map(|name| (name, item[name].clone())).collect::<Value>()
            });
            result["shared_items"] = items.collect();
            result["shared_items_total"] = list.total.into();
        }
        Ok(result)
    }

    /// Returns the given share, or else the one to which the token is limited.
    async fn share_or_own(&self, given: Option<String>) -> Result<Option<String>, ApiError> {
        match (given, self.call.actor.limit().and_then(|limit| limit.root)) {
            (None, Some(root)) => Ok(Some(self.share_of(root).await?.to_string())),
            (given, _) => Ok(given),
        }
    }

    async fn share_of(&self, target: Target) -> Result<ShareId, ApiError> {
        let found = self.state.ops.query(&self.call, move |tables, viewer| {
            Ok(names::of_token_root(tables, viewer, target)?.0)
        });
        found.await?.ok_or_else(|| ApiError::not_found(ResourceKind::Folder))
    }

    async fn lookup(&self, share: &str, path: &str) -> Result<Item, ApiError> {
        let state = State(FileState::clone(&self.state));
        let caller = Authenticated(self.call.clone());
        let query = PathQuery { path: format!("/{}", path.trim_matches('/')) };
        Ok(listing::lookup(state, caller, Path(share.to_owned()), Query(query)).await?.0)
    }

    async fn list_folder(&self, arguments: FolderArguments) -> Result<Value, ApiError> {
        let FolderArguments { share_id, folder_id, path, cursor, limit } = arguments;
        let share_id = self.share_or_own(share_id).await?;
        let path = path.filter(|path| !path.trim_matches('/').is_empty());
        let folder = match (folder_id, path, &share_id) {
            (Some(_), Some(_), _) => {
                return Err(invalid("path", "cannot be combined with folder_id"));
            }
            (Some(id), None, _) => id,
            (None, _, None) => return Err(invalid("share_id", "is required; see list_shares")),
            (None, None, Some(_)) => ROOT.to_owned(),
            (None, Some(path), Some(share)) => match self.lookup(share, &path).await? {
                Item::Folder(folder) => folder.id,
                Item::File(_) => {
                    return Err(invalid("path", "is a file; use get_file_info or read_file"));
                }
            },
        };
        let state = State(FileState::clone(&self.state));
        let caller = Authenticated(self.call.clone());
        let query = Query(ChildrenQuery { share_id, limit, ..Default::default() });
        let (cursor, order) = (Query(CursorQuery { cursor }), Query(NaturalQuery::default()));
        let (folder, time) = (Path(folder), Query(ClientTimeQuery::default()));
        let page = listing::children(state, caller, folder, query, cursor, order, time).await?;
        Ok(summarize(json!(page.0), "items"))
    }

    async fn find_file(&self, arguments: &FileArguments) -> Result<FileId, ApiError> {
        if let Some(id) = &arguments.file_id {
            return files::file_id(id);
        }
        let share_id = self.share_or_own(arguments.share_id.clone()).await?;
        match (&share_id, &arguments.path) {
            (Some(share), Some(path)) => match self.lookup(share, path).await? {
                Item::File(file) => files::file_id(&file.id),
                Item::Folder(_) => Err(invalid("path", "is a folder; use list_folder")),
            },
            _ => Err(invalid("file_id", "is required unless share_id and path are given")),
        }
    }

    /// Returns a version's extracted text, or with `is_exact` its bytes.
    async fn text(&self, open: &OpenContent, is_exact: bool) -> Result<VersionText, ApiError> {
        if is_exact {
            let text = Box::pin(write::exact_text(open)).await?;
            let document = Document { text, ..Document::default() };
            return Ok(VersionText { document, ..VersionText::default() });
        }
        let found = self.state.search.text(&self.call, open).await.map_err(search_error)?;
        match &found.gap {
            Some(reason) if found.document.text.is_empty() => {
                Err(search_error(SearchError::NoText(reason.clone())))
            }
            _ => Ok(found),
        }
    }

    /// Offsets count characters, so that a model cannot point into the middle of one.
    async fn read_file(&self, arguments: FileArguments) -> Result<Value, ApiError> {
        let length = arguments.max_characters.unwrap_or(READ_CHARACTERS_DEFAULT);
        if !(1..=READ_CHARACTERS_MAX).contains(&length) {
            let message = format!("must be between 1 and {READ_CHARACTERS_MAX}");
            return Err(invalid("max_characters", message));
        }
        let file = self.find_file(&arguments).await?;
        let which = files::which(arguments.version)?;
        let open = self.state.ops.files(&self.call).open(file, which).await?;
        let is_exact = arguments.exact.unwrap_or(false);
        let VersionText { document, gap, .. } = Box::pin(self.text(&open, is_exact)).await?;
        let text = document.text.as_str();
        let mut pages: Vec<(u32, usize)> = Vec::new();
        let (mut bytes, mut characters) = (0, 0);
        for segment in &document.segments {
            let start = segment.start;
            characters += text.get(bytes..start).unwrap_or_default().chars().count();
            bytes = start;
            pages.extend(segment.page.map(|page| (page, characters)));
        }
        pages.dedup_by_key(|(page, _)| *page);
        let offset = match (arguments.offset, arguments.page) {
            (Some(_), Some(_)) => return Err(invalid("page", "cannot be combined with offset")),
            (offset, None) => offset.unwrap_or(0),
            (None, Some(wanted)) => {
                let page = pages.iter().find(|(page, _)| *page >= wanted);
                page.ok_or_else(|| invalid("page", "the file has no text on or after this page"))?.1
            }
        };
        let (total, end) = (text.chars().count(), offset.saturating_add(length));
        let first = pages.partition_point(|(_, start)| *start <= offset).saturating_sub(1);
        let shown = pages[first..].iter().take_while(|(_, start)| *start < end);
        let shown: Vec<Value> =
            shown.map(|(page, start)| json!({ "page": page, "offset": start })).collect();
        let part: String = text.chars().skip(offset).take(length).collect();
        if !is_exact {
            Box::pin(open.count_rendition(part.len() as u64)).await?;
        }
        let is_truncated = end < total || document.is_truncated;
        let is_complete = offset == 0 && !is_truncated && gap.is_none();
        Ok(json!({
            "file_id": file.to_string(),
            "version_id": open.numbered.version.id.to_string(),
            "version_number": open.numbered.number,
            "text": part,
            "offset": offset,
            "next_offset": (end < total).then_some(end),
            "total_characters": total,
            "pages": shown,
            "is_truncated": is_truncated,
            "is_complete": is_complete,
            "warning": (!is_complete).then_some(PARTIAL_TEXT),
            "missing_text": gap,
        }))
    }
}
