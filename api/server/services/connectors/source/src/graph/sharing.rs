//! Which items have permissions of their own, and the permissions that were read.
//!
//! Reading them costs five times as much as reading an item. With `Prefer: hierarchicalsharing`,
//! the delta feed has a `shared` facet only on the root and on items that do not just inherit.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::Mutex;

use super::permissions::Access;
use crate::error::SourceError;

/// Permissions are kept until the feed reports a change. This covers changes that it omits.
pub(super) const ACL_LIFETIME: Duration = Duration::from_secs(6 * 3600);

/// An item only moves down this list: a later round may omit the facet if the sharing is unchanged,
/// and reading an item's own permissions is never wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Sharing {
    /// The feed has not listed the item yet.
    Unknown,
    Inherited,
    Own,
}

/// The result of a read, and when it expires. Concurrent readers wait for the first one.
pub(super) type AclSlot = Arc<Mutex<Option<(Result<Access, SourceError>, Instant)>>>;

/// By item id.
pub(super) type AclCache = BTreeMap<String, AclSlot>;

pub(super) fn forget_failures(cache: &mut AclCache) {
    cache.retain(|_, slot| slot.try_lock().is_ok_and(|read| matches!(*read, Some((Ok(_), _)))));
}
