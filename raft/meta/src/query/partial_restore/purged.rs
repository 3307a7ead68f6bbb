//! Recovers from the audit log the restrictions that purged items and shares got after a backup.
//!
//! The node that runs the restore does this: the log is too long to read in the state machine.

use std::collections::{BTreeMap, BTreeSet};

use node_base::{PermissionSet, Role, TenantId};
use raft_schema::chain::Chain;
use raft_schema::command::partial_restore::{Action, Batch, Origin, SavedItem, SavedShare};
use raft_schema::table;
use raft_schema::table::acl::{AppliesTo, Effect, Entry, Grant, Target, Trustee};
use raft_schema::table::audit::{Event, Events};
use raft_schema::table::item::ItemId;
use raft_schema::table::partial_restore::{Issue, IssueKind, Selection};
use raft_schema::table::people::Principal;
use raft_schema::tables::{Reader, TableError};

use super::plan::chain_of;
use crate::access::id_text;

const PAGE_EVENTS: usize = 2_000;

/// Returns a page of the events after a number.
pub fn events(
    tables: &dyn Reader,
    tenant: TenantId,
    after: u64,
) -> Result<table::Rows<Events>, TableError> {
    table::range::read::<Events>(tables, &(tenant,), Some(&(tenant, after + 1)), false, PAGE_EVENTS)
}

/// Returns the ids of the share and of the originals, if they were purged.
pub fn ids(
    tables: &dyn Reader,
    selection: &Selection,
    origins: &[Origin],
) -> Result<BTreeSet<String>, TableError> {
    let mut purged = BTreeSet::new();
    let items = origins.iter().map(|origin| Target::Item(origin.item));
    for target in items.chain([Target::Share(selection.share)]) {
        if Chain::of_target(tables, selection.tenant, target)?.is_none() {
            purged.insert(id_text(target));
        }
    }
    Ok(purged)
}

/// For each purged original, the users and groups that were removed from its share or a folder
/// above it. Their grants on it could not be removed with them if it was gone by then.
pub type EndedAccess = BTreeMap<ItemId, BTreeSet<Trustee>>;

/// The changes of access since a backup.
#[derive(Debug)]
pub struct AccessHistory {
    /// The number of the last event that was read.
    pub position: u64,
    by_resource: BTreeMap<String, AccessChanges>,
    purged_folders: BTreeSet<String>,
    /// The folder or share in which an item was last, or `None` if its move does not name one.
    parents: BTreeMap<String, Option<Target>>,
}

/// The last recorded state of what has changed on one item or share.
#[derive(Debug, Default, PartialEq)]
struct AccessChanges {
    /// A removed entry has no permissions.
    entries: Vec<Entry>,
    /// `None` for a removed member.
    roles: BTreeMap<Principal, Option<Role>>,
    /// Includes members who were added again.
    removed_members: BTreeSet<Trustee>,
    owner: Option<Principal>,
    stops_inheriting: bool,
    is_private: bool,
    /// A connector or a save has replaced the entries, which the log does not list.
    has_unknown_entries: bool,
    /// The entries were replaced, perhaps by none.
    drops_saved_grants: bool,
}

impl AccessHistory {
    /// `position` is the number of the last event in the backup.
    pub fn new(position: u64) -> Self {
        Self {
            position,
            by_resource: BTreeMap::new(),
            purged_folders: BTreeSet::new(),
            parents: BTreeMap::new(),
        }
    }

    /// Records a page from [`events`], and returns whether another may follow.
    pub fn record(&mut self, page: table::Rows<Events>) -> bool {
        let is_full = page.len() == PAGE_EVENTS;
        for ((_, number), mut event) in page {
            self.position = number;
            let Some(resource) = event.resource.take() else { continue };
            if let Some(parent) = new_parent(&event) {
                self.parents.insert(resource.clone(), parent.ok());
            }
            let mut changes = self.by_resource.remove(&resource).unwrap_or_default();
            if changes.record(&event).is_some() || changes != AccessChanges::default() {
                self.by_resource.insert(resource, changes);
            }
        }
        is_full
    }

    /// Returns where an item was last, given its place in the backup. `None` is an unknown place.
    pub(super) fn last_parent(&self, item: ItemId, saved: Option<Target>) -> Option<Target> {
        self.parents.get(&id_text(Target::Item(item))).copied().unwrap_or(saved)
    }

    /// Whether the log has a change of an item's ACL.
    pub(super) fn has_acl_changes(&self, item: ItemId) -> bool {
        self.by_resource.get(&id_text(Target::Item(item))).is_some_and(|it| {
            it.stops_inheriting || it.has_unknown_entries || !it.entries.is_empty()
        })
    }

    /// Returns whose access has ended above those of the originals that are in `purged`.
    pub fn ended_above(
        &self,
        backup: &dyn Reader,
        selection: &Selection,
        origins: &[Origin],
        purged: &BTreeSet<String>,
    ) -> Result<EndedAccess, TableError> {
        let mut ended = EndedAccess::new();
        for origin in origins.iter().filter(|it| purged.contains(&id_text(Target::Item(it.item)))) {
            let chain = chain_of(backup, (selection.tenant, selection.share), Some(origin.item))?;
            let folders = chain.items.iter().skip(1).map(|(id, _)| Target::Item(*id));
            let above = folders.chain([Target::Share(selection.share)]);
            let changes = above.filter_map(|target| self.by_resource.get(&id_text(target)));
            ended.insert(origin.item, changes.flat_map(AccessChanges::ended).collect());
        }
        Ok(ended)
    }

    /// Restricts those of a batch's items that are in `purged`, and returns what to report.
    pub fn restrict(
        &mut self,
        selection: &Selection,
        (batch, origins): (&mut Batch, &[Origin]),
        purged: &BTreeSet<String>,
        ended: &EndedAccess,
    ) -> Vec<Issue> {
        let (mut issues, mut origins) = (Vec::new(), origins.iter());
        let mut note = |kind, path: &str| {
            issues.push(Issue { kind, subject: path.to_owned(), detail: None });
        };
        let share = selection.share.to_string();
        for action in &mut batch.actions {
            if let Action::Share(saved) = action
                && purged.contains(&share)
            {
                note(IssueKind::OriginalPurged, "/");
                if self.by_resource.get(&share).is_some_and(|it| it.restrict_share(saved)) {
                    note(IssueKind::RestrictionsRecovered, "/");
                }
            }
            let Action::Item(saved) = action else { continue };
            let Some(origin) = origins.next() else { break };
            let (id, inherited) = (id_text(Target::Item(origin.item)), saved.row.inherits);
            if !purged.contains(&id) {
                continue;
            }
            // The note on a folder or share covers its contents.
            let is_covered = (selection.item.is_none() && purged.contains(&share))
                || saved.row.parent.is_some_and(|it| self.purged_folders.contains(&it.to_string()));
            if !is_covered {
                note(IssueKind::OriginalPurged, &saved.path);
            }
            let has_lost_grants =
                ended.get(&origin.item).is_some_and(|it| drop_grants(&mut saved.entries, it));
            if self.by_resource.get(&id).is_some_and(|it| it.restrict_item(saved))
                || has_lost_grants
            {
                note(IssueKind::RestrictionsRecovered, &saved.path);
            }
            if inherited && !saved.row.inherits {
                note(IssueKind::InheritanceStopped, &saved.path);
            }
            self.purged_folders.extend(matches!(origin.item, ItemId::Folder(_)).then_some(id));
        }
        issues
    }
}

fn field<'a>(event: &'a Event, name: &str) -> Option<&'a str> {
    event.payload.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
}

/// Returns the folder or share that an event puts its item in, or an error if it does not say.
fn new_parent(event: &Event) -> Option<Result<Target, ()>> {
    let is_move = ["file.moved", "folder.moved"].contains(&event.action.as_str());
    if !is_move && event.action != "folder.created" {
        return None;
    }
    if let Some(id) = field(event, "parent_id") {
        let folder = id.parse().map(|folder| Target::Item(ItemId::Folder(folder)));
        return Some(folder.or_else(|_| id.parse().map(Target::Share)).map_err(drop));
    }
    let folder = |key| field(event, key).and_then(|path| Some(path.rsplit_once('/')?.0));
    let has_left = field(event, "from_share").is_some() || folder("path") != folder("old_path");
    (is_move && has_left).then_some(Err(()))
}

fn principal(text: &str) -> Option<Principal> {
    text.parse().map(Principal::User).or_else(|_| text.parse().map(Principal::Group)).ok()
}

fn entry_of(event: &Event) -> Option<Entry> {
    let trustee = match field(event, "principal")? {
        "everyone" => Trustee::Everyone,
        "creator_owner" => Trustee::CreatorOwner,
        id => Trustee::from(principal(id)?),
    };
    let effect = if field(event, "ace_type")? == "deny" { Effect::Deny } else { Effect::Allow };
    let applies_to = match field(event, "applies_to") {
        Some("this_only") => AppliesTo::ThisOnly,
        Some("children_only") => AppliesTo::ChildrenOnly,
        _ => AppliesTo::ThisAndChildren,
    };
    let permissions = if event.action == "permission.entry_removed" {
        PermissionSet::NONE
    } else {
        PermissionSet::from_bits(field(event, "permissions")?.parse().ok()?)?
    };
    let id = 0.into();
    // Only the end is compared, so the grant needs no author.
    let grant = field(event, "expires_at").map(|end| Grant {
        granted_by: 0.into(),
        granted_at: event.at,
        expires_at: Some(end.parse().unwrap_or(event.at)),
    });
    Some(Entry { id, trustee, effect, permissions, applies_to, layer: 0, membership: None, grant })
}

fn is_same_rule(a: &Entry, b: &Entry) -> bool {
    (a.trustee, a.effect, a.applies_to) == (b.trustee, b.effect, b.applies_to)
}

/// Returns whether any grant was dropped. A copied membership stays, and follows the live one.
fn drop_grants(entries: &mut Vec<Entry>, ended: &BTreeSet<Trustee>) -> bool {
    let count = entries.len();
    entries.retain(|it| {
        it.effect == Effect::Deny || it.membership.is_some() || !ended.contains(&it.trustee)
    });
    entries.len() < count
}

impl AccessChanges {
    /// Returns the users and groups whose membership or grant was removed.
    fn ended(&self) -> BTreeSet<Trustee> {
        let grants = |are_removed: bool| -> BTreeSet<Trustee> {
            let entries = self.entries.iter().filter(|it| {
                it.effect == Effect::Allow && it.permissions.is_empty() == are_removed
            });
            entries.filter_map(super::principal_of).map(Trustee::from).collect()
        };
        grants(true).difference(&grants(false)).chain(&self.removed_members).copied().collect()
    }

    /// Returns `None` for an event that does not change access.
    fn record(&mut self, event: &Event) -> Option<()> {
        match event.action.as_str() {
            "permission.entry_added" | "permission.entry_removed" => {
                let entry = entry_of(event)?;
                self.entries.retain(|other| !is_same_rule(other, &entry));
                self.entries.push(entry);
            }
            "permission.inheritance_set" | "permission.imported" | "permission.carried_over" => {
                self.stops_inheriting = field(event, "inherit_from_parent")? == "false";
                if event.action != "permission.inheritance_set" {
                    self.has_unknown_entries = field(event, "entries") != Some("0");
                    self.drops_saved_grants = true;
                }
                let exempt = field(event, "owners_except").and_then(|user| user.parse().ok());
                if exempt.is_some() || !self.stops_inheriting {
                    self.entries.retain(|entry| !entry.is_owner_limit());
                }
                self.entries.extend(exempt.map(|user| Entry::owner_limit(0.into(), user)));
            }
            "share.member_removed" | "share.member_expired" => {
                let member = principal(field(event, "principal_id")?)?;
                self.roles.insert(member, None);
                self.removed_members.insert(member.into());
            }
            "share.member_added" | "share.member_updated" => {
                let role = Role::ALL.into_iter().find(|it| Some(it.name()) == field(event, "role"));
                self.roles.insert(principal(field(event, "principal_id")?)?, role);
            }
            "share.updated" => self.is_private = field(event, "is_public")? == "false",
            "ownership.transferred" => self.owner = principal(field(event, "to")?),
            _ => return None,
        }
        Some(())
    }

    fn restrict_entries(&self, entries: &mut Vec<Entry>) {
        for later in &self.entries {
            if later.effect == Effect::Deny {
                entries.insert(0, later.clone());
            } else {
                for entry in entries.iter_mut().filter(|it| is_same_rule(it, later)) {
                    entry.permissions = entry.permissions & later.permissions;
                    if !later.outlasts(entry) {
                        let expires_at = later.expires_at();
                        entry.grant =
                            entry.grant.or(later.grant).map(|it| Grant { expires_at, ..it });
                    }
                }
            }
            entries.retain(|it| !is_same_rule(it, later) || !it.permissions.is_empty());
        }
    }

    /// Returns whether the item has changed.
    fn restrict_item(&self, saved: &mut SavedItem) -> bool {
        let before = saved.clone();
        self.restrict_entries(&mut saved.entries);
        if self.drops_saved_grants {
            saved.entries.retain(|entry| entry.effect == Effect::Deny);
        }
        if let Some(Principal::User(owner)) = self.owner {
            saved.row.owner = owner;
        }
        // The log does not list the entries that were copied, so none is assumed.
        if self.stops_inheriting || self.has_unknown_entries {
            saved.row.inherits = false;
            saved.inherited = None;
        }
        *saved != before
    }

    /// Returns whether the share has changed.
    fn restrict_share(&self, saved: &mut SavedShare) -> bool {
        let before = saved.clone();
        self.restrict_entries(&mut saved.entries);
        saved.row.is_public &= !self.is_private;
        if let Some(owner) = self.owner.filter(|it| *it != before.row.owner)
            && let Some((_, member)) = before.members.iter().find(|it| it.0 == before.row.owner)
        {
            saved.row.owner = owner;
            saved.members.retain(|it| it.0 != owner);
            saved.members.push((owner, member.clone()));
        }
        let owner = saved.row.owner;
        saved.members.retain_mut(|(principal, member)| {
            if *principal == owner {
                return true;
            }
            let later = self.roles.get(principal).copied().unwrap_or(Some(Role::Admin));
            let Some(role) = later else { return false };
            member.role = member.role.min(role);
            true
        });
        *saved != before
    }
}
