//! Downloads many small files in one request.

use api_types::v1::download::{BatchDownload, BatchDownloadEntry};
use bytes::{Buf, Bytes};
use node_base::limits::CDC_MAX;

use crate::Client;
use crate::body::BodyReader;
use crate::call::Call;
use crate::error::CallError;

const CALL: &str = "POST /files/batch/download";
/// The longest line of an entry, in bytes.
const LINE_MAX: usize = 64 << 10;
/// The largest file of a batch, in bytes.
pub const BATCH_DOWNLOAD_FILE_MAX: u64 = CDC_MAX as u64;

impl Client {
    /// Requests the current versions of 1 to 1,000 files of at most [`BATCH_DOWNLOAD_FILE_MAX`]
    /// bytes each.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn download_batch(&self, file_ids: Vec<String>) -> Result<BatchFiles, CallError> {
        self.request_batch(file_ids, false).await
    }

    /// Like [`Client::download_batch`], for a caller that knows each file's checksum. The entry of
    /// a file of one chunk may then list no chunks.
    ///
    /// # Errors
    /// As [`Client::download_batch`].
    pub async fn download_batch_minimal(
        &self,
        file_ids: Vec<String>,
    ) -> Result<BatchFiles, CallError> {
        self.request_batch(file_ids, true).await
    }

    async fn request_batch(
        &self,
        file_ids: Vec<String>,
        is_minimal: bool,
    ) -> Result<BatchFiles, CallError> {
        let remaining = file_ids.len();
        let call = Call::post(&["files", "batch", "download"]).unkeyed().accepting_zstd();
        let call = if is_minimal { call.minimal() } else { call };
        let response = self.request_content(call.json(&BatchDownload { file_ids })?, true).await?;
        let expanded_max = remaining as u64 * (LINE_MAX as u64 + BATCH_DOWNLOAD_FILE_MAX);
        let body = BodyReader::new(self, response, expanded_max);
        Ok(BatchFiles { body, parser: Parser::default(), remaining })
    }
}

/// The files of a batch download, in the order of the request.
pub struct BatchFiles {
    body: BodyReader,
    parser: Parser,
    remaining: usize,
}

impl BatchFiles {
    /// Returns the next entry with its content, which the caller must verify.
    ///
    /// # Errors
    /// If the connection breaks, or the response is malformed or incomplete.
    pub async fn next(&mut self) -> Result<Option<(BatchDownloadEntry, Bytes)>, CallError> {
        if self.remaining == 0 {
            // Reading to the end also keeps the connection usable.
            if self.parser.input.is_empty() && self.body.next().await?.is_none() {
                return Ok(None);
            }
            return Err(CallError::Malformed("it has more files than were requested"));
        }
        loop {
            if let Some(file) = self.parser.pop()? {
                self.remaining -= 1;
                return Ok(Some(file));
            }
            let truncated = || CallError::Truncated { call: CALL.to_owned() };
            self.parser.input = self.body.next().await?.ok_or_else(truncated)?;
        }
    }
}

#[derive(Default)]
struct Parser {
    /// What is left of the latest part of the body.
    input: Bytes,
    /// The start of an entry's line.
    line: Vec<u8>,
    /// The entry whose content has not fully arrived, and the start of that content.
    file: Option<(BatchDownloadEntry, Vec<u8>)>,
}

impl Parser {
    /// Returns the next file, or `None` once all input is consumed.
    fn pop(&mut self) -> Result<Option<(BatchDownloadEntry, Bytes)>, CallError> {
        if self.file.is_none() {
            self.file = self.pop_entry()?.map(|entry| {
                let content = Vec::with_capacity(entry.size as usize);
                (entry, content)
            });
        }
        let Some((entry, content)) = &mut self.file else { return Ok(None) };
        let missing = entry.size as usize - content.len();
        let count = missing.min(self.input.len());
        // A copy, so that a small file does not keep the part's memory alive.
        content.extend_from_slice(&self.input[..count]);
        self.input.advance(count);
        let file = self.file.take_if(|_| count == missing);
        Ok(file.map(|(entry, content)| (entry, Bytes::from(content))))
    }

    fn pop_entry(&mut self) -> Result<Option<BatchDownloadEntry>, CallError> {
        let room = LINE_MAX - self.line.len();
        let Some(end) = self.input.iter().take(room).position(|byte| *byte == b'\n') else {
            if self.input.len() >= room {
                return Err(CallError::Malformed("an entry of the batch is too long"));
            }
            self.line.extend_from_slice(&std::mem::take(&mut self.input));
            return Ok(None);
        };
        self.line.extend_from_slice(&self.input[..end]);
        self.input.advance(end + 1);
        let entry = serde_json::from_slice::<BatchDownloadEntry>(&self.line);
        self.line.clear();
        let entry =
            entry.map_err(|source| CallError::Unreadable { call: CALL.to_owned(), source })?;
        if entry.size > BATCH_DOWNLOAD_FILE_MAX {
            return Err(CallError::Malformed("a file of the batch is too large"));
        }
        Ok(Some(entry))
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::{ProptestConfig, any, prop_assert_eq, proptest};
    use proptest::test_runner::RngSeed;

    use super::{Bytes, LINE_MAX, Parser};

    fn parse(body: &[u8], step: usize) -> Option<Vec<Vec<u8>>> {
        let (mut parser, mut files) = (Parser::default(), Vec::new());
        for part in body.chunks(step) {
            parser.input = Bytes::copy_from_slice(part);
            while let Some((_, content)) = parser.pop().ok()? {
                files.push(content.to_vec());
            }
        }
        Some(files)
    }

    fn line(size: usize) -> Vec<u8> {
        format!("{{\"id\":\"fil_1\",\"size\":{size},\"chunks\":[]}}\n").into_bytes()
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: RngSeed::Fixed(45),
            ..ProptestConfig::with_cases(64)
        })]

        #[test]
        fn files_are_parsed_however_the_body_is_split(
            files in vec(vec(any::<u8>(), 0..300), 1..8),
            step in 1..500_usize,
            damage in any::<(usize, u8)>(),
        ) {
            let mut body = Vec::new();
            for file in &files {
                body.extend(line(file.len()));
                body.extend_from_slice(file);
            }
            prop_assert_eq!(parse(&body, step), Some(files));
            let at = damage.0 % body.len();
            body[at] = damage.1;
            prop_assert_eq!(parse(&body, step), parse(&body, body.len()));
        }
    }

    #[test]
    fn oversized_lines_and_files_are_rejected() {
        assert_eq!(parse(&b" ".repeat(LINE_MAX), 4_096), None);
        assert_eq!(parse(&line((1 << 20) + 1), 4_096), None);
    }
}
