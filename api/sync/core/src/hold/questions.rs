//! The questions about moves that change who can read an item, or who owns it, and their answers.
//!
//! All synced folders share one list of records, because either folder of a drag may get the
//! answer, and either may act on it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::facts::{AccessChange, Facts};
use crate::names::normalised;
use crate::tree::split;

/// What happens to a local move that changes who can read an item, or who owns it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum MovePolicy {
    #[default]
    Ask,
    /// Like `Ask`, but the user's own move goes ahead unless a question about it is open.
    Unattended,
    Allow,
    Undo,
}

/// A local move that the server does not have yet.
#[derive(Debug, Clone, PartialEq)]
pub struct Drag {
    /// The item's id.
    pub id: String,
    /// Shown to the user.
    pub path: String,
    pub from: DragEnd,
    pub to: DragEnd,
    pub kind: DragKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DragKind {
    Plain,
    /// Only the server has moved it, and the user's unsent content would follow it there.
    Incoming,
    /// The server has moved it too, and the user's unsent content would follow it there.
    Contested,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DragEnd {
    pub share_id: String,
    /// The nearest folder that the server has; `None` for the share's root.
    pub folder_id: Option<String>,
    /// The absolute path of the local folder.
    pub disk: String,
}

impl DragEnd {
    pub fn id(&self) -> &str {
        self.folder_id.as_deref().unwrap_or(&self.share_id)
    }

    /// Replaces the path with its digest, so that no name is stored.
    fn anonymized(&self) -> Self {
        Self { disk: digest([self.disk.as_str()]), ..self.clone() }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// It needs no answer.
    Unasked,
    Allow,
    Wait,
    Undo,
}

/// The drags between two folders that wait for one answer.
#[derive(Debug)]
pub struct OpenQuestion<'a> {
    /// Identifies exactly these items and folders.
    pub id: String,
    /// Not empty.
    pub drags: Vec<&'a Drag>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct QuestionRecord {
    id: String,
    /// The synced folder that asked, or that last used the answer. Its rounds remove the record.
    folder: String,
    pub(crate) items: BTreeSet<String>,
    /// The ids again, by the digests of the paths that the items were dragged to.
    pub(crate) places: BTreeMap<String, String>,
    from: String,
    /// They have one id. There are several if the items are in new folders below it.
    destinations: Vec<DragEnd>,
    /// `None` while the question is open.
    allow: Option<bool>,
}

impl QuestionRecord {
    fn new(folder: &str, OpenQuestion { id, drags }: &OpenQuestion<'_>) -> Self {
        let mut seen = BTreeSet::new();
        let destinations = drags.iter().filter(|drag| seen.insert(&drag.to.disk));
        let place = |it: &&Drag| {
            let path = Path::new(&it.to.disk).join(split(&it.path).1);
            (place_key(&path.to_string_lossy()), it.id.clone())
        };
        Self {
            id: id.clone(),
            folder: folder.to_owned(),
            items: drags.iter().map(|drag| drag.id.clone()).collect(),
            places: drags.iter().filter(|it| it.kind != DragKind::Incoming).map(place).collect(),
            from: drags[0].from.id().to_owned(),
            destinations: destinations.map(|drag| drag.to.anonymized()).collect(),
            allow: None,
        }
    }

    /// Returns the answer that covers a drag, and the destination that it was given for.
    fn answer_for(&self, drag: &Drag) -> Option<(bool, DragEnd)> {
        let is_listed = self.from == drag.from.id() && self.items.contains(&drag.id);
        let (allow, to) = (self.allow.filter(|_| is_listed)?, drag.to.anonymized());
        let shown = self.destinations.iter().find(|it| it.id() == to.id() || it.disk == to.disk)?;
        Some((allow, shown.clone()))
    }
}

/// Answers an open question of a folder, in place of earlier answers about its items.
pub fn answer(records: &mut Vec<QuestionRecord>, folder: &str, id: &str, allow: bool) {
    let is_asked = |it: &QuestionRecord| it.id == id && it.folder == folder && it.allow.is_none();
    let Some(asked) = records.iter().find(|it| is_asked(it)).cloned() else { return };
    for earlier in records.iter_mut().filter(|it| it.allow.is_some()) {
        earlier.items.retain(|item| !asked.items.contains(item));
    }
    records.retain(|it| !is_asked(it) && !it.items.is_empty());
    records.push(QuestionRecord { allow: Some(allow), ..asked });
}

/// The drags of one round.
#[derive(Debug, Clone, Default)]
pub struct Questions {
    /// Read when the first drag needs an answer.
    records: Option<Vec<QuestionRecord>>,
    /// The drags that change access, by the item's id.
    verdicts: BTreeMap<String, (Drag, Verdict)>,
    /// The ids of the items that cannot be moved back yet.
    blocked: BTreeSet<String>,
}

pub(crate) async fn change<F: Facts>(
    facts: &F,
    from: &DragEnd,
    to: &DragEnd,
) -> Result<AccessChange, F::Error> {
    if from.id() == to.id() { Ok(AccessChange::None) } else { facts.access_change(from, to).await }
}

impl Questions {
    /// Decides whether a drag goes ahead. One that waits becomes a question.
    pub(crate) async fn judge<F: Facts>(
        &mut self,
        facts: &F,
        policy: MovePolicy,
        drag: &Drag,
    ) -> Result<Verdict, F::Error> {
        self.verdicts.remove(&drag.id);
        self.blocked.remove(&drag.id);
        let records = self.records.get_or_insert_with(|| facts.questions());
        let is_unattended = policy == MovePolicy::Unattended
            && drag.kind == DragKind::Plain
            && records.iter().all(|record| !record.items.contains(&drag.id));
        if policy == MovePolicy::Allow || is_unattended {
            return Ok(Verdict::Unasked);
        }
        let answer = records.iter().rev().find_map(|record| record.answer_for(drag));
        let verdict = match (change(facts, &drag.from, &drag.to).await?, drag.kind, answer) {
            (AccessChange::None, ..) | (AccessChange::NoNewReader, DragKind::Incoming, _) => {
                return Ok(Verdict::Unasked);
            }
            _ if policy == MovePolicy::Undo => Verdict::Undo,
            // A new destination folder may have got its id since the question.
            (.., Some((allow, shown))) => match change(facts, &shown, &drag.to).await? {
                AccessChange::None if allow => Verdict::Allow,
                AccessChange::None => Verdict::Undo,
                AccessChange::NoNewReader | AccessChange::NewReaders => Verdict::Wait,
            },
            (.., None) => Verdict::Wait,
        };
        self.verdicts.insert(drag.id.clone(), (drag.clone(), verdict));
        Ok(verdict)
    }

    /// Keeps the answer about an item, because it has not been acted on.
    pub(crate) fn block(&mut self, id: &str) {
        self.blocked.insert(id.to_owned());
    }

    pub fn open(&self) -> Vec<OpenQuestion<'_>> {
        let mut groups: BTreeMap<_, Vec<&Drag>> = BTreeMap::new();
        for (drag, _) in self.verdicts.values().filter(|it| it.1 == Verdict::Wait) {
            groups.entry(([drag.from.id(), drag.to.id()], drag.kind)).or_default().push(drag);
        }
        let question = |((ends, _), drags): (([&str; 2], _), Vec<&Drag>)| {
            digest(ends.into_iter().chain(drags.iter().map(|it| it.id.as_str())))
        };
        let ids = groups.clone().into_iter().map(question);
        ids.zip(groups.into_values()).map(|(id, drags)| OpenQuestion { id, drags }).collect()
    }

    /// Returns the paths from which items were moved back.
    pub fn undone(&self) -> Vec<String> {
        let all = self.verdicts.values().filter(|it| it.1 == Verdict::Undo).map(|it| &it.0);
        let own = all.filter(|it| it.kind != DragKind::Incoming && !self.blocked.contains(&it.id));
        own.map(|it| it.path.clone()).collect()
    }

    /// Ends a round of `folder`: stores the open questions, and drops the used answers.
    pub fn finish(&self, records: &mut Vec<QuestionRecord>, folder: &str, is_complete: bool) {
        let mut open = Vec::from_iter(self.open().iter().map(|it| QuestionRecord::new(folder, it)));
        for record in records.iter_mut().filter(|it| it.allow.is_some()) {
            self.expire(record, folder, is_complete);
        }
        records.retain(|it| match it.allow {
            Some(_) => !it.items.is_empty(),
            None => it.folder != folder || open.contains(it) || !is_complete && open.is_empty(),
        });
        open.retain(|it| !records.contains(it));
        records.append(&mut open);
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
                Some(Verdict::Wait | Verdict::Unasked) => false,
                None => !is_complete,
            });
        }
    }
}

pub(crate) fn place_key(place: &str) -> String {
    digest([&*normalised(place)])
}

/// Returns what identifies a list of texts.
pub fn digest<'a>(parts: impl IntoIterator<Item = &'a str>) -> String {
    let bytes: Vec<u8> = parts.into_iter().flat_map(|part| part.bytes().chain([0])).collect();
    node_base::sha256(&bytes).to_string()
}
