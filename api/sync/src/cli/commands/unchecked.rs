//! Lists and confirms the files that content rules could not check.

use api_client::Client;
use api_types::v1::ResourceType;
use api_types::v1::content_rules::{ConfirmUncheckedFiles, UncheckedCause};

use super::links::resource;
use crate::cli::commands::Cli;
use crate::cli::table::Table;
use crate::failure::{Exit, Failure};
use crate::place::Place;

pub(super) async fn run(
    cli: &Cli,
    client: &Client,
    text: &str,
    confirms: bool,
) -> Result<(), Failure> {
    let (kind, id) = resource(client, &Place::read(client, text).await?).await?;
    let list = client.unchecked_files(kind, &id).await?;
    let mut confirmed = list.files.clone();
    confirmed.retain(|file| confirms && file.cause != UncheckedCause::Pending);
    if !confirmed.is_empty() {
        client.confirm_unchecked_files(kind, &id, &ConfirmUncheckedFiles::new(&confirmed)).await?;
    }
    if cli.output.json {
        list.files.iter().try_for_each(|file| cli.output.document(file))?;
    } else {
        let mut table = Table::new(&["PATH", "CAUSE", "STATE"]);
        let state = if confirms { "confirmed" } else { "needs confirmation" };
        for file in &list.files {
            let (cause, state) = match file.cause {
                UncheckedCause::Pending => ("scanned pages", "waits for OCR"),
                UncheckedCause::Scanned => ("scanned pages", state),
                _ => ("cannot be read", state),
            };
            table.row(&[&file.path, cause, state]);
        }
        cli.output.table(&table, "No unchecked files were found.")?;
    }
    match list.is_complete {
        true => Ok(()),
        false => Err(Failure::new(Exit::Failed, "not all files were examined")
            .hint("repeat the command, or run it for each subfolder")),
    }
}

/// Says that a folder which was just shared has unchecked files.
pub(super) async fn warn(cli: &Cli, client: &Client, kind: ResourceType, id: &str, shown: &str) {
    let Ok(list) = client.unchecked_files(kind, id).await else { return };
    if !list.files.is_empty() {
        cli.output.message(&format!(
            "warning: the content rules could not check {} of the files, so visitors may not get \
             them; see: scaidrive link unchecked {shown}",
            list.files.len()
        ));
    }
}
