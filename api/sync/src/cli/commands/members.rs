//! Who is a member of a share.

use api_client::Client;
use api_types::Patch;
use api_types::v1::shares::{
    AddMember, Member, MemberType, PatchMember, PrincipalsQuery, RoleName,
};

use crate::cli::args::RoleArgument;
use crate::cli::commands::Desk;
use crate::cli::place::Place;
use crate::failure::Failure;

/// So many are asked for, and shown, where a name is not clear.
const FOUND_MAX: u32 = 50;

/// Somebody who is or may become a member.
struct Principal {
    principal_type: MemberType,
    id: String,
    /// What people call it; an address comes first.
    names: Vec<String>,
}

impl Principal {
    fn shown(&self) -> &str {
        self.names.first().unwrap_or(&self.id)
    }

    fn is_called(&self, who: &str) -> bool {
        let is_same = |name: &String| name.to_lowercase() == who.to_lowercase();
        self.names.iter().any(is_same)
    }
}

pub(crate) fn role(role: RoleName) -> &'static str {
    match role {
        RoleName::Reader => "reader",
        RoleName::Contributor => "contributor",
        RoleName::Admin => "admin",
        RoleName::Owner => "owner",
    }
}

pub(crate) async fn list(desk: &Desk, client: &Client, share: &str) -> Result<(), Failure> {
    let place = Place::read(client, share).await?;
    let members = client.members(&place.share.id).await?;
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
    let share = Place::read(client, share).await?.share;
    let principal = find(client, who).await?;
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
) -> Result<(), Failure> {
    let share = Place::read(client, share).await?.share;
    // Who may not sign in any more is not found by their address.
    let members = client.members(&share.id).await?.members;
    let principal = match members.iter().find(|member| member.principal_id == who) {
        Some(member) => Principal {
            principal_type: member.principal_type,
            id: member.principal_id.clone(),
            names: member.principal_name.iter().cloned().collect(),
        },
        None => find(client, who).await?,
    };
    if members.iter().all(|member| member.principal_id != principal.id) {
        let text = format!("{} is no member of {}", principal.shown(), share.name);
        return Err(Failure::not_found(text).hint("some are by a group: scaidrive share members"));
    }
    client.remove_member(&share.id, &principal.id).await?;
    desk.output.message(&format!("{} is no member of {} now", principal.shown(), share.name));
    Ok(())
}

/// The one who is called so. A part of a name is not enough: rights are given by it.
async fn find(client: &Client, who: &str) -> Result<Principal, Failure> {
    let by_id = [("usr_", MemberType::User), ("grp_", MemberType::Group)];
    if let Some((_, principal_type)) = by_id.into_iter().find(|(kind, _)| who.starts_with(kind)) {
        return Ok(Principal { principal_type, id: who.to_owned(), names: Vec::new() });
    }
    let query = PrincipalsQuery { q: who.to_owned(), principal_type: None, limit: Some(FOUND_MAX) };
    let found = client.principals(&query).await?;
    let users = found.users.into_iter().map(|user| Principal {
        principal_type: MemberType::User,
        id: user.id,
        names: user.email.into_iter().chain(user.display_name).collect(),
    });
    let groups = found.groups.into_iter().map(|group| Principal {
        principal_type: MemberType::Group,
        id: group.id,
        names: vec![group.name],
    });
    let (mut called, others): (Vec<_>, Vec<_>) =
        users.chain(groups).partition(|principal| principal.is_called(who));
    match called.len() {
        1 => Ok(called.remove(0)),
        0 if others.is_empty() => Err(Failure::not_found(format!("nobody here is called '{who}'"))),
        count => {
            let text = match count {
                0 => format!("nobody here is called just '{who}'"),
                _ => format!("{count} are called '{who}'"),
            };
            let shown = |principal: &Principal| format!("{} ({})", principal.shown(), principal.id);
            let all: Vec<String> = called.iter().chain(&others).map(shown).collect();
            Err(Failure::not_found(text).hint(format!("name one of them: {}", all.join(", "))))
        }
    }
}
