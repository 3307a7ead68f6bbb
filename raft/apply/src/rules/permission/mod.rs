//! Lists of entries: adding to them, taking from them, cutting them off, and giving things away.
//!
//! Each command is one small commit, whatever lies below: nothing is rewritten by inheritance. It
//! writes one change row with what was before, so that each reader can be told what came into, or
//! went out of, that reader's sight.

pub(crate) mod expiry;
pub(crate) mod grant;
mod import;
mod intersect;
pub(crate) mod item_owner;
mod list;
pub(crate) mod mirrored;
pub(crate) mod own_end;
pub(crate) mod owner;
pub(crate) mod removed;
pub(crate) mod restored;
pub(crate) mod restrict;
pub(crate) mod role_limit;
pub(crate) mod succession;
#[cfg(test)]
mod tests;

use node_base::{AceId, Permission, PermissionSet, TenantId, UserId};
use raft_meta::access::copy::check_length;
use raft_meta::access::{self, FolderFilter, Viewer, id_text};
use raft_schema::chain::Chain;
use raft_schema::command::permission::{Extent, Pass};
use raft_schema::command::{EntryFilter, PermissionCommand};
use raft_schema::outcome::{Answer, Invalid, Noun, Refusal};
use raft_schema::table::acl::{AppliesTo, Effect, Entry, Grant, Target, Trustee};
use raft_schema::table::audit::Category;
use raft_schema::table::item::{Item, ItemId};
use raft_schema::table::people::{Groups, Principal, UserStatus, Users};
use raft_schema::tables::Reader;
use raft_schema::{field, table};

use super::audit::{self, Draft};
use super::history;
use super::{Step, Stop};
use crate::rules::authorize;

pub(crate) use import::import;
pub(crate) use list::{
    drop_trustee, forget, membership_before, name_public, spell_out, tell, tell_grouping,
};

use list::{Rights, rights, save};

/// Passes that one command tells of.
pub(crate) const PASSES_MAX: usize = 1_000;

pub(crate) fn run(step: &mut Step<'_>, command: &PermissionCommand) -> Result<Answer, Stop> {
    match command {
        PermissionCommand::AddEntry { target, trustee, effect, permissions, applies_to } => {
            let (trustee, effect, applies_to) = (*trustee, *effect, *applies_to);
            let permissions = *permissions;
            let wanted = Wanted { trustee, effect, permissions, applies_to, grant: None };
            add_entry(step, *target, wanted)
        }
        PermissionCommand::RemoveEntries { target, which } => remove_entries(step, *target, *which),
        PermissionCommand::SetInheritance { target, inherit, copy_inherited, keep_caller } => {
            let keep = Keep { inherited: *copy_inherited, caller: *keep_caller };
            set_inheritance(step, *target, *inherit, keep)
        }
        PermissionCommand::TransferOwnership { target, new_owner } => {
            owner::transfer(step, *target, *new_owner)
        }
        PermissionCommand::NotePasses { passes } => note_passes(step, passes),
    }
}

/// What was read is judged once more: an event tells of a pass that there is at its place in the
/// log. What is gone since was read, and there is nothing more to say of it.
fn note_passes(step: &mut Step<'_>, passes: &[Pass]) -> Result<Answer, Stop> {
    if passes.len() > PASSES_MAX {
        return Err(Refusal::invalid("passes", Invalid::TooMany { max: PASSES_MAX as u64 }).into());
    }
    let (tenant, _) = step.who()?;
    for pass in passes {
        let Some(chain) = Chain::of_target(step.reader(), tenant, pass.target)? else { continue };
        match pass.extent {
            Extent::Itself => authorize::require(step, &chain, pass.permission)?,
            Extent::Below => authorize::require_below(step, &chain, pass.permission)?,
        }
    }
    Ok(Answer::Done)
}

fn chain(tables: &dyn Reader, tenant: TenantId, target: Target) -> Result<Chain, Stop> {
    let chain = Chain::of_target(tables, tenant, target)?;
    Ok(chain.ok_or(Refusal::NotFound(access::noun(target)))?)
}

/// The chain of something whose list the caller may change now.
fn manageable(step: &mut Step<'_>, target: Target) -> Result<Chain, Stop> {
    manageable_for(step, target, false)
}

/// Refuses to change an ACL in the trash, except to remove a grant that a restore would revive.
pub(crate) fn check_trash(step: &Step<'_>, chain: &Chain, removes_grant: bool) -> Result<(), Stop> {
    let is_allowed = !chain.is_trashed()
        || (removes_grant
            && chain.share.trashed.is_none()
            && step.level()? >= table::history::HISTORY_LEVEL);
    if is_allowed { Ok(()) } else { Err(Refusal::Trashed.into()) }
}

fn manageable_for(step: &mut Step<'_>, target: Target, removes_grant: bool) -> Result<Chain, Stop> {
    let (tenant, _) = step.who()?;
    let chain = chain(step.reader(), tenant, target)?;
    authorize::require(step, &chain, Permission::ManagePermissions)?;
    check_trash(step, &chain, removes_grant)?;
    let revision = chain.item().map_or(chain.share.revision, |item| item.revision);
    authorize::require_revision(step, revision)?;
    Ok(chain)
}

/// An entry to be added.
#[derive(Debug, Clone, Copy)]
struct Wanted {
    trustee: Trustee,
    effect: Effect,
    permissions: PermissionSet,
    applies_to: AppliesTo,
    grant: Option<Grant>,
}

impl Wanted {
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

    /// Puts it into a list; one that is there gets the new mask.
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

/// Goes on only if the tenant has this user or group now.
pub(crate) fn require_known(
    tables: &dyn Reader,
    tenant: TenantId,
    principal: Principal,
) -> Result<(), Stop> {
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

fn add_entry(step: &mut Step<'_>, target: Target, mut wanted: Wanted) -> Result<Answer, Stop> {
    let chain = manageable(step, target)?;
    mirrored::check_edit(step, &chain)?;
    let (tenant, _) = step.who()?;
    wanted.check(target)?;
    match wanted.trustee {
        Trustee::User(user) => require_known(step.reader(), tenant, Principal::User(user))?,
        Trustee::Group(group) => require_known(step.reader(), tenant, Principal::Group(group))?,
        Trustee::Everyone | Trustee::CreatorOwner => {}
    }
    match (wanted.effect, wanted.trustee) {
        (Effect::Deny, _) if wanted.applies_to != AppliesTo::ThisOnly => {
            mirrored::check_restriction(step, &chain)?;
        }
        (Effect::Allow, Trustee::User(user)) => {
            role_limit::check_grant(step, &chain, user, wanted.permissions)?;
        }
        _ => {}
    }
    if wanted.effect == Effect::Allow {
        item_owner::check_grant(step, &chain, wanted.trustee, wanted.permissions)?;
    }
    let chain = expiry::remove_ended(step, tenant, chain, step.now)?;
    let mut rights = rights(step.reader(), tenant, &chain)?;
    let recipient = grant::prepare_entry(step, &chain, &rights.entries, &mut wanted)?;
    let old = rights.entries.iter().find(|entry| wanted.is_same_as(entry));
    let old = old.map(|entry| entry.permissions);
    if wanted.effect == Effect::Deny && !(old.unwrap_or_default() & !wanted.permissions).is_empty()
    {
        own_end::require_none(step, &chain, "permissions")?;
    }
    let details = old.map(|old| ("old_permissions", old.bits().to_string()));
    let payload = audit::with_details(step, wanted.payload(), details)?;
    let id = wanted.put(&mut rights.entries, || step.new_id());
    change(step, &chain, rights)?;
    record(step, tenant, "permission.entry_added", target, payload)?;
    let is_wider = !(wanted.permissions & !old.unwrap_or_default()).is_empty();
    if let Some(recipient) = recipient.filter(|_| is_wider) {
        let expires_at = wanted.grant.and_then(|grant| grant.expires_at);
        super::sharing::notify(step, recipient, target, (wanted.permissions, expires_at), None)?;
    }
    Ok(Answer::Entry(id))
}

fn remove_entries(step: &mut Step<'_>, target: Target, which: EntryFilter) -> Result<Answer, Stop> {
    let chain = manageable_for(step, target, matches!(which, EntryFilter::Of(_, Effect::Allow)))?;
    mirrored::check_edit(step, &chain)?;
    let (tenant, _) = step.who()?;
    let mut rights = rights(step.reader(), tenant, &chain)?;
    let goes = |entry: &Entry| match which {
        EntryFilter::Id(id) => entry.id == id,
        EntryFilter::Of(trustee, effect) => (entry.trustee, entry.effect) == (trustee, effect),
    };
    let gone: Vec<Entry> = rights.entries.extract_if(.., |entry| goes(entry)).collect();
    if gone.is_empty() {
        return Err(Refusal::NotFound(Noun::Entry).into());
    }
    if gone.iter().any(|entry| entry.effect == Effect::Deny) {
        own_end::require_none(step, &chain, "ace_type")?;
    }
    change(step, &chain, rights)?;
    for entry in gone {
        let payload = vec![
            ("principal", trustee_text(entry.trustee)),
            ("ace_type", effect_text(entry.effect).to_owned()),
            ("permissions", entry.permissions.bits().to_string()),
        ];
        let details = [("applies_to", applies_text(entry.applies_to).to_owned())];
        let payload = audit::with_details(step, payload, details)?;
        record(step, tenant, "permission.entry_removed", target, payload)?;
    }
    Ok(Answer::Done)
}

/// What stays when a list is cut off from those above it.
#[derive(Debug, Clone, Copy)]
struct Keep {
    /// What reached the item becomes its own.
    inherited: bool,
    /// Without that, the caller is given everything, so as not to be locked out.
    caller: bool,
}

fn set_inheritance(
    step: &mut Step<'_>,
    target: Target,
    inherit: bool,
    keep: Keep,
) -> Result<Answer, Stop> {
    let chain = manageable(step, target)?;
    mirrored::check_edit(step, &chain)?;
    let (tenant, user) = step.who()?;
    let mut rights = rights(step.reader(), tenant, &chain)?;
    if chain.item().is_none() {
        let sentence = "cannot be set on a share, which has no parent to inherit from";
        return Err(field::rule("inherit_from_parent", sentence).into());
    }
    if rights.inherits == inherit {
        return Ok(Answer::Done);
    }
    if inherit {
        own_end::require_none(step, &chain, "inherit_from_parent")?;
    } else {
        mirrored::check_restriction(step, &chain)?;
    }
    rights.inherits = inherit;
    let mut starts = Vec::new();
    if !inherit && keep.inherited {
        let copies = access::copy::reaching(step.reader(), step.now, &chain, tenant)?;
        let copied = copies.iter().map(|copy| copy.entry.trustee);
        let new = copied.filter(|trustee| rights.entries.iter().all(|it| it.trustee != *trustee));
        starts = history::present_starts(step, tenant, &chain, new)?;
        access::copy::adopt(&mut rights.entries, copies, || step.new_id())?;
    } else if !inherit && keep.caller {
        let kept = item_owner::kept_permissions(step, &chain)?;
        grant::keep_access(step, &[&chain], user, kept, &mut rights.entries)?;
    }
    change(step, &chain, rights)?;
    history::keep_starts(step, &starts)?;
    let payload = vec![
        ("inherit_from_parent", inherit.to_string()),
        ("copy_inherited", keep.inherited.to_string()),
    ];
    let old = [("old_inherit_from_parent", (!inherit).to_string())];
    let payload = audit::with_details(step, payload, old)?;
    record(step, tenant, "permission.inheritance_set", target, payload)?;
    Ok(Answer::Done)
}

/// What an item that is made of something takes its rights from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Like {
    /// The thing at the bottom of the chain.
    Itself,
    /// Whatever would lie beside that.
    Beside,
}

/// Gives an item the rights of what it was made of, or of itself where it lay before, which is at
/// the bottom of `chain` and lies below the same folder, at whatever depth: nobody is shown it who
/// might not see that. Where that is gone, or too much would have to be copied, the item is the
/// caller's alone.
pub(crate) fn liken(
    step: &mut Step<'_>,
    new: ItemId,
    chain: &Chain,
    like: Like,
) -> Result<(), Stop> {
    let (tenant, _) = step.who()?;
    let made = self::chain(step.reader(), tenant, Target::Item(new))?;
    let mut rights = match like {
        Like::Itself => rights(step.reader(), tenant, chain)?,
        Like::Beside => Rights { entries: Vec::new(), inherits: true },
    };
    let folder = made.items.get(1).map(|(id, _)| *id);
    let between = chain.items.iter().skip(1).take_while(|(id, _)| Some(*id) != folder);
    let is_cut = |(_, above): &(ItemId, Item)| above.has_own_entries || !above.inherits;
    if chain.items.is_empty() {
        rights = alone(step, &[&made, chain], PermissionSet::ALL)?;
    } else if rights.inherits && between.clone().any(is_cut) {
        rights.inherits = false;
        let copies = access::copy::reaching(step.reader(), step.now, chain, tenant)?;
        if access::copy::adopt(&mut rights.entries, copies, || step.new_id()).is_err() {
            rights = alone(step, &[&made, chain], PermissionSet::ALL)?;
        }
    }
    if rights.entries.is_empty() && rights.inherits {
        return Ok(());
    }
    if chain.target() != made.target() {
        for entry in &mut rights.entries {
            entry.id = step.new_id();
        }
    }
    Ok(save(step, tenant, &made, rights)?)
}

/// Lets in who sent what is in a new item, as far as with a thing of their own in its folder: who
/// settles a conflict may be another, whose the item is.
pub(crate) fn let_in(step: &mut Step<'_>, new: ItemId, sender: UserId) -> Result<(), Stop> {
    let (tenant, user) = step.who()?;
    if sender == user {
        return Ok(());
    }
    let made = self::chain(step.reader(), tenant, Target::Item(new))?;
    let viewer = Viewer::of_user(step.reader(), step.now, tenant, sender)?;
    let [_, own] = FolderFilter::of(step.reader(), &viewer, &made.parent())?.hands();
    let sees = viewer.mask(step.reader(), &made)?.contains(Permission::Read);
    if sees || !own.contains(Permission::Read) {
        return Ok(());
    }
    let mut rights = rights(step.reader(), tenant, &made)?;
    grant::keep_access(step, &[&made.parent()], sender, own, &mut rights.entries)?;
    Ok(save(step, tenant, &made, rights)?)
}

/// Denies permissions on an item to everyone, on behalf of a retention policy.
pub(crate) fn deny_everyone(
    step: &mut Step<'_>,
    tenant: TenantId,
    chain: &Chain,
    permissions: PermissionSet,
) -> Result<(), Stop> {
    let before = list::before(step.reader(), tenant, chain)?;
    let mut rights = rights(step.reader(), tenant, chain)?;
    let (trustee, effect, applies_to) = (Trustee::Everyone, Effect::Deny, AppliesTo::ThisOnly);
    let mut entry = Wanted { trustee, effect, permissions, applies_to, grant: None };
    if let Some(old) = rights.entries.iter().find(|old| entry.is_same_as(old)) {
        entry.permissions = permissions | old.permissions;
    }
    entry.put(&mut rights.entries, || step.new_id());
    check_length(&rights.entries)?;
    save(step, tenant, chain, rights)?;
    tell(step, tenant, chain, before)
}

/// These permissions for the caller while their access to the chains lasts, and nothing for others.
fn alone(
    step: &mut Step<'_>,
    chains: &[&Chain],
    permissions: PermissionSet,
) -> Result<Rights, Stop> {
    let (_, user) = step.who()?;
    let mut rights = Rights { entries: Vec::new(), inherits: false };
    grant::keep_access(step, chains, user, permissions, &mut rights.entries)?;
    Ok(rights)
}

/// Writes a changed list, with its change row.
fn change(step: &mut Step<'_>, chain: &Chain, rights: Rights) -> Result<(), Stop> {
    check_length(&rights.entries)?;
    let (tenant, _) = step.who()?;
    let before = list::before(step.reader(), tenant, chain)?;
    list::forget_origin(step, tenant, chain.target())?;
    save(step, tenant, chain, rights)?;
    tell(step, tenant, chain, before)
}

pub(crate) fn record(
    step: &mut Step<'_>,
    tenant: TenantId,
    action: &'static str,
    target: Target,
    payload: Vec<(&'static str, String)>,
) -> Result<(), Stop> {
    let draft = Draft::info(Category::Authorization, action, id_text(target), payload);
    audit::record(step, tenant, draft)
}
