//! Reports who has access, and previews changes to it.

use api_client::{Client, Download};
use api_types::v1::ResourceType;
use api_types::v1::access::{
    AccessChange, AccessDelta, AccessDetails, AccessDisclosure, AccessLink, AccessPreview,
    AccessPreviewRequest, AccessReportQuery, AccessRoleChange, AccessUser,
};
use api_types::v1::folders::Target;
use api_types::v1::permissions::{
    AceType, InheritanceQuery, PermissionName, RemoveAclEntry, SetInheritance,
};
use api_types::v1::shares::{AddMember, MemberType, RoleName};

use super::acl::{ALL, MEMBERSHIP, Resource, Trustee, new_entry, permission_list};
use crate::cli::access_args::{AccessArguments, AccessCommand, PreviewCommand};
use crate::cli::acl_args::Switch;
use crate::cli::args::RoleArgument;
use crate::cli::commands::Cli;
use crate::cli::principal::Principal;
use crate::cli::table::Table;
use crate::failure::{Exit, Failure};

/// The largest pages that the server returns.
const REPORT_PAGE: u32 = 1_000;
const PREVIEW_PAGE: u32 = 10_000;

pub(crate) async fn run(cli: &Cli, arguments: AccessArguments) -> Result<(), Failure> {
    let client = cli.client()?;
    match arguments.command {
        AccessCommand::Item { place, csv } => {
            let result = Box::pin(item(cli, &client, &place, csv)).await;
            result.map_err(|failure| match super::needs_permission_hint(&failure) {
                true => failure.hint("this needs manage-permissions on the item"),
                false => failure,
            })
        }
        AccessCommand::User { who, csv } => Box::pin(user(cli, &client, who.as_deref(), csv)).await,
        AccessCommand::Preview { change } => {
            let changes = Box::pin(changes(&client, change)).await?;
            Box::pin(preview(cli, &client, changes)).await
        }
    }
}

async fn write_export(cli: &Cli, mut export: Download) -> Result<(), Failure> {
    while let Some(bytes) = export.next().await? {
        if !cli.output.bytes(&bytes)? {
            break;
        }
    }
    Ok(())
}

fn page(cursor: Option<String>) -> AccessReportQuery {
    AccessReportQuery { cursor, limit: Some(REPORT_PAGE), format: None }
}

async fn item(cli: &Cli, client: &Client, text: &str, csv: bool) -> Result<(), Failure> {
    let Resource { kind, id, .. } = Resource::find(client, text).await?;
    if csv {
        return write_export(cli, client.export_item_access(kind, &id).await?).await;
    }
    let mut report = client.item_access(kind, &id, &page(None)).await?;
    while let Some(cursor) = report.next_cursor.take() {
        let next = client.item_access(kind, &id, &page(Some(cursor))).await?;
        report.entries.extend(next.entries);
        report.next_cursor = next.next_cursor;
    }
    if cli.output.json {
        return report.entries.iter().try_for_each(|entry| cli.output.document(entry));
    }
    let mut table = Table::new(&["WHO", "PERMISSIONS", "CONTENTS", "UNTIL", "WHY"]);
    for entry in &report.entries {
        let who = subject(entry.user.as_ref(), entry.link.as_ref());
        add_row(cli, &mut table, &who, &entry.access);
    }
    cli.output.table(&table, "No user or link has access.")
}

async fn user(cli: &Cli, client: &Client, who: Option<&str>, csv: bool) -> Result<(), Failure> {
    let id = match who {
        Some(who) => find_user(client, who).await?,
        None => "me".to_owned(),
    };
    if csv {
        return write_export(cli, client.export_user_access(&id).await?).await;
    }
    let mut report = client.user_access(&id, &page(None)).await?;
    while let Some(cursor) = report.next_cursor.take() {
        let next = client.user_access(&id, &page(Some(cursor))).await?;
        report.entries.extend(next.entries);
        report.next_cursor = next.next_cursor;
    }
    report.entries.sort_by_cached_key(|entry| entry.place.to_string());
    if cli.output.json {
        return report.entries.iter().try_for_each(|entry| cli.output.document(entry));
    }
    if report.user.is_blocked {
        cli.output.message("This account is blocked, and cannot use its permissions now.");
    }
    let mut table = Table::new(&["PLACE", "PERMISSIONS", "CONTENTS", "UNTIL", "WHY"]);
    for entry in &report.entries {
        add_row(cli, &mut table, &entry.place.to_string(), &entry.access);
    }
    cli.output.table(&table, "No access to any share, folder or file.")
}

async fn find_user(client: &Client, who: &str) -> Result<String, Failure> {
    let me = client.me().await?;
    if me.email.as_deref().is_some_and(|email| email.eq_ignore_ascii_case(who.trim())) {
        return Ok(me.id);
    }
    let found = match Principal::find(client, who).await {
        Err(_) if me.is_admin => Box::pin(Principal::find_with_leavers(client, who)).await?,
        found => found?,
    };
    match found.principal_type {
        MemberType::User => Ok(found.id),
        MemberType::Group => {
            Err(Failure::usage(format!("{} is a group", found.shown()))
                .hint("name one of its members"))
        }
    }
}

fn list(names: &[PermissionName]) -> String {
    if names.is_empty() { "-".to_owned() } else { permission_list(names) }
}

fn add_row(cli: &Cli, table: &mut Table, first: &str, access: &AccessDetails) {
    let (others, own) = (&access.contents_permissions, &access.own_contents_permissions);
    // Every member may change the permissions of an item that they own.
    let is_usual = |name: &PermissionName| {
        *name == PermissionName::ManagePermissions || own.contains(name) == others.contains(name)
    };
    let contents = match ALL.iter().all(is_usual) {
        true => list(others),
        false => format!("{} (own items: {})", list(others), list(own)),
    };
    let until = access.expires_at.map_or_else(|| "-".to_owned(), |end| cli.output.time(end));
    let reasons: Vec<String> = access.reasons.iter().map(ToString::to_string).collect();
    let why = if reasons.is_empty() { "-".to_owned() } else { reasons.join("; ") };
    table.row(&[first, &list(&access.permissions), &contents, &until, &why]);
}

fn subject(user: Option<&AccessUser>, link: Option<&AccessLink>) -> String {
    let Some(user) = user else { return link.map(ToString::to_string).unwrap_or_default() };
    let mut text = if user.email.is_empty() { user.name.clone() } else { user.email.clone() };
    let marks = [
        (user.is_guest, " (guest)"),
        (user.is_service_account, " (service account)"),
        (user.is_blocked, " (blocked)"),
    ];
    text.extend(marks.into_iter().filter_map(|(is_set, mark)| is_set.then_some(mark)));
    text
}

async fn change_of(client: &Client, place: &str) -> Result<AccessChange, Failure> {
    let resource = Resource::find(client, place).await?;
    Ok(AccessChange::of(resource.kind, &resource.id))
}

async fn changes(client: &Client, command: PreviewCommand) -> Result<Vec<AccessChange>, Failure> {
    let change = match command {
        PreviewCommand::Set(new) => {
            let change = change_of(client, &new.place).await?;
            AccessChange {
                add_entry: Some(new_entry(&Trustee::find(client, &new.who).await?, &new)),
                ..change
            }
        }
        PreviewCommand::Remove { place, who, allow, deny } => {
            let only = allow.then_some(AceType::Allow).or(deny.then_some(AceType::Deny));
            return removals(client, change_of(client, &place).await?, &who, only).await;
        }
        PreviewCommand::Inherit { place, state, copy } => {
            let set = SetInheritance {
                inherit_from_parent: state == Switch::On,
                copy_inherited: copy,
                keep_caller: true,
            };
            AccessChange { set_inheritance: Some(set), ..change_of(client, &place).await? }
        }
        PreviewCommand::Member { share, who, role, .. } => {
            membership(client, change_of(client, &share).await?, &who, role).await?
        }
        PreviewCommand::Move { from, into } => {
            let Resource { kind, id, .. } = Resource::find(client, &into).await?;
            let to = match kind {
                ResourceType::Share => Target { target_share_id: Some(id), ..Target::default() },
                ResourceType::Folder => Target { target_folder_id: Some(id), ..Target::default() },
                ResourceType::File => {
                    return Err(Failure::usage(format!("{into} is a file"))
                        .hint("name the folder or share to move it into"));
                }
            };
            AccessChange { move_to: Some(to), ..change_of(client, &from).await? }
        }
    };
    Ok(vec![change])
}

async fn removals(
    client: &Client,
    change: AccessChange,
    who: &str,
    only: Option<AceType>,
) -> Result<Vec<AccessChange>, Failure> {
    let trustee = Trustee::find(client, who).await?;
    let mut entries = client.acl(change.resource_type, &change.resource_id).await?.entries;
    entries.retain(|entry| {
        (entry.principal_type, &entry.principal_id) == (trustee.kind, &trustee.id)
            && only.is_none_or(|only| only == entry.ace_type)
            && entry.inherited_from.is_none()
            && !entry.id.starts_with(MEMBERSHIP)
    });
    if entries.is_empty() {
        return Err(Failure::not_found(format!("there is no such entry for {who} here"))
            .hint("scaidrive acl list shows where each entry is set"));
    }
    let filters =
        entries.into_iter().map(|it| RemoveAclEntry { id: Some(it.id), ..Default::default() });
    Ok(filters.map(|it| AccessChange { remove_entries: Some(it), ..change.clone() }).collect())
}

async fn membership(
    client: &Client,
    change: AccessChange,
    who: &str,
    role: Option<RoleArgument>,
) -> Result<AccessChange, Failure> {
    if change.resource_type != ResourceType::Share {
        return Err(
            Failure::usage("only a share has members").hint("name the share without a path")
        );
    }
    let Principal { principal_type, id: principal_id, .. } = Principal::find(client, who).await?;
    let role = match role {
        None => return Ok(AccessChange { remove_member: Some(principal_id), ..change }),
        Some(RoleArgument::Reader) => RoleName::Reader,
        Some(RoleArgument::Contributor) => RoleName::Contributor,
        Some(RoleArgument::Admin) => RoleName::Admin,
    };
    let members = client.members(&change.resource_id).await?.members;
    Ok(if members.iter().any(|member| member.principal_id == principal_id) {
        AccessChange { update_member: Some(AccessRoleChange { principal_id, role }), ..change }
    } else {
        let member = AddMember { principal_type, principal_id, role, expires_at: None };
        AccessChange { add_member: Some(member), ..change }
    })
}

async fn preview(cli: &Cli, client: &Client, changes: Vec<AccessChange>) -> Result<(), Failure> {
    let limit_owners = changes.iter().any(|change| change.set_inheritance.is_some());
    let query = InheritanceQuery { limit_owners };
    let mut request = AccessPreviewRequest { changes, limit: Some(PREVIEW_PAGE), offset: None };
    let mut preview = client.preview_access(&request, query).await?.preview;
    for offset in
        (PREVIEW_PAGE..u32::try_from(preview.total).unwrap_or(0)).step_by(PREVIEW_PAGE as usize)
    {
        request.offset = Some(offset);
        preview.entries.extend(client.preview_access(&request, query).await?.preview.entries);
    }
    if cli.output.json {
        cli.output.document(&preview)?;
    } else {
        show_preview(cli, &preview)?;
    }
    match preview.is_complete {
        true => Ok(()),
        false => Err(Failure::new(Exit::Failed, "the preview is incomplete: more may change")
            .hint("the change is too large to check at once; preview it for a subfolder")),
    }
}

fn show_preview(cli: &Cli, preview: &AccessPreview) -> Result<(), Failure> {
    let mut table = Table::new(&["WHO", "GAINS", "LOSES", "GAINS BELOW", "LOSES BELOW"]);
    let mut add = |who: &str, it: &AccessDelta| {
        let cells = [&it.gained, &it.lost, &it.gained_below, &it.lost_below].map(|it| list(it));
        table.row(&[who, &cells[0], &cells[1], &cells[2], &cells[3]]);
    };
    if let Some(own) = &preview.own {
        add("you", own);
    }
    for entry in &preview.entries {
        add(&subject(entry.user.as_ref(), entry.link.as_ref()), &entry.change);
    }
    let is_everything = preview.is_complete && preview.disclosure == AccessDisclosure::Full;
    let empty = if is_everything { "No access would change." } else { "Your access would stay." };
    cli.output.table(&table, empty)?;
    let is_summary = preview.disclosure == AccessDisclosure::Summary;
    for (applies, line) in [
        (is_summary && preview.others_gain, "Other users or links would gain access."),
        (is_summary && preview.others_lose, "Other users or links would lose access."),
        (preview.assumes_ownership, "Some changes below hold only for users who own items there."),
    ] {
        if applies {
            cli.output.message(line);
        }
    }
    Ok(())
}
