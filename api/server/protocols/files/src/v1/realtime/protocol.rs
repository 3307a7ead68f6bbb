//! The two WebSocket protocols. A sync device gets the feed entries of all its shares. A viewer,
//! such as a browser, gets item events for the shares that it subscribes to.

use std::collections::BTreeSet;

use api_http::error::ApiError;
use api_ops::meta::Reader;
use api_ops::meta::access::Viewer;
use api_ops::meta::outcome::{ItemView, ResourceKind};
use api_ops::meta::query::feed::{self, FeedEntry};
use api_ops::meta::query::{self, Denied};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::change::ChangeKind;
use api_ops::meta::table::item::ItemId;
use api_ops::{Call, Consistency, OpError};
use api_types::v1::ItemType;
use api_types::v1::realtime::{
    DeviceAnswer, DeviceEvent, DeviceFrame, ItemEvent, ViewerEvent, ViewerFrame,
};
use node_base::{DeviceId, ShareId};
use serde::Serialize;

use super::connection::Session;
use crate::present;

/// Subscriptions per viewer.
const SHARES_MAX: usize = 1_000;

pub(super) enum Protocol {
    Device(DeviceId),
    Viewer { shares: BTreeSet<ShareId> },
}

/// The reply to a frame. `follow` starts or stops the change feed.
pub(super) struct Reply {
    pub(super) frame: String,
    pub(super) follow: Option<bool>,
}

impl Reply {
    fn new(frame: &impl Serialize) -> Self {
        Self { frame: json(frame), follow: None }
    }
}

fn json(frame: &impl Serialize) -> String {
    serde_json::to_string(frame).expect("frames are plain data")
}

impl Protocol {
    pub(super) const fn device(device: DeviceId) -> Self {
        Self::Device(device)
    }

    pub(super) const fn viewer() -> Self {
        Self::Viewer { shares: BTreeSet::new() }
    }

    pub(super) fn device_id(&self) -> Option<DeviceId> {
        match self {
            Self::Device(device) => Some(device.clone()),
            Self::Viewer { .. } => None,
        }
    }

    pub(super) fn greeting(&self) -> Option<String> {
        match self {
            Self::Device(_) => None,
            Self::Viewer { .. } => Some(json(&ViewerEvent::Connected)),
        }
    }

    /// Returns the frame to send when the cursor has expired.
    pub(super) fn resync_frame(&self) -> Option<String> {
        match self {
            Self::Device(_) => Some(json(&DeviceEvent::ForceSync { share_id: None })),
            Self::Viewer { .. } => None,
        }
    }

    pub(super) fn preference_frame(share: ShareId) -> String {
        json(&DeviceEvent::SyncPreferenceUpdated { share_id: share.to_string() })
    }

    pub(super) async fn handle_frame(&mut self, session: &Session, text: &str) -> Reply {
        match self {
            Self::Device(_) => match serde_json::from_str(text) {
                Ok(DeviceFrame::Ping) => Reply::new(&DeviceAnswer::Pong),
                Ok(DeviceFrame::Subscribe) => {
                    Reply { follow: Some(true), ..Reply::new(&DeviceAnswer::Subscribed) }
                }
                Err(error) => Reply::new(&DeviceAnswer::Error { detail: invalid_frame(&error) }),
            },
            Self::Viewer { shares } => match serde_json::from_str(text) {
                Ok(ViewerFrame::Ping) => Reply::new(&ViewerEvent::Pong),
                Ok(ViewerFrame::Subscribe { share_id }) => {
                    subscribe(session, shares, share_id).await
                }
                Ok(ViewerFrame::Unsubscribe { share_id }) => {
                    if let Ok(share) = share_id.parse() {
                        shares.remove(&share);
                    }
                    let follow = shares.is_empty().then_some(false);
                    Reply { follow, ..Reply::new(&ViewerEvent::Unsubscribed { share_id }) }
                }
                Err(error) => Reply::new(&ViewerEvent::Error { detail: invalid_frame(&error) }),
            },
        }
    }

    pub(super) async fn frames(
        &self,
        session: &Session,
        changes: &[FeedEntry],
    ) -> Result<Vec<String>, OpError> {
        match self {
            Self::Device(_) => {
                let tenant = session.call.tenant();
                let frames = changes.iter().map(|entry| {
                    let share_id = entry.share.to_string();
                    let data = Box::new(present::change(tenant, entry));
                    json(&DeviceEvent::Change { share_id, data })
                });
                Ok(frames.collect())
            }
            Self::Viewer { shares } => {
                let subscribed = changes.iter().filter(|entry| shares.contains(&entry.share));
                let subscribed = subscribed.filter_map(|entry| match entry.target {
                    Target::Item(id) => Some((id, entry.share, entry.kind)),
                    Target::Share(_) => None,
                });
                item_events(session, subscribed.collect()).await
            }
        }
    }
}

fn invalid_frame(error: &serde_json::Error) -> String {
    format!("Invalid frame: {error}.")
}

async fn subscribe(session: &Session, shares: &mut BTreeSet<ShareId>, share_id: String) -> Reply {
    let refused = |detail: &str| Reply::new(&ViewerEvent::Error { detail: detail.to_owned() });
    let Ok(share) = share_id.parse::<ShareId>() else {
        return refused(&ApiError::not_found(ResourceKind::Share).body("", None).sentence());
    };
    if shares.len() >= SHARES_MAX {
        return refused(&format!("A connection can subscribe to at most {SHARES_MAX} shares."));
    }
    let ops = &session.state.ops;
    let visible =
        move |tables: &dyn Reader, viewer: &Viewer| feed::require_visible(tables, viewer, share);
    let mut access = ops.query(&session.call, visible).await;
    if matches!(access, Err(OpError::Refused(_))) {
        // The local replica may not have a new share yet.
        let call = Call { consistency: Consistency::Linearizable, ..session.call.clone() };
        access = ops.query(&call, visible).await;
    }
    if let Err(error) = access {
        return refused(&ApiError::from(error).body("", None).sentence());
    }
    shares.insert(share);
    Reply { follow: Some(true), ..Reply::new(&ViewerEvent::Subscribed { share_id }) }
}

/// Each event has the item's current state, which may be newer than the change.
async fn item_events(
    session: &Session,
    changes: Vec<(ItemId, ShareId, ChangeKind)>,
) -> Result<Vec<String>, OpError> {
    let ids: Vec<ItemId> = changes.iter().map(|(id, ..)| *id).collect();
    let views: Vec<Option<ItemView>> = session
        .state
        .ops
        .query(&session.call, move |tables, viewer| {
            let view = |id| match query::item::get(tables, viewer, id) {
                Ok(view) => Ok(Some(view)),
                Err(Denied::Refused(_)) => Ok(None),
                Err(error) => Err(error),
            };
            ids.into_iter().map(view).collect()
        })
        .await?;
    let tenant = session.call.tenant();
    let events = changes.into_iter().zip(views).map(|((id, share, kind), view)| {
        let event = ItemEvent {
            share_id: share.to_string(),
            resource_type: match id {
                ItemId::File(_) => ItemType::File,
                ItemId::Folder(_) => ItemType::Folder,
            },
            resource_id: present::item::item_id(id),
            item: view.and_then(|view| present::item(tenant, &view)),
        };
        json(&viewer_event(kind, event))
    });
    Ok(events.collect())
}

fn viewer_event(kind: ChangeKind, event: ItemEvent) -> ViewerEvent {
    match (kind, event.resource_type) {
        (ChangeKind::Created | ChangeKind::Restored, ItemType::File) => {
            ViewerEvent::FileCreated(event)
        }
        (ChangeKind::Created | ChangeKind::Restored, ItemType::Folder) => {
            ViewerEvent::FolderCreated(event)
        }
        (ChangeKind::Deleted, ItemType::File) => ViewerEvent::FileDeleted(event),
        (ChangeKind::Deleted, ItemType::Folder) => ViewerEvent::FolderDeleted(event),
        (
            ChangeKind::Updated
            | ChangeKind::Moved
            | ChangeKind::Renamed
            | ChangeKind::Permissions
            | ChangeKind::Attributes,
            ItemType::File,
        ) => ViewerEvent::FileUpdated(event),
        (
            ChangeKind::Updated
            | ChangeKind::Moved
            | ChangeKind::Renamed
            | ChangeKind::Permissions
            | ChangeKind::Attributes,
            ItemType::Folder,
        ) => ViewerEvent::FolderUpdated(event),
    }
}
