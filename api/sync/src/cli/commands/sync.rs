//! `scaidrive sync`: sets up a synced folder, and runs a single round for `--once`.

use std::path::Path;

use api_client::Client;
use futures_util::future::join;

use crate::cli::commands::{Cli, install, watch};
use crate::cli::output::Output;
use crate::cli::source_warning::warn_about_contents;
use crate::cli::sync_args::SyncArguments;
use crate::cli::sync_report::Reporter;
use crate::cli::{input, session, sync_moves};
use crate::failure::{Exit, Failure};
use crate::folder::registry::{Record, Registry};
use crate::folder::target::Target;
use crate::folder::{KeptChoice, SyncedFolder, check, claim};
use crate::local::filter::{Selection, folder_path};
use crate::native::host;
use crate::place::{Found, Nearby, Place};
use crate::reconcile::pair::FilterChange;
use crate::reconcile::sync;
use crate::state::{CACHE_BYTES, Edit, State};
use crate::transfer::scope::Scope;

pub(crate) async fn sync(cli: &Cli, mut arguments: SyncArguments) -> Result<(), Failure> {
    for pattern in arguments.exclude.clone() {
        let anchored = anchor_local_path(&arguments.folder, &pattern);
        let added = anchored.filter(|it| !arguments.exclude.contains(it));
        arguments.exclude.extend(added);
    }
    if arguments.install {
        return Box::pin(install::install(cli, &arguments)).await;
    }
    if arguments.uninstall {
        return install::uninstall(cli, &arguments.folder);
    }
    let client = cli.client()?;
    let _borrowed = crate::control::borrow_folder(&cli.world, &arguments.folder).await;
    if !arguments.once {
        return watch::watch(cli, &client, &arguments).await;
    }
    let (target, records) = Box::pin(find(cli, &client, &arguments)).await?;
    let (id, place) = (item_id(&target).to_owned(), target.place.clone());
    // The warning asks for no decision, so the first transfer need not wait for it.
    let warning = warn_about_contents(cli.output, &client, (&id, &place));
    let synced = async {
        let folder = open_target(cli, &client, &arguments, target, &records).await?;
        sync_once(cli, client.clone(), &folder).await
    };
    let (warned, synced) = join(Box::pin(warning), Box::pin(synced)).await;
    synced.and(warned)
}

async fn sync_once(cli: &Cli, client: Client, folder: &SyncedFolder) -> Result<(), Failure> {
    let engine = cli.engine(client);
    let round = sync::once(&engine, &folder.pair, &folder.state);
    let outcome = folder.checking_access(&engine.client, round).await;
    engine.progress.finish_and_clear();
    let outcome = outcome?;
    let failure = outcome.failure().or_else(|| sync_moves::failure(&outcome));
    let failure = failure.or_else(|| outcome.decision_failure(&folder.pair.root));
    let last_hint = failure.as_ref().and_then(|failure| failure.hint.as_deref());
    Reporter::default().report(cli.output, &outcome, last_hint);
    folder.record(&outcome, cli.world.wall())?;
    cli.output.figures(&engine.figures())?;
    failure.map_or(Ok(()), Err)
}

/// Opens the folder that the arguments name.
pub(super) async fn open(
    cli: &Cli,
    client: &Client,
    arguments: &SyncArguments,
) -> Result<SyncedFolder, Failure> {
    let (target, records) = Box::pin(find(cli, client, arguments)).await?;
    warn_about_contents(cli.output, client, (item_id(&target), &target.place)).await?;
    Box::pin(open_target(cli, client, arguments, target, &records)).await
}

fn item_id(target: &Target) -> &str {
    if target.folder_id.is_empty() { &target.share_id } else { &target.folder_id }
}

/// Returns the remote folder that the arguments name, and the records of the local one.
async fn find(
    cli: &Cli,
    client: &Client,
    arguments: &SyncArguments,
) -> Result<(Target, Vec<Record>), Failure> {
    let path = check::resolve(host(), &arguments.folder).unwrap_or_default().1;
    let records = cli.world.blocking(move || {
        let is_meant = |it: &&Record| it.is_at(host(), &path) || it.root() == Some(&path);
        let is_meant = |it: &&Record| is_meant(it) || (it.was_at(&path) && !path.exists());
        Registry::lock(host())
            .map(|all| all.current().filter(is_meant).cloned().collect::<Vec<_>>())
    });
    let records = records.await?;
    let target = Box::pin(target(cli, client, arguments, &records)).await?;
    Selection::new(&arguments.exclude, &[])
        .map_err(|error| Failure::usage(format!("--exclude: {error}")))?;
    Ok((target, records))
}

async fn open_target(
    cli: &Cli,
    client: &Client,
    arguments: &SyncArguments,
    target: Target,
    records: &[Record],
) -> Result<SyncedFolder, Failure> {
    let (world, output) = (&cli.world, cli.output);
    let known = records.iter().find(|it| it.syncs_with(&target.share_id, &target.folder_id));
    let has_new_owner =
        known.zip(target.owner.as_ref()).is_some_and(|(it, owner)| !it.owners.contains(owner));
    let mut folder = match check::root(host(), &arguments.folder) {
        Ok(root) => {
            Box::pin(SyncedFolder::open_with(world, host(), client, root, target, CACHE_BYTES))
                .await?
        }
        Err(failure) => {
            let moved = known.and_then(|it| Some((it, claim::original(host(), it, it.root()?)?)));
            let Some((record, path)) = moved else { return Err(failure) };
            if arguments.once {
                let path = path.display();
                return Err(failure.hint(format!("it was moved: sync {path} to continue")));
            }
            // A service keeps passing the path with which it was installed.
            let scope = Scope::new(world.clone());
            Box::pin(SyncedFolder::reopen_with(&scope, host(), client, &record.id, CACHE_BYTES))
                .await?
        }
    };
    // The server can wipe only the credentials that it knows a device by.
    if has_new_owner && let Err(error) = Box::pin(folder.pair.device.register(client)).await {
        tracing::debug!(%error, "cannot register this device");
    }
    crate::control::AppFiles::locate()?.record_mode(folder.id(), !arguments.once);
    folder.notices.drain(..).for_each(|notice| output.message(&notice));
    let pair = &mut folder.pair;
    (pair.accept_deletions, pair.merge) = (arguments.accept_deletions, arguments.merge);
    pair.moves = sync_moves::policy(arguments, output, &pair.root);
    pair.filters = filter_change(arguments);
    // A continuous sync repeats its flags, so they are no decision on the patterns that it added.
    if arguments.once && arguments.reset_filters {
        let mut filters = folder.state.filters()?;
        if !std::mem::take(&mut filters.followed).is_empty() {
            folder.state.write(&[Edit::Filters(filters)])?;
        }
    }
    for (paths, upload) in [(&arguments.upload, true), (&arguments.keep_local, false)] {
        for typed in paths {
            let choice = KeptChoice { path: folder_path(typed), cause: None, upload };
            choice.store(&folder.pair, &folder.state).map_err(|failure| match failure.exit {
                Exit::NotFound => Failure::not_found(format!("no item is kept local at {typed}"))
                    .hint(
                        "give a path relative to the synced folder, as `scaidrive status` lists it",
                    ),
                _ => failure,
            })?;
        }
    }
    announce_filters(&folder.state, &folder.pair.filters, output)?;
    Ok(folder)
}

/// Finds the remote folder. A name that the local folder's `records` were synced under keeps its
/// meaning after a rename, so that a service does not stop, or upload into a namesake.
async fn target(
    cli: &Cli,
    client: &Client,
    arguments: &SyncArguments,
    records: &[Record],
) -> Result<Target, Failure> {
    let typed = &arguments.place;
    let (share, path) = typed.split_once(":/").unwrap_or((typed.trim_end_matches(':'), ""));
    let name = format!("{share}:/{}", path.trim_matches('/'));
    let mut found = Box::pin(look_up(client, typed)).await;
    let renamed = match &found {
        Ok(now) if records.iter().any(|it| it.syncs_with(&now.share_id, &now.folder_id)) => None,
        Ok(_) => records.iter().find(|it| it.names.last() == Some(&name)),
        Err(failure) if matches!(failure.exit, Exit::NotFound | Exit::Conflict) => {
            records.iter().find(|it| it.names.contains(&name))
        }
        Err(_) => None,
    };
    if let Some(record) = renamed {
        match Box::pin(Target::of(host(), client, record)).await {
            Ok(target) => {
                let place = &target.place;
                cli.output.message(&format!("Syncing with {place}, known here as {typed}."));
                found = Ok(target);
            }
            Err(failure) if failure.needs_user_action => {}
            Err(failure) => return Err(failure),
        }
    }
    let (servers, filters) = (session::servers(&cli.global)?, filter_change(arguments));
    let saved = session::load()?.map(|saved| saved.access_token);
    let has_own_token = cli.global.token.as_ref().is_some_and(|it| Some(input::token(it)) != saved);
    let owner = session::credential(&cli.global).map(|credential| credential.owner);
    Ok(Target { servers, has_own_token, owner, name: Some(name), filters, ..found? })
}

async fn look_up(client: &Client, typed: &str) -> Result<Target, Failure> {
    let (place, mut ahead) = Place::read_ahead(client, typed, &[Nearby::Itself]).await?;
    if place.start_item().is_some() {
        let item = place.find_item(client).await?;
        let target = Box::pin(Target::fetch(client, &place.share.id, item.id())).await?;
        return Ok(Target { is_shared: target.is_shared || place.is_shared(), ..target });
    }
    let folder_id = match ahead.find(client, &place).await? {
        Found::Root => String::new(),
        found => match found.folder_id() {
            Some(id) => id.to_owned(),
            None => return Err(Failure::usage(format!("{} is not a folder", place.shown()))),
        },
    };
    Ok(Target {
        servers: Vec::new(),
        has_own_token: false,
        owner: None,
        place: place.shown(),
        policy: place.policy(),
        share_id: place.share.id,
        folder_id,
        file_name: None,
        is_shared: false,
        name: None,
        filters: FilterChange::default(),
    })
}

/// Returns the pattern for an `--exclude` that starts with the synced folder's own path, as a shell
/// completes it. As given, it would match nothing.
fn anchor_local_path(folder: &Path, pattern: &str) -> Option<String> {
    let (root, path) = (host().absolute(folder).ok()?, Path::new(pattern));
    let start = path.ancestors().find(|it| host().absolute(it).is_ok_and(|it| it == root))?;
    // In the folder `app`, `app/x` can also mean an item of a subfolder `app`.
    let exists = |path: &Path| matches!(host().lookup(path), Ok(Some(_)));
    let has_namesake = || !start.starts_with("..") && exists(&root.join(start));
    if path.is_relative() && (!exists(path) || has_namesake()) {
        return None;
    }
    let rest = folder_path(path.strip_prefix(start).ok()?.to_str()?);
    (!rest.is_empty()).then(|| format!("/{rest}"))
}

fn filter_change(arguments: &SyncArguments) -> FilterChange {
    let is_reset = arguments.reset_filters;
    let given = |values: &Vec<String>| (is_reset || !values.is_empty()).then(|| values.clone());
    let no_default_excludes = arguments.no_default_excludes;
    FilterChange {
        exclude: given(&arguments.exclude),
        select: given(&arguments.select),
        no_default_excludes: (is_reset || no_default_excludes).then_some(no_default_excludes),
    }
}

/// Names the filters that apply without being on the command line.
fn announce_filters(state: &State, change: &FilterChange, output: Output) -> Result<(), Failure> {
    let stored = state.filters()?;
    let select = stored.select.iter().filter(|_| change.select.is_none());
    let exclude =
        stored.exclude.iter().filter(|it| change.exclude.is_none() || stored.followed.contains(it));
    let mut flags: Vec<String> = select.map(|it| format!("--select '{}'", it.path)).collect();
    flags.extend(exclude.map(|pattern| format!("--exclude '{pattern}'")));
    if !flags.is_empty() {
        let flags = flags.join(" ");
        output.message(&format!("Using remembered filters (--reset-filters clears them): {flags}"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::anchor_local_path;

    /// Tests run in the package's folder.
    #[test]
    fn an_exclude_may_start_with_the_path_of_the_synced_folder() {
        for (folder, pattern, expected) in [
            ("src", concat!(env!("CARGO_MANIFEST_DIR"), "/src/new/*.key"), Some("/new/*.key")),
            ("src", "./src/cli/", Some("/cli")),
            ("src", "src/**", None),
            ("src", "src", None),
            ("src", "/cli", None),
            (".", "./src", None),
        ] {
            let anchored = anchor_local_path(Path::new(folder), pattern);
            assert_eq!(anchored.as_deref(), expected, "{pattern}");
        }
    }
}
