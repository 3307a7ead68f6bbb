//! Reads what users can do with an item at the source, given the SMB share and the folders on the
//! way to it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use api_connectors_source::{
    Acl, AclEntry, Entry, EntryKind, ErrorKind, Principal, PrincipalKind, Rights, SourceError,
};
use api_ops::meta::command::connector::SetSourceRestricted;
use api_ops::meta::table;
use api_ops::meta::table::acl::Trustee;
use api_ops::meta::table::connector::{ConnectorKind, RestrictedSources, RunMode};
use api_sync_core::split;

use super::audience::{Gate, Memberships};
use super::deleters::UnixItem;
use super::{Permissions, upwards};
use crate::lock;
use crate::run::Run;
use crate::run::error::{Failure, Stop};

const ALL_CLOSED: &str = "Everything is closed in ScaiDrive";
const NO_WAY_IN: &str = "no mapped user may traverse the SMB share, the base folder and the \
                         folders above it. Map their users and groups.";
const SHARE_ADVICE: &str = "On Windows, add the connector's account to Power Users, Server \
                            Operators or Administrators; on Samba, let it open IPC$.";
/// The id by which the mapping table says whom an SMB share admits, if the server withholds that.
const SHARE_USERS: &str = "share:users";

/// The ACLs of the SMB share and of the folders above the base folder.
pub(super) type OuterAcls = (Result<Option<Acl>, SourceError>, Result<Vec<Acl>, SourceError>);

/// Lets concurrent steps share one reading of the [`OuterAcls`], if it began after they asked.
#[derive(Default)]
pub(super) struct OuterChecks {
    asked: AtomicU64,
    /// How many had asked before the last reading, and whether it found no change.
    last: tokio::sync::Mutex<(u64, bool)>,
}

/// Returns what stands in for an SMB share's withheld ACL. It admits no user until it is mapped.
fn withheld_acl() -> Acl {
    let (id, kind) = (SHARE_USERS.to_owned(), PrincipalKind::Unknown);
    let principal = Principal { id, kind, account: None, display_name: None, email: None };
    let rights = Rights(Rights::ALL | Rights::TRAVERSE);
    let entry = AclEntry { principal, allow: true, rights, this: true, children: false };
    Acl { entries: vec![entry], ..Acl::default() }
}

/// Returns whether an SMB share's ACL may withhold anything from any user.
fn restricts(share: &Acl) -> bool {
    let allows = share.entries.iter().take_while(|it| it.allow);
    let for_all = allows.filter(|it| it.this && it.principal.kind == PrincipalKind::Everyone);
    for_all.fold(0_u8, |sum, it| sum | it.rights.0) & Rights::ALL != Rights::ALL
}

/// Explains why no user reaches the base folder.
fn closed_message(permissions: &Permissions) -> String {
    let state = lock(&permissions.state);
    let mut unmapped = state.principals.values().filter(|it| it.target.is_none());
    let Some(denied) = unmapped.find(|it| it.denied_at.as_deref() == Some("")) else {
        return format!("{ALL_CLOSED}, because {NO_WAY_IN}");
    };
    format!(
        "{ALL_CLOSED}, because {NO_WAY_IN} The deny entry for {} ({}) applies to everyone until it \
         is mapped. Map it to `nobody` if it stands for no user here.",
        denied.name.as_deref().unwrap_or("an unknown account"),
        denied.id
    )
}

impl Run {
    /// A Unix server checks every folder on a path, and Windows usually does not. Nothing in SMB
    /// says which applies. SharePoint checks only the item.
    pub(in crate::run) fn checks_traversal(&self) -> bool {
        self.view.row.source.kind() == ConnectorKind::Smb
    }

    pub(super) async fn memberships<'p>(
        &self,
        permissions: &'p Permissions,
    ) -> Result<&'p Memberships, Stop> {
        let tenant = self.view.tenant;
        let read =
            || Box::pin(self.ops().read_linearizable(move |at| Memberships::read(at, tenant)));
        Ok(permissions.memberships.get_or_try_init(read).await?)
    }

    /// Returns an item's ACL for our users, or `None` if it cannot be read.
    pub(super) async fn effective_acl(
        &self,
        permissions: &Permissions,
        path: &str,
        entry: &Entry,
    ) -> Result<Option<Arc<Acl<Trustee>>>, Failure> {
        let users = self.memberships(permissions).await?;
        let mut gate = match path {
            "" => self.outer_gate(permissions).await?,
            _ => self.gate(permissions, split(path).0).await?,
        };
        let Some(theirs) = self.read_acl(path, entry).await? else { return Ok(None) };
        let mut acl = self.translate(permissions, (path, entry), &theirs).await?;
        let is_unix_item = theirs.unix_owner.is_some() && !path.is_empty();
        let folder = || lock(&permissions.state).folder_acls.get(split(path).0).cloned();
        if let Some(folder) = is_unix_item.then(folder).flatten() {
            let author = lock(&permissions.state).authors.get(path).copied();
            let item = UnixItem { path, kind: entry.kind, theirs: &theirs, author };
            Box::pin(self.add_deleters(permissions, &folder, item, &mut acl)).await?;
        }
        if entry.kind == EntryKind::Folder && self.checks_traversal() {
            gate = gate.enter(&acl, users);
            self.note_gate(permissions, path, &gate, acl.clone());
        }
        // A Unix server stops the same users.
        if theirs.unix_owner.is_none() && gate.stops_a_reader(&acl, users) {
            lock(&permissions.state).note_narrowed(path);
        }
        let own = (self.planner.is_move && is_unix_item).then(|| acl.clone());
        let limited = gate.limit(acl, users);
        if let Some(own) = own {
            permissions.note_by_user(path, [&own, &limited], users);
        }
        Ok(Some(limited))
    }

    /// Returns a folder's own ACL for our users, or `None` if it is unknown.
    pub(super) async fn folder_acl(
        &self,
        permissions: &Permissions,
        path: &str,
    ) -> Result<Option<Acl<Trustee>>, Failure> {
        let entry = lock(&self.tree).entries.get(path).cloned();
        let Some(entry) = entry else { return Ok(None) };
        let Some(acl) = self.read_acl(path, &entry).await? else { return Ok(None) };
        self.translate(permissions, (path, &entry), &acl).await.map(Some)
    }

    /// Returns who reaches the contents of a folder. No user passes an unknown one.
    pub(super) async fn gate(
        &self,
        permissions: &Permissions,
        folder: &str,
    ) -> Result<Arc<Gate>, Failure> {
        let (mut gate, mut unread) = (self.outer_gate(permissions).await?, Vec::new());
        if !self.checks_traversal() {
            return Ok(gate);
        }
        for path in upwards(folder).chain([""]) {
            if let Some(known) = lock(&permissions.state).gates.get(path) {
                gate = Arc::clone(known);
                break;
            }
            unread.push(path);
        }
        while let Some(path) = unread.pop() {
            let acl = self.folder_acl(permissions, path).await?.unwrap_or_default();
            gate = gate.enter(&acl, self.memberships(permissions).await?);
            self.note_gate(permissions, path, &gate, acl);
        }
        Ok(gate)
    }

    fn note_gate(
        &self,
        permissions: &Permissions,
        path: &str,
        gate: &Arc<Gate>,
        acl: Acl<Trustee>,
    ) {
        lock(&permissions.state).folder_acls.insert(path.to_owned(), acl);
        lock(&permissions.state).gates.insert(path.to_owned(), Arc::clone(gate));
        if path.is_empty() && gate.is_closed() {
            let message = closed_message(permissions);
            let mut errors = lock(&self.errors);
            // An earlier error may have the exact cause.
            if !errors.get("").is_some_and(|it| it.starts_with(ALL_CLOSED)) {
                errors.insert(String::new(), message);
            }
        }
    }

    /// Notes the principals and errors on the way to the base folder, even if no item is checked.
    pub(in crate::run) async fn inspect_parent_acls(&self) -> Result<(), Stop> {
        let Some(permissions) = &self.permissions else { return Ok(()) };
        self.outer_gate(permissions).await.map(drop)
    }

    pub(super) async fn outer_gate(&self, permissions: &Permissions) -> Result<Arc<Gate>, Stop> {
        let read = || Box::pin(self.read_outer_gate(permissions));
        permissions.outer_gate.get_or_try_init(read).await.cloned()
    }

    async fn read_outer_acls(&self) -> Result<OuterAcls, Stop> {
        let acls = (self.source.share_permissions().await, self.source.permissions_above().await);
        match acls
            .0
            .as_ref()
            .err()
            .into_iter()
            .chain(acls.1.as_ref().err())
            .find(|it| it.ends_run())
        {
            Some(error) => Err(error.clone().into()),
            None => Ok(acls),
        }
    }

    /// Returns whether the source still has the ACLs that the outer gate was made from.
    pub(in crate::run) async fn is_outer_gate_current(
        &self,
        permissions: &Permissions,
    ) -> Result<bool, Stop> {
        let OuterChecks { asked, last } = &permissions.outer_checks;
        let position = asked.fetch_add(1, Ordering::SeqCst) + 1;
        let mut last = last.lock().await;
        if last.0 < position {
            let covered = asked.load(Ordering::SeqCst);
            let now = self.read_outer_acls().await?;
            let state = lock(&permissions.state);
            *last = (covered, state.outer_acls.as_ref().is_none_or(|known| *known == now));
        }
        Ok(last.1)
    }

    async fn read_outer_gate(&self, permissions: &Permissions) -> Result<Arc<Gate>, Stop> {
        let (share, above) = self.read_outer_acls().await?;
        lock(&permissions.state).outer_acls = Some((share.clone(), above.clone()));
        let share = self.accept_share_acl(permissions, share).await?;
        let acls = match above {
            Ok(acls) => acls,
            Err(error) => {
                let message = format!(
                    "{ALL_CLOSED}, because the permissions of a folder above the base folder \
                     cannot be read. {}",
                    error.message
                );
                lock(&self.errors).insert(String::new(), message);
                vec![Acl::default()]
            }
        };
        let (users, mut gate) = (self.memberships(permissions).await?, Arc::<Gate>::default());
        if let Some(acl) = share {
            permissions.note_principals("", &acl);
            gate = Gate::of_share(&permissions.identities.translate(&acl), users);
        }
        for acl in acls {
            permissions.note_principals("", &acl);
            gate = gate.enter(&permissions.identities.translate(&acl), users);
        }
        Ok(gate)
    }

    async fn was_restricted(&self) -> Result<bool, Stop> {
        let key = (self.view.tenant, self.view.id);
        let read =
            self.ops().read_linearizable(move |at| table::has::<RestrictedSources>(at, &key));
        Ok(Box::pin(read).await?)
    }

    /// Windows shows this ACL only to privileged accounts. After a refusal, the mapping table says
    /// whom the share admits, unless it is known to have restrictions. No failure lifts those.
    async fn accept_share_acl(
        &self,
        permissions: &Permissions,
        read: Result<Option<Acl>, SourceError>,
    ) -> Result<Option<Acl>, Stop> {
        let remembers = self.checks_traversal();
        let was_restricted = remembers && self.was_restricted().await?;
        let acl = match read {
            Ok(acl) => {
                let is_restricted = acl.as_ref().is_some_and(restricts);
                if remembers
                    && is_restricted != was_restricted
                    && self.planner.mode != RunMode::DryRun
                {
                    let command = SetSourceRestricted { run: self.lease, is_restricted };
                    Box::pin(self.ops().propose_as_node(command)).await?;
                }
                acl
            }
            Err(error) if error.kind == ErrorKind::AccessDenied && was_restricted => {
                let message = format!(
                    "{ALL_CLOSED}, because the SMB share has restrictions of its own that can no \
                     longer be read: {error}. {SHARE_ADVICE}"
                );
                lock(&self.errors).insert(String::new(), message);
                Some(Acl::default())
            }
            Err(error) if error.kind == ErrorKind::AccessDenied => {
                let acl = withheld_acl();
                if permissions.identities.translate(&acl).entries.is_empty() {
                    let message = format!(
                        "{ALL_CLOSED}, because the server withholds the SMB share's own \
                         permissions: {error}. {SHARE_ADVICE} Otherwise, look them up, and map \
                         `{SHARE_USERS}` to `everyone` or to the group that may change files there."
                    );
                    lock(&self.errors).insert(String::new(), message);
                }
                Some(acl)
            }
            Err(error) => {
                let message = format!(
                    "{ALL_CLOSED}, because the SMB share's own permissions cannot be read: \
                     {error}. The next run tries again."
                );
                lock(&self.errors).insert(String::new(), message);
                Some(Acl::default())
            }
        };
        lock(&permissions.state).share_acl.clone_from(&acl);
        // A change can affect any item without affecting the folders above it.
        let mut applied = lock(&self.connectors.0.share_acls);
        if self.checks_traversal() && applied.get(&self.view.id) != Some(&acl) {
            applied.remove(&self.view.id);
            permissions.read_all();
        }
        Ok(acl)
    }
}
