//! Keeps SMB shares and SharePoint libraries in sync with folders of a share.
//!
//! [`Connectors`] has the administrative operations. The leader starts runs on a schedule and after
//! changes, and each run is a replicated job that executes the plans of `api-sync-core`.
//!
//! Never here: Raft or the chunk store directly, HTTP routes, the protocols of the sources.

mod filter;
mod identity;
pub mod mapping_table;
mod run;
mod scheduler;
mod service;
mod settings;
mod sign_in_pause;

pub use api_connectors_source::{Drive, Site, SourceError};
pub use service::{ConnectorStats, Connectors, MappingOverview};
pub use settings::blank_connector;

use std::sync::{Mutex, MutexGuard, PoisonError};

/// The guarded values are caches and reports, which stay usable after a panic.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
