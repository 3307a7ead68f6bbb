//! What a sync engine needs from external storage.

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;

use crate::acl::{Acl, OwnerGrant};
use crate::error::SourceError;

pub type SourceFuture<'a, T> = BoxFuture<'a, Result<T, SourceError>>;
/// File content. It is complete only if the stream ends without an error.
pub type ByteStream = BoxStream<'static, Result<Bytes, SourceError>>;
/// Yields when something may have changed, and whenever changes may have been missed.
pub type Hints = BoxStream<'static, ()>;
pub(crate) type Descend<'a> = &'a (dyn Fn(&Entry) -> bool + Send + Sync);

/// The most items that a source may hold. A listing is kept in memory.
pub(crate) const ITEMS_MAX: usize = 5_000_000;
/// The most folders above an item.
pub(crate) const DEPTH_MAX: usize = 255;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EntryKind {
    File,
    Folder,
}

/// A file or folder of a source.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// Unique in a listing, and kept by a rename. The item at a path can get a new id, for example
    /// when a program saves through a temporary file.
    pub id: String,
    /// Relative to the base folder, with `/` between names. Empty for the base folder.
    pub path: String,
    pub kind: EntryKind,
    pub size: u64,
    /// Milliseconds since 1970.
    pub modified_ms: i64,
    /// Changes when a file's content may have changed. Empty for a folder.
    pub content_tag: String,
    /// Changes with the item's metadata. A server does not always change it with the permissions.
    pub metadata_tag: String,
    pub hidden: bool,
    pub system: bool,
}

impl Entry {
    pub fn name(&self) -> &str {
        split_path(&self.path).1
    }

    pub fn parent_path(&self) -> &str {
        split_path(&self.path).0
    }
}

/// Returns the parent's path and the last name.
pub(crate) fn split_path(path: &str) -> (&str, &str) {
    path.rsplit_once('/').unwrap_or(("", path))
}

pub(crate) fn join_path(parent: &str, name: &str) -> String {
    if parent.is_empty() { name.to_owned() } else { format!("{parent}/{name}") }
}

/// A path whose state is unknown. Nothing at or below it may be treated as deleted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScanProblem {
    pub path: String,
    pub error: SourceError,
}

/// Everything below the base folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listing {
    pub root: Entry,
    /// Sorted by path, so a folder comes before its contents.
    pub entries: Vec<Entry>,
    pub problems: Vec<ScanProblem>,
    /// The paths of recycle bins, lock files and other items that are never synchronized.
    pub ignored: Vec<String>,
}

/// New content for a path whose parent folder exists.
pub struct Upload<'a> {
    pub path: &'a str,
    /// The file to replace, as it was listed. With `None`, the path must be free.
    pub replaces: Option<&'a Entry>,
    /// For a new file: the file in the same folder that its content belongs to. The new file gets
    /// its permissions. A source that cannot set them refuses if the folder's are wider.
    pub original: Option<&'a Entry>,
    pub size: u64,
    pub modified_ms: i64,
    pub content: ByteStream,
}

/// An earlier version of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Version {
    pub id: String,
    pub size: u64,
    pub modified_ms: i64,
}

/// External storage. It connects on first use and again after a failure. Calls can run
/// concurrently, and dropping a future cancels it.
///
/// A call that takes a file's [`Entry`] fails with `Changed` if the file's `content_tag` is no
/// longer that of the entry. The entry's `path` must be the current one.
pub trait Source: Send + Sync {
    /// Signs in and opens the base folder. Returns a sentence that describes the connection.
    fn test(&self) -> SourceFuture<'_, String>;

    /// Permits one more attempt with rejected credentials. Otherwise every call that needs a
    /// sign-in fails for [`crate::SIGN_IN_PAUSE`] without reaching the server.
    fn allow_sign_in(&self) -> BoxFuture<'_, ()>;

    /// Lists everything. A folder for which `descend` returns false is listed without its contents.
    /// Keep the source between scans: it may then fetch only what changed.
    ///
    /// Once the server has reported a rollback, every scan fails with `RolledBack` until
    /// [`Self::acknowledge_rollback`] is called.
    fn scan<'a>(
        &'a self,
        descend: &'a (dyn Fn(&Entry) -> bool + Send + Sync),
    ) -> SourceFuture<'a, Listing>;

    /// Lets scans continue after a rollback. The server reports it only once, so the caller must
    /// have stored the fact durably.
    fn acknowledge_rollback(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::ready(()))
    }

    /// Returns the place in the server's history that the last scan has reached, if it has one.
    fn position(&self) -> BoxFuture<'_, Option<String>> {
        Box::pin(std::future::ready(None))
    }

    /// Has the next scan also report a rollback since an earlier process read this `position`.
    fn resume_from<'a>(&'a self, _position: &'a str) -> BoxFuture<'a, ()> {
        Box::pin(std::future::ready(()))
    }

    /// Returns what is at a path now.
    fn stat<'a>(&'a self, path: &'a str) -> SourceFuture<'a, Option<Entry>>;

    /// Streams a file. The stream fails with `Changed` if the file changes meanwhile.
    fn read<'a>(&'a self, file: &'a Entry) -> SourceFuture<'a, ByteStream>;

    /// Stores a file, so that readers never see a part of it. Returns the entry that the next scan
    /// will list. Its size can differ from the upload's, because SharePoint rewrites Office files.
    fn write<'a>(&'a self, upload: Upload<'a>) -> SourceFuture<'a, Entry>;

    fn create_folder<'a>(&'a self, path: &'a str) -> SourceFuture<'a, Entry>;

    /// Renames or moves an item. It never replaces another.
    fn rename<'a>(&'a self, entry: &'a Entry, to: &'a str) -> SourceFuture<'a, Entry>;

    /// Deletes a file or an empty folder.
    fn delete<'a>(&'a self, entry: &'a Entry) -> SourceFuture<'a, ()>;

    fn permissions<'a>(&'a self, entry: &'a Entry) -> SourceFuture<'a, Acl>;

    /// Like [`Self::permissions`], and bypasses any cache.
    fn current_permissions<'a>(&'a self, entry: &'a Entry) -> SourceFuture<'a, Acl> {
        self.permissions(entry)
    }

    /// Returns whether a Unix folder lets only owners delete, if the server reveals that for one of
    /// these `files` in it.
    fn is_sticky<'a>(
        &'a self,
        _folder: &'a Entry,
        _files: &'a [Entry],
    ) -> SourceFuture<'a, Option<bool>> {
        Box::pin(async { Ok(None) })
    }

    /// Like [`Self::permissions`], with every way of reading the item, even one that cannot be
    /// imported. `is_fresh` bypasses any cache. Fails if the source may leave out a reader.
    fn readers<'a>(&'a self, entry: &'a Entry, _is_fresh: bool) -> SourceFuture<'a, Acl> {
        self.permissions(entry)
    }

    /// Returns the rights that come with owning an item, if the source has such rights.
    fn owner_grant<'a>(&'a self, _entry: &'a Entry) -> SourceFuture<'a, Option<OwnerGrant>> {
        Box::pin(async { Ok(None) })
    }

    /// Returns the ACLs of the folders above the base folder, topmost first, if users must pass
    /// through them.
    fn permissions_above(&self) -> SourceFuture<'_, Vec<Acl>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Returns the SMB share's own ACL, if it has one. No item gives a user more than it does.
    ///
    /// # Errors
    /// `AccessDenied`, if the server does not show it to this account.
    fn share_permissions(&self) -> SourceFuture<'_, Option<Acl>> {
        Box::pin(async { Ok(None) })
    }

    /// Returns a file's earlier versions, oldest first, without the current one.
    fn versions<'a>(&'a self, file: &'a Entry) -> SourceFuture<'a, Vec<Version>>;

    fn read_version<'a>(
        &'a self,
        file: &'a Entry,
        version: &'a Version,
    ) -> SourceFuture<'a, ByteStream>;

    /// Returns change hints, if the source has any. The stream reconnects by itself and never ends.
    /// It must be polled all the time.
    fn hints(&self) -> Option<Hints>;

    /// Checks that the source can store an item at this path. Both kinds of source treat names that
    /// differ only in case as the same name.
    ///
    /// # Errors
    /// `InvalidName`, with the rule that the last name or the path's length breaks.
    fn check_path(&self, path: &str) -> Result<(), SourceError>;
}
