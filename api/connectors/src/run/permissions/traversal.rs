//! Reads what users can do with an item at the source, given the SMB share and the folders on the
//! way to it.

use std::sync::Arc;

use api_connectors_source::{Acl, Entry, EntryKind, ErrorKind, PrincipalKind, Rights};
use api_ops::meta::command::connector::SetSourceRestricted;
use api_ops::meta::table;
use api_ops::meta::table::acl::Trustee;
use api_ops::meta::table::connector::{ConnectorKind, RestrictedSources, RunMode};
use api_sync_core::split;

use super::audience::{Gate, Memberships};
use super::{Permissions, upwards};
use crate::lock;
use crate::run::Run;
use crate::run::error::{Failure, Stop};

const ALL_CLOSED: &str = "Everything is closed in ScaiDrive";
const NO_WAY_IN: &str = "no mapped user may traverse the SMB share, the base folder and the \
                         folders above it. Map their users and groups.";
const SHARE_ADVICE: &str = "On Windows, add the connector's account to Power Users, Server \
                            Operators or Administrators; on Samba, let it open IPC$.";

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
        permissions.decide_deletion((path, entry.kind), &theirs, &mut acl, users);
        if entry.kind == EntryKind::Folder && self.checks_traversal() {
            gate = gate.enter(&acl, users);
            self.note_gate(permissions, path, &gate, acl.clone());
        }
        Ok(Some(gate.limit(acl, users)))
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

    async fn read_outer_gate(&self, permissions: &Permissions) -> Result<Arc<Gate>, Stop> {
        let share = self.read_share_acl(permissions).await?;
        let acls = match self.source.permissions_above().await {
            Ok(acls) => acls,
            Err(error) if error.ends_run() => return Err(error.into()),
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

    /// Windows shows this ACL only to privileged accounts, so a refusal is reported and limits no
    /// user, unless the share is known to have restrictions. No failure lifts those.
    async fn read_share_acl(&self, permissions: &Permissions) -> Result<Option<Acl>, Stop> {
        let remembers = self.checks_traversal() && self.planner.has_reviews;
        let was_restricted = remembers && self.was_restricted().await?;
        let acl = match self.source.share_permissions().await {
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
            Err(error) if error.ends_run() => return Err(error.into()),
            Err(error) if error.kind == ErrorKind::AccessDenied && was_restricted => {
                let message = format!(
                    "{ALL_CLOSED}, because the SMB share has restrictions of its own that can no \
                     longer be read: {error}. {SHARE_ADVICE}"
                );
                lock(&self.errors).insert(String::new(), message);
                Some(Acl::default())
            }
            Err(error) if error.kind == ErrorKind::AccessDenied => {
                let message = format!(
                    "The SMB share's own permissions were not checked: {error}. Files are still \
                     synchronized, but users whom only the share restricts have more access in \
                     ScaiDrive. {SHARE_ADVICE} Otherwise, set the same restrictions on the folders."
                );
                lock(&self.errors).insert(String::new(), message);
                None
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
