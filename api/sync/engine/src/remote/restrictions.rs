//! Remembers which items are restricted, also after the server has purged or lost them.

use std::collections::{BTreeMap, BTreeSet};

use api_client::{CallError, Client};
use api_types::v1::ResourceType;
use api_types::v1::permissions::AceType;
use api_types::v1::reason::UPGRADE_PENDING;
use api_types::v1::restrictions::{RestrictionScope, RestrictionsQuery};
use futures_util::{StreamExt, TryStreamExt, stream};

use crate::failure::item_status;
use crate::remote::feed::{Pull, PullError};
use crate::state::records::{Mark, Marks};
use crate::state::{Edit, State, StateError};

/// How long after a restore the writes to an item that lost its restrictions are private.
const LOST_FOR_MS: i64 = 7 * 24 * 3_600_000;
const LOOKUPS_IN_FLIGHT: usize = 8;

pub(crate) struct Restrictions {
    marks: Marks,
    stored: Marks,
    /// Whether the marks cover the change feed up to the start of this round.
    is_current: bool,
    cursor: Option<String>,
}

impl Restrictions {
    pub(crate) fn load(state: &State) -> Result<Self, StateError> {
        let (marks, cursor) = state.marks()?;
        let is_current = cursor.is_some() && cursor == state.cursor()?;
        Ok(Self { stored: marks.clone(), marks, is_current, cursor })
    }

    pub(crate) fn get(&self, id: &str) -> Option<&Mark> {
        self.marks.items.get(id)
    }

    pub(crate) fn contains(&self, id: &str) -> bool {
        self.marks.items.contains_key(id)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.marks.items.is_empty()
    }

    /// Returns the ids that are known to be restricted.
    pub(crate) fn known(&self) -> impl Iterator<Item = &str> {
        self.marks.items.iter().filter(|it| *it.1 != Mark::Unreadable).map(|it| it.0.as_str())
    }

    /// Marks an item of another synced folder as restricted.
    pub(crate) fn assume(&mut self, id: &str) {
        if matches!(self.get(id), None | Some(Mark::Unreadable | Mark::Hidden)) {
            self.marks.items.insert(id.to_owned(), Mark::Assumed);
        }
    }

    pub(crate) fn hide(&mut self, id: &str) {
        self.marks.items.insert(id.to_owned(), Mark::Hidden);
    }

    /// Records that an item went out of sight only because another synced folder took it.
    pub(crate) fn forget_hidden(&mut self, id: &str) {
        if self.get(id) == Some(&Mark::Hidden) && !self.marks.is_unlisted {
            self.marks.items.remove(id);
        }
    }

    /// Returns whether a restore took restrictions from this item.
    pub(crate) fn is_lost(&self, id: &str) -> bool {
        matches!(self.get(id), Some(Mark::Lost { .. }))
    }

    pub(crate) fn lost(&self) -> impl Iterator<Item = &str> {
        self.marks.items.keys().map(String::as_str).filter(|id| self.is_lost(id))
    }

    /// Returns whether the server is of a release that does not list restrictions.
    pub(crate) fn is_unlisted(&self) -> bool {
        self.marks.is_unlisted
    }

    /// Catches up with the feed. `now` is in milliseconds. Returns the edits to store with it.
    pub(crate) async fn refresh(
        &mut self,
        client: &Client,
        feed: &mut Pull<'_>,
        is_restored: bool,
        now: i64,
    ) -> Result<Vec<Edit>, PullError> {
        let touched = feed.take_touched();
        // A mark is kept if its item cannot be read.
        let has = |id: &str| feed.tree.has(id).unwrap_or(false);
        let needs_all = !self.is_current || touched.needs_all();
        if needs_all || !touched.ids.is_empty() {
            let needs_all = needs_all || self.marks.is_unlisted;
            let (is_all, listed) = match touched.listed {
                Some(page) if page.scope == RestrictionScope::All || !needs_all => {
                    let items = page.items.into_iter().map(|item| (item.id, item.fingerprint));
                    (page.scope == RestrictionScope::All, Some(items.collect()))
                }
                _ => {
                    let only = (!needs_all).then_some(&touched.ids);
                    (needs_all, list(client, feed.share_id(), only).await?)
                }
            };
            self.marks.is_unlisted = listed.is_none();
            if let Some(listed) = listed {
                let is_asked = |id: &str| (is_all || touched.ids.contains(id)) && has(id);
                self.update(listed, is_asked, is_restored.then_some(now));
            }
        }
        for id in touched.hidden.into_iter().filter(|id| !has(id)) {
            self.marks.items.entry(id).or_insert(Mark::Hidden);
        }
        self.marks.items.retain(|id, mark| match mark {
            Mark::Lost { fingerprint, at } if now - *at > LOST_FOR_MS && has(id) => {
                fingerprint.take().map(|kept| *mark = Mark::Listed(kept)).is_some()
            }
            _ => true,
        });
        self.is_current = true;
        let mut edits = self.take_edits();
        if self.cursor.as_deref() != feed.cursor() {
            self.cursor = feed.cursor().map(str::to_owned);
            edits.extend(self.cursor.clone().map(Edit::MarksCursor));
        }
        Ok(edits)
    }

    /// An item that `is_asked` accepts and `listed` lacks has no restrictions on the server.
    fn update(
        &mut self,
        mut listed: BTreeMap<String, String>,
        is_asked: impl Fn(&str) -> bool,
        restored_at: Option<i64>,
    ) {
        self.marks.items.retain(|id, mark| {
            *mark = match (&*mark, listed.remove(id), restored_at) {
                (Mark::Listed(was), fingerprint, Some(at)) if fingerprint.as_ref() != Some(was) => {
                    Mark::Lost { fingerprint, at }
                }
                (Mark::Lost { .. }, fingerprint, Some(at)) => Mark::Lost { fingerprint, at },
                (Mark::Lost { fingerprint, .. }, now, None) if *fingerprint == now => return true,
                (_, Some(fingerprint), _) => Mark::Listed(fingerprint),
                (_, None, _) => return !is_asked(id),
            };
            true
        });
        self.marks.items.extend(listed.into_iter().map(|(id, hash)| (id, Mark::Listed(hash))));
    }

    /// Reads ACLs one by one, for a server that does not list restrictions. `items` says for each
    /// id whether it is a folder.
    pub(crate) async fn look_up(
        &mut self,
        client: &Client,
        items: BTreeMap<String, bool>,
    ) -> Result<(), CallError> {
        let look_up = |(id, is_folder): (String, bool)| async move {
            let kind = if is_folder { ResourceType::Folder } else { ResourceType::File };
            match client.acl(kind, &id).await {
                Ok(acl) => {
                    let mut own = acl.entries.iter().filter(|it| it.inherited_from.is_none());
                    let denies = own.any(|entry| entry.ace_type == AceType::Deny);
                    Ok((id, (denies || !acl.inherit_from_parent).then_some(Mark::Assumed)))
                }
                Err(error) if matches!(item_status(&error), Some(403 | 404 | 410)) => {
                    Ok((id, Some(Mark::Unreadable)))
                }
                Err(error) => Err(error),
            }
        };
        let mut found = stream::iter(items).map(look_up).buffer_unordered(LOOKUPS_IN_FLIGHT);
        while let Some((id, mark)) = found.try_next().await? {
            match mark {
                Some(mark) => self.marks.items.insert(id, mark),
                None => self.marks.items.remove(&id),
            };
        }
        Ok(())
    }

    pub(crate) fn retain(&mut self, is_needed: impl Fn(&str) -> bool) {
        self.marks.items.retain(|id, _| is_needed(id));
    }

    pub(crate) fn take_edits(&mut self) -> Vec<Edit> {
        if self.marks == self.stored {
            return Vec::new();
        }
        self.stored.clone_from(&self.marks);
        vec![Edit::Marks(self.marks.clone())]
    }
}

/// Returns fingerprints by id, or `None` if the server lacks the route.
pub(crate) async fn list(
    client: &Client,
    share_id: &str,
    only: Option<&BTreeSet<String>>,
) -> Result<Option<BTreeMap<String, String>>, CallError> {
    let item_ids = only.map(|ids| Vec::from_iter(ids.iter().map(String::as_str)).join(","));
    let mut query = RestrictionsQuery { share_id: share_id.to_owned(), item_ids, after: None };
    let mut listed = BTreeMap::new();
    loop {
        let page = match client.restricted_items(&query).await {
            Err(error) if is_unsupported(&error) => return Ok(None),
            other => other?,
        };
        let known = listed.len();
        query.after = page.items.last().map(|item| item.id.clone());
        listed.extend(page.items.into_iter().map(|item| (item.id, item.fingerprint)));
        if !page.has_more || listed.len() == known {
            return Ok(Some(listed));
        }
    }
}

/// Returns whether the server, or a node of its cluster, is too old for a request.
pub(crate) fn is_unsupported(error: &CallError) -> bool {
    let is_mixed = error.reason().name == UPGRADE_PENDING;
    error.is_unknown_route() || error.status() == Some(405) || is_mixed
}
