//! Reports infected versions, and lets administrators release or delete them.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use node_base::plant::{self, Bug};
use node_base::{FileId, Permission, TenantId, UserId, feature};
use raft_meta::query::antivirus::{self as query, Finding, ListedVersion};
use raft_schema::chain::Chain;
use raft_schema::outcome::{Refusal, ResourceKind};
use raft_schema::table::acl::Target;
use raft_schema::table::antivirus::{
    ContentScans, InfectedVersions, ScanStatus, ScanSubject, ScanTicket, ScanVerdict,
    UnscannedVersions,
};
use raft_schema::table::audit::Category;
use raft_schema::table::conflict::Conflicts;
use raft_schema::table::item::{ItemId, ItemState, Version, Versions};
use raft_schema::table::notice::NoticeKind;
use raft_schema::table::people::AdminRole;
use raft_schema::tables::TableError;
use raft_schema::{field, table};

use crate::rules::audit::{self, Draft};
use crate::rules::item::subtree::Descendants;
use crate::rules::item::tree::{id_string, permitted};
use crate::rules::item::{purge, version};
use crate::rules::{Abort, Txn, authorize, mail, notice};

/// Reports the infections that one command finds.
#[derive(Default)]
pub(super) struct Reporter {
    /// Finding a tenant's administrators reads all its users.
    administrators: BTreeMap<TenantId, Vec<UserId>>,
    reported: usize,
}

impl Reporter {
    pub(super) const fn reported(&self) -> usize {
        self.reported
    }

    /// Lists a version if its content has a signature or was not scanned. The first time, an
    /// infected one also gets an audit event and notices. A conflict gets only the event.
    pub(super) fn report(
        &mut self,
        txn: &mut Txn<'_>,
        ScanTicket { tenant, subject, .. }: ScanTicket,
        version: &Version,
    ) -> Result<(), Abort> {
        let found = query::verdict(txn.reader(), tenant, &version.content)?;
        let Some(status) = found.map(|(_, verdict)| verdict.status) else { return Ok(()) };
        if let ScanSubject::Version(file, number) = subject {
            list_unscanned(txn, (tenant, file, number), status.cause().is_some())?;
        }
        let Some(signature) = status.signature() else { return Ok(()) };
        let is_infected = matches!(status, ScanStatus::Infected(_));
        let (item, detail) = match subject {
            ScanSubject::Version(file, number) => {
                let key = (tenant, file, number);
                if table::has::<InfectedVersions>(txn.reader(), &key)? {
                    return Ok(());
                }
                table::put::<InfectedVersions>(txn.tables, &key, &())?;
                // The hidden copies of the second-stage trash have no chain.
                if !is_infected || Chain::of(txn.reader(), tenant, ItemId::File(file))?.is_none() {
                    return Ok(());
                }
                self.notify(txn, key, version.created_by, signature)?;
                (ItemId::File(file), ("version", number.to_string()))
            }
            ScanSubject::Conflict(id) => {
                let row = table::get::<Conflicts>(txn.reader(), &(tenant, id))?;
                let Some(row) = row.filter(|_| is_infected) else { return Ok(()) };
                (row.item, ("conflict", id.to_string()))
            }
        };
        self.reported += 1;
        let author = version.created_by.to_string();
        let payload = vec![detail, ("signature", signature.to_owned()), ("uploaded_by", author)];
        let event = Draft::warning(Category::Security, "file.infected", id_string(item), payload);
        audit::record(txn, tenant, event)
    }

    fn notify(
        &mut self,
        txn: &mut Txn<'_>,
        (tenant, file, version): (TenantId, FileId, u32),
        uploader: UserId,
        signature: &str,
    ) -> Result<(), TableError> {
        let administrators = match self.administrators.entry(tenant) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(slot) => {
                let found =
                    mail::administrator_rows(txn.reader(), &[tenant], AdminRole::TenantAdmin);
                slot.insert(found?.into_iter().map(|((_, user), _)| user).collect())
            }
        };
        let others = administrators.iter().copied().filter(|user| *user != uploader);
        for user in others.chain([uploader]) {
            let kind = NoticeKind::Infected { signature: signature.to_owned(), version };
            notice::send_from_system(txn, (tenant, user), Target::Item(ItemId::File(file)), kind)?;
        }
        Ok(())
    }
}

fn list_unscanned(
    txn: &mut Txn<'_>,
    key: (TenantId, FileId, u32),
    is_unscanned: bool,
) -> Result<(), TableError> {
    if txn.level()? < feature::UNSCANNED_RELEASE || plant::on(Bug::UnlistedUnscanned) {
        return Ok(());
    }
    match (is_unscanned, table::has::<UnscannedVersions>(txn.reader(), &key)?) {
        (true, false) => table::put::<UnscannedVersions>(txn.tables, &key, &()),
        (false, true) => table::delete::<UnscannedVersions>(txn.tables, &key),
        _ => Ok(()),
    }
}

fn load_for_admin(
    txn: &Txn<'_>,
    (file, number): (FileId, u32),
    finding: Finding,
) -> Result<ListedVersion, Abort> {
    authorize::require_admin(txn)?;
    let found = query::listed(txn.reader(), (txn.author()?.0, file, number), finding)?;
    Ok(found.ok_or(Refusal::NotFound(ResourceKind::Version))?)
}

fn record(
    txn: &mut Txn<'_>,
    action: &'static str,
    (file, number): (FileId, u32),
    verdict: &ScanVerdict,
) -> Result<(), Abort> {
    let mut payload = vec![("version", number.to_string())];
    payload.extend(verdict.status.signature().map(|name| ("signature", name.to_owned())));
    payload.extend(verdict.status.cause().map(|cause| ("cause", cause.name().to_owned())));
    audit::record(txn, txn.author()?.0, Draft::warning(Category::Security, action, file, payload))
}

pub(super) fn release(
    txn: &mut Txn<'_>,
    version: (FileId, u32),
    is_released: bool,
) -> Result<(), Abort> {
    let (tenant, _) = txn.author()?;
    let is_unscanned = txn.level()? >= feature::UNSCANNED_RELEASE
        && query::listed(txn.reader(), (tenant, version.0, version.1), Finding::NotScanned)?
            .is_some();
    let finding = if is_unscanned { Finding::NotScanned } else { Finding::Infected };
    let ListedVersion { key, mut verdict, .. } = load_for_admin(txn, version, finding)?;
    verdict.status = match (verdict.status, is_released) {
        (ScanStatus::Infected(name), true) => ScanStatus::Released(name),
        (ScanStatus::Released(name), false) => ScanStatus::Infected(name),
        (ScanStatus::NotScanned(cause), true) => ScanStatus::ReleasedUnscanned(cause),
        (ScanStatus::ReleasedUnscanned(cause), false) => ScanStatus::NotScanned(cause),
        _ => return Ok(()),
    };
    table::put::<ContentScans>(txn.tables, &key.in_tenant(tenant), &verdict)?;
    super::feed::report_release(txn, tenant, finding, key)?;
    if is_released {
        record(txn, "file.released", version, &verdict)
    } else {
        record(txn, "file.release_undone", version, &verdict)
    }
}

pub(super) fn delete(txn: &mut Txn<'_>, file: FileId, number: u32) -> Result<(), Abort> {
    let found = load_for_admin(txn, (file, number), Finding::Infected)?;
    if found.is_released() {
        return Err(field::rule("version", "is released; undo the release first").into());
    }
    // First, while the event can still name the file.
    record(txn, "file.infection_deleted", (file, number), &found.verdict)?;
    let id = ItemId::File(file);
    if found.version.superseded_at.is_some() {
        permitted(txn, id, Permission::Delete)?;
    } else if found.chain.is_trashed() {
        if found.chain.item().is_some_and(|item| item.state == ItemState::Live) {
            let rule = "is in a deleted folder or share; restore that, or delete it permanently";
            return Err(field::rule("file", rule).into());
        }
        return purge::item(txn, id, Descendants::Check);
    } else if let Some(earlier) = last_good_version(txn, file, number)? {
        version::restore(txn, file, earlier)?;
    } else {
        return purge::item(txn, id, Descendants::Check);
    }
    version::destroy(txn, file, number)
}

/// Returns the newest version that is not infected. One with a number above the `current` one has
/// lost a conflict, and is the last choice.
fn last_good_version(txn: &Txn<'_>, file: FileId, current: u32) -> Result<Option<u32>, Abort> {
    let (tables, (tenant, _)) = (txn.reader(), txn.author()?);
    let mut keys = table::some::<Versions>(tables, &(tenant, file), usize::MAX)?;
    keys.sort_by_key(|(_, _, number)| (*number > current, Reverse(*number)));
    for key in keys {
        if query::listed(tables, key, Finding::Infected)?.is_none_or(|found| found.is_released()) {
            return Ok(Some(key.2));
        }
    }
    Ok(None)
}
