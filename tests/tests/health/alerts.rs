//! Runs the shipped alerting rules on real scrapes, with Prometheus's `promtool test rules`.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

const RULES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/monitoring/alerts.yaml");

#[derive(Default)]
pub(super) struct AlertTests(Vec<Value>);

impl AlertTests {
    pub(super) fn expect_firing(
        &mut self,
        name: &str,
        scrapes: &[String],
        alert: &str,
        kind: &str,
    ) {
        let labels = format!(r#"alertname="ScaiDrive{alert}",kind=~"{kind}|""#);
        let query = format!(r#"group(ALERTS{{alertstate="firing",{labels}}})"#);
        self.add(name, scrapes, &query, &json!([{"labels": "{}", "value": 1}]));
    }

    pub(super) fn expect_none(&mut self, name: &str, scrapes: &[String]) {
        // The free space is that of the machine that runs the test.
        let query = r#"ALERTS{alertstate="firing",alertname!="ScaiDriveDriveNearlyFull"}"#;
        self.add(&format!("after {name}"), scrapes, query, &json!([]));
    }

    /// Repeats each node's scrape for a little over an hour, and then evaluates `query`.
    fn add(&mut self, name: &str, scrapes: &[String], query: &str, expected: &Value) {
        let (rules, mut series) = (fs::read_to_string(RULES).expect("the rules"), Vec::new());
        for (node, scrape) in scrapes.iter().enumerate() {
            for line in scrape.lines().filter(|line| !line.starts_with('#')).chain(["up 1"]) {
                let (sample, value) = line.rsplit_once(' ').expect("a sample");
                let (metric, labels) = sample.split_once('{').unwrap_or((sample, "}"));
                if rules.contains(metric) {
                    let sample = format!(r#"{metric}{{job="scaidrive",instance="{node}",{labels}"#);
                    series.push(json!({"series": sample, "values": format!("{value}+0x7")}));
                }
            }
        }
        self.0.push(json!({
            "name": name, "interval": "10m", "input_series": series,
            "promql_expr_test": [{"expr": query, "eval_time": "70m", "exp_samples": expected}],
        }));
    }

    pub(super) fn run(self, home: &Path) {
        let file = home.join("alert-tests.yaml");
        let tests = json!({"rule_files": [RULES], "evaluation_interval": "10m", "tests": self.0});
        fs::write(&file, format!("{tests:#}")).expect("writable");
        let output = Command::new("promtool").args(["test", "rules"]).arg(file).output();
        let output = output.expect("`promtool` is on the PATH; tests/run unpacks it");
        let text = [output.stdout, output.stderr].concat();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&text));
    }
}
