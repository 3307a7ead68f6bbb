//! Turns virus scanning on with a fake scanner, which goes down and hangs. A user writes, copies
//! and downloads marked files, and an administrator releases or deletes them.
//!
//! The policy stays `allow`, because the other workloads share the tenant.

use bytes::Bytes;
use http::Method;
use node_assembly::{FakeScanner, Ops};
use node_base::Duration;
use serde_json::{Value, json};

use super::jobs::create_share;
use super::json_client::JsonClient;
use super::run_state::Actor;
use crate::client::request::{Request, multipart};
use crate::history::ScanEvent;

const TIMEOUT: Duration = Duration::from_secs(5);
const RESCAN_AFTER: Duration = Duration::from_secs(24 * 3_600);
/// How often a round asks for a verdict before it gives up.
const POLLS_MAX: usize = 6;
/// Some files of the other workloads are larger, and so are not scanned.
const SCANNED_BYTES_MAX: u64 = 4_096;

/// Keeps scanning on for most of the run, and leaves the scanner working.
pub(crate) async fn operate(actor: Actor) {
    let (cluster, mut is_on) = (&actor.client.cluster, false);
    cluster.scanner().set_bytes_max(SCANNED_BYTES_MAX);
    while actor.pause().await {
        let Some(&node) = actor.pick(&cluster.nodes()) else { return };
        match if is_on { actor.range(1, 16) } else { 0 } {
            0 => {
                let enable = |ops: Ops| async move {
                    let address = "fake".to_owned();
                    Box::pin(ops.antivirus().enable(address, TIMEOUT, RESCAN_AFTER)).await.is_ok()
                };
                is_on = Box::pin(cluster.inspect(node, enable)).await == Some(true);
                cluster.note(format_args!("scanning on: {is_on}"));
            }
            1 => {
                let disable =
                    |ops: Ops| async move { Box::pin(ops.antivirus().disable()).await.is_ok() };
                Box::pin(cluster.inspect(node, disable)).await;
                is_on = false;
                cluster.note(format_args!("scanning off"));
            }
            fault @ (2 | 3) => {
                let set = if fault == 2 { FakeScanner::set_down } else { FakeScanner::set_hung };
                cluster.note(format_args!("scanner fails"));
                set(cluster.scanner(), true);
                cluster.sleep(Duration::from_secs(actor.range(1, 8))).await;
                set(cluster.scanner(), false);
                cluster.note(format_args!("scanner works"));
            }
            _ => {}
        }
    }
}

pub(crate) async fn run(owner: JsonClient, admin: JsonClient) {
    // A round ends early when a request is given up.
    while owner.actor().pause().await {
        Box::pin(run_round(&owner, &admin)).await;
    }
}

async fn run_round(owner: &JsonClient, admin: &JsonClient) -> Option<()> {
    let share = create_share(owner).await?;
    let marked = [owner.unique("marked").as_bytes(), FakeScanner::MARKER].concat();
    let file = write(owner, &share, None, marked).await?;
    // The copy is never read, because a read would queue it.
    let copy = json!({"target_share_id": share, "name": "copy"});
    owner.change(Method::POST, &format!("/files/{file}/copy"), &copy).await;
    Box::pin(wait_until_infected(owner, &file)).await?;
    download(owner, format!("/files/{file}/content"), true).await;
    write(owner, &share, Some(&file), owner.unique("clean").into_bytes()).await?;
    let old = format!("/files/{file}/content?version=1");
    download(owner, old.clone(), true).await;
    download(owner, format!("/files/{file}/content"), false).await;
    let listed = format!("/admin/antivirus/files/{file}/versions/1");
    if owner.actor().happens(0.5) {
        return admin.change(Method::DELETE, &listed, &Value::Null).await.status.map(drop);
    }
    for (method, is_withheld) in [(Method::PUT, false), (Method::DELETE, true)] {
        let done = admin.change(method, &format!("{listed}/release"), &Value::Null).await;
        done.is_done().then_some(())?;
        download(owner, old.clone(), is_withheld).await;
    }
    Some(())
}

async fn write(
    owner: &JsonClient,
    share: &str,
    replaces: Option<&str>,
    content: Vec<u8>,
) -> Option<String> {
    let items = json!([{"client_ref": "a", "path": "a", "replace_file_id": replaces}]);
    let fields = [
        ("items", "application/json", Bytes::from(items.to_string())),
        ("content", "application/octet-stream", Bytes::from(content)),
    ];
    let batch = multipart(format!("/files/batch?share_id={share}"), &fields);
    let sent = owner.send(&batch.with_key(owner.unique("scan").replace(' ', "-"))).await;
    super::holds::written(&sent, "id").pop()
}

async fn wait_until_infected(owner: &JsonClient, file: &str) -> Option<()> {
    for _ in 0..POLLS_MAX {
        owner.actor().pause().await.then_some(())?;
        let states = owner.get(&format!("/files/{file}/scan-states")).await;
        if states.each("states", "status").any(|status| status == "infected") {
            return Some(());
        }
    }
    None
}

async fn download(owner: &JsonClient, path: String, is_withheld: bool) {
    let (actor, request) = (owner.actor(), Request::get(path.clone()));
    if let Some(reply) = Box::pin(actor.client.send(&request)).await.reply {
        let event = ScanEvent { path, is_withheld, status: reply.status };
        actor.shared.observations().scans.push(event);
    }
}
