//! Judges whether a new file has most of the content of one that vanished, as Git judges a rename.
//!
//! That carries the vanished file's restrictions, and never its identity. Office documents are
//! compared by their text, because two unrelated ones share most of their other bytes.

use std::collections::BTreeMap;
use std::io::{Cursor, Read};

use node_base::sha256;
use quick_xml::Reader;
use quick_xml::events::Event;
use zip::ZipArchive;

use crate::identify::departures::Departure;
use crate::identify::matching::Matching;
use crate::tree::{Base, BaseFile, Local, ancestors, split};

/// Content is compared in lines, and longer lines in pieces of this length.
const PIECE_BYTES: usize = 64;
/// Text is compared in runs of this many words.
const RUN_WORDS: usize = 3;
/// The most bytes that are unpacked from one file.
const UNPACKED_MAX: u64 = 64 << 20;
/// How much two sizes may differ. Compression and the writing program change them.
const SIZE_RATIO_MAX: u64 = 8;
/// How the names of the parts start that hold an office document's text.
const TEXT_PARTS: [&str; 5] =
    ["content.xml", "word/document", "xl/sharedStrings", "xl/worksheets/sheet", "ppt/slides/slide"];

/// The pieces of a file's content, with the number of bytes that each makes up.
#[derive(Debug, Clone, Default)]
pub struct Pieces(BTreeMap<[u8; 8], u64>);

impl Pieces {
    pub fn of(content: &[u8]) -> Self {
        Self::of_archive(content).filter(|it| !it.0.is_empty()).unwrap_or_else(|| {
            let mut pieces = Self::default();
            pieces.add_lines(content);
            pieces
        })
    }

    /// Adds a piece that the caller has cut, such as a chunk of a large file.
    pub fn add(&mut self, piece: &[u8], bytes: usize) {
        let key = *sha256(piece).0.first_chunk().expect("a digest has 32 bytes");
        *self.0.entry(key).or_default() += bytes as u64;
    }

    /// Returns whether the common pieces are at least half of the larger content.
    pub fn resembles(&self, other: &Self) -> bool {
        let common = self.0.iter().filter_map(|(key, bytes)| Some(*other.0.get(key)?.min(bytes)));
        let larger = self.0.values().sum::<u64>().max(other.0.values().sum());
        larger > 0 && 2 * common.sum::<u64>() >= larger
    }

    fn add_lines(&mut self, content: &[u8]) {
        let lines = content.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end);
        for piece in lines.flat_map(|line| line.chunks(PIECE_BYTES)) {
            // Padding is the same in unrelated files.
            if piece.len() < PIECE_BYTES || piece.iter().any(|byte| *byte != piece[0]) {
                self.add(piece, piece.len());
            }
        }
    }

    fn of_archive(content: &[u8]) -> Option<Self> {
        let mut archive = ZipArchive::new(Cursor::new(content)).ok()?;
        let has_text = |name: &[u8]| TEXT_PARTS.iter().any(|it| name.starts_with(it.as_bytes()));
        let is_document = archive.file_names_raw().any(has_text);
        let (mut pieces, mut room) = (Self::default(), UNPACKED_MAX);
        for index in 0..archive.len() {
            let (entry, mut bytes) = (archive.by_index(index).ok()?, Vec::new());
            if is_document && !has_text(entry.name_raw()) {
                continue;
            }
            room -= entry.take(room).read_to_end(&mut bytes).ok()? as u64;
            if is_document {
                pieces.add_text(&String::from_utf8_lossy(&bytes));
            } else {
                pieces.add_lines(&bytes);
            }
        }
        Some(pieces)
    }

    fn add_text(&mut self, xml: &str) {
        let (mut reader, mut text, mut is_index) = (Reader::from_str(xml), String::new(), false);
        loop {
            match reader.read_event() {
                // Such a cell holds only the number of its string.
                Ok(Event::Start(tag)) if tag.name().0 == "c" => {
                    is_index =
                        tag.attributes().flatten().any(|it| it.key.0 == "t" && it.value == "s");
                }
                Ok(Event::Text(part)) if !is_index => text.push_str(&part),
                // Programs split a word into runs as they like, so only these elements end one.
                Ok(Event::End(tag))
                    if matches!(
                        tag.name().0.rsplit(':').next(),
                        Some("p" | "h" | "si" | "f" | "v" | "c")
                    ) =>
                {
                    text.push(' ');
                }
                Ok(Event::Eof) | Err(_) => break,
                Ok(_) => {}
            }
        }
        let words = Vec::from_iter(text.split_whitespace());
        for run in words.windows(words.len().clamp(1, RUN_WORDS)) {
            self.add(run.join(" ").as_bytes(), run[0].len());
        }
    }
}

/// Returns the new files that a vanished restricted file may have become, with that file. Those in
/// its own folder come first. A file that has its restrictions anyway is left out.
pub(crate) fn possible_successors<'a>(
    matching: &Matching<'a>,
    vanished: &'a [Departure],
    is_restricted: impl Fn(&str) -> bool,
) -> impl Iterator<Item = (&'a Departure, (&'a BaseFile, Vec<&'a str>))> {
    let trees = matching.trees;
    let new = trees.local.iter().filter_map(|(path, local)| match local {
        Local::File(file) if matching.base_of(path).is_none() && !matching.is_backup(path) => {
            let above = ancestors(path).filter_map(|it| matching.base_of(it));
            let folders = Vec::from_iter(above.map(|it| trees.base[it].id()));
            Some((path.as_str(), file.stamp.size, folders))
        }
        Local::File(_) | Local::Folder(_) => None,
    });
    let new = Vec::from_iter(new);
    vanished.iter().filter_map(move |departure| {
        let Base::File(was) = &departure.base else { return None };
        let sources = Vec::from_iter(departure.ids().filter(|id| is_restricted(id)));
        let fitting = new.iter().filter(|(_, size, folders)| {
            let (small, large) = (was.stamp.size.min(*size), was.stamp.size.max(*size));
            small > 0
                && large / small < SIZE_RATIO_MAX
                && sources.iter().any(|id| !folders.contains(id))
        });
        let mut paths = Vec::from_iter(fitting.map(|it| it.0));
        paths.sort_by_key(|path| split(path).0 != split(&departure.path).0);
        // A detached entry has no content on the server.
        (!paths.is_empty() && !was.id.is_empty()).then_some((departure, (was, paths)))
    })
}

#[cfg(test)]
mod tests {
    use std::io::{Cursor, Write};

    use zip::write::{SimpleFileOptions, ZipWriter};

    use super::Pieces;

    fn lines(word: &str, numbers: std::ops::Range<u32>) -> String {
        numbers.map(|number| format!("{word} {number}\n")).collect()
    }

    fn archive(parts: &[(&str, &str)]) -> Vec<u8> {
        let mut writer = ZipWriter::new(Cursor::new(Vec::new()));
        for (name, text) in parts {
            writer.start_file(*name, SimpleFileOptions::default()).unwrap();
            writer.write_all(text.as_bytes()).unwrap();
        }
        writer.finish().unwrap().into_inner()
    }

    fn resemble(a: impl AsRef<[u8]>, b: impl AsRef<[u8]>) -> bool {
        Pieces::of(a.as_ref()).resembles(&Pieces::of(b.as_ref()))
    }

    #[test]
    fn half_of_the_larger_content_is_enough() {
        let old = lines("pay", 10..30);
        assert!(resemble(&old, lines("pay", 20..40)));
        assert!(resemble(&old, old.replace('\n', "\r\n")));
        assert!(!resemble(&old, lines("pay", 21..41)));
        assert!(!resemble(&old, lines("pay", 10..51)));
        assert!(!resemble("", ""));
        let padded = |text: String| [vec![0; 6_400], text.into_bytes()].concat();
        assert!(!resemble(padded(old), padded(lines("menu", 10..30))));
    }

    #[test]
    fn documents_are_compared_by_their_text_and_other_archives_unpacked() {
        let styles = lines("<style/>", 0..1_000);
        let document = |text: &str| {
            archive(&[
                ("word/styles.xml", &styles),
                ("word/document.xml", &format!("<w:p>{text}</w:p>")),
            ])
        };
        let (pay, menu) = (lines("salary", 0..20), lines("soup", 0..20));
        let edited = pay.replace("salary", "<w:t>sal</w:t><w:t>ary</w:t>") + "and a bonus";
        assert!(resemble(document(&pay), document(&edited)));
        assert!(!resemble(document(&pay), document(&menu)));
        assert!(resemble(archive(&[("a", &pay)]), archive(&[("b", &pay), ("c", "more")])));
        assert!(!resemble(archive(&[("a", &pay)]), archive(&[("a", &menu)])));
    }

    #[test]
    fn two_sheets_do_not_resemble_each_other_by_their_layout() {
        let cells: String = (0..50).map(|it| format!("<c t=\"s\"><v>{it}</v></c>")).collect();
        let sheet = |strings: &str| {
            archive(&[("xl/worksheets/sheet1.xml", &cells), ("xl/sharedStrings.xml", strings)])
        };
        let pay = sheet("<si>Ann</si><si>Bob</si><si>pay</si>");
        assert!(resemble(&pay, &pay));
        assert!(!resemble(&pay, sheet("<si>tea</si><si>and</si><si>cake</si>")));
    }

    #[test]
    fn a_damaged_document_is_still_compared() {
        let whole = archive(&[("content.xml", &lines("<text:p>pay</text:p>", 0..20))]);
        for at in 0..whole.len() {
            let mut damaged = whole.clone();
            damaged[at] ^= 0x55;
            assert!(resemble(&damaged, &damaged), "{at}");
        }
    }
}
