//! The errors of search operations.

use api_ops::OpError;
use api_ops::meta::TableError;
use api_search_types::{EmbedError, IndexError};
use node_base::Duration;

#[derive(Debug, thiserror::Error)]
pub enum SearchError {
    #[error(transparent)]
    Op(#[from] OpError),
    #[error("search is turned off on this node")]
    Disabled,
    #[error("semantic search is off for the tenant")]
    SemanticOff,
    /// The node is opening or replacing its index, or cannot start a worker.
    #[error("{0}")]
    Unavailable(String),
    #[error(transparent)]
    Index(#[from] IndexError),
    #[error(transparent)]
    Provider(#[from] EmbedError),
    /// The file has no text that can be extracted, for this reason.
    #[error("{0}")]
    NoText(String),
    /// The file has no thumbnail, for this reason.
    #[error("{0}")]
    NoThumbnail(String),
    /// A thumbnail needs this program, which the node lacks.
    #[error("{0} is missing, incomplete or outdated on the server")]
    MissingTool(&'static str),
    /// A search has waited for `limit`, and the index still lacks this many of its items.
    #[error("{items} items are not indexed after {limit:?}")]
    IndexBehind { limit: Duration, items: u64 },
    #[error("{limit} searches of the user are waiting")]
    UserWaits { limit: usize },
    #[error("{limit} searches are waiting on this node")]
    NodeWaits { limit: usize },
}

impl From<TableError> for SearchError {
    fn from(error: TableError) -> Self {
        Self::Op(OpError::Failed(Box::new(error)))
    }
}
