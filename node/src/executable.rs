//! Unmaps the pages of the executable that only the start needed.
//!
//! The kernel maps 64 KiB or more around each page fault, so a start leaves over half of the
//! executable mapped. Unmapping lowers the resident size, but not the page cache: the pages stay
//! there until the kernel needs the memory, and the next use of one maps it again.

use std::ffi::{c_int, c_void};
use std::io;
use std::ops::Range;
use std::path::Path;

use crate::input::read_text;

/// From `sys/mman.h`.
const MADV_DONTNEED: c_int = 4;

/// Lies among the executable's read-only data.
static DATA_MARKER: u8 = 1;

/// Each page that is still in use costs a fault afterwards, so a node calls this only once.
pub(crate) fn unmap() -> io::Result<()> {
    let smaps = read_text(Path::new("/proc/self/smaps")).map_err(io::Error::other)?;
    let code_marker: fn() -> io::Result<()> = unmap;
    for address in [(&raw const DATA_MARKER).addr(), (code_marker as *const ()).addr()] {
        let Some(range) = find_clean_mapping(&smaps, address) else { continue };
        let start = std::ptr::without_provenance_mut(range.start);
        // SAFETY: the range belongs to the executable, so it exists until the process ends. It is
        // read-only and has no private page, so the kernel maps the same bytes again.
        #[expect(unsafe_code, reason = "the standard library has no wrapper for this call")]
        let result = unsafe {
            unsafe extern "C" {
                fn madvise(start: *mut c_void, length: usize, advice: c_int) -> c_int;
            }
            madvise(start, range.len(), MADV_DONTNEED)
        };
        if result != 0 {
            return Err(io::Error::last_os_error());
        }
    }
    Ok(())
}

/// Returns the mapping that contains `address`, if it is read-only and all its pages are a file's.
/// A page that a relocation or a debugger changed is private, and unmapping would undo the change.
fn find_clean_mapping(smaps: &str, address: usize) -> Option<Range<usize>> {
    let mut lines = smaps.lines();
    let (range, heading) = lines.find_map(|line| {
        parse_range(line).filter(|range| range.contains(&address)).map(|range| (range, line))
    })?;
    let mut columns = heading.split_whitespace();
    let (permissions, inode) = (columns.nth(1)?, columns.nth(2)?);
    let fields = lines.take_while(|line| parse_range(line).is_none());
    let is_zero = |name| fields.clone().any(|line| line.split_whitespace().eq([name, "0", "kB"]));
    let is_read_only_file = matches!(permissions, "r--p" | "r-xp") && inode != "0";
    (is_read_only_file && is_zero("Anonymous:") && is_zero("Swap:")).then_some(range)
}

/// Parses the addresses in the first line of a mapping.
fn parse_range(line: &str) -> Option<Range<usize>> {
    let (start, end) = line.split_once(' ')?.0.split_once('-')?;
    Some(usize::from_str_radix(start, 16).ok()?..usize::from_str_radix(end, 16).ok()?)
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;
    use std::os::unix::fs::FileExt;

    use super::{find_clean_mapping, unmap};

    #[test]
    fn only_a_read_only_mapping_without_private_pages_is_clean() {
        let clean = "Anonymous:      0 kB\nSwap:      0 kB\n";
        let neighbour = |range| format!("{range} r--p 00000000 fe:00 7   /opt/a b\n{clean}");
        for (permissions, inode, fields, is_clean) in [
            ("r-xp", 7, clean, true),
            ("r--p", 7, clean, true),
            ("rw-p", 7, clean, false),
            ("r-xp", 0, clean, false),
            ("r-xp", 7, "Anonymous: 4 kB\nSwap: 0 kB\n", false),
            ("r-xp", 7, "Anonymous: 0 kB\nSwap: 40 kB\nSwapPss: 0 kB\n", false),
            ("r-xp", 7, "Anonymous: 0 kB\n", false),
            ("r-xp", 7, "", false),
        ] {
            let mapping = format!("2000-a000 {permissions} 00001000 fe:00 {inode}\n{fields}");
            let smaps = [neighbour("1000-2000"), mapping, neighbour("a000-b000")].concat();
            let expected = is_clean.then_some(0x2000..0xa000);
            assert_eq!(find_clean_mapping(&smaps, 0x2000), expected, "{smaps}");
            assert_eq!(find_clean_mapping(&smaps, 0x9fff), expected, "{smaps}");
            assert_eq!(find_clean_mapping(&smaps, 0xb000), None, "{smaps}");
        }
    }

    #[allow(clippy::disallowed_methods, reason = "/proc is not a drive")]
    fn is_mapped(byte: &u8) -> bool {
        const PRESENT: u64 = 1 << 63;
        let auxv = std::fs::read("/proc/self/auxv").unwrap();
        let word = |bytes: &[u8]| usize::from_ne_bytes(bytes.try_into().unwrap());
        let words: Vec<usize> = auxv.chunks(size_of::<usize>()).map(word).collect();
        // The entry `AT_PAGESZ`.
        let page_size = words.chunks(2).find(|entry| entry[0] == 6).unwrap()[1];
        let page = std::ptr::from_ref(byte).addr() / page_size;
        let mut entry = [0; 8];
        let pagemap = std::fs::File::open("/proc/self/pagemap").unwrap();
        pagemap.read_exact_at(&mut entry, page as u64 * 8).unwrap();
        u64::from_ne_bytes(entry) & PRESENT != 0
    }

    #[test]
    fn an_unmapped_page_returns_with_the_same_content() {
        // A fault maps up to 2 MiB, so no other test maps the middle of this.
        static DATA: [u8; 5 << 20] = [7; 5 << 20];
        let byte = &black_box(&DATA)[DATA.len() / 2];
        assert_eq!(*black_box(byte), 7);
        assert!(is_mapped(byte));
        unmap().unwrap();
        assert!(!is_mapped(byte));
        assert_eq!(*black_box(byte), 7);
    }
}
