//! WebSocket frames and server-sent events. They are notifications only; the change feed is
//! authoritative.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use super::sync::Change;
use super::{Item, ItemType};

/// The WebSocket close code for an invalid or expired token.
pub const CLOSE_BAD_TOKEN: u16 = 4401;

/// An access token in the URL, for clients that cannot set a header.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct SocketQuery {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
}

/// Parameters of the event stream.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct EventsQuery {
    /// The share to follow. Default: all of the caller's shares.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub share_id: Option<String>,
    /// An access token, for clients that cannot set a header.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    /// Also send an event named `inbox` with `{"unread_count": N}`: at once, and whenever a notice
    /// arrives or is read.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub inbox: bool,
}

/// A frame that a device sends on `/sync/ws/{device_id}`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum DeviceFrame {
    Subscribe,
    Ping,
}

/// The server's reply to a device's frame.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum DeviceAnswer {
    Subscribed,
    Pong,
    /// The frame was invalid.
    Error {
        detail: String,
    },
}

/// A notification sent to a device.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "event_type", rename_all = "snake_case")]
pub enum DeviceEvent {
    Change {
        share_id: String,
        data: Box<Change>,
    },
    SyncPreferenceUpdated {
        share_id: String,
    },
    /// The device must fetch a new snapshot and continue from its cursor.
    ForceSync {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        share_id: Option<String>,
    },
}

/// A frame that a client sends on `/realtime/ws`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "action", rename_all = "snake_case")]
pub enum ViewerFrame {
    Subscribe { share_id: String },
    Unsubscribe { share_id: String },
    Ping,
}

/// A change to a file or folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ItemEvent {
    pub share_id: String,
    pub resource_type: ItemType,
    pub resource_id: String,
    /// The current state of the item. Null if it no longer exists or cannot be read.
    pub item: Option<Item>,
}

/// A frame that the server sends on `/realtime/ws`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum ViewerEvent {
    Connected,
    Subscribed {
        share_id: String,
    },
    Unsubscribed {
        share_id: String,
    },
    FileCreated(ItemEvent),
    FileUpdated(ItemEvent),
    FileDeleted(ItemEvent),
    FolderCreated(ItemEvent),
    FolderUpdated(ItemEvent),
    FolderDeleted(ItemEvent),
    Pong,
    /// The frame was invalid or not permitted.
    Error {
        detail: String,
    },
}
