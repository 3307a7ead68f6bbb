//! Thumbnails of pictures with a colour profile. The expected values are those of Little CMS.

use std::io::Cursor;

use api_search_extract::{Format, Limits};
use image::codecs::png::PngEncoder;
use image::{ExtendedColorType, ImageDecoder, ImageEncoder, ImageReader};
use moxcms::ColorProfile;
use tiff::encoder::TiffEncoder;
use tiff::encoder::colortype::{CMYK8, CMYK16, ColorType};
use tiff::tags::Tag;

use crate::documents::extractor;

const RED: [u8; 3] = [200, 60, 50];
const RED_IN_PRO_PHOTO: [u8; 3] = [137, 70, 44];
const RED_IN_LAB: [u8; 3] = [0x79, 0xb8, 0xa7];

/// Returns the profile of a press whose second ink is [`RED`], and whose others are invisible.
fn press_profile() -> Vec<u8> {
    let curve = Vec::from_iter(0..=u8::MAX);
    let matrix = [1, 0, 0, 0, 1, 0, 0, 0, 1].map(|it: u32| (it << 16).to_be_bytes()).concat();
    let corners = (0..16).flat_map(|inks| if inks == 4 { RED_IN_LAB } else { [255, 128, 128] });
    let head = b"mft1\0\0\0\0\x04\x03\x02\0".to_vec();
    let table = [head, matrix, curve.repeat(4), corners.collect(), curve.repeat(3)].concat();
    let mut profile = vec![0; 128];
    profile[8..24].copy_from_slice(b"\x02\x10\0\0prtrCMYKLab ");
    profile[36..40].copy_from_slice(b"acsp");
    profile[68..80].copy_from_slice(&[0xf6d6, 0x1_0000, 0xd32d].map(u32::to_be_bytes).concat());
    let directory = [1, u32::from_be_bytes(*b"A2B0"), 144, table.len() as u32];
    profile.extend([directory.map(u32::to_be_bytes).concat(), table].concat());
    padded(profile, 40_000)
}

fn padded(mut profile: Vec<u8>, bytes: u32) -> Vec<u8> {
    profile.resize(bytes as usize, 0);
    profile[..4].copy_from_slice(&bytes.to_be_bytes());
    profile
}

fn png(pixel: &[u8], kind: ExtendedColorType, profile: &[u8]) -> Vec<u8> {
    let mut file = Vec::new();
    let mut encoder = PngEncoder::new(&mut file);
    encoder.set_icc_profile(profile.to_vec()).unwrap();
    encoder.write_image(&pixel.repeat(64 * 64), 64, 64, kind).unwrap();
    file
}

fn tiff<C: ColorType>(pixel: &[C::Inner], profile: &[u8]) -> Vec<u8>
where
    C::Inner: Copy,
    [C::Inner]: tiff::encoder::TiffValue,
{
    let mut file = Cursor::new(Vec::new());
    let mut encoder = TiffEncoder::new(&mut file).unwrap();
    let mut image = encoder.new_image::<C>(64, 64).unwrap();
    image.encoder().write_tag::<&[u8]>(Tag::IccProfile, profile).unwrap();
    image.write_data(&pixel.repeat(64 * 64)).unwrap();
    file.into_inner()
}

/// Returns one block of four even channels (ITU-T T.81). Adobe's `transform` is 2 for YCCK.
fn jpeg(samples: [u8; 4], transform: u8, profile: &[u8]) -> Vec<u8> {
    let segment = |marker: u8, parts: &[&[u8]]| {
        let body = parts.concat();
        [&[0xff, marker][..], &(body.len() as u16 + 2).to_be_bytes(), &body].concat()
    };
    // A difference's size has four bits, and the only other code ends a block.
    let blocks = samples.map(|sample| {
        let level = i32::from(sample) - 128;
        let size = (32 - level.unsigned_abs().leading_zeros()) as usize;
        let bits = format!("{:032b}", if level < 0 { level - 1 } else { level });
        format!("{size:04b}{}0", &bits[32 - size..])
    });
    let bits = format!("{:1<56}", blocks.concat());
    let bytes = (0..7).map(|at| u8::from_str_radix(&bits[8 * at..][..8], 2).unwrap());
    let scan = bytes.flat_map(|byte| if byte == 0xff { vec![0xff, 0] } else { vec![byte] });
    [
        vec![0xff, 0xd8],
        segment(0xee, &[b"Adobe\0\x64\0\0\0\0", &[transform]]),
        segment(0xe2, &[b"ICC_PROFILE\0\x01\x01", profile]),
        segment(0xdb, &[&[0], &[8; 64]]),
        segment(0xc0, &[&[8, 0, 8, 0, 8, 4, 1, 17, 0, 2, 17, 0, 3, 17, 0, 4, 17, 0]]),
        segment(0xc4, &[&[0, 0, 0, 0, 9], &[0; 12], &[0, 1, 2, 3, 4, 5, 6, 7, 8]]),
        segment(0xc4, &[&[16, 1], &[0; 16]]),
        segment(0xda, &[&[4, 1, 0, 2, 0, 3, 0, 4, 0, 0, 63, 0]]),
        scan.collect(),
        vec![0xff, 0xd9],
    ]
    .concat()
}

#[tokio::test]
async fn a_thumbnail_has_the_colours_of_its_picture() {
    use ExtendedColorType::{L8, Rgb8, Rgba8};
    let (press, small) = (press_profile(), ColorProfile::new_pro_photo_rgb().encode().unwrap());
    let large = padded(small.clone(), 20_000);
    let linear = ColorProfile::new_gray_with_gamma(1.0).encode().unwrap();
    let opaque = |[red, green, blue]: [u8; 3]| [red, green, blue, 255];
    let (red, unconverted) = (opaque(RED), opaque(RED_IN_PRO_PHOTO));
    let extractor = extractor(Limits::default());
    let mut wrong = Vec::new();
    for (name, content, expected, profile) in [
        ("CMYK JPEG", jpeg([255, 0, 255, 255], 0, &press), red, None),
        ("YCCK JPEG", jpeg([150, 44, 21, 255], 2, &press), red, None),
        ("CMYK TIFF", tiff::<CMYK8>(&[0, 255, 0, 0], &press), red, None),
        ("16-bit TIFF", tiff::<CMYK16>(&[0, 0xffff, 0, 0], &press), red, None),
        ("large profile", png(&RED_IN_PRO_PHOTO, Rgb8, &large), red, None),
        ("transparent", png(&[137, 70, 44, 99], Rgba8, &large), [200, 60, 50, 99], None),
        ("grey", png(&[128], L8, &linear), [188, 188, 188, 255], None),
        ("small profile", png(&RED_IN_PRO_PHOTO, Rgb8, &small), unconverted, Some(small.clone())),
        ("invalid profile", png(&RED, Rgb8, &[7; 20_000]), red, None),
        ("profile of inks", png(&RED, Rgb8, &press), red, None),
        ("profile of grey", png(&RED, Rgb8, &linear), red, None),
    ] {
        let thumbnail = extractor.thumbnail(Format::Image, content, 16, 1).await.expect(name);
        let reader = ImageReader::new(Cursor::new(&thumbnail.bytes)).with_guessed_format();
        let carried = reader.unwrap().into_decoder().unwrap().icc_profile().unwrap();
        let shown = image::load_from_memory(&thumbnail.bytes).unwrap().into_rgba8()[(4, 4)].0;
        if carried != profile || shown.iter().zip(expected).any(|(a, b)| a.abs_diff(b) > 6) {
            wrong.push(format!("{name}: {shown:?}"));
        }
    }
    assert_eq!(wrong, [""; 0]);
}
