//! Uploads and batches.

use std::ops::Range;

use api_types::Hash;
use api_types::v1::PageQuery;
use api_types::v1::delta::{DeclareDelta, SignaturesQuery};
use api_types::v1::uploads::{
    BatchFrame, BatchItem, BatchResults, ChunkResults, CompleteUpload, CompletedUpload,
    CreateUpload, DeclareChunks, DeclaredChunks, FileBatchQuery, MinimalBatchResults, OpenUpload,
    OpenUploadList, ReceivedChunk, Upload, UploadState,
};
use bytes::Bytes;

use crate::Client;
use crate::call::{Call, Payload};
use crate::error::CallError;

/// One chunk of a batch.
#[derive(Debug, Clone)]
pub struct ChunkFrame {
    pub index: u32,
    pub bytes: Bytes,
}

const OCTETS: &str = "application/octet-stream";

impl Client {
    /// Lists the caller's unfinished upload sessions.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn open_uploads(&self) -> Result<Vec<OpenUpload>, CallError> {
        let call = |page: PageQuery| Call::get(&["users", "me", "uploads"]).query(&page);
        self.all_pages(call, |page: OpenUploadList| (page.uploads, page.total)).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn create_upload(&self, upload: &CreateUpload) -> Result<Upload, CallError> {
        self.ask(Call::post(&["uploads"]).json(upload)?).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn declare_chunks(
        &self,
        session: &str,
        chunks: &DeclareChunks,
    ) -> Result<DeclaredChunks, CallError> {
        self.ask(Call::post(&["uploads", session, "chunks"]).json(chunks)?).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn put_chunk(
        &self,
        session: &str,
        index: u32,
        bytes: Bytes,
        hash: Option<Hash>,
    ) -> Result<ReceivedChunk, CallError> {
        let index = index.to_string();
        let mut call = Call::put(&["uploads", session, "chunks", &index]);
        if let Some(hash) = hash {
            call = call.header("x-chunk-sha256", hash.0.to_string());
        }
        self.ask(call.payload(Payload::Whole(bytes, OCTETS.to_owned()))).await
    }

    /// Uploads several chunks in one request.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn put_chunks(
        &self,
        session: &str,
        chunks: Vec<ChunkFrame>,
    ) -> Result<ChunkResults, CallError> {
        let mut parts = Vec::with_capacity(chunks.len() * 2);
        for chunk in chunks {
            let length = u32::try_from(chunk.bytes.len()).expect("a chunk is at most 8 MiB");
            let head = BatchFrame { index: chunk.index, length };
            parts.push(Bytes::copy_from_slice(&head.to_bytes()));
            parts.push(chunk.bytes);
        }
        // Sending a chunk again is harmless, so it needs no key.
        let call = Call::post(&["uploads", session, "chunks", "batch"]).unkeyed();
        self.ask(call.payload(Payload::Parts(parts, OCTETS.to_owned()))).await
    }

    /// # Errors
    /// As [`Client::ask`].
    pub async fn upload_state(&self, session: &str) -> Result<UploadState, CallError> {
        self.ask(Call::get(&["uploads", session])).await
    }

    /// Aborts a session, which releases its quota reservation.
    ///
    /// # Errors
    /// As [`Client::ask`].
    pub async fn abort_upload(&self, session: &str) -> Result<(), CallError> {
        self.remove(Call::delete(&["uploads", session])).await
    }

    /// Commits an upload. Returns `None` if the caller may write the file but not read it.
    ///
    /// # Errors
    /// As [`Client::ask`]; 409 carries the conflict, 422 the chunks that are missing.
    pub async fn complete_upload(
        &self,
        session: &str,
        complete: &CompleteUpload,
    ) -> Result<Option<CompletedUpload>, CallError> {
        // A repeated completion gets the first response, so it needs no key.
        let call = Call::post(&["uploads", session, "complete"]).unkeyed().json(complete)?;
        let name = call.name();
        let response: serde_json::Value = self.ask(call).await?;
        if response.as_object().is_some_and(|fields| fields.len() == 1 && fields.contains_key("id"))
        {
            return Ok(None);
        }
        let file = serde_json::from_value(response).map(Some);
        file.map_err(|source| CallError::Unreadable { call: name, source })
    }

    /// Uploads small files in one request, with `contents` in the order of `items`.
    ///
    /// # Errors
    /// As [`Client::ask`]; each file has its own result.
    pub async fn put_files(
        &self,
        share_id: &str,
        items: &[BatchItem],
        contents: Vec<Bytes>,
    ) -> Result<BatchResults, CallError> {
        self.ask(self.file_batch(share_id, items, &contents)?).await
    }

    /// Like [`Client::put_files`], with only those fields of each file that the caller cannot know.
    ///
    /// # Errors
    /// As [`Client::put_files`].
    pub async fn put_files_minimal(
        &self,
        share_id: &str,
        items: &[BatchItem],
        contents: Vec<Bytes>,
    ) -> Result<MinimalBatchResults, CallError> {
        let call = self.file_batch(share_id, items, &contents)?;
        drop(contents);
        self.ask(call.minimal()).await
    }

    fn file_batch(
        &self,
        share_id: &str,
        items: &[BatchItem],
        contents: &[Bytes],
    ) -> Result<Call, CallError> {
        let call = Call::post(&["files", "batch"])
            .query(&FileBatchQuery { share_id: share_id.to_owned() });
        let json = serde_json::to_vec(items)
            .map_err(|source| CallError::Unwritable { call: call.name(), source })?;
        // A boundary of 128 random bits occurs in no file.
        let boundary = format!("{:032x}", self.0.machine.random());
        Ok(call.payload(multipart(&boundary, &json, contents)))
    }

    /// Declares chunks by their position in the session's base version.
    ///
    /// # Errors
    /// As [`Client::ask`]; see [`Client::supports_deltas`].
    pub async fn declare_delta(
        &self,
        session: &str,
        delta: &DeclareDelta,
    ) -> Result<DeclaredChunks, CallError> {
        self.ask(Call::post(&["uploads", session, "delta", "chunks"]).json(delta)?).await
    }

    /// Returns the signatures of blocks of the session's base version.
    ///
    /// # Errors
    /// As [`Client::declare_delta`].
    pub async fn base_signatures(
        &self,
        session: &str,
        blocks: Range<u64>,
    ) -> Result<Vec<u8>, CallError> {
        let (first_block, blocks) = (blocks.start, blocks.end.saturating_sub(blocks.start));
        let call = Call::get(&["uploads", session, "delta", "signatures"]).briefly();
        self.bytes(call.query(&SignaturesQuery { first_block, blocks })).await
    }

    /// Sends chunks as a delta against the session's base version.
    ///
    /// # Errors
    /// As [`Client::declare_delta`].
    pub async fn put_delta(&self, session: &str, delta: Bytes) -> Result<ChunkResults, CallError> {
        let call = Call::post(&["uploads", session, "delta"]).unkeyed().briefly();
        self.ask(call.payload(Payload::Whole(delta, OCTETS.to_owned()))).await
    }
}

/// Builds the form in one buffer: hundreds of short parts would each cost a write or a frame.
fn multipart(boundary: &str, items: &[u8], contents: &[Bytes]) -> Payload {
    let first = format!(
        "--{boundary}\r\nContent-Disposition: form-data; name=\"items\"\r\n\
         Content-Type: application/json\r\n\r\n"
    );
    let head = format!(
        "\r\n--{boundary}\r\nContent-Disposition: form-data; name=\"file\"; filename=\"file\"\r\n\
         Content-Type: {OCTETS}\r\n\r\n"
    );
    let last = format!("\r\n--{boundary}--\r\n");
    let mut parts: Vec<&[u8]> = vec![first.as_bytes(), items];
    for content in contents {
        parts.extend([head.as_bytes(), &content[..]]);
    }
    parts.push(last.as_bytes());
    Payload::Whole(Bytes::from(parts.concat()), format!("multipart/form-data; boundary={boundary}"))
}
