//! Shares.

use api_types::Patch;
use api_types::v1::shares::{CreateShare, NamePolicyName, PatchShareSettings, Share, ShareType};

use crate::cli::args::{PolicyArgument, ShareCommand, TypeArgument};
use crate::cli::commands::{Desk, members};
use crate::cli::output;
use crate::cli::place::Place;
use crate::failure::{Exit, Failure};

pub(crate) async fn list(desk: &Desk) -> Result<(), Failure> {
    let shares = desk.client()?.my_shares().await?;
    desk.output.show(&shares, || {
        let line = |share: &api_types::v1::users::MyShare| {
            let role = members::role(share.role);
            let used = output::size(share.used_bytes);
            format!("{}  {role:<11}  {used:>10}  {}", share.id, share.name)
        };
        shares.shares.iter().map(line).collect()
    })
}

pub(crate) async fn run(desk: &Desk, command: ShareCommand) -> Result<(), Failure> {
    let client = desk.client()?;
    match command {
        ShareCommand::Create { name, share_type, owner, description, quota, name_policy } => {
            // The server bears two of one name, and people could name neither.
            if client.my_shares().await?.shares.iter().any(|share| share.name == name) {
                let text = format!("there is a share '{name}' already");
                return Err(Failure::new(Exit::Conflict, text).hint("take another name"));
            }
            let owner_id = match owner {
                Some(owner) => owner,
                None => client.me().await?.id,
            };
            let name_policy = match name_policy {
                PolicyArgument::Portable => NamePolicyName::Portable,
                PolicyArgument::Any => NamePolicyName::Any,
            };
            let settings = PatchShareSettings {
                name_policy: Patch::Set(name_policy),
                ..PatchShareSettings::default()
            };
            let share = client
                .create_share(&CreateShare {
                    name,
                    share_type: match share_type {
                        TypeArgument::Project => ShareType::Project,
                        TypeArgument::Central => ShareType::Central,
                    },
                    owner_id,
                    description,
                    quota_bytes: quota,
                    is_public: false,
                    settings: Some(settings),
                })
                .await?;
            desk.output.show(&share, || vec![format!("made {} ({})", share.name, share.id)])
        }
        ShareCommand::Delete { share } => {
            let place = Place::read(&client, &share).await?;
            client.delete_share(&place.share.id, false).await?;
            let Share { name, id, .. } = &place.share;
            desk.output
                .message(&format!("{name} is in the trash; back with: scaidrive restore {id}"));
            Ok(())
        }
        ShareCommand::Members { share } => members::list(desk, &client, &share).await,
        ShareCommand::Add { share, who, role } => {
            members::add(desk, &client, &share, &who, role).await
        }
        ShareCommand::Remove { share, who } => members::remove(desk, &client, &share, &who).await,
    }
}
