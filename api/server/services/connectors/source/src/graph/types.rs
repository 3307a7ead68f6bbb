//! The JSON resources of Microsoft Graph that are read.

use serde::Deserialize;
use serde::de::IgnoredAny;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::sharing::Sharing;
use crate::error::SourceError;
use crate::source::{Entry, EntryKind};

#[derive(Deserialize)]
pub(super) struct Page<T> {
    pub(super) value: Vec<T>,
    #[serde(rename = "@odata.nextLink")]
    pub(super) next_link: Option<String>,
    #[serde(rename = "@odata.deltaLink")]
    pub(super) delta_link: Option<String>,
}

/// A site or a drive.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Resource {
    pub(super) id: String,
    pub(super) name: Option<String>,
    pub(super) display_name: Option<String>,
    pub(super) web_url: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct DriveItem {
    pub(super) id: String,
    name: Option<String>,
    e_tag: Option<String>,
    size: Option<i64>,
    last_modified_date_time: Option<String>,
    file_system_info: Option<FileSystemInfo>,
    parent_reference: Option<Reference>,
    file: Option<FileFacet>,
    folder: Option<IgnoredAny>,
    root: Option<IgnoredAny>,
    package: Option<IgnoredAny>,
    remote_item: Option<IgnoredAny>,
    pub(super) shared: Option<IgnoredAny>,
    pub(super) deleted: Option<IgnoredAny>,
    #[serde(rename = "@microsoft.graph.sharedChanged")]
    pub(super) shared_changed: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ItemVersion {
    pub(super) id: String,
    pub(super) size: u64,
    pub(super) last_modified_date_time: Option<String>,
    pub(super) last_modified_by: Option<serde_json::Value>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct FileSystemInfo {
    last_modified_date_time: Option<String>,
}

#[derive(Deserialize)]
struct Reference {
    id: Option<String>,
}

#[derive(Deserialize)]
struct FileFacet {
    hashes: Option<Hashes>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Hashes {
    quick_xor_hash: Option<String>,
}

/// What is kept of a `driveItem`.
#[derive(Debug, Clone)]
pub(super) struct Item {
    pub(super) id: String,
    /// `None` for the drive's root.
    pub(super) parent: Option<String>,
    pub(super) name: String,
    /// `None` for a OneNote notebook or a shortcut to another drive.
    pub(super) kind: Option<EntryKind>,
    pub(super) etag: String,
    pub(super) sharing: Sharing,
    size: u64,
    modified_ms: i64,
    hash: Option<String>,
}

impl TryFrom<DriveItem> for Item {
    type Error = SourceError;

    fn try_from(item: DriveItem) -> Result<Self, SourceError> {
        let parent = item.parent_reference.and_then(|parent| parent.id);
        let is_root = item.root.is_some();
        if !is_root && (parent.is_none() || item.name.is_none()) {
            return Err(SourceError::malformed("item without a name or a parent"));
        }
        let kind = if item.package.is_some() || item.remote_item.is_some() {
            None
        } else if is_root || item.folder.is_some() {
            Some(EntryKind::Folder)
        } else {
            item.file.is_some().then_some(EntryKind::File)
        };
        let modified = item.file_system_info.and_then(|info| info.last_modified_date_time);
        let modified = modified.or(item.last_modified_date_time);
        Ok(Self {
            id: item.id,
            parent: parent.filter(|_| !is_root),
            name: item.name.unwrap_or_default(),
            kind,
            sharing: Sharing::Unknown,
            etag: item.e_tag.unwrap_or_default(),
            size: item.size.unwrap_or(0).max(0) as u64,
            modified_ms: modified.as_deref().and_then(parse_time).unwrap_or(0),
            hash: item.file.and_then(|file| file.hashes?.quick_xor_hash),
        })
    }
}

impl Item {
    /// Delta responses omit `cTag`, and `eTag` also changes with a rename, so the hash is used.
    fn content_tag(&self) -> String {
        match (self.kind, self.size) {
            (Some(EntryKind::Folder), _) => String::new(),
            // Empty files are equal, whether or not a response has their hash.
            (_, 0) => "0".to_owned(),
            (_, size) => format!("{size}:{}", self.hash.as_ref().unwrap_or(&self.etag)),
        }
    }

    /// Fails unless the item is of the entry's kind, and a file has the entry's content.
    pub(super) fn check(&self, entry: &Entry) -> Result<(), SourceError> {
        let is_same = self.kind == Some(entry.kind)
            && (entry.kind == EntryKind::Folder || self.content_tag() == entry.content_tag);
        if is_same { Ok(()) } else { Err(SourceError::changed()) }
    }

    pub(super) fn entry(&self, path: String) -> Entry {
        let kind = self.kind.unwrap_or(EntryKind::File);
        Entry {
            id: self.id.clone(),
            path,
            kind,
            size: if kind == EntryKind::File { self.size } else { 0 },
            modified_ms: self.modified_ms,
            content_tag: self.content_tag(),
            metadata_tag: self.etag.clone(),
            hidden: false,
            system: false,
        }
    }
}

/// Returns milliseconds since 1970.
pub(super) fn parse_time(text: &str) -> Option<i64> {
    let time = OffsetDateTime::parse(text, &Rfc3339).ok()?;
    Some((time.unix_timestamp_nanos() / 1_000_000) as i64)
}

pub(super) fn format_time(unix_ms: i64) -> Option<String> {
    OffsetDateTime::from_unix_timestamp(unix_ms / 1000).ok()?.format(&Rfc3339).ok()
}
