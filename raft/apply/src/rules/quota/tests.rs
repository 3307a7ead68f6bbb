//! Tests of quotas on shares, users, groups, tenants and partners.

use std::cell::Cell;

use node_base::{
    Duration, FolderId, Generation, GroupId, NodeId, Profile, Sha256, ShareId, TenantId, sha256,
};
use raft_meta::query::fsck::{self, Counter, Drift, Subject};
use raft_meta::query::quota;
use raft_schema::command::{
    Command, DirectoryCommand, FileDestination, ItemCommand, NewChunk, NewContent, NewFile,
    ParentRef, PermissionCommand, QuotaCommand, WrittenChunk,
};
use raft_schema::outcome::{CommandOutput, Outcome, QuotaLevel, QuotaUsage, Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Events;
use raft_schema::table::item::{ItemId, Trash};
use raft_schema::table::people::{AdminRole, Group, Groups, Principal, Users};
use raft_schema::table::quota::{LimitType, Quota, QuotaTarget, Usage, Usages};
use raft_schema::table::share::Shares;
use raft_schema::table::upload::{Writer, Writers};
use raft_schema::table::{self, Table};
use raft_schema::tables::{MemoryTables, Reader, TableError, Visitor};

use crate::fixture::Fixture;

const LEASE: u64 = 1;

struct Scene {
    fixture: Fixture,
    written: u64,
}

impl Scene {
    fn new() -> Self {
        let mut fixture = Fixture::new();
        let lease = Writer::Lease { node: NodeId(1), opened_at: fixture.now };
        table::put::<Writers>(&mut fixture.tables, &(LEASE,), &lease).expect("memory");
        Self { fixture, written: 0 }
    }

    fn chunk(&mut self, size: u32) -> NewChunk {
        self.written += 1;
        let hash: Sha256 = sha256(&self.written.to_be_bytes());
        let generation = Generation::new(LEASE, self.written).expect("the sequence number fits");
        let profile = Profile { data: 1, parity: 0 };
        NewChunk {
            hash,
            size,
            written: Some(WrittenChunk { generation, stored_size: size, profile }),
        }
    }

    fn commit(&mut self, destination: FileDestination, size: u32) -> Outcome {
        let chunks = vec![self.chunk(size)];
        let content = NewContent {
            size: u64::from(size),
            checksum: None,
            mime_type: None,
            client_modified_at: None,
            executable: false,
            chunks,
        };
        let file = NewFile { destination, content };
        let command = Command::Item(ItemCommand::CommitFile { file });
        let outcome = self.fixture.run(self.fixture.ann, command);
        let drifts = fsck::recount(&self.fixture.tables, self.fixture.tenant).expect("memory");
        assert_eq!(drifts, []);
        outcome
    }

    fn put(&mut self, name: &str, size: u32) -> Outcome {
        let place = ParentRef { share: self.fixture.share, parent: None };
        self.commit(FileDestination::New { place, name: name.to_owned() }, size)
    }

    fn share(&self) -> QuotaTarget {
        QuotaTarget::Share(self.fixture.tenant, self.fixture.share)
    }

    fn limit(&mut self, target: QuotaTarget, limit_bytes: u64, limit_type: LimitType) -> Outcome {
        let root = self.fixture.root;
        self.fixture.run(
            root,
            Command::Quota(QuotaCommand::Set {
                target,
                limit_bytes,
                limit_type,
                warning_thresholds: [70, 85, 95],
                grace_period_days: 7,
                grace_extra_percent: 10,
            }),
        )
    }

    fn promote(&mut self, role: AdminRole) {
        let key = (self.fixture.tenant, self.fixture.root);
        let row = table::get::<Users>(&self.fixture.tables, &key).expect("memory");
        let mut row = row.expect("root exists");
        row.admin_role = Some(role);
        table::put::<Users>(&mut self.fixture.tables, &key, &row).expect("memory");
    }

    fn quota(&self, target: QuotaTarget) -> Quota {
        quota::quota(&self.fixture.tables, target).expect("memory").expect("it is set")
    }

    fn used(&self, target: QuotaTarget) -> u64 {
        quota::counted(&self.fixture.tables, target).expect("memory").used_bytes
    }

    fn warnings(&self) -> Vec<String> {
        let events = table::all::<Events>(&self.fixture.tables, &(self.fixture.tenant,));
        let events = events.expect("memory").into_iter().map(|(_, event)| event);
        let raised = events.filter(|event| event.action == "quota.threshold_reached");
        raised.map(|event| event.payload[0].1.clone()).collect()
    }
}

#[test]
fn a_hard_limit_at_any_level_refuses_the_write_that_exceeds_it() {
    let mut scene = Scene::new();
    scene.promote(AdminRole::SuperAdmin);
    let (tenant, group) = (scene.fixture.tenant, GroupId::from(31));
    let row =
        Group { name: "all".to_owned(), description: String::new(), created_at: scene.fixture.now };
    table::put::<Groups>(&mut scene.fixture.tables, &(tenant, group), &row).expect("memory");
    let key = (tenant, scene.fixture.share);
    let row = table::get::<Shares>(&scene.fixture.tables, &key).expect("memory");
    let mut row = row.expect("the share exists");
    row.owner = Principal::Group(group);
    table::put::<Shares>(&mut scene.fixture.tables, &key, &row).expect("memory");
    let targets = [
        (scene.share(), QuotaLevel::Share),
        (QuotaTarget::User(tenant, scene.fixture.ann), QuotaLevel::User),
        (QuotaTarget::Group(tenant, group), QuotaLevel::Group),
        (QuotaTarget::Tenant(tenant), QuotaLevel::Tenant),
        (QuotaTarget::Partner(scene.fixture.partner), QuotaLevel::Partner),
    ];
    scene.put("first", 60).expect("it fits");
    for (target, level) in targets {
        scene.limit(target, 100, LimitType::Hard).expect("root may");
        // Usage that includes other users' is not disclosed.
        let is_own = matches!(level, QuotaLevel::Share | QuotaLevel::User);
        let filled = is_own.then_some(QuotaUsage { used_bytes: 60, limit_bytes: 100 });
        let refused = Refusal::QuotaExceeded { level, filled };
        assert_eq!(scene.put("second", 41), Err(refused));
        let remove = Command::Quota(QuotaCommand::Remove { target });
        assert_eq!(scene.fixture.run(scene.fixture.root, remove), Ok(CommandOutput::Done));
    }
    scene.limit(targets[3].0, 100, LimitType::Hard).expect("root may");
    scene.put("second", 40).expect("it fills the limit to the byte");
    let bytes = targets.map(|(target, _)| scene.used(target));
    assert_eq!(bytes, [100; 5]);
}

#[test]
fn a_soft_limit_can_be_exceeded_only_in_its_grace_period() {
    let mut scene = Scene::new();
    let target = scene.share();
    scene.limit(target, 1_000, LimitType::Soft).expect("root may");
    scene.put("a", 1_000).expect("it is the limit");
    assert_eq!(scene.quota(target).grace_started_at, None);
    assert!(scene.put("b", 101).is_err());
    scene.put("b", 50).expect("it is within the grace");
    let started = scene.quota(target).grace_started_at;
    assert_eq!(started, Some(scene.fixture.now));
    scene.fixture.pass(Duration::from_secs(7 * 24 * 3600 - 1));
    scene.put("c", 50).expect("it is the last second");
    assert_eq!(scene.quota(target).grace_started_at, started);
    scene.fixture.pass(Duration::from_secs(1));
    assert!(scene.put("d", 1).is_err());
    scene.limit(target, 1_100, LimitType::Soft).expect("root may");
    assert_eq!(scene.quota(target).grace_started_at, None);
    scene.put("d", 1).expect("a new grace begins");
}

#[test]
fn an_exempt_target_is_counted_and_not_stopped() {
    let mut scene = Scene::new();
    let target = scene.share();
    scene.limit(target, 10, LimitType::Hard).expect("root may");
    let exempt = |exempt| {
        let reason = Some("audit".to_owned());
        Command::Quota(QuotaCommand::SetExempt { target, exempt, reason })
    };
    scene.fixture.run(scene.fixture.root, exempt(true)).expect("root may");
    scene.put("a", 100).expect("it is exempt");
    assert_eq!(scene.used(target), 100);
    scene.fixture.run(scene.fixture.root, exempt(false)).expect("root may");
    assert_eq!(scene.quota(target).exempt_reason, None);
    assert!(scene.put("b", 1).is_err());
}

#[test]
fn a_threshold_is_reported_once_per_crossing() {
    let mut scene = Scene::new();
    scene.limit(scene.share(), 1_000, LimitType::Hard).expect("root may");
    scene.put("a", 699).expect("it fits");
    assert_eq!(scene.warnings(), Vec::<String>::new());
    scene.put("b", 151).expect("it fits");
    scene.put("c", 1).expect("it fits");
    assert_eq!(scene.warnings(), ["70", "85"]);
    assert!(scene.put("d", 500).is_err());
    assert_eq!(scene.warnings(), ["70", "85"]);
}

/// A tenant's audit log must not reveal the usage of the partner's other tenants.
#[test]
fn a_partners_threshold_is_reported_without_usage() {
    let mut scene = Scene::new();
    scene.promote(AdminRole::SuperAdmin);
    let partner = QuotaTarget::Partner(scene.fixture.partner);
    scene.limit(partner, 1_000, LimitType::Hard).expect("root may");
    scene.put("a", 700).expect("it fits");
    let events = table::all::<Events>(&scene.fixture.tables, &(scene.fixture.tenant,));
    let events = events.expect("memory").into_iter().map(|(_, event)| event);
    let raised = events.filter(|event| event.action == "quota.threshold_reached");
    let details: Vec<_> = raised.flat_map(|event| event.payload).collect();
    assert_eq!(details, [("threshold_percent".to_owned(), "70".to_owned())]);
}

#[test]
fn the_share_of_a_deleted_group_keeps_its_limit() {
    let mut scene = Scene::new();
    let (ann, root, tenant) = (scene.fixture.ann, scene.fixture.root, scene.fixture.tenant);
    let create =
        DirectoryCommand::CreateGroup { name: "crew".to_owned(), description: String::new() };
    let Ok(CommandOutput::Group(group)) = scene.fixture.run(root, Command::Directory(create))
    else {
        panic!("a group")
    };
    let (target, new_owner) = (Target::Share(scene.fixture.share), Principal::Group(group));
    let give = PermissionCommand::TransferOwnership { target, new_owner };
    assert_eq!(scene.fixture.run(ann, Command::Permission(give)), Ok(CommandOutput::Done));
    scene.limit(QuotaTarget::Group(tenant, group), 100, LimitType::Hard).expect("root may");
    assert!(scene.put("a", 101).is_err());
    let delete = Command::Directory(DirectoryCommand::DeleteGroup { group });
    assert_eq!(scene.fixture.run(root, delete), Ok(CommandOutput::Done));
    let refused = scene.put("a", 101);
    assert!(matches!(refused, Err(Refusal::QuotaExceeded { .. })), "{refused:?}");
    scene.put("a", 100).expect("it fits");
}

#[test]
fn a_foreign_tenant_looks_like_a_missing_one() {
    let mut scene = Scene::new();
    let (partner, name) = (scene.fixture.partner, "other".to_owned());
    let create = DirectoryCommand::CreateTenant { partner, name: name.clone(), display_name: name };
    let Ok(CommandOutput::Tenant(other)) = scene.fixture.run_node(Command::Directory(create))
    else {
        panic!("a tenant")
    };
    for tenant in [other, TenantId::from(77)] {
        let outcome = scene.limit(QuotaTarget::Tenant(tenant), 10, LimitType::Hard);
        assert_eq!(outcome, Err(Refusal::NotFound(ResourceKind::Tenant)));
    }
}

#[test]
fn each_quota_needs_the_administrator_of_its_level() {
    let mut scene = Scene::new();
    let tenant = scene.fixture.tenant;
    let set = |scene: &mut Scene, target| scene.limit(target, 10, LimitType::Hard);
    let share = scene.share();
    assert_eq!(set(&mut scene, share), Ok(CommandOutput::Done));
    assert_eq!(set(&mut scene, QuotaTarget::Tenant(tenant)), Err(Refusal::RoleMissing));
    let partner = QuotaTarget::Partner(scene.fixture.partner);
    assert_eq!(set(&mut scene, partner), Err(Refusal::RoleMissing));
    scene.promote(AdminRole::PartnerAdmin);
    assert_eq!(set(&mut scene, QuotaTarget::Tenant(tenant)), Ok(CommandOutput::Done));
    assert_eq!(set(&mut scene, partner), Err(Refusal::RoleMissing));
    scene.promote(AdminRole::SuperAdmin);
    assert_eq!(set(&mut scene, partner), Ok(CommandOutput::Done));
    let foreign = QuotaTarget::Share(TenantId::from(77), scene.fixture.share);
    assert_eq!(set(&mut scene, foreign), Err(Refusal::NotFound(ResourceKind::Share)));
    let unknown = QuotaTarget::Share(tenant, ShareId::from(77));
    assert_eq!(set(&mut scene, unknown), Err(Refusal::NotFound(ResourceKind::Share)));
    let unset = QuotaTarget::User(tenant, scene.fixture.ann);
    let remove = Command::Quota(QuotaCommand::Remove { target: unset });
    let root = scene.fixture.root;
    assert_eq!(
        scene.fixture.run(root, remove.clone()),
        Err(Refusal::NotFound(ResourceKind::Quota))
    );
    let ann = scene.fixture.ann;
    assert_eq!(scene.fixture.run(ann, remove), Err(Refusal::RoleMissing));
}

#[test]
fn trash_is_shown_apart_and_counts_until_it_is_gone() {
    let mut scene = Scene::new();
    let (ann, share) = (scene.fixture.ann, scene.fixture.share);
    let place = |parent: Option<FolderId>| ParentRef { share, parent };
    let create = ItemCommand::CreateFolder { place: place(None), name: "folder".to_owned() };
    let Ok(CommandOutput::Item(view)) = scene.fixture.run(ann, Command::Item(create)) else {
        panic!("ann may")
    };
    let ItemId::Folder(folder) = view.id else { panic!("a folder") };
    let to = FileDestination::New { place: place(Some(folder)), name: "below".to_owned() };
    let Ok(CommandOutput::Committed { view: below, .. }) = scene.commit(to, 100) else {
        panic!("it fits")
    };
    let ItemId::File(file) = below.id else { panic!("a file") };
    scene.commit(FileDestination::Replace { file, base: None }, 20).expect("it is the next");
    scene.put("beside", 7).expect("it fits");
    let delete = Command::Item(ItemCommand::Delete { item: view.id });
    scene.fixture.run(ann, delete).expect("ann may");
    let targets = [
        scene.share(),
        QuotaTarget::User(scene.fixture.tenant, ann),
        QuotaTarget::Tenant(scene.fixture.tenant),
        QuotaTarget::Partner(scene.fixture.partner),
    ];
    for target in targets {
        let used = quota::usage(&scene.fixture.tables, target).expect("memory");
        let found = (used.usage.used_bytes, used.usage.version_bytes, used.trash_bytes);
        assert_eq!(found, (127, 100, 120), "{target:?}");
        assert_eq!((used.usage.file_count, used.usage.folder_count), (2, 1));
    }
    let purge = Command::Item(ItemCommand::Purge { item: view.id });
    scene.fixture.run(ann, purge).expect("ann may");
    let release = raft_schema::command::MaintenanceCommand::Release { limit: 100 };
    scene.fixture.run_node(Command::Maintenance(release)).expect("nodes may");
    let used = quota::usage(&scene.fixture.tables, scene.share()).expect("memory");
    assert_eq!((used.usage.used_bytes, used.trash_bytes), (7, 0));
    assert_eq!(used.usage.folder_count, 0);
}

/// Counts the scans of a share's trash.
struct ScanCounter<'a> {
    tables: &'a MemoryTables,
    looks: Cell<u32>,
}

impl Reader for ScanCounter<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, TableError> {
        self.tables.get(key)
    }

    fn scan(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        if table::kind_of(from) == Some(Trash::KIND) {
            self.looks.set(self.looks.get() + 1);
        }
        self.tables.scan(from, to, visit)
    }

    fn scan_back(&self, from: &[u8], to: &[u8], visit: Visitor<'_>) -> Result<(), TableError> {
        self.tables.scan_back(from, to, visit)
    }
}

#[test]
fn the_trash_is_scanned_once_for_all_users() {
    let mut scene = Scene::new();
    let (tenant, ann, bob) = (scene.fixture.tenant, scene.fixture.ann, scene.fixture.bob);
    for (name, size, owner) in [("a", 100, ann), ("b", 7, bob), ("c", 20, ann)] {
        let Ok(CommandOutput::Committed { view, .. }) = scene.put(name, size) else {
            panic!("it fits")
        };
        let (target, new_owner) = (Target::Item(view.id), Principal::User(owner));
        let give = PermissionCommand::TransferOwnership { target, new_owner };
        scene.fixture.run(ann, Command::Permission(give)).expect("it is ann's");
        let delete = Command::Item(ItemCommand::Delete { item: view.id });
        scene.fixture.run(ann, delete).expect("ann may");
    }
    let watched = ScanCounter { tables: &scene.fixture.tables, looks: Cell::new(0) };
    let users = [bob, scene.fixture.cleo, ann];
    let used = quota::usage_of_users(&watched, tenant, &users).expect("memory");
    assert_eq!(used.iter().map(|used| used.trash_bytes).collect::<Vec<_>>(), [7, 0, 120]);
    assert_eq!(watched.looks.get(), 1, "there is one share");
    for (user, used) in users.into_iter().zip(used) {
        let target = QuotaTarget::User(tenant, user);
        assert_eq!(quota::usage(&scene.fixture.tables, target).expect("memory"), used);
    }
}

#[test]
fn a_recount_reports_counter_drift() {
    let mut scene = Scene::new();
    scene.put("a", 100).expect("it fits");
    let (tables, tenant) = (&mut scene.fixture.tables, scene.fixture.tenant);
    let target = QuotaTarget::User(tenant, scene.fixture.ann);
    let usage = quota::counted(tables, target).expect("memory");
    let usage = Usage { used_bytes: 90, ..usage };
    table::put::<Usages>(tables, &(target,), &usage).expect("memory");
    let drift =
        Drift { subject: Subject::Usage(target, Counter::UsedBytes), stored: 90, counted: 100 };
    assert_eq!(fsck::recount(tables, tenant).expect("memory"), [drift]);
}

#[test]
fn a_node_sets_quotas_from_level_2() {
    let set = |target| {
        Command::Quota(QuotaCommand::Set {
            target,
            limit_bytes: 5,
            limit_type: LimitType::Hard,
            warning_thresholds: [70, 85, 95],
            grace_period_days: 7,
            grace_extra_percent: 10,
        })
    };
    let mut old = Fixture::at_first_level();
    assert_eq!(old.run_node(set(QuotaTarget::Tenant(old.tenant))), Err(Refusal::WrongCaller));

    let mut new = Fixture::new();
    let target = QuotaTarget::User(new.tenant, new.ann);
    assert_eq!(new.run_node(set(target)), Ok(CommandOutput::Done));
    let stored = quota::quota(&new.tables, target).expect("memory");
    assert_eq!(stored.map(|quota| quota.limit_bytes), Some(5));
    let missing = QuotaTarget::Share(new.tenant, ShareId::from(7));
    assert_eq!(new.run_node(set(missing)), Err(Refusal::NotFound(ResourceKind::Share)));
}
