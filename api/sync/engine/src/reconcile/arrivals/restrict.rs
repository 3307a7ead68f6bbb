//! Passes restrictions on to arrivals that are uploaded as new items.

use std::collections::{BTreeMap, BTreeSet};

use api_client::{CallError, Client};
use api_language::message;
use api_sync_core::{Base, Cause, Departure, Local, Remote, Trees, is_within};
use api_types::v1::folders::FolderQuery;
use node_base::limits::DEPTH_MAX;

use super::suspects::Findings;
use super::trace::{Link, Trace};
use super::verdict;
use crate::reconcile::history::History;
use crate::remote::restrictions;
use crate::state::ledger::Owner;
use crate::transfer::engine::Engine;

/// What the server says about another synced folder, whose own knowledge may be outdated.
struct SourceRestrictions {
    /// The share's restricted items, or `None` if the server is too old to list them.
    listed: Option<BTreeMap<String, String>>,
    /// The ids of the synced folder and of those above it, nearest first.
    above: Vec<String>,
}

impl SourceRestrictions {
    async fn fetch(client: &Client, owner: &Owner) -> Result<Self, CallError> {
        let listed = verdict(restrictions::list(client, &owner.share_id, None).await)?;
        let (mut above, mut next) = (Vec::new(), owner.folder_id.clone());
        while let Some(id) = next.filter(|_| above.len() <= DEPTH_MAX) {
            let folder = verdict(client.folder(&id, &FolderQuery::default()).await)?;
            next = folder.ok().and_then(|it| it.parent_id);
            above.push(id);
        }
        Ok(Self { listed: listed.unwrap_or(Some(BTreeMap::new())), above })
    }
}

/// Returns whether a file that both sides moved to `path` has changed on either since another
/// folder synced it. The local one may then become a conflict copy, which is a new item.
fn may_conflict(trees: &Trees, path: &str, trace: &Trace) -> bool {
    let (Base::File(was), Some(Local::File(now))) = (&trace.row.base, trees.local.get(path)) else {
        return false;
    };
    let is_current =
        matches!(trees.remote.get(path), Some(Remote::File(it)) if it.version_id == was.version_id);
    let is_unchanged = (was.stamp.size, was.stamp.modified) == (now.stamp.size, now.stamp.modified);
    !(is_current && is_unchanged) && trees.base.get(path).is_none_or(|it| it.id() != trace.id())
}

/// Returns the items of other folders that the uploads of a slice may come from.
fn origins<'f>(trees: &Trees, found: &'f Findings) -> Vec<(&'f str, &'f Trace)> {
    let base = trees.base.iter().take_while(|_| !found.traces.is_empty());
    // One that is missing may have left its folder before that arrived here.
    let present = base.filter(|(path, _)| trees.local.contains_key(*path));
    let synced = BTreeSet::from_iter(present.map(|it| it.1.id()));
    let is_origin = |(path, trace): &(&str, &Trace)| {
        // A copy of an item that is synced here comes from nowhere.
        let is_unrelated = trace.link == Link::Suspected
            || synced.contains(trace.id()) && trace.link > Link::Inode;
        !(trace.is_own || is_unrelated || is_within(&trees.waiting, path))
            && (trees.remote.get(*path).is_none_or(|it| it.id() != trace.id())
                || may_conflict(trees, path, trace))
    };
    let all = found.traces.iter().flat_map(|(path, all)| all.iter().map(move |it| (&**path, it)));
    all.filter(is_origin).collect()
}

/// Records each restricted origin as a departure, which the upload then declares.
pub(in crate::reconcile) async fn inherit(
    engine: &Engine,
    history: &mut History,
    trees: &Trees,
    found: &Findings,
) -> Result<(), CallError> {
    let (mut sources, mut asked, mut warned) = (BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
    for (path, trace) in origins(trees, found) {
        let Trace { owner, row, .. } = trace;
        let key = (&owner.share_id, &owner.folder_id);
        let source = match sources.remove(&key) {
            Some(source) => source,
            None => SourceRestrictions::fetch(&engine.client, owner).await?,
        };
        let ids: Vec<String> = trace.ids().map(str::to_owned).chain(source.above.clone()).collect();
        let marks = &mut history.restrictions;
        if source.listed.is_none() {
            let new = ids.iter().filter(|id| asked.insert((*id).clone()));
            let new =
                new.map(|id| (id.clone(), row.base.is_folder() || id != trace.id())).collect();
            marks.look_up(&engine.client, new).await?;
        }
        let is_listed = |id: &str| source.listed.as_ref().is_some_and(|it| it.contains_key(id));
        for id in ids.iter().filter(|id| is_listed(id) || owner.restricted.contains(*id)) {
            marks.assume(id);
        }
        sources.insert(key, source);
        if !ids.iter().any(|id| marks.contains(id)) {
            continue;
        }
        let (base, folders) = (row.base.clone(), ids.into_iter().skip(1).rev().collect());
        let departure = Departure { cause: Cause::Missing, path: row.path.clone(), base, folders };
        history.add(departure.held_by(&trees.local[path]), Vec::new());
        if !is_within(&warned, path) {
            warned.insert(path.to_owned());
            let warning = message!(
                "{path} gets the restrictions of {origin} in {place}, which it seems to come \
                 from. Review them in the web app",
                path,
                origin = row.path,
                place = owner.root.display()
            );
            engine.warn(warning.in_terminal(format!(
                "{path} gets the restrictions of {} in {}, which it seems to come from. Review \
                 them with `scaidrive acl`",
                row.path,
                owner.root.display()
            )));
        }
    }
    Ok(())
}
