//! Conflicts: what two sides did that does not go together.

use api_client::{CallError, Client};
use api_types::v1::ItemType;
use api_types::v1::conflicts::{Conflict, ConflictType, Strategy};
use api_types::v1::folders::FolderQuery;

use crate::cli::commands::Desk;
use crate::cli::sync_args::{ConflictCommand, StrategyArgument};
use crate::failure::Failure;

pub(crate) async fn run(desk: &Desk, command: Option<ConflictCommand>) -> Result<(), Failure> {
    let client = desk.client()?;
    let Some(ConflictCommand::Resolve { id, strategy }) = command else {
        return list(desk, &client).await;
    };
    let strategy = match strategy {
        StrategyArgument::ServerWins => Strategy::ServerWins,
        StrategyArgument::ClientWins => Strategy::ClientWins,
        StrategyArgument::LastWriterWins => Strategy::LastWriterWins,
        StrategyArgument::KeepBoth => Strategy::KeepBoth,
    };
    let settled = client.resolve_conflict(&id, strategy).await?;
    desk.output.show(&settled, || vec![format!("settled {}", settled.id)])
}

async fn list(desk: &Desk, client: &Client) -> Result<(), Failure> {
    for conflict in client.open_conflicts().await? {
        if desk.output.json {
            desk.output.document(&conflict)?;
            continue;
        }
        let path = match path(client, &conflict).await {
            Ok(path) => path,
            // It may be gone, or closed to the caller.
            Err(error) if error.status().is_some() => conflict.resource_id.clone(),
            Err(error) => return Err(error.into()),
        };
        let what = what(conflict.conflict_type);
        desk.output.line(&format!("{}  {}  {path}: {what}", conflict.id, conflict.created_at.0))?;
    }
    Ok(())
}

async fn path(client: &Client, conflict: &Conflict) -> Result<String, CallError> {
    let id = &conflict.resource_id;
    Ok(match conflict.resource_type {
        ItemType::File => client.file(id).await?.path,
        ItemType::Folder => client.folder(id, &FolderQuery::default()).await?.path,
    })
}

fn what(kind: ConflictType) -> &'static str {
    match kind {
        ConflictType::Content => "both sides changed it",
        ConflictType::Name => "two things were to have this name",
        ConflictType::EditDelete => "it was changed, and deleted on the server",
        ConflictType::DeleteEdit => "it was deleted, and changed on the server",
        ConflictType::Move => "both sides moved it",
    }
}
