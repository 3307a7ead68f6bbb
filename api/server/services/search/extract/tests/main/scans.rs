//! OCR with the installed Tesseract: which images it reads, and where it stops.

use std::collections::BTreeMap;
use std::io::Cursor;

use api_search_extract::{Document, ExtractError, Format, Limits, OcrOptions, Scans, Tesseract};
use image::codecs::png::PngEncoder;
use image::{ExtendedColorType, GrayImage, ImageEncoder, Luma};

use crate::documents::{extractor, pdf};

/// Exif data in which one directory points to another, which has an exposure time.
const CAMERA: &[u8] = b"MM\0*\0\0\0\x08\0\x01\x87\x69\0\x04\0\0\0\x01\0\0\0\x16\
    \0\x01\x82\x9a\0\x05\0\0\0\x01\0\0\0\0";

fn options() -> OcrOptions {
    let tesseract = Tesseract::find("tesseract".as_ref()).expect("tesseract-ocr is installed");
    OcrOptions { tesseract, languages: vec!["eng".into()], pages_max: 2, reads_photos: false }
}

async fn read(content: Vec<u8>, options: OcrOptions) -> Result<Document, ExtractError> {
    extractor(Limits::default()).recognise(Format::Image, content, options).await
}

async fn scan(text: &str) -> GrayImage {
    let page = pdf(&[&format!("BT /F 16 Tf 20 50 Td ({text}) Tj ET")], "");
    let drawn = extractor(Limits::default()).thumbnail(Format::Pdf, page, 400, 1).await.unwrap();
    image::load_from_memory(&drawn.bytes).unwrap().into_luma8()
}

fn png(image: &GrayImage, exif: &[u8]) -> Vec<u8> {
    let mut bytes = Cursor::new(Vec::new());
    let mut encoder = PngEncoder::new(&mut bytes);
    encoder.set_exif_metadata(exif.to_vec()).unwrap();
    encoder.write_image(image, image.width(), image.height(), ExtendedColorType::L8).unwrap();
    bytes.into_inner()
}

/// Returns a grey TIFF file with pages of this size. `shorts` adds or replaces tags, each with its
/// count and its value or offset.
fn tiff((width, height): (u32, u32), shorts: &[[u32; 3]], pages: &[&[u8]]) -> Vec<u8> {
    let mut file = b"II*\0".to_vec();
    for pixels in pages {
        let [start, length] = [file.len() + 4, pixels.len()].map(|it| u32::try_from(it).unwrap());
        let longs = [(256, width), (257, height), (258, 8), (262, 1), (273, start), (279, length)];
        let mut tags = BTreeMap::from(longs.map(|(tag, value)| (tag, [4 << 16 | tag, 1, value])));
        tags.extend(shorts.iter().map(|&[tag, count, value]| (tag, [3 << 16 | tag, count, value])));
        let count = [u8::try_from(tags.len()).unwrap(), 0];
        file.extend([&(start + length).to_le_bytes(), *pixels, &count].concat());
        file.extend(tags.into_values().flatten().flat_map(u32::to_le_bytes));
    }
    [file, vec![0; 4]].concat()
}

#[tokio::test]
async fn the_pages_of_a_tiff_are_read_up_to_the_limit() {
    let (first, second) = (scan("Delivery note").await, scan("Total amount").await);
    let document =
        read(tiff(first.dimensions(), &[], &[&first, &second, &first]), options()).await.unwrap();
    assert_eq!(document.text, "Delivery note\n\nTotal amount");
    assert_eq!((document.locate(20).unwrap().page, document.scans), (Some(2), Scans::Recognised));
    assert!(document.skipped.unwrap().contains("limit of 2 pages"));
}

#[tokio::test]
async fn photos_are_read_only_on_request() {
    let photo = png(&scan("Taxi receipt").await, CAMERA);
    let sky = GrayImage::from_fn(512, 64, |x, _| Luma([u8::try_from(x / 2).unwrap()]));
    let icon = GrayImage::from_pixel(64, 64, Luma([255]));
    for content in [photo.clone(), png(&sky, b""), png(&icon, b"")] {
        assert_eq!(read(content, options()).await, Err(ExtractError::NotAScan));
    }
    let header = extractor(Limits::default()).extract(Format::Image, photo[..200].to_vec()).await;
    assert_eq!(header, Err(ExtractError::NotAScan));
    let all = OcrOptions { reads_photos: true, ..options() };
    assert_eq!(read(photo, all).await.unwrap().text, "Taxi receipt");
}

#[tokio::test]
async fn a_huge_scan_is_not_decoded() {
    let error = read(tiff((20_000, 20_000), &[], &[&[0; 2]]), options()).await.unwrap_err();
    assert!(error.to_string().contains("150 megapixels"), "{error}");
    let huge = "200 0 0 100 0 0 cm BI /W 20000/H 20000/BPC 8/CS/G/F/AHx ID 80> EI";
    let file = pdf(&[huge, "BT /F 9 Tf (kept) Tj ET"], "");
    let document =
        extractor(Limits::default()).recognise(Format::Pdf, file, options()).await.unwrap();
    assert!(document.text == "kept" && document.skipped.unwrap().contains("150 megapixels"));
}

#[tokio::test]
async fn a_broken_installation_is_not_blamed_on_the_file() {
    let broken = OcrOptions { languages: vec!["missing".into()], ..options() };
    let problem = broken.tesseract.check(&broken.languages).await.unwrap_err();
    assert!(problem.contains("lacks the language missing"), "{problem}");
    let file = tiff((2, 1), &[], &[&[0, 255], &[0, 255]]);
    assert!(read(file, broken).await.unwrap_err().is_transient());
}

/// Each file has one row of 8 white and 8 black pixels. The run codes are those of ITU-T T.4.
#[tokio::test]
async fn fax_palette_and_ycbcr_files_are_decoded() {
    let fax =
        |compression, order| vec![[258, 1, 1], [259, 1, compression], [262, 1, 0], [266, 1, order]];
    let palette = [vec![0, 255], [255, 255, 0, 0].repeat(3)].concat();
    let ycbcr = [[255, 128, 128].repeat(8), [0, 128, 128].repeat(8)].concat();
    let extractor = extractor(Limits::default());
    for (tags, data) in [
        (fax(2, 1), vec![0x98, 0xa0]),
        (fax(3, 1), vec![0x00, 0x19, 0x8a, 0]),
        (fax(3, 2), vec![0x00, 0x98, 0x51, 0]),
        (fax(4, 1), vec![0x33, 0x14]),
        (vec![[258, 1, 1], [262, 1, 3], [320, 6, 10]], palette),
        (vec![[262, 1, 6], [277, 1, 3], [530, 2, 0x1_0001]], ycbcr),
    ] {
        let shown = extractor.thumbnail(Format::Image, tiff((16, 1), &tags, &[&data]), 16, 1).await;
        let row = image::load_from_memory(&shown.unwrap().bytes).unwrap().into_luma8();
        assert!(row.iter().enumerate().all(|(x, pixel)| (*pixel > 128) == (x < 8)), "{tags:?}");
    }
}

#[tokio::test]
async fn content_rules_learn_of_a_page_that_was_pasted_into_a_document() {
    let body = "<document xmlns='http://schemas.openxmlformats.org/wordprocessingml/2006/main'>\
                <body><p><r><t>See below</t></r></p></body></document>";
    for (size, shade, is_page) in
        [((850, 1100), 255, true), ((850, 1100), 40, false), ((1440, 810), 255, false)]
    {
        let picture = png(&GrayImage::from_pixel(size.0, size.1, [shade].into()), &[]);
        let document = crate::packages::package(&[
            (" officeDocument word/document.xml", body.as_bytes()),
            ("word/document.xml image word/media/image1.png", &picture),
        ]);
        let read =
            extractor(Limits::default()).extract_all(Format::Office, document).await.unwrap();
        assert_eq!((read.text.trim(), read.skipped.is_some()), ("See below", is_page), "{size:?}");
    }
}

/// Returns a photographed page in uneven light, and a picture of a wall with a sign on it.
async fn page_and_sign() -> [GrayImage; 2] {
    let line = "(The quick brown fox jumps over the lazy dog, and then it walks back home again)' ";
    let mut pictures = Vec::new();
    for lines in [12, 1] {
        let page = pdf(&[&format!("BT /F 5 Tf 7.5 TL 8 98 Td {} ET", line.repeat(lines))], "");
        let drawn = extractor(Limits::default()).thumbnail(Format::Pdf, page, 640, 1).await;
        let mut picture = image::load_from_memory(&drawn.unwrap().bytes).unwrap().into_luma8();
        for (x, _, pixel) in picture.enumerate_pixels_mut() {
            pixel.0 = [u8::try_from(u32::from(pixel.0[0]) * (640 + x) / 1_400).unwrap()];
        }
        pictures.push(picture);
    }
    pictures.try_into().unwrap()
}

#[tokio::test]
async fn content_rules_learn_of_print_in_a_photo_or_beside_text() {
    let body = "<document xmlns='http://schemas.openxmlformats.org/wordprocessingml/2006/main'>\
                <body><p><r><t>See below</t></r></p></body></document>";
    let extractor = extractor(Limits::default());
    let hex = |bytes: &[u8]| {
        let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
        digits.map(|digit| char::from_digit(digit.into(), 16).unwrap()).collect::<String>()
    };
    for (picture, is_print) in page_and_sign().await.into_iter().zip([true, false]) {
        let photo = png(&picture, CAMERA);
        let read = extractor.extract_all(Format::Image, photo.clone()).await;
        let expected = if is_print { Ok(Scans::Unread) } else { Err(ExtractError::NotAScan) };
        assert_eq!(read.map(|document| document.scans), expected);

        let page = format!(
            "BT /F 9 Tf (See below) Tj ET 80 0 0 40 9 9 cm \
             BI /W {}/H {}/BPC 8/CS/G/F/AHx ID {}> EI",
            picture.width(),
            picture.height(),
            hex(&picture),
        );
        let word = crate::packages::package(&[
            (" officeDocument word/document.xml", body.as_bytes()),
            ("word/document.xml image word/media/image1.png", &photo),
        ]);
        let rtf = format!(r"{{\rtf1 See below{{\pict\pngblip\picw640 {}}}}}", hex(&photo));
        for (name, format, file) in [
            ("PDF", Format::Pdf, pdf(&[&page], "")),
            ("docx", Format::Office, word),
            ("RTF", Format::Office, rtf.into_bytes()),
        ] {
            let read = extractor.extract_all(format, file.clone()).await.unwrap();
            assert_eq!(
                (read.text.trim(), read.skipped.is_some()),
                ("See below", is_print),
                "{name}"
            );
            assert_eq!(extractor.extract(format, file).await.unwrap().skipped, None, "{name}");
        }
    }
}

#[test]
fn recordings_differ_from_text_and_other_binary_files() {
    let noise = |start: &[u8]| [start, &[0, 1, 0x80, 0xfe, 0, 0, 3, 0xc0].repeat(200)].concat();
    for start in [&b"\0\0\0\x18ftypmp42"[..], b"\x1a\x45\xdf\xa3", b"ID3\x04", b"OggS\0"] {
        assert!(api_search_extract::is_recording(&noise(start)), "{start:?}");
    }
    for other in [noise(b"7z\xbc\xaf\x27\x1c"), b"ID3 tags of the album".to_vec(), Vec::new()] {
        assert!(!api_search_extract::is_recording(&other), "{other:?}");
    }
}
