//! Shows a number of days as a date, a time of day or an elapsed time.

use ssfmt::ast::{AmPmStyle, DatePart, ElapsedPart, FormatPart};
use ssfmt::date_serial::{date_to_serial, serial_to_date, serial_to_weekday};
use ssfmt::{DateSystem, FormatOptions};

use super::code::{ERA_NAMES, ERA_YEARS, Section};
use super::literal;

/// The number of 31 December 9999, Excel's last day.
const DAY_MAX: u64 = 2_958_465;
const DAY_SECONDS: u64 = 86_400;
const BUDDHIST_YEARS: i32 = 543;
/// The first day of each Japanese era, and its three names.
const ERAS: [(Date, [&str; 3]); 5] = [
    ((2019, 5, 1), ["R", "令", "令和"]),
    ((1989, 1, 8), ["H", "平", "平成"]),
    ((1926, 12, 25), ["S", "昭", "昭和"]),
    ((1912, 7, 30), ["T", "大", "大正"]),
    ((1868, 1, 1), ["M", "明", "明治"]),
];

/// A year, a month and a day.
type Date = (i32, u32, u32);

/// The year from which a workbook counts days.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Epoch {
    #[default]
    Year1900,
    Year1904,
}

impl Epoch {
    /// Returns the number of this epoch's day 0 in the 1900 system.
    fn offset(self) -> u64 {
        if self == Self::Year1904 { 1_462 } else { 0 }
    }

    pub(crate) fn day_number(self, year: i32, month: u32, day: u32) -> f64 {
        date_to_serial(year, month, day, DateSystem::Date1900) - self.offset() as f64
    }
}

struct Moment {
    /// In the 1900 system.
    day_number: u64,
    date: Date,
    /// Since the epoch.
    seconds: u64,
    milliseconds: u64,
}

impl Moment {
    /// Rounds to the seconds or their decimals that the section shows. Returns `None` for a value
    /// that is no date. A negative elapsed time is shown as by Calc, also in the 1900 system.
    fn new(section: &Section, value: f64, epoch: Epoch) -> Option<Self> {
        let metadata = &section.parsed.sections().first()?.metadata;
        if value < 0.0 && epoch == Epoch::Year1900 && !metadata.has_elapsed_time {
            return None;
        }
        let unit = 10_u64.pow(3 - u32::from(metadata.max_subsecond_precision.unwrap_or(0).min(3)));
        let units = (value.abs() * (DAY_SECONDS * 1_000 / unit) as f64).round() as u64;
        let milliseconds = units.checked_mul(unit)?;
        let seconds = milliseconds / 1_000;
        let day_number =
            Some(seconds / DAY_SECONDS + epoch.offset()).filter(|it| *it <= DAY_MAX)?;
        let date = serial_to_date(day_number as f64, DateSystem::Date1900).unwrap_or((1900, 1, 0));
        Some(Self { day_number, date, seconds, milliseconds: milliseconds % 1_000 })
    }

    fn hour(&self) -> u64 {
        self.seconds / 3_600 % 24
    }

    fn field(&self, part: DatePart, section: &Section) -> String {
        let has = |wanted: fn(&FormatPart) -> bool| section.parts.iter().any(wanted);
        let ((year, month, day), locale) = (self.date, &section.locale);
        let own_year = year + if locale.is_buddhist { BUDDHIST_YEARS } else { 0 };
        let hour = match has(|it| matches!(it, FormatPart::AmPm(_))) {
            true => (self.hour() + 11) % 12 + 1,
            false => self.hour(),
        };
        let has_day = has(|it| matches!(it, FormatPart::DatePart(DatePart::Day | DatePart::Day2)));
        let weekday = serial_to_weekday(self.day_number as f64, DateSystem::Date1900);
        match part {
            DatePart::Year2 | DatePart::BuddhistYear2Alt => format!("{:02}", own_year % 100),
            DatePart::Year3 | DatePart::Year4 | DatePart::BuddhistYear4Alt => own_year.to_string(),
            DatePart::BuddhistYear2 => format!("{:02}", (year + BUDDHIST_YEARS) % 100),
            DatePart::BuddhistYear4 => (year + BUDDHIST_YEARS).to_string(),
            DatePart::Month => month.to_string(),
            DatePart::Month2 => format!("{month:02}"),
            DatePart::MonthAbbr => locale.short_month(month).to_owned(),
            DatePart::MonthFull => locale.month(month, has_day).to_owned(),
            DatePart::MonthLetter => locale.month(month, false).chars().take(1).collect(),
            DatePart::Day => day.to_string(),
            DatePart::Day2 => format!("{day:02}"),
            DatePart::DayAbbr => locale.short_weekday(weekday).to_owned(),
            DatePart::DayFull => locale.weekday(weekday).to_owned(),
            DatePart::Hour => hour.to_string(),
            DatePart::Hour2 => format!("{hour:02}"),
            DatePart::Minute => (self.seconds / 60 % 60).to_string(),
            DatePart::Minute2 => format!("{:02}", self.seconds / 60 % 60),
            DatePart::Second => (self.seconds % 60).to_string(),
            DatePart::Second2 => format!("{:02}", self.seconds % 60),
            DatePart::SubSecond(places) => {
                format!("{:03}", self.milliseconds).chars().take(places.into()).collect()
            }
        }
    }

    fn elapsed(&self, part: ElapsedPart) -> String {
        let (unit, width) = match part {
            ElapsedPart::Hours => (3_600, 1),
            ElapsedPart::Hours2 => (3_600, 2),
            ElapsedPart::Minutes => (60, 1),
            ElapsedPart::Minutes2 => (60, 2),
            ElapsedPart::Seconds => (1, 1),
            ElapsedPart::Seconds2 => (1, 2),
        };
        format!("{:0width$}", self.seconds / unit)
    }

    fn with_era(&self, mut text: String) -> String {
        let Some((start, names)) = ERAS.iter().find(|(start, _)| *start <= self.date) else {
            return text;
        };
        let year = self.date.0 - start.0 + 1;
        for (marker, name) in ERA_NAMES.into_iter().zip(names) {
            text = text.replace(marker, name);
        }
        text.replace(ERA_YEARS[0], &year.to_string()).replace(ERA_YEARS[1], &format!("{year:02}"))
    }
}

/// Returns the text without its sign, or `None` if Excel has no such date.
pub(super) fn show(section: &Section, value: f64, epoch: Epoch) -> Option<String> {
    let moment = Moment::new(section, value, epoch)?;
    if section.parsed.sections().first()?.metadata.is_hijri {
        let value = value.abs() + epoch.offset() as f64;
        return Some(section.parsed.format(value, &FormatOptions::default()));
    }
    let (mut text, half) = (String::new(), usize::from(moment.hour() >= 12));
    for part in &section.parts {
        match part {
            FormatPart::DatePart(part) => text += &moment.field(*part, section),
            FormatPart::Elapsed(part) => text += &moment.elapsed(*part),
            FormatPart::AmPm(AmPmStyle::ShortUpper) => text += ["A", "P"][half],
            FormatPart::AmPm(AmPmStyle::ShortLower) => text += ["a", "p"][half],
            FormatPart::AmPm(_) => text += section.locale.half_of_day(half),
            FormatPart::Literal(slash) if slash == "/" => text.push(section.locale.separator()),
            other => text += literal(other),
        }
    }
    Some(if section.has_era { moment.with_era(text) } else { text })
}

/// Returns a date in ISO form, and with the day first if that is how many of its readers see it.
/// A time alone has no other spelling. Returns `None` if Excel has no such date.
pub(super) fn spellings(
    section: &Section,
    value: f64,
    epoch: Epoch,
    is_regional: bool,
) -> Option<Vec<String>> {
    let moment = Moment::new(section, value, epoch)?;
    if value < 1.0 || section.parsed.sections().first()?.metadata.has_elapsed_time {
        return Some(Vec::new());
    }
    let ((year, month, day), seconds) = (moment.date, moment.seconds % DAY_SECONDS);
    let mut iso = format!("{year}-{month:02}-{day:02}");
    if seconds > 0 {
        iso += &format!(" {:02}:{:02}:{:02}", moment.hour(), seconds / 60 % 60, seconds % 60);
    }
    let day_first = is_regional.then(|| format!("{day:02}.{month:02}.{year}"));
    Some([iso].into_iter().chain(day_first).collect())
}
