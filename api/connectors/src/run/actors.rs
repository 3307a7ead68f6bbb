//! Finds the user who made a change in the share that the source does not have yet.

use std::collections::{BTreeMap, BTreeSet};

use api_ops::meta::chain::Chain;
use api_ops::meta::query::connector::ConnectorView;
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::change::{ChangeKind, Changes};
use api_ops::meta::table::connector::ConnectorStates;
use api_ops::meta::table::item::{ItemId, ItemState, Items, Parent, Versions};
use api_ops::meta::table::people::{AdminRole, Users};
use api_ops::meta::{Reader, TableError, table};
use node_base::{ShareId, TenantId, UserId};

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
}

/// Reads a share's change feed backwards, and only as far as the questions need.
pub(super) struct Actors<'a> {
    tables: &'a dyn Reader,
    share: (TenantId, ShareId),
    account: UserId,
    connector_accounts: BTreeSet<UserId>,
    /// The number of the newest unread change, or 0 once all are read.
    unread: u64,
    /// The number and the user of the last change of each item's place.
    placed: BTreeMap<ItemId, (u64, Option<UserId>)>,
    created: BTreeMap<ItemId, Option<UserId>>,
}

impl<'a> Actors<'a> {
    pub(super) fn new(tables: &'a dyn Reader, view: &ConnectorView) -> Result<Self, TableError> {
        let states = table::all::<ConnectorStates>(tables, &(view.tenant,))?;
        Ok(Self {
            tables,
            share: (view.tenant, view.row.share),
            account: view.state.account,
            connector_accounts: states.into_iter().map(|(_, state)| state.account).collect(),
            unread: u64::MAX,
            placed: BTreeMap::new(),
            created: BTreeMap::new(),
        })
    }

    /// Returns `None` for a change by this connector or by maintenance. `folders` are those that
    /// have left the share together with a deleted item.
    pub(super) fn find(
        &mut self,
        item: ItemId,
        action: Action,
        folders: &[ItemId],
    ) -> Result<Option<Actor>, TableError> {
        let (tenant, account) = (self.share.0, self.account);
        let row = table::get::<Items>(self.tables, &(tenant, item))?;
        let user = match (action, item) {
            (Action::Edit(number), ItemId::File(file)) => {
                table::get::<Versions>(self.tables, &(tenant, file, number))?
                    .map(|version| version.created_by)
            }
            (Action::Edit(_), ItemId::Folder(_)) => None,
            (Action::Delete, _) => self.find_deleter(item, folders)?,
            (Action::Move, _) => self.find_placer(&[item])?,
            (Action::Create(_), _) => {
                let placer = self.find_placer(&[item])?.filter(|user| *user != account);
                placer.or(row.as_ref().map(|row| row.owner))
            }
        };
        let Some(user) = user.filter(|user| *user != account) else { return Ok(None) };
        let is_limited = !self.connector_accounts.contains(&user)
            && table::get::<Users>(self.tables, &(tenant, user))?.is_some_and(|row| {
                !matches!(row.admin_role, Some(AdminRole::TenantAdmin | AdminRole::SuperAdmin))
            });
        let is_former_author =
            is_limited && row.is_none() && self.find_creator(item)? == Some(user);
        Ok(Some(Actor { user, is_limited, is_former_author }))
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
        self.find_placer(&[&[item], folders].concat())
    }

    /// Returns the user who last changed the place of any of these items.
    fn find_placer(&mut self, items: &[ItemId]) -> Result<Option<UserId>, TableError> {
        loop {
            let last = items.iter().filter_map(|item| self.placed.get(item)).max().copied();
            if last.is_some() || !self.read_page()? {
                return Ok(last.and_then(|(_, user)| user));
            }
        }
    }

    fn find_creator(&mut self, item: ItemId) -> Result<Option<UserId>, TableError> {
        while !self.created.contains_key(&item) && self.read_page()? {}
        Ok(self.created.get(&item).copied().flatten())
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
            let Target::Item(item) = change.target else { continue };
            match change.kind {
                ChangeKind::Updated | ChangeKind::Permissions | ChangeKind::Attributes => continue,
                ChangeKind::Created => drop(self.created.insert(item, change.by)),
                ChangeKind::Deleted
                | ChangeKind::Moved
                | ChangeKind::Renamed
                | ChangeKind::Restored => {}
            }
            self.placed.entry(item).or_insert((key.2, change.by));
        }
        Ok(true)
    }
}
