//! Runs Tesseract. It gets only pixels that the worker has decoded, never a user's file, and
//! inherits the worker's priority and limits.

use std::ffi::OsString;
use std::io::{self, Read, Write};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use api_search_types::Scans;
use image::GrayImage;
use rustix::process::{Pid, Resource, Rlimit, Signal, getrlimit, prlimit};
use serde::{Deserialize, Serialize};

use crate::error::ExtractError;
use crate::rlimits::cpu_seconds_used_with_children;

/// The CPU time for all pages of a file, and for Tesseract on one page.
pub(crate) const FILE_CPU_SECONDS: u64 = 30 * 60;
const PAGE_CPU_SECONDS: u64 = 120;
/// The largest scan that is decoded.
const SCAN_PIXELS_MAX: u64 = 150_000_000;
/// A page is scaled down to this area, a little more than A3 at 300 dpi, and to this edge.
const PAGE_PIXELS_MAX: f32 = 20e6;
const PAGE_EDGE_MAX: f32 = 16_000.0;
const PAGE_TEXT_BYTES_MAX: u64 = 1 << 20;
const PROBE_TIMEOUT: Duration = Duration::from_secs(60);

/// An installed Tesseract.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tesseract {
    program: PathBuf,
    /// The node's `TESSDATA_PREFIX`, because a worker has no environment.
    data_directory: Option<OsString>,
}

/// How scans are read.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct OcrOptions {
    pub tesseract: Tesseract,
    pub languages: Vec<String>,
    pub pages_max: u32,
    /// Also reads images that are from a camera or do not look like paper.
    pub reads_photos: bool,
}

#[expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "OCR exists only outside the simulator"
)]
impl Tesseract {
    /// Finds a program by its path, or by its name in `PATH`.
    pub fn find(program: &Path) -> Option<Self> {
        let program = if program.components().count() > 1 {
            Some(program.to_owned()).filter(|path| path.is_file())
        } else {
            let folders = std::env::var_os("PATH").unwrap_or_else(|| "/usr/bin".into());
            let folders = std::env::split_paths(&folders).filter(|folder| folder.is_absolute());
            folders.map(|folder| folder.join(program)).find(|path| path.is_file())
        };
        Some(Self { program: program?, data_directory: std::env::var_os("TESSDATA_PREFIX") })
    }

    /// Checks that the program runs and has these languages.
    ///
    /// # Errors
    /// With a message for the operator.
    pub async fn check(&self, languages: &[String]) -> Result<(), String> {
        let mut command = tokio::process::Command::from(self.command());
        let output = command.arg("--list-langs").stdin(Stdio::null()).kill_on_drop(true).output();
        let output = tokio::time::timeout(PROBE_TIMEOUT, output).await;
        let output = output.unwrap_or_else(|elapsed| Err(elapsed.into()));
        let output = output.map_err(|error| format!("Tesseract cannot be run: {error}"))?;
        if !output.status.success() {
            return Err(format!("Tesseract cannot list its languages ({})", output.status));
        }
        let installed = String::from_utf8_lossy(&output.stdout);
        match languages.iter().find(|wanted| installed.lines().all(|line| line != *wanted)) {
            Some(missing) => Err(format!(
                "Tesseract lacks the language {missing}; install it or change search.ocr.languages"
            )),
            None => Ok(()),
        }
    }

    fn command(&self) -> std::process::Command {
        let mut command = std::process::Command::new(&self.program);
        command.env_clear().env("OMP_THREAD_LIMIT", "1");
        command.envs(self.data_directory.iter().map(|folder| ("TESSDATA_PREFIX", folder)));
        command
    }

    fn run(&self, languages: &[String], page: &GrayImage) -> io::Result<(ExitStatus, Vec<u8>)> {
        let mut command = self.command();
        // Mode 1 also detects a page that is sideways or upside down.
        command.args(["stdin", "stdout", "--psm", "1", "-l", &languages.join("+")]);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut child = command.spawn()?;
        let cpu = Rlimit { current: Some(PAGE_CPU_SECONDS), ..getrlimit(Resource::Cpu) };
        let _ = prlimit(Some(Pid::from_child(&child)), Resource::Cpu, cpu);
        let mut text = Vec::new();
        let pipes = child.stdin.take().zip(child.stdout.take());
        let exchanged = pipes.map_or(Ok(0), |(mut input, output)| {
            // Tesseract reads all of its input before it writes.
            write!(input, "P5\n{} {}\n255\n", page.width(), page.height())?;
            input.write_all(page)?;
            drop(input);
            output.take(PAGE_TEXT_BYTES_MAX).read_to_end(&mut text)
        });
        let status = child.wait()?;
        if status.success() {
            exchanged?;
        }
        Ok((status, text))
    }
}

/// Reads the scanned pages of one file. By default it only notes that there are some.
#[derive(Default)]
pub(crate) struct Recogniser {
    options: Option<OcrOptions>,
    pub(crate) scans: Scans,
    pages: u32,
    cpu_seconds_end: Option<u64>,
    /// Tesseract does not work, so the result must not be kept.
    pub(crate) outage: Option<ExtractError>,
}

impl Recogniser {
    pub(crate) fn new(options: OcrOptions) -> Self {
        let cpu_seconds_end = cpu_seconds_used_with_children().map(|used| used + FILE_CPU_SECONDS);
        Self { options: Some(options), cpu_seconds_end, ..Self::default() }
    }

    pub(crate) fn reads_photos(&self) -> bool {
        self.options.as_ref().is_some_and(|options| options.reads_photos)
    }

    /// Returns whether another page would be drawn.
    pub(crate) fn wants_pages(&self) -> bool {
        self.options.as_ref().is_some_and(|options| self.pages <= options.pages_max)
    }

    /// Returns the text of a page. `draw` is called only if OCR is on and within its limits.
    pub(crate) fn read(
        &mut self,
        draw: impl FnOnce() -> Result<GrayImage, ExtractError>,
    ) -> Result<String, ExtractError> {
        let Some(options) = self.options.as_ref().filter(|_| self.outage.is_none()) else {
            self.scans = Scans::Unread;
            return Ok(String::new());
        };
        self.scans = Scans::Recognised;
        self.pages += 1;
        if self.pages > options.pages_max {
            let limit = options.pages_max;
            return Err(ExtractError::Limit(format!("OCR stopped at its limit of {limit} pages")));
        }
        if cpu_seconds_used_with_children() > self.cpu_seconds_end {
            let limit = FILE_CPU_SECONDS / 60;
            return Err(ExtractError::Limit(format!(
                "OCR stopped at its limit of {limit} minutes"
            )));
        }
        let text = recognise(options, &draw()?);
        self.outage = text.as_ref().err().filter(|error| error.is_transient()).cloned();
        text
    }
}

fn recognise(options: &OcrOptions, page: &GrayImage) -> Result<String, ExtractError> {
    if page.iter().all(|pixel| Some(pixel) == page.first()) {
        return Ok(String::new());
    }
    let outage = |cause: String| ExtractError::Unavailable(format!("Tesseract failed ({cause})"));
    let run = |page: &GrayImage| {
        options.tesseract.run(&options.languages, page).map_err(|error| outage(error.to_string()))
    };
    let (status, text) = run(page)?;
    match status.signal().and_then(Signal::from_named_raw) {
        _ if status.success() => Ok(String::from_utf8_lossy(&text).into_owned()),
        Some(Signal::XCPU) => Err(ExtractError::Limit(format!(
            "OCR stopped at its limit of {PAGE_CPU_SECONDS} seconds for a page"
        ))),
        Some(Signal::TERM | Signal::INT | Signal::HUP | Signal::KILL) => {
            Err(outage(status.to_string()))
        }
        // An empty page shows whether the file or the installation is the cause.
        _ if run(&GrayImage::new(64, 64))?.0.success() => Err(ExtractError::Crashed),
        _ => Err(outage(status.to_string())),
    }
}

/// Refuses a scan that is too large to decode.
pub(crate) fn check_pixels(pixels: u64) -> Result<(), ExtractError> {
    if pixels <= SCAN_PIXELS_MAX {
        return Ok(());
    }
    let limit = SCAN_PIXELS_MAX / 1_000_000;
    Err(ExtractError::Limit(format!("a scan is larger than the limit of {limit} megapixels")))
}

/// Returns the largest scale at which Tesseract gets a page of this size.
pub(crate) fn scale_max(width: f32, height: f32) -> f32 {
    (PAGE_PIXELS_MAX / (width * height)).sqrt().min(PAGE_EDGE_MAX / width.max(height))
}
