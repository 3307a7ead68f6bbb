//! Reads all users and groups of a directory. No value from the directory enters a filter.

use api_ops::meta::table::directory_sync::DirectorySettings;
use ldap3::Scope;

use crate::error::ReadError;
use crate::ldap::{Entry, Search, Session};
use crate::schema;

const MEMBER_RANGE: &str = "member;range=";
const NO_SUCH_OBJECT: u32 = 32;

pub(crate) struct SearchResults {
    pub(crate) users: Vec<Entry>,
    /// All groups, since one that is not synced can be nested in one that is.
    pub(crate) groups: Vec<Entry>,
    /// The groups to sync, unless all are.
    pub(crate) selected: Option<Vec<Entry>>,
    pub(crate) has_references: bool,
}

pub(crate) async fn search(
    session: &mut Session,
    settings: &DirectorySettings,
) -> Result<SearchResults, ReadError> {
    let (schema, root) = (schema::of(settings.kind), settings.base_dn.as_str());
    let mut attributes: Vec<&str> = schema.user_attributes.split(' ').collect();
    if let Some(name) = &settings.email_attribute {
        attributes.retain(|other| !other.eq_ignore_ascii_case(name));
        attributes.push(name);
    }
    let base = settings.user_base_dn.as_deref().unwrap_or(root);
    let filters = (schema.user_filter, settings.user_filter.as_deref());
    let users = search_tree(session, base, filters, &attributes).await?;

    let attributes: Vec<&str> = schema.group_attributes.split(' ').collect();
    let mut groups = search_tree(session, root, (schema.group_filter, None), &attributes).await?;
    for group in &mut groups {
        read_member_ranges(session, group).await?;
    }
    let mut selected = None;
    if settings.group_base_dn.is_some() || settings.group_filter.is_some() {
        let base = settings.group_base_dn.as_deref().unwrap_or(root);
        let filters = (schema.group_filter, settings.group_filter.as_deref());
        selected = Some(search_tree(session, base, filters, &schema::GUID_ATTRIBUTES).await?);
    }
    Ok(SearchResults { users, groups, selected, has_references: session.has_references })
}

pub(crate) async fn search_tree(
    session: &mut Session,
    base: &str,
    (class, custom): (&str, Option<&str>),
    attributes: &[&str],
) -> Result<Vec<Entry>, ReadError> {
    let filter = &format!("(&{class}{})", custom.unwrap_or_default());
    session.search(&Search { base, scope: Scope::Subtree, filter, attributes }).await
}

/// Active Directory returns a long list of values in ranges (MS-ADTS, 3.1.1.3.1.3.3). A group
/// whose next range is gone keeps only its DN, like any entry that cannot be read.
async fn read_member_ranges(session: &mut Session, group: &mut Entry) -> Result<(), ReadError> {
    let mut range = take_range(group);
    while let Some((name, values)) = range {
        let members = group.attributes.entry("member".to_owned()).or_default();
        members.extend(values);
        if name.ends_with('*') {
            break;
        }
        let next = format!("{MEMBER_RANGE}{}-*", members.len());
        let (scope, filter, attributes) = (Scope::Base, "(objectClass=*)", &[next.as_str()]);
        range = match session.search(&Search { base: &group.dn, scope, filter, attributes }).await {
            Err(ReadError::Rejected { code: NO_SUCH_OBJECT, .. }) => None,
            found => found?.first_mut().and_then(take_range),
        };
        if range.is_none() {
            group.attributes.clear();
        }
    }
    Ok(())
}

fn take_range(entry: &mut Entry) -> Option<(String, Vec<Vec<u8>>)> {
    let mut filled = entry.attributes.iter().filter(|(_, values)| !values.is_empty());
    let name = filled.find(|(name, _)| name.starts_with(MEMBER_RANGE))?.0.clone();
    entry.attributes.remove_entry(&name)
}
