//! Checks each user's change against the source's present permissions, before a pass carries it
//! out. The server judges only the connector's account, and the share's ACLs are as old as the last
//! run: the item may have been restricted since, or moved into a private folder.
//!
//! The check comes before the share follows the source's moves, so an undone change leaves the item
//! where its user knew it, and reveals nothing about its new place.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use api_connectors_source::{Acl, Entry, EntryKind, Rights};
use api_ops::meta::table;
use api_ops::meta::table::connector::RunMode;
use api_ops::meta::table::item::{ItemId, Parent};
use api_ops::meta::table::save::NameHistories;
use api_sync_core::{is_within, join, split};
use node_base::{Name, NamePolicy, UserId, save_names};

use super::actors::{self, Action, Actor, Question};
use super::commit::for_each;
use super::error::{Failure, Stop};
use super::pass::{Pass, WIDTH};
use super::permissions::{Permissions, PresentRights, upwards};
use super::planning::id_text;
use super::source_tree::{inside, may_be_draft, stamp};
use crate::lock;

const UNCERTAIN: &str = "A user's change waits, because the user may not be allowed to make it at \
                         the source. The next run checks again.";

/// The changes that a run has checked. An entitled user's edit thus survives another user's move.
#[derive(Default)]
pub(super) struct Approvals {
    /// By the path at the source that they were checked at.
    by_path: BTreeMap<String, BTreeSet<(ItemId, Action)>>,
    /// The changes that need no rights.
    exempt: BTreeSet<(ItemId, Action)>,
    /// The items whose changes rest on their users' rights.
    pub(super) limited: BTreeSet<ItemId>,
    /// The ACLs that those rights came from, by path at the source.
    pub(super) acls: BTreeMap<String, Acl>,
    /// The documents that a save has set aside in the share, with their paths at the source.
    pub(super) set_aside: BTreeMap<ItemId, String>,
}

impl Approvals {
    pub(super) fn follow_move(&mut self, from: &str, to: &str, keeps_acls: bool) {
        api_sync_core::rename(&mut self.by_path, from, to);
        for path in api_sync_core::rename(&mut self.acls, from, to) {
            if !keeps_acls {
                self.acls.remove(&path);
            }
        }
    }

    /// Has the next pass check the changes of these items again.
    pub(super) fn withdraw(&mut self, items: &[ItemId]) {
        for keys in self.by_path.values_mut().chain([&mut self.exempt]) {
            keys.retain(|(item, _)| !items.contains(item));
        }
    }
}

/// A change in the share that the source does not have yet.
#[derive(Clone, Copy)]
pub(super) struct UserChange<'a> {
    pub(super) item: ItemId,
    pub(super) action: Action,
    /// The path of the item's record. For a new item, that of the nearest folder that has one.
    pub(super) recorded: &'a str,
    /// The item's path in the share. For a deleted item, that of its record.
    pub(super) path: &'a str,
}

/// Finds synchronized items at the source, and reads users' rights on them.
pub(super) struct Authorizer<'a> {
    pass: &'a Pass<'a>,
    rights: PresentRights<'a>,
    /// The source's paths by id.
    by_id: BTreeMap<u64, String>,
    /// The files without a record, by content tag and size.
    by_content: BTreeMap<(u64, u64), Vec<String>>,
    /// The paths of the folders' records.
    folders: BTreeMap<Parent, &'a str>,
}

/// Returns whether programs create and remove an item of this name while they save.
fn is_scratch(entry: &Entry) -> bool {
    may_be_draft(entry)
        || entry.name().starts_with(".#")
        || entry.path.split('/').any(save_names::is_temporary_folder)
}

impl<'a> Authorizer<'a> {
    pub(super) fn new(pass: &'a Pass<'a>, permissions: &'a Permissions) -> Self {
        let rights = PresentRights::new(pass, permissions);
        let (mut by_id, mut by_content) = (BTreeMap::new(), BTreeMap::<_, Vec<String>>::new());
        for (path, entry) in &lock(&pass.run.tree).entries {
            let now = stamp(entry);
            by_id.insert(now.id, path.clone());
            if entry.kind == EntryKind::File && !rights.is_recorded(entry) {
                by_content.entry((now.tag, now.size)).or_default().push(path.clone());
            }
        }
        Self { pass, rights, by_id, by_content, folders: pass.recorded_folders() }
    }

    /// Returns every path at the source that the planner may take for the item with this record.
    fn locate(&self, recorded: &str) -> Vec<String> {
        let records = &self.pass.snapshot.records;
        let Some((item, record)) = records.get(recorded) else {
            return self.pass.entry(recorded).iter().map(|_| recorded.to_owned()).collect();
        };
        let kind =
            if matches!(item, ItemId::File(_)) { EntryKind::File } else { EntryKind::Folder };
        let is_new =
            |path: &str| self.pass.entry(path).is_ok_and(|at| !self.rights.is_recorded(&at));
        let mut found: Vec<String> =
            self.by_id.get(&record.source.id).cloned().into_iter().collect();
        let (folder, name) = split(recorded);
        for path in self.locate(folder).iter().map(|folder| join(folder, name)) {
            if self.pass.entry(&path).is_ok_and(|entry| entry.kind == kind)
                && !found.contains(&path)
                && (found.is_empty() || is_new(&path))
            {
                found.push(path);
            }
        }
        // Some servers give a moved item a new id.
        if found.is_empty() && kind == EntryKind::File {
            let content = (record.source.tag, record.source.size);
            found.extend(self.by_content.get(&content).into_iter().flatten().cloned());
        } else if found.is_empty() {
            let children = records.range(inside(recorded)).filter(|row| split(row.0).0 == recorded);
            let moved = children.filter_map(|(_, (_, child))| self.by_id.get(&child.source.id));
            let mut folders = moved.map(|path| split(path).0).filter(|path| !path.is_empty());
            found.extend(folders.find(|path| is_new(path)).map(str::to_owned));
        }
        found
    }

    /// Returns the new id of the item with this record, if the source has given it one.
    pub(super) fn source_id(&self, recorded: &str) -> Option<u64> {
        let [place] = &self.locate(recorded)[..] else { return None };
        let entry = self.pass.entry(place).ok().filter(|entry| !self.rights.is_recorded(entry))?;
        Some(stamp(&entry).id)
    }

    async fn may_create(&self, user: UserId, folder: &str) -> Result<bool, Failure> {
        Ok(self.rights.on_folder(user, folder).await? & Rights::CREATE != 0)
    }

    /// Like [`Self::may_create`], for the folder with this record. One that the source has lost is
    /// created again.
    async fn may_create_in(&self, user: UserId, recorded: &str) -> Result<bool, Failure> {
        for folder in self.locate(recorded) {
            if !self.may_create(user, &folder).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// `place` is the item's path at the source, or for a new item its folder's.
    async fn allows_at(
        &self,
        change: UserChange<'_>,
        actor: Actor,
        place: &str,
    ) -> Result<bool, Failure> {
        match change.action {
            Action::Create(_) => return self.may_create(actor.user, place).await,
            // An interrupted pass, or a user at the source, has made the same move.
            Action::Move if place == change.path => return Ok(true),
            Action::Delete | Action::Move | Action::Edit(_) => {}
        }
        let rights = Box::pin(self.rights.on_item(actor, change.item, place)).await?;
        let writes = rights & Rights::WRITE != 0;
        if matches!(change.action, Action::Edit(_)) {
            return Ok(writes);
        }
        if rights & Rights::DELETE == 0 {
            // A run may have copied what the user's program created during a save.
            let is_save = writes && actor.is_creator && is_scratch(&self.pass.entry(place)?);
            if !is_save || !self.may_create(actor.user, split(place).0).await? {
                return Ok(false);
            }
        }
        // A new destination is checked as a change of its own.
        let is_checked = change.action == Action::Move && actor.chose_folder;
        let parent = self.pass.parent(change.path).ok().filter(|_| is_checked);
        match parent.and_then(|to| self.folders.get(&to.parent)) {
            Some(recorded) => self.may_create_in(actor.user, recorded).await,
            None => Ok(true),
        }
    }

    async fn allows(
        &self,
        change: UserChange<'_>,
        actor: Actor,
        places: &[String],
    ) -> Result<bool, Failure> {
        if places.is_empty() && matches!(change.action, Action::Edit(_)) {
            return self.may_create_in(actor.user, split(change.recorded).0).await;
        }
        for place in places {
            if !Box::pin(self.allows_at(change, actor, place)).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns those of a change's users who may not make it.
    async fn refused(
        &self,
        change: UserChange<'_>,
        actors: &[Actor],
    ) -> Result<Vec<UserId>, Failure> {
        let (key, places) = ((change.item, change.action), self.locate(change.recorded));
        let approvals = &self.pass.run.approvals;
        let is_approved =
            |place: &String| lock(approvals).by_path.get(place).is_some_and(|it| it.contains(&key));
        let mut refused = Vec::new();
        if !places.is_empty() && places.iter().all(is_approved) {
            return Ok(refused);
        }
        for actor in actors.iter().filter(|actor| actor.is_limited) {
            if !Box::pin(self.allows(change, *actor, &places)).await? {
                refused.push(actor.user);
            }
        }
        let mut approvals = lock(approvals);
        approvals.limited.insert(change.item);
        match change.action {
            _ if !refused.is_empty() => {}
            // Another move of the item would have the same key.
            Action::Move => {}
            // At the source, the item's new folder will belong to the connector's account.
            Action::Create(to) if !self.folders.contains_key(&to) => {
                approvals.exempt.insert(key);
            }
            _ => {
                for place in places {
                    approvals.by_path.entry(place).or_default().insert(key);
                }
            }
        }
        Ok(refused)
    }

    /// Returns whether a folder is the one whose record has this path.
    pub(super) fn is_at(&self, folder: Parent, recorded: &str) -> bool {
        self.folders.get(&folder) == Some(&recorded)
    }

    /// Returns the nearest folder at or above a record's path that the user can still read at the
    /// source, or else the target folder.
    pub(super) async fn readable_folder(&self, user: UserId, from: &str) -> Result<Parent, Stop> {
        for recorded in upwards(from) {
            let Some((ItemId::Folder(id), _)) = self.pass.snapshot.records.get(recorded) else {
                continue;
            };
            let places = self.locate(recorded);
            let is_live = lock(&self.pass.folders).values().any(|folder| *folder == Some(*id));
            let mut is_readable = is_live && !places.is_empty();
            for place in places {
                is_readable &= match self.rights.on_folder(user, &place).await {
                    Ok(rights) => rights & Rights::READ != 0,
                    Err(Failure::Stop(stop)) => return Err(stop),
                    Err(_) => false,
                };
            }
            if is_readable {
                return Ok(Some(*id));
            }
        }
        Ok(self.pass.snapshot.root)
    }
}

impl Pass<'_> {
    fn recorded_folders(&self) -> BTreeMap<Parent, &str> {
        let mut folders = BTreeMap::from([(self.snapshot.root, "")]);
        for (path, (item, _)) in &self.snapshot.records {
            if let ItemId::Folder(id) = item {
                folders.insert(Some(*id), path.as_str());
            }
        }
        folders
    }

    /// Returns the changes of synchronized items with folders first, and then the new items.
    fn user_changes(&self) -> Vec<UserChange<'_>> {
        let items = self.snapshot.items.iter();
        let displaced = items.filter(|(path, _)| !path.is_empty() && self.record(path).is_none());
        let mut displaced: BTreeMap<ItemId, &String> =
            displaced.map(|(path, item)| (item.id, path)).collect();
        let mut changes = Vec::new();
        for (recorded, (item, record)) in &self.snapshot.records {
            let now = self.record(recorded).map(|_| recorded).or_else(|| displaced.remove(item));
            let path = now.unwrap_or(recorded);
            let mut note =
                |action| changes.push(UserChange { item: *item, action, recorded, path });
            if now.is_none() {
                if !self.snapshot.expired.contains(item) {
                    note(Action::Delete);
                }
                continue;
            }
            if path != recorded
                && (split(path).1 != record.name
                    || self.parent(path).is_ok_and(|folder| folder.parent != record.parent))
            {
                note(Action::Move);
            }
            // In SharePoint, a moved item gets other permissions. A later pass checks its edit.
            if let Some(file) = &self.snapshot.items[path].file
                && record.version != Some(file.version_id)
                && (path == recorded || self.run.checks_traversal())
            {
                note(Action::Edit(file.version));
            }
        }
        changes.extend(self.creations(displaced));
        changes
    }

    /// Returns the new items that a pass would put at the source, with folders first.
    fn creations<'p>(&'p self, new: BTreeMap<ItemId, &'p String>) -> Vec<UserChange<'p>> {
        let planner = &self.run.planner;
        // These runs copy items back that users created long ago.
        let is_recovery = planner.is_merging
            || planner.mode == RunMode::RejectDeletions
            || lock(&self.run.tree).rolled_back;
        if new.is_empty() || is_recovery {
            return Vec::new();
        }
        let (folders, mut changes) = (self.recorded_folders(), Vec::new());
        for (item, path) in new {
            let Ok(to) = self.parent(path) else { continue };
            let action = Action::Create(to.parent);
            let known = upwards(split(path).0).chain([""]).find_map(|at| {
                let folder = lock(&self.folders).get(at).copied()?;
                Some((at, *folders.get(&folder)?))
            });
            let Some((at, recorded)) = known else { continue };
            let mut new_folders = upwards(split(path).0).take_while(|folder| *folder != at);
            if new_folders.any(|folder| planner.filter.excludes(folder, true))
                || at != split(path).0 && self.local_acl_at(split(path).0).is_some()
            {
                // It stays back with its folder.
                lock(&self.run.approvals).exempt.insert((item, action));
            } else if !planner.filter.excludes(path, matches!(item, ItemId::Folder(_)))
                && (recorded == at || self.run.checks_traversal())
            {
                changes.push(UserChange { item, action, recorded, path });
            }
        }
        changes.sort_by_key(|change| change.path);
        changes
    }

    /// Returns the users who made each change, the last one first.
    pub(super) async fn find_actors(
        &self,
        changes: &[UserChange<'_>],
    ) -> Result<Vec<Vec<Actor>>, Stop> {
        let live: BTreeSet<Parent> = lock(&self.folders).values().copied().collect();
        let (records, mut questions) = (&self.snapshot.records, Vec::new());
        for &UserChange { item, action, recorded, path } in changes {
            let own = records.get(recorded);
            let folders: Vec<ItemId> = match action {
                Action::Delete => {
                    let above = upwards(split(recorded).0).filter_map(|at| records.get(at));
                    let is_gone = |it: &ItemId| match it {
                        ItemId::Folder(id) => !live.contains(&Some(*id)),
                        ItemId::File(_) => false,
                    };
                    above.map(|row| row.0).filter(is_gone).collect()
                }
                Action::Create(_) => {
                    let above = upwards(split(path).0).filter_map(|at| self.snapshot.items.get(at));
                    above.map(|it| it.id).take_while(|id| Some(*id) != own.map(|it| it.0)).collect()
                }
                Action::Move | Action::Edit(_) => Vec::new(),
            };
            let record = own.filter(|row| row.0 == item).map(|row| row.1.clone());
            questions.push(Question { item, action, record, folders });
        }
        let view = Arc::clone(&self.run.view);
        Ok(self.run.ops().read_local(move |tables| actors::find(tables, &view, &questions)).await?)
    }

    /// Returns the changes by users whom the source's permissions limit, with all their users.
    async fn limited_changes(
        &self,
        stuck: &BTreeSet<String>,
    ) -> Result<Vec<(UserChange<'_>, Vec<Actor>)>, Stop> {
        let mut changes = self.user_changes();
        changes.retain(|change| {
            !stuck.contains(&id_text(change.item))
                && !lock(&self.run.approvals).exempt.contains(&(change.item, change.action))
        });
        if changes.is_empty() {
            return Ok(Vec::new());
        }
        let (all, mut limited) = (self.find_actors(&changes).await?, Vec::new());
        for (change, actors) in changes.into_iter().zip(all) {
            let is_new = matches!(change.action, Action::Create(_));
            match actors.iter().any(|actor| actor.is_limited) {
                true if is_new && self.is_released(change.path).await? => {}
                true => limited.push((change, actors)),
                false if change.action == Action::Move => {}
                false => {
                    lock(&self.run.approvals).exempt.insert((change.item, change.action));
                }
            }
        }
        Ok(limited)
    }

    /// Returns whether a change is the first step of a save in progress. The document then returns
    /// to its name, so the source need not follow.
    async fn is_set_aside(&self, change: UserChange<'_>) -> Result<bool, Stop> {
        let record = self.snapshot.records.get(change.recorded);
        let Some((_, record)) = record.filter(|_| change.action == Action::Move) else {
            return Ok(false);
        };
        let is_in_place = split(change.path).0 == split(change.recorded).0
            && self.entry(change.recorded).is_ok_and(|it| stamp(&it).id == record.source.id);
        if !is_in_place {
            return Ok(false);
        }
        let Ok(name) = Name::new(&record.name, NamePolicy::Any) else { return Ok(false) };
        let name: String = name.key(NamePolicy::Portable).into();
        let key = (self.run.view.tenant, self.folder_target(record.parent), name);
        let ops = self.run.ops();
        let row = ops.read_local(move |tables| table::get::<NameHistories>(tables, &key)).await?;
        let vacancy = row.and_then(|row| row.vacancy);
        Ok(vacancy.is_some_and(|it| it.document == change.item && ops.world.wall() < it.until))
    }

    /// Undoes the changes that their users may not make at the source. A change that cannot be
    /// checked or undone is added to `stuck`. Returns whether the pass must be planned again.
    pub(super) async fn authorize(&self, stuck: &mut BTreeSet<String>) -> Result<bool, Stop> {
        let Some(permissions) = self.run.permissions.as_ref().filter(|_| self.undoes_changes())
        else {
            return Ok(false);
        };
        let changes = Box::pin(self.limited_changes(stuck)).await?;
        if changes.is_empty() {
            return Ok(false);
        }
        let authorizer = Authorizer::new(self, permissions);
        // By position: the users who lack a right, or the failure of the check.
        let denied = Mutex::new(BTreeMap::new());
        let (all, checker, found) = (&changes, &authorizer, &denied);
        let check = move |position: usize| async move {
            let (change, actors) = &all[position];
            match Box::pin(checker.refused(*change, actors)).await {
                Ok(refused) if refused.is_empty() => {}
                Err(Failure::Stop(stop)) => return Err(stop),
                verdict => drop(lock(found).insert(position, verdict)),
            }
            Ok(())
        };
        for_each((0..changes.len()).collect(), WIDTH, check).await?;
        let denied = std::mem::take(&mut *lock(&denied));
        let is_conclusive = !denied.is_empty() && authorizer.rights.is_conclusive().await?;
        let (mut undone, mut waiting) = (BTreeSet::new(), Vec::new());
        let stuck_before = stuck.len();
        for (position, verdict) in denied {
            let (change, ref actors) = changes[position];
            let result = match verdict {
                // The next pass sees what is left of it.
                _ if is_within(&undone, change.path) => continue,
                Err(failure) => Err(failure),
                Ok(_) if self.is_set_aside(change).await? => {
                    stuck.insert(id_text(change.item));
                    let recorded = change.recorded.to_owned();
                    lock(&self.run.approvals).set_aside.insert(change.item, recorded);
                    continue;
                }
                Ok(_) if !is_conclusive => Err(Failure::Path(UNCERTAIN.to_owned())),
                Ok(users) => {
                    Box::pin(self.undo_forbidden(&authorizer, change, actors, &users)).await
                }
            };
            match result {
                Ok(is_changed) => undone.extend(is_changed.then(|| change.path.to_owned())),
                Err(failure) => waiting.push((change, self.run.message(failure)?)),
            }
        }
        // Undoing one change can free the name that another needs.
        if !undone.is_empty() {
            return Ok(true);
        }
        for (change, message) in &waiting {
            stuck.insert(id_text(change.item));
            lock(&self.run.errors).insert(change.path.to_owned(), message.clone());
        }
        Ok(stuck.len() > stuck_before)
    }
}
