//! Finds a file's content and turns it into text, through the cluster's stored results.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use api_ops::meta::command::derived::{DerivedTarget, PartEnd};
use api_ops::meta::query::derived;
use api_ops::meta::table::derived::{DerivedResult, DerivedResults, DerivedStatus, source_id};
use api_ops::meta::table::item::{Body, Item, ItemId, Items, Version};
use api_ops::meta::{Reader, TableError, table};
use api_ops::{NewPart, OpError, Ops, ResultState};
use api_search::SearchError;
use api_search_extract::{Document, ExtractError, Extractor, Format, Scans, VERSION};
use api_search_index::{Stamp, TERMS_VERSION};
use node_base::{Sha256, TenantId, Timestamp, VersionId};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// A value, or the reason why this content can never yield it.
pub(crate) type Outcome<T> = Result<T, String>;

/// The current version of a file in a format that can be parsed.
#[derive(Debug, Clone)]
pub(crate) struct FileContent {
    pub(crate) tenant: TenantId,
    pub(crate) version: VersionId,
    pub(crate) format: Format,
    /// The leading bytes that the format needs.
    pub(crate) bytes: u64,
    /// The file has more bytes than these.
    pub(crate) is_prefix: bool,
    /// It is named as a TIFF file, and so expected to be a scan.
    pub(crate) is_tiff: bool,
    /// It is named as a lock file of Office or a resource fork of macOS.
    pub(crate) is_sidecar: bool,
    /// See [`text_version`].
    pub(crate) text_version: u32,
    /// The chunks that hold the bytes.
    pub(crate) source: Outcome<Vec<Sha256>>,
}

impl FileContent {
    /// Returns `None` for a folder, an empty file or an unknown format.
    pub(crate) fn of(
        tables: &dyn Reader,
        tenant: TenantId,
        id: ItemId,
        item: &Item,
    ) -> Result<Option<Self>, TableError> {
        let (ItemId::File(id), Body::File(file)) = (id, &item.body) else { return Ok(None) };
        let format = Format::of(item.name.as_str(), Some(&file.mime_type));
        let Some(format) = format.filter(|_| file.size > 0) else { return Ok(None) };
        let find = |bytes| derived::source(tables, (tenant, id, file.version), bytes);
        Self::new(tenant, (file.version_id, file.size), format, item.name.as_str(), find).map(Some)
    }

    /// The same for any version, and for the content that a conflict holds.
    pub(crate) fn of_content(
        tables: &dyn Reader,
        tenant: TenantId,
        version: &Version,
        format: Format,
        name: &str,
    ) -> Result<Self, TableError> {
        let find = |bytes| derived::leading_chunks(tables, tenant, &version.content, bytes);
        Self::new(tenant, (version.id, version.size), format, name, find)
    }

    /// `find_source` returns the chunks that hold a number of leading bytes.
    fn new(
        tenant: TenantId,
        (version, size): (VersionId, u64),
        format: Format,
        name: &str,
        find_source: impl FnOnce(u64) -> Result<Option<Vec<Sha256>>, TableError>,
    ) -> Result<Self, TableError> {
        let extension = name.rsplit('.').next().unwrap_or_default();
        let (bytes, source) = match format.bytes_to_read(size) {
            Ok(bytes) => {
                let source = find_source(bytes)?;
                (bytes, source.ok_or_else(|| "the file has too many chunks".to_owned()))
            }
            Err(error) => (0, Err(error.to_string())),
        };
        Ok(Self {
            tenant,
            version,
            format,
            bytes,
            is_prefix: bytes < size,
            is_tiff: ["tif", "tiff"].iter().any(|it| it.eq_ignore_ascii_case(extension)),
            is_sidecar: is_sidecar(name),
            text_version: text_version(format, name),
            source,
        })
    }

    pub(crate) fn find(
        tables: &dyn Reader,
        tenant: TenantId,
        id: ItemId,
    ) -> Result<Option<Self>, TableError> {
        match table::get::<Items>(tables, &(tenant, id))? {
            Some(item) => Self::of(tables, tenant, id, &item),
            None => Ok(None),
        }
    }

    /// Changes whenever the extracted text may. It is never 0.
    pub(crate) fn stamp(&self) -> u64 {
        stamp(&(self.version, self.format, self.text_version, TERMS_VERSION))
    }

    /// Returns whether this or an earlier release gives that stamp to this content.
    pub(crate) fn had_stamp(&self, indexed: u64) -> bool {
        is_stamp_of(self.version, self.format, indexed)
    }

    /// Returns how the kinds of this content's OCR results start. The settings follow.
    pub(crate) fn ocr_kind_prefix(&self) -> String {
        format!("ocr/{}/{}/", self.format.name(), self.text_version)
    }

    /// Returns the complete OCR results that any node has stored with any settings, newest first.
    pub(crate) fn ocr_results(
        &self,
        tables: &dyn Reader,
    ) -> Result<Vec<DerivedResult>, TableError> {
        self.results(tables, &self.ocr_kind_prefix())
    }

    /// Returns the complete results whose kind starts with `prefix`, newest first.
    pub(crate) fn results(
        &self,
        tables: &dyn Reader,
        prefix: &str,
    ) -> Result<Vec<DerivedResult>, TableError> {
        let Ok(source) = &self.source else { return Ok(Vec::new()) };
        let mut rows = Vec::new();
        for ((.., kind), row) in
            table::all::<DerivedResults>(tables, &(self.tenant, source_id(source)))?
        {
            if row.status == DerivedStatus::Complete && kind.starts_with(prefix) {
                // This leaves out a result that has lost a chunk. Only failures depend on the time.
                let target = DerivedTarget { source: source.clone(), kind };
                rows.extend(derived::result(tables, self.tenant, &target, Timestamp::default())?);
            }
        }
        rows.sort_by_key(|row| std::cmp::Reverse(row.updated_at));
        Ok(rows)
    }

    pub(crate) fn target(&self, kind: String) -> Outcome<DerivedTarget> {
        Ok(DerivedTarget { source: self.source.clone()?, kind })
    }

    /// Whether extraction costs more than reading a stored result.
    fn is_costly(&self) -> bool {
        matches!(self.format, Format::Pdf | Format::Office | Format::Email | Format::Archive)
    }
}

/// Returns whether this or an earlier release gives that stamp to a version in this format.
fn is_stamp_of(version: VersionId, format: Format, indexed: u64) -> bool {
    let has = |text_version: u32| indexed == stamp(&(version, format, text_version, TERMS_VERSION));
    (2..=VERSION).any(has) || indexed == stamp(&(version, format, 1_u32))
}

/// The same for any format, because a rename may have changed it.
pub(crate) fn is_stamp_of_version(version: VersionId, indexed: u64) -> bool {
    Format::ALL.into_iter().any(|format| is_stamp_of(version, format, indexed))
}

fn is_sidecar(name: &str) -> bool {
    name.starts_with("~$") || name.starts_with("._")
}

/// Returns the last [`VERSION`] that changed what is extracted from such a file, so that an upgrade
/// does not read the others again.
fn text_version(format: Format, name: &str) -> u32 {
    match format {
        // These have tables and raised digits, or may contain files that do.
        Format::Office | Format::Html | Format::Email | Format::Archive => 5,
        _ if is_sidecar(name) => 3,
        _ => 2,
    }
}

/// Returns a digest of a small value. It is never 0.
pub(crate) fn stamp(value: &impl Serialize) -> u64 {
    let digest = blake3::hash(&encode(value));
    u64::from_le_bytes(*digest.as_bytes().first_chunk().expect("a digest has 32 bytes")) | 1
}

/// Identifies a document for its vectors, which depend on its text and its segments.
pub(crate) fn digest(document: &Document) -> Stamp {
    let mut hasher = blake3::Hasher::new();
    hasher.update(&encode(&document.segments)).update(document.text.as_bytes());
    hasher.finalize().into()
}

pub(crate) fn encode(value: &impl Serialize) -> Vec<u8> {
    postcard::to_allocvec(value).expect("plain data can be encoded")
}

/// Reads and parses file content.
#[derive(Clone)]
pub(crate) struct Contents {
    pub(crate) ops: Ops,
    pub(crate) extractor: Extractor,
    pub(crate) extractions: Arc<AtomicU64>,
}

impl Contents {
    /// Returns the bytes that the format needs.
    pub(crate) async fn read(&self, content: &FileContent) -> Result<Outcome<Vec<u8>>, OpError> {
        let source = match &content.source {
            Ok(source) => source,
            Err(reason) => return Ok(Err(reason.clone())),
        };
        let derived = self.ops.derived(content.tenant);
        match derived.read_sources(&[source]).await?.pop().expect("one source was read") {
            Ok(mut bytes) => {
                bytes.truncate(usize::try_from(content.bytes).unwrap_or(usize::MAX));
                Ok(Ok(bytes))
            }
            Err(_) if derived.is_lost(source).await? => Ok(Err(LOST.to_owned())),
            Err(error) => Err(error),
        }
    }

    /// Returns a file's text, with that of its scans if a node has read them.
    pub(crate) async fn text(
        &self,
        content: &FileContent,
    ) -> Result<Outcome<Document>, SearchError> {
        self.first_text(content, |_| true).await
    }

    /// The same, but prefers the text with this digest, because the index may lag behind OCR.
    pub(crate) async fn indexed_text(
        &self,
        content: &FileContent,
        indexed: Stamp,
    ) -> Result<Outcome<Document>, SearchError> {
        self.first_text(content, |document| digest(document) == indexed).await
    }

    async fn first_text(
        &self,
        content: &FileContent,
        is_wanted: impl Fn(&Document) -> bool + Send,
    ) -> Result<Outcome<Document>, SearchError> {
        if content.is_costly() || content.format == Format::Image {
            let own = content.clone();
            for row in self.ops.read_local(move |tables| own.ocr_results(tables)).await? {
                if let Ok(document) = self.load::<Document>(content.tenant, &row).await?
                    && document.scans == Scans::Recognised
                    && is_wanted(&document)
                {
                    return Ok(Ok(document));
                }
            }
        }
        Box::pin(self.text_without_ocr(content)).await
    }

    /// Returns a file's text from its stored result, or else extracts it without storing it.
    pub(crate) async fn text_without_ocr(
        &self,
        content: &FileContent,
    ) -> Result<Outcome<Document>, SearchError> {
        if !content.format.has_text() {
            return Ok(Err(NOT_A_DOCUMENT.to_owned()));
        }
        if let Some(target) = text_target(content)
            && let ResultState::Finished(row) = self.state(content.tenant, &target).await?
        {
            return self.load(content.tenant, &row).await;
        }
        self.extract(content).await
    }

    /// Returns a file's text, which only one node of the cluster extracts if that is costly.
    /// Returns `None` while another node does.
    pub(crate) async fn text_once(
        &self,
        content: &FileContent,
    ) -> Result<Option<Outcome<Document>>, SearchError> {
        let derived = self.ops.derived(content.tenant);
        let Some(target) = text_target(content) else {
            return self.extract(content).await.map(Some);
        };
        let targets = [target];
        let mut state = self.state(content.tenant, &targets[0]).await?;
        if matches!(state, ResultState::Open(_)) {
            state = derived.claim(&targets).await?.pop().unwrap_or(ResultState::Busy);
        }
        match state {
            ResultState::Finished(row) => self.load(content.tenant, &row).await.map(Some),
            ResultState::Busy => Ok(None),
            ResultState::Open(_) => {
                let work = async {
                    let outcome = self.extract(content).await?;
                    self.store(content.tenant, &targets[0], &outcome).await;
                    Ok(Some(outcome))
                };
                derived.holding(&targets, Box::pin(work)).await
            }
        }
    }

    async fn extract(&self, content: &FileContent) -> Result<Outcome<Document>, SearchError> {
        let bytes = match self.read(content).await? {
            Ok(bytes) => bytes,
            Err(reason) => return Ok(Err(reason)),
        };
        self.extractions.fetch_add(1, Ordering::Relaxed);
        match self.extractor.extract(content.format, bytes).await {
            // A binary file without an extension is tried as text; that it has none is no failure.
            Err(ExtractError::Unsupported) if content.format == Format::Text => {
                Ok(Ok(Document::default()))
            }
            extracted => outcome(extracted),
        }
    }

    pub(crate) async fn state(
        &self,
        tenant: TenantId,
        target: &DerivedTarget,
    ) -> Result<ResultState, OpError> {
        let mut states = self.ops.derived(tenant).states(std::slice::from_ref(target)).await?;
        Ok(states.pop().unwrap_or(ResultState::Busy))
    }

    /// Reads a finished result.
    pub(crate) async fn load<T: DeserializeOwned + Send + 'static>(
        &self,
        tenant: TenantId,
        row: &DerivedResult,
    ) -> Result<Outcome<T>, SearchError> {
        if let DerivedStatus::Failed(reason) = &row.status {
            return Ok(Err(reason.clone()));
        }
        let bytes = self.ops.derived(tenant).read(row).await?;
        let decoded = self.ops.world.blocking(move || postcard::from_bytes(&bytes)).await;
        Ok(decoded.map_err(|error| format!("the stored result cannot be decoded: {error}")))
    }

    /// Stores a result in one part. If that fails, the next node that needs it computes it again.
    pub(crate) async fn store<T: Serialize + Sync>(
        &self,
        tenant: TenantId,
        target: &DerivedTarget,
        outcome: &Outcome<T>,
    ) {
        if let Err(error) = self.try_store(tenant, target, outcome).await {
            tracing::debug!(%error, kind = target.kind, "cannot store a derived result");
        }
    }

    pub(crate) async fn try_store<T: Serialize + Sync>(
        &self,
        tenant: TenantId,
        target: &DerivedTarget,
        outcome: &Outcome<T>,
    ) -> Result<(), OpError> {
        let (bytes, end) = match outcome {
            Ok(value) => (encode(value), PartEnd::Complete),
            // An upload of the same content repairs it.
            Err(reason) if reason == LOST => return Ok(()),
            Err(reason) => (Vec::new(), PartEnd::Failed(reason.clone())),
        };
        let part =
            NewPart { target: target.clone(), offset: 0, units: 1, bytes: bytes.into(), end };
        self.ops.derived(tenant).append(&[part]).await
    }
}

pub(crate) const NOT_A_DOCUMENT: &str = "it is empty or not a document";
pub(crate) const LOST: &str = "the file's content is lost";

fn text_target(content: &FileContent) -> Option<DerivedTarget> {
    let kind = format!("text/{}/{}", content.format.name(), content.text_version);
    content.target(kind).ok().filter(|_| content.is_costly())
}

/// Separates the failures of a file from those of this node.
pub(crate) fn outcome<T>(result: Result<T, ExtractError>) -> Result<Outcome<T>, SearchError> {
    match result {
        Err(error) if error.is_transient() => Err(SearchError::Unavailable(error.to_string())),
        result => Ok(result.map_err(|error| error.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use super::{Format, text_version};

    /// Release 0.3.0 gave version 2 to every file.
    #[test]
    fn an_upgrade_reads_only_formatted_documents_and_their_containers_again() {
        let version = |name| text_version(Format::of(name, None).unwrap(), name);
        for name in ["a.xlsx", "a.XLS", "a.docx", "a.html", "a.ods", "a.zip", "a.eml", "~$a.docx"] {
            assert!(version(name) > 3, "{name}");
        }
        for name in ["a.pdf", "a.csv", "a.md", "a.png"] {
            assert_eq!(version(name), 2, "{name}");
        }
    }
}
