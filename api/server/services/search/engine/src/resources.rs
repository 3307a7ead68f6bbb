//! The state that survives when the index is opened again.

use std::path::PathBuf;
use std::sync::atomic::AtomicU64;
use std::sync::{Mutex, MutexGuard, PoisonError};

use api_ops::meta::query::catalog::MediaTypeOf;
use api_search::{Providers, WeaviateSettings};

use crate::content::Contents;
use crate::ocr::Ocr;

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// What outlives an engine.
pub(crate) struct Shared {
    pub(crate) contents: Contents,
    pub(crate) ocr: Ocr,
    pub(crate) providers: Providers,
    pub(crate) directory: PathBuf,
    pub(crate) weaviate: WeaviateSettings,
    pub(crate) media_type_of: MediaTypeOf,
    pub(crate) rebuilds: AtomicU64,
    pub(crate) embedded_tokens: AtomicU64,
    pub(crate) error: Mutex<Option<String>>,
}

impl Shared {
    /// Returns why the index cannot be opened or written.
    pub(crate) fn error(&self) -> Option<String> {
        lock(&self.error).clone()
    }

    pub(crate) fn set_error(&self, error: Option<String>) {
        *lock(&self.error) = error;
    }
}
