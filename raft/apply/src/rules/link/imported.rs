//! Creates, changes and revokes links that keep their token and password from another system.
//!
//! Such a link counts as created now, so a policy on the lifetime of links does not end it at once.

use node_base::{LinkId, Sha256, TenantId, sha256};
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

use super::{insert, kind_name, record, settings};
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
    check(wanted)?;
    let ((tenant, _), token) = (txn.author()?, &wanted.secrets.token);
    let stored = match table::get::<LinkKeys>(txn.reader(), &(sha256(token.as_bytes()),))? {
        Some((other, _)) if other != tenant => return Err(Refusal::AlreadyExists.into()),
        Some(key) => table::get::<Links>(txn.reader(), &key)?.map(|link| (key, link)),
        None => None,
    };
    if stored.as_ref().is_some_and(|(_, it)| it.root != wanted.root || it.secrets.token != *token) {
        return Err(Refusal::AlreadyExists.into());
    }
    let stamp = stamp_of(&wanted.terms);
    if stored.as_ref().is_some_and(|(_, link)| link.revoked_at.is_some()) {
        return Ok(ImportOutcome { status: ImportStatus::Kept, stamp });
    }
    let outcome = decide(stored.as_ref().map(|(_, link)| stamp_of(&terms(link))), replaces, stamp);
    match (outcome.status, stored) {
        (ImportStatus::Created, _) => create(txn, tenant, wanted)?,
        (ImportStatus::Updated, Some((key, link))) => update(txn, key, link, wanted)?,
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

fn terms(link: &Link) -> LinkTerms {
    let settings = link.settings.clone();
    LinkTerms {
        kind: link.kind,
        password_hash: settings.password,
        expires_at: settings.expires_at,
        max_downloads: settings.max_downloads,
        name: settings.custom_name,
        message: settings.custom_message,
    }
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
    // The link of a suspended user is accepted, and works once that user is active.
    let state = LinkState::read(txn.reader(), txn.now, key)?;
    if state.is_some_and(|it| it.blocked == Some(LinkRefusal::CreatorDenied) && !it.is_paused) {
        return Err(field::rule("creator_id", "is not allowed to share this item").into());
    }
    let payload = vec![("link_type", kind_name(link.kind)), ("creator_id", creator.to_string())];
    let payload = audit::with_changes(txn, payload, None, Some(&link.settings))?;
    record(txn, "import.link_created", key, root, payload)
}

fn update(
    txn: &mut Txn<'_>,
    key: (TenantId, LinkId),
    mut link: Link,
    wanted: &ImportedLink,
) -> Result<(), Abort> {
    let (old_kind, old) = (link.kind, link.settings.clone());
    set_terms(txn, &mut link, &wanted.terms)?;
    if link.settings.password != old.password {
        link.secrets.signing_key = wanted.secrets.signing_key;
        table::delete::<LinkAttempts>(txn.tables, &key)?;
    }
    table::put::<Links>(txn.tables, &key, &link)?;
    let payload = vec![("link_type", kind_name(link.kind)), ("old_link_type", kind_name(old_kind))];
    let payload = audit::with_changes(txn, payload, Some(&old), Some(&link.settings))?;
    record(txn, "import.link_updated", key, link.root, payload)
}
