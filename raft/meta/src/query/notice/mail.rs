//! Resolves a queued notification e-mail and its unsubscribe link. Permissions are checked at each
//! delivery attempt, so the message reveals nothing that the recipient can no longer read.

use std::collections::BTreeMap;

use node_base::{Permission, TenantId, Timestamp, UserId};
use raft_schema::chain::Chain;
use raft_schema::table::acl::Target;
use raft_schema::table::item::ItemId;
use raft_schema::table::notice::{
    DIGEST_ITEMS_MAX, Mailings, NoticeCategory, NoticeKind, NoticeMail, Notices, SECTION_MAX,
};
use raft_schema::table::people::{User, UserStatus, Users};
use raft_schema::table::{self, KeyedRow};
use raft_schema::tables::{Reader, TableError};

use super::{NoticeView, inbox, view};
use crate::access::Viewer;
use crate::query::cipher::Cipher;
use crate::query::dav::shared_folder::own_name;
use crate::query::mail::has_room;
use crate::query::{antivirus, item, people};

/// Followed items that one message lists.
const NOTICES_MAX: usize = 20;
/// Differs from the first byte of every cursor.
const TOKEN_KIND: u8 = 200;

/// Kind, tenant, user, category, and a digest of the address that the link was sent to.
type TokenFields = (u8, TenantId, UserId, u8, u64);

/// All that the text of a message needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ResolvedMail {
    pub tenant: TenantId,
    /// The user's current address.
    pub to: String,
    pub is_guest: bool,
    /// Never empty. Oldest first.
    pub notices: Vec<NoticeView>,
    /// Whether the inbox has further notices that belong to this message.
    pub has_more: bool,
    pub unsubscribe_token: String,
    /// The user whom the message names as its author.
    pub author: Option<UserId>,
    /// The folders that contain the items, as far up as the recipient may read them.
    pub locations: BTreeMap<Target, String>,
    /// For an administrator, the name of the user who uploaded an infected file.
    pub uploader: Option<String>,
}

impl ResolvedMail {
    /// A guest learns only the address of a user who shares something with them.
    pub fn shows_author_address(&self) -> bool {
        !self.is_guest || self.notices.iter().all(|it| matches!(it.kind, NoticeKind::Shared { .. }))
    }
}

/// The user and the kind of mail that an unsubscribe link stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Subscription {
    pub tenant: TenantId,
    pub user: UserId,
    pub category: NoticeCategory,
}

/// Returns the user if they are an active person who has not turned this mail off.
pub fn mailed_user(
    tables: &dyn Reader,
    user: (TenantId, UserId),
    category: NoticeCategory,
) -> Result<Option<User>, TableError> {
    if people::admit_user(tables, user.0, user.1)?.is_err()
        || inbox(tables, user)?.muted.contains(&category)
    {
        return Ok(None);
    }
    Ok(table::get::<Users>(tables, &user)?.filter(|row| !row.is_service_account))
}

/// Returns the first pending notification e-mail that its tenant's sending limits admit.
pub fn next_mailing(
    tables: &dyn Reader,
    now: Timestamp,
) -> Result<Option<KeyedRow<Mailings>>, TableError> {
    let mut start = None;
    loop {
        let first = table::range::read::<Mailings>(tables, &(), start.as_ref(), false, 1)?.pop();
        let Some(((tenant, class, number), row)) = first else { return Ok(None) };
        if has_room(tables, now, tenant, class)? {
            return Ok(Some(((tenant, class, number), row)));
        }
        start = Some((tenant, class + 1, 0));
    }
}

/// Returns `None` if the message must not be sent any more.
pub fn resolve(
    tables: &dyn Reader,
    now: Timestamp,
    tenant: TenantId,
    NoticeMail { user, notices: range }: NoticeMail,
) -> Result<Option<ResolvedMail>, TableError> {
    let Some(row) = mailed_user(tables, (tenant, user), range.category)? else { return Ok(None) };
    let viewer = Viewer::of_user(tables, now, tenant, user)?.without_override();
    if !viewer.is(range.recipient) {
        return Ok(None);
    }
    let section = (tenant, range.recipient, range.section());
    let start = (tenant, range.recipient, range.section(), range.first);
    let most = if range.first == range.last { 1 } else { SECTION_MAX };
    let (mut notices, mut author) = (Vec::new(), None);
    for (key, notice) in table::range::read::<Notices>(tables, &section, Some(&start), false, most)?
    {
        if key.3 <= range.last
            && notices.len() <= NOTICES_MAX
            && let Some(shown) = view::of(tables, &viewer, key.3, &notice, DIGEST_ITEMS_MAX)?
        {
            author = notice.author.filter(|_| shown.author.is_some());
            notices.push(shown);
        }
    }
    if notices.is_empty() {
        return Ok(None);
    }
    let has_more = notices.len() > NOTICES_MAX;
    notices.truncate(NOTICES_MAX);
    let fields: TokenFields = (TOKEN_KIND, tenant, user, range.category as u8, address_tag(&row));
    let unsubscribe_token = Cipher::of(tables)?.seal(&fields);
    let is_guest = viewer.is_guest();
    let mut locations = BTreeMap::new();
    for notice in &notices {
        for target in notice.changes.iter().map(|change| change.target).chain([notice.target]) {
            locations.extend(location(tables, &viewer, target)?.map(|path| (target, path)));
        }
    }
    let mut uploader = None;
    // Administrators see the same folder and name in their list of infected files.
    if let NoticeKind::Infected { version, .. } = notices[0].kind
        && let target @ Target::Item(ItemId::File(file)) = notices[0].target
        && view::administers(tables, &viewer)?
        && let Some(found) =
            antivirus::listed(tables, (tenant, file, version), antivirus::Finding::Infected)?
    {
        let folders = found.chain.items.iter().skip(1).rev().map(|(_, item)| item.name.as_str());
        let names = Vec::from_iter([found.chain.share.name.as_str()].into_iter().chain(folders));
        locations.insert(target, names.join(" / "));
        let row = table::get::<Users>(tables, &(tenant, found.version.created_by))?;
        uploader = row.map(|row| row.display_name);
    }
    Ok(Some(ResolvedMail {
        tenant,
        to: row.email,
        is_guest,
        notices,
        has_more,
        unsubscribe_token,
        author,
        locations,
        uploader,
    }))
}

/// Returns the path of an item's folder. It starts below the nearest folder that is hidden.
fn location(
    tables: &dyn Reader,
    viewer: &Viewer,
    target: Target,
) -> Result<Option<String>, TableError> {
    let Some(chain) = Chain::of_target(tables, viewer.tenant(), target)? else { return Ok(None) };
    let path = item::path(tables, viewer, &chain)?;
    let mut names: Vec<_> = path.into_iter().rev().map_while(|name| name).collect();
    let depth = names.len();
    if depth > 1 {
        let top = Chain { items: chain.items[depth - 1..].to_vec(), ..chain.clone() };
        if let Some(name) = own_name(tables, viewer, &top)? {
            names[depth - 1] = name;
        }
    }
    if depth == chain.items.len() {
        let root = Chain { items: Vec::new(), ..chain };
        if viewer.mask(tables, &root)?.contains(Permission::Read) {
            names.push(root.share.name);
        }
    }
    let folders: Vec<_> = names.into_iter().skip(1).rev().collect();
    Ok((!folders.is_empty()).then(|| folders.join(" / ")))
}

/// Verifies the token of an unsubscribe link. It is valid while the user has the same address.
pub fn subscription(tables: &dyn Reader, token: &str) -> Result<Option<Subscription>, TableError> {
    let fields = Cipher::of(tables)?.open::<TokenFields>(token);
    let Some((TOKEN_KIND, tenant, user, category, tag)) = fields else { return Ok(None) };
    let row = table::get::<Users>(tables, &(tenant, user))?;
    let is_valid =
        row.is_some_and(|it| it.status != UserStatus::Deleted && address_tag(&it) == tag);
    let category = NoticeCategory::ALL.get(usize::from(category)).filter(|_| is_valid);
    Ok(category.map(|&category| Subscription { tenant, user, category }))
}

fn address_tag(user: &User) -> u64 {
    let digest = node_base::sha256(user.email.to_lowercase().as_bytes()).0;
    digest.first_chunk().copied().map_or(0, u64::from_be_bytes)
}
