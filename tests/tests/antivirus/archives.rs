//! What `clamd` does not unpack is never clean, and an administrator can release it.

use std::process::Command;

use tests::{Clamd, Client, Ran};

use super::clients::{Files, Office, read_all};

/// Writes archives of a file with the marker, and harmless ones.
const SCRIPT: &str = r#"
import bz2, io, lzma, struct, sys, tarfile, zipfile, zlib
bad = b'a program ' * 50 + sys.argv[1].encode()
def zipped(data, method=zipfile.ZIP_DEFLATED, **options):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, 'w', method) as archive, archive.open('a', 'w', **options) as file:
        file.write(data)
    return buffer.getvalue()
def block(kind, flags, body=b''):
    header = struct.pack('<BHH', kind, flags, 7 + len(body)) + body
    return struct.pack('<H', zlib.crc32(header) & 0xffff) + header
rar = b'Rar!\x1a\x07\0' + block(0x73, 0, bytes(6)) + block(0x7b, 0x4000)
def tar(*files):
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode='w') as archive:
        for number, data in enumerate(files):
            entry = tarfile.TarInfo(str(number))
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))
    return buffer.getvalue()
for name, data in {
    'good.txz': lzma.compress(tar(b'text', zipped(b'text'))), 'good.bz2': bz2.compress(b'text'),
    'rar.txz': lzma.compress(tar(b'text', rar)), 'rar.bz2': bz2.compress(rar),
    'both.txz': lzma.compress(tar(rar, bad)),
    'zip.xz': lzma.compress(zipped(bad, zipfile.ZIP_LZMA)),
    'bad.zip': zipped(bad), 'good.zip': zipped(bytes(1 << 20)),
    'a.rar': rar, 'rar.zip': zipped(rar),
    'large.zip': zipped(bytes(1 << 20) + bad), 'nested.zip': zipped(zipped(bytes(1 << 20) + bad)),
    'lzma.zip': zipped(bad, zipfile.ZIP_LZMA), 'zip64.zip': zipped(bad, force_zip64=True),
    'a.7z': b"7z\xbc\xaf'\x1c" + bytes(26),
}.items():
    open(name, 'wb').write(data)
"#;

fn archives() -> Files {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut python = Command::new("python3");
    let ran = Ran::of(python.args(["-c", SCRIPT, Clamd::MARKER]).current_dir(folder.path()));
    assert_eq!(ran.code, Some(0), "{ran:?}");
    read_all(folder.path())
}

fn check(office: &Office, name: &str, expected: &str) {
    let state = office.ann.client.json(&["antivirus", "status", &format!("Team:/{name}")]);
    assert_eq!(state["cause"].as_str().or(state["status"].as_str()), Some(expected), "{name}");
}

/// The `clamd` of the tests is Debian's, which has no library for RAR.
#[test]
fn what_the_scanner_cannot_read_is_not_scanned_and_can_be_released() {
    let office = Office::new(Clamd::with_settings(&["MaxFileSize 1M"]));
    office.upload(&archives());
    for (expected, names) in [
        ("infected", &["bad.zip", "both.txz"][..]),
        ("clean", &["good.zip", "a.7z", "good.txz", "good.bz2"]),
        ("too_large", &["large.zip", "nested.zip"]),
        ("unsupported", &["a.rar", "rar.zip", "lzma.zip", "zip64.zip"]),
        ("unsupported", &["rar.txz", "rar.bz2", "zip.xz"]),
    ] {
        names.iter().for_each(|name| check(&office, name, expected));
    }

    let (root, bob) = (Client::new(&office.ann.server, "root@example.com"), office.bob());
    let list = root.run(&["antivirus", "list", "--not-scanned"]).output;
    assert!(list.matches("not scanned").count() == 9 && !list.contains("bad.zip"), "{list}");
    let can_get = |name: &str| bob.try_run(&["cat", &format!("Team:/{name}")]).code == Some(0);
    assert!(can_get("a.rar"));
    office.set_policy("refuse");
    assert_eq!(["a.rar", "rar.zip"].map(can_get), [false; 2]);
    root.run(&["antivirus", "release", "Team:/a.rar"]);
    assert_eq!(["a.rar", "rar.zip"].map(can_get), [true, false]);
    check(&office, "a.rar", "unsupported");
    root.run(&["antivirus", "release", "Team:/a.rar", "--undo"]);
    assert!(!can_get("a.rar"));
}

#[test]
fn a_scanner_that_hides_encryption_calls_nothing_clean_that_may_be_encrypted() {
    let office = Office::new(Clamd::with_settings(&["AlertEncrypted no"]));
    office.upload(&archives());
    check(&office, "a.7z", "unsupported");
    check(&office, "good.zip", "clean");
}

#[test]
fn a_scanner_that_does_not_report_skipped_parts_calls_nothing_clean_that_only_it_unpacks() {
    let mut clamd = Clamd::start();
    clamd.remove_unread_signatures();
    let office = Office::new(clamd);
    office.upload(&archives());
    for name in ["rar.txz", "rar.bz2", "rar.zip", "good.txz"] {
        check(&office, name, "unsupported");
    }
    check(&office, "good.zip", "clean");
    check(&office, "both.txz", "infected");
}
