//! `scaidrive app-password`.

use api_types::Time;
use api_types::v1::credentials::CreateCredential;
use api_types::v1::users::TokenLimit;
use node_base::Duration;

use crate::cli::app_password_args::AppPasswordCommand;
use crate::cli::commands::{Cli, links, wipe_limits};
use crate::cli::table::Table;
use crate::failure::{Exit, Failure};
use crate::place::Place;

pub(super) async fn run(cli: &Cli, command: AppPasswordCommand) -> Result<(), Failure> {
    match command {
        AppPasswordCommand::Create { name, read_only, folder, days } => {
            let client = cli.client()?;
            let mut resource_id = None;
            if let Some(folder) = folder {
                let place = Place::read(&client, &folder).await?;
                resource_id = Some(links::resource(&client, &place).await?.1);
            }
            let lifetime = days.map(|days| Duration::from_secs(u64::from(days) * 86_400));
            let new = CreateCredential {
                name,
                scopes: read_only.then(|| vec!["files:read".to_owned()]),
                expires_at: lifetime.map(|lifetime| Time(cli.world.wall().after(lifetime))),
                resource_id,
                permissions: None,
            };
            let created = client.create_app_password(&new).await?;
            let user = &created.username;
            cli.output.message(&format!("app password for {user}; it is not shown again:"));
            cli.output.show(&created, || vec![created.secret.clone()])
        }
        AppPasswordCommand::List => list(cli).await,
        AppPasswordCommand::Revoke { name } => revoke(cli, &name).await,
    }
}

fn describe_folder(limit: Option<&TokenLimit>) -> &str {
    match limit.filter(|limit| limit.resource_id.is_some()) {
        Some(limit) => limit.name.as_deref().unwrap_or("(unavailable)"),
        None => "(all)",
    }
}

async fn list(cli: &Cli) -> Result<(), Failure> {
    let passwords = cli.client()?.app_passwords().await?;
    if cli.output.json {
        return passwords.iter().try_for_each(|password| cli.output.document(password));
    }
    let time =
        |time: Option<Time>| time.map_or_else(|| "never".to_owned(), |at| cli.output.time(at));
    let mut table = Table::new(&["NAME", "SCOPES", "LAST USED", "EXPIRES", "ID", "FOLDER"]);
    for password in &passwords {
        let (used, expires) = (time(password.last_used_at), time(password.expires_at));
        let scopes = password.scopes.join(" ");
        let folder = describe_folder(password.limit.as_ref());
        table.row(&[password.name.as_str(), &scopes, &used, &expires, &password.id, folder]);
    }
    cli.output.table(&table, "No app passwords.")
}

async fn revoke(cli: &Cli, name: &str) -> Result<(), Failure> {
    let client = cli.client()?;
    let mut found = client.app_passwords().await?;
    found.retain(|password| password.id == name || password.name == name);
    let hint = "'scaidrive app-password list' shows the names and ids";
    match found.as_slice() {
        [password] => {
            client.revoke_app_password(&password.id).await?;
            cli.output.message(wipe_limits::WIPE_NOW);
            cli.output.show(password, || vec![format!("revoked {}", password.name)])
        }
        [] => Err(Failure::not_found(format!("there is no app password '{name}'")).hint(hint)),
        _ => {
            let message = format!("several app passwords are named '{name}'; give an id");
            Err(Failure::new(Exit::Usage, message).hint(hint))
        }
    }
}
