//! Makes the files that the user may not change read-only on the disk, and writable again.
//!
//! The server is asked about the synced folder and its restricted items. Only below a denial is it
//! asked about each file, because a grant further down may allow writing.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_client::{Call, CallError, Client};
use api_sync_core::{Base, Step, is_within};
use api_types::v1::ResourceType;
use api_types::v1::permissions::{Check, CheckBatch, CheckResults, PermissionName};

use crate::failure::{Cause, Failure};
use crate::folder::actions;
use crate::local::disk::FileStat;
use crate::reconcile::outcome::Outcome;
use crate::reconcile::pair::Pair;
use crate::state::view::View;
use crate::state::write_access::{PENDING_MAX, Recheck, WriteAccess};
use crate::state::{Edit, State};
use crate::transfer::engine::Engine;

/// The server's limit for one request.
const CHECKS_MAX: usize = 100;
/// A round leaves the rest to the next after this many items, or this many files to ask about.
const VISITED_MAX: usize = 50_000;
const ASKED_MAX: usize = 4_000;
/// Scans have seen every change that is this much older than the last one, in milliseconds.
const SCANNED_MS: i64 = 30 * 60_000;

/// What a running folder has done since its modes were last updated. Clones share it.
#[derive(Clone, Default)]
pub struct ReadOnlyFiles(Arc<Mutex<Arrivals>>);

#[derive(Default)]
struct Arrivals {
    /// `downloaded` lacks nothing. It does at the start, and after too many downloads.
    is_complete: bool,
    downloaded: BTreeSet<String>,
}

/// A file whose mode may be wrong.
struct Candidate {
    id: String,
    path: String,
    disk: PathBuf,
    seen: FileStat,
    is_read_only: bool,
}

impl ReadOnlyFiles {
    fn lock(&self) -> MutexGuard<'_, Arrivals> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn record_step(&self, step: &Step) {
        let mut arrivals = self.lock();
        match step {
            Step::Download { id, .. } if arrivals.downloaded.len() < PENDING_MAX => {
                arrivals.downloaded.insert(id.clone());
            }
            Step::Download { .. } => arrivals.is_complete = false,

            _ => {}
        }
    }

    /// Runs after a round. Modes are a convenience, so after an error the next round continues.
    pub(super) async fn update(
        &self,
        engine: &Engine,
        pair: &Pair,
        state: &State,
        outcome: &mut Outcome,
    ) {
        if outcome.is_cut_short() {
            return;
        }
        match Box::pin(self.try_update(engine, pair, state)).await {
            Ok(has_more) => outcome.is_unfinished |= has_more,
            Err(failure) => tracing::debug!(reason = failure.line(), "cannot update file modes"),
        }
    }

    async fn try_update(
        &self,
        engine: &Engine,
        pair: &Pair,
        state: &State,
    ) -> Result<bool, Failure> {
        let mut access = state.write_access()?.unwrap_or_default();
        let next = Arrivals { is_complete: true, ..Arrivals::default() };
        let arrivals = std::mem::replace(&mut *self.lock(), next);
        arrivals.downloaded.iter().for_each(|id| access.add(id, Recheck::Denied));

        if !arrivals.is_complete {
            access.denied.clone().iter().for_each(|id| access.add(id, Recheck::Writable));
        }
        // The feed has no row for a user who becomes an administrator.
        access.is_stale |= !arrivals.is_complete || pair.memory.unsure_since.is_some();
        store(state, &access)?;
        if std::mem::take(&mut access.is_stale) {
            let denied = denials(&engine.client, pair, state).await?;
            let former = std::mem::replace(&mut access.denied, denied.clone());
            denied.difference(&former).for_each(|id| access.add(id, Recheck::Writable));
            former.difference(&denied).for_each(|id| access.add(id, Recheck::Released));
            // No file becomes read-only before the reason to release it later is durable.
            state.write(&[Edit::WriteAccess(access.clone())])?;
        }
        if access.pending.is_empty() {
            return Ok(false);
        }
        for files in candidates(pair, state, &mut access)?.chunks(CHECKS_MAX) {
            if engine.world.is_stopping() {
                return Err(Cause::Interrupted.into());
            }
            let ids = Vec::from_iter(files.iter().map(|file| file.id.clone()));
            let denied = unwritable(&engine.client, &ids).await?;
            set_modes(state, files, &denied)?;
        }
        store(state, &access)?;
        Ok(!access.pending.is_empty())
    }
}

fn store(state: &State, access: &WriteAccess) -> Result<(), Failure> {
    if state.write_access()?.as_ref() != Some(access) {
        state.write_unsynced(&[Edit::WriteAccess(access.clone())])?;
    }
    Ok(())
}

/// Returns the value for [`WriteAccess::denied`].
async fn denials(client: &Client, pair: &Pair, state: &State) -> Result<BTreeSet<String>, Failure> {
    let share_id = &pair.device.share_id;
    let top = pair.file.as_ref().map(|file| &file.id).or(pair.folder_id.as_ref());
    let mut ids = vec![top.unwrap_or(share_id).clone()];
    for id in state.notes(0)?.marks.keys() {
        if state.view()?.nodes.get(id)?.is_some() {
            ids.push(id.clone());
        }
    }
    let mut denied = unwritable(client, &ids).await?;
    if denied.remove(share_id) {
        denied.insert(String::new());
    }
    Ok(denied)
}

async fn unwritable(client: &Client, ids: &[String]) -> Result<BTreeSet<String>, CallError> {
    let mut denied = BTreeSet::new();
    for ids in ids.chunks(CHECKS_MAX) {
        let batch = CheckBatch { checks: ids.iter().cloned().map(write_check).collect() };
        let call = Call::post(&["permissions", "check", "batch"]).unkeyed().briefly();
        let results = Box::pin(client.ask::<CheckResults>(call.json(&batch)?)).await?.results;
        denied.extend(results.into_iter().filter(|it| !it.allowed).map(|it| it.resource_id));
    }
    Ok(denied)
}

fn write_check(resource_id: String) -> Check {
    let resource_type = match resource_id.split_once('_') {
        Some(("shr", _)) => ResourceType::Share,
        Some(("fil", _)) => ResourceType::File,
        _ => ResourceType::Folder,
    };
    Check { resource_type, resource_id, permission: PermissionName::Write }
}

/// Takes one round's work from the pending items. A folder is replaced by its children.
fn candidates(
    pair: &Pair,
    state: &State,
    access: &mut WriteAccess,
) -> Result<Vec<Candidate>, Failure> {
    let (view, root) = (state.view()?, pair.folder_id.as_deref().unwrap_or_default());
    let (mut denied, mut found) = (BTreeSet::new(), Vec::new());
    for id in &access.denied {
        denied.extend(view.nodes.path(root, id)?);
    }
    for _ in 0..VISITED_MAX {
        // The ids of files sort before those of folders, which keeps the list short.
        let Some((id, recheck)) = access.pending.pop_first() else { break };
        if view.nodes.get(&id)?.is_none_or(|node| node.file.is_none()) {
            view.nodes.children(&id)?.iter().for_each(|(_, it)| access.add(it.id(), recheck));
            continue;
        }
        let Some(path) = view.nodes.path(root, &id)? else { continue };
        let is_denied = denied.contains("") || is_within(&denied, &path);
        if is_denied || recheck == Recheck::Released {
            let is_due = |file: &Candidate| match file.is_read_only {
                true => recheck > Recheck::Writable,
                false => is_denied,
            };
            found.extend(inspect(pair, &view, id, path)?.filter(is_due));
        }
        if found.len() >= ASKED_MAX {
            break;
        }
    }
    Ok(found)
}

/// Returns `None` for a file that is not here, or has to stay writable because of an unsent edit.
fn inspect(
    pair: &Pair,
    view: &View,
    id: String,
    path: String,
) -> Result<Option<Candidate>, Failure> {
    let mut disk = pair.root.join(&path);
    let stamp = match view.base(&path)? {
        Some(Base::File(base)) if base.id == id => Some(base.stamp),
        // An excluded file is only ever released.
        None if !view.excluded_subtree(&path)?.is_empty() => None,
        _ => return Ok(None),
    };
    if stamp.is_some() && !path.is_ascii() && pair.host.seen(&disk).is_none() {
        disk = actions::find(pair, &path).ok().flatten().map_or(disk, |found| found.0);
    }
    let (Some(seen), Ok(is_read_only)) =
        (pair.host.seen(&disk), pair.host.files().is_read_only(&disk))
    else {
        return Ok(None);
    };
    // With a coarse clock, the base of a new download has a time that the file cannot have.
    let is_synced = stamp == Some(seen.stamp) || view.own_write(&path)? == Some(seen.ctime_ms);
    Ok((is_read_only || is_synced).then_some(Candidate { id, path, disk, seen, is_read_only }))
}

/// A new mode sets the change time, for which the next scan would hash the file. That is skipped
/// unless it could hide an edit that no scan has seen.
fn set_modes(state: &State, files: &[Candidate], denied: &BTreeSet<String>) -> Result<(), Failure> {
    let (host, view, mut edits) = (&state.host, state.view()?, Vec::new());
    let scanned = state.seen()?.unwrap_or_default() - SCANNED_MS;
    for Candidate { id, path, disk, seen, is_read_only } in files {
        let now = host.seen(disk).filter(|now| *is_read_only || now == seen);
        let Some(now) = now.filter(|_| denied.contains(id) != *is_read_only) else { continue };
        if let Err(error) = host.files().set_read_only(disk, !is_read_only) {
            tracing::debug!(%error, path, "cannot change the mode of a file");
        } else if now.ctime_ms < scanned || view.own_write(path)? == Some(now.ctime_ms) {
            let own = |after: FileStat| Edit::Own { path: path.clone(), ctime_ms: after.ctime_ms };
            edits.extend(host.seen(disk).map(own));
        }
    }
    Ok(state.write_unsynced(&edits)?)
}
