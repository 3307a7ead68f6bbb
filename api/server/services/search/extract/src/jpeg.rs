//! Decodes a JPEG file at a fraction of its size, which skips most of the work on its pixels.

use image::{DynamicImage, GrayImage, RgbImage, RgbaImage};
use zune_jpeg::JpegDecoder;
use zune_jpeg::zune_core::bytestream::ZCursor;
use zune_jpeg::zune_core::colorspace::ColorSpace;
use zune_jpeg::zune_core::options::{DecoderOptions, JpegScale};

type Decoder<'a> = JpegDecoder<ZCursor<&'a [u8]>>;

/// Returns a reduced picture for a thumbnail of `size` pixels. Returns `None` if the content is no
/// JPEG file, is too small to be reduced, or cannot be decoded this way.
pub(crate) fn decode_reduced(content: &[u8], size: u32) -> Option<DynamicImage> {
    let decoder = open(content)?;
    let scale = Some(choose_scale(&decoder, size)?);
    if decoder.input_colorspace()? == ColorSpace::Luma {
        let (width, height, samples) = decode(decoder, ColorSpace::Luma, scale)?;
        return Some(GrayImage::from_raw(width, height, samples)?.into());
    }
    let (width, height, samples) = decode(decoder, ColorSpace::RGB, scale)?;
    Some(RgbImage::from_raw(width, height, samples)?.into())
}

/// Returns the four inks of a CMYK picture as the channels of an image, reduced if possible.
pub(crate) fn decode_inks(content: &[u8], size: u32) -> Option<RgbaImage> {
    let decoder = open(content)?;
    decoder.input_colorspace().filter(|it| matches!(it, ColorSpace::CMYK | ColorSpace::YCCK))?;
    let scale = choose_scale(&decoder, size);
    let (width, height, samples) = decode(decoder, ColorSpace::CMYK, scale)?;
    // In a JPEG file, 0 is full ink.
    RgbaImage::from_raw(width, height, samples.into_iter().map(|sample| !sample).collect())
}

/// The caller has checked the number of pixels.
fn open(content: &[u8]) -> Option<Decoder<'_>> {
    let options = DecoderOptions::default()
        .set_strict_mode(false)
        .set_max_width(usize::MAX)
        .set_max_height(usize::MAX);
    let mut decoder = JpegDecoder::new_with_options(ZCursor::new(content), options);
    decoder.decode_headers().ok()?;
    Some(decoder)
}

/// The decoder averages blocks of pixels. The thumbnail stays sharp if its filter still has one and
/// a half pixels to work with for each of its own.
fn choose_scale(decoder: &Decoder<'_>, size: u32) -> Option<JpegScale> {
    [JpegScale::Eighth, JpegScale::Quarter, JpegScale::Half].into_iter().find(|scale| {
        let dimensions = decoder.scaled_dimensions(*scale);
        dimensions.is_some_and(|(width, height)| 2 * width.max(height) >= 3 * size as usize)
    })
}

/// Returns the width, the height and the samples.
fn decode(
    mut decoder: Decoder<'_>,
    channels: ColorSpace,
    scale: Option<JpegScale>,
) -> Option<(u32, u32, Vec<u8>)> {
    decoder.set_options(decoder.options().jpeg_set_out_colorspace(channels).jpeg_set_scale(scale));
    let samples = decoder.decode().ok()?;
    let (width, height) = match scale {
        Some(scale) => decoder.scaled_dimensions(scale)?,
        None => decoder.dimensions()?,
    };
    Some((width.try_into().ok()?, height.try_into().ok()?, samples))
}
