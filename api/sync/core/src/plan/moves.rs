//! Plans the moves that give every item the same path on both sides and in the base.
//!
//! Moves are made before anything else, in a pass of their own that transfers and deletes nothing.
//! The base changes in the last step. After a failure or a crash, the next pass derives what is
//! left from the same identities.

use std::collections::{BTreeMap, BTreeSet};

use crate::identify::matching::{Matching, companions};
use crate::names::{self, TEMPORARY};
use crate::options::Options;
use crate::plan::layout::{LOCAL, Layout, REMOTE, ROOT, Spot};
use crate::step::Step;
use crate::tree::{Inode, Trees, has_below, is_within, join, split};

/// An item on both sides. A part is the default if that side does not have the item yet, and both
/// are for the synced folder itself.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct ItemIdentity {
    pub id: String,
    pub inode: Inode,
}

/// What a step moves or creates, and where. Unlike its paths, this stays valid after other moves.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StepSubject {
    pub item: ItemIdentity,
    pub folder: ItemIdentity,
}

/// The moves of one pass.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Arrangement {
    /// Moves and the folders that they need, then one [`Step::Rebase`]. A step builds on those
    /// before it, so the pass ends at a failure. Empty once all paths agree.
    pub steps: Vec<Step>,
    /// For each step, the ids that need a [`crate::Choice`] if it fails.
    pub owners: Vec<Vec<String>>,
    /// One for each step except the last.
    pub subjects: Vec<StepSubject>,
    /// Paths to leave out of the plan, because they belong to stuck moves.
    pub frozen: BTreeSet<String>,
}

/// Plans the moves. Call [`crate::plan`] only when there are none.
pub fn arrange(trees: &Trees, options: &Options) -> Arrangement {
    arrange_matched(&Matching::of(trees, options), options)
}

pub(crate) fn arrange_matched(matching: &Matching<'_>, options: &Options) -> Arrangement {
    let (trees, frozen) = (matching.trees, frozen(matching, options.stuck(), &options.waiting));
    if !matching.has_moves() && !has_remote_moves(trees) {
        return Arrangement { frozen, ..Arrangement::default() };
    }

    let mut layout = Layout::of(matching, &frozen, options);
    let mut arrangement = Arrangement { frozen, ..Arrangement::default() };
    // The server goes first because it may refuse.
    for side in [REMOTE, LOCAL] {
        Mover::new(&mut layout, side, &mut arrangement).run();
    }
    let paths = rebase(trees, &layout, &arrangement.frozen);
    if !paths.is_empty() || !arrangement.steps.is_empty() {
        arrangement.steps.push(Step::Rebase { paths });
        arrangement.owners.push(Vec::new());
    }
    arrangement
}

pub(crate) fn has_remote_moves(trees: &Trees) -> bool {
    let has_left = |path: &str, id: &str| trees.remote.get(path).is_none_or(|now| now.id() != id);
    let left = trees.base.iter().filter(|(path, base)| has_left(path, base.id()));
    let left: BTreeSet<&str> = left.map(|(_, base)| base.id()).collect();
    !left.is_empty() && trees.remote.values().any(|remote| left.contains(remote.id()))
}

/// The paths of stuck items in all three trees, and of all that moved into or out of them.
pub(crate) fn frozen<'s>(
    matching: &Matching<'_>,
    stuck: impl Iterator<Item = &'s str>,
    waiting: &BTreeSet<String>,
) -> BTreeSet<String> {
    let (trees, stuck) = (matching.trees, BTreeSet::from_iter(stuck));
    if stuck.is_empty() && waiting.is_empty() {
        return BTreeSet::new();
    }
    let remote = trees.remote_paths();
    let local: BTreeMap<&str, &str> =
        trees.local.keys().filter_map(|at| Some((matching.base_of(at)?, at.as_str()))).collect();
    let seeds = stuck.iter().filter_map(|id| remote.get(id));
    let mut frozen: BTreeSet<String> = seeds.map(|path| (*path).to_owned()).collect();
    let synced = trees.base.iter().filter(|(_, base)| stuck.contains(base.id()));
    frozen.extend(synced.map(|(path, _)| path).chain(waiting).cloned());
    loop {
        let before = frozen.len();
        for (path, base) in &trees.base {
            let here = local.get(path.as_str()).copied();
            // The entry follows its folder, so nothing else may take its place there.
            let (folder, name) = split(path);
            let there = trees.base.get(folder).and_then(|it| remote.get(it.id()));
            let [slot, other] = [local.get(folder), there]
                .map(|at| at.filter(|it| **it != folder).map(|it| join(it, name)));
            let there = remote.get(base.id()).copied();
            let paths = [Some(path.as_str()), here, there, slot.as_deref(), other.as_deref()];
            // Such a folder is about to leave the base, and would take the entries below it along.
            let is_leaving = here.is_none() && there != Some(path) && has_below(&frozen, path);
            if is_leaving || paths.iter().flatten().any(|path| is_within(&frozen, path)) {
                for path in paths.into_iter().flatten() {
                    if !is_within(&frozen, path) {
                        frozen.insert(path.to_owned());
                    }
                }
            }
        }
        if frozen.len() == before {
            let backups = Vec::from_iter(frozen.iter().flat_map(|path| companions(trees, path)));
            frozen.extend(backups.into_iter().map(str::to_owned));
            return frozen;
        }
    }
}

/// The base entries that do not simply follow their folder.
fn rebase(
    trees: &Trees,
    layout: &Layout<'_>,
    frozen: &BTreeSet<String>,
) -> BTreeMap<String, Option<String>> {
    let mut targets = vec![String::new(); layout.nodes.len()];
    let mut kept = BTreeMap::new();
    for at in layout.top_down() {
        let node = &layout.nodes[at];
        targets[at] = join(&targets[node.target.parent], &node.target.name);
        kept.extend(node.base.map(|base| (base, at)));
    }
    let mut paths = BTreeMap::new();
    for path in trees.base.keys().filter(|path| !is_within(frozen, path)) {
        let target = kept.get(path.as_str()).map(|at| targets[*at].clone());
        if crate::tree::rebased(&paths, path) != target {
            paths.insert(path.clone(), target);
        }
    }
    paths
}

/// Turns one side into the layout, a step at a time.
struct Mover<'m, 'a> {
    layout: &'m mut Layout<'a>,
    side: usize,
    /// The node that has each name now, by folder and key.
    holders: BTreeMap<(usize, String), usize>,
    /// Whether a node and all above it are at their targets.
    is_placed: Vec<bool>,
    arrangement: &'m mut Arrangement,
}

impl<'m, 'a> Mover<'m, 'a> {
    fn new(layout: &'m mut Layout<'a>, side: usize, arrangement: &'m mut Arrangement) -> Self {
        let slot = |spot: &Spot| (spot.parent, names::key(&spot.name, layout.policy));
        let nodes = layout.nodes.iter().enumerate();
        let holders =
            nodes.filter_map(|(at, node)| Some((slot(node.at[side].as_ref()?), at))).collect();
        let mut is_placed = vec![false; layout.nodes.len()];
        is_placed[ROOT] = true;
        Self { layout, side, holders, is_placed, arrangement }
    }

    fn run(mut self) {
        for at in self.layout.top_down() {
            let node = &self.layout.nodes[at];
            let now = node.at[self.side].as_ref();
            if now.map_or(node.is_shared, |now| *now != node.target) {
                self.place(at);
            }
            self.is_placed[at] = self.layout.nodes[at].at[self.side].is_some();
        }
    }

    fn slot(&self, spot: &Spot) -> (usize, String) {
        (spot.parent, names::key(&spot.name, self.layout.policy))
    }

    /// Moves a node to its target, after what is in the way. What cannot go to its own target yet,
    /// as in a swap, waits under a temporary name.
    fn place(&mut self, first: usize) {
        let mut chain = vec![first];
        let mut last = first;
        while let Some(&holder) = self.holders.get(&self.slot(&self.layout.nodes[last].target)) {
            if holder == last {
                break;
            }
            let node = &self.layout.nodes[holder];
            let is_cycle = holder == first || chain.len() > self.layout.nodes.len();
            if is_cycle || !self.is_placed[node.target.parent] {
                let Spot { parent, name } = node.at[self.side].clone().unwrap_or_default();
                let name = self.layout.free_name(&name, TEMPORARY);
                self.step(holder, Spot { parent, name });
                break;
            }
            chain.push(holder);
            last = holder;
        }
        for at in chain.into_iter().rev() {
            self.step(at, self.layout.nodes[at].target.clone());
        }
    }

    fn path(&self, spot: &Spot) -> String {
        let above = |spot: &&Spot| self.layout.nodes[spot.parent].at[self.side].as_ref();
        let mut names: Vec<&str> =
            std::iter::successors(Some(spot), above).map(|spot| spot.name.as_str()).collect();
        names.reverse();
        names.join("/")
    }

    /// Moves a node, or creates it if this side lacks it.
    fn step(&mut self, at: usize, spot: Spot) {
        let node = &self.layout.nodes[at];
        let (to, id) = (self.path(&spot), node.id.to_owned());
        let from = node.at[self.side].as_ref().map(|now| self.path(now));
        let lost = node.lost.as_ref().filter(|_| node.is_conflict() && spot == node.target);
        let wanted = lost.map(|(name, _)| join(split(&to).0, name));
        let step = match (from, self.side) {
            (None, LOCAL) => Step::MakeLocalFolder { path: to, id },
            (None, _) => Step::MakeRemoteFolder { path: to },
            (Some(from), LOCAL) => {
                // The move on the server reports the conflict of an item that is there.
                Step::MoveLocal { wanted: wanted.filter(|_| id.is_empty()), from, to, id }
            }
            (Some(from), _) => Step::MoveRemote { from, to, id, is_folder: node.is_folder, wanted },
        };
        let [item, folder] = [node, &self.layout.nodes[spot.parent]]
            .map(|node| ItemIdentity { id: node.id.to_owned(), inode: node.inode });
        self.arrangement.subjects.push(StepSubject { item, folder });
        self.arrangement.steps.push(step);
        self.arrangement.owners.push(self.owners(at));
        if let Some(old) = self.layout.nodes[at].at[self.side].replace(spot.clone()) {
            self.holders.remove(&self.slot(&old));
        }
        self.holders.insert(self.slot(&spot), at);
    }

    /// The items whose moves make a step on this node necessary.
    fn owners(&self, at: usize) -> Vec<String> {
        let nodes = &self.layout.nodes;
        let is_move = nodes[at].at[self.side].is_some();
        if is_move && !nodes[at].id.is_empty() {
            return vec![nodes[at].id.to_owned()];
        }
        let winner = nodes[at].lost.as_ref().map(|(_, winner)| *winner).filter(|_| is_move);
        let (mut open, mut ids) = (vec![at], Vec::new());
        open.extend(winner);
        while let Some(next) = open.pop() {
            let node = &nodes[next];
            // A folder that this pass created on the server has no id yet.
            if node.is_on_both_sides() && !node.id.is_empty() {
                ids.push(node.id.to_owned());
            } else {
                open.extend(node.children.iter().filter(|child| nodes[**child].is_shared));
            }
        }
        ids
    }
}
