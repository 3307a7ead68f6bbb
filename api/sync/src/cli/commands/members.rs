//! Who is a member of a share.

use api_client::Client;
use api_types::Patch;
use api_types::v1::ResourceType;
use api_types::v1::shares::{AddMember, Member, MemberType, PatchMember, RoleName};

use crate::cli::args::RoleArgument;
use crate::cli::commands::Desk;
pub(crate) use crate::cli::commands::sharing::role_text as role;
use crate::cli::commands::sharing::{Resource, settle_inner_grants};
use crate::cli::principal::Principal;
use crate::cli::table::Table;
use crate::failure::Failure;
use crate::place::Place;

pub(crate) async fn list(desk: &Desk, client: &Client, share: &str) -> Result<(), Failure> {
    let place = Place::read(client, share).await?;
    let members = client.members(&place.whole_share()?.id).await?;
    if desk.output.is_terminal() && !desk.output.json {
        let mut table = Table::new(&["NAME", "TYPE", "ROLE", "EXPIRES", "ID"]);
        for member in &members.members {
            let kind = if member.principal_type == MemberType::Group { "group" } else { "user" };
            let expires = member.expires_at.map(|time| desk.output.time(time));
            let name = member.principal_name.as_deref().unwrap_or("-");
            let expires = expires.as_deref().unwrap_or("never");
            table.row(&[name, kind, role(member.role), expires, &member.principal_id]);
        }
        return desk.output.table(&table, "No members.");
    }
    desk.output.show(&members, || {
        let line = |member: &Member| {
            let name = member.principal_name.as_deref().unwrap_or_default();
            format!("{}  {:<11}  {name}", member.principal_id, role(member.role))
        };
        members.members.iter().map(line).collect()
    })
}

pub(crate) async fn add(
    desk: &Desk,
    client: &Client,
    share: &str,
    who: &str,
    new: RoleArgument,
) -> Result<(), Failure> {
    let place = Place::read(client, share).await?;
    let share = place.whole_share()?;
    let principal = Principal::find(client, who).await?;
    let new = match new {
        RoleArgument::Reader => RoleName::Reader,
        RoleArgument::Contributor => RoleName::Contributor,
        RoleArgument::Admin => RoleName::Admin,
    };
    let member = AddMember {
        principal_type: principal.principal_type,
        principal_id: principal.id.clone(),
        role: new,
        expires_at: None,
    };
    let member = match client.add_member(&share.id, &member).await {
        Err(error) if error.status() == Some(409) => {
            let change = PatchMember { role: Patch::Set(new), ..PatchMember::default() };
            client.update_member(&share.id, &principal.id, &change).await?
        }
        other => other?,
    };
    desk.output.show(&member, || {
        let (who, role) = (principal.shown(), role(member.role));
        vec![format!("{who} has the role {role} in {} now", share.name)]
    })
}

pub(crate) async fn remove(
    desk: &Desk,
    client: &Client,
    share: &str,
    who: &str,
    all: bool,
) -> Result<(), Failure> {
    let place = Place::read(client, share).await?;
    let share = place.whole_share()?;
    // Who may not sign in any more is not found by their address.
    let members = client.members(&share.id).await?.members;
    let principal = match members.iter().find(|member| member.principal_id == who.trim()) {
        Some(member) => Principal {
            principal_type: member.principal_type,
            id: member.principal_id.clone(),
            names: member.principal_name.iter().cloned().collect(),
        },
        None => Principal::find(client, who).await?,
    };
    if principal.id == share.owner_id {
        let text = format!("{} owns {} and cannot be removed", principal.shown(), share.name);
        return Err(Failure::usage(text)
            .hint("give the share another owner first: scaidrive share transfer SHARE WHO"));
    }
    if members.iter().all(|member| member.principal_id != principal.id) {
        let text = format!("{} is not a direct member of {}", principal.shown(), share.name);
        return Err(Failure::not_found(text)
            .hint("list its users and groups: scaidrive share members SHARE"));
    }
    client.remove_member(&share.id, &principal.id).await?;
    desk.output.message(&format!("removed {} from {}", principal.shown(), share.name));
    let resource = Resource::of_share(&share.id, &share.name);
    Box::pin(settle_inner_grants(desk, client, &resource, &principal.id, all)).await
}

pub(crate) async fn transfer(
    desk: &Desk,
    client: &Client,
    share: &str,
    who: &str,
) -> Result<(), Failure> {
    let place = Place::read(client, share).await?;
    if !place.names.is_empty() {
        return Err(Failure::usage(format!("{} is a path, not a share", place.shown()))
            .hint("give only the name of the share"));
    }
    let (mut share, owner) = (place.whole_share()?.clone(), Principal::find(client, who).await?);
    client.transfer_ownership(ResourceType::Share, &share.id, &owner.id).await?;
    share.owner_id.clone_from(&owner.id);
    desk.output.show(&share, || vec![format!("{} now owns {}", owner.shown(), share.name)])
}

/// Adds the caller's role in the share to a "permission denied" failure, if it can be found.
pub(super) async fn with_role_hint(desk: &Desk, target: &str, failure: Failure) -> Failure {
    let hint = async {
        let client = desk.client().ok()?;
        let place = Place::read(&client, target).await.ok()?;
        if place.is_shared() {
            return Some("ask the person who shared it for the contributor role".to_owned());
        }
        let share = place.share;
        let mine = client.my_shares().await.ok()?.shares;
        let name = &share.name;
        Some(match mine.iter().find(|mine| mine.id == share.id)?.role {
            RoleName::Reader => format!(
                "your role in {name} is reader; ask an admin of the share for the contributor role"
            ),
            other => format!(
                "your role in {name} is {}; for details: scaidrive acl explain SHARE:/PATH",
                role(other)
            ),
        })
    };
    Failure { hint: hint.await.map(Into::into), ..failure }
}
