//! Plans the moves between mounts, which are the top-level folders of joined trees.
//!
//! Identities and targets come from the same matching and layout as any other move. This module
//! only selects the steps that bring each item into its target's mount, in all three trees. The
//! mount's own plan does the rest, including conflicts.

use std::collections::{BTreeMap, BTreeSet};

use crate::identify::matching::Matching;
use crate::names::{TEMPORARY, folded};
use crate::options::Options;
use crate::plan::layout::{LOCAL, Layout, REMOTE, ROOT, Spot};
use crate::plan::moves::{ItemIdentity, StepSubject, frozen};
use crate::snapshot::Mounting;
use crate::step::Step;
use crate::tree::{Trees, ancestors, is_within, join, split};

/// Follows [`LOCAL`] and [`REMOTE`] as an index of a tree.
const TARGET: usize = 2;

/// One step towards an item's mount.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Crossing {
    /// The item that needs the step, with its id in the base.
    pub item: ItemIdentity,
    /// Its paths on the disk, on the server and in the base, as far as it has them.
    pub paths: Vec<String>,
    /// A move of the item, or a folder for it. `None` if only its base entries are misplaced.
    /// Before a folder is created again on the server, its old base entry must give up the inode.
    pub step: Option<(Step, StepSubject)>,
    pub base_move: Option<BaseMove>,
}

/// Where an item's base entries go once its step is done.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BaseMove {
    pub from: String,
    pub to: String,
    /// Its path on the disk by then.
    pub local: String,
}

/// Steps that do not depend on each other's success. Plan again after them, until there are none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Crossings {
    pub(crate) steps: Vec<Crossing>,
    /// Each step stays in one mount: it creates a folder, takes an item out of one that leaves, or
    /// moves one that is recognized only by its contents.
    pub(crate) is_preparation: bool,
    /// The paths that belong to the moves that wait.
    pub(crate) frozen: BTreeSet<String>,
}

/// Returns a path's mount, and the path below it.
pub(crate) fn split_mount(path: &str) -> (&str, &str) {
    path.split_once('/').unwrap_or((path, ""))
}

/// Returns the name under which an item waits for its own to become free.
pub fn parked_name(id: &str) -> String {
    format!("{id}{TEMPORARY}")
}

/// Plans the next steps. Each mount must be the same folder in all three trees.
pub(crate) fn crossings(matching: &Matching<'_>, options: &Options) -> Crossings {
    let (trees, frozen) = (matching.trees, frozen(matching, options.stuck(), &options.waiting));
    let layout = Layout::of(matching, &frozen, options);
    let taken = [
        trees.local.keys().map(|path| folded(path)).collect(),
        trees.remote.keys().chain(&trees.left_there).map(|path| folded(path)).collect(),
    ];
    let order = layout.top_down();
    let by_base = order.iter().filter_map(|at| Some((layout.nodes[*at].base?, *at))).collect();
    let mut planner = Planner { trees, by_base, layout: &layout, taken, filled: BTreeSet::new() };
    let mut all = planner.moves_of_emptied_folders(&order);
    if all.is_empty() {
        planner.filled.clear();
        all.extend(order.into_iter().filter_map(|at| planner.next_step(at)));
    }
    let (preparations, others): (Vec<_>, Vec<_>) =
        all.into_iter().partition(Crossing::stays_in_mount);
    let is_preparation = !preparations.is_empty();
    let steps = independent(if is_preparation { preparations } else { others });
    Crossings { steps, is_preparation, frozen }
}

impl Crossing {
    /// Returns the item's path in the first synced folder, if it has one.
    pub fn own_path(&self) -> Option<&str> {
        self.paths.iter().map(|it| Mounting::Joint.locate(it)).find(|it| it.0 == 0).map(|it| it.1)
    }

    fn source(&self) -> Option<&String> {
        match &self.step.as_ref()?.0 {
            Step::MoveLocal { from, .. } | Step::MoveRemote { from, .. } => Some(from),
            _ => None,
        }
    }

    fn stays_in_mount(&self) -> bool {
        self.step.as_ref().is_some_and(|(step, _)| {
            self.source().is_none_or(|from| split_mount(from).0 == split_mount(step.path()).0)
        })
    }
}

/// Drops the steps with a path that another step changes. An item leaves its folder before that
/// moves, so that it passes through no other mount.
fn independent(mut steps: Vec<Crossing>) -> Vec<Crossing> {
    steps.sort_by_key(|it| std::cmp::Reverse(it.source().map(|from| from.matches('/').count())));
    let (mut moved, mut used) = (BTreeSet::new(), BTreeSet::new());
    steps.retain(|it| {
        let base = it.base_move.as_ref();
        let sources = || it.source().into_iter().chain(base.map(|base| &base.from));
        let targets = it.step.iter().map(|(step, _)| step.path());
        let targets = targets.chain(base.into_iter().flat_map(|it| [&*it.to, &*it.local]));
        let paths = Vec::from_iter(sources().map(String::as_str).chain(targets));
        let is_above_used = |path| used.range(format!("{path}/")..format!("{path}0")).next();
        if paths.iter().any(|path| is_within(&moved, path))
            || sources().any(|path| is_above_used(path).is_some())
        {
            return false;
        }
        moved.extend(sources().cloned());
        used.extend(paths.into_iter().map(str::to_owned));
        true
    });
    steps
}

struct Planner<'a> {
    trees: &'a Trees,
    layout: &'a Layout<'a>,
    /// The nodes that a side still has, by their paths in the base.
    by_base: BTreeMap<&'a str, usize>,
    /// The folded paths that each side has.
    taken: [BTreeSet<String>; 2],
    /// The folded paths that a step fills.
    filled: BTreeSet<String>,
}

impl Planner<'_> {
    fn spot(&self, at: usize, tree: usize) -> Option<&Spot> {
        let node = &self.layout.nodes[at];
        match tree {
            _ if at == ROOT => None,

            TARGET => Some(&node.target),
            side => node.at[side].as_ref(),
        }
    }

    /// Returns a node and the folders above it, nearest first.
    fn chain(&self, at: usize, tree: usize) -> impl Iterator<Item = usize> {
        let above = move |at: &usize| Some(self.spot(*at, tree)?.parent).filter(|it| *it != ROOT);
        std::iter::successors(Some(at), above).take(self.layout.nodes.len())
    }

    fn mount(&self, at: usize, tree: usize) -> usize {
        self.chain(at, tree).last().unwrap_or(at)
    }

    fn path(&self, at: usize, tree: usize) -> Option<String> {
        let names = self.chain(at, tree).map(|at| Some(self.spot(at, tree)?.name.as_str()));
        let mut names: Vec<&str> = names.collect::<Option<_>>()?;
        names.reverse();
        Some(names.join("/"))
    }

    /// Returns whether a node has to leave its folder on one side to end up in its mount. One that
    /// stays in its folder goes wherever that goes.
    fn must_leave(&self, at: usize, side: usize) -> bool {
        let target = self.layout.nodes[at].target.parent;
        self.spot(at, side).filter(|now| now.parent != target).is_some_and(|now| {
            let mount = self.mount(at, TARGET);
            self.mount(at, side) != mount || self.mount(now.parent, TARGET) != mount
        })
    }

    /// The same for the base.
    fn must_leave_base(&self, at: usize) -> bool {
        let above = self.layout.nodes[at].base.into_iter().flat_map(ancestors);
        let carrier = above.filter_map(|it| self.by_base.get(it)).last();
        carrier.is_some_and(|it| self.mount(*it, TARGET) != self.mount(at, TARGET))
    }

    /// Unless its inode proves it, a moved folder is recognized by its contents. Its move within a
    /// mount therefore comes before the steps that take items out of it on the disk.
    fn moves_of_emptied_folders(&mut self, order: &[usize]) -> Vec<Crossing> {
        let leaving = order.iter().filter(|at| self.must_leave(**at, LOCAL));
        let folders = BTreeSet::from_iter(leaving.flat_map(|at| self.chain(*at, LOCAL).skip(1)));
        folders.into_iter().filter_map(|at| self.unproven_move(at)).collect()
    }

    fn unproven_move(&mut self, at: usize) -> Option<Crossing> {
        let node = &self.layout.nodes[at];
        let (base, here, there) = (node.base?, self.spot(at, LOCAL)?, self.spot(at, REMOTE)?);
        let (folder, name) = split(base);
        let is_proven = node.inode.born != 0 && node.inode == self.trees.base[base].inode();
        let is_in_place = here.name == name && self.by_base.get(folder) == Some(&here.parent);
        let side = match (*here == node.target, *there == node.target) {
            _ if is_proven || is_in_place || self.must_leave_base(at) => return None,
            (true, false) => REMOTE,
            (false, true) => LOCAL,
            (_, _) => return None,
        };
        let mut crossing = self.without_step(at, base);
        self.add_step(&mut crossing, at, side)?;
        // Under a temporary name, it would still have to be recognized.
        let to = crossing.step.as_ref()?.0.path();
        let is_final = node.lost.is_none() && !to.ends_with(TEMPORARY);
        let is_in_own_mount = split_mount(to).0 == split_mount(base).0;
        (is_final && is_in_own_mount && crossing.stays_in_mount()).then_some(crossing)
    }

    fn without_step(&self, at: usize, base: &str) -> Crossing {
        let paths = [self.path(at, LOCAL), self.path(at, REMOTE), Some(base.to_owned())];
        let id = self.trees.base[base].id().to_owned();
        Crossing {
            item: ItemIdentity { id, inode: self.layout.nodes[at].inode },
            paths: paths.into_iter().flatten().collect(),
            step: None,
            base_move: None,
        }
    }

    fn next_step(&mut self, at: usize) -> Option<Crossing> {
        let node = &self.layout.nodes[at];
        let base = node.base.filter(|_| node.at[LOCAL].is_some())?;
        // The base cannot record a pending move out of a folder that it lacks.
        let is_in_new_folder = |now: &Spot| {
            now.parent != node.target.parent && self.layout.nodes[now.parent].base.is_none()
        };
        let side = [REMOTE, LOCAL].into_iter().find(|side| {
            self.must_leave(at, *side)
                || self.spot(at, *side).is_some_and(is_in_new_folder) && self.must_leave_base(at)
        });
        let id = self.trees.base[base].id();
        if id.is_empty() || side.is_none() && !self.must_leave_base(at) {
            return None;
        }
        let mut crossing = self.without_step(at, base);
        let mount = self.mount(at, TARGET);
        match side {
            Some(side) => self.add_step(&mut crossing, at, side)?,
            // Its folder has yet to arrive.
            None if [LOCAL, REMOTE]
                .into_iter()
                .any(|side| node.at[side].is_some() && self.mount(at, side) != mount) =>
            {
                return None;
            }
            None => {}
        }
        let is_undone = self.by_base.get(split(base).0) == Some(&node.target.parent);
        if !crossing.stays_in_mount() && !is_undone {
            crossing.base_move = Some(self.base_move(&crossing, at)?);
        }
        Some(crossing)
    }

    /// Adds the node's move, or the outermost folder that it lacks. Fails if neither is possible
    /// before other steps.
    fn add_step(&mut self, crossing: &mut Crossing, at: usize, side: usize) -> Option<()> {
        let nodes = &self.layout.nodes;
        let has_folder = |it: &usize| nodes[nodes[*it].target.parent].at[side].is_some();
        let placed = self.chain(at, TARGET).find(has_folder)?;
        let (node, parent) = (&nodes[placed], nodes[placed].target.parent);
        if self.mount(parent, side) != self.mount(at, TARGET)
            || self.chain(parent, side).any(|it| it == at)
            || placed != at && side == REMOTE && self.must_leave_base(placed)
        {
            return None;
        }
        let folder = self.path(parent, side)?;
        let mut to = join(&folder, node.lost.as_ref().map_or(&node.target.name, |it| &it.0));
        self.filled.insert(folded(&to)).then_some(())?;
        if self.taken[side].contains(&folded(&to)) {
            let number = node.inode.number.to_string();
            to = join(&folder, &parked_name(if node.id.is_empty() { &number } else { node.id }));
        }
        let (id, is_folder, wanted) = (node.id.to_owned(), node.is_folder, None);
        let step = match (self.path(placed, side), side) {
            (None, LOCAL) => Step::MakeLocalFolder { path: to, id },
            (None, _) => Step::MakeRemoteFolder { path: to },
            (Some(from), LOCAL) => Step::MoveLocal { from, to, id, wanted },
            (Some(from), _) => Step::MoveRemote { from, to, id, is_folder, wanted },
        };
        let [item, folder] = [node, &nodes[parent]]
            .map(|node| ItemIdentity { id: node.id.to_owned(), inode: node.inode });
        crossing.step = Some((step, StepSubject { item, folder }));
        Some(())
    }

    /// The base gets the place that the step gives the item. Where it cannot, any other place in
    /// the mount does, because both sides then seem to have made the same move.
    fn base_move(&self, crossing: &Crossing, at: usize) -> Option<BaseMove> {
        let nodes = &self.layout.nodes;
        let (from, mount) = (nodes[at].base?, &nodes[self.mount(at, TARGET)].target.name);
        let step = crossing.step.as_ref().map(|it| &it.0);
        // Without a step, it gets the place of the side that has to follow the other.
        let target = &nodes[at].target;
        let spot = nodes[at].at.iter().flatten().find(|it| step.is_none() && *it != target);
        let spot = spot.unwrap_or(target);
        let name = step.map_or(&*spot.name, |step| split(step.path()).1);
        let is_free = |to: &String| {
            split_mount(to).0 == mount
                && !self.trees.base.contains_key(to)
                && !to.starts_with(&format!("{from}/"))
        };
        let to = nodes[spot.parent].base.map(|folder| join(folder, name));
        let to = to.filter(is_free).unwrap_or_else(|| join(mount, &crossing.item.id));
        let local = match step {
            Some(Step::MoveLocal { to, .. }) => to.clone(),
            _ => self.path(at, LOCAL)?,
        };
        Some(BaseMove { from: from.to_owned(), to, local })
    }
}
