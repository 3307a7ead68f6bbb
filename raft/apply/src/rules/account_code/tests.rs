//! The limits of codes and links, and who may get them.

use node_base::{Duration, Role, UserId, feature, sha256};
use raft_meta::query;
use raft_meta::query::account_code::{code_digest, link_digest};
use raft_meta::query::user_import::{Importer, plan};
use raft_meta::query::waiting_users::{self, WelcomeState};
use raft_schema::caller::{Caller, Scopes, UserCaller};
use raft_schema::command::account::{
    AccountChange, CodeOutcome, CreateGuestLink, CreateLink, ImportRow, ImportUsers, NewLink,
    RedeemCode, RedeemLink, SendCode, WelcomeOutcome,
};
use raft_schema::command::audit::ClientInfo;
use raft_schema::command::credential::{CreateAppPassword, NewCredential};
use raft_schema::command::identity::SetPassword;
use raft_schema::command::mail::{DeliveryResult, SetSender, Settle};
use raft_schema::command::people::{LinkAccount, SetSuspended, UpdateUser};
use raft_schema::command::share::AddMember;
use raft_schema::command::{TypedCommand, TypedOutput};
use raft_schema::outcome::Refusal;
use raft_schema::table;
use raft_schema::table::account_code::{AccountMail, CODE_LIFETIME, LINK_LIFETIME};
use raft_schema::table::audit::Events;
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::mail::{MailAllowance, MailAllowances, MailContent, MailQueue};
use raft_schema::table::people::{AdminRole, Principal};

use crate::fixture::Fixture;

const PHC: &str = "$argon2id$v=19$x";
const HOUR: Duration = Duration::from_secs(3_600);

/// Runs a command as a user, or else as the node.
fn run<C: TypedCommand>(
    f: &mut Fixture,
    by: Option<UserId>,
    command: C,
) -> Result<C::Output, Refusal> {
    let outcome = match by {
        Some(user) => f.run(user, command.into_command()),
        None => f.run_node(command.into_command()),
    };
    outcome.map(|answer| C::Output::from_output(answer).expect("the declared output"))
}

/// Ann has a password, and the cluster sends mail.
fn with_mail() -> Fixture {
    let mut f = Fixture::new();
    let (tenant, user) = (f.tenant, f.ann);
    f.allow_password(user);
    run(&mut f, None, SetPassword { tenant, user, phc: PHC.to_owned() }).unwrap();
    run(&mut f, None, SetSender { is_configured: true }).unwrap();
    f
}

/// Asks for a code, and returns it if it was mailed.
fn send(f: &mut Fixture, user: UserId) -> Option<String> {
    let number = query::mail::totals(&f.tables).unwrap().accepted;
    let (accounts, seed) = (vec![(f.tenant, user)], u128::from(f.index));
    run(f, None, SendCode { accounts, seed, language: None, client: ClientInfo::default() })
        .unwrap();
    let queue = table::all::<MailQueue>(&f.tables, &()).unwrap();
    queue.into_iter().find_map(|(key, row)| match row.mail.content {
        MailContent::Account(AccountMail::Code { code, .. }) if key.1 == number => Some(code),
        _ => None,
    })
}

fn guess(f: &mut Fixture, user: UserId, code: &str) -> CodeOutcome {
    let (accounts, digest, next) = (vec![(f.tenant, user)], code_digest(code), link_digest(9));
    let client = ClientInfo::default();
    run(f, None, RedeemCode { accounts, digest, next, wants_password: false, client }).unwrap()
}

fn redeem(f: &mut Fixture, user: UserId, secret: u128) -> bool {
    let (account, digest, client) = ((f.tenant, user), link_digest(secret), ClientInfo::default());
    run(f, None, RedeemLink { account, digest, phc: PHC.to_owned(), factor: None, client }).is_ok()
}

fn pass_on(f: &mut Fixture, user: UserId, secret: u128) -> Result<(), Refusal> {
    let (root, link) = (f.root, NewLink::PassOn { digest: link_digest(secret) });
    run(f, Some(root), CreateLink { user, link })
}

fn new_address(user: UserId, email: &str) -> UpdateUser {
    UpdateUser { user, display_name: None, email: Some(email.to_owned()), admin_role: None }
}

/// Shares a new project of `owner` with a user.
fn share(f: &mut Fixture, owner: UserId, user: UserId) -> Result<(), Refusal> {
    let name = format!("Project {}", f.index);
    let (share, principal) = (f.project(owner, &name), Principal::User(user));
    run(f, Some(owner), AddMember { share, principal, role: Role::Reader, expires_at: None })
        .map(drop)
}

#[test]
fn a_code_works_once_for_a_short_time_and_few_guesses() {
    let mut f = with_mail();
    let guest = f.guest(f.ann, "gus");
    let signed_in = CodeOutcome::SignedIn((f.tenant, guest));
    let (first, second) = (send(&mut f, guest).unwrap(), send(&mut f, guest).unwrap());
    assert_eq!(guess(&mut f, guest, &format!(" {} {}", &first[..4], &first[4..])), signed_in);
    assert_eq!(
        [guess(&mut f, guest, &first), guess(&mut f, guest, &second)],
        [CodeOutcome::Wrong; 2]
    );
    for (wrong, expected) in [(4, signed_in), (5, CodeOutcome::Wrong)] {
        let code = send(&mut f, guest).unwrap();
        assert!((0..wrong).all(|_| guess(&mut f, guest, "x") == CodeOutcome::Wrong));
        assert_eq!(guess(&mut f, guest, &code), expected);
    }
    let late = send(&mut f, guest).unwrap();
    f.pass(CODE_LIFETIME);
    assert_eq!(guess(&mut f, guest, &late), CodeOutcome::Wrong);
}

#[test]
fn an_account_gets_five_codes_an_hour_and_twenty_a_day() {
    let mut f = with_mail();
    let (ann, mut sent) = (f.ann, Vec::new());
    for hours in [1, 1, 1, 1, 20, 0] {
        sent.push((0..7).filter_map(|_| send(&mut f, ann)).count());
        f.pass(HOUR * hours);
    }
    assert_eq!(sent, [5, 5, 5, 5, 0, 5]);
}

#[test]
fn a_users_code_leads_only_to_a_new_password() {
    let mut f = with_mail();
    let (tenant, ann) = (f.tenant, f.ann);
    let code = send(&mut f, ann).unwrap();
    let (account, digest, client) = ((tenant, ann), code_digest(&code), ClientInfo::default());
    let as_link = RedeemLink { account, digest, phc: PHC.to_owned(), factor: None, client };
    assert!(run(&mut f, None, as_link).is_err(), "guesses at a link are not counted");
    assert_eq!(guess(&mut f, ann, &code), CodeOutcome::MayChoosePassword(account));
    assert_eq!(
        [redeem(&mut f, ann, 8), redeem(&mut f, ann, 9), redeem(&mut f, ann, 9)],
        [false, true, false]
    );
    assert_eq!(query::identity::password_epoch(&f.tables, tenant, ann).unwrap(), 2);
}

#[test]
fn a_forgotten_password_takes_the_app_passwords_with_it() {
    for (level, is_kept) in [(feature::SECURITY_MAIL, false), (feature::SECURITY_MAIL - 1, true)] {
        let mut f = with_mail();
        table::put::<ActiveLevels>(&mut f.tables, &(), &level).unwrap();
        let (ann, bob) = (f.ann, f.bob);
        f.allow_password(bob);
        let digests = [ann, bob].map(|user| {
            let (name, digest) = ("Phone".to_owned(), sha256(&user.to_bytes()));
            let new = NewCredential { name, digest, scopes: None, expires_at: None };
            run(&mut f, Some(user), CreateAppPassword { new }).unwrap();
            digest
        });
        let work = |f: &Fixture| {
            digests.map(|it| query::credential::by_digest(&f.tables, it).unwrap().is_some())
        };
        let code = send(&mut f, ann).unwrap();
        guess(&mut f, ann, &code);
        assert_eq!(work(&f), [true, true], "anyone can ask for a code");
        assert!(redeem(&mut f, ann, 9));
        assert_eq!(work(&f), [is_kept, true]);
    }
}

#[test]
fn no_code_goes_to_an_account_that_has_no_use_for_a_password() {
    let mut f = with_mail();
    let (ann, bob, cleo, root) = (f.ann, f.bob, f.cleo, f.root);
    f.allow_password(bob);
    assert_eq!(send(&mut f, bob), None, "never given a password");
    assert_eq!(send(&mut f, cleo), None, "a service account");
    for suspended in [true, false] {
        run(&mut f, Some(root), SetSuspended { user: ann, suspended }).unwrap();
        assert_eq!(send(&mut f, ann).is_none(), suspended);
    }
    // An administrator keeps the password when linked.
    let admin_role = Some(Some(AdminRole::TenantAdmin));
    run(&mut f, None, UpdateUser { user: ann, display_name: None, email: None, admin_role })
        .unwrap();
    let (issuer, subject) = ("https://idp.example".to_owned(), Some("a".to_owned()));
    run(&mut f, None, LinkAccount { user: ann, issuer, subject, role_max: AdminRole::SuperAdmin })
        .unwrap();
    assert_eq!(send(&mut f, ann), None, "linked to a provider");
    assert!(pass_on(&mut f, ann, 1).is_err());
}

#[test]
fn a_key_that_cannot_reset_a_password_gains_nothing_from_a_new_address() {
    let mut f = with_mail();
    let (ann, root) = (f.ann, f.root);
    let key = Caller::User(UserCaller::new(f.tenant, root, Scopes::parse("tenant:admin").unwrap()));
    f.run_as(key.clone(), new_address(ann, "other@example.org").into_command()).unwrap();
    assert_eq!(send(&mut f, ann), None);
    let welcome = CreateLink { user: ann, link: NewLink::Mail { secret: 1 } };
    assert!(matches!(f.run_as(key, welcome.into_command()), Err(Refusal::ScopeMissing(_))));
    run(&mut f, Some(root), new_address(ann, "right@example.org")).unwrap();
    assert!(send(&mut f, ann).is_some());
}

#[test]
fn a_corrected_address_ends_queued_mail_and_its_secrets() {
    let mut f = with_mail();
    let (ann, root) = (f.ann, f.root);
    let misaddressed = |f: &Fixture| {
        let queue = table::all::<MailQueue>(&f.tables, &()).unwrap();
        let found = queue.iter().filter(|(_, row)| {
            let to = (row.tenant, row.mail.to.as_str());
            query::mail_details::is_misaddressed(&f.tables, to, &row.mail.content).unwrap()
        });
        found.count()
    };
    let code = send(&mut f, ann).unwrap();
    run(&mut f, Some(root), CreateLink { user: ann, link: NewLink::Mail { secret: 1 } }).unwrap();
    assert_eq!(misaddressed(&f), 0);
    run(&mut f, Some(root), new_address(ann, "right@example.org")).unwrap();
    assert_eq!(misaddressed(&f), 2);
    assert_eq!(guess(&mut f, ann, &code), CodeOutcome::Wrong);
    assert!(!redeem(&mut f, ann, 1));
}

#[test]
fn a_link_ends_with_what_it_was_issued_for() {
    fn role(f: &mut Fixture, user: UserId, role: Option<AdminRole>) {
        run(f, None, UpdateUser { user, display_name: None, email: None, admin_role: Some(role) })
            .unwrap();
    }
    type Change = fn(&mut Fixture, UserId, UserId);
    let cases: [(&str, Change); 8] = [
        ("nothing", |f, user, _| {
            let display_name = Some("Ann Lee".to_owned());
            run(f, None, UpdateUser { user, display_name, email: None, admin_role: None }).unwrap();
        }),
        ("time", |f, _, _| f.pass(LINK_LIFETIME)),
        ("a new link", |f, user, _| pass_on(f, user, 2).unwrap()),
        ("the address", |f, user, root| {
            for email in ["x@example.org", "ann@example.org"] {
                run(f, Some(root), new_address(user, email)).unwrap();
            }
        }),
        ("the status", |f, user, root| {
            for suspended in [true, false] {
                run(f, Some(root), SetSuspended { user, suspended }).unwrap();
            }
        }),
        ("the password", |f, user, _| {
            let tenant = f.tenant;
            run(f, None, SetPassword { tenant, user, phc: PHC.to_owned() }).unwrap();
        }),
        ("the role", |f, user, _| role(f, user, Some(AdminRole::TenantAdmin))),
        ("the administrator's role", |f, _, root| role(f, root, None)),
    ];
    for (name, change) in cases {
        let mut f = with_mail();
        let (ann, root) = (f.ann, f.root);
        pass_on(&mut f, ann, 1).unwrap();
        change(&mut f, ann, root);
        assert_eq!(redeem(&mut f, ann, 1), name == "nothing", "{name}");
    }
}

#[test]
fn an_inviters_link_never_opens_what_another_user_shared() {
    let mut f = Fixture::new();
    let (ann, bob) = (f.ann, f.bob);
    let link = |f: &mut Fixture, by, guest| {
        run(f, Some(by), CreateGuestLink { guest, digest: link_digest(1) }).is_ok()
    };
    let (early, late) = (f.guest(ann, "early"), f.guest(ann, "late"));
    for guest in [early, late] {
        share(&mut f, ann, guest).unwrap();
        assert_eq!([link(&mut f, bob, guest), link(&mut f, ann, guest)], [false, true]);
    }
    assert!(!link(&mut f, ann, bob), "not a guest");

    share(&mut f, bob, early).unwrap();
    assert!(!redeem(&mut f, early, 1) && !link(&mut f, ann, early) && !link(&mut f, bob, early));

    assert!(redeem(&mut f, late, 1) && !link(&mut f, ann, late));
    assert!(share(&mut f, bob, late).is_err() && share(&mut f, ann, late).is_ok());
    pass_on(&mut f, late, 2).unwrap();
    assert!(share(&mut f, bob, late).is_err() && redeem(&mut f, late, 2));
    share(&mut f, bob, late).unwrap();
}

#[test]
fn a_mailed_code_takes_an_account_back_from_its_inviter() {
    let mut f = Fixture::new();
    let (tenant, ann, bob) = (f.tenant, f.ann, f.bob);
    let guest = f.guest(ann, "gus");
    share(&mut f, ann, guest).unwrap();
    run(&mut f, Some(ann), CreateGuestLink { guest, digest: link_digest(1) }).unwrap();
    assert!(redeem(&mut f, guest, 1));
    run(&mut f, None, SetSender { is_configured: true }).unwrap();
    let code = send(&mut f, guest).unwrap();
    assert_eq!(guess(&mut f, guest, &code), CodeOutcome::SignedIn((tenant, guest)));
    assert_eq!(query::identity::password(&f.tables, tenant, guest).unwrap(), None);
    share(&mut f, bob, guest).unwrap();
}

#[test]
fn an_import_follows_its_plan_and_sends_deferred_mail_when_repeated() {
    use {AccountChange as Change, WelcomeOutcome as Welcome};
    let mut f = with_mail();
    let (tenant, ann, root) = (f.tenant, f.ann, f.root);
    f.guest(ann, "gus");
    let row = |email: &str| ImportRow {
        email: Some(email.to_owned()),
        name: Some("New Name".to_owned()),
        groups: vec![format!("Group of {email}")],
        welcome: Some(NewLink::Mail { secret: 1 }),
        ..ImportRow::default()
    };
    let rows =
        ["new@example.org", "bob@example.org", "ANN@example.org", "gus@example.net"].map(row);
    let importer = Importer { tenant, role: AdminRole::TenantAdmin, now: f.now };
    let planned: Vec<_> = rows.iter().map(|row| plan(&f.tables, importer, row).unwrap()).collect();
    let import = |f: &mut Fixture, queued| {
        let allowance = MailAllowance { queued, ..MailAllowance::default() };
        table::put::<MailAllowances>(&mut f.tables, &(tenant, 4), &allowance).unwrap();
        let outcomes = run(f, Some(root), ImportUsers { tenant, rows: rows.to_vec() }).unwrap();
        let short = outcomes.into_iter().map(|it| it.ok().map(|it| (it.account, it.welcome)));
        short.collect::<Vec<_>>()
    };
    assert!(run(&mut f, Some(ann), ImportUsers { tenant, rows: Vec::new() }).is_err());
    let first = import(&mut f, 5_000);
    let renamed = Change::Updated { name: true, role: false };
    let expected = [
        Some((Change::Created, Welcome::Deferred)),
        None,
        Some((renamed, Welcome::NotNeeded)),
        Some((Change::Converted, Welcome::Deferred)),
    ];
    assert_eq!(first, expected);
    let planned: Vec<_> = planned.into_iter().map(|it| it.ok().map(|it| it.account)).collect();
    assert_eq!(planned, expected.map(|it| it.map(|it| it.0)));
    assert_eq!(import(&mut f, 0)[0], Some((Change::Unchanged, Welcome::Issued)));
    assert_eq!(import(&mut f, 0)[0], Some((Change::Unchanged, Welcome::NotNeeded)));
}

#[test]
fn a_welcome_mail_counts_as_sent_only_after_the_server_has_accepted_it() {
    for (result, action, state) in [
        (DeliveryResult::Deferred, "user.welcome_queued", WelcomeState::Mailed),
        (DeliveryResult::Sent, "user.welcome_sent", WelcomeState::Mailed),
        (DeliveryResult::Rejected, "user.welcome_failed", WelcomeState::Undelivered),
    ] {
        let mut f = with_mail();
        let (bob, root) = (f.bob, f.root);
        f.allow_password(bob);
        let state_of_bob = |f: &Fixture| {
            let waiting = waiting_users::list(&f.tables, &f.viewer(root), f.now).unwrap();
            waiting.into_iter().find(|user| user.id == bob).map(|user| user.state)
        };
        assert_eq!(state_of_bob(&f), Some(WelcomeState::NoLink));
        run(&mut f, Some(root), CreateLink { user: bob, link: NewLink::Mail { secret: 1 } })
            .unwrap();
        let (key, _) = table::all::<MailQueue>(&f.tables, &()).unwrap().pop().unwrap();
        run(&mut f, None, Settle { key, result }).unwrap();
        let (_, event) = table::all::<Events>(&f.tables, &()).unwrap().pop().unwrap();
        assert_eq!((event.action.as_str(), state_of_bob(&f)), (action, Some(state)));
        assert_eq!(redeem(&mut f, bob, 1), state == WelcomeState::Mailed);
    }
}
