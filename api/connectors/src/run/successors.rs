//! Finds the new items that are named as a backup or temporary file of one that is private at the
//! source. Without `sync_permissions`, the share has no restriction to carry over to them.

use std::collections::BTreeSet;

use api_connectors_source::{Acl, AclEntry, PrincipalKind, Rights};
use api_ops::meta::table::item::ItemId;
use api_sync_core::{Step, join, split};
use node_base::name_forms;

use super::copies::original_names;
use super::error::Stop;
use super::pass::Pass;

fn read_entries(acl: &Acl, allow: bool) -> impl Iterator<Item = &AclEntry> {
    acl.entries.iter().filter(move |it| it.allow == allow && it.rights.0 & Rights::READ != 0)
}

/// Returns whether an item may exclude someone who could read a new item in its folder.
fn is_narrower(item: &Acl, folder: &Acl) -> bool {
    let is_inherited = |deny: &AclEntry| {
        read_entries(folder, false).any(|it| it.children && it.principal.id == deny.principal.id)
    };
    // Without inheritable entries, the folder's Unix mode stands in for that of a new item.
    let passes_on = read_entries(folder, true).any(|it| it.children);
    let is_kept = |allow: &AclEntry| {
        // The owner of a Unix folder is not named on other users' files.
        (!allow.children && (passes_on || allow.principal.kind == PrincipalKind::User))
            || read_entries(item, true).any(|it| {
                it.principal.kind == PrincipalKind::Everyone
                    || it.principal.id == allow.principal.id
            })
    };
    !(read_entries(item, false).all(is_inherited) && read_entries(folder, true).all(is_kept))
}

impl Pass<'_> {
    /// Returns those of the items that `steps` create at the source which have one of the exact
    /// names of a private file's copies.
    pub(super) async fn find_successors(&self, steps: &[Step]) -> Result<BTreeSet<ItemId>, Stop> {
        let mut found = BTreeSet::new();
        if !self.run.planner.has_reviews || self.run.permissions.is_some() || steps.is_empty() {
            return Ok(found);
        }
        for step in steps {
            let (Step::Download { path, over: None, .. } | Step::MakeLocalFolder { path, .. }) =
                step
            else {
                continue;
            };
            let Some(item) = self.snapshot.items.get(path) else { continue };
            // A conflict copy gets its original's permissions.
            if item.is_imported || item.author.is_some() || !original_names(path).is_empty() {
                continue;
            }
            let (folder, name) = split(path);
            let documents = name_forms::documents(name).into_iter().map(|it| join(folder, &it));
            if Box::pin(self.is_any_private(documents.collect())).await? {
                found.insert(item.id);
            }
        }
        Ok(found)
    }

    /// Permissions that cannot be read count as private.
    async fn is_any_private(&self, paths: Vec<String>) -> Result<bool, Stop> {
        let source = &self.run.source;
        for path in paths {
            let entries = self.entry(&path).ok().zip(self.entry(split(&path).0).ok());
            let Some((item, folder)) = entries else { continue };
            match (source.permissions(&item).await, source.permissions(&folder).await) {
                (Ok(item), Ok(folder)) if !is_narrower(&item, &folder) => {}
                (Err(error), _) | (_, Err(error)) if error.ends_run() => return Err(error.into()),
                _ => return Ok(true),
            }
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use api_connectors_source::{Acl, AclEntry, Principal, PrincipalKind, Rights};

    /// Each word is a group. `-` denies, and `*` is inheritable.
    fn acl(text: &str) -> Acl {
        let entries = text.split(' ').map(|word| {
            let (id, kind) = (word.trim_matches(['-', '*']).to_owned(), PrincipalKind::Group);
            let principal = Principal { id, kind, account: None, display_name: None, email: None };
            let (allow, children) = (!word.starts_with('-'), word.ends_with('*'));
            AclEntry { principal, allow, rights: Rights(Rights::READ), this: true, children }
        });
        Acl { entries: entries.collect(), protected: false }
    }

    #[test]
    fn an_item_is_compared_with_what_a_new_one_would_get() {
        for (item, folder, expected) in [
            ("team", "team* staff", false),
            ("team", "team* staff*", true),
            ("team", "team staff", true),
            ("-temps team", "-temps* team*", false),
            ("-temps team", "-temps team*", true),
        ] {
            assert_eq!(super::is_narrower(&acl(item), &acl(folder)), expected, "{folder}");
        }
    }
}
