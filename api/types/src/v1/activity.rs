//! The history of a file, folder or share.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::ResourceType;
use super::links::LinkSender;
use super::sync::ChangeType;
use crate::Time;

/// Selects a page of activity.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ActivityQuery {
    /// The id of a file, folder or share.
    pub resource_id: String,
    /// The `next_cursor` of the previous page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cursor: Option<String>,
    /// The maximum number of events.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[param(minimum = 1, maximum = 200, default = 50)]
    pub limit: Option<u32>,
}

/// One change to a file, folder or share.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct ActivityEvent {
    /// The id of the change, as in the change feed.
    pub id: String,
    /// The kind of resource that changed.
    pub resource_type: ResourceType,
    /// The id of the resource that changed.
    pub resource_id: String,
    /// What happened. A move between shares is `deleted` in one and `created` in the other.
    #[serde(deserialize_with = "crate::unknown::fallback")]
    pub change_type: ChangeType,
    /// The user's id, or that of a link's creator. Null for a change that the server made.
    pub changed_by: Option<String>,
    /// The visitor who sent the item through a link of the user in `changed_by`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sender: Option<LinkSender>,
    /// The name of the AI assistant that made the change for the user in `changed_by`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub assistant: Option<String>,
    /// The time of the change.
    pub changed_at: Time,
    /// The name after the change or, if the caller may not see that, the current name.
    pub name: String,
    /// The name before the change, if it differs and the caller may see it.
    pub old_name: Option<String>,
    /// The current path of the folder that held the item after the change, if it is readable.
    pub folder_path: Option<String>,
    /// The current path of the folder that the item left, if it is readable.
    pub old_folder_path: Option<String>,
    /// Whether the resource is still in the share, and not in the trash.
    pub is_available: bool,
}

/// One page of activity.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ActivityPage {
    /// Newest first. A page can be short or empty even if more follow.
    pub events: Vec<ActivityEvent>,
    /// Send it as `cursor` to get older events. Null on the last page.
    pub next_cursor: Option<String>,
}
