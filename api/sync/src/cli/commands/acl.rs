//! Shows, changes and explains permissions.

use std::collections::BTreeMap;

use api_client::Client;
use api_types::v1::access::AccessChange;
use api_types::v1::folders::FolderQuery;
use api_types::v1::links::{LinkStatus, LinkType, LinksQuery};
use api_types::v1::permissions::{
    AceType, AclEntry, AddAclEntry, AppliesTo, EffectiveQuery, Explained, InheritanceQuery,
    PermissionName, PrincipalType, Reason, RemoveAclEntry, SetInheritance,
};
use api_types::v1::shares::MemberType;
use api_types::v1::{Item, ResourceType};

use crate::cli::acl_args::{AclCommand, AppliesToArgument, NewEntry, PermissionArgument, Switch};
use crate::cli::commands::Cli;
use crate::cli::commands::ended_links::EndedLinks;
use crate::cli::commands::sharing::stated_id;
use crate::cli::principal::{Names, Principal};
use crate::cli::table::Table;
use crate::failure::Failure;
use crate::place::{Found, Place};

pub(super) const ALL: [PermissionName; 6] = [
    PermissionName::Read,
    PermissionName::Write,
    PermissionName::Delete,
    PermissionName::Create,
    PermissionName::Share,
    PermissionName::ManagePermissions,
];
/// The prefix of the id of an entry that stands for a membership of the share.
pub(super) const MEMBERSHIP: &str = "member:";

/// A share, folder or file.
pub(super) struct Resource {
    /// `None` for an item that the caller cannot read.
    place: Option<Place>,
    share_id: String,
    pub(super) kind: ResourceType,
    pub(super) id: String,
}

impl Resource {
    pub(super) async fn find(client: &Client, text: &str) -> Result<Self, Failure> {
        let failure = match Box::pin(Self::find_readable(client, text)).await {
            Ok(resource) => return Ok(resource),
            Err(failure) => failure,
        };
        // Managing an item's permissions does not require reading it.
        let Some((kind, id)) = stated_id(text.trim_end_matches([':', '/'])) else {
            return Err(failure);
        };
        let Ok(sharing) = client.sharing(kind, id).await else { return Err(failure) };
        Ok(Self { place: None, share_id: sharing.share_id, kind, id: id.to_owned() })
    }

    fn shown(&self) -> String {
        self.place.as_ref().map_or_else(|| self.id.clone(), Place::shown)
    }

    async fn find_readable(client: &Client, text: &str) -> Result<Self, Failure> {
        let place = Place::read(client, text).await?;
        let (kind, id) = match place.find(client).await? {
            Found::Root => (ResourceType::Share, place.share.id.clone()),
            Found::Item(Item::Folder(folder)) => (ResourceType::Folder, folder.id),
            Found::Item(Item::File(file)) => (ResourceType::File, file.id),
        };
        Ok(Self { share_id: place.share.id.clone(), place: Some(place), kind, id })
    }

    /// Returns the paths of this resource or its ancestors. An unreadable one keeps its id.
    async fn paths<'a>(&self, client: &Client, ids: Vec<&'a str>) -> BTreeMap<&'a str, String> {
        let Some(place) = &self.place else {
            return ids.into_iter().map(|id| (id, id.to_owned())).collect();
        };
        let mut paths = BTreeMap::new();
        for id in ids {
            if paths.contains_key(id) {
                continue;
            }
            let share = &place.share;
            let path = if id == self.id {
                place.shown()
            } else if id == share.id && place.start_item().is_none() {
                format!("{}:/", share.name)
            } else {
                let folder = client.folder(id, &FolderQuery::default()).await;
                let path = folder.ok().and_then(|at| place.written_path(&at.path));
                path.map_or_else(|| id.to_owned(), |path| format!("{}:{path}", share.name))
            };
            paths.insert(id, path);
        }
        paths
    }
}

/// Whom an entry applies to.
pub(super) struct Trustee {
    pub(super) kind: PrincipalType,
    pub(super) id: Option<String>,
    name: String,
}

impl Trustee {
    pub(super) async fn find(client: &Client, who: &str) -> Result<Self, Failure> {
        let name = who.trim().to_lowercase();
        let kind = match name.as_str() {
            "everyone" => PrincipalType::Everyone,
            "creator-owner" | "creator_owner" => PrincipalType::CreatorOwner,
            _ => {
                let found = Principal::find(client, who).await?;
                let kind = match found.principal_type {
                    MemberType::User => PrincipalType::User,
                    MemberType::Group => PrincipalType::Group,
                };
                return Ok(Self { kind, name: found.shown().to_owned(), id: Some(found.id) });
            }
        };
        Ok(Self { kind, id: None, name })
    }
}

pub(crate) async fn run(cli: &Cli, command: AclCommand) -> Result<(), Failure> {
    let client = cli.client()?;
    let result = match command {
        AclCommand::List { place } => list(cli, &client, &place).await,
        AclCommand::Set { entry, keep_links } => {
            Box::pin(set(cli, &client, entry, keep_links)).await
        }
        AclCommand::Remove { place, who, allow, deny } => {
            let only = allow.then_some(AceType::Allow).or(deny.then_some(AceType::Deny));
            remove(cli, &client, &place, &who, only).await
        }
        AclCommand::Explain { place, who } => explain(cli, &client, &place, who.as_deref()).await,
        AclCommand::Carried { place } => super::carried::list(cli, &client, &place).await,
        AclCommand::Release { place, guesses } => {
            super::carried::release(cli, &client, &place, guesses).await
        }
        AclCommand::Inherit { place, state, copy, keep_links } => {
            Box::pin(inherit(cli, &client, &place, state == Switch::On, copy, keep_links)).await
        }
    };
    result.map_err(|failure| match super::needs_permission_hint(&failure) {
        true => failure
            .hint("this needs manage-permissions on the item; ask the share's owner or an admin"),
        false => failure,
    })
}

async fn list(cli: &Cli, client: &Client, text: &str) -> Result<(), Failure> {
    let resource = Resource::find(client, text).await?;
    let acl = client.acl(resource.kind, &resource.id).await?;
    if cli.output.json {
        return cli.output.document(&acl);
    }
    let ancestors = acl.entries.iter().filter_map(|entry| entry.inherited_from.as_deref());
    let paths = resource.paths(client, ancestors.collect()).await;
    let mut table = Table::new(&["TYPE", "WHO", "PERMISSIONS", "APPLIES TO", "SOURCE"]);
    for entry in &acl.entries {
        let source = match entry.inherited_from.as_deref() {
            _ if entry.id.starts_with(MEMBERSHIP) => "share membership".to_owned(),
            Some(id) => format!("inherited from {}", paths[id]),
            None if entry.layer > 0 => "copied here".to_owned(),
            None => "set here".to_owned(),
        };
        let name = entry.principal_name.as_deref().or(entry.principal_id.as_deref());
        let who = trustee_name(entry.principal_type, name.unwrap_or_default());
        let (permissions, scope) = (permission_list(&entry.permissions), scope(entry.applies_to));
        table.row(&[effect(entry.ace_type), &who, &permissions, scope, &source]);
    }
    cli.output.table(&table, "No permission entries.")?;
    if !acl.inherit_from_parent && resource.kind != ResourceType::Share {
        cli.output
            .terminal_line("Inheritance is off: the entries of parent folders do not apply.")?;
    }
    let origin = client.restriction_origin(resource.kind, &resource.id).await.ok();
    if let Some(origin) = origin.filter(|origin| origin.carried_over_at.is_some()) {
        let from = origin.predecessor_name.unwrap_or_else(|| "an earlier item".to_owned());
        cli.output.terminal_line(&format!("Restrictions were carried over from {from}."))?;
    }
    Ok(())
}

pub(super) fn new_entry(trustee: &Trustee, new: &NewEntry) -> AddAclEntry {
    let is_named = |name: &PermissionName| new.permissions.iter().any(|one| includes(*one, *name));
    AddAclEntry {
        principal_type: trustee.kind,
        principal_id: trustee.id.clone(),
        permissions: ALL.into_iter().filter(is_named).collect(),
        ace_type: if new.deny { AceType::Deny } else { AceType::Allow },
        applies_to: Some(match new.applies_to {
            AppliesToArgument::ThisAndChildren => AppliesTo::ThisAndChildren,
            AppliesToArgument::ThisOnly => AppliesTo::ThisOnly,
            AppliesToArgument::ChildrenOnly => AppliesTo::ChildrenOnly,
        }),
        inherit_to_children: None,
    }
}

async fn set(cli: &Cli, client: &Client, new: NewEntry, keeps_links: bool) -> Result<(), Failure> {
    let resource = Resource::find(client, &new.place).await?;
    let trustee = Trustee::find(client, &new.who).await?;
    let (wanted, mut ended) = (new_entry(&trustee, &new), EndedLinks::default());
    if new.deny && wanted.permissions.contains(&PermissionName::Read) {
        let add_entry = Some(wanted.clone());
        let change = AccessChange { add_entry, ..AccessChange::of(resource.kind, &resource.id) };
        ended = EndedLinks::find(client, change, InheritanceQuery::default(), keeps_links).await?;
    }
    let entry = client.add_acl_entry(resource.kind, &resource.id, &wanted).await?;
    ended.settle(cli, client).await?;
    cli.output.show(&entry, || {
        let verb = if new.deny { "denied" } else { "allowed" };
        let permissions = permission_list(&entry.permissions);
        vec![format!("{verb} {permissions} for {} on {}", trustee.name, resource.shown())]
    })
}

pub(super) fn includes(argument: PermissionArgument, name: PermissionName) -> bool {
    name == match argument {
        PermissionArgument::Read => PermissionName::Read,
        PermissionArgument::Write => PermissionName::Write,
        PermissionArgument::Delete => PermissionName::Delete,
        PermissionArgument::Create => PermissionName::Create,
        PermissionArgument::Share => PermissionName::Share,
        PermissionArgument::ManagePermissions => PermissionName::ManagePermissions,
        PermissionArgument::All => return true,
    }
}

async fn remove(
    cli: &Cli,
    client: &Client,
    text: &str,
    who: &str,
    only: Option<AceType>,
) -> Result<(), Failure> {
    let resource = Resource::find(client, text).await?;
    let trustee = Trustee::find(client, who).await?;
    let mut entries: Vec<AclEntry> = client.acl(resource.kind, &resource.id).await?.entries;
    entries.retain(|entry| {
        (entry.principal_type, &entry.principal_id) == (trustee.kind, &trustee.id)
            && only.is_none_or(|only| only == entry.ace_type)
            && entry.inherited_from.is_none()
            && !entry.id.starts_with(MEMBERSHIP)
    });
    let (name, path) = (&trustee.name, resource.shown());
    if entries.is_empty() {
        return Err(Failure::not_found(format!("{path} has no such entry of its own for {name}"))
            .hint(
                "remove an inherited entry where it is set (scaidrive acl list), and a member with \
                 scaidrive share remove",
            ));
    }
    // Each type goes in one commit. Grants go first, so that no step leaves one without its denial.
    let mut types = vec![AceType::Allow, AceType::Deny];
    types.retain(|kind| entries.iter().any(|entry| entry.ace_type == *kind));
    if types.len() > 1 {
        Box::pin(check_keeps_control(client, &resource, &entries)).await?;
    }
    for (step, kind) in types.into_iter().enumerate() {
        let filter = RemoveAclEntry {
            id: None,
            principal_type: Some(trustee.kind),
            principal_id: trustee.id.clone(),
            ace_type: Some(kind),
        };
        let result = client.remove_acl_entries(resource.kind, &resource.id, &filter).await;
        if result.is_err() && step > 0 {
            cli.output.message("warning: the allow entries are removed; deny entries may remain");
        }
        result?;
    }
    let noun = if entries.len() == 1 { "entry" } else { "entries" };
    let line = format!("removed {} {noun} for {name} from {path}", entries.len());
    cli.output.show(&entries, || vec![line])
}

/// Fails if the caller manages the resource through one of these entries.
async fn check_keeps_control(
    client: &Client,
    resource: &Resource,
    entries: &[AclEntry],
) -> Result<(), Failure> {
    let query = EffectiveQuery {
        resource_type: resource.kind,
        resource_id: resource.id.clone(),
        principal_id: None,
    };
    let effective = client.effective_permissions(&query).await?;
    let is_needed = effective.explain.iter().any(|row| {
        row.permission == PermissionName::ManagePermissions
            && row.allowed
            && matches!(row.reason, Reason::Entry)
            && entries.iter().any(|entry| row.ace_id.as_ref() == Some(&entry.id))
    });
    if is_needed && !manages_share(client, &resource.share_id).await {
        return Err(Failure::usage(
            "nothing was removed: you manage the item through these entries",
        )
        .hint("use --allow, then --deny; the share's owner and admins can always do both"));
    }
    Ok(())
}

/// Returns whether the caller is known to be the share's owner or admin, who needs no entry.
async fn manages_share(client: &Client, share: &str) -> bool {
    let query = EffectiveQuery {
        resource_type: ResourceType::Share,
        resource_id: share.to_owned(),
        principal_id: None,
    };
    let Ok(effective) = client.effective_permissions(&query).await else { return false };
    let has_role = effective.explain.iter().any(|row| {
        row.permission == PermissionName::ManagePermissions
            && row.allowed
            && row.ace_id.as_ref().is_none_or(|id| id.starts_with(MEMBERSHIP))
    });
    if has_role {
        return true;
    }
    // An entry on the share hides the role.
    let Ok(share) = client.share(share).await else { return false };
    client.me().await.is_ok_and(|me| me.id == share.owner_id)
}

async fn explain(cli: &Cli, client: &Client, text: &str, who: Option<&str>) -> Result<(), Failure> {
    let resource = Resource::find(client, text).await?;
    let user = match who {
        Some(who) => Some(Trustee::find(client, who).await?),
        None => None,
    };
    if let Some(other) = user.as_ref().filter(|user| user.kind != PrincipalType::User) {
        return Err(Failure::usage(format!("{} is not a user", other.name))
            .hint("name one user, or list all entries with scaidrive acl list"));
    }
    let query = EffectiveQuery {
        resource_type: resource.kind,
        resource_id: resource.id.clone(),
        principal_id: user.and_then(|user| user.id),
    };
    let effective = client.effective_permissions(&query).await?;
    if cli.output.json {
        return cli.output.document(&effective);
    }
    let rows = &effective.explain;
    let holders = rows.iter().filter_map(|row| row.resource_id.as_deref()).collect();
    let paths = resource.paths(client, holders).await;
    let ids = rows.iter().filter_map(|row| row.principal_id.as_deref()).collect();
    let names = Names::load(client, &resource.share_id, ids).await;
    let mut table = Table::new(&["PERMISSION", "RESULT", "REASON"]);
    for row in rows {
        let result = if row.allowed { "allowed" } else { "denied" };
        table.row(&[permission(row.permission), result, &reason(row, &names, &paths)]);
    }
    cli.output.table(&table, "No permissions.")
}

fn reason(row: &Explained, names: &Names, paths: &BTreeMap<&str, String>) -> String {
    match row.reason {
        Reason::Entry if row.by_share_setting => "the share lets contributors share".to_owned(),
        Reason::NoEntry => "no entry allows it".to_owned(),
        Reason::Administrator => "administrator of the tenant".to_owned(),
        Reason::Owner => "owner of the item, or owner or admin of the share".to_owned(),
        Reason::Scope => "outside the scopes of the access token".to_owned(),
        Reason::Entry => {
            let name = names.of(row.principal_id.as_deref().unwrap_or_default());
            let who = row.principal_type.map(|kind| trustee_name(kind, name));
            let path = row.resource_id.as_deref().and_then(|id| paths.get(id));
            let (who, path) = (who.unwrap_or_default(), path.map_or("a parent", String::as_str));
            match row.ace_id.as_deref().filter(|id| !id.starts_with(MEMBERSHIP)) {
                Some(_) => {
                    let kind = if row.allowed { AceType::Allow } else { AceType::Deny };
                    format!("{} entry for {who} on {path}", effect(kind))
                }
                None => format!("share membership of {who}"),
            }
        }
    }
}

async fn inherit(
    cli: &Cli,
    client: &Client,
    text: &str,
    on: bool,
    copy: bool,
    keeps_links: bool,
) -> Result<(), Failure> {
    if on && copy {
        return Err(Failure::usage("--copy applies only when inheritance is turned off"));
    }
    let resource = Resource::find(client, text).await?;
    let path = resource.shown();
    if resource.kind == ResourceType::Share {
        return Err(Failure::usage(format!("{path} is a share and has no parent to inherit from")));
    }
    let change =
        SetInheritance { inherit_from_parent: on, copy_inherited: copy, keep_caller: true };
    let query = InheritanceQuery { limit_owners: !on };
    let mut ended = EndedLinks::default();
    if !on {
        let unchanged = AccessChange::of(resource.kind, &resource.id);
        let restriction = AccessChange { set_inheritance: Some(change), ..unchanged };
        ended = EndedLinks::find(client, restriction, query, keeps_links).await?;
    }
    let change = client.set_inheritance_with(resource.kind, &resource.id, &change, query).await?;
    ended.settle(cli, client).await?;
    if !on {
        Box::pin(warn_about_links(cli, client, &resource)).await;
    }
    let state = if on { "on" } else { "off" };
    cli.output.show(&change, || vec![format!("inheritance is {state} for {path}")])
}

/// Says what a restriction means for links. If one still opens the item, names those on it and
/// above it that the caller manages.
async fn warn_about_links(cli: &Cli, client: &Client, resource: &Resource) {
    let Ok(sharing) = client.sharing(resource.kind, &resource.id).await else { return };
    let path = resource.shown();
    if !(sharing.outside_access.has_open_link || sharing.outside_access.has_restricted_link) {
        cli.output.message(&format!("note: links on the folders above leave out {path}"));
        return;
    }
    cli.output
        .message(&format!("warning: a link on {path} or on a folder above it still opens it"));
    let mut ids = vec![resource.share_id.clone(), resource.id.clone()];
    let mut next = Some(resource.id.clone());
    if let Some(place) = &resource.place
        && let Ok(Found::Item(Item::File(file))) = place.find(client).await
    {
        next = file.folder_id;
    }
    while let Some(id) = next {
        let folder = client.folder(&id, &FolderQuery::default()).await;
        next = folder.ok().and_then(|folder| folder.parent_id);
        ids.push(id);
    }
    let filter = LinksQuery {
        share_id: Some(resource.share_id.clone()),
        status: Some(LinkStatus::Active),
        ..LinksQuery::default()
    };
    for link in client.links(&filter).await.unwrap_or_default() {
        if link.link_type != LinkType::Upload && ids.contains(&link.resource_id) {
            let (name, id) = (link.resource_name.unwrap_or(link.resource_id), link.id);
            cli.output.message(&format!("to end the link on {name}: scaidrive link revoke {id}"));
        }
    }
}

fn trustee_name(kind: PrincipalType, name: &str) -> String {
    match kind {
        PrincipalType::User => name.to_owned(),
        PrincipalType::Group => format!("{name} (group)"),
        PrincipalType::Everyone => "everyone".to_owned(),
        PrincipalType::CreatorOwner => "creator-owner".to_owned(),
    }
}

pub(super) fn permission_list(names: &[PermissionName]) -> String {
    if names.len() == ALL.len() {
        return "all".to_owned();
    }
    names.iter().copied().map(permission).collect::<Vec<_>>().join(",")
}

fn permission(name: PermissionName) -> &'static str {
    match name {
        PermissionName::Read => "read",
        PermissionName::Write => "write",
        PermissionName::Delete => "delete",
        PermissionName::Create => "create",
        PermissionName::Share => "share",
        PermissionName::ManagePermissions => "manage-permissions",
    }
}

fn effect(kind: AceType) -> &'static str {
    match kind {
        AceType::Allow => "allow",
        AceType::Deny => "deny",
    }
}

fn scope(applies_to: AppliesTo) -> &'static str {
    match applies_to {
        AppliesTo::ThisAndChildren => "this-and-children",
        AppliesTo::ThisOnly => "this-only",
        AppliesTo::ChildrenOnly => "children-only",
    }
}
