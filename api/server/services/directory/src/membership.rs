//! Flattens nested and primary groups into sets of users.

use std::collections::{BTreeMap, BTreeSet};

use crate::error::ReadError;
use crate::ldap::Entry;
use crate::schema::format_sid;

/// Direct and inherited memberships that one sync follows.
const MEMBERSHIPS_MAX: usize = 2_000_000;

/// A way in which a group names its members.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum MemberKey<'a> {
    Dn(String),
    Uid(&'a str),
    /// The RID or Unix id of the group, which its members name as their primary group. A RID is
    /// unique only within the domain that comes with it.
    Primary(Option<String>, i64),
}

/// Returns one spelling for the ways to write a DN (RFC 4514): case, spaces and escapes vary.
pub(crate) fn normalize_dn(dn: &str) -> String {
    let (mut rest, mut part, mut normal) = (dn.as_bytes(), Vec::new(), String::new());
    loop {
        match rest.split_off_first() {
            Some(b'\\') => {
                let digit = |at: usize| char::from(*rest.get(at)?).to_digit(16);
                if let Some((high, low)) = digit(0).zip(digit(1)) {
                    part.push((high * 16 + low) as u8);
                    rest = &rest[2..];
                } else {
                    part.extend(rest.split_off_first());
                }
            }
            end @ (Some(b',' | b'+') | None) => {
                let text = String::from_utf8_lossy(&part).to_lowercase().replace('\\', "\\\\");
                let text = text.replace(',', "\\,").replace('+', "\\+");
                let (name, value) = text.split_once('=').unwrap_or((&text, ""));
                normal.extend([name.trim_matches(' '), "=", value.trim_matches(' ')]);
                let Some(separator) = end else { return normal };
                normal.push(char::from(*separator));
                part.clear();
            }
            Some(byte) => part.push(*byte),
        }
    }
}

/// Returns the domain and the RID of the entry's SID.
fn split_sid(entry: &Entry) -> Option<(String, i64)> {
    let sid = format_sid(entry.values("objectSid").first()?)?;
    let (domain, rid) = sid.rsplit_once('-')?;
    Some((domain.to_owned(), rid.parse().ok()?))
}

fn member_keys(group: &Entry) -> impl Iterator<Item = MemberKey<'_>> {
    let (domain, rid) = split_sid(group).unzip();
    let dns = group.texts("member").chain(group.texts("uniqueMember"));
    dns.map(|dn| MemberKey::Dn(normalize_dn(dn)))
        .chain(group.texts("memberUid").map(MemberKey::Uid))
        .chain(rid.or(group.number("gidNumber")).map(|id| MemberKey::Primary(domain, id)))
}

/// Returns the members of each group, as indexes into `users`. Groups may form cycles.
pub(crate) fn flatten(users: &[Entry], groups: &[Entry]) -> Result<Vec<Vec<usize>>, ReadError> {
    let mut containing = BTreeMap::<MemberKey<'_>, Vec<usize>>::new();
    for (index, group) in groups.iter().enumerate() {
        member_keys(group).for_each(|key| containing.entry(key).or_default().push(index));
    }
    let groups_with = |key| containing.get(&key).map_or(&[][..], Vec::as_slice);
    let by_dn = |entry: &Entry| groups_with(MemberKey::Dn(normalize_dn(&entry.dn)));
    let parents: Vec<&[usize]> = groups.iter().map(by_dn).collect();
    let domains: BTreeSet<String> = groups.iter().filter_map(split_sid).map(|sid| sid.0).collect();
    let only_domain = domains.first().filter(|_| domains.len() == 1);
    let (mut members, mut followed) = (vec![Vec::new(); groups.len()], 0);
    for (index, user) in users.iter().enumerate() {
        let primary = user.number("primaryGroupID").or(user.number("gidNumber"));
        let domain = split_sid(user).map(|sid| sid.0).or_else(|| only_domain.cloned());
        let primary = primary.map(|id| MemberKey::Primary(domain, id));
        let keys = user.texts("uid").map(MemberKey::Uid).chain(primary);
        let mut open: Vec<&[usize]> = keys.map(groups_with).chain([by_dn(user)]).collect();
        let mut seen = BTreeSet::new();
        while let Some(next) = open.pop() {
            followed += next.len();
            if followed > MEMBERSHIPS_MAX {
                return Err(ReadError::TooLarge(MEMBERSHIPS_MAX, "memberships"));
            }
            for group in next.iter().filter(|group| seen.insert(**group)) {
                members[*group].push(index);
                open.push(parents[*group]);
            }
        }
    }
    Ok(members)
}
