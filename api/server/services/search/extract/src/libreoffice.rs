//! Converts office documents to PDF with LibreOffice, in a sandbox and with a new profile.

use std::fs;
use std::io::{self, Read};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::time::Duration;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_encode};

use crate::error::{ExtractError, unavailable};
use crate::format::{DOCUMENT_BYTES_MAX, Format};
use crate::parse::COMPOUND_FILE;
use crate::parse::hidden::PrintRisk;
use crate::pool::Extractor;
use crate::protocol::{Output, Task};
use crate::sandbox;
use crate::scratch::{ScratchDirectory, check_space};

/// The largest PDF that is kept.
const PDF_BYTES_MAX: u64 = 64 << 20;
/// LibreOffice exits with this code after it has set up a profile, and expects another start.
const EXIT_RESTART: i32 = 81;
/// LibreOffice would show any other bytes as text.
const SIGNATURES: [&[u8]; 4] = [b"PK\x03\x04", COMPOUND_FILE, b"{\\rt", b"<"];
const FLAT_COPY: &str = "flat/document.fodt";
/// The start of the setting in a flat OpenDocument text that shows tracked changes.
const SHOW_CHANGES: &str =
    r#"<config:config-item config:name="ShowRedlineChanges" config:type="boolean">"#;
const URL_ESCAPES: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'.');

/// An installation of LibreOffice.
#[derive(Debug, Clone)]
pub struct LibreOffice {
    /// The directory that contains `program/soffice.bin`.
    pub installation: PathBuf,
    /// The elapsed time for one document.
    pub timeout: Duration,
    /// Where a document and its PDF are kept during the conversion.
    pub scratch: PathBuf,
}

impl LibreOffice {
    /// Returns the installation that `soffice` in `PATH` belongs to.
    pub fn find() -> Option<Self> {
        std::env::split_paths(&std::env::var_os("PATH")?).find_map(|directory| {
            let script = directory.join("soffice").canonicalize().ok()?;
            let installation = script.parent()?.parent()?.to_owned();
            let found = Self {
                installation,
                timeout: Duration::from_secs(120),
                scratch: std::env::temp_dir(),
            };
            found.program().is_file().then_some(found)
        })
    }

    /// Returns whether the part of LibreOffice that opens such files is installed.
    pub fn opens(&self, extension: &str) -> bool {
        let part = match extension {
            "ods" | "ots" | "fods" => "scalc",
            "odp" | "otp" | "fodp" => "simpress",
            "odg" | "vsdx" => "sdraw",
            _ if extension.starts_with("xl") => "scalc",
            _ if extension.starts_with('p') => "simpress",
            _ => "swriter",
        };
        self.installation.join("program").join(part).exists()
    }

    /// The start script and its launcher are bypassed, because they need a shell and `/proc`.
    fn program(&self) -> PathBuf {
        self.installation.join("program/soffice.bin")
    }

    /// Returns a document as a PDF, without its tracked deletions. Dropping the future ends the
    /// conversion.
    ///
    /// # Errors
    /// If the file cannot be converted within the limits. The error is transient if LibreOffice
    /// or its sandbox does not start.
    #[expect(clippy::disallowed_methods, reason = "conversions exist only outside the simulator")]
    pub async fn convert(
        &self,
        extractor: &Extractor,
        extension: &'static str,
        content: Vec<u8>,
    ) -> Result<Vec<u8>, ExtractError> {
        let start = content.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&content).trim_ascii_start();
        if !SIGNATURES.iter().any(|signature| start.starts_with(signature)) {
            return Err(ExtractError::Unsupported);
        }
        let risk = extractor.run_interactive(Format::Office, Task::PrintRisk, content.clone());
        let has_deletions = match risk.await? {
            Output::PrintRisk(PrintRisk::None) => false,
            Output::PrintRisk(PrintRisk::Deletions) => true,
            _ => return Err(ExtractError::Limit("its pages would show hidden text".to_owned())),
        };
        let scratch = self.scratch.clone();
        let prepared =
            tokio::task::spawn_blocking(move || prepare(&scratch, extension, &content)).await;
        let directory = prepared.map_err(unavailable)?.map_err(unavailable)?;
        let run = |input: String, format| self.run(extractor, directory.path(), input, format);
        let runs = async {
            // Only a setting in the document itself keeps deletions off the pages.
            let first = || {
                run(
                    format!("document.{extension}"),
                    if has_deletions { "fodt\n--outdir\nflat" } else { "pdf" },
                )
            };
            let mut status = first().await?;
            if status.signal() == Some(libc::SIGABRT) {
                return Err(io::Error::other("it aborted while it set up its profile"));
            }
            if status.code() == Some(EXIT_RESTART) {
                status = first().await?;
            }
            let path = directory.path().to_owned();
            if has_deletions
                && status.success()
                && tokio::task::spawn_blocking(move || hide_changes(&path)).await??
            {
                status = run(FLAT_COPY.to_owned(), "pdf").await?;
            }
            Ok(status)
        };
        let status = tokio::time::timeout(self.timeout, Box::pin(runs)).await;
        let status = status.map_err(|_| ExtractError::Timeout)?.map_err(unavailable)?;
        let collected = tokio::task::spawn_blocking(move || collect(directory.path(), status));
        collected.await.map_err(unavailable)?
    }

    async fn run(
        &self,
        extractor: &Extractor,
        directory: &Path,
        input: String,
        format: &str,
    ) -> io::Result<ExitStatus> {
        let url = percent_encode(directory.as_os_str().as_encoded_bytes(), URL_ESCAPES);
        let command = format!(
            "{}\n-env:UserInstallation=file://{url}/profile\n--headless\n--norestore\n\
             --nolockcheck\n--convert-to\n{format}\n{input}",
            self.program().display()
        );
        sandbox::run(extractor, directory, &self.installation, command).await
    }
}

#[expect(clippy::disallowed_methods, reason = "conversions exist only outside the simulator")]
fn prepare(scratch: &Path, extension: &str, content: &[u8]) -> io::Result<ScratchDirectory> {
    check_space(scratch, content.len())?;
    let directory = ScratchDirectory::create(scratch)?;
    let profile = directory.path().join("profile/user");
    fs::create_dir_all(&profile)?;
    fs::write(profile.join("registrymodifications.xcu"), include_str!("libreoffice.xcu"))?;
    fs::write(directory.path().join(format!("document.{extension}")), content)?;
    Ok(directory)
}

/// Turns off the display of tracked changes in the flat copy. Returns `false` if LibreOffice has
/// not written a usable one, which leaves the document without a PDF.
#[expect(clippy::disallowed_methods, reason = "conversions exist only outside the simulator")]
fn hide_changes(directory: &Path) -> io::Result<bool> {
    let path = directory.join(FLAT_COPY);
    if !fs::metadata(&path).is_ok_and(|it| it.len() <= DOCUMENT_BYTES_MAX) {
        return Ok(false);
    }
    let Ok(mut text) = String::from_utf8(fs::read(&path)?) else { return Ok(false) };
    let Some(value) = text.find(SHOW_CHANGES).map(|at| at + SHOW_CHANGES.len()) else {
        return Ok(false);
    };
    if text[value..].starts_with("true") {
        text.replace_range(value..value + "true".len(), "false");
        fs::write(path, text)?;
    }
    Ok(true)
}

#[expect(clippy::disallowed_methods, reason = "conversions exist only outside the simulator")]
fn collect(directory: &Path, status: ExitStatus) -> Result<Vec<u8>, ExtractError> {
    let read = |name: &str, limit: u64| {
        let mut bytes = Vec::new();
        fs::File::open(directory.join(name))?.take(limit).read_to_end(&mut bytes).map(|_| bytes)
    };
    // A service manager sends this signal, so the file is not the cause.
    if status.signal() == Some(libc::SIGTERM) || status.code().ok_or(ExtractError::Crashed)? != 0 {
        let errors = read("errors", 500).unwrap_or_default();
        return Err(unavailable(format!("{status}: {}", String::from_utf8_lossy(&errors).trim())));
    }
    match read("document.pdf", PDF_BYTES_MAX + 1) {
        Ok(pdf) if pdf.len() as u64 <= PDF_BYTES_MAX => Ok(pdf),
        Ok(_) => Err(ExtractError::TooLarge { limit: PDF_BYTES_MAX }),
        Err(_) => Err(ExtractError::corrupt("LibreOffice cannot open it")),
    }
}
