//! Planted bugs: deliberate faults that test whether the deterministic simulator detects them.
//!
//! Product code calls [`on`] where a bug would take effect. It can return true only with the cargo
//! feature `planted`, which only the simulator enables, and only on the thread that planted the
//! bug. In all other builds it is a constant `false`, and the faulty branch is compiled out.

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Bug {
    /// A Raft log entry is acknowledged before it is synced to disk.
    AcknowledgeBeforeSync,
    /// A linearizable read uses the local replica without waiting for the read index.
    ReadWithoutIndex,
    /// Garbage collection deletes a chunk that an upload or a commit has referenced again.
    CollectPinned,
    /// A chunk that is uploaded again reuses the generation (write id) of its deleted shards.
    ReuseGeneration,
    /// A restarted leader resumes leadership in its old term.
    ResumeAsLeader,
    /// A chunk that two file versions reference gets a reference count of one.
    CountOnce,
    /// The outcome of a request with an idempotency key is not kept.
    ForgetOutcome,
    /// The change feed returns only the first of two changes that were committed together.
    SkipChange,
    /// A shard is read without verifying its checksum.
    UncheckedShard,
    /// A job step is accepted from a holder whose lease has passed to another node.
    StaleJobHolder,
    /// A link's download cap is checked against the local replica only, not when it is counted.
    UncheckedLinkCap,
    /// Version pruning ignores legal holds.
    PruneHeldVersion,
    /// An editor's backup or temporary file does not get the ACL of its document.
    OpenBackup,
    /// A file lock does not stop the writes of other users.
    IgnoreLock,
    /// The folder names of a user's shares are computed again for every request.
    ForgetMountNames,
    /// A tenant can be given a mail domain that another tenant has.
    SharedDomain,
    /// Any user can replace the cluster's mail server.
    AnyoneSetsMailServer,
    /// A sign-in claims an account by its address although another identity is linked to it.
    ClaimLinkedAccount,
    /// A recovery code stays valid after its use.
    ReuseRecoveryCode,
    /// Off-boarding transfers a file but still counts it in the departing user's usage.
    KeepLeaverUsage,
    /// Directory sync leaves a disabled user active.
    IgnoreDirectoryStatus,
    /// A directory's password signs in to a local administrator's account.
    DirectoryClaimsAdministrator,
    /// A user keeps the first language that was saved.
    KeepFirstLanguage,
    /// A tenant keeps the first default quota that was saved.
    KeepFirstDefaultQuota,
    /// The encryption job finishes although chunks are still plain or under an old key.
    SkipConversion,
    /// Deleting a tenant leaves some of its rows behind.
    KeepDeletedTenantRows,
    /// A backup run that failed is recorded as complete.
    CompleteFailedBackup,
    /// A file or folder that is restored from a backup loses its ACL.
    DropRestoredAcl,
    /// A tenant import leaves out the ACLs.
    DropImportedAcls,
    /// The sync client does not recognize its own upload after a lost response.
    ForgetUploadIntent,
    /// The sync client forgets the moves and new folders of an interrupted pass.
    ForgetMoveIntent,
    /// The sync client drops the last synced state of a folder when it is excluded.
    ForgetExcludedBase,
    /// The sync client replaces a file that a program holds open for writing.
    ReplaceOpenFile,
    /// The sync client plans nothing until its transfers have ended.
    WaitForTransfers,
    /// The sync client uploads an item from another synced folder as a new one.
    CopyAcrossFolders,
    /// A chunk that has too few shards is not recorded as lost.
    IgnoreLostChunk,
    /// A backup with a corrupt or missing object is reported as verified.
    VerifyDamagedBackup,
    /// A revoked device's access token stays valid until it expires.
    RevokedDeviceKeepsToken,
    /// Off-boarding does not revoke the API keys that the departing user created.
    LeaverKeepsKeys,
    /// Deleting a comment loses the replies to it.
    DropRepliesWithComment,
    /// An ACL entry still counts after its end date.
    GrantOutlivesEnd,
    /// An allow entry for everyone also applies to guests.
    GuestInEveryone,
    /// A visitor of an upload-only link adds to a folder that another visitor has sent.
    MergeDroppedFolders,
    /// The commit of a file ignores the attributes that came with it.
    DropCommitAttributes,
    /// A moved item stays accessible to a token that is limited to its former folder.
    MovedItemStaysInReach,
    /// A write is acknowledged once each shard is stored, even if one node has most of them.
    StackShards,
    /// The reported failure tolerance ignores where the shards actually are.
    AssumeTolerance,
    /// Pruning deletes the only backup that holds a lost chunk.
    PruneLastCopy,
    /// Applying a batch of drive layout changes puts drained drives back into use.
    ForgetDrainedDrive,
    /// A member's move to another share leaves only the current versions for the owner.
    MoveTakesOldVersions,
    /// A file that is moved into a guest's folder brings its history along.
    MoveRevealsHistory,
    /// Delegated access, such as a link, outlives the suspension or deletion of its grantor.
    IgnoreDepartures,
    /// Renaming a tenant removes its brand's colour.
    ForgetBrandColor,
    /// The sync client restricts the new files beside a deleted restricted file.
    GuessNeighbour,
    /// The sync client restricts a new file that has the name of a deleted one in another folder.
    GuessNamesake,
    /// A file whose name starts with that of a restricted sibling gets its restrictions.
    GuessLookalike,
    /// The sync client does not look for the lock files of editors.
    IgnoreLockFile,
    /// A node runs on an older copy of its metadata, and so collects the newer shards as orphans.
    CollectNewerShards,
    /// A repeated import overwrites a password, link or comment that has changed since.
    ImportOverwritesEdit,
    /// An import's journal shows the parts of a change that was never completed.
    ShowUnfinishedJournal,
    /// An infected version is delivered once a newer one has replaced it.
    SkipGateForOldVersions,
    /// The copy of a file is not queued for its virus scan.
    ForgetCopyScan,
    /// The erasure code restores a missing shard with a wrong byte.
    WrongDecoding,
    /// The failure domains of a cluster with zones are its nodes.
    CountNodesAsZones,
    /// A link that is used up shows its visitors later files.
    IgnoreLinkCutoff,
    /// A version that could not be scanned is missing from the administrators' list.
    UnlistedUnscanned,
    /// The claim of a virus scan never ends while log time stands still.
    KeepStalledScans,
    /// A bulk job skips the item that follows a large folder.
    SkipBulkTask,
    /// A leader confirms a follower's read although the two are no quorum.
    SkipFollowerQuorum,
    /// An item that a link has left out gets no mark, and so appears later.
    ForgetLinkMark,
    /// The files of a drop zone's batch all go to the folder of the first.
    ReuseDroppedFolder,
    /// The release of an item that a connector keeps back is not stored.
    ForgetRelease,
    /// An imported user name stays taken after it was replaced.
    KeepFormerLogin,
    /// An imported version loses its original date.
    ForgetVersionDate,
    /// An import's override of a permission is audited every time.
    ForgetImportOverride,
    /// A user who leaves a group keeps the imported access that depends on it.
    IgnoreGroupBond,
    /// A change of permissions replaces the previous entry of the feed of all shares.
    ReuseTenantPosition,
    /// The position from which changes of groups are logged is not stored.
    ForgetGroupLogStart,
    /// A user's log of groups misses a change.
    ForgetGroupChange,
}

impl Bug {
    pub const ALL: [Self; 79] = [
        Self::AcknowledgeBeforeSync,
        Self::ReadWithoutIndex,
        Self::CollectPinned,
        Self::ReuseGeneration,
        Self::ResumeAsLeader,
        Self::CountOnce,
        Self::ForgetOutcome,
        Self::SkipChange,
        Self::UncheckedShard,
        Self::StaleJobHolder,
        Self::UncheckedLinkCap,
        Self::PruneHeldVersion,
        Self::OpenBackup,
        Self::IgnoreLock,
        Self::ForgetMountNames,
        Self::SharedDomain,
        Self::AnyoneSetsMailServer,
        Self::ClaimLinkedAccount,
        Self::ReuseRecoveryCode,
        Self::KeepLeaverUsage,
        Self::IgnoreDirectoryStatus,
        Self::DirectoryClaimsAdministrator,
        Self::KeepFirstLanguage,
        Self::KeepFirstDefaultQuota,
        Self::SkipConversion,
        Self::KeepDeletedTenantRows,
        Self::CompleteFailedBackup,
        Self::DropRestoredAcl,
        Self::DropImportedAcls,
        Self::ForgetUploadIntent,
        Self::ForgetMoveIntent,
        Self::ForgetExcludedBase,
        Self::ReplaceOpenFile,
        Self::WaitForTransfers,
        Self::CopyAcrossFolders,
        Self::IgnoreLostChunk,
        Self::VerifyDamagedBackup,
        Self::RevokedDeviceKeepsToken,
        Self::LeaverKeepsKeys,
        Self::DropRepliesWithComment,
        Self::GrantOutlivesEnd,
        Self::GuestInEveryone,
        Self::MergeDroppedFolders,
        Self::DropCommitAttributes,
        Self::MovedItemStaysInReach,
        Self::StackShards,
        Self::AssumeTolerance,
        Self::PruneLastCopy,
        Self::ForgetDrainedDrive,
        Self::MoveTakesOldVersions,
        Self::MoveRevealsHistory,
        Self::IgnoreDepartures,
        Self::ForgetBrandColor,
        Self::GuessNeighbour,
        Self::GuessNamesake,
        Self::GuessLookalike,
        Self::IgnoreLockFile,
        Self::CollectNewerShards,
        Self::ImportOverwritesEdit,
        Self::ShowUnfinishedJournal,
        Self::SkipGateForOldVersions,
        Self::ForgetCopyScan,
        Self::WrongDecoding,
        Self::CountNodesAsZones,
        Self::IgnoreLinkCutoff,
        Self::UnlistedUnscanned,
        Self::KeepStalledScans,
        Self::SkipBulkTask,
        Self::SkipFollowerQuorum,
        Self::ForgetLinkMark,
        Self::ReuseDroppedFolder,
        Self::ForgetRelease,
        Self::KeepFormerLogin,
        Self::ForgetVersionDate,
        Self::ForgetImportOverride,
        Self::IgnoreGroupBond,
        Self::ReuseTenantPosition,
        Self::ForgetGroupLogStart,
        Self::ForgetGroupChange,
    ];
}

#[cfg(feature = "planted")]
thread_local! {
    static PLANTED: std::cell::Cell<Option<Bug>> = const { std::cell::Cell::new(None) };
}

/// Plants a bug on this thread, replacing the previous one.
#[cfg(feature = "planted")]
pub fn plant(bug: Option<Bug>) {
    PLANTED.set(bug);
}

#[cfg(feature = "planted")]
pub fn on(bug: Bug) -> bool {
    PLANTED.get() == Some(bug)
}

#[cfg(not(feature = "planted"))]
pub const fn on(_: Bug) -> bool {
    false
}
