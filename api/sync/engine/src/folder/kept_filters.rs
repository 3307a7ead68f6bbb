//! Keeps a folder's filters when its state is deleted, and gives them to its next state. The files
//! that they left out stay on the disk, and a merge would upload them.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use api_language::{Message, message};
use node_base::{NamePolicy, sha256};
use serde::{Deserialize, Serialize};

use crate::failure::{Cause, Failure};
use crate::folder::check;
use crate::folder::registry::{Record, Registry};
use crate::folder::target::Target;
use crate::host::Host;
use crate::local::disk::Kind;
use crate::local::filter::{IGNORE_FILE, Selection, folder_path, normalised};
use crate::local::filter_backup::{FilterBackup, FilterLists, PLACEHOLDER};
use crate::local::scan;
use crate::reconcile::filters::unchecked::pattern_for;
use crate::state::records::{Filters, SelectedFolder};
use crate::state::{Edit, State, status};

const FILE_MAX: usize = 64 << 20;

#[derive(Serialize, Deserialize)]
struct KeptFilters {
    record: Record,
    filters: Filters,
}

fn home(host: &Host) -> Result<PathBuf, Failure> {
    Ok(host.state_folder()?.join("filters"))
}

fn file_of(host: &Host, record: &Record) -> Result<PathBuf, Failure> {
    let key = format!("{:?}", (&record.id, &record.identity));
    Ok(home(host)?.join(format!("{}.json", sha256(key.as_bytes()))))
}

/// Undoes [`keep`] for a folder in which no file is left, or whose state stays.
pub(super) fn discard(host: &Host, record: &Record) {
    if let Ok(file) = file_of(host, record) {
        drop(host.remove_private(&file));
    }
}

/// Call this before the state of `record` is deleted.
pub(super) fn keep(host: &Host, record: &Record, filters: Filters) -> Result<(), Failure> {
    let has_lists = filters.exclude.len() + filters.select.len() + filters.kept.len() > 0;
    if !has_lists && filters.ignore_file.is_none() {
        return Ok(());
    }
    let (home, file) = (home(host)?, file_of(host, record)?);
    let json = serde_json::to_vec(&KeptFilters { record: record.clone(), filters });
    host.make_folders(&home)
        .and_then(|()| host.write_private(&file, &json?))
        .and_then(|()| host.sync_folder(&home))
        .map_err(|error| Failure::file("writing", &file, &error))
}

/// Returns the filters of the last round, which the folder's summary repeats.
pub(super) fn read_summary(registry: &Registry, id: &str) -> Filters {
    let last = status::read(&registry.host, &registry.file(id, "json")).unwrap_or_default();
    let kept = last.kept.iter().map(|path| pattern_for(path));
    let exclude = last.exclude.into_iter().chain(kept).collect();
    from_lists(FilterLists { exclude, select: last.select })
}

fn from_lists(lists: FilterLists) -> Filters {
    let selected = |path: String| SelectedFolder { given: path.clone(), path, id: None };
    let select = lists.select.into_iter().map(selected).collect();
    Filters { exclude: lists.exclude, select, ..Filters::default() }
}

/// Gives a state that has not synced yet the filters that its folder last had.
pub(super) fn recover(
    registry: &Registry,
    id: &str,
    root: &Path,
    remote: (&str, &str),
    policy: NamePolicy,
    state: &State,
) -> Result<(), Failure> {
    let host = &registry.host;
    let adopt = |last: Filters| -> Result<(), Failure> {
        if last != Filters::default() && state.filters()? == Filters::default() {
            // Sync may have added any of them, and a service's flags must not replace those.
            state.write(&[Edit::Filters(Filters { followed: last.exclude.clone(), ..last })])?;
        }
        Ok(())
    };
    adopt(read_summary(registry, id))?;
    if restore(host, root, remote, policy, state)? || check::is_empty(host, root) {
        return Ok(());
    }
    adopt(from_lists(FilterBackup::new(root, remote).read(host)))
}

/// Replaces lost filters with those that the user gives. Returns a notice if none are given.
pub(super) fn replace_placeholder(
    root: &Path,
    target: &Target,
    state: &State,
) -> Result<Option<Message>, Failure> {
    let (mut filters, given) = (state.filters()?, &target.filters);
    if !filters.followed.iter().any(|it| it == PLACEHOLDER) {
        return Ok(None);
    }
    if given.exclude.is_none() && given.select.is_none() {
        return Ok(Some(message!(
            "The filters of {path} were lost. Everything is excluded until you set them again.",
            path = root.display()
        )));
    }
    let exclude = given.exclude.clone().unwrap_or_default();
    Selection::new(&exclude, &[]).map_err(Cause::InvalidExclude)?;
    filters.followed.retain(|it| it != PLACEHOLDER);
    filters.exclude.retain(|it| it != PLACEHOLDER);
    // The new filters are stored in the same write, because the round may fail.
    filters.exclude.extend(exclude);
    if let Some(select) = &given.select {
        let select = select.iter().map(|it| folder_path(it)).collect();
        filters.select = from_lists(FilterLists { exclude: Vec::new(), select }).select;
    }
    state.write(&[Edit::Filters(filters)])?;
    Ok(None)
}

/// Adds the kept filters of the folder at `root` to a state. Returns whether there were any.
fn restore(
    host: &Host,
    root: &Path,
    (share_id, folder_id): (&str, &str),
    policy: NamePolicy,
    state: &State,
) -> Result<bool, Failure> {
    let (home, mut is_found) = (home(host)?, false);
    let entries = match host.list(&home) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
        listed => listed.map_err(|error| Failure::file("listing", &home, &error))?,
    };
    let names = entries.into_iter().filter_map(|entry| entry.name);
    for file in names.filter(|name| name.ends_with(".json")).map(|name| home.join(name)) {
        let bytes = host.read_small(&file, FILE_MAX);
        let bytes = bytes.map_err(|error| Failure::file("reading", &file, &error))?;
        let kept = bytes.and_then(|bytes| serde_json::from_slice::<KeptFilters>(&bytes).ok());
        let Some(KeptFilters { record, filters }) = kept else { continue };
        let is_same = record.is_at(host, root);
        // A copy has another identity, and so has a folder that was moved to another disk.
        let may_be_copy = record.syncs_with(share_id, folder_id) && !check::is_empty(host, root);
        if !is_same && !may_be_copy {
            continue;
        }
        is_found = true;
        let mut current = state.filters()?;
        if current.ignore_file.is_none() {
            current.ignore_file.clone_from(&filters.ignore_file);
            current.other_ignore_files.clone_from(&filters.other_ignore_files);
        }
        current.followed.extend_from_slice(&filters.followed);
        current.kept.extend(filters.kept.clone());
        for pattern in patterns(host, root, policy, filters)? {
            if !current.exclude.contains(&pattern) {
                current.exclude.push(pattern);
            }
        }
        state.write(&[Edit::Filters(current)])?;
        // The original of a copy may be synced again too.
        if is_same {
            host.remove_private(&file).map_err(|error| Failure::file("removing", &file, &error))?;
        }
    }
    Ok(is_found)
}

/// Returns the user's patterns, and one for each local item that the selection left out. The rest
/// of the selection is chosen again when the folder is added.
fn patterns(
    host: &Host,
    root: &Path,
    policy: NamePolicy,
    filters: Filters,
) -> Result<Vec<String>, Failure> {
    let Filters { mut exclude, select, unchecked, .. } = filters;
    for path in unchecked.iter().flat_map(|it| it.former.iter().chain([&it.path])) {
        if matches!(host.lookup(&root.join(path)), Ok(None)) {
            let absent = pattern_for(path);
            exclude.retain(|pattern| *pattern != absent);
        }
    }
    let selected: Vec<String> = select.into_iter().map(|folder| folder.path).collect();
    if selected.is_empty() {
        return Ok(exclude);
    }
    let selection =
        Selection::new(&[], &selected).map_err(Cause::InvalidSelection)?.skipping_leftovers(false);
    let mut open = vec![(root.to_owned(), String::new())];
    while let Some((folder, parent)) = open.pop() {
        let entries = host.list(&folder).map_err(|it| Failure::file("listing", &folder, &it))?;
        for entry in entries {
            let path = scan::path_of(&parent, &scan::normalize_name(&entry.shown, policy));
            let is_folder = matches!(entry.kind, Ok(Kind::Folder { .. }));
            let prefix = format!("{}/", normalised(&path));
            if path != IGNORE_FILE && !selection.takes(&path, is_folder) {
                exclude.push(pattern_for(&path));
            } else if is_folder && selected.iter().any(|it| it.starts_with(&prefix)) {
                open.push((folder.join(&entry.shown), path));
            }
        }
    }
    Ok(exclude)
}
