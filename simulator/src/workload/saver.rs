//! Makes backups of the cluster while others work, restores each into folders of its own, and has
//! them checked: what was copied at one moment is a whole cluster.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use node_assembly::backup::{self, BackupError, ClusterIdReader, DirectoryBackup, Report, Source};
use node_assembly::{Settings, check};
use node_base::NodeId;
use node_world::World;
use raft_meta::backup::Needed;
use serde_json::{Value, json};

use super::accounts::sources::restored_keys;
use super::ground::Actor;
use crate::cluster::{NEXT, key_file};

/// Chunks that are asked for together.
const TOGETHER: usize = 20;
/// How long a hold lasts that nobody ends.
const HELD_SECONDS: u32 = 120;
const FOLDER: &str = "/manual-backup";

/// `may_lose_bytes`: a backup may lack what is nowhere any more, and is not made then.
pub(crate) async fn run(actor: Actor, may_lose_bytes: bool) {
    let mut made = 0;
    loop {
        // There is something to save, and it has changed, each time.
        for _ in 0..6 {
            if !actor.rest().await {
                return;
            }
        }
        let Some(saved) = Box::pin(save(&actor)).await else { continue };
        match saved {
            Ok(()) => {
                made += 1;
                let from = Source { folder: PathBuf::from(FOLDER), ..Source::default() };
                if let Err(why) = Box::pin(restore(&actor, &made.to_string(), &from)).await {
                    actor.ground.recorder.garbled(format!("backup {made}: {why}"));
                }
            }
            Err(_) if may_lose_bytes => {}
            Err(why) => actor.ground.recorder.garbled(format!("backup {}: {why}", made + 1)),
        }
    }
}

/// Makes one backup. Nothing where no node answered to the end: then it is made another time, and
/// what was copied is not copied again.
async fn save(actor: &Actor) -> Option<Result<(), String>> {
    let nodes = actor.client.cluster.nodes();
    let node = *actor.pick(&nodes)?;
    let held = order(actor, node, "POST", "/backup/hold", json!({"seconds": HELD_SECONDS})).await?;
    let hold = serde_json::from_slice::<Value>(&held).ok()?["hold"].as_u64()?;
    let saved = Box::pin(save_held(actor, node, hold)).await;
    for node in nodes {
        let end = json!({"hold": hold, "seconds": 0});
        if order(actor, node, "POST", "/backup/hold", end).await.is_some() {
            break;
        }
    }
    saved
}

/// What is there under a hold.
async fn save_held(actor: &Actor, node: NodeId, hold: u64) -> Option<Result<(), String>> {
    let tables = order(actor, node, "GET", "/backup/tables", Value::Null).await?;
    match Box::pin(write(actor, node, &tables)).await {
        // Drives may fail to be read for a while: the next one asks again.
        Ok(report) => (report?.lost_chunks == 0).then_some(Ok(())),
        Err(error) => {
            // A clock that jumped may have ended the hold, which explains a deleted chunk.
            let renew = json!({"hold": hold, "seconds": HELD_SECONDS});
            order(actor, node, "POST", "/backup/hold", renew).await?;
            Some(Err(error.to_string()))
        }
    }
}

/// Returns `None` if the node stops responding.
async fn write(actor: &Actor, node: NodeId, tables: &[u8]) -> Result<Option<Report>, BackupError> {
    let world = actor.client.cluster.machine();
    let cluster = ClusterIdReader::default().feed(tables)?.ok_or(BackupError::Answer)?;
    let mut backup =
        Box::pin(DirectoryBackup::begin(&world, Path::new(FOLDER), cluster, Vec::new())).await?;
    backup.writer.add_table_bytes(Some(tables)).await?;
    backup.writer.add_table_bytes(None).await?;
    while let Some(wanted) = backup.writer.next_chunks().await? {
        let mut chunks = Vec::new();
        while let Some(&Needed { tenant, .. }) = wanted.get(chunks.len()) {
            let group = wanted[chunks.len()..].iter().take_while(|chunk| chunk.tenant == tenant);
            let hashes: Vec<_> = group.take(TOGETHER).map(|chunk| chunk.hash.to_string()).collect();
            let request = json!({"tenant": tenant.to_string(), "hashes": hashes});
            let Some(response) = order(actor, node, "POST", "/backup/chunks", request).await else {
                return Ok(None);
            };
            chunks.extend(backup::parse_chunks(response)?);
        }
        backup.add_chunks(&wanted, chunks).await?;
    }
    Box::pin(backup.finish(2)).await.map(Some)
}

/// Asks a node on its own machine; nothing where it does not answer, or cannot now.
pub(super) async fn order(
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
    let answered = Box::pin(actor.client.cluster.order(node, request)).await.ok()?;
    answered.status().is_success().then(|| answered.into_body())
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
    let as_whom = (NodeId(1), "node-1");
    let restored = backup::restore(&world, &settings, from, as_whom, NEXT, Box::new(|_, _| ()));
    restored.await.map_err(|error| chain(&error))?;
    let found = check::check(&world, &settings, NEXT, true, Box::new(|_, _| ())).await;
    let mut found = found.map_err(|error| chain(&error))?;
    if found.is_sound() {
        let keys = Box::pin(found.agreement.read(restored_keys)).await;
        let keys = keys.ok().flatten().ok_or("the restored keys cannot be read")?;
        actor.client.cluster.note(format_args!("{} paused keys after a restore", keys.paused));
        return match keys.wrong.as_slice() {
            [] => Ok(()),
            wrong => Err(format!("restored keys do not follow their source (P12): {wrong:?}")),
        };
    }
    let (drifts, chunks) = (found.drifts, found.chunks);
    Err(format!("what is restored is not sound: {drifts:?}, {chunks:?}"))
}

fn chain(error: &dyn std::error::Error) -> String {
    let cause = error.source().map(|cause| format!(": {}", chain(cause)));
    format!("{error}{}", cause.unwrap_or_default())
}
