mod deletions;
mod former;
mod links;
mod locks;
mod restrictions;

use node_base::{ConnectorId, JobId, feature};
use raft_schema::command::connector::{
    ApplyChanges, ChangeAction, ChangeResults, ConnectorChange, Create, Delete, DeleteStaleRecords,
    ImportedAcl, RunLease, StartRun,
};
use raft_schema::command::item::CreateFolder;
use raft_schema::command::job::Claim;
use raft_schema::command::{JobLease, ParentRef, TypedCommand, TypedOutput};
use raft_schema::outcome::Refusal;
use raft_schema::secret::{KeySource, SealedSecret};
use raft_schema::table;
use raft_schema::table::connector::{
    Connector, Direction, IdentityMatching, RunMode, SmbSettings, SourceSettings, SourceStamp,
    SyncRecord, SyncRecords, SyncRules,
};
use raft_schema::table::item::ItemId;
use raft_schema::table::people::AdminRole;
use raft_schema::table::save::Departures;
use raft_schema::table::share::ConflictStrategy;

use crate::fixture::Fixture;

fn settings(fixture: &Fixture) -> Box<Connector> {
    let (host, share, username) = ("files".to_owned(), "data".to_owned(), "sync".to_owned());
    Box::new(Connector {
        name: "Files".to_owned(),
        description: String::new(),
        source: SourceSettings::Smb(SmbSettings { host, share, username, ..Default::default() }),
        base_path: String::new(),
        secret: SealedSecret { key_source: KeySource::Cluster, nonce: [0; 12], ciphertext: vec![] },
        share: fixture.share,
        target_path: String::new(),
        rules: SyncRules {
            direction: Direction::Both,
            conflicts: ConflictStrategy::KeepBoth,
            extensions: Vec::new(),
            excluded: Vec::new(),
            hidden_files: false,
            system_files: false,
            permissions: true,
            versions: false,
            identity_matching: IdentityMatching::Email,
        },
        interval_minutes: 15,
        watches_changes: true,
        created_at: fixture.now,
        updated_at: fixture.now,
    })
}

fn as_node<C: TypedCommand>(fixture: &mut Fixture, command: C) -> Result<C::Output, Refusal> {
    let answer = fixture.run_node(command.into_command())?;
    Ok(C::Output::from_output(answer).unwrap())
}

fn claim(fixture: &mut Fixture, connector: ConnectorId, job: JobId) -> RunLease {
    let fence = as_node(fixture, Claim { job, stalled_at: None }).unwrap();
    RunLease { tenant: fixture.tenant, connector, lease: JobLease { job, fence } }
}

fn connect(fixture: &mut Fixture, row: Box<Connector>) -> Result<ConnectorId, Refusal> {
    let answer = fixture.run(fixture.root, Create { row }.into_command())?;
    Ok(ConnectorId::from_output(answer).unwrap())
}

fn start_run(fixture: &mut Fixture, id: ConnectorId, mode: RunMode) -> RunLease {
    let tenant = fixture.tenant;
    let job = as_node(fixture, StartRun { tenant, id, mode }).unwrap();
    claim(fixture, id, job)
}

fn at_level(level: u32) -> Fixture {
    let mut fixture = Fixture::new();
    table::put::<table::cluster::ActiveLevels>(&mut fixture.tables, &(), &level).unwrap();
    fixture
}

fn apply(fixture: &mut Fixture, run: RunLease, change: ConnectorChange) -> Result<ItemId, Refusal> {
    let ChangeResults { mut results, .. } =
        as_node(fixture, ApplyChanges { run, changes: vec![change] })?;
    Ok(results.remove(0)?.item)
}

fn new_folder(fixture: &Fixture, name: &str, acl: Option<ImportedAcl>) -> ConnectorChange {
    let parent = ParentRef { share: fixture.share, parent: None };
    let record = SyncRecord {
        parent: None,
        name: name.to_owned(),
        source: SourceStamp::default(),
        version: None,
        sha256: None,
        conflict: None,
        is_exported: false,
        revision: 0,
    };
    let action = ChangeAction::CreateFolder { parent, name: name.to_owned() };
    ConnectorChange { acl, record: Some(record), ..action.into() }
}

#[test]
fn lists_of_paths_are_limited_and_go_with_their_run() {
    use raft_schema::command::connector::{ReportRun, ReportRunPaths, RunEnd};
    use raft_schema::table::connector::{PathList, PathListKind, RunPaths, RunReport};

    let mut fixture = Fixture::new();
    let admin = fixture.user("connector-admin", Some(AdminRole::TenantAdmin));
    let (tenant, create) = (fixture.tenant, Create { row: settings(&fixture) }.into_command());
    let id = ConnectorId::from_output(fixture.run(admin, create).unwrap()).unwrap();
    // The history keeps 100 runs, and drops a run after a change that found nothing to do.
    for mode in [RunMode::DryRun; 100].into_iter().chain([RunMode::Change]) {
        let job = as_node(&mut fixture, StartRun { tenant, id, mode }).unwrap();
        let run = claim(&mut fixture, id, job);
        for count in [1, PathList::PATHS_MAX + 1] {
            let paths = vec![String::new(); count];
            let lists = vec![PathList { kind: PathListKind::Unmapped, total: 1, paths }];
            assert_eq!(as_node(&mut fixture, ReportRunPaths { run, lists }).is_ok(), count == 1);
        }
        let (report, end) = (RunReport::default(), Some(RunEnd::default()));
        as_node(&mut fixture, ReportRun { run, report, end }).unwrap();
    }
    let rows = table::all::<RunPaths>(&fixture.tables, &()).unwrap();
    assert!(rows.iter().map(|(key, _)| key.2).eq(2..=100));
    fixture.run(admin, Delete { id }.into_command()).unwrap();
    assert!(table::all::<RunPaths>(&fixture.tables, &()).unwrap().is_empty());
}

#[test]
fn changes_need_the_current_lease_and_spare_what_users_added() {
    let mut fixture = Fixture::new();
    let (tenant, ann) = (fixture.tenant, fixture.ann);
    let admin = fixture.user("connector-admin", Some(AdminRole::TenantAdmin));
    let create = Create { row: settings(&fixture) }.into_command();
    assert!(fixture.run(fixture.bob, create.clone()).is_err());
    let id = ConnectorId::from_output(fixture.run(admin, create).unwrap()).unwrap();
    let early = StartRun { tenant, id, mode: RunMode::Scheduled };
    assert_eq!(as_node(&mut fixture, early), Err(Refusal::PreconditionFailed));
    let start = StartRun { tenant, id, mode: RunMode::Change };
    let job = as_node(&mut fixture, start.clone()).unwrap();
    assert_eq!(as_node(&mut fixture, start), Err(Refusal::AlreadyExists));

    let (stale, run) = (claim(&mut fixture, id, job), claim(&mut fixture, id, job));
    let closed = ImportedAcl { inherits: false, entries: Vec::new() };
    let change = new_folder(&fixture, "closed", Some(closed));
    assert_eq!(apply(&mut fixture, stale, change.clone()), Err(Refusal::LeaseLost));
    let closed = apply(&mut fixture, run, change).unwrap();
    assert!(!fixture.mask(ann, Some(closed)).contains(node_base::Permission::Read));
    assert_eq!(apply(&mut fixture, run, ChangeAction::Delete(closed).into()), Ok(closed));

    let change = new_folder(&fixture, "open", None);
    let open = apply(&mut fixture, run, change).unwrap();
    let ItemId::Folder(folder) = open else { panic!("{open:?}") };
    let place = ParentRef { share: fixture.share, parent: Some(folder) };
    fixture.run(ann, CreateFolder { place, name: "mine".to_owned() }.into_command()).unwrap();
    let refused = apply(&mut fixture, run, ChangeAction::Delete(open).into());
    assert_eq!(refused, Err(Refusal::PreconditionFailed));

    // Only what the connector has deleted can return.
    let to = ParentRef { share: fixture.share, parent: None };
    let back = |item| ChangeAction::Return { item, to, name: "back".to_owned() }.into();
    fixture.run(ann, raft_schema::command::item::Delete { item: open }.into_command()).unwrap();
    assert_eq!(apply(&mut fixture, run, back(open)), Err(Refusal::PreconditionFailed));
    let change = new_folder(&fixture, "away", None);
    let away = apply(&mut fixture, run, change).unwrap();
    apply(&mut fixture, run, ChangeAction::Delete(away).into()).unwrap();
    assert_eq!(apply(&mut fixture, run, back(away)), Ok(away));

    fixture.run(admin, Delete { id }.into_command()).unwrap();
    assert_eq!(apply(&mut fixture, run, ChangeAction::Keep(open).into()), Err(Refusal::LeaseLost));
    assert_eq!(as_node(&mut fixture, DeleteStaleRecords { limit: 10 }), Ok(2));
    assert!(table::all::<Departures>(&fixture.tables, &()).unwrap().is_empty());
    assert!(table::all::<SyncRecords>(&fixture.tables, &()).unwrap().is_empty());
}

#[test]
fn a_target_that_was_renamed_before_level_5_is_found_through_its_records() {
    use raft_schema::command::connector::{ReportRun, RunEnd};
    use raft_schema::table::connector::{ConnectorTargets, RunReport};

    let mut fixture = at_level(4);
    let mut row = settings(&fixture);
    row.target_path = "in".to_owned();
    let id = connect(&mut fixture, row).unwrap();
    let run = start_run(&mut fixture, id, RunMode::Manual);
    let create = ConnectorChange { record: None, ..new_folder(&fixture, "in", None) };
    let item = apply(&mut fixture, run, create.clone()).unwrap();
    let ItemId::Folder(folder) = item else { panic!("{item:?}") };
    let to = ParentRef { share: fixture.share, parent: None };
    let mut child = new_folder(&fixture, "child", None);
    let parent = ParentRef { parent: Some(folder), ..to };
    child.action = ChangeAction::CreateFolder { parent, name: "child".to_owned() };
    child.record.as_mut().unwrap().parent = Some(folder);
    let rename = ChangeAction::Move { item, to, name: "renamed".to_owned() };
    for change in [child, rename.into(), create] {
        apply(&mut fixture, run, change).unwrap();
    }
    let (report, end) = (RunReport::default(), Some(RunEnd::default()));
    as_node(&mut fixture, ReportRun { run, report, end }).unwrap();
    assert!(table::all::<ConnectorTargets>(&fixture.tables, &()).unwrap().is_empty());

    table::put::<table::cluster::ActiveLevels>(
        &mut fixture.tables,
        &(),
        &feature::CONNECTOR_TARGETS,
    )
    .unwrap();
    start_run(&mut fixture, id, RunMode::Manual);
    let view = raft_meta::query::connector::find(&fixture.tables, fixture.tenant, id).unwrap();
    assert_eq!(view.unwrap().row.target_path, "renamed");
    fixture.run(fixture.root, Delete { id }.into_command()).unwrap();
    assert!(table::all::<ConnectorTargets>(&fixture.tables, &()).unwrap().is_empty());
}

#[test]
fn a_connector_merges_after_a_recovery() {
    use raft_schema::command::{Command, MaintenanceCommand};
    use raft_schema::state_machine::Recovery;
    use raft_schema::table::cluster::JoinToken;

    let mut fixture = Fixture::new();
    let (tenant, row) = (fixture.tenant, settings(&fixture));
    let key = (tenant, connect(&mut fixture, row).unwrap());
    let (node, at) = (node_base::NodeId(1), fixture.now);
    let start = MaintenanceCommand::StartNode { node, address: "a:1".into(), zone: "z".into() };
    fixture.run_node(Command::Maintenance(start)).unwrap();
    let token = (node_base::sha256(b"new"), JoinToken { expires_at: at, uses_left: 1 });
    let recovery = Recovery { survivor: node, at, authority: None, token, restore_id: None };
    crate::recover::take_over(&mut fixture.tables, &recovery).unwrap();
    assert!(raft_meta::query::restore::is_merging(&fixture.tables, key).unwrap());
}

/// C3: after a planned move, a merge would write old content over the source's edits.
#[test]
fn an_imported_connector_continues_if_its_tenant_was_suspended() {
    use raft_schema::table::connector::ConnectorStates;
    use raft_schema::table::people::{AccountStatus, Tenants};
    use raft_schema::table::restore::MergingConnectors;

    let mut fixture = Fixture::new();
    let (tenant, row) = (fixture.tenant, settings(&fixture));
    let key = (tenant, connect(&mut fixture, row).unwrap());
    for (status, held, is_restored, merges) in [
        (AccountStatus::Active, 0, false, true),
        (AccountStatus::Suspended, 0, false, false),
        (AccountStatus::Suspended, 1, false, false),
        (AccountStatus::Suspended, 0, true, true),
    ] {
        if is_restored {
            table::put::<MergingConnectors>(&mut fixture.tables, &key, &()).unwrap();
        }
        let mut row = table::get::<Tenants>(&fixture.tables, &(tenant,)).unwrap().unwrap();
        let mut state = table::get::<ConnectorStates>(&fixture.tables, &key).unwrap().unwrap();
        (row.account_status, state.held_deletions) = (status, held);
        table::put::<Tenants>(&mut fixture.tables, &(tenant,), &row).unwrap();
        table::put::<ConnectorStates>(&mut fixture.tables, &key, &state).unwrap();
        let import = crate::import::tests::prepare(&fixture.tables, tenant).unwrap();
        assert_eq!(raft_meta::query::restore::is_merging(&import.tables, key).unwrap(), merges);
        let imported = table::get::<ConnectorStates>(&import.tables, &key).unwrap().unwrap();
        assert_eq!(imported.held_deletions, held);
    }
}
