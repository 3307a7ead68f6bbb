use node_base::{Duration, Role, feature};
use raft_meta::query::mail::{self, HOUR, HOURLY_MAX, QUEUED_MAX};
use raft_schema::command::mail::{DeliveryResult, Enqueue, SetSender, Settle};
use raft_schema::command::{Command, ShareCommand, TypedCommand};
use raft_schema::outcome::CommandOutput;
use raft_schema::table;
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::mail::{
    LinkActivity, Mail, MailAllowance, MailAllowances, MailContent, MailKey,
};
use raft_schema::table::notice::{NoticeKind, Notices};
use raft_schema::table::people::Principal;

use crate::fixture::Fixture;

fn configured() -> Fixture {
    let mut fixture = Fixture::new();
    fixture.run_node(SetSender { is_configured: true }.into_command()).unwrap();
    fixture
}

/// Returns a cluster that drops what its queue has no room for.
fn at_earlier_level() -> Fixture {
    let mut fixture = configured();
    table::put::<ActiveLevels>(&mut fixture.tables, &(), &(feature::SECURITY_MAIL - 1)).unwrap();
    fixture
}

fn code() -> MailContent {
    MailContent::LinkCode { code: "123456".to_owned(), link_name: None, valid_minutes: 10 }
}

fn activity() -> MailContent {
    let (activity, link_name) = (LinkActivity::Opened, "Plans".to_owned());
    MailContent::LinkActivity {
        activity,
        link_name,
        file_name: None,
        visitor_email: None,
        ip: None,
    }
}

fn enqueue(fixture: &mut Fixture, content: MailContent) -> bool {
    let mail = Mail { to: "ann@example.org".to_owned(), content };
    let command = Enqueue { tenant: fixture.tenant, mail }.into_command();
    fixture.run_node(command) == Ok(CommandOutput::Processed(1))
}

fn first(fixture: &Fixture) -> MailKey {
    mail::next(&fixture.tables, 1).unwrap()[0].0
}

fn settle(fixture: &mut Fixture, key: MailKey, result: DeliveryResult) {
    fixture.run_node(Settle { key, result }.into_command()).unwrap();
}

#[test]
fn nothing_is_queued_without_a_sender() {
    let mut fixture = configured();
    assert!(enqueue(&mut fixture, code()));
    fixture.run_node(SetSender { is_configured: false }.into_command()).unwrap();
    assert!(!enqueue(&mut fixture, code()));
    assert_eq!(mail::totals(&fixture.tables).unwrap().queued(), 1);
}

#[test]
fn the_backoff_doubles_up_to_a_cap_and_a_repeated_result_counts_once() {
    for (content, last) in [(code(), 15), (activity(), 600)] {
        let mut fixture = configured();
        assert!(enqueue(&mut fixture, content));
        let mut waits = Vec::new();
        for _ in 0..70 {
            let key = first(&fixture);
            settle(&mut fixture, key, DeliveryResult::Deferred);
            settle(&mut fixture, key, DeliveryResult::Deferred);
            let wait = first(&fixture).0.since(fixture.now);
            fixture.pass(wait);
            waits.push(wait.as_secs());
        }
        assert_eq!((&waits[..4], waits[69]), (&[1, 2, 4, 8][..], last));
        let key = first(&fixture);
        settle(&mut fixture, key, DeliveryResult::Sent);
        let totals = mail::totals(&fixture.tables).unwrap();
        assert_eq!((totals.failed_attempts, totals.sent, totals.queued()), (70, 1, 0));
        assert_eq!(mail::queued(&fixture.tables, fixture.tenant).unwrap(), 0);
    }
}

#[test]
fn a_flood_of_notifications_is_bounded_and_leaves_room_for_codes() {
    let mut fixture = at_earlier_level();
    for _ in 0..HOURLY_MAX / QUEUED_MAX {
        assert!((0..QUEUED_MAX).all(|_| enqueue(&mut fixture, activity())));
        assert!(!enqueue(&mut fixture, activity()));
        assert!(enqueue(&mut fixture, code()));
        for (key, _) in mail::next(&fixture.tables, usize::MAX).unwrap() {
            settle(&mut fixture, key, DeliveryResult::Sent);
        }
    }
    assert!(!enqueue(&mut fixture, activity()), "the queue is empty, but the hour is used up");
    fixture.pass(HOUR + Duration::from_secs(1));
    assert!(enqueue(&mut fixture, activity()));
    assert_eq!(mail::totals(&fixture.tables).unwrap().dropped, 3);
}

#[test]
fn the_sender_learns_of_an_invitation_that_the_queue_has_no_room_for() {
    let mut fixture = at_earlier_level();
    let (tenant, ann) = (fixture.tenant, fixture.ann);
    let share = fixture.project(ann, "Invited");
    let nearly_full = MailAllowance { queued: QUEUED_MAX - 1, ..MailAllowance::default() };
    let invitations = (tenant, 2);
    table::put::<MailAllowances>(&mut fixture.tables, &invitations, &nearly_full).unwrap();
    for email in ["fits@example.net", "late@example.net"].map(String::from) {
        let invite =
            ShareCommand::Invite { share, email, role: Role::Reader, message: None, days: 7 };
        fixture.run(ann, Command::Share(invite)).unwrap();
    }
    let notices = table::all::<Notices>(&fixture.tables, &(tenant,)).unwrap();
    let notices: Vec<_> = notices.into_iter().map(|(key, row)| (key.1, row.kind)).collect();
    let address = "late@example.net".to_owned();
    assert_eq!(notices, [(Principal::User(ann), NoticeKind::Undelivered { address })]);
}

#[test]
fn mail_beyond_the_allowance_waits_its_turn_unless_it_is_a_code() {
    let paused = MailContent::IntegrationsPaused { source: "bob@example.org".to_owned() };
    let invitation = MailContent::Invitation {
        inviter: "Ann".to_owned(),
        share_name: "Work".to_owned(),
        role: Role::Reader,
        message: None,
        expires_at: node_base::Timestamp::MAX,
    };
    // What is queued, what was accepted in this hour, and how long the next message waits.
    let cases =
        [(QUEUED_MAX - 1, 0, Duration::ZERO), (QUEUED_MAX, 0, HOUR / 2), (0, HOURLY_MAX, HOUR)];
    for content in [invitation, paused, activity(), code()] {
        for (queued, accepted, wait) in cases {
            let mut fixture = configured();
            let allowance = MailAllowance { queued, accepted, hour_started_at: fixture.now };
            let class = (fixture.tenant, content.class());
            table::put::<MailAllowances>(&mut fixture.tables, &class, &allowance).unwrap();
            let is_queued = enqueue(&mut fixture, content.clone());
            assert_eq!(is_queued, wait.is_zero() || !content.is_code(), "{content:?}");
            if is_queued {
                assert_eq!(first(&fixture).0.since(fixture.now), wait, "{content:?}");
            }
        }
    }
}
