//! Jobs through the API, and the runner with a worker of its own.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use api_ops::jobs::{HeldJob, JobRunner, Worker};
use api_ops::meta::command::{JobLease, JobReport, LeaseStatus};
use api_ops::meta::table::job::Progress;
use api_ops::meta::{Reader, TableError};
use api_ops::{BackgroundSettings, OpError};
use axum::body::Body;
use futures_util::future::BoxFuture;
use node_base::Duration;
use serde_json::{Value, json};

use super::files::{Desk, text};
use crate::fixture::{Fixture, Reply, run};

/// Starts a runner whose steps are so small that a folder of a few items needs a job.
fn runner(fixture: &Fixture, workers: Vec<Arc<dyn Worker>>) -> JobRunner {
    let settings = BackgroundSettings { rows_per_command: 4, ..BackgroundSettings::default() };
    JobRunner::start(&fixture.state.ops, &settings, workers)
}

/// Creates a folder with five files in it.
async fn folder(desk: &Desk) -> String {
    let body = json!({"share_id": desk.share, "name": "top"});
    let top = text(&desk.post("/folders", body).await.expect(201).json()["id"]);
    for name in ["a", "b", "c", "d", "e"] {
        let file = text(&desk.file(name, name.as_bytes()).await["id"]);
        desk.post(&format!("/files/{file}/move"), json!({"target_folder_id": top}))
            .await
            .expect(200);
    }
    top
}

async fn post_with(desk: &Desk, path: &str, header: (&str, &str), body: &Value) -> Reply {
    let request = desk
        .fixture
        .request("POST", path)
        .header("authorization", format!("Bearer {}", desk.token))
        .header(header.0, header.1)
        .body(Body::from(body.to_string()));
    desk.fixture.send(request.expect("a request")).await
}

async fn finished(fixture: &Fixture, token: &str, job: &str) -> Value {
    loop {
        let job = fixture.get(token, &format!("/jobs/{job}")).await.expect(200).json();
        if !job["finished_at"].is_null() {
            return job;
        }
        fixture.world.sleep(Duration::from_millis(100)).await;
    }
}

const ASYNC: (&str, &str) = ("prefer", "respond-async");

#[test]
fn a_waiting_request_gets_the_usual_response_once_per_idempotency_key() {
    run(|fixture| async move {
        let _runner = runner(&fixture, Vec::new());
        let desk = Desk::new(fixture).await;
        let (top, other) = (folder(&desk).await, desk.share("other").await);
        for (action, status, name) in [("copy", 201, "copied"), ("move", 200, "moved")] {
            let path = format!("/folders/{top}/{action}");
            let body = json!({"target_share_id": other, "name": name});
            let key = ("idempotency-key", action);
            let first = post_with(&desk, &path, key, &body).await.expect(status).json();
            assert_eq!((&first["name"], &first["share_id"]), (&json!(name), &json!(other)));
            assert_eq!(post_with(&desk, &path, key, &body).await.expect(status).json(), first);
            let children = desk.get(&format!("/folders/{}/children", text(&first["id"]))).await;
            assert_eq!(children.expect(200).json()["total"], 5);
        }
        assert_eq!(desk.get("/jobs?status=succeeded").await.expect(200).json()["total"], 2);
        assert_eq!(desk.listed().await, 0);
    });
}

#[test]
fn an_asynchronous_request_returns_a_job_that_locks_the_folder_until_it_ends() {
    run(|fixture| async move {
        // Leaves the small step size, and nothing to run the jobs.
        drop(runner(&fixture, Vec::new()));
        let desk = Desk::new(fixture).await;
        let (top, other) = (folder(&desk).await, desk.share("other").await);
        let (path, body) = (format!("/folders/{top}/move"), json!({"target_share_id": other}));
        let accepted = post_with(&desk, &path, ASYNC, &body).await.expect(202);
        let job = format!("/jobs/{}", text(&accepted.json()["id"]));
        assert_eq!(accepted.headers["location"], format!("/api/v1{job}").as_str());
        let inside = json!({"share_id": desk.share, "parent_id": top, "name": "new"});
        let refused = desk.post("/folders", inside.clone()).await.expect(409);
        assert_eq!(refused.code(), "ALREADY_RUNNING");
        let bob = desk.fixture.token(desk.fixture.bob).await;
        desk.fixture.get(&bob, &job).await.expect(404);
        desk.fixture.get(&bob, "/jobs?scope=tenant").await.expect(403);
        let cancelled = desk.post(&format!("{job}/cancel"), json!({})).await.expect(200);
        assert_eq!(cancelled.json()["status"], "cancelled");
        desk.post("/folders", inside).await.expect(201);

        let _runner = runner(&desk.fixture, Vec::new());
        let id = text(&post_with(&desk, &path, ASYNC, &body).await.expect(202).json()["id"]);
        let job = finished(&desk.fixture, &desk.token, &id).await;
        assert_eq!(job["progress"], json!({"done": 7, "total": 7}));
        assert_eq!(job["result"], json!({"resource_type": "folder", "resource_id": top}));
    });
}

async fn set_quota(desk: &Desk, share: &str, bytes: u64) {
    let (root, path) = (desk.fixture.token(desk.fixture.root).await, format!("/shares/{share}"));
    let limit = Some(json!({"quota_bytes": bytes}));
    desk.fixture.call("PATCH", &root, &path, limit).await.expect(200);
}

#[test]
fn a_failed_job_gives_the_waiting_request_its_refusal() {
    run(|fixture| async move {
        drop(runner(&fixture, Vec::new()));
        let desk = Desk::new(fixture).await;
        let (top, other) = (folder(&desk).await, desk.share("other").await);
        let (path, body) = (format!("/folders/{top}/copy"), json!({"target_share_id": other}));
        let key = ("idempotency-key", "same");
        let shrink = async {
            while desk.get("/jobs").await.expect(200).json()["total"] == 0 {
                desk.fixture.world.sleep(Duration::from_millis(10)).await;
            }
            set_quota(&desk, &other, 4).await;
            runner(&desk.fixture, Vec::new())
        };
        let waiting = Box::pin(post_with(&desk, &path, key, &body));
        let (reply, _runner) = futures_util::future::join(waiting, Box::pin(shrink)).await;
        reply.expect(507);
        set_quota(&desk, &other, 5).await;
        post_with(&desk, &path, key, &body).await.expect(201);
        let failed = desk.get("/jobs?status=failed").await.expect(200).json();
        assert_eq!(failed["jobs"][0]["error"]["code"], "QUOTA_EXCEEDED");
    });
}

#[test]
fn a_transfer_that_cannot_fit_starts_no_job_and_states_its_size() {
    run(|fixture| async move {
        let _runner = runner(&fixture, Vec::new());
        let desk = Desk::new(fixture).await;
        let top = folder(&desk).await;
        // Neither a move nor a copy takes this deleted file along.
        let file = format!("/files/{}", text(&desk.file("old", b"old").await["id"]));
        desk.post(&format!("{file}/move"), json!({"target_folder_id": top})).await.expect(200);
        desk.fixture.call("DELETE", &desk.token, &file, None).await;
        for (action, needed, status, jobs) in [("copy", 5, 201, 0), ("move", 5, 200, 1)] {
            let other = desk.share(action).await;
            let (path, body) =
                (format!("/folders/{top}/{action}"), json!({"target_share_id": other}));
            let key = ("idempotency-key", action);
            set_quota(&desk, &other, 4).await;
            for header in [ASYNC, key] {
                let error = post_with(&desk, &path, header, &body).await.expect(507).json();
                let expected =
                    format!("{needed} B is needed, and 4 B of 4 B is free. Ask an admin");
                assert!(error.to_string().contains(&expected), "{error}");
            }
            assert_eq!(desk.get("/jobs").await.expect(200).json()["total"], jobs);
            // It fits exactly, and the replay succeeds although the share is full by then.
            set_quota(&desk, &other, needed).await;
            let first = post_with(&desk, &path, key, &body).await.expect(status).json();
            assert_eq!(post_with(&desk, &path, key, &body).await.expect(status).json(), first);
        }
    });
}

#[test]
fn a_refused_copy_suggests_the_trash_only_if_that_makes_room() {
    run(|fixture| async move {
        let desk = Desk::new(fixture).await;
        let top = folder(&desk).await;
        let file = format!("/files/{}", text(&desk.file("old", b"old").await["id"]));
        desk.fixture.call("DELETE", &desk.token, &file, None).await;
        let body = json!({"target_share_id": desk.share, "name": "copy"});
        for (quota, helps) in [(9, false), (10, true)] {
            set_quota(&desk, &desk.share, quota).await;
            let reply = desk.post(&format!("/folders/{top}/copy"), body.clone()).await;
            let error = reply.expect(507).json().to_string();
            assert_eq!(error.contains("empty the trash"), helps, "{error}");
        }
    });
}

/// Counts to three. Its first step outlasts a lease, and its second fails.
#[derive(Default)]
struct Counter {
    steps: AtomicU32,
}

impl Worker for Counter {
    fn kind(&self) -> &'static str {
        "counter"
    }

    fn is_wanted(&self, _: &dyn Reader) -> Result<bool, TableError> {
        Ok(self.steps.load(Ordering::Relaxed) == 0)
    }

    fn step<'a>(&'a self, job: &'a HeldJob) -> BoxFuture<'a, Result<LeaseStatus, OpError>> {
        Box::pin(async move {
            match self.steps.fetch_add(1, Ordering::Relaxed) {
                0 => job.ops.world.sleep(JobLease::DURATION * 2).await,
                1 => return Err(OpError::DrivesFull),
                _ => {}
            }
            let row = job.read().await?;
            assert!(row.claimable_at > job.ops.world.wall(), "the lease was not renewed");
            let done = row.checkpoint.first().map_or(1, |done| done + 1);
            let progress = Progress { done: done.into(), total: Some(3) };
            let checkpoint = JobReport::Checkpoint { checkpoint: vec![done], progress };
            job.report(if done < 3 { checkpoint } else { JobReport::Succeeded }).await
        })
    }
}

#[test]
fn a_system_job_starts_by_itself_resumes_after_a_failure_and_leaves_the_cluster_idle() {
    run(|fixture| async move {
        let counter = Arc::new(Counter::default());
        let _runner = runner(&fixture, vec![Arc::clone(&counter) as Arc<dyn Worker>]);
        let root = fixture.token(fixture.root).await;
        fixture.world.sleep(Duration::from_secs(1)).await;
        let running = fixture.get(&root, "/jobs?scope=cluster&status=running").await.expect(200);
        let job = finished(&fixture, &root, &text(&running.json()["jobs"][0]["id"])).await;
        assert_eq!((&job["kind"], &job["status"]), (&json!("counter"), &json!("succeeded")));
        assert_eq!(counter.steps.load(Ordering::Relaxed), 4);
        let applied = fixture.state.ops.raft().applied();
        fixture.world.sleep(Duration::from_secs(120)).await;
        assert_eq!(fixture.state.ops.raft().applied(), applied);
    });
}
