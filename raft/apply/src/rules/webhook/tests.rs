//! The retry schedules, and that no event is skipped.

mod waiting;

use node_base::{Duration, Timestamp};
use raft_meta::query::webhook::{self, due, next_round};
use raft_schema::actor::Actor;
use raft_schema::command::audit::{BufferedEvent, Configure, RecordBatch};
use raft_schema::command::maintenance::Expire;
use raft_schema::command::webhook::{
    Create, Delete, Dismiss, Resend, Resume, Settle, WebhookCommand,
};
use raft_schema::command::{Command, TypedCommand};
use raft_schema::outcome::CommandOutput;
use raft_schema::table;
use raft_schema::table::audit::{Category, Severity};
use raft_schema::table::cluster::ActiveLevels;
use raft_schema::table::webhook::{
    Attempt, RETRIES_MAX, Retry, SET_ASIDE_MAX, Webhook, WebhookKey, WebhookKind, matches_action,
};

use crate::fixture::Fixture;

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
        Ok(CommandOutput::Webhook(id)) => (fixture.tenant, id),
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

/// Returns the number, attempts and reason of the newest set-aside events.
fn listed(fixture: &Fixture, key: WebhookKey) -> Vec<(u64, u32, String)> {
    let page = webhook::set_aside(&fixture.tables, &fixture.viewer(fixture.root), key.1, (0, 5));
    let rows = page.unwrap().items.into_iter();
    rows.map(|row| (row.attempt.number, row.ordinal, row.attempt.error.unwrap())).collect()
}

fn record_events(fixture: &mut Fixture, count: usize) {
    record_action(fixture, "user.signed_in", count);
}

fn record_action(fixture: &mut Fixture, action: &str, count: usize) {
    let event = BufferedEvent {
        tenant: fixture.tenant,
        occurred_at: fixture.now,
        category: Category::Authentication,
        severity: Severity::Info,
        action: action.to_owned(),
        origin: Actor::User(fixture.caller(fixture.ann)).into(),
        resource: None,
        payload: Vec::new(),
    };
    let batch = RecordBatch { batch: fixture.index.into(), events: vec![event; count] };
    fixture.run_node(batch.into_command()).unwrap();
}

/// Runs rounds until none is due. Every event is accepted, or set aside with `error`.
fn drain(fixture: &mut Fixture, key: WebhookKey, error: Option<&str>) {
    while let Some(mut settle) = attempt(fixture, key, error) {
        if let Command::Webhook(WebhookCommand::Settle { attempts, .. }) = &mut settle {
            for (_, earlier) in attempts.iter_mut().filter(|_| error.is_some()) {
                *earlier = Some(Retry::FINAL);
            }
        }
        fixture.run_node(settle).unwrap();
    }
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
    assert!(attempt(&fixture, key, None).is_none(), "no attempt follows");
    let number = listed(&fixture, key)[0].0;
    assert_eq!(listed(&fixture, key), [(number, 8, "refused".to_owned())]);

    fixture.run(fixture.root, Resume { id: key.1, from: Some(1) }.into_command()).unwrap();
    assert_eq!(next_round(&fixture.tables, key, fixture.now).unwrap().unwrap().events.len(), 5);
    fixture.run_node(attempt(&fixture, key, Some("refused")).unwrap()).unwrap();
    fixture.run(fixture.root, Delete { id: key.1 }.into_command()).unwrap();
    let mut kinds = fixture.tables.rows().map(|(key, _)| table::kind_of(key).unwrap());
    assert!(!kinds.any(|kind| matches!(kind, 209..=212 | 670 | 671)));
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
fn a_set_aside_event_is_listed_until_it_is_accepted_or_dismissed() {
    for kind in [WebhookKind::Webhook, WebhookKind::Https] {
        let mut fixture = Fixture::new();
        let (key, root) = (create(&mut fixture, kind), fixture.root);
        let id = key.1;
        record_events(&mut fixture, 3);
        drain(&mut fixture, key, Some(&"é".repeat(300)));
        let [(third, 1, reason), (second, ..), (first, ..)] = &listed(&fixture, key)[..] else {
            panic!("three events are set aside")
        };
        assert_eq!(*reason, "é".repeat(200));

        let resend = |number| Resend { id, number }.into_command();
        let dismiss = |number| Dismiss { id, number }.into_command();
        for command in [resend(None), dismiss(None)] {
            assert!(fixture.run(fixture.ann, command).is_err());
        }
        assert!(fixture.run(root, resend(Some(1))).is_err());
        for command in [resend(None), resend(None), dismiss(Some(*second))] {
            fixture.run(root, command).unwrap();
        }
        drain(&mut fixture, key, Some("again"));
        assert_eq!(listed(&fixture, key), [*third, *first].map(|it| (it, 2, "again".to_owned())));
        let cursor = webhook::cursor(&fixture.tables, key).unwrap();
        assert_eq!((cursor.failures, cursor.retries, cursor.logged), (0, 0, 6));

        fixture.run(root, Resume { id, from: Some(*second) }.into_command()).unwrap();
        drain(&mut fixture, key, None);
        assert_eq!(listed(&fixture, key), [(*first, 2, "again".to_owned())]);
        fixture.run(root, resend(Some(*first))).unwrap();
        drain(&mut fixture, key, None);
        assert_eq!(listed(&fixture, key), []);
    }
}

#[test]
fn a_full_list_says_where_to_replay_and_expired_events_can_only_be_dismissed() {
    let mut fixture = Fixture::new();
    let (key, root) = (create(&mut fixture, WebhookKind::Https), fixture.root);
    let first = webhook::cursor(&fixture.tables, key).unwrap().after + 1;
    let summary = |fixture: &Fixture| {
        let summary = webhook::set_aside_summary(&fixture.tables, key).unwrap();
        (summary.listed as usize, summary.unlisted_from)
    };
    record_events(&mut fixture, SET_ASIDE_MAX + 2);
    for (from, unlisted_from) in [(first + 1, Some(first)), (first, None)] {
        drain(&mut fixture, key, Some("refused"));
        fixture.run(root, Resume { id: key.1, from: Some(from) }.into_command()).unwrap();
        assert_eq!(summary(&fixture), (SET_ASIDE_MAX, unlisted_from));
    }

    let keep = Configure { retention_days: Some(Some(30)), records_reads: None };
    fixture.run(root, keep.into_command()).unwrap();
    drain(&mut fixture, key, Some("refused"));
    fixture.pass(Duration::from_secs(100 * 86_400));
    for _ in 0..2 {
        fixture.run_node(Expire { limit: 1_000 }.into_command()).unwrap();
    }
    assert!(fixture.run(root, Resend { id: key.1, number: None }.into_command()).is_err());
    fixture.run(root, Dismiss { id: key.1, number: None }.into_command()).unwrap();
    assert_eq!(summary(&fixture), (0, None));
}

#[test]
fn retries_crowd_out_new_events_only_while_the_receiver_accepts_others() {
    let mut fixture = Fixture::new();
    let key = create(&mut fixture, WebhookKind::Webhook);
    record_events(&mut fixture, RETRIES_MAX as usize / 2);
    while let Some(settle) = attempt(&fixture, key, Some("refused")) {
        fixture.run_node(settle).unwrap();
    }
    let is_crowded = |fixture: &mut Fixture| {
        record_events(fixture, 1);
        next_round(&fixture.tables, key, fixture.now).unwrap().unwrap().is_crowded
    };
    assert!(!is_crowded(&mut fixture));
    drain(&mut fixture, key, None);
    assert!(is_crowded(&mut fixture));
    fixture.pass(Duration::from_secs(3_600));
    assert!(!is_crowded(&mut fixture));
}

#[test]
fn level_3_lists_no_event() {
    let mut fixture = Fixture::new();
    table::put::<ActiveLevels>(&mut fixture.tables, &(), &3).unwrap();
    let key = create(&mut fixture, WebhookKind::Webhook);
    record_events(&mut fixture, 1);
    while let Some(settle) = attempt(&fixture, key, Some("refused")) {
        fixture.run_node(settle).unwrap();
        fixture.pass(Duration::from_secs(86_400));
    }
    assert_eq!(listed(&fixture, key), []);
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
