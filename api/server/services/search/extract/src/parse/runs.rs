//! Separates digits that only formatting keeps apart, so that 10⁶ reads `10^6` and not `106`.

use office_oxide::ir::VerticalAlign;

/// The characters that precede raised and lowered digits.
pub(super) const MARKS: [char; 2] = ['^', '_'];

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum RunStyle {
    #[default]
    Plain,
    Raised,
    Lowered,
    Struck,
}

impl RunStyle {
    pub(super) fn of(position: Option<&VerticalAlign>) -> Self {
        match position {
            Some(VerticalAlign::Superscript) => Self::Raised,
            Some(VerticalAlign::Subscript) => Self::Lowered,
            _ => Self::Plain,
        }
    }

    /// Reads a keyword such as `superscript` or `sub`, or an offset from the baseline.
    pub(super) fn parse(position: &str) -> Self {
        match position.as_bytes() {
            [b's', b'u', b'p', ..] | [b'1'..=b'9', ..] => Self::Raised,
            [b's', b'u', b'b', ..] | [b'-', ..] => Self::Lowered,
            _ => Self::Plain,
        }
    }
}

/// The end of the previous run of text in a line.
#[derive(Default)]
pub(super) struct Runs {
    style: RunStyle,
    ends_with_digit: bool,
}

impl Runs {
    /// Takes the next run, and returns what must precede it.
    pub(super) fn separator(&mut self, style: RunStyle, text: &str) -> &'static str {
        if text.is_empty() {
            return "";
        }
        let is_digit = |c: char| c.is_ascii_digit();
        let last =
            std::mem::replace(self, Self { style, ends_with_digit: text.ends_with(is_digit) });
        let is_number = text.starts_with(is_digit);
        match style {
            _ if style == last.style || !last.ends_with_digit => "",
            RunStyle::Raised if is_number || text.starts_with(['-', '+', '−', '–']) => "^",
            _ if !is_number => "",
            RunStyle::Lowered => "_",
            _ => " ",
        }
    }
}
