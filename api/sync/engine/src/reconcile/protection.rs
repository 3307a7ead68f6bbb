//! Decides which writes of a pass need restrictions that their place on the server does not give.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::{Base, Departure, Remote, Step, Trees, rebased, split};

use crate::reconcile::history::History;
use crate::remote::restrictions::Restrictions;
use crate::state::records::Mark;

/// A restricted item that a write comes from.
#[derive(Debug, Clone, Default)]
pub(super) struct Origin {
    /// The ids to declare, until the server knows one as restricted: the item, then the folder
    /// that restricted it. If none is left, the result is private.
    pub(super) ids: Vec<String>,
    /// The version that the content is based on.
    pub(super) version_id: Option<String>,
    /// It only went out of sight, so the server may know that it is not restricted.
    pub(super) may_be_open: bool,
    /// It is in the trash, and has no known restrictions. The write need not wait for the server.
    pub(super) is_optional: bool,
}

/// Origins by the path on the server that they restrict.
pub(super) type Origins = BTreeMap<String, Vec<Origin>>;

#[derive(Debug, Default)]
pub(super) struct Protection {
    /// For uploads and new folders.
    pub(super) writes: Origins,
    /// For files on the server that are about to be deleted.
    pub(super) existing: Origins,
}

/// `root` is the id of the synced folder.
pub(super) fn plan(
    history: &mut History,
    trees: &Trees,
    steps: &[Step],
    root: Option<&str>,
) -> Protection {
    let mut protection = of_restricted(history, trees, steps, root);
    // The server knows the last restrictions of what is in its trash. It also merges a restored
    // folder with the one that was declared to replace it.
    for step in steps {
        let (Step::Upload { path, replaces: None, .. } | Step::MakeRemoteFolder { path }) = step
        else {
            continue;
        };
        let id = trees.base.get(path).map(Base::id).filter(|id| history.trashed.contains(*id));
        let Some(id) = id else { continue };
        let origins = protection.writes.entry(path.clone()).or_default();
        if origins.iter().all(|origin| origin.ids.first().is_none_or(|first| first != id)) {
            origins.push(Origin {
                ids: vec![id.to_owned()],
                is_optional: true,
                ..Origin::default()
            });
        }
    }
    protection
}

fn of_restricted(
    history: &mut History,
    trees: &Trees,
    steps: &[Step],
    root: Option<&str>,
) -> Protection {
    let mut protection = Protection::default();
    if history.restrictions.is_empty() {
        return protection;
    }
    let mut cover =
        Cover { restrictions: &history.restrictions, trees, root, carried: BTreeMap::new() };
    let (lineage, mut traced, mut aside) = (history.lineage(trees), Vec::new(), BTreeMap::new());
    for step in steps {
        let (path, own) = match step {
            Step::KeepBeside { from, to } => {
                aside.insert(to.clone(), Some(from.clone()));
                continue;
            }
            Step::Upload { path, replaces, .. } => (path, replaces.as_ref().map(|it| &*it.id)),
            Step::MakeRemoteFolder { path } => (path, None),
            _ => continue,
        };
        let local = rebased(&aside, path).and_then(|at| trees.local.get_key_value(&at));
        let mut found = lineage.of_write(local.map_or(path, |(at, _)| at), own.is_none());
        let origins = cover.origins(path, own, &mut found);
        // Only an inode is still evidence in the next round, and the write may fail in this one.
        if let Some((_, local)) = local {
            found.retain(|it| it.base.inode() != local.inode());
            traced.extend(found.into_iter().map(|it| it.held_by(local)));
        }
        protection.writes.extend((!origins.is_empty()).then(|| (path.clone(), origins)));
    }
    let has_moves = matches!(steps.last(), Some(Step::Rebase { .. }));
    for (path, document) in if has_moves { Vec::new() } else { lineage.drafts() } {
        let origins = cover.origins(path, Some(trees.remote[path].id()), &mut vec![document]);
        protection.existing.extend((!origins.is_empty()).then(|| (path.to_owned(), origins)));
    }
    traced.into_iter().for_each(|departure| history.add(departure, Vec::new()));
    protection
}

/// Tracks which restrictions reach a path without a declaration.
struct Cover<'a> {
    restrictions: &'a Restrictions,
    trees: &'a Trees,
    root: Option<&'a str>,
    /// The ids whose restrictions each path gets in this pass.
    carried: BTreeMap<String, BTreeSet<String>>,
}

impl Cover<'_> {
    /// Returns what to declare for `path`, and keeps only those predecessors. `own` is the id of
    /// the file that is written, if it exists.
    fn origins(
        &mut self,
        path: &str,
        own: Option<&str>,
        predecessors: &mut Vec<Departure>,
    ) -> Vec<Origin> {
        let restrictions = self.restrictions;
        let folders = std::iter::successors(Some(split(path).0), |at| Some(split(at).0));
        let folders: Vec<&str> = folders.take_while(|at| !at.is_empty()).collect();
        let above = folders.iter().filter_map(|at| self.trees.remote.get(*at).map(Remote::id));
        let place: Vec<&str> = above.chain(own).chain(self.root).collect();
        let is_carried = |id: &str| {
            folders.iter().any(|at| self.carried.get(*at).is_some_and(|ids| ids.contains(id)))
        };
        let lost = place.iter().filter(|id| restrictions.is_lost(id) && !is_carried(id));
        let mut taken: BTreeSet<String> = lost.map(|id| (*id).to_owned()).collect();
        let mut origins = Vec::from_iter((!taken.is_empty()).then(Origin::default));
        predecessors.retain(|departure| {
            let sources = departure.ids().filter(|id| restrictions.contains(id));
            let is_new = |id: &&str| !place.contains(id) && !is_carried(id) && !taken.contains(*id);
            let sources: Vec<String> = sources.filter(is_new).map(str::to_owned).collect();
            let Some(nearest) = sources.first() else { return false };
            let mut ids = vec![departure.base.id().to_owned(), nearest.clone()];
            ids.dedup();
            ids.retain(|_| !sources.iter().any(|id| restrictions.is_lost(id)));
            let version_id = match &departure.base {
                Base::File(file) => Some(file.version_id.clone()),
                Base::Folder { .. } => None,
            };
            let may_be_open = sources.iter().all(|id| restrictions.get(id) == Some(&Mark::Hidden));
            origins.push(Origin { ids, version_id, may_be_open, is_optional: false });
            taken.extend(sources);
            true
        });
        if !taken.is_empty() {
            self.carried.insert(path.to_owned(), taken);
        }
        origins
    }
}
