//! The properties of files and folders, as the XML of a multistatus response.
//!
//! The prefixes `d`, `oc`, `nc` and `x1` are fixed, and found properties come first, because the
//! Nextcloud app for iOS depends on both.

use std::fmt::Write;
use std::time::{Duration, UNIX_EPOCH};

use api_http::present::item::media_type;
use api_ops::meta::query::dav::{Entry, EntryKind, Space};
use api_ops::meta::table::acl::Target;
use api_ops::meta::table::dav::PropertyName;
use api_search::preview::ThumbnailKind;
use node_base::{Permission, Timestamp};

use super::app::App;
use super::details::{Details, ShownLock};
use super::error::DavError;
use super::xml::{self, DAV, Element};

pub(super) const OWNCLOUD: &str = "http://owncloud.org/ns";
pub(super) const NEXTCLOUD: &str = "http://nextcloud.org/ns";
const COLLABORATION: &str = "http://open-collaboration-services.org/ns";
pub(super) const MULTISTATUS_START: &str = "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n\
    <d:multistatus xmlns:d=\"DAV:\" xmlns:oc=\"http://owncloud.org/ns\" \
    xmlns:nc=\"http://nextcloud.org/ns\" xmlns:x1=\"http://open-collaboration-services.org/ns\">";
pub(super) const MULTISTATUS_END: &str = "</d:multistatus>\n";
/// The quota that Nextcloud clients show as unlimited.
pub(super) const UNLIMITED: i64 = -3;
pub(super) const FOLDER_MEDIA_TYPE: &str = "httpd/unix-directory";
/// The number of an external link among Nextcloud's types of shares.
pub(super) const LINK_SHARE_TYPE: u32 = 3;
/// The permission bits of Nextcloud's shares.
pub(super) const MAY_READ: u32 = 1;
pub(super) const MAY_CREATE: u32 = 4;
pub(super) const MAY_SHARE: u32 = 16;

/// The id of the folder of shared items. A root without a share has 0.
const SHARED_FOLDER_ID: u128 = 1;
/// Ends the tags of folders for sync clients, which keep permission letters until a tag changes.
/// Change it together with the rules for those letters, or for the free space.
const PERMISSIONS_REVISION: &str = "-3";
/// Bytes of the property names in a request. They are repeated for every entry of the response.
const NAME_BYTES_MAX: usize = 16 << 10;
const SUPPORTED_LOCKS: &str = "<d:lockentry><d:lockscope><d:exclusive/></d:lockscope><d:locktype>\
    <d:write/></d:locktype></d:lockentry><d:lockentry><d:lockscope><d:shared/></d:lockscope>\
    <d:locktype><d:write/></d:locktype></d:lockentry>";

/// A property that the server computes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Live {
    ResourceType,
    DisplayName,
    ContentLength,
    ContentType,
    Etag,
    LastModified,
    CreationDate,
    SupportedLock,
    LockDiscovery,
    QuotaUsed,
    QuotaAvailable,
    Id,
    FileId,
    Permissions,
    Size,
    Checksums,
    DataFingerprint,
    HasPreview,
    CreationTime,
    Favorite,
    ShareTypes,
    Sharees,
    SharePermissions,
    IsLocked,
    Lock(LockField),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LockField {
    Owner,
    OwnerName,
    OwnerType,
    Time,
    Timeout,
}

/// The properties that `allprop` returns.
const STANDARD: [(&str, Live); 9] = [
    ("d:resourcetype", Live::ResourceType),
    ("d:displayname", Live::DisplayName),
    ("d:getcontentlength", Live::ContentLength),
    ("d:getcontenttype", Live::ContentType),
    ("d:getetag", Live::Etag),
    ("d:getlastmodified", Live::LastModified),
    ("d:creationdate", Live::CreationDate),
    ("d:supportedlock", Live::SupportedLock),
    ("d:lockdiscovery", Live::LockDiscovery),
];
/// The properties that are returned only by name.
const ON_REQUEST: [(&str, Live); 14] = [
    ("d:quota-used-bytes", Live::QuotaUsed),
    ("d:quota-available-bytes", Live::QuotaAvailable),
    ("oc:id", Live::Id),
    ("oc:fileid", Live::FileId),
    ("oc:permissions", Live::Permissions),
    ("oc:size", Live::Size),
    ("oc:checksums", Live::Checksums),
    ("oc:data-fingerprint", Live::DataFingerprint),
    ("nc:has-preview", Live::HasPreview),
    ("nc:creation_time", Live::CreationTime),
    ("oc:favorite", Live::Favorite),
    ("oc:share-types", Live::ShareTypes),
    ("nc:sharees", Live::Sharees),
    ("x1:share-permissions", Live::SharePermissions),
];
/// Nextcloud's description of a file's lock, also only by name.
const LOCK: [(&str, Live); 7] = [
    ("nc:lock", Live::IsLocked),
    ("nc:lock-owner", Live::Lock(LockField::Owner)),
    ("nc:lock-owner-displayname", Live::Lock(LockField::OwnerName)),
    ("nc:lock-owner-editor", Live::Lock(LockField::OwnerName)),
    ("nc:lock-owner-type", Live::Lock(LockField::OwnerType)),
    ("nc:lock-time", Live::Lock(LockField::Time)),
    ("nc:lock-timeout", Live::Lock(LockField::Timeout)),
];

/// Returns the prefixed name of a property in a namespace that clients cannot store values in.
pub(super) fn reserved_name(name: &PropertyName) -> Option<String> {
    let prefix = match name.namespace.as_str() {
        DAV => "d",
        OWNCLOUD => "oc",
        NEXTCLOUD => "nc",
        COLLABORATION if name.local == "share-permissions" => "x1",
        _ => return None,
    };
    Some(format!("{prefix}:{}", name.local))
}

/// The properties that a PROPFIND asks for.
#[derive(Debug, Default)]
pub(super) struct Selection {
    live: Vec<(&'static str, Live)>,
    /// With the XML that reports each as missing.
    dead: Vec<(PropertyName, String)>,
    /// The XML of the properties that nothing has.
    unknown: String,
    /// Everything that an entry has, instead of a list of names.
    is_all: bool,
    is_names_only: bool,
}

impl Selection {
    pub(super) fn parse(propfind: Option<&Element>) -> Result<Self, DavError> {
        let has = |name: &str| propfind.is_some_and(|root| root.child(name).is_some());
        let is_names_only = has("propname");
        let is_all = propfind.is_none() || has("allprop") || is_names_only;
        if !is_all && !has("prop") {
            return Err(DavError::bad_request("A propfind needs prop, allprop or propname."));
        }
        let live = if is_all { STANDARD.to_vec() } else { Vec::new() };
        let mut selection = Self { live, is_all, is_names_only, ..Self::default() };
        let list = propfind.and_then(|root| root.child(if is_all { "include" } else { "prop" }));
        let mut bytes = 0;
        for name in list.iter().flat_map(|list| list.elements()).map(|element| &element.name) {
            bytes += name.namespace.len() + name.local.len() + 16;
            if bytes > NAME_BYTES_MAX {
                return Err(DavError::bad_request("The request names too many properties."));
            }
            let Some(reserved) = reserved_name(name) else {
                if !is_all && selection.dead.iter().all(|(other, _)| other != name) {
                    selection.dead.push((name.clone(), xml::empty_element(name)));
                }
                continue;
            };
            match STANDARD.iter().chain(&ON_REQUEST).chain(&LOCK).find(|(tag, _)| *tag == reserved)
            {
                Some(live) if selection.live.contains(live) => {}
                Some(live) => selection.live.push(*live),
                None => selection.unknown += &format!("<{reserved}/>"),
            }
        }
        Ok(selection)
    }

    pub(super) fn has(&self, property: Live) -> bool {
        self.live.iter().any(|(_, live)| *live == property)
    }

    pub(super) fn needs_stored_properties(&self) -> bool {
        self.is_all || !self.dead.is_empty() || self.has(Live::Checksums)
    }

    /// Appends the `response` element of one entry.
    pub(super) fn write(&self, out: &mut String, href: &str, subject: &Subject<'_>) {
        out.extend(["<d:response><d:href>", href, "</d:href><d:propstat><d:prop>"]);
        let mut missing = String::new();
        for &(tag, live) in &self.live {
            let start = out.len();
            out.extend(["<", tag, ">"]);
            let value_start = out.len();
            if subject.write_value(out, live).is_none() {
                out.truncate(start);
                if !self.is_all {
                    missing.extend(["<", tag, "/>"]);
                }
            } else if self.is_names_only || out.len() == value_start {
                out.truncate(value_start - 1);
                out.push_str("/>");
            } else {
                out.extend(["</", tag, ">"]);
            }
        }
        let stored = subject.entry.properties.dead.iter();
        let stored: Vec<_> = stored.filter(|(_, value)| xml::is_well_formed(value)).collect();
        for (name, value) in stored.iter().filter(|_| self.is_all) {
            match self.is_names_only {
                true => out.push_str(&xml::empty_element(name)),
                false => out.push_str(value),
            }
        }
        for (name, empty) in &self.dead {
            match stored.iter().find(|(other, _)| other == name) {
                Some((_, value)) => out.push_str(value),
                None => missing.push_str(empty),
            }
        }
        out.push_str("</d:prop><d:status>HTTP/1.1 200 OK</d:status></d:propstat>");
        if !missing.is_empty() || !self.unknown.is_empty() {
            out.extend(["<d:propstat><d:prop>", missing.as_str(), self.unknown.as_str()]);
            out.push_str("</d:prop><d:status>HTTP/1.1 404 Not Found</d:status></d:propstat>");
        }
        out.push_str("</d:response>");
    }
}

/// An entry, with what else its properties depend on.
pub(super) struct Subject<'a> {
    pub(super) entry: &'a Entry,
    pub(super) details: &'a Details,
    /// The shares and shared items that appear below it: directly, and in a subfolder.
    pub(super) mounts: [&'a [Entry]; 2],
    /// Its `activelock` elements.
    pub(super) locks: &'a str,
    pub(super) space: Option<Space>,
    pub(super) incarnation: Option<u64>,
    /// Whether it is in a share that appears as a folder.
    pub(super) is_mounted: bool,
    /// Whether it is the top folder of the caller's tree.
    pub(super) is_top: bool,
    pub(super) is_nextcloud: bool,
}

impl<'a> Subject<'a> {
    pub(super) fn new(entry: &'a Entry, details: &'a Details) -> Self {
        Self {
            entry,
            details,
            mounts: [&[], &[]],
            locks: "",
            space: None,
            incarnation: None,
            is_mounted: false,
            is_top: false,
            is_nextcloud: true,
        }
    }

    /// Returns the items and shares that make up the entry and what is below it.
    fn roots(&self) -> impl Iterator<Item = (Target, &'a Entry)> {
        let entries = self.mounts.into_iter().flatten().chain([self.entry]);
        entries.filter_map(|entry| Some((entry.target?, entry)))
    }

    fn file_id(&self) -> u128 {
        match self.entry.target {
            None if self.entry.kind == EntryKind::SharedFolder => SHARED_FOLDER_ID,
            target => self.details.app.file_number(target),
        }
    }

    fn lock(&self) -> Option<&ShownLock> {
        self.details.locks.get(&self.entry.target?)
    }

    /// Returns the letters by which Nextcloud clients decide what to offer and what to attempt.
    fn permissions(&self) -> String {
        let may = |permission| self.entry.mask.contains(permission);
        // The desktop client restores a folder that it may not delete or move, with its contents.
        let is_item = matches!(self.entry.target, Some(Target::Item(_)))
            && self.entry.kind == EntryKind::Ordinary;
        let is_file = self.entry.file.is_some();
        // The desktop client notices a lock only if the file's ETag or these letters change.
        let is_locked = self.lock().is_some_and(|lock| !lock.is_own);
        // In a folder without `CK`, desktop client 3.16 deletes every file that the server lacks
        // (nextcloud/desktop#10099). It keeps a file whose upload is refused.
        let offers_create = may(Permission::Create) || self.details.app == App::Desktop;
        let letters = [
            ("S", self.is_mounted),
            ("R", may(Permission::Share)),
            ("G", true),
            ("D", is_item && may(Permission::Delete)),
            ("N", is_item && may(Permission::Write)),
            ("V", is_item && may(Permission::Delete)),
            ("W", is_file && may(Permission::Write) && !is_locked),
            ("CK", !is_file && offers_create),
        ];
        letters.into_iter().filter(|(_, applies)| *applies).map(|(letter, _)| letter).collect()
    }

    /// Clients list a folder again only when its tag changes, and must learn of locks that way.
    fn etag(&self) -> String {
        if !self.is_nextcloud || self.entry.file.is_some() {
            return etag(self.entry);
        }
        let stamps = self.roots().filter_map(|(it, _)| self.details.badges.lock_stamps.get(&it));
        // One root may be below another, so equal stamps must not cancel out.
        let stamp = stamps.copied().fold(0, u64::wrapping_add);
        let revision = if self.details.app == App::Desktop { PERMISSIONS_REVISION } else { "" };
        format!("{}-{stamp:x}{revision}", etag(self.entry))
    }

    fn size(&self) -> Option<u64> {
        let sizes = self.roots().map(|(target, entry)| match &entry.file {
            Some(file) => Some(file.size),
            None => self.details.sizes.get(&target).copied(),
        });
        sizes.sum()
    }

    /// Appends a property's value. Returns `None` if the entry does not have the property.
    fn write_value(&self, out: &mut String, property: Live) -> Option<()> {
        let entry = self.entry;
        let app = self.details.app;
        let file = entry.file.as_ref();
        let space = self.space.filter(|_| file.is_none());
        let badges = self.is_nextcloud.then_some(&self.details.badges);
        match property {
            Live::ResourceType if file.is_none() => out.push_str("<d:collection/>"),
            Live::ResourceType => {}
            Live::DisplayName => xml::push_escaped(out, &entry.name),
            Live::ContentLength => write!(out, "{}", file?.size).ok()?,
            Live::ContentType => xml::push_escaped(out, media_type(&file?.mime_type, &entry.name)),
            Live::Etag => write!(out, "\"{}\"", self.etag()).ok()?,
            Live::LastModified => out.push_str(&http_date(app.modified_at(entry.modified_at))),
            Live::CreationDate => {
                let text = entry.created_at.to_string();
                out.extend([text.split('.').next()?, "Z"]);
            }
            Live::SupportedLock => out.push_str(SUPPORTED_LOCKS),
            Live::LockDiscovery => out.push_str(self.locks),
            Live::QuotaUsed => write!(out, "{}", space?.used_bytes).ok()?,
            Live::QuotaAvailable => match space?.free_bytes {
                // The desktop client would keep the figure until the folder changes, and refuse
                // larger files after space is freed. It reads the top folder's in every sync.
                Some(bytes) if app != App::Desktop || self.is_top => write!(out, "{bytes}").ok()?,
                _ if self.is_nextcloud => write!(out, "{UNLIMITED}").ok()?,
                _ => return None,
            },
            Live::Id if entry.kind == EntryKind::SharedFolder => {
                write!(out, "{SHARED_FOLDER_ID:08}oc{SHARED_FOLDER_ID:032x}").ok()?;
            }
            Live::Id => out.push_str(&app.full_id(entry.target)),
            Live::FileId => write!(out, "{}", self.file_id()).ok()?,
            Live::Permissions => out.push_str(&self.permissions()),
            Live::Size => write!(out, "{}", self.size()?).ok()?,
            Live::Checksums => {
                let checksums = super::checksum::of_entry(entry)?;
                write!(out, "<oc:checksum>{}</oc:checksum>", xml::escaped(&checksums)).ok()?;
            }
            // When it changes, the desktop client keeps its files instead of deleting them.
            Live::DataFingerprint => write!(out, "{}", self.incarnation?).ok()?,
            Live::HasPreview => write!(out, "{}", has_thumbnail(entry)).ok()?,
            Live::CreationTime => write!(out, "{}", entry.created_at.millis() / 1_000).ok()?,
            Live::Favorite => out.push(digit(badges?.favorites.contains(&entry.target?))),
            Live::ShareTypes | Live::Sharees if !badges?.linked.contains(&entry.target?) => {}
            Live::ShareTypes => {
                write!(out, "<oc:share-type>{LINK_SHARE_TYPE}</oc:share-type>").ok()?
            }
            Live::Sharees => {
                write!(out, "<nc:sharee><nc:type>{LINK_SHARE_TYPE}</nc:type></nc:sharee>").ok()?
            }
            Live::SharePermissions => {
                let share = if entry.mask.contains(Permission::Share) { MAY_SHARE } else { 0 };
                write!(out, "{}", MAY_READ | share).ok()?;
            }
            Live::IsLocked => out.push(badges.map(|_| digit(self.lock().is_some()))?),
            Live::Lock(field) => xml::push_escaped(out, &lock_value(self.lock()?, field)),
        }
        Some(())
    }
}

fn digit(is_set: bool) -> char {
    if is_set { '1' } else { '0' }
}

fn lock_value(ShownLock { view, owner, .. }: &ShownLock, field: LockField) -> String {
    let lock = &view.lock;
    match field {
        LockField::OwnerName if !view.holder_name.is_empty() => view.holder_name.clone(),
        // The desktop client ignores a lock without a name.
        LockField::Owner | LockField::OwnerName => owner.clone(),
        // 0 is a user's lock, and 1 an application's.
        LockField::OwnerType => digit(lock.needs_token()).into(),
        LockField::Time => (lock.created_at.millis() / 1_000).to_string(),
        LockField::Timeout => lock.expires_at.since(lock.created_at).as_secs().to_string(),
    }
}

/// Returns the body with which Nextcloud responds to a user's LOCK or UNLOCK.
pub(super) fn lock_document(subject: &Subject<'_>) -> String {
    let mut out = format!("{}<d:prop xmlns:d=\"DAV:\" xmlns:nc=\"{NEXTCLOUD}\">", xml::DECLARATION);
    for (tag, live) in LOCK {
        let mut value = String::new();
        if subject.write_value(&mut value, live).is_some() {
            out += &format!("<{tag}>{value}</{tag}>");
        }
    }
    out + "</d:prop>\n"
}

/// Returns whether the apps should request a thumbnail.
pub(super) fn has_thumbnail(entry: &Entry) -> bool {
    entry.file.as_ref().is_some_and(|file| {
        ThumbnailKind::of(&entry.name, media_type(&file.mime_type, &entry.name)).is_some()
    })
}

/// Returns the entity tag without quotes. A file has the same one as in the REST API.
pub(super) fn etag(entry: &Entry) -> String {
    match &entry.file {
        Some(file) => file.version_id.to_string(),
        None => format!("{:032x}", entry.tag),
    }
}

/// An HTTP date cannot be before 1970.
pub(super) fn http_date(at: Timestamp) -> String {
    let millis = at.millis().clamp(0, Timestamp::MAX.millis()).unsigned_abs();
    httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_millis(millis))
}
