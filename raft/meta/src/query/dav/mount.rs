//! Chooses the folder names under which a user's shares appear in WebDAV. A name is stored before a
//! client learns it, so that a path never leads to another share.

use std::collections::{BTreeMap, BTreeSet};

use node_base::plant::{self, Bug};
use node_base::{Name, NamePolicy, Permission, ShareId, Timestamp, feature};
use raft_schema::chain::Chain;
use raft_schema::table::dav::{MountName, MountNames, MountNamesSince};
use raft_schema::table::people::Users;
use raft_schema::table::share::Members;
use raft_schema::table::{self, level};
use raft_schema::tables::{Reader, TableError};

use super::shared_folder::{SHARED_FOLDER_NAME, stored_folder};
use crate::access::Viewer;
use crate::query::{children, share};

/// Leaves room for the suffix within the length of a name.
const NAME_BYTES_MAX: usize = 240;
/// Characters from the end of a share's id that tell it from others of the same name.
pub(super) const SUFFIX_LENGTH: usize = 6;

/// How a user's shares form one tree.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Layout {
    /// The root is read-only and has one folder per share.
    Shares,
    /// The root is the personal share, with the other shares as additional folders.
    Home,
}

/// A share as a folder of the root.
#[derive(Debug, Clone)]
pub(super) struct Mount {
    pub(super) root: Chain,
    pub(super) name: String,
    /// Always leads to the share.
    unique_name: String,
}

/// The top of a user's tree.
#[derive(Debug)]
pub(super) struct Top {
    /// The share whose root is the root of the tree.
    pub(super) home: Option<Chain>,
    pub(super) mounts: Vec<Mount>,
    names: BTreeMap<ShareId, MountName>,
    /// Whether `names` should be stored before a client learns them.
    pub(super) has_new_names: bool,
}

/// Returns the stored folder names of the viewer's shares, with names for those that have none.
pub fn mount_names(
    tables: &dyn Reader,
    viewer: &Viewer,
) -> Result<BTreeMap<ShareId, MountName>, TableError> {
    Ok(Top::of(tables, viewer, Layout::Shares)?.names)
}

impl Top {
    pub(super) fn of(
        tables: &dyn Reader,
        viewer: &Viewer,
        layout: Layout,
    ) -> Result<Self, TableError> {
        let key = (viewer.tenant(), viewer.user());
        let personal = table::get::<Users>(tables, &key)?.and_then(|user| user.personal_share);
        let mut roots = Vec::new();
        for view in share::visible(tables, viewer, false, 0, u32::MAX)?.items {
            let root = Chain { share_id: view.id, share: view.share, items: Vec::new() };
            // An administrator's devices must not download every share of the tenant.
            let verdict = viewer.verdict(tables, &root)?;
            if (verdict.listed & verdict.cap).contains(Permission::Read) {
                roots.push(root);
            }
        }
        let stored = table::get::<MountNames>(tables, &key)?;
        let mut names = stored.filter(|_| !plant::on(Bug::ForgetMountNames)).unwrap_or_default();
        let is_named = |root: &Chain| names.get(&root.share_id).is_some_and(|it| is_for(it, root));
        let mut has_new_names = false;
        if !roots.iter().all(is_named) {
            names = assign(tables, viewer, names, &roots, personal)?;
            has_new_names = level::active(tables)? >= feature::MOUNT_NAMES;
        }
        let (mut home, mut mounts) = (None, Vec::new());
        for root in roots {
            let MountName { plain, folder, home_folder } = &names[&root.share_id];
            if layout == Layout::Home && Some(root.share_id) == personal {
                home = Some(root);
                continue;
            }
            let name = if layout == Layout::Home { home_folder } else { folder }.clone();
            mounts.push(Mount { unique_name: with_suffix(plain, root.share_id), root, name });
        }
        Ok(Self { home, mounts, names, has_new_names })
    }

    pub(super) fn find(&self, segment: &str) -> Option<&Mount> {
        let segment = fold(segment);
        let listed = self.mounts.iter().find(|mount| fold(&mount.name) == segment);
        listed.or_else(|| self.mounts.iter().find(|mount| fold(&mount.unique_name) == segment))
    }
}

fn is_for(name: &MountName, root: &Chain) -> bool {
    name.plain == portable(&root.share.name)
}

/// Adds names for the shares that have none. The share that the user had first gets no suffix.
fn assign(
    tables: &dyn Reader,
    viewer: &Viewer,
    stored: BTreeMap<ShareId, MountName>,
    roots: &[Chain],
    personal: Option<ShareId>,
) -> Result<BTreeMap<ShareId, MountName>, TableError> {
    let tenant = viewer.tenant();
    let (mut names, mut taken) = (BTreeMap::new(), BTreeSet::new());
    for (share, name) in stored {
        if Chain::root(tables, tenant, share)?.is_some_and(|root| is_for(&name, &root)) {
            taken.extend([fold(&name.folder), fold(&with_suffix(&name.plain, share))]);
            names.insert(share, name);
        }
    }
    if level::active(tables)? >= feature::SHARED_FOLDER {
        taken.insert(fold(SHARED_FOLDER_NAME));
        if let Some(shared) = stored_folder(tables, viewer)? {
            taken.extend([fold(&shared.name), fold(&shared.home_name)]);
        }
    }
    // Older releases gave all shares of one name a suffix. Clients may have stored those paths.
    let is_old_cluster = level::active(tables)? < feature::MOUNT_NAMES;
    let since = table::get::<MountNamesSince>(tables, &())?.unwrap_or_default();
    let (mut new, mut old_uses) = (Vec::new(), BTreeMap::<String, u32>::new());
    for root in roots.iter().filter(|root| !names.contains_key(&root.share_id)) {
        let (plain, joined) = (portable(&root.share.name), joined_at(tables, viewer, root)?);
        *old_uses.entry(fold(&plain)).or_default() += u32::from(is_old_cluster || joined < since);
        new.push((Some(root.share_id) != personal, joined, root.share_id, plain));
    }
    new.sort();
    let home = roots.iter().find(|root| Some(root.share_id) == personal);
    for (is_team_share, _, share, plain) in new {
        let mut unique = with_suffix(&plain, share);
        if !taken.insert(fold(&unique)) {
            unique = share.to_string();
        }
        let is_free = taken.insert(fold(&plain)) && (!is_team_share || old_uses[&fold(&plain)] < 2);
        let folder = if is_free { &plain } else { &unique }.clone();
        let mut home_folder = folder.clone();
        if let (Some(home), Ok(name)) = (home, Name::new(&folder, NamePolicy::Portable))
            && children::find(tables, (tenant, home.share_id, None), &name, &home.share, None)?
                .is_some()
        {
            home_folder = unique;
        }
        names.insert(share, MountName { plain, folder, home_folder });
    }
    Ok(names)
}

fn joined_at(tables: &dyn Reader, viewer: &Viewer, root: &Chain) -> Result<Timestamp, TableError> {
    let mut times = Vec::new();
    for principal in viewer.principals() {
        let member = table::get::<Members>(tables, &(viewer.tenant(), root.share_id, principal))?;
        times.extend(member.map(|member| member.added_at));
    }
    Ok(times.into_iter().min().unwrap_or(root.share.created_at))
}

/// Returns the form in which folder names of shares are compared.
pub fn fold(name: &str) -> String {
    match Name::new(name, NamePolicy::Any) {
        Ok(name) => name.key(NamePolicy::Portable).into(),
        Err(_) => name.to_owned(),
    }
}

/// Turns a name into one that every platform accepts.
pub(super) fn portable(name: &str) -> String {
    let mut text = String::new();
    for character in name.chars() {
        if text.len() + character.len_utf8() > NAME_BYTES_MAX {
            break;
        }
        let is_refused = character.is_control() || r#"/\:*?"<>|"#.contains(character);
        text.push(if is_refused { '_' } else { character });
    }
    let text = text.trim_end_matches([' ', '.']);
    Name::new(text, NamePolicy::Portable).map_or_else(|_| format!("_{text}"), |it| it.to_string())
}

fn with_suffix(name: &str, share: ShareId) -> String {
    let id = share.to_string();
    format!("{name} ({})", &id[id.len() - SUFFIX_LENGTH..])
}
