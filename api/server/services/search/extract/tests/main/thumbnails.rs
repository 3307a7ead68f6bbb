//! Thumbnails of images and PDF pages.

use api_search_extract::{ExtractError, Format, Limits, Thumbnail};
use image::codecs::jpeg::JpegEncoder;
use image::codecs::png::PngEncoder;
use image::{ExtendedColorType, ImageEncoder, Rgb, RgbImage, Rgba, RgbaImage};

use crate::documents::{extractor, pdf};

/// Returns the size, and whether the top right and the bottom left corners are dark.
fn describe(thumbnail: &Thumbnail) -> (u32, u32, bool, bool) {
    let image = image::load_from_memory(&thumbnail.bytes).unwrap().into_luma8();
    let (width, height) = image.dimensions();
    assert_eq!((width, height), (thumbnail.width, thumbnail.height));
    (width, height, image[(width - 1, 0)].0[0] < 100, image[(0, height - 1)].0[0] < 100)
}

#[tokio::test]
async fn an_image_is_scaled_down_and_turned_upright() {
    let extractor = extractor(Limits::default());
    // The left half is black. EXIF orientation 6 turns it into the top half.
    let pixels: Vec<u8> = (0..64 * 32).map(|at| if at % 64 < 32 { 0 } else { 255 }).collect();
    let exif = b"II*\0\x08\0\0\0\x01\0\x12\x01\x03\0\x01\0\0\0\x06\0\0\0\0\0\0\0";
    let mut photo = Vec::new();
    let mut encoder = JpegEncoder::new(&mut photo);
    encoder.set_exif_metadata(exif.to_vec()).unwrap();
    encoder.write_image(&pixels, 64, 32, ExtendedColorType::L8).unwrap();
    for (size, width) in [(16, 8), (20, 10), (48, 24), (500, 32)] {
        let thumbnail = extractor.thumbnail(Format::Image, photo.clone(), size, 1).await.unwrap();
        assert_eq!(describe(&thumbnail), (width, 2 * width, true, false));
        assert!(!thumbnail.bytes.windows(4).any(|bytes| bytes == b"Exif"));
    }

    let mut icon = Vec::new();
    PngEncoder::new(&mut icon).write_image(&[9; 4], 1, 1, ExtendedColorType::Rgba8).unwrap();
    let thumbnail = extractor.thumbnail(Format::Image, icon.clone(), 16, 1).await.unwrap();
    assert_eq!(thumbnail.media_type, "image/png");
    let truncated = extractor.thumbnail(Format::Image, icon[..40].to_vec(), 16, 1).await;
    assert_eq!(truncated.unwrap_err().code(), "corrupt");

    // The frame header claims 60,000 by 60,000 pixels.
    let frame = photo.windows(2).position(|bytes| bytes == b"\xff\xc0").unwrap();
    photo[frame + 5..][..4].copy_from_slice(b"\xea\x60\xea\x60");
    assert_eq!(extractor.thumbnail(Format::Image, photo, 16, 1).await, Err(ExtractError::Bomb));
}

#[tokio::test]
async fn a_reduced_photo_keeps_its_details_also_if_its_end_is_missing() {
    let extractor = extractor(Limits::default());
    // Stripes that are two pixels wide in the thumbnail. No edge is a multiple of a JPEG block.
    for (width, height) in [(100, 51), (200, 101), (399, 201)] {
        let is_light = |x: u32| x * 16 / width % 2 == 1;
        let stripes =
            RgbImage::from_fn(width, height, |x, _| Rgb([255 * u8::from(is_light(x)); 3]));
        let mut photo = Vec::new();
        JpegEncoder::new(&mut photo).encode_image(&stripes).unwrap();
        for length in [photo.len(), photo.len() * 4 / 5] {
            let content = photo[..length].to_vec();
            let thumbnail = extractor.thumbnail(Format::Image, content, 32, 1).await.unwrap();
            let image = image::load_from_memory(&thumbnail.bytes).unwrap().into_luma8();
            assert_eq!(image.dimensions(), (32, 16));
            for x in 0..32 {
                let shown = image[(x, 1)].0[0];
                let is_right = if x / 2 % 2 == 1 { shown > 170 } else { shown < 85 };
                assert!(is_right, "{width} pixels, {length} bytes: {shown} at {x}");
            }
        }
    }
}

#[tokio::test]
async fn invisible_pixels_do_not_darken_an_edge() {
    let pixel = |x: u32, _| Rgba(if x < 30 { [255; 4] } else { [0; 4] });
    let mut icon = Vec::new();
    RgbaImage::from_fn(64, 64, pixel).write_with_encoder(PngEncoder::new(&mut icon)).unwrap();
    let thumbnail = extractor(Limits::default()).thumbnail(Format::Image, icon, 16, 1).await;
    let image = image::load_from_memory(&thumbnail.unwrap().bytes).unwrap().into_rgba8();
    assert!(matches!(image[(7, 8)].0, [255, 255, 255, 100..160]), "{:?}", image[(7, 8)]);
}

#[tokio::test]
async fn each_page_of_a_pdf_is_rendered() {
    let extractor = extractor(Limits::default());
    let file = pdf(&["0 0 100 100 re f", "100 0 100 100 re f"], "");
    for (page, expected) in [(1, (50, 25, false, true)), (2, (50, 25, true, false))] {
        let thumbnail = extractor.thumbnail(Format::Pdf, file.clone(), 50, page).await.unwrap();
        assert_eq!((describe(&thumbnail), thumbnail.pages), (expected, 2));
    }
    let missing = extractor.thumbnail(Format::Pdf, file, 50, 3).await;
    assert_eq!(missing, Err(ExtractError::NoSuchPage { pages: 2 }));
}
