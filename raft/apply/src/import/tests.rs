mod from_backup;

use node_base::crypto::KeyFingerprint;
use node_base::{Duration, FolderId, Generation, LEVELS, NodeId, Sha256, TenantId, Timestamp};
use proptest::prelude::{ProptestConfig, proptest};
use proptest::test_runner::RngSeed;
use raft_meta::query::fsck::recount;
use raft_schema::archive::{ArchiveError, Destination, PreparedTenant, TenantRows, range_of};
use raft_schema::backup_target::StoredTarget;
use raft_schema::command::transfer::{Cancel, FinishImport, ImportChunks, ImportRows, StartImport};
use raft_schema::command::{
    FileDestination, ItemCommand, JobLease, MaintenanceCommand, NewChunk, TypedCommand,
    TypedOutput, WrittenChunk, job, link,
};
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::Target;
use raft_schema::table::chunk::Chunks;
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::identity::{Grant, GrantKind, Grants, GrantsByAge};
use raft_schema::table::item::{Body, Children, Item, ItemId, Items, Versions};
use raft_schema::table::job::StagingLayers;
use raft_schema::table::link::{LinkKeys, LinkKind, LinkSecrets};
use raft_schema::table::people::{AdminRole, Users};
use raft_schema::table::range::{self, RawRow};
use raft_schema::table::sign_in::{TenantSignIn, TenantSignIns};
use raft_schema::table::transfer::{ArchiveAccess, ImportOptions, Transfers, WrappedKey};
use raft_schema::table::upload::{Writer as WriteId, Writers};
use raft_schema::table::{self, Table, second_stage};
use raft_schema::tables::{MemoryTables, Writer};
use raft_schema::{Command, hidden, staging};

use crate::fixture::Fixture;
use crate::fixture::follower::Tree;

fn rows_in(tables: &MemoryTables, mut range: range::KeyRange) -> Vec<RawRow> {
    let pages = std::iter::repeat_with(|| range::page(tables, &mut range).unwrap());
    pages.take_while(|rows| !rows.is_empty()).flatten().collect()
}

pub(crate) struct Import {
    tenant: PreparedTenant,
    pub(crate) tables: MemoryTables,
}

/// Prepares a tenant as an import from a backup of these tables does.
pub(crate) fn prepare(tables: &MemoryTables, tenant: TenantId) -> Result<Import, ArchiveError> {
    prepare_as(tables, tenant, false)
}

fn prepare_as(
    tables: &MemoryTables,
    tenant: TenantId,
    is_outdated: bool,
) -> Result<Import, ArchiveError> {
    let layers = TenantRows::layer_ranges(&rows_in(tables, range_of::<StagingLayers>(&())))?;
    let (mut rows, mut copy) = (TenantRows::new(tenant), MemoryTables::default());
    for range in raft_schema::archive::ranges(tenant)
        .into_iter()
        .chain([range_of::<Grants>(&())])
        .chain(layers)
    {
        rows_in(tables, range).into_iter().try_for_each(|row| rows.add(&mut copy, row))?;
    }
    let at = Timestamp::from_millis(1_800_000_000_000);
    let to = Destination { level: LEVELS.newest, index: 2, at, secret: [7; 32], is_outdated };
    Ok(Import { tenant: super::prepare(rows, &mut copy, to)?, tables: copy })
}

fn source() -> (Tree, FolderId) {
    let mut tree = Tree::new();
    let Fixture { ann, share, .. } = tree.fixture;
    tree.fixture.user("operator", Some(AdminRole::SuperAdmin));
    let folder = tree.folder(None, "plans");
    let file = tree.file(Some(folder), "a", 1);
    tree.commit(ann, FileDestination::Replace { file, base: None }, 2).unwrap();
    crate::rules::comment::tests::add(&mut tree, ann, (file, None), "moves too");
    let item = ItemId::File(tree.file(Some(folder), "b", 1));
    tree.run(ann, ItemCommand::Delete { item }).unwrap();
    let secrets = LinkSecrets { token: "t".into(), short_code: "c".into(), signing_key: [1; 32] };
    let (root, kind) = (Target::Item(ItemId::Folder(folder)), LinkKind::View);
    let create = link::Create { root, share, kind, secrets, settings: Box::default() };
    tree.fixture.run(ann, create.into_command()).unwrap();
    (tree, folder)
}

/// Another cluster, with a shorter log.
struct Cluster(Fixture);

impl Cluster {
    fn new() -> Self {
        let mut fixture = Fixture { tables: MemoryTables::default(), index: 0, ..Fixture::new() };
        fixture.pass(Duration::from_secs(3_600));
        fixture.bootstrap();
        table::put::<ActiveLevels>(&mut fixture.tables, &(), &LEVELS.newest).unwrap();
        crate::rules::item::index::backfill(&mut fixture.tables, 1).unwrap();
        let lease = WriteId::Lease { node: NodeId(1), opened_at: fixture.now };
        table::put::<Writers>(&mut fixture.tables, &(1,), &lease).unwrap();
        Self(fixture)
    }

    fn run<C: TypedCommand>(&mut self, command: C) -> Result<C::Output, Refusal> {
        self.0.run_node(command.into_command()).map(|it| C::Output::from_output(it).unwrap())
    }

    fn start(&mut self, tenant: TenantId, name: &str) -> Result<JobLease, Refusal> {
        let target = StoredTarget { location: "/archive".into(), s3: None };
        let key = WrappedKey::Root(KeyFingerprint([0; 8]), Vec::new());
        let job = self.run(StartImport {
            tenant,
            name: name.into(),
            domains: vec!["example.org".into()],
            options: ImportOptions { partner: self.0.partner, snapshot: Some(1), activates: true },
            access: Box::new(ArchiveAccess { target, key }),
        })?;
        Ok(JobLease { job, fence: self.run(job::Claim { job, stalled_at: None })? })
    }

    fn add_chunk(&mut self, lease: JobLease, hash: Sha256, size: u32) {
        let generation = Generation::new(1, self.0.index).unwrap();
        let profile = node_base::Profile { data: 2, parity: 1 };
        let written = Some(WrittenChunk { generation, stored_size: 9, profile });
        self.run(ImportChunks { lease, chunks: vec![NewChunk { hash, size, written }] }).unwrap();
    }

    fn store(&mut self, lease: JobLease, prepared: &Import) -> Result<(), Refusal> {
        for ((_, hash), row) in table::all::<Chunks>(&prepared.tables, &()).unwrap() {
            self.add_chunk(lease, hash, row.size);
        }
        let rows = rows_in(&prepared.tables, (vec![], vec![255]));
        self.run(ImportRows { lease, rows }).map(drop)
    }

    fn finish(&mut self, lease: JobLease, prepared: &Import) -> Result<(), Refusal> {
        let row = Box::new(prepared.tenant.row.clone());
        self.run(FinishImport { lease, row, summary: Default::default() }).map(drop)
    }

    fn visible<T: Table>(&self) -> table::Rows<T> {
        staging::read(&self.0.tables, |tables| table::all::<T>(tables, &())).unwrap()
    }

    /// Expires and releases everything that can.
    fn maintain(&mut self) {
        self.0.pass(Duration::from_secs(400 * 86_400));
        for command in [
            MaintenanceCommand::Expire { limit: 1_000 },
            MaintenanceCommand::Release { limit: 1_000 },
        ] {
            self.0.run_node(Command::Maintenance(command)).unwrap();
        }
    }
}

#[track_caller]
fn assert_refused<T>(result: Result<T, impl ToString>, expected: &str) {
    let message = result.err().map(|error| error.to_string()).unwrap_or_default();
    assert!(message.contains(expected), "expected '{expected}', got '{message}'");
}

#[test]
fn a_tenant_appears_at_once_with_correct_counters() {
    let (tree, mut cluster) = (source().0, Cluster::new());
    let tenant = tree.fixture.tenant;
    let mut prepared = prepare(&tree.fixture.tables, tenant).unwrap();
    let lease = cluster.start(tenant, "moved").unwrap();
    // Only an earlier snapshot needed this one.
    cluster.add_chunk(lease, Sha256([9; 32]), 5);
    prepared.tenant.release_unused_chunks(&mut prepared.tables, &cluster.0.tables).unwrap();
    // A takeover repeats commands.
    for _ in 0..2 {
        cluster.store(lease, &prepared).unwrap();
    }
    cluster.maintain();
    assert_eq!((cluster.visible::<Items>().len(), cluster.visible::<LinkKeys>().len()), (0, 0));
    cluster.finish(lease, &prepared).unwrap();

    assert_eq!(recount(&cluster.0.tables, tenant).unwrap(), []);
    assert_eq!(
        cluster.visible::<Versions>(),
        table::all::<Versions>(&tree.fixture.tables, &()).unwrap()
    );
    assert_eq!(cluster.visible::<LinkKeys>().len(), 2);
    assert_eq!(cluster.visible::<table::comment::CommentTexts>()[0].1, "moves too");
    assert!(cluster.visible::<Items>().iter().all(|(_, item)| item.revision == 2));
    let roles = cluster.visible::<Users>().into_iter().filter_map(|(_, user)| user.admin_role);
    assert_eq!(Vec::from_iter(roles), [AdminRole::TenantAdmin; 2]);
    assert_eq!(cluster.visible::<Transfers>()[0].1.access, None);
    // The trash and the old version expire only now.
    cluster.maintain();
    assert_eq!((cluster.visible::<Versions>().len(), cluster.visible::<Transfers>().len()), (1, 0));
    assert_eq!(recount(&cluster.0.tables, tenant).unwrap(), []);
}

#[test]
fn cors_origins_and_the_sign_in_and_offline_policies_move_with_the_tenant() {
    let (mut fixture, mut cluster) = (source().0.fixture, Cluster::new());
    let (tenant, origin) = (fixture.tenant, "https://app.example.com");
    let policy = table::sign_in::SignInPolicy { is_sign_out_local: true, ..Default::default() };
    let offline = table::offline::OfflinePolicy { is_allowed: false, expiry_days: 7 };
    for command in [
        raft_schema::command::cors::SetCorsOrigins { origins: vec![origin.to_owned()] }
            .into_command(),
        raft_schema::command::sign_in::SetPolicy { tenant, policy }.into_command(),
        raft_schema::command::offline::SetOfflinePolicy { policy: offline }.into_command(),
    ] {
        fixture.run(fixture.root, command).unwrap();
    }
    let prepared = prepare(&fixture.tables, tenant).unwrap();
    let lease = cluster.start(tenant, "moved").unwrap();
    cluster.store(lease, &prepared).unwrap();
    assert_eq!(cluster.visible::<table::cors::TenantsByOrigin>(), []);
    cluster.finish(lease, &prepared).unwrap();
    assert!(raft_meta::query::cors::is_listed(&cluster.0.tables, origin).unwrap());
    assert_eq!(raft_meta::query::sign_in::policy(&cluster.0.tables, tenant).unwrap(), policy);
    assert_eq!(raft_meta::query::offline::policy(&cluster.0.tables, tenant).unwrap(), offline);
}

#[test]
fn an_imported_tenant_keeps_its_scan_policy_and_is_scanned_again() {
    use raft_meta::query::antivirus::{policy, queued};
    use raft_schema::command::antivirus::{EnableScanner, SetScanPolicy};
    use raft_schema::table::antivirus::{ContentScans, UnscannedFiles};

    use crate::rules::antivirus::tests::{Scans, settings};

    let (mut scans, mut cluster) = (Scans::enabled(), Cluster::new());
    scans.tree.file(None, "a", 1);
    scans.drain();
    let Fixture { tenant, root, .. } = scans.tree.fixture;
    scans.run(root, SetScanPolicy { unscanned_files: UnscannedFiles::Refuse }).unwrap();
    assert_eq!(scans.count::<ContentScans>(), 1);
    let prepared = prepare(&scans.tree.fixture.tables, tenant).unwrap();
    let run_jobs = |cluster: &mut Cluster| {
        for (job, _) in raft_meta::query::job::active(&cluster.0.tables).unwrap() {
            let fence = cluster.run(job::Claim { job, stalled_at: None }).unwrap();
            cluster.run(job::Step { lease: JobLease { job, fence }, rows: 10 }).unwrap();
        }
    };
    cluster.run(EnableScanner { settings: settings() }).unwrap();
    run_jobs(&mut cluster);
    let lease = cluster.start(tenant, "moved").unwrap();
    cluster.store(lease, &prepared).unwrap();
    cluster.finish(lease, &prepared).unwrap();
    run_jobs(&mut cluster);
    assert_eq!(cluster.visible::<ContentScans>(), []);
    assert_eq!(queued(&cluster.0.tables, Some(tenant), 9).unwrap(), 1);
    assert_eq!(policy(&cluster.0.tables, tenant).unwrap(), UnscannedFiles::Refuse);
}

#[test]
fn what_an_import_disables_is_listed_until_it_is_adopted() {
    use raft_meta::query::source::{is_enabled, undecided};
    use raft_schema::command::people::DecideBelongings;
    use raft_schema::table::webhook::WebhookKind;

    use crate::rules::belonging::model::creation::{directory, new_connector, new_webhook};

    let (mut fixture, mut cluster) = (source().0.fixture, Cluster::new());
    let (tenant, root) = (fixture.tenant, fixture.root);
    let [on, mut off] = ["on", "off"].map(|it| new_webhook(it.to_owned(), WebhookKind::Webhook));
    off.row.is_enabled = false;
    let connector = new_connector("files".to_owned(), fixture.share).into_command();
    for command in [on.into_command(), off.into_command(), connector, directory().into_command()] {
        fixture.run(root, command).unwrap();
    }
    let prepared = prepare(&fixture.tables, tenant).unwrap();
    let lease = cluster.start(tenant, "moved").unwrap();
    cluster.store(lease, &prepared).unwrap();
    cluster.finish(lease, &prepared).unwrap();

    let listed = undecided(&cluster.0.tables, cluster.0.now, tenant).unwrap();
    assert_eq!(Vec::from_iter(listed.iter().map(|it| it.is_paused)), [true; 3]);
    let belongings = listed.iter().map(|it| (it.summary.kind.clone(), "*".to_owned())).collect();
    let adopt = DecideBelongings { belongings, adopts: true }.into_command();
    cluster.0.run_as(raft_schema::Caller::User(fixture.caller(root)), adopt).unwrap();
    assert!(listed.iter().all(|it| is_enabled(&cluster.0.tables, tenant, it.belonging).unwrap()));
    assert_eq!(undecided(&cluster.0.tables, cluster.0.now, tenant).unwrap(), []);
}

#[test]
fn collisions_and_foreign_rows_are_refused() {
    let (tree, mut cluster) = (source().0, Cluster::new());
    let (tenant, other) = (tree.fixture.tenant, cluster.0.tenant);
    let prepared = prepare(&tree.fixture.tables, tenant).unwrap();
    assert_refused(cluster.start(other, "moved"), "already exists");
    assert_refused(cluster.start(tenant, "MAIN"), "another tenant is named");
    let partner = TenantId::from_bytes(cluster.0.partner.to_bytes());
    assert_refused(cluster.start(partner, "moved"), "not a valid tenant id");
    let lease = cluster.start(tenant, "moved").unwrap();
    assert_refused(cluster.start(tenant, "again"), "is being transferred");
    let row = TenantSignIn { domains: ["example.org".into()].into(), ..Default::default() };
    table::put::<TenantSignIns>(&mut cluster.0.tables, &(other,), &row).unwrap();
    assert_refused(cluster.start(5.into(), "third"), "example.org belongs to");

    for row in rows_in(&cluster.0.tables, (vec![], vec![255])) {
        assert_refused(cluster.run(ImportRows { lease, rows: vec![row] }), "does not belong");
    }
    let mut rows = rows_in(&tree.fixture.tables, range_of::<Users>(&()));
    assert_refused(cluster.run(ImportRows { lease, rows: rows.clone() }), "has a role above");
    rows[0].1.truncate(3);
    assert_refused(cluster.run(ImportRows { lease, rows }), "cannot be decoded");
    assert!(!hidden::exists(&cluster.0.tables, tenant).unwrap());

    assert_eq!(
        prepared.tenant.check_collisions(&prepared.tables, &cluster.0.tables).unwrap(),
        Ok(())
    );
    let ((_, id), user) = table::all::<Users>(&prepared.tables, &()).unwrap().remove(0);
    table::put::<Users>(&mut cluster.0.tables, &(other, id), &user).unwrap();
    assert_refused(
        prepared.tenant.check_collisions(&prepared.tables, &cluster.0.tables).unwrap(),
        "the same id",
    );
    let token = (node_base::sha256(b"t"),);
    table::put::<LinkKeys>(&mut cluster.0.tables, &token, &(other, 1.into())).unwrap();
    assert_refused(cluster.store(lease, &prepared), "the same secret");

    cluster.run(Cancel { job: lease.job }).unwrap();
    assert_eq!(cluster.visible::<table::deletion::TenantDeletions>()[0].0, (tenant,));
    assert_eq!(cluster.finish(lease, &prepared), Err(Refusal::LeaseLost));
    assert_refused(cluster.start(tenant, "moved"), "imported or purged");
}

#[test]
fn an_inconsistent_archive_is_refused() {
    let (tree, folder) = source();
    let Fixture { tables, tenant, .. } = &tree.fixture;
    let check = |expected, damage: &dyn Fn(&mut MemoryTables)| {
        let mut tables = tables.clone();
        damage(&mut tables);
        assert_refused(prepare(&tables, *tenant), expected);
    };
    for (expected, range) in [
        ("current version is missing", range_of::<Versions>(&())),
        ("chunk is missing", range_of::<Chunks>(&())),
        ("disagree on Child", range_of::<Children>(&())),
        ("was altered or removed", range_of::<table::audit::Events>(&())),
    ] {
        let (key, _) = rows_in(tables, range).pop().unwrap();
        check(expected, &|tables| tables.delete(&key).unwrap());
    }
    let [(id, item), (_, file), ..] = &tree.items()[..] else { panic!("three items") };
    assert_eq!(item.body, Body::Folder);
    for (expected, row) in [
        ("contains itself", Item { parent: Some(folder), ..item.clone() }),
        ("folder is missing", Item { parent: Some(7.into()), ..item.clone() }),
        ("share is missing", Item { share: 7.into(), ..item.clone() }),
        ("neither", Item { body: file.body.clone(), ..item.clone() }),
        ("invalid name", Item { name: postcard::from_bytes(b"\x02..").unwrap(), ..item.clone() }),
    ] {
        check(expected, &|tables| table::put::<Items>(tables, &(*tenant, *id), &row).unwrap());
    }
    check("upgrade", &|tables| table::put::<ActiveLevels>(tables, &(), &99).unwrap());
    let phc = "$argon2id$v=19$m=4000000000,t=2,p=1$c2FsdA$aGFzaA".to_owned();
    let row = table::identity::Password {
        phc,
        changed_at: item.created_at,
        failures: 0,
        failed_at: None,
    };
    check("passwords", &|tables| {
        table::put::<table::identity::Passwords>(tables, &(*tenant, item.owner), &row).unwrap();
    });
}

#[test]
fn only_the_tenants_own_live_sign_ins_are_imported() {
    let (mut tree, mut cluster) = (source().0, Cluster::new());
    let Fixture { tenant, ann, now, .. } = tree.fixture;
    let refresh = |family| GrantKind::Refresh { family: Sha256([family; 32]), used: false };
    for (digest, kind, owner) in [
        (1, GrantKind::Family, tenant),
        (2, refresh(1), tenant),
        (3, GrantKind::Family, cluster.0.tenant),
        (4, refresh(3), tenant),
        (5, GrantKind::Session, tenant),
    ] {
        let (client_id, scope, user) = (String::new(), String::new(), Some((owner, ann)));
        let grant = Grant { kind, client_id, scope, expires_at: now, user };
        table::put::<Grants>(&mut tree.fixture.tables, &(Sha256([digest; 32]),), &grant).unwrap();
    }
    let prepared = prepare(&tree.fixture.tables, tenant).unwrap();
    let lease = cluster.start(tenant, "moved").unwrap();
    cluster.store(lease, &prepared).unwrap();
    cluster.finish(lease, &prepared).unwrap();
    let digests = cluster.visible::<Grants>().into_iter().map(|((digest,), _)| digest.0[0]);
    assert_eq!(Vec::from_iter(digests), [1, 2]);
    assert_eq!(cluster.visible::<GrantsByAge>().len(), 2);
}

#[test]
fn tables_of_several_pages_are_rebuilt() {
    let (mut tree, folder) = source();
    for number in 0..300 {
        tree.file(Some(folder), &format!("file {number}"), 1);
    }
    let Fixture { tables, tenant, .. } = &tree.fixture;
    let prepared = prepare(tables, *tenant).unwrap();
    for range in [range_of::<Chunks>(&()), range_of::<table::chunk::ShareChunks>(&())] {
        assert_eq!(rows_in(&prepared.tables, range.clone()), rows_in(tables, range));
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 64, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default()
    })]

    /// The fixture panics if apply fails.
    #[test]
    fn an_altered_row_is_refused_or_harmless(row: usize, at: usize, byte: u8, how in 0..4) {
        let (tree, folder) = source();
        let Fixture { mut tables, tenant, ann, .. } = tree.fixture;
        let ranges = raft_schema::archive::ranges(tenant).into_iter();
        let mut rows: Vec<_> = ranges.flat_map(|range| rows_in(&tables, range)).collect();
        let (mut key, mut value) = rows.swap_remove(row % rows.len());
        tables.delete(&key).unwrap();
        if how > 0 {
            let bytes = if how == 1 { &mut key } else { &mut value };
            let at = at % bytes.len();
            bytes[at] = if how == 3 { byte % 3 } else { byte };
            tables.put(&key, &value).unwrap();
        }
        if let Ok(prepared) = prepare(&tables, tenant) {
            let mut cluster = Cluster::new();
            let lease = cluster.start(tenant, "moved").unwrap();
            cluster.store(lease, &prepared).unwrap();
            cluster.finish(lease, &prepared).unwrap();
            assert_eq!(recount(&cluster.0.tables, tenant).unwrap(), []);
            let other = std::mem::replace(&mut cluster.0.tenant, tenant);
            let delete = ItemCommand::Delete { item: ItemId::Folder(folder) };
            let _ = cluster.0.run(ann, Command::Item(delete));
            cluster.maintain();
            assert_eq!(recount(&cluster.0.tables, other).unwrap(), []);
        }
    }
}

/// Adds a retained version, and a retained folder whose parent is gone.
fn source_with_retained_items() -> (Tree, FolderId, ItemId) {
    let (mut tree, live) = source();
    let Fixture { ann, bob, .. } = tree.fixture;
    let file = tree.file(None, "edited", 3);
    tree.commit(ann, FileDestination::Replace { file, base: None }, 4).unwrap();
    tree.run(bob, ItemCommand::DeleteVersion { file, number: 1 }).unwrap();
    let outer = tree.folder(None, "outer");
    let inner = tree.folder(Some(outer), "inner");
    tree.file(Some(inner), "c", 5);
    for (user, folder) in [(bob, inner), (ann, outer)] {
        tree.run(user, ItemCommand::Purge { item: ItemId::Folder(folder) }).unwrap();
    }
    tree.fixture
        .run_node(Command::Maintenance(MaintenanceCommand::Release { limit: 100 }))
        .unwrap();
    (tree, live, ItemId::Folder(inner))
}

/// P10.
#[test]
fn retained_items_are_imported_and_not_purged() {
    let (tree, mut cluster) = (source_with_retained_items().0, Cluster::new());
    let tenant = tree.fixture.tenant;
    let prepared = prepare(&tree.fixture.tables, tenant).unwrap();
    let lease = cluster.start(tenant, "moved").unwrap();
    cluster.store(lease, &prepared).unwrap();
    cluster.finish(lease, &prepared).unwrap();
    assert_eq!(cluster.visible::<table::item::Purges>(), []);
    assert_eq!(cluster.visible::<second_stage::RetainedItems>().len(), 2);
    assert_eq!(recount(&cluster.0.tables, tenant).unwrap(), []);
}

#[test]
fn recovery_rows_that_contradict_the_items_are_refused() {
    fn check<T: Table>(tree: &Tree, key: &T::Key, row: &T::Row) {
        let mut tables = tree.fixture.tables.clone();
        table::put::<T>(&mut tables, key, row).unwrap();
        assert_refused(prepare(&tables, tree.fixture.tenant), &format!("{} contradicts", T::NAME));
    }
    let (mut tree, folder, retained) = source_with_retained_items();
    let (file, live) = (tree.file(None, "live", 6), ItemId::Folder(folder));
    let Fixture { tenant, share, bob, now, .. } = tree.fixture;
    let row = table::get::<second_stage::RetainedItems>(&tree.fixture.tables, &(tenant, retained));
    check::<second_stage::RetainedItems>(&tree, &(tenant, live), &row.unwrap().unwrap());
    check::<second_stage::RetainedByAge>(&tree, &(tenant, share, now, retained), &());
    check::<second_stage::RetainedVersions>(&tree, &(tenant, share, file, 1), &file);
    let walk = vec![table::job::Frame { folder, copy: None, after: table::job::Position::Start }];
    check::<second_stage::RetentionWalks>(&tree, &(tenant, retained), &walk);
    check::<second_stage::RecoveryWalks>(&tree, &(tenant, retained), &walk);
    let exemption = second_stage::Exemption { user: bob, bytes: 0 };
    check::<second_stage::ExemptItems>(&tree, &(tenant, live), &exemption);
    check::<second_stage::MovedCopies>(&tree, &(tenant, share, retained, 1), &live);
}

#[test]
fn a_version_above_the_current_one_needs_its_counter() {
    let mut tree = Tree::new();
    let (file, tenant) = (tree.file(None, "a", 1), tree.fixture.tenant);
    tree.reject_edit(file, 2);
    let tables = &mut tree.fixture.tables;
    prepare(tables, tenant).unwrap();
    for counter in [1, u32::MAX] {
        table::put::<table::conflict::VersionCounters>(tables, &(tenant, file), &counter).unwrap();
        assert_refused(prepare(tables, tenant), "version number is too high");
    }
}

#[test]
fn an_owner_limit_moves_with_the_tenant() {
    use raft_schema::command::permission::{Restrict, TransferOwnership};
    let ((tree, folder), mut cluster) = (source(), Cluster::new());
    let (mut fixture, item) = (tree.fixture, ItemId::Folder(folder));
    let Fixture { tenant, ann, bob, .. } = fixture;
    let (target, new_owner) = (Target::Item(item), table::people::Principal::User(bob));
    fixture.run(ann, TransferOwnership { target, new_owner }.into_command()).unwrap();
    let restrict = Restrict { target, copy_inherited: false, keep_caller: true };
    fixture.run(ann, restrict.into_command()).unwrap();
    let prepared = prepare(&fixture.tables, tenant).unwrap();
    let lease = cluster.start(tenant, "moved").unwrap();
    cluster.store(lease, &prepared).unwrap();
    cluster.finish(lease, &prepared).unwrap();
    assert_eq!(recount(&cluster.0.tables, tenant).unwrap(), []);
    fixture.tables = cluster.0.tables;
    let masks = [ann, bob].map(|user| fixture.mask(user, Some(item)));
    assert_eq!(masks, [node_base::PermissionSet::ALL, node_base::PermissionSet::NONE]);
}
