//! The folder "Shared with me", and the names under which items appear in it.
//!
//! A name is stored when the user first lists the item. It stays when the item is renamed or moved,
//! and while the user has no access, so that a path never leads to another item.
//! Only the user changes it.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{Name, NamePolicy, feature};
use raft_schema::chain::Chain;
use raft_schema::outcome::ItemView;
use raft_schema::table::acl::{Grant, Target};
use raft_schema::table::dav::{SHARED_NAMES_MAX, SharedFolder, SharedFolders};
use raft_schema::table::item::{ItemId, Items};
use raft_schema::table::people::Users;
use raft_schema::table::{self, level};
use raft_schema::tables::{Reader, TableError};

use super::mount::{SUFFIX_LENGTH, fold, mount_names, portable};
use crate::access::{Viewer, id_text};
use crate::query::page::{Page, Pager};
use crate::query::{children, item, shared_item};

pub const SHARED_FOLDER_NAME: &str = "Shared with me";
/// Numbered names that are tried for the folder when its own is taken.
const FOLDER_NAMES_TRIED: u32 = 100;

/// The items that are shared with a user now.
#[derive(Debug)]
pub(super) struct SharedItems {
    /// The stored row, with names added for the items that have none.
    pub(super) folder: SharedFolder,
    /// Each with its name, in the order of their ids.
    pub(super) items: Vec<(String, Chain)>,
    /// Those whose names should be stored before a client learns them, in order of precedence.
    pub(super) unnamed: Vec<ItemId>,
}

impl SharedItems {
    /// Returns `None` if the tree has no such folder. Once there, it stays, also when it is empty:
    /// a sync client with unsent files would otherwise create a personal folder in its place.
    pub(super) fn in_tree(
        tables: &dyn Reader,
        viewer: &Viewer,
    ) -> Result<Option<Self>, TableError> {
        if level::active(tables)? < feature::SHARED_FOLDER {
            return Ok(None);
        }
        Self::of(tables, viewer)
    }

    fn of(tables: &dyn Reader, viewer: &Viewer) -> Result<Option<Self>, TableError> {
        let chains = shared_item::list(tables, viewer)?;
        let mut folder = match stored_folder(tables, viewer)? {
            Some(folder) => folder,
            None if chains.is_empty() => return Ok(None),
            None => new_folder(tables, viewer)?,
        };
        let mut new = Vec::new();
        for chain in chains.iter().filter(|chain| !folder.items.contains_key(&chain.items[0].0)) {
            new.push((shared_item::grant(tables, viewer, chain)?.map(|it| it.granted_at), chain));
        }
        new.sort_by_key(|(granted_at, _)| *granted_at);
        let new: Vec<&Chain> = new.into_iter().map(|(_, chain)| chain).collect();
        let mut unnamed = add_names(tables, viewer, &mut folder, &new)?;
        if level::active(tables)? < feature::SHARED_FOLDER {
            unnamed.clear();
        }
        let items = chains.into_iter().map(|chain| {
            let stored = folder.items.get(&chain.items[0].0).cloned();
            (stored.unwrap_or_else(|| with_id(&chain)), chain)
        });
        let items = items.collect();
        Ok(Some(Self { folder, items, unnamed }))
    }
}

pub fn stored_folder(
    tables: &dyn Reader,
    viewer: &Viewer,
) -> Result<Option<SharedFolder>, TableError> {
    table::get::<SharedFolders>(tables, &(viewer.tenant(), viewer.user()))
}

/// Returns an empty folder under the first name that no share or personal item has.
pub fn new_folder(tables: &dyn Reader, viewer: &Viewer) -> Result<SharedFolder, TableError> {
    let (tenant, user) = (viewer.tenant(), viewer.user());
    let shares = mount_names(tables, viewer)?.into_values();
    let taken: BTreeSet<String> =
        shares.flat_map(|it| [fold(&it.folder), fold(&it.home_folder)]).collect();
    let personal = table::get::<Users>(tables, &(tenant, user))?.and_then(|it| it.personal_share);
    let home = personal.map(|share| Chain::root(tables, tenant, share)).transpose()?.flatten();
    let first_free = |home: Option<&Chain>| -> Result<String, TableError> {
        for number in 1..=FOLDER_NAMES_TRIED {
            let text = match number {
                1 => SHARED_FOLDER_NAME.to_owned(),
                _ => format!("{SHARED_FOLDER_NAME} ({number})"),
            };
            let holder = match (home, Name::new(&text, NamePolicy::Portable)) {
                (Some(home), Ok(name)) => {
                    children::find(tables, (tenant, home.share_id, None), &name, &home.share, None)?
                }
                _ => None,
            };
            if holder.is_none() && !taken.contains(&fold(&text)) {
                return Ok(text);
            }
        }
        Ok(format!("{SHARED_FOLDER_NAME} ({user})"))
    };
    Ok(SharedFolder {
        name: first_free(None)?,
        home_name: first_free(home.as_ref())?,
        created_at: viewer.now(),
        items: BTreeMap::new(),
        refused_at: None,
        renamed: BTreeSet::new(),
        former: Vec::new(),
    })
}

/// Names the items that have no name, as far as the row has room, and returns them. The first item
/// of a name gets no suffix. The names of permanently deleted items become free.
pub fn add_names(
    tables: &dyn Reader,
    viewer: &Viewer,
    folder: &mut SharedFolder,
    chains: &[&Chain],
) -> Result<Vec<ItemId>, TableError> {
    let mut added = Vec::new();
    if chains.is_empty() {
        return Ok(added);
    }
    let mut taken = taken_names(tables, viewer, folder)?;
    for chain in chains {
        let id = chain.items[0].0;
        if folder.items.contains_key(&id) || folder.items.len() >= SHARED_NAMES_MAX {
            continue;
        }
        folder.items.insert(id, take_free_name(chain, &mut taken));
        added.push(id);
    }
    Ok(added)
}

/// Forgets permanently deleted items, and returns the folded current and former names of the rest.
pub fn taken_names(
    tables: &dyn Reader,
    viewer: &Viewer,
    folder: &mut SharedFolder,
) -> Result<BTreeSet<String>, TableError> {
    for (id, name) in std::mem::take(&mut folder.items) {
        if table::has::<Items>(tables, &(viewer.tenant(), id))? {
            folder.items.insert(id, name);
        }
    }
    let SharedFolder { items, renamed, former, .. } = folder;
    renamed.retain(|id| items.contains_key(id));
    former.retain(|(id, _)| items.contains_key(id));
    let names = items.values().chain(former.iter().map(|(_, name)| name));
    Ok(names.map(|name| fold(name)).collect())
}

/// Returns the item's name, with a suffix if it is taken.
pub fn take_free_name(chain: &Chain, taken: &mut BTreeSet<String>) -> String {
    let text = id_text(chain.target());
    let names = [plain_name(chain), with_suffix(chain, &text[text.len() - SUFFIX_LENGTH..])];
    names.into_iter().find(|name| taken.insert(fold(name))).unwrap_or_else(|| with_id(chain))
}

/// Returns the name that the viewer chose for an item that is in the folder now.
pub fn own_name(
    tables: &dyn Reader,
    viewer: &Viewer,
    chain: &Chain,
) -> Result<Option<String>, TableError> {
    let Target::Item(id) = chain.target() else { return Ok(None) };
    match stored_folder(tables, viewer)?.and_then(|folder| folder.own_name(id)) {
        Some(name) if shared_item::is_topmost(tables, viewer, chain)? => Ok(Some(name)),
        _ => Ok(None),
    }
}

fn plain_name(chain: &Chain) -> String {
    let name = chain.items[0].1.name.as_str();
    Name::new(name, NamePolicy::Portable).map_or_else(|_| portable(name), |it| it.to_string())
}

fn with_id(chain: &Chain) -> String {
    with_suffix(chain, &id_text(chain.target()))
}

/// A file keeps its extension, so that it still opens in its program.
fn with_suffix(chain: &Chain, suffix: &str) -> String {
    let (plain, mark) = (plain_name(chain), format!(" ({suffix})"));
    match (chain.items[0].0, Name::new(&plain, NamePolicy::Portable)) {
        (ItemId::File(_), Ok(name)) => name.marked(&mark).to_string(),
        _ => {
            let end = plain.floor_char_boundary(node_base::limits::NAME_MAX - mark.len());
            format!("{}{mark}", &plain[..end])
        }
    }
}

#[derive(Debug, Clone)]
pub struct SharedItemView {
    pub view: ItemView,
    /// Its name in the folder "Shared with me".
    pub mount_name: String,
    /// Whether the viewer chose that name.
    pub is_renamed: bool,
    pub name_policy: NamePolicy,
    pub grant: Option<Grant>,
    /// The display name of the user who made the grant, if that user still exists.
    pub granted_by_name: Option<String>,
}

/// Returns a page of the shared items in the order of their ids, and the items, of any page, whose
/// names are not stored yet.
pub fn shared_page(
    tables: &dyn Reader,
    viewer: &Viewer,
    offset: u64,
    limit: u32,
) -> Result<(Page<SharedItemView>, Vec<ItemId>), TableError> {
    let shared = SharedItems::of(tables, viewer)?;
    let (all, unnamed, renamed) =
        shared.map(|it| (it.items, it.unnamed, it.folder.renamed)).unwrap_or_default();
    let mut pager = Pager::new(offset, limit);
    all.into_iter().for_each(|item| pager.push(item));
    let Page { items: named, total } = pager.page();
    let mut items = Vec::with_capacity(named.len());
    for (mount_name, chain) in named {
        let grant = shared_item::grant(tables, viewer, &chain)?;
        let sharer = grant.map(|it| table::get::<Users>(tables, &(viewer.tenant(), it.granted_by)));
        let name = sharer.transpose()?.flatten().map(|user| user.display_name);
        let granted_by_name = name.filter(|name| !name.is_empty());
        let view = item::view(tables, viewer, &chain)?;
        let name_policy = chain.share.settings.name_policy;
        let is_renamed = renamed.contains(&view.id);
        items.push(SharedItemView {
            view,
            mount_name,
            is_renamed,
            name_policy,
            grant,
            granted_by_name,
        });
    }
    Ok((Page { items, total }, unnamed))
}
