//! ACL commands: adding and removing entries, switching inheritance, and transferring ownership.
//!
//! Inheritance is evaluated on read, so no command rewrites descendants. Each appends one feed
//! entry with the previous ACL, from which sync clients learn what they have gained or lost.

mod acl_store;
pub(crate) mod bonds;
pub(crate) mod denials;
pub(crate) mod expiry;
pub(crate) mod grant;
mod import;
pub(crate) mod imported_access;
mod intersect;
pub(crate) mod item_owner;
mod link_marks;
pub(crate) mod mirrored;
pub(crate) mod own_end;
pub(crate) mod owner;
mod owner_limit;
pub(crate) mod removed;
pub(crate) mod restored;
pub(crate) mod restrict;
pub(crate) mod role_limit;
pub(crate) mod succession;
#[cfg(test)]
mod tests;

use node_base::{AceId, Permission, PermissionSet, TenantId, UserId, feature};
use raft_meta::access::copy::check_length;
use raft_meta::access::{self, FolderFilter, Viewer, id_text};
use raft_schema::chain::Chain;
use raft_schema::command::permission::{AclOverride, OverrideScope};
use raft_schema::command::{EntryFilter, PermissionCommand};
use raft_schema::outcome::{CommandOutput, Invalid, Refusal, ResourceKind};
use raft_schema::table::acl::{AppliesTo, Effect, Entry, Grant, Target, Trustee};
use raft_schema::table::audit::Category;
use raft_schema::table::item::{Item, ItemId};
use raft_schema::table::people::{Groups, Principal, UserStatus, Users};
use raft_schema::tables::Reader;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::history;
use super::link::enclosed;
use super::{Abort, Txn};
use crate::rules::authorize;

pub(crate) use acl_store::{
    announce, announce_group_change, drop_trustee, forget, index_public, inline_memberships,
    membership_before,
};
pub(crate) use import::import;
pub(crate) use link_marks::LinkWatch;

use acl_store::{Acl, load_acl, save};

pub(crate) const OVERRIDES_MAX: usize = 1_000;

pub(crate) fn run(txn: &mut Txn<'_>, command: &PermissionCommand) -> Result<CommandOutput, Abort> {
    match command {
        PermissionCommand::AddEntry { target, trustee, effect, permissions, applies_to } => {
            let (trustee, effect, applies_to) = (*trustee, *effect, *applies_to);
            let permissions = *permissions;
            let wanted = NewEntry { trustee, effect, permissions, applies_to, grant: None };
            add_entry(txn, *target, wanted)
        }
        PermissionCommand::RemoveEntries { target, which } => remove_entries(txn, *target, *which),
        PermissionCommand::SetInheritance { target, inherit, copy_inherited, keep_caller } => {
            let keep = Keep { inherited: *copy_inherited, caller: *keep_caller };
            let setting = if *inherit { Inheritance::On } else { Inheritance::Off };
            set_inheritance(txn, *target, setting, keep)
        }
        PermissionCommand::Restrict { target, copy_inherited, keep_caller } => {
            let keep = Keep { inherited: *copy_inherited, caller: *keep_caller };
            set_inheritance(txn, *target, Inheritance::OffLimitingOwners, keep)
        }
        PermissionCommand::TransferOwnership { target, new_owner } => {
            owner::transfer(txn, *target, *new_owner)
        }
        PermissionCommand::RecordOverrides { overrides } => audit_overrides(txn, overrides),
        PermissionCommand::ReleaseRestrictions { share, items } => {
            restrict::release(txn, *share, items).map(|()| CommandOutput::Done)
        }
    }
}

/// Audits reads in which an administrator bypassed an ACL. Each is evaluated again at this log
/// index, and purged targets are skipped.
fn audit_overrides(txn: &mut Txn<'_>, overrides: &[AclOverride]) -> Result<CommandOutput, Abort> {
    if overrides.len() > OVERRIDES_MAX {
        return Err(
            Refusal::invalid("passes", Invalid::TooMany { max: OVERRIDES_MAX as u64 }).into()
        );
    }
    let (tenant, _) = txn.author()?;
    for pass in overrides {
        let Some(chain) = Chain::of_target(txn.reader(), tenant, pass.target)? else { continue };
        match pass.extent {
            OverrideScope::Itself => authorize::require(txn, &chain, pass.permission)?,
            OverrideScope::Below => authorize::require_below(txn, &chain, pass.permission)?,
        }
    }
    Ok(CommandOutput::Done)
}

fn chain(tables: &dyn Reader, tenant: TenantId, target: Target) -> Result<Chain, Abort> {
    let chain = Chain::of_target(tables, tenant, target)?;
    Ok(chain.ok_or(Refusal::NotFound(access::resource_kind(target)))?)
}

/// Loads a resource whose ACL the caller may change.
fn manageable(txn: &mut Txn<'_>, target: Target) -> Result<Chain, Abort> {
    manageable_for(txn, target, false)
}

/// Refuses to change an ACL in the trash, except to remove a grant that a restore would revive.
pub(crate) fn check_trash(txn: &Txn<'_>, chain: &Chain, removes_grant: bool) -> Result<(), Abort> {
    let is_allowed = !chain.is_trashed()
        || (removes_grant
            && chain.share.trashed.is_none()
            && txn.level()? >= feature::HIDDEN_HISTORY);
    if is_allowed { Ok(()) } else { Err(Refusal::Trashed.into()) }
}

fn manageable_for(txn: &mut Txn<'_>, target: Target, removes_grant: bool) -> Result<Chain, Abort> {
    let (tenant, _) = txn.author()?;
    let chain = chain(txn.reader(), tenant, target)?;
    authorize::require(txn, &chain, Permission::ManagePermissions)?;
    check_trash(txn, &chain, removes_grant)?;
    let revision = chain.item().map_or(chain.share.revision, |item| item.revision);
    authorize::require_revision(txn, revision)?;
    Ok(chain)
}

#[derive(Debug, Clone, Copy)]
struct NewEntry {
    trustee: Trustee,
    effect: Effect,
    permissions: PermissionSet,
    applies_to: AppliesTo,
    grant: Option<Grant>,
}

impl NewEntry {
    fn of(entry: &Entry) -> Self {
        let Entry { trustee, effect, permissions, applies_to, grant, .. } = *entry;
        Self { trustee, effect, permissions, applies_to, grant }
    }

    fn check(self, target: Target) -> Result<(), Refusal> {
        if self.permissions.is_empty() {
            return Err(Refusal::invalid("permissions", Invalid::Empty));
        }
        let is_file = matches!(target, Target::Item(ItemId::File(_)));
        match (self.trustee, self.applies_to) {
            (_, AppliesTo::ChildrenOnly) if is_file => {
                Err(field::rule("applies_to", "cannot be children_only: a file has no children"))
            }
            (Trustee::CreatorOwner, AppliesTo::ThisOnly) => Err(field::rule(
                "applies_to",
                "cannot be this_only: creator_owner applies only to items that inherit the entry",
            )),
            (Trustee::CreatorOwner, _) if is_file => Err(field::rule(
                "principal_type",
                "cannot be creator_owner: nothing inherits from a file",
            )),
            (Trustee::OwnersExcept(_), _) => {
                Err(field::rule("principal_type", "cannot be an owner limit: restrict the item"))
            }
            _ => Ok(()),
        }
    }

    fn is_same_as(self, entry: &Entry) -> bool {
        (entry.trustee, entry.effect, entry.applies_to, entry.layer, entry.membership)
            == (self.trustee, self.effect, self.applies_to, 0, None)
            && entry.expires_at() == self.grant.and_then(|grant| grant.expires_at)
    }

    fn payload(self) -> Vec<(&'static str, String)> {
        let mut payload = vec![
            ("principal", trustee_text(self.trustee)),
            ("ace_type", effect_text(self.effect).to_owned()),
            ("permissions", self.permissions.bits().to_string()),
            ("applies_to", applies_text(self.applies_to).to_owned()),
        ];
        let end = self.grant.and_then(|grant| grant.expires_at);
        payload.extend(end.map(|end| ("expires_at", end.to_string())));
        payload
    }

    /// Adds the entry, or replaces the permissions of a matching one.
    fn put(self, entries: &mut Vec<Entry>, new_id: impl FnOnce() -> AceId) -> AceId {
        if let Some(entry) = entries.iter_mut().find(|entry| self.is_same_as(entry)) {
            entry.permissions = self.permissions;
            entry.grant = self.grant.or(entry.grant);
            return entry.id;
        }
        let id = new_id();
        entries.push(Entry {
            id,
            trustee: self.trustee,
            effect: self.effect,
            permissions: self.permissions,
            applies_to: self.applies_to,
            layer: 0,
            membership: None,
            grant: self.grant,
        });
        id
    }
}

pub(crate) fn trustee_text(trustee: Trustee) -> String {
    match trustee {
        Trustee::User(user) => user.to_string(),
        Trustee::Group(group) => group.to_string(),
        Trustee::Everyone => "everyone".to_owned(),
        Trustee::CreatorOwner => "creator_owner".to_owned(),
        Trustee::OwnersExcept(user) => format!("owners_except:{user}"),
    }
}

fn effect_text(effect: Effect) -> &'static str {
    match effect {
        Effect::Allow => "allow",
        Effect::Deny => "deny",
    }
}

fn applies_text(applies_to: AppliesTo) -> &'static str {
    match applies_to {
        AppliesTo::ThisAndChildren => "this_and_children",
        AppliesTo::ThisOnly => "this_only",
        AppliesTo::ChildrenOnly => "children_only",
    }
}

pub(crate) fn require_known(
    tables: &dyn Reader,
    tenant: TenantId,
    principal: Principal,
) -> Result<(), Abort> {
    let is_known = match principal {
        Principal::User(user) => table::get::<Users>(tables, &(tenant, user))?
            .is_some_and(|row| row.status != UserStatus::Deleted),
        Principal::Group(group) => table::has::<Groups>(tables, &(tenant, group))?,
    };
    if is_known {
        return Ok(());
    }
    Err(Refusal::invalid("principal_id", Invalid::UnknownPrincipal).into())
}

fn add_entry(
    txn: &mut Txn<'_>,
    target: Target,
    mut wanted: NewEntry,
) -> Result<CommandOutput, Abort> {
    let chain = manageable(txn, target)?;
    mirrored::check_edit(txn, &chain)?;
    let (tenant, _) = txn.author()?;
    wanted.check(target)?;
    match wanted.trustee {
        Trustee::User(user) => require_known(txn.reader(), tenant, Principal::User(user))?,
        Trustee::Group(group) => require_known(txn.reader(), tenant, Principal::Group(group))?,
        Trustee::Everyone | Trustee::CreatorOwner | Trustee::OwnersExcept(_) => {}
    }
    match (wanted.effect, wanted.trustee) {
        (Effect::Deny, _) if wanted.applies_to != AppliesTo::ThisOnly => {
            mirrored::check_restriction(txn, &chain)?;
        }
        (Effect::Allow, Trustee::User(user)) => {
            role_limit::check_grant(txn, &chain, user, wanted.permissions)?;
        }
        _ => {}
    }
    if wanted.effect == Effect::Allow {
        item_owner::check_grant(txn, &chain, wanted.trustee, wanted.permissions)?;
    }
    let chain = expiry::remove_ended(txn, tenant, chain, txn.now)?;
    let mut acl = load_acl(txn.reader(), tenant, &chain)?;
    let recipient = grant::prepare_entry(txn, &chain, &acl.entries, &mut wanted)?;
    let old = acl.entries.iter().find(|entry| wanted.is_same_as(entry));
    let old = old.map(|entry| entry.permissions);
    if wanted.effect == Effect::Deny && !(old.unwrap_or_default() & !wanted.permissions).is_empty()
    {
        own_end::require_none(txn, &chain, "permissions")?;
    }
    let details = old.map(|old| ("old_permissions", old.bits().to_string()));
    let payload = audit::with_details(txn, wanted.payload(), details)?;
    let id = wanted.put(&mut acl.entries, || txn.new_id());
    change(txn, &chain, acl)?;
    record(txn, tenant, "permission.entry_added", target, payload)?;
    let added = wanted.permissions & !old.unwrap_or_default();
    if wanted.effect == Effect::Deny && added.contains(Permission::Read) {
        enclosed::on_restriction(txn, target, wanted.applies_to != AppliesTo::ThisOnly)?;
    }
    if let Some(recipient) = recipient.filter(|_| !added.is_empty()) {
        let expires_at = wanted.grant.and_then(|grant| grant.expires_at);
        super::sharing::notify(txn, recipient, target, (wanted.permissions, expires_at), None)?;
    }
    Ok(CommandOutput::Entry(id))
}

fn remove_entries(
    txn: &mut Txn<'_>,
    target: Target,
    which: EntryFilter,
) -> Result<CommandOutput, Abort> {
    let chain = manageable_for(txn, target, matches!(which, EntryFilter::Of(_, Effect::Allow)))?;
    let (tenant, _) = txn.author()?;
    let mut acl = load_acl(txn.reader(), tenant, &chain)?;
    let is_selected = |entry: &Entry| match which {
        EntryFilter::Id(id) => entry.id == id,
        EntryFilter::Of(trustee, effect) => (entry.trustee, entry.effect) == (trustee, effect),
    };
    let removed = mirrored::take_entries(txn, &chain, &mut acl.entries, is_selected)?;
    if removed.is_empty() {
        return Err(Refusal::NotFound(ResourceKind::Entry).into());
    }
    if removed.iter().any(|entry| entry.effect == Effect::Deny) {
        own_end::require_none(txn, &chain, "ace_type")?;
    }
    change(txn, &chain, acl)?;
    for entry in removed {
        let payload = vec![
            ("principal", trustee_text(entry.trustee)),
            ("ace_type", effect_text(entry.effect).to_owned()),
            ("permissions", entry.permissions.bits().to_string()),
        ];
        let details = [("applies_to", applies_text(entry.applies_to).to_owned())];
        let payload = audit::with_details(txn, payload, details)?;
        record(txn, tenant, "permission.entry_removed", target, payload)?;
    }
    Ok(CommandOutput::Done)
}

/// The access that remains when inheritance is turned off.
#[derive(Debug, Clone, Copy)]
struct Keep {
    /// Copy the inherited entries.
    inherited: bool,
    /// Otherwise, add an entry that keeps the caller from being locked out.
    caller: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Inheritance {
    /// Also removes the item's own owner limits.
    On,
    /// The owner limits that the item inherited become its own.
    Off,
    /// Replaces the owner limits with one that exempts the caller, also if inheritance is off.
    OffLimitingOwners,
}

fn set_inheritance(
    txn: &mut Txn<'_>,
    target: Target,
    setting: Inheritance,
    keep: Keep,
) -> Result<CommandOutput, Abort> {
    let chain = manageable(txn, target)?;
    mirrored::check_edit(txn, &chain)?;
    let (tenant, user) = txn.author()?;
    let mut acl = load_acl(txn.reader(), tenant, &chain)?;
    if chain.item().is_none() {
        let message = "cannot be set on a share, which has no parent to inherit from";
        return Err(field::rule("inherit_from_parent", message).into());
    }
    let inherit = setting == Inheritance::On;
    let inherited = acl.inherits;
    let own_limits = acl.entries.iter().filter(|entry| entry.is_owner_limit());
    let keeps_limits = match setting {
        Inheritance::On => own_limits.count() == 0,
        Inheritance::Off => true,
        Inheritance::OffLimitingOwners => {
            own_limits.map(|entry| entry.trustee).eq([Trustee::OwnersExcept(user)])
        }
    };
    if inherited == inherit && keeps_limits {
        return Ok(CommandOutput::Done);
    }
    if inherit {
        own_end::require_none(txn, &chain, "inherit_from_parent")?;
    } else {
        mirrored::check_restriction(txn, &chain)?;
    }
    acl.inherits = inherit;
    let mut starts = Vec::new();
    let stops_inheriting = inherited && !inherit;
    if stops_inheriting && keep.inherited {
        let copies = access::copy::reaching(txn.reader(), txn.now, &chain, tenant)?;
        let copied = copies.iter().map(|copy| copy.entry.trustee);
        let new = copied.filter(|trustee| acl.entries.iter().all(|it| it.trustee != *trustee));
        starts = history::present_starts(txn, tenant, &chain, new)?;
        access::copy::adopt(&mut acl.entries, copies, || txn.new_id())?;
    } else if stops_inheriting && keep.caller {
        let kept = item_owner::kept_permissions(txn, &chain)?;
        grant::keep_access(txn, &[&chain], user, kept, &mut acl.entries)?;
    }
    match setting {
        Inheritance::On => owner_limit::replace(txn, &mut acl.entries, None),
        Inheritance::Off => owner_limit::keep(txn, &[&chain], &mut acl.entries)?,
        Inheritance::OffLimitingOwners => owner_limit::replace(txn, &mut acl.entries, Some(user)),
    }
    let mut payload = vec![
        ("inherit_from_parent", inherit.to_string()),
        ("copy_inherited", keep.inherited.to_string()),
    ];
    payload.extend(owner_limit::audit_field(&acl.entries));
    change(txn, &chain, acl)?;
    history::keep_starts(txn, &starts)?;
    let old = [("old_inherit_from_parent", inherited.to_string())];
    let payload = audit::with_details(txn, payload, old)?;
    record(txn, tenant, "permission.inheritance_set", target, payload)?;
    if stops_inheriting {
        enclosed::on_restriction(txn, target, true)?;
    }
    Ok(CommandOutput::Done)
}

/// Whose permissions [`derive_acl`] reproduces.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AclOf {
    Original,
    /// A new item in the original's folder.
    Sibling,
}

/// Gives a conflict copy or restored item the effective ACL of its original, `chain`, which is
/// somewhere below the same folder. It gains no reader: if the original is gone or the ACL would be
/// too long, only the caller gets access.
pub(crate) fn derive_acl(
    txn: &mut Txn<'_>,
    new: ItemId,
    chain: &Chain,
    like: AclOf,
) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let derived = self::chain(txn.reader(), tenant, Target::Item(new))?;
    let mut acl = match like {
        AclOf::Original => load_acl(txn.reader(), tenant, chain)?,
        AclOf::Sibling => Acl { entries: Vec::new(), inherits: true },
    };
    let folder = derived.items.get(1).map(|(id, _)| *id);
    let between = chain.items.iter().skip(1).take_while(|(id, _)| Some(*id) != folder);
    let has_acl = |(_, above): &(ItemId, Item)| above.has_own_entries || !above.inherits;
    if chain.items.is_empty() {
        acl = private_acl(txn, &[&derived, chain], PermissionSet::ALL)?;
    } else if acl.inherits && between.clone().any(has_acl) {
        acl.inherits = false;
        let copies = access::copy::reaching(txn.reader(), txn.now, chain, tenant)?;
        if access::copy::adopt(&mut acl.entries, copies, || txn.new_id()).is_err() {
            acl = private_acl(txn, &[&derived, chain], PermissionSet::ALL)?;
        }
    }
    if acl.entries.is_empty() && acl.inherits {
        return Ok(());
    }
    if chain.target() != derived.target() {
        for entry in &mut acl.entries {
            entry.id = txn.new_id();
        }
    }
    Ok(save(txn, tenant, &derived, acl)?)
}

/// Gives the author of a conflict copy the access that they would have to their own file in its
/// folder. Another user may have resolved the conflict, and then owns the copy.
pub(crate) fn grant_author(txn: &mut Txn<'_>, new: ItemId, sender: UserId) -> Result<(), Abort> {
    let (tenant, user) = txn.author()?;
    if sender == user {
        return Ok(());
    }
    let derived = self::chain(txn.reader(), tenant, Target::Item(new))?;
    let viewer = Viewer::of_user(txn.reader(), txn.now, tenant, sender)?;
    let [_, own] = FolderFilter::of(txn.reader(), &viewer, &derived.parent())?.inherited_masks();
    let sees = viewer.mask(txn.reader(), &derived)?.contains(Permission::Read);
    if sees || !own.contains(Permission::Read) {
        return Ok(());
    }
    let mut acl = load_acl(txn.reader(), tenant, &derived)?;
    grant::keep_access(txn, &[&derived.parent()], sender, own, &mut acl.entries)?;
    Ok(save(txn, tenant, &derived, acl)?)
}

/// Denies permissions on an item to everyone, on behalf of a retention policy.
pub(crate) fn deny_everyone(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    chain: &Chain,
    permissions: PermissionSet,
) -> Result<(), Abort> {
    let before = acl_store::before(txn.reader(), tenant, chain)?;
    let mut acl = load_acl(txn.reader(), tenant, chain)?;
    let (trustee, effect, applies_to) = (Trustee::Everyone, Effect::Deny, AppliesTo::ThisOnly);
    let mut entry = NewEntry { trustee, effect, permissions, applies_to, grant: None };
    if let Some(old) = acl.entries.iter().find(|old| entry.is_same_as(old)) {
        entry.permissions = permissions | old.permissions;
    }
    entry.put(&mut acl.entries, || txn.new_id());
    check_length(&acl.entries)?;
    save(txn, tenant, chain, acl)?;
    announce(txn, tenant, chain, before)
}

/// Allows only the caller these permissions, while their access to the given items lasts.
fn private_acl(
    txn: &mut Txn<'_>,
    chains: &[&Chain],
    permissions: PermissionSet,
) -> Result<Acl, Abort> {
    let (_, user) = txn.author()?;
    let mut acl = Acl { entries: Vec::new(), inherits: false };
    grant::keep_access(txn, chains, user, permissions, &mut acl.entries)?;
    owner_limit::keep(txn, chains, &mut acl.entries)?;
    Ok(acl)
}

fn change(txn: &mut Txn<'_>, chain: &Chain, acl: Acl) -> Result<(), Abort> {
    let links = LinkWatch::of_acl(txn, txn.author()?.0, chain, &acl)?;
    change_unwatched(txn, chain, acl)?;
    Ok(links.finish(txn)?)
}

/// For a caller with its own [`LinkWatch`]. Between a move and the ACL that belongs to it, a folder
/// has readers that it must not be seen to lose.
fn change_unwatched(txn: &mut Txn<'_>, chain: &Chain, mut acl: Acl) -> Result<(), Abort> {
    acl.entries.retain(|entry| !entry.is_link_mark());
    check_length(&acl.entries)?;
    let (tenant, _) = txn.author()?;
    let before = acl_store::before(txn.reader(), tenant, chain)?;
    acl_store::forget_origin(txn, tenant, chain.target())?;
    acl_store::write(txn, tenant, chain, acl)?;
    link_marks::keep_mark(txn, tenant, chain.target(), &before)?;
    announce(txn, tenant, chain, before)
}

pub(crate) fn record(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    action: &'static str,
    target: Target,
    payload: Vec<(&'static str, String)>,
) -> Result<(), Abort> {
    let draft = Draft::info(Category::Authorization, action, id_text(target), payload);
    audit::record(txn, tenant, draft)
}
