//! Asks about the drags that the planner would not make as moves.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use api_sync_core::{Options, Trees, doubts, is_within, split};

use super::{Questions, Verdict, store};
use crate::failure::Failure;
use crate::host::Host;
use crate::reconcile::outcome::{Drag, DragKind};
use crate::reconcile::pair::Pair;
use crate::transfer::engine::Engine;

/// A possible drag, with paths in the trees.
pub(in crate::reconcile) struct Doubt {
    pub(in crate::reconcile) id: String,
    pub(in crate::reconcile) kind: DragKind,
    pub(in crate::reconcile) local: String,
    pub(in crate::reconcile) remote: String,
}

/// `disk` converts a path of the trees.
pub(in crate::reconcile) fn find_doubts(
    host: &Host,
    trees: &Trees,
    options: &Options,
    disk: impl Fn(&str) -> PathBuf,
) -> Vec<Doubt> {
    let (doubts, mut found) = (doubts(trees, options), Vec::new());
    let mut by_name = BTreeMap::from_iter(doubts.deleted.iter().map(|it| (split(it).1, it)));
    let mut by_id = BTreeMap::from_iter(doubts.deleted.iter().map(|it| (trees.base[it].id(), it)));
    let records = if doubts.new.is_empty() { Vec::new() } else { store::read(host) };
    let (named, others): (Vec<_>, _) =
        doubts.new.iter().partition(|it| by_name.contains_key(split(it).1));
    for local in named.into_iter().chain(others) {
        // A file that is being asked about may also have been renamed.
        let asked =
            || store::dragged_to(&records, &disk(split(local).0)).find_map(|id| by_id.get(id));
        let Some(remote) = by_name.remove(split(local).1).or_else(|| asked().copied()) else {
            continue;
        };
        let id = trees.base[remote].id();
        by_id.remove(id);
        let (local, remote) = (local.clone(), remote.clone());
        found.push(Doubt { id: id.to_owned(), kind: DragKind::Guessed, local, remote });
    }
    let ids = BTreeSet::from_iter(doubts.contested.iter().map(|it| it.1.as_str()));
    let paths = trees.remote.iter().map(|(path, it)| (it.id(), path));
    let paths = BTreeMap::from_iter(paths.filter(|it| ids.contains(it.0)));
    for (local, id) in doubts.contested {
        found.push(Doubt { remote: paths[&*id].clone(), id, kind: DragKind::Contested, local });
    }
    found.retain(|it| !is_within(&trees.waiting, &it.local));
    found
}

impl Questions {
    /// Judges a doubt, and prepares the trees so that the planner follows the verdict.
    pub(in crate::reconcile) async fn settle(
        &mut self,
        engine: &Engine,
        pair: &Pair,
        trees: &mut Trees,
        (doubt, drag): (Doubt, &Drag),
    ) -> Result<Verdict, Failure> {
        let verdict = Box::pin(self.judge(engine, pair, drag)).await?;
        let Doubt { id, kind, local, remote } = doubt;
        match (verdict, kind) {
            (Verdict::Wait, _) => trees.waiting.extend([local, remote]),
            (Verdict::Undo, DragKind::Guessed) => trees.copies.extend([(local, remote)]),
            (Verdict::Allow, DragKind::Contested) if self.verdicts.contains_key(&id) => {
                trees.insisted.insert(id);
            }
            (_, _) => {}
        }
        Ok(verdict)
    }
}
