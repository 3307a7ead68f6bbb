//! Protects the ACLs that a connector mirrors from an external file server into its target folder.
//! Refuses local edits and moves that the next sync would undo, or that would only seem to
//! restrict. An item from an SMB share keeps its ACL in a move, as it does on the server.

use std::collections::BTreeSet;

use node_base::{ConnectorId, Name, Permission, PermissionSet, TenantId, feature, save_names};
use raft_meta::query::children;
use raft_meta::query::connector::{self, ConnectorView, target};
use raft_schema::chain::Chain;
use raft_schema::outcome::Refusal;
use raft_schema::table::acl::{Acls, AppliesTo, Effect, Entry, Target, Trustee};
use raft_schema::table::connector::{
    Connector, ConnectorKind, Connectors, Direction, SyncRecord, SyncRecords,
};
use raft_schema::table::item::{Item, ItemId};
use raft_schema::tables::{Reader, TableError};
use raft_schema::{field, table};

use super::acl_store::{Acl, load_acl};
use crate::rules::{Abort, Txn, authorize};

/// Entries in the order of evaluation.
type Rules = Vec<(Effect, Trustee, PermissionSet)>;

/// A connector that imports the permissions of a resource.
struct Mirror {
    view: ConnectorView,
    /// How many items of the *chain* (the resource and its ancestors) are below the target folder.
    depth: usize,
}

impl Mirror {
    /// Returns `None` to the connector itself.
    fn find(txn: &Txn<'_>, chain: &Chain) -> Result<Option<Self>, Abort> {
        let (tables, (tenant, user)) = (txn.reader(), txn.author()?);
        for ((_, id), row) in table::all::<Connectors>(tables, &(tenant,))? {
            if row.share == chain.share_id
                && row.rules.permissions
                && txn.level()? >= feature::MIRRORED_PERMISSIONS
                && let Some(location) = target::locate(tables, (tenant, id), &row)?
                && let Some(depth) = depth_below(tables, tenant, chain, &location.path)?
            {
                let view = connector::find(tables, tenant, id)?;
                let view = view.filter(|view| view.state.account != user);
                return Ok(view.map(|view| Self { view, depth }));
            }
        }
        Ok(None)
    }

    fn record(&self, tables: &dyn Reader, id: ItemId) -> Result<Option<SyncRecord>, TableError> {
        let view = &self.view;
        table::get::<SyncRecords>(tables, &(view.tenant, view.id, view.state.generation, id))
    }

    /// Returns whether runs replace the ACL of an item below the target folder.
    fn manages(&self, tables: &dyn Reader, id: ItemId, item: &Item) -> Result<bool, TableError> {
        Ok(match self.record(tables, id)? {
            Some(record) => !(record.is_exported && item.has_own_acl()),
            None => item.owner == self.view.state.account,
        })
    }
}

/// Returns how many items of a chain are below the folder at `path`, if the chain includes it.
fn depth_below(
    tables: &dyn Reader,
    tenant: TenantId,
    chain: &Chain,
    path: &str,
) -> Result<Option<usize>, TableError> {
    let mut items = chain.items.iter().rev();
    for text in path.split('/').filter(|text| !text.is_empty()) {
        let name = Name::new(text, chain.share.settings.name_policy).ok();
        let Some((name, (id, item))) = name.zip(items.next()) else { return Ok(None) };
        let folder = (tenant, chain.share_id, item.parent);
        if children::find(tables, folder, &name, &chain.share, None)? != Some(*id) {
            return Ok(None);
        }
    }
    Ok(Some(items.len()))
}

/// Returns whether a connector's runs replace the ACL of a resource.
fn is_mirrored(txn: &Txn<'_>, chain: &Chain) -> Result<bool, Abort> {
    let Some((id, item)) = chain.items.first() else { return Ok(false) };
    let Some(mirror) = Mirror::find(txn, chain)? else { return Ok(false) };
    Ok(mirror.depth == 0 || mirror.manages(txn.reader(), *id, item)?)
}

/// Checks a change of the ACL of a resource.
pub(super) fn check_edit(txn: &Txn<'_>, chain: &Chain) -> Result<(), Abort> {
    if is_mirrored(txn, chain)? { Err(Refusal::PermissionsMirrored.into()) } else { Ok(()) }
}

/// Returns the refusal for a caller who lacks a permission. An SMB server may allow a deletion that
/// its imported permissions do not show, and the owner in the share cannot grant it.
pub(crate) fn denial(
    txn: &Txn<'_>,
    chain: &Chain,
    permission: Permission,
) -> Result<Refusal, Abort> {
    if permission == Permission::Delete
        && txn.user().is_ok()
        && !chain.is_trashed()
        && txn.level()? >= feature::MIRRORED_MOVES
        && let Some((id, item)) = chain.items.first()
        && let Some(mirror) = Mirror::find(txn, chain)?
        && mirror.view.row.source.kind() == ConnectorKind::Smb
        && mirror.manages(txn.reader(), *id, item)?
    {
        return Ok(Refusal::DeletionMirrored);
    }
    Ok(Refusal::PermissionDenied)
}

/// Requires for a rename of a synchronized item what SMB does: deleting it, and creating an item in
/// its folder. A user who may write a file can still save it by way of a backup name.
pub(crate) fn check_rename(txn: &mut Txn<'_>, chain: &Chain, new: &Name) -> Result<(), Abort> {
    let Some((id, item)) = chain.items.first() else { return Ok(()) };
    // Without an ACL on the way nothing is imported, so an ordinary rename needs no lookup.
    if !chain.items.iter().any(|(_, it)| it.has_own_acl()) {
        return Ok(());
    }
    let Some(mirror) = Mirror::find(txn, chain)? else { return Ok(()) };
    let row = &mirror.view.row;
    if txn.level()? < feature::MIRRORED_MOVES
        || (row.source.kind(), row.rules.direction) != (ConnectorKind::Smb, Direction::Both)
    {
        return Ok(());
    }
    let Some(record) = mirror.record(txn.reader(), *id)? else { return Ok(()) };
    let (old, new) = (item.name.as_str(), new.as_str());
    if (record.parent, record.name.as_str()) == (item.parent, new) {
        return Ok(());
    }
    let is_save = matches!(id, ItemId::File(_))
        && (save_names::is_backup_of(new, old) || save_names::is_backup_of(old, new));
    if !is_save {
        authorize::require(txn, chain, Permission::Delete)?;
    }
    // The share's root has no imported ACL.
    if item.parent.is_some()
        && !txn
            .viewer()?
            .verdict(txn.reader(), &chain.parent())?
            .uncapped()
            .contains(Permission::Create)
    {
        return Err(Refusal::DeletionMirrored.into());
    }
    Ok(())
}

/// Takes the selected entries out of a resource's ACL. A mirrored ACL gives up only the entry of a
/// retention policy, which has a form that no import produces.
pub(super) fn take_entries(
    txn: &Txn<'_>,
    chain: &Chain,
    entries: &mut Vec<Entry>,
    is_selected: impl Fn(&Entry) -> bool,
) -> Result<Vec<Entry>, Abort> {
    if !is_mirrored(txn, chain)? {
        return Ok(entries.extract_if(.., |entry| is_selected(entry)).collect());
    }
    let may_lift = matches!(chain.target(), Target::Item(ItemId::File(_)))
        && txn.level()? >= feature::MIRRORED_RETENTION;
    let retention = (0, Effect::Deny, Trustee::Everyone, AppliesTo::ThisOnly);
    let position = entries.iter().position(|entry| {
        (entry.layer, entry.effect, entry.trustee, entry.applies_to) == retention
            && is_selected(entry)
    });
    let position = position.filter(|_| may_lift).ok_or(Refusal::PermissionsMirrored)?;
    Ok(vec![entries.remove(position)])
}

/// Returns the folders above a connector's target folder that exist, from the share's root down.
/// The root counts even if it is the target, because its ACL is never imported.
fn folders_above(
    tables: &dyn Reader,
    tenant: TenantId,
    row: &Connector,
) -> Result<Vec<Target>, TableError> {
    let Some(Chain { share, .. }) = Chain::root(tables, tenant, row.share)? else {
        return Ok(Vec::new());
    };
    let (mut folders, mut parent) = (vec![Target::Share(row.share)], None);
    let path = row.target_path.rsplit_once('/').map_or("", |(above, _)| above);
    for text in path.split('/').filter(|text| !text.is_empty()) {
        let Ok(name) = Name::new(text, share.settings.name_policy) else { break };
        let found = children::find(tables, (tenant, row.share, parent), &name, &share, None)?;
        let Some(ItemId::Folder(folder)) = found else { break };
        folders.push(Target::Item(ItemId::Folder(folder)));
        parent = Some(folder);
    }
    Ok(folders)
}

/// Checks a restriction of all that is below the resource. Imported items do not inherit it.
pub(super) fn check_restriction(txn: &Txn<'_>, chain: &Chain) -> Result<(), Abort> {
    let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
    for (key, row) in table::all::<Connectors>(tables, &(tenant,))? {
        if row.share == chain.share_id
            && row.rules.permissions
            && txn.level()? >= feature::CONNECTOR_ROLE_LIMITS
            && folders_above(tables, tenant, &target::with_current_path(tables, key, row)?)?
                .contains(&chain.target())
        {
            return Err(Refusal::RestrictionAboveMirror.into());
        }
    }
    Ok(())
}

fn denies_contents(
    tables: &dyn Reader,
    tenant: TenantId,
    folder: Target,
) -> Result<bool, TableError> {
    let denies = |it: &Entry| {
        it.effect == Effect::Deny && it.applies_to != AppliesTo::ThisOnly && !it.is_owner_limit()
    };
    Ok(table::get::<Acls>(tables, &(tenant, folder))?.iter().flatten().any(denies))
}

/// Refuses to start importing permissions below a deny entry, which would stop applying there.
pub(crate) fn check_new_target(
    txn: &Txn<'_>,
    tenant: TenantId,
    row: &Connector,
) -> Result<(), Abort> {
    if !row.rules.permissions || txn.level()? < feature::CONNECTOR_ROLE_LIMITS {
        return Ok(());
    }
    for folder in folders_above(txn.reader(), tenant, row)? {
        if denies_contents(txn.reader(), tenant, folder)? {
            let rule = "would override a deny entry on the share or on a folder above target_path; \
                        remove the entry and restrict the files at the source, or choose another \
                        target";
            return Err(field::rule("sync_permissions", rule).into());
        }
    }
    Ok(())
}

/// Keeps a target folder in its share, where runs refresh its permissions, and out of folders whose
/// deny entries would not reach it.
fn check_target_move(txn: &Txn<'_>, id: ItemId, chain: &Chain, to: &Chain) -> Result<(), Abort> {
    let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
    for (key, row) in table::all::<Connectors>(tables, &(tenant,))? {
        if row.share == chain.share_id
            && row.rules.permissions
            && txn.level()? >= feature::CONNECTOR_TARGETS
            && let Some(Some(folder)) = target::existing(tables, key, &row)?
            && let Some(target) = Chain::of(tables, tenant, ItemId::Folder(folder))?
            && target.items.iter().any(|(above, _)| *above == id)
        {
            let rule = "must stay the same, because a connector imports permissions into this \
                        folder or one below it; ask an administrator to change the connector";
            if to.share_id != chain.share_id {
                return Err(field::rule("target_share_id", rule).into());
            }
            for (above, _) in &to.items {
                let is_new = chain.items.iter().all(|(old, _)| old != above);
                if is_new && denies_contents(tables, tenant, Target::Item(*above))? {
                    return Err(Refusal::RestrictionAboveMirror.into());
                }
            }
        }
    }
    Ok(())
}

/// A move of a synchronized item to another folder of its connector.
struct MirroredMove {
    mirror: Mirror,
    record: SyncRecord,
    /// The folder that has the item at the source.
    from: Chain,
}

impl MirroredMove {
    fn find(txn: &Txn<'_>, chain: &Chain, to: &Chain) -> Result<Option<Self>, Abort> {
        let Some((id, _)) = chain.items.first() else { return Ok(None) };
        let Some(mirror) = Mirror::find(txn, to)? else { return Ok(None) };
        let Some(record) = mirror.record(txn.reader(), *id)? else { return Ok(None) };
        // The item may have moved since the last run, even out of the connector's folder.
        let root = Target::Share(mirror.view.row.share);
        let from = record.parent.map_or(root, |id| Target::Item(ItemId::Folder(id)));
        if [from, chain.parent().target()].contains(&to.target()) {
            return Ok(None);
        }
        let from = Chain::of_target(txn.reader(), mirror.view.tenant, from)?;
        Ok(Some(Self { mirror, record, from: from.unwrap_or_else(|| chain.parent()) }))
    }

    /// Returns whether the item can keep its ACL until a run has moved it on the SMB server, and
    /// has imported the result. It cannot keep what it has from the share's members.
    fn keeps_acl(&self, txn: &Txn<'_>, chain: &Chain) -> Result<bool, Abort> {
        let (row, Some((id, item))) = (&self.mirror.view.row, chain.items.first()) else {
            return Ok(false);
        };
        Ok(txn.level()? >= feature::MIRRORED_MOVES
            && row.source.kind() == ConnectorKind::Smb
            && row.rules.direction == Direction::Both
            && [chain.share_id, self.from.share_id] == [row.share; 2]
            && self.mirror.manages(txn.reader(), *id, item)?
            && (!item.inherits || self.from.items.iter().any(|(_, folder)| !folder.inherits)))
    }
}

/// The ACL that replaces inheritance for an item whose new folder passes on other entries.
pub(crate) struct KeptAcl {
    key: (TenantId, ConnectorId, u32, ItemId),
    record: SyncRecord,
    entries: Vec<Entry>,
}

impl KeptAcl {
    /// Reads it before a resource that keeps its ACL moves into the folder `to`.
    pub(crate) fn of(txn: &mut Txn<'_>, chain: &Chain, to: &Chain) -> Result<Option<Self>, Abort> {
        let Some((id, _)) = chain.items.first().filter(|(_, item)| item.inherits) else {
            return Ok(None);
        };
        let Some(moved) = MirroredMove::find(txn, chain, to)? else { return Ok(None) };
        let (tables, view) = (txn.reader(), &moved.mirror.view);
        let ignored = Some(Trustee::CreatorOwner);
        let inherited = |folder| rules(tables, view.tenant, folder, AppliesTo::ThisOnly, ignored);
        if inherited(&moved.from)? == inherited(to)? {
            return Ok(None);
        }
        let mut entries = load_acl(tables, view.tenant, chain)?.entries;
        let own = entries.len();
        for (above, folder) in &moved.from.items {
            let first = entries.iter().map(|it| it.layer.saturating_add(1)).max().unwrap_or(0);
            let stored = table::get::<Acls>(tables, &(view.tenant, Target::Item(*above)))?;
            for entry in stored.into_iter().flatten() {
                if entry.applies_to != AppliesTo::ThisOnly && Some(entry.trustee) != ignored {
                    let layer = first.saturating_add(entry.layer);
                    entries.push(Entry { applies_to: AppliesTo::ThisAndChildren, layer, ..entry });
                }
            }
            if !folder.inherits {
                break;
            }
        }
        for entry in &mut entries[own..] {
            entry.id = txn.new_id();
        }
        let key = (view.tenant, view.id, view.state.generation, *id);
        Ok(Some(Self { key, record: moved.record, entries }))
    }

    /// Stores it after the move. Runs then replace it, like any imported ACL.
    pub(crate) fn store(self, txn: &mut Txn<'_>) -> Result<(), Abort> {
        let Self { key, record, entries } = self;
        let chain = Chain::of(txn.reader(), key.0, key.3)?;
        let chain = chain.ok_or(TableError::Invariant("a moved item is missing"))?;
        super::change_unwatched(txn, &chain, Acl { entries, inherits: false })?;
        let record = SyncRecord { is_exported: false, ..record };
        Ok(table::put::<SyncRecords>(txn.tables, &key, &record)?)
    }
}

/// Checks a move of the resource into the folder `to`. At the source, a moved item keeps its
/// permissions, unless it is in SharePoint and only inherits. Returns whether it keeps its
/// imported ACL here too.
pub(crate) fn check_move(txn: &Txn<'_>, chain: &Chain, to: &Chain) -> Result<bool, Abort> {
    let Some((id, item)) = chain.items.first() else { return Ok(false) };
    if matches!(id, ItemId::Folder(_)) {
        check_target_move(txn, *id, chain, to)?;
    }
    let Some(moved) = MirroredMove::find(txn, chain, to)? else { return Ok(false) };
    let MirroredMove { mirror, from, .. } = &moved;
    let (tables, tenant, row) = (txn.reader(), mirror.view.tenant, &mirror.view.row);
    let mut is_kept_back = false;
    for (id, folder) in to.items[..mirror.depth].iter().filter(|(_, it)| it.has_own_acl()) {
        is_kept_back |= !mirror.manages(tables, *id, folder)?;
    }
    // A connector's entry for `creator_owner` applies to no item that it has synchronized.
    let ignored = (txn.level()? >= feature::CONNECTOR_AUTHORS).then_some(Trustee::CreatorOwner);
    let inherited = |folder| rules(tables, tenant, folder, AppliesTo::ThisOnly, ignored);
    let own = |chain| rules(tables, tenant, chain, AppliesTo::ChildrenOnly, ignored);
    let keeps_acl = moved.keeps_acl(txn, chain)?;
    let holds = if keeps_acl {
        true
    } else if item.inherits {
        let follows_folder = row.source.kind() == ConnectorKind::SharePoint
            && row.rules.direction == Direction::Both
            && !item.has_own_entries;
        follows_folder || inherited(from)? == inherited(to)?
    } else if let Some(new) = own(to)? {
        // Nothing changes here, but users expect that a private folder hides what they put in it.
        [own(from)?, own(chain)?].iter().flatten().any(|old| admits_readers(&new, old))
    } else {
        true
    };
    if is_kept_back || !holds {
        return Err(Refusal::MoveChangesMirroredPermissions.into());
    }
    Ok(keeps_acl)
}

/// Returns the entries of the nearest item with an ACL, except those that are `skipped`, and then
/// those that it inherits. Returns `None` if the share's members decide.
fn rules(
    tables: &dyn Reader,
    tenant: TenantId,
    chain: &Chain,
    mut skipped: AppliesTo,
    ignored: Option<Trustee>,
) -> Result<Option<Rules>, TableError> {
    let mut rules = Rules::new();
    for (id, item) in chain.items.iter().filter(|(_, item)| item.has_own_acl()) {
        let entries = table::get::<Acls>(tables, &(tenant, Target::Item(*id)))?;
        let entries = entries.into_iter().flatten().filter(|entry| entry.applies_to != skipped);
        let entries = entries.filter(|entry| Some(entry.trustee) != ignored);
        rules.extend(entries.map(|entry| (entry.effect, entry.trustee, entry.permissions)));
        if !item.inherits {
            return Ok(Some(rules));
        }
        skipped = AppliesTo::ThisOnly;
    }
    Ok(None)
}

/// Returns whether `new` allows reading to every trustee that `old` does, and denies it to no more.
fn admits_readers(new: &Rules, old: &Rules) -> bool {
    let named = |rules: &Rules, effect: Effect| -> BTreeSet<Trustee> {
        let read =
            rules.iter().filter(|rule| rule.0 == effect && rule.2.contains(Permission::Read));
        read.map(|rule| rule.1).collect()
    };
    let allowed = named(new, Effect::Allow);
    (allowed.contains(&Trustee::Everyone) || allowed.is_superset(&named(old, Effect::Allow)))
        && named(new, Effect::Deny).is_subset(&named(old, Effect::Deny))
}
