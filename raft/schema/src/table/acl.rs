//! Access control lists: allow and deny entries on a share's root, a folder or a file.
//!
//! Only a target's own entries are stored. Inherited ones are evaluated on each access.

use node_base::plant::{self, Bug};
use node_base::{AceId, PermissionSet, ShareId, TenantId, Timestamp};
use serde::{Deserialize, Serialize};

use super::item::{ItemId, Items};
use super::key::{KeyReader, Part};
use super::people::Principal;
use super::share::Shares;
use super::tables;
use crate::table::share::Member;

tables! {
    /// A target without entries of its own has no row.
    Acls(40, "lists"): (TenantId, Target) => Vec<Entry>,
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore BuiltIn,
        where child_of Items[0, 1], child_of Shares[0, 1];
    /// The items that have own entries or do not inherit. Permissions can change only at these.
    ItemsWithAcl(41, "listed"): (TenantId, ShareId, ItemId) => (),
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore BuiltIn,
        where child_of Shares[0, 1], child_of Items[0, 2];
    /// A row is deleted with its item's, which can be long after the purge began, so readers must
    /// check that the item exists.
    AclsByTrustee(42, "named"): (TenantId, Trustee, Target) => (),
        owner Tenant, tenant_archive Exported, on_item copy Nothing, move BuiltIn, restore BuiltIn,
        where child_of Items[0, 2], child_of Shares[0, 2];
}

/// What an ACL belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Target {
    Share(ShareId),
    Item(ItemId),
}

impl Part for Target {
    const NAMES_ITEM: bool = true;

    fn write(&self, bytes: &mut Vec<u8>) {
        match self {
            Self::Share(share) => {
                bytes.push(2);
                bytes.extend(share.to_bytes());
            }
            Self::Item(item) => item.write(bytes),
        }
    }

    fn read(reader: &mut KeyReader<'_>) -> Option<Self> {
        use node_base::{FileId, FolderId};
        match (reader.array()?, reader.array()?) {
            ([0], id) => Some(Self::Item(ItemId::Folder(FolderId::from_bytes(id)))),
            ([1], id) => Some(Self::Item(ItemId::File(FileId::from_bytes(id)))),
            ([2], id) => Some(Self::Share(ShareId::from_bytes(id))),
            _ => None,
        }
    }
}

/// The users to whom an entry applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Trustee {
    User(node_base::UserId),
    Group(node_base::GroupId),
    /// Every user of the tenant. An allow entry leaves out guests.
    Everyone,
    /// The owner of whatever inherits the entry.
    CreatorOwner,
    /// Marks an *owner limit*, which is inherited like any entry but decides no permission. Where
    /// it applies, owning an item gives rights only to this user, who made the restriction, and
    /// only while they can read the item. Windows has OWNER RIGHTS for this. From feature level 6.
    OwnersExcept(node_base::UserId),
}

impl Part for Trustee {
    fn write(&self, bytes: &mut Vec<u8>) {
        let (kind, id) = match self {
            Self::User(user) => (0, user.to_bytes()),
            Self::Group(group) => (1, group.to_bytes()),
            Self::Everyone => (2, [0; 16]),
            Self::CreatorOwner => (3, [0; 16]),
            Self::OwnersExcept(user) => (4, user.to_bytes()),
        };
        bytes.push(kind);
        bytes.extend(id);
    }

    fn read(reader: &mut KeyReader<'_>) -> Option<Self> {
        use node_base::{GroupId, UserId};
        match (reader.array()?, reader.array()?) {
            ([0], id) => Some(Self::User(UserId::from_bytes(id))),
            ([1], id) => Some(Self::Group(GroupId::from_bytes(id))),
            ([2], _) => Some(Self::Everyone),
            ([3], _) => Some(Self::CreatorOwner),
            ([4], id) => Some(Self::OwnersExcept(UserId::from_bytes(id))),
            _ => None,
        }
    }
}

impl From<Principal> for Trustee {
    fn from(principal: Principal) -> Self {
        match principal {
            Principal::User(user) => Self::User(user),
            Principal::Group(group) => Self::Group(group),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Effect {
    Deny,
    Allow,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum AppliesTo {
    ThisAndChildren,
    ThisOnly,
    ChildrenOnly,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredEntry", into = "StoredEntry")]
pub struct Entry {
    pub id: AceId,
    pub trustee: Trustee,
    pub effect: Effect,
    /// Empty for a copied membership, whose current role decides. In a
    /// [`PreviousAcl`](super::change::PreviousAcl), it is what the membership granted.
    pub permissions: PermissionSet,
    pub applies_to: AppliesTo,
    /// 0 for an entry made here, n for one copied from n levels up.
    pub layer: u16,
    /// Set if the entry was copied from a share membership, whose role and expiry it follows.
    pub membership: Option<Membership>,
    /// From feature level 4. Every copy of the entry keeps it. A deny entry has one only while it
    /// is held for a group's former member.
    pub grant: Option<Grant>,
}

impl Entry {
    /// Returns the entry for [`Trustee::OwnersExcept`]. It is a deny entry, because whatever
    /// derives one ACL from another keeps those.
    pub fn owner_limit(id: AceId, except: node_base::UserId) -> Self {
        Self {
            id,
            trustee: Trustee::OwnersExcept(except),
            effect: Effect::Deny,
            permissions: node_base::Permission::ManagePermissions.into(),
            applies_to: AppliesTo::ThisAndChildren,
            layer: 0,
            membership: None,
            grant: None,
        }
    }

    pub fn is_owner_limit(&self) -> bool {
        matches!(self.trustee, Trustee::OwnersExcept(_))
    }

    /// Returns a *link mark*, which hides its item from the links on the folders above it that were
    /// created up to `grant.granted_at`. It allows nothing, and no request can add an entry of this
    /// form. From feature level 6.
    pub fn link_mark(id: AceId, grant: Grant) -> Self {
        Self {
            id,
            trustee: Trustee::CreatorOwner,
            effect: Effect::Allow,
            permissions: PermissionSet::NONE,
            applies_to: AppliesTo::ThisOnly,
            layer: 0,
            membership: None,
            grant: Some(grant),
        }
    }

    pub fn is_link_mark(&self) -> bool {
        (self.trustee, self.effect, self.applies_to)
            == (Trustee::CreatorOwner, Effect::Allow, AppliesTo::ThisOnly)
    }

    pub fn expires_at(&self) -> Option<Timestamp> {
        self.grant?.expires_at
    }

    pub fn is_live(&self, now: Timestamp) -> bool {
        self.expires_at().is_none_or(|end| now < end) || plant::on(Bug::GrantOutlivesEnd)
    }

    /// Returns whether this entry counts for at least as long as the other.
    pub fn outlasts(&self, other: &Self) -> bool {
        self.expires_at().is_none_or(|end| other.expires_at().is_some_and(|theirs| theirs <= end))
    }
}

pub fn ends(entries: &[Entry]) -> std::collections::BTreeSet<Timestamp> {
    entries.iter().filter_map(Entry::expires_at).collect()
}

/// Who gave access, when, and until when.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    pub granted_by: node_base::UserId,
    pub granted_at: Timestamp,
    pub expires_at: Option<Timestamp>,
}

/// The encoding of an [`Entry`], which is part of several released rows and commands.
#[derive(Serialize, Deserialize)]
struct StoredEntry(AceId, Trustee, Effect, PermissionSet, AppliesTo, u16, StoredOrigin);

/// The first two variants have the bytes of the `Option<Membership>` that releases wrote.
#[derive(Serialize, Deserialize)]
enum StoredOrigin {
    Plain,
    Membership(Membership),
    Granted(Option<Membership>, Grant),
}

impl From<Entry> for StoredEntry {
    fn from(it: Entry) -> Self {
        let origin = match (it.membership, it.grant) {
            (None, None) => StoredOrigin::Plain,
            (Some(membership), None) => StoredOrigin::Membership(membership),
            (membership, Some(grant)) => StoredOrigin::Granted(membership, grant),
        };
        Self(it.id, it.trustee, it.effect, it.permissions, it.applies_to, it.layer, origin)
    }
}

impl From<StoredEntry> for Entry {
    fn from(stored: StoredEntry) -> Self {
        let StoredEntry(id, trustee, effect, permissions, applies_to, layer, origin) = stored;
        let (membership, grant) = match origin {
            StoredOrigin::Plain => (None, None),
            StoredOrigin::Membership(membership) => (Some(membership), None),
            StoredOrigin::Granted(membership, grant) => (membership, Some(grant)),
        };
        Self { id, trustee, effect, permissions, applies_to, layer, membership, grant }
    }
}

/// What a copied entry stands for. It means nothing where the item has moved to another share.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Membership {
    pub share: ShareId,
    /// `None` stands for the READ that a public share gives to all users.
    pub principal: Option<Principal>,
}

impl From<&Member> for Grant {
    fn from(member: &Member) -> Self {
        let Member { added_by, added_at, expires_at, .. } = *member;
        Self { granted_by: added_by, granted_at: added_at, expires_at }
    }
}
