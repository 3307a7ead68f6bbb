//! Applies the edits that come by the thousand, with their tables opened once.

use std::collections::BTreeSet;

use api_sync_core::{Base, split};
use redb::{ReadableTable, Table, WriteTransaction};
use serde::Serialize;

use super::changes::{self, CHANGED, CHANGED_IDS};
use super::nodes::OpenNodes;
use super::{BASE, CHUNKS, Chunk, DEPARTURES, Edit, OWN, PLACES, Place, StateError, failed};

type PathTable<'a> = Table<'a, &'static str, &'static [u8]>;

/// Returns whether [`apply`] handles the edit.
pub(super) fn is_row_edit(edit: &Edit) -> bool {
    matches!(
        edit,
        Edit::Base { .. } | Edit::Own { .. } | Edit::Node { .. } | Edit::Departure { .. }
    )
}

/// Applies those of the edits for which [`is_row_edit`] holds.
pub(super) fn apply(write: &WriteTransaction, edits: &[Edit]) -> Result<(), StateError> {
    let mut bases = write.open_table(BASE).map_err(failed)?;
    let mut contents = write.open_table(CHUNKS).map_err(failed)?;
    let mut places = write.open_table(PLACES).map_err(failed)?;
    let mut nodes = OpenNodes::open(write)?;
    let mut own = write.open_table(OWN).map_err(failed)?;
    let mut departures = write.open_table(DEPARTURES).map_err(failed)?;
    let (mut changed, mut changed_ids) = (BTreeSet::new(), BTreeSet::new());
    for edit in edits {
        match edit {
            Edit::Base { path, base, chunks } => {
                if matches!(base, Base::File(_)) && chunks.is_some() {
                    remove_below(&mut bases, path)?;
                    remove_below(&mut contents, path)?;
                }
                insert(&mut bases, path, base)?;
                changed.insert(split(path).0);
                if let Some(chunks) = chunks {
                    insert(&mut contents, path, chunks)?;
                    insert_places(&mut places, path, chunks)?;
                }
            }
            Edit::Own { path, noted } => {
                own.insert(path.as_str(), *noted).map_err(failed)?;
            }
            Edit::Node { id, node } => nodes.set(id, node.as_ref(), &mut changed_ids)?,
            Edit::Departure { key, record: Some(record) } => insert(&mut departures, key, record)?,
            Edit::Departure { key, record: None } => {
                departures.remove(key.as_str()).map_err(failed)?;
            }
            _ => {}
        }
    }
    changes::mark(write, CHANGED, changed)?;
    changes::mark(write, CHANGED_IDS, changed_ids)
}

fn insert(table: &mut PathTable<'_>, key: &str, value: &impl Serialize) -> Result<(), StateError> {
    let bytes = postcard::to_allocvec(value)?;
    table.insert(key, bytes.as_slice()).map_err(failed)?;
    Ok(())
}

/// Removes what a folder at this path contained.
fn remove_below(table: &mut PathTable<'_>, path: &str) -> Result<(), StateError> {
    // '0' is the character after '/'.
    let (first, end) = (format!("{path}/"), format!("{path}0"));
    let mut keys = Vec::new();
    for entry in table.range(first.as_str()..end.as_str()).map_err(failed)? {
        keys.push(entry.map_err(failed)?.0.value().to_owned());
    }
    for key in keys {
        table.remove(key.as_str()).map_err(failed)?;
    }
    Ok(())
}

fn insert_places(
    table: &mut Table<'_, &'static [u8], &'static [u8]>,
    path: &str,
    chunks: &[Chunk],
) -> Result<(), StateError> {
    let mut offset = 0;
    for chunk in chunks {
        let place = postcard::to_allocvec(&Place { path: path.to_owned(), offset })?;
        table.insert(chunk.hash.0.as_slice(), place.as_slice()).map_err(failed)?;
        offset += u64::from(chunk.size);
    }
    Ok(())
}
