//! Places the digits of a number in the placeholders `0`, `#` and `?`.

use ssfmt::ast::FormatPart;

use super::literal;

/// Returns the text for a value that is not negative, and whether it was rounded to zero.
pub(super) fn show(parts: &[FormatPart], value: f64) -> (String, bool) {
    let end = parts.iter().position(|part| matches!(part, FormatPart::Scientific { .. }));
    let (mantissa, exponent_parts) = parts.split_at(end.unwrap_or(parts.len()));
    let Layout { integer, fraction, is_grouped, shift } = Layout::of(mantissa);
    let (width, places) = (count_digits(&integer), count_digits(&fraction));
    let (mut digits, mut exponent) = (round(value, shift, places), 0);
    if end.is_some() && value != 0.0 {
        // With several placeholders before the point, the exponent is a multiple of their number.
        let step = width.max(1) as i32;
        exponent = (decimal(value).1 + shift).div_euclid(step) * step;
        digits = round(value, shift - exponent, places);
        if digits.0.len() > width {
            exponent += step;
            digits = round(value, shift - exponent, places);
        }
    }
    let mut text = place_integer(&integer, &digits.0, is_grouped);
    if width == 0 && !fraction.is_empty() {
        text += &digits.0;
    }
    let mut decimals = digits.1.trim_end_matches('0').chars().peekable();
    let is_zero = width + places > 0 && digits.0.is_empty() && decimals.peek().is_none();
    for part in fraction {
        match part {
            FormatPart::Digit(kind) => text.extend(decimals.next().or(kind.empty_char())),
            other => text += literal(other),
        }
    }
    if let [FormatPart::Scientific { upper, show_plus }, rest @ ..] = exponent_parts {
        text.push(if *upper { 'E' } else { 'e' });
        text.extend(if exponent < 0 { Some('-') } else { show_plus.then_some('+') });
        text += &place_integer(&Vec::from_iter(rest), &exponent.abs().to_string(), false);
    }
    (text, is_zero)
}

#[derive(Default)]
struct Layout<'a> {
    integer: Vec<&'a FormatPart>,
    /// Starts with the decimal point.
    fraction: Vec<&'a FormatPart>,
    is_grouped: bool,
    /// The power of ten by which percent signs and trailing commas scale the value.
    shift: i32,
}

impl<'a> Layout<'a> {
    fn of(parts: &'a [FormatPart]) -> Self {
        let (mut layout, mut follows_digit) = (Self::default(), false);
        for (index, part) in parts.iter().enumerate() {
            match part {
                FormatPart::ThousandsSeparator if follows_digit => {
                    let mut later = parts[index..].iter();
                    let next = later.find(|it| is_digit(it) || **it == FormatPart::DecimalPoint);
                    if next.is_some_and(is_digit) {
                        layout.is_grouped = true;
                    } else {
                        layout.shift -= 3;
                    }
                    continue;
                }
                FormatPart::Percent => layout.shift += 2,
                _ => {}
            }
            let is_point = *part == FormatPart::DecimalPoint;
            follows_digit = is_point || is_digit(part);
            if is_point || !layout.fraction.is_empty() {
                layout.fraction.push(part);
            } else {
                layout.integer.push(part);
            }
        }
        layout
    }
}

fn is_digit(part: &FormatPart) -> bool {
    matches!(part, FormatPart::Digit(_))
}

fn count_digits(parts: &[&FormatPart]) -> usize {
    parts.iter().filter(|part| is_digit(part)).count()
}

/// Returns the 15 digits that Excel keeps, and the power of ten of the first.
fn decimal(value: f64) -> (u64, i32) {
    let text = format!("{value:.14e}").replace('.', "");
    let (digits, exponent) = text.split_once('e').unwrap_or_default();
    (digits.parse().unwrap_or(0), exponent.parse().unwrap_or(0))
}

/// Returns the digits of `value` times ten to the power of `shift`, before the point without
/// leading zeros, and behind it. Halves are rounded up.
fn round(value: f64, shift: i32, places: usize) -> (String, String) {
    let (digits, exponent) = decimal(value);
    let power = exponent - 14 + shift + places as i32;
    let scaled = match 10_u64.checked_pow(power.unsigned_abs()) {
        _ if power >= 0 => digits.to_string() + &"0".repeat(power.unsigned_abs() as usize),
        Some(divisor) => ((digits + divisor / 2) / divisor).to_string(),
        None => String::new(),
    };
    let mut integer = format!("{:0>places$}", scaled.trim_start_matches('0'));
    let fraction = integer.split_off(integer.len() - places);
    (integer, fraction)
}

/// Fills the placeholders from the right. The first takes all digits that remain.
fn place_integer(parts: &[&FormatPart], digits: &str, is_grouped: bool) -> String {
    let (mut digits, mut unfilled) = (digits.chars().rev(), count_digits(parts));
    let (mut reversed, mut written) = (Vec::new(), 0_usize);
    for part in parts.iter().rev() {
        let FormatPart::Digit(kind) = part else {
            reversed.extend(literal(part).chars().rev());
            continue;
        };
        unfilled -= 1;
        let own = digits.next().or(kind.empty_char());
        let surplus = digits.by_ref().take(if unfilled == 0 { usize::MAX } else { 0 });
        for digit in own.into_iter().chain(surplus) {
            if is_grouped && written > 0 && written.is_multiple_of(3) {
                reversed.push(if digit == ' ' { ' ' } else { ',' });
            }
            reversed.push(digit);
            written += 1;
        }
    }
    reversed.into_iter().rev().collect()
}
