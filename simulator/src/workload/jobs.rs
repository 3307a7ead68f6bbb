//! A workload that copies and moves a folder between two shares, and competes for job leases.
//!
//! An operation with more than `rows_per_command` rows runs as a background job, under a lease with
//! a fencing token. `check::jobs` verifies that it appears atomically, and that stale leases fail.

use bytes::Bytes;
use http::Method;
use node_assembly::Ops;
use node_base::{Duration, JobId, NodeId};
use raft_meta::command::job::{Claim, Report, Start, Step};
use raft_meta::command::{JobLease, JobReport};
use raft_meta::query;
use serde_json::{Value, json};

use super::json_client::JsonClient;
use super::run_state::Actor;
use crate::client::request::{Request, multipart};
use crate::client::response;
use crate::history::JobEvent;

/// The files of the folder that is copied and moved, and its items including folders.
const FILES: [&str; 4] = ["top/a", "top/b", "top/inner/c", "top/inner/deep/d"];
const ITEMS: usize = FILES.len() + 3;
/// The items of its subfolder, with that folder.
const INNER_ITEMS: usize = 4;
/// The kind of a job that no node has a worker for.
const KIND: &str = "simulator";
const POLL: Duration = Duration::from_millis(150);

/// Copies and moves one folder, sometimes in the background and sometimes cancelling it.
pub(crate) async fn transfer(api: JsonClient) {
    let _ = Box::pin(transfer_until_stopped(&api)).await;
}

/// Returns `None` when a request was given up, since its effect is unknown then.
async fn transfer_until_stopped(api: &JsonClient) -> Option<()> {
    let shares = [create_share(api).await?, create_share(api).await?];
    let top = Box::pin(create_folder(api, &shares[0])).await?;
    let (mut source, mut items) = (0, [ITEMS, 0]);
    while api.actor().pause().await {
        let (is_move, target) = (api.actor().happens(0.6), 1 - source);
        if api.actor().happens(0.3) {
            items[target] += Box::pin(copy_selection(api, &top, &shares[target])).await?;
            Box::pin(count_items(api, &shares[target], vec![items[target]])).await?;
            continue;
        }
        let path = format!("/folders/{top}/{}", if is_move { "move" } else { "copy" });
        let body = json!({"target_share_id": shares[target], "name": api.unique("top")});
        let request = Request::json(Method::POST, path, &body);
        let request = request.with_key(api.unique("job").replace(' ', "-"));
        let sent = api.send(&Request { is_async: api.actor().happens(0.6), ..request }).await;
        let mut has_succeeded = sent.status? < 300;
        if sent.status == Some(202) {
            let job = format!("/jobs/{}", sent.text("id")?);
            let allowed = vec![items[target], items[target] + ITEMS];
            has_succeeded = Box::pin(follow(api, &job, &shares[target], allowed)).await?;
        }
        if has_succeeded {
            items[target] += ITEMS;
        }
        if has_succeeded && is_move {
            (items[source], source) = (items[source] - ITEMS, target);
        }
        for (share, items) in shares.iter().zip(items) {
            Box::pin(count_items(api, share, vec![items])).await?;
        }
    }
    Some(())
}

/// Copies the folder's subfolder and then its files in one bulk operation. Returns the number of
/// items that its results promise.
async fn copy_selection(api: &JsonClient, top: &str, share: &str) -> Option<usize> {
    let listed = api.get(&format!("/folders/{top}/children")).await;
    let mut ids: Vec<&str> = listed.each("items", "id").collect();
    ids.sort_by_key(|id| id.starts_with("fil_"));
    let items: Vec<Value> = ids.iter().map(|id| json!({ "id": id })).collect();
    let body = json!({"action": "copy", "items": items, "to": share, "on_conflict": "keep_both"});
    let mut sent = api.change(Method::POST, "/bulk", &body).await;
    sent.status.filter(|status| *status < 300)?;
    while let Some(job) = sent.body["job"]["id"].as_str() {
        let path = format!("/bulk/{job}");
        api.actor().client.cluster.sleep(POLL).await;
        sent = api.get(&path).await;
        sent.status.filter(|status| *status == 200)?;
        if !sent.body["job"]["finished_at"].is_null() {
            break;
        }
    }
    let results = sent.each("results", "id").zip(sent.each("results", "status"));
    let copied = results.filter(|(_, status)| *status == "done");
    Some(copied.map(|(id, _)| if id.starts_with("fil_") { 1 } else { INNER_ITEMS }).sum())
}

/// Watches the target share until the job ends, and returns whether it succeeded.
async fn follow(api: &JsonClient, job: &str, target: &str, allowed: Vec<usize>) -> Option<bool> {
    let mut is_to_cancel = api.actor().happens(0.3);
    loop {
        api.actor().client.cluster.sleep(POLL).await;
        Box::pin(count_items(api, target, allowed.clone())).await?;
        if is_to_cancel && api.actor().happens(0.4) {
            api.change(Method::POST, &format!("{job}/cancel"), &Value::Null).await;
            is_to_cancel = false;
        }
        match api.get(job).await.text("status")?.as_str() {
            "queued" | "running" => {}
            status => return Some(status == "succeeded"),
        }
    }
}

async fn count_items(api: &JsonClient, share: &str, allowed: Vec<usize>) -> Option<()> {
    let actor = api.actor();
    let request = Request::get(format!("/sync/snapshot?share_id={share}"));
    let reply = Box::pin(actor.client.send(&request)).await.reply?;
    let found = response::parse_snapshot(&reply.body).ok()?.0.len();
    actor.shared.note_job(JobEvent::Counted { share: share.to_owned(), found, allowed });
    Some(())
}

pub(super) async fn create_share(api: &JsonClient) -> Option<String> {
    let owner = api.actor().client.person.user.to_string();
    let body = json!({"name": api.unique("jobs"), "share_type": "project", "owner_id": owner});
    api.change(Method::POST, "/shares", &body).await.text("id")
}

async fn create_folder(api: &JsonClient, share: &str) -> Option<String> {
    let items = FILES.map(|path| json!({"client_ref": path, "path": path}));
    let mut fields = vec![("items", "application/json", Bytes::from(json!(items).to_string()))];
    fields.extend(FILES.map(|path| ("content", "application/octet-stream", Bytes::from(path))));
    let batch = multipart(format!("/files/batch?share_id={share}"), &fields);
    let sent = api.send(&batch.with_key(api.unique("job").replace(' ', "-"))).await;
    let created = sent.each("results", "status").filter(|status| *status == "created").count();
    let top = sent.body["results"][0]["file"]["folder_id"].as_str();
    top.filter(|_| created == FILES.len()).map(str::to_owned)
}

/// Takes jobs over, as a leader does when their holder seems dead. It then keeps using old leases,
/// as a paused holder would.
pub(crate) async fn compete(actor: Actor) {
    let cluster = &actor.client.cluster;
    let mut leases: Vec<(NodeId, JobLease, bool)> = Vec::new();
    while actor.pause().await {
        let nodes = cluster.nodes();
        let Some(&node) = actor.pick(&nodes) else { return };
        let wants_real = actor.happens(0.2);
        let claim = cluster.inspect(node, move |ops| Box::pin(take_over(ops, wants_real)));
        if let Some((lease, is_real)) = Box::pin(claim).await.flatten() {
            actor.shared.note_job(JobEvent::Claimed(lease));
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
            actor.shared.note_job(JobEvent::Committed(lease));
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
