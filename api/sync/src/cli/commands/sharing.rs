//! Shares items with people, and answers requests for access.

use std::collections::BTreeSet;

use api_client::Client;
use api_types::Patch;
use api_types::v1::accounts::GuestSignInStatus;
use api_types::v1::permissions::{PermissionName, PrincipalType};
use api_types::v1::shares::RoleName;
use api_types::v1::sharing::{
    AccessGrant, AccessRequest, ApproveAccessRequest, CreateAccessRequest, CreateGrants,
    GrantRecipient, GrantedRecipient, LimitedRoleName, PatchGrant, Sharing, SharingSettings,
};
use api_types::v1::{Item, ResourceType};

use crate::cli::acl_args::Switch;
use crate::cli::args::RoleArgument;
use crate::cli::commands::Cli;
use crate::cli::principal::Principal;
use crate::cli::sharing_args::{
    GrantChange, GrantRoleArgument, NewGrants, RequestArguments, SharingCommand,
};
use crate::cli::table::Table;
use crate::failure::{Exit, Failure};
use crate::place::{Found, Place};

/// A share, folder or file.
pub(super) struct Resource {
    kind: ResourceType,
    id: String,
    shown: String,
}

impl Resource {
    pub(super) fn of_share(id: &str, name: &str) -> Self {
        Self { kind: ResourceType::Share, id: id.to_owned(), shown: name.to_owned() }
    }

    /// Takes an id, or the last id in an address of the web app, without asking the server.
    async fn find(client: &Client, text: &str) -> Result<Self, Failure> {
        if let Some((kind, id)) = stated_id(text) {
            return Ok(Self { kind, id: id.to_owned(), shown: id.to_owned() });
        }
        let place = Place::read(client, text).await?;
        let (kind, id) = match place.find(client).await? {
            Found::Root => (ResourceType::Share, place.share.id.clone()),
            Found::Item(Item::Folder(folder)) => (ResourceType::Folder, folder.id),
            Found::Item(Item::File(file)) => (ResourceType::File, file.id),
        };
        Ok(Self { kind, id, shown: place.shown() })
    }

    fn web_path(&self) -> String {
        match self.kind {
            ResourceType::Share => format!("/files/{}", self.id),
            ResourceType::Folder => format!("/open/folder/{}", self.id),
            ResourceType::File => format!("/open/file/{}", self.id),
        }
    }
}

async fn rename(
    cli: &Cli,
    client: &Client,
    place: &str,
    name: Option<String>,
) -> Result<(), Failure> {
    let Resource { id, shown, .. } = Resource::find(client, place).await?;
    if client.shared_items().await?.iter().all(|shared| shared.item.id() != id) {
        return Err(Failure::not_found(format!("{shown} is not directly in 'Shared with me'"))
            .hint("list what is shared with you: scaidrive ls 'Shared with me:'"));
    }
    let renamed = client.rename_shared_item(&id, name).await?;
    let name = renamed.name.as_deref().unwrap_or("its original name");
    cli.output.show(&renamed, || vec![format!("renamed {shown} to {name}, only for you")])
}

pub(super) fn stated_id(text: &str) -> Option<(ResourceType, &str)> {
    let text = text.trim();
    let is_url = text.starts_with("https://") || text.starts_with("http://");
    let kind = |part: &str| match part {
        _ if part.parse::<node_base::FileId>().is_ok() => Some(ResourceType::File),
        _ if part.parse::<node_base::FolderId>().is_ok() => Some(ResourceType::Folder),
        _ => part.parse::<node_base::ShareId>().is_ok().then_some(ResourceType::Share),
    };
    let mut parts = text.rsplit(move |c: char| is_url && "/?&=#".contains(c));
    parts.find_map(|part| Some((kind(part)?, part)))
}

pub(crate) fn role_text(role: RoleName) -> &'static str {
    match role {
        RoleName::Reader => "reader",
        RoleName::Contributor => "contributor",
        RoleName::Admin => "admin",
        RoleName::Owner => "owner",
    }
}

const fn role_name(role: RoleArgument) -> RoleName {
    match role {
        RoleArgument::Reader => RoleName::Reader,
        RoleArgument::Contributor => RoleName::Contributor,
        RoleArgument::Admin => RoleName::Admin,
    }
}

pub(super) fn grant_role_text(grant: &AccessGrant) -> &'static str {
    match (grant.role, grant.permissions.as_slice()) {
        (Some(role), _) => role_text(role),
        (None, [PermissionName::Read, PermissionName::Write, PermissionName::Create]) => "editor",
        (None, [PermissionName::Create]) => "uploader",
        (None, _) => "custom",
    }
}

/// Returns the `role` and `limited_role` of a request, and the role's name.
async fn role_fields(
    client: &Client,
    resource: &Resource,
    role: GrantRoleArgument,
) -> Result<(RoleName, Option<LimitedRoleName>, &'static str), Failure> {
    let standard = |role| (role, None, role_text(role));
    let (limited, name) = match role {
        GrantRoleArgument::Reader => return Ok(standard(RoleName::Reader)),
        GrantRoleArgument::Contributor => return Ok(standard(RoleName::Contributor)),
        GrantRoleArgument::Admin => return Ok(standard(RoleName::Admin)),
        GrantRoleArgument::Editor => (LimitedRoleName::Editor, "editor"),
        GrantRoleArgument::Uploader => (LimitedRoleName::Uploader, "uploader"),
    };
    let offered = client.sharing(resource.kind, &resource.id).await?;
    if !offered.grantable_limited_roles.contains(&limited) {
        let message = format!("you cannot give the role {name} on {}", resource.shown);
        return Err(Failure::new(Exit::Failed, message)
            .hint("it needs the right to share and, for uploader, a folder"));
    }
    Ok((RoleName::Reader, Some(limited), name))
}

pub(crate) async fn run(cli: &Cli, command: SharingCommand) -> Result<(), Failure> {
    let client = cli.client()?;
    let result = match command {
        SharingCommand::Add(new) => Box::pin(add(cli, &client, new)).await,
        SharingCommand::List { place, all: false } => list(cli, &client, &place).await,
        SharingCommand::List { place, all: true } => Box::pin(list_all(cli, &client, &place)).await,
        SharingCommand::Change(new) => change(cli, &client, new).await,
        SharingCommand::Remove { place, who, all } => {
            Box::pin(remove(cli, &client, &place, &who, all)).await
        }
        SharingCommand::Leave { place } => Box::pin(leave(cli, &client, &place)).await,
        SharingCommand::Rename { place, name } => {
            Box::pin(rename(cli, &client, &place, name)).await
        }
        SharingCommand::Contributors { share, state, own_file_links } => {
            let own_file_links = own_file_links.map(|state| state == Switch::On);
            set_contributors(cli, &client, &share, state == Switch::On, own_file_links).await
        }
        SharingCommand::Request { item, edit, message } => {
            let new = CreateAccessRequest { role: edit.then_some(RoleName::Contributor), message };
            request(cli, &client, &item, new).await
        }
        SharingCommand::Requests => requests(cli, &client).await,
        SharingCommand::Approve { request, role, until } => {
            let terms = ApproveAccessRequest { role: role.map(role_name), expires_at: until };
            answer(cli, &client, request, Some(terms)).await
        }
        SharingCommand::Decline(request) => answer(cli, &client, request, None).await,
    };
    result.map_err(|failure| match super::needs_permission_hint(&failure) {
        true => failure
            .hint("ask the share's owner or an admin to share it, or to let contributors share"),
        false => failure,
    })
}

async fn add(cli: &Cli, client: &Client, new: NewGrants) -> Result<(), Failure> {
    let resource = Resource::find(client, &new.place).await?;
    let mut recipients = Vec::new();
    for who in &new.who {
        let who = who.trim();
        recipients.push(if who.contains('@') && !who.contains(' ') {
            GrantRecipient { principal_id: None, email: Some(who.to_owned()) }
        } else {
            GrantRecipient {
                principal_id: Some(Principal::find(client, who).await?.id),
                email: None,
            }
        });
    }
    let (role, limited_role, shown_role) = role_fields(client, &resource, new.role).await?;
    let request = CreateGrants {
        recipients,
        role,
        message: new.message,
        expires_at: new.until,
        include_history: new.include_history.then_some(true),
        limited_role,
    };
    let created = client.create_grants(resource.kind, &resource.id, &request).await?;
    cli.output.show(&created, || {
        let line = |one: &GrantedRecipient| {
            let name = one.email.as_ref().or(one.name.as_ref()).unwrap_or(&one.principal_id);
            let guest = if one.is_guest { " (guest)" } else { "" };
            let until = one.expires_at.map(|end| format!(" until {}", cli.output.time(end)));
            let (path, role, until) = (&resource.shown, shown_role, until.unwrap_or_default());
            format!("shared {path} with {name}{guest} as {role}{until}")
        };
        created.recipients.iter().map(line).collect()
    })?;
    if let Ok(mut sharing) = client.sharing(resource.kind, &resource.id).await
        && (limited_role.is_some() || sharing.has_denials)
    {
        let is_new = |id: &str| created.recipients.iter().any(|one| one.principal_id == id);
        sharing.effective_grants.retain(|it| is_new(&it.principal_id));
        for line in describe_effect(&sharing) {
            cli.output.message(&line);
        }
    }
    for rule in &created.warnings {
        cli.output.message(&format!("warning: the file matches the content rule '{rule}'"));
    }
    for guest in created.recipients.iter().filter(|one| one.is_guest) {
        explain_sign_in(cli, client, guest, &resource).await?;
    }
    Ok(())
}

/// Tells the inviter what a guest needs in order to sign in, unless a mail does that.
async fn explain_sign_in(
    cli: &Cli,
    client: &Client,
    guest: &GrantedRecipient,
    resource: &Resource,
) -> Result<(), Failure> {
    let link = client.guest_sign_in_link(&guest.principal_id, Some(&resource.web_path())).await?;
    let (email, url) = (guest.email.as_deref().unwrap_or_default(), link.url.unwrap_or_default());
    cli.output.message(&match link.status {
        GuestSignInStatus::ByMail => return Ok(()),
        GuestSignInStatus::Link | GuestSignInStatus::HasPassword => {
            format!("The server sends no mail. Pass this link on to {email} only: {url}")
        }
        GuestSignInStatus::AskAdministrator => {
            format!(
                "The server sends no mail. Ask an administrator for a welcome link for {email}."
            )
        }
        GuestSignInStatus::SignInOff => {
            format!("{email} cannot sign in yet. Ask the operator to set identity.built_in = true.")
        }
    });
    Ok(())
}

fn name_of(grant: &AccessGrant) -> String {
    let name = grant.email.as_ref().or(grant.name.as_ref()).or(grant.principal_id.as_ref());
    let name = name.map_or("", String::as_str);
    match grant.principal_type {
        PrincipalType::User if grant.is_guest => format!("{name} (guest)"),
        PrincipalType::User => name.to_owned(),
        PrincipalType::Group => format!("{name} (group)"),
        PrincipalType::Everyone => "everyone".to_owned(),
        PrincipalType::CreatorOwner => "creator-owner".to_owned(),
    }
}

async fn list(cli: &Cli, client: &Client, text: &str) -> Result<(), Failure> {
    let resource = Resource::find(client, text).await?;
    let sharing = client.sharing(resource.kind, &resource.id).await?;
    if cli.output.json {
        return cli.output.document(&sharing);
    }
    let mut table = Table::new(&["WHO", "ROLE", "ENDS", "SHARED BY", "SHARED", "SOURCE"]);
    for grant in &sharing.grants {
        let source = match &grant.inherited_from {
            None => "here",
            Some(id) if *id == sharing.share_id => "share",
            Some(_) => "parent folder",
        };
        table.row(&[
            &name_of(grant),
            grant_role_text(grant),
            &grant.expires_at.map_or("never".to_owned(), |end| cli.output.time(end)),
            grant.granted_by_name.as_deref().unwrap_or("-"),
            &grant.granted_at.map_or("-".to_owned(), |at| cli.output.time(at)),
            source,
        ]);
    }
    cli.output.table(&table, "No grants that you can see.")?;
    if sharing.has_denials {
        cli.output.message("Deny entries also apply: see scaidrive acl list.");
    }
    for line in describe_effect(&sharing) {
        cli.output.message(&line);
    }
    Ok(())
}

/// Returns what the table of grants does not show.
fn describe_effect(sharing: &Sharing) -> Vec<String> {
    let mut lines = Vec::new();
    for effective in &sharing.effective_grants {
        let id = Some(&effective.principal_id);
        let nearest = sharing.grants.iter().find(|grant| grant.principal_id.as_ref() == id);
        let Some(grant) = nearest else { continue };
        let who = name_of(grant);
        if let Some(role) = effective.role
            && ![role_text(role), "owner", "custom"].contains(&grant_role_text(grant))
        {
            lines.push(format!("The effective role of {who} is {}.", role_text(role)));
        }
        if effective.has_guests && (effective.includes_history || effective.inherits_history) {
            lines.push(format!("{who} also sees earlier versions, comments and deleted items."));
        }
    }
    let mut guests = sharing.effective_grants.iter().filter(|it| it.has_guests);
    if guests.any(|it| it.permissions == [PermissionName::Create]) {
        lines.push("Guests can upload files here.".to_owned());
    }
    let outside = &sharing.outside_access;
    for (applies, who) in [
        (outside.has_guests, "Guests"),
        (outside.has_open_link, "Anyone with the link"),
        (outside.has_restricted_link, "People with a restricted link"),
    ] {
        lines.extend(applies.then(|| format!("{who} can open this.")));
    }
    lines
}

const TAKE_ACCESS: &str = "to take access to a restricted item: scaidrive acl set ID YOUR_EMAIL \
                           all; scaidrive acl list ID shows any deny entries to remove";
const INCOMPLETE: &str = "warning: there are too many ACLs or grants to list them all";

/// Lists the grants that reach a resource, and those on the items in it.
async fn list_all(cli: &Cli, client: &Client, text: &str) -> Result<(), Failure> {
    let resource = Resource::find(client, text).await?;
    let inner = client.inner_grants(resource.kind, &resource.id, None).await?;
    let sharing = client.sharing(resource.kind, &resource.id).await?;
    if cli.output.json {
        return cli.output.document(&serde_json::json!({"sharing": sharing, "inner": inner}));
    }
    let mut table = Table::new(&["ITEM", "WHO", "ROLE", "ENDS", "SHARED BY", "ID"]);
    let own = sharing.grants.iter().map(|grant| (&resource.shown, &resource.id, grant));
    let below = inner.grants.iter().map(|it| (&it.path, &it.resource_id, &it.grant));
    for (path, id, grant) in own.chain(below) {
        if grant.permissions.is_empty() {
            table.row(&[path, "-", "restricted", "-", "-", id]);
            continue;
        }
        table.row(&[
            path,
            &name_of(grant),
            grant_role_text(grant),
            &grant.expires_at.map_or("never".to_owned(), |end| cli.output.time(end)),
            grant.granted_by_name.as_deref().unwrap_or("-"),
            grant.inherited_from.as_ref().unwrap_or(id),
        ]);
    }
    if !inner.is_complete {
        cli.output.message(INCOMPLETE);
    }
    cli.output.table(&table, "No grants.")?;
    if inner.grants.iter().any(|one| one.grant.permissions.is_empty()) {
        cli.output.message(TAKE_ACCESS);
    }
    for line in describe_effect(&sharing) {
        cli.output.message(&line);
    }
    Ok(())
}

/// Names the grants that a user or group has on the items in a resource. With `all`, removes them.
pub(super) async fn settle_inner_grants(
    cli: &Cli,
    client: &Client,
    resource: &Resource,
    principal_id: &str,
    all: bool,
) -> Result<(), Failure> {
    let inner = match client.inner_grants(resource.kind, &resource.id, Some(principal_id)).await {
        // The caller does not manage the resource, or the server is older than the route.
        Err(error) if !all && matches!(error.status(), Some(403 | 404)) => return Ok(()),
        result => result?,
    };
    let mut kept = 0_usize;
    for one in &inner.grants {
        let (who, path, id) = (name_of(&one.grant), &one.path, &one.resource_id);
        let reason = if !one.grant.can_change {
            ": remove the entry with scaidrive acl remove".to_owned()
        } else if !all {
            String::new()
        } else if let Err(error) = client.remove_grant(one.resource_type, id, principal_id).await {
            format!(": {}", Failure::from(error).message)
        } else {
            cli.output.message(&format!("stopped sharing {path} with {who}"));
            continue;
        };
        kept += 1;
        cli.output.message(&format!("{who} still has access to {path} ({id}){reason}"));
    }
    if !inner.is_complete {
        cli.output.message(INCOMPLETE);
    }
    if all && (kept > 0 || !inner.is_complete) {
        return Err(Failure::new(Exit::Failed, "not all grants were removed".to_owned()));
    }
    if !all && inner.grants.iter().any(|one| one.grant.can_change) {
        let id = &resource.id;
        cli.output.message(&format!(
            "to end that too: scaidrive sharing remove {id} {principal_id} --all"
        ));
    }
    Ok(())
}

fn is_called(who: &str, names: [Option<&String>; 3]) -> bool {
    names.into_iter().flatten().any(|name| name.to_lowercase() == who.trim().to_lowercase())
}

/// Finds a grant among the resource's own, because a search leaves out guests and suspended users.
async fn own_grant(client: &Client, resource: &Resource, who: &str) -> Result<String, Failure> {
    let mut grants = client.sharing(resource.kind, &resource.id).await?.grants;
    grants.retain(|it| {
        is_called(who, [it.principal_id.as_ref(), it.email.as_ref(), it.name.as_ref()])
    });
    let own = grants.iter().filter(|grant| grant.inherited_from.is_none());
    let mut ids: Vec<&String> = own.filter_map(|grant| grant.principal_id.as_ref()).collect();
    ids.dedup();
    let path = &resource.shown;
    match ids.as_slice() {
        [id] => Ok((*id).clone()),
        [] if grants.is_empty() => {
            Err(Failure::not_found(format!("{path} has no grant for '{who}'"))
                .hint("list its grants with scaidrive sharing list"))
        }
        [] => Err(Failure::not_found(format!("'{who}' inherits access to {path}"))
            .hint("change it on the folder or share that has the grant")),
        _ => Err(Failure::usage(format!("several users or groups are named '{who}'"))
            .hint("use an e-mail address or an id")),
    }
}

async fn change(cli: &Cli, client: &Client, new: GrantChange) -> Result<(), Failure> {
    let resource = Resource::find(client, &new.place).await?;
    let id = own_grant(client, &resource, &new.who).await?;
    let expires_at = match new.until {
        Some(end) => Patch::Set(end),
        None if new.no_end => Patch::Clear,
        None => Patch::Absent,
    };
    let mut patch = PatchGrant::default();
    if let Some(role) = new.role {
        let (role, limited_role, _) = role_fields(client, &resource, role).await?;
        patch.role = limited_role.is_none().then_some(role);
        patch.limited_role = limited_role;
    }
    patch.expires_at = expires_at;
    patch.include_history = (new.include_history || new.no_history).then_some(new.include_history);
    client.update_grant(resource.kind, &resource.id, &id, &patch).await?;
    cli.output
        .show(&patch, || vec![format!("changed the access of {} to {}", new.who, resource.shown)])
}

async fn remove(
    cli: &Cli,
    client: &Client,
    text: &str,
    who: &str,
    all: bool,
) -> Result<(), Failure> {
    let me = client.me().await?;
    if !all && is_called(who, [Some(&me.id), me.email.as_ref(), None]) {
        return leave(cli, client, text).await;
    }
    let resource = Resource::find(client, text).await?;
    let (id, has_own) = match own_grant(client, &resource, who).await {
        Ok(id) => (id, true),
        Err(failure) if all && failure.exit == Exit::NotFound => {
            (inner_holder(client, &resource, who).await?.ok_or(failure)?, false)
        }
        Err(failure) => return Err(failure),
    };
    if has_own {
        client.remove_grant(resource.kind, &resource.id, &id).await?;
        let removed = GrantRecipient { principal_id: Some(id.clone()), email: None };
        let line = format!("stopped sharing {} with {who}", resource.shown);
        cli.output.show(&removed, || vec![line])?;
    }
    if resource.kind == ResourceType::File {
        return Ok(());
    }
    settle_inner_grants(cli, client, &resource, &id, all).await
}

/// Returns the id of the only user or group of this name that has grants inside a resource.
async fn inner_holder(
    client: &Client,
    resource: &Resource,
    who: &str,
) -> Result<Option<String>, Failure> {
    let inner = client.inner_grants(resource.kind, &resource.id, None).await?;
    let named = inner.grants.into_iter().map(|one| one.grant).filter(|it| {
        !it.permissions.is_empty()
            && is_called(who, [it.principal_id.as_ref(), it.email.as_ref(), it.name.as_ref()])
    });
    let mut ids: BTreeSet<String> = named.filter_map(|grant| grant.principal_id).collect();
    Ok(ids.pop_first().filter(|_| ids.is_empty()))
}

async fn leave(cli: &Cli, client: &Client, text: &str) -> Result<(), Failure> {
    let (resource, me) = (Resource::find(client, text).await?, client.me().await?);
    client.remove_grant(resource.kind, &resource.id, &me.id).await?;
    let removed = GrantRecipient { principal_id: Some(me.id), email: None };
    cli.output.show(&removed, || vec![format!("removed your own access to {}", resource.shown)])?;
    // Only a caller without any permission gets "not found".
    let answer = client.sharing(resource.kind, &resource.id).await;
    if answer.err().is_none_or(|error| error.status() == Some(403)) {
        cli.output.message(
            "you still have access in another way, such as through a group or a folder above it",
        );
    }
    Ok(())
}

async fn set_contributors(
    cli: &Cli,
    client: &Client,
    text: &str,
    on: bool,
    own_file_links: Option<bool>,
) -> Result<(), Failure> {
    let resource = Resource::find(client, text).await?;
    if resource.kind != ResourceType::Share {
        return Err(Failure::usage(format!("{} is not a share", resource.shown))
            .hint("the setting applies to an entire share"));
    }
    let settings = SharingSettings { contributors_can_share: on, own_file_links };
    let settings = client.set_sharing_settings(&resource.id, &settings).await?;
    let verb = if on { "can" } else { "cannot" };
    cli.output.show(&settings, || vec![format!("contributors {verb} share in {}", resource.shown)])
}

async fn request(
    cli: &Cli,
    client: &Client,
    text: &str,
    new: CreateAccessRequest,
) -> Result<(), Failure> {
    let resource = Resource::find(client, text).await?;
    client.request_access(resource.kind, &resource.id, &new).await?;
    cli.output.show(&new, || vec![format!("asked for access to {}, if it exists", resource.shown)])
}

async fn requests(cli: &Cli, client: &Client) -> Result<(), Failure> {
    let requests = client.access_requests().await?;
    if cli.output.json {
        return cli.output.document(&requests);
    }
    let mut table = Table::new(&["ITEM", "NAME", "WHO", "ROLE", "ASKED", "MESSAGE"]);
    for one in &requests {
        table.row(&[
            &one.resource_id,
            &one.resource_name,
            one.email.as_ref().unwrap_or(&one.user_id),
            role_text(one.role),
            &cli.output.time(one.requested_at),
            &one.message.as_deref().unwrap_or_default().replace('\n', " "),
        ]);
    }
    cli.output.table(&table, "No requests for access.")
}

/// Approves a request on these terms, or declines it.
async fn answer(
    cli: &Cli,
    client: &Client,
    RequestArguments { item, who }: RequestArguments,
    terms: Option<ApproveAccessRequest>,
) -> Result<(), Failure> {
    let Resource { kind, id, shown } = Resource::find(client, &item).await?;
    let mut found: Vec<AccessRequest> = client.sharing(kind, &id).await?.requests;
    found.retain(|it| is_called(&who, [Some(&it.user_id), it.email.as_ref(), it.name.as_ref()]));
    let [request] = found.as_slice() else {
        return Err(Failure::not_found(format!("{shown} has no single request from '{who}'"))
            .hint("use the address that scaidrive sharing requests shows"));
    };
    match &terms {
        Some(terms) => client.approve_access_request(kind, &id, &request.user_id, terms).await?,
        None => client.decline_access_request(kind, &id, &request.user_id).await?,
    }
    let verb = if terms.is_some() { "approved" } else { "declined" };
    cli.output.show(request, || vec![format!("{verb} the request of {who} for {shown}")])
}

#[cfg(test)]
mod tests {
    use api_types::v1::ResourceType;
    use node_base::{FileId, FolderId, ShareId};

    use super::stated_id;

    #[test]
    fn an_address_of_the_web_app_names_its_innermost_item() {
        let [share, folder, file] = [
            ShareId::from(1).to_string(),
            FolderId::from(2).to_string(),
            FileId::from(3).to_string(),
        ];
        let page = format!("https://files.example.com/files/{share}/{folder}");
        assert_eq!(stated_id(&page), Some((ResourceType::Folder, folder.as_str())));
        let preview = format!("{page}?preview={file}&panel=details");
        assert_eq!(stated_id(&preview), Some((ResourceType::File, file.as_str())));
        assert_eq!(stated_id(&share), Some((ResourceType::Share, share.as_str())));
        assert_eq!(stated_id(&format!("Team:/{file}")), None);
    }
}
