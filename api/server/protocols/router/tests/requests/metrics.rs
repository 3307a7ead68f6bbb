//! What the metrics listener reports, and the reference page generated from it.

use std::collections::{BTreeMap, BTreeSet};

use api_http::metrics::ProcessStats;
use axum::body::Body;
use expect_test::expect_file;
use serde_json::{Value, json};

use crate::fixture::{Fixture, Reply, run, send_to};

pub(super) async fn scrape(fixture: &Fixture) -> String {
    let request = http::Request::get("/metrics").body(Body::empty()).expect("a request");
    send_to(api::metrics::router(fixture.state.clone()), request).await.expect(200).text()
}

async fn admin(fixture: &Fixture, path: &str, body: Value) -> Reply {
    let request = http::Request::post(path).body(Body::from(body.to_string()));
    send_to(api::socket::router(fixture.state.clone()), request.expect("a request")).await
}

#[test]
fn private_socket_calls_are_counted_apart() {
    run(|fixture| async move {
        admin(&fixture, "/token", json!({"user": "ann@example.com"})).await.expect(200);
        let text = scrape(&fixture).await;
        let counted: Vec<&str> = text.lines().filter(|line| line.contains("\"/token\"")).collect();
        let expected =
            r#"scaidrive_admin_requests_total{method="POST",path="/token",status="200"} 1"#;
        assert_eq!(counted, [expected]);
    });
}

const HEADER: &str = "\
# Metrics

<!-- Generated from a scrape by `UPDATE_EXPECT=1 cargo xtask test api metrics`. -->

Each node serves these metrics in the OpenMetrics format at `/metrics` on its `metrics_listen`
address. Counters restart at zero with the node. Every node reports the same cluster-wide values, so
aggregate those with `max`, not `sum`. [Monitoring](../admin/monitoring.md) covers the alerts and
the dashboard.

| Metric | Type | Labels | Description |
|---|---|---|---|
";

/// One table row for each metric of a scrape, sorted by name.
fn rows(text: &str) -> String {
    let mut metrics: BTreeMap<&str, (&str, &str, BTreeSet<&str>)> = BTreeMap::new();
    let mut current = "";
    for line in text.lines() {
        if let Some((name, help)) = line.strip_prefix("# HELP ").and_then(|l| l.split_once(' ')) {
            current = name;
            assert!(metrics.insert(name, (help, "", BTreeSet::new())).is_none(), "{name} twice");
        }
        let (_, kind, labels) = metrics.get_mut(current).expect("HELP comes first");
        if line.starts_with("# TYPE ") {
            *kind = line.rsplit(' ').next().expect("a type");
        } else if let Some((_, pairs)) = line.split_once('{').filter(|_| !line.starts_with('#')) {
            let names = pairs.split("\",").filter_map(|pair| pair.split('=').next());
            labels.extend(names.filter(|name| *name != "le"));
        }
    }
    let row = |(name, (help, kind, labels)): (&str, (&str, &str, BTreeSet<&str>))| {
        let suffix = if kind == "counter" { "_total" } else { "" };
        let labels: Vec<String> = labels.iter().map(|label| format!("`{label}`")).collect();
        format!("| `{name}{suffix}` | {kind} | {} | {help} |\n", labels.join(", "))
    };
    metrics.into_iter().map(row).collect()
}

#[test]
fn the_reference_page_is_current() {
    run(|fixture| async move {
        // A metric with labels appears only once something was counted in it.
        let metrics = &fixture.state.metrics;
        metrics.rate_limited("user");
        metrics.conflict("edit_edit");
        metrics
            .set_process_source(|| Some(ProcessStats { max_fds: Some(1), ..Default::default() }));
        fixture.get(&fixture.token(fixture.ann).await, "/users/me").await.expect(200);
        admin(&fixture, "/quotas/show", json!({})).await.expect(200);
        // The simulated network rejects no connections.
        let kind = "# TYPE scaidrive_cluster_refused counter\n";
        let sample = format!("{kind}scaidrive_cluster_refused_total{{reason=\"clock\"}} 1\n");
        let page = HEADER.to_owned() + &rows(&scrape(&fixture).await.replace(kind, &sample));
        expect_file![concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../../../deploy/manual/reference/metrics.md"
        )]
        .assert_eq(&page);
    });
}
