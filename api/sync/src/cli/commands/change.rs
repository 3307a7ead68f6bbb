//! `mkdir`, `rm`, `mv` and `cp`.

use std::collections::BTreeMap;

use api_client::{CallError, Client, Started};
use api_types::Patch;
use api_types::v1::access::AccessChange;
use api_types::v1::bulk::{BulkAction, BulkItem, BulkRequest, OnConflict};
use api_types::v1::files::PatchFile;
use api_types::v1::folders::{FolderQuery, PatchFolder, ROOT, Target};
use api_types::v1::permissions::{EffectiveQuery, InheritanceQuery};
use api_types::v1::{Item, ItemType, ResourceType};
use serde_json::json;

use super::bulk::Selection;
use super::ended_links::EndedLinks;
use crate::cli::commands::{Cli, jobs};
use crate::cli::source_warning::confirm_removal;
use crate::failure::{Exit, Failure};
use crate::place::{Found, Place, create_folder, create_folders};

pub(crate) fn kind(item: &Item) -> ItemType {
    match item {
        Item::File(_) => ItemType::File,
        Item::Folder(_) => ItemType::Folder,
    }
}

pub(crate) async fn mkdir(cli: &Cli, text: &str, parents: bool) -> Result<(), Failure> {
    let client = cli.client()?;
    let place = Place::read(&client, text).await?;
    if parents {
        return create_folders(&client, &place).await.map(drop);
    }
    let Some((above, name)) = place.split_last() else {
        let what = if place.is_share_root() { "is a share and " } else { "" };
        return Err(Failure::usage(format!("{} {what}already exists", place.shown()))
            .hint("name the folder to create, as SHARE:/PATH"));
    };
    let parent = above.find_folder(&client).await.map_err(|failure| match failure.exit {
        Exit::NotFound => failure.hint("add -p to create missing parent folders"),
        _ => failure,
    })?;
    let (id, folder) = create_folder(&client, &place, &parent, name).await?;
    let line = format!("{} {}", cli.output.created(), place.shown());
    match folder {
        Some(folder) => cli.output.show(&Item::Folder(folder), || vec![line]),
        None => cli.output.show(&json!({ "id": id }), || vec![line]),
    }
}

/// The flags of `rm`.
#[derive(Clone, Copy)]
pub(crate) struct RemoveOptions {
    pub(crate) recursive: bool,
    pub(crate) permanent: bool,
    pub(crate) yes: bool,
}

pub(crate) async fn rm(cli: &Cli, texts: &[String], options: RemoveOptions) -> Result<(), Failure> {
    let client = cli.client()?;
    let mut selection = Selection::default();
    for text in texts {
        match Box::pin(find_removable(cli, &client, text, options)).await {
            // A bulk operation deletes permanently only what is in the trash.
            Ok((item, shown)) if options.permanent || texts.len() == 1 => {
                let removed = remove(cli, &client, (&item, &shown), options.permanent).await;
                removed.or_else(|failure| selection.refuse(failure))?;
            }
            Ok((item, shown)) => selection.add(BulkItem::new(item.id().to_owned()), shown),
            Err(failure) => selection.refuse(failure)?,
        }
    }
    Box::pin(selection.run(cli, &client, BulkRequest::new(BulkAction::Delete, Vec::new()))).await?;
    selection.finish(cli, "deleted")
}

/// Returns an item that the user has confirmed, with its name in messages.
async fn find_removable(
    cli: &Cli,
    client: &Client,
    text: &str,
    options: RemoveOptions,
) -> Result<(Item, String), Failure> {
    let place = Place::read(client, text).await?;
    place.refuse_shared_item()?;
    let item = place.find_item(client).await?;
    if matches!(item, Item::Folder(_)) && !options.recursive {
        return Err(Failure::usage(format!("{} is a folder", place.shown()))
            .hint("add -r to delete the folder and its contents"));
    }
    confirm_removal(cli.output, client, (item.id(), &place.shown()), None, options.yes).await?;
    Ok((item, place.shown()))
}

async fn remove(
    cli: &Cli,
    client: &Client,
    (item, shown): (&Item, &str),
    is_permanent: bool,
) -> Result<(), Failure> {
    let started = client.start_delete(kind(item), item.id(), is_permanent).await;
    match started.map_err(|error| Failure::from(error).with_subject(shown))? {
        Started::Job(job) => jobs::wait(cli, client, *job).await.map(drop),
        Started::Done(()) => Ok(()),
    }
}

struct Destination {
    /// `root` for the root.
    folder: String,
    share_id: String,
    name: String,
}

impl Destination {
    fn resource_id(&self) -> &str {
        if self.folder == ROOT { &self.share_id } else { &self.folder }
    }

    fn target(&self, old_name: &str) -> Target {
        let root = self.folder == ROOT;
        Target {
            target_folder_id: (!root).then(|| self.folder.clone()),
            target_share_id: root.then(|| self.share_id.clone()),
            name: (self.name != old_name).then(|| self.name.clone()),
        }
    }
}

async fn resolve_destination(
    client: &Client,
    to: &Place,
    old_name: &str,
) -> Result<Destination, Failure> {
    let share_id = to.share.id.clone();
    match to.lookup(client).await? {
        Some(found) => match found.folder_id() {
            Some(id) => {
                Ok(Destination { folder: id.to_owned(), share_id, name: old_name.to_owned() })
            }
            None => Err(Failure::new(Exit::Conflict, format!("{} already exists", to.shown()))
                .hint("delete it first, or choose another name")),
        },
        None if to.is_folder => {
            Err(Failure::not_found(format!("the folder {} does not exist", to.shown()))
                .hint("create it first with scaidrive mkdir -p"))
        }
        None => {
            let Some((above, name)) = to.split_last() else {
                return Err(Failure::not_found(format!("{}: no such file or folder", to.shown())));
            };
            let folder = above.find_folder(client).await?;
            Ok(Destination { folder, share_id, name: name.to_owned() })
        }
    }
}

/// The flags of `mv`.
#[derive(Clone, Copy)]
pub(crate) struct MoveOptions {
    pub(crate) yes: bool,
    pub(crate) keeps_links: bool,
    pub(crate) replaces: bool,
}

/// Returns the links that a move would disable.
async fn ended_links(
    client: &Client,
    item: &Item,
    goal: &Destination,
    keeps_links: bool,
) -> Result<EndedLinks, Failure> {
    let resource_type = match item {
        Item::File(_) => ResourceType::File,
        Item::Folder(_) => ResourceType::Folder,
    };
    // Neither a share's root nor the item's own folder is a restricted folder that it enters.
    if goal.folder == ROOT || parent_of(item) == Some(goal.folder.as_str()) {
        return Ok(EndedLinks::default());
    }
    let move_to = Some(goal.target(item.name()));
    let change = AccessChange { move_to, ..AccessChange::of(resource_type, item.id()) };
    Box::pin(EndedLinks::find(client, change, InheritanceQuery::default(), keeps_links)).await
}

fn parent_of(item: &Item) -> Option<&str> {
    match item {
        Item::File(file) => file.folder_id.as_deref(),
        Item::Folder(folder) => folder.parent_id.as_deref(),
    }
}

/// Moves or, without `options`, copies items into an existing folder in one operation.
async fn transfer_all(
    cli: &Cli,
    sources: &[String],
    to: &str,
    options: Option<MoveOptions>,
) -> Result<(), Failure> {
    let client = cli.client()?;
    let target = Place::read(&client, to).await?;
    let folder = target.find_folder(&client).await?;
    let mut goal = Destination { folder, share_id: target.share.id.clone(), name: String::new() };
    let (mut selection, mut links) = (Selection::default(), BTreeMap::new());
    for text in sources {
        let prepare = async {
            let source = Place::read(&client, text).await?;
            let item = source.find_item(&client).await?;
            if let Some(MoveOptions { yes, keeps_links, .. }) = options {
                source.refuse_shared_item()?;
                item.name().clone_into(&mut goal.name);
                let (moved, to) = ((item.id(), &*source.shown()), Some(goal.resource_id()));
                confirm_removal(cli.output, &client, moved, to, yes).await?;
                let ended = ended_links(&client, &item, &goal, keeps_links).await?;
                links.insert(item.id().to_owned(), ended);
            }
            Ok::<_, Failure>(BulkItem::new(item.id().to_owned()))
        };
        match Box::pin(prepare).await {
            Ok(item) => selection.add(item, text.clone()),
            Err(failure) => selection.refuse(failure)?,
        }
    }
    let action = if options.is_some() { BulkAction::Move } else { BulkAction::Copy };
    let mut request = BulkRequest::new(action, Vec::new());
    request.to = Some(goal.resource_id().to_owned());
    request.on_conflict = options.filter(|it| it.replaces).map(|_| OnConflict::Replace);
    let results = Box::pin(selection.run(cli, &client, request)).await?;
    if options.is_none() && !results.is_empty() {
        cli.output.message(
            "warning: the copies keep no restrictions; everyone who can read their destination \
             can read them",
        );
    }
    for result in results {
        cli.output.show(&result, Vec::new)?;
        if let Some(ended) = links.remove(&result.id) {
            Box::pin(ended.settle(cli, &client)).await?;
        }
    }
    selection.finish(cli, if options.is_some() { "moved" } else { "copied" })
}

pub(crate) async fn mv(
    cli: &Cli,
    sources: &[String],
    to: &str,
    options: MoveOptions,
) -> Result<(), Failure> {
    let ([from], MoveOptions { yes, keeps_links, replaces: false }) = (sources, options) else {
        return Box::pin(transfer_all(cli, sources, to, Some(options))).await;
    };
    let client = cli.client()?;
    let source = Place::read(&client, from).await?;
    let target = Place::read(&client, to).await?;
    source.refuse_shared_item()?;
    let item = source.find_item(&client).await?;
    // After a change of case, the target resolves to the item itself, so this is a rename.
    if is_itself(&client, &target, &item).await? {
        return rename(&client, &target, &item).await;
    }
    let goal = resolve_destination(&client, &target, item.name()).await?;
    let destination = goal.resource_id();
    confirm_removal(cli.output, &client, (item.id(), &source.shown()), Some(destination), yes)
        .await?;
    let ended = ended_links(&client, &item, &goal, keeps_links).await?;
    let started = client.start_move(kind(&item), item.id(), &goal.target(item.name())).await;
    // A move needs DELETE, which an editor lacks. A rename does not.
    if started.as_ref().is_err_and(|error| error.status() == Some(403))
        && goal.share_id == source.share.id
        && goal.folder == parent_of(&item).unwrap_or(ROOT)
        && goal.name != item.name()
    {
        let renamed = rename(&client, &target, &item).await;
        renamed.map_err(|failure| {
            failure.with_subject(&format!("cannot rename {}", source.shown()))
        })?;
        return cli.output.show(&target.find_item(&client).await?, Vec::new);
    }
    let about = format!("cannot move {} to {}", source.shown(), target.shown());
    complete(cli, &client, started, &about).await?;
    Box::pin(ended.settle(cli, &client)).await
}

/// Waits for a copy or move that became a job. `--json` prints the resulting item either way, or
/// its id if the user may not read it.
async fn complete(
    cli: &Cli,
    client: &Client,
    started: Result<Started<Item>, CallError>,
    about: &str,
) -> Result<(), Failure> {
    let item = match started {
        Err(CallError::Hidden { id }) => return cli.output.show(&json!({ "id": id }), Vec::new),
        Err(error) => return Err(Failure::from(error).with_subject(about)),
        Ok(Started::Done(item)) => item,
        Ok(Started::Job(job)) => {
            let result = jobs::wait(cli, client, *job).await?.result;
            let Some(result) = result.filter(|_| cli.output.json) else { return Ok(()) };
            let id = &result.resource_id;
            match result.resource_type {
                ItemType::File => Item::File(client.file(id).await?),
                ItemType::Folder => Item::Folder(client.folder(id, &FolderQuery::default()).await?),
            }
        }
    };
    if cli.output.json { cli.output.document(&item) } else { Ok(()) }
}

async fn is_itself(client: &Client, target: &Place, item: &Item) -> Result<bool, Failure> {
    let found = target.lookup(client).await?;
    Ok(matches!(found, Some(Found::Item(there)) if there.id() == item.id()))
}

async fn rename(client: &Client, target: &Place, item: &Item) -> Result<(), Failure> {
    let Some((_, name)) = target.split_last() else { return Ok(()) };
    let name = Patch::Set(name.to_owned());
    match item {
        Item::File(file) => {
            let patch = PatchFile { name, ..PatchFile::default() };
            client.patch_file(&file.id, &patch).await?;
        }
        Item::Folder(folder) => {
            let patch = PatchFolder { name, ..PatchFolder::default() };
            client.patch_folder(&folder.id, &patch).await?;
        }
    }
    Ok(())
}

/// Returns whether a copy certainly gets no new readers. A folder may contain restricted items.
async fn keeps_readers(client: &Client, item: &Item, to: &str) -> Result<bool, CallError> {
    let Item::File(file) = item else { return Ok(false) };
    let resource_type = ResourceType::File;
    let query = EffectiveQuery { resource_type, resource_id: file.id.clone(), principal_id: None };
    // Only managers learn of deny entries.
    if !client.effective_permissions(&query).await?.can_manage_permissions {
        return Ok(false);
    }
    let sharing = client.sharing(ResourceType::File, &file.id).await?;
    let from = file.folder_id.as_deref().unwrap_or(&file.share_id);
    Ok(!sharing.is_restricted
        && !sharing.has_denials
        && client.compare_readers(from, to).await?.is_equal)
}

pub(crate) async fn cp(cli: &Cli, sources: &[String], to: &str) -> Result<(), Failure> {
    let [from] = sources else { return Box::pin(transfer_all(cli, sources, to, None)).await };
    let client = cli.client()?;
    let source = Place::read(&client, from).await?;
    let target = Place::read(&client, to).await?;
    let item = source.find_item(&client).await?;
    let goal = resolve_destination(&client, &target, item.name()).await?;
    let started = client.start_copy(kind(&item), item.id(), &goal.target(item.name())).await;
    if matches!(started, Ok(_) | Err(CallError::Hidden { .. }))
        && !Box::pin(keeps_readers(&client, &item, goal.resource_id())).await.unwrap_or(false)
    {
        cli.output.message(&format!(
            "warning: the copy keeps no restrictions that {} may have; everyone who can read its \
             destination can read it",
            source.shown()
        ));
    }
    let about = format!("cannot copy {} to {}", source.shown(), target.shown());
    complete(cli, &client, started, &about).await
}
