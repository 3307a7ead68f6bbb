use std::collections::BTreeSet;

use node_base::{Duration, sha256};
use proptest::prelude::{ProptestConfig, prop_assert_eq, proptest};
use proptest::test_runner::RngSeed;
use raft_schema::command::TypedCommand;
use raft_schema::command::audit::ClientInfo;
use raft_schema::command::mail::SetSender;
use raft_schema::command::people::DeleteUser;
use raft_schema::command::second_factor::{
    CodeAttempt, CodeProof, CodeVerdict, Disable, Enroll, NewFactor, ReplaceRecoveryCodes, Reset,
    SetPolicy, UseCode,
};
use raft_schema::outcome::{CommandOutput, Outcome, Refusal};
use raft_schema::secret::{KeySource, SealedSecret};
use raft_schema::table;
use raft_schema::table::account_code::{AccountMail, SecurityChange};
use raft_schema::table::identity::{Password, Passwords};
use raft_schema::table::mail::{MailContent, MailQueue};
use raft_schema::table::second_factor::SecondFactors;

use crate::fixture::Fixture;

const ACCEPTED: Outcome = Ok(CommandOutput::Code(CodeVerdict::Accepted));
const REJECTED: Outcome = Ok(CommandOutput::Code(CodeVerdict::Rejected));

fn attempt(fixture: &Fixture) -> CodeAttempt {
    let user = (fixture.tenant, fixture.cleo);
    CodeAttempt { user, client: ClientInfo::default(), is_sign_in: true }
}

fn enroll(fixture: &mut Fixture, phc: &str, replaces: Option<u64>) -> Outcome {
    let new = NewFactor {
        secret: SealedSecret { key_source: KeySource::Cluster, nonce: [0; 12], ciphertext: vec![] },
        step: 3,
        recovery_codes: (0..10).map(|code| sha256(&[code])).collect(),
        replaces,
        password: sha256(phc.as_bytes()),
    };
    fixture.run_node(Enroll { attempt: attempt(fixture), new }.into_command())
}

/// Returns the revision of the enrolment too.
fn enrolled() -> (Fixture, u64) {
    let mut fixture = Fixture::new();
    let row = Password { phc: "a".into(), changed_at: fixture.now, failures: 0, failed_at: None };
    table::put::<Passwords>(&mut fixture.tables, &(fixture.tenant, fixture.cleo), &row).unwrap();
    assert_eq!(enroll(&mut fixture, "a", None), Ok(CommandOutput::Done));
    let revision = fixture.index;
    (fixture, revision)
}

fn enter(fixture: &mut Fixture, proof: CodeProof) -> Outcome {
    fixture.run_node(UseCode { attempt: attempt(fixture), proof }.into_command())
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 32,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_code_is_accepted_once(codes in proptest::collection::vec(0..30u8, 0..20)) {
        let (mut fixture, revision) = enrolled();
        let (mut newest, mut unused) = (3, (0..10).collect::<BTreeSet<u8>>());
        for code in codes {
            let (proof, is_fresh) = match code.checked_sub(15).map(u64::from) {
                None => (CodeProof::Recovery(sha256(&[code])), unused.remove(&code)),
                Some(step) => {
                    let is_fresh = step > newest;
                    newest = newest.max(step);
                    (CodeProof::TimeStep { revision, step }, is_fresh)
                }
            };
            prop_assert_eq!(enter(&mut fixture, proof), if is_fresh { ACCEPTED } else { REJECTED });
            fixture.pass(super::WAIT_MAX);
        }
    }
}

#[test]
fn the_first_day_allows_fifteen_guesses() {
    let (mut fixture, revision) = enrolled();
    let mut guesses = 0;
    for _ in 0..24 * 60 {
        guesses += u32::from(enter(&mut fixture, CodeProof::Wrong) == REJECTED);
        fixture.pass(Duration::from_secs(60));
    }
    assert_eq!(guesses, 15);
    let right = CodeProof::TimeStep { revision, step: 4 };
    assert!(matches!(enter(&mut fixture, right), Err(Refusal::Throttled { .. })));
    assert_eq!(enter(&mut fixture, CodeProof::Recovery(sha256(&[0]))), ACCEPTED);
    assert_eq!(enter(&mut fixture, right), ACCEPTED);
}

#[test]
fn a_proof_ends_with_the_password_or_factor_that_it_was_for() {
    let (mut fixture, revision) = enrolled();
    assert_eq!(enroll(&mut fixture, "a", None), Err(Refusal::PreconditionFailed));
    assert_eq!(enroll(&mut fixture, "old", Some(revision)), Err(Refusal::PreconditionFailed));
    assert_eq!(enroll(&mut fixture, "a", Some(revision)), Ok(CommandOutput::Done));
    assert_eq!(enter(&mut fixture, CodeProof::TimeStep { revision, step: 4 }), REJECTED);
}

#[test]
fn a_factor_is_deleted_with_its_user() {
    let (mut fixture, _) = enrolled();
    fixture.run(fixture.root, DeleteUser { user: fixture.cleo }.into_command()).unwrap();
    assert_eq!(table::all::<SecondFactors>(&fixture.tables, &()).unwrap(), []);
}

#[test]
fn codes_cannot_be_required_while_a_node_would_ignore_them() {
    let mut fixture = Fixture::at_first_level();
    let outcome = fixture.run(fixture.root, SetPolicy { is_required: true }.into_command());
    assert!(matches!(outcome, Err(Refusal::LevelTooLow { .. })));
}

#[test]
fn every_change_of_a_second_factor_is_mailed_to_its_user() {
    use SecurityChange::{RecoveryCodes, SecondFactorRemoved, SecondFactorSet};

    let (mut fixture, revision) = enrolled();
    let (cleo, root) = (fixture.cleo, fixture.root);
    fixture.run_node(SetSender { is_configured: true }.into_command()).unwrap();
    enroll(&mut fixture, "a", Some(revision)).unwrap();
    fixture.run(cleo, ReplaceRecoveryCodes { digests: Vec::new() }.into_command()).unwrap();
    fixture.run(cleo, Disable {}.into_command()).unwrap();
    fixture.run(root, Reset { user: cleo }.into_command()).unwrap();
    enroll(&mut fixture, "a", None).unwrap();
    fixture.run(root, Reset { user: cleo }.into_command()).unwrap();
    let queue = table::all::<MailQueue>(&fixture.tables, &()).unwrap().into_iter();
    let mailed = queue.filter_map(|(_, row)| match row.mail.content {
        MailContent::Account(AccountMail::SecurityChange { user, change, .. }) if user == cleo => {
            Some(change)
        }
        _ => None,
    });
    assert_eq!(
        mailed.collect::<Vec<_>>(),
        [SecondFactorSet, RecoveryCodes, SecondFactorRemoved, SecondFactorSet, SecondFactorRemoved]
    );
}
