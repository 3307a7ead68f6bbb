//! Keeps the deny entries of a group in effect when the group is deleted, and finds those that a
//! leaving member is freed of.

use node_base::{GroupId, TenantId, UserId, feature, limits};
use raft_schema::chain::Chain;
use raft_schema::table::acl::{Acls, AclsByTrustee, Effect, Entry, Target, Trustee};
use raft_schema::table::range::RowCursor;
use raft_schema::{field, table};

use super::acl_store::{load_acl, save};
use crate::rules::{Abort, Txn};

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
    let (trustee, mut copies) = (Trustee::Group(group), 0);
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
            for &user in members {
                let copy = Entry { id: txn.new_id(), trustee: Trustee::User(user), ..*denial };
                merge_entry(&mut acl.entries, copy);
                copies += 1;
                if copies > COPIES_MAX || acl.entries.len() > limits::ACL_ENTRIES_MAX {
                    return Err(field::rule("id", TOO_MANY).into());
                }
            }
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

fn merge_entry(entries: &mut Vec<Entry>, new: Entry) {
    let key = |it: &Entry| (it.layer, it.effect, it.trustee, it.applies_to, it.membership);
    match entries.iter_mut().find(|it| key(it) == key(&new)) {
        Some(entry) => entry.permissions = new.permissions | entry.permissions,
        None => entries.push(new),
    }
}
