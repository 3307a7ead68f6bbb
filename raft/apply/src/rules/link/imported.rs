//! Creates, changes and revokes links that keep their token and password from another system.
//!
//! Such a link counts as created now, so a policy on the lifetime of links does not end it at once.
//!
//! An end date that has passed *closes* a link: it expires, and takes the next terms that an import
//! gives it. An importer does that when a change is refused, because a revoked link cannot return.

use node_base::{LinkId, Sha256, TenantId, UserId, feature, sha256};
use raft_meta::access;
use raft_meta::query::link::{self as query, LinkState};
use raft_schema::caller::Scope;
use raft_schema::chain::Chain;
use raft_schema::command::import::{
    ImportOutcome, ImportStatus, ImportedLink, LinkTerms, stamp_of,
};
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::Target;
use raft_schema::table::item::ItemId;
use raft_schema::table::link::{
    Link, LinkAttempts, LinkChange, LinkKeys, LinkKind, LinkRefusal, LinkSettings, Links,
};
use raft_schema::{field, table};

use super::{insert, kind_name, record, settings, transfer};
use crate::rules::import::{decide, named_user, password_hash};
use crate::rules::{Abort, Txn, audit};

/// Characters of a token that needs no password. Nextcloud's have 15, which is 86 random bits.
const UNGUESSABLE_TOKEN_MIN: usize = 15;
const TOKEN_MAX: usize = 64;

pub(crate) fn put(
    txn: &mut Txn<'_>,
    wanted: &ImportedLink,
    replaces: Option<Sha256>,
) -> Result<ImportOutcome, Abort> {
    let ((tenant, _), token) = (txn.author()?, &wanted.secrets.token);
    let stored = match table::get::<LinkKeys>(txn.reader(), &(sha256(token.as_bytes()),))? {
        Some((other, _)) if other != tenant => return Err(Refusal::AlreadyExists.into()),
        Some(key) => table::get::<Links>(txn.reader(), &key)?.map(|link| (key, link)),
        None => None,
    };
    let has_ended = wanted.terms.expires_at.is_some_and(|end| end <= txn.now);
    let stored = match stored {
        Some((_, link)) if link.secrets.token != *token => {
            return Err(Refusal::AlreadyExists.into());
        }
        Some((key, link)) if has_ended => return close(txn, key, &link, replaces),
        stored => stored,
    };
    check(wanted)?;
    if stored.as_ref().is_some_and(|(_, link)| link.root != wanted.root) {
        return Err(Refusal::AlreadyExists.into());
    }
    let stamp = stamp(wanted.creator, &wanted.terms);
    let outcome = match &stored {
        Some((_, link)) if link.revoked_at.is_some() => {
            ImportOutcome { status: ImportStatus::Kept, stamp }
        }
        Some((_, link)) if is_closed(link) => {
            ImportOutcome { status: ImportStatus::Updated, stamp }
        }
        Some((_, link)) => decide(Some(stored_stamp(link)), replaces, stamp),
        None => decide(None, replaces, stamp),
    };
    match (outcome.status, stored) {
        (ImportStatus::Created, _) => create(txn, tenant, wanted)?,
        (ImportStatus::Updated, Some((key, link))) => update(txn, key, &link, wanted)?,
        (ImportStatus::Kept, Some((key, link))) if replaces != Some(stamp) => {
            tighten(txn, key, &link, wanted)?;
        }
        _ => {}
    }
    Ok(outcome)
}

pub(crate) fn revoke(txn: &mut Txn<'_>, token: Sha256) -> Result<(), Abort> {
    let caller = txn.user()?;
    if !caller.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    let key = table::get::<LinkKeys>(txn.reader(), &(token,))?;
    let Some(key) = key.filter(|key| key.0 == caller.tenant) else { return Ok(()) };
    LinkState::read(txn.reader(), txn.now, key)?.map_or(Ok(()), |state| super::revoke(txn, state))
}

fn check(link: &ImportedLink) -> Result<(), Refusal> {
    let token = &link.secrets.token;
    field::line("token", token, TOKEN_MAX)?;
    if !token.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte)) {
        return Err(field::rule("token", "can contain only letters, digits, - and _"));
    }
    if link.terms.kind == LinkKind::Upload && matches!(link.root, Target::Item(ItemId::File(_))) {
        return Err(field::rule("link_type", "UPLOAD requires a folder or a share"));
    }
    match &link.terms.password_hash {
        Some(hash) => password_hash::check(hash),
        None if token.len() >= UNGUESSABLE_TOKEN_MIN => Ok(()),
        None => {
            let rule = format!(
                "has fewer than {UNGUESSABLE_TOKEN_MIN} characters and could be guessed, so the \
                 link needs a password"
            );
            Err(field::rule("token", &rule))
        }
    }
}

/// It covers the creator, so that an import does not undo a handover.
fn stamp(creator: UserId, terms: &LinkTerms) -> Sha256 {
    stamp_of(&(creator, terms))
}

fn stored_stamp(link: &Link) -> Sha256 {
    let settings = link.settings.clone();
    let terms = LinkTerms {
        kind: link.kind,
        password_hash: settings.password,
        expires_at: settings.expires_at,
        max_downloads: settings.max_downloads,
        name: settings.custom_name,
        message: settings.custom_message,
    };
    stamp(link.creator, &terms)
}

/// Only [`close`] sets this end date. Any other lies in the future when it is set.
fn is_closed(link: &Link) -> bool {
    link.settings.expires_at == Some(link.created_at)
}

/// Checks no policy, because closing must work where every other change is refused.
fn close(
    txn: &mut Txn<'_>,
    key: (TenantId, LinkId),
    old: &Link,
    replaces: Option<Sha256>,
) -> Result<ImportOutcome, Abort> {
    let mut link = old.clone();
    link.settings.expires_at = Some(link.created_at);
    let mut outcome = decide(Some(stored_stamp(old)), replaces, stored_stamp(&link));
    if link.revoked_at.is_some() {
        outcome.status = ImportStatus::Kept;
    } else if outcome.status == ImportStatus::Updated {
        save(txn, key, old, &link)?;
    }
    Ok(outcome)
}

/// Puts the terms into a link, and checks the result against the tenant's policy.
fn set_terms(txn: &Txn<'_>, link: &mut Link, terms: &LinkTerms) -> Result<(), Abort> {
    let LinkTerms { kind, password_hash, expires_at, max_downloads, name, message } = terms.clone();
    let change = LinkChange {
        password: Some(password_hash),
        expires_at: Some(expires_at),
        max_downloads: Some(max_downloads),
        custom_name: Some(name),
        custom_message: Some(message),
        ..LinkChange::default()
    };
    link.kind = kind;
    let mut changed = change.apply_to(&mut link.settings);
    changed.push("password");
    let policy = query::policy(txn.reader(), txn.author()?.0)?;
    Ok(settings::check(txn.now, policy, link, &changed)?)
}

fn create(txn: &mut Txn<'_>, tenant: TenantId, wanted: &ImportedLink) -> Result<(), Abort> {
    let ImportedLink { root, creator, ref secrets, ref terms } = *wanted;
    named_user(txn, "creator_id", creator)?;
    let chain = Chain::of_target(txn.reader(), tenant, root)?;
    let chain = chain.ok_or(Refusal::NotFound(access::resource_kind(root)))?;
    if chain.is_trashed() {
        return Err(Refusal::Trashed.into());
    }
    if !query::is_enabled(txn.reader(), tenant)? {
        return Err(Refusal::Link(LinkRefusal::SharingOff).into());
    }
    let mut link = Link {
        root,
        share: chain.share_id,
        kind: terms.kind,
        creator,
        created_at: txn.now,
        revoked_at: None,
        secrets: secrets.clone(),
        settings: LinkSettings::default(),
    };
    set_terms(txn, &mut link, terms)?;
    let key = (tenant, txn.new_id());
    insert(txn, key, &link)?;
    require_sharer(txn, key)?;
    let payload = vec![("link_type", kind_name(link.kind)), ("creator_id", creator.to_string())];
    let payload = audit::with_changes(txn, payload, None, Some(&link.settings))?;
    record(txn, "import.link_created", key, root, payload)
}

/// Refuses a link whose creator is suspended or may not share its item.
fn require_sharer(txn: &Txn<'_>, key: (TenantId, LinkId)) -> Result<(), Abort> {
    let state = LinkState::read(txn.reader(), txn.now, key)?;
    if state.is_some_and(|state| state.blocked == Some(LinkRefusal::CreatorDenied)) {
        return Err(field::rule("creator_id", "is not allowed to share this item").into());
    }
    Ok(())
}

fn update(
    txn: &mut Txn<'_>,
    key: (TenantId, LinkId),
    old: &Link,
    wanted: &ImportedLink,
) -> Result<(), Abort> {
    let mut link = old.clone();
    set_terms(txn, &mut link, &wanted.terms)?;
    if link.settings.password != old.settings.password {
        link.secrets.signing_key = wanted.secrets.signing_key;
        table::delete::<LinkAttempts>(txn.tables, &key)?;
    }
    if link != *old {
        save(txn, key, old, &link)?;
    }
    if wanted.creator != old.creator
        && let Some(state) = LinkState::read(txn.reader(), txn.now, key)?
    {
        named_user(txn, "creator_id", wanted.creator)?;
        transfer(txn, state, wanted.creator, false)?;
        require_sharer(txn, key)?;
    }
    Ok(())
}

/// Gives a link that both sides have changed the more closed of each setting. It is disabled if
/// neither is more closed, as with two passwords.
fn tighten(
    txn: &mut Txn<'_>,
    key: (TenantId, LinkId),
    old: &Link,
    wanted: &ImportedLink,
) -> Result<(), Abort> {
    if old.revoked_at.is_some() || txn.level()? < feature::COMPLETE_IMPORTS {
        return Ok(());
    }
    let (mut link, terms) = (old.clone(), &wanted.terms);
    let settings = &mut link.settings;
    settings.expires_at = settings.expires_at.into_iter().chain(terms.expires_at).min();
    settings.max_downloads = settings.max_downloads.into_iter().chain(terms.max_downloads).min();
    match (&old.settings.password, &terms.password_hash) {
        (Some(ours), Some(theirs)) => settings.disabled |= ours != theirs,
        (None, Some(theirs)) => {
            settings.password = Some(theirs.clone());
            link.secrets.signing_key = wanted.secrets.signing_key;
        }
        (_, None) => {}
    }
    match (old.kind, terms.kind) {
        (LinkKind::Download, LinkKind::View) => link.kind = LinkKind::View,
        (ours, theirs) => {
            link.settings.disabled |= (ours == LinkKind::Upload) != (theirs == LinkKind::Upload);
        }
    }
    if link == *old { Ok(()) } else { save(txn, key, old, &link) }
}

fn save(txn: &mut Txn<'_>, key: (TenantId, LinkId), old: &Link, link: &Link) -> Result<(), Abort> {
    super::put_settings(txn, key, link)?;
    let payload = vec![("link_type", kind_name(link.kind)), ("old_link_type", kind_name(old.kind))];
    let payload = audit::with_changes(txn, payload, Some(&old.settings), Some(&link.settings))?;
    record(txn, "import.link_updated", key, link.root, payload)
}
