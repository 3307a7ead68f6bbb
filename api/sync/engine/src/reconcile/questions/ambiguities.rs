//! Asks before unsent content follows a colleague's move to other readers.

use api_sync_core::{Ambiguity, Trees, is_within};

use super::{Questions, Verdict};
use crate::failure::Failure;
use crate::reconcile::outcome::{Drag, DragEnd, DragKind};
use crate::reconcile::pair::Pair;
use crate::transfer::engine::Engine;

impl Drag {
    /// `end` returns the folder of a path in the trees.
    pub(in crate::reconcile) fn of(
        item: &Ambiguity,
        path: &str,
        end: impl Fn(&str) -> DragEnd,
    ) -> Self {
        let (here, there) = (end(&item.local), end(&item.remote));
        let (from, to, kind) = match item.is_contested {
            true => (there, here, DragKind::Contested),
            false => (here, there, DragKind::Incoming),
        };
        Self { id: item.id.clone(), path: path.to_owned(), from, to, kind }
    }
}

impl Questions {
    /// Decides a case, and prepares the trees so that the planner follows the verdict. An item that
    /// waits for something else is decided afterwards.
    pub(in crate::reconcile) async fn settle(
        &mut self,
        engine: &Engine,
        pair: &Pair,
        trees: &mut Trees,
        (ambiguity, drag): (Ambiguity, &Drag),
    ) -> Result<Option<Verdict>, Failure> {
        let Ambiguity { id, local, remote, base, is_contested } = ambiguity;
        if is_within(&trees.waiting, &local) {
            trees.waiting.insert(remote);
            return Ok(None);
        }
        let verdict = Box::pin(self.judge(engine, pair, drag)).await?;
        match (verdict, is_contested) {
            (Verdict::Wait, _) => trees.waiting.extend([local, remote]),
            (Verdict::Undo, false) => {
                trees.waiting.extend([local, remote]);
                self.kept_back.insert(base);
            }
            (Verdict::Allow, true) if self.verdicts.contains_key(&id) => {
                trees.insisted.insert(id);
            }
            (_, _) => {}
        }
        Ok(Some(verdict))
    }
}
