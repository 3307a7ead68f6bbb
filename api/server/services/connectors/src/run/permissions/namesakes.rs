//! Keeps an item that a user has created or moved in the share apart from another item that has
//! taken its name at the source.
//!
//! The planner would treat the two as one, or rename the source's. With imported permissions, that
//! changes an item which the user may not even read, and closes the user's own. The share's item
//! therefore gets another name first, and is then published like any other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use api_connectors_source::{Entry, EntryKind, Rights};
use api_ops::meta::command::connector::{ChangeAction, ConnectorChange, ReportRefusal};
use api_ops::meta::query::connector::{TargetItem, kept_back};
use api_ops::meta::table;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::connector::{Direction, KeptBackReason, RunCounts};
use api_ops::meta::table::item::ItemId;
use api_ops::meta::table::people::{AdminRole, Users};
use api_sync_core::{Step, is_within, join, split};
use node_base::{Name, NamePolicy, UserId};

use super::{Permissions, upwards};
use crate::lock;
use crate::run::commit::for_each;
use crate::run::error::{Failure, Stop};
use crate::run::pass::{Pass, WIDTH};
use crate::run::planning::{Decision, checksum, id_text};
use crate::run::source_tree::{inside, stamp};

/// What a run has found out about the items that have a namesake at the source.
#[derive(Default)]
pub(super) struct Namesakes {
    /// The two are one item.
    paired: BTreeSet<ItemId>,
    /// The paths that wait for the next run, because a comparison or a rename has failed.
    undecided: BTreeSet<String>,
}

#[derive(Default)]
struct Authors {
    by_item: BTreeMap<ItemId, UserId>,
    /// Those whom no ACL stops.
    administrators: BTreeSet<UserId>,
}

impl Pass<'_> {
    pub(super) fn is_undecided(&self, path: &str) -> bool {
        let permissions = self.run.permissions.as_ref();
        permissions.is_some_and(|all| is_within(&lock(&all.namesakes).undecided, path))
    }

    /// Returns whether the decision is outdated, because items were renamed or added to `stuck`.
    pub(in crate::run) async fn separate_namesakes(
        &self,
        decision: &Decision,
        stuck: &mut BTreeSet<String>,
    ) -> Result<bool, Stop> {
        // After a restore from a backup, a user decides on every difference.
        let applies = !self.run.planner.is_merging;
        let Some(permissions) = self.run.permissions.as_ref().filter(|_| applies) else {
            return Ok(false);
        };
        let (displacing, pairs) = (self.displacing(decision), self.pairs(permissions, decision));
        if displacing.is_empty() && pairs.is_empty() {
            return Ok(false);
        }
        let authors = &self.read_authors(displacing.iter().chain(&pairs)).await?;
        let separate: BTreeMap<String, Result<(), Failure>> =
            displacing.into_iter().map(|path| (path, Ok(()))).collect();
        let separate = &Mutex::new(separate);
        let compare = |path: String| async move {
            let Some(item) = self.snapshot.items.get(&path) else { return Ok(()) };
            let result = Box::pin(self.is_one_item(permissions, (&path, item), authors)).await;
            if matches!(result, Ok(true)) {
                lock(&permissions.namesakes).paired.insert(item.id);
            } else {
                lock(separate).insert(path, result.map(drop));
            }
            Ok(())
        };
        for_each(pairs.into_iter().collect(), WIDTH, compare).await?;
        let (separate, mut done) = (std::mem::take(&mut *lock(separate)), BTreeSet::new());
        for (path, mut result) in separate {
            let item = self.snapshot.items.get(&path).filter(|_| !is_within(&done, &path));
            let Some(item) = item else { continue };
            if result.is_ok() {
                let author = authors.by_item.get(&item.id).copied();
                result = Box::pin(self.rename_in_share(&path, item.id, author)).await;
            }
            if let Err(failure) = result {
                let cause = self.run.message(failure)?;
                let message = format!("Each side has its own item of this name. {cause}");
                lock(&self.run.errors).insert(path.clone(), message);
                lock(&permissions.namesakes).undecided.insert(path.clone());
                stuck.insert(id_text(item.id));
            }
            done.insert(path);
        }
        Ok(!done.is_empty())
    }

    /// Returns the new and the moved items for which the planner would rename one at the source.
    fn displacing(&self, decision: &Decision) -> BTreeSet<String> {
        let (items, mut found) = (&self.snapshot.items, BTreeSet::new());
        if self.run.planner.direction != Direction::Both {
            return found;
        }
        for step in decision.moves.steps.iter().chain(&decision.steps) {
            let (Step::MoveLocal { wanted: Some(path), .. }
            | Step::MoveRemote { wanted: Some(path), .. }
            | Step::KeepBeside { from: path, .. }) = step
            else {
                continue;
            };
            let in_other_case = || items.keys().find(|it| it.to_lowercase() == path.to_lowercase());
            let holder = items.get_key_value(path).map(|(path, _)| path).or_else(in_other_case);
            let is_newcomer = |at: &&String| self.record(at).is_none() && !self.is_undecided(at);
            found.extend(holder.filter(is_newcomer).cloned());
        }
        found
    }

    /// Returns the paths at which both sides have an item of one kind that no record pairs. While
    /// moves are due, paths are not comparable, and only the folders that they lead into count.
    fn pairs(&self, permissions: &Permissions, decision: &Decision) -> BTreeSet<String> {
        let (items, records) = (&self.snapshot.items, &self.snapshot.records);
        let mut paths: BTreeSet<&str> = BTreeSet::new();
        for step in &decision.moves.steps {
            if let Step::MoveLocal { to, .. } = step {
                paths.extend(upwards(split(to).0));
            }
        }
        if decision.moves.steps.is_empty() {
            paths.extend(items.keys().filter(|it| self.record(it).is_none()).map(String::as_str));
        }
        paths.retain(|path| {
            !path.is_empty() && items.get(*path).is_some_and(|item| self.is_listed(path, item))
        });
        if paths.is_empty() {
            return BTreeSet::new();
        }
        let recorded: BTreeSet<ItemId> = records.values().map(|(id, _)| *id).collect();
        let in_share: BTreeSet<ItemId> = items.values().map(|item| item.id).collect();
        let is_unpaired = |path: &&str| {
            let (Some(item), Ok(entry)) = (items.get(*path), self.entry(path)) else {
                return false;
            };
            let is_new_there = match records.get(*path) {
                // Each side has replaced the recorded file by another.
                Some((id, record)) => {
                    item.file.is_some()
                        && !in_share.contains(id)
                        && record.source.id != stamp(&entry).id
                }
                // A pass of moves creates folders without a record.
                None => records.range(inside(path)).next().is_none(),
            };
            is_new_there
                && !recorded.contains(&item.id)
                && !lock(&permissions.namesakes).paired.contains(&item.id)
        };
        paths.into_iter().filter(is_unpaired).map(str::to_owned).collect()
    }

    /// Reads the authors of the items at and below these paths.
    async fn read_authors(&self, paths: impl Iterator<Item = &String>) -> Result<Authors, Stop> {
        let items: BTreeSet<ItemId> = paths.flat_map(|path| self.subtree_ids(path)).collect();
        let (view, items) = (Arc::clone(&self.run.view), Vec::from_iter(items));
        let read = self.run.ops().read_local(move |tables| {
            let by_item = kept_back::authors(tables, &view, &items)?;
            let mut administrators = BTreeSet::new();
            for user in by_item.values().copied().collect::<BTreeSet<UserId>>() {
                let row = table::get::<Users>(tables, &(view.tenant, user))?;
                let role = row.and_then(|row| row.admin_role);
                if matches!(role, Some(AdminRole::TenantAdmin | AdminRole::SuperAdmin)) {
                    administrators.insert(user);
                }
            }
            Ok(Authors { by_item, administrators })
        });
        Ok(read.await?)
    }

    fn subtree_ids(&self, path: &str) -> Vec<ItemId> {
        let items = &self.snapshot.items;
        let below = items.range(inside(path)).map(|(_, item)| item);
        items.get(path).into_iter().chain(below).map(|item| item.id).collect()
    }

    /// Files are one if they are equal, and folders merge, unless that would lock an author out.
    /// The first run pairs whatever is equal, because the share may have started as a copy.
    async fn is_one_item(
        &self,
        permissions: &Permissions,
        (path, item): (&str, &TargetItem),
        authors: &Authors,
    ) -> Result<bool, Failure> {
        if self.has_only_lost_record(path, item.id).await? {
            return Ok(true);
        }
        let entry = self.entry(path)?;
        let is_first =
            self.run.view.state.last_sync_at.is_none() || self.snapshot.stored.is_empty();
        let mut needed = Rights::READ;
        if let Some(file) = &item.file {
            if file.size != entry.size {
                return Ok(false);
            }
            let pending = "The checksum is still being computed. The next run tries again.";
            let ours = checksum(file.checksum).ok_or_else(|| Failure::Path(pending.to_owned()))?;
            let is_equal = self.hash(&entry).await? == ours;
            if is_first || !is_equal {
                return Ok(is_equal);
            }
        } else if is_first && self.adds_nothing(path) {
            return Ok(true);
        } else {
            needed |= Rights::CREATE;
        }
        let ids = self.subtree_ids(path);
        let users = ids.iter().filter_map(|id| authors.by_item.get(id).copied());
        let users: BTreeSet<UserId> =
            users.filter(|user| !authors.administrators.contains(user)).collect();
        if users.is_empty() {
            return Ok(true);
        }
        let acl = Box::pin(self.run.effective_acl(permissions, path, &entry)).await?;
        let all = self.run.memberships(permissions).await?;
        Ok(acl.is_some_and(|acl| users.iter().all(|user| all.allows(&acl, *user, needed))))
    }

    /// Returns whether the source had the item and is not known to have lost it. An item loses its
    /// record while it is excluded, for example.
    async fn has_only_lost_record(&self, path: &str, item: ItemId) -> Result<bool, Failure> {
        if !self.was_at_source(path).await? || !self.find_removed(vec![item]).await?.is_empty() {
            return Ok(false);
        }
        let key = (self.run.view.tenant, self.run.view.id);
        let row = self.run.ops().read_local(move |tables| kept_back::find(tables, key, item));
        Ok(row.await?.is_none())
    }

    /// Drops the records of the edited files that the source has lost and that are kept back. A
    /// record would pair such a file with the next one of its name, and give it that one's readers.
    pub(in crate::run) async fn detach_kept_back(&self) -> Result<(), Stop> {
        let (mut paths, mut changes) = (Vec::new(), Vec::new());
        let kept = lock(&self.run.kept_back).clone();
        if kept.is_empty() {
            return Ok(());
        }
        for (path, item) in &self.snapshot.items {
            if kept.get(&item.id) == Some(&KeptBackReason::MoreReaders)
                && item.file.is_some()
                && self.record(path).is_some()
                && self.entry(path).is_err()
            {
                paths.push(path.as_str());
                changes.push(ChangeAction::Forget(item.id).into());
            }
        }
        self.note_removed(paths).await?;
        self.run.commit_all(changes).await.map(drop)
    }

    /// Returns whether the source has everything in a folder, with the same sizes.
    fn adds_nothing(&self, folder: &str) -> bool {
        let is_alike = |item: &TargetItem, entry: Entry| match &item.file {
            Some(file) => entry.kind == EntryKind::File && entry.size == file.size,
            None => entry.kind == EntryKind::Folder,
        };
        let mut below = self.snapshot.items.range(inside(folder));
        below.all(|(path, item)| self.entry(path).is_ok_and(|entry| is_alike(item, entry)))
    }

    /// The mark is not that of a conflict copy, which would get its namesake's permissions.
    async fn rename_in_share(
        &self,
        path: &str,
        item: ItemId,
        author: Option<UserId>,
    ) -> Result<(), Failure> {
        let (folder, old) = split(path);
        let name = Name::new(old, NamePolicy::Any).map_err(|it| Failure::Path(it.to_string()))?;
        let is_taken = |name: &Name| {
            let path = join(folder, name.as_str());
            self.snapshot.items.contains_key(&path) || self.entry(&path).is_ok()
        };
        let mark = &self.run.planner.mark;
        let (mut new, mut count) = (name.marked(mark), 1_u64);
        while is_taken(&new) {
            count += 1;
            new = name.marked(&format!("{} {count})", mark.trim_end_matches(')')));
        }
        let new = new.as_str();
        let action = ChangeAction::Move { item, to: self.parent(path)?, name: new.to_owned() };
        let counts = RunCounts { conflicts: 1, ..RunCounts::default() };
        self.commit_one(ConnectorChange { counts, ..action.into() }).await?;
        if let Some(user) = author {
            let answer = format!(
                "The connected server has another item named '{old}', so yours is now '{new}'. \
                 You can rename it."
            );
            let (run, target) = (self.run.lease, Target::Item(item));
            self.run.ops().propose_as_node(ReportRefusal { run, user, target, answer }).await?;
        }
        Ok(())
    }
}
