//! Stores command outcomes under idempotency keys, so that a retry returns the first result.
//!
//! A refusal is not replayed, since a retry may succeed. But an earlier attempt may still be in
//! flight, and must not take effect after the client has seen the refusal. Each refusal therefore
//! stores its log index as a fence (`Withdrawn`), and only attempts that cite that index pass.

use node_base::plant::{self, Bug};
use node_base::{Timestamp, feature, limits};
use raft_schema::caller::{Caller, IdempotencyKey, Proposal, UserCaller};
use raft_schema::format::Format;
use raft_schema::idempotency::{
    OutcomeFormat, OutcomeKey, is_current, stored_outcome, user_key, visitor_key,
};
use raft_schema::outcome::{CommandOutput, Invalid, Outcome, Refusal};
use raft_schema::table::audit::{
    Outcomes, OutcomesByAge, SavedResponse, SavedResponses, StoredOutcome,
};
use raft_schema::table::{self, Table};
use raft_schema::tables::TableError;

use super::Txn;

fn key<'a>(
    txn: &Txn<'_>,
    proposal: &'a Proposal,
) -> Result<Option<(OutcomeKey, &'a IdempotencyKey)>, TableError> {
    Ok(match (&proposal.caller, &proposal.idempotency_key) {
        (Caller::User(user), Some(idempotency_key)) => {
            Some((user_key(user, idempotency_key), idempotency_key))
        }
        (Caller::Link(visitor), Some(idempotency_key)) if txn.level()? >= feature::LINK_SENDERS => {
            Some((visitor_key(visitor, idempotency_key), idempotency_key))
        }
        _ => None,
    })
}

pub(crate) fn replay(txn: &Txn<'_>, proposal: &Proposal) -> Result<Option<Outcome>, TableError> {
    let Some((key, idempotency_key)) = key(txn, proposal)? else { return Ok(None) };
    if let Err(reason) = check_key(&idempotency_key.key) {
        return Ok(Some(Err(Refusal::invalid("Idempotency-Key", reason))));
    }
    Ok(match stored_outcome(txn.reader(), txn.now, &key, idempotency_key.request)? {
        Some(Err(Refusal::Withdrawn { at })) if idempotency_key.after >= at => None,
        stored_outcome => stored_outcome,
    })
}

/// Stores a success, or the fence for a refusal.
pub(crate) fn record(
    txn: &mut Txn<'_>,
    proposal: &Proposal,
    outcome: &Outcome,
) -> Result<(), TableError> {
    let is_forgotten = outcome.is_ok() && plant::on(Bug::ForgetOutcome);
    let Some((key, idempotency_key)) = key(txn, proposal)?.filter(|_| !is_forgotten) else {
        return Ok(());
    };
    if outcome.is_err() && super::deletion::is_gone(txn, key.0)? {
        return Ok(());
    }
    let refused = Err(Refusal::Withdrawn { at: txn.index });
    store(txn, key, idempotency_key, if outcome.is_ok() { outcome } else { &refused })
}

/// Replaces a stored output with a fence after its job has failed, so that the key can be retried.
pub(crate) fn withdraw(
    txn: &mut Txn<'_>,
    user: &UserCaller,
    idempotency_key: &IdempotencyKey,
    response: CommandOutput,
) -> Result<(), TableError> {
    let key = user_key(user, idempotency_key);
    if stored_outcome(txn.reader(), txn.now, &key, idempotency_key.request)? != Some(Ok(response)) {
        return Ok(());
    }
    store(txn, key, idempotency_key, &Err(Refusal::Withdrawn { at: txn.index }))
}

fn store(
    txn: &mut Txn<'_>,
    key: OutcomeKey,
    idempotency_key: &IdempotencyKey,
    outcome: &Outcome,
) -> Result<(), TableError> {
    let by_age = |at: Timestamp| (at.after(limits::OUTCOME_KEPT), key.0, key.1, key.2.clone());
    if let Some(old) = table::get::<Outcomes>(txn.reader(), &key)? {
        table::delete::<OutcomesByAge>(txn.tables, &by_age(old.at))?;
        table::delete::<SavedResponses>(txn.tables, &key)?;
    }
    let (at, body) = (txn.now, idempotency_key.request);
    let encoded = OutcomeFormat::encode(outcome).map(|encoded| encoded.bytes);
    let outcome = encoded.map_err(|source| TableError::Row { table: Outcomes::NAME, source })?;
    table::put::<OutcomesByAge>(txn.tables, &by_age(at), &())?;
    table::put::<Outcomes>(txn.tables, &key, &StoredOutcome { body, at, outcome })
}

/// Stores the HTTP response for an outcome, unless it is too long. An earlier one wins and is
/// returned.
pub(crate) fn store_response(
    txn: &mut Txn<'_>,
    key: &OutcomeKey,
    response: &SavedResponse,
) -> Result<CommandOutput, TableError> {
    if !is_current(txn.reader(), txn.now, key, response.request)? {
        return Ok(CommandOutput::Done);
    }
    if let Some(first) = table::get::<SavedResponses>(txn.reader(), key)? {
        return Ok(CommandOutput::FirstResponse(first));
    }
    let fits = response.body.len() <= limits::STORED_RESPONSE_MAX
        && response.etag.as_ref().is_none_or(|tag| tag.len() <= limits::IDEMPOTENCY_KEY_MAX);
    if fits {
        table::put::<SavedResponses>(txn.tables, key, response)?;
    }
    Ok(CommandOutput::Done)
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
    use raft_schema::caller::{Caller, IdempotencyKey};
    use raft_schema::command::{Command, DirectoryCommand, MaintenanceCommand};
    use raft_schema::idempotency::saved_response;
    use raft_schema::outcome::{CommandOutput, Outcome, Refusal};
    use raft_schema::table;
    use raft_schema::table::audit::{Outcomes, OutcomesByAge, SavedResponse, SavedResponses};

    use crate::fixture::Fixture;

    fn create_group(fixture: &mut Fixture, key: &str, request: &str, name: &str) -> Outcome {
        propose(fixture, key, request, 0, create(name))
    }

    fn create(name: &str) -> Command {
        let (name, description) = (name.to_owned(), String::new());
        Command::Directory(DirectoryCommand::CreateGroup { name, description })
    }

    /// `after` is the log index of the last refusal that the client has seen.
    fn propose(
        fixture: &mut Fixture,
        key: &str,
        request: &str,
        after: u64,
        command: Command,
    ) -> Outcome {
        let caller = Caller::User(fixture.caller(fixture.root));
        let mut proposal = fixture.proposal(caller, command);
        let request = sha256(request.as_bytes());
        proposal.idempotency_key = Some(IdempotencyKey { key: key.to_owned(), request, after });
        fixture.apply(&proposal)
    }

    fn refused_at(fixture: &mut Fixture, key: &str) -> u64 {
        match create_group(fixture, key, "a late copy", "late") {
            Err(Refusal::Withdrawn { at }) => at,
            other => panic!("nothing was refused: {other:?}"),
        }
    }

    #[test]
    fn a_retry_within_a_day_gets_the_first_outcome() {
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
    fn only_successes_are_replayed_and_only_for_a_day() {
        let mut fixture = Fixture::new();
        let first = create_group(&mut fixture, "a", "one", "crew");
        assert!(create_group(&mut fixture, "b", "one", "crew").is_err(), "the name is taken");
        let after = refused_at(&mut fixture, "b");
        assert!(propose(&mut fixture, "b", "other", after, create("band")).is_ok());
        fixture.pass(Duration::from_secs(24 * 3600 - 1));
        assert_eq!(create_group(&mut fixture, "a", "one", "crew"), first);
        fixture.pass(Duration::from_secs(1));
        assert!(create_group(&mut fixture, "a", "later", "trio").is_ok());
        let rows = table::all::<Outcomes>(&fixture.tables, &()).expect("memory never fails");
        let ages = table::all::<OutcomesByAge>(&fixture.tables, &()).expect("memory never fails");
        assert_eq!((rows.len(), ages.len()), (2, 2), "one row by age for each outcome");
    }

    #[test]
    fn a_refusal_fences_earlier_attempts() {
        let mut fixture = Fixture::new();
        assert!(create_group(&mut fixture, "a", "one", "crew").is_ok());
        let taken = create_group(&mut fixture, "b", "two", "crew");
        assert!(matches!(taken, Err(Refusal::NameConflict { .. } | Refusal::AlreadyExists)));
        let after = refused_at(&mut fixture, "b");
        let late = create_group(&mut fixture, "b", "two", "band");
        assert_eq!(late, Err(Refusal::Withdrawn { at: after }), "even if it is valid now");
        let done = propose(&mut fixture, "b", "two", after, create("band"));
        assert!(done.is_ok(), "it cites the refusal");
        assert_eq!(create_group(&mut fixture, "b", "two", "band"), done, "a duplicate");
    }

    #[test]
    fn a_withdrawal_fences_attempts_but_keeps_a_success() {
        let mut fixture = Fixture::new();
        let withdraw = |fixture: &mut Fixture, key: &str, request: &str| {
            propose(fixture, key, request, u64::MAX, Command::Withdraw)
        };
        let done = create_group(&mut fixture, "a", "one", "crew");
        assert_eq!(withdraw(&mut fixture, "a", "one"), done);
        assert_eq!(withdraw(&mut fixture, "a", "two"), Err(Refusal::KeyReused));
        assert!(matches!(withdraw(&mut fixture, "b", "two"), Err(Refusal::Withdrawn { .. })));
        let first = refused_at(&mut fixture, "b");
        assert!(matches!(withdraw(&mut fixture, "b", "two"), Err(Refusal::Withdrawn { .. })));
        let second = refused_at(&mut fixture, "b");
        assert!(second > first);
        let between = propose(&mut fixture, "b", "two", first, create("band"));
        assert_eq!(between, Err(Refusal::Withdrawn { at: second }));
        assert!(propose(&mut fixture, "b", "two", second, create("band")).is_ok());
    }

    #[test]
    fn a_stored_response_expires_with_its_outcome() {
        let mut fixture = Fixture::new();
        assert!(create_group(&mut fixture, "a", "one", "crew").is_ok());
        let response_to = |request: &str, body: &[u8]| SavedResponse {
            request: sha256(request.as_bytes()),
            status: 201,
            etag: None,
            body: body.to_vec(),
        };
        let keep = |fixture: &mut Fixture, key: &str, response: SavedResponse| {
            let (tenant, user, key) = (fixture.tenant, fixture.root, key.to_owned());
            let keep = MaintenanceCommand::SaveResponse { tenant, user, key, response };
            fixture.run_node(Command::Maintenance(keep))
        };
        let rows = |fixture: &Fixture| {
            table::all::<SavedResponses>(&fixture.tables, &()).expect("memory never fails").len()
        };
        assert_eq!(keep(&mut fixture, "other", response_to("one", b"x")), Ok(CommandOutput::Done));
        assert_eq!(keep(&mut fixture, "a", response_to("two", b"x")), Ok(CommandOutput::Done));
        let long = vec![b'x'; limits::STORED_RESPONSE_MAX + 1];
        assert_eq!(keep(&mut fixture, "a", response_to("one", &long)), Ok(CommandOutput::Done));
        assert_eq!(rows(&fixture), 0, "unknown key, other request, too long");
        assert_eq!(keep(&mut fixture, "a", response_to("one", b"x")), Ok(CommandOutput::Done));
        let first = Ok(CommandOutput::FirstResponse(response_to("one", b"x")));
        assert_eq!(keep(&mut fixture, "a", response_to("one", b"y")), first);
        let stored_for = |fixture: &Fixture, request: &str| {
            let key = (fixture.tenant, fixture.root, "a".to_owned());
            saved_response(&fixture.tables, fixture.now, &key, sha256(request.as_bytes()))
                .expect("memory")
        };
        assert_eq!(stored_for(&fixture, "one"), Some(response_to("one", b"x")));
        assert_eq!(stored_for(&fixture, "two"), None);
        fixture.pass(limits::OUTCOME_KEPT);
        assert_eq!(stored_for(&fixture, "one"), None, "late");
        assert!(
            fixture
                .run_node(Command::Maintenance(MaintenanceCommand::Expire { limit: 10 }))
                .is_ok()
        );
        assert_eq!(rows(&fixture), 0);
        assert!(create_group(&mut fixture, "a", "one", "band").is_ok());
        assert!(keep(&mut fixture, "a", response_to("one", b"z")).is_ok());
        fixture.pass(limits::OUTCOME_KEPT);
        assert!(create_group(&mut fixture, "a", "new", "trio").is_ok());
        assert_eq!(rows(&fixture), 0, "another outcome took its place");
    }

    #[test]
    fn an_invalid_key_is_refused() {
        let mut fixture = Fixture::new();
        for key in ["", "a\0b", &"k".repeat(256)] {
            let outcome = create_group(&mut fixture, key, "one", "crew");
            assert!(matches!(outcome, Err(Refusal::Invalid { .. })), "{key:?}");
        }
    }
}
