//! Copies and moves a folder between two shares, and competes for the leases of jobs.
//!
//! Whether an operation becomes a job depends on the run's `rows_per_command`.

use bytes::Bytes;
use http::Method;
use node_assembly::Ops;
use node_base::{Duration, JobId, NodeId};
use raft_meta::command::job::{Claim, Report, Start, Step};
use raft_meta::command::{JobLease, JobReport};
use raft_meta::query;
use serde_json::{Value, json};

use super::desk::Desk;
use super::ground::Actor;
use crate::client::answer;
use crate::client::request::{Request, parts};
use crate::history::JobEvent;

/// The files of the folder that is copied and moved, and its items including folders.
const FILES: [&str; 4] = ["top/a", "top/b", "top/inner/c", "top/inner/deep/d"];
const ITEMS: usize = FILES.len() + 3;
/// The kind of a job that no node has a worker for.
const KIND: &str = "simulator";
const POLL: Duration = Duration::from_millis(150);

/// Copies and moves one folder, sometimes in the background and sometimes cancelling it.
pub(crate) async fn transfer(desk: Desk) {
    let _ = Box::pin(transfer_until_stopped(&desk)).await;
}

/// Returns `None` when a request was given up, since its effect is unknown then.
async fn transfer_until_stopped(desk: &Desk) -> Option<()> {
    let shares = [create_share(desk).await?, create_share(desk).await?];
    let top = Box::pin(create_folder(desk, &shares[0])).await?;
    let (mut home, mut items) = (0, [ITEMS, 0]);
    while desk.actor().rest().await {
        let (is_move, away) = (desk.actor().happens(0.6), 1 - home);
        let path = format!("/folders/{top}/{}", if is_move { "move" } else { "copy" });
        let body = json!({"target_share_id": shares[away], "name": desk.word("top")});
        let request = Request::json(Method::POST, path, &body);
        let request = request.with_key(desk.word("job").replace(' ', "-"));
        let sent = desk.send(&Request { is_async: desk.actor().happens(0.6), ..request }).await;
        let mut has_succeeded = sent.status? < 300;
        if sent.status == Some(202) {
            let job = format!("/jobs/{}", sent.text("id")?);
            let allowed = vec![items[away], items[away] + ITEMS];
            has_succeeded = Box::pin(follow(desk, &job, &shares[away], allowed)).await?;
        }
        if has_succeeded {
            items[away] += ITEMS;
        }
        if has_succeeded && is_move {
            (items[home], home) = (items[home] - ITEMS, away);
        }
        for (share, items) in shares.iter().zip(items) {
            Box::pin(count_items(desk, share, vec![items])).await?;
        }
    }
    Some(())
}

/// Watches the target share until the job ends, and returns whether it succeeded.
async fn follow(desk: &Desk, job: &str, target: &str, allowed: Vec<usize>) -> Option<bool> {
    let mut is_to_cancel = desk.actor().happens(0.3);
    loop {
        desk.actor().client.cluster.sleep(POLL).await;
        Box::pin(count_items(desk, target, allowed.clone())).await?;
        if is_to_cancel && desk.actor().happens(0.4) {
            desk.change(Method::POST, &format!("{job}/cancel"), &Value::Null).await;
            is_to_cancel = false;
        }
        match desk.look(job).await.text("status")?.as_str() {
            "queued" | "running" => {}
            status => return Some(status == "succeeded"),
        }
    }
}

async fn count_items(desk: &Desk, share: &str, allowed: Vec<usize>) -> Option<()> {
    let actor = desk.actor();
    let request = Request::get(format!("/sync/snapshot?share_id={share}"));
    let reply = Box::pin(actor.client.send(&request)).await.reply?;
    let found = answer::lines(&reply.body).ok()?.0.len();
    actor.ground.note_job(JobEvent::Counted { share: share.to_owned(), found, allowed });
    Some(())
}

pub(super) async fn create_share(desk: &Desk) -> Option<String> {
    let owner = desk.actor().client.person.user.to_string();
    let body = json!({"name": desk.word("jobs"), "share_type": "project", "owner_id": owner});
    desk.change(Method::POST, "/shares", &body).await.text("id")
}

async fn create_folder(desk: &Desk, share: &str) -> Option<String> {
    let items = FILES.map(|path| json!({"client_ref": path, "path": path}));
    let mut fields = vec![("items", "application/json", Bytes::from(json!(items).to_string()))];
    fields.extend(FILES.map(|path| ("content", "application/octet-stream", Bytes::from(path))));
    let batch = parts(format!("/files/batch?share_id={share}"), &fields);
    let sent = desk.send(&batch.with_key(desk.word("job").replace(' ', "-"))).await;
    let created = sent.each("results", "status").filter(|status| *status == "created").count();
    let top = sent.body["results"][0]["file"]["folder_id"].as_str();
    top.filter(|_| created == FILES.len()).map(str::to_owned)
}

/// Takes jobs over on any node, as a leader does that believes their holder dead, and then goes on
/// using the leases that it has had, as a holder does that was paused.
pub(crate) async fn compete(actor: Actor) {
    let cluster = &actor.client.cluster;
    let mut leases: Vec<(NodeId, JobLease, bool)> = Vec::new();
    while actor.rest().await {
        let nodes = cluster.nodes();
        let Some(&node) = actor.pick(&nodes) else { return };
        let wants_real = actor.happens(0.2);
        let claim = cluster.inspect(node, move |ops| Box::pin(take_over(ops, wants_real)));
        if let Some((lease, is_real)) = Box::pin(claim).await.flatten() {
            actor.ground.note_job(JobEvent::Claimed(lease));
            leases.push((node, lease, is_real));
        }
        let Some(&(node, lease, is_real)) = actor.pick(&leases) else { continue };
        let commit = cluster.inspect(node, move |ops| async move {
            match is_real {
                true => ops.propose_as_node(Step { lease, rows: 3 }).await,
                false => ops.propose_as_node(Report { lease, report: JobReport::Alive }).await,
            }
        });
        if let Some(Ok(_)) = Box::pin(commit).await {
            actor.ground.note_job(JobEvent::Committed(lease));
        }
    }
}

/// Claims a job that a node is running, or the simulator's own. Returns which it was.
async fn take_over(ops: Ops, wants_real: bool) -> Option<(JobLease, bool)> {
    let start = Start { kind: KIND.to_owned(), tenant: None, checkpoint: Vec::new() };
    let own: JobId = ops.propose_as_node(start).await.ok()?;
    let mut active = ops.read_linearizable(query::job::active).await.ok()?;
    active.sort_by_key(|(id, _)| (*id == own) == wants_real);
    let (job, row) = active.into_iter().next()?;
    let claim = Claim { job, stalled_at: Some(row.revision) };
    Some((JobLease { job, fence: ops.propose_as_node(claim).await.ok()? }, job != own))
}
