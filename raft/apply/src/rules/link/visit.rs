//! Commands of a public link's visitors: sign-in attempts, counted downloads, and uploads to a
//! *drop zone* (an upload-only link). The proposing node checks passwords, networks and sessions.
//! Limits are enforced here, so that concurrent requests on several nodes cannot exceed them.

use node_base::plant::{self, Bug};
use node_base::{Duration, LinkId, Name, Sha256, TenantId, VersionId, feature};
use raft_meta::query::directory;
use raft_meta::query::link::{self as query, LinkState};
use raft_meta::query::link_input::check_upload;
use raft_schema::actor::LinkVisitor;
use raft_schema::caller::Caller;
use raft_schema::chain::Chain;
use raft_schema::command::link::{DownloadCharge, SessionId, VisitOutcome};
use raft_schema::outcome::{CommandOutput, Refusal, ResourceKind};
use raft_schema::table;
use raft_schema::table::audit::Category;
use raft_schema::table::budget::BudgetKind;
use raft_schema::table::link::{
    Access, Action, Attempts, LinkAccesses, LinkAttempts, LinkGrants, LinkRefusal, LinkUsage,
    LinkUsages, Links, LoggedAccess, OneTimeCode, view_grant,
};
use raft_schema::table::mail::{LinkActivity, LinkSummary, Mail, MailContent};

use super::drop_zone;
use crate::rules::audit::{self, Draft};
use crate::rules::{Abort, Txn, budget, mail};

/// A counted download *grants* a session this many times the file's size, for retries and ranges.
const GRANT_FACTOR: u64 = 3;
/// Expired grants that a counted request removes.
const GRANTS_EXPIRED_PER_REQUEST: u32 = 4;
const CODE_TRIES: u8 = 5;
/// A link sends at most one notification of each kind in this time.
const NOTIFICATION_INTERVAL: Duration = Duration::from_secs(60);
/// Numbers tried for a name that is taken, before the log index is used.
pub(super) const NAME_NUMBERS_MAX: u64 = 100;

type LinkKey = (TenantId, LinkId);

pub(super) fn visitor<'a>(txn: &Txn<'a>) -> Result<&'a LinkVisitor, Refusal> {
    match txn.caller {
        Caller::Link(visitor) => Ok(visitor),
        _ => Err(Refusal::WrongCaller),
    }
}

/// Returns the caller's link if it works now.
pub(super) fn working_link(txn: &Txn<'_>) -> Result<LinkState, Abort> {
    let visitor = visitor(txn)?;
    let state = LinkState::read(txn.reader(), txn.now, (visitor.tenant, visitor.link))?;
    let state = state.ok_or(Refusal::NotFound(ResourceKind::Link))?;
    state.blocked.map_or(Ok(state), |refusal| Err(Refusal::Link(refusal).into()))
}

/// Returns the link and its attempts, unless the client is throttled.
fn unthrottled(txn: &Txn<'_>, client: &str) -> Result<(LinkState, Attempts), Abort> {
    let state = working_link(txn)?;
    let attempts = query::attempts(txn.reader(), txn.now, (state.tenant, state.id))?;
    match attempts.throttled_until(client) {
        Some(until) => Err(Refusal::Throttled { until }.into()),
        None => Ok((state, attempts)),
    }
}

pub(super) fn record_attempt(
    txn: &mut Txn<'_>,
    client: &str,
    failure: Option<LinkRefusal>,
) -> Result<CommandOutput, Abort> {
    let (state, attempts) = unthrottled(txn, client)?;
    finish_attempt(txn, state, attempts, client, failure)?;
    Ok(CommandOutput::Done)
}

fn finish_attempt(
    txn: &mut Txn<'_>,
    mut state: LinkState,
    mut attempts: Attempts,
    client: &str,
    failure: Option<LinkRefusal>,
) -> Result<(), Abort> {
    if failure.is_some() {
        attempts.failures.push((txn.now, client.to_owned()));
    }
    if let Some(until) = attempts.throttled_until(client) {
        let payload = vec![("until", until.to_string())];
        let event = Draft::warning(Category::Security, "link.throttled", state.id, payload);
        audit::record(txn, state.tenant, event)?;
    }
    table::put::<LinkAttempts>(txn.tables, &(state.tenant, state.id), &attempts)?;
    let result = failure.map_or(Access::OK, LinkRefusal::name);
    log(txn, &mut state, Action::Authenticate, result, None)
}

pub(super) fn issue_code(
    txn: &mut Txn<'_>,
    client: &str,
    code: &str,
    digest: Sha256,
) -> Result<CommandOutput, Abort> {
    let (mut state, mut attempts) = unthrottled(txn, client)?;
    let email = visitor(txn)?.email.clone().ok_or(Refusal::Link(LinkRefusal::EmailRequired))?;
    if let Some(until) = attempts.next_code_at(client, &email) {
        return Err(Refusal::Throttled { until }.into());
    }
    let content = MailContent::LinkCode {
        code: code.to_owned(),
        link_name: state.link.settings.custom_name.clone(),
        valid_minutes: (Attempts::WINDOW.as_secs() / 60) as u32,
    };
    let message = Mail { to: email.clone(), content };
    if !mail::enqueue(txn, state.tenant, Some(state.link.creator), message)? {
        return Err(Refusal::Link(LinkRefusal::MailUnavailable).into());
    }
    for earlier in attempts.codes.iter_mut().filter(|code| code.email == email) {
        earlier.tries_left = 0;
    }
    let (sent_at, client) = (txn.now, client.to_owned());
    attempts.codes.push(OneTimeCode { sent_at, client, email, digest, tries_left: CODE_TRIES });
    table::put::<LinkAttempts>(txn.tables, &(state.tenant, state.id), &attempts)?;
    log(txn, &mut state, Action::RequestCode, Access::OK, None)?;
    Ok(CommandOutput::Done)
}

pub(super) fn redeem_code(
    txn: &mut Txn<'_>,
    client: &str,
    digest: Sha256,
) -> Result<CommandOutput, Abort> {
    let (state, mut attempts) = unthrottled(txn, client)?;
    let email = visitor(txn)?.email.as_ref();
    let is_open = |code: &&mut OneTimeCode| Some(&code.email) == email && code.tries_left > 0;
    let is_right = attempts.codes.iter_mut().find(is_open).is_some_and(|code| {
        code.tries_left = if code.digest == digest { 0 } else { code.tries_left - 1 };
        code.digest == digest
    });
    finish_attempt(txn, state, attempts, client, (!is_right).then_some(LinkRefusal::WrongCode))?;
    Ok(CommandOutput::LinkVisit(if is_right {
        VisitOutcome::Allowed
    } else {
        VisitOutcome::WrongCode
    }))
}

pub(super) fn count(
    txn: &mut Txn<'_>,
    session: Option<SessionId>,
    (action, path): (Action, Option<String>),
    download: Option<DownloadCharge>,
) -> Result<CommandOutput, Abort> {
    let mut state = working_link(txn)?;
    let key = (state.tenant, state.id);
    let session = session.filter(|session| txn.now < session.expires_at);
    let is_enforced = !plant::on(Bug::UncheckedLinkCap);
    let limit_reached = Err(Refusal::Link(LinkRefusal::LimitReached).into());
    expire_grants(txn, key, GRANTS_EXPIRED_PER_REQUEST)?;
    let was_used_up = state.is_used_up();
    let is_view = !query::has_viewed(txn.reader(), key, session)?;
    if is_view {
        if state.is_used_up() && is_enforced {
            return limit_reached;
        }
        state.usage.views += 1;
        notify(txn, &mut state, LinkActivity::Opened, None)?;
        put_grant(txn, key, session, view_grant(), 0)?;
    }
    let is_download = match download {
        Some(DownloadCharge::File { version, size, bytes }) => {
            !draw_on_grant(txn, key, session, (version, size), bytes)?
        }
        Some(DownloadCharge::Archive) => true,
        None => false,
    };
    if is_download {
        if state.downloads_left() == Some(0) && is_enforced {
            return limit_reached;
        }
        state.usage.downloads += 1;
        budget::charge(txn, state.tenant, state.link.creator, BudgetKind::LinkDownloads, 1)?;
        notify(txn, &mut state, LinkActivity::Downloaded, path.as_deref())?;
    }
    super::update_cutoff(txn, &state, was_used_up)?;
    if is_view || is_download {
        let action = if is_download { "link.downloaded" } else { "link.viewed" };
        record_access(txn, &state, (Category::FileAccess, action), path.as_deref())?;
    }
    log(txn, &mut state, action, Access::OK, path)?;
    Ok(CommandOutput::Done)
}

/// Takes `bytes` from the session's grant for a version and returns true. If the grant does not
/// cover them, starts a new one and returns false.
fn draw_on_grant(
    txn: &mut Txn<'_>,
    key: LinkKey,
    session: Option<SessionId>,
    (version, size): (VersionId, u64),
    bytes: u64,
) -> Result<bool, Abort> {
    let granted = match session {
        Some(session) => query::grant(txn.reader(), key, session, version)?,
        None => None,
    };
    let left = granted.and_then(|left| left.checked_sub(bytes));
    let renewed = size.saturating_mul(GRANT_FACTOR).saturating_sub(bytes);
    put_grant(txn, key, session, version, left.unwrap_or(renewed))?;
    Ok(left.is_some())
}

fn put_grant(
    txn: &mut Txn<'_>,
    (tenant, link): LinkKey,
    session: Option<SessionId>,
    version: VersionId,
    bytes: u64,
) -> Result<(), Abort> {
    let Some(SessionId { expires_at, number }) = session else { return Ok(()) };
    Ok(table::put::<LinkGrants>(txn.tables, &(tenant, link, expires_at, number, version), &bytes)?)
}

pub(super) fn refund(
    txn: &mut Txn<'_>,
    session: SessionId,
    version: VersionId,
    bytes: u64,
) -> Result<CommandOutput, Abort> {
    let visitor = visitor(txn)?;
    let key = (visitor.tenant, visitor.link);
    if let Some(left) = query::grant(txn.reader(), key, session, version)? {
        put_grant(txn, key, Some(session), version, left.saturating_add(bytes))?;
    }
    Ok(CommandOutput::Done)
}

/// Removes up to `limit` grants of expired sessions, and returns their number.
pub(super) fn expire_grants(txn: &mut Txn<'_>, key: LinkKey, limit: u32) -> Result<u32, Abort> {
    let mut removed = 0;
    for grant in table::some::<LinkGrants>(txn.reader(), &key, limit as usize)? {
        if txn.now < grant.2 {
            break;
        }
        table::delete::<LinkGrants>(txn.tables, &grant)?;
        removed += 1;
    }
    Ok(removed)
}

/// Returns the name under which a new file is stored. A file from a drop zone is checked and
/// counted, and gets a number if its name is taken.
pub(crate) fn admit_upload(
    txn: &mut Txn<'_>,
    folder: &Chain,
    wanted: Name,
    size: u64,
) -> Result<Name, Abort> {
    let Ok(visitor) = visitor(txn) else { return Ok(wanted) };
    if !table::has::<Links>(txn.reader(), &(visitor.tenant, visitor.link))? {
        return Ok(wanted);
    }
    let mut state = working_link(txn)?;
    check_upload(&state, wanted.as_str(), size)?;
    let mut name = wanted.clone();
    // The files of a batch have the same log index.
    let earlier = if txn.level()? >= feature::DROP_BATCHES { state.usage.uploads } else { 0 };
    for number in (2..=NAME_NUMBERS_MAX).chain([NAME_NUMBERS_MAX + txn.index + earlier]) {
        if raft_meta::query::tree::holder(txn.reader(), state.tenant, folder, &name, None)?
            .is_none()
        {
            break;
        }
        name = wanted.marked(&format!(" ({number})"));
    }
    state.usage.uploads += 1;
    let path = match txn.level()? >= feature::LINK_SENDERS {
        true => drop_zone::relative_path(&state, folder, &name),
        false => format!("/{name}"),
    };
    notify(txn, &mut state, LinkActivity::Uploaded, Some(&path))?;
    record_access(txn, &state, (Category::FileModification, "link.uploaded"), Some(&path))?;
    log(txn, &mut state, Action::Upload, Access::OK, Some(path))?;
    Ok(name)
}

/// Mails the link's owner, if it has asked for this kind of notification. Transfers that follow
/// within [`NOTIFICATION_INTERVAL`] get one summary at its end.
fn notify(
    txn: &mut Txn<'_>,
    state: &mut LinkState,
    activity: LinkActivity,
    path: Option<&str>,
) -> Result<(), Abort> {
    let settings = &state.link.settings;
    let (is_wanted, slot) = match activity {
        LinkActivity::Opened => (settings.notify_on_access, 0),
        LinkActivity::Downloaded => (settings.notify_on_download, 1),
        LinkActivity::Uploaded => (settings.notify_on_upload, 2),
    };
    if !is_wanted {
        return Ok(());
    }
    let recent = state.usage.notified_at[slot];
    let recent = recent.filter(|at| txn.now.since(*at) < NOTIFICATION_INTERVAL);
    if let Some(at) = recent
        && (at > txn.now
            || activity == LinkActivity::Opened
            || txn.level()? < feature::MAIL_DETAILS)
    {
        return Ok(());
    }
    let creator = directory::user(txn.reader(), state.tenant, state.link.creator)?;
    let Some(to) = settings.notification_email.clone().or(creator.map(|user| user.email)) else {
        return Ok(());
    };
    let LinkVisitor { email, ip, name, .. } = visitor(txn)?.clone();
    let link_name = settings.custom_name.as_deref().or(state.name()).unwrap_or_default().to_owned();
    let mut content = MailContent::LinkActivity {
        activity,
        link_name: link_name.clone(),
        file_name: path.map(|path| path.trim_start_matches('/').to_owned()),
        visitor_email: email,
        ip,
    };
    let until = recent.map(|at| at.after(NOTIFICATION_INTERVAL));
    if let Some(until) = until {
        let (link, target, first) = (state.id, state.link.root, state.usage.logged[0]);
        let summary = LinkSummary { link, link_name, target, activity, first, until };
        content = MailContent::LinkSummary(summary);
    } else if txn.level()? >= feature::LINK_SENDERS {
        let (activity, target) = (Box::new(content), state.link.root);
        content = MailContent::LinkedItem { content: activity, target, visitor_name: name };
    }
    if mail::enqueue(txn, state.tenant, Some(state.link.creator), Mail { to, content })? {
        state.usage.notified_at[slot] = Some(until.unwrap_or(txn.now));
    }
    Ok(())
}

fn record_access(
    txn: &mut Txn<'_>,
    state: &LinkState,
    (category, action): (Category, &'static str),
    path: Option<&str>,
) -> Result<(), Abort> {
    let details = [("path", path.map(str::to_owned)), ("email", visitor(txn)?.email.clone())];
    let details = details.into_iter().filter_map(|(name, value)| Some((name, value?)));
    let payload = details.chain(drop_zone::audit_detail(txn)).collect();
    audit::record(txn, state.tenant, Draft::info(category, action, state.id, payload))
}

/// Logs the caller's request and stores the link's counters.
fn log(
    txn: &mut Txn<'_>,
    state: &mut LinkState,
    action: Action,
    result: &str,
    path: Option<String>,
) -> Result<(), Abort> {
    let LinkVisitor { ip, user_agent, email, name, .. } = visitor(txn)?.clone();
    let (at, result) = (txn.now, result.to_owned());
    let access = Access { at, ip, user_agent, email, action, result, path, count: 1 };
    append(
        txn,
        (state.tenant, state.id),
        &mut state.usage,
        &LoggedAccess { access, visitor_name: name },
    )
}

pub(super) fn log_batch(
    txn: &mut Txn<'_>,
    entries: &[(TenantId, LinkId, Access)],
) -> Result<CommandOutput, Abort> {
    for (tenant, link, access) in entries {
        let key = (*tenant, *link);
        if table::has::<Links>(txn.reader(), &key)? {
            let mut usage = table::get::<LinkUsages>(txn.reader(), &key)?.unwrap_or_default();
            let row = LoggedAccess { access: access.clone(), visitor_name: None };
            append(txn, key, &mut usage, &row)?;
        }
    }
    Ok(CommandOutput::Done)
}

fn append(
    txn: &mut Txn<'_>,
    (tenant, link): LinkKey,
    usage: &mut LinkUsage,
    row: &LoggedAccess,
) -> Result<(), Abort> {
    let series = row.access.series();
    let number = usage.logged[usize::from(series)];
    table::put::<LinkAccesses>(txn.tables, &(tenant, link, series, number), row)?;
    if let Some(oldest) = number.checked_sub(Access::KEPT[usize::from(series)]) {
        table::delete::<LinkAccesses>(txn.tables, &(tenant, link, series, oldest))?;
    }
    usage.logged[usize::from(series)] += 1;
    Ok(table::put::<LinkUsages>(txn.tables, &(tenant, link), usage)?)
}
