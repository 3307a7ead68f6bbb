//! The stored description of a location for backups or tenant archives.

use serde::{Deserialize, Serialize};

use crate::secret::SealedSecret;

/// A directory or a bucket. The proposing node validates it and limits its size.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredTarget {
    /// An absolute path, or `s3://BUCKET/PREFIX`.
    pub location: String,
    /// `None` for a directory.
    pub s3: Option<Box<S3Access>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct S3Access {
    pub endpoint: String,
    pub region: Option<String>,
    pub access_key_id: String,
    pub secret_access_key: SealedSecret,
    pub ca_certificate: Option<String>,
    pub virtual_hosted: bool,
}
