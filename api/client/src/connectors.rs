//! Connectors and their runs. Every call fails as [`Client::ask`] does.

use api_types::v1::PageQuery;
use api_types::v1::connectors::{
    AffectedSource, AffectedSourceList, AffectedSourceQuery, ConnectorRun, ConnectorRunDetails,
    ConnectorRunList, ConnectorSummary, ConnectorType, DecideDeletions, DeletionDecision,
    FormerTarget, FormerTargetList, KeptBackItem, KeptBackList, ReleaseKeptBack, ReviewedRunQuery,
};
use serde::Deserialize;

use crate::Client;
use crate::call::Call;
use crate::error::CallError;

#[derive(Deserialize)]
struct ConnectorPage {
    connectors: Vec<ConnectorSummary>,
    total: u64,
}

fn collection(kind: ConnectorType) -> Result<&'static str, CallError> {
    match kind {
        ConnectorType::Smb => Ok("smb-connectors"),
        ConnectorType::Sharepoint => Ok("sharepoint-connectors"),
        _ => Err(CallError::Malformed("this type of connector needs a newer client")),
    }
}

impl Client {
    /// Lists the connectors that would carry a deletion or move to their source.
    pub async fn affected_sources(
        &self,
        query: &AffectedSourceQuery,
    ) -> Result<Vec<AffectedSource>, CallError> {
        let call = Call::get(&["connectors", "affected-sources"]).query(query);
        Ok(self.ask::<AffectedSourceList>(call).await?.sources)
    }

    pub async fn connectors(
        &self,
        kind: ConnectorType,
    ) -> Result<Vec<ConnectorSummary>, CallError> {
        let collection = collection(kind)?;
        let call = |page: PageQuery| Call::get(&[collection]).query(&page);
        self.all_pages(call, |page: ConnectorPage| (page.connectors, page.total)).await
    }

    /// Lists the folders whose imported permissions are no longer refreshed.
    pub async fn former_targets(&self) -> Result<Vec<FormerTarget>, CallError> {
        let call = |page: PageQuery| Call::get(&["admin", "former-targets"]).query(&page);
        self.all_pages(call, |page: FormerTargetList| (page.targets, page.total)).await
    }

    /// Accepts the permissions of a former target as they are.
    pub async fn keep_former_target(&self, id: &str) -> Result<(), CallError> {
        self.tell(Call::post(&["admin", "former-targets", id, "keep"])).await
    }

    /// Lists the items that a connector keeps back, ordered by path.
    pub async fn kept_back_items(
        &self,
        kind: ConnectorType,
        id: &str,
    ) -> Result<Vec<KeptBackItem>, CallError> {
        let collection = collection(kind)?;
        let call = |page: PageQuery| Call::get(&[collection, id, "kept-back"]).query(&page);
        self.all_pages(call, |page: KeptBackList| (page.items, page.total)).await
    }

    /// Lets the connector's next run publish items that it keeps back.
    pub async fn release_kept_back_items(
        &self,
        kind: ConnectorType,
        id: &str,
        request: &ReleaseKeptBack,
    ) -> Result<(), CallError> {
        self.tell(Call::post(&[collection(kind)?, id, "kept-back", "release"]).json(request)?).await
    }

    pub async fn set_connector_paused(
        &self,
        kind: ConnectorType,
        id: &str,
        is_paused: bool,
    ) -> Result<ConnectorSummary, CallError> {
        let action = if is_paused { "pause" } else { "resume" };
        self.ask(Call::post(&[collection(kind)?, id, action])).await
    }

    pub async fn start_connector_run(
        &self,
        kind: ConnectorType,
        id: &str,
    ) -> Result<ConnectorRun, CallError> {
        self.ask(Call::post(&[collection(kind)?, id, "sync"])).await
    }

    pub async fn start_connector_dry_run(
        &self,
        kind: ConnectorType,
        id: &str,
    ) -> Result<ConnectorRun, CallError> {
        self.ask(Call::post(&[collection(kind)?, id, "dry-run"])).await
    }

    /// Starts a run that carries out or undoes the held deletions.
    pub async fn decide_connector_deletions(
        &self,
        kind: ConnectorType,
        id: &str,
        decision: &DecideDeletions,
    ) -> Result<ConnectorRun, CallError> {
        self.ask(Call::post(&[collection(kind)?, id, "deletions"]).json(decision)?).await
    }

    /// Starts a run that carries out the deletions that `run` held, unless others are held by now.
    pub async fn confirm_connector_deletions(
        &self,
        kind: ConnectorType,
        id: &str,
        run: &ConnectorRun,
    ) -> Result<ConnectorRun, CallError> {
        let mut query = ReviewedRunQuery::default();
        query.run_id = Some(run.id.clone());
        let files = Some(run.held_deletions);
        let body = DecideDeletions { decision: DeletionDecision::Confirm, files };
        let call = Call::post(&[collection(kind)?, id, "deletions"]).query(&query);
        self.ask(call.json(&body)?).await
    }

    /// Lists a connector's runs, newest first.
    pub async fn connector_runs(
        &self,
        kind: ConnectorType,
        id: &str,
    ) -> Result<Vec<ConnectorRun>, CallError> {
        let collection = collection(kind)?;
        let call = |page: PageQuery| Call::get(&[collection, id, "runs"]).query(&page);
        self.all_pages(call, |page: ConnectorRunList| (page.runs, page.total)).await
    }

    pub async fn connector_run(
        &self,
        kind: ConnectorType,
        id: &str,
        run: &str,
    ) -> Result<ConnectorRunDetails, CallError> {
        self.ask(Call::get(&[collection(kind)?, id, "runs", run])).await
    }
}
