//! The retry schedules, and that no event is skipped.

use node_base::{Duration, Timestamp};

use crate::command::audit::Configure;
use crate::command::upkeep::Expire;
use crate::command::webhook::{Create, Delete, Resume, Settle};
use crate::command::{Command, TypedCommand};
use crate::fixture::Fixture;
use crate::outcome::Answer;
use crate::query::webhook::{due, next_round};
use crate::table::webhook::{Attempt, Webhook, WebhookKey, WebhookKind, matches_action};

fn create(fixture: &mut Fixture, kind: WebhookKind) -> WebhookKey {
    let row = Box::new(Webhook {
        name: "Receiver".to_owned(),
        kind,
        url: "https://example.org/hook".to_owned(),
        secret: None,
        ca_certificate: None,
        events: vec!["user.*".to_owned()],
        is_enabled: true,
        created_at: Timestamp::default(),
        updated_at: Timestamp::default(),
    });
    assert!(fixture.run(fixture.ann, Create { row: row.clone() }.into_command()).is_err());
    match fixture.run(fixture.root, Create { row }.into_command()) {
        Ok(Answer::Webhook(id)) => (fixture.tenant, id),
        other => panic!("{other:?}"),
    }
}

/// Returns the command that settles the next round, if one is due.
fn attempt(fixture: &Fixture, key: WebhookKey, error: Option<&str>) -> Option<Command> {
    let round = next_round(&fixture.tables, key, fixture.now).unwrap();
    assert_eq!(due(&fixture.tables, fixture.now).unwrap().contains(&key), round.is_some());
    let round = round?;
    let attempts = round.events.into_iter().map(|due| {
        let (number, event, action) = (due.number, due.event.id, due.event.action);
        let (response_status, error) = (None, error.map(str::to_owned));
        let attempt =
            Attempt { number, event, action, events: 1, response_status, error, duration_ms: 0 };
        (attempt, due.retry)
    });
    let (attempts, after, obsolete) = (attempts.collect(), round.after, round.obsolete);
    Some(Settle { key, round: round.round, after, attempts, obsolete }.into_command())
}

/// Fails an attempt, and checks that the next is due after exactly this long.
fn fail_and_wait(fixture: &mut Fixture, key: WebhookKey, seconds: u64) {
    let settle = attempt(fixture, key, Some("refused")).expect("an attempt is due");
    fixture.run_node(settle.clone()).unwrap();
    fixture.pass(Duration::from_secs(seconds) - Duration::from_millis(1));
    fixture.run_node(settle).expect("a repeated result is ignored");
    assert!(attempt(fixture, key, None).is_none(), "due before {seconds} s");
    fixture.pass(Duration::from_millis(1));
}

#[test]
fn a_webhook_is_retried_on_its_schedule_and_can_be_replayed() {
    let mut fixture = Fixture::new();
    let key = create(&mut fixture, WebhookKind::Webhook);
    assert!(attempt(&fixture, key, None).is_none());
    fixture.user("dan", None);
    for seconds in [30, 60, 300, 900, 3_600, 21_600, 86_400] {
        fail_and_wait(&mut fixture, key, seconds);
    }
    fail_and_wait(&mut fixture, key, 1_000_000);
    assert!(attempt(&fixture, key, None).is_none(), "the event was dropped");

    fixture.run(fixture.root, Resume { id: key.1, from: Some(1) }.into_command()).unwrap();
    assert_eq!(next_round(&fixture.tables, key, fixture.now).unwrap().unwrap().events.len(), 5);
    fixture.run_node(attempt(&fixture, key, Some("refused")).unwrap()).unwrap();
    fixture.run(fixture.root, Delete { id: key.1 }.into_command()).unwrap();
    assert!(
        fixture
            .tables
            .rows()
            .all(|(key, _)| !(209..=212).contains(&crate::table::kind_of(key).unwrap()))
    );
}

#[test]
fn a_sink_never_gives_up_and_its_events_do_not_expire() {
    let mut fixture = Fixture::new();
    let key = create(&mut fixture, WebhookKind::Syslog);
    fixture.user("dan", None);
    for seconds in [1, 2, 4, 8, 16, 32, 60, 60, 60, 60] {
        fail_and_wait(&mut fixture, key, seconds);
    }
    let keep = Configure { retention_days: Some(Some(30)), records_reads: None };
    fixture.run(fixture.root, keep.into_command()).unwrap();
    fixture.pass(Duration::from_secs(100 * 86_400));
    fixture.run_node(Expire { limit: 1_000 }.into_command()).unwrap();
    assert_eq!(next_round(&fixture.tables, key, fixture.now).unwrap().unwrap().events.len(), 1);
    fixture.run_node(attempt(&fixture, key, None).unwrap()).unwrap();
    assert!(attempt(&fixture, key, None).is_none());
}

#[test]
fn patterns_select_actions() {
    for (pattern, expected) in [
        ("*", true),
        ("share", true),
        ("share.*", true),
        ("share.member_*", true),
        ("share.member_added", true),
        ("share.member", false),
        ("sha", false),
        ("file.*", false),
    ] {
        assert_eq!(matches_action(pattern, "share.member_added"), expected, "{pattern}");
    }
}
