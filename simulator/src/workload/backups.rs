//! Runs scheduled backups to a directory that is sometimes full. Each backup that the cluster
//! records as complete must restore with the recovery key alone, and pass a deep check. A purged
//! file, or its share, is also restored from the first one into the running cluster.
//!
//! Simulated nodes share no storage, so the directory is on the leader, and a run fails when
//! another node takes it over.

use std::io;
use std::path::{Path, PathBuf};

use api_types::v1::backup_restores::BackupRestore;
use api_types::v1::backups::{BackupRun, BackupStatus};
use api_types::v1::jobs::JobStatus;
use http::Method;
use node_assembly::backup::Source;
use node_base::crypto::SecretKey;
use node_base::{Duration, NodeId};
use node_world::{Disk, OpenMode};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use simulator_world::DiskFaults;

use super::desk::Desk;
use super::ground::Actor;
use super::sample::{self, Sample};
use super::saver::{order, restore};

const KEY: SecretKey = SecretKey::from_bytes([59; 32]);
const ROUNDS: u32 = 5;
const REMOVAL_TRIES: u32 = 60;
const POLL_PAUSE: Duration = Duration::from_millis(500);
/// How long one wait may continue after the clients were asked to stop.
const OVERTIME: Duration = Duration::from_secs(10);

pub(crate) async fn run(actor: Actor) {
    let mut sample = Box::pin(Sample::create(&Desk::new(actor.clone()))).await;
    let mut round = 0;
    while round < ROUNDS && actor.rest().await {
        if actor.happens(0.3) && Box::pin(back_up(&actor, round, &mut sample)).await.is_some() {
            round += 1;
        }
    }
    // A run that waits for its next attempt would hold up garbage collection.
    for _ in 0..REMOVAL_TRIES {
        send::<Value>(&actor, "DELETE", "/backups/schedule").await;
        let status = send::<BackupStatus>(&actor, "GET", "/backups").await;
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
        if !actor.ground.is_stopping() {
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
    serde_json::from_slice(&order(actor, node, method, path, Value::Null).await?).ok()
}

async fn newest_run(actor: &Actor) -> Option<BackupRun> {
    send::<BackupStatus>(actor, "GET", "/backups").await?.runs.into_iter().next()
}

fn directory(node: NodeId) -> PathBuf {
    PathBuf::from(format!("/scheduled-{node}"))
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
    let leads = |node: &NodeId| cluster.ops(*node).is_some_and(|ops| ops.raft_status().leads);
    cluster.nodes().into_iter().find(leads)
}

async fn back_up(actor: &Actor, round: u32, sample: &mut Option<Sample>) -> Option<()> {
    let (cluster, node) = (&actor.client.cluster, leader(actor)?);
    let set_error = |write_error| {
        let faults = DiskFaults { write_error, ..DiskFaults::default() };
        cluster.sim().set_disk_faults_below(node, &directory(node), faults).ok()
    };
    set_error(None)?;
    create_directory(actor, node, directory(node)).await?;
    let schedule = json!({
        "target": {"location": directory(node)}, "recovery_key": KEY.to_text(),
        "keep_last": 1, "keep_daily": 0, "keep_weekly": 0, "keep_monthly": 0,
        // Slow enough for faults and deletions to happen during a run.
        "bytes_per_second_max": actor.ground.file_bytes_max,
    });
    order(actor, node, "PUT", "/backups/schedule", schedule).await?;
    set_error((round == 1).then_some(io::ErrorKind::StorageFull))?;
    order(actor, node, "POST", "/backups/runs", json!({"kind": "backup"})).await;
    let run = loop {
        actor.rest().await.then_some(())?;
        if let Some(run) = newest_run(actor).await.filter(|run| run.finished_at.is_some()) {
            break run;
        }
    };
    cluster.note(format_args!("scheduled backup {:?}: {:?}", run.state, run.error));
    if run.state == JobStatus::Succeeded
        && let Err(why) = Box::pin(check(actor, &run, round)).await?
    {
        actor
            .ground
            .recorder
            .garbled(format!("backup run {} is recorded as complete: {why}", run.id));
    }
    if let Some(sample) = sample.take_if(|_| run.state == JobStatus::Succeeded) {
        Box::pin(restore_sample(actor, node, &sample, run.backup?)).await;
    }
    Some(())
}

/// Faults may fail the job. If it reports no failure, the file must be as it was.
async fn restore_sample(actor: &Actor, node: NodeId, sample: &Sample, backup: u32) -> Option<()> {
    let (user, purge) =
        (Desk::new(actor.clone()), format!("/files/{}?permanent=true", sample.file));
    user.change(Method::DELETE, &purge, &Value::Null).await.is_done().then_some(())?;
    actor.rest().await;
    let selection = json!({
        "backup": backup, "tenant": actor.client.person.tenant.to_string(), "share": sample.share,
        "path": actor.happens(0.5).then_some(sample::PATH),
    });
    let started = order(actor, node, "POST", "/backups/restores", selection).await?;
    let started: BackupRestore = serde_json::from_slice(&started).ok()?;
    let path = format!("/backups/restores/{}", started.job.id);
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

/// Returns `None` if the directory is out of reach, or a later run may have pruned it.
async fn check(actor: &Actor, run: &BackupRun, round: u32) -> Option<Result<(), String>> {
    let Some((node, number)) = run.node.map(NodeId).zip(run.backup) else {
        return Some(Err("it stored no backup".to_owned()));
    };
    let folder = PathBuf::from(format!("scheduled-copy-{}", actor.ground.fresh()));
    let (machine, to) = (actor.client.cluster.machine(), folder.clone());
    on_disk(actor, node, move |disk| copy((disk, &directory(node)), (machine.disk(), &to))).await?;
    newest_run(actor).await.filter(|newest| newest.id == run.id)?;
    let from =
        Source { folder, number: Some(number), recovery_key: Some(KEY), ..Source::default() };
    Some(Box::pin(restore(actor, &format!("scheduled-{round}"), &from)).await)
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
