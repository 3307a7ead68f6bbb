//! Runs one bulk operation for all items of a command line, and reports those that fail.

use std::collections::BTreeMap;

use api_client::Client;
use api_types::v1::bulk::{BulkItem, BulkOperation, BulkRequest, BulkResult, BulkStatus};

use crate::cli::commands::{Cli, jobs};
use crate::failure::{Exit, Failure};

#[derive(Default)]
pub(super) struct Selection {
    items: Vec<BulkItem>,
    /// By id, as the user wrote them.
    shown: BTreeMap<String, String>,
    problems: Vec<Failure>,
}

impl Selection {
    pub(super) fn add(&mut self, item: BulkItem, shown: String) {
        self.shown.insert(item.id.clone(), shown);
        self.items.push(item);
    }

    /// Notes why an argument is left out. Fails if the remaining ones would fail too.
    pub(super) fn refuse(&mut self, failure: Failure) -> Result<(), Failure> {
        if failure.exit == Exit::Unavailable {
            return Err(failure);
        }
        self.problems.push(failure);
        Ok(())
    }

    /// Sends the request with the selected items, and returns the results that are no failures.
    pub(super) async fn run(
        &mut self,
        cli: &Cli,
        client: &Client,
        mut request: BulkRequest,
    ) -> Result<Vec<BulkResult>, Failure> {
        if self.items.is_empty() {
            return Ok(Vec::new());
        }
        request.items = std::mem::take(&mut self.items);
        let started = client.start_bulk(&request).await?;
        Ok(self.sort(Box::pin(results(cli, client, started)).await?))
    }

    /// Notes the failures, and returns the other results, except for items in a selected folder.
    pub(super) fn sort(&mut self, mut results: Vec<BulkResult>) -> Vec<BulkResult> {
        for result in &mut results {
            let Some(error) = result.error.take() else { continue };
            let failure = Failure::refused(error);
            self.problems
                .push(failure.with_subject(self.shown.get(&result.id).unwrap_or(&result.id)));
        }
        results.retain(|result| matches!(result.status, BulkStatus::Done | BulkStatus::Unchanged));
        results
    }

    /// Fails if any item has. `verb` says what did not happen to it, such as "deleted".
    pub(super) fn finish(mut self, cli: &Cli, verb: &str) -> Result<(), Failure> {
        if self.problems.len() < 2 {
            return self.problems.pop().map_or(Ok(()), Err);
        }
        let lines = self.problems.iter().map(|problem| format!("error: {}", problem.line()));
        cli.output.first_messages(lines);
        let message = format!("{} items were not {verb}", self.problems.len());
        Err(Failure { message: message.into(), causes: Vec::new(), ..self.problems.swap_remove(0) })
    }
}

/// Waits for an operation that has become a job.
pub(super) async fn results(
    cli: &Cli,
    client: &Client,
    started: BulkOperation,
) -> Result<Vec<BulkResult>, Failure> {
    let Some(job) = started.job else { return Ok(started.results) };
    let job = jobs::wait(cli, client, job).await?;
    Ok(client.bulk_results(&job.id).await?)
}
