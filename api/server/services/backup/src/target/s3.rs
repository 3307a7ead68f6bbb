//! Objects in an S3 bucket. `object_store` builds the requests and parses the responses.

use std::error::Error;
use std::ops::Range;

use api_egress::{EgressClient, TrustedRoots, Url};
use api_types::v1::backup_target::BackupTarget;
use bytes::Bytes;
use node_world::World;
use object_store::aws::{AmazonS3, AmazonS3Builder, AwsCredential};
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt};

use super::transport::{Transport, shorten};
use super::{Deletion, Fault, Object, optional, required, session_token};
use crate::error::{RepositoryError, Result};

const CERTIFICATE_BYTES_MAX: usize = 32 << 10;

pub(super) struct Bucket {
    store: AmazonS3,
    transport: Transport,
    prefix: Path,
}

/// Checks a value that becomes part of a header or a host name.
fn token<'a>(field: &'static str, text: &'a str, punctuation: &str) -> Result<&'a str> {
    let is_valid = text.chars().all(|c| c.is_ascii_alphanumeric() || punctuation.contains(c));
    if is_valid && text.len() <= 255 && text.contains(|c: char| c.is_ascii_alphanumeric()) {
        return Ok(text);
    }
    let reason = format!("must consist of up to 255 letters, digits and any of {punctuation}");
    Err(RepositoryError::invalid(field, reason))
}

fn endpoint(description: &BackupTarget, bucket: &str) -> Result<Url> {
    let invalid = |reason| RepositoryError::invalid("endpoint", reason);
    let is_plain = |url: &Url| {
        let is_allowed = |c: char| c.is_ascii_alphanumeric() || ":/.-_[]".contains(c);
        matches!(url.scheme(), "http" | "https") && url.as_str().chars().all(is_allowed)
    };
    let url = Url::parse(required("endpoint", description.endpoint.as_ref())?).ok();
    let mut url =
        url.filter(is_plain).ok_or_else(|| invalid("must be a URL like https://s3.example.com"))?;
    if description.virtual_hosted {
        let host = url.domain().map(|domain| format!("{bucket}.{domain}"));
        host.and_then(|host| url.set_host(Some(&host)).ok())
            .ok_or_else(|| invalid("needs a host name for virtual-hosted requests"))?;
    }
    Ok(url)
}

impl Bucket {
    /// `path` is the bucket and the prefix.
    pub(super) fn new(
        world: &World,
        path: &str,
        description: &BackupTarget,
        client: &EgressClient,
    ) -> Result<Self> {
        let (bucket, prefix) = path.split_once('/').unwrap_or((path, ""));
        let bucket = token("bucket", bucket, ".-_")?;
        let prefix = Path::parse(prefix).map_err(|_| {
            RepositoryError::invalid("location", "cannot contain an empty, . or .. segment")
        })?;
        let endpoint = endpoint(description, bucket)?;
        let region = optional(description.region.as_ref()).unwrap_or("us-east-1");
        let key_id = required("access_key_id", description.access_key_id.as_ref())?;
        let secret = description.secret_access_key.as_ref().map(|secret| &secret.0);
        let client = match optional(description.ca_certificate.as_ref()) {
            None => client.clone(),
            Some(pem) => {
                let roots = Some(pem).filter(|pem| pem.len() <= CERTIFICATE_BYTES_MAX);
                client.trusting(roots.and_then(TrustedRoots::parse).ok_or_else(|| {
                    let reason = "must be certificates in PEM format, at most 32 KiB";
                    RepositoryError::invalid("ca_certificate", reason)
                })?)
            }
        };
        let key_id = token("access_key_id", key_id, ".-_:@+=$~")?;
        let secret = required("secret_access_key", secret)?;
        let credential = AwsCredential {
            key_id: key_id.to_owned(),
            secret_key: secret.to_owned(),
            token: session_token(description)?.map(str::to_owned),
        };
        let transport = Transport::new(world, client, credential, token("region", region, ".-_")?);
        // The transport signs. Without both keys, the builder would still set up a client for the
        // instance metadata service.
        let builder = AmazonS3Builder::new()
            .with_skip_signature(true)
            .with_access_key_id(key_id)
            .with_secret_access_key(secret)
            .with_endpoint(endpoint.as_str().trim_end_matches('/'))
            .with_virtual_hosted_style_request(description.virtual_hosted)
            .with_bucket_name(bucket)
            .with_region(region)
            .with_disable_bulk_delete(true)
            .with_http_connector(transport.clone());
        let invalid = |error| RepositoryError::invalid("location", format!("is invalid: {error}"));
        Ok(Self { store: builder.build().map_err(invalid)?, transport, prefix })
    }

    fn path(&self, path: &str) -> Path {
        self.prefix.parts().chain(Path::from(path).parts()).collect()
    }

    pub(super) async fn list(&self, folder: &str) -> Result<Vec<Object>, Fault> {
        let folder = self.path(folder);
        let listing = self.store.list_with_delimiter(Some(&folder)).await?;
        let objects = listing.objects.into_iter().map(|object| (object.location, object.size));
        let all = objects.chain(listing.common_prefixes.into_iter().map(|path| (path, 0)));
        // A provider's console creates a folder as an empty object with the folder's name.
        let all = all.filter(|(path, _)| *path != folder);
        Ok(all
            .filter_map(|(path, len)| Some(Object { name: path.filename()?.into(), len }))
            .collect())
    }

    pub(super) async fn put(&self, path: &str, bytes: Vec<u8>) -> Result<(), Fault> {
        self.store.put(&self.path(path), bytes.into()).await?;
        Ok(())
    }

    pub(super) async fn get(&self, path: &str, range: Range<u64>) -> Result<Bytes, Fault> {
        Ok(self.store.get_range(&self.path(path), range).await?)
    }

    pub(super) async fn get_all(&self, path: &str, len: u64) -> Result<Bytes, Fault> {
        self.transport.expect_download(len);
        Ok(self.store.get(&self.path(path)).await?.bytes().await?)
    }

    pub(super) async fn delete(&self, path: &str) -> Result<Deletion, Fault> {
        self.store.delete(&self.path(path)).await?;
        Ok(if self.transport.keeps_versions() { Deletion::Versioned } else { Deletion::Freed })
    }
}

impl From<object_store::Error> for Fault {
    fn from(error: object_store::Error) -> Self {
        let mut causes = std::iter::successors(error.source(), |cause| (*cause).source());
        causes.find_map(|cause| cause.downcast_ref::<Self>().cloned()).unwrap_or_else(|| {
            Self::Other(format!("the response is not valid S3: {}", shorten(&error.to_string())))
        })
    }
}
