//! A workload that drains a drive and stages changes to the layout (the drives that receive
//! shards), while nodes join, restart and leave. A staged change must not take effect until it is
//! applied.

use api_types::v1::cluster_layout::ClusterDriveList;
use node_assembly::Ops;
use node_base::Duration;
use raft_meta::query::layout::LayoutInputs;
use serde_json::{Value, json};

use super::backups::{poll, send};
use super::manual_backups::admin_request;
use super::run_state::Actor;

const APPLY_TRIES: u32 = 60;

pub(crate) async fn run(actor: Actor) {
    actor.pause().await;
    let drained = Box::pin(drain_drive(&actor)).await;
    while actor.pause().await {
        match actor.range(0, 4) {
            0 => drop(send::<Value>(&actor, "POST", "/api/v1/cluster/layout/stage").await),
            1 => drop(apply(&actor, json!({"apply_staged": true})).await),
            _ => drop(Box::pin(check(&actor, drained.as_deref())).await),
        }
    }
    if let Some(id) = drained.filter(|_| actor.happens(0.5)) {
        apply(&actor, json!({"resume_drives": [id]})).await;
    }
    // The final checks expect every node to hold its part of the shards.
    for _ in 0..APPLY_TRIES {
        if apply(&actor, json!({"apply_staged": true})).await.is_some() {
            return;
        }
        actor.client.cluster.sleep(Duration::from_secs(1)).await;
    }
}

async fn apply(actor: &Actor, mut change: Value) -> Option<()> {
    change["accept_lower_tolerance"] = true.into();
    let node = *actor.pick(&actor.client.cluster.nodes())?;
    Box::pin(admin_request(actor, node, "POST", "/api/v1/cluster/layout/apply", change.clone()))
        .await?;
    actor.client.cluster.note(format_args!("layout change: {change}"));
    Some(())
}

/// Returns the drive's id once its drain is acknowledged. Each node keeps its first drive.
async fn drain_drive(actor: &Actor) -> Option<String> {
    let list =
        poll(actor, || send::<ClusterDriveList>(actor, "GET", "/api/v1/cluster/drives")).await?;
    let pairs = list.drives.windows(2).filter(|it| it[0].node_id == it[1].node_id);
    let ids = pairs.filter(|it| it[1].path.is_some()).filter_map(|it| it[1].id.clone());
    let id = actor.pick(&ids.collect::<Vec<_>>())?.clone();
    apply(actor, json!({"drain_drives": [id]})).await.map(|()| id)
}

/// No restart, join or other change may put a drained or staged drive into the layout.
async fn check(actor: &Actor, drained: Option<&str>) -> Option<()> {
    let cluster = &actor.client.cluster;
    let read = |ops: Ops| async move { ops.read_linearizable(LayoutInputs::read).await };
    let inputs = Box::pin(cluster.inspect(*actor.pick(&cluster.nodes())?, read)).await?.ok()?;
    let before = inputs.policy.staged_from.as_deref().unwrap_or(&inputs.newest.drives);
    let (allowed, excluded): (Vec<_>, Vec<_>) = inputs.newest.drives.iter().partition(|drive| {
        before.iter().any(|it| it.id == drive.id) && Some(&*drive.id.to_string()) != drained
    });
    // They are used if no other drive is left.
    if !allowed.is_empty() && !excluded.is_empty() {
        actor
            .shared
            .recorder
            .report_error(format!("drained or staged drives are used: {excluded:?}"));
    }
    Some(())
}
