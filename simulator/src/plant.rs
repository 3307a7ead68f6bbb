//! Tests the checks with planted bugs: deliberate faults in product code that only the simulator
//! can enable. Each must cause a violation within [`SEEDS_MAX`] seeds.

use std::sync::{Mutex, PoisonError};

use node_base::plant::Bug;

use crate::options::{DamageLimit, Directed, DriveTrial, Options, Seed, Workload};
use crate::run::{Run, RunResult};
use crate::scenario::directed;
use crate::sync::script::{Obstacle, Routine, Script, SyncOptions, Theme};

/// Returns a bug's name on the command line, and its description.
#[allow(clippy::too_many_lines, reason = "one arm for each bug")]
pub(crate) const fn name(bug: Bug) -> (&'static str, &'static str) {
    match bug {
        Bug::AcknowledgeBeforeSync => ("acknowledge-before-sync", "a log entry is not synced"),
        Bug::ReadWithoutIndex => ("read-without-index", "a read skips the leader's commit index"),
        Bug::CollectPinned => ("collect-pinned", "a chunk that is needed again is collected"),
        Bug::ReuseGeneration => ("reuse-generation", "a new copy gets an earlier generation"),
        Bug::ResumeAsLeader => ("resume-as-leader", "a restarted leader keeps its old term"),
        Bug::StackShards => ("stack-shards", "a write is acknowledged without redundancy"),
        Bug::CountNodesAsZones => ("count-nodes-as-zones", "a write counts nodes, not zones"),
        Bug::AssumeTolerance => ("assume-tolerance", "status ignores where the shards are"),
        Bug::PruneLastCopy => ("prune-last-copy", "pruning deletes a lost chunk's last copy"),
        Bug::ForgetDrainedDrive => ("forget-drained-drive", "a layout change ends a drive's drain"),
        Bug::CollectNewerShards => ("collect-newer-shards", "a node runs on older metadata"),
        Bug::CountOnce => ("count-once", "a chunk of two versions is counted once"),
        Bug::ForgetOutcome => ("forget-outcome", "an idempotent result is not stored"),
        Bug::SkipChange => ("skip-change", "the feed returns only one change of a commit"),
        Bug::UncheckedShard => ("unchecked-shard", "a read does not verify its shards"),
        Bug::UncheckedLinkCap => ("unchecked-link-cap", "a link counts downloads past its cap"),
        Bug::MergeDroppedFolders => ("merge-dropped", "visitors write into each other's folders"),
        Bug::PruneHeldVersion => ("prune-held-version", "version pruning ignores legal holds"),
        Bug::OpenBackup => ("open-backup", "a backup does not get its document's restrictions"),
        Bug::ClaimLinkedAccount => {
            ("claim-linked-account", "a second subject claims an account by its address")
        }
        Bug::ReuseRecoveryCode => ("reuse-recovery-code", "a used recovery code stays valid"),
        Bug::KeepLeaverUsage => {
            ("keep-leaver-usage", "a file that is handed over stays in the leaver's usage")
        }
        Bug::LeaverKeepsKeys => ("leaver-keeps-keys", "a leaver's API keys stay valid"),
        Bug::IgnoreDepartures => ("ignore-departures", "a key outlives its suspended source"),
        Bug::GrantOutlivesEnd => ("grant-outlives-end", "a grant still counts after its end date"),
        Bug::GuestInEveryone => ("guest-in-everyone", "an entry for everyone applies to guests"),
        Bug::RevokedDeviceKeepsToken => ("keep-device-token", "a revoked device keeps access"),
        Bug::KeepFirstLanguage => ("keep-first-language", "a user's language cannot be changed"),
        Bug::KeepFirstDefaultQuota => ("keep-default-quota", "a default quota cannot be changed"),
        Bug::ForgetBrandColor => ("forget-brand-color", "renaming a tenant removes its colour"),
        Bug::SkipConversion => ("skip-conversion", "the encryption job skips chunks"),
        Bug::KeepDeletedTenantRows => ("keep-tenant-rows", "a deleted tenant leaves rows behind"),
        Bug::DropRestoredAcl => ("drop-restored-acl", "a restored item loses its ACL"),
        Bug::DropImportedAcls => ("drop-imported-acls", "a tenant import leaves out the ACLs"),
        Bug::ImportOverwritesEdit => ("import-overwrites", "an import overwrites a later edit"),
        Bug::ShowUnfinishedJournal => ("unfinished-journal", "a journal shows half of a change"),
        Bug::CompleteFailedBackup => {
            ("complete-failed-backup", "a failed backup counts as complete")
        }
        Bug::VerifyDamagedBackup => {
            ("verify-damaged-backup", "a backup with damaged content passes verification")
        }
        Bug::DirectoryClaimsAdministrator => ("claim-admin", "an LDAP entry claims a local admin"),
        Bug::IgnoreDirectoryStatus => {
            ("ignore-directory-status", "directory sync leaves a disabled user active")
        }
        Bug::ForgetUploadIntent => ("forget-upload", "a client forgets an interrupted upload"),
        Bug::ForgetMoveIntent => ("forget-move", "a client forgets an interrupted move"),
        Bug::ForgetExcludedBase => ("forget-excluded", "an excluded folder loses its base"),
        Bug::ReplaceOpenFile => ("replace-open-file", "a download replaces an open file"),
        Bug::WaitForTransfers => ("wait-for-transfers", "a slow transfer blocks all others"),
        Bug::CopyAcrossFolders => ("copy-across-folders", "a dragged item is uploaded again"),
        Bug::GuessNeighbour => ("guess-neighbour", "a deleted file restricts its neighbours"),
        Bug::GuessNamesake => ("guess-namesake", "a deleted file restricts its namesakes"),
        Bug::GuessLookalike => ("guess-lookalike", "a file restricts one with a similar name"),
        Bug::IgnoreLockFile => ("ignore-lock-file", "a document is replaced during its save"),
        Bug::AnyoneSetsMailServer => ("open-mail-server", "any user can set the mail server"),
        Bug::SharedDomain => ("shared-domain", "two tenants can have the same mail domain"),
        Bug::DropRepliesWithComment => ("drop-replies", "deleting a comment loses its replies"),
        Bug::IgnoreLostChunk => ("ignore-lost-chunk", "a lost chunk is not recorded"),
        Bug::IgnoreLock => ("ignore-lock", "a file lock does not stop other users"),
        Bug::ForgetMountNames => ("forget-mount-names", "shares' WebDAV paths are not stored"),
        Bug::DropCommitAttributes => ("drop-attributes", "a commit ignores its attributes"),
        Bug::StaleJobHolder => ("stale-job-holder", "a job step is accepted under a lost lease"),
        Bug::SkipBulkTask => ("skip-bulk-task", "a bulk job skips an item after a large folder"),
        Bug::MoveTakesOldVersions => ("move-takes-versions", "a move leaves no old version behind"),
        Bug::MoveRevealsHistory => ("move-reveals-history", "a guest sees a moved file's past"),
        Bug::MovedItemStaysInReach => ("moved-in-reach", "a folder token reaches what moved out"),
        Bug::IgnoreLinkCutoff => ("ignore-link-cutoff", "a used-up link shows later files"),
        Bug::UnlistedUnscanned => ("unlisted-unscanned", "an unscanned version is not listed"),
        Bug::KeepStalledScans => ("keep-stalled-scans", "a scan's claim waits for log time"),
        Bug::SkipGateForOldVersions => ("deliver-old-infected", "an old version skips the gate"),
        Bug::ForgetCopyScan => ("forget-copy-scan", "a copy is not queued for a virus scan"),
        Bug::SkipFollowerQuorum => ("skip-follower-quorum", "two of five voters confirm a read"),
        Bug::ForgetLinkMark => ("forget-link-mark", "a link shows an item that it left out"),
        Bug::ReuseDroppedFolder => ("reuse-dropped-folder", "a batch's files go to one folder"),
        Bug::ForgetRelease => ("forget-release", "a kept-back item is not released"),
        Bug::KeepFormerLogin => ("keep-former-login", "a replaced user name stays taken"),
        Bug::ForgetVersionDate => ("forget-version-date", "an imported version loses its date"),
        Bug::ForgetImportOverride => ("forget-import-override", "an override is audited again"),
        Bug::IgnoreGroupBond => ("ignore-group-bond", "imported access outlasts its group"),
        Bug::ReuseTenantPosition => ("reuse-position", "the feed of all shares loses a change"),
        Bug::ForgetGroupLogStart => ("forget-group-log", "a change of groups expires a cursor"),
        Bug::ForgetGroupChange => ("forget-group-change", "the feed misses a group's lost share"),
        Bug::WrongDecoding => {
            ("wrong-decoding", "a shard is restored from parity with a wrong byte")
        }
    }
}

pub(crate) fn find(bug_name: &str) -> Option<Bug> {
    Bug::ALL.into_iter().find(|bug| name(*bug).0 == bug_name)
}

pub(crate) const SEEDS_MAX: u64 = 300;

/// Gives a sync seed the conditions that a bug needs.
type SyncConditions = fn(&mut SyncOptions);

/// The bugs of the sync client, which need seeds that run sync clients.
const SYNC_BUGS: &[(Bug, SyncConditions)] = &[
    (Bug::ForgetUploadIntent, |it| (it.theme, it.contends) = (Some(Theme::Saves), false)),
    (Bug::ForgetMoveIntent, |it| (it.theme, it.contends) = (Some(Theme::Renames), false)),
    (Bug::ForgetExcludedBase, |it| (it.theme, it.contends) = (Some(Theme::Exclusions), false)),
    (Bug::ReplaceOpenFile, |it| (it.theme, it.contends) = (Some(Theme::OpenFiles), true)),
    (Bug::WaitForTransfers, |it| it.obstacle = Some(Obstacle::SlowUpload)),
    (Bug::CopyAcrossFolders, |it| it.script = Some(Script::Comparison)),
    (Bug::GuessNeighbour, |it| with_routine(it, Routine::Neighbours)),
    (Bug::GuessNamesake, |it| with_routine(it, Routine::Namesakes)),
    (Bug::GuessLookalike, |it| with_routine(it, Routine::Neighbours)),
    (Bug::IgnoreLockFile, |it| with_routine(it, Routine::OpenDocument)),
];

fn with_routine(options: &mut SyncOptions, routine: Routine) {
    (options.routine, options.obstacle, options.theme) = (Some(routine), None, Some(Theme::Saves));
}

/// A bug, and whether its runs use the seed's ordinary options instead of tailored ones.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Injection {
    pub(crate) bug: Bug,
    pub(crate) is_untailored: bool,
}

impl Injection {
    pub(crate) fn run(self, seed: Seed) -> Run {
        let tailored = tailored_run(self.bug, seed);
        match self.is_untailored {
            true => Run { bug: Some(self.bug), ..Run::of(Options::draw(tailored.options.seed())) },
            false => tailored,
        }
    }
}

/// Returns a run with the bug, and with the workloads and faults that can expose it.
#[allow(clippy::too_many_lines, reason = "one arm for each bug")]
fn tailored_run(bug: Bug, seed: Seed) -> Run {
    if let Some((_, prepare)) = SYNC_BUGS.iter().find(|(known, _)| *known == bug) {
        let mut options = Options::draw(seed.to_sync());
        if let Some(sync) = &mut options.sync {
            sync.script = None;
            prepare(sync);
        }
        return Run { bug: Some(bug), ..Run::of(options) };
    }
    let mut options = Options::draw_at_newest_level(seed);
    options.workload.encryption = bug == Bug::SkipConversion;
    options.workload.backups = bug == Bug::CompleteFailedBackup;
    options.workload.tenants = false;
    match bug {
        Bug::UncheckedShard => options.faults.disk_rot_ms = Some(5_000),
        Bug::AcknowledgeBeforeSync | Bug::ResumeAsLeader | Bug::ReuseGeneration => {
            options.faults.crash_ms = Some(5_000);
        }
        Bug::DropRestoredAcl | Bug::VerifyDamagedBackup | Bug::PruneLastCopy => {
            options.workload.backups = true
        }
        Bug::KeepDeletedTenantRows | Bug::DropImportedAcls => options.workload.tenants = true,
        Bug::KeepFirstDefaultQuota => options.workload.tenant_admins = 1,
        Bug::ImportOverwritesEdit | Bug::ShowUnfinishedJournal | Bug::ForgetVersionDate => {
            options = Options { length_ms: 5_000, ..quiet(options) };
            options.workload.tenant_admins = 1;
        }
        Bug::SkipGateForOldVersions | Bug::ForgetCopyScan | Bug::UnlistedUnscanned => {
            options = Options { length_ms: 10_000, ..quiet(options) };
            options.workload.antivirus = true;
            options.workload.uploaders = u64::from(bug == Bug::UnlistedUnscanned);
        }
        Bug::KeepStalledScans => {
            return Run { bug: Some(bug), ..crate::scenario::scans_after_clock_ahead(seed) };
        }
        Bug::SkipFollowerQuorum => return Run { bug: Some(bug), ..directed::split_reads(seed) },
        Bug::ForgetLinkMark => options = directed::alone(seed, 1, Directed::LinkMarks),
        Bug::ReuseDroppedFolder => options = directed::alone(seed, 1, Directed::DropBatches),
        Bug::ForgetRelease => options = directed::alone(seed, 1, Directed::KeptBack),
        Bug::KeepFormerLogin | Bug::ForgetImportOverride | Bug::IgnoreGroupBond => {
            options = directed::alone(seed, 1, Directed::ImportedAccess);
        }
        Bug::ReuseTenantPosition | Bug::ForgetGroupLogStart | Bug::ForgetGroupChange => {
            options = directed::alone(seed, 1, Directed::TenantFeed);
        }
        Bug::ForgetBrandColor => options.workload.tenants = true,
        Bug::StaleJobHolder | Bug::SkipBulkTask => options.workload.jobs = true,
        Bug::UncheckedLinkCap | Bug::MergeDroppedFolders | Bug::IgnoreLinkCutoff => {
            options.workload.links = true
        }
        Bug::DropCommitAttributes => options.workload.attributes = true,
        Bug::MovedItemStaysInReach => options.workload.folder_tokens = true,
        Bug::MoveTakesOldVersions => options.workload.recovery = true,
        Bug::MoveRevealsHistory => options.workload.outsiders = true,
        Bug::PruneHeldVersion => options.workload.holds = true,
        Bug::DropRepliesWithComment => options.workload.comments = true,
        Bug::OpenBackup | Bug::IgnoreLock | Bug::ForgetMountNames => options.workload.saves = true,
        Bug::SharedDomain
        | Bug::AnyoneSetsMailServer
        | Bug::ClaimLinkedAccount
        | Bug::ReuseRecoveryCode
        | Bug::KeepLeaverUsage
        | Bug::LeaverKeepsKeys
        | Bug::IgnoreDepartures
        | Bug::RevokedDeviceKeepsToken
        | Bug::KeepFirstLanguage
        | Bug::GrantOutlivesEnd
        | Bug::GuestInEveryone
        | Bug::DirectoryClaimsAdministrator
        | Bug::IgnoreDirectoryStatus => options.workload.accounts = true,
        Bug::IgnoreLostChunk => {
            options = Options { loses_packs: true, length_ms: 5_000, ..quiet(options) };
            options.workload.uploaders = 1;
        }
        Bug::CollectNewerShards => {
            let drive_trial = Some(DriveTrial::OldMetadata);
            options = Options { drives: 2, drive_trial, length_ms: 5_000, ..quiet(options) };
            options.workload.uploaders = 1;
        }
        Bug::WrongDecoding => {
            // While all data shards exist, a read that rejects the decoding uses those.
            let damages = DamageLimit::Tolerated;
            options = Options { nodes: 3, drives: 1, damages, length_ms: 8_000, ..quiet(options) };
            (options.workload.uploaders, options.faults.drive_lost_ms) = (2, Some(4_000));
        }
        Bug::StackShards => options = with_full_drives(options, 3),
        Bug::CountNodesAsZones => {
            options = Options { zones: Some("abca"), ..with_full_drives(options, 4) };
        }
        Bug::AssumeTolerance => options = with_full_drives(options, 5),
        Bug::ForgetDrainedDrive => {
            options = Options { nodes: 3, drives: 2, length_ms: 8_000, ..quiet(options) };
            options.workload.layout = true;
        }
        Bug::ForgetOutcome => options.network.client_loss = 0.05,
        Bug::ReadWithoutIndex
        | Bug::ForgetUploadIntent
        | Bug::ForgetMoveIntent
        | Bug::ForgetExcludedBase
        | Bug::ReplaceOpenFile
        | Bug::WaitForTransfers
        | Bug::CopyAcrossFolders
        | Bug::GuessNeighbour
        | Bug::GuessNamesake
        | Bug::GuessLookalike
        | Bug::IgnoreLockFile
        | Bug::CollectPinned
        | Bug::CountOnce
        | Bug::SkipChange
        | Bug::CompleteFailedBackup
        | Bug::SkipConversion => {}
    }
    if options.workload.backups || matches!(bug, Bug::DropImportedAcls) {
        options = quiet(options);
    }
    Run { bug: Some(bug), ..Run::of(options) }
}

/// One node without faults and with little other work, so that a chain of jobs reaches its end.
fn quiet(drawn: Options) -> Options {
    let workload = Workload {
        uploaders: 0,
        restricted_shares: 0,
        quota_fillers: 0,
        conflict_clients: 0,
        backup_clients: 0,
        sign_in_clients: 0,
        attributes: false,
        accounts: false,
        comments: false,
        folder_tokens: false,
        recovery: false,
        outsiders: false,
        pause_ms_max: 800,
        file_bytes_max: 1_500_000,
        ..drawn.workload
    };
    let (members, faults) = Default::default();
    Options { nodes: 1, members, faults, workload, length_ms: 20_000, expires: false, ..drawn }
}

/// Nodes whose drives fill up while large files are uploaded.
fn with_full_drives(drawn: Options, nodes: u64) -> Options {
    let mut options = Options { nodes, drives: 1, ..quiet(drawn) };
    (options.workload.uploaders, options.tuning.maintenance_seconds) = (2, 1);
    options.faults.disk_at_reserve_ms = Some(6_000);
    options
}

/// Whether a run without a bug has no violation. Many bugs share that run, so it is made once.
fn is_clean(run: &Run) -> bool {
    static CLEAN: Mutex<Vec<Run>> = Mutex::new(Vec::new());
    let run = Run { bug: None, ..run.clone() };
    let clean = || CLEAN.lock().unwrap_or_else(PoisonError::into_inner);
    if clean().contains(&run) {
        return true;
    }
    let is_clean = run.run().violations.is_empty();
    clean().extend(is_clean.then_some(run));
    is_clean
}

/// Runs seeds until one finds the bug. Returns the number of seeds, and that run.
pub(crate) fn search(injection: Injection, from: u64) -> Option<(u64, Run, RunResult)> {
    (0..SEEDS_MAX).find_map(|number| {
        let seed = Seed(from.wrapping_add(number));
        let run = injection.run(seed);
        let needs_backups = tailored_run(injection.bug, seed).options.workload.backups;
        (run.options.workload.backups || !needs_backups).then_some(())?;
        let result = run.run();
        // A seed that also fails without the bug proves nothing.
        let is_found = !result.violations.is_empty() && is_clean(&run);
        is_found.then_some((number + 1, run, result))
    })
}
