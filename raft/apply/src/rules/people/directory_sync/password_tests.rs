//! What a new directory password and a failed recheck end, and the mail about it.

use node_base::{Duration, NodeId, TenantId, Timestamp, UserId, sha256};
use raft_meta::query;
use raft_schema::command::TypedCommand;
use raft_schema::command::credential::{CreateAppPassword, NewCredential};
use raft_schema::command::directory_sync::{
    BeginRecheck, Change, EndRecheck, NotePasswordStamp, PasswordStamp, RevokePreviousPassword,
    SetDirectorySignIn,
};
use raft_schema::command::identity::NoteAttempt;
use raft_schema::command::mail::SetSender;
use raft_schema::command::people::DeleteUser;
use raft_schema::table;
use raft_schema::table::account_code::AccountMail;
use raft_schema::table::credential::Credentials;
use raft_schema::table::directory_sync::{EntryIds, PendingRecheck, Problem, SyncReport};
use raft_schema::table::mail::{MailContent, MailQueue};

use super::tests::{apply, begin, configure};
use crate::fixture::Fixture;

const HOUR: Duration = Duration::from_secs(3_600);

/// Ann has signed in with the directory's password.
struct Scene {
    fixture: Fixture,
    user: (TenantId, UserId),
}

impl Scene {
    fn new() -> Self {
        let mut fixture = Fixture::new();
        let (tenant, user) = (fixture.tenant, fixture.ann);
        fixture.allow_password(user);
        configure(&mut fixture, true);
        let run = begin(&mut fixture);
        let email = query::people::user(&fixture.tables, tenant, user).unwrap().unwrap().email;
        let ids = EntryIds { guid: vec![1], ..EntryIds::default() };
        let add = Change::AddUser { ids, email, name: "Ann".into(), is_active: true };
        apply(&mut fixture, run, vec![add]).unwrap();
        fixture.run(fixture.root, SetDirectorySignIn { is_enabled: true }.into_command()).unwrap();
        let mut scene = Self { fixture, user: (tenant, user) };
        scene.run(SetSender { is_configured: true });
        scene.run(NoteAttempt { tenant, user, succeeded: true });
        scene.note_stamp(1);
        scene
    }

    fn run(&mut self, command: impl TypedCommand) {
        self.fixture.run_node(command.into_command()).unwrap();
    }

    fn phc(&self) -> String {
        let (tenant, user) = self.user;
        query::identity::password(&self.fixture.tables, tenant, user).unwrap().unwrap().phc
    }

    fn note_stamp(&mut self, millis: i64) {
        let stamp = PasswordStamp { changed_at: Timestamp::from_millis(millis), is_reset: false };
        self.run(NotePasswordStamp { user: self.user, old_phc: self.phc(), stamp: Some(stamp) });
    }

    fn add_app(&mut self, name: &str, expires_at: Option<Timestamp>) {
        let digest = sha256(name.as_bytes());
        let new = NewCredential { name: name.to_owned(), digest, scopes: None, expires_at };
        self.fixture.run(self.user.1, CreateAppPassword { new }.into_command()).unwrap();
    }

    fn revoke(&mut self, phc: &str) {
        self.run(RevokePreviousPassword { user: self.user, phc: phc.to_owned() });
    }

    /// Returns the number of sign-outs so far, and of app passwords.
    fn access(&self) -> (u64, usize) {
        let (tables, (tenant, user)) = (&self.fixture.tables, self.user);
        let apps = table::all::<Credentials>(tables, &self.user).unwrap().len();
        (query::identity::password_epoch(tables, tenant, user).unwrap(), apps)
    }

    /// Returns how many app passwords each message names, and how many it counts.
    fn mailed(&self) -> Vec<(usize, u32)> {
        let queue = table::all::<MailQueue>(&self.fixture.tables, &()).unwrap().into_iter();
        let counts = queue.filter_map(|(_, row)| match row.mail.content {
            MailContent::Account(AccountMail::AppPasswordsRevoked { names, total, .. }) => {
                Some((names.len(), total))
            }
            _ => None,
        });
        counts.collect()
    }
}

/// P12.
#[test]
fn a_previous_password_ends_access_only_once() {
    let mut scene = Scene::new();
    scene.add_app("Phone", None);
    let first = scene.phc();
    scene.revoke(&first);
    assert_eq!(scene.access(), (1, 0));
    assert_ne!(scene.phc(), first, "a sign-in that waits for its code must fail");

    scene.add_app("Laptop", None);
    scene.revoke(&first);
    scene.note_stamp(1);
    assert_eq!(scene.access(), (1, 1));

    let second = scene.phc();
    scene.note_stamp(2);
    scene.add_app("Tablet", None);
    scene.revoke(&second);
    assert_eq!(scene.access(), (2, 1));
}

/// P12.
#[test]
fn a_pending_check_ends_access_only_if_it_has_not_run() {
    let mut scene = Scene::new();
    let user = scene.user;
    let begin = |scene: &mut Scene, id| {
        let (phc, deadline) = (scene.phc(), scene.fixture.now);
        let pending = PendingRecheck { phc, node: NodeId(1), deadline };
        scene.run(BeginRecheck { user, id, pending });
    };
    scene.add_app("Phone", None);
    for id in 1..=3 {
        begin(&mut scene, id);
    }
    scene.run(EndRecheck { user, id: 1, has_run: true });
    scene.run(EndRecheck { user, id: 1, has_run: false });
    assert_eq!(scene.access(), (0, 1));
    scene.run(EndRecheck { user, id: 2, has_run: false });
    assert_eq!(scene.access(), (1, 0));

    scene.add_app("Laptop", None);
    scene.run(EndRecheck { user, id: 3, has_run: false });
    assert_eq!(scene.access(), (1, 1), "what came after the sign-out stays");
    begin(&mut scene, 4);
    scene.run(DeleteUser { user: user.1 });
    assert_eq!(query::directory_sign_in::pending_rechecks(&scene.fixture.tables).unwrap(), []);
}

#[test]
fn a_full_report_still_lists_a_pause() {
    let mut report = SyncReport::default();
    for _ in 0..101 {
        report.add_problem("Printer", Problem::NoEmail);
    }
    for name in ["first", "second"] {
        report.add_problem(name, Problem::PausesIntegration);
    }
    let names: Vec<_> = report.problems.iter().take(3).map(|it| it.0.as_str()).collect();
    assert_eq!(names, ["first", "second", "Printer"]);
    assert_eq!((report.problems.len(), report.problem_count), (100, 103));
}

#[test]
fn revoked_app_passwords_are_mailed_unless_they_had_expired() {
    let mut scene = Scene::new();
    scene.add_app("Old", Some(scene.fixture.now.after(HOUR)));
    scene.fixture.pass(HOUR);
    scene.note_stamp(2);
    assert_eq!(scene.mailed(), []);
    for number in 0..21 {
        scene.add_app(&format!("App {number}"), None);
    }
    scene.note_stamp(3);
    assert_eq!(scene.mailed(), [(20, 21)]);
}
