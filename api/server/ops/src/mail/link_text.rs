//! The messages about external links: a visitor's code, and notifications for the link's owner.

use api_language::{Language, fill};
use raft_meta::query::notice::web_path;
use raft_meta::table::link::LoggedAccess;
use raft_meta::table::mail::{LinkActivity, LinkSummary, MailContent};

use super::letter::{Block, Letter, MailContext, line, quoted, visitor};

/// Transfers that a summary lists. It counts the rest.
const LISTED_MAX: usize = 50;

pub(super) fn code(language: Language, code: &str, link: Option<&str>, minutes: u32) -> Letter {
    let link = link.map(|name| quoted(language, name));
    let link = link.as_deref().unwrap_or(language.tr("a shared link"));
    let blocks = vec![
        Block::Text(language.tr("Your verification code is:").to_owned()),
        Block::Code(code.to_owned()),
        Block::Text(language.tr_with(
            "Enter it to open {link}. It is valid for {minutes} minutes.",
            &[("link", &link), ("minutes", &minutes)],
        )),
        Block::Note(language.tr("If you did not request a code, ignore this message.").to_owned()),
    ];
    Letter { subject: language.tr("Your ScaiDrive verification code").to_owned(), blocks }
}

pub(super) fn activity(
    context: &MailContext,
    content: &MailContent,
    visitor_name: Option<&str>,
    path: &str,
) -> Option<Letter> {
    let MailContent::LinkActivity { activity, link_name, file_name, visitor_email, ip } = content
    else {
        return None;
    };
    let language = context.language;
    let who = describe_visitor(language, visitor_name, visitor_email.as_deref());
    let (file, link) = (describe_file(language, file_name.as_deref()), quoted(language, link_name));
    let subject = match activity {
        LinkActivity::Opened => language.tr("{who} opened your link {link}"),
        LinkActivity::Downloaded => language.tr("{who} downloaded {file} from your link {link}"),
        LinkActivity::Uploaded => language.tr("{who} uploaded {file} to your link {link}"),
    };
    let subject = fill(subject, &[("who", &who), ("file", &file), ("link", &link)]);
    let address = |ip| Block::Text(language.tr_with("IP address: {ip}", &[("ip", &line(ip))]));
    let blocks = ip.as_deref().map(address).into_iter().chain(closing(context, path)).collect();
    Some(Letter { subject, blocks })
}

pub(super) fn summary(
    context: &MailContext,
    summary: &LinkSummary,
    transfers: &[LoggedAccess],
) -> Letter {
    let language = context.language;
    let (subject, entry) = if summary.activity == LinkActivity::Uploaded {
        (language.tr("More uploads to your link {link}"), language.tr("{who} added {item}"))
    } else {
        (
            language.tr("More downloads from your link {link}"),
            language.tr("{who} downloaded {item}"),
        )
    };
    let entries = transfers.iter().take(LISTED_MAX).map(|row| {
        let who =
            describe_visitor(language, row.visitor_name.as_deref(), row.access.email.as_deref());
        let item = describe_file(language, row.access.path.as_deref());
        fill(entry, &[("who", &who), ("item", &item)])
    });
    let mut blocks = vec![Block::List(entries.collect())];
    if transfers.len() > LISTED_MAX {
        let count = (transfers.len() - LISTED_MAX) as u64;
        let more = language.tr_count("And {count} more file.", "And {count} more files.", count);
        blocks.push(Block::Text(more));
    }
    blocks.extend(closing(context, &web_path(summary.target)));
    Letter { subject: fill(subject, &[("link", &quoted(language, &summary.link_name))]), blocks }
}

fn closing(context: &MailContext, path: &str) -> [Block; 2] {
    let language = context.language;
    let hint = language
        .tr("There you can see the link's access log, change its notifications or revoke it.");
    [
        Block::Button(language.tr("Open in ScaiDrive"), context.url(path)),
        Block::Note(hint.to_owned()),
    ]
}

fn describe_visitor(language: Language, name: Option<&str>, email: Option<&str>) -> String {
    match (name, email) {
        (None, email) => line(email.unwrap_or(language.tr("Someone"))),
        (name, None) => visitor(language, name),
        (name, Some(email)) => format!("{} ({})", visitor(language, name), line(email)),
    }
}

fn describe_file(language: Language, path: Option<&str>) -> String {
    match path.unwrap_or_default().trim_start_matches('/') {
        "" => language.tr("a file").to_owned(),
        path => quoted(language, path),
    }
}
