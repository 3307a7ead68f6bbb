//! Creates, edits, revokes and cleans up public links. A link's visitors act with at most its
//! creator's permissions. Their commands are in `visit`.

mod drop_zone;
pub(crate) mod enclosed;
pub(crate) mod imported;
mod settings;
#[cfg(test)]
mod tests;
mod visit;

use node_base::{LinkId, Permission, ShareId, TenantId, UserId, feature};
use raft_meta::access;
use raft_meta::query::link::{self as query, LinkControl, LinkState, REVOKED_KEPT};
use raft_meta::query::link_input::{QUESTION_CHARS_MAX, normalize_line};
use raft_meta::query::mail;
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::command::{DirectoryCommand, LinkCommand};
use raft_schema::outcome::{CommandOutput, Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::audit::Category;
use raft_schema::table::belonging::Belonging;
use raft_schema::table::item::ItemId;
use raft_schema::table::link::{
    LIFETIME_DAYS_MAX, Link, LinkAccesses, LinkAttempts, LinkChange, LinkCounts, LinkCutoffs,
    LinkGrants, LinkKeys, LinkKind, LinkPolicies, LinkQuestions, LinkRefusal, LinkSecrets,
    LinkSettings, Links, LinksByCreator, LinksByTarget, days,
};
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::belonging;
use super::{Abort, Txn, people};
use crate::rules::authorize;

pub(crate) use drop_zone::{audit_detail, note_sender};
pub(crate) use visit::admit_upload;

/// Links of one user that are not revoked.
const USER_LINKS_MAX: u32 = 10_000;

pub(crate) fn run(txn: &mut Txn<'_>, command: &LinkCommand) -> Result<CommandOutput, Abort> {
    match command {
        LinkCommand::Create { root, share, kind, secrets, settings } => {
            create(txn, (*root, *share), *kind, secrets, settings)
        }
        LinkCommand::Update { link, change, signing_key } => {
            update(txn, *link, None, change, *signing_key)
        }
        LinkCommand::UpdateWithKind { link, kind, change, signing_key } => {
            update(txn, *link, Some(*kind), change, *signing_key)
        }
        LinkCommand::SetQuestion { link, question } => set_question(txn, *link, question),
        LinkCommand::Regenerate { link, secrets } => regenerate(txn, *link, secrets),
        LinkCommand::Revoke { link } => {
            let state = managed(txn, *link)?;
            revoke(txn, state)?;
            Ok(CommandOutput::Done)
        }
        LinkCommand::UpdateTenantPolicy {
            display_name,
            settings,
            password_required,
            max_lifetime_days,
        } => {
            let (tenant, display_name) = (txn.user()?.tenant, display_name.clone());
            let settings = Some(settings.clone());
            let update = DirectoryCommand::UpdateTenant {
                tenant,
                display_name,
                account_status: None,
                settings,
            };
            let answer = people::run(txn, &update)?;
            update_policy(txn, tenant, *password_required, *max_lifetime_days)?;
            Ok(answer)
        }
        LinkCommand::RecordAttempt { client, failure } => {
            visit::record_attempt(txn, client, *failure)
        }
        LinkCommand::IssueCode { client, code, digest } => {
            visit::issue_code(txn, client, code, *digest)
        }
        LinkCommand::RedeemCode { client, digest } => visit::redeem_code(txn, client, *digest),
        LinkCommand::Count { session, action, path, download } => {
            visit::count(txn, *session, (*action, path.clone()), *download)
        }
        LinkCommand::Refund { session, version, bytes } => {
            visit::refund(txn, *session, *version, *bytes)
        }
        LinkCommand::Log { entries } => visit::log_batch(txn, entries),
        LinkCommand::Sweep { tenant, link, limit } => sweep(txn, (*tenant, *link), *limit),
        LinkCommand::DropFolder { batch, path } => drop_zone::drop_folder(txn, *batch, path),
        LinkCommand::DropFiles { batch, files, answer } => {
            drop_zone::drop_files(txn, *batch, files, answer)
        }
    }
}

fn create(
    txn: &mut Txn<'_>,
    (root, share): (Target, ShareId),
    kind: LinkKind,
    secrets: &LinkSecrets,
    change: &LinkChange,
) -> Result<CommandOutput, Abort> {
    let (tenant, creator) = txn.author()?;
    require_shareable(txn, root, share, kind)?;
    let id: LinkId = txn.new_id();
    if table::has::<Links>(txn.reader(), &(tenant, id))? {
        // The same proposal was delivered twice.
        return Ok(CommandOutput::Link(id));
    }
    let mut link = Link {
        root,
        share,
        kind,
        creator,
        created_at: txn.now,
        revoked_at: None,
        secrets: secrets.clone(),
        settings: LinkSettings::default(),
    };
    let policy = query::policy(txn.reader(), tenant)?;
    let mut changed = change.apply_to(&mut link.settings);
    changed.push("password");
    settings::check(txn.now, policy, &mut link, &changed)?;
    require_mail(txn, &link, &changed)?;
    if link.settings.expires_at.is_none() {
        link.settings.expires_at = policy.max_lifetime_days.map(|max| txn.now.after(days(max)));
    }
    insert(txn, (tenant, id), &link)?;
    let payload = vec![("link_type", kind_name(kind))];
    let payload = audit::with_changes(txn, payload, None, Some(&link.settings))?;
    belonging::inherit(txn, Belonging::Link(id))?;
    record(txn, "link.created", (tenant, id), root, payload)?;
    Ok(CommandOutput::Link(id))
}

fn insert(txn: &mut Txn<'_>, (tenant, id): (TenantId, LinkId), link: &Link) -> Result<(), Abort> {
    count_link(txn, (tenant, link.creator), 1)?;
    put_keys(txn, (tenant, id), &link.secrets)?;
    table::put::<Links>(txn.tables, &(tenant, id), link)?;
    table::put::<LinksByTarget>(txn.tables, &(tenant, link.root, id), &())?;
    Ok(table::put::<LinksByCreator>(txn.tables, &(tenant, link.creator, id), &())?)
}

fn kind_name(kind: LinkKind) -> String {
    let name = match kind {
        LinkKind::View => "VIEW",
        LinkKind::Download => "DOWNLOAD",
        LinkKind::Upload => "UPLOAD",
    };
    name.to_owned()
}

/// Checks that a link of this kind would work for the caller.
fn require_shareable(
    txn: &mut Txn<'_>,
    root: Target,
    share: ShareId,
    kind: LinkKind,
) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let chain = Chain::of_target(txn.reader(), tenant, root)?;
    let chain = chain.filter(|chain| chain.share_id == share);
    let chain = chain.ok_or(Refusal::NotFound(access::resource_kind(root)))?;
    let viewer = txn.viewer()?;
    let verdict = viewer.verdict(txn.reader(), &chain)?;
    let is_sharer = verdict.listed.contains(Permission::Share);
    let is_as_owner = !is_sharer && query::may_link_as_owner(txn.reader(), &viewer, &chain)?;
    if !is_as_owner {
        authorize::require_verdict(txn, verdict, &chain, Permission::Share)?;
    }
    if kind == LinkKind::Upload && matches!(root, Target::Item(ItemId::File(_))) {
        return Err(field::rule("link_type", "UPLOAD requires a folder or a share").into());
    }
    // An administrator's override does not pass to visitors.
    if !(is_sharer || is_as_owner) || !verdict.listed.contains(kind.permission()) {
        return Err(Refusal::PermissionDenied.into());
    }
    if chain.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    if !query::is_enabled(txn.reader(), tenant)? {
        return Err(Refusal::Link(LinkRefusal::SharingOff).into());
    }
    Ok(())
}

/// Refuses to require e-mail addresses that no visitor could prove.
fn require_mail(txn: &Txn<'_>, link: &Link, changed: &[&str]) -> Result<(), Abort> {
    let name = changed.iter().find(|name| matches!(**name, "allowed_emails" | "require_email"));
    match name {
        Some(name) if link.settings.needs_email() && !mail::is_configured(txn.reader())? => {
            let rule = "requires mail for one-time codes; ask an administrator to set up SMTP";
            Err(field::rule(name, rule).into())
        }
        _ => Ok(()),
    }
}

fn count_link(txn: &mut Txn<'_>, user: (TenantId, UserId), delta: i32) -> Result<(), Abort> {
    let count = table::get::<LinkCounts>(txn.reader(), &user)?.unwrap_or(0);
    match count.saturating_add_signed(delta) {
        0 => Ok(table::delete::<LinkCounts>(txn.tables, &user)?),
        count @ ..=USER_LINKS_MAX => Ok(table::put::<LinkCounts>(txn.tables, &user, &count)?),
        _ => {
            let rule = format!("you have reached the limit of {USER_LINKS_MAX} links; revoke some");
            Err(field::rule("resource_id", &rule).into())
        }
    }
}

fn put_keys(
    txn: &mut Txn<'_>,
    link: (TenantId, LinkId),
    secrets: &LinkSecrets,
) -> Result<(), Abort> {
    for digest in secrets.digests() {
        if table::has::<LinkKeys>(txn.reader(), &(digest,))? {
            return Err(Refusal::AlreadyExists.into());
        }
        table::put::<LinkKeys>(txn.tables, &(digest,), &link)?;
    }
    Ok(())
}

fn delete_keys(txn: &mut Txn<'_>, secrets: &LinkSecrets) -> Result<(), Abort> {
    for digest in secrets.digests() {
        table::delete::<LinkKeys>(txn.tables, &(digest,))?;
    }
    Ok(())
}

/// Returns a link that the caller may change.
fn managed(txn: &Txn<'_>, id: LinkId) -> Result<LinkState, Abort> {
    if !txn.user()?.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    let viewer = txn.viewer()?;
    match LinkState::read(txn.reader(), txn.now, (viewer.tenant(), id))? {
        Some(state) if query::manages(txn.reader(), &viewer, &state)? => {
            authorize::require_row::<Links>(txn, &state.link)?;
            Ok(state)
        }
        _ => Err(Refusal::NotFound(ResourceKind::Link).into()),
    }
}

/// The same for changes that a revoked link does not accept.
fn editable(txn: &Txn<'_>, id: LinkId, only_disables: bool) -> Result<(TenantId, Link), Abort> {
    let state = managed(txn, id)?;
    if !only_disables
        && txn.level()? >= feature::LINK_CONTROL
        && !LinkControl::new(txn.reader(), &txn.viewer()?).is_full(&state)?
    {
        return Err(Refusal::PermissionDenied.into());
    }
    let LinkState { tenant, link, .. } = state;
    if link.revoked_at.is_some() {
        return Err(Refusal::Link(LinkRefusal::Revoked).into());
    }
    Ok((tenant, link))
}

fn update(
    txn: &mut Txn<'_>,
    id: LinkId,
    kind: Option<LinkKind>,
    change: &LinkChange,
    signing_key: [u8; 32],
) -> Result<CommandOutput, Abort> {
    let only_disables = *change == LinkChange { disabled: Some(true), ..LinkChange::default() };
    let (tenant, mut link) = editable(txn, id, only_disables && kind.is_none())?;
    let old = link.settings.clone();
    let mut changed = change.apply_to(&mut link.settings);
    let (mut checked, mut payload) = (changed.clone(), Vec::new());
    if let Some(kind) = kind.filter(|kind| *kind != link.kind) {
        if kind == LinkKind::Upload || link.kind == LinkKind::Upload {
            let rule = "can only change between VIEW and DOWNLOAD; create a new link";
            return Err(field::rule("link_type", rule).into());
        }
        // The item may have moved to another share.
        let chain = Chain::of_target(txn.reader(), tenant, link.root)?;
        require_shareable(txn, link.root, chain.map_or(link.share, |it| it.share_id), kind)?;
        payload = vec![("link_type", kind_name(kind)), ("old_link_type", kind_name(link.kind))];
        link.kind = kind;
        changed.push("link_type");
        checked.push("password");
    }
    settings::check(txn.now, query::policy(txn.reader(), tenant)?, &mut link, &checked)?;
    require_mail(txn, &link, &changed)?;
    if changed.contains(&"password") {
        link.secrets.signing_key = signing_key;
        table::delete::<LinkAttempts>(txn.tables, &(tenant, id))?;
    }
    if !changed.is_empty() {
        put_settings(txn, (tenant, id), &link)?;
        payload.insert(0, ("fields", changed.join(",")));
        let payload = audit::with_changes(txn, payload, Some(&old), Some(&link.settings))?;
        record(txn, "link.updated", (tenant, id), link.root, payload)?;
    }
    Ok(CommandOutput::Link(id))
}

/// Stores a link whose limits may have changed.
fn put_settings(txn: &mut Txn<'_>, key: (TenantId, LinkId), link: &Link) -> Result<(), Abort> {
    let old = LinkState::read(txn.reader(), txn.now, key)?;
    table::put::<Links>(txn.tables, &key, link)?;
    let Some(old) = old else { return Ok(()) };
    let was_used_up = old.is_used_up();
    update_cutoff(txn, &LinkState { link: link.clone(), ..old }, was_used_up)
}

/// Records the moment at which a link is used up, and forgets it when a higher limit reopens it.
fn update_cutoff(txn: &mut Txn<'_>, state: &LinkState, was_used_up: bool) -> Result<(), Abort> {
    if state.is_used_up() == was_used_up
        || state.link.kind == LinkKind::Upload
        || txn.level()? < feature::USED_UP_LINKS
    {
        return Ok(());
    }
    let key = (state.tenant, state.id);
    match was_used_up {
        true => Ok(table::delete::<LinkCutoffs>(txn.tables, &key)?),
        false => Ok(table::put::<LinkCutoffs>(txn.tables, &key, &txn.index)?),
    }
}

fn set_question(txn: &mut Txn<'_>, id: LinkId, text: &str) -> Result<CommandOutput, Abort> {
    let (tenant, link) = editable(txn, id, false)?;
    let question = normalize_line("question", text, QUESTION_CHARS_MAX)?;
    if question == query::question(txn.reader(), (tenant, id))? {
        return Ok(CommandOutput::Done);
    }
    if link.kind != LinkKind::Upload {
        return Err(field::rule("question", "applies only to UPLOAD links").into());
    }
    match &question {
        Some(question) => table::put::<LinkQuestions>(txn.tables, &(tenant, id), question)?,
        None => table::delete::<LinkQuestions>(txn.tables, &(tenant, id))?,
    }
    record(txn, "link.updated", (tenant, id), link.root, vec![("fields", "question".to_owned())])?;
    Ok(CommandOutput::Done)
}

fn regenerate(
    txn: &mut Txn<'_>,
    id: LinkId,
    secrets: &LinkSecrets,
) -> Result<CommandOutput, Abort> {
    let (tenant, mut link) = editable(txn, id, false)?;
    delete_keys(txn, &link.secrets)?;
    put_keys(txn, (tenant, id), secrets)?;
    link.secrets = secrets.clone();
    table::put::<Links>(txn.tables, &(tenant, id), &link)?;
    table::delete::<LinkAttempts>(txn.tables, &(tenant, id))?;
    // Those who knew the old URL have no part in the new one.
    belonging::forget(txn, tenant, Belonging::Link(id))?;
    if txn.author()?.1 == link.creator {
        belonging::inherit(txn, Belonging::Link(id))?;
    } else {
        belonging::sponsor(txn, tenant, Belonging::Link(id))?;
    }
    record(txn, "link.regenerated", (tenant, id), link.root, Vec::new())?;
    Ok(CommandOutput::Link(id))
}

/// Revokes a link. Its keys stay, so that later attempts to use it are logged.
pub(super) fn revoke(txn: &mut Txn<'_>, state: LinkState) -> Result<(), Abort> {
    let LinkState { tenant, id, mut link, .. } = state;
    if link.revoked_at.is_some() {
        return Ok(());
    }
    link.revoked_at = Some(txn.now);
    table::put::<Links>(txn.tables, &(tenant, id), &link)?;
    table::delete::<LinkAttempts>(txn.tables, &(tenant, id))?;
    count_link(txn, (tenant, link.creator), -1)?;
    belonging::forget(txn, tenant, Belonging::Link(id))?;
    record(txn, "link.revoked", (tenant, id), link.root, Vec::new())
}

/// Gives a link that is not revoked to another user. Its URL stays the same.
pub(super) fn transfer(
    txn: &mut Txn<'_>,
    state: LinkState,
    to: UserId,
    disables: bool,
) -> Result<(), Abort> {
    let LinkState { tenant, id, mut link, .. } = state;
    let (from, old) = (std::mem::replace(&mut link.creator, to), link.settings.clone());
    link.settings.disabled |= disables;
    // The address may be a private one of the previous creator.
    link.settings.notification_email = None;
    count_link(txn, (tenant, to), 1)?;
    count_link(txn, (tenant, from), -1)?;
    table::delete::<LinksByCreator>(txn.tables, &(tenant, from, id))?;
    table::put::<LinksByCreator>(txn.tables, &(tenant, to, id), &())?;
    table::put::<Links>(txn.tables, &(tenant, id), &link)?;
    let payload = vec![("from", from.to_string()), ("to", to.to_string())];
    let payload = audit::with_changes(txn, payload, Some(&old), Some(&link.settings))?;
    record(txn, "link.transferred", (tenant, id), link.root, payload)
}

fn update_policy(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    password_required: Option<bool>,
    max_lifetime_days: Option<Option<u32>>,
) -> Result<(), Abort> {
    let old = query::policy(txn.reader(), tenant)?;
    let mut policy = old;
    policy.password_required = password_required.unwrap_or(policy.password_required);
    policy.max_lifetime_days = max_lifetime_days.unwrap_or(policy.max_lifetime_days);
    if let Some(max) = policy.max_lifetime_days {
        field::within("link_max_lifetime_days", max.into(), 1, LIFETIME_DAYS_MAX.into())?;
    }
    table::put::<LinkPolicies>(txn.tables, &(tenant,), &policy)?;
    let lifetime = policy.max_lifetime_days.map_or("none".to_owned(), |max| max.to_string());
    let payload = vec![
        ("password_required", policy.password_required.to_string()),
        ("max_lifetime_days", lifetime),
    ];
    let payload = audit::with_changes(txn, payload, Some(&old), Some(&policy))?;
    audit::record(txn, tenant, Draft::info(Category::Admin, "link.policy_updated", tenant, payload))
}

fn sweep(txn: &mut Txn<'_>, key: (TenantId, LinkId), limit: u32) -> Result<CommandOutput, Abort> {
    let Some(state) = LinkState::read(txn.reader(), txn.now, key)? else {
        return Ok(CommandOutput::Processed(0));
    };
    let mut removed = visit::expire_grants(txn, key, limit)?;
    if state.blocked == Some(LinkRefusal::Deleted) {
        revoke(txn, state)?;
    } else if state.link.revoked_at.is_some_and(|at| txn.now.since(at) >= REVOKED_KEPT) {
        for entry in table::some::<LinkAccesses>(txn.reader(), &key, (limit - removed) as usize)? {
            table::delete::<LinkAccesses>(txn.tables, &entry)?;
            removed += 1;
        }
        if removed < limit && table::some::<LinkGrants>(txn.reader(), &key, 1)?.is_empty() {
            let LinkState { tenant, id, link, .. } = state;
            delete_keys(txn, &link.secrets)?;
            table::delete::<LinksByTarget>(txn.tables, &(tenant, link.root, id))?;
            table::delete::<LinksByCreator>(txn.tables, &(tenant, link.creator, id))?;
            table::delete_children::<Links>(txn.tables, &key)?;
            table::delete::<Links>(txn.tables, &key)?;
        }
    }
    Ok(CommandOutput::Processed(removed))
}

fn record(
    txn: &mut Txn<'_>,
    action: &'static str,
    (tenant, id): (TenantId, LinkId),
    root: Target,
    mut payload: Vec<(&'static str, String)>,
) -> Result<(), Abort> {
    payload.push(("target", access::id_text(root)));
    audit::record(txn, tenant, Draft::info(Category::Sharing, action, id, payload))
}
