//! Composes a message from its row in the queue and the current metadata, for each attempt.

use api_language::{Language, fill};
use node_base::{Role, TenantId, Timestamp, UserId};
use raft_meta::outcome::QuotaLevel;
use raft_meta::query::brand::{self, Brand};
use raft_meta::query::grant::{self, Invitee};
use raft_meta::query::source::{has_left, undecided_in};
use raft_meta::query::{mail_details, notice, people};
use raft_meta::table::budget::{BudgetKind, Period};
use raft_meta::table::mail::{MailContent, QueuedMail, UsageWarning};
use raft_meta::{Reader, TableError};

use super::letter::{Block, Letter, MailContext, guest_hint, line, quoted};
use super::{OutgoingMail, account_text, html, link_text, notice_text};
use crate::accounts::guest_sign_in_path;
use crate::call::Ops;
use crate::error::OpError;

/// The paused integrations that a message names. It counts the rest.
const PAUSED_NAMES_MAX: usize = 20;

/// All of a message except its letter.
struct Envelope {
    to: String,
    sender_name: Option<String>,
    reply_to: Option<String>,
    brand: Brand,
    context: MailContext,
}

impl Envelope {
    fn read(
        tables: &dyn Reader,
        (tenant, to): (TenantId, &str),
        sender: Option<UserId>,
        language: Option<&str>,
        public_url: &str,
    ) -> Result<Self, TableError> {
        let brand = brand::of_tenant(tables, tenant)?;
        let own_offsets = mail_details::utc_offsets(tables, tenant, to, None)?;
        let is_own_zone = !own_offsets.is_empty();
        let offsets = match is_own_zone {
            true => own_offsets,
            false => mail_details::utc_offsets(tables, tenant, to, sender)?,
        };
        let context = MailContext {
            language: language.and_then(Language::from_tag).unwrap_or_default(),
            offsets,
            is_own_zone,
            company: brand.name.as_deref().map(line),
            public_url: public_url.trim_end_matches('/').to_owned(),
            unsubscribe_url: None,
        };
        let sender = mail_details::sender(tables, tenant, sender)?;
        let (sender_name, reply_to) = sender.map(|user| (user.display_name, user.email)).unzip();
        Ok(Self { to: to.to_owned(), sender_name, reply_to, brand, context })
    }

    fn into_mail(self, letter: Letter, id: u128, date: Timestamp) -> OutgoingMail {
        let Self { to, sender_name, reply_to, brand, context } = self;
        // An address in the display name would look forged.
        let from_name = sender_name.filter(|name| !name.contains('@')).map(|who| {
            context
                .language
                .tr_with("{who} via {name}", &[("who", &who), ("name", &context.title())])
        });
        OutgoingMail {
            to,
            body: letter.plain_text(&context),
            html: Some(html::render(&letter, &context, &brand)),
            subject: letter.subject,
            logo: brand.logo.map(|logo| (logo.media_type, logo.bytes)),
            from_name: from_name.or(context.company).filter(|name| !name.contains('@')),
            reply_to,
            id,
            date,
            unsubscribe_url: context.unsubscribe_url,
        }
    }
}

/// Returns `None` for a message that must not be sent any more.
pub(super) fn compose(
    tables: &dyn Reader,
    now: Timestamp,
    row: &QueuedMail,
    public_url: &str,
) -> Result<Option<OutgoingMail>, TableError> {
    let (tenant, mut content) = (row.tenant, &row.mail.content);
    if mail_details::is_misaddressed(tables, (tenant, row.mail.to.as_str()), content)? {
        return Ok(None);
    }
    let (mut language, mut sender) = (None, None);
    loop {
        match content {
            MailContent::Translated { language: tag, content: inner } => {
                (language, content) = (Some(tag.as_str()), &**inner);
            }
            MailContent::FromUser { user, content: inner } => {
                (sender, content) = (Some(*user), &**inner);
            }
            _ => break,
        }
    }
    let (letter, envelope) = if let MailContent::Notice(mail) = content {
        let Some(mail) = notice::mail::resolve(tables, now, tenant, *mail)? else {
            return Ok(None);
        };
        let recipient = (tenant, mail.to.as_str());
        let mut envelope = Envelope::read(tables, recipient, mail.author, language, public_url)?;
        let path = format!("/unsubscribe/{}", mail.unsubscribe_token);
        envelope.context.unsubscribe_url = Some(envelope.context.url(&path));
        if !mail.shows_author_address() {
            envelope.reply_to = None;
        }
        (Some(notice_text::render(&envelope.context, &mail)), envelope)
    } else {
        let recipient = (tenant, row.mail.to.as_str());
        let envelope = Envelope::read(tables, recipient, sender, language, public_url)?;
        (write_letter(tables, now, recipient, &envelope.context, content)?, envelope)
    };
    Ok(letter.map(|letter| envelope.into_mail(letter, row.message_id, row.created_at)))
}

/// Composes the message with which an administrator tests the mail server.
pub(super) async fn test_mail(
    ops: &Ops,
    tenant: TenantId,
    to: &str,
    public_url: &str,
) -> Result<OutgoingMail, OpError> {
    let (to, url) = (to.to_owned(), public_url.to_owned());
    let read = ops.read_local(move |tables| {
        let user = people::user_by_email(tables, tenant, &to)?;
        let saved = user.map(|(id, _)| people::language(tables, tenant, id)).transpose()?;
        let tag = saved.and_then(|row| row.chosen.or(row.browser));
        Envelope::read(tables, (tenant, to.as_str()), None, tag.as_deref(), &url)
    });
    let envelope = read.await?;
    let language = envelope.context.language;
    let text = language.tr("Mail works. Check that this link leads to your server.");
    let blocks = vec![Block::Text(text.to_owned()), envelope.context.app_button()];
    let letter = Letter { subject: language.tr("ScaiDrive test message").to_owned(), blocks };
    Ok(envelope.into_mail(letter, ops.world.random(), ops.world.wall()))
}

fn write_letter(
    tables: &dyn Reader,
    now: Timestamp,
    (tenant, to): (TenantId, &str),
    context: &MailContext,
    content: &MailContent,
) -> Result<Option<Letter>, TableError> {
    let language = context.language;
    Ok(match content {
        // `compose` handles these.
        MailContent::Notice(_) | MailContent::Translated { .. } | MailContent::FromUser { .. } => {
            None
        }
        MailContent::Account(mail) => Some(account_text::render(context, mail)),
        MailContent::LinkCode { code, link_name, valid_minutes } => {
            Some(link_text::code(language, code, link_name.as_deref(), *valid_minutes))
        }
        MailContent::LinkActivity { .. } => link_text::activity(context, content, None, "/"),
        MailContent::LinkedItem { content, target, visitor_name } => {
            let path = notice::web_path(*target);
            link_text::activity(context, content, visitor_name.as_deref(), &path)
        }
        MailContent::LinkSummary(summary) => {
            let transfers = mail_details::link_transfers(tables, tenant, summary)?;
            (!transfers.is_empty()).then(|| link_text::summary(context, summary, &transfers))
        }
        MailContent::Invitation { inviter, share_name, role, message, expires_at } => {
            // A personal share has the name of its owner.
            let subject = match inviter == share_name {
                true => language.tr("{who} invited you to their personal files"),
                false => language.tr("{who} invited you to {share}"),
            };
            let (who, share) = (line(inviter), quoted(language, share_name));
            let mut blocks = vec![Block::Text(describe_role(language, *role))];
            blocks.extend(Block::quote(message.as_deref()));
            blocks.extend(how_to_accept(tables, (tenant, to), context)?);
            let time = context.time(*expires_at);
            let end = language.tr_with("The invitation expires on {time}.", &[("time", &time)]);
            blocks.push(Block::Note(end));
            Some(Letter { subject: fill(subject, &[("who", &who), ("share", &share)]), blocks })
        }
        MailContent::IntegrationsPaused { source } => {
            pause_warning(tables, now, (tenant, to), context, source)?
        }
        MailContent::QuotaWarning(warning) => Some(quota_warning(context, warning)),
        MailContent::BudgetWarning { warning, kind, period, resets_at } => {
            Some(budget_warning(context, warning, (*kind, *period, *resets_at)))
        }
    })
}

fn how_to_accept(
    tables: &dyn Reader,
    (tenant, to): (TenantId, &str),
    context: &MailContext,
) -> Result<[Block; 2], TableError> {
    let language = context.language;
    let button = |path: &str| Block::Button(language.tr("View invitation"), context.url(path));
    let hint = match grant::invitee(tables, tenant, to)? {
        Invitee::Guest(_) => {
            let path = guest_sign_in_path(tenant, to, "/shares");
            return Ok([button(&path), guest_hint(language, to)]);
        }
        Invitee::User => language.tr("To accept or decline, sign in with this e-mail address."),
        Invitee::Unknown => language
            .tr("This address has no account yet. Ask the sender to have an administrator add it."),
    };
    Ok([button("/shares"), Block::Note(hint.to_owned())])
}

/// Names the role as the web app does, and explains it.
fn describe_role(language: Language, role: Role) -> String {
    let (name, meaning) = match role {
        Role::Reader => (
            language.tr("Can view"),
            language.tr("You will be able to view and download its files."),
        ),
        Role::Contributor => (
            language.tr("Can edit"),
            language.tr("You will be able to view, add and change its files."),
        ),
        _ => (
            language.tr("Can manage"),
            language.tr("You will be able to manage its files and members."),
        ),
    };
    format!("{} {meaning}", language.tr_with("Your role: {role}.", &[("role", &name)]))
}

/// Returns `None` if nothing is paused any more, or the recipient has lost the role.
fn pause_warning(
    tables: &dyn Reader,
    now: Timestamp,
    (tenant, to): (TenantId, &str),
    context: &MailContext,
    source: &String,
) -> Result<Option<Letter>, TableError> {
    let recipient = people::user_by_email(tables, tenant, to)?;
    let mut paused = undecided_in(tables, now, tenant, false)?;
    paused.retain(|it| it.is_paused && it.belonging.is_unattended() && it.sources.contains(source));
    if paused.is_empty()
        || recipient.is_none_or(|(_, row)| row.admin_role.is_none() || has_left(&row))
    {
        return Ok(None);
    }
    let language = context.language;
    let named = paused.iter().take(PAUSED_NAMES_MAX);
    let mut list: Vec<_> = named.map(|it| quoted(language, &it.summary.name)).collect();
    let omitted = paused.len() - list.len();
    if omitted > 0 {
        list.push(language.tr_with("and {count} more", &[("count", &omitted)]));
    }
    let cause = language.tr_with(
        "{who} is no longer active, or no longer an administrator. These connectors, keys or other \
         integrations depend on that account, and have stopped:",
        &[("who", &line(source))],
    );
    let advice = language.tr("To resume them, check where they send data, and adopt them.");
    let blocks = vec![
        Block::Text(cause),
        Block::List(list),
        Block::Text(advice.to_owned()),
        Block::Button(language.tr("Open ScaiDrive"), context.url("/admin/offboarding")),
    ];
    Ok(Some(Letter {
        subject: language.tr("ScaiDrive has paused integrations").to_owned(),
        blocks,
    }))
}

fn quota_warning(context: &MailContext, warning: &UsageWarning) -> Letter {
    let language = context.language;
    let subject = language.tr_with(
        "{owner} has reached {percent}% of its storage quota",
        &[("owner", &owner(language, warning)), ("percent", &warning.percent)],
    );
    let (used, limit) = (language.size(warning.used), language.size(warning.limit));
    let usage =
        language.tr_with("{used} of {limit} is used.", &[("used", &used), ("limit", &limit)]);
    let advice = language.tr(
        "Uploads fail when the quota is full. The trash and old versions count too: empty the \
         trash, or ask an administrator for more space.",
    );
    let blocks = vec![Block::Text(usage), Block::Text(advice.to_owned()), context.app_button()];
    Letter { subject, blocks }
}

fn budget_warning(
    context: &MailContext,
    warning: &UsageWarning,
    (kind, period, resets_at): (BudgetKind, Period, Timestamp),
) -> Letter {
    let language = context.language;
    let [used, limit] = [warning.used, warning.limit].map(|amount| match kind {
        BudgetKind::EgressBytes | BudgetKind::ConnectorBytes => language.size(amount),
        _ => language.number(amount),
    });
    let subject = if period == Period::Day {
        language.tr("{owner} has reached {percent}% of its daily budget for {kind}")
    } else {
        language.tr("{owner} has reached {percent}% of its monthly budget for {kind}")
    };
    let (owner, kind) = (owner(language, warning), language.tr(kind.label()));
    let subject =
        fill(subject, &[("owner", &owner), ("percent", &warning.percent), ("kind", &kind)]);
    let usage = language.tr_with("Used: {used} of {limit}.", &[("used", &used), ("limit", &limit)]);
    let advice = language.tr_with(
        "Requests that exceed the budget are refused until it resets on {time}. An administrator \
         can raise it.",
        &[("time", &context.time(resets_at))],
    );
    Letter { subject, blocks: vec![Block::Text(usage), Block::Text(advice), context.app_button()] }
}

fn owner(language: Language, warning: &UsageWarning) -> String {
    let owner = match warning.level {
        QuotaLevel::User | QuotaLevel::Sponsor => language.tr("Your account"),
        QuotaLevel::Share => language.tr("The folder {name}"),
        QuotaLevel::Group => language.tr("The group {name}"),
        QuotaLevel::Tenant => language.tr("Your organization"),
        QuotaLevel::Partner => language.tr("The partner {name}"),
    };
    fill(owner, &[("name", &quoted(language, &warning.name))])
}
