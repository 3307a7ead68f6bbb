//! A copy of a drive's tree, kept current with delta queries.
//!
//! The feed names each changed item by id, in any order, possibly twice, and without the
//! descendants of a renamed folder. Paths are therefore computed only after a round has ended.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use api_egress::{Method, Response, Url};

use super::client::{failure, header, parse, request, with_header};
use super::library::Library;
use super::sharing::{ACL_LIFETIME, AclCache, AclSlot, Sharing, forget_failures};
use super::types::{DriveItem, Item, Page};
use crate::error::{ErrorKind, SourceError};
use crate::source::{DEPTH_MAX, Descend, EntryKind, ITEMS_MAX, Listing, ScanProblem, join_path};
use crate::{names, runtime};

const PREFER_SHARING: &str = "deltashowremovedasdeleted, deltatraversepermissiongaps, \
                              deltashowsharingchanges, hierarchicalsharing";
const RESYNCS_MAX: u32 = 3;
const PAGES_MAX: usize = 1_000_000;

#[derive(Default)]
pub(super) struct DriveTree {
    drive_id: String,
    base_id: String,
    items: BTreeMap<String, Item>,
    /// Where the feed continues, also after an interrupted round. `None` enumerates the drive.
    link: Option<Url>,
    /// Where an earlier reader of the feed stopped. An enumeration shows no rollback since then.
    earlier_link: Option<Url>,
    /// The server has reported a rollback, and the caller has not acknowledged it.
    rolled_back: bool,
    /// The app may not ask for sharing changes, so permissions cannot be kept.
    lacks_sharing_changes: bool,
    /// The root has the `shared` facet, so an item without one inherits.
    marks_own_sharing: bool,
    /// When the drive is next searched for items that have stopped inheriting without a report.
    sharing_expires: Option<Instant>,
    /// Where that search continues after throttling.
    sharing_link: Option<Url>,
    reads_permissions: bool,
    acls: AclCache,
    /// Items that were moved or shared since the last listing.
    reshared: BTreeSet<String>,
}

impl DriveTree {
    pub(super) async fn scan(
        &mut self,
        library: &Library,
        base: Item,
        descend: Descend<'_>,
    ) -> Result<Listing, SourceError> {
        if self.drive_id != library.drive_id {
            let (drive_id, earlier_link) = (library.drive_id.clone(), self.earlier_link.take());
            *self = Self { drive_id, earlier_link, ..Self::default() };
        }
        self.base_id.clone_from(&base.id);
        self.follow_feed(library).await?;
        self.check_earlier_link(library).await?;
        self.resolve_missing_parents(library).await?;
        self.check_for_cycles()?;
        self.verify_sharing(library).await?;
        self.forget_changed_acls();
        Ok(self.listing(&base, descend))
    }

    pub(super) fn acknowledge_rollback(&mut self) {
        (self.rolled_back, self.earlier_link) = (false, None);
    }

    pub(super) fn position(&self) -> Option<String> {
        self.link.as_ref().map(Url::to_string)
    }

    /// A tree that follows the feed already gets the report of a rollback with its own link.
    pub(super) fn resume_from(&mut self, link: Option<Url>) {
        if self.link.is_none() {
            self.earlier_link = link;
        }
    }

    /// Comes after the enumeration, so that no time lies between the two links.
    async fn check_earlier_link(&mut self, library: &Library) -> Result<(), SourceError> {
        let Some(link) = self.earlier_link.clone() else { return Ok(()) };
        let response = library.client.send(request(Method::GET, link)).await?;
        self.rolled_back = match response.status.as_u16() {
            200 => false,
            400 | 403 | 404 | 410 => may_have_lost_changes(&response),
            _ => return Err(failure(&response)),
        };
        self.earlier_link = None;
        if self.rolled_back { Err(SourceError::rolled_back()) } else { Ok(()) }
    }

    /// Also called with the result of our own change, which the feed may report only later.
    pub(super) fn insert(&mut self, mut item: Item) {
        if let Some(old) = self.items.get(&item.id) {
            item.sharing = item.sharing.max(old.sharing);
        }
        if self.items.get(&item.id).is_some_and(|old| old.parent != item.parent) {
            self.acls.remove(&item.id);
            self.reshared.insert(item.id.clone());
        }
        self.items.insert(item.id.clone(), item);
    }

    pub(super) fn remove(&mut self, id: &str) {
        self.items.remove(id);
        self.acls.remove(id);
    }

    /// Returns whether the feed says which items have their own permissions. Otherwise, the app may
    /// see only some of an item's permissions, and each item costs a request.
    pub(super) fn shows_sharing(&self) -> bool {
        self.marks_own_sharing && !self.lacks_sharing_changes
    }

    /// Returns the item whose permissions apply to `id`, and where they are kept. It is not above
    /// the base folder, where the app may have no access.
    pub(super) fn acl_slot(&mut self, id: &str) -> (String, AclSlot) {
        let Some(item) = self.items.get(id).filter(|_| !self.lacks_sharing_changes) else {
            return (id.to_owned(), AclSlot::default());
        };
        self.reads_permissions = true;
        let inherits = |item: &Item| {
            self.marks_own_sharing && item.sharing == Sharing::Inherited && item.id != self.base_id
        };
        let lineage = std::iter::successors(Some(item), |at| self.items.get(at.parent.as_ref()?));
        let holder = lineage.take(DEPTH_MAX + 1).find(|at| !inherits(at)).unwrap_or(item);
        (holder.id.clone(), Arc::clone(self.acls.entry(holder.id.clone()).or_default()))
    }

    /// Acts as if [`ACL_LIFETIME`] had passed.
    #[cfg(test)]
    pub(super) fn expire_permissions(&mut self) {
        self.sharing_expires = Some(runtime::now());
        self.acls.values_mut().for_each(|slot| *slot = AclSlot::default());
    }

    /// Enumerates the drive beside the feed, which keeps its position and can report a rollback.
    async fn verify_sharing(&mut self, library: &Library) -> Result<(), SourceError> {
        let expires = *self.sharing_expires.get_or_insert(runtime::now() + ACL_LIFETIME);
        if runtime::now() < expires || !self.marks_own_sharing || !self.reads_permissions {
            return Ok(());
        }
        for _ in 0..PAGES_MAX {
            let response = self.request_page(library, self.sharing_link.clone()).await?;
            self.sharing_link = None;
            let page: Page<DriveItem> = parse(&response)?;
            for listed in page.value.iter().filter(|listed| listed.shared.is_some()) {
                if let Some(item) = self.items.get_mut(&listed.id) {
                    item.sharing = Sharing::Own;
                }
            }
            let Some(next) = page.next_link else {
                self.sharing_expires = Some(runtime::now() + ACL_LIFETIME);
                return Ok(());
            };
            self.sharing_link = Some(library.client.link(&next)?);
        }
        Err(SourceError::malformed("list of items that does not end"))
    }

    fn restart(&mut self) {
        self.items.clear();
        self.acls.clear();
        (self.link, self.sharing_link, self.sharing_expires) = (None, None, None);
        self.marks_own_sharing = false;
    }

    async fn follow_feed(&mut self, library: &Library) -> Result<(), SourceError> {
        let mut resyncs = 0;
        for _ in 0..PAGES_MAX {
            // The caller stores a rollback before the enumeration, which can take hours.
            if self.rolled_back {
                return Err(SourceError::rolled_back());
            }
            let response = self.request_page(library, self.link.clone()).await?;
            if response.status == 410 && resyncs < RESYNCS_MAX {
                resyncs += 1;
                self.rolled_back |= may_have_lost_changes(&response);
                self.restart();
                self.link = header(&response, "location").and_then(|l| library.client.link(l).ok());
                continue;
            }
            if response.status == 400 {
                // The link would be rejected again.
                self.restart();
            }
            let page: Page<DriveItem> = parse(&response)?;
            for item in page.value {
                self.apply(item)?;
            }
            if self.items.len() > ITEMS_MAX {
                self.restart();
                return Err(SourceError::too_many_items());
            }
            let link = page.next_link.as_ref().or(page.delta_link.as_ref());
            let link = link.ok_or_else(|| SourceError::malformed("page without a link"))?;
            self.link = Some(library.client.link(link)?);
            if page.next_link.is_none() {
                return Ok(());
            }
        }
        Err(SourceError::malformed("list of changes that does not end"))
    }

    async fn request_page(
        &mut self,
        library: &Library,
        link: Option<Url>,
    ) -> Result<Response, SourceError> {
        let url = link.unwrap_or_else(|| library.address(&["root"], &[], &["delta"]));
        let plain = request(Method::GET, url);
        if !self.lacks_sharing_changes {
            let preferred = with_header(plain.clone(), "prefer", PREFER_SHARING)?;
            let response = library.client.send(preferred).await?;
            if response.status != 403 {
                return Ok(response);
            }
            self.lacks_sharing_changes = true;
            self.acls.clear();
        }
        library.client.send(plain).await
    }

    fn apply(&mut self, item: DriveItem) -> Result<(), SourceError> {
        if item.deleted.is_some() {
            self.remove(&item.id);
            return Ok(());
        }
        if item.shared_changed.is_some() {
            self.reshared.insert(item.id.clone());
        }
        let sharing = if item.shared.is_some() { Sharing::Own } else { Sharing::Inherited };
        let mut item = Item::try_from(item)?;
        item.sharing = sharing;
        if sharing == Sharing::Own {
            self.marks_own_sharing |= item.parent.is_none();
            // The base folder may inherit from it.
            self.acls.remove(&self.base_id);
        }
        // A folder whose permissions have changed can lack the annotation.
        self.acls.remove(&item.id);
        self.insert(item);
        Ok(())
    }

    fn missing_parents(&self) -> BTreeSet<String> {
        let parents = self.items.values().filter_map(|item| item.parent.as_ref());
        parents.filter(|parent| !self.items.contains_key(*parent)).cloned().collect()
    }

    /// Asks for each folder that has children here but is itself missing. Its children are removed
    /// only if the server confirms that it is gone.
    async fn resolve_missing_parents(&mut self, library: &Library) -> Result<(), SourceError> {
        for _ in 0..DEPTH_MAX {
            let missing = self.missing_parents();
            if missing.is_empty() {
                return Ok(());
            }
            let mut gone = BTreeSet::new();
            for id in missing {
                match library.fetch(library.item_url(&id, &[])).await {
                    Ok(item) => self.insert(item),
                    Err(error) if error.kind == ErrorKind::NotFound => {
                        gone.insert(id);
                    }
                    Err(error) => return Err(error),
                }
            }
            for id in self.subtrees(gone) {
                self.remove(&id);
            }
        }
        Err(SourceError::too_deep())
    }

    /// Items in a cycle would be missing from the listing, and look deleted.
    fn check_for_cycles(&mut self) -> Result<(), SourceError> {
        let roots = self.items.values().filter(|item| item.parent.is_none());
        if self.subtrees(roots.map(|item| item.id.clone()).collect()).len() == self.items.len() {
            return Ok(());
        }
        self.restart();
        Err(SourceError::malformed("tree in which a folder contains itself"))
    }

    fn forget_changed_acls(&mut self) {
        forget_failures(&mut self.acls);
        let reshared = std::mem::take(&mut self.reshared);
        // A change to a folder's permissions may be marked only on the files below it.
        for id in &reshared {
            let mut above = self.items.get(id);
            while let Some(item) = above {
                self.acls.remove(&item.id);
                above = item.parent.as_ref().and_then(|parent| self.items.get(parent));
            }
        }
        for id in self.subtrees(reshared) {
            self.acls.remove(&id);
        }
    }

    fn children(&self) -> BTreeMap<&str, Vec<&Item>> {
        let mut children: BTreeMap<&str, Vec<&Item>> = BTreeMap::new();
        for item in self.items.values() {
            if let Some(parent) = &item.parent {
                children.entry(parent.as_str()).or_default().push(item);
            }
        }
        children
    }

    /// Returns these ids and those of everything below them.
    fn subtrees(&self, mut ids: BTreeSet<String>) -> BTreeSet<String> {
        if ids.is_empty() {
            return ids;
        }
        let children = self.children();
        let mut waiting: Vec<String> = ids.iter().cloned().collect();
        while let Some(id) = waiting.pop() {
            for child in children.get(id.as_str()).into_iter().flatten() {
                if ids.insert(child.id.clone()) {
                    waiting.push(child.id.clone());
                }
            }
        }
        ids
    }

    fn listing(&self, base: &Item, descend: Descend<'_>) -> Listing {
        let children = self.children();
        let (mut entries, mut problems) = (Vec::new(), Vec::new());
        let mut waiting = vec![(base.id.as_str(), String::new(), 0)];
        while let Some((id, folder, depth)) = waiting.pop() {
            for item in children.get(id).into_iter().flatten() {
                if names::is_ignored(&item.name) {
                    continue;
                }
                let path = join_path(&folder, &item.name.replace('/', "\u{FFFD}"));
                if let Some(error) = obstacle(item, depth) {
                    problems.push(ScanProblem { path, error });
                    continue;
                }
                let entry = item.entry(path);
                if entry.kind == EntryKind::Folder && descend(&entry) {
                    waiting.push((item.id.as_str(), entry.path.clone(), depth + 1));
                }
                entries.push(entry);
            }
        }
        entries.sort_unstable_by(|a, b| a.path.cmp(&b.path));
        problems.sort_unstable_by(|a, b| a.path.cmp(&b.path));
        Listing { root: base.entry(String::new()), entries, problems, ignored: Vec::new() }
    }
}

/// Judges the refusal of a link. Only `resyncChangesApplyDifferences`, also documented without
/// `Changes`, says that the server has lost nothing.
fn may_have_lost_changes(refusal: &Response) -> bool {
    !String::from_utf8_lossy(&refusal.body).to_lowercase().contains("applydifferences")
}

/// Returns why an item cannot be synchronized.
fn obstacle(item: &Item, depth: usize) -> Option<SourceError> {
    if item.kind.is_none() {
        let message = "OneNote notebooks and shortcuts to other libraries are not synchronized";
        Some(SourceError::new(ErrorKind::Other, message))
    } else if !names::is_component(&item.name) {
        Some(SourceError::malformed("name"))
    } else {
        (depth >= DEPTH_MAX).then(SourceError::too_deep)
    }
}
