//! Thumbnails and previews of images and PDF pages.

use std::io::Cursor;
use std::ops::RangeInclusive;

pub use api_search_types::Thumbnail;
use hayro::hayro_interpret::InterpreterSettings;
use hayro::vello_cpu::color::palette::css::WHITE;
use hayro::{PixmapSettings, RenderCache, RenderSettings};
use image::codecs::jpeg::JpegEncoder;
use image::codecs::png::PngEncoder;
use image::metadata::Orientation;
use image::{
    DynamicImage, ExtendedColorType, ImageDecoder, ImageEncoder, ImageError, ImageReader, RgbaImage,
};

use crate::colour::{self, Conversion};
use crate::error::ExtractError;
use crate::format::Format;
use crate::parse::pdf;
use crate::resize::{resize, resize_inks};
use crate::tiff_variants::readable_page;
use crate::{jpeg, tiff_pages};

/// The lengths that the longer edge of a thumbnail can have, in pixels.
pub const THUMBNAIL_SIZES: RangeInclusive<u32> = 16..=2048;
/// The most memory for an image's pixels: 170 megapixels in 8-bit colour.
const PIXEL_BYTES_MAX: u64 = 512 << 20;
const JPEG_QUALITY: u8 = 85;

pub(crate) fn render(
    format: Format,
    content: &[u8],
    size: u32,
    page: u32,
) -> Result<Thumbnail, ExtractError> {
    let size = size.clamp(*THUMBNAIL_SIZES.start(), *THUMBNAIL_SIZES.end());
    match format {
        Format::Pdf => render_page(content, size, page),
        Format::Image => {
            scale_image(&readable_page(content, page)?, size, tiff_pages::count(content), None)
        }
        _ => Err(ExtractError::Unsupported),
    }
}

fn render_page(content: &[u8], size: u32, number: u32) -> Result<Thumbnail, ExtractError> {
    let pdf = pdf::open(content)?;
    let pages = u32::try_from(pdf.pages().len()).unwrap_or(u32::MAX);
    let page = number.checked_sub(1).and_then(|index| pdf.pages().get(index as usize));
    let page = page.ok_or(ExtractError::NoSuchPage { pages })?;
    let (width, height) = page.render_dimensions();
    // The renderer rounds down, so a fraction is added to reach the intended number of pixels.
    let scale =
        |edge: f32| ((edge / width.max(height) * size as f32).round().max(1.0) + 0.01) / edge;
    let pixmap = hayro::render(
        page,
        &RenderCache::new(),
        &InterpreterSettings::default(),
        &RenderSettings::default(),
        &PixmapSettings { x_scale: scale(width), y_scale: scale(height), bg_color: WHITE },
    );
    let pixels = pixmap.data_as_u8_slice().to_vec();
    let image = RgbaImage::from_raw(pixmap.width().into(), pixmap.height().into(), pixels);
    encode(image.ok_or(ExtractError::Crashed)?.into(), None, pages)
}

/// `orientation` replaces that of the file.
pub(crate) fn scale_image(
    content: &[u8],
    size: u32,
    pages: u32,
    orientation: Option<Orientation>,
) -> Result<Thumbnail, ExtractError> {
    let reader = ImageReader::new(Cursor::new(content)).with_guessed_format();
    let mut decoder = reader.map_err(ExtractError::corrupt)?.into_decoder().map_err(convert)?;
    if decoder.total_bytes() > PIXEL_BYTES_MAX {
        return Err(ExtractError::Bomb);
    }
    let orientation =
        orientation.or(decoder.orientation().ok()).unwrap_or(Orientation::NoTransforms);
    let profile = colour::tiff_profile(content).or_else(|| decoder.icc_profile().ok().flatten());
    let profile = profile.filter(|profile| !profile.is_empty());
    let (mut image, conversion) = decode(decoder, content, profile.as_deref(), size)?;
    image.apply_orientation(orientation);
    if let Some(conversion) = conversion {
        image = conversion.apply(image).ok_or(ExtractError::Unsupported)?;
    }
    encode(image, profile.filter(|profile| colour::is_copied(profile)), pages)
}

/// Returns the scaled pixels, and the colour conversion that they still need.
fn decode(
    decoder: impl ImageDecoder,
    content: &[u8],
    profile: Option<&[u8]>,
    size: u32,
) -> Result<(DynamicImage, Option<Conversion>), ExtractError> {
    let ratio = tiff_pages::pixel_ratio(content).filter(|it| (1.5..=4.0).contains(it));
    let target = fit(decoder.dimensions(), ratio.unwrap_or(1.0), size);
    let empty = || ExtractError::corrupt("the picture has no pixels");
    let profile = profile.filter(|profile| !colour::is_copied(profile));
    let mut conversion = profile.and_then(Conversion::new);
    // Viewers ignore a profile for other channels than the picture has.
    if conversion.is_some() && profile.is_some_and(colour::is_cmyk) {
        match colour::decode_inks(content, decoder.dimensions(), size) {
            Some(inks) => return Ok((resize_inks(&inks, target).ok_or_else(empty)?, conversion)),
            None => conversion = None,
        }
    } else if profile.is_some_and(colour::is_grey) && decoder.color_type().has_color() {
        conversion = None;
    }
    let image = match jpeg::decode_reduced(content, size) {
        Some(reduced) => reduced,
        None => DynamicImage::from_decoder(decoder).map_err(convert)?,
    };
    Ok((resize(image, target).ok_or_else(empty)?, conversion))
}

/// Returns the dimensions of a thumbnail. The picture's pixels are `ratio` times as high as wide.
fn fit((width, height): (u32, u32), ratio: f64, size: u32) -> (u32, u32) {
    let (width, height) = (f64::from(width), f64::from(height) * ratio);
    let scale = (f64::from(size) / width.max(height)).min(1.0);
    let scaled = |edge: f64| (edge * scale).round().max(1.0) as u32;
    (scaled(width), scaled(height))
}

fn encode(
    image: DynamicImage,
    profile: Option<Vec<u8>>,
    pages: u32,
) -> Result<Thumbnail, ExtractError> {
    let (width, height) = (image.width(), image.height());
    let rgba = image.into_rgba8().into_raw();
    let pixels = rgba.as_chunks::<4>().0;
    let mut bytes = Vec::new();
    let media_type = if pixels.iter().any(|pixel| pixel[3] < u8::MAX) {
        let encoder = with_profile(PngEncoder::new(&mut bytes), profile);
        encoder.write_image(&rgba, width, height, ExtendedColorType::Rgba8).map_err(convert)?;
        "image/png"
    } else {
        let rgb: Vec<u8> = pixels.iter().flat_map(|[r, g, b, _]| [*r, *g, *b]).collect();
        let encoder =
            with_profile(JpegEncoder::new_with_quality(&mut bytes, JPEG_QUALITY), profile);
        encoder.write_image(&rgb, width, height, ExtendedColorType::Rgb8).map_err(convert)?;
        "image/jpeg"
    };
    Ok(Thumbnail { bytes, media_type: media_type.to_owned(), width, height, pages })
}

fn with_profile<E: ImageEncoder>(mut encoder: E, profile: Option<Vec<u8>>) -> E {
    if let Some(profile) = profile {
        // Without the profile, colours are only less exact.
        let _ = encoder.set_icc_profile(profile);
    }
    encoder
}

fn convert(error: ImageError) -> ExtractError {
    match error {
        ImageError::Limits(_) => ExtractError::Bomb,
        ImageError::Unsupported(_) => ExtractError::Unsupported,
        other => ExtractError::corrupt(other),
    }
}
