//! The text that Excel shows for a cell's value under its number format (ECMA-376, 18.8.31).
//!
//! `ssfmt` parses the codes, and supplies the built-in formats, General, fractions and calendars.
//! Digits and dates are laid out here, because it rounds in binary where Excel rounds in decimal,
//! and has only English names. The separators are those of Excel in the United States, since a
//! workbook does not record its author's.

mod code;
mod dates;
mod digits;
mod locale;

use std::panic::{AssertUnwindSafe, catch_unwind};

use ssfmt::FormatOptions;
use ssfmt::ast::{Condition, FormatPart, FractionDenom};

use code::{GENERAL, SLASH, Section, TEXT};
pub(crate) use dates::Epoch;

/// The longest format code that is applied. Excel accepts 255 characters.
const CODE_BYTES_MAX: usize = 1_024;
/// The most text that a format may add by repeating a cell's text.
const REPEATED_BYTES_MAX: usize = 32 << 10;
/// What Excel shows for a date that does not exist.
const OUT_OF_RANGE: &str = "########";
/// The characters with which formats mark a negative number.
const NEGATIVE_MARKS: [char; 11] = ['-', '−', '–', '－', '(', '（', '<', '▲', '△', '▼', '↓'];
/// The library's numerators have 32 bits.
const FRACTION_MAX: f64 = 1e9;

/// A parsed number format. The default is General, which also replaces an invalid code.
#[derive(Default)]
pub(crate) struct CellFormat {
    numbers: Vec<Section>,
    text: Option<Section>,
    /// Excel shows this date in the form of its reader's region.
    is_regional_date: bool,
}

impl CellFormat {
    /// `code` is the workbook's own definition of `id`, which replaces a built-in one.
    pub(crate) fn new(id: u32, code: Option<&str>) -> Self {
        let is_regional_date = code.is_none() && matches!(id, 14 | 22);
        let code = code.map(resolve_system_format).or_else(|| built_in(id));
        let code = code.filter(|code| (1..=CODE_BYTES_MAX).contains(&code.len()));
        let parsed = code.and_then(|code| catch_unwind(|| code::parse(code)).ok().flatten());
        let mut numbers = parsed.unwrap_or_default();
        let has_four = numbers.len() == 4;
        let text = numbers.pop_if(|last| has_four || last.has_text);
        Self { numbers, text, is_regional_date }
    }

    /// Returns a number as it is shown, without the padding around it.
    pub(crate) fn number(&self, value: f64, epoch: Epoch) -> String {
        if !value.is_finite() {
            return "#NUM!".to_owned();
        }
        let Some((section, is_signed)) = self.section(value) else { return general(value) };
        let shown = catch_unwind(AssertUnwindSafe(|| show(section, value, is_signed, epoch)));
        let shown = shown.unwrap_or_else(|_| general(value));
        if value < 0.0 && !section.is_date { with_minus(shown) } else { shown }
    }

    /// Returns a text as it is shown, or `None` if the format has no section for text.
    pub(crate) fn text(&self, text: &str) -> Option<String> {
        let section = self.text.as_ref()?;
        let pattern = section.prefix.clone() + &literals(&section.parts);
        let pattern = pattern.trim().replace(SLASH, "/").replace(GENERAL, &TEXT.to_string());
        let repeats = 1 + REPEATED_BYTES_MAX / text.len().max(1);
        Some(pattern.replacen(TEXT, text, repeats).replace(TEXT, ""))
    }

    /// Returns the other spellings by which a number is found: unformatted, or as an ISO date.
    pub(crate) fn spellings(&self, value: f64, epoch: Epoch) -> Vec<String> {
        match self.section(value) {
            Some((section, _)) if section.is_date => {
                let spellings = dates::spellings(section, value, epoch, self.is_regional_date);
                spellings.unwrap_or_else(|| Vec::from_iter(unformatted(value)))
            }
            _ => Vec::from_iter(unformatted(value)),
        }
    }

    pub(crate) fn is_general(&self) -> bool {
        self.numbers.iter().all(|section| section.prefix.contains(GENERAL))
    }

    /// Returns the section for a value, and whether a negative value gets a minus sign there.
    fn section(&self, value: f64) -> Option<(&Section, bool)> {
        let implied = match self.numbers.as_slice() {
            [_, _] => [Some(Condition::GreaterOrEqual(0.0)), None],
            [_, _, _] => [Some(Condition::GreaterThan(0.0)), Some(Condition::LessThan(0.0))],
            _ => [None, None],
        };
        let mut is_rest_negative = false;
        for (index, section) in self.numbers.iter().enumerate() {
            match section.condition.or(implied.get(index).copied().flatten()) {
                None => return Some((section, !is_rest_negative)),
                Some(condition) if condition.evaluate(value) => {
                    return Some((section, !is_only_negative(condition)));
                }
                Some(Condition::GreaterThan(limit) | Condition::GreaterOrEqual(limit)) => {
                    is_rest_negative = index == 0 && limit <= 0.0;
                }
                Some(_) => is_rest_negative = false,
            }
        }
        None
    }
}

/// Adds a minus sign to the text of a negative number unless it has a sign. A format such as
/// `0;[Red]0` shows the sign only as a colour, which text does not have.
pub(crate) fn with_minus(shown: String) -> String {
    let has_sign = shown.contains(NEGATIVE_MARKS)
        || shown
            .split(|c: char| !c.is_alphabetic())
            .any(|word| ["CR", "DR"].iter().any(|mark| word.eq_ignore_ascii_case(mark)));
    let is_amount = shown.contains(|c: char| c.is_numeric() && c != '0');
    if is_amount && !has_sign { format!("-{}", shown.trim_start()) } else { shown }
}

fn is_only_negative(condition: Condition) -> bool {
    match condition {
        Condition::LessThan(limit) => limit <= 0.0,
        Condition::LessOrEqual(limit) | Condition::Equal(limit) => limit < 0.0,
        _ => false,
    }
}

/// Two locale codes stand for the reader's long date and time, whatever follows them.
fn resolve_system_format(code: &str) -> &str {
    match code.split_once(']').map(|(start, _)| start.to_ascii_lowercase()).as_deref() {
        Some("[$-f800" | "[$-x-sysdate") => "dddd, mmmm d, yyyy",
        Some("[$-f400" | "[$-x-systime") => "h:mm:ss AM/PM",
        _ => code,
    }
}

/// Adds the formats that depend on the region to those of the library.
fn built_in(id: u32) -> Option<&'static str> {
    Some(match id {
        5 | 6 => "$#,##0_);($#,##0)",
        7 | 8 => "$#,##0.00_);($#,##0.00)",
        14 => "m/d/yyyy",
        22 => "m/d/yyyy h:mm",
        41 => r#"#,##0;(#,##0);"-""#,
        42 => r#"$#,##0;$(#,##0);$"-""#,
        43 => r#"#,##0.00;(#,##0.00);"-""#,
        44 => r#"$#,##0.00;$(#,##0.00);$"-""#,
        47 => "mm:ss.0",
        // These differ between the Chinese, Japanese and Korean editions of Excel.
        27..=31 | 36 | 50 | 51 | 54 | 57 | 58 => "yyyy-mm-dd",
        32 => "h:mm",
        33 => "h:mm:ss",
        // Times of day in Chinese editions, and dates in the others.
        34 | 52 | 55 => "[<1]h:mm;yyyy-mm-dd",
        35 | 53 | 56 => "[<1]h:mm:ss;yyyy-mm-dd",
        // The Thai edition, with its months and Buddhist years, but without its digits.
        59..=62 | 67 | 68 => return built_in(id - 58),
        69 | 70 => return built_in(id - 57),
        63 | 64 => "฿#,##0_);(฿#,##0)",
        65 | 66 => "฿#,##0.00_);(฿#,##0.00)",
        71 => "[$-7041E]d/m/yyyy",
        72 => "[$-7041E]d-mmm-yy",
        73 => "[$-7041E]d-mmm",
        74 => "[$-7041E]mmm-yy",
        75 | 76 => return built_in(id - 55),
        77 => "[$-7041E]d/m/yyyy h:mm",
        78..=80 => return built_in(id - 33),
        81 => "[$-7041E]d/m/yy",
        _ => return ssfmt::format_code_from_id(id),
    })
}

fn show(section: &Section, value: f64, is_signed: bool, epoch: Epoch) -> String {
    let (magnitude, mut is_negative) = (value.abs(), is_signed && value < 0.0);
    let fraction = section.parts.iter().position(|it| matches!(it, FormatPart::Fraction { .. }));
    let body = if section.is_date {
        match dates::show(section, if is_negative { value } else { magnitude }, epoch) {
            Some(date) => date,
            None => return OUT_OF_RANGE.to_owned(),
        }
    } else if let Some(index) = fraction {
        let fraction = match magnitude < FRACTION_MAX {
            true => {
                let nearest = nearest_fraction(&section.parts[index], magnitude);
                section.parsed.format(nearest, &FormatOptions::default())
            }
            false => general(magnitude),
        };
        fraction.trim().to_owned() + &literals(&section.parts[index..])
    } else {
        let (text, is_zero) = digits::show(&section.parts, magnitude);
        is_negative &= !is_zero;
        text
    };
    let mut text = format!("{}{body}", section.prefix).trim().replace(SLASH, "/");
    if text.contains([GENERAL, TEXT]) {
        text = text.replace([GENERAL, TEXT], &general(magnitude));
    }
    if is_negative && !text.is_empty() { format!("-{text}") } else { text }
}

/// The library tries only the convergents of a continued fraction, which can miss the nearest one.
fn nearest_fraction(part: &FormatPart, value: f64) -> f64 {
    let FormatPart::Fraction { denominator: FractionDenom::UpToDigits(digits @ 1..=3), .. } = part
    else {
        return value;
    };
    let denominators = (1..10_u32.pow(u32::from(*digits))).map(f64::from);
    let candidates = denominators.map(|denominator| (value * denominator).round() / denominator);
    candidates.min_by(|a, b| (a - value).abs().total_cmp(&(b - value).abs())).unwrap_or(value)
}

/// Returns the text of a part that does not depend on the value.
fn literal(part: &FormatPart) -> &str {
    match part {
        FormatPart::Literal(text) | FormatPart::EscapedLiteral(text) => text,
        FormatPart::Percent => "%",
        FormatPart::DecimalPoint => ".",
        FormatPart::ThousandsSeparator => ",",
        _ => "",
    }
}

fn literals(parts: &[FormatPart]) -> String {
    parts.iter().map(literal).collect()
}

fn general(value: f64) -> String {
    // The library would show this as 0.
    if value != 0.0 && value.abs() < 1e-9 {
        let text = format!("{value:.5E}");
        let (mantissa, exponent) = text.split_once('E').unwrap_or_default();
        return format!("{}E{exponent}", mantissa.trim_end_matches('0').trim_end_matches('.'));
    }
    ssfmt::format_default(value, "General").unwrap_or_else(|_| value.to_string())
}

/// Returns a number as it was typed, unless that would consist mostly of zeros.
pub(crate) fn unformatted(value: f64) -> Option<String> {
    // Excel keeps 15 digits, but an identifier that a program has written may have more.
    let typed = if value.fract() == 0.0 { value } else { format!("{value:.14e}").parse().ok()? };
    (typed == 0.0 || (1e-9..1e21).contains(&typed.abs())).then(|| typed.to_string())
}
