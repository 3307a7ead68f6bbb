//! Numbers, sizes and dates.

use time::OffsetDateTime;

use crate::Language;

impl Language {
    /// Returns the separators of thousands and of decimals.
    const fn separators(self) -> (char, char) {
        match self {
            Self::English | Self::Pseudo => (',', '.'),
            Self::German | Self::Dutch | Self::Spanish => ('.', ','),
            Self::French => ('\u{202f}', ','),
        }
    }

    pub fn number(self, number: u64) -> String {
        let mut text = number.to_string();
        // Spanish does not group four digits.
        if self != Self::Spanish || text.len() > 4 {
            for at in (1..text.len().saturating_sub(2)).rev().step_by(3) {
                text.insert(at, self.separators().0);
            }
        }
        text
    }

    const fn byte_units(self) -> [&'static str; 6] {
        match self {
            Self::French => ["o", "ko", "Mo", "Go", "To", "Po"],
            _ => ["B", "kB", "MB", "GB", "TB", "PB"],
        }
    }

    /// Formats a size as the web app does: 1 kB is 1,000 bytes.
    pub fn size(self, bytes: u64) -> String {
        let units = self.byte_units();
        let (mut value, mut unit) = (bytes as f64, 0);
        while value.round() >= 1000.0 && unit < units.len() - 1 {
            (value, unit) = (value / 1000.0, unit + 1);
        }
        let tenths = if value < 100.0 { (value * 10.0).round() } else { value.round() * 10.0 };
        let (integer, unit) = (self.number(tenths as u64 / 10), units[unit]);
        match tenths as u64 % 10 {
            0 => format!("{integer} {unit}"),
            tenth => format!("{integer}{}{tenth} {unit}", self.separators().1),
        }
    }

    /// Returns the names of the months, separated by spaces.
    const fn months(self) -> &'static str {
        match self {
            Self::English => {
                "January February March April May June July August September October November \
                 December"
            }
            Self::German => {
                "Januar Februar März April Mai Juni Juli August September Oktober November Dezember"
            }
            Self::French => {
                "janvier février mars avril mai juin juillet août septembre octobre novembre \
                 décembre"
            }
            Self::Dutch => {
                "januari februari maart april mei juni juli augustus september oktober november \
                 december"
            }
            Self::Spanish => {
                "enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre \
                 diciembre"
            }
            Self::Pseudo => "I II III IV V VI VII VIII IX X XI XII",
        }
    }

    /// Returns the date and the time of day for milliseconds since 1970, as in `10 January 2027`
    /// and `15:15`. The caller applies and names the time zone.
    pub fn date_and_time(self, millis: i64) -> Option<(String, String)> {
        let at = OffsetDateTime::from_unix_timestamp(millis.div_euclid(1_000)).ok()?;
        let (year, day) = (at.year(), at.day());
        let month = self.months().split(' ').nth(usize::from(u8::from(at.month())) - 1)?;
        let date = match self {
            Self::German => format!("{day}. {month} {year}"),
            Self::French if day == 1 => format!("1er {month} {year}"),
            Self::Spanish => format!("{day} de {month} de {year}"),
            _ => format!("{day} {month} {year}"),
        };
        Some((date, format!("{:02}:{:02}", at.hour(), at.minute())))
    }
}
