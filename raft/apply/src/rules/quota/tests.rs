//! Limits at every level, told as short stories.

use std::cell::Cell;

use node_base::{
    Duration, FolderId, Generation, GroupId, NodeId, Profile, Sha256, ShareId, TenantId, sha256,
};
use raft_meta::query::audit::{self, Counter, Drift, Subject};
use raft_meta::query::quota;
use raft_schema::command::{
    Command, FileDestination, ItemCommand, NewChunk, NewContent, NewFile, ParentRef, People,
    PermissionCommand, QuotaCommand, Written,
};
use raft_schema::outcome::{Answer, Filled, Noun, Outcome, QuotaLevel, Refusal};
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

struct Story {
    fixture: Fixture,
    written: u64,
}

impl Story {
    fn new() -> Self {
        let mut fixture = Fixture::new();
        let lease = Writer::Lease { node: NodeId(1), opened_at: fixture.now };
        table::put::<Writers>(&mut fixture.tables, &(LEASE,), &lease).expect("memory");
        Self { fixture, written: 0 }
    }

    fn chunk(&mut self, size: u32) -> NewChunk {
        self.written += 1;
        let hash: Sha256 = sha256(&self.written.to_be_bytes());
        let generation = Generation::new(LEASE, self.written).expect("few are written");
        let profile = Profile { data: 1, parity: 0 };
        NewChunk { hash, size, written: Some(Written { generation, stored_size: size, profile }) }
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
        let drifts = audit::recount(&self.fixture.tables, self.fixture.tenant).expect("memory");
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
        let mut row = row.expect("root is there");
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
fn a_hard_limit_of_any_level_stops_the_write_that_would_pass_it() {
    let mut story = Story::new();
    story.promote(AdminRole::SuperAdmin);
    let (tenant, group) = (story.fixture.tenant, GroupId::from(31));
    let row =
        Group { name: "all".to_owned(), description: String::new(), created_at: story.fixture.now };
    table::put::<Groups>(&mut story.fixture.tables, &(tenant, group), &row).expect("memory");
    let key = (tenant, story.fixture.share);
    let row = table::get::<Shares>(&story.fixture.tables, &key).expect("memory");
    let mut row = row.expect("the share is there");
    row.owner = Principal::Group(group);
    table::put::<Shares>(&mut story.fixture.tables, &key, &row).expect("memory");
    let targets = [
        (story.share(), QuotaLevel::Share),
        (QuotaTarget::User(tenant, story.fixture.ann), QuotaLevel::User),
        (QuotaTarget::Group(tenant, group), QuotaLevel::Group),
        (QuotaTarget::Tenant(tenant), QuotaLevel::Tenant),
        (QuotaTarget::Partner(story.fixture.partner), QuotaLevel::Partner),
    ];
    story.put("first", 60).expect("there is room");
    for (target, level) in targets {
        story.limit(target, 100, LimitType::Hard).expect("root may");
        // What others do as well is not told.
        let is_own = matches!(level, QuotaLevel::Share | QuotaLevel::User);
        let filled = is_own.then_some(Filled { used_bytes: 60, limit_bytes: 100 });
        let refused = Refusal::QuotaExceeded { level, filled };
        assert_eq!(story.put("second", 41), Err(refused));
        let remove = Command::Quota(QuotaCommand::Remove { target });
        assert_eq!(story.fixture.run(story.fixture.root, remove), Ok(Answer::Done));
    }
    story.limit(targets[3].0, 100, LimitType::Hard).expect("root may");
    story.put("second", 40).expect("it fills the limit to the byte");
    let bytes = targets.map(|(target, _)| story.used(target));
    assert_eq!(bytes, [100; 5]);
}

#[test]
fn a_soft_limit_gives_way_for_its_grace_and_no_longer() {
    let mut story = Story::new();
    let target = story.share();
    story.limit(target, 1_000, LimitType::Soft).expect("root may");
    story.put("a", 1_000).expect("it is the limit");
    assert_eq!(story.quota(target).grace_started_at, None);
    assert!(story.put("b", 101).is_err());
    story.put("b", 50).expect("it is within the grace");
    let started = story.quota(target).grace_started_at;
    assert_eq!(started, Some(story.fixture.now));
    story.fixture.pass(Duration::from_secs(7 * 24 * 3600 - 1));
    story.put("c", 50).expect("it is the last second");
    assert_eq!(story.quota(target).grace_started_at, started);
    story.fixture.pass(Duration::from_secs(1));
    assert!(story.put("d", 1).is_err());
    story.limit(target, 1_100, LimitType::Soft).expect("root may");
    assert_eq!(story.quota(target).grace_started_at, None);
    story.put("d", 1).expect("a new grace begins");
}

#[test]
fn an_exempt_target_is_counted_and_not_stopped() {
    let mut story = Story::new();
    let target = story.share();
    story.limit(target, 10, LimitType::Hard).expect("root may");
    let exempt = |exempt| {
        let reason = Some("audit".to_owned());
        Command::Quota(QuotaCommand::SetExempt { target, exempt, reason })
    };
    story.fixture.run(story.fixture.root, exempt(true)).expect("root may");
    story.put("a", 100).expect("it is exempt");
    assert_eq!(story.used(target), 100);
    story.fixture.run(story.fixture.root, exempt(false)).expect("root may");
    assert_eq!(story.quota(target).exempt_reason, None);
    assert!(story.put("b", 1).is_err());
}

#[test]
fn each_threshold_is_told_once_each_time_it_is_reached() {
    let mut story = Story::new();
    story.limit(story.share(), 1_000, LimitType::Hard).expect("root may");
    story.put("a", 699).expect("there is room");
    assert_eq!(story.warnings(), Vec::<String>::new());
    story.put("b", 151).expect("there is room");
    story.put("c", 1).expect("there is room");
    assert_eq!(story.warnings(), ["70", "85"]);
    assert!(story.put("d", 500).is_err());
    assert_eq!(story.warnings(), ["70", "85"]);
}

/// Whoever administers a tenant reads its events, and not how much its partner's others use.
#[test]
fn a_threshold_of_the_partner_is_told_without_numbers() {
    let mut story = Story::new();
    story.promote(AdminRole::SuperAdmin);
    let partner = QuotaTarget::Partner(story.fixture.partner);
    story.limit(partner, 1_000, LimitType::Hard).expect("root may");
    story.put("a", 700).expect("there is room");
    let events = table::all::<Events>(&story.fixture.tables, &(story.fixture.tenant,));
    let events = events.expect("memory").into_iter().map(|(_, event)| event);
    let raised = events.filter(|event| event.action == "quota.threshold_reached");
    let told: Vec<_> = raised.flat_map(|event| event.payload).collect();
    assert_eq!(told, [("threshold_percent".to_owned(), "70".to_owned())]);
}

#[test]
fn the_limit_of_a_group_goes_with_it() {
    let mut story = Story::new();
    let (ann, root, tenant) = (story.fixture.ann, story.fixture.root, story.fixture.tenant);
    let create = People::CreateGroup { name: "crew".to_owned(), description: String::new() };
    let Ok(Answer::Group(group)) = story.fixture.run(root, Command::People(create)) else {
        panic!("a group")
    };
    let (target, new_owner) = (Target::Share(story.fixture.share), Principal::Group(group));
    let give = PermissionCommand::TransferOwnership { target, new_owner };
    assert_eq!(story.fixture.run(ann, Command::Permission(give)), Ok(Answer::Done));
    story.limit(QuotaTarget::Group(tenant, group), 100, LimitType::Hard).expect("root may");
    assert!(story.put("a", 101).is_err());
    let delete = Command::People(People::DeleteGroup { group });
    assert_eq!(story.fixture.run(root, delete), Ok(Answer::Done));
    story.put("a", 101).expect("nobody could lift the limit any more");
}

#[test]
fn anothers_tenant_is_not_told_from_one_that_is_not_there() {
    let mut story = Story::new();
    let (partner, name) = (story.fixture.partner, "other".to_owned());
    let create = People::CreateTenant { partner, name: name.clone(), display_name: name };
    let Ok(Answer::Tenant(other)) = story.fixture.run_node(Command::People(create)) else {
        panic!("a tenant")
    };
    for tenant in [other, TenantId::from(77)] {
        let outcome = story.limit(QuotaTarget::Tenant(tenant), 10, LimitType::Hard);
        assert_eq!(outcome, Err(Refusal::NotFound(Noun::Tenant)));
    }
}

#[test]
fn limits_are_set_by_who_administers_the_level() {
    let mut story = Story::new();
    let tenant = story.fixture.tenant;
    let set = |story: &mut Story, target| story.limit(target, 10, LimitType::Hard);
    let share = story.share();
    assert_eq!(set(&mut story, share), Ok(Answer::Done));
    assert_eq!(set(&mut story, QuotaTarget::Tenant(tenant)), Err(Refusal::RoleMissing));
    let partner = QuotaTarget::Partner(story.fixture.partner);
    assert_eq!(set(&mut story, partner), Err(Refusal::RoleMissing));
    story.promote(AdminRole::PartnerAdmin);
    assert_eq!(set(&mut story, QuotaTarget::Tenant(tenant)), Ok(Answer::Done));
    assert_eq!(set(&mut story, partner), Err(Refusal::RoleMissing));
    story.promote(AdminRole::SuperAdmin);
    assert_eq!(set(&mut story, partner), Ok(Answer::Done));
    let foreign = QuotaTarget::Share(TenantId::from(77), story.fixture.share);
    assert_eq!(set(&mut story, foreign), Err(Refusal::NotFound(Noun::Share)));
    let unknown = QuotaTarget::Share(tenant, ShareId::from(77));
    assert_eq!(set(&mut story, unknown), Err(Refusal::NotFound(Noun::Share)));
    let unset = QuotaTarget::User(tenant, story.fixture.ann);
    let remove = Command::Quota(QuotaCommand::Remove { target: unset });
    let root = story.fixture.root;
    assert_eq!(story.fixture.run(root, remove.clone()), Err(Refusal::NotFound(Noun::Quota)));
    let ann = story.fixture.ann;
    assert_eq!(story.fixture.run(ann, remove), Err(Refusal::RoleMissing));
}

#[test]
fn trash_is_shown_apart_and_counts_until_it_is_gone() {
    let mut story = Story::new();
    let (ann, share) = (story.fixture.ann, story.fixture.share);
    let place = |parent: Option<FolderId>| ParentRef { share, parent };
    let create = ItemCommand::CreateFolder { place: place(None), name: "folder".to_owned() };
    let Ok(Answer::Item(view)) = story.fixture.run(ann, Command::Item(create)) else {
        panic!("ann may")
    };
    let ItemId::Folder(folder) = view.id else { panic!("a folder") };
    let to = FileDestination::New { place: place(Some(folder)), name: "below".to_owned() };
    let Ok(Answer::Committed { view: below, .. }) = story.commit(to, 100) else {
        panic!("there is room")
    };
    let ItemId::File(file) = below.id else { panic!("a file") };
    story.commit(FileDestination::Replace { file, base: None }, 20).expect("it is the next");
    story.put("beside", 7).expect("there is room");
    let delete = Command::Item(ItemCommand::Delete { item: view.id });
    story.fixture.run(ann, delete).expect("ann may");
    let targets = [
        story.share(),
        QuotaTarget::User(story.fixture.tenant, ann),
        QuotaTarget::Tenant(story.fixture.tenant),
        QuotaTarget::Partner(story.fixture.partner),
    ];
    for target in targets {
        let used = quota::usage(&story.fixture.tables, target).expect("memory");
        let found = (used.usage.used_bytes, used.usage.version_bytes, used.trash_bytes);
        assert_eq!(found, (127, 100, 120), "{target:?}");
        assert_eq!((used.usage.file_count, used.usage.folder_count), (2, 1));
    }
    let purge = Command::Item(ItemCommand::Purge { item: view.id });
    story.fixture.run(ann, purge).expect("ann may");
    let release = raft_schema::command::Upkeep::Release { limit: 100 };
    story.fixture.run_node(Command::Upkeep(release)).expect("nodes may");
    let used = quota::usage(&story.fixture.tables, story.share()).expect("memory");
    assert_eq!((used.usage.used_bytes, used.trash_bytes), (7, 0));
    assert_eq!(used.usage.folder_count, 0);
}

/// Tables that count how often the trash of a share is looked through.
struct Watched<'a> {
    tables: &'a MemoryTables,
    looks: Cell<u32>,
}

impl Reader for Watched<'_> {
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
fn the_trash_is_looked_through_once_for_all_users() {
    let mut story = Story::new();
    let (tenant, ann, bob) = (story.fixture.tenant, story.fixture.ann, story.fixture.bob);
    for (name, size, owner) in [("a", 100, ann), ("b", 7, bob), ("c", 20, ann)] {
        let Ok(Answer::Committed { view, .. }) = story.put(name, size) else {
            panic!("there is room")
        };
        let (target, new_owner) = (Target::Item(view.id), Principal::User(owner));
        let give = PermissionCommand::TransferOwnership { target, new_owner };
        story.fixture.run(ann, Command::Permission(give)).expect("it is ann's");
        let delete = Command::Item(ItemCommand::Delete { item: view.id });
        story.fixture.run(ann, delete).expect("ann may");
    }
    let watched = Watched { tables: &story.fixture.tables, looks: Cell::new(0) };
    let users = [bob, story.fixture.cleo, ann];
    let used = quota::usage_of_users(&watched, tenant, &users).expect("memory");
    assert_eq!(used.iter().map(|used| used.trash_bytes).collect::<Vec<_>>(), [7, 0, 120]);
    assert_eq!(watched.looks.get(), 1, "there is one share");
    for (user, used) in users.into_iter().zip(used) {
        let target = QuotaTarget::User(tenant, user);
        assert_eq!(quota::usage(&story.fixture.tables, target).expect("memory"), used);
    }
}

#[test]
fn a_recount_says_what_is_kept_wrong_and_by_how_much() {
    let mut story = Story::new();
    story.put("a", 100).expect("there is room");
    let (tables, tenant) = (&mut story.fixture.tables, story.fixture.tenant);
    let target = QuotaTarget::User(tenant, story.fixture.ann);
    let usage = quota::counted(tables, target).expect("memory");
    let usage = Usage { used_bytes: 90, ..usage };
    table::put::<Usages>(tables, &(target,), &usage).expect("memory");
    let drift =
        Drift { subject: Subject::Usage(target, Counter::UsedBytes), stored: 90, counted: 100 };
    assert_eq!(audit::recount(tables, tenant).expect("memory"), [drift]);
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
    assert_eq!(new.run_node(set(target)), Ok(Answer::Done));
    let stored = quota::quota(&new.tables, target).expect("memory");
    assert_eq!(stored.map(|quota| quota.limit_bytes), Some(5));
    let missing = QuotaTarget::Share(new.tenant, ShareId::from(7));
    assert_eq!(new.run_node(set(missing)), Err(Refusal::NotFound(Noun::Share)));
}
