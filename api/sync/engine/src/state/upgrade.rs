//! The versions of the stored state, and the upgrade from each older one.
//!
//! | version | change |
//! |---|---|
//! | 1 | the first release |
//! | 2 | an inode has a birth time; filters and unfinished work are stored |
//! | 3 | the server's items have an index by folder; changed folders are tracked |
//! | 4 | intents replace the list of downloads; excluded items keep their base |
//! | 5 | a departure has chunks; items that stay local are stored apart from the patterns |
//! | 6 | one table of notes replaces the departures, two entries of `meta` and four ledger files |

use std::collections::{BTreeMap, BTreeSet};

use api_sync_core::{Base, BaseFile, DepartureRecord, Inode, Mark, Notes, Stamp, split};
use redb::{ReadableTable, TableDefinition, WriteTransaction};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::changes::{self, CHANGED, CHANGED_IDS};
use super::decode;
use super::intents::{self, Intent, IntentBatch, LocalEffect, LocalPlace};
use super::ledger::Ledger;
use super::nodes::{OpenNodes, index_key};
use super::records::PlannedDownload;
use super::{BASE, Edit, META, Node, Resume, StateError, UPLOADS, failed, put, rows, set_meta};

type Upgrade = fn(&WriteTransaction) -> Result<(), StateError>;

/// The function at index `n` upgrades version `n + 1` to the next.
const UPGRADES: [Upgrade; 4] = [from_version_1, from_version_2, from_version_3, from_version_4];

/// The version that this client writes.
pub(super) const VERSION: usize = 6;

/// A table of versions 3 to 5.
const DEPARTURES: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("departures");
/// The ledger's records that version 6 keeps as notes.
const RECORDS: [&str; 4] = ["deletions", "left", "mounts", "moved"];

/// Brings the state to [`VERSION`] within the transaction.
///
/// # Errors
/// [`StateError::Format`] if a newer client wrote it.
pub(super) fn run(write: &WriteTransaction, ledger: &Ledger) -> Result<(), StateError> {
    let stored = {
        let meta = write.open_table(META).map_err(failed)?;
        meta.get("format").map_err(failed)?.map(|value| value.value().to_owned())
    };
    if let Some(stored) = stored {
        let version =
            stored.parse::<usize>().ok().filter(|version| (1..=VERSION).contains(version));
        let version = version.ok_or(StateError::Format(stored, VERSION))?;
        if version < VERSION {
            UPGRADES[version - 1..].iter().try_for_each(|upgrade| upgrade(write))?;
            from_version_5(write, ledger)?;
        }
    }
    set_meta(write, "format", &VERSION.to_string())
}

/// Removes the files that an upgrade has imported. Call it after the commit.
pub(super) fn clean_up(Ledger { host, path }: &Ledger) {
    for error in RECORDS.iter().filter_map(|name| host.remove_private(&path.join(name)).err()) {
        tracing::debug!(%error, "an imported record cannot be removed");
    }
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

/// The next pass notes the conflict copies on the disk, and lists all restrictions again.
fn from_version_5(write: &WriteTransaction, ledger: &Ledger) -> Result<(), StateError> {
    #[derive(Default, serde::Deserialize)]
    struct Marks {
        items: BTreeMap<String, Mark>,
    }
    fn take<T: DeserializeOwned + Default>(
        write: &WriteTransaction,
        key: &str,
    ) -> Result<T, StateError> {
        let mut meta = write.open_table(META).map_err(failed)?;
        let json = meta.remove(key).map_err(failed)?;
        Ok(json.map(|it| serde_json::from_str(it.value())).transpose()?.unwrap_or_default())
    }

    let (mut notes, [deletions, left, mounts, moved]) = (Notes::default(), RECORDS);
    for row in write.open_table(DEPARTURES).map_err(failed)?.iter().map_err(failed)? {
        let (key, value) = row.map_err(failed)?;
        notes.departures.insert(key.value().to_owned(), postcard::from_bytes(value.value())?);
    }
    write.delete_table(DEPARTURES).map_err(failed)?;
    write.open_table(META).map_err(failed)?.remove("restrictions_cursor").map_err(failed)?;
    notes.marks.replace(take::<Marks>(write, "restrictions")?.items);
    notes.set_held(&take(write, "held")?);
    notes.set_series(ledger.load(deletions)?.unwrap_or_default());
    notes.left_at.replace(ledger.load(left)?.unwrap_or_default());
    notes.moved.replace(ledger.load(moved)?.unwrap_or_default());
    let mounts: Vec<Inode> = ledger.load(mounts)?.unwrap_or_default();
    mounts.into_iter().for_each(|inode| notes.add_mount(inode));
    notes.miss_conflicts();
    rows::apply(write, &Edit::notes(&mut notes))
}
