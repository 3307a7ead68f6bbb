//! Commands with which an import from another system sets what no ordinary command can.
//!
//! An import is repeated, and must not overwrite what users have changed meanwhile. So a command
//! returns a *stamp*, the digest of the value that it was given. A later command overwrites a value
//! only if it names that value's stamp in `replaces`.

use node_base::{
    AceId, ConnectorId, FileId, FolderId, GroupId, PermissionSet, Role, Sha256, Timestamp, UserId,
    sha256,
};
use serde::{Deserialize, Serialize};

use super::commands;
use crate::table::acl::{AppliesTo, Effect, Target};
use crate::table::import::GroupBond;
use crate::table::item::ItemId;
use crate::table::link::{LinkKind, LinkSecrets};
use crate::table::people::Principal;

/// The most items, and versions of all of them, in one command.
pub const ATTRIBUTIONS_MAX: usize = 1_000;
pub const ATTRIBUTED_VERSIONS_MAX: usize = 10_000;
pub const JOURNAL_PART_BYTES_MAX: usize = 256 << 10;

commands! {
    /// An *operator* is a super administrator. The other commands need a tenant's administrator.
    pub enum ImportCommand in Command::Import {
        /// For operators. The password is the user's own, so it does not end with the caller.
        ImportPassword { user: UserId, hash: String, replaces: Option<Sha256> } -> ImportOutcome,
            feature_level 6, by User, escalates_to SignInAs(*user), outlives_caller Nothing,
            tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        /// For operators. Sets or removes the user name that works in place of the address.
        ImportLogin { user: UserId, login: Option<String> } -> (), feature_level 6, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        /// Changes the members and the ACL of a target together.
        ImportAccess { target: Target, change: Box<AccessChange> } -> (), feature_level 6, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        /// Gives items and versions that the caller has written to other users, and returns how
        /// many items changed. Authors and dates need an operator.
        ImportAttributions { items: Vec<Attribution> } -> u32, feature_level 6, by User,
            escalates_to WriteContent, outlives_caller Nothing, tenant_alive ViaCaller,
            guests Refused, scoped_tokens Refused;
        /// For operators. Creates or changes the link with this token, which depends only on its
        /// creator.
        ImportLink { link: Box<ImportedLink>, replaces: Option<Sha256> } -> ImportOutcome,
            feature_level 6, by User, escalates_to WriteContent, outlives_caller Nothing,
            tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        /// Revokes the tenant's link whose token has this digest, if there is one.
        RevokeImportedLink { token: Sha256 } -> (), feature_level 6, by User, escalates_to Nothing,
            tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        /// For operators. Writes the comment that `key` names on this file, or deletes it.
        ImportComment {
            file: FileId,
            key: String,
            comment: Option<Box<ImportedComment>>,
            replaces: Option<Sha256>,
        } -> ImportOutcome, feature_level 6, by User, escalates_to WriteContent,
            outlives_caller Nothing, tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        ImportFavorite { user: UserId, target: Target, is_favorite: bool } -> (), feature_level 6,
            by User, escalates_to Nothing, tenant_alive ViaCaller, guests Refused,
            scoped_tokens Refused;
        /// Returns the guest with this address, or a new one who gets no invitation. The caller is
        /// the default sponsor.
        ImportGuest { email: String, name: String, sponsor: Option<UserId> } -> UserId,
            feature_level 7, by User, escalates_to Nothing, tenant_alive ViaCaller, guests Refused,
            scoped_tokens Refused;
        /// Lets the directory's group of the same name take this one over while it is empty.
        AwaitGroup { group: GroupId } -> (), feature_level 7, by User, escalates_to Nothing,
            tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        /// Replaces the bonds that a user has on these targets. One without groups is removed.
        SetGroupBonds { user: UserId, bonds: Vec<GroupBond> } -> (), feature_level 7, by User,
            escalates_to Nothing, tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        /// Gives a share the ACL entries of a folder at its top, whose contents are to move there.
        RaiseAcl { folder: FolderId } -> (), feature_level 7, by User, escalates_to Nothing,
            tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        WriteJournal { id: Sha256, writer: String, step: Box<JournalStep> } -> (), feature_level 7,
            by User, escalates_to Nothing, tenant_alive ViaCaller, guests Refused,
            scoped_tokens Refused;
        /// Empties a journal at once, and deletes some of its parts. Returns 0 when it is gone.
        DeleteJournal { id: Sha256 } -> u32, feature_level 7, by User, escalates_to Nothing,
            tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
        /// Says that a connector moves its source in, so that its ACLs are to outlast it.
        MarkMove { connector: ConnectorId } -> (), feature_level 7, by User, escalates_to Nothing,
            tenant_alive ViaCaller, guests Refused, scoped_tokens Refused;
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum JournalStep {
    /// Becomes the writer, unless another one is active. It drops an incomplete change.
    Claim {
        name: String,
    },
    /// Stays the writer.
    Renew,
    /// Adds the next part. Repeating it changes nothing.
    Append {
        number: u64,
        data: Vec<u8>,
        /// The part completes a change.
        is_last: bool,
        /// That change replaces the whole log.
        replaces_all: bool,
    },
    Release,
}

/// Returns the digest by which a later command names a value.
pub fn stamp_of(value: &impl Serialize) -> Sha256 {
    sha256(&postcard::to_extend(value, Vec::new()).expect("imported values are plain data"))
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImportStatus {
    Created,
    Updated,
    Unchanged,
    /// The stored value is not the one that `replaces` names, so it stays.
    Kept,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportOutcome {
    pub status: ImportStatus,
    pub stamp: Sha256,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessChange {
    /// Only for a share.
    pub members: Vec<ImportedMember>,
    /// Unknown ids are ignored.
    pub remove: Vec<AceId>,
    pub add: Vec<ImportedEntry>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedMember {
    pub principal: Principal,
    /// `None` removes the member.
    pub role: Option<Role>,
    pub expires_at: Option<Timestamp>,
}

/// Replaces the entry with the same principal, effect, `applies_to` and layer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedEntry {
    pub principal: Principal,
    pub effect: Effect,
    pub permissions: PermissionSet,
    pub applies_to: AppliesTo,
    /// A denial in layer 1 comes after the allow entries in layer 0.
    pub layer: u16,
    pub expires_at: Option<Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attribution {
    pub item: ItemId,
    pub owner: Option<UserId>,
    /// The item's creator, and the author of each version that names none.
    pub author: Option<UserId>,
    pub versions: Vec<VersionAttribution>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct VersionAttribution {
    pub number: u32,
    pub author: Option<UserId>,
    pub created_at: Option<Timestamp>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedLink {
    pub root: Target,
    pub creator: UserId,
    pub secrets: LinkSecrets,
    pub terms: LinkTerms,
}

/// What an import sets in a link. It leaves the other settings alone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkTerms {
    pub kind: LinkKind,
    pub password_hash: Option<String>,
    pub expires_at: Option<Timestamp>,
    pub max_downloads: Option<u64>,
    pub name: Option<String>,
    pub message: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportedComment {
    /// The caller by default.
    pub author: Option<UserId>,
    pub text: String,
    pub created_at: Timestamp,
    /// The key of another comment. If that is missing, this one starts a thread.
    pub reply_to: Option<String>,
    /// Those who cannot read the file are dropped.
    pub mentions: Vec<UserId>,
}
