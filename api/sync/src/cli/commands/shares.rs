//! Lists, creates and deletes shares.

use api_client::Client;
use api_types::Patch;
use api_types::v1::error::ErrorCode;
use api_types::v1::shares::{CreateShare, NamePolicyName, PatchShareSettings, Share, ShareType};
use api_types::v1::users::MyShare;

use crate::cli::args::{NewShare, PolicyArgument, ShareCommand, TypeArgument};
use crate::cli::commands::{Cli, members};
use crate::cli::output::size;
use crate::cli::principal::Principal;
use crate::cli::table::Table;
use crate::failure::{Exit, Failure};
use crate::place::Place;

pub(crate) async fn list(cli: &Cli) -> Result<(), Failure> {
    let client = cli.client()?;
    let shares = client.my_shares().await?;
    if cli.output.json || !cli.output.is_terminal() {
        let line = |share: &MyShare| {
            let (role, used) = (members::own_role(share), size(share.used_bytes));
            format!("{}  {role:<11}  {used:>10}  {}", share.id, share.name)
        };
        return cli.output.show(&shares, || shares.shares.iter().map(line).collect());
    }
    let shared = client.shared_items().await.map_or(0, |all| all.len());
    let shared = (shared > 0)
        .then(|| format!("Shared with you: {shared}. List them: scaidrive ls 'Shared with me:'"));
    if let Some(shared) = shared.as_ref().filter(|_| shares.shares.is_empty()) {
        return cli.output.line(&format!("No shares. {shared}"));
    }
    if shares.shares.is_empty() {
        return cli.output.line("No shares. Create one with: scaidrive share create NAME");
    }
    let mut table = Table::new(&["NAME", "ROLE", "USED", "QUOTA", "ID"]).right(&[2, 3]);
    for share in &shares.shares {
        let quota = share.quota_bytes.map_or_else(|| "none".to_owned(), size);
        let role = members::own_role(share);
        table.row(&[&share.name, role, &size(share.used_bytes), &quota, &share.id]);
    }
    cli.output.table(&table, "")?;
    cli.output.line("\nUSED includes old versions and the trash; see scaidrive quota.")?;
    shared.map_or(Ok(()), |line| cli.output.line(&line))
}

pub(crate) async fn run(cli: &Cli, command: ShareCommand) -> Result<(), Failure> {
    let client = cli.client()?;
    match command {
        ShareCommand::Create(new) => create(cli, &client, new).await,
        ShareCommand::Delete { share } => {
            let place = Place::read(&client, &share).await?;
            if !place.names.is_empty() {
                return Err(Failure::usage(format!("{} is a path, not a share", place.shown()))
                    .hint("delete files and folders with scaidrive rm"));
            }
            let Share { name, id, .. } = place.whole_share()?;
            client.delete_share(id, false).await?;
            cli.output
                .message(&format!("moved {name} to the trash; to undo: scaidrive restore {id}"));
            Ok(())
        }
        ShareCommand::Members { share } => members::list(cli, &client, &share).await,
        ShareCommand::Add { share, who, role } => {
            members::add(cli, &client, &share, &who, role).await
        }
        ShareCommand::Remove { share, who, all } => {
            members::remove(cli, &client, &share, &who, all).await
        }
        ShareCommand::Transfer { share, who } => {
            members::transfer(cli, &client, &share, &who).await
        }
    }
}

async fn create(cli: &Cli, client: &Client, new: NewShare) -> Result<(), Failure> {
    let NewShare { name, share_type, owner, description, quota, name_policy } = new;
    // The server allows two shares with one name, but neither could then be used by name.
    if client.my_shares().await?.shares.iter().any(|share| share.name == name) {
        let text = format!("a share named '{name}' already exists");
        return Err(Failure::new(Exit::Conflict, text).hint("choose another name"));
    }
    let owner_id = match owner {
        Some(owner) => Some(Principal::find(client, &owner).await?.id),
        None => None,
    };
    let name_policy = Patch::Set(match name_policy {
        PolicyArgument::Portable => NamePolicyName::Portable,
        PolicyArgument::Any => NamePolicyName::Any,
    });
    let share_type = match share_type {
        TypeArgument::Project => ShareType::Project,
        TypeArgument::Central => ShareType::Central,
    };
    let request = CreateShare {
        name,
        share_type: Some(share_type),
        owner_id,
        description,
        quota_bytes: quota,
        is_public: false,
        settings: Some(PatchShareSettings { name_policy, ..PatchShareSettings::default() }),
    };
    let share = client.create_share(&request).await.map_err(|error| {
        if share_type == ShareType::Central && error.code() == Some(ErrorCode::ScopeMissing) {
            return Failure::new(Exit::NotAllowed, "only administrators can create central shares")
                .hint("leave out --type, or use an administrator's token with scope tenant:admin");
        }
        Failure::from(error)
    })?;
    let line = format!("{} {} ({})", cli.output.created(), share.name, share.id);
    cli.output.show(&share, || vec![line])
}
