//! Answers remembered for callers who ask again: a retry finds what the first attempt did.
//!
//! A refusal is not remembered: asked again, things may be otherwise. But it is the last word on
//! the tries before it. One whose answer was lost may still be on its way, and who was told that a
//! request is refused must not find it done later. So each refusal leaves its log index under the
//! key, and only who names that index has asked after it.

use node_base::plant::{self, Bug};
use node_base::{Timestamp, limits};
use raft_schema::caller::{Caller, Proposal, Remember, UserCaller};
use raft_schema::format::Format;
use raft_schema::idempotency::{
    OutcomeFormat, OutcomeKey, is_current, remembered, user_key, visitor_key,
};
use raft_schema::outcome::{Answer, Invalid, Outcome, Refusal};
use raft_schema::table::audit::{Answers, KeptAnswer, Outcomes, OutcomesByAge, Remembered};
use raft_schema::table::link::SENDERS_LEVEL;
use raft_schema::table::{self, Table};
use raft_schema::tables::TableError;

use super::Step;

/// Whose outcome is remembered under which key, where the caller asked for it.
fn key<'a>(
    step: &Step<'_>,
    proposal: &'a Proposal,
) -> Result<Option<(OutcomeKey, &'a Remember)>, TableError> {
    Ok(match (&proposal.caller, &proposal.remember) {
        (Caller::User(user), Some(remember)) => Some((user_key(user, remember), remember)),
        (Caller::Link(visitor), Some(remember)) if step.level()? >= SENDERS_LEVEL => {
            Some((visitor_key(visitor, remember), remember))
        }
        _ => None,
    })
}

/// The outcome of the same request before, where the caller asked to have it remembered.
pub(crate) fn recall(step: &Step<'_>, proposal: &Proposal) -> Result<Option<Outcome>, TableError> {
    let Some((key, remember)) = key(step, proposal)? else { return Ok(None) };
    if let Err(reason) = check_key(&remember.key) {
        return Ok(Some(Err(Refusal::invalid("Idempotency-Key", reason))));
    }
    Ok(match remembered(step.reader(), step.now, &key, remember.request)? {
        Some(Err(Refusal::Withdrawn { at })) if remember.after >= at => None,
        remembered => remembered,
    })
}

/// Remembers an answer, or that there was a refusal.
pub(crate) fn remember(
    step: &mut Step<'_>,
    proposal: &Proposal,
    outcome: &Outcome,
) -> Result<(), TableError> {
    let is_forgotten = outcome.is_ok() && plant::on(Bug::ForgetOutcome);
    let Some((key, remember)) = key(step, proposal)?.filter(|_| !is_forgotten) else {
        return Ok(());
    };
    if outcome.is_err() && super::deletion::is_gone(step, key.0)? {
        return Ok(());
    }
    let refused = Err(Refusal::Withdrawn { at: step.index });
    store(step, key, remember, if outcome.is_ok() { outcome } else { &refused })
}

/// Turns a stored answer into a refusal: the job that it names has not succeeded, so the request
/// may be tried again under the same key.
pub(crate) fn withdraw(
    step: &mut Step<'_>,
    user: &UserCaller,
    remember: &Remember,
    answer: Answer,
) -> Result<(), TableError> {
    let key = user_key(user, remember);
    if remembered(step.reader(), step.now, &key, remember.request)? != Some(Ok(answer)) {
        return Ok(());
    }
    store(step, key, remember, &Err(Refusal::Withdrawn { at: step.index }))
}

fn store(
    step: &mut Step<'_>,
    key: OutcomeKey,
    remember: &Remember,
    outcome: &Outcome,
) -> Result<(), TableError> {
    let by_age = |at: Timestamp| (at.after(limits::OUTCOME_KEPT), key.0, key.1, key.2.clone());
    if let Some(old) = table::get::<Outcomes>(step.reader(), &key)? {
        table::delete::<OutcomesByAge>(step.tables, &by_age(old.at))?;
        table::delete::<Answers>(step.tables, &key)?;
    }
    let (at, body) = (step.now, remember.request);
    let encoded = OutcomeFormat::encode(outcome).map(|encoded| encoded.bytes);
    let outcome = encoded.map_err(|source| TableError::Row { table: Outcomes::NAME, source })?;
    table::put::<OutcomesByAge>(step.tables, &by_age(at), &())?;
    table::put::<Outcomes>(step.tables, &key, &Remembered { body, at, outcome })
}

/// Keeps what a caller was told of an outcome. Answers what was kept before, which stays; what is
/// of no outcome, or too long, is not kept.
pub(crate) fn keep(
    step: &mut Step<'_>,
    key: &OutcomeKey,
    answer: &KeptAnswer,
) -> Result<Answer, TableError> {
    if !is_current(step.reader(), step.now, key, answer.request)? {
        return Ok(Answer::Done);
    }
    if let Some(first) = table::get::<Answers>(step.reader(), key)? {
        return Ok(Answer::Kept(first));
    }
    let is_whole = answer.body.len() <= limits::ANSWER_KEPT_MAX
        && answer.etag.as_ref().is_none_or(|tag| tag.len() <= limits::IDEMPOTENCY_KEY_MAX);
    if is_whole {
        table::put::<Answers>(step.tables, key, answer)?;
    }
    Ok(Answer::Done)
}

fn check_key(key: &str) -> Result<(), Invalid> {
    if key.is_empty() {
        return Err(Invalid::Empty);
    }
    if key.len() > limits::IDEMPOTENCY_KEY_MAX {
        return Err(Invalid::TooLong { max: limits::IDEMPOTENCY_KEY_MAX as u64 });
    }
    if key.chars().any(char::is_control) {
        return Err(Invalid::Rule("cannot contain control characters".to_owned()));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use node_base::{Duration, limits, sha256};
    use raft_schema::caller::{Caller, Remember};
    use raft_schema::command::{Command, People, Upkeep};
    use raft_schema::idempotency::kept;
    use raft_schema::outcome::{Answer, Outcome, Refusal};
    use raft_schema::table;
    use raft_schema::table::audit::{Answers, KeptAnswer, Outcomes, OutcomesByAge};

    use crate::fixture::Fixture;

    fn create_group(fixture: &mut Fixture, key: &str, request: &str, name: &str) -> Outcome {
        ask(fixture, key, request, 0, create(name))
    }

    fn create(name: &str) -> Command {
        let (name, description) = (name.to_owned(), String::new());
        Command::People(People::CreateGroup { name, description })
    }

    /// By somebody who knows of the refusals up to this log index.
    fn ask(
        fixture: &mut Fixture,
        key: &str,
        request: &str,
        after: u64,
        command: Command,
    ) -> Outcome {
        let caller = Caller::User(fixture.caller(fixture.root));
        let mut proposal = fixture.proposal(caller, command);
        let request = sha256(request.as_bytes());
        proposal.remember = Some(Remember { key: key.to_owned(), request, after });
        fixture.apply(&proposal)
    }

    /// Where the last refusal under a key stands in the log.
    fn refused_at(fixture: &mut Fixture, key: &str) -> u64 {
        match create_group(fixture, key, "a late copy", "late") {
            Err(Refusal::Withdrawn { at }) => at,
            other => panic!("nothing was refused: {other:?}"),
        }
    }

    #[test]
    fn the_same_request_within_a_day_gets_the_first_answer() {
        let mut fixture = Fixture::new();
        let first = create_group(&mut fixture, "k", "one", "crew");
        assert!(first.is_ok());
        let before = fixture.tables.clone();
        assert_eq!(create_group(&mut fixture, "k", "one", "crew"), first);
        assert_eq!(fixture.tables, before, "nothing was done twice");
        assert_eq!(create_group(&mut fixture, "k", "two", "band"), Err(Refusal::KeyReused));
        assert!(create_group(&mut fixture, "l", "two", "band").is_ok());
    }

    #[test]
    fn refusals_are_not_remembered_and_answers_for_a_day() {
        let mut fixture = Fixture::new();
        let first = create_group(&mut fixture, "a", "one", "crew");
        assert!(create_group(&mut fixture, "b", "one", "crew").is_err(), "the name is taken");
        let after = refused_at(&mut fixture, "b");
        assert!(ask(&mut fixture, "b", "other", after, create("band")).is_ok());
        fixture.pass(Duration::from_secs(24 * 3600 - 1));
        assert_eq!(create_group(&mut fixture, "a", "one", "crew"), first);
        fixture.pass(Duration::from_secs(1));
        assert!(create_group(&mut fixture, "a", "later", "trio").is_ok());
        let rows = table::all::<Outcomes>(&fixture.tables, &()).expect("memory never fails");
        let ages = table::all::<OutcomesByAge>(&fixture.tables, &()).expect("memory never fails");
        assert_eq!((rows.len(), ages.len()), (2, 2), "one row by age for each outcome");
    }

    #[test]
    fn what_was_refused_is_not_done_by_an_earlier_try() {
        let mut fixture = Fixture::new();
        assert!(create_group(&mut fixture, "a", "one", "crew").is_ok());
        let taken = create_group(&mut fixture, "b", "two", "crew");
        assert!(matches!(taken, Err(Refusal::NameConflict { .. } | Refusal::AlreadyExists)));
        let after = refused_at(&mut fixture, "b");
        let late = create_group(&mut fixture, "b", "two", "band");
        assert_eq!(late, Err(Refusal::Withdrawn { at: after }), "however things are by now");
        let done = ask(&mut fixture, "b", "two", after, create("band"));
        assert!(done.is_ok(), "asked after it was refused");
        assert_eq!(create_group(&mut fixture, "b", "two", "band"), done, "copies do no harm");
    }

    #[test]
    fn what_is_withdrawn_is_not_done_any_more_and_what_was_done_stays() {
        let mut fixture = Fixture::new();
        let withdraw = |fixture: &mut Fixture, key: &str, request: &str| {
            ask(fixture, key, request, u64::MAX, Command::Withdraw)
        };
        let done = create_group(&mut fixture, "a", "one", "crew");
        assert_eq!(withdraw(&mut fixture, "a", "one"), done);
        assert_eq!(withdraw(&mut fixture, "a", "two"), Err(Refusal::KeyReused));
        assert!(matches!(withdraw(&mut fixture, "b", "two"), Err(Refusal::Withdrawn { .. })));
        let first = refused_at(&mut fixture, "b");
        assert!(matches!(withdraw(&mut fixture, "b", "two"), Err(Refusal::Withdrawn { .. })));
        let second = refused_at(&mut fixture, "b");
        assert!(second > first);
        let between = ask(&mut fixture, "b", "two", first, create("band"));
        assert_eq!(between, Err(Refusal::Withdrawn { at: second }));
        assert!(ask(&mut fixture, "b", "two", second, create("band")).is_ok());
    }

    #[test]
    fn what_a_caller_was_told_is_kept_with_the_outcome_and_goes_with_it() {
        let mut fixture = Fixture::new();
        assert!(create_group(&mut fixture, "a", "one", "crew").is_ok());
        let told = |request: &str, body: &[u8]| KeptAnswer {
            request: sha256(request.as_bytes()),
            status: 201,
            etag: None,
            body: body.to_vec(),
        };
        let keep = |fixture: &mut Fixture, key: &str, answer: KeptAnswer| {
            let (tenant, user, key) = (fixture.tenant, fixture.root, key.to_owned());
            let keep = Upkeep::KeepAnswer { tenant, user, key, answer };
            fixture.run_node(Command::Upkeep(keep))
        };
        let rows = |fixture: &Fixture| {
            table::all::<Answers>(&fixture.tables, &()).expect("memory never fails").len()
        };
        assert_eq!(keep(&mut fixture, "other", told("one", b"x")), Ok(Answer::Done));
        assert_eq!(keep(&mut fixture, "a", told("two", b"x")), Ok(Answer::Done));
        let long = vec![b'x'; limits::ANSWER_KEPT_MAX + 1];
        assert_eq!(keep(&mut fixture, "a", told("one", &long)), Ok(Answer::Done));
        assert_eq!(rows(&fixture), 0, "of no outcome, of another request, too long");
        assert_eq!(keep(&mut fixture, "a", told("one", b"x")), Ok(Answer::Done));
        let first = Ok(Answer::Kept(told("one", b"x")));
        assert_eq!(keep(&mut fixture, "a", told("one", b"y")), first);
        let asked = |fixture: &Fixture, request: &str| {
            let key = (fixture.tenant, fixture.root, "a".to_owned());
            kept(&fixture.tables, fixture.now, &key, sha256(request.as_bytes())).expect("memory")
        };
        assert_eq!(asked(&fixture, "one"), Some(told("one", b"x")));
        assert_eq!(asked(&fixture, "two"), None);
        fixture.pass(limits::OUTCOME_KEPT);
        assert_eq!(asked(&fixture, "one"), None, "late");
        assert!(fixture.run_node(Command::Upkeep(Upkeep::Expire { limit: 10 })).is_ok());
        assert_eq!(rows(&fixture), 0);
        assert!(create_group(&mut fixture, "a", "one", "band").is_ok());
        assert!(keep(&mut fixture, "a", told("one", b"z")).is_ok());
        fixture.pass(limits::OUTCOME_KEPT);
        assert!(create_group(&mut fixture, "a", "new", "trio").is_ok());
        assert_eq!(rows(&fixture), 0, "another outcome took its place");
    }

    #[test]
    fn a_key_that_cannot_be_one_is_refused() {
        let mut fixture = Fixture::new();
        for key in ["", "a\0b", &"k".repeat(256)] {
            let outcome = create_group(&mut fixture, key, "one", "crew");
            assert!(matches!(outcome, Err(Refusal::Invalid { .. })), "{key:?}");
        }
    }
}
