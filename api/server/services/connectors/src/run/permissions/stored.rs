//! The ACLs that items have in the share.
//!
//! An item that the source no longer lists is *sealed*: its entries are enclosed by two that deny
//! everything to everyone. The first closes it, and the last distinguishes it from an imported
//! deny. The entries between them still say who could read it, in case it is copied back.

use std::collections::BTreeMap;

use api_connectors_source::{Acl, AclEntry, Rights};
use api_ops::meta::command::connector::{ImportedAcl, ImportedEntry};
use api_ops::meta::query::connector::TargetItem;
use api_ops::meta::table::acl::{AppliesTo, Effect, Trustee};
use node_base::limits::ACL_ENTRIES_MAX;
use node_base::{Permission, PermissionSet};

use super::upwards;

/// The ACL of an item whose permissions are unknown: only administrators have access.
pub(super) const CLOSED: ImportedAcl = ImportedAcl { inherits: false, entries: Vec::new() };
pub(super) const INHERITED: ImportedAcl = ImportedAcl { inherits: true, entries: Vec::new() };

const SEAL_START: ImportedEntry = ImportedEntry {
    layer: 0,
    effect: Effect::Deny,
    trustee: Trustee::Everyone,
    applies_to: AppliesTo::ThisAndChildren,
    permissions: PermissionSet::ALL,
};
const SEAL_END: ImportedEntry = ImportedEntry { layer: 2 * ACL_ENTRIES_MAX as u16, ..SEAL_START };

pub(super) fn is_sealed(acl: &ImportedAcl) -> bool {
    acl.entries.last() == Some(&SEAL_END) && acl.entries.contains(&SEAL_START)
}

pub(super) fn sealed(acl: ImportedAcl) -> ImportedAcl {
    let acl = if acl.entries.len() + 2 < ACL_ENTRIES_MAX { acl } else { CLOSED };
    let inner = acl
        .entries
        .iter()
        .map(|entry| ImportedEntry { layer: entry.layer.min(SEAL_END.layer - 2) + 1, ..*entry });
    let entries = [SEAL_START].into_iter().chain(inner).chain([SEAL_END]).collect();
    ImportedAcl { inherits: acl.inherits, entries }
}

/// Returns an ACL that gives an item the users it has now, whatever its folders allow later. An
/// item that inherits still does, but a last entry leaves nothing for its folders to decide.
pub(super) fn frozen(items: &BTreeMap<String, TargetItem>, path: &str) -> ImportedAcl {
    let own = items.get(path).and_then(own_acl).unwrap_or(INHERITED);
    let is_last = |entry: &ImportedEntry| ImportedEntry { layer: 0, ..*entry } == SEAL_START;
    if !own.inherits || own.entries.last().is_some_and(is_last) {
        return own;
    }
    let mut entries = own.entries;
    for at in upwards(path).skip(1).chain([""]) {
        let Some(acl) = items.get(at).and_then(own_acl) else { continue };
        let passed_on = acl.entries.iter().filter(|it| it.applies_to != AppliesTo::ThisOnly);
        let applies_to = AppliesTo::ThisAndChildren;
        entries.extend(passed_on.map(|entry| ImportedEntry { applies_to, ..*entry }));
        if !acl.inherits {
            break;
        }
    }
    entries.push(SEAL_START);
    if entries.len() + 2 >= ACL_ENTRIES_MAX {
        return CLOSED;
    }
    entries.iter_mut().zip(1..).for_each(|(entry, layer)| entry.layer = layer);
    ImportedAcl { inherits: true, entries }
}

/// A retention policy protects a file with an entry of a form that no import produces.
fn is_retention(item: &TargetItem, entry: &ImportedEntry) -> bool {
    let form = (entry.layer, entry.effect, entry.trustee, entry.applies_to);
    item.file.is_some() && form == (0, Effect::Deny, Trustee::Everyone, AppliesTo::ThisOnly)
}

/// Returns the item's entry from a retention policy.
pub(super) fn retention(item: &TargetItem) -> Option<ImportedEntry> {
    item.acl.as_ref()?.entries.iter().copied().find(|entry| is_retention(item, entry))
}

pub(super) fn with_retention(item: &TargetItem, mut acl: ImportedAcl) -> ImportedAcl {
    acl.entries.extend(retention(item));
    acl
}

/// Returns an item's ACL without a seal or a retention entry, or `None` if it then only inherits.
pub(super) fn own_acl(item: &TargetItem) -> Option<ImportedAcl> {
    let mut acl = item.acl.clone()?;
    acl.entries.retain(|entry| !is_retention(item, entry));
    if is_sealed(&acl) {
        acl.entries.retain(|entry| ![SEAL_START, SEAL_END].contains(entry));
        acl.entries.iter_mut().for_each(|entry| entry.layer = entry.layer.saturating_sub(1));
    }
    (acl != INHERITED).then_some(acl)
}

/// Returns whether an item with this ACL can have fewer readers than its folder passes on.
pub(super) fn restricts(acl: &ImportedAcl) -> bool {
    let mut denies = acl.entries.iter().filter(|entry| entry.effect == Effect::Deny);
    !acl.inherits || denies.any(|entry| entry.permissions.contains(Permission::Read))
}

/// Returns the entries that apply to the item at a path, up to the target folder and without seals.
pub(super) fn effective(items: &BTreeMap<String, TargetItem>, path: &str) -> Acl<Trustee> {
    let mut all = Acl::default();
    for at in upwards(path).chain([""]) {
        let Some(acl) = items.get(at).and_then(own_acl) else { continue };
        let skipped = if at == path { AppliesTo::ChildrenOnly } else { AppliesTo::ThisOnly };
        all.entries.extend(acl.entries.iter().map(|entry| AclEntry {
            principal: entry.trustee,
            allow: entry.effect == Effect::Allow,
            rights: Rights(entry.permissions.bits()),
            this: entry.applies_to != skipped,
            children: false,
        }));
        if !acl.inherits {
            break;
        }
    }
    all
}
