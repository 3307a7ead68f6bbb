//! Draws the web app's icon: the brand's logo on white, or else the product's mark in its colour.

use std::io::Cursor;

use api_ops::meta::table::brand::{Color, LOGO_EDGE_MAX, Logo};
use image::codecs::png::PngEncoder;
use image::imageops::FilterType;
use image::{DynamicImage, ExtendedColorType, ImageEncoder, ImageFormat, ImageReader, Limits};

type Point = (f32, f32);

/// The geometry of the web app's `logo.svg`, which is 32 units wide.
const MARK_EDGE: f32 = 32.0;
const CORNER_RADIUS: f32 = 8.0;
const STROKE_RADIUS: f32 = 1.1;
/// The left half of the mark, which is symmetric: the outline of the top sheet, then two more.
const STROKES: [(Point, Point); 4] = [
    ((7.0, 11.8), (16.0, 7.0)),
    ((7.0, 11.8), (16.0, 16.6)),
    ((7.0, 16.4), (16.0, 21.2)),
    ((7.0, 20.8), (16.0, 25.6)),
];
/// The part of a maskable icon's width that every launcher shows is a circle of 80%. The rest of
/// the margin keeps a logo's corners off its edge.
const SAFE_DIAMETER: f32 = 0.76;
/// The part of an unmasked icon's width or height that a logo fills.
const LOGO_EXTENT: f32 = 0.8;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Shape {
    /// Has transparent corners.
    Rounded,
    /// For iOS, which rounds the corners itself and shows transparent pixels in black.
    Square,
    /// For launchers that cut out a shape of their own.
    Maskable,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Icon {
    /// In pixels.
    pub(super) edge: u32,
    pub(super) shape: Shape,
}

impl Icon {
    /// Returns a PNG file. A logo that cannot be decoded counts as missing.
    pub(super) fn draw(self, color: Color, logo: Option<&Logo>) -> Vec<u8> {
        let mut pixels = vec![[u8::MAX; 4]; (self.edge * self.edge) as usize];
        match logo.and_then(decode) {
            Some(logo) => self.draw_logo(&mut pixels, &logo),
            None => self.draw_mark(&mut pixels, color),
        }
        if self.shape == Shape::Rounded {
            self.round_corners(&mut pixels);
        }
        let mut file = Vec::new();
        PngEncoder::new(&mut file)
            .write_image(pixels.as_flattened(), self.edge, self.edge, ExtendedColorType::Rgba8)
            .expect("the pixels match the size, and writing to memory cannot fail");
        file
    }

    /// Centres the whole logo, and keeps its proportions.
    fn draw_logo(self, pixels: &mut [[u8; 4]], logo: &DynamicImage) {
        let (width, height) = (logo.width() as f32, logo.height() as f32);
        let scale = self.edge as f32
            * match self.shape {
                Shape::Maskable => SAFE_DIAMETER / width.hypot(height),
                Shape::Rounded | Shape::Square => LOGO_EXTENT / width.max(height),
            };
        let [width, height] = [width, height].map(|edge| ((edge * scale).round() as u32).max(1));
        // Scaling first would mix the colour of transparent pixels into the logo's outline.
        let mut opaque = logo.to_rgba8();
        for pixel in opaque.pixels_mut() {
            let [red, green, blue, alpha] = pixel.0;
            pixel.0 = on_white([red, green, blue], f32::from(alpha) / 255.0);
        }
        let scaled = DynamicImage::from(opaque).resize_exact(width, height, FilterType::CatmullRom);
        let (left, top) = ((self.edge - width) / 2, (self.edge - height) / 2);
        for (x, y, pixel) in scaled.into_rgba8().enumerate_pixels() {
            pixels[((top + y) * self.edge + left + x) as usize] = pixel.0;
        }
    }

    fn draw_mark(self, pixels: &mut [[u8; 4]], color: Color) {
        // A launcher enlarges the middle of a maskable icon.
        let zoom = if self.shape == Shape::Maskable { 0.8 } else { 1.0 };
        let middle = MARK_EDGE / 2.0;
        for (pixel, (x, y)) in pixels.iter_mut().zip(self.points()) {
            let point = (middle - (x - middle).abs() / zoom, middle + (y - middle) / zoom);
            *pixel = on_white(color.0, 1.0 - self.coverage(distance_to_mark(point) * zoom));
        }
    }

    fn round_corners(self, pixels: &mut [[u8; 4]]) {
        let middle = MARK_EDGE / 2.0;
        let overhang = |at: f32| ((at - middle).abs() - (middle - CORNER_RADIUS)).max(0.0);
        for (pixel, (x, y)) in pixels.iter_mut().zip(self.points()) {
            let distance = overhang(x).hypot(overhang(y)) - CORNER_RADIUS;
            pixel[3] = (self.coverage(distance) * 255.0).round() as u8;
        }
    }

    /// Returns the centre of each pixel, row by row, in the units of the mark.
    fn points(self) -> impl Iterator<Item = Point> {
        let centre = move |index: u32| (index as f32 + 0.5) * MARK_EDGE / self.edge as f32;
        (0..self.edge * self.edge).map(move |at| (centre(at % self.edge), centre(at / self.edge)))
    }

    /// Returns the part of a pixel that a shape covers. A distance inside the shape is negative.
    fn coverage(self, distance: f32) -> f32 {
        (0.5 - distance * self.edge as f32 / MARK_EDGE).clamp(0.0, 1.0)
    }
}

/// The logo of an imported tenant may be any file, so its declared size is not trusted.
fn decode(logo: &Logo) -> Option<DynamicImage> {
    let format = if logo.media_type == "image/png" { ImageFormat::Png } else { ImageFormat::Jpeg };
    let mut limits = Limits::default();
    limits.max_image_width = Some(LOGO_EDGE_MAX);
    limits.max_image_height = Some(LOGO_EDGE_MAX);
    limits.max_alloc = Some(8 << 20);
    let mut reader = ImageReader::with_format(Cursor::new(logo.bytes.as_slice()), format);
    reader.limits(limits);
    reader.decode().ok().filter(|image| image.width() > 0 && image.height() > 0)
}

fn on_white(color: [u8; 3], opacity: f32) -> [u8; 4] {
    let mix = |channel: u8| (255.0 - f32::from(u8::MAX - channel) * opacity).round() as u8;
    [mix(color[0]), mix(color[1]), mix(color[2]), u8::MAX]
}

/// `point` is in the left half.
fn distance_to_mark(point: Point) -> f32 {
    let (corner, top) = STROKES[0];
    let slope = (corner.1 - top.1) / (top.0 - corner.0);
    let is_in_top_sheet = (point.1 - corner.1).abs() <= (point.0 - corner.0) * slope;
    let distances = STROKES.iter().map(|(from, to)| distance_to_line(point, *from, *to));
    let distance = if is_in_top_sheet { 0.0 } else { distances.fold(f32::MAX, f32::min) };
    distance - STROKE_RADIUS
}

fn distance_to_line(point: Point, from: Point, to: Point) -> f32 {
    let (x, y) = (point.0 - from.0, point.1 - from.1);
    let (run, rise) = (to.0 - from.0, to.1 - from.1);
    let along = ((x * run + y * rise) / (run * run + rise * rise)).clamp(0.0, 1.0);
    (x - along * run).hypot(y - along * rise)
}
