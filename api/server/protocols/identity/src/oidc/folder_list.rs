//! The list in which a user chooses an assistant's folder. Each entry is a button of the form, so
//! it needs no script. The folder that is open is the chosen one.

use api_http::language::tr;
use api_ops::files::{FolderRef, ListOptions};
use api_ops::meta::access::Viewer;
use api_ops::meta::chain::Chain;
use api_ops::meta::query::children::Sort;
use api_ops::meta::query::{item, share, shared_item};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::item::ItemId;
use api_ops::meta::{Reader, Scopes, TableError, UserCaller};
use api_ops::{Call, OpError, Ops};
use maud::{Markup, html};
use node_base::{Permission, TenantId, UserId};

/// The entries on one page.
const PAGE: usize = 100;
/// The position above all shares, at which no folder is chosen.
const TOP: &str = "all";

pub(super) struct ChosenFolder {
    pub(super) id: String,
    /// The names that the user may read, from the share down.
    pub(super) path: String,
    pub(super) is_writable: bool,
    /// The position above it.
    parent: String,
    target: FolderRef,
}

pub(super) struct FolderList {
    pub(super) chosen: Option<ChosenFolder>,
    /// The id and the name of each folder.
    entries: Vec<(String, String)>,
    /// The position of the next page, as `ID:OFFSET`.
    more: Option<String>,
    is_expanded: bool,
}

/// Parses the id of a share or folder.
pub(super) fn parse_folder(text: &str) -> Option<Target> {
    let folder = text.parse().ok().map(|id| Target::Item(ItemId::Folder(id)));
    folder.or_else(|| text.parse().ok().map(Target::Share))
}

fn folder_id(target: Target) -> Option<String> {
    match target {
        Target::Share(share) => Some(share.to_string()),
        Target::Item(ItemId::Folder(folder)) => Some(folder.to_string()),
        Target::Item(ItemId::File(_)) => None,
    }
}

/// Returns `None` unless the viewer can read the folder.
fn describe(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: Target,
) -> Result<Option<ChosenFolder>, TableError> {
    let chain = Chain::of_target(tables, viewer.tenant(), target)?;
    let Some((chain, id)) = chain.filter(|it| !it.is_trashed()).zip(folder_id(target)) else {
        return Ok(None);
    };
    let mask = viewer.mask(tables, &chain)?;
    if !mask.contains(Permission::Read) {
        return Ok(None);
    }
    let root = Chain { items: Vec::new(), ..chain.clone() };
    let share = viewer.mask(tables, &root)?.contains(Permission::Read);
    let share = share.then(|| chain.share.name.clone());
    let names = item::path(tables, viewer, &chain)?;
    let names: Vec<String> = share.into_iter().chain(names.into_iter().flatten()).collect();
    let parent = chain.item().and_then(|_| folder_id(chain.parent().target()));
    Ok(Some(ChosenFolder {
        id,
        path: names.join(" / "),
        is_writable: mask.contains(Permission::Create) || mask.contains(Permission::Write),
        parent: parent.unwrap_or_else(|| TOP.to_owned()),
        target: match target {
            Target::Item(ItemId::Folder(folder)) => FolderRef::Folder(folder),
            _ => FolderRef::Root(chain.share_id),
        },
    }))
}

/// Returns the viewer's shares, and the folders that were shared with them, by name.
fn topmost(tables: &dyn Reader, viewer: &Viewer) -> Result<Vec<(String, String)>, TableError> {
    let shares = share::visible(tables, viewer, false, 0, u32::MAX)?.items.into_iter();
    let mut entries: Vec<_> = shares.map(|view| (view.id.to_string(), view.share.name)).collect();
    for chain in shared_item::list(tables, viewer)? {
        let name = chain.item().map(|item| item.name.as_str().to_owned());
        entries.extend(folder_id(chain.target()).zip(name));
    }
    entries.sort_by_cached_key(|(_, name)| name.to_lowercase());
    Ok(entries)
}

impl FolderList {
    /// Lists the position `open`, or the top if that is `None` or no folder that the user can read.
    pub(super) async fn load(
        ops: &Ops,
        (tenant, user): (TenantId, UserId),
        open: Option<&str>,
    ) -> Result<Self, OpError> {
        let call = Call::new(UserCaller::new(tenant, user, Scopes::DEFAULT));
        let position = open.unwrap_or(TOP);
        let (id, offset) = position.split_once(':').unwrap_or((position, "0"));
        let (target, offset) = (parse_folder(id), offset.parse::<u32>().unwrap_or(0) as usize);
        let chosen = ops.query(&call, move |tables, viewer| {
            Ok(target.map(|target| describe(tables, viewer, target)).transpose()?.flatten())
        });
        let chosen = chosen.await?;
        let mut entries = match &chosen {
            Some(folder) => subfolders(ops, &call, folder.target, offset).await?,
            None => {
                let all = ops.query(&call, |tables, viewer| Ok(topmost(tables, viewer)?)).await?;
                all.into_iter().skip(offset).take(PAGE + 1).collect()
            }
        };
        let id = chosen.as_ref().map_or(TOP, |folder| folder.id.as_str());
        let more = (entries.len() > PAGE).then(|| format!("{id}:{}", offset + PAGE));
        entries.truncate(PAGE);
        Ok(Self { chosen, entries, more, is_expanded: open.is_some() })
    }

    pub(super) fn markup(&self) -> Markup {
        let button = |position: &str, label: Markup| {
            html! { li { button.secondary name="open" value=(position) { (label) } } }
        };
        html! {
            details.folder-list open[self.is_expanded] {
                summary { (tr("Choose a folder")) }
                ul {
                    @if let Some(folder) = &self.chosen {
                        (button(&folder.parent, html! { "↑ " (tr("Up one level")) }))
                    }
                    @for (id, name) in &self.entries { (button(id, html! { bdi { (name) } })) }
                    @if let Some(more) = &self.more {
                        (button(more, html! { "↓ " (tr("More folders")) }))
                    }
                }
            }
        }
    }
}

/// Returns one more than a page, if there are that many.
async fn subfolders(
    ops: &Ops,
    call: &Call,
    folder: FolderRef,
    offset: usize,
) -> Result<Vec<(String, String)>, OpError> {
    let options = ListOptions {
        include_deleted: false,
        sort: Sort::Name,
        descending: false,
        // This order has folders first.
        natural: true,
        cursor: None,
        offset: offset as u64,
        limit: u32::try_from(PAGE + 1).unwrap_or(u32::MAX),
    };
    let items = ops.files(call).list(folder, options).await?.items.into_iter();
    let named = items.filter_map(|view| {
        Some((folder_id(Target::Item(view.id))?, view.item?.name.as_str().to_owned()))
    });
    Ok(named.collect())
}
