//! Conversions with the real LibreOffice, and the sandbox around it.

use std::fs;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use api_search_extract::{ExtractError, Format, LibreOffice, Limits};
use api_search_types::preview::PreviewKind;
use office_oxide::DocumentFormat;

use crate::documents::{extractor, microsoft};
use crate::previews::preview;

/// Returns the text of the PDF that LibreOffice makes of a file.
pub(crate) async fn converted_text(extension: &'static str, content: Vec<u8>) -> String {
    let (office, extractor) = (LibreOffice::find(), extractor(Limits::default()));
    let office = office.expect("LibreOffice is installed");
    let pdf = office.convert(&extractor, extension, content).await.unwrap();
    extractor.thumbnail(Format::Pdf, pdf.clone(), 16, 1).await.unwrap();
    extractor.extract(Format::Pdf, pdf).await.unwrap().text
}

/// Returns a loopback address, and a function that says whether anything has connected to it.
fn listen() -> (SocketAddr, impl Fn() -> bool) {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let address = listener.local_addr().unwrap();
    (address, move || !listener.accept().is_err_and(|it| it.kind() == ErrorKind::WouldBlock))
}

#[tokio::test]
async fn the_sample_documents_have_previews() {
    let mut files = vec![("a.docx".to_owned(), microsoft("Annual plan", DocumentFormat::Docx))];
    let mut phrases = "a.docx\tAnnual plan".to_owned();
    if let Some(folder) = std::env::var_os("SCAIDRIVE_TEST_DOCUMENTS") {
        phrases = fs::read_to_string(Path::new(&folder).join("expected.tsv")).unwrap();
        let entries = fs::read_dir(folder).unwrap().map(Result::unwrap);
        let read =
            |it: fs::DirEntry| (it.file_name().display().to_string(), fs::read(it.path()).unwrap());
        files = entries.map(read).collect();
    }
    let extractor = extractor(Limits::default());
    let letters = |text: &str| text.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
    let mut missing = Vec::new();
    for (name, content) in files {
        let Some((kind, extension)) = PreviewKind::of(&name) else {
            assert_ne!(Format::of(&name, None), Some(Format::Office), "{name}");
            continue;
        };
        let plain = preview(&extractor, &name, &content).await;
        let is_table = matches!(kind, PreviewKind::Workbook | PreviewKind::Delimited);
        assert_eq!(
            (plain.sheets.is_empty(), plain.blocks.is_empty()),
            (!is_table, is_table),
            "{name}"
        );
        let mut texts = vec![format!("{plain:?}").replace("\\n", "")];
        if kind == PreviewKind::Document {
            texts.push(converted_text(extension, content).await);
        }
        let rows = phrases.lines().filter_map(|row| row.strip_prefix(&format!("{name}\t")));
        for phrase in rows.filter_map(|row| row.split('\t').next()) {
            if !texts.iter().all(|text| letters(text).contains(&letters(phrase))) {
                missing.push(format!("{name}: {phrase}"));
            }
        }
    }
    assert_eq!(missing, [""; 0]);
}

#[tokio::test]
async fn a_conversion_runs_no_macro_and_follows_no_link() {
    let ((address, was_contacted), outside) = (listen(), tempfile::tempdir().unwrap());
    let marker = outside.path().join("marker.txt");
    fs::write(&marker, "Marker text").unwrap();
    let document = include_str!("active.fodt")
        .replace("{address}", &address.to_string())
        .replace("{marker}", marker.to_str().unwrap());
    let text = converted_text("fodt", document.into()).await;
    assert_eq!(
        text.lines().filter(|line| line.ends_with(" text")).collect::<Vec<_>>(),
        ["Stored text"; 3]
    );
    assert!(!was_contacted());
}

/// Runs a shell script in place of LibreOffice, and returns what it prints.
async fn run_confined(script: &str, timeout: Duration) -> Result<String, ExtractError> {
    let folder = tempfile::tempdir().unwrap();
    let installation = folder.path().to_owned();
    let script = format!("#!{}/bash\nexec >document.pdf\n{script}", installation.display());
    fs::write(installation.join("script"), script).unwrap();
    // A program that this process wrote could still be open in another test's child.
    let mut install = std::process::Command::new("sh");
    install.args(["-c", "cp /bin/bash . && install -D script program/soffice.bin"]);
    assert!(install.current_dir(&installation).status().unwrap().success());
    let office = LibreOffice { installation, timeout, scratch: std::env::temp_dir() };
    let extractor = extractor(Limits::default());
    Ok(String::from_utf8(office.convert(&extractor, "fodt", "<".into()).await?).unwrap())
}

#[tokio::test]
async fn the_sandbox_holds_without_the_settings_of_libreoffice() {
    let ((address, was_contacted), outside) = (listen(), tempfile::tempdir().unwrap());
    let datagrams = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let (tcp, udp) = (address.port(), datagrams.local_addr().unwrap().port());
    fs::write(outside.path().join("marker"), "Marker text").unwrap();
    let outside = outside.path().display();
    let script = format!(
        "while :; do :; done & echo $! $PWD
        true <document.fodt && echo input
        true <{outside}/marker && echo read
        true >{outside}/new && echo write
        true >/dev/tcp/127.0.0.1/{tcp} && echo tcp
        true >/dev/udp/127.0.0.1/{udp} && echo udp
        ulimit -H -t"
    );
    let output = run_confined(&script, Duration::from_secs(600)).await.unwrap();
    let words: Vec<_> = output.split_whitespace().collect();
    assert_eq!(words[2..], ["input", "60"]);
    assert!(!was_contacted() && !Path::new(words[1]).exists());
    // A process that was killed is gone, or a zombie, before it reaches its own CPU limit.
    while let Ok(stat) = fs::read_to_string(format!("/proc/{}/stat", words[0]))
        && !stat.contains(") Z ")
    {
        let ticks: u32 = stat.split(' ').nth(13).unwrap().parse().unwrap();
        assert!(ticks < 3_000, "the background process keeps running");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let endless = run_confined("while :; do :; done", Duration::from_millis(100)).await;
    assert_eq!(endless, Err(ExtractError::Timeout));
    assert!(run_confined("exit 1", Duration::from_secs(600)).await.unwrap_err().is_transient());
}

#[tokio::test]
async fn only_the_directories_of_dead_processes_are_removed() {
    let scratch = tempfile::tempdir().unwrap();
    let folders = ["scaidrive-preview-dead", "other"].map(|name| scratch.path().join(name));
    for folder in &folders {
        fs::create_dir(folder).unwrap();
        fs::write(folder.join("document.docx"), "secret").unwrap();
    }
    let office = LibreOffice { scratch: scratch.path().to_owned(), ..LibreOffice::find().unwrap() };
    let extractor = extractor(Limits::default());
    let started = async {
        loop {
            let mut entries = fs::read_dir(scratch.path()).unwrap().flatten();
            if let Some(entry) = entries.find(|entry| entry.path().join("document.rtf").exists()) {
                api_search_extract::remove_abandoned_conversions(scratch.path());
                return entry.path().join("document.rtf").exists();
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::select! {
        biased;
        is_kept = started => assert!(is_kept),
        _ = office.convert(&extractor, "rtf", r"{\rtf1 a}".into()) => panic!("it was not seen"),
    }
    assert_eq!(folders.map(|folder| folder.exists()), [false, true]);
}
