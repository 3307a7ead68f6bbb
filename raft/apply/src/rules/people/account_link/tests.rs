//! Random histories of sign-ins, links and deletions.

use node_base::{Duration, LEVELS, NodeId, Release, Timestamp, UserId, feature};
use proptest::prelude::{ProptestConfig, any, proptest};
use proptest::test_runner::RngSeed;
use raft_meta::query::{self, account_link};
use raft_schema::command::identity::SetPassword;
use raft_schema::command::people::{DeleteUser, IdentityClaims, LinkAccount, Provision, SignIn};
use raft_schema::command::{
    ClusterCommand, Command, MaintenanceCommand, TypedCommand, TypedOutput,
};
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::account_link::PENDING_LINK_LIFETIME;
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::credential::ExternalIdentity;
use raft_schema::table::identity::Passwords;
use raft_schema::table::people::AdminRole;

use crate::fixture::Fixture;

const ISSUER: &str = "https://id.example.org";
const SUBJECTS: u8 = 4;

fn run<C: TypedCommand>(fixture: &mut Fixture, command: C) -> Result<C::Output, Refusal> {
    fixture.run_node(command.into_command()).map(|answer| C::Output::from_output(answer).unwrap())
}

fn identity(subject: u8) -> ExternalIdentity {
    ExternalIdentity { issuer: ISSUER.to_owned(), subject: subject.to_string() }
}

/// Signs in through a tenant's own provider.
fn sign_in(fixture: &mut Fixture, subject: u8, email: Option<String>) -> Result<UserId, Refusal> {
    let (issued_at, role_max) = (Timestamp::default(), AdminRole::TenantAdmin);
    let claims =
        IdentityClaims { identity: identity(subject), email, name: None, issued_at, role_max };
    let tenant = fixture.tenant;
    run(fixture, SignIn { tenant, claims })
}

fn link(user: UserId, subject: Option<u8>) -> LinkAccount {
    let subject = subject.map(|subject| subject.to_string());
    LinkAccount { user, issuer: ISSUER.to_owned(), subject, role_max: AdminRole::TenantAdmin }
}

#[test]
fn the_role_decides_who_is_claimed_and_who_keeps_a_password() {
    let roles = [None, Some(AdminRole::TenantAdmin), Some(AdminRole::PartnerAdmin)];
    for (role, is_claimed) in roles.into_iter().zip([true, true, false]) {
        let mut fixture = Fixture::new();
        let (tenant, user) = (fixture.tenant, fixture.user("pat", role));
        fixture.allow_password(user);
        run(&mut fixture, SetPassword { tenant, user, phc: "$argon2id$x".to_owned() }).unwrap();
        let claimed = sign_in(&mut fixture, 0, Some("pat@example.org".to_owned()));
        assert_eq!(claimed, is_claimed.then_some(user).ok_or(Refusal::RoleMissing));
        assert_eq!(run(&mut fixture, link(user, Some(1))).is_ok(), is_claimed);
        let has_password = table::has::<Passwords>(&fixture.tables, &(tenant, user)).unwrap();
        assert_eq!(has_password, role.is_some());
    }
}

/// Returns a cluster at this level, in which the account of subject 0 waits for another subject.
fn with_pending_link(level: u32) -> (Fixture, UserId) {
    let mut fixture = Fixture::new();
    table::put::<ActiveLevels>(&mut fixture.tables, &(), &level).unwrap();
    let user = sign_in(&mut fixture, 0, Some("pat@example.org".to_owned())).unwrap();
    run(&mut fixture, link(user, None)).unwrap();
    (fixture, user)
}

/// Returns whether a new subject with the address gets the account, as its status has said.
fn is_claimed(fixture: &mut Fixture, user: UserId) -> bool {
    let status = account_link::statuses(&fixture.tables, fixture.now, fixture.tenant, Some(user));
    let is_pending = status.unwrap()[0].pending_issuer.is_some();
    let result = sign_in(fixture, 1, Some("pat@example.org".to_owned()));
    assert_eq!(result, is_pending.then_some(user).ok_or(Refusal::AlreadyExists));
    is_pending
}

#[test]
fn a_pending_link_expires_and_can_be_requested_again() {
    let (level, almost) = (feature::SCIM_REVIEWS, Duration::from_secs(14 * 24 * 3_600 - 1));
    for (level, wait, expected) in [
        (level, almost, true),
        (level, PENDING_LINK_LIFETIME, false),
        (level - 1, PENDING_LINK_LIFETIME, true),
    ] {
        let (mut fixture, user) = with_pending_link(level);
        fixture.pass(wait);
        assert_eq!(is_claimed(&mut fixture, user), expected);
        run(&mut fixture, link(user, None)).unwrap();
        assert!(is_claimed(&mut fixture, user));
    }
}

#[test]
fn the_pending_link_of_an_earlier_release_lasts_from_the_upgrade() {
    for (wait, expected) in [(Duration::ZERO, true), (PENDING_LINK_LIFETIME, false)] {
        let (mut fixture, user) = with_pending_link(feature::SCIM_REVIEWS - 1);
        fixture.pass(PENDING_LINK_LIFETIME);
        let (node, address, zone) = (NodeId(1), "a:1".to_owned(), "z".to_owned());
        let start = MaintenanceCommand::StartNode { node, address, zone };
        fixture.run_node(Command::Maintenance(start)).unwrap();
        let release = Release { version: "1.1.0".to_owned(), levels: LEVELS };
        fixture.run_node(Command::Cluster(ClusterCommand::ReportRelease { release })).unwrap();
        fixture.pass(wait);
        assert_eq!(is_claimed(&mut fixture, user), expected);
    }
}

/// An account as the test expects it.
struct Expected {
    user: UserId,
    subject: u8,
    is_pending: bool,
}

fn check_history(steps: &[(u8, u8, u8, bool)]) {
    let mut fixture = Fixture::new();
    let (tenant, ExternalIdentity { issuer, subject }) = (fixture.tenant, identity(0));
    // The first account is linked as earlier releases did it.
    let (email, name) = ("0@example.org".to_owned(), String::new());
    let user = run(&mut fixture, Provision { tenant, issuer, subject, email, name }).unwrap();
    let mut accounts = vec![Expected { user, subject: 0, is_pending: false }];
    for &(action, subject, number, flag) in steps {
        let own = accounts.iter().position(|account| account.subject == subject);
        let at = usize::from(number);
        match (action, accounts.get_mut(at)) {
            (0, Some(account)) => {
                run(&mut fixture, link(account.user, None)).unwrap();
                account.is_pending = true;
            }
            (1, Some(account)) => {
                let is_free = own.is_none_or(|own| own == at);
                assert_eq!(run(&mut fixture, link(account.user, Some(subject))).is_ok(), is_free);
                if is_free {
                    (account.subject, account.is_pending) = (subject, false);
                }
            }
            (2, Some(_)) if flag => {
                run(&mut fixture, DeleteUser { user: accounts.remove(at).user }).unwrap();
            }
            _ => {
                let email = flag.then(|| format!("{number}@example.org"));
                let result = sign_in(&mut fixture, subject, email);
                if let Some(own) = own {
                    assert_eq!(result, Ok(accounts[own].user));
                } else if let Ok(user) = result {
                    assert!(flag, "a sign-in without a verified address got an account");
                    assert!(accounts.iter().all(|it| it.user != user || it.is_pending));
                    accounts.retain(|account| account.user != user);
                    accounts.push(Expected { user, subject, is_pending: false });
                }
            }
        }
        for account in &accounts {
            let key = (tenant, account.user);
            let signs_in =
                |it: &u8| account_link::stands_for(&fixture.tables, key, &identity(*it)).unwrap();
            assert_eq!((0..SUBJECTS).filter(signs_in).collect::<Vec<_>>(), [account.subject]);
        }
    }
    assert!(query::fsck::recount(&fixture.tables, tenant).unwrap().is_empty());
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::with_cases(64)
    })]

    #[test]
    fn only_an_administrator_changes_the_identity_of_an_account(
        steps in proptest::collection::vec((0..7_u8, 0..SUBJECTS, 0..3_u8, any::<bool>()), 0..40),
    ) {
        check_history(&steps);
    }
}
