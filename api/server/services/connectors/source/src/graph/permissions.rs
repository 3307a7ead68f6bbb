//! Translates SharePoint's permissions. It has no deny entries, and sharing links grant nothing
//! here: an anonymous link must not open a file to every user.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::types::parse_time;
use crate::acl::{Acl, AclEntry, Principal, PrincipalKind, Rights};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Permission {
    id: Option<String>,
    #[serde(default)]
    roles: Vec<String>,
    granted_to_v2: Option<IdentitySet>,
    link: Option<IgnoredAny>,
    expiration_date_time: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct IdentitySet {
    user: Option<Identity>,
    group: Option<Identity>,
    site_user: Option<Identity>,
    site_group: Option<Identity>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Identity {
    id: Option<String>,
    display_name: Option<String>,
    email: Option<String>,
    login_name: Option<String>,
}

/// Who can read an item.
#[derive(Clone)]
pub(super) struct Access {
    pub(super) acl: Acl,
    /// The ids of its sharing links.
    links: Vec<String>,
}

impl Access {
    pub(super) fn new(permissions: &[Permission], now_ms: i64) -> Self {
        let links = permissions.iter().filter(|permission| permission.link.is_some());
        let links = links.map(|permission| permission.id.clone().unwrap_or_default()).collect();
        Self { acl: to_acl(permissions, now_ms), links }
    }

    /// Counts the users of each link as a group, because a new item inherits its folder's links.
    pub(super) fn with_links(mut self) -> Acl {
        for link in self.links {
            let principal = Principal {
                id: format!("link:{link}"),
                kind: PrincipalKind::Group,
                account: None,
                display_name: None,
                email: None,
            };
            let rights = Rights(Rights::READ);
            let entry = AclEntry { principal, allow: true, rights, this: true, children: true };
            self.acl.entries.push(entry);
        }
        self.acl
    }
}

pub(super) fn to_acl(permissions: &[Permission], now_ms: i64) -> Acl {
    // Sorted by principal, so that an item's list can be compared with its parent's.
    let mut entries: BTreeMap<(String, u8), AclEntry> = BTreeMap::new();
    for permission in permissions.iter().filter(|permission| permission.link.is_none()) {
        // The year 1 stands for no expiry.
        let expires = permission.expiration_date_time.as_deref().and_then(parse_time);
        let is_expired = expires.is_some_and(|ms| (0..=now_ms).contains(&ms));
        let rights = permission.roles.iter().fold(0, |sum, role| sum | role_rights(role));
        let principal = permission.granted_to_v2.as_ref().and_then(principal);
        if let Some(principal) = principal.filter(|_| rights != 0 && !is_expired) {
            let key = (principal.id.clone(), rights);
            let rights = Rights(rights);
            let entry = AclEntry { principal, allow: true, rights, this: true, children: true };
            entries.insert(key, entry);
        }
    }
    Acl { entries: entries.into_values().collect(), ..Acl::default() }
}

/// Returns the time until the next grant expires, which the feed need not report.
pub(super) fn next_expiry(permissions: &[Permission], now_ms: i64) -> Duration {
    let times = permissions.iter().filter_map(|p| parse_time(p.expiration_date_time.as_ref()?));
    let next = times.filter(|ms| *ms > now_ms).min();
    next.map_or(Duration::MAX, |ms| Duration::from_millis(ms.abs_diff(now_ms)))
}

fn role_rights(role: &str) -> u8 {
    match role {
        "read" => Rights::READ,
        "write" => Rights::EDIT,
        "owner" | "sp.full control" => Rights::ALL,
        _ => 0,
    }
}

fn principal(set: &IdentitySet) -> Option<Principal> {
    let login = set.site_user.as_ref().and_then(|user| user.login_name.as_deref());
    let user_name = login.and_then(|login| login.strip_prefix("i:0#.f|membership|"));
    let (identity, prefix, kind) = match (&set.user, &set.group, &set.site_group) {
        (Some(user), _, _) => (user, "", PrincipalKind::User),
        // The owners of a Microsoft 365 group have the id of the entire group.
        (_, Some(group), _) if login.is_some_and(|login| login.ends_with("_o")) => {
            (group, "owners:", PrincipalKind::Group)
        }
        (_, Some(group), _) => (group, "", PrincipalKind::Group),
        (_, _, Some(group)) => (group, "sitegroup:", PrincipalKind::Group),
        _ if user_name.is_some() => (set.site_user.as_ref()?, "siteuser:", PrincipalKind::User),
        _ => (set.site_user.as_ref()?, "siteuser:", PrincipalKind::Group),
    };
    let mut principal = Principal {
        id: format!("{prefix}{}", identity.id.as_ref()?),
        kind,
        account: login.or(identity.login_name.as_deref()).map(str::to_owned),
        display_name: identity.display_name.clone(),
        email: identity.email.clone().or(user_name.map(str::to_owned)),
    };
    if prefix == "owners:" {
        // They must not be mapped to the entire group by its address or name.
        principal.email = None;
        principal.display_name = principal.display_name.map(|name| format!("{name} (owners)"));
    }
    Some(principal)
}
