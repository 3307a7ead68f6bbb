//! A tenant's LDAP directory, the state of its sync, and the users and groups that it manages. A
//! *link* ties a user or group to its LDAP entry. A *relink* moves the link to another entry, once
//! an administrator confirms it.

use node_base::{GroupId, NodeId, Sha256, TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::people::{Groups, Users};
use super::tables;
use crate::secret::SealedSecret;

tables! {
    Directories(345, "directories"): (TenantId,) => Directory,
        owner Tenant, tenant_archive Exported;
    DirectoryStates(346, "directory_states"): (TenantId,) => SyncState,
        owner Tenant, tenant_archive Exported, where child_of Directories[0];
    /// Like a user's row, it outlives the user's deletion, so that a leaver is not recreated.
    DirectoryUsers(347, "directory_users"): (TenantId, UserId) => UserLink,
        owner Tenant, tenant_archive Exported, where child_of Directories[0];
    DirectoryGroups(348, "directory_groups"): (TenantId, GroupId) => EntryIds,
        owner Tenant, tenant_archive Exported,
        where deleted_with Groups[0, 1], child_of Directories[0];
    /// The links of a disconnected directory, each with the user's revision at that time.
    FormerDirectoryUsers(870, "former_directory_users"): (TenantId, UserId) => (UserLink, u64),
        owner Tenant, tenant_archive Exported;
    FormerDirectoryGroups(871, "former_directory_groups"): (TenantId, GroupId) => EntryIds,
        owner Tenant, tenant_archive Exported, where deleted_with Groups[0, 1];
    /// By [`ListKind`]. An empty list has no row.
    DirectoryLists(872, "directory_lists"): (TenantId, u8) => ChangeList,
        owner Tenant, tenant_archive Omitted, where child_of Directories[0];
    /// By [`ListKind`], list id and page number. Only a list's last page is not full.
    DirectoryListPages(873, "directory_list_pages"):
        (TenantId, u8, Sha256, u32) => Vec<ListedChange>,
        owner Tenant, tenant_archive Omitted, where child_of Directories[0];
    /// The relinks that a confirmation left out, by [`ListedChange::key`].
    RefusedRelinks(903, "refused_relinks"): (TenantId, Sha256) => (),
        owner Tenant, tenant_archive Exported, where child_of Directories[0];
    RemovalReviews(895, "directory_removal_reviews"): (TenantId,) => RemovalReview,
        owner Tenant, tenant_archive Omitted, where child_of Directories[0];
    /// The directories that check their users' passwords, and since when.
    DirectorySignIns(940, "directory_sign_ins"): (TenantId,) => Timestamp,
        owner Tenant, tenant_archive Exported, where child_of Directories[0];
    /// The directories whose URL a super administrator has allowed to be on a private network.
    PrivateDirectories(941, "private_directories"): (TenantId,) => (),
        owner Tenant, tenant_archive Omitted, where child_of Directories[0];
    /// By a random id. A row exists from a sign-in until its second check has a result.
    PendingRechecks(1130, "pending_rechecks"): (TenantId, UserId, u64) => PendingRecheck,
        owner Tenant, tenant_archive Exported, where deleted_with Users[0, 1];
}

/// A directory has accepted a password that may be the user's previous one. The password itself is
/// only in the memory of `node`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingRecheck {
    /// What the user's row held at the sign-in.
    pub phc: String,
    pub node: NodeId,
    /// When the user's access ends unless the check has run.
    pub deadline: Timestamp,
}

/// The changes in one list. It counts the rest.
pub const LISTED_MAX: usize = 100_000;

/// Problems that a report lists. It counts the rest.
const PROBLEMS_MAX: usize = 100;
const PROBLEM_BYTES_MAX: usize = 255;
/// An entry's current SID and those from before domain migrations.
pub const SIDS_MAX: usize = 16;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Directory {
    pub settings: DirectorySettings,
    pub password: SealedSecret,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum DirectoryKind {
    #[default]
    ActiveDirectory,
    Ldap,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct DirectorySettings {
    pub kind: DirectoryKind,
    pub url: String,
    pub ca_certificate: Option<String>,
    pub bind_dn: String,
    pub base_dn: String,
    pub user_base_dn: Option<String>,
    pub user_filter: Option<String>,
    pub group_base_dn: Option<String>,
    pub group_filter: Option<String>,
    pub email_attribute: Option<String>,
    pub link_existing_groups: bool,
    /// With 0, a sync runs only on request.
    pub interval_minutes: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub enum SyncMode {
    #[default]
    Normal,
    /// Reads the directory and changes nothing.
    DryRun,
    /// Also makes the removals that the previous sync held back.
    ConfirmRemovals,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct SyncState {
    pub requested: Option<SyncMode>,
    pub next_at: Option<Timestamp>,
    pub running: Option<SyncReport>,
    pub last: Option<SyncReport>,
    pub succeeded_at: Option<Timestamp>,
    /// Further attempts would lock the directory's account.
    pub is_password_rejected: bool,
}

impl SyncState {
    /// A running sync stays due, so that another node repeats it if its own node stops.
    pub fn is_due(&self, now: Timestamp) -> bool {
        let is_scheduled = self.next_at.is_some_and(|at| at <= now);
        !self.is_password_rejected
            && (is_scheduled || self.requested.is_some() || self.running.is_some())
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct SyncReport {
    /// The log index at which the sync began. Commands of earlier syncs are rejected.
    pub run: u64,
    pub mode: SyncMode,
    pub started_at: Timestamp,
    pub found: ReadSummary,
    pub changes: u32,
    pub problem_count: u32,
    /// By the name of a user or group.
    pub problems: Vec<(String, Problem)>,
    pub error: Option<String>,
}

impl SyncReport {
    pub fn add_problem(&mut self, name: &str, problem: Problem) {
        self.problem_count = self.problem_count.saturating_add(1);
        // Only one run reports a pause, so the problems that every run repeats must not hide it.
        let position = match problem {
            Problem::PausesIntegration => self.problems.partition_point(|it| it.1 == problem),
            _ => self.problems.len(),
        };
        let name = &name[..name.floor_char_boundary(PROBLEM_BYTES_MAX)];
        self.problems.insert(position, (name.to_owned(), problem));
        self.problems.truncate(PROBLEMS_MAX);
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ReadSummary {
    pub users: u32,
    pub groups: u32,
    /// Users, groups and memberships that are missing, and are kept until that is confirmed.
    pub held_removals: u32,
}

/// Why an entry was not synced, or needs an administrator's attention.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Problem {
    NoEmail,
    EmailTaken,
    NameTaken,
    ProtectedAccount,
    UnknownStatus,
    TooManyGroups,
    InvalidValue,
    /// From `feature::DIRECTORY_REVIEWS`.
    NewId,
    /// An ACL has no room for the deny entries that a user keeps from a group. From level 5.
    AclFull,
    /// A guest has a user's new address. From `feature::GUEST_ADDRESS_REPORTS`.
    EmailOfGuest,
    /// A user's suspension pauses an integration. From `feature::DIRECTORY_EFFECTS`.
    PausesIntegration,
}

/// What identifies an entry of the directory. Only the GUID never changes.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct EntryIds {
    pub guid: Vec<u8>,
    pub sids: Vec<String>,
    /// The user principal name, which an identity provider may send in place of the address.
    pub sign_in_name: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserLink {
    pub ids: EntryIds,
    /// The sync lifts only its own suspensions.
    pub is_suspended_by_sync: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ListKind {
    /// What the last run would have changed, if it was a dry run.
    Planned = 0,
    Removals = 1,
    Relinks = 2,
}

/// The lists of removals that a confirmation without a list's id can mean.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemovalReview {
    /// The first one since the last confirmation.
    pub first: Option<Sha256>,
    /// The one that the last requested sync found, and who requested it.
    pub requested: Option<(UserId, Sha256)>,
    /// Who waits for a requested sync to end.
    pub requester: Option<UserId>,
}

/// Changes for an administrator to review.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeList {
    /// A hash of the changes, so that a review stays valid while syncs find the same ones.
    pub id: Sha256,
    /// Includes the changes beyond [`LISTED_MAX`].
    pub total: u32,
    /// Set from a confirmation until its sync ends: the folded names that it leaves out.
    pub confirmed_except: Option<Vec<String>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedChange {
    /// Identifies a removal or relink by ids, since names can pass to someone else.
    pub key: Option<Sha256>,
    pub action: ListedAction,
    /// A user's address or a group's name.
    pub name: String,
    pub detail: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ListedAction {
    CreateUser,
    LinkUser,
    ConvertGuest,
    UpdateUser,
    SuspendUser,
    ActivateUser,
    RelinkUser,
    CreateGroup,
    LinkGroup,
    UpdateGroup,
    RemoveGroupSids,
    RelinkGroup,
    AddMember,
    RemoveMember,
    /// From `feature::DIRECTORY_EFFECTS`.
    SignOutUser,
}
