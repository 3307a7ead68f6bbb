//! Creates, lists and revokes external links, and shows their access logs.

use api_client::{CallError, Client};
use api_types::Patch;
use api_types::v1::error::ErrorCode;
use api_types::v1::links::{
    CreateLink, Link, LinkSender, LinkStatus, LinkType, LinksQuery, PatchLink,
};
use api_types::v1::{Item, PageQuery, ResourceType, reason};
use node_base::limits;

use crate::cli::commands::{Cli, ended_links, unchecked};
use crate::cli::link_args::{EventArgument, LinkCommand, NewLink, TypeArgument};
use crate::cli::table::Table;
use crate::failure::Failure;
use crate::place::{Found, Place};

pub(crate) async fn run(cli: &Cli, command: LinkCommand) -> Result<(), Failure> {
    let client = cli.client()?;
    match command {
        LinkCommand::Create(new) => create(cli, &client, *new).await,
        LinkCommand::List { place, all } => list(cli, &client, place.as_deref(), all).await,
        LinkCommand::Enable { link } => {
            let id = find_id(&client, &link).await?;
            let link = client.update_link(&id, &ended_links::enabling()).await?;
            if let Some(reason) = &link.status_reason {
                cli.output.message(&format!("warning: {reason}"));
            }
            cli.output.show(&link, || vec![format!("enabled link {id}")])
        }
        LinkCommand::Unchecked { place, confirm } => {
            Box::pin(unchecked::run(cli, &client, &place, confirm)).await
        }
        LinkCommand::Revoke { link } => {
            let id = find_id(&client, &link).await?;
            client.revoke_link(&id).await?;
            let revoked = serde_json::json!({"id": id, "status": "revoked"});
            cli.output.show(&revoked, || vec![format!("revoked link {id}")])
        }
        LinkCommand::Log { link, limit } => {
            log(cli, &client, &find_id(&client, &link).await?, limit).await
        }
    }
}

/// Returns the id of the link that an id, a URL, a token or a short code names.
async fn find_id(client: &Client, text: &str) -> Result<String, Failure> {
    let text = text.trim();
    if text.parse::<node_base::LinkId>().is_ok() {
        return Ok(text.to_owned());
    }
    let parts: Vec<&str> = text.split(['/', '?', '#']).filter(|part| !part.is_empty()).collect();
    let is_named =
        |link: &Link| parts.contains(&&*link.token) || parts.contains(&&*link.short_code);
    let links = client.links(&LinksQuery::default()).await?;
    links.into_iter().find(is_named).map(|link| link.id).ok_or_else(|| {
        Failure::not_found("none of your links has this id or URL")
            .hint("list your links: scaidrive link list")
    })
}

pub(super) async fn resource(
    client: &Client,
    place: &Place,
) -> Result<(ResourceType, String), Failure> {
    Ok(match place.find(client).await? {
        Found::Root => (ResourceType::Share, place.share.id.clone()),
        Found::Item(Item::Folder(folder)) => (ResourceType::Folder, folder.id),
        Found::Item(Item::File(file)) => (ResourceType::File, file.id),
    })
}

pub(super) fn read_password() -> Result<String, Failure> {
    let line = std::io::stdin().lines().next().and_then(Result::ok);
    let line = line.map(|line| line.trim_start_matches('\u{FEFF}').to_owned());
    let line = line.filter(|line| !line.is_empty());
    line.ok_or_else(|| Failure::usage("--password-stdin found no password on standard input"))
}

fn refusal(error: CallError, place: &Place) -> Failure {
    let place = place.shown();
    let hint = match (error.reason().name.as_str(), error.code()) {
        (reason::CONTENT_CHECK_PENDING, _) => return error.into(),
        (reason::CONTENT_NOT_CONFIRMED, _) => {
            format!("or confirm it with: scaidrive link unchecked {place} --confirm")
        }
        (_, Some(ErrorCode::PermissionDenied)) => {
            format!("a link needs the share permission; check with: scaidrive acl explain {place}")
        }
        _ => return error.into(),
    };
    Failure::from(error).hint(hint)
}

async fn create(cli: &Cli, client: &Client, new: NewLink) -> Result<(), Failure> {
    fn set<T>(value: Option<T>) -> Patch<T> {
        value.map_or(Patch::Absent, Patch::Set)
    }
    let password = if new.password_stdin { Some(read_password()?) } else { new.password };
    let notifies = |event| Patch::Set(new.notify.contains(&event));
    let options = PatchLink {
        password: set(password),
        expires_in_days: set(new.days),
        max_downloads: set(new.max_downloads),
        max_views: set(new.max_views),
        allowed_ips: Patch::Set(new.allow_ip),
        allowed_emails: Patch::Set(new.allow_email),
        require_email: Patch::Set(new.require_email),
        custom_name: set(new.name),
        custom_message: set(new.message),
        notify_on_access: notifies(EventArgument::Access),
        notify_on_download: notifies(EventArgument::Download),
        notify_on_upload: notifies(EventArgument::Upload),
        max_file_size: set(new.max_file_size),
        allowed_extensions: Patch::Set(new.allow_extension),
        max_files: set(new.max_files),
        ..PatchLink::default()
    };
    let kind = match new.kind {
        TypeArgument::View => LinkType::View,
        TypeArgument::Download => LinkType::Download,
        TypeArgument::Upload => LinkType::Upload,
    };
    let place = Place::read(client, &new.place).await?;
    let request =
        CreateLink::new(resource(client, &place).await?, place.share.id.clone(), kind, options);
    let link = client.create_link(&request).await.map_err(|error| refusal(error, &place))?;
    if new.question.is_some()
        && let Err(error) = Box::pin(client.set_link_question(&link.id, new.question)).await
    {
        Box::pin(client.revoke_link(&link.id)).await?;
        return Err(error.into());
    }
    for rule in &link.content_warnings {
        cli.output.message(&format!("warning: the file matches the content rule \"{rule}\""));
    }
    cli.output.show(&link, || vec![link.url.clone()])?;
    if cli.output.json {
        return Ok(());
    }
    if link.resource_type != ResourceType::File && link.link_type != LinkType::Upload {
        cli.output.message(
            "note: the link leaves out the restricted items in this folder, and the items that \
             you may not share",
        );
        let (kind, id) = (link.resource_type, &link.resource_id);
        Box::pin(unchecked::warn(cli, client, kind, id, &place.shown())).await;
    }
    let expiry = link.expires_at.map_or("never".to_owned(), |time| cli.output.time(time));
    cli.output
        .terminal_line(&format!("id: {}  short: {}  expires: {expiry}", link.id, link.short_url))
}

async fn list(cli: &Cli, client: &Client, place: Option<&str>, all: bool) -> Result<(), Failure> {
    let mut filter = LinksQuery::default();
    if let Some(text) = place {
        match resource(client, &Place::read(client, text).await?).await? {
            (ResourceType::Share, id) => filter.share_id = Some(id),
            (_, id) => filter.resource_id = Some(id),
        }
    }
    let mut links = client.links(&filter).await?;
    links.retain(|link| all || link.status != LinkStatus::Revoked);
    if cli.output.json {
        return links.iter().try_for_each(|link| cli.output.document(link));
    }
    let mut table = Table::new(&["ID", "TYPE", "ITEM", "STATUS", "USED", "EXPIRES", "URL"]);
    for link in &links {
        let (kind, count, max) = match link.link_type {
            LinkType::View => ("view", link.view_count, link.max_views),
            LinkType::Download => ("download", link.download_count, link.max_downloads),
            LinkType::Upload => ("upload", link.upload_count, link.max_files),
        };
        let status = match link.status {
            LinkStatus::Active if link.status_reason.is_some() => "finishing",
            LinkStatus::Active => "active",
            LinkStatus::Expired => "expired",
            LinkStatus::Revoked => "revoked",
            LinkStatus::Disabled => "disabled",
        };
        let used = max.map_or(count.to_string(), |max| format!("{count}/{max}"));
        let expiry = link.expires_at.map_or("-".to_owned(), |time| cli.output.time(time));
        let item = link.resource_name.as_ref().unwrap_or(&link.resource_id);
        let url = if link.short_url.is_empty() { "(hidden)" } else { &link.short_url };
        table.row(&[&link.id, kind, item, status, &used, &expiry, url]);
    }
    cli.output.table(&table, "No links. Create one: scaidrive link create SHARE:/PATH")
}

/// Returns a visitor's name in a form that cannot pass for a user's.
pub(super) fn describe_sender(sender: &LinkSender) -> String {
    sender.name.as_ref().map_or_else(|| "visitor".to_owned(), |name| format!("visitor \"{name}\""))
}

async fn log(cli: &Cli, client: &Client, id: &str, limit: u32) -> Result<(), Failure> {
    let mut entries = Vec::new();
    for offset in (0..limit).step_by(limits::PAGE_MAX as usize) {
        let wanted = (limit - offset).min(limits::PAGE_MAX);
        let page = client.link_log(id, PageQuery { limit: Some(wanted), offset: Some(offset) });
        let page = page.await?;
        entries.extend(page.sessions);
        if u64::from(offset + wanted) >= page.total {
            break;
        }
    }
    if cli.output.json {
        return entries.iter().try_for_each(|entry| cli.output.document(entry));
    }
    let columns = ["TIME", "ACTION", "RESULT", "COUNT", "ADDRESS", "E-MAIL", "PATH", "SENDER"];
    let mut table = Table::new(&columns);
    for entry in &entries {
        let [ip, email, path] =
            [&entry.ip, &entry.email, &entry.path].map(|text| text.as_deref().unwrap_or("-"));
        let (time, count) = (cli.output.time(entry.accessed_at), entry.count.to_string());
        let sender = entry.sender.as_ref().map_or_else(|| "-".to_owned(), describe_sender);
        table.row(&[&time, &entry.action, &entry.result, &count, ip, email, path, &sender]);
    }
    cli.output.table(&table, "This link has not been used.")
}
