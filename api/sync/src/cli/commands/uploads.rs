//! `scaidrive uploads`.

use crate::cli::commands::Desk;
use crate::cli::output::size;
use crate::cli::table::Table;
use crate::failure::Failure;

pub(super) async fn run(desk: &Desk, cancel: &[String]) -> Result<(), Failure> {
    if cancel.is_empty() {
        return list(desk).await;
    }
    let client = desk.client()?;
    for id in cancel {
        client.abort_upload(id).await?;
        desk.output.message(&format!("cancelled {id}"));
    }
    Ok(())
}

async fn list(desk: &Desk) -> Result<(), Failure> {
    let uploads = desk.client()?.open_uploads().await?;
    if desk.output.json {
        return uploads.iter().try_for_each(|upload| desk.output.document(upload));
    }
    let mut table = Table::new(&["NAME", "SIZE", "LAST ACTIVE", "ID"]).right(&[1]);
    for upload in &uploads {
        let name = upload.file_name.as_deref().unwrap_or("(unavailable)");
        let active = desk.output.time(upload.last_active_at);
        table.row(&[name, &size(upload.file_size), &active, &upload.session_id]);
    }
    desk.output.table(&table, "No open uploads.")
}
