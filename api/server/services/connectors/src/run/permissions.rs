//! Mirrors the source's permissions.
//!
//! An item inherits in the share only from a folder whose ACL this run has verified. Any other item
//! gets a complete ACL of its own, which is exact whatever is above it.

mod audience;
mod authors;
mod bonds;
mod closing;
mod deleters;
mod inheritance;
mod namesakes;
mod present;
mod publishing;
mod restored;
mod stored;
mod traversal;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use api_connectors_source::{Acl, Entry, EntryKind, ErrorKind, Rights, SourceError};
use api_ops::meta::command::connector::{
    ChangeAction, ConnectorChange, ImportedAcl, PRINCIPALS_MAX,
};
use api_ops::meta::query::connector::Author;
use api_ops::meta::table::acl::Trustee;
use api_ops::meta::table::connector::{
    ConnectorKind, PathListKind, RunMode, SourcePrincipal, SyncRecord,
};
use api_ops::meta::table::item::ItemId;
use api_sync_core::{Step, split};
use node_base::limits::ACL_ENTRIES_MAX;
use tokio::sync::OnceCell;

pub(super) use self::present::PresentRights;

use self::audience::{Gate, Memberships};
use self::inheritance::Folds;
use self::namesakes::Namesakes;
use self::stored::{CLOSED, INHERITED};
use self::traversal::{OuterAcls, OuterChecks};
use super::Run;
use super::commit::for_each;
use super::error::{Failure, Stop};
use super::pass::{Pass, WIDTH};
use super::source_tree::stamp;
use crate::identity::{IdentityMap, to_imported};
use crate::lock;

/// An SMB source up to this size has all its ACLs read in every run, also in one that a change
/// started.
const SMALL_TREE_MAX: usize = 5_000;

pub(super) struct Permissions {
    identities: IdentityMap,
    memberships: OnceCell<Memberships>,
    /// Of the SMB share and the folders above the base folder.
    outer_gate: OnceCell<Arc<Gate>>,
    outer_checks: OuterChecks,
    state: Mutex<State>,
    namesakes: Mutex<Namesakes>,
}

#[derive(Default)]
struct State {
    /// Whether this run reads the ACLs of all items.
    is_complete: bool,
    /// Otherwise, the paths that it has planned steps for, and the folders above them.
    touched: BTreeSet<String>,
    checked: BTreeSet<String>,
    /// The SMB share's own ACL, as read for the outer gate.
    share_acl: Option<Acl>,
    /// What the source answered when the outer gate was read.
    outer_acls: Option<OuterAcls>,
    /// By Unix folder, whether it has the sticky bit, if the server reveals that.
    sticky: BTreeMap<String, Arc<OnceCell<Option<bool>>>>,
    /// The folders whose ACL in the share equals the source's.
    verified: BTreeMap<String, Arc<Acl<Trustee>>>,
    /// By folder, the users who reach its contents at the source.
    gates: BTreeMap<String, Arc<Gate>>,
    /// By folder, the ACL that its gate was made from.
    folder_acls: BTreeMap<String, Acl<Trustee>>,
    /// By the ACL of a Unix folder, the users who may write it.
    writers: BTreeMap<Acl<Trustee>, Arc<Gate>>,
    /// The items whose ACL this run has replaced.
    replaced: BTreeSet<ItemId>,
    principals: BTreeMap<String, SourcePrincipal>,
    /// The items with a reader who may not traverse a folder on the way.
    narrowed: BTreeSet<String>,
    /// In a move, the Unix items whose ACL names users in place of a group, and does not inherit.
    by_user: BTreeMap<String, BTreeSet<bonds::Condition>>,
    /// In a move, the topmost copies that the last pass has not found at the source.
    unlisted: Vec<(PathListKind, String)>,
    folds: Folds,
    /// By path, as of the last pass without moves.
    authors: BTreeMap<String, Author>,
}

impl Permissions {
    pub(super) fn new(identities: IdentityMap) -> Self {
        let (memberships, outer_gate) = (OnceCell::new(), OnceCell::new());
        Self {
            identities,
            memberships,
            outer_gate,
            outer_checks: OuterChecks::default(),
            state: Mutex::default(),
            namesakes: Mutex::default(),
        }
    }

    pub(super) fn read_all(&self) {
        lock(&self.state).is_complete = true;
    }

    /// Has the next pass check an item that was moved. Other users may reach a folder's contents.
    pub(super) fn note_moved(&self, path: &str, kind: EntryKind) {
        let mut state = lock(&self.state);
        state.touch(path);
        state.is_complete |= kind == EntryKind::Folder;
    }

    /// Moves change what paths mean, and what items inherit.
    pub(super) fn forget_paths(&self) {
        let mut state = lock(&self.state);
        state.checked.clear();
        state.verified.clear();
        state.gates.clear();
        state.folder_acls.clear();
        state.sticky.clear();
        state.authors.clear();
    }

    /// Returns the principals at the source, risks first, if all ACLs were read.
    pub(super) fn principals(&self) -> Option<Vec<SourcePrincipal>> {
        let state = lock(&self.state);
        let mut all: Vec<SourcePrincipal> = state.principals.values().cloned().collect();
        all.sort_by_key(|seen| (seen.target.is_some(), seen.denied_at.is_none()));
        all.truncate(PRINCIPALS_MAX);
        state.is_complete.then_some(all)
    }

    /// Returns the entries of the run's lists that concern permissions.
    pub(super) fn listed(&self) -> Vec<(PathListKind, String)> {
        let state = lock(&self.state);
        let narrowed = state.narrowed.iter().filter(|path| !state.is_below_narrowed(path));
        let narrowed = narrowed.map(|path| (PathListKind::Narrowed, path.clone()));
        let by_user = state.by_user.keys().map(|path| (PathListKind::ByUser, path.clone()));
        narrowed.chain(by_user).chain(state.unlisted.iter().cloned()).collect()
    }

    fn note_principals(&self, path: &str, acl: &Acl) {
        let mut state = lock(&self.state);
        for entry in &acl.entries {
            let source = &entry.principal;
            let seen = state.principals.entry(source.id.clone()).or_insert_with(|| {
                let names = [&source.email, &source.account, &source.display_name];
                SourcePrincipal {
                    id: source.id.clone(),
                    name: names.into_iter().flatten().next().cloned(),
                    target: self.identities.target(source),
                    denied_at: None,
                }
            });
            if !entry.allow && seen.denied_at.as_deref().is_none_or(|first| path < first) {
                seen.denied_at = Some(path.to_owned());
            }
        }
    }
}

impl Pass<'_> {
    /// Returns what the item at `path` should store. For a folder, the caller then stores it.
    fn wanted(
        &self,
        permissions: &Permissions,
        path: &str,
        entry: &Entry,
        acl: Option<Arc<Acl<Trustee>>>,
    ) -> ImportedAcl {
        let Some(acl) = acl else { return CLOSED };
        let is_folder = entry.kind == EntryKind::Folder;
        let parent = lock(&permissions.state).verified.get(split(path).0).cloned();
        let parent = parent.filter(|_| !path.is_empty() && self.may_inherit(permissions, path));
        let is_folded = self.run.planner.is_move && acl.unix_owner.is_some();
        let (acl, needs_creator) = match permissions.memberships.get().filter(|_| is_folded) {
            Some(users) => {
                let mut state = lock(&permissions.state);
                let folded = state.folds.get((acl, is_folder), parent.clone(), users);
                if !folded.0.protected {
                    state.by_user.remove(path);
                }
                folded
            }
            None => (Arc::clone(&acl), authors::needs_creator_entry(&acl)),
        };
        let mut own = to_imported(&acl.relative_to(parent.as_deref(), is_folder));
        if is_folder && needs_creator {
            authors::add_creator_entry(&mut own);
        }
        if own.entries.len() > ACL_ENTRIES_MAX {
            let message = format!(
                "It is closed in ScaiDrive, because its permissions need more than \
                 {ACL_ENTRIES_MAX} entries. Use the same groups on it as on its folders."
            );
            lock(&self.run.errors).insert(path.to_owned(), message);
            return CLOSED;
        }
        if is_folder {
            lock(&permissions.state).verified.insert(path.to_owned(), acl);
        }
        own
    }

    /// A user's item must not inherit an entry for `creator_owner` once the source decides on it.
    fn may_inherit(&self, permissions: &Permissions, path: &str) -> bool {
        let is_of_user = self.snapshot.items.get(path).is_some_and(|item| !item.is_imported);
        let state = lock(&permissions.state);
        let mut above = upwards(split(path).0).chain([""]).filter_map(|at| state.verified.get(at));
        !(is_of_user && above.any(|folder| authors::needs_creator_entry(folder)))
    }
}

impl Run {
    /// Returns `None`, and notes the error, if the ACL cannot be read.
    pub(super) async fn read_acl(&self, path: &str, entry: &Entry) -> Result<Option<Acl>, Failure> {
        self.accept_acl(path, self.source.permissions(entry).await)
    }

    fn accept_acl(
        &self,
        path: &str,
        read: Result<Acl, SourceError>,
    ) -> Result<Option<Acl>, Failure> {
        match read {
            Ok(acl) => {
                self.permissions.iter().for_each(|all| all.note_principals(path, &acl));
                Ok(Some(acl))
            }
            Err(error) if error.ends_run() || error.kind == ErrorKind::NotFound => {
                Err(error.into())
            }
            Err(error) => {
                let message = format!(
                    "Its permissions cannot be read, so it is closed in ScaiDrive. {}",
                    error.message
                );
                lock(&self.errors).insert(path.to_owned(), message);
                Ok(None)
            }
        }
    }
}

type Differences = Mutex<Vec<(String, ImportedAcl)>>;

impl Pass<'_> {
    /// Returns whether the item at a path was created in the share and has never had an imported
    /// ACL.
    pub(super) fn is_exported(&self, path: &str) -> bool {
        let Some(item) = self.snapshot.items.get(path) else { return false };
        let is_replaced = |all: &Permissions| lock(&all.state).replaced.contains(&item.id);
        self.record(path).map_or(!item.is_imported, |record| record.is_exported)
            && !item.acl.as_ref().is_some_and(stored::is_sealed)
            && !self.run.permissions.as_ref().is_some_and(is_replaced)
    }

    /// Returns the nearest item at or above a path whose ACL a user has set in the share.
    pub(super) fn local_acl_at<'p>(&self, path: &'p str) -> Option<&'p str> {
        let has_acl = |at: &&str| self.snapshot.items.get(*at).and_then(stored::own_acl).is_some();
        upwards(path).take_while(|at| self.is_exported(at)).find(has_acl)
    }

    /// Returns the ACL to create an item with, if the connector imports permissions.
    pub(super) async fn acl_of_new(
        &self,
        path: &str,
        entry: &Entry,
    ) -> Result<Option<ImportedAcl>, Failure> {
        let Some(permissions) = &self.run.permissions else { return Ok(None) };
        let acl = Box::pin(self.run.effective_acl(permissions, path, entry)).await?;
        lock(&permissions.state).checked.insert(path.to_owned());
        Ok(Some(self.wanted(permissions, path, entry, acl)))
    }

    /// Returns an ACL without inheritance for the item that a move puts at `path`. The next pass
    /// simplifies it.
    pub(super) async fn standalone_acl(
        &self,
        path: &str,
        source_id: Option<u64>,
    ) -> Result<Option<ImportedAcl>, Failure> {
        let Some(permissions) = &self.run.permissions else { return Ok(None) };
        lock(&permissions.state).touch(path);
        lock(&permissions.state).authors.clear();
        let entry = self.entry(path).ok();
        let entry = entry.filter(|entry| source_id.is_none_or(|id| id == stamp(entry).id));
        let Some(entry) = entry else { return Ok(Some(CLOSED)) };
        let is_folder = entry.kind == EntryKind::Folder;
        // Other users may reach the contents of a moved folder.
        if is_folder && source_id.is_some() && self.run.checks_traversal() {
            permissions.read_all();
        }
        let acl = Box::pin(self.run.effective_acl(permissions, path, &entry)).await;
        // The next move can put another folder at one of these paths.
        lock(&permissions.state).gates.clear();
        let own = acl?.map(|acl| to_imported(&acl.relative_to(None, is_folder)));
        Ok(Some(own.filter(|own| own.entries.len() <= ACL_ENTRIES_MAX).unwrap_or(CLOSED)))
    }

    /// Updates the ACLs of items that both sides have, before `steps` put content into them, and
    /// closes those that the source no longer lists.
    pub(super) async fn import_permissions(&self, steps: &[Step]) -> Result<(), Stop> {
        let Some(permissions) = &self.run.permissions else { return Ok(()) };
        Box::pin(self.run.inspect_parent_acls()).await?;
        let authors = self.authors();
        lock(&permissions.state).authors = authors;
        let is_small = self.run.view.row.source.kind() == ConnectorKind::Smb
            && lock(&self.run.tree).entries.len() <= SMALL_TREE_MAX;
        if is_small || self.run.planner.mode != RunMode::Change {
            permissions.read_all();
        }
        for step in steps {
            lock(&permissions.state).touch(step.path());
        }
        let mut found = self.find_differences(permissions).await?;
        // Items that inherit from a changed folder may have changed too, or stopped inheriting.
        let has_folder = found.iter().any(|(path, _)| lock(&self.folders).contains_key(path));
        if has_folder && !lock(&permissions.state).is_complete {
            permissions.read_all();
            found.extend(self.find_differences(permissions).await?);
        }
        found.extend(Box::pin(self.compare_set_aside(permissions)).await?);
        // Items stop inheriting before their folders change. All others change after their folders,
        // or a link would take an item of a tightened tree for a restricted one.
        found.sort_by_cached_key(|(path, acl)| {
            let old = self.snapshot.items.get(path).and_then(|item| item.acl.as_ref());
            (acl.inherits || old.is_some_and(|old| !old.inherits), path.clone())
        });
        let mut changes = Box::pin(self.find_unlisted(permissions, steps, &found)).await?;
        changes.extend(found);
        // An item must not keep its old readers because its new ACL was refused.
        let refused = self.store_acls(permissions, changes).await?;
        let closed = refused.into_iter().map(|path| (path, CLOSED)).collect();
        self.store_acls(permissions, closed).await?;
        let share_acl = lock(&permissions.state).share_acl.clone();
        lock(&self.run.connectors.0.share_acls).insert(self.run.view.id, share_acl);
        Ok(())
    }

    /// Reports and returns the paths whose ACL was refused.
    async fn store_acls(
        &self,
        permissions: &Permissions,
        acls: Vec<(String, ImportedAcl)>,
    ) -> Result<Vec<String>, Stop> {
        let (mut paths, mut changes, mut refused) = (Vec::new(), Vec::new(), Vec::new());
        for (path, acl) in acls {
            let Some(item) = self.snapshot.items.get(&path) else { continue };
            let record = self.record(&path).filter(|record| record.is_exported);
            let record = record.map(|record| SyncRecord { is_exported: false, ..record.clone() });
            let (action, acl) = (ChangeAction::Keep(item.id), stored::with_retention(item, acl));
            changes.push(ConnectorChange { acl: Some(acl), record, ..action.into() });
            lock(&permissions.state).replaced.insert(item.id);
            paths.push(path);
        }
        for (position, message) in self.run.commit_all(changes).await? {
            let path = &paths[position];
            lock(&permissions.state)
                .verified
                .retain(|folder, _| !folder.starts_with(path.as_str()));
            let message = format!("Its permissions cannot be imported. {message}");
            lock(&self.run.errors).insert(path.clone(), message);
            refused.push(path.clone());
        }
        Ok(refused)
    }

    async fn find_differences(
        &self,
        permissions: &Permissions,
    ) -> Result<Vec<(String, ImportedAcl)>, Stop> {
        let found = Differences::default();
        for level in self.unchecked_levels(permissions) {
            for_each(level, WIDTH, |path: String| self.compare_acl(permissions, path, &found))
                .await?;
        }
        Ok(std::mem::take(&mut *lock(&found)))
    }

    /// Returns the changed ACLs of the documents that have another name in the share during a save.
    async fn compare_set_aside(
        &self,
        permissions: &Permissions,
    ) -> Result<Vec<(String, ImportedAcl)>, Stop> {
        let (documents, mut found) = (lock(&self.run.approvals).set_aside.clone(), Vec::new());
        for (id, source) in documents {
            let Some((path, item)) = self.snapshot.items.iter().find(|(_, it)| it.id == id) else {
                continue;
            };
            let wanted = match self.entry(&source) {
                Ok(entry) => {
                    match Box::pin(self.run.effective_acl(permissions, &source, &entry)).await {
                        Ok(acl) => self.wanted(permissions, path, &entry, acl),
                        Err(failure) => self.run.message(failure).map(|_| CLOSED)?,
                    }
                }
                Err(_) => CLOSED,
            };
            if stored::own_acl(item).unwrap_or(INHERITED) != wanted {
                found.push((path.clone(), wanted));
            }
        }
        Ok(found)
    }

    /// Returns the paths to check, grouped so that each folder is in an earlier group than its
    /// contents.
    fn unchecked_levels(&self, permissions: &Permissions) -> Vec<Vec<String>> {
        let mut levels: BTreeMap<usize, Vec<String>> = BTreeMap::new();
        for (path, item) in &self.snapshot.items {
            let is_folder = item.file.is_none();
            let is_due = {
                let state = lock(&permissions.state);
                let is_sealed = item.acl.as_ref().is_some_and(stored::is_sealed);
                (state.is_complete || is_sealed || state.touched.contains(path))
                    && !state.checked.contains(path)
            };
            if is_due && self.is_listed(path, item) {
                let depth = path.matches('/').count() + usize::from(!path.is_empty());
                let level = if is_folder { depth } else { usize::MAX };
                levels.entry(level).or_default().push(path.clone());
            }
        }
        levels.into_values().collect()
    }

    async fn compare_acl(
        &self,
        permissions: &Permissions,
        path: String,
        found: &Differences,
    ) -> Result<(), Stop> {
        let (Ok(entry), Ok(item)) = (self.entry(&path), self.item(&path)) else { return Ok(()) };
        lock(&permissions.state).checked.insert(path.clone());
        let acl = match Box::pin(self.run.effective_acl(permissions, &path, &entry)).await {
            Ok(acl) => acl,
            // The item is gone from the source, which the next scan shows.
            Err(failure) => return self.run.message(failure).map(drop),
        };
        let local = self.local_acl_at(&path);
        if let Some((local, acl)) = local.zip(acl.as_ref()) {
            let users = self.run.memberships(permissions).await?;
            if users.gains(acl, &stored::effective(&self.snapshot.items, &path), Rights::ALL) {
                let message = "It has its own permissions in ScaiDrive, but the item of this name \
                               at the source is open to more users. Restrict or delete it there.";
                lock(&self.run.errors).insert(local.to_owned(), message.to_owned());
                return Ok(());
            }
        }
        let wanted = self.wanted(permissions, &path, &entry, acl);
        let is_sealed = item.acl.as_ref().is_some_and(stored::is_sealed);
        if is_sealed || local.is_some() || stored::own_acl(item).unwrap_or(INHERITED) != wanted {
            lock(found).push((path, wanted));
        }
        Ok(())
    }
}

/// Returns a path and the folders above it, without the base folder.
pub(super) fn upwards(path: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(path), |at| Some(split(at).0)).take_while(|at| !at.is_empty())
}

impl State {
    fn is_below_narrowed(&self, path: &str) -> bool {
        let mut above = upwards(split(path).0).chain([""]);
        !path.is_empty() && above.any(|folder| self.narrowed.contains(folder))
    }

    fn note_narrowed(&mut self, path: &str) {
        if !self.is_below_narrowed(path) {
            self.narrowed.insert(path.to_owned());
        }
    }

    fn touch(&mut self, mut path: &str) {
        while !self.is_complete && self.touched.insert(path.to_owned()) && !path.is_empty() {
            path = split(path).0;
        }
    }
}
