//! A suspended account goes to no other person who arrives with its address.

use node_base::{UserId, feature};
use raft_meta::query;
use raft_schema::command::TypedCommand;
use raft_schema::command::account::{ImportRow, ImportUsers};
use raft_schema::command::directory_sync::Change;
use raft_schema::command::people::SetSuspended;
use raft_schema::command::provisioning::{ApplyEvent, DirectoryEvent};
use raft_schema::table;
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::directory_sync::EntryIds;
use raft_schema::table::people::{ProvisioningSource, User, Users};

use super::tests::{apply, begin, configure};
use crate::fixture::Fixture;

fn by_directory(fixture: &mut Fixture, email: String, name: String) {
    configure(fixture, true);
    let (run, ids) = (begin(fixture), EntryIds { guid: vec![1], ..EntryIds::default() });
    apply(fixture, run, vec![Change::AddUser { ids, email, name, is_active: true }]).unwrap();
}

fn by_file(fixture: &mut Fixture, email: String, name: String) {
    let row = ImportRow {
        email: Some(email),
        name: Some(name),
        is_administrator: false,
        groups: Vec::new(),
        welcome: None,
    };
    let import = ImportUsers { tenant: fixture.tenant, rows: vec![row] };
    fixture.run(fixture.root, import.into_command()).unwrap();
}

fn by_webhook(fixture: &mut Fixture, email: String, name: String) {
    let (subject, email, name) = ("new".to_owned(), Some(email), Some(name));
    let event = DirectoryEvent::UserChanged { subject, email, name, is_active: Some(true) };
    let (tenant, issuer, at) = (fixture.tenant, "https://id.test".to_owned(), fixture.now);
    let _ = fixture.run_node(ApplyEvent { tenant, issuer, at, event }.into_command());
}

fn account(fixture: &Fixture, user: UserId) -> User {
    query::people::user(&fixture.tables, fixture.tenant, user).unwrap().unwrap()
}

/// P7.
#[test]
fn a_suspended_account_is_taken_over_only_under_its_own_name() {
    for arrive in [by_directory, by_file, by_webhook] {
        for (level, suspended, name, is_taken) in [
            (feature::SCIM_REVIEWS, true, "Jane Smith", false),
            (feature::SCIM_REVIEWS, true, "JOHN SMITH", true),
            (feature::SCIM_REVIEWS, false, "Jane Smith", true),
            (feature::SCIM_REVIEWS - 1, true, "Jane Smith", true),
        ] {
            let mut fixture = Fixture::new();
            let user = fixture.ann;
            fixture.allow_password(user);
            table::put::<ActiveLevels>(&mut fixture.tables, &(), &level).unwrap();
            let john = User {
                display_name: "John Smith".to_owned(),
                source: ProvisioningSource::Admin,
                last_login_at: None,
                ..account(&fixture, user)
            };
            table::put::<Users>(&mut fixture.tables, &(fixture.tenant, user), &john).unwrap();
            fixture.run(fixture.root, SetSuspended { user, suspended }.into_command()).unwrap();
            arrive(&mut fixture, john.email, name.to_owned());
            let has_name = account(&fixture, user).display_name == name;
            assert_eq!(has_name, is_taken, "{level} {suspended} {name}");
        }
    }
}
