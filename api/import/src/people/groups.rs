//! Groups and their members. An existing group is used only if the manifest asks for it, or both
//! come from the directory: otherwise its members would gain the imported access, and the imported
//! members would gain its access.

use std::collections::{BTreeMap, BTreeSet};

use api_client::{Call, CallError};
use api_sync_engine::Failure;
use api_types::Patch;
use api_types::v1::admin::{
    AddGroupMember, CreateGroup, Group as Present, GroupList, GroupMemberList, PatchGroup,
};
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};

use super::{CONCURRENCY, directory, folded, free_name, guests, label, list, origin, user_id};
use crate::Pass;
use crate::findings::FindingKind::{AccessLost, Changed, LeftBehind, Renamed};
use crate::manifest::{Group, Record};

const TABLE: &str = "groups";
const NOT_SYNCED: &str = "The source reads this group from LDAP, but ScaiDrive syncs no such \
    group. Its copy does not follow the directory, so a member who leaves there keeps the access. \
    Let directory sync read the group, with link_existing_groups if the copy has its name, and \
    run another pass.";
const EMPTY: &str = "ScaiDrive had no group of this name, and the new one has no members. Add them \
    in the admin console, or let directory sync bring the group. In a map, name a user by their \
    e-mail address, and a group without its domain.";

/// What the last pass wrote for a group.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Imported {
    /// `None` while the group is being created.
    id: Option<String>,
    name: String,
    source_name: String,
    is_deleted: bool,
    /// The directory sync manages it, so the import leaves its name and members alone.
    #[serde(default)]
    is_synced: bool,
    /// The directory sync may take it over.
    #[serde(default)]
    is_awaited: bool,
    /// The accounts that the import has added.
    members: BTreeSet<String>,
    /// The accounts that an interrupted pass may have added or removed.
    uncertain: BTreeSet<String>,
}

/// Returns the server's id for a group of the manifest.
pub(crate) fn group_id(pass: &Pass, group: &str) -> Result<Option<String>, Failure> {
    let row = pass.journal.get::<Imported>(TABLE, group)?;
    Ok(row.filter(|row| !row.is_deleted).and_then(|row| row.id))
}

/// Returns whether the group has never been created.
pub(crate) fn is_missing(pass: &Pass, group: &str) -> Result<bool, Failure> {
    Ok(pass.journal.get::<Imported>(TABLE, group)?.is_none_or(|row| row.id.is_none()))
}

/// Creates and renames groups. [`apply`] changes their members.
pub(super) async fn import(pass: &Pass) -> Result<(), Failure> {
    let all = list(pass, &["admin", "groups"], |page: GroupList| (page.groups, page.total)).await?;
    let mut ids: BTreeMap<String, String> =
        all.iter().map(|group| (folded(&group.name), group.id.clone())).collect();
    let present: BTreeMap<&str, &Present> = all.iter().map(|it| (it.id.as_str(), it)).collect();
    for entry in pass.journal.scan::<Imported>(TABLE, "") {
        let (group, mut row) = entry?;
        let namesake = ids.get(&folded(&row.name)).and_then(|id| present.get(id.as_str()));
        let created = namesake.filter(|it| it.description == Some(origin(pass)));
        row.id = row.id.or_else(|| created.map(|it| it.id.clone()));
        row.is_deleted = row.id.as_deref().is_some_and(|id| !present.contains_key(id));
        pass.journal.put(TABLE, &group, &row)?;
    }
    let mut synced = directory::find_groups(pass).await?;
    for record in pass.records()? {
        let Record::Group(group) = record? else { continue };
        if let Some(found) = synced.remove(&group.id) {
            let (id, name) = (Some(found.id), found.name);
            let row = Imported { id, name, is_synced: true, ..Imported::default() };
            pass.journal.put(TABLE, &group.id, &row)?;
        }
        let row = pass.journal.get::<Imported>(TABLE, &group.id)?;
        if let Some(id) = row.filter(|row| row.is_synced && !row.is_deleted).and_then(|row| row.id)
        {
            directory::load_members(pass, &group.id, &id).await?;
            continue;
        }
        let carried = carry(pass, &group, &present, &mut ids).await;
        carried.or_else(|failure| pass.fail(format!("Group {}", group.name), failure))?;
    }
    Ok(())
}

/// `ids` has the groups by their folded names.
async fn carry(
    pass: &Pass,
    group: &Group,
    present: &BTreeMap<&str, &Present>,
    ids: &mut BTreeMap<String, String>,
) -> Result<(), Failure> {
    let mut row = pass.journal.get::<Imported>(TABLE, &group.id)?.unwrap_or_default();
    let (wanted, client) = (label(&[&group.name, &group.id]), &pass.engine.client);
    let subject = format!("Group {wanted}");
    let existing = ids.get(&folded(&wanted)).filter(|_| group.use_existing && row.id.is_none());
    if row.is_deleted {
        let detail = "The group was deleted in ScaiDrive, and is not created again.";
        pass.report(LeftBehind, subject, detail);
        return Ok(());
    } else if let Some(id) = existing {
        (row.id, row.name) = (Some(id.clone()), wanted.clone());
    } else if row.id.is_none() {
        row.name = free_name(&wanted, |name| !ids.contains_key(name));
        row.source_name.clone_from(&wanted);
        if !pass.options.dry_run {
            pass.journal.put(TABLE, &group.id, &row)?;
            pass.commit().await?;
            let new = CreateGroup { name: row.name.clone(), description: Some(origin(pass)) };
            let created: Present = client.ask(Call::post(&["admin", "groups"]).json(&new)?).await?;
            row.id = Some(created.id);
        }
        ids.insert(folded(&row.name), row.id.clone().unwrap_or_default());
        pass.count("groups", 1);
    } else if let Some(own) = row.id.as_deref().and_then(|id| present.get(id))
        && wanted != row.source_name
        && own.name == row.name
        && !group.use_existing
    {
        row.name = free_name(&wanted, |name| ids.get(name).is_none_or(|id| *id == own.id));
        let patch = PatchGroup { name: Patch::Set(row.name.clone()), ..PatchGroup::default() };
        if !pass.options.dry_run {
            client.tell(Call::patch(&["admin", "groups", &own.id]).json(&patch)?).await?;
        }
        ids.insert(folded(&row.name), own.id.clone());
        pass.count("groups", 1);
    }
    let own = row.id.as_deref().and_then(|id| present.get(id));
    let is_made_here = own.is_none_or(|it| it.description == Some(origin(pass)));
    if group.use_existing && group.members.is_empty() && is_made_here {
        await_members(pass, &mut row, &subject).await?;
    }
    if group.is_from_directory && !group.use_existing {
        pass.report(Changed, &subject, NOT_SYNCED);
    }
    if row.name.starts_with(&format!("{wanted} (imported")) {
        let detail = format!("Another group has this name. This one is named {}.", row.name);
        pass.report(Renamed, subject, detail);
    }
    row.source_name = wanted;
    pass.journal.put(TABLE, &group.id, &row)
}

/// Reports a group that the import has created for a name, for as long as it is empty.
async fn await_members(pass: &Pass, row: &mut Imported, subject: &str) -> Result<(), Failure> {
    let client = &pass.engine.client;
    if let Some(id) = &row.id {
        let members = Call::get(&["admin", "groups", id, "members"]);
        if client.ask::<GroupMemberList>(members).await?.total > 0 {
            return Ok(());
        } else if !row.is_awaited && !pass.options.dry_run {
            client.tell(Call::put(&["admin", "import", "groups", id, "awaited"])).await?;
            row.is_awaited = true;
        }
    }
    pass.report(AccessLost, subject, EMPTY);
    Ok(())
}

/// The accounts that join and leave a group in this pass.
pub(crate) struct MemberChange {
    group: String,
    row: Imported,
    pub(crate) id: String,
    pub(crate) joining: BTreeSet<String>,
    pub(crate) leaving: BTreeSet<String>,
}

/// Compares the manifest with the last pass. A group that has left the source loses its members.
pub(crate) fn member_changes(pass: &Pass) -> Result<Vec<MemberChange>, Failure> {
    let mut members = BTreeMap::new();
    for record in pass.records()? {
        if let Record::Group(group) = record? {
            let mut ids = BTreeSet::new();
            for user in &group.members {
                if guests::state(pass, user)?.is_none() {
                    ids.extend(user_id(pass, user)?);
                }
            }
            members.insert(group.id, ids);
        }
    }
    let mut changes = Vec::new();
    for entry in pass.journal.scan::<Imported>(TABLE, "") {
        let (group, row) = entry?;
        let Some(id) = row.id.clone().filter(|_| !row.is_deleted && !row.is_synced) else {
            continue;
        };
        let wanted = members.remove(&group).unwrap_or_default();
        let joining = &wanted - &(&row.members - &row.uncertain);
        let leaving = &(&row.members | &row.uncertain) - &wanted;
        if !joining.is_empty() || !leaving.is_empty() {
            changes.push(MemberChange { group, row, id, joining, leaving });
        }
    }
    Ok(changes)
}

/// Removes members from all groups, and then adds the others. Returns whether all of that worked.
pub(crate) async fn apply(pass: &Pass, mut changes: Vec<MemberChange>) -> Result<bool, Failure> {
    let mut is_done = true;
    for change in &mut changes {
        change.row.uncertain.extend(&change.joining | &change.leaving);
        pass.journal.put(TABLE, &change.group, &change.row)?;
    }
    pass.commit().await?;
    for is_joining in [false, true] {
        for change in &mut changes {
            let users = if is_joining { &change.joining } else { &change.leaving };
            for chunk in users.iter().collect::<Vec<_>>().chunks(CONCURRENCY) {
                let calls = chunk.iter().map(|user| set_member(pass, &change.id, user, is_joining));
                for (user, result) in chunk.iter().zip(join_all(calls).await) {
                    if let Err(error) = result {
                        pass.fail(format!("Group {}", change.row.name), error)?;
                        is_done = false;
                        continue;
                    }
                    change.row.uncertain.remove(*user);
                    match is_joining {
                        true => change.row.members.insert((*user).clone()),
                        false => change.row.members.remove(*user),
                    };
                }
            }
            pass.journal.put(TABLE, &change.group, &change.row)?;
        }
    }
    Ok(is_done)
}

async fn set_member(pass: &Pass, group: &str, user: &str, joins: bool) -> Result<(), CallError> {
    let (call, done_already) = if joins {
        let member = AddGroupMember { user_id: user.to_owned() };
        (Call::post(&["admin", "groups", group, "members"]).json(&member)?, 409)
    } else {
        (Call::delete(&["admin", "groups", group, "members", user]), 404)
    };
    match pass.engine.client.tell(call).await {
        Err(error) if error.status() == Some(done_already) => Ok(()),
        other => other,
    }
}
