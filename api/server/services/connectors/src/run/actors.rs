//! Finds the users who made a change in the share that the source does not have yet.

use std::collections::{BTreeMap, BTreeSet};

use api_ops::meta::chain::Chain;
use api_ops::meta::query::connector::ConnectorView;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::change::{Change, ChangeKind, Changes};
use api_ops::meta::table::conflict::Conflicts;
use api_ops::meta::table::connector::{ConnectorStates, PublishedItems, SyncRecord};
use api_ops::meta::table::item::{Item, ItemId, ItemState, Items, Parent, Versions};
use api_ops::meta::table::people::{AdminRole, UserStatus, Users};
use api_ops::meta::{Reader, TableError, table};
use node_base::{ConnectorId, FileId, Name, ShareId, TenantId, UserId, VersionId};

const PAGE_CHANGES: usize = 1_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Action {
    /// Also a move out of the target folder.
    Delete,
    /// Also a rename.
    Move,
    /// With the number of the new version.
    Edit(u32),
    /// Puts an item without a record into this folder.
    Create(Parent),
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Actor {
    pub(super) user: UserId,
    /// False for tenant administrators, services and other connectors, whom no ACL limits.
    pub(super) is_limited: bool,
    /// The user created the item, and the row that said so was purged with it.
    pub(super) is_former_author: bool,
    /// The user created the item, whether or not it still exists.
    pub(super) is_creator: bool,
    pub(super) is_deleted: bool,
    /// Of an edit: the number of the last version that the user wrote.
    pub(super) version: Option<u32>,
    /// False if the user only took part in a move whose destination another user chose.
    pub(super) chose_folder: bool,
}

/// A change whose users are wanted.
pub(super) struct Question {
    pub(super) item: ItemId,
    pub(super) action: Action,
    pub(super) record: Option<SyncRecord>,
    /// Nearest first. For a deletion, the folders that have left the share together with the item.
    /// For a new item, the new folders above it.
    pub(super) folders: Vec<ItemId>,
}

/// An entry of the change feed.
#[derive(Clone)]
struct Event {
    number: u64,
    kind: ChangeKind,
    by: Option<UserId>,
    parent: Parent,
    old: Option<(Parent, Name)>,
    version: Option<(VersionId, u32)>,
}

impl Event {
    fn changes_place(&self) -> bool {
        self.kind != ChangeKind::Updated
    }

    /// Returns whether it put the item into its folder.
    fn is_arrival(&self) -> bool {
        matches!(self.kind, ChangeKind::Created | ChangeKind::Moved | ChangeKind::Restored)
    }
}

/// A user's share in a change.
struct Part {
    user: UserId,
    version: Option<u32>,
    chose_folder: bool,
}

impl Part {
    fn of(user: UserId) -> Self {
        Self { user, version: None, chose_folder: true }
    }

    fn of_version(user: UserId, number: u32) -> Self {
        Self { version: Some(number), ..Self::of(user) }
    }
}

/// Returns each change's users, the last one first. Changes by this connector or by maintenance
/// have none.
pub(super) fn find(
    tables: &dyn Reader,
    view: &ConnectorView,
    questions: &[Question],
) -> Result<Vec<Vec<Actor>>, TableError> {
    let states = table::all::<ConnectorStates>(tables, &(view.tenant,))?;
    let wanted = questions.iter().flat_map(|it| it.folders.iter().chain([&it.item]));
    let mut actors = Actors {
        tables,
        share: (view.tenant, view.row.share),
        connector: view.id,
        account: view.state.account,
        connector_accounts: states.into_iter().map(|(_, state)| state.account).collect(),
        unread: u64::MAX,
        history: wanted.map(|item| (*item, Vec::new())).collect(),
    };
    questions.iter().map(|question| actors.answer(question)).collect()
}

/// Reads a share's change feed backwards, and only as far as the questions need.
struct Actors<'a> {
    tables: &'a dyn Reader,
    share: (TenantId, ShareId),
    connector: ConnectorId,
    account: UserId,
    connector_accounts: BTreeSet<UserId>,
    /// The number of the newest unread change, or 0 once all are read.
    unread: u64,
    /// The changes of place and content that are read so far, newest first.
    history: BTreeMap<ItemId, Vec<Event>>,
}

impl Actors<'_> {
    fn answer(&mut self, question: &Question) -> Result<Vec<Actor>, TableError> {
        let Question { item, action, ref record, ref folders } = *question;
        let tenant = self.share.0;
        let row = table::get::<Items>(self.tables, &(tenant, item))?;
        let parts = match (action, item) {
            (Action::Edit(number), ItemId::File(file)) => {
                self.find_editors((file, number), record.as_ref())?
            }
            (Action::Edit(_), ItemId::Folder(_)) => Vec::new(),
            (Action::Delete, _) => Vec::from_iter(self.find_deleter(item, folders)?.map(Part::of)),
            (Action::Move, _) => self.find_movers(item, record.as_ref())?,
            (Action::Create(_), _) if folders.is_empty() => {
                self.find_creators(item, row.as_ref())?
            }
            (Action::Create(_), _) => self.find_contributors(item, folders)?,
        };
        let mut actors: Vec<Actor> = Vec::new();
        for Part { user, version, chose_folder } in parts {
            if user == self.account {
                break;
            }
            if let Some(known) = actors.iter_mut().find(|actor| actor.user == user) {
                known.chose_folder |= chose_folder;
                continue;
            }
            let person = table::get::<Users>(self.tables, &(tenant, user))?;
            let is_limited = !self.connector_accounts.contains(&user)
                && person.as_ref().is_some_and(|row| {
                    !matches!(row.admin_role, Some(AdminRole::TenantAdmin | AdminRole::SuperAdmin))
                });
            let is_creation = |event: &Event| event.kind == ChangeKind::Created;
            let is_former_author = is_limited
                && row.is_none()
                && self.last(&[item], is_creation)?.is_some_and(|event| event.by == Some(user));
            let is_deleted = person.is_none_or(|row| row.status == UserStatus::Deleted);
            actors.push(Actor {
                user,
                is_limited,
                is_former_author,
                is_creator: is_former_author
                    || row.as_ref().is_some_and(|it| it.created_by == user),
                is_deleted,
                version,
                chose_folder,
            });
        }
        Ok(actors)
    }

    /// Returns the writers of the versions since the one that the source has.
    fn find_editors(
        &mut self,
        (file, current): (FileId, u32),
        record: Option<&SyncRecord>,
    ) -> Result<Vec<Part>, TableError> {
        let tenant = self.share.0;
        let mut base = record.and_then(|record| record.version);
        // The run that raised a conflict had checked the versions up to the conflicting one.
        if let Some(id) = record.and_then(|record| record.conflict).filter(|_| base.is_none()) {
            let conflict = table::get::<Conflicts>(self.tables, &(tenant, id))?;
            base = conflict.and_then(|conflict| conflict.server_version);
        }
        let mut parts = Vec::new();
        for number in (1..=current).rev() {
            let Some(version) = table::get::<Versions>(self.tables, &(tenant, file, number))?
            else {
                parts.extend(self.find_editors_in_feed(ItemId::File(file), number, base)?);
                break;
            };
            let is_base = base.is_none_or(|base| base == version.id);
            if !is_base || number == current {
                parts.push(Part::of_version(version.created_by, number));
            }
            if is_base || version.created_by == self.account {
                break;
            }
        }
        Ok(parts)
    }

    /// Continues at a version that has been deleted.
    fn find_editors_in_feed(
        &mut self,
        item: ItemId,
        from: u32,
        base: Option<VersionId>,
    ) -> Result<Vec<Part>, TableError> {
        let is_base = |event: &Event| {
            let is_write = matches!(event.kind, ChangeKind::Created | ChangeKind::Updated);
            is_write && event.version.map(|version| version.0) == base
        };
        let since = self.last(&[item], is_base)?.map_or(0, |event| event.number);
        let writes = self.since(item, since).filter(|event| event.kind == ChangeKind::Updated);
        let part = |event: &Event| {
            let (user, (_, number)) = event.by.zip(event.version)?;
            (number <= from).then(|| Part::of_version(user, number))
        };
        Ok(writes.filter_map(part).collect())
    }

    /// Returns the users who have moved or renamed an item since it left its record's place.
    fn find_movers(
        &mut self,
        item: ItemId,
        record: Option<&SyncRecord>,
    ) -> Result<Vec<Part>, TableError> {
        let Some(last) = self.last(&[item], Event::changes_place)? else { return Ok(Vec::new()) };
        let mut parts = Vec::from_iter(last.by.map(Part::of));
        let Some(record) = record else { return Ok(parts) };
        let leaves = |event: &Event| {
            let old = event.old.as_ref().map(|(parent, name)| (*parent, name.as_str()));
            old == Some((record.parent, record.name.as_str()))
        };
        let first =
            self.last(&[item], |event| leaves(event) || event.kind == ChangeKind::Created)?;
        if let Some(first) = first.filter(leaves) {
            let moves = self.since(item, first.number - 1).filter(|event| event.old.is_some());
            parts.extend(moves.filter_map(|event| {
                let chose_folder = event.is_arrival() && event.parent == last.parent;
                Some(Part { chose_folder, ..Part::of(event.by?) })
            }));
        }
        Ok(parts)
    }

    /// Returns the user who put a new item into its folder, and those who have changed it there.
    fn find_creators(&mut self, item: ItemId, row: Option<&Item>) -> Result<Vec<Part>, TableError> {
        let (account, owner) = (self.account, row.map(|row| row.owner));
        let placer = self.last(&[item], Event::changes_place)?.and_then(|event| event.by);
        let mut users = Vec::from_iter(placer.filter(|user| *user != account).or(owner));
        // The earlier changes of an item that the source has lost were checked at their time.
        let marks = table::get::<PublishedItems>(self.tables, &(self.share.0, item))?;
        if owner != Some(account) && !marks.unwrap_or_default().contains(&self.connector) {
            let since = self.last(&[item], Event::is_arrival)?.map_or(0, |it| it.number - 1);
            users.extend(self.since(item, since).filter_map(|event| event.by));
        }
        Ok(users.into_iter().map(Part::of).collect())
    }

    /// Returns the users who have changed an item in new folders since those arrived. What the
    /// folders held before is part of their own check.
    fn find_contributors(
        &mut self,
        item: ItemId,
        folders: &[ItemId],
    ) -> Result<Vec<Part>, TableError> {
        // The folders inside a copied one have no entry in the feed, so the search ends at the top.
        if self.last(&folders[folders.len() - 1..], Event::is_arrival)?.is_none() {
            return Ok(Vec::new());
        }
        let since = self.last(folders, Event::is_arrival)?.map_or(0, |event| event.number);
        let mut parts = Vec::new();
        for event in self.since(item, since) {
            parts.extend(event.by.map(Part::of));
            if event.is_arrival() {
                break;
            }
        }
        Ok(parts)
    }

    fn find_deleter(
        &mut self,
        item: ItemId,
        folders: &[ItemId],
    ) -> Result<Option<UserId>, TableError> {
        let chain = Chain::of(self.tables, self.share.0, item)?;
        for (_, row) in chain.iter().flat_map(|chain| &chain.items) {
            if let ItemState::Trashed(trashed) = row.state {
                return Ok(Some(trashed.by));
            }
        }
        Ok(self.last(&[&[item], folders].concat(), Event::changes_place)?.and_then(|it| it.by))
    }

    /// Returns the newest matching event of any of these items.
    fn last(
        &mut self,
        items: &[ItemId],
        matches: impl Fn(&Event) -> bool,
    ) -> Result<Option<Event>, TableError> {
        loop {
            let found = items.iter().filter_map(|item| self.since(*item, 0).find(|it| matches(it)));
            let last = found.max_by_key(|event| event.number).cloned();
            if last.is_some() || !self.read_page()? {
                return Ok(last);
            }
        }
    }

    /// Returns an item's events after a number of the feed, as far as they have been read.
    fn since(&self, item: ItemId, number: u64) -> impl Iterator<Item = &Event> {
        self.history.get(&item).into_iter().flatten().take_while(move |it| it.number > number)
    }

    /// Returns false at the start of the feed.
    fn read_page(&mut self) -> Result<bool, TableError> {
        if self.unread == 0 {
            return Ok(false);
        }
        let start = (self.unread != u64::MAX).then_some((self.share.0, self.share.1, self.unread));
        let (tables, share) = (self.tables, &self.share);
        let rows =
            table::range::read::<Changes>(tables, share, start.as_ref(), true, PAGE_CHANGES)?;
        self.unread = rows.last().map_or(0, |(key, _)| key.2.saturating_sub(1));
        for (key, change) in rows {
            if let Target::Item(item) = change.target
                && !matches!(change.kind, ChangeKind::Permissions | ChangeKind::Attributes)
                && let Some(events) = self.history.get_mut(&item)
            {
                let Change { kind, by, parent, old, .. } = change;
                let version = change.version.zip(change.number);
                events.push(Event { number: key.2, kind, by, parent, old, version });
            }
        }
        Ok(true)
    }
}
