//! Objects in an S3 bucket. `object_store` signs the requests, and `api-egress` sends them.

use std::error::Error;
use std::fmt;
use std::ops::Range;

use api_egress::{EgressClient, EgressError, Method, Request, TrustedRoots, Url};
use api_types::v1::backup_target::BackupTarget;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http_body_util::BodyExt;
use node_base::Duration;
use node_world::World;
use object_store::aws::{AmazonS3, AmazonS3Builder};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use object_store::path::Path;
use object_store::{ClientOptions, ObjectStore, ObjectStoreExt};

use super::{Fault, Object, READ_BYTES_MAX, optional, required};
use crate::error::{RepositoryError, Result};

const CERTIFICATE_BYTES_MAX: usize = 32 << 10;
/// Enough to transfer a pack at 0.5 Mbit/s.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(600);
/// For listings, deletions and writes of up to [`SMALL_BYTES_MAX`].
const SMALL_TIMEOUT: Duration = Duration::from_secs(30);
const SMALL_BYTES_MAX: usize = 64 << 10;
const RETRY_PAUSES_MS: [u64; 3] = [100, 300, 1_000];
const MESSAGE_CHARS_MAX: usize = 300;

pub(super) struct Bucket {
    store: AmazonS3,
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
        // Without both keys, the builder would ask the instance metadata service for credentials.
        let builder = AmazonS3Builder::new()
            .with_access_key_id(token("access_key_id", key_id, ".-_:@+=$~")?)
            .with_secret_access_key(required("secret_access_key", secret)?)
            .with_endpoint(endpoint.as_str().trim_end_matches('/'))
            .with_virtual_hosted_style_request(description.virtual_hosted)
            .with_bucket_name(bucket)
            .with_region(token("region", region, ".-_")?)
            .with_disable_bulk_delete(true)
            .with_http_connector(Transport { world: world.clone(), client });
        let invalid = |error| RepositoryError::invalid("location", format!("is invalid: {error}"));
        Ok(Self { store: builder.build().map_err(invalid)?, prefix })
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

    pub(super) async fn delete(&self, path: &str) -> Result<(), Fault> {
        Ok(self.store.delete(&self.path(path)).await?)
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

fn shorten(text: &str) -> String {
    text.chars().filter(|c| !c.is_control()).take(MESSAGE_CHARS_MAX).collect()
}

/// Interprets an error response. Servers have no common code for an exceeded quota.
fn classify(status: u16, body: &str) -> Fault {
    let element = |name: &str| body.split_once(&format!("<{name}>"))?.1.split('<').next();
    let code = element("Code").unwrap_or_default();
    let message = element("Message").unwrap_or_default().replace("&apos;", "'");
    let reason = shorten(format!("HTTP {status} {code}: {message}").trim_end_matches([' ', ':']));
    let lower = reason.to_lowercase();
    let is_full = ["quota", "storagefull", "cap exceeded"].iter().any(|word| lower.contains(word));
    match (status, code) {
        (_, "NoSuchBucket") => Fault::NoBucket,
        (_, "NoSuchKey") => Fault::Missing,
        (416, _) => Fault::Truncated,
        (408 | 429, _) | (_, "RequestTimeout" | "SlowDown") => Fault::Unreachable(reason),
        _ if status == 507 || is_full => Fault::Full(reason),
        (401 | 403, _) => Fault::Denied(reason),
        (500.., _) => Fault::Unreachable(reason),
        _ => Fault::Other(format!("{reason}; check the endpoint and the region")),
    }
}

/// Sends requests, retries them, and turns every failure into a [`Fault`].
#[derive(Clone)]
struct Transport {
    world: World,
    client: EgressClient,
}

impl Transport {
    async fn send(&self, request: &HttpRequest) -> Result<HttpResponse, Fault> {
        let other = |error: &dyn Error| Fault::Other(error.to_string());
        let url = Url::parse(&request.uri().to_string()).map_err(|error| other(&error))?;
        let body = request.body().clone().collect().await.map_err(|error| other(&error))?;
        let (method, body) = (request.method().clone(), Vec::from(body.to_bytes()));
        let is_transfer =
            body.len() > SMALL_BYTES_MAX || (method == Method::GET && url.query().is_none());
        let timeout = if is_transfer { TRANSFER_TIMEOUT } else { SMALL_TIMEOUT };
        let (headers, response_bytes_max) = (request.headers().clone(), READ_BYTES_MAX);
        let request = Request { method, url, headers, body, timeout, response_bytes_max };
        let received = self.client.send_once(request).await.map_err(|error| match error {
            EgressError::Connection(_) | EgressError::Timeout => {
                Fault::Unreachable(error.to_string())
            }
            error => other(&error),
        })?;
        if !received.status.is_success() {
            let body = String::from_utf8_lossy(&received.body);
            return Err(classify(received.status.as_u16(), &body));
        }
        let mut response = HttpResponse::new(received.body.into());
        *response.status_mut() = received.status;
        *response.headers_mut() = received.headers;
        Ok(response)
    }
}

impl HttpService for Transport {
    fn call<'a, 'b>(
        &'a self,
        request: HttpRequest,
    ) -> BoxFuture<'b, Result<HttpResponse, HttpError>>
    where
        'a: 'b,
        Self: 'b,
    {
        Box::pin(async move {
            let (started, mut pauses) = (self.world.now(), RETRY_PAUSES_MS.into_iter());
            loop {
                let result = self.send(&request).await;
                let is_early = self.world.now().since(started) < SMALL_TIMEOUT;
                match (result, pauses.next()) {
                    (Ok(response), _) => return Ok(response),
                    // Every request is idempotent, because an object's name is never reused.
                    (Err(Fault::Unreachable(_)), Some(pause)) if is_early => {
                        self.world.sleep(Duration::from_millis(pause)).await;
                    }
                    (Err(fault), _) => return Err(HttpError::new(HttpErrorKind::Unknown, fault)),
                }
            }
        })
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

impl fmt::Debug for Transport {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Transport")
    }
}

#[cfg(test)]
mod tests {
    use super::classify;

    #[test]
    fn only_a_response_that_says_so_means_a_missing_object() {
        for (status, body, expected) in [
            (404, "<Code>NoSuchKey</Code>", "Missing"),
            (404, "<h1>A proxy's page</h1>", "Other"),
            (404, "<Code>NoSuchBucket</Code>", "NoBucket"),
            (403, "<Code>AccessDenied</Code>", "Denied"),
            (403, "<Code>QuotaExceeded</Code>", "Full"),
            (507, "", "Full"),
            (503, "<Code>", "Unreachable"),
        ] {
            assert!(classify(status, body).to_string().starts_with(expected), "{status} {body}");
        }
    }
}
