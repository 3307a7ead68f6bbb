//! The arguments that describe a directory or a bucket for backups and tenant archives.

use std::path::{Path, PathBuf};

use clap::Args;
use node_assembly::backup::{BackupTarget, SecretAccessKey};

use crate::failure::{Exit, Failure};
use crate::input::{self, path_parser};

const S3_OPTIONS: &str = "S3 options";

#[derive(Debug, Clone, Default, PartialEq, Args)]
pub(crate) struct S3Args {
    /// URL of the S3 service, without the bucket
    #[arg(long, value_name = "URL", help_heading = S3_OPTIONS)]
    s3_endpoint: Option<String>,
    /// Region of the bucket [default: us-east-1]
    #[arg(long, value_name = "NAME", help_heading = S3_OPTIONS)]
    s3_region: Option<String>,
    /// ID of the access key
    #[arg(long, value_name = "ID", help_heading = S3_OPTIONS)]
    s3_access_key_id: Option<String>,
    /// File that holds the secret of the access key
    #[arg(long, value_name = "FILE", value_parser = path_parser(), help_heading = S3_OPTIONS)]
    s3_secret_key_file: Option<PathBuf>,
    /// File that holds the session token of temporary credentials
    #[arg(long, value_name = "FILE", value_parser = path_parser(), help_heading = S3_OPTIONS)]
    s3_session_token_file: Option<PathBuf>,
    /// CA or server certificates to trust instead of the machine's, in PEM
    #[arg(long, value_name = "FILE", value_parser = path_parser(), help_heading = S3_OPTIONS)]
    s3_ca_file: Option<PathBuf>,
    /// Name the bucket in the host name instead of the path
    #[arg(long, help_heading = S3_OPTIONS)]
    s3_virtual_hosted: bool,
}

fn usage(message: impl Into<String>) -> Failure {
    Failure::new(Exit::Usage, message)
}

fn read_file(path: &Path) -> Result<String, Failure> {
    input::read_text(path)
        .map_err(|reason| usage(format!("cannot read {}: {reason}", path.display())))
}

impl S3Args {
    /// Describes a directory or `s3://BUCKET/PREFIX`. A relative path is made absolute.
    pub(crate) fn target(&self, location: &str) -> Result<BackupTarget, Failure> {
        let location = if location.contains("://") {
            if self.s3_endpoint.is_none() || self.s3_access_key_id.is_none() {
                return Err(usage(
                    "a bucket needs s3://BUCKET/PREFIX, --s3-endpoint, --s3-access-key-id and \
                     --s3-secret-key-file",
                ));
            }
            location.to_owned()
        } else {
            let path = std::path::absolute(input::path(location).map_err(usage)?);
            let path = path.map_err(|error| usage(format!("invalid directory: {error}")))?;
            crate::mounts::require_mounted(&path)?;
            path.display().to_string()
        };
        let read = |path: &Option<PathBuf>| path.as_deref().map(read_file).transpose();
        Ok(BackupTarget {
            location,
            endpoint: self.s3_endpoint.clone(),
            region: self.s3_region.clone(),
            access_key_id: self.s3_access_key_id.clone(),
            secret_access_key: read(&self.s3_secret_key_file)?.map(SecretAccessKey),
            session_token: read(&self.s3_session_token_file)?.map(SecretAccessKey),
            ca_certificate: read(&self.s3_ca_file)?,
            virtual_hosted: self.s3_virtual_hosted,
        })
    }
}
