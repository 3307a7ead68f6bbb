//! Imports users' favorites. Each is added once, so one that its user removes stays removed.

use api_sync_engine::Failure;
use api_types::v1::import::ImportFavorite;

use super::{Ledger, is_gone, resource};
use crate::findings::FindingKind;
use crate::manifest::{Favorite, Record};
use crate::pass::Pass;
use crate::people;

fn favorites(pass: &Pass) -> Result<impl Iterator<Item = Result<Favorite, Failure>>, Failure> {
    Ok(pass.records()?.filter_map(|record| match record {
        Ok(Record::Favorite(favorite)) => Some(Ok(favorite)),
        Ok(_) => None,
        Err(failure) => Some(Err(failure)),
    }))
}

/// The key is the record itself, because ids can contain any separator.
fn key_of(favorite: &Favorite) -> String {
    serde_json::to_string(favorite).expect("a favorite is plain data")
}

fn request(
    pass: &Pass,
    favorite: &Favorite,
    is_set: bool,
) -> Result<Option<ImportFavorite>, Failure> {
    let (placed, user) =
        (pass.journal.item(&favorite.item)?, people::user_id(pass, &favorite.user)?);
    Ok(placed.zip(user).map(|(placed, user)| ImportFavorite::new(user, resource(placed), is_set)))
}

pub(super) async fn import(pass: &Pass) -> Result<(), Failure> {
    let ledger = Ledger { pass, table: "extras.favorites", total: "favorites" };
    for favorite in favorites(pass)? {
        let favorite = favorite?;
        let key = key_of(&favorite);
        ledger.mark_listed(&key)?;
        ledger.announce(&key, &favorite.item)?;
    }
    pass.commit().await?;
    for favorite in favorites(pass)? {
        add(ledger, &favorite?).await?;
    }
    for row in ledger.unlisted() {
        let (key, row) = row?;
        let Ok(favorite) = serde_json::from_str::<Favorite>(&key) else { continue };
        if let Some(request) = request(pass, &favorite, false)?.filter(|_| !pass.options.dry_run)
            && let Err(error) = pass.engine.client.import_favorite(&request).await
        {
            pass.fail(row.path, error)?;
            continue;
        }
        pass.count(ledger.total, 1);
        pass.journal.remove(ledger.table, &key)?;
    }
    Ok(())
}

async fn add(ledger: Ledger<'_>, favorite: &Favorite) -> Result<(), Failure> {
    let (pass, key) = (ledger.pass, key_of(favorite));
    let Some(request) = request(pass, favorite, true)? else {
        ledger.report_unplaced(&favorite.item, "a favorite");
        return Ok(());
    };
    let Some(row) = ledger.pending(&key, &request)? else { return Ok(()) };
    match pass.engine.client.import_favorite(&request).await {
        Ok(()) => {
            pass.count(ledger.total, 1);
            pass.journal.put(ledger.table, &key, &row)
        }
        // The source keeps the favorites of items that their user can no longer see.
        Err(error) if is_gone(&error) || error.status() == Some(422) => {
            let (user, cause) = (&favorite.user, Failure::from(error).line());
            let detail = format!("a favorite of {user} was not imported: {cause}");
            pass.report(FindingKind::LeftBehind, pass.path(&favorite.item), detail);
            Ok(())
        }
        Err(error) => pass.fail(pass.path(&favorite.item), error),
    }
}
