//! One function for each command.

mod access;
mod acl;
pub(crate) mod antivirus;
mod app_passwords;
mod audit;
mod belongings;
mod browse;
mod bulk;
mod carried;
mod change;
mod conflicts;
mod connectors;
mod content_rules;
mod copy;
mod desktop;
mod devices;
mod directory;
mod docs;
mod ended_links;
mod history;
mod holds;
mod import;
pub(crate) mod import_sources;
mod install;
mod jobs;
mod links;
mod locks;
mod login;
mod lost_access;
mod members;
mod merge_accounts;
pub(crate) mod notices;
mod offboard;
mod quota;
mod retention;
mod rewind;
mod search;
mod shares;
mod sharing;
mod sign_in_policy;
mod status;
mod sync;
mod tenants;
mod text;
mod trash;
mod unchecked;
mod uploads;
mod watch;
mod webhooks;
mod wipe;
mod wipe_limits;

use api_client::Client;
use node_world::World;

use crate::cli::args::{Arguments, Command, Global};
use crate::cli::output::{Output, TransferBar};
use crate::cli::{attributes, comments, server_url, session};
use crate::failure::{Exit, Failure};
use crate::native::host;
use crate::transfer::engine::Engine;

/// The runtime, global options and output that every command uses.
pub(crate) struct Cli {
    pub(crate) world: World,
    pub(crate) global: Global,
    pub(crate) output: Output,
}

impl Cli {
    /// Returns an engine that draws a progress bar.
    fn engine(&self, client: Client) -> Engine {
        let bar = Box::new(TransferBar(self.output.bar()));
        Engine::new(client, self.world.clone(), host().clone()).with_display(bar)
    }

    pub(crate) fn client(&self) -> Result<Client, Failure> {
        session::client(&self.world, &self.global)
    }
}

pub(crate) async fn run(world: World, arguments: Arguments, output: Output) -> Result<(), Failure> {
    let Arguments { command, mut global } = arguments;
    let is_offline = matches!(
        command,
        Command::Login { .. }
            | Command::Logout
            | Command::Pause { .. }
            | Command::Resume { .. }
            | Command::Completions { .. }
            | Command::Man { .. }
    );
    if !is_offline {
        global.server = Box::pin(server_url::resolve(&world, &global, &global.server)).await?;
    }
    let cli = Cli { world, global, output };
    let target = target(&command).cloned();
    let is_sync = matches!(command, Command::Sync(_));
    Box::pin(wipe::before(&cli, &command)).await;
    match (dispatch(&cli, command).await, target) {
        (Err(failure), _) if !is_offline && wipe::may_explain(&failure) => {
            Err(Box::pin(wipe::after(&cli, failure, is_sync)).await)
        }
        (Err(failure), Some(target)) if needs_permission_hint(&failure) => {
            Err(Box::pin(members::with_role_hint(&cli, &target, failure)).await)
        }
        (result, _) => result,
    }
}

/// The path on the server that a command writes to.
fn target(command: &Command) -> Option<&String> {
    match command {
        Command::Put { place, .. }
        | Command::Mkdir { place, .. }
        | Command::Mv { to: place, .. }
        | Command::Cp { to: place, .. } => Some(place),
        Command::Rm { places, .. } | Command::Restore { places, .. } if places.len() == 1 => {
            places.first()
        }
        _ => None,
    }
}

#[expect(clippy::too_many_lines, reason = "one arm for each command")]
async fn dispatch(cli: &Cli, command: Command) -> Result<(), Failure> {
    // Boxed: the command with the largest future must not make every future that large.
    match command {
        Command::Login { urls, device, email, with_password } => {
            Box::pin(login::login(cli, urls, device, email, with_password)).await
        }
        Command::AppPassword { command } => Box::pin(app_passwords::run(cli, command)).await,
        Command::Devices(arguments) => Box::pin(devices::run(cli, arguments)).await,
        Command::SignInPolicy(arguments) => Box::pin(sign_in_policy::run(cli, arguments)).await,
        Command::Tenant(arguments) => Box::pin(tenants::run(cli, arguments)).await,
        Command::Logout => Box::pin(login::logout(cli)).await,
        Command::Whoami => Box::pin(login::whoami(cli)).await,
        Command::Status { folder } => Box::pin(status::status(cli, folder.as_deref())).await,
        Command::Pause { folder, length, until_tomorrow } => {
            desktop::pause(cli, folder.as_deref(), length.as_deref(), until_tomorrow)
        }
        Command::Resume { folder } => desktop::resume(cli, folder.as_deref()),
        Command::Quota => Box::pin(quota::quota(cli)).await,
        Command::Uploads { cancel } => Box::pin(uploads::run(cli, &cancel)).await,
        Command::Acl { command } => Box::pin(acl::run(cli, command)).await,
        Command::Access(arguments) => Box::pin(access::run(cli, arguments)).await,
        Command::Sharing { command } => Box::pin(sharing::run(cli, command)).await,
        Command::Attr { command } => Box::pin(attributes::run(cli, command)).await,
        Command::Comment { command } => Box::pin(comments::run(cli, command)).await,
        Command::Inbox(arguments) => Box::pin(notices::inbox(cli, arguments)).await,
        Command::Follow(arguments) => Box::pin(notices::follow(cli, arguments)).await,
        Command::Link { command } => Box::pin(links::run(cli, command)).await,
        Command::Audit { command } => Box::pin(audit::run(cli, command)).await,
        Command::Webhook { command } => Box::pin(webhooks::run(cli, command)).await,
        Command::Connector { command } => Box::pin(connectors::run(cli, command)).await,
        Command::Directory { command } => Box::pin(directory::run(cli, command)).await,
        Command::ContentRule { command } => Box::pin(content_rules::run(cli, command)).await,
        Command::Antivirus { command } => Box::pin(antivirus::run(cli, command)).await,
        Command::Jobs { command, scope } => Box::pin(jobs::run(cli, command, scope)).await,
        Command::Completions { shell } => docs::completions(cli.output, shell),
        Command::Man { folder } => docs::man(&folder),
        Command::Shares => Box::pin(shares::list(cli)).await,
        Command::Share { command } => Box::pin(shares::run(cli, command)).await,
        Command::Ls { place, long } => Box::pin(browse::ls(cli, &place, long)).await,
        Command::Search(arguments) => Box::pin(search::run(cli, arguments)).await,
        Command::Stat { place } => Box::pin(browse::stat(cli, &place)).await,
        Command::Cat { place, version } => Box::pin(copy::cat(cli, &place, version)).await,
        Command::Mkdir { place, parents } => Box::pin(change::mkdir(cli, &place, parents)).await,
        Command::Rm { places, recursive, permanent, yes } => {
            Box::pin(change::rm(cli, &places, change::RemoveOptions { recursive, permanent, yes }))
                .await
        }
        Command::Mv { from, to, yes, keep_links, replace } => {
            let options = change::MoveOptions { yes, keeps_links: keep_links, replaces: replace };
            Box::pin(change::mv(cli, &from, &to, options)).await
        }
        Command::Cp { from, to } => Box::pin(change::cp(cli, &from, &to)).await,
        Command::Put { files, place, recursive } => {
            Box::pin(copy::put(cli, &files, &place, recursive)).await
        }
        Command::Get { place, target, recursive, version } => {
            Box::pin(copy::get(cli, &place, target, recursive, version)).await
        }
        Command::Text { place, version } => Box::pin(text::print(cli, &place, version)).await,
        Command::Versions { place } => Box::pin(history::versions(cli, &place)).await,
        Command::Restore { places, version: Some(version) } => {
            Box::pin(history::restore_version(cli, &places, version)).await
        }
        Command::Restore { places, version: None } => Box::pin(trash::restore(cli, &places)).await,
        Command::Rewind(arguments) => Box::pin(rewind::run(cli, arguments)).await,
        Command::Offboard(arguments) => Box::pin(offboard::run(cli, arguments)).await,
        Command::MergeAccounts(arguments) => Box::pin(merge_accounts::run(cli, arguments)).await,
        Command::Import { command } => Box::pin(import::run(cli, command)).await,
        Command::Belongings { command } => Box::pin(belongings::run(cli, command)).await,
        Command::Hold { command } => Box::pin(holds::run(cli, command)).await,
        Command::Retention { command } => Box::pin(retention::run(cli, command)).await,
        Command::Trash { share, empty: true, .. } => Box::pin(trash::empty(cli, &share)).await,
        Command::Trash { share, purge, .. } => Box::pin(trash::list(cli, &share, purge)).await,
        Command::Lock { place, hours, note } => {
            Box::pin(locks::lock(cli, &place, hours, note)).await
        }
        Command::Unlock { place, force } => Box::pin(locks::unlock(cli, &place, force)).await,
        Command::Locks { place } => Box::pin(locks::list(cli, &place)).await,
        Command::Conflicts { command } => Box::pin(conflicts::run(cli, command)).await,
        Command::Sync(arguments) => Box::pin(sync::sync(cli, arguments)).await,
    }
}

/// Whether a hint about roles or permissions would help. No role can change the permissions
/// that a connector imports.
fn needs_permission_hint(failure: &Failure) -> bool {
    use api_types::v1::reason::{DELETE_AT_SOURCE, MOVE_OUT_OF_SHARE, PERMISSIONS_MIRRORED};
    let is_explained = matches!(
        &*failure.reason().name,
        PERMISSIONS_MIRRORED | MOVE_OUT_OF_SHARE | DELETE_AT_SOURCE
    );
    failure.exit == Exit::NotAllowed && failure.hint.is_none() && !is_explained
}
