//! Formatted cells are found, and thumbnails use the programs that are installed.

use std::io::{Cursor, Write};
use std::path::Path;
use std::process::Command;

use serde_json::json;
use tests::Ran;

use super::{ADMIN, User, each, pause, search_node};

pub(super) fn workbook() -> Vec<u8> {
    const TYPES: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";
    let cells = [("00000", 1067.0), ("[h]:mm", 1.5625), ("DD.MM.YYYY", 46450.0), ("0.00", 1234.5)];
    let (mut codes, mut styles, mut row) = (String::new(), String::new(), String::new());
    for (index, ((code, value), column)) in cells.iter().zip('A'..).enumerate() {
        codes += &format!("<numFmt numFmtId='20{index}' formatCode='{code}'/>");
        styles += &format!("<xf numFmtId='20{index}'/>");
        row += &format!("<c r='{column}1' s='{index}'><v>{value}</v></c>");
    }
    let link = |kind: &str| {
        format!("<Relationship Id='{kind}' Type='{TYPES}/{kind}' Target='/xl/{kind}.xml'/>")
    };
    let links = |links: String| format!("<Relationships>{links}</Relationships>");
    let sheet = format!("<sheet xmlns:r='{TYPES}' name='Hours' sheetId='1' r:id='worksheet'/>");
    let styles = format!("<numFmts>{codes}</numFmts><cellXfs>{styles}</cellXfs>");
    let rows = format!("<sheetData><row r='1'>{row}</row></sheetData>");
    let parts = [
        ("[Content_Types].xml", "<Types/>".to_owned()),
        ("_rels/.rels", links(link("officeDocument"))),
        ("xl/_rels/officeDocument.xml.rels", links(link("worksheet") + &link("styles"))),
        ("xl/officeDocument.xml", format!("<workbook><sheets>{sheet}</sheets></workbook>")),
        ("xl/styles.xml", format!("<styleSheet>{styles}</styleSheet>")),
        ("xl/worksheet.xml", format!("<worksheet>{rows}</worksheet>")),
    ];
    let mut writer = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in parts {
        let name = name.replace("officeDocument", "workbook");
        let content = content.replace("/xl/officeDocument", "/xl/workbook");
        writer.start_file(name, zip::write::SimpleFileOptions::default()).expect("memory");
        writer.write_all(content.as_bytes()).expect("memory");
    }
    writer.finish().expect("memory").into_inner()
}

#[tokio::test]
async fn formatted_cells_are_found_and_lock_files_need_no_attention() {
    let home = tempfile::tempdir().unwrap();
    let server = search_node(home.path(), 1).ready();
    let admin = User::at(&server, ADMIN);
    let share = admin.0.make_share().await;
    let id = admin.upload(&share, "hours.xlsx", &workbook()).await;
    for name in ["~$hours.xlsx", "._report.pdf"] {
        admin.upload(&share, name, b"\0\x05\x16\x07\0\x02\0\0\x01\x02").await;
    }
    let broken = admin.upload(&share, "broken.pdf", b"%PDF-1.4").await;
    for query in ["01067", "37:30", "04.03.2027", "1234.50", "1067", "2027-03-04", "1234.5"] {
        admin.wait_until_found(query, &["hours.xlsx"]).await;
    }
    let rendition = admin.get(&format!("/files/{id}/rendition")).await;
    let row = json!(["01067", "37:30", "04.03.2027", "1234.50"]);
    assert_eq!(rendition["sheets"][0]["rows"][0], row);
    assert_eq!(admin.indexed().await["failed"], 1);
    assert_eq!(each(&admin.get("/search/unreadable").await["files"], "file_id"), [broken]);
}

/// Runs a program, and returns the file that its last argument names.
fn make(folder: &Path, command: &str) -> Vec<u8> {
    let words: Vec<_> = command.split(' ').collect();
    let ran = Ran::of(Command::new(words[0]).args(&words[1..]).current_dir(folder));
    assert_eq!(ran.code, Some(0), "{}", ran.errors);
    std::fs::read(folder.join(words[words.len() - 1])).expect("the program's output")
}

#[tokio::test]
async fn a_thumbnail_names_its_missing_program_until_that_is_installed() {
    let (home, programs) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut start = search_node(home.path(), 1).without_search();
    start.environment.push(("PATH".to_owned(), programs.path().display().to_string()));
    let server = start.ready();
    let admin = User::at(&server, ADMIN);
    let share = admin.0.make_share().await;
    let source = "ffmpeg -v error -f lavfi -i testsrc=320x240:d=1";
    make(home.path(), &format!("{source} -frames:v 1 a.png"));
    // Its index is at the end, in another chunk than its first frame.
    let video = make(home.path(), &format!("{source} -c:v rawvideo -pix_fmt rgb24 a.mov"));
    let files = [
        ("a.MOV", video, "ffmpeg", "ffmpeg"),
        ("a.heic", make(home.path(), "heif-enc a.png -o a.heic"), "heif-convert", "heif-convert"),
        ("a.doc", br"{\rtf1 Annual plan}".to_vec(), "libreoffice", "soffice"),
    ];
    let mut ids = Vec::new();
    for (name, content, tool, program) in files {
        let id = admin.upload(&share, name, &content).await;
        let (status, body) = admin.send("GET", &format!("/files/{id}/thumbnail"), None).await;
        assert_eq!((status, &body["error"]["missing_tool"]), (404, &json!(tool)), "{body}");
        let folders = std::env::var_os("PATH").unwrap();
        let mut installed = std::env::split_paths(&folders).map(|folder| folder.join(program));
        let installed = installed.find(|path| path.is_file()).expect(program);
        std::os::unix::fs::symlink(installed, programs.path().join(program)).unwrap();
        for route in ["thumbnail", "preview"] {
            let path = format!("/files/{id}/{route}");
            let (mut response, started) = (admin.0.get(&path).await, std::time::Instant::now());
            while response.status() == 503 && started.elapsed() < tests::TIMEOUT * 2 {
                pause().await;
                response = admin.0.get(&path).await;
            }
            assert_eq!(response.headers()["content-type"], "image/jpeg", "{name}: {response:?}");
        }
        ids.push(id);
    }
    let id = admin.upload(&share, "text.mp4", b"not a video").await;
    let (status, body) = admin.send("GET", &format!("/files/{id}/thumbnail"), None).await;
    assert_eq!((status, body["error"].get("missing_tool")), (404, None), "{body}");

    // The thumbnail for a list is made from the stored one for a grid, without the program.
    std::fs::remove_file(programs.path().join("ffmpeg")).unwrap();
    let small = admin.0.get(&format!("/files/{}/thumbnail?size=128", ids[0])).await;
    assert_eq!(small.status(), 200);
    let small = small.bytes().await.unwrap();
    // A JPEG frame header has the height and the width.
    assert!(small.windows(9).any(|it| it == b"\xff\xc0\0\x11\x08\0\x60\0\x80"));
}
