//! Remembers who could read each item at the source, for a connector that does not import
//! permissions. An item that was open there can then return after a restore.
//!
//! A run reads an item's ACL just before it deletes the item there. An item can also vanish
//! without notice, so each run ends by reading the ACLs that may have changed.
//!
//! With imported permissions, the item's own ACL has its readers. A row without readers then marks
//! it as *removed*: that ACL was current when the source's item was deleted.
//!
//! An item that was private when it was deleted stays so, even if its folder loses the readers whom
//! it left out. The folder can get them back.

use std::collections::BTreeSet;
use std::sync::Mutex;

use api_connectors_source::{Acl, AclEntry, Entry, ErrorKind, PrincipalKind, Rights};
use api_ops::meta::command::connector::ChangeAction;
use api_ops::meta::table::connector::{
    Direction, ItemReaders, Readers, RunMode, SourceReaders, SyncRecord,
};
use api_ops::meta::table::item::{ItemId, Parent};
use api_ops::meta::{TableError, table};
use api_sync_core::split;

use super::commit::for_each;
use super::error::Stop;
use super::pass::{Pass, WIDTH};
use super::permissions::upwards;
use super::source_tree::{hash, inside, stamp};
use crate::lock;

/// Items whose rows are read and committed together.
const BATCH_ITEMS: usize = 2_000;
/// The most readers that are stored for an item. One with more counts as private.
const PRINCIPALS_MAX: usize = 100;
const EVERYONE: u64 = 0;
/// Takes the place of the content's hash in the mark of a removed item that was private.
const PRIVATE: u64 = 0;

/// An item with its path and its record.
type Recorded<'a> = (&'a String, &'a (ItemId, SyncRecord));

fn principal_hash(entry: &AclEntry) -> u64 {
    match entry.principal.kind {
        PrincipalKind::Everyone => EVERYONE,
        _ => hash(&entry.principal.id),
    }
}

fn entries(acl: &Acl, allow: bool, rights: u8) -> impl Iterator<Item = &AclEntry> {
    acl.entries.iter().filter(move |entry| entry.allow == allow && entry.rights.0 & rights != 0)
}

fn readers_of(acl: &Acl) -> Option<Readers> {
    let named = |allow: bool| {
        let named = entries(acl, allow, Rights::READ).filter(|entry| entry.this || !allow);
        Vec::from_iter(named.map(principal_hash).collect::<BTreeSet<u64>>())
    };
    let readers =
        Readers { allowed: named(true), denied: named(false), is_protected: acl.protected };
    (readers.allowed.len() + readers.denied.len() <= PRINCIPALS_MAX).then_some(readers)
}

/// Returns whether an item may exclude a user who could read a new item in the folder.
fn is_narrower(item: &Readers, folder: &Acl) -> bool {
    let expected: Vec<&AclEntry> = if let Some(owner) = &folder.unix_owner {
        // The server's creation mode is unknown, so all who pass the folder count. Its owner is not
        // named on other users' files.
        let passing = || entries(folder, true, Rights::READ | Rights::TRAVERSE);
        let is_shared = passing().any(|entry| entry.principal.id != *owner);
        passing().filter(|entry| !is_shared || entry.principal.id != *owner).collect()
    } else {
        let readers = || entries(folder, true, Rights::READ);
        let inherits = !item.is_protected && readers().any(|entry| entry.children);
        readers().filter(|entry| entry.children || !inherits).collect()
    };
    let is_admitted = |entry: &&AclEntry| {
        item.allowed.contains(&EVERYONE) || item.allowed.contains(&principal_hash(entry))
    };
    let is_inherited = |denied: &u64| {
        let mut denials = entries(folder, false, Rights::READ);
        denials.any(|entry| entry.children && principal_hash(entry) == *denied)
    };
    !(expected.iter().all(is_admitted) && item.denied.iter().all(is_inherited))
}

fn content_hash(record: &SyncRecord) -> u64 {
    record.source.id ^ record.source.tag
}

impl Pass<'_> {
    /// Returns whether the item that the source has at a path is hidden from a reader of its
    /// folder. Permissions that cannot be read count as private.
    pub(super) async fn is_private(&self, path: &str, entry: &Entry) -> Result<bool, Stop> {
        match self.source_acl(entry).await?.as_ref().and_then(readers_of) {
            Some(readers) => self.would_gain_readers(path, &readers).await,
            None => Ok(true),
        }
    }

    /// Returns whether the item at a path was in the same folder at the source, and would get no
    /// new readers by returning there.
    pub(super) async fn was_open(&self, path: &str) -> Result<bool, Stop> {
        let (Some(item), Ok(folder)) = (self.snapshot.items.get(path), self.parent(path)) else {
            return Ok(false);
        };
        let place = (self.run.view.state.generation, folder.parent);
        let known = self.stored_readers(vec![item.id]).await?.pop().flatten();
        let known = known.filter(|known| (known.generation, known.parent) == place);
        let Some(readers) = known.and_then(|known| known.readers) else { return Ok(false) };
        Ok(!self.would_gain_readers(path, &readers).await?)
    }

    async fn would_gain_readers(&self, path: &str, readers: &Readers) -> Result<bool, Stop> {
        for folder in upwards(split(path).0).chain([""]) {
            // In a dry run, its own folder may not exist yet.
            let Ok(entry) = self.entry(folder) else { continue };
            let Some(acl) = self.source_acl(&entry).await? else { break };
            if !is_narrower(readers, &acl) {
                return Ok(false);
            }
            // A Unix server checks every folder on a path, so one above may keep the others out.
            if acl.unix_owner.is_none() {
                break;
            }
        }
        Ok(true)
    }

    async fn source_acl(&self, entry: &Entry) -> Result<Option<Acl>, Stop> {
        match self.run.source.readers(entry, false).await {
            Err(error) if error.ends_run() => Err(error.into()),
            result => Ok(result.ok()),
        }
    }

    async fn stored_readers(&self, items: Vec<ItemId>) -> Result<Vec<Option<SourceReaders>>, Stop> {
        let (tenant, connector) = (self.run.view.tenant, self.run.view.id);
        let read = self.run.ops().read_local(move |tables| {
            let own = items.into_iter().map(|item| {
                let row = table::get::<ItemReaders>(tables, &(tenant, item))?.unwrap_or_default();
                Ok(row.into_iter().find(|(id, _)| *id == connector).map(|(_, readers)| readers))
            });
            own.collect::<Result<Vec<_>, TableError>>()
        });
        Ok(read.await?)
    }

    fn tracks_readers(&self) -> bool {
        self.run.planner.direction != Direction::Import && self.run.permissions.is_none()
    }

    /// Stores the readers of an item that is about to be deleted at the source. They are committed
    /// first, so that an interrupted run cannot leave older ones behind.
    pub(super) async fn note_last_readers(&self, path: &str) -> Result<(), Stop> {
        let recorded = self.snapshot.records.get(path);
        let (Some((item, record)), Ok(entry)) = (recorded, self.entry(path)) else { return Ok(()) };
        if self.run.permissions.is_some() {
            return self.note_removed(vec![path]).await;
        }
        let known = self.stored_readers(vec![*item]).await?.pop().flatten();
        let changes = Mutex::new(Vec::new());
        if self.tracks_readers() {
            let reading = Reading { item: *item, entry, row: self.new_row(record), known };
            self.read_readers(reading, Some(path), &changes).await?;
        } else {
            lock(&changes).extend(known.map(|_| ChangeAction::NoteReaders(*item, None)));
        }
        let changes = std::mem::take(&mut *lock(&changes));
        self.run.commit_all(changes.into_iter().map(Into::into).collect()).await.map(drop)
    }

    /// Forgets the readers of the private items at and below a path that the source has lost.
    pub(super) async fn note_private_losses(&self, path: &str) -> Result<(), Stop> {
        if !self.tracks_readers() {
            return Ok(());
        }
        let records = &self.snapshot.records;
        let lost = records.get_key_value(path).into_iter().chain(records.range(inside(path)));
        let lost: Vec<Recorded<'_>> = lost.collect();
        let rows = self.stored_readers(lost.iter().map(|(_, (id, _))| *id).collect()).await?;
        // All of them are compared with the same folder, and most have the same readers.
        let (mut last, mut changes) = (None::<(Readers, bool)>, Vec::new());
        for ((_, (id, _)), row) in lost.into_iter().zip(rows) {
            let Some(mut row) = row else { continue };
            let Some(readers) = row.readers.take() else { continue };
            let is_private = match last.take().filter(|last| last.0 == readers) {
                Some((_, is_private)) => is_private,
                None => self.would_gain_readers(path, &readers).await?,
            };
            last = Some((readers, is_private));
            changes.extend(is_private.then(|| ChangeAction::NoteReaders(*id, Some(Box::new(row)))));
        }
        self.run.commit_all(changes.into_iter().map(Into::into).collect()).await.map(drop)
    }

    /// Marks the items that have their records at these paths as removed.
    pub(super) async fn note_removed(&self, paths: Vec<&str>) -> Result<(), Stop> {
        let mut changes = Vec::new();
        for path in paths {
            let Some((item, record)) = self.snapshot.records.get(path) else { continue };
            let is_private = match self.entry(path) {
                _ if self.record(path).is_some() => Box::pin(self.is_private_copy(path)).await?,
                Ok(entry) => match self.source_acl(&entry).await?.as_ref().and_then(readers_of) {
                    Some(readers) => self.would_gain_readers(path, &readers).await?,
                    None => false,
                },
                Err(_) => false,
            };
            let mut row = Box::new(self.new_row(record));
            if is_private {
                row.content = PRIVATE;
            }
            changes.push(ChangeAction::NoteReaders(*item, Some(row)).into());
        }
        self.run.commit_all(changes).await.map(drop)
    }

    /// Returns whether an item with imported permissions was private when it was removed from
    /// this folder.
    pub(super) async fn was_private(&self, item: ItemId, folder: Parent) -> Result<bool, Stop> {
        let row = self.stored_readers(vec![item]).await?.pop().flatten();
        Ok(row.is_some_and(|row| {
            row.readers.is_none() && (row.parent, row.content) == (folder, PRIVATE)
        }))
    }

    /// Returns those of the items that are marked as removed from the present source.
    pub(super) async fn find_removed(&self, items: Vec<ItemId>) -> Result<BTreeSet<ItemId>, Stop> {
        let generation = self.run.view.state.generation;
        let is_mark = |row: &SourceReaders| row.generation == generation && row.readers.is_none();
        let rows = self.stored_readers(items.clone()).await?;
        let marked = items.into_iter().zip(rows).filter(|it| it.1.as_ref().is_some_and(is_mark));
        Ok(marked.map(|(item, _)| item).collect())
    }

    /// Returns a row without readers.
    fn new_row(&self, record: &SyncRecord) -> SourceReaders {
        let (generation, content) = (self.run.view.state.generation, content_hash(record));
        SourceReaders { generation, parent: record.parent, content, readers: None }
    }

    /// Stores the readers of new, moved and changed items. A scheduled or requested run adds all
    /// others. A connector that no longer tracks readers forgets them, because they would become
    /// outdated.
    pub(super) async fn refresh_readers(&self) -> Result<(), Stop> {
        let planner = &self.run.planner;
        let is_partial = planner.mode == RunMode::Change;
        if is_partial && !self.tracks_readers() {
            return Ok(());
        }
        let items: Vec<Recorded<'_>> = self.snapshot.records.iter().collect();
        for batch in items.chunks(BATCH_ITEMS) {
            let ids = batch.iter().map(|(_, (id, _))| *id).collect();
            let (mut due, changes) = (Vec::new(), Mutex::new(Vec::new()));
            for (&(path, (id, record)), known) in batch.iter().zip(self.stored_readers(ids).await?)
            {
                if !self.tracks_readers() {
                    lock(&changes).extend(known.map(|_| ChangeAction::NoteReaders(*id, None)));
                    continue;
                }
                let row = self.new_row(record);
                let SourceReaders { generation, content, .. } = row;
                let is_current = known.as_ref().is_some_and(|known| {
                    (known.generation, known.parent, known.content)
                        == (generation, row.parent, content)
                });
                if !(is_current && is_partial)
                    && let Ok(entry) = self.entry(path)
                    && stamp(&entry).id == record.source.id
                {
                    due.push(Reading { item: *id, entry, row, known });
                }
            }
            for_each(due, WIDTH, |reading: Reading| self.read_readers(reading, None, &changes))
                .await?;
            let changes = std::mem::take(&mut *lock(&changes));
            self.run.commit_all(changes.into_iter().map(Into::into).collect()).await?;
        }
        Ok(())
    }

    /// `doomed` is the item's path if it is about to be deleted.
    async fn read_readers(
        &self,
        reading: Reading,
        doomed: Option<&str>,
        changes: &Mutex<Vec<ChangeAction>>,
    ) -> Result<(), Stop> {
        let Reading { item, entry, mut row, known } = reading;
        row.readers = match self.run.source.readers(&entry, doomed.is_some()).await {
            Err(error) if error.ends_run() => return Err(error.into()),
            // It was deleted since the scan, and keeps its last readers.
            Err(error) if error.kind == ErrorKind::NotFound => return Ok(()),
            result => result.ok().as_ref().and_then(readers_of),
        };
        if let Some((path, readers)) = doomed.zip(row.readers.as_ref())
            && self.would_gain_readers(path, readers).await?
        {
            row.readers = None;
        }
        if known.as_ref() != Some(&row) {
            lock(changes).push(ChangeAction::NoteReaders(item, Some(Box::new(row))));
        }
        Ok(())
    }
}

/// An item whose ACL is to be read.
struct Reading {
    item: ItemId,
    entry: Entry,
    /// The new row, still without readers.
    row: SourceReaders,
    known: Option<SourceReaders>,
}

#[cfg(test)]
mod tests {
    use api_connectors_source::{Acl, AclEntry, Principal, PrincipalKind, Rights};

    use super::{PRINCIPALS_MAX, is_narrower, readers_of};

    /// Each word is a reader. `-` denies, `*` is inheritable, `@` marks the owner of a Unix mode,
    /// and `!` turns inheritance off.
    fn acl(text: &str) -> Acl {
        let mut acl = Acl { protected: text.contains('!'), ..Acl::default() };
        for word in text.split(' ') {
            let id = word.trim_matches(['-', '*', '@', '!']).to_owned();
            if word.starts_with('@') {
                acl.unix_owner = Some(id.clone());
            }
            let kind = if id == "all" { PrincipalKind::Everyone } else { PrincipalKind::Group };
            let principal = Principal { id, kind, account: None, display_name: None, email: None };
            let (allow, children) = (!word.starts_with('-'), word.ends_with('*'));
            let rights = Rights(Rights::READ);
            acl.entries.push(AclEntry { principal, allow, rights, this: true, children });
        }
        acl
    }

    #[test]
    fn an_item_is_compared_with_what_a_new_one_would_get() {
        for (item, folder, expected) in [
            ("team", "team* staff", false),
            ("!team", "team* staff", true),
            ("team", "team* staff*", true),
            ("team", "team staff", true),
            ("all", "team* staff*", false),
            ("-temps team", "-temps* team*", false),
            ("-temps team", "-temps team*", true),
            ("@ann team", "@root team", false),
            ("@ann team", "@root team all", true),
            ("@ann", "@ann", false),
            ("@root", "@ann", true),
        ] {
            let readers = readers_of(&acl(item)).unwrap();
            assert_eq!(is_narrower(&readers, &acl(folder)), expected, "{item} in {folder}");
        }
    }

    #[test]
    fn the_stored_readers_are_limited() {
        for (count, is_stored) in [(PRINCIPALS_MAX, true), (PRINCIPALS_MAX + 1, false)] {
            let names = Vec::from_iter((0..count).map(|number| number.to_string()));
            assert_eq!(readers_of(&acl(&names.join(" "))).is_some(), is_stored);
        }
    }
}
