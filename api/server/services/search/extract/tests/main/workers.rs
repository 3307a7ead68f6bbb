//! Worker processes: their reuse, their limits, and the sample documents.

#![expect(clippy::disallowed_methods, clippy::print_stderr, reason = "reads the sample files")]

use std::path::{Path, PathBuf};
use std::time::Duration;

use api_search_extract::{ExtractError, Extractor, Format, Limits, WORKER_COMMAND};
use office_oxide::DocumentFormat;

use crate::documents::{epub, extractor, microsoft, open_document, pdf};

fn script(body: &str, limits: Limits) -> Extractor {
    Extractor::new("/bin/sh".into(), vec!["-c".into(), body.into()], limits)
}

async fn extract_html(extractor: &Extractor) -> Result<String, ExtractError> {
    Ok(extractor.extract(Format::Html, b"<p>text".to_vec()).await?.text)
}

#[tokio::test]
async fn a_worker_is_reused_and_has_a_low_priority() {
    let home = tempfile::tempdir().unwrap();
    let (log, program) = (home.path().join("pids"), env!("CARGO_BIN_EXE_extract-text"));
    let body = format!("echo $$ >> '{}'; exec '{program}' {WORKER_COMMAND}", log.display());
    let extractor = script(&body, Limits { processes: 1, ..Limits::default() });
    assert_eq!(extractor.extract(Format::Text, b"plain".to_vec()).await.unwrap().text, "plain");
    assert!(!log.exists());

    let (first, second) = tokio::join!(extract_html(&extractor), extract_html(&extractor));
    assert_eq!((first.unwrap(), second.unwrap()), ("text".to_owned(), "text".to_owned()));
    let pid: u32 = std::fs::read_to_string(&log).unwrap().trim().parse().expect("one worker");
    let threads = std::fs::read_dir(format!("/proc/{pid}/task")).unwrap();
    let mut stats = threads.map(|task| std::fs::read_to_string(task.unwrap().path().join("stat")));
    assert!(stats.any(|stat| stat.unwrap().split(' ').nth(18) == Some("19")));
}

#[tokio::test]
async fn the_end_of_a_worker_has_a_typed_cause() {
    let impatient = Limits { timeout: Duration::from_millis(20), ..Limits::default() };
    for (body, limits, code) in [
        ("echo ready; exec /bin/sleep 600", impatient, "timeout"),
        ("ulimit -c 0; echo ready; kill -SEGV $$", Limits::default(), "crashed"),
        ("echo ready; echo garbage; exec /bin/sleep 600", Limits::default(), "crashed"),
        ("echo ready; kill -TERM $$", Limits::default(), "unavailable"),
        ("exit 1", Limits::default(), "unavailable"),
    ] {
        let error = extract_html(&script(body, limits)).await.unwrap_err();
        assert_eq!((error.code(), error.is_transient()), (code, code == "unavailable"), "{body}");
    }
}

#[tokio::test]
async fn a_file_that_exceeds_a_limit_does_not_affect_the_next() {
    // A BMP header for 10,000 by 10,000 pixels, which need 300 MB.
    let fields: [u32; 13] = [0, 0, 54, 40, 10_000, 10_000, 0x0018_0001, 0, 0, 0, 0, 0, 0];
    let bitmap = b"BM".iter().copied().chain(fields.into_iter().flat_map(u32::to_le_bytes));
    let small = extractor(Limits { memory_bytes: 200 << 20, ..Limits::default() });
    let result = small.thumbnail(Format::Image, bitmap.collect(), 16, 1).await;
    assert_eq!(result, Err(ExtractError::OutOfMemory));
    assert_eq!(small.thumbnail(Format::Pdf, pdf(&[""], ""), 16, 1).await.unwrap().width, 16);

    let hasty = extractor(Limits { timeout: Duration::from_secs(1), ..Limits::default() });
    let endless = pdf(&[&"0 0 m 200 100 l 0 100 l f ".repeat(400_000)], "");
    assert_eq!(hasty.thumbnail(Format::Pdf, endless, 2_048, 1).await, Err(ExtractError::Timeout));
}

/// Writes documents and their `expected.tsv`, and returns the number of phrases.
fn write_samples(folder: &Path) -> usize {
    let pages = ["first leaf", "second leaf"].map(|it| format!("BT /F 12 Tf 9 50 Td ({it}) Tj ET"));
    let office = |format| microsoft("# Plan\n\nquarterly budget\n", format);
    let samples = [
        ("a.pdf", pdf(&[&pages[0], &pages[1]], ""), "second leaf", "2"),
        ("a.docx", office(DocumentFormat::Docx), "quarterly budget", ""),
        ("a.pptx", office(DocumentFormat::Pptx), "quarterly budget", "1"),
        ("a.xlsx", office(DocumentFormat::Xlsx), "quarterly budget", ""),
        ("a.odt", open_document("<text:p>open text</text:p>"), "open text", ""),
        ("a.epub", epub(""), "first Two second", ""),
        ("a.html", b"<p>salt &amp; <b>pepper</b>".to_vec(), "salt & pepper", ""),
        ("a.rtf", br"{\rtf1 rich {\b text}}".to_vec(), "rich text", ""),
        ("a.eml", b"Subject: Lunch\r\n\r\nat\r\nnoon".to_vec(), "at noon", ""),
        ("a.csv", b"\xff\xfea\0,\0b\0".to_vec(), "a,b", ""),
    ];
    let mut table = "file\tphrase\tpage\n".to_owned();
    for (name, content, phrase, page) in &samples {
        std::fs::write(folder.join(name), content).unwrap();
        table += &format!("{name}\t{phrase}\t{page}\n");
    }
    std::fs::write(folder.join("expected.tsv"), table).unwrap();
    samples.len()
}

/// `cargo xtask corpus` runs this on public documents in place of the generated ones.
#[tokio::test]
async fn the_phrases_of_the_sample_documents_are_found() {
    let home = tempfile::tempdir().unwrap();
    let (folder, found_min) = match std::env::var_os("SCAIDRIVE_TEST_DOCUMENTS") {
        Some(folder) => (PathBuf::from(folder), 39),
        None => (home.path().to_owned(), write_samples(home.path())),
    };
    let table = std::fs::read_to_string(folder.join("expected.tsv")).expect("expected.tsv");
    let extractor = extractor(Limits::default());
    let (mut total, mut missed) = (0, Vec::new());
    for row in table.lines().skip(1) {
        let [name, phrase, page] = row.split('\t').collect::<Vec<_>>()[..] else { panic!("{row}") };
        let content = std::fs::read(folder.join(name)).unwrap();
        let document = extractor.extract(Format::of(name, None).unwrap(), content).await.unwrap();
        let on_page = |(offset, _): &(usize, char)| {
            page.is_empty() || document.locate(*offset).unwrap().page == page.parse().ok()
        };
        let text: String = document.text.char_indices().filter(on_page).map(|(_, c)| c).collect();
        total += 1;
        if !text.split_whitespace().collect::<Vec<_>>().join(" ").contains(phrase) {
            missed.push(row);
        }
    }
    eprintln!("found {} of {total} phrases; missed {missed:?}", total - missed.len());
    assert!(total - missed.len() >= found_min, "{missed:?}");
}
