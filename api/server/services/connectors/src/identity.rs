//! Maps a source's principals to our users and groups, and translates ACLs with the result.

use std::collections::{BTreeMap, BTreeSet};

use api_connectors_source::{self as source, Acl, AclEntry, ItemAcl, PrincipalKind};
use api_ops::meta::command::connector::{ImportedAcl, ImportedEntry};
use api_ops::meta::query::connector::DirectoryEntry;
use api_ops::meta::table::acl::{AppliesTo, Effect, Trustee};
use api_ops::meta::table::connector::{IdentityMapping, IdentityMatching, MappingTarget};
use api_ops::meta::table::people::Principal;
use node_base::PermissionSet;
use unicode_normalization::UnicodeNormalization;

/// No signed-in user has this SID. Guests, in contrast, is a group that can have any member.
const ANONYMOUS_SID: &str = "S-1-5-7";

pub(crate) fn folded(text: &str) -> String {
    text.trim().to_lowercase().nfc().collect()
}

/// Finds a tenant's users and groups. A name that two of them have finds neither.
pub(crate) struct Directory {
    known: BTreeSet<Principal>,
    by_email: BTreeMap<String, Principal>,
    /// By whether it is a group, and by name.
    by_name: BTreeMap<(bool, String), Option<Principal>>,
    /// From the directory sync.
    by_sid: BTreeMap<String, Option<Principal>>,
}

impl Directory {
    pub(crate) fn new(entries: &[DirectoryEntry]) -> Self {
        let (mut by_email, mut by_name) = (BTreeMap::new(), BTreeMap::new());
        for DirectoryEntry { principal, name, email } in entries {
            by_email.extend(email.as_deref().map(|email| (folded(email), *principal)));
            by_name
                .entry((matches!(principal, Principal::Group(_)), folded(name)))
                .and_modify(|found| *found = None)
                .or_insert(Some(*principal));
        }
        let known = entries.iter().map(|entry| entry.principal).collect();
        Self { known, by_email, by_name, by_sid: BTreeMap::new() }
    }

    pub(crate) fn add_sids(&mut self, sids: Vec<(String, Principal)>) {
        for (sid, principal) in sids.into_iter().filter(|(_, ours)| self.known.contains(ours)) {
            self.by_sid.entry(sid).or_insert(Some(principal)).take_if(|first| *first != principal);
        }
    }

    pub(crate) fn has(&self, principal: Principal) -> bool {
        self.known.contains(&principal)
    }

    pub(crate) fn with_email(&self, email: &str) -> Option<Principal> {
        self.by_email.get(&folded(email)).copied()
    }

    pub(crate) fn with_name(&self, is_group: bool, name: &str) -> Option<Principal> {
        self.by_name.get(&(is_group, folded(name))).copied().flatten()
    }
}

pub(crate) struct IdentityMap {
    table: BTreeMap<String, MappingTarget>,
    directory: Directory,
    matching: IdentityMatching,
}

impl IdentityMap {
    pub(crate) fn new(
        table: &[IdentityMapping],
        directory: Directory,
        matching: IdentityMatching,
    ) -> Self {
        let table = table.iter().map(|row| (folded(&row.source), row.target)).collect();
        Self { table, directory, matching }
    }

    /// The table decides first, then the SID. A row whose user or group was deleted leaves the
    /// principal unmapped.
    pub(crate) fn target(&self, principal: &source::Principal) -> Option<MappingTarget> {
        let source::Principal { id, kind, account, display_name, email } = principal;
        let keys = [Some(id), account.as_ref(), email.as_ref(), display_name.as_ref()];
        match keys.into_iter().flatten().find_map(|key| self.table.get(&folded(key))) {
            Some(MappingTarget::Principal(ours)) if !self.directory.has(*ours) => return None,
            Some(target) => return Some(*target),
            None => {}
        }
        let found = match (kind, self.matching) {
            (PrincipalKind::Everyone, _) => return Some(MappingTarget::Everyone),
            _ if id == ANONYMOUS_SID => return Some(MappingTarget::NoUser),
            (_, IdentityMatching::TableOnly) => None,
            _ if self.directory.by_sid.contains_key(id) => self.directory.by_sid[id],
            (PrincipalKind::User, IdentityMatching::Email) => {
                self.directory.with_email(email.as_ref()?)
            }
            (PrincipalKind::User | PrincipalKind::Group, IdentityMatching::DisplayName) => {
                self.directory.with_name(*kind == PrincipalKind::Group, display_name.as_ref()?)
            }
            _ => None,
        };
        found.map(MappingTarget::Principal)
    }

    /// An unmapped allow is dropped. An unmapped deny applies to everyone, because any user could
    /// be the one that it means.
    pub(crate) fn translate(&self, acl: &Acl) -> Acl<Trustee> {
        let mut entries = Vec::new();
        for entry in &acl.entries {
            let principal = match self.target(&entry.principal) {
                Some(MappingTarget::Principal(principal)) => Trustee::from(principal),
                Some(MappingTarget::Everyone) => Trustee::Everyone,
                None if !entry.allow => Trustee::Everyone,
                Some(MappingTarget::NoUser) | None => continue,
            };
            let AclEntry { allow, rights, this, children, .. } = *entry;
            entries.push(AclEntry { principal, allow, rights, this, children });
        }
        Acl { entries, protected: acl.protected, unix_owner: None }
    }
}

/// Returns an item's entries in the form and order in which they are stored.
pub(crate) fn to_imported(acl: &ItemAcl<Trustee>) -> ImportedAcl {
    let mut merged = BTreeMap::new();
    for entry in &acl.entries {
        let effect = if entry.allow { Effect::Allow } else { Effect::Deny };
        let applies_to = match entry.applies_to {
            source::AppliesTo::ThisAndChildren => AppliesTo::ThisAndChildren,
            source::AppliesTo::ThisOnly => AppliesTo::ThisOnly,
            source::AppliesTo::ChildrenOnly => AppliesTo::ChildrenOnly,
        };
        *merged.entry((entry.layer, effect, entry.principal, applies_to)).or_insert(0) |=
            entry.rights.0;
    }
    let mut entries = Vec::new();
    for ((layer, effect, trustee, applies_to), bits) in merged {
        let permissions = PermissionSet::from_bits(bits & source::Rights::ALL);
        if let Some(permissions) = permissions.filter(|set| !set.is_empty()) {
            entries.push(ImportedEntry { layer, effect, trustee, applies_to, permissions });
        }
    }
    ImportedAcl { inherits: acl.inherits, entries }
}

#[cfg(test)]
pub(crate) mod tests {
    use api_connectors_source::{self as source, Acl, AclEntry, PrincipalKind, Rights};
    use api_ops::meta::query::connector::DirectoryEntry;
    use api_ops::meta::table::acl::{Effect, Trustee};
    use api_ops::meta::table::connector::{IdentityMapping, IdentityMatching, MappingTarget};
    use api_ops::meta::table::people::Principal;

    use super::{Directory, IdentityMap, to_imported};

    pub(crate) fn user(number: u128) -> Principal {
        Principal::User(number.into())
    }

    /// Users 1 to 3, of whom two share a name, and group 4.
    pub(crate) fn directory() -> Directory {
        let entry = |principal, name: &str, email: Option<&str>| DirectoryEntry {
            principal,
            name: name.to_owned(),
            email: email.map(str::to_owned),
        };
        Directory::new(&[
            entry(user(1), "Ann", Some("ann@example.org")),
            entry(user(2), "Kim", Some("kim@example.org")),
            entry(user(3), "kim", Some("kim2@example.org")),
            entry(Principal::Group(4.into()), "Büro, Nord", None),
        ])
    }

    fn principal(name: &str) -> source::Principal {
        source::Principal {
            id: format!("S-1-5-21-{name}"),
            kind: PrincipalKind::User,
            account: Some(format!("CORP\\{name}")),
            display_name: Some(name.to_owned()),
            email: Some(format!("{name}@EXAMPLE.org")),
        }
    }

    #[test]
    fn the_table_decides_first_and_an_ambiguous_name_has_no_match() {
        let row = |source: &str, target| IdentityMapping { source: source.to_owned(), target };
        let to = |number| MappingTarget::Principal(user(number));
        let table = [row("corp\\kim2", to(1)), row("CORP\\gone", to(9))];
        for (matching, name, expected) in [
            (IdentityMatching::Email, "kim", Some(to(2))),
            (IdentityMatching::Email, "kim2", Some(to(1))),
            (IdentityMatching::Email, "gone", None),
            (IdentityMatching::DisplayName, "ann", Some(to(1))),
            (IdentityMatching::DisplayName, "kim", None),
            (IdentityMatching::DisplayName, "Büro, Nord", None),
            (IdentityMatching::TableOnly, "ann", None),
        ] {
            let map = IdentityMap::new(&table, directory(), matching);
            assert_eq!(map.target(&principal(name)), expected, "{matching:?} {name}");
        }
    }

    #[test]
    fn a_synced_sid_decides_after_the_table_and_before_the_address() {
        let to = |number| Some(MappingTarget::Principal(user(number)));
        let table = [IdentityMapping { source: "x".to_owned(), target: MappingTarget::NoUser }];
        let sids = [("ann", 2), ("x", 2), ("kim", 1), ("kim", 3)];
        for (matching, name, expected) in [
            (IdentityMatching::Email, "ann", to(2)),
            (IdentityMatching::Email, "x", Some(MappingTarget::NoUser)),
            (IdentityMatching::Email, "kim", None),
            (IdentityMatching::TableOnly, "ann", None),
        ] {
            let mut directory = directory();
            directory.add_sids(sids.map(|(name, id)| (principal(name).id, user(id))).into());
            let map = IdentityMap::new(&table, directory, matching);
            assert_eq!(map.target(&principal(name)), expected, "{matching:?} {name}");
        }
    }

    #[test]
    fn names_match_in_any_case_and_unicode_form() {
        let found = directory().with_name(true, "BU\u{308}RO, Nord");
        assert_eq!(found, Some(Principal::Group(4.into())));
    }

    #[test]
    fn an_unmapped_allow_grants_nothing_and_an_unmapped_deny_denies_everyone() {
        let table =
            [IdentityMapping { source: "former".to_owned(), target: MappingTarget::NoUser }];
        let map = IdentityMap::new(&table, directory(), IdentityMatching::Email);
        let entry = |name, allow| AclEntry {
            principal: principal(name),
            allow,
            rights: Rights(Rights::READ),
            this: true,
            children: true,
        };
        let entries =
            vec![entry("former", false), entry("x", false), entry("y", true), entry("ann", true)];
        let acl = map.translate(&Acl { entries, protected: true, unix_owner: None });
        let acl = to_imported(&acl.relative_to(None, true));
        let found: Vec<_> = acl.entries.iter().map(|entry| (entry.effect, entry.trustee)).collect();
        assert_eq!(found, [(Effect::Deny, Trustee::Everyone), (Effect::Allow, user(1).into())]);
    }
}
