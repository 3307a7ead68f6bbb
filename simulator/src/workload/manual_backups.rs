//! A workload that backs up the cluster through the admin socket while other clients write. Each
//! backup must restore into new directories and pass a deep consistency check.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use api_types::v1::backups::BackupStatus;
use bytes::Bytes;
use node_assembly::backup::{self, Source};
use node_assembly::socket::BackupEvent;
use node_assembly::{Settings, check};
use node_base::NodeId;
use node_world::World;
use serde_json::{Value, json};
use simulator_world::Chance;

use super::accounts::sources::restored_keys;
use super::backups::operator::{FIRST_KEY, key, key_with};
use super::backups::target::SharedTarget;
use super::run_state::Actor;
use crate::cluster::{NEXT_LEVELS, key_file};

/// Where every node finds the directory, and where its files are on the clients' machine.
const MOUNT_POINT: &str = "/manual-backup";
const STORAGE: &str = "manual-backup";
/// Failures that no fault of a node or of the network explains.
const VIOLATIONS: [&str; 2] = ["was deleted during the backup", "fails its checksum"];

/// With `may_lose_bytes`, a failed backup is not a violation.
pub(crate) async fn run(actor: Actor, may_lose_bytes: bool) {
    let cluster = &actor.client.cluster;
    let chance = Chance::new(actor.range(0, u64::MAX), "manual backups");
    let directory = Arc::new(SharedTarget::new(cluster.machine(), chance));
    cluster.sim().mount(Path::new(MOUNT_POINT), directory);
    loop {
        // Lets the data change between backups.
        for _ in 0..6 {
            if !actor.pause().await {
                return;
            }
        }
        let failure = match Box::pin(back_up(&actor)).await {
            Some(BackupEvent::Stored(report)) if report.error.is_none() => {
                let restored = Box::pin(restore_numbered(&actor, report.backup)).await;
                restored.err().map(|why| format!("backup {}: {why}", report.backup))
            }
            Some(BackupEvent::Failed { message, .. }) if !may_lose_bytes => {
                let is_violation = VIOLATIONS.iter().any(|text| message.contains(text));
                is_violation.then(|| format!("a backup failed: {message}"))
            }
            _ => None,
        };
        if let Some(failure) = failure {
            actor.shared.recorder.report_error(failure);
        }
    }
}

/// Returns the outcome, or `None` if the backup was interrupted. The next one reuses its chunks.
async fn back_up(actor: &Actor) -> Option<BackupEvent> {
    let nodes = actor.client.cluster.nodes();
    let node = *actor.pick(&nodes)?;
    let status = admin_request(actor, node, "GET", "/api/v1/cluster/backups", Value::Null).await?;
    let status: BackupStatus = serde_json::from_slice(&status).ok()?;
    let new_key = status.recovery_key_fingerprint.is_none().then(|| key(FIRST_KEY).to_text());
    let request = json!({
        "options": {"directory": MOUNT_POINT, "keep": 2, "verifies_all": false},
        "recovery_key": new_key,
    });
    let lines = admin_request(actor, node, "POST", "/backup/run", request).await?;
    let events = serde_json::Deserializer::from_slice(&lines).into_iter::<BackupEvent>();
    events.map_while(Result::ok).find(|event| !matches!(event, BackupEvent::Progress { .. }))
}

/// Restores a backup with the recovery key that it was written with.
async fn restore_numbered(actor: &Actor, number: u32) -> Result<(), String> {
    let world = actor.client.cluster.machine();
    let mut from = Source { folder: STORAGE.into(), number: Some(number), ..Source::default() };
    let entries = Box::pin(from.list(&world)).await.map_err(|error| error_chain(&error))?;
    let entry = entries.iter().find(|entry| entry.number == number);
    let fingerprint = entry.and_then(|entry| entry.key).ok_or("it is not listed")?;
    from.recovery_key = Some(key_with(&fingerprint.to_string()));
    Box::pin(restore(actor, &number.to_string(), &from)).await
}

/// Sends a request to a node's admin socket, and returns the body if it succeeds.
pub(super) async fn admin_request(
    actor: &Actor,
    node: NodeId,
    method: &str,
    path: &str,
    body: Value,
) -> Option<Bytes> {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let request = http::Request::builder()
        .method(method)
        .uri(path)
        .header(http::header::CONTENT_TYPE, "application/json")
        .body(body)
        .expect("it is well-formed");
    let response = Box::pin(actor.client.cluster.call_admin(node, request)).await.ok()?;
    response.status().is_success().then(|| response.into_body())
}

/// Restores a backup into new directories, and runs a deep check on them.
pub(super) async fn restore(actor: &Actor, name: &str, from: &Source) -> Result<(), String> {
    let world: World = actor.client.cluster.machine();
    let mut settings = Settings {
        data_dirs: (0..2).map(|n| PathBuf::from(format!("restored-{name}-{n}"))).collect(),
        ..Settings::default()
    };
    settings.chunks.reserve_bytes = 1 << 20;
    if from.recovery_key.is_some() {
        key_file::write(&world);
        settings.encryption.key_file = Some(key_file::PATH.into());
    }
    let identity = (NodeId(1), "node-1");
    let restored =
        backup::restore(&world, &settings, from, identity, NEXT_LEVELS, Box::new(|_, _| ()));
    restored.await.map_err(|error| error_chain(&error))?;
    let found = check::check(&world, &settings, NEXT_LEVELS, true, Box::new(|_, _| ())).await;
    let mut found = found.map_err(|error| error_chain(&error))?;
    if found.is_intact() {
        let keys = Box::pin(found.raft.read(restored_keys)).await;
        let keys = keys.ok().flatten().ok_or("the restored keys cannot be read")?;
        actor.client.cluster.note(format_args!("{} paused keys after a restore", keys.paused));
        return match keys.wrong.as_slice() {
            [] => Ok(()),
            wrong => Err(format!("restored keys do not follow their source (P12): {wrong:?}")),
        };
    }
    let (drifts, chunks) = (found.drifts, found.chunks);
    Err(format!("the restored data is damaged: {drifts:?}, {chunks:?}"))
}

fn error_chain(error: &dyn std::error::Error) -> String {
    let cause = error.source().map(|cause| format!(": {}", error_chain(cause)));
    format!("{error}{}", cause.unwrap_or_default())
}
