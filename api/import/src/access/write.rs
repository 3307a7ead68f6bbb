//! Writes the planned entries of items to the server, each item in one atomic request.

use std::collections::{BTreeMap, BTreeSet};

use api_client::CallError;
use api_sync_engine::Failure;
use api_types::Time;
use api_types::v1::ResourceType;
use api_types::v1::error::ErrorCode;
use api_types::v1::import::{ImportAccess, ImportEntry, ImportMember};
use api_types::v1::permissions::{AceType, AclEntry, AppliesTo, PermissionName};
use api_types::v1::shares::{MemberType, RoleName};
use futures_util::future::join_all;
use node_base::{Duration, Permission, PermissionSet, Role, Timestamp};
use serde::{Deserialize, Serialize};

use super::acl::{self, Acl, Key, Slot, Terms};
use crate::Pass;
use crate::findings::{Finding, FindingKind};
use crate::journal::{Kind, Placed};
use crate::people::CONCURRENCY;

pub(super) const TABLE: &str = "access";
/// A grant that ends sooner is not written, as the server refuses an end in the past.
const END_MARGIN: Duration = Duration::from_secs(5);
const NAMES: [(Permission, PermissionName); 6] = [
    (Permission::Read, PermissionName::Read),
    (Permission::Write, PermissionName::Write),
    (Permission::Delete, PermissionName::Delete),
    (Permission::Create, PermissionName::Create),
    (Permission::Share, PermissionName::Share),
    (Permission::ManagePermissions, PermissionName::ManagePermissions),
];
const ROLES: [(Role, RoleName); 4] = [
    (Role::Admin, RoleName::Admin),
    (Role::Contributor, RoleName::Contributor),
    (Role::Reader, RoleName::Reader),
    (Role::Owner, RoleName::Owner),
];

type Stored = Vec<(Key, Terms)>;

/// What the last pass wrote on an item.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Written {
    /// The server's id of the item.
    id: String,
    pub(super) base: Stored,
    /// The base and the server's entries after a request whose outcome is unknown.
    pending: Option<(Stored, Stored)>,
    /// The principals whose grant was changed in ScaiDrive.
    kept: BTreeSet<String>,
}

impl Written {
    /// Returns the principals whom the import may have given access here.
    pub(super) fn allowed(&self) -> impl Iterator<Item = &String> {
        let pending = self.pending.iter().flat_map(|(base, _)| base);
        let keys = self.base.iter().chain(pending).map(|(key, _)| key);
        keys.filter(|key| key.1 == Slot::Allow).map(|key| &key.0)
    }
}

/// Gives the entries that the import has written for one account to another, as a merge has done.
pub(crate) fn replace_account(pass: &Pass, old: &str, new: &str) -> Result<(), Failure> {
    let replace = |id: String| if id == old { new.to_owned() } else { id };
    let replace_all = |stored: Stored| {
        let mut entries = Acl::new();
        for ((id, slot), terms) in stored {
            acl::add(&mut entries, (replace(id), slot), terms);
        }
        Stored::from_iter(entries)
    };
    for row in pass.journal.scan::<Written>(TABLE, "") {
        let (item, Written { id, base, pending, kept }) = row?;
        let pending = pending.map(|(base, server)| (replace_all(base), replace_all(server)));
        let (base, kept) = (replace_all(base), kept.into_iter().map(replace).collect());
        pass.journal.put(TABLE, &item, &Written { id, base, pending, kept })?;
    }
    Ok(())
}

/// Returns the ids of the items and principals for which the import answers: it has given them
/// access there, or has been kept from changing it.
pub(super) fn own_grants(pass: &Pass) -> Result<BTreeSet<(String, String)>, Failure> {
    let mut grants = BTreeSet::new();
    for row in pass.journal.scan::<Written>(TABLE, "") {
        let (_, row) = row?;
        grants.extend(row.allowed().chain(&row.kept).map(|it| (row.id.clone(), it.clone())));
    }
    Ok(grants)
}

pub(super) fn to_names(permissions: PermissionSet) -> Vec<PermissionName> {
    NAMES.iter().filter(|(own, _)| permissions.contains(*own)).map(|it| it.1).collect()
}

pub(super) fn from_names(names: &[PermissionName]) -> PermissionSet {
    NAMES.iter().filter(|(_, name)| names.contains(name)).map(|(own, _)| *own).collect()
}

pub(super) fn resource_type(placed: &Placed) -> ResourceType {
    match placed.kind {
        Kind::Share => ResourceType::Share,
        Kind::Folder => ResourceType::Folder,
        Kind::File => ResourceType::File,
    }
}

/// Returns whether the item was deleted in ScaiDrive.
pub(super) fn is_gone(error: &CallError) -> bool {
    !error.is_unknown_route()
        && matches!(error.code(), Some(ErrorCode::NotFound | ErrorCode::Trashed))
}

/// An item's own entries on the server.
#[derive(Default)]
struct Present {
    acl: Acl,
    ids: BTreeMap<Key, Vec<String>>,
    names: BTreeMap<String, String>,
}

fn slot_of(entry: &AclEntry) -> Option<Slot> {
    match (entry.ace_type, entry.applies_to, entry.layer) {
        _ if entry.inherited_from.is_some() || entry.id.starts_with("member:") => None,
        (AceType::Allow, AppliesTo::ThisAndChildren, 0) => Some(Slot::Allow),
        (AceType::Deny, AppliesTo::ThisAndChildren, 0) => Some(Slot::Deny),
        (AceType::Deny, AppliesTo::ThisAndChildren, 1) => Some(Slot::LateDeny),
        (AceType::Deny, AppliesTo::ChildrenOnly, 0) => Some(Slot::Hold),
        _ => None,
    }
}

async fn read(pass: &Pass, placed: &Placed, now: Timestamp) -> Result<Present, CallError> {
    let (client, mut present) = (&pass.engine.client, Present::default());
    for entry in client.acl(resource_type(placed), &placed.id).await?.entries {
        let (Some(slot), Some(principal)) = (slot_of(&entry), entry.principal_id) else { continue };
        let end = entry.expires_at.map(|end| end.0);
        let terms = Terms { permissions: from_names(&entry.permissions), end };
        present.names.extend(entry.principal_name.map(|name| (principal.clone(), name)));
        present.ids.entry((principal.clone(), slot)).or_default().push(entry.id);
        acl::add(&mut present.acl, (principal, slot), terms);
    }
    if placed.kind == Kind::Share {
        for member in client.members(&placed.id).await?.members {
            let role = ROLES.iter().find(|(_, name)| *name == member.role);
            let permissions = role.map(|(role, _)| role.permissions()).unwrap_or_default();
            let terms = Terms { permissions, end: member.expires_at.map(|end| end.0) };
            let principal = member.principal_id;
            present.names.extend(member.principal_name.map(|name| (principal.clone(), name)));
            acl::add(&mut present.acl, (principal, Slot::Allow), terms);
        }
    }
    present.acl.retain(|_, terms| terms.is_live(now));
    Ok(present)
}

/// Returns the largest role within these permissions. An editor consists of an entry alone.
fn role_within(permissions: PermissionSet, makes_admins: bool) -> Option<(Role, RoleName)> {
    let editor = [Permission::Read, Permission::Write, Permission::Create];
    let is_within = |(role, _): &(Role, RoleName)| (role.permissions() & !permissions).is_empty();
    let mut roles = ROLES.into_iter().filter(|(role, _)| makes_admins || *role < Role::Admin);
    roles.find(is_within).filter(|_| permissions != editor.into_iter().collect())
}

fn request(placed: &Placed, present: &Present, wanted: &Acl, makes_admins: bool) -> ImportAccess {
    let mut change = ImportAccess::default();
    for key in present.acl.keys().chain(wanted.keys()).collect::<BTreeSet<_>>() {
        if present.acl.get(key) == wanted.get(key) {
            continue;
        }
        let (principal, slot) = key;
        let kind = if principal.starts_with("grp_") { MemberType::Group } else { MemberType::User };
        let Terms { mut permissions, end } = wanted.get(key).copied().unwrap_or_default();
        change.remove.extend(present.ids.get(key).into_iter().flatten().cloned());
        if placed.kind == Kind::Share && *slot == Slot::Allow {
            let role = role_within(permissions, makes_admins);
            let mut member = ImportMember::new(kind, principal.clone(), role.map(|it| it.1));
            member.expires_at = role.and(end).map(Time);
            change.members.push(member);
            permissions = permissions & !role.map(|it| it.0.permissions()).unwrap_or_default();
        }
        if permissions.is_empty() {
            continue;
        }
        let effect = if *slot == Slot::Allow { AceType::Allow } else { AceType::Deny };
        let mut entry = ImportEntry::new(kind, principal.clone(), effect, to_names(permissions));
        entry.layer = u32::from(*slot == Slot::LateDeny);
        entry.expires_at = end.map(Time);
        if *slot == Slot::Hold {
            entry.applies_to = AppliesTo::ChildrenOnly;
        }
        change.add.push(entry);
    }
    change
}

/// A request that the journal knows of, and the row for after it.
struct Prepared {
    placed: Placed,
    change: ImportAccess,
    row: Written,
}

/// One round of requests. `wanted` turns what was last written on an item into what it should have.
pub(super) struct Sweep<'a> {
    pub(super) pass: &'a Pass,
    pub(super) wanted: &'a dyn Fn(&str, &Acl) -> Acl,
    /// The entries are those of the manifest, and not a step toward them.
    pub(super) is_final: bool,
    /// No entry can keep a share's admin from managing an item. So with a source that has rules, a
    /// member with all permissions is a contributor with an entry for the rest.
    pub(super) makes_admins: bool,
}

impl Sweep<'_> {
    /// Returns the items whose entries could not be written.
    pub(super) async fn run(&self, items: &[&str]) -> Result<Vec<String>, Failure> {
        let (pass, mut failed) = (self.pass, Vec::new());
        let mut fail = |item: &str, failure: Failure| {
            failed.push(item.to_owned());
            pass.fail(pass.path(item), failure)
        };
        for chunk in items.chunks(CONCURRENCY) {
            let mut work = Vec::new();
            let prepared = join_all(chunk.iter().map(|item| self.prepare(item))).await;
            for (item, prepared) in chunk.iter().zip(prepared) {
                match prepared {
                    Ok(prepared) => work.extend(prepared.map(|prepared| (*item, prepared))),
                    Err(failure) => fail(item, failure)?,
                }
            }
            if !work.is_empty() {
                pass.commit().await?;
            }
            let sent =
                join_all(work.iter().map(|(item, prepared)| self.send(item, prepared))).await;
            for ((item, _), result) in work.iter().zip(sent) {
                result.or_else(|failure| fail(item, failure))?;
            }
        }
        Ok(failed)
    }

    async fn prepare(&self, item: &str) -> Result<Option<Prepared>, Failure> {
        let pass = self.pass;
        let Some(placed) = pass.journal.item(item)? else { return Ok(None) };
        let row = pass.journal.get::<Written>(TABLE, item)?.filter(|row| row.id == placed.id);
        let mut row =
            row.unwrap_or_else(|| Written { id: placed.id.clone(), ..Written::default() });
        let now = pass.engine.world.wall().after(END_MARGIN);
        let live = |mut acl: Acl| {
            acl.retain(|_, terms| terms.is_live(now));
            acl
        };
        let mut base = live(row.base.iter().cloned().collect());
        if row.pending.is_none() && live((self.wanted)(item, &base)) == base {
            return Ok(None);
        }
        let present = match read(pass, &placed, now).await {
            Err(error) if is_gone(&error) => return Ok(None),
            other => other?,
        };
        if let Some((next, expected)) = row.pending.take() {
            let [next, expected] = [next, expected].map(|it| live(it.into_iter().collect()));
            for key in next.keys().chain(base.clone().keys()) {
                if present.acl.get(key) == expected.get(key) {
                    acl::set(&mut base, key, next.get(key).copied());
                }
            }
        }
        let wanted = live((self.wanted)(item, &base));
        let merge = acl::merge(&base, &present.acl, &wanted, &mut row.kept);
        self.report_conflicts(item, &merge.conflicts, &present)?;
        if self.is_final {
            row.kept.retain(|principal| {
                let key = (principal.clone(), Slot::Allow);
                present.acl.get(&key) != wanted.get(&key)
            });
        }
        let done = Written { base: merge.base.into_iter().collect(), ..row.clone() };
        if merge.server == present.acl {
            self.save(item, &done)?;
            return Ok(None);
        }
        let change = request(&placed, &present, &merge.server, self.makes_admins);
        row.base = base.into_iter().collect();
        row.pending = Some((done.base.clone(), merge.server.into_iter().collect()));
        pass.journal.put(TABLE, item, &row)?;
        Ok(Some(Prepared { placed, change, row: done }))
    }

    fn report_conflicts(&self, item: &str, ids: &[String], of: &Present) -> Result<(), Failure> {
        for id in ids {
            let key = format!("{id} {item}");
            if self.pass.scratch.get::<bool>("access.conflicts", &key)?.is_none() {
                self.pass.scratch.put("access.conflicts", &key, &true)?;
                self.pass.findings.add(Finding {
                    kind: FindingKind::Conflict,
                    path: self.pass.path(item),
                    user: Some(of.names.get(id).unwrap_or(id).clone()),
                    detail: "This grant was changed both at the source and in ScaiDrive. \
                             ScaiDrive's stays: check it in the share dialog."
                        .to_owned(),
                });
            }
        }
        Ok(())
    }

    async fn send(&self, item: &str, prepared: &Prepared) -> Result<(), Failure> {
        let (Prepared { placed, change, row }, pass) = (prepared, self.pass);
        match pass.engine.client.import_access(resource_type(placed), &placed.id, change).await {
            Err(error) if is_gone(&error) => return Ok(()),
            other => other?,
        }
        let added = change.add.iter().filter(|entry| entry.ace_type == AceType::Allow);
        let members = change.members.iter().map(|member| &member.principal_id);
        let grants: BTreeSet<_> = added.map(|entry| &entry.principal_id).chain(members).collect();
        let rules = change.add.iter().filter(|entry| entry.ace_type == AceType::Deny);
        pass.count("grants", grants.len() as u64);
        pass.count("rules", rules.count() as u64);
        self.save(item, row)
    }

    fn save(&self, item: &str, row: &Written) -> Result<(), Failure> {
        if row.base.is_empty() && row.kept.is_empty() {
            return self.pass.journal.remove(TABLE, item);
        }
        self.pass.journal.put(TABLE, item, row)
    }
}
