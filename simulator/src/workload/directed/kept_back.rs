//! Plays a connector's run that keeps two folders back from its source. An administrator releases
//! one of them, and its owner then moves it.

use http::Method;
use node_assembly::Ops;
use node_base::NodeId;
use raft_meta::command::connector::{ReportKeptBack, ReportRun, RunEnd, RunLease, StartRun};
use raft_meta::command::job::Claim;
use raft_meta::command::{JobLease, TypedCommand};
use raft_meta::table::connector::{KeptBackReason, RunMode, RunReport};
use raft_meta::table::item::ItemId;
use serde_json::{Value, json};

use super::Team;
use crate::history::Rule;

const LISTED: Rule = Rule {
    guarantee: "a kept-back item is listed, and is released until it moves",
    stated_in: "raft/meta/src/query/connector/kept_back.rs",
};

/// A run whose lease one node holds.
struct ConnectorRun<'a> {
    team: &'a Team,
    node: NodeId,
    lease: RunLease,
    /// The route of the connector's list.
    list: String,
}

pub(super) async fn run_round(team: &Team) -> Option<()> {
    let share = team.create_share().await?;
    let private = team.create_folder(&share, None, "private").await?;
    let restricted = team.create_folder(&share, None, "restricted").await?;
    let target = team.create_folder(&share, None, "target").await?;
    let run = Box::pin(ConnectorRun::start(team, &share)).await?;
    run.report(&private, Some(KeptBackReason::Private)).await?;
    run.report(&restricted, Some(KeptBackReason::Restricted)).await?;

    // A restricted item cannot be released, so this request releases nothing.
    let release = format!("{}/release", run.list);
    team.admin.change(Method::POST, &release, &json!({"ids": [private, restricted]})).await;
    run.expect_list(json!([["/private", false], ["/restricted", false]])).await?;

    let released = team.admin.change(Method::POST, &release, &json!({"ids": [private]})).await;
    released.is_done().then_some(())?;
    run.expect_list(json!([["/private", true], ["/restricted", false]])).await?;

    let (path, body) = (format!("/folders/{private}/move"), json!({"target_folder_id": target}));
    team.owner.change(Method::POST, &path, &body).await.is_done().then_some(())?;
    run.report(&restricted, None).await?;
    let (report, end) = (RunReport::default(), Some(RunEnd::default()));
    propose(team, run.node, ReportRun { run: run.lease, report, end }).await?;
    run.expect_list(json!([["/target/private", false]])).await
}

async fn propose<C>(team: &Team, node: NodeId, command: C) -> Option<C::Output>
where
    C: TypedCommand + Send + 'static,
    C::Output: Send + 'static,
{
    let work = move |ops: Ops| Box::pin(async move { ops.propose_as_node(command).await.ok() });
    Box::pin(team.admin.actor().client.cluster.inspect(node, work)).await.flatten()
}

impl<'a> ConnectorRun<'a> {
    async fn start(team: &'a Team, share: &str) -> Option<Self> {
        let id = team.create_connector(share).await?;
        let actor = team.admin.actor();
        let node = *actor.pick(&actor.client.cluster.nodes())?;
        let (tenant, connector) = (actor.client.person.tenant, id.parse().ok()?);
        let start = StartRun { tenant, id: connector, mode: RunMode::Manual };
        let job = propose(team, node, start).await?;
        let fence = propose(team, node, Claim { job, stalled_at: None }).await?;
        let lease = RunLease { tenant, connector, lease: JobLease { job, fence } };
        Some(Self { team, node, lease, list: format!("/smb-connectors/{id}/kept-back") })
    }

    /// Without a reason, the folder is no longer kept back.
    async fn report(&self, folder: &str, reason: Option<KeptBackReason>) -> Option<()> {
        let items = vec![ItemId::Folder(folder.parse().ok()?)];
        let author = Some(self.team.owner.actor().client.person.user);
        let report = ReportKeptBack { run: self.lease, items, reason, author };
        propose(self.team, self.node, report).await
    }

    /// `expected` has the path of each item, and whether it is released.
    async fn expect_list(&self, expected: Value) -> Option<()> {
        let listed = self.team.admin.get(&self.list).await;
        listed.status?;
        let items = listed.body["items"].as_array().into_iter().flatten();
        let found = items.map(|item| json!([item["path"], item["is_released"]])).collect();
        self.team.expect(LISTED, &self.list, expected, found);
        Some(())
    }
}
