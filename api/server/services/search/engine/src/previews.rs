//! Previews of documents, tables, messages and scans: made on the first request, then stored.

use api_ops::audit::ReadKind;
use api_ops::meta::query::version::NumberedVersion;
use api_ops::meta::table::derived::DerivedResult;
use api_ops::meta::table::item::Version;
use api_ops::{AdminOverride, Call, OpenContent, VersionSelector};
use api_search::preview::{PageContent, Pages, Preview, PreviewKind, ThumbnailKind};
use api_search::{Rendered, SearchError};
use api_search_extract::{Format, MediaTool, PREVIEW_VERSION, Thumbnail};
use node_base::{Duration, FileId};

use crate::content::{Contents, FileContent, Outcome};
use crate::conversions::{self, Conversions, Purpose};
use crate::media::MediaThumbnails;
use crate::thumbnail::{Thumbnails, read_kind};

/// The longer edge of a page, in pixels.
const PAGE_SIZE: u32 = 1_600;
/// How long a request for pages waits for a conversion.
const PAGES_WAIT: Duration = Duration::from_secs(45);
/// The same for a thumbnail, of which a list requests many.
const THUMBNAIL_WAIT: Duration = Duration::from_secs(10);
/// A larger workbook has so many pages that its conversion is not worth a thumbnail.
const THUMBNAIL_WORKBOOK_BYTES_MAX: u64 = 4 << 20;

pub(crate) struct Previews<'a> {
    pub(crate) contents: &'a Contents,
    pub(crate) thumbnails: &'a Thumbnails,
    pub(crate) media: &'a MediaThumbnails,
    pub(crate) conversions: &'a Conversions,
}

/// A version that has a preview.
struct Source {
    content: FileContent,
    kind: PreviewKind,
    extension: &'static str,
    /// Set if a program has to decode it.
    media: Option<Box<(MediaTool, Version)>>,
}

fn no_preview(reason: &str) -> SearchError {
    SearchError::NoThumbnail(reason.to_owned())
}

fn thumbnail_kind(numbered: &NumberedVersion) -> Option<ThumbnailKind> {
    ThumbnailKind::of(&numbered.file_name, &numbered.version.mime_type)
}

impl Previews<'_> {
    pub(crate) async fn get(
        self,
        open: &OpenContent,
        wait: Duration,
    ) -> Result<Preview, SearchError> {
        let source = self.source(open).await?;
        let pages = || Box::pin(self.describe_pages(&source, wait));
        let text = || Box::pin(self.text(&source));
        let has_cells = |preview: &Preview| preview.sheets.iter().any(|it| !it.rows.is_empty());
        let preview = match source.kind {
            PreviewKind::Image => pages().await?,
            PreviewKind::Document => match pages().await? {
                Err(_) => text().await?,
                pages => pages,
            },
            // A workbook without cells may consist of charts.
            PreviewKind::Workbook => match text().await? {
                Ok(preview) if has_cells(&preview) => Ok(preview),
                other => pages().await?.or(other),
            },
            PreviewKind::Delimited | PreviewKind::Message | PreviewKind::Text => text().await?,
        };
        match preview.map_err(SearchError::NoThumbnail)? {
            preview if preview == Preview::default() => Err(no_preview("it contains no text")),
            preview => Ok(preview),
        }
    }

    pub(crate) async fn pages(
        self,
        open: &OpenContent,
        page: Option<u32>,
    ) -> Result<PageContent, SearchError> {
        let source = self.source(open).await?;
        let content = if let Some(page) = page {
            let image = Box::pin(self.render(&source, page, PAGES_WAIT)).await?;
            image.map(|Thumbnail { media_type, bytes, .. }| PageContent { media_type, bytes })
        } else {
            let row = self.pdf(&source, PAGES_WAIT).await?.map_err(SearchError::NoThumbnail)?;
            let pdf = self.contents.load(source.content.tenant, &row).await?;
            pdf.map(|bytes| PageContent { media_type: "application/pdf".to_owned(), bytes })
        };
        content.map_err(SearchError::NoThumbnail)
    }

    /// Renders the current version for a caller, and records the read.
    pub(crate) async fn current_thumbnail(
        self,
        call: &Call,
        file: FileId,
        size: u32,
        page: u32,
    ) -> Result<Rendered, SearchError> {
        let (kind, mut call) = (read_kind(size, page), call.clone());
        if kind == ReadKind::Thumbnail {
            call.admin_override = AdminOverride::RecordedAsListing;
        }
        let ops = &self.contents.ops;
        let open = ops.files(&call).open(file, VersionSelector::Current).await?;
        let thumbnail = Box::pin(self.render_thumbnail(&open, size, page)).await?;
        ops.audit().record_read(&call.actor, (file, &open.numbered), kind, false);
        Ok(Rendered { version: open.numbered.version.id, thumbnail })
    }

    pub(crate) async fn thumbnail(
        self,
        open: &OpenContent,
        size: u32,
    ) -> Result<Thumbnail, SearchError> {
        self.contents.ops.keys().check_available().await?;
        Box::pin(self.render_thumbnail(open, size, 1)).await
    }

    async fn render_thumbnail(
        &self,
        open: &OpenContent,
        size: u32,
        page: u32,
    ) -> Result<Thumbnail, SearchError> {
        let kind = thumbnail_kind(&open.numbered);
        let kind = kind.ok_or_else(|| no_preview("its type has no thumbnail"))?;
        let source = self.source_of(open).await?;
        if kind != ThumbnailKind::Office {
            return self.image(&source, size, page).await?.map_err(SearchError::NoThumbnail);
        }
        let Source { content, extension, .. } = &source;
        if source.kind == PreviewKind::Workbook && content.bytes > THUMBNAIL_WORKBOOK_BYTES_MAX {
            return Err(no_preview("the workbook is too large for a thumbnail"));
        }
        let pdf = self.conversions.pdf(content, extension, THUMBNAIL_WAIT, Purpose::Thumbnail);
        let row = match Box::pin(pdf).await? {
            Some(row) => row.map_err(SearchError::NoThumbnail)?,
            None if self.conversions.can_convert(extension) => {
                return Err(SearchError::Unavailable("the file is not converted yet".to_owned()));
            }
            None => return Err(SearchError::MissingTool(conversions::TOOL)),
        };
        self.pdf_page(&source, &row, size, page).await?.map_err(SearchError::NoThumbnail)
    }

    async fn source(&self, open: &OpenContent) -> Result<Source, SearchError> {
        if thumbnail_kind(&open.numbered) == Some(ThumbnailKind::Video) {
            return Err(no_preview("it is not a document"));
        }
        self.source_of(open).await
    }

    async fn source_of(&self, open: &OpenContent) -> Result<Source, SearchError> {
        let numbered = &open.numbered;
        let (name, version) = (numbered.file_name.clone(), &numbered.version);
        let (tool, size) = match thumbnail_kind(numbered) {
            Some(ThumbnailKind::Heif) => (Some(MediaTool::HeifConvert), version.size),
            // A video may have more chunks than a stored result can name.
            Some(ThumbnailKind::Video) => (Some(MediaTool::Ffmpeg), version.size.min(1)),
            _ => (None, version.size),
        };
        let format = tool.map(|_| Format::Image).or(Format::of(&name, Some(&version.mime_type)));
        let format = format.filter(|_| size > 0);
        let format = format.ok_or_else(|| no_preview("it is empty or not a document"))?;
        let other = if format.has_thumbnail() { PreviewKind::Image } else { PreviewKind::Text };
        let (kind, extension) = PreviewKind::of(&name).unwrap_or((other, ""));
        let (tenant, sized) = (open.tenant(), Version { size, ..version.clone() });
        let content = self.contents.ops.read_local(move |tables| {
            FileContent::of_content(tables, tenant, &sized, format, &name)
        });
        let media = tool.map(|tool| Box::new((tool, version.clone())));
        Ok(Source { content: content.await?, kind, extension, media })
    }

    async fn text(&self, source: &Source) -> Result<Outcome<Preview>, SearchError> {
        let Source { content, kind, .. } = source;
        let (format, version) = (content.format, content.text_version);
        let name = format!("preview/{}/{}/{PREVIEW_VERSION}.{version}", format.name(), *kind as u8);
        let build = Box::pin(async {
            let bytes = self.contents.read(content).await?.map_err(SearchError::NoThumbnail)?;
            Ok(self.contents.extractor.preview(format, *kind, bytes).await)
        });
        self.thumbnails.load_or_make(content, name, true, build).await
    }

    async fn describe_pages(
        &self,
        source: &Source,
        wait: Duration,
    ) -> Result<Outcome<Preview>, SearchError> {
        let has_pdf = source.kind != PreviewKind::Image;
        Ok(self.render(source, 1, wait).await?.map(|Thumbnail { pages, width, height, .. }| {
            let pages = Some(Pages { count: pages, width, height, has_pdf });
            Preview { pages, ..Preview::default() }
        }))
    }

    async fn pdf(
        &self,
        source: &Source,
        wait: Duration,
    ) -> Result<Outcome<DerivedResult>, SearchError> {
        if !matches!(source.kind, PreviewKind::Document | PreviewKind::Workbook) {
            return Err(no_preview("only office documents are converted to pages"));
        }
        let pdf = self.conversions.pdf(&source.content, source.extension, wait, Purpose::Preview);
        let busy = || Err("LibreOffice is busy or not available".to_owned());
        Ok(Box::pin(pdf).await?.unwrap_or_else(busy))
    }

    async fn render(
        &self,
        source: &Source,
        page: u32,
        wait: Duration,
    ) -> Result<Outcome<Thumbnail>, SearchError> {
        if source.kind == PreviewKind::Image {
            return self.image(source, PAGE_SIZE, page).await;
        }
        match self.pdf(source, wait).await? {
            Ok(row) => self.pdf_page(source, &row, PAGE_SIZE, page).await,
            Err(reason) => Ok(Err(reason)),
        }
    }

    /// Renders a file that needs no LibreOffice.
    async fn image(
        &self,
        Source { content, media, .. }: &Source,
        size: u32,
        page: u32,
    ) -> Result<Outcome<Thumbnail>, SearchError> {
        match media {
            None => Box::pin(self.thumbnails.load_or_render(content, size, page)).await,
            Some(_) if page != 1 => Err(no_preview("it has only one page")),
            Some(media) => {
                Box::pin(self.media.load_or_render(self.conversions, content, media, size)).await
            }
        }
    }

    /// Renders a page of the PDF that LibreOffice has made.
    async fn pdf_page(
        &self,
        Source { content, extension, .. }: &Source,
        row: &DerivedResult,
        size: u32,
        page: u32,
    ) -> Result<Outcome<Thumbnail>, SearchError> {
        let render = |size: u32| {
            Box::pin(async move {
                let pdf = self.contents.load(content.tenant, row).await?;
                let pdf = pdf.map_err(SearchError::NoThumbnail)?;
                Ok(self.contents.extractor.thumbnail(Format::Pdf, pdf, size, page).await)
            })
        };
        let kind = |size: u32| match size {
            PAGE_SIZE => format!("page/{extension}/{PREVIEW_VERSION}/{page}"),
            _ => format!("page/{extension}/{PREVIEW_VERSION}/{page}/{size}"),
        };
        Box::pin(self.thumbnails.load_or_make_image(content, size, kind, page == 1, render)).await
    }
}
