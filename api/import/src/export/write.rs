//! Turns a listing into the records of a manifest.

use std::collections::BTreeSet;

use api_sync_engine::Failure;
use api_types::Time;
use node_base::Timestamp;
use serde::{Deserialize, Serialize};

use super::ids::Ids;
use super::listing::{EntryKind, Listing, MappedFolders, split};
use super::map::{Mapping, Member, Role, fold};
use super::store::{Store, Table};
use super::{ExportOptions, ExportSummary, ExportedShare};
use crate::manifest::{
    File, Folder, Grant, Group, Location, Permission, Record, Share, ShareKind, Skipped, User,
};

const MESSAGES_MAX: usize = 20;
const KEPT: &str = "nothing that was imported from it is deleted";
const CONFIRM: &str = "if that is intended, export with --allow-deletions";

/// A share of an earlier export.
#[derive(Serialize, Deserialize)]
struct EarlierShare {
    folder: String,
    had_files: bool,
}

struct Output<'a> {
    listing: &'a Listing<'a>,
    ids: &'a Ids<'a>,
    folders: &'a MappedFolders<'a>,
    allows_deletions: bool,
    earlier: Table<'a, EarlierShare>,
    emit: &'a mut dyn FnMut(Record) -> Result<(), Failure>,
    summary: ExportSummary,
}

pub(super) fn records<'a>(
    store: &'a Store,
    (listing, ids): (&'a Listing<'a>, &'a Ids<'a>),
    folders: &'a MappedFolders<'a>,
    options: &ExportOptions,
    emit: &'a mut dyn FnMut(Record) -> Result<(), Failure>,
) -> Result<ExportSummary, Failure> {
    let (earlier, summary) = (store.kept("shares")?, ExportSummary::default());
    let allows_deletions = options.allows_deletions;
    let mut output = Output { listing, ids, folders, allows_deletions, earlier, emit, summary };
    // A share whose folder is gone keeps its members. A mistyped row creates nothing.
    let mut shares: Vec<(Option<&str>, &Mapping)> = Vec::new();
    shares.extend(folders.found.iter().map(|(key, mapping)| (Some(key.as_str()), *mapping)));
    for mapping in &folders.missing {
        if output.earlier.has(&mapping.share_id())? {
            shares.push((None, mapping));
        }
    }
    if shares.is_empty() {
        return Err(Failure::not_found("the source has none of the map's folders")
            .hint("give each folder's path below the source, such as homes/alice"));
    }
    output.write_people(shares.iter().map(|share| share.1))?;
    for (key, mapping) in &shares {
        output.write_share(*key, mapping)?;
    }
    for (_, mapping) in &shares {
        output.write_grants(mapping)?;
    }
    output.write_guards(&shares)?;
    output.write_skipped()?;
    Ok(output.summary)
}

fn user_id(email: &str) -> String {
    format!("user:{}", fold(email))
}

fn group_id(name: &str) -> String {
    format!("group:{}", fold(name))
}

impl Output<'_> {
    fn write_people<'m>(
        &mut self,
        mappings: impl Iterator<Item = &'m Mapping>,
    ) -> Result<(), Failure> {
        let mut members = BTreeSet::new();
        for mapping in mappings {
            members.extend(mapping.members.keys().cloned());
            members.extend(mapping.owner.clone().map(Member::User));
        }
        let mut written = BTreeSet::new();
        for member in members {
            let (id, record) = match member {
                Member::User(email) => {
                    let id = user_id(&email);
                    let name = email.split('@').next().unwrap_or_default().to_owned();
                    let user = User { id: id.clone(), name, email: Some(email), ..User::default() };
                    (id, Record::User(user))
                }
                Member::Group(name) => {
                    let id = group_id(&name);
                    let group = Group { id, name, use_existing: true, ..Group::default() };
                    (group.id.clone(), Record::Group(group))
                }
            };
            if written.insert(id) {
                (self.emit)(record)?;
            }
        }
        Ok(())
    }

    fn write_share(&mut self, key: Option<&str>, mapping: &Mapping) -> Result<(), Failure> {
        let (name, owner) = (mapping.share.clone(), mapping.owner.as_deref().map(user_id));
        let kind = if name.is_some() { ShareKind::Team } else { ShareKind::Personal };
        let share = Share { id: mapping.share_id(), kind, owner, name, quota_bytes: None };
        (self.emit)(Record::Share(share))?;
        let before = (self.summary.files, self.summary.bytes);
        if let Some(key) = key {
            self.write_items(key, true)?;
            self.write_items(key, false)?;
        }
        let members = mapping.members.iter().map(|(member, role)| format!("{member} ({role})"));
        self.summary.shares.push(ExportedShare {
            folder: key.map_or_else(|| mapping.shown_folder(), |key| shown(key).to_owned()),
            name: mapping.share.clone(),
            owner: mapping.owner.clone(),
            members: members.collect(),
            files: self.summary.files - before.0,
            bytes: self.summary.bytes - before.1,
        });
        Ok(())
    }

    /// Writes either the folders or the files of the share at `root`.
    fn write_items(&mut self, root: &str, is_folder: bool) -> Result<(), Failure> {
        let (listing, ids, folders) = (self.listing, self.ids, self.folders);
        for row in listing.entries.rows_from(root)?.skip(1) {
            let (key, entry) = row?;
            if !key.starts_with(root) {
                break;
            }
            if key.ends_with('/') != is_folder || folders.share_of(&key) != Some(root) {
                continue;
            }
            let (parent, name) = split(&key);
            let name = folders.lister.name(name.trim_end_matches('/'));
            let (id, parent, tags) = (ids.of(&key)?, ids.of(parent)?, Vec::new());
            match entry.kind {
                EntryKind::Folder { .. } => {
                    self.summary.folders += 1;
                    (self.emit)(Record::Folder(Folder { id, parent, name, tags }))?;
                }
                EntryKind::File { size, modified_ms, stamp, is_executable } => {
                    self.summary.files += 1;
                    self.summary.bytes = self.summary.bytes.saturating_add(size);
                    let modified_ms = modified_ms.map_or_else(|| ids.first_seen_ms(&id), Ok)?;
                    (self.emit)(Record::File(File {
                        id,
                        parent,
                        name,
                        size,
                        modified_at: Time(Timestamp::from_millis(modified_ms)),
                        content: Location::Path(key),
                        stamp: Some(stamp),
                        author: None,
                        is_executable,
                        tags,
                        versions: Vec::new(),
                    }))?;
                }
                EntryKind::Skipped { .. } => {}
            }
        }
        Ok(())
    }

    fn write_grants(&mut self, mapping: &Mapping) -> Result<(), Failure> {
        use Permission::{Create, Delete, Manage, Read, Share, Write};
        for (member, role) in &mapping.members {
            let permissions = match role {
                Role::Reader => vec![Read],
                Role::Contributor => vec![Read, Write, Create, Delete],
                Role::Manager => vec![Read, Write, Create, Delete, Share, Manage],
            };
            let (user, group) = match member {
                Member::User(email) => (Some(user_id(email)), None),
                Member::Group(name) => (None, Some(group_id(name))),
            };
            let item = mapping.share_id();
            (self.emit)(Record::Grant(Grant { item, user, group, permissions, expires_at: None }))?;
        }
        Ok(())
    }

    /// Keeps what only looks deleted: whatever is missing, empty or unmounted as a whole.
    fn write_guards(&mut self, shares: &[(Option<&str>, &Mapping)]) -> Result<(), Failure> {
        let (ids, folders) = (self.ids, self.folders);
        for (id, key) in &ids.unmounted {
            let reason = format!("a file system is no longer mounted here, so {KEPT}; {CONFIRM}");
            self.skip(key, reason.clone(), Some(id.clone()))?;
            for (inner, mapping) in &folders.found {
                if inner != key && inner.starts_with(key) {
                    self.skip(inner, reason.clone(), Some(mapping.share_id()))?;
                }
            }
        }
        for mapping in &folders.missing {
            let id = Some(mapping.share_id());
            let id = if self.earlier.has(&mapping.share_id())? { id } else { None };
            let reason = format!("the source has no such folder (row {} of the map)", mapping.row);
            self.skip(&mapping.shown_folder(), reason, id)?;
        }
        for (at, (key, mapping)) in shares.iter().enumerate() {
            let Some(key) = key else { continue };
            let (id, has_files) = (mapping.share_id(), self.summary.shares[at].files > 0);
            let had_files = self.earlier.get(&id)?.is_some_and(|earlier| earlier.had_files);
            if had_files && !has_files && !self.allows_deletions {
                self.skip(key, format!("all its files are gone, so {KEPT}; {CONFIRM}"), Some(id))?;
            } else {
                let folder = shown(key).to_owned();
                self.earlier.put(&id, &EarlierShare { folder, had_files: has_files })?;
            }
        }
        let mapped: BTreeSet<String> = shares.iter().map(|share| share.1.share_id()).collect();
        let rows = self.earlier.rows_from("")?.collect::<Result<Vec<_>, _>>()?;
        for (id, earlier) in rows {
            if !mapped.contains(&id) {
                let reason = format!("its earlier share is not in the map any more; {KEPT}");
                self.skip(&earlier.folder, reason, Some(id))?;
            }
        }
        Ok(())
    }

    fn write_skipped(&mut self) -> Result<(), Failure> {
        let (listing, ids, folders) = (self.listing, self.ids, self.folders);
        for row in listing.gaps.rows_from("")? {
            let (key, reason) = row?;
            let reason = format!("it cannot be listed completely, so {KEPT}: {reason}");
            self.skip(&key, reason.clone(), Some(ids.of(&key)?))?;
            // rclone lists the shares inside this folder along with it.
            for (inner, mapping) in &folders.found {
                if *inner != key && inner.starts_with(&key) {
                    self.skip(inner, reason.clone(), Some(mapping.share_id()))?;
                }
            }
        }
        for row in listing.entries.rows_from("")? {
            let (key, entry) = row?;
            if let EntryKind::Skipped { reason } = entry.kind {
                self.skip_in_place(&key, reason)?;
            } else if folders.share_of(&key).is_none() && !folders.above.contains(&key) {
                self.skip(&key, "no row of the map covers it".to_owned(), Some(ids.of(&key)?))?;
            }
        }
        for row in listing.notes.rows_from("")? {
            let (path, reason) = row?;
            self.skip_in_place(&path, reason)?;
        }
        for row in listing.omitted.rows_from("")? {
            let (key, reason) = row?;
            self.skip(&key, reason, None)?;
        }
        Ok(())
    }

    /// Keeps what had this place before, such as a folder that a link to another disk replaced.
    fn skip_in_place(&mut self, key: &str, reason: String) -> Result<(), Failure> {
        let mut earlier = self.ids.replaced_at(key)?.into_iter();
        self.skip(key, reason.clone(), earlier.next())?;
        earlier.try_for_each(|id| self.skip(key, reason.clone(), Some(id)))
    }

    fn skip(&mut self, key: &str, reason: String, kept: Option<String>) -> Result<(), Failure> {
        let path = shown(key).to_owned();
        self.summary.skipped += 1;
        if self.summary.messages.len() < MESSAGES_MAX {
            self.summary.messages.push(format!("{path}: {reason}"));
        }
        (self.emit)(Record::Skipped(Skipped { reason, path, keep: kept.is_some(), item: kept }))
    }
}

fn shown(key: &str) -> &str {
    if key.is_empty() {
        "/"
    } else {
        key.strip_suffix('/').filter(|it| !it.is_empty()).unwrap_or(key)
    }
}
