//! The state of this package's handlers.

use std::ops::Deref;
use std::sync::Arc;

use api_identity::state::IdentityState;
use api_search::SearchSlot;
use node_base::buffer::BufferPool;

/// Bytes of buffers that are kept for the next uploads. They cover a client's concurrent requests,
/// which often end together.
const BUFFERS_KEPT_MAX: usize = 64 << 20;

/// What the file routes need beyond an [`IdentityState`].
pub struct FileServices {
    base: IdentityState,
    pub search: Arc<SearchSlot>,
    /// Receive the chunks of batch uploads.
    pub(crate) buffers: BufferPool,
}

api_ops::declare_thread_safe!(FileServices { base, search, buffers });

/// Shared by all requests. Cheap to clone.
#[derive(Clone)]
pub struct FileState(Arc<FileServices>);

impl FileState {
    pub fn new(base: IdentityState, search: SearchSlot) -> Self {
        let buffers = BufferPool::with_limit(BUFFERS_KEPT_MAX);
        Self(Arc::new(FileServices { base, search: Arc::new(search), buffers }))
    }
}

impl Deref for FileState {
    type Target = FileServices;

    fn deref(&self) -> &FileServices {
        &self.0
    }
}

impl Deref for FileServices {
    type Target = IdentityState;

    fn deref(&self) -> &IdentityState {
        &self.base
    }
}

impl AsRef<IdentityState> for FileState {
    fn as_ref(&self) -> &IdentityState {
        self
    }
}
