//! `scaidrive inbox` and `follow`.

use api_client::Client;
use api_types::v1::ResourceType;
use api_types::v1::notices::{
    DetailedNotice, MarkNoticesRead, NoticeCategory, NoticeType, NoticesQuery,
    PatchNoticePreferences,
};
use clap::{Args, Subcommand, ValueEnum};

use crate::cli::commands::Cli;
use crate::cli::table::Table;
use crate::failure::Failure;
use crate::place::{Found, Place};

#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct InboxArguments {
    #[command(subcommand)]
    command: Option<InboxCommand>,
    /// Also list the notices that you have read
    #[arg(long)]
    all: bool,
}

#[derive(Debug, Subcommand)]
enum InboxCommand {
    /// Mark notices as read
    #[command(after_help = "Example:\n  scaidrive inbox read")]
    Read {
        /// The ids of the notices; without any, all
        #[arg(value_name = "ID")]
        ids: Vec<u64>,
    },
    /// Show or change which notices are mailed, and how often digests come
    #[command(after_help = "\
Example:
  scaidrive inbox settings --no-mail replies,changes --digest-minutes 1440")]
    Settings {
        /// Turn mail on for these kinds
        #[arg(long, value_name = "KIND", value_delimiter = ',')]
        mail: Vec<MailKind>,
        /// Turn mail off for these kinds
        #[arg(long, value_name = "KIND", value_delimiter = ',')]
        no_mail: Vec<MailKind>,
        /// The minutes between two digests of what you follow
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=10_080))]
        digest_minutes: Option<u32>,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum MailKind {
    Shares,
    Requests,
    Mentions,
    Replies,
    Changes,
    Comments,
}

const KINDS: [(MailKind, NoticeCategory, &str); 6] = [
    (MailKind::Shares, NoticeCategory::Shares, "shares"),
    (MailKind::Requests, NoticeCategory::Requests, "requests"),
    (MailKind::Mentions, NoticeCategory::Mentions, "mentions"),
    (MailKind::Replies, NoticeCategory::Replies, "replies"),
    (MailKind::Changes, NoticeCategory::Changes, "changes"),
    (MailKind::Comments, NoticeCategory::Comments, "comments"),
];

#[derive(Debug, Args)]
pub(crate) struct FollowArguments {
    /// The file, folder or share; without it, list what you follow
    #[arg(value_name = "SHARE[:/PATH]")]
    place: Option<String>,
    /// Stop following it; this also takes an id from the list
    #[arg(long, requires = "place")]
    stop: bool,
}

pub(super) async fn inbox(cli: &Cli, arguments: InboxArguments) -> Result<(), Failure> {
    let client = cli.client()?;
    match arguments.command {
        None => list(cli, &client, arguments.all).await,
        Some(InboxCommand::Read { ids }) => {
            let mut marks = MarkNoticesRead { ids, up_to: None };
            if marks.ids.is_empty() {
                let newest = NoticesQuery { limit: Some(1), ..NoticesQuery::default() };
                marks.up_to = client.notices(&newest).await?.notices.first().map(|it| it.notice.id);
            }
            client.mark_notices_read(&marks).await?;
            cli.output.show(&marks, || vec!["marked as read".to_owned()])
        }
        Some(InboxCommand::Settings { mail, no_mail, digest_minutes }) => {
            settings(cli, &client, [mail, no_mail], digest_minutes).await
        }
    }
}

async fn list(cli: &Cli, client: &Client, all: bool) -> Result<(), Failure> {
    let mut query = NoticesQuery { unread: !all, limit: Some(100), ..NoticesQuery::default() };
    let mut notices = Vec::new();
    loop {
        let page = client.notices(&query).await?;
        notices.extend(page.notices);
        query.before = page.next_before;
        if query.before.is_none() {
            break;
        }
    }
    if cli.output.json {
        return notices.iter().try_for_each(|notice| cli.output.document(notice));
    }
    let mut table = Table::new(&["ID", "TIME", "STATE", "NOTICE"]);
    for entry in &notices {
        let notice = &entry.notice;
        let (id, time) = (notice.id.to_string(), cli.output.time(notice.created_at));
        let state = if notice.is_read { "read" } else { "new" };
        table.row(&[&id, &time, state, &describe(entry)]);
    }
    cli.output.table(&table, if all { "No notices." } else { "No unread notices." })
}

fn describe(entry: &DetailedNotice) -> String {
    let DetailedNotice { notice, kept_back, infected, .. } = entry;
    let who = notice.author_name.as_deref().unwrap_or("Someone");
    let item = notice.resource_name.as_deref().unwrap_or(&notice.resource_id);
    let text = match notice.notice_type {
        NoticeType::Shared if notice.is_about_authors_files() => {
            format!("{who} shared their personal files with you")
        }
        NoticeType::Shared => format!("{who} shared \"{item}\" with you"),
        NoticeType::AccessRequested => format!("{who} asks for access to \"{item}\""),
        NoticeType::AccessDeclined => format!("Your request for access to {item} was declined"),
        NoticeType::Mentioned => format!("{who} mentioned you on \"{item}\""),
        NoticeType::Replied => format!("{who} replied on \"{item}\""),
        NoticeType::Commented => format!("{who} commented on \"{item}\""),
        NoticeType::Undelivered => {
            let address = notice.address.as_deref().unwrap_or_default();
            format!("The e-mail to {address} about \"{item}\" was not delivered; check the address")
        }
        NoticeType::Changed if infected.is_some() => format!("Malware was found in \"{item}\""),
        NoticeType::Changed if entry.conflict_id.is_some() => {
            let with = notice.author_name.as_deref().unwrap_or("another change");
            let more = if notice.has_more_changes { ", and more conflicts" } else { "" };
            format!("Conflict with {with} in \"{item}\"{more}: scaidrive conflicts")
        }
        NoticeType::Changed if entry.handover.is_some() => {
            let shares =
                notice.changes.iter().flat_map(|share| [", \"", share.name.as_str(), "\""]);
            let files = entry.handover.unwrap_or_default().files;
            format!(
                "You now own what belonged to {who}: {files} files{}",
                String::from_iter(shares)
            )
        }
        NoticeType::Changed if entry.is_link_disabled => {
            format!("A link to \"{item}\" was disabled, because the item was restricted or deleted")
        }
        NoticeType::Changed if entry.has_unchecked_files => {
            format!("Unchecked files in \"{item}\" wait for you: scaidrive link unchecked")
        }
        NoticeType::Changed => {
            let names: Vec<_> = notice.changes.iter().map(|it| it.name.as_str()).collect();
            let more = if notice.has_more_changes { ", ..." } else { "" };
            if kept_back.is_some() {
                let others: String = names.iter().flat_map(|name| [", \"", *name, "\""]).collect();
                format!("Not copied to the connected server: \"{item}\"{others}{more}")
            } else if names.is_empty() {
                format!("Changes in \"{item}\"")
            } else {
                format!("Changes in \"{item}\": {}{more}", names.join(", "))
            }
        }
    };
    match &notice.message {
        Some(message) => {
            format!("{text}: {}", message.split_whitespace().collect::<Vec<_>>().join(" "))
        }
        None => text,
    }
}

async fn settings(
    cli: &Cli,
    client: &Client,
    [on, off]: [Vec<MailKind>; 2],
    digest_minutes: Option<u32>,
) -> Result<(), Failure> {
    let mut current = client.notice_preferences().await?;
    if !on.is_empty() || !off.is_empty() || digest_minutes.is_some() {
        let mailed = KINDS.into_iter().filter(|(kind, category, _)| {
            (on.contains(kind) || current.mail.contains(category)) && !off.contains(kind)
        });
        let mail = Some(mailed.map(|(_, category, _)| category).collect());
        let patch = PatchNoticePreferences { mail, digest_minutes };
        current = client.update_notice_preferences(&patch).await?;
    }
    if !current.is_mail_configured {
        cli.output.message("this server sends no mail; notices appear only in the inbox");
    }
    cli.output.show(&current, || {
        let kinds = KINDS.into_iter().map(|(_, category, name)| {
            let state = if current.mail.contains(&category) { "on" } else { "off" };
            format!("mail for {name}: {state}")
        });
        kinds.chain([format!("minutes between digests: {}", current.digest_minutes)]).collect()
    })
}

pub(super) async fn follow(cli: &Cli, arguments: FollowArguments) -> Result<(), Failure> {
    let client = cli.client()?;
    let Some(text) = arguments.place else { return list_follows(cli, &client).await };
    // An item in the trash has no path.
    let listed = if arguments.stop { client.follows().await? } else { Vec::new() };
    let (id, name) = match listed.into_iter().find(|follow| follow.resource_id == text) {
        Some(follow) => (follow.resource_id, follow.name),
        None => {
            let place = Place::read(&client, &text).await?;
            match place.find(&client).await? {
                Found::Root => (place.share.id.clone(), place.shown()),
                Found::Item(item) => (item.id().to_owned(), place.shown()),
            }
        }
    };
    let state = if arguments.stop {
        client.unfollow(&id).await?;
        "no longer following"
    } else {
        client.follow(&id).await?;
        "following"
    };
    let document = serde_json::json!({ "resource_id": id, "is_followed": !arguments.stop });
    cli.output.show(&document, || vec![format!("{state} {name}")])
}

async fn list_follows(cli: &Cli, client: &Client) -> Result<(), Failure> {
    let follows = client.follows().await?;
    if cli.output.json {
        return follows.iter().try_for_each(|follow| cli.output.document(follow));
    }
    let mut table = Table::new(&["NAME", "TYPE", "SHARE", "SINCE", "ID"]);
    for follow in &follows {
        let kind = match follow.resource_type {
            ResourceType::File => "file",
            ResourceType::Folder => "folder",
            ResourceType::Share => "share",
        };
        let share = follow.share_name.as_deref().unwrap_or_default();
        let since = cli.output.time(follow.followed_at);
        table.row(&[&follow.name, kind, share, &since, &follow.resource_id]);
    }
    cli.output.table(&table, "You follow nothing.")
}
