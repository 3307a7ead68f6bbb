//! `scaidrive lock`, `unlock` and `locks`.

use api_types::v1::Item;
use api_types::v1::locks::{CreateLock, Lock, LockSource};

use crate::cli::commands::Cli;
use crate::cli::table::Table;
use crate::failure::{Exit, Failure};
use crate::place::Place;

pub(super) async fn lock(
    cli: &Cli,
    text: &str,
    hours: u32,
    note: Option<String>,
) -> Result<(), Failure> {
    let client = cli.client()?;
    let place = Place::read(&client, text).await?;
    let item = place.find_item(&client).await?;
    let lock =
        client.lock(&item, &CreateLock { note, timeout_seconds: Some(hours * 3_600) }).await?;
    let until = cli.output.time(lock.expires_at);
    cli.output.show(&lock, || vec![format!("locked {} until {until}", place.shown())])
}

/// Removes the caller's locks on the item itself or, with `force`, everybody's.
pub(super) async fn unlock(cli: &Cli, text: &str, force: bool) -> Result<(), Failure> {
    let client = cli.client()?;
    let place = Place::read(&client, text).await?;
    let (id, covering) = if place.is_share_root() {
        let mut locks = client.share_locks(&place.share.id).await?;
        locks.retain(|lock| lock.resource_id == place.share.id);
        (place.share.id.clone(), locks)
    } else {
        let item: Item = place.find_item(&client).await?;
        (item.id().to_owned(), client.item_locks(&item).await?)
    };
    let (mut locks, above): (Vec<Lock>, Vec<Lock>) =
        covering.into_iter().partition(|lock| lock.resource_id == id);
    let Some(holder) = locks.first().map(|lock| lock.holder_name.clone()) else {
        let failure = Failure::not_found(format!("{} has no lock of its own", place.shown()));
        return Err(match above.first() {
            Some(lock) => failure.hint(format!("the folder {} is locked", lock.path)),
            None => failure,
        });
    };
    if !force {
        let me = client.me().await?.id;
        locks.retain(|lock| lock.holder_id == me);
    }
    if locks.is_empty() {
        let failure = Failure::new(Exit::NotAllowed, format!("{holder} holds this lock"));
        return Err(failure.hint("an admin of the share can break it with --force"));
    }
    for lock in &locks {
        client.unlock(lock, force).await?;
    }
    cli.output.show(&locks, || vec![format!("unlocked {}", place.shown())])
}

pub(super) async fn list(cli: &Cli, text: &str) -> Result<(), Failure> {
    let client = cli.client()?;
    let place = Place::read(&client, text).await?;
    let mut locks = match place.start_item() {
        None => client.share_locks(&place.share.id).await?,
        Some(Item::Folder(folder)) => client.locks_below(&place.share.id, &folder.id).await?,
        Some(file) => client.item_locks(file).await?,
    };
    // A script that reads the locks must not take an open file for a locked one.
    if !cli.output.json && place.start_item().is_none() {
        locks.extend(client.open_files(&place.share.id).await.unwrap_or_default());
    }
    // Keeps the locks on the path, below it, and the recursive ones above it.
    locks.retain_mut(|lock| {
        let Some(path) = place.written_path(&lock.path) else { return true };
        lock.path = path;
        let names: Vec<&str> = lock.path.split('/').filter(|name| !name.is_empty()).collect();
        let is_on_path = names.iter().zip(&place.names).all(|(a, b)| place.key(a) == place.key(b));
        is_on_path && (lock.is_recursive || names.len() >= place.names.len())
    });
    locks.sort_by(|a, b| a.path.cmp(&b.path));
    if cli.output.json {
        return locks.iter().try_for_each(|lock| cli.output.document(lock));
    }
    let mut table = Table::new(&["PATH", "HOLDER", "THROUGH", "EXPIRES", "NOTE"]);
    for lock in &locks {
        let source = match lock.source {
            LockSource::Webdav => "WebDAV",
            LockSource::Editor => "editor",
            LockSource::Sync => "open, not locked",
            _ => "manual",
        };
        let (until, note) = (cli.output.time(lock.expires_at), lock.note.as_deref());
        table.row(&[&lock.path, &lock.holder_name, source, &until, note.unwrap_or_default()]);
    }
    cli.output.table(&table, "No locks.")
}
