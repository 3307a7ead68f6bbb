//! Lists and changes the members of a share.

use api_client::Client;
use api_types::Patch;
use api_types::v1::ResourceType;
use api_types::v1::permissions::PrincipalType;
use api_types::v1::shares::{AddMember, MemberType, PatchMember, RoleName};
use api_types::v1::sharing::{AccessGrant, LimitedRoleName};
use api_types::v1::users::MyShare;

use crate::cli::args::RoleArgument;
use crate::cli::commands::Cli;
pub(crate) use crate::cli::commands::sharing::role_text as role;
use crate::cli::commands::sharing::{Resource, grant_role_text, settle_inner_grants};
use crate::cli::principal::Principal;
use crate::cli::table::Table;
use crate::failure::Failure;
use crate::place::Place;

pub(super) fn own_role(share: &MyShare) -> &'static str {
    match share.limited_role {
        Some(LimitedRoleName::Editor) => "editor",
        Some(LimitedRoleName::Uploader) => "uploader",
        _ => role(share.role),
    }
}

/// Returns the editors and uploaders of a share, who have ACL entries instead of a membership.
async fn limited_grants(client: &Client, share_id: &str) -> Result<Vec<AccessGrant>, Failure> {
    let mut grants = match client.sharing(ResourceType::Share, share_id).await {
        // The caller may not see the grants.
        Err(error) if matches!(error.status(), Some(403 | 404)) => Vec::new(),
        other => other?.grants,
    };
    grants.retain(|it| matches!(grant_role_text(it), "editor" | "uploader"));
    Ok(grants)
}

async fn has_limited_role(client: &Client, share_id: &str, id: &str) -> Result<bool, Failure> {
    let grants = limited_grants(client, share_id).await?;
    Ok(grants.iter().any(|grant| grant.principal_id.as_deref() == Some(id)))
}

pub(crate) async fn list(cli: &Cli, client: &Client, share: &str) -> Result<(), Failure> {
    let place = Place::read(client, share).await?;
    let share_id = &place.whole_share()?.id;
    let members = client.members(share_id).await?;
    let limited = limited_grants(client, share_id).await?;
    if cli.output.json {
        let mut document = serde_json::json!(members);
        if !limited.is_empty() {
            document["limited_grants"] = serde_json::json!(limited);
        }
        return cli.output.document(&document);
    }
    let mut rows = Vec::new();
    for it in &members.members {
        let (name, is_group) =
            (it.principal_name.as_deref(), it.principal_type == MemberType::Group);
        rows.push((it.principal_id.as_str(), name, role(it.role), is_group, it.expires_at));
    }
    for it in &limited {
        let Some(id) = it.principal_id.as_deref() else { continue };
        let is_group = it.principal_type == PrincipalType::Group;
        rows.push((id, it.name.as_deref(), grant_role_text(it), is_group, it.expires_at));
    }
    if !cli.output.is_terminal() {
        let lines = rows
            .iter()
            .map(|&(id, name, role, ..)| format!("{id}  {role:<11}  {}", name.unwrap_or_default()));
        let lines: Vec<String> = lines.collect();
        return cli.output.show(&members, || lines);
    }
    let mut table = Table::new(&["NAME", "TYPE", "ROLE", "EXPIRES", "ID"]);
    for (id, name, role, is_group, expires_at) in rows {
        let kind = if is_group { "group" } else { "user" };
        let expires = expires_at.map(|time| cli.output.time(time));
        table.row(&[name.unwrap_or("-"), kind, role, expires.as_deref().unwrap_or("never"), id]);
    }
    cli.output.table(&table, "No members.")
}

pub(crate) async fn add(
    cli: &Cli,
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
    cli.output.show(&member, || {
        let (who, role) = (principal.shown(), role(member.role));
        vec![format!("{who} has the role {role} in {} now", share.name)]
    })
}

pub(crate) async fn remove(
    cli: &Cli,
    client: &Client,
    share: &str,
    who: &str,
    all: bool,
) -> Result<(), Failure> {
    let place = Place::read(client, share).await?;
    let share = place.whole_share()?;
    // A search does not find a user who can no longer sign in.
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
    if has_limited_role(client, &share.id, &principal.id).await? {
        client.remove_grant(ResourceType::Share, &share.id, &principal.id).await?;
    } else if members.iter().any(|member| member.principal_id == principal.id) {
        client.remove_member(&share.id, &principal.id).await?;
    } else {
        let text = format!("{} is not a direct member of {}", principal.shown(), share.name);
        return Err(Failure::not_found(text)
            .hint("list its users and groups: scaidrive share members SHARE"));
    }
    cli.output.message(&format!("removed {} from {}", principal.shown(), share.name));
    let resource = Resource::of_share(&share.id, &share.name);
    Box::pin(settle_inner_grants(cli, client, &resource, &principal.id, all)).await
}

pub(crate) async fn transfer(
    cli: &Cli,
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
    cli.output.show(&share, || vec![format!("{} now owns {}", owner.shown(), share.name)])
}

/// Adds the caller's role in the share to a "permission denied" failure, if it can be found.
pub(super) async fn with_role_hint(cli: &Cli, target: &str, failure: Failure) -> Failure {
    let hint = async {
        let client = cli.client().ok()?;
        let place = Place::read(&client, target).await.ok()?;
        if place.is_shared() {
            return Some("ask the person who shared it for the contributor role".to_owned());
        }
        let share = place.share;
        let mine = client.my_shares().await.ok()?.shares;
        let name = &share.name;
        Some(match own_role(mine.iter().find(|mine| mine.id == share.id)?) {
            role @ ("reader" | "editor" | "uploader") => format!(
                "your role in {name} is {role}; ask an admin of the share for the contributor role"
            ),
            role => format!(
                "your role in {name} is {role}; for details: scaidrive acl explain SHARE:/PATH"
            ),
        })
    };
    Failure { hint: hint.await.map(Into::into), ..failure }
}
