//! Tests repair from a backup: uploads a file of one chunk and destroys all its shards.

use api_types::v1::jobs::{Job, JobStatus};
use bytes::Bytes;
use chunkstore_core::shard::ChunkKey;
use http::Method;
use node_assembly::Ops;
use node_assembly::backup::Source;
use node_base::{Generation, Sha256, TenantId, sha256};
use raft_meta::Reader;
use raft_meta::command::maintenance::ReportLost;
use raft_meta::query::chunk;
use serde_json::{Value, json};

use super::{leader, poll, send};
use crate::check::DESTROYED_CHUNK_BYTES;
use crate::client::content::Piece;
use crate::client::request::{Request, multipart};
use crate::workload::json_client::JsonClient;
use crate::workload::run_state::Actor;

pub(super) struct LostFile {
    actor: Actor,
    id: String,
    chunk: (TenantId, Sha256),
}

impl LostFile {
    /// Uploads the file to a new share.
    pub(super) async fn create(actor: &Actor, seed: u64) -> Option<Self> {
        let (user, owner) = (JsonClient::new(actor.clone()), actor.client.person.user.to_string());
        let body = json!({"name": user.unique("lost"), "share_type": "project", "owner_id": owner});
        let share = user.change(Method::POST, "/shares", &body).await.text("id")?;
        let items = json!([{"client_ref": "lost", "path": "lost.bin"}]);
        let content = Piece { seed, size: DESTROYED_CHUNK_BYTES }.bytes();
        let chunk = (actor.client.person.tenant, sha256(&content));
        let fields = [
            ("items", "application/json", Bytes::from(items.to_string())),
            ("content", "application/octet-stream", content),
        ];
        let upload = multipart(format!("/files/batch?share_id={share}"), &fields);
        let sent = user.send(&upload.with_key(share)).await;
        let id = sent.body["results"][0]["file"]["id"].as_str()?.to_owned();
        Some(Self { actor: actor.clone(), id, chunk })
    }

    /// Records the chunk as lost, and deletes its shards from every node that responds.
    pub(super) async fn destroy(&self) -> Option<()> {
        let (cluster, (tenant, hash)) = (&self.actor.client.cluster, self.chunk);
        let key = ChunkKey { tenant, hash, generation: self.state().await?.0 };
        cluster.note(format_args!("the shards of chunk {hash} are destroyed"));
        let destroy = move |ops: Ops| {
            Box::pin(async move {
                let record =
                    ReportLost { tenant, chunks: vec![(hash, key.generation)], are_lost: true };
                ops.propose_as_node(record).await.ok()?;
                ops.store().withdraw(vec![key]).await.ok()
            })
        };
        cluster.inspect(leader(&self.actor)?, destroy).await?
    }

    /// Returns the id of the chunk's stored write, and whether it is recorded as lost.
    async fn state(&self) -> Option<(Generation, bool)> {
        let (tenant, hash) = self.chunk;
        let read = move |tables: &dyn Reader| {
            let is_lost = chunk::intact(tables, tenant, hash)?.is_none();
            Ok(chunk::present(tables, tenant, hash)?.map(|row| (row.generation, is_lost)))
        };
        let query = move |ops: Ops| Box::pin(async move { ops.read_linearizable(read).await });
        self.actor.client.cluster.inspect(leader(&self.actor)?, query).await?.ok()?
    }

    /// Returns the content if any backup has it.
    pub(super) async fn read_backup(&self, source: &Source) -> Option<Bytes> {
        let repository = source.repository(&self.actor.client.cluster.machine()).await.ok()?;
        let snapshot = Box::pin(repository.snapshot(None)).await.ok()?;
        Box::pin(snapshot.chunks(&[self.chunk])).await.ok()?.pop()?.ok()
    }

    /// P9: a repair that succeeds brings back content that was backed up before it was lost.
    pub(super) async fn check_repair(&self) -> Option<()> {
        let (actor, id) = (&self.actor, &self.id);
        let lost = self.state().await.filter(|(_, is_lost)| *is_lost)?;
        let started: Job = send(actor, "POST", "/api/v1/cluster/backups/repairs").await?;
        let path = format!("/backups/repairs/{}", started.id);
        let ended = || async {
            send::<Job>(actor, "GET", &path).await.filter(|it| it.finished_at.is_some())
        };
        poll(actor, ended).await.filter(|job| job.status == JobStatus::Succeeded)?;
        if self.state().await? == lost {
            let text = format!("P9: a backup held the last copy of {id}, but a repair finds none");
            actor.shared.recorder.report_error(text);
            return None;
        }
        actor.client.cluster.note(format_args!("{id} is repaired from a backup"));
        (!actor.client.cluster.may_lose_bytes()).then_some(())?;
        let request = Request::get(format!("/files/{id}/content"));
        let reply = Box::pin(actor.client.send(&request)).await.reply?;
        if reply.status < 500 && sha256(&reply.body) != self.chunk.1 {
            actor.shared.recorder.report_error(format!("{id} has other content after its repair"));
        }
        Some(())
    }

    pub(super) async fn purge(self) {
        let path = format!("/files/{}?permanent=true", self.id);
        JsonClient::new(self.actor).change(Method::DELETE, &path, &Value::Null).await;
    }
}
