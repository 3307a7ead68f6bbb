//! Runs scheduled backups to a shared, faulty target. A backup that the cluster reports as complete
//! or verified must restore with the operator's encryption key alone, and pass a full fsck. A
//! purged file, or its share, is also restored into the running cluster, and lost content is
//! repaired.

mod lost_file;
pub(super) mod operator;
pub(super) mod target;

use std::io;
use std::path::{Path, PathBuf};

use api_types::v1::backup_restores::BackupRestore;
use api_types::v1::backups::BackupStatus;
use api_types::v1::jobs::JobStatus;
use futures_util::future::join;
use http::Method;
use node_base::{Duration, NodeId};
use node_world::{Disk, OpenMode};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::accounts::sources::KeyChain;
use super::json_client::JsonClient;
use super::manual_backups::admin_request;
use super::run_state::Actor;
use super::sample::{self, Sample};
use operator::Operator;

const REMOVAL_TRIES: u32 = 60;
const POLL_PAUSE: Duration = Duration::from_millis(500);
/// How long one wait may continue after the clients were asked to stop.
const OVERTIME: Duration = Duration::from_secs(10);

pub(crate) async fn run(actor: Actor) {
    let api = JsonClient::new(actor.clone());
    // Every restore checks the API keys that it finds.
    let (sample, _) = join(Box::pin(Sample::create(&api)), Box::pin(KeyChain::create(&api))).await;
    Box::pin(Operator::new(actor.clone()).work(sample)).await;
    // A run that waits for its next attempt would hold up garbage collection.
    for _ in 0..REMOVAL_TRIES {
        send::<Value>(&actor, "DELETE", "/api/v1/cluster/backups/schedule").await;
        let status = send::<BackupStatus>(&actor, "GET", "/api/v1/cluster/backups").await;
        if status.is_some_and(|status| status.schedule.is_none()) {
            return;
        }
        actor.client.cluster.sleep(Duration::from_secs(1)).await;
    }
}

/// Repeats `attempt` until it returns a value, or until shortly after the run has ended.
pub(super) async fn poll<T, F: Future<Output = Option<T>>>(
    actor: &Actor,
    attempt: impl Fn() -> F,
) -> Option<T> {
    let cluster = &actor.client.cluster;
    let mut deadline = cluster.now() + OVERTIME;
    loop {
        if let Some(value) = Box::pin(attempt()).await {
            return Some(value);
        }
        if !actor.shared.is_stopping() {
            deadline = cluster.now() + OVERTIME;
        }
        (cluster.now() < deadline).then_some(())?;
        cluster.sleep(POLL_PAUSE).await;
    }
}

/// Sends a request to the admin socket of any node.
pub(super) async fn send<T: DeserializeOwned>(
    actor: &Actor,
    method: &str,
    path: &str,
) -> Option<T> {
    let node = *actor.pick(&actor.client.cluster.nodes())?;
    serde_json::from_slice(&admin_request(actor, node, method, path, Value::Null).await?).ok()
}

/// Runs `work` on a node's own disk, without a fault in between.
pub(super) async fn on_disk<T: Send + 'static>(
    actor: &Actor,
    node: NodeId,
    work: impl FnOnce(&dyn Disk) -> io::Result<T> + Send + 'static,
) -> Option<T> {
    actor.client.cluster.inspect(node, |ops| async move { work(ops.world.disk()) }).await?.ok()
}

pub(super) async fn create_directory(actor: &Actor, node: NodeId, path: PathBuf) -> Option<()> {
    let create = move |disk: &dyn Disk| {
        disk.create_folder(&path)?;
        disk.sync_folder(Path::new("/"))
    };
    on_disk(actor, node, create).await
}

pub(super) fn leader(actor: &Actor) -> Option<NodeId> {
    let cluster = &actor.client.cluster;
    let leads = |node: &NodeId| cluster.ops(*node).is_some_and(|ops| ops.raft_status().is_leader);
    cluster.nodes().into_iter().find(leads)
}

/// Faults may fail the job. If it reports no failure, the file must be as it was.
async fn restore_sample(actor: &Actor, sample: &Sample, backup: u32) -> Option<()> {
    let (user, purge) =
        (JsonClient::new(actor.clone()), format!("/files/{}?permanent=true", sample.file));
    user.change(Method::DELETE, &purge, &Value::Null).await.is_done().then_some(())?;
    actor.pause().await;
    let selection = json!({
        "backup": backup, "tenant": actor.client.person.tenant.to_string(), "share": sample.share,
        "path": actor.happens(0.5).then_some(sample::PATH),
    });
    let started =
        admin_request(actor, leader(actor)?, "POST", "/api/v1/cluster/backups/restores", selection)
            .await?;
    let started: BackupRestore = serde_json::from_slice(&started).ok()?;
    let path = format!("/api/v1/cluster/backups/restores/{}", started.job.id);
    let ended = || async {
        send::<BackupRestore>(actor, "GET", &path).await.filter(|it| it.job.finished_at.is_some())
    };
    let BackupRestore { job, failures, restored_share_id, .. } = poll(actor, ended).await?;
    actor
        .client
        .cluster
        .note(format_args!("restore of {} {:?}: {:?}", started.path, job.status, job.error));
    if job.status == JobStatus::Succeeded && failures == 0 {
        sample.check(&user, &restored_share_id.unwrap_or_default(), "a restore").await;
    }
    Some(())
}

pub(super) fn copy(
    (source, from): (&dyn Disk, &Path),
    (target, to): (&dyn Disk, &Path),
) -> io::Result<()> {
    target.create_folder(to)?;
    for entry in source.list(from)? {
        let (from, to) = (from.join(&entry.name), to.join(&entry.name));
        if entry.is_folder {
            copy((source, &from), (target, &to))?;
        } else {
            let file = source.open(&from, OpenMode::Read)?;
            let mut bytes = vec![0; file.len()? as usize];
            file.read_at(&mut bytes, 0)?;
            target.open(&to, OpenMode::Create)?.write_at(&bytes, 0)?;
        }
    }
    Ok(())
}
