//! Commands that sync a tenant's users and groups from LDAP. A *link* ties one of them to its
//! entry. A *relink* moves the link to another entry, and waits in a list for an administrator's
//! confirmation. A `Belonging` is something that keeps working after the user who set it up has
//! left.

use node_base::{GroupId, Sha256, TenantId, Timestamp, UserId};
use serde::{Deserialize, Serialize};

use super::commands;
use crate::secret::SealedSecret;
use crate::table::belonging::Belonging;
use crate::table::directory_sync::{
    DirectorySettings, EntryIds, ListKind, ListedChange, PendingRecheck, Problem, ReadSummary,
    SyncMode,
};

pub const CHANGES_MAX: usize = 100;

commands! {
    pub enum DirectorySyncCommand in Command::DirectorySync {
        /// Cancels a running sync. Without `password`, keeps the one for the same server.
        Configure { settings: Box<DirectorySettings>, password: Option<SealedSecret> }
            -> (), feature_level 3, by User, escalates_to Administrator,
            outlives_caller Changed(Belonging::DirectorySync), tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        /// Users and groups stay. Their links have no effect until a directory is connected.
        Remove {} -> (), feature_level 3, by User, escalates_to Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        Request { mode: SyncMode } -> (), feature_level 3, by User, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens Refused;
        /// Starts the sync that is due, replacing a running one. Returns its number.
        Begin { tenant: TenantId } -> u64, feature_level 3, by Node, escalates_to Nothing,
            tenant_alive ViaRows;
        /// A change that breaks a rule is skipped and reported.
        Apply { tenant: TenantId, run: u64, changes: Vec<Change> } -> (), feature_level 3, by Node,
            escalates_to Nothing, tenant_alive ViaRows;
        Finish { tenant: TenantId, run: u64, result: Result<ReadSummary, SyncFailure> }
            -> (), feature_level 3, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Stores a part of a list that is not published yet.
        AddListPage {
            tenant: TenantId, run: u64, kind: ListKind, id: Sha256, page: u32,
            changes: Vec<ListedChange>
        } -> (), feature_level 5, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Replaces the list of this kind.
        PublishList { tenant: TenantId, run: u64, kind: ListKind, id: Sha256, total: u32 }
            -> (), feature_level 5, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Starts a sync that makes the listed removals or relinks, if they still apply.
        ConfirmList { id: Sha256, except: Vec<String> } -> (), feature_level 5, by User,
            escalates_to Administrator, outlives_caller Nothing, tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        /// Like `Remove`, but also deletes the links.
        ForgetDirectory {} -> (), feature_level 5, by User, escalates_to Nothing,
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens Refused;
        /// Like `Configure`, and lets this URL be on a private network. For super administrators.
        ConfigurePrivate { settings: Box<DirectorySettings>, password: Option<SealedSecret> }
            -> (), feature_level 5, by User, escalates_to Administrator,
            outlives_caller Changed(Belonging::DirectorySync), tenant_alive ViaCaller,
            guests IfPermitted, scoped_tokens Refused;
        /// Sets whether synced users sign in with the directory's password.
        SetDirectorySignIn { is_enabled: bool } -> (), feature_level 5, by User,
            escalates_to Administrator, outlives_caller Changed(Belonging::DirectorySync),
            tenant_alive ViaCaller, guests IfPermitted, scoped_tokens Refused;
        /// Records the stamp of a user's password, if the entry has one. `old_phc` was stored
        /// before the entry was read, so that a slow read cannot undo a later one.
        NotePasswordStamp {
            user: (TenantId, UserId),
            old_phc: String,
            stamp: Option<PasswordStamp>,
        } -> (), feature_level 5, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Ends a user's sessions and app passwords, because their previous password has signed
        /// in. `phc` was stored at that sign-in, so that a repeated command ends nothing more.
        RevokePreviousPassword { user: (TenantId, UserId), phc: String }
            -> (), feature_level 6, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Records that an accepted password must be checked again.
        BeginRecheck { user: (TenantId, UserId), id: u64, pending: PendingRecheck }
            -> (), feature_level 7, by Node, escalates_to Nothing, tenant_alive ViaRows;
        /// Removes a pending check. If it has not run, the user's sessions and app passwords end.
        EndRecheck { user: (TenantId, UserId), id: u64, has_run: bool }
            -> (), feature_level 7, by Node, escalates_to Nothing, tenant_alive ViaRows;
    }
}

/// What a directory shows of the last change of a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PasswordStamp {
    /// Active Directory shows the year 1601 after a reset, so a later change can be earlier.
    pub changed_at: Timestamp,
    /// An administrator has set the password, and the user must change it.
    pub is_reset: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Links the account with this address, or creates one.
    AddUser {
        ids: EntryIds,
        email: String,
        name: String,
        is_active: bool,
    },
    UpdateUser {
        user: UserId,
        ids: EntryIds,
        email: String,
        name: String,
    },
    SetActive {
        user: UserId,
        is_active: bool,
    },
    SaveGroup {
        existing: Option<GroupId>,
        ids: EntryIds,
        name: String,
    },
    SetMember {
        group: GroupId,
        user: UserId,
        is_member: bool,
    },
    /// Only adds to the report.
    Skip {
        name: String,
        problem: Problem,
    },
    /// Links a user to another entry. From level 5.
    RelinkUser {
        user: UserId,
        guid: Vec<u8>,
        name: String,
    },
    /// Links a group to another entry. From level 5.
    RelinkGroup {
        group: GroupId,
        guid: Vec<u8>,
        name: String,
    },
    /// Removes a member of a group that has left the directory. The user keeps the group's deny
    /// entries. From level 5.
    LeaveMissingGroup {
        group: GroupId,
        user: UserId,
    },
    /// Like `NotePasswordStamp`, and counts as a change if it signs the user out. From
    /// `feature::DIRECTORY_EFFECTS`.
    NotePassword {
        user: UserId,
        old_phc: String,
        stamp: Option<PasswordStamp>,
    },
    /// Gives a user the directory's user name, if it is free. From `feature::DIRECTORY_LOGINS`.
    SetLogin {
        user: UserId,
        login: String,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncFailure {
    pub message: String,
    pub is_password_rejected: bool,
}
