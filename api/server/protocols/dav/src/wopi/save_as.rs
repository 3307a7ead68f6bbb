//! PutRelativeFile: "Save as" and "Export as".

use api_ops::OpError;
use api_ops::editor::EditorGrant;
use api_ops::files::FileDetails;
use api_ops::meta::Refusal;
use api_ops::meta::command::FileDestination;
use api_ops::meta::command::output::CommitResult;
use api_ops::meta::command::save::{Declaration, DeclarationStatus};
use api_ops::meta::query::editor::EditorFile;
use api_ops::meta::table::item::ItemId;
use axum::Json;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use node_base::{Name, NamePolicy};
use serde_json::json;

use super::request::{EditorRequest, WopiError};
use super::{WopiState, launch, save, utf7};

/// Numbered names that are tried when a suggested name is taken.
const NAMES_TRIED: u32 = 100;

/// Writes a file into the folder of the open one.
pub(super) async fn put_relative_file(
    state: &WopiState,
    request: &EditorRequest,
    body: Body,
) -> Result<Response, WopiError> {
    let source = state.ops.files(&request.call).stat_for_editor(request.grant.file).await?;
    if !source.can_create_sibling {
        let message = "You may not create files in this folder.";
        return Err(WopiError::new(StatusCode::NOT_IMPLEMENTED, message));
    }
    let content = save::receive(state, request, body).await?;
    // Some editors send plain text, in which a plus sign is not an escape.
    let target = |header: &str| {
        request.header(header).map(|text| utf7::decode(text).unwrap_or_else(|| text.to_owned()))
    };
    let targets = (target("x-wopi-suggestedtarget"), target("x-wopi-relativetarget"));
    let (name, destination) = match targets {
        (Some(suggestion), None) => {
            let name =
                free_name(state, request, &suggested_name(&source.name, &suggestion)).await?;
            (name.clone(), FileDestination::New { place: source.place, name })
        }
        (None, Some(name)) => (name.clone(), exact_target(state, request, &source, name).await?),
        _ => {
            let message = "Send either X-WOPI-SuggestedTarget or X-WOPI-RelativeTarget.";
            return Err(WopiError::new(StatusCode::BAD_REQUEST, message));
        }
    };
    let details =
        FileDetails { client_modified_at: Some(state.world.wall()), ..Default::default() };
    let write = state.ops.files(&request.call).place(content, destination, details).await?;
    inherit_restrictions(state, request, &source, &name).await?;
    let CommitResult::Committed(view) = write.commit(&[]).await? else {
        return Err(OpError::from(Refusal::PreconditionFailed).into());
    };
    let ItemId::File(file) = view.id else { unreachable!("content is committed to a file") };
    let writable_name = view.item.map(|item| item.name);
    let copy = state.ops.files(&request.call).stat_for_editor(file).await;
    let opened = copy.ok().map(|copy| copy.written_at);
    let grant = EditorGrant { file, writable_name, opened, ..request.grant.clone() };
    let token = state.ops.editor().sign_editor_grant(&grant).await?;
    let url = format!("{}?access_token={token}", launch::source_url(state, file));
    let page = launch::host_page_url(state, file);
    // Collabora takes this time for that of the open document, and sends it with its next save.
    let loaded = request.loaded(&source);
    let saved = json!({
        "Name": name,
        "Url": url,
        "HostEditUrl": page,
        "HostViewUrl": page,
        "LastModifiedTime": loaded.to_string(),
    });
    Ok(Json(saved).into_response())
}

/// Makes the file that is written to `name` next no more open than the source.
async fn inherit_restrictions(
    state: &WopiState,
    request: &EditorRequest,
    source: &EditorFile,
    name: &str,
) -> Result<(), OpError> {
    let predecessor = Some(ItemId::File(request.grant.file));
    let copy = Declaration { parent: source.place.parent, name: name.to_owned(), predecessor };
    let files = state.ops.files(&request.call);
    match files.declare_predecessors(source.place.share, vec![copy]).await?[..] {
        [DeclarationStatus::Restricted | DeclarationStatus::Open] => Ok(()),
        _ => Err(Refusal::PermissionDenied.into()),
    }
}

/// A suggestion is a name or an extension. The host must repair it rather than refuse it.
fn suggested_name(source: &Name, suggestion: &str) -> Name {
    let stem = source.as_str().rsplit_once('.').map_or(source.as_str(), |(stem, _)| stem);
    let stem = if suggestion.starts_with('.') { stem } else { "" };
    let is_refused = |c: char| c.is_control() || r#"/\:*?"<>|"#.contains(c);
    let name = format!("{stem}{suggestion}").replace(is_refused, "_");
    let name = name.trim_end_matches([' ', '.']);
    let fallback = format!("Document.{}", name.rsplit('.').next().unwrap_or_default());
    let mut valid = [name, fallback.as_str()]
        .into_iter()
        .filter_map(|name| Name::new(name, NamePolicy::Portable).ok());
    valid.next().unwrap_or_else(|| source.clone())
}

async fn free_name(
    state: &WopiState,
    request: &EditorRequest,
    wanted: &Name,
) -> Result<String, WopiError> {
    for number in 1..=NAMES_TRIED {
        let name =
            if number == 1 { wanted.clone() } else { wanted.marked(&format!(" ({number})")) };
        let files = state.ops.files(&request.call);
        if files.sibling(request.grant.file, name.as_str()).await?.is_none() {
            return Ok(name.as_str().to_owned());
        }
    }
    Ok(wanted.marked(&format!(" ({})", state.world.wall().millis())).as_str().to_owned())
}

async fn exact_target(
    state: &WopiState,
    request: &EditorRequest,
    source: &EditorFile,
    name: String,
) -> Result<FileDestination, WopiError> {
    let files = state.ops.files(&request.call);
    let overwrite = request.header("x-wopi-overwriterelativetarget");
    let may_overwrite = overwrite.is_some_and(|value| value.eq_ignore_ascii_case("true"));
    match files.sibling(request.grant.file, &name).await? {
        None => Ok(FileDestination::New { place: source.place, name }),
        Some(ItemId::File(file)) if may_overwrite => {
            let existing = files.stat_for_editor(file).await?;
            match &existing.editor_lock {
                Some(lock) => Err(WopiError::wrong_lock(lock.editor_id())),
                None if existing.is_locked_elsewhere => Err(WopiError::locked_elsewhere()),
                None => Ok(FileDestination::Replace { file, base: Some(existing.version) }),
            }
        }
        Some(_) => Err(WopiError::new(StatusCode::CONFLICT, "This name already exists here.")),
    }
}
