//! Converts the kinds of TIFF that fax machines and scanners write and the `image` crate cannot
//! read: CCITT compression, `YCbCr` colour and palettes (TIFF 6.0).

use std::borrow::Cow;
use std::io::Cursor;

use hayro_ccitt::{DecodeSettings, DecoderContext, EncodingMode};
use tiff::decoder::{Decoder, DecodingResult};
use tiff::tags::{ByteOrder, Tag};

use crate::error::ExtractError;
use crate::{ocr, tiff_pages};

const T4_OPTIONS: Tag = Tag::Unknown(292);

type Source<'a> = Decoder<Cursor<&'a [u8]>>;
type Decode = fn(&mut Source<'_>) -> Option<Vec<u8>>;

/// Returns a page of any image, counted from 1, as a file for the `image` crate.
pub(crate) fn readable_page(content: &[u8], number: u32) -> Result<Cow<'_, [u8]>, ExtractError> {
    let missing = || ExtractError::NoSuchPage { pages: tiff_pages::count(content) };
    let page = tiff_pages::select(content, number).ok_or_else(missing)?;
    let Ok(mut source) = Decoder::new(Cursor::new(&*page)) else { return Ok(page) };
    let kind = [Tag::Compression, Tag::PhotometricInterpretation].map(|it| value(&mut source, it));
    let (decode, samples): (Decode, u32) = match kind {
        [2..=4, _] if value(&mut source, Tag::TileWidth) == 0 => (decode_fax, 1),
        [_, 3] => (decode_palette, 3),
        [_, 6] => (decode_ycbcr, 3),
        _ => return Ok(page),
    };
    let (width, height) = source.dimensions().map_err(ExtractError::corrupt)?;
    ocr::check_pixels(u64::from(width) * u64::from(height))?;
    let mut file = header(&mut source, (width, height), samples);
    file.extend(decode(&mut source).ok_or(ExtractError::Unsupported)?);
    Ok(file.into())
}

/// Returns 0 if the tag is missing.
fn value(source: &mut Source<'_>, tag: Tag) -> u32 {
    source.get_tag_u32(tag).unwrap_or_default()
}

/// Returns the start of an uncompressed file, which the pixels follow.
///
/// ```text
/// signature (8) │ two resolutions (16) │ count (2) │ 11 entries (132) │ no next page (4) │ profile
/// ```
fn header(source: &mut Source<'_>, (width, height): (u32, u32), samples: u32) -> Vec<u8> {
    const LONG: u32 = 4 << 16;
    const RATIONAL: u32 = 5 << 16;
    const UNDEFINED: u32 = 7 << 16;
    const PROFILE_START: u32 = 162;
    let profile = source.get_tag_u8_vec(Tag::IccProfile).unwrap_or_default();
    let profile_bytes = profile.len() as u32;
    let mut file = b"II*\0\x18\0\0\0".to_vec();
    for tag in [Tag::XResolution, Tag::YResolution] {
        let fraction = source.get_tag_u32_vec(tag).ok().and_then(|it| it.try_into().ok());
        file.extend(fraction.unwrap_or([1_u32, 1]).map(u32::to_le_bytes).concat());
    }
    file.extend([11, 0]);
    for (tag, kind, value) in [
        (Tag::ImageWidth, LONG, width),
        (Tag::ImageLength, LONG, height),
        (Tag::BitsPerSample, LONG, 8),
        (Tag::PhotometricInterpretation, LONG, if samples == 1 { 1 } else { 2 }),
        (Tag::StripOffsets, LONG, PROFILE_START + profile_bytes),
        (Tag::Orientation, LONG, value(source, Tag::Orientation).max(1)),
        (Tag::SamplesPerPixel, LONG, samples),
        (Tag::StripByteCounts, LONG, width * height * samples),
        (Tag::XResolution, RATIONAL, 8),
        (Tag::YResolution, RATIONAL, 16),
    ] {
        file.extend([kind | u32::from(tag.to_u16()), 1, value].map(u32::to_le_bytes).concat());
    }
    let tag = UNDEFINED | u32::from(Tag::IccProfile.to_u16());
    file.extend([tag, profile_bytes, PROFILE_START, 0].map(u32::to_le_bytes).concat());
    file.extend(profile);
    file
}

/// Paints the black runs of a fax into the rows of one strip.
struct FaxRows<'a> {
    rows: std::slice::ChunksMut<'a, u8>,
    ink: u8,
}

impl hayro_ccitt::Decoder for FaxRows<'_> {
    fn push_row(&mut self, changes: &[u32]) {
        let Some(row) = self.rows.next() else { return };
        for run in changes.chunks(2) {
            let end = run.get(1).map_or(row.len(), |end| *end as usize);
            row.get_mut(run[0] as usize..end).unwrap_or_default().fill(self.ink);
        }
    }
}

fn decode_fax(source: &mut Source<'_>) -> Option<Vec<u8>> {
    let (columns, height) = source.dimensions().ok()?;
    let rows = source.get_tag_u32(Tag::RowsPerStrip).unwrap_or(height).min(height).max(1);
    let compression = value(source, Tag::Compression);
    let mut context = DecoderContext::new(DecodeSettings {
        columns,
        rows,
        end_of_block: true,
        end_of_line: compression == 3,
        rows_are_byte_aligned: compression == 2,
        encoding: match compression {
            4 => EncodingMode::Group4,
            3 if value(source, T4_OPTIONS) & 1 == 1 => EncodingMode::Group3_2D,
            _ => EncodingMode::Group3_1D,
        },
        strict: false,
    });
    let ink = if value(source, Tag::PhotometricInterpretation) == 0 { 0 } else { u8::MAX };
    let mut pixels = vec![!ink; (columns * height) as usize];
    let offsets = source.get_tag_u32_vec(Tag::StripOffsets).ok()?;
    let strips = offsets.into_iter().zip(source.get_tag_u32_vec(Tag::StripByteCounts).ok()?);
    for ((offset, length), strip) in strips.zip(pixels.chunks_mut((columns * rows) as usize)) {
        let file = *source.inner().get_ref();
        let mut data = file.get(offset as usize..)?.get(..length as usize)?.to_vec();
        if value(source, Tag::FillOrder) == 2 {
            data = data.into_iter().map(u8::reverse_bits).collect();
        }
        let mut rows = FaxRows { rows: strip.chunks_mut(columns as usize), ink };
        // A transmission error leaves the rest of its strip blank.
        let _ = hayro_ccitt::decode(&data, &mut rows, &mut context);
    }
    Some(pixels)
}

fn decode_ycbcr(source: &mut Source<'_>) -> Option<Vec<u8>> {
    let DecodingResult::U8(mut pixels) = source.read_image().ok()? else { return None };
    for pixel in pixels.as_chunks_mut::<3>().0 {
        let [luma, blue, red] = pixel.map(|sample| i32::from(sample) - 128);
        // The coefficients of ITU-R BT.601, times 256.
        let shifts = [359 * red, -88 * blue - 183 * red, 454 * blue];
        *pixel = shifts.map(|it| u8::try_from((128 + luma + it / 256).max(0)).unwrap_or(u8::MAX));
    }
    Some(pixels)
}

fn decode_palette(source: &mut Source<'_>) -> Option<Vec<u8>> {
    let colours = source.get_tag_u16_vec(Tag::ColorMap).ok()?;
    let (width, bits) = (source.dimensions().ok()?.0, value(source, Tag::BitsPerSample).max(1));
    if 8 % bits != 0 || colours.len() != 3 << bits {
        return None;
    }
    // The decoder returns the indexes once the file claims that they are shades of grey.
    let (entry, low_byte) = match source.byte_order() {
        ByteOrder::LittleEndian => ([6, 1, 3, 0, 1, 0, 0, 0, 3, 0], 8),
        ByteOrder::BigEndian => ([1, 6, 0, 3, 0, 0, 0, 1, 0, 3], 9),
    };
    let mut file = source.inner().get_ref().to_vec();
    let directory = file.get_mut(usize::try_from(source.ifd_pointer()?.0).ok()?..)?;
    directory[directory.windows(entry.len()).position(|bytes| bytes == entry)? + low_byte] = 1;
    let indexes = Decoder::new(Cursor::new(&file[..])).ok()?.read_image().ok()?;
    let DecodingResult::U8(indexes) = indexes else { return None };
    let (width, bits, mut pixels) = (width as usize, bits as usize, Vec::new());
    for row in indexes.chunks_exact((width * bits).div_ceil(8)) {
        for bit in (0..width * bits).step_by(bits) {
            let index = usize::from(row[bit / 8] << (bit % 8) >> (8 - bits));
            pixels.extend([0, 1, 2].map(|plane| colours[(plane << bits) + index].to_be_bytes()[0]));
        }
    }
    Some(pixels)
}
