//! Budgets and rate limits as time passes, and for callers that do not come over HTTP.

use api_ops::OpError;
use api_ops::meta::table::item::ItemId;
use axum::body::Body;
use node_base::{Duration, NodeId};
use serde_json::{Value, json};
use tower::ServiceExt;

use super::files::{Desk, text};
use crate::fixture::{Reply, run, run_in};

const DAY_MS: i64 = 24 * 3_600_000;

async fn administer(desk: &Desk, method: &str, path: &str, body: Option<Value>) -> Reply {
    let root = desk.fixture.token(desk.fixture.root).await;
    desk.fixture.call(method, &root, path, body).await
}

async fn set_egress(desk: &Desk, period: &str, limit: u64) -> String {
    let path = format!("/budgets/user/{}", desk.fixture.ann);
    let budget = json!({"kind": "egress_bytes", "period": period, "limit": limit});
    administer(desk, "PUT", &path, Some(budget)).await.expect(200);
    path
}

#[test]
fn a_budget_resets_with_its_period_and_keeps_its_history() {
    for (period, days) in [("day", 1), ("month", 31)] {
        run_in(move |fixture, sim| async move {
            let desk = Desk::new(fixture).await;
            let file = text(&desk.file("a", b"0123456789").await["id"]);
            let budget = set_egress(&desk, period, 25).await;
            for elapsed in [0, days] {
                sim.set_skew_ms(NodeId(1), elapsed * DAY_MS);
                let ann = desk.fixture.token(desk.fixture.ann).await;
                for status in [200, 200, 507] {
                    desk.fixture.get(&ann, &format!("/files/{file}/content")).await.expect(status);
                }
            }
            let budget = &administer(&desk, "GET", &budget, None).await.json()["budgets"][0];
            assert_eq!((&budget["used"], &budget["remaining"]), (&json!(20), &json!(5)));
            assert_eq!(budget["history"][0]["used"], 20, "{budget}");
        });
    }
}

#[test]
fn an_aborted_download_is_refunded_and_small_ones_commit_nothing() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, ops) = (&desk.fixture, &desk.fixture.state.ops);
        let chunks = [1, 2, 3].map(|byte| vec![byte; 1 << 20]);
        let session = desk.session("large", &chunks.each_ref().map(Vec::as_slice)).await;
        for (index, chunk) in chunks.iter().enumerate() {
            desk.chunk(&session, &index.to_string(), chunk).await.expect(200);
        }
        let large = text(&desk.complete(&session).await.expect(200).json()["id"]);
        let small = text(&desk.file("small", b"0123456789").await["id"]);
        let budget = set_egress(&desk, "month", 4 << 20).await;
        let used = async || {
            let list = desk.get(&budget).await.json();
            list["budgets"][0]["used"].as_u64().expect("a number")
        };
        for _ in 0..20 {
            desk.get(&format!("/files/{small}/content")).await.expect(200);
        }
        assert_eq!(used().await, 0);
        ops.limits().report_budget_use().await.expect("committed");
        assert_eq!(used().await, 200);

        let request = fixture.request("GET", &format!("/files/{large}/content"));
        let request = request.header("authorization", format!("Bearer {}", desk.token));
        let response = fixture.router.clone().oneshot(request.body(Body::empty()).expect("valid"));
        let response = response.await.expect("infallible");
        assert_eq!(used().await, 200 + (3 << 20));
        drop(response);
        ops.limits().report_budget_use().await.expect("committed");
        assert_eq!(used().await, 200 + (1 << 20), "only the first chunk was read");
    });
}

#[test]
fn a_rate_limit_covers_other_protocols_and_ends_after_retry_after() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let (fixture, settings) = (&desk.fixture, "/admin/tenant/rate-limits");
        let file = ItemId::File(text(&desk.file("a", b"a").await["id"]).parse().expect("an id"));
        administer(&desk, "PUT", settings, Some(json!({"user": 0}))).await.expect(422);
        administer(&desk, "PUT", settings, Some(json!({"user": 3}))).await.expect(200);
        fixture.world.sleep(Duration::from_secs(60)).await;
        for is_allowed in [true, true, true, false] {
            let call = super::operations::call(&desk, fixture.ann);
            let stat = fixture.state.ops.files(&call).stat(file).await;
            assert_eq!(matches!(stat, Err(OpError::RateLimited(_))), !is_allowed);
        }
        fixture.world.sleep(Duration::from_secs(20)).await;
        let refused = desk.get("/users/me").await.expect(429).json();
        let wait = refused["error"]["retry_after"].as_u64().expect("a number");
        assert_eq!(wait, 40);
        fixture.world.sleep(Duration::from_secs(wait)).await;
        let allowed = desk.get("/users/me").await.expect(200);
        assert_eq!(allowed.headers["x-ratelimit-remaining"], "1", "the refusal counted");
    });
}
