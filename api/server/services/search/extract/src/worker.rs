//! The worker process: it limits itself, then serves requests from standard input.

use std::io::{self, Read, Write};
use std::panic;
use std::sync::mpsc;

use image::metadata::Orientation;
use rustix::process::{Resource, Rlimit, setpriority_process, setrlimit};

use crate::document::Coverage;
use crate::error::ExtractError;
use crate::parse::{extract_covering, extract_unconfined, hidden, scan};
use crate::protocol::{GREETING, Output, Request, Response, Task, frame_header};
use crate::rlimits::{cpu_seconds_used, limit};
use crate::thumbnail;

/// The parsers recurse into nested objects.
const STACK_BYTES: usize = 16 << 20;
/// The scheduling priorities: the lowest for indexing, and less low while a user waits.
const NICE_TEXT: i32 = 19;
const NICE_THUMBNAIL: i32 = 5;

/// Serves an [`Extractor`](crate::Extractor) until it closes standard input. The process must then
/// exit, which also ends a parser that hangs.
///
/// # Errors
/// If standard input does not carry requests.
pub fn run_worker() -> io::Result<()> {
    crate::sandbox::exec_if_requested()?;
    confine();
    // A panic is reported in the response. Its message could quote the file.
    panic::set_hook(Box::new(|_| {}));
    let (sender, requests) = mpsc::sync_channel::<(Request, Vec<u8>)>(1);
    std::thread::Builder::new().stack_size(STACK_BYTES).spawn(move || {
        requests.iter().try_for_each(|(request, content)| respond(&serve(request, &content)))
    })?;
    let mut output = io::stdout();
    output.write_all(GREETING)?;
    output.flush()?;
    let mut input = io::stdin().lock();
    loop {
        let request = match read_frame(&mut input) {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
            frame => postcard::from_bytes(&frame?).map_err(io::Error::other)?,
        };
        sender.send((request, read_frame(&mut input)?)).map_err(io::Error::other)?;
    }
}

fn read_frame(input: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut header = [0; 4];
    input.read_exact(&mut header)?;
    let length = u32::from_le_bytes(header);
    let mut bytes = Vec::new();
    input.take(length.into()).read_to_end(&mut bytes)?;
    if bytes.len() == length as usize { Ok(bytes) } else { Err(io::ErrorKind::InvalidData.into()) }
}

fn respond(response: &Response) -> io::Result<()> {
    let bytes = postcard::to_stdvec(response).map_err(io::Error::other)?;
    let mut output = io::stdout().lock();
    output.write_all(&frame_header(&bytes)?)?;
    output.write_all(&bytes)?;
    output.flush()
}

fn serve(request: Request, content: &[u8]) -> Response {
    let Request { format, task, cpu_seconds, memory_bytes } = request;
    // On Linux this applies to the calling thread and the threads that it starts.
    let nice = if matches!(task, Task::Text | Task::AllText | Task::Recognise(_)) {
        NICE_TEXT
    } else {
        NICE_THUMBNAIL
    };
    let _ = setpriority_process(None, nice);
    limit(Resource::Data, memory_bytes);
    if let Some(used) = cpu_seconds_used() {
        limit(Resource::Cpu, used.saturating_add(cpu_seconds));
    }
    let work = || match task {
        Task::Text => extract_unconfined(format, content).map(Output::Text),
        Task::AllText => extract_covering(format, content, Coverage::All).map(Output::Text),
        Task::PrintRisk => hidden::print_risk(content).map(Output::PrintRisk),
        Task::Recognise(options) => scan::recognise(format, content, options).map(Output::Text),
        Task::Preview(kind) => crate::preview::build(format, kind, content).map(Output::Preview),
        Task::UprightThumbnail { size } => {
            thumbnail::scale_image(content, size, 1, Some(Orientation::NoTransforms))
                .map(Output::Thumbnail)
        }
        Task::Thumbnail { size, page } => {
            thumbnail::render(format, content, size, page).map(Output::Thumbnail)
        }
    };
    panic::catch_unwind(work).unwrap_or(Err(ExtractError::Crashed))
}

#[expect(clippy::disallowed_methods, reason = "a worker process has no World")]
fn confine() {
    // When the machine runs out of memory, the kernel should end this process and not the node.
    let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
    // No core dumps, which would hold the user's file, and no writes to files.
    for resource in [Resource::Core, Resource::Fsize] {
        let _ = setrlimit(resource, Rlimit { current: Some(0), maximum: Some(0) });
    }
}
