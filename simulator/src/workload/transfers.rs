//! A workload that exports a tenant, deletes it, and imports it again. A sample file and a chain of
//! API keys must be the same afterwards.
//!
//! Simulated nodes share no storage, so a job may fail when another node takes it over.

use std::path::Path;

use api_types::v1::jobs::JobStatus;
use api_types::v1::transfers::TenantTransferList;
use futures_util::future::join;
use http::Method;
use node_base::NodeId;
use node_base::crypto::SecretKey;
use serde_json::{Value, json};

use super::accounts::sources::KeyChain;
use super::backups::{copy, create_directory, leader, on_disk, poll, send};
use super::json_client::JsonClient;
use super::manual_backups::admin_request;
use super::run_state::Actor;
use super::sample::Sample;
use crate::client::sign_in_to;

const KEY: SecretKey = SecretKey::from_bytes([60; 32]);
const NAME: &str = "moving";
const EXPORTED: &str = "/exported";
const RECEIVED: &str = "/received";
const TRANSFERS: &str = "/api/v1/admin/tenant-transfers";

pub(super) async fn run(admin: &JsonClient, partner: &str) -> Option<()> {
    let tenants = format!("/admin/partners/{partner}/tenants");
    let tenant = admin.change(Method::POST, &tenants, &json!({"name": NAME})).await.text("id")?;
    Box::pin(round_trip(admin, &tenant)).await;
    // The final checks expect no unfinished job, and no content in other tenants.
    let actor = admin.actor();
    let list: Option<TenantTransferList> = poll(actor, || send(actor, "GET", TRANSFERS)).await;
    for transfer in list?.transfers.iter().filter(|it| !has_ended(it.state)) {
        let path = format!("/tenant-transfers/{}", transfer.job_id);
        poll(actor, || send::<Value>(actor, "DELETE", &path)).await;
    }
    delete(admin, &tenant).await;
    Some(())
}

async fn round_trip(admin: &JsonClient, tenant: &str) -> Option<()> {
    let (actor, cluster) = (admin.actor(), &admin.actor().client.cluster);
    let owner = user(actor, tenant).await;
    let (sample, keys) =
        join(Box::pin(Sample::create(&owner)), Box::pin(KeyChain::create(&owner))).await;
    let sample = sample?;
    let node = poll(actor, || async { leader(actor) }).await?;
    create_directory(actor, node, EXPORTED.into()).await?;
    let body = json!({"tenant_id": tenant, "target": {"location": EXPORTED}, "key": KEY.to_text()});
    transfer(actor, || Some(node), "/api/v1/admin/tenant-exports", &body).await?;
    let (machine, archive) = (cluster.machine(), Path::new("archive"));
    on_disk(actor, node, move |disk| copy((disk, EXPORTED.as_ref()), (machine.disk(), archive)))
        .await?;
    delete(admin, tenant).await;
    let is_purged = || async {
        let deletions = admin.get("/admin/tenant-deletions").await.body;
        (!deletions.to_string().contains(tenant)).then_some(())
    };
    poll(actor, is_purged).await?;
    for node in cluster.nodes() {
        let from = cluster.machine();
        on_disk(actor, node, move |to| copy((from.disk(), archive), (to, RECEIVED.as_ref()))).await;
    }
    let body = json!({"target": {"location": RECEIVED}, "key": KEY.to_text()});
    transfer(actor, || leader(actor), "/api/v1/admin/tenant-imports", &body).await?;
    sample.check(&user(actor, tenant).await, &sample.share, "an import").await;
    Box::pin(keys?.check(admin, "an import")).await
}

async fn user(Actor { client, shared }: &Actor, tenant: &str) -> JsonClient {
    let person = Box::pin(sign_in_to(&client.cluster, "user@moving.example", Some(tenant))).await;
    JsonClient::new(Actor { client: client.for_user(&person), shared: shared.clone() })
}

async fn delete(admin: &JsonClient, tenant: &str) {
    let body = json!({"confirm_name": NAME, "grace_days": 0});
    admin.change(Method::PUT, &format!("/admin/tenants/{tenant}/deletion"), &body).await;
}

const fn has_ended(state: JobStatus) -> bool {
    matches!(state, JobStatus::Succeeded | JobStatus::Failed | JobStatus::Cancelled)
}

/// Starts an export or import, and returns `Some` once it has succeeded.
async fn transfer(
    actor: &Actor,
    node: impl Fn() -> Option<NodeId> + Sync,
    path: &str,
    body: &Value,
) -> Option<()> {
    let start = || async { admin_request(actor, node()?, "POST", path, body.clone()).await };
    let started: Value = serde_json::from_slice(&poll(actor, start).await?).ok()?;
    let ended = || async {
        let list: TenantTransferList = send(actor, "GET", TRANSFERS).await?;
        list.transfers.into_iter().find(|it| started["job_id"] == it.job_id && has_ended(it.state))
    };
    let ended = poll(actor, ended).await?;
    actor.client.cluster.note(format_args!("job of {path} {:?}: {:?}", ended.state, ended.error));
    (ended.state == JobStatus::Succeeded).then_some(())
}
