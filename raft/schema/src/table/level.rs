//! What all nodes know: whoever writes a form of a later level asks here first.

use node_base::{FIRST_LEVEL, Misfit, NodeId, Release};

use crate::table;
use crate::table::cluster::{AgreedLevels, Releases};
use crate::tables::{Reader, TableError};

/// The level that the cluster has agreed on. It only rises.
pub fn agreed(tables: &dyn Reader) -> Result<u32, TableError> {
    Ok(table::get::<AgreedLevels>(tables, &())?.unwrap_or(FIRST_LEVEL))
}

/// Makes sure that a version which knows levels up to `newest` can read these tables, and apply
/// what comes next.
///
/// # Errors
/// [`TableError::Level`] where it may not.
pub fn require_known(tables: &dyn Reader, newest: u32) -> Result<(), TableError> {
    let level = agreed(tables)?;
    if level > newest { Err(Misfit::TooOld { level, newest }.into()) } else { Ok(()) }
}

/// What runs on a node, where it has said so.
pub fn release(tables: &dyn Reader, node: NodeId) -> Result<Option<Release>, TableError> {
    table::get::<Releases>(tables, &(node.0,))
}
