//! Warns before a deletion reaches a connector's file server or SharePoint library.

use api_client::Client;
use api_types::v1::connectors::{AffectedSource, AffectedSourceQuery, ConnectorType};

use crate::cli::output::Output;
use crate::failure::{Exit, Failure};

/// Says where the files are deleted, or returns `None` if the change stays in ScaiDrive.
async fn find_sources(
    client: &Client,
    query: &AffectedSourceQuery,
) -> Result<Option<String>, Failure> {
    let sources = Box::pin(client.affected_sources(query)).await?;
    let describe = |AffectedSource { name, kind, .. }| match kind {
        ConnectorType::Sharepoint => format!("in SharePoint (connector '{name}')"),
        _ => format!("on the file server (connector '{name}'), which may have no trash"),
    };
    Ok(sources.into_iter().map(describe).reduce(|all, next| format!("{all}, and {next}")))
}

/// Warns if deleting an item, or moving it to `destination`, deletes it at a source. A person at a
/// terminal must then confirm, unless `is_confirmed`.
pub(crate) async fn confirm_removal(
    output: Output,
    client: &Client,
    (id, shown): (&str, &str),
    destination: Option<&str>,
    is_confirmed: bool,
) -> Result<(), Failure> {
    let destination_id = destination.map(str::to_owned);
    let query = AffectedSourceQuery { resource_ids: id.to_owned(), destination_id, contents: None };
    let Some(sources) = find_sources(client, &query).await? else { return Ok(()) };
    output.message(&match destination {
        Some(_) => format!("warning: this move deletes {shown} {sources}"),
        None => format!("warning: this also deletes {shown} {sources}"),
    });
    if is_confirmed || output.confirm() {
        return Ok(());
    }
    Err(Failure::new(Exit::Failed, format!("cancelled; {shown} is unchanged")))
}

/// Warns if deletions below a folder or share reach a source.
pub(crate) async fn warn_about_contents(
    output: Output,
    client: &Client,
    (id, shown): (&str, &str),
) -> Result<(), Failure> {
    let (resource_ids, contents) = (id.to_owned(), Some(true));
    let query = AffectedSourceQuery { resource_ids, destination_id: None, contents };
    if let Some(sources) = find_sources(client, &query).await? {
        output.message(&format!(
            "warning: {shown} has files of a connector; deleting them or moving them out also \
             deletes them {sources}"
        ));
    }
    Ok(())
}
