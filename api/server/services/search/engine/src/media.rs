//! Thumbnails of HEIF pictures and videos. A program that is installed later is used at once.

use api_ops::meta::Reader;
use api_ops::meta::query::version;
use api_ops::meta::table::item::{Content, Version};
use api_ops::{OpError, Ops};
use api_search::SearchError;
use api_search_extract::{ExtractError, MediaFile, MediaTool, Thumbnail};
use node_base::TenantId;

use crate::content::{Contents, FileContent, Outcome};
use crate::conversions::Conversions;
use crate::thumbnail::Thumbnails;

/// Raise it when stored images should be replaced.
const VERSION: u32 = 2;

pub(crate) struct MediaThumbnails {
    contents: Contents,
    /// Has its own slots, so that other images do not wait for videos.
    results: Thumbnails,
}

impl MediaThumbnails {
    pub(crate) fn new(contents: Contents) -> Self {
        Self { results: Thumbnails::new(contents.clone()), contents }
    }

    pub(crate) async fn load_or_render(
        &self,
        conversions: &Conversions,
        content: &FileContent,
        (tool, version): &(MediaTool, Version),
        size: u32,
    ) -> Result<Outcome<Thumbnail>, SearchError> {
        // The source of a video's result is only its first chunk, which other videos may share.
        let suffix =
            if *tool == MediaTool::Ffmpeg { format!("/{}", version.id) } else { String::new() };
        let kind = |size: u32| format!("thumbnail/{}/{VERSION}/{size}{suffix}", tool.name());
        let render = |size: u32| {
            Box::pin(async move {
                let missing = || SearchError::MissingTool(tool.name());
                let decoder = tool.find(conversions.scratch().await?).ok_or_else(missing)?;
                let (ops, tenant, chunks) = (&self.contents.ops, content.tenant, &version.content);
                let read = move |offset: u64| {
                    let (ops, chunks) = (ops.clone(), chunks.clone());
                    Box::pin(async move {
                        let piece = read_from(&ops, tenant, chunks, offset).await;
                        piece.map_err(|error| ExtractError::Unavailable(error.to_string()))
                    })
                };
                let file = MediaFile { size: version.size, read };
                match Box::pin(decoder.thumbnail(&self.contents.extractor, file, size)).await {
                    Err(ExtractError::NoDecoder) => Err(missing()),
                    Err(error) if error.is_transient() => {
                        tracing::warn!(%error, tool = tool.name(), "cannot make a thumbnail");
                        Ok(Err(error))
                    }
                    thumbnail => Ok(thumbnail),
                }
            })
        };
        self.results.load_or_make_image(content, size, kind, true, render).await
    }
}

/// Returns the bytes from `offset` to the end of their chunk, or none if the content is gone.
async fn read_from(
    ops: &Ops,
    tenant: TenantId,
    content: Content,
    offset: u64,
) -> Result<Vec<u8>, OpError> {
    let find = move |tables: &dyn Reader| version::page_of_byte(tables, tenant, &content, offset);
    let Some(page) = ops.read_local(find).await? else { return Ok(Vec::new()) };
    let mut start = page.offset;
    for chunk in page.chunks {
        if offset < start + u64::from(chunk.size) {
            let read = ops.derived(tenant).read_sources(&[&[chunk.hash]]).await?.pop();
            let mut bytes = read.expect("one source was read")?;
            bytes.drain(..(offset.saturating_sub(start) as usize).min(bytes.len()));
            return Ok(bytes);
        }
        start += u64::from(chunk.size);
    }
    Ok(Vec::new())
}
