//! Keeps the deny entries of a group in effect when the group is deleted, also if a provider has
//! just emptied it. Finds those that a leaving member is freed of.

use node_base::{AceId, Duration, GroupId, TenantId, UserId, feature, limits, sha256};
use raft_meta::access::copy::key;
use raft_schema::chain::Chain;
use raft_schema::table::acl::{Acls, AclsByTrustee, Effect, Entry, Grant, Target, Trustee};
use raft_schema::table::people::GroupMembers;
use raft_schema::table::range::RowCursor;
use raft_schema::{field, table};

use super::acl_store::{load_acl, save};
use crate::rules::{Abort, Txn};

/// How long a group's deny entries still apply to a member whom a provider has removed.
const HOLD: Duration = Duration::from_secs(3_600);
/// The most entries that one call copies.
const COPIES_MAX: usize = 100_000;
/// The most shares and items that an audit event names.
const LISTED_MAX: usize = 20;
const TOO_MANY: &str = "the group has too many members to give each its deny entries; replace or \
                        remove those entries first";

/// Copies the group's deny entries to these members. Their access does not change, so the feed gets
/// no entry.
pub(crate) fn pass_to_members(
    txn: &mut Txn<'_>,
    tenant: TenantId,
    group: GroupId,
    members: &[UserId],
) -> Result<(), Abort> {
    if members.is_empty() || txn.level()? < feature::KEPT_DENIALS {
        return Ok(());
    }
    let mut copies = 0;
    edit_acls(txn, (tenant, group), |txn, denial, entries| {
        for &user in members {
            merge_entry(
                entries,
                Entry { id: txn.new_id(), trustee: Trustee::User(user), ..*denial },
            );
            copies += 1;
            if copies > COPIES_MAX || entries.len() > limits::ACL_ENTRIES_MAX {
                return Err(field::rule("id", TOO_MANY).into());
            }
        }
        Ok(())
    })
}

/// Gives members who are about to leave a *held* copy of the group's deny entries, which ends after
/// [`HOLD`]. A provider may be emptying the group to delete it, which looks like any other removal.
pub(crate) fn hold_for_leavers(
    txn: &mut Txn<'_>,
    (tenant, group): (TenantId, GroupId),
    users: &[UserId],
) -> Result<(), Abort> {
    if txn.level()? < feature::LASTING_DENIALS {
        return Ok(());
    }
    let mut leavers = Vec::new();
    for &user in users {
        if table::has::<GroupMembers>(txn.reader(), &(tenant, group, user))? {
            leavers.push(user);
        }
    }
    if leavers.is_empty() {
        return Ok(());
    }
    let mut copies = 0;
    edit_acls(txn, (tenant, group), |txn, denial, entries| {
        for &user in &leavers {
            let (id, trustee) = (held_id(denial, user), Trustee::User(user));
            entries.retain(|entry| entry.id != id);
            // The end tells this entry from the user's other ones.
            let mut end = txn.now.after(HOLD);
            while entries.iter().any(|it| it.trustee == trustee && it.expires_at() == Some(end)) {
                end = end.after(Duration::from_millis(1));
            }
            let grant = Grant { granted_by: user, granted_at: txn.now, expires_at: Some(end) };
            entries.push(Entry { id, trustee, grant: Some(grant), ..*denial });
            copies += 1;
            if copies > COPIES_MAX || entries.len() > limits::ACL_ENTRIES_MAX {
                return Err(field::rule("members", TOO_MANY).into());
            }
        }
        Ok(())
    })
}

/// Removes the end of the held copies of a group's deny entries, before the group is deleted.
pub(crate) fn keep_held(txn: &mut Txn<'_>, group: (TenantId, GroupId)) -> Result<(), Abort> {
    if txn.level()? < feature::LASTING_DENIALS {
        return Ok(());
    }
    edit_acls(txn, group, |txn, denial, entries| {
        let is_held = |entry: &mut Entry| {
            matches!(entry.trustee, Trustee::User(user) if entry.id == held_id(denial, user))
                && entry.is_live(txn.now)
        };
        for held in entries.extract_if(.., is_held).collect::<Vec<_>>() {
            merge_entry(entries, Entry { grant: None, ..held });
        }
        Ok(())
    })
}

/// Returns the id of a held copy, which ties it to the group's entry.
fn held_id(denial: &Entry, user: UserId) -> AceId {
    let digest = sha256(&[denial.id.to_bytes(), user.to_bytes()].concat());
    AceId::from_bytes(*digest.0.first_chunk().expect("a digest has 32 bytes"))
}

/// Calls `edit` with each deny entry of the group and the entries of its ACL, and stores those.
fn edit_acls(
    txn: &mut Txn<'_>,
    (tenant, group): (TenantId, GroupId),
    mut edit: impl FnMut(&mut Txn<'_>, &Entry, &mut Vec<Entry>) -> Result<(), Abort>,
) -> Result<(), Abort> {
    let trustee = Trustee::Group(group);
    let mut named = RowCursor::<AclsByTrustee>::new(&(tenant, trustee));
    while let Some(((_, _, target), ())) = named.next(txn.reader())? {
        let mut denials = table::get::<Acls>(txn.reader(), &(tenant, target))?.unwrap_or_default();
        denials.retain(|entry| entry.trustee == trustee && entry.effect == Effect::Deny);
        let chain = match target {
            _ if denials.is_empty() => None,
            Target::Share(share) => Chain::root(txn.reader(), tenant, share)?,
            Target::Item(id) => raft_meta::query::second_stage::chain(txn.reader(), tenant, id)?,
        };
        let Some(chain) = chain else { continue };
        let mut acl = load_acl(txn.reader(), tenant, &chain)?;
        for denial in &denials {
            edit(txn, denial, &mut acl.entries)?;
        }
        save(txn, tenant, &chain, acl)?;
    }
    Ok(())
}

/// Returns the ids of the first shares and items whose ACL denies the group something that it does
/// not also deny the user by name. Examines `acls_max` ACLs.
pub(crate) fn find_lifted(
    txn: &Txn<'_>,
    (tenant, group): (TenantId, GroupId),
    user: UserId,
    acls_max: usize,
) -> Result<Vec<String>, Abort> {
    let (trustee, mut ids) = (Trustee::Group(group), Vec::new());
    if txn.level()? < feature::KEPT_DENIALS {
        return Ok(ids);
    }
    let named = table::some::<AclsByTrustee>(txn.reader(), &(tenant, trustee), acls_max)?;
    for (_, _, target) in named {
        let mut denials = table::get::<Acls>(txn.reader(), &(tenant, target))?.unwrap_or_default();
        denials.retain(|entry| entry.effect == Effect::Deny);
        let is_kept = |denial: &Entry| {
            denials.iter().any(|own| {
                own.trustee == Trustee::User(user)
                    && own.expires_at().is_none()
                    && (own.layer, own.applies_to) == (denial.layer, denial.applies_to)
                    && denial.permissions.iter().all(|it| own.permissions.contains(it))
            })
        };
        if denials.iter().any(|denial| denial.trustee == trustee && !is_kept(denial)) {
            ids.push(raft_meta::access::id_text(target));
        }
        if ids.len() == LISTED_MAX {
            break;
        }
    }
    Ok(ids)
}

pub(super) fn merge_entry(entries: &mut Vec<Entry>, new: Entry) {
    match entries.iter_mut().find(|it| key(it) == key(&new)) {
        Some(entry) => entry.permissions = new.permissions | entry.permissions,
        None => entries.push(new),
    }
}
