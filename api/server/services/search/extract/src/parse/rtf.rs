//! Rich Text Format, after Microsoft's RTF specification 1.9.1.

use std::collections::BTreeMap;

use encoding_rs::{Encoding, WINDOWS_1252};

use super::binary::Fields;
use super::runs::{RunStyle, Runs};
use super::{compound, ruby};
use crate::document::{Coverage, DocumentBuilder};
use crate::error::ExtractError;

/// The deepest nesting of groups.
const DEPTH_MAX: usize = 1_000;
/// Destinations that hold no document text, besides those marked with `\*`.
const SKIPPED: &str = "fonttbl colortbl stylesheet listtable listoverridetable revtbl info pict \
    shprslt nonshppict themedata filetbl deleted sp";

/// The properties that a group inherits, and that its end restores.
#[derive(Clone, Copy)]
struct Group {
    is_skipped: bool,
    /// The group is in a comment, note or text box, which can start in the middle of a word.
    is_aside: bool,
    is_hidden: bool,
    is_object: bool,
    is_field_code: bool,
    is_cell: bool,
    style: RunStyle,
    font: Option<i32>,
    /// The characters behind each `\u` that stand in for it in older readers.
    fallback_length: usize,
}

struct RtfReader<'a> {
    rest: &'a [u8],
    coverage: Coverage,
    group: Group,
    outer: Vec<Group>,
    code_page: &'static Encoding,
    default_font: Option<i32>,
    font_encodings: BTreeMap<Option<i32>, &'static Encoding>,
    /// Undecoded text in the current font. A character can span several escapes.
    bytes: Vec<u8>,
    /// The text in UTF-16, as `\u` gives surrogates one at a time.
    units: Vec<u16>,
    /// The text that follows the current paragraph.
    aside: Vec<u16>,
    field_code: Vec<u16>,
    runs: Runs,
    fallback_left: usize,
    is_group_start: bool,
    /// The last property of a shape was named as the text of WordArt.
    is_word_art: bool,
    /// The data of embedded objects, and the first digit of its next byte.
    objects: Vec<Vec<u8>>,
    high_digit: Option<u8>,
}

pub(super) fn read(content: &[u8], out: &mut DocumentBuilder) -> Result<(), ExtractError> {
    let reader = parse(content, out.coverage)?;
    out.push_paragraph(&String::from_utf16_lossy(&reader.units));
    if out.is_preview() {
        return Ok(());
    }
    for object in &reader.objects {
        let data =
            native_data(object).ok_or_else(|| ExtractError::corrupt("an object is incomplete"));
        out.nest("", |out| compound::read_native(data?, out));
    }
    if out.coverage == Coverage::All {
        note_pictures(content, out);
    }
    Ok(())
}

/// A picture is the hexadecimal digits at the end of its group.
fn note_pictures(content: &[u8], out: &mut DocumentBuilder) {
    for group in content.split(|byte| b"{}".contains(byte)) {
        let is_data = |byte: &u8| byte.is_ascii_hexdigit() || byte.is_ascii_whitespace();
        let data = group.iter().rev().take_while(|byte| is_data(byte));
        // From the end, because the last control word may also end in digits.
        let digits: Vec<u32> = data.filter_map(|byte| char::from(*byte).to_digit(16)).collect();
        let pairs = digits.as_chunks::<2>().0.iter().rev();
        let bytes: Vec<u8> = pairs.map(|[low, high]| (high << 4 | low).to_le_bytes()[0]).collect();
        super::print::note_embedded(&bytes, out);
    }
}

/// Returns the text without embedded objects.
pub(super) fn to_text(content: &[u8]) -> Result<String, ExtractError> {
    Ok(String::from_utf16_lossy(&parse(content, Coverage::Indexed)?.units))
}

/// Returns the data of an `EmbeddedObject` ([MS-OLEDS]). A link has none.
fn native_data(object: &[u8]) -> Option<&[u8]> {
    let mut fields = Fields(object.get(4..)?);
    if fields.int(4)? != 2 {
        return Some(&[]);
    }
    // The names of the class, topic and item come first.
    (0..4).try_fold(object, |_, _| fields.sized(4))
}

fn parse(content: &[u8], coverage: Coverage) -> Result<RtfReader<'_>, ExtractError> {
    let mut reader = RtfReader {
        rest: content,
        coverage,
        group: Group {
            is_skipped: false,
            is_aside: false,
            is_hidden: false,
            is_object: false,
            is_field_code: false,
            is_cell: false,
            style: RunStyle::Plain,
            font: None,
            fallback_length: 1,
        },
        outer: Vec::new(),
        code_page: WINDOWS_1252,
        default_font: None,
        font_encodings: BTreeMap::new(),
        bytes: Vec::new(),
        units: Vec::new(),
        aside: Vec::new(),
        field_code: Vec::new(),
        runs: Runs::default(),
        fallback_left: 0,
        is_group_start: false,
        is_word_art: false,
        objects: Vec::new(),
        high_digit: None,
    };
    while let Some(byte) = reader.take(1).first() {
        match byte {
            b'{' if reader.outer.len() == DEPTH_MAX => {
                return Err(ExtractError::corrupt("groups are nested too deeply"));
            }
            b'{' => reader.outer.push(reader.group),
            b'}' => {
                reader.flush();
                reader.fallback_left = 0;
                reader.group = reader.outer.pop().unwrap_or(reader.group);
                reader.end_field_code();
            }
            b'\\' => reader.escape(),
            b'\r' | b'\n' => {}
            _ => reader.push_byte(*byte),
        }
        reader.is_group_start =
            *byte == b'{' || (reader.is_group_start && byte.is_ascii_whitespace());
    }
    reader.flush();
    reader.units.append(&mut reader.aside);
    Ok(reader)
}

impl<'a> RtfReader<'a> {
    fn take(&mut self, count: usize) -> &'a [u8] {
        let (taken, rest) = self.rest.split_at(count.min(self.rest.len()));
        self.rest = rest;
        taken
    }

    fn take_while(&mut self, accept: impl Fn(usize, u8) -> bool) -> &'a str {
        let accepted = self.rest.iter().enumerate().take_while(|(at, byte)| accept(*at, **byte));
        std::str::from_utf8(self.take(accepted.count())).unwrap_or_default()
    }

    fn escape(&mut self) {
        let word = self.take_while(|_, byte| byte.is_ascii_alphabetic());
        if !word.is_empty() {
            let number =
                self.take_while(|at, byte| byte.is_ascii_digit() || (at, byte) == (0, b'-'));
            self.rest = self.rest.strip_prefix(b" ").unwrap_or(self.rest);
            self.flush();
            return self.control(word, number.parse().ok());
        }
        match self.take(1) {
            b"'" => {
                let digits = self.take_while(|at, byte| at < 2 && byte.is_ascii_hexdigit());
                self.push_byte(u8::from_str_radix(digits, 16).unwrap_or(b' '));
            }
            // Elsewhere in a group, the mark applies only to the next control word.
            b"*" if self.is_group_start => {
                self.flush();
                self.group.is_skipped = true;
            }
            [byte @ (b'\\' | b'{' | b'}')] => self.push_byte(*byte),
            b"~" => self.push_byte(b' '),
            b"_" => self.push_byte(b'-'),
            b"\r" | b"\n" => self.push_byte(b'\n'),
            _ => {}
        }
    }

    fn control(&mut self, word: &str, number: Option<i32>) {
        let count = number.and_then(|number| usize::try_from(number).ok());
        let is_preview = self.coverage == Coverage::Shown;
        match word {
            "u" => {
                // Values above 32,767 are written as negative numbers.
                let unit = u16::try_from(number.unwrap_or(0).rem_euclid(1 << 16)).unwrap_or(0);
                if self.is_read() {
                    self.separate(&String::from_utf16_lossy(&[unit]));
                    self.target().push(unit);
                }
                self.fallback_left = self.group.fallback_length;
            }
            "uc" => self.group.fallback_length = count.unwrap_or(1),
            "bin" => {
                let bytes = self.take(count.unwrap_or(0));
                if let Some(object) = self.objects.last_mut().filter(|_| self.group.is_object) {
                    object.extend(bytes);
                }
            }
            "objdata" => {
                (self.group.is_skipped, self.group.is_object, self.high_digit) = (true, true, None);
                self.objects.push(Vec::new());
            }
            "ansicpg" => self.code_page = number.and_then(of_code_page).unwrap_or(WINDOWS_1252),
            "mac" => self.code_page = encoding_rs::MACINTOSH,
            "deff" => self.default_font = number,
            "f" => self.group.font = number,
            "plain" => {
                (self.group.font, self.group.is_hidden) = (None, false);
                self.group.style = RunStyle::Plain;
            }
            "super" | "sub" | "nosupersub" => self.group.style = RunStyle::parse(word),
            "intbl" => self.group.is_cell = self.coverage.joins_rows(),
            "pard" => self.group.is_cell = false,
            "par" | "line" | "tab" if self.group.is_cell => self.push_str(" "),
            "v" if is_preview => self.group.is_hidden = number != Some(0),
            "mvf" | "deleted" if is_preview && number != Some(0) => {
                (self.group.is_skipped, self.group.is_hidden) = (true, true);
            }
            "annotation" if is_preview => self.group.is_skipped = true,
            "shptxt" | "footnote" if self.group.is_hidden => self.group.is_skipped = true,
            "fcharset" => {
                let encoding = number.and_then(of_charset);
                self.font_encodings.extend(encoding.map(|encoding| (self.group.font, encoding)));
            }
            // Text boxes, notes and comments are inside destinations that are otherwise skipped.
            "shptxt" | "footnote" | "annotation" => self.begin_aside(),
            "fldinst" => (self.group.is_skipped, self.group.is_field_code) = (false, true),
            "sn" => self.is_word_art = self.rest.starts_with(b"gtextUNICODE"),
            "sv" if self.is_word_art => self.begin_aside(),
            "par" | "row" if !self.group.is_aside && !self.group.is_skipped => {
                self.units.append(&mut self.aside);
                self.push_str("\n");
            }
            "deleted" if number == Some(0) || self.coverage == Coverage::All => {}
            _ if SKIPPED.split(' ').any(|skipped| skipped == word) => self.group.is_skipped = true,
            _ => self.push_str(symbol(word)),
        }
    }

    fn is_read(&self) -> bool {
        !self.group.is_skipped && !self.group.is_hidden
    }

    fn begin_aside(&mut self) {
        (self.group.is_skipped, self.group.is_aside) = (false, true);
        self.group.is_field_code = false;
        self.push_str("\n");
    }

    fn end_field_code(&mut self) {
        if self.group.is_field_code {
            return;
        }
        let code = String::from_utf16_lossy(&std::mem::take(&mut self.field_code));
        if let Some((base, reading)) = ruby::split(&code).filter(|_| !self.group.is_skipped) {
            self.push_str(base);
            self.aside.extend(format!("\n{reading} ").encode_utf16());
        }
    }

    fn target(&mut self) -> &mut Vec<u16> {
        if self.group.is_field_code {
            &mut self.field_code
        } else if self.group.is_aside {
            &mut self.aside
        } else {
            &mut self.units
        }
    }

    fn push_byte(&mut self, byte: u8) {
        if let Some(object) = self.objects.last_mut().filter(|_| self.group.is_object) {
            let Some(digit) = char::from(byte).to_digit(16) else { return };
            match self.high_digit.take() {
                Some(high) => object.push(high << 4 | digit as u8),
                None => self.high_digit = Some(digit as u8),
            }
        } else if self.fallback_left > 0 {
            self.fallback_left -= 1;
        } else if self.is_read() {
            self.bytes.push(byte);
        }
    }

    fn separate(&mut self, next: &str) {
        let separator = self.runs.separator(self.group.style, next);
        self.target().extend(separator.encode_utf16());
    }

    fn push_str(&mut self, text: &str) {
        if self.is_read() {
            self.separate(text);
            self.target().extend(text.encode_utf16());
        }
    }

    fn flush(&mut self) {
        let font = self.group.font.or(self.default_font);
        let encoding = *self.font_encodings.get(&font).unwrap_or(&self.code_page);
        let bytes = std::mem::take(&mut self.bytes);
        let text = encoding.decode_without_bom_handling(&bytes).0;
        self.separate(&text);
        self.target().extend(text.encode_utf16());
    }
}

fn symbol(word: &str) -> &'static str {
    match word {
        "par" | "line" | "row" | "nestrow" | "page" | "sect" | "column" => "\n",
        "tab" | "cell" | "nestcell" => "\t",
        "emspace" | "enspace" | "qmspace" => " ",
        "emdash" => "—",
        "endash" => "–",
        "bullet" => "•",
        "lquote" => "‘",
        "rquote" => "’",
        "ldblquote" => "“",
        "rdblquote" => "”",
        _ => "",
    }
}

fn of_charset(charset: i32) -> Option<&'static Encoding> {
    of_code_page(match charset {
        77 => 10_000,
        128 => 932,
        129 => 949,
        134 => 936,
        136 => 950,
        161 => 1253,
        162 => 1254,
        163 => 1258,
        177 => 1255,
        178 => 1256,
        186 => 1257,
        204 => 1251,
        222 => 874,
        238 => 1250,
        _ => return None,
    })
}

fn of_code_page(code_page: i32) -> Option<&'static Encoding> {
    Some(match code_page {
        866 => encoding_rs::IBM866,
        932 => encoding_rs::SHIFT_JIS,
        936 => encoding_rs::GBK,
        950 => encoding_rs::BIG5,
        10_000 => encoding_rs::MACINTOSH,
        65_001 => encoding_rs::UTF_8,
        _ => Encoding::for_label(format!("windows-{code_page}").as_bytes())?,
    })
}
