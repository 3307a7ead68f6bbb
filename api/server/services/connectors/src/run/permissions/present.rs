//! Reads what one user may do with an item at the source now. The rules are those of the import,
//! so the answer differs from the share's only if the source has changed.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use api_connectors_source::{Acl, Entry, EntryKind};
use api_ops::meta::query::connector::Author;
use api_ops::meta::table;
use api_ops::meta::table::acl::Trustee;
use api_ops::meta::table::connector::AuthoredItems;
use api_ops::meta::table::item::{ItemId, Items};
use api_sync_core::split;
use node_base::UserId;

use super::audience::{Gate, Memberships};
use super::deleters::UnixItem;
use super::{Permissions, upwards};
use crate::lock;
use crate::run::actors::Actor;
use crate::run::error::{Failure, Stop};
use crate::run::pass::Pass;
use crate::run::source_tree::{hash, stamp};

const UNREADABLE: &str = "A user's change waits, because the permissions of the item or of a \
                          folder above it cannot be read at the source.";

struct Folder {
    acl: Acl<Trustee>,
    /// The users who reach its contents.
    gate: Arc<Gate>,
}

/// Its paths are those of the source's tree, which differ from the share's until moves are done.
pub(in crate::run) struct PresentRights<'a> {
    pass: &'a Pass<'a>,
    permissions: &'a Permissions,
    /// The synchronized items by their id at the source.
    recorded: BTreeMap<u64, ItemId>,
    folders: Mutex<BTreeMap<String, Arc<Folder>>>,
}

impl<'a> PresentRights<'a> {
    pub(in crate::run) fn new(pass: &'a Pass<'a>, permissions: &'a Permissions) -> Self {
        let records = pass.snapshot.records.values();
        let recorded = records.map(|(item, record)| (record.source.id, *item)).collect();
        Self { pass, permissions, recorded, folders: Mutex::default() }
    }

    pub(in crate::run) fn is_recorded(&self, entry: &Entry) -> bool {
        self.recorded.contains_key(&stamp(entry).id)
    }

    /// Returns false if a missing right may have a passing cause: the SMB share's permissions were
    /// unreadable, or users or groups have changed since the run read them.
    pub(in crate::run) async fn is_conclusive(&self) -> Result<bool, Stop> {
        let (run, tenant) = (self.pass.run, self.pass.run.view.tenant);
        let read = run.ops().read_linearizable(move |tables| Memberships::read(tables, tenant));
        let users = Box::pin(read).await?;
        Ok(users == *run.memberships(self.permissions).await?
            && !run.outer_gate(self.permissions).await?.is_closed())
    }

    /// Returns a user's rights on a folder, apart from deleting it.
    pub(in crate::run) async fn on_folder(&self, user: UserId, path: &str) -> Result<u8, Failure> {
        let folder = Box::pin(self.folder(path)).await?;
        let users = self.pass.run.memberships(self.permissions).await?;
        Ok(users.rights(&folder.gate.limit(folder.acl.clone(), users), Some(user)))
    }

    /// Returns a user's rights on the entry at `path`, which is `item` in the share.
    pub(in crate::run) async fn on_item(
        &self,
        actor: Actor,
        item: ItemId,
        path: &str,
    ) -> Result<u8, Failure> {
        let (run, entry) = (self.pass.run, self.pass.entry(path)?);
        let users = run.memberships(self.permissions).await?;
        let theirs = self.read_acl(path, &entry).await?;
        let author = match actor.is_former_author {
            true => self.former_author(actor.user, &entry).await?,
            false => self.author(item).await?,
        };
        let mut acl = run.translate_for(self.permissions, author, &entry, &theirs).await?;
        let mut gate = run.outer_gate(self.permissions).await?;
        if run.checks_traversal() {
            let folder = Box::pin(self.folder(split(path).0)).await?;
            let item = UnixItem { path, kind: entry.kind, theirs: &theirs, author };
            Box::pin(run.add_deleters(self.permissions, &folder.acl, item, &mut acl)).await?;
            gate = match entry.kind {
                EntryKind::Folder => folder.gate.enter(&acl, users),
                EntryKind::File => Arc::clone(&folder.gate),
            };
        }
        Ok(users.rights(&gate.limit(acl, users), Some(actor.user)))
    }

    async fn folder(&self, path: &str) -> Result<Arc<Folder>, Failure> {
        let run = self.pass.run;
        let users = run.memberships(self.permissions).await?;
        let gate = run.outer_gate(self.permissions).await?;
        let mut folder = Arc::new(Folder { acl: Acl::default(), gate });
        let mut unread = Vec::new();
        let depth = if run.checks_traversal() { usize::MAX } else { 1 };
        for at in upwards(path).chain([""]).take(depth) {
            if let Some(known) = lock(&self.folders).get(at) {
                folder = Arc::clone(known);
                break;
            }
            unread.push(at);
        }
        while let Some(at) = unread.pop() {
            let entry = self.pass.entry(at)?;
            let theirs = self.read_acl(at, &entry).await?;
            let author = match self.recorded.get(&stamp(&entry).id) {
                Some(item) => self.author(*item).await?,
                None => None,
            };
            let acl = run.translate_for(self.permissions, author, &entry, &theirs).await?;
            let gate = match run.checks_traversal() {
                true => folder.gate.enter(&acl, users),
                false => Arc::clone(&folder.gate),
            };
            folder = Arc::new(Folder { acl, gate });
            lock(&self.folders).insert(at.to_owned(), Arc::clone(&folder));
        }
        Ok(folder)
    }

    async fn read_acl(&self, path: &str, entry: &Entry) -> Result<Acl, Failure> {
        let run = self.pass.run;
        let acl = run.accept_acl(path, run.source.current_permissions(entry).await)?;
        let acl = acl.ok_or_else(|| Failure::Path(UNREADABLE.to_owned()))?;
        // The first one stays, because earlier approvals rest on it.
        lock(&run.approvals).acls.entry(path.to_owned()).or_insert_with(|| acl.clone());
        Ok(acl)
    }

    /// The snapshot lacks the authors of deleted items.
    async fn author(&self, item: ItemId) -> Result<Option<Author>, Stop> {
        let view = &self.pass.run.view;
        let (key, own) = ((view.tenant, item), (view.id, view.state.generation));
        let account = view.state.account;
        let read = self.pass.run.ops().read_local(move |tables| {
            let row = table::get::<AuthoredItems>(tables, &key)?;
            let row = row.filter(|row| (row.connector, row.generation) == own);
            let owner = table::get::<Items>(tables, &key)?.map(|item| item.owner);
            let both = row.zip(owner.filter(|owner| *owner != account));
            Ok(both.map(|(row, user)| Author { user, source_owner: row.source_owner }))
        });
        Ok(read.await?)
    }

    /// A purged item's creator counts as its author, unless another user owns it at the source.
    async fn former_author(&self, user: UserId, entry: &Entry) -> Result<Option<Author>, Failure> {
        let grant = self.pass.run.source.owner_grant(entry).await?;
        let grant = grant.filter(|grant| self.permissions.user_of(&grant.owner).is_none());
        Ok(grant.map(|grant| Author { user, source_owner: hash(&grant.owner) }))
    }
}
