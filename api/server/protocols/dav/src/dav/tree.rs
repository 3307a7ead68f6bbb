//! MKCOL, DELETE, COPY and MOVE.

use api_ops::OpError;
use api_ops::files::{Destination, Files, ItemUpdate};
use api_ops::meta::Refusal;
use api_ops::meta::command::ParentRef;
use api_ops::meta::command::dav::PropertyPatch;
use api_ops::meta::command::save::NameTransfer;
use api_ops::meta::outcome::ItemView;
use api_ops::meta::query::dav::Entry;
use api_ops::meta::query::lock::LockSelection;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::StatusCode;

use super::app::App;
use super::conditions::{Conditions, Effect};
use super::content::{item_response, next_bytes};
use super::error::DavError;
use super::request::{DavRequest, Resource};
use super::{failed_update, shared_items};

pub(super) async fn mkcol(request: &DavRequest, body: &mut Body) -> Result<Response, DavError> {
    if next_bytes(body).await?.is_some_and(|bytes| !bytes.is_empty()) {
        let message = "A MKCOL request cannot have a body.";
        return Err(DavError::new(StatusCode::UNSUPPORTED_MEDIA_TYPE, message));
    }
    let exists = || DavError::not_allowed("A file or folder with this name already exists.");
    let resource = request.resolve(LockSelection::Covering).await?;
    if resource.entry().is_some() {
        return Err(exists());
    }
    Conditions::check(request, &resource, None).await?.require_tokens(&resource, Effect::Write)?;
    let name = resource.address.name().to_owned();
    match request.files().create_folder(resource.parent()?, name).await {
        Ok(view) => Ok(item_response(request.app(), StatusCode::CREATED, &view)),
        // Clients create the folders of parallel uploads concurrently.
        Err(error) => match request.resolve(LockSelection::Covering).await?.entry() {
            Some(_) => Err(exists()),
            None => Err(error.into()),
        },
    }
}

pub(super) async fn delete(request: &DavRequest) -> Result<Response, DavError> {
    let resource = request.resolve(LockSelection::WithDescendants).await?;
    Box::pin(failed_update::refuse_cleanup(request, &resource)).await?;
    Box::pin(shared_items::require_deletable(request, resource.existing()?)).await?;
    let item = item_of(&resource)?;
    if matches!(item, ItemId::Folder(_)) && !is_deep(request) {
        return Err(DavError::bad_request("A folder is deleted with Depth: infinity."));
    }
    let conditions = Conditions::check(request, &resource, None).await?;
    conditions.require_tokens(&resource, Effect::Remove)?;
    let call = request.conditional_call(resource.existing()?, conditions.names_etag);
    let result = request.state.ops.files(&call).delete_by_name(item).await;
    // The client gets the result of its own request, whatever becomes of this.
    if let Err(error) = Box::pin(shared_items::after_deletion(request, &resource, &result)).await {
        tracing::warn!(%error, "cannot check whether a client is removing a shared folder");
    }
    result?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Handles COPY and MOVE.
pub(super) async fn transfer(request: &DavRequest, is_move: bool) -> Result<Response, DavError> {
    let destination = request.destination().await?;
    let (files, address) = (request.local_files(), request.address.clone());
    let source = request.resolve_with(files, address, LockSelection::WithDescendants).await?;
    if is_move {
        shared_items::require_movable(source.existing()?)?;
    }
    let item = item_of(&source)?;
    // A file over a file is a save. Anything else would put the shared item into the trash.
    if let Some(entry) = destination.entry()
        && (entry.file.is_none() || matches!(item, ItemId::Folder(_)))
    {
        shared_items::require_movable(entry)?;
    }
    let is_shallow = matches!(item, ItemId::Folder(_)) && !is_deep(request);
    if is_shallow && (is_move || request.header("depth") != Some("0")) {
        return Err(DavError::bad_request("The Depth header must be infinity, or 0 for a copy."));
    }
    let (to, name) = destination.place()?;
    let transfer = Transfer {
        files: request.local_files(),
        item,
        source: source.existing()?,
        from: source.place()?.0,
        to,
        name,
        is_move,
        is_shallow,
    };
    let replaced = replaced_item(request, &transfer, &source, &destination)?;
    let result = Box::pin(perform(request, transfer, (&source, &destination), replaced)).await;
    // The client gets the result of its own request, whatever becomes of this.
    if let (Err(_), ItemId::File(file), true) = (&result, item, is_move)
        && let Err(error) = Box::pin(request.files().restrict_draft(file, to, name)).await
    {
        tracing::warn!(%error, "cannot restrict the temporary file of a refused save");
    }
    let status = if replaced.is_some() { StatusCode::NO_CONTENT } else { StatusCode::CREATED };
    Ok(item_response(request.app(), status, &result?))
}

/// Checks the conditions and locks of a transfer, and applies it.
async fn perform(
    request: &DavRequest,
    transfer: Transfer<'_>,
    (source, destination): (&Resource, &Resource),
    replaced: Option<ItemId>,
) -> Result<ItemView, DavError> {
    let conditions = Conditions::check(request, source, Some(destination)).await?;
    if transfer.is_move {
        conditions.require_tokens(source, Effect::Remove)?;
    }
    conditions.require_tokens(destination, Effect::Remove)?;
    let call = request.conditional_call(transfer.source, conditions.names_etag);
    let transfer = Transfer { files: request.state.ops.files(&call), ..transfer };
    match Box::pin(transfer.apply(request.local_files(), replaced)).await {
        // The client has already moved its own copy, and does not fall back to an upload.
        Err(OpError::Refused(Refusal::MoveOutOfShare))
            if replaced.is_none() && request.app() == App::Desktop =>
        {
            let copy = Transfer { files: request.local_files(), is_move: false, ..transfer };
            Ok(Box::pin(copy.copy_and_delete()).await?)
        }
        result => Ok(result?),
    }
}

fn is_deep(request: &DavRequest) -> bool {
    request.header("depth").is_none_or(|depth| depth.eq_ignore_ascii_case("infinity"))
}

fn item_of(resource: &Resource) -> Result<ItemId, DavError> {
    let is_token_root =
        resource.found.location.token_root.is_some() && resource.address.segments.is_empty();
    match resource.existing()?.target {
        _ if is_token_root => Err(DavError::forbidden(
            "This password or token is limited to this folder. Work with the items in it.",
        )),
        Some(Target::Item(item)) => Ok(item),
        None if resource.found.location.is_shared => Err(DavError::forbidden(
            "\"Shared with me\" cannot be copied as a whole. Copy the items in it.",
        )),
        _ => Err(DavError::forbidden(
            "This folder is a share. It can be renamed or deleted only in the web app.",
        )),
    }
}

/// Returns the item at the destination, if the request may replace it.
fn replaced_item(
    request: &DavRequest,
    transfer: &Transfer<'_>,
    source: &Resource,
    destination: &Resource,
) -> Result<Option<ItemId>, DavError> {
    let may_overwrite = match request.header("overwrite") {
        None | Some("T" | "t") => true,
        Some("F" | "f") => false,
        Some(_) => return Err(DavError::bad_request("The Overwrite header must be T or F.")),
    };
    let replaced = destination.entry().map(|_| item_of(destination)).transpose()?;
    if replaced == Some(transfer.item) {
        if transfer.is_move && transfer.source.name != transfer.name {
            // Only the case of the name changes.
            return Ok(None);
        }
        return Err(DavError::forbidden("The source and the destination are the same."));
    }
    if replaced.is_some() && !may_overwrite {
        let message = "The destination already exists. Choose another name.";
        return Err(DavError::new(StatusCode::PRECONDITION_FAILED, message));
    }
    let (from, to) = (&source.address.segments, &destination.address.segments);
    if source.address.area == destination.address.area
        && (from.starts_with(to) || to.starts_with(from))
    {
        return Err(DavError::forbidden("The source and the destination contain each other."));
    }
    Ok(replaced)
}

/// A copy or move that may need a job, to a name that is free or is made free first.
struct Transfer<'a> {
    files: Files<'a>,
    item: ItemId,
    source: &'a Entry,
    from: ParentRef,
    to: ParentRef,
    name: &'a str,
    is_move: bool,
    /// Copies a folder without its content.
    is_shallow: bool,
}

impl Transfer<'_> {
    /// Transfers by name where that applies. `files` is as for [`Self::replace`].
    async fn apply(&self, files: Files<'_>, replaces: Option<ItemId>) -> Result<ItemView, OpError> {
        let (item, to, name, is_move) = (self.item, self.to, self.name.to_owned(), self.is_move);
        let by_name = NameTransfer { item, to, name, replaces, is_move };
        let done = Box::pin(self.files.transfer_by_name(self.from.share, by_name)).await?;
        match (done, replaces) {
            (Some(view), _) => Ok(view),
            (_, Some(replaced)) => Box::pin(self.replace(files, replaced)).await,
            (_, None) => Box::pin(self.run()).await,
        }
    }

    /// Stands in for a move that may not leave its share. The original goes to that share's trash.
    async fn copy_and_delete(&self) -> Result<ItemView, OpError> {
        let view = Box::pin(self.run()).await?;
        self.files.delete(self.item).await?;
        Ok(view)
    }

    async fn run(&self) -> Result<ItemView, OpError> {
        let (files, name) = (self.files, self.name.to_owned());
        if self.is_shallow {
            return self.copy_shallow().await;
        }
        let ParentRef { share, parent } = self.to;
        let to = Destination { share: Some(share), folder: parent, name: Some(name.clone()) };
        if !self.is_move {
            files.copy(self.item, to).await
        } else if self.from == self.to {
            // A rename needs only WRITE, as in the REST API.
            files.update(self.item, ItemUpdate { name: Some(name), ..ItemUpdate::default() }).await
        } else {
            files.move_item(self.item, to).await
        }
    }

    async fn copy_shallow(&self) -> Result<ItemView, OpError> {
        let view = self.files.create_folder(self.to, self.name.to_owned()).await?;
        let stored = self.source.properties.dead.iter().cloned();
        let dead: Vec<_> = stored.map(|(name, value)| (name, Some(value))).collect();
        if !dead.is_empty() {
            let patch = PropertyPatch { dead, ..PropertyPatch::default() };
            self.files.set_properties(Target::Item(view.id), patch).await?;
        }
        Ok(view)
    }

    /// Moves what is at the destination to the trash, and restores it if the transfer is refused.
    /// Both steps use `files`, which must not carry the source's precondition.
    async fn replace(&self, files: Files<'_>, replaced: ItemId) -> Result<ItemView, OpError> {
        files.delete(replaced).await?;
        let result = Box::pin(self.run()).await;
        if matches!(result, Err(OpError::Refused(_) | OpError::DoesNotFit(_))) {
            // If this fails too, the item stays in the trash.
            let _ = files.restore(replaced).await;
        }
        result
    }
}
