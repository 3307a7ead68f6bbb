//! Everyone who can reach an item: first the links, also those inside it, then the users, each in
//! the order of their ids. A page reads a bounded number of rows. The *reader* is the user who
//! requests the report.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use node_base::{LinkId, Timestamp, UserId};
use raft_schema::actor::Actor;
use raft_schema::chain::Chain;
use raft_schema::table::acl::Target;
use raft_schema::table::link::LinksByTarget;
use raft_schema::table::people::{User, UserStatus, Users};
use raft_schema::table::range;
use raft_schema::tables::{Reader, TableError};

use super::classes::{Class, Classes};
use super::meter::Meter;
use super::sources::{Explainer, Source};
use super::{
    Access, LinkSubject, PAGE_READS, PageRequest, ReportPage, Subject, UserSubject, foreign_cursor,
    is_usable, targets,
};
use crate::access::Viewer;
use crate::query::cipher::Cipher;
use crate::query::link::{self, LinkState};
use crate::query::people::fold_search;
use crate::query::{Denied, permission};

/// Differs from the first byte of all other cursors.
const CURSOR_KIND: u8 = 160;
/// The links or users that are fetched at once.
const BATCH_ROWS: usize = 256;

/// The kind, the item, and the last link and user that were examined.
type CursorFields = (u8, Target, LinkId, UserId);

/// A user or link that can reach the item or what it passes on to its contents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ItemRow {
    pub subject: Subject,
    /// For a link inside the item, its access to the item that it is on.
    pub access: Access,
    /// Empty for a link.
    pub sources: Vec<Source>,
    /// When the last of this access ends.
    pub expires_at: Option<Timestamp>,
}

/// A user's part of an [`ItemRow`].
type Explained = (Access, Vec<Source>, Option<Timestamp>);

/// Returns a page of the users and open links that can reach the target, and of the links on items
/// inside it. With `search`, it lists only users whose name or address contains that text.
///
/// # Errors
/// Refused unless the reader may change the target's ACL, and for a cursor of another report.
pub fn of_item(
    tables: &dyn Reader,
    reader: &Viewer,
    target: Target,
    search: Option<&str>,
    page: &PageRequest,
) -> Result<ReportPage<ItemRow>, Denied> {
    let chain = permission::manageable(tables, reader, target)??;
    let cipher = Cipher::of(tables)?;
    let (link, user) = match page.cursor.as_deref().map(|text| cipher.open::<CursorFields>(text)) {
        None => (LinkId::from(0), UserId::from(0)),
        Some(Some((CURSOR_KIND, of, link, user))) if of == target => (link, user),
        Some(_) => return Err(foreign_cursor().into()),
    };
    let meter = Meter::new(u64::MAX);
    let mut report = Report {
        tables: &meter.over(tables),
        meter: &meter,
        reader,
        chain: &chain,
        limit: page.limit,
        rows: Vec::new(),
        link,
        user,
    };
    let search = search.map(fold_search);
    let skips_links = search.is_some() || user != UserId::from(0);
    let is_done = (skips_links
        || report.add_links(&link::within(tables, reader.tenant(), target)?)?)
        && report.add_users(search.as_deref())?;
    let fields: CursorFields = (CURSOR_KIND, target, report.link, report.user);
    Ok(ReportPage { rows: report.rows, next_cursor: (!is_done).then(|| cipher.seal(&fields)) })
}

struct Report<'a> {
    tables: &'a dyn Reader,
    meter: &'a Meter,
    reader: &'a Viewer,
    chain: &'a Chain,
    limit: usize,
    rows: Vec<ItemRow>,
    link: LinkId,
    user: UserId,
}

impl Report<'_> {
    /// Adds a row unless the page is full, so that a last page is not followed by an empty one.
    fn push(&mut self, row: Option<ItemRow>) -> bool {
        let fits = row.is_none() || self.rows.len() < self.limit;
        self.rows.extend(row.filter(|_| fits));
        fits
    }

    /// Returns whether all links were examined. `inner` has those on and below the item, in order.
    fn add_links(&mut self, inner: &[LinkId]) -> Result<bool, TableError> {
        let tenant = self.reader.tenant();
        loop {
            let unseen = &inner[inner.partition_point(|id| *id <= self.link)..];
            let mut ids = Vec::from_iter(unseen.iter().copied().take(BATCH_ROWS));
            for target in targets(self.chain).skip(1) {
                let (prefix, start) = ((tenant, target), (tenant, target, self.link));
                let rows = range::read::<LinksByTarget>(
                    self.tables,
                    &prefix,
                    Some(&start),
                    false,
                    BATCH_ROWS + 1,
                )?;
                ids.extend(rows.into_iter().map(|(key, ())| key.2).filter(|id| *id != self.link));
            }
            if ids.is_empty() {
                return Ok(true);
            }
            ids.sort_unstable();
            for id in ids.into_iter().take(BATCH_ROWS) {
                let row = self.link_row(id)?;
                if !self.push(row) {
                    return Ok(false);
                }
                self.link = id;
                if self.meter.used() > PAGE_READS {
                    return Ok(false);
                }
            }
        }
    }

    fn link_row(&self, id: LinkId) -> Result<Option<ItemRow>, TableError> {
        let (tables, now) = (self.tables, self.reader.now());
        let state = LinkState::read(tables, now, (self.reader.tenant(), id))?;
        let Some(state) = state.filter(LinkState::is_open) else { return Ok(None) };
        let Some(root) = &state.chain else { return Ok(None) };
        let is_inside = targets(root).any(|above| above == self.chain.target());
        let place = if is_inside { root } else { self.chain };
        let visitor = Viewer::of_actor(tables, now, Actor::Link(state.visitor()))?;
        let access = Access::of(tables, &visitor, place)?;
        if !access.is_unconditional() || !is_usable(&visitor, place.target()) {
            return Ok(None);
        }
        let subject = Subject::Link(LinkSubject::of(tables, self.reader, &state, root)?);
        Ok(Some(ItemRow { subject, access, sources: Vec::new(), expires_at: state.expires_at }))
    }

    /// Returns whether all users were examined.
    fn add_users(&mut self, search: Option<&str>) -> Result<bool, TableError> {
        let (tables, tenant) = (self.tables, self.reader.tenant());
        let mut classes = Classes::new(tenant);
        classes.add_chain(tables, self.chain)?;
        let mut known = BTreeMap::new();
        let is_wanted = |row: &User| {
            let matches = |text: &str| {
                [&row.display_name, &row.email].iter().any(|it| fold_search(it).contains(text))
            };
            row.status != UserStatus::Deleted && search.is_none_or(matches)
        };
        loop {
            let start = (tenant, self.user);
            let mut batch =
                range::read::<Users>(tables, &(tenant,), Some(&start), false, BATCH_ROWS)?;
            batch.retain(|(key, _)| *key != start);
            if batch.is_empty() {
                return Ok(true);
            }
            for ((_, id), user) in batch {
                let row = match is_wanted(&user) {
                    true => self.user_row(&classes, &mut known, id, user)?,
                    false => None,
                };
                if !self.push(row) {
                    return Ok(false);
                }
                self.user = id;
                if self.meter.used() > PAGE_READS {
                    return Ok(false);
                }
            }
        }
    }

    fn user_row(
        &self,
        classes: &Classes,
        known: &mut BTreeMap<Class, Option<Explained>>,
        id: UserId,
        row: User,
    ) -> Result<Option<ItemRow>, TableError> {
        let Self { tables, reader, chain, .. } = *self;
        let user = Viewer::of_user(tables, reader.now(), reader.tenant(), id)?;
        let explained = match known.entry(classes.of(&user)) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let access = Access::of(tables, &user, chain)?;
                let explainer = Explainer { tables, reader, user: &user, chain };
                let found = access.is_unconditional().then(|| explainer.explain(access));
                new.insert(found.transpose()?.map(|(sources, end)| (access, sources, end)))
            }
        };
        let Some((access, sources, expires_at)) = explained.clone() else { return Ok(None) };
        let subject = Subject::User(UserSubject::of(tables, (reader.tenant(), id), row)?);
        Ok(Some(ItemRow { subject, access, sources, expires_at }))
    }
}
