//! Commands for the consumers of the system change feed.

use node_base::TenantId;
use serde::{Deserialize, Serialize};

use super::commands;
use crate::table::system_feed::FeedPosition;

commands! {
    pub enum SystemFeedCommand in Command::SystemFeed {
        /// Adds a consumer. One that is registered already keeps its cursors.
        Register { consumer: String, start: FeedStart } -> (), level 2, by Node;
        /// Moves the consumer's cursor for a tenant forward. An earlier position changes nothing.
        Acknowledge {
            consumer: String,
            tenant: TenantId,
            position: FeedPosition,
        } -> (), level 2, by Node;
        /// Removes a consumer and its cursors, if it is registered.
        Remove { consumer: String } -> (), level 2, by Node;
    }
}

/// Where a new consumer starts in the tenants that exist. Later tenants start at their beginning.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum FeedStart {
    /// At the first change. Where that is no longer kept, the consumer is told to load a snapshot.
    Beginning,
    /// After the newest change.
    Latest,
}
