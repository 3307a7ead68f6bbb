//! Writers of containers and binary records.

use std::collections::BTreeMap;
use std::io::{Cursor, Write};

use flate2::{Compression, GzBuilder};
use zip::write::SimpleFileOptions;

pub(crate) type Entries<'a> = &'a [(&'a str, &'a [u8])];

pub(crate) fn zip_of(entries: Entries<'_>) -> Vec<u8> {
    let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let stored = SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
    for (name, content) in entries {
        writer.start_file(*name, stored).unwrap();
        writer.write_all(content).unwrap();
    }
    writer.finish().unwrap().into_inner()
}

/// Returns a package from parts that are described as `SOURCE KIND NAME`: the part that refers to
/// it, the relationship's type, and its name. The first relationship has the id `r0`.
pub(crate) fn package(parts: Entries<'_>) -> Vec<u8> {
    const TYPES: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
    let (mut entries, mut lists) = (Vec::new(), BTreeMap::<String, String>::new());
    for (id, (description, content)) in parts.iter().enumerate() {
        let [source, kind, name] = description.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{description}")
        };
        let (folder, file) = source.split_at(source.rfind('/').map_or(0, |slash| slash + 1));
        *lists.entry(format!("{folder}_rels/{file}.rels")).or_default() +=
            &format!("<Relationship Id='r{id}' Type='{TYPES}/{kind}' Target='/{name}'/>");
        entries.push((name, *content));
    }
    lists.values_mut().for_each(|list| *list = format!("<Relationships>{list}</Relationships>"));
    entries.extend(lists.iter().map(|(name, list)| (name.as_str(), list.as_bytes())));
    entries.push(("[Content_Types].xml", b"<Types/>"));
    zip_of(&entries)
}

pub(crate) fn tar_entry(name: &str, kind: u8, content: &[u8]) -> Vec<u8> {
    let mut entry = format!("{name:\0<124}{:011o}{:\0<13}{:8}", content.len(), "", "").into_bytes();
    entry.push(kind);
    entry.resize(257, 0);
    entry.extend(b"ustar\x0000");
    let sum: u32 = entry.iter().copied().map(u32::from).sum();
    entry[148..155].copy_from_slice(format!("{sum:06o}\0").as_bytes());
    entry.resize(512, 0);
    entry.extend(content);
    entry.resize(entry.len().next_multiple_of(512), 0);
    entry
}

pub(crate) fn gzip(name: &str, content: &[u8]) -> Vec<u8> {
    let mut encoder = GzBuilder::new().filename(name).write(Vec::new(), Compression::fast());
    encoder.write_all(content).unwrap();
    encoder.finish().unwrap()
}

pub(crate) fn wide(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// Returns a header, the data's length in `width` bytes, and the data.
pub(crate) fn record(header: &[u8], width: usize, data: &[u8]) -> Vec<u8> {
    [header, &data.len().to_le_bytes()[..width], data].concat()
}

/// Returns a compound file ([MS-CFB]) of up to 64 KiB, with streams given by their paths. It has
/// no mini stream, so short streams also take sectors.
pub(crate) fn compound(streams: Entries<'_>) -> Vec<u8> {
    const END: usize = 0xffff_fffe;
    const FREE: usize = 0xffff_ffff;
    let words = |words: &[usize]| -> Vec<u8> {
        words.iter().flat_map(|word| u32::try_from(*word).unwrap().to_le_bytes()).collect()
    };
    let (mut table, mut sectors) = (vec![0xffff_fffd], Vec::new());
    let mut store = |content: &[u8]| {
        let start = table.len();
        table.extend((start + 1..start + content.len().div_ceil(512)).chain([END]));
        sectors.extend(content);
        sectors.resize(512 * (table.len() - 1), 0);
        start
    };
    let mut nodes = BTreeMap::from([("", (5, END, 0))]);
    for (path, content) in streams {
        nodes.extend(path.match_indices('/').map(|(end, _)| (&path[..end], (1, END, 0))));
        nodes.insert(path, (2, store(content), content.len()));
    }
    let mut directory = Vec::new();
    for (index, (path, (kind, start, size))) in nodes.iter().enumerate() {
        let next_in = |parent: &str| {
            let mut later = nodes.keys().enumerate().skip(index + 1);
            let found = later.find(|(_, it)| it.rsplit_once('/').unwrap_or_default().0 == parent);
            found.map_or(FREE, |(index, _)| index)
        };
        let (parent, name) = path.rsplit_once('/').unwrap_or(("", path));
        let sibling = if index == 0 { FREE } else { next_in(parent) };
        directory.extend(wide(&format!("{name:\0<32}")));
        directory.extend(words(&[kind << 16 | (2 * name.len() + 2), FREE, sibling, next_in(path)]));
        directory.extend(words(&[0, 0, 0, 0, 0, 0, 0, 0, 0, *start, *size, 0]));
    }
    let mut header = vec![0xe011_cfd0, 0xe11a_b1a1, 0, 0, 0, 0, 0x0003_003e, 0x0009_fffe, 6, 0];
    header.extend([0, 1, store(&directory), 0, 4096, END, 0, END, 0, 0]);
    header.resize(128, FREE);
    table.resize(128, FREE);
    [words(&header), words(&table), sectors].concat()
}

/// Returns the data of an OLE 1 object that wraps a file.
pub(crate) fn packaged_file(name: &str, content: &[u8]) -> Vec<u8> {
    record(format!("\x02\0{name}\0C:\0\0\0\x03\0\x01\0\0\0\0").as_bytes(), 4, content)
}
