//! Leases, retries and expiry, and subtree jobs compared with the single commands.

use std::collections::BTreeMap;

use node_base::{Duration, FileId, FolderId, JobId, NodeId, Permission, Role, Sha256, ShareId};
use proptest::collection::vec;
use proptest::prelude::{ProptestConfig, any, proptest};
use raft_meta::query::job::{self as jobs, JobFilter, JobScope};
use raft_schema::TypedCommand;
use raft_schema::caller::{Caller, IdempotencyKey, Proposal, TokenExchange};
use raft_schema::command::audit::ClientInfo;
use raft_schema::command::identity::{RecordSession, RevokeExchangedToken, RevokeSession, SignOut};
use raft_schema::command::{
    Command, FileDestination, ItemCommand, JobCommand, JobLease, JobReport, LeaseStatus,
    MaintenanceCommand, ParentRef, PermissionCommand, QuotaCommand, ShareCommand, SubtreeOperation,
};
use raft_schema::outcome::{CommandOutput, Outcome, Refusal, ResourceKind};
use raft_schema::table::acl::{AppliesTo, Effect, Target, Trustee};
use raft_schema::table::change::ShareFeeds;
use raft_schema::table::identity::PasswordEpochs;
use raft_schema::table::item::{Body, Checksum, ItemId, Items, Versions};
use raft_schema::table::job::{Job, JobFailure, JobState, Progress, SubtreeJobs};
use raft_schema::table::people::Principal;
use raft_schema::table::quota::{LimitType, QuotaTarget, Usages};
use raft_schema::tables::Reader;
use raft_schema::{staging, table};

use super::{ATTEMPTS_MAX, KEPT};
use crate::fixture::follower::{Follower, Tree};

/// Small enough that a few files need many steps.
const ROWS: u32 = 5;

fn on_node(tree: &mut Tree, node: u64, command: JobCommand) -> Outcome {
    tree.fixture.run_as(Caller::Node(NodeId(node)), Command::Job(command))
}

fn row(tree: &Tree, id: JobId) -> Job {
    jobs::row(&tree.fixture.tables, id).expect("memory").expect("the job exists")
}

fn system_job(tree: &mut Tree) -> JobId {
    let start = JobCommand::Start { kind: "mail".to_owned(), tenant: None, checkpoint: vec![0] };
    let Ok(CommandOutput::Job(id)) = on_node(tree, 1, start) else { panic!("no job") };
    id
}

fn claim(tree: &mut Tree, node: u64, job: JobId) -> Result<JobLease, Refusal> {
    match on_node(tree, node, JobCommand::Claim { job, stalled_at: None })? {
        CommandOutput::Lease(fence) => Ok(JobLease { job, fence }),
        other => panic!("no lease: {other:?}"),
    }
}

fn report(tree: &mut Tree, node: u64, lease: JobLease, report: JobReport) -> Outcome {
    on_node(tree, node, JobCommand::Report { lease, report })
}

fn checkpoint(n: u8) -> JobReport {
    JobReport::Checkpoint {
        checkpoint: vec![n],
        progress: Progress { done: n.into(), total: None },
    }
}

#[test]
fn a_takeover_continues_from_the_checkpoint_and_fences_the_old_holder() {
    let mut tree = Tree::new();
    let job = system_job(&mut tree);
    assert_eq!(system_job(&mut tree), job, "one unfinished job per kind");
    let old = claim(&mut tree, 1, job).expect("it is free");
    tree.fixture.pass(JobLease::DURATION / 2);
    report(&mut tree, 1, old, checkpoint(1)).expect("it holds the lease");
    tree.fixture.pass(JobLease::DURATION / 2);
    assert_eq!(claim(&mut tree, 2, job), Err(Refusal::LeaseLost), "the report renewed the lease");
    tree.fixture.pass(JobLease::DURATION / 2);
    let new = claim(&mut tree, 2, job).expect("the lease has expired");
    assert_eq!(report(&mut tree, 1, old, checkpoint(9)), Err(Refusal::LeaseLost));
    assert_eq!(row(&tree, job).checkpoint, [1]);
    let restarted = claim(&mut tree, 2, job).expect("a node may replace its own lease");
    assert_eq!(report(&mut tree, 2, new, JobReport::Succeeded), Err(Refusal::LeaseLost));
    let done = report(&mut tree, 2, restarted, JobReport::Succeeded);
    assert_eq!(done, Ok(CommandOutput::JobLease(LeaseStatus::Released)));
    assert_eq!(jobs::counts(&tree.fixture.tables).expect("memory").succeeded, 1);
}

#[test]
fn a_stalled_job_is_taken_over_while_log_time_stands_still() {
    let mut tree = Tree::new();
    let job = system_job(&mut tree);
    let lease = claim(&mut tree, 1, job).expect("it is free");
    let stalled_at = Some(row(&tree, job).revision);
    report(&mut tree, 1, lease, JobReport::Alive).expect("it holds the lease");
    assert_eq!(
        on_node(&mut tree, 2, JobCommand::Claim { job, stalled_at }),
        Err(Refusal::LeaseLost)
    );
    let stalled_at = Some(row(&tree, job).revision);
    assert_eq!(
        on_node(&mut tree, 2, JobCommand::Claim { job, stalled_at }),
        Ok(CommandOutput::Lease(2))
    );
}

#[test]
fn failures_back_off_until_the_job_is_given_up_and_expires() {
    let mut tree = Tree::new();
    let job = system_job(&mut tree);
    let mut backoffs = Vec::new();
    for _ in 0..ATTEMPTS_MAX {
        let lease = claim(&mut tree, 1, job).expect("the backoff is over");
        let failed = JobReport::Failed { message: "€".repeat(2_000), is_retryable: true };
        report(&mut tree, 1, lease, failed).expect("it holds the lease");
        assert_eq!(claim(&mut tree, 1, job), Err(Refusal::LeaseLost));
        let backoff = row(&tree, job).claimable_at.since(tree.fixture.now);
        backoffs.push(backoff.as_secs());
        tree.fixture.pass(backoff);
    }
    assert_eq!(backoffs[..9], [1, 2, 4, 8, 16, 32, 64, 128, 256]);
    assert_eq!(row(&tree, job).state, JobState::Failed);
    for (wait, is_kept) in [(Duration::from_secs(1), true), (KEPT, false)] {
        tree.fixture.pass(wait);
        tree.fixture
            .run_node(Command::Maintenance(MaintenanceCommand::Expire { limit: 9 }))
            .expect("a node may");
        assert_eq!(jobs::row(&tree.fixture.tables, job).expect("memory").is_some(), is_kept);
    }
}

/// A folder of Ann's with subfolders, old versions, trash and an ACL, and a second share.
struct Sample {
    tree: Tree,
    top: FolderId,
    files: Vec<FileId>,
    to: ParentRef,
}

impl Sample {
    fn new() -> Self {
        Self::of(&[(0, 0), (0, 1), (1, 1), (1, 2), (1, 0), (2, 3), (2, 4), (0, 5), (2, 2), (1, 1)])
    }

    /// Each entry names a parent and what to create in it.
    fn of(entries: &[(usize, u8)]) -> Self {
        let mut tree = Tree::new();
        let ann = tree.fixture.ann;
        let (top, mut files, mut trashed) = (tree.folder(None, "top"), Vec::new(), Vec::new());
        let mut folders = vec![top];
        for (n, (parent, kind)) in entries.iter().enumerate() {
            let (parent, name) = (Some(folders[parent % folders.len()]), format!("item {n}"));
            if matches!(kind % 7, 0 | 6) {
                folders.push(tree.folder(parent, &name));
                trashed
                    .extend(folders.last().filter(|_| kind % 7 == 6).map(|id| ItemId::Folder(*id)));
                continue;
            }
            let file = tree.file(parent, &name, *kind % 7);
            files.push(file);
            match kind % 7 {
                2 => (0..4).for_each(|n| {
                    let replace = FileDestination::Replace { file, base: None };
                    tree.commit(ann, replace, 20 + n).expect("ann may");
                }),
                3 => trashed.push(ItemId::File(file)),
                4 => {
                    let cut = PermissionCommand::SetInheritance {
                        target: Target::Item(ItemId::File(file)),
                        inherit: false,
                        copy_inherited: true,
                        keep_caller: false,
                    };
                    tree.fixture.run(ann, Command::Permission(cut)).expect("ann may");
                }
                _ => {}
            }
        }
        trashed.sort_by(|a, b| b.cmp(a));
        for item in trashed {
            tree.run(ann, ItemCommand::Delete { item }).expect("ann may");
        }
        let share = tree.fixture.project(ann, "Other");
        tree.fixture.join(share, tree.fixture.bob, Role::Contributor);
        Self { tree, top, files, to: ParentRef { share, parent: None } }
    }

    fn operation(&self, is_copy: bool) -> SubtreeOperation {
        let (item, to, name) = (ItemId::Folder(self.top), self.to, None);
        match is_copy {
            true => SubtreeOperation::Copy { item, to, name },
            false => SubtreeOperation::Move { item, to, name },
        }
    }

    fn start(&mut self, user: node_base::UserId, operation: SubtreeOperation) -> JobLease {
        let start = JobCommand::Subtree { operation, rows: 1, idempotency_key: None };
        let Ok(CommandOutput::Job(job)) = self.tree.fixture.run(user, Command::Job(start)) else {
            panic!("no job")
        };
        claim(&mut self.tree, 1, job).expect("it is free")
    }

    /// Runs one step and the consistency check. Returns whether the lease is still held.
    fn step(&mut self, lease: JobLease) -> bool {
        let status = on_node(&mut self.tree, 1, JobCommand::Step { lease, rows: ROWS });
        self.tree.check();
        // A backup that is made now has the job's layer and references.
        let fixture = &self.tree.fixture;
        crate::import::tests::prepare(&fixture.tables, fixture.tenant).expect("importable");
        status.expect("it holds the lease") == CommandOutput::JobLease(LeaseStatus::Held)
    }

    /// Steps until some items are staged.
    fn stage_some(&mut self, lease: JobLease) {
        while row(&self.tree, lease.job).progress.done < 4 {
            assert!(self.step(lease));
        }
    }

    fn finish(&mut self, lease: JobLease) -> Job {
        while self.step(lease) {}
        let leftovers = self
            .tree
            .fixture
            .tables
            .rows()
            .filter(|(key, _)| (204..209).contains(&raft_schema::table::kind_of(key).unwrap()));
        assert_eq!(leftovers.count(), 0, "a finished job keeps no working state");
        row(&self.tree, lease.job)
    }

    /// What readers see: each item by share and path, the usage, and the length of the feeds.
    fn visible(&self) -> BTreeMap<String, String> {
        let tenant = self.tree.fixture.tenant;
        let read = |tables: &dyn Reader| {
            let mut seen = BTreeMap::new();
            for ((_, id), item) in table::all::<Items>(tables, &(tenant,))? {
                let chain =
                    raft_schema::chain::Chain::of(tables, tenant, id)?.expect("it has a root");
                let path: Vec<_> = chain.items.iter().map(|(_, row)| row.name.as_str()).collect();
                let bob = self.tree.viewer(self.tree.fixture.bob).mask(tables, &chain)?;
                let contents = match id {
                    ItemId::File(file) => table::all::<Versions>(tables, &(tenant, file))?,
                    ItemId::Folder(_) => Vec::new(),
                };
                let contents: Vec<_> = contents.into_iter().map(|(_, row)| row.content).collect();
                let facts = format!("{:?} {bob:?} {contents:?}", item.state);
                seen.insert(format!("{} {path:?}", item.share), facts);
            }
            seen.insert("usage".to_owned(), format!("{:?}", table::all::<Usages>(tables, &())?));
            seen.insert(
                "feeds".to_owned(),
                format!("{:?}", table::all::<ShareFeeds>(tables, &())?),
            );
            Ok(seen)
        };
        staging::read(&self.tree.fixture.tables, read).expect("memory")
    }

    fn set_quota(&mut self, share: ShareId, limit_bytes: u64) {
        let set = QuotaCommand::Set {
            target: QuotaTarget::Share(self.tree.fixture.tenant, share),
            limit_bytes,
            limit_type: LimitType::Hard,
            warning_thresholds: [70, 85, 95],
            grace_period_days: 0,
            grace_extra_percent: 0,
        };
        self.tree.fixture.run(self.tree.fixture.root, Command::Quota(set)).expect("root may");
    }

    fn deny(&mut self, target: Target, permission: Permission, applies_to: AppliesTo) -> Outcome {
        let (trustee, permissions) = (Trustee::User(self.tree.fixture.bob), permission.into());
        let effect = Effect::Deny;
        let deny = PermissionCommand::AddEntry { target, trustee, effect, permissions, applies_to };
        self.tree.fixture.run(self.tree.fixture.ann, Command::Permission(deny))
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn a_job_changes_in_one_step_exactly_what_the_single_command_does(
        entries in vec(any::<(usize, u8)>(), 0..16),
        is_copy: bool,
    ) {
        let (mut sample, mut single) = (Sample::of(&entries), Sample::of(&entries));
        let ann = sample.tree.fixture.ann;
        let operation = sample.operation(is_copy);
        let inline =
            JobCommand::Subtree { operation: operation.clone(), rows: 999, idempotency_key: None };
        let outcome = single.tree.fixture.run(ann, Command::Job(inline));
        assert!(matches!(outcome, Ok(CommandOutput::Item(_))), "{outcome:?}");
        let (before, after) = (sample.visible(), single.visible());
        let shares = [sample.tree.fixture.share, sample.to.share];
        let mut followers = shares.map(|share| Follower::new(ann, share));
        followers.iter_mut().for_each(|follower| follower.catch_up(&sample.tree));
        let lease = sample.start(ann, operation);
        while sample.step(lease) {
            let is_committed = row(&sample.tree, lease.job).state == JobState::Succeeded;
            assert_eq!(&sample.visible(), if is_committed { &after } else { &before });
        }
        assert_eq!(sample.visible(), after);
        for mut follower in followers {
            follower.catch_up(&sample.tree);
            assert_eq!(follower.known, sample.tree.seen(ann, follower.share));
        }
        let top = row(&sample.tree, lease.job).result.expect("it returns the item").id;
        assert_eq!(top == ItemId::Folder(sample.top), !is_copy, "a move keeps ids");
    }
}

#[test]
fn a_cancel_at_any_step_leaves_nothing_behind() {
    for is_copy in [false, true] {
        for steps in 0.. {
            let mut sample = Sample::new();
            let (ann, before) = (sample.tree.fixture.ann, sample.visible());
            let lease = sample.start(ann, sample.operation(is_copy));
            (0..steps).for_each(|_| assert!(sample.step(lease)));
            let is_late = row(&sample.tree, lease.job).state.is_final();
            let cancel = Command::Job(JobCommand::Cancel { job: lease.job });
            assert_eq!(sample.tree.fixture.run(ann, cancel), Ok(CommandOutput::Done));
            if !is_late {
                sample.tree.folder(Some(sample.top), "writable again");
            }
            let state = sample.finish(lease).state;
            if is_late {
                assert_eq!(state, JobState::Succeeded);
                break;
            }
            assert_eq!(state, JobState::Cancelled);
            assert_eq!(sample.visible().len(), before.len() + 1);
        }
    }
}

#[test]
fn a_quota_reached_in_the_middle_fails_the_job_and_releases_its_key() {
    for is_copy in [false, true] {
        let mut sample = Sample::new();
        let idempotency_key = Some(IdempotencyKey::new("key".to_owned(), Sha256([1; 32])));
        let operation = sample.operation(is_copy);
        let start =
            JobCommand::Subtree { operation, rows: ROWS, idempotency_key: idempotency_key.clone() };
        let caller = Caller::User(sample.tree.fixture.caller(sample.tree.fixture.ann));
        let start = Proposal {
            idempotency_key,
            ..sample.tree.fixture.proposal(caller, Command::Job(start))
        };
        let Ok(CommandOutput::Job(job)) = sample.tree.fixture.apply(&start) else {
            panic!("no job")
        };
        let lease = claim(&mut sample.tree, 1, job).expect("it is free");
        sample.stage_some(lease);
        assert_eq!(sample.tree.fixture.apply(&start), Ok(CommandOutput::Job(job)));
        sample.set_quota(sample.to.share, 3);
        let before = sample.visible();
        let failure = sample.finish(lease).failure;
        assert!(matches!(failure, Some(JobFailure::Refused(Refusal::QuotaExceeded { .. }))));
        assert_eq!(sample.visible(), before);
        assert!(matches!(sample.tree.fixture.apply(&start), Err(Refusal::Withdrawn { .. })));
    }
}

#[test]
fn a_permission_lost_in_the_middle_fails_the_job() {
    let mut sample = Sample::new();
    let (ann, bob, share) = (sample.tree.fixture.ann, sample.tree.fixture.bob, sample.to.share);
    let lease = sample.start(bob, sample.operation(true));
    sample.stage_some(lease);
    let remove = ShareCommand::RemoveMember { share, principal: Principal::User(bob) };
    sample.tree.fixture.run(ann, Command::Share(remove)).expect("ann may");
    let before = sample.visible();
    let refused = JobFailure::Refused(Refusal::NotFound(ResourceKind::Share));
    assert_eq!(sample.finish(lease).failure, Some(refused));
    assert_eq!(sample.visible(), before);
}

/// The top folder has its own grant, so only the descendants lose READ.
#[test]
fn a_copy_drops_staged_descendants_whose_permission_is_lost() {
    let mut sample = Sample::new();
    let (ann, bob) = (sample.tree.fixture.ann, sample.tree.fixture.bob);
    let grant = PermissionCommand::AddEntry {
        target: Target::Item(ItemId::Folder(sample.top)),
        trustee: Trustee::User(bob),
        effect: Effect::Allow,
        permissions: Permission::Read.into(),
        applies_to: AppliesTo::ThisOnly,
    };
    sample.tree.fixture.run(ann, Command::Permission(grant)).expect("ann may");
    let lease = sample.start(bob, sample.operation(true));
    sample.stage_some(lease);
    let root = Target::Share(sample.tree.fixture.share);
    sample.deny(root, Permission::Read, AppliesTo::ThisAndChildren).expect("ann may");
    let before = sample.visible().len();
    assert_eq!(sample.finish(lease).failure, None);
    assert_eq!(sample.visible().len(), before + 1, "only the top folder is copied");
}

#[test]
fn the_subtree_is_read_only_until_the_commit_and_writable_during_the_drain() {
    let mut sample = Sample::new();
    let (ann, file) = (sample.tree.fixture.ann, sample.files[0]);
    let lease = sample.start(ann, sample.operation(false));
    sample.stage_some(lease);
    let (item, replace) = (ItemId::File(file), FileDestination::Replace { file, base: None });
    assert_eq!(sample.tree.commit(ann, replace.clone(), 9), Err(Refusal::Locked));
    assert_eq!(sample.tree.run(ann, ItemCommand::Delete { item }), Err(Refusal::Locked));
    let denied = sample.deny(Target::Item(item), Permission::Read, AppliesTo::ThisOnly);
    assert_eq!(denied, Err(Refusal::Locked));
    sample.tree.file(None, "beside", 1);
    while !row(&sample.tree, lease.job).state.is_final() {
        sample.step(lease);
    }
    sample.tree.commit(ann, replace, 9).expect("the lock is gone");
    sample.tree.run(ann, ItemCommand::Purge { item }).expect("the lock is gone");
    assert_eq!(sample.finish(lease).state, JobState::Succeeded);
    assert!(sample.tree.items().iter().all(|(id, _)| *id != item), "the drain undid the purge");
}

#[test]
fn a_checksum_that_is_verified_during_a_move_is_kept_without_a_restart() {
    let mut sample = Sample::new();
    let (tenant, file) = (sample.tree.fixture.tenant, sample.files[1]);
    let body = |sample: &Sample| {
        let row = table::get::<Items>(&sample.tree.fixture.tables, &(tenant, ItemId::File(file)));
        let Body::File(body) = row.expect("memory").expect("it exists").body else {
            panic!("a file")
        };
        body
    };
    let lease = sample.start(sample.tree.fixture.ann, sample.operation(false));
    while row(&sample.tree, lease.job).progress.done < 10 {
        sample.step(lease);
    }
    let (number, version, sha256) =
        (body(&sample).version, body(&sample).version_id, Sha256([3; 32]));
    let verified = MaintenanceCommand::SetChecksum { tenant, file, number, version, sha256 };
    assert_eq!(
        sample.tree.fixture.run_node(Command::Maintenance(verified)),
        Ok(CommandOutput::Processed(1))
    );
    sample.step(lease);
    let state = table::get::<SubtreeJobs>(&sample.tree.fixture.tables, &(lease.job,));
    assert_eq!(state.expect("memory").map(|state| state.restarts), Some(0));
    assert_eq!(sample.finish(lease).state, JobState::Succeeded);
    assert_eq!(body(&sample).checksum, Checksum::Verified(sha256));
}

#[test]
fn a_move_starts_over_when_maintenance_changes_a_staged_row() {
    let mut sample = Sample::new();
    let (ann, bob, root) =
        (sample.tree.fixture.ann, sample.tree.fixture.bob, sample.tree.fixture.root);
    let lease = sample.start(ann, sample.operation(false));
    while row(&sample.tree, lease.job).progress.done < 10 {
        sample.step(lease);
    }
    let delete =
        Command::Directory(raft_schema::command::DirectoryCommand::DeleteUser { user: bob });
    sample.tree.fixture.run(root, delete).expect("root may");
    sample
        .tree
        .fixture
        .run_node(Command::Maintenance(MaintenanceCommand::Release { limit: 99 }))
        .expect("a node may");
    sample.step(lease);
    assert_eq!(row(&sample.tree, lease.job).progress, Progress::default());
    assert_eq!(sample.finish(lease).state, JobState::Succeeded);
}

#[test]
fn a_job_finishes_in_a_cluster_restored_at_any_step() {
    let mut sample = Sample::new();
    let mut lease = sample.start(sample.tree.fixture.ann, sample.operation(false));
    while sample.step(lease) {
        let cluster = crate::restore::NewCluster {
            cluster: 9,
            at: sample.tree.fixture.now,
            backup_at: sample.tree.fixture.now,
        };
        crate::restore::bootstrap(&mut sample.tree.fixture.tables, cluster).expect("memory");
        for (key, value) in sample.tree.fixture.tables.rows() {
            table::check(key, value).expect("every row decodes");
        }
        lease = claim(&mut sample.tree, 1, lease.job).expect("the node has restarted");
    }
    assert_eq!(row(&sample.tree, lease.job).state, JobState::Succeeded);
    let (ann, source) = (sample.tree.fixture.ann, sample.tree.fixture.share);
    assert!(sample.tree.seen(ann, source).is_empty());
    assert!(!sample.tree.seen(ann, sample.to.share).is_empty());
}

/// Cleo may delete only what she owns, so every descendant has to be looked at.
#[test]
fn a_deletion_that_must_visit_every_descendant_runs_as_a_job() {
    for has_foreign_file in [false, true] {
        let mut sample = Sample::of(&[]);
        let fixture = &mut sample.tree.fixture;
        let (ann, cleo, share) = (fixture.ann, fixture.cleo, fixture.share);
        fixture.join(share, cleo, Role::Reader);
        for (trustee, permission) in
            [(Trustee::User(cleo), Permission::Create), (Trustee::CreatorOwner, Permission::Delete)]
        {
            let grant = PermissionCommand::AddEntry {
                target: Target::Share(share),
                trustee,
                effect: Effect::Allow,
                permissions: permission.into(),
                applies_to: AppliesTo::ThisAndChildren,
            };
            fixture.run(ann, Command::Permission(grant)).expect("ann may");
        }
        let mut parent = None;
        for _ in 0..8 {
            let create =
                ItemCommand::CreateFolder { place: sample.tree.place(parent), name: "f".into() };
            let Ok(CommandOutput::Item(view)) = sample.tree.run(cleo, create) else {
                panic!("no folder")
            };
            let ItemId::Folder(folder) = view.id else { panic!("no folder") };
            sample.top = parent.map_or(folder, |_| sample.top);
            parent = Some(folder);
        }
        if has_foreign_file {
            sample.tree.file(parent, "ann's", 1);
        }
        let item = ItemId::Folder(sample.top);
        let lease = sample.start(cleo, SubtreeOperation::Delete { item });
        let failure = has_foreign_file.then_some(JobFailure::Refused(Refusal::PermissionDenied));
        assert_eq!(sample.finish(lease).failure, failure);
        assert_eq!(sample.tree.seen(ann, share).contains_key(&item), has_foreign_file);
    }
}

#[test]
fn users_see_and_cancel_their_own_jobs_and_administrators_the_tenants() {
    let mut sample = Sample::new();
    let system = system_job(&mut sample.tree);
    let (ann, bob, root) =
        (sample.tree.fixture.ann, sample.tree.fixture.bob, sample.tree.fixture.root);
    let job = sample.start(ann, sample.operation(true)).job;
    let tree = &mut sample.tree;
    for (user, scope, expected) in [
        (ann, JobScope::Own, Some(1)),
        (bob, JobScope::Own, Some(0)),
        (ann, JobScope::Tenant, None),
        (root, JobScope::Tenant, Some(1)),
        (root, JobScope::Cluster, None),
    ] {
        let filter = JobFilter { scope, state: None, offset: 0, limit: 9 };
        let page = jobs::list(&tree.fixture.tables, &tree.viewer(user), filter);
        assert_eq!(page.ok().map(|page| page.total), expected, "{scope:?}");
    }
    let missing = Err(Refusal::NotFound(ResourceKind::Job));
    for (user, job, expected) in
        [(bob, job, missing.clone()), (root, system, missing), (root, job, Ok(CommandOutput::Done))]
    {
        assert_eq!(tree.fixture.run(user, Command::Job(JobCommand::Cancel { job })), expected);
    }
}

#[test]
fn a_revocation_stops_a_job_but_a_sign_out_does_not() {
    for (event, refusal) in [
        ("token", Some(Refusal::SignedOut)),
        ("device", Some(Refusal::SignedOut)),
        ("password", Some(Refusal::PasswordChanged)),
        ("other token", None),
        ("sign-out", None),
    ] {
        let mut sample = Sample::new();
        let (before, operation) = (sample.visible(), sample.operation(false));
        let at = &mut sample.tree.fixture;
        let (tenant, user, expires_at) = (at.tenant, at.ann, at.now.after(KEPT));
        let key = |id: u128| (tenant, user, node_base::SessionId::from(id));
        let (client, token) = (ClientInfo::default(), Some((key(2).2, expires_at)));
        let session = RecordSession { key: key(1), is_new: true, client, token };
        at.run_node(session.into_command()).expect("a node may");
        let mut caller = at.caller(user);
        (caller.token, caller.password_epoch) = (Some(key(2).2), Some(0));
        caller.exchange = Some(Box::new(TokenExchange { ids: vec![key(3).2], expires_at }));
        let start = Command::Job(JobCommand::Subtree { operation, rows: 1, idempotency_key: None });
        let Ok(CommandOutput::Job(job)) = at.run_as(Caller::User(caller), start) else {
            panic!("no job")
        };
        let lease = claim(&mut sample.tree, 1, job).expect("it is free");
        sample.stage_some(lease);

        let at = &mut sample.tree.fixture;
        let revoke = |id| RevokeExchangedToken { token: key(id), expires_at }.into_command();
        let device = RevokeSession { user, session: key(1).2, wipe: false, may_lose_data: false };
        let is_done = match event {
            "token" => at.run_node(revoke(3)).is_ok(),
            "other token" => at.run_node(revoke(4)).is_ok(),
            "device" => at.run(user, device.into_command()).is_ok(),
            "sign-out" => at.run_node(SignOut { token: key(2) }.into_command()).is_ok(),
            _ => table::put::<PasswordEpochs>(&mut at.tables, &(tenant, user), &1).is_ok(),
        };
        assert!(is_done, "{event}");
        let failure = sample.finish(lease).failure;
        assert_eq!(sample.visible() == before, refusal.is_some(), "{event}");
        assert_eq!(failure, refusal.map(JobFailure::Refused), "{event}");
    }
}
