//! Turns the glyphs of a page into lines of text.
//!
//! A PDF positions glyphs and has no words or lines, so separators are inferred from the gaps.
//! Text keeps the order in which it is drawn, which keeps columns apart. Programs draw
//! right-to-left text in any order, so such a line is sorted by position. Distances are in
//! thousandths of the font size.

use hayro::kurbo::{Affine, Point};
use unicode_normalization::char::is_combining_mark;

use crate::document::TEXT_BYTES_MAX;
use crate::parse::scan::break_line;

/// A larger step across the writing direction starts a line.
const LINE_GAP: f64 = 500.0;
/// A larger step in the writing direction starts a word.
const WORD_GAP: f64 = 150.0;
/// A larger step against the writing direction starts a word.
const BACKWARD_GAP: f64 = 1_000.0;
/// The most glyphs that are sorted together.
const LINE_GLYPHS_MAX: usize = 10_000;

/// A glyph, and where it starts and ends along its line.
struct Placed {
    text: String,
    left: f64,
    right: f64,
}

#[derive(Default)]
pub(super) struct Lines {
    text: String,
    /// Where the previous visible glyph starts and ends, on the page.
    previous: Option<(Point, Point)>,
    /// The space glyphs that were drawn after it.
    spaces: Vec<(Point, Point)>,
    /// The current line: its glyphs, its offset in `text`, and the map from the page to it.
    line: Vec<Placed>,
    line_start: usize,
    to_line: Affine,
}

impl Lines {
    pub(super) fn is_full(&self) -> bool {
        self.text.len() > TEXT_BYTES_MAX
    }

    pub(super) fn add(&mut self, text: String, transform: Affine, advance: f64, is_vertical: bool) {
        let span = (transform * Point::ZERO, transform * Point::new(advance, 0.0));
        if text.trim().is_empty() {
            if !text.is_empty() && self.spaces.len() < LINE_GLYPHS_MAX {
                self.spaces.push(span);
            }
            return;
        }
        // A vowel sign can be far above or below its letter.
        if text.chars().all(|c| is_right_to_left(c) && is_combining_mark(c))
            && (1..LINE_GLYPHS_MAX).contains(&self.line.len())
        {
            self.text.push_str(&text);
            return self.place(text, span);
        }
        let (start, end) = self.previous.replace(span).unwrap_or((span.0, span.0));
        // The previous glyph, as seen from this one.
        let inverse = transform.inverse();
        let (start, end) = (inverse * start, inverse * end);
        let spaces = std::mem::take(&mut self.spaces);
        // Some programs imitate bold type by drawing each glyph twice.
        if start.to_vec2().hypot() < advance / 8.0 && self.text.ends_with(&text) {
            return;
        }
        let is_new_line = if is_vertical { start.x.abs() } else { end.y.abs() } > LINE_GAP;
        if is_new_line || self.line.len() >= LINE_GLYPHS_MAX {
            self.end_line();
        }
        let has_gap = !is_vertical && !(-BACKWARD_GAP..=WORD_GAP).contains(&-end.x);
        if is_new_line {
            break_line(&mut self.text, &text);
        } else if has_gap || !spaces.is_empty() {
            self.text.push(' ');
        }
        if self.line.is_empty() {
            (self.line_start, self.to_line) = (self.text.len(), inverse);
        }
        for space in spaces.into_iter().filter(|it| (inverse * it.0).y.abs() <= LINE_GAP) {
            self.place(" ".to_owned(), space);
        }
        self.text.push_str(&text);
        self.place(text, span);
    }

    fn place(&mut self, text: String, (start, end): (Point, Point)) {
        let (left, right) = ((self.to_line * start).x, (self.to_line * end).x);
        self.line.push(Placed { text, left, right });
    }

    fn end_line(&mut self) {
        if self.text[self.line_start..].contains(is_right_to_left) {
            let mut glyphs = sort_from_left(std::mem::take(&mut self.line));
            order_for_reading(&mut glyphs);
            self.text.truncate(self.line_start);
            self.text.push_str(glyphs.concat().trim());
        }
        self.line.clear();
    }

    pub(super) fn finish(mut self) -> String {
        self.end_line();
        self.text
    }
}

/// Returns the letters with their marks, and the spaces between words, as they appear.
fn sort_from_left(line: Vec<Placed>) -> Vec<String> {
    let middle = |glyph: &Placed| glyph.left.midpoint(glyph.right);
    let (marks, mut glyphs): (Vec<_>, Vec<_>) =
        line.into_iter().partition(|glyph| glyph.text.chars().all(is_combining_mark));
    glyphs.sort_by(|a, b| middle(a).total_cmp(&middle(b)));
    glyphs.dedup_by(|a, b| a.text == b.text && (a.left - b.left).abs() < (a.right - a.left) / 8.0);
    for mark in marks {
        // A mark without a width is drawn to the right of its position.
        let after = glyphs.partition_point(|glyph| glyph.left <= middle(&mark) + WORD_GAP / 2.0);
        if let Some(letter) = glyphs.get_mut(after.saturating_sub(1)) {
            letter.text.push_str(&mark.text);
        }
    }
    let (mut sorted, mut edge, mut has_space) = (Vec::new(), f64::INFINITY, false);
    for glyph in glyphs {
        if glyph.text == " " {
            has_space = true;
            continue;
        }
        // A space that takes no room between two letters belongs to something else.
        let gap_max = if std::mem::take(&mut has_space) { WORD_GAP / 5.0 } else { WORD_GAP };
        if glyph.left - edge > gap_max {
            sorted.push(" ".to_owned());
        }
        edge = glyph.right;
        sorted.push(glyph.text);
    }
    sorted
}

/// Undoes the reordering of the Unicode bidirectional algorithm. The majority of the letters
/// decides the direction of the line.
fn order_for_reading(glyphs: &mut [String]) {
    let is_rtl = |glyph: &String| glyph.contains(is_right_to_left);
    let is_ltr = |glyph: &String| !is_rtl(glyph) && glyph.contains(char::is_alphabetic);
    let is_digit = |glyph: &String| glyph.starts_with(char::is_numeric);
    let reverse_numbers = |run: &mut [String]| {
        let is_inside = |glyph: &String| is_digit(glyph) || ".,:/-\u{66b}\u{66c}".contains(glyph);
        for number in run.split_mut(|glyph| !is_inside(glyph)) {
            trim_to(number, is_digit).reverse();
        }
    };
    if glyphs.iter().filter(|it| is_ltr(it)).count() > glyphs.iter().filter(|it| is_rtl(it)).count()
    {
        for run in glyphs.split_mut(is_ltr).map(|run| trim_to(run, is_rtl)) {
            run.reverse();
            reverse_numbers(run);
        }
        return;
    }
    glyphs.reverse();
    for run in glyphs.split_mut(is_rtl) {
        if run.iter().any(is_ltr) {
            trim_to(run, |glyph| is_ltr(glyph) || is_digit(glyph)).reverse();
        } else {
            reverse_numbers(run);
        }
    }
}

/// Returns the glyphs from the first to the last that meet a condition.
fn trim_to(glyphs: &mut [String], is_kept: impl Fn(&String) -> bool) -> &mut [String] {
    match glyphs.iter().position(&is_kept).zip(glyphs.iter().rposition(&is_kept)) {
        Some((first, last)) => &mut glyphs[first..=last],
        None => &mut [],
    }
}

/// Hebrew and Arabic script. Arabic numbers are written from left to right.
fn is_right_to_left(c: char) -> bool {
    matches!(c, '\u{590}'..='\u{8ff}' | '\u{fb1d}'..='\u{fdff}' | '\u{fe70}'..='\u{fefc}')
        && !c.is_numeric()
        && !matches!(c, '\u{66b}' | '\u{66c}')
}
