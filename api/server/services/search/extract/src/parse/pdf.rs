//! PDF: the text of each page with its notes and form fields, and the attached files.

mod annotations;
mod lines;

use hayro::hayro_interpret::font::{Glyph, GlyphRun};
use hayro::hayro_interpret::hayro_cmap::{BfString, WritingMode};
use hayro::hayro_interpret::{
    BlendMode, ClipPath, Context, Device, DrawMode, DrawProps, Image, ImageData, ImageDrawProps,
    InterpreterCache, InterpreterSettings, SoftMask, TransformExt, interpret_page,
};
use hayro::hayro_syntax::page::Page;
use hayro::hayro_syntax::{LoadPdfError, Pdf};
use hayro::kurbo::{BezPath, PathEl, Rect};
use hayro::vello_cpu::color::palette::css::WHITE;
use hayro::{PixmapSettings, RenderCache, RenderSettings};
use image::{DynamicImage, GrayImage, RgbImage};

use super::print;
use super::scan::push_recognised;
use crate::document::{Coverage, DocumentBuilder};
use crate::error::ExtractError;
use crate::ocr;

use annotations::Annotations;
use lines::Lines;

/// The advance of a glyph whose font declares none, in thousandths of the font size.
const ADVANCE_DEFAULT: f32 = 500.0;
/// A scan may have this many glyphs of its own, such as a page number or the scanner's stamp.
const STAMP_GLYPHS_MAX: usize = 100;
/// A page without glyphs but with this many curves may have text that was converted to outlines.
const OUTLINE_CURVES_MIN: usize = 200;
/// Pixels per point for OCR: 150 to 300 dpi.
const SCALE_MIN: f64 = 150.0 / 72.0;
const SCALE_MAX: f64 = 300.0 / 72.0;

pub(crate) fn open(content: &[u8]) -> Result<Pdf, ExtractError> {
    Pdf::new(content.to_vec()).map_err(|error| match error {
        LoadPdfError::Decryption(_) => ExtractError::Encrypted,
        LoadPdfError::Invalid => ExtractError::corrupt("it is not a valid PDF"),
    })
}

pub(super) fn read(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    let pdf = open(content)?;
    let (cache, mut annotations) = (InterpreterCache::new(), Annotations::default());
    for (index, page) in pdf.pages().iter().enumerate() {
        if out.is_full() {
            break;
        }
        let (width, height) = page.render_dimensions();
        let mut context = Context::new(
            page.initial_transform(true).to_kurbo(),
            Rect::new(0.0, 0.0, f64::from(width), f64::from(height)),
            &cache,
            page.xref(),
            InterpreterSettings::default(),
        );
        let mut device = TextDevice {
            examines_pictures: out.coverage == Coverage::All,
            ..TextDevice::default()
        };
        interpret_page(page, &mut context, &mut device);
        out.begin_page(index);
        let text = std::mem::take(&mut device.lines).finish();
        out.push_paragraph(&text);
        if device.is_scan(f64::from(width * height)) {
            match out.ocr.read(|| device.render(page)) {
                Ok(recognised) => push_recognised(&recognised, &text, out),
                Err(error) => out.skip(error),
            }
        } else if device.has_printed_picture && !device.has_invisible_text {
            print::note_unread(out);
        }
        annotations.read_page(page, &text, out);
    }
    annotations.read_catalog(pdf.xref(), out);
    Ok(())
}

/// Collects the text of one page, and what else is drawn on it.
#[derive(Default)]
struct TextDevice {
    lines: Lines,
    /// Glyphs whose font says which character they show, and the others.
    known_glyphs: usize,
    unknown_glyphs: usize,
    /// Another program's OCR has left its text.
    has_invisible_text: bool,
    curves: usize,
    /// In square points.
    image_area: f64,
    /// The pixels of the largest image, and its pixels per point.
    largest_image: Option<(u64, f64)>,
    /// For content rules: whether to look for print in pictures, and whether there was some.
    examines_pictures: bool,
    has_printed_picture: bool,
}

/// A picture that is too large to decode counts as print.
fn shows_print(image: &Image<'_, '_>, pixels: u64) -> bool {
    if ocr::check_pixels(pixels).is_err() {
        return true;
    }
    let mut gray = None;
    match image {
        // A stencil is opaque where it has ink.
        Image::Stencil(stencil) => stencil.with_stencil(
            |mask, _| {
                let inverted = mask.data.iter().map(|value| !value).collect();
                gray = GrayImage::from_raw(mask.width, mask.height, inverted);
            },
            None,
        ),
        Image::Raster(raster) => raster.with_rgba(
            |data, _| {
                gray = match data {
                    ImageData::Luma(it) => GrayImage::from_raw(it.width, it.height, it.data),
                    ImageData::Rgb(it) => RgbImage::from_raw(it.width, it.height, it.data)
                        .map(|rgb| DynamicImage::from(rgb).into_luma8()),
                };
            },
            None,
        ),
    }
    gray.is_some_and(|gray| print::shows_print(&gray))
}

impl TextDevice {
    /// Returns whether the page may show text that only OCR can read.
    fn is_scan(&self, area: f64) -> bool {
        match self.known_glyphs {
            known if self.unknown_glyphs > known => true,
            0 => self.image_area >= area / 50.0 || self.curves >= OUTLINE_CURVES_MIN,
            1..=STAMP_GLYPHS_MAX => self.image_area >= area * 0.7 && !self.has_invisible_text,
            _ => false,
        }
    }

    #[expect(clippy::cast_possible_truncation, reason = "the scale is small")]
    fn render(&self, page: &Page<'_>) -> Result<GrayImage, ExtractError> {
        let (pixels, scale) = self.largest_image.unwrap_or((0, SCALE_MAX));
        ocr::check_pixels(pixels)?;
        let (width, height) = page.render_dimensions();
        let scale = (scale.clamp(SCALE_MIN, SCALE_MAX) as f32).min(ocr::scale_max(width, height));
        let pixmap = hayro::render(
            page,
            &RenderCache::new(),
            &InterpreterSettings::default(),
            &RenderSettings::default(),
            &PixmapSettings { x_scale: scale, y_scale: scale, bg_color: WHITE },
        );
        let pixels = pixmap.data_as_u8_slice().as_chunks::<4>().0.iter();
        let gray = pixels.map(|[red, green, blue, _]| red.midpoint(*blue).midpoint(*green));
        GrayImage::from_raw(pixmap.width().into(), pixmap.height().into(), gray.collect())
            .ok_or(ExtractError::Crashed)
    }
}

impl<'a> Device<'a> for TextDevice {
    fn draw_glyph_run(&mut self, run: &GlyphRun<'_, 'a>, props: DrawProps<'a>, mode: &DrawMode) {
        if self.lines.is_full() {
            return;
        }
        self.has_invisible_text |= matches!(mode, DrawMode::Invisible);
        let is_vertical = matches!(run.writing_mode(), WritingMode::Vertical);
        for glyph in run.glyphs() {
            let advance = match &**glyph {
                Glyph::Outline(outline) => outline.advance_width(),
                Glyph::Type3(drawn) => drawn.advance_width(),
            };
            let text = match glyph.as_unicode() {
                Some(BfString::Char(c)) => c.to_string(),
                Some(BfString::String(text)) => text,
                None => {
                    self.unknown_glyphs += 1;
                    continue;
                }
            };
            self.known_glyphs += usize::from(!text.trim().is_empty());
            let advance = f64::from(advance.unwrap_or(ADVANCE_DEFAULT));
            self.lines.add(text, props.transform * glyph.transform(), advance, is_vertical);
        }
    }

    fn draw_path(&mut self, path: &BezPath, _: DrawProps<'a>, _: &DrawMode) {
        if self.curves < OUTLINE_CURVES_MIN {
            self.curves += path.iter().filter(|it| matches!(it, PathEl::CurveTo(..))).count();
        }
    }

    fn draw_image(&mut self, image: Image<'a, '_>, props: ImageDrawProps<'a>) {
        // The transform maps the image's pixels to the page.
        let pixel_area = props.transform.determinant().abs();
        let pixels = u64::from(image.width()) * u64::from(image.height());
        self.image_area += pixel_area * pixels as f64;
        if self.examines_pictures && !self.has_printed_picture && pixels >= print::PIXELS_MIN {
            self.has_printed_picture = shows_print(&image, pixels);
        }
        if self.largest_image.is_none_or(|(largest, _)| pixels > largest) {
            self.largest_image = Some((pixels, pixel_area.sqrt().recip()));
        }
    }

    fn push_clip_path(&mut self, _: &ClipPath) {}
    fn pop_clip(&mut self) {}
    fn push_transparency_group(&mut self, _: f32, _: Option<SoftMask<'a>>, _: BlendMode) {}
    fn pop_transparency_group(&mut self) {}
}
