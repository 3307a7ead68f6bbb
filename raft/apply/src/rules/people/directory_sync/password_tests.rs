//! What a new directory password and a failed recheck end, and the mail about it.

use node_base::{Duration, TenantId, Timestamp, UserId, sha256};
use raft_meta::query::{self, directory_sign_in};
use raft_schema::command::TypedCommand;
use raft_schema::command::credential::{CreateAppPassword, NewCredential};
use raft_schema::command::directory_sync::{
    BeginRecheck, Change, FinishRecheck, NotePasswordStamp, PasswordStamp, SetDirectorySignIn,
};
use raft_schema::command::identity::NoteAttempt;
use raft_schema::command::mail::SetSender;
use raft_schema::table;
use raft_schema::table::account_code::AccountMail;
use raft_schema::table::credential::Credentials;
use raft_schema::table::directory_sync::EntryIds;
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

    fn begin(&mut self, id: u64) {
        self.run(BeginRecheck { user: self.user, id, deadline: self.fixture.now.after(HOUR) });
    }

    fn finish(&mut self, id: u64, is_confirmed: bool) {
        self.run(FinishRecheck { user: self.user, id, is_confirmed });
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
fn only_a_failed_recheck_ends_access_and_only_once() {
    let mut scene = Scene::new();
    scene.add_app("Phone", None);
    for id in 1..=3 {
        scene.begin(id);
    }
    scene.finish(1, true);
    scene.finish(1, false);
    assert_eq!(scene.access(), (0, 1));
    let before = scene.phc();
    scene.finish(2, false);
    assert_eq!(scene.access(), (1, 0));
    assert_ne!(scene.phc(), before, "a sign-in that waits for its code must fail");

    scene.add_app("Laptop", None);
    scene.finish(3, false);
    scene.note_stamp(1);
    assert_eq!(scene.access(), (1, 1));

    scene.begin(4);
    scene.note_stamp(2);
    scene.add_app("Tablet", None);
    scene.finish(4, false);
    assert_eq!(scene.access(), (2, 1));
}

#[test]
fn a_recheck_is_overdue_at_its_deadline_or_after_the_clock_was_set_back() {
    let mut scene = Scene::new();
    scene.begin(1);
    let now = scene.fixture.now.millis();
    for (minutes, count) in [(0, 0), (59, 0), (60, 1), (-61, 1)] {
        let at = Timestamp::from_millis(now + minutes * 60_000);
        let overdue = directory_sign_in::overdue_rechecks(&scene.fixture.tables, at).unwrap();
        assert_eq!(overdue.len(), count, "{minutes}");
    }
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
