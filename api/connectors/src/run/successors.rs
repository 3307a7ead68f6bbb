//! Finds new items that may have the content of one that is private at the source, such as its
//! backup, or the same document renamed and edited on a device. Without `sync_permissions`, the
//! share has no restriction to carry over to them.

use std::collections::{BTreeMap, BTreeSet};

use api_connectors_source::{Acl, AclEntry, PrincipalKind, Rights};
use api_ops::meta::table::item::ItemId;
use api_sync_core::{Step, join, split};
use node_base::save_names;

use super::copies::original_names;
use super::error::Stop;
use super::pass::Pass;
use crate::lock;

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
    /// Returns those of the items that `steps` create at the source which are named after a
    /// private item, or have the folder or the name of one that has disappeared.
    pub(super) async fn find_successors(&self, steps: &[Step]) -> Result<BTreeSet<ItemId>, Stop> {
        let mut found = BTreeSet::new();
        if !self.run.planner.has_reviews || self.run.permissions.is_some() || steps.is_empty() {
            return Ok(found);
        }
        let mut removed = self.removed_by_folder();
        let mut removed_by_name: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for path in removed.values().flatten() {
            removed_by_name.entry(split(path).1.to_owned()).or_default().push(path.clone());
        }
        let mut suspect_names: BTreeSet<&str> = BTreeSet::new();
        let mut suspect_folders: BTreeSet<&str> = BTreeSet::new();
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
            if let Some(paths) = removed.remove(folder)
                && Box::pin(self.is_any_private(paths)).await?
            {
                suspect_folders.insert(folder);
            }
            if let Some(paths) = removed_by_name.remove(name)
                && Box::pin(self.is_any_private(paths)).await?
            {
                suspect_names.insert(name);
            }
            if suspect_folders.contains(folder)
                || suspect_names.contains(name)
                || Box::pin(self.is_any_private(self.originals_by_name(path))).await?
            {
                found.insert(item.id);
            }
        }
        Ok(found)
    }

    /// Returns the recorded paths whose items have left the target folder.
    fn removed_by_folder(&self) -> BTreeMap<&str, Vec<String>> {
        let present: BTreeSet<ItemId> = self.snapshot.items.values().map(|item| item.id).collect();
        let mut removed: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for (path, (id, _)) in &self.snapshot.records {
            if !present.contains(id) {
                removed.entry(split(path).0).or_default().push(path.clone());
            }
        }
        removed
    }

    fn originals_by_name(&self, path: &str) -> Vec<String> {
        let (folder, name) = split(path);
        let mut paths: Vec<String> =
            save_names::originals(name).iter().map(|name| join(folder, name)).collect();
        if let Some(stem) = save_names::original_stem(name) {
            let prefix = format!("{}.", join(folder, stem));
            let tree = lock(&self.run.tree);
            let later = tree.entries.range(prefix.clone()..).map(|(path, _)| path);
            let named = later.take_while(|path| path.starts_with(&prefix));
            paths.extend(named.filter(|path| split(path).0 == folder).cloned());
        }
        paths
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
