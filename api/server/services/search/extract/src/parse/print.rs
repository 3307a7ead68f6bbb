//! Finds pictures that show printed text, so that content rules do not pass them unread.
//!
//! It works without OCR. A picture is cut into tiles, and each is judged against its own
//! background, which makes it independent of shadows and of what lies around the page.

use std::io::Cursor;

use image::{DynamicImage, GrayImage, ImageReader, imageops};

use super::scan::into_gray;
use crate::document::{Coverage, DocumentBuilder};
use crate::error::ExtractError;

const TILE: usize = 32;
/// The longer edge is reduced to each of these, for small and for large type.
const EDGES: [u32; 2] = [1_600, 800];
/// The tiles of print that have such a neighbour on both sides. About three lines of a page have
/// this many. Logos, the labels of a chart, foliage and paintings have fewer.
const TILES_MIN: usize = 40;
/// A picture with fewer pixels cannot hold those tiles.
pub(super) const PIXELS_MIN: u64 = (TILES_MIN * TILE * TILE) as u64;
/// The most starts of pictures that are tried in one stream.
const EMBEDDED_MAX: usize = 2_000;
const PICTURE_STARTS: [&[u8]; 2] = [b"\x89PNG\r\n\x1a\n", b"\xff\xd8\xff"];

/// Returns whether a picture shows several lines of dark text on a light background.
pub(super) fn shows_print(picture: &GrayImage) -> bool {
    let (width, height) = picture.dimensions();
    let longer = u64::from(width.max(height));
    EDGES.into_iter().any(|edge| {
        if longer <= u64::from(edge) {
            return count_tiles(picture) >= TILES_MIN;
        }
        let scale = |side: u32| (u64::from(side) * u64::from(edge) / longer).max(1) as u32;
        count_tiles(&imageops::thumbnail(picture, scale(width), scale(height))) >= TILES_MIN
    })
}

/// Counts the tiles that are inside a line of print. The lines may be upright or sideways.
fn count_tiles(picture: &GrayImage) -> usize {
    let (width, pixels) = (picture.width() as usize, picture.as_raw());
    let (columns, rows) = (width / TILE, picture.height() as usize / TILE);
    let is_print_at = |index: usize| {
        let start = (index / columns * width + index % columns) * TILE;
        is_print(&std::array::from_fn(|at| pixels[start + at / TILE * width + at % TILE]))
    };
    let tiles: Vec<bool> = (0..columns * rows).map(is_print_at).collect();
    let is_inside = |at: usize, step: usize| {
        tiles[at] && at >= step && tiles[at - step] && tiles.get(at + step) == Some(&true)
    };
    let count = |step: usize| (0..tiles.len()).filter(|at| is_inside(*at, step)).count();
    count(1).max(count(columns))
}

/// Print is thin strokes in both directions on even paper, with a gap between its lines.
fn is_print(tile: &[u8; TILE * TILE]) -> bool {
    let mut sorted = *tile;
    let paper = usize::from(*sorted.select_nth_unstable(TILE * TILE * 7 / 8).1);
    let is_below = |at: usize, percent: usize| usize::from(tile[at]) * 100 < paper * percent;
    let is_ink = |at: usize| is_below(at, 70);
    let ink = (0..tile.len()).filter(|at| is_ink(*at)).count();
    let blank = (0..tile.len()).filter(|at| !is_below(*at, 88)).count();
    if paper < 96 || !(24..=360).contains(&ink) || blank < 480 {
        return false;
    }
    let strokes =
        |step: usize| (step..tile.len()).filter(|at| is_ink(*at) && !is_ink(at - step)).count();
    let gaps = |across: usize, along: usize| {
        let is_gap = |line: &usize| (0..TILE).all(|at| !is_below(line * across + at * along, 80));
        (0..TILE).filter(is_gap).count()
    };
    let strokes = strokes(1).min(strokes(TILE));
    strokes >= 12 && strokes * 8 >= ink && gaps(TILE, 1).max(gaps(1, TILE)) >= 3
}

/// Marks a document as incomplete because of a picture. OCR reads only whole pages.
pub(super) fn note_unread(out: &mut DocumentBuilder) {
    out.skip(ExtractError::Limit("a picture in the document shows text".to_owned()));
}

/// Returns whether a picture shows print. It runs in the calling process, so use it only for a
/// thumbnail that an [`Extractor`](crate::Extractor) has made.
pub fn thumbnail_shows_print(thumbnail: &[u8]) -> bool {
    decode(thumbnail).is_some_and(|it| shows_print(&it))
}

/// For content rules, marks a document as incomplete if this picture in it shows print.
pub(super) fn note_picture(content: &[u8], out: &mut DocumentBuilder) {
    if out.coverage == Coverage::All && decode(content).is_some_and(|it| shows_print(&it)) {
        note_unread(out);
    }
}

/// Like [`note_picture`], for each PNG or JPEG file that is stored somewhere in `bytes`.
pub(super) fn note_embedded(bytes: &[u8], out: &mut DocumentBuilder) {
    let rests = (0..bytes.len()).map(|at| &bytes[at..]);
    let pictures = rests.filter(|rest| PICTURE_STARTS.iter().any(|start| rest.starts_with(start)));
    for (index, picture) in pictures.enumerate() {
        if index == EMBEDDED_MAX {
            return out.skip(ExtractError::Limit("the document has too many pictures".to_owned()));
        }
        note_picture(picture, out);
    }
}

fn decode(content: &[u8]) -> Option<GrayImage> {
    let reader = ImageReader::new(Cursor::new(content)).with_guessed_format().ok()?;
    let picture: DynamicImage = reader.decode().ok()?;
    into_gray(picture).ok()
}
