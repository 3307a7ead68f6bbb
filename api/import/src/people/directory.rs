//! Finds the users and groups that ScaiDrive's directory sync manages for those that the source
//! reads from LDAP.

use std::collections::{BTreeMap, BTreeSet};

use api_sync_engine::Failure;
use api_types::v1::admin::GroupMemberList;
use api_types::v1::directory_sync::{DirectoryGroup, DirectoryGroupList, DirectoryUserList};

use super::{folded, list};
use crate::Pass;
use crate::manifest::{Group, Record, User};

/// The scratch table of each synced group's accounts, by the group's id in the manifest.
const MEMBERS: &str = "directory.members";

/// Returns the ids of the synced accounts, by the ids of the manifest's users with the same entry.
pub(super) async fn find_users(
    pass: &Pass,
    users: &[User],
) -> Result<BTreeMap<String, String>, Failure> {
    let entry = |user: &User| Some((folded(user.directory_id.as_ref()?), user.id.clone()));
    let mut by_entry: BTreeMap<String, String> = users.iter().filter_map(entry).collect();
    if by_entry.is_empty() {
        return Ok(by_entry);
    }
    let split = |page: DirectoryUserList| (page.users, page.total);
    let synced = list(pass, &["admin", "directory", "users"], split).await?.into_iter();
    Ok(synced.filter_map(|it| Some((by_entry.remove(&folded(&it.directory_id))?, it.id))).collect())
}

/// Returns the synced groups by the ids of the manifest's groups that they stand for.
pub(super) async fn find_groups(pass: &Pass) -> Result<BTreeMap<String, DirectoryGroup>, Failure> {
    let mut groups = Vec::new();
    for record in pass.records()? {
        if let Record::Group(group) = record?
            && group.is_from_directory
        {
            groups.push(Group { members: Vec::new(), ..group });
        }
    }
    if groups.is_empty() {
        return Ok(BTreeMap::new());
    }
    let split = |page: DirectoryGroupList| (page.groups, page.total);
    Ok(match_groups(&groups, list(pass, &["admin", "directory", "groups"], split).await?))
}

/// A name counts only where the ids cannot be compared: one side has none, or the two systems have
/// read different attributes of the entry.
fn match_groups(
    groups: &[Group],
    mut synced: Vec<DirectoryGroup>,
) -> BTreeMap<String, DirectoryGroup> {
    let form = |id: &str| id.split('-').map(str::len).collect::<Vec<_>>();
    let mut found = BTreeMap::new();
    for is_by_id in [true, false] {
        for group in groups {
            let id = group.directory_id.as_deref().unwrap_or_default();
            let is_same = |other: &DirectoryGroup| match is_by_id {
                true => id.eq_ignore_ascii_case(&other.directory_id),
                false => {
                    form(id) != form(&other.directory_id)
                        && folded(&group.name) == folded(&other.name)
                }
            };
            if !found.contains_key(&group.id)
                && let Some(at) = synced.iter().position(is_same)
            {
                found.insert(group.id.clone(), synced.swap_remove(at));
            }
        }
    }
    found
}

/// Reads the members of the synced group `id`, for [`members`].
pub(super) async fn load_members(pass: &Pass, group: &str, id: &str) -> Result<(), Failure> {
    let split = |page: GroupMemberList| (page.members, page.total);
    let members = list(pass, &["admin", "groups", id, "members"], split).await?;
    let accounts: BTreeSet<String> = members.into_iter().map(|member| member.user_id).collect();
    pass.scratch.put(MEMBERS, group, &accounts)
}

/// Returns the accounts in a group of the manifest, if the directory decides them.
pub(crate) fn members(pass: &Pass, group: &str) -> Result<Option<BTreeSet<String>>, Failure> {
    pass.scratch.get(MEMBERS, group)
}

#[cfg(test)]
mod tests {
    use super::{DirectoryGroup, Group, match_groups};

    const ONE: &str = "597ae2f6-16a6-1027-98f4-d28b5365dc14";
    const OTHER: &str = "00000000-16a6-1027-98f4-d28b5365dc14";
    const NS_UNIQUE_ID: &str = "597ae2f6-16a61027-98f4d28b-5365dc14";

    /// Groups are names with directory ids. The result pairs the names of both sides.
    fn check(source: &[(&str, &str)], synced: &[(&str, &str)], expected: &str) {
        let source = source.iter().map(|&(name, id)| Group {
            id: name.to_owned(),
            name: name.to_owned(),
            directory_id: (!id.is_empty()).then(|| id.to_owned()),
            ..Group::default()
        });
        let synced = synced.iter().map(|&(name, id)| {
            let mut group = DirectoryGroup::default();
            (group.name, group.directory_id) = (name.to_owned(), id.to_owned());
            group
        });
        let found = match_groups(&source.collect::<Vec<_>>(), synced.collect());
        let pairs: Vec<_> = found.iter().map(|(id, it)| format!("{id}={}", it.name)).collect();
        assert_eq!(pairs.join(" "), expected);
    }

    #[test]
    fn a_directory_id_decides_and_a_name_only_where_ids_cannot_be_compared() {
        check(&[("old", &ONE.to_uppercase())], &[("old", OTHER), ("new", ONE)], "old=new");
        check(&[("staff", ONE)], &[("staff", OTHER)], "");
        check(&[("staff", ONE)], &[("Staff", NS_UNIQUE_ID)], "staff=Staff");
        check(&[("staff", "")], &[("sales", OTHER), ("Staff", ONE)], "staff=Staff");
        check(&[("staff", ""), ("staff_2", ONE)], &[("staff", ONE)], "staff_2=staff");
    }
}
