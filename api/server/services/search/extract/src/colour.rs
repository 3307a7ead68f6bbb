//! Converts pictures with an ICC profile to sRGB, which viewers assume for a picture without one.

use std::io::Cursor;

use image::{DynamicImage, RgbaImage};
use moxcms::{ColorProfile, DataColorSpace, Layout, TransformOptions};
use tiff::decoder::{DecodingResult, Limits};
use tiff::tags::Tag;

use crate::jpeg;

/// The largest RGB profile that is copied to a thumbnail, which then keeps its wider gamut.
const COPIED_BYTES_MAX: usize = 16 << 10;

/// Returns whether a thumbnail carries this profile instead of being converted.
pub(crate) fn is_copied(profile: &[u8]) -> bool {
    profile.len() <= COPIED_BYTES_MAX && profile.get(16..20) == Some(b"RGB ")
}

pub(crate) fn is_cmyk(profile: &[u8]) -> bool {
    profile.get(16..20) == Some(b"CMYK")
}

pub(crate) fn is_grey(profile: &[u8]) -> bool {
    profile.get(16..20) == Some(b"GRAY")
}

/// The `image` crate omits a profile that is large compared with its picture.
pub(crate) fn tiff_profile(content: &[u8]) -> Option<Vec<u8>> {
    let mut decoder = tiff::decoder::Decoder::new(Cursor::new(content)).ok()?;
    decoder.get_tag_u8_vec(Tag::IccProfile).ok()
}

/// Returns the four inks of a CMYK picture as the channels of an image, or `None` for any other
/// picture. The `image` crate would convert them to RGB without the profile. The image may be
/// reduced for a thumbnail of `size` pixels.
pub(crate) fn decode_inks(
    content: &[u8],
    (width, height): (u32, u32),
    size: u32,
) -> Option<RgbaImage> {
    jpeg::decode_inks(content, size)
        .or_else(|| RgbaImage::from_raw(width, height, tiff_inks(content)?))
}

fn tiff_inks(content: &[u8]) -> Option<Vec<u8>> {
    // The caller has checked the number of pixels.
    let decoder = tiff::decoder::Decoder::new(Cursor::new(content)).ok()?;
    let mut decoder = decoder.with_limits(Limits::unlimited());
    decoder.colortype().ok().filter(|it| matches!(it, tiff::ColorType::CMYK(_)))?;
    match decoder.read_image().ok()? {
        DecodingResult::U8(inks) => Some(inks),
        DecodingResult::U16(inks) => Some(inks.iter().map(|ink| ink.to_be_bytes()[0]).collect()),
        _ => None,
    }
}

/// A conversion from the colours of one profile to sRGB.
pub(crate) struct Conversion {
    transform: std::sync::Arc<moxcms::Transform8BitExecutor>,
    channels: usize,
}

impl Conversion {
    /// Returns `None` for an invalid profile, which viewers ignore too.
    pub(crate) fn new(profile: &[u8]) -> Option<Self> {
        let profile = ColorProfile::new_from_slice(profile).ok()?;
        let (layout, channels) = match profile.color_space {
            DataColorSpace::Gray => (Layout::Gray, 1),
            DataColorSpace::Rgb => (Layout::Rgb, 3),
            DataColorSpace::Cmyk => (Layout::Rgba, 4),
            _ => return None,
        };
        let (srgb, options) = (ColorProfile::new_srgb(), TransformOptions::default());
        let transform = profile.create_transform_8bit(layout, &srgb, Layout::Rgb, options).ok()?;
        Some(Self { transform, channels })
    }

    /// Converts an image. For a CMYK profile, it must come from [`decode_inks`].
    pub(crate) fn apply(&self, image: DynamicImage) -> Option<DynamicImage> {
        let mut image = image.into_rgba8();
        let source: Vec<u8> =
            image.pixels().flat_map(|pixel| &pixel.0[..self.channels]).copied().collect();
        let mut converted = vec![0; source.len() / self.channels * 3];
        self.transform.transform(&source, &mut converted).ok()?;
        for (pixel, [red, green, blue]) in image.pixels_mut().zip(converted.as_chunks::<3>().0) {
            let alpha = if self.channels == 4 { u8::MAX } else { pixel.0[3] };
            pixel.0 = [*red, *green, *blue, alpha];
        }
        Some(image.into())
    }
}
