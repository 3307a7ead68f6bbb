//! Lists, cancels and waits for the server's background jobs.

use api_client::{CallError, Client};
use api_types::v1::jobs::{Job, JobProgress, JobScope, JobStatus};
use node_base::{Duration, backoff};

use crate::cli::args::{JobCommand, ScopeArgument};
use crate::cli::commands::Cli;
use crate::cli::table::Table;
use crate::failure::{Exit, Failure};

/// The interval between polls doubles from the first value up to the second.
pub(super) const POLL_FIRST: Duration = Duration::from_millis(50);
pub(super) const POLL_MAX: Duration = Duration::from_millis(500);

pub(crate) async fn run(
    cli: &Cli,
    command: Option<JobCommand>,
    scope: ScopeArgument,
) -> Result<(), Failure> {
    let client = cli.client()?;
    match command {
        None => list(cli, &client, scope).await,
        Some(JobCommand::Cancel { id }) => {
            let job = client.cancel_job(&id).await.map_err(|error| unknown(error, &id))?;
            let line = match job.status {
                JobStatus::Cancelled => format!("cancelled job {id}"),
                JobStatus::Queued | JobStatus::Running => format!("asked job {id} to stop"),
                JobStatus::Succeeded | JobStatus::Failed => {
                    format!("job {id} has already {}", status(job.status))
                }
            };
            cli.output.show(&job, || vec![line])
        }
        Some(JobCommand::Wait { id }) => {
            let job = client.job(&id).await.map_err(|error| unknown(error, &id))?;
            let job = wait(cli, &client, job).await?;
            cli.output.show(&job, || vec![format!("job {id} succeeded")])
        }
    }
}

fn unknown(error: CallError, id: &str) -> Failure {
    if error.status() != Some(404) {
        return error.into();
    }
    Failure::not_found(format!("job {id} not found")).hint("list your jobs: scaidrive jobs")
}

async fn list(cli: &Cli, client: &Client, scope: ScopeArgument) -> Result<(), Failure> {
    let scope = match scope {
        ScopeArgument::Own => JobScope::Own,
        ScopeArgument::Tenant => JobScope::Tenant,
        ScopeArgument::Cluster => JobScope::Cluster,
    };
    let jobs = client.jobs(scope).await?;
    if cli.output.json {
        return jobs.iter().try_for_each(|job| cli.output.document(job));
    }
    let mut table = Table::new(&["ID", "KIND", "STATUS", "PROGRESS", "STARTED", "ERROR"]);
    for job in &jobs {
        let progress = match job.progress {
            JobProgress { done, total: Some(total) } => format!("{done}/{total}"),
            JobProgress { done, total: None } => done.to_string(),
        };
        let error = job.error.as_ref().map_or("-", |error| &error.message);
        let started = cli.output.time(job.created_at);
        table.row(&[&job.id, &job.kind, status(job.status), &progress, &started, error]);
    }
    cli.output.table(&table, "No jobs.")
}

fn status(status: JobStatus) -> &'static str {
    match status {
        JobStatus::Queued => "queued",
        JobStatus::Running => "running",
        JobStatus::Succeeded => "succeeded",
        JobStatus::Failed => "failed",
        JobStatus::Cancelled => "cancelled",
    }
}

/// Shows a job's progress until it ends. Returns the job if it succeeded.
pub(super) async fn wait(cli: &Cli, client: &Client, mut job: Job) -> Result<Job, Failure> {
    let id = job.id.clone();
    let bar = cli.output.item_bar();
    if !job.status.is_final() {
        bar.println(format!("running on the server; to stop it: scaidrive jobs cancel {id}"));
    }
    let mut interval = POLL_FIRST;
    while !job.status.is_final() {
        match job.progress.total {
            Some(total) => bar.set_length(total),
            None => bar.unset_length(),
        }
        bar.set_position(job.progress.done);
        cli.world.sleep(interval).await;
        interval = backoff::next(interval, POLL_MAX);
        job = client.job(&id).await.map_err(|error| {
            bar.finish_and_clear();
            Failure::from(error).hint(format!("the job continues: scaidrive jobs wait {id}"))
        })?;
    }
    bar.finish_and_clear();
    match (job.status, &job.error) {
        (JobStatus::Succeeded, _) => Ok(job),
        (JobStatus::Failed, Some(error)) => {
            let failure = Failure::refused(error.clone().into());
            Err(failure.with_subject(&format!("job {id} failed")))
        }
        (ended, _) => Err(Failure::new(Exit::Failed, format!("job {id}: {}", status(ended)))),
    }
}
