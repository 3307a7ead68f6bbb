//! The recent history of file names. Programs save by deleting or renaming a document and creating
//! another, which must keep the access restrictions of its *predecessor*. Needs feature level 3.

use node_base::{ConnectorId, Duration, ShareId, TenantId, Timestamp, UserId, feature};
use serde::{Deserialize, Serialize};

use super::acl::Target;
use super::connector::{SourceStamp, SyncRecord};
use super::item::{ItemId, Items};
use super::lock::FileLock;
use super::tables;
use crate::format::{Initial, Upgrade, Upgraded};

tables! {
    /// By folder and case-folded name. The empty name lists the deleted folders that the folder
    /// itself has replaced or, in a share's root, the restricted files that were just deleted.
    /// A name after a slash lists the items that WebDAV clients have just moved away from it.
    /// The empty name of a file marks it as the possible draft of a save.
    /// A row may outlive the items that it names until it is next due.
    NameHistories(190, "name_histories"): (TenantId, Target, String) => NameHistory,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore Nothing;
    /// When to prune a name's history next.
    NameHistoriesDue(191, "name_histories_due"): (Timestamp, TenantId, Target, String) => (),
        owner Row(|key, ()| key.1), tenant_archive Rebuilt,
        expires Swept(NameHistories) from NameHistories as |(tenant, folder, name), history, _|
            history.due.map(|due| ((due, tenant, folder, name), ())),
        on_item copy Nothing, move BuiltIn, restore Nothing;
    /// Kept until the item is purged or a user changes its ACL.
    RestrictionOrigins(192, "restriction_origins"): (TenantId, ItemId) => RestrictionOrigin,
        in Upgraded<RestrictionOrigin>,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move Nothing, restore Nothing,
        where deleted_with Items[0, 1];
    /// The next item that was deleted below level 3 and still has to enter its name's history.
    TrashBackfills(193, "trash_backfills"): () => (TenantId, ShareId, ItemId),
        owner Cluster, tenant_archive Omitted;
    /// Keyed like a connector's records, and deleted with them. A run deletes the outdated rows.
    Departures(305, "connector_departures"): (TenantId, ConnectorId, u32, ItemId) => Departure,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore Nothing;
}

/// How long after setting a document aside a program may deliver its new content.
pub const SAVE_WINDOW: Duration = Duration::from_secs(600);

/// An item that has left its name at the SMB or SharePoint server that a connector syncs. The
/// connector has moved it to the trash or renamed it to a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Departure {
    /// Its record under that name.
    pub record: SyncRecord,
    pub at: Timestamp,
    pub sign: Option<SaveSign>,
}

/// What suggested a save in progress when a document left its name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum SaveSign {
    /// These temporary files were beside it. Only one of them continues the document.
    Drafts(Vec<SourceStamp>),
    /// It was renamed to a backup.
    Backup,
}

/// The evidence of where the next item of a name comes from.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct NameHistory {
    /// Oldest first.
    pub former: Vec<FormerItem>,
    pub vacancy: Option<Vacancy>,
    pub declared: Vec<DeclaredPredecessor>,
    /// The row's key in [`NameHistoriesDue`].
    pub due: Option<Timestamp>,
}

/// An item that had the name, and that is restricted or may contain restricted items.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerItem {
    pub item: ItemId,
    /// `None` counts for as long as the item is in the trash.
    pub until: Option<Timestamp>,
}

/// A document has left its name in what may be the first step of a save.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vacancy {
    pub document: ItemId,
    /// The name as it was spelled.
    pub name: String,
    pub user: UserId,
    /// The app password, API key or OAuth client that the user acted through.
    pub credential: Option<String>,
    pub until: Timestamp,
    /// `None` if the document was renamed to a backup.
    pub deletion: Option<Deletion>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deletion {
    /// The log index of the command.
    pub index: u64,
    /// The locks that it ended, and that a save puts back.
    pub locks: Vec<FileLock>,
}

/// A user's statement about the next item that they create under the name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeclaredPredecessor {
    pub user: UserId,
    /// `None` for a restricted item whose permissions are unknown.
    pub item: Option<ItemId>,
    pub until: Timestamp,
}

/// Where an item's restrictions were last carried over from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestrictionOrigin {
    /// `None` if the predecessor is unknown.
    pub predecessor: Option<ItemId>,
    pub at: Timestamp,
    /// Whether the item has no restrictions of its own from anywhere else.
    pub is_only_source: bool,
    /// `None` below [`feature::RESTRICTION_FACTS`], where a similar name was enough.
    pub fact: Option<Fact>,
}

/// What ties an item to the restricted item whose restrictions it gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Fact {
    /// It has that item's content.
    Content,
    /// It has one of the [exact names](node_base::name_forms) of a copy of that item.
    NameForm,
    /// A client that knows only paths has written it to that item's path.
    Path,
    /// Such a client has written it beside a restricted file, under a name that programs use while
    /// they save. Needs feature level 7.
    Temporary,
}

/// Version 1 of [`RestrictionOrigin`]. Frozen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestrictionOriginV1 {
    predecessor: Option<ItemId>,
    at: Timestamp,
    is_only_source: bool,
}

impl Upgrade for RestrictionOrigin {
    type Previous = Initial<RestrictionOriginV1>;
    const LEVEL: u32 = feature::RESTRICTION_FACTS;

    fn upgrade(old: RestrictionOriginV1) -> Self {
        let RestrictionOriginV1 { predecessor, at, is_only_source } = old;
        Self { predecessor, at, is_only_source, fact: None }
    }

    fn downgrade(&self) -> Option<RestrictionOriginV1> {
        let Self { predecessor, at, is_only_source, fact } = *self;
        fact.is_none().then_some(RestrictionOriginV1 { predecessor, at, is_only_source })
    }
}
