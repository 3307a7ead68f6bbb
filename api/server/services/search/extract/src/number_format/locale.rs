//! The names of months and days in the language that a code such as `[$-407]` selects.

use pure_rust_locales::{Locale, locale_match};

/// Language identifiers of [MS-LCID]. One below 0x400 stands for all regions of its language.
const LOCALES: &str = "c07 de_AT 404 zh_TW c04 zh_HK 416 pt_BR c0c fr_CA 41a hr_HR 141a bs_BA \
    241a sr_RS@latin 81a sr_RS@latin 1 ar_EG 2 bg_BG 3 ca_ES 4 zh_CN 5 cs_CZ 6 da_DK 7 de_DE \
    8 el_GR 9 en_US a es_ES b fi_FI c fr_FR d he_IL e hu_HU f is_IS 10 it_IT 11 ja_JP 12 ko_KR \
    13 nl_NL 14 nb_NO 15 pl_PL 16 pt_PT 18 ro_RO 19 ru_RU 1a sr_RS 1b sk_SK 1c sq_AL 1d sv_SE \
    1e th_TH 1f tr_TR 20 ur_PK 21 id_ID 22 uk_UA 23 be_BY 24 sl_SI 25 et_EE 26 lv_LV 27 lt_LT \
    29 fa_IR 2a vi_VN 2b hy_AM 2d eu_ES 2f mk_MK 36 af_ZA 37 ka_GE 39 hi_IN 3a mt_MT 3c ga_IE \
    3e ms_MY 3f kk_KZ 41 sw_KE 45 bn_IN 49 ta_IN 52 cy_GB 56 gl_ES";
/// The calendar type in the third byte of a locale code that counts Buddhist years.
const THAI_CALENDAR: u32 = 7;

#[derive(Clone, Copy)]
pub(super) struct DateLocale {
    locale: Locale,
    pub(super) is_buddhist: bool,
}

impl Default for DateLocale {
    fn default() -> Self {
        Self { locale: Locale::en_US, is_buddhist: false }
    }
}

impl DateLocale {
    /// Reads a hexadecimal code or a language tag. An unknown language gets English names.
    pub(super) fn of(tag: &str) -> Self {
        let code = u32::from_str_radix(tag, 16).ok();
        let locale = match code {
            Some(code) => by_identifier(code & 0xffff).or_else(|| by_identifier(code & 0x3ff)),
            None => Locale::try_from(&*tag.get(..5).unwrap_or(tag).replace('-', "_")).ok(),
        };
        let is_buddhist = code.is_some_and(|code| (code >> 16) & 0x7f == THAI_CALENDAR);
        Self { locale: locale.unwrap_or(Locale::en_US), is_buddhist }
    }

    pub(super) fn is_japanese(self) -> bool {
        self.locale == Locale::ja_JP
    }

    /// Some languages decline the name when it follows a day.
    pub(super) fn month(self, month: u32, has_day: bool) -> &'static str {
        let alone = locale_match!(self.locale => LC_TIME::ALT_MON).filter(|_| !has_day);
        name(alone.unwrap_or(locale_match!(self.locale => LC_TIME::MON)), month)
    }

    pub(super) fn short_month(self, month: u32) -> &'static str {
        name(locale_match!(self.locale => LC_TIME::ABMON), month)
    }

    /// Sunday is 1.
    pub(super) fn weekday(self, day: u32) -> &'static str {
        name(locale_match!(self.locale => LC_TIME::DAY), day)
    }

    pub(super) fn short_weekday(self, day: u32) -> &'static str {
        name(locale_match!(self.locale => LC_TIME::ABDAY), day)
    }

    /// Returns what an unquoted slash in a date stands for.
    pub(super) fn separator(self) -> char {
        match self.locale {
            Locale::da_DK | Locale::nl_NL | Locale::sv_SE => '-',
            Locale::de_AT | Locale::hu_HU => '.',
            locale if locale_match!(locale => LC_TIME::D_FMT).contains('.') => '.',
            _ => '/',
        }
    }

    /// The morning is 0.
    pub(super) fn half_of_day(self, half: usize) -> &'static str {
        let names = match self.locale {
            Locale::ja_JP => ["午前", "午後"],
            Locale::ko_KR => ["오전", "오후"],
            Locale::zh_CN | Locale::zh_HK | Locale::zh_TW => ["上午", "下午"],
            _ => ["AM", "PM"],
        };
        names[half]
    }
}

fn by_identifier(identifier: u32) -> Option<Locale> {
    let wanted = format!("{identifier:x}");
    let name = LOCALES.split(' ').skip_while(|word| *word != wanted).nth(1)?;
    Locale::try_from(name).ok()
}

fn name(names: &[&'static str], number: u32) -> &'static str {
    names.get(number as usize - 1).copied().unwrap_or_default().trim()
}
