//! An answer that is read as it comes.

use bytes::Bytes;
use reqwest::Response;
use reqwest::header::ETAG;

use crate::Client;
use crate::body::BodyReader;
use crate::error::CallError;

/// Content on its way.
pub struct Download {
    body: BodyReader,
}

impl Download {
    pub(crate) fn new(client: &Client, answer: Response) -> Self {
        // The caller takes the parts one by one, and knows how many bytes it expects.
        Self { body: BodyReader::new(client, answer, u64::MAX) }
    }

    /// Whether it is the part that was asked for, not the whole.
    pub fn is_partial(&self) -> bool {
        self.body.response.status().as_u16() == 206
    }

    /// The version that the content is of, where the server says so.
    pub fn version_id(&self) -> Option<&str> {
        let etag = self.body.response.headers().get(ETAG)?.to_str().ok()?;
        Some(etag.trim_matches('"'))
    }

    /// The next bytes; nothing at the end.
    ///
    /// # Errors
    /// The connection broke; what came before is good.
    pub async fn next(&mut self) -> Result<Option<Bytes>, CallError> {
        self.body.next().await
    }
}
