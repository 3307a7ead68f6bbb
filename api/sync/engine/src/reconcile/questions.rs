//! The file with the questions and answers of all synced folders, and a round's open questions.

use std::path::Path;

use api_sync_core::{Drag, DragKind, OpenQuestion, QuestionRecord, Questions, digest, split};

use crate::failure::{Cause, Failure, with_plain_paths};
use crate::host::Host;
use crate::reconcile::answer::Readers;
use crate::reconcile::outcome::{MoveQuestion, Outcome};
use crate::reconcile::pair::Pair;
use crate::state::status::LISTED_MAX;

const FILE: &str = "move-questions.json";
/// About 100,000 separately dragged items fit.
const FILE_BYTES_MAX: usize = 16 << 20;

fn folder_key(pair: &Pair) -> String {
    digest([&*pair.root.to_string_lossy()])
}

/// A damaged file counts as empty, so the user is asked again.
pub(super) fn read(host: &Host) -> Vec<QuestionRecord> {
    let file = host.directories().ok().map(|it| it.state.join(FILE));
    let bytes = file.and_then(|file| host.read_small(&file, FILE_BYTES_MAX).ok().flatten());
    bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()).unwrap_or_default()
}

/// Takes the lock and writes only if `change` has an effect. Returns whether it has.
fn update(host: &Host, change: impl Fn(&mut Vec<QuestionRecord>)) -> Result<bool, Failure> {
    let changed = || {
        let old = read(host);
        let mut new = old.clone();
        change(&mut new);
        (new != old).then_some(new)
    };
    if changed().is_none() {
        return Ok(false);
    }
    let file = host.state_folder()?.join(FILE);
    let write = || -> std::io::Result<()> {
        let _lock = host.lock(&file.with_extension("lock"))?;
        match changed() {
            Some(records) if records.is_empty() => host.remove_private(&file),
            Some(records) => host.write_private(&file, &serde_json::to_vec(&records)?),
            None => Ok(()),
        }
    };
    write().map(|()| true).map_err(|error| Failure::file("writing", &file, &error))
}

/// Answers a question of the folder's last round.
pub(crate) fn answer(pair: &Pair, id: &str, allow: bool) -> Result<(), Failure> {
    let folder = folder_key(pair);
    let was_open =
        update(&pair.host, |records| api_sync_core::answer(records, &folder, id, allow))?;
    if was_open { Ok(()) } else { Err(Cause::AlreadyDecided.into()) }
}

/// Ends the round: reports and stores the open questions, and drops the used answers.
pub(super) fn finish(
    questions: &Questions,
    readers: &Readers,
    pair: &Pair,
    outcome: &mut Outcome,
) -> Result<(), Failure> {
    outcome.undone_moves = questions.undone();
    for OpenQuestion { id, mut drags } in questions.open() {
        drags.sort_by(|a, b| a.path.cmp(&b.path));
        let (listed, Drag { from, to, kind, .. }) =
            (&drags[..drags.len().min(LISTED_MAX)], drags[0]);
        let on_disk = |drag: &&Drag| {
            [&drag.from, &drag.to].map(|end| Path::new(&end.disk).join(split(&drag.path).1))
        };
        outcome.questions.push(MoveQuestion {
            id,
            paths: listed.iter().map(|drag| drag.path.clone()).collect(),
            count: drags.len(),
            is_contested: *kind == DragKind::Contested,
            is_incoming: *kind == DragKind::Incoming,
            from: with_plain_paths(from.disk.clone()),
            to: with_plain_paths(to.disk.clone()),
            disk_paths: listed.iter().flat_map(on_disk).collect(),
            change: readers.known(from, to).unwrap_or_default(),
        });
    }
    let (folder, is_complete) = (folder_key(pair), !outcome.is_unfinished);
    update(&pair.host, |records| questions.finish(records, &folder, is_complete)).map(drop)
}
