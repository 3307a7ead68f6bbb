//! The location of backups or of a tenant archive.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The secret or the session token of an S3 access key. Its `Debug` output is redacted.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SecretAccessKey(pub String);

impl fmt::Debug for SecretAccessKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SecretAccessKey(…)")
    }
}

/// A directory or an S3 bucket. A directory has only a `location`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct BackupTarget {
    /// An absolute path that is the same storage on every node, or `s3://BUCKET[/PREFIX]`.
    pub location: String,
    /// The URL of the S3 service, without the bucket. Required for a bucket.
    pub endpoint: Option<String>,
    /// `us-east-1` by default.
    pub region: Option<String>,
    /// Required for a bucket.
    pub access_key_id: Option<String>,
    /// Never returned. Required at first, and when `endpoint` or `access_key_id` changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub secret_access_key: Option<SecretAccessKey>,
    /// The session token of temporary credentials. Never returned, and replaced with the secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub session_token: Option<SecretAccessKey>,
    /// Certificate authorities or the server's own certificate, in PEM format. They replace those
    /// of the node's machine.
    pub ca_certificate: Option<String>,
    /// Whether requests name the bucket in the host name instead of the path.
    #[serde(default)]
    pub virtual_hosted: bool,
}
