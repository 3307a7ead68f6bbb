//! NT security descriptors (MS-DTYP 2.4.6), and their translation to our permissions.
//!
//! ```text
//! descriptor  revision u8, unused u8, control u16, offsets of owner, group, SACL, DACL: 4 x u32
//! ACL         revision u8, unused u8, size u16, count u16, unused u16, entries
//! entry       type u8, flags u8, size u16, mask u32, SID
//! SID         revision u8, count u8, authority: 6 bytes big-endian, count x u32
//! ```

use std::fmt;

use crate::acl::{OwnerGrant, Rights};
use crate::error::SourceError;

const DACL_PRESENT: u16 = 0x0004;
const DACL_AUTO_INHERIT_REQUIRED: u16 = 0x0100;
const DACL_AUTO_INHERITED: u16 = 0x0400;
const DACL_PROTECTED: u16 = 0x1000;
const SELF_RELATIVE: u16 = 0x8000;

const OBJECT_INHERIT: u8 = 0x1;
const CONTAINER_INHERIT: u8 = 0x2;
const NO_PROPAGATE: u8 = 0x4;
const INHERIT_ONLY: u8 = 0x8;

const GENERIC_ALL: u32 = 0x1000_0000;
const GENERIC_EXECUTE: u32 = 0x2000_0000;
const GENERIC_WRITE: u32 = 0x4000_0000;
const GENERIC_READ: u32 = 0x8000_0000;
/// The NT rights that stand for each of ours.
const RIGHTS: [(u32, u8); 6] = [
    (0x1 | GENERIC_READ, Rights::READ),
    (0x2 | GENERIC_WRITE, Rights::WRITE | Rights::CREATE),
    (0x1_0000, Rights::DELETE),
    (0x4_0000, Rights::SHARE | Rights::MANAGE_PERMISSIONS),
    (0x20 | GENERIC_EXECUTE, Rights::TRAVERSE),
    (GENERIC_ALL, Rights::ALL | Rights::TRAVERSE),
];
const ADD_SUBDIRECTORY: u32 = 0x4;

/// A security identifier in its binary form, with a checked length.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Sid(Vec<u8>);

impl Sid {
    fn parse(bytes: &[u8]) -> Option<Self> {
        let [1, count @ 0..=15, ..] = bytes else { return None };
        Some(Self(bytes.get(..8 + 4 * usize::from(*count))?.to_vec()))
    }

    fn well_known(authority: u8, number: u8) -> Self {
        Self(vec![1, 1, 0, 0, 0, 0, 0, authority, number, 0, 0, 0])
    }

    pub(super) fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns the name of a SID that every signed-in network user has.
    pub(super) fn everyone_name(&self) -> Option<&'static str> {
        match self.0.as_slice() {
            [1, 1, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0] => Some("Everyone"),
            [1, 1, 0, 0, 0, 0, 0, 5, 2, 0, 0, 0] => Some("Network"),
            [1, 1, 0, 0, 0, 0, 0, 5, 11, 0, 0, 0] => Some("Authenticated Users"),
            _ => None,
        }
    }
}

impl fmt::Display for Sid {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let authority = self.0[2..8].iter().fold(0, |sum, byte| (sum << 8) | u64::from(*byte));
        write!(formatter, "S-1-{authority}")?;
        let numbers = self.0[8..].as_chunks::<4>().0;
        numbers.iter().try_for_each(|number| write!(formatter, "-{}", u32::from_le_bytes(*number)))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Ace {
    kind: u8,
    flags: u8,
    /// What follows the entry's header.
    body: Vec<u8>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Descriptor {
    owner: Option<Sid>,
    group: Option<Sid>,
    pub(super) protected: bool,
    /// `None` grants everything to everyone. An empty list grants nothing.
    dacl: Option<Vec<Ace>>,
}

/// An entry in our terms, for a SID that has no name yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Rule {
    pub(super) sid: Sid,
    pub(super) allow: bool,
    pub(super) rights: Rights,
    pub(super) this: bool,
    pub(super) children: bool,
}

impl Descriptor {
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, SourceError> {
        parse(bytes).ok_or_else(malformed)
    }

    /// A share's list is never a Unix mode. Without a group, it is not taken for one.
    ///
    /// Samba does not expand generic rights when it checks this list, so they allow nothing. Its
    /// default list and those of user shares have the specific rights too (`sharesec.c`).
    pub(super) fn parse_for_share(bytes: &[u8]) -> Result<Self, SourceError> {
        const GENERIC: u32 = GENERIC_ALL | GENERIC_EXECUTE | GENERIC_WRITE | GENERIC_READ;
        let mut share = Self { group: None, ..Self::parse(bytes)? };
        for ace in share.dacl.iter_mut().flatten().filter(|ace| ace.kind == 0) {
            let mask = ace.body.first_chunk_mut::<4>().ok_or_else(malformed)?;
            *mask = (u32::from_le_bytes(*mask) & !GENERIC).to_le_bytes();
        }
        Ok(share)
    }

    pub(super) fn has_dacl_of(&self, other: &Self) -> bool {
        self.protected == other.protected && self.dacl == other.dacl
    }

    /// Returns the owner if the list has the form that Samba gives a Unix mode or a POSIX ACL: only
    /// allow entries, with one each for the owner, the group and everyone, even if it is empty.
    pub(super) fn unix_owner(&self) -> Option<&Sid> {
        let (dacl, owner, group) =
            (self.dacl.as_ref()?, self.owner.as_ref()?, self.group.as_ref()?);
        let has_entry = |sid: &Sid| {
            let mut effective = dacl.iter().filter(|ace| ace.flags & INHERIT_ONLY == 0);
            effective.any(|ace| ace.body.get(4..) == Some(sid.as_bytes()))
        };
        let has_classes = [owner, group, &Sid::well_known(1, 0)].into_iter().all(has_entry);
        (has_classes && dacl.iter().all(|ace| ace.kind == 0)).then_some(owner)
    }

    /// Translates the list and keeps its order. Where our model has no equivalent, an allow is
    /// narrowed and a deny is widened.
    pub(super) fn rules(&self) -> Result<Vec<Rule>, SourceError> {
        let Some(dacl) = &self.dacl else {
            let (sid, rights) = (Sid::well_known(1, 0), Rights(Rights::ALL | Rights::TRAVERSE));
            return Ok(vec![Rule { sid, allow: true, rights, this: true, children: true }]);
        };
        let mut rules: Vec<Rule> = Vec::new();
        // In a Unix mode, an entry without rights excludes its principal.
        let is_unix = self.unix_owner().is_some();
        for ace in dacl {
            let rule = self.rule(ace)?.filter(|rule| is_unix || rule.rights.0 != 0);
            let Some(mut rule) = rule else { continue };
            if is_unix && !rule.children {
                rule.rights.0 |= self.implied_by_mode(&rule);
            }
            // Windows splits an inherited entry with generic rights into two.
            let half = rules.last_mut().filter(|last| {
                (&last.sid, last.allow, last.rights) == (&rule.sid, rule.allow, rule.rights)
            });
            match half {
                Some(half) => {
                    half.this |= rule.this;
                    half.children |= rule.children;
                }
                None => rules.push(rule),
            }
        }
        Ok(rules)
    }

    /// Samba shows "Change permissions" only for `rwx`, which a folder has and its documents lack.
    /// The owner can change any mode, and `rw` shares a file as `rwx` shares its folder.
    fn implied_by_mode(&self, rule: &Rule) -> u8 {
        const USE: u8 = Rights::READ | Rights::WRITE;
        let owner_rights = Sid::well_known(3, 4);
        let limits_owner = |ace: &Ace| ace.body.get(4..) == Some(owner_rights.as_bytes());
        if !rule.this || self.dacl.iter().flatten().any(limits_owner) {
            0
        } else if self.owner.as_ref() == Some(&rule.sid) {
            Rights::SHARE | Rights::MANAGE_PERMISSIONS
        } else if rule.rights.0 & (USE | Rights::TRAVERSE) == USE {
            Rights::SHARE
        } else {
            0
        }
    }

    /// Returns the owner's part of a Unix mode, or what the owner has through a `CREATOR OWNER`
    /// entry of the `folder` that the item inherits from.
    pub(super) fn owner_grant(
        &self,
        folder: Option<&Self>,
    ) -> Result<Option<OwnerGrant>, SourceError> {
        let Some(owner) = &self.owner else { return Ok(None) };
        let own = self.rules()?.into_iter().filter(|it| it.sid == *owner && it.allow && it.this);
        let mut rights = own.fold(0, |sum, rule| sum | rule.rights.0);
        if self.unix_owner().is_none() {
            rights &= folder.map_or(0, Self::creator_owner_rights) & !Rights::SHARE;
        } else if rights & Rights::WRITE != 0 {
            // Even a folder with the sticky bit lets an owner delete.
            rights |= Rights::DELETE;
        }
        let rights = Rights(rights & !Rights::MANAGE_PERMISSIONS);
        Ok((rights.0 != 0).then(|| OwnerGrant { owner: owner.to_string(), rights }))
    }

    fn creator_owner_rights(&self) -> u8 {
        let creator_owner = Sid::well_known(3, 0);
        let allows = self.dacl.iter().flatten().filter(|ace| ace.kind == 0);
        let inherited = allows.filter(|ace| ace.flags & (OBJECT_INHERIT | CONTAINER_INHERIT) != 0);
        inherited
            .filter_map(|ace| ace.body.split_first_chunk::<4>())
            .filter(|(_, sid)| *sid == creator_owner.as_bytes())
            .fold(0, |sum, (mask, _)| sum | to_rights(u32::from_le_bytes(*mask)))
    }

    fn rule(&self, ace: &Ace) -> Result<Option<Rule>, SourceError> {
        let allow = match ace.kind {
            0 => true,
            // A conditional deny counts as if its condition held.
            1 | 10 => false,
            // Object and conditional allows grant nothing.
            4 | 5 | 9 | 11 => return Ok(None),
            _ => return Err(malformed()),
        };
        let (mask, sid) = ace.body.split_first_chunk::<4>().ok_or_else(malformed)?;
        let (mask, mut sid) = (u32::from_le_bytes(*mask), Sid::parse(sid).ok_or_else(malformed)?);
        let mut rights = to_rights(mask);
        if !allow && mask & ADD_SUBDIRECTORY != 0 {
            rights |= Rights::CREATE;
        }
        let this = ace.flags & INHERIT_ONLY == 0;
        let both = OBJECT_INHERIT | CONTAINER_INHERIT;
        let mut children =
            if allow { ace.flags & (both | NO_PROPAGATE) == both } else { ace.flags & both != 0 };
        if sid == Sid::well_known(3, 0) || sid == Sid::well_known(3, 1) {
            // CREATOR OWNER and CREATOR GROUP are templates: each child has its own entry.
            return Ok(None);
        }
        if sid == Sid::well_known(3, 4) {
            // OWNER RIGHTS stands for another user on each child.
            let Some(owner) = &self.owner else { return Ok(None) };
            (sid, children) = (owner.clone(), false);
        }
        let rule = Rule { sid, allow, rights: Rights(rights), this, children };
        Ok((this || children).then_some(rule))
    }
}

fn to_rights(mask: u32) -> u8 {
    RIGHTS.iter().filter(|(theirs, _)| mask & theirs != 0).fold(0, |sum, (_, ours)| sum | ours)
}

fn malformed() -> SourceError {
    SourceError::malformed("security descriptor")
}

fn u16_at(bytes: &[u8], offset: usize) -> Option<u16> {
    Some(u16::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

fn parse(bytes: &[u8]) -> Option<Descriptor> {
    let header: &[u8; 20] = bytes.first_chunk()?;
    let control = u16_at(header, 2)?;
    if header[0] != 1 || control & SELF_RELATIVE == 0 {
        return None;
    }
    let offset = |field: usize| u32::from_le_bytes(header.as_chunks::<4>().0[field]) as usize;
    let part = |offset: usize| bytes.get(offset..).filter(|_| offset >= header.len());
    let owner = match offset(1) {
        0 => None,
        at => Some(Sid::parse(part(at)?)?),
    };
    let group = match offset(2) {
        0 => None,
        at => Some(Sid::parse(part(at)?)?),
    };
    let dacl = match (control & DACL_PRESENT != 0, offset(4)) {
        (_, 0) => None,
        (true, at) => Some(parse_acl(part(at)?)?),
        // Reading this as "no list" would grant everything.
        (false, _) => return None,
    };
    Some(Descriptor { owner, group, protected: control & DACL_PROTECTED != 0, dacl })
}

fn parse_acl(bytes: &[u8]) -> Option<Vec<Ace>> {
    let mut rest = bytes.get(8..usize::from(u16_at(bytes, 2)?))?;
    let mut entries = Vec::new();
    for _ in 0..u16_at(bytes, 4)? {
        let (entry, after) = rest.split_at_checked(usize::from(u16_at(rest, 2)?))?;
        let [kind, flags, _, _, body @ ..] = entry else { return None };
        entries.push(Ace { kind: *kind, flags: *flags, body: body.to_vec() });
        rest = after;
    }
    Some(entries)
}

/// Prepares a descriptor for another file. A server keeps the "inherited" marks only on request.
pub(super) fn for_setting(descriptor: &[u8]) -> Vec<u8> {
    let mut bytes = descriptor.to_vec();
    if let Some(control) = u16_at(descriptor, 2).filter(|bits| bits & DACL_AUTO_INHERITED != 0) {
        bytes[2..4].copy_from_slice(&(control | DACL_AUTO_INHERIT_REQUIRED).to_le_bytes());
    }
    bytes
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::{ProptestConfig, Strategy, any};
    use proptest::sample::{Index, select};
    use proptest::test_runner::RngSeed;
    use proptest::{prop_assert, prop_assert_eq, proptest};
    use tests_remote::Ace;

    use super::{Descriptor, Rule, for_setting};
    use crate::smb::accounts::parse_account;
    use crate::smb::attributes::{names_alternate_stream, parse_directory, parse_maximal_access};
    use crate::{Rights, SourceError};

    const SIDS: [&str; 4] = ["S-1-1-0", "S-1-5-21-1-2-3-1001", "S-1-22-2-7", "S-1-5-32-544"];

    fn rules(bytes: &[u8]) -> Result<Vec<Rule>, SourceError> {
        Descriptor::parse(bytes)?.rules()
    }

    fn entries() -> impl Strategy<Value = Vec<Ace>> {
        let parts = (any::<bool>(), select(&SIDS[..]), 0..=Ace::FULL, 0..32_u8);
        let entry = |(allow, sid, mask, flags)| Ace { allow, ..Ace::allow(sid, mask, flags) };
        vec(parts.prop_map(entry), 0..8)
    }

    #[test]
    fn an_allow_is_narrowed_and_a_deny_is_widened() {
        let check = |ace: Ace, expected: Option<(u8, bool, bool)>| {
            let rules = rules(&Ace::descriptor(false, std::slice::from_ref(&ace))).unwrap();
            let rule = rules.first().map(|rule| (rule.rights.0, rule.this, rule.children));
            assert_eq!(rule, expected, "{ace:?}");
        };
        let pass = Rights::TRAVERSE;
        let (write, once) = (Rights::WRITE | Rights::CREATE, Ace::BOTH | Ace::NO_PROPAGATE);
        check(Ace::allow("bob", Ace::FULL, Ace::BOTH), Some((Rights::ALL | pass, true, true)));
        check(Ace::allow("bob", Ace::READ, Ace::FILES), Some((Rights::READ | pass, true, false)));
        check(Ace::allow("bob", 0x8000_0000, once), Some((Rights::READ, true, false)));
        check(Ace::deny("bob", Ace::WRITE, Ace::FILES), Some((write, true, true)));
        check(Ace::deny("bob", 0x4, Ace::BOTH | Ace::INHERIT_ONLY), Some((8, false, true)));
        check(Ace::allow("bob", 0x4, 0), None);
        check(Ace::allow("S-1-3-0", Ace::FULL, Ace::BOTH), None);
    }

    #[test]
    fn only_a_missing_list_grants_everything() {
        let mut bytes = Ace::descriptor(false, &[]);
        assert_eq!(rules(&bytes).unwrap(), []);
        bytes[2] = 0;
        assert!(rules(&bytes).is_err());
        bytes[16] = 0;
        assert_eq!(rules(&bytes).unwrap()[0].sid.to_string(), "S-1-1-0");
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 2000,
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn the_first_entry_that_names_a_right_still_decides_it(
            entries in entries(),
            token in vec(select(&SIDS[..]), 1..4),
            protected: bool,
        ) {
            let bytes = Ace::descriptor(protected, &entries);
            prop_assert_eq!(Descriptor::parse(&bytes)?.protected, protected);
            let rules = rules(&bytes)?;
            let pairs = [(1, Rights::READ), (2, Rights::WRITE), (1 << 16, Rights::DELETE)];
            for (theirs, ours) in pairs {
                let entry = entries.iter().find(|entry| {
                    let applies = entry.flags & Ace::INHERIT_ONLY == 0 && entry.mask & theirs != 0;
                    applies && token.contains(&entry.sid.as_str())
                });
                let rule = rules.iter().find(|rule| {
                    let applies = rule.this && rule.rights.0 & ours != 0;
                    applies && token.contains(&rule.sid.to_string().as_str())
                });
                prop_assert_eq!(rule.map(|rule| rule.allow), entry.map(|entry| entry.allow));
            }
        }

        #[test]
        fn a_truncated_descriptor_is_rejected(entries in entries(), length: Index) {
            let bytes = Ace::descriptor(false, &entries);
            prop_assert!(rules(&bytes[..length.index(bytes.len())]).is_err());
        }

        #[test]
        fn corrupt_bytes_cause_no_panic(
            entries in entries(),
            changes in vec((any::<Index>(), any::<u8>(), any::<bool>()), 1..6),
        ) {
            let mut bytes = Ace::descriptor(false, &entries);
            for (index, byte, is_small) in changes {
                // Small values are plausible sizes, counts and offsets.
                *index.get_mut(&mut bytes) = if is_small { byte % 40 } else { byte };
            }
            for rule in rules(&bytes).unwrap_or_default() {
                prop_assert!(rule.sid.to_string().starts_with("S-1-") && rule.rights.0 != 0);
            }
            prop_assert_eq!(for_setting(&bytes).len(), bytes.len());
            // The other parsers of a server's bytes get the same input.
            let _ = parse_account(&bytes);
            let _ = (names_alternate_stream(&bytes), parse_maximal_access(&bytes));
            let _ = parse_directory(&bytes, &mut Vec::new());
        }
    }
}
