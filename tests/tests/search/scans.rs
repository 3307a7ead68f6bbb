//! OCR in a cluster, the list of files without text, and what content rules make of them.

use std::fmt::Write as _;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use reqwest::Method;
use serde_json::{Value, json};
use tests::{Client, Server, Start};

use super::provider::Provider;
use super::{ADMIN, User, each, metric, pdf, pdf_of, search_node, text};
use crate::cluster::{join, succeeded};

fn with_ocr(mut start: Start, setting: &str, value: &str) -> Start {
    start.environment.push((format!("SCAIDRIVE_SEARCH_OCR_{setting}"), value.to_owned()));
    start
}

/// Returns a JPEG of 512 by 128 pixels that shows a line of text.
async fn picture(user: &User, share: &str) -> Vec<u8> {
    let page = pdf_of(&["BT /F 28 Tf 30 40 Td (Secret harvest report) Tj ET".to_owned()], "");
    let file = user.upload(share, "original.pdf", &page).await;
    let picture = user.0.get(&format!("/files/{file}/thumbnail?size=512")).await;
    user.ok("DELETE", &format!("/files/{file}"), None).await;
    picture.bytes().await.expect("a body").to_vec()
}

/// Returns a PDF with a page of text and a scanned page.
fn scanned_pdf(picture: &[u8]) -> Vec<u8> {
    let mut scan = "400 0 0 100 0 0 cm BI /W 512/H 128/BPC 8/CS/RGB/F[/AHx/DCT] ID ".to_owned();
    picture.iter().try_for_each(|byte| write!(scan, "{byte:02x}")).expect("memory");
    pdf_of(&["BT /F 9 Tf 9 50 Td (Cover) Tj ET".to_owned(), scan + "> EI"], "")
}

pub(super) async fn link_status(admin: &User, share: &str, file: &str) -> u16 {
    let link = json!({
        "resource_type": "file", "resource_id": file, "share_id": share, "link_type": "DOWNLOAD",
    });
    admin.send("POST", "/external/links", Some(link)).await.0
}

pub(super) async fn block(admin: &User, keyword: &str, match_unreadable: bool) {
    let rule = json!({
        "name": keyword, "rule_type": "keyword", "pattern": keyword, "action": "block_external",
        "match_unreadable": match_unreadable,
    });
    admin.post("/enterprise/dlp/rules", rule).await;
}

/// Confirms the current version of a file that the rules could not check.
async fn confirm(user: &User, file: &str) {
    let path = format!("/sharing/file/{file}/unchecked-files");
    let listed = user.get(&path).await["files"][0].take();
    let files = json!([{ "file_id": file, "version_id": listed["version_id"] }]);
    user.ok("POST", &path, Some(json!({ "files": files }))).await;
}

/// Returns the reason for which a link does not deliver a file, or null if it does.
async fn refusal(user: &User, token: &str, name: &str) -> Value {
    let path = format!("/external/{token}/content?path={name}");
    let response = user.0.request(Method::GET, &path).send().await.expect("a response");
    if response.status() == 200 {
        return Value::Null;
    }
    let body = response.bytes().await.expect("a body");
    serde_json::from_slice::<Value>(&body).expect("an error")["error"]["reason"].take()
}

async fn link_share(user: &User, share: &str) -> String {
    let link = json!({
        "resource_type": "share", "resource_id": share, "share_id": share, "link_type": "DOWNLOAD",
    });
    text(&user.post("/external/links", link).await["token"])
}

/// Puts a link to the machine's Tesseract in the place of `program`.
fn install_tesseract(program: &Path) {
    let folders = std::env::var_os("PATH").expect("a PATH");
    let mut programs = std::env::split_paths(&folders).map(|folder| folder.join("tesseract"));
    let installed = programs.find(|path| path.is_file()).expect("tesseract-ocr is installed");
    let link = program.with_extension("new");
    std::os::unix::fs::symlink(installed, &link).expect("a link");
    std::fs::rename(link, program).expect("a rename");
}

async fn assert_scans_are_found(server: &Server) {
    let admin = User::at(server, ADMIN);
    admin.wait_until_found("harvest", &["scan.jpg", "scan.pdf"]).await;
    assert_eq!(admin.indexed().await["failed"], 0);
    assert_eq!(admin.find("cover").await, ["scan.pdf"]);
    let found = admin.get("/search/semantic?q=harvest&limit=2").await;
    let passages = each(&found["semantic_results"], "chunk_content");
    assert_eq!(passages.iter().filter(|it| it.contains("harvest")).count(), 2, "{found}");
}

#[tokio::test]
async fn tesseract_on_one_node_reads_earlier_scans_for_all() {
    let (home, provider) = (tempfile::tempdir().expect("a temporary folder"), Provider::start());
    let program = home.path().join("tesseract");
    let start = with_ocr(search_node(home.path(), 1), "PROGRAM", &program.to_string_lossy());
    let first = start.ready();
    let admin = User::at(&first, ADMIN);
    admin.use_provider(&provider, "model").await;
    let share = admin.0.make_share().await;
    let picture = picture(&admin, &share).await;
    let other = with_ocr(search_node(home.path(), 2), "ENABLED", "false");
    succeeded(&join(&other, &start, first.command(&["join-token"]).trim()));
    let second = other.ready();
    let files = [
        admin.upload(&share, "scan.pdf", &scanned_pdf(&picture)).await,
        admin.upload(&share, "scan.jpg", &picture).await,
    ];
    for (server, status) in [(&first, "not_installed"), (&second, "off")] {
        let admin = User::at(server, ADMIN);
        assert_eq!(admin.indexed().await["failed"], 1);
        let list = admin.get("/search/unreadable").await;
        assert!(list["ocr"]["status"] == status && list["counts"]["needs_ocr"] == 1, "{list}");
        assert_eq!(admin.find("cover").await, ["scan.pdf"]);
        assert!(admin.find("harvest").await.is_empty());
    }
    block(&admin, "secret", false).await;
    for file in &files {
        assert_eq!(link_status(&admin, &share, file).await, 403);
        confirm(&admin, file).await;
        assert_eq!(link_status(&admin, &share, file).await, 201);
    }

    let before = admin.get(&format!("/files/{}/text", files[0])).await;
    assert_eq!((&before["status"], &before["page_count"]), (&json!("partial"), &json!(1)));

    let extractions = metric(&second, "search_extractions_total").await;
    install_tesseract(&program);
    assert_scans_are_found(&first).await;
    assert_scans_are_found(&second).await;
    assert_eq!(metric(&second, "search_extractions_total").await, extractions);
    for file in &files {
        assert_eq!(link_status(&admin, &share, file).await, 403);
        let after = admin.get(&format!("/files/{file}/text")).await;
        assert!(after["status"] == "complete" && after.to_string().contains("harvest"), "{after}");
        admin.ok("PATCH", &format!("/files/{file}"), Some(json!({ "name": file }))).await;
        assert_eq!(link_status(&admin, &share, file).await, 403, "after a rename");
    }
}

#[tokio::test]
async fn files_without_all_their_text_are_listed_and_count_as_unreadable() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = with_ocr(search_node(home.path(), 1), "LANGUAGES", "eng,missing").ready();
    let [admin, ann] = [ADMIN, "ann@example.com"].map(|email| User::at(&server, email));
    let share = admin.0.make_share().await;
    block(&admin, "absent", true).await;
    // The page's content stream is also attached, as a PDF.
    let attached = "/Annots[<</Subtype/FileAttachment/FS<</F(a.pdf)/EF<</F 5 0 R>>>>>>]";
    let files = [
        ("failed", b"%PDF-1.4".to_vec(), "corrupt"),
        ("no_text", pdf(&[""]), "no text"),
        ("incomplete", pdf_of(&["BT /F 9 Tf (Cover) Tj ET".to_owned()], attached), "corrupt"),
        ("needs_ocr", scanned_pdf(&[0]), "scanned pages"),
    ];
    for (cause, content, _) in &files {
        let file = admin.upload(&share, &format!("{cause}.pdf"), content).await;
        assert_eq!(link_status(&admin, &share, &file).await, 403, "{cause}");
    }
    let readable = admin.upload(&share, "readable.pdf", &pdf(&["Cover", ""])).await;
    assert_eq!(link_status(&admin, &share, &readable).await, 201);
    assert_eq!(admin.indexed().await["failed"], files.len());
    for (offset, (cause, _, reason)) in files.iter().enumerate() {
        let list = admin.get(&format!("/search/unreadable?cause={cause}")).await;
        assert_eq!(each(&list["files"], "path"), [format!("/{cause}.pdf")]);
        assert!(text(&list["files"][0]["reason"]).contains(reason), "{list}");
        assert!(text(&list["ocr"]["error"]).contains("lacks the language missing"), "{list}");
        let page = admin.get(&format!("/search/unreadable?limit=1&offset={offset}")).await;
        assert!(page["files"] == list["files"] && page["total"] == 4, "{page}");
    }
    let hidden = ann.get("/search/unreadable").await;
    assert!(hidden["total"] == 0 && hidden["counts"]["failed"] == 0, "{hidden}");
    assert_eq!((&hidden["files"], &hidden["ocr"]["error"]), (&json!([]), &Value::Null));
    let counted = admin.get("/search/unreadable?limit=0").await;
    assert!(counted["total"] == 4 && counted["files"] == json!([]), "{counted}");
    for query in ["limit=1001", "cause=other", "offset=-1"] {
        assert_eq!(ann.send("GET", &format!("/search/unreadable?{query}"), None).await.0, 422);
    }
}

#[tokio::test]
async fn a_search_that_waits_for_a_scan_says_that_it_is_pending() {
    let (home, provider) = (tempfile::tempdir().expect("a temporary folder"), Provider::start());
    // This Tesseract does not answer until the real one replaces it.
    let program = home.path().join("tesseract");
    let script = "#!/bin/sh\nwhile [ -f \"$0\" ] && [ ! -L \"$0\" ]; do sleep 0.1; done\n\
                  exec \"$0\" \"$@\"\n";
    std::fs::write(&program, script).expect("a script");
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).expect("a mode");
    let start = with_ocr(search_node(home.path(), 1), "PROGRAM", &program.to_string_lossy());
    let server = start.ready();
    let [admin, ann] = [ADMIN, "ann@example.com"].map(|email| User::at(&server, email));
    admin.use_provider(&provider, "model").await;
    let share = admin.0.make_share().await;
    let picture = picture(&admin, &share).await;
    let note = admin.upload(&share, "note.txt", b"A note").await;
    let scan = admin.upload(&share, "scan.pdf", &scanned_pdf(&picture)).await;
    let query = |file: &str| json!({ "query": "harvest", "wait_for_file": file });
    for route in ["/search", "/search/hybrid", "/search/semantic", "/search/context"] {
        assert_eq!(admin.post(route, query(&scan)).await["pending"], 1, "{route}");
        assert_eq!(admin.post(route, query(&note)).await["pending"], Value::Null, "{route}");
    }
    let run = Client::new(&server, ADMIN).run(&["search", "--wait", "harvest"]);
    assert!(run.errors.contains("OCR has yet to read 1 of the files"), "{run:?}");
    // P7: the count leaves out what the caller may not read.
    let cursor = ann.get("/sync/changes?cursor=latest").await["cursor"].take();
    let hidden = ann.post("/search", json!({ "query": "a", "wait_for_cursor": cursor })).await;
    assert_eq!(hidden["pending"], Value::Null);

    install_tesseract(&program);
    admin.wait_until_found("harvest", &["scan.pdf"]).await;
    admin.indexed().await;
    assert_eq!(admin.post("/search/context", query(&scan)).await["pending"], Value::Null);
}

#[tokio::test]
async fn an_outsider_gets_a_scan_only_after_ocr_has_read_it() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = search_node(home.path(), 1).ready();
    let admin = User::at(&server, ADMIN);
    let share = admin.0.make_share().await;
    let picture = picture(&admin, &share).await;
    let token = link_share(&admin, &share).await;
    block(&admin, "absent", false).await;
    // The index reads neither file, because of their names.
    admin.upload(&share, "harmless.bin", &picture).await;
    while refusal(&admin, &token, "harmless.bin").await == "content_check_pending" {}
    assert_eq!(refusal(&admin, &token, "harmless.bin").await, Value::Null);

    block(&admin, "harvest", false).await;
    let scan = admin.upload(&share, "scan.bin", &scanned_pdf(&picture)).await;
    while refusal(&admin, &token, "scan.bin").await == "content_check_pending" {}
    assert_eq!(refusal(&admin, &token, "scan.bin").await, "unspecified");
    assert_eq!(link_status(&admin, &share, &scan).await, 403);
}

/// Returns a dark, colourful picture without Exif data, as a BMP file.
fn photo() -> Vec<u8> {
    let (width, height) = (512_u32, 128_u32);
    let header = [54 + width * height * 3, 0, 54, 40, width, height, 0x18_0001, 0, 0, 0, 0, 0, 0];
    let pixels = (0..width * height).flat_map(|at| [at.to_le_bytes()[0], 60, 20]);
    b"BM"
        .iter()
        .copied()
        .chain(header.into_iter().flat_map(u32::to_le_bytes))
        .chain(pixels)
        .collect()
}

#[tokio::test]
async fn without_ocr_a_scan_needs_a_confirmation_and_a_photo_or_video_does_not() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = with_ocr(search_node(home.path(), 1), "ENABLED", "false").ready();
    let [admin, ann] = [ADMIN, "ann@example.com"].map(|email| User::at(&server, email));
    let share = admin.0.make_share().await;
    let picture = picture(&admin, &share).await;
    let token = link_share(&admin, &share).await;
    block(&admin, "harvest", false).await;
    let video = [&b"\0\0\0\x18ftypmp42"[..], &crate::random_bytes(4_000)].concat();
    for (name, content) in [("a.bmp", photo()), ("a.mp4", video), ("blank.txt", b"\n".to_vec())] {
        let file = admin.upload(&share, name, &content).await;
        assert_eq!(link_status(&admin, &share, &file).await, 201, "{name}");
        assert_eq!(refusal(&admin, &token, name).await, Value::Null, "{name}");
    }

    let scan = admin.upload(&share, "scan.pdf", &scanned_pdf(&picture)).await;
    assert_eq!(refusal(&admin, &token, "scan.pdf").await, "content_unchecked");
    let path = format!("/sharing/share/{share}/unchecked-files");
    let list = admin.get(&path).await;
    assert_eq!(each(&list["files"], "path"), ["scan.pdf"]);
    let files =
        json!({ "files": [{ "file_id": scan, "version_id": list["files"][0]["version_id"] }] });
    assert_eq!(ann.send("POST", &path, Some(files.clone())).await.0, 404);
    confirm(&admin, &scan).await;
    assert_eq!(refusal(&admin, &token, "scan.pdf").await, Value::Null);

    let put = admin.0.request(Method::PUT, &format!("/files/{scan}/content")).body(picture);
    put.send().await.expect("a response").error_for_status().expect("a version");
    assert_eq!(admin.send("POST", &path, Some(files)).await.0, 422);
    assert_eq!(refusal(&admin, &token, "scan.pdf").await, "content_unchecked");
}

/// Returns a JPEG with a camera's Exif data that shows this many lines of print.
async fn photographed(user: &User, share: &str, text: &str, lines: usize) -> Vec<u8> {
    let line = format!("({text})' ");
    let page = pdf_of(&[format!("BT /F 8 Tf 11 TL 9 98 Td {} ET", line.repeat(lines))], "");
    let file = user.upload(share, &format!("{lines}.pdf"), &page).await;
    let picture = user.0.get(&format!("/files/{file}/preview")).await;
    let picture = picture.bytes().await.expect("a body");
    user.ok("DELETE", &format!("/files/{file}"), None).await;
    // One directory points to another, which has an exposure time.
    let exif = b"Exif\0\0MM\0*\0\0\0\x08\0\x01\x87\x69\0\x04\0\0\0\x01\0\0\0\x16\
        \0\x01\x82\x9a\0\x05\0\0\0\x01\0\0\0\0";
    let length = u16::try_from(exif.len() + 2).expect("a short segment").to_be_bytes();
    [&picture[..2], b"\xff\xe1", &length, exif, &picture[2..]].concat()
}

fn heic(folder: &Path, jpeg: &[u8]) -> Vec<u8> {
    std::fs::write(folder.join("a.jpg"), jpeg).expect("the folder is writable");
    let mut encoder = std::process::Command::new("heif-enc");
    let ran = tests::Ran::of(encoder.args(["a.jpg", "-o", "a.heic"]).current_dir(folder));
    assert_eq!(ran.code, Some(0), "{ran:?}");
    std::fs::read(folder.join("a.heic")).expect("a picture")
}

#[tokio::test]
async fn a_photographed_document_waits_for_ocr_and_unread_formats_need_a_confirmation() {
    let home = tempfile::tempdir().expect("a temporary folder");
    let server = search_node(home.path(), 1).ready();
    let admin = User::at(&server, ADMIN);
    let share = admin.0.make_share().await;
    let token = link_share(&admin, &share).await;
    let page =
        photographed(&admin, &share, &"The harvest report is for the board. ".repeat(2), 8).await;
    let binary = |start: &[u8]| [start, &crate::random_bytes(4_000)].concat();
    let sign = photographed(&admin, &share, "Fresh harvest", 1).await;
    for (name, content) in [
        ("page.heic", heic(home.path(), &page)),
        ("sign.heic", heic(home.path(), &sign)),
        ("page.jpg", page),
        ("sign.jpg", sign),
        ("a.7z", binary(b"7z\xbc\xaf\x27\x1c\0\x04")),
        ("a.rar", binary(b"Rar!\x1a\x07\0")),
        ("long.txt", [b"words\n".repeat(3 << 20), b"harvest".to_vec()].concat()),
    ] {
        admin.upload(&share, name, &content).await;
    }
    for (keyword, expected) in [("absent", Value::Null), ("harvest", json!("unspecified"))] {
        block(&admin, keyword, false).await;
        while refusal(&admin, &token, "page.jpg").await == "content_check_pending" {}
        assert_eq!(refusal(&admin, &token, "page.jpg").await, expected);
    }
    for name in ["sign.jpg", "sign.heic"] {
        assert_eq!(refusal(&admin, &token, name).await, Value::Null, "{name}");
    }
    for name in ["page.heic", "a.7z", "a.rar", "long.txt"] {
        assert_eq!(refusal(&admin, &token, name).await, "content_unchecked", "{name}");
    }
}
