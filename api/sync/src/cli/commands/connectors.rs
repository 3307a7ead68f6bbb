//! Operates connectors.

use api_client::{CallError, Client};
use api_types::v1::connectors::{
    ConnectorRun, ConnectorRunDetails, ConnectorRunStatus, ConnectorRunTrigger, ConnectorStatus,
    ConnectorSummary, ConnectorType, DecideDeletions, DeletionDecision, ReleaseKeptBack,
};
use api_types::v1::reason;
use node_base::backoff;

use crate::cli::commands::Cli;
use crate::cli::commands::jobs::{POLL_FIRST, POLL_MAX};
use crate::cli::commands::webhooks::variant_name;
use crate::cli::connector_args::{ConnectorCommand, ConnectorName};
use crate::cli::output::size;
use crate::cli::table::Table;
use crate::failure::{Exit, Failure};

const ADOPT_HINT: &str = "see scaidrive belongings, and adopt the connector there";

#[derive(serde::Serialize)]
struct Connector {
    #[serde(rename = "type")]
    kind: ConnectorType,
    #[serde(flatten)]
    summary: ConnectorSummary,
}

pub(crate) async fn run(cli: &Cli, command: ConnectorCommand) -> Result<(), Failure> {
    let client = cli.client()?;
    let mut all = Vec::new();
    for kind in [ConnectorType::Smb, ConnectorType::Sharepoint] {
        let found = client.connectors(kind).await?;
        all.extend(found.into_iter().map(|summary| Connector { kind, summary }));
    }
    let select = |name: ConnectorName| {
        let Connector { kind, summary } = find(&all, &name.connector)?;
        Ok::<_, Failure>(SelectedConnector { cli, client: &client, kind: *kind, id: &summary.id })
    };
    match command {
        ConnectorCommand::List => list(cli, &all),
        ConnectorCommand::DryRun(name) => {
            let connector = select(name)?;
            let run = client.start_connector_dry_run(connector.kind, connector.id).await;
            connector.follow(run).await
        }
        ConnectorCommand::Sync(name) => {
            let connector = select(name)?;
            let run = client.start_connector_run(connector.kind, connector.id).await;
            connector.follow(run).await
        }
        ConnectorCommand::Runs { name, run: None } => select(name)?.list_runs().await,
        ConnectorCommand::Runs { name, run: Some(run) } => {
            let connector = select(name)?;
            show(cli, &client.connector_run(connector.kind, connector.id, &run).await?)
        }
        ConnectorCommand::ConfirmDeletions { name, run: Some(run), .. } => {
            select(name)?.confirm(&run).await
        }
        ConnectorCommand::ConfirmDeletions { name, run: None, files } => {
            select(name)?.decide(DeletionDecision::Confirm, files).await
        }
        ConnectorCommand::RejectDeletions(name) => {
            select(name)?.decide(DeletionDecision::Reject, None).await
        }
        ConnectorCommand::KeptBack(name) => select(name)?.list_kept_back().await,
        ConnectorCommand::Release { name, items } => select(name)?.release(&items).await,
        ConnectorCommand::Pause(name) => select(name)?.set_paused(true).await,
        ConnectorCommand::Resume(name) => select(name)?.set_paused(false).await,
        ConnectorCommand::FormerTargets { keep } => former_targets(cli, &client, keep).await,
    }
}

fn find<'a>(all: &'a [Connector], text: &str) -> Result<&'a Connector, Failure> {
    let name = text.trim().to_lowercase();
    let by_name = || all.iter().find(|one| one.summary.name.to_lowercase() == name);
    all.iter().find(|one| one.summary.id == text).or_else(by_name).ok_or_else(|| {
        let failure = Failure::not_found(format!("no connector is named '{text}'"));
        match node_cli::closest(text, all.iter().map(|one| one.summary.name.as_str())) {
            Some(meant) => failure.hint(format!("did you mean '{meant}'?")),
            None => failure.hint("see scaidrive connector list"),
        }
    })
}

fn list(cli: &Cli, all: &[Connector]) -> Result<(), Failure> {
    if cli.output.json {
        return all.iter().try_for_each(|connector| cli.output.document(connector));
    }
    let mut table = Table::new(&["ID", "NAME", "TYPE", "STATUS", "LAST SYNC", "PROBLEM"]);
    for Connector { kind, summary } in all {
        table.row(&[
            &summary.id,
            &summary.name,
            &variant_name(kind),
            &variant_name(summary.status),
            &summary.last_sync_at.map_or("never".to_owned(), |at| cli.output.time(at)),
            summary.status_message.as_deref().unwrap_or("-"),
        ]);
    }
    cli.output.table(&table, "No connectors. Add one in the administration console.")
}

async fn former_targets(cli: &Cli, client: &Client, keep: Option<String>) -> Result<(), Failure> {
    if let Some(id) = keep {
        client.keep_former_target(&id).await?;
        cli.output.message("its permissions stay as they are, and no longer follow the source");
    }
    let targets = client.former_targets().await?;
    if cli.output.json {
        return targets.iter().try_for_each(|target| cli.output.document(target));
    }
    let mut table = Table::new(&["ID", "FOLDER", "CONNECTOR", "STATE"]);
    for target in &targets {
        let state = if target.is_trashed { "in the trash" } else { "in use" };
        table.row(&[&target.id, &target.location, &target.connector_name, state]);
    }
    cli.output.table(&table, "No folder waits for a decision.")?;
    if !targets.is_empty() {
        cli.output.message(
            "users may keep access that the source has withdrawn: delete and purge each folder, \
             or check its permissions and accept them with --keep ID",
        );
    }
    Ok(())
}

struct SelectedConnector<'a> {
    cli: &'a Cli,
    client: &'a Client,
    kind: ConnectorType,
    id: &'a str,
}

impl SelectedConnector<'_> {
    async fn set_paused(&self, is_paused: bool) -> Result<(), Failure> {
        let summary = self.client.set_connector_paused(self.kind, self.id, is_paused).await?;
        if !is_paused && summary.status == ConnectorStatus::Paused {
            let cause = summary.status_message.unwrap_or_default();
            let message = format!("{} is still paused: {cause}", summary.name);
            return Err(Failure::new(Exit::Failed, message));
        }
        let mut lines = vec![format!("{}: {}", summary.name, variant_name(summary.status))];
        lines.extend(summary.status_message.clone());
        self.cli.output.show(&Connector { kind: self.kind, summary }, || lines)
    }

    async fn decide(&self, decision: DeletionDecision, files: Option<u64>) -> Result<(), Failure> {
        let request = DecideDeletions { decision, files };
        let run = self.client.decide_connector_deletions(self.kind, self.id, &request).await;
        self.follow(run).await
    }

    async fn confirm(&self, run: &str) -> Result<(), Failure> {
        let reviewed = self.client.connector_run(self.kind, self.id, run).await?.run;
        let run = self.client.confirm_connector_deletions(self.kind, self.id, &reviewed).await;
        self.follow(run).await
    }

    async fn list_kept_back(&self) -> Result<(), Failure> {
        let output = self.cli.output;
        let items = self.client.kept_back_items(self.kind, self.id).await?;
        if output.json {
            return items.iter().try_for_each(|item| output.document(item));
        }
        let mut table = Table::new(&["ID", "PATH", "REASON", "REMEDY"]);
        for item in &items {
            let remedy = match (item.is_released, item.can_release) {
                (true, _) => "none: it is released, and waits for a run or for its folder",
                (false, true) => "scaidrive connector release",
                (false, false) => &item.message,
            };
            table.row(&[&item.id, &item.path, &variant_name(item.reason), remedy]);
        }
        output.table(&table, "Nothing is kept back.")
    }

    /// Succeeds if the chosen items are published, even though the run keeps others back.
    async fn release(&self, chosen: &[String]) -> Result<(), Failure> {
        let Self { cli, client, kind, id } = *self;
        let listed = client.kept_back_items(kind, id).await?;
        let mut ids = Vec::new();
        for text in chosen {
            let path = format!("/{}", text.trim_matches('/'));
            let item = listed.iter().find(|item| item.id == *text || item.path == path);
            let item = item.ok_or_else(|| {
                Failure::not_found(format!("'{text}' is not kept back"))
                    .hint(format!("see scaidrive connector kept-back {id}"))
            })?;
            if !item.can_release {
                let message = format!("'{}' cannot be released", item.path);
                return Err(Failure::new(Exit::Failed, message).hint(item.message.clone()));
            }
            ids.push(item.id.clone());
        }
        for batch in ids.chunks(ReleaseKeptBack::IDS_MAX) {
            let mut request = ReleaseKeptBack::default();
            request.ids = batch.to_vec();
            client.release_kept_back_items(kind, id, &request).await?;
        }
        let later = "the items are released, and the next run publishes them";
        let run = client.start_connector_run(kind, id).await;
        let run = run.map_err(|error| Failure::from(error).hint(later))?;
        let details = self.wait(&run.id).await?;
        if details.run.status == ConnectorRunStatus::Failed {
            return check_result(id, &details.run).map_err(|failure| failure.hint(later));
        }
        let listed = client.kept_back_items(kind, id).await?;
        if let Some(item) = listed.iter().find(|item| ids.contains(&item.id)) {
            let message = format!("'{}' is released, but the run did not publish it", item.path);
            return Err(Failure::new(Exit::Failed, message).hint("see the run's errors"));
        }
        cli.output.message(&format!("published: {}", ids.len()));
        Ok(())
    }

    async fn list_runs(&self) -> Result<(), Failure> {
        let output = self.cli.output;
        let runs = self.client.connector_runs(self.kind, self.id).await?;
        if output.json {
            return runs.iter().try_for_each(|run| output.document(run));
        }
        let mut table = Table::new(&["ID", "STARTED", "TRIGGER", "STATUS", "CHANGES"]);
        for run in &runs {
            let (trigger, status) = (variant_name(run.trigger), variant_name(run.status));
            table.row(&[&run.id, &output.time(run.started_at), &trigger, &status, &counts(run)]);
        }
        output.table(&table, "This connector has not run yet.")
    }

    async fn follow(&self, started: Result<ConnectorRun, CallError>) -> Result<(), Failure> {
        let run = started.map_err(|error| {
            let is_paused = error.reason().name == reason::SOURCE_INACTIVE;
            let failure = Failure::from(error);
            if is_paused { failure.hint(ADOPT_HINT) } else { failure }
        })?;
        check_result(self.id, &self.wait(&run.id).await?.run)
    }

    /// Shows a run once it has ended.
    async fn wait(&self, run: &str) -> Result<ConnectorRunDetails, Failure> {
        let Self { cli, client, kind, id } = *self;
        let (bar, mut interval) = (cli.output.item_bar(), POLL_FIRST);
        let result = loop {
            match client.connector_run(kind, id, run).await {
                Ok(ConnectorRunDetails { run, .. })
                    if run.status == ConnectorRunStatus::Running =>
                {
                    bar.set_length(run.transfers);
                    bar.set_position(run.pulled + run.pushed);
                }
                result => break result,
            }
            cli.world.sleep(interval).await;
            interval = backoff::next(interval, POLL_MAX);
        };
        bar.finish_and_clear();
        let details = result.map_err(|error| {
            Failure::from(error).hint(format!("the run continues: scaidrive connector runs {id}"))
        })?;
        if cli.output.json || details.run.status != ConnectorRunStatus::Failed {
            show(cli, &details)?;
        }
        Ok(details)
    }
}

/// A dry run has done its job even if it found problems.
fn check_result(connector: &str, run: &ConnectorRun) -> Result<(), Failure> {
    let (held, failed) = (run.held_deletions, |message| Failure::new(Exit::Failed, message));
    match run.status {
        ConnectorRunStatus::Failed => {
            let cause = run.errors.first().map_or("", |error| &error.message);
            Err(failed(format!("the run failed: {cause}")))
        }
        _ if run.trigger == ConnectorRunTrigger::DryRun => Ok(()),
        _ if held > 0 => {
            let cause = match run.trigger {
                ConnectorRunTrigger::ConfirmDeletions => "differ from those that were confirmed",
                _ => "wait for a decision",
            };
            Err(failed(format!("deletions that {cause}: {held}")).hint(format!(
                "review them, then run scaidrive connector confirm-deletions {connector} --run {}, \
                 or reject-deletions",
                run.id
            )))
        }
        ConnectorRunStatus::Partial => {
            Err(failed(format!("paths that were not synchronized: {}", run.error_count)))
        }
        ConnectorRunStatus::Succeeded | ConnectorRunStatus::Running => Ok(()),
    }
}

fn counts(run: &ConnectorRun) -> String {
    let ConnectorRun { pulled, pushed, moved, deleted, held_deletions, conflicts, .. } = run;
    format!(
        "{pulled} pulled, {pushed} pushed, {moved} moved, {deleted} deleted, {held_deletions} \
         held, {conflicts} in conflict"
    )
}

fn show(cli: &Cli, details: &ConnectorRunDetails) -> Result<(), Failure> {
    if cli.output.json {
        return cli.output.document(details);
    }
    let ConnectorRunDetails { run, skipped, lists } = details;
    let (mut table, mut notes) = (Table::new(&["ACTION", "PATH"]), Vec::new());
    let mut add = |action: &str, entries: &[String], total: u64| {
        entries.iter().for_each(|entry| table.row(&[action, entry]));
        if total > entries.len() as u64 {
            notes.push(format!("{action}: only {} of {total} are listed", entries.len()));
        }
    };
    for list in lists {
        add(&variant_name(list.kind), &list.entries, list.total);
    }
    // Held deletions are errors of the run too, and are listed above.
    let held = lists.iter().filter(|list| variant_name(list.kind).starts_with("held_"));
    let held: Vec<&String> = held.flat_map(|list| &list.entries).collect();
    let errors = run.errors.iter().filter(|error| !held.contains(&&error.path));
    let errors: Vec<_> =
        errors.map(|error| format!("/{}: {}", error.path, error.message)).collect();
    add("error", &errors, run.error_count.saturating_sub((run.errors.len() - errors.len()) as u64));
    if !table.is_empty() {
        cli.output.table(&table, "")?;
    }
    if run.held_deletions > 0 {
        notes.push(format!("held by run {}", run.id));
    }
    let prefix = if run.trigger == ConnectorRunTrigger::DryRun { "dry run: " } else { "" };
    notes.push(format!("{prefix}{}, {skipped} skipped; {}", counts(run), size(run.bytes)));
    notes.iter().for_each(|note| cli.output.message(note));
    Ok(())
}
