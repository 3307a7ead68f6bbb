//! The versions of the stored state, and the upgrade from each older one.
//!
//! | version | change |
//! |---|---|
//! | 1 | the first release |
//! | 2 | an inode has a birth time; filters and unfinished work are stored |
//! | 3 | the server's items have an index by folder; changed folders are tracked |
//! | 4 | intents replace the list of downloads; excluded items keep their base |
//! | 5 | a departure has chunks; items that stay local are stored apart from the patterns |

use std::collections::BTreeSet;

use api_sync_core::{Base, BaseFile, Inode, Stamp, split};
use redb::{ReadableTable, TableDefinition, WriteTransaction};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::changes::{self, CHANGED, CHANGED_IDS};
use super::decode;
use super::intents::{self, Intent, IntentBatch, LocalEffect, LocalPlace};
use super::nodes::{OpenNodes, index_key};
use super::records::{DepartureRecord, PlannedDownload};
use super::{BASE, DEPARTURES, META, Node, Resume, StateError, UPLOADS, failed, put, set_meta};

type Upgrade = fn(&WriteTransaction) -> Result<(), StateError>;

/// The function at index `n` upgrades version `n + 1` to the next.
const UPGRADES: [Upgrade; 4] = [from_version_1, from_version_2, from_version_3, from_version_4];

/// The version that this client writes.
pub(super) const VERSION: usize = UPGRADES.len() + 1;

/// Brings the state to [`VERSION`] within the transaction.
///
/// # Errors
/// [`StateError::Format`] if a newer client wrote it.
pub(super) fn run(write: &WriteTransaction) -> Result<(), StateError> {
    let stored = {
        let meta = write.open_table(META).map_err(failed)?;
        meta.get("format").map_err(failed)?.map(|value| value.value().to_owned())
    };
    if let Some(stored) = stored {
        let version =
            stored.parse::<usize>().ok().filter(|version| (1..=VERSION).contains(version));
        let version = version.ok_or(StateError::Format(stored, VERSION))?;
        UPGRADES[version - 1..].iter().try_for_each(|upgrade| upgrade(write))?;
    }
    set_meta(write, "format", &VERSION.to_string())
}

fn convert<Old: DeserializeOwned, New: Serialize>(
    write: &WriteTransaction,
    table: TableDefinition<'_, &str, &[u8]>,
    upgrade: fn(Old) -> New,
) -> Result<(), StateError> {
    let mut rows = Vec::new();
    {
        let open = write.open_table(table).map_err(failed)?;
        for row in open.iter().map_err(failed)? {
            let (key, value) = row.map_err(failed)?;
            rows.push((key.value().to_owned(), upgrade(postcard::from_bytes(value.value())?)));
        }
    }
    rows.iter().try_for_each(|(key, row)| put(write, table, key, row))
}

/// The rows of version 1 that changed later. Frozen.
mod v1 {
    use serde::Deserialize;

    #[derive(Deserialize)]
    pub(super) struct Stamp {
        pub(super) size: u64,
        pub(super) modified: i64,
        pub(super) inode: u64,
    }

    #[derive(Deserialize)]
    pub(super) enum Base {
        Folder { id: String, inode: u64 },
        File { id: String, version_id: String, stamp: Stamp, executable: bool },
    }

    #[derive(Deserialize)]
    pub(super) struct Resume {
        pub(super) session_id: String,
        pub(super) stamp: Stamp,
        pub(super) base_version_id: Option<String>,
    }
}

/// Birth times stay unknown here. The next scan fills them in.
fn from_version_1(write: &WriteTransaction) -> Result<(), StateError> {
    fn stamp(v1::Stamp { size, modified, inode }: v1::Stamp) -> Stamp {
        Stamp { size, modified, inode: Inode { number: inode, born: 0 } }
    }
    convert(write, BASE, |base: v1::Base| match base {
        v1::Base::Folder { id, inode } => {
            Base::Folder { id, inode: Inode { number: inode, born: 0 } }
        }
        v1::Base::File { id, version_id, stamp: old, executable } => {
            Base::File(BaseFile { id, version_id, stamp: stamp(old), executable })
        }
    })?;
    convert(write, UPLOADS, |old: v1::Resume| Resume {
        session_id: old.session_id,
        stamp: stamp(old.stamp),
        base_version_id: old.base_version_id,
    })
}

/// Builds the index, and marks every folder as changed.
fn from_version_2(write: &WriteTransaction) -> Result<(), StateError> {
    let (mut nodes, mut ids) = (OpenNodes::open(write)?, BTreeSet::new());
    for row in nodes.rows.iter().map_err(failed)? {
        let (id, value) = row.map_err(failed)?;
        let node: Node = postcard::from_bytes(value.value())?;
        nodes.index.insert(index_key(id.value(), &node).as_str(), ()).map_err(failed)?;
        ids.insert(node.parent.unwrap_or_default());
    }
    let (base, mut paths) = (write.open_table(BASE).map_err(failed)?, BTreeSet::new());
    for row in base.iter().map_err(failed)? {
        paths.insert(split(row.map_err(failed)?.0.value()).0.to_owned());
    }
    changes::mark(write, CHANGED_IDS, ids)?;
    changes::mark(write, CHANGED, paths)
}

/// Turns the downloads of an interrupted run into intents.
fn from_version_3(write: &WriteTransaction) -> Result<(), StateError> {
    const DOWNLOADS: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("downloads");
    let planned: Option<Vec<(String, PlannedDownload)>> =
        decode(&write.open_table(DOWNLOADS).map_err(failed)?, "")?;
    write.delete_table(DOWNLOADS).map_err(failed)?;
    let intents = planned.into_iter().flatten().map(|(path, download)| {
        let place = LocalPlace { folder_id: None, name_on_disk: split(&path).1.to_owned(), path };
        Intent::Local { place, effect: LocalEffect::Download(download) }
    });
    intents::store(write, 0, &IntentBatch { at: 0, intents: intents.collect() })
}

/// The patterns that sync generated become kept items in the next pass, which can see the disk.
fn from_version_4(write: &WriteTransaction) -> Result<(), StateError> {
    write.open_table(META).map_err(failed)?.remove("unsent").map_err(failed)?;
    convert(write, DEPARTURES, |(departure, drafts, at, stage)| DepartureRecord {
        departure,
        drafts,
        at,
        stage,
        chunks: Vec::new(),
    })
}

#[cfg(test)]
mod tests {
    use api_sync_core::{Base, Cause, Departure, Inode, Stage};
    use redb::backends::InMemoryBackend;

    use super::{DEPARTURES, DepartureRecord, decode, put, run, set_meta};

    #[test]
    fn a_departure_of_version_4_is_kept() {
        let database =
            redb::Database::builder().create_with_backend(InMemoryBackend::new()).unwrap();
        let write = database.begin_write().unwrap();
        let (drafts, inode) = (vec![Inode { number: 3, born: 4 }], Inode { number: 1, born: 2 });
        let (base, path) = (Base::Folder { id: "fld_1".into(), inode }, "hr".to_owned());
        let departure = Departure { cause: Cause::Missing, path, base, folders: Vec::new() };
        set_meta(&write, "format", "4").unwrap();
        put(&write, DEPARTURES, "key", &(&departure, &drafts, 7_i64, Stage::Past)).unwrap();
        run(&write).unwrap();
        let expected =
            DepartureRecord { departure, drafts, at: 7, stage: Stage::Past, chunks: Vec::new() };
        assert_eq!(decode(&write.open_table(DEPARTURES).unwrap(), "key").unwrap(), Some(expected));
    }
}
