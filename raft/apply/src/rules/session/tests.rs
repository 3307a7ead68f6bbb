use node_base::{Duration, SessionId};
use raft_meta::query;
use raft_schema::caller::UserCaller;
use raft_schema::command::TypedCommand;
use raft_schema::command::audit::ClientInfo;
use raft_schema::command::identity::{FinishWipe, RecordSession, RevokeSession, SignOut};
use raft_schema::command::people::DeleteUser;
use raft_schema::command::sync::RegisterDevice;
use raft_schema::outcome::{Outcome, Refusal};
use raft_schema::table::session::{RevokedTokens, Sessions, Wipe, WipeReport};
use raft_schema::{Caller, table};

use super::{SESSIONS_MAX, TOKENS_MAX};
use crate::fixture::Fixture;

const HOUR: Duration = Duration::from_secs(3_600);

/// Gives a provider's token to one of Ann's sessions.
fn record(fixture: &mut Fixture, session: u128, token: u128, is_new: bool) -> Outcome {
    let key = (fixture.tenant, fixture.ann, session.into());
    let token = Some((token.into(), fixture.now.after(HOUR)));
    let command = RecordSession { key, is_new, client: ClientInfo::default(), token };
    fixture.run_node(command.into_command())
}

fn with_token(fixture: &Fixture, token: u128) -> UserCaller {
    UserCaller { token: Some(token.into()), ..fixture.caller(fixture.ann) }
}

fn register(fixture: &mut Fixture, token: u128) -> Outcome {
    let (device, name) = ("dev_a".parse().unwrap(), "Laptop".to_owned());
    let (platform, client_version) = Default::default();
    let command = RegisterDevice { device, name, platform, client_version };
    fixture.run_as(Caller::User(with_token(fixture, token)), command.into_command())
}

fn revoke(fixture: &mut Fixture, session: u128, wipe: bool) -> Outcome {
    let (user, session) = (fixture.ann, SessionId::from(session));
    let command = RevokeSession { user, session, wipe, may_lose_data: false };
    fixture.run(fixture.root, command.into_command())
}

fn session_count(fixture: &Fixture) -> usize {
    table::all::<Sessions>(&fixture.tables, &()).unwrap().len()
}

#[test]
fn every_token_of_a_session_ends_with_it_however_many_there_were() {
    let mut fixture = Fixture::new();
    let tokens = 100..=100 + TOKENS_MAX as u128;
    for token in tokens.clone() {
        record(&mut fixture, 1, token, token == 100).unwrap();
    }
    record(&mut fixture, 2, 200, true).unwrap();
    revoke(&mut fixture, 1, false).unwrap();
    for token in tokens {
        assert_eq!(register(&mut fixture, token), Err(Refusal::SignedOut));
    }
    assert_eq!(record(&mut fixture, 1, 300, false), Err(Refusal::SignedOut));
    assert!(register(&mut fixture, 200).is_ok());
}

#[test]
fn a_browser_can_be_wiped_unless_it_has_signed_out() {
    let mut fixture = Fixture::new();
    let (tenant, user) = (fixture.tenant, fixture.ann);
    for (session, agent) in [(1_u128, "Mozilla/5.0"), (2, "Mozilla/5.0"), (3, "curl/8")] {
        let client = ClientInfo { user_agent: Some(agent.to_owned()), ..ClientInfo::default() };
        let token = Some(((session + 100).into(), fixture.now.after(HOUR)));
        let key = (tenant, user, session.into());
        let command = RecordSession { key, is_new: true, client, token };
        fixture.run_node(command.into_command()).unwrap();
    }
    assert!(revoke(&mut fixture, 1, true).is_err(), "the loss of uploads must be accepted");
    revoke(&mut fixture, 1, false).unwrap();
    fixture.run_node(SignOut { token: (tenant, user, 102.into()) }.into_command()).unwrap();
    for (session, is_ordered) in [(1_u128, true), (2, false), (3, false)] {
        let command =
            RevokeSession { user, session: session.into(), wipe: true, may_lose_data: true };
        assert_eq!(fixture.run(fixture.root, command.into_command()).is_ok(), is_ordered);
        let order = query::session::open_wipe(&fixture.tables, (session + 100).into()).unwrap();
        assert_eq!(order.is_some(), is_ordered);
    }
}

#[test]
fn rows_do_not_pile_up() {
    let mut fixture = Fixture::new();
    for token in 1..5 {
        register(&mut fixture, token).unwrap();
    }
    assert_eq!(session_count(&fixture), 1);
    for session in 0..=SESSIONS_MAX as u128 {
        record(&mut fixture, 1_000 + session, 10_000 + session, true).unwrap();
    }
    assert_eq!(session_count(&fixture), SESSIONS_MAX);
    fixture.pass(HOUR * 24 * 91);
    record(&mut fixture, 5, 6, true).unwrap();
    revoke(&mut fixture, 5, false).unwrap();
    assert_eq!(session_count(&fixture), 1);
    assert_eq!(table::all::<RevokedTokens>(&fixture.tables, &()).unwrap().len(), 1);
}

#[test]
fn a_pending_wipe_outlives_its_user() {
    let mut fixture = Fixture::new();
    record(&mut fixture, 1, 100, true).unwrap();
    assert!(matches!(revoke(&mut fixture, 1, true), Err(Refusal::Invalid { .. })));
    register(&mut fixture, 100).unwrap();
    revoke(&mut fixture, 1, true).unwrap();
    fixture.run(fixture.root, DeleteUser { user: fixture.ann }.into_command()).unwrap();
    fixture.pass(HOUR * 24 * 400);
    let pending = query::session::open_wipe(&fixture.tables, 100.into()).unwrap();
    assert_eq!(
        pending,
        Some((
            (fixture.tenant, fixture.ann, 1.into()),
            Wipe::Pending { may_lose_data: false, reports: Vec::new() }
        ))
    );
}

#[test]
fn a_shared_token_is_wiped_once_every_computer_has_reported() {
    let mut fixture = Fixture::new();
    for (name, platform) in [("a", "linux"), ("b", "linux"), ("put", "")] {
        let (device, client_version) = (format!("dev_{name}").parse().unwrap(), String::new());
        let (name, platform) = (name.to_owned(), platform.to_owned());
        let command = RegisterDevice { device, name, platform, client_version };
        fixture.run_as(Caller::User(with_token(&fixture, 1)), command.into_command()).unwrap();
    }
    revoke(&mut fixture, 1, true).unwrap();
    let key = (fixture.tenant, fixture.ann, 1.into());
    let report =
        WipeReport { removed_files: 2, kept_files: 0, kept_paths: vec![], is_complete: true };
    for is_open in [true, false] {
        fixture.run_node(FinishWipe { key, report: Some(report.clone()) }.into_command()).unwrap();
        let open = query::session::open_wipe(&fixture.tables, key.2).unwrap();
        assert_eq!(open.is_some(), is_open);
    }
    let row = table::get::<Sessions>(&fixture.tables, &key).unwrap().unwrap();
    assert_eq!(row.name(), "b, a");
    assert!(matches!(row.wipe, Some(Wipe::Done { report: Some(it), .. }) if it.removed_files == 4));
}

#[test]
fn a_deleted_users_device_can_be_wiped_for_90_days() {
    for (days, is_kept) in [(89, true), (91, false)] {
        let mut fixture = Fixture::new();
        record(&mut fixture, 1, 100, true).unwrap();
        record(&mut fixture, 2, 200, true).unwrap();
        register(&mut fixture, 100).unwrap();
        fixture.run(fixture.root, DeleteUser { user: fixture.ann }.into_command()).unwrap();
        assert_eq!(record(&mut fixture, 1, 101, false), Err(Refusal::SignedOut));
        fixture.pass(HOUR * 24 * days);
        fixture.run(fixture.root, DeleteUser { user: fixture.bob }.into_command()).unwrap();
        assert_eq!(session_count(&fixture), usize::from(is_kept));
        assert_eq!(revoke(&mut fixture, 1, true).is_ok(), is_kept);
        let order = query::session::open_wipe(&fixture.tables, 100.into()).unwrap();
        assert_eq!(order.is_some(), is_kept);
    }
}
