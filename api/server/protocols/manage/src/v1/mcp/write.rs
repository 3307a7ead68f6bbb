//! The tools that change files. Each result says how to undo the change.

use api_http::error::ApiError;
use api_http::extract::id;
use api_mcp::{READ_CHARACTERS_DEFAULT, TEXT_FILE_BYTES_MAX, Tool};
use api_ops::audit::ReadKind;
use api_ops::meta::Scope;
use api_ops::meta::command::ParentRef;
use api_ops::meta::outcome::{ItemView, ResourceKind};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::{Call, OpenContent, VersionSelector};
use api_search::preview::ThumbnailKind;
use api_types::v1::error::ErrorCode;
use api_types::v1::folders::ROOT;
use futures_util::TryStreamExt;
use node_base::{FileId, Permission, VersionId};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{UserTools, invalid};
use crate::present::seen;

pub(super) const NOT_ALLOWED: &str = "This connection may not make this change. Connect the \
    assistant again, choose a folder and allow writing, or use an app password that is limited to \
    a folder.";
const NOT_TEXT: &str = "is not a text file in UTF-8";
const OUTDATED: &str = "The file has changed since base_version_id, and was left as it is. Read it \
    again with read_file, and repeat the change on that text.";
const UNDO_CREATION: &str = "The user can delete it in ScaiDrive, which moves it to the trash.";
/// The length of the start and the end by which a long text is recognized in its replacement.
const EDGE_BYTES: usize = 80;
const RESULT_FIELDS: [&str; 8] =
    ["id", "type", "name", "share_id", "path", "size", "version", "version_id"];

#[derive(Deserialize)]
pub(super) struct NewFile {
    name: String,
    content: String,
    folder_id: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct NewFolder {
    name: String,
    folder_id: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct FileUpdate {
    file_id: String,
    base_version_id: String,
    content: Option<String>,
    old_text: Option<String>,
    new_text: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct ItemMove {
    id: String,
    folder_id: Option<String>,
    name: Option<String>,
}

/// Writing needs a token that is limited to a folder, so that a token which was given to an
/// assistant for reading does not start to write.
pub(super) fn is_allowed(call: &Call, tool: Tool) -> bool {
    let creates = matches!(tool, Tool::CreateFile | Tool::CreateFolder);
    let needed = if creates { Permission::Create } else { Permission::Write };
    call.actor.scopes().contains(Scope::FilesWrite)
        && call.actor.limit().is_some_and(|it| it.root.is_some() && it.mask.contains(needed))
}

/// Returns the content of a small text file, with its markup and line ends.
pub(super) async fn exact_text(open: &OpenContent) -> Result<String, ApiError> {
    if open.size() > TEXT_FILE_BYTES_MAX as u64 {
        return Err(invalid("file_id", too_large()));
    }
    if is_document(&open.numbered.file_name) {
        return Err(invalid("file_id", NOT_TEXT));
    }
    let parts: Vec<_> = open.read_as(0..open.size(), ReadKind::Preview).try_collect().await?;
    let text = String::from_utf8(parts.concat()).ok().filter(|text| !text.contains('\0'));
    text.ok_or_else(|| invalid("file_id", NOT_TEXT))
}

/// Returns whether the name is that of a PDF, an office document, an image or a video.
fn is_document(name: &str) -> bool {
    ThumbnailKind::of(name, "").is_some()
}

fn too_large() -> String {
    format!("has more than {TEXT_FILE_BYTES_MAX} bytes, which is the limit for text files")
}

fn check_content(text: &str) -> Result<(), ApiError> {
    if text.len() > TEXT_FILE_BYTES_MAX {
        return Err(invalid("content", too_large()));
    }
    if text.contains('\0') { Err(invalid("content", "cannot contain NUL")) } else { Ok(()) }
}

pub fn replace_once(text: &str, old: &str, new: &str) -> Result<String, ApiError> {
    let Some(first) = text.find(old) else {
        return Err(invalid("old_text", "is not in the file; read it with exact set to true"));
    };
    if text.rfind(old) != Some(first) {
        return Err(invalid("old_text", "occurs more than once; include more text around it"));
    }
    Ok(text.replacen(old, new, 1))
}

/// Converts the line ends of `text` to CRLF if `file` has only those.
fn with_line_ends_of(file: &str, text: &str) -> String {
    let count = file.matches("\r\n").count();
    if count > 0 && count == file.matches('\n').count() {
        text.replace("\r\n", "\n").replace('\n', "\r\n")
    } else {
        text.to_owned()
    }
}

/// Replaces the only occurrence of `old`, and keeps the file's CRLF line ends.
pub fn edit(file: &str, old: &str, new: &str) -> Result<String, ApiError> {
    replace_once(file, &with_line_ends_of(file, old), &with_line_ends_of(file, new))
}

/// Returns a warning if new content may come from a partial read: it is a tenth shorter, or it
/// lacks the start or the end of a file that takes several reads.
fn warn_of_loss(before: &str, after: &str) -> Option<String> {
    let (old, new) = (before.chars().count(), after.chars().count());
    let start = &before[..before.floor_char_boundary(EDGE_BYTES)];
    let end = &before[before.floor_char_boundary(before.len().saturating_sub(EDGE_BYTES))..];
    let has_edges = after.contains(start.trim()) && after.contains(end.trim());
    (new * 10 < old * 9 || (old > READ_CHARACTERS_DEFAULT && !has_edges)).then(|| {
        format!(
            "All {old} characters of the file were replaced with {new}. If you had read only a \
             part, the rest is now missing: read previous_version to its end and write it back, \
             then edit with old_text and new_text."
        )
    })
}

impl UserTools {
    pub(super) async fn create_file(&self, new: NewFile) -> Result<Value, ApiError> {
        check_content(&new.content)?;
        if is_document(&new.name) {
            return Err(invalid("name", "must be that of a text file, such as notes.md"));
        }
        let place = self.place(new.folder_id.as_deref()).await?;
        let files = self.state.ops.files(&self.call);
        let view = files.create_file_by_tool(place, new.name, new.content.as_bytes()).await?;
        Ok(self.changed(&view, UNDO_CREATION))
    }

    pub(super) async fn create_folder(&self, new: NewFolder) -> Result<Value, ApiError> {
        let place = self.place(new.folder_id.as_deref()).await?;
        let view = self.state.ops.files(&self.call).create_folder_by_tool(place, new.name).await?;
        Ok(self.changed(&view, UNDO_CREATION))
    }

    pub(super) async fn update_file(&self, update: FileUpdate) -> Result<Value, ApiError> {
        let file: FileId = id("body", "file_id", &update.file_id)?;
        let base: VersionId = id("body", "base_version_id", &update.base_version_id)?;
        let files = self.state.ops.files(&self.call);
        let open = files.open(file, VersionSelector::Current).await?;
        let (number, version) = (open.numbered.number, &open.numbered.version);
        if version.id != base {
            return Err(ApiError::new(ErrorCode::PreconditionFailed, OUTDATED));
        }
        let before = Box::pin(exact_text(&open)).await?;
        let replaces_all = update.content.is_some();
        let text = match (update.content, update.old_text, update.new_text) {
            (Some(content), None, None) => with_line_ends_of(&before, &content),
            (None, Some(old), Some(new)) => edit(&before, &old, &new)?,
            _ => return Err(invalid("content", "pass either this, or old_text and new_text")),
        };
        check_content(&text)?;
        let written = files.update_file_by_tool(file, (base, version.executable), text.as_bytes());
        let view = written.await.map_err(|error| {
            ApiError::from(error).reword(ErrorCode::PreconditionFailed, OUTDATED)
        })?;
        let undo = if text == before {
            "The file already had this text, so there is nothing to undo.".to_owned()
        } else {
            format!("The user can restore version {number} from the file's versions in ScaiDrive.")
        };
        let mut result = self.changed(&view, &undo);
        result["previous_version"] = number.into();
        if replaces_all && let Some(warning) = warn_of_loss(&before, &text) {
            result["warning"] = warning.into();
        }
        Ok(result)
    }

    pub(super) async fn move_item(&self, wanted: ItemMove) -> Result<Value, ApiError> {
        let file = wanted.id.parse().ok().map(ItemId::File);
        let item = file.or_else(|| wanted.id.parse().ok().map(ItemId::Folder));
        let item = item.ok_or_else(|| invalid("id", "must be the id of a file or folder"))?;
        let before = self.state.ops.files(&self.call).stat(item).await?.item;
        let before = before.ok_or_else(|| ApiError::not_found(ResourceKind::Path))?;
        let from = ParentRef { share: before.share, parent: before.parent };
        let to = match wanted.folder_id.as_deref() {
            Some(folder) => Some(self.place(Some(folder)).await?),
            None => None,
        };
        // The result names the previous place, which must therefore still be the current one.
        let call = Call { if_revision: Some(vec![before.revision]), ..self.call.clone() };
        let files = self.state.ops.files(&call);
        let moved = match (to, wanted.name) {
            (None, None) => return Err(invalid("name", "is required unless folder_id is given")),
            (Some(to), name) if to != from => files.move_by_tool(item, to, name).await,
            (_, name) => {
                let name = name.unwrap_or_else(|| before.name.as_str().to_owned());
                files.rename_by_tool(item, name).await
            }
        };
        let view = moved.map_err(|error| {
            let message = "The item has just been changed, and was left as it is. Try again.";
            ApiError::from(error).reword(ErrorCode::PreconditionFailed, message)
        })?;
        let mut result = self.changed(&view, "Call move_item with the arguments in previous.");
        let folder = before.parent.map_or_else(|| ROOT.to_owned(), |folder| folder.to_string());
        let name = before.name.as_str();
        result["previous"] = json!({ "id": wanted.id, "folder_id": folder, "name": name });
        Ok(result)
    }

    /// Returns the folder with this id, or else the one to which the token is limited.
    async fn place(&self, folder: Option<&str>) -> Result<ParentRef, ApiError> {
        let target = match folder.filter(|text| *text != ROOT) {
            Some(text) => Some(Target::Item(ItemId::Folder(id("body", "folder_id", text)?))),
            None => self.call.actor.limit().and_then(|limit| limit.root),
        };
        match target {
            Some(Target::Share(share)) => Ok(ParentRef { share, parent: None }),
            Some(target @ Target::Item(ItemId::Folder(folder))) => {
                Ok(ParentRef { share: self.share_of(target).await?, parent: Some(folder) })
            }
            _ => Err(ApiError::new(ErrorCode::PermissionDenied, NOT_ALLOWED)),
        }
    }

    fn changed(&self, view: &ItemView, undo: &str) -> Value {
        let mut result = json!(seen::any(self.call.tenant(), view));
        if let Some(fields) = result.as_object_mut() {
            fields.retain(|name, _| RESULT_FIELDS.contains(&name.as_str()));
        }
        result["undo"] = undo.into();
        result
    }
}
