//! Lets users work with what they create in a folder whose permissions are imported.
//!
//! A Unix mode is not inherited, and an item belongs to the connector's account at the source, not
//! to its author. Until a run has copied the item, an entry for `creator_owner` on its folder lets
//! the author edit it. From then on, the author has the rights of its owner at the source, for as
//! long as that is the account that created it.

use std::collections::BTreeMap;

use api_connectors_source::{Acl, AclEntry, Entry, Rights};
use api_ops::meta::command::connector::{ChangeAction, ImportedAcl, ImportedEntry};
use api_ops::meta::query::connector::Author;
use api_ops::meta::table::acl::{AppliesTo, Effect, Trustee};
use node_base::PermissionSet;

use super::Permissions;
use crate::lock;
use crate::run::Run;
use crate::run::error::Failure;
use crate::run::pass::Pass;
use crate::run::source_tree::hash;

/// Returns whether an item that a user creates in the folder may inherit too little to be used.
pub(super) fn needs_creator_entry(folder: &Acl<Trustee>) -> bool {
    const USE: u8 = Rights::READ | Rights::WRITE;
    let creates =
        |it: &&AclEntry<Trustee>| it.allow && it.this && it.rights.0 & Rights::CREATE != 0;
    folder.entries.iter().filter(creates).any(|it| !it.children || it.rights.0 & USE != USE)
}

/// The entry comes last, so that the folder's deny entries decide first.
pub(super) fn add_creator_entry(folder: &mut ImportedAcl) {
    folder.entries.push(ImportedEntry {
        layer: folder.entries.last().map_or(0, |last| last.layer),
        effect: Effect::Allow,
        trustee: Trustee::CreatorOwner,
        applies_to: AppliesTo::ChildrenOnly,
        permissions: PermissionSet::from_bits(Rights::EDIT).expect("they are our own bits"),
    });
}

impl Run {
    /// Translates an item's ACL for our users, and adds an entry for its author after all others.
    pub(super) async fn translate(
        &self,
        permissions: &Permissions,
        (path, entry): (&str, &Entry),
        acl: &Acl,
    ) -> Result<Acl<Trustee>, Failure> {
        let author = lock(&permissions.state).authors.get(path).copied();
        self.translate_for(permissions, author, entry, acl).await
    }

    pub(super) async fn translate_for(
        &self,
        permissions: &Permissions,
        author: Option<Author>,
        entry: &Entry,
        acl: &Acl,
    ) -> Result<Acl<Trustee>, Failure> {
        let unix_owner = acl.unix_owner.clone();
        let mut acl = Acl { unix_owner, ..permissions.identities.translate(acl) };
        let Some(Author { user, source_owner }) = author else { return Ok(acl) };
        let grant = match self.source.owner_grant(entry).await {
            Ok(grant) => grant.filter(|grant| hash(&grant.owner) == source_owner),
            Err(error) if error.ends_run() => return Err(error.into()),
            Err(_) => None,
        };
        if let Some(grant) = grant
            && self.memberships(permissions).await?.has_user(user)
        {
            let (principal, rights) = (Trustee::User(user), grant.rights);
            acl.entries.push(AclEntry {
                principal,
                allow: true,
                rights,
                this: true,
                children: false,
            });
        }
        Ok(acl)
    }
}

impl Pass<'_> {
    /// Returns the authors of the items that both sides have, by path.
    pub(super) fn authors(&self) -> BTreeMap<String, Author> {
        let authored = self.snapshot.items.iter().filter_map(|(path, item)| {
            let author = item.author?;
            self.is_listed(path, item).then(|| (path.clone(), author))
        });
        authored.collect()
    }

    /// Returns the action that records the author of an item which this pass has just created at
    /// the source. An item that merely has the same name there never gets one.
    pub(in crate::run) async fn keep_authored(
        &self,
        path: &str,
        entry: &Entry,
    ) -> Option<ChangeAction> {
        let item = self.snapshot.items.get(path).filter(|item| !item.is_imported)?;
        self.run.permissions.as_ref()?;
        // The write must be recorded even if this fails. The next request reports a lost source.
        let grant = self.run.source.owner_grant(entry).await.ok()??;
        Some(ChangeAction::KeepAuthored { item: item.id, source_owner: hash(&grant.owner) })
    }
}
