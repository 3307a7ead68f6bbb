//! Applies the edits that come by the thousand, with their tables opened once.

use std::collections::BTreeSet;

use api_sync_core::{Base, NoteRow, split};
use node_base::limits::CDC_MIN;
use redb::{ReadableTable, Table, WriteTransaction};
use serde::Serialize;

use super::changes::{self, CHANGED, CHANGED_IDS};
use super::nodes::OpenNodes;
use super::{BASE, CHUNKS, Chunk, Edit, NOTES, OWN, PLACES, Place, StateError, failed};

type PathTable<'a> = Table<'a, &'static str, &'static [u8]>;

/// Returns whether [`apply`] handles the edit.
pub(super) fn is_row_edit(edit: &Edit) -> bool {
    matches!(edit, Edit::Base { .. } | Edit::Own { .. } | Edit::Node { .. } | Edit::Note(_))
}

/// Applies those of the edits for which [`is_row_edit`] holds.
pub(super) fn apply(write: &WriteTransaction, edits: &[Edit]) -> Result<(), StateError> {
    let mut nodes = OpenNodes::open(write)?;
    let mut own = write.open_table(OWN).map_err(failed)?;
    let mut notes = write.open_table(NOTES).map_err(failed)?;
    let (mut entries, mut changed_ids) = (Vec::new(), BTreeSet::new());
    for edit in edits {
        match edit {
            Edit::Base { path, base, chunks } => {
                entries.push(BaseEntry { path, base, chunks: chunks.as_deref() });
            }
            Edit::Own { path, ctime_ms } => {
                own.insert(path.as_str(), *ctime_ms).map_err(failed)?;
            }
            Edit::Node { id, node } => nodes.set(id, node.as_ref(), &mut changed_ids)?,
            Edit::Note(NoteRow { key, value: Some(value) }) => {
                notes.insert(key.as_str(), value.as_slice()).map_err(failed)?;
            }
            Edit::Note(NoteRow { key, value: None }) => {
                notes.remove(key.as_str()).map_err(failed)?;
            }
            _ => {}
        }
    }
    insert_entries(write, &entries)?;
    changes::mark(write, CHANGED_IDS, changed_ids)
}

/// The fields of an [`Edit::Base`].
struct BaseEntry<'a> {
    path: &'a str,
    base: &'a Base,
    chunks: Option<&'a [Chunk]>,
}

fn insert_entries(write: &WriteTransaction, entries: &[BaseEntry<'_>]) -> Result<(), StateError> {
    let mut bases = write.open_table(BASE).map_err(failed)?;
    let mut contents = write.open_table(CHUNKS).map_err(failed)?;
    let mut places = write.open_table(PLACES).map_err(failed)?;
    let mut changed = BTreeSet::new();
    for siblings in entries.chunk_by(|a, b| split(a.path).0 == split(b.path).0) {
        changed.insert(split(siblings[0].path).0);
        let may_have_children = siblings.len() == 1 || has_rows_among(&bases, siblings)?;
        for &BaseEntry { path, base, chunks } in siblings {
            if may_have_children && matches!(base, Base::File(_)) && chunks.is_some() {
                remove_below(&mut bases, &mut contents, path)?;
            }
            insert(&mut bases, path, base)?;
            if let Some(chunks) = chunks {
                insert(&mut contents, path, &chunks)?;
                insert_places(&mut places, path, chunks)?;
            }
        }
    }
    changes::mark(write, CHANGED, changed)
}

fn insert(table: &mut PathTable<'_>, key: &str, value: &impl Serialize) -> Result<(), StateError> {
    let bytes = postcard::to_allocvec(value)?;
    table.insert(key, bytes.as_slice()).map_err(failed)?;
    Ok(())
}

/// Returns `false` only if no row is below any of the paths. It takes one lookup for all of them.
fn has_rows_among(table: &PathTable<'_>, entries: &[BaseEntry<'_>]) -> Result<bool, StateError> {
    let paths = || entries.iter().map(|entry| entry.path);
    // '0' is the character after '/'.
    let ends = paths().map(|path| [path, "0"].concat());
    let (Some(first), Some(end)) = (paths().min(), ends.max()) else { return Ok(false) };
    Ok(table.range(first..end.as_str()).map_err(failed)?.next().is_some())
}

/// Removes what a folder at this path contained. Only a base entry has chunks.
fn remove_below(
    bases: &mut PathTable<'_>,
    contents: &mut PathTable<'_>,
    path: &str,
) -> Result<(), StateError> {
    let (first, end) = (format!("{path}/"), format!("{path}0"));
    let mut keys = Vec::new();
    for entry in bases.range(first.as_str()..end.as_str()).map_err(failed)? {
        keys.push(entry.map_err(failed)?.0.value().to_owned());
    }
    for key in keys {
        bases.remove(key.as_str()).map_err(failed)?;
        contents.remove(key.as_str()).map_err(failed)?;
    }
    Ok(())
}

fn insert_places(
    table: &mut Table<'_, &'static [u8], &'static [u8]>,
    path: &str,
    chunks: &[Chunk],
) -> Result<(), StateError> {
    // Small files are downloaded without a search for their chunk. Hashes are random keys, so each
    // of these rows would rewrite a page of its own.
    if matches!(chunks, [only] if only.size as usize <= CDC_MIN) {
        return Ok(());
    }
    let mut offset = 0;
    for chunk in chunks {
        let place = postcard::to_allocvec(&Place { path: path.to_owned(), offset })?;
        table.insert(chunk.hash.0.as_slice(), place.as_slice()).map_err(failed)?;
        offset += u64::from(chunk.size);
    }
    Ok(())
}
