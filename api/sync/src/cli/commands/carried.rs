//! `scaidrive acl carried` and `acl release`.

use api_client::Client;
use api_types::v1::predecessors::{CarriedRestriction, CarryReason};

use crate::cli::commands::Cli;
use crate::cli::table::Table;
use crate::failure::Failure;
use crate::place::Place;
use crate::reconcile::outcome::counted;

/// The most items of one request.
const BATCH: usize = 1_000;

/// Returns the items at and below a place, each with whether the place names it.
async fn find(client: &Client, place: &Place) -> Result<Vec<(CarriedRestriction, bool)>, Failure> {
    let all = client.carried_restrictions(&place.share.id).await?.into_iter();
    let within = all.filter_map(|item| {
        let path = place.written_path(&item.path)?;
        let names = Vec::from_iter(path.split('/').filter(|name| !name.is_empty()));
        let is_on_path = names.iter().zip(&place.names).all(|(a, b)| place.key(a) == place.key(b));
        (is_on_path && names.len() >= place.names.len())
            .then_some((item, names.len() == place.names.len()))
    });
    Ok(within.collect())
}

pub(super) async fn list(cli: &Cli, client: &Client, text: &str) -> Result<(), Failure> {
    let items = find(client, &Place::read(client, text).await?).await?;
    if cli.output.json {
        return items.iter().try_for_each(|(item, _)| cli.output.document(item));
    }
    let mut table = Table::new(&["PATH", "REASON", "FROM", "SINCE"]);
    for (item, _) in &items {
        let reason = match item.reason {
            CarryReason::Content => "same content",
            CarryReason::Backup => "backup",
            CarryReason::Path => "same path",
            CarryReason::Temporary => "temporary file",
            CarryReason::Guess => "guess",
            _ => "unknown",
        };
        let (from, since) =
            (item.predecessor_name.as_deref(), cli.output.time(item.carried_over_at));
        table.row(&[&item.path, reason, from.unwrap_or("-"), &since]);
    }
    cli.output.table(&table, "No restrictions were carried over.")
}

pub(super) async fn release(
    cli: &Cli,
    client: &Client,
    text: &str,
    guesses: bool,
) -> Result<(), Failure> {
    let place = Place::read(client, text).await?;
    let (mut ids, mut paths) = (Vec::new(), Vec::new());
    for (item, is_named) in find(client, &place).await? {
        let is_meant = if guesses { item.reason == CarryReason::Guess } else { is_named };
        if is_meant && !is_named && !item.can_release {
            cli.output
                .message(&format!("skipped: {}: you cannot manage its permissions", item.path));
        } else if is_meant && !is_named && item.has_other_entries {
            let path = &item.path;
            cli.output
                .message(&format!("skipped: {path}: it has other entries; release it by name"));
        } else if is_meant {
            ids.push(item.resource_id);
            paths.push(item.path);
        }
    }
    if ids.is_empty() && !guesses {
        let failure = format!("{} has no restrictions from another item", place.shown());
        return Err(Failure::not_found(failure)
            .hint("`scaidrive acl carried` lists such items; --guesses releases many at once"));
    }
    for batch in ids.chunks(BATCH) {
        client.release_restrictions(&place.share.id, batch).await?;
    }
    let document = serde_json::json!({ "released": paths });
    cli.output.show(&document, || vec![format!("released {}", counted(paths.len(), "item"))])
}
