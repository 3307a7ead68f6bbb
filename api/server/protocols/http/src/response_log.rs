//! Logs the responses of the REST API, so that tests can compare them with the OpenAPI document.
//!
//! Bodies contain secrets. Only a debug build has this log, and only if the `log` setting names its
//! target. A line has the method, the route, the status and the media type, separated by spaces. A
//! complete JSON body follows, with a tab for each line break.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use http::{Method, header};
use hyper::body::{Frame, SizeHint};

const TARGET: &str = "response_log";
/// A longer body is left out of its line.
const BODY_BYTES_MAX: usize = 4 << 20;

/// Logs the response, as soon as its body has been sent or dropped.
pub(crate) fn record(method: &Method, route: &str, response: Response) -> Response {
    let is_on = cfg!(debug_assertions) && tracing::enabled!(target: TARGET, tracing::Level::DEBUG);
    if !is_on || !(route.starts_with("/api/v1/") || route == "/health") {
        return response;
    }
    let headers = response.headers();
    let content_type = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let media_type = content_type.and_then(|value| value.split([';', ' ']).next()).unwrap_or("-");
    let head = format!("{method} {route} {} {media_type}", response.status().as_u16());
    let is_json = matches!(media_type, "application/json" | "application/x-ndjson");
    // A downloaded file may be JSON too.
    if !is_json || method == Method::HEAD || headers.contains_key(header::CONTENT_DISPOSITION) {
        log(&head);
        return response;
    }
    response.map(|body| Body::new(LoggedBody { body, pending: Some((head, Vec::new())) }))
}

fn log(line: &str) {
    tracing::debug!(target: TARGET, response = %line);
}

/// A body that passes through unchanged.
struct LoggedBody {
    body: Body,
    /// The start of the line, and the bytes so far. `None` once the line is logged.
    pending: Option<(String, Vec<u8>)>,
}

impl LoggedBody {
    fn log_without_body(&mut self) {
        if let Some((head, _)) = self.pending.take() {
            log(&head);
        }
    }
}

impl hyper::body::Body for LoggedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context));
        let data = frame.as_ref().and_then(|frame| frame.as_ref().ok()?.data_ref());
        let data = data.map_or(&[][..], |data| &data[..]);
        match &mut self.pending {
            Some((_, copy)) if copy.len() + data.len() <= BODY_BYTES_MAX => {
                copy.extend_from_slice(data);
            }
            _ => self.log_without_body(),
        }
        // The line precedes the last bytes, because a test may end as soon as it has those.
        let is_complete = frame.as_ref().is_none_or(|it| it.is_ok() && self.body.is_end_stream());
        if let Some((head, copy)) = self.pending.take_if(|_| is_complete) {
            log(&format!("{head} {}", String::from_utf8_lossy(&copy).replace('\n', "\t")));
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for LoggedBody {
    fn drop(&mut self) {
        self.log_without_body();
    }
}
