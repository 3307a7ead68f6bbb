//! Follows the changes of the ignore files.
//!
//! The user's own change applies as written. What a colleague's change would upload is kept local.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_client::CallError;
use api_language::message;
use api_sync_core::{Base, Remote, RemoteFile, chain, is_edited, join, split};
use api_types::v1::Item;
use api_types::v1::folders::FolderQuery;
use futures_util::{StreamExt, stream};
use node_base::{Duration, NamePolicy};
use node_world::Instant;

use crate::failure::{Cause, Exit, Failure, is_outage};
use crate::host::Host;
use crate::local::disk::Kind;
use crate::local::filter::{IGNORE_FILE, Selection, decode_patterns, folder_path, normalised};
use crate::local::ignore_files::{self, IgnoreFiles, RemoteIgnoreFile};
use crate::local::scan;
use crate::reconcile::observe::round::Round;
use crate::reconcile::pair::Pair;
use crate::state::records::Filters;
use crate::state::view::{Reader, View};
use crate::state::{Edit, State, StateError};
use crate::transfer::engine::Engine;

/// How long a file that ignores less must stay the same. An editor empties it before it writes.
const SETTLE_TIME: Duration = Duration::from_millis(500);
const SETTLE_ATTEMPTS: usize = 4;
const LOOKUPS_IN_FLIGHT: usize = 8;
/// How long the slices of one pass share a reading of the ignore files above the folder.
const ABOVE_AGE_MAX: Duration = Duration::from_secs(10);

/// The text of the root's ignore file, and the other ones.
type Texts = (Option<String>, IgnoreFiles);

/// Reads the known ignore files from the disk again.
fn read(pair: &Pair, stored: &Filters) -> Result<Texts, Failure> {
    let known = IgnoreFiles::clone(&stored.other_ignore_files);
    let on_disk = IgnoreFiles::read(&pair.host, &pair.root, known.within.keys().cloned())?;
    let others = IgnoreFiles { within: on_disk.within, above: on_disk.above, ..known };
    Ok((ignore_files::read_in(&pair.host, &pair.root)?, others))
}

fn is_stored((text, others): &Texts, stored: &Filters) -> bool {
    text.as_deref().unwrap_or_default() == stored.ignore_file.as_deref().unwrap_or_default()
        && *others == *stored.other_ignore_files
}

fn may_ignore_less((text, others): &Texts, old: (&Option<String>, &IgnoreFiles)) -> bool {
    let [was, now] = [old.0, text].map(|it| it.as_deref().unwrap_or_default());
    let lines = BTreeSet::from_iter(now.lines());
    was != now && (now.contains('!') || was.lines().any(|line| !lines.contains(line)))
        || !others.includes(old.1)
}

/// Puts the ignore files on the disk into effect. Returns the text of the root's.
pub(crate) async fn refresh(
    engine: &Engine,
    pair: &Pair,
    state: &Arc<State>,
) -> Result<Option<String>, Failure> {
    let stored = state.filters()?;
    let (mut texts, mut is_settled) = (read(pair, &stored)?, false);
    for _ in 0..SETTLE_ATTEMPTS {
        if is_settled || !may_ignore_less(&texts, (&stored.ignore_file, &stored.other_ignore_files))
        {
            break;
        }
        engine.world.sleep(SETTLE_TIME).await;
        let earlier = std::mem::replace(&mut texts, read(pair, &stored)?);
        is_settled = earlier == texts;
    }
    let text = texts.0.clone();
    adopt(engine, pair, state, texts, is_settled).await?;
    Ok(text)
}

/// Returns whether the ignore file in a folder differs from the last sync only on this side.
fn is_own_change(pair: &Pair, view: &View, folder: &str) -> Result<bool, StateError> {
    let mut disk = pair.root.join(folder).join(IGNORE_FILE);
    if matches!(pair.host.lookup(&disk), Ok(Some(Kind::Other))) {
        disk = pair.host.absolute(&disk).unwrap_or(disk);
    }
    let Ok(path) = disk.strip_prefix(&pair.root) else { return Ok(true) };
    let (path, now) = (folder_path(&path.to_string_lossy()), pair.host.seen(&disk));
    Ok(match (view.base(&path)?, view.nodes.find(pair.root_id(), &path)?) {
        (Some(Base::File(was)), Some(Remote::File(file))) if was.version_id == file.version_id => {
            now.is_none_or(|it| is_edited(was.stamp, it.stamp))
        }
        (None, None) => now.is_some(),
        (_, _) => false,
    })
}

/// Returns the stored ignore files with the user's own changes.
fn with_own_changes(
    pair: &Pair,
    view: &View,
    stored: &Filters,
    new: &Texts,
) -> Result<Texts, StateError> {
    let mut others = IgnoreFiles::clone(&stored.other_ignore_files);
    others.above.clone_from(&new.1.above);
    for folder in stored.other_ignore_files.within.keys() {
        if is_own_change(pair, view, folder)? {
            others.within.remove(folder);
            others.within.extend(new.1.within.get(folder).map(|it| (folder.clone(), it.clone())));
        }
    }
    let text = if is_own_change(pair, view, "")? { &new.0 } else { &stored.ignore_file };
    Ok((text.clone(), others))
}

/// Records the ignore files as in effect. Only a change that `is_settled` can be the user's own.
async fn adopt(
    engine: &Engine,
    pair: &Pair,
    state: &Arc<State>,
    new: Texts,
    is_settled: bool,
) -> Result<(), Failure> {
    let (stored, view) = (state.filters()?, state.view()?);
    if is_stored(&new, &stored) {
        return Ok(());
    }
    let old = match is_settled {
        true => with_own_changes(pair, &view, &stored, &new)?,
        false => (stored.ignore_file.clone(), IgnoreFiles::clone(&stored.other_ignore_files)),
    };
    let (is_first_sync, mut exposed) =
        (stored.ignore_file.is_none() && view.has_no_base()?, Vec::new());
    drop(view);
    if !is_first_sync && may_ignore_less(&new, (&old.0, &old.1)) {
        let device = Selection::new(&stored.exclude, &[])
            .map_err(Cause::InvalidExclude)?
            .skipping_leftovers(!stored.no_default_excludes);
        let [before, after] = [&old, &new].map(|(text, others)| {
            let mut selection = device.clone();
            selection.ignore(text.as_deref().unwrap_or_default());
            selection.ignore_others(others);
            selection
        });
        let (host, root, state) = (pair.host.clone(), pair.root.clone(), Arc::clone(state));
        let search = Box::new(Search { host, root, policy: pair.policy, before, after });
        exposed = engine.world.blocking(move || search.find_exposed(&state)).await?;
    }
    let (mut filters, nodes) = (state.filters()?, state.view()?.nodes);
    for path in exposed {
        // What is left of a folder that a colleague has deleted needs no decision.
        let folder = split(&path).0;
        let is_left_over = !folder.is_empty() && nodes.find(pair.root_id(), folder)?.is_none();
        filters.kept.entry(normalised(&path).into_owned()).or_insert(is_left_over);
    }
    filters.ignore_file = Some(new.0.unwrap_or_default());
    *filters.other_ignore_files = new.1;
    Ok(state.write(&[Edit::Filters(filters)])?)
}

/// Looks for ignore files above the local items of a slice, before any step is planned for them.
/// Returns whether the trees are outdated.
pub(crate) async fn discover(
    engine: &Engine,
    pair: &Pair,
    state: &Arc<State>,
    round: &Round,
    read_above_at: &mut Option<Instant>,
) -> Result<bool, Failure> {
    let (stored, trees) = (state.filters()?, &round.trees);
    let has_new_items = trees.local.keys().any(|it| !trees.base.contains_key(it));
    // A checkout may have changed them together with the items that the scan has found.
    if has_new_items && !is_stored(&read(pair, &stored)?, &stored) {
        return Ok(true);
    }
    let mut others = IgnoreFiles::clone(&stored.other_ignore_files);
    let parents: BTreeSet<&str> = trees.local.keys().map(|path| split(path).0).collect();
    let mut folders = BTreeSet::new();
    for folder in parents.into_iter().flat_map(chain) {
        folders.insert(round.scan.on_disk(folder).to_string_lossy().into_owned());
    }
    if !folders.is_empty() {
        let (host, root) = (pair.host.clone(), pair.root.clone());
        let read = move || others.add(&host, &root, folders).map(|()| others);
        others = engine.world.blocking(read).await?;
    }
    if let Some(id) = &pair.folder_id
        && (others.unread.is_some() || has_new_items)
        && read_above_at.is_none_or(|at| engine.world.now().since(at) > ABOVE_AGE_MAX)
    {
        *read_above_at = Some(engine.world.now());
        fetch_above(engine, id, &mut others).await?;
    }
    let mut known = std::mem::take(&mut others.unsynced);
    for (folder, file) in find_unsynced(pair, state, round, &known)? {
        let mut latest = known.remove(&folder);
        if latest.as_ref().is_none_or(|it| it.version_id != file.version_id) {
            let path = join(&folder, IGNORE_FILE);
            if let Some(text) = Box::pin(fetch_or_warn(engine, &file.id, &path)).await? {
                latest = Some(RemoteIgnoreFile { version_id: file.version_id, text });
            }
        }
        others.unsynced.extend(latest.map(|it| (folder, it)));
    }
    if others == *stored.other_ignore_files {
        return Ok(false);
    }
    adopt(engine, pair, state, (stored.ignore_file, others), false).await?;
    Ok(true)
}

/// Returns by folder the server's ignore files that the filters leave out: the known ones, and
/// those above the local items of a slice.
fn find_unsynced(
    pair: &Pair,
    state: &State,
    round: &Round,
    known: &BTreeMap<String, RemoteIgnoreFile>,
) -> Result<Vec<(String, RemoteFile)>, Failure> {
    let parents = BTreeSet::from_iter(round.trees.local.keys().map(|path| split(path).0));
    let mut folders = BTreeSet::from_iter(parents.into_iter().flat_map(chain).chain([""]));
    folders.extend(known.keys().map(String::as_str));
    let mut found = Vec::new();
    for folder in folders {
        let path = join(folder, IGNORE_FILE);
        if pair.file.is_some() || round.selection.takes(&path, false) {
            continue;
        }
        if let Some(Remote::File(file)) = state.view()?.nodes.find(pair.root_id(), &path)? {
            found.push((folder.to_owned(), file));
        }
    }
    Ok(found)
}

/// See [`api_sync_core::Facts::unread_ignore_files`].
pub(crate) fn unread(
    pair: &Pair,
    state: &Reader<'_>,
    folders: &BTreeSet<&str>,
    adopted: &BTreeSet<&str>,
) -> Result<BTreeMap<String, String>, StateError> {
    let (view, others) = (&state.view, *state.filters()?.other_ignore_files);
    let mut unread = BTreeMap::from_iter(others.unread.map(|path| (String::new(), path)));
    for &folder in folders {
        let path = join(folder, IGNORE_FILE);
        let Some(Remote::File(file)) = view.nodes.find(pair.root_id(), &path)? else { continue };
        let version = &file.version_id;
        let is_here = adopted.contains(path.as_str())
            || others.unsynced.get(folder).is_some_and(|it| it.version_id == *version)
            || matches!(view.base(&path)?, Some(Base::File(it)) if it.version_id == *version);
        unread.extend((!is_here).then(|| (folder.to_owned(), path)));
    }
    Ok(unread)
}

/// Reports that `item` waits for the ignore file at `path`.
pub(crate) fn waiting_failure(item: &str, path: &str) -> Failure {
    let reason = message!(
        "it waits for the download of {path}. If that keeps failing, replace or delete that file \
         in the web app",
        path
    );
    Failure::new(Exit::Failed, reason.with_subject(item)).with_subject(item)
}

/// Downloads the ignore files above a folder of a share, as far as the user can see them.
/// One that cannot be downloaded is reported, and its known text stays in effect.
pub(crate) async fn fetch_above(
    engine: &Engine,
    id: &str,
    files: &mut IgnoreFiles,
) -> Result<(), Failure> {
    let (client, mut known) = (&engine.client, std::mem::take(&mut files.on_server));
    files.unread = None;
    let Some(folder) = if_visible(client.folder(id, &FolderQuery::default()).await)? else {
        return Ok(());
    };
    let look_up = |(end, _): (usize, &str)| {
        let (path, share_id) = (format!("{}/{IGNORE_FILE}", &folder.path[..end]), &folder.share_id);
        async move { (client.lookup(share_id, &path).await, end, path) }
    };
    let lookups = Vec::from_iter(folder.path.match_indices('/').map(look_up));
    let lookups: Vec<_> = stream::iter(lookups).buffered(LOOKUPS_IN_FLIGHT).collect().await;
    for (found, end, path) in lookups {
        let Some(Item::File(file)) = if_visible(found)?.flatten() else { continue };
        let below = &folder.path[end + 1..];
        if let Some(text) = fetch_or_warn(engine, &file.id, &path).await? {
            files.on_server.insert(below.to_owned(), text);
        } else {
            files.on_server.extend(known.remove_entry(below));
            files.unread = Some(path);
        }
    }
    Ok(())
}

/// Downloads an ignore file. Fails only if other requests would fail too.
pub(crate) async fn fetch_or_warn(
    engine: &Engine,
    id: &str,
    path: &str,
) -> Result<Option<String>, Failure> {
    let failure = match fetch_text(engine, id).await {
        Ok(Some(text)) => return Ok(Some(text)),
        Ok(None) => ignore_files::too_large(Path::new(path)),
        Err(error) if is_outage(&error) || error.status() == Some(401) => return Err(error.into()),
        Err(error) => Failure::from(error).with_subject(path),
    };
    engine.warn(failure.full_message());
    Ok(None)
}

/// Returns `None` if the ignore file is too large.
async fn fetch_text(engine: &Engine, id: &str) -> Result<Option<String>, CallError> {
    let (mut download, mut bytes) = (engine.client.content(id, None).await?, Vec::new());
    while let Some(part) = download.next().await? {
        bytes.extend_from_slice(&part);
        if bytes.len() > ignore_files::BYTES_MAX {
            return Ok(None);
        }
    }
    Ok(Some(decode_patterns(&bytes)))
}

/// The path of a shared folder may have placeholders for hidden names, which make it invalid.
fn if_visible<T>(result: Result<T, CallError>) -> Result<Option<T>, Failure> {
    match result {
        Err(error) if matches!(error.status(), Some(400 | 403 | 404 | 422)) => Ok(None),
        other => Ok(Some(other?)),
    }
}

struct Search {
    host: Host,
    root: PathBuf,
    policy: NamePolicy,
    before: Selection,
    after: Selection,
}

impl Search {
    /// Returns the topmost local items that only `after` takes, and that are new or edited.
    fn find_exposed(&self, state: &State) -> Result<Vec<String>, Failure> {
        let (view, mut exposed) = (state.view()?, Vec::new());
        let mut open = vec![(self.root.clone(), String::new(), true)];
        while let Some((folder, parent, was_parent_taken)) = open.pop() {
            let entries = match self.host.list(&folder) {
                Ok(entries) => entries,
                Err(error) if parent.is_empty() => {
                    return Err(Failure::file("listing", &folder, &error));
                }
                Err(error) => {
                    // An unreadable folder may hold such items.
                    exposed.extend((error.kind() != ErrorKind::NotFound).then_some(parent));
                    continue;
                }
            };
            for entry in entries {
                let path = scan::path_of(&parent, &scan::normalize_name(&entry.shown, self.policy));
                let is_folder = matches!(entry.kind, Ok(Kind::Folder { .. }));
                let is_own = entry.shown.starts_with(".scaidrive");
                if is_own || entry.name.is_none() || !self.after.takes(&path, is_folder) {
                    continue;
                }
                let was_taken = was_parent_taken && self.before.takes(&path, is_folder);
                let is_unsent = |was: Base| match (was, &entry.kind) {
                    (Base::File(was), Ok(Kind::File { seen, .. })) => {
                        is_edited(was.stamp, seen.stamp)
                    }
                    (was, _) => !(is_folder && was.is_folder()),
                };
                if !was_taken
                    && view.excluded(&path)?.is_none_or(is_unsent)
                    && view.base(&path)?.is_none()
                {
                    exposed.push(path);
                } else if is_folder {
                    open.push((folder.join(&entry.shown), path, was_taken));
                }
            }
        }
        exposed.sort();
        Ok(exposed)
    }
}
