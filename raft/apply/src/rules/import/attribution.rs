//! Gives imported items their owners, and their versions the original authors and dates.
//!
//! Only what the caller has written changes, so no user's work is attributed to another user, and
//! a repeated command changes nothing. The items of a deleted connector can get an owner too.

use std::collections::{BTreeMap, BTreeSet};

use node_base::plant::{self, Bug};
use node_base::{FileId, TenantId, UserId, feature};
use raft_meta::query;
use raft_schema::chain::Chain;
use raft_schema::command::import::{ATTRIBUTED_VERSIONS_MAX, ATTRIBUTIONS_MAX, Attribution};
use raft_schema::outcome::{Invalid, Refusal};
use raft_schema::table;
use raft_schema::table::audit::Category;
use raft_schema::table::import::VersionDates;
use raft_schema::table::item::{Body, ItemId, ItemState, Items, Version, Versions};
use raft_schema::table::people::{UserStatus, Users};

use crate::rules::audit::{self, Draft};
use crate::rules::item::tree::{id_string, save};
use crate::rules::permission::owner;
use crate::rules::{Abort, Txn, connector, quota};

/// Returns the number of items that changed.
pub(super) fn apply(txn: &mut Txn<'_>, items: &[Attribution]) -> Result<u32, Abort> {
    let versions = items.iter().map(|item| item.versions.len()).sum();
    for (field, count, max) in
        [("items", items.len(), ATTRIBUTIONS_MAX), ("versions", versions, ATTRIBUTED_VERSIONS_MAX)]
    {
        if count > max {
            return Err(Refusal::invalid(field, Invalid::TooMany { max: max as u64 }).into());
        }
    }
    let (tenant, mut changed) = (txn.author()?.0, Vec::new());
    require_authors(txn, tenant, items)?;
    for wanted in items {
        // The owner comes first: it changes only while the caller is the item's creator.
        let has_new_owner = set_owner(txn, tenant, wanted)?;
        if set_authors(txn, tenant, wanted)? || has_new_owner {
            changed.push(wanted.item);
        }
    }
    if let (Some(first), Some(last)) = (changed.first(), changed.last()) {
        let payload = vec![
            ("items", changed.len().to_string()),
            ("first_id", id_string(*first)),
            ("last_id", id_string(*last)),
        ];
        let draft = Draft::info(Category::Security, "import.attributed", tenant, payload);
        audit::record(txn, tenant, draft)?;
    }
    Ok(u32::try_from(changed.len()).unwrap_or(u32::MAX))
}

/// A deleted user can still be an author.
fn require_authors(txn: &Txn<'_>, tenant: TenantId, items: &[Attribution]) -> Result<(), Abort> {
    let of_versions = items.iter().flat_map(|item| &item.versions).map(|version| version.author);
    let authors = items.iter().map(|item| item.author).chain(of_versions).flatten();
    for author in authors.collect::<BTreeSet<_>>() {
        if !table::has::<Users>(txn.reader(), &(tenant, author))? {
            return Err(Refusal::invalid("author_id", Invalid::UnknownPrincipal).into());
        }
    }
    Ok(())
}

fn is_deleted_connector(txn: &Txn<'_>, account: (TenantId, UserId)) -> Result<bool, Abort> {
    let is_it = |row: table::people::User| {
        row.is_service_account
            && row.status == UserStatus::Inactive
            && row.email.ends_with(connector::ACCOUNT_DOMAIN)
    };
    Ok(txn.level()? >= feature::COMPLETE_IMPORTS
        && table::get::<Users>(txn.reader(), &account)?.is_some_and(is_it))
}

fn set_owner(txn: &mut Txn<'_>, tenant: TenantId, wanted: &Attribution) -> Result<bool, Abort> {
    let (Some(new), (_, caller)) = (wanted.owner, txn.author()?) else { return Ok(false) };
    let Some(item) = table::get::<Items>(txn.reader(), &(tenant, wanted.item))? else {
        return Ok(false);
    };
    if item.owner == new
        || (item.created_by != caller && !is_deleted_connector(txn, (tenant, item.owner))?)
    {
        return Ok(false);
    }
    let row = table::get::<Users>(txn.reader(), &(tenant, new))?;
    let row = row.ok_or_else(|| Refusal::invalid("owner_id", Invalid::UnknownPrincipal))?;
    let chain = Chain::of(txn.reader(), tenant, wanted.item)?;
    let Some(chain) = chain.filter(|it| !it.is_trashed() && row.status != UserStatus::Deleted)
    else {
        return Ok(false);
    };
    if query::job::is_locked(txn.reader(), tenant, &chain)? {
        return Err(Refusal::Locked.into());
    }
    // The content is stored already, so a full quota is no reason to leave it with the caller.
    let usage = owner::item_usage(txn.reader(), tenant, wanted.item, &item)?;
    quota::reassign(txn, tenant, (item.owner, new), usage)?;
    owner::set_owner(txn, tenant, &chain, (wanted.item, item), new)?;
    Ok(true)
}

fn set_authors(txn: &mut Txn<'_>, tenant: TenantId, wanted: &Attribution) -> Result<bool, Abort> {
    if wanted.author.is_none() && wanted.versions.is_empty() {
        return Ok(false);
    }
    let item = table::get::<Items>(txn.reader(), &(tenant, wanted.item))?;
    let Some(mut item) = item.filter(|item| item.state != ItemState::Purging) else {
        return Ok(false);
    };
    let (caller, before) = (txn.author()?.1, (item.created_by, item.modified_by));
    let (mut has_changed, mut last_author) = (false, wanted.author);
    if let (ItemId::File(file), Body::File(body)) = (wanted.item, &item.body) {
        has_changed = set_versions(txn, (tenant, file), caller, wanted)?;
        let current = wanted.versions.iter().find(|version| version.number == body.version);
        last_author = current.and_then(|version| version.author).or(last_author);
    }
    if item.created_by == caller {
        item.created_by = wanted.author.unwrap_or(caller);
    }
    if item.modified_by == caller {
        item.modified_by = last_author.unwrap_or(caller);
    }
    if before != (item.created_by, item.modified_by) {
        save(txn, tenant, wanted.item, &mut item)?;
        has_changed = true;
    }
    Ok(has_changed)
}

fn set_versions(
    txn: &mut Txn<'_>,
    (tenant, file): (TenantId, FileId),
    caller: UserId,
    wanted: &Attribution,
) -> Result<bool, Abort> {
    let given: BTreeMap<_, _> = wanted.versions.iter().map(|it| (it.number, it)).collect();
    let old_dates = match given.is_empty() {
        true => BTreeMap::new(),
        false => query::import::version_dates(txn.reader(), (tenant, file))?.into_iter().collect(),
    };
    let (mut dates, mut has_changed) = (BTreeMap::new(), false);
    for (key, row) in table::all::<Versions>(txn.reader(), &(tenant, file))? {
        dates.extend(old_dates.get(&row.id).map(|at| (row.id, *at)));
        if row.created_by != caller {
            continue;
        }
        let own = given.get(&key.2);
        dates.extend(own.and_then(|own| own.created_at).map(|at| (row.id, at.min(row.created_at))));
        let author = own.and_then(|own| own.author).or(wanted.author);
        if let Some(created_by) = author.filter(|author| *author != caller) {
            table::put::<Versions>(txn.tables, &key, &Version { created_by, ..row })?;
            has_changed = true;
        }
    }
    if dates != old_dates && !plant::on(Bug::ForgetVersionDate) {
        let dates = dates.into_iter().collect();
        table::put::<VersionDates>(txn.tables, &(tenant, ItemId::File(file)), &dates)?;
        has_changed = true;
    }
    Ok(has_changed)
}
