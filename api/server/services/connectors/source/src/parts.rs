//! Cuts an upload's content into parts of the size that a protocol needs.

use bytes::Bytes;
use futures_util::StreamExt;

use crate::error::SourceError;
use crate::source::ByteStream;

pub(crate) struct Parts {
    content: ByteStream,
    buffered: Bytes,
    remaining: u64,
}

impl Parts {
    pub(crate) fn new(content: ByteStream, size: u64) -> Self {
        Self { content: content.fuse().boxed(), buffered: Bytes::new(), remaining: size }
    }

    pub(crate) fn is_done(&self) -> bool {
        self.remaining == 0
    }

    /// Returns the next `length` bytes, or the rest. The last part is returned only after the
    /// content has ended without an error, so that wrong content is never committed.
    pub(crate) async fn next(&mut self, length: usize) -> Result<Vec<u8>, SourceError> {
        let length = self.remaining.min(length as u64) as usize;
        let mut part = Vec::with_capacity(length);
        while part.len() < length {
            if !self.fill().await? {
                return Err(SourceError::wrong_size());
            }
            let count = self.buffered.len().min(length - part.len());
            part.extend_from_slice(&self.buffered.split_to(count));
        }
        self.remaining -= length as u64;
        if self.is_done() && self.fill().await? {
            return Err(SourceError::wrong_size());
        }
        Ok(part)
    }

    /// Returns whether there is more content.
    async fn fill(&mut self) -> Result<bool, SourceError> {
        while self.buffered.is_empty() {
            let Some(bytes) = self.content.next().await else { return Ok(false) };
            self.buffered = bytes?;
        }
        Ok(true)
    }
}
