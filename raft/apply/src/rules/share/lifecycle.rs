//! Creates, updates, trashes, restores and purges shares: top-level folder trees with their own
//! members, quota and change feed. Only a trashed share without protected content can be purged.

use node_base::{NamePolicy, PermissionSet, Role, ShareId, TenantId, UserId, feature, limits};
use raft_schema::caller::Scope;
use raft_schema::command::ShareSettingsChange;
use raft_schema::outcome::{CommandOutput, Invalid, Refusal};
use raft_schema::table::acl::Target;
use raft_schema::table::change::ChangeKind;
use raft_schema::table::item::Trashed;
use raft_schema::table::link::OwnFileLinkShares;
use raft_schema::table::people::{Principal, Tenants, UserGroups, UserStatus, Users};
use raft_schema::table::quota::{QuotaTarget, Quotas};
use raft_schema::table::share::{Member, PurgedShares, Share, ShareKind, ShareSettings, Shares};
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use super::{announce, load, manageable, member, record, require_owner};
use crate::rules::audit::{self, PayloadText};
use crate::rules::compliance::guard;
use crate::rules::item::subtree::Descendants;
use crate::rules::{Abort, Txn, authorize, permission, quota};

const QUOTA_BYTES_MAX: u64 = 1 << 60;

pub(super) struct NewShare<'a> {
    pub(super) name: &'a str,
    pub(super) description: &'a str,
    pub(super) kind: ShareKind,
    pub(super) owner: Principal,
    pub(super) is_public: bool,
    pub(super) quota_bytes: Option<u64>,
    pub(super) settings: &'a ShareSettingsChange,
}

pub(super) fn create(txn: &mut Txn<'_>, new: &NewShare<'_>) -> Result<CommandOutput, Abort> {
    let (tenant, user) = txn.author()?;
    let is_admin = authorize::require_admin(txn).is_ok();
    match new.kind {
        ShareKind::Personal => {
            let message =
                "cannot be personal: a personal share is created with its user; use project";
            return Err(field::rule("share_type", message).into());
        }
        ShareKind::Central => authorize::require_admin(txn)?,
        ShareKind::Project if is_admin => {}
        ShareKind::Project => require_may_own(txn, new.owner)?,
    }
    permission::require_known(txn.reader(), tenant, new.owner).map_err(|stop| match stop {
        Abort::Refused(_) => Refusal::invalid("owner_id", Invalid::UnknownPrincipal).into(),
        stop @ Abort::Failed(_) => stop,
    })?;
    let quota_bytes = quota_for(txn, tenant, new.quota_bytes, is_admin)?;
    let share = insert(txn, tenant, user, new, quota_bytes)?;
    let payload = vec![("name", new.name.to_owned())];
    let row = table::get::<Shares>(txn.reader(), &(tenant, share))?;
    let payload = audit::with_changes(txn, payload, None, row.as_ref())?;
    let payload = audit::with_details(txn, payload, [("quota_bytes", quota_bytes.text())])?;
    record(txn, tenant, "share.created", share, payload)?;
    Ok(CommandOutput::Share(share))
}

/// A non-administrator creates shares only for themselves or one of their groups.
fn require_may_own(txn: &Txn<'_>, owner: Principal) -> Result<(), Abort> {
    let caller = txn.user()?;
    if !caller.scopes.contains(Scope::FilesWrite) {
        return Err(Refusal::ScopeMissing(Scope::FilesWrite).into());
    }
    let is_mine = match owner {
        Principal::User(user) => user == caller.user,
        Principal::Group(group) => {
            table::has::<UserGroups>(txn.reader(), &(caller.tenant, caller.user, group))?
        }
    };
    if is_mine {
        return Ok(());
    }
    Err(field::rule("owner_id", "must be your own id or that of a group that you belong to").into())
}

/// Only an administrator may exceed the tenant's default.
fn quota_for(
    txn: &Txn<'_>,
    tenant: TenantId,
    wanted: Option<u64>,
    is_admin: bool,
) -> Result<Option<u64>, Abort> {
    let row = table::get::<Tenants>(txn.reader(), &(tenant,))?;
    let default = row.and_then(|row| row.settings.default_share_quota_bytes);
    match (wanted, default) {
        (Some(wanted), Some(default)) if wanted > default && !is_admin => {
            Err(Refusal::RoleMissing.into())
        }
        (Some(wanted), _) => {
            field::within("quota_bytes", wanted, 0, QUOTA_BYTES_MAX)?;
            Ok(Some(wanted))
        }
        (None, default) => Ok(default),
    }
}

pub(crate) fn create_personal(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    user: UserId,
    name: &str,
) -> Result<ShareId, Abort> {
    let quota_bytes = quota_for(txn, tenant, None, true)?;
    let new = NewShare {
        name,
        description: "",
        kind: ShareKind::Personal,
        owner: Principal::User(user),
        is_public: false,
        quota_bytes,
        settings: &ShareSettingsChange::default(),
    };
    insert(txn, tenant, user, &new, quota_bytes)
}

fn insert(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    created_by: UserId,
    new: &NewShare<'_>,
    quota_bytes: Option<u64>,
) -> Result<ShareId, Abort> {
    field::display_name("name", new.name)?;
    field::description("description", new.description)?;
    check_settings(txn, tenant, new.settings)?;
    let share: ShareId = txn.new_id();
    let settings = new.settings.of(&ShareSettings::default());
    let row = Share {
        name: new.name.to_owned(),
        description: new.description.to_owned(),
        kind: new.kind,
        owner: new.owner,
        is_public: new.is_public,
        trashed: None,
        purging: false,
        was_case_sensitive: settings.name_policy == NamePolicy::Any,
        settings,
        created_by,
        created_at: txn.now,
        modified_at: txn.now,
        revision: txn.index,
        incarnation: txn.index,
        contributors_can_share: false,
    };
    table::put::<Shares>(txn.tables, &(tenant, share), &row)?;
    if txn.level()? >= feature::LINK_SENDERS {
        table::put::<OwnFileLinkShares>(txn.tables, &(tenant, share), &())?;
    }
    let (added_by, added_at) = (created_by, txn.now);
    let owner = Member { role: Role::Owner, expires_at: None, added_by, added_at };
    member::put_member(txn, tenant, share, new.owner, &owner)?;
    if quota_bytes.is_some() {
        quota::set_limit(txn, QuotaTarget::Share(tenant, share), quota_bytes)?;
    }
    permission::index_public(txn, tenant, share, new.is_public)?;
    announce(txn, tenant, share, ChangeKind::Created)?;
    Ok(share)
}

/// A share's retention cannot exceed its tenant's. Only changed values are checked, because the
/// stricter of the two applies anyway.
fn check_settings(
    txn: &Txn<'_>,
    tenant: TenantId,
    change: &ShareSettingsChange,
) -> Result<(), Abort> {
    let row = table::get::<Tenants>(txn.reader(), &(tenant,))?;
    let tenant = row.ok_or(TableError::Invariant("a share's tenant is missing"))?.settings;
    for (name, days, max) in [
        ("trash_retention_days", change.trash_retention_days, tenant.trash_retention_days),
        ("version_retention_days", change.version_retention_days, tenant.version_retention_days),
    ] {
        if let Some(days) = days.flatten() {
            field::within(name, u64::from(days), 0, u64::from(max))?;
        }
    }
    if let Some(versions) = change.max_versions.flatten() {
        let max = u64::from(tenant.max_versions.unwrap_or(limits::VERSIONS_MAX));
        field::within("max_versions", u64::from(versions), 1, max)?;
    }
    Ok(())
}

pub(super) struct Update<'a> {
    pub(super) name: Option<&'a str>,
    pub(super) description: Option<&'a str>,
    pub(super) is_public: Option<bool>,
    pub(super) settings: Option<&'a ShareSettingsChange>,
    pub(super) quota_bytes: Option<Option<u64>>,
}

pub(super) fn update(
    txn: &mut Txn<'_>,
    share: ShareId,
    update: &Update<'_>,
) -> Result<CommandOutput, Abort> {
    let (tenant, chain) = manageable(txn, share)?;
    authorize::require_revision(txn, chain.share.revision)?;
    let mut quotas = Vec::new();
    if let Some(quota_bytes) = update.quota_bytes {
        let old = table::get::<Quotas>(txn.reader(), &(QuotaTarget::Share(tenant, share),))?;
        let old = old.map(|quota| quota.limit_bytes);
        quotas = vec![("quota_bytes", quota_bytes.text()), ("old_quota_bytes", old.text())];
        authorize::require_admin(txn)?;
        field::within("quota_bytes", quota_bytes.unwrap_or(0), 0, QUOTA_BYTES_MAX)?;
        quota::set_limit(txn, QuotaTarget::Share(tenant, share), quota_bytes)?;
    }
    let mut row = chain.share.clone();
    let was_public = row.is_public;
    if let Some(name) = update.name {
        field::display_name("name", name)?;
        name.clone_into(&mut row.name);
    }
    if let Some(description) = update.description {
        field::description("description", description)?;
        description.clone_into(&mut row.description);
    }
    if let Some(change) = update.settings {
        check_settings(txn, tenant, change)?;
        row.settings = change.of(&row.settings);
        row.was_case_sensitive |= row.settings.name_policy == NamePolicy::Any;
    }
    row.is_public = update.is_public.unwrap_or(was_public);
    if row.is_public && !was_public {
        permission::own_end::require_none(txn, &chain, "is_public")?;
    }
    (row.modified_at, row.revision) = (txn.now, txn.index);
    let kind = if row.name == chain.share.name { ChangeKind::Updated } else { ChangeKind::Renamed };
    let is_public = row.is_public;
    let watch = || permission::LinkWatch::of_share(txn, tenant, share);
    let links = (was_public && !is_public).then(watch).transpose()?;
    table::put::<Shares>(txn.tables, &(tenant, share), &row)?;
    links.unwrap_or_default().finish(txn)?;
    announce(txn, tenant, share, kind)?;
    if is_public != was_public {
        permission::index_public(txn, tenant, share, is_public)?;
        if was_public {
            permission::role_limit::after_public_access_ends(txn, tenant, share)?;
        }
        let gave = if was_public { PermissionSet::READ } else { PermissionSet::NONE };
        let tables = txn.reader();
        let before = permission::membership_before(tables, tenant, &chain, None, gave)?;
        permission::announce(txn, tenant, &chain, before)?;
    }
    let payload = vec![("name", row.name.clone()), ("is_public", is_public.to_string())];
    let payload = audit::with_changes(txn, payload, Some(&chain.share), Some(&row))?;
    let payload = audit::with_details(txn, payload, quotas)?;
    record(txn, tenant, "share.updated", share, payload)?;
    Ok(CommandOutput::Share(share))
}

pub(super) fn trash(txn: &mut Txn<'_>, share: ShareId) -> Result<CommandOutput, Abort> {
    let (tenant, chain) = load(txn, share)?;
    require_owner(txn, &chain, chain.share.owner)?;
    authorize::require_revision(txn, chain.share.revision)?;
    if chain.is_trashed() {
        return Ok(CommandOutput::Share(share));
    }
    require_orphaned(txn, tenant, &chain.share)?;
    let (at, by) = (txn.now, txn.author()?.1);
    save(txn, tenant, share, Share { trashed: Some(Trashed { at, by }), ..chain.share })?;
    announce(txn, tenant, share, ChangeKind::Deleted)?;
    record(txn, tenant, "share.deleted", share, Vec::new())?;
    Ok(CommandOutput::Share(share))
}

/// A personal share stays as long as its user. One that was given away is for its new owner to
/// delete.
fn require_orphaned(txn: &Txn<'_>, tenant: TenantId, share: &Share) -> Result<(), Abort> {
    let (ShareKind::Personal, Principal::User(owner)) = (share.kind, share.owner) else {
        return Ok(());
    };
    let user = table::get::<Users>(txn.reader(), &(tenant, owner))?;
    let exists = user.is_some_and(|user| user.status != UserStatus::Deleted);
    if exists && owner == share.created_by {
        return Err(field::rule(
            "id",
            "a personal share can only be deleted together with its user",
        )
        .into());
    }
    Ok(())
}

pub(super) fn restore(txn: &mut Txn<'_>, share: ShareId) -> Result<CommandOutput, Abort> {
    let (tenant, chain) = load(txn, share)?;
    require_owner(txn, &chain, chain.share.owner)?;
    authorize::require_revision(txn, chain.share.revision)?;
    if !chain.is_trashed() {
        return Ok(CommandOutput::Share(share));
    }
    save(txn, tenant, share, Share { trashed: None, ..chain.share })?;
    announce(txn, tenant, share, ChangeKind::Restored)?;
    record(txn, tenant, "share.restored", share, Vec::new())?;
    Ok(CommandOutput::Share(share))
}

/// Hides the share at once. Maintenance deletes its contents in bounded steps.
pub(super) fn purge(txn: &mut Txn<'_>, share: ShareId) -> Result<CommandOutput, Abort> {
    let (tenant, chain) = load(txn, share)?;
    require_owner(txn, &chain, chain.share.owner)?;
    authorize::require_revision(txn, chain.share.revision)?;
    if !chain.is_trashed() {
        let message = "the share must be in the trash before it can be permanently deleted";
        return Err(field::rule("permanent", message).into());
    }
    guard::require_purgeable(txn, &chain, Descendants::Check)?;
    save(txn, tenant, share, Share { purging: true, ..chain.share })?;
    permission::forget(txn, tenant, share, Target::Share(share))?;
    permission::index_public(txn, tenant, share, false)?;
    table::put::<PurgedShares>(txn.tables, &(tenant, share), &())?;
    record(txn, tenant, "share.purged", share, Vec::new())?;
    Ok(CommandOutput::Done)
}

fn save(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    share: ShareId,
    mut row: Share,
) -> Result<(), TableError> {
    (row.modified_at, row.revision) = (txn.now, txn.index);
    table::put::<Shares>(txn.tables, &(tenant, share), &row)
}

pub(crate) fn set_contributor_sharing(
    txn: &mut Txn<'_>,
    share: ShareId,
    enabled: bool,
    own_file_links: Option<bool>,
) -> Result<CommandOutput, Abort> {
    let (tenant, chain) = super::manageable(txn, share)?;
    let had_links = table::has::<OwnFileLinkShares>(txn.reader(), &(tenant, share))?;
    if let Some(has_links) = own_file_links.filter(|wanted| *wanted != had_links) {
        if has_links {
            permission::own_end::require_none(txn, &chain, "own_file_links")?;
            table::put::<OwnFileLinkShares>(txn.tables, &(tenant, share), &())?;
        } else {
            table::delete::<OwnFileLinkShares>(txn.tables, &(tenant, share))?;
        }
        let payload = vec![("own_file_links", has_links.to_string())];
        super::record(txn, tenant, "share.sharing_updated", share, payload)?;
    }
    if enabled && !chain.share.contributors_can_share {
        permission::own_end::require_none(txn, &chain, "contributors_can_share")?;
    }
    let mut row = chain.share;
    if row.contributors_can_share != enabled {
        (row.contributors_can_share, row.modified_at, row.revision) = (enabled, txn.now, txn.index);
        table::put::<Shares>(txn.tables, &(tenant, share), &row)?;
        announce(txn, tenant, share, ChangeKind::Updated)?;
        let payload = vec![("contributors_can_share", enabled.to_string())];
        super::record(txn, tenant, "share.sharing_updated", share, payload)?;
    }
    Ok(CommandOutput::Done)
}
