//! Every rule on every surface that reads or writes content. The table is `surfaces.txt`.
//!
//! Each request is sent under one restriction after the other, and finally without any. Because it
//! succeeds then, each earlier refusal was caused by its restriction.

mod history;
mod infected;
mod keys;
mod narrowed;
mod outsiders;
mod probes;
mod recovery;
mod routes;
mod scenarios;
mod scene;
mod table;

use std::collections::BTreeSet;
use std::io::{Cursor, Read};

use serde_json::{Value, json};
use tests::wait;

use scene::{Reply, Scene, Stage};
use table::{Row, Rule};

/// Words in the names and in the content of the hidden items.
const SECRETS: [&str; 2] = ["payroll", "zebra"];

struct Run<'a> {
    stage: &'a Stage,
    cases: Vec<(&'a Row, Scene<'a>)>,
    failures: Vec<String>,
}

/// Returns the user agent by which a request's audit events are found.
fn agent(row: &Row, rule: Rule) -> String {
    format!("{rule:?}/{}", row.line)
}

fn is_success(row: &Row, reply: &Reply) -> bool {
    reply.status < 300 && row.all("shows").all(|text| reply.text().contains(text))
}

impl<'a> Run<'a> {
    /// Requests that only read use one share together. Every other one gets its own.
    fn prepare(stage: &'a Stage) -> Self {
        let (mut common, mut cases) = (stage.scene(0), Vec::new());
        for row in &stage.table.cases {
            let mut own = stage.scene(row.line);
            let scene = if row.writes() { &mut own } else { &mut common };
            scene.prepare(row);
            cases.push((row, scene.clone()));
        }
        wait("the files are indexed", || {
            let health = stage.admin("GET", "search/health", Value::Null);
            health["keyword_pending"] == 0 && health["vector_pending"] == 0
        });
        Self { stage, cases, failures: Vec::new() }
    }

    /// Sends the requests to which a rule applies, and checks that it stops them.
    fn expect_refusals(&mut self, rule: Rule) {
        for (row, scene) in self.cases.iter_mut().filter(|(row, _)| row.is_subject_to(rule)) {
            let reply = match rule {
                Rule::Scopes => scene.send_without_scope(row, &agent(row, rule)),
                _ => scene.send(row, &agent(row, rule)),
            };
            let text = reply.text().to_lowercase();
            let leaks = |secret: &str| text.contains(secret) && !row.sends(secret);
            let is_right = match rule {
                Rule::Scopes if row.writes() => true,
                Rule::Hidden | Rule::Scopes => !SECRETS.into_iter().any(leaks),
                Rule::Quotas => reply.status == 507 || text.contains("quota"),
                Rule::Holds => text.contains("legal hold"),
                _ => reply.status == 507 || text.contains("budget") || row.has("degrades"),
            };
            if is_success(row, &reply) || !is_right || matches!(reply.status, 500 | 502..=504) {
                self.failures.push(format!("{row} breaks {rule:?}: {reply}"));
            }
        }
    }

    fn expect_successes(&mut self, is_selected: impl Fn(&Row) -> bool) {
        for (row, scene) in self.cases.iter_mut().filter(|(row, _)| is_selected(row)) {
            let reply = scene.send(row, &agent(row, Rule::Audit));
            if !is_success(row, &reply) {
                self.failures.push(format!("{row} fails without a restriction: {reply}"));
            }
        }
    }

    /// Runs every request under a legal hold, in shares that would otherwise prune versions.
    fn check_holds(&mut self) {
        let stage = self.stage;
        let hold = stage.create("enterprise/legal-holds", json!({"name": "Everything"}));
        let path = format!("enterprise/legal-holds/{hold}");
        stage.admin("POST", &format!("{path}/items"), json!({"scope_type": "tenant"}));
        let before = held_versions(stage, &hold);
        assert!(before.len() > 100, "{before:?}");
        self.expect_refusals(Rule::Holds);
        self.expect_successes(|row| !row.is_subject_to(Rule::Holds));
        let after = held_versions(stage, &hold);
        let lost = before.difference(&after);
        self.failures.extend(lost.map(|version| format!("a held version is gone: {version:?}")));
        stage.admin("POST", &format!("{path}/release"), Value::Null);
        self.expect_successes(|row| row.is_subject_to(Rule::Holds));
    }

    /// A request that succeeded has its event, with the item and its share. A refused one has none.
    fn check_audit(&mut self) {
        let log = self.stage.download("enterprise/audit/events?format=ndjson").text();
        let events: Vec<Value> =
            log.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
        for (row, _) in self.cases.iter().filter(|(row, _)| row.is_subject_to(Rule::Audit)) {
            let expected = row.one("audit");
            let mut words = expected.split(' ');
            let action = words.next().expect("an action");
            let find = |rule| {
                let agent = agent(row, rule);
                events.iter().find(|it| it["user_agent"] == agent && it["action"] == action)
            };
            let payload = find(Rule::Audit).map_or(&Value::Null, |event| &event["payload"]);
            let has = |word: &str| match word.split_once('=') {
                Some((key, value)) => payload[key] == value,
                None => payload[word].is_string(),
            };
            let is_named = has("path") || has("target_path") || action.starts_with("share.");
            if !(is_named && has("share_id") && words.all(has)) {
                self.failures.push(format!("{row} does not record {expected}: {payload}"));
            }
            for rule in [Rule::Hidden, Rule::Scopes, Rule::Quotas, Rule::Units, Rule::Holds] {
                self.failures.extend(find(rule).map(|_| format!("{row} acts despite {rule:?}")));
            }
        }
    }
}

/// Returns the share and the id of every version in an export of the hold.
fn held_versions(stage: &Stage, hold: &str) -> BTreeSet<(String, String)> {
    let export = stage.create("enterprise/ediscovery/exports", json!({"hold_id": hold}));
    let reply = stage.download(&format!("enterprise/ediscovery/exports/{export}/content"));
    let mut archive = zip::ZipArchive::new(Cursor::new(reply.body)).expect("an archive");
    let mut manifest = String::new();
    archive
        .by_name("manifest.csv")
        .expect("a manifest")
        .read_to_string(&mut manifest)
        .expect("text");
    let rows = manifest.lines().map(|line| line.split(',').collect::<Vec<_>>());
    rows.map(|cells| (cells[6].to_owned(), cells[5].to_owned())).collect()
}

#[test]
fn every_rule_holds_on_every_surface() {
    let stage = Stage::start();
    let mut run = Run::prepare(&stage);
    run.failures = routes::check(&stage);

    let denied = format!("admin/groups/{}/members", stage.constant("denied"));
    stage.admin("POST", &denied, json!({"user_id": stage.constant("bob")}));
    run.expect_refusals(Rule::Hidden);
    stage.admin("DELETE", &format!("{denied}/{}", stage.constant("bob")), Value::Null);

    run.expect_refusals(Rule::Scopes);

    let tenant = stage.constant("tenant");
    let budget = |kind| json!({"kind": kind, "period": "month", "limit": 0});
    for (rule, path, limit) in [
        (Rule::Quotas, format!("quotas/tenants/{tenant}"), json!({"limit_bytes": 1})),
        (Rule::Egress, format!("budgets/tenant/{tenant}"), budget("egress_bytes")),
        (Rule::Units, format!("budgets/tenant/{tenant}"), budget("api_units")),
    ] {
        stage.admin("PUT", &path, limit);
        run.expect_refusals(rule);
        stage.admin("DELETE", &path, Value::Null);
    }

    run.check_holds();
    run.check_audit();
    assert!(run.failures.is_empty(), "{}", run.failures.join("\n"));
}
