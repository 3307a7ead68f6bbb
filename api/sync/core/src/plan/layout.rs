//! Merges the moves of both sides into one layout: a folder and a name for every item.
//!
//! An item goes where the side that moved it put it. The server wins if both moved it, if it
//! refused the local move, or if the moves together would form a cycle. Of two items that want one
//! name, the one that has it on the server keeps it and the other steps aside.

use std::collections::{BTreeMap, BTreeSet};

use crate::identify::matching::Matching;
use crate::names::{self, TEMPORARY};
use crate::options::{Choice, Options};
use crate::tree::{Base, Inode, Local, Remote, Trees, current, is_within, split, untouched};

/// The index of the synced folder itself.
pub(crate) const ROOT: usize = 0;

/// An index into [`Node::at`].
pub(crate) const LOCAL: usize = 0;
pub(crate) const REMOTE: usize = 1;

/// A name in a folder.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Spot {
    pub(crate) parent: usize,
    pub(crate) name: String,
}

/// One item, across the three trees.
#[derive(Debug, Default)]
pub(crate) struct Node<'a> {
    pub(crate) is_folder: bool,
    /// Empty unless the server has it.
    pub(crate) id: &'a str,
    /// The default unless the local side has it.
    pub(crate) inode: Inode,
    /// Its path in the base, if that entry is to be kept.
    pub(crate) base: Option<&'a str>,
    was: Option<Spot>,
    /// Where each side has it.
    pub(crate) at: [Option<Spot>; 2],
    pub(crate) target: Spot,
    /// The nodes whose target is in this folder.
    pub(crate) children: Vec<usize>,
    /// Both sides have it or something below it, so both sides need it.
    pub(crate) is_shared: bool,
    /// It or something below it is shared, new or edited, so it is not about to be deleted.
    is_live: bool,
    /// The name that it wanted, and the node that got it.
    pub(crate) lost: Option<(String, usize)>,
    /// The node that it was merged into.
    merged: Option<usize>,
}

impl Node<'_> {
    pub(crate) fn is_on_both_sides(&self) -> bool {
        self.at.iter().all(Option::is_some)
    }

    /// Whether it steps aside as a conflict copy, and not on its way to the trash.
    pub(crate) fn is_conflict(&self) -> bool {
        self.lost.is_some() && self.is_live
    }

    pub(crate) fn has_left_folder(&self, side: usize) -> bool {
        self.at[side]
            .as_ref()
            .zip(self.was.as_ref())
            .is_some_and(|(now, was)| now.parent != was.parent)
    }

    /// Whether a side moved it. A temporary name is left over from an interrupted run.
    pub(crate) fn was_moved(&self, side: usize) -> bool {
        let (Some(now), Some(was)) = (&self.at[side], &self.was) else { return false };
        now != was && (now.name == was.name || !now.name.contains(TEMPORARY.trim_end_matches(')')))
    }
}

pub(crate) struct Layout<'a> {
    pub(crate) nodes: Vec<Node<'a>>,
    pub(crate) policy: names::Folding,
    options: &'a Options,
    /// The keys of all names that a generated name could collide with.
    marked: BTreeSet<String>,
}

impl<'a> Layout<'a> {
    /// Lays out everything that is not at or below a frozen path.
    pub(crate) fn of(
        matching: &Matching<'a>,
        frozen: &BTreeSet<String>,
        options: &'a Options,
    ) -> Self {
        let root = Node { is_folder: true, is_shared: true, ..Node::default() };
        let policy = options.collision_policy();
        let mut layout = Self { nodes: vec![root], policy, options, marked: BTreeSet::new() };
        layout.read(matching.trees, matching, frozen);
        layout.choose_targets();
        layout.classify();
        layout.resolve_collisions();
        layout
    }

    fn add(&mut self, is_folder: bool) -> usize {
        self.nodes.push(Node { is_folder, is_live: true, ..Node::default() });
        self.nodes.len() - 1
    }

    fn read(&mut self, trees: &'a Trees, matching: &Matching<'a>, frozen: &BTreeSet<String>) {
        let is_open = |path: &str| !is_within(frozen, path);
        let top = || BTreeMap::from([("", ROOT)]);
        let (mut in_base, mut in_local, mut in_remote) = (top(), top(), top());
        let mut by_id = BTreeMap::new();
        for (path, base) in trees.base.iter().filter(|(path, _)| is_open(path)) {
            let at = self.add(base.is_folder());
            (self.nodes[at].base, self.nodes[at].is_live) = (Some(path.as_str()), false);
            in_base.insert(path, at);
            let is_there = trees.remote.get(path).is_some_and(|there| there.id() == base.id());
            // A folder that was created again under another name has two entries.
            let rank =
                |path: &str, is_there| (base.is_folder() && !matching.is_missing(path), is_there);
            let other = by_id.get(base.id()).and_then(|it: &usize| self.nodes[*it].base);
            if other.is_none_or(|it| rank(path, is_there) > rank(it, false)) {
                by_id.insert(base.id(), at);
            }
        }
        for (path, local) in trees.local.iter().filter(|(path, _)| is_open(path)) {
            let Some(spot) = self.spot(&in_local, path) else { continue };
            let known = matching.base_of(path).and_then(|base| in_base.get(base).copied());
            let at = known.unwrap_or_else(|| self.add(local.is_folder()));
            let node = &mut self.nodes[at];
            if let (Local::File(file), Some(Base::File(base))) = (local, entry(trees, node)) {
                node.is_live |= !untouched(file, base);
            }
            (node.inode, node.at[LOCAL]) = (local.inode(), Some(spot));
            in_local.insert(path, at);
        }
        for (path, remote) in trees.remote.iter().filter(|(path, _)| is_open(path)) {
            let Some(spot) = self.spot(&in_remote, path) else { continue };
            let known = by_id.get(remote.id()).copied();
            let at = known.unwrap_or_else(|| self.add(matches!(remote, Remote::Folder(_))));
            let node = &mut self.nodes[at];
            if let (Remote::File(file), Some(Base::File(base))) = (remote, entry(trees, node)) {
                node.is_live |= !current(file, base);
            }
            (node.id, node.at[REMOTE]) = (remote.id(), Some(spot));
            in_remote.insert(path, at);
        }
        for (path, at) in in_base.iter().skip(1) {
            // A run that was killed may have recorded a file and not its folder.
            let was = self.spot(&in_base, path).or_else(|| self.spot(&in_remote, path));
            self.nodes[*at].was = was;
        }
    }

    fn spot(&mut self, folders: &BTreeMap<&str, usize>, path: &str) -> Option<Spot> {
        let (folder, name) = split(path);
        if name.contains(" (") {
            self.marked.insert(names::key(name, self.policy));
        }
        Some(Spot { parent: *folders.get(folder)?, name: name.to_owned() })
    }

    fn choose_targets(&mut self) {
        let mut movers = Vec::new();
        for (at, node) in self.nodes.iter_mut().enumerate() {
            let is_mover = node.is_on_both_sides()
                && node.was_moved(LOCAL)
                && (!node.was_moved(REMOTE) || self.options.has_choice(node.id, Choice::Local))
                && !self.options.has_choice(node.id, Choice::Server);
            let side = if is_mover || node.at[REMOTE].is_none() { LOCAL } else { REMOTE };
            node.target = node.at[side].clone().unwrap_or_default();
            movers.extend(is_mover.then_some(at));
        }
        // Each side's tree is free of cycles, so every cycle contains a local move.
        while let Some(found) = movers.iter().position(|at| self.is_in_cycle(*at)) {
            let node = &mut self.nodes[movers.swap_remove(found)];
            node.target = node.at[REMOTE].clone().unwrap_or_default();
        }
        for at in 1..self.nodes.len() {
            if self.nodes[at].at.iter().any(Option::is_some) {
                let parent = self.nodes[at].target.parent;
                self.nodes[parent].children.push(at);
            }
        }
    }

    fn is_in_cycle(&self, start: usize) -> bool {
        let above = |at: &usize| Some(self.nodes[*at].target.parent).filter(|at| *at != ROOT);
        let mut ancestors = std::iter::successors(above(&start), above).take(self.nodes.len());
        self.nodes[start].is_folder && ancestors.any(|at| at == start)
    }

    /// All nodes of the layout except the root, folders before their children.
    pub(crate) fn top_down(&self) -> Vec<usize> {
        let mut order = self.nodes[ROOT].children.clone();
        let mut next = 0;
        while let Some(&at) = order.get(next) {
            order.extend(&self.nodes[at].children);
            next += 1;
        }
        order
    }

    fn classify(&mut self) {
        let order = self.top_down();
        // What was deleted locally and moved on the server comes back, with all below it.
        let mut is_back = vec![false; self.nodes.len()];
        for &at in &order {
            let node = &mut self.nodes[at];
            if node.at[LOCAL].is_none() && (node.was_moved(REMOTE) || is_back[node.target.parent]) {
                (is_back[at], node.base, node.is_live) = (true, None, true);
            }
        }
        for &at in order.iter().rev() {
            let node = &mut self.nodes[at];
            node.is_shared |= node.is_on_both_sides();
            node.is_live |= node.is_shared;
            let (is_shared, is_live, parent) = (node.is_shared, node.is_live, node.target.parent);
            self.nodes[parent].is_shared |= is_shared;
            self.nodes[parent].is_live |= is_live;
        }
    }

    fn resolve_collisions(&mut self) {
        let mut open = vec![ROOT];
        while let Some(folder) = open.pop() {
            let mut groups: BTreeMap<String, Vec<usize>> = BTreeMap::new();
            for at in std::mem::take(&mut self.nodes[folder].children) {
                let key = names::key(&self.nodes[at].target.name, self.policy);
                groups.entry(key).or_default().push(at);
            }
            for mut group in groups.into_values() {
                self.merge(&mut group);
                self.separate(&group);
                open.extend(group.iter().filter(|at| self.nodes[**at].is_folder));
                self.nodes[folder].children.extend(group);
            }
        }
        for at in 1..self.nodes.len() {
            self.nodes[at].target.parent = self.canonical(self.nodes[at].target.parent);
            for side in [LOCAL, REMOTE] {
                let parent = self.nodes[at].at[side].as_ref().map(|now| self.canonical(now.parent));
                if let (Some(spot), Some(parent)) = (&mut self.nodes[at].at[side], parent) {
                    spot.parent = parent;
                }
            }
        }
    }

    fn canonical(&self, at: usize) -> usize {
        self.nodes[at].merged.unwrap_or(at)
    }

    /// A local-only and a remote-only item of one kind and name are judged as one item.
    fn merge(&mut self, group: &mut Vec<usize>) {
        let only =
            |side: usize| group.iter().copied().find(|at| self.nodes[*at].at[1 - side].is_none());
        let (Some(local), Some(remote)) = (only(LOCAL), only(REMOTE)) else { return };
        if self.nodes[local].is_folder != self.nodes[remote].is_folder {
            return;
        }
        let merged = Node { merged: Some(remote), ..Node::default() };
        let Node { at: [spot, _], base, inode, children, .. } =
            std::mem::replace(&mut self.nodes[local], merged);
        let node = &mut self.nodes[remote];
        (node.at[LOCAL], node.base, node.inode) = (spot, node.base.or(base), inode);
        (node.is_shared, node.is_live) = (true, true);
        node.children.extend(children);
        group.retain(|at| *at != local);
    }

    /// Gives all but one of the items that want one name another name.
    fn separate(&mut self, group: &[usize]) {
        // A file against a folder, each on one side only, needs no move: the plan handles it.
        if group.len() < 2 || group.iter().all(|at| !self.nodes[*at].is_shared) {
            return;
        }
        let rank = |at: &usize| {
            let node = &self.nodes[*at];
            let has_name = node.at[REMOTE].as_ref().is_some_and(|there| {
                there.name == node.target.name
                    && self.canonical(there.parent) == self.canonical(node.target.parent)
            });
            let stays =
                has_name && (node.is_live || self.options.has_choice(node.id, Choice::Server));
            (!stays, !node.is_shared)
        };
        let Some(winner) = group.iter().copied().min_by_key(rank) else { return };
        for &at in group.iter().filter(|at| **at != winner) {
            let wanted = self.nodes[at].target.name.clone();
            let options = self.options;
            let mark = if self.nodes[at].is_live { options.mark.as_str() } else { TEMPORARY };
            self.nodes[at].target.name = self.free_name(&wanted, mark);
            self.nodes[at].lost = Some((wanted, winner));
        }
    }

    /// A marked form of `name` that nothing has on either side.
    pub(crate) fn free_name(&mut self, name: &str, mark: &str) -> String {
        names::marked(name, mark, |name| self.marked.insert(names::key(name, self.policy)))
    }
}

fn entry<'t>(trees: &'t Trees, node: &Node<'_>) -> Option<&'t Base> {
    trees.base.get(node.base?)
}
