//! Decides which local entries are which synced items.

pub(crate) mod departures;
pub(crate) mod evidence;
pub(crate) mod matching;
pub(crate) mod rename_log;
pub(crate) mod renumbering;
pub(crate) mod similarity;
