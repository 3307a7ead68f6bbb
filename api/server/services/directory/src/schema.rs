//! What the attributes of users and groups mean in each kind of directory.

use api_ops::meta::command::directory_sync::PasswordStamp;
use api_ops::meta::field;
use api_ops::meta::table::directory_sync::{DirectoryKind, EntryIds, SIDS_MAX};
use node_base::{Timestamp, limits};

use crate::ldap::Entry;

pub(crate) struct Schema {
    pub(crate) user_filter: &'static str,
    pub(crate) user_attributes: &'static str,
    pub(crate) group_filter: &'static str,
    pub(crate) group_attributes: &'static str,
}

const ACTIVE_DIRECTORY: Schema = Schema {
    user_filter: "(objectCategory=person)(objectClass=user)(!(isCriticalSystemObject=TRUE))",
    user_attributes: "objectGUID objectSid sIDHistory mail userPrincipalName displayName cn \
        userAccountControl accountExpires primaryGroupID pwdLastSet sAMAccountName",
    // Security groups, except the built-in ones: each file server has its own of those.
    group_filter: "(objectClass=group)(groupType:1.2.840.113556.1.4.803:=2147483648)\
        (!(groupType:1.2.840.113556.1.4.803:=1))",
    group_attributes: "objectGUID objectSid sIDHistory sAMAccountName member;range=0-999",
};

const LDAP: Schema = Schema {
    user_filter: "(|(objectClass=inetOrgPerson)(objectClass=nsPerson))",
    user_attributes: "entryUUID nsUniqueId ipaUniqueID sambaSID mail displayName cn uid gidNumber \
        nsAccountLock pwdAccountLockedTime pwdStartTime pwdEndTime krbPrincipalExpiration \
        pwdChangedTime krbLastPwdChange pwdUpdateTime pwdReset krbPasswordExpiration",
    group_filter: "(|(objectClass=groupOfNames)(objectClass=groupOfUniqueNames)\
        (objectClass=posixGroup))",
    group_attributes: "entryUUID nsUniqueId ipaUniqueID sambaSID cn gidNumber member \
        uniqueMember memberUid",
};

pub(crate) const GUID_ATTRIBUTES: [&str; 4] =
    ["objectGUID", "nsUniqueId", "entryUUID", "ipaUniqueID"];
/// When the password was set: under slapo-ppolicy, in FreeIPA and in 389 Directory Server.
const PASSWORD_TIMES: [&str; 3] = ["pwdChangedTime", "krbLastPwdChange", "pwdUpdateTime"];
/// The `ipaUniqueID` of every staged user in FreeIPA.
const PLACEHOLDER_GUID: &[u8] = b"autogenerate";
/// A bit of `userAccountControl`.
const ACCOUNT_DISABLED: i64 = 2;
/// `accountExpires` counts units of 100 ns from 1601.
const MILLIS_FROM_1601_TO_1970: i64 = 11_644_473_600_000;
/// A lock by an administrator (slapo-ppolicy). Other times follow wrong passwords, which anyone
/// can send.
const LOCKED_PERMANENTLY: &str = "000001010000Z";
/// Other SIDs mean something different on each machine.
const DOMAIN_SID_PREFIX: &str = "S-1-5-21-";

pub(crate) fn of(kind: DirectoryKind) -> Schema {
    match kind {
        DirectoryKind::ActiveDirectory => ACTIVE_DIRECTORY,
        DirectoryKind::Ldap => LDAP,
    }
}

/// Returns the entry's permanent ids, in order of preference.
pub(crate) fn guids(entry: &Entry) -> impl Iterator<Item = &Vec<u8>> {
    let guids = GUID_ATTRIBUTES.iter().filter_map(|name| entry.values(name).first());
    guids.filter(|guid| {
        (1..=limits::SUBJECT_MAX).contains(&guid.len()) && guid.as_slice() != PLACEHOLDER_GUID
    })
}

pub(crate) fn ids(entry: &Entry, guid: &[u8]) -> EntryIds {
    let binary = entry.values("objectSid").iter().chain(entry.values("sIDHistory"));
    let sids = binary
        .filter_map(|bytes| format_sid(bytes))
        .chain(entry.texts("sambaSID").map(clean))
        .filter(|sid| sid.starts_with(DOMAIN_SID_PREFIX));
    let sign_in_name = emails(entry, Some("userPrincipalName")).into_iter().next();
    EntryIds { guid: guid.to_vec(), sign_in_name, sids: sids.take(SIDS_MAX).collect() }
}

/// Converts the binary form of MS-DTYP, 2.4.2.2.
pub(crate) fn format_sid(bytes: &[u8]) -> Option<String> {
    let [1, count @ ..=15, 0, 0, 0, 0, 0, authority, rest @ ..] = bytes else { return None };
    let parts = rest.as_chunks().0.iter().map(|part| format!("-{}", u32::from_le_bytes(*part)));
    (rest.len() == usize::from(*count) * 4)
        .then(|| format!("S-1-{authority}{}", parts.collect::<String>()))
}

/// Returns one line that is short enough for a name.
pub(crate) fn clean(text: &str) -> String {
    text[..text.floor_char_boundary(limits::DISPLAY_NAME_MAX)].replace(char::is_control, " ")
}

pub(crate) fn name(entry: &Entry) -> String {
    let names = ["displayName", "sAMAccountName", "cn"];
    clean(names.iter().find_map(|name| entry.text(name)).unwrap_or(&entry.dn))
}

/// Returns a user's name. The account's name is only for signing in.
pub(crate) fn user_name(entry: &Entry) -> String {
    clean(["displayName", "cn"].iter().find_map(|name| entry.text(name)).unwrap_or(&entry.dn))
}

/// Returns the name with which a user signs in to the directory, unless it could be an address.
pub(crate) fn login(entry: &Entry) -> Option<String> {
    let login = entry.text("sAMAccountName").or_else(|| entry.text("uid"))?.trim();
    let is_plain = !login.contains(|it: char| it.is_control() || it == '@' || it == ':');
    (is_plain && (1..=limits::EMAIL_MAX).contains(&login.len())).then(|| login.to_owned())
}

/// Returns the entry's addresses, the valid ones first.
pub(crate) fn emails(entry: &Entry, attribute: Option<&str>) -> Vec<String> {
    let default = if entry.text("mail").is_some() { "mail" } else { "userPrincipalName" };
    let values = entry.texts(attribute.unwrap_or(default)).map(str::trim);
    let values = values.filter(|email| (1..=limits::EMAIL_MAX).contains(&email.len()));
    let mut emails: Vec<String> = values.map(str::to_owned).collect();
    emails.sort_by_cached_key(|email| field::email("email", email).is_err());
    emails
}

/// Returns `None` if the bind account cannot read the status, or it is not valid.
pub(crate) fn is_active(entry: &Entry, kind: DirectoryKind, now: Timestamp) -> Option<bool> {
    let is_disabled = match kind {
        DirectoryKind::ActiveDirectory => {
            let has_passed = |at| at > 0 && at / 10_000 - MILLIS_FROM_1601_TO_1970 <= now.millis();
            entry.number("accountExpires").is_some_and(has_passed)
                || entry.number("userAccountControl")? & ACCOUNT_DISABLED != 0
        }
        DirectoryKind::Ldap => {
            let check = |name, is_outside: fn(&Timestamp, &Timestamp) -> bool| {
                entry
                    .text(name)
                    .map_or(Some(false), |text| Some(is_outside(&now, &parse_time(text)?)))
            };
            let periods = [
                check("pwdStartTime", Timestamp::lt),
                check("pwdEndTime", Timestamp::ge),
                check("krbPrincipalExpiration", Timestamp::ge),
            ];
            let is_disabled =
                entry.texts("nsAccountLock").any(|flag| flag.eq_ignore_ascii_case("true"))
                    || entry.text("pwdAccountLockedTime") == Some(LOCKED_PERMANENTLY)
                    || periods.contains(&Some(true));
            (is_disabled || !periods.contains(&None)).then_some(is_disabled)?
        }
    };
    Some(!is_disabled)
}

pub(crate) fn password_stamp(entry: &Entry) -> Option<PasswordStamp> {
    if let Some(at) = entry.number("pwdLastSet") {
        let changed_at = Timestamp::from_millis(at / 10_000 - MILLIS_FROM_1601_TO_1970);
        return Some(PasswordStamp { changed_at, is_reset: at == 0 });
    }
    let times = PASSWORD_TIMES.iter().filter_map(|name| parse_time(entry.text(name)?));
    Some(PasswordStamp { changed_at: times.max()?, is_reset: has_temporary_password(entry) })
}

/// An administrator has set the password, and the user must change it (slapo-ppolicy).
pub(crate) fn has_temporary_password(entry: &Entry) -> bool {
    entry.texts("pwdReset").any(|flag| flag.eq_ignore_ascii_case("true"))
}

/// FreeIPA accepts binds after this time. A password that an administrator sets expires at once.
pub(crate) fn has_expired_kerberos_password(entry: &Entry, now: Timestamp) -> bool {
    entry.text("krbPasswordExpiration").and_then(parse_time).is_some_and(|end| end <= now)
}

/// Parses a generalized time (RFC 4517, 3.3.13), without the fraction of its last unit.
fn parse_time(text: &str) -> Option<Timestamp> {
    let (local, zone) = text.split_at(text.find(['Z', '+', '-'])?);
    let digits = local.split(['.', ',']).next()?;
    if !text.is_ascii() || ![10, 12, 14].contains(&digits.len()) {
        return None;
    }
    let zone = match zone.split_at_checked(3) {
        Some((hours, minutes)) => format!("{hours}:{minutes:0<2}"),
        None => zone.to_owned(),
    };
    let [month, day, hour, minute, second] =
        [4, 6, 8, 10, 12].map(|at| digits.get(at..at + 2).unwrap_or("00"));
    format!("{}-{month}-{day}T{hour}:{minute}:{second}{zone}", &digits[..4]).parse().ok()
}
