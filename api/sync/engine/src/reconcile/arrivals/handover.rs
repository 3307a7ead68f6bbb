//! Passes base entries from one synced folder to another, once the server has moved their items.
//!
//! Both sides do this before they scan, and regardless of what is on the disk. So the planner
//! handles whatever the user did before or after the drag.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use api_client::CallError;
use api_language::message;
use api_sync_core::{Base, BaseFile, RemoteFile, join, split};
use futures_util::future::try_join_all;

use super::relocate::{Claim, Claims, Release, verdict};
use super::trace::{Evidence, Traces};
use super::{Arrivals, IN_FLIGHT};
use crate::failure::Failure;
use crate::local::disk::Kind;
use crate::reconcile::folders::chain;
use crate::reconcile::history::History;
use crate::remote::confirmations::version_chunks;
use crate::state::ledger::{Key, Ledger, Row, upload_tag};
use crate::state::{Chunk, Edit, State, StateError};
use crate::transfer::engine::Engine;

/// The coarsest clock of a file system, in milliseconds.
const TICK_MAX_MS: i64 = 2_000;
/// How long a source polls for the upload after a refused move. Later, any round notices it.
const UPLOAD_WAIT_MS: i64 = 30_000;

/// A ledger's rows by id, each with its position in the ledger, oldest first.
type RowsById = BTreeMap<String, Vec<(usize, Row)>>;

/// What the destination takes over.
#[derive(Default)]
struct Adoption {
    /// The ids of the claims that this completes.
    claims: Vec<String>,
    /// The new base entries by path, each with the server's file.
    entries: BTreeMap<String, (Base, Option<RemoteFile>)>,
    /// The uploads that the sources began, by the id of the file.
    uploads: BTreeMap<String, Vec<BaseFile>>,
    /// For each folder from elsewhere, the paths in it that its source did not sync.
    unseen: BTreeMap<String, BTreeSet<String>>,
}

impl Arrivals<'_> {
    /// Call it between a pull and a scan.
    pub(in crate::reconcile) async fn hand_over(
        &mut self,
        history: &mut History,
    ) -> Result<(), Failure> {
        self.publish(history).await?;
        self.release(history)?;
        self.adopt().await
    }

    /// Forgets what other folders have taken. Whatever is still here of it becomes an arrival.
    fn release(&mut self, history: &mut History) -> Result<(), StateError> {
        let (state, mut taken) = (self.state, Vec::new());
        let view = state.view()?;
        self.in_transit.clear();
        self.is_waiting = false;
        for ledger in state.ledger().others()? {
            let claims = Claims::load(&ledger)?;
            self.note_transit(&ledger, &claims)?;
            for (id, claim) in claims.items {
                if claim.from_share == self.pair.device.share_id
                    && !(claim.is_adopted && self.claims.has_released(&id, &claim))
                    && view.nodes.get(&id)?.is_none()
                {
                    taken.push((id, claim));
                }
            }
        }
        let paths = base_paths(state, taken.iter().map(|it| it.0.as_str()))?;
        let (mut edits, mut base, mut has_changed) = (Vec::new(), BTreeMap::new(), false);
        for (id, claim) in taken {
            history.restrictions.forget_hidden(&id);
            // With another inode it is a download, which the planner removes, or an older folder
            // that a pass took for this one because of its children.
            let is_mistaken = |it: &Base| {
                it.is_folder()
                    && (1..claim.since - TICK_MAX_MS).contains(&(it.inode().born / 1_000_000))
            };
            let entry =
                paths.get(&id).filter(|it| it.1.inode() == claim.inode || is_mistaken(&it.1));
            if let Some((path, entry)) = entry {
                if entry.inode() != claim.inode {
                    let base = Base::Folder { id: id.clone(), inode: claim.inode };
                    edits.push(Edit::Base { path: path.clone(), base, chunks: None });
                }
                for at in chain(path) {
                    base.extend(view.base(at)?.map(|it| (at.to_owned(), it)));
                }
                view.find_base(path, |at, entry| {
                    base.insert(at.to_owned(), entry.clone());
                    false
                })?;
                edits.push(Edit::Forget { path: path.clone() });
            }
            has_changed |= !self.claims.has_released(&id, &claim);
            self.claims.released.insert(id, Release { since: claim.since, share: claim.to_share });
        }
        history.hand_over(&base);
        if has_changed || !edits.is_empty() {
            state.write(&[edits, history.take_edits()].concat())?;
            self.claims.store(state.ledger())?;
        }
        Ok(())
    }

    /// Notes what must be neither downloaded nor deleted while another folder works on it.
    fn note_transit(&mut self, other: &Ledger, claims: &Claims) -> Result<(), StateError> {
        let (view, now) = (self.state.view()?, self.engine.world.wall().millis());
        for id in claims.temporary_restores().filter(|_| other.is_syncing()) {
            if let Some(path) = view.nodes.path(self.pair.root_id(), id)?
                && view.base(&path)?.is_none()
            {
                self.in_transit.insert(path);
                self.is_waiting = true;
            }
        }
        for (id, refused) in &claims.refused {
            if let Some(path) = view.nodes.path(self.pair.root_id(), id)?
                && other
                    .host
                    .files()
                    .stat(Path::new(&refused.disk))
                    .is_ok_and(|it| it.inode == refused.inode)
            {
                self.in_transit.insert(path);
                self.is_waiting |= now - refused.since < UPLOAD_WAIT_MS && other.is_syncing();
            }
        }
        Ok(())
    }

    /// Takes over the entries at and below paths whose items are in the server's trash, so that the
    /// planner sees the deletions. Returns whether there are any.
    pub(super) fn adopt_deleted(
        &mut self,
        traces: &Traces,
        tops: &BTreeSet<String>,
    ) -> Result<bool, StateError> {
        let mut edits = Vec::new();
        for (path, all) in traces {
            let Some(trace) = all.iter().find(|it| it.evidence == Evidence::Moved) else {
                continue;
            };
            let folder = self.deleted.get(split(path).0).map(String::as_str);
            let is_below = folder.is_some() && folder == trace.ids().nth(1);
            if (is_below || tops.contains(path)) && !self.deleted.contains_key(path) {
                self.deleted.insert(path.clone(), trace.id().to_owned());
                edits.push(Edit::Base {
                    path: path.clone(),
                    base: trace.row.base.clone(),
                    chunks: None,
                });
            }
        }
        self.state.write(&edits)?;
        Ok(!edits.is_empty())
    }

    /// Takes over the base entries of the claimed items that are in the server's tree.
    async fn adopt(&mut self) -> Result<(), Failure> {
        let open = self.claims.items.iter().filter(|it| !it.1.is_adopted);
        let open = BTreeMap::from_iter(open.map(|(id, claim)| (id.clone(), claim.clone())));
        if open.is_empty() {
            return Ok(());
        }
        let (engine, state) = (self.engine, Arc::clone(self.state));
        let (root, root_id) = (self.pair.root.clone(), self.pair.root_id().to_owned());
        let find = move || Adoption::find(&state, &root, &root_id, &open);
        let mut adoption = engine.world.blocking(find).await?;
        adoption.confirm_uploads(engine).await?;
        let Adoption { claims, entries, unseen, .. } = adoption;
        for (top, paths) in unseen {
            let Some(first) = paths.first() else { continue };
            engine.warn(message!(
                "{top} was moved with items that this device did not sync, such as {first} \
                 ({count} in all). If they should not be here, move them back",
                top,
                first,
                count = paths.len()
            ));
        }
        let mut edits = Vec::new();
        for batch in Vec::from_iter(entries).chunks(IN_FLIGHT) {
            let chunks = batch.iter().map(|(_, it)| base_chunks(engine, &it.0, it.1.as_ref()));
            for ((path, (base, _)), chunks) in batch.iter().zip(try_join_all(chunks).await?) {
                // The local file may be the only copy of a version that the server lacks.
                if base.is_folder() || chunks.is_some() {
                    edits.push(Edit::Base { path: path.clone(), base: base.clone(), chunks });
                }
            }
        }
        self.state.write(&edits)?;
        for id in &claims {
            self.claims.restored.remove(id);
            self.claims.items.entry(id.clone()).and_modify(|claim| claim.is_adopted = true);
        }
        if !claims.is_empty() {
            self.claims.store(self.state.ledger())?;
        }
        Ok(())
    }
}

impl Adoption {
    /// Advances the entries whose current version is an upload that the source did not record.
    async fn confirm_uploads(&mut self, engine: &Engine) -> Result<(), CallError> {
        for entry in self.entries.values_mut() {
            let (Base::File(base), Some(remote)) = entry else { continue };
            let uploads =
                self.uploads.get(&base.id).filter(|_| base.version_id != remote.version_id);
            let Some(uploads) = uploads else { continue };
            let Some(chunks) = version_chunks(&engine.client, &base.id, &remote.version_id).await?
            else {
                continue;
            };
            let tag = upload_tag(&base.version_id, &chunks);
            if let Some(sent) = uploads.iter().rfind(|it| it.version_id == tag) {
                base.version_id.clone_from(&remote.version_id);
                (base.stamp, base.executable) = (sent.stamp, sent.executable);
                // It may have been written again without a new time.
                base.stamp.modified = base.stamp.modified.wrapping_add(1);
            }
        }
        Ok(())
    }

    fn find(
        state: &State,
        root: &Path,
        root_id: &str,
        claims: &BTreeMap<String, Claim>,
    ) -> Result<Self, StateError> {
        let (view, mut adoption) = (state.view()?, Self::default());
        let mut by_source = BTreeMap::<_, Vec<_>>::new();
        for (id, claim) in claims {
            let Some(node) = view.nodes.get(id)? else { continue };
            let (mut ids, mut open) = (Vec::new(), vec![id.clone()]);
            while let Some(id) = open.pop() {
                let children = view.nodes.children(&id)?.into_iter().map(|it| it.1.id().to_owned());
                // Excluding the top ends a cycle in the server's rows.
                open.extend(children.filter(|child| child != ids.first().unwrap_or(&id)));
                ids.push(id);
            }
            let parent = node.parent.unwrap_or_default();
            by_source.entry(&claim.source).or_default().push((ids, parent, node.name));
        }
        for (source, tops) in by_source {
            let ids = || tops.iter().flat_map(|it| &it.0).map(String::as_str);
            let synced = base_paths(state, ids().chain(tops.iter().map(|it| it.1.as_str())))?;
            let keys = Vec::from_iter(ids().flat_map(|id| [Key::Id(id), Key::Name(id)]));
            let mut rows = RowsById::new();
            for (at, row) in state.ledger().sibling(source).search(&keys)?.into_iter().enumerate() {
                match row.base {
                    Base::File(sent) if sent.id.is_empty() => {
                        adoption.uploads.entry(row.path).or_default().push(sent);
                    }
                    _ => rows.entry(row.base.id().to_owned()).or_default().push((at, row)),
                }
            }
            for (ids, parent, name) in &tops {
                let folder = synced.get(parent).map(|it| it.0.as_str());
                let Some(folder) = folder.or((parent == root_id).then_some("")) else { continue };
                let top = join(folder, name);
                if view.base(&top)?.is_some_and(|it| it.id() != ids[0]) {
                    continue;
                }
                adoption.claims.push(ids[0].clone());
                let known = subtree(&rows, ids, &claims[&ids[0]]);
                let seen = BTreeSet::from_iter(known.values().map(|row| row.base.id()));
                if *source != state.ledger().name() {
                    for id in ids.iter().filter(|id| !seen.contains(id.as_str())) {
                        adoption
                            .unseen
                            .entry(top.clone())
                            .or_default()
                            .extend(view.nodes.path(root_id, id)?);
                    }
                }
                for (below, row) in known {
                    let (path, id) = (format!("{top}{below}"), row.base.id());
                    let has_folder = path == top || adoption.entries.contains_key(split(&path).0);
                    if !has_folder || synced.contains_key(id) {
                        continue;
                    }
                    let base = checked_base(state, &root.join(&path), row, &rows[id]);
                    adoption
                        .entries
                        .insert(path, (base, view.nodes.get(id)?.and_then(|it| it.file)));
                }
            }
        }
        Ok(adoption)
    }
}

/// Returns those of `ids` that the source's base had at and below the first one when it last had
/// the claimed inode, by the rest of their paths.
fn subtree<'r>(rows: &'r RowsById, ids: &[String], claim: &Claim) -> BTreeMap<&'r str, &'r Row> {
    let versions = |id: &String| rows.get(id).into_iter().flatten();
    let Some((at, top)) = versions(&ids[0]).rfind(|it| it.1.base.inode() == claim.inode) else {
        return BTreeMap::new();
    };
    let end = versions(&ids[0]).map(|it| it.0).find(|next| next > at).unwrap_or(usize::MAX);
    let entry = |id| {
        let (_, row) = versions(id).rfind(|it| it.0 < end)?;
        // What left the base earlier may have been excluded, and must not look deleted.
        let is_current = !row.is_removed || top.is_removed && row.written_at >= top.written_at;
        let below = row.path.strip_prefix(&top.path)?;
        (is_current && below.starts_with('/')).then_some((below, row))
    };
    ids[1..].iter().filter_map(entry).chain([("", top)]).collect()
}

/// As in a scan, a file that may have changed since it was synced has its content compared.
fn checked_base(state: &State, disk: &Path, row: &Row, history: &[(usize, Row)]) -> Base {
    let first = history.iter().find(|(_, it)| !it.is_removed && it.base == row.base);
    let (mut base, synced_at) = (row.base.clone(), first.map_or(0, |it| it.1.written_at));
    if let Base::File(file) = &mut base {
        let is_untouched = matches!(state.host.look(disk), Ok(Some(Kind::File { seen, .. }))
            if seen.stamp == file.stamp && seen.noted < synced_at - TICK_MAX_MS);
        file.stamp.modified = file.stamp.modified.wrapping_add((!is_untouched).into());
    }
    base
}

/// Returns the paths and entries of those ids that are in the base.
fn base_paths<'i>(
    state: &State,
    ids: impl Iterator<Item = &'i str>,
) -> Result<BTreeMap<String, (String, Base)>, StateError> {
    let keys = Vec::from_iter(ids.filter(|id| !id.is_empty()).map(Key::Id));
    let (view, mut found) = (state.view()?, BTreeMap::new());
    for row in state.ledger().search(&keys)? {
        if let Some(base) = view.base(&row.path)?.filter(|it| it.id() == row.base.id()) {
            found.insert(base.id().to_owned(), (row.path, base));
        }
    }
    Ok(found)
}

/// Returns the chunks of a file's base version, if the server has that version.
async fn base_chunks(
    engine: &Engine,
    base: &Base,
    remote: Option<&RemoteFile>,
) -> Result<Option<Vec<Chunk>>, CallError> {
    let (Base::File(base), Some(remote)) = (base, remote) else { return Ok(None) };
    let (number, size, checksum) = if base.version_id == remote.version_id {
        (None, remote.size, remote.checksum)
    } else {
        let versions = verdict(engine.client.versions(&base.id).await)?.unwrap_or_default();
        let Some(old) = versions.iter().find(|it| it.id == base.version_id) else {
            return Ok(None);
        };
        (Some(old.version_number), old.size, old.checksum_sha256.map(|hash| hash.0))
    };
    Ok(verdict(engine.pieces(&base.id, number, size, checksum).await)?.ok())
}
