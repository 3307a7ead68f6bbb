//! Keeps the marks of restricted items current. They outlast a purge, and a restore of the server.

use std::collections::{BTreeMap, BTreeSet};

use api_client::{CallError, Client};
use api_sync_core::{Mark, Notes};
use api_types::v1::reason::UPGRADE_PENDING;
use api_types::v1::restrictions::{RestrictionScope, RestrictionsQuery};

use crate::remote::feed::{Pull, PullError};
use crate::state::{Edit, State, StateError};

/// How long after a restore the writes to an item that lost its restrictions are private.
const LOST_FOR_MS: i64 = 7 * 24 * 3_600_000;

/// How far the marks follow the change feed.
pub(crate) struct Restrictions {
    /// They cover it up to the start of this round.
    is_current: bool,
    cursor: Option<String>,
}

impl Restrictions {
    pub(crate) fn load(state: &State) -> Result<Self, StateError> {
        let cursor = state.marks_cursor()?;
        Ok(Self { is_current: cursor.is_some() && cursor == state.cursor()?, cursor })
    }

    /// Catches up with the feed. `now` is in milliseconds. Returns an edit to store with the notes.
    pub(crate) async fn refresh(
        &mut self,
        (client, feed): (&Client, &mut Pull<'_>),
        notes: &mut Notes,
        is_restored: bool,
        now: i64,
    ) -> Result<Option<Edit>, PullError> {
        let (touched, mut marks) = (feed.take_touched(), BTreeMap::clone(&notes.marks));
        // A mark is kept if its item cannot be read.
        let has = |id: &str| feed.tree.has(id).unwrap_or(false);
        let needs_all = !self.is_current || touched.needs_all();
        if needs_all || !touched.ids.is_empty() {
            let (is_all, listed) = match touched.listed {
                Some(page) if page.scope == RestrictionScope::All || !needs_all => {
                    let items = page.items.into_iter().map(|item| (item.id, item.fingerprint));
                    (page.scope == RestrictionScope::All, items.collect())
                }
                _ => {
                    let only = (!needs_all).then_some(&touched.ids);
                    (needs_all, list(client, feed.share_id(), only).await?)
                }
            };
            let is_asked = |id: &str| (is_all || touched.ids.contains(id)) && has(id);
            update(&mut marks, listed, is_asked, is_restored.then_some(now));
        }
        for id in touched.hidden.into_iter().filter(|id| !has(id)) {
            marks.entry(id).or_insert(Mark::Hidden);
        }
        marks.retain(|id, mark| match mark {
            Mark::Lost { fingerprint, at } if now - *at > LOST_FOR_MS && has(id) => {
                fingerprint.take().map(|kept| *mark = Mark::Listed(kept)).is_some()
            }
            _ => true,
        });
        notes.marks.replace(marks);
        self.is_current = true;
        let known = std::mem::replace(&mut self.cursor, feed.cursor().map(str::to_owned));
        Ok(self.cursor.clone().filter(|_| self.cursor != known).map(Edit::MarksCursor))
    }
}

/// An item that `is_asked` accepts and `listed` lacks has no restrictions on the server.
fn update(
    marks: &mut BTreeMap<String, Mark>,
    mut listed: BTreeMap<String, String>,
    is_asked: impl Fn(&str) -> bool,
    restored_at: Option<i64>,
) {
    marks.retain(|id, mark| {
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
    marks.extend(listed.into_iter().map(|(id, hash)| (id, Mark::Listed(hash))));
}

/// Returns the fingerprints of the restricted items, by id.
pub(crate) async fn list(
    client: &Client,
    share_id: &str,
    only: Option<&BTreeSet<String>>,
) -> Result<BTreeMap<String, String>, CallError> {
    let item_ids = only.map(|ids| Vec::from_iter(ids.iter().map(String::as_str)).join(","));
    let mut query = RestrictionsQuery { share_id: share_id.to_owned(), item_ids, after: None };
    let mut listed = BTreeMap::new();
    loop {
        let (page, known) = (client.restricted_items(&query).await?, listed.len());
        query.after = page.items.last().map(|item| item.id.clone());
        listed.extend(page.items.into_iter().map(|item| (item.id, item.fingerprint)));
        if !page.has_more || listed.len() == known {
            return Ok(listed);
        }
    }
}

/// Returns whether the server, or a node of its cluster, is too old for a request.
pub(crate) fn is_unsupported(error: &CallError) -> bool {
    let is_mixed = error.reason().name == UPGRADE_PENDING;
    error.is_unknown_route() || error.status() == Some(405) || is_mixed
}
