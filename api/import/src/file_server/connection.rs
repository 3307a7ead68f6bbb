//! Creates, configures and runs the connector of a move.

use api_client::{Call, CallError, Payload};
use api_sync_engine::{Exit, Failure};
use api_types::v1::Item;
use api_types::v1::connectors::{
    ConnectorRunDetails, ConnectorRunStatus, ConnectorTest, ConnectorType, IdentityMappings,
    SmbConnector,
};
use api_types::v1::folders::Folder;
use node_base::{Duration, backoff};
use serde_json::{Value, json};

use super::Job;
use crate::Pass;
use crate::export::omissions::system_patterns;
use crate::findings::FindingKind;
use crate::people::label;

const CONNECTORS: &str = "smb-connectors";
const KIND: ConnectorType = ConnectorType::Smb;
/// The folder of the share that holds the files until the last pass.
const FOLDER: &str = "Incoming";
const POLL_FIRST: Duration = Duration::from_millis(50);
const POLL_MAX: Duration = Duration::from_millis(500);
/// The polls between two notices of progress.
const POLLS_PER_NOTICE: u32 = 60;

#[derive(Clone)]
pub(super) struct Connection<'a> {
    pub(super) pass: &'a Pass,
    pub(super) id: String,
}

pub(super) fn needs_password() -> Failure {
    Failure::usage("a first pass, or a dry run with new options, needs the account's password")
        .hint("add --password-stdin, and give it on standard input")
}

fn is_gone(error: &CallError) -> bool {
    error.status() == Some(404) && !error.is_unknown_route()
}

/// Returns the settings that each pass takes from its command.
fn settings(job: &Job<'_>) -> Value {
    let user = &job.settings.user;
    let (domain, user) = user.split_once('\\').map_or((None, &**user), |it| (Some(it.0), it.1));
    let own = job.settings.excluded.iter().map(String::as_str);
    let patterns: Vec<&str> = own.chain(system_patterns().map(|it| it as &str)).collect();
    let mut settings =
        json!({"username": user, "domain": domain, "exclude_patterns": {"patterns": patterns}});
    if let Some(password) = &job.wanted.password {
        settings["password"] = json!(password);
    }
    settings
}

impl<'a> Connection<'a> {
    /// Returns `None` also for a connector that was deleted.
    pub(super) async fn find(pass: &'a Pass, id: Option<&str>) -> Result<Option<Self>, Failure> {
        let Some(id) = id else { return Ok(None) };
        match pass.engine.client.tell(Call::get(&[CONNECTORS, id])).await {
            Err(error) if is_gone(&error) => Ok(None),
            found => Ok(found.map(|()| Some(Self { pass, id: id.to_owned() }))?),
        }
    }

    pub(super) async fn create(
        pass: &'a Pass,
        job: &Job<'_>,
        share: &str,
    ) -> Result<Self, Failure> {
        Self::named(pass, job, &format!("Move from {}", job.address), (share, FOLDER)).await
    }

    /// Creates a connector for runs that write nothing. Its folder is never created.
    pub(super) async fn create_temporary(pass: &'a Pass, job: &Job<'_>) -> Result<Self, Failure> {
        let shares = pass.engine.client.shares().await?;
        let share = shares.iter().find(|it| it.owner_id == pass.user_id).or(shares.first());
        let share = share.ok_or_else(|| Failure::not_found("the tenant has no share yet"))?;
        let folder = format!("Dry run {:032x}", pass.engine.world.random());
        Self::named(pass, job, &format!("Dry run of {}", job.address), (&share.id, &folder)).await
    }

    /// A pass that was killed may have created it.
    async fn named(
        pass: &'a Pass,
        job: &Job<'_>,
        name: &str,
        (share, folder): (&str, &str),
    ) -> Result<Self, Failure> {
        let (client, name, address) = (&pass.engine.client, label(&[name]), &job.address);
        let all = client.connectors(KIND).await?;
        if let Some(own) = all.into_iter().find(|it| it.name == name && it.target_share_id == share)
        {
            return Ok(Self { pass, id: own.id });
        }
        job.wanted.password.as_ref().ok_or_else(needs_password)?;
        let mut new = json!({
            "name": name, "target_share_id": share, "target_path": folder,
            "server_host": address.host, "server_port": address.port,
            "share_name": address.share, "base_path": address.folder.join("/"),
            "sync_direction": "smb_to_scaidrive", "sync_permissions": true,
            "sync_hidden_files": true, "sync_system_files": true,
            "sync_interval_minutes": 0, "watch_changes": false,
        });
        for (field, value) in settings(job).as_object().into_iter().flatten() {
            new[field] = value.clone();
        }
        let created: SmbConnector = client.ask(Call::post(&[CONNECTORS]).json(&new)?).await?;
        Ok(Self { pass, id: created.id })
    }

    /// Fails unless the server can sign in and open the folder.
    pub(super) async fn check(pass: &'a Pass, job: &Job<'_>) -> Result<(), Failure> {
        let connection = Self::create_temporary(pass, job).await?;
        let test = async {
            connection.configure(job).await?;
            let call = Call::post(&[CONNECTORS, &connection.id, "test"]);
            Ok::<ConnectorTest, Failure>(pass.engine.client.ask(call).await?)
        };
        let test = Box::pin(test).await;
        connection.delete().await?;
        match test? {
            ConnectorTest { success: true, .. } => Ok(()),
            ConnectorTest { message, error_detail, .. } => {
                Err(unread(error_detail.unwrap_or(message)))
            }
        }
    }

    pub(super) async fn configure(&self, job: &Job<'_>) -> Result<(), Failure> {
        let client = &self.pass.engine.client;
        client.tell(Call::patch(&[CONNECTORS, &self.id]).json(&settings(job))?).await?;
        if let Some(table) = &job.settings.accounts {
            let table = Payload::Whole(table.clone().into(), "text/csv".to_owned());
            let saved: IdentityMappings =
                client.ask(self.mappings(Call::put).payload(table)).await?;
            if let Some(encoding) = saved.assumed_encoding {
                let detail = format!(
                    "The table of accounts is not Unicode, so its encoding was guessed: \
                     {encoding}. If an account in it stays unmapped, save the table as UTF-8."
                );
                self.pass.report(FindingKind::Note, "", detail);
            }
        }
        Ok(())
    }

    pub(super) async fn mark_as_move(&self) -> Result<(), Failure> {
        let call = Call::put(&["admin", "import", "connectors", &self.id]);
        Ok(self.pass.engine.client.tell(call).await?)
    }

    pub(super) fn mappings(&self, method: fn(&[&str]) -> Call) -> Call {
        method(&[CONNECTORS, &self.id, "identity-mappings"])
    }

    pub(super) async fn delete(&self) -> Result<(), Failure> {
        match self.pass.engine.client.tell(Call::delete(&[CONNECTORS, &self.id])).await {
            Err(error) if !is_gone(&error) => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// Runs the connector, counts what it has done, and returns the result.
    pub(super) async fn run(&self, job: &Job<'_>) -> Result<ConnectorRunDetails, Failure> {
        let (client, id) = (&self.pass.engine.client, &self.id);
        // The run of a pass that was stopped goes on without it.
        let runs = client.connector_runs(KIND, id).await?;
        if let Some(earlier) = runs.first().filter(|it| it.status == ConnectorRunStatus::Running) {
            self.wait(job, &earlier.id).await?;
        }
        let started = match self.pass.options.dry_run {
            true => client.start_connector_dry_run(KIND, id).await?,
            false => client.start_connector_run(KIND, id).await?,
        };
        let mut details = self.wait(job, &started.id).await?;
        let may_delete = self.pass.options.allow_deletions && !self.pass.options.dry_run;
        if details.run.held_deletions > 0 && may_delete {
            let conflicts = details.run.conflicts;
            let confirmed = client.confirm_connector_deletions(KIND, id, &details.run).await?;
            details = self.wait(job, &confirmed.id).await?;
            details.run.conflicts += conflicts;
        }
        match details.run.errors.first() {
            Some(error) if details.run.status == ConnectorRunStatus::Failed => {
                Err(unread(error.message.clone()))
            }
            _ => Ok(details),
        }
    }

    async fn wait(&self, job: &Job<'_>, run: &str) -> Result<ConnectorRunDetails, Failure> {
        let (pass, mut pause, mut polls) = (self.pass, POLL_FIRST, 0);
        loop {
            let details = pass.engine.client.connector_run(KIND, &self.id, run).await?;
            let run = &details.run;
            if run.status != ConnectorRunStatus::Running {
                let counts = [("files", run.pulled), ("bytes", run.bytes), ("moved", run.moved)];
                for (name, count) in counts.into_iter().chain([("deleted", run.deleted)]) {
                    pass.count(name, count);
                }
                return Ok(details);
            }
            polls += 1;
            if polls % POLLS_PER_NOTICE == 0 {
                (job.on_notice)(&match run.transfers {
                    0 => "the server is reading the files' names and permissions".to_owned(),
                    total => format!("copied {} of {total} files", run.pulled),
                });
            }
            pass.engine.world.sleep(pause).await;
            pause = backoff::next(pause, POLL_MAX);
        }
    }

    /// Returns the folder that the connector fills. Users can rename it.
    pub(super) async fn folder(&self, share: &str) -> Result<Folder, Failure> {
        let client = &self.pass.engine.client;
        let connector: SmbConnector = client.ask(Call::get(&[CONNECTORS, &self.id])).await?;
        let name = connector.target_path.trim_matches('/');
        let is_it = |item| match item {
            Item::Folder(folder) if folder.name == name => Some(folder),
            _ => None,
        };
        client.all_children(share, "root").await?.into_iter().find_map(is_it).ok_or_else(|| {
            Failure::not_found(format!("the folder {name} is not at the top of its share"))
                .hint("move it back there")
        })
    }
}

fn unread(cause: String) -> Failure {
    let mut text = cause;
    text.insert_str(0, "the server cannot import from the file server: ");
    Failure::new(Exit::Failed, text)
}
