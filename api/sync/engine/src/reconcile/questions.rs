//! Holds a local move that changes who can read an item, or who owns it, until the user decides.

mod ambiguities;
mod in_share;
mod store;
mod undo;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use api_sync_core::split;
use api_types::v1::access::ReaderComparison;

use self::store::QuestionRecord;
pub(crate) use self::store::answer;
pub(super) use self::store::saved_since;
pub(super) use self::undo::prepare_undo;
use crate::failure::{Failure, with_plain_paths};
use crate::reconcile::outcome::{Drag, DragEnd, DragKind, MoveQuestion, Outcome};
use crate::reconcile::pair::{MovePolicy, Pair};
use crate::state::status::LISTED_MAX;
use crate::transfer::engine::Engine;

impl DragEnd {
    fn id(&self) -> &str {
        self.folder_id.as_deref().unwrap_or(&self.share_id)
    }

    /// Replaces the path with its digest, so that no name is stored.
    fn anonymized(&self) -> Self {
        Self { disk: digest([self.disk.as_str()]), ..self.clone() }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Allow,
    Wait,
    Undo,
}

/// The drags of one round.
#[derive(Default)]
pub(super) struct Questions {
    /// By the ids of both ends; `None` if nothing changes.
    changes: BTreeMap<[String; 2], Option<ReaderComparison>>,
    /// Read when the first drag needs an answer.
    records: Option<Vec<QuestionRecord>>,
    /// The drags that change access, by the item's id.
    verdicts: BTreeMap<String, (Drag, Verdict)>,
    /// The ids of the items that cannot be moved back yet.
    blocked: BTreeSet<String>,
    /// The base paths of the items whose changes are not to follow a colleague's move.
    pub(super) kept_back: BTreeSet<String>,
}

impl Questions {
    /// Decides whether a drag goes ahead. One that waits becomes a question in the outcome.
    pub(super) async fn judge(
        &mut self,
        engine: &Engine,
        pair: &Pair,
        drag: &Drag,
    ) -> Result<Verdict, Failure> {
        self.verdicts.remove(&drag.id);
        self.blocked.remove(&drag.id);
        if self.goes_unasked(pair, drag) || !self.differ(engine, &drag.from, &drag.to).await? {
            return Ok(Verdict::Allow);
        }
        let change = self.changes.get(&ends(&drag.from, &drag.to)).and_then(Option::as_ref);
        let has_no_new_reader = |it: &ReaderComparison| {
            it.is_complete && !it.gaining.has_users && !it.gaining.has_links
        };
        if drag.kind == DragKind::Incoming && change.is_some_and(has_no_new_reader) {
            return Ok(Verdict::Allow);
        }
        let verdict = if pair.moves == MovePolicy::Undo {
            Verdict::Undo
        } else {
            self.stored_verdict(engine, drag).await?
        };
        self.verdicts.insert(drag.id.clone(), (drag.clone(), verdict));
        Ok(verdict)
    }

    fn goes_unasked(&mut self, pair: &Pair, drag: &Drag) -> bool {
        match pair.moves {
            MovePolicy::Allow => true,
            MovePolicy::Unattended if drag.kind == DragKind::Plain => {
                let records = self.records.get_or_insert_with(|| store::read(&pair.host));
                records.iter().all(|record| !record.items.contains(&drag.id))
            }
            MovePolicy::Ask | MovePolicy::Unattended | MovePolicy::Undo => false,
        }
    }

    /// Judges a drag without using up its answer.
    pub(super) async fn keep_answer(
        &mut self,
        engine: &Engine,
        pair: &Pair,
        drag: &Drag,
    ) -> Result<Verdict, Failure> {
        let verdict = self.judge(engine, pair, drag).await?;
        self.blocked.insert(drag.id.clone());
        Ok(verdict)
    }

    async fn stored_verdict(&mut self, engine: &Engine, drag: &Drag) -> Result<Verdict, Failure> {
        let records = self.records.get_or_insert_with(|| store::read(&engine.host));
        let answer = records.iter().rev().find_map(|record| record.answer_for(drag));
        let Some((allow, shown)) = answer else { return Ok(Verdict::Wait) };
        // A new destination folder may have got its id since the question.
        if self.differ(engine, &shown, &drag.to).await? {
            return Ok(Verdict::Wait);
        }
        Ok(if allow { Verdict::Allow } else { Verdict::Undo })
    }

    /// Returns whether two folders may have different readers or owners.
    async fn differ(
        &mut self,
        engine: &Engine,
        from: &DragEnd,
        to: &DragEnd,
    ) -> Result<bool, Failure> {
        if from.id() == to.id() {
            return Ok(false);
        }
        let key = ends(from, to);
        if let Some(known) = self.changes.get(&key) {
            return Ok(known.is_some());
        }
        let change = match Box::pin(engine.client.compare_readers(from.id(), to.id())).await {
            Ok(found) => (!found.is_equal).then_some(found),
            Err(error) if error.is_unknown_route() => {
                (from.share_id != to.share_id).then(ReaderComparison::default)
            }
            Err(error)
                if matches!(error.status(), Some(400 | 403..=423 | 500))
                    && !error.is_suspended() =>
            {
                Some(ReaderComparison::default())
            }
            Err(error) => return Err(error.into()),
        };
        Ok(self.changes.entry(key).or_insert(change).is_some())
    }

    /// Ends the round: reports and stores the open questions, and drops the used answers.
    pub(super) fn finish(&self, pair: &Pair, outcome: &mut Outcome) -> Result<(), Failure> {
        let mut groups: BTreeMap<_, Vec<&Drag>> = BTreeMap::new();
        for (drag, verdict) in self.verdicts.values() {
            if *verdict == Verdict::Wait {
                groups.entry((ends(&drag.from, &drag.to), drag.kind)).or_default().push(drag);
            } else if *verdict == Verdict::Undo
                && drag.kind != DragKind::Incoming
                && !self.blocked.contains(&drag.id)
            {
                outcome.undone_moves.push(drag.path.clone());
            }
        }
        let mut open = Vec::new();
        for ((key, kind), mut drags) in groups {
            let id = digest(key.iter().chain(drags.iter().map(|it| &it.id)).map(String::as_str));
            open.push(QuestionRecord::new(pair, &id, &drags));
            drags.sort_by(|a, b| a.path.cmp(&b.path));
            let listed = &drags[..drags.len().min(LISTED_MAX)];
            let on_disk = |drag: &&Drag| {
                [&drag.from, &drag.to].map(|end| Path::new(&end.disk).join(split(&drag.path).1))
            };
            outcome.questions.push(MoveQuestion {
                id,
                paths: listed.iter().map(|drag| drag.path.clone()).collect(),
                count: drags.len(),
                is_contested: kind == DragKind::Contested,
                is_incoming: kind == DragKind::Incoming,
                from: with_plain_paths(drags[0].from.disk.clone()),
                to: with_plain_paths(drags[0].to.disk.clone()),
                disk_paths: listed.iter().flat_map(on_disk).collect(),
                change: self.changes.get(&key).cloned().flatten().unwrap_or_default(),
            });
        }
        let (folder, is_complete) = (store::folder_key(pair), !outcome.is_unfinished);
        store::update(&pair.host, |records| {
            for record in records.iter_mut().filter(|it| it.allow.is_some()) {
                self.expire(record, &folder, is_complete);
            }
            records.retain(|it| match it.allow {
                Some(_) => !it.items.is_empty(),
                None => it.folder != folder || open.contains(it) || !is_complete && open.is_empty(),
            });
            let new: Vec<_> = open.iter().filter(|it| !records.contains(it)).cloned().collect();
            records.extend(new);
        })
    }

    /// Removes the items that no longer need an answer. A permission lasts until a round does not
    /// see the drag: no equal drag is possible before then. After an undo, one is possible at once.
    fn expire(&self, record: &mut QuestionRecord, folder: &str, is_complete: bool) {
        let verdict = |id: &String| self.verdicts.get(id).map(|(_, verdict)| *verdict);
        let given = if record.allow == Some(true) { Verdict::Allow } else { Verdict::Undo };
        if record.items.iter().any(|id| verdict(id) == Some(given)) {
            folder.clone_into(&mut record.folder);
        }
        if record.folder == folder {
            record.items.retain(|id| match verdict(id) {
                Some(Verdict::Allow) => given == Verdict::Allow,
                Some(Verdict::Undo) => given == Verdict::Undo && self.blocked.contains(id),
                Some(Verdict::Wait) => false,
                None => !is_complete,
            });
        }
    }
}

fn ends(from: &DragEnd, to: &DragEnd) -> [String; 2] {
    [from, to].map(|end| end.id().to_owned())
}

fn digest<'a>(parts: impl IntoIterator<Item = &'a str>) -> String {
    let bytes: Vec<u8> = parts.into_iter().flat_map(|part| part.bytes().chain([0])).collect();
    node_base::sha256(&bytes).to_string()
}
