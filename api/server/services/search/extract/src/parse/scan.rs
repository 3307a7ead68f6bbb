//! Image files: tells scans from photos and icons, and passes their pages to OCR.

use std::io::Cursor;

use image::metadata::Orientation;
use image::{DynamicImage, GenericImageView, GrayImage, ImageDecoder, ImageError, ImageReader};

use super::archive::Archive;
use super::print;
use crate::document::{Coverage, Document, DocumentBuilder};
use crate::error::ExtractError;
use crate::format::Format;
use crate::ocr::{self, OcrOptions, Recogniser};
use crate::tiff_pages;
use crate::tiff_variants::readable_page;

/// An image whose longer edge has fewer pixels is an icon or a thumbnail.
const EDGE_MIN: u32 = 400;
/// A picture in a document is a page if its shorter edge has this many pixels, and it has the
/// proportions of paper. Those of screens and logos differ.
const PAGE_EDGE_MIN: u32 = 800;
const PAGE_RATIOS: std::ops::Range<f64> = 1.25..1.45;
/// The most memory for the pixels of one page.
const PIXEL_BYTES_MAX: u64 = 512 << 20;
/// The pixels along each edge that are sampled to find the colour of the background.
const SAMPLES: u32 = 64;
/// The Exif tags of the directory with the camera's settings, and of the exposure time in it.
const TAG_EXIF: usize = 0x8769;
const TAG_EXPOSURE_TIME: usize = 0x829a;

/// Extracts a file of any format with OCR.
pub(crate) fn recognise(
    format: Format,
    content: &[u8],
    options: OcrOptions,
) -> Result<Document, ExtractError> {
    let mut out = DocumentBuilder::default();
    out.ocr = Recogniser::new(options);
    let read = super::read(format, content, &mut out);
    out.ocr.outage.take().map_or(read, Err)?;
    Ok(out.finish())
}

/// Without OCR, the start of a JPEG or PNG file is enough to rule it out.
pub(super) fn read_image(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    let pages = tiff_pages::count(content);
    let is_wanted = pages > 1 || out.ocr.reads_photos();
    let is_for_rules = out.coverage == Coverage::All;
    // A camera's raw file is a TIFF file whose pixels may have no decoder.
    if is_for_rules && find_exposure_time(content).is_some() {
        return Err(ExtractError::NotAScan);
    }
    let first = readable_page(content, 1)?;
    let mut header = open(&first)?;
    let (width, height) = header.dimensions();
    // A TIFF file has the structure of Exif data itself.
    let exif = header.exif_metadata().ok().flatten();
    let is_photo = find_exposure_time(exif.as_deref().unwrap_or(content)).is_some();
    if (pages == 1 && width.max(height) < EDGE_MIN) || (is_photo && !is_wanted && !is_for_rules) {
        return Err(ExtractError::NotAScan);
    }
    drop(header);
    // Content rules must tell a document from other pictures, also where OCR is missing.
    if is_for_rules && pages == 1 {
        let picture = decode_any(&first)?;
        let is_scan = !is_photo && looks_like_paper(&picture);
        if !is_scan && !print::shows_print(&into_gray(picture)?) {
            return Err(ExtractError::NotAScan);
        }
    }
    drop(first);
    for number in 1..=pages {
        let text = out.ocr.read(|| decode(&readable_page(content, number)?, is_wanted));
        if pages > 1 {
            out.begin_page(number as usize - 1);
        }
        match text {
            Ok(text) => push_recognised(&text, "", out),
            Err(error) if pages == 1 => return Err(error),
            Err(error) => out.skip(error),
        }
        if out.is_full() || !out.ocr.wants_pages() {
            break;
        }
    }
    Ok(())
}

/// Marks a document as incomplete if a picture in it shows print, or is a page. A page may be
/// handwritten. OCR reads neither.
pub(super) fn note_pasted_pages(archive: &mut Archive<'_>, out: &mut DocumentBuilder) {
    let is_page = |content: &[u8]| {
        let Ok((width, height)) = open(content).map(|header| header.dimensions()) else {
            return false;
        };
        let (short, long) = (width.min(height), width.max(height));
        short >= PAGE_EDGE_MIN
            && PAGE_RATIOS.contains(&(f64::from(long) / f64::from(short)))
            && read_image(content, &mut DocumentBuilder::covering(Coverage::All))
                != Err(ExtractError::NotAScan)
    };
    // Office programs store a picture of the first page, whose text is read anyway.
    let is_preview = |name: &str| {
        let name = name.trim_start_matches('/').to_ascii_lowercase();
        ["thumbnails/", "docprops/", "preview"].iter().any(|start| name.starts_with(start))
    };
    let mut pictures = archive.names();
    pictures.retain(|name| Format::of(name, None) == Some(Format::Image) && !is_preview(name));
    for name in pictures {
        let Ok(Some(content)) = archive.bytes(&name) else { continue };
        if is_page(&content) {
            return print::note_unread(out);
        }
        print::note_picture(&content, out);
    }
}

/// Appends the lines of OCR text that `known` lacks, and joins hyphenated words.
pub(super) fn push_recognised(text: &str, known: &str, out: &mut DocumentBuilder) {
    let mut joined = String::new();
    for line in text.lines().filter(|line| line.is_empty() || !known.contains(line)) {
        break_line(&mut joined, line);
        joined.push_str(line);
    }
    out.push_paragraph(&joined);
}

/// Ends a line, unless it ends in a word that was hyphenated and continues with `next`.
pub(super) fn break_line(text: &mut String, next: &str) {
    match text.strip_suffix(['-', '\u{ad}']) {
        Some(stem)
            if stem.ends_with(char::is_alphabetic) && next.starts_with(char::is_lowercase) =>
        {
            text.pop();
        }
        _ => text.push('\n'),
    }
}

fn open(content: &[u8]) -> Result<impl ImageDecoder, ExtractError> {
    let reader = ImageReader::new(Cursor::new(content)).with_guessed_format();
    reader.map_err(ExtractError::corrupt)?.into_decoder().map_err(convert)
}

fn convert(error: ImageError) -> ExtractError {
    match error {
        ImageError::Limits(_) => ExtractError::Bomb,
        ImageError::Unsupported(_) => ExtractError::Unsupported,
        other => ExtractError::corrupt(other),
    }
}

/// Returns the pixels as they are stored, whatever they show.
fn decode_any(content: &[u8]) -> Result<DynamicImage, ExtractError> {
    let decoder = open(content)?;
    let (width, height) = decoder.dimensions();
    ocr::check_pixels(u64::from(width) * u64::from(height))?;
    if decoder.total_bytes() > PIXEL_BYTES_MAX {
        return Err(ExtractError::Bomb);
    }
    if width.min(height) == 0 {
        return Err(ExtractError::NotAScan);
    }
    DynamicImage::from_decoder(decoder).map_err(convert)
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "edges are limited")]
fn decode(content: &[u8], is_wanted: bool) -> Result<GrayImage, ExtractError> {
    let orientation = open(content)?.orientation().unwrap_or(Orientation::NoTransforms);
    let mut image = decode_any(content)?;
    let (width, height) = image.dimensions();
    if !(is_wanted || looks_like_paper(&image)) {
        return Err(ExtractError::NotAScan);
    }
    // The pixels of a fax are twice as high as wide.
    let is_fax = tiff_pages::pixel_ratio(content).is_some_and(|ratio| (1.5..2.5).contains(&ratio));
    let (width, height) = (width as f32, height as f32 * if is_fax { 2.0 } else { 1.0 });
    let scale = ocr::scale_max(width, height).min(1.0);
    if scale < 1.0 || is_fax {
        let scaled = |edge: f32| ((edge * scale) as u32).max(1);
        image = image.thumbnail_exact(scaled(width), scaled(height));
    }
    image.apply_orientation(orientation);
    into_gray(image)
}

/// What is transparent becomes white.
pub(super) fn into_gray(image: DynamicImage) -> Result<GrayImage, ExtractError> {
    if !image.has_alpha() {
        return Ok(image.into_luma8());
    }
    let image = image.into_luma_alpha8();
    let pixels = image.pixels().map(|pixel| on_white(pixel[0], pixel[1])).collect();
    GrayImage::from_raw(image.width(), image.height(), pixels).ok_or(ExtractError::Crashed)
}

fn on_white(value: u8, alpha: u8) -> u8 {
    !u8::try_from(u16::from(!value) * u16::from(alpha) / 255).unwrap_or(u8::MAX)
}

/// Returns whether half of an image is light, pale and of about the same brightness.
fn looks_like_paper(image: &DynamicImage) -> bool {
    let position =
        |step: u32, edge: u32| step * (edge / SAMPLES) + step * (edge % SAMPLES) / SAMPLES;
    let mut by_brightness = [0; 256];
    for sample in 0..SAMPLES * SAMPLES {
        let x = position(sample % SAMPLES, image.width());
        let [colour @ .., alpha] = image.get_pixel(x, position(sample / SAMPLES, image.height())).0;
        let mut colour = colour.map(|value| on_white(value, alpha));
        colour.sort_unstable();
        by_brightness[usize::from(colour[1])] += u32::from(colour[2] - colour[0] <= 80);
    }
    by_brightness[144..].windows(48).any(|band| band.iter().sum::<u32>() >= SAMPLES * SAMPLES / 2)
}

/// Looks for the one Exif field that cameras write and scanners do not.
fn find_exposure_time(exif: &[u8]) -> Option<usize> {
    let exif = exif.strip_prefix(b"Exif\0\0").unwrap_or(exif);
    let number = |at: usize, length: usize| {
        let bytes = exif.get(at..)?.get(..length)?.iter();
        let append = |number: usize, byte: &u8| number << 8 | usize::from(*byte);
        match exif.get(..4)? {
            b"MM\0*" => Some(bytes.fold(0, append)),
            b"II*\0" => Some(bytes.rfold(0, append)),
            _ => None,
        }
    };
    // A directory has a count and entries: tag (2) | type (2) | count (4) | value or offset (4).
    let field = |directory: usize, tag: usize| {
        let mut entries = (0..number(directory, 2)?).map(|index| directory + 2 + 12 * index);
        number(entries.find(|entry| number(*entry, 2) == Some(tag))? + 8, 4)
    };
    field(field(number(4, 4)?, TAG_EXIF)?, TAG_EXPOSURE_TIME)
}
