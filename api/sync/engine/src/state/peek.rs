//! Reads what a database of any version says about its folder. It is not upgraded, so the release
//! that wrote it can still use it.

use std::path::Path;

use redb::{Database, ReadableDatabase, ReadableTable};

use super::{META, NODES, Node, StateError, failed};
use crate::host::Host;

/// How many ids of items are returned.
const ITEMS_MAX: usize = 8;

#[derive(Default)]
pub struct Peek {
    /// The identity of the local folder.
    pub identity: Option<String>,
    /// When the last scan began, in milliseconds.
    pub seen: i64,
    /// The server's folder, unless it has no items. The id of a share's root is empty.
    pub folder_id: Option<String>,
    /// The ids of some items in it, each with whether it is a folder.
    pub items: Vec<(String, bool)>,
}

pub fn peek(host: &Host, path: &Path) -> Result<Peek, StateError> {
    // Opening would create a missing database, and initialize an empty file.
    if host.files().stat(path).map_err(failed)?.size == 0 {
        return Err(failed(std::io::Error::from(std::io::ErrorKind::InvalidData)));
    }
    let database = host.files().open_database(Database::builder().set_cache_size(1 << 20), path);
    let database = database.map_err(failed)?;
    let read = database.begin_read().map_err(failed)?;
    let meta = read.open_table(META).map_err(failed)?;
    let text = |key| meta.get(key).map(|it| it.map(|it| it.value().to_owned())).map_err(failed);
    let seen = text("seen")?.and_then(|at| at.parse().ok()).unwrap_or(0);
    let mut peek = Peek { identity: text("folder")?, seen, ..Peek::default() };
    let nodes = read.open_table(NODES).map_err(failed)?;
    for row in nodes.iter().map_err(failed)? {
        let (id, value) = row.map_err(failed)?;
        let node: Node = postcard::from_bytes(value.value())?;
        let parent = node.parent.unwrap_or_default();
        if nodes.get(parent.as_str()).map_err(failed)?.is_none() {
            peek.folder_id.get_or_insert(parent);
            peek.items.push((id.value().to_owned(), node.file.is_none()));
        }
        if peek.items.len() == ITEMS_MAX {
            break;
        }
    }
    Ok(peek)
}
