//! Splits a format code into sections, and has the library parse each.
//!
//! What the library drops or misreads is rewritten first. A field that it lacks becomes a literal
//! character from the private use area, which is replaced when a value is shown.

use ssfmt::NumberFormat;
use ssfmt::ast::{Condition, DatePart, ElapsedPart, FormatPart};

use super::locale::DateLocale;

pub(super) const TEXT: char = '\u{f8f0}';
pub(super) const GENERAL: char = '\u{f8f1}';
/// A quoted slash, which does not make a fraction.
pub(super) const SLASH: char = '\u{f8f2}';
/// The codes `g`, `gg` and `ggg` for a Japanese era, and `e` and `ee` for its year.
pub(super) const ERA_NAMES: [char; 3] = ['\u{f8f3}', '\u{f8f4}', '\u{f8f5}'];
pub(super) const ERA_YEARS: [char; 2] = ['\u{f8f6}', '\u{f8f7}'];
const CHINESE_AM_PM: &str = "上午/下午";
const SECTIONS_MAX: usize = 4;

pub(super) struct Section {
    pub(super) condition: Option<Condition>,
    /// The text before the first field.
    pub(super) prefix: String,
    pub(super) parts: Vec<FormatPart>,
    pub(super) parsed: NumberFormat,
    pub(super) locale: DateLocale,
    pub(super) is_date: bool,
    pub(super) has_era: bool,
    pub(super) has_text: bool,
}

/// Returns `None` for a code that Excel would not accept.
pub(super) fn parse(mut code: &str) -> Option<Vec<Section>> {
    let (mut sections, mut draft) = (Vec::new(), Draft::default());
    while let Some(first) = code.chars().next() {
        if first == ';' {
            sections.push(std::mem::take(&mut draft).finish()?);
            code = &code[1..];
        } else {
            code = draft.read(first, code)?;
        }
    }
    sections.push(draft.finish()?);
    (sections.len() <= SECTIONS_MAX).then_some(sections)
}

#[derive(Default)]
struct Draft {
    prefix: String,
    /// What the library is given.
    code: String,
    has_fields: bool,
    has_era: bool,
    locale: DateLocale,
    /// The length of each run of `m`, which is a month or a minute.
    month_runs: Vec<usize>,
}

impl Draft {
    /// Reads the token at the start of `code`, and returns the rest.
    fn read<'a>(&mut self, first: char, code: &'a str) -> Option<&'a str> {
        let after = &code[first.len_utf8()..];
        let (next, after_next) = after.split_at(after.chars().next().map_or(0, char::len_utf8));
        let after_run = code.trim_start_matches(|c: char| c.eq_ignore_ascii_case(&first));
        let run = code.len() - after_run.len();
        let strip = |word: &str| {
            let (start, rest) = code.split_at_checked(word.len())?;
            start.eq_ignore_ascii_case(word).then_some(rest)
        };
        if let Some(rest) = strip("General") {
            return self.literal([GENERAL], rest);
        } else if let Some(rest) = strip("AM/PM") {
            return self.field("AM/PM", rest);
        } else if let Some(rest) = strip("A/P") {
            return self.field(&code[..3], rest);
        } else if let Some(rest) = strip(CHINESE_AM_PM) {
            self.locale = DateLocale::of("zh-CN");
            return self.field("AM/PM", rest);
        }
        let follows_digit = self.code.ends_with(['0', '#', '?', '.']);
        match first.to_ascii_lowercase() {
            '"' => after.split_once('"').and_then(|(text, rest)| self.literal(text.chars(), rest)),
            '[' => after.split_once(']').and_then(|(text, rest)| self.bracket(text, rest)),
            '\\' => self.literal(next.chars(), after_next),
            '_' => self.literal([' '], after_next),
            // It fills the column's width, which text does not have.
            '*' => Some(after_next),
            '@' => self.literal([TEXT], after),
            'g' if !self.locale.is_japanese() => Some(after_run),
            'g' => self.era(ERA_NAMES[run.min(3) - 1], after_run),
            'e' if self.locale.is_japanese() && !follows_digit => {
                self.era(ERA_YEARS[run.min(2) - 1], after_run)
            }
            'a' if run >= 3 => self.field(&"d".repeat(run), after_run),
            'm' => {
                self.month_runs.push(run);
                self.field(&code[..run], after_run)
            }
            '.' if self.code.ends_with(['h', 'H', 's', 'S']) && next != "0" => {
                self.literal(['.'], after)
            }
            other if self.has_fields || other.is_ascii_alphabetic() || "0#?.%".contains(other) => {
                self.field(&code[..first.len_utf8()], after)
            }
            _ => self.literal([first], after),
        }
    }

    fn field<'a>(&mut self, code: &str, rest: &'a str) -> Option<&'a str> {
        self.has_fields = true;
        self.code.push_str(code);
        Some(rest)
    }

    fn era<'a>(&mut self, marker: char, rest: &'a str) -> Option<&'a str> {
        (self.has_fields, self.has_era) = (true, true);
        self.literal([marker], rest)
    }

    fn literal<'a>(
        &mut self,
        text: impl IntoIterator<Item = char>,
        rest: &'a str,
    ) -> Option<&'a str> {
        for character in text {
            if self.has_fields {
                self.code.extend(['\\', if character == '/' { SLASH } else { character }]);
            } else {
                self.prefix.push(character);
            }
        }
        Some(rest)
    }

    /// Reads a currency and locale, a condition or an elapsed time. Anything else is a colour or a
    /// system of numerals.
    fn bracket<'a>(&mut self, text: &str, rest: &'a str) -> Option<&'a str> {
        if let Some(text) = text.strip_prefix('$') {
            let (currency, tag) = text.split_once('-').unwrap_or((text, ""));
            if !tag.is_empty() {
                self.locale = DateLocale::of(tag);
            }
            return self.literal(currency.chars(), rest);
        }
        let is_elapsed = text.chars().all(|unit| "hHmMsS".contains(unit));
        if is_elapsed || text.starts_with(['<', '>', '=']) {
            self.has_fields |= is_elapsed;
            self.code.extend(["[", text, "]"]);
        }
        Some(rest)
    }

    fn finish(self) -> Option<Section> {
        let Self { prefix, code, locale, has_era, month_runs, .. } = self;
        // The library rejects an empty code.
        let parsed = NumberFormat::parse(&format!("{code}\"\"")).ok()?;
        let section = parsed.sections().first()?;
        let (condition, mut parts) = (section.condition, section.parts.clone());
        let is_date = has_era || section.has_date_parts();
        assign_minutes(&mut parts, &month_runs);
        let has_text = prefix.contains(TEXT) || code.contains(TEXT);
        Some(Section { condition, prefix, parts, parsed, locale, is_date, has_era, has_text })
    }
}

/// `m` and `mm` are minutes directly after hours or before seconds, and otherwise months.
fn assign_minutes(parts: &mut [FormatPart], runs: &[usize]) {
    use DatePart::{Hour, Hour2, Minute, Minute2, Month, Month2, Second, Second2};
    use DatePart::{MonthAbbr, MonthFull, MonthLetter};
    let is_field = |part: &&FormatPart| part.is_date_part() && !matches!(part, FormatPart::AmPm(_));
    let mut runs = runs.iter();
    for index in 0..parts.len() {
        if !matches!(
            parts[index],
            FormatPart::DatePart(
                Minute | Minute2 | Month | Month2 | MonthAbbr | MonthFull | MonthLetter
            )
        ) {
            continue;
        }
        let is_minute = matches!(
            parts[..index].iter().rfind(is_field),
            Some(
                FormatPart::DatePart(Hour | Hour2)
                    | FormatPart::Elapsed(ElapsedPart::Hours | ElapsedPart::Hours2)
            )
        ) || matches!(
            parts[index + 1..].iter().find(is_field),
            Some(FormatPart::DatePart(Second | Second2))
        );
        parts[index] = FormatPart::DatePart(match runs.next() {
            Some(1) if is_minute => Minute,
            Some(2) if is_minute => Minute2,
            Some(1) => Month,
            Some(2) => Month2,
            Some(3) => MonthAbbr,
            Some(5) => MonthLetter,
            _ => MonthFull,
        });
    }
}
