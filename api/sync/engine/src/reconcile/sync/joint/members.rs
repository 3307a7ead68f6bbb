//! The synced folders of a joint pass, and their snapshot.

use std::collections::BTreeSet;

use api_sync_core::{Local, Observation, Pass, Remote, Snapshot, TakenOut, split};

use crate::reconcile::arrivals::suspects::Findings;
use crate::reconcile::observe::round::Round;
use crate::reconcile::sync::Run;
use crate::state::StateError;

/// The first is the one whose round this is.
pub(super) struct Member<'a> {
    pub(super) run: Run<'a>,
    pub(super) round: Round,
    pub(super) found: Findings,
    /// Without the trees and the nominations.
    pub(super) seen: Observation,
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
            for (_, id, _) in other.found.nominations.suspects.iter().filter(|it| it.0 == name) {
                if view.nodes.get(id)?.is_some() && other.run.state.view()?.nodes.get(id)?.is_some()
                {
                    return Ok(false);
                }
            }
        }
    }
    Ok(true)
}

pub(super) fn snapshot(members: &[Member<'_>]) -> Result<Snapshot, StateError> {
    let mut all = Vec::new();
    for member @ Member { round, found, seen, .. } in members {
        let (trees, mut nominations) = (round.trees.clone(), found.nominations.clone());
        nominations.taken_out = taken_out(members, member)?;
        all.push(Observation { trees, nominations, ..seen.clone() });
    }
    let Run { engine, pair, .. } = members[0].run;
    let (now_ms, moves) = (engine.world.wall().millis(), pair.moves);
    Ok(Snapshot::joint(all, Pass { now_ms, moves, is_first_slice: true, ..Pass::default() }))
}

/// Returns the excluded items of a member that have turned up among the new ones.
fn taken_out(members: &[Member<'_>], member: &Member<'_>) -> Result<Vec<TakenOut>, StateError> {
    let Run { pair, state, .. } = member.run;
    let (name, view, mut found) = (state.ledger().name(), state.view()?, Vec::new());
    let moved = members.iter().flat_map(|it| it.found.moved()).map(|it| it.1);
    let ids = BTreeSet::from_iter(moved.filter(|it| it.source == name).map(|it| it.id()));
    for (path, base) in view.find_excluded(&ids)? {
        if pair.host.inode_and_mtime(&pair.root.join(&path)).is_none_or(|it| it.0 != base.inode()) {
            let folder_id = view.excluded(split(&path).0)?.map(|it| it.id().to_owned());
            let folder = Remote::Folder(base.id().to_owned());
            let remote = view.nodes.get(base.id())?.map(|it| it.file.map_or(folder, Remote::File));
            found.push(TakenOut { path, base, folder_id, remote });
        }
    }
    Ok(found)
}
