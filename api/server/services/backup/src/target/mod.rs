//! Storage for immutable objects: a directory or an S3 bucket.

mod directory;
mod s3;
mod transport;

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use api_egress::EgressClient;
use api_types::v1::backup_target::BackupTarget;
use bytes::Bytes;
use node_world::World;

use crate::error::{MISSING, RepositoryError, Result, isolate};
use directory::Directory;
use s3::Bucket;

/// The longest location, endpoint or credential. S3 limits an object's key to 1,024 bytes.
const TEXT_BYTES_MAX: usize = 900;
const SESSION_TOKEN_BYTES_MAX: usize = 8 << 10;
/// The largest read. It limits a manifest, and so a snapshot to roughly 50 TB.
pub(crate) const READ_BYTES_MAX: usize = 256 << 20;

/// An object or a folder in a listing.
pub(crate) struct Object {
    pub(crate) name: String,
    pub(crate) len: u64,
}

/// What a deletion did to the storage of an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Deletion {
    Freed,
    /// The object is no longer listed, but the bucket keeps it as an old version.
    Versioned,
    /// A retention rule prevented the deletion. The object is still listed.
    Locked,
}

#[derive(Clone)]
enum Backend {
    Directory(Arc<Directory>),
    Bucket(Arc<Bucket>),
}

/// A place for objects. A write is atomic and durable. Cheap to clone.
#[derive(Clone)]
pub struct Target {
    pub(crate) world: World,
    location: Arc<str>,
    backend: Backend,
    reads_back: bool,
}

impl Target {
    pub fn directory(world: &World, path: &Path) -> Self {
        let directory = Directory { world: world.clone(), root: path.to_owned() };
        let backend = Backend::Directory(Arc::new(directory));
        let location = path.to_string_lossy().into();
        Self { world: world.clone(), location, backend, reads_back: false }
    }

    /// Opens a target that the operator named on the command line, without an egress policy.
    ///
    /// # Errors
    /// If the description is invalid.
    pub fn unrestricted(world: &World, description: &BackupTarget) -> Result<Self> {
        Self::new(world, description, &EgressClient::unrestricted())
    }

    /// Validates a description. It does not contact the target.
    pub(crate) fn new(
        world: &World,
        description: &BackupTarget,
        client: &EgressClient,
    ) -> Result<Self> {
        let location = required("location", Some(&description.location))?;
        if let Some(path) = bucket_path(location) {
            let backend = Backend::Bucket(Arc::new(Bucket::new(world, path, description, client)?));
            let location = location.into();
            return Ok(Self { world: world.clone(), location, backend, reads_back: false });
        }
        if !location.starts_with('/') {
            let reason = "must be an absolute path or s3://BUCKET/PREFIX";
            return Err(RepositoryError::invalid("location", reason));
        }
        if optional(description.endpoint.as_ref()).is_some() {
            let reason = "must be s3://BUCKET/PREFIX if an endpoint is given";
            return Err(RepositoryError::invalid("location", reason));
        }
        Ok(Self::directory(world, Path::new(location)))
    }

    /// Returns the same target, on which a write succeeds only if the object reads back intact.
    pub(crate) fn reading_back(&self) -> Self {
        Self { reads_back: true, ..self.clone() }
    }

    pub(crate) const fn reads_back(&self) -> bool {
        self.reads_back
    }

    pub fn location(&self) -> String {
        self.location.to_string()
    }

    pub(crate) fn damaged(&self, path: &str, reason: &str) -> RepositoryError {
        let object = format!("{}/{path}", self.location.trim_end_matches('/'));
        RepositoryError::Damaged { object, reason: reason.to_owned() }
    }

    fn error(&self, path: &str, fault: Fault) -> RepositoryError {
        let target = self.location();
        match fault {
            Fault::Missing => self.damaged(path, MISSING),
            Fault::Truncated => self.damaged(path, "it is truncated"),
            Fault::Unreadable(reason) => self.damaged(path, &reason),
            Fault::NoBucket => RepositoryError::NoBucket { target },
            Fault::Unreachable(reason) => RepositoryError::Unreachable { target, reason },
            Fault::Full(reason) => RepositoryError::Full { target, reason },
            Fault::Denied(reason) => RepositoryError::Denied { target, reason },
            Fault::Locked(reason) | Fault::Other(reason) => RepositoryError::Io { target, reason },
        }
    }

    pub(crate) async fn create_folders(&self, folders: &'static [&'static str]) -> Result<()> {
        let Backend::Directory(directory) = &self.backend else { return Ok(()) };
        directory.create_folders(folders).await.map_err(|fault| self.error("", fault))
    }

    /// Lists one folder. A folder that does not exist is empty.
    pub(crate) async fn list(&self, folder: &str) -> Result<Vec<Object>> {
        let result = match &self.backend {
            Backend::Directory(directory) => directory.list(folder).await,
            Backend::Bucket(bucket) => Box::pin(bucket.list(folder)).await,
        };
        result.map_err(|fault| self.error(folder, fault))
    }

    pub(crate) async fn put(&self, path: &str, bytes: Vec<u8>) -> Result<()> {
        let expected = self.reads_back.then(|| bytes.clone());
        self.write(path, bytes).await?;
        let Some(expected) = expected else { return Ok(()) };
        let error = match isolate(self.get_all(path, expected.len() as u64).await)? {
            Ok(stored) if stored == expected => return Ok(()),
            Ok(_) => self.damaged(path, "it reads back differently than it was written"),
            Err(error) => error,
        };
        // A damaged summary would list a backup that cannot be restored.
        self.delete(path).await?;
        Err(error)
    }

    async fn write(&self, path: &str, bytes: Vec<u8>) -> Result<()> {
        let result = match &self.backend {
            Backend::Directory(directory) => directory.put(path, bytes).await,
            Backend::Bucket(bucket) => Box::pin(bucket.put(path, bytes)).await,
        };
        result.map_err(|fault| self.error(path, fault))
    }

    /// Returns exactly the bytes of the range.
    pub(crate) async fn get(&self, path: &str, range: Range<u64>) -> Result<Bytes> {
        self.read(path, range, false).await
    }

    /// Returns an entire object, whose length is known from a listing.
    pub(crate) async fn get_all(&self, path: &str, len: u64) -> Result<Bytes> {
        self.read(path, 0..len, true).await
    }

    async fn read(&self, path: &str, range: Range<u64>, is_entire: bool) -> Result<Bytes> {
        let len = range.end.saturating_sub(range.start);
        let result = match &self.backend {
            _ if len == 0 => Err(Fault::Truncated),
            _ if len > READ_BYTES_MAX as u64 => Err(Fault::Unreadable("it is too large".into())),
            Backend::Directory(directory) => directory.get(path, range).await,
            Backend::Bucket(bucket) if is_entire => Box::pin(bucket.get_all(path, len)).await,
            Backend::Bucket(bucket) => Box::pin(bucket.get(path, range)).await,
        };
        match result {
            Ok(bytes) if bytes.len() as u64 != len => Err(self.error(path, Fault::Truncated)),
            result => result.map_err(|fault| self.error(path, fault)),
        }
    }

    /// Finds an object without a listing, which can lag behind. It reads a byte, because the
    /// response to `HEAD` has no error code.
    pub(crate) async fn exists(&self, path: &str) -> Result<bool> {
        let result = match &self.backend {
            Backend::Directory(directory) => directory.get(path, 0..1).await,
            Backend::Bucket(bucket) => Box::pin(bucket.get(path, 0..1)).await,
        };
        match result {
            Ok(_) | Err(Fault::Truncated | Fault::Unreadable(_)) => Ok(true),
            Err(Fault::Missing) => Ok(false),
            Err(fault) => Err(self.error(path, fault)),
        }
    }

    /// Succeeds also if the object does not exist.
    pub(crate) async fn delete(&self, path: &str) -> Result<Deletion> {
        let result = match &self.backend {
            Backend::Directory(directory) => directory.delete(path).await.map(|()| Deletion::Freed),
            Backend::Bucket(bucket) => Box::pin(bucket.delete(path)).await,
        };
        match result {
            Ok(deletion) => Ok(deletion),
            Err(Fault::Missing) => Ok(Deletion::Freed),
            Err(Fault::Locked(_)) => Ok(Deletion::Locked),
            Err(fault) => Err(self.error(path, fault)),
        }
    }
}

/// A backend's error, before the target's location is added.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{self:?}")]
enum Fault {
    Missing,
    Truncated,
    Unreadable(String),
    NoBucket,
    Unreachable(String),
    Full(String),
    Denied(String),
    Locked(String),
    Other(String),
}

/// Returns what follows `s3://`.
pub(crate) fn bucket_path(location: &str) -> Option<&str> {
    location.strip_prefix("s3://").or_else(|| location.strip_prefix("S3://"))
}

/// Trims a field. Forms send an empty text for a field that was left out.
pub(crate) fn optional(text: Option<&String>) -> Option<&str> {
    text.map(|text| text.trim()).filter(|text| !text.is_empty())
}

pub(crate) fn session_token(description: &BackupTarget) -> Result<Option<&str>> {
    let token = optional(description.session_token.as_ref().map(|token| &token.0));
    let is_valid = |token: &str| {
        token.len() <= SESSION_TOKEN_BYTES_MAX && token.bytes().all(|byte| byte.is_ascii_graphic())
    };
    if token.is_none_or(is_valid) {
        return Ok(token);
    }
    Err(RepositoryError::invalid("session_token", "must be at most 8 KiB of ASCII without spaces"))
}

pub(crate) fn required<'a>(field: &'static str, text: Option<&'a String>) -> Result<&'a str> {
    let text = optional(text).ok_or_else(|| RepositoryError::invalid(field, "is required"))?;
    if text.len() > TEXT_BYTES_MAX || text.contains(char::is_control) {
        let reason = format!("must be one line of at most {TEXT_BYTES_MAX} bytes");
        return Err(RepositoryError::invalid(field, reason));
    }
    Ok(text)
}
