//! The pages of a TIFF file, which is a chain of image file directories (TIFF 6.0).

use std::borrow::Cow;

/// The most directories that are followed.
const PAGES_MAX: usize = 10_000;
/// The tag `NewSubfileType`, and its bits for a reduced copy and a mask of another image.
const SUBFILE_TYPE: usize = 254;
const NOT_A_PAGE: usize = 0b101;

/// Returns the number of pages, which is 1 for other images.
pub(crate) fn count(content: &[u8]) -> u32 {
    Tiff::open(content).map_or(1, |tiff| tiff.page_pointers().len().max(1) as u32)
}

/// Returns a file whose first image is `page`, counted from 1.
pub(crate) fn select(content: &[u8], page: u32) -> Option<Cow<'_, [u8]>> {
    let pointers = Tiff::open(content).map(|tiff| (tiff.word, tiff.page_pointers()));
    let Some((word, pointers)) = pointers.filter(|(_, pointers)| !pointers.is_empty()) else {
        return (page == 1).then_some(Cow::Borrowed(content));
    };
    let pointer = *pointers.get(page.checked_sub(1)? as usize)?;
    let mut file = Cow::Borrowed(content);
    if pointer != word {
        file.to_mut().copy_within(pointer..pointer + word, word);
    }
    Some(file)
}

/// Returns the height of the first image's pixels divided by their width. It is about 2 in a fax.
pub(crate) fn pixel_ratio(content: &[u8]) -> Option<f64> {
    let tiff = Tiff::open(content).filter(|tiff| tiff.word == 4)?;
    let resolution = |tag| {
        let at = tiff.value(tiff.number(4, 4)?, tag)?;
        Some(tiff.number(at, 4)? as f64 / tiff.number(at + 4, 4)? as f64)
    };
    // The tags `XResolution` and `YResolution`.
    Some(resolution(282)? / resolution(283)?)
}

struct Tiff<'a> {
    content: &'a [u8],
    /// The bytes of an offset: 4, or 8 in BigTIFF. The first offset is also at this position.
    word: usize,
}

impl<'a> Tiff<'a> {
    fn open(content: &'a [u8]) -> Option<Self> {
        match content.first_chunk()? {
            b"II*\0" | b"MM\0*" => Some(Self { content, word: 4 }),
            b"II+\0" | b"MM\0+" => Some(Self { content, word: 8 }),
            _ => None,
        }
    }

    fn number(&self, at: usize, length: usize) -> Option<usize> {
        let bytes = self.content.get(at..)?.get(..length)?.iter();
        let append = |number: usize, byte: &u8| number << 8 | usize::from(*byte);
        Some(if self.content[0] == b'M' { bytes.fold(0, append) } else { bytes.rfold(0, append) })
    }

    fn entry_bytes(&self) -> usize {
        4 + 2 * self.word
    }

    fn entries(&self, directory: usize) -> Option<std::ops::Range<usize>> {
        let count_bytes = if self.word == 4 { 2 } else { 8 };
        let count = u16::try_from(self.number(directory, count_bytes)?).ok()?;
        let start = directory + count_bytes;
        Some(start..start + usize::from(count) * self.entry_bytes())
    }

    fn value(&self, directory: usize, tag: usize) -> Option<usize> {
        let mut entries = self.entries(directory)?.step_by(self.entry_bytes());
        self.number(entries.find(|at| self.number(*at, 2) == Some(tag))? + 4 + self.word, 4)
    }

    /// Returns where the offset of each page's directory is stored.
    fn page_pointers(&self) -> Vec<usize> {
        let (mut pointers, mut seen) = (Vec::new(), std::collections::BTreeSet::from([0]));
        let mut pointer = self.word;
        while let Some(directory) = self.number(pointer, self.word)
            && seen.len() <= PAGES_MAX
            && seen.insert(directory)
            && let Some(entries) = self.entries(directory)
        {
            if self.value(directory, SUBFILE_TYPE).unwrap_or(0) & NOT_A_PAGE == 0 {
                pointers.push(pointer);
            }
            pointer = entries.end;
        }
        pointers
    }
}
