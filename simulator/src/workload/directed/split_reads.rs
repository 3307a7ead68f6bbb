//! Clients rename a share, and at once read its name on several nodes. During a partition, some of
//! those nodes follow a leader that was replaced. `check::registers` finds a stale name.

use futures_util::future::join_all;
use http::Method;
use serde_json::json;

use super::Team;
use crate::workload::json_client::JsonClient;

/// A request to a node without a quorum waits for long, so one client would rarely get through.
const WRITERS: usize = 4;
const READS_PER_WRITE: usize = 5;

pub(super) async fn run(team: &Team) -> Option<()> {
    let path = format!("/shares/{}", team.create_share().await?);
    join_all((0..WRITERS).map(|_| Box::pin(rename_and_read(&team.owner, &path)))).await;
    Some(())
}

async fn rename_and_read(api: &JsonClient, path: &str) {
    while api.actor().pause().await {
        let body = json!({"name": api.unique("name")});
        api.record_fields(&api.change(Method::PATCH, path, &body).await, path, &body);
        join_all((0..READS_PER_WRITE).map(|_| Box::pin(api.read_fields(path, &["name"])))).await;
    }
}
