//! Permissions in a form that is the same for every source.
//!
//! A source reports the complete list of each item, because Windows stores inherited entries on
//! every item and has inheritance flags that we lack. [`Acl::relative_to`] turns that list into an
//! item's own entries, using inheritance wherever it gives the same result.

/// The bits are those of our own permissions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rights(pub u8);

impl Rights {
    pub const READ: u8 = 1;
    pub const WRITE: u8 = 2;
    pub const DELETE: u8 = 4;
    pub const CREATE: u8 = 8;
    pub const SHARE: u8 = 16;
    pub const MANAGE_PERMISSIONS: u8 = 32;
    pub const ALL: u8 = 63;
    /// All but passing access on to others.
    pub const EDIT: u8 = Self::READ | Self::WRITE | Self::DELETE | Self::CREATE;
    /// Passing through a folder of an SMB share. We have no such permission.
    pub const TRAVERSE: u8 = 64;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum PrincipalKind {
    User,
    Group,
    /// Every signed-in user of the organization.
    Everyone,
    /// The server does not know the id.
    Unknown,
}

/// A user or group of the source.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Principal {
    /// A SID such as `S-1-5-21-1-2-3-1001`, an Entra object id, or `sitegroup:` and a number.
    pub id: String,
    pub kind: PrincipalKind,
    /// `DOMAIN\name` for SMB, the login name for SharePoint.
    pub account: Option<String>,
    /// For SMB, the account name without its domain.
    pub display_name: Option<String>,
    pub email: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct AclEntry<P = Principal> {
    pub principal: P,
    pub allow: bool,
    pub rights: Rights,
    /// Whether it applies to the item itself.
    pub this: bool,
    /// Whether it applies to everything below the folder.
    pub children: bool,
}

/// All entries of one item, inherited ones included. The first that names a right decides it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Acl<P = Principal> {
    pub entries: Vec<AclEntry<P>>,
    /// Inheritance is switched off at the source.
    pub protected: bool,
    /// The owner, as in [`Principal::id`], if the entries stand for a Unix mode or a POSIX ACL.
    pub unix_owner: Option<String>,
}

/// What an item's owner may do because it is the owner, and another user who had created the item
/// could therefore do too.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OwnerGrant {
    /// As in [`Principal::id`].
    pub owner: String,
    pub rights: Rights,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppliesTo {
    ThisAndChildren,
    ThisOnly,
    ChildrenOnly,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ItemAclEntry<P = Principal> {
    pub principal: P,
    pub allow: bool,
    pub rights: Rights,
    pub applies_to: AppliesTo,
    /// Lower layers decide first, and within a layer a deny comes before an allow.
    pub layer: u16,
}

/// What to store on an item. Entries are unique by principal, type, `applies_to` and layer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ItemAcl<P = Principal> {
    pub inherits: bool,
    pub entries: Vec<ItemAclEntry<P>>,
}

impl<P> Default for Acl<P> {
    fn default() -> Self {
        Self { entries: Vec::new(), protected: false, unix_owner: None }
    }
}

impl Acl {
    /// Adds the deny entries that a Unix mode implies. Samba shows a mode as allow entries, which
    /// add up, but the kernel uses only the first class that matches: the owner, a named user, the
    /// groups, or the others (`acl(5)`). Mode 604 therefore excludes the group.
    pub(crate) fn apply_unix_precedence(&mut self, owner: &str) {
        const MODE: u8 =
            Rights::READ | Rights::WRITE | Rights::CREATE | Rights::SHARE | Rights::TRAVERSE;
        const NAMED_USERS: u8 = 1;
        let class = |entry: &AclEntry| match entry.principal.kind {
            _ if entry.principal.id == owner => 0,
            PrincipalKind::User | PrincipalKind::Unknown => NAMED_USERS,
            PrincipalKind::Group => 2,
            PrincipalKind::Everyone => 3,
        };
        let effective = || self.entries.iter().filter(|entry| entry.this);
        let sum = |sum: u8, entry: &AclEntry| sum | entry.rights.0;
        let mut denies = Vec::new();
        for entry in effective() {
            let own = effective().filter(|other| other.principal == entry.principal).fold(0, sum);
            let later = effective().filter(|other| class(other) > class(entry)).fold(0, sum);
            let rights = Rights(later & !own & MODE);
            if rights.0 != 0 {
                denies.push(AclEntry { allow: false, rights, children: false, ..entry.clone() });
            }
        }
        if !denies.is_empty() {
            self.entries.extend(denies);
            // The rights of a user's groups add up, so their denies come after all their allows.
            self.entries.sort_by_key(|it| (class(it), it.allow == (class(it) <= NAMED_USERS)));
        }
    }
}

impl<P: Clone + PartialEq> Acl<P> {
    /// Returns what to store on an item so that it grants exactly what this list does, given that
    /// the same was done for its parent. The base folder has no `parent` and does not inherit.
    pub fn relative_to(&self, parent: Option<&Self>, is_folder: bool) -> ItemAcl<P> {
        let parent = parent.filter(|_| !self.protected);
        let own = parent.and_then(|parent| self.without_inherited(parent, is_folder));
        let mut item = ItemAcl { inherits: own.is_some(), entries: Vec::new() };
        let (mut layer, mut after_allow) = (0_u16, false);
        for entry in own.unwrap_or_else(|| self.entries.iter().collect()) {
            let applies_to = match (entry.this, entry.children && is_folder) {
                (true, false) if is_folder => AppliesTo::ThisOnly,
                (true, _) => AppliesTo::ThisAndChildren,
                (false, true) => AppliesTo::ChildrenOnly,
                (false, false) => continue,
            };
            layer = layer.saturating_add(u16::from(after_allow && !entry.allow));
            after_allow = entry.allow;
            let same = item.entries.iter_mut().find(|other| {
                (other.layer, other.allow, other.applies_to) == (layer, entry.allow, applies_to)
                    && other.principal == entry.principal
            });
            match same {
                Some(same) => same.rights.0 |= entry.rights.0,
                None => item.entries.push(ItemAclEntry {
                    principal: entry.principal.clone(),
                    allow: entry.allow,
                    rights: entry.rights,
                    applies_to,
                    layer,
                }),
            }
        }
        item
    }

    /// Returns the entries that remain when the parent's are inherited, or `None` if inheriting
    /// would add an entry or change the order of an allow and a deny.
    fn without_inherited(&self, parent: &Self, is_folder: bool) -> Option<Vec<&AclEntry<P>>> {
        let mut handed_down = parent.entries.iter().rev().filter(|entry| entry.children).peekable();
        let mut own: Vec<&AclEntry<P>> = Vec::new();
        for entry in self.entries.iter().rev() {
            let inherited = handed_down.next_if(|above| {
                (above.allow, above.rights) == (entry.allow, entry.rights)
                    && above.principal == entry.principal
                    && entry.this
                    && (entry.children || !is_folder)
            });
            if inherited.is_none() {
                own.push(entry);
            } else if own.iter().any(|later| later.allow != entry.allow) {
                return None;
            }
        }
        own.reverse();
        handed_down.peek().is_none().then_some(own)
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::{Strategy, any};
    use proptest::{prop_assert_eq, proptest};

    use super::{Acl, AclEntry, AppliesTo, ItemAcl, Principal, PrincipalKind, Rights};

    fn entry((id, allow, rights, scope): (u8, bool, u8, u8)) -> AclEntry {
        let (id, kind) = (id.to_string(), PrincipalKind::Group);
        let principal = Principal { id, kind, account: None, display_name: None, email: None };
        let (this, children) = (scope != 0, scope != 1);
        AclEntry { principal, allow, rights: Rights(rights), this, children }
    }

    /// An item's own entries, and whether it also has those that its parent hands down.
    fn level() -> impl Strategy<Value = (Vec<AclEntry>, bool)> {
        (vec((0..3_u8, any::<bool>(), 1..4_u8, 0..4_u8).prop_map(entry), 0..4), any::<bool>())
    }

    /// Decides as our permission check does: the nearest item first, by layer, a deny first.
    fn decide(chain: &[ItemAcl], applies: impl Fn(&Principal, Rights) -> bool) -> Option<bool> {
        for (distance, item) in chain.iter().rev().enumerate() {
            let excluded =
                if distance == 0 { AppliesTo::ChildrenOnly } else { AppliesTo::ThisOnly };
            let entries = item.entries.iter().filter(|entry| entry.applies_to != excluded);
            let entries = entries.filter(|entry| applies(&entry.principal, entry.rights));
            let first = entries.map(|entry| (entry.layer, entry.allow)).min();
            if first.is_some() || !item.inherits {
                return first.map(|first| first.1);
            }
        }
        None
    }

    #[test]
    fn only_the_first_matching_class_of_a_unix_mode_counts() {
        let bits = [Rights::TRAVERSE, Rights::WRITE, Rights::READ];
        for mode in 0..0o1000_u16 {
            let rights = |class: u8| -> u8 {
                let digit = mode >> (6 - 3 * class);
                (0..3).filter(|bit| (digit >> bit) & 1 == 1).map(|bit| bits[bit]).sum()
            };
            let entries = [2, 0, 1].map(|class| entry((class, true, rights(class), 1))).to_vec();
            let mut acl = Acl { entries, protected: true, unix_owner: None };
            acl.entries[0].principal.kind = PrincipalKind::Everyone;
            acl.apply_unix_precedence("0");
            for (token, class) in [("012", 0), ("02", 0), ("12", 1), ("2", 2)] {
                let is_allowed = |right: &u8| {
                    let mut own = acl.entries.iter().filter(|it| token.contains(&it.principal.id));
                    own.find(|it| it.rights.0 & right != 0).is_some_and(|it| it.allow)
                };
                let found: u8 = bits.into_iter().filter(is_allowed).sum();
                assert_eq!(found, rights(class), "{mode:o} for {token}");
            }
        }
    }

    proptest! {
        #[test]
        fn inheritance_grants_what_each_complete_list_does(levels in vec(level(), 1..5)) {
            let (mut parent, mut chain) = (None::<Acl>, Vec::new());
            for (depth, (mut entries, inherits)) in levels.into_iter().enumerate() {
                let above = parent.iter().flat_map(|parent| &parent.entries);
                let above = above.filter(|entry| inherits && entry.children);
                entries.extend(above.map(|entry| AclEntry { this: true, ..entry.clone() }));
                let acl = Acl { entries, ..Acl::default() };
                chain.push(acl.relative_to(parent.as_ref(), depth < 3));
                for (outsider, right) in [("0", 1), ("1", 2), ("2", 1), ("", 2)] {
                    let applies = |who: &Principal, rights: Rights| {
                        who.id != outsider && rights.0 & right != 0
                    };
                    let mut own = acl.entries.iter().filter(|entry| entry.this);
                    let first = own.find(|entry| applies(&entry.principal, entry.rights));
                    prop_assert_eq!(decide(&chain, applies), first.map(|entry| entry.allow));
                }
                parent = Some(acl);
            }
        }
    }
}
