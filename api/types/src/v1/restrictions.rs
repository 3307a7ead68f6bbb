//! Which items of a share are restricted.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// The most ids in [`RestrictionsQuery::item_ids`].
pub const ITEM_IDS_MAX: usize = 100;

/// Selects the restricted items to list.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct RestrictionsQuery {
    pub share_id: String,
    /// Up to 100 file or folder ids, separated by commas. Default: all items of the share.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub item_ids: Option<String>,
    /// The id of the last item of the previous page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
}

/// A file or folder that has a deny entry of its own, or does not inherit permissions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestrictedItem {
    pub id: String,
    /// An opaque value that changes when the item's restrictions change.
    pub fingerprint: String,
}

/// One page of restricted items.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestrictedItemList {
    pub items: Vec<RestrictedItem>,
    pub has_more: bool,
}

/// Which items a page of the change feed lists restrictions for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RestrictionScope {
    /// The items of the page's changes.
    Changed,
    /// All items of the share.
    All,
}

/// The restricted items that come with a page of the change feed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FeedRestrictions {
    /// It can be wider than the requested one.
    pub scope: RestrictionScope,
    pub items: Vec<RestrictedItem>,
}
