//! Holds the moves that change who can read an item, or that take a document from its editor.

use std::collections::{BTreeMap, BTreeSet};

use node_base::save_names::is_temporary_folder;

use super::questions::{Drag, DragEnd, DragKind, Questions, Verdict};
use super::{OpenChange, Reason};
use crate::decide::Decider;
use crate::decision::{Correction, TakeBack};
use crate::facts::Facts;
use crate::identify::matching::{Matching, companions, is_draft_of};
use crate::notes::SAVE_MS;
use crate::options::Choice;
use crate::plan::ambiguities::{Ambiguity, ambiguities};
use crate::plan::arranging::{Move, Moves};
use crate::plan::crossings::split_mount;
use crate::snapshot::is_mount_id;
use crate::step::Step;
use crate::tree::{Inode, Remote, Trees, chain, is_within, split};

/// What the holds of one decision have found.
#[derive(Default)]
pub(crate) struct MoveHolds {
    /// The first folder's drags that wait for an answer.
    pub(super) asked: Vec<Drag>,
    /// A drag between two other folders is their question.
    unasked: Questions,
    /// They went to an unsynced folder and have no changes, so their old folder deletes them.
    pub(super) dropped: BTreeSet<String>,
    /// The result of [`crate::changed_locally`], once it was needed.
    pub(super) changed: Option<BTreeSet<String>>,
    /// The next pass may be able to postpone the move of an open document's folder alone.
    pub(crate) needs_rescan: bool,
}

/// Where the items of the trees are.
struct Paths<'t> {
    /// By id.
    remote: BTreeMap<&'t str, &'t str>,
    local: BTreeMap<Inode, &'t str>,
}

impl<F: Facts> Decider<'_, F> {
    /// Asks before unsent content follows a colleague's move to other readers. Returns the base
    /// paths of the items whose changes stay behind.
    pub(crate) async fn hold_unsent_changes(
        &mut self,
        matching: &Matching<'_>,
        holds: &mut MoveHolds,
    ) -> Result<BTreeSet<String>, F::Error> {
        let (trees, mut kept_back) = (matching.trees, BTreeSet::new());
        for ambiguity in ambiguities(matching, &self.options) {
            let Ambiguity { id, local, remote, base, is_contested } = ambiguity;
            let ((to, path), (from, former)) =
                (self.mounting.locate(&local), self.mounting.locate(&remote));
            // Its changes cannot follow it to another folder that is not synced.
            let has_left = self.mounting.locate(&base).0 != from;
            if !is_contested && has_left && self.is_dormant(&remote) {
                continue;
            }
            // An item that waits for something else is decided afterwards.
            if is_within(&self.options.waiting, &local) {
                self.options.waiting.insert(remote);
                continue;
            }
            let [here, there] = [&local, &remote].map(|it| self.nearest_end(trees, it));
            let (path, is_own) =
                (if to == 0 { path } else { former }.to_owned(), to == 0 || from == 0);
            let drag = match is_contested {
                true => Drag { id, path, from: there, to: here, kind: DragKind::Contested },
                false => Drag { id, path, from: here, to: there, kind: DragKind::Incoming },
            };
            match (self.judge(&drag, is_own, holds).await?, is_contested) {
                (Verdict::Wait, _) => self.options.waiting.extend([local, remote]),
                (Verdict::Undo, false) => {
                    self.options.waiting.extend([local, remote]);
                    kept_back.insert(base);
                }
                (Verdict::Allow, true) => self.options.choose(&drag.id, Choice::Local),
                (_, _) => {}
            }
        }
        Ok(kept_back)
    }

    async fn judge(
        &mut self,
        drag: &Drag,
        is_own: bool,
        holds: &mut MoveHolds,
    ) -> Result<Verdict, F::Error> {
        let questions = if is_own { &mut self.questions } else { &mut holds.unasked };
        let verdict = Box::pin(questions.judge(self.facts, self.pass.moves, drag)).await?;
        if is_own && verdict == Verdict::Wait {
            self.hold(&self.mounting.mount(0, &drag.path), Reason::Question);
            holds.asked.push(drag.clone());
        } else if is_own {
            self.attempts.answered.insert(drag.id.clone(), drag.clone());
        }
        Ok(verdict)
    }

    /// Makes a choice for the moves that wait or are undone. Returns whether there is a new one.
    pub(crate) async fn hold_moves(
        &mut self,
        trees: &Trees,
        moves: &Moves,
        holds: &mut MoveHolds,
    ) -> Result<bool, F::Error> {
        let (list, known) =
            (moves.list(), (self.options.choices.clone(), self.options.waiting.len()));
        if list.is_empty() && moves.frozen().is_empty() {
            return Ok(false);
        }
        let local = trees.local.iter().map(|(path, it)| (it.inode(), path.as_str()));
        let local = local.filter(|it| it.0.number != 0).collect();
        let paths = Paths { remote: trees.remote_paths(), local };
        let mut new_folders = BTreeMap::new();
        for id in known.0.keys() {
            let is_frozen =
                paths.remote.get(id.as_str()).is_some_and(|it| is_within(moves.frozen(), it));
            if is_frozen && !self.is_joint() && self.attempts.is_undone(id) {
                self.questions.block(id);
            }
        }
        for it in &list {
            if it.crossing.is_some_and(|it| self.hold_crossing(trees, it, moves.frozen(), holds)) {
                continue;
            }
            let own = self.own_path(it);
            let verdict = match self.drag(it, &paths, &mut new_folders)? {
                Some(drag) => (self.judge(&drag, own.is_some(), holds).await?, drag),
                None => continue,
            };
            match verdict {
                (Verdict::Wait, drag) => self.options.choose(&drag.id, Choice::Wait),
                (Verdict::Undo, drag) => self.undo(trees, it, &drag),
                (Verdict::Allow | Verdict::Unasked, _) => {}
            }
        }
        let has_changed = |this: &Self| {
            (&this.options.choices, this.options.waiting.len()) != (&known.0, known.1)
        };
        if !has_changed(self) {
            self.hold_open_moves(trees, &list, holds);
        }
        Ok(has_changed(self) && !holds.needs_rescan)
    }

    /// Returns the item's path in the first folder, if it has one.
    fn own_path<'m>(&self, it: &Move<'m>) -> Option<&'m str> {
        it.crossing.map_or(it.step.map(|it| it.0.path()), crate::Crossing::own_path)
    }

    fn hold_open_moves(&mut self, trees: &Trees, moves: &[Move<'_>], holds: &mut MoveHolds) {
        let known = self.attempts.open_moves.clone();
        for it in moves {
            let Some((Step::MoveLocal { from, .. }, _)) = it.step else { continue };
            let open = self.open_within(trees, from);
            if open.iter().any(|it| self.is_joint() || known.contains(it)) {
                for id in it.owners {
                    self.options.choose(id, Choice::Wait);
                }
            }
            if !self.is_joint() {
                self.attempts.open_moves.extend(open);
            } else if let Some(path) = self.own_path(it).filter(|_| !open.is_empty()) {
                self.hold(&self.mounting.mount(0, path), Reason::Open(OpenChange::Move));
            }
        }
        holds.needs_rescan = self.attempts.open_moves.len() > known.len();
    }

    /// Returns the drag that a move sends to the server. `new_folders` collects the nearest
    /// existing folder above each one that the moves create.
    fn drag<'m>(
        &self,
        it: &Move<'m>,
        paths: &Paths<'_>,
        new_folders: &mut BTreeMap<&'m str, Option<&'m str>>,
    ) -> Result<Option<Drag>, F::Error> {
        let Some((step, subject)) = it.step else { return Ok(None) };
        let parent = Some(subject.folder.id.as_str()).filter(|id| !id.is_empty());
        let parent = parent.or_else(|| new_folders.get(split(step.path()).0).copied().flatten());
        if let Step::MakeRemoteFolder { path } = step {
            new_folders.insert(path, parent);
        }
        let Step::MoveRemote { id, to: new, is_folder, .. } = step else { return Ok(None) };
        let Some(old) = paths.remote.get(id.as_str()) else { return Ok(None) };
        let source = self.facts.server_parent(self.mounting.locate(old).0, id)?;
        let (from, to) = (self.end(old, source.as_deref()), self.end(new, parent));
        if from.id() == to.id() {
            return Ok(None);
        }
        // Git's work does not answer a question that is open.
        let is_asked = || self.facts.questions().iter().any(|it| it.items.contains(id));
        let inode = subject.item.inode;
        let local = paths.local.get(&inode).copied().unwrap_or(new);
        let is_within_folder = !self.is_joint() || split_mount(old).0 == split_mount(new).0;
        if is_within_folder
            && (!is_folder && self.is_save(old, new, inode)
                || self.is_by_git(old, local) && !is_asked())
        {
            return Ok(None);
        }
        let path = self.own_path(it).unwrap_or(self.mounting.locate(new).1).to_owned();
        Ok(Some(Drag { id: id.clone(), path, from, to, kind: DragKind::Plain }))
    }

    /// Returns the folder of `path`, which has this id on the server.
    fn end(&self, path: &str, id: Option<&str>) -> DragEnd {
        let folder = &self.folders[self.mounting.locate(path).0];
        let id = id.filter(|id| !id.is_empty() && !is_mount_id(id)).map(str::to_owned);
        DragEnd {
            share_id: folder.share_id.clone(),
            folder_id: id.or_else(|| folder.folder_id.clone()),
            disk: self.facts.place(split(path).0),
        }
    }

    /// The same with the id of the nearest folder that the server has.
    pub(crate) fn nearest_end(&self, trees: &Trees, path: &str) -> DragEnd {
        let (folder, below) = self.mounting.locate(path);
        let synced = self.mounting.mount(folder, below);
        let folders = chain(split(&synced).0).filter_map(|it| trees.remote.get(it));
        self.end(path, folders.filter(|it| it.is_folder()).last().map(Remote::id))
    }

    /// Returns whether a program puts a draft in place that it has just made, or uses the folder
    /// in which macOS saves.
    fn is_save(&self, from: &str, to: &str, inode: Inode) -> bool {
        let ((source, old), (destination, new)) = (split(from), split(to));
        let is_fresh = self.pass.now_ms - inode.born / 1_000_000 < SAVE_MS;
        source.split('/').chain(destination.split('/')).any(is_temporary_folder)
            || is_fresh && old != new && is_draft_of(old, new)
    }

    /// Undoing a move of Git would damage its work tree.
    fn is_by_git(&self, from: &str, to: &str) -> bool {
        let common = chain(split(from).0).filter(|above| chain(split(to).0).any(|it| it == *above));
        let mut work_trees = common.chain((!self.is_joint()).then_some(""));
        work_trees.any(|above| self.facts.has_git_moved(above, from, to))
    }

    /// Moves a dragged item back, together with its backups. An item that it has replaced leaves
    /// the base, so that it is downloaded again and not deleted.
    fn undo(&mut self, trees: &Trees, it: &Move<'_>, drag: &Drag) {
        let path = it.crossing.map_or(&drag.path, |crossing| &crossing.paths[0]);
        for backup in companions(trees, path) {
            let (path, folder) = (backup.to_owned(), drag.from.disk.clone());
            self.out.take_backs.push(TakeBack { path, folder });
        }
        if let Some(replaced) = trees.base.get(path).filter(|it| it.id() != drag.id)
            && trees.local.values().all(|it| it.inode() != replaced.inode())
        {
            let (folder, path) = self.mounting.locate(path);
            self.out.corrections.push((folder, Correction::Forget { path: path.to_owned() }));
        }
        self.attempts.choose(&drag.id, Choice::Server);
        self.options.choose(&drag.id, Choice::Server);
    }

    /// Lists the items that depend on a move which has failed.
    pub(crate) fn list_frozen(&mut self, frozen: &BTreeSet<String>) {
        let Self { pass, options, .. } = &*self;
        if pass.reported.is_empty() && options.stuck().next().is_some() {
            return;
        }
        let is_listed =
            |it: &&String| !pass.reported.contains(*it) && !is_within(frozen, split(it).0);
        let paths = Vec::from_iter(frozen.difference(&options.waiting).filter(is_listed).cloned());
        self.hold_all(&paths, &Reason::Move);
    }
}
