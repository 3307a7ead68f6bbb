//! Decides who may delete or move an item with a Unix mode.
//!
//! The kernel allows it to all who may write the item's folder. If the folder has the sticky bit,
//! they must also own the item or the folder. The server judges the connector's account, not
//! the user. A folder's other writers therefore delete only the files that they could read and
//! empty anyway, and none in a sticky folder.

use std::sync::Arc;

use api_connectors_source::{Acl, AclEntry, Entry, EntryKind, Rights};
use api_ops::meta::query::connector::Author;
use api_ops::meta::table::acl::Trustee;
use api_ops::meta::table::connector::{Direction, MappingTarget};
use api_ops::meta::table::people::Principal;
use api_sync_core::split;
use node_base::UserId;

use super::Permissions;
use super::audience::{Gate, Memberships};
use crate::lock;
use crate::run::Run;
use crate::run::error::Stop;

/// If the writers need more entries, only the owners delete. A long ACL would close the item.
const WRITER_ENTRIES_MAX: usize = 32;
const USE: u8 = Rights::READ | Rights::WRITE;
/// The files of a folder that are tried in order to learn of its sticky bit.
const PROBED_FILES_MAX: usize = 8;
const MAYBE_STICKY: &str = "Only owners can delete and move its items in ScaiDrive, because \
                            everyone may write it and it may have the sticky bit. The server shows \
                            that only to an account that is not root or in `admin users`. Use such \
                            an account, or limit writing to a group.";

#[derive(Clone, Copy)]
pub(super) struct UnixItem<'a> {
    pub(super) path: &'a str,
    pub(super) kind: EntryKind,
    /// Its ACL at the source.
    pub(super) theirs: &'a Acl,
    pub(super) author: Option<Author>,
}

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

    /// Gives deletion to the owners. Returns the entries for the folder's other writers.
    fn add_owners(
        &self,
        folder: &Acl<Trustee>,
        UnixItem { kind, theirs, .. }: UnixItem<'_>,
        acl: &mut Acl<Trustee>,
        users: &Memberships,
    ) -> Vec<AclEntry<Trustee>> {
        let Some(owner) = &theirs.unix_owner else { return Vec::new() };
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
        entries
    }
}

impl Run {
    /// Adds the entries for deletion to `acl`, which is the item's for our users.
    pub(super) async fn add_deleters(
        &self,
        permissions: &Permissions,
        folder: &Acl<Trustee>,
        item: UnixItem<'_>,
        acl: &mut Acl<Trustee>,
    ) -> Result<(), Stop> {
        if item.theirs.unix_owner.is_none() {
            return Ok(());
        }
        let users = self.memberships(permissions).await?;
        let mut entries = permissions.add_owners(folder, item, acl, users);
        let owners = [permissions.unix_owner(acl), item.author.map(|author| author.user)];
        let owns = |entry: &AclEntry<Trustee>| {
            owners.iter().flatten().any(|owner| entry.principal == Trustee::User(*owner))
        };
        if entries.iter().any(|entry| entry.allow && !owns(entry))
            && self.counts_as_sticky(permissions, split(item.path).0, folder).await?
        {
            entries.retain(|entry| !entry.allow || owns(entry));
        }
        let writers = permissions.writers(folder, users);
        let writers = writers.limit(Acl { entries, ..Acl::default() }, users);
        if writers.entries.len() <= WRITER_ENTRIES_MAX {
            acl.entries.extend(writers.entries.iter().cloned());
        }
        Ok(())
    }

    /// If the server does not reveal the bit, a folder that everyone may write counts as sticky.
    async fn counts_as_sticky(
        &self,
        permissions: &Permissions,
        path: &str,
        folder: &Acl<Trustee>,
    ) -> Result<bool, Stop> {
        let known = Arc::clone(lock(&permissions.state).sticky.entry(path.to_owned()).or_default());
        let probe = || Box::pin(self.probe_sticky(permissions, path));
        if let Some(is_sticky) = *known.get_or_try_init(probe).await? {
            return Ok(is_sticky);
        }
        let mut allows = folder.entries.iter().filter(|it| it.allow && it.this);
        let is_public =
            allows.any(|it| it.principal == Trustee::Everyone && it.rights.0 & Rights::CREATE != 0);
        if is_public && self.planner.direction != Direction::Import {
            lock(&self.decision_messages).insert(MAYBE_STICKY.to_owned());
            lock(&self.errors).entry(path.to_owned()).or_insert_with(|| MAYBE_STICKY.to_owned());
        }
        Ok(is_public)
    }

    async fn probe_sticky(
        &self,
        permissions: &Permissions,
        path: &str,
    ) -> Result<Option<bool>, Stop> {
        let (folder, files) = {
            let (tree, state) = (lock(&self.tree), lock(&permissions.state));
            let prefix = if path.is_empty() { String::new() } else { format!("{path}/") };
            let below = tree.entries.range(prefix.clone()..);
            let below = below.take_while(|(at, _)| at.starts_with(&prefix));
            // The connector's account owns what users have written here.
            let files = below.filter(|(at, entry)| {
                entry.kind == EntryKind::File
                    && split(at).0 == path
                    && !state.authors.contains_key(*at)
            });
            let files: Vec<Entry> = files.map(|it| it.1.clone()).take(PROBED_FILES_MAX).collect();
            (tree.entries.get(path).cloned(), files)
        };
        let Some(folder) = folder else { return Ok(None) };
        match self.source.is_sticky(&folder, &files).await {
            Err(error) if error.ends_run() => Err(error.into()),
            result => Ok(result.ok().flatten()),
        }
    }
}
