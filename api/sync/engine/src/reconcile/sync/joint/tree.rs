//! Joins the trees of several synced folders.
//!
//! The mount `2` is the third folder, and `2x` holds what was taken out of its excluded folders.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use api_language::Message;
use api_sync_core::{
    Base, CarriedChange, Cause, Crossing, Departure, Inode, Local, Options, Remote, Trees,
    carried_changes, departures, join, possible_copies, split, split_mount,
};

use crate::failure::Failure;
use crate::local::renames;
use crate::local::scan::Scan;
use crate::reconcile::answers;
use crate::reconcile::arrivals::suspects::Findings;
use crate::reconcile::exclusion;
use crate::reconcile::folders::chain;
use crate::reconcile::left_behind;
use crate::reconcile::questions::saved_since;
use crate::reconcile::restore;
use crate::reconcile::round::Round;
use crate::reconcile::successors;
use crate::reconcile::sync::Run;
use crate::state::StateError;

/// One folder in a joint pass. The first is the one whose round this is.
pub(super) struct Member<'a> {
    pub(super) run: Run<'a>,
    pub(super) round: Round,
    pub(super) found: Findings,
    pub(super) options: Options,
}

pub(super) struct JointTree<'a> {
    pub(super) members: Vec<Member<'a>>,
    pub(super) trees: Trees,
    /// See [`exclusion::waiting`].
    pub(super) out_of_sight: BTreeMap<String, Message>,
}

/// Returns the member that has a joint path, and the path in it.
pub(super) fn locate(path: &str) -> (usize, &str) {
    let (mount, below) = split_mount(path);
    (mount.trim_end_matches('x').parse().unwrap_or_default(), below)
}

/// Returns whether an id was made up for a folder that only holds the joint tree together.
pub(super) fn is_mount_id(id: &str) -> bool {
    id.starts_with('/')
}

fn have_common_item(a: &Member<'_>, b: &Member<'_>) -> bool {
    let ids = BTreeSet::from_iter(a.round.trees.remote.values().map(Remote::id));
    b.round.trees.remote.values().any(|it| ids.contains(it.id()))
}

fn pairs<'m, 'a>(all: &'m [Member<'a>]) -> impl Iterator<Item = [&'m Member<'a>; 2]> {
    all.iter().enumerate().flat_map(|(at, a)| all[at + 1..].iter().map(move |b| [a, b]))
}

/// Returns the ledger of a folder that syncs some of the same items as one before it.
pub(super) fn overlapping(members: &[Member<'_>]) -> Option<String> {
    let contains = |outer: &Member<'_>, inner: &Member<'_>| {
        inner.run.pair.root.strip_prefix(&outer.run.pair.root).is_ok_and(|path| {
            let path = path.to_string_lossy().replace(std::path::MAIN_SEPARATOR, "/");
            outer.round.selection.takes_folder(&path)
        })
    };
    let [_, later] = pairs(members).find(|[a, b]| {
        let (x, y) = (a.run.pair, b.run.pair);
        let has_share = x.device.share_id == y.device.share_id;
        has_share && (x.folder_id == y.folder_id || have_common_item(a, b))
            || contains(a, b)
            || contains(b, a)
    })?;
    Some(later.run.state.ledger().name())
}

/// Returns whether no item was seen twice because it moved between two pulls or two scans.
pub(super) fn is_consistent(members: &[Member<'_>]) -> Result<bool, StateError> {
    for Member { run, round, .. } in members {
        let (name, view, trees) = (run.state.ledger().name(), run.state.view()?, &round.trees);
        let here = BTreeSet::from_iter(trees.local.values().map(Local::inode));
        let moved = members.iter().flat_map(|it| it.found.moved()).map(|it| it.1);
        for row in moved.filter(|it| it.source == name && it.is_certain()).map(|it| &it.row) {
            let (inode, folder) = (row.base.inode(), split(&row.path).0);
            if view.base(&row.path)?.is_some_and(|it| it.inode() == inode)
                && (here.contains(&inode) || !round.folders.contains(folder))
            {
                return Ok(false);
            }
        }
        for other in
            members.iter().filter(|it| it.run.pair.device.share_id != run.pair.device.share_id)
        {
            for (_, id, _) in other.found.suspects.iter().filter(|it| it.0 == name) {
                if view.nodes.get(id)?.is_some() && other.run.state.view()?.nodes.get(id)?.is_some()
                {
                    return Ok(false);
                }
            }
        }
    }
    Ok(true)
}

fn mounted<'t, T: Clone>(
    mount: &'t str,
    tree: &'t BTreeMap<String, T>,
) -> impl Iterator<Item = (String, T)> {
    tree.iter().map(move |(path, entry)| (join(mount, path), entry.clone()))
}

fn add_fixed_folder(trees: &mut Trees, path: &str) {
    let (id, inode) = (format!("/{path}"), Inode { number: u64::MAX, born: 1 });
    trees.local.insert(path.to_owned(), Local::Folder(inode));
    trees.remote.insert(path.to_owned(), Remote::Folder(id.clone()));
    trees.base.insert(path.to_owned(), Base::Folder { id, inode });
}

/// Returns the ids that have moved on the server only together with their folder.
/// That folder can be in two bases, if it was downloaded while its old copy was excluded.
fn carried_on_server(Trees { base, remote, .. }: &Trees) -> BTreeSet<String> {
    let paths = BTreeMap::from_iter(remote.iter().map(|(path, it)| (it.id(), split(path))));
    let carried = |(path, item): (&String, &Base)| {
        let (was, now) = (split(path), *paths.get(item.id())?);
        (was.0 != now.0 && was.1 == now.1 && base.get(was.0)?.id() == remote.get(now.0)?.id())
            .then(|| item.id().to_owned())
    };
    base.iter().filter_map(carried).collect()
}

impl<'a> JointTree<'a> {
    pub(super) async fn of(members: Vec<Member<'a>>) -> Result<Self, Failure> {
        let (mut trees, mut scan) = (Trees::default(), Scan::default());
        let mut left_at = renames::LeftAt::new();
        for (at, Member { run, round, .. }) in members.iter().enumerate() {
            let (mount, own) = (&at.to_string(), &round.trees);
            let below = |path: &String| join(mount, path);
            add_fixed_folder(&mut trees, mount);
            trees.local.extend(mounted(mount, &own.local));
            trees.remote.extend(mounted(mount, &own.remote));
            trees.base.extend(mounted(mount, &own.base));
            trees.left_there.extend(own.left_there.iter().map(below));
            trees.blocked.extend(own.blocked.iter().map(below));
            trees.fresh.extend(own.fresh.iter().map(below));
            trees.left_here.extend(own.left_here.iter().map(|(inode, at)| (*inode, below(at))));
            trees.set_aside.extend(own.set_aside.iter().map(|(id, at)| (id.clone(), below(at))));
            left_at.extend(answers::left_at(run.state)?);
            scan.seen.extend(mounted(mount, &round.scan.seen));
            scan.spellings.extend(mounted(mount, &round.scan.spellings));
            scan.spellings.insert(mount.clone(), run.pair.root.to_string_lossy().into_owned());
        }
        trees.moved_from =
            renames::sources(&members[0].run.pair.host, Path::new(""), &scan, &trees, &left_at);
        trees.insisted = carried_on_server(&trees);
        let all = Vec::from_iter(members.iter().map(|it| (it.run.pair, &**it.run.state)));
        let mut out_of_sight = BTreeMap::new();
        for Member { run, round, .. } in &members {
            out_of_sight.extend(exclusion::waiting(&trees, &all, run.pair, run.state, round)?);
        }
        trees.waiting = out_of_sight.keys().cloned().collect();
        // An item at a place that no member syncs is not deleted, so it must not be created again.
        let here = BTreeSet::from_iter(trees.local.values().map(Local::inode));
        for (at, Member { found, .. }) in members.iter().enumerate() {
            let strays = found.strays.keys().map(|path| format!("{at}/{path}"));
            trees.waiting.extend(strays.filter(|path| !here.contains(&trees.base[path].inode())));
        }
        let mut tree = Self { members, trees, out_of_sight };
        tree.find_copies().await?;
        let saved = saved_since(&tree.members[0].run.pair.host, &tree.trees, |it| tree.disk(it));
        tree.trees.copies.extend(saved);
        (0..tree.members.len()).try_for_each(|at| tree.add_excluded(at))?;
        Ok(tree)
    }

    pub(super) fn disk(&self, path: &str) -> PathBuf {
        let (at, path) = locate(path);
        let Member { run, round, .. } = &self.members[at];
        run.pair.root.iter().chain(&round.scan.on_disk(path)).collect()
    }

    /// Returns whether no process is about to sync the member that has a path.
    pub(super) fn is_dormant(&self, path: &str) -> bool {
        let at = locate(path).0;
        at != 0 && !self.members[at].run.pair.memory.is_continuous
    }

    /// The same as [`Run::restore_carried`], for the moves between members.
    pub(super) async fn restore_carried(
        &mut self,
        crossings: &[Crossing],
        tried: &mut BTreeSet<String>,
    ) -> Result<bool, Failure> {
        let moves = crossings.iter().filter_map(|it| Some(&it.step.as_ref()?.0));
        let changes = carried_changes(&self.trees, &self.members[0].options, moves);
        let mut has_restored = false;
        for CarriedChange { local, base } in changes {
            let ((at, path), id) = (locate(base), self.trees.base[base].id());
            let Run { engine, state, .. } = self.members[at].run;
            if !self.members[at].run.is_in_orphan(&self.trees, base)
                && answers::differs_from_base(engine, state, path, self.disk(local)).await?
                && tried.insert(id.to_owned())
            {
                has_restored |= restore::file(&engine.client, id).await?;
            }
        }
        Ok(has_restored)
    }

    /// Lets a new file get the restrictions of one that vanished from another member, if it has
    /// most of its content. `compared` has the ids that an earlier pass has looked at.
    pub(super) async fn trace_content(
        &mut self,
        compared: &mut BTreeSet<String>,
    ) -> Result<(), Failure> {
        let Member { run, options, .. } = &self.members[0];
        let is_restricted =
            |id: &str| self.members.iter().any(|it| it.run.history.restrictions.contains(id));
        let mut vanished = departures(&self.trees, options);
        vanished.retain(|it| {
            it.cause == Cause::Missing
                && it.ids().any(is_restricted)
                && compared.insert(it.base.id().to_owned())
        });
        let place = (&self.trees, options, |path: &str| self.disk(path));
        let found = Box::pin(successors::find(run.engine, place, &vanished, is_restricted)).await?;
        let ids = found.iter().flat_map(Departure::ids).filter(|id| is_restricted(id));
        let sources = BTreeSet::from_iter(ids);
        // A move of the new file's folder may still take it to any member.
        for Member { run, .. } in self.members.iter_mut().filter(|_| !found.is_empty()) {
            sources.iter().for_each(|id| run.history.restrictions.assume(id));
            for departure in &found {
                let path = locate(&departure.path).1.to_owned();
                run.history.add(Departure { path, ..departure.clone() }, Vec::new());
            }
            run.state.write(&run.history.take_edits())?;
        }
        Ok(())
    }

    /// Records the folders that the steps move, and the deleted items that the user has dragged.
    pub(super) fn note_moves(&self, crossings: &[Crossing]) -> Result<(), StateError> {
        let mut by_member = BTreeMap::<_, Vec<_>>::new();
        for Crossing { item, paths, step, .. } in crossings {
            let id = match step {
                Some((step, _)) => left_behind::moved_folder(step),
                None => Some(item.id.as_str()),
            };
            if let Some((id, base)) = id.zip(paths.last()) {
                by_member.entry(locate(base).0).or_default().push(id);
            }
        }
        for (at, ids) in by_member {
            left_behind::record(self.members[at].run.state, &self.trees, &ids)?;
        }
        Ok(())
    }

    /// The same as [`Run::detach_left_behind`], for the items that are in another member.
    pub(super) fn detach_left_behind(&mut self) -> Result<bool, StateError> {
        let found = self.members.iter().map(|it| left_behind::find(it.run.state, &self.trees));
        let found = found.collect::<Result<Vec<_>, _>>()?.into_iter().enumerate();
        let own = found.flat_map(|(at, all)| all.into_iter().filter(move |it| locate(it).0 == at));
        self.detach(&own.collect())
    }

    /// Lets the changes at these base paths become new items. Returns whether there were any.
    pub(super) fn detach(&mut self, found: &BTreeSet<String>) -> Result<bool, StateError> {
        let mut has_detached = false;
        for (at, Member { run, round, .. }) in self.members.iter_mut().enumerate() {
            let mount = format!("{at}/");
            let own = found.iter().filter_map(|path| path.strip_prefix(&mount));
            let paths = BTreeSet::from_iter(own.map(str::to_owned));
            if !paths.is_empty() {
                left_behind::detach(run.state, &mut run.history, &round.trees, &paths)?;
                has_detached = true;
            }
        }
        Ok(has_detached)
    }

    /// Between folders, equal content counts only with an equal name, and not for what may have
    /// been removed from a one-off copy long ago.
    async fn find_copies(&mut self) -> Result<(), StateError> {
        for (local, base) in possible_copies(&self.trees, &self.members[0].options) {
            let (at, path) = locate(&base);
            let Run { engine, pair, state, .. } = self.members[at].run;
            let is_plausible = locate(&local).0 == at
                || pair.memory.is_continuous && split(&local).1 == split(&base).1;
            if let Some(chunks) = state.chunks(path)?.filter(|_| is_plausible)
                && answers::consists_of(engine, self.disk(&local), chunks).await
            {
                self.trees.copies.insert((local, base));
            }
        }
        Ok(())
    }

    /// Adds the excluded items of a member that have turned up among the new ones.
    fn add_excluded(&mut self, at: usize) -> Result<(), StateError> {
        let Run { pair, state, .. } = self.members[at].run;
        let (name, view, mount) = (state.ledger().name(), state.view()?, format!("{at}x"));
        let moved = self.members.iter().flat_map(|it| it.found.moved()).map(|it| it.1);
        let mut ids = BTreeSet::from_iter(moved.filter(|it| it.source == name).map(|it| it.id()));
        for base in self.trees.base.values() {
            ids.remove(base.id());
        }
        let there = self.trees.remote.iter().filter(|it| ids.contains(it.1.id()));
        let there = BTreeMap::from_iter(there.map(|(at, it)| (it.id().to_owned(), at.clone())));
        for (path, base) in view.find_excluded(&ids)? {
            if pair
                .host
                .inode_and_mtime(&pair.root.join(&path))
                .is_some_and(|it| it.0 == base.inode())
            {
                continue;
            }
            // It has come into sight with its folder, which is no move of its own.
            if let Some((folder, name)) = there.get(base.id()).map(|at| split(at))
                && name == split(&path).1
                && view
                    .excluded(split(&path).0)?
                    .is_some_and(|it| it.id() == self.trees.remote[folder].id())
            {
                self.trees.insisted.insert(base.id().to_owned());
            }
            let (path, id) = (join(&mount, &path), base.id().to_owned());
            for folder in chain(split(&path).0) {
                if !self.trees.base.contains_key(folder) {
                    add_fixed_folder(&mut self.trees, folder);
                }
            }
            if let Some(node) = view.nodes.get(&id)?.filter(|_| !there.contains_key(&id)) {
                let remote = node.file.map_or(Remote::Folder(id), Remote::File);
                self.trees.remote.insert(path.clone(), remote);
            }
            self.trees.base.insert(path, base);
        }
        Ok(())
    }
}
