//! AWS Signature Version 4, for JSON requests to Bedrock.

use std::time::SystemTime;

use api_egress::Url;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ring::{digest, hmac};
use time::OffsetDateTime;
use time::macros::format_description;

/// The content type of every request. It is signed.
pub(super) const CONTENT_TYPE: &str = "application/json";
const ALGORITHM: &str = "AWS4-HMAC-SHA256";
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

pub(crate) struct Credentials<'a> {
    key_id: &'a str,
    secret: &'a str,
    session_token: Option<&'a str>,
}

impl<'a> Credentials<'a> {
    /// Returns `None` for a Bedrock API key, which has no colon.
    pub(crate) fn parse(key: &'a str) -> Option<Self> {
        let mut parts = key.splitn(3, ':');
        Some(Self { key_id: parts.next()?, secret: parts.next()?, session_token: parts.next() })
    }

    /// Returns the headers that authenticate a POST to a URL without a query.
    pub(crate) fn sign(
        &self,
        region: &str,
        url: &Url,
        body: &[u8],
        now: SystemTime,
    ) -> Vec<(&'static str, String)> {
        let format = format_description!("[year][month][day]T[hour][minute][second]Z");
        let time = OffsetDateTime::from(now).format(format).expect("the value has every component");
        let scope = format!("{}/{region}/bedrock/aws4_request", &time[..8]);
        let mut added = vec![("x-amz-date", time.clone())];
        added.extend(self.session_token.map(|token| ("x-amz-security-token", token.to_owned())));

        let fixed = [("content-type", CONTENT_TYPE), ("host", url.authority())];
        let added_refs = added.iter().map(|(name, value)| (*name, value.as_str()));
        let signed: Vec<(&str, &str)> = fixed.into_iter().chain(added_refs).collect();
        let lines: String =
            signed.iter().map(|(name, value)| format!("{name}:{value}\n")).collect();
        let names = signed.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(";");
        // Every service but S3 encodes the path a second time.
        let path = url.path().split('/').map(encode_segment).collect::<Vec<_>>().join("/");
        let canonical = format!("POST\n{path}\n\n{lines}\n{names}\n{}", sha256_hex(body));

        let message = format!("{ALGORITHM}\n{time}\n{scope}\n{}", sha256_hex(canonical.as_bytes()));
        let root = format!("AWS4{}", self.secret).into_bytes();
        let signature = scope.split('/').chain([message.as_str()]).fold(root, |key, part| {
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec()
        });
        let authorization = format!(
            "{ALGORITHM} Credential={}/{scope}, SignedHeaders={names}, Signature={}",
            self.key_id,
            hex::encode(signature),
        );
        added.push(("authorization", authorization));
        added
    }
}

pub(super) fn encode_segment(segment: &str) -> String {
    utf8_percent_encode(segment, RESERVED).to_string()
}

pub(crate) fn sha256_hex(bytes: &[u8]) -> String {
    hex::encode(digest::digest(&digest::SHA256, bytes))
}
