//! Decides who may delete or move an item with a Unix mode.
//!
//! The kernel allows it to all who may write the item's folder. If the folder has the sticky bit,
//! they must also own the item or the folder. SMB does not show that bit, and the server judges the
//! connector's account, not the user. A folder's other writers therefore delete only the files that
//! they could read and empty anyway.

use std::sync::Arc;

use api_connectors_source::{Acl, AclEntry, EntryKind, Rights};
use api_ops::meta::table::acl::Trustee;
use api_ops::meta::table::connector::MappingTarget;
use api_ops::meta::table::people::Principal;
use api_sync_core::split;
use node_base::UserId;

use super::Permissions;
use super::audience::{Gate, Memberships};
use crate::lock;

/// If the writers need more entries, only the owners delete. A long ACL would close the item.
const WRITER_ENTRIES_MAX: usize = 32;
const USE: u8 = Rights::READ | Rights::WRITE;

fn deletion(principal: Trustee, allow: bool) -> AclEntry<Trustee> {
    AclEntry { principal, allow, rights: Rights(Rights::DELETE), this: true, children: false }
}

/// Returns entries that allow deletion to those who can read and write a file.
fn file_users(file: &Acl<Trustee>) -> Vec<AclEntry<Trustee>> {
    let decides = |entry: &&AclEntry<Trustee>| match entry.rights.0 & USE {
        USE => entry.this,
        rights => entry.this && rights != 0 && !entry.allow,
    };
    let mut entries: Vec<_> =
        file.entries.iter().filter(decides).map(|it| deletion(it.principal, it.allow)).collect();
    entries.truncate(entries.iter().rposition(|it| it.allow).map_or(0, |last| last + 1));
    entries
}

/// Takes out the deletion that Samba shows for `rwx` on a folder, even in a read-only parent.
fn take_folder_users(folder: &mut Acl<Trustee>) -> Vec<AclEntry<Trustee>> {
    let mut taken = Vec::new();
    for entry in &mut folder.entries {
        if entry.allow && !entry.children && entry.rights.0 & Rights::DELETE != 0 {
            entry.rights.0 &= !Rights::DELETE;
            taken.push(deletion(entry.principal, true));
        }
    }
    taken
}

impl Permissions {
    fn unix_owner(&self, acl: &Acl<Trustee>) -> Option<UserId> {
        self.user_of(acl.unix_owner.as_ref()?)
    }

    /// Returns the user whom a principal of an ACL that this run has read is mapped to.
    pub(super) fn user_of(&self, principal: &str) -> Option<UserId> {
        match lock(&self.state).principals.get(principal)?.target? {
            MappingTarget::Principal(Principal::User(user)) => Some(user),
            _ => None,
        }
    }

    fn writers(&self, folder: &Acl<Trustee>, users: &Memberships) -> Arc<Gate> {
        let mut state = lock(&self.state);
        let known = state.writers.entry(folder.clone());
        Arc::clone(known.or_insert_with(|| Arc::new(Gate::of_writers(folder, users))))
    }

    /// Adds the entries for deletion to `acl`, which is the translation of `theirs`.
    pub(super) fn decide_deletion(
        &self,
        (path, kind): (&str, EntryKind),
        theirs: &Acl,
        acl: &mut Acl<Trustee>,
        users: &Memberships,
    ) {
        if theirs.unix_owner.is_none() || path.is_empty() {
            return;
        }
        let folder = lock(&self.state).folder_acls.get(split(path).0).cloned();
        if let Some(folder) = folder {
            self.add_deleters((&folder, kind), theirs, acl, users);
        }
    }

    /// Like [`Self::decide_deletion`], for an item in a folder with this ACL.
    pub(super) fn add_deleters(
        &self,
        (folder, kind): (&Acl<Trustee>, EntryKind),
        theirs: &Acl,
        acl: &mut Acl<Trustee>,
        users: &Memberships,
    ) {
        let Some(owner) = &theirs.unix_owner else { return };
        // An author's entry comes from the item's mode alone.
        for entry in acl.entries.iter_mut().filter(|it| it.allow && !it.children) {
            if let Trustee::User(user) = entry.principal
                && folder.unix_owner.is_some()
                && !users.allows(folder, user, Rights::CREATE)
            {
                entry.rights.0 &= !Rights::DELETE;
            }
        }
        let mut own = theirs.entries.iter().filter(|it| it.allow && it.principal.id == *owner);
        let is_writable = own.any(|entry| entry.rights.0 & Rights::WRITE != 0);
        let reads = |user: &UserId| users.allows(acl, *user, Rights::READ);
        let mut owners = vec![self.unix_owner(acl), self.unix_owner(folder).filter(reads)];
        owners.dedup();
        let owners = owners.into_iter().flatten();
        let owners = owners.filter(|it| is_writable && users.allows(folder, *it, Rights::CREATE));
        let entries = match kind {
            // Other lists can withhold deletion from a writer on purpose.
            _ if folder.unix_owner.is_none() => Vec::new(),
            EntryKind::File => file_users(acl),
            EntryKind::Folder => take_folder_users(acl),
        };
        acl.entries.extend(owners.map(|user| deletion(Trustee::User(user), true)));
        let writers = self.writers(folder, users).limit(Acl { entries, ..Acl::default() }, users);
        if writers.entries.len() <= WRITER_ENTRIES_MAX {
            acl.entries.extend(writers.entries.iter().cloned());
        }
    }
}
