//! Thumbnails of HEIF pictures and of videos, which `heif-convert` and `ffmpeg` decode.
//!
//! Both run in the sandbox, and a worker then reads their output like any uploaded image.

use std::fs::File;
use std::io::{self, Read};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

use crate::error::{ExtractError, unavailable};
use crate::format::Format;
use crate::pool::Extractor;
use crate::protocol::{Output, Task};
use crate::sandbox;
use crate::scratch::{ScratchDirectory, check_space};
use crate::thumbnail::{THUMBNAIL_SIZES, Thumbnail};

/// The elapsed time for one file.
const TIMEOUT: Duration = Duration::from_secs(120);
/// The part of a video's frames that is read.
const FRAMES_BYTES_MAX: u64 = 32 << 20;
/// The largest index of an MP4 or QuickTime file. An hour of video needs about 4 MiB.
const INDEX_BYTES_MAX: u64 = 64 << 20;
/// The most boxes that are searched for the index, and what is copied of each other box.
const BOXES_MAX: usize = 32;
const BOX_BYTES_MAX: u64 = 1 << 20;
/// The leading bytes of a video that identify its container.
const SIGNATURE_BYTES: u64 = 512;
const OUTPUT_BYTES_MAX: u64 = 128 << 20;
const ERRORS_BYTES_MAX: u64 = 4 << 10;
/// The identifiers of an alpha plane in a HEIF file, and how far they are searched for.
const ALPHA_MARKS: [&[u8]; 2] = [b"auxiliary:alpha", b"hevc:2015:auxid:1"];
const HEADER_BYTES_MAX: usize = 64 << 10;

/// The copy of a file that a decoder reads.
struct InputCopy {
    file: File,
    scratch: PathBuf,
}

impl InputCopy {
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        check_space(&self.scratch, bytes.len())?;
        self.file.write_all_at(bytes, offset)
    }
}

/// A program that decodes a family of files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MediaTool {
    HeifConvert,
    Ffmpeg,
}

impl MediaTool {
    pub fn name(self) -> &'static str {
        match self {
            Self::HeifConvert => "heif-convert",
            Self::Ffmpeg => "ffmpeg",
        }
    }

    /// Returns whether the error output says that another build of the program reads the file.
    pub fn lacks_decoder(self, errors: &str) -> bool {
        let says = |phrases: &[&str]| phrases.iter().any(|phrase| errors.contains(phrase));
        match self {
            Self::HeifConvert => says(&[
                "No decoding plugin",
                "Unsupported codec",
                // Before 1.18, libheif rejects an item that belongs to two pictures, as in the
                // photos of iOS 18.
                "Too many auxiliary image references",
                "Metadata not correctly assigned to image",
            ]),
            // The wording depends on the version. A codec that ffmpeg cannot identify is `none`.
            Self::Ffmpeg => {
                says(&["Decoder (codec ", "no decoder found"])
                    && !says(&["(codec none)", "found for: none"])
            }
        }
    }

    /// Looks for the program in `PATH`. `scratch` is where it gets a plain copy of its input.
    pub fn find(self, scratch: PathBuf) -> Option<MediaDecoder> {
        let folders = std::env::var_os("PATH")?;
        let mut programs = std::env::split_paths(&folders).map(|folder| folder.join(self.name()));
        let program = programs.find(|path| path.is_absolute() && path.is_file())?;
        Some(MediaDecoder { tool: self, program, scratch })
    }
}

/// An installed [`MediaTool`].
#[derive(Debug, Clone)]
pub struct MediaDecoder {
    tool: MediaTool,
    program: PathBuf,
    scratch: PathBuf,
}

/// A file that is read in pieces.
pub struct MediaFile<F> {
    pub size: u64,
    /// Returns some of the bytes from an offset on, and at least one.
    pub read: F,
}

impl<F, R> MediaFile<F>
where
    F: Fn(u64) -> R + Sync,
    R: Future<Output = Result<Vec<u8>, ExtractError>> + Send,
{
    /// Returns the first piece of a range, or `None` if the range or the file ends there.
    async fn piece(&self, range: Range<u64>) -> Result<Option<Vec<u8>>, ExtractError> {
        let length = range.end.min(self.size).saturating_sub(range.start);
        if length == 0 {
            return Ok(None);
        }
        let mut piece = (self.read)(range.start).await?;
        piece.truncate(usize::try_from(length).unwrap_or(usize::MAX));
        if piece.is_empty() { Err(unavailable("the content ends early")) } else { Ok(Some(piece)) }
    }

    async fn bytes(&self, range: Range<u64>) -> Result<Vec<u8>, ExtractError> {
        let mut bytes = Vec::new();
        while let Some(piece) = self.piece(range.start + bytes.len() as u64..range.end).await? {
            bytes.extend(piece);
        }
        Ok(bytes)
    }

    /// Copies a range to the same offset of a sparse file.
    async fn copy(&self, mut range: Range<u64>, copy: &Arc<InputCopy>) -> Result<(), ExtractError> {
        while let Some(piece) = self.piece(range.clone()).await? {
            let (copy, offset) = (Arc::clone(copy), range.start);
            range.start += piece.len() as u64;
            blocking(move || copy.write_all_at(&piece, offset)).await?;
        }
        Ok(())
    }

    /// Copies the first frames and the index of an MP4 or QuickTime file, wherever they are
    /// (ISO/IEC 14496-12, 4.2).
    async fn copy_boxes(&self, copy: &Arc<InputCopy>) -> Result<(), ExtractError> {
        let (mut start, mut has_index, mut has_frames) = (0_u64, false, false);
        for _ in 0..BOXES_MAX {
            let header = self.bytes(start..start.saturating_add(16)).await?;
            let Some((kind, length)) = box_header(&header) else { break };
            let length = length.min(self.size - start);
            let copied = match &kind {
                b"moov" if length > INDEX_BYTES_MAX => {
                    return Err(ExtractError::Limit("the video's index is too large".to_owned()));
                }
                b"moov" if !std::mem::replace(&mut has_index, true) => length,
                // This reaches into later fragments, if the file has them.
                b"mdat" if length > 16 && !std::mem::replace(&mut has_frames, true) => {
                    FRAMES_BYTES_MAX
                }
                _ => length.min(BOX_BYTES_MAX),
            };
            self.copy(start..start.saturating_add(copied), copy).await?;
            if has_index && has_frames {
                return Ok(());
            }
            start += length;
        }
        Err(ExtractError::corrupt("the video has no index or no frames"))
    }
}

/// Returns the type of a box and its length, which includes the header.
fn box_header(header: &[u8]) -> Option<([u8; 4], u64)> {
    let (length, rest) = header.split_first_chunk::<4>()?;
    let (kind, rest) = rest.split_first_chunk::<4>()?;
    let length = match u32::from_be_bytes(*length) {
        0 => u64::MAX,
        1 => u64::from_be_bytes(*rest.first_chunk()?),
        length => length.into(),
    };
    (length >= 8).then_some((*kind, length))
}

/// Returns ffmpeg's name for a container. It is never left to guess, because it would also accept
/// playlists and scripts, which name other files and addresses.
fn demuxer(start: &[u8]) -> Option<&'static str> {
    let has = |offset: usize, mark: &[u8]| start.get(offset..offset + mark.len()) == Some(mark);
    let boxes = [b"ftyp", b"moov", b"mdat", b"wide", b"free", b"skip"];
    Some(match start {
        _ if boxes.iter().any(|kind| has(4, *kind)) => "mov",
        [0x1a, 0x45, 0xdf, 0xa3, ..] => "matroska",
        [0x30, 0x26, 0xb2, 0x75, ..] => "asf",
        [0, 0, 1, 0xba, ..] => "mpeg",
        _ if has(0, b"RIFF") && has(8, b"AVI ") => "avi",
        _ if has(0, b"OggS") => "ogg",
        _ if has(0, b"FLV\x01") => "flv",
        // Each packet of a transport stream has this byte, in cameras behind a time stamp.
        _ if has(0, b"G") && has(188, b"G") || has(4, b"G") && has(196, b"G") => "mpegts",
        _ => return None,
    })
}

impl MediaDecoder {
    /// Returns a picture, or a frame from the start of a video, upright and with a longer edge of
    /// at most `size` pixels. Dropping the future ends the program.
    ///
    /// # Errors
    /// If the file cannot be decoded within the limits. The error is transient if the program or
    /// its sandbox does not start.
    pub async fn thumbnail<F, R>(
        &self,
        extractor: &Extractor,
        file: MediaFile<F>,
        size: u32,
    ) -> Result<Thumbnail, ExtractError>
    where
        F: Fn(u64) -> R + Sync,
        R: Future<Output = Result<Vec<u8>, ExtractError>> + Send,
    {
        let size = size.clamp(*THUMBNAIL_SIZES.start(), *THUMBNAIL_SIZES.end());
        let image = if self.tool == MediaTool::HeifConvert {
            let content = file.bytes(0..Format::Image.bytes_to_read(file.size)?).await?;
            // Some apps convert a photo to JPEG and keep its name.
            if content.get(4..8) != Some(b"ftyp") {
                return extractor.thumbnail(Format::Image, content, size, 1).await;
            }
            Box::pin(self.picture(extractor, content)).await?
        } else {
            let start = file.bytes(0..SIGNATURE_BYTES).await?;
            let demuxer = demuxer(&start).ok_or(ExtractError::Unsupported)?;
            let (directory, copy) = self.prepare().await?;
            if demuxer == "mov" {
                Box::pin(file.copy_boxes(&copy)).await?;
            } else {
                file.copy(0..FRAMES_BYTES_MAX, &copy).await?;
            }
            // The filters make pixels square, and choose a typical one of the first frames.
            let arguments = format!(
                "-nostdin -loglevel error -threads 2 -filter_threads 1 -protocol_whitelist file \
                 -f {demuxer} -t 2 -i input -map 0:V:0 -vf scale=iw*sar:ih,\
                 scale='min(iw,{size})':'min(ih,{size})':force_original_aspect_ratio=decrease,\
                 format=rgb24,thumbnail=15 -frames:v 1 -threads 1 -update 1 output.bmp"
            );
            Box::pin(self.run(extractor, directory, &arguments, "bmp")).await?
        };
        let task = Task::UprightThumbnail { size };
        match extractor.run_interactive(Format::Image, task, image).await? {
            Output::Thumbnail(thumbnail) => Ok(thumbnail),
            _ => Err(ExtractError::Crashed),
        }
    }

    async fn picture(
        &self,
        extractor: &Extractor,
        content: Vec<u8>,
    ) -> Result<Vec<u8>, ExtractError> {
        let header = &content[..content.len().min(HEADER_BYTES_MAX)];
        let has = |mark: &&[u8]| header.windows(mark.len()).any(|bytes| bytes == *mark);
        // Writing a photo as PNG takes several times as long.
        let extension = if ALPHA_MARKS.iter().any(has) { "png" } else { "jpg" };
        let (directory, copy) = self.prepare().await?;
        blocking(move || copy.write_all_at(&content, 0)).await?;
        self.run(extractor, directory, &format!("input output.{extension}"), extension).await
    }

    #[expect(clippy::disallowed_methods, reason = "decoders exist only outside the simulator")]
    async fn prepare(&self) -> Result<(ScratchDirectory, Arc<InputCopy>), ExtractError> {
        let scratch = self.scratch.clone();
        blocking(move || {
            let directory = ScratchDirectory::create(&scratch)?;
            let file = File::create(directory.path().join("input"))?;
            Ok((directory, Arc::new(InputCopy { file, scratch })))
        })
        .await
    }

    #[expect(clippy::disallowed_methods, reason = "decoders exist only outside the simulator")]
    async fn run(
        &self,
        extractor: &Extractor,
        directory: ScratchDirectory,
        arguments: &str,
        extension: &'static str,
    ) -> Result<Vec<u8>, ExtractError> {
        let command = format!("{}\n{}", self.program.display(), arguments.replace(' ', "\n"));
        let run = sandbox::run(extractor, directory.path(), &self.program, command);
        let status = tokio::time::timeout(TIMEOUT, Box::pin(run)).await;
        let status = status.map_err(|_| ExtractError::Timeout)?.map_err(unavailable)?;
        let tool = self.tool;
        blocking(move || Ok(collect(tool, directory.path(), status, extension))).await?
    }
}

#[expect(clippy::disallowed_methods, reason = "decoders exist only outside the simulator")]
fn collect(
    tool: MediaTool,
    directory: &Path,
    status: ExitStatus,
    extension: &str,
) -> Result<Vec<u8>, ExtractError> {
    let read = |name: &str, limit: u64| {
        let mut bytes = Vec::new();
        File::open(directory.join(name))?.take(limit).read_to_end(&mut bytes).map(|_| bytes)
    };
    // `heif-convert` numbers its output if a file has several pictures.
    let mut outputs = ["output", "output-1"].into_iter().filter(|_| status.success());
    let output = |name| read(&format!("{name}.{extension}"), OUTPUT_BYTES_MAX + 1).ok();
    if let Some(image) = outputs.find_map(output) {
        return Ok(image);
    }
    let errors = read("errors", ERRORS_BYTES_MAX).unwrap_or_default();
    let errors = String::from_utf8_lossy(&errors);
    let says = |phrases: &[&str]| phrases.iter().any(|phrase| errors.contains(phrase));
    // The dynamic loader exits with 127, and a service manager sends this signal.
    if status.code() == Some(127)
        || status.signal() == Some(libc::SIGTERM)
        || says(&[sandbox::FAILURE, "No space left on device"])
    {
        Err(unavailable(format!("{} cannot run ({status}): {}", tool.name(), errors.trim())))
    } else if tool.lacks_decoder(&errors) {
        Err(ExtractError::NoDecoder)
    } else if status.signal().is_some() {
        Err(ExtractError::Crashed)
    } else {
        Err(ExtractError::corrupt(format!("{} finds no picture in it", tool.name())))
    }
}

#[expect(clippy::disallowed_methods, reason = "decoders exist only outside the simulator")]
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> Result<T, ExtractError> {
    tokio::task::spawn_blocking(work).await.map_err(unavailable)?.map_err(unavailable)
}
