//! Tests of the rules for providers and policies, and of the plan that follows from them.

use node_base::{Duration, ProviderId, ShareId, Timestamp};
use raft_meta::query::vectorization::{Plan, plan};
use raft_schema::command::TypedCommand;
use raft_schema::command::vectorization::{
    CreatePolicy, CreateProvider, DeleteProvider, UpdateProvider,
};
use raft_schema::outcome::{CommandOutput, Outcome, Refusal};
use raft_schema::table;
use raft_schema::table::vectorization::{Policy, Provider, ProviderKind, Providers};

use crate::fixture::Fixture;

fn provider(name: &str) -> Box<Provider> {
    Box::new(Provider {
        name: name.to_owned(),
        kind: ProviderKind::Local,
        endpoint: None,
        region: None,
        api_key: None,
        model: "model".to_owned(),
        dimension: 4,
        max_tokens_per_request: None,
        is_default: false,
        created_at: Timestamp::default(),
        updated_at: Timestamp::default(),
    })
}

fn policy(name: &str, prefixes: &[&str], types: &[&str]) -> Policy {
    let owned = |list: &[&str]| list.iter().map(|text| (*text).to_owned()).collect();
    let (path_prefixes, mime_types) = (owned(prefixes), owned(types));
    Policy { name: name.into(), path_prefixes, mime_types, is_enabled: true, ..Policy::default() }
}

fn run(fixture: &mut Fixture, command: impl TypedCommand) -> Outcome {
    fixture.pass(Duration::from_secs(1));
    fixture.run(fixture.root, command.into_command())
}

fn add_provider(fixture: &mut Fixture, name: &str) -> ProviderId {
    match run(fixture, CreateProvider { row: provider(name) }) {
        Ok(CommandOutput::Provider(id)) => id,
        other => panic!("{other:?}"),
    }
}

fn add_policy(fixture: &mut Fixture, row: Policy) -> Outcome {
    run(fixture, CreatePolicy { row: Box::new(row) })
}

fn current(fixture: &Fixture) -> Option<Plan> {
    plan(&fixture.tables, fixture.tenant).unwrap()
}

fn invalid_field(outcome: Outcome) -> String {
    match outcome {
        Err(Refusal::Invalid { field, .. }) => field.concat(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_tenant_with_providers_has_exactly_one_default() {
    let fixture = &mut Fixture::new();
    assert_eq!(current(fixture), None);
    let [first, second, third] = ["a", "b", "c"].map(|name| add_provider(fixture, name));
    let rows = current(fixture).unwrap().providers;
    assert_eq!(current(fixture).unwrap().default, first);

    let update = |id: ProviderId, is_default: bool| UpdateProvider {
        id,
        base: table::etag::<Providers>(&rows[&id]).unwrap(),
        row: Box::new(Provider { is_default, ..rows[&id].clone() }),
    };
    assert_eq!(invalid_field(run(fixture, update(first, false))), "is_default");
    run(fixture, update(third, true)).unwrap();
    let changed = current(fixture).unwrap();
    assert_eq!((changed.default, changed.providers[&first].is_default), (third, false));
    assert_eq!(run(fixture, update(first, true)), Err(Refusal::PreconditionFailed));

    assert_eq!(invalid_field(run(fixture, DeleteProvider { id: third })), "id");
    for (id, default) in [(first, Some(third)), (second, Some(third)), (third, None)] {
        run(fixture, DeleteProvider { id }).unwrap();
        assert_eq!(current(fixture).map(|plan| plan.default), default);
    }
}

#[test]
fn providers_need_an_administrator_and_feature_level_2() {
    let create = || CreateProvider { row: provider("a") };
    let mut fixture = Fixture::new();
    assert_eq!(fixture.run(fixture.ann, create().into_command()), Err(Refusal::RoleMissing));
    let refused = run(&mut Fixture::at_first_level(), create());
    assert_eq!(refused, Err(Refusal::LevelTooLow { needed: 2, active: 1 }));
}

#[test]
fn policies_select_the_provider() {
    let fixture = &mut Fixture::new();
    let (work, other) = (fixture.share, fixture.project(fixture.ann, "Other"));
    let [default, special] = ["a", "b"].map(|name| add_provider(fixture, name));
    let excluded = ["hr/", "/a\u{308}", "/ö"];
    let secret = Policy { exclude: true, priority: -1, ..policy("secret", &excluded, &[]) };
    add_policy(fixture, secret).unwrap();
    add_policy(fixture, Policy { is_enabled: false, ..policy("off", &["/x"], &[]) }).unwrap();
    let plan = current(fixture).unwrap();
    assert_eq!(plan.provider_for(other, "/HRM/a.txt", "text/plain"), Some(default));
    assert_eq!(plan.in_use(), [default].into());

    add_policy(fixture, Policy { shares: vec![work], ..policy("work", &[], &[]) }).unwrap();
    let texts = policy("texts", &["/a/b"], &["text/*", "application/pdf"]);
    add_policy(fixture, Policy { provider: Some(special), priority: 1, ..texts }).unwrap();
    let plan = current(fixture).unwrap();
    for (share, path, mime, expected) in [
        (work, "/HR/pay.txt", "text/plain", None),
        (work, "/Ä/pay.txt", "text/plain", None),
        (work, "/O\u{308}/pay.txt", "text/plain", None),
        (work, "/a.txt", "text/plain", Some(default)),
        (work, "/a/b/c.txt", "Text/Plain; charset=utf-8", Some(special)),
        (work, "/a/b/c.rtf", "application/rtf", Some(default)),
        (other, "/A/B/c.pdf", "application/pdf", Some(special)),
        (other, "/a/bc.pdf", "application/pdf", None),
    ] {
        assert_eq!(plan.provider_for(share, path, mime), expected, "{path}");
    }
    assert_eq!(plan.in_use(), [default, special].into());
    assert_eq!(invalid_field(run(fixture, DeleteProvider { id: special })), "id");
}

#[test]
fn invalid_rows_are_rejected() {
    let fixture = &mut Fixture::new();
    for (row, field) in [
        (policy(" ", &[], &[]), "name"),
        (policy("a", &["/hr/*"], &[]), "path_prefixes"),
        (policy("a", &["/a"; 101], &[]), "path_prefixes"),
        (policy("a", &[], &["pdf"]), "mime_types"),
        (policy("a", &[], &["*/*"]), "mime_types"),
        (Policy { shares: vec![ShareId::from(1)], ..policy("a", &[], &[]) }, "share_ids"),
        (Policy { provider: Some(ProviderId::from(1)), ..policy("a", &[], &[]) }, "provider_id"),
    ] {
        assert_eq!(invalid_field(add_policy(fixture, row)), field);
    }
    let row = Box::new(Provider { dimension: 0, ..*provider("a") });
    assert_eq!(invalid_field(run(fixture, CreateProvider { row })), "dimension");
    add_provider(fixture, "a");
    let twice = run(fixture, CreateProvider { row: provider("A") });
    assert_eq!(twice, Err(Refusal::NameConflict { item: None }));
    for number in 1..super::PROVIDERS_MAX {
        add_provider(fixture, &number.to_string());
    }
    assert_eq!(invalid_field(run(fixture, CreateProvider { row: provider("b") })), "name");
}
