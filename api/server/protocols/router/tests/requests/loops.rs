//! Background loops in the node's status.

use api::socket::{LoopLine, Status, router};
use api_ops::loops::LoopMonitor;
use api_ops::{Background, BackgroundSettings};
use axum::body::Body;
use http::Request;
use node_base::Duration;

use crate::fixture::{Fixture, run, send_to};

async fn status(fixture: &Fixture) -> Status {
    let request = Request::get("/status").body(Body::empty()).unwrap();
    let reply = send_to(router(fixture.state.clone()), request).await.expect(200);
    serde_json::from_value(reply.json()).unwrap()
}

async fn line(fixture: &Fixture, name: &str) -> LoopLine {
    status(fixture).await.loops.into_iter().find(|line| line.name == name).expect(name)
}

#[test]
fn the_loops_of_a_node_report_their_rounds() {
    run(|fixture| async move {
        let background = Background::start(&fixture.state.ops, BackgroundSettings::default());
        fixture.world.sleep(Duration::from_secs(5)).await;
        for name in "budgets checksums jobs lost-chunks maintenance notices rate-limits".split(' ')
        {
            let line = line(&fixture, name).await;
            assert!(line.last_success_at.is_some() && !line.is_failing, "{line:?}");
        }
        background.stop();
    });
}

#[test]
fn the_last_error_is_kept_after_a_loop_recovers() {
    run(|fixture| async move {
        let monitor = LoopMonitor::new(&fixture.state.ops, "probe");
        assert_eq!(monitor.report(Err::<u8, _>("no quorum")), None);
        let failed = line(&fixture, "probe").await;
        assert!(failed.is_failing && failed.last_success_at.is_none(), "{failed:?}");
        fixture.world.sleep(Duration::from_secs(2)).await;
        assert_eq!(monitor.report(Ok::<_, &str>(7)), Some(7));
        let recovered = line(&fixture, "probe").await;
        assert!(!recovered.is_failing && recovered.last_success_at > recovered.last_error_at);
        assert_eq!(recovered.last_error.as_deref(), Some("no quorum"));
    });
}

#[test]
fn a_loop_is_a_problem_from_a_minute_of_failures_until_it_succeeds() {
    run(|fixture| async move {
        let monitor = LoopMonitor::new(&fixture.state.ops, "probe");
        for (pause, result, is_problem) in
            [(0, Err("a"), false), (61, Err("b"), true), (0, Ok(()), false)]
        {
            fixture.world.sleep(Duration::from_secs(pause)).await;
            monitor.report(result);
            let problems = status(&fixture).await.reported_problems;
            assert_eq!(problems.iter().any(|it| it.kind == "loop_failing"), is_problem);
        }
    });
}
