//! What a share has or had, and the lookups in it.

use std::collections::{BTreeMap, BTreeSet};

use node_base::Sha256;
use node_base::limits::DEPTH_MAX;

use crate::names::Folding;

/// A name in a folder. The id of the share's root is empty.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ItemPlace {
    pub folder: String,
    pub name: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownVersion {
    pub id: String,
    pub size: u64,
    /// `None` until the server has computed it.
    pub checksum: Option<Sha256>,
}

/// An item that the user may read, wherever it is now.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct KnownItem {
    pub is_folder: bool,
    /// `None` if it has left the share, or its folder is hidden.
    pub place: Option<ItemPlace>,
    /// It was deleted itself, and not only with a folder.
    pub is_deleted: bool,
    /// It has restrictions of its own.
    pub is_restricted: bool,
    /// The current one first.
    pub versions: Vec<KnownVersion>,
}

/// All folders of a share, and at least those files that have the size or name of a local one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ShareHistory {
    pub items: BTreeMap<String, KnownItem>,
    /// The places that items have left, each with the item's id.
    pub former: BTreeSet<(ItemPlace, String)>,
}

/// A set of item ids.
pub(super) type Ids<'a> = BTreeSet<&'a str>;

pub(super) struct HistoryIndex<'a> {
    history: &'a ShareHistory,
    /// The id of the synced folder.
    pub(super) root: &'a str,
    pub(super) folding: Folding,
    /// The items that have or had a name, by its folder and its key.
    places: BTreeMap<(&'a str, String), Vec<&'a str>>,
    contents: BTreeMap<Sha256, Vec<(&'a str, &'a KnownVersion)>>,
}

impl<'a> HistoryIndex<'a> {
    pub(super) fn new(history: &'a ShareHistory, root: &'a str, folding: Folding) -> Self {
        let (mut places, mut contents) =
            (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, Vec<_>>::new());
        let now = history.items.iter().filter_map(|(id, item)| Some((item.place.as_ref()?, id)));
        let former = history.former.iter().map(|(place, id)| (place, id));
        for (place, id) in now.chain(former.filter(|(_, id)| history.items.contains_key(*id))) {
            let key = (place.folder.as_str(), folding.key(&place.name));
            places.entry(key).or_default().push(id.as_str());
        }
        for (id, item) in &history.items {
            for version in item.versions.iter().filter(|version| version.size > 0) {
                let Some(checksum) = version.checksum else { continue };
                contents.entry(checksum).or_default().push((id.as_str(), version));
            }
        }
        Self { history, root, folding, places, contents }
    }

    pub(super) fn item(&self, id: &str) -> Option<&'a KnownItem> {
        self.history.items.get(id)
    }

    /// Returns the items of one kind that have or had a name in a folder.
    pub(super) fn ever_at(&self, folder: &'a str, name: &str, is_folder: bool) -> Vec<&'a str> {
        let ids = self.places.get(&(folder, self.folding.key(name))).into_iter().flatten().copied();
        ids.filter(|id| self.item(id).is_some_and(|item| item.is_folder == is_folder)).collect()
    }

    /// Returns the one of them that is there now.
    pub(super) fn now_at(&self, folder: &'a str, name: &str, is_folder: bool) -> Option<&'a str> {
        self.ever_at(folder, name, is_folder).into_iter().find(|id| {
            self.live_place(id).is_some_and(|place| {
                place.folder == folder && self.folding.key(&place.name) == self.folding.key(name)
            })
        })
    }

    pub(super) fn live_place(&self, id: &str) -> Option<&'a ItemPlace> {
        self.item(id).filter(|item| !item.is_deleted)?.place.as_ref()
    }

    /// Returns the versions with this content, each with its file's id.
    pub(super) fn holders(&self, checksum: Option<Sha256>) -> &[(&'a str, &'a KnownVersion)] {
        checksum.and_then(|it| self.contents.get(&it)).map(Vec::as_slice).unwrap_or_default()
    }

    /// Returns an id and those of the folders above it, nearest first. Rows may form a cycle.
    pub(super) fn chain(&self, id: &'a str) -> Vec<&'a str> {
        let above = |id: &&'a str| Some(self.item(id)?.place.as_ref()?.folder.as_str());
        std::iter::successors(Some(id), above).take(2 * DEPTH_MAX).collect()
    }

    /// Returns the restricted items at and above an item.
    pub(super) fn restrictions(&self, id: &'a str) -> Ids<'a> {
        let chain = self.chain(id).into_iter();
        chain.filter(|id| self.item(id).is_some_and(|item| item.is_restricted)).collect()
    }

    /// Returns whether an item is in the synced folder now.
    pub(super) fn is_synced_here(&self, id: &'a str) -> bool {
        let mut chain = self.chain(id).into_iter();
        chain.find(|id| *id == self.root || self.live_place(id).is_none()) == Some(self.root)
    }
}
